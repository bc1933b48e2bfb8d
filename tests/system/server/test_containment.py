#!/usr/bin/env python3
"""Checks that the server tells a busy event loop from a hung one, that it
diagnoses repeated crashes on one transaction, and that the recovery procedures
in docs/operate/recovery.md work. tests/support/poison.c injects the
failures."""

import contextlib
import re
import resource
import shutil
import signal
import tempfile
from pathlib import Path
from typing import Any, Iterator, List, Tuple

from harness import named_tests, zkwire
from harness.checks import equal, wait_for
from harness.corral_server import CorralServer
from harness.ensemble import Ensemble
from harness.notify_socket import Manager
from harness.processes import capture
from harness.programs import CORRAL_DUMP, CORRALD, built_test

POISON = b'x' * 77773  # POISON_SIZE in poison.c
SMALL = 'diskReserve=0\npreAllocSize=1024\n'
# These settings give the watchdog its minimum timeout of five seconds.
WATCHDOG = 'tickTime=1000\nsyncLimit=5\n'


def script_fixture() -> Iterator[None]:
    program = Path(CORRALD).read_bytes()
    if b'GLIBC_' not in program:
        raise named_tests.Skip('poison.so requires glibc')
    if re.search(rb'__[at]san_init', program):
        raise named_tests.Skip('sanitizers do not allow replacing malloc()')
    resource.setrlimit(resource.RLIMIT_CORE, (0, 0))
    yield


def poisoned(failure: str, **more: str) -> Any:
    """Returns the environment in which applying POISON fails."""
    return {'LD_PRELOAD': built_test('poison.so'), 'POISON': failure, **more}


class Kernel:
    """The simulated boot ID and count of out-of-memory kills."""

    def __init__(self, directory: str) -> None:
        self.directory = Path(directory)
        self.boots = 0
        self.reboot(oom_kills=0)

    def reboot(self, oom_kills: int) -> None:
        self.boots += 1
        (self.directory / 'boot_id').write_text('%036d\n' % self.boots)
        self.set_oom_kills(oom_kills)

    def set_oom_kills(self, count: int) -> None:
        (self.directory / 'vmstat').write_text(
            'pgfault 7\noom_kill %d\nnuma_hit 9\n' % count)


@contextlib.contextmanager
def standalone(failure: str, **more: str) -> Iterator[Tuple[Any, Kernel]]:
    with tempfile.TemporaryDirectory() as proc:
        kernel = Kernel(proc)
        env = poisoned(failure, POISON_PROC=proc, **more)
        with CorralServer(SMALL + WATCHDOG, env=env) as server:
            yield server, kernel


def send_poison(server: Any, path: str = '/poison') -> int:
    """Sends the failing write and returns its zxid. Does not await a reply."""
    conn = zkwire.open_session(server.address)
    zxid = conn.ask('create', path=path, data=b'').zxid
    conn.send_request(conn.next_xid(), 'setData', path=path, data=POISON,
                      version=-1)
    # Keep the connection open until the server has read the request.
    server.poison_conn = conn
    return int(zxid) + 1


def crash_at_startup(server: Any, number: int) -> None:
    server.start(wait=False)
    equal(server.wait_exit(60), -number)


def diagnoses(server: Any) -> List[Tuple[int, int, str]]:
    """Returns the zxid, count and cause of each crash_loop event."""
    return [(int(zxid, 16), int(count), cause)
            for zxid, count, cause in re.findall(
                r'level=error event=crash_loop zxid=(\w+) crashes=(\d+) '
                r'cause=(\w+) .*--quarantine.*corral restore.*'
                r'troubleshooting.md"$', server.log_text(), re.M)]


def record_is_mapped(server: Any) -> bool:
    return 'crash.record' in Path('/proc/%d/maps' % server.pid).read_text()


def test_repeated_crashes_are_diagnosed() -> None:
    for failure, number, cause in (('check', signal.SIGABRT, 'abort'),
                                   ('segv', signal.SIGSEGV, 'fault'),
                                   ('overflow', signal.SIGSEGV, 'fault')):
        with standalone(failure) as (server, _):
            assert not record_is_mapped(server)
            zxid = send_poison(server)
            equal(server.wait_exit(), -number)
            crash_at_startup(server, number)
            equal(diagnoses(server), [])
            crash_at_startup(server, number)
            equal(diagnoses(server), [(zxid, 2, cause)])
            equal('event=check_failed' in server.log_text(),
                  failure == 'check')
            # A release that can apply the transaction resolves the problem.
            server.env['POISON'] = ''
            server.start()
            server.kill()
            server.start()
            equal(diagnoses(server), [(zxid, 2, cause), (zxid, 3, cause)])
            equal(server.corral('get', '/poison').strip(), POISON.decode())


