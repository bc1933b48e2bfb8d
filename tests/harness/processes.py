"""Running child processes, reading their output, and inspecting them."""

import os
import signal
import subprocess
import threading
from pathlib import Path
from typing import Any, List, Optional, Sequence

from harness.checks import ServerFailed, wait_for


def capture(command: Sequence[Any], status: Optional[int] = None,
            merge: bool = False, timeout: float = 60,
            **options: Any) -> 'subprocess.CompletedProcess[str]':
    """Runs a command and captures its output as text. If a status is given,
    the command must exit with it. With merge, stdout includes stderr. The
    options are those of subprocess.run()."""
    if options.get('input') is None:
        options.setdefault('stdin', subprocess.DEVNULL)
    done = subprocess.run(
        command, stdout=subprocess.PIPE, text=True, timeout=timeout,
        stderr=subprocess.STDOUT if merge else subprocess.PIPE, **options)
    assert status in (None, done.returncode), '%s: status %d:\n%s%s' % (
        command, done.returncode, done.stdout[-4000:],
        (done.stderr or '')[-4000:])
    return done


def next_line(process: Any, what: str, deadline_s: float = 60.0,
              stream: Any = None) -> Any:
    """Returns the next line of the stream, which defaults to the standard
    output. Kills a process that prints no line before the deadline."""
    timer = threading.Timer(deadline_s, process.kill)
    timer.start()
    try:
        line = (stream or process.stdout).readline()
    finally:
        timer.cancel()
    if not line:
        raise ServerFailed('%s: no line from %s' % (what, process.args))
    return line


def end_hard(process: Any) -> None:
    """Kills a process if it is still running, and reaps it."""
    if process.poll() is None:
        process.kill()
        process.wait()


def stat_fields(pid: int) -> List[str]:
    """Returns the fields of /proc/PID/stat that follow the process name."""
    return Path('/proc/%d/stat' % pid).read_text().rpartition(')')[2].split()


def state_of(pid: int) -> str:
    """Returns the state letter that ps shows, or Z after the process exits."""
    try:
        return stat_fields(pid)[0]
    except (FileNotFoundError, ProcessLookupError):
        return 'Z'


def lives(pid: int) -> bool:
    return state_of(pid) != 'Z'


def freeze(pid: int) -> None:
    """Sends SIGSTOP, and waits until all threads have stopped."""
    os.kill(pid, signal.SIGSTOP)
    wait_for(lambda: all(state_of(int(thread)) == 'T'
                         for thread in os.listdir('/proc/%d/task' % pid)),
             'process %d to stop' % pid)


def rss_bytes(pid: int) -> int:
    pages = Path('/proc/%d/statm' % pid).read_text().split()[1]
    return int(pages) * os.sysconf('SC_PAGE_SIZE')


class LineProcess:
    """A child process that reads commands from its standard input, one per
    line. A thread passes each line of its output to on_line()."""

    def __init__(self, command: Sequence[str], **options: Any) -> None:
        self.process: Any = subprocess.Popen(
            command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True,
            errors='replace', **options)
        self.reader = threading.Thread(target=self._read, daemon=True)
        self.reader.start()

    def _read(self) -> None:
        with self.process.stdout as lines:
            for line in lines:
                self.on_line(line.rstrip('\n'))
        self.on_end()

    def on_line(self, line: str) -> None:
        raise NotImplementedError

    def on_end(self) -> None:
        """Runs after the last line of the output."""

    def send(self, line: str) -> None:
        self.process.stdin.write(line + '\n')
        self.process.stdin.flush()

    def finish(self, deadline_s: float) -> int:
        """Closes the standard input, and returns the exit status."""
        try:
            self.process.stdin.close()
        except BrokenPipeError:
            pass  # The process has exited already.
        try:
            status: int = self.process.wait(deadline_s)
        finally:
            self.kill()
        return status

    def kill(self) -> None:
        end_hard(self.process)
        self.reader.join(30)
