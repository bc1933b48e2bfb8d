"""The description of a job, and the recorded timings that schedule it."""

import dataclasses
import os
import shlex
from typing import Dict, NamedTuple, Sequence

ROOT = os.path.dirname(os.path.dirname(os.path.dirname(
    os.path.abspath(__file__))))
OUT = os.path.join(ROOT, 'build-tests')
TIMINGS = os.path.join(ROOT, 'tests', 'seconds')


class Timing(NamedTuple):
    seconds: int
    cpu: int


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
    # The job only computes, so it can use whatever CPU time is left.
    background: bool = False
    # No other foreground job may run at the same time.
    alone: bool = False
    long_only: bool = False
    # The default applies to a job that tests/seconds does not list yet.
    timing: Timing = Timing(60, 30)

    def is_build(self) -> bool:
        return self.name.startswith('build-')

    def shell_command(self) -> str:
        """Returns a line that runs the job from the source tree's root."""
        variables = ['%s=%s' % (name, shlex.quote(value))
                     for name, value in sorted(self.env.items())]
        return ' '.join(variables + [shlex.join(self.command)])


def read_timings(path: str) -> Dict[str, Timing]:
    """Parses lines of the form "NAME SECONDS CPU_SECONDS"."""
    with open(path) as lines:
        return {name: Timing(int(seconds), int(cpu))
                for name, seconds, cpu in map(str.split, lines)}


def write_timings(path: str, timings: Dict[str, Timing]) -> None:
    with open(path, 'w') as file:
        for name, timing in sorted(timings.items()):
            print(name, *timing, file=file)
