#!/usr/bin/env python3
"""Tests that servers reject unusable renewals, and that unusual configurations
that work can still start and be renewed."""

import contextlib
import os
import shutil
import socket
import ssl
import tempfile
from pathlib import Path
from typing import Any, Iterator

from harness import named_tests
from harness.certificates import Authority, openssl, validity
from harness.checks import equal, wait_for
from harness.corral_cli import Cli
from harness.corral_server import CorralServer
from harness.processes import capture
from harness.programs import CORRALD, SHIM
from harness.shim_disk import ShimDisk
from harness.tls_dir import certificates, tls_ensemble, wait_for_status

HOUR_MS = 3600 * 1000


def case_fixture() -> Iterator[None]:
    """Runs the case in a tlsDir that also contains the CA's key."""
    with tempfile.TemporaryDirectory() as home, contextlib.chdir(home):
        shutil.copytree(certificates().server, home, dirs_exist_ok=True)
        shutil.copy(certificates().directory + '/ca/ca.key', home)
        yield


def tls_dir() -> str:
    return 'tlsDir=%s\n' % os.getcwd()


def sign(usage: str = 'serverAuth,clientAuth', names: str = 'IP:127.0.0.1',
         issuer: str = 'ca', days: int = 90) -> str:
    """Returns a new certificate for tls.key."""
    Path('extensions').write_text(
        'extendedKeyUsage=%s\nsubjectAltName=%s\n' % (usage, names))
    openssl('req', '-new', '-key', 'tls.key', '-subj', '/CN=s', '-out', 'csr')
    openssl('x509', '-req', '-in', 'csr', '-CA', issuer + '.crt', '-CAkey',
            issuer + '.key', *validity(days), '-extfile', 'extensions',
            '-out', 'signed')
    return Path('signed').read_text()


def replace(file: str, text: str) -> None:
    Path('new').write_text(text)
    os.replace('new', file)


def serves(port: int, certificate: str) -> bool:
    context = certificates().context(certificates().server)
    context.check_hostname, context.verify_mode = False, ssl.CERT_NONE
    with socket.create_connection(('127.0.0.1', port), 20) as plain:
        with context.wrap_socket(plain) as s:
            return s.getpeercert(True) == ssl.PEM_cert_to_DER_cert(certificate)


def fail_over(e: Any) -> None:
    leader, others = e.leader(), e.followers()
    equal(leader.stop(), 0)
    wait_for(lambda: {member.mode() for member in others} ==
             {'leader', 'follower'}, 'a new leader')


def test_a_bad_renewal_leaves_the_old_certificate_on_all_ports() -> None:
    root = Authority(os.getcwd(), 'root')
    middle = Authority(os.getcwd(), 'middle')
    openssl('req', '-x509', '-key', middle.key, '-subj', '/CN=middle', '-CA',
            root.file, '-CAkey', root.key, '-out', middle.file)
    replace('ca.crt', Path('ca.crt').read_text() + Path(root.file).read_text())
    old, chained = Path('tls.crt').read_text(), sign(issuer='middle')
    with tls_ensemble(config=tls_dir() + 'admin.serverAddress=127.0.0.1') as e:
        web = {member: member.enable_http() for member in e.servers}
        e.start().wait_serving()
        member = e.servers[0]
        for renewal, problem, cause, status in (
                (sign('serverAuth'), 'usage clientAuth', 'to connect to', 1),
                (sign(names='DNS:a'), "server's host", 'not valid for 127', 1),
                (sign(days=-1), 'has expired', 'has expired', 0),
                (chained, 'chain cannot', 'local issuer', 0)):
            replace('tls.crt', renewal)
            wait_for(lambda: member.log_text().count(cause) >= 3, 'the errors')
            assert 'Healthy' not in wait_for_status(e.hosts, problem, 3)
            equal(capture([CORRALD, '--check-config', member.config_path],
                          status).stderr.count(cause), 1)
            for port in member.port, member.election_port, web[member]:
                assert serves(port, old), (problem, port)
        fail_over(e)
        member = e.leader()
        replace('tls.crt', chained + Path(middle.file).read_text())
        for port in member.election_port, member.port, web[member]:
            wait_for(lambda: serves(port, chained), 'the complete chain')


