#!/usr/bin/env python3
"""Tests how separately imported servers form an ensemble. The ZooKeeper data
directories are exports of a standalone server, so no JVM is needed."""

import contextlib
import os
import re
import select
import shutil
import socket
import struct
import time
import zlib
from pathlib import Path
from typing import Iterator, List, Sequence

from harness import named_tests, zkwire
from harness.checks import equal, wait_for
from harness.corral_server import CorralServer
from harness.crc import crc32c
from harness.ensemble import Ensemble, Member
from harness.keep_going import keep_going
from harness.processes import capture
from harness.programs import CORRAL, CORRALD, SHIM
from harness.shim_disk import ShimDisk

FOREIGN = 'servers with data from a different ensemble'


@contextlib.contextmanager
def history() -> Iterator[CorralServer]:
    """Returns a server whose successive states stand for ZooKeeper's."""
    with CorralServer('sessionPasswords=zookeeper\ntickTime=500\n') as source:
        yield source


def change(source: CorralServer, create: Sequence[str] = (),
           delete: Sequence[str] = ()) -> None:
    with zkwire.open_session(source.address) as conn:
        for path in delete:
            conn.must('delete', path=path, version=-1)
        for path in create:
            conn.must('create', path=path)
        conn.must('closeSession')


def give(source: CorralServer, *members: Member) -> None:
    """Gives the members ZooKeeper's files for the source's present state."""
    equal(source.stop(), 0)
    for member in members:
        member.write_files()
        files = os.path.join(member.data_dir, 'version-2')
        out = os.path.join(member.directory, 'export')
        said = capture([CORRALD, '--export', out,
                        os.path.join(source.directory, 'zoo.cfg')], 0).stdout
        shutil.rmtree(files, ignore_errors=True)
        os.rename(os.path.join(out, 'version-2'), files)
        # Undo the epochs that an export skips.
        zxid = int(re.findall('zxid 0x([0-9a-f]+)', said)[0], 16)
        snapshot, = Path(files).glob('snapshot.*')
        snapshot.rename(Path(files, 'snapshot.%x' % zxid))
        Path(files, 'log.%x' % (zxid + 1)).write_bytes(
            struct.pack('>4siq', b'ZKLG', 2, 0))
    source.start()


def ensemble(voters: int = 3, observers: int = 0,
             config: str = '') -> Ensemble:
    return Ensemble(voters, observers, config=config, args=['--import-first'])


def top_znodes(member: Member) -> List[str]:
    with zkwire.open_session(member.address) as conn:
        names = conn.must('getChildren', path='/').body['names']
    return sorted(name.decode() for name in names if name != b'zookeeper')


def serve(*members: Member) -> None:
    for member in members:
        member.start()
    for member in members:
        member.wait_serving(15)  # A restart wait takes longer.


def test_imports_without_a_common_znode_form_one_ensemble() -> None:
    """The observer's import has no znodes, and meets an established leader."""
    with history() as source, ensemble(observers=1) as servers:
        early, middle, _, observer = servers.servers
        give(source, observer)
        change(source, create=['/a'])
        give(source, early)
        change(source, create=['/b'], delete=['/a'])
        give(source, middle)
        serve(early, middle)
        serve(observer)
        for member in early, middle, observer:
            equal(top_znodes(member), ['b'])
            assert 'peer_refused' not in member.log_text(), member
        keep_going(servers)


def test_imports_that_differ_at_the_same_zxid_do_not_diverge() -> None:
    """ZooKeeper's own servers can differ without noticing it."""
    with history() as source, ensemble() as servers:
        change(source, create=['/app'])
        change(source, create=['/app/child'])
        give(source, *servers.servers)
        for member in servers.servers:
            snapshot, = Path(member.data_dir).glob('version-2/snapshot.*')
            whole = snapshot.read_bytes()
            # The file ends with a checksum and the string "/".
            body = whole[:-13].replace(b'child', b'chil%d' % member.id)
            snapshot.write_bytes(
                body + struct.pack('>q', zlib.adler32(body)) + whole[-5:])
        serve(*servers.servers)
        keep_going(servers)


def test_import_of_an_unrelated_ensemble_is_refused() -> None:
    """The stranger has the latest zxid, and would win an election."""
    with history() as ours, history() as theirs, ensemble() as servers:
        stranger, first, second = servers.servers
        change(ours, create=['/app', '/more'])
        change(theirs, create=['/app', '/other'])
        change(theirs, create=['/later'])
        give(ours, first, second)
        give(theirs, stranger)
        for member in first, stranger:
            member.start()
        for member in first, stranger:
            member.wait_log(FOREIGN)
        serve(second)
        first.wait_serving()
        stranger.stop()
        stranger.start()
        stranger.wait_until(
            lambda: FOREIGN + ': 2, 3' in stranger.log_text(
                stranger.log_start),
            'both refusals', 30)
        equal(stranger.mode(), None)
        equal(top_znodes(first), ['app', 'more'])


