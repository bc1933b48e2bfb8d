"""The file in which ./runtests --long --resume records the jobs that passed.

Each line has the form "JOB SEED REVISION". The file is appended to as soon as
a job passes, so it survives any interruption of the runner.
"""

import collections
import os
from typing import Dict, List, Optional

from job import Job


class ProgressError(Exception):
    pass


class Progress:
    def __init__(self, path: str, revision: str) -> None:
        self.path = path
        self.revision = revision
        # The seed of the most recent job, if any.
        self.seed: Optional[int] = None
        # Maps each job that passed earlier to the revision that it tested.
        self.passed: Dict[str, str] = {}
        if os.path.exists(path):
            self.read()

    def read(self) -> None:
        with open(self.path, errors='replace') as file:
            for number, line in enumerate(file, 1):
                words = line.split(maxsplit=2)
                if not words:
                    continue
                if len(words) < 3 or not words[1].isdecimal():
                    raise ProgressError(
                        'cannot resume: line %d of %s is not of the form "JOB '
                        'SEED REVISION" (delete the line)' % (
                            number, self.path))
                self.passed[words[0]] = words[2].strip()
                self.seed = int(words[1])

    def remaining(self, jobs: List[Job]) -> List[Job]:
        """Returns the tests that have not passed, and the builds that these
        tests need."""
        tests = [job for job in jobs
                 if not job.is_build() and job.name not in self.passed]
        names = {name for job in tests for name in (job.name, *job.needs)}
        return [job for job in jobs
                if job.name in names and job.name not in self.passed]

    def record(self, job: Job, seed: int) -> None:
        # A build must be repeated, because the sources may have changed.
        if not job.is_build():
            with open(self.path, 'a') as file:
                print(job.name, seed, self.revision, file=file)

    def describe(self, names: List[str]) -> List[str]:
        """Returns a line for each revision that the named jobs tested."""
        counts = collections.Counter(self.passed[name] for name in names)
        return ['%d passed earlier at %s' % (count, revision)
                for revision, count in counts.items()]
