#!/usr/bin/python3
"""What client threads take off the event loop, as a Markdown table.

    tests/bench/threads.py [--rounds N] [--seconds S] [--threads N[,N]]

For each clientThreads, in turns: the CPU time
of the loop's thread for a request and how many requests it takes each time it
is woken up, both from /proc/PID/task, the CPU of the whole server, and the
latency of a single client. The medians of the rounds are printed. CPU times
travel to other machines; latencies and rates need a quiet one."""

import argparse
import json
import os
import statistics
import subprocess
import sys
import time
from typing import Dict, List, NamedTuple, Optional, Tuple

ROOT = os.path.abspath(os.path.join(os.path.dirname(__file__), '..', '..'))
sys.path.insert(0, os.path.join(ROOT, 'tests'))
from harness.checks import wait_for  # noqa: E402
from harness.corral_server import CorralServer  # noqa: E402
from harness.programs import CORRAL_BENCH  # noqa: E402

CONFIG = 'tickTime=2000\nmaxClientCnxns=0\n4lw.commands.whitelist=*\n' \
         'clientThreads=%d\n'
WARMUP_S = 0.5
MISSED = '**missed**'
ALONE = 'set 100 B, 1 x 1'
# Label, arguments of corral-bench, the loop's microseconds for a request that
# are allowed with client threads.
LOADS = [
    ('get 100 B, 1,000 x 1', 'get -c 1000 -d 1', 0.8),
    ('set 100 B, 1,000 x 1', 'set -c 1000 -d 1', 2.0),
    ('get 100 B, 50 x 1', 'get -c 50 -d 1', None),
    ('set 100 B, 50 x 1', 'set -c 50 -d 1', None),
    ('get 100 B, 1 x 1', 'get -c 1 -d 1', None),
    (ALONE, 'set -c 1 -d 1', None),
]
P50_MOST = 1.3  # of ALONE: times that without client threads


class Loop(NamedTuple):
    """What the loop's thread, the process's first, has used and done."""
    cpu_us: float
    sleeps: int
    requests: int


class Server(CorralServer):  # type: ignore[misc]
    requests = 0  # before this round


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
        cpu_us = int(f.read().split()[0]) / 1000
    with open(task + 'status') as f:
        sleeps = [line for line in f if line.startswith('voluntary')]
    return Loop(cpu_us, int(sleeps[0].split()[1]),
                int(words[words.index('zk_packets_received') + 1]))


def measure(server: Server, arguments: str, seconds: float) -> Figures:
    """The loop is watched while all sessions are open and all keys there."""
    bench = subprocess.Popen(
        [CORRAL_BENCH, '-s', server.hosts, '-p', str(server.pid),
         '--json', '--no-progress', '--keep', '-w', str(WARMUP_S),
         '-t', str(seconds)] + arguments.split(), stdout=subprocess.PIPE)
    opened = int(arguments.split()[2])
    wait_for(lambda: loop_of(server).requests > server.requests + 4 * opened,
             'the bench to begin', 60)
    time.sleep(WARMUP_S)
    before = loop_of(server)
    time.sleep(seconds / 2)
    after = loop_of(server)
    result = json.loads(bench.communicate()[0])
    assert bench.returncode == 0
    server.requests = loop_of(server).requests
    requests = max(after.requests - before.requests, 1)
    return Figures(
        loop_us=(after.cpu_us - before.cpu_us) / requests,
        per_wake_up=requests / max(after.sleeps - before.sleeps, 1),
        server_us=result['server_cpu_us_per_operation'],
        rate=result['per_second'],
        p50_us=result['latency_us']['p50'])


def median(rounds: List[Figures]) -> Figures:
    return Figures(*(statistics.median(column) for column in zip(*rounds)))


def shown(value: float) -> str:
    return '{:,.0f}'.format(value) if value >= 100 else '%.3g' % value


def judged(label: str, most: Optional[float], figures: Figures,
           without: Optional[Figures]) -> str:
    """The target of a row with client threads, if it has one, and what came of
    it."""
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
    parser = argparse.ArgumentParser()
    parser.add_argument('--rounds', type=int, default=3)
    parser.add_argument('--seconds', type=float, default=3)
    parser.add_argument('--threads', default='0,1,2')
    args = parser.parse_args()
    numbers = [int(number) for number in args.threads.split(',')]
    servers = {number: Server(CONFIG % number) for number in numbers}
    missed = 0
    print('| work | clientThreads | loop, us each | requests per wake-up | '
          'server CPU, us each | ops/s | p50 us | target |')
    print('|---|---|---|---|---|---|---|---|')
    try:
        for label, arguments, most in LOADS:
            found: Dict[int, List[Figures]] = {n: [] for n in numbers}
            for _ in range(args.rounds):
                for number in numbers:
                    found[number].append(
                        measure(servers[number], arguments, args.seconds))
            for number in numbers:
                figures = median(found[number])
                target = '' if number == 0 else judged(
                    label, most, figures,
                    median(found[0]) if 0 in found else None)
                missed += MISSED in target
                row: Tuple[str, ...] = (label, str(number)) + tuple(
                    shown(value) for value in figures) + (target,)
                print('| %s |' % ' | '.join(row), flush=True)
    finally:
        for server in servers.values():
            server.close()
    return 1 if missed else 0


if __name__ == '__main__':
    sys.exit(main())
