#!/usr/bin/env python3
"""Measures how administrative queries affect the p99 latency of other clients.

    tests/bench/admin_query_cost.py [QUERY...]

Three servers with a million znodes and 10,000 sessions receive gets and sets
at a fixed rate. Runs without and with a continuously repeated query alternate,
and the ratio is the median of the rounds. The query command runs at the lowest
priority, so that it does not take CPU time from the servers. The script needs
4 GB of memory. It exits with status 1 if a ratio exceeds 2, or if a step of an
event loop takes more than 20 ms.

The p99 latency is unreliable on a machine without idle CPU time. The column
"wait for a loop" is not affected by other processes: it is the p99 of the CPU
time for which a request waits for the busiest event loop."""

import argparse
import array
import os
import resource
import statistics
import subprocess
import sys
import tempfile
import threading
import time
from contextlib import ExitStack
from typing import Dict, List, NamedTuple

import rig
from benchlib import (Options, Table, bench_command, compare, cpu_us,
                      logged_slow_steps, p99_ms, per_second, times)
from harness.ensemble import Ensemble
from harness.programs import CORRAL

CONFIG = 'maxClientCnxns=0\nadministrators=ip:127.0.0.1\n'


class Question(NamedTuple):
    arguments: List[str]  # The arguments of corral.
    to_all: bool          # Whether to query all servers or only the leader.


QUESTIONS: Dict[str, Question] = {
    'sessions': Question(['sessions'], True),
    'top': Question(['top'], True),
    'find': Question(['find', '/', '--text', 'no such text'], False),
    'du': Question(['du', '/'], False),
}


class Asker:
    """Repeats a query for the duration of a with block."""

    def __init__(self, hosts: str, question: Question) -> None:
        self.command = ['nice', '-n', '19', CORRAL, '--quiet',
                        '-s', hosts, *question.arguments]
        self.stop = threading.Event()
        self.seconds: List[float] = []
        self.failure = ''
        self.thread = threading.Thread(target=self.run)

    def run(self) -> None:
        while not self.stop.is_set() and not self.failure:
            began = time.monotonic()
            done = subprocess.run(self.command, stdout=subprocess.DEVNULL,
                                  stderr=subprocess.PIPE, text=True)
            self.seconds.append(time.monotonic() - began)
            if done.returncode != 0:
                self.failure = done.stderr

    def __enter__(self) -> 'Asker':
        self.thread.start()
        return self

    def __exit__(self, *_: object) -> None:
        self.stop.set()
        self.thread.join()


class Loops:
    """Reads the histograms of step durations that loop_time.c records."""

    def __init__(self, directory: str) -> None:
        self.directory = directory
        library = os.path.join(directory, 'loop_time.so')
        subprocess.run(
            ['cc', '-std=c11', '-D_GNU_SOURCE', '-O2', '-shared', '-fPIC',
             '-o', library, os.path.join(os.path.dirname(__file__),
                                         'loop_time.c')],
            check=True)
        self.env = {'LD_PRELOAD': library, 'LOOP_TIME': directory}

    def read(self, e: Ensemble) -> List['array.array[int]']:
        counts = []
        for member in e.servers:
            path = os.path.join(self.directory, str(member.pid))
            with open(path, 'rb') as file:
                counts.append(array.array('Q', file.read()))
        return counts


def wait_ms(before: 'array.array[int]', after: 'array.array[int]',
            seconds: float) -> float:
    """Returns the p99 of the time for which a request waits for the event
    loop, assuming that requests arrive at random times."""
    step_ms = 0.01
    # longer counts the loop steps that reach this bucket. waiting counts the
    # intervals of step_ms in which a step has at least that much time left.
    longer = waiting = 0
    for steps in range(len(after) - 1, 0, -1):
        longer += after[steps] - before[steps]
        waiting += longer
        if waiting * step_ms > seconds * 1000 / 100:
            return steps * step_ms
    return 0


