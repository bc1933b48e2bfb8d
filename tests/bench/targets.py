#!/usr/bin/env python3
"""Checks the costs of the default configuration against their targets.

    tests/bench/targets.py
    tests/bench/targets.py --only light --rounds 3 --seconds 1

history     Creates, with the default history and with historyBytes=0.
locks       The same comparison for lock cycles, including the peak memory.
identities  Pipelined sets, with and without a second identity that sends five
            reads per second.
disk        Bytes written for creates on three servers, compared with
            ZooKeeper, which the first run downloads with Maven.
light       Sets at a fixed rate from one client at the leader of three
            servers, compared with the floor (see floor.c).

No client queries the history, so the results exclude the cost of indexing.
CPU time and bytes are counted for all threads until the servers are idle. All
loads include the second identity unless noted otherwise. Each result is the
median of the ratios of alternating rounds. --seconds applies to "light", and
half of it to "identities"; the other loads have a fixed size. A complete run
takes about six minutes. The exit status is 1 if a target is missed."""

import statistics
import sys
from typing import Callable, Dict, Iterator, List, NamedTuple, Optional, Tuple

import measurements
from benchlib import Options, Table
from harness.programs import CORRALD
from measurements import Bench, Samples, figure

MB = 1e6


class Row(NamedTuple):
    label: str
    baseline: List[float]  # One value for each round.
    measured: List[float]
    limit: Optional[float]
    is_difference: bool = False  # If true, the limit is in MB.

    def rounds(self) -> List[float]:
        return [b - a if self.is_difference else b / a
                for a, b in zip(self.baseline, self.measured)]

    def missed(self) -> bool:
        return (self.limit is not None and
                statistics.median(self.rounds()) > self.limit)


def history_rows(samples: Samples) -> Iterator[Row]:
    for title, results in samples.items():
        cpu = figure(results, 'cpu_us')
        yield Row(title + ', history against none: CPU (us)',
                  cpu['disabled'], cpu['default'], 1.15)


def lock_rows(samples: Samples) -> Iterator[Row]:
    yield from history_rows(samples)
    for title, results in samples.items():
        peak = figure(results, 'peak_bytes').map(lambda size: size / MB)
        yield Row(title + ', history against none: peak memory (MB)',
                  peak['disabled'], peak['default'], 16, is_difference=True)


def identity_rows(samples: Samples) -> Iterator[Row]:
    for title, results in samples.items():
        cpu = figure(results, 'cpu_us')
        yield Row(title + ', two identities against one: CPU (us)',
                  cpu['one identity'], cpu['two identities'], 1.1)


def disk_rows(samples: Samples) -> Iterator[Row]:
    for title, results in samples.items():
        written = figure(results, 'disk_bytes')
        yield Row(title + ', against ZooKeeper: bytes written',
                  written['ZooKeeper'], written['Corral'], 1.3)


def light_rows(samples: Samples) -> Iterator[Row]:
    """Corral's latency counts from the time at which a write was due. The
    target is stricter than a like-for-like comparison, because it counts the
    floor's latency only from the time at which the write was sent."""
    for title, results in samples.items():
        label = title + ', against the floor: '
        cpu, p50 = figure(results, 'cpu_us'), figure(results, 'p50_us')
        yield Row(label + 'CPU (us)', cpu['floor'], cpu['Corral'], 1.35)
        yield Row(label + 'p50 (us)',
                  figure(results, 'p50_since_sent_us')['floor'],
                  p50['Corral'], 1.25)
        yield Row(label + 'p50, both from the due time (us)', p50['floor'],
                  p50['Corral'], None)


CHECKS: Dict[str, Tuple[Callable[[Bench], Samples],
                        Callable[[Samples], Iterator[Row]]]] = {
    'history': (measurements.history_creates, history_rows),
    'locks': (measurements.history_locks, lock_rows),
    'identities': (measurements.second_identity, identity_rows),
    'disk': (measurements.disk_writes, disk_rows),
    'light': (measurements.light_load, light_rows),
}


def new_table() -> Table:
    return Table('Measurement', 'Baseline', 'Measured', 'Result', 'Range',
                 'Target', 'Verdict')


def print_rows(table: Table, name: str, samples: Samples) -> bool:
    """Prints the rows of one check. Returns true if a target is missed."""
    rows = list(CHECKS[name][1](samples))
    for row in rows:
        shape = '%+.1f MB' if row.is_difference else '%.2fx'
        rounds = row.rounds()
        verdict = ['-', '-'] if row.limit is None else [
            'at most ' + shape % row.limit,
            'MISSED' if row.missed() else 'met']
        table.row(row.label, statistics.median(row.baseline),
                  statistics.median(row.measured),
                  shape % statistics.median(rounds),
                  '%s to %s' % (shape % min(rounds), shape % max(rounds)),
                  *verdict)
    return any(row.missed() for row in rows)


def main() -> int:
    parser = Options(__doc__, only=list(CHECKS), rounds=5, seconds=2.0,
                     scale=1.0, verbose=False)
    parser.set_defaults(warm=0.5)
    parser.add('corrald', CORRALD, 'the server to measure')
    parser.add('config', [], 'comma-separated KEY=VALUE settings for corrald')
    args = parser.parse_args()
    if not set(args.only) <= set(CHECKS):
        parser.error('--only accepts ' + ', '.join(CHECKS))
    if min(args.rounds, args.seconds, args.scale) <= 0:
        parser.error('--rounds, --seconds and --scale must be positive')
    table = new_table()
    with Bench(args, {}) as bench:
        missed = [print_rows(table, name, CHECKS[name][0](bench))
                  for name in args.only]
    return int(any(missed))


if __name__ == '__main__':
    sys.exit(main())