def test_a_separate_store_for_connecting_needs_a_server_certificate() -> None:
    key = Path('tls.key').read_text()
    replace('store', key + sign())
    store = 'ssl.quorum.client.keyStore.location=' + os.path.abspath('store')
    with tls_ensemble(config=tls_dir() + store) as e:
        e.start().wait_serving()
        replace('store', key + sign('clientAuth'))
        wait_for_status(e.hosts, 'new TLS files were rejected', 3)
        fail_over(e)


def test_the_clients_can_have_another_ca_than_the_server() -> None:
    Authority(os.getcwd(), 'public')
    replace('tls.crt', sign(issuer='public'))
    with CorralServer(tls_dir()) as server:
        renewed = sign('serverAuth', 'DNS:another.example', 'public')
        replace('tls.crt', renewed)
        wait_for(lambda: serves(server.port, renewed), 'the renewal')


def test_servers_that_trust_only_each_other_can_renew() -> None:
    """Each server has a different CA, and a certificate for each direction."""
    def issue(number: int) -> str:
        for usage in 'clientAuth', 'serverAuth':
            made = sign(usage, issuer='ca%d' % number)
            replace(usage + str(number), Path('tls.key').read_text() + made)
        return made

    cas = {n: Path(Authority(os.getcwd(), 'ca%d' % n).file) for n in (1, 2, 3)}
    with tls_ensemble(config='') as e:
        for member in e.servers:
            issue(member.id)
            replace('trust%d' % member.id, ''.join(
                ca.read_text() for n, ca in cas.items() if n != member.id))
            member.config = 'sslQuorum=true\n' + ''.join(
                'ssl.quorum.%sStore.location=%s%d\n' % (
                    store, os.path.abspath(file), member.id)
                for store, file in (('key', 'serverAuth'), ('trust', 'trust'),
                                    ('client.key', 'clientAuth')))
        e.start().wait_serving()
        for member, renewed in [(m, issue(m.id)) for m in e.servers]:
            wait_for(lambda: serves(member.election_port, renewed), 'renewal')
        Cli(e.hosts)('status', '--wait', '50s')
        fail_over(e)


def test_a_renewal_is_installed_when_it_becomes_valid() -> None:
    with tls_ensemble(servers=1, config=tls_dir()) as e:
        member, = e.servers
        clock = ShimDisk(SHIM, member.data_dir, power=False)
        member.env.update(clock.env)
        clock.shift_clock(-HOUR_MS // 2)
        e.start().wait_serving()
        renewed = sign()
        replace('tls.crt', renewed)
        wait_for_status(e.hosts, 'not valid yet')
        clock.shift_clock(0)
        member.wait_log('event=certificates_read', 60)
        assert serves(member.port, renewed)
        certificates().corral(e.hosts, 'admin', 'status', '--wait', '50s')


def test_the_status_names_an_expired_crl() -> None:
    def crl(issuer: str, hours: str) -> str:
        openssl('ca', '-gencrl', '-config', 'cnf', '-name', 'c', '-md',
                'sha256', '-crlhours', hours, '-cert', issuer + '.crt',
                '-keyfile', issuer + '.key', '-out', 'signed')
        return Path('signed').read_text()

    def plaintext_status() -> bytes:
        return b' '.join(Cli(e.hosts).result('status')[1].split())

    Authority(os.getcwd(), 'other')
    Path('index').touch()
    Path('cnf').write_text('[c]\ndatabase=index\n')
    replace('crl', crl('ca', '1'))
    with tls_ensemble(config=tls_dir() + 'client.portUnification=true\n'
                      'ssl.crlFile=' + os.path.abspath('crl')) as e:
        member = e.servers[0]
        clock = ShimDisk(SHIM, member.data_dir, power=False)
        member.env.update(clock.env)
        e.start().wait_serving()
        wait_for_status(e.hosts, 'Healthy')
        clock.shift_clock(2 * HOUR_MS)
        wait_for_status(e.hosts, "the other end's CRL")
        wait_for(lambda: b'cannot tolerate' in plaintext_status(), 'the loss')
        assert b'a CRL has expired' in plaintext_status()
        # The servers do not depend on the other CA.
        replace('crl', crl('ca', '3') + crl('other', '1'))
        wait_for_status(e.hosts, 'a CRL has expired')
        wait_for_status(e.hosts, 'can tolerate')
        replace('crl', crl('ca', '1') + crl('ca', '3'))
        wait_for_status(e.hosts, 'Healthy')


if __name__ == '__main__':
    named_tests.main(globals())
