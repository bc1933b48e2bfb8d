#!/usr/bin/env python3
"""Measures how a noisy identity affects the latency of a quiet identity.

The noisy ("loud") identity has 1,000 connections, or 10 in the cases whose
names end in "-few", and sends requests as fast as it receives replies. The
quiet identity sends gets or sets at a fixed rate on one connection, and the
latency is counted from the time when a request was due. The ratio compares the
p99 latency under this load with the p99 latency on the idle servers. The
script exits with status 1 if a ratio of the current build exceeds 3. With
--against, the runs of the two builds alternate.

The script needs root. To keep competition for CPU time out of the results, the
event loop of the quiet client's server has a dedicated core. On the other
cores, the quiet client runs at real-time priority and the noisy client runs at
idle priority. An idle virtual core takes time to wake up, so the quiet
client's p99 latency can be higher without the noisy client than with it."""

import argparse
import contextlib
import ctypes
import os
import statistics
import struct
import subprocess
import sys
from typing import Dict, Iterator, List, NamedTuple, Tuple

import rig
from benchlib import (ABBA, Options, Report, Results, Table, bench_command,
                      compare, finish_bench, p50_us, p99_us, per_second, shown,
                      start_bench, times)
from harness.checks import wait_for
from harness.ensemble import Ensemble, Member
from harness.programs import CORRALD

MOST = 3.0
CONFIG = 'maxClientCnxns=0\nmaxSessionTimeout=3600000\n'
SERVERS_NICE = -15
SCHED_SETATTR = {'x86_64': 314, 'aarch64': 274}
LONG_SLICE_NS = 100_000_000
LOOP_CORE = min(os.sched_getaffinity(0))
OTHER_CORES = os.sched_getaffinity(0) - {LOOP_CORE}
WARMUP_S = 0.3
SAMPLES_MIN = 20
FEW_CONNECTIONS = 10


class Case(NamedTuple):
    servers: int
    work: str
    depth: int
    loud_at: str
    quiet_at: str
    few: bool = False  # Whether the noisy identity has FEW_CONNECTIONS.


CASES = {
    'get': Case(1, 'get', 1, 'leader', 'leader'),
    'get-deep': Case(1, 'get', 100, 'leader', 'leader'),
    'set': Case(1, 'set', 1, 'leader', 'leader'),
    'set-deep': Case(1, 'set', 100, 'leader', 'leader'),
    'leader-get': Case(3, 'get', 1, 'leader', 'leader'),
    'leader-set': Case(3, 'set', 100, 'leader', 'leader'),
    'follower-set': Case(3, 'set', 100, 'follower', 'follower'),
    'apart-set': Case(3, 'set', 100, 'other follower', 'follower'),
    'set-few': Case(1, 'set', 100, 'leader', 'leader', True),
    'leader-few': Case(3, 'set', 100, 'leader', 'leader', True),
    'forwarded-few': Case(3, 'set', 100, 'follower', 'leader', True),
    'apart-few': Case(3, 'set', 100, 'other follower', 'follower', True),
}


class QuietLoad(NamedTuple):
    work: str
    rate: int
    seconds: float


def command(member: Member, user: str, *words: object) -> List[str]:
    """Uses a long session timeout, so that the sessions of one run do not
    expire during a later run."""
    return bench_command(
        member.hosts, '--keep --digest %s:secret --timeout 3600000' % user
    ) + [str(word) for word in words]


def set_nice(pid: int, nice: int) -> None:
    """Sets the priority of a session leader. This includes its autogroup,
    because Linux may divide CPU time among sessions first."""
    for thread in os.listdir('/proc/%d/task' % pid):
        with contextlib.suppress(ProcessLookupError):
            os.setpriority(os.PRIO_PROCESS, int(thread), nice)
    if os.path.exists('/proc/%d/autogroup' % pid):
        with open('/proc/%d/autogroup' % pid, 'w') as group:
            group.write(str(nice))


def give_way(pid: int) -> None:
    """Lets any thread that wakes up preempt the process immediately. The
    process gets the idle policy and requests long time slices, which makes
    Linux 6.12 preempt it sooner."""
    number = SCHED_SETATTR.get(os.uname().machine)
    if number is not None:
        attributes = struct.pack('IIQiIQQQ', 48, os.SCHED_OTHER, 0, 0, 0,
                                 LONG_SLICE_NS, 0, 0)
        ctypes.CDLL(None).syscall(number, pid, attributes, 0)
    os.sched_setscheduler(pid, os.SCHED_IDLE, os.sched_param(0))


