#!/usr/bin/env python3
"""Tests the ways in which a queue's consumer saves requests: batches of takes
and finishes, and the delayed watch on a lock."""

import contextlib
import ctypes
import queue
from typing import Any, Callable, Iterator, List, Sequence, Tuple

from kazoo.security import make_digest_acl

from harness import claim_servers, named_tests
from harness.checks import equal
from harness.claim_servers import Server, each_server
from harness.libcorral import (LOST, NO_AUTH, NOT_EMPTY, OK, WAIT_FOREVER,
                               Client, CodeFn, Handle, call, check)
from harness.libcorral_queues import Queue, proxied
from harness.proxy import MULTIS, Pauser
from harness.queue_consumers import UNLOCKED_ENTRIES, CountingProxy, fill
from harness.recipe_world import new_world

GET_DATA, MULTI = 4, 14
ItemFn = ctypes.CFUNCTYPE(None, Handle, ctypes.c_int, Handle)
PostedFn = ctypes.CFUNCTYPE(None, Handle)


def data_of(item: Handle) -> str:
    size = ctypes.c_size_t()
    start = call('item_data', item, ctypes.byref(size))
    return ctypes.string_at(start, size.value).decode()


def entry(number: int) -> str:
    return 'entry-100-%010d' % number


def items(numbers: Sequence[int]) -> List[str]:
    return ['item%d' % number for number in numbers]


class Consumer:
    """Makes its calls on the client's thread, so that they start together."""

    def __init__(self, client: Client, path: str, **options: int) -> None:
        self.client, self.queue = client, Queue(client, path, **options)
        self.results: 'queue.SimpleQueue[Tuple[int, Any]]' = \
            queue.SimpleQueue()
        self.on_item = ItemFn(
            lambda _, code, item: self.results.put((code, Handle(item))))
        self.on_code = CodeFn(
            lambda index, code: self.results.put((index or 0, code)))

    def post(self, action: Callable[[], object]) -> None:
        posted = PostedFn(lambda _: action())
        self.client.recipes.append(('queue_destroy', None, posted))
        call('post', self.client.handle, 0, posted, None)

    def collect(self, count: int) -> List[Tuple[int, Any]]:
        return [self.results.get(timeout=60) for _ in range(count)]

    def start_takes(self, count: int) -> None:
        self.post(lambda: [call('queue_take', self.queue.handle, WAIT_FOREVER,
                                self.on_item, None) for _ in range(count)])

    def collect_items(self, count: int) -> List[Handle]:
        codes, taken = zip(*self.collect(count))
        equal(set(codes), {OK})
        return list(taken)

    def take(self, count: int) -> List[Handle]:
        self.start_takes(count)
        return self.collect_items(count)

    def start_finishes(self, taken: List[Handle]) -> None:
        self.post(lambda: [call('item_finish', item, self.on_code, index)
                           for index, item in enumerate(taken)])

    def collect_codes(self, count: int) -> List[int]:
        return [code for _, code in sorted(self.collect(count))]

    def finish(self, taken: List[Handle]) -> List[int]:
        self.start_finishes(taken)
        return self.collect_codes(len(taken))


def filled(s: Server, count: int) -> str:
    path: str = s.path()
    fill(s.address, path, count)
    s.zk.ensure_path(path + '/taken')
    return path


@contextlib.contextmanager
def counted(s: Server, path: str) -> Iterator[Tuple[Consumer, CountingProxy]]:
    with contextlib.closing(CountingProxy(s.address)) as proxy, \
            Client(proxy.hosts) as client:
        proxy.hidden_opcodes.clear()
        yield Consumer(client, path), proxy


@each_server
def test_pending_takes_and_finishes_share_transactions(s: Server) -> None:
    """There are more takes than one refresh serves."""
    count = 600
    path = filled(s, count + 1)
    with counted(s, path) as (consumer, proxy):
        taken = consumer.take(count)
        equal(list(map(data_of, taken)), items(range(count)))
        equal(consumer.finish(taken), [OK] * count)
        assert proxy.requests[MULTI] <= count / 50, proxy.requests
    equal(s.children(path + '/entries'), [entry(count)])


@each_server
def test_a_failed_lock_does_not_affect_its_batch(s: Server) -> None:
    """After the refresh, items become locked, deleted and unreadable."""
    path = filled(s, 8)
    with contextlib.closing(Pauser(s.address)) as proxy, \
            Client(proxy.hosts) as client:
        consumer = Consumer(client, path)
        proxy.pause_at(b'/taken/entry-')
        consumer.start_takes(6)
        proxy.wait_for_pause()
        s.zk.create(path + '/taken/' + entry(1))
        s.zk.delete(path + '/entries/' + entry(2))
        s.zk.set_acls(path + '/entries/' + entry(4),
                      [make_digest_acl('other', 'x', all=True)])
        proxy.resume()
        results = consumer.collect(6)
        taken = [item for code, item in results if code == OK]
        equal(list(map(data_of, taken))[:3], items([0, 3, 5]))
        equal({code for code, _ in results}, {OK, NO_AUTH})
        equal(consumer.finish(taken), [OK] * len(taken))
        equal(s.children(path + '/taken'), [entry(1)])


