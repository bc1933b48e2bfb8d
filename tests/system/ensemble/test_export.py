#!/usr/bin/env python3
"""Tests that ZooKeeper continues from an export above every zxid that a client
has seen. Requires Debian's zookeeper package."""

import os
import shutil
from pathlib import Path
from typing import Tuple

from harness import apache_server, named_tests, zkwire
from harness.checks import equal
from harness.ensemble import Ensemble, Member
from harness.keep_going import keep_going
from harness.processes import capture
from harness.programs import CORRALD

CONFIG = 'sessionPasswords=zookeeper\n'
TIMEOUT_MS = 40000


def resume(member: Member, old: zkwire.Conn, seen: int) -> zkwire.Conn:
    return zkwire.open_session(member.address, timeout=TIMEOUT_MS,
                               session=old.session, password=old.password,
                               last_zxid=seen)


def write(conn: zkwire.Conn) -> int:
    return int(conn.must('create', path='/n', flags=2).zxid)


def export(member: Member) -> str:
    out = os.path.join(member.directory, 'export')
    shutil.rmtree(out, ignore_errors=True)
    said = capture([CORRALD, '--export', out, member.config_path], 0).stdout
    if not os.path.exists(os.path.join(out, 'version-2')):
        assert 'copy the contents of %s/ID ' % out in said, said
    return out


def roll_back(e: Ensemble, source: Member) -> None:
    """Replaces the stopped servers with ZooKeeper."""
    out = export(source)
    for member in e.servers:
        shutil.rmtree(member.data_dir)
        shutil.copytree(os.path.join(out, str(member.id))
                        if len(e.servers) > 1 else out, member.data_dir)
    e.kind = 'apache'
    for member in e.servers:
        member.start()
    e.wait_serving()


def import_again(e: Ensemble) -> None:
    for member in e.servers:
        member.pause()
    e.kind = 'corral'
    for member in e.servers:
        member.kill()
        capture([CORRALD, '--import', member.data_dir, member.config_path], 0)
    for member in e.servers:
        member.start()
    e.wait_serving()


def hold_a_lock(member: Member) -> zkwire.Conn:
    conn = zkwire.open_session(member.address, timeout=TIMEOUT_MS)
    conn.must('create', path='/lock', flags=1)
    return conn


def check_round_trip(e: Ensemble, source: Member, holder: zkwire.Conn,
                     seen: int) -> None:
    roll_back(e, source)
    # Every server must accept the client before ZooKeeper's first write.
    for member in e.servers:
        stat = resume(member, holder, seen).must('exists', path='/lock')
        equal(stat.body['stat']['ephemeralOwner'], holder.session)
    written = [write(resume(member, holder, seen)) for member in e.servers]
    assert min(written) > seen
    import_again(e)
    assert write(resume(e.leader(), holder, max(written))) > max(written)
    keep_going(e)


def test_an_export_from_the_server_that_stopped_first_admits_clients() -> None:
    apache_server.require()
    with Ensemble(config=CONFIG, heap='128m').running() as e:
        first = e.leader()
        holder = hold_a_lock(first)
        first.stop()
        e.leader().corral('leader', 'move', str(e.followers()[0].id))
        seen = write(resume(e.leader(), holder, 0))
        for member in e.servers:
            member.stop()
        check_round_trip(e, first, holder, seen)


def test_a_standalone_export_from_an_older_copy_admits_clients() -> None:
    apache_server.require()
    with Ensemble(1, config=CONFIG, heap='128m').running() as e:
        server, = e.servers
        holder = hold_a_lock(server)
        server.stop()
        shutil.copytree(server.data_dir, server.data_dir + '.old')
        server.start().wait_serving()
        seen = write(resume(server, holder, 0))
        server.stop()
        shutil.rmtree(server.data_dir)
        os.rename(server.data_dir + '.old', server.data_dir)
        check_round_trip(e, server, holder, seen)


def epochs_of_a_round_trip(server: Member, accepted: int) -> Tuple[int, int]:
    """Exports a stopped server, imports the result with the given
    acceptedEpoch, and returns the epochs of the export and the next write."""
    out = export(server)
    snapshot, = Path(out).glob('version-2/snapshot.*')
    Path(out, 'version-2/acceptedEpoch').write_text(str(accepted))
    server.wipe()
    capture([CORRALD, '--import', out, '--import-log', 'none',
             server.config_path], 0)
    exported = int(snapshot.suffix[1:], 16) >> 32
    snapshot, = Path(export(server)).glob('version-2/snapshot.*')
    assert int(snapshot.suffix[1:], 16) >> 32 > max(exported, accepted)
    server.start().wait_serving()
    with zkwire.open_session(server.address) as conn:
        written = write(conn) >> 32
    server.stop()
    return exported, written


def test_round_trips_do_not_exhaust_the_epochs() -> None:
    with Ensemble(1).running() as e:
        server, = e.servers
        server.corral('create', '/kept')
        server.stop()
        last = 0
        for _ in range(3):
            exported, written = epochs_of_a_round_trip(server, 0)
            assert last < exported <= written < last + 2 ** 31 // 30000
            last = written
        for accepted in 2 ** 31 - 1000, 0, 0:
            exported, written = epochs_of_a_round_trip(server, accepted)
            assert last < exported <= written < 2 ** 31 - 100
            last = written
        server.start()
        keep_going(e)


if __name__ == '__main__':
    named_tests.main(globals())
