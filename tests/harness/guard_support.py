"""Shared code for the tests of the guard, of the proxy, of commands that run
under locks, and of libcorral's state_file option.

The sessions have a timeout of 40 s, and their znodes must be deleted within
20 s. The tests print how long the deletion took."""

import contextlib
import http.client
import os
import re
import signal
import subprocess
import sys
import tempfile
import time
import uuid
from typing import Any, Dict, Iterator, List, Optional, TypeVar

from harness.checks import equal, wait_for
from harness.processes import end_hard, next_line
from harness.programs import BUILD, CORRAL, built_test
from harness.server_process import free_port

HOLDER = os.path.join(os.path.dirname(os.path.abspath(__file__)),
                      'guard_holder.py')
Self = TypeVar('Self')


class Program:
    """A child process whose standard streams are connected to the test."""

    def __init__(self, *words: str, env: Optional[Dict[str, str]] = None,
                 **more: Any) -> None:
        ours = {key: value for key, value in os.environ.items()
                if key == 'CORRAL_CONFIG' or not key.startswith('CORRAL_')}
        self.process = subprocess.Popen(
            words, env={**ours, **(env or {})}, stdin=subprocess.PIPE,
            stdout=subprocess.PIPE, stderr=subprocess.PIPE, **more)
        self.others: List[int] = []

    def line(self) -> str:
        text: bytes = next_line(self.process, 'a line')
        return text.decode().strip()

    def tell(self, word: str) -> None:
        assert self.process.stdin is not None
        self.process.stdin.write(word.encode() + b'\n')
        self.process.stdin.flush()

    def held(self) -> int:
        """Reads a holder's "held" line, sets session, and returns the PID."""
        name, pid, session = self.line().split()
        equal(name, 'held')
        self.session = int(session)
        self.others.append(int(pid))
        return int(pid)

    def ask(self) -> None:
        self.tell('ask')
        equal(self.line(), 'mine')

    def wait(self) -> int:
        return self.process.wait(30)

    def rest(self) -> bytes:
        assert self.process.stdout is not None
        return self.process.stdout.read()

    def errors(self) -> str:
        assert self.process.stderr is not None
        return self.process.stderr.read().decode()

    def kill(self) -> None:
        """Kills the process and the holders that it has started."""
        end_hard(self.process)
        for pid in self.others:
            with contextlib.suppress(ProcessLookupError):
                os.kill(pid, signal.SIGKILL)

    def __enter__(self: Self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.kill()


class Guard(Program):
    """Runs a command under corral guard."""

    def __init__(self, hosts: str, state: str, *command: str,
                 options: Any = (), prefix: Any = (), **more: Any) -> None:
        super().__init__(*prefix, CORRAL, 'guard', '--servers', hosts,
                         '--state', state, *options, '--', *command, **more)


class CorralProxy(Program):
    """Runs corral proxy on a free port. hosts and address name the proxy."""

    def __init__(self, servers: str, *options: str, **more: Any) -> None:
        self.metrics_port = free_port()
        super().__init__(CORRAL, 'proxy', '--servers', servers, '--listen',
                         '127.0.0.1:0', '--metrics', str(self.metrics_port),
                         *options, **more)
        self.hosts = self.line()
        host, port = self.hosts.split(':')
        self.address = host, int(port)

    def get(self, path: str) -> str:
        with contextlib.closing(http.client.HTTPConnection(
                '127.0.0.1', self.metrics_port, timeout=30)) as conn:
            conn.request('GET', path)
            response = conn.getresponse()
            equal(response.status, 200)
            return response.read().decode()

    def metrics(self) -> Dict[str, int]:
        """Returns the metrics without the prefix corral_proxy_."""
        return {name: int(value) for name, value in re.findall(
            r'^corral_proxy_(\w+) (\d+)$', self.get('/metrics'), re.M)}


class Client(Program):
    """Runs guarded_client.c with the corral under test first in its PATH."""

    def __init__(self, hosts: str, path: str, **options: str) -> None:
        self.mark = str(uuid.uuid4())  # marks all descendant processes
        super().__init__(
            built_test('guarded-client'), hosts, path,
            *('%s=%s' % option for option in options.items()),
            env={'PATH': BUILD + ':' + os.environ['PATH'],
                 'GUARDED_MARK': self.mark})

    def answer(self, line: str) -> str:
        self.tell(line)
        return self.line()


@contextlib.contextmanager
def state_file() -> Iterator[str]:
    with tempfile.TemporaryDirectory() as directory:
        yield os.path.join(directory, 'state')


def holder(s: Any, state: str, path: str, hosts: Optional[str] = None,
           **more: Any) -> Guard:
    return Guard(hosts or s.hosts, state, sys.executable, HOLDER, path, **more)


def wait_gone(s: Any, path: str, what: str) -> None:
    began = time.monotonic()
    wait_for(lambda: s.zk.exists(path) is None, 'the end of ' + path)
    print('        %s, %s: its node is gone after %.0f ms' % (
        s.kind, what, 1000 * (time.monotonic() - began)))


def saved(state: str) -> Dict[str, List[str]]:
    """Parses a state file, and groups its lines by their first word."""
    found: Dict[str, List[str]] = {}
    with open(state) as lines:
        for line in lines:
            name, _, rest = line.strip().partition(' ')
            found.setdefault(name, []).append(rest)
    return found


def process_ids(state: str) -> List[int]:
    return [int(line.split()[0]) for line in saved(state)['process']]


def children(pid: int, name: str) -> List[int]:
    """Returns the PIDs of the child processes that have this name in ps."""
    def name_of(child: str) -> str:
        with open('/proc/%s/comm' % child) as comm:
            return comm.read().strip()

    with open('/proc/%d/task/%d/children' % (pid, pid)) as found:
        return [int(child) for child in found.read().split()
                if name_of(child) == name]
