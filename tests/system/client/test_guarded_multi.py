#!/usr/bin/env python3
"""Tests corral_guarded_multi() and the watching of an election's leader."""

import concurrent.futures
import contextlib
import ctypes
import itertools
import mmap
import queue
import signal
from typing import Any, List, Tuple

from harness import named_tests
from harness.checks import equal, wait_for
from harness.claim_servers import Server, each_server_if_long
from harness.libcorral import (BAD_ARGUMENTS, CONNECTION_LOSS, LOST, NO_NODE,
                               OK, ClaimOptions, Client, Handle, Operation,
                               Result, ResultFn, call, check, create)
from harness.proxy import Proxy

CREATE, SET, LEADER, BAD_VERSION = 0, 2, 4, -103
CONNECTING, CLOSING = 0, -116
DEADLINE_S = 60


def guarded(lock: Any, item: Any, *ops: Operation) -> Tuple[int, List[int]]:
    """Returns the code of the multi and the codes of its operations."""
    result = ctypes.POINTER(Result)()
    code = call('guarded_multi_wait', lock, item, (Operation * 4)(*ops),
                len(ops), ctypes.byref(result))
    parts = ctypes.cast(result[0].parts, ctypes.POINTER(Result)) \
        if result else None
    codes = [parts[i].code for i in range(result[0].parts_count)] \
        if parts else []
    call('result_free', result)
    return code, codes


def make(path: str) -> Operation:
    return Operation(type=CREATE, path=path.encode())


def exists(client: Client, path: str) -> bool:
    return bool(call('exists_wait', client.handle, path, None, None) == OK)


@each_server_if_long
def test_a_guarded_write_requires_the_lock(s: Server) -> None:
    path, data = s.path(), s.path()
    with Client(s.hosts) as client, Client(s.hosts) as other:
        lock = client.claim(path)
        equal(guarded(lock, None, make(data))[0], LOST)
        check('claim_acquire_wait', lock, 0)
        equal(guarded(lock, None, make(data)), (OK, [OK]))
        equal(guarded(None, None, make(data))[0], BAD_ARGUMENTS)
        check('claim_release_wait', lock)
        equal(guarded(lock, None, make(data + '/a'))[0], LOST)
        assert not exists(other, data + '/a')


@each_server_if_long
def test_the_server_rejects_a_write_by_a_stale_holder(s: Server) -> None:
    path, data = s.path(), s.path()
    codes: 'queue.Queue[int]' = queue.Queue()
    done = ResultFn(lambda _, result: codes.put(result[0].code))
    with Client(s.hosts) as client, Client(s.hosts) as operator:
        lock = client.claim(path)
        check('claim_acquire_wait', lock, 0)

        def on_client_thread(_: Any) -> None:
            """Keeps the client from seeing the deletion before it writes."""
            check('delete_tree_wait', operator.handle, path, None)
            codes.put(call('guarded_multi', lock, None,
                           ctypes.byref(make(data)), 1, done, None))

        post = ctypes.CFUNCTYPE(None, Handle)(on_client_thread)
        call('post', client.handle, 0, post, None)
        equal([codes.get(timeout=DEADLINE_S) for _ in range(2)], [OK, LOST])
        assert not exists(operator, data)


@each_server_if_long
def test_no_callback_runs_after_the_lock_is_destroyed(s: Server) -> None:
    data = s.path()
    events: 'queue.Queue[Any]' = queue.Queue()
    done = ResultFn(lambda _, result: events.put(result[0].code))
    with Client(s.hosts) as client:
        lock = create('lock', client.handle, s.path())
        jobs = client.queue(s.path())
        check('queue_put_wait', jobs, 'job', 3, 100)
        item = create('queue_take_wait', jobs, 0)

        def on_client_thread(_: Any) -> None:
            """Destroys the handle before a reply can arrive."""
            for path, job in (data, None), (data + '/result', item):
                events.put(call('guarded_multi', lock, job,
                                ctypes.byref(make(path)), 1, done, None))
            call('claim_destroy', lock)
            events.put('destroyed')

        post = ctypes.CFUNCTYPE(None, Handle)(on_client_thread)
        call('post', client.handle, 0, post, None)
        equal([events.get(timeout=DEADLINE_S) for _ in range(5)],
              [OK, OK, CLOSING, CLOSING, 'destroyed'])
        assert exists(client, data + '/result')
        # The caller still owns the item, because the result was not OK.
        call('item_return_wait', item)
        equal(call('queue_count_wait', jobs), 0)
    assert events.empty()


@each_server_if_long
def test_the_lock_can_be_destroyed_during_a_call(s: Server) -> None:
    """The operation is on a protected page, whose signal handler stands in for
    another thread that destroys the handle at this point of the call."""
    libc = ctypes.CDLL(None)
    libc.signal.restype = Handle
    data, page = s.path(), mmap.mmap(-1, mmap.PAGESIZE)
    op = Operation.from_buffer(page)
    op.path = data.encode()
    codes: List[int] = []
    done = ResultFn(lambda _, result: codes.append(result[0].code))

    def on_fault(_: int) -> None:
        call('claim_destroy', lock)
        libc.mprotect(ctypes.byref(op), mmap.PAGESIZE, mmap.PROT_READ)

    with Client(s.hosts) as client:
        lock = create('lock', client.handle, s.path())
        handler = ctypes.CFUNCTYPE(None, ctypes.c_int)(on_fault)
        previous = Handle(libc.signal(signal.SIGSEGV, handler))
        libc.mprotect(ctypes.byref(op), mmap.PAGESIZE, 0)
        code = call('guarded_multi', lock, None, ctypes.byref(op), 1, done,
                    None)
        libc.signal(signal.SIGSEGV, previous)
        equal((code, exists(client, data), codes), (CLOSING, False, []))


