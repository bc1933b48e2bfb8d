#!/usr/bin/env python3
"""Tests TLS and SASL in corral, corral-bench, libcorral (with its own thread
and on an event loop) and both drop-in libraries. All tests share one Apache
server, which uses Netty, and one Corral server."""

import contextlib
import os
import shutil
import tempfile
import time
from typing import Dict, Iterator, List, Tuple

from harness import apache_server, corral_cli, corral_server, named_tests
from harness.certificates import Authority, jaas_file, openssl
from harness.processes import capture
from harness.programs import CORRAL, CORRAL_BENCH, built_test
from harness.server_process import free_port

DEADLINE_S = 60


def run(*command: str, **env: str) -> Tuple[int, str, str]:
    clean = {name: value for name, value in os.environ.items()
             if not name.startswith(('CORRAL_TLS', 'CORRAL_SASL'))}
    done = capture(command, timeout=DEADLINE_S, env=dict(clean, **env))
    return done.returncode, done.stdout, done.stderr


class Place:
    """A set of certificates and the servers that require them."""

    def __init__(self) -> None:
        self.dir = tempfile.mkdtemp(prefix='corral-access-')
        self.password = self.write('password', 'secret\n')
        authority = Authority(self.dir, 'ca')
        # ZooKeeper derives the format of a file from its name.
        shutil.copy(authority.file, self.path('ca.pem'))
        for name in ('server', 'me'):
            authority.issue(name, san='IP:127.0.0.1')
        openssl('pkey', '-in', self.path('me.key'), '-aes256', '-passout',
                'pass:hush', '-out', self.path('locked.key'))
        self.port = free_port()
        self.server = apache_server.ApacheServer(
            properties=(
                'java.security.auth.login.config=' + jaas_file(),
                'zookeeper.serverCnxnFactory=org.apache.zookeeper.server.'
                'NettyServerCnxnFactory',
                'zookeeper.ssl.keyStore.location=' + self.path('server.pem'),
                'zookeeper.ssl.trustStore.location=' + self.path('ca.pem')),
            config=('secureClientPort=%d' % self.port,
                    'authProvider.sasl=org.apache.zookeeper.server.auth.'
                    'SASLAuthenticationProvider'))
        self.server.start()
        our_port = free_port()
        self.ours = corral_server.CorralServer({
            'secureClientPort': our_port,
            'ssl.keyStore.location': self.path('server.pem'),
            'ssl.trustStore.location': self.path('ca.pem'),
            'java.security.auth.login.config': jaas_file()})
        self.hosts = '127.0.0.1:%d' % self.port
        self.plain = '127.0.0.1:%d' % self.server.port
        self.both = [(self.hosts, self.plain),
                     ('127.0.0.1:%d' % our_port, self.ours.hosts)]
        self.tls = ['--tls-ca', self.path('ca.pem'),
                    '--tls-cert', self.path('me.pem')]

    def path(self, name: str) -> str:
        return os.path.join(self.dir, name)

    def write(self, name: str, text: str) -> str:
        with open(self.path(name), 'w') as out:
            out.write(text)
        return self.path(name)

    def close(self) -> None:
        self.server.close()
        self.ours.close()
        shutil.rmtree(self.dir, ignore_errors=True)

    def corral(self, *words: str, **env: str) -> Tuple[int, str, str]:
        return run(CORRAL, '-t', '10s', *words, **env)


@named_tests.shared
def place() -> Iterator[Place]:
    apache_server.require()
    with contextlib.closing(Place()) as made:
        for _, plain in made.both:
            assert made.corral('-s', plain, 'create', '/access')[0] == 0
        yield made


def test_cli_authenticates_with_a_client_certificate() -> None:
    here = place()
    status, out, err = here.corral('-s', here.hosts, 'whoami', *here.tls)
    assert (status, out) == (0, 'x509:CN=me\nip:127.0.0.1\n'), (out, err)


def test_passwords_may_have_a_bom_or_trailing_newlines() -> None:
    here = place()
    ours, plain = here.both[1]
    tls = ['--tls-cert', here.path('me.crt'), '--tls-key',
           here.path('locked.key')]
    with open(here.path('ca.pem')) as authority:
        indented = here.write('indented.pem', ' ' + authority.read())
    status, _, err = here.corral('-s', ours, 'whoami', '--tls-ca', indented)
    assert status != 0 and 'remove any indentation' in err, (status, err)
    tls += ['--tls-ca', here.path('ca.pem')]
    for end in (b'', b'\r\n', b'\n\n'):
        for coding in ('utf-8', 'utf-8-sig'):
            def saved(text: str) -> str:
                with open(here.path('saved'), 'wb') as out:
                    out.write((text + end.decode()).encode(coding))
                return out.name

            status, _, err = here.corral('-s', ours, 'whoami', *tls,
                                         '--tls-password-file', saved('hush'))
            assert status == 0, (end, coding, err)
            status, out, err = here.corral(
                '-s', plain, 'whoami', '--sasl', 'DIGEST-MD5:bob',
                '--sasl-password-file', saved('secret'))
            assert (status, 'sasl:bob' in out) == (0, True), (end, coding, err)
    env = {'CORRAL_SERVERS': plain, 'CORRAL_SASL': 'DIGEST-MD5:bob',
           'CORRAL_SASL_PASSWORD': 'secret', 'CORRAL_AUTH': 'digest:u:p'}
    status, out, err = here.corral(
        'whoami', **{name: value + '\n' for name, value in env.items()})
    assert (status, 'sasl:bob' in out) == (0, True), (out, err)


