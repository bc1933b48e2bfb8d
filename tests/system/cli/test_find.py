#!/usr/bin/env python3
"""Tests corral find, corral du and their HTTP equivalents on Corral and on
Apache ZooKeeper, where they must read every znode. kazoo creates the trees."""

import contextlib
import json
import time
from typing import Any, Dict, Generator, List

from kazoo.security import make_digest_acl  # type: ignore

from harness import named_tests
from harness.apache_server import ApacheServer, available
from harness.checks import equal
from harness.corral_cli import Cli, corral
from harness.corral_web import Web
from harness.kazoo_client import Kazoo

# The number of parent-child pairs below /many. corral web needs two pages to
# read the pairs on Apache ZooKeeper.
PAIRS, PAIRS_APACHE = 1500, 300


@contextlib.contextmanager
def tree(hosts: str, pairs: int = PAIRS) -> Generator[Kazoo, None, None]:
    client = Kazoo(hosts)
    client.create('/app', b'root')
    client.create('/app/large', b'x' * 200000 + b'needle' + b'x' * 100)
    client.create('/app/small', b'needle')
    client.create('/app/lock', b'')
    client.create('/app/lock/c-', b'', ephemeral=True, sequence=True)
    client.create('/app/\u00e4\x20"', b'1')
    client.create('/many')
    for first in range(0, pairs, 100):
        request = client.transaction()
        for i in range(first, first + 100):
            request.create('/many/%04d' % i, b'x' * 10)
            request.create('/many/%04d/in' % i, b'x' * (i % 7))
        request.commit()
    try:
        yield client
    finally:
        client.disconnect()


def found(cli: Cli, *conditions: str) -> List[str]:
    return sorted(cli('find', *conditions).splitlines())


def conditions(cli: Cli, client: Kazoo, pairs: int) -> None:
    session = '%x' % client.client_id[0]
    lock = '/app/lock/c-0000000000'
    equal(len(found(cli, '/many')), 2 * pairs + 1)
    equal(found(cli, '/app', '--name', 's*'), ['/app/small'])
    equal(found(cli, '/app', '--name', 's'), [])
    equal(found(cli, '/app', '--text', 'needle'),
          ['/app/large', '/app/small'])
    equal(found(cli, '/app', '--larger', '100k'), ['/app/large'])
    equal(found(cli, '/app', '--larger', '0.1MiB'), ['/app/large'])
    equal(found(cli, '/app', '--smaller', '0'), ['/app/lock', lock])
    equal(found(cli, '/', '--children', str(pairs)), ['/many'])
    equal(found(cli, '--owner', session), [lock])
    equal(found(cli, '--kind', 'ephemeral'), [lock])
    equal(found(cli, '/app', '--kind', 'persistent,sequential'), [])
    equal(found(cli, '/app', '--newer', '1h', '--unchanged', '1h'), [])
    equal(len(found(cli, '/app', '--changed-within', '1h')), 6)
    equal(found(cli, '/app', '--older', '1h'), [])
    equal(len(found(cli, '/many', '-n', '7')), 7)
    equal(cli('find', '/app', '--name', 's*', '-0'), '/app/small\0')
    said = cli.json('find', '/app/lock')
    equal([(line['path'], line['kind'], line['stat']['children'])
           for line in said],
          [('/app/lock', 'persistent', 1), (lock, 'ephemeral', 0)])
    text = cli('find', '/app', '-l', '--larger', '100k')
    equal(text.split()[:6], ['SIZE', 'CHILDREN', 'KIND', 'CHANGED', 'OWNER',
                             'PATH'])
    assert '195.4K' in text and text.endswith(' /app/large\n'), text


def sums(cli: Cli, pairs: int) -> None:
    text = cli('du', '/app')
    assert text.splitlines()[1].endswith(' /app'), text
    assert text.splitlines()[2].endswith(' /app/large'), text
    said = {line['path']: line for line in cli.json('du', '/')}
    equal((said['/many']['nodes'], said['/many']['data_bytes']),
          (2 * pairs + 1, 10 * pairs + sum(i % 7 for i in range(pairs))))
    equal(said['/']['nodes'], sum(
        line['nodes'] for path, line in said.items() if path != '/') + 1)
    said = {line['path']: line for line in cli.json('du', '/many', '-d', '2')}
    equal(len(said), 2 * pairs + 1)
    equal(said['/many/0003']['data_bytes'], 13)
    equal(said['/many']['nodes'], 2 * pairs + 1)
    equal([line['path'] for line in cli.json('du', '--znodes', '-n', '2')],
          ['/app/large', '/many/0000'])
    equal([line['path'] for line in cli.json(
        'du', '/app', '--text', 'needle', '--smaller', '10')],
        ['/app', '/app/small'])


