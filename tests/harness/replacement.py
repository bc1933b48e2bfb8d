"""A ZooKeeper ensemble whose servers are replaced with Corral one at a time.
Corral gets ZooKeeper's zoo.cfg, directories and ports, as in a container."""

import os
import shutil
import time
from typing import Any, List, Optional, Set

from harness import SOURCE, apache_server, jvm, maven, named_tests, zkwire
from harness.ensemble import Ensemble, Member
from harness.programs import CORRALD

CURRENT = '3.9.6'
OLDEST = '3.4.14'


def zookeeper_class_path(version: str) -> str:
    """Returns the class path of a release, which the first call downloads."""
    directory = os.path.join(SOURCE, 'build-tests', 'maven',
                             'zookeeper-' + version)
    complete = os.path.join(directory, 'complete')
    if not os.path.exists(complete):
        if not shutil.which('mvn') or not maven.jars(
                directory, 'org.apache.zookeeper:zookeeper:' + version,
                'io.dropwizard.metrics:metrics-core:4.1.12.1',
                'org.xerial.snappy:snappy-java:1.1.10.5'):
            raise named_tests.Skip('Maven cannot download ZooKeeper')
        open(complete, 'w').close()
    return os.path.join(directory, 'jars', '*')


class Replacement(Ensemble):
    """The options are those of Ensemble, and args are passed to the JVMs."""

    def __init__(self, servers: int = 3, version: str = CURRENT,
                 **options: Any) -> None:
        apache_server.require()
        self.class_path = zookeeper_class_path(version)
        self.replaced: Set[int] = set()
        options.setdefault('heap', '128m')
        super().__init__(servers, kind='apache', **options)

    def command(self, member: Member) -> List[str]:
        if member.id in self.replaced:
            return [member.binary or CORRALD, '--import-first',
                    member.config_path]
        return [*jvm.command(), '-Xmx' + self.heap, *member.args,
                '-cp', self.class_path,
                'org.apache.zookeeper.server.quorum.QuorumPeerMain',
                member.config_path]

    def config_text(self, member: Member) -> str:
        """Keeps a zoo.cfg that ZooKeeper has rewritten."""
        if member.process is not None and self.has_dynamic_file(member):
            with open(member.config_path) as file:
                return file.read()
        return str(super().config_text(member))

    def has_dynamic_file(self, member: Member) -> bool:
        with open(member.config_path) as file:
            return 'dynamicConfigFile' in file.read()

    def in_order(self, leader_at: int) -> List[Member]:
        """Returns the voters, with the present leader at this position."""
        leader = self.leader()
        others = [member for member in self.voters if member is not leader]
        return others[:leader_at] + [leader] + others[leader_at:]

    def replace(self, member: Member, kill: bool = False) -> float:
        """Replaces a server, and waits until it passes the usual probe. Returns
        the seconds for which the server was down."""
        began = time.monotonic()
        member.kill() if kill else member.stop()
        self.replaced.add(member.id)
        member.start()
        member.wait_until(lambda: answers_ruok(member), 'imok', 120)
        return time.monotonic() - began

    def undo(self, member: Member) -> None:
        """Starts ZooKeeper again in place of Corral."""
        member.stop()
        self.replaced.remove(member.id)
        member.start()


def answers_ruok(member: Member) -> bool:
    try:
        return member.word('ruok') == 'imok'
    except OSError:
        return False


def create_many(member: Member, parent: str, count: int,
                data: Optional[bytes] = b'', login: str = '') -> None:
    """Creates numbered znodes in pipelined requests, 1,000 to a directory."""
    with zkwire.open_session(member.address, login, timeout_s=120) as conn:
        conn.must('create', path=parent)
        for first in range(0, count, 1000):
            directory = '%s/%d' % (parent, first)
            paths = [directory] + ['%s/%d' % (directory, number) for number in
                                   range(min(999, count - first - 1))]
            for path in paths:
                conn.send_request(conn.next_xid(), 'create', path=path,
                                  data=data)
            for _ in paths:
                reply = conn.read_reply()
                assert reply is not None and reply.err == 0, reply
        conn.must('closeSession')
