#!/usr/bin/env python3
"""Measures early moves under load, and their cost when no server has failed.

  faults     Writers send 10,000 writes/s in each event of silent_server.py.
  sync-4     Every sync on every server takes 4 s.
  rtt-500    All round trips suddenly rise to 500 ms, plus or minus 25%.
  loss-5     The clients' links lose 5% of their packets in each direction.
             This case needs nftables.
  saturated  Each writer keeps 1,000 writes outstanding.
  idle       The servers' CPU time for idle watchers, and the time until all
             watchers have seen a change after a follower has frozen.

The sessions of session_load.c choose among three servers at random. "Moved"
counts the sessions that have left their first connection. A wrong version
reveals a repeated or lost write. The script needs network namespaces."""

import argparse
import collections
import contextlib
import json
import os
import resource
import statistics
import subprocess
import sys
import tempfile
import time
from typing import Any, Dict, List, Optional, Set

import benchlib
import services
from harness import SOURCE, lock_holder, processes, zkwire
from harness.checks import wait_for
from harness.ensemble import Ensemble
from harness.programs import LIBRARIES, SHIM
from harness.shim_disk import ShimDisk
from silent_server import EVENTS

import netns
from continuity import trial

SERVERS = 3
CLIENT_NODE = SERVERS
WRITERS = 30
CONDITIONS = ['sync-4', 'rtt-500', 'loss-5', 'saturated']
WRITE_FIGURES = ['Writes/s', 'Longest pause (s)', 'Moved', 'Lost locks',
                 'Failed', 'Wrong versions', 'Missed events', 'Elections']
NO_EARLY_MOVES = 'no early moves'
DEADLINE_S = 90
LOSS_RULES = '''add table loss
add chain loss input { type filter hook input priority 0; }
add rule loss input ip saddr %s numgen random mod 100 < 5 drop
add rule loss input ip daddr %s numgen random mod 100 < 5 drop
'''


class Run:
    """An ensemble and its clients. The variant is None for this build,
    NO_EARLY_MOVES, or the installation prefix of a release."""

    def __init__(self, stack: contextlib.ExitStack, args: argparse.Namespace,
                 variant: Optional[str]) -> None:
        early = variant != NO_EARLY_MOVES
        release = variant if early else None
        self.stack, self.args = stack, args
        self.network = stack.enter_context(netns.Network(SERVERS + 1))
        self.ensemble = stack.enter_context(
            Ensemble(config=services.CONFIG, network=self.network))
        servers, directory = self.ensemble.servers, self.ensemble.directory
        self.disks = [ShimDisk(SHIM, s.data_dir, power=False) for s in servers]
        for server, disk in zip(servers, self.disks):
            stack.callback(disk.close)
            server.env.update(disk.env)
            server.binary = lock_holder.corrald(release)
        tls = trial.enable_tls(servers, directory) if args.tls else []
        self.ensemble.start().wait_serving()
        self.hosts = ','.join('%s:%d' % (
            s.host, trial.TLS_PORT if tls else s.port) for s in servers)
        self.prefix = [*self.network.prefix(CLIENT_NODE), *tls, 'env',
                       'LD_LIBRARY_PATH=' +
                       (release + '/lib' if release else LIBRARIES)]
        self.options = '' if early else 'no_early_moves'
        self.programs: List[Any] = []

    def add(self, sessions: int, rate: int = 0, depth: int = 0) -> None:
        program = self.stack.enter_context(subprocess.Popen(
            [*self.prefix, self.args.program, self.hosts, *map(str, (
                sessions, self.args.timeout_ms, rate, depth)), self.options],
            stdin=subprocess.PIPE, stdout=subprocess.PIPE, bufsize=1,
            stderr=subprocess.DEVNULL, text=True))
        self.programs.append(program)
        # Start processes with a single session in batches, to save time.
        if sessions > 1 or (self.args.processes - len(self.programs)) % 4 == 0:
            wait_for(lambda: not self.ask('', self.programs[-4:])['pending'],
                     'the sessions', DEADLINE_S)

    def ask(self, command: str = '', programs: Any = ()) -> Dict[str, float]:
        """Returns the sums of the counters and the maximums of the times."""
        total: Dict[str, float] = collections.defaultdict(float)
        for program in programs or self.programs:
            program.stdin.write(command + '\n')
            for name, value in json.loads(program.stdout.readline()).items():
                total[name] = max(total[name], value) \
                    if name.endswith('_s') else total[name] + value
        return total

    def connections(self) -> Set[Any]:
        return set(trial.connections(*self.network.prefix(CLIENT_NODE)))

    def epoch(self) -> int:
        return max(int(server.info(2).get('Zxid', '0'), 16) >> 32
                   for server in self.ensemble.servers)

    def cpu_s(self) -> float:
        return sum(benchlib.process_cpu_s(server.pid)
                   for server in self.ensemble.servers)

    def inject(self, case: str) -> None:
        role, _, fault = case.partition('-')
        index = (self.ensemble.leader().id - (role == 'leader')) % SERVERS
        if fault == 'frozen':
            self.ensemble.servers[index].pause()
        elif fault == 'blackholed':
            self.network.block(self.network.isolated(index))
        elif fault == 'cut-off':
            self.network.block(self.network.halves(
                [index], set(range(SERVERS)) - {index}))
        elif fault == 'disk-hangs':
            self.disks[index].hold_syncs(True)
        elif case == 'sync-4':
            for disk in self.disks:
                disk.delay_syncs(4000000, 4000000)
        elif case == 'rtt-500':
            for node in range(SERVERS + 1):
                self.network.shape(node, 250)
        elif case == 'loss-5':
            for node in range(SERVERS + 1):
                netns.run([*self.network.prefix(node), 'nft', '-f', '-'],
                          LOSS_RULES % ((self.network.host(CLIENT_NODE),) * 2))


