"""What every server under test has in common, whether it is a standalone
corrald, a member of an ensemble, or Apache ZooKeeper."""

import collections
import os
import re
import signal
import socket
import subprocess
import time
from pathlib import Path
from typing import Any, Dict, List, Optional, Tuple

from harness import processes, zkwire
from harness.checks import ServerFailed, wait_for
from harness.programs import CORRAL


_recent_ports: 'collections.deque[int]' = collections.deque(maxlen=64)


def free_port() -> int:
    """Skips the latest results, on which the caller may not listen yet."""
    while True:
        with socket.socket() as s:
            s.bind(('127.0.0.1', 0))
            port = int(s.getsockname()[1])
        if port not in _recent_ports:
            _recent_ports.append(port)
            return port


def listens(address: Tuple[str, int]) -> bool:
    try:
        socket.create_connection(address, 5).close()
        return True
    except OSError:
        return False


class ServerProcess:
    """A subclass starts the process, and sets the attributes below."""

    host = '127.0.0.1'
    port = 0
    directory: str
    data_dir: str
    log_path: str
    # The offset in the log at which the current process started to write.
    log_start = 0
    process: Any = None
    paused = False
    word_deadline_s = 20.0

    @property
    def address(self) -> Tuple[str, int]:
        return self.host, self.port

    @property
    def hosts(self) -> str:
        """The connection string for clients, such as "127.0.0.1:2181"."""
        return '%s:%d' % self.address

    @property
    def pid(self) -> int:
        return int(self.process.pid)

    def alive(self) -> bool:
        return self.process is not None and self.process.poll() is None

    def stop(self, deadline_s: float = 20.0) -> Optional[int]:
        """Sends SIGTERM. Corral exits with 0 after a clean shutdown."""
        return self.signal(signal.SIGTERM, deadline_s)

    def kill(self) -> Optional[int]:
        return self.signal(signal.SIGKILL)

    def signal(self, number: int, deadline_s: float = 20.0) -> Optional[int]:
        """Terminates the server with a signal. Returns the exit status, or
        None if the server was never started."""
        if self.process is None:
            return None
        if self.alive():
            if number != signal.SIGKILL:
                self.resume()
            self.process.send_signal(number)
        return self.wait_exit(deadline_s)

    def wait_exit(self, deadline_s: float = 20.0) -> int:
        try:
            status: int = self.process.wait(deadline_s)
        except subprocess.TimeoutExpired:
            processes.end_hard(self.process)
            raise self.failure('did not exit within %.0f s' % deadline_s)
        self.paused = False
        return status

    def wait_until(self, condition: Any, what: str, deadline_s: float) -> Any:
        """Works like wait_for(), but fails as soon as the server exits, and
        includes the end of the log in the error."""
        def poll() -> Any:
            value = condition()
            if not value and not self.alive():
                raise ServerFailed('exited with status %s' % (
                    self.process and self.process.returncode))
            return value

        try:
            return wait_for(poll, what, deadline_s)
        except ServerFailed as e:
            raise self.failure(str(e))

    def failure(self, text: str) -> ServerFailed:
        return ServerFailed('%r: %s\n%s' % (self, text,
                                            self.log_text()[-4000:]))

    def pause(self) -> None:
        self.process.send_signal(signal.SIGSTOP)
        self.paused = True

    def resume(self) -> None:
        self.process.send_signal(signal.SIGCONT)
        self.paused = False

    def word(self, word: str, deadline_s: Optional[float] = None) -> str:
        """Returns the reply to a four-letter command, or raises OSError."""
        deadline_s = deadline_s or self.word_deadline_s
        end = time.monotonic() + deadline_s
        parts: List[bytes] = []
        with socket.create_connection(self.address, deadline_s) as s:
            s.sendall(word.encode())
            while (left := end - time.monotonic()) > 0:
                s.settimeout(left)
                parts.append(s.recv(65536))
                if not parts[-1]:
                    return b''.join(parts).decode('utf-8', 'replace')
        raise socket.timeout('%r: no reply to %s' % (self, word))

    def open_session(self, login: str = '') -> Any:
        """Works like zkwire.open_session(). A subclass can add TLS."""
        return zkwire.open_session(self.address, login)

    def _fields(self, word: str, pattern: str,
                deadline_s: Optional[float] = None) -> Dict[str, str]:
        if not self.alive() or self.paused:
            return {}
        try:
            return dict(re.findall(pattern, self.word(word, deadline_s), re.M))
        except OSError:
            return {}

    def info(self, deadline_s: float = 1.0) -> Dict[str, str]:
        """Returns the fields of srvr, or {} unless the server is serving."""
        return self._fields('srvr', r'^([^:\n]+): (.*)$', deadline_s)

    def metrics(self) -> Dict[str, str]:
        """Returns the fields of mntr, or {} unless the server is serving."""
        return self._fields('mntr', r'^([^\t\n]*)\t(.*)$')

    def mode(self) -> Optional[str]:
        """Returns the role, such as "leader" or "standalone", or None."""
        return self.info().get('Mode')

    def http_port(self) -> int:
        """Waits until the current process has logged its HTTP port, and
        returns the port."""
        return int(wait_for(
            lambda: re.findall(r'event=http_open what=admin .*port=(\d+)',
                               self.log_text(self.log_start)),
            'the HTTP port')[-1])

    @property
    def operator_file(self) -> str:
        return os.path.join(self.data_dir, 'operator.auth')

    def operator_login(self) -> str:
        """Returns the operator credentials as USER:PASSWORD."""
        return Path(self.operator_file).read_text().strip().partition(':')[2]

    def corral(self, *words: str, status: int = 0) -> str:
        """Runs corral with the operator credentials. Returns its output."""
        done = processes.capture([CORRAL, '-s', self.hosts, '--auth-file',
                                  self.operator_file, *words], status,
                                 timeout=120)
        return done.stdout + done.stderr

    def make_membership_dynamic(self) -> None:
        """Commits a membership change that keeps all members."""
        login = self.operator_login()

        def is_committed() -> bool:
            with zkwire.open_session(self.address, login) as conn:
                reply = conn.ask('members', action=zkwire.MEMBERS_UPGRADE)
            assert reply.err in (0, zkwire.RECONFIG_IN_PROGRESS), reply
            return bool(reply.err == 0)

        wait_for(is_committed, 'the membership change')

    def log_text(self, offset: int = 0) -> str:
        try:
            with open(self.log_path, errors='replace') as log:
                log.seek(offset)
                return log.read()
        except FileNotFoundError:
            return ''

    def wait_log(self, text: str, deadline_s: float = 20.0) -> None:
        wait_for(lambda: text in self.log_text(), '%r in the log' % text,
                 deadline_s)

    def cpu_s(self) -> float:
        """Returns the CPU seconds that the process has used so far."""
        fields = processes.stat_fields(self.pid)
        return (int(fields[11]) + int(fields[12])) / os.sysconf('SC_CLK_TCK')

    def rss_bytes(self) -> int:
        return processes.rss_bytes(self.pid)

    def fd_count(self) -> int:
        return len(os.listdir('/proc/%d/fd' % self.pid))
