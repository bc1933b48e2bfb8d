#!/usr/bin/python3
"""corrald against Apache ZooKeeper, alternately in one run: the standalone
rows of docs/reference/performance.md as a Markdown table.

    tests/bench/compare.py [--rounds N] [--seconds S] [--only NAME[,NAME]] [--big]

Each row is measured --rounds times on each
server, A B A B, and the medians are printed with their ratio. The million-znode
rows take minutes and run with --big. Absolute figures are this machine's;
ratios and server CPU are what travels.

    tests/bench/compare.py --against OLD_CORRALD [--rounds N] [--seconds S]
                     [--only NAME[,NAME]]

compares corrald with another build of it instead, in about five minutes, and
exits with 1 when a row takes over 5 % more CPU (tests/bench/builds.py says how
that is told from noise). It needs no Apache."""

import statistics
import sys
import time

import builds
import rig
from benchlib import (STANDALONE_CONFIG as CONFIG, Options, compare, cpu_us,
                      per_second)
from harness import apache_server, corral_server
from harness.programs import CORRALD

MILLION = 1000000


def written_bytes(pid):
    with open('/proc/%d/io' % pid) as f:
        for line in f:
            if line.startswith('write_bytes'):
                return int(line.split()[1])
    return 0


def bench(server, arguments, seconds=None):
    syncs = float(server.metrics()['zk_cnt_fsynctime'])
    wrote = written_bytes(server.pid)
    result = rig.bench([server], arguments, seconds=seconds)
    operations = max(result['operations'], 1)
    result['syncs'] = (float(server.metrics()['zk_cnt_fsynctime']) -
                       syncs) / operations
    result['written'] = (written_bytes(server.pid) - wrote) / operations
    return result


def start_apache(heap='1g'):
    # snapshots as Apache takes them by default; every commit is synced.
    return apache_server.ApacheServer(heap=heap).start()


def start_corral():
    server = corral_server.CorralServer(config=CONFIG, start=False)
    began = time.monotonic()
    server.start()
    server.started_in = time.monotonic() - began
    return server


LOADS = [
    # name, label, arguments, also latency
    ('get-deep', 'get 100 B, 10 x 100', 'get -c 10 -d 100', None),
    ('get-wide', 'get 100 B, 50 x 1', 'get -c 50 -d 1', None),
    ('set-deep', 'set 100 B, 10 x 100', 'set -c 10 -d 100', None),
    ('set-single', 'set 100 B, 1 x 1', 'set -c 1 -d 1', 'p50'),
    ('create-deep', 'create 100 B, 10 x 100',
     'create -c 10 -d 100 -k 4000000 -w 1 --keep', None),
    ('connect', 'connect + close, 10 at a time', 'connect -c 10', None),
    ('watch', '1 change to 10,000 watchers', 'watch -c 10001', 'all'),
]


def loads(table, args, servers):
    figures = {}
    for name, label, arguments, latency in LOADS:
        if args.only and name not in args.only:
            continue
        if name == 'create-deep':
            arguments += ' --path /create-{number}'
        results = figures[name] = compare(servers, lambda kind, number: bench(
            servers[kind], arguments.format(number=number), args.seconds),
            args.rounds)
        unit = 'events' if name == 'watch' else 'ops'
        table.row(label, unit + '/s', results.map(per_second), better='more')
        table.row(label, 'server CPU, us each', results.map(cpu_us))
        if latency == 'all':
            table.row(label, 'time to all, ms, p50', results.map(
                lambda r: r['time_to_all_us']['p50'] / 1000))
        elif latency:
            table.row(label, 'latency us, %s' % latency, results.map(
                lambda r: r['latency_us'][latency]))
        if name.startswith(('set', 'create')):
            table.row(label, 'syncs each', results.map(lambda r: r['syncs']))
            table.row(label, 'bytes written each', results.map(
                lambda r: r['written']))
    return figures


