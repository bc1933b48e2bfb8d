#!/usr/bin/env python3
"""Tests that servers behave the same through the relay of corral guard as over
a direct connection. test_guard.py covers stalled servers and other users.

    [LONG=yes] test_relay.py [NAME...]"""

import contextlib
import logging
import os
import random
import resource
import socket
from typing import Any, Iterator, Tuple

from harness import named_tests, zkwire
from harness.checks import equal, wait_for
from harness.claim_servers import KINDS, each_server
from harness.corral_server import CorralServer
from harness.ensemble import NO_RESTART_WAIT, Ensemble
from harness.guard_support import Guard, saved, state_file
from harness.kazoo_client import Kazoo
from harness.seeds import SEED
from kazoo.exceptions import NotReadOnlyCallError
from kazoo.protocol.states import KeeperState

LONG = bool(os.environ.get('LONG'))
Address = Tuple[str, int]
logging.getLogger('kazoo').setLevel(logging.CRITICAL)


class Relay(Guard):
    """A guard whose hosts attribute is the server list that its command
    received."""

    def __init__(self, servers: str, state: str, **more: Any) -> None:
        super().__init__(servers, state, 'sh', '-c',
                         'echo $CORRAL_SERVERS; read end', **more)
        self.state = state
        self.hosts = self.line()
        host, port = self.hosts.split(',')[0].split(':')
        self.address = host, int(port)

    def end(self) -> None:
        self.tell('end')
        equal(self.wait(), 0)


@contextlib.contextmanager
def relay_to(servers: str, **more: Any) -> Iterator[Relay]:
    with state_file() as state:
        relay = Relay(servers, state, **more)
        with relay:
            yield relay


def answer(address: Address, sent: bytes) -> bytes:
    """Sends bytes, and returns everything received until the connection
    closes."""
    with socket.create_connection(address, 20) as conn:
        conn.sendall(sent)
        with contextlib.suppress(ConnectionResetError):
            return conn.makefile('rb').read()
    return b''


@each_server
def test_four_letter_commands_pass_through_unchanged(s: Any) -> None:
    """Compares constant replies completely, and other replies by their first
    word. Anything other than a four-letter command closes the connection."""
    with relay_to(s.hosts) as relay:
        for sent in (b'ruok', b'isro', b'conf', b'gtmk', b'what',
                     b'GET / HTTP/1.0\r\n\r\n', b'\xff\xff\xff\xff', bytes(4)):
            equal(answer(relay.address, sent), answer(s.address, sent))
        for sent in (b'srvr', b'stat', b'mntr', b'envi', b'dump', b'dirs',
                     b'srst', b'crst'):
            equal(answer(relay.address, sent).split()[0],
                  answer(s.address, sent).split()[0])


@each_server
def test_a_chroot_works_through_the_relay(s: Any) -> None:
    root = s.path()
    s.zk.create(root)
    with relay_to(s.hosts + root) as relay, \
            Kazoo(relay.hosts, timeout=30) as zk:
        events: Any = []
        zk.exists('/node', watch=events.append)
        s.zk.create(root + '/node', b'inside')
        equal(wait_for(lambda: events, 'the event')[0].path, '/node')
        equal(zk.get('/node')[0], b'inside')
        equal(zk.create('/mine', ephemeral=True), '/mine')
        equal(sorted(s.children(root)), ['mine', 'node'])


@each_server
def test_large_frames_pass_through_unchanged(s: Any) -> None:
    """Pipelines many frames in both directions, and sends one frame that the
    server rejects."""
    def refusal(address: Address) -> Any:
        """Returns the error code, or None if the server closes the
        connection."""
        with contextlib.closing(zkwire.Conn(address)) as conn:
            assert conn.handshake()
            with contextlib.suppress(ConnectionError):
                conn.send_request(1, 'setData', path=path, data=bytes(2 << 20))
            frame = conn.read_frame()
            return frame and frame[12:16]

    path = s.path()
    rng = random.Random(SEED)
    values = [rng.randbytes(1000000) for _ in range(20)]
    with relay_to(s.hosts) as relay:
        with Kazoo(relay.hosts, timeout=30) as zk:
            zk.create(path)
            calls = [(zk.create_async('%s/%d' % (path, number), value),
                      zk.get_async('%s/%d' % (path, number)))
                     for number, value in enumerate(values)]
            assert [got.get(60)[0] for _, got in calls] == values
        equal(refusal(relay.address), refusal(s.address))


def test_read_only_mode_works_through_the_relay() -> None:
    """A client that allows read-only mode can read without a quorum, and can
    write again when the quorum returns."""
    for kind in KINDS if LONG else ['corral']:
        how: Any = {'config': NO_RESTART_WAIT + 'readonlymode.enabled=true'} \
            if kind == 'corral' else {
                'config': 'localSessionsEnabled=true\n'
                          'localSessionsUpgradingEnabled=true',
                'args': ['-Dreadonlymode.enabled=true']}
        with Ensemble(kind=kind, **how) as e, relay_to(e.hosts) as relay:
            e.start().wait_serving()
            last, *others = e.servers
            with Kazoo(last.hosts, timeout=30) as zk:
                zk.create('/kept', b'kept')
            for member in others:
                member.kill()
            wait_for(lambda: last.word('isro') == 'ro', 'read-only mode', 60)
            equal(answer(relay.address, b'isro'), b'ro')
            assert not zkwire.Conn(relay.address).handshake(read_only=False)
            with Kazoo(relay.hosts, timeout=30, read_only=True) as zk:
                equal(zk.client_state, KeeperState.CONNECTED_RO)
                equal(zk.get('/kept')[0], b'kept')
                write = zk.set_async('/kept', b'')
                write.wait(30)
                assert isinstance(write.exception, NotReadOnlyCallError)
                others[0].start()
                wait_for(lambda: zk.client_state == KeeperState.CONNECTED,
                         'the quorum', 60)
                zk.retry(zk.set, '/kept', b'changed')


def test_the_relay_supports_hundreds_of_sessions() -> None:
    """A program may have as many sessions as its descriptor limit allows,
    although the relay needs two descriptors for each. The guard closes the
    sessions when the program exits. If the guard runs out of time, its next
    runs close the rest."""
    count = 2000 if LONG else 500
    _, hard = resource.getrlimit(resource.RLIMIT_NOFILE)
    resource.setrlimit(resource.RLIMIT_NOFILE, (hard, hard))
    count = min(count, hard // 2 - 100)
    with CorralServer('maxClientCnxns=0\ntickTime=6000') as server, relay_to(
            server.hosts,
            prefix=('prlimit', '--nofile=%d:' % (count + 24))) as relay, \
            Kazoo(server.hosts, timeout=30) as zk:
        zk.create('/crowd')
        conns = [zkwire.Conn(relay.address) for _ in range(count)]
        for number, conn in enumerate(conns):
            conn.send(zkwire.connect(timeout=120000))
            conn.send_request(1, 'create', path='/crowd/%d' % number, flags=1)
        for conn in conns:
            assert conn.read_connect_response()
            equal(conn.read_reply().err, 0)
        equal(answer(relay.address, b'srvr').split()[0], b'Zookeeper')
        for conn in conns:
            conn.close()
        relay.end()
        left = count
        while 'session' in saved(relay.state):
            before, left = left, len(saved(relay.state)['session'])
            assert left < before, '%d sessions stay' % left
            with Guard(server.hosts, relay.state, 'true') as again:
                equal(again.wait(), 0)
        equal(len(zk.get_children('/crowd')), 0)


if __name__ == '__main__':
    named_tests.main(globals())
