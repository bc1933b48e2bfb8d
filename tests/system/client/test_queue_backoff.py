#!/usr/bin/env python3
"""Tests retry delays, items that fail at once, and unreadable items."""

import ctypes
import signal
import time
from typing import Any, List

from kazoo.security import make_digest_acl

from harness import libcorral, named_tests
from harness.checks import equal, wait_for
from harness.claim_servers import each_server, each_server_if_long
from harness.corral_cli import Cli, Follower
from harness.libcorral import (BAD_ARGUMENTS, LOST, NO_AUTH, OK, TIMEOUT,
                               Client, Handle, call, check)
from harness.libcorral_queues import Queue, proxied, start
from harness.libcorral_sessions import expire
from harness.recipe_servers import children

HOUR_MS = 3600000
PRIVATE = [make_digest_acl('a', 'b', all=True)]


def return_ms(item: Handle) -> float:
    started = time.monotonic()
    check('item_return_wait', item)
    # The library's timers have a resolution of one millisecond.
    return (time.monotonic() - started) * 1000 + 1


def fail_two_items(client: Client, queue: Queue) -> None:
    """Makes the next returned item pause the handle of an empty queue."""
    for data in 'xy':
        equal(queue.put(data), OK)
    items = [queue.take(data) for data in 'xy']
    call('interrupt', client.handle)
    for item in items:
        check('item_return_wait', item)
    call('interrupt_clear', client.handle)
    for data in 'xy':
        check('item_fail_wait', queue.take(data))


def start_delay(queue: Queue, item: Handle) -> Any:
    """Returns the item on another thread, and waits until the handle has
    paused. The queue must have no other item."""
    def is_delayed() -> bool:
        equal(queue.take_error(), TIMEOUT)
        return 'retry delay' in libcorral.reason()

    returning = start(call, 'item_return_wait', item)
    wait_for(lambda: start(is_delayed).result(20), 'the delay')
    return returning


@each_server_if_long
def test_the_delay_grows_with_attempts_and_failures(s: Any) -> None:
    with Client(s.hosts) as client:
        queue = Queue(client, s.path(), 'a', retry_delay_ms=30)
        for least in 30, 60, 120, 180:
            assert return_ms(queue.take('a')) >= least
        path = s.path()
        Queue(client, path, 'a')
        for attempt, least in (1, 30), (2, 60), (3, 120):
            queue = Queue(client, path, max_attempts=9, retry_delay_ms=30)
            assert return_ms(queue.take('a', attempt)) >= least


@each_server_if_long
def test_the_delay_is_limited_and_reset_by_a_finish(s: Any) -> None:
    """Without the limit or the reset, the last delay would last for days."""
    with Client(s.hosts) as client:
        queue = Queue(client, s.path(), 'a', retry_delay_ms=1)
        for _ in range(40):
            equal(start(call, 'item_return_wait', queue.take('a')).result(30),
                  OK)
        queue = Queue(client, s.path(), *'aaa', retry_delay_ms=1,
                      retry_delay_max_ms=HOUR_MS)
        for finish in (lambda item: check('item_finish_wait', item),
                       lambda item: check('guarded_multi_wait', None, item,
                                          None, 0, None)):
            for _ in range(25):
                item = queue.take('a')
                call('interrupt', client.handle)
                check('item_return_wait', item)
                call('interrupt_clear', client.handle)
            finish(queue.take('a'))
            equal(start(call, 'item_return_wait', queue.take('a')).result(30),
                  OK)
        for first, most in (-1, 0), (2, 1), (0, -1):
            try:
                Queue(client, '/q', retry_delay_ms=first,
                      retry_delay_max_ms=most)
                raise AssertionError('accepted %d and %d' % (first, most))
            except libcorral.Failed as error:
                equal(error.code, BAD_ARGUMENTS)


@each_server
def test_a_paused_consumer_keeps_its_item_and_takes_no_other(s: Any) -> None:
    for end in 'interrupt', 'destroy', 'expire':
        with proxied(s.address, renew_session=1) as (client, proxy), \
                Client(s.hosts) as other_client:
            path = s.path()
            queue = Queue(client, path, retry_delay_ms=HOUR_MS)
            fail_two_items(client, queue)
            other = Queue(other_client, path, 'a')
            item = queue.take('a')
            taken: List[Handle] = []
            done = ctypes.CFUNCTYPE(
                None, Handle, ctypes.c_int, Handle)(
                    lambda _, code, got: taken.append(Handle(got)))
            check('queue_take', queue.handle, -1, done, None)
            s.wait_children(path + '/waiting', 1)
            returning = start_delay(queue, item)
            s.wait_children(path + '/waiting', 0)
            equal([other.put('b'), other.put('c')], [OK, OK])
            equal([queue.take_error(0), queue.take_error(50)], [TIMEOUT] * 2)
            check('item_finish_wait', other.take('b'))
            equal((returning.done(), taken), (False, []))
            if end == 'interrupt':
                call('interrupt', client.handle)
            elif end == 'destroy':
                call('queue_destroy', client.recipes.pop()[1])
            else:
                proxy.refuse()
                expire(s, client)
                proxy.allow()
            equal(returning.result(30), LOST if end == 'expire' else OK)
            wait_for(lambda: taken, 'the waiting take')
            if end == 'destroy':
                taken = [other.take('a')]
            equal(ctypes.string_at(
                call('item_data', taken[0], None), 1), b'a')
            check('item_finish_wait', taken[0])


