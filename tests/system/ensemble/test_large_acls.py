#!/usr/bin/env python3
"""A checkpoint stores each large ACL once, and the ACL still reaches backups,
the history and other servers.

With LONG=yes, one server runs the baseline release."""

import os
from pathlib import Path

from harness import history_wire as h, named_tests, releases
from harness.checks import equal, wait_for
from harness.corral_server import CorralServer
from harness.ensemble import Ensemble, Member
from harness.fenced import SUPER, SUPER_CONFIG
from harness.frozen import disk_format
from harness.processes import capture
from harness.programs import CORRAL_DUMP
from harness.server_process import ServerProcess

CONFIG = SUPER_CONFIG + 'forceSync=no\ncheckpointMs=20\n'
ACL = [(31, b'digest', b'user%04d:%s=' % (n, b'A' * 27))
       for n in range(400)] + [(31, b'world', b'anyone')]
ACL_BYTES = 20000
PARENTS = [b'/p%02d' % n for n in range(50)]


def create_parents(server: ServerProcess) -> None:
    """Creates znodes that share ACL, and changes them all by closing a
    session. Then takes a backup, which waits for a checkpoint."""
    with h.Wire(server.address) as wire:
        for path in PARENTS:
            wire.must('create', path=path, data=path, acl=ACL)
            wire.must('create', path=path + b'/e', flags=1)
    server.corral('backup', os.path.join(server.data_dir, '..', 'backup'))


def checkpoint_bytes(data_dir: str) -> int:
    return sum(path.stat().st_size
               for path in Path(data_dir).glob('checkpoint*/*'))


def expect_acls(server: ServerProcess) -> None:
    with h.Wire(server.address, SUPER) as wire:
        wire.must('sync', path='/')
        for path in PARENTS:
            equal(wire.must('getACL', path=path).body['acl'], ACL)


def expect_history(server: ServerProcess, zxid: int) -> None:
    """Checks a path index, and then the full index."""
    with h.Wire(server.address, SUPER) as wire:
        for path, depth, count in (PARENTS[1], 0, 1), (b'/', h.ALL, 50):
            page = wire.query(h.STATE, path.decode(), zxid=zxid, depth=depth,
                              options=h.VALUES | h.EXACT_ACLS)
            entries = [e for e in page['entries'] if e['path'] in PARENTS]
            equal(len(entries), count)
            for entry in entries:
                redacted = entry['path'] == PARENTS[0]
                equal(entry['acl'], ACL)
                equal(entry['data'], None if redacted else entry['path'])
                equal(bool(entry['flags'] & h.FORGOTTEN), redacted)


def test_a_checkpoint_stores_the_acl_once() -> None:
    with CorralServer(CONFIG) as server:
        create_parents(server)
        equal(server.stop(), 0)
        assert checkpoint_bytes(server.data_dir) < 2 * ACL_BYTES
        equal(disk_format(server.data_dir), 4)
        capture([CORRAL_DUMP, '--verify', server.data_dir], 0)
        dump = capture([CORRAL_DUMP, '--only', 'checkpoint',
                        server.data_dir], 0)
        equal(dump.stdout.count(':*:'), 400 * len(PARENTS))
        expect_acls(server.start())
        server.corral('restore', '--yes', server.directory + '/backup')
        expect_acls(server)


def test_a_restore_leaves_no_stale_acl_records_in_the_checkpoint() -> None:
    """After a restore, ACL gets the first ID instead of the second. The old
    record would be a duplicate, which is corruption."""
    with CorralServer(CONFIG) as server:
        backup = server.directory + '/backup'
        with h.Wire(server.address) as wire:
            wire.must('create', path=b'/first', acl=ACL[1:])
            server.corral('backup', backup + '.first')
            create_parents(server)
            wire.must('delete', path=b'/first')
        server.corral('backup', backup + '.second')
        server.corral('restore', '--yes', backup + '.second')
        with h.Wire(server.address) as wire:
            wire.must('setData', path=PARENTS[0], data=b'')
        server.corral('backup', backup + '.third')
        equal(server.stop(), 0)
        expect_acls(server.start())


def test_a_kazoo_contender_does_not_rewrite_a_large_acl() -> None:
    with CorralServer(CONFIG) as server, h.Wire(server.address) as wire:
        for path, acl, aversion in ('/a', ACL, 0), ('/b', ACL[-100:], 10 ** 9):
            wire.must('createContainer', path=path, flags=4, acl=acl)
            for _ in range(2):  # The second request waits for any mark.
                wire.must('create', path=path + '/x__lock__', flags=3)
            equal(wire.must('exists', path=path).body['stat']['aversion'],
                  aversion)


def resynchronize(member: Member) -> None:
    logged = len(member.log_text())
    member.wipe()
    member.start().wait_serving()
    assert 'event=copy_taken' in member.log_text()[logged:]
    expect_acls(member)


def test_large_acls_survive_snapshots_redaction_and_a_rollback() -> None:
    with Ensemble(3, config=CONFIG).running() as ensemble:
        leader, (new, old) = ensemble.leader(), ensemble.followers()
        # Write so much that an emptied server receives a snapshot.
        with h.Wire(leader.address) as wire:
            for _ in range(80):
                wire.each([('setData', {'path': '/', 'data': b''})] * 500)
        create_parents(leader)

        equal(old.stop(), 0)
        old.binary = releases.baseline_if_long()
        resynchronize(old)

        equal(new.stop(), 0)
        resynchronize(new)
        equal(disk_format(new.data_dir), 4)
        assert checkpoint_bytes(new.data_dir) < 2 * ACL_BYTES

        with h.Wire(leader.address, SUPER) as wire:
            stat = wire.must('setData', path=PARENTS[0], data=b'').body['stat']
            zxid = stat['mzxid'] - 1
            page = wire.page(h.FORGET, PARENTS[0].decode(), zxid=zxid)
            equal(page['error'], 0)
        value = b'\x1a\x04' + PARENTS[0]
        base, = Path(new.data_dir).glob('history/*/base.*')
        wait_for(lambda: value not in base.read_bytes(), 'the redaction')
        expect_history(new, zxid)

        equal(new.stop(), 0)
        new.binary = releases.baseline_if_long()
        new.start().wait_serving()
        expect_acls(new)
        expect_history(new, zxid)

        # The new release accepts a snapshot from the older release.
        equal(leader.stop(), 0)
        ensemble.leader()
        resynchronize(leader)


if __name__ == '__main__':
    named_tests.main(globals())
