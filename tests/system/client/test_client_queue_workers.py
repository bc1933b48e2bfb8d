#!/usr/bin/env python3
"""Tests of queues with many consumers in the C client: the cost of an item,
the tickets that divide the items, stalled consumers, and calls that are
pending when the session is lost.

A "take" is a call that waits for the next item and locks that item. A ticket
is a znode that orders the waiting consumers, so that each consumer chooses a
different item."""

import concurrent.futures
import contextlib
import ctypes
import os
import signal
import socket
import subprocess
import time
from typing import Any, Callable, Iterator, List, Optional, Sequence

from kazoo.security import make_acl, make_digest_acl

from harness import claim_servers, libcorral, named_tests
from harness.checks import equal, wait_for
from harness.claim_servers import Server, each_server, each_server_if_long
from harness.corral_cli import Cli
from harness.example_programs import Program
from harness.kazoo_client import Kazoo
from harness.proxy import Proxy
from harness.queue_consumers import consumer, fill
from harness.recipe_agent import Agent, Call
from harness.recipe_servers import (OK, PATIENT_MS, TIMEOUT, TIMEOUT_MS,
                                    Address, Arm, agent, check, children,
                                    cut_everywhere, on_each, proxied)
from harness.recipe_world import new_world

LOST, CONNECTION_LOSS = 'CORRAL_LOST', 'CORRAL_CONNECTION_LOSS'
# The limit for a delay of at most a second. It is far below the session
# timeout, after which the tickets of a stalled consumer disappear anyway.
STALL_LIMIT_S = 5
# The limit for a timed take during an outage. The client needs twice as long
# to notice a silent connection or to presume that its session is lost.
OUTAGE_LIMIT_S = 10


def tickets(zk: Kazoo, path: str) -> List[str]:
    return [name for name in children(zk, path + '/waiting')
            if name.startswith('take-')]


def start_waiting(client: Agent, zk: Kazoo, path: str,
                  queue: str = '') -> Call:
    """Starts a take without a deadline, and waits until it has a ticket."""
    before = set(tickets(zk, path))
    take = client.start('take', queue or client.make('queue', path), -1)
    wait_for(lambda: set(tickets(zk, path)) - before, 'a ticket')
    return take


def data_of(take: Call, deadline_s: float = 30) -> str:
    code, words = take.result(deadline_s)
    equal(code, OK, 'take')
    return str(words[0].partition('=')[2])


def add_ticket(zk: Kazoo, path: str, acl: Any = None) -> None:
    """Creates the ticket of a consumer that never takes an item."""
    zk.ensure_path(path + '/waiting')
    zk.create(path + '/waiting/take-0123456789abcdef-', acl=acl,
              ephemeral=True, sequence=True)


def put_together(zk: Kazoo, path: str, priorities: Sequence[int]) -> None:
    """Puts items in one transaction. Their data is their index."""
    with zk.transaction() as transaction:
        for index, priority in enumerate(priorities):
            transaction.create('%s/entries/entry-%03d-' % (path, priority),
                               b'%d' % index, sequence=True)


def drain(hosts: str, path: str, workers: int, wait_ms: int = 0) -> List[str]:
    """Finishes items with one session for each worker, until each has timed
    out. Returns the data of the items."""
    def work(queue: libcorral.Handle) -> List[str]:
        finished, item = [], libcorral.Handle()
        while (code := libcorral.call('queue_take_wait', queue, wait_ms,
                                      ctypes.byref(item))) == libcorral.OK:
            size = ctypes.c_size_t()
            data = libcorral.call('item_data', item, ctypes.byref(size))
            finished.append(ctypes.string_at(data, size.value).decode())
            libcorral.check('item_finish_wait', item)
        equal(code, libcorral.TIMEOUT)
        return finished

    libcorral.library.corral_item_data.restype = ctypes.c_void_p
    with contextlib.ExitStack() as stack:
        queues = [stack.enter_context(libcorral.Client(hosts)).queue(path)
                  for _ in range(workers)]
        with concurrent.futures.ThreadPoolExecutor(workers) as pool:
            parts = list(pool.map(work, queues))
    return [data for part in parts for data in part]


def all_items(count: int) -> List[str]:
    return sorted('item%d' % number for number in range(count))


