#!/usr/bin/env python3
"""Tests corral cert and the option --tls-dir. The openssl command checks the
certificates independently."""

import contextlib
import os
import re
import resource
import shlex
import shutil
import signal
import tempfile
from pathlib import Path
from typing import Dict, Iterator

from harness import SOURCE, named_tests
from harness.checks import equal, wait_for
from harness.corral_cli import CORRAL, Cli, Follower
from harness.corral_server import CorralServer
from harness.ensemble import Ensemble
from harness.processes import capture
from harness.programs import CORRAL_BENCH

CA = 'corral-certs/ca/'
ALPHA = 'corral-certs/servers/alpha/'
ADMIN = 'corral-certs/clients/admin/'
APP = 'corral-certs/clients/app/'
DAY_S = 86400
cli = Cli('127.0.0.1:1')


def case_fixture() -> Iterator[None]:
    with tempfile.TemporaryDirectory() as home, contextlib.chdir(home):
        cli('cert', 'init')
        cli('cert', 'server', 'alpha')
        cli('cert', 'client', 'app')
        yield


def openssl(arguments: str, status: int = 0) -> str:
    return capture(['openssl', *arguments.split()], status, merge=True).stdout


def error(*words: str, status: int = 1, client: Cli = cli) -> str:
    code, _, text = client.result(*words)
    equal(code, status, text)
    return text.decode()


def files() -> Dict[str, bytes]:
    return {str(path): path.read_bytes() if path.is_file() else b''
            for path in Path().rglob('*')}


def changed_since(before: Dict[str, bytes]) -> set[str]:
    return {name for name, _ in files().items() ^ before.items()}


def expiry_dates() -> Dict[str, str]:
    return {row['name']: row['expires'] for row in cli.json('cert', 'list')}


def expires_on_day(file: str, day: int) -> None:
    for days, status in (day - 1, 0), (day + 1, 1):
        openssl('x509 -in %s -checkend %d' % (file, days * DAY_S), status)


def tls_server() -> CorralServer:
    return CorralServer({'tlsDir': os.path.abspath(ALPHA)})


def test_certificates_pass_strict_verification_for_their_purposes() -> None:
    verify = 'verify -x509_strict -auth_level 2 -CAfile %sca.crt ' % CA
    for directory, purpose, status in (
            (ALPHA, 'sslserver', 0), (ALPHA, 'sslclient', 0),
            (APP, 'sslclient', 0), (APP, 'sslserver', 2)):
        openssl(verify + '-purpose %s %stls.crt' % (purpose, directory),
                status)
    expires_on_day(CA + 'ca.crt', 3650)
    expires_on_day(ALPHA + 'tls.crt', 730)


def test_server_certificate_lists_each_name_once() -> None:
    long_name = '.'.join(['a' * 60] * 4)
    names = [long_name, '192.0.2.1', 'fd00::1', '*.example.com', 'my_host']
    row, = cli.json('cert', 'server', *names, 'localhost', 'MY_HOST')
    equal(row['hosts'], names + ['localhost', '127.0.0.1', '::1'])
    for check in ('hostname ' + long_name, 'hostname a.example.com',
                  'ip 192.0.2.1', 'ip fd00::1', 'ip ::1'):
        openssl('verify -CAfile %sca.crt -verify_%s %s/tls.crt' %
                (CA, check, row['directory']))


def test_server_named_admin_is_not_an_administrator() -> None:
    cli('cert', 'server', 'admin')
    with tls_server() as server:
        client = Cli(server.hosts)
        client('--tls-dir', ADMIN, 'sessions')
        client('--tls-dir', 'corral-certs/servers/admin', 'sessions', status=6)


