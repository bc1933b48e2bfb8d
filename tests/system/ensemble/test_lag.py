#!/usr/bin/env python3
"""Gives a learner a link that is slower than the writers."""

import contextlib
import glob
import json
import os
import socket
import time
from typing import Any, Callable, Dict, Iterator, Set

from harness import named_tests, zkwire
from harness.checks import equal, wait_for
from harness.ensemble import Ensemble, Member
from harness.keep_going import keep_going
from harness.processes import capture
from harness.programs import CORRAL, SHIM
from harness.proxy import Proxy
from harness.shim_disk import NO_LIMIT, ShimDisk

VALUE = os.urandom(100000)
CONFIG = 'tickTime=2000\npreAllocSize=1024\n'


class Link(Proxy):
    slow = False
    bytes_per_s = 300000

    def _pass(self, data: bytes, sink: socket.socket, way: str) -> bool:
        while self.slow and way == 'down' and data:
            part, data = data[:8192], data[8192:]
            time.sleep(len(part) / self.bytes_per_s)
            sink.sendall(part)
        return super()._pass(data, sink, way)


class Linked(Ensemble):
    """Each server reaches each other server's quorum port through a Link."""

    def __init__(self, **options: Any) -> None:
        super().__init__(**options)
        self.links = {(near, far): Link(('', 0)) for near in self.servers
                      for far in self.servers if far is not near}

    def config_text(self, member: Member) -> str:
        text: str = super().config_text(member)
        for (near, far), link in self.links.items():
            if near is member:
                link.target = (far.host, far.quorum_port)
                text = text.replace(':%d:' % far.quorum_port,
                                    ':%d:' % link.address[1])
        return text

    def close(self) -> None:
        super().close()
        for link in self.links.values():
            link.close()

    @contextlib.contextmanager
    def slow(self, member: Member) -> Iterator[None]:
        link = self.links[member, self.leader()]
        link.slow = True
        yield
        link.slow = False

    def write_until(self, condition: Callable[[], Any], what: str) -> None:
        with zkwire.open_session(self.leader().address) as conn:
            def write() -> Any:
                conn.must('setData', path='/', data=VALUE)
                return condition()

            wait_for(write, what, 120)

    def status(self, code: int, *options: str) -> str:
        return str(capture([CORRAL, '-s', self.hosts, 'status', *options],
                           code).stdout)

    def row(self, member: Member) -> Dict[str, Any]:
        rows = json.loads(self.status(1, '--json'))['servers']
        return next(row for row in rows if row['number'] == member.id)


def lag_ms(leader: Member, learner: Member) -> int:
    name = 'zk_corral_peer_%d_lag_ms' % learner.id
    return int(leader.metrics().get(name, 0))


def test_voter_stops_serving_and_observer_continues() -> None:
    with Linked(observers=1, config=CONFIG).running() as servers:
        leader, observer = servers.leader(), servers.observers[0]
        voter = servers.followers()[0]
        snapshots = leader.metrics()['zk_snap_count']
        with servers.slow(voter), servers.slow(observer):
            servers.write_until(
                lambda: not voter.mode() and lag_ms(leader, voter) > 11000 and
                lag_ms(leader, observer) > 11000, 'the lag')
            equal(observer.mode(), 'observer')
            assert 'Stopping a voter now can cause' in servers.status(1)
            for member, text in (voter, 'not serving'), (observer, 'stale'):
                row = servers.row(member)
                assert row['lag_ms'] > 10000 and text in row['problem'], row
        assert 'You can stop 1' in servers.status(0, '--wait', '60s')
        equal(leader.metrics()['zk_snap_count'], snapshots)
        keep_going(servers)


def test_proposal_may_take_longer_than_the_leader_timeout() -> None:
    with Linked(observers=1, config=CONFIG).running() as servers:
        leader, observer = servers.leader(), servers.observers[0]
        servers.links[observer, leader].bytes_per_s = len(VALUE) * 2 // 3
        with servers.slow(observer), \
                zkwire.open_session(observer.address) as conn:
            conn.must('setData', path='/', data=VALUE)
        assert 'not responding' not in observer.log_text()


def test_follower_rejoins_while_the_other_one_catches_up() -> None:
    named_tests.require_long()
    with Linked(config=CONFIG).running() as servers:
        leader = servers.leader()
        slow, healthy = servers.followers()
        with servers.slow(slow):
            with zkwire.open_session(leader.address) as conn:
                for _ in range(600):  # The link needs 200 s for these values.
                    conn.must('setData', path='/', data=VALUE)
            wait_for(lambda: not slow.mode() and lag_ms(leader, slow) > 11000,
                     'the lag', 60)
            healthy.kill()
            healthy.start().wait_serving()
            assert not slow.mode()
        servers.status(0, '--wait', '60s')
        keep_going(servers)


def test_key_applies_the_limit_to_an_observer() -> None:
    named_tests.require_long()
    with Linked(observers=1,
                config=CONFIG + 'limitObserverLag=true').running() as servers:
        observer = servers.observers[0]
        with servers.slow(observer):
            servers.write_until(lambda: not observer.mode(), 'the limit')
        assert 'lags too far behind' in servers.leader().log_text()
        servers.status(0, '--wait', '60s')
        keep_going(servers)


def test_lagging_voter_does_not_fill_its_own_disk() -> None:
    named_tests.require_long()
    with Linked(config=CONFIG + 'diskReserve=1M\nhistoryBytes=0').running() \
            as servers:
        slow = servers.followers()[0]
        snapshots = servers.leader().metrics()['zk_snap_count']

        def segments() -> Set[str]:
            return set(glob.glob(os.path.join(slow.data_dir, 'log.*.*')))

        with servers.slow(slow):
            servers.write_until(lambda: not slow.mode(), 'the limit')
            old = segments()
            assert old
            servers.write_until(lambda: not old & segments(), 'a purge')
            assert not slow.mode()
        equal(servers.leader().metrics()['zk_snap_count'], snapshots)
        servers.status(0, '--wait', '60s')
        keep_going(servers)


def test_leader_does_not_fill_its_disk_for_a_learner() -> None:
    with Linked(config=CONFIG + 'diskReserve=4M\nhistoryBytes=0') as servers:
        disks = {member: ShimDisk(SHIM, member.data_dir, power=False)
                 for member in servers.servers}
        for member, disk in disks.items():
            member.env.update(disk.env)
        servers.start().wait_serving()
        leader = servers.leader()
        disks[leader].free_bytes(400 * len(VALUE))
        with servers.slow(servers.followers()[0]), \
                zkwire.open_session(leader.address) as conn:
            for _ in range(1000):
                conn.must('setData', path='/', data=VALUE)
        assert 'disk_low' not in leader.log_text()
        disks[leader].free_bytes(NO_LIMIT)
        servers.status(0, '--wait', '60s')
        keep_going(servers)


if __name__ == '__main__':
    named_tests.main(globals())
