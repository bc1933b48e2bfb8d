#!/usr/bin/env python3
"""Six `corral lock PATH -- COMMAND` processes contend for one lock, and are
killed at random times: while they connect, wait, start their commands or hold
the lock. No command may start while a process of another command is running.

    [LONG=yes] test_killed_commands.py

The test kills 40 processes on each kind of server, or 1,000 with LONG=yes."""

import os
import random
import signal
import subprocess
import tempfile
import time
from typing import Any

from harness import named_tests
from harness.checks import equal, wait_for
from harness.claim_servers import each_server
from harness.programs import CORRAL
from harness.seeds import SEED, repetitions

KILLS = repetitions(40, 1000)
RNG = random.Random(SEED)
# All processes of a command share a file lock, which becomes free only when
# the last process has exited. The jobs exit with the test at the latest.
COMMAND = """exec 9>"$0/witness"
flock -n 9 && echo alone >>"$0/starts" || echo beside >>"$0/starts"
for job in 1 2 3; do (setsid tail --pid=%d -f /dev/null &); done
exec tail --pid=%d -f /dev/null""" % (os.getpid(), os.getpid())


@each_server
def test_commands_never_overlap_under_random_kills(s: Any) -> None:
    def start() -> 'subprocess.Popen[bytes]':
        return subprocess.Popen(
            [CORRAL, '-s', s.hosts, '-t', '40s', '--quiet', 'lock', path, '--',
             'sh', '-c', COMMAND, directory], start_new_session=True)

    def starts() -> Any:
        with open(directory + '/starts', 'a+') as lines:
            lines.seek(0)
            return lines.read().split()

    path = s.path()
    with tempfile.TemporaryDirectory() as directory:
        line = [start() for _ in range(6)]
        try:
            for _ in range(KILLS):
                time.sleep(RNG.uniform(0, 0.06))
                # The oldest process most likely holds the lock.
                victim = line.pop(RNG.choice((0, 0, -1, 2)))
                RNG.choice((os.kill, os.killpg))(victim.pid, signal.SIGKILL)
                victim.wait()
                line.append(start())
            wait_for(starts, 'a command')
        finally:
            for process in line:
                process.kill()
                process.wait()
        # The queue must be empty long before the sessions would expire.
        wait_for(lambda: not s.children(path), 'an empty line')
        equal(set(starts()), {'alone'})
        print('        %s: %d kills, %d commands' % (s.kind, KILLS,
                                                     len(starts())))


if __name__ == '__main__':
    named_tests.main(globals())
