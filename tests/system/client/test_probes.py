#!/usr/bin/env python3
"""Tests that a client leaves a silent connection if, and only if, a server
answers on a new connection."""

import contextlib
import os
import socket
from concurrent.futures import ThreadPoolExecutor
from typing import Any, Iterator, List, Set

from harness import apache_server, named_tests
from harness.checks import equal, wait_for
from harness.corral_server import CorralServer
from harness.libcorral import CONNECTION_LOSS, Client, call, check
from harness.proxy import Proxy

TIMEOUT_MS = 12000
CONNECTED, LOST = 1, 3


class Balancer(Proxy):
    """A load balancer with one silent connection. The next connections are
    silent too, or are closed for lack of a server."""

    def __init__(self, server: Any, silent: int, closed: int) -> None:
        self.dead: Set[socket.socket] = set()
        self.next: List[bool] = []
        self.later = [True] * silent + [False] * closed
        super().__init__(server.address)

    def fail(self) -> None:
        self.dead.update(server for _, server in self.pairs)
        self.next = self.later

    def _serve(self, client: socket.socket) -> None:
        if not self.next:
            super()._serve(client)
            return
        with client, contextlib.suppress(OSError):
            if self.next.pop():
                while client.recv(4096):
                    pass

    def _pass(self, data: bytes, sink: socket.socket, way: str) -> bool:
        return sink in self.dead or super()._pass(data, sink, way)


def case_fixture() -> Iterator[List[Any]]:
    with contextlib.ExitStack() as stack:
        servers: List[Any] = [
            CorralServer('tickTime=2000\nreplayBufferSize=0\n')]
        if os.environ.get('LONG'):
            servers.append(apache_server.ApacheServer())
        yield [stack.enter_context(server) for server in servers]


def keeps_lock(server: Any, silent: int, closed: int) -> bool:
    with contextlib.closing(Balancer(server, silent, closed)) as balancer, \
            Client(balancer.hosts, timeout_ms=TIMEOUT_MS) as client:
        lock = client.claim('/lock-%d-%d' % (silent, closed))
        check('claim_acquire_wait', lock, 10000)
        balancer.fail()
        equal(call('sync_wait', client.handle, '/'), CONNECTION_LOSS)
        if balancer.next:
            equal(call('state', client.handle), LOST)
            balancer.next = []
        wait_for(lambda: call('state', client.handle) == CONNECTED, 'a server')
        return bool(call('claim_held', lock))


def test_only_an_answered_probe_ends_the_wait(servers: List[Any]) -> None:
    cases = {(0, 0): True, (2, 0): True, (0, 2): True, (0, 1000): False}
    for server in servers:
        with ThreadPoolExecutor(len(cases)) as threads:
            kept = {case: threads.submit(keeps_lock, server, *case)
                    for case in cases}
        equal({case: kept[case].result() for case in cases}, cases)


if __name__ == '__main__':
    named_tests.main(globals())
