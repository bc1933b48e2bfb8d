#!/usr/bin/env python3
"""Tests that a failure or a crash costs only the job that caused it."""

import contextlib
import signal
from typing import Any

from kazoo.security import make_acl

from harness import libcorral, named_tests
from harness.checks import equal, wait_for
from harness.claim_servers import each_server, servers
from harness.corral_cli import Cli, Follower
from harness.libcorral import LOST, OK, TIMEOUT, Client, Handle, call, check
from harness.libcorral_queues import Queue, start
from harness.queue_consumers import CountingProxy
from harness.recipe_servers import children

HOUR_MS = 3600000
FIRST = '/entries/entry-007-0000000000'
EXISTS, GET_ACL = 3, 6


def crash(s: Any, path: str, *items: Handle) -> None:
    """Leaves the queue in the state that an expired session leaves."""
    for name in children(s.zk, path + '/taken'):
        s.zk.delete(path + '/taken/' + name)
    for item in items:
        wait_for(lambda: not call('item_held', item), 'the loss')
        check('item_return_wait', item)


def expect_pause(queue: Queue, cause: str) -> None:
    for wait_ms in 0, 20:
        equal(queue.take_error(wait_ms), TIMEOUT)
        assert cause in libcorral.reason(), libcorral.reason()


@each_server
def test_only_failures_of_several_items_pause_the_handle(s: Any) -> None:
    with Client(s.hosts) as client:
        queue = Queue(client, s.path(), *'abcdef', max_attempts=3,
                      retry_delay_ms=HOUR_MS)
        running = queue.take('a', 1)
        for data in 'bcd':
            check('item_return', queue.take(data, 1), None, None)
        expect_pause(queue, 'retry delay')
        waiting = start(queue.take, 'e', 1)
        check('item_finish_wait', running)
        check('item_return', waiting.result(30), None, None)
        check('item_finish_wait', queue.take('f', 1))


@each_server
def test_failed_last_attempts_pause_the_handle(s: Any) -> None:
    with Client(s.hosts) as client:
        queue = Queue(client, s.path(), *'abcd', max_attempts=1,
                      retry_delay_ms=HOUR_MS)
        for data in 'abc':
            check('item_return', queue.take(data, 1), None, None)
        expect_pause(queue, 'retry delay')
        wait_for(lambda: queue.failures == [OK, OK], 'the moves')


@each_server
def test_max_attempts_enables_the_delay(s: Any) -> None:
    with Client(s.hosts) as client:
        queue = Queue(client, s.path(), *'ab', max_attempts=3)
        check('item_return', queue.take('a', 1), None, None)
        check('item_finish_wait', queue.take('b', 1))


@each_server
def test_a_last_attempt_after_a_crash_runs_alone(s: Any) -> None:
    path = s.path()
    with Client(s.hosts) as client:
        queue = Queue(client, path, *'abcde', max_attempts=3, retry_delay_ms=1)
        crash(s, path, *[queue.take(data, 1) for data in 'abc'])
        items = [queue.take(data, 2) for data in 'abc']
        running = queue.take('d', 1)
        for item in items:
            check('item_return_wait', item)
        expect_pause(queue, 'run alone')
        # A take that has timed out unlocks its item in the background.
        s.wait_children(path + '/taken', 1)
        check('sync_wait', client.handle, path)
        waiting = start(queue.take, 'a', 3)
        s.wait_children(path + '/taken', 2)
        expect_pause(queue, 'run alone')
        check('item_finish_wait', running)
        alone = waiting.result(30)
        waiting = start(queue.take, 'b', 3)
        expect_pause(queue, 'run alone')
        check('item_finish_wait', alone)
        crash(s, path, waiting.result(30))
        check('item_finish_wait', queue.take('c', 3))
        check('item_finish_wait', queue.take('e', 1))
        equal(queue.failures, [OK])


def test_only_a_batch_ends_an_isolation_after_a_minute() -> None:
    named_tests.require_long()
    s = servers('corral')
    with Client(s.hosts) as client:
        def after_crash(path: str) -> Queue:
            queue = Queue(client, path, *'zab', max_attempts=2)
            check('item_finish_wait', queue.take('z', 1))
            crash(s, path, queue.take('a', 1))
            return queue

        threaded, batching = after_crash(s.path()), after_crash(s.path())
        long_job = threaded.take('a', 2)
        waiting = start(threaded.take_error, 65000)
        batching.take('a', 2)
        equal(batching.take_error(120000), OK)
        equal(waiting.result(60), TIMEOUT)
        check('item_finish_wait', long_job)
        check('item_finish_wait', threaded.take('b', 1))


@each_server
def test_a_last_attempt_without_a_crash_does_not_run_alone(s: Any) -> None:
    with Client(s.hosts) as client:
        queue = Queue(client, s.path(), *'ab', max_attempts=2,
                      retry_delay_ms=1)
        check('item_return_wait', queue.take('a', 1))
        for item in queue.take('a', 2), queue.take('b', 1):
            check('item_finish_wait', item)


