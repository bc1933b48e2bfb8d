#!/usr/bin/env python3
"""Measures how monitoring affects the p99 latency of sets on three servers.

The monitoring load has three parts:

  - Ten clients scrape /metrics of each server once per second.
  - A hundred web consoles are open. Each console watches a znode that is being
    written, reads it after it changes, and polls the status every two seconds.
  - In the middle of each run, one client requests /commands/watches_by_path
    from the leader, which has a million watches.

Runs without and with this load alternate, and the ratio is the median of the
rounds. The script exits with status 1 if the ratio exceeds 2, or if a step of
an event loop takes more than 20 ms."""

import contextlib
import http.client
import sys
import threading
import time
from typing import Callable, Dict, Iterator, List

from benchlib import Options, Table, compare, logged_slow_steps, p99_ms, times
from rig import Verdict, bench, ensemble
from harness import zkwire
from harness.checks import wait_for
from harness.corral_server import ADMIN
from harness.ensemble import Member

SCRAPERS = 10
CONSOLES = 100
SCRAPE_S = 1.0
CONSOLE_S = 2.0  # FAST_POLL_MS of http/console/health.js
SETTLE_S = 0.2   # SETTLE_MS of http/console/main.js
WATCHES_PER_REQUEST = 50000
KEYS = '/corral-bench/d000'
CONFIG = ADMIN + '''maxClientCnxns=0
clientMemoryMax=4G
'''


class Monitors:
    """Runs the monitoring load for the duration of a with block."""

    def __init__(self, members: List[Member], leader: Member,
                 seconds: float) -> None:
        self.seconds = seconds
        self.ports = [m.http_port() for m in members]
        self.leader_port = leader.http_port()
        self.stop = threading.Event()
        self.counts: Dict[str, int] = {}
        self.lock = threading.Lock()
        self.threads: List[threading.Thread] = []
        self.failure = ''

    def count(self, what: str) -> None:
        with self.lock:
            self.counts[what] = self.counts.get(what, 0) + 1

    def spawn(self, job: Callable[..., None], *arguments: object) -> None:
        def run() -> None:
            try:
                job(*arguments)
            except (OSError, http.client.HTTPException, AssertionError) as e:
                if not self.stop.is_set():
                    self.failure = '%s%r: %r' % (job.__name__, arguments, e)

        self.threads.append(threading.Thread(target=run))
        self.threads[-1].start()

    def read(self, link: http.client.HTTPConnection, path: str) -> None:
        link.request('GET', path)
        response = link.getresponse()
        while response.read(1 << 20):
            pass
        assert response.status == 200, (path, response.status)

    def again(self, port: int, path: str, every_s: float,
              offset_s: float) -> None:
        """Polls a path over one connection, as browsers and Prometheus do."""
        link = http.client.HTTPConnection('127.0.0.1', port, timeout=30)
        due = time.monotonic() + offset_s
        while not self.stop.wait(max(0, due - time.monotonic())):
            self.read(link, path)
            self.count(path)
            due += every_s
        link.close()

    def console(self, port: int, node: str) -> None:
        stream = http.client.HTTPConnection('127.0.0.1', port, timeout=30)
        link = http.client.HTTPConnection('127.0.0.1', port, timeout=30)
        stream.request('GET', '/v1/watch?path=/&path=%s&path=%s' % (KEYS,
                                                                    node))
        for line in stream.getresponse():
            if self.stop.is_set():
                break
            if line == b'event: ready\n':
                self.count('streams')
            elif line == b'event: change\n':
                self.count('changes')
                self.read(link, '/v1/node' + node)
                self.stop.wait(SETTLE_S)
        stream.close()
        link.close()

    def dump(self, offset_s: float) -> None:
        self.stop.wait(offset_s)
        link = http.client.HTTPConnection('127.0.0.1', self.leader_port,
                                          timeout=120)
        self.read(link, '/commands/watches_by_path')
        self.count('/commands/watches_by_path')
        link.close()

    def __enter__(self) -> 'Monitors':
        for number in range(CONSOLES):
            port = self.ports[number % len(self.ports)]
            self.spawn(self.console, port, '%s/k%07d' % (KEYS, number))
            self.spawn(self.again, port, '/v1/ensemble', CONSOLE_S,
                       CONSOLE_S * number / CONSOLES)
        wait_for(lambda: self.failure or
                 self.counts.get('streams', 0) >= CONSOLES, 'streams', 60)
        for port in self.ports:
            for number in range(SCRAPERS):
                self.spawn(self.again, port, '/metrics', SCRAPE_S,
                           SCRAPE_S * number / SCRAPERS)
        self.spawn(self.dump, self.seconds / 2)
        return self

    def __exit__(self, *_: object) -> None:
        self.stop.set()
        for thread in self.threads:
            thread.join()
        print(self.counts, self.failure, file=sys.stderr)


@contextlib.contextmanager
def watches(member: Member, count: int) -> Iterator[None]:
    """Keeps one session open that watches nonexistent znodes."""
    done = threading.Event()
    with zkwire.Conn(member.address, 300) as client:
        assert client.handshake(timeout=40000)
        for first in range(0, count, WATCHES_PER_REQUEST):
            client.watch_new([b'/w%07d' % i for i in range(
                first, min(first + WATCHES_PER_REQUEST, count))])

        def ping() -> None:
            while not done.wait(5):
                client.send(zkwire.request(-2, 'ping'))

        thread = threading.Thread(target=ping)
        thread.start()
        try:
            yield
        finally:
            done.set()
            thread.join()


def main() -> int:
    parser = Options(__doc__, rounds=5, seconds=10.0, rate=1000)
    parser.add('watches', 1000000, 'the number of watches on the leader')
    args = parser.parse_args()
    verdict = Verdict()

    def run(busy: bool, _: int) -> float:
        with contextlib.ExitStack() as stack:
            monitors = stack.enter_context(
                Monitors(e.servers, leader, args.seconds)) if busy else None
            ms = p99_ms(bench(e.servers, 'set --keep -r %d' % args.rate,
                              seconds=args.seconds))
        if monitors:
            verdict.bar('everybody was answered', not monitors.failure)
        print('p99 %.2f ms' % ms, file=sys.stderr)
        return ms

    with ensemble('corral', config=CONFIG) as e:
        bench(e.servers, 'populate --keep')
        leader = e.leader()
        with watches(leader, args.watches):
            p99 = compare((False, True), run, args.rounds)
        steps = logged_slow_steps(e.servers)
    ratio = p99.ratio(False, True)
    Table('work', 'figure', 'alone', 'watched', 'ratio').row(
        '{:,} set/s, three servers'.format(args.rate), 'p99 ms',
        *p99.medians(), times(ratio))
    print(*steps, sep='\n')
    verdict.bar('p99 at most doubled: %.2f x' % ratio, ratio <= 2)
    verdict.bar('steps of over 20 ms: %d' % len(steps), not steps)
    return verdict.status()


if __name__ == '__main__':
    sys.exit(main())
