#!/usr/bin/env python3
"""Measures locks, queues, group membership and barriers: libcorral on three
Corral servers, compared with Curator and kazoo on three ZooKeeper servers.

    tests/bench/recipes.py
    tests/bench/recipes.py --only lock,queue --clients libcorral --queue 1000

The client Curator-on-Corral, which is not measured by default, separates the
effect of the servers from the effect of the client library.

The first run downloads ZooKeeper and Curator with Maven. Each client runs in
one process and uses blocking calls, with one thread for each participant.

lock        Handovers per second. SIZE contenders release the lock immediately
            and queue again. Curator uses InterProcessMutex, and kazoo uses
            Lock. No two contenders may hold the lock at once.
queue       Cycles per second while SIZE items of 100 bytes are waiting. One
            session puts an item, takes the oldest item and finishes it.
            Curator uses DistributedQueue with a lock path and synchronous
            puts, and kazoo uses LockingQueue, so every client would redeliver
            the item of a crashed consumer. Every item must be taken once.
            The rate excludes the first two cycles of a handle, and the column
            "First operation" shows the duration of the first.
workers     Items per second that SIZE workers take and finish, with the same
            classes as in "queue". Each worker has a session, and replaces each
            item that it takes, so the queue keeps its length. The jobs take no
            time. The size 128 adds a case with a queue of ten times the
            length, and a case with 64 workers and jobs of 100 ms. Only
            libcorral runs the longer queue and the sizes above --max-sessions.
            The requests per item exclude the put, and the bytes are those that
            the servers send to the workers. No item may be finished twice.
            The first two takes of a libcorral handle are part of the setup.
membership  Cycles per second in a group of SIZE members, which share a
            session. A second session joins and leaves, and waits each time
            until an observer with a third session has seen the change. Curator
            uses PersistentNode and CuratorCache, because GroupMember has no
            listener. kazoo uses ShallowParty and ChildrenWatch, so kazoo alone
            does not read the data of a new member.
barrier     Members per second that enter and leave a double barrier of SIZE
            members. Each passage uses a new path, and the members meet inside
            the barrier, because kazoo's DoubleBarrier can hang otherwise.
            Curator uses DistributedDoubleBarrier. No member may pass early.

The exit status is 1 if a verification fails or if libcorral cannot run."""

# The drivers in recipes_drivers/ implement the workloads. A driver receives
# the servers as arguments, connects session N to server N modulo their count,
# and executes the commands on its standard input:
#
#     RECIPE PATH SIZE SESSIONS FIRST_ITEM WARMUP_SECONDS SECONDS JOB_MS
#
# For each command, the driver prints these lines:
#
#     ready                 The setup is complete. The driver waits for a line.
#     first                 The first operation is complete.
#     start                 The warm-up is over, and the measurement begins.
#     stop COUNT SECONDS    The measurement is over. Workers continue until
#                           the driver receives a line.
#     done TOTAL            The sessions are closed after TOTAL operations.
#
# A measurement begins and ends when an operation completes, so that slow
# operations are measured accurately. Before a driver exits because of a
# failure, it prints "error CAUSE" or "violation CAUSE".

import argparse
import contextlib
import itertools
import math
import os
import queue
import re
import resource
import statistics
import subprocess
import sys
import time
from typing import (Dict, Iterator, List, NamedTuple, Optional, Sequence,
                    Tuple)

import kazoo.version

import benchlib
import holders
import rig
from harness import processes, zkwire
from harness.ensemble import Ensemble
from harness.programs import built_test

DRIVERS = os.path.join(os.path.dirname(os.path.abspath(__file__)),
                       'recipes_drivers')
CLIENTS = ['libcorral', 'Curator', 'kazoo']
CURATOR_ON_CORRAL = 'Curator-on-Corral'
ALL_CLIENTS = [*CLIENTS, CURATOR_ON_CORRAL]
SIZES = {'lock': [10, 2000], 'membership': [10, 2000], 'barrier': [10, 200],
         'queue': [1000, 100000, 1000000], 'workers': [1, 128]}
UNITS = {'lock': ('handovers', 'contenders'), 'queue': ('cycles', 'items'),
         'membership': ('cycles', 'members'),
         'barrier': ('members', 'members'), 'workers': ('items', 'workers'),
         'drain': ('items', 'pending calls'),
         'flow': ('items', 'producers and consumers')}
