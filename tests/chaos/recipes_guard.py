"""recipes.py --guard: each worker runs under corral guard, together with a job
that has called setsid. The test kills workers, jobs, reaper processes
("keepers") and guards. Like a service manager, it restarts a guard that has
exited. No other worker may acquire a dead worker's lock while the dead
worker's job is still running."""

import contextlib
import os
import random
import select
import signal
import subprocess
import time
from typing import Any, Dict, Optional

import recipes_check as check
import recipes_faults as faults
from harness import pidfd
from harness.programs import CORRAL
from recipes_run import STEP_S, STOP_S, Run, Worker, now_us

TIMEOUTS_MS = (4000, 4000, 1200)
PAUSE_S = 0.3  # the longest time between two kills of a holder
JOB_S = 0.2    # the longest time by which a job outlives its worker
# Each entry lists the processes that are killed together.
VICTIMS = ('worker', 'worker', 'worker', 'worker job', 'keeper worker',
           'guard', 'guard worker', 'guard keeper worker',
           'guard keeper worker job')
# The job exits when this program does, at the latest.
JOB = ['setsid', 'tail', '--pid=%d' % os.getpid(), '-f', '/dev/null']
# The command must be the same after every restart, because a guard refuses to
# take over the processes of a different command.
TREE = """$JOB >/dev/null &
echo $LIFE $PPID $$ $! >>"$0"
exec "$@" --hosts "$CORRAL_SERVERS" --life $LIFE --seed $SEED"""


class Process:
    """A handle for a process that need not be a child of this program."""

    def __init__(self, pid: int) -> None:
        self.fd = -1
        with contextlib.suppress(ProcessLookupError):
            self.fd = pidfd.open_process(pid)

    def __del__(self) -> None:
        if self.fd >= 0:
            os.close(self.fd)

    def lives(self) -> bool:
        return self.fd >= 0 and not select.select([self.fd], [], [], 0)[0]

    def signal(self, number: int) -> None:
        if self.fd >= 0:
            with contextlib.suppress(ProcessLookupError):
                pidfd.send_signal(self.fd, number)


