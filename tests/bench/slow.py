#!/usr/bin/env python3
"""Compares Corral with ZooKeeper when all disks or all links are slow.

    tests/bench/slow.py [--only rtt-500,sync-4,freeze-60] [--jobs 4]

Each case runs on three servers with the timeouts of ZooKeeper's sample
configuration:

  sync-S    Every sync takes S seconds longer.
  rtt-MS    A round trip between servers takes MS milliseconds, plus or minus
            25%, from the first start. Requires network namespaces.
  freeze-S  No sync returns for S seconds.

"write" is the latency of a write through a follower, including any retries.
In a freeze case, it is the time from the end of the freeze to the reply.
"election" is the time from a SIGKILL of the leader until both other servers
serve. While the writes are measured, a libcorral client on each Corral server
holds a lock with a session timeout of 10 seconds.

The exit status is 1 if Corral needs more than 1.5 times ZooKeeper's median,
fails where ZooKeeper succeeds, exits, or reports a lock as lost."""

import concurrent.futures
import contextlib
import dataclasses
import json
import math
import re
import statistics
import subprocess
import sys
import threading
import time
from typing import Any, Callable, Dict, Iterator, List, Optional

from benchlib import Options, Table, shown, times
from rig import CONFIG as RIG_CONFIG, Verdict, kinds
from harness import zkwire
from harness.checks import ServerFailed
from harness.ensemble import Ensemble
from harness.programs import SHIM
from harness.recipe_agent import Agent
from harness.shim_disk import ShimDisk
import netns  # rig adds its directory to the module path.

CASES = ['sync-0.1', 'sync-1', 'sync-4', 'sync-8', 'rtt-50', 'rtt-200',
         'rtt-500', 'rtt-1000', 'freeze-60']
CONFIG = RIG_CONFIG + 'tickTime=2000\n'
RATIO_MAX = 1.5
WRITES_MIN = 5
LOCK_SESSION_MS = 10000
WRITER_SESSION_MS = 40000
POLL_S = 0.02
NEVER = math.inf


@dataclasses.dataclass
class Result:
    """The measurements of one system in one case. Times are in seconds."""

    write: List[float] = dataclasses.field(default_factory=list)
    election: List[float] = dataclasses.field(default_factory=list)
    leader_kept: bool = False
    locks_lost: int = 0
    exits: int = 0


def seconds_until(condition: Callable[[], Any], deadline_s: float) -> float:
    """Returns the time until the condition holds, or NEVER."""
    began = time.monotonic()
    while not condition():
        if time.monotonic() - began > deadline_s:
            return NEVER
        time.sleep(POLL_S)
    return time.monotonic() - began


class Writer:
    """Writes through one server, and reconnects as a client library would."""

    def __init__(self, server: Any, deadline_s: float) -> None:
        self.server = server
        self.deadline_s = deadline_s
        self.conn: Optional[zkwire.Conn] = None
        self.session: Dict[str, Any] = {}

    def connect(self) -> zkwire.Conn:
        conn = self.conn = zkwire.Conn(self.server.address, self.deadline_s)
        if not conn.handshake(timeout=WRITER_SESSION_MS, **self.session):
            if not conn.closed:  # The session has expired.
                self.session = {}
            raise ConnectionRefusedError()
        self.session = {'session': conn.session, 'password': conn.password}
        return conn

    def try_write(self) -> bool:
        with contextlib.suppress(OSError):
            conn = self.conn or self.connect()
            reply = conn.ask('setData', path='/', data=b'x')
            if reply is not None and reply.err == 0:
                return True
        self.close()
        return False

    def write(self) -> float:
        return seconds_until(self.try_write, self.deadline_s)

    def close(self) -> None:
        if self.conn is not None:
            self.conn.close()
        self.conn = None