@each_server
def test_a_release_uses_no_attempt(s: Any) -> None:
    path = s.path()
    with Client(s.hosts) as client:
        queue = Queue(client, path, 'a', max_attempts=3, retry_delay_ms=1)
        for attempt, fail in ((1, lambda it: check('item_return_wait', it)),
                              (2, lambda it: crash(s, path, it)),
                              (3, lambda it: check('item_return_wait', it))):
            for _ in range(5):
                check('item_release_wait', queue.take('a', attempt))
            fail(queue.take('a', attempt))
        equal(queue.failures, [OK])


@each_server
def test_a_return_counts_if_the_client_closes_at_once(s: Any) -> None:
    path = s.path()
    for attempt in 1, 2, 3:
        with Client(s.hosts) as client:
            queue = Queue(client, path, 'a', max_attempts=9)
            check('item_return', queue.take('a', attempt), None, None)


@each_server
def test_a_stopped_command_uses_no_attempt(s: Any) -> None:
    path = s.path()
    s.zk.LockingQueue(path).put(b'echo $CORRAL_ATTEMPT; exec sleep 60')
    for _ in range(3):
        worker = Follower(Cli(s.hosts), 'queue', 'take', '--repeat',
                          '--attempts', '2', path, '--', 'sh')
        equal(worker.line(), '1')
        worker.end(signal.SIGTERM)


@each_server
def test_a_take_leaves_the_entry_unchanged(s: Any) -> None:
    path = s.path()
    with Client(s.hosts) as client:
        queue = Queue(client, path, 'a', max_attempts=3)
        s.zk.set(path + FIRST, b'a')  # An older consumer counts in this way.
        item = queue.take('a', 2)
        stat = s.zk.exists(path + FIRST)
        equal((stat.version, stat.numChildren), (1, 0))
        check('item_finish_wait', item)


def test_a_restored_item_has_all_its_attempts() -> None:
    s = servers('corral')
    cli = Cli(s.hosts)
    for steps in range(1, 7):
        path = s.path()
        with Client(s.hosts) as client:
            Queue(client, path, 'a')
            for _ in range(steps):
                s.zk.delete(s.zk.create(path + FIRST + '/attempt'))
            s.zk.delete(path + FIRST)
            zxid = s.zk.exists(path + '/entries').pzxid
            cli('--auth-file', s.server.data_dir + '/operator.auth', 'undo',
                '--yes', hex(zxid))
            equal(s.zk.exists(path + FIRST).cversion, 2 * steps)
            queue = Queue(client, path, max_attempts=2, retry_delay_ms=1)
            for attempt in 1, 2:
                check('item_return_wait', queue.take('a', attempt))
            equal(queue.failures, [OK])


@each_server
def test_write_permission_suffices_to_count_attempts(s: Any) -> None:
    path = s.path()
    acl = [make_acl('world', 'anyone', read=True, write=True)]
    with Client(s.hosts) as client:
        Queue(client, path, 'a')
        s.zk.set_acls(path + FIRST, acl)
        crash(s, path, Queue(client, path, max_attempts=3).take('a', 1))
        for attempt in 2, 3:
            queue = Queue(client, path, max_attempts=3, retry_delay_ms=1)
            check('item_return_wait', queue.take('a', attempt))
        equal(queue.failures, [OK])


@each_server
def test_a_deleted_item_is_lost(s: Any) -> None:
    for dispose, code in ('item_finish_wait', LOST), ('item_return_wait', OK):
        path = s.path()
        with Client(s.hosts) as client:
            item = Queue(client, path, 'a', max_attempts=3).take('a', 1)
            s.zk.delete(path + FIRST)
            wait_for(lambda: not call('item_held', item), 'the loss')
            equal(call(dispose, item), code)
            s.wait_children(path + '/taken', 0)


def test_an_oversized_move_is_not_repeated() -> None:
    """The second item watches its entry later than the first item would."""
    s = servers('corral')
    path = s.path()
    with Client(s.hosts) as producer:
        Queue(producer, path, 'x' * 5000, 'b')
    with contextlib.closing(CountingProxy(s.address)) as proxy, \
            Client(proxy.hosts, request_size_max=4096) as client:
        queue = Queue(client, path)
        call('item_fail_wait', queue.take('x' * 5000))
        equal(queue.failures, [libcorral.BAD_ARGUMENTS])
        before = proxy.requests.copy()
        item = queue.take('b')
        wait_for(lambda: proxy.requests[EXISTS] > before[EXISTS], 'a watch')
        check('item_finish_wait', item)
        equal(proxy.requests[GET_ACL], before[GET_ACL], 'getACL requests')


if __name__ == '__main__':
    named_tests.main(globals())
