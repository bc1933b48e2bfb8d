#!/usr/bin/env python3
"""Tests the queues of the C client: the order of items, sharing a queue with
kazoo, connection losses during an operation, consumer crashes, session
expiration and leader failures."""

import contextlib
import threading
import time
from typing import Callable, List, Tuple

from kazoo.client import KazooClient

from harness import ensemble, named_tests
from harness.checks import equal, wait_for
from harness.proxy import MULTIS, Interrupter
from harness.recipe_agent import Agent
from harness.recipe_servers import (OK, TIMEOUT, TIMEOUT_MS, Address, Arm,
                                    agent, check, children, cut_everywhere,
                                    kinds, on_each, pressed, proxied)


def take(a: Agent, queue: str, wait_ms: int = 5000) -> Tuple[str, str]:
    """Takes an item, and returns its handle and its data."""
    call = a.start('take', queue, wait_ms)
    code, words = call.result()
    equal(code, OK, 'take')
    return call.name, words[0].partition('=')[2]


def contents(zk: KazooClient, path: str) -> List[str]:
    """Returns the data of the items in queue order."""
    return [zk.get('%s/entries/%s' % (path, name))[0].decode()
            for name in children(zk, path + '/entries')]


@on_each
def test_queue_orders_by_priority_then_fifo(address: Address, zk: KazooClient,
                                            path: str) -> None:
    with agent(address) as a:
        queue = a.make('queue', path)
        equal(a.call('take', queue, 0)[0], TIMEOUT, 'empty')
        for text in ('b1', 'b2', 'b3'):
            a.ok('put', queue, text, 100)
        a.ok('put', queue, 'a1', 5)
        a.ok('put', queue, 'c1', 999)
        a.ok('put', queue, '-', 999)
        equal(a.ok('count', queue), ['6'])
        equal(a.call('put', queue, 'x', 1000)[0], 'CORRAL_BAD_ARGUMENTS')
        order = []
        for _ in range(6):
            item, data = take(a, queue)
            equal(a.ok('held', item), ['yes'])
            order.append(data)
            a.ok('finish', item)
        equal(order, ['a1', 'b1', 'b2', 'b3', 'c1', ''])
        equal(a.ok('count', queue), ['0'])
        equal(children(zk, path + '/taken'), [], 'marks')


@on_each
def test_queue_item_has_one_consumer_at_a_time(
        address: Address, zk: KazooClient, path: str) -> None:
    with agent(address) as a, agent(address) as b:
        qa, qb = a.make('queue', path), b.make('queue', path)
        a.ok('put', qa, 'one', 100)
        item, _ = take(a, qa)
        equal(b.call('take', qb, 0)[0], TIMEOUT)
        equal(b.ok('count', qb), ['1'])
        a.ok('return', item)
        item, data = take(b, qb)
        equal(data, 'one')
        waiting = a.start('take', qa, 10000)
        b.ok('return', item)
        equal(waiting.result()[0], OK)
        a.ok('finish', waiting.name)
        equal(children(zk, path + '/entries'), [])


@on_each
def test_queue_take_waits_or_times_out(address: Address, zk: KazooClient,
                                       path: str) -> None:
    with agent(address) as a, agent(address) as b:
        qa, qb = a.make('queue', path), b.make('queue', path)
        began = time.monotonic()
        equal(a.call('take', qa, 300)[0], TIMEOUT)
        check(0.25 < time.monotonic() - began < 3, 'the time was not kept')
        waiting = [a.start('take', qa, 20000) for _ in range(3)] + \
            [b.start('take', qb, 20000) for _ in range(3)]
        wait_for(lambda: len(children(zk, path + '/waiting')) == 6,
                 'a ticket for each take')
        for i in range(6):
            zk.create(path + '/entries/entry-100-', b'%d' % i, sequence=True)
        got = []
        for call in waiting:
            code, words = call.result()
            equal(code, OK)
            got.append(words[0].partition('=')[2])
            call.agent.ok('finish', call.name)
        equal(sorted(got), list('012345'))
        wait_for(lambda: not children(zk, path + '/waiting'),
                 'the line to be empty')


