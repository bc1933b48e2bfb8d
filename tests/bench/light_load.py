#!/usr/bin/python3
"""An ordinary day: three servers, whose clients send one request at a time.

    light_load.py [--apache] [--against OLD_CORRALD]
    light_load.py --only set-1000 --rounds 3 --seconds 1 --against OLD
    light_load.py --calls

CPU is that of all servers for an operation.
The ensembles are measured in turn in each round, and figures are medians of
the rounds; so are ratios, of the two figures of one round. With --against the
exit status is 1 when a bar is missed.

--calls counts the system calls of each server for an operation instead, with
perf: as root, or with kernel.perf_event_paranoid=-1."""

import argparse
import contextlib
import json
import os
import re
import statistics
import subprocess
import sys
from typing import Callable, Dict, List, NamedTuple, Optional, Tuple

import rig
from harness.ensemble import Ensemble
from harness.programs import CORRAL_BENCH

WARMUP_S = 0.3


def cpu(result: dict) -> float:
    return float(result['server_cpu_us_per_operation'])


def p50(result: dict) -> float:
    return float(result['latency_us']['p50'])


def p99(result: dict) -> float:
    return float(result['latency_us']['p99'])


FIGURES: Dict[str, Callable[[dict], float]] = {
    'CPU us': cpu, 'p50 us': p50, 'p99 us': p99,
}


class Work(NamedTuple):
    label: str
    arguments: str
    bars: Dict[str, float]  # of the older build's figure, at most


WORKS: Dict[str, Work] = {
    'set-1000': Work('1,000 sets/s', 'set -c 10 -r 1000', {'CPU us': 0.45}),
    'set-5000': Work('5,000 sets/s', 'set -c 10 -r 5000',
                     {'CPU us': 0.45, 'p99 us': 0.3}),
    'mixed': Work('90 % get, 10 % set, 50 x 1', 'mixed -c 50 -d 1',
                  {'CPU us': 0.6}),
    'get': Work('get, 50 x 1', 'get -c 50 -d 1', {}),
    'alone': Work('set, 1 x 1', 'set -c 1 -d 1', {'p50 us': 1.05}),
}

# Each is an event of its own, and each event takes perf a while to set up.
CALLS = '''epoll_wait recvfrom recvmsg read readv sendto sendmsg write writev
futex pwrite64 pwritev2 fdatasync io_uring_enter epoll_ctl timerfd_settime
clock_gettime statfs'''.split()


def start(stack: contextlib.ExitStack,
          args: argparse.Namespace) -> Dict[str, Ensemble]:
    """By the names of their columns; the new build is the last."""
    ensembles: Dict[str, Ensemble] = {}
    if args.apache:
        rig.kinds(True)
        ensembles['Apache'] = stack.enter_context(rig.ensemble('apache'))
        for work in ('set', 'get'):  # the JVM compiles what it does often
            rig.bench(ensembles['Apache'].servers, work + ' -c 10 -d 100',
                      seconds=args.warm, warmup=0)
    if args.against:
        ensembles['old'] = stack.enter_context(
            rig.ensemble('corral', binary=os.path.abspath(args.against)))
    ensembles['Corral'] = stack.enter_context(rig.ensemble('corral'))
    return ensembles


def measure(ensembles: Dict[str, Ensemble], work: Work,
            args: argparse.Namespace) -> Dict[str, List[dict]]:
    results: Dict[str, List[dict]] = {name: [] for name in ensembles}
    for number in range(args.rounds):
        # The other way round in each second round: nobody is always first.
        for name in list(ensembles)[::1 if number % 2 else -1]:
            results[name].append(rig.bench(
                ensembles[name].servers, work.arguments, seconds=args.seconds,
                warmup=WARMUP_S))
    return results


def ratio(results: Dict[str, List[dict]], other: str,
          figure: Callable[[dict], float]) -> Optional[float]:
    if other not in results:
        return None
    return statistics.median(
        figure(new) / figure(old)
        for new, old in zip(results['Corral'], results[other]))


def compare(ensembles: Dict[str, Ensemble], names: List[str],
            args: argparse.Namespace) -> int:
    verdict = rig.Verdict()
    others = [name for name in ensembles if name != 'Corral']
    head = ['work', 'figure', *ensembles, *('of ' + o for o in others)]
    print('| %s |\n%s|' % (' | '.join(head), '|---' * len(head)), flush=True)
    bars: List[Tuple[str, bool]] = []
    for name in names:
        work = WORKS[name]
        results = measure(ensembles, work, args)
        for label, figure in FIGURES.items():
            row = [rig.shown(statistics.median(map(figure, runs)))
                   for runs in results.values()]
            row += ['%.2f x' % (ratio(results, other, figure) or 0)
                    for other in others]
            print('| %s | %s | %s |' % (work.label, label, ' | '.join(row)),
                  flush=True)
            part = ratio(results, 'old', figure)
            if part is not None and label in work.bars:
                bars.append(('%s: %s <= %g x the old: %.2f x' % (
                    work.label, label, work.bars[label], part),
                    part <= work.bars[label]))
    for text, holds in bars:
        verdict.bar(text, holds)
    return verdict.status()


def count(e: Ensemble, work: Work, seconds: float) -> Dict[str, List[float]]:
    """Calls for an operation, by their names; a column for each server."""
    owner = {int(thread): column for column, m in enumerate(e.servers)
             for thread in os.listdir('/proc/%d/task' % m.pid)}
    events = ['raw_syscalls:sys_enter'] + [
        'syscalls:sys_enter_' + call for call in CALLS]
    # Few keys and no warm-up: nearly all that is counted is the work.
    done = subprocess.run(
        ['perf', 'stat', '--per-thread', '-x', ',', '-e', ','.join(events),
         '-p', ','.join(str(m.pid) for m in e.servers), '--',
         CORRAL_BENCH, '-s', rig.hosts(e.servers), '--no-progress',
         '--json', '--keep', '-k', '10', '-w', '0', '-t', str(seconds),
         *work.arguments.split()],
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
            print('\n| %s, %s: calls each | all servers | leader | follower '
                  '| follower |\n|---|---|---|---|---|' % (
                      WORKS[name].label, side))
            for call, row in sorted(calls.items(), key=lambda c: -sum(c[1])):
                if sum(row) >= 0.005:
                    print('| %s | %s |' % (call, ' | '.join(
                        '%.2f' % value for value in [sum(row), *row])),
                        flush=True)
    return 0


def main() -> int:
    parser = argparse.ArgumentParser(
        description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument('--only', metavar='NAME[,NAME]', default='',
                        help='of ' + ', '.join(WORKS))
    parser.add_argument('--apache', action='store_true',
                        help='also Apache ZooKeeper')
    parser.add_argument('--against', metavar='OLD_CORRALD',
                        help='also an older build, with bars')
    parser.add_argument('--rounds', type=int, default=5)
    parser.add_argument('--seconds', type=float, default=3,
                        help='of each run: 3')
    parser.add_argument('--warm', type=float, default=10,
                        help='seconds to warm up the JVM, twice: 10')
    parser.add_argument('--calls', action='store_true',
                        help='count system calls')
    args = parser.parse_args()
    names = args.only.split(',') if args.only else list(WORKS)
    if not set(names) <= set(WORKS):
        parser.error('--only is of ' + ', '.join(WORKS))
    with contextlib.ExitStack() as stack:
        ensembles = start(stack, args)
        status = (print_calls if args.calls else compare)(
            ensembles, names, args)
    return status


if __name__ == '__main__':
    sys.exit(main())
