#!/usr/bin/env python3
"""Compares two builds of libcorral in the workloads of recipes.py. Both builds
use the same driver and the same three servers.

    tests/bench/recipes_against.py /opt/corral-0.7.0/lib
    tests/bench/recipes_against.py /opt/corral-0.7.0/lib --kind apache

Build both libraries with the same compiler flags. Each ratio is the median of
the rounds. The second table shows the duration of a handover among ten
contenders, measured in round trips of a slow network. For that table, this
build uses the fast_handover option.

With --bars, the exit status is 1 if a workload is more than 5% slower, or if a
handover on Corral takes more than 1.2 round trips."""

import contextlib
import os
import queue
import socket
import statistics
import sys
import threading
import time
from typing import Tuple

import benchlib
import recipes
import rig
from harness import zkwire
from harness.programs import LIBRARIES, built_test
from harness.proxy import Proxy

SIZES = {'lock': [1, 2, 3, 10, 100], 'queue': [1000], 'workers': [8],
         'membership': [10, 200], 'barrier': [10]}
BUILDS = OLD, NEW = 'libcorral-baseline', 'libcorral'
DELAY_S = 0.04


class SlowNetwork(Proxy):
    """Delays requests without limiting how many are in transit."""

    def __init__(self, target: Tuple[str, int]) -> None:
        self.transit: 'queue.Queue[Tuple[float, socket.socket, bytes]]' = \
            queue.Queue()
        threading.Thread(target=self.deliver, daemon=True).start()
        super().__init__(target)

    def deliver(self) -> None:
        while True:
            due, sink, data = self.transit.get()
            time.sleep(max(0, due - time.monotonic()))
            with contextlib.suppress(OSError):
                sink.sendall(data)

    def _pass(self, data: bytes, sink: socket.socket, way: str) -> bool:
        sink.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        if way == 'down':
            return super()._pass(data, sink, way)
        self.transit.put((time.monotonic() + DELAY_S, sink, data))
        return True

    def round_trip_s(self) -> float:
        """Returns the median duration of a write."""
        host, port = self.hosts.split(':')
        durations = []
        with zkwire.open_session((host, int(port))) as conn:
            for _ in range(15):
                began = time.monotonic()
                conn.must('setData', path='/', data=b'', version=-1)
                durations.append(time.monotonic() - began)
        return statistics.median(durations)


class Comparison(recipes.Benchmark):
    def start(self) -> None:
        self.ensembles = dict.fromkeys(
            BUILDS, self.enter_context(rig.ensemble(self.args.kind)))
        for build, directory in zip(BUILDS, (self.args.baseline, LIBRARIES)):
            library = os.path.abspath(directory + '/libcorral.so')
            if not os.path.exists(library):
                raise SystemExit('cannot find ' + library)
            self.commands[build] = ['env', 'LD_PRELOAD=' + library,
                                    built_test('recipes-driver')]

    def settle(self) -> None:
        """Does nothing, because the warm-up suffices for small workloads."""

    def compare(self, table: benchlib.Table, recipe: str, size: int) -> float:
        case = recipes.Case(recipe, size, NEW,
                            length=1000 if recipe == 'workers' else 0)
        rates = benchlib.compare(
            BUILDS, lambda build, _: self.measure(
                case._replace(client=build), self.args.seconds).rate,
            self.args.rounds, benchlib.ABBA)
        ratios = rates.ratios(OLD, NEW)
        table.row(recipes.label(case), *rates.medians(),
                  benchlib.times(rates.ratio(OLD, NEW)),
                  '%.2f to %.2f' % (min(ratios), max(ratios)))
        return rates.ratio(OLD, NEW)

    def handover_round_trips(self, build: str) -> float:
        with contextlib.closing(SlowNetwork(
                self.ensembles[build].leader().address)) as network:
            self.drivers[build] = recipes.Driver(
                self.commands[build] + [network.hosts], self.args.deadline)
            self.callback(self.drivers[build].kill)
            rate = self.measure(recipes.Case('lock', 10, build), 2).rate
            return 1 / rate / network.round_trip_s()


def main() -> int:
    parser = benchlib.Options(__doc__, rounds=8, seconds=0.4,
                              only=list(SIZES), bars=False)
    parser.add_argument('baseline', help='the directory of libcorral.so')
    parser.add('kind', 'corral', 'the servers: corral or apache')
    parser.set_defaults(deadline=60, max_sessions=sys.maxsize)
    args = parser.parse_args()
    with Comparison(args) as bench:
        bench.start()
        if args.kind == 'apache':
            bench.measure(recipes.Case('lock', 10, OLD), 15)  # Warm the JVMs.
        table = benchlib.Table('Workload', 'Baseline (per second)',
                               'This build', 'Ratio', 'Range')
        worst = min(bench.compare(table, recipe, size)
                    for recipe in args.only for size in SIZES[recipe])
        bench.commands[NEW].insert(1, 'FAST_HANDOVER=1')
        old, new = map(bench.handover_round_trips, BUILDS)
    print()
    benchlib.Table('Figure', 'Baseline', 'This build').row(
        'Round trips per handover', old, new)
    return int(args.bars and (worst < 0.95 or
                              (args.kind == 'corral' and new > 1.2)))


if __name__ == '__main__':
    sys.exit(main())
