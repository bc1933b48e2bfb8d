#!/usr/bin/env python3
"""Tests that a lock holder keeps its lock for as long as the leader confirms
its session, however slow the disks are. tests/chaos tests the opposite case,
in which the leader is unreachable."""

import ctypes
import queue
import time
from typing import Any

from harness import named_tests
from harness.apache_server import ApacheServer
from harness.checks import equal
from harness.corral_server import CorralServer
from harness.ensemble import Ensemble
from harness.libcorral import OK, Client, Handle, ResultFn, call, check, create
from harness.programs import SHIM
from harness.shim_disk import ShimDisk

TIMEOUT_MS = 3000
CONFIG = 'minSessionTimeout=%d\n' % TIMEOUT_MS


def hold(client: Client, path: str) -> Handle:
    lock = client.claim(path)
    check('claim_acquire_wait', lock, 10000)
    return lock


def assert_held_for(seconds: float, *locks: Handle) -> None:
    deadline = time.monotonic() + seconds
    while time.monotonic() < deadline:
        equal([call('claim_held', lock) for lock in locks],
              [True] * len(locks))
        time.sleep(0.05)


def write(client: Client, count: int) -> None:
    for _ in range(count):
        check('set', client.handle, '/', 'x', 1, -1, None, None)


def shim(e: Ensemble) -> Any:
    disks = [ShimDisk(SHIM, s.data_dir, power=False) for s in e.servers]
    for server, disk in zip(e.servers, disks):
        server.env = disk.env
    return disks


def test_lock_holders_keep_their_locks_on_slow_disks() -> None:
    """A sync would wait for the queued writes for longer than the timeout. The
    low request limit also makes the servers stop reading the pings."""
    config = CONFIG + 'globalOutstandingLimit=2\nleaderTimeoutMs=2000\n'
    with Ensemble(config=config, observers=1) as e:
        disks = shim(e)
        port = e.ports.take()
        for member in e.servers:  # The port is shared, so the hosts differ.
            member.config += 'observerMasterPort=%d\n' % port
            member.host = '127.0.0.%d' % (10 + member.id)
        e.start().wait_serving()
        with Client(e.leader().hosts, timeout_ms=TIMEOUT_MS) as first, \
                Client(e.followers()[0].hosts,
                       timeout_ms=TIMEOUT_MS) as second, \
                Client(e.observers[0].hosts, timeout_ms=TIMEOUT_MS) as third:
            clients = first, second, third
            locks = [hold(client, '/lock%d' % i)
                     for i, client in enumerate(clients)]
            for disk in disks:
                disk.delay_syncs(1500000, 1500000)
            for client in clients:
                write(client, 20)
            assert_held_for(5, *locks)
            for disk in disks:
                disk.delay_syncs(0)


def test_apache_zookeeper_confirms_sessions_through_sync() -> None:
    with ApacheServer(config=CONFIG.split()) as server, \
            Client(server.hosts, timeout_ms=2 * TIMEOUT_MS) as client:
        assert_held_for(5, hold(client, '/lock'))


def test_the_first_session_confirmation_is_sent_after_the_credentials(
) -> None:
    config = 'enforce.auth.enabled=true\nenforce.auth.schemes=digest\n'
    with CorralServer(config) as server, Client(server.hosts) as client:
        codes: 'queue.Queue[int]' = queue.Queue()
        done = ResultFn(lambda _, result: codes.put(result[0].code))
        ephemeral = (ctypes.c_int * 16)(1)

        def submit(_: Any) -> None:
            call('add_auth', client.handle, 'digest', 'a:b', 3, None, None)
            call('create', client.handle, '/e', '', 0, ephemeral, done, None)

        post = ctypes.CFUNCTYPE(None, Handle)(submit)
        check('post', client.handle, 0, post, None)
        equal(codes.get(timeout=30), OK)


def test_a_resumed_session_keeps_its_original_timeout() -> None:
    """A new leader would expire the session after its original timeout."""
    with Ensemble(config=CONFIG).running() as e:
        first = create('connect', e.hosts, TIMEOUT_MS)
        session = call('session', first)
        with Client(e.hosts, timeout_ms=10 * TIMEOUT_MS,
                    resume=ctypes.addressof(session)) as second:
            call('leave', first)
            e.leader().wait_until(
                lambda: call('timeout_ms', second.handle) == TIMEOUT_MS,
                'the original timeout', 10)


if __name__ == '__main__':
    named_tests.main(globals())
