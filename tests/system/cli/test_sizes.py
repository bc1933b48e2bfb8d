#!/usr/bin/env python3
"""Checks du with long names, and import with large sequence numbers."""

import json
import os

from harness import apache_server, named_tests
from harness.checks import equal
from harness.corral_cli import Cli, corral
from harness.corral_web import Web


def check_names_are_counted(hosts: str) -> None:
    cli = Cli(hosts)
    paths = ['/t', '/t/short', '/t/short/a', '/t/long']
    paths += ['/t/long/%03d%s' % (i, 'n' * 997) for i in range(600)]
    cli('import', stdin=''.join(json.dumps({'path': path, 'data': 'xy'}) + '\n'
                                for path in paths).encode())
    expected = {
        top: sum(200 + 2 + len(os.path.basename(path))
                 for path in paths if path.startswith(top))
        for top in ('/t', '/t/short', '/t/long')}
    with Web('--servers', hosts) as web:
        for lines in (cli.json('du', '/t'), web('GET', '/v1/du/t').lines()):
            equal({line['path']: line['memory_bytes'] for line in lines},
                  expected)
            equal(sorted((line['nodes'], line['data_bytes'])
                         for line in lines),
                  [(2, 4), (601, 1202), (604, 1208)])
    # Each of these children has its own sum, so the sums span several pages.
    equal([line['memory_bytes'] for line in cli.json('du', '/t/long')],
          [expected['/t/long']] + [1202] * 600)


def test_du_includes_znode_names_in_memory_usage() -> None:
    with corral() as server:
        check_names_are_counted(server.hosts)


def test_du_includes_znode_names_in_memory_usage_on_zookeeper() -> None:
    apache_server.require()
    with apache_server.ApacheServer() as apache:
        check_names_are_counted('127.0.0.1:%d' % apache.port)


def test_import_keeps_the_order_of_large_sequence_numbers() -> None:
    with corral() as server:
        cli = Cli(server.hosts)
        for index, counter in enumerate((2 ** 31 + 1, 10 ** 10 + 1)):
            top = '/q%d' % index
            lines = [{'path': top, 'data': '', 'sequence': counter}] + [
                {'path': '%s/n-%d' % (top, counter - age), 'data': str(age)}
                for age in (2, 1)]
            text = '\n'.join(map(json.dumps, lines)).encode()
            cli('import', '--renumber', stdin=text)
            cli('create', '-s', top + '/n-', '0')
            equal([cli('get', '%s/n-%010d' % (top, i)) for i in range(3)],
                  ['2', '1', '0'])


def test_import_does_not_mistake_ids_for_sequence_numbers() -> None:
    """Each name ends in a number slightly below a multiple of 2^31."""
    with corral() as server:
        cli = Cli(server.hosts)
        for name, deleted in (('at-1765230000000', 0), ('at-1765230000000', 3),
                              ('tel-2145550123', 0), ('2145550123', 1)):
            top = '/%s-%d' % (name, deleted)
            cli('create', '-p', '%s/%s' % (top, name))
            for _ in range(deleted):
                cli('create', top + '/old')
                cli('delete', top + '/old')
            text = cli('export', top).encode()
            for options in ((), ('--renumber',)):
                cli('import', '--to', '/copy', *options, stdin=text)
                equal(cli('ls', '/copy').split(), [name])
                cli('deleteall', '/copy')


if __name__ == '__main__':
    named_tests.main(globals())
