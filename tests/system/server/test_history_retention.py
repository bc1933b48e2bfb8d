#!/usr/bin/env python3
"""The history deletes only its own files, oldest first, logs what it deletes,
and gives its disk space up before a write fails."""

import contextlib
import errno
import glob
import os
import re
import subprocess
import tempfile
from pathlib import Path
from typing import Any, Dict, List

from harness import history_wire as h, named_tests, processes
from harness.checks import equal, wait_for
from harness.corral_cli import Cli
from harness.corral_server import CorralServer

MB = 1 << 20


class SmallDiskServer(CorralServer):
    """A server whose data directory is a private tmpfs."""

    def __init__(self, megabytes: int, config: str) -> None:
        if subprocess.run(['unshare', '--mount', 'true'],
                          check=False).returncode != 0:
            raise named_tests.Skip('mounting a tmpfs requires root')
        self.megabytes = megabytes
        super().__init__(config)

    def command(self) -> List[str]:
        os.makedirs(self.data_dir, exist_ok=True)
        return ['unshare', '--mount', 'sh', '-c',
                'mount -t tmpfs -o size=%dm none "$0" && exec "$@"' %
                self.megabytes, self.data_dir, *super().command()]

    def disk(self) -> str:
        return '/proc/%d/root%s' % (self.pid, self.data_dir)

    def free_bytes(self) -> int:
        status = os.statvfs(self.disk())
        return status.f_bavail * status.f_frsize

    def fill_disk(self, spare_bytes: int) -> bool:
        """Returns false if the server took some of the space meanwhile."""
        with open(self.disk() + '/other', 'wb') as other:
            try:
                os.posix_fallocate(other.fileno(), 0,
                                   self.free_bytes() - spare_bytes)
            except OSError as error:
                assert error.errno == errno.ENOSPC, error
                return False
        return True

    def log_bytes(self) -> int:
        """Returns the size of the log, without the history's segments."""
        total = 0
        for path in glob.glob(self.disk() + '/log.*'):
            with contextlib.suppress(FileNotFoundError):
                total += os.path.getsize(path)
        return total


