#!/usr/bin/env python3
"""corral status reports failing archives, and the servers that are connected
without being members."""

import json
from pathlib import Path
from typing import Any

from harness import named_tests, releases, zkwire
from harness.checks import equal, wait_for
from harness.corral_server import CorralServer
from harness.ensemble import Ensemble, Growing, NamedPorts
from harness.notify_socket import Manager
from harness.processes import capture
from harness.programs import CORRAL
from harness.server_process import ServerProcess

METRICS = '4lw.commands.whitelist=*\n'


def status(server: ServerProcess, program: str = CORRAL) -> Any:
    return json.loads(
        capture([program, '-s', server.hosts, '--json', 'status']).stdout)


def released_command() -> str:
    return releases.baseline_if_long('corral') or CORRAL


def expect_archive(server: ServerProcess, cause: str) -> None:
    problem = 'cannot archive the transaction log: ' + cause if cause else None
    wait_for(lambda: status(server)['servers'][0]['problem'] == problem,
             problem or 'a working archive')
    text = server.corral('status', status=1 if cause else 0)
    equal('ReadWritePaths' in text, bool(cause))
    equal(server.metrics()['zk_archive_failing'], '1' if cause else '0')


def test_an_unusable_archive_is_reported_before_the_first_write() -> None:
    with CorralServer(METRICS, start=False) as server:
        archive = Path(server.directory, 'server.archive')
        archive.touch(0o777)
        server.config += 'archiveDir=%s\n' % archive
        expect_archive(server.start(), 'Not a directory')
        assert archive.name not in server.word('hlth')
        equal(len(status(server, released_command())['servers']), 1)
        archive.unlink()
        archive.mkdir()
        expect_archive(server, '')


def test_an_archive_that_fails_later_is_reported_and_catches_up() -> None:
    with CorralServer(METRICS, start=False) as server:
        archive = Path(server.directory, 'archive')
        archive.mkdir()
        server.config += 'archiveSeconds=1\narchiveDir=%s\n' % archive
        server.start().corral('create', '/before')
        wait_for(lambda: list(archive.glob('log.*')), 'an archived segment')
        assert 'archive_failed' not in server.log_text()
        expect_archive(server, '')
        archive.rename(Path(server.directory, 'unmounted'))
        server.corral('create', '/during')
        expect_archive(server, 'No such file or directory')
        archive.mkdir()
        expect_archive(server, '')
        wait_for(lambda: any(b'/during' in file.read_bytes()
                             for file in archive.glob('log.*')), 'the write')


def test_a_gap_fails_the_status_until_the_next_backup() -> None:
    with Ensemble(config=METRICS + 'preAllocSize=64\ncheckpointRecords=1\n'
                  'forceSync=no\n', servers=2) as e:
        server, other = e.servers
        archive = Path(e.directory, 'archive')
        backup = e.directory + '/backup'
        server.config += 'archiveDir=%s\n' % archive
        e.running()
        server.corral('backup', backup)
        with zkwire.open_session(server.address) as conn:
            wait_for(lambda: conn.must('setData', path='/', data=bytes(200000))
                     and server.metrics()['zk_archive_lost'] != '0', 'a gap',
                     60)
        archive.mkdir()
        server.stop()
        server.start().wait_serving()
        assert 'has a gap' in server.corral('status', '--wait', '1m')
        assert 'take a new backup' in server.corral('status', status=1)
        assert status(server)['archive_gap']
        other.corral('backup', backup)
        assert 'gap' not in server.corral('-s', e.hosts, 'status')
        server.corral('backup', backup)
        expect_archive(server, '')
        server.stop()
        server.start().wait_serving()
        assert 'gap' not in server.corral('status', '--wait', '1m')
        expect_archive(server, '')


def expect_non_members(server: ServerProcess, source: str, *ids: int) -> None:
    expected = [{'number': number, 'host': '127.0.0.1', 'source': source}
                for number in ids]
    wait_for(lambda: expected == sorted(
        (status(server)['non_members'] or {}).get('servers', []),
        key=lambda item: item['number']), 'the non-members %s' % expected)


def test_removed_servers_are_listed_until_they_stop() -> None:
    with NamedPorts(servers=3, observers=1).running() as e, \
            Manager() as systemd:
        leader = e.leader()
        voter, observer = e.followers()[0], e.servers[3]
        equal(status(leader)['non_members'], None)
        assert 'systemctl disable --now corral' in leader.corral(
            'server', 'remove', str(voter.id), '4')
        expect_non_members(leader, leader.hosts, voter.id, 4)
        assert 'Server 4 at 127.0.0.1 is not a member' in \
            leader.corral('status')
        assert status(leader, released_command())['whole']
        observer.stop()
        voter.stop()
        wait_for(lambda: status(leader)['non_members'] is None, 'no report')
        voter.env.update(systemd.env)
        voter.start()
        systemd.wait_for('READY=1')
        expect_non_members(leader, leader.hosts, voter.id)


def test_a_server_that_started_alone_reports_a_removed_server() -> None:
    with Growing(servers=2) as e:
        one, two = e.servers
        one.start().wait_serving()
        two.start()
        one.corral('server', 'add', e.line(one), e.line(two))
        one.corral('server', 'remove', '2')
        expect_non_members(one, one.hosts, 2)


def test_an_observer_master_reports_a_removed_observer() -> None:
    with NamedPorts(servers=2, observers=1) as e:
        port = e.ports.take()
        for server in e.servers:
            server.config += 'observerMasterPort=%d\n' % port
            server.host = '127.0.0.%d' % (10 + server.id)
        leader = e.running().leader()
        leader.corral('server', 'remove', '3')
        expect_non_members(leader, e.followers()[0].hosts, 3)


def test_unauthenticated_clients_learn_only_the_count() -> None:
    with NamedPorts(servers=2, observers=1, config='enforce.auth.enabled=true'
                    '\nenforce.auth.schemes=digest').running() as e:
        leader = e.leader()
        leader.corral('server', 'remove', '3')
        report = wait_for(lambda: status(leader)['non_members'], 'the report')
        equal(report['servers'], [])
        assert 'is connected to 1 non-member.' in report['message'], report


if __name__ == '__main__':
    named_tests.main(globals())
