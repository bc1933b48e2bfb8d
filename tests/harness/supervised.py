"""Support for the tests of commands that corral runs: the table of wrapping
commands, workers that the test controls, and terminals."""

import concurrent.futures
import contextlib
import os
import pty
import resource
import select
import shlex
import signal
import socket
import subprocess
import sys
import tempfile
import traceback
import uuid
from typing import (Any, Callable, Dict, Iterable, Iterator, List, Optional,
                    Sequence, Tuple)

from harness.checks import equal, wait_for
from harness.corral_server import CorralServer
from harness.kazoo_client import Kazoo
from harness.lock_names import without_companions
from harness.processes import state_of
from harness.programs import CORRAL
from kazoo.exceptions import NoNodeError

WORKER = os.path.join(os.path.dirname(os.path.abspath(__file__)),
                      'supervised_worker.py')
DEADLINE_S = 20
WRAPPERS = {
    'lock': 'lock {path}',
    'elect': 'elect {path}',
    'semaphore': 'semaphore -n 1 {path}',
    'member': 'member join {path} name',
    'partition': 'partition {path} 1',
    'queue': 'queue take --repeat {path}',
    'barrier': 'barrier enter {path} 1',
    'guard': 'guard --state {directory}{path}',
}
# Runs its arguments as a child process and has no signal handlers.
SHELL = ('sh', '-c', '"$@"; exit 99', 'sh')

resource.setrlimit(resource.RLIMIT_CORE, (0, 0))


def wait_state(pid: int, states: str) -> None:
    wait_for(lambda: state_of(pid) in states, 'state %s of %d' % (states, pid))


class Worker:
    """The test's end of the connection to supervised_worker.py."""

    def __init__(self, link: socket.socket) -> None:
        self.link = link
        link.settimeout(DEADLINE_S)
        self.pid = int(link.recv(100).split()[1])

    def tell(self, order: str) -> None:
        self.link.send(order.encode())

    def expect(self, answer: str) -> None:
        equal(self.link.recv(100), b'= ' + answer.encode())

    def expect_signal(self, number: int) -> None:
        equal(list(self.link.recv(100)), [number])

    def ping(self) -> None:
        """Checks that the worker runs and has no unexpected signal."""
        self.tell('ping')
        self.expect('done')


class Site:
    """A server that the cases of one test share."""

    def __init__(self, server: Any) -> None:
        self.server = server
        self.zk = Kazoo(server.hosts, timeout=40)

    def ephemerals(self, path: str) -> List[str]:
        try:
            names, stat = self.zk.get_children(path, include_data=True)
        except NoNodeError:
            return []
        return [path] if stat.ephemeralOwner else [
            found for name in without_companions(names)
            for found in self.ephemerals(path + '/' + name)]


