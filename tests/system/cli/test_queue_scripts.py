#!/usr/bin/env python3
"""Tests corral queue put --lines, and the connection settings that corral
passes to the commands that it runs."""

import os
import signal
import subprocess
import tempfile
from pathlib import Path
from typing import Iterator, List, Tuple

from harness import named_tests
from harness.certificates import jaas_file
from harness.checks import equal, wait_for
from harness.corral_cli import Cli
from harness.corral_server import CorralServer
from harness.programs import CORRAL

server: CorralServer = named_tests.UNSET
cli: Cli = named_tests.UNSET
PUT = 'queue', 'put', '--lines', '/q'


def case_fixture() -> Iterator[None]:
    global server, cli
    before = os.getcwd()
    config = {'enforceQuota': 'true',
              'java.security.auth.login.config': jaas_file()}
    with CorralServer(config) as server, \
            tempfile.TemporaryDirectory() as directory:
        cli = Cli(server.hosts)
        os.chdir(directory)
        try:
            yield
        finally:
            os.chdir(before)


def drain() -> List[str]:
    out = cli('--json', 'queue', 'take', '--wait', '0s', '--repeat', '/q',
              '--', 'sh', '-c', 'cat; echo', status=121)
    return out.split('\n')[:-1]


def put_fails(stdin: bytes) -> Tuple[int, str]:
    status, out, err = cli.result(*PUT, stdin=stdin)
    equal(out, b'')
    return status, err.decode()


def test_each_line_becomes_an_item() -> None:
    equal(cli(*PUT, stdin=b'a\r\n\n \t\r\n b \nlast'), '')
    Path('jobs').write_text('urgent\n')
    equal(cli.json(*PUT, '--priority', '1', '-f', 'jobs'),
          [{'path': '/q', 'added': 1}])
    equal(cli.json(*PUT), [{'path': '/q', 'added': 0}])
    equal(drain(), ['urgent', 'a', ' b ', 'last'])


def test_byte_order_marks_of_concatenated_files_are_dropped() -> None:
    cli(*PUT, stdin='a\r\n'.encode('utf-8-sig') + 'b\r\n'.encode('utf-8-sig'))
    equal(drain(), ['a', 'b'])


def test_many_lines_keep_their_order() -> None:
    count = 50000 if os.environ.get('LONG') else 5000
    cli(*PUT, stdin=b''.join(b'%d\n' % number for number in range(count)))
    equal(int(cli('queue', 'count', '/q')), count)
    for number in 0, 2345, count - 1:
        equal(cli('get', '/q/entries/entry-100-%010d' % number), str(number))


def test_nothing_is_added_after_an_oversized_or_invalid_line() -> None:
    for line, cause in (b'x' * (2 << 20), 'bytes'), (b'x\0y', 'NUL'):
        status, err = put_fails(b'a\n\nb\n' + line + b'\nc\n')
        assert status != 0 and cause in err, err
        assert 'added 2 items, and stopped at line 4' in err, err
        equal(drain(), ['a', 'b'])


def test_a_full_quota_reports_the_added_items() -> None:
    cli('queue', 'put', '/q', 'first')
    cli('quota', 'set', '/q/entries', '-N', '12')
    status, err = put_fails(b'job\n' * 300)
    added = int(cli('queue', 'count', '/q')) - 1
    equal(status, 9)
    assert 'added %d items, and stopped at line %d' % (added, added + 1) in \
        err, err


def test_lines_are_added_as_they_arrive_until_a_signal() -> None:
    with cli.start(*PUT, stdin=subprocess.PIPE,
                   stderr=subprocess.PIPE) as process:
        process.stdin.write(b'a\nunfinished')
        process.stdin.flush()
        wait_for(lambda: cli('queue', 'count', '/q') == '1\n', 'an item')
        process.send_signal(signal.SIGTERM)
        err = process.communicate(timeout=30)[1]
    assert b'added 1 item, and stopped at line 2' in err, err
    equal(drain(), ['a'])


