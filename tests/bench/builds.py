"""Compares the server CPU time per operation of two builds of corrald, for
compare.py --against.

Each round measures both builds, and the order changes every round so that
other load on the machine affects both equally. Each row shows the median of
the ratios of the rounds, and a confidence interval that misses the true ratio
with a probability of at most 2% on each side. The new build is worse if the
whole interval is above LIMIT. This requires at least six rounds."""

import math
import os
import statistics
from typing import Callable, List, NamedTuple, Sequence

from benchlib import (BAAB, STANDALONE_CONFIG, Report, Table, compare, cpu_us,
                      times)
from harness.corral_server import CorralServer

LIMIT = 1.05
CHANCE = 0.02

# Each load has a name, a label and the arguments of corral-bench.
LOADS = [
    ('get-deep', 'get 100 B, 10 x 100', 'get -c 10 -d 100'),
    ('get-wide', 'get 100 B, 50 x 1', 'get -c 50 -d 1'),
    ('set-deep', 'set 100 B, 10 x 100', 'set -c 10 -d 100'),
    ('set-single', 'set 100 B, 1 x 1', 'set -c 1 -d 1'),
    ('set-rate', 'set 100 B at 5,000 /s', 'set -c 10 -r 5000'),
    ('create-deep', 'create 100 B, 10 x 100',
     'create -c 10 -d 100 -k 4000000 --keep'),
    ('connect', 'connect + close, 10 at a time', 'connect -c 10'),
    ('watch', '1 change to 2,000 watchers', 'watch -c 2001'),
]
WARMUP_S = 0.2

# Runs corral-bench, given the server, the arguments and the duration.
Bench = Callable[[CorralServer, str, float], Report]


class Build(CorralServer):  # type: ignore[misc]
    """A standalone server that runs the given corrald executable."""

    def __init__(self, program: str) -> None:
        self.program = os.path.abspath(program)
        super().__init__(STANDALONE_CONFIG)

    def command(self) -> List[str]:
        arguments: List[str] = super().command()[1:]
        return [self.program] + arguments


class Row(NamedTuple):
    ratio: float
    least: float
    most: float

    @property
    def worse(self) -> bool:
        return self.least > LIMIT


def bound_rank(rounds: int) -> int:
    """Returns the rank of the interval's bounds among the sorted ratios. For
    example, 2 selects the second smallest and the second largest, and 0 means
    that there are too few rounds. The number of ratios below the true ratio
    follows a binomial distribution."""
    chance, count = 0.0, 0
    while count < rounds:
        chance += math.comb(rounds, count) / 2 ** rounds
        if chance > CHANCE:
            break
        count += 1
    return count


def judge(ratios: Sequence[float]) -> Row:
    ordered = sorted(ratios)
    end = bound_rank(len(ordered))
    if end == 0:
        return Row(statistics.median(ordered), 0, math.inf)
    return Row(statistics.median(ordered), ordered[end - 1], ordered[-end])


def report(bench: Bench, old: str, new: str, rounds: int, seconds: float,
           only: Sequence[str]) -> int:
    """Prints the table. Returns 1 if any row is worse, and 0 otherwise."""
    table = Table('work', 'server CPU, us each: old', 'new', 'ratio',
                  'its range', '')
    worse = 0
    for name, label, arguments in LOADS:
        if only and name not in only:
            continue
        # Use fresh servers, so that earlier loads do not affect this one.
        with Build(old) as before, Build(new) as after:
            cpu = compare((before, after), lambda server, number: bench(
                server, '%s -w %g --path /bench-%d' % (
                    arguments, WARMUP_S, number), seconds),
                rounds, BAAB).map(cpu_us)
        row = judge(cpu.ratios(before, after))
        worse += row.worse
        table.row(label, *cpu.medians(), times(row.ratio),
                  '%.2f to %.2f' % (row.least, row.most),
                  'WORSE' if row.worse else '')
    return 1 if worse else 0