@contextlib.contextmanager
def awake(core: int) -> Iterator[None]:
    """Keeps a core busy. An idle virtual core can take milliseconds to wake
    up, which would raise the baseline latency and lower the ratio."""
    with subprocess.Popen(['setpriv', '--pdeathsig', 'KILL', 'sh', '-c',
                           'while :; do :; done'],
                          start_new_session=True) as process:
        try:
            os.sched_setaffinity(process.pid, {core})
            set_nice(process.pid, 19)
            give_way(process.pid)
            yield
        finally:
            process.kill()


def place(e: Ensemble, name: str) -> Member:
    if len(e.servers) == 1:
        return e.servers[0]
    leader = e.leader()
    followers = [m for m in e.servers if m is not leader]
    return {'leader': leader, 'follower': followers[0],
            'other follower': followers[1]}[name]


def pin(e: Ensemble, name: str) -> Member:
    """Dedicates LOOP_CORE to the event loop of a server, and returns it."""
    chosen = place(e, name)
    for member in e.servers:
        for thread in map(int, os.listdir('/proc/%d/task' % member.pid)):
            with contextlib.suppress(ProcessLookupError):
                os.sched_setaffinity(thread, {LOOP_CORE}
                                     if thread == chosen.pid else OTHER_CORES)
    return chosen


def sessions(member: Member) -> int:
    return int(member.metrics().get('zk_global_sessions', 0))


def connections(case: Case, args: argparse.Namespace) -> int:
    return FEW_CONNECTIONS if case.few else int(args.connections)


def quiet_loads(args: argparse.Namespace) -> List[QuietLoad]:
    """Returns the gets first, starting with the lowest rate. After a set or
    frequent gets, the servers limit the noisy writer more strictly for ten
    seconds, which would flatter the latency of occasional gets."""
    pairs = (text.split(':') for text in args.quiet)
    return sorted(QuietLoad(work, int(rate),
                            max(args.seconds, SAMPLES_MIN / int(rate)))
                  for work, rate in pairs)


def quiet(member: Member, load: QuietLoad) -> Report:
    return finish_bench(start_bench(['chrt', '--fifo', '10'] + command(
        member, 'quiet', '--filled', '-c', 1, '-r', load.rate, '-w', WARMUP_S,
        '-t', load.seconds, load.work)))


@contextlib.contextmanager
def loud(member: Member, case: Case, seconds: float,
         args: argparse.Namespace) -> Iterator['subprocess.Popen[str]']:
    """Starts the noisy load, and yields it when all its sessions are open."""
    goal = sessions(member) + connections(case, args)
    with start_bench(
            command(member, 'loud', '--filled', '-c', connections(case, args),
                    '-d', case.depth, '-w', WARMUP_S, '-t', seconds,
                    case.work), start_new_session=True) as process:
        try:
            set_nice(process.pid, args.loud_nice)
            give_way(process.pid)
            wait_for(lambda: sessions(member) >= goal, 'the sessions', 120)
            yield process
        finally:
            process.kill()


@contextlib.contextmanager
def ensemble(servers: int, corrald: str,
             args: argparse.Namespace) -> Iterator[Ensemble]:
    config = CONFIG + ''.join(line + '\n' for line in args.config)
    with rig.ensemble('corral', servers, config=config, binary=corrald) as e:
        for member in e.servers:
            set_nice(member.pid, SERVERS_NICE)
        subprocess.run(command(e.servers[0], 'loud', 'populate'), check=True,
                       stdout=subprocess.DEVNULL)
        yield e


def beside(e: Ensemble, case: Case, load: QuietLoad,
           args: argparse.Namespace) -> Tuple[Report, float]:
    """Returns the quiet client's report and the noisy client's rate."""
    seconds = WARMUP_S + load.seconds + args.spare
    member = pin(e, case.quiet_at)
    with loud(place(e, case.loud_at), case, seconds, args) as process:
        report = quiet(member, load)
        if process.poll() is not None:
            raise SystemExit('the load ended too early: raise --spare')
        return report, per_second(finish_bench(process))


def title(case: Case, args: argparse.Namespace) -> str:
    load = '%s, %s x %d' % (case.work, shown(connections(case, args)),
                            case.depth)
    if case.servers == 1:
        return load + ', one server'
    if case.loud_at == case.quiet_at:
        return '%s, both at a %s' % (load, case.loud_at)
    if case.quiet_at == 'leader':
        return '%s, at a follower, quiet at the leader' % load
    return '%s, at different followers' % load


