#!/usr/bin/env python3
"""Tests that no command sends a password unencrypted if the configuration file
asks for TLS, however the server is named."""

import base64
import contextlib
import re
from pathlib import Path
from typing import Iterator, List

from harness import named_tests, zkwire
from harness.certificates import jaas_file
from harness.checks import equal, wait_for
from harness.corral_cli import Cli, Follower
from harness.corral_server import CorralServer
from harness.corral_web import Api
from harness.programs import CORRAL
from harness.server_process import free_port
from harness.tls_dir import certificates
from harness.wiretap import Wiretap

PASSWORD = b'long-password'
AUTH = 'digest:ops:long-password'
REFUSAL = b'cannot send a password unencrypted'

tap: Wiretap = named_tests.UNSET
config: Path = named_tests.UNSET


def case_fixture() -> Iterator[None]:
    global tap, config
    with CorralServer(certificates().config + 'client.portUnification=true\n'
                      'java.security.auth.login.config=%s\n'
                      'admin.enableServer=false\n' % jaas_file()) as server:
        with contextlib.closing(Wiretap(server.address)) as tap:
            config = Path(server.directory, 'config')
            configure('tls-dir = ' + certificates().client('admin'))
            yield


def configure(text: str) -> None:
    config.write_text('servers = %s\n%s\n' % (tap.hosts, text))


def alias() -> str:
    return 'localhost:%d' % tap.address[1]


def cli(hosts: str, **env: str) -> Cli:
    return Cli(hosts, CORRAL_CONFIG=str(config), **env)


def is_refused(program: Cli, line: str, stdin: str = '') -> None:
    status, _, err = program.result(*line.split(), stdin=stdin.encode())
    assert PASSWORD not in tap.seen, (line, stdin)
    assert status != 0 and REFUSAL in err, (line, stdin, status, err)


def test_every_command_refuses_another_spelling() -> None:
    """See test_connection_kinds.py for the other spellings."""
    hosts = '[::ffff:127.0.0.1]:%d' % tap.address[1]
    for line in ('whoami', 'status', 'sessions', 'backup -', 'proxy',
                 'lock /a -- true', 'guard -- true',
                 'migrate abort ' + tap.hosts):
        is_refused(cli(hosts, CORRAL_AUTH=AUTH), line)
        is_refused(cli(''), '-s %s --auth %s %s' % (hosts, AUTH, line))


def test_every_source_of_a_password_is_refused() -> None:
    file = config.with_name('auth')
    file.write_text(AUTH)
    addauth = 'addauth digest ops:long-password\n'
    for line, stdin in (
            ('--auth-file %s whoami' % file, ''),
            ('--sasl DIGEST-MD5:ops --sasl-password-file %s ls /' % file, ''),
            ('', addauth),
            ('', 'ls /\nversion --tls\n' + addauth),
            ('', 'sessions --auth ' + AUTH),
            ('_zkcli', addauth),
            ('_zkcli --auth %s ls /' % AUTH, '')):
        is_refused(cli(alias()), line, stdin)
    cli(alias()).result('multi', stdin=b'get / --auth ' + AUTH.encode())
    cli(alias(), CORRAL_AUTH=AUTH).result('_complete', 'ls', '/')
    assert PASSWORD not in tap.seen


def test_every_tls_key_counts() -> None:
    for text in ('tls = on', 'tls=insecure', 'tls-ca = a', ' tls-cert = a'):
        configure(text)
        is_refused(cli(alias(), CORRAL_AUTH=AUTH), 'whoami')
    for text in ('', '# tls = on', 'tls-ca = a\ntls = off'):
        configure(text)
        assert 'ops' in cli(alias(), CORRAL_AUTH=AUTH)('whoami')


def test_a_file_in_utf16_might_ask_for_tls() -> None:
    """The command does not use the file's settings, so it still runs."""
    config.write_text('tls = on\n', 'utf-16')
    is_refused(cli('', CORRAL_AUTH=AUTH), 'migrate abort ' + tap.hosts)


def test_tls_and_deliberate_plaintext_still_work() -> None:
    assert 'x509' not in cli(alias())('whoami')
    assert 'Mode' in cli(alias(), CORRAL_AUTH=AUTH)('4lw', 'srvr')
    assert 'ops' in cli(tap.hosts, CORRAL_AUTH=AUTH)('whoami')
    assert 'ops' in cli(alias(), CORRAL_AUTH=AUTH)(
        'whoami', '--tls-any-name', '--tls-dir',
        certificates().client('alice'))
    assert PASSWORD not in tap.seen
    assert 'ops' in cli(alias(), CORRAL_AUTH=AUTH, CORRAL_TLS='off')('whoami')
    assert PASSWORD in tap.seen


def test_the_proxy_does_not_forward_a_password() -> None:
    port = free_port()
    proxy = Follower(cli(alias()), 'proxy', '--listen', '127.0.0.1:%d' % port)
    application = Cli('127.0.0.1:%d' % port)
    application('-t', '30s', 'ls', '/')
    with zkwire.open_session(('127.0.0.1', port)) as conn:
        conn.send(zkwire.request(-4, 'auth', scheme='digest',
                                 auth=b'ops:' + PASSWORD))
        wait_for(lambda: conn.read_frame() is None, 'the close')
    application('-t', '1s', '--sasl', 'DIGEST-MD5:bob', 'ls', '/', status=7,
                env={'CORRAL_SASL_PASSWORD': 'secret'})
    assert b'response=' not in tap.seen
    application('ls', '/')
    err = proxy.end()[2]
    assert REFUSAL.decode() in err and 'CORRAL_TLS=off' in err, err
    assert PASSWORD not in tap.seen


def test_a_guarded_command_can_send_a_password_to_its_guard() -> None:
    def guard(*words: str) -> List[str]:
        return ['guard', '--state', str(config.with_name('state')), '--',
                CORRAL, '-t', '30s', '--auth', AUTH, *words]

    # The guard takes no client certificate from the file.
    tls = '--tls-dir', certificates().client('admin')
    assert 'ops' in cli(tap.hosts)(*tls, *guard('whoami'))
    for words in (['-s', alias(), 'whoami'], ['migrate', 'abort', alias()]):
        is_refused(cli(tap.hosts), ' '.join([*tls, *guard(*words)]))
    assert 'ops' in cli(alias(), CORRAL_TLS='off')(*guard('whoami'))


def test_the_console_does_not_forward_a_password() -> None:
    login = 'Basic ' + base64.b64encode(b'ops:' + PASSWORD).decode()
    for words in ('', 'name=' + tap.hosts):
        web = Follower(cli(alias()), 'web', '--listen', '127.0.0.1:0',
                       *words.split())
        api = Api('127.0.0.1', int(re.findall(r':(\d+)', web.line())[0]))
        equal(api('GET', '/v1/whoami').status, 200)
        assert REFUSAL in api('GET', '/v1/whoami', Authorization=login).body
        web.end()
    assert PASSWORD not in tap.seen


if __name__ == '__main__':
    named_tests.main(globals())
