#!/usr/bin/env python3
"""Compares two builds of corrald on a million znodes, in alternating rounds.

Each build has three servers. The rounds of a load are summed, so that the
totals cover several merges of the checkpoint.

  hot      overwrites a tenth of the znodes as fast as possible
  spread   overwrites all of the znodes as fast as possible
  large    writes values of 1 MB
  light    sends 1,000 writes/s
  latency  sends 1,000 small writes/s and 4 MB/s of large writes
  restart  kills a standalone server at several points of a merge cycle"""

import argparse
import contextlib
import statistics
from typing import Callable, Dict, List

import benchlib
import services
import sustained
from benchlib import ABBA, Results, Table
from harness.programs import CORRALD
from services import Sample, Service

PIPELINED = '-c 12 -d 100'
HUGE_KEYS = '--path /huge -k 20 -b 1000000'
FIGURES = {'cpu_us': 'CPU time (µs)', 'disk_bytes': 'Bytes written',
           'per_second': 'Writes/s', 'p50': 'p50 (ms)', 'p99': 'p99 (ms)',
           'p999': 'p99.9 (ms)', 'restart_s': 'Restart time (s)',
           'memory_mb': 'Memory per server (MB)',
           'peak_mb': 'Peak memory per server (MB)'}

Load = Callable[[Service, int], Sample]


def overwrite(service: Service, keys: int, writes: int, seed: int) -> Sample:
    return service.measure('%s -k %d -n %d --seed %d --filled set' % (
        PIPELINED, keys, writes, seed + 1))


def loads(args: argparse.Namespace) -> Dict[str, Load]:
    def restart(service: Service, number: int) -> Sample:
        # The odd count moves the crash through the delta and merge cycles.
        overwrite(service, args.znodes // (10 if number % 2 else 1),
                  args.znodes * 37 // 100, number)
        return {'restart_s': service.restart()}

    return {
        'hot': lambda service, number: overwrite(
            service, args.znodes // 10, args.znodes, number),
        'spread': lambda service, number: overwrite(
            service, args.znodes, args.znodes, number),
        'large': lambda service, _: service.measure(
            '-c 3 -n 300 %s set' % HUGE_KEYS),
        'light': lambda service, _: service.measure(
            '-c 3 -r 1000 -k %d -t 4 --filled set' % args.znodes),
        'latency': lambda service, _: sustained.steady_latency(
            service, args.znodes, args.seconds),
        'restart': restart}


def show(table: Table, name: str, results: Results) -> None:
    for figure, heading in FIGURES.items():
        if figure in results['old'][0]:
            values = results.map(lambda sample: sample[figure])
            old, new = map(statistics.fmean, values.values())
            ratios = values.ratios('old', 'new')
            table.row(name, heading, old, new, '%.2f' % (new / old),
                      '%.2f to %.2f' % (min(ratios), max(ratios)))


def compare(args: argparse.Namespace, table: Table, count: int,
            names: List[str]) -> None:
    with contextlib.ExitStack() as stack:
        builds = {name: stack.enter_context(services.Corral(count, corrald))
                  for name, corrald in (('old', args.against),
                                        ('new', CORRALD))}
        for service in builds.values():
            service.load('-k %d populate' % args.znodes)
            service.load(sustained.LARGE_KEYS + ' populate')
            service.wait_idle()
        for name in names:
            load = loads(args)[name]
            show(table, name, benchlib.compare(
                builds, lambda build, number: {
                    **load(builds[build], number),
                    'memory_mb': builds[build].memory_bytes() / count / 1e6,
                    'peak_mb':
                        builds[build].memory_bytes('VmHWM') / count / 1e6},
                args.rounds, ABBA))


def main() -> None:
    names = ['hot', 'spread', 'light', 'latency', 'large', 'restart']
    parser = benchlib.Options(__doc__, against=None, only=names, rounds=6,
                              seconds=60.0, znodes=sustained.ZNODES)
    args = parser.parse_args()
    if not args.against or not set(args.only) <= set(names):
        parser.error('--against is required, and --only accepts ' +
                     ', '.join(names))
    table = Table('Load', 'Mean of the rounds', 'Old', 'New', 'Ratio',
                  'Ratios of the rounds')
    if replicated := [name for name in args.only if name != 'restart']:
        compare(args, table, 3, replicated)
    if 'restart' in args.only:
        compare(args, table, 1, ['restart'])


if __name__ == '__main__':
    main()