def test_unrelated_import_with_only_later_znodes_is_refused() -> None:
    """The stranger's root has never lost a child, so it never had ours."""
    with history() as ours, history() as theirs, ensemble() as servers:
        stranger, member, _ = servers.servers
        change(ours, create=['/app'])
        give(ours, member)
        give(theirs, stranger)  # The source restarts in a later epoch.
        change(theirs, create=['/other'])
        give(theirs, stranger)
        stranger.start()
        member.start().wait_log(FOREIGN)
        equal([member.mode(), stranger.mode()], [None, None])


def test_import_is_refused_by_a_new_empty_ensemble() -> None:
    with history() as source, ensemble() as servers:
        servers.start().wait_serving()
        member = servers.followers()[0]
        member.kill()
        member.wipe()
        change(source, create=['/app'])
        give(source, member)
        member.start().wait_log(FOREIGN)
        equal(member.mode(), None)


def test_import_is_refused_if_zookeeper_continued_after_the_switch() -> None:
    """An operator has undone the replacement of only one of two servers."""
    with history() as source, ensemble() as servers:
        first, second, third = servers.servers
        change(source, create=['/app'])
        give(source, first, second, third)
        serve(first, second)
        epoch = int(first.info()['Zxid'], 16) >> 32
        second.stop()
        Path(third.data_dir, 'version-2/currentEpoch').write_text(
            str(epoch + 1))
        third.start().wait_log(FOREIGN)
        equal([first.mode(), third.mode()], [None, None])


def test_empty_import_with_a_later_epoch_is_refused() -> None:
    """The server has lost its dataLogDir, and would win an election."""
    with history() as source, ensemble() as servers:
        empty, intact, _ = servers.servers
        give(source, empty)
        change(source, create=['/app'])
        give(source, intact)
        Path(empty.data_dir, 'version-2/currentEpoch').write_text('9')
        empty.start()
        intact.start().wait_log(FOREIGN)
        equal([empty.mode(), intact.mode()], [None, None])


def test_leader_of_a_failed_switchover_does_not_erase_later_writes() -> None:
    """The first leader raised its epoch, but could not synchronize its
    follower. ZooKeeper then continued with the other two servers."""
    with history() as source, ensemble() as servers:
        undone, other, failed = servers.servers
        change(source, create=['/app'])
        give(source, failed)
        failed.start().wait_log('event=waiting')
        failed.stop()
        for path in Path(failed.data_dir).glob('state.[01]'):
            state = bytearray(path.read_bytes())
            state[24:32] = struct.pack('>II', 3, 3)  # the epochs
            state[112:120] = bytes(8)  # The import is no longer fresh.
            state[-4:] = struct.pack('>I', crc32c(bytes(state[:-4])))
            path.write_bytes(state)
        failed.start()
        change(source, create=['/acknowledged'])
        give(source, undone, other)
        undone.start().wait_log('the import is ahead of the other server '
                                '(start or replace another server)')
        equal(failed.mode(), None)
        serve(other)
        for member in servers.servers:
            member.wait_serving()
            equal(top_znodes(member), ['acknowledged', 'app'])
        keep_going(servers)


def test_import_finds_a_leader_whose_name_has_an_old_address() -> None:
    with history() as source, ensemble() as servers:
        waiting, leader, _ = servers.servers
        change(source, create=['/app'])
        give(source, waiting, leader)
        leader.host = '127.0.0.2'
        waiting.start().wait_log('event=waiting')
        leader.host = '127.0.0.1'
        serve(leader)
        waiting.wait_serving()
        equal([waiting.mode(), leader.mode()], ['follower', 'leader'])


def test_only_a_fresh_import_dials_the_leaders_source_address() -> None:
    """As behind a NAT, connections come from an address, 127.0.0.1, at which
    the quorum port does not answer."""
    with history() as source, ensemble() as servers, socket.socket() as silent:
        first, second, third = servers.servers
        for member in servers.servers:
            member.host = '127.0.0.2'
        silent.bind(('127.0.0.1', second.quorum_port))
        silent.listen()
        change(source, create=['/app'])
        give(source, *servers.servers)
        serve(first, second)
        serve(third)
        first.corral('leader', 'move', str(third.id))
        while select.select([silent], [], [], 0)[0]:
            silent.accept()[0].close()
        first.corral('leader', 'move', str(second.id))
        servers.wait_serving()
        equal(top_znodes(first), ['app'])
        assert not select.select([silent], [], [], 0)[0], 'a delayed election'


