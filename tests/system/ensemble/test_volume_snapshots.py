#!/usr/bin/env python3
"""Restores snapshots of dataDir and dataLogDir that were taken at different
times, starts the servers, and follows their advice."""

import os
import re
import shutil
from pathlib import Path
from typing import List
from unittest import mock

from harness import named_tests, zkwire
from harness.checks import equal, wait_for
from harness.ensemble import Member, NamedPorts
from harness.keep_going import keep_going
from harness.processes import capture
from harness.programs import CORRAL, CORRAL_DUMP, CORRALD

CHECKPOINTS, NO_CHECKPOINTS = 'checkpointMs=50\n', 'checkpointMs=60000\n'


class TwoVolumes(NamedPorts):
    def config_text(self, member: Member) -> str:
        return '%sdiskReserve=0\ndataLogDir=%s/datalog\n' % (
            super().config_text(member), member.directory)


def ensemble(config: str) -> TwoVolumes:
    return TwoVolumes(config='preAllocSize=1024\n' + config)


def write(e: TwoVolumes, path: str) -> None:
    """Creates a znode on all servers, and in their checkpoints if enabled."""
    def checkpoints(member: Member) -> int:
        return int(member.metrics()['zk_checkpoints'])

    def is_logged(member: Member) -> bool:
        return any(path.encode() in segment.read_bytes() for segment in
                   Path(member.directory).glob('datalog/log.*.*'))

    def advanced() -> bool:
        e.leader().corral('set', path, 'kept')
        return all(checkpoints(m) > before[m] + 1 for m in e.servers)

    e.leader().corral('create', path, 'kept')
    before = {member: checkpoints(member) for member in e.servers}
    if CHECKPOINTS in e.config:
        wait_for(advanced, 'checkpoints', 60)
    for member in e.servers:
        # A server can apply a write before its own log contains the write.
        wait_for(lambda: is_logged(member), 'the write to reach the log')
        member.corral('sync')


def snapshot(members: List[Member], volume: str) -> None:
    for member in members:
        path = os.path.join(member.directory, volume)
        member.pause()
        shutil.copytree(path, path + '.snapshot',
                        ignore=shutil.ignore_patterns('*.sock'))
        member.resume()


def kill(members: List[Member]) -> None:
    """Pauses all servers first, so that no election takes place."""
    for member in members:
        member.pause()
    for member in members:
        member.kill()


def revert(members: List[Member], volume: str) -> None:
    kill([member for member in members if member.alive()])
    for member in members:
        path = os.path.join(member.directory, volume)
        shutil.rmtree(path)
        os.rename(path + '.snapshot', path)


def revert_one_volume(e: TwoVolumes, volume: str) -> None:
    write(e, '/early')
    snapshot(e.servers, volume)
    write(e, '/late')
    if CHECKPOINTS in e.config:
        # A clean shutdown writes the buffered checkpoint to disk.
        for member in e.servers:
            member.stop()
    revert(e.servers, volume)


def start_without_quorum(e: TwoVolumes) -> None:
    e.start()
    for member in e.servers:
        wait_for(lambda: 'corrald --new-ensemble' in member.word('hlth'),
                 'the recommendation', 30)
        equal(member.mode(), None)
    assert '--new-ensemble ZOO.CFG' in ' '.join(
        capture([CORRAL, '-s', e.hosts, 'status']).stdout.split())


def corrald(member: Member, *words: str, status: int = 0) -> str:
    return capture([CORRALD, *words, member.config_path], status, merge=True,
                   input='no\n').stdout


def recover(e: TwoVolumes, *paths: str) -> None:
    """Recovers from server 1, and checks that all servers have the znodes."""
    one = e.servers[0]
    one.stop()
    said = corrald(one, '--new-ensemble', '--yes')
    assert 'corral server promote 2 3' in said, said
    one.start().wait_serving()
    one.kill()
    one.start().wait_serving()
    one.corral('server', 'promote', '2', '3')
    one.corral('create', '/new', 'kept')
    for member in e.wait_serving().servers:
        member.corral('sync')
        equal(member.corral('ls').split(), [*paths, 'new', 'zookeeper'])
    history = one.corral('log')
    assert '/new' in history and ('late' in paths or '/late' not in history)
    equal(list(Path(one.directory).glob('*/damaged.*')), [])
    keep_going(e)


def test_an_older_log_survives_restarts_and_a_declined_recovery() -> None:
    with ensemble(NO_CHECKPOINTS).running() as e:
        revert_one_volume(e, 'datalog')
        for _ in range(4):
            start_without_quorum(e)
            kill(e.servers)
        for member in e.servers:
            said = corrald(member, '--new-ensemble', status=1)
            assert 'quarantined' in said and 'not confirmed' in said, said
        start_without_quorum(e)
        recover(e, 'early')


def test_data_that_release_0_5_0_quarantined_is_recovered() -> None:
    """That release did not keep the end record."""
    with ensemble(NO_CHECKPOINTS).running() as e:
        revert_one_volume(e, 'datalog')
        start_without_quorum(e)
        Path(e.servers[0].data_dir, 'damaged.1/end.record').unlink(True)
        recover(e, 'early')


