"""Decides whether a build of corrald is slower than another build.

The decision uses the median of the ratios of the rounds, and a confidence
interval that misses the true ratio with a probability of at most 2% on each
side. The new build is worse if the whole interval is above LIMIT. This
requires at least six rounds."""

import math
import os
import statistics
from typing import List, NamedTuple, Sequence

from benchlib import STANDALONE_CONFIG
from harness.corral_server import CorralServer

LIMIT = 1.05
CHANCE = 0.02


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
