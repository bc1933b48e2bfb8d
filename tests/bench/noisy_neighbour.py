#!/usr/bin/python3
"""Measures how a noisy identity affects the latency of a quiet identity.

The noisy ("loud") identity has 1,000 connections that send requests as fast as
they receive replies. The quiet identity sends 1,000 gets or sets per second on
one connection, and its latency is counted from the time when a request was
due. The ratio compares its p99 latency under this load with its p99 latency on
the idle servers, which is measured before and after. The script exits with
status 1 if a ratio of the current build exceeds 3.

The script needs root. To keep competition for CPU time out of the results, the
event loop of the quiet client's server has a dedicated core. On the other
cores, the quiet client runs at real-time priority and the noisy client runs at
idle priority."""

import argparse
import contextlib
import ctypes
import os
import statistics
import struct
import subprocess
import sys
from typing import Dict, Iterator, List, NamedTuple, Optional, Tuple

import rig
from benchlib import (Options, Table, bench_command, finish_bench, p99_us,
                      per_second, shown, start_bench)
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
QUIET_WORKS = ('get', 'set')


class Case(NamedTuple):
    servers: int
    work: str
    depth: int
    loud_at: str
    quiet_at: str


CASES = {
    'get': Case(1, 'get', 1, 'leader', 'leader'),
    'get-deep': Case(1, 'get', 100, 'leader', 'leader'),
    'set': Case(1, 'set', 1, 'leader', 'leader'),
    'set-deep': Case(1, 'set', 100, 'leader', 'leader'),
    'leader-get': Case(3, 'get', 1, 'leader', 'leader'),
    'leader-set': Case(3, 'set', 100, 'leader', 'leader'),
    'follower-set': Case(3, 'set', 100, 'follower', 'follower'),
    'apart-set': Case(3, 'set', 100, 'other follower', 'follower'),
}


class Figures(NamedTuple):
    calm_us: Dict[str, float]  # The p99 latency for each of QUIET_WORKS.
    loud_us: Dict[str, float]
    rate: float                # The throughput of the noisy identity.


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


def quiet(member: Member, seconds: float) -> Dict[str, float]:
    return {work: p99_us(finish_bench(start_bench(
        ['chrt', '--fifo', '10'] + command(
            member, 'quiet', '--filled', '-c', 1, '-r', 1000, '-w', WARMUP_S,
            '-t', seconds, work))))
        for work in QUIET_WORKS}


@contextlib.contextmanager
def loud(member: Member, case: Case, seconds: float,
         args: argparse.Namespace) -> Iterator['subprocess.Popen[str]']:
    """Starts the noisy load, and yields it when all its sessions are open."""
    goal = sessions(member) + args.connections
    with start_bench(
            command(member, 'loud', '--filled', '-c', args.connections,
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
    with contextlib.ExitStack() as stack:
        e = stack.enter_context(
            rig.ensemble('corral', servers, config=config, binary=corrald))
        for core in OTHER_CORES | {LOOP_CORE} if args.awake else ():
            stack.enter_context(awake(core))
        for member in e.servers:
            set_nice(member.pid, SERVERS_NICE)
        subprocess.run(command(e.servers[0], 'loud', 'populate'), check=True,
                       stdout=subprocess.DEVNULL)
        yield e


def beside(e: Ensemble, case: Case,
           args: argparse.Namespace) -> Tuple[Dict[str, float], float]:
    """Returns the quiet client's p99 latencies and the noisy client's rate."""
    seconds = len(QUIET_WORKS) * (WARMUP_S + args.seconds) + args.spare
    member = pin(e, case.quiet_at)
    with loud(place(e, case.loud_at), case, seconds, args) as process:
        p99 = quiet(member, args.seconds)
        if process.poll() is not None:
            raise SystemExit('the load ended too early: raise --spare')
        return p99, per_second(finish_bench(process))


def medians(runs: List[Dict[str, float]]) -> Dict[str, float]:
    return {work: statistics.median(run[work] for run in runs)
            for work in QUIET_WORKS}


def measure(corrald: str, names: List[str], servers: int,
            args: argparse.Namespace) -> Dict[str, Figures]:
    places = {CASES[name].quiet_at for name in names}
    with ensemble(servers, corrald, args) as e:
        calm = {at: [quiet(pin(e, at), args.seconds)] for at in places}
        runs: Dict[str, List[Tuple[Dict[str, float], float]]] = {
            name: [] for name in names}
        for _ in range(args.rounds):
            for name in names:
                runs[name].append(beside(e, CASES[name], args))
            for at in places:
                calm[at].append(quiet(pin(e, at), args.seconds))
    return {name: Figures(medians(calm[CASES[name].quiet_at]),
                          medians([p99 for p99, _ in runs[name]]),
                          statistics.median(rate for _, rate in runs[name]))
            for name in names}


def rates_alone(corrald: str, names: List[str], servers: int,
                args: argparse.Namespace) -> Dict[str, float]:
    def rate(case: Case) -> float:
        with loud(pin(e, case.loud_at), case, args.seconds, args) as process:
            return per_second(finish_bench(process))

    with ensemble(servers, corrald, args) as e:
        return {name: statistics.median(rate(CASES[name])
                                        for _ in range(args.rounds))
                for name in names}


def title(case: Case, connections: int) -> str:
    load = '%s, %s x %d' % (case.work, shown(connections), case.depth)
    if case.servers == 1:
        return load + ', one server'
    if case.loud_at == case.quiet_at:
        return '%s, both at a %s' % (load, case.loud_at)
    return '%s, at different followers' % load


def cells(figures: Optional[Figures], work: str) -> List[str]:
    if figures is None:
        return ['-'] * 3
    calm, beside_loud = figures.calm_us[work], figures.loud_us[work]
    return ['%s, %s' % (shown(calm), shown(beside_loud)),
            '%.1f x' % (beside_loud / calm), shown(figures.rate)]


def arguments() -> argparse.Namespace:
    parser = Options(__doc__, against=None, connections=1000, seconds=2.0,
                     rounds=3)
    parser.add_argument('cases', nargs='*', metavar='CASE',
                        help=', '.join(CASES))
    parser.add('alone', False, 'measure only the rate of the noisy identity')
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
    new = CORRALD
    old = args.against and os.path.abspath(args.against)
    missed = False
    if not OTHER_CORES:
        raise SystemExit('two cores are needed')
    os.sched_setaffinity(0, OTHER_CORES)  # The clients inherit this.
    if args.alone:
        table = Table('alone', 'requests/s', 'old build')
    else:
        table = Table('loud', 'quiet', 'p99 us: calm, meanwhile', 'ratio',
                      'loud/s', 'old build: p99 us', 'ratio', 'loud/s')
    for servers in 1, 3:
        names = [name for name in args.cases or CASES
                 if CASES[name].servers == servers]
        if names and args.alone:
            rates = rates_alone(new, names, servers, args)
            old_rates = rates_alone(old, names, servers, args) if old else {}
            for name in names:
                table.row(title(CASES[name], args.connections), rates[name],
                          old_rates.get(name, '-'))
        elif names:
            ours = measure(new, names, servers, args)
            theirs = measure(old, names, servers, args) if old else {}
            for name in names:
                for work in QUIET_WORKS:
                    missed |= (ours[name].loud_us[work] >
                               MOST * ours[name].calm_us[work])
                    table.row(title(CASES[name], args.connections), work,
                              *cells(ours[name], work),
                              *cells(theirs.get(name), work))
    return 1 if missed else 0


if __name__ == '__main__':
    sys.exit(main())