def test_import_is_repeated_only_while_it_is_fresh() -> None:
    with history() as source, ensemble() as servers:
        first, second, _ = servers.servers
        change(source, create=['/a'])
        give(source, first, second)
        first.start().wait_log('event=waiting')
        first.kill()
        first.start().wait_until(lambda: 'event=loaded' in first.log_text(
            first.log_start), 'the data', 30)
        assert 'Imported' not in first.log_text(first.log_start)
        first.kill()

        change(source, create=['/b'])
        give(source, first)
        said = capture([CORRALD, first.config_path], 1).stderr
        assert 'start corrald with --import-first' in said, said
        # A failed repetition keeps the earlier import, and is tried again.
        epoch = Path(first.data_dir, 'version-2/currentEpoch')
        epoch.write_text('garbage')
        for _ in range(2):
            equal(first.start().wait_exit(), 1)
            assert 'currentEpoch: the file does not contain a valid epoch' in \
                first.log_text(first.log_start)
        epoch.unlink()
        serve(first, second)
        equal(top_znodes(second), ['a', 'b'])

        first.stop()
        give(source, first)
        later = time.time() + 60
        for path in Path(first.data_dir, 'version-2').iterdir():
            os.utime(path, (later, later))
        equal(first.start().wait_exit(), 1)
        assert 'ZooKeeper has run here more recently' in first.log_text()


def test_repetition_is_retried_after_a_write_error() -> None:
    with history() as source, ensemble() as servers:
        first, second, _ = servers.servers
        give(source, first, second)
        first.start().wait_log('event=waiting')
        first.kill()
        with zkwire.open_session(source.address) as conn:
            conn.must('create', path='/large', data=os.urandom(500000))
        give(source, first)
        first.prefix = ['prlimit', '--fsize=300000']
        equal(first.start().wait_exit(), 1)
        first.prefix = []
        serve(first, second)
        equal(top_znodes(second), ['large'])


def test_restart_wait_applies_once_the_import_has_served() -> None:
    with history() as source, ensemble() as servers:
        members = servers.servers[:2]
        give(source, *members)
        serve(*members)
        for member in members:
            member.kill()
        for member in members:
            member.start()
        members[0].wait_log('restartWaitMs')


def test_imported_sessions_get_extra_time_before_they_expire() -> None:
    """A later session of Corral's with the same timeout expires first."""
    with history() as source, ensemble(
            config='tickTime=500\nsyncLimit=12\n') as servers:
        imported = zkwire.open_session(source.address, timeout=3000)
        imported.must('create', path='/imported', flags=1)
        give(source, *servers.servers)
        serve(*servers.servers)
        leader = servers.leader()
        # One contact with Corral does not cancel the extra time.
        zkwire.open_session(leader.address, timeout=3000,
                            session=imported.session,
                            password=imported.password).close()
        with zkwire.open_session(leader.address, timeout=3000) as conn:
            conn.must('create', path='/own', flags=1)
        wait_for(lambda: 'own' not in top_znodes(leader), 'the first expiry')
        equal(top_znodes(leader), ['imported'])
        wait_for(lambda: not top_znodes(leader), 'the second expiry', 30)


def test_history_begins_with_the_data_of_the_first_leader() -> None:
    with history() as source, ensemble() as servers:
        change(source, create=['/app'])
        give(source, *servers.servers)
        serve(*servers.servers)
        servers.leader().corral('set', '/app', 'changed')
        for member in servers.servers:
            wait_for(lambda: '/app' in capture(
                [CORRAL, '-s', member.hosts, '--auth-file',
                 member.operator_file, 'log', '/app']).stdout, 'the change')
            assert 'event=history_' not in member.log_text(), member


def test_waiting_server_backs_off_from_zookeepers_election_port() -> None:
    """ZooKeeper closes each such connection, and logs a stack trace. The link
    still forms as soon as Corral takes over the port."""
    with history() as source, ensemble() as servers:
        other, _, waiting = servers.servers
        give(source, other, waiting)
        with socket.create_server((other.host, other.election_port)) as port:
            port.settimeout(30)
            waiting.start()
            last = time.monotonic()
            for attempts in range(20):
                port.accept()[0].close()
                if attempts > 0 and time.monotonic() - last > 2:
                    break
                last = time.monotonic()
            else:
                raise AssertionError('the server does not back off')
        serve(other)


