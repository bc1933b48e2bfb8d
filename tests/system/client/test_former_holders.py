#!/usr/bin/env python3
"""Tests that a client cannot write after one of its locks is gone, until it
has acknowledged the loss."""

import contextlib
import ctypes
import queue
import time
from typing import Any, Callable, Dict

from harness import named_tests
from harness.checks import equal, wait_for
from harness.claim_servers import Server, each_server_if_long
from harness.libcorral import (CONNECTION_LOSS, LOST, OK, Client, CodeFn,
                               Handle, Operation, call, check, create, reason)
from harness.libcorral_sessions import expire
from harness.proxy import MULTIS, Interrupter

LOCK, READ, SEMAPHORE, LEADER = 0, 1, 3, 4
OP_SET = 2
DEADLINE_S = 30


def renew(s: Server, client: Client, proxy: Interrupter) -> None:
    old = client.session
    proxy.refuse()
    expire(s, client)
    proxy.allow()
    wait_for(lambda: client.session not in (old, '0x0') and
             call('sync_wait', client.handle, '/') == OK, 'a new session')


def break_lock(s: Server, claim: Handle, path: str) -> None:
    s.zk.delete(path + '/' + s.children(path)[0])
    wait_for(lambda: not call('claim_held', claim), 'the loss')


def write(client: Client, path: str) -> int:
    return int(call('set_wait', client.handle, path, '1', 1, -1, None))


@each_server_if_long
def test_every_kind_of_write_fails_but_other_calls_continue(s: Server) -> None:
    path, data, jobs = s.path(), s.zk.create(s.path(), b'1'), s.path()
    op = ctypes.byref(Operation(OP_SET, data.encode(), None, 0, -1))
    with contextlib.closing(Interrupter(s.address)) as proxy, \
            Client(proxy.hosts, renew_session=1) as client:
        handle, lock, items = client.handle, client.claim(path), \
            client.queue(jobs)
        for _ in range(2):
            check('queue_put_wait', items, 'job', 3, 100)
        check('claim_acquire_wait', lock, -1)
        renew(s, client, proxy)

        # The library must also be able to create the parents of this lock.
        second = client.claim(s.path() + '/a/b', SEMAPHORE, 1)
        check('claim_acquire_wait', second, -1)
        item = create('queue_take_wait', items, -1)
        before = s.zk.exists(data)
        for name, *args in [
                ('create_wait', handle, data + '/a', '', 0, None, None),
                ('make_path_wait', handle, data + '/a/b'),
                ('set_wait', handle, data, '2', 1, -1, None),
                ('delete_wait', handle, data, -1),
                ('multi_wait', handle, op, 1, None),
                ('guarded_multi_wait', second, None, op, 1, None),
                ('guarded_multi_wait', None, item, op, 1, None),
                ('queue_put_wait', items, 'job', 3, 100),
                ('counter_add_wait', handle, data, 0, 1, None),
                ('delete_tree_wait', handle, data, None),
                ('barrier_raise_wait', handle, data + '/a'),
                ('barrier_lift_wait', handle, data)]:
            equal(call(str(name), *args), LOST, name)
            assert 'the lock %s was lost' % path in reason(), (name, reason())
        equal(s.zk.exists(data), before)

        check('get_wait', handle, data, None, None)
        check('counter_add_wait', handle, data, 0, 0, None)
        check('guarded_multi_wait', None, item, None, 0, None)
        check('item_finish_wait', create('queue_take_wait', items, -1))
        equal(s.children(jobs + '/entries'), [])
        check('claim_release_wait', second)
        equal(write(client, data), LOST)


@each_server_if_long
def test_writes_resume_when_every_loss_is_acknowledged(s: Server) -> None:
    data = s.zk.create(s.path())
    acknowledgments: Dict[int, Callable[[Handle], Any]] = {
        LOCK: lambda claim: call('claim_release', claim, None, None),
        READ: lambda claim: call('claim_release_wait', claim),
        SEMAPHORE: lambda claim: check('claim_acquire', claim, -1, None, None),
        LEADER: lambda claim: check('claim_acquire_wait', claim, -1)}
    with contextlib.closing(Interrupter(s.address)) as proxy, \
            Client(proxy.hosts, renew_session=1) as client:
        for kind, acknowledge in acknowledgments.items():
            path = s.path()
            claim = client.claim(path, kind, 1)
            check('claim_acquire_wait', claim, -1)
            break_lock(s, claim, path)
            equal(write(client, data), LOST)
            acknowledge(claim)
            equal(write(client, data), OK)
            call('claim_release_wait', claim)

        # The locks above have been released, so the renewal ignores them.
        locks = [create('lock', client.handle, s.path()) for _ in range(2)]
        renew(s, client, proxy)
        for lock in locks:
            equal(write(client, data), LOST)
            call('claim_destroy', lock)
        equal(write(client, data), OK)


def test_a_loop_that_repeats_a_rejected_write_does_not_spin() -> None:
    """A slow machine only lowers the number of calls."""
    with Server('corral') as s, Client(s.hosts) as client:
        lock, items = client.claim('/lock'), client.queue('/jobs')
        check('claim_acquire_wait', lock, -1)
        break_lock(s, lock, '/lock')
        for name, *args in [
                ('set_wait', client.handle, '/', '2', 1, -1, None),
                ('queue_put_wait', items, 'job', 3, 100),
                ('counter_add_wait', client.handle, '/count', 0, 1, None)]:
            calls, end = 0, time.monotonic() + 0.2
            while time.monotonic() < end:
                equal(call(str(name), *args), LOST)
                assert 'the lock /lock was lost' in reason(), reason()
                calls += 1
            assert calls < 10, (name, calls)


def test_calls_in_progress_stop_writing_when_the_lock_is_gone() -> None:
    """The outcome of the first put can be unknown."""
    codes: 'queue.SimpleQueue[int]' = queue.SimpleQueue()
    report = CodeFn(lambda _, code: codes.put(code))
    with Server('corral') as s, \
            contextlib.closing(Interrupter(s.address)) as proxy, \
            Client(proxy.hosts, no_replay=1) as client:
        lock, items = client.claim('/lock'), client.queue('/jobs')
        check('claim_acquire_wait', lock, -1)
        check('queue_put_wait', items, 'job', 3, 100)
        proxy.lose(MULTIS, deliver=False)
        check('queue_put', items, 'job', 3, 100, report, None)
        proxy.wait_for_loss()
        for _ in range(300):
            check('queue_put', items, 'job', 3, 100, report, None)
        s.zk.delete('/lock/' + s.children('/lock')[0])
        proxy.allow()
        results = [codes.get(timeout=DEADLINE_S) for _ in range(301)]
        assert results[0] in (OK, CONNECTION_LOSS), results
        equal(results[-1], LOST)
        equal(len(s.children('/jobs/entries')), 1 + results.count(OK))


if __name__ == '__main__':
    named_tests.main(globals())