def measure_writers(args: argparse.Namespace, case: str,
                    variant: Optional[str]) -> List[float]:
    rate, depth = (args.rate, 100000) if case in EVENTS else \
        (0, 1000 if case == 'saturated' else 1)
    with contextlib.ExitStack() as stack:
        run = Run(stack, args, variant)
        for _ in range(args.processes):
            run.add(max(WRITERS // args.processes, 1), rate // args.processes,
                    depth)
        placed, epoch = run.connections(), run.epoch()
        run.ask('write')
        time.sleep(1)  # the warm-up
        run.inject(case)
        began, before = time.monotonic(), run.ask()['written']
        time.sleep(args.seconds)
        per_s = (run.ask('stop')['written'] - before) / (
            time.monotonic() - began)
        wait_for(lambda: not run.ask()['pending'], 'the replies', DEADLINE_S)
        end = run.ask()
        moved, elections = len(placed - run.connections()), run.epoch() - epoch
    return [per_s, end['pause_s'], moved, end['lost'], end['failed'],
            end['wrong_versions'], end['written'] - end['events'], elections]


def measure_watchers(args: argparse.Namespace,
                     release: Optional[str]) -> List[float]:
    with contextlib.ExitStack() as stack:
        run = Run(stack, args, release)
        for number in range(args.processes):
            run.add(len(range(number, args.sessions, args.processes)))
        time.sleep(args.timeout_ms / 2000)  # the warm-up
        before = run.cpu_s()
        time.sleep(args.seconds)
        cores = (run.cpu_s() - before) / args.seconds
        placed = run.connections()
        with zkwire.open_session(run.ensemble.leader().address) as conn:
            run.inject('follower-frozen')
            began = time.monotonic()
            conn.must('setData', path='/', data=b'x')
        # Poll rarely, because each poll wakes all processes.
        time.sleep(5)
        while (end := run.ask())['events'] < args.sessions and \
                time.monotonic() < began + args.timeout_ms / 500:
            time.sleep(2)
        moved = len(placed - run.connections())
    return [cores, end['last_event_s'] - began, moved,
            args.sessions - end['events']]


def summary(rounds: List[List[float]]) -> List[float]:
    """Returns the median of the first figure, and the worst other figures."""
    first, *others = zip(*rounds)
    return [statistics.median(first), *(max(f, key=abs) for f in others)]


def report(args: argparse.Namespace, case: str) -> None:
    if case == 'idle':
        table = benchlib.Table(case, 'Cores', 'Longest pause (s)', 'Moved',
                               'Missed events')
        results = benchlib.compare(
            [args.release, None], lambda release, _:
            measure_watchers(args, release), args.rounds, benchlib.ABBA)
    elif case in CONDITIONS:
        table = benchlib.Table(case, *WRITE_FIGURES)
        results = benchlib.compare(
            [args.release, NO_EARLY_MOVES, None], lambda variant, _:
            measure_writers(args, case, variant), args.rounds, benchlib.ABBA)
    else:
        table = benchlib.Table('Event', *WRITE_FIGURES)
        results = benchlib.compare(
            EVENTS if case == 'faults' else [case], lambda event, _:
            measure_writers(args, event, None), args.rounds)
    for variant, rounds in results.items():
        if args.verbose:
            print(variant, rounds, file=sys.stderr)
        table.row(variant or 'this build', *summary(rounds))
    print()


def main() -> None:
    options = benchlib.Options(
        __doc__, only=['faults', *CONDITIONS, 'idle'], rate=10000, rounds=1,
        seconds=10.0, verbose=False)
    options.add('sessions', 10000, 'the number of idle watchers')
    options.add('processes', 10, 'the number of client processes')
    options.add('timeout-ms', 10000, 'the session timeout')
    options.add('tls', False, 'connect to the servers with TLS')
    options.add('release', None,
                'the installation prefix of a release to compare')
    args = options.parse_args()
    if unknown := set(args.only) - {'faults', 'idle', *CONDITIONS, *EVENTS}:
        options.error('unknown measurement: ' + ', '.join(unknown))
    if why_not := netns.enter():
        sys.exit(why_not)
    files = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
    resource.setrlimit(resource.RLIMIT_NOFILE, (files, files))
    with tempfile.TemporaryDirectory() as directory:
        args.program = os.path.join(directory, 'session_load')
        processes.capture(
            ['cc', '-O2', '-o', args.program, '-I%s/client-lib' % SOURCE,
             os.path.join(services.HERE, 'session_load.c'), '-L' + LIBRARIES,
             '-lcorral', '-levent_core'], 0)
        for case in args.only:
            report(args, case)


if __name__ == '__main__':
    main()
