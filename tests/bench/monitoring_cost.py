#!/usr/bin/python3
"""What those who look on cost: the p99 of sets at a fixed rate to three
servers, alone and while

  - ten clients scrape /metrics of each server each second;
  - a hundred consoles are open: each has the event stream of a node that is
    being written, reads it again when it has changed, and asks every two
    seconds how the ensemble is;
  - one client asks the leader for /commands/watches_by_path of a million
    watches, once in the middle of each run.

    monitoring_cost.py [--rounds N] [--seconds S] [--watches N] [--rate N]

Runs without and with them alternate, and the
ratio is the median of those of neighbours. Exits with 1 when it is over 2, or
when a server's loop took a step of over 20 ms."""

import argparse
import contextlib
import http.client
import statistics
import sys
import threading
import time
from typing import Callable, Dict, Iterator, List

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


class Onlookers:
    """All of them, from with to its end."""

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
        """On one connection, as browsers and Prometheus do."""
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

    def __enter__(self) -> 'Onlookers':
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
    """One client's, of nodes that do not exist."""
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
    parser = argparse.ArgumentParser(
        description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument('--rounds', type=int, default=5)
    parser.add_argument('--seconds', type=float, default=10)
    parser.add_argument('--watches', type=int, default=1000000)
    parser.add_argument('--rate', type=int, default=1000)
    args = parser.parse_args()
    verdict = Verdict()
    alone: List[float] = []
    watched: List[float] = []

    with ensemble('corral', config=CONFIG) as e:
        def p99_ms() -> float:
            result = bench(e.servers, 'set --keep -r %d' % args.rate,
                           seconds=args.seconds)
            return float(result['latency_us']['p99']) / 1000

        bench(e.servers, 'populate --keep')
        leader = e.leader()
        with watches(leader, args.watches):
            for _ in range(args.rounds):
                alone.append(p99_ms())
                with Onlookers(e.servers, leader,
                               args.seconds) as onlookers:
                    watched.append(p99_ms())
                verdict.bar('everybody was answered', not onlookers.failure)
                print('p99 %.2f ms, %.2f ms' % (alone[-1], watched[-1]),
                      file=sys.stderr)
        steps = [line for member in e.servers
                 for line in member.log_text().splitlines()
                 if 'event=slow_step' in line]
    ratio = statistics.median(b / a for a, b in zip(alone, watched))
    print('| work | figure | alone | watched | ratio |\n|---|---|---|---|---|')
    print('| {:,} set/s, three servers | p99 ms | {:.3g} | {:.3g} | {:.2f} x |'
          .format(args.rate, statistics.median(alone),
                  statistics.median(watched), ratio))
    print(*steps, sep='\n')
    verdict.bar('p99 at most doubled: %.2f x' % ratio, ratio <= 2)
    verdict.bar('steps of over 20 ms: %d' % len(steps), not steps)
    return verdict.status()


if __name__ == '__main__':
    sys.exit(main())