class Load(NamedTuple):
    """The results of one run of the fixed-rate load."""
    p99_ms: float
    cores: float    # The CPU usage of all servers.
    wait_ms: float  # The result of wait_ms() for the busiest server.


def ask(e: Ensemble, loops: Loops, name: str, args: argparse.Namespace,
        table: Table, verdict: rig.Verdict) -> None:
    def measure() -> Load:
        began, before = time.monotonic(), loops.read(e)
        result = rig.bench(e.servers, '%s --keep -r %d' % (
            args.load, args.rate), seconds=args.seconds)
        took = time.monotonic() - began
        return Load(p99_ms(result), cpu_us(result) * per_second(result) / 1e6,
                    max(wait_ms(*counts, took)
                        for counts in zip(before, loops.read(e))))

    def run(busy: bool, _: int) -> Load:
        with ExitStack() as stack:
            asker = (stack.enter_context(Asker(hosts, question)) if busy
                     else None)
            load = measure()
        if asker:
            durations.extend(asker.seconds)
            verdict.bar('%s: answered %s' % (name, asker.failure),
                        not asker.failure)
        print('p99 %.2f ms' % load.p99_ms, file=sys.stderr)
        return load

    question = QUESTIONS[name]
    hosts = rig.hosts(e.servers) if question.to_all else e.leader().hosts
    durations: List[float] = []
    before = len(logged_slow_steps(e.servers))
    loads = compare((False, True), run, args.rounds)
    p99 = loads.map(lambda load: load.p99_ms)
    ratio = p99.ratio(False, True)
    table.row('`%s`' % ' '.join(question.arguments),
              '%.2g s' % statistics.median(durations),
              '%.2g' % statistics.median(
                  b.cores - a.cores for a, b in zip(*loads.values())),
              '%.2f, %.2f' % (*loads.map(lambda x: x.wait_ms).medians(),),
              *p99.medians(), times(ratio))
    slow = logged_slow_steps(e.servers)[before:]
    print(*slow[:10], sep='\n', file=sys.stderr)
    verdict.bar('%s: p99 at most doubled: %.2f x' % (name, ratio), ratio <= 2)
    verdict.bar('%s: steps of over 20 ms: %d' % (name, len(slow)), not slow)


def main() -> int:
    parser = Options(__doc__, sessions=10000, rounds=5, seconds=5.0, rate=500)
    parser.add_argument('questions', nargs='*', metavar='QUERY',
                        default=[*QUESTIONS], help=', '.join(QUESTIONS))
    parser.add('nodes', 1000000, 'the number of znodes')
    parser.add('load', 'mixed --reads 50', 'the workload of corral-bench')
    args = parser.parse_args()
    _, most = resource.getrlimit(resource.RLIMIT_NOFILE)
    resource.setrlimit(resource.RLIMIT_NOFILE, (most, most))
    verdict = rig.Verdict()
    with ExitStack() as stack:
        loops = Loops(stack.enter_context(tempfile.TemporaryDirectory()))
        e = stack.enter_context(
            rig.ensemble('corral', config=CONFIG, env=loops.env))
        rig.bench(e.servers, 'populate --keep -k %d' % args.nodes)
        idle = subprocess.Popen(
            bench_command(e.hosts, '-t 86400 idle -c %d' % args.sessions),
            stdout=subprocess.DEVNULL)
        try:
            rig.wait_for(lambda: sum(
                int(m.metrics()['zk_num_alive_connections'])
                for m in e.servers) >= args.sessions, 'the sessions', 120)
            table = Table('question', 'takes', 'cores of the servers',
                          'wait for a loop, ms: calm, meanwhile',
                          'p99 ms, calm', 'p99 ms, meanwhile', 'ratio')
            for name in args.questions:
                ask(e, loops, name, args, table, verdict)
        finally:
            idle.kill()
            idle.wait()
    return verdict.status()


if __name__ == '__main__':
    sys.exit(main())