class GuardedWorker(Worker):
    """A worker whose process attribute is its guard. A guard starts no worker
    if the previous guard's process tree is still running, so not every restart
    creates a new worker."""

    def __init__(self, run: 'GuardedRun', number: int) -> None:
        super().__init__(run, number)
        self.state = os.path.join(run.directory, '%d.state' % number)
        self.trees = os.path.join(run.directory, '%d.pids' % number)
        open(self.trees, 'w').close()
        self.tree: Dict[str, Process] = {}
        self.tree_life = -1
        self.job_ends: Optional[float] = None
        self.stray: Optional['subprocess.Popen[bytes]'] = None
        ends = os.pipe()
        self.input, self.words = open(ends[0], 'rb'), open(ends[1], 'wb', 0)

    def start(self) -> None:
        self.life += 1
        self.start_at = None
        run = self.run
        env = dict(os.environ, LIFE=str(self.life), SEED=str(self.seed()),
                   JOB='true' if run.bug == 'stray-job' else ' '.join(JOB))
        with open(self.path, 'ab') as out, open(self.errors, 'ab') as err:
            self.process = subprocess.Popen(
                ['setpriv', '--pdeathsig', 'KILL', CORRAL, 'guard',
                 '--servers', self.door.hosts, '--state', self.state, '--',
                 'sh', '-c', TREE, self.trees] + self.command(),
                stdin=self.input, stdout=out, stderr=err, env=env,
                start_new_session=True)

    def tell(self, word: str) -> None:
        self.words.write(word.encode() + b'\n')

    def has(self, name: str) -> bool:
        return name in self.tree and self.tree[name].lives()

    def end_job(self) -> None:
        before = now_us()
        if self.has('job'):
            self.run.notes.append({'t': before, 'w': self.number,
                                   'i': self.tree_life, 'e': 'x-job'})
            self.tree['job'].signal(signal.SIGKILL)
        if self.stray is not None:
            self.stray.wait()
        self.job_ends = None

    def find_tree(self) -> None:
        with open(self.trees) as lines:
            last = ['-1'] + lines.readlines()
        life, *pids = map(int, last[-1].split())
        if life == self.tree_life:
            return
        if self.run.bug == 'stray-job':
            self.end_job()
            self.stray = subprocess.Popen(JOB)
            pids[-1] = self.stray.pid
        elif self.has('worker') or self.has('job'):
            self.run.finding('worker %d.%d was started beside the one before'
                             % (self.number, life))
        self.tree_life, self.job_ends = life, None
        self.tree = dict(zip(('keeper', 'worker', 'job'), map(Process, pids)))

    def strike(self, victims: str) -> bool:
        if not self.has('worker'):
            return False
        self.note('x-kill ' + victims)
        for name in victims.split():
            if name == 'guard':
                self.process.kill()
            elif name == 'job':
                self.end_job()
            else:
                self.tree[name].signal(signal.SIGKILL)
        return True

    def kill(self) -> None:
        if self.alive:
            self.process.kill()
            self.process.wait()
            self.process = None
        self.find_tree()
        for process in self.tree.values():
            process.signal(signal.SIGKILL)
        self.end_job()
        self.input.close()
        self.words.close()

    def pause(self) -> None:
        if self.has('worker'):
            self.note('x-pause')
            self.tree['worker'].signal(signal.SIGSTOP)
            self.paused = True

    def resume(self) -> None:
        self.tree['worker'].signal(signal.SIGCONT)
        self.paused = False
        self.note('x-resume')

    def reap(self) -> bool:
        """Returns true if the guard has exited."""
        self.find_tree()
        if self.has('job') and not self.has('worker'):
            if self.job_ends is None:
                self.job_ends = time.monotonic() + self.run.rng.uniform(
                    0, JOB_S)
            elif time.monotonic() > self.job_ends:
                self.end_job()
        status = self.process.poll()
        if status is None:
            return False
        self.process = None
        if status not in (0, -signal.SIGKILL, 128 + signal.SIGKILL) and \
                'status is unknown' not in self.error_text()[-100:]:
            self.run.finding('guard %d.%d ended with %d\n%s' % (
                self.number, self.life, status, self.error_text()))
        return True


class GuardedRun(Run):
    worker_type = GuardedWorker

    def __init__(self, *args: Any) -> None:
        super().__init__(*args)
        self.rng = random.Random('guards ' + self.key)
        self.timeout_ms = self.rng.choice(TIMEOUTS_MS)
        self.outlived = self.freed = 0

    def strike(self, worker: Any) -> bool:
        return worker is not None and worker.strike(self.rng.choice(VICTIMS))

    def begin_worker(self, fault: faults.Fault) -> bool:
        if fault.kind == 'worker-kill':
            return self.strike(self.target_worker(fault))
        return bool(super().begin_worker(fault))

    def strike_holder(self) -> None:
        """Kills the current holder repeatedly, alongside the other faults."""
        if time.monotonic() > self.strikes_end:
            return
        for worker in self.living():
            worker.read()
            if not worker.paused and worker.rows and \
                    worker.rows[-1].get('held') and self.strike(worker):
                self.faults += 1
                self.in_seconds(self.rng.uniform(0, PAUSE_S),
                                self.strike_holder)
                return
        self.in_seconds(0, self.strike_holder)

    def play(self) -> None:
        self.strikes_end = time.monotonic() + self.seconds
        self.strike_holder()
        super().play()

    def stop(self) -> None:
        end = time.monotonic() + STOP_S
        for worker in self.workers:
            worker.words.close()
        while self.living() and time.monotonic() < end:
            for worker in self.living():
                worker.reap()
            time.sleep(STEP_S)
        for worker in self.workers:
            if worker.alive:
                self.finding('guard %d.%d does not end' % (worker.number,
                                                           worker.life))
            worker.kill()

    def judge(self) -> None:
        super().judge()
        findings, self.outlived, self.freed = check.check_jobs(
            self.rows, self.timeout_ms)
        self.findings += findings
