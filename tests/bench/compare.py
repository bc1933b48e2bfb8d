#!/usr/bin/env python3
"""Checks that corrald is at most 5% slower than another build.

    tests/bench/compare.py --against OLD_CORRALD            8 minutes
    tests/bench/compare.py --against OLD_CORRALD --quick    under 4 minutes

For each load, the script compares the servers' CPU time per operation, and the
elapsed time per operation or, at a fixed rate, the p50 latency. A ratio above
1 means that this build is slower. Both builds should use the same compiler
options. The verdict is one of the following (see builds.py):

    WORSE    The confidence interval is above 1.05. The exit status is 1.
    unclear  Only the median is above 1.05. Repeat the load with --only and
             more --rounds.

The loads use one identity and historyBytes=0, so that savings in background
work cannot hide a slower request path, and the background work of one build
cannot disturb the other build. targets.py checks the costs that this omits."""

import sys

import builds
import rig
import services
from benchlib import (BAAB, Options, Report, Results, Table, compare, cpu_us,
                      p50_us, per_second, times)
from harness.programs import CORRALD

CONFIG = 'historyBytes=0\n'
WARMUP_S = 0.15

# Each load has a number of servers and the arguments of corral-bench.
LOADS = {
    'get-deep': (1, 'get -c 10 -d 100'),
    'get-wide': (1, 'get -c 50 -d 1'),
    'set-deep': (1, 'set -c 10 -d 100'),
    'set-single': (1, 'set -c 1 -d 1'),
    'set-rate': (1, 'set -c 10 -r 5000'),
    'create-deep': (1, 'create -c 10 -d 100 -k 1000000'),
    'connect': (1, 'connect -c 10'),
    'watch': (1, 'watch -c 1001'),
    'three-set-deep': (3, 'set -c 12 -d 100'),
    'three-set-single': (3, 'set -c 1 -d 1 --to followers'),
    'three-set-rate': (3, 'set -c 12 -r 5000'),
    'three-mixed': (3, 'mixed -c 48 -d 1'),
}


def measure(name: str, against: str, rounds: int, seconds: float) -> Results:
    """Uses new servers, so that earlier loads do not affect this one."""
    def run(build: str, number: int) -> Report:
        return rig.bench(sides[build].ensemble.servers,
                         '%s --keep --path /bench-%d' % (arguments, number),
                         seconds=seconds, warmup=WARMUP_S)

    count, arguments = LOADS[name]
    with services.Corral(count, against, CONFIG) as old, \
            services.Corral(count, CORRALD, CONFIG) as new:
        sides = {'old': old, 'new': new}
        return compare(sides, run, rounds, BAAB)


def main() -> int:
    parser = Options(__doc__, against=None, only=list(LOADS))
    parser.add('quick', False, 'run 10 rounds of 0.5 s instead of 16 of 1 s')
    parser.add_argument('--rounds', type=int, help='the number of rounds')
    parser.add_argument('--seconds', type=float, help='the length of each run')
    args = parser.parse_args()
    if not args.against:
        parser.error('--against is required')
    if not set(args.only) <= set(LOADS):
        parser.error('--only accepts ' + ', '.join(LOADS))
    rounds, seconds = (10, 0.5) if args.quick else (16, 1)
    table = Table('Load', 'Metric (us)', 'Old', 'New', 'Ratio', 'Interval',
                  'Verdict')
    worse = False
    for name in args.only:
        results = measure(name, args.against, args.rounds or rounds,
                          args.seconds or seconds)
        figures = {'CPU time': results.map(cpu_us)}
        if name.endswith('-rate'):
            figures['p50 latency'] = results.map(p50_us)
        else:
            figures['elapsed'] = results.map(lambda r: 1e6 / per_second(r))
        for metric, values in figures.items():
            row = builds.judge(values.ratios('old', 'new'))
            worse |= row.worse
            table.row(name, metric, *values.medians(), times(row.ratio),
                      '%.2f to %.2f' % (row.least, row.most),
                      'WORSE' if row.worse else
                      'unclear' if row.ratio > builds.LIMIT else 'ok')
    return int(worse)


if __name__ == '__main__':
    sys.exit(main())