def test_an_unfinished_quarantine_is_recovered_without_server_lines() -> None:
    with ensemble(NO_CHECKPOINTS).running() as e:
        one = e.servers[0]
        revert_one_volume(e, 'datalog')
        # The quarantine fails halfway, because it cannot move the log here.
        obstacle = Path(one.directory, 'datalog/damaged.1')
        obstacle.symlink_to('nowhere')
        equal(one.start().wait_exit(), 1)
        obstacle.unlink()
        config = Path(one.config_path)
        text = re.sub(r'server\.\d=.*\n', '', config.read_text())
        text += 'clientPort=%d\n' % one.port
        config.write_text(text)
        assert 'marked the data' in corrald(one, status=1)
        corrald(one, '--new-ensemble', status=1)  # declined
        corrald(one, status=1)  # The server must not serve an empty tree.
        corrald(one, '--new-ensemble', '--yes')
        with mock.patch.object(e, 'config_text', return_value=text):
            one.start().wait_serving()
        equal(one.corral('get', '/early').strip(), 'kept')


def check_dynamic_members(volume: str, config: str) -> None:
    with ensemble(CHECKPOINTS) as e:
        for member in e.servers:
            # The name is too long for the server to rewrite the file.
            member.config_path = os.path.join(member.directory, 'z' * 250)
        follower = e.running().followers()[0]
        for command in 'demote', 'promote':
            e.leader().corral('server', command, str(follower.id))
        revert_one_volume(e.wait_serving(), volume)
        for member in e.servers:
            member.config += config
        start_without_quorum(e)
        recover(e, 'early', 'late')


def test_an_older_log_is_recovered_with_dynamic_members() -> None:
    check_dynamic_members('datalog', 'joinEnsemble=true\n')


def test_an_older_data_dir_is_recovered_with_dynamic_members() -> None:
    check_dynamic_members('data', '')


def test_an_older_data_dir_is_recovered_with_static_members() -> None:
    with ensemble(CHECKPOINTS).running() as e:
        revert_one_volume(e, 'data')
        start_without_quorum(e)
        recover(e, 'early', 'late')


def test_a_checkpoint_is_recovered_although_its_log_was_purged() -> None:
    with ensemble(CHECKPOINTS).running() as e:
        write(e, '/early')
        for member in e.servers:
            member.stop()
        snapshot(e.start().wait_serving().servers, 'data')
        write(e, '/late')
        with zkwire.open_session(e.leader().address) as conn:
            def purged() -> bool:
                conn.must('setData', path='/late', data=os.urandom(500000),
                          version=-1)
                return not any(path.exists() for path in segments)

            segments = list(Path(e.directory).glob('*/datalog/log.*.*'))
            wait_for(purged, 'the purge of the log', 120)
        revert(e.servers, 'data')
        start_without_quorum(e)
        recover(e, 'early')
        data, log = (Path(e.servers[0].directory, volume, 'lost.1')
                     for volume in ('data', 'datalog'))
        assert list(log.glob('log.*'))
        dump = capture([CORRAL_DUMP, '--only', 'log', '--log-dir', str(log),
                        str(data)], status=1)
        assert '/late' in dump.stdout, dump
        assert 'checkpoint is outdated' in dump.stderr, dump.stderr


def test_state_files_from_an_earlier_epoch_name_both_commands() -> None:
    with ensemble(NO_CHECKPOINTS).running() as e:
        snapshot(e.servers, 'data')
        e.leader().corral('leader', 'move', str(e.followers()[0].id))
        write(e.wait_serving(), '/late')
        revert(e.servers, 'data')
        for member in e.servers:
            said = corrald(member, status=1)
            assert '--quarantine' in said and '--new-ensemble' in said, said
        corrald(e.servers[0], '--new-ensemble', '--yes')
        e.servers[0].start().wait_serving()
        for member in e.servers[1:]:
            corrald(member, '--quarantine')
            member.start().wait_serving()
            equal(member.corral('get', '/late'), 'kept')
        keep_going(e)


def test_quarantined_data_does_not_replace_a_serving_ensemble() -> None:
    with ensemble(NO_CHECKPOINTS).running() as e:
        one, two, three = e.servers
        write(e, '/early')
        snapshot([one], 'datalog')
        write(e, '/late')
        kill([two, three])
        revert([one], 'datalog')
        one.start().wait_log('event=waiting')
        assert '--new-ensemble' in one.log_text()
        one.stop()
        for member in two, three:
            member.config += 'restartWaitMs=0\n'
            member.start()
        two.wait_serving()
        said = corrald(one, '--new-ensemble', '--yes', status=1)
        assert 'start this server as usual' in said, said
        one.start().wait_serving()
        equal(one.corral('get', '/late'), 'kept')
        keep_going(e)


if __name__ == '__main__':
    named_tests.main(globals())
