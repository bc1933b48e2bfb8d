#!/usr/bin/env python3
"""Counts the requests and reply bytes of libcorral's recipes with 10 and with
500 participants, and prints the figures for each operation."""

import contextlib
import ctypes
import math
import queue
import socket
import struct
from typing import Any, Callable, Dict, Iterator, List, NamedTuple, Set

from harness import libcorral, named_tests
from harness.checks import equal, wait_for
from harness.claim_servers import Server, servers
from harness.kazoo_client import Kazoo
from harness.libcorral import Client, CodeFn, check
from harness.proxy import Proxy

FEW, MANY = 10, 500
SESSIONS = 4
LONG_QUEUE_MIN = 32
LOCK, READ_LOCK, WRITE_LOCK, SEMAPHORE, LEADER = range(5)
KAZOO, CURATOR, KAZOO_ONLY = range(3)
EXISTS, PING, GET_CHILDREN2 = 3, 11, 12
JOINED, LEFT, MEMBERS_KNOWN = 0, 1, 3


class Cost(NamedTuple):
    requests: float
    reply_bytes: float
    listings: float  # replies that contain at least one name
    round_trips: float  # requests that were sent while no reply was pending


class Meter(Proxy):
    """Counts requests, and the bytes of replies and events. Ignores pings and
    exists requests without a watch, because timers send both."""

    def __init__(self, server: Server) -> None:
        self.buffers: Dict[socket.socket, bytes] = {}
        self.connected: Set[socket.socket] = set()
        self.opcodes: Dict[Any, int] = {}
        self.reset()
        super().__init__(server.address)

    def reset(self) -> None:
        self.requests = self.reply_bytes = self.listings = self.round_trips = 0

    def count(self, frame: bytes, pair: Any, way: str) -> None:
        xid, opcode = struct.unpack_from('>ii', frame)
        if way == 'up':
            if opcode != PING and (opcode != EXISTS or frame[-1]):
                self.round_trips += not self.opcodes
                self.opcodes[pair, xid] = opcode
                self.requests += 1
        elif xid == -1 or (pair, xid) in self.opcodes:
            self.reply_bytes += 4 + len(frame)
            if self.opcodes.pop((pair, xid), None) == GET_CHILDREN2:
                self.listings += any(frame[16:20])

    def _pass(self, data: bytes, sink: socket.socket, way: str) -> bool:
        with self.lock:
            pair = next(pair for pair in self.pairs if sink in pair)
            rest = self.buffers.get(sink, b'') + data
            while len(rest) >= 4 + int.from_bytes(rest[:4], 'big'):
                end = 4 + int.from_bytes(rest[:4], 'big')
                if sink in self.connected:
                    self.count(rest[4:end], pair, way)
                else:
                    self.connected.add(sink)
                    sink.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
                rest = rest[end:]
            self.buffers[sink] = rest
        return super()._pass(data, sink, way)


class Run:
    """Several sessions behind a meter, and a queue of their callbacks."""

    def __init__(self, server: Server) -> None:
        self.server = server
        self.path = server.path()
        self.meter = Meter(server)
        self.clients = [Client(self.meter.hosts) for _ in range(SESSIONS)]
        self.results: 'queue.SimpleQueue[Any]' = queue.SimpleQueue()
        self.done = CodeFn(lambda arg, code: self.results.put((arg, code)))

    def client(self, number: int) -> Client:
        return self.clients[number % SESSIONS]

    def start(self, function: str, handle: libcorral.Handle) -> None:
        check(function, handle, -1, self.done, handle)

    def completed(self) -> libcorral.Handle:
        handle, code = self.results.get(timeout=60)
        equal(code, libcorral.OK)
        return libcorral.Handle(handle)

    def settle(self) -> None:
        """Waits for more round trips than any step of a recipe needs."""
        for _ in range(6):
            for client in self.clients:
                check('exists_wait', client.handle, '/', None, None)

    def measure(self, operations: int, work: Callable[[], None]) -> Cost:
        meter = self.meter
        self.settle()
        meter.reset()
        work()
        self.settle()
        return Cost(meter.requests / operations,
                    meter.reply_bytes / operations,
                    meter.listings / operations,
                    meter.round_trips / operations)