# The workloads that start with a new queue, and whose requests are counted.
CONSUMING = 'workers', 'drain', 'flow'
# The number of workers and the duration of a job in the case with slow jobs.
JOB_WORKERS, JOB_MS = 64, 100
MANY_WORKERS = 128  # the number of workers for which the cost has a target
HEAP = '3g'
JUTE_MAXBUFFER = 64 << 20
# A longer queue increases the cost of ZooKeeper's snapshots and garbage
# collection, so it is created after all other measurements.
LONG_QUEUE = 100000
SETTINGS = """\
- All servers: maxClientCnxns=0, because all sessions come from one address.
- ZooKeeper: a heap of {heap} instead of 1000m, for the long queues.
- Curator: jute.maxbuffer={buffer}, because the default limits a queue to
  about 50,000 items. The ensemble tracker is disabled.
- Sessions have a timeout of 30 s, and are assigned to the two followers and
  the leader in turn.
- Each contender and each member of a barrier has a separate session, except
  that Curator and kazoo share at most {sessions} sessions, because each
  session costs them three or more threads.
- The versions are ZooKeeper {zookeeper}, Curator {curator} and kazoo
  {version}."""


class CannotRun(Exception):
    """A client failed or did not finish. The argument is the cause."""


class Case(NamedTuple):
    recipe: str
    size: int
    client: str
    job_ms: int = 0
    length: int = 0  # the length of the workers' queue


class Sample(NamedTuple):
    rate: float
    client_cpu_us: float
    server_cpu_us: float
    first_ms: float
    # The cost of an item, which is measured only for the workers.
    requests: float = math.nan
    events: float = math.nan
    reply_bytes: float = math.nan


def cpu_s(pid: int) -> float:
    fields = processes.stat_fields(pid)
    return (int(fields[11]) + int(fields[12])) / os.sysconf('SC_CLK_TCK')


def read_traffic(ensemble: Ensemble, path: str) -> List[int]:
    """Returns the totals of a queue's finished items, the servers' requests
    and watch events, and the bytes sent on the open client connections."""
    ports = ' or '.join('sport = :%d' % server.address[1]
                        for server in ensemble.servers)
    with zkwire.open_session(ensemble.leader().address, timeout_s=120) as conn:
        reports = [server.info(60) for server in ensemble.servers]
        stat = conn.must('exists', path=path + '/entries').body['stat']
        sockets = subprocess.check_output(['ss', '-Htin', ports], text=True)
        conn.must('closeSession')
    requests = sum(int(report['Received']) for report in reports)
    return [(stat['cversion'] - stat['numChildren']) // 2, requests,
            sum(int(report['Sent']) for report in reports) - requests,
            sum(map(int, re.findall(r'bytes_acked:(\d+)', sockets)))]


class Driver(processes.LineProcess):
    """The process of one client. It serves many runs, so a JVM stays warm."""

    def __init__(self, command: Sequence[str], deadline_s: float) -> None:
        self.lines: 'queue.SimpleQueue[str]' = queue.SimpleQueue()
        self.deadline_s = deadline_s
        super().__init__(['setpriv', '--pdeathsig', 'KILL', *command])

    def on_line(self, line: str) -> None:
        self.lines.put(line)

    def on_end(self) -> None:
        self.lines.put('error the driver exited')

    def expect(self, wanted: str) -> List[str]:
        """Waits for a line, and returns the words after the first."""
        try:
            line = self.lines.get(timeout=self.deadline_s)
        except queue.Empty:
            raise CannotRun('no progress for %.0f s before "%s"' %
                            (self.deadline_s, wanted)) from None
        word, _, rest = line.partition(' ')
        if word == 'error':
            raise CannotRun(rest.strip())
        if word != wanted:
            raise SystemExit('%s: %s' % (self.process.args, line))
        return rest.split()


def cost_per_item(before: List[int], after: List[int],
                  has_puts: bool) -> List[float]:
    """Returns the requests, watch events and bytes per item between two
    results of read_traffic()."""
    items, *totals = (last - first for first, last in zip(before, after))
    totals[0] -= items * has_puts  # Exclude the puts.
    return [total / items if items else math.nan for total in totals]


