#!/usr/bin/env python3
"""Tests the metrics that Zabbix's template "Zookeeper by HTTP" (version 7.2)
reads from /commands/monitor and /commands/connections."""

import re
from typing import Any, Dict

from harness import named_tests, zkwire
from harness.checks import wait_for
from harness.corral_server import ADMIN, CorralServer
from harness.corral_web import ask
from harness.ensemble import Ensemble

EVERY_SERVER = '''approximate_data_size avg_fsynctime avg_latency
    avg_snapshottime bytes_received_count cnt_fsynctime cnt_snapshottime
    commit_count connection_drop_count connection_rejected
    connection_revalidate_count diff_count ephemerals_count global_sessions
    local_sessions looking_count max_file_descriptor_count max_latency
    min_latency num_alive_connections open_file_descriptor_count
    outstanding_requests packets_received packets_sent revalidate_count
    snap_count uptime watch_count znode_count'''.split()
MEMBER = ['avg_election_time', 'cnt_election_time']
LEADER = '''learners pending_syncs quorum_size synced_followers
    synced_non_voting_followers synced_observers'''.split()
CONNECTION = '''avg_latency max_latency min_latency outstanding_requests
    packets_received packets_sent remote_socket_address'''.split()


def monitor(server: Any) -> Dict[str, Any]:
    return dict(ask(server.http_port(), '/commands/monitor').json)


def check_items(server: Any) -> None:
    metrics = monitor(server)
    state = metrics['server_state']
    names = EVERY_SERVER + (MEMBER if state != 'standalone' else []) + \
        (LEADER if state == 'leader' else [])
    missing = [name for name in names
               if not isinstance(metrics.get(name), (int, float))]
    assert not missing, (state, missing)
    assert re.match(r'[0-9.]+', metrics['version'])


def test_standalone_server_reports_the_zabbix_metrics() -> None:
    with CorralServer(config=ADMIN + 'snapCount=100\n') as server:
        check_items(server)
        conn = zkwire.open_session(server.address)
        page = ask(server.http_port(), '/commands/connections').json
        assert set(CONNECTION) <= set(page['connections'][0]), page
        assert page['secure_connections'] == []
        before = monitor(server)['bytes_received_count']
        request = zkwire.request(1, 'exists', path='/a', watch=False)
        conn.send(request)
        conn.read_frame()
        assert monitor(server)['bytes_received_count'] == before + len(request)

        def checkpoint_is_counted() -> bool:
            for _ in range(100):
                conn.ask('create', path='/n', data=b'x' * 100000, flags=2)
            return bool(monitor(server)['cnt_snapshottime'] > 0)

        wait_for(checkpoint_is_counted, 'a checkpoint', 60)
        metrics = monitor(server)
        assert metrics['cnt_snapshottime'] == metrics['checkpoints']
        assert 0 < metrics['max_snapshottime'] <= metrics['uptime']
        conn.ask('closeSession')
        conn.close()
        wait_for(lambda: monitor(server)['num_alive_connections'] == 0,
                 'the connection to close')
        assert monitor(server)['connection_drop_count'] == 0


def test_a_moved_session_counts_as_a_connection_drop_and_a_revalidation(
) -> None:
    with Ensemble(3, config=ADMIN) as ensemble:
        ensemble.start()
        wait_for(lambda: len(ensemble.followers()) == 2, 'two followers')
        leader, (first, second) = ensemble.leader(), ensemble.followers()
        for server in ensemble.servers:
            check_items(server)
        dropped = monitor(first)['connection_drop_count']
        conn = zkwire.open_session(first.address)
        session, password = conn.session, conn.password
        conn.close()
        wait_for(lambda: monitor(first)['connection_drop_count'] ==
                 dropped + 1, 'the dropped connection')
        conn = zkwire.open_session(second.address, session=session,
                                   password=password)
        counts = [(monitor(server)['connection_revalidate_count'],
                   monitor(server)['revalidate_count'])
                  for server in (leader, first, second)]
        assert counts == [(0, 1), (0, 0), (1, 0)], counts
        conn.close()


if __name__ == '__main__':
    named_tests.main(globals())
