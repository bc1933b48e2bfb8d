#!/usr/bin/python3
"""Tests that the calls of locks and partitions return when the client's state
becomes LOST, and that their znodes are still deleted afterward."""

import concurrent.futures
import contextlib
import ctypes
import queue
import threading
import time
from typing import Any, Iterator, List, Tuple

from harness import libcorral, named_tests
from harness.checks import equal, wait_for
from harness.claim_servers import Server
from harness.libcorral import (CONNECTION_LOSS, LOST, OK, Client, Handle, call,
                               check, create)
from harness.proxy import Proxy
from harness.zkwire import Conn

TIMEOUT_MS = 4000
BOUND_S = 20
SHARE_ASKED = 1


@contextlib.contextmanager
def outage(s: Server, proxy: Proxy, client: Client) -> Iterator[None]:
    """Disconnects the client, but keeps its session alive on another
    connection, so that only the client can delete its znodes."""
    session = call('session', client.handle)
    over = threading.Event()

    def ping() -> None:
        while not over.wait(0.2):
            conn.ask('exists', path='/', watch=False)

    proxy.refuse()
    with Conn(s.address) as conn:
        assert conn.handshake(timeout=TIMEOUT_MS, session=session.id,
                              password=bytes(session.password))
        thread = threading.Thread(target=ping)
        thread.start()
        try:
            yield
        finally:
            over.set()
            thread.join()
            proxy.allow()


def test_calls_return_in_an_outage_and_znodes_are_deleted_later() -> None:
    changes: 'queue.SimpleQueue[int]' = queue.SimpleQueue()
    given: 'queue.SimpleQueue[int]' = queue.SimpleQueue()
    on_given = libcorral.CodeFn(lambda _, code: given.put(code))
    options = libcorral.PartitionOptions(
        count=1,
        changed=libcorral.ChangeFn(lambda _, change: changes.put(change)))
    with Server('corral') as s, \
            concurrent.futures.ThreadPoolExecutor(8) as threads:
        proxy = Proxy(s.address)
        with Client(proxy.hosts, timeout_ms=TIMEOUT_MS) as client:
            lock = create('lock', client.handle, '/lock')
            waiter, late = client.claim('/lock'), client.claim('/late')
            lease = client.claim('/semaphore', 3, 1)
            check('claim_acquire_wait', lease, -1)
            partition = client.recipe('partition_join', 'partition_leave',
                                      '/job', ctypes.byref(options))
            changes.get(timeout=BOUND_S)
            # An older member takes the only partition away.
            s.zk.create('/job/members/m__lock__-000000001')
            equal(changes.get(timeout=BOUND_S), SHARE_ASKED)
            waiting = threads.submit(call, 'claim_acquire_wait', waiter, -1)
            s.wait_children('/lock', 2)

            with outage(s, proxy, client):
                check('partition_give', partition, 0, on_given, None)
                requests: List[Tuple[Any, ...]] = [
                    ('unlock', lock), ('claim_release_wait', lease),
                    ('claim_revoke_wait', client.handle, '/lock'),
                    ('claim_line_wait', client.handle, '/lock',
                     ctypes.byref(Handle()))]
                calls = [threads.submit(call, *args) for args in requests]
                equal(waiting.result(BOUND_S), LOST)
                equal(given.get(timeout=BOUND_S), CONNECTION_LOSS)
                equal([future.result(BOUND_S) for future in calls],
                      [CONNECTION_LOSS] * len(calls))
                equal(threads.submit(call, 'claim_acquire_wait', late,
                                     -1).result(BOUND_S), LOST)
            for path in '/lock', '/semaphore', '/job/shares':
                s.wait_children(path, 0)
            wait_for(lambda: call('claim_acquire_wait', late, -1) == OK,
                     'the session to recover')
        proxy.close()


def test_a_lost_lock_is_released_only_after_a_grace_period() -> None:
    """The session survives, so the library decides when the lock passes on."""
    with Server('corral') as s, \
            contextlib.closing(Proxy(s.address)) as proxy, \
            Client(proxy.hosts, timeout_ms=2 * TIMEOUT_MS) as client, \
            Client(s.hosts) as other:
        kept = client.claim('/kept')
        freed = create('lock', client.handle, '/freed')
        check('claim_acquire_wait', kept, 0)
        with outage(s, proxy, client):
            wait_for(lambda: not call('claim_held', kept), 'the loss')
            lost_at = time.monotonic()
        check('connect_wait', client.handle, 1000 * BOUND_S)
        equal(call('unlock', freed), LOST)
        check('claim_acquire_wait', client.claim('/freed'), 1000)
        # Acquiring the handle again does not shorten the time.
        call('claim_acquire_wait', kept, 0)
        call('claim_release_wait', kept)
        check('claim_acquire_wait', other.claim('/kept'), 1000 * BOUND_S)
        assert time.monotonic() - lost_at >= 2 * TIMEOUT_MS / 4000


def test_a_release_that_races_with_the_loss_deletes_the_znodes() -> None:
    """The application releases the lock before the client's thread has
    processed the loss, so the release succeeds and must not be delayed."""
    results: 'queue.SimpleQueue[Tuple[int, List[str]]]' = queue.SimpleQueue()
    with Server('corral') as s, \
            contextlib.closing(Proxy(s.address)) as proxy, \
            Client(proxy.hosts, timeout_ms=TIMEOUT_MS) as client:
        lock = client.claim('/lock')
        on_released = libcorral.CodeFn(
            lambda _, code: results.put((code, s.children('/lock'))))

        def block_client_thread(_: Any) -> None:
            with outage(s, proxy, client):
                wait_for(lambda: not call('claim_held', lock), 'the loss')
            check('claim_release', lock, on_released, None)

        check('claim_acquire_wait', lock, 0)
        posted = ctypes.CFUNCTYPE(None, Handle)(block_client_thread)
        call('post', client.handle, 0, posted, None)
        code, contenders = results.get(timeout=BOUND_S)
        assert code == CONNECTION_LOSS or (code, contenders) == (OK, []), \
            (code, contenders)


if __name__ == '__main__':
    named_tests.main(globals())
