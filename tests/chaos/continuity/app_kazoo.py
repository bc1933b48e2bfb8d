"""The kazoo applications. Each has its own thread and session."""

import concurrent.futures
import sys
import threading
import time
import uuid
from typing import Any, Callable, List

from kazoo.client import KazooClient, KazooState
from kazoo.exceptions import ConnectionLoss, KazooException
from kazoo.handlers.threading import KazooTimeoutError

from continuity import app

RETRY = dict(max_tries=-1, max_delay=1)


class Kazoo(app.Application):
    def __init__(self, cell: str) -> None:
        super().__init__(cell)
        self.client = KazooClient(self.hosts, timeout=self.timeout_s,
                                  connection_retry=RETRY, command_retry=RETRY)
        self.client.add_listener(self.on_state)
        self.interrupted = threading.Event()
        self.in_round = threading.Lock()
        self.queue = self.client.LockingQueue(cell)

    def on_state(self, state: str) -> None:
        """A lock is unsafe when suspended, but a member stays in its group."""
        if state == KazooState.LOST or \
                state == KazooState.SUSPENDED and self.name != 'member':
            self.interrupted.set()

    def run(self) -> None:
        self.client.start_async().wait()
        while not self.stopping:
            self.interrupted.clear()
            self.attempt(getattr(self, self.name))

    def close(self) -> None:
        with self.in_round:
            self.client.stop()

    def attempt(self, call: Callable[[], Any]) -> bool:
        try:
            call()
            return True
        except (KazooException, KazooTimeoutError) as error:
            print('%s: %r' % (self.cell, error), file=sys.stderr)
            self.report('failed')
            time.sleep(self.pace_s)
            return False

    def hold(self) -> None:
        while not self.interrupted.is_set():
            worked = not self.busy.is_set() or self.attempt(
                lambda: self.client.exists(self.cell))
            if worked and not self.interrupted.is_set():
                self.report('ok')
            self.interrupted.wait(self.pace_s)
        self.report('lost')

    def lock(self) -> None:
        lock = self.client.Lock(self.path)
        if lock.acquire():
            self.hold()
            self.client.retry(lock.release)

    def leader(self) -> None:
        election = self.client.Election(self.path)
        try:
            election.run(self.hold)
        finally:
            self.client.retry(election.lock.release)

    def member(self) -> None:
        self.client.Party(self.path).join()
        self.hold()

    def worker(self) -> None:
        # The wait has a limit because kazoo drops the queue's watches when the
        # connection breaks.
        job = self.queue.get(self.timeout_s)
        if job is None:
            return
        self.report('job', int(job))
        if self.name == 'job':
            self.report('ready')
            self.busy.wait()
        try:
            finished = self.client.retry(self.queue.consume)
            self.report('ok' if finished else 'failed')
        finally:
            self.queue.processing_element = None

    job = worker

    def together(self, calls: List[Callable[[], None]]) -> None:
        """Abandons the calls after a disconnection, which drops the watches
        that they are waiting for."""
        self.interrupted.clear()
        pool = concurrent.futures.ThreadPoolExecutor()
        futures = [pool.submit(call) for call in calls]
        pool.shutdown(wait=False)
        while concurrent.futures.wait(futures, self.pace_s).not_done:
            if self.interrupted.is_set():
                raise ConnectionLoss()
        for future in futures:
            future.result()

    def barrier(self) -> None:
        path = '%s/%s' % (self.cell, uuid.uuid4())
        members = [self.client.DoubleBarrier(path, 2, name) for name in 'ab']
        with self.in_round:
            self.together([member.enter for member in members])
            self.report('ok')
            time.sleep(self.pace_s)
            self.busy.wait()
            self.together([member.leave for member in members])
            self.client.delete(path, recursive=True)
        self.report('ok')
        time.sleep(self.pace_s)

    def watcher(self) -> None:
        self.client.DataWatch(
            self.cell, lambda _, stat: self.report('ok', stat.version))
        threading.Event().wait()

    def writer(self) -> None:
        self.report('ok', self.client.set(self.cell, b'x').version)
        self.wait_for_next_write()


if __name__ == '__main__':
    app.main(Kazoo)
