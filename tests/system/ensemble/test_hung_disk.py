#!/usr/bin/env python3
"""Makes the disk of one of three servers hang."""

import contextlib
import os
import random
import re
import urllib.error
import urllib.request
from concurrent.futures import ThreadPoolExecutor
from typing import Any, Iterator

from harness import named_tests, zkwire
from harness.checks import equal, wait_for
from harness.ensemble import Member, NamedPorts
from harness.processes import capture
from harness.programs import CORRAL, SHIM
from harness.shim_disk import ShimDisk

ROLES = ('leader', 'follower')
MIB = 1 << 20


class Disks(NamedPorts):
    """Each server has a disk that the test controls."""

    def __init__(self, config: str = '', power: bool = False,
                 only_log: bool = False) -> None:
        super().__init__(config='tickTime=2000\npreAllocSize=1024\n' + config)
        self.disks = {}
        for member in self.servers:
            directory = member.data_dir
            if only_log:
                directory = os.path.join(member.directory, 'transactions')
                member.config += 'dataLogDir=%s\n' % directory
            self.disks[member] = ShimDisk(SHIM, directory, power=power)
            member.env.update(self.disks[member].env)
            member.enable_http()

    def close(self) -> None:
        for disk in self.disks.values():
            disk.heal()
        super().close()
        for disk in self.disks.values():
            disk.close()

    def with_role(self, role: str) -> Member:
        return self.leader() if role == 'leader' else self.followers()[0]

    @contextlib.contextmanager
    def hang(self, member: Member) -> Iterator[None]:
        self.disks[member].hold_syncs(True)
        yield
        self.disks[member].hold_syncs(False)


def metric(member: Member, name: str) -> int:
    found = re.search(r'^zk_%s\t(\d+)$' % name, member.word('mntr'), re.M)
    assert found, name
    return int(found.group(1))


def is_ready(member: Member) -> bool:
    """Runs the readiness probe of the Helm chart."""
    url = 'http://%s:%d/readyz?exclude=disk' % (member.host,
                                                member.http_port())
    try:
        with urllib.request.urlopen(url, timeout=20):
            return True
    except urllib.error.HTTPError:
        return False


def write_batch(conn: Any, count: int, data: bytes) -> None:
    for _ in range(count):
        conn.send_request(conn.next_xid(), 'setData', path='/', data=data)
    for _ in range(count):
        reply = conn.read_reply()
        assert reply and reply[2] == 0, reply


def test_hung_disk_keeps_every_client_and_is_reported() -> None:
    for role in ROLES:
        with Disks().running() as servers, contextlib.ExitStack() as stack:
            leader, sick = servers.leader(), servers.with_role(role)
            conns = [stack.enter_context(zkwire.open_session(member.address))
                     for member in servers.servers]
            with servers.hang(sick):
                # The writes exceed a follower's send window several times.
                for conn in conns:
                    write_batch(conn, 50, os.urandom(100000))
                wait_for(lambda: not is_ready(sick), 'a failed probe')
                equal(metric(sick, 'corral_disk_hangs'), 1)
                assert metric(sick, 'corral_unstored_bytes') > 14 * MIB
                wait_for(lambda: 'voters_up\t2\n' in leader.word('hlth'),
                         'a leader that does not count the server')
                status = capture([CORRAL, '-s', leader.hosts, 'status'])
                text = status.stdout + status.stderr
                equal(status.returncode, 1)
                assert 'the disk is not responding' in text, text
                assert 'Stopping a voter now can cause an outage' in text, text
                assert 'writes are blocked' not in text, text
                for conn in conns:
                    write_batch(conn, 1, b'')
            wait_for(lambda: is_ready(sick), 'a successful probe')
            wait_for(lambda: metric(sick, 'corral_unstored_bytes') == 0,
                     'a complete log')
            equal(servers.leader(), leader)


def test_two_hung_disks_make_the_ensemble_unavailable() -> None:
    with Disks().running() as servers:
        leader, (one, two) = servers.leader(), servers.followers()
        command = [CORRAL, '-s', leader.hosts, 'status']
        with zkwire.open_session(leader.address) as conn, \
                servers.hang(one), servers.hang(two):
            conn.send_request(conn.next_xid(), 'setData', path='/', data=b'')
            wait_for(lambda: capture(command).returncode == 7, 'an outage')
            text = capture(command).stdout
            assert 'Unavailable: writes are blocked' in text, text
            assert 'recovery.md' not in text, text


def test_idle_hung_voter_is_not_relied_on_for_a_membership_change() -> None:
    with Disks(only_log=True).running() as servers:
        leader, (sick, healthy) = servers.leader(), servers.followers()
        with zkwire.open_session(leader.address, leader.operator_login(),
                                 timeout=40000) as conn, servers.hang(sick):
            wait_for(lambda: 'voters_up\t2\n' in leader.word('hlth'),
                     'a leader that does not count the server')
            assert not is_ready(sick)
            for action, member in ((zkwire.MEMBERS_REMOVE, healthy),
                                   (zkwire.MEMBERS_LEAD, sick)):
                reply = conn.ask('members', action=action,
                                 servers=str(member.id))
                equal(reply.err, zkwire.NEW_CONFIG_NO_QUORUM)
            leader.corral('server', 'remove', str(sick.id))
            write_batch(conn, 1, b'')


