#!/usr/bin/env python3
"""The real ClickHouse client uses Keeper's protocol extensions on Corral.

    [LONG=yes] [CHDB=DIRECTORY] test_clickhouse.py

The leader is killed twice, or ten times with LONG=yes."""

import os
import re
from typing import Iterator, List

from harness import clickhouse, named_tests, zkwire
from harness.background import Background
from harness.checks import equal, wait_for
from harness.clickhouse import ClickHouse
from harness.corral_cli import Cli
from harness.corral_server import CorralServer
from harness.ensemble import Ensemble
from harness.mock_s3 import MockS3
from harness.server_process import ServerProcess

CONFIG = '4lw.commands.whitelist=cons,mntr\n'
CREATE_MAP = ('CREATE TABLE map (k UInt64, v String) '
              "ENGINE=KeeperMap('/one') PRIMARY KEY k")
INSERT = "INSERT INTO map SELECT number, 'x' FROM numbers(%d, %d)"
SCAN = "SELECT countIf(v = 'x') FROM map"
CREATE_TABLE = 'CREATE TABLE %s (k UInt64) ENGINE=MergeTree ORDER BY k'


def script_fixture() -> Iterator[None]:
    clickhouse.install()
    yield


def sessions(server: ServerProcess) -> List[str]:
    """Returns the IDs of the connected sessions, of which there must be at
    least one."""
    found = sorted(re.findall(r'sid=(\w+)', server.word('cons')))
    assert found, 'no session is connected'
    return found


def insert_in_transaction(house: ClickHouse, key: int, end: str) -> None:
    house.query('BEGIN TRANSACTION')
    house.query('INSERT INTO ledger SELECT %d' % key)
    house.query(end)


def check_transactions(house: ClickHouse) -> None:
    house.query(CREATE_TABLE % 'ledger')
    insert_in_transaction(house, 1, 'COMMIT')
    insert_in_transaction(house, 2, 'ROLLBACK')
    equal(house.query('SELECT k FROM ledger'), '1')


def check_map(house: ClickHouse, rows: int) -> None:
    house.query(CREATE_MAP)
    for first in range(0, rows, 10000):
        house.query(INSERT % (first, min(10000, rows - first)))
    equal(house.query(SCAN), str(rows))
    # Half of these keys are missing, so some reads in the multiRead fail.
    equal(house.query('SELECT count() FROM map WHERE k IN (SELECT number FROM '
                      'numbers(%d, 100))' % (rows - 50)), '50')


def test_keeper_map_tables_and_transactions_work() -> None:
    with CorralServer(CONFIG) as server, ClickHouse(server.address) as house:
        check_map(house, 100)
        house.query("ALTER TABLE map UPDATE v = 'y' WHERE k < 10")
        house.query('DELETE FROM map WHERE k >= 90')
        equal(house.query(SCAN), '80')
        house.query('DROP TABLE map SYNC')
        with zkwire.open_session(server.address) as conn:
            equal(conn.ask('exists', path='/maps/one').err, zkwire.NO_NODE)
        check_transactions(house)


def test_a_large_keeper_map_table_needs_fewer_than_200_requests() -> None:
    with CorralServer(CONFIG) as server, ClickHouse(server.address) as house:
        check_map(house, 70000)
        requests = int(server.metrics()['zk_packets_received'])
        assert requests < 200, requests


def test_authenticated_client_works_with_chroot_and_restricted_root() -> None:
    named_tests.require_long()
    login = 'house:secret'
    with Ensemble().running() as e:
        server = e.followers()[0]
        cli = Cli(server.hosts)
        for path in '/tenant', '/maps', '/clickhouse':
            cli('create', path)
        with zkwire.open_session(server.address, 'admin:secret') as admin:
            admin.must('setACL', path='/', acl=[(31, 'auth', '')])
        for root in '', '/tenant':
            with ClickHouse(server.address, identity=login,
                            root=root) as house:
                check_map(house, 10000)
                check_transactions(house)
            with zkwire.open_session(server.address) as conn:
                path = root + '/maps/one/data'
                equal(conn.ask('getData', path=path).err, zkwire.NO_AUTH)
                conn.must('auth', scheme='digest', auth=login)
                names = conn.must('getChildren', path=path).body['names']
                equal(len(names), 10000)


def test_oversized_requests_keep_the_session() -> None:
    insert = ("INSERT INTO map SELECT number + 100, repeat('y', 600000) "
              'FROM numbers(%d)')
    with CorralServer(CONFIG + 'clientMemoryMax=128M\n') as server, \
            ClickHouse(server.address) as house:
        check_map(house, 100)
        before = sessions(server)
        error = house.error(insert % 2)
        assert 'Bad arguments' in error, error
        server.wait_log('jute.maxbuffer')
        # The client itself rejects a request above the advertised size.
        error = house.error(insert % 30)
        assert '16777216' in error, error
        equal(house.query('SELECT count() FROM map'), '100')
        equal(sessions(server), before)


