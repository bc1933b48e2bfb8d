#!/usr/bin/python3
"""Six `corral lock PATH -- COMMAND` wait for one lock, and are killed at any
moment: while they connect, wait, start their commands and hold. No command may
start while a process of another one lives.

    [LONG=yes] test_killed_commands.py

40 kills on each kind of server, with LONG 1,000."""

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
from harness.seeds import SEED

KILLS = 1000 if os.environ.get('LONG') else 40
RNG = random.Random(SEED)
# All of its processes share a lock of the kernel, which is free only when the
# last of them is gone. The jobs end with the test at the latest.
COMMAND = """exec 9>"$0/witness"
flock -n 9 && echo alone >>"$0/starts" || echo beside >>"$0/starts"
for job in 1 2 3; do (setsid tail --pid=%d -f /dev/null &); done
exec tail --pid=%d -f /dev/null""" % (os.getpid(), os.getpid())


@each_server
def test_never_two_commands(s: Any) -> None:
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
                time.sleep(RNG.uniform(0, 0.06))  # the moment is drawn
                # The oldest one holds, most likely.
                victim = line.pop(RNG.choice((0, 0, -1, 2)))
                RNG.choice((os.kill, os.killpg))(victim.pid, signal.SIGKILL)
                victim.wait()
                line.append(start())
            wait_for(starts, 'a command')
        finally:
            for process in line:
                process.kill()
                process.wait()
        # Long before the time-out.
        wait_for(lambda: not s.children(path), 'an empty line')
        equal(set(starts()), {'alone'})
        print('        %s: %d kills, %d commands' % (s.kind, KILLS,
                                                     len(starts())))


if __name__ == '__main__':
    named_tests.main(globals())
