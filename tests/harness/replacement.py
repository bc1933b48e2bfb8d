"""A ZooKeeper ensemble whose servers are replaced with Corral one at a time.
Corral gets ZooKeeper's zoo.cfg, directories and ports, as in a container."""

import time
from pathlib import Path
from typing import Any, Dict, List, Set

from harness import apache_server, jvm, maven, zkwire
from harness.ensemble import Ensemble, Member
from harness.programs import CORRALD

CURRENT = '3.10.0'
OLDEST = '3.4.14'
LOGGER = '/usr/share/java/slf4j-api.jar:/usr/share/java/slf4j-simple.jar'


def zookeeper_artifacts(version: str) -> List[str]:
    # Since ZooKeeper 3.10, Maven omits Netty, which TLS needs.
    tls = ['io.netty:netty-handler:4.2.22.Final'] if version == CURRENT else []
    return ['org.apache.zookeeper:zookeeper:' + version,
            'io.dropwizard.metrics:metrics-core:4.2.40',
            'org.xerial.snappy:snappy-java:1.1.10.13', *tls]


def zookeeper_class_path(version: str) -> str:
    return maven.class_path('zookeeper-' + version,
                            *zookeeper_artifacts(version))


class Replacement(Ensemble):
    """The options are those of Ensemble, and args are passed to the JVMs.
    ZooKeeper writes a log only if logs is true."""

    def __init__(self, servers: int = 3, version: str = CURRENT,
                 logs: bool = False, **options: Any) -> None:
        apache_server.require()
        self.class_path = zookeeper_class_path(version)
        if logs:
            self.class_path = LOGGER + ':' + self.class_path
        self.replaced: Set[int] = set()
        self.rewritten: Dict[int, str] = {}  # ZooKeeper's own zoo.cfg files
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
        return self.rewritten.get(member.id) or super().config_text(member)

    def in_order(self, leader_at: int) -> List[Member]:
        """Returns the voters, with the present leader at this position."""
        leader = self.leader()
        others = [member for member in self.voters if member is not leader]
        return others[:leader_at] + [leader] + others[leader_at:]

    def replace(self, member: Member, kill: bool = False) -> float:
        """Replaces a server, and waits until it passes the probe. Returns
        the seconds for which the server was down."""
        began = time.monotonic()
        member.kill() if kill else member.stop()
        self.rewritten[member.id] = Path(member.config_path).read_text()
        self.replaced.add(member.id)
        member.start()
        member.wait_until(lambda: answers_ruok(member), 'imok', 120)
        return time.monotonic() - began

    def undo(self, member: Member) -> None:
        """Starts ZooKeeper again in place of Corral."""
        member.stop()
        self.replaced.remove(member.id)
        member.start()


class SameClientPort(Replacement):
    """Gives the servers separate addresses and one client port, as in most
    deployments."""

    def choose_ports(self) -> None:
        super().choose_ports()
        for index, member in enumerate(self.servers):
            member.host = '127.0.0.%d' % (index + 1)
            member.port = self.servers[0].port


def answers_ruok(member: Member) -> bool:
    try:
        return member.word('ruok') == 'imok'
    except OSError:
        return False


def create_many(member: Member, parent: str, count: int) -> None:
    """Creates numbered znodes in pipelined requests, 1,000 to a directory."""
    with zkwire.open_session(member.address, timeout_s=120) as conn:
        conn.must('create', path=parent)
        for first in range(0, count, 1000):
            directory = '%s/%d' % (parent, first)
            paths = [directory] + ['%s/%d' % (directory, number) for number in
                                   range(min(999, count - first - 1))]
            for path in paths:
                conn.send_request(conn.next_xid(), 'create', path=path)
            for _ in paths:
                reply = conn.read_reply()
                assert reply is not None and reply.err == 0, reply
        conn.must('closeSession')
