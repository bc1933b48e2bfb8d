#!/usr/bin/env python3
"""Locks stay exclusive after a recovery from older data: fencing tokens do not
go backward, sessions do not resume, and change feed cursors are rejected."""

import json
import os
import re
import shutil
import urllib.request
from typing import Any, List

from harness import history_wire, named_tests, zkwire
from harness.checks import wait_for
from harness.corral_server import CorralServer
from harness.ensemble import NO_RESTART_WAIT, Ensemble, Member
from harness.keep_going import keep_going
from harness.processes import capture
from harness.programs import CORRAL, CORRALD, SHIM
from harness.server_process import ServerProcess
from harness.shim_disk import ShimDisk

TOO_OLD = 11  # the exit status of corral subscribe
DAY = 24 * 3600
AGES = [-300, 40, 80, 31 * DAY, 31 * DAY + 600, 19 * 365 * DAY]
WRONG_AGES = [-3600, 21 * 365 * DAY]


def recover(server: ServerProcess, *words: str, status: int = 0) -> str:
    done = capture([CORRALD, '--new-ensemble', '--yes', '--no-lock-wait',
                    *words, os.path.join(server.directory, 'zoo.cfg')],
                   status=status)
    return done.stdout + done.stderr


def token(server: ServerProcess) -> int:
    return int(server.corral('lock', '/lock', '--', 'printenv',
                             'CORRAL_TOKEN'))


def cursor(server: ServerProcess) -> str:
    """Returns the id with which a subscriber would resume."""
    return server.corral('subscribe', '--once', '/').split()[-1]


def session(server: ServerProcess) -> zkwire.Conn:
    return zkwire.open_session(server.address, timeout=40000)


def resume(server: ServerProcess, old: zkwire.Conn, seen: int = 0) -> Any:
    """Returns the new connection, or None if the session has expired. The
    client reports seen as its last zxid."""
    conn = zkwire.Conn(server.address)
    resumed = conn.handshake(timeout=40000, session=old.session,
                             password=old.password, last_zxid=seen)
    return conn if resumed else None


def copy_data(server: CorralServer) -> str:
    copy = os.path.join(server.directory, 'copy')
    server.stop()
    shutil.copytree(server.data_dir, copy, symlinks=True)
    server.start()
    return copy


def put_back(server: CorralServer, copy: str) -> None:
    server.stop()
    shutil.rmtree(server.data_dir)
    shutil.copytree(copy, server.data_dir, symlinks=True)


def test_a_new_ensemble_closes_all_sessions() -> None:
    with Ensemble(config='checkpointMs=50\n') as e:
        e.start()
        one, two, three = e.servers
        holder, bystander = session(one), session(three)
        bystander.must('create', path='/kept', flags=1)
        three.corral('backup', os.path.join(e.directory, 'backup'))
        # This session is in the log, after the checkpoint.
        late = session(three)
        three.kill()
        e.leader()
        lost = resume(one, holder).must('create', path='/lost', flags=1).zxid
        old_cursor = cursor(one)
        one.kill()
        two.kill()
        assert 'Sessions closed: 3.' in recover(three)
        # An interrupted run is completed by running the command again.
        assert 'Sessions closed: 0.' in recover(three)
        three.start().wait_serving()
        for old in (holder, bystander, late):
            assert resume(three, old) is None
        assert session(three).must('create', path='/kept', flags=1).zxid > lost
        for place in (old_cursor, hex(lost)):
            three.corral('subscribe', '--once', '--from', place, '/',
                         status=TOO_OLD)
        keep_going(e)


def test_a_waiting_server_logs_its_last_zxid() -> None:
    """An operator compares these to choose the server to recover from."""
    def logged_zxid(server: Member) -> int:
        start = len(server.log_text())
        server.start()

        def find() -> Any:
            return re.search(r'event=waiting .* zxid=(\w+)',
                             server.log_text()[start:])

        wait_for(find, 'the zxid of a waiting server')
        server.kill()
        return int(find()[1], 16)

    with Ensemble().running() as e:
        one, two, three = e.servers
        three.kill()
        e.leader()
        written = session(one).must('create', path='/late', flags=1).zxid
        one.kill()
        two.kill()
        assert logged_zxid(three) < written == logged_zxid(two)
        assert 'zxid 0x%x' % written in recover(two)


