#!/usr/bin/env python3
"""Kills Apache Kafka 3.9 and ClickHouse 18.16, and restarts them immediately.
Without corral guard, they find the ephemeral znodes of their previous run.
Under the guard they do not, even if the guard is killed with them.

    LONG=yes test_stale_ephemerals.py [NAME...]

Downloads Kafka as test_kafka.py does, and requires Debian 12's
clickhouse-server in PATH. The exit status is 77 without LONG."""

import logging
import os
import shutil
import signal
import subprocess
import tempfile
import urllib.request
from pathlib import Path
from typing import Any, Iterator, List, Optional

from harness import kafka, named_tests
from harness.checks import equal, wait_for
from harness.clickhouse_server import CLICKHOUSE_USERS
from harness.ensemble import Ensemble, Ports
from harness.guard_support import process_ids
from harness.kazoo_client import Kazoo
from harness.programs import CORRAL

logging.getLogger('kazoo').setLevel(logging.CRITICAL)

DEADLINE = 180
RESTARTS = 3  # of each kind
CLICKHOUSE_CONFIG = """<yandex>
  <logger><level>information</level><console>1</console></logger>
  <listen_host>127.0.0.1</listen_host>
  <http_port>%(http)d</http_port>
  <tcp_port>%(tcp)d</tcp_port>
  <interserver_http_host>127.0.0.1</interserver_http_host>
  <interserver_http_port>%(interserver)d</interserver_http_port>
  <path>%(directory)s/data/</path>
  <mark_cache_size>5368709120</mark_cache_size>
  <users_config>users.xml</users_config>
  <zookeeper>
    <node><host>127.0.0.1</host><port>%(servers)d</port></node>
    <session_timeout_ms>120000</session_timeout_ms>
  </zookeeper>
</yandex>
"""


class Program:
    """An application that owns the ephemeral znode `node` while it is serving,
    and that logs `complaint` if the znode already exists. Its configuration
    contains a local port, as it would on a machine that also runs a server."""
    node = complaint = ''

    def __init__(self, directory: str, e: Ensemble, zk: Kazoo) -> None:
        self.directory = directory
        self.e = e
        self.zk = zk
        self.ports = Ports()
        self.relay = self.ports.take()
        self.state = os.path.join(directory, 'state')
        self.process: Optional['subprocess.Popen[bytes]'] = None
        self.guarded = True

    def write(self, name: str, text: str) -> str:
        path = os.path.join(self.directory, name)
        Path(path).write_text(text)
        return path

    def command(self, port: int) -> List[str]:
        raise NotImplementedError

    def serves(self) -> bool:
        raise NotImplementedError

    def start(self) -> None:
        command = self.command(self.e.servers[0].port)
        if self.guarded:
            command = [CORRAL, 'guard', '--servers', self.e.hosts, '--listen',
                       '127.0.0.1:%d' % self.relay, '--state', self.state,
                       '--'] + self.command(self.relay)
        with open(os.path.join(self.directory, 'log'), 'wb') as log:
            self.process = subprocess.Popen(
                command, stdin=subprocess.DEVNULL, stdout=log, stderr=log,
                cwd=self.directory)

    def kill(self, with_guard: bool) -> None:
        assert self.process is not None
        pids = [self.process.pid] + (process_ids(self.state)
                                     if self.guarded else [])
        for pid in pids if with_guard else pids[-1:]:
            os.kill(pid, signal.SIGKILL)
        self.process.wait(DEADLINE)

    def log(self) -> str:
        return Path(self.directory, 'log').read_text(errors='replace')

    def session(self) -> int:
        stat = self.zk.exists(self.node)
        return 0 if stat is None else int(stat.ephemeralOwner)

    def comes_up(self, old_session: int) -> bool:
        """Waits for the start. Returns false if a stale znode prevented it."""
        wait_for(lambda: self.complaint in self.log() or (
            self.session() not in (0, old_session) and self.serves()),
            'its start', DEADLINE)
        return self.complaint not in self.log()

    def restart(self, with_guard: bool) -> bool:
        old = self.session()
        self.kill(with_guard)
        self.start()
        return self.comes_up(old)