@contextlib.contextmanager
def new_run() -> Iterator[Run]:
    run = Run(servers('corral'))
    with contextlib.ExitStack() as stack:
        stack.callback(run.meter.close)
        for client in run.clients:
            stack.enter_context(client)
        yield run


def compare(what: str, scenario: Callable[[Run, int], Cost]) -> List[Cost]:
    costs = []
    for count in (FEW, MANY):
        with new_run() as run:
            costs.append(scenario(run, count))
        print('        %s, %d participants: %.1f requests, %.0f reply bytes, '
              '%.2f listings' % (what, count, *costs[-1][:3]))
    return costs


def check_constant(what: str, scenario: Callable[[Run, int], Cost],
                   max_requests: float = math.inf) -> None:
    few, many = compare(what, scenario)
    assert few.requests <= max_requests, few
    assert many.requests <= few.requests + 1, (few, many)
    assert many.reply_bytes <= 1.25 * few.reply_bytes, (few, many)


def handoffs(kinds: List[int], leases: int = 0, layout: int = 0,
             warm_up: int = 50) -> Callable[[Run, int], Cost]:
    """Each holder releases the lock and queues again. The first warm_up
    handoffs are not measured."""
    def scenario(run: Run, count: int) -> Cost:
        def rotate(times: int = 50) -> None:
            for _ in range(times):
                holder = run.completed()
                check('claim_release_wait', holder)
                run.start('claim_acquire', holder)

        for number in range(count):
            run.start('claim_acquire', run.client(number).claim(
                run.path, kinds[number % len(kinds)], leases, layout))
        run.settle()
        # The first contenders joined while the queue was short.
        rotate(min(warm_up, 5 * count))
        return run.measure(50, rotate)

    return scenario


def test_lock_handoff_cost_is_constant() -> None:
    check_constant('lock handoff', handoffs([LOCK]), max_requests=7)


def test_an_uncontended_acquisition_needs_few_requests_and_leaves_no_watch(
) -> None:
    def cycle() -> None:
        check('claim_acquire_wait', claim, -1)
        check('claim_release_wait', claim)

    for kind, layout, requests, parents in (
            (LOCK, KAZOO, 5, ['']), (LOCK, CURATOR, 4, ['']),
            (LEADER, KAZOO, 4, ['']), (READ_LOCK, KAZOO, 4, ['']),
            (SEMAPHORE, KAZOO, 9, ['', '-__lock__']),
            (SEMAPHORE, CURATOR, 8, ['/locks', '/leases'])):
        with new_run() as run:
            for parent in parents:
                run.server.zk.ensure_path(run.path + parent)
            claim = run.client(0).claim(run.path, kind, 1, layout)
            cycle()
            equal(run.measure(1, cycle).requests, requests, (kind, layout))
            wait_for(lambda: run.server.server.metrics()['zk_watch_count'] ==
                     '0', 'the server to drop the watches')


def test_joining_a_short_queue_needs_two_round_trips() -> None:
    with new_run() as run:
        holder, waiter = (run.client(n).claim(run.path) for n in range(2))
        check('claim_acquire_wait', holder, -1)
        cost = run.measure(1, lambda: run.start('claim_acquire', waiter))
    assert cost.round_trips <= 2 and cost.listings == 1, cost


def test_a_handover_among_ten_contenders_needs_one_round_trip() -> None:
    """The release is one round trip, and a listing would be a second. Only the
    first holder, which saw no other contender, omits the handover. The
    fast_handover field makes no difference."""
    def drain() -> None:
        for _ in range(FEW - 1):
            check('claim_release_wait', run.completed())
        run.completed()

    for kind, layout in (LOCK, 0), (LOCK, 1), (LEADER, 0), (WRITE_LOCK, 0):
        with new_run() as run:
            for number in range(FEW):
                run.start('claim_acquire', run.client(number).claim(
                    run.path, kind, layout=layout,
                    fast_handover=number % 3 == 0))
                run.settle()
            cost = run.measure(FEW - 1, drain)
        assert 1 + cost.listings <= 1.2, (kind, layout, cost)


