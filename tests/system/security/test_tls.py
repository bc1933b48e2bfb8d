#!/usr/bin/env python3
"""Tests TLS for clients: compatibility with unmodified clients, authentication
by certificate, rejection of untrusted clients, and certificate rotation while
clients are connected.

    ./runtests tests/system/security/test_tls.py [name...]"""

import os
import re
import shutil
import socket
import ssl
import subprocess
import tempfile
import time
from pathlib import Path
from typing import Any, Dict, Iterator, List, Optional

from harness import SOURCE, apache_server, jvm, named_tests, zkwire
from harness.certificates import Authority
from harness.checks import wait_for
from harness.corral_server import CorralServer
from harness.kazoo_client import Kazoo
from harness.processes import capture
from harness.programs import BUILD, CORRAL, CORRALD
from harness.server_process import free_port

from kazoo.security import make_acl

DEADLINE_S = 60
CLIENTS = 100
HANDSHAKES = 2  # Ten times as many handshakes may be incomplete.
PASSWORD = 'never-shown'
ALICE = 'CN=alice,O=Acme\\, Inc.,C=DE'


class Scene:
    """The server that all tests share. Its clientPort accepts both TLS and
    plaintext connections."""

    server: CorralServer
    directory: str
    authority: Authority
    certificate: str  # the server's certificate
    alice: str
    secure_port: int


def start(scene: Scene, directory: str) -> None:
    authority = Authority(directory)
    scene.directory, scene.authority = directory, authority
    scene.certificate = authority.issue('server')
    scene.alice = authority.issue('alice', '/C=DE/O=Acme, Inc./CN=alice')
    authority.issue('root')
    scene.secure_port = free_port()
    scene.server = CorralServer({
        'client.portUnification': 'true',
        'logLevel': 'debug',
        'maxSessionTimeout': 60000,
        'nio.sessionlessCnxnTimeout': 60000,
        'ssl.keyStore.password': PASSWORD,
        '4lw.commands.whitelist': '*',
        'maxClientCnxns': 0,
        'netty.server.outstandingHandshake.limit': HANDSHAKES,
        'secureClientPort': scene.secure_port,
        'secureClientPortAddress': '127.0.0.1',
        'ssl.keyStore.location': scene.certificate,
        'ssl.trustStore.location': authority.file,
        'X509AuthenticationProvider.superUser': 'CN=root',
        'serverCnxnFactory':
            'org.apache.zookeeper.server.NettyServerCnxnFactory'})


class TlsClient(zkwire.Conn):
    """A raw protocol client that uses TLS."""

    def __init__(self, certificate: Optional[str] = None, port: int = 0,
                 resume: 'Optional[TlsClient]' = None) -> None:
        self.context: ssl.SSLContext = \
            resume.context if resume is not None else \
            ssl.create_default_context(cafile=scene.authority.file)
        if certificate is not None:
            self.context.load_cert_chain(certificate)
        super().__init__(('127.0.0.1', port or scene.server.port),
                         DEADLINE_S)
        self.sock: Any = self.context.wrap_socket(
            self.sock, server_hostname='localhost',
            session=resume.sock.session if resume is not None else None)

    def ping(self) -> None:
        assert self.call(-2, 'ping')[0].xid == -2

    def who(self) -> bytes:
        """Returns the body of the reply to whoAmI."""
        self.send_request(1, 'whoAmI')
        answer: bytes = self.read_raw_reply().body
        return answer


scene = Scene()


def kazoo(name: Optional[str], **more: Any) -> Kazoo:
    """Returns a started client that uses the named certificate, or no TLS if
    name is None."""
    files: Dict[str, Any] = {} if name is None else {
        'use_ssl': True, 'ca': scene.authority.file,
        'certfile': scene.authority.path(name + '.crt'),
        'keyfile': scene.authority.path(name + '.key')}
    return Kazoo(scene.server.hosts, timeout=20, **files, **more)


def test_zkcli_authenticates_with_a_certificate() -> None:
    """zkCli.sh uses Netty for TLS."""
    path = '/usr/share/zookeeper/bin/zkCli.sh'
    if not apache_server.available() or not os.path.exists(path):
        raise named_tests.Skip("Apache ZooKeeper is not installed")
    properties = {
        'client.secure': 'true',
        'clientCnxnSocket': 'org.apache.zookeeper.ClientCnxnSocketNetty',
        'ssl.keyStore.location': scene.alice,
        'ssl.trustStore.location': shutil.copy(
            scene.authority.file, scene.authority.path('trust.pem'))}
    flags = ['-Xmx64m', '-XX:TieredStopAtLevel=1', '-cp',
             apache_server.class_path(),
             '-Djava.net.preferIPv4Stack=true']  # localhost can also be ::1.
    flags += ['-Dzookeeper.%s=%s' % item for item in properties.items()]
    ran = capture(
        [path, '-server', 'localhost:%d' % scene.secure_port], merge=True,
        input='create /java x auth::cdrwa\ngetAcl /java\nwhoami\nquit\n',
        env=dict(os.environ, CLIENT_JVMFLAGS=' '.join(flags)),
        timeout=DEADLINE_S)
    # The expected output was first verified against Apache's server.
    assert 'Created /java' in ran.stdout, ran.stdout
    assert "'x509,'CN=alice%2CO=Acme\\%2C Inc.%2CC=DE\n: cdrwa" in ran.stdout
    assert 'x509: %s\n' % ALICE in ran.stdout, ran.stdout


