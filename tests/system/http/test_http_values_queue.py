#!/usr/bin/env python3
"""Tests the gateway's queue of GET /v1/children/PATH?values requests."""

import contextlib
import os
import socket
import tempfile
from http.client import HTTPConnection
from typing import Dict, Iterator, List, Tuple
from unittest import mock

from harness import named_tests
from harness.checks import equal, wait_for
from harness.corral_cli import CONFIG, Cli
from harness.corral_server import CorralServer
from harness.corral_web import Answer, Web
from harness.programs import SHIM
from harness.proxy import Proxy
from harness.shim_disk import ShimDisk

RUNNING_MAX = 4
WAIT_MS_MAX = 30000
SESSION_TIMEOUT_MS = 600000  # No session may time out while it is stalled.


class StallingProxy(Proxy):
    """Delays a session's requests, starting with its read of /slow/a."""

    def __init__(self, target: Tuple[str, int]) -> None:
        self.stalled: Dict[socket.socket, bytes] = {}
        self.released = False
        self.requests = b''
        super().__init__(target)

    def _pass(self, data: bytes, sink: socket.socket, way: str) -> bool:
        with self.lock:
            if way == 'up':
                self.requests += data
                if sink in self.stalled or (b'/slow/a' in data and
                                            not self.released):
                    self.stalled[sink] = self.stalled.get(sink, b'') + data
                    return True
        return super()._pass(data, sink, way)

    def release(self) -> None:
        with self.lock:
            self.released = True
            for sink, data in self.stalled.items():
                sink.sendall(data)
            self.stalled.clear()


server: CorralServer = named_tests.UNSET
proxy: StallingProxy = named_tests.UNSET
shim: ShimDisk = named_tests.UNSET
web: Web = named_tests.UNSET


def case_fixture() -> Iterator[None]:
    global server, proxy, shim, web
    config = CONFIG + 'maxSessionTimeout=%d\n' % SESSION_TIMEOUT_MS
    with CorralServer(config) as server, \
            contextlib.closing(StallingProxy(server.address)) as proxy, \
            tempfile.TemporaryDirectory() as directory, \
            contextlib.closing(ShimDisk(SHIM, directory, power=False)) as shim:
        with mock.patch.dict(os.environ, shim.env):
            web = Web('--servers', proxy.hosts)
        with web:
            cli = Cli(server.hosts)
            for path in '/slow/a', '/slow/b', '/fast/a':
                cli('create', '-p', path, 'value')
            yield
            equal(web.stop(), 0)  # A sanitizer reports leaks at this point.


def open_session() -> str:
    reply = web('POST', '/v1/session?raw&timeout=%d' % SESSION_TIMEOUT_MS)
    equal(reply.status, 201)
    return reply.text.strip()


def request_page(session: str, path: str = '/slow') -> HTTPConnection:
    """Sends a request, and waits until the gateway looks up the parent. The
    parameter limit=1 makes the gateway read /slow/a separately."""
    encoded = len(path).to_bytes(4, 'big') + path.encode()
    before = proxy.requests.count(encoded)
    connection = HTTPConnection(web.host, web.port, timeout=60)
    connection.request('GET', '/v1/children%s?values&limit=1' % path,
                       headers={'Corral-Session': session})
    wait_for(lambda: proxy.requests.count(encoded) > before, 'the lookup')
    return connection


def read_reply(connection: HTTPConnection) -> Answer:
    with contextlib.closing(connection):
        reply = connection.getresponse()
        return Answer(reply.status, dict(reply.getheaders()), reply.read())


def expect_pages(*connections: HTTPConnection) -> None:
    for reply in map(read_reply, connections):
        equal(reply.status, 200, reply.text)
        equal([child['data'] for child in reply.json['children']], ['value'])


def occupy_all_slots() -> List[HTTPConnection]:
    running = [request_page(open_session()) for _ in range(RUNNING_MAX)]
    wait_for(lambda: len(proxy.stalled) == RUNNING_MAX, 'the stalled reads')
    return running


def queue_pages(session: str) -> List[HTTPConnection]:
    queued = [request_page(session, '/fast') for _ in range(3)]
    # A session's replies are ordered, so the pages are queued after this read.
    equal(web('GET', '/v1/node/', Corral_Session=session).status, 200)
    return queued


def test_queued_requests_fail_at_their_deadline() -> None:
    running = occupy_all_slots()
    session = open_session()
    queued = queue_pages(session)
    server.pause()  # The deadline must apply even if no reply arrives.
    shim.shift_monotonic_clock(WAIT_MS_MAX)
    for reply in map(read_reply, queued):
        equal((reply.status, reply.json.get('error')), (503, 'BUSY'))
    server.resume()
    queued = queue_pages(session)
    proxy.release()
    expect_pages(*running, *queued)


def test_shutdown_fails_running_and_queued_requests() -> None:
    connections = occupy_all_slots() + queue_pages(open_session())
    equal(web.stop(), 0)
    for reply in map(read_reply, connections):
        equal(reply.status, 503, reply.text)


def test_a_stalled_session_does_not_block_other_sessions() -> None:
    session = open_session()
    server.pause()  # All lookups must pass the proxy before the first read.
    slow = [request_page(session) for _ in range(2 * RUNNING_MAX)]
    server.resume()
    wait_for(lambda: proxy.stalled, 'the stalled read')
    expect_pages(request_page(open_session(), '/fast'))
    equal(proxy.requests.count(b'/slow/a'), 1)
    proxy.release()
    expect_pages(*slow)


if __name__ == '__main__':
    named_tests.main(globals())
