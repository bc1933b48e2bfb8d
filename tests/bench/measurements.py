"""The measurements that targets.py checks and that report.py publishes.

Each measurement returns the samples of every round, as a mapping from a
workload to a variant to a list of samples. The variants alternate, and the
order is reversed in every second round."""

import argparse
import contextlib
import sys
import time
import traceback
from typing import Any, Callable, Dict, Iterable, List, Tuple, TypeVar

import benchlib
import services
from benchlib import ABBA, Report, Results
from harness import zkwire
from services import Sample, Service

Samples = Dict[str, Results]
Result = TypeVar('Result')

PIPELINED = '-c 10 -d 100'
LIGHT_RATES = 1000, 5000
# The README shows the first rate. At the second rate, three servers of
# ZooKeeper or etcd and their client can use most of a machine with two cores.
LATENCY_RATES = 200, 1000
THROUGHPUT_LOADS = {'Writes, 12 × 100': '-c 12 -d 100 set',
                    'Writes, 48 × 1': '-c 48 set',
                    'Reads, 12 × 100': '-c 12 -d 100 get',
                    '90% reads, 48 × 1': '-c 48 mixed'}
# The history's background work starts when a log segment is completed, so
# these loads must fill at least one segment of 64 MB.
HISTORY_CREATES = 500000
LOCK_CYCLES = 400000
LOCK_BATCH = 500
# ZooKeeper writes its first snapshot after at most this many transactions.
DISK_CREATES = 100000
MEMORY_ZNODES = 500000
IDLE_SESSIONS = 5000


class Bench(contextlib.ExitStack):
    """Holds the options, and the servers that several measurements share."""

    def __init__(self, args: argparse.Namespace,
                 rivals: Dict[str, Callable[[int], Service]]) -> None:
        super().__init__()
        self.args = args
        self.rivals = rivals
        self.shared: Tuple[int, Dict[str, Service]] = 0, {}

    def scaled(self, count: int) -> int:
        return max(int(count * self.args.scale), 1)

    def corral(self, count: int, *settings: str) -> Service:
        return services.Corral(count, self.args.corrald, ''.join(
            line + '\n' for line in [*self.args.config, *settings]))

    def start(self, product: str, count: int) -> Service:
        if product == 'Corral':
            return self.corral(count)
        return self.rivals.get(product, services.ZooKeeper)(count)

    def stop_shared(self) -> None:
        self.close()
        self.shared = 0, {}

    def warmed_up(self, count: int) -> Dict[str, Service]:
        """Returns servers of Corral and of each rival that have the keys of
        the load generator. The servers run until stop_shared()."""
        if self.shared[0] != count:
            self.stop_shared()
            self.shared = count, {}
            for product in 'Corral', *self.rivals:
                service = self.enter_context(self.start(product, count))
                self.shared[1][product] = service
                service.load('populate')
                service.warm_up(self.args.warm)
        return self.shared[1]

    def attempt(self, variant: str, run: Callable[[], Result]) -> Result:
        """Repeats a failed run of a rival once, because an overloaded rival
        can time out or change leaders. Failures of Corral are never retried,
        because they must be noticed."""
        try:
            return run()
        except (Exception, SystemExit):
            if variant not in self.rivals:
                raise
            traceback.print_exc()
            print('warning: repeating the failed run of', variant,
                  file=sys.stderr)
            return run()

    def rounds(self, title: str, variants: Iterable[str],
               run: Callable[[str], Sample], count: int = 0) -> Results:
        def logged(variant: str, number: int) -> Sample:
            sample = self.attempt(variant, lambda: run(variant))
            if self.args.verbose:
                print('%s, %s, round %d:' % (title, variant, number + 1),
                      *('%s=%s' % (name, benchlib.shown(value))
                        for name, value in sample.items()), file=sys.stderr)
            return sample

        return benchlib.compare(variants, logged, count or self.args.rounds,
                                ABBA)


def create(service: Service, count: int) -> Sample:
    return service.measure('%s -k %d -t 3600 create' % (PIPELINED, count))


def cycle_lock(service: Service, cycles: int) -> Report:
    """Sends the writes of an uncontended lock: creates an ephemeral sequential
    znode and deletes it. The names are predictable, so the requests can be
    pipelined. The tree stays small, while every cycle uses a new path."""
    acquire = zkwire.request(1, 'create', path='/lock/lock-', data=b'x' * 100,
                             flags=3)
    before, after = zkwire.request(
        1, 'delete', path='/lock/lock-%010d' % 0).split(b'%010d' % 0)
    began = time.monotonic()
    with zkwire.open_session(service.ensemble.leader().address) as conn:
        conn.must('create', path='/lock')
        for first in range(0, cycles, LOCK_BATCH):
            batch = range(first, min(first + LOCK_BATCH, cycles))
            conn.send(b''.join(b'%b%b%010d%b' % (acquire, before, n, after)
                               for n in batch))
            for _ in range(2 * len(batch)):
                reply = conn.read_frame()
                if reply is None or reply[12:16] != bytes(4):
                    raise SystemExit('a lock request failed: %r' % reply)
        conn.must('closeSession')
    return {'operations': 2 * cycles,
            'per_second': 2 * cycles / (time.monotonic() - began)}