def fill_queue(ensemble: Ensemble, path: str, size: int, client: str) -> None:
    """Creates the items 0 to size - 1 in the layout of the client."""
    name, data = 'entry-100-', b'%0100d'
    if client.startswith('Curator'):
        # The data has a version and one framed item.
        name, data = 'queue-', b'\0\1\0\1\1\0\0\0\x64%0100d\2'
    create = zkwire.body_of('multi', ops=[('create', dict(
        path='%s/entries/%s' % (path, name), data=data % 0, flags=2))])
    before, after = create[:-len(zkwire.MULTI_END)].split(b'%0100d' % 0)
    with zkwire.open_session(ensemble.leader().address, timeout_s=120) as conn:
        for parent in path + '/entries', path + '/taken':
            conn.must('create', path=parent)
        batches = [range(size)[at:at + 1000] for at in range(0, size, 1000)]
        for at in range(0, len(batches), 4):
            for batch in batches[at:at + 4]:
                conn.send(zkwire.frame(b''.join([
                    zkwire.i32(conn.next_xid()),
                    zkwire.i32(zkwire.OPS['multi']),
                    *(b'%b%0100d%b' % (before, n, after) for n in batch),
                    zkwire.MULTI_END])))
            for batch in batches[at:at + 4]:
                conn.read_raw_reply()
        conn.must('closeSession')
    check_queue_length(ensemble, path, size)


def check_queue_length(ensemble: Ensemble, path: str, size: int) -> None:
    with zkwire.open_session(ensemble.leader().address) as conn:
        reply = conn.must('exists', path=path + '/entries')
        conn.must('closeSession')
    length = reply.body['stat']['numChildren']
    if length != size:
        raise SystemExit('%s has %d items instead of %d' %
                         (path, length, size))


