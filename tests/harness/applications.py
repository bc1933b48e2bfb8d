"""A Curator and a kazoo application that must not notice a migration. Each
holds a lock and creates numbered znodes.

    with Applications(hosts) as applications:
        ...                           # disturb the servers
        applications.wait_progress()
        applications.check()          # no write, session or lock was lost"""

import contextlib
import time
from typing import Any, Dict, List, Sequence, Union

from kazoo.exceptions import NodeExistsError

from harness import jvm
from harness.background import Background
from harness.checks import equal, wait_for
from harness.java_clients import compiled, curator_class_path
from harness.kazoo_client import Kazoo
from harness.processes import LineProcess

SESSION_S = 30
RETRY = {'max_tries': -1, 'delay': 0.02, 'backoff': 1, 'max_delay': 0.1}


def connect(hosts: str, timeout_s: float = SESSION_S, **options: Any) -> Kazoo:
    return Kazoo(hosts, timeout=timeout_s, connection_retry=dict(RETRY),
                 command_retry=dict(RETRY), **options)


class KazooWriter:
    root = '/kazoo'

    def __init__(self, hosts: str, timeout_s: float,
                 options: Dict[str, Any]) -> None:
        self.acks: List[float] = []  # The time of each acknowledgement.
        self.lost = False
        self.zk = connect(hosts, timeout_s, **options)
        self.zk.add_listener(self.on_state)
        self.zk.Lock(self.root + '/lock').acquire()
        self.load = Background(self.write, 0.01)

    def on_state(self, state: str) -> None:
        self.lost |= state == 'LOST'

    def write(self) -> None:
        # The znode exists if only the reply to an earlier attempt was lost.
        with contextlib.suppress(NodeExistsError):
            self.zk.retry(self.zk.create,
                          '%s/writes/%d' % (self.root, len(self.acks)))
        self.acks.append(time.monotonic())

    def kill(self) -> None:
        self.load.stopping.set()
        self.zk.disconnect()


class CuratorWriter(LineProcess):
    root = '/curator'

    def __init__(self, hosts: str, timeout_s: float,
                 properties: Sequence[str], jars: str) -> None:
        self.acks: List[float] = []
        self.lost = False
        super().__init__([
            'setpriv', '--pdeathsig', 'KILL', *jvm.command(), '-Xmx128m',
            '-Dorg.slf4j.simpleLogger.defaultLogLevel=error', *properties,
            '-cp', compiled('LockedWriter', jars or curator_class_path()),
            'LockedWriter', hosts, self.root, '%d' % (timeout_s * 1000)])

    def on_line(self, line: str) -> None:
        self.lost |= line == 'lost'
        if line.startswith('ack '):
            self.acks.append(time.monotonic())


class Applications:
    """java_properties are the -D options of Curator's JVM, and curator_jars
    selects another release of Curator. kazoo_options are passed to
    KazooClient."""

    def __init__(self, hosts: str, timeout_s: float = SESSION_S,
                 java_properties: Sequence[str] = (), curator_jars: str = '',
                 **kazoo_options: Any) -> None:
        self.writers: List[Union[KazooWriter, CuratorWriter]] = []
        with contextlib.ExitStack() as stack:
            stack.enter_context(self)
            self.zk = connect(hosts, timeout_s, **kazoo_options)
            for root in KazooWriter.root, CuratorWriter.root:
                self.zk.ensure_path(root + '/writes')
            self.writers.append(KazooWriter(hosts, timeout_s, kazoo_options))
            self.writers.append(
                CuratorWriter(hosts, timeout_s, java_properties, curator_jars))
            self.wait_progress()
            self.locks = self.lock_owners()
            equal(len(self.locks), 2, 'the number of locks')
            stack.pop_all()

    def __enter__(self) -> 'Applications':
        return self

    def __exit__(self, *_: object) -> None:
        for writer in self.writers:
            writer.kill()
        if hasattr(self, 'zk'):
            self.zk.disconnect()

    def children(self, path: str) -> List[str]:
        self.zk.retry(self.zk.sync, path)
        return list(self.zk.retry(self.zk.get_children, path))

    def lock_owners(self) -> Dict[str, int]:
        """Returns the session of each lock's znode."""
        paths = ['%s/lock/%s' % (writer.root, name) for writer in self.writers
                 for name in self.children(writer.root + '/lock')]
        return {path: self.zk.retry(self.zk.exists, path).ephemeralOwner
                for path in paths}

    def wait_progress(self, count: int = 20, deadline_s: float = 90) -> None:
        """Waits until each application has written this many more znodes."""
        goals = [len(writer.acks) + count for writer in self.writers]
        for writer, goal in zip(self.writers, goals):
            wait_for(lambda: writer.lost or len(writer.acks) >= goal,
                     'writes below ' + writer.root, deadline_s)
            assert not writer.lost, writer.root + ' has lost its session'

    def pauses_s(self, since: float) -> Dict[str, float]:
        """Returns each application's longest wait for an acknowledgement that
        arrived after the given time.monotonic()."""
        return {writer.root[1:]: max(
            later - earlier for earlier, later in
            zip(writer.acks, writer.acks[1:]) if later > since)
            for writer in self.writers}

    def check(self) -> None:
        self.wait_progress()
        for writer in self.writers:
            acknowledged = set(map(str, range(len(writer.acks))))
            equal(acknowledged - set(self.children(writer.root + '/writes')),
                  set(), 'the lost writes below ' + writer.root)
        equal(self.lock_owners(), self.locks, 'the owners of the locks')
