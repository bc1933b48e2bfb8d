#!/usr/bin/env python3
"""Measures three servers whose clients send one request at a time.

    light_load.py [--apache] [--against OLD_CORRALD]
    light_load.py --only set-1000 --rounds 3 --seconds 1 --against OLD_CORRALD
    light_load.py --floor [--against OLD_CORRALD]
    light_load.py --calls

The CPU time is the total of all servers per operation. Each round measures
every ensemble, and the order changes every round. The figures and the ratios
are medians of the rounds. With --against, the script exits with status 1 if a
target is missed.

With --floor, one client sends 1,000 writes per second to the leader, and each
round also runs floor.c, the cheapest possible implementation of that work.

With --calls, the script instead counts the system calls of each server per
operation. This uses perf, and needs root or kernel.perf_event_paranoid=-1."""

import argparse
import contextlib
import json
import operator
import os
import re
import subprocess
import sys
from typing import Dict, List, NamedTuple, Tuple

import rig
import services
from benchlib import (BAAB, Options, Table, bench_command, compare, cpu_us,
                      p50_us, p99_us, times)
from harness.ensemble import Ensemble

WARMUP_S = 0.3
FLOOR_RATE = 1000
FIGURES = {'CPU us': cpu_us, 'p50 us': p50_us, 'p99 us': p99_us}


class Work(NamedTuple):
    label: str
    arguments: str
    bars: Dict[str, float]  # The highest allowed ratios to the old build.


WORKS: Dict[str, Work] = {
    'set-1000': Work('1,000 sets/s', 'set -c 10 -r 1000', {'CPU us': 0.45}),
    'set-5000': Work('5,000 sets/s', 'set -c 10 -r 5000',
                     {'CPU us': 0.45, 'p99 us': 0.3}),
    'mixed': Work('90 % get, 10 % set, 50 x 1', 'mixed -c 50 -d 1',
                  {'CPU us': 0.6}),
    'get': Work('get, 50 x 1', 'get -c 50 -d 1', {}),
    'alone': Work('set, 1 x 1', 'set -c 1 -d 1', {'p50 us': 1.05}),
}

# Count only these calls, because perf sets up each event slowly.
CALLS = '''epoll_wait recvfrom recvmsg read readv sendto sendmsg write writev
futex pwrite64 pwritev2 fdatasync io_uring_enter epoll_ctl timerfd_settime
clock_gettime statfs'''.split()


def start(stack: contextlib.ExitStack,
          args: argparse.Namespace) -> Dict[str, Ensemble]:
    """Starts the ensembles and returns them by column heading."""
    ensembles: Dict[str, Ensemble] = {}
    if args.apache:
        rig.kinds(True)
        ensembles['Apache'] = stack.enter_context(rig.ensemble('apache'))
        for work in ('set', 'get'):  # Warm up the JIT compiler.
            rig.bench(ensembles['Apache'].servers, work + ' -c 10 -d 100',
                      seconds=args.warm, warmup=0)
    if args.against:
        ensembles['old'] = stack.enter_context(
            rig.ensemble('corral', binary=os.path.abspath(args.against)))
    ensembles['Corral'] = stack.enter_context(rig.ensemble('corral'))
    return ensembles


def print_figures(ensembles: Dict[str, Ensemble], names: List[str],
                  args: argparse.Namespace) -> int:
    verdict = rig.Verdict()
    others = [name for name in ensembles if name != 'Corral']
    table = Table('work', 'figure', *ensembles, *('of ' + o for o in others))
    bars: List[Tuple[str, bool]] = []
    for name in names:
        work = WORKS[name]
        results = compare(ensembles, lambda side, _: rig.bench(
            ensembles[side].servers, work.arguments, seconds=args.seconds,
            warmup=WARMUP_S), args.rounds, BAAB)
        for label, figure in FIGURES.items():
            values = results.map(figure)
            table.row(work.label, label, *values.medians(),
                      *(times(values.ratio(o, 'Corral')) for o in others))
            if 'old' in values and label in work.bars:
                part = values.ratio('old', 'Corral')
                bars.append(('%s: %s <= %g x the old: %.2f x' % (
                    work.label, label, work.bars[label], part),
                    part <= work.bars[label]))
    for text, holds in bars:
        verdict.bar(text, holds)
    return verdict.status()


