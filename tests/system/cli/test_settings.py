#!/usr/bin/env python3
"""Checks the per-user configuration file of corral: its location, syntax and
precedence, and that its credentials reach only the servers that it names."""

import os
import tempfile
from typing import Iterator, List

from harness import named_tests
from harness.checks import equal
from harness.corral_cli import CORRAL, Cli, corral

first = second = home = ''
cli: Cli = named_tests.UNSET


def write(path: str, text: str, encoding: str = 'utf-8') -> str:
    path = os.path.join(home, path)
    os.makedirs(os.path.dirname(path), exist_ok=True)
    with open(path, 'w', encoding=encoding, newline='') as file:
        file.write(text)
    os.chmod(path, 0o600)
    return path


def configure(text: str, encoding: str = 'utf-8') -> str:
    return write('.config/corral/config', text, encoding)


def users(*options: str, **env: str) -> List[str]:
    """Returns the digest users that the server sees."""
    return [name for name in ('alice', 'bob')
            if name in cli(*options, 'whoami', env=env)]


def error(*words: str, status: int = 2, stdin: bytes = b'', **env: str) -> str:
    code, _, err = cli.result(*words, stdin=stdin, env=env)
    equal(code, status, err)
    return err.decode()


def script_fixture() -> Iterator[None]:
    global first, second
    with corral() as one, corral() as other:
        first, second = one.hosts, other.hosts
        Cli(first)('create', '/name', 'first')
        Cli(second)('create', '/name', 'second')
        yield


def case_fixture() -> Iterator[None]:
    global home, cli
    with tempfile.TemporaryDirectory() as home:
        cli = Cli(first, HOME=home, CORRAL_CONFIG='', XDG_CONFIG_HOME='',
                  XDG_STATE_HOME=home)
        write('.config/corral/alice', 'digest:alice:secret\n')
        configure('servers = %s\nauth-file = alice\n' % first)
        yield


def test_options_override_the_environment_and_the_file() -> None:
    equal(users(), ['alice'])
    equal(users('--auth', 'digest:bob:x'), ['bob'])
    equal(users(CORRAL_AUTH='digest:bob:x'), ['bob'])
    equal(users(CORRAL_AUTH=''), [])
    equal(users('--auth-file', write('empty', '')), [])
    equal(cli('get', '/name', env={'CORRAL_SERVERS': ''}), 'first')
    equal(cli('get', '/name', env={'CORRAL_SERVERS': second}), 'second')
    equal(cli('-s', second, 'get', '/name'), 'second')


def test_timeout_and_tls_settings_in_the_file_take_effect() -> None:
    configure('servers = %s\ntimeout = 0.2\ntls = on\n' % first)
    assert 'within 200 ms' in error('ls', '/', status=7)
    equal(cli('-t', '30s', 'get', '/name', env={'CORRAL_TLS': 'off'}), 'first')
    equal(cli('-t', '30s', '-s', second, 'get', '/name'), 'second')


def test_environment_variables_select_the_configuration_file() -> None:
    write('bob', 'digest:bob:x')
    path = write('xdg/corral/config', 'servers=%s\nauth-file=~/bob' % first)
    equal(users(XDG_CONFIG_HOME=home + '/xdg'), ['bob'])
    equal(users(XDG_CONFIG_HOME=home + '/missing'), [])
    equal(users(CORRAL_CONFIG=path), ['bob'])
    equal(users(CORRAL_CONFIG=os.devnull), [])
    assert 'No such file' in error('ls', CORRAL_CONFIG=home + '/missing')


def test_files_with_a_bom_or_crlf_line_endings_are_accepted() -> None:
    configure('servers = %s \r\n\r\n  # Note\r\nauth-file\t= alice' % first,
              'utf-8-sig')
    equal(users(), ['alice'])


def test_a_file_in_utf16_is_rejected_with_the_remedy() -> None:
    configure('servers = %s\n' % first, 'utf-16')
    assert 'iconv -f UTF-16' in error('whoami', status=2)


def test_credentials_are_not_sent_to_other_servers() -> None:
    equal(users('-s', second), [])
    equal(users('-s', first + ',' + second), [])
    equal(users(CORRAL_SERVERS=second), [])
    assert 'alice' not in cli('whoami', '--servers', second)
    assert 'were not used' in error('-s', second, 'backup', '-', status=6)
    for line in ('whoami --servers %s', 'multi - --servers %s'):
        assert 'cannot switch to other servers' in error(
            stdin=(line % second).encode())
    assert 'cannot switch to other servers' in error(
        'multi', stdin=b'get /name --servers ' + second.encode())
    configure('servers = %s,%s\nauth-file = alice\n' % (first, second))
    equal(users('-s', second), ['alice'])
    # Without a list of servers, the credentials are for the default server.
    configure('auth-file = alice\n')
    equal(users(), [])


def test_guard_web_and_migrate_ignore_the_credentials_in_the_file() -> None:
    whoami = 'guard', '--', CORRAL, 'whoami'
    assert 'alice' not in cli(*whoami)
    assert 'bob' in cli('--auth', 'digest:bob:x', *whoami)
    for line in ('guard -- true', 'proxy', 'web',
                 'migrate status ' + first):
        assert 'outside the corral shell' in error(stdin=line.encode()), line
    # These commands would fail earlier if they read the credentials.
    configure('servers = %s\nauth-file = missing\n' % first)
    assert 'nowhere' in error('web', '--listen', 'nowhere')
    assert 'missing' not in cli.result(
        '-t', '0.1', 'migrate', 'status', first)[2].decode()


def test_tls_ca_option_persists_across_shell_commands() -> None:
    assert home + '/no-ca.pem' in error(
        stdin=b'version --tls-ca %s/no-ca.pem\nls /\n' % home.encode())


def test_configuration_errors_include_the_line_number() -> None:
    for text, wanted in (
            ('authfile = a', 'unknown key "authfile" (did you mean auth-file'),
            ('password = hunter2', 'unknown key "password" (see'),
            ('digest:bob:hunter2', 'invalid line: expected KEY = VALUE'),
            ('digest:bob:hunter2==', 'invalid line: expected KEY = VALUE'),
            ('servers = b:1', 'servers is already set on line 1'),
            ('timeout =', 'missing value for timeout'),
            ('timeout = soon', 'invalid timeout'),
            ('tls = on # Note', 'a comment must be on its own line'),
            ('tls = yes', 'invalid tls value "yes"'),
            ('tls-ca = "ca.pem"', 'the value of tls-ca must not be quoted'),
            ('auth-file = missing', 'cannot read credentials from')):
        path = configure('servers = %s\r\n\r\n%s\r\n' % (first, text))
        message = error('ls', '/')
        assert message.startswith('corral: %s:3: %s' % (path, wanted)), message
        assert 'hunter2' not in message, message
    for words in (['--help'], ['help', 'configuration'], ['version']):
        cli(*words)


def test_a_file_that_anyone_can_modify_is_rejected() -> None:
    os.chmod(configure('servers = %s\n' % first), 0o666)
    assert 'all users can modify it' in error('ls', '/')
    pipe = os.path.join(home, 'pipe')
    os.mkfifo(pipe)
    os.chmod(pipe, 0o666)
    assert 'all users can modify it' in error('ls', '/', CORRAL_CONFIG=pipe)


if __name__ == '__main__':
    named_tests.main(globals())
