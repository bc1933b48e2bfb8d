#!/usr/bin/env python3
"""Checks what corral status reports, and what it sends to the servers."""

import os
import signal
import socketserver
import subprocess
import tempfile
import threading
from typing import Any, Dict, List

from harness import apache_server, named_tests
from harness.certificates import Authority, openssl, validity
from harness.checks import equal, wait_for
from harness.corral_cli import Cli
from harness.corral_server import CorralServer
from harness.ensemble import Ensemble, Member, NamedPorts
from harness.processes import capture
from harness.programs import CORRALD, SHIM
from harness.shim_disk import ShimDisk

SMALL = 'diskReserve=0\npreAllocSize=1024\n4lw.commands.whitelist=srvr\n'
NOT_SERVING = 'This ZooKeeper instance is not currently serving requests\n'


def exit_status(member: Member) -> int:
    return int(Cli(member.hosts).result('status')[0])


def report(member: Member) -> Dict[int, Any]:
    """Waits until all servers are healthy, and returns them by number."""
    found, = Cli(member.hosts).json('status', '--wait', '50s')
    return {server['number']: server for server in found['servers']}


def degraded_report(hosts: str) -> str:
    """Returns the output of corral status, without its line breaks."""
    code, output, _ = Cli(hosts).result('status')
    text = ' '.join(output.decode().split())
    equal((code, text), (1, text))
    return text


def check_rolling_restart(ensemble: Ensemble) -> None:
    ensemble.start().wait_serving()
    leader, (follower, restarted) = ensemble.leader(), ensemble.followers()
    for asked in (leader, follower):
        wait_for(lambda: exit_status(asked) == 0, 'status 0')
        found, = Cli(asked.hosts).json('status')
        equal((found['whole'], found['missing']), (True, 0))
        equal([server['server'] for server in found['servers']],
              [member.hosts for member in ensemble.servers])
        assert ';' not in Cli(asked.hosts)('get', '/zookeeper/config')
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


def test_status_contacts_only_the_hosts_in_the_server_lines() -> None:
    with Ensemble(config=SMALL) as ensemble:
        asked, other, apart = ensemble.servers
        apart.config += 'clientPortAddress=127.0.0.9\n'
        for member in ensemble.servers:
            member.start()
        found, = Cli(asked.hosts).json('status', '--wait', '50s')
        equal([server['server'] for server in found['servers']],
              [asked.hosts, other.hosts])
        equal(found['verdict']['state'], 'incomplete')


def test_several_standalone_servers_are_not_healthy() -> None:
    with CorralServer() as one, CorralServer() as two:
        assert 'with data separate' in degraded_report(one.hosts + ',' +
                                                       two.hosts)
        one.corral('create', '/a')
        alias = one.hosts.replace('127.0.0.1', 'localhost')
        assert 'Healthy' in Cli(one.hosts + ',' + alias)('status')


def test_status_gives_the_same_verdict_through_voters_and_observers() -> None:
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


def test_wait_returns_when_the_server_has_rejoined() -> None:
    with NamedPorts(config=SMALL).running() as ensemble:
        cli = Cli(ensemble.leader().hosts)
        assert 'You can stop 1 voter' in cli('status', '--wait', '50s')
        stopped = ensemble.followers()[0]
        stopped.stop()
        found, = cli.json('status', '--wait', '1ms', status=121)
        equal((found['voters_up'], found['tolerated_failures']), (2, 0))
        with cli.start('--json', 'status', '--wait', '50s',
                       stdout=subprocess.PIPE,
                       stderr=subprocess.PIPE) as waiting:
            assert stopped.hosts.encode() in waiting.stderr.readline()
            stopped.start()
            output = waiting.communicate()[0]
        equal((waiting.returncode, output.count(b'"whole":true')), (0, 1))


def test_weights_determine_the_fault_tolerance() -> None:
    weights = 'group.1=1:2:3\nweight.1=3\nweight.2=1\nweight.3=1\n'
    with NamedPorts(config=SMALL + weights).running() as ensemble:
        text = Cli(ensemble.hosts)('status', '--wait', '50s')
        assert 'cannot tolerate a failure (3 of 3 voters' in text, text


def test_expired_quorum_certificates_degrade_the_status() -> None:
    with tempfile.TemporaryDirectory() as directory:
        authority = Authority(directory)
        config = ('sslQuorum=true\nssl.quorum.keyStore.location=%s\n'
                  'ssl.quorum.trustStore.location=%s\n'
                  % (authority.issue('member', days=1), authority.file))
        with NamedPorts(config=SMALL + config) as ensemble:
            clocks = {member: ShimDisk(SHIM, member.data_dir, power=False)
                      for member in ensemble.servers}
            for member, clock in clocks.items():
                member.env.update(clock.env)
            ensemble.start().wait_serving()
            report(ensemble.leader())
            for member, clock in clocks.items():
                clock.shift_clock(36 * 3600 * 1000)
                os.kill(member.pid, signal.SIGHUP)  # Check the expiry now.
                member.wait_log('event=certificate_expired')
            text = degraded_report(ensemble.hosts)
            equal(text.count('cannot reconnect to the other servers'), 3)
            assert 'cannot tolerate a failure (3 of 3 voters' in text, text
            assert 'Stopping a voter now can cause an outage' in text, text
            authority.issue('member', days=90)
            report(ensemble.leader())

            expired = authority.path('expired.crt')
            openssl('x509', '-in', authority.file, '-signkey', authority.key,
                    *validity(-1), '-out', expired)
            os.replace(expired, authority.file)
            wait_for(lambda: exit_status(ensemble.leader()) == 1, 'status 1')
            text = degraded_report(ensemble.hosts)
            assert 'its CA has expired' in text and 'renew' in text, text
            assert 'cannot reconnect' not in text, text
            text = capture([CORRALD, '--check-config',
                            ensemble.leader().config_path],
                           status=0, merge=True).stdout
            assert 'CA has expired, so TLS connections can fail' in text, text