def test_a_release_without_a_handover_is_seen_as_a_deletion() -> None:
    """The write of a handover consumes one-shot watches. The holder must omit
    it if the lock was free, or if the successor could be a LeaderLatch."""
    events: 'queue.SimpleQueue[Any]' = queue.SimpleQueue()
    for kind, layout, count in ((LOCK, KAZOO, 1), (LOCK, CURATOR, 1),
                                (LEADER, KAZOO, 1), (WRITE_LOCK, KAZOO, 1),
                                (LEADER, CURATOR, 3)):
        with new_run() as run, Kazoo(run.server.hosts) as watcher:
            for number in range(count):
                run.start('claim_acquire', run.client(number).claim(
                    run.path, kind, layout=layout))
                run.settle()
            names = watcher.get_children(run.path)
            assert len(names) >= count, names
            for name in names:
                assert watcher.exists(run.path + '/' + name, events.put)
            for _ in range(count):
                check('claim_release_wait', run.completed())
            equal({events.get(timeout=60).type for _ in names}, {'DELETED'})


def test_handoff_cost_is_constant_with_mixed_layouts() -> None:
    """Contenders with a pair of znodes alternate with contenders that have one
    znode. The latter list the queue only to join it."""
    def scenario(run: Run, count: int) -> Cost:
        def hand_over() -> None:
            for _ in range(FEW - 2):
                check('claim_release_wait', run.completed())

        def join(client: Client, layout: int) -> None:
            run.start('claim_acquire', client.claim(run.path, layout=layout))

        # Join slowly at first, so that the client learns the queue's length.
        for number in range(count):
            join(run.client(0), KAZOO_ONLY * (number % 2))
            if number < 2 * LONG_QUEUE_MIN:
                run.settle()
        run.settle()
        if count == MANY:
            equal(run.measure(1, lambda: join(run.client(0), 0)).listings, 0)
            for _ in range(2 * LONG_QUEUE_MIN):
                check('claim_release_wait', run.completed())
        return run.measure(FEW - 2, hand_over)

    check_constant('mixed handoff', scenario)


def test_election_handoff_cost_is_constant() -> None:
    check_constant('election', handoffs([LEADER]), max_requests=6)


def test_curator_election_cost_is_constant_after_the_first_term() -> None:
    """A candidate with a unique name receives no handover, because the leader
    cannot distinguish that candidate from Curator's LeaderLatch."""
    _, many = compare('first term', handoffs([LEADER], layout=1))
    assert many.listings <= 1, many
    check_constant('later term',
                   handoffs([LEADER], layout=1, warm_up=MANY + 1))


def test_semaphore_handoff_cost_is_constant() -> None:
    check_constant('semaphore handoff', handoffs([SEMAPHORE], leases=1))


def test_semaphore_cost_is_independent_of_the_holder_count() -> None:
    def scenario(run: Run, count: int) -> Cost:
        def cycle() -> None:
            check('claim_release_wait', holder)
            check('claim_acquire_wait', holder, -1)

        for number in range(count):
            holder = run.client(number).claim(run.path, SEMAPHORE, count)
            check('claim_acquire_wait', holder, -1)
        return run.measure(1, cycle)

    check_constant('semaphore with a free lease', scenario)


def test_readers_get_the_lock_from_a_writer_without_listing_the_queue(
) -> None:
    """Only the readers that joined a short queue list the queue again."""
    def scenario(run: Run, count: int) -> Cost:
        def release() -> None:
            check('claim_release_wait', writer)
            for _ in range(count):
                run.completed()

        first, writer = (run.client(0).claim(run.path, WRITE_LOCK)
                         for _ in range(2))
        check('claim_acquire_wait', first, -1)
        run.start('claim_acquire', writer)
        run.settle()
        for number in range(count):
            run.start('claim_acquire',
                      run.client(number).claim(run.path, READ_LOCK))
            if number < LONG_QUEUE_MIN:
                run.settle()
        run.settle()
        check('claim_release_wait', first)
        run.completed()
        return run.measure(count, release)

    _, many = compare('reader admitted', scenario)
    assert many.listings * MANY < LONG_QUEUE_MIN, many


