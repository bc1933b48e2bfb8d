#!/usr/bin/env python3
"""Tests that revoked keys lose their open connections and cannot reconnect,
while other clients and servers keep working."""

import contextlib
import shutil
import socket
import ssl
from pathlib import Path
from typing import Any, Iterator, Optional

from harness import named_tests, zkwire
from harness.checks import equal, wait_for
from harness.corral_cli import Cli
from harness.gap_load import GapLoad
from harness.processes import capture
from harness.programs import CORRALD
from harness.tls_dir import (
    certificates, request, tls_ensemble, wait_for_status)

DIFFERS = 'revocation list differs'


class Scene:
    """An ensemble with a private copy of the CA's directory. Each server has a
    separate tlsDir."""

    def __init__(self, ensemble: Any) -> None:
        self.ensemble = ensemble
        self.ca = shutil.copytree(certificates().directory,
                                  ensemble.directory + '/certs')

    def cert(self, *words: str) -> Any:
        return Cli(self.ensemble.hosts).json('cert', *words, '--dir', self.ca)

    def tls_dir(self, member: Any) -> str:
        return '%s/tls%d' % (self.ensemble.directory, member.id)

    def install(self, name: str, *members: Any) -> None:
        for member in members:
            shutil.copytree(self.ca + '/servers/' + name, self.tls_dir(member),
                            dirs_exist_ok=True)

    def install_list(self, *members: Any) -> None:
        for member in members:
            shutil.copy(self.ca + '/ca/revoked.txt', self.tls_dir(member))


@contextlib.contextmanager
def under_load(shared_key: bool = False) -> Iterator[Scene]:
    """Runs three servers, and clients that must keep sessions and writes."""
    with tls_ensemble() as e:
        scene = Scene(e)
        for member in e.servers:
            name = 'server%d' % member.id
            scene.cert('server', name)
            scene.install('server1' if shared_key else name, member)
            # The first server serves its sockets on the loop thread.
            member.config = (
                'tlsDir=%s\nadmin.serverAddress=127.0.0.1\nclientThreads=%d\n'
                % (scene.tls_dir(member), member.id - 1))
            member.enable_http()
        e.start().wait_serving()
        with GapLoad(e.hosts, '-c 6 -r 100 --timeout 20000 --tls-dir ' +
                     certificates().client('admin')) as load:
            yield scene
            wait_for_status(e.hosts, 'Healthy')
            load.finish()


def secure(conn: Any, context: ssl.SSLContext,
           session: Optional[ssl.SSLSession] = None) -> Any:
    conn.sock = context.wrap_socket(conn.sock, server_hostname='127.0.0.1',
                                    session=session)
    return conn


def gets_session(conn: Any, context: ssl.SSLContext,
                 session: Optional[ssl.SSLSession] = None) -> bool:
    try:
        secure(conn, context, session).send(zkwire.connect())
        return conn.read_frame() is not None
    except (ssl.SSLError, ConnectionError):
        return False


def gets_response(conn: Any, path: str, context: ssl.SSLContext,
                  session: Optional[ssl.SSLSession] = None) -> bool:
    try:
        secure(conn, context, session).send(
            b'GET %s HTTP/1.1\r\nHost: 127.0.0.1\r\n\r\n' % path.encode())
        return bool(conn.sock.recv(65536).startswith(b'HTTP/1.1 200'))
    except (ssl.SSLError, ConnectionError):
        return False


def wait_until_closed(sock: socket.socket) -> None:
    with contextlib.suppress(ssl.SSLError, ConnectionError):
        wait_for(lambda: not sock.recv(65536), 'the end of the connection')


def revoke_on(scene: Scene, member: Any, context: ssl.SSLContext) -> None:
    """Installs the list on a server to which the revoked key is connected."""
    def dial(port: int = member.port) -> Any:
        return stack.enter_context(zkwire.Conn(('127.0.0.1', port)))

    web = member.http_port()
    with contextlib.ExitStack() as stack:
        innocent, first, resumed, idle, stream = (
            dial(), dial(), dial(), dial(web), dial(web))
        assert gets_session(innocent, certificates().context(
            certificates().client('alice')))
        assert gets_session(first, context)
        assert gets_session(resumed, context, first.sock.session)
        assert gets_response(idle, '/v1/whoami', context)
        assert gets_response(stream, '/v1/watch?path=/', context,
                             idle.sock.session)
        assert resumed.sock.session_reused and stream.sock.session_reused
        ticket, web_ticket = resumed.sock.session, stream.sock.session
        # These connections delay their handshakes until after the reload.
        early, early_resumed = dial(), dial()
        scene.install_list(member)
        with contextlib.suppress(ssl.SSLError, ConnectionError):
            wait_for(lambda: first.call(-2, 'ping')[0] is None, 'the close')
        assert not gets_session(early, context)
        assert not gets_session(early_resumed, context, ticket)
        for conn in resumed, idle, stream:
            wait_until_closed(conn.sock)
        assert not gets_session(dial(), context, ticket)
        assert not gets_response(dial(web), '/v1/whoami', context, web_ticket)
        innocent.must('exists', path='/')


