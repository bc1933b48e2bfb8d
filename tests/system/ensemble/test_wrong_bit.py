#!/usr/bin/env python3
"""Changes one bit in a server's memory, and checks that only that server gives
up its data."""

import contextlib
import http.client
import os
import re
from pathlib import Path
from typing import List

from harness import named_tests, zkwire
from harness.checks import equal, wait_for
from harness.ensemble import Ensemble, Member
from harness.keep_going import keep_going
from harness.processes import capture
from harness.programs import CORRAL, CORRALD, SHIM
from harness.shim_disk import NO_LIMIT, ShimDisk
from harness.wrong_bit import VALUE, flip_bit


def write(member: Member, count: int) -> None:
    """Writes, and reconnects after a change of the leader."""
    left = [count]

    def attempt() -> bool:
        try:
            with zkwire.open_session(member.address) as conn:
                while left[0] > 0:
                    conn.must('setData', path='/value', data=b'new')
                    left[0] -= 1
        except (AssertionError, OSError):
            return False
        return True

    wait_for(attempt, 'the writes', 60)


def damage(sick: Member, healthy: Member) -> None:
    """Overwriting the damaged value makes the server's digest wrong."""
    with zkwire.open_session(sick.address) as conn:
        conn.must('create', path='/value', data=VALUE)
        flip_bit(sick)
        assert conn.must('getData', path='/value').body['data'] != VALUE
    write(healthy, 300)


def diverged(servers: Ensemble) -> List[int]:
    return [member.id for member in servers.servers
            if 'event=diverged ' in member.log_text()]


def check_value(servers: Ensemble, path: str, value: bytes) -> None:
    for member in servers.servers:
        with zkwire.open_session(member.address) as conn:
            equal(conn.must('getData', path=path).body['data'], value)


def check_recovery(servers: Ensemble, sick: Member) -> None:
    sick.wait_log('event=diverged_data_kept')
    servers.wait_serving()
    equal(diverged(servers), [sick.id])
    # keep_going() fails if a log mentions any divergence.
    os.truncate(sick.log_path, 0)
    keep_going(servers)
    assert 'state.0' in os.listdir(os.path.join(sick.data_dir, 'diverged'))
    capture([CORRAL, '-s', servers.hosts, 'status', '--wait', '30s'], 0)


def check_refuses_clients(sick: Member) -> None:
    sick.wait_serving()
    capture([CORRAL, '-s', sick.hosts, '-t', '1s', 'get', '/value'], 7)
    status = capture([CORRAL, '-s', sick.hosts, 'status']).stdout
    assert 'refuses clients' in ' '.join(status.split()), status


def check_only_the_damaged_server_resynchronizes(role: str) -> None:
    with Ensemble(observers=1).running() as servers:
        first, healthy = servers.followers()
        sick = {'leader': servers.leader(), 'follower': first,
                'observer': servers.observers[0]}[role]
        damage(sick, healthy)
        check_recovery(servers, sick)


def check_two_voters_keep_serving_until_the_third_decides(role: str) -> None:
    with Ensemble().running() as servers:
        leader = servers.leader()
        follower, missing = servers.followers()
        missing.stop()
        sick, healthy = (leader, follower) if role == 'leader' else \
            (follower, leader)
        with zkwire.open_session(sick.address) as idle:
            damage(sick, healthy)
            sick.wait_log('event=tree_corrupt')
            assert idle.at_end()
        wait_for(lambda: healthy.mode() == 'leader', 'the intact leader')
        check_refuses_clients(sick)
        wait_for(lambda: 'corrupt: %d' % sick.id in capture(
            [CORRAL, '-s', servers.hosts, 'status']).stdout, 'the report')
        assert 'corral_data_disputed\t1' in healthy.word('mntr')
        write(healthy, 300)
        equal(diverged(servers), [])
        missing.start()
        check_recovery(servers, sick)
        assert 'corral_data_disputed\t0' in healthy.word('mntr')


def test_the_operator_can_restore_a_corrupt_sole_voter() -> None:
    """The snapshot for the observer starts the self-check."""
    def fetch(path: str) -> int:
        with contextlib.closing(http.client.HTTPConnection(
                '127.0.0.1', port, timeout=30)) as web:
            web.request('GET', path)
            return web.getresponse().status

    with Ensemble(1, observers=1, config='standaloneEnabled=false') as servers:
        sick, observer = servers.servers
        port = sick.enable_http()
        servers.start().wait_serving()
        backup = os.path.join(servers.directory, 'backup')
        observer.stop()
        with zkwire.open_session(sick.address) as conn:
            conn.must('create', path='/value', data=VALUE)
            sick.corral('backup', backup)
            equal(fetch('/v1/node/value'), 200)
            flip_bit(sick)
        capture([CORRALD, '--quarantine', '--yes', observer.config_path], 0)
        observer.start()
        sick.wait_log('event=tree_corrupt')
        check_refuses_clients(sick)
        equal((fetch('/livez'), fetch('/readyz')), (200, 503))
        assert fetch('/v1/node/value') >= 500
        socket = re.findall('operator_socket path=(.*)', sick.log_text())[-1]
        capture([CORRAL, '--socket', socket, 'restore', '--yes', backup], 0)
        servers.wait_serving()
        check_value(servers, '/value', VALUE)
        equal(fetch('/readyz'), 200)


