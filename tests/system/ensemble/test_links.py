#!/usr/bin/env python3
"""What a member of an ensemble does when it sleeps, hangs or leaves: against
three corralds."""

import os
import signal
import time

from harness import named_tests, zkwire
from harness.checks import wait_for
from harness.ensemble import Ensemble
from harness.processes import freeze
from harness.programs import SHIM
from harness.shim_disk import ShimDisk

STALL_S = 5  # syncLimit 5 of tickTime 1000


def others_leader(e, old):
    """The one that the rest follows."""
    def find():
        for s in e.servers:
            if s is not old and s.mode() == 'leader':
                return s
        return None
    return wait_for(find, 'another leader')


def thawed_leader_is_not_stale():
    """A read that has waited in the socket of a frozen leader sees what was
    written without it, or is not answered."""
    seen = []
    with Ensemble(servers=3).running() as e:
        first = zkwire.open_session(e.leader().address)
        first.ask('create', path='/x', data=b'0')
        value = 0
        for pause_s in (0.0, 0.0, 1.0, 3.0):
            old = e.leader()
            reader = zkwire.open_session(old.address)
            value += 1
            old.pause()
            freeze(old.pid)
            reader.send_request(reader.next_xid(), 'getData', path='/x',
                                watch=False)
            new = others_leader(e, old)
            writer = zkwire.open_session(new.address)
            writer.must('setData', path='/x', data=b'%d' % value, version=-1)
            time.sleep(pause_s)  # shorter and longer than links stand it
            old.resume()
            try:
                frame = reader.read_frame()
            except OSError:
                frame = None
            if frame:
                data = frame[20:20 + len(str(value))]
                assert data == b'%d' % value, (data, value)
            seen.append('answered' if frame else 'closed')
            e.wait_serving()
            writer.close()
    return ', '.join(seen)


def doubts_itself(server, shim):
    """Behind a suspend of the machine others may lead: clients wait until the
    other servers had their say, for 200 ms."""
    conn = zkwire.open_session(server.address)
    waited = []
    for _ in range(5):  # a read that comes too late does not wait
        shim.suspend(10000)
        began = time.monotonic()
        conn.ask('getData', path='/x', watch=False)
        waited.append(time.monotonic() - began)
    assert max(waited) > 0.1, waited
    conn.close()


def a_freeze_of_all_disks_keeps_the_leader():
    with Ensemble(servers=3, config='tickTime=1000\nsyncLimit=5\n') as e:
        shims = [ShimDisk(SHIM, s.data_dir, power=False) for s in e.servers]
        for s, shim in zip(e.servers, shims):
            s.env = shim.env
        e.start()
        e.wait_serving()
        leader = e.leader()
        conn = zkwire.open_session(leader.address)
        conn.must('create', path='/x', data=b'')
        doubts_itself(leader, shims[e.servers.index(leader)])
        role_changes = leader.log_text().count('event=role')
        for shim in shims:
            shim.hold_syncs(True)
        conn.send_request(77, 'setData', path='/x', data=b'1', version=-1)
        for s in e.servers:
            s.wait_log('event=stalled', 60)
        for shim in shims:
            shim.hold_syncs(False)
        assert conn.read_frame()
        assert all(s.alive() for s in e.servers)
        assert leader.log_text().count('event=role') == role_changes
        for shim in shims:
            shim.close()


def a_hanging_disk_does_not_end_a_lone_server():
    with Ensemble(servers=1) as e:
        server = e.servers[0]
        shim = ShimDisk(SHIM, server.data_dir, power=False)
        server.env = shim.env
        e.start()
        e.wait_serving()
        conn = zkwire.open_session(server.address)
        conn.ask('create', path='/x', data=b'')
        shim.hold_syncs(True)
        conn.send_request(77, 'setData', path='/x', data=b'1', version=-1)
        wait_for(lambda: server.log_text().count('event=stalled') >= 1 or
                 not server.alive(), 'a warning', 60)
        assert server.alive(), 'it ended'
        shim.hold_syncs(False)
        wait_for(lambda: conn.read_frame(), 'the answer')
        shim.close()
        assert server.stop() == 0
        return '%d warnings' % server.log_text().count('event=stalled')


def a_slow_disk_that_moves_ends_nobody():
    with Ensemble(servers=3, config='tickTime=1000\nsyncLimit=5\n') as e:
        follower = None
        shims = {}
        for s in e.servers:
            shims[s.id] = ShimDisk(SHIM, s.data_dir, power=False)
            s.env = shims[s.id].env
        e.start()
        e.wait_serving()
        follower = e.followers()[0]
        conn = zkwire.open_session(e.leader().address)
        conn.ask('create', path='/x', data=b'')
        shims[follower.id].delay_syncs(900000, 900000)
        end = time.monotonic() + 2 * STALL_S
        count = 0
        while time.monotonic() < end:
            conn.must('setData', path='/x', data=b'1', version=-1)
            count += 1
        assert follower.alive(), 'it ended'
        assert 'stalled' not in follower.log_text()
        for shim in shims.values():
            shim.close()
        return '%d writes beside it' % count


def a_second_signal_ends_at_once():
    """A leader without a quorum has nobody to hand over to."""
    with Ensemble(servers=3).running() as e:
        leader = e.leader()
        for s in e.followers():
            s.pause()
        os.kill(leader.pid, signal.SIGTERM)
        # Two at once may be one.
        leader.wait_log('event=stopping')
        os.kill(leader.pid, signal.SIGTERM)
        began = time.monotonic()
        assert leader.wait_exit(10) == 0
        twice = time.monotonic() - began
        # Not because it had stepped down, or the time for that was over.
        behind = leader.log_text().split('event=stopping')
        assert len(behind) == 3, behind[1:]
        assert 'event=role' not in behind[2], behind[2]
        return '%.0f ms' % (twice * 1000)


TESTS = (thawed_leader_is_not_stale,
         a_freeze_of_all_disks_keeps_the_leader,
         a_hanging_disk_does_not_end_a_lone_server,
         a_slow_disk_that_moves_ends_nobody,
         a_second_signal_ends_at_once)


if __name__ == '__main__':
    named_tests.main(globals())
