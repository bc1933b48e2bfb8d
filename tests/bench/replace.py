#!/usr/bin/env python3
"""Measures the pause when Corral replaces ZooKeeper one server at a time.

A kazoo and a Curator client write while three ZooKeeper servers are replaced.
The script reports the switch, which is the replacement of the second server:
how long that server was down, including its import, and how long each client
waited. The first server's import is outdated by then, so the pause includes a
snapshot transfer."""

import statistics
import time
from typing import Dict

from benchlib import Options
from harness import zkwire
from harness.applications import Applications
from harness.ensemble import Member
from harness.replacement import Replacement

VALUE = b'x' * 100


def fill(leader: Member, znodes: int) -> None:
    """Uses multis, because ZooKeeper needs minutes for single creates."""
    with zkwire.open_session(leader.address, timeout_s=120) as conn:
        for first in range(0, znodes, 1000):
            paths = ['/data-%d' % first] + [
                '/data-%d/%d' % (first, number) for number in range(999)]
            conn.must('multi', ops=[('create', dict(path=path, data=VALUE))
                                    for path in paths])
        conn.must('closeSession')


def measure(znodes: int, leader_at: int) -> Dict[str, float]:
    with Replacement(heap='2g').running() as servers:
        fill(servers.leader(), znodes)
        first, second, third = servers.in_order(leader_at)
        with Applications(servers.hosts) as applications:
            servers.replace(first)
            first.wait_log('event=waiting', 120)
            applications.wait_progress(200)
            began = time.monotonic()
            down_s = servers.replace(second)
            applications.wait_progress(200)
            result = {'down': down_s, **applications.pauses_s(began)}
            servers.replace(third)
            third.wait_serving()
            applications.check()
    return result


def main() -> None:
    args = Options(__doc__, znodes=1000000, rounds=3).parse_args()
    rounds = [measure(args.znodes, number % 3)
              for number in range(args.rounds)]
    for name in rounds[0]:
        values = [result[name] for result in rounds]
        print('%-8s median %.1f s, maximum %.1f s' % (
            name, statistics.median(values), max(values)))


if __name__ == '__main__':
    main()