def with_and_without_history(bench: Bench, title: str,
                             load: Callable[[Service], Sample]) -> Samples:
    """Uses a new server for each run, so that the peak memory is the run's."""
    def run(variant: str) -> Sample:
        with bench.corral(1, *settings[variant]) as service:
            return load(service)

    settings: Dict[str, List[str]] = {
        'disabled': ['historyBytes=0'], 'default': []}
    bench.stop_shared()
    return {title: bench.rounds(title, settings, run)}


def history_creates(bench: Bench) -> Samples:
    return with_and_without_history(bench, 'Creates', lambda service: create(
        service, bench.scaled(HISTORY_CREATES)))


def history_locks(bench: Bench) -> Samples:
    return with_and_without_history(
        bench, 'Lock cycles', lambda service: service.measure_call(
            lambda: cycle_lock(service, bench.scaled(LOCK_CYCLES))))


def second_identity(bench: Bench) -> Samples:
    """Uses separate servers for the two variants, because fair queuing stays
    active for some time after the second identity has stopped."""
    identities = {'one identity': 1, 'two identities': 2}
    load = '%s -t %g --filled set' % (PIPELINED, bench.args.seconds / 2)
    samples = {}
    bench.stop_shared()
    for title, count in ('One server', 1), ('Three servers', 3):
        with bench.corral(count) as first, bench.corral(count) as second:
            sides = dict(zip(identities, (first, second)))
            for service in sides.values():
                service.load('populate')
            samples[title] = bench.rounds(
                title, identities, lambda variant: sides[variant].measure(
                    load, identities=identities[variant]))
    return samples


def disk_writes(bench: Bench) -> Samples:
    """Uses new servers for each run, because the size of the tree determines
    the size of ZooKeeper's snapshots and of Corral's merges."""
    def run(product: str) -> Sample:
        with bench.start(product, 3) as service:
            return create(service, bench.scaled(DISK_CREATES))

    bench.stop_shared()
    return {'Creates': bench.rounds('Creates', ['Corral', 'ZooKeeper'], run)}


def fixed_rate(service: Service, rate: int, seconds: float) -> Sample:
    """Sends writes at a fixed rate on one connection to the leader."""
    return service.measure('-c 1 -r %d -t %g --filled set' % (rate, seconds),
                           service.ensemble.leader().hosts)


def light_load(bench: Bench) -> Samples:
    """Compares Corral with the floor."""
    def run(variant: str) -> Sample:
        if variant == 'floor':
            return services.measure_floor(rate, bench.args.seconds)
        return fixed_rate(running[variant], rate, bench.args.seconds)

    running = bench.warmed_up(3)
    samples = {}
    for rate in LIGHT_RATES:
        title = '{:,} writes/s'.format(rate)
        samples[title] = bench.rounds(title, ['floor', 'Corral'], run)
    return samples


def latency(bench: Bench) -> Samples:
    running = bench.warmed_up(3)
    samples = {}
    for rate in LATENCY_RATES:
        title = '{:,} writes/s'.format(rate)
        samples[title] = bench.rounds(
            title, running, lambda product: fixed_rate(
                running[product], rate, bench.args.seconds))
    return samples


def throughput(bench: Bench) -> Samples:
    """Spreads the connections of each load over all servers."""
    def run(product: str) -> Sample:
        return running[product].measure(
            '-t %g --filled %s' % (bench.args.seconds, load))

    running = bench.warmed_up(3)
    samples = {}
    for title, load in THROUGHPUT_LOADS.items():
        samples[title] = bench.rounds(title, running, run)
    return samples


def memory(bench: Bench) -> Samples:
    """Measures a new server, fills it, and measures it again before and after
    a restart."""
    def run(product: str) -> Sample:
        with bench.start(product, 1) as service:
            service.wait_idle(burst=False)
            sample = {'empty_mb': service.memory_bytes() / 1e6}
            service.measure('-k %d populate' % znodes)
            sample['filled_mb'] = service.memory_bytes() / 1e6
            sample['restart_s'] = service.restart()
            service.wait_idle(burst=False)
            return {**sample, 'restarted_mb': service.memory_bytes() / 1e6}

    znodes = bench.scaled(MEMORY_ZNODES)
    title = '{:,} znodes or keys'.format(znodes)
    bench.stop_shared()
    return {title: bench.rounds(title, ['Corral', *bench.rivals], run, 1)}


def sessions(bench: Bench) -> Samples:
    """Uses new servers, because a used server would reuse freed memory."""
    def run(product: str) -> Sample:
        with bench.start(product, 1) as service:
            service.load('-c 100 -t 0.2 idle')
            before = service.memory_bytes()
            after = service.load('-c %d -t 1 idle' % count)['server_rss_bytes']
            return {'session_bytes': (after - before) / count}

    count = bench.scaled(IDLE_SESSIONS)
    title = '{:,} sessions'.format(count)
    bench.stop_shared()
    return {title: bench.rounds(title, ['Corral', 'ZooKeeper'], run, 1)}


def figure(results: Dict[str, Any], name: str) -> Results:
    """Extracts one figure from the samples of the variants that have it."""
    return Results({variant: [sample[name] for sample in samples]
                    for variant, samples in results.items()
                    if name in samples[0]})
