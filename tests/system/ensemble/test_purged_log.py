#!/usr/bin/env python3
"""Tests servers that restart or resynchronize, depending on whether the
transaction log has been purged."""

from pathlib import Path
from typing import Any

from harness import named_tests
from harness.checks import equal, wait_for
from harness.ensemble import Ensemble

FAST = 'preAllocSize=1024\ndiskReserve=0\ncheckpointMs=30\n'


def start_archiving(ensemble: Any) -> None:
    for member in ensemble.servers:
        archive = Path(ensemble.directory, 'archive-%d' % member.id)
        archive.mkdir()
        member.config += 'archiveDir=%s\narchiveSeconds=1\n' % archive
    ensemble.start().wait_serving()


def wait_until_log_is_empty(member: Any) -> None:
    """Waits until the only segment starts after the last transaction."""
    def is_empty() -> bool:
        zxid = int(member.word('srvr').split('Zxid: ')[1].split()[0], 16)
        return all(int(path.name.split('.')[2], 16) > zxid
                   for path in Path(member.data_dir).glob('log.*.*'))

    wait_for(is_empty, 'the whole log to be purged')


def test_read_only_mode_begins_after_the_whole_log_was_purged() -> None:
    with Ensemble(3, config=FAST + 'readonlymode.enabled=true\n') as ensemble:
        start_archiving(ensemble)
        survivor = ensemble.leader()
        survivor.corral('create', '/key', 'value')
        wait_until_log_is_empty(survivor)
        survivor.stop()
        for member in ensemble.servers:
            member.kill()
        survivor.start()
        wait_for(lambda: 'event=read_only_begins' in survivor.log_text(),
                 'read-only mode')


def test_emptied_server_recovers_the_history_from_the_log() -> None:
    with Ensemble(3, config=FAST).running() as ensemble:
        leader, emptied = ensemble.leader(), ensemble.followers()[0]
        leader.corral('create', '/key', 'first')
        leader.corral('set', '/key', 'second')
        checkpoints = int(leader.metrics()['zk_checkpoints'])
        leader.corral('create', '/later')
        wait_for(lambda: int(leader.metrics()['zk_checkpoints']) > checkpoints,
                 'a checkpoint')
        expected = leader.corral('log', '/key')
        emptied.stop()
        emptied.wipe()
        emptied.start().wait_serving()
        equal(emptied.corral('log', '/key'), expected)


def test_archiving_does_not_force_a_snapshot_on_a_stopped_server() -> None:
    with Ensemble(3, config=FAST) as ensemble:
        start_archiving(ensemble)
        leader, stopped = ensemble.leader(), ensemble.followers()[0]
        stopped.corral('create', '/key', 'first')
        stopped.stop()
        leader.corral('set', '/key', 'second')
        wait_until_log_is_empty(leader)
        stopped.start().wait_serving()
        equal(stopped.corral('get', '/key').strip(), 'second')
        equal(int(leader.metrics()['zk_snap_count']), 0)


if __name__ == '__main__':
    named_tests.main(globals())
