#!/usr/bin/env python3
"""Tests the key tlsDir on the client and peer ports: who may connect, who may
write, the errors for unusable directories, and the rolling restarts that
secure a running ensemble."""

import os
import shutil
import socket
import ssl
import tempfile
from pathlib import Path
from typing import Any, Optional

from harness import named_tests, zkwire
from harness.certificates import Authority, openssl
from harness.checks import equal, wait_for
from harness.corral_server import CorralServer
from harness.ensemble import Growing
from harness.gap_load import GapLoad
from harness.processes import capture
from harness.programs import CORRAL, CORRALD
from harness.tls_dir import certificates, request, tls_ensemble

LOAD = '-c 2 -r 50 --timeout 20000'
TRANSITION = 'portUnification=true\nclient.portUnification=true\n'


def corral(server: Any, user: str, *words: str, status: int = 0) -> str:
    return str(certificates().corral(server.hosts, user, *words,
                                     status=status))


def refused(server: Any, user: str, *words: str) -> None:
    done = capture([CORRAL, '-s', server.hosts, '--tls-dir',
                    certificates().client(user), *words])
    assert done.returncode != 0 and (
        'permission' in done.stderr or 'administrator' in done.stderr or
        'superuser' in done.stderr), (words, done)


def issue(directory: str, *extensions: str) -> str:
    """Creates a certificate directory for 127.0.0.1 with these extensions."""
    ca = os.path.join(certificates().directory, 'ca', 'ca')
    os.mkdir(directory)
    shutil.copy(ca + '.crt', directory)
    words = ['subjectAltName=IP:127.0.0.1', 'basicConstraints=CA:FALSE',
             *extensions]
    openssl('req', '-x509', '-nodes', '-newkey', 'ec', '-pkeyopt',
            'ec_paramgen_curve:P-256', '-subj', '/CN=other', '-CA',
            ca + '.crt', '-CAkey', ca + '.key', '-keyout',
            directory + '/tls.key', '-out', directory + '/tls.crt',
            *[part for word in words for part in ('-addext', word)])
    return directory


def handshake(port: int, context: ssl.SSLContext,
              session: Optional[ssl.SSLSession] = None) -> Any:
    """Returns the TLS session and the server's certificate."""
    with socket.create_connection(('127.0.0.1', port), 20) as plain:
        with context.wrap_socket(plain, server_hostname='127.0.0.1',
                                 session=session) as s:
            return s.session, s.getpeercert(True)


def test_only_the_administrator_can_write_to_a_new_ensemble() -> None:
    # With room for only one proposal, the ACLs cannot be proposed at once.
    config = certificates().config + 'proposalsInflightMax=1\n'
    with tls_ensemble(config=config).running() as e:
        for words in (['create', '/a'], ['set', '/', 'x'],
                      ['create', '/zookeeper/a'], ['set', '/zookeeper', 'x'],
                      ['create', '/zookeeper/quota/a'],
                      ['set', '/zookeeper/quota', 'x'],
                      ['set', '/zookeeper/config', 'x'], ['sessions'],
                      *[['setacl', '/' + path, 'world:anyone:cdrwa']
                        for path in ('', 'zookeeper', 'zookeeper/quota',
                                     'zookeeper/config')]):
            refused(e, 'alice', *words)
        corral(e, 'admin', 'create', '/app', '', 'x509:CN=alice:cdrwa')
        corral(e, 'alice', 'create', '/app/a', 'secret')
        refused(e, 'admin', 'get', '/app')  # not a superuser
        corral(e, 'admin', 'create', '/limited')
        corral(e, 'admin', 'setquota', '-n', '5', '/limited')
        corral(e, 'admin', 'sessions')
        corral(e, 'admin', 'log', '--redact', '--yes', '/limited')
        assert 'only administrators' not in corral(e, 'admin', 'log', '/')
        backup = os.path.join(e.directory, 'backup')
        corral(e, 'admin', 'backup', backup)
        assert 'Healthy' in corral(e, 'alice', 'status')
        assert 'held back' in corral(e, 'admin', 'restore', '-y', backup)
        with tls_ensemble(servers=1).running() as new:
            assert 'held back' in corral(new, 'admin', 'restore', '-y', backup)
            equal(corral(new, 'alice', 'get', '/app/a').strip(), 'secret')
            refused(new, 'alice', 'create', '/a')


