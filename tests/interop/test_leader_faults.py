#!/usr/bin/env python3
"""Busy clients on the surviving servers do not notice a leader change.

libcorral, Apache's C and Java clients, and kazoo write through every server of
three while the leader is killed or transferred. With LONG=yes, there are 50
kills and 50 transfers, and clients for Go and Node.js take part as well.

harness/busy_writers.py describes the clients and their requests."""

import collections
import contextlib
import os
import re
import sys
import tempfile
from typing import Callable, Counter, List, Tuple

from harness import named_tests, zkwire
from harness.busy_writers import (CONNECTION_LOSS, CREATE, DEADLINE_S, DELETE,
                                  EXPECTED_CODES, SET, Client, Load, Reply,
                                  build_clients, check_contended, check_stream)
from harness.checks import wait_for
from harness.ensemble import Ensemble, Member
from harness.server_process import free_port

LONG = bool(os.environ.get('LONG'))
FULL_ROUNDS = 50  # Each round has one kill and one transfer.
MIN_ROUNDS = FULL_ROUNDS if LONG else 2
MAX_CLOSED_SHARE = 0.05
KAZOO_WRITER = os.path.join(os.path.dirname(__file__), 'busy_writer.py')

# The logged reasons for which a surviving server may close the connection of
# an established session that sends only writes and syncs.
ALLOWED_REASONS = (
    'the reply to an earlier request was lost with the leader',
    'server is reloading its data',
    'no contact with a leader',
)


class Campaign(Load):
    """Changes the leader under load, and counts the closed connections. A
    connection counts once for every change that its server survives."""

    def __init__(self, ensemble: Ensemble, clients: List[Client]) -> None:
        super().__init__(ensemble, clients)
        self.changes = self.exposed = 0
        self.closed: Counter[Tuple[str, str]] = collections.Counter()

    def closed_share(self) -> float:
        return sum(self.closed.values()) / self.exposed

    def summary(self) -> str:
        rejected = sum(count for (_, code), count in self.outcomes.items()
                       if code not in (0, CONNECTION_LOSS))
        return '%s: %d leader changes, %d requests (%d rejected), %d of %d ' \
            'connections closed (%.1f%%)%s' % (
                ', '.join(client.name for client in self.clients),
                self.changes, sum(self.outcomes.values()), rejected,
                sum(self.closed.values()), self.exposed,
                100 * self.closed_share(),
                ''.join('\n        %s: %s: %d' % (*case, count)
                        for case, count in sorted(self.closed.items())))

    def check_failures(self, kind: str, server: Member, log: str) -> None:
        """Requires an allowed reason in the log for each connection of a
        surviving server on which a request failed."""
        reasons = re.findall(r'event=client_gone .*reason="(.*)"', log)
        allowed = [reason for reason in reasons if reason in ALLOWED_REASONS]
        connections = [c for c in self.connections if c.server is server]
        failed = [c.name for c in connections if c.failed]
        assert len(failed) <= len(allowed), \
            'after a %s, requests failed on %s, and %r logged %s' % (
                kind, failed, server, dict(collections.Counter(reasons)))
        self.exposed += len(connections)
        self.closed.update((kind, reason) for reason in allowed)

    def kill(self, leader: Member) -> None:
        leader.kill()

    def transfer(self, leader: Member) -> None:
        successor = self.ensemble.servers[leader.id % 3]
        leader.corral('leader', 'move', str(successor.id))

    def change_leader(self, change: Callable[[Member], None]) -> None:
        self.changes += 1
        root = '/%s-%d' % (change.__name__, self.changes)
        old_leader = self.ensemble.leader()
        log_sizes = {server: len(server.log_text())
                     for server in self.ensemble.servers}
        self.start_load(root)
        change(old_leader)
        survivors = [server for server in self.ensemble.servers
                     if change != self.kill or server is not old_leader]
        wait_for(lambda: self.ensemble.leader() is not old_leader,
                 'a new leader', DEADLINE_S)
        self.wait_for_progress(survivors)
        for server in survivors:
            assert server.alive(), '%r exited' % server
        self.stop_load()
        self.check_data(root)
        for server in survivors:
            self.check_failures(change.__name__, server,
                                server.log_text()[log_sizes[server]:])

    def kill_observer_master(self, observer: Member) -> None:
        self.changes += 1
        root = '/master-%d' % self.changes
        self.start_load(root)
        log = observer.log_text()
        master = re.findall(r'event=observing leader=(\d+)', log)[-1]
        self.ensemble.servers[int(master) - 1].kill()
        self.wait_for_progress([observer])
        self.stop_load()
        self.check_data(root)
        self.check_failures('kill of the observer master', observer,
                            observer.log_text()[len(log):])


