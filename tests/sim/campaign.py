#!/usr/bin/env python3
"""Runs fresh seeds on all cores for a given amount of CPU time.

    scripts/testbuild.sh gcc tests/corral-sim
    scripts/testbuild.sh asan tests/corral-sim
    tests/sim/campaign.py --minutes 240

A tenth of the time runs under ASan, and another tenth with --history. The
campaign continues after a finding. It saves the output, which includes the
command to replay the finding, and the faults. The exit status is 1 if there
was a finding.

SIGINT or SIGTERM stops the campaign after the current seeds. If there was no
finding, the exit status is then 128 plus the number of the signal.
"""

import argparse
import concurrent.futures
import contextlib
import dataclasses
import os
import re
import shutil
import signal
import subprocess
import sys
import tempfile
import time
from pathlib import Path
from typing import List, NamedTuple, Set

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / 'runner'))
from job import OUT  # noqa: E402
from jobs import SANITIZER_ENV  # noqa: E402

# A part gives up after this many findings, which probably have one cause.
FINDINGS_MAX = 5
SEEDS_PER_PART = 10 ** 6


class Mode(NamedTuple):
    name: str
    build: str
    options: List[str]
    tenths: int  # The share of the CPU time.


MODES = [Mode('asan', 'asan', [], 1), Mode('history', 'gcc', ['--history'], 1),
         Mode('branching', 'gcc', ['--branching'], 4),
         Mode('plain', 'gcc', [], 4)]


@dataclasses.dataclass
class Interruption:
    """Passes a request to stop on to the running simulators."""

    number: int = 0  # The first signal that was received.
    pids: Set[int] = dataclasses.field(default_factory=set)

    def handle(self, number: int, _frame: object) -> None:
        if not self.number:
            self.number = number
            for pid in self.pids.copy():
                self.forward(pid)

    def forward(self, pid: int) -> None:
        # A simulator abandons its seed if it receives the same signal twice,
        # and the first signal may have reached the whole process group.
        with contextlib.suppress(ProcessLookupError):
            os.kill(pid, signal.SIGTERM if self.number == signal.SIGINT
                    else signal.SIGINT)

    def caused(self, status: int) -> bool:
        return self.number != 0 and -status in (signal.SIGINT, signal.SIGTERM)


@dataclasses.dataclass
class Part:
    """A separate range of seeds, run by one process at a time."""

    mode: Mode
    first_seed: int
    seeds: int = 0
    minutes: float = 0
    findings: int = 0

    def simulate(self, directory: Path, minutes: float,
                 interruption: Interruption) -> None:
        """Runs until the first finding, or until the time is used up."""
        seed = self.first_seed + self.seeds
        log = directory / ('%s-%d.log' % (self.mode.name, seed))
        with open(log, 'w') as output:
            process = subprocess.Popen(
                [str(directory / ('corral-sim-' + self.mode.build)), '--each',
                 '--seed', str(seed), '--minutes', str(minutes), '--save',
                 str(log.with_suffix('.faults')), *self.mode.options],
                env={**os.environ, **SANITIZER_ENV.get(self.mode.build, {})},
                stdout=output, stderr=output)
        interruption.pids.add(process.pid)
        if interruption.number:
            interruption.forward(process.pid)
        _, status, usage = os.wait4(process.pid, 0)
        interruption.pids.remove(process.pid)
        process.returncode = os.waitstatus_to_exitcode(status)
        text = log.read_text(errors='replace')
        self.seeds += len(re.findall(r'^seed \d+: ', text, re.M))
        self.minutes += (usage.ru_utime + usage.ru_stime) / 60
        if process.returncode and not interruption.caused(process.returncode):
            self.findings += 1
            print('finding: %s' % log, *text.splitlines()[-2:], sep='\n',
                  flush=True)


def print_total(name: str, parts: List[Part]) -> None:
    print('%-10s %7d seeds %7.1f CPU minutes %3d findings' % (
        name, sum(part.seeds for part in parts),
        sum(part.minutes for part in parts),
        sum(part.findings for part in parts)))


def main() -> int:
    parser = argparse.ArgumentParser(
        description=__doc__,
        formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument('--minutes', type=float, required=True,
                        help='the CPU time of the whole campaign')
    parser.add_argument('--jobs', type=int,
                        default=len(os.sched_getaffinity(0)),
                        help='the number of processes (default: all cores)')
    parser.add_argument('--builds', type=Path, default=OUT,
                        help='the directory with the builds gcc and asan')
    options = parser.parse_args()
    if options.minutes <= 0 or options.jobs <= 0:
        parser.error('--minutes and --jobs must be positive')
    programs = {mode.build: options.builds / mode.build / 'tests/corral-sim'
                for mode in MODES}
    for build, program in programs.items():
        if not program.exists():
            sys.exit('cannot find %s (run scripts/testbuild.sh %s '
                     'tests/corral-sim)' % (program, build))
    # Keep copies of the programs, because a rebuild can change what seeds do.
    directory = Path(tempfile.mkdtemp(prefix='campaign-', dir=options.builds))
    for build, program in programs.items():
        shutil.copy(program, directory / ('corral-sim-' + build))
    print('the programs and their logs are in %s' % directory, flush=True)
    interruption = Interruption()
    signal.signal(signal.SIGINT, interruption.handle)
    signal.signal(signal.SIGTERM, interruption.handle)

    def run(part: Part) -> None:
        minutes = options.minutes * part.mode.tenths / 10 / options.jobs
        while (part.minutes < minutes and part.findings < FINDINGS_MAX and
               not interruption.number):
            part.simulate(directory, minutes - part.minutes, interruption)

    first = int(time.time()) * SEEDS_PER_PART * 1000
    modes = [mode for mode in MODES for _ in range(options.jobs)]
    parts = [Part(mode, first + index * SEEDS_PER_PART)
             for index, mode in enumerate(modes)]
    with concurrent.futures.ThreadPoolExecutor(options.jobs) as pool:
        futures = [pool.submit(run, part) for part in parts]
        # Wake up regularly, because only the main thread runs signal handlers,
        # and a signal that reaches another thread does not wake the main
        # thread.
        while concurrent.futures.wait(futures, timeout=0.2).not_done:
            pass
        for future in futures:
            future.result()
    for mode in MODES:
        print_total(mode.name, [part for part in parts if part.mode is mode])
    print_total('total', parts)
    if interruption.number:
        print('the campaign was interrupted before its time was used up')
    if any(part.findings for part in parts):
        return 1
    return 128 + interruption.number if interruption.number else 0


if __name__ == '__main__':
    sys.exit(main())