class Run:
    """One system in one case."""

    def __init__(self, case: str, kind: str, args: Any,
                 stack: contextlib.ExitStack) -> None:
        self.fault, amount = case.split('-')
        self.amount = float(amount)
        self.args = args
        self.result = Result()
        self.disks: List[ShimDisk] = []
        network = None
        if self.fault == 'rtt':
            network = stack.enter_context(netns.Network(3, fast_client=True))
            for node in range(3):
                network.shape(node, round(self.amount / 2))
        self.ensemble = stack.enter_context(
            Ensemble(kind=kind, config=CONFIG, network=network))
        for server in self.ensemble.servers if network is None else ():
            disk = ShimDisk(SHIM, server.data_dir, power=False)
            stack.callback(disk.close)
            server.env.update(disk.env)
            self.disks.append(disk)

    def delay_syncs(self, delayed: bool) -> None:
        us = round(self.amount * 1e6) if delayed else 0
        for disk in self.disks if self.fault == 'sync' else ():
            disk.delay_syncs(us, us)

    def hold_syncs(self, held: bool) -> None:
        for disk in self.disks:
            disk.hold_syncs(held)

    def time_until_serving(self, servers: List[Any]) -> float:
        """Waits until one of the servers leads and the others follow."""
        roles = ['follower'] * (len(servers) - 1) + ['leader']
        return seconds_until(
            lambda: sorted(s.mode() or '' for s in servers) == roles,
            self.args.deadline)

    def recover(self) -> bool:
        """Restarts stopped servers on fast disks. Returns True once all
        servers serve."""
        self.delay_syncs(False)
        for server in self.ensemble.servers:
            if not server.alive():
                server.start()
        return self.time_until_serving(self.ensemble.servers) != NEVER

    def count_exits(self, servers: List[Any]) -> None:
        self.result.exits += sum(not server.alive() for server in servers)

    def epochs(self) -> List[int]:
        """Returns the epoch of each server that reports to be the leader."""
        reports = [server.info(5) for server in self.ensemble.servers]
        return [int(report['Zxid'], 16) >> 32 for report in reports
                if report.get('Mode') == 'leader']

    @contextlib.contextmanager
    def locks_held(self) -> Iterator[None]:
        servers = self.ensemble.servers
        with contextlib.ExitStack() as stack:
            agents = []
            for server in servers if self.ensemble.kind == 'corral' else ():
                agent = Agent(server.hosts, LOCK_SESSION_MS,
                              deadline_s=self.args.deadline)
                stack.callback(agent.kill)
                agent.new('a', path='/lock-%d' % server.id)
                agent.take('a')
                agents.append(agent)
            yield
            self.result.locks_lost = sum(
                agent.has('changed a') or not agent.held('a')[0]
                for agent in agents)

    def write_repeatedly(self, writer: Writer) -> None:
        samples = self.result.write
        end = time.monotonic() + self.args.seconds
        self.delay_syncs(True)
        while NEVER not in samples and (len(samples) < WRITES_MIN or
                                        time.monotonic() < end):
            samples.append(writer.write())

    def write_during_freeze(self, writer: Writer) -> None:
        thawed = []

        def thaw() -> None:
            thawed.append(time.monotonic())
            self.hold_syncs(False)

        writer.deadline_s += self.amount
        timer = threading.Timer(self.amount, thaw)
        self.hold_syncs(True)
        timer.start()
        failed = writer.write() == NEVER
        ended = time.monotonic()
        timer.join()
        if ended < thawed[0]:
            raise ServerFailed('a write was acknowledged during the freeze')
        self.result.write.append(NEVER if failed else ended - thawed[0])

    def measure_writes(self) -> None:
        follower = self.ensemble.followers()[0]
        with self.locks_held(), contextlib.closing(
                Writer(follower, self.args.deadline)) as writer:
            writer.write()  # Opens the session.
            epochs = self.epochs()
            if self.fault == 'freeze':
                self.write_during_freeze(writer)
            else:
                self.write_repeatedly(writer)
        self.result.leader_kept = self.epochs() == epochs
        self.count_exits(self.ensemble.servers)

    def measure_election(self) -> float:
        if not self.recover():
            return NEVER
        leader = self.ensemble.leader()
        others = [s for s in self.ensemble.servers if s is not leader]
        with contextlib.closing(
                Writer(others[0], self.args.deadline)) as writer:
            writer.write()  # Brings the logs of all servers up to date.
            self.delay_syncs(True)
            leader.kill()
            seconds = self.time_until_serving(others)
            writer.close()
            if seconds != NEVER and writer.write() == NEVER:
                seconds = NEVER
        self.count_exits(others)
        return seconds

    def measure(self) -> Result:
        self.ensemble.start()
        if self.time_until_serving(self.ensemble.servers) == NEVER:
            self.count_exits(self.ensemble.servers)
            self.result.write = [NEVER]
            self.result.election = [NEVER]
            return self.result
        self.measure_writes()
        for _ in range(0 if self.fault == 'freeze' else self.args.rounds):
            self.result.election.append(self.measure_election())
            if NEVER in self.result.election:
                break
        return self.result