def test_a_removed_server_can_start_a_new_ensemble() -> None:
    with Ensemble() as e:
        e.start()
        one, two, three = e.servers
        one.corral('create', '/kept', 'value')
        one.corral('server', 'remove', '3')
        three.wait_log('this server was removed')
        for server in e.servers:
            server.kill()
        recover(three)
        three.start().wait_serving()
        assert three.corral('get', '/kept') == 'value'
        # The former members remain as observers and can be promoted.
        two.wipe()
        two.start()
        three.corral('server', 'promote', '--wait', '60s', '2')
        assert two.corral('get', '/kept') == 'value'
        keep_going(e)


def test_sessions_can_be_kept_if_nothing_was_lost() -> None:
    with CorralServer() as server:
        holder = session(server)
        holder.must('create', path='/held', flags=1)
        server.stop()
        recover(server, '--keep-sessions')
        server.start()
        assert resume(server, holder) is not None
        server.corral('stat', '/held')


def test_recovery_from_an_older_copy_keeps_fencing_tokens_rising() -> None:
    with CorralServer() as server:
        holder = session(server)
        copy = copy_data(server)
        resume(server, holder).must('create', path='/lost', flags=1)
        for _ in range(3):
            server.restart()
        before, old_cursor = token(server), cursor(server)
        put_back(server, copy)
        recover(server)
        server.start()
        first = token(server)
        assert first > before
        assert resume(server, holder) is None
        server.corral('subscribe', '--once', '--from', old_cursor, '/',
                      status=TOO_OLD)

        # The copy knows nothing about the first recovery.
        put_back(server, copy)
        recover(server, '--min-zxid', str(first))
        server.start()
        assert token(server) > first


def test_a_feed_cursor_is_rejected_after_a_data_rollback() -> None:
    with CorralServer() as server:
        server.corral('create', '/kept')
        server.stop()
        copy = os.path.join(server.directory, 'copy')
        shutil.copytree(server.data_dir, copy, symlinks=True)
        server.start()
        lost = session(server).must('create', path='/lost', flags=1).zxid
        put_back(server, copy)
        server.start()
        server.restart()  # The lost epoch remains without transactions.
        server.corral('create', '/new')
        assert 'no transaction has that zxid' in server.corral(
            'subscribe', '--once', '--from', hex(lost), '/', status=TOO_OLD)


def test_a_cursor_is_rejected_if_its_zxid_was_reused() -> None:
    with CorralServer() as server:
        server.corral('create', '/kept')
        kept = cursor(server)
        copy = copy_data(server)
        server.corral('create', '/lost')
        lost = cursor(server)
        put_back(server, copy)
        server.start()
        for _ in range(3):
            server.corral('create', '--sequential', '/new')
        for state in [], ['--state']:
            assert 'has lost the transaction' in server.corral(
                'subscribe', '--once', *state, '--from', lost, '/',
                status=TOO_OLD)
        # A cursor of release 0.4.0 has no epoch tag after the cluster ID.
        with history_wire.Wire(server.address) as wire:
            cluster = wire.page(history_wire.CHAPTERS, '/')['cluster'].hex()
        for valid in kept, cluster + kept[28:32] + kept[-17:]:
            assert server.corral('subscribe', '--once', '--from', valid,
                                 '/').count('/new') == 3


def test_fencing_tokens_keep_rising_after_a_restore_on_another_server(
) -> None:
    with CorralServer() as old, CorralServer() as new, \
            CorralServer() as newer:
        backup = os.path.join(old.directory, 'backup')
        # The backup is many epochs later than all of its znodes.
        old.corral('create', '/early')
        old.stop()
        recover(old)
        old.start()
        old.corral('backup', backup)
        for _ in range(3):
            old.restart()
        before, old_cursor = token(old), cursor(old)
        new.corral('restore', '--yes', '--no-lock-wait', backup)
        first = token(new)
        assert first > before
        new.corral('subscribe', '--once', '--from', old_cursor, '/',
                   status=TOO_OLD)
        newer.corral('restore', '--yes', '--no-lock-wait', '--min-zxid',
                     hex(first), backup)
        assert token(newer) > first