def test_status_names_the_server_with_a_slow_disk() -> None:
    with NamedPorts(config=SMALL) as ensemble:
        disks = {member: ShimDisk(SHIM, member.data_dir, power=False)
                 for member in ensemble.servers}
        for member, disk in disks.items():
            member.env.update(disk.env)
        ensemble.start().wait_serving()
        leader, slow = ensemble.leader(), ensemble.followers()[0]
        report(leader)
        disks[slow].hold_syncs(True)
        leader.corral('create', '/a')
        wait_for(lambda: exit_status(leader) == 1, 'a disk that hangs')
        text = degraded_report(leader.hosts)
        assert 'Stopping a voter now can cause an outage' in text, text
        assert 'also: slow disk: write latency' in text, text
        assert '%d %s: check the disk' % (slow.id, slow.hosts) in text, text


def test_status_names_the_server_whose_clock_is_wrong() -> None:
    with NamedPorts(config=SMALL) as ensemble:
        wrong = ensemble.servers[0]
        clock = ShimDisk(SHIM, wrong.data_dir, power=False)
        wrong.env.update(clock.env)
        ensemble.start().wait_serving()
        clock.shift_clock(3 * 24 * 3600 * 1000)
        equal([server['warning'] for server in report(wrong).values()],
              ['the clock is 3 days ahead of the other clocks', None, None])


class Misaddressed(NamedPorts):
    """The zoo.cfg of a server can name unused ports instead of real ports."""

    def __init__(self) -> None:
        super().__init__(config=SMALL)
        self.wrong_ports: Dict[int, Dict[int, int]] = {1: {}, 2: {}, 3: {}}

    def config_text(self, member: Member) -> str:
        text: str = super().config_text(member)
        for real, unused in self.wrong_ports[member.id].items():
            for end in ':\n':
                text = text.replace(':%d%s' % (real, end),
                                    ':%d%s' % (unused, end))
        return text


def test_disconnected_followers_degrade_the_status() -> None:
    """The followers can reach the leader, but not each other."""
    with Misaddressed() as ensemble:
        ensemble.start().wait_serving()
        one, two = ensemble.followers()
        for member, other in (one, two), (two, one):
            member.stop()
            ensemble.wrong_ports[member.id] = {
                other.election_port: ensemble.ports.take()}
            member.start().wait_serving()
        wait_for(lambda: '(3 of 3 voters' in degraded_report(ensemble.hosts),
                 'three voters')
        text = degraded_report(ensemble.hosts)
        for member in one, two:
            assert 'these running voters: %d' % member.id in text, text
        assert 'cannot tolerate a failure' in text, text


def test_status_uses_the_given_addresses_if_configured_ones_are_wrong(
) -> None:
    with Misaddressed() as ensemble:
        ensemble.start().wait_serving()
        unused = {member.port: ensemble.ports.take()
                  for member in ensemble.servers}
        for member in ensemble.servers:
            member.stop()
            ensemble.wrong_ports[member.id] = {
                real: port for real, port in unused.items()
                if real != member.port}
            member.start()
            ensemble.wait_serving()
        found, = Cli(ensemble.hosts).json('status', '--wait', '20s')
        equal([server['server'] for server in found['servers']],
              [member.hosts for member in ensemble.servers])

        # The leader reports the state of the servers that the command cannot
        # reach.
        text = degraded_report(ensemble.leader().hosts)
        assert 'can tolerate 1 failure (3 of 3 voters' in text, text
        assert 'server replace' not in text, text

        # A server with the same ID in another ensemble is no substitute.
        with NamedPorts(config=SMALL).running() as other:
            text = degraded_report('%s,%s' % (ensemble.servers[0].hosts,
                                              other.servers[1].hosts))
            assert "not in the ensemble's configuration" in text, text


def test_status_warns_only_about_the_servers_that_crashed() -> None:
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


def test_a_server_without_a_quorum_reports_the_reason() -> None:
    with NamedPorts(config=SMALL) as ensemble:
        alone = ensemble.servers[0]
        alone.start()
        wait_for(lambda: b'waiting for all voters' in
                 Cli(alone.hosts).result('--json', 'status')[1], 'the reason')


def test_status_causes_no_len_error_on_a_zookeeper_without_a_quorum() -> None:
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


def test_hlth_is_sent_only_to_releases_that_support_it() -> None:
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