def test_secrets_are_private_whatever_the_umask() -> None:
    capture(['sh', '-ec', 'umask 0; $0 cert init --dir a/b; '
             '$0 cert renew --dir a/b', CORRAL], 0)
    equal({path.name: path.stat().st_mode & 0o777
           for path in Path('a/b').rglob('*.*')},
          {'ca.crt': 0o644, 'tls.crt': 0o644, 'ca.key': 0o600,
           'tls.key': 0o600, 'tls-combined.pem': 0o600, 'tls.p12': 0o600,
           'tls.p12.password': 0o600})
    equal(Path('a/b').stat().st_mode & 0o777, 0o700)


def test_invalid_names_and_options_change_nothing() -> None:
    before = files()
    for kind in 'server', 'client':
        for name in ('', '.', '..', '../x', 'a/b', 'a,b', 'CN=a', 'a b', 'a+b',
                     'alpha:2181', 'https://alpha', '[::1]', 'bücher', 'a\nb',
                     'a' * 65, '*.example', '-a', '.hidden'):
            assert 'invalid name' in error('cert', kind, '--', name, status=2)
    for name in ('10.0.0.256', 'a.', 'a..b', 'a.*.b', '*.', 'a.' * 127 + 'a',
                 'a,DNS:b', 'fe80::1%eth0'):
        assert 'invalid name' in error('cert', 'server', 'b', name, status=2)
    for words in (['init', '--dir', ''], ['client', 'b', '--valid-for', '0'],
                  ['renew', '--ca', 'app'], ['renew', 'app', 'missing'],
                  ['renew', '../ca']):
        error('cert', *words, status=2)
    assert 'corral cert init' in error('cert', 'client', 'b', '--dir', 'none')
    equal(files(), before)


def test_existing_keys_are_never_replaced() -> None:
    before = files()
    for words in ['init'], ['server', 'alpha'], ['client', 'admin']:
        assert 'already exists' in error('cert', *words)
    equal(files(), before)
    shutil.rmtree(CA)
    before = files()
    assert 'admin: it already exists' in error('cert', 'init')
    equal(files(), before)


def test_write_failure_leaves_no_partial_result() -> None:
    def limit_file_size() -> None:
        """Permits all files up to tls-combined.pem, which is the first of the
        larger files."""
        signal.signal(signal.SIGXFSZ, signal.SIG_IGN)
        resource.setrlimit(resource.RLIMIT_FSIZE, (820, 820))

    os.makedirs('new/clients')
    before = files()
    for words in ['init', '--dir', 'new'], ['client', 'b'], ['renew', '--ca']:
        done = capture([CORRAL, 'cert', *words], 1, preexec_fn=limit_file_size)
        assert '/clients/' in done.stderr and 'too large' in done.stderr, done
        equal(files(), before)


def test_renewal_keeps_keys_names_and_passwords() -> None:
    before, listed = files(), cli.json('cert', 'list')
    cli('cert', 'renew', 'app', 'alpha', 'app', '--valid-for', '30d')
    equal(changed_since(before), {ALPHA + 'tls.crt', APP + 'tls.crt',
                                  APP + 'tls.p12', APP + 'tls-combined.pem'})
    expires_on_day(APP + 'tls.crt', 30)
    equal([dict(row, expires='') for row in cli.json('cert', 'list')],
          [dict(row, expires='') for row in listed])
    bundle = openssl('pkcs12 -nodes -in {0}tls.p12 -passin '
                     'file:{0}tls.p12.password'.format(APP))
    for name in 'tls.crt', 'tls.key':
        text = Path(APP, name).read_text()
        assert text in bundle
        assert text in Path(APP, 'tls-combined.pem').read_text()


def test_certificate_never_outlives_the_ca() -> None:
    assert 'when the CA expires' in cli('cert', 'client', 'b', '--valid-for',
                                        '9999d')
    equal(expiry_dates()['b'], expiry_dates()['ca'])
    cli('cert', 'renew', '--ca', '--valid-for', '10d')
    equal(len(set(expiry_dates().values())), 1)


