#!/usr/bin/env python3
"""After corral restore, no client acquires a lock while a former holder that
cannot reach any server may still be running."""

import os
import shutil

from harness import named_tests, releases, zkwire
from harness.checks import equal
from harness.corral_server import CorralServer
from harness.ensemble import Ensemble
from harness.kazoo_client import Kazoo
from harness.keep_going import keep_going
from harness.lock_wait import (TIMED_OUT, is_in_use, lock_holder, lock_wait,
                               recover)
from harness.processes import capture
from harness.programs import CORRALD
from harness.server_process import ServerProcess

LONG_WAIT = 'maxSessionTimeout=600000\n'
EPHEMERAL, CONTAINER = 1, 4


def back_up(server: ServerProcess) -> str:
    path = os.path.join(server.directory, 'backup')
    server.corral('backup', path)
    return path


def abandon_ephemeral(server: ServerProcess) -> None:
    conn = zkwire.open_session(server.address, timeout=600000)
    conn.must('create', path='/held', flags=EPHEMERAL)


def holders_overlap(timeout_ms: int, *words: str) -> bool:
    """Cuts a holder off by killing the only server that it knows."""
    with Ensemble(servers=1, observers=1, config='standaloneEnabled=false\n'
                  'tickTime=200\nmaxSessionTimeout=%d' % timeout_ms
                  ).running() as e:
        leader, observer = e.servers
        resource = os.path.join(e.directory, 'resource')
        backup = back_up(leader)
        with lock_holder(observer, '%dms' % timeout_ms, resource):
            observer.kill()
            leader.corral('restore', '--yes', *words, backup)
            with Kazoo(leader.hosts) as zk:
                assert zk.Lock('/lock').acquire(timeout=60)
                return is_in_use(resource)


def test_a_new_holder_waits_until_the_former_holder_has_stopped() -> None:
    assert not holders_overlap(6000)


def test_without_the_wait_two_clients_hold_the_lock() -> None:
    assert holders_overlap(60000, '--no-lock-wait')


def test_only_the_option_skips_the_wait() -> None:
    with CorralServer(LONG_WAIT) as server:
        backup = back_up(server)
        zkwire.open_session(server.address).must(
            'createContainer', path='/container', flags=CONTAINER)
        server.corral('restore', '--yes', '--lock-wait', '--no-lock-wait',
                      backup, status=2)
        assert 'held back' in server.corral('restore', backup, status=2)
        assert 'held back' not in server.corral('restore', '--yes',
                                                '--no-lock-wait', backup)
        equal(lock_wait(server), None)
        # Both placeholder sessions have the same ID.
        for words in [], ['--lock-wait']:
            text = server.corral('restore', '--yes', *words, backup)
            session = lock_wait(server)['session']
            assert 'corral session close ' + session in text, text
            server.corral('session', 'close', session)
        server.corral('restore', '--yes', '--lock-wait', backup)
        # Another restore neither waits nor ends the wait.
        server.corral('restore', '--yes', '--no-lock-wait', backup)
        server.kill()
        assert lock_wait(server.start())
        server.stop()
        recover(server, '--no-lock-wait')
        abandon_ephemeral(server.start())


def test_a_backup_from_another_ensemble_starts_a_wait() -> None:
    """Neither tree has an ephemeral znode, but the old ensemble may have
    granted a lock after the backup."""
    with CorralServer() as old, Ensemble(config=LONG_WAIT).running() as e:
        backup, leader = back_up(old), e.leader()
        leader.corral('restore', '--yes', '--no-lock-wait', backup)
        e.wait_serving()
        equal(lock_wait(e.leader()), None)
        assert 'held back' in e.leader().corral('restore', '--yes', backup)
        keep_going(e)
        for server in e.servers:
            server.corral('lock', '--wait', '0', '/lock', '--', 'true',
                          status=TIMED_OUT)


def test_a_backup_from_another_import_of_the_same_data_starts_a_wait() -> None:
    """Both servers have the same cluster ID, but neither knows the other's
    lock holders."""
    def corrald(server: ServerProcess, *words: str) -> None:
        capture([CORRALD, *words, os.path.join(server.directory, 'zoo.cfg')],
                status=0)

    with CorralServer() as source, CorralServer() as old, \
            CorralServer(LONG_WAIT) as new:
        source.corral('create', '/app')
        source.stop()
        data = os.path.join(source.directory, 'zookeeper')
        corrald(source, '--export', data)
        for server in old, new:
            server.stop()
            shutil.rmtree(os.path.join(server.directory, 'data'))
            corrald(server, '--import', data, '--import-log', 'none')
            server.start()
        backup = back_up(old)
        abandon_ephemeral(old)
        new.corral('restore', '--yes', backup)
        new.corral('lock', '--wait', '0', '/lock', '--', 'true',
                   status=TIMED_OUT)


def test_the_wait_covers_the_longest_stored_session_timeout() -> None:
    with CorralServer(LONG_WAIT) as server:
        abandon_ephemeral(server)
        server.config = 'maxSessionTimeout=9000\n'
        server.restart()
        server.corral('restore', '--yes', back_up(server))
        assert lock_wait(server)['remaining_ms'] > 400000


def test_the_wait_survives_a_leader_change() -> None:
    """With LONG, the other servers run the baseline release."""
    with Ensemble(config=LONG_WAIT) as e:
        new, *old = e.servers
        released = releases.baseline_if_long()
        for server in old:
            setattr(server, 'binary', released)
        e.running()
        new.corral('leader', 'move', '1')
        new.wait_until(lambda: new.mode() == 'leader', 'leadership', 60)
        e.wait_serving()
        backup = back_up(new)
        abandon_ephemeral(new)
        new.corral('restore', '--yes', backup)
        new.kill()
        leader = e.leader()
        with Kazoo(leader.hosts) as zk:
            pending = zk.create_async('/lock', ephemeral=True)
            leader.corral('create', '/kept')
            session = lock_wait(leader)['session']
            assert not pending.ready()
            leader.corral('session', 'close', session)
            equal(pending.get(timeout=60), '/lock')
        new.start().wait_serving()


if __name__ == '__main__':
    named_tests.main(globals())