def test_misspelled_subjects_do_not_lock_an_application_out() -> None:
    superuser = 'X509AuthenticationProvider.superUser=CN='
    with CorralServer(certificates().config + superuser + 'admin\n') as server:
        corral(server, 'admin', 'create', '/a')
        for words in (['create', '/b', ''], ['setacl', '/a'],
                      ['subtree-acl', 'set', '/a']):
            for subject, status in ('alice', 1), ('cn=alice', 2):
                assert 'x509:CN=NAME' in corral(
                    server, 'admin', *words, 'x509:%s:cdrwa' % subject,
                    status=status)
        corral(server, 'alice', 'set', '/a', 'still accessible')
        assert superuser in corral(server, 'alice', 'subtree-acl', 'set', '/a',
                                   'x509:CN=alice:r', status=6)


def test_without_administrators_nobody_can_set_quotas() -> None:
    with CorralServer(certificates().config + 'administrators=\n') as server:
        refused(server, 'admin', 'create', '/a')
        refused(server, 'alice', 'create', '/zookeeper/quota/a')


def test_another_ca_cannot_issue_the_administrator() -> None:
    certs = certificates()
    with tempfile.TemporaryDirectory() as place:
        other = Authority(place)
        with CorralServer(certs.config + 'ssl.trustStore.location=' +
                          other.file) as server:
            server.wait_log('CN=admin is not an administrator')
            assert 'administrator' in capture(
                [CORRAL, '-s', server.hosts, '--tls-ca',
                 certs.server + '/ca.crt', '--tls-cert', other.issue('admin'),
                 'sessions'], 6).stderr


def test_the_administrator_can_be_replaced() -> None:
    with CorralServer(certificates().config) as server:
        for path in ('/zookeeper', '/'):
            corral(server, 'admin', 'setacl', path,
                   'world:anyone:r,x509:CN=alice:cdrwa')
        server.config += 'administrators=x509:CN=alice\n'
        server.restart()
        refused(server, 'admin', 'sessions')
        corral(server, 'alice', 'sessions')


def test_settings_that_defeat_tls_dir_are_reported() -> None:
    certs = certificates()
    with tls_ensemble() as e:
        def check(line: str) -> Any:
            member = e.servers[0]
            member.config = certs.config + line
            member.write_files()
            return capture([CORRALD, '--check-config', member.config_path])

        for line in ('sslQuorum=false', *TRANSITION.split(),
                     'ssl.clientAuth=want', 'ssl.quorum.clientAuth=none',
                     'ssl.quorum.trustStore.location=' +
                     Authority(e.directory).file):
            assert line.split('=')[0] + ' overrides tlsDir' in \
                check(line).stderr, line
        assert 'client.portUnification=false' in \
            check('zookeeper.client.portUnification=true').stdout
        ca, crl = certs.directory + '/ca/ca', e.directory + '/crl'
        Path(crl + '.index').touch()
        Path(crl + '.cnf').write_text('[c]\ndatabase=%s.index\n' % crl)
        openssl('ca', '-gencrl', '-config', crl + '.cnf', '-name', 'c', '-md',
                'sha256', '-crldays', '1', '-cert', ca + '.crt', '-keyfile',
                ca + '.key', '-out', crl)
        assert 'ssl.quorum.crlFile=' + crl in \
            check('ssl.crlFile=' + crl).stdout


def test_a_root_that_was_used_keeps_its_acl() -> None:
    with CorralServer() as server:
        server.corral('create', '/a')
        server.corral('delete', '/a')
        server.config = certificates().config
        server.restart()
        corral(server, 'alice', 'create', '/b')