def test_expired_ca_can_be_extended() -> None:
    shutil.copy(ALPHA + 'tls.crt', 'old.crt')
    cli('cert', 'renew', '--ca', '--valid-for', '1s')
    wait_for(lambda: cli('cert', 'list').count(' expired ') == 4, 'the expiry')
    for words in ['renew'], ['client', 'b']:
        assert 'renew --ca' in error('cert', *words)
    cli('cert', 'renew', '--ca')
    assert not any(row['expired'] for row in cli.json('cert', 'list'))
    openssl('verify -x509_strict -CAfile %sca.crt old.crt %stls.crt' %
            (APP, ALPHA))


def test_foreign_or_corrupt_files_stop_a_renewal() -> None:
    cli('cert', 'init', '--dir', 'other')
    shutil.copytree('other/clients/admin', 'corral-certs/clients/foreign')
    before = files()
    assert 'another CA' in error('cert', 'renew')
    equal(files(), before)
    shutil.copy(ADMIN + 'tls.key', APP)
    assert 'does not belong' in error('cert', 'renew', 'app')
    Path(ALPHA, 'tls.crt').write_text('')
    assert 'alpha/tls.crt' in error('cert', 'list')
    assert 'CN=app' in cli('cert', 'list', status=1)
    os.remove(CA + 'ca.key')
    assert 'ca.key: No such file' in error('cert', 'client', 'b')


def test_next_step_is_a_valid_command() -> None:
    hint = cli('cert', 'init', '--dir', "it's here").splitlines()[-1]
    cli(*shlex.split(hint)[1:])
    assert os.path.exists("it's here/servers/HOST/tls.crt")
    cli('cert', 'server', 'beta', '*.example', '192.0.2.1')
    hosts = [row['hosts'] for row in cli.json('cert', 'list')]
    for name in 'beta', 'app':
        cli(*shlex.split(cli('cert', 'revoke', name).splitlines()[2])[1:])
    equal([row['hosts'] for row in cli.json('cert', 'list')], hosts)


def test_no_server_or_configuration_file_is_needed() -> None:
    Path('config').write_text('nonsense')
    cli.json('cert', 'list', env={'CORRAL_CONFIG': 'config',
                                  'CORRAL_TLS_DIR': 'none'})


def test_renewing_everything_skips_temporary_clients() -> None:
    cli('cert', 'client', 'expired', '--valid-for', '1s')
    cli('cert', 'client', 'guest', '--valid-for', '7d')
    wait_for(lambda: cli('cert', 'list').count(' expired ') == 2, 'the expiry')
    before = expiry_dates()
    key = 'corral-certs/clients/expired/tls.key'
    os.rename(key, 'tls.key')
    for options in (), ('--ca',):
        notices = error('cert', 'renew', *options, status=0)
        for name in 'expired', 'guest':
            assert 'clients/' + name in notices
            equal(expiry_dates()[name], before[name])
    cli('cert', 'renew', '--valid-for', '30d')
    expires_on_day('corral-certs/clients/guest/tls.crt', 30)
    equal(expiry_dates()['expired'], before['expired'])
    os.rename('tls.key', key)
    cli('cert', 'renew', 'expired')
    equal(len({path.read_text() for path in Path().rglob('ca.crt')}), 1)
    expires_on_day('corral-certs/clients/expired/tls.crt', 730)


def test_renewal_needs_no_server_key_and_keeps_added_cas() -> None:
    cli('cert', 'init', '--dir', 'next')
    both = Path(CA, 'ca.crt').read_text() + Path('next/ca/ca.crt').read_text()
    Path(ALPHA, 'ca.crt').write_text(both)
    os.remove(ALPHA + 'tls.key')
    before = files()
    cli('cert', 'renew', 'alpha')
    equal(changed_since(before), {ALPHA + 'tls.crt'})


def test_web_with_a_certificate_says_that_it_refuses_other_machines() -> None:
    # No machine has this address, so the command opens no port.
    assert 'refused' in error('--tls-dir', ADMIN, 'web', '--listen',
                              '192.0.2.1:8080')
    assert 'refused' not in error('web', '--listen', '192.0.2.1:8080')