@on_each
def test_queue_interoperates_with_kazoo(address: Address, zk: KazooClient,
                                        path: str) -> None:
    theirs = zk.LockingQueue(path)
    with agent(address) as a:
        ours = a.make('queue', path)
        theirs.put(b'k1', 100)
        a.ok('put', ours, 'c1', 100)
        theirs.put(b'k0', 50)
        equal(theirs.get(5), b'k0')
        check(theirs.holds_lock(), 'kazoo does not hold')
        item, data = take(a, ours)
        equal(data, 'k1')
        check(theirs.consume(), 'kazoo could not consume')
        a.ok('finish', item)
        equal(theirs.get(5), b'c1')
        equal(a.call('take', ours, 0)[0], TIMEOUT)
        check(theirs.release(), 'kazoo could not release')
        item, data = take(a, ours)
        equal(data, 'c1')
        equal(theirs.get(0.2), None)
        waiting = a.start('take', ours, 20000)
        theirs.put_all([b'k2', b'k3'])
        equal(waiting.result()[0], OK)
        a.ok('finish', item)
        a.ok('finish', waiting.name)
        equal(len(theirs), 1)


@on_each
def test_item_of_a_killed_consumer_is_redelivered(
        address: Address, zk: KazooClient, path: str) -> None:
    with agent(address) as a:
        queue = a.make('queue', path)
        a.ok('put', queue, 'one', 100)
        with agent(address, TIMEOUT_MS) as dies:
            item, _ = take(dies, dies.make('queue', path))
            equal(a.call('take', queue, 0)[0], TIMEOUT)
            dies.kill()
        item, data = take(a, queue, 20000)
        equal(data, 'one')
        a.ok('finish', item)


@on_each
def test_an_item_cannot_be_finished_after_the_session_expires(
        address: Address, zk: KazooClient, path: str) -> None:
    with proxied(address, TIMEOUT_MS) as (a, proxy), agent(address) as b:
        qa, qb = a.make('queue', path), b.make('queue', path)
        b.ok('put', qb, 'one', 100)
        item, _ = take(a, qa)
        proxy.refuse()
        a.wait_for(lambda: 'lost' in a.states, 'lost')
        equal(a.ok('held', item), ['no'])
        other, data = take(b, qb, 20000)
        equal(data, 'one')
        b.ok('finish', other)
        proxy.allow()
        a.wait_for(lambda: 'expired' in a.states, 'expired')
        equal(a.call('finish', item)[0], 'CORRAL_LOST')
        equal(a.call('take', qa, 5000)[0], 'CORRAL_SESSION_EXPIRED')
        equal(a.call('put', qa, 'x', 100)[0], 'CORRAL_SESSION_EXPIRED')


@on_each
def test_a_consumer_loses_its_item_if_the_lock_znode_is_deleted(
        address: Address, zk: KazooClient, path: str) -> None:
    with agent(address) as a:
        queue = a.make('queue', path)
        a.ok('put', queue, 'one', 100)
        item, _ = take(a, queue)
        zk.delete('%s/taken/%s' % (path, children(zk, path + '/taken')[0]))
        wait_for(lambda: a.ok('held', item) == ['no'], 'the mark to be missed')
        again, _ = take(a, queue)
        equal(a.call('finish', item)[0], 'CORRAL_LOST')
        equal(a.ok('held', again), ['yes'])
        a.ok('finish', again)


@on_each
def test_a_disconnected_consumer_loses_an_item_that_another_one_locks(
        address: Address, zk: KazooClient, path: str) -> None:
    """The item's lock is deleted, and another consumer takes the item, while
    the first consumer is disconnected."""
    with proxied(address, 20000) as (a, proxy), agent(address) as b:
        qa, qb = a.make('queue', path), b.make('queue', path)
        b.ok('put', qb, 'one', 100)
        item, _ = take(a, qa)
        equal(a.ok('held', item), ['yes'])
        proxy.refuse()
        a.wait_for(lambda: 'connecting' in a.states, 'a lost connection')
        zk.delete('%s/taken/%s' % (path, children(zk, path + '/taken')[0]))
        other, _ = take(b, qb)
        proxy.allow()
        wait_for(lambda: a.ok('held', item) == ['no'], 'the mark to be missed')
        equal(a.call('finish', item)[0], 'CORRAL_LOST')
        equal(b.ok('held', other), ['yes'])
        b.ok('finish', other)


