#!/usr/bin/env python3
"""Measures loads that last long enough to include the servers' background
work, such as checkpoints, snapshots and the deletion of files.

  writes    Three servers hold a million znodes. The first load sends 1,000
            small writes/s and 4 MB/s of large writes for three minutes. The
            second load writes 100,000 of the znodes as fast as possible for a
            minute.
  watchers  20,000 sessions on five servers watch a znode, which is written
            before and immediately after the leader is killed.

report.py publishes the same measurements."""

import time
from concurrent.futures import ThreadPoolExecutor
from typing import Callable, Dict, List

import etcd
import page
import services
import watchers
from benchlib import Options
from harness import processes
from harness.programs import CORRALD
from measurements import Bench, Samples
from services import Sample, Service

ZNODES, HOT_ZNODES = 1000000, 100000
LATENCY_S, THROUGHPUT_S = 180, 60
SMALL_WRITES = '-c 3 -r 1000'
LARGE_KEYS = '--path /large -k 100 -b 100000'
LARGE_WRITES = '-c 1 -r 40'
WATCHER_SERVERS = 5
# On two slow cores, etcd does not complete the benchmark with 50,000 sessions.
WATCHER_SESSIONS = 20000
# The default heap and the default database quota leave too little headroom.
RIVALS: Dict[str, Callable[[int], Service]] = {
    'ZooKeeper': lambda count: services.ZooKeeper(count, heap='3g'),
    'etcd': lambda count: etcd.Etcd(
        count, '--quota-backend-bytes=%d' % (8 << 30))}

HEADINGS = {
    'p50': 'p50 (ms)', 'p90': 'p90 (ms)', 'p99': 'p99 (ms)',
    'p999': 'p99.9 (ms)', 'max': 'Maximum (ms)',
    'small_per_second': 'Small writes/s', 'large_mb': 'Large writes (MB/s)',
    'per_second': 'Highest write rate (writes/s)',
    'update_s': 'Update (s)', 'failover_s': 'Update after a leader kill (s)',
    'disconnected': 'Disconnections', 'expired': 'Expired sessions',
    'memory_mb': 'Memory per server (MB)',
}
# For these figures, the median would hide a bad round.
WITH_WORST = 'p99', 'p999', 'max', 'failover_s', 'expired'


def version_of(corrald: str) -> str:
    return processes.capture([corrald, '--version'],
                             status=0).stdout.split()[1]


def each_product(bench: Bench, title: str, count: int,
                 measure: Callable[[Service], Sample]) -> Samples:
    """Measures each product in every round, on new servers."""
    def run(product: str) -> Sample:
        with products[product](count) as service:
            return measure(service)

    products: Dict[str, Callable[[int], Service]] = {'Corral': bench.corral}
    if old := bench.args.against:
        products['Corral ' + version_of(old)] = \
            lambda count: services.Corral(count, old)
    products.update({name: RIVALS[name] for name in bench.rivals})
    bench.stop_shared()
    return {title: bench.rounds(title, products, run)}


def steady_latency(service: Service, znodes: int, seconds: float) -> Sample:
    """Returns the latency of the small writes, and the completed rates."""
    common = '-t %g --filled set' % seconds
    with service.second_identity(), ThreadPoolExecutor() as pool:
        large = pool.submit(
            service.load, '%s %s %s' % (LARGE_WRITES, LARGE_KEYS, common),
            service.ensemble.leader().hosts)
        small = service.load('%s -k %d %s' % (SMALL_WRITES, znodes, common))
    return {**{name: us / 1000 for name, us in small['latency_us'].items()
               if name in HEADINGS},
            'small_per_second': small['per_second'],
            'large_mb': large.result()['per_second'] / 10}


def writes(bench: Bench) -> Samples:
    def measure(service: Service) -> Sample:
        service.load('-k %d populate' % znodes)
        service.load(LARGE_KEYS + ' populate')
        service.warm_up(bench.args.warm)
        sample = steady_latency(service, znodes, bench.scaled(LATENCY_S))
        with service.second_identity():
            report = service.load('-c 12 -d 100 -k %d -t %d --filled set' % (
                bench.scaled(HOT_ZNODES), bench.scaled(THROUGHPUT_S)))
        return {**sample, 'per_second': report['per_second']}

    znodes = bench.scaled(ZNODES)
    return each_product(bench, '{:,} znodes or keys'.format(znodes), 3,
                        measure)


def watcher_failover(bench: Bench) -> Samples:
    def measure(service: Service) -> Sample:
        with watchers.Watchers(service, count) as sessions:
            sessions.wait_updated()
            sessions.update()  # The first update warms up the servers.
            sample = {
                'update_s': sessions.update(),
                'memory_mb': service.memory_bytes() / WATCHER_SERVERS / 1e6}
            leader = service.ensemble.leader()
            began = time.monotonic()
            leader.kill()
            sessions.update()
            sample['failover_s'] = time.monotonic() - began
            # Give sessions that the new leader has missed the time to expire.
            time.sleep(bench.scaled(watchers.SESSION_TIMEOUT_S + 5))
            totals = sessions.totals()
        if not isinstance(service, etcd.Etcd):  # gRPC hides disconnections.
            sample['disconnected'] = totals['disconnected']
        return {**sample, 'expired': totals['expired']}

    count = bench.scaled(WATCHER_SESSIONS)
    watchers.require_descriptors(watchers.SESSIONS_PER_PROCESS)
    return each_product(bench, '{:,} sessions'.format(count), WATCHER_SERVERS,
                        measure)


def table(samples: Samples) -> str:
    """Returns a table with a column for each product."""
    def cell(runs: List[Sample], name: str) -> str:
        if name not in runs[0]:
            return '-'
        median = page.number(page.median(runs, name))
        if name not in WITH_WORST or len(runs) == 1:
            return median
        return '%s (%s)' % (median, page.number(max(r[name] for r in runs)))

    (title, results), = samples.items()
    return page.table([[title, *results], *(
        [heading, *(cell(runs, name) for runs in results.values())]
        for name, heading in HEADINGS.items()
        if name in results['Corral'][0])])


def main() -> None:
    loads = {'writes': writes, 'watchers': watcher_failover}
    parser = Options(__doc__, only=list(loads), against=None,
                     corral_only=False, rounds=3, scale=1.0, warm=40.0,
                     verbose=False)
    args = parser.parse_args()
    if not set(args.only) <= set(loads):
        parser.error('--only accepts ' + ', '.join(loads))
    vars(args).update(corrald=CORRALD, config=[])
    with Bench(args, {} if args.corral_only else RIVALS) as bench:
        for name in args.only:
            print(table(loads[name](bench)) + '\n', flush=True)


if __name__ == '__main__':
    main()