def test_crashes_on_different_transactions_do_not_count_as_a_crash_loop(
) -> None:
    with standalone('check') as (server, _):
        zxid = send_poison(server)
        equal(server.wait_exit(), -signal.SIGABRT)
        # Attribute the first crash to the following transaction instead.
        with open(server.data_dir + '/crash.record', 'r+b') as record:
            record.seek(96)
            equal(record.read(8), zxid.to_bytes(8, 'big'))
            record.seek(96)
            record.write((zxid + 1).to_bytes(8, 'big'))
        for _ in range(2):
            crash_at_startup(server, signal.SIGABRT)
        equal(diagnoses(server), [])
        crash_at_startup(server, signal.SIGABRT)
        equal(diagnoses(server), [(zxid, 2, 'abort')])


def test_out_of_memory_kills_are_diagnosed() -> None:
    with standalone('kill') as (server, kernel):
        zxid = send_poison(server)
        equal(server.wait_exit(), -signal.SIGKILL)
        for kills in 1, 2:
            equal(diagnoses(server), [])
            kernel.set_oom_kills(kills)
            crash_at_startup(server, signal.SIGKILL)
        equal(diagnoses(server), [(zxid, 2, 'out_of_memory')])
        assert 'more memory' in server.log_text()


def test_sigkill_and_power_failures_are_not_diagnosed() -> None:
    """Each run ends in the middle of the same transaction."""
    with standalone('kill') as (server, kernel):
        send_poison(server)
        equal(server.wait_exit(), -signal.SIGKILL)
        for _ in range(3):
            crash_at_startup(server, signal.SIGKILL)
        for kills in 1, 2, 3:
            kernel.reboot(kills)
            crash_at_startup(server, signal.SIGKILL)
        equal(diagnoses(server), [])


def test_crashes_in_other_threads_are_not_diagnosed() -> None:
    """Another thread aborts in the middle of the same transaction, while the
    kernel keeps killing other processes for lack of memory."""
    with standalone('thread') as (server, kernel):
        send_poison(server)
        equal(server.wait_exit(), -signal.SIGABRT)
        for kills in 1, 2, 3:
            kernel.set_oom_kills(kills)
            crash_at_startup(server, signal.SIGABRT)
        equal(diagnoses(server), [])


def test_unusable_crash_record_does_not_prevent_startup() -> None:
    for disk, warning in (('full', 'No space left'), ('sigbus', None),
                          ('read-only', 'Read-only file system')):
        with standalone('', POISON_DISK=disk) as (server, _):
            server.corral('create', '/a', 'value')
            server.kill()
            server.start()  # The replay stores to the marker.
            equal(server.corral('get', '/a').strip(), 'value')
            equal(server.stop(), 0)
            found = re.search('event=crash_record_failed.*', server.log_text())
            assert found and warning in found[0] if warning else not found


def test_invalid_crash_records_are_ignored() -> None:
    with standalone('check') as (server, _):
        send_poison(server)
        server.wait_exit()
        crash_at_startup(server, signal.SIGABRT)
        path = Path(server.data_dir, 'crash.record')
        valid = path.read_bytes()
        foreign = b'This file belongs to somebody else.\n'
        for contents in (b'', bytes(128), valid[:20],
                         valid[:11] + b'\2' + valid[12:],
                         valid[:43] + b'\7' + valid[44:], foreign):
            path.write_bytes(contents)
            crash_at_startup(server, signal.SIGABRT)
            equal(path.read_bytes() == foreign, contents == foreign)
        equal(diagnoses(server), [])
        path.write_bytes(valid)
        crash_at_startup(server, signal.SIGABRT)
        equal(len(diagnoses(server)), 1)


def wait_for_new_keepalive(manager: Manager) -> None:
    """Discards the queued messages, and waits for a new keep-alive."""
    with contextlib.suppress(BlockingIOError):
        manager.socket.setblocking(False)
        while manager.socket.recv(4096):
            pass
    manager.wait_for('WATCHDOG=1')


def test_busy_event_loop_is_not_reported_as_stalled() -> None:
    """One step takes eight seconds, and does counted work throughout."""
    with Manager(watchdog_us=30000000) as manager, \
            standalone('slow', **manager.env) as (server, _):
        conn = zkwire.open_session(server.address)
        paths = ['/%d' % i for i in range(13)]
        for path in paths:
            conn.must('create', path=path, data=b'')
        conn.send_request(conn.next_xid(), 'multi', ops=[
            ('setData', {'path': path, 'data': POISON, 'version': -1})
            for path in paths])
        server.wait_log('event=busy what=loop ms=5000 state=working', 60)
        wait_for_new_keepalive(manager)
        equal(server.corral('get', paths[-1]).strip(), POISON.decode())
        assert 'event=stalled' not in server.log_text()


