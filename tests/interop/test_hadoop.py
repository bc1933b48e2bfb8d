#!/usr/bin/env python3
"""Replaces the ZooKeeper ensemble of an HDFS cluster that uses automatic
NameNode failover. The replacement must not cause a failover. Afterward, the
death of a failover controller (ZKFC) or of the active NameNode must cause one.

    LONG=yes test_hadoop.py

Downloads Hadoop with Maven. The exit status is 77 without LONG."""

import re
import shutil
import subprocess
from pathlib import Path
from typing import Any, Dict, Iterator, List, Sequence, Set, Tuple

from harness import jvm, maven, named_tests, zkwire
from harness.checks import equal, wait_for
from harness.ensemble import Member
from harness.processes import capture, end_hard
from harness.programs import CORRAL
from harness.replacement import Replacement
from harness.seeds import SEED

VERSION = '3.5.0'
DEADLINE_S = 180
NAMENODES = 'nn1', 'nn2'
NAMENODE = 'hdfs.server.namenode.NameNode'
CONTROLLER = 'hdfs.tools.DFSZKFailoverController'
LOCK = '/hadoop-ha/ha/ActiveStandbyElectorLock'
# Hadoop and log4j replace ${name} and ${node} with these system properties.
LOGGING = """log4j.rootLogger=INFO, out
log4j.appender.out=org.apache.log4j.ConsoleAppender
log4j.appender.out.target=System.err
log4j.appender.out.layout=org.apache.log4j.PatternLayout
log4j.appender.out.layout.ConversionPattern=${name} %d %p %c{1}: %m%n
"""


def settings(directory: Path, servers: Replacement) -> Dict[str, Any]:
    """Returns Hadoop's configuration. The session timeout and the retries of
    the controllers keep their defaults."""
    values = {
        'fs.defaultFS': 'hdfs://ha',
        'hadoop.tmp.dir': directory / '${node}',
        'ha.zookeeper.quorum': servers.hosts,
        'dfs.nameservices': 'ha',
        'dfs.ha.namenodes.ha': ','.join(NAMENODES),
        'dfs.ha.namenode.id': '${node}',
        'dfs.ha.automatic-failover.enabled': 'true',
        # Fencing fails for a running NameNode, which has to step down instead.
        'dfs.ha.fencing.methods':
            'shell(! kill -0 $(cat %s/$target_namenodeid.pid))' % directory,
        'dfs.namenode.shared.edits.dir': (directory / 'edits').as_uri(),
        'dfs.client.failover.proxy.provider.ha': 'org.apache.hadoop.hdfs.'
        'server.namenode.ha.ConfiguredFailoverProxyProvider',
        'dfs.replication': 1,
        'dfs.datanode.hostname': '127.0.0.1',
    }
    for key in 'address', 'http.address', 'ipc.address':
        values['dfs.datanode.' + key] = '127.0.0.1:0'
    for node in NAMENODES:
        values['dfs.ha.zkfc.port.ha.' + node] = servers.ports.take()
        for key in 'rpc-address', 'http-address':
            values['dfs.namenode.%s.ha.%s' % (key, node)] = \
                '127.0.0.1:%d' % servers.ports.take()
    return values


class Hdfs:
    """Two NameNodes, their controllers and a DataNode. The processes append to
    one log, which therefore shows the order of their events."""

    def __init__(self, servers: Replacement, jars: str) -> None:
        self.directory = Path(servers.directory, 'hdfs')
        self.class_path = '%s:%s' % (self.directory, jars)
        self.log = self.directory / 'log'
        self.processes: Dict[str, subprocess.Popen[bytes]] = {}
        self.written = ''
        # The daemons need their web pages, which the jars do not contain.
        for name in 'hdfs', 'datanode', 'static':
            (self.directory / 'webapps' / name).mkdir(parents=True)
        (self.directory / 'log4j.properties').write_text(LOGGING)
        site = '<configuration>%s</configuration>' % ''.join(
            '<property><name>%s</name><value>%s</value></property>' % item
            for item in settings(self.directory, servers).items())
        for name in 'core-site.xml', 'hdfs-site.xml':
            (self.directory / name).write_text(site)

    def command(self, name: str, node: str, main: str) -> List[str]:
        return ['setpriv', '--pdeathsig', 'KILL', *jvm.command(), '-Xmx256m',
                '-Dname=' + name, '-Dnode=' + node,
                '-Djava.io.tmpdir=%s' % self.directory, '-cp', self.class_path,
                'org.apache.hadoop.' + main]

    def tool(self, main: str, *words: str, **options: Any) -> str:
        return capture([*self.command('tool', 'nn1', main), *words], 0,
                       timeout=DEADLINE_S, **options).stdout

    def start(self, name: str, node: str, main: str) -> None:
        with self.log.open('ab') as log:
            self.processes[name] = subprocess.Popen(
                self.command(name, node, main), stdin=subprocess.DEVNULL,
                stdout=log, stderr=log)
        (self.directory / (name + '.pid')).write_text(
            str(self.processes[name].pid))

    def start_controller(self, node: str) -> None:
        self.start('zkfc-' + node, node, CONTROLLER)

    def start_all(self) -> None:
        self.tool(NAMENODE, '-format')
        shutil.copytree(self.directory / 'nn1', self.directory / 'nn2')
        self.tool(CONTROLLER, '-formatZK')
        self.start('dn', 'dn', 'hdfs.server.datanode.DataNode')
        for node in NAMENODES:
            self.start(node, node, NAMENODE)
            self.start_controller(node)

    def kill(self, name: str) -> None:
        end_hard(self.processes.pop(name))

    def events(self, pattern: str) -> List[Any]:
        """Searches the log, and fails if a process has exited by itself."""
        for name, process in self.processes.items():
            assert process.poll() is None, name + ' has exited'
        return re.findall(pattern, self.log.read_text(errors='replace'), re.M)

    def transitions(self) -> List[Tuple[str, str]]:
        """Returns every start and stop of a NameNode's active role."""
        return self.events(
            r'^(nn\d) .*: (Starting|Stopping) services .* for active state')

    def controllers_have_roles(self) -> bool:
        """Returns true if each controller has confirmed its NameNode's role
        since the controller last started or was disconnected."""
        latest = dict(self.events(
            r'^(zkfc-nn\d) .*: (STARTUP_MSG|Session disconnected|'
            r'Successfully transitioned)'))
        return list(latest.values()) == ['Successfully transitioned'] * 2

    def check_files(self) -> None:
        """Writes another file, and reads all files."""
        name = '/file-%d' % self.written.count('\n')
        self.tool('fs.FsShell', '-put', '-', name, input=name + '\n')
        self.written += name + '\n'
        equal(self.tool('fs.FsShell', '-cat', '/file-*'), self.written)