@each_server
def test_requests_per_item_do_not_grow_with_the_workers(s: Server) -> None:
    """A take and a finish need 8 requests. The limit also covers the start and
    the end of the workers. Without tickets, each worker adds 3 requests."""
    path, count = s.path(), 400
    fill(s.address, path, count)
    before = int(s.server.info(30)['Received'])
    equal(sorted(drain(s.hosts, path, 24, 100)), all_items(count))
    cost = (int(s.server.info(30)['Received']) - before) / count
    print('        %.1f requests per item' % cost)
    check(cost < 20, 'an item costs %.1f requests' % cost)
    wait_for(lambda: not tickets(s.zk, path), 'the tickets to be deleted')


@on_each
def test_idle_consumers_send_few_requests(address: Address, zk: Kazoo,
                                          path: str) -> None:
    with consumer(address, path) as first, consumer(address, path) as second:
        for c in first, second:
            start_waiting(c.client, zk, path, c.queue)
        began = time.monotonic()
        before = [sum(c.proxy.requests.values()) for c in (first, second)]
        # The takes need at most 4 more requests before they are idle.
        wait_for(lambda: sum(second.proxy.requests.values()) >= before[1] + 6,
                 'two polls')
        check(time.monotonic() - began > 0.5, 'the consumer polls too often')
        sent = sum(first.proxy.requests.values()) - before[0]
        check(sent <= 4 + (time.monotonic() - began) / 3,
              'the first consumer sent %d requests' % sent)
        for c in first, second:
            c.client.kill()


@on_each
def test_waiting_takes_share_the_items_in_order(address: Address, zk: Kazoo,
                                                path: str) -> None:
    """Each handle has several takes, whose tickets alternate."""
    with agent(address) as a, agent(address) as b:
        handles = [(client, client.make('queue', path)) for client in (a, b)]
        takes = [start_waiting(client, zk, path, queue)
                 for client, queue in handles * 3]
        put_together(zk, path, [100, 200, 100, 5, 100, 200, 100, 5])
        received = [data_of(take) for take in takes]
        equal(sorted(received), sorted('370246'))
        equal(tickets(zk, path), [])
        equal([data_of(a.start('take', handles[0][1], 0)) for _ in range(2)],
              ['1', '5'])


class InterleavingProxy(Proxy):
    """Runs the next action after each listing of the tickets, before the
    server receives any later request. The listing must include a ticket from
    add_ticket()."""

    def __init__(self, target: Address) -> None:
        self.actions: List[Callable[[], object]] = []
        self.withheld: Optional[bytes] = None
        super().__init__(target)

    def _pass(self, data: bytes, sink: socket.socket, way: str) -> bool:
        if way == 'down':
            if self.withheld is not None and b'-0123456789abcdef-' in data:
                self.actions.pop(0)()
                withheld, self.withheld = self.withheld, None
                self._pass(withheld, self.pairs[0][1], 'up')
        elif self.withheld is not None:
            self.withheld += data
            return True
        elif self.actions and b'/waiting\0' in data:
            end = 0
            while end <= data.index(b'/waiting\0'):
                end += 4 + int.from_bytes(data[end:end + 4], 'big')
            data, self.withheld = data[:end], data[end:]
        return super()._pass(data, sink, way)


@on_each
def test_a_consumer_that_locks_an_item_during_a_refresh_is_counted_once(
        address: Address, zk: Kazoo, path: str) -> None:
    """The take must not skip one item for the other consumer's ticket and
    another item for the lock that has replaced the ticket."""
    def take_first_item() -> None:
        put_together(zk, path, [100, 100, 200])
        with zk.transaction() as transaction:
            transaction.create(path + '/taken/entry-100-0000000000')
            transaction.delete(first)

    for name in '/entries', '/taken':
        zk.ensure_path(path + name)
    add_ticket(zk, path)
    add_ticket(zk, path)
    first, second = (path + '/waiting/' + name for name in tickets(zk, path))
    with contextlib.closing(InterleavingProxy(address)) as proxy, \
            Agent(proxy.hosts, PATIENT_MS) as a:
        # Deleting the predecessor causes a second listing. After the first
        # listing, the take would ignore the tickets because they appear old.
        proxy.actions = [lambda: zk.delete(second), take_first_item]
        equal(data_of(a.start('take', a.make('queue', path), -1)), '1')