def test_compression_falls_back_to_the_plain_protocol() -> None:
    with CorralServer(CONFIG) as server, \
            ClickHouse(server.address, use_compression='true') as house:
        check_map(house, 100)
        server.wait_log('disable use_compression')
        equal(server.metrics()['zk_global_sessions'], '1')


def test_unsupported_handshake_logs_which_setting_to_disable() -> None:
    named_tests.require_long()  # The client retries for about half a minute.
    for setting in 'use_xid_64', 'pass_opentelemetry_tracing_context':
        settings = {'use_xid_64': 'true', setting: 'true'}
        with CorralServer(CONFIG) as server, \
                ClickHouse(server.address, **settings) as house:
            house.error(CREATE_MAP)
            server.wait_log('disable ' + setting)
            equal(server.metrics()['zk_global_sessions'], '0')


def test_disabled_keeper_features_override_stored_feature_flags() -> None:
    with CorralServer(CONFIG + 'keeperFeatures=none\n') as server:
        with zkwire.open_session(server.address) as conn:
            conn.must('create', path='/keeper')
            conn.must('create', path='/keeper/api_version', data=b'2')
            conn.must('create', path='/keeper/feature_flags', data=b'\xff\xff')
        with ClickHouse(server.address) as house:
            check_map(house, 100)
            requests = int(server.metrics()['zk_packets_received'])
            assert requests > 300, requests
            error = house.error('BEGIN TRANSACTION')
            assert 'feature' in error, error


class Workload:
    """Writes to a KeeperMap table, commits transactions, and ingests files
    through an S3Queue table in each mode."""

    MODES = 'ordered', 'unordered'

    def __init__(self, house: ClickHouse, s3: MockS3) -> None:
        self.house = house
        self.s3 = s3
        self.steps = 0
        house.query(CREATE_MAP)
        house.query(CREATE_TABLE % 'ledger')
        for mode in self.MODES:
            house.query(CREATE_TABLE % mode)
            house.query(
                f'CREATE TABLE {mode}_queue (k UInt64) '
                f"ENGINE=S3Queue('{s3.url}/*.csv', 'key', 'secret', 'CSV') "
                f"SETTINGS mode='{mode}', keeper_path='/queues/{mode}', "
                'processing_threads_num=1, polling_min_timeout_ms=50, '
                'polling_max_timeout_ms=50, polling_backoff_ms=0')
            house.query(f'CREATE MATERIALIZED VIEW {mode}_view TO {mode} '
                        f'AS SELECT k FROM {mode}_queue')

    def step(self) -> None:
        self.s3.objects['%08d.csv' % self.steps] = b'%d\n' % self.steps
        self.house.query(INSERT % (self.steps * 10, 10))
        insert_in_transaction(self.house, self.steps, 'COMMIT')
        self.steps += 1
        equal(self.house.query(SCAN), str(self.steps * 10))

    def check_exactly_once(self) -> None:
        for table in 'ledger', *self.MODES:
            wait_for(lambda: self.steps == int(self.house.query(
                'SELECT uniqExact(k) FROM ' + table)), 'rows in ' + table, 60)
            equal(self.house.query('SELECT count() FROM ' + table),
                  str(self.steps), table)

    def drop_queues(self) -> None:
        for mode in self.MODES:
            self.house.query(f'DROP TABLE {mode}_view SYNC')
            self.house.query(f'DROP TABLE {mode}_queue SYNC')


def test_session_survives_leader_kills() -> str:
    kills = 10 if os.environ.get('LONG') else 2
    with Ensemble().running() as e, MockS3() as s3, \
            ClickHouse(e.servers[0].address) as house:
        survivor, other = e.servers[:2]
        workload = Workload(house, s3)
        workload.step()
        workload.check_exactly_once()
        before = sessions(survivor)
        for _ in range(kills):
            load = Background(workload.step)
            if e.leader() is survivor:
                other.corral('leader', 'move', str(other.id))
                e.wait_serving()
            load.wait_progress()
            leader = e.leader()
            leader.kill()
            e.leader()
            load.wait_progress()
            leader.start().wait_serving()
            load.stop()
            workload.check_exactly_once()
        workload.drop_queues()
        wait_for(lambda: sessions(survivor) == before, 'the original session')
        with zkwire.open_session(survivor.address) as conn:
            equal(conn.must('getChildren', path='/queues').body['names'], [])
        return '%d kills, %d steps' % (kills, workload.steps)


if __name__ == '__main__':
    named_tests.main(globals())