class Case:
    """The processes, the terminal and the znodes of one test case."""

    def __init__(self, site: Site, directory: str) -> None:
        self.site, self.directory = site, directory
        self.path = '/' + uuid.uuid4().hex
        self.listener = socket.socket(socket.AF_UNIX, socket.SOCK_SEQPACKET)
        self.listener.bind(directory + '/socket')
        self.listener.listen()
        self.listener.settimeout(DEADLINE_S)
        self.worker = (sys.executable, '-SI', WORKER, directory + '/socket')
        self.env: Dict[str, str] = {
            key: value for key, value in os.environ.items()
            if key == 'CORRAL_CONFIG' or not key.startswith('CORRAL_')}
        self.env.update(CORRAL_SERVERS=site.server.hosts, HOME=directory,
                        TERM='dumb', PS1='$ ')
        self.processes: List['subprocess.Popen[bytes]'] = []
        self.workers: List[Worker] = []
        self.terminal: Optional[int] = None
        self.screen = ''

    def wrap(self, wrapper: str, *options: str, timeout: str = '40s',
             suffix: str = '') -> Tuple[str, ...]:
        """Returns the words that precede the wrapped command."""
        path = self.path + suffix
        if wrapper == 'flock':
            return 'flock', self.directory + path
        if wrapper == 'queue':
            subprocess.run([CORRAL, 'queue', 'put', path, 'item'], check=True,
                           env=self.env, timeout=DEADLINE_S)
        words = WRAPPERS[wrapper].format(path=path, directory=self.directory)
        return (CORRAL, '-t', timeout, *words.split(), *options, '--')

    def start(self, *words: str, terminal: bool = False,
              **streams: Any) -> 'subprocess.Popen[bytes]':
        """Starts a session leader that has the default signal dispositions."""
        given: Dict[str, Any]
        with contextlib.ExitStack() as stack:
            if terminal:
                self.terminal, device = pty.openpty()
                stack.callback(os.close, device)
                given = dict(stdin=device, stdout=device, stderr=device)
            else:
                log = stack.enter_context(open(self.directory + '/log', 'a'))
                given = dict(stdin=subprocess.DEVNULL, stdout=log.fileno(),
                             stderr=log.fileno())
            self.processes.append(subprocess.Popen(
                ['setsid', *['--ctty'] * terminal, 'env', '--default-signal',
                 *words], env=self.env, **{**given, **streams}))
        return self.processes[-1]

    def start_shell(self) -> None:
        """Starts an interactive shell with job control."""
        self.start('bash', '--norc', '--noediting', '-ib', terminal=True)
        self.see('$ ')

    def accept(self) -> Worker:
        self.workers.append(Worker(self.listener.accept()[0]))
        return self.workers[-1]

    def is_held(self) -> bool:
        return bool(self.site.ephemerals(self.path))

    def type(self, text: str) -> None:
        assert self.terminal is not None
        os.write(self.terminal, text.encode())

    def enter(self, words: Sequence[str], rest: str = '') -> None:
        self.type('%s %s\n' % (shlex.join(words), rest))

    def see(self, text: str) -> None:
        """Waits for text on the terminal and discards the output up to it."""
        assert self.terminal is not None
        while text not in self.screen:
            assert select.select([self.terminal], [], [], DEADLINE_S)[0], \
                'waited for %r in %r' % (text, self.screen)
            self.screen += os.read(self.terminal, 4096).decode()
        self.screen = self.screen.partition(text)[2]

    def hang_up(self) -> None:
        if self.terminal is not None:
            os.close(self.terminal)
            self.terminal = None

    def close(self) -> None:
        self.listener.close()
        for worker in self.workers:
            worker.link.close()
        for process in self.processes:
            if process.poll() is None:
                kill_session(process.pid)
                process.wait()
        self.hang_up()


def kill_session(leader: int) -> None:
    """Kills the processes in the session of a child that is not reaped yet."""
    for pid in map(int, filter(str.isdigit, os.listdir('/proc'))):
        with contextlib.suppress(ProcessLookupError):
            if pid == leader or os.getsid(pid) == leader:
                os.kill(pid, signal.SIGKILL)


@contextlib.contextmanager
def open_site() -> Iterator[Site]:
    with CorralServer('tickTime=200\nmaxClientCnxns=0\n'
                      'maxSessionTimeout=60000\n') as server:
        site = Site(server)
        try:
            yield site
        finally:
            site.zk.disconnect()


def run_table(check: Callable[..., None],
              rows: Iterable[Sequence[Any]]) -> None:
    """Calls check(case, *row) for all rows concurrently, and reports every row
    that fails."""
    def run_row(row: Sequence[Any]) -> str:
        with tempfile.TemporaryDirectory(prefix='supervised-') as directory:
            case = Case(site, directory)
            try:
                check(case, *row)
                return ''
            except Exception:
                return '%r: %s' % (row, traceback.format_exc())
            finally:
                case.close()

    with open_site() as site, \
            concurrent.futures.ThreadPoolExecutor(8) as pool:
        results = list(pool.map(run_row, rows))
    failures = [result for result in results if result]
    assert not failures, '%d of %d cases failed\n%s' % (
        len(failures), len(results), '\n'.join(failures))