def run_later(server: CorralServer, seconds: int, command: List[str],
              status: int = 0) -> str:
    """Runs a command with a clock that is ahead of this machine's."""
    shim = ShimDisk(SHIM, os.path.join(server.directory, 'unused'), False)
    try:
        shim.shift_clock(seconds * 1000)
        variables = ['%s=%s' % item for item in shim.env.items()]
        return str(capture(['env', *variables, *command], status).stderr)
    finally:
        shim.close()


def test_each_restore_of_one_backup_issues_greater_tokens() -> None:
    with CorralServer() as old:
        backup = os.path.join(old.directory, 'backup')
        old.corral('backup', backup)
        tokens = [token(old)]
        for age in AGES:
            with CorralServer() as new:
                command = [CORRAL, '-s', new.hosts, '--auth-file',
                           new.operator_file, 'restore', '--yes',
                           '--no-lock-wait', backup]
                for wrong in WRONG_AGES:
                    assert 'clock' in run_later(new, wrong, command, 1)
                run_later(new, age, command)
                tokens.append(token(new))
                run_later(new, WRONG_AGES[0], command + ['--min-zxid', '1'])
        assert tokens == sorted(set(tokens)) and tokens[-1] < 2 ** 53, tokens


def test_each_recovery_of_one_copy_issues_greater_tokens() -> None:
    with CorralServer() as server:
        tokens = [token(server)]
        copy = copy_data(server)
        command = [CORRALD, '--new-ensemble', '--yes', '--no-lock-wait',
                   os.path.join(server.directory, 'zoo.cfg')]
        for age in AGES:
            put_back(server, copy)
            for wrong in WRONG_AGES:
                assert 'clock' in run_later(server, wrong, command, 1)
            run_later(server, age, command)
            server.start()
            tokens.append(token(server))
        assert tokens == sorted(set(tokens)) and tokens[-1] < 2 ** 53, tokens


def wait_for_a_checkpoint(server: CorralServer) -> None:
    """Waits for two checkpoints, because one may already have begun."""
    def count() -> int:
        server.corral('sync', '/')  # A new session is a change to save.
        return int(server.metrics().get('zk_checkpoints', '0'))

    before = count()
    wait_for(lambda: count() >= before + 2, 'two checkpoints')


def test_a_client_that_saw_a_lost_write_loses_its_session() -> None:
    with CorralServer(start=False) as server:
        server.config = 'checkpointMs=50\n4lw.commands.whitelist=*\n'
        server.start()
        holder, bystander, exempt = (session(server) for _ in range(3))
        kept = bystander.must('create', path='/kept').zxid
        copy = copy_data(server)
        lost = resume(server, holder).must('create', path='/lock',
                                           flags=1).zxid
        put_back(server, copy)
        server.start()
        server.restart()  # The epoch of the lost write stays empty.
        session(server).must('create', path='/lock', flags=1)
        wait_for_a_checkpoint(server)
        server.restart()
        assert resume(server, holder, lost) is None
        assert resume(server, bystander, kept) is not None

        server.stop()
        recover(server, '--keep-sessions')
        server.start()
        server.corral('create', '/later')
        assert resume(server, exempt, lost) is not None


def stop_with_a_complete_checkpoint(server: Member) -> None:
    """Stops the server once its checkpoint includes its last transaction."""
    def complete() -> bool:
        with urllib.request.urlopen(url, timeout=10) as reply:
            checkpoint = int(json.load(reply)['zxid'], 16)
        return checkpoint == int(server.info()['Zxid'], 16)

    server.stop()
    url = 'http://127.0.0.1:%d/commands/last_snapshot' % server.enable_http()
    server.config += 'checkpointMs=50\n'
    server.start().wait_serving()
    server.corral('sync', '/')
    wait_for(complete, 'a checkpoint')
    server.stop()


