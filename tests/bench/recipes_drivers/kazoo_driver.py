"""Runs the workloads of tests/bench/recipes.py with kazoo. That script
describes the workloads and the commands on the standard input.

Usage: kazoo_driver.py HOST:PORT..."""

import itertools
import logging
import os
import queue
import sys
import threading
import time
import traceback
from concurrent.futures import ThreadPoolExecutor
from typing import Any, Callable, List, Set

from kazoo.client import KazooClient
from kazoo.exceptions import CancelledError, KazooException

SESSION_TIMEOUT_S = 30


def say(*words: object) -> None:
    print(*words, flush=True)


def verify(condition: object, violation: str) -> None:
    if not condition:
        say('violation', violation)
        os._exit(1)


def fail(kind: Any, error: Any, trace: Any) -> None:
    traceback.print_exception(kind, error, trace)
    say('error', repr(error))
    os._exit(1)


def wait_for_go() -> None:
    say('ready')
    if not sys.stdin.readline():
        os._exit(1)


def connect(index: int) -> KazooClient:
    hosts = sys.argv[1:]
    session = KazooClient(hosts[index % len(hosts)], SESSION_TIMEOUT_S)
    session.start(SESSION_TIMEOUT_S)
    return session


def disconnect(session: KazooClient) -> None:
    session.stop()
    session.close()


class Run:
    """One command. Each workload is the method with the recipe's name."""

    def __init__(self, path: str, size: str, sessions: str, first_item: str,
                 warmup_s: str, measure_s: str, job_ms: str) -> None:
        self.path = path
        self.size = int(size)
        self.first_item = int(first_item)
        self.warmup_s = float(warmup_s)
        self.measure_s = float(measure_s)
        self.job_s = int(job_ms) / 1000
        self.total = self.total_at_start = 0
        self.warm_at = self.started_at = 0.0
        self.stopped = threading.Event()
        with ThreadPoolExecutor(16) as pool:
            self.sessions = list(pool.map(connect, range(int(sessions))))

    def close(self) -> None:
        with ThreadPoolExecutor(16) as pool:
            list(pool.map(disconnect, self.sessions))

    def count_operation(self) -> None:
        """Counts a completed operation, and starts or stops the
        measurement. Only one thread at a time calls this method."""
        now = time.monotonic()
        self.total += 1
        if self.total == 1:
            self.warm_at = now + self.warmup_s
            say('first')
        if not self.total_at_start:
            if now >= self.warm_at:
                self.total_at_start, self.started_at = self.total, now
                say('start')
        elif now - self.started_at >= self.measure_s:
            self.stopped.set()
            say('stop', self.total - self.total_at_start,
                now - self.started_at)

    def start_workers(self, work: Callable[[KazooClient, int], None]
                      ) -> List[threading.Thread]:
        workers = [threading.Thread(target=work, args=(
            self.sessions[index % len(self.sessions)], index))
            for index in range(self.size)]
        for worker in workers:
            worker.start()
        return workers

    def lock(self) -> None:
        locks: List[Any] = [None] * self.size
        holder = threading.Lock()

        def contend(session: KazooClient, index: int) -> None:
            try:
                while not self.stopped.is_set():
                    # A reused Lock lists the contenders once more in order to
                    # look for a leftover znode, so a new Lock is faster.
                    locks[index] = session.Lock(self.path)
                    with locks[index]:
                        verify(holder.acquire(blocking=False),
                               'two contenders hold the lock')
                        if not self.stopped.is_set():
                            self.count_operation()
                        os.sched_yield()
                        holder.release()
            except CancelledError:
                pass

        with self.sessions[0].Lock(self.path), holder:
            workers = self.start_workers(contend)
            while self.sessions[0].exists(self.path).numChildren <= self.size:
                time.sleep(0.01)
            wait_for_go()
        self.stopped.wait()
        # Passing the lock through the whole wait queue would take too long.
        for lock in locks:
            lock.cancel()
        for worker in workers:
            worker.join()

    def queue(self) -> None:
        items = self.sessions[0].LockingQueue(self.path)
        wait_for_go()
        while not self.stopped.is_set():
            head = self.first_item + self.total
            items.put(b'%0100d' % (head + self.size))
            verify(items.get() == b'%0100d' % head,
                   'an item was skipped or taken twice')
            verify(items.consume(), 'the lock of an item was lost')
            self.count_operation()

    def workers(self) -> None:
        numbers = itertools.count(self.first_item)
        finished: Set[bytes] = set()
        mutex, dismissed = threading.Lock(), threading.Event()

        def work(session: KazooClient, index: int) -> None:
            items = session.LockingQueue(self.path)
            while not dismissed.is_set():
                item = items.get(SESSION_TIMEOUT_S)
                if item is None:
                    continue
                job_end = time.monotonic() + self.job_s
                items.put(b'%0100d' % next(numbers))
                time.sleep(max(0, job_end - time.monotonic()))
                verify(items.consume() or dismissed.is_set(),
                       'the lock of an item was lost')
                with mutex:
                    verify(item not in finished, 'an item was finished twice')
                    finished.add(item)
                    if not self.stopped.is_set():
                        self.count_operation()

        def work_until_closed(session: KazooClient, index: int) -> None:
            try:
                work(session, index)
            except KazooException:
                if not dismissed.is_set():
                    raise

        wait_for_go()
        self.start_workers(work_until_closed)
        sys.stdin.readline()
        # Waiting until every worker has won an item would take too long.
        dismissed.set()
        logging.disable()  # The pending watch callbacks fail.

    def membership(self) -> None:
        for index in range(self.size):
            self.sessions[2].ShallowParty(self.path, 'resident-%d' %
                                          index).join()
        sizes: 'queue.SimpleQueue[int]' = queue.SimpleQueue()
        self.sessions[1].sync(self.path)
        self.sessions[1].ChildrenWatch(self.path,
                                       lambda names: sizes.put(len(names)))
        verify(sizes.get() == self.size, 'a resident member is missing')
        visitor = self.sessions[0].ShallowParty(self.path, 'visitor')
        wait_for_go()
        while not self.stopped.is_set():
            visitor.join()
            verify(sizes.get() == self.size + 1, 'a join was not reported')
            visitor.leave()
            verify(sizes.get() == self.size, 'a leave was not reported')
            self.count_operation()

    def barrier(self) -> None:
        all_inside = threading.Barrier(self.size)
        entering: List[int] = []  # Appending to a list is atomic.
        leaving: List[int] = []

        def pass_barriers(session: KazooClient, index: int) -> None:
            number = 0
            while not self.stopped.is_set():
                number += 1
                barrier = session.DoubleBarrier(
                    '%s/%d' % (self.path, number), self.size, str(index))
                entering.append(index)
                barrier.enter()
                if not barrier.participating:
                    raise RuntimeError('cannot enter the barrier')
                verify(len(entering) >= number * self.size,
                       'a member entered early')
                if index == 0:
                    self.count_operation()
                all_inside.wait()
                leaving.append(index)
                barrier.leave()
                verify(len(leaving) >= number * self.size,
                       'a member left early')

        wait_for_go()
        for worker in self.start_workers(pass_barriers):
            worker.join()


def main() -> None:
    sys.excepthook = fail
    threading.excepthook = lambda hook: fail(*hook[:3])
    for line in sys.stdin:
        recipe, *arguments = line.split()
        run = Run(*arguments)
        getattr(run, recipe)()
        run.close()
        say('done', run.total)


if __name__ == '__main__':
    main()
