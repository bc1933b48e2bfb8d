"""The description of a job, and the recorded timings that schedule it."""

import dataclasses
import os
import shlex
from typing import Dict, NamedTuple, Sequence

ROOT = os.path.dirname(os.path.dirname(os.path.dirname(
    os.path.abspath(__file__))))
OUT = os.path.join(ROOT, 'build-tests')
TIMINGS = os.path.join(ROOT, 'tests', 'seconds')
# The timings of one pass of the jobs that --long adds or enlarges.
LONG_TIMINGS = os.path.join(ROOT, 'tests', 'seconds-long')


class Timing(NamedTuple):
    seconds: int
    cpu: int
    # The basis of a timing that was estimated instead of measured.
    remark: str = ''

    def times(self, factor: float) -> 'Timing':
        return self._replace(seconds=round(self.seconds * factor),
                             cpu=round(self.cpu * factor))


UNKNOWN_TIMING = Timing(60, 30, 'unknown')


@dataclasses.dataclass
class Job:
    """One command. Exit status 0 is a pass, and 77 is a skip."""

    name: str
    stage: str
    command: Sequence[str]
    env: Dict[str, str] = dataclasses.field(default_factory=dict)
    # The directory in build-tests that the job uses, and the make targets
    # that it needs there. A job without targets needs no build.
    build: str = 'gcc'
    targets: Sequence[str] = ()
    # The jobs that must pass before this job starts.
    needs: Sequence[str] = ()
    # The test files that select this job, relative to the source tree.
    files: Sequence[str] = ()
    # How to run a single case: 'criterion', 'script', or '' if not possible.
    cases: str = ''
    # The job depends on real clocks, so it is run again if it fails.
    retry: bool = False
    # The job only computes, so it can run at a lower priority.
    background: bool = False
    # The job starts a process on every core.
    all_cores: bool = False
    # The job starts systemd, Docker or Kubernetes. Such jobs share files and
    # addresses, so they never overlap.
    real_system: bool = False
    # No other foreground job may run at the same time.
    alone: bool = False
    long_only: bool = False
    # How many times the job repeats its scenarios (see budget.py).
    passes: float = 1
    timing: Timing = UNKNOWN_TIMING

    def is_build(self) -> bool:
        return self.name.startswith('build-')

    def shell_command(self) -> str:
        """Returns a line that runs the job from the source tree's root."""
        variables = ['%s=%s' % (name, shlex.quote(value))
                     for name, value in sorted(self.env.items())]
        return ' '.join(variables + [shlex.join(self.command)])


def read_timings(path: str) -> Dict[str, Timing]:
    """Parses lines of the form "NAME SECONDS CPU_SECONDS [REMARK]"."""
    with open(path) as lines:
        return {name: Timing(int(seconds), int(cpu), ' '.join(remark))
                for name, seconds, cpu, *remark in map(str.split, lines)}


def write_timings(path: str, timings: Dict[str, Timing]) -> None:
    with open(path, 'w') as file:
        for name, timing in sorted(timings.items()):
            print(('%s %d %d %s' % (name, *timing)).rstrip(), file=file)