def touch_zookeepers_log(member: Member) -> None:
    log, = Path(member.data_dir).glob('version-2/log.*')
    os.utime(log, ns=(0, log.stat().st_mtime_ns + 1000000))


def test_import_is_checked_again_once_the_ports_are_free() -> None:
    with history() as source, ensemble(
            config='electionPortBindRetry=30\n') as servers:
        member = servers.servers[0]
        give(source, member)
        with socket.create_server((member.host, member.election_port)):
            member.start().wait_log('event=listen_failed')
            touch_zookeepers_log(member)
        equal(member.wait_exit(), 1)
        assert 'event=import_outdated' in member.log_text()


def test_import_does_not_vote_after_zookeeper_has_written() -> None:
    """ZooKeeper runs in another container, so the ports do not conflict."""
    with history() as source, ensemble() as servers:
        outdated, other, _ = servers.servers
        change(source, create=['/early'])
        give(source, outdated, other)
        outdated.start().wait_log('event=waiting')
        change(source, create=['/late'])
        give(source, outdated)
        other.start()
        equal(outdated.wait_exit(), 1)
        assert 'event=import_outdated' in outdated.log_text()
        assert 'event=serving' not in other.log_text()
        serve(outdated)
        other.wait_serving()
        equal(top_znodes(other), ['early', 'late'])


def test_discarded_transactions_are_logged() -> None:
    with history() as source, ensemble(5) as servers:
        *voters, same, ahead = servers.servers
        change(source, create=['/app'])
        give(source, *voters, same)
        serve(*voters)
        # The log continues the import, although the leader has a checkpoint.
        servers.leader().corral('create', '/later')
        give(source, ahead)
        log, = Path(ahead.data_dir).glob('version-2/log.*')
        snapshot, = log.parent.glob('snapshot.*')
        kept, = Path(same.data_dir).glob('version-2/snapshot.*')
        end = int(kept.suffix[1:], 16)
        snapshot.unlink()
        shutil.copy(kept, snapshot.with_suffix('.%x' % (end + 2)))
        log.rename(log.with_suffix('.%x' % (end + 3)))
        serve(same, ahead)
        assert 'event=import_' not in same.log_text()
        ahead.wait_log('event=import_discarded after=%#x last=%#x '
                       'zookeeper_logs="%s"' % (end, end + 2, log.parent))


def test_status_reports_a_full_disk_before_the_switchover() -> None:
    with history() as source, ensemble() as servers:
        member = servers.servers[0]
        give(source, member)
        disk = ShimDisk(SHIM, member.data_dir, power=False)
        member.env.update(disk.env)
        member.start().wait_log('event=waiting')
        disk.free_bytes(0)
        wait_for(lambda: 'before you replace another server' in capture(
            [CORRAL, '-s', member.hosts, 'status']).stdout, 'the advice')


def test_zookeepers_writes_after_the_lockout_stop_the_next_start() -> None:
    """An idle ZooKeeper was running on other ports during the switchover."""
    with history() as source, ensemble() as servers:
        give(source, *servers.servers)
        serve(*servers.servers)
        member = servers.followers()[0]
        member.stop()
        files = Path(member.data_dir, 'version-2')
        for path in files.iterdir():
            then = time.time() - (60 if path.name[:6] == 'log.7f' else 90)
            os.utime(path, (then, then))
        member.start().wait_serving()
        member.stop()
        then = time.time() - 30
        os.utime(min(files.glob('log.*')), (then, then))
        equal(member.start().wait_exit(), 1)
        assert 'ZooKeeper has run here more recently' in member.log_text()


def test_failed_lockout_is_reported() -> None:
    with history() as source, ensemble() as servers:
        give(source, *servers.servers)
        member = servers.servers[0]
        Path(member.data_dir, 'version-2',
             'log.7fffffffffffffff.corral-tmp').mkdir()
        serve(*servers.servers)
        said = capture([CORRAL, '-s', servers.hosts, 'status'], 1).stdout
        assert 'ZooKeeper could start' in said, said


def test_new_voter_passes_ruok_behind_proxies_without_servers() -> None:
    """A proxy accepts and closes a connection, as ZooKeeper does, or replies
    with an error."""
    with ensemble() as servers:
        member, other, _ = servers.servers
        with socket.create_server((other.host, other.election_port)) as port:
            port.settimeout(30)
            member.start()
            for reply in [b'', b'HTTP/1.1 503 Unavailable\r\n'] * 5:
                with port.accept()[0] as conn:
                    conn.recv(4096)
                    conn.sendall(reply)
            equal(member.word('ruok'), 'imok')
        serve(*servers.servers[1:])


if __name__ == '__main__':
    named_tests.main(globals())