def test_x509_acls_are_enforced_and_validated() -> None:
    alice, root, plain = kazoo('alice'), kazoo('root'), kazoo(None)
    try:
        acl = [make_acl('x509', ALICE, all=True)]
        alice.create('/alice', b'mine', acl=acl)
        assert alice.get('/alice')[0] == b'mine'
        assert root.get('/alice')[0] == b'mine'
        try:
            plain.get('/alice')
            raise AssertionError('anybody may read it')
        except Exception as e:
            assert type(e).__name__ == 'NoAuthError', repr(e)
        try:
            alice.create('/b', b'', acl=[make_acl('x509', 'bob', all=True)])
            raise AssertionError('an id that no certificate can have')
        except Exception as e:
            assert type(e).__name__ == 'InvalidACLError', repr(e)
    finally:
        for client in (alice, root, plain):
            client.disconnect()


def test_resumed_tls_session_keeps_the_client_identity() -> None:
    with TlsClient(scene.alice) as first:
        assert first.handshake(timeout=10000)
        assert ALICE.encode() in first.who()
        with TlsClient(resume=first) as second:
            assert second.sock.session_reused
            assert second.handshake(timeout=10000)
            assert ALICE.encode() in second.who()


def test_key_store_password_is_not_in_the_log_conf_or_envi() -> None:
    with TlsClient(scene.alice) as client:
        assert client.handshake(timeout=10000)
    scene.server.wait_log('event=client_gone')
    shown = scene.server.log_text() + scene.server.word('conf') + \
        scene.server.word('envi')
    assert PASSWORD not in shown


def refused_lines() -> List[str]:
    return [line for line in scene.server.log_text().splitlines()
            if 'event=client_refused' in line]


def test_rejected_certificate_is_logged_once_with_the_reason() -> None:
    """Also checks that the rejections do not disturb another session."""
    stranger = Authority(scene.directory, 'stranger')
    cases = {
        'certificate': None,
        'expired': scene.authority.issue('late', days=-1),
        'issuer': stranger.issue('foreign'),
    }
    with TlsClient(scene.alice) as other:
        assert other.handshake(timeout=10000)
        for reason, certificate in cases.items():
            before = len(refused_lines())
            try:
                # Do not write to this connection. Python 3.13.5 reports a
                # failed write again when it reads from another TLS socket.
                with TlsClient(certificate) as client:
                    assert client.at_end()
            except (ssl.SSLError, ConnectionError):
                pass
            wait_for(lambda: len(refused_lines()) > before, 'the line')
            other.ping()
            lines = refused_lines()[before:]
            assert len(lines) == 1 and reason in lines[0], lines


def test_non_tls_protocol_on_the_tls_port_is_named_in_the_log() -> None:
    for said, reason in ((b'PROXY TCP4 10.0.0.1 10.0.0.2 5000 2281\r\n',
                          'PROXY protocol'),
                         (b'GET / HTTP/1.1\r\n\r\n', 'an HTTP request'),
                         (b'\0\0\0\x2d', 'does not use TLS')):
        before = len(refused_lines())
        with socket.create_connection(('127.0.0.1', scene.secure_port),
                                      DEADLINE_S) as other:
            other.sendall(said)
            wait_for(lambda: len(refused_lines()) > before, 'the line')
        assert reason in refused_lines()[-1], refused_lines()


def test_stalled_handshakes_do_not_block_other_clients() -> None:
    """The server closes the oldest stalled connections to accept new ones."""
    silent = []
    for _ in range(100):
        silent.append(socket.create_connection(scene.server.address,
                                               DEADLINE_S))
        silent[-1].sendall(b'\x16\x03\x01')  # the beginning of a handshake
    with TlsClient(scene.alice, scene.secure_port) as other:
        assert other.handshake(timeout=10000)
        other.ping()
    for client in silent[:-10 * HANDSHAKES]:
        assert client.recv(1) == b''
    for client in silent[1 - 10 * HANDSHAKES:]:
        client.setblocking(False)
        try:
            client.recv(1)
            raise AssertionError('closed, though there is room')
        except BlockingIOError:
            pass
    for client in silent:
        client.close()