def calls(web: Web, pairs: int) -> None:
    lines = web('GET', '/v1/find/app?larger=100000').lines()
    equal((lines[0]['path'], lines[0]['kind'], lines[0]['stat']['bytes']),
          ('/app/large', 'persistent', 200106))
    equal(lines[1:], [{'nodes': 1, 'visited': 6, 'unreadable': 0}])
    lines = web('GET', '/v1/find/many?limit=5').lines()
    equal((len(lines), lines[-1]['limited']), (6, True))
    lines = web('GET', '/v1/du/many').lines()
    equal(len(lines), pairs + 1)
    equal({line['nodes'] for line in lines[:-1]}, {2})
    equal((lines[-1]['path'], lines[-1]['nodes']), ('/many', 2 * pairs + 1))
    last = web('GET', '/v1/du?text=needle').lines()[-1]
    equal((last['path'], last['nodes']), ('/', 2))
    equal(web('GET', '/v1/find/nowhere').status, 404)
    equal(web('GET', '/v1/du/nowhere').status, 404)


def test_find_and_du_return_correct_results_on_corral() -> None:
    with corral() as server, tree(server.hosts) as client:
        cli = Cli(server.hosts)
        conditions(cli, client, PAIRS)
        sums(cli, PAIRS)
        with Web('--servers', server.hosts) as web:
            calls(web, PAIRS)
        cli('create', '-c', '/box')
        cli('create', '-t', '1h', '/brief')
        equal(found(cli, '--kind', 'container,ttl'), ['/box', '/brief'])
        below = Cli(server.hosts + '/app')
        equal(found(below, '/', '--name', 's*'), ['/small'])
        equal(below.json('du')[0]['path'], '/')
        equal(cli.result('find', '/nowhere')[0], 3)


def check_unreadable_znode_on_apache(cli: Cli, client: Kazoo,
                                     hosts: str) -> None:
    client.set_acls('/app/lock', [make_digest_acl('bob', 'secret', all=True)])
    code, out, err = cli.result('find', '/app', '--name', 'small')
    equal((code, out), (6, b'/app/small\n'))
    assert b'/app/lock' in err, err
    # The traversal stops at the limit, before it reaches the denied znode.
    equal(cli('find', '/app', '-n', '1'), '/app\n')
    with Web('--servers', hosts) as web:
        equal(web('GET', '/v1/find/app?name=small').lines()[-1],
              {'nodes': 1, 'visited': 5, 'unreadable': 1})
        equal(web('GET', '/v1/tree/app').lines()[-1],
              {'nodes': 5, 'unreadable': 1})


def test_find_and_du_fall_back_to_a_traversal_on_zookeeper() -> None:
    if not available():
        raise named_tests.Skip('no Apache ZooKeeper here')
    with ApacheServer(tick_ms=500) as server:
        hosts = server.hosts
        with tree(hosts, PAIRS_APACHE) as client:
            cli = Cli(hosts)
            conditions(cli, client, PAIRS_APACHE)
            sums(cli, PAIRS_APACHE)
            with Web('--servers', hosts) as web:
                calls(web, PAIRS_APACHE)
            code, out, err = cli.result('find', '/app', '--name', 'small')
            equal((code, out), (0, b'/app/small\n'))
            equal(err.count(b'does not support searching'), 1)
            code, _, err = cli.result('find', '--kind', 'ttl')
            assert code == 1 and b'does not distinguish' in err, err
            check_unreadable_znode_on_apache(cli, client, hosts)