def test_a_revoked_client_loses_all_access() -> None:
    with under_load() as scene:
        e = scene.ensemble
        files = scene.cert('client', 'billing')[0]['directory']
        leaked = shutil.copytree(files, e.directory + '/leaked')
        scene.cert('renew', 'billing')
        scene.cert('revoke', 'billing')
        scene.cert('client', 'billing')
        for member in e.servers:
            context = certificates().context(leaked)
            if member.id == 3:
                context.maximum_version = ssl.TLSVersion.TLSv1_2
            revoke_on(scene, member, context)
            wait_for_status(e.hosts, DIFFERS, 3 - member.id)
            assert 'CN=billing' in member.corral('--tls-dir', files, 'whoami')
            equal(request(member.http_port(), '/v1/whoami',
                          certificates().context(files))[0], 200)
        equal(member.stop(), 0)
        member.start().wait_serving()
        assert b'rejected our certificate as revoked' in Cli(e.hosts).result(
            '--tls-dir', leaked, 'whoami')[2]


def test_a_revoked_leader_is_cut_off_until_it_has_a_new_key() -> None:
    with under_load() as scene:
        e = scene.ensemble
        revoked, others = e.leader(), e.followers()
        name = 'server%d' % revoked.id
        scene.cert('revoke', name)
        scene.install_list(revoked)
        wait_for_status(e.hosts, "list denies this server's key")
        assert 'key is revoked in' in capture(
            [CORRALD, '--check-config', revoked.config_path], 1).stderr
        scene.install_list(*others)
        wait_for(lambda: {member.mode() for member in others} ==
                 {'leader', 'follower'}, 'a new leader')
        wait_for(lambda: 'members_absent\t2\n' in revoked.word('hlth'),
                 'all links to close')
        revoked.wait_log('rejected our certificate as revoked')
        wait_for_status(e.hosts, "may deny this server's key")
        certificates().corral(others[0].hosts, 'admin', 'create', '/after')
        assert revoked.mode() not in ('leader', 'follower')
        scene.cert('server', name)
        scene.install(name, revoked)


def test_a_shared_key_is_replaced_and_then_revoked() -> None:
    with under_load(shared_key=True) as scene:
        e = scene.ensemble
        keys = {row['name']: row['fingerprint'] for row in scene.cert('list')}
        old = shutil.move(scene.ca + '/servers/server1', e.directory + '/old')
        scene.install('server2', *e.servers)
        for member in e.servers:
            member.wait_log(keys['server2'])
        scene.cert('revoke', keys['server1'])
        scene.install('server2', *e.servers)
        for member in e.servers:
            wait_for(lambda: 'revoked_keys\t1\n' in member.word('hlth'),
                     'the list')
        wait_for_status(e.hosts, 'Healthy')

        # A corrupt or missing list does not restore the key's access.
        file = Path(scene.tls_dir(member), 'revoked.txt')
        file.write_text(keys['server1'][:40])
        wait_for_status(e.hosts, 'new TLS files were rejected')
        member.wait_log('revoked.txt: line 1')
        file.unlink()
        wait_for_status(e.hosts, 'list is missing or empty')
        assert b'revoked' in Cli(member.hosts).result(
            '--tls-dir', old, 'whoami')[2]
        # The status compares the keys, regardless of the file's format.
        file.write_text('#%s\n%s' % (keys['server1'], keys['server3']))
        wait_for_status(e.hosts, DIFFERS)
        file.write_text('# old\r\n %s\r\n' % keys['server1'] * 2 +
                        '# ' + keys['server3'], 'utf-8-sig')


def test_a_rejected_renewal_does_not_block_a_revocation() -> None:
    with under_load() as scene:
        e = scene.ensemble
        files = scene.cert('client', 'billing')[0]['directory']
        context = certificates().context(files)
        scene.cert('revoke', 'billing')
        for member in e.servers:
            Path(scene.tls_dir(member), 'tls.crt').write_text('invalid')
        wait_for_status(e.hosts, 'new TLS files were rejected', 3)
        for member in e.servers:
            if member.id == 3:
                context.maximum_version = ssl.TLSVersion.TLSv1_2
            revoke_on(scene, member, context)
        revoked, others = e.followers()[0], [e.leader(), e.followers()[1]]
        scene.cert('revoke', 'server%d' % revoked.id)
        scene.install_list(*others)
        revoked.wait_log('rejected our certificate as revoked')
        scene.cert('server', 'server%d' % revoked.id)
        for member in e.servers:
            scene.install('server%d' % member.id, member)