def keytool(*args: str) -> None:
    subprocess.run([*jvm.command('keytool'), '-noprompt',
                    '-storepass', PASSWORD, *args],
                   check=True, timeout=DEADLINE_S, stdout=subprocess.PIPE,
                   stderr=subprocess.STDOUT)


def test_jks_key_store_and_trust_store_are_supported() -> None:
    """Tools for ZooKeeper write their stores in Java's JKS format."""
    wallet, own, trust = [os.path.join(scene.directory, name) for name in
                          ('server.p12', 'server.jks', 'trust.jks')]
    subprocess.run(['openssl', 'pkcs12', '-export', '-in', scene.certificate,
                    '-out', wallet, '-passout', 'pass:' + PASSWORD],
                   check=True, timeout=DEADLINE_S)
    keytool('-importkeystore', '-srckeystore', wallet, '-srcstorepass',
            PASSWORD, '-destkeystore', own, '-deststoretype', 'JKS')
    keytool('-importcert', '-alias', 'authority', '-keystore', trust,
            '-storetype', 'JKS', '-file', scene.authority.file)
    with CorralServer({
            'client.portUnification': 'true', 'ssl.keyStore.location': own,
            'ssl.keyStore.password': PASSWORD, 'ssl.trustStore.password':
            PASSWORD, 'ssl.trustStore.location': trust}) as server:
        client = TlsClient(scene.alice, server.port)
        assert client.handshake(timeout=10000)
        assert ALICE.encode() in client.who()
        client.close()


def is_served(certificate: str, port: int) -> bool:
    try:
        with TlsClient(certificate, port) as client:
            return client.handshake(timeout=10000)
    except (ssl.SSLError, ConnectionError):
        return False


def test_ca_from_the_servers_own_certificate_chain_is_not_trusted_for_clients(
) -> None:
    """One file serves as both stores. It contains the CA that clients must
    use, and a key whose chain ends in a CA that also certifies others."""
    clients = Authority(scene.directory, 'clients')
    bob = clients.issue('bob')
    wallet = os.path.join(scene.directory, 'chain.p12')
    subprocess.run(['openssl', 'pkcs12', '-export', '-in', scene.certificate,
                    '-certfile', scene.authority.file, '-out', wallet,
                    '-passout', 'pass:' + PASSWORD], check=True,
                   timeout=DEADLINE_S)
    for form in 'JKS', 'PKCS12':
        both = os.path.join(scene.directory, 'both.' + form)
        keytool('-importkeystore', '-srckeystore', wallet, '-srcstorepass',
                PASSWORD, '-destkeystore', both, '-deststoretype', form)
        keytool('-importcert', '-alias', 'clients', '-keystore', both,
                '-file', clients.file)
        with CorralServer({
                'client.portUnification': 'true',
                'ssl.keyStore.location': both,
                'ssl.keyStore.password': PASSWORD,
                'ssl.trustStore.location': both,
                'ssl.trustStore.password': PASSWORD}) as server:
            assert is_served(bob, server.port), form
            assert not is_served(scene.alice, server.port), form


def test_separate_key_password_is_diagnosed_by_check_config() -> None:
    """Java cannot read such a key either, and users tend to suspect the
    store's password."""
    store = os.path.join(scene.directory, 'own-password.jks')
    keytool('-genkeypair', '-alias', 'a', '-keyalg', 'EC', '-dname', 'CN=a',
            '-keystore', store, '-storetype', 'JKS', '-keypass', 'different')
    file = os.path.join(scene.directory, 'own-password.cfg')
    with open(file, 'w') as config:
        config.write('dataDir=%s/none\nsecureClientPort=2281\n'
                     'ssl.keyStore.location=%s\nssl.keyStore.password=%s\n'
                     'ssl.clientAuth=none\n'
                     % (scene.directory, store, PASSWORD))
    ran = capture([CORRALD, '--check-config', file], merge=True,
                  timeout=DEADLINE_S)
    assert ran.returncode != 0 and 'keytool -keypasswd' in ran.stdout, ran


def test_check_config_warns_about_an_expired_certificate() -> None:
    directory = os.path.join(scene.directory, 'expiry')
    os.mkdir(directory)
    authority = Authority(directory)
    file = os.path.join(directory, 'zoo.cfg')
    for days, expected in (2, 0), (-1, 1):
        with open(file, 'w') as config:
            config.write('dataDir=%s/none\nsecureClientPort=2281\n'
                         'ssl.keyStore.location=%s\nssl.clientAuth=none\n'
                         % (directory, authority.issue('server', days=days)))
        said = capture([CORRALD, '--check-config', file], 0).stderr
        assert said.count('zoo.cfg:3: ssl.keyStore.location: the certificate '
                          'has expired') == expected, said