@each_server_if_long
def test_an_item_is_finished_together_with_its_result(s: Server) -> None:
    data = s.path()
    with Client(s.hosts) as client:
        lock, jobs = client.claim(s.path()), client.queue(s.path())
        check('claim_acquire_wait', lock, 0)
        check('queue_put_wait', jobs, 'job', 3, 100)
        item = create('queue_take_wait', jobs, 0)
        wrong = Operation(type=SET, path=b'/', version=2 ** 30)
        equal(guarded(lock, item, make(data), wrong),
              (BAD_VERSION, [OK, BAD_VERSION]))
        equal((exists(client, data), call('queue_count_wait', jobs)),
              (False, 1))
        equal(guarded(lock, item, make(data)), (OK, [OK]))
        equal((exists(client, data), call('queue_count_wait', jobs)),
              (True, 0))


@each_server_if_long
def test_a_reconnected_worker_cannot_finish_an_item_that_another_worker_took(
        s: Server) -> None:
    """An operator unlocks the item while the worker is disconnected. The lock
    znode of the successor has the same name and version. The worker gives the
    item up either during the outage, or so early that its request is lost."""
    data = s.path()

    def write_result(item: Handle) -> int:
        while (code := guarded(None, item, make(data))[0]) == CONNECTION_LOSS:
            pass
        if code != OK:
            check('item_return_wait', item)
        return code

    for (give_up, code), in_flight in itertools.product((
            (lambda item: call('item_finish_wait', item), LOST),
            (lambda item: call('item_return_wait', item), OK),
            (write_result, LOST)), (False, True)):
        path = s.path()
        with contextlib.closing(Proxy(s.address)) as proxy, \
                Client(proxy.hosts) as worker, Client(s.hosts) as other, \
                concurrent.futures.ThreadPoolExecutor() as threads:
            jobs = worker.queue(path)
            for _ in range(2):
                check('queue_put_wait', jobs, 'job', 3, 100)
            item, kept = (create('queue_take_wait', jobs, 0) for _ in range(2))
            calls = []
            if in_flight:
                check('sync_wait', worker.handle, '/', None)
                proxy.hold()
                sent = proxy.bytes['up']
                calls.append(threads.submit(give_up, item))
                wait_for(lambda: proxy.bytes['up'] > sent, 'the request')
            proxy.refuse()
            wait_for(lambda: call('state', worker.handle) == CONNECTING,
                     'a lost connection')
            if not in_flight:
                calls.append(threads.submit(give_up, item))
            calls.append(threads.submit(call, 'item_finish_wait', kept))
            s.zk.delete(path + '/taken/' + min(s.children(path + '/taken')))
            successor = create('queue_take_wait', other.queue(path), 0)
            proxy.allow()
            equal([future.result(DEADLINE_S) for future in calls], [code, OK])
            equal(call('item_finish_wait', successor), OK)
            assert not exists(other, data)


@each_server_if_long
def test_a_leader_watch_reports_each_change_of_leader(s: Server) -> None:
    path = s.path() + '/election'
    reports: 'queue.Queue[Any]' = queue.Queue()

    def on_report(_: Any, result: Any) -> None:
        leader = result[0]
        reports.put(leader.code or (
            ctypes.string_at(leader.data, leader.data_len),
            leader.stat[0].czxid_to_mtime[0]))

    def candidate(client: Client, name: bytes) -> Handle:
        return client.recipe(
            'claim_create', 'claim_destroy', path, ctypes.byref(ClaimOptions(
                kind=LEADER, data=name, data_len=len(name))))

    def expect(report: Any) -> None:
        equal(reports.get(timeout=DEADLINE_S), report)

    def token(claim: Handle) -> int:
        return int(call('claim_token', claim))

    proxy = Proxy(s.address)
    with Client(proxy.hosts, timeout_ms=4000) as watcher, \
            Client(s.hosts) as client:
        watcher.recipe('leader_watch_create', 'leader_watch_destroy', path,
                       ResultFn(on_report), None)
        expect(NO_NODE)
        first, second = candidate(client, b'one'), candidate(client, b'two')
        check('claim_acquire_wait', first, 0)
        expect((b'one', token(first)))
        acquired: 'queue.Queue[int]' = queue.Queue()
        done = ctypes.CFUNCTYPE(None, Handle, ctypes.c_int)(
            lambda _, code: acquired.put(code))
        check('claim_acquire', second, -1, done, None)
        s.wait_children(path, 2)
        check('claim_release_wait', first)
        equal(acquired.get(timeout=DEADLINE_S), OK)
        expect((b'two', token(second)))
        proxy.refuse()
        expect(CONNECTION_LOSS)
        proxy.allow()
        expect((b'two', token(second)))
        check('claim_release_wait', second)
        expect(NO_NODE)
    proxy.close()


if __name__ == '__main__':
    named_tests.main(globals())
