#!/usr/bin/env python3
"""ClickHouse and Patroni (with PostgreSQL) work normally under a subtree ACL,
and need only credentials to do so. They also recover when the quota is
exhausted, when each Corral server is killed in turn, and when Patroni's
primary is killed. To recover without help, ClickHouse needs enough quota for
one more znode per replica.

    LONG=yes test_fenced_systems.py [NAME...]

Requires Debian's clickhouse-server, patroni, python3-kazoo and postgresql. The
exit status is 77 without LONG."""

import contextlib
import glob
import json
import logging
import os
import shutil
import signal
import subprocess
import tempfile
import urllib.error
import urllib.request
from typing import Any, Iterator, List

from harness import named_tests
from harness.certificates import Authority
from harness.checks import equal, wait_for
from harness.clickhouse_server import CLICKHOUSE_USERS
from harness.fenced import SHOP, Team
from harness.processes import capture

logging.getLogger('kazoo').setLevel(logging.CRITICAL)

DEADLINE = 180
CLICKHOUSE_CONFIG = """<yandex>
  <logger><level>warning</level><console>1</console></logger>
  <listen_host>127.0.0.1</listen_host>
  <http_port>%d</http_port>
  <tcp_port>%d</tcp_port>
  <interserver_http_host>127.0.0.1</interserver_http_host>
  <interserver_http_port>%d</interserver_http_port>
  <path>%s/data/</path>
  <mark_cache_size>5368709120</mark_cache_size>
  <users_config>users.xml</users_config>
  <zookeeper>
    %s<root>/shop</root><identity>%s</identity>
    <session_timeout_ms>10000</session_timeout_ms>
  </zookeeper>
</yandex>
"""


class Program:
    """A process that has its own directory, log file and HTTP port."""

    def __init__(self, team: Team, name: str) -> None:
        self.name = name
        self.directory = tempfile.mkdtemp(prefix=name)
        self.port = team.servers.ports.take()
        self.command: List[str] = []

    def path(self, name: str) -> str:
        return os.path.join(self.directory, name)

    def write(self, name: str, text: str) -> str:
        with open(self.path(name), 'w') as file:
            file.write(text)
        return file.name

    def log(self) -> str:
        with open(self.path('log'), errors='replace') as file:
            return file.read()

    def start(self) -> None:
        with open(self.path('log'), 'a') as log:
            self.process = subprocess.Popen(
                self.command, stdin=subprocess.DEVNULL, stdout=log,
                stderr=log, cwd=self.directory)

    def kill(self) -> None:
        self.process.kill()
        self.process.wait()

    def http(self, path: str, body: Any = None) -> str:
        """Returns the response body, or "!" followed by the error."""
        opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
        try:
            with opener.open('http://127.0.0.1:%d%s' % (self.port, path), body,
                             DEADLINE) as answer:
                return str(answer.read().decode())
        except urllib.error.HTTPError as error:
            return '!' + error.read().decode()
        except OSError as error:
            return '!%s' % error


@contextlib.contextmanager
def running(*programs: Program) -> Iterator[None]:
    for program in programs:
        program.start()
    try:
        yield
    except BaseException:
        for program in programs:
            print('---- %s ----\n%s' % (program.name, program.log()[-6000:]))
        raise
    finally:
        for program in programs:
            program.kill()
            shutil.rmtree(program.directory, ignore_errors=True)


# ---- ClickHouse ------------------------------------------------------------

class ClickHouse(Program):
    def __init__(self, team: Team, name: str) -> None:
        super().__init__(team, name)
        nodes = ''.join('<node><host>%s</host><port>%d</port></node>' %
                        server.address for server in team.servers.servers)
        self.write('users.xml', CLICKHOUSE_USERS)
        self.command = ['clickhouse-server', '--config-file=' + self.write(
            'config.xml', CLICKHOUSE_CONFIG % (
                self.port, team.servers.ports.take(),
                team.servers.ports.take(), self.directory, nodes, SHOP))]

    def query(self, text: str) -> str:
        return self.http('/', text.encode())

    def answers(self, text: str, wanted: str) -> None:
        wait_for(lambda: self.query(text) == wanted,
                 '%r for %s' % (wanted, text), DEADLINE)


