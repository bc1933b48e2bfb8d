#!/usr/bin/python3
"""TLS with certificates on both sides: corrald and Apache ZooKeeper (Netty),
alternately in one run, and what new TLS connections cost other clients of
corrald. Prints rows for docs/bench.md.

    tests/bench/tls.py [--rounds N] [--seconds S] [--bars]

--bars: exits with 1 if a target is missed."""

import argparse
import json
import os
import statistics
import subprocess
import sys
import tempfile
from typing import Any, Dict, List, Sequence

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)),
                                '..'))
from harness import apache_server  # noqa: E402
from harness.certificates import Authority  # noqa: E402
from harness.corral_server import CorralServer  # noqa: E402
from harness.programs import CORRAL_BENCH  # noqa: E402
from harness.server_process import free_port  # noqa: E402

LOADS = [('get 100 B, 10 x 100', 'get -c 10 -d 100'),
         ('get 100 B, 50 x 1', 'get -c 50 -d 1'),
         ('set 100 B, 10 x 100', 'set -c 10 -d 100'),
         ('set 100 B, 50 x 1', 'set -c 50 -d 1')]
RATE_LEAST = 4.0  # times Apache's
CPU_MOST = 0.25
NEW_PER_SECOND = 300
P99_MOST = 2.0  # times that without new connections


class Bench:
    """corral-bench with a certificate of its own."""

    def __init__(self, directory: str) -> None:
        self.authority = Authority(directory)
        self.server = self.authority.issue('server')
        self.client = self.authority.issue('client')
        self.trust = self.authority.path('trust.pem')  # Java wants the name
        os.link(self.authority.file, self.trust)

    def config(self, port: int) -> Dict[str, Any]:
        return {'secureClientPort': port, 'maxClientCnxns': 0,
                'ssl.keyStore.location': self.server,
                'ssl.trustStore.location': self.trust}

    def begin(self, server: Any, port: int, arguments: str,
              *prefix: str) -> 'subprocess.Popen[str]':
        return subprocess.Popen(
            [*prefix, CORRAL_BENCH,
             '-s', 'localhost:%d' % port, '-p', str(server.pid), '--json',
             '--no-progress', '--tls-ca', self.trust,
             '--tls-cert', self.client] + arguments.split(),
            stdout=subprocess.PIPE, text=True)

    def run(self, server: Any, port: int, arguments: str) -> Dict[str, Any]:
        return finish(self.begin(server, port, arguments))


def finish(process: 'subprocess.Popen[str]') -> Dict[str, Any]:
    out = process.communicate()[0]
    if process.returncode != 0:
        raise SystemExit('corral-bench failed')
    result: Dict[str, Any] = json.loads(out)
    return result


def row(*cells: object) -> None:
    print('| %s |' % ' | '.join(str(cell) for cell in cells), flush=True)


def shown(value: float) -> str:
    return '{:,.0f}'.format(value) if value >= 1000 else '%.3g' % value


def judged(target: str, met: bool) -> str:
    return target + (', ok' if met else ', **missed**')


def rates(bench: Bench, args: argparse.Namespace) -> bool:
    """Both servers, A B A B. True: no target was missed."""
    good = True
    ports = [free_port() for _ in range(2)]
    apache = apache_server.ApacheServer(heap='1g', config=[
        '%s=%s' % item for item in bench.config(ports[0]).items()
        if item[0] != 'maxClientCnxns'] + [
        'serverCnxnFactory=org.apache.zookeeper.server.NettyServerCnxnFactory'
    ])
    with apache, CorralServer(bench.config(ports[1])) as corral:
        servers: Sequence[Any] = (apache, corral)
        for label, arguments in LOADS:
            found: List[List[Dict[str, Any]]] = [[], []]
            for _ in range(args.rounds):
                for side, server in enumerate(servers):
                    found[side].append(bench.run(
                        server, ports[side],
                        '%s -t %g' % (arguments, args.seconds)))
            for key, name, better in (
                    ('per_second', 'ops/s', 'more'),
                    ('server_cpu_us_per_operation', 'server CPU, us each',
                     'less')):
                a, c = [statistics.median(one[key] for one in side)
                        for side in found]
                target = '≥ %g x' % RATE_LEAST if better == 'more' else \
                    '≤ %g x' % CPU_MOST
                met = c / a >= RATE_LEAST if better == 'more' else \
                    c / a <= CPU_MOST
                good = good and met
                row(label, name, shown(a), shown(c), '%.2f x' % (c / a),
                    judged(target, met))
    return good


def new_connections(bench: Bench, args: argparse.Namespace) -> bool:
    """Other clients' p99, in turns without and with newcomers."""
    port = free_port()
    found: List[List[float]] = [[], []]
    opened: List[float] = []
    with CorralServer(bench.config(port)) as server:
        others = 'get -c 10 -r 2000 -t %g' % args.seconds
        for _ in range(args.rounds):
            for side in range(2):
                # Their own work, as much as the server's, gives way: in real
                # life it is done on other machines.
                new = bench.begin(
                    server, port, 'connect -c 20 -r %d -t %g' %
                    (NEW_PER_SECOND, args.seconds + 1),
                    'chrt', '--idle', '0') if side else None
                found[side].append(
                    bench.run(server, port, others)['latency_us']['p99'])
                if new is not None:
                    opened.append(finish(new)['per_second'])
    alone, beside = [statistics.median(side) for side in found]
    met = beside / alone <= P99_MOST
    row('get at 2,000 /s, beside %s new connections/s' %
        shown(statistics.median(opened)), 'latency us, p99, alone and beside',
        shown(alone), shown(beside), '%.2f x' % (beside / alone),
        judged('≤ %g x' % P99_MOST, met))
    return met


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument('--rounds', type=int, default=5)
    parser.add_argument('--seconds', type=float, default=5)
    parser.add_argument('--bars', action='store_true')
    args = parser.parse_args()
    with tempfile.TemporaryDirectory(prefix='bench-tls-') as directory:
        bench = Bench(directory)
        row('work', 'figure', 'Apache', 'Corral', 'ratio', 'target')
        row(*['---'] * 6)
        good = rates(bench, args)
        good = new_connections(bench, args) and good
    return 0 if good or not args.bars else 1


if __name__ == '__main__':
    sys.exit(main())
