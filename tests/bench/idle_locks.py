#!/usr/bin/env python3
"""Measures what idle lock holders cost an ensemble of three servers.

Each holder has its own session and lock, and sends only what libcorral needs
to keep the session alive. The script combines the library and the servers of
this build with those of an installed release. It reports the CPU time of all
server threads, and the packets that the servers send and receive, each also as
a ratio to the release. It needs network namespaces to count the packets."""

import argparse
import contextlib
import resource
import subprocess
import sys
import tempfile
import time
from pathlib import Path
from typing import Any, Dict, Optional, Tuple

import benchlib
import rig
from harness import lock_holder, processes
from harness.checks import wait_for

import netns

SERVERS = 3
SESSIONS_PER_PROCESS = 1000
SETUP_S = 30  # for the locks of one process


def packets(server: Any) -> int:
    """Returns the packets that a server has sent and received."""
    for line in Path('/proc/%d/net/dev' % server.pid).read_text().splitlines():
        name, _, counters = line.partition(':')
        if name.strip() == 'eth0':
            return int(counters.split()[1]) + int(counters.split()[9])
    raise SystemExit('%r has no network interface' % server)


def count(log: Any, event: str) -> int:
    return Path(log.name).read_text().count('"e":"%s"' % event)


def sample(ensemble: Any) -> Tuple[float, float, int]:
    return (time.monotonic(),
            sum(benchlib.process_cpu_s(s.pid) for s in ensemble.servers),
            sum(map(packets, ensemble.servers)))


def measure(args: argparse.Namespace, program: str,
            servers: Optional[str]) -> Dict[str, float]:
    with contextlib.ExitStack() as stack:
        network = stack.enter_context(netns.Network(SERVERS))
        ensemble = stack.enter_context(rig.ensemble(
            'corral', SERVERS, binary=lock_holder.corrald(servers),
            network=network))
        logs = []
        # Use a multiple of the number of servers to spread the sessions.
        programs = SERVERS * -(-args.sessions // SERVERS //
                               SESSIONS_PER_PROCESS)
        for number in range(programs):
            locks = len(range(number, args.sessions, programs))
            log = stack.enter_context(tempfile.NamedTemporaryFile('ab'))
            logs.append(log)
            process = subprocess.Popen(
                [program, '--keep', '--one-thread', '--check-ms', '200',
                 '--path', '/locks-%d' % number, '--hosts',
                 ensemble.servers[number % SERVERS].hosts,
                 *[str(args.timeout_ms)] * locks],
                stdin=subprocess.PIPE, stdout=log)
            stack.callback(processes.end_hard, process)
            wait_for(lambda: count(log, 'got') >= locks, 'the locks', SETUP_S)
        time.sleep(args.timeout_ms / 2000)  # the warm-up
        before = sample(ensemble)
        time.sleep(args.seconds)
        seconds, cpu_s, sent = (
            b - a for a, b in zip(before, sample(ensemble)))
        lost = sum(count(log, 'lost') for log in logs)
        if lost:
            raise SystemExit('%d idle holders lost a lock' % lost)
    return {'cores': cpu_s / seconds, 'packets': sent / seconds}


def main() -> None:
    options = benchlib.Options(__doc__, sessions=10000, seconds=20.0, rounds=3)
    options.add('timeout-ms', 10000, 'the session timeout')
    options.add_argument('release', help="a release's installation prefix")
    args = options.parse_args()
    why_not = netns.enter()
    if why_not:
        sys.exit(why_not)
    files = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
    resource.setrlimit(resource.RLIMIT_NOFILE, (files, files))
    old = args.release
    # Each variant names the library and the servers. None is this build.
    variants = [(old, old), (old, None), (None, old), (None, None)]
    with tempfile.TemporaryDirectory() as directory:
        programs = {old: lock_holder.build(directory + '/old', old),
                    None: lock_holder.build(directory + '/new', None)}
        results = benchlib.compare(
            variants, lambda variant, _: measure(args, programs[variant[0]],
                                                 variant[1]),
            args.rounds, benchlib.ABBA)
    cores = results.map(lambda result: result['cores'])
    rates = results.map(lambda result: result['packets'])
    table = benchlib.Table('Library', 'Servers', 'Cores', 'Ratio',
                           'Packets/s', 'Ratio')
    for variant, load, rate in zip(variants, cores.medians(), rates.medians()):
        table.row(*('release' if part else 'this build' for part in variant),
                  load, benchlib.times(cores.ratio(variants[0], variant)),
                  rate, benchlib.times(rates.ratio(variants[0], variant)))


if __name__ == '__main__':
    main()
