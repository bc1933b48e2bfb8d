"""Runs the selected jobs from one pool and reports their results.

Most tests spend their time waiting, and fail if they get no CPU time when they
wake up. These foreground jobs start, longest first, as long as their combined
CPU use stays below FOREGROUND_SHARE of the machine. Background jobs, such as
builds and the simulator, run at a low priority and use the remaining CPU time.
"""

import dataclasses
import os
import signal
import time
from typing import Callable, Dict, List, Set, Tuple

from execution import SKIPPED, Execution, Result
from job import Job, Timing

FOREGROUND_SHARE = 0.75
# The bounds of a foreground job's weight, in cores. The lower bound allows for
# bursts. The upper bound lets one computing job run on each core.
MIN_WEIGHT, MAX_WEIGHT = 0.25, FOREGROUND_SHARE
# The expected CPU utilization when enough background jobs are available.
UTILIZATION = 0.9
POLL_SECONDS = 0.05
# The suffix of the log of a failed attempt that was retried.
FIRST_ATTEMPT = '.first'


def weight(job: Job) -> float:
    use = job.timing.cpu / max(job.timing.seconds, 1)
    return min(max(use, MIN_WEIGHT), MAX_WEIGHT)


def start_order(jobs: List[Job]) -> List[Job]:
    """Sorts the foreground before the background. Within each group, builds
    come first and keep their order, because tests wait for them."""
    return sorted(jobs, key=lambda job: (
        job.background, not job.is_build(), not job.alone,
        not job.real_system, not job.all_cores,
        0 if job.is_build() else -job.timing.seconds))


def disturbs(job: Job, other: Job) -> bool:
    """Returns true if even a background job would leave too little CPU time
    for a long test of a real system."""
    return (job.all_cores and other.alone and other.real_system and
            other.long_only)


def fits(job: Job, running: List[Job], cores: int) -> bool:
    """Returns true if the job can start alongside the running jobs."""
    peers = [other for other in running if other.background == job.background]
    if job.is_build() and any(other.is_build() for other in running):
        return False  # Builds share the files that configure reads and writes.
    if job.real_system and any(other.real_system for other in running):
        return False
    if any(disturbs(job, other) or disturbs(other, job) for other in running):
        return False
    if job.background:
        # Allow about one background process for each core.
        return not any(other.all_cores for other in peers) and (
            job.is_build() or len(peers) < cores)
    if any(other.alone for other in [job, *peers]):
        return not peers
    return sum(map(weight, [job, *peers])) <= FOREGROUND_SHARE * cores


def time_limit(job: Job, long: bool) -> float:
    """Returns a limit in seconds that allows for a busy machine."""
    if long or job.background or job.all_cores:
        return 3600 + 10 * max(job.timing.seconds, job.timing.cpu)
    return 120 + 10 * job.timing.seconds


def estimate(jobs: List[Job], cores: int) -> float:
    """Returns the expected duration of a run in seconds. The run is limited
    either by the schedule of the foreground jobs or by the total CPU time."""
    waiting = [job for job in start_order(jobs) if not job.background]
    running: List[Tuple[int, Job]] = []
    now = 0
    while waiting or running:
        for job in list(waiting):
            if fits(job, [other for _, other in running], cores):
                waiting.remove(job)
                running.append((now + job.timing.seconds, job))
        running.sort(key=lambda entry: entry[0])
        now, _ = running.pop(0)
    cpu = sum(job.timing.cpu for job in jobs)
    return max(now, cpu / (UTILIZATION * cores))


class Pool:
    def __init__(self, jobs: List[Job], logs: str, cores: int,
                 long: bool = False) -> None:
        self.logs = logs
        self.cores = cores
        self.long = long
        self.waiting = start_order(jobs)
        self.running: List[Execution] = []
        self.passed: Dict[str, Timing] = {}
        self.failed: List[str] = []
        self.skipped: List[str] = []
        self.retried: List[str] = []
        self.on_pass: Callable[[Job], None] = lambda job: None
        self.interrupted = False

    def interrupt(self) -> None:
        """Makes run() stop the jobs. Only sets a flag, because an exception
        from a second signal would abort the cleanup after the first."""
        self.interrupted = True

    def start_jobs(self) -> None:
        done: Set[str] = {*self.passed, *self.skipped}
        for job in list(self.waiting):
            running = [execution.job for execution in self.running]
            if done.issuperset(job.needs) and fits(job, running, self.cores):
                self.waiting.remove(job)
                low_priority = job.background and not all(
                    other.background for other in running)
                self.running.append(Execution(
                    job, os.path.join(self.logs, job.name),
                    time_limit(job, self.long), low_priority))

    def record(self, execution: Execution, result: Result) -> None:
        job = execution.job
        with open(execution.log, errors='replace') as log:
            lines = log.read().splitlines() or ['']
        detail = lines[-1][:90]
        excerpt = []
        if result.status == 0:
            verdict = 'ok'
            self.passed[job.name] = result.timing
            self.on_pass(job)
        elif result.status == SKIPPED:
            verdict, detail = 'skip', lines[-1]
            self.skipped.append(job.name)
        else:
            detail, excerpt = 'status %d' % result.status, lines[-60:]
            if job.retry:
                verdict = 'retry'
                self.retried.append(job.name)
                os.rename(execution.log, execution.log + FIRST_ATTEMPT)
                self.waiting.append(dataclasses.replace(
                    job, retry=False, alone=True, background=False))
            else:
                verdict = 'FAIL'
                self.failed.append(job.name)
        print('  %-5s %-38s %4d s %4d cpu  %s' % (
            verdict, job.name, *result.timing[:2], detail),
            *('        ' + line for line in excerpt), sep='\n', flush=True)

    def poll_jobs(self) -> bool:
        """Records a finished job, or waits briefly and returns false."""
        for execution in self.running:
            result = execution.poll()
            if result is not None:
                self.running.remove(execution)
                self.record(execution, result)
                return True
        time.sleep(POLL_SECONDS)
        return False

    def stop_jobs(self) -> None:
        for execution in self.running:
            execution.job = dataclasses.replace(execution.job, retry=False)
            execution.stop(signal.SIGTERM)
        while self.running:
            self.poll_jobs()

    def run(self) -> None:
        """Runs every job whose prerequisites pass. After interrupt() or an
        exception, the running jobs are stopped and count as failed."""
        try:
            self.start_jobs()
            while self.running and not self.interrupted:
                if self.poll_jobs():
                    self.start_jobs()
        finally:
            self.stop_jobs()

    def succeeded(self) -> bool:
        return not self.failed and not self.waiting

    def summary(self) -> str:
        """Returns the last two lines of the output."""
        def count(names: List[str], what: str) -> str:
            listed = ' (%s)' % ' '.join(sorted(names)) if names else ''
            return '%d %s%s' % (len(names), what, listed)

        notes = [count(self.retried, 'retried'),
                 count(self.skipped, 'skipped')]
        if self.waiting:
            notes.append('%d not run' % len(self.waiting))
        return '%s\n%d passed, %d failed' % (
            ', '.join(notes), len(self.passed), len(self.failed))