def test_servers_that_ran_alone_form_an_ensemble() -> None:
    with tls_ensemble() as e:
        for member, config in zip(e.servers, ('', certificates().config)):
            with CorralServer(config, directory=member.directory) as alone:
                if config:
                    refused(alone, 'alice', 'create', '/a')
                equal(alone.stop(), 0)
        e.start().wait_serving()
        refused(e, 'alice', 'create', '/a')
        corral(e, 'admin', 'create', '/a')


def test_the_administrator_grows_a_standalone_server() -> None:
    with tls_ensemble(Growing, servers=2) as e:
        first, second = e.servers
        first.start().wait_serving()
        corral(first, 'admin', 'create', '/a', 'kept')
        second.start()
        lines = [e.line(member) for member in e.servers]  # type: ignore
        refused(first, 'alice', 'server', 'add', *lines)
        corral(first, 'admin', 'server', 'add', *lines)
        second.wait_serving()
        equal(corral(second, 'alice', 'get', '/a').strip(), 'kept')
        assert 'tls=yes' in second.log_text()


def test_peer_ports_accept_only_server_certificates() -> None:
    certs = certificates()
    with tls_ensemble() as e:
        member, master_port = e.servers[0], e.ports.take()
        member.config += 'observerMasterPort=%d\n' % master_port
        # Naming the same file explicitly must not disable the rule.
        member.config += 'ssl.quorum.trustStore.location=%s/./ca.crt\n' % \
            certs.server
        e.start().wait_serving()
        unrestricted = issue(os.path.join(e.directory, 'unrestricted'))
        for directory in (certs.client('admin'), unrestricted, certs.server):
            # In TLS 1.2, the client sees the verdict during the handshake.
            context = certs.context(directory)
            context.maximum_version = ssl.TLSVersion.TLSv1_2
            session = handshake(member.port, context)[0]
            for port in (member.quorum_port, member.election_port,
                         master_port):
                try:
                    handshake(port, context, session)
                    accepted = True
                except ssl.SSLError:
                    accepted = False
                equal(accepted, directory == certs.server, (directory, port))
        member.wait_log('is not a server certificate')


def test_client_ports_require_tls_and_a_certificate() -> None:
    with tls_ensemble(servers=1) as e:
        member, secure_port = e.servers[0], e.ports.take()
        member.config += 'secureClientPort=%d\n' % secure_port
        member.start().wait_serving()
        anonymous = certificates().context(None)
        anonymous.maximum_version = ssl.TLSVersion.TLSv1_2
        for port in (member.port, secure_port):
            with zkwire.Conn(('127.0.0.1', port)) as conn:
                conn.send(zkwire.connect())
                assert conn.read_frame() is None
            try:
                handshake(port, anonymous)
            except ssl.SSLError:
                continue
            raise AssertionError('port %d needs no certificate' % port)


def test_the_container_health_check_uses_the_certificate() -> None:
    programs = os.path.dirname(CORRAL)
    with tls_ensemble(servers=1).running() as e:
        assert 'Mode: standalone' in capture(
            [os.path.join(programs, 'corral-container'), 'zkServer.sh',
             'status', e.servers[0].config_path], 0,
            env=dict(os.environ, PATH=programs)).stdout


def test_errors_name_the_key_and_the_file() -> None:
    certs = certificates()
    with tls_ensemble() as e:
        def check(directory: str, status: int, prefix: Any = ()) -> str:
            member = e.servers[0]
            member.config = 'tlsDir=%s\n' % directory
            member.write_files()
            return capture([*prefix, CORRALD, '--check-config',
                            member.config_path], status).stderr

        copy = shutil.copytree(certs.server, e.directory + '/copy')
        os.chmod(copy + '/tls.key', 0o440)
        equal(check(copy, 0), '')
        os.chmod(copy + '/tls.key', 0o444)
        equal(check(copy, 0).count('readable by all users'), 1)
        os.chmod(copy + '/tls.key', 0)
        unprivileged = ['setpriv', '--bounding-set', '-all'] \
            if os.geteuid() == 0 else []
        assert 'tlsDir: cannot read %s/tls.key: Permission denied' % copy in \
            check(copy, 1, unprivileged)
        os.chmod(copy + '/tls.key', 0o600)
        os.unlink(copy + '/ca.crt')
        assert 'tlsDir: cannot read %s/ca.crt: No such' % copy in \
            check(copy, 1)
        assert 'tlsDir: %s/tls.crt: not a server certificate' % \
            certs.client('alice') in check(certs.client('alice'), 1)
        assert 'cannot be used to connect to other servers' in check(
            issue(e.directory + '/one', 'extendedKeyUsage=serverAuth'), 1)
        e.names = 'server%d.example'
        assert 'tls.crt: the certificate is not valid for server1.example' in \
            check(certs.server, 1)


