#!/usr/bin/env python3
"""libcorral, the drop-in and Apache's C client, one connection each,
alternately on the same Corral server. A ZooKeeper server would be the
bottleneck, and would hide most of the difference between the libraries.

    make -C build-tests/gcc bench-clients
    tests/bench/client.py --build build-tests/gcc

CPU is that of the client's process by getrusage(), user and system together,
for each operation. As it comes, Apache's client resolves the servers' names
each time it looks at its socket; "tuned" tells it to do so once a minute, and
is what the others are compared with. Where a request is asked for: by the
callback of an earlier one ("from callbacks"), or by the main thread. What is
outstanding is measured against a server that is stopped (SIGSTOP). Needs
Debian's libzookeeper-mt-dev; the drop-in is measured where its library is
built."""

import json
import os
import signal
import subprocess
import sys

from benchlib import (STANDALONE_CONFIG, Options, Table, compare, per_second,
                      shown)
from rig import Verdict, apache_server
from harness.corral_server import CorralServer
from harness.programs import BUILD

WORKS = {'get': 'Reads', 'set': 'Writes'}
LOADS = [(work, depth, by) for depth in (100, 1000) for work in ('get', 'set')
         for by in ('callback', 'main')]


class Client:
    def __init__(self, name, program, **env):
        self.name = name
        self.program = program
        self.env = dict(os.environ, **env)

    def start(self, *arguments):
        return subprocess.Popen(
            [self.program] + [str(a) for a in arguments], env=self.env,
            stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)

    def finish(self, process, text=None):
        out, _ = process.communicate(text)
        if process.returncode != 0:
            raise SystemExit('%s: %s: status %d: %s' % (
                self.name, process.args, process.returncode, out))
        return json.loads(out.splitlines()[-1])

    def run(self, hosts, work, depth, seconds, by):
        return self.finish(self.start(hosts, work, depth, seconds, by))

    def hold(self, server, hosts, work, count):
        """Bytes of memory for each of count requests without an answer."""
        process = self.start(hosts, 'hold-' + work, count)
        if process.stdout.readline() != 'ready\n':
            raise SystemExit('%s: no server' % self.name)
        os.kill(server.pid, signal.SIGSTOP)
        try:
            result = self.finish(process, 'go\n')
        finally:
            os.kill(server.pid, signal.SIGCONT)
        if result['outstanding'] != count:
            raise SystemExit('%s: %d answered by a stopped server?' % (
                self.name, count - result['outstanding']))
        return result['bytes_each']


def clients_of(build):
    """Apache's tuned one first: the others are compared with it."""
    programs = {name: os.path.join(build, 'bench', 'client-load-' + name)
                for name in ('apache', 'corral')}
    for path in programs.values():
        if not os.path.exists(path):
            raise SystemExit('%s is missing: make bench-clients, with '
                             'libzookeeper-mt-dev installed' % path)
    found = [Client('Apache, tuned', programs['apache'], RESOLVE_SELDOM='1'),
             Client('Apache, as it comes', programs['apache']),
             Client('libcorral', programs['corral'])]
    library = os.path.join(os.path.abspath(build), '.libs')
    if os.path.exists(os.path.join(library, 'libzookeeper_mt.so.2')):
        found.append(Client('drop-in', programs['apache'],
                            LD_LIBRARY_PATH=library))
    return found


def row(table, work, figure, clients, values):
    """values: a list for each client. Gives the ratios to the first."""
    medians = values.medians()
    ratios = [m / medians[0] for m in medians[1:]]
    table.row(work, figure, medians[0], *(
        '%s (%.2f x)' % (shown(m), r) for m, r in zip(medians[1:], ratios)))
    return dict(zip([c.name for c in clients[1:]], ratios))


def measure(table, args, clients, hosts, label):
    """[(what, ratio of rates, ratio of CPU)]"""
    seen = []
    for work, depth, by in LOADS:
        if args.only and '%s-%d-%s' % (work, depth, by) not in args.only:
            continue
        results = compare(clients, lambda client, _: client.run(
            hosts, work, depth, args.seconds, by), args.rounds)
        title = '%s%s, 1 × %d, from %s' % (
            WORKS[work], label, depth,
            'callbacks' if by == 'callback' else 'the main thread')
        rates = row(table, title, 'Requests/s', clients,
                    results.map(per_second))
        cpus = row(table, title, 'Client CPU time (µs)', clients,
                   results.map(lambda r: r['user_us'] + r['system_us']))
        seen.append((title, rates['libcorral'], cpus['libcorral']))
    return seen


def judge(seen, rates_too):
    """Where the server is the slower one, only the CPU says something."""
    verdict = Verdict()
    for title, rate, cpu in seen:
        verdict.bar('%s: CPU <= 0.5 x: %.2f' % (title, cpu), cpu <= 0.5)
        if rates_too:
            verdict.bar('%s: ops >= 2 x: %.2f' % (title, rate), rate >= 2)
    return verdict.status()


def held(table, args, clients, server, hosts):
    for work in ('get', 'set'):
        if args.only and 'held' not in args.only:
            continue
        row(table, '{}, {:,} outstanding'.format(
            WORKS[work], args.outstanding),
            'Memory per request (bytes)', clients,
            compare(clients, lambda client, _: client.hold(
                server, hosts, work, args.outstanding), 1))


def main():
    parser = Options(__doc__, rounds=3, seconds=2.0)
    parser.add('build', BUILD, 'the directory of the client programs; '
               'set CORRAL_BUILD to select the server')
    parser.add('outstanding', 1000000, 'the requests that "held" sends')
    parser.add('only', [], 'get-100-callback, set-1000-main, held, ...')
    parser.add('apache', False, "also on Apache's server, where it is the "
               'server that limits the rate')
    args = parser.parse_args()
    clients = clients_of(args.build)
    beside = []
    table = Table('work', 'figure', *(c.name for c in clients))
    with CorralServer(STANDALONE_CONFIG) as server:
        seen = measure(table, args, clients, server.hosts, '')
        held(table, args, clients, server, server.hosts)
    if args.apache:
        with apache_server.ApacheServer(heap='1g') as server:
            beside = measure(table, args, clients, server.hosts,
                             ' on ZooKeeper')
    return judge(seen, True) | judge(beside, False)


if __name__ == '__main__':
    sys.exit(main())