class Benchmark(contextlib.ExitStack):
    """Owns the ensembles and the drivers, and collects the samples."""

    def __init__(self, args: argparse.Namespace) -> None:
        super().__init__()
        self.args = args
        self.ensembles: Dict[str, Ensemble] = {}
        self.commands: Dict[str, List[str]] = {}
        self.drivers: Dict[str, Driver] = {}
        self.samples: Dict[Case, List[Sample]] = {}
        self.failures: Dict[Case, str] = {}
        self.queues: Dict[Case, Tuple[str, int]] = {}  # the path and the head
        self.path_numbers = itertools.count()

    def folder(self, name: str) -> str:
        path = os.path.abspath(os.path.join(self.args.directory, name))
        os.makedirs(path, exist_ok=True)
        return path

    def install(self, client: str) -> List[str]:
        """Returns the command that starts the client's driver."""
        if client == 'libcorral':
            return [built_test('recipes-driver')]
        if client == 'kazoo':
            return [sys.executable, os.path.join(DRIVERS, 'kazoo_driver.py')]
        folder = self.folder(client)
        jars = holders.jars(folder, holders.NO_LOGS, holders.ZOOKEEPER,
                            holders.CURATOR) + '/*'
        holders.run(folder, 'javac', '-nowarn', '-cp', jars, '-d', '.',
                    os.path.join(DRIVERS, 'CuratorDriver.java'))
        return ['java', '-Djute.maxbuffer=%d' % JUTE_MAXBUFFER,
                '-cp', '%s:%s' % (folder, jars), 'CuratorDriver']

    def start(self) -> None:
        self.commands = {c: self.install(c) for c in self.args.clients}
        on_corral = self.commands.keys() & {'libcorral', CURATOR_ON_CORRAL}
        if on_corral:
            self.ensembles.update(dict.fromkeys(
                on_corral, self.enter_context(rig.ensemble('corral'))))
        competitors = self.commands.keys() - on_corral
        if competitors:
            if 'APACHE_JARS' not in os.environ:
                os.environ['APACHE_JARS'] = holders.apache_server(
                    self.folder('ZooKeeper'))
            zookeeper = self.enter_context(rig.ensemble('apache', heap=HEAP))
            self.ensembles.update(dict.fromkeys(competitors, zookeeper))

    def warm_up_jvms(self, cases: Sequence[Case]) -> None:
        """Loads ZooKeeper with writes and reads. Then runs every recipe at the
        smallest size with Curator, or with kazoo if Curator is not used."""
        if not self.args.warm:
            return
        rival = 'Curator' if 'Curator' in self.commands else 'kazoo'
        if rival in self.commands:
            for work in 'set', 'get':
                rig.bench(self.ensembles[rival].servers, work + ' -c 12 -d 10',
                          seconds=self.args.warm, warmup=0)
        for client in self.commands.keys() & {rival, CURATOR_ON_CORRAL}:
            for recipe in self.args.only:
                self.run(min(case for case in cases if case.recipe == recipe
                             and case.client == client), self.args.warm)

    def driver(self, client: str) -> Driver:
        if client not in self.drivers:
            servers = sorted(self.ensembles[client].servers,
                             key=lambda server: server.mode() == 'leader')
            self.drivers[client] = Driver(
                self.commands[client] + [server.hosts for server in servers],
                self.args.deadline)
            self.callback(self.drivers[client].kill)
        return self.drivers[client]

    def settle(self) -> None:
        """Waits up to a minute until the servers and the drivers have finished
        the setup of this run and the background work of earlier runs."""
        pids = {server.pid for ensemble in self.ensembles.values()
                for server in ensemble.servers}
        pids.update(driver.process.pid for driver in self.drivers.values())
        for _ in range(300):
            before = sum(map(cpu_s, pids))
            time.sleep(0.2)
            if sum(map(cpu_s, pids)) - before <= 0.05:
                return
        print('warning: a server or driver is still busy after a minute, '
              'which distorts the next measurement', file=sys.stderr)

    def new_path(self, case: Case) -> str:
        path = '/%s-%d' % (case.recipe, next(self.path_numbers))
        address = self.ensembles[case.client].leader().address
        with zkwire.open_session(address) as conn:
            conn.must('create', path=path)
            conn.must('closeSession')
        return path

    def prepare(self, case: Case) -> Tuple[str, int]:
        """Returns the path for a run and the number of the oldest item. A
        queue is filled only once, because each run restores its length. For
        the workers, the number is that of the next item to put."""
        if case.recipe in CONSUMING:
            path = self.new_path(case)
            fill_queue(self.ensembles[case.client], path, case.length,
                       case.client)
            return path, case.length
        if case.recipe != 'queue':
            return self.new_path(case), 0
        if case not in self.queues:
            path = self.new_path(case)
            fill_queue(self.ensembles[case.client], path, case.size,
                       case.client)
            self.queues[case] = path, 0
        return self.queues[case]

    def sessions(self, case: Case) -> int:
        limit = (case.size if case.client == 'libcorral' else
                 min(case.size, self.args.max_sessions))
        return {'queue': 1, 'membership': 3}.get(case.recipe, limit)

    def measure(self, case: Case, seconds: float) -> Sample:
        path, head = self.prepare(case)
        ensemble = self.ensembles[case.client]
        driver = self.driver(case.client)

        def cpu() -> Tuple[float, float]:
            return (cpu_s(driver.process.pid),
                    sum(server.cpu_s() for server in ensemble.servers))

        driver.send('%s %s %d %d %d %f %f %d' % (
            case.recipe, path, case.size, self.sessions(case), head,
            self.args.seconds / 2, seconds, case.job_ms))
        driver.expect('ready')
        self.settle()
        began = time.monotonic()
        driver.send('go')
        driver.expect('first')
        first_ms = (time.monotonic() - began) * 1000
        driver.expect('start')
        before = cpu()
        traffic = (read_traffic(ensemble, path) if case.recipe in CONSUMING
                   else [])
        count, elapsed_s = map(float, driver.expect('stop'))
        after = cpu()
        cost = []
        if traffic:
            cost = cost_per_item(traffic, read_traffic(ensemble, path),
                                 case.recipe != 'drain')
            driver.send('end')
        total = int(driver.expect('done')[0])
        if case.recipe == 'queue':
            check_queue_length(ensemble, path, case.size)
            self.queues[case] = path, head + total
        elif case.recipe == 'barrier':
            count *= case.size
        return Sample(count / elapsed_s, (after[0] - before[0]) * 1e6 / count,
                      (after[1] - before[1]) * 1e6 / count, first_ms, *cost)

    def run(self, case: Case, seconds: float) -> Optional[Sample]:
        """Measures a case, unless it has failed before."""
        if case in self.failures:
            return None
        began = time.monotonic()
        sample = None
        try:
            sample = self.measure(case, seconds)
        except CannotRun as cause:
            self.failures[case] = str(cause)
            self.drivers.pop(case.client).kill()
        print('%s, %s: %s (%.0f s)' % (
            label(case), case.client,
            benchlib.shown(sample.rate) + '/s' if sample else
            self.failures[case], time.monotonic() - began), file=sys.stderr)
        return sample

    def run_rounds(self, cases: Sequence[Case]) -> None:
        results = benchlib.compare(
            cases, lambda case, _: self.run(case, self.args.seconds),
            self.args.rounds, benchlib.ABBA)
        self.samples.update({case: samples for case, samples in results.items()
                             if case not in self.failures})

    def run_all(self, cases: Sequence[Case]) -> None:
        last = [case for case in cases if case.recipe == 'queue' and
                case.size > LONG_QUEUE and case.client != 'libcorral']
        self.start()
        self.warm_up_jvms(cases)
        for recipe in self.args.only:
            self.run_rounds([case for case in cases
                             if case.recipe == recipe and case not in last])
        self.run_rounds(last)

    def median(self, case: Case, figure: str = 'rate') -> float:
        return statistics.median(getattr(sample, figure)
                                 for sample in self.samples[case])

    def ratio(self, case: Case, baseline: Case) -> Optional[float]:
        if case not in self.samples or baseline not in self.samples:
            return None
        return self.median(case) / self.median(baseline)


