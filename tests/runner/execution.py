"""Runs one job as a process group, with a log file and a time limit."""

import contextlib
import os
import signal
import subprocess
import time
from typing import NamedTuple, Optional

from job import ROOT, Job, Timing

SKIPPED = 77
TIMED_OUT = 124
# How long a job may take to exit after a signal before it is killed.
GRACE_SECONDS = 5

# At this priority, a process still gets a quarter of a core that it shares
# with a busy process, so it cannot starve.
LOW_PRIORITY = ['nice', '-n', '5']
# The shell reports a missing program in the log, with exit status 127.
SHELL = ['sh', '-c', 'exec "$@"', 'runtests']
# Tests send these signals, which nohup and background shells leave ignored.
RESET_SIGNALS = ['env', '--default-signal=HUP,INT,QUIT']


class Result(NamedTuple):
    status: int
    timing: Timing


class Execution:
    def __init__(self, job: Job, log: str, limit: float,
                 low_priority: bool) -> None:
        self.job = job
        self.log = log
        self.limit = limit
        self.started = time.monotonic()
        self.kill_at: Optional[float] = None
        with open(log, 'ab') as output:
            self.process = subprocess.Popen(
                [*RESET_SIGNALS, *(LOW_PRIORITY if low_priority else []),
                 *SHELL, *job.command],
                cwd=ROOT, env={**os.environ, **job.env},
                stdin=subprocess.DEVNULL, stdout=output, stderr=output,
                process_group=0)

    def signal_group(self, number: int) -> None:
        with contextlib.suppress(ProcessLookupError):
            os.killpg(self.process.pid, number)

    def stop(self, number: int) -> None:
        """Sends a signal. poll() kills the job if it does not exit."""
        self.signal_group(number)
        self.kill_at = time.monotonic() + GRACE_SECONDS

    def log_processes(self) -> None:
        header, *rows = subprocess.run(
            ['ps', '-A', '-o', 'pgid,pid,ppid,stat,etime,time,wchan:20,args'],
            stdout=subprocess.PIPE, errors='replace').stdout.splitlines()
        with open(self.log, 'a') as log:
            print('timed out after %d s; the processes of this job:' %
                  self.limit, header, sep='\n', file=log)
            for row in rows:
                if row.split()[:1] == [str(self.process.pid)]:
                    print(row[:300], file=log)

    def poll(self) -> Optional[Result]:
        """Enforces the time limit. Returns the result once the job exits."""
        pid, status, usage = os.wait4(self.process.pid, os.WNOHANG)
        now = time.monotonic()
        if pid != 0:
            self.signal_group(signal.SIGKILL)  # Kill leftover processes.
            self.process.returncode = os.waitstatus_to_exitcode(status)
            return Result(
                TIMED_OUT if self.kill_at else self.process.returncode,
                Timing(round(now - self.started),
                       round(usage.ru_utime + usage.ru_stime)))
        if self.kill_at is None and now - self.started > self.limit:
            self.log_processes()
            # On SIGABRT, Python prints the stack of each thread.
            self.stop(signal.SIGABRT)
        elif self.kill_at is not None and now > self.kill_at:
            self.signal_group(signal.SIGKILL)
        return None
