#!/usr/bin/env python3
"""A memory error on one server reaches no backup, export or snapshot."""

import os
import re
import subprocess
from pathlib import Path
from typing import List

from harness import named_tests, zkwire
from harness.checks import equal, wait_for
from harness.ensemble import Ensemble, Member
from harness.processes import capture
from harness.programs import CORRAL, CORRALD
from harness.wrong_bit import VALUE, flip_bit

WRONG_VALUE = bytes([VALUE[0] ^ 1]) + VALUE[1:]
SOLE_VOTER = 'standaloneEnabled=false'
MISMATCH = 'digest mismatch'


def as_operator(member: Member) -> List[str]:
    """A corrupt server serves only its operator socket."""
    return [CORRAL, '--socket',
            re.findall('operator_socket path=(.*)', member.log_text())[-1]]


def value_on(member: Member) -> bytes:
    with zkwire.open_session(member.address) as conn:
        return bytes(conn.must('getData', path='/value').body['data'])


def corrupt_checkpoint(member: Member) -> None:
    """The new child makes the next checkpoint contain the wrong value."""
    with zkwire.open_session(member.address) as conn:
        conn.must('create', path='/value', data=VALUE)
        flip_bit(member)
        conn.must('create', path='/value/child', data=b'')
    equal(value_on(member), WRONG_VALUE)


def force_snapshot(member: Member) -> None:
    member.stop()
    capture([CORRALD, '--quarantine', '--yes', member.config_path], 0)
    member.start()


def test_a_corrupt_backup_needs_consent_at_every_step() -> None:
    with Ensemble(1).running() as source, Ensemble(1).running() as target:
        sick, healthy = source.servers[0], target.servers[0]
        corral, file = as_operator(sick), Path(source.directory, 'backup')
        capture([*corral, 'backup', file], 0)
        previous = file.read_bytes()
        corrupt_checkpoint(sick)
        assert MISMATCH in capture([*corral, 'backup', file], 1).stderr
        equal(file.read_bytes(), previous)
        sick.wait_log('event=tree_corrupt')
        with file.open('wb') as pipe:
            equal(subprocess.call([*corral, 'backup', '-'], stdout=pipe), 1)
        capture([CORRAL, 'backup', 'verify', '--ignore-digest', file], 1)

        warning = capture([*corral, 'backup', '--ignore-digest', file], 0)
        assert 'may be corrupt' in warning.stderr, warning
        zxid = capture([CORRAL, 'backup', 'verify', '--ignore-digest', file],
                       0).stdout.split()[1]
        healthy.corral('create', '/value', 'old')
        for words in (['backup', 'verify'], ['restore', '--yes'],
                      ['restore', '--yes', '--at', zxid, '--archive',
                       source.directory]):
            assert MISMATCH in healthy.corral(*words, str(file), status=1)
        equal(value_on(healthy), b'old')
        export = [CORRAL, 'backup', 'export', file, '/value']
        assert MISMATCH in capture(export, 1).stderr
        assert '/value/child' in capture(
            [*export, '--ignore-digest'], 0).stdout
        healthy.corral('restore', '--yes', '--ignore-digest', str(file))
        equal(value_on(healthy), WRONG_VALUE)

        sick.stop()
        back = os.path.join(source.directory, 'zookeeper')
        assert MISMATCH in capture(
            [CORRALD, '--export', back, sick.config_path], 1).stderr
        assert not os.path.exists(back)


def test_a_backup_makes_a_corrupt_learner_repair_itself() -> None:
    for observer in False, True:
        with Ensemble(observers=1).running() as servers:
            sick = servers.observers[0] if observer else servers.followers()[0]
            file = os.path.join(servers.directory, 'backup')
            corrupt_checkpoint(sick)
            # The command succeeds if its second attempt follows the repair.
            capture([*as_operator(sick), 'backup', file])
            sick.wait_log('event=diverged_data_kept')
            servers.wait_serving()
            equal(value_on(sick), VALUE)
            sick.corral('backup', file)


def test_observers_keep_the_data_of_a_corrupt_sole_voter() -> None:
    with Ensemble(1, observers=2, config=SOLE_VOTER).running() as servers:
        sick, intact, empty = servers.servers
        with zkwire.open_session(intact.address) as conn:
            conn.must('create', path='/value', data=VALUE)
            flip_bit(sick)
            for _ in range(300):
                conn.must('setData', path='/value', data=b'new')
        sick.wait_log('event=digest_disputed')
        force_snapshot(empty)
        sick.wait_log("this server's data is corrupt")
        equal(empty.mode(), None)

        file = os.path.join(servers.directory, 'backup')
        intact.corral('backup', file)
        capture([*as_operator(sick), 'restore', '--yes', file], 0)
        servers.wait_serving()
        for member in servers.servers:
            equal(value_on(member), b'new')
            assert 'event=diverged ' not in member.log_text()


def test_an_intact_sole_voter_repairs_its_observer() -> None:
    with Ensemble(1, observers=1, config=SOLE_VOTER).running() as servers:
        voter, sick = servers.servers
        with zkwire.open_session(voter.address) as conn:
            conn.must('create', path='/value', data=VALUE)
            sick.corral('sync', '/')
            flip_bit(sick)
            for _ in range(130):
                conn.must('setData', path='/value', data=b'new')
        sick.wait_log('event=diverged_data_kept')
        servers.wait_serving()
        equal(value_on(sick), b'new')


def test_a_corrupt_observer_master_sends_no_snapshot() -> None:
    """With two voters, the corrupt follower keeps its data and its vote."""
    with Ensemble(2, observers=1) as servers:
        port = servers.ports.take()
        for member in servers.servers:  # The port is shared.
            member.config += 'observerMasterPort=%d\n' % port
            member.host = '127.0.0.%d' % (10 + member.id)
        servers.start().wait_serving()
        sick, observer = servers.followers()[0], servers.observers[0]
        corrupt_checkpoint(sick)
        force_snapshot(observer)
        wait_for(lambda: sick.log_text().count(
            'this server\'s data is corrupt') >= 2, 'two refused snapshots')
        assert observer.alive()
        equal(observer.mode(), None)


if __name__ == '__main__':
    named_tests.main(globals())
