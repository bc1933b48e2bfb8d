#!/usr/bin/env python3
"""Compares two builds of libcorral in the workloads of recipes.py. Both builds
use the same driver. They also use the same three servers, unless --against
names the server of the baseline.

    tests/bench/recipes_against.py /opt/corral-0.7.0/lib
    tests/bench/recipes_against.py /opt/corral-0.7.0/lib --kind apache
    tests/bench/recipes_against.py /opt/corral-0.7.0/lib --only drain,flow \\
        --against /opt/corral-0.7.0/bin/corrald --seconds 10 --rounds 4

Two workloads measure the throughput of a queue, with items of 100 bytes. No
item may be finished twice. --sessions divides their calls or threads among a
different number of sessions, each of which has one queue handle.

drain  Items per second that one session takes and finishes with SIZE pending
       asynchronous calls. A round drains queues of 50,000 items until its time
       has elapsed, and excludes the time that it takes to fill them.
flow   Items per second that pass from SIZE producers to SIZE consumers, which
       use blocking calls and have a session each. The producers wait while
       the queue contains about 1,000 items.

Build both libraries with the same compiler flags. Each ratio is the median of
the rounds. The drain workload adds a table with the servers' raw write rate.
The lock workload adds a table with the duration of a handover among ten
contenders, measured in round trips of a slow network.

With --bars, the exit status is 1 if a workload is more than 5% slower, or if a
handover on Corral takes more than 1.2 round trips."""

import contextlib
import os
import queue
import socket
import statistics
import subprocess
import sys
import tempfile
import threading
import time
from typing import Tuple

import benchlib
import recipes
import rig
from harness import zkwire
from harness.programs import LIBRARIES
from harness.proxy import Proxy

SIZES = {'lock': [1, 2, 3, 10, 100], 'queue': [1000], 'workers': [8],
         'membership': [10, 200], 'barrier': [10], 'drain': [100, 1000],
         'flow': [20]}
LENGTHS = {'workers': 1000, 'flow': 1000, 'drain': 50000}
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
        if self.args.against:
            self.ensembles[OLD] = self.enter_context(rig.ensemble(
                'corral', binary=os.path.abspath(self.args.against)))
        for build, directory in zip(BUILDS, (self.args.baseline, LIBRARIES)):
            self.commands[build] = [self.build_driver(build, directory)]

    def build_driver(self, build: str, libraries: str) -> str:
        """Links the driver with one library. LD_PRELOAD cannot replace a
        library that has different symbol versions."""
        libraries = os.path.abspath(libraries)
        driver = os.path.join(
            self.enter_context(tempfile.TemporaryDirectory()), build)
        subprocess.run(['cc', '-O2', '-pthread', '-o', driver,
                        '-I', rig.ROOT + '/client-lib',
                        recipes.DRIVERS + '/libcorral_driver.c',
                        recipes.DRIVERS + '/libcorral_workloads.c',
                        libraries + '/libcorral.so',
                        '-Wl,-rpath,' + libraries], check=True)
        return driver

    def settle(self) -> None:
        """Does nothing, because the warm-up suffices for small workloads."""

    def sessions(self, case: recipes.Case) -> int:
        default = {'drain': 1, 'flow': 2 * case.size}.get(case.recipe)
        if default is None:
            return super().sessions(case)
        return int(self.args.sessions or default)

    def run_round(self, case: recipes.Case) -> float:
        """Returns the rate of one round."""
        samples = [self.measure(case, self.args.seconds)]
        while case.recipe == 'drain' and self.args.seconds > sum(
                case.length / sample.rate for sample in samples):
            samples.append(self.measure(case, self.args.seconds))
        if self.args.verbose:
            print(case.client, ', '.join(
                '%s %s' % (name, benchlib.shown(statistics.mean(values)))
                for name, values in zip(recipes.Sample._fields, zip(*samples))
            ), file=sys.stderr)
        return statistics.harmonic_mean(sample.rate for sample in samples)

    def compare(self, table: benchlib.Table, recipe: str, size: int) -> float:
        case = recipes.Case(recipe, size, NEW, length=LENGTHS.get(recipe, 0))
        rates = benchlib.compare(
            BUILDS, lambda build, _: self.run_round(
                case._replace(client=build)), self.args.rounds, benchlib.ABBA)
        ratios = rates.ratios(OLD, NEW)
        table.row(recipes.label(case), *rates.medians(),
                  benchlib.times(rates.ratio(OLD, NEW)),
                  '%.2f to %.2f' % (min(ratios), max(ratios)))
        return rates.ratio(OLD, NEW)

    def write_rate(self, build: str) -> float:
        return benchlib.per_second(rig.bench(
            self.ensembles[build].servers, 'set -c 12 -d 100',
            seconds=self.args.seconds, warmup=self.args.seconds / 2))

    def handover_round_trips(self, build: str) -> float:
        with contextlib.closing(SlowNetwork(
                self.ensembles[build].leader().address)) as network:
            self.drivers[build] = recipes.Driver(
                self.commands[build] + [network.hosts], self.args.deadline)
            self.callback(self.drivers[build].kill)
            rate = self.measure(recipes.Case('lock', 10, build), 2).rate
            return 1 / rate / network.round_trip_s()


def print_figure(name: str, *values: float) -> None:
    print()
    benchlib.Table('Figure', 'Baseline', 'This build').row(name, *values)


def main() -> int:
    parser = benchlib.Options(__doc__, rounds=8, seconds=0.4,
                              only=list(SIZES), against=None, sessions=0,
                              verbose=False, bars=False)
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
        missed = worst < 0.95
        if 'drain' in args.only:
            print_figure('Raw writes per second',
                         *map(bench.write_rate, BUILDS))
        if 'lock' in args.only:
            old, new = map(bench.handover_round_trips, BUILDS)
            print_figure('Round trips per handover', old, new)
            missed = missed or (args.kind == 'corral' and new > 1.2)
    return int(args.bars and missed)


if __name__ == '__main__':
    sys.exit(main())
