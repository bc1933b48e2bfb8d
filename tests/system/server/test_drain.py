#!/usr/bin/env python3
"""A server answers the requests in progress before it stops, so that
unmodified clients see no failure for a write that was applied."""

import concurrent.futures
import contextlib
import itertools
import signal
import socket
import ssl
import tempfile
import threading
from typing import Any, Iterator, List, Optional, Set, Tuple

from harness import named_tests, zkwire
from harness.certificates import Authority
from harness.checks import equal, wait_for
from harness.corral_server import ADMIN, CorralServer
from harness.corral_web import ask
from harness.ensemble import Ensemble
from harness.kazoo_client import Kazoo
from harness.programs import SHIM
from harness.server_process import ServerProcess, listens
from harness.shim_disk import ShimDisk

WINDOW = 200  # The number of writes that each client keeps in flight.
PARENTS = ('/drain%d' % number for number in itertools.count())


def connect(server: ServerProcess, ca: Optional[str] = None) -> zkwire.Conn:
    conn = zkwire.Conn(server.address)
    if ca is not None:
        conn.sock = ssl.create_default_context(cafile=ca).wrap_socket(
            conn.sock, server_hostname='localhost')
    assert conn.handshake()
    return conn


def send_create(conn: zkwire.Conn, parent: str) -> None:
    xid = conn.next_xid()
    conn.send_request(xid, 'create', path='%s/raw%d' % (parent, xid))


def write_raw(conn: zkwire.Conn, parent: str, acknowledged: List[str]) -> None:
    """Like most clients, gives up on unread replies if a send fails."""
    with conn, contextlib.suppress(OSError):
        for _ in range(WINDOW):
            send_create(conn, parent)
        while (reply := conn.read_reply()) is not None:
            equal(reply.err, 0)
            acknowledged.append(reply.body['path'].decode())
            send_create(conn, parent)


def write_kazoo(client: Kazoo, parent: str, acknowledged: List[str]) -> None:
    """Writes until the connection is lost."""
    lost = threading.Event()
    client.add_listener(lambda _: lost.set())
    pending: List[Any] = []
    numbers = itertools.count()
    while not lost.is_set():
        if len(pending) < WINDOW:
            pending.append(
                client.create_async('%s/kazoo%d' % (parent, next(numbers))))
        elif pending[0].wait(0.01):
            if not pending[0].successful():
                break
            acknowledged.append(pending.pop(0).get())
    client.stop()  # Waits for the thread that completes the results.
    acknowledged += [result.get() for result in pending if result.successful()]


def stop_under_load(server: ServerProcess,
                    ca: Optional[str] = None) -> Tuple[str, Set[str]]:
    """Returns the parent of all writes, and the acknowledged paths."""
    parent = next(PARENTS)
    raw: List[str] = []
    kazoo: List[str] = []
    conn = connect(server, ca)
    conn.must('create', path=parent)
    client = Kazoo(server.hosts, use_ssl=ca is not None, ca=ca)
    with client, concurrent.futures.ThreadPoolExecutor() as pool:
        writers = [pool.submit(write_raw, conn, parent, raw),
                   pool.submit(write_kazoo, client, parent, kazoo)]
        try:
            wait_for(lambda: min(len(raw), len(kazoo)) > WINDOW, 'the load')
        finally:
            equal(server.stop(), 0)
        for writer in writers:
            writer.result()
    assert 'drain_timed_out' not in server.log_text()
    return parent, set(raw + kazoo)


def check_applied(server: ServerProcess, parent: str,
                  acknowledged: Set[str]) -> None:
    with zkwire.open_session(server.address) as conn:
        names = conn.must('getChildren', path=parent).body['names']
    applied = {'%s/%s' % (parent, name.decode()) for name in names}
    equal(sorted(applied ^ acknowledged), [], 'applied or acknowledged only')


def test_a_member_acknowledges_every_applied_write() -> None:
    with Ensemble(servers=3, observers=1).running() as e:
        for choose in (e.leader, lambda: e.followers()[0],
                       lambda: e.observers[0]):
            server = choose()
            parent, acknowledged = stop_under_load(server)
            server.start().wait_serving()
            check_applied(e.leader(), parent, acknowledged)


def test_a_standalone_server_acknowledges_every_applied_write() -> None:
    with tempfile.TemporaryDirectory() as directory:
        authority = Authority(directory)
        config = {'client.portUnification': 'true', 'ssl.clientAuth': 'none',
                  'ssl.keyStore.location': authority.issue('server')}
        for threads, ca in itertools.product((0, 2), (None, authority.file)):
            with CorralServer({**config, 'clientThreads': threads}) as server:
                parent, acknowledged = stop_under_load(server, ca)
                check_applied(server.start(), parent, acknowledged)


@contextlib.contextmanager
def server_with_disk() -> Iterator[Tuple[CorralServer, ShimDisk]]:
    with CorralServer(ADMIN + '4lw.commands.whitelist=*',
                      start=False) as server:
        disk = ShimDisk(SHIM, server.data_dir, power=False)
        server.env.update(disk.env)
        try:
            yield server.start(), disk
        finally:
            disk.close()


