#!/usr/bin/python3
"""A server with an empty disk takes a whole copy of ten million znodes while
the two others serve 2,000 writes a second.

    tests/bench/snapshot_transfer.py [--znodes 10000000] [--rate 2000]

For ten million znodes, it needs 10 GB of memory and 20 GB of disk. Exits 1
when it takes over 15 s, when the p99 of the writes more than doubles, or when
a write is lost."""

import argparse
import os
import shutil
import sys
import time
from typing import Any, Callable, Dict, List

import rig
from harness.corral_server import CorralServer
from harness.ensemble import Ensemble, Member

CALM_S = 5.0


def fill(member: Member, args: argparse.Namespace) -> None:
    """Alone: the others get copies of its directory."""
    with CorralServer(directory=member.directory, config=rig.CONFIG) as server:
        rig.bench([server], 'populate --keep -k %d -b %d' % (
            args.znodes, args.bytes))
        assert server.stop(60) == 0


def threads(member: Member) -> Dict[str, float]:
    """CPU seconds of each thread."""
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
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument('--znodes', type=int, default=10000000)
    parser.add_argument('--bytes', type=int, default=100)
    parser.add_argument('--rate', type=int, default=2000)
    args = parser.parse_args()
    verdict = rig.Verdict()
    with Ensemble(config=rig.CONFIG) as e:
        first, second, empty = e.servers
        fill(first, args)
        shutil.copytree(first.data_dir, second.data_dir)
        os.sync()  # else the servers' first syncs wait for all of it
        both: List[Member] = [first, second]
        for member in both:
            member.start()
        for member in both:
            member.wait_serving(120)
        leader = e.leader()

        def load(during: Callable[[], object]) -> Dict[str, Any]:
            with rig.Gap(both, '-c 20 -d 10 -w 1 -r %d --path /load' %
                         args.rate) as gap:
                during()
                result: Dict[str, Any] = gap.finish()
                return result

        def copy() -> None:
            empty.start()
            rig.wait_in_sync(e, empty, 600)

        calm = load(lambda: time.sleep(CALM_S))
        before = threads(leader)
        began = time.monotonic()
        meanwhile = load(copy)
        seconds = time.monotonic() - began
        print('CPU s of the leader: %s; of the other: %s' % (
            busy(before, threads(leader)), busy({}, threads(empty))))
    ratio = meanwhile['latency_us']['p99'] / calm['latency_us']['p99']
    print('{:,} znodes: {:.1f} s until in sync; p99 of {:,} writes/s {:.3g} ms'
          ' ({:.3g} before)'.format(
              args.znodes, seconds, args.rate,
              meanwhile['latency_us']['p99'] / 1000,
              calm['latency_us']['p99'] / 1000), flush=True)
    wrong = rig.wrongs(meanwhile)
    verdict.bar('in sync after 15 s', seconds <= 15)
    verdict.bar('p99 at most doubled: %.2f x' % ratio, ratio <= 2)
    verdict.bar('nothing lost, none expired %s' % ' '.join(wrong), not wrong)
    return verdict.status()


if __name__ == '__main__':
    sys.exit(main())