def test_revocation_lists_the_key_for_every_server() -> None:
    openssl('pkey -in %stls.key -pubout -outform DER -out key' % APP)
    key = 'sha256:' + openssl('sha256 -r key').split()[0]
    assert key in cli('cert', 'list', '--fingerprints')
    os.remove(ADMIN + 'tls.crt')  # Another entry cannot block a revocation.
    os.symlink('missing', 'corral-certs/clients/absent')
    equal(cli.json('cert', 'revoke', 'app', key),
          [{'fingerprint': key, 'directory': 'corral-certs/revoked/app.1'}])
    cli('cert', 'revoke', key)
    cli('cert', 'server', 'beta')
    cli('cert', 'client', 'new')
    for directory in (CA, ALPHA, ADMIN, 'corral-certs/servers/beta/',
                      'corral-certs/clients/new/'):
        equal(Path(directory, 'revoked.txt').read_text(),
              key + ' # clients/app\n')
    os.remove('corral-certs/clients/absent')
    error('cert', 'renew', 'app', status=2)
    assert cli.json('cert', 'client', 'app')[0]['fingerprint'] != key
    assert 'revoked/app.2' in cli('cert', 'revoke', 'clients/app')


def test_an_invalid_revocation_changes_nothing() -> None:
    cli('cert', 'client', 'alpha')
    ca = cli.json('cert', 'list')[0]['fingerprint']
    before = files()
    for name in 'alpha', 'missing', 'ca', '', ca, ca[:-1], ca[:-1] + 'g':
        error('cert', 'revoke', 'app', name, status=2)
    Path(CA, 'revoked.txt').write_text('# comment\nsha256:12\n')
    assert 'line 2' in error('cert', 'revoke', 'app')
    equal(changed_since(before), {CA + 'revoked.txt'})


def test_concurrent_revocations_are_all_recorded() -> None:
    keys = ['sha256:%064x' % number for number in range(10)]
    capture(['sh', '-c', 'for key; do $0 cert revoke $key & done; wait',
             CORRAL, *keys], 0)
    equal(sorted(Path(ALPHA, 'revoked.txt').read_text().split()), keys)


def test_tls_dir_follows_the_precedence_of_settings() -> None:
    combined = APP + 'tls-combined.pem'
    with tls_server() as server:
        client = Cli(server.hosts)
        Path('config').write_text('servers = %s\ntls-dir = %s\n' %
                                  (server.hosts, ADMIN))
        file = {'CORRAL_CONFIG': 'config'}
        cases: list[tuple[str, list[str], Dict[str, str]]] = [
            ('admin', [], file),
            ('app', [], dict(file, CORRAL_TLS_DIR=APP)),
            ('app', ['--tls-cert', combined], file),
            ('app', ['--tls-dir', APP], {'CORRAL_TLS_DIR': ADMIN}),
            ('admin', ['--tls-dir', ADMIN], {'CORRAL_TLS_CERT': combined}),
            ('app', ['--tls-dir', ADMIN, '--tls-cert', combined], {}),
            ('app', ['--tls-cert', combined, '--tls-dir', ADMIN], {})]
        for name, options, env in cases:
            assert 'CN=' + name in client(*options, 'whoami', env=env), options
        assert 'none/' in error('--tls-dir', 'none', 'whoami', status=2,
                                client=client)
        assert 'empty' in error('--tls-dir', '', 'whoami', status=2)


def test_guard_lock_and_bench_accept_tls_dir() -> None:
    with tls_server() as server:
        # The guarded command must connect to the relay without TLS.
        client = Cli(server.hosts, CORRAL_TLS_DIR=ADMIN)
        assert 'CN=admin' in client('guard', '--state', 'state', '--', CORRAL,
                                    'whoami')
        holder = Follower(client, '-t', '40s', 'lock', '/lock', '--', 'sh',
                          '-c', 'echo locked; exec sleep 60')
        equal(holder.line(), 'locked')
        holder.end(signal.SIGKILL)
        # Only the helper process can release the lock before this timeout.
        client('lock', '--wait', '20s', '/lock', '--', 'true')
        capture([CORRAL_BENCH, '--tls-dir', ADMIN, '-s', server.hosts, '-n10',
                 '-w0', '-k10', 'get'], 0)


