#!/usr/bin/env python3
"""Tests corral_lock_timed(), CORRAL_WAIT_FOREVER in every function that takes
a time limit, and the memory that a time limit uses."""

import concurrent.futures
import contextlib
import ctypes
import queue
from typing import Any

from harness import libcorral, named_tests
from harness.checks import equal, wait_for
from harness.claim_servers import Server, each_server_if_long, servers
from harness.libcorral import (BAD_ARGUMENTS, LOST, OK, TIMEOUT, WAIT_FOREVER,
                               Client, Handle, call, check, create)
from harness.proxy import Proxy

THREADS = concurrent.futures.ThreadPoolExecutor()
DEADLINE_S = 60


class FollowOptions(ctypes.Structure):
    _fields_ = [('id_to_arg', ctypes.c_int64 * 5), ('mark_ms', ctypes.c_int),
                ('wait_ms', ctypes.c_int)]


class HistoryOptions(ctypes.Structure):
    _fields_ = [('question', ctypes.c_int), ('moment', ctypes.c_int),
                ('at_to_next', ctypes.c_int64 * 7), ('limit', ctypes.c_int),
                ('wait_ms', ctypes.c_int)]


class MallocInfo(ctypes.Structure):
    """glibc's struct mallinfo2."""
    _fields_ = [('arena_to_fsmblks', ctypes.c_size_t * 7),
                ('uordblks', ctypes.c_size_t),
                ('fordblks_to_keepcost', ctypes.c_size_t * 2)]


def allocated_bytes() -> int:
    mallinfo2 = ctypes.CDLL(None).mallinfo2
    mallinfo2.restype = MallocInfo
    return int(mallinfo2().uordblks)


def start(name: str, *args: Any) -> Any:
    """Calls a blocking function on another thread, and returns a future."""
    return THREADS.submit(call, name, *args)


@each_server_if_long
def test_a_timed_lock_times_out_unless_the_limit_is_wait_forever(
        s: Server) -> None:
    path, lock = s.path(), Handle(1)
    with Client(s.hosts) as first, Client(s.hosts) as second:
        held = create('lock_timed', first.handle, path, 0, None, None)
        for wait_ms in (0, 20):
            equal(call('lock_timed', second.handle, path, wait_ms, None, None,
                       ctypes.byref(lock)), TIMEOUT)
            equal(lock.value, None)
            s.wait_children(path, 1)
        waiting = start('lock_timed', second.handle, path, WAIT_FOREVER, None,
                        None, ctypes.byref(lock))
        s.wait_children(path, 2)
        assert not waiting.done()
        equal(call('unlock', held), OK)
        equal(waiting.result(DEADLINE_S), OK)
        equal(call('unlock', lock), OK)


@each_server_if_long
def test_a_timed_lock_reports_its_loss_but_not_a_revocation_request(
        s: Server) -> None:
    path = s.path()
    events: 'queue.Queue[Any]' = queue.Queue()
    lost = libcorral.CodeFn(lambda arg, code: events.put((arg, code)))
    with Client(s.hosts) as client:
        lock = create('lock_timed', client.handle, path, 30000, lost, 42)
        check('claim_revoke_wait', client.handle, path)
        # The holder reads its znode before the second round trip completes.
        for _ in range(2):
            check('sync_wait', client.handle, path)
        assert call('claim_held', lock)
        s.zk.delete(path + '/' + s.children(path)[0])
        equal(events.get(timeout=DEADLINE_S), (42, LOST))
        equal(call('unlock', lock), LOST)
    assert events.empty()