class Kafka(Program):
    node = '/kafka/brokers/ids/1'
    complaint = 'NodeExists'

    def __init__(self, directory: str, *more: Any) -> None:
        super().__init__(directory, *more)
        self.jars = shutil.which('mvn') and kafka.jars(directory) or ''
        if not self.jars:
            raise named_tests.Skip('no Kafka from Maven')
        self.port = self.ports.take()

    def command(self, port: int) -> List[str]:
        # The session timeout exceeds the startup time on a busy machine.
        config = kafka.CONFIG % (1, self.port, 'data', '127.0.0.1:%d' % port
                                 ) + 'zookeeper.session.timeout.ms=120000\n'
        return ['java', '-Xmx300m', '-Dlog4j.configuration=file:' +
                self.write('log4j.properties', kafka.LOGGING),
                '-cp', os.path.join(self.jars, '*'), 'kafka.Kafka',
                self.write('server.properties', config)]

    def serves(self) -> bool:
        return '[KafkaServer id=1] started' in self.log()


class ClickHouse(Program):
    node = '/tables/kept/replicas/one/is_active'
    complaint = 'appears to be already active'

    def __init__(self, directory: str, *more: Any) -> None:
        super().__init__(directory, *more)
        self.program = shutil.which('clickhouse-server')
        if not self.program:
            raise named_tests.Skip('no clickhouse-server')
        self.http, self.tcp, self.interserver = (self.ports.take()
                                                 for _ in range(3))
        self.rows = 0

    def command(self, port: int) -> List[str]:
        self.write('users.xml', CLICKHOUSE_USERS)
        return [str(self.program), '--config-file=' + self.write(
            'config.xml', CLICKHOUSE_CONFIG % dict(vars(self), servers=port))]

    def query(self, text: str) -> Optional[str]:
        """Returns the result, or None if the query fails."""
        try:
            with urllib.request.build_opener(urllib.request.ProxyHandler(
                    {})).open('http://127.0.0.1:%d/' % self.http,
                              text.encode(), DEADLINE) as answer:
                return str(answer.read().decode())
        except OSError:
            return None

    def session(self) -> int:
        if self.rows == 0:
            self.query("CREATE TABLE IF NOT EXISTS kept (n UInt32) ENGINE = "
                       "ReplicatedMergeTree('/tables/kept', 'one') ORDER BY n")
        return super().session()

    def serves(self) -> bool:
        """Inserts a row, and checks that the rows of earlier runs exist."""
        if self.query('INSERT INTO kept VALUES (%d)' % self.rows) is None:
            return False
        self.rows += 1
        equal(self.query('SELECT count() FROM kept'), '%d\n' % self.rows)
        return True


def restarts(kind: Any) -> None:
    with tempfile.TemporaryDirectory() as directory, \
            Ensemble(config='maxSessionTimeout=120000').running() as e:
        zk = Kazoo(e.hosts, timeout=30)
        program = kind(directory, e, zk)
        program.start()
        try:
            assert program.comes_up(0)
            for with_guard in (False, True) * RESTARTS:
                assert program.restart(with_guard), 'a ghost under the guard'
            old = program.session()
            program.kill(False)
            program.guarded = False
            program.start()
            assert program.comes_up(old)
            assert not program.restart(False), 'no ghost without the guard'
            print('        %d restarts under the guard; without it: %s' % (
                2 * RESTARTS, next(line for line in program.log().splitlines()
                                   if program.complaint in line)[:200]))
        except BaseException:
            print(program.log()[-4000:])
            raise
        finally:
            if program.process.poll() is None:
                program.kill(True)
            zk.stop()


def test_guard_removes_stale_ephemerals_when_kafka_restarts() -> None:
    restarts(Kafka)


def test_guard_removes_stale_ephemerals_when_clickhouse_restarts() -> None:
    restarts(ClickHouse)


def script_fixture() -> Iterator[None]:
    named_tests.require_long()
    yield


if __name__ == '__main__':
    named_tests.main(globals())