def test_clickhouse_recovers_under_a_subtree_acl_and_a_full_quota() -> None:
    if not shutil.which('clickhouse-server'):
        raise named_tests.Skip('no clickhouse-server')
    with Team() as team:
        one, two = both = ClickHouse(team, 'one'), ClickHouse(team, 'two')

        def candidates() -> List[str]:
            return team.root(
                stdin=b'sync\nls /shop/tables/kept/leader_election').split()

        def recover(rows: int) -> None:
            """Waits until each replica has a session, sees the other replica,
            and has all rows."""
            for replica in both:
                replica.answers('SELECT is_readonly, is_session_expired, '
                                'active_replicas FROM system.replicas',
                                '0\t0\t2\n')
                replica.answers('SELECT count() FROM kept', '%d\n' % rows)
            wait_for(lambda: len(candidates()) == 2, 'old sessions to end',
                     DEADLINE)

        with running(one, two):
            for replica in both:
                replica.answers('SELECT 1', '1\n')
                equal(replica.query(
                    "CREATE TABLE kept (n UInt32) ENGINE = ReplicatedMergeTree"
                    "('/tables/kept', '%s') ORDER BY n" % replica.name), '')
            for n in range(6):
                equal(both[n % 2].query('INSERT INTO kept VALUES (%d)' % n),
                      '')
            recover(6)
            equal(one.query('OPTIMIZE TABLE kept FINAL'), '')
            equal(two.query('ALTER TABLE kept ADD COLUMN s String'), '')
            for replica in both:
                equal(replica.query('SYSTEM SYNC REPLICA kept'), '')

            # A replica that has lost its connection opens a new session, and
            # joins the election while the old session's node is still there.
            team.fill(spare_nodes=len(both), spare_bytes=100)
            refusal = one.query('INSERT INTO kept (n) VALUES (6)')
            assert refusal.startswith('!Code: '), refusal
            for _ in team.failovers():
                recover(6)

            # Without spare quota for that znode, a replica gives up and must
            # be restarted manually. It needs spare bytes even then, because
            # the length of its random session marker varies.
            team.fill(spare_bytes=100)
            old = set(candidates())
            for server in team.servers.servers:
                server.kill()
            team.servers.start().wait_serving()
            wait_for(lambda: any("Couldn't start replication" in replica.log()
                                 for replica in both), 'a refusal', DEADLINE)
            wait_for(lambda: old.isdisjoint(candidates()),
                     'old sessions to end', DEADLINE)
            for replica in both:
                equal(replica.query('SYSTEM RESTART REPLICA kept'), '')
            recover(6)

            team.make_room()
            equal(one.query('INSERT INTO kept (n) VALUES (6)'), '')
            recover(7)


# ---- Patroni ---------------------------------------------------------------

