#!/usr/bin/env python3
"""Compares corrald and Apache ZooKeeper (Netty) with mutual TLS, in
alternating runs. The script also measures how new TLS connections affect the
p99 latency of other clients of corrald."""

import argparse
import os
import statistics
import subprocess
import sys
import tempfile
from typing import Any, Dict, List

from benchlib import (Options, Report, Table, bench_command, compare, cpu_us,
                      finish_bench, p99_us, per_second, shown, start_bench,
                      times)
from harness import apache_server
from harness.certificates import Authority
from harness.corral_server import CorralServer
from harness.server_process import free_port

LOADS = [('get 100 B, 10 x 100', 'get -c 10 -d 100'),
         ('get 100 B, 50 x 1', 'get -c 50 -d 1'),
         ('set 100 B, 10 x 100', 'set -c 10 -d 100'),
         ('set 100 B, 50 x 1', 'set -c 50 -d 1')]
RATE_LEAST = 4.0  # This and CPU_MOST are ratios to Apache ZooKeeper.
CPU_MOST = 0.25
NEW_PER_SECOND = 300
P99_MOST = 2.0  # The ratio to the p99 latency without new connections.


class Bench:
    """Runs corral-bench with a client certificate."""

    def __init__(self, directory: str) -> None:
        self.authority = Authority(directory)
        self.server = self.authority.issue('server')
        self.client = self.authority.issue('client')
        # Java recognizes the format by the file name extension.
        self.trust = self.authority.path('trust.pem')
        os.link(self.authority.file, self.trust)

    def config(self, port: int) -> Dict[str, Any]:
        return {'secureClientPort': port, 'maxClientCnxns': 0,
                'ssl.keyStore.location': self.server,
                'ssl.trustStore.location': self.trust}

    def begin(self, server: Any, port: int, arguments: str,
              *prefix: str) -> 'subprocess.Popen[str]':
        return start_bench([
            *prefix,
            *bench_command('localhost:%d' % port, arguments, [server.pid]),
            '--tls-ca', self.trust, '--tls-cert', self.client])

    def run(self, server: Any, port: int, arguments: str) -> Report:
        return finish_bench(self.begin(server, port, arguments))


def judged(target: str, met: bool) -> str:
    return target + (', ok' if met else ', **missed**')


def rates(table: Table, bench: Bench, args: argparse.Namespace) -> bool:
    """Compares both servers. Returns true if all targets are met."""
    good = True
    ports = [free_port() for _ in range(2)]
    apache = apache_server.ApacheServer(heap='1g', config=[
        '%s=%s' % item for item in bench.config(ports[0]).items()
        if item[0] != 'maxClientCnxns'] + [
        'serverCnxnFactory=org.apache.zookeeper.server.NettyServerCnxnFactory'
    ])
    with apache, CorralServer(bench.config(ports[1])) as corral:
        servers = dict(zip((apache, corral), ports))
        for label, arguments in LOADS:
            results = compare(servers, lambda server, _: bench.run(
                server, servers[server],
                '%s -t %g' % (arguments, args.seconds)), args.rounds)
            for figure, name, target in (
                    (per_second, 'ops/s', '≥ %g x' % RATE_LEAST),
                    (cpu_us, 'server CPU, us each', '≤ %g x' % CPU_MOST)):
                a, c = results.map(figure).medians()
                met = (c / a >= RATE_LEAST if figure is per_second
                       else c / a <= CPU_MOST)
                good = good and met
                table.row(label, name, a, c, times(c / a), judged(target, met))
    return good


def new_connections(table: Table, bench: Bench,
                    args: argparse.Namespace) -> bool:
    """Compares the p99 latency without and with new connections. Returns true
    if the target is met."""
    def run(busy: bool, _: int) -> float:
        # The connecting clients run at idle priority. Their handshakes cost as
        # much as the server's, and would normally run on other machines.
        new = bench.begin(
            server, port, 'connect -c 20 -r %d -t %g' %
            (NEW_PER_SECOND, args.seconds + 1),
            'chrt', '--idle', '0') if busy else None
        report = bench.run(server, port,
                           'get -c 10 -r 2000 -t %g' % args.seconds)
        if new is not None:
            opened.append(per_second(finish_bench(new)))
        return p99_us(report)

    port = free_port()
    opened: List[float] = []
    with CorralServer(bench.config(port)) as server:
        alone, beside = compare((False, True), run, args.rounds).medians()
    met = beside / alone <= P99_MOST
    table.row('get at 2,000 /s, beside %s new connections/s' %
              shown(statistics.median(opened)),
              'latency us, p99, alone and beside', alone, beside,
              times(beside / alone), judged('≤ %g x' % P99_MOST, met))
    return met


def main() -> int:
    args = Options(__doc__, rounds=5, seconds=5.0, bars=False).parse_args()
    with tempfile.TemporaryDirectory(prefix='bench-tls-') as directory:
        bench = Bench(directory)
        table = Table('work', 'figure', 'Apache', 'Corral', 'ratio', 'target')
        good = rates(table, bench, args)
        good = new_connections(table, bench, args) and good
    return 0 if good or not args.bars else 1


if __name__ == '__main__':
    sys.exit(main())
