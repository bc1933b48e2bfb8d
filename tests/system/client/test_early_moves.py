#!/usr/bin/env python3
"""Tests that libcorral leaves a silent server early, but only for a better
server. Three TCP proxies represent the machines of an ensemble."""

import contextlib
import ctypes
import os
import queue
import socket
import threading
from typing import Any, Iterator, List, Tuple

from harness import named_tests, zkwire
from harness.checks import equal, wait_for
from harness.corral_server import CorralServer
from harness.guard_support import Program
from harness.libcorral import (Client, Handle, Operation, ResultFn, call,
                               check, create)
from harness.private_hosts import PrivateHosts
from harness.programs import CORRAL
from harness.proxy import Proxy

# No ordinary deadline passes within DEADLINE_S with this session timeout.
TIMEOUT_MS = 600000
DEADLINE_S = 30
PING = zkwire.request(-2, 'ping')
EventFn = ctypes.CFUNCTYPE(None, Handle, Handle)


class Watch(ctypes.Structure):
    _fields_ = [('fn', EventFn), ('unused', Handle * 3)]


class Machine(Proxy):
    """Records what the clients send, and delivers nothing while frozen."""

    def __init__(self, server: CorralServer) -> None:
        self.running = threading.Event()
        self.running.set()
        self.frozen_ways: Tuple[str, ...] = ('up', 'down')
        self.received: List[bytes] = []
        self.pinged: List[socket.socket] = []
        super().__init__(server.address)

    def _pass(self, data: bytes, sink: socket.socket, way: str) -> bool:
        if way == 'up':
            self.received.append(data)
            if data == PING:
                self.pinged.append(sink)
        if way in self.frozen_ways:
            self.running.wait()
        return super()._pass(data, sink, way)


class Network(contextlib.ExitStack):
    def __init__(self) -> None:
        super().__init__()
        self.server = self.enter_context(CorralServer(
            'maxSessionTimeout=%d\n' % TIMEOUT_MS))
        self.machines = [Machine(self.server) for _ in range(3)]
        self.first = self.machines[0]
        for machine in self.machines:
            self.callback(machine.close)
            self.callback(machine.running.set)
        self.events: 'queue.Queue[None]' = queue.Queue()
        self.watch = Watch(EventFn(lambda *_: self.events.put(None)))

    def connect(self, fail_fast: bool = False, **options: Any) -> Client:
        """Returns a client that tries the machines in order."""
        client = Client(','.join(m.hosts for m in self.machines),
                        timeout_ms=TIMEOUT_MS,
                        flags=(False, True, fail_fast, False), **options)
        for _ in range(2):  # The negotiation follows the first reply.
            check('sync_wait', client.handle, '/')
        return client

    def watcher(self, **options: Any) -> Client:
        client = self.connect(**options)
        check('add_watch_wait', client.handle, '/watched', 0,
              ctypes.byref(self.watch))
        return client

    def expect_events(self, count: int) -> None:
        with zkwire.open_session(self.server.address) as conn:
            conn.must('create', path='/watched')
        for _ in range(count):
            self.events.get(timeout=DEADLINE_S)


def server_of(client: Client) -> str:
    text = ctypes.create_string_buffer(64)
    call('server', client.handle, text, len(text))
    return text.value.decode()


def wait_for_server(client: Client, machine: Machine) -> None:
    wait_for(lambda: server_of(client) == machine.hosts, 'a move', DEADLINE_S)


def send_sync(client: Client) -> None:
    check('sync', client.handle, '/', None, None)


def case_fixture() -> Iterator[Network]:
    with Network() as network:
        yield network


def test_a_holder_skips_two_silent_servers(net: Network) -> None:
    with net.connect() as client:
        lock = client.claim('/lock')
        check('claim_acquire_wait', lock, 10000)
        for machine in net.machines[:2]:
            machine.running.clear()
        send_sync(client)
        wait_for_server(client, net.machines[2])
        assert call('claim_held', lock)
        equal(set(net.machines[1].received), {b'hlth'})


def test_new_clients_skip_and_remember_a_silent_server(net: Network) -> None:
    net.first.running.clear()
    with net.connect(fail_fast=True) as client:
        equal(server_of(client), net.machines[1].hosts)
        # ZooKeeper would log an error for hlth, so the first query differs.
        equal(net.first.received[1], b'envi version\n')
        attempts = len(net.first.received)
        with net.connect():
            equal(len(net.first.received), attempts)


def test_idle_watchers_share_probes_and_checks(net: Network) -> None:
    with net.watcher():
        wait_for(lambda: net.first.pinged, 'a probe')
        watchers = [net.enter_context(net.watcher()) for _ in range(20)]
    # Another watcher must take over the probes of the closed client.
    net.first.pinged.clear()
    wait_for(lambda: len(net.first.pinged) >= 3, 'more probes')
    assert len(set(net.first.pinged)) <= 2
    net.first.running.clear()
    net.expect_events(len(watchers))
    assert net.first.received.count(b'hlth') <= 3