def test_a_hung_standalone_server_keeps_running() -> None:
    with Manager(watchdog_us=30000000) as manager, \
            standalone('block', **manager.env) as (server, _):
        zxid = send_poison(server)
        stalled = 'event=stalled what=loop ms=5000 state=blocked'
        server.wait_log(stalled, 60)
        for _ in range(2):
            wait_for_new_keepalive(manager)
        # The hang is recorded, no matter which signal ends the process.
        equal(server.signal(signal.SIGABRT), -signal.SIGABRT)
        server.start(wait=False)
        wait_for(lambda: server.log_text().count(stalled) >= 2, 'a hang', 60)
        server.kill()
        server.env['POISON'] = ''
        server.start()
        equal(diagnoses(server), [(zxid, 2, 'hang')])


def crash_one_follower(ensemble: Any, failure: str, number: int) -> Any:
    """Makes a follower crash until it logs the diagnosis. The first crash has
    the given failure and signal. Returns the follower."""
    victim = ensemble.followers()[0]
    victim.stop()
    victim.env = poisoned(failure)
    victim.start()
    victim.wait_serving()
    zxid = send_poison(ensemble.leader())
    equal(victim.wait_exit(60), -number)
    victim.env = poisoned('segv')
    for _ in range(2):
        victim.start()
        equal(victim.wait_exit(60), -signal.SIGSEGV)
    equal(diagnoses(victim), [(zxid, 2, 'fault')])
    # Overwrite the value, because loading it from a snapshot would also
    # trigger the injected failure.
    ensemble.leader().corral('set', '/poison', 'harmless')
    return victim


def check_recovered(victim: Any) -> None:
    victim.start()
    victim.wait_serving()
    equal(victim.corral('get', '/poison').strip(), 'harmless')


def test_quarantine_recovers_a_crash_looping_follower() -> None:
    with Ensemble(servers=3, config=SMALL + WATCHDOG).running() as ensemble:
        victim = crash_one_follower(ensemble, 'block', signal.SIGABRT)
        assert 'level=error event=stalled what=loop ms=5000 state=blocked' \
            in victim.log_text()
        # The leader still has its whole log, including the transaction.
        leader = ensemble.leader()
        checkpoints = int(leader.metrics()['zk_checkpoints'])
        leader.corral('create', '/later')
        wait_for(lambda: int(leader.metrics()['zk_checkpoints']) > checkpoints,
                 'a checkpoint')
        assert list(Path(leader.data_dir).glob('log.1.*'))

        capture([CORRALD, '--quarantine', victim.config_path], 0)
        # Free the space, as the command suggests for a small disk.
        left = Path(victim.data_dir, 'left.1')
        shutil.rmtree(left)
        left.mkdir()
        check_recovered(victim)
        equal(len(diagnoses(victim)), 1)


def test_backup_recovers_an_ensemble_in_a_crash_loop() -> None:
    """No server can apply the transaction, so a backup is restored."""
    with Ensemble(servers=3, config=SMALL,
                  env=poisoned('check')).running() as ensemble:
        backup = ensemble.directory + '/backup'
        leader = ensemble.leader()
        leader.corral('create', '/saved', 'value')
        leader.corral('backup', backup)
        zxid = send_poison(leader)

        def supervise() -> Any:
            for server in ensemble.servers:
                if not server.alive():
                    server.start()
            return [s for s in ensemble.servers if diagnoses(s)]

        crashed = wait_for(supervise, 'a diagnosis', 60)[0]
        equal(diagnoses(crashed)[0], (zxid, 2, 'abort'))
        for server in ensemble.servers:
            server.kill()
        capture([CORRAL_DUMP, '--verify', crashed.data_dir], 0)
        assert '/poison' in capture(
            [CORRAL_DUMP, '--only', 'log', '--no-data', '--from', hex(zxid),
             '--to', hex(zxid), crashed.data_dir], 0).stdout

        for server in ensemble.servers:
            shutil.move(server.data_dir, server.data_dir + '.crashed')
            Path(server.log_path).unlink()
        ensemble.start()  # Each server gets a new directory and myid file.
        ensemble.wait_serving()
        ensemble.leader().corral('restore', '--yes', '--min-zxid', hex(zxid),
                                 backup)
        for server in ensemble.servers:
            server.wait_serving()
            equal(server.corral('get', '/saved').strip(), 'value')
            equal(diagnoses(server), [])
        conn = zkwire.open_session(ensemble.leader().address)
        assert conn.ask('create', path='/poison', data=b'').zxid > zxid


if __name__ == '__main__':
    named_tests.main(globals())