def test_four_letter_commands_on_the_tls_port_require_tls() -> None:
    with TlsClient(scene.alice, scene.secure_port) as client:
        client.send(b'srvr')
        assert client.sock.recv(10000).startswith(b'Zookeeper version')
    # A plain client on the port that is for TLS only.
    with zkwire.Conn(('127.0.0.1', scene.secure_port)) as client:
        client.send(b'srvr')
        assert client.at_end()


def serial(client: TlsClient) -> str:
    return str(client.sock.getpeercert()['serialNumber'])


def test_certificate_rotation_keeps_clients_connected() -> None:
    """Also checks that new clients receive the new certificate."""
    clients = []
    for _ in range(CLIENTS):
        clients.append(TlsClient(scene.alice))
        assert clients[-1].handshake(timeout=60000)
    old = serial(clients[0])
    assert re.search('zk_certificate_days_left\t[12]\n',
                     scene.server.word('mntr'))
    good = Path(scene.certificate).read_text()
    # The server logs an invalid certificate and keeps using the old one.
    Path(scene.certificate).write_text(good[:300])
    scene.server.wait_log('event=certificates_failed')
    with TlsClient(scene.alice) as client:
        assert serial(client) == old
    scene.authority.issue('server', days=40)
    end = time.monotonic() + DEADLINE_S
    while True:
        with TlsClient(scene.alice) as client:
            if serial(client) != old:
                break
        assert time.monotonic() < end, 'still the old certificate'
    assert re.search('zk_certificate_days_left\t(39|40)\n',
                     scene.server.word('mntr'))
    for client in clients:
        client.ping()
        client.close()


def status_by(certificate: str) -> str:
    ran = subprocess.run(
        [CORRAL, '-s',
         '127.0.0.1:%d' % scene.secure_port, '--tls-any-name', '--tls-ca',
         scene.authority.file, '--tls-cert', certificate, 'status'],
        stdout=subprocess.PIPE, text=True, timeout=DEADLINE_S)
    return ' '.join(ran.stdout.split())  # long lines are folded


def test_status_without_tls_options_suggests_them() -> None:
    ran = subprocess.run(
        [CORRAL, '-s', '127.0.0.1:%d' % scene.secure_port, 'status'],
        stdout=subprocess.PIPE, text=True, timeout=DEADLINE_S)
    said = ' '.join(ran.stdout.split())
    assert '--tls-ca' in said and 'server replace' not in said, said


def test_status_reports_which_side_has_an_expired_certificate() -> None:
    good = Path(scene.certificate).read_text()
    old = scene.authority.issue('old', days=-1)
    try:
        said = status_by(old)
        assert 'rejected our certificate as expired' in said, said
        scene.authority.issue('server', days=-1)
        scene.server.restart()  # A reload would reject the certificate.
        scene.server.wait_log('event=certificate_expired')
        said = status_by(scene.alice)
        assert "the other end's certificate has expired" in said, said
        assert 'renew the certificate' in said, said
        assert 'certificate_ended\t1\n' in scene.server.word('hlth')
    finally:
        Path(scene.certificate).write_text(good)
    wait_for(lambda: 'certificate_ended\t0\n' in scene.server.word('hlth'),
             'the good certificate')


def test_addresses_that_are_down_do_not_hide_a_tls_error() -> None:
    """The client tries the addresses in random order."""
    stranger = Authority(scene.directory, 'unrelated')
    ports = [scene.secure_port] + [free_port() for _ in range(20)]
    hosts = ','.join('127.0.0.1:%d' % port for port in ports)
    error = capture([CORRAL, '-s', hosts, '--tls-ca', stranger.file, '-t',
                     '3s', 'whoami'], status=7, timeout=DEADLINE_S).stderr
    assert '(TLS: ' in error, error


def test_mutual_tls_example_in_the_manual_works() -> None:
    """Runs the mutual TLS example of the TLS page on a free port."""
    page = os.path.join(SOURCE, 'docs', 'operate/tls.md')
    text = Path(page).read_text().split('\n## TLS for clients\n')[1]
    block = text[text.index('\n    '):]
    block = block[:block.index('\n\n', 1)].replace('2281', str(free_port()))
    here = tempfile.mkdtemp(dir=scene.directory)
    path = BUILD + ':' + os.environ['PATH']
    ran = capture(['sh', '-euc', block + '\nkill $!\nwait $!'], merge=True,
                  cwd=here, env=dict(os.environ, PATH=path),
                  timeout=DEADLINE_S)
    assert ran.returncode == 0 and 'CN=alice' in ran.stdout, ran.stdout


def script_fixture() -> Iterator[None]:
    with tempfile.TemporaryDirectory(prefix='tls-test-') as directory:
        start(scene, directory)
        with scene.server:
            yield


if __name__ == '__main__':
    named_tests.main(globals())