@on_each
def test_an_interrupted_take_does_not_adopt_the_lock_of_a_successor(
        address: Address, zk: KazooClient, path: str) -> None:
    with contextlib.closing(Interrupter(address)) as proxy, \
            agent(proxy.address) as a, agent(address) as b:
        qa, qb = a.make('queue', path), b.make('queue', path)
        b.ok('put', qb, 'first', 100)
        a.ok('finish', take(a, qa)[0])  # This creates the parent of the locks.
        b.ok('put', qb, 'contested', 100)
        proxy.lose(MULTIS, deliver=True)
        taking = a.start('take', qa, 20000)
        proxy.wait_for_loss()
        zk.delete('%s/taken/%s' % (path, children(zk, path + '/taken')[0]))
        other, _ = take(b, qb)
        b.ok('put', qb, 'last', 100)
        proxy.allow()
        code, words = taking.result()
        equal((code, words[0].partition('=')[2]), (OK, 'last'))
        b.ok('finish', other)


@on_each
def test_interrupted_put_is_applied_once(address: Address, zk: KazooClient,
                                         path: str) -> None:
    wanted: List[str] = []

    def do(a: Agent, arm: Arm) -> None:
        wanted.append('item%d' % len(wanted))
        arm()
        a.ok('put', a.make('queue', path), wanted[-1], 100)

    cut_everywhere(address, do)
    equal(contents(zk, path), wanted)


@on_each
def test_interrupted_batch_put_is_applied_once(
        address: Address, zk: KazooClient, path: str) -> None:
    wanted: List[str] = []

    def do(a: Agent, arm: Arm) -> None:
        queue = a.make('queue', path)
        prefix = 'run%d-' % len(wanted)
        wanted.extend([prefix] + [prefix + str(i) for i in range(250)])
        a.ok('put', queue, prefix, 100)
        arm()
        equal(a.ok('put-many', queue, prefix, 250, 100), ['0'])

    cut_everywhere(address, do, step=1511)
    equal(contents(zk, path), wanted)


@on_each
def test_take_survives_a_connection_loss(address: Address, zk: KazooClient,
                                         path: str) -> None:
    number = [0]
    zk.ensure_path(path + '/entries')
    zk.ensure_path(path + '/taken')

    def do(a: Agent, arm: Arm) -> None:
        queue = a.make('queue', path)
        number[0] += 1
        zk.create(path + '/entries/entry-100-', b'%d' % number[0],
                  sequence=True)
        arm()
        item, data = take(a, queue, 20000)
        equal(data, str(number[0]))
        a.ok('finish', item)
        equal(children(zk, path + '/entries'), [])
        equal(children(zk, path + '/taken'), [])

    cut_everywhere(address, do)


@on_each
def test_waiting_take_survives_connection_loss(
        address: Address, zk: KazooClient, path: str) -> None:
    """The consumer is at the head of the wait queue when the item arrives."""
    number = [0]

    def do(a: Agent, arm: Arm) -> None:
        queue = a.make('queue', path)
        number[0] += 1
        arm()
        waiting = a.start('take', queue, 20000)
        wait_for(lambda: children(zk, path + '/waiting'), 'the line')
        zk.create(path + '/entries/entry-100-', b'%d' % number[0],
                  sequence=True)
        code, words = waiting.result()
        equal((code, words[0].partition('=')[2]), (OK, str(number[0])))
        a.ok('finish', waiting.name)
        equal(children(zk, path + '/taken'), [])
        wait_for(lambda: not children(zk, path + '/waiting'), 'no line')

    cut_everywhere(address, do, step=29)


@on_each
def test_item_return_survives_connection_loss(
        address: Address, zk: KazooClient, path: str) -> None:
    zk.ensure_path(path + '/taken')
    zk.create(path + '/entries/entry-100-', b'x', sequence=True,
              makepath=True)

    def do(a: Agent, arm: Arm) -> None:
        item, _ = take(a, a.make('queue', path), 20000)
        arm()
        a.ok('return', item)
        equal(children(zk, path + '/taken'), [])

    cut_everywhere(address, do, step=5)


