"""A worker for recipes.py --mixed kazoo that uses kazoo's recipes. It follows
the protocol in tests/client/worker.h, and logs only what it can prove.

kazoo reports a lost lock late, so a holder proves ownership with writes that
are conditional on the holder's znode. After a connection loss, kazoo can leave
an orphaned znode or miss an event, so the worker replaces such a session after
RECOVERY_S. Any other session is kept, and most waits have no timeout, so a
missed handover blocks the worker until the test reports it."""

import argparse
import contextlib
import itertools
import json
import logging
import os
import random
import sys
import threading
import time
import traceback
from typing import Any, Callable

from kazoo.client import KazooClient, KazooState
from kazoo.exceptions import KazooException, LockTimeout, NoNodeError
from kazoo.retry import ForceRetryError, KazooRetry

OK = 'CORRAL_OK'
TIMED_OUT = 'CORRAL_OPERATION_TIMEOUT'
CONNECT_S = 5
RECOVERY_S = 2
SHORT_WAIT_S = 0.05
TAKE_S = 0.4


def now_us() -> int:
    return time.clock_gettime_ns(time.CLOCK_MONOTONIC) // 1000


class Worker:
    """The state that outlives a session."""

    def __init__(self, options: argparse.Namespace) -> None:
        self.options = options
        self.rng = random.Random(options.seed)
        self.steps = itertools.count(1)
        self.calm = False

    def log(self, event: str, **fields: Any) -> None:
        row = dict(t=now_us(), w=self.options.id, i=self.options.life, e=event,
                   **fields)
        os.write(1, json.dumps(row).encode() + b'\n')

    def read_input(self) -> None:
        for line in sys.stdin:
            self.calm |= line == 'calm\n'
        self.log('end')
        os._exit(0)


