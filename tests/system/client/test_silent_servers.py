#!/usr/bin/env python3
"""Tests that clients leave silent servers in time, and that the handshakes
that they abandon on the way do not take their sessions back."""

import contextlib
import signal
import socket
import ssl
import tempfile
import time
from typing import Any, Iterator, List, Set, Tuple

from harness import named_tests, zkwire
from harness.certificates import Authority
from harness.checks import equal, wait_for
from harness.corral_server import CorralServer
from harness.ensemble import NO_RESTART_WAIT, Ensemble
from harness.guard_support import CorralProxy, Guard, state_file
from harness.libcorral import Client, call, check
from harness.processes import freeze
from harness.proxy import Proxy
from harness.server_process import free_port


class Balancer(Proxy):
    """A load balancer whose next connections can be silent or slow."""

    def __init__(self, target: Tuple[str, int]) -> None:
        self.silent: Set[socket.socket] = set()
        self.silent_to_come = 0
        self.delay_s = 0.0
        super().__init__(target)

    def silence(self, further: int) -> None:
        """Silences the open connections and some further connections."""
        with self.lock:
            self.silent.update(server for _, server in self.pairs)
            self.silent_to_come = further

    def _serve(self, client: socket.socket) -> None:
        if self.silent_to_come == 0:
            time.sleep(self.delay_s)
            super()._serve(client)
            return
        self.silent_to_come -= 1
        with client, contextlib.suppress(OSError):
            while client.recv(4096):
                pass

    def _pass(self, data: bytes, sink: socket.socket, way: str) -> bool:
        return sink in self.silent or super()._pass(data, sink, way)


@contextlib.contextmanager
def balanced() -> Iterator[Balancer]:
    with CorralServer() as server, \
            contextlib.closing(Balancer(server.address)) as balancer:
        yield balancer


def resume(conn: zkwire.Conn) -> Any:
    return zkwire.connect(session=conn.session, password=conn.password)


def assert_keeps_session(conn: zkwire.Conn, address: Any) -> None:
    """Opens another session first, whose handshake follows the abandoned
    handshakes. Finally checks that a client that waits can resume."""
    with zkwire.open_session(address) as other:
        other.must('sync', path='/')
    conn.must('sync', path='/')
    with zkwire.Conn(address) as moved:
        moved.send(resume(conn))
        moved.send_request(1, 'exists', path='/abandoned')
        assert moved.read_connect_response()
        equal(moved.read_reply().err, zkwire.NO_NODE)


PIPELINED = zkwire.request(1, 'create', path='/abandoned')


def test_a_thawed_server_ignores_abandoned_handshakes() -> None:
    with tempfile.TemporaryDirectory() as directory:
        authority = Authority(directory)
        context = ssl.create_default_context(cafile=authority.file)
        with CorralServer('client.portUnification=true\nssl.clientAuth=none\n'
                          'ssl.keyStore.location=%s\n'
                          % authority.issue('server')) as server, \
                zkwire.open_session(server.address) as conn:
            attempts: List[socket.socket] = [
                socket.create_connection(server.address) for _ in range(4)]
            attempts[2:] = [context.wrap_socket(s, server_hostname='localhost')
                            for s in attempts[2:]]
            conn.must('sync', path='/')
            freeze(server.pid)
            for attempt, more in zip(attempts, (b'', PIPELINED) * 2):
                with attempt:
                    attempt.sendall(resume(conn) + more)
            with socket.create_connection(server.address, 20) as command:
                command.sendall(b'srvr')
                command.shutdown(socket.SHUT_WR)
                server.resume()
                assert command.recv(4096)
            assert_keeps_session(conn, server.address)


def test_a_handshake_that_waits_for_a_leader_can_be_abandoned() -> None:
    config = NO_RESTART_WAIT + 'leaderTimeoutMs=2000\n'
    with Ensemble(config=config).running() as e:
        leader, (server, other) = e.leader(), e.followers()
        with zkwire.open_session(server.address) as conn:
            conn.must('sync', path='/')
            other.pause()
            leader.kill()
            server.wait_log('not_serving')
            with zkwire.Conn(server.address) as attempt:
                attempt.send(resume(conn) + PIPELINED)
                server.word('srvr')
            server.word('srvr')
            other.resume()
            conn.must('sync', path='/')
            assert_keeps_session(conn, server.address)