def test_find_skips_and_counts_unreadable_subtrees() -> None:
    with corral() as server, tree(server.hosts) as client:
        acl = [make_digest_acl('bob', 'secret', all=True)]
        client.set_acls('/many', acl)
        cli = Cli(server.hosts)
        code, out, err = cli.result('find', '/', '--name', 'many*')
        equal((code, out), (6, b'/many\n'))
        assert b'skipped 1 subtree that you are not authorized' in err, err
        equal(cli('find', '/', '--name', '[0-9]*', status=6), '')
        bob = Cli(server.hosts, CORRAL_AUTH='digest:bob:secret')
        equal(len(found(bob, '/', '--name', '[0-9]*')), PAIRS)
        with Web('--servers', server.hosts) as web:
            lines = web('GET', '/v1/find?name=many').lines()
            equal(lines[0], {'path': '/many', 'kind': None, 'stat': None})
            equal(lines[-1]['unreadable'], 1)
            for path in '/v1/tree', '/v1/tree?at=now':
                equal(web('GET', path).lines()[-1]['unreadable'], 1)


def test_a_command_that_skips_a_subtree_names_it_and_fails() -> None:
    with corral() as server:
        cli = Cli(server.hosts)
        cli('create', '-p', '/app/open', 'text')
        # This creates /zookeeper/fences, which only the superuser can read.
        server.corral('subtree-acl', 'set', '/app', 'world:anyone:cdrwa')
        start = cli.json('log', '-n', '1', '/app')[0]['zxid']
        lines = 'find --text absent', 'du', 'du --znodes', 'diff --at ' + start
        for line in lines:
            for path in '/', '/zookeeper':
                cli(*line.split(), path)
        cli('create', '/app/private', 'text', 'digest:bob:secret:cdrwa')
        for line in lines:
            for path in '/', '/app':
                code, _, err = cli.result('-q', *line.split(), path)
                equal((code, b'/app/private' in err, b'fences' in err),
                      (6, True, False), line)
            cli(*line.split(), '/app/open')
        equal(cli('find', '--text', 'text', status=6), '/app/open\n')
        equal(cli('find', '--text', 'text', '-n', '1'), '/app/open\n')
        assert b'no matches' not in cli.result('find', '--text', 'absent')[2]
        for number in range(12):
            cli('create', '/app/%d' % number, '', 'digest:bob:secret:cdrwa')
        errors = cli.result('du')[2].decode().splitlines()
        equal(len([line for line in errors if ': /app/' in line]), 10)
        assert 'skipped 13 subtrees' in errors[-1], errors


def test_http_find_tolerates_slow_and_disconnecting_clients() -> None:
    with corral() as server, tree(server.hosts), \
            Web('--servers', server.hosts) as web:
        with web.open('GET', '/v1/find/many') as answer:
            time.sleep(0.5)
            lines = answer.read().splitlines()
        equal(len(lines), 2 * PAIRS + 2)
        equal(len(set(lines)), len(lines))
        with web.open('GET', '/v1/find/many') as answer:
            answer.read(100)
        equal(web('GET', '/v1/du/app').lines()[-1]['nodes'], 6)


def test_find_escapes_znode_names_in_json() -> None:
    with corral() as server, tree(server.hosts):
        cli = Cli(server.hosts)
        equal(json.loads(cli('--json', 'find', '/app', '--name', '\u00e4*'))[
            'path'], '/app/\u00e4 "')


def test_invalid_find_and_du_arguments_exit_with_status_2() -> None:
    with corral() as server:
        cli = Cli(server.hosts)
        for line in ('find --larger 1x', 'find --kind odd', 'find --owner x',
                     'find --older soon', 'find -n 0', 'find a', 'find / /',
                     'du -d -1', 'du --name', 'du -0', 'find --children x'):
            code, out, err = cli.result(*line.split())
            assert (code, out) == (2, b'') and err, (line, code, out, err)


def test_find_lists_each_stable_znode_once_during_concurrent_writes() -> None:
    with corral() as server, tree(server.hosts) as client:
        cli = Cli(server.hosts)
        end = time.monotonic() + 3
        wanted: Dict[str, int] = {
            '/many/%04d/in' % i: 1 for i in range(PAIRS)}
        pending: List[Any] = []
        while time.monotonic() < end:
            for i in range(50):
                pending.append(client.create_async('/many/new%d' % i))
                pending.append(client.delete_async('/many/new%d' % i))
            seen: Dict[str, int] = {}
            for path in found(cli, '/many', '--name', 'in'):
                seen[path] = seen.get(path, 0) + 1
            equal(seen, wanted)
        for one in pending:
            one.get(30)


if __name__ == '__main__':
    named_tests.main(globals())
