#!/usr/bin/python3
"""Checks what corral status reports, and what it sends to the servers."""

import socketserver
import threading
from typing import Any, Dict, List

from harness import apache_server, named_tests
from harness.checks import equal, wait_for
from harness.corral_cli import Cli
from harness.ensemble import Ensemble, Member, NamedPorts

SMALL = 'diskReserve=0\npreAllocSize=1024\n4lw.commands.whitelist=srvr\n'
NOT_SERVING = 'This ZooKeeper instance is not currently serving requests\n'


def exit_status(member: Member) -> int:
    return int(Cli(member.hosts).result('status')[0])


def report(member: Member) -> Dict[int, Any]:
    """Waits until all servers are healthy, and returns them by number."""
    wait_for(lambda: exit_status(member) == 0, 'a healthy ensemble', 60)
    return {server['number']: server for server in
            Cli(member.hosts).json('status')[0]['servers']}


def check_rolling_restart(ensemble: Ensemble) -> None:
    ensemble.start().wait_serving()
    leader, (follower, restarted) = ensemble.leader(), ensemble.followers()
    for asked in (leader, follower):
        wait_for(lambda: exit_status(asked) == 0, 'status 0')
        found, = Cli(asked.hosts).json('status')
        equal((found['whole'], found['missing']), (False, 2))
    restarted.stop()
    for asked in (leader, follower):
        wait_for(lambda: exit_status(asked) == 1, 'status 1')
    restarted.start()
    for asked in ensemble.servers:
        wait_for(lambda: exit_status(asked) == 0, 'status 0 after the restart')


def test_status_succeeds_when_client_ports_differ_on_one_host() -> None:
    with Ensemble(config=SMALL) as ensemble:
        check_rolling_restart(ensemble)


def test_status_succeeds_when_client_ports_differ_between_hosts() -> None:
    with Ensemble(config=SMALL) as ensemble:
        for index, member in enumerate(ensemble.servers):
            member.host = '127.0.0.%d' % (index + 1)
        check_rolling_restart(ensemble)


def test_an_observer_reports_members_with_unknown_ports() -> None:
    with Ensemble(observers=1, config=SMALL) as ensemble:
        ensemble.servers[0].host = '127.0.0.2'
        ensemble.start().wait_serving()
        for asked in ensemble.servers:
            wait_for(lambda: exit_status(asked) == 0, 'status 0')
        ensemble.followers()[0].stop()
        for asked in filter(Member.alive, ensemble.servers):
            wait_for(lambda: exit_status(asked) == 1, 'status 1 of %r' % asked)


def test_the_table_shows_the_zxid() -> None:
    with NamedPorts(config=SMALL).running() as ensemble:
        cli = Cli(ensemble.leader().hosts)
        cli('create', '/a')
        zxid = report(ensemble.leader())[ensemble.leader().id]['zxid']
        lines = cli('status').splitlines()
        column = lines[0].index('ZXID')
        equal(lines[ensemble.leader().id][column:].split()[0], zxid)


def test_the_summary_states_the_fault_tolerance() -> None:
    with NamedPorts(5, config=SMALL).running() as ensemble:
        leader = ensemble.leader()
        report(leader)
        for summary in (
                'Healthy: the ensemble is available and can tolerate 2 '
                'failures (5 of 5 voters are up).',
                'Degraded: the ensemble is available and can tolerate 1 more '
                'failure (4 of 5 voters are up).',
                'Degraded: the ensemble is available but cannot tolerate '
                'another failure (3 of 5 voters are up).'):
            lines = Cli(leader.hosts).result('status')[1].decode().splitlines()
            assert summary in lines, lines
            ensemble.followers()[0].kill()


def test_crashed_leaders_are_named_instead_of_the_survivor() -> None:
    with NamedPorts(config=SMALL +
                    'leaderTimeoutMs=2500\n').running() as ensemble:
        survivor = ensemble.servers[0]
        for _ in range(8):
            if ensemble.leader() is survivor:
                survivor.corral('leader', 'move', '3')
            leader = ensemble.leader()
            leader.kill()
            ensemble.leader()
            leader.start()
            servers = report(survivor)
        equal((servers[1]['warning'], servers[1]['advice']), (None, None))
        assert 'restarted recently' in servers[leader.id]['warning'], servers


def test_a_server_without_a_quorum_still_explains_itself() -> None:
    with NamedPorts(config=SMALL) as ensemble:
        alone = ensemble.servers[0]
        alone.start()
        wait_for(lambda: b'waiting for all voters' in
                 Cli(alone.hosts).result('--json', 'status')[1], 'the reason')


def test_apache_without_a_quorum_logs_no_length_error() -> None:
    apache_server.require()
    with Ensemble(kind='apache', config=SMALL) as ensemble:
        alone = ensemble.servers[0]
        alone.start()
        wait_for(lambda: b'not serving clients' in
                 Cli(alone.hosts).result('status')[1], 'a reply', 60)
        alone.stop()
        assert 'Processing srvr' in alone.log_text(), 'the log is incomplete'
        assert 'Len error' not in alone.log_text()


def words_sent_to(replies: Dict[str, str]) -> List[str]:
    """Runs corral status against a mock, because a test cannot install every
    release. Returns the four-letter words that the mock received."""
    words = []

    class Handler(socketserver.BaseRequestHandler):
        def handle(self) -> None:
            word = self.request.recv(100)[:4]
            if word.isalpha():
                words.append(word.decode())
                self.request.sendall(replies.get(
                    words[-1], words[-1] + ' is not executed because it is '
                    'not in the whitelist.\n').encode())

    with socketserver.TCPServer(('127.0.0.1', 0), Handler) as server:
        threading.Thread(target=server.serve_forever, args=(0.01,)).start()
        try:
            Cli('127.0.0.1:%d' % server.server_address[1]).result('status')
        finally:
            server.shutdown()
    return words


def test_hlth_is_sent_only_to_releases_that_know_it() -> None:
    for version, knows in (('3.8.0-5a02a05e', False),
                           ('3.10.0-corral-0.2.0', False),
                           ('3.10.0-corral-0.3.0', True),
                           ('3.10.0-corral-0.10.0', True),
                           ('3.10.0-corral-1.0.0', True)):
        serving = {'srvr': 'Zookeeper version: %s, built on today\n'
                   'Mode: standalone\n' % version}
        waiting = {'srvr': NOT_SERVING,
                   'envi': 'Environment:\nzookeeper.version=%s\n'
                   'host.name=zk-corral-1.2\n' % version}
        for replies in (serving, waiting):
            equal((replies, 'hlth' in words_sent_to(replies)),
                  (replies, knows))
    equal(words_sent_to({'srvr': NOT_SERVING}), ['srvr', 'mntr', 'envi'])


if __name__ == '__main__':
    named_tests.main(globals())
