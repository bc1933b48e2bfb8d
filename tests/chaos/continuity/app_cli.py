"""One application that uses the corral command in the variable CORRAL, with
the options in OPTIONS. This program translates the command's output into
reports, and exits if a long-running command exits."""

import fcntl
import json
import os
import subprocess
import sys
import tempfile
import threading
import time
from typing import Any, List

from continuity import app
from harness.processes import lives


class Cli(app.Application):
    def __init__(self, cell: str) -> None:
        super().__init__(cell)
        self.commands: List[Any] = []

    def corral(self, *words: str, script: str = '') -> Any:
        """Starts a command. Its error output is merged unless it runs a
        script."""
        self.commands.append(subprocess.Popen(
            ['setpriv', '--pdeathsig', 'KILL', os.environ['CORRAL'],
             *os.environ['OPTIONS'].split(),
             '-s', self.hosts, '-t', '%ds' % self.timeout_s, *words,
             *(['--', 'sh', '-c', script] if script else [])],
            stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True,
            stderr=None if script else subprocess.STDOUT, bufsize=1))
        return self.commands[-1]

    def run(self) -> None:
        getattr(self, self.name)()
        os._exit(max([command.wait() for command in self.commands]))

    def close(self) -> None:
        if self.name == 'barrier':
            threading.Event().wait()  # run() exits after the current round.
        for command in self.commands:
            command.terminate()
            command.wait()

    def hold(self, *words: str) -> None:
        pid = self.corral(
            *words, script='echo $$; exec sleep 1h').stdout.readline()
        if pid:
            while lives(int(pid)):
                self.report('ok')
                time.sleep(self.pace_s)
            self.report('lost')

    def lock(self) -> None:
        self.hold('lock', self.path)

    def leader(self) -> None:
        self.hold('elect', self.path)

    def member(self) -> None:
        self.hold('member', 'join', self.path, 'member')

    def worker(self, work: str = ':') -> None:
        script = 'read job; echo $job; %s; echo ok' % work
        for line in self.corral('queue', 'take', '--repeat', self.cell,
                                script=script).stdout:
            if line[0].isdigit():
                self.report('job', int(line))
            else:
                self.report(line.strip())

    def job(self) -> None:
        """A job waits for a file lock, which is released after the event."""
        def release() -> None:
            self.busy.wait()
            fcntl.flock(gate, fcntl.LOCK_UN)

        gate = tempfile.TemporaryFile()
        fcntl.flock(gate, fcntl.LOCK_EX)
        threading.Thread(target=release, daemon=True).start()
        self.worker('echo ready; flock /proc/%d/fd/%d true' % (
            os.getpid(), gate.fileno()))

    def barrier(self) -> None:
        while not self.stopping:
            self.commands = []
            for _ in range(2):
                self.corral('barrier', 'enter', '--wait',
                            '%ds' % (2 * self.timeout_s), self.path, '2',
                            script='echo; read end; true')
            if all(command.stdout.readline() for command in self.commands):
                self.report('ok')
                time.sleep(self.pace_s)
                self.busy.wait()
            for command in self.commands:
                command.stdin.close()
            statuses = [command.wait() for command in self.commands]
            self.report('failed' if any(statuses) else 'ok')
            time.sleep(self.pace_s)

    def watcher(self) -> None:
        version = 0  # The command prints no versions, so count the changes.
        for line in self.corral('watch', self.cell).stdout:
            if line.startswith('changed'):
                version += 1
                self.report('event')
                self.report('ok', version)
            elif 'watching' in line:
                self.report('ready')
            else:
                sys.stderr.write(line)

    def writer(self) -> None:
        shell = self.corral('--json')
        request = 'set --stat %s x\n' % self.cell
        shell.stdin.write(request)
        for reply in map(json.loads, shell.stdout):
            if 'stat' in reply:
                self.report('ok', reply['stat']['version'])
                self.wait_for_next_write()
            elif 'error' in reply:
                print(reply, file=sys.stderr)
                self.report('failed')
                time.sleep(self.pace_s)
            else:
                continue
            if shell.poll() is None:
                shell.stdin.write(request)


if __name__ == '__main__':
    app.main(Cli)