@on_each
def test_destroying_a_queue_cancels_its_takes(
        address: Address, zk: KazooClient, path: str) -> None:
    with agent(address) as a:
        queue = a.make('queue', path)
        a.ok('put', queue, 'one', 100)
        waiting = a.start('take', queue, 0)
        waiting.result()
        a.ok('return', waiting.name)
        item, _ = take(a, queue)
        late = a.start('take', queue, -1)
        wait_for(lambda: children(zk, path + '/waiting'), 'the line')
        a.ok('drop', queue)
        equal(late.result()[0], 'CORRAL_CLOSING')
        wait_for(lambda: not children(zk, path + '/waiting'), 'no line')
        wait_for(lambda: not children(zk, path + '/puts'), 'no ledger')
        # The application still owns the item.
        equal(a.ok('held', item), ['yes'])
        a.ok('finish', item)


test_queue_works_with_a_low_request_limit = pressed('narrow-queue')


class Worker:
    """Puts items into a queue, and takes and finishes what it finds there."""

    def __init__(self, number: int, a: Agent, path: str) -> None:
        self.number = number
        self.agent = a
        self.queue = a.make('queue', path)
        self.put: List[str] = []
        self.finished: List[str] = []
        self.lost = 0
        self.failure = ''
        self.ends = threading.Event()
        self.threads = [threading.Thread(target=self.guarded, args=(run,),
                                         daemon=True)
                        for run in (self.run_puts, self.run_takes)]

    def guarded(self, run: Callable[[], None]) -> None:
        try:
            run()
        except Exception as e:
            self.failure = repr(e)

    def run_puts(self) -> None:
        while not self.ends.is_set():
            self.put.append('%d.%d' % (self.number, len(self.put)))
            code, _ = self.agent.call('put', self.queue, self.put[-1], 100,
                                      deadline_s=90)
            equal(code, OK, 'put')

    def run_takes(self) -> None:
        while True:
            call = self.agent.start('take', self.queue, 3000)
            code, words = call.result(90)
            if code == TIMEOUT and self.ends.is_set():
                return
            if code != OK:
                equal(code, TIMEOUT, 'take')
                continue
            code, _ = self.agent.call('finish', call.name, deadline_s=90)
            if code == OK:
                self.finished.append(words[0].partition('=')[2])
            else:
                equal(code, 'CORRAL_LOST', 'finish')
                self.lost += 1


def wait_for_work(workers: List[Worker]) -> None:
    def done() -> int:
        for worker in workers:
            check(not worker.failure, worker.failure)
        return sum(len(worker.finished) for worker in workers)

    before = done()
    wait_for(lambda: done() > before + 20, 'work to be done', 60)


def run_through_failovers(kind: str) -> None:
    """Kills the leader twice, and checks that every item that was put is
    finished exactly once."""
    with ensemble.Ensemble(servers=3, kind=kind,
                           config='tickTime=500').running() as servers:
        with Agent(servers.hosts, 10000) as a, \
                Agent(servers.hosts, 10000) as b:
            workers = [Worker(i, x, '/failover') for i, x in enumerate((a, b))]
            threads = [t for worker in workers for t in worker.threads]
            for thread in threads:
                thread.start()
            for _ in range(2):
                wait_for_work(workers)
                leader = servers.leader()
                leader.kill()
                servers.leader(deadline_s=30)
                leader.start()
                leader.wait_serving()
            wait_for_work(workers)
            for worker in workers:
                worker.ends.set()
            for thread in threads:
                thread.join(120)
                check(not thread.is_alive(), 'a worker does not end')
    finished = [item for worker in workers for item in worker.finished]
    equal([worker.failure for worker in workers], ['', ''])
    equal(sorted(finished), sorted(workers[0].put + workers[1].put),
          'finished')
    print('        %d items, %d lost and taken again' % (
        len(finished), sum(worker.lost for worker in workers)))


def test_items_are_finished_exactly_once_across_failovers() -> None:
    for kind in kinds():
        run_through_failovers(kind)


if __name__ == '__main__':
    named_tests.main(globals())
