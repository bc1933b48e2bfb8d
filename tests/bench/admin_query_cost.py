#!/usr/bin/python3
"""What an operator's questions cost all others: the p99 of their requests,
half of them writes, at a fixed rate to three servers with a million znodes
and 10,000 sessions, alone and while a question is asked again and again.

    tests/bench/admin_query_cost.py [QUESTION...]

Needs 4 GB of memory. Runs with and without the question alternate, and the
ratio is the median of those of neighbours. The question is asked beside the
servers, with the lowest priority: it leaves them the CPU. Exits with 1 when
the ratio is over 2, or when a server's loop took a step of over 20 ms.

On a machine without idle CPU the p99 says little of the servers. "Wait for a
loop" does: for so long a request finds the event loop at work (p99, of the
server where it is longest), in CPU time, which others do not change."""

import argparse
import array
import contextlib
import os
import resource
import statistics
import subprocess
import sys
import tempfile
import threading
import time
from typing import Dict, List, NamedTuple

import rig
from harness.ensemble import Ensemble
from harness.programs import CORRAL, CORRAL_BENCH

CONFIG = 'maxClientCnxns=0\nadministrators=ip:127.0.0.1\n'


class Question(NamedTuple):
    arguments: List[str]  # of corral
    to_all: bool          # the servers; else the leader alone


QUESTIONS: Dict[str, Question] = {
    'sessions': Question(['sessions'], True),
    'top': Question(['top'], True),
    'find': Question(['find', '/', '--text', 'no such text'], False),
    'du': Question(['du', '/'], False),
}


class Asker:
    """Asks from with to its end."""

    def __init__(self, hosts: str, question: Question) -> None:
        self.command = ['nice', '-n', '19', CORRAL, '--quiet',
                        '-s', hosts, *question.arguments]
        self.stop = threading.Event()
        self.seconds: List[float] = []
        self.failure = ''
        self.thread = threading.Thread(target=self.run)

    def run(self) -> None:
        while not self.stop.is_set() and not self.failure:
            began = time.monotonic()
            done = subprocess.run(self.command, stdout=subprocess.DEVNULL,
                                  stderr=subprocess.PIPE, text=True)
            self.seconds.append(time.monotonic() - began)
            if done.returncode != 0:
                self.failure = done.stderr

    def __enter__(self) -> 'Asker':
        self.thread.start()
        return self

    def __exit__(self, *_: object) -> None:
        self.stop.set()
        self.thread.join()


class Loops:
    """What the servers' loops do, as loop_time.c counts it."""

    def __init__(self, directory: str) -> None:
        self.directory = directory
        library = os.path.join(directory, 'loop_time.so')
        subprocess.run(
            ['cc', '-std=c11', '-D_GNU_SOURCE', '-O2', '-shared', '-fPIC',
             '-o', library, os.path.join(os.path.dirname(__file__),
                                         'loop_time.c')],
            check=True)
        self.env = {'LD_PRELOAD': library, 'LOOP_TIME': directory}

    def read(self, e: Ensemble) -> List['array.array[int]']:
        counts = []
        for member in e.servers:
            path = os.path.join(self.directory, str(member.pid))
            with open(path, 'rb') as file:
                counts.append(array.array('Q', file.read()))
        return counts


def wait_ms(before: 'array.array[int]', after: 'array.array[int]',
            seconds: float) -> float:
    """What 1 % of the requests wait longer for, if they come at any time."""
    step_ms = 0.01
    longer = waiting = 0  # pieces of work; steps in which one has so much left
    for steps in range(len(after) - 1, 0, -1):
        longer += after[steps] - before[steps]
        waiting += longer
        if waiting * step_ms > seconds * 1000 / 100:
            return steps * step_ms
    return 0


class Load(NamedTuple):
    """Of the others."""
    p99_ms: float
    cores: float    # that all servers take
    wait_ms: float  # for a loop


def steps(e: Ensemble) -> List[str]:
    return [line for member in e.servers
            for line in member.log_text().splitlines()
            if 'event=slow_step' in line]


