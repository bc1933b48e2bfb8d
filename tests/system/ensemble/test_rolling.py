#!/usr/bin/env python3
"""All servers of an ensemble are upgraded one after the other, put back to the
last release, and upgraded again, under load from kazoo and corral-bench
clients: no session is lost, and no operation fails other than by a lost
connection that a retry mends.

    [LONG=yes] test_rolling.py [--full] [--kind apache]

With LONG=yes, the older servers run the baseline release. Otherwise, the
current release stands in. A subtree ACL and the history must also survive every
step. In CI 10 kazoo and 10 bench clients and one round; --full: 50 of each,
three rounds. Apache's servers are only restarted."""

import argparse
import contextlib
import functools
import logging
import time
from typing import Callable, List

from kazoo.client import KazooState
from kazoo.retry import KazooRetry

from harness import named_tests, releases
from harness.background import Background
from harness.checks import equal
from harness.corral_cli import Cli
from harness.ensemble import Ensemble, Member
from harness.gap_load import GapLoad
from harness.kazoo_client import Kazoo, despite_connection_loss

logging.getLogger('kazoo').setLevel(logging.CRITICAL)

TIMEOUT_S = 20

parser = argparse.ArgumentParser()
parser.add_argument('--full', action='store_true')
parser.add_argument('--kind', default='corral')
args, case_arguments = parser.parse_known_args()
HAS_HISTORY = args.kind == 'corral'


class Client(Background):
    """One kazoo session with an ephemeral node and a counter, at work until
    stopped."""

    def __init__(self, hosts, number):
        self.here = '/rolling/here-%02d' % number
        self.counter = '/rolling/count-%02d' % number
        self.zk = Kazoo(hosts, timeout=TIMEOUT_S, connection_retry=KazooRetry(
            max_tries=-1, delay=0.01, max_delay=0.2))
        self.states = []
        self.zk.add_listener(self.states.append)
        self.session = self.zk.client_id[0]
        self.zk.create(self.here, ephemeral=True, makepath=True)
        self.zk.create(self.counter, b'0')
        super().__init__(self.step, 0.02)

    def step(self):
        retry = functools.partial(despite_connection_loss,
                                  deadline_s=TIMEOUT_S)
        value = b'%d' % (self.count + 1)
        retry(self.zk.set, self.counter, value)
        equal(retry(self.zk.get, self.counter)[0], value, self.counter)
        assert retry(self.zk.exists, self.here), '%s is gone' % self.here

    def __enter__(self):
        return self

    def __exit__(self, *_):
        with self.zk:
            self.stop()
            equal(self.zk.client_id[0], self.session, self.here)
            assert KazooState.LOST not in self.states, self.here


def older(member: Member) -> None:
    """Its next start is of the last release."""
    member.binary = releases.baseline_if_long()


def newer(member: Member) -> None:
    member.binary = None


def all_work(clients: List[Client]) -> None:
    for client in clients:
        client.wait_progress(60)


def restart(member: Member, release: Callable[[Member], None]) -> None:
    status = member.stop()
    # A JVM that is asked to end says so.
    assert status == (0 if member.ensemble.kind == 'corral' else 143), \
        (member, status, member.log_text()[-2000:])
    release(member)
    member.start()


def roll(e: Ensemble, release: Callable[[Member], None],
         clients: List[Client]) -> None:
    """Followers first, the leader last, as operators do; each is back in sync
    and everybody at work before the next one goes."""
    leader = e.leader()
    for member in [m for m in e.servers if m is not leader] + [leader]:
        restart(member, release)
        member.wait_serving()
        all_work(clients)


def change_private_value(e: Ensemble, values: List[str]) -> None:
    """Writes a value behind a subtree ACL. Then each server must refuse other
    clients, and have all earlier values in its history."""
    owner = 'digest:shop:secret'
    leader = e.leader()
    if not values:
        leader.corral('create', '/private')
        leader.corral('subtree-acl', 'set', '/private', owner + ':cdrwa')
    values.append('value %d' % len(values))
    Cli(leader.hosts, CORRAL_AUTH=owner)('set', '/private', values[-1])
    for member in e.servers:
        cli = Cli(member.hosts, CORRAL_AUTH=owner)
        cli('sync')
        Cli(member.hosts)('get', '/private', status=6)
        changes = cli.json('log', '-p', '/private')
        assert [change['data'] for change in reversed(changes)
                if change['type'] == 'set'] == values, (member, changes)


def comes_back(e: Ensemble, clients: List[Client]) -> None:
    """The members change while an older server is among them, which starts
    again on what was written since."""
    one, last = e.servers[0], e.servers[-1]
    restart(last, older)
    last.wait_serving()
    for change in 'promote', 'demote':
        one.corral('server', change, str(last.id))
        restart(last, older)
        last.wait_serving()
        all_work(clients)
    restart(last, newer)
    last.wait_serving()
    all_work(clients)


def test_rolling_restarts():
    count, rounds = (50, 3) if args.full else (10, 1)
    with Ensemble(servers=3, observers=1, kind=args.kind) as e:
        steps = [newer] * rounds
        if args.kind == 'corral':
            steps = [newer, older] * rounds + [newer]
            for member in e.servers:
                older(member)
        e.start()
        e.wait_serving()
        with contextlib.ExitStack() as stack:
            clients = [stack.enter_context(Client(e.hosts, i))
                       for i in range(count)]
            options = '-c %d -r 500 --timeout %d' % (count, TIMEOUT_S * 1000)
            load = stack.enter_context(GapLoad(e.hosts, options))
            began = time.monotonic()
            values: List[str] = []
            for release in steps:
                if HAS_HISTORY:
                    change_private_value(e, values)
                roll(e, release, clients)
            if HAS_HISTORY:
                change_private_value(e, values)
            if args.kind == 'corral':
                comes_back(e, clients)
            seconds = time.monotonic() - began
            result = load.finish(resumed=count)
        print('rolling: %d restarts in %.1f s, %d sessions kept; kazoo: %d '
              'operations; bench: %d writes, %d sent again, '
              'longest gap %.0f ms' % (
                  len(steps) * len(e.servers), seconds, 2 * count,
                  sum(3 * c.count for c in clients), result['operations'],
                  result['retried'], result['longest_gap_ms']))


if __name__ == '__main__':
    named_tests.main(globals(), case_arguments)
