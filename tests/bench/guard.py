#!/usr/bin/env python3
"""Measures how soon the next waiter acquires the lock of a killed holder, with
and without `corral guard`, and the cost of the guard's relay.

    tests/bench/guard.py [guarded] [unguarded] [relay] [--count 11]

Lock holders in five languages (see holders.py) open sessions of 30 s on three
servers, which run Corral or Apache ZooKeeper. The next waiter is a kazoo
client. A holder is terminated in one of these ways:

    kill       The holder receives SIGKILL.
    memory     The OOM killer terminates the holder in a memory cgroup that
               also contains its guard. The time is counted from the last poll
               that showed no kill.
    container  The init process of the holder's PID namespace is killed. The
               guard runs outside the namespace.
    restart    The guard is the init process that is killed, and the container
               is restarted immediately. This is not measured on ZooKeeper,
               where the guard lets the session expire.

`corral lock` with a command and libcorral with a helper process need no guard.
They are measured with SIGKILL.

Through the relay, a request causes four process wake-ups instead of two. On a
virtual machine whose idle cores wake up slowly, this can double the latency.

The script needs root. It uses cc, mvn, go and npm to install the clients and
Apache ZooKeeper into --directory. It exits with status 1 if a target is
missed."""

import argparse
import contextlib
import itertools
import os
import signal
import statistics
import subprocess
import sys
import tempfile
import threading
import time
from typing import Dict, Iterator, List, NamedTuple, Optional

import rig
import holders
from benchlib import Options, Table, compare, cpu_us, p50_us
from harness.cgroup import Cgroup
from harness.corral_server import CorralServer
from harness.processes import next_line
from harness.programs import CORRAL
from kazoo.client import KazooClient

TARGET_MS = {'corral': 50, 'apache': 150}
RELAY_US, RELAY_CPU = 60, 2.5
DEATHS = ('kill', 'memory', 'container', 'restart')
CONTAINER = ['unshare', '--pid', '--fork', '--kill-child', '--mount-proc']
# An init process that runs the holder as its child.
INIT = ['sh', '-c', '"$@"; exit', 'init']
LOCK = ['sh', '-c', 'exec "$0" -t 30s lock "$1" -- sh -c "echo held; cat"',
        CORRAL]
NUMBERS = itertools.count()


def line_of_children(pid: int) -> List[int]:
    """Returns the process and its chain of first children."""
    with open('/proc/%d/task/%d/children' % (pid, pid)) as file:
        children = file.read().split()
    return [pid] + (line_of_children(int(children[0])) if children else [])


class Place(NamedTuple):
    hosts: str
    zk: KazooClient  # The client that waits for the locks.
    directory: str   # Contains the state files of the guards.


