#!/usr/bin/env python3
"""Changes only the directory of zkServer.sh in ZooKeeper's unit, on three
machines with a real systemd, while Curator and kazoo hold locks and write.

Run as root: tests/real/test_systemd_replace.py [TEST...]"""

import contextlib
import os
import shutil
import subprocess
import time
from pathlib import Path
from typing import Iterator, List

import real_system  # This import makes the modules below available.
import machines
import zookeeper_image
from harness import named_tests, zookeeper_scripts
from harness.applications import Applications
from harness.checks import equal, wait_for
from harness.programs import BUILD
from replaced_servers import DEADLINE_S, SERVERS, Servers
from systemd_server import IMAGE, PACKAGES, SCRIPT, SystemdServer

HOSTS = 'zk1', 'zk2', 'zk3'
ZOOKEEPER, CORRAL = '/opt/zookeeper/bin', '/usr/libexec/corral/zookeeper/bin'
UNIT = '''[Service]
Type=forking
User=zookeeper
RuntimeDirectory=corral
ExecStart={0}/zkServer.sh start /opt/zookeeper/conf/zoo.cfg
ExecStop={0}/zkServer.sh stop /opt/zookeeper/conf/zoo.cfg
ExecReload=kill -HUP $MAINPID
Restart=on-failure
'''
CONFIG = '''tickTime=2000
initLimit=10
syncLimit=5
dataDir=/var/lib/zookeeper
clientPort=2181
quorumListenOnAllIPs=true
4lw.commands.whitelist=ruok,srvr,mntr
server.1=zk1:2888:3888
server.2=zk2:2888:3888
server.3=zk3:2888:3888
'''


class Machines(Servers):
    def __init__(self) -> None:
        self.machines: List[SystemdServer] = []
        files = zookeeper_image.installation().tar()
        for n in SERVERS:
            self.machines.append(SystemdServer(HOSTS, n + 1))
            self.install(n, files)
        super().__init__()

    def install(self, n: int, files: bytes) -> None:
        """Starts ZooKeeper, and adds Corral's scripts as the package does."""
        machine = self.machines[n]
        subprocess.run([*machine.enter, 'tar', '-xC', '/'], input=files,
                       check=True)
        machine.run('''systemctl disable --now corral
            useradd --system zookeeper; mkdir -p /opt/zookeeper/conf $0
            install -d -o zookeeper /var/lib/zookeeper /opt/zookeeper/logs
            echo $1 >/var/lib/zookeeper/myid''', CORRAL, str(n + 1))
        shutil.copy(zookeeper_scripts.SCRIPT,
                    machine.path(CORRAL + '/zkServer.sh'))
        machine.path('/opt/zookeeper/conf/zoo.cfg').write_text(CONFIG)
        machine.path('/opt/zookeeper/conf/java.env').write_text(
            'JVMFLAGS="-Xmx256m -Djute.maxbuffer=4194304"\n')
        program = machine.path('/usr/libexec/corral/corral-scripts')
        program.write_bytes(Path(BUILD, program.name).read_bytes())
        program.chmod(0o755)
        self.restart(n, ZOOKEEPER)

    def restart(self, n: int, scripts: str) -> None:
        machine = self.machines[n]
        machine.path('/etc/systemd/system/zookeeper.service').write_text(
            UNIT.format(scripts))
        machine.run('systemctl daemon-reload; systemctl restart zookeeper')
        wait_for(lambda: self.word(n, 'ruok') == 'imok', 'imok', DEADLINE_S)

    def show(self, n: int, name: str) -> str:
        return self.machines[n].run('systemctl show --value -p $0 zookeeper',
                                    name).strip()

    def process(self, n: int) -> List[str]:
        """Returns the user and the name of the unit's main process."""
        return self.machines[n].run('ps -o user:20=,comm= $0',
                                    self.show(n, 'MainPID')).split()

    def address(self, n: int) -> str:
        return machines.address(n + 1)

    def log(self, n: int) -> str:
        text = self.machines[n].run('cat /opt/zookeeper/logs/*.out')
        assert 'event=starting' in text, text[-5000:]
        return text.partition('event=starting')[2]

    def kill(self, n: int) -> None:
        self.machines[n].run('kill -KILL $0', self.show(n, 'MainPID'))
        wait_for(lambda: self.show(n, 'NRestarts') == '1', 'the restart',
                 DEADLINE_S)


def test_only_the_directory_of_the_scripts_changes() -> str:
    with contextlib.closing(Machines()) as servers:
        servers.leader()
        with Applications(','.join(HOSTS)) as applications:
            # The first server returns to ZooKeeper once.
            for scripts, name in (CORRAL, 'corrald'), (ZOOKEEPER, 'java'):
                servers.restart(0, scripts)
                equal(servers.process(0), ['zookeeper', name])
                applications.check()
            leader = servers.leader()
            first, last = (n for n in SERVERS if n != leader)
            began = time.monotonic()
            for n in first, leader, last:
                servers.restart(n, CORRAL)
                equal(servers.process(n), ['zookeeper', 'corrald'])
                applications.wait_progress()
            servers.leader()
            note = '%s; %s completed the majority' % (
                servers.report(applications, began), HOSTS[leader])
            servers.keep_going(applications)
            # This size exceeds the default limit, which java.env raises.
            applications.zk.create('/large', bytes(2000000))
        for machine in servers.machines:
            assert 'Mode: ' in machine.run(
                CORRAL + '/zkServer.sh status /opt/zookeeper/conf/zoo.cfg')
            machine.run('corral --operator status --wait 1m; corral backup b')
        for n, machine in enumerate(servers.machines):
            machine.run('systemctl reload zookeeper')
            wait_for(lambda: 'event=reloaded' in servers.log(n), 'the reload',
                     DEADLINE_S)
            machine.run('systemctl stop zookeeper; '
                        'test ! -e /var/lib/zookeeper/zookeeper_server.pid')
            equal(servers.show(n, 'Result'), 'success')
        return note


def script_fixture() -> Iterator[None]:
    if os.getpid() != 1:  # The downloads need the network.
        real_system.require('apt-get', 'debootstrap')
        with real_system.started(SCRIPT, IMAGE, PACKAGES):
            zookeeper_image.jars()
    machines.isolate()
    machines.Workstation(HOSTS)
    yield


if __name__ == '__main__':
    named_tests.main(globals())