def print_floor_ratios(ensembles: Dict[str, Ensemble],
                       args: argparse.Namespace) -> int:
    def run(side: str, _: int) -> Dict[str, float]:
        if side == 'floor':
            return services.measure_floor(FLOOR_RATE, args.seconds)
        e = ensembles[side]
        report = rig.bench([e.leader()], 'set -c 1 -r %d' % FLOOR_RATE,
                           e.servers, args.seconds, WARMUP_S)
        return {'cpu_us': cpu_us(report), 'p50_us': p50_us(report),
                'p99_us': p99_us(report)}

    results = compare(['floor', *ensembles], run, args.rounds, BAAB)
    table = Table('figure', *results,
                  *(name + ' / floor' for name in ensembles))
    for name in 'cpu_us', 'p50_us', 'p99_us':
        values = results.map(operator.itemgetter(name))
        table.row(name, *values.medians(),
                  *(times(values.ratio('floor', side)) for side in ensembles))
    return 0


def count(e: Ensemble, work: Work, seconds: float) -> Dict[str, List[float]]:
    """Maps each system call to its count per operation on each server."""
    owner = {int(thread): column for column, m in enumerate(e.servers)
             for thread in os.listdir('/proc/%d/task' % m.pid)}
    events = ['raw_syscalls:sys_enter'] + [
        'syscalls:sys_enter_' + call for call in CALLS]
    # Use few keys and no warm-up, so that the setup adds few calls.
    done = subprocess.run(
        ['perf', 'stat', '--per-thread', '-x', ',', '-e', ','.join(events),
         '-p', ','.join(str(m.pid) for m in e.servers), '--',
         *bench_command(e.hosts, '--keep -k 10 -w 0 -t %s %s' % (
             seconds, work.arguments))],
        stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True)
    lines = re.findall(r'^.*-(\d+),(\d+),,\w+:sys_enter_?(\w*),', done.stderr,
                       re.M)
    if done.returncode != 0 or not lines:
        raise SystemExit('perf stat: status %d: %s' % (
            done.returncode, done.stderr))
    requests = json.loads(done.stdout)['operations']
    calls: Dict[str, List[float]] = {}
    for thread, number, call in lines:
        row = calls.setdefault(call or 'all', [0.0] * len(e.servers))
        row[owner[int(thread)]] += int(number) / requests
    return calls


def print_calls(ensembles: Dict[str, Ensemble], names: List[str],
                args: argparse.Namespace) -> int:
    for name in names:
        for side, e in ensembles.items():
            e.servers.sort(key=lambda m: m.mode() != 'leader')
            calls = count(e, WORKS[name], args.seconds)
            print()
            table = Table('%s, %s: calls each' % (WORKS[name].label, side),
                          'all servers', 'leader', 'follower', 'follower')
            for call, row in sorted(calls.items(), key=lambda c: -sum(c[1])):
                if sum(row) >= 0.005:
                    table.row(call, *('%.2f' % n for n in [sum(row), *row]))
    return 0


def main() -> int:
    parser = Options(__doc__, against=None, rounds=5, seconds=3.0, warm=10.0)
    parser.add('only', '', 'a comma-separated subset of ' + ', '.join(WORKS))
    parser.add('apache', False, 'also measure Apache ZooKeeper')
    parser.add('floor', False, 'compare with floor.c')
    parser.add('calls', False, 'count system calls')
    args = parser.parse_args()
    names = args.only.split(',') if args.only else list(WORKS)
    if not set(names) <= set(WORKS):
        parser.error('--only accepts ' + ', '.join(WORKS))
    with contextlib.ExitStack() as stack:
        ensembles = start(stack, args)
        if args.floor:
            return print_floor_ratios(ensembles, args)
        status = (print_calls if args.calls else print_figures)(
            ensembles, names, args)
    return status


if __name__ == '__main__':
    sys.exit(main())
