#!/usr/bin/env python3
"""A redacted value disappears from every file of every server without further
writes, and stays hidden if the list of redactions is corrupted."""

import contextlib
import os
import pathlib
import time
from typing import Any, List

from harness import history_wire as h, named_tests, releases
from harness.checks import equal, wait_for
from harness.corral_cli import Cli
from harness.corral_server import CorralServer
from harness.ensemble import Ensemble, NamedPorts
from harness.fenced import SUPER, SUPER_CONFIG

# The cleanup starts 30 checkpoint intervals after a redaction.
SLOW = SUPER_CONFIG + 'preAllocSize=1024\ndiskReserve=0\n'
FAST = SLOW + 'checkpointMs=30\n'
# Random data cannot be compressed, so a search would find it even in an index.
SECRET = os.urandom(24).hex().encode()


def root(server: Any) -> Cli:
    return Cli(server.hosts, CORRAL_AUTH='digest:' + SUPER)


def files_with_secret(server: Any) -> List[str]:
    """Returns the files that contain the secret or were renamed meanwhile."""
    found = []
    for directory, _, names in os.walk(server.data_dir):
        for name in names:
            path = pathlib.Path(directory, name)
            with contextlib.suppress(FileNotFoundError):
                if path.is_socket() or SECRET not in path.read_bytes():
                    continue
            found.append(str(path.relative_to(server.data_dir)))
    return found


def wait_until_erased(server: Any) -> None:
    # Search twice, because a file can move to a directory that was searched.
    wait_for(lambda: not files_with_secret(server)
             and not files_with_secret(server), 'the secret to be erased')


def values(server: Any, path: str) -> List[Any]:
    """Returns the values in the history, oldest first. None is redacted."""
    with h.Wire(server.address, SUPER) as wire:
        wire.must('sync', path='/')
        page = wire.query(h.LOG, path, options=h.VALUES)
        equal(page['outcome'], h.ANSWERED)
        return [entry['data'] for entry in reversed(page['entries'])
                if entry['kind'] != h.GAP]


def write_secret(server: Any) -> None:
    """Also adds enough other data that no ordinary merge becomes due."""
    with h.Wire(server.address) as wire:
        wire.must('create', path='/key', data=SECRET)
        wire.must('create', path='/other', data=b'kept' * 10000)


def assert_secret_in_log_and_checkpoint(server: Any) -> None:
    found = files_with_secret(server)
    for prefix in 'log.', 'checkpoint':
        assert any(name.startswith(prefix) for name in found), found


def test_secret_leaves_all_files_of_an_idle_ensemble() -> None:
    with Ensemble(3, config=FAST) as ensemble:
        ensemble.servers[0].config += 'historyBytes=0\n'
        ensemble.start().wait_serving()
        write_secret(ensemble.leader())
        for member in ensemble.servers:
            # A backup writes the checkpoint to disk.
            root(member)('backup', ensemble.directory + '/backup')
            assert_secret_in_log_and_checkpoint(member)
        _, asked, stopped = ensemble.servers
        root(asked)('set', '/key', 'public')
        for member in asked, stopped:
            equal(values(member, '/key'), [SECRET, b'public'])
        stopped.stop()
        asked.wait_serving()
        root(asked).result('log', '--redact', '/key')
        for member in ensemble.servers[:2]:
            wait_until_erased(member)
        stopped.start().wait_serving()
        wait_until_erased(stopped)
        equal(values(asked, '/key'), [None, b'public'])
        equal(values(asked, '/other'), [b'kept' * 10000])
        for member in ensemble.servers:
            member.kill()
        ensemble.start().wait_serving()
        for member in ensemble.servers:
            equal(root(member)('get', '/key'), 'public')


def test_a_crash_does_not_cancel_a_pending_cleanup() -> None:
    with CorralServer(SLOW) as server:
        write_secret(server)
        root(server)('backup', server.data_dir + '/backup')
        os.unlink(server.data_dir + '/backup')
        root(server)('delete', '/key')
        assert 'yet to be removed' in root(server)('log', '--redact', '/key')
        server.kill()
        assert_secret_in_log_and_checkpoint(server)
        server.config = FAST
        wait_until_erased(server.start())
        assert 'yet to be' not in root(server)('log', '--redact', '/key')


def test_a_series_of_redactions_shares_its_cleanups() -> None:
    with CorralServer(FAST + 'forceSync=no\n') as server:
        with h.Wire(server.address, SUPER) as wire:
            for i in range(200):
                wire.must('create', path='/key%d' % i, data=SECRET)
                wire.must('delete', path='/key%d' % i)
                equal(wire.page(h.FORGET, '/key%d' % i)['error'], 0)
        wait_until_erased(server)
        segments = list(pathlib.Path(server.data_dir).glob('history/log.*'))
        assert 1 <= len(segments) <= 40, segments


def test_cleanup_stops_after_a_merge_of_several_rounds() -> None:
    config = FAST + 'forceSync=no\n4lw.commands.whitelist=*\n'
    with CorralServer(config) as server:
        write_secret(server)
        with h.Wire(server.address, SUPER) as wire:
            # One round merges 16 MB.
            for i in range(36):
                wire.must('create', path='/big%d' % i, data=bytes(1000000))
            wire.must('delete', path='/key')
        root(server).result('log', '--redact', '/key')
        wait_until_erased(server)

        def is_idle() -> bool:
            before = server.metrics()['zk_checkpoints']
            time.sleep(0.6)  # 20 checkpoint intervals
            return bool(server.metrics()['zk_checkpoints'] == before)

        wait_for(is_idle, 'the checkpoints to stop')
        assert 'redaction_postponed' not in server.log_text()


def test_the_previous_release_opens_a_log_without_records() -> None:
    released = releases.program(releases.BASELINE)
    with NamedPorts(2, config=FAST).running() as ensemble:
        write_secret(ensemble.leader())
        root(ensemble)('set', '/key', 'public')
        root(ensemble)('log', '--redact', '/key')
        for member in ensemble.servers:
            wait_until_erased(member)
        for member in ensemble.servers:
            member.kill()
            member.binary = released
        ensemble.start().wait_serving()
        equal(root(ensemble)('get', '/key'), 'public')


def test_corrupt_list_of_redactions_is_rebuilt() -> None:
    with CorralServer(SLOW) as server:
        history = pathlib.Path(server.data_dir, 'history')
        marker = history / 'corral-forgotten.replicated'
        write_secret(server)
        root(server)('set', '/key', 'public')
        root(server)('log', '--redact', '/key')
        wait_for(marker.exists, 'the list to be marked as replicated')
        for contents in b'garbage', b'':
            server.stop()
            (history / 'forgotten').write_bytes(contents)
            server.start()
            wait_for(lambda: root(server).result('log', '/key')[0] == 0,
                     'the history to resume')
            equal(values(server, '/key'), [None, b'public'])
        equal(values(server.restart(), '/key'), [None, b'public'])


def test_status_shows_the_whole_remedy_for_a_corrupt_list() -> None:
    with CorralServer(SLOW) as server:
        write_secret(server)
        server.stop()
        path = pathlib.Path(server.data_dir, 'history', 'forgotten')
        path.unlink(missing_ok=True)
        path.write_bytes(b'garbage')
        server.start()
        with h.Wire(server.address, SUPER) as wire:
            reason = wire.page(h.LOG, '/key')['reason'].decode()
        assert 'is corrupt' in reason, reason
        wait_for(lambda: 'is corrupt' in root(server)('status'), 'the status')
        status = ' '.join(root(server)('status').split())
        assert reason in status, status


if __name__ == '__main__':
    named_tests.main(globals())