def overwrite(wire: h.Wire, path: str, megabytes: int) -> int:
    """Writes to one znode, and returns the last zxid."""
    for _ in range(megabytes):
        replies = wire.each([('setData', {'path': path,
                                          'data': bytes(MB // 16)})] * 16)
        equal({reply.err for reply in replies}, {0})
    return replies[-1].zxid


def chapters(wire: h.Wire) -> List[Dict[str, Any]]:
    return list(wire.page(h.CHAPTERS, '/')['chapters'])


def test_foreign_files_survive_every_kind_of_cleanup() -> None:
    names = ['notes', '1/notes', '2/head', '3/index/LOG', '3/report.pdf',
             'new/notes', 'log.2025.12', 'rewritten', '4/index']
    with CorralServer('historyBytes=2M\npreAllocSize=256\nforceSync=no\n',
                      start=False) as server:
        history = server.data_dir + '/history/'
        for name in names:
            os.makedirs(os.path.dirname(history + name), exist_ok=True)
            Path(history + name).write_text(name.ljust(100))
        with h.Wire(server.start().address) as wire:
            wire.must('create', path='/a')
            wait_for(lambda: overwrite(wire, '/a', 1) and
                     'event=history_dropped' in server.log_text(), 'a drop')
            equal(wire.page(h.LOG, '/a', limit=1)['outcome'], h.ANSWERED)
        server.config += 'historyBytes=0\n'
        server.restart()
        equal(sorted(os.path.relpath(os.path.join(top, name), history)
                     for top, _, files in os.walk(history) for name in files),
              sorted(names))
        assert 'reason="the history is disabled (historyBytes=0)"' in \
            server.log_text()


def test_an_unrelated_file_named_history_is_not_deleted() -> None:
    with CorralServer(start=False) as server:
        os.mkdir(server.data_dir)
        Path(server.data_dir + '/history').write_text('ls -l\n')
        with h.Wire(server.start().address) as wire:
            equal(wire.page(h.LOG, '/')['outcome'], h.OFF)
        equal(os.path.getsize(server.data_dir + '/history'), 6)


def test_write_burst_drops_only_the_oldest_history() -> None:
    with CorralServer('historyBytes=16M\npreAllocSize=1024\n') as server, \
            h.Wire(server.address) as wire:
        wire.must('create', path='/a')
        chapters(wire)
        overwrite(wire, '/a', 42)
        zxid = overwrite(wire, '/a', 1)
        overwrite(wire, '/a', 5)
        server.wait_log('exceeds historyBytes')
        assert re.search(r'event=history_dropped chapter=\S+/history/1 '
                         r'first=0x0 last=0x\w+ reason=', server.log_text())
        equal(wire.page(h.STATE, '/a', zxid=zxid)['outcome'], h.ANSWERED)


def write_history_with_large_index(wire: h.Wire) -> int:
    """Long random paths make the index much larger than the estimate. Returns
    the zxid at which /a had its first value."""
    zxid = wire.must('create', path='/a', data=b'first').zxid
    chapters(wire)
    overwrite(wire, '/a', 3)
    paths = ['/' + os.urandom(1500).hex() for _ in range(50)]
    wire.each([('create', {'path': path}) for path in paths])
    for _ in range(50):
        wire.each([('setData', {'path': path}) for path in paths])
    return zxid


def search_all_chapters(wire: h.Wire) -> int:
    return int(wire.query(h.LOG, '/', depth=h.ALL,
                          options=h.ONLY_DELETED)['outcome'])


def expect_first_value(server: CorralServer, wire: h.Wire, zxid: int) -> None:
    page = wire.page(h.STATE, '/a', zxid=zxid, options=h.VALUES)
    equal([entry['data'] for entry in page['entries']], [b'first'])
    assert 'history_dropped' not in server.log_text()


def test_indexes_that_exceed_the_size_limit_delete_no_history() -> None:
    config = 'historyBytes=20M\npreAllocSize=1024\n4lw.commands.whitelist=*\n'
    with CorralServer(config + h.READS_PAST) as server, \
            h.Wire(server.address) as wire:
        zxid = write_history_with_large_index(wire)
        equal(search_all_chapters(wire), h.ANSWERED)
        wait_for(lambda: 'history_dropped' in server.log_text() or
                 int(server.metrics()['zk_corral_history_bytes']) > 20 * MB,
                 'the indexes to be measured')
        expect_first_value(server, wire, zxid)


def check_indexes_are_deleted_first(subscribed: bool) -> None:
    config = 'historyBytes=1G\ndiskReserve=8M\npreAllocSize=1024\n'
    with SmallDiskServer(160, config + h.READS_PAST) as server, \
            h.Wire(server.address) as wire:
        zxid = write_history_with_large_index(wire)
        equal(search_all_chapters(wire), h.ANSWERED)
        if subscribed:
            equal(len(chapters(wire)), 1)
            page = wire.query(h.CHANGES, '/a', options=h.WATCH)
            assert page['notes'] & h.WATCHING, page
            wire.must('create', path='/unwatched')

        def fill_until_eviction() -> bool:
            """The history leaves 39 MB free. Fills the disk in small steps,
            because compactions and checkpoints may still free some space."""
            excess = server.free_bytes() - 38 * MB
            if 'disk space for the index' in server.log_text():
                return True
            with open(server.disk() + '/other', 'ab') as other:
                other.write(bytes(max(0, min(excess, MB))))
            return False

        wait_for(lambda: server.fill_disk(48 * MB), 'the disk to fill up')
        wait_for(fill_until_eviction, 'the deletion of an index')
        wire.must('create', path='/written')
        os.remove(server.disk() + '/other')
        wait_for(lambda: search_all_chapters(wire) == h.ANSWERED, 'a reply')
        expect_first_value(server, wire, zxid)


def test_indexes_are_deleted_first_if_disk_space_is_low() -> None:
    check_indexes_are_deleted_first(subscribed=False)


def test_the_index_of_the_feed_does_not_cost_the_only_chapter() -> None:
    check_indexes_are_deleted_first(subscribed=True)


def deleted_segment_sizes(server: CorralServer) -> List[int]:
    sizes = []
    for path in glob.glob('/proc/%d/fd/*' % server.pid):
        with contextlib.suppress(FileNotFoundError):
            if re.search(r'/log\.\d.* \(deleted\)', os.readlink(path)):
                sizes.append(os.path.getsize(path))
    return sizes


def test_segments_are_freed_gradually_unless_they_are_being_read() -> None:
    with CorralServer('historyBytes=16M\npreAllocSize=8192\n') as server, \
            h.Wire(server.address) as wire:
        kind, blocks, size = processes.capture(
            ['stat', '-fc', '%T %a %S', server.data_dir]).stdout.rsplit(' ', 2)
        if kind not in ('ext2/ext3', 'xfs') or \
                int(blocks) * int(size) < 2048 * MB:
            raise named_tests.Skip('this requires 2 GiB on ext4 or XFS')
        wire.must('create', path='/a')
        overwrite(wire, '/a', 7)
        segment, = glob.glob(server.data_dir + '/log.[0-9]*')
        with open(segment, 'rb') as backup:
            contents = backup.read(7 * MB)
            wait_for(lambda: overwrite(wire, '/a', 1) and
                     os.fstat(backup.fileno()).st_nlink == 0, 'a deletion', 60)
            wait_for(lambda: wire.must('setData', path='/a',
                                       data=bytes(MB // 4)) and
                     {2 * MB, 4 * MB, 6 * MB} &
                     set(deleted_segment_sizes(server)), 'a truncation', 60)
            wait_for(lambda: len(deleted_segment_sizes(server)) <= 1,
                     'the files without a reader to be closed', 60)
            assert os.pread(backup.fileno(), 7 * MB, 0) == contents
        wait_for(lambda: not deleted_segment_sizes(server),
                 'the last deleted file to be closed', 60)
        equal(server.stop(), 0)


def test_temporarily_oversized_tree_does_not_erase_the_history() -> None:
    with CorralServer('historyBytes=4M\nforceSync=no\n' +
                      h.READS_PAST) as server, h.Wire(server.address) as wire:
        zxid = wire.must('create', path='/a', data=b'old').zxid
        wire.must('setData', path='/a', data=b'new')
        for i in range(3):
            wire.must('create', path='/%d' % i, data=bytes(800000))
        server.wait_log('history_paused')
        for i in range(3):
            wire.must('delete', path='/%d' % i)
        server.wait_log('history_resumed')
        page = wire.page(h.STATE, '/a', zxid=zxid, options=h.VALUES)
        equal([entry['data'] for entry in page['entries']], [b'old'])


def test_history_shrinks_when_another_program_fills_the_disk() -> None:
    config = 'historyBytes=1G\ndiskReserve=2M\npreAllocSize=1024\n'
    with SmallDiskServer(96, config) as server, h.Wire(server.address) as wire:
        wire.must('create', path='/a')
        chapters(wire)
        overwrite(wire, '/a', 56)
        zxid = overwrite(wire, '/a', 1)
        overwrite(wire, '/a', 3)
        wait_for(lambda: len(chapters(wire)) > 3, 'several chapters')
        wait_for(lambda: server.fill_disk(MB // 4), 'the disk to be full')
        overwrite(wire, '/a', 4)
        equal(wire.page(h.STATE, '/a', zxid=zxid)['outcome'], h.ANSWERED)
        assert re.search('history_dropped.*not enough free disk space',
                         server.log_text())
        assert 'history_gap' not in server.log_text()


def overwrite_in_step(server: SmallDiskServer, wire: h.Wire,
                      megabytes: int) -> None:
    """Waits for the checkpoints. If they fall behind on a busy machine, the
    log alone fills such a small disk, with or without a history."""
    for _ in range(megabytes):
        overwrite(wire, '/a', 1)
        wait_for(lambda: server.log_bytes() <= server.megabytes * MB // 4,
                 'a checkpoint')


def test_history_does_not_cause_write_failures_on_small_disks() -> None:
    config = 'historyBytes=1G\ndiskReserve=1M\npreAllocSize=1024\n'
    for megabytes in 16, 32, 64:
        with SmallDiskServer(megabytes, config) as server, \
                h.Wire(server.address) as wire:
            wire.must('create', path='/a')
            overwrite_in_step(server, wire, megabytes)
            replies = wire.each([
                ('create', {'path': '/%d' % i, 'data': bytes(MB // 16)})
                for i in range(2 * megabytes)])
            equal({reply.err for reply in replies}, {0})
            overwrite_in_step(server, wire, megabytes // 2)


def test_archived_segments_give_up_their_preallocated_space() -> None:
    """The archiver reads the unused space of a segment into the page cache,
    where it looks like data."""
    with tempfile.TemporaryDirectory() as archive, \
            CorralServer('archiveSeconds=1\narchiveDir=%s\n'
                         'preAllocSize=16384\n' % archive) as server, \
            h.Wire(server.address) as wire:
        kind = subprocess.check_output(['stat', '-fc%T', server.data_dir])
        if kind.strip() == b'tmpfs':
            raise named_tests.Skip('tmpfs cannot drop cached pages')

        def has_small_segment() -> bool:
            wire.must('setData', path='/', data=b'x')
            chapters(wire)
            return any(os.path.getsize(path) < 8 * MB for path in
                       glob.glob(server.data_dir + '/history/log.*'))

        wait_for(has_small_segment, 'a truncated segment', 30)


def test_missing_hard_link_support_is_reported() -> None:
    with tempfile.TemporaryDirectory(dir='/dev/shm') as elsewhere, \
            CorralServer(start=False) as server:
        log_dir = server.directory + '/log'
        os.mkdir(log_dir)
        if os.stat(log_dir).st_dev == os.stat(elsewhere).st_dev:
            raise named_tests.Skip('needs two different file systems')
        os.symlink(elsewhere, log_dir + '/history')
        server.config = 'dataLogDir=%s\n' % log_dir
        server.start()
        reason = 'the file system of dataLogDir does not support hard links'
        server.wait_log('history_paused reason="%s"' % reason, 5)
        wait_for(lambda: reason in Cli(server.hosts)('status'), 'the status')


if __name__ == '__main__':
    named_tests.main(globals())