class Patroni(Program):
    """Authenticates with a certificate, because this release of Patroni does
    not support the digest scheme."""

    def __init__(self, team: Team, name: str, authority: Authority,
                 hosts: List[str], programs: str) -> None:
        super().__init__(team, name)
        self.database = team.servers.ports.take()
        self.programs = programs
        web, sql = ('127.0.0.1:%d' % port
                    for port in (self.port, self.database))
        login = shutil.copy(authority.issue(name, '/CN=shop'), self.directory)
        self.command = ['patroni', self.write('patroni.yml', json.dumps({
            'scope': 'orders', 'namespace': '/shop/', 'name': name,
            'restapi': {'listen': web, 'connect_address': web},
            'zookeeper': {
                'hosts': hosts, 'use_ssl': True, 'cert': login, 'key': login,
                'cacert': shutil.copy(authority.file, self.directory)},
            'bootstrap': {
                'dcs': {'ttl': 20, 'loop_wait': 2, 'retry_timeout': 9},
                'initdb': ['no-sync', {'auth': 'trust'}]},
            'postgresql': {
                'listen': sql, 'connect_address': sql, 'bin_dir': programs,
                'data_dir': self.path('data'), 'pgpass': self.path('pgpass'),
                'parameters': {'unix_socket_directories': self.directory},
                'authentication': {'superuser': {'username': 'postgres'},
                                   'replication': {'username': 'copier'}}},
            'watchdog': {'mode': 'off'}}))]
        if os.geteuid() == 0:  # PostgreSQL does not run as root
            shutil.chown(self.directory, 'nobody')
            self.command[:0] = ['setpriv', '--reuid=nobody', '--regid=nogroup',
                                '--clear-groups', 'env',
                                'HOME=' + self.directory]

    def kill(self) -> None:
        """Also terminates PostgreSQL, as a failure of the machine would."""
        super().kill()
        with contextlib.suppress(FileNotFoundError, ProcessLookupError), \
                open(self.path('data/postmaster.pid')) as file:
            os.kill(int(file.readline()), signal.SIGQUIT)
        wait_for(lambda: self.sql('SELECT 1') == '!', 'its end', DEADLINE)

    def sql(self, text: str) -> str:
        done = capture([os.path.join(self.programs, 'psql'), '-h', '127.0.0.1',
                        '-p', str(self.database), '-U', 'postgres', '-qAtc',
                        text], timeout=DEADLINE)
        return done.stdout if done.returncode == 0 else '!'

    def has_role(self, role: str) -> bool:
        return not self.http('/' + role).startswith('!')


def test_patroni_fails_over_under_a_subtree_acl_and_a_full_quota() -> None:
    found = glob.glob('/usr/lib/postgresql/*/bin/postgres')
    if not found or not shutil.which('patroni'):
        raise named_tests.Skip('no patroni, or no postgresql')
    team = Team(acl='x509:CN=shop:cdrwa')
    authority = Authority(team.servers.directory)
    hosts = []
    for server in team.servers.servers:
        port = team.servers.ports.take()
        hosts.append('127.0.0.1:%d' % port)
        server.config += (
            'secureClientPort=%d\nsecureClientPortAddress=127.0.0.1\n'
            'ssl.keyStore.location=%s\nssl.trustStore.location=%s\n' % (
                port, authority.issue('server%d' % port), authority.file))
    both = [Patroni(team, name, authority, hosts, os.path.dirname(found[0]))
            for name in ('one', 'two')]

    def roles() -> List[Patroni]:
        """Waits for a primary and a replica, and returns them in that
        order."""
        order: List[Patroni] = wait_for(lambda: next(
            ([a, b] for a, b in (both, both[::-1])
             if a.has_role('primary') and b.has_role('replica')), None),
            'a primary and a replica', DEADLINE)
        return order

    def replicates(n: int) -> None:
        primary, replica = roles()
        equal(primary.sql('INSERT INTO kept VALUES (%d)' % n), '')
        wait_for(lambda: replica.sql('SELECT max(n) FROM kept') == '%d\n' % n,
                 'the row on the replica', DEADLINE)

    with team, running(*both):
        primary, replica = roles()
        equal(primary.sql('CREATE TABLE kept (n int)'), '')
        replicates(0)

        team.fill(spare_bytes=100)  # The stored WAL positions gain digits.
        for i in team.failovers():
            replicates(1 + i)
        equal(roles(), [primary, replica])
        primary.kill()
        wait_for(lambda: replica.sql('INSERT INTO kept VALUES (4)') == '',
                 'the replica to take writes', DEADLINE)

        team.make_room()
        primary.start()
        replicates(5)
        equal(roles(), [replica, primary])


def script_fixture() -> Iterator[None]:
    named_tests.require_long()
    yield


if __name__ == '__main__':
    named_tests.main(globals())