def test_a_thawed_proxy_ignores_an_abandoned_handshake() -> None:
    with CorralServer() as server, CorralProxy(server.hosts) as proxy, \
            zkwire.open_session(server.address) as conn:
        freeze(proxy.process.pid)
        with zkwire.Conn(proxy.address) as attempt:
            attempt.send(resume(conn) + PIPELINED)
        proxy.process.send_signal(signal.SIGCONT)
        assert_keeps_session(conn, proxy.address)
        equal(proxy.metrics()['handshakes_total'], 2)


def test_a_guard_does_not_keep_an_abandoned_handshake_open() -> None:
    port = free_port()
    with balanced() as network, state_file() as state, \
            Guard(network.hosts, state, 'sh', '-c', 'echo; exec cat',
                  options=('--listen', str(port))) as guard, \
            zkwire.open_session(network.target) as conn:
        guard.line()
        network.hold()
        with zkwire.Conn(('127.0.0.1', port)) as attempt:
            attempt.send(resume(conn))
            wait_for(lambda: network.bytes['up'], 'the handshake')
        # A connection that the guard holds stays open for 10 seconds.
        wait_for(lambda: not network.pairs, 'the close', 8)
        network.allow()
        assert_keeps_session(conn, ('127.0.0.1', port))


def test_a_busy_holder_keeps_its_lock_despite_two_silent_servers() -> None:
    with balanced() as network, \
            Client(network.hosts, timeout_ms=18000) as client:
        lock = client.claim('/lock')
        check('claim_acquire_wait', lock, 10000)
        # The last reply arrives shortly before the next confirmation is due.
        wait_for(lambda: call('time_left_ms', client.handle) < 8700,
                 'the confirmation to age')
        check('exists_wait', client.handle, '/', None, None)
        network.silence(further=1)
        check('sync_wait', client.handle, '/')
        equal(network.silent_to_come, 0)
        assert call('claim_held', lock)


def test_a_holder_waits_for_a_slow_server_while_it_has_time() -> None:
    with balanced() as network, \
            Client(network.hosts, timeout_ms=10000) as client:
        lock = client.claim('/lock')
        check('claim_acquire_wait', lock, 10000)
        network.delay_s = 2
        network.cut()
        check('sync_wait', client.handle, '/')
        assert call('claim_held', lock)


def test_a_holder_waits_for_a_slow_server_after_a_closed_connection() -> None:
    """The handshake needs more than half of the remaining time."""
    with balanced() as network, \
            Client(network.hosts, timeout_ms=18000) as client:
        lock = client.claim('/lock')
        check('claim_acquire_wait', lock, 10000)
        network.silent_to_come = 1
        network.delay_s = 1.7
        network.cut()
        check('sync_wait', client.handle, '/')
        assert call('claim_held', lock)


def test_a_holder_waits_for_a_slow_server_that_the_quorum_needs() -> None:
    with balanced() as first, \
            contextlib.closing(Balancer(first.target)) as second, \
            contextlib.closing(Balancer(first.target)) as third, \
            Client(','.join(n.hosts for n in (first, second, third)),
                   timeout_ms=18000) as client:
        lock = client.claim('/lock')
        check('claim_acquire_wait', lock, 10000)
        for network in first, second, third:
            network.delay_s = 1.7
            network.silence(further=0)
        check('sync_wait', client.handle, '/')
        assert call('claim_held', lock)


def test_the_proxy_moves_a_session_past_two_silent_servers() -> None:
    with balanced() as network, CorralProxy(network.hosts) as proxy, \
            zkwire.open_session(proxy.address, timeout=12000) as conn:
        conn.must('create', path='/lock', flags=1)
        network.silence(further=2)
        network.cut()
        conn.must('exists', path='/lock')
        equal(network.silent_to_come, 0)


if __name__ == '__main__':
    named_tests.main(globals())
