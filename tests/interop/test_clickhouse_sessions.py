#!/usr/bin/env python3
"""Tests ClickHouse at the request limits, with restricted ACLs, and during a
live migration from ZooKeeper.

    [LONG=yes] [CHDB=DIRECTORY] test_clickhouse_sessions.py"""

import re
from typing import Iterator

from harness import apache_server, clickhouse, named_tests
from harness.checks import equal
from harness.clickhouse import ClickHouse
from harness.corral_server import CorralServer
from harness.migration import Migration

CREATE_MAP = ('CREATE TABLE map (k UInt64, v String) '
              "ENGINE=KeeperMap('/one') PRIMARY KEY k")
INSERT = "INSERT INTO map SELECT number, 'x' FROM numbers(%d)"
CONFIG = '4lw.commands.whitelist=cons\n'


def script_fixture() -> Iterator[None]:
    clickhouse.install()
    yield


def check_failure_keeps_session(server: CorralServer, house: ClickHouse,
                                sql: str) -> None:
    """ClickHouse abandons the session that all of its tables share if the
    error is ConnectionLoss or MarshallingError."""
    session, = re.findall(r'sid=\w+', server.word('cons'))
    error = house.error(sql)
    assert 'Bad arguments' in error, error
    house.query('SELECT v FROM map WHERE k = 1000')
    equal(re.findall(r'sid=\w+', server.word('cons')), [session], error)


def test_oversized_scan_keeps_the_session() -> None:
    scan = 'SELECT sum(length(v)) FROM map'
    with CorralServer(CONFIG + 'clientMemoryMax=80M\n') as server, \
            ClickHouse(server.address) as house:
        house.query(CREATE_MAP)
        for key in range(68):
            house.query(
                "INSERT INTO map SELECT %d, repeat('x', 1000000)" % key)
        equal(house.query(scan + ' SETTINGS max_block_size=10'), '68000000')
        check_failure_keeps_session(server, house, scan)


def test_insert_of_too_many_rows_keeps_the_session() -> None:
    with CorralServer(CONFIG) as server, ClickHouse(server.address) as house:
        house.query(CREATE_MAP)
        check_failure_keeps_session(server, house, INSERT % 70000)


def test_lookup_of_more_than_262144_keys_fails_but_keeps_the_session() -> None:
    lookup = ('SELECT count() FROM map WHERE k IN (SELECT * FROM numbers(%d)) '
              'SETTINGS max_block_size=300000')
    with CorralServer(CONFIG) as server, ClickHouse(server.address) as house:
        house.query(CREATE_MAP)
        house.query(INSERT % 100)
        equal(house.query(lookup % 262144), '100')
        check_failure_keeps_session(server, house, lookup % 262145)


def test_a_table_can_have_an_unreadable_ancestor() -> None:
    with CorralServer() as server:
        server.corral('create', '-p', '/maps/team')
        server.corral('create', '/clickhouse')
        server.corral('setacl', '/maps', 'world:anyone:a')
        server.corral('setacl', '/', 'world:anyone:r')
        with ClickHouse(server.address) as house:
            house.query(CREATE_MAP.replace('/one', '/team/db/one'))
            house.query(INSERT % 3)
            equal(house.query('SELECT count() FROM map'), '3')


def test_clickhouse_transactions_work_after_a_live_migration() -> None:
    named_tests.require_long()
    if not apache_server.available():
        raise named_tests.Skip('the zookeeper package is not installed')
    next_id = "SELECT generateSerialID('ids')"
    with Migration(clients_move=False) as m:
        m.old.start().wait_serving()
        with ClickHouse(m.old.servers[0].address) as house:
            house.query(CREATE_MAP)
            equal(house.query(next_id), '0')
            error = house.error('BEGIN TRANSACTION')
            assert 'feature flags' in error, error
            m.follow()
            house.query(INSERT % 100)
            m.finish()
            m.new.wait_serving()
            house.query('SET keeper_max_retries=10')
            equal(house.query("SELECT countIf(v = 'x') FROM map"), '100')
            equal(house.query(next_id), '1')
            house.query('BEGIN TRANSACTION')
            house.query('COMMIT')


if __name__ == '__main__':
    named_tests.main(globals())
