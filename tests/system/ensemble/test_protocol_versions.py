#!/usr/bin/env python3
"""Tests servers of different releases in one ensemble: a server without a
common peer protocol version is refused with the upgrade step, and the previous
release follows a first membership change.

    [LONG=yes] test_protocol_versions.py"""

import contextlib
import json
import shutil
import socket
import struct
import tarfile
import tempfile
from typing import Any, Dict

from harness import frozen, named_tests, releases
from harness.checks import equal, wait_for
from harness.crc import crc32c
from harness.ensemble import NO_RESTART_WAIT, Ensemble, Member
from harness.processes import capture
from harness.programs import CORRAL

CAUSE = 'there is no common peer protocol version'
STEP = 'upgrade to 0.7.0 or later, and unset peerProtocolVersion'


def offer(member: Member, sender: int, version: int) -> bytes:
    """Sends an election hello with one version, and returns the reply."""
    hello = b'CRLp' + bytes([8, version, 16, version, 24, 1, 32, sender,
                             40, member.id])
    address = member.host, member.election_port
    with contextlib.suppress(ConnectionError), \
            socket.create_connection(address, 20) as link:
        link.sendall(struct.pack('>II', len(hello) + 4, crc32c(hello)) + hello)
        return link.makefile('rb').read()
    return b''


def status_of(member: Member, hosts: str) -> Dict[str, Any]:
    report = json.loads(capture([CORRAL, '-s', hosts, '--json',
                                 'status']).stdout)
    return next((row for row in report['servers']
                 if row['number'] == member.id), {})


def is_blamed(member: Member, hosts: str) -> bool:
    row = status_of(member, hosts)
    return (CAUSE in (row.get('problem') or '') and
            'Corral 0.7.0 or later' in row['advice'])


def test_status_names_a_refused_protocol_version() -> None:
    for version, remedy in (7, STEP), (99, 'upgrade one release at a time'):
        with Ensemble() as e:
            one = e.servers[0].start()
            wait_for(lambda: remedy.encode() in offer(one, 2, version) and
                     is_blamed(one, one.hosts), 'the cause in the status', 60)
            assert 'version_mismatch_servers\t2\n' in one.word('hlth')
            one.wait_log('version=8 peer_version=%d' % version)


def restart(member: Member, binary: Any) -> None:
    equal(member.stop(), 0)
    member.binary = binary
    member.start()


def test_a_server_of_0_6_0_is_refused_and_loses_nothing() -> None:
    """The old server has the highest ID, and therefore dials its peers."""
    old_server = releases.program('0.6.0')
    with Ensemble(config=NO_RESTART_WAIT) as e:
        one, two, old = e.servers
        for member in e.servers:
            member.binary = old_server
        e.start().wait_serving()
        old.corral('create', '/before', 'kept')
        for member in one, two:
            equal(member.stop(), 0)
            member.binary = None
        for member in one, two:
            member.start()
        for member in one, two:
            member.wait_serving()
            member.wait_log(STEP + '" version=8 peer_version=7')
        old.wait_log(STEP)
        wait_for(lambda: is_blamed(old, e.hosts), 'the diagnosis', 60)
        assert ' 0.6.0 ' in one.corral('-s', e.hosts, 'status', status=1)
        assert old.mode() is None
        one.corral('create', '/during', 'new')

        # The server's own data makes it a voter at once, without a snapshot.
        equal(two.stop(), 0)
        restart(old, None)
        old.wait_serving()
        equal(old.corral('get', '/before'), 'kept')
        equal(old.corral('get', '/during'), 'new')
        assert 'event=copy_taken' not in old.log_text(old.log_start)
        health = old.word('hlth')
        assert 'damaged\t0\n' in health and 'lost\t0\n' in health, health


def lead(e: Ensemble, member: Member) -> None:
    member.corral('leader', 'move', str(member.id))
    wait_for(lambda: e.leader() is member, '%r to lead' % member)
    e.wait_serving()


def test_0_7_0_follows_a_first_change_that_it_has_missed() -> None:
    old_server = releases.program('0.7.0')
    with Ensemble(observers=1) as e:
        new, present, absent, observer = e.servers
        for member in present, absent, observer:
            member.binary = old_server
        e.start().wait_serving()
        lead(e, new)
        absent.kill()
        new.corral('server', 'promote', str(observer.id))
        absent.start().wait_serving()
        lead(e, absent)
        restart(new, old_server)
        e.wait_serving()
        absent.corral('server', 'demote', str(observer.id))
        wait_for(lambda: observer.mode() == 'observer', 'the demotion')


def test_0_7_0_can_change_the_members_of_data_from_this_release() -> None:
    """That release accepts a first change only if all data IDs are odd."""
    old_server = releases.program('0.7.0')
    with Ensemble(observers=1).running() as e:
        for member in e.servers:
            restart(member, old_server)
            e.wait_serving()
        e.leader().corral('server', 'promote', '4')
        wait_for(lambda: e.servers[3].mode() == 'follower', 'the promotion')


def test_a_repeated_leader_move_succeeds_while_a_server_is_absent() -> None:
    """If the data comes from release 0.1.0, a leader of release 0.7.0 rejects
    transfers, including a repeated one, until all servers have connected."""
    old_server = releases.program('0.7.0')
    with frozen.Installation(3, NO_RESTART_WAIT) as e, \
            tempfile.TemporaryDirectory() as stored:
        with tarfile.open(frozen.archive('0.1.0')) as archive:
            archive.extractall(stored)
        present = e.servers[:2]
        for member in present:
            shutil.copytree('%s/ensemble/%d' % (stored, member.id),
                            member.data_dir)
            member.binary = old_server
            member.start()
        for member in present:
            member.wait_serving()
        leader = e.leader()
        follower, = (member for member in present if member is not leader)
        assert 'requires all servers' in leader.corral(
            'leader', 'move', str(follower.id), status=1)
        leader.corral('leader', 'move', str(leader.id))


def test_the_upgrade_commands_of_0_7_0_still_work() -> None:
    """The Kubernetes pods of that release run "upgrade finish"."""
    old_cli = releases.program('0.7.0', 'corral')
    with Ensemble().running() as e:
        one = e.servers[0]
        command = [old_cli, '-s', one.hosts, '--auth-file', one.operator_file]
        capture([*command, 'upgrade', 'finish'], 0)
        assert capture([*command, 'upgrade', 'status'],
                       0).stdout.startswith('finished')


if __name__ == '__main__':
    named_tests.main(globals())