@each_server_if_long
def test_connect_can_wait_without_a_time_limit(s: Server) -> None:
    opened, connected = Handle(), Handle()
    with contextlib.closing(Proxy(s.address)) as proxy:
        proxy.refuse()
        options = libcorral.Options(proxy.hosts.encode(), 100)
        check('open', ctypes.byref(options), ctypes.byref(opened))
        calls = [start('connect_wait', opened, WAIT_FOREVER),
                 start('connect', proxy.hosts, WAIT_FOREVER,
                       ctypes.byref(connected))]
        # Other negative values keep the meaning that they have in 0.3.0.
        equal(call('connect_wait', opened, -1), TIMEOUT)
        equal(call('connect', proxy.hosts, -1, ctypes.byref(Handle())),
              BAD_ARGUMENTS)
        # This wait outlasts the session timeout of the client.
        equal(call('connect_wait', opened, 300), TIMEOUT)
        assert not any(pending.done() for pending in calls)
        proxy.allow()
        equal([pending.result(DEADLINE_S) for pending in calls], [OK, OK])
        equal(call('timeout_ms', connected), 10000)
        call('close', opened)
        call('close', connected)


@each_server_if_long
def test_waiting_recipes_accept_wait_forever_as_their_time_limit(
        s: Server) -> None:
    gate, jobs, group, pair = (s.path() for _ in range(4))
    item = Handle()
    s.zk.create(gate)
    s.zk.create(group + '/name', ephemeral=True, makepath=True)
    with Client(s.hosts) as client:
        member = client.recipe('member_join', 'member_leave', group, 'name',
                               '', 0, None, None)
        first, second = (
            client.recipe('double_barrier_create', 'double_barrier_destroy',
                          pair, 2) for _ in range(2))
        calls = [start('barrier_wait', client.handle, gate, WAIT_FOREVER),
                 start('queue_take_wait', client.queue(jobs), WAIT_FOREVER,
                       ctypes.byref(item)),
                 start('member_wait', member, WAIT_FOREVER),
                 start('double_barrier_enter_wait', first, WAIT_FOREVER)]
        wait_for(lambda: s.children(pair), 'the first member to enter')
        equal(call('barrier_wait', client.handle, gate, 50), TIMEOUT)
        assert not any(pending.done() for pending in calls)
        s.zk.delete(gate)
        s.zk.delete(group + '/name')
        check('queue_put_wait', client.queue(jobs), 'job', 3, 100)
        check('double_barrier_enter_wait', second, WAIT_FOREVER)
        equal([pending.result(DEADLINE_S) for pending in calls], [OK] * 4)
        check('item_finish_wait', item)
        leaving = start('double_barrier_leave_wait', first, WAIT_FOREVER)
        check('double_barrier_leave_wait', second, WAIT_FOREVER)
        equal(leaving.result(DEADLINE_S), OK)
        cache = client.recipe('cache_create', 'cache_destroy', jobs, None,
                              None)
        check('cache_wait', cache, WAIT_FOREVER)


def test_history_options_accept_wait_forever() -> None:
    with Client(servers('corral').hosts) as client:
        for wait_ms, code in ((WAIT_FOREVER, OK), (-1, BAD_ARGUMENTS)):
            query = HistoryOptions(question=1, wait_ms=wait_ms)
            equal(call('history_wait', client.handle, '/', ctypes.byref(query),
                       None), code, libcorral.reason())
        feed = client.recipe('follow', 'follow_stop', '/',
                             ctypes.byref(FollowOptions(wait_ms=WAIT_FOREVER)))
        create('follow_next', feed, WAIT_FOREVER)
        equal(call('follow', client.handle, '/',
                   ctypes.byref(FollowOptions(wait_ms=-1)),
                   ctypes.byref(Handle())), BAD_ARGUMENTS)


def test_completed_calls_release_their_timer_memory() -> None:
    hour_ms, count = 3600000, 500
    s = servers('corral')
    path = s.path()
    with Client(s.hosts) as client:
        def load_cache() -> None:
            cache = create('cache_create', client.handle, path, None, None)
            check('cache_wait', cache, hour_ms)
            call('cache_destroy', cache)

        def pass_barrier() -> None:
            check('barrier_wait', client.handle, path, hour_ms)

        for use in load_cache, pass_barrier:
            use()
            before = allocated_bytes()
            for _ in range(count):
                use()
            kept = (allocated_bytes() - before) // count
            assert kept < 100, '%s keeps %d bytes' % (use.__name__, kept)


if __name__ == '__main__':
    named_tests.main(globals())