@on_each
def test_a_take_that_times_out_does_not_affect_other_waiting_takes(
        address: Address, zk: Kazoo, path: str) -> None:
    with agent(address) as a:
        queue = a.make('queue', path)
        take = start_waiting(a, zk, path, queue)
        before = tickets(zk, path)
        equal(a.call('take', queue, 100)[0], TIMEOUT)
        a.ok('count', queue)
        equal(tickets(zk, path), before)
        put_together(zk, path, [100])
        equal(data_of(take), '0')


@contextlib.contextmanager
def suspended(client: Agent) -> Iterator[None]:
    client.process.send_signal(signal.SIGSTOP)
    os.waitid(os.P_PID, client.process.pid, os.WSTOPPED)
    try:
        yield
    finally:
        client.process.send_signal(signal.SIGCONT)


@on_each
def test_suspended_consumers_do_not_withhold_items_from_running_ones(
        address: Address, zk: Kazoo, path: str) -> None:
    with agent(address) as stalled, agent(address) as live:
        late = [start_waiting(stalled, zk, path) for _ in range(10)]
        takes = [start_waiting(live, zk, path) for _ in range(3)]
        with suspended(stalled):
            began = time.monotonic()
            put_together(zk, path, [100] * 3)
            equal(sorted(data_of(take, STALL_LIMIT_S) for take in takes),
                  list('012'))
            print('        delay: %.2f s' % (time.monotonic() - began))
        put_together(zk, path, [100] * 10)
        equal(sorted(data_of(take) for take in late), list('0123456789'))
        wait_for(lambda: not tickets(zk, path), 'the tickets to be deleted')


@on_each
def test_a_busy_consumer_eventually_takes_an_item_that_it_skipped(
        address: Address, zk: Kazoo, path: str) -> None:
    add_ticket(zk, path)
    with consumer(address, path) as c:
        take = start_waiting(c.client, zk, path, c.queue)
        put_together(zk, path, [100] * 1000)
        data = data_of(take)
        end = time.monotonic() + STALL_LIMIT_S
        while data != '0':
            check(time.monotonic() < end, 'the first item is still skipped')
            data, = c.consume()


@on_each
def test_a_slow_consumer_does_not_leave_an_item_for_a_waiter_that_is_gone(
        address: Address, zk: Kazoo, path: str) -> None:
    """The first take meets another consumer, so the second uses a ticket."""
    with agent(address) as a:
        queue = a.make('queue', path)
        take = start_waiting(a, zk, path, queue)
        add_ticket(zk, path)
        other = start_waiting(a, zk, path, queue)
        put_together(zk, path, [100] * 9)
        equal(data_of(take), '0')
        skipped = {'1': '2', '2': '1'}[data_of(other)]
        add_ticket(zk, path)
        for name in tickets(zk, path)[:-1]:
            zk.delete('%s/waiting/%s' % (path, name))
        time.sleep(2)  # the job
        equal(data_of(a.start('take', queue, -1)), skipped)


