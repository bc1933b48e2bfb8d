#!/usr/bin/env python3
"""Compares the cost of a large group with the library of an installed release.

Each subscriber has a session on one of three servers of this build. The script
reports the servers' watches, the traffic from the death of a follower until
all subscribers have caught up, and the time to destroy a subscription. It
needs a network namespace to count the traffic, which includes the packet
headers and the messages between the servers."""

import argparse
import contextlib
import ctypes
import resource
import sys
import time
from pathlib import Path
from typing import List, Tuple

import benchlib
import rig
from harness import libcorral
from harness.checks import equal, wait_for
from harness.kazoo_client import Kazoo
from harness.libcorral import Client, call, check

import netns

CHANGED = 2
# A subscriber needs fewer round trips than this to read the whole group.
ROUND_TRIPS = 6


def traffic() -> int:
    counters = Path('/proc/net/dev').read_text().partition(' lo:')[2]
    return int(counters.split()[0])


def catch_up(client: Client) -> None:
    for _ in range(ROUND_TRIPS):
        wait_for(lambda: call('exists_wait', client.handle, '/none', None,
                              None) == libcorral.NO_NODE, 'a reply', 120)


def measure(args: argparse.Namespace) -> Tuple[int, int, float]:
    changes: List[int] = []
    record = libcorral.ChangeFn(lambda _, change: changes.append(change))
    ignore = ctypes.CDLL(None).labs  # A Python callback would be too slow.
    with contextlib.ExitStack() as stack:
        ensemble = stack.enter_context(rig.ensemble('corral'))
        leader = ensemble.leader()
        servers = [*ensemble.followers(), leader]
        zk = stack.enter_context(Kazoo(leader.hosts))
        zk.create('/group')
        for result in [zk.create_async('/group/member-%d' % i, b'host:8080')
                       for i in range(args.members)]:
            result.get()
        clients = []
        for number in range(args.subscribers or args.members):
            client = stack.enter_context(Client(servers[number % 3].hosts))
            check('set_hosts', client.handle, ensemble.hosts)
            client.recipe('group_subscribe', 'group_destroy', '/group',
                          ignore if number else record, None, None)
            catch_up(client)
            clients.append(client)
        equal(len(changes), args.members + 1, 'the initial events')
        watches = sum(int(s.metrics()['zk_watch_count']) for s in servers)
        before = traffic()
        servers[0].kill()
        for client in clients[::3]:
            catch_up(client)
        moved = traffic() - before
        zk.set('/group/member-0', b'new')
        wait_for(lambda: changes[-1] == CHANGED, 'a change after the move')
        for client in clients:
            catch_up(client)
        began = time.monotonic()
        call(*clients[0].recipes.pop()[:2])
        catch_up(clients[0])
        destroy_ms = (time.monotonic() - began) * 1000
    return watches, moved, destroy_ms


def main() -> None:
    options = benchlib.Options(__doc__)
    options.add('members', 2000, 'the size of the group')
    options.add('subscribers', 0, 'the subscribers, or 0 for one per member')
    options.add_argument('release', help="a release's installation prefix")
    args = options.parse_args()
    why_not = netns.enter()
    if why_not:
        sys.exit(why_not)
    netns.run(['ip', 'link', 'set', 'lo', 'up'])
    files = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
    resource.setrlimit(resource.RLIMIT_NOFILE, (files, files))
    table = benchlib.Table('Library', 'Watches', 'Bytes after the death',
                           'Destroy (ms)')
    new = measure(args)
    table.row('this build', *new)
    libcorral.library = libcorral.load(args.release + '/lib/libcorral.so')
    libcorral.library.corral_reason.restype = ctypes.c_char_p
    old = measure(args)
    table.row('release', *old)
    table.row('ratio', *('%.4f' % (a / b) for a, b in zip(new, old)))


if __name__ == '__main__':
    main()
