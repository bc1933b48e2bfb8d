#!/usr/bin/env python3
"""Measures the recipes of libcorral, the commands that handle a subtree and
the HTTP routes that carry data, each on a small and a large input.

    tests/bench/interfaces.py
    tests/bench/interfaces.py --only 'Counter,corral export,/v1/children'

--only selects the rows whose name contains one of the texts. Each input gets
three new servers. Half of an input's values are text, and half are binary.
Each run checks its result. After a write, it counts the znodes and reads the
last znode.

All figures are per unit, for the small and then the large input. The client is
the recipes driver, the command, or `corral web`. "Raw" is the CPU time that
corral-bench and the servers need for the fewest reads and writes that could do
the same work. "Large / small" compares the sum of the client's and the
servers' CPU time, and should not exceed 3. A command's figures include its
process and its session, which favors the large input, so the routes show the
growth more exactly. recipes.py compares the recipes with Curator and kazoo."""

import argparse
import base64
import contextlib
import functools
import http.client
import json
import os
import random
import resource
import subprocess
import sys
import time
from pathlib import Path
from typing import Any, Callable, Dict, Iterable, List, NamedTuple, Tuple

import benchlib
import recipes
import rig
from harness import history_wire, zkwire
from harness.corral_cli import Cli
from harness.corral_web import Web
from harness.ensemble import Ensemble
from harness.programs import built_test
from interface_rows import CROWDS, NAME, ROWS, Axis, Input, Row

GROWTH_MAX = 3
SESSION_TIMEOUT_MS = 3600000  # The sessions of the script send no pings.
CONFIG = f'maxSessionTimeout={SESSION_TIMEOUT_MS}\n{history_wire.READS_PAST}'
MULTI_BYTES = 900000
CALLS = 100  # the number of znodes for which {each} stands


class Cost(NamedTuple):
    elapsed_us: float
    requests: float
    client_us: float
    servers_us: float

    @property
    def cpu_us(self) -> float:
        return self.client_us + self.servers_us

    def since(self, start: 'Cost') -> 'Cost':
        return Cost(*(b - a for a, b in zip(start, self)))

    def per(self, units: float) -> 'Cost':
        return Cost(*(figure / units for figure in self))