def test_cli_reads_tls_and_sasl_settings_from_the_environment() -> None:
    here = place()
    env: Dict[str, str] = {
        'CORRAL_TLS_CA': here.path('ca.pem'),
        'CORRAL_TLS_CERT': here.path('me.crt'),
        'CORRAL_TLS_KEY': here.path('locked.key'),
        'CORRAL_TLS_PASSWORD': 'hush',
        'CORRAL_SASL': 'DIGEST-MD5:bob',
        'CORRAL_SASL_PASSWORD': 'secret'}
    status, out, err = here.corral('-s', here.hosts, 'whoami', **env)
    assert status == 0 and 'sasl:bob\n' in out, (out, err)
    env['CORRAL_SASL_PASSWORD'] = 'wrong'
    status, out, err = here.corral('-s', here.hosts, 'whoami', **env)
    assert status == 6 and 'SASL authentication failed' in err, err


def test_cli_explains_invalid_tls_and_sasl_options() -> None:
    here = place()
    for words, wanted in (
            (['--tls-ca', '/none'], 'TLS: /none: '),
            (['--sasl', 'PLAIN:bob'], 'expected DIGEST-MD5 or GSSAPI'),
            (['--sasl', 'DIGEST-MD5:bob'], 'user name and a password'),
            (['--sasl-password-file', '/none'], '/none: No such file')):
        status, _, err = here.corral(*words, '-s', here.hosts, 'whoami')
        assert status == 2 and wanted in err, (status, err)


def test_cli_fails_fast_on_a_certificate_error() -> None:
    here = place()
    for hosts, _ in here.both:
        for words, wanted in (
                (['--tls'], 'certificate'),  # unknown CA
                (['--tls-ca', here.path('ca.pem')], 'certificate')):
            began = time.monotonic()
            status, _, err = here.corral(*words, '-s', hosts, 'whoami')
            assert status == 7 and 'cannot connect' in err, (status, err)
            assert wanted in err and time.monotonic() - began < 5, err


def test_cli_prompts_for_the_sasl_password_without_echo() -> None:
    here = place()
    terminal = corral_cli.Terminal(
        corral_cli.Cli(here.plain), '-s', here.plain, '--sasl',
        'DIGEST-MD5:bob', 'whoami', home=here.dir)
    terminal.see('Password for bob: ')
    terminal.type('secret\n')
    assert 'secret' not in terminal.see('sasl:bob')
    assert terminal.end() == 0


def test_bench_runs_with_tls_and_sasl() -> None:
    here = place()
    loads: List[List[str]] = [[], ['--depth', '20', '--size', '20000']]
    for load in loads:
        status, out, err = run(
            CORRAL_BENCH, '-s', here.hosts, '--no-progress',
            '-c', '3', '-k', '10', '-n', '40', '-w', '0', *here.tls,
            '--sasl', 'DIGEST-MD5:bob', '--sasl-password-file', here.password,
            *load, 'mixed')
        assert status == 0 and ' 0 errors' in out, (out, err)


def test_libcorral_supports_tls_and_sasl_with_each_driver() -> None:
    here = place()
    for driver in ('thread', 'base'):
        for hosts, _ in here.both:
            status, out, err = run(built_test('access-client'), driver, hosts,
                                   here.path('ca.pem'), here.path('me.crt'),
                                   here.path('me.key'), 'bob', 'secret')
            assert status == 0, (driver, hosts, out, err)
            assert 'sasl:bob\n' in out and out.endswith('the same\n'), out


def test_drop_in_libraries_support_tls_and_sasl() -> None:
    here = place()
    files = ','.join(here.path(name)
                     for name in ('ca.pem', 'me.crt', 'locked.key'))
    for name in ('access-mt', 'access-st'):
        for hosts, plain in here.both:
            for given in ([hosts, 'tls', files + ',hush'],
                          [plain, 'sasl', 'bob', here.password]):
                status, out, err = run(built_test(name), *given)
                assert (status, out) == (0, 'state 3\nset 1, got 1\n'), \
                    (name, given, out, err)


if __name__ == '__main__':
    named_tests.main(globals())