class Session:
    def __init__(self, worker: Worker) -> None:
        self.worker = worker
        self.log, self.rng = worker.log, worker.rng
        self.options = worker.options
        self.path: str = worker.options.path
        self.interrupted, self.over = threading.Event(), threading.Event()
        self.client = KazooClient(
            self.options.hosts, timeout=self.options.timeout / 1000,
            connection_retry=KazooRetry(max_tries=-1, max_delay=0.1))
        self.client.add_listener(self.on_state)
        self.queue = self.client.LockingQueue(self.path)
        self.round = 0

    def on_state(self, state: str) -> None:
        self.log('state', state=state.lower())
        if state == KazooState.LOST:
            # Prevent kazoo from continuing in a new session, in which
            # consume() could delete an item that another consumer holds.
            self.client._stopped.set()
            self.over.set()
        if state != KazooState.CONNECTED:
            self.interrupted.set()

    def run(self) -> None:
        if self.client.start_async().wait(CONNECT_S):
            self.log('session')
            threading.Thread(target=self.work, daemon=True).start()
            self.interrupted.wait()
            self.over.wait(RECOVERY_S)
        self.over.set()
        self.log('over')

    def close(self) -> None:
        with contextlib.suppress(KazooException, OSError):
            self.client.stop()
            self.client.handler.stop()
            self.client.close()

    def work(self) -> None:
        step = getattr(self, 'step_' + self.options.recipe)
        try:
            while not self.over.is_set():
                step(next(self.worker.steps))
                time.sleep(self.rng.uniform(0, 0.01))
        except KazooException as error:
            self.log('error', error=repr(error))
        except Exception:
            if not self.interrupted.is_set() and not self.over.is_set():
                traceback.print_exc()
                os._exit(1)
        self.over.set()
        self.interrupted.set()

    def hold(self, znode: str, token: int = 0, **fields: Any) -> None:
        """Proves repeatedly that znode exists. An exclusive holder passes the
        fencing token, which is written to the register."""
        slow = not self.worker.calm and self.rng.random() < 0.08
        end = time.monotonic() + self.rng.uniform(0, 1.5 if slow else 0.03)
        for count in itertools.count(1):
            before = now_us()
            multi = self.client.transaction()
            multi.check(znode, -1)
            multi.set_data(self.path + ('-reg' if token else '-probe'),
                           b'%d' % token)
            checked, stat = multi.commit()
            if isinstance(checked, Exception):
                raise checked
            after = now_us()
            if token:
                self.log('wrote', code=OK, version=stat.version, token=token,
                         **fields)
            self.log('look', a=before, b=after, held=True, **fields)
            if count >= 2 and time.monotonic() > end:
                return
            time.sleep(0.01)

    def use(self, n: int, znode: str, exclusive: bool) -> None:
        stat = self.client.exists(znode)
        if stat is None:
            raise NoNodeError(znode)
        self.log('got', n=n, token=stat.czxid)
        self.hold(znode, stat.czxid if exclusive else 0, n=n)
        self.log('release', n=n)

    def contend(self, n: int, kind: str, lock: Any,
                znode: Callable[[], str]) -> None:
        timeout = SHORT_WAIT_S if self.rng.random() < 0.25 else None
        self.log('ask', n=n, kind=kind)
        with contextlib.suppress(LockTimeout):
            if lock.acquire(timeout=timeout):
                self.use(n, znode(), kind != 'lease')
                lock.release()

    def step_lock(self, n: int) -> None:
        lock = self.client.Lock(self.path)
        self.contend(n, 'lock', lock, lambda: self.path + '/' + lock.node)

    def step_rwlock(self, n: int) -> None:
        # ReadLock is not used, because it can deadlock with any writer.
        lock = self.client.WriteLock(self.path)
        self.contend(n, 'write', lock, lambda: self.path + '/' + lock.node)

    def step_semaphore(self, n: int) -> None:
        lock = self.client.Semaphore(self.path, max_leases=self.options.count)
        self.contend(n, 'lease', lock, lambda: lock.create_path)

    def step_election(self, n: int) -> None:
        election = self.client.Election(self.path)
        if self.rng.random() < 0.25:
            threading.Timer(SHORT_WAIT_S, election.cancel).start()
        self.log('ask', n=n, kind='leader')
        election.run(lambda: self.use(
            n, self.path + '/' + election.lock.node, True))

    def step_queue(self, n: int, priority: int = 100) -> None:
        if not self.worker.calm and self.rng.random() < 0.6:
            item = '%d.%d.%d' % (self.options.id, self.options.life, n)
            self.log('put', n=n, item=item, priority=priority)
            self.queue.put(item.encode(), priority)
            self.log('is-put', n=n, item=item, code=OK)
            return
        self.log('take', n=n)
        data = self.queue.get(TAKE_S)
        if data is None:
            self.log('not-taken', n=n, code=TIMED_OUT)
            return
        item, name = data.decode(), self.queue.processing_element[0]
        self.log('taken', n=n, item=item, name=name)
        self.hold('%s/taken/%s' % (self.path, name), n=n, item=item)
        if self.rng.random() < 0.15:
            done = self.queue.release()
        else:
            self.log('finish', n=n, item=item)
            done = self.queue.consume()
            self.log('finished', n=n, item=item,
                     code=OK if done else 'CORRAL_LOST')
        if not done:
            raise RuntimeError('another consumer has locked ' + name)

    def step_priority(self, n: int) -> None:
        self.step_queue(n, self.rng.choice((50, 100, 150)))

    def step_counter(self, n: int) -> None:
        # A retry after a connection loss could apply the addition twice.
        self.client.retry = KazooRetry(max_tries=-1, delay=0.005, backoff=1)
        self.client.retry.retry_exceptions = (ForceRetryError,)
        counter = self.client.Counter(self.path)
        add = self.rng.randint(1, 1000)
        self.log('add', n=n, add=add)
        counter += add
        self.log('added', n=n, add=add, code=OK, value=counter.post_value)
        time.sleep(0.02)

    def step_barrier(self, n: int) -> None:
        self.client.Barrier('%s/b-%06d' % (self.path, self.round)).wait()
        self.log('passed', n=n, round=self.round, code=OK)
        self.round += 1


def main() -> None:
    parser = argparse.ArgumentParser()
    for name in 'recipe', 'path', 'hosts':
        parser.add_argument('--' + name, required=True)
    for name in 'id', 'life', 'seed', 'timeout', 'count':
        parser.add_argument('--' + name, type=int, required=True)
    worker = Worker(parser.parse_args())
    logging.disable()
    worker.log('start')
    threading.Thread(target=worker.read_input, daemon=True).start()
    while True:
        session = Session(worker)
        session.run()
        # Closing waits for kazoo's threads, which may be blocked.
        threading.Thread(target=session.close, daemon=True).start()


if __name__ == '__main__':
    main()
