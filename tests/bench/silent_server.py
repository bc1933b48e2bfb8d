#!/usr/bin/env python3
"""Measures how long applications pause when their server fails silently.

Each row is a shortened trial of the continuity test, and has its requirements
(see tests/chaos/continuity/README). All applications start on the faulty
server, and the fault ends when they have all moved and completed a step. A
hung disk instead lasts longer than the session timeout.

"Servers" is the longest write of a client on a healthy server, which shows the
duration of a failover or a handover. Each client's column shows the pauses of
its slowest busy application and of its idle watcher. A busy pause includes up
to 50 ms between two steps. All times are in seconds.

etcd's pause is that of its slowest client when the leader freezes, as measured
by availability.py. The first run downloads and builds etcd.

The exit status is 1 if a pause exceeds its target, or if an application loses
a lock, sees a failed call, or repeats or misses a write or an event."""

import contextlib
import itertools
import json
import logging
import os
import random
import shutil
import statistics
import sys
import tempfile
import time
import types
from pathlib import Path
from typing import Any, Dict, Iterator, List, Set, Tuple

import availability
import benchlib
import etcd
import names
import rig

import netns
from continuity import applications, cells, trial, verdict
from recipes_run import now_us

EVENTS = ['%s-%s' % (role, fault)
          for fault in ('frozen', 'blackholed', 'cut-off', 'disk-hangs')
          for role in ('leader', 'follower')]
CLIENTS = ['libcorral', 'dropin', 'kazoo-proxy', 'curator-proxy']
# The staggered holders take too long to start. libcorral's leader is a lock.
CELLS = [cell for cell in cells.CELLS
         if cell.client in CLIENTS and cell != applications.STAGGERED
         if cell.application == 'watcher' or cell.load == 'busy' and
         cell.application in ('lock', 'leader', 'writer')]
HARMLESS: cells.Figures = dict.fromkeys(cells.DISTURBANCES, 0)
PACE_MS = 50
ETCD_TRIALS = 5
# This variable passes etcd's result into the namespace, where Go cannot
# download modules.
ETCD_PAUSE = 'SILENT_SERVER_ETCD_S'


class ShortTrial(trial.Trial):
    poll_s = 0.25

    @contextlib.contextmanager
    def loaded(self, rate: int, outcome: rig.Verdict) -> Iterator[None]:
        """Sends verified writes through the proxy to the faulty server."""
        proxy = types.SimpleNamespace(hosts=applications.PROXIES['busy'])
        with trial.unreachable(self.others):
            gap = rig.Gap([proxy], '-c 10 -d 1000 -w 0 -r %d --timeout %d' % (
                rate, self.timeout_s * 1000))
        with gap:
            yield
            report = gap.finish()
        wrong = rig.wrongs(report)
        outcome.bar('%.0f writes/s, %d reconnections, errors: %s' % (
            benchlib.per_second(report), report['resumed'], wrong or 'none'),
            not wrong and not report['resumed'])

    def start(self) -> None:
        super().start()
        # Let the fault begin anywhere between two probes of an idle watcher.
        time.sleep(0.5 + random.random())

    def sustain_fault(self, seconds: float, placed: Set[Any]) -> None:
        # That server keeps replying, so a busy client has no reason to move.
        if self.event.fault == 'disk-hangs':
            super().sustain_fault(seconds, placed)
            return
        began = now_us()
        self.producer.wake()
        left = self.wait_while(
            lambda: self.apps.silent(began, 'ok') or
            placed.intersection(trial.connections()), trial.START_S)
        assert not left, 'some clients did not move: %s' % left
        moved = now_us()
        self.wait_while(lambda: any(cell.load == 'busy' for cell in
                                    self.apps.silent(moved, 'ok')), seconds)

    def wait_for_cleanup(self) -> None:
        """Does nothing, because the benchmark ignores leftover znodes."""


def etcd_pause_s() -> float:
    with etcd.Etcd(3) as service:
        pauses = [availability.run_trial(
            service, 'etcd', lambda load: availability.freeze_leader(load, 0),
            1)[availability.GO_ON_ETCD]['client_pause_ms'] / 1000
            for _ in range(ETCD_TRIALS)]
    print('etcd:', *map(benchlib.shown, sorted(pauses)))
    return statistics.median(pauses)


def targets(event: str, failovers: List[float]) -> Dict[str, float]:
    if event.endswith('disk-hangs'):
        return {'busy': 0.5, 'idle': 0.5}
    if event.endswith('cut-off'):
        return {'busy': 2, 'idle': 3}
    return {'busy': min(1.5 * statistics.median(failovers or [0.8]),
                        float(os.environ.get(ETCD_PAUSE, 'inf'))), 'idle': 2}


def slowest(table: verdict.Table, client: str) -> str:
    return ' / '.join('%.2f' % max(
        table[cell.name]['pause'] for cell in CELLS
        if (cell.client, cell.load) == (client, load))
        for load in ('busy', 'idle'))


def main() -> int:
    options = benchlib.Options(__doc__, only=EVENTS)
    options.add('timeouts', ['4', '10', '30'], 'session timeouts in seconds')
    options.add('transports', ['tcp', 'tls'], 'tcp, tls or both')
    options.add('target', 'current', 'this build, or the release 0.7.0')
    options.add('rate', 0, 'additional writes per second through the proxy')
    options.add('no-etcd', False, 'do not measure etcd')
    options.add('save', None, 'write the figures to this JSON file')
    args = options.parse_args()
    if not args.no_etcd and ETCD_PAUSE not in os.environ:
        os.environ[ETCD_PAUSE] = str(etcd_pause_s())
    if why_not := netns.enter() or not names.enter() and 'no mount namespaces':
        sys.exit(why_not)
    logging.getLogger('kazoo').setLevel(logging.ERROR)
    top = tempfile.mkdtemp(prefix='silent-server-')
    target = applications.build_target(args.target, top)
    output = benchlib.Table('Event', 'Timeout', 'Transport', 'Servers',
                            *CLIENTS)
    outcome = rig.Verdict()
    results: Dict[Tuple[str, ...], Tuple[float, verdict.Table]] = {}
    for row in itertools.product(args.only, args.timeouts, args.transports):
        event, timeout, transport = row
        directory = tempfile.mkdtemp(prefix='-'.join(row) + '-', dir=top)
        with contextlib.ExitStack() as stack:
            run = ShortTrial(stack, target, event, CELLS, directory,
                             int(timeout), PACE_MS, transport == 'tls')
            if args.rate:
                stack.enter_context(run.loaded(args.rate, outcome))
            table = run.run()
        results[row] = run.producer.longest_wait_s, table
        output.row(*row, '%.2f' % run.producer.longest_wait_s,
                   *(slowest(table, client) for client in CLIENTS))
    if args.save:
        Path(args.save).write_text(json.dumps({
            ' '.join([*key, name]): figures
            for key, (_, table) in results.items()
            for name, figures in table.items()}))
    failovers = [results[r][0] for r in results if r[0] == 'leader-frozen']
    for key, (_, table) in results.items():
        pauses = targets(key[0], failovers)
        for cell in CELLS:
            if text := verdict.excess(table[cell.name], dict(
                    HARMLESS, pause=round(pauses[cell.load], 2))):
                outcome.bar(', '.join([*key, cell.name, text]), False)
    if outcome.failed:
        print('kept: ' + top)
        return 1
    shutil.rmtree(top)
    return 0


if __name__ == '__main__':
    sys.exit(main())