def label(case: Case) -> str:
    text = '{}, {:,} {}'.format(case.recipe, case.size, UNITS[case.recipe][1])
    if case.length:
        text += ', {:,} items'.format(case.length)
    return text + (', %d ms jobs' % case.job_ms if case.job_ms else '')


def list_cases(args: argparse.Namespace) -> List[Case]:
    cases = [Case(recipe, size, client) for recipe in args.only
             for size in getattr(args, recipe) for client in args.clients
             if recipe != 'workers']
    if 'workers' not in args.only:
        return cases
    variants = [(size, 0, args.length) for size in args.workers]
    if MANY_WORKERS in args.workers:
        variants += [(MANY_WORKERS, 0, 10 * args.length),
                     (JOB_WORKERS, JOB_MS, args.length)]
    return cases + [
        Case('workers', size, client, job_ms, length)
        for size, job_ms, length in variants for client in args.clients
        if client == 'libcorral' or
        (size <= args.max_sessions and length == args.length)]


def print_rates(bench: Benchmark, cases: Sequence[Case]) -> None:
    clients = bench.args.clients
    competitors = [c for c in clients if c != 'libcorral' and
                   'libcorral' in clients]
    table = benchlib.Table('Workload', 'Unit', *clients,
                           *('libcorral / ' + c for c in competitors))
    for case in cases:
        if case.client != clients[0]:
            continue
        row = {client: case._replace(client=client) for client in clients}
        ratios = [bench.ratio(row['libcorral'], row[c]) for c in competitors]
        table.row(label(case), UNITS[case.recipe][0] + '/s',
                  *(bench.median(c) if c in bench.samples else
                    'cannot run' if c in bench.failures else '-'
                    for c in row.values()),
                  *(benchlib.times(r) if r else '-' for r in ratios))
    for case, cause in bench.failures.items():
        print('\n%s cannot run "%s": %s' % (case.client, label(case), cause))


def print_details(bench: Benchmark, cases: Sequence[Case]) -> None:
    table = benchlib.Table(
        'Workload', 'Client', 'Lowest rate', 'Highest rate',
        'Rate / rate at the smallest size', 'Client CPU (us each)',
        'Server CPU (us each)', 'First operation (ms)')
    for case in cases:
        if case in bench.samples:
            rates = [sample.rate for sample in bench.samples[case]]
            scaling = bench.ratio(case, case._replace(
                size=min(getattr(bench.args, case.recipe))))
            table.row(label(case), case.client, min(rates), max(rates),
                      scaling or '-', *(bench.median(case, figure)
                                        for figure in Sample._fields[1:4]))


def print_costs(bench: Benchmark, cases: Sequence[Case]) -> None:
    table = benchlib.Table('Workload', 'Client', 'Requests per item',
                           'Watch events per item', 'Bytes per item')
    for case in cases:
        if case.recipe == 'workers' and case in bench.samples:
            table.row(label(case), case.client,
                      *(bench.median(case, figure)
                        for figure in Sample._fields[4:]))


def worker_targets(bench: Benchmark, case: Case
                   ) -> Iterator[Tuple[str, float, str, bool]]:
    """Yields the baseline, ratio, target and result of each target that
    applies only to the workers."""
    if case.job_ms:
        ideal = case.size * 1000 / case.job_ms
        ratio = bench.median(case) / ideal
        yield '%g items/s' % ideal, ratio, 'at least 0.8 x', ratio >= 0.8
        return
    if case.length > bench.args.length:
        baseline, limit = case._replace(length=bench.args.length), 1.2
        figures = ['requests', 'reply_bytes']
    else:
        baseline, limit, figures = case._replace(size=1), 1.5, ['requests']
    if case.size == MANY_WORKERS and baseline in bench.samples:
        for figure in figures:
            ratio = bench.median(case, figure) / bench.median(baseline, figure)
            yield ('%s per item of %s' % (figure.replace('_', ' '),
                                          label(baseline)),
                   ratio, 'at most %g x' % limit, ratio <= limit)