def test_a_pause_of_all_servers_moves_no_session(net: Network) -> None:
    with net.connect() as client:
        for machine in net.machines:
            machine.running.clear()
        send_sync(client)
        wait_for(lambda: net.first.received.count(b'hlth') >= 2,
                 'a check to time out', DEADLINE_S)
        for machine in net.machines:
            machine.running.set()
        check('sync_wait', client.handle, '/')
        equal(server_of(client), net.first.hosts)


def test_options_keep_the_ordinary_deadline(net: Network) -> None:
    staying = [net.enter_context(net.watcher(**{option: 1}))
               for option in ('no_early_moves', 'no_replay')]
    control = net.enter_context(net.watcher())
    net.first.running.clear()
    for client in staying:
        send_sync(client)
    wait_for_server(control, net.machines[1])
    # A second move gives the other clients time to make a mistake.
    net.machines[1].running.clear()
    wait_for_server(control, net.machines[2])
    equal([server_of(client) for client in staying], [net.first.hosts] * 2)
    net.first.running.set()
    net.expect_events(3)


def test_a_guarded_multi_moves_with_its_item(net: Network) -> None:
    """The first server receives the multi after the move, or has applied it
    without delivering the reply."""
    codes: 'queue.Queue[Any]' = queue.Queue()
    done = ResultFn(lambda _, result: codes.put(
        (result[0].code, result[0].parts_count)))
    with net.connect() as client:
        jobs = client.queue('/jobs')
        for machine, ways in zip(net.machines, (('up', 'down'), ('down',))):
            check('queue_put_wait', jobs, 'job', 3, 100)
            item = create('queue_take_wait', jobs, 10000)
            check('sync_wait', client.handle, '/')
            machine.frozen_ways = ways
            machine.running.clear()
            result = Operation(path=b'/result-%d' % len(ways))
            check('guarded_multi', None, item, ctypes.byref(result), 1, done,
                  None)
            equal(codes.get(timeout=DEADLINE_S), (0, 1))
            assert server_of(client) != machine.hosts
            equal(call('queue_count_wait', jobs), 0)


def test_checks_use_the_current_address_of_a_name(net: Network) -> None:
    other = net.machines[1]
    other.refuse()
    with PrivateHosts('127.0.0.1 zk.test') as hosts, \
            contextlib.closing(Proxy(other.target,
                                     ('127.0.0.2', other.address[1]))), \
            Program(*hosts.prefix, CORRAL, '--timeout', '600s', '-s',
                    '%s,zk.test:%d' % (net.first.hosts, other.address[1])
                    ) as shell:
        for path in '/first', '/second', '/moved':
            if path == '/moved':
                hosts.publish('127.0.0.2 zk.test')
                net.first.running.clear()
            shell.tell('create -e ' + path)
            assert path in shell.line()


def test_probes_follow_a_name_that_changes_late(net: Network) -> None:
    """The only name gets its new address after the first probe."""
    port = net.first.address[1]
    with PrivateHosts('127.0.0.1 zk.test') as hosts, \
            contextlib.closing(Proxy(net.first.target,
                                     ('127.0.0.2', port))), \
            Program(*hosts.prefix, CORRAL, '--timeout', '18s', '-s',
                    'zk.test:%d' % port) as shell:
        shell.tell('create -e /first')
        assert '/first' in shell.line()
        net.first.running.clear()
        shell.tell('create /moved')
        wait_for(lambda: net.first.received.count(b'srvr') > 1, 'probes')
        hosts.publish('127.0.0.2 zk.test')
        assert '/moved' in shell.line()


def test_watches_are_restored_on_a_server_with_a_small_limit(_: Any) -> None:
    events: 'queue.Queue[None]' = queue.Queue()
    watch = Watch(EventFn(lambda *_: events.put(None)))
    paths = ['/%060d' % i for i in range(500)]
    with CorralServer('jute.maxbuffer=8192\nforceSync=no\n') as server, \
            contextlib.closing(Proxy(server.address)) as proxy, \
            Client(proxy.hosts) as client, \
            zkwire.open_session(server.address) as conn:
        for path in paths:
            call('exists_wait', client.handle, path, ctypes.byref(watch), None)
        proxy.cut()
        for path in paths:
            conn.must('create', path=path)
        for _ in paths:
            events.get(timeout=DEADLINE_S)


def test_a_child_process_monitors_its_servers(net: Network) -> None:
    """The parent forks while a check of the first server is running."""
    with net.watcher():
        net.first.running.clear()
        wait_for(lambda: b'hlth' in net.first.received, 'a check')
        pid = os.fork()
        if pid == 0:
            try:
                os._exit(server_of(net.connect()) != net.machines[1].hosts)
            finally:
                os._exit(2)
        wait_for(lambda: b'envi version\n' in net.first.received,
                 'a check by the child', DEADLINE_S)
        equal(os.waitpid(pid, 0)[1], 0)


if __name__ == '__main__':
    named_tests.main(globals())
