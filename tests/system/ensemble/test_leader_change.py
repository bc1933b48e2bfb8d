#!/usr/bin/env python3
"""Tests that a leader change is invisible to the clients of the servers that
keep running. While the clients write continuously, the leadership is moved by
command, and leaders are terminated and killed. No connection may be closed,
and every write must be applied exactly once and in order.

    [LONG=yes] test_leader_change.py

With LONG=yes, one server runs the baseline release. That server has no
clients, but leads in turn."""

import contextlib
import signal
import time
from typing import Callable, List

from harness import named_tests, releases, zkwire
from harness.background import Background
from harness.checks import equal, wait_for
from harness.ensemble import Ensemble, Member


class Writer(Background):
    """Repeatedly sends a batch of requests without waiting for the replies.
    The batch has `sets` sets, whose versions prove that each set is applied
    once. If `rejected` is true, a create that fails precedes each set."""

    def __init__(self, member: Member, sets: int, rejected: bool) -> None:
        self.conn = zkwire.open_session(member.address, timeout=30000)
        self.path = '/writer-%x' % self.conn.session
        self.conn.must('create', path=self.path)
        self.batch = (['create'] * rejected + ['setData']) * sets
        self.version = 0
        super().__init__(self.write_batch)

    def write_batch(self) -> None:
        for op in self.batch:
            self.conn.send_request(self.conn.next_xid(), op, path=self.path)
        for op in self.batch:
            reply = self.conn.read_reply()
            assert reply is not None, 'the server closed the connection'
            if op == 'create':
                equal(reply.err, zkwire.NODE_EXISTS, 'the result of create')
            else:
                self.version += 1
                equal(reply.err, 0, 'the result of setData')
                equal(reply.body['stat']['version'], self.version, self.path)

    def finish(self) -> None:
        self.stop()
        self.conn.must('sync', path=self.path)
        stat = self.conn.must('exists', path=self.path, watch=False).body
        equal(stat['stat']['version'], self.version, self.path)

    def close(self) -> None:
        self.stopping.set()
        self.conn.close()


def write_during(members: List[Member], change: Callable[[], object]) -> None:
    """Runs three kinds of writer on each server while the leader changes."""
    with contextlib.ExitStack() as stack:
        writers = [
            stack.enter_context(contextlib.closing(Writer(member, *kind)))
            for member in members if member.binary is None
            for kind in ((1, False), (8, False), (4, True)) * 2]
        for writer in writers:
            writer.wait_progress()
        change()
        for writer in writers:
            writer.wait_progress()
        for writer in writers:
            writer.finish()


def move_leadership(e: Ensemble, target: Member) -> None:
    e.leader().corral('leader', 'move', str(target.id))
    wait_for(lambda: e.leader() is target, '%r to lead' % target)
    e.wait_serving()


def stop_leader(e: Ensemble, number: int) -> None:
    leader = e.leader()
    write_during([member for member in e.servers if member is not leader],
                 lambda: (leader.signal(number), e.leader()))
    leader.start().wait_serving()


def test_writers_survive_leader_changes() -> None:
    released = releases.baseline_if_long()
    with Ensemble(servers=3, observers=1) as e:
        e.servers[0].binary = released
        e.start().wait_serving()
        for target in e.voters:
            if target is not e.leader():
                write_during(e.servers, lambda: move_leadership(e, target))
        for number in signal.SIGTERM, signal.SIGKILL:
            stop_leader(e, number)
            if released:
                if e.leader() is not e.servers[0]:
                    move_leadership(e, e.servers[0])
                stop_leader(e, number)


def test_a_client_survives_an_election_after_all_servers_paused() -> None:
    with Ensemble(config='maxSessionTimeout=90000').running() as e:
        follower = wait_for(e.followers, 'a follower')[0]
        with zkwire.open_session(follower.address, timeout=90000) as conn:
            elections = follower.log_text().count('event=not_serving')
            for member in e.servers:
                member.pause()
            time.sleep(3)  # This is longer than four leader timeouts.
            follower.resume()
            wait_for(lambda: follower.log_text().count('event=not_serving') >
                     elections, 'the follower to abandon the leader')
            for member in e.servers:
                member.resume()
            conn.must('create', path='/after')


if __name__ == '__main__':
    named_tests.main(globals())