class Holder:
    """A process that holds a lock, and the client that waits for it."""

    def __init__(self, place: Place, program: List[str], death: str,
                 guarded: bool) -> None:
        self.place = place
        self.death = death
        # This is an index into the result of line_of_children().
        self.victim = {'kill': -1 if guarded else 0, 'container': -2,
                       'restart': 1}.get(death, 0)
        self.path = '/lock-%d' % next(NUMBERS)
        guard = [CORRAL, 'guard', '--state', place.directory + self.path,
                 '--'] if guarded else []
        self.cgroup = Cgroup() if death == 'memory' else None
        self.command = {
            'kill': guard,
            'memory': (self.cgroup.enter if self.cgroup else []) + guard,
            'container': guard + CONTAINER + INIT,
            'restart': CONTAINER + (guard or INIT),
        }[death] + program
        self.processes: List['subprocess.Popen[bytes]'] = []
        self.got: Optional[float] = None

    def start(self, path: str) -> None:
        self.place.zk.ensure_path(path)
        with open(self.place.directory + '/errors', 'ab') as errors:
            self.processes.append(subprocess.Popen(
                self.command + [path], stdin=subprocess.PIPE,
                stdout=subprocess.PIPE, stderr=errors,
                env=dict(os.environ, CORRAL_SERVERS=self.place.hosts)))

    def __enter__(self) -> 'Holder':
        self.start(self.path)
        return self

    def __exit__(self, *_: object) -> None:
        for process in self.processes:
            process.communicate(timeout=60)
        if self.cgroup:
            self.cgroup.remove()

    def queue_up(self) -> None:
        """Waits until the lock is held, and then starts the waiting client."""
        lock = self.place.zk.Lock(self.path, extra_lock_patterns=['-lock-'])

        def wait() -> None:
            lock.acquire()
            self.got = time.monotonic()

        next_line(self.processes[0], 'the lock')
        self.thread = threading.Thread(target=wait, daemon=True)
        self.thread.start()
        rig.wait_for(lambda: any(
            path.startswith(self.path + '/') and watchers for path, watchers in
            list(self.place.zk._data_watchers.items())), 'a waiting client')

    def exhaust_memory(self, cgroup: Cgroup) -> None:
        process = self.processes[0]
        assert process.stdin is not None
        cgroup.leave_room(32 << 20)
        os.write(process.stdin.fileno(), b'\n')
        self.killed = now = time.monotonic()
        end = now + 60
        while cgroup.kills() == 0:
            assert now < end, 'it does not run out of memory'
            self.killed = now
            time.sleep(0.001)
            now = time.monotonic()

    def kill(self) -> None:
        assert self.got is None, 'the lock of a living holder was taken'
        if self.cgroup:
            self.exhaust_memory(self.cgroup)
            return
        line = line_of_children(self.processes[0].pid)
        self.killed = time.monotonic()
        os.kill(line[self.victim], signal.SIGKILL)
        if self.death == 'restart':
            self.processes[0].wait()
            self.start(self.path + '-again')

    def gap_ms(self) -> float:
        self.thread.join(120)
        assert self.got is not None, 'the lock stays taken'
        return 1000 * (self.got - self.killed)


@contextlib.contextmanager
def place_on(kind: str) -> Iterator[Place]:
    with rig.ensemble(kind, heap='256m') as e, \
            tempfile.TemporaryDirectory() as directory:
        print(e.leader().info()['Zookeeper version'], file=sys.stderr)
        zk = KazooClient(e.hosts, timeout=30)
        zk.start(30)
        try:
            yield Place(e.hosts, zk, directory)
        except Exception:
            with open(directory + '/errors') as errors:
                print(errors.read()[-4000:])
            raise
        finally:
            zk.stop()


def row(table: Table, client: str, kind: str, gaps: List[List[float]]) -> None:
    table.row(client, kind.capitalize(), *(
        '{:,.0f} ({:,.0f})'.format(statistics.median(some), max(some))
        if some else '-' for some in gaps))


def guarded(kind: str, programs: Dict[str, List[str]], deaths: List[str],
            count: int, table: Table) -> float:
    """Measures holders with a guard. Returns the highest median."""
    def one(place: Place, program: List[str], death: str,
            under_guard: bool = True) -> float:
        with Holder(place, program, death, under_guard) as holder:
            holder.queue_up()
            holder.kill()
            return holder.gap_ms()

    medians: List[float] = []
    with place_on(kind) as place:
        for client, program in programs.items():
            gaps = [[one(place, program, death) for _ in range(count)
                     if (kind, death) != ('apache', 'restart')]
                    for death in deaths]
            row(table, client, kind, gaps)
            medians += map(statistics.median, filter(None, gaps))
        if 'C' in programs and deaths[0] == 'kill':
            for name, program in (('`corral lock -- COMMAND`', LOCK),
                                  ('C with `helper`',
                                   programs['C'] + [CORRAL])):
                kills = [one(place, program, 'kill', False)
                         for _ in range(count)]
                row(table, name + ', no guard', kind, [kills])
                medians.append(statistics.median(kills))
    return max(medians, default=0)


def unguarded(kind: str, programs: Dict[str, List[str]], deaths: List[str],
              count: int, table: Table) -> None:
    """Measures holders without a guard. All their sessions time out
    concurrently, which shortens the run."""
    def one(place: Place, program: List[str], death: str) -> Holder:
        holder = stack.enter_context(Holder(place, program, death, False))
        holder.queue_up()
        holder.kill()
        return holder

    with place_on(kind) as place, contextlib.ExitStack() as stack:
        dead = {client: [[one(place, program, death) for _ in range(count)]
                         for death in deaths]
                for client, program in programs.items()}
        for client, by_death in dead.items():
            row(table, client, kind, [[holder.gap_ms() for holder in some]
                                      for some in by_death])