def sessions(members: Sequence[Member]) -> Set[str]:
    return {session for member in members
            for session in re.findall(r'sid=(\w+)', member.word('cons'))}


def lock_stat(servers: Replacement) -> Any:
    with zkwire.open_session(servers.leader().address) as conn:
        stat = conn.must('exists', path=LOCK).body['stat']
        conn.must('closeSession')
    return stat


def replace_servers(servers: Replacement, hdfs: Hdfs) -> None:
    """Checks that the controllers keep their sessions and the lock. The seed
    decides whether ZooKeeper's leader is replaced first, second or last."""
    controllers = sessions(servers.servers)
    equal(len(controllers), 2, controllers)
    lock = lock_stat(servers)
    order = servers.in_order(SEED % 3)
    # Corral takes over when the second server is replaced.
    for member, serving in zip(order, (order[1:], order[:2], order)):
        servers.replace(member)
        wait_for(lambda: controllers == sessions(serving) and
                 hdfs.controllers_have_roles(), 'the controllers to reconnect',
                 DEADLINE_S)
        hdfs.check_files()
    wait_for(lambda: capture([CORRAL, '-s', servers.hosts,
                              'status']).returncode == 0, 'a healthy status')
    equal(lock_stat(servers), lock)


def run(servers: Replacement, hdfs: Hdfs) -> None:
    hdfs.start_all()
    wait_for(hdfs.controllers_have_roles, 'the first election', DEADLINE_S)
    wait_for(lambda: len(hdfs.events('Successfully sent block report')) >= 2,
             'the DataNode to register', DEADLINE_S)
    hdfs.check_files()
    expected = hdfs.transitions()
    (first, _), = expected
    second, = set(NAMENODES) - {first}

    replace_servers(servers, hdfs)
    equal(hdfs.transitions(), expected)

    def fail_over(victim: str, *transitions: Tuple[str, str]) -> None:
        hdfs.kill(victim)
        expected.extend(transitions)
        wait_for(lambda: len(hdfs.transitions()) >= len(expected),
                 'a failover after the death of ' + victim, DEADLINE_S)
        hdfs.check_files()
        equal(hdfs.transitions(), expected)

    # The running NameNode must step down before the other becomes active.
    fail_over('zkfc-' + first, (first, 'Stopping'), (second, 'Starting'))
    hdfs.start_controller(first)
    wait_for(lambda: len(sessions(servers.servers)) == 2 and
             hdfs.controllers_have_roles(), 'the controller to return',
             DEADLINE_S)
    fail_over(second, (first, 'Starting'))


def script_fixture() -> Iterator[None]:
    named_tests.require_long()
    yield


def test_namenode_failover_works_after_a_replacement() -> None:
    jars = maven.class_path('hadoop-' + VERSION, *(
        'org.apache.hadoop:hadoop-%s:%s' % (part, VERSION)
        for part in ('common', 'hdfs', 'hdfs-client')))
    with Replacement().running() as servers:
        hdfs = Hdfs(servers, jars)
        try:
            run(servers, hdfs)
        except BaseException:
            if hdfs.log.exists():
                print(hdfs.log.read_text(errors='replace'))
            raise
        finally:
            for name in list(hdfs.processes):
                hdfs.kill(name)


if __name__ == '__main__':
    named_tests.main(globals())