def test_alarm_ends_without_writes_once_a_quorum_agrees() -> None:
    """The returning voter takes a snapshot, so it has no earlier digests."""
    with Ensemble(5).running() as servers:
        leader = servers.leader()
        sick, _, *missing = servers.followers()
        for member in missing:
            member.stop()
        damage(sick, leader)
        wait_for(lambda: 'corrupt_servers' in leader.word('hlth'), 'the alarm')
        missing[0].wipe()
        for member in missing:
            member.start()
        sick.wait_log('event=diverged_data_kept')
        servers.wait_serving()
        wait_for(lambda: not any('data_disputed' in member.word('hlth')
                                 for member in servers.servers), 'the end')
        equal(diverged(servers), [sick.id])


def test_alarm_ends_without_writes_after_a_restore() -> None:
    with Ensemble().running() as servers:
        leader = servers.leader()
        sick, missing = servers.followers()
        backup = os.path.join(servers.directory, 'backup')
        leader.corral('backup', backup)
        missing.stop()
        damage(sick, leader)
        wait_for(lambda: 'corrupt_servers' in leader.word('hlth'), 'the alarm')
        leader.corral('restore', '--yes', backup)
        wait_for(lambda: not any('data_disputed' in member.word('hlth')
                                 for member in (leader, sick)), 'the end')
        missing.start().wait_serving()
        keep_going(servers)


def test_damaged_leader_does_not_hand_over_to_a_full_disk() -> None:
    with Ensemble(config='diskReserve=4M\npreAllocSize=1024') as servers:
        disks = {member: ShimDisk(SHIM, member.data_dir, power=False)
                 for member in servers.servers}
        for member, disk in disks.items():
            member.env.update(disk.env)
        servers.start().wait_serving()
        leader = servers.leader()
        full, healthy = servers.followers()
        disks[full].free_bytes(0)
        leader.wait_log('event=disk_low server=%d' % full.id)
        damage(leader, healthy)
        leader.wait_log('event=diverged_hand_over to=%d' % healthy.id)
        assert 'hand_over to=%d' % full.id not in leader.log_text()
        disks[full].free_bytes(NO_LIMIT)
        check_recovery(servers, leader)


def test_leader_sends_no_snapshot_with_an_unnoticed_wrong_bit() -> None:
    with Ensemble().running() as servers:
        leader, late = servers.leader(), servers.followers()[0]
        late.stop()
        late.wipe()
        with zkwire.open_session(leader.address) as conn:
            conn.must('create', path='/value', data=VALUE)
            flip_bit(leader)
            # A new child causes the next checkpoint to contain the parent.
            conn.must('create', path='/value/child', data=b'')
            first = min(Path(leader.data_dir).glob('log.*.*'))

            def purged() -> bool:
                conn.must('setData', path='/', data=bytes(1000000))
                return not first.exists()

            # Without the first segment, the leader must send a snapshot.
            wait_for(purged, 'the purge of the log', 120)
        late.start()
        check_recovery(servers, leader)
        check_value(servers, '/value', VALUE)


def test_leader_with_a_damaged_name_does_not_create_the_znode_again() -> None:
    path = '/' + VALUE.decode()
    with Ensemble().running() as servers:
        leader, follower = servers.leader(), servers.followers()[0]
        with zkwire.open_session(follower.address) as conn:
            conn.must('create', path=path, data=b'first')
            # Keep the leader from sending a damaged copy of the proposal.
            check_value(servers, path, b'first')
            flip_bit(leader)
            conn.send_request(2, 'create', path=path, data=b'second')
            leader.wait_exit()
        assert 'in=check_path_is_intact' in leader.log_text()

        def restart() -> bool:
            """The first start fails if the name has reached the checkpoint."""
            if not leader.alive():
                leader.start()
            return bool(leader.mode())

        wait_for(restart, 'the former leader to serve', 60)
        servers.wait_serving()
        check_value(servers, path, b'first')
        os.truncate(leader.log_path, 0)
        keep_going(servers)


def test_damaged_leader() -> None:
    check_only_the_damaged_server_resynchronizes('leader')


def test_damaged_follower() -> None:
    check_only_the_damaged_server_resynchronizes('follower')


def test_damaged_observer() -> None:
    check_only_the_damaged_server_resynchronizes('observer')


def test_damaged_leader_with_a_missing_voter() -> None:
    check_two_voters_keep_serving_until_the_third_decides('leader')


def test_damaged_follower_with_a_missing_voter() -> None:
    check_two_voters_keep_serving_until_the_third_decides('follower')


if __name__ == '__main__':
    named_tests.main(globals())