def lose_a_write(e: Ensemble, reuse_epoch: bool = False,
                 checkpoint: bool = False) -> Member:
    """Makes two servers continue from copies that lack /lost. Returns the
    third server, which has that znode and is stopped. If checkpoint is true,
    that server's checkpoint includes its last transaction."""
    witness, *others = e.servers
    e.leader().corral('create', '/kept')
    for server in e.servers:
        server.corral('sync', '/')
    for server in others:
        server.pause()
    for server in others:
        shutil.copytree(server.data_dir, server.data_dir + '.copy')
    for server in others:
        server.resume()
    if reuse_epoch:
        for server in e.servers:
            server.kill()
        e.start()
    witness.corral('create', '/lost', 'value')
    witness.corral('sync', '/')  # A later record marks the write as committed.
    if checkpoint:
        stop_with_a_complete_checkpoint(witness)
    for server in e.servers:
        server.kill()
    for server in others:
        shutil.rmtree(server.data_dir)
        os.rename(server.data_dir + '.copy', server.data_dir)
        server.config += NO_RESTART_WAIT
        server.start()
    for server in others:
        server.wait_serving()
    return witness


def status(e: Ensemble, expected: int) -> str:
    return capture([CORRAL, '-s', e.hosts, 'status'], status=expected).stdout


def check_quarantine(e: Ensemble, witness: Member) -> None:
    """Starts the witness and follows the documented procedure."""
    witness.start().wait_serving()
    assert 'event=lost_writes_quarantined' in witness.log_text()
    witness.corral('exists', '/kept')
    assert 'lost' not in witness.corral('ls', '/')
    assert '/lost' not in witness.corral('log', '/')
    assert 'lost.1' in status(e, 1)
    assert witness.metrics()['zk_lost_writes'] == '1'
    kept = os.path.join(witness.data_dir, 'lost.1')
    with CorralServer(start=False) as temporary:
        shutil.copytree(kept, temporary.data_dir, dirs_exist_ok=True)
        temporary.command()
        recover(temporary)
        temporary.start()
        assert temporary.corral('get', '/lost') == 'value'
    shutil.rmtree(kept)
    wait_for(lambda: witness.metrics()['zk_lost_writes'] == '0', 'no alarm')
    status(e, 0)
    keep_going(e)


def test_lost_writes_are_quarantined_instead_of_truncated() -> None:
    with Ensemble().running() as e:
        check_quarantine(e, lose_a_write(e))


def test_lost_writes_are_quarantined_although_the_ensemble_is_idle() -> None:
    with Ensemble().running() as e:
        check_quarantine(e, lose_a_write(e, checkpoint=True))


def test_lost_writes_are_quarantined_if_their_zxids_were_reused() -> None:
    with Ensemble(config='checkpointMs=50\n').running() as e:
        witness = lose_a_write(e, reuse_epoch=True)
        conn = session(e.leader())
        for _ in range(20):
            conn.must('create', path='/new', flags=2)
        check_quarantine(e, witness)


def test_a_server_that_missed_a_restore_reports_no_lost_writes() -> None:
    with Ensemble().running() as e:
        leader, late = e.leader(), e.followers()[0]
        backup = os.path.join(e.directory, 'backup')
        leader.corral('backup', backup)
        late.corral('create', '/replaced')
        late.stop()
        leader.corral('restore', '--yes', backup)
        leader.corral('create', '/new')
        late.start().wait_serving()
        late.corral('exists', '/new')
        for server in e.servers:
            assert server.metrics()['zk_lost_writes'] == '0'
        keep_going(e)


def test_a_log_older_than_the_checkpoint_requires_recovery() -> None:
    with CorralServer(start=False) as server:
        logs = os.path.join(server.directory, 'logs')
        server.config = ('dataLogDir=%s\ncheckpointMs=50\n'
                         '4lw.commands.whitelist=*\n' % logs)
        for name in 'early', 'late':
            server.start()
            server.corral('create', '/' + name)
            wait_for_a_checkpoint(server)
            server.stop()
            shutil.copytree(logs, logs + name, symlinks=True)
        shutil.rmtree(logs)
        os.rename(logs + 'early', logs)
        config = os.path.join(server.directory, 'zoo.cfg')
        declined = capture([CORRALD, '--new-ensemble', config], status=1,
                           input='no\n')
        assert 'copied earlier than the rest' in declined.stdout
        error = start_error(config)
        assert 'the end of the log is missing' in error, error
        assert "'corrald --new-ensemble' to continue without the last" in error
        recover(server)
        for _ in range(2):
            server.start()
            server.corral('exists', '/late')
            server.corral('create', '--sequential', '/new')
            server.stop()