def measure_latency(builds: Dict[str, Ensemble], case: Case, load: QuietLoad,
                    args: argparse.Namespace, table: Table) -> bool:
    """Prints a row for each build. Returns false if the ratio of the current
    build is too high."""
    runs = compare(builds, lambda name, _: beside(builds[name], case, load,
                                                  args), args.rounds, ABBA)
    calm = Results() if args.no_calm else compare(
        builds, lambda name, _: p99_us(quiet(pin(builds[name], case.quiet_at),
                                             load)), args.rounds, ABBA)
    ratios = {}
    for name, results in runs.items():
        p50, p99 = (statistics.median(figure(report) for report, _ in results)
                    for figure in (p50_us, p99_us))
        cells = ['-', '-']
        if name in calm:
            calm_p99 = statistics.median(calm[name])
            ratios[name] = p99 / calm_p99
            cells = [shown(calm_p99), times(ratios[name])]
        table.row(title(case, args), '%s, %d/s' % (load.work, load.rate), name,
                  p50, p99, *cells,
                  statistics.median(rate for _, rate in results))
    return ratios.get('current', 0.0) <= MOST


def measure_alone(builds: Dict[str, Ensemble], case: Case,
                  args: argparse.Namespace, table: Table) -> None:
    def rate(name: str, _: int) -> float:
        with loud(pin(builds[name], case.loud_at), case, args.seconds,
                  args) as process:
            return per_second(finish_bench(process))

    rates = compare(builds, rate, args.rounds, ABBA)
    for name, values in rates.items():
        table.row(title(case, args), name, statistics.median(values))


def measure(cases: List[Case], args: argparse.Namespace, table: Table) -> bool:
    """Measures cases that have the same number of servers. Returns false if a
    ratio of the current build is too high."""
    binaries = {'current': CORRALD}
    if args.against:
        binaries['old'] = os.path.abspath(args.against)
    with contextlib.ExitStack() as stack:
        builds = {
            name: stack.enter_context(ensemble(cases[0].servers, path, args))
            for name, path in binaries.items()}
        for core in OTHER_CORES | {LOOP_CORE} if args.awake else ():
            stack.enter_context(awake(core))
        if args.alone:
            for case in cases:
                measure_alone(builds, case, args, table)
            return True
        passed = [measure_latency(builds, case, load, args, table)
                  for load in quiet_loads(args) for case in cases]
    return all(passed)


def arguments() -> argparse.Namespace:
    parser = Options(__doc__, against=None, connections=1000, seconds=2.0,
                     rounds=3)
    parser.add_argument('cases', nargs='*', metavar='CASE',
                        help=', '.join(CASES))
    parser.add('alone', False, 'measure only the rate of the noisy identity')
    parser.add('quiet', ['get:1000', 'set:1000'], 'the loads of the quiet '
               'identity, as WORK:RATE,...; a run lasts for at least %d '
               'requests (default: get:1000,set:1000)' % SAMPLES_MIN)
    parser.add('no-calm', False, 'do not measure the idle servers')
    parser.add('awake', False, 'keep all cores busy, for a lower baseline')
    parser.add('spare', 0.7, 'extra seconds of load, in which the quiet '
               'client connects')
    parser.add_argument('--config', action='append', default=[],
                        metavar='KEY=VALUE', help='a line of the zoo.cfg')
    parser.add('loud-nice', 0, 'the nice value of the noisy client; the '
               'servers have %d' % SERVERS_NICE)
    args = parser.parse_args()
    for name in set(args.cases) - set(CASES):
        parser.error('no such case: %s' % name)
    return args


def main() -> int:
    args = arguments()
    missed = False
    if not OTHER_CORES:
        raise SystemExit('two cores are needed')
    os.sched_setaffinity(0, OTHER_CORES)  # The clients inherit this.
    if args.alone:
        table = Table('alone', 'build', 'requests/s')
    else:
        table = Table('loud', 'quiet', 'build', 'p50 us', 'p99 us',
                      'calm p99 us', 'ratio', 'loud/s')
    for servers in 1, 3:
        cases = [CASES[name] for name in args.cases or CASES
                 if CASES[name].servers == servers]
        if cases and not measure(cases, args, table):
            missed = True
    return 1 if missed else 0


if __name__ == '__main__':
    sys.exit(main())