class Single(Scene):
    """One server, and a client named billing."""

    def __init__(self, ensemble: Any) -> None:
        super().__init__(ensemble)
        self.member = ensemble.servers[0]
        self.install('127.0.0.1', self.member)
        self.member.config = 'tlsDir=%s\n' % self.tls_dir(self.member)
        self.list = Path(self.tls_dir(self.member), 'revoked.txt')
        self.remembered = Path(self.member.data_dir, 'revoked-keys')
        self.billing = self.cert('client', 'billing')[0]
        self.key = self.billing['fingerprint']
        self.member.start().wait_serving()

    def admits_billing(self) -> bool:
        with zkwire.Conn(self.member.address) as conn:
            return gets_session(
                conn, certificates().context(self.billing['directory']))

    def restart(self) -> None:
        self.member.kill()
        self.member.start().wait_serving()


def test_only_a_comment_undoes_a_revocation() -> None:
    with tls_ensemble(servers=1) as e:
        scene = Single(e)
        scene.list.write_text(scene.key)
        wait_for(lambda: not scene.admits_billing(), 'the revocation')
        for text, problem in (
                (None, 'missing or empty'), ('', 'missing or empty'),
                ('sha256:%064d # %s' % (0, scene.key), 'lacks keys')):
            scene.list.unlink(missing_ok=True)
            if text is not None:
                scene.list.write_text(text)
            scene.restart()
            assert not scene.admits_billing(), text
            wait_for_status(e.hosts, problem)
        # An incomplete list does not block a renewal.
        renewed = scene.cert('server', 'renewed')[0]['fingerprint']
        scene.install('renewed', scene.member)
        scene.member.wait_log(renewed)
        assert not scene.admits_billing()
        scene.list.write_text(
            scene.remembered.read_text().replace('sha256', ' # sha256'))
        wait_for(scene.admits_billing, 'the end of the revocation')
        scene.list.unlink()
        scene.restart()
        assert scene.admits_billing()
        wait_for_status(e.hosts, ' ok ')


def test_a_renewal_adds_the_list_to_an_older_client_directory() -> None:
    with tls_ensemble(servers=1) as e:
        scene = Scene(e)
        key = scene.cert('revoke', '127.0.0.1')[0]['fingerprint']
        file = Path(scene.ca, 'clients/alice/revoked.txt')
        file.unlink()
        scene.cert('renew')
        assert key in file.read_text()


def test_the_status_explains_how_to_complete_a_list() -> None:
    with tls_ensemble(servers=1) as e:
        scene = Single(e)
        scene.list.write_text('sha256:%064d\n' % 1)  # a key of an earlier CA
        scene.member.wait_log('revoked_keys=1')
        scene.cert('revoke', 'billing')
        scene.install_list(scene.member)
        wait_for_status(e.hosts, 'corral cert revoke FINGERPRINT')
        scene.member.wait_log('corral cert revoke FINGERPRINT')
        scene.cert('revoke', *scene.remembered.read_text().split())
        scene.install_list(scene.member)
        wait_for_status(e.hosts, ' ok ')


def test_a_faulty_list_still_denies_the_other_keys() -> None:
    with tls_ensemble(servers=1) as e:
        scene = Single(e)
        own = scene.cert('list')[1]['fingerprint']
        others = ['sha256:' + '0' * 64, scene.key, 'sha256:' + 'f' * 64]
        scene.list.write_text('\n'.join(['invalid', own, *others]))
        wait_for(lambda: not scene.admits_billing(), 'the revocation')
        equal(scene.remembered.read_text().split(), others)
        scene.list.write_text('invalid')
        assert 'revoked.txt: line 1' in capture(
            [CORRALD, '--check-config', scene.member.config_path], 1).stderr


def test_a_fault_in_the_data_directory_is_reported() -> None:
    with tls_ensemble(servers=1) as e:
        scene = Single(e)
        obstacle = scene.remembered.with_suffix('.corral-tmp')
        obstacle.mkdir()
        scene.list.write_text(scene.key)
        wait_for_status(e.hosts, 'cannot be saved')
        assert not scene.admits_billing()
        obstacle.rmdir()
        scene.remembered.write_text('corrupt')
        scene.restart()
        scene.member.wait_log('revoked-keys: line 1')
        wait_for_status(e.hosts, ' ok ')
        equal(scene.remembered.read_text(), scene.key + '\n')


if __name__ == '__main__':
    named_tests.main(globals())