@on_each
def test_take_does_not_time_out_while_an_item_is_free(
        address: Address, zk: Kazoo, path: str) -> None:
    """Every item is reserved for an earlier ticket."""
    count = 12
    for wait_ms in 0, 1:
        queue = '%s/%d' % (path, wait_ms)
        fill(address, queue, count)
        for _ in range(2 * count):
            add_ticket(zk, queue)
        with agent(address) as a:
            a.wait_for(lambda: 'connected' in a.states, 'a connection')
            handles = [a.make('queue', queue) for _ in range(count // 2)]
            takes = [a.start('take', one, wait_ms) for one in handles * 2]
            equal(sorted(data_of(take) for take in takes), all_items(count))
            equal(a.call('take', handles[0], wait_ms)[0], TIMEOUT)


@on_each
def test_take_times_out_during_a_reconnection(address: Address, zk: Kazoo,
                                              path: str) -> None:
    """A take with a wait_ms of 0 still waits to make its single attempt."""
    fill(address, path, 1)
    with proxied(address) as (a, proxy):
        queue = a.make('queue', path)
        a.ok('count', queue)
        proxy.refuse()
        a.wait_for(lambda: 'connecting' in a.states, 'a lost connection')
        take = a.make('start-take', queue, 0)
        equal(a.call('take', queue, 50, deadline_s=OUTAGE_LIMIT_S)[0],
              CONNECTION_LOSS)
        proxy.allow()
        a.wait_for(lambda: a.told(take), 'the result')
        equal(a.told(take), [[OK, 'item0']])


@on_each
def test_take_times_out_on_a_silent_connection(address: Address, zk: Kazoo,
                                               path: str) -> None:
    fill(address, path, 1)
    with proxied(address) as (a, proxy):
        queue = a.make('queue', path)
        a.ok('count', queue)
        proxy.hold()
        equal(a.call('take', queue, 50, deadline_s=OUTAGE_LIMIT_S)[0],
              CONNECTION_LOSS)
        proxy.allow()
        proxy.cut()
        equal(data_of(a.start('take', queue, 0)), 'item0')


class SlowProxy(Proxy):
    """Delays every reply by delay_s, however many replies are in flight."""

    delay_s = 0.0

    def __init__(self, target: Address) -> None:
        self.sender = concurrent.futures.ThreadPoolExecutor(1)
        super().__init__(target)

    def _pass(self, data: bytes, sink: socket.socket, way: str) -> bool:
        due = time.monotonic() + self.delay_s

        def send() -> None:
            time.sleep(max(0, due - time.monotonic()))
            sink.sendall(data)

        if way == 'up':
            return super()._pass(data, sink, way)
        self.sender.submit(send)
        return True


@each_server_if_long
def test_a_take_with_two_slow_listings_ends_with_a_normal_timeout(
        s: Server) -> None:
    """The first listing started before the deadline, so the take needs a
    second one. Together, they take longer than the limit of two seconds."""
    path = s.path()
    for name in '/entries', '/taken':
        s.zk.ensure_path(path + name)
    with contextlib.closing(SlowProxy(s.address)) as proxy, \
            Agent(proxy.hosts, PATIENT_MS) as a:
        queue = a.make('queue', path)
        a.ok('count', queue)
        proxy.delay_s = 1.1
        equal(a.call('take', queue, 1)[0], TIMEOUT)
        proxy.delay_s = 0


@each_server_if_long
def test_take_times_out_normally_if_queue_creation_is_slow(s: Server) -> None:
    with contextlib.closing(SlowProxy(s.address)) as proxy, \
            Agent(proxy.hosts, PATIENT_MS) as a:
        queue = a.make('queue', s.path())
        a.ok('count', queue)
        proxy.delay_s = 0.4
        equal(a.call('take', queue, 1)[0], TIMEOUT)
        proxy.delay_s = 0


@each_server_if_long
def test_an_outage_fails_the_take_command_but_the_example_worker_retries(
        s: Server) -> None:
    """The command fails, and the example worker tries again."""
    path = s.path()
    with contextlib.closing(Proxy(s.address)) as proxy:
        command = Cli(proxy.hosts).start(
            '--timeout', '30', 'queue', 'take', '--wait', '4s', path,
            stderr=subprocess.DEVNULL)
        with Program('queue', proxy.hosts, path, 'work') as worker:
            wait_for(lambda: len(tickets(s.zk, path)) == 2, 'both to wait')
            proxy.refuse()
            put_together(s.zk, path, [100])
            wait_for(lambda: worker.errors, 'the worker to report the outage')
            equal(command.wait(OUTAGE_LIMIT_S), 7)
            proxy.allow()
            worker.when('^finished')


class TicketLosingProxy(Proxy):
    """Refuses connections instead of passing the first reply with a ticket."""

    def _pass(self, data: bytes, sink: socket.socket, way: str) -> bool:
        if way == 'down' and b'/waiting/take-' in data and not self.cuts:
            self.refuse()
            return False
        return super()._pass(data, sink, way)


@on_each
def test_duplicate_ticket_does_not_change_the_order(address: Address,
                                                    zk: Kazoo,
                                                    path: str) -> None:
    """The consumer also uses a chroot."""
    for name in 'entries', 'taken', 'waiting':
        zk.ensure_path('%s/q/%s' % (path, name))
    with contextlib.closing(TicketLosingProxy(address)) as proxy, \
            Agent(proxy.hosts + path, PATIENT_MS) as a:
        take = a.start('take', a.make('queue', '/q'), -1)
        wait_for(lambda: proxy.cuts, 'the reply to be lost')
        put_together(zk, path + '/q', [100] * 2)
        proxy.allow()
        equal(data_of(take), '0')
        wait_for(lambda: not tickets(zk, path + '/q'),
                 'the tickets to be deleted')


@on_each
def test_second_waiter_survives_a_connection_loss(address: Address, zk: Kazoo,
                                                  path: str) -> None:
    def do(a: Agent, arm: Arm) -> None:
        add_ticket(zk, path)
        other = tickets(zk, path)[0]
        queue = a.make('queue', path)
        arm()
        take = start_waiting(a, zk, path, queue)
        with zk.transaction() as transaction:
            transaction.delete('%s/waiting/%s' % (path, other))
            transaction.create(path + '/entries/entry-100-', b'x',
                               sequence=True)
        equal(data_of(take), 'x')
        a.ok('finish', take.name)
        wait_for(lambda: not tickets(zk, path), 'the tickets to be deleted')
        equal(children(zk, path + '/taken'), [])

    fill(address, path, 1)
    equal(drain('%s:%d' % address, path, 1), ['item0'])
    cut_everywhere(address, do, step=23 if os.environ.get('LONG') else 149)


def test_next_consumer_gets_the_item_after_a_session_expires() -> None:
    with new_world() as world, Kazoo(world.hosts) as zk, \
            Agent(world.hosts) as first, Agent(world.hosts) as second:
        expired = start_waiting(first, zk, '/t')
        owner = zk.exists('/t/waiting/' + tickets(zk, '/t')[0]).ephemeralOwner
        take = start_waiting(second, zk, '/t')
        world.root('session', 'close', hex(owner))
        equal(expired.result()[0], 'CORRAL_SESSION_EXPIRED')
        put_together(zk, '/t', [100])
        equal(data_of(take), '0')
        equal(tickets(zk, '/t'), [])


@on_each
def test_queue_works_with_ticketless_consumers(address: Address, zk: Kazoo,
                                               path: str) -> None:
    """kazoo takes items without tickets. Release 0.4.0 does so too, and waits
    with a lock under `waiting`."""
    def use_kazoo() -> List[str]:
        finished = []
        queue = zk.LockingQueue(path)
        while (data := queue.get(0.3)) is not None:
            check(queue.consume(), 'kazoo could not consume an item')
            finished.append(data.decode())
        return finished

    with zk.Lock(path + '/waiting'):
        with agent(address) as a:
            take = start_waiting(a, zk, path)
            put_together(zk, path, [100])
            equal(data_of(take), '0')
            a.ok('finish', take.name)
        fill(address, path, 100)
        with concurrent.futures.ThreadPoolExecutor() as pool:
            theirs = pool.submit(use_kazoo)
            ours = drain('%s:%d' % address, path, 6)
        equal(sorted(ours + theirs.result()), all_items(100))
        equal(len(children(zk, path + '/waiting')), 1)


@on_each
def test_a_consumer_gets_items_even_if_acls_deny_access_to_tickets(
        address: Address, zk: Kazoo, path: str) -> None:
    """A consumer needs no permission outside of `entries` and `taken`."""
    def allow(*names: str) -> List[Any]:
        return [make_acl('world', 'anyone', admin=True,
                         **dict.fromkeys(names, True))]

    cases = [('', allow('read')), ('/waiting', allow()),
             ('/waiting', allow('create', 'delete')),
             ('/waiting', allow('create', 'read')),
             ('/waiting', allow('create', 'read', 'delete'))]
    for number, (child, acl) in enumerate(cases):
        queue = '%s/%d' % (path, number)
        for name in '/entries', '/taken', child:
            zk.ensure_path(queue + name)
        if child:
            add_ticket(zk, queue, [make_digest_acl('other', 'x', all=True)]
                       if number == len(cases) - 1 else None)
        zk.set_acls(queue + child, acl)
        with consumer(address, queue) as c:
            for _ in range(2):
                before = sum(c.proxy.requests.values())
                take = c.client.start('take', c.queue, -1)
                wait_for(lambda: sum(c.proxy.requests.values()) >= before + 3,
                         'the take to find no item')
                put_together(zk, queue, [100])
                equal(data_of(take, STALL_LIMIT_S), '0')
                c.client.ok('finish', take.name)
            check(sum(c.proxy.requests.values()) < 100, str(c.proxy.requests))


def test_workers_drain_a_queue_despite_a_full_disk_or_quota() -> None:
    """One consumer already has a ticket when the space runs out."""
    for limit in 'fill_quota', 'fill_disk':
        with new_world() as world, Kazoo(world.hosts) as zk, \
                Agent(world.hosts) as a:
            fill(world.server.address, '/t/long', 60)
            fill(world.server.address, '/t/short', 1)
            held = a.start('take', a.make('queue', '/t/short'), 0)
            equal(data_of(held), 'item0')
            take = start_waiting(a, zk, '/t/short')
            getattr(world, limit)()
            a.ok('return', held.name)
            equal(data_of(take), 'item0')
            a.ok('finish', take.name)
            equal(tickets(zk, '/t/short'), [])
            equal(sorted(drain(world.hosts, '/t/long', 6, 50)), all_items(60))


class DeafProxy(Proxy):
    """Can drop the replies while it still forwards the requests."""

    drops_replies = False

    def _pass(self, data: bytes, sink: socket.socket, way: str) -> bool:
        return (way == 'down' and self.drops_replies) or \
            super()._pass(data, sink, way)


def lose_session_with_pending_calls(s: Server) -> None:
    zk, proxy = s.zk, DeafProxy(s.address)
    with contextlib.closing(proxy), Agent(proxy.hosts, TIMEOUT_MS) as a:
        jobs, idle = a.make('queue', '/jobs'), a.make('queue', '/idle')
        held = []
        for data in 'abcd':
            a.ok('put', jobs, data, 100)
            held.append(a.start('take', jobs, 0))
            equal(data_of(held[-1]), data)
        calls = [(start_waiting(a, zk, '/idle', idle), LOST)]
        command = Cli(s.hosts).start(
            '--timeout', '4', 'queue', 'take', '/cli', stdout=subprocess.PIPE,
            text=True)
        wait_for(lambda: tickets(zk, '/cli'), 'the command to wait')

        proxy.drops_replies = True
        calls += [(a.start('put', jobs, 'applied', 100), CONNECTION_LOSS),
                  (a.start('finish', held[0].name), CONNECTION_LOSS)]
        wait_for(lambda: [name[-1] for name in children(zk, '/jobs/entries')]
                 == list('1234'), 'both writes')
        # The session survives, because it cannot expire without a server.
        s.server.kill()
        a.wait_for(lambda: 'connecting' in a.states, 'a lost connection')
        calls += [(a.start('put', jobs, 'queued', 100), LOST),
                  (a.start('put', idle, 'unsent', 100), LOST),
                  (a.start('finish', held[1].name), CONNECTION_LOSS),
                  (a.start('return', held[2].name), LOST),
                  (a.start('take', jobs, 0), LOST)]
        failed_count = (OK, [str(libcorral.CONNECTION_LOSS)])
        equal(a.call('count', jobs), failed_count)
        for call, code in calls:
            equal((call.name, call.result()[0]), (call.name, code))
        a.wait_for(lambda: 'lost' in a.states, 'the loss of the session')
        equal(a.call('put', jobs, 'late', 100)[0], LOST)
        equal(a.call('take', jobs, -1)[0], LOST)
        equal(a.call('return', held[3].name)[0], LOST)
        equal(a.call('count', jobs), failed_count)

        proxy.drops_replies = False
        s.server.start()
        a.wait_for(lambda: a.states[-1] == 'connected', 'a connection', 60)
        a.ok('put', jobs, 'next', 100)
        with Kazoo(s.hosts) as zk:
            wait_for(lambda: not children(zk, '/jobs/taken') and
                     not tickets(zk, '/idle'), 'the cleanup')
        # The finish of b has succeeded in the background.
        equal(drain(s.hosts, '/jobs', 1), ['c', 'd', 'applied', 'next'])
        equal(a.ok('count', idle), ['0'])
        Cli(s.hosts)('queue', 'put', '/cli', 'after')
        equal(command.communicate(timeout=30)[0].strip(), 'after')


def test_calls_return_when_the_session_is_lost() -> None:
    for kind in claim_servers.KINDS if os.environ.get('LONG') else ['corral']:
        with Server(kind) as s:
            lose_session_with_pending_calls(s)


if __name__ == '__main__':
    named_tests.main(globals())