def run_here(case: str, kind: str, args: Any) -> None:
    """Prints the result as JSON, and the logs to standard error."""
    why_not = netns.enter() if case.startswith('rtt') else None
    if why_not:
        raise SystemExit(why_not)
    with contextlib.redirect_stdout(sys.stderr), \
            contextlib.ExitStack() as stack:
        run = Run(case, kind, args, stack)
        result = run.measure()
        if args.logs and kind == 'corral':
            print(case, run.ensemble.log_tails(50000), sep='\n')
    print(json.dumps(dataclasses.asdict(result)))


def run_in_child(case: str, kind: str) -> Result:
    """Uses a process for each run, because a network needs its own
    namespace."""
    output = subprocess.run(
        [sys.executable, *sys.argv, '--only', case, '--child', kind],
        stdout=subprocess.PIPE, check=True).stdout
    return Result(**json.loads(output))


def median_ms(samples: List[float]) -> float:
    """Returns NEVER if any attempt failed."""
    return NEVER if NEVER in samples else statistics.median(samples) * 1000


def report(case: str, corral: Result, apache: Optional[Result], table: Table,
           targets: Dict[str, bool]) -> None:
    cells = []
    for figure in ('write', 'election'):
        if not getattr(corral, figure):
            cells += ['-'] * 3
            continue
        ours = median_ms(getattr(corral, figure))
        theirs = median_ms(getattr(apache, figure)) if apache else NEVER
        cells += ['-' if not apache else
                  'fails' if theirs == NEVER else shown(theirs),
                  'fails' if ours == NEVER else shown(ours),
                  '-' if NEVER in (ours, theirs) else times(ours / theirs)]
        targets['%s, %s' % (case, figure)] = (
            ours <= RATIO_MAX * theirs if apache else ours != NEVER)
    targets[case + ', no exit'] = corral.exits == 0
    targets[case + ', no lock lost'] = corral.locks_lost == 0
    table.row(case, *cells, 'yes' if corral.leader_kept else 'no',
              corral.exits, corral.locks_lost)


def main() -> int:
    parser = Options(__doc__, only=CASES, rounds=5, seconds=20.0,
                     corral_only=False, verbose=False)
    parser.add('jobs', 4, 'the number of ensembles that run at the same time')
    parser.add('deadline', 120.0, 'the seconds after which an attempt fails')
    parser.add('logs', False, "print the logs of Corral's servers")
    parser.add('child', None, 'internal: measure one case on this system')
    args = parser.parse_args()
    for case in args.only:
        if not re.fullmatch(r'(sync|rtt|freeze)-\d+(\.\d+)?', case):
            parser.error('unknown case "%s"' % case)
    if args.child:
        run_here(args.only[0], args.child, args)
        return 0
    systems = kinds(not args.corral_only)
    table = Table('case', 'write: ZooKeeper, ms', 'Corral', 'ratio',
                  'election: ZooKeeper, ms', 'Corral', 'ratio',
                  'Corral kept its leader', 'Corral exits', 'locks lost')
    targets: Dict[str, bool] = {}
    with concurrent.futures.ThreadPoolExecutor(args.jobs) as pool:
        runs = {case: {kind: pool.submit(run_in_child, case, kind)
                       for kind in systems} for case in args.only}
        for case, futures in runs.items():
            results = {kind: f.result() for kind, f in futures.items()}
            report(case, results['corral'], results.get('apache'), table,
                   targets)
            for kind, result in results.items() if args.verbose else ():
                print(case, kind, 'elections in seconds:',
                      *map(shown, result.election), file=sys.stderr)
    verdict = Verdict()
    for text, holds in targets.items():
        verdict.bar(text, holds)
    return verdict.status()


if __name__ == '__main__':
    sys.exit(main())