def test_change_that_precedes_the_detection_is_reported_as_an_outage() -> None:
    with Disks().running() as servers:
        leader, (sick, healthy) = servers.leader(), servers.followers()
        leader.make_membership_dynamic()
        sick.corral('sync')
        command = [CORRAL, '-s', leader.hosts, 'status']
        with zkwire.open_session(leader.address,
                                 leader.operator_login()) as conn:
            with servers.hang(sick):
                conn.send_request(conn.next_xid(), 'members',
                                  action=zkwire.MEMBERS_REMOVE,
                                  servers=str(healthy.id))
                wait_for(lambda: capture(command).returncode == 7, 'an outage')
            equal(conn.read_reply()[2], 0)


def test_leader_whose_disk_hangs_during_a_restore_blocks_nobody() -> None:
    with Disks().running() as servers:
        sick, healthy = servers.leader(), servers.followers()[0]
        backup = os.path.join(servers.directory, 'backup')
        with zkwire.open_session(sick.address) as conn:
            for i in range(5):
                conn.must('create', path='/n%d' % i, data=os.urandom(900000))
        healthy.corral('backup', backup)
        logged = len(sick.log_text())
        servers.disks[sick].delay_syncs(100000, 100000)
        with ThreadPoolExecutor() as pool:
            restore = pool.submit(capture, [
                CORRAL, '-s', healthy.hosts, '--auth-file',
                healthy.operator_file, 'restore', '--yes', '--no-lock-wait',
                backup])
            # The leader enters a new epoch before it proposes the restore.
            wait_for(lambda: 'role=leading' in sick.log_text()[logged:],
                     'a new epoch')
            with servers.hang(sick):
                equal(restore.result().returncode, 0)
                healthy.corral('create', '/after')
        sick.wait_serving()


def test_server_that_waits_for_a_checkpoint_sends_its_clients_away() -> None:
    """The checkpoint would block long reads, although no write is waiting."""
    with Disks('memoryMax=1g\n').running() as servers:
        sick, paths = servers.leader(), ['/n%d' % i for i in range(24)]
        with zkwire.open_session(sick.address, timeout=40000) as conn:
            for path in paths:
                conn.must('create', path=path, data=os.urandom(1000000))
            # A backup waits until a checkpoint includes these znodes.
            sick.corral('backup', os.path.join(servers.directory, 'backup'))
            with servers.hang(sick):
                conn.must('multi', ops=[
                    ('create', {'path': path + '/child', 'data': b''})
                    for path in paths])
                assert conn.read_frame() is None
                servers.followers()[0].corral('create', '/after')
        sick.wait_serving()


def lose_power_while_ahead(role: str, absent_index: int) -> None:
    with Disks('restartWaitMs=500\n', power=True).running() as servers:
        sick = servers.with_role(role)
        absent = [m for m in servers.servers if m is not sick][absent_index]
        with zkwire.open_session(sick.address) as conn, servers.hang(sick):
            for _ in range(10):
                write_batch(conn, 500, b'value')
            assert metric(sick, 'corral_unstored_bytes') > 0
            for member in servers.servers:
                member.kill()
        for member, disk in servers.disks.items():
            disk.power_cut('all', random.Random(1))
            if member is not absent:
                member.start()
        sick.wait_serving()
        with zkwire.open_session(sick.address) as conn:
            equal(conn.must('exists', path='/')[3]['stat']['version'], 5000)


def test_any_two_servers_recover_the_writes_after_a_power_failure() -> None:
    for role in ROLES:
        for absent_index in range(2):
            lose_power_while_ahead(role, absent_index)


def peak_memory(member: Member) -> int:
    with open('/proc/%d/status' % member.pid, encoding='ascii') as status:
        return int(status.read().partition('VmHWM:')[2].split()[0]) * 1024


def test_server_without_memory_sends_its_clients_away() -> None:
    for role in ROLES:
        with Disks('memoryMax=128M\n').running() as servers:
            sick = servers.with_role(role)
            healthy = servers.followers()[1]
            with zkwire.open_session(sick.address) as idle, \
                    zkwire.open_session(healthy.address) as conn, \
                    servers.hang(sick):
                for _ in range(80):
                    write_batch(conn, 1000, b'0123456789')
                assert idle.read_frame() is None
                assert peak_memory(sick) < 128 * MIB
                assert servers.leader() is not sick
                equal('disk_slow_hand_over' in sick.log_text(),
                      role == 'leader')
            sick.wait_serving()


def test_history_waits_for_the_disk_and_is_complete() -> None:
    with Disks().running() as servers:
        sick = servers.leader()
        with zkwire.open_session(sick.address) as conn, servers.hang(sick):
            for i in range(20):
                conn.must('create', path='/n%d' % i, data=b'')
            wait_for(lambda: not is_ready(sick), 'a failed probe')
        log = sick.corral('log', '-R', '/')
        for i in range(20):
            assert re.search(r'/n%d\b' % i, log), log
        assert 'history_gap' not in sick.log_text()


if __name__ == '__main__':
    named_tests.main(globals())