def test_all_ports_reload_a_mounted_secret() -> None:
    certs = certificates()
    with tempfile.TemporaryDirectory() as place:
        def publish(directory: str) -> None:
            """Swaps the link to the files, as the kubelet does."""
            os.symlink(directory, place + '/..new')
            os.replace(place + '/..new', place + '/..data')

        def serves(directory: str) -> bool:
            wanted = ssl.PEM_cert_to_DER_cert(
                Path(directory, 'tls.crt').read_text())
            return all(handshake(port, certs.context(certs.server))[1] ==
                       wanted for port in (member.port, member.election_port,
                                           http_port))

        publish(certs.server)
        for name in ('ca.crt', 'tls.crt', 'tls.key'):
            os.symlink('..data/' + name, os.path.join(place, name))
        renewed = issue(place + '/renewed',
                        'extendedKeyUsage=serverAuth,clientAuth')
        mixed = shutil.copytree(renewed, place + '/mixed')
        shutil.copy(certs.server + '/tls.key', mixed)
        with tls_ensemble(servers=2, config='tlsDir=' + place) as e:
            member = e.servers[0]
            member.config += 'admin.serverAddress=127.0.0.1\n'
            http_port = member.enable_http()
            e.start().wait_serving()
            publish(mixed)
            wait_for(lambda: member.log_text().count(
                'no certificate matches the private key') >= 3, 'the errors')
            assert serves(certs.server)
            shutil.copy(renewed + '/tls.key', mixed)
            wait_for(lambda: serves(renewed), 'the new certificate')
            equal(request(http_port, '/readyz'), (200, 'ok'))


def roll(e: Any, config: str) -> None:
    leader = e.leader()
    for member in [m for m in e.servers if m is not leader] + [leader]:
        equal(member.stop(), 0)
        member.config = config
        member.start().wait_serving()


def test_a_plaintext_ensemble_adopts_tls_dir_with_its_sessions() -> None:
    certs = certificates()
    with tls_ensemble(config='').running() as e:
        with GapLoad(e.hosts, LOAD) as plain:
            roll(e, certs.config + TRANSITION + 'sslQuorum=false\n')
            with GapLoad(e.hosts, LOAD + ' --path /secure --tls-dir ' +
                         certs.client('alice')) as secure:
                roll(e, certs.config + TRANSITION)
                plain.finish(resumed=2)
                roll(e, certs.config)
                secure.finish(resumed=2)


def test_an_ensemble_with_another_ca_adopts_tls_dir() -> None:
    certs = certificates()
    with tls_ensemble(config='') as e:
        old = Authority(e.directory)
        both = Path(e.directory, 'both.pem')
        both.write_text(Path(old.file).read_text() +
                        Path(certs.server, 'ca.crt').read_text())
        keys = 'ssl.quorum.keyStore.location=%s\n' % old.issue('member')
        trust = 'ssl.quorum.trustStore.location=%s\n'
        new = certs.config + 'client.portUnification=true\n'
        for member in e.servers:
            member.config = 'sslQuorum=true\n' + keys + trust % old.file
        e.start().wait_serving()
        with GapLoad(e.hosts, LOAD) as load:
            roll(e, new + keys + trust % both)
            roll(e, new + trust % both)
            roll(e, new)
            load.finish(resumed=2)


if __name__ == '__main__':
    named_tests.main(globals())