@functools.lru_cache(maxsize=1000)
def make_value(size: int, binary: bool, version: int) -> bytes:
    """Returns a value. The versions of a text differ in every 50th line."""
    if binary:
        return (b'needle' + random.Random(version).randbytes(size))[:size]
    lines = ('"needle %d": "caf\u00e9 %d",\n' % (n, n % 50 or version)
             for n in range(size // 20 + 1))
    text = ''.join(lines).encode()[:size].decode(errors='ignore')
    return text.encode().ljust(size)


def make_paths(shape: Input) -> List[str]:
    """Returns relative paths, parents first, and not in the order of names."""
    paths: List[str] = []
    for n in range(shape.number):
        if shape.kind == 'chains':
            parent = n - 1 if n % shape.fanout else -1
        else:
            parent = n // shape.fanout - 1
        paths.append('%s/item_%08x' % (paths[parent] if parent >= 0 else '',
                                       n * 2654435761 % 2 ** 32))
    return paths


class Site(contextlib.ExitStack):
    """An ensemble with one input in /input, and the clients that use it."""

    def __init__(self, shape: Input, args: argparse.Namespace) -> None:
        super().__init__()
        self.input, self.args = shape, args
        self.paths = make_paths(shape) if shape.kind != 'none' else ['']
        self.calls = 1
        self.paths_used = 0
        self.contenders: List[zkwire.Conn] = []

    def start(self) -> None:
        self.ensemble: Ensemble = self.enter_context(rig.ensemble(
            'corral', self.args.servers, config=CONFIG))
        self.servers = sorted(self.ensemble.servers,
                              key=lambda server: server.mode() == 'leader')
        self.connect()
        self.cli = Cli(self.servers[0].hosts)
        self.web = self.enter_context(Web('--servers', self.servers[0].hosts))
        self.driver = recipes.Driver(
            [built_test('recipes-driver'), *(s.hosts for s in self.servers)],
            180)
        self.callback(self.driver.process.stdin.close)
        self.callback(self.driver.kill)
        # The placeholders of a call. `filled` and `changed` are the zxids
        # after the znodes were created, and after they were changed or
        # deleted. A call with {each} is repeated for the first CALLS znodes,
        # and one with {after} or {next} is repeated for each page.
        self.fields: Dict[str, Any] = dict(
            leader=self.servers[-1].hosts, count=self.input.number, after='',
            next='', backup=os.path.join(self.ensemble.directory, 'backup'),
            file=os.path.join(self.ensemble.directory, 'file'))
        self.set_path('/input')
        self.fill()
        if self.input.kind in ('tree', 'chains'):
            self.change()
        self.input_fields = self.fields

    def connect(self) -> None:
        self.wires = [history_wire.Wire(server.address,
                                        timeout_ms=SESSION_TIMEOUT_MS)
                      for server in self.servers]
        for wire in self.wires:
            self.callback(wire.sock.close)
        self.wire = self.wires[0]

    # The steps that prepare a run.

    def set_path(self, path: str) -> None:
        self.path = path
        self.fields = dict(self.fields, path=path, last=path + self.paths[-1])

    def new_path(self) -> None:
        self.paths_used += 1
        self.set_path('/run%d' % self.paths_used)

    def data(self, number: int, version: int) -> bytes:
        return make_value(self.input.size, number % 2 == 0, version)

    def write(self, op: str, numbers: Iterable[int], version: int) -> str:
        """Applies op to the znodes in large multis. Returns the last zxid."""
        batches = [bytearray()]
        header = zkwire.i32(zkwire.OPS[op]) + b'\0' + zkwire.i32(-1)
        for n in numbers:
            part = zkwire.body_of(op, path=self.path + self.paths[n],
                                  data=self.data(n, version))
            if len(batches[-1]) + len(part) > MULTI_BYTES:
                batches.append(bytearray())
            batches[-1] += header + part
        for batch in batches:
            self.wire.send(zkwire.frame(
                zkwire.i32(1) + zkwire.i32(zkwire.OPS['multi']) + batch +
                zkwire.MULTI_END))
            reply = self.wire.read_raw_reply()
            assert reply.body[:4] == header[:4], reply
        return hex(reply.zxid)

    def fill(self) -> None:
        self.wire.must('create', path=self.path)
        if self.input.kind == 'queue':
            recipes.fill_queue(self.ensemble, self.path, self.input.number,
                               'libcorral')
        elif self.input.kind == 'sessions':
            for n, path in enumerate(self.paths):
                conn = self.enter_context(zkwire.open_session(
                    self.servers[n % len(self.servers)].address,
                    timeout=SESSION_TIMEOUT_MS))
                conn.must('create', path=f'{self.path}{path}__lock__', flags=3)
                self.contenders.append(conn)
        elif self.input.kind != 'none':
            self.fields['filled'] = self.write('create',
                                               range(len(self.paths)), 1)

    def change(self) -> None:
        self.fields['changed'] = self.write('setData',
                                            range(len(self.paths)), 2)

    def delete(self) -> None:
        self.write('delete', reversed(range(len(self.paths))), 0)
        self.fields['changed'] = hex(
            self.wire.must('delete', path=self.path).zxid)

    def index(self) -> None:
        """Updates the history's index, which a server builds on demand."""
        self.wire.page(history_wire.LOG, '/', depth=history_wire.ALL, limit=1)

    def export(self) -> None:
        self.call('corral export /input {file}')

    def backup(self) -> None:
        if not os.path.exists(self.fields['backup']):
            self.call('corral backup --rate 0 {backup}')

    # The bodies of requests, and the standard input of commands.

    def value(self) -> bytes:
        return self.data(len(self.paths) - 1, 2)

    def file(self) -> bytes:
        return Path(self.fields['file']).read_bytes()

    def acl(self) -> bytes:
        return b'"read"'

    def lines(self) -> bytes:
        return '\n'.join(self.paths).encode()

    def multi_lines(self) -> bytes:
        return b''.join(b"set %b '%b'\n" % (
            (self.path + path).encode(), self.value().replace(b'\n', b' '))
            for path in self.paths)

    def multi_writes(self) -> bytes:
        return json.dumps([
            dict(op='set', path=self.path + path,
                 data_base64=base64.b64encode(self.data(n, 2)).decode())
            for n, path in enumerate(self.paths)]).encode()

    def multi_reads(self) -> bytes:
        return json.dumps([dict(op='get', path=self.path + path)
                           for path in self.paths]).encode()

    # What the checks of the rows need.

    def descendants(self) -> int:
        reply = self.wire.ask('getAllChildrenNumber', path=self.path)
        return 0 if reply.err == zkwire.NO_NODE else reply.body['value']

    def has_version(self, version: int) -> bool:
        data = self.wire.must('getData', path=self.fields['last']).body['data']
        wanted = self.data(len(self.paths) - 1, version)
        return (self.descendants() == self.input.number and
                data.split() == wanted.split())

    # The calls.

    def command(self, call: str, body: bytes) -> bytes:
        words = call.format(**self.fields).split()[1:]
        if words[0] == 'watch':
            watches = self.watch_count()
            process = self.cli.start(*words, stdout=subprocess.PIPE,
                                     stderr=subprocess.DEVNULL)
            self.servers[0].wait_until(lambda: self.watch_count() > watches,
                                       'the watch', 60)
            self.change()
            return process.communicate(timeout=180)[0]
        status, output, errors = self.cli.result(*words, stdin=body)
        assert status == 0, (words, errors)
        return output

    def watch_count(self) -> int:
        return int(self.servers[0].metrics()['zk_watch_count'])

    def read_events(self, response: http.client.HTTPResponse) -> bytes:
        """Reads a stream until it has reported all znodes."""
        lines, left = [], self.input.number
        for line in response:
            lines.append(line)
            if line.startswith(b'event: ready'):
                self.change()
            left -= bool(NAME.search(line))
            if left == 0:
                break
        return b''.join(lines)

    def request(self, call: str, body: bytes) -> bytes:
        method, target = call.split()
        targets = [dict(self.fields, each=self.path + path) for path in
                   self.paths[:CALLS if '{each}' in call else 1]]
        self.calls = len(targets)
        outputs = []
        with contextlib.closing(http.client.HTTPConnection(
                self.web.host, self.web.port, timeout=180)) as link:
            for fields in targets:
                link.request(method, target.format(**fields).removesuffix(
                    '&next='), body)
                response = link.getresponse()
                assert response.status < 300, (call, response.read())
                is_stream = 'event-stream' in response.getheader(
                    'Content-Type', '')
                outputs.append(self.read_events(response) if is_stream
                               else response.read())
                if '{after}' in call or '{next}' in call:
                    page = json.loads(outputs[-1])
                    if page.get('left'):
                        targets.append(dict(fields, after=NAME.findall(
                            outputs[-1])[-1].decode()))
                    elif page.get('next'):
                        targets.append(dict(fields, next=page['next']))
        return b''.join(outputs)

    def call(self, call: str, body: bytes = b'') -> bytes:
        return (self.command if call.startswith('corral') else
                self.request)(call, body)

    # The measurements.

    def used(self) -> Cost:
        """Returns the totals so far."""
        children = resource.getrusage(resource.RUSAGE_CHILDREN)
        clients = [self.web.process.pid, self.driver.process.pid]
        client_s = (children.ru_utime + children.ru_stime +
                    sum(map(benchlib.process_cpu_s, clients)))
        return Cost(time.monotonic() * 1e6, 0, client_s * 1e6, sum(
            benchlib.process_cpu_s(s.pid) for s in self.servers) * 1e6)

    def received(self) -> int:
        return sum(int(server.info(60)['Received']) for server in self.servers)

    def sync(self) -> None:
        for wire in self.wires:
            wire.must('sync', path='/')

    def settle(self) -> None:
        self.sync()
        pause_s = self.args.seconds / 20
        for _ in range(200 if pause_s else 0):
            start = self.used()
            time.sleep(pause_s)
            if self.used().since(start).cpu_us < pause_s * 1e6 / 20:
                break

    def measure(self, work: Callable[[], Any]) -> Tuple[Any, Cost]:
        self.settle()
        received, start = self.received(), self.used()
        result = work()
        end = self.used()._replace(requests=self.received() - received)
        if self.wire.ask('ping') is None:  # A restore closes all sessions.
            self.ensemble.wait_serving()
            self.connect()
        self.sync()
        end = end._replace(servers_us=self.used().servers_us)
        return result, end.since(start)

    def run_call(self, row: Row, unit: str) -> Cost:
        for step in row.steps:
            getattr(self, step)()
        body = getattr(self, row.body)() if row.body else b''
        self.calls = 1
        output, cost = self.measure(lambda: self.call(row.call, body))
        is_single = '{each}' in row.call or '{last}' in row.call
        units = self.units(unit,
                           self.calls if is_single else self.input.number)
        assert row.check and row.check(self, output), (
            row.name, self.input, output[:500], output[-500:])
        return cost.per(units)

    def units(self, unit: str, znodes: int) -> float:
        return {'call': self.calls,
                'kB': znodes * self.input.size / 1000}.get(unit, znodes)

    def run_recipe(self, row: Row, unit: str) -> Cost:
        workload, size = row.call.split()[1], self.input.number
        if self.input.kind not in ('tree', 'chains'):
            self.new_path()
            self.fill()
        first_item = 0
        if workload == 'workers':
            first_item = 4 * size
            recipes.fill_queue(self.ensemble, self.path, first_item,
                               'libcorral')
        sessions = size if workload in CROWDS else 3
        self.driver.send('%s %s %d %d %d %f %f 0' % (
            workload, self.path, size, sessions, first_item,
            self.args.seconds / 2, self.args.seconds * 2))
        self.driver.expect('ready')
        self.settle()
        self.driver.send('go')
        self.driver.expect('first')
        self.driver.expect('start')
        start = self.used()._replace(requests=self.received())
        count = int(self.driver.expect('stop')[0])
        end = self.used()._replace(requests=self.received())
        if workload == 'workers':
            self.driver.send('end')
        self.driver.expect('done')
        self.calls = 1
        return end.since(start).per(count * self.units(
            unit, 1 if workload == 'large-items' else size))

    def run(self, row: Row, unit: str) -> Cost:
        """Returns the median of the runs that fit into --seconds."""
        costs: List[Cost] = []
        end = time.monotonic() + self.args.seconds
        while not costs or time.monotonic() < end:
            self.fields, self.path = self.input_fields, '/input'
            costs.append((self.run_call if row.check else self.run_recipe)(
                row, unit))
        return sorted(costs, key=lambda c: c.cpu_us)[(len(costs) - 1) // 2]

    def raw_us(self, letter: str) -> float:
        """Returns the CPU time of one raw read or write."""
        load = '%s -c 1 -k 3 -b %d -d %d' % (
            'get' if letter in 'rR' else 'set', self.input.size,
            1 if letter.isupper() else min(200, 2000000 // self.input.size))
        report, cost = self.measure(lambda: rig.bench(
            self.servers[:1], load, seconds=self.args.seconds * 4 or 0.01,
            warmup=0))
        return cost.cpu_us / max(report['operations'], 1)


Line = Tuple[Row, Axis]


def measure_all(lines: List[Line], args: argparse.Namespace
                ) -> Dict[Tuple[str, Input], Tuple[Cost, float]]:
    """Returns the cost and the raw CPU time of each row on each input."""
    # A backup contains the whole tree, and a restore interrupts the history,
    # so these rows do not share their servers with the other rows.
    groups: Dict[Tuple[Input, bool], List[Line]] = {}
    for row, axis in lines:
        for shape in dict.fromkeys([axis.small, axis.large]):
            groups.setdefault((shape, '{backup}' in row.call),
                              []).append((row, axis))
    results = {}
    raw_us: Dict[Tuple[str, int], float] = {}
    for (shape, _), group in groups.items():
        with Site(shape, args) as site:
            site.start()
            for row, axis in group:
                for letter in row.raw:
                    if (letter, shape.size) not in raw_us:
                        raw_us[letter, shape.size] = site.raw_us(letter)
                raw = sum(raw_us[letter, shape.size] for letter in row.raw)
                cost = site.run(row, axis.unit)
                results[row.name, shape] = cost, raw / (
                    shape.size / 1000 if axis.unit == 'kB' else 1)
                if args.verbose:
                    print(row.name, *shape, *map(benchlib.shown, cost),
                          file=sys.stderr)
    return results


def main() -> int:
    parser = benchlib.Options(__doc__, only=[''], seconds=0.25, bars=False,
                              verbose=False)
    parser.add('servers', 3, 'the number of servers')
    args = parser.parse_args()
    hard_limit = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
    resource.setrlimit(resource.RLIMIT_NOFILE, (hard_limit, hard_limit))
    lines = [(row, axis) for row in ROWS for axis in row.axes
             if any(text in row.name for text in args.only)]
    if not lines:
        parser.error('--only matches no row')
    results = measure_all(lines, args)
    table = benchlib.Table('Operation', 'Input', 'Unit', 'Time (µs)',
                           'Requests', 'Client CPU (µs)', 'Server CPU (µs)',
                           'Raw CPU (µs)', 'Large / raw', 'Large / small')
    is_flat = True
    for row, axis in lines:
        (small, small_raw), (large, large_raw) = (
            results[row.name, shape] for shape in (axis.small, axis.large))
        growth = large.cpu_us / small.cpu_us
        is_flat = is_flat and growth <= GROWTH_MAX
        table.row(row.title or '`%s`' % row.call, axis.label, axis.unit,
                  *(' → '.join(map(benchlib.shown, pair)) for pair in
                    zip((*small, small_raw), (*large, large_raw))),
                  benchlib.times(large.cpu_us / large_raw),
                  ('%s' if growth <= GROWTH_MAX else '**%s**') %
                  benchlib.times(growth))
    return int(args.bars and not is_flat)


if __name__ == '__main__':
    sys.exit(main())
