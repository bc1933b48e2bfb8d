"""Observes three servers whose ZooKeeper is replaced with Corral, and checks
the result. A subclass knows how the servers are deployed."""

import abc
import functools
import re
import socket
import time
from typing import Any, Dict, List, Optional

import real_system  # noqa: F401 (This import makes the harness available.)
from harness.applications import Applications, connect
from harness.background import Background
from harness.checks import equal, wait_for

SERVERS = 0, 1, 2
DEADLINE_S = 300
ALARMS = re.compile(r'event=(diverged|lost_writes\w*) |level=error')


class Servers(abc.ABC):
    def __init__(self) -> None:
        self.client: Dict[str, Any] = {}  # kazoo's options
        # The times at which each server has answered ruok.
        self.answers: List[List[float]] = [[] for _ in SERVERS]
        self.probes = [Background(functools.partial(self.probe, n), 0.1)
                       for n in SERVERS]

    @abc.abstractmethod
    def address(self, n: int) -> Optional[str]:
        """Returns the server's present IP address, if it has one."""

    @abc.abstractmethod
    def log(self, n: int) -> str:
        """Returns what Corral has logged on the server."""

    @abc.abstractmethod
    def kill(self, n: int) -> None:
        """Sends SIGKILL to the server, which its supervisor then restarts."""

    def close(self) -> None:
        for probe in self.probes:
            probe.stop()

    def word(self, n: int, word: str, timeout_s: float = 5) -> str:
        """Returns the reply to a four-letter command, or ''."""
        address = self.address(n)
        if address is None:
            return ''
        try:
            with socket.create_connection((address, 2181), timeout_s) as sock:
                sock.sendall(word.encode())
                return sock.makefile().read()
        except OSError:
            return ''

    def probe(self, n: int) -> None:
        if self.word(n, 'ruok', 0.5) == 'imok':
            self.answers[n].append(time.monotonic())

    def mode(self, n: int) -> str:
        found = re.search(r'^Mode: (\w+)', self.word(n, 'srvr'), re.M)
        return found[1] if found else ''

    def leader(self) -> int:
        """Waits until all servers serve, and returns the leader."""
        def serving() -> Optional[List[str]]:
            modes = [self.mode(n) for n in SERVERS]
            wanted = ['follower', 'follower', 'leader']
            return modes if sorted(modes) == wanted else None

        modes: List[str] = wait_for(serving, 'all servers', DEADLINE_S)
        return modes.index('leader')

    def report(self, applications: Applications, since: float) -> str:
        """Returns each server's downtime and each application's pause."""
        applications.wait_progress()
        downtimes = [max(later - earlier for earlier, later in
                         zip(times, times[1:]) if later > since)
                     for times in self.answers]
        return 'down %.1f, %.1f and %.1f s; ' % tuple(downtimes) + ', '.join(
            '%s paused %.1f s' % pair
            for pair in applications.pauses_s(since).items())

    def write(self, parent: str, count: int) -> None:
        """Creates znodes, and checks that all servers have the same ones."""
        with connect(str(self.address(self.leader())), **self.client) as zk:
            zk.create(parent)
            for first in range(0, count, 500):
                for call in [zk.create_async('%s/%d' % (parent, number))
                             for number in range(first, first + 500)]:
                    call.get(DEADLINE_S)
        views = []
        for n in SERVERS:
            with connect(str(self.address(n)), **self.client) as zk:
                zk.sync(parent)
                names, stat = zk.get_children(parent, include_data=True)
                views.append((sorted(names), stat))
        equal(len(views[0][0]), count, 'the number of znodes')
        assert views == views[:1] * len(SERVERS), 'the servers differ'

    def check_no_divergence(self) -> None:
        """The servers compare their digests once in 128 transactions."""
        for n in SERVERS:
            alarm = ALARMS.search(self.log(n))
            assert not alarm, (n, alarm)

    def keep_going(self, applications: Applications) -> None:
        """Takes Corral through 10,000 writes and the loss of its leader."""
        applications.check()
        self.write('/before-the-kill', 10000)
        self.check_no_divergence()
        leader = self.leader()
        self.kill(leader)
        applications.wait_progress(deadline_s=DEADLINE_S)
        self.write('/after-the-kill', 500)
        self.check_no_divergence()
        applications.check()