def test_read_write_handoff_needs_fewer_than_two_listings() -> None:
    """A contender next to a reader still lists the queue."""
    _, many = compare('read-write lock', handoffs([READ_LOCK, WRITE_LOCK]))
    assert many.listings < 2, many


def create_members(run: Run, parent: str, count: int) -> None:
    zk = run.server.zk
    zk.ensure_path(parent)
    for result in [zk.create_async(parent + '/m__lock__', sequence=True)
                   for _ in range(count)]:
        result.get()


def test_group_change_cost_is_constant() -> None:
    def scenario(run: Run, count: int) -> Cost:
        def join_and_leave() -> None:
            node = run.server.zk.create(run.path + '/new', ephemeral=True)
            equal(run.results.get(timeout=60), JOINED)
            run.server.zk.delete(node)
            equal(run.results.get(timeout=60), LEFT)

        create_members(run, run.path, count)
        run.client(0).recipe(
            'group_subscribe', 'group_destroy', run.path,
            libcorral.ChangeFn(lambda _, change: run.results.put(change)),
            None, None)
        while run.results.get(timeout=60) != MEMBERS_KNOWN:
            pass
        return run.measure(2, join_and_leave)

    check_constant('group change', scenario)


def test_partition_membership_change_cost_is_constant() -> None:
    def scenario(run: Run, count: int) -> Cost:
        def join_and_leave() -> None:
            node = run.server.zk.create(members + '/n__lock__', sequence=True)
            run.settle()
            run.server.zk.delete(node)

        members = run.path + '/members'
        options = libcorral.PartitionOptions(
            count=1, changed=libcorral.ChangeFn(lambda *_: None))
        create_members(run, members, count - 1)
        run.client(0).recipe('partition_join', 'partition_leave', run.path,
                             ctypes.byref(options))
        wait_for(lambda: len(run.server.children(members)) == count, 'a join')
        return run.measure(2, join_and_leave)

    check_constant('partition membership change', scenario)


def test_double_barrier_cost_per_member_is_bounded() -> None:
    leaving = {}

    def scenario(run: Run, count: int) -> Cost:
        def call_all(function: str) -> None:
            for member in members[:-1]:
                run.start(function, member)
            run.settle()
            run.start(function, members[-1])
            for _ in members:
                run.completed()

        run.server.zk.create(run.path)
        members = [run.client(number).recipe(
            'double_barrier_create', 'double_barrier_destroy', run.path, count)
            for number in range(count)]
        cost = run.measure(count, lambda: call_all('double_barrier_enter'))
        leaving[count] = run.measure(
            count, lambda: call_all('double_barrier_leave'))
        return cost

    try:
        check_constant('barrier entry', scenario)
    finally:
        _, many = compare('barrier exit', lambda _, count: leaving[count])
    assert many.listings < 1.5, many


def test_pending_additions_do_not_compete() -> None:
    def scenario(run: Run, count: int) -> Cost:
        def add_all() -> None:
            for _ in range(count):
                check('counter_add', run.client(0).handle, run.path, 0,
                      ctypes.c_int64(1), added, None)
            equal(sorted(run.results.get(timeout=60) for _ in range(count)),
                  [(libcorral.OK, n + 1) for n in range(count)])

        added = ctypes.CFUNCTYPE(
            None, libcorral.Handle, ctypes.c_int, ctypes.c_int64)(
                lambda _, code, value: run.results.put((code, value)))
        return run.measure(count, add_all)

    check_constant('counter addition', scenario)


if __name__ == '__main__':
    named_tests.main(globals())