def test_invalid_uses_of_lines_are_rejected() -> None:
    for words in ['data'], ['--hex'], ['-f', 'missing']:
        cli(*PUT, *words, status=2)
    assert b'needs --file' in cli.result(stdin=b'queue put --lines /q\n')[2]
    equal(cli('queue', 'count', '/q'), '0\n')


def test_commands_inherit_the_servers_chroot_and_identity() -> None:
    cli('create', '/app')
    cli('create', '/app/here', 'inside')
    Path('password').write_text('secret\n')
    options = ('-s', server.hosts + '/app', '--auth', 'digest:ann:a', '--auth',
               'digest:eve:e', '--sasl', 'DIGEST-MD5:bob',
               '--sasl-password-file', 'password')
    other = {'CORRAL_SERVERS': server.hosts, 'CORRAL_SASL': 'GSSAPI'}
    cli('queue', 'put', '/app/q', 'job')
    for words in (('queue', 'take', '/q'), ('lock', '/lock'),
                  ('barrier', 'enter', '/barrier', '1'),
                  ('member', 'join', '/group', 'name')):
        out = cli(*options, *words, '--', 'sh', '-ec',
                  'cd /; $0 get /here; $0 whoami', CORRAL, env=other)
        for part in 'inside', 'digest:ann', 'digest:eve', 'sasl:bob':
            assert part in out, (words, out)


def test_inherited_credentials_do_not_reach_other_servers() -> None:
    Path('password').write_text('secret\n')
    outer = ('-s', server.hosts, '--auth', 'digest:ann:a', '--sasl',
             'DIGEST-MD5:bob', '--sasl-password-file', 'password', 'lock',
             '/lock', '--', 'sh', '-ec')
    with CorralServer({'java.security.auth.login.config': jaas_file()}) as far:
        for script, expected in (
                ('$0 -s $1 whoami', ''),
                ('CORRAL_SERVERS=$1 $0 whoami', ''),
                ('CORRAL_AUTH=digest:eve:e $0 -s $1 whoami', 'eve'),
                ('$0 -s $1 --auth digest:eve:e lock /l -- $0 whoami', 'eve'),
                ('$0 -s $1 lock /l -- $0 whoami', ''),
                ('echo "whoami -s $1" | $0 2>&1 || true', ''),
                ('$0 -s $2 whoami', 'ann bob'),
                ('$0 --auth digest:eve:e lock /l -- $0 whoami', 'bob eve'),
                ('CORRAL_AUTH=digest:eve:e $0 whoami', 'bob eve')):
            out = cli(*outer, script + ' 2>&1', CORRAL, far.hosts,
                      server.hosts)
            equal([name for name in ('ann', 'bob', 'eve')
                   if ':' + name in out], expected.split(), script)


def test_commands_inherit_tls_files_with_relative_names() -> None:
    cli('cert', 'init')
    cli('cert', 'server', 'alpha')
    with CorralServer({'tlsDir': os.path.abspath(
            'corral-certs/servers/alpha')}) as secure:
        out = cli('-s', secure.hosts, '--tls-dir',
                  'corral-certs/clients/admin', 'lock', '/lock', '--',
                  'sh', '-ec', 'cd /; $0 whoami', CORRAL,
                  env={'CORRAL_TLS_DIR': '/missing'})
    assert 'CN=admin' in out, out


def test_credentials_of_the_configuration_file_stay_in_their_file() -> None:
    Path('credentials').write_text('digest:ann:hidden\n')
    Path('config').write_text(
        'servers = %s\nauth-file = credentials\n' % server.hosts)
    out = cli('-s', server.hosts, 'lock', '/lock', '--', 'sh', '-ec',
              'env; $0 whoami', CORRAL,
              env={'CORRAL_CONFIG': os.path.abspath('config')})
    assert 'digest:ann' in out and 'hidden' not in out, out


if __name__ == '__main__':
    named_tests.main(globals())
