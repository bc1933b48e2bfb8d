#!/usr/bin/env python3
"""Tests that corrald --quarantine protects the quorum, and that a server
with quarantined data resynchronizes from a snapshot."""

import os
import pty
import subprocess
from pathlib import Path
from typing import Optional, Tuple

from harness import named_tests
from harness.checks import equal, wait_for
from harness.ensemble import Ensemble, Member, NamedPorts
from harness.programs import CORRALD

NO_QUORUM = 'the other voters have no quorum without this server'
UNVERIFIED = 'cannot verify that the other voters have their data'


def quarantine(member: Member, *options: str,
               typed: Optional[str] = None) -> Tuple[bool, str]:
    """Runs the command as a script does, or on a terminal if typed is set.
    Returns whether the data was moved, and the warnings."""
    before = len(list(Path(member.data_dir).glob('left.*')))
    terminal, stdin = pty.openpty()
    try:
        os.write(terminal, (typed or '').encode())
        done = subprocess.run(
            [CORRALD, '--quarantine', *options, member.config_path],
            stdin=subprocess.DEVNULL if typed is None else stdin,
            capture_output=True, text=True, timeout=60)
    finally:
        os.close(terminal)
        os.close(stdin)
    moved = len(list(Path(member.data_dir).glob('left.*'))) > before
    equal(done.returncode, 0 if moved else 1, done)
    return moved, done.stderr


def test_a_second_quarantine_needs_confirmation() -> None:
    with NamedPorts(observers=1).running() as e:
        one, two = [m for m in e.followers() if m in e.voters]
        e.leader().corral('create', '/a', 'kept')
        one.stop()
        equal(quarantine(one), (True, ''))

        two.stop()
        moved, said = quarantine(two)
        assert not moved and NO_QUORUM in said and '--yes' in said, said
        assert 'server %d (127.0.0.1): stopped' % one.id in said, said

        one.start().wait_log('event=waiting')
        moved, said = quarantine(two, typed='no\n')
        assert not moved and 'running without data' in said, said

        observer = e.observers[0]
        observer.stop()
        equal(quarantine(observer), (True, ''))

        two.start()
        one.wait_serving()
        equal(one.corral('get', '/a'), 'kept')


def test_the_operator_can_confirm() -> None:
    with NamedPorts().running() as e:
        one, two = e.followers()
        one.stop()
        two.stop()
        moved, said = quarantine(one, typed='yes \n')
        assert moved and NO_QUORUM in said, said
        moved, said = quarantine(two, '--yes')
        assert moved and NO_QUORUM in said, said


def test_only_a_script_continues_if_all_servers_are_stopped() -> None:
    with NamedPorts().running() as e:
        for member in e.servers:
            member.stop()
        moved, said = quarantine(e.servers[0], typed='no\n')
        assert not moved and UNVERIFIED in said, said
        moved, said = quarantine(e.servers[0])
        assert moved and UNVERIFIED in said, said


def test_a_voter_that_does_not_answer_causes_a_warning() -> None:
    """The client ports differ, and the server lines do not name them."""
    with Ensemble().running() as e:
        member = e.followers()[0]
        member.stop()
        moved, said = quarantine(member)
        assert moved and UNVERIFIED in said, said
        assert 'did not report its data' in said, said


def test_no_confirmation_is_needed_after_a_recovery() -> None:
    with NamedPorts().running() as e:
        one, two, _ = e.servers
        for member in e.servers:
            member.stop()
        subprocess.run([CORRALD, '--new-ensemble', '--yes', one.config_path],
                       check=True, stdout=subprocess.DEVNULL, timeout=60)
        one.start().wait_serving()
        equal(quarantine(two), (True, ''))


def test_only_a_quarantined_server_receives_a_snapshot() -> None:
    with NamedPorts().running() as e:
        leader, emptied = e.leader(), e.followers()[0]
        equal(leader.metrics()['zk_snap_count'], '0')
        leader.corral('create', '/a', 'old')
        leader.corral('set', '/a', 'new')
        emptied.stop()
        checkpoints = int(leader.metrics()['zk_checkpoints'])
        leader.corral('create', '/b')
        wait_for(lambda: int(leader.metrics()['zk_checkpoints']) > checkpoints,
                 'a checkpoint')
        # The restarted leader has not written a checkpoint since its start.
        others = [member for member in e.servers if member is not emptied]
        for member in others:
            member.stop()
        for member in others:
            member.config += 'restartWaitMs=0\ncheckpointMs=60000\n'
            member.start()
        for member in others:
            member.wait_serving()
        equal(quarantine(emptied), (True, ''))
        emptied.start().wait_serving()
        equal(e.leader().metrics()['zk_snap_count'], '1')
        emptied.corral('set', '/a', 'newer')
        assert 'newer' in emptied.corral('log', '-p', '/a')


if __name__ == '__main__':
    named_tests.main(globals())