def print_targets(bench: Benchmark, cases: Sequence[Case]) -> bool:
    """Prints the targets that this run can judge. Returns True if libcorral
    meets all of them."""
    table = benchlib.Table('libcorral', 'Compared with', 'Ratio', 'Target',
                           'Result')
    all_met = True
    for case in cases:
        if case.client != 'libcorral':
            continue
        smallest = case._replace(size=min(getattr(bench.args, case.recipe)))
        targets = [(case._replace(client=client), client,
                    50.0 if case[:2] == ('queue', 100000) else 1.0)
                   for client in CLIENTS[1:]]
        if case.recipe in ('lock', 'queue') and case != smallest:
            targets.insert(0, (smallest, label(smallest), 0.8))
        for baseline, name, target in targets:
            ratio = bench.ratio(case, baseline)
            if ratio is not None:
                all_met = all_met and ratio >= target
                table.row(label(case), name, benchlib.times(ratio),
                          'at least %g x' % target,
                          'met' if ratio >= target else 'missed')
        if case.recipe == 'workers' and case in bench.samples:
            for name, ratio, wanted, met in worker_targets(bench, case):
                all_met = all_met and met
                table.row(label(case), name, benchlib.times(ratio), wanted,
                          'met' if met else 'missed')
    return all_met


def print_settings(args: argparse.Namespace, zookeeper: str) -> None:
    print(SETTINGS.format(
        heap=HEAP, buffer=JUTE_MAXBUFFER, sessions=args.max_sessions,
        zookeeper=zookeeper, version=kazoo.version.__version__,
        curator=holders.CURATOR.rpartition(':')[2]))


def parse_arguments(arguments: Sequence[str]) -> argparse.Namespace:
    def numbers(text: str) -> List[int]:
        sizes = sorted({int(word) for word in text.split(',')})
        if sizes[0] < 1:
            raise ValueError(text)
        return sizes

    parser = benchlib.Options(__doc__, rounds=3, seconds=2.0, only=list(SIZES),
                              bars=False)
    parser.add('clients', CLIENTS, 'a comma-separated list of ' +
               ', '.join(ALL_CLIENTS))
    for recipe, sizes in SIZES.items():
        parser.add_argument('--' + recipe, default=sizes, type=numbers,
                            metavar='SIZES', help='the numbers of %s (default:'
                            ' %s)' % (UNITS[recipe][1],
                                      ','.join(map(str, sizes))))
    parser.add('length', 10000, "the number of items in the workers' queue")
    parser.add('warm', 10.0, 'the seconds of each load that warms up the JVMs')
    parser.add('max-sessions', 200, 'the session limit of Curator and kazoo')
    parser.add('deadline', 180.0, 'the seconds after which a step of a run '
               'counts as "cannot run"')
    parser.add('directory', os.path.join(rig.ROOT, 'build-tests', 'recipes'),
               'where to install ZooKeeper and Curator')
    args = parser.parse_args(arguments)
    for option, known in ('only', list(SIZES)), ('clients', ALL_CLIENTS):
        if not set(getattr(args, option)) <= set(known):
            parser.error('--%s accepts %s' % (option, ', '.join(known)))
        setattr(args, option, [name for name in known
                               if name in getattr(args, option)])
    return args


def main() -> int:
    args = parse_arguments(sys.argv[1:])
    hard_limit = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
    resource.setrlimit(resource.RLIMIT_NOFILE, (hard_limit, hard_limit))
    cases = list_cases(args)
    with Benchmark(args) as bench:
        bench.run_all(cases)
        rivals = [c for c in args.clients if c in CLIENTS[1:]]
        info = bench.ensembles[rivals[0]].leader().info() if rivals else {}
    print_rates(bench, cases)
    print()
    print_details(bench, cases)
    if 'workers' in args.only:
        print()
        print_costs(bench, cases)
    all_met = True
    if 'libcorral' in args.clients:
        print()
        all_met = print_targets(bench, cases)
    if rivals:
        print()
        print_settings(args, info['Zookeeper version'].partition('-')[0])
    failed = any(case.client == 'libcorral' for case in bench.failures)
    return int(failed or (args.bars and not all_met))


if __name__ == '__main__':
    sys.exit(main())