def half_rate(table, args, servers, figures):
    """Set at half of what Apache does at most, at fixed times."""
    if args.only and 'half-rate' not in args.only:
        return
    if 'set-deep' in figures:
        most = statistics.median(figures['set-deep'].map(per_second)['apache'])
    else:
        most = per_second(bench(servers['apache'], 'set -c 10 -d 100',
                                args.seconds))
    results = compare(servers, lambda kind, _: bench(
        servers[kind], 'set -c 10 -r %d' % (most / 2), args.seconds),
        args.rounds)
    for p in ('p50', 'p99'):
        table.row('set 100 B at %d /s (half of Apache\'s most)' % (most / 2),
                  'latency us, %s' % p,
                  results.map(lambda r: r['latency_us'][p]))


def idle(table, args):
    """On fresh servers: one that has worked has room left over."""
    if args.only and 'idle' not in args.only:
        return
    count = 5000
    figures = {}
    for kind, start in (('apache', start_apache), ('corral', start_corral)):
        server = start()
        try:
            bench(server, 'idle -c 100 -t 0.5')
            before = server.rss_bytes()
            result = bench(server, 'idle -c %d -t 3' % count)
            figures[kind] = [(result['server_rss_bytes'] - before) / count]
        finally:
            server.close()
    table.row('idle session', 'resident bytes', figures)


def cold_start(table, args):
    if args.only and 'cold-start' not in args.only:
        return
    apache, corral = [], []
    for _ in range(args.rounds):
        began = time.monotonic()
        with apache_server.ApacheServer():
            apache.append((time.monotonic() - began) * 1000)
        server = start_corral()
        corral.append(server.started_in * 1000)
        server.stop()
        server.close()
    table.row('cold start, empty data', 'ms to the first answer',
              {'apache': apache, 'corral': corral})


def big(table, args):
    """A million znodes: memory, restart, tails of a steady load."""
    figures = {}
    for name in ('apache', 'corral'):
        server = start_apache('4g') if name == 'apache' else start_corral()
        f = figures[name] = {}
        empty = server.rss_bytes()
        bench(server, 'populate -k %d --keep' % MILLION)
        f['populated'] = (server.rss_bytes() - empty) / MILLION
        result = bench(server, 'set -c 10 -r 5000 -k %d -w 2 --keep' % MILLION,
                       60 if args.seconds >= 5 else args.seconds)
        f['p99'] = result['latency_us']['p99'] / 1000
        f['p999'] = result['latency_us']['p999'] / 1000
        f['max'] = result['latency_us']['max'] / 1000
        f['written'] = result['written']
        if name == 'apache':
            server.process.kill()
            server.process.wait()
        else:
            server.stop()
        began = time.monotonic()
        server.start()
        f['restart'] = time.monotonic() - began
        bench(server, 'get -c 1 --keep', 1)
        f['restarted'] = (server.rss_bytes() - empty) / MILLION
        server.close()
    for key, work, figure in (
            ('populated', '1 M znodes of 100 B', 'resident B per znode'),
            ('restarted', '1 M znodes, after a restart',
             'resident B per znode'),
            ('restart', 'restart on 1 M znodes', 's to the first answer'),
            ('p99', '5,000 set/s over 1 M keys, 60 s', 'p99 ms'),
            ('p999', '5,000 set/s over 1 M keys, 60 s', 'p99.9 ms'),
            ('max', '5,000 set/s over 1 M keys, 60 s', 'max ms'),
            ('written', '5,000 set/s over 1 M keys, 60 s',
             'bytes written each')):
        table.row(work, figure, {name: [f[key]] for name, f in figures.items()})


def main():
    parser = Options(__doc__, only=[], against=None)
    parser.add_argument('--rounds', type=int, help='3; with --against 10')
    parser.add_argument('--seconds', type=float,
                        help='of each run: 5; with --against 1')
    parser.add('big', False, 'also measure a million znodes')
    args = parser.parse_args()
    if args.against:
        return builds.report(bench, args.against, CORRALD, args.rounds or 10,
                             args.seconds or 1, args.only)
    args.rounds, args.seconds = args.rounds or 3, args.seconds or 5
    table = rig.Table()
    servers = {'apache': start_apache(), 'corral': start_corral()}
    try:
        figures = loads(table, args, servers)
        half_rate(table, args, servers, figures)
    finally:
        for server in servers.values():
            server.close()
    idle(table, args)
    cold_start(table, args)
    if args.big:
        big(table, args)
    return 0


if __name__ == '__main__':
    sys.exit(main())