def ask(e: Ensemble, loops: Loops, name: str, args: argparse.Namespace,
        verdict: rig.Verdict) -> None:
    def measure() -> Load:
        began, before = time.monotonic(), loops.read(e)
        result = rig.bench(e.servers, '%s --keep -r %d' % (
            args.load, args.rate), seconds=args.seconds)
        took = time.monotonic() - began
        return Load(float(result['latency_us']['p99']) / 1000,
                    float(result['server_cpu_us_per_operation']) *
                    float(result['per_second']) / 1e6,
                    max(wait_ms(*counts, took)
                        for counts in zip(before, loops.read(e))))

    question = QUESTIONS[name]
    hosts = rig.hosts(e.servers) if question.to_all else e.leader().hosts
    calm: List[Load] = []
    busy: List[Load] = []
    took: List[float] = []
    before = len(steps(e))
    for _ in range(args.rounds):
        calm.append(measure())
        with Asker(hosts, question) as asker:
            busy.append(measure())
        took += asker.seconds
        verdict.bar('%s: answered %s' % (name, asker.failure),
                    not asker.failure)
        print('p99 %.2f ms, %.2f ms' % (calm[-1].p99_ms, busy[-1].p99_ms),
              file=sys.stderr)
    ratio = statistics.median(
        b.p99_ms / a.p99_ms for a, b in zip(calm, busy))
    print('| `%s` | %.2g s | %.2g | %.2f, %.2f | %.3g | %.3g | %.2f x |' % (
        ' '.join(question.arguments), statistics.median(took),
        statistics.median(b.cores - a.cores for a, b in zip(calm, busy)),
        statistics.median(a.wait_ms for a in calm),
        statistics.median(b.wait_ms for b in busy),
        statistics.median(a.p99_ms for a in calm),
        statistics.median(b.p99_ms for b in busy), ratio), flush=True)
    slow = steps(e)[before:]
    print(*slow[:10], sep='\n', file=sys.stderr)
    verdict.bar('%s: p99 at most doubled: %.2f x' % (name, ratio), ratio <= 2)
    verdict.bar('%s: steps of over 20 ms: %d' % (name, len(slow)), not slow)


def main() -> int:
    parser = argparse.ArgumentParser(
        description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument('questions', nargs='*', metavar='QUESTION',
                        default=[*QUESTIONS], help=', '.join(QUESTIONS))
    parser.add_argument('--nodes', type=int, default=1000000)
    parser.add_argument('--sessions', type=int, default=10000)
    parser.add_argument('--rounds', type=int, default=5)
    parser.add_argument('--seconds', type=float, default=5)
    parser.add_argument('--rate', type=int, default=500,
                        help='requests per second')
    parser.add_argument('--load', default='mixed --reads 50',
                        help='of corral-bench')
    args = parser.parse_args()
    _, most = resource.getrlimit(resource.RLIMIT_NOFILE)
    resource.setrlimit(resource.RLIMIT_NOFILE, (most, most))
    verdict = rig.Verdict()
    with contextlib.ExitStack() as stack:
        loops = Loops(stack.enter_context(tempfile.TemporaryDirectory()))
        e = stack.enter_context(
            rig.ensemble('corral', config=CONFIG, env=loops.env))
        rig.bench(e.servers, 'populate --keep -k %d' % args.nodes)
        idle = subprocess.Popen(
            [CORRAL_BENCH, '-s', rig.hosts(e.servers), '--json',
             '--no-progress', '-t', '86400', 'idle', '-c',
             str(args.sessions)], stdout=subprocess.DEVNULL)
        try:
            rig.wait_for(lambda: sum(
                int(m.metrics()['zk_num_alive_connections'])
                for m in e.servers) >= args.sessions, 'the sessions', 120)
            print('| question | takes | cores of the servers | wait for a '
                  'loop, ms: calm, meanwhile | p99 ms, calm | p99 ms, '
                  'meanwhile | ratio |\n|---|---|---|---|---|---|---|',
                  flush=True)
            for name in args.questions:
                ask(e, loops, name, args, verdict)
        finally:
            idle.kill()
            idle.wait()
    return verdict.status()


if __name__ == '__main__':
    sys.exit(main())
