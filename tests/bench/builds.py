"""Two builds of corrald side by side, for compare.py --against: server
CPU per operation of the new one as a share of the old one's.

Each round measures both builds, one directly after the other and the old one
first in every second round, so that what else the machine does meets both. A
row is the median of the rounds' ratios. Its range misses the true ratio on
either side in one case of fifty at most; a build is worse where all of the
range lies above the limit. Fewer than six rounds cannot tell."""

import math
import os
import statistics
import sys
from typing import Callable, Dict, List, NamedTuple, Sequence, Tuple

ROOT = os.path.abspath(os.path.join(os.path.dirname(__file__), '..', '..'))
sys.path.insert(0, os.path.join(ROOT, 'tests'))
from harness.corral_server import CorralServer  # noqa: E402

LIMIT = 1.05
CHANCE = 0.02

# name, label, arguments of corral-bench. Rounds are short: the warm-up, too.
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

# What measures: tests/bench/compare.py has it. Server, arguments, seconds.
Bench = Callable[[CorralServer, str, float], Dict[str, float]]


class Build(CorralServer):  # type: ignore[misc]
    """A corrald of a given path instead of the built one."""

    def __init__(self, program: str, config: str) -> None:
        self.program = os.path.abspath(program)
        super().__init__(config=config)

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


def place(rounds: int) -> int:
    """The range's ends, counted from the ends of the sorted ratios: 2 is the
    second smallest and the second largest, 0 means too few rounds. As many
    rounds lie below the true ratio as coins fall on one side."""
    chance, count = 0.0, 0
    while count < rounds:
        chance += math.comb(rounds, count) / 2 ** rounds
        if chance > CHANCE:
            break
        count += 1
    return count


def judge(ratios: Sequence[float]) -> Row:
    ordered = sorted(ratios)
    end = place(len(ordered))
    if end == 0:
        return Row(statistics.median(ordered), 0, math.inf)
    return Row(statistics.median(ordered), ordered[end - 1], ordered[-end])


def measure(bench: Bench, builds: Tuple[CorralServer, CorralServer],
            arguments: str, rounds: int,
            seconds: float) -> Tuple[List[float], List[float]]:
    """Microseconds of CPU per operation of each build, round by round."""
    cpu: Tuple[List[float], List[float]] = ([], [])
    for number in range(rounds):
        for side in ((0, 1) if number % 2 else (1, 0)):
            result = bench(builds[side], '%s -w %g --path /bench-%d' % (
                arguments, WARMUP_S, number), seconds)
            cpu[side].append(result['server_cpu_us_per_operation'])
    return cpu


def compare(bench: Bench, old: str, new: str, config: str, rounds: int,
            seconds: float, only: Sequence[str]) -> int:
    """Prints the table; 1 when a row is worse, else 0."""
    print('| work | server CPU, us each: old | new | ratio | its range | |')
    print('|---|---|---|---|---|---|')
    worse = 0
    for name, label, arguments in LOADS:
        if only and name not in only:
            continue
        # Fresh servers for each row: none measures what the last one left.
        with Build(old, config) as before, Build(new, config) as after:
            cpu = measure(bench, (before, after), arguments, rounds, seconds)
        row = judge([b / a for a, b in zip(*cpu)])
        worse += row.worse
        print('| %s | %.3g | %.3g | %.2f x | %.2f to %.2f | %s |' % (
            label, statistics.median(cpu[0]), statistics.median(cpu[1]),
            row.ratio, row.least, row.most, 'WORSE' if row.worse else ''),
            flush=True)
    return 1 if worse else 0
