#!/usr/bin/env python3
"""Measures the cost of 100,000 idle sessions, and the time they take to move.

The first part measures the memory and CPU time that one server needs for
sessions with a timeout of 30 s. The second part kills one of three servers,
and measures how long its sessions take to resume on the other two.

Each session needs a file descriptor. If `ulimit -n` is too low, the script
opens fewer sessions and makes them ping more often, so that the total rate of
pings stays the same. It exits with status 1 if a target is missed."""

import argparse
import resource
import sys

import moved
import rig
from benchlib import Options
from builds import Build
from harness.programs import CORRALD

TIMEOUT_MS = 30000
OTHER_FILES = 1000


def allowed(wanted: int) -> int:
    _, most = resource.getrlimit(resource.RLIMIT_NOFILE)
    resource.setrlimit(resource.RLIMIT_NOFILE, (most, most))
    if most == resource.RLIM_INFINITY:
        return wanted
    return min(wanted, most - OTHER_FILES)


def idle(count: int, args: argparse.Namespace, verdict: rig.Verdict) -> None:
    with Build(CORRALD) as server:
        rig.bench([server], 'idle -c 100', seconds=0.5)
        before = server.rss_bytes()
        result = rig.bench([server], 'idle -c %d --timeout %d' % (
            count, TIMEOUT_MS * count // args.sessions), seconds=args.seconds)
    size = (result['server_rss_bytes'] - before) / count
    cores = result['server_cores']
    print('{:,} idle sessions: {:,.0f} B each; {:.3f} cores for the pings of '
          '{:,}'.format(count, size, cores, args.sessions), flush=True)
    verdict.bar('at most 2,048 B each', size <= 2048)
    verdict.bar('at most 0.2 cores', cores <= 0.2)


def move(count: int, args: argparse.Namespace, verdict: rig.Verdict) -> None:
    args.sessions = count
    with rig.ensemble('corral') as e:
        for name in ('follower', 'leader'):
            leader = e.leader()
            victim = leader if name == 'leader' else rig.wait_for(
                e.followers, 'a follower', 60)[0]
            result = moved.move(e, victim, args)
            print('{:,} sessions move, their server (the {}) was killed: '
                  '{:,.0f} ms until all are resumed'.format(
                      count, name, result['marks'][1]['all_resumed_ms']),
                  flush=True)
            verdict.bar('%s: all resumed, none expired, nothing lost%s' % (
                name, ''.join(': ' + w for w in rig.wrongs(result))),
                not rig.wrongs(result) and result['resumed'] >= count)


def main() -> int:
    args = Options(__doc__, sessions=100000, seconds=20.0,
                   rate=500.0).parse_args()
    verdict = rig.Verdict()
    count = allowed(args.sessions)
    idle(count, args, verdict)
    move(count, args, verdict)
    return verdict.status()


if __name__ == '__main__':
    sys.exit(main())