@each_server_if_long
def test_the_lost_state_ends_a_delay(s: Any) -> None:
    """Otherwise, the next take would report an empty queue."""
    with proxied(s.address, timeout_ms=4000,
                 renew_session=1) as (client, proxy):
        queue = Queue(client, s.path(), retry_delay_ms=HOUR_MS)
        fail_two_items(client, queue)
        equal(queue.put('a'), OK)
        returning = start_delay(queue, queue.take('a'))
        proxy.refuse()
        equal(returning.result(30), LOST)
        assert queue.take_error(50) != TIMEOUT
        proxy.allow()
        check('item_finish_wait', queue.take('a'))


@each_server
def test_an_item_can_fail_at_once(s: Any) -> None:
    path = s.path()
    with Client(s.hosts) as client:
        queue = Queue(client, path, *'abc', retry_delay_ms=HOUR_MS)
        check('item_fail_wait', queue.take('a'))
        equal(queue.failures, [OK])
        check('item_finish_wait', Queue(client, path + '/failed').take('a'))
        item = queue.take('b')
        s.zk.delete(path + '/taken/entry-007-0000000001')
        wait_for(lambda: not call('item_held', item), 'the loss')
        equal(call('item_fail_wait', item), LOST)
        s.zk.set_acls(path + '/failed/entries', PRIVATE)
        equal(call('item_fail_wait', queue.take('b')), NO_AUTH)
        check('item_finish_wait', queue.take('c'))
        last = Queue(client, s.path(), 'a', max_attempts=1,
                     retry_delay_ms=HOUR_MS)
        check('item_return_wait', last.take('a', 1))
        equal(last.failures, [OK])


def add_private_items(s: Any, path: str, count: int) -> None:
    s.zk.ensure_path(path + '/entries')
    batch = s.zk.transaction()
    for _ in range(count):
        batch.create(path + '/entries/entry-001-', b'x', PRIVATE,
                     sequence=True)
    batch.commit()


@each_server
def test_unreadable_items_are_skipped(s: Any) -> None:
    path = s.path()
    add_private_items(s, path, 20)
    with Client(s.hosts) as client, Client(s.hosts, 'a:b') as owner:
        equal(Queue(client, path, 'a').take_error(), NO_AUTH)
        queue = Queue(client, path, max_attempts=3)
        check('item_finish_wait', queue.take('a', 1))
        equal(queue.failures, [NO_AUTH] * 20)
        equal(queue.take_error(), TIMEOUT)
        waiting = start(queue.take, 'b', 1)
        s.wait_children(path + '/waiting', 1)
        check('item_finish_wait', Queue(owner, path).take('x'))
        equal(queue.put('b'), OK)
        check('item_finish_wait', waiting.result(30))
        add_private_items(s, path, 101)
        equal(queue.take_error(30000), NO_AUTH)


@each_server_if_long
def test_removed_items_do_not_count_as_skipped(s: Any) -> None:
    path = s.path()
    with Client(s.hosts) as client:
        queue = Queue(client, path, skip_unreadable=1)
        for _ in range(2):
            add_private_items(s, path, 70)
            equal(queue.put('a'), OK)
            check('item_finish_wait', queue.take('a'))
            for name in children(s.zk, path + '/entries'):
                s.zk.delete(path + '/entries/' + name)


@each_server_if_long
def test_a_repeating_command_with_attempts_delays_by_default(s: Any) -> None:
    path = s.path()
    s.zk.LockingQueue(path).put(b'[ $CORRAL_ATTEMPT = 2 ]')
    started = time.monotonic()
    Cli(s.hosts)('queue', 'take', '--repeat', '--attempts', '3', '--wait',
                 '0s', path, '--', 'sh', status=121)
    assert time.monotonic() - started >= 5
    equal(children(s.zk, path + '/entries'), [])


@each_server_if_long
def test_the_command_delays_fails_and_skips(s: Any) -> None:
    path, cli = s.path(), Cli(s.hosts)
    take = 'queue', 'take', '--attempts', '3', '--fail-status', '65', path
    patient = *take, '--repeat', '--retry-delay', '1h', '--', 'sh'
    jobs = s.zk.LockingQueue(path)
    jobs.put_all([b'exit 65', b'echo a$CORRAL_ATTEMPT; exit 1', b'echo b'])
    add_private_items(s, path, 1)
    worker = Follower(cli, *patient)
    equal(worker.line(), 'a1')
    equal(len(children(s.zk, path + '/failed/entries')), 1)
    # A signal that arrives before the command has exited releases the item.
    errors = ''
    for line in worker.process.stderr:
        errors += line.decode()
        if 'attempt 1 of 3' in errors:
            break
    worker.end(signal.SIGTERM)
    assert 'skipping item entry-001-' in errors, errors
    s.wait_children(path + '/taken', 0)
    s.zk.delete(path + '/entries/entry-001-0000000003')
    status, out, _ = cli.result(*take, '--repeat', '--wait', '0s',
                                '--retry-delay', '1ms', '--', 'sh')
    equal((status, out.split()), (121, [b'a2', b'a3', b'b']))
    jobs.put_all([b'exit 65', b'echo c; exec sleep 60'])
    cli(*take, '--', 'sh', status=65)
    equal(len(children(s.zk, path + '/failed/entries')), 3)
    # A worker that is stopped during a job returns the item without a delay.
    worker = Follower(cli, *patient)
    equal(worker.line(), 'c')
    worker.end(signal.SIGTERM)
    s.wait_children(path + '/taken', 0)


if __name__ == '__main__':
    named_tests.main(globals())