class Endpoint(NamedTuple):
    """The attributes of a server that rig.bench() uses."""
    hosts: str
    pid: int


def relay(rounds: int, verdict: rig.Verdict) -> None:
    with CorralServer('maxClientCnxns=0') as server, \
            tempfile.TemporaryDirectory() as directory, subprocess.Popen(
                [CORRAL, 'guard', '--servers', server.hosts, '--state',
                 os.path.join(directory, 'state'), '--', 'sh', '-c',
                 'echo $CORRAL_SERVERS; cat'],
                stdin=subprocess.PIPE, stdout=subprocess.PIPE) as guard:
        address = next_line(guard, 'the relay').decode().split(',')[0]
        results = compare(
            (server, Endpoint(address, guard.pid)), lambda to, _: rig.bench(
                [to], 'get -c 50 -r 2000', seconds=2, warmup=0.5), rounds)
    p50, relay_p50 = results.map(p50_us).medians()
    cpu, relay_cpu = results.map(cpu_us).medians()
    table = Table('get, 50 clients, 2,000/s', 'p50, us', 'its CPU, us each')
    table.row('the server alone', p50, cpu)
    table.row('the relay', relay_p50, relay_cpu)
    verdict.bar('the relay adds %.0f us, at most %d' % (
        relay_p50 - p50, RELAY_US), relay_p50 - p50 <= RELAY_US)
    verdict.bar("it takes %.1f x the server's CPU, at most %.1f" % (
        relay_cpu / cpu, RELAY_CPU), relay_cpu / cpu <= RELAY_CPU)


def install(args: argparse.Namespace) -> Dict[str, List[str]]:
    """Installs the clients, and returns the commands of the holders."""
    def folder(name: str) -> str:
        path = os.path.abspath(os.path.join(args.directory, name))
        os.makedirs(path, exist_ok=True)
        return path

    if 'apache' in args.kinds and 'APACHE_JARS' not in os.environ:
        os.environ['APACHE_JARS'] = holders.apache_server(folder('apache'))
    return {client: holders.CLIENTS[client](folder(client))
            for client in args.clients}


def main() -> int:
    parser = Options(__doc__)
    parser.add_argument('parts', nargs='*',
                        default=['guarded', 'unguarded', 'relay'])
    parser.add('count', 11, 'the repetitions; at most 3 without a guard')
    for name, values in (('kinds', TARGET_MS), ('deaths', DEATHS),
                         ('clients', holders.CLIENTS)):
        parser.add_argument('--' + name, nargs='+', choices=list(values),
                            default=list(values))
    parser.add('directory', os.path.join(rig.ROOT, 'build-tests', 'holders'),
               'where to install the clients')
    args = parser.parse_args()
    if not set(args.parts) <= set(parser.get_default('parts')):
        parser.error('the parts are guarded, unguarded and relay')
    signal.signal(signal.SIGTERM, lambda *_: sys.exit('ended by a signal'))
    verdict = rig.Verdict()
    programs = {} if args.parts == ['relay'] else install(args)
    headings = ['ms: median (worst)', 'servers', *args.deaths]
    if 'guarded' in args.parts:
        print('With a guard')
        table = Table(*headings)
        worst = {kind: guarded(kind, programs, args.deaths, args.count, table)
                 for kind in args.kinds}
        for kind, ms in worst.items():
            verdict.bar('on %s the greatest median is %.0f ms, at most %d' % (
                kind, ms, TARGET_MS[kind]), ms <= TARGET_MS[kind])
    if 'unguarded' in args.parts:
        print('Without a guard')
        table = Table(*headings)
        for kind in args.kinds:
            unguarded(kind, programs, args.deaths, min(args.count, 3), table)
    if 'relay' in args.parts:
        relay(args.count, verdict)
    return verdict.status()


if __name__ == '__main__':
    sys.exit(main())