def terminate_with_outstanding(server: CorralServer, count: int) -> None:
    wait_for(lambda: server.info()['Outstanding'] == str(count), 'requests')
    server.process.send_signal(signal.SIGTERM)
    server.wait_log('event=stopping')


def test_a_draining_server_only_completes_its_requests() -> None:
    with server_with_disk() as (server, disk), \
            concurrent.futures.ThreadPoolExecutor() as pool:
        port = server.http_port()
        equal(ask(port, '/v1/node/').status, 200)
        conn = connect(server)
        disk.hold_syncs(True)
        try:
            conn.send_request(1, 'create', path='/started')
            http = pool.submit(ask, port, '/v1/node/http', 'POST')
            terminate_with_outstanding(server, 2)
            conn.send_request(2, 'create', path='/held')
            equal(conn.call(-2, 'ping')[0].xid, -2)
            assert '[-]shutdown failed' in ask(port, '/readyz').text
            equal(ask(port, '/livez').status, 200)
            equal(ask(port, '/v1/node/late', 'POST').status, 503)
            assert 'not currently serving' in server.word('srvr')
            with zkwire.Conn(server.address) as late:
                assert not late.handshake()
        finally:
            disk.hold_syncs(False)
        equal(http.result().status, 201)
        # Without a half-close, the second send would fail.
        wait_for(lambda: not server.alive() or not listens(server.address),
                 'the last phase')
        for _ in range(100):
            conn.send_request(3, 'create', path='/held', data=bytes(100000))
        equal(conn.read_reply().body['path'], b'/started')
        assert conn.at_end()
        conn.close()
        equal(server.wait_exit(), 0)
        with connect(server.start()) as conn:
            equal(sorted(conn.must('getChildren', path='/').body['names']),
                  [b'http', b'started', b'zookeeper'])


def test_an_http_call_with_many_steps_completes() -> None:
    deep = '/a' * 30
    with server_with_disk() as (server, disk), \
            concurrent.futures.ThreadPoolExecutor() as pool:
        port = server.http_port()
        for method, path, status in (('POST', 'node%s?parents' % deep, 201),
                                     ('DELETE', 'tree/a', 200)):
            equal(ask(port, '/v1/node/').status, 200)
            disk.hold_syncs(True)
            try:
                http = pool.submit(ask, port, '/v1/' + path, method)
                wait_for(lambda: server.info()['Outstanding'] != '0', 'a step')
                server.process.send_signal(signal.SIGTERM)
                wait_for(lambda: not server.info(), 'the drain')
            finally:
                disk.hold_syncs(False)
            equal(http.result().status, status, http.result().text)
            equal(server.wait_exit(), 0)
            server.start()
            port = server.http_port()
        equal(ask(port, '/v1/node/a').status, 404)


def test_a_reply_behind_unread_output_arrives() -> None:
    """The server has answered everything, so only its socket shows that the
    client is still busy."""
    with CorralServer() as server, connect(server) as other:
        conn = connect(server)
        conn.sock.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 65536)
        other.must('create', path='/large', data=bytes(900000))
        conn.send_request(1, 'getData', path='/large')
        conn.send_request(2, 'create', path='/written')
        wait_for(lambda: other.ask('exists', path='/written').err == 0,
                 'the write')
        other.close()
        server.process.send_signal(signal.SIGTERM)
        wait_for(lambda: not listens(server.address), 'the last phase')
        with conn:
            for _ in range(100):
                conn.send_request(3, 'create', path='/a', data=bytes(100000))
            equal([conn.read_reply().xid for _ in range(2)], [1, 2])
        equal(server.wait_exit(), 0)


def test_clients_that_never_read_or_close_cannot_prevent_the_exit() -> None:
    with CorralServer() as server, connect(server) as deaf, \
            connect(server) as silent:
        deaf.must('create', path='/large', data=bytes(1000000))
        for conn, reads in (deaf, 50), (silent, 1):
            conn.send(zkwire.request(2, 'sync', path='/') +
                      zkwire.request(3, 'getData', path='/large') * reads)
            assert conn.read_raw_reply() is not None
        equal(server.stop(), 0)
        assert 'drain_timed_out' not in server.log_text()


def test_a_write_that_does_not_commit_cannot_prevent_the_exit() -> None:
    with server_with_disk() as (server, disk), connect(server) as conn:
        disk.hold_syncs(True)
        conn.send_request(1, 'create', path='/a')
        terminate_with_outstanding(server, 1)
        assert conn.at_end()
        conn.close()
        disk.hold_syncs(False)
        equal(server.wait_exit(), 0)
        assert 'drain_timed_out' in server.log_text()


def test_a_second_signal_ends_the_drain() -> None:
    with server_with_disk() as (server, disk), connect(server) as conn:
        disk.hold_syncs(True)
        conn.send_request(1, 'create', path='/a')
        terminate_with_outstanding(server, 1)
        server.process.send_signal(signal.SIGTERM)
        assert conn.at_end()
        disk.hold_syncs(False)
        equal(server.wait_exit(), 0)
        assert 'drain_timed_out' not in server.log_text()


if __name__ == '__main__':
    named_tests.main(globals())
