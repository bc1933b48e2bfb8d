#!/usr/bin/env python3
"""Tests that the calls of locks and partitions return when the client's state
becomes LOST, and that their znodes are still deleted afterward."""

import concurrent.futures
import contextlib
import ctypes
import queue
import threading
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
SHARE_TAKEN, SHARE_ASKED, SHARE_LOST = range(3)
INVALID_STATE = -9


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


def test_a_lost_lock_keeps_its_znode_until_the_loss_is_acknowledged() -> None:
    """The session survives. A partition shows when a delay would end."""
    changes: 'queue.SimpleQueue[int]' = queue.SimpleQueue()
    options = libcorral.PartitionOptions(
        count=1,
        changed=libcorral.ChangeFn(lambda _, change: changes.put(change)))
    with Server('corral') as s, \
            contextlib.closing(Proxy(s.address)) as proxy, \
            Client(proxy.hosts, timeout_ms=TIMEOUT_MS) as client, \
            Client(s.hosts) as other:
        unlocked = create('lock', client.handle, '/unlocked')
        claims = {'/released': client.claim('/released', 3, 1),
                  '/reacquired': client.claim('/reacquired', 4),
                  '/deleted': client.claim('/deleted')}
        for claim in claims.values():
            check('claim_acquire_wait', claim, -1)
        client.recipe('partition_join', 'partition_leave', '/job',
                      ctypes.byref(options))
        equal(changes.get(timeout=BOUND_S), SHARE_TAKEN)
        znodes = {path: s.children(path) for path in ['/unlocked', *claims]}
        with outage(s, proxy, client):
            equal(changes.get(timeout=BOUND_S), SHARE_LOST)
        equal(changes.get(timeout=BOUND_S), SHARE_TAKEN)
        check('make_path_wait', client.handle, '/data')
        equal({path: s.children(path) for path in znodes}, znodes)
        assert not any(call('claim_held', claim) for claim in claims.values())

        equal(call('unlock', unlocked), LOST)
        check('claim_acquire_wait', other.claim('/unlocked'), 1000 * BOUND_S)
        equal(call('claim_release_wait', claims['/released']), INVALID_STATE)
        check('claim_acquire_wait', other.claim('/released', 3, 1),
              1000 * BOUND_S)
        check('claim_acquire_wait', claims['/reacquired'], 1000 * BOUND_S)

        s.zk.delete('/deleted/' + znodes['/deleted'][0])
        wait_for(lambda: call('make_path_wait', client.handle, '/a') == LOST,
                 'the writes to fail')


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