def test_tls_mismatch_names_the_option() -> None:
    with tls_server() as secure, CorralServer() as plain:
        for server in secure, plain:
            options = ['--tls-dir', ADMIN] if server is plain else []
            for words in ['ls', '/'], ['status'], ['4lw', 'ruok']:
                done = capture([CORRAL, '-s', server.hosts, '-t', '2s',
                                *options, *words], merge=True, env=cli.env)
                assert '--tls-dir' in done.stdout, done


def test_missing_tls_is_named_without_waiting() -> None:
    """The timeout is longer than the time for which the test waits."""
    for protocol in 'TLSv1.2', 'TLSv1.3':
        with CorralServer({'tlsDir': os.path.abspath(ALPHA),
                           'ssl.enabledProtocols': protocol}) as server:
            for words in ['ls', '/'], ['status'], ['4lw', 'ruok']:
                text = capture([CORRAL, '-s', server.hosts, '-t', '1h',
                                *words], merge=True, env=cli.env).stdout
                text = ' '.join(text.split())
                assert 'accepts only TLS' in text, text
                assert '--tls-dir' in text and '--operator' in text, text
                assert 'connection limit' not in text, text


def test_a_port_for_both_protocols_is_not_blamed_on_tls() -> None:
    """Without a quorum, the server closes plaintext sessions too."""
    config = ('client.portUnification=true\nssl.keyStore.location=%s\n'
              'ssl.trustStore.location=%s\n'
              % (os.path.abspath(ADMIN + 'tls-combined.pem'),
                 os.path.abspath(ADMIN + 'ca.crt')))
    with Ensemble(config=config) as ensemble:
        ensemble.servers[0].start()
        text = error('-t', '2s', 'ls', '/', status=7,
                     client=Cli(ensemble.servers[0].hosts))
        assert 'within 2000 ms' in text and 'only TLS' not in text, text


def test_a_wrong_tls_dir_leads_to_the_right_one() -> None:
    shutil.copytree(APP, 'copy/copy')
    for given, meant in (
            ('corral-certs', ADMIN), (CA, ADMIN), ('app', APP),
            ('corral-certs/clients', ADMIN), ('corral-certs/app/', APP),
            ('clients/app', APP), (APP + 'tls.crt', APP),
            ('copy', 'copy/copy/'), ('corral-certs/clients/absent', None)):
        for command in 'whoami', 'status':
            text = error('--tls-dir', given, command, status=2)
            equal(re.findall(r'did you mean --tls-dir (.*)\?', text),
                  [meant[:-1]] if meant else [], text)


def test_a_denied_request_names_the_chroot() -> None:
    with tls_server() as server:
        Cli(server.hosts)('--tls-dir', ADMIN, 'create', '/other', '',
                          'x509:CN=other:cdrwa')
        assert 'in the chroot /other' in error(
            '--tls-dir', APP, 'create', '/x', status=6,
            client=Cli(server.hosts + '/other'))


def test_the_printed_steps_are_those_of_the_guide() -> None:
    guide = Path(SOURCE, 'docs/operate/secure-ensemble.md').read_text()
    steps = {line.strip('$# ') for line in guide.splitlines()}
    for words, count in ((['server', 'alpha.example'], 4), (['renew'], 2),
                         (['renew', 'app'], 0), (['revoke', 'app'], 2)):
        text = cli('cert', *words).replace('HOST', 'alpha.example')
        printed = re.findall(r'(?m)^    (?!corral)(.*)', text)
        equal([line in steps for line in printed], [True] * count, text)


if __name__ == '__main__':
    named_tests.main(globals())