@each_server
def test_a_failed_finish_does_not_affect_its_batch(s: Server) -> None:
    path = filled(s, 5)
    with contextlib.closing(Pauser(s.address)) as proxy, \
            Client(proxy.hosts) as client:
        consumer = Consumer(client, path)
        taken = consumer.take(5)
        proxy.pause_at(b'/entries/' + entry(4).encode() + b'\xff')
        consumer.start_finishes(taken)
        proxy.wait_for_pause()
        s.zk.delete(path + '/entries/' + entry(1))
        s.zk.create(path + '/entries/' + entry(3) + '/child')
        proxy.resume()
        equal(consumer.collect_codes(5), [OK, LOST, OK, NOT_EMPTY, OK])
        equal(s.children(path + '/entries'), [entry(3)])
        s.wait_children(path + '/taken', 0)


@each_server
def test_a_close_waits_for_the_finishes_of_a_rejected_batch(s: Server) -> None:
    """The client starts to close before it can receive the rejection."""
    def close() -> None:
        call('queue_destroy', consumer.queue.handle)
        call('close', client.handle)

    def finish_and_close() -> None:
        s.zk.delete(path + '/entries/' + entry(0))
        for index, item in enumerate(taken):
            call('item_finish', item, consumer.on_code, index)
        consumer.post(close)

    path = filled(s, 3)
    client = Client(s.hosts)
    consumer = Consumer(client, path)
    taken = consumer.take(3)
    consumer.post(finish_and_close)
    consumer.collect(3)
    s.wait_children(path + '/taken', 0)
    equal(s.children(path + '/entries'), [])


@each_server
def test_interrupted_batches_are_applied_once(s: Server) -> None:
    for deliver in False, True:
        path = filled(s, 5)
        with proxied(s.address) as (client, proxy):
            consumer = Consumer(client, path)
            proxy.lose(MULTIS, deliver)
            consumer.start_takes(4)
            proxy.wait_for_loss()
            proxy.allow()
            taken = consumer.collect_items(4)
            equal(sorted(map(data_of, taken)), items(range(4)))
            proxy.lose(MULTIS, deliver)
            consumer.start_finishes(taken)
            proxy.wait_for_loss()
            proxy.allow()
            equal(consumer.collect_codes(4), [OK] * 4)
            equal(s.children(path + '/entries'), [entry(4)])
            equal(s.children(path + '/taken'), [])


def test_batches_drain_a_queue_despite_limits() -> None:
    """The third limit is the size of a request."""
    for limit in 'fill_quota', 'fill_disk', None:
        with new_world('' if limit else 'jute.maxbuffer=4096\n') as world, \
                Client(world.hosts) as client:
            consumer = Consumer(client, '/t/q')
            for data in items(range(60)):
                equal(consumer.queue.put(data), OK)
            if limit:
                getattr(world, limit)()
            taken = consumer.take(60)
            equal(sorted(map(data_of, taken)), sorted(items(range(60))))
            equal(consumer.finish(taken), [OK] * 60)


def test_a_short_job_cannot_affect_the_lock_of_a_successor() -> None:
    """The lock is replaced before the take returns."""
    class Thief(CountingProxy):
        def inspect(self, frame: bytes, way: str) -> bytes:
            if way == 'down' and b'item0' in frame:
                s.zk.delete(lock)
                s.zk.create(lock, b'successor')
            return super().inspect(frame, way)

    s = claim_servers.servers('corral')
    for name, code in ('finish', LOST), ('return', OK), ('fail', LOST):
        path = filled(s, 1)
        lock = path + '/taken/' + entry(0)
        with contextlib.closing(Thief(s.address)) as proxy, \
                Client(proxy.hosts) as client:
            item = Queue(client, path).take('item0')
            equal(call('item_%s_wait' % name, item), code, name)
        equal(s.zk.get(lock)[0], b'successor')
        equal(s.children(path + '/entries'), [entry(0)])


def test_a_short_job_needs_no_watch() -> None:
    """A busy machine can delay some of the finishes until the watch is set."""
    s, count = claim_servers.servers('corral'), 40
    with counted(s, filled(s, count)) as (consumer, proxy):
        for data in items(range(count)):
            check('item_finish_wait', consumer.queue.take(data))
        assert proxy.requests[GET_DATA] < 1.5 * count, proxy.requests
        equal(proxy.requests[UNLOCKED_ENTRIES], count)


if __name__ == '__main__':
    named_tests.main(globals())
