#!/usr/bin/env python3
"""Measures how much work client threads take over from the event loop.

Client threads do not reduce the total CPU time, so they help only if the event
loop is saturated while other cores are idle.

Each round measures every value of clientThreads. The table shows the medians
of the event loop's CPU time per request, its requests per wakeup, the CPU time
of the whole server, the throughput and the latency. CPU times carry over to
other machines, whereas latency and throughput need an idle machine. The script
exits with status 1 if a target is missed."""

import statistics
import sys
import time
from typing import List, NamedTuple, Optional

from benchlib import (STANDALONE_CONFIG, Options, Table, bench_command,
                      compare, cpu_us, finish_bench, p50_us, per_second,
                      start_bench)
from harness.checks import wait_for
from harness.corral_server import CorralServer

CONFIG = STANDALONE_CONFIG + 'clientThreads=%d\n'
WARMUP_S = 0.5
MISSED = '**missed**'
ALONE = 'Writes, 1 × 1'
# Each load has a label, the arguments of corral-bench, and the highest allowed
# CPU time of the loop per request with client threads, in microseconds.
LOADS = [
    ('Reads, 1,000 × 1', 'get -c 1000 -d 1', 0.8),
    ('Writes, 1,000 × 1', 'set -c 1000 -d 1', 2.0),
    ('Reads, 50 × 1', 'get -c 50 -d 1', None),
    ('Writes, 50 × 1', 'set -c 50 -d 1', None),
    ('Reads, 1 × 1', 'get -c 1 -d 1', None),
    (ALONE, 'set -c 1 -d 1', None),
]
P50_MOST = 1.3  # For ALONE, relative to a server without client threads.


class Loop(NamedTuple):
    """The counters of the event loop, which runs in the main thread."""
    cpu_us: float
    sleeps: int
    requests: int


class Server(CorralServer):  # type: ignore[misc]
    requests = 0  # The number of requests before the current run.


class Figures(NamedTuple):
    loop_us: float
    per_wake_up: float
    server_us: float
    rate: float
    p50_us: float


def loop_of(server: Server) -> Loop:
    task = '/proc/%d/task/%d/' % (server.pid, server.pid)
    words = server.word('mntr').split()
    with open(task + 'schedstat') as f:
        used_us = int(f.read().split()[0]) / 1000
    with open(task + 'status') as f:
        sleeps = [line for line in f if line.startswith('voluntary')]
    return Loop(used_us, int(sleeps[0].split()[1]),
                int(words[words.index('zk_packets_received') + 1]))


def measure(server: Server, arguments: str, seconds: float) -> Figures:
    """Samples the event loop after corral-bench has completed its setup."""
    bench = start_bench(bench_command(
        server.hosts, '--keep -w %s -t %s %s' % (WARMUP_S, seconds, arguments),
        [server.pid]))
    opened = int(arguments.split()[2])
    wait_for(lambda: loop_of(server).requests > server.requests + 4 * opened,
             'the bench to begin', 60)
    time.sleep(WARMUP_S)
    before = loop_of(server)
    time.sleep(seconds / 2)
    after = loop_of(server)
    result = finish_bench(bench)
    server.requests = loop_of(server).requests
    requests = max(after.requests - before.requests, 1)
    return Figures(
        loop_us=(after.cpu_us - before.cpu_us) / requests,
        per_wake_up=requests / max(after.sleeps - before.sleeps, 1),
        server_us=cpu_us(result), rate=per_second(result),
        p50_us=p50_us(result))


def median(rounds: List[Figures]) -> Figures:
    return Figures(*(statistics.median(column) for column in zip(*rounds)))


def judged(label: str, most: Optional[float], figures: Figures,
           without: Optional[Figures]) -> str:
    """Describes the target of a row, if any, and whether it was met."""
    if most is not None:
        return 'loop ≤ %g us, %s' % (most, outcome(figures.loop_us <= most))
    if label == ALONE and without is not None:
        ratio = figures.p50_us / without.p50_us
        return 'p50 ≤ %g x, %.2f x: %s' % (P50_MOST, ratio,
                                           outcome(ratio <= P50_MOST))
    return ''


def outcome(met: bool) -> str:
    return 'ok' if met else MISSED


def main() -> int:
    parser = Options(__doc__, rounds=3, seconds=3.0)
    parser.add('threads', '0,1,2', 'the values of clientThreads')
    args = parser.parse_args()
    numbers = [int(number) for number in args.threads.split(',')]
    servers = {number: Server(CONFIG % number) for number in numbers}
    missed = 0
    table = Table('work', 'clientThreads', 'loop, us each',
                  'requests per wake-up', 'server CPU, us each', 'ops/s',
                  'p50 us', 'target')
    try:
        for label, arguments, most in LOADS:
            found = compare(numbers, lambda number, _: measure(
                servers[number], arguments, args.seconds), args.rounds)
            for number in numbers:
                figures = median(found[number])
                target = '' if number == 0 else judged(
                    label, most, figures,
                    median(found[0]) if 0 in found else None)
                missed += MISSED in target
                table.row(label, number, *figures, target)
    finally:
        for server in servers.values():
            server.close()
    return 1 if missed else 0


if __name__ == '__main__':
    sys.exit(main())
