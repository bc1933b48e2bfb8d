#!/usr/bin/env python3
"""Measures how an empty server synchronizes from a snapshot under load.

The snapshot has ten million znodes, and the other two servers handle 2,000
writes per second meanwhile. This needs 10 GB of memory and 20 GB of disk
space. The script exits with status 1 if the transfer takes more than 15 s, if
the p99 latency of the writes more than doubles, or if a write is lost."""

import argparse
import os
import shutil
import sys
import time
from typing import Dict, List

import rig
from benchlib import Options, p99_ms, p99_us
from harness.corral_server import CorralServer
from harness.ensemble import Ensemble, Member

CALM_S = 5.0


def fill(member: Member, args: argparse.Namespace) -> None:
    """Fills the member's directory by running a standalone server on it."""
    with CorralServer(directory=member.directory, config=rig.CONFIG) as server:
        rig.bench([server], 'populate --keep -k %d -b %d' % (
            args.znodes, args.bytes))
        assert server.stop(60) == 0


def threads(member: Member) -> Dict[str, float]:
    """Returns the CPU seconds of the server by thread name."""
    found: Dict[str, float] = {}
    tasks = '/proc/%d/task' % member.pid
    for task in os.listdir(tasks):
        with open('%s/%s/stat' % (tasks, task)) as stat:
            name, _, rest = stat.read().partition('(')[2].rpartition(')')
        used = sum(map(int, rest.split()[11:13])) / os.sysconf('SC_CLK_TCK')
        found[name] = found.get(name, 0) + used
    return found


def busy(before: Dict[str, float], after: Dict[str, float]) -> str:
    return ', '.join('%s %.1f' % (name, used - before.get(name, 0))
                     for name, used in sorted(after.items())
                     if used - before.get(name, 0) >= 0.1)


def main() -> int:
    parser = Options(__doc__, znodes=10000000, rate=2000)
    parser.add('bytes', 100, 'the bytes of data in each znode')
    args = parser.parse_args()
    verdict = rig.Verdict()
    with Ensemble(config=rig.CONFIG) as e:
        first, second, empty = e.servers
        fill(first, args)
        shutil.copytree(first.data_dir, second.data_dir)
        os.sync()  # Otherwise the first fsync would wait for the whole copy.
        both: List[Member] = [first, second]
        for member in both:
            member.start()
        for member in both:
            member.wait_serving(120)
        leader = e.leader()
        load = '-r %d --path /load' % args.rate

        def copy() -> None:
            empty.start()
            rig.wait_in_sync(e, empty, 600)

        calm = rig.gap_report(both, load, lambda: time.sleep(CALM_S))
        before = threads(leader)
        began = time.monotonic()
        meanwhile = rig.gap_report(both, load, copy)
        seconds = time.monotonic() - began
        print('CPU s of the leader: %s; of the other: %s' % (
            busy(before, threads(leader)), busy({}, threads(empty))))
    ratio = p99_us(meanwhile) / p99_us(calm)
    print('{:,} znodes: {:.1f} s until in sync; p99 of {:,} writes/s {:.3g} ms'
          ' ({:.3g} before)'.format(args.znodes, seconds, args.rate,
                                    p99_ms(meanwhile), p99_ms(calm)),
          flush=True)
    wrong = rig.wrongs(meanwhile)
    verdict.bar('in sync after 15 s', seconds <= 15)
    verdict.bar('p99 at most doubled: %.2f x' % ratio, ratio <= 2)
    verdict.bar('nothing lost, none expired %s' % ' '.join(wrong), not wrong)
    return verdict.status()


if __name__ == '__main__':
    sys.exit(main())