def test_clients_on_surviving_servers_see_no_failure() -> str:
    with contextlib.ExitStack() as stack:
        commands = build_clients(stack.enter_context(
            tempfile.TemporaryDirectory(prefix='leader-changes-')))
        ensemble = stack.enter_context(
            Ensemble(config='logLevel=debug\n').running())
        clients = []
        for name, command in commands.items():
            clients.append(Client(name, command, ensemble.servers))
            stack.callback(clients[-1].kill)
        for client in clients:
            client.wait_idle()
        campaign = Campaign(ensemble, clients)
        # A small sample can exceed the limit by chance. In that case the test
        # continues, so that only a full campaign can fail the limit.
        for number in range(1, FULL_ROUNDS + 1):
            campaign.change_leader(campaign.kill)
            campaign.change_leader(campaign.transfer)
            if number >= MIN_ROUNDS and \
                    campaign.closed_share() <= MAX_CLOSED_SHARE:
                for position, codes in EXPECTED_CODES.items():
                    assert all(campaign.outcomes[position, code]
                               for code in codes), campaign.outcomes
                return campaign.summary()
    raise AssertionError('too many closed connections: ' + campaign.summary())


def test_clients_of_an_observer_master_see_no_failure() -> str:
    """The observer loses its observer master whenever the leader changes, and
    also when that follower is killed."""
    with contextlib.ExitStack() as stack:
        ensemble = stack.enter_context(Ensemble(observers=1, config=(
            'logLevel=debug\nobserverMasterPort=%d\n' % free_port())))
        for member in ensemble.servers:  # They share the port number.
            member.host = '127.0.0.%d' % (10 + member.id)
        ensemble.start().wait_serving()
        observer, = ensemble.observers
        # libcorral would hide a disconnection by resuming its requests.
        client = Client('kazoo', [sys.executable, KAZOO_WRITER], [observer])
        stack.callback(client.kill)
        client.wait_idle()
        campaign = Campaign(ensemble, [client])
        for _ in range(FULL_ROUNDS if LONG else 1):
            campaign.change_leader(campaign.kill)
            campaign.change_leader(campaign.transfer)
            campaign.kill_observer_master(observer)
    return campaign.summary()


def expect_violation(message: str, check: Callable[..., None],
                     *args: object) -> None:
    try:
        check(*args)
    except AssertionError as error:
        assert message in str(error), error
    else:
        raise AssertionError('not detected: ' + message)


def test_the_data_checker_detects_each_kind_of_violation() -> None:
    first, second = '0-0000000000', '1-0000000001'
    both = {0: Reply(0, '/s/' + first), 1: Reply(0, '/s/' + second)}
    unknown = dict.fromkeys(both, Reply(CONNECTION_LOSS, '-'))
    check_stream(both, [second, first])
    check_stream(unknown, [first])
    for replies, children, message in (
            (both, [first, second, '1-0000000002'], 'applied twice'),
            (unknown, ['1-0000000000', '0-0000000001'], 'applied after'),
            (both, [first], 'is missing'),
            ({**both, 1: Reply(zkwire.NO_NODE, '-')}, [first], 'returned'),
            ({1: both[1]}, [first, second], 'answered requests')):
        expect_violation(message, check_stream, replies, children)
    outcomes = collections.Counter({
        (CREATE, 0): 2, (SET, 0): 2, (DELETE, 0): 1,
        (DELETE, CONNECTION_LOSS): 1})
    for changes in 3, 4:
        check_contended(outcomes, changes)
    for changes in 2, 5:
        expect_violation('was applied', check_contended, outcomes, changes)
    outcomes[SET, 0] += 1
    expect_violation('set twice', check_contended, outcomes, 4)


if __name__ == '__main__':
    named_tests.main(globals())