def test_a_data_dir_older_than_the_log_requires_recovery() -> None:
    with CorralServer(start=False) as server:
        server.config = ('dataLogDir=%s/logs\ncheckpointMs=50\n'
                         '4lw.commands.whitelist=*\n' % server.directory)
        server.start()
        copy = copy_data(server)
        server.corral('create', '/late')
        wait_for_a_checkpoint(server)
        put_back(server, copy)
        assert '--new-ensemble' in start_error(server.command()[-1])
        recover(server, '--keep-sessions')
        server.start()
        server.corral('exists', '/late')


def test_recovery_rejects_the_log_of_another_server() -> None:
    with CorralServer() as one, CorralServer() as two:
        for server in one, two:
            server.corral('create', '/kept')
            server.stop()
        one.config = 'dataLogDir=%s\n' % two.data_dir
        assert '--new-ensemble' not in start_error(one.command()[-1])
        recover(one, status=1)
        two.start()
        two.corral('exists', '/kept')


def start_error(config: str) -> str:
    done = capture([CORRALD, config], status=1)
    return done.stdout + done.stderr


def test_data_from_an_ensemble_cannot_be_served_standalone() -> None:
    with Ensemble().running() as e:
        member = e.servers[2]
        member.corral('create', '/kept')
        member.stop()
        with CorralServer(directory=member.directory, start=False) as alone:
            error = start_error(alone.command()[-1])
            assert 'belongs to server 3 of an ensemble' in error, error
            assert '--new-ensemble' in error, error
            member.start().wait_serving()
            member.stop()
            alone.command()
            recover(alone)
            alone.start()
            alone.corral('exists', '/kept')


def test_a_deleted_lock_file_does_not_admit_a_second_server() -> None:
    with CorralServer() as server:
        os.unlink(os.path.join(server.data_dir, 'lock'))
        assert 'in use by another server' in start_error(server.command()[-1])


def test_recovery_errors_name_the_remedy() -> None:
    with CorralServer() as server:
        assert recover(server, status=1).count('stop that server first') == 1
        server.stop()
        unconfirmed = capture([CORRALD, '--new-ensemble', os.path.join(
            server.directory, 'zoo.cfg')], input='')
        assert 'use --yes' in unconfirmed.stderr, unconfirmed
        shutil.rmtree(server.data_dir)
        assert server.data_dir + ' has no data; pass the zoo.cfg' in recover(
            server, status=1)


def test_an_unreadable_data_directory_is_not_reported_as_empty() -> None:
    unprivileged = [] if os.geteuid() != 0 else [
        'setpriv', '--bounding-set=-dac_override,-dac_read_search']
    with Ensemble().running() as e:
        server = e.servers[0]
        server.stop()
        config = os.path.join(server.directory, 'zoo.cfg')
        os.chmod(server.data_dir, 0o300)
        try:
            for command in (
                    [CORRALD, '--export', e.directory + '/export', config],
                    [CORRALD, '--new-ensemble', '--yes', config],
                    [CORRALD, '--quarantine', '--yes', config],
                    [CORRAL + '-dump', server.data_dir]):
                done = capture(unprivileged + command)
                assert done.returncode != 0, done
                assert "as the server's user" in done.stderr, done
        finally:
            os.chmod(server.data_dir, 0o700)


def test_a_failed_restore_through_a_follower_names_the_remedy() -> None:
    with Ensemble().running() as e:
        follower, backup = e.followers()[0], os.path.join(e.directory, 'copy')
        follower.corral('backup', backup)
        assert 'list all servers' in follower.corral('restore', '--yes',
                                                     backup, status=7)


def test_an_invalid_zxid_changes_nothing() -> None:
    with CorralServer() as server:
        backup = os.path.join(server.directory, 'backup')
        server.corral('backup', backup)
        server.corral('create', '/later')
        for text in ('', '0x', '-1', '12a', '1 ', str(1 << 62), '9' * 30):
            assert '--min-zxid expects' in server.corral(
                'restore', '--yes', '--min-zxid', text, backup, status=2)
            assert '--min-zxid expects' in recover(server, '--min-zxid', text,
                                                   status=2)
        server.corral('stat', '/later')


if __name__ == '__main__':
    named_tests.main(globals())
