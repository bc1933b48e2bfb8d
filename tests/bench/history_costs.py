#!/usr/bin/python3
"""What the history costs one server, and how fast it answers.

    history_costs.py [--only PART[,PART]] [--rounds N] [--seconds S]
                           [--changes N] [--count N]

The parts:

  instructions  of a set, with the history and without; needs valgrind
  latency       p99 of 5,000 sets/s, with it and without, in alternating rounds
  index         --changes sets at 100,000 a second; then logs of single nodes.
                It takes 400 bytes of disk for each change
  feed          p99 of gets and sets beside 100 followers of 20,000 changes/s

Exit status 1: a bar is missed."""

import argparse
import multiprocessing
import os
import random
import selectors
import statistics
import sys
import time
from concurrent.futures import ThreadPoolExecutor
from multiprocessing.connection import Connection
from typing import Any, Dict, List, Optional, Tuple

import instructions
import rig

from harness import history_wire as h, zkwire
from harness.corral_server import CorralServer
from harness.programs import CORRALD

CONFIG = 'maxClientCnxns=0\n4lw.commands.whitelist=*\n'
OFF = 'historyBytes=0\n'
KEYS = '/corral-bench'
FOLLOWERS = 100
WARMUP_S = 1


def row(work: str, figure: str, *values: float) -> None:
    print('| %s | %s | %s |' % (work, figure, ' | '.join(
        rig.shown(value) for value in values)), flush=True)


def below(wire: h.Wire, path: str) -> List[str]:
    return ['%s/%s' % (path, name.decode()) for name in
            sorted(wire.must('getChildren', path=path).body['names'])]


def count_instructions(args: Any, verdict: rig.Verdict) -> None:
    """No segment is finished, so only a question makes the index."""
    def set_and_ask(server: CorralServer, count: int) -> None:
        instructions.set_data(server, count)
        with h.Wire(server.address) as wire:
            assert wire.page(h.LOG, '/n', limit=1)['entries']

    off, on, indexed = [
        min(instructions.per_request(CORRALD, load, args.count,
                                     config) for _ in range(3))
        for load, config in ((instructions.set_data, OFF),
                             (instructions.set_data, ''), (set_and_ask, ''))]
    row('set 100 B', 'instructions without, with the history', off, on)
    row('the index, later', 'instructions for each set', indexed - on)
    verdict.bar('%.3f times the instructions' % (on / off), on <= 1.02 * off)


def latency(args: Any, verdict: rig.Verdict) -> None:
    """With segments of 4 MB the index is made within each round."""
    p99s: Dict[str, List[float]] = {OFF: [], '': []}
    for number in range(args.rounds):
        for config in list(p99s)[::1 if number % 2 else -1]:
            with CorralServer(CONFIG + 'preAllocSize=4096\n' +
                              config) as server:
                p99s[config].append(rig.bench(
                    [server], 'set -c 10 -r 5000 --keep',
                    seconds=args.seconds)['latency_us']['p99'])
    off, on = statistics.median(p99s[OFF]), statistics.median(p99s[''])
    row('set at 5,000 /s', 'p99 in us without, with the history', off, on)
    print('rounds: %s' % list(p99s.values()))
    verdict.bar('%.2f times the p99' % (on / off), on <= 1.1 * off)


def time_log(wire: h.Wire, path: str) -> Tuple[float, int]:
    """Milliseconds until the reply is there, and its entries."""
    began = time.monotonic()
    wire.send_each([('history', {'question': h.LOG, 'path': path, 'limit': 100,
                                 'options': h.VALUES})])
    frame = wire.read_frame()
    took_ms = (time.monotonic() - began) * 1000
    page = zkwire.parse_reply(frame, lambda _: 'history').body
    assert page['outcome'] == h.ANSWERED, page
    assert len(page['entries']) == 100 or page['next'] is None, page['next']
    assert all(len(entry['data']) == 100 for entry in page['entries'])
    return took_ms, len(page['entries'])


def index(args: Any, verdict: rig.Verdict) -> None:
    """The last 100 changes of a node are spread over nearly all of them."""
    with CorralServer(CONFIG + 'historyBytes=64g\n') as server:
        result = rig.bench(
            [server], 'set -c 10 -r 100000 -k %d -n %d --keep' % (
                args.changes // 120, args.changes), seconds=3600, warmup=0)
        row('%s sets' % rig.shown(result['operations']),
            'a second, p99 in us', result['per_second'],
            result['latency_us']['p99'])
        with h.Wire(server.address) as wire:
            keys = [key for parent in below(wire, KEYS)
                    for key in below(wire, parent)]
            began, cpu_s = time.monotonic(), server.cpu_s()
            first = wire.page(h.STATE, '/', zxid=h.START)
            assert (first['outcome'], first['zxid']) == (h.ANSWERED, 0), first
            took_s = time.monotonic() - began
            row('the index catches up', 'seconds, CPU seconds', took_s,
                server.cpu_s() - cpu_s)
            asked = random.sample(keys, 300)
            for name in 'a log of 100 changes with values', 'the same again':
                times = sorted(took_ms for took_ms, count in (
                    time_log(wire, key) for key in asked) if count == 100)
                p99 = times[len(times) * 99 // 100]
                row(name, 'ms: median, p99, longest', statistics.median(times),
                    p99, times[-1])
                verdict.bar('%s: 20 ms' % name, p99 <= 20)


class Follower:
    """It decodes no entry: it stands for a client on another machine."""

    def __init__(self, address: Tuple[str, int], path: str) -> None:
        self.wire = h.Wire(address)
        self.path = path
        self.zxid = self.wire.must('sync', path='/').zxid
        self.entries = 0
        self.waits = self.rung = False
        self.ask(None)

    def ask(self, next_page: Optional[bytes]) -> None:
        self.waits = self.rung = False
        self.wire.send_each([('history', {
            'question': h.CHANGES, 'path': self.path, 'depth': h.ALL,
            'zxid': self.zxid, 'options': h.VALUES | h.WATCH,
            'next': next_page})])

    def take(self) -> None:
        reply = zkwire.Reader(self.wire.read_frame())
        xid, _, error = reply.i32(), reply.i64(), reply.i32()
        assert error == 0
        if xid == -1:
            self.rung = True
        elif (outcome := reply.i32()) == h.BUSY:
            self.ask(None)
        else:
            assert outcome == h.ANSWERED
            _, self.zxid, _ = reply.i32(), reply.i64(), reply.blob()
            next_page, _, _ = reply.blob(), reply.blob(), reply.i32()
            self.entries += max(reply.i32(), 0)  # -1: null
            self.waits = next_page is None
            if not self.waits:
                self.ask(next_page)
        if self.waits and self.rung:
            self.ask(None)


def follow(address: Tuple[str, int], paths: List[str],
           parent: Connection) -> None:
    """Until the parent says so; then it sends the number of entries."""
    os.sched_setscheduler(0, os.SCHED_IDLE, os.sched_param(0))
    selector = selectors.DefaultSelector()
    followers = [Follower(address, path) for path in paths]
    for follower in followers:
        selector.register(follower.wire.sock, selectors.EVENT_READ, follower)
    parent.send(0)
    while not parent.poll():
        for key, _ in selector.select(0.1):
            key.data.take()
            while key.data.wire.buffer:
                key.data.take()
    parent.send(sum(follower.entries for follower in followers))


def beside_followers(args: Any, whole: Optional[bool]) -> List[float]:
    """p99 of the gets and of the sets, and the share of its changes that a
    follower has got when the writes end. whole None: no followers."""
    keys = '-k 1000 --per-parent 10 --keep'
    with CorralServer(CONFIG) as server, ThreadPoolExecutor() as pool:
        rig.bench([server], 'populate ' + keys)
        with h.Wire(server.address) as wire:
            paths = ([] if whole is None else [KEYS] * FOLLOWERS if whole
                     else below(wire, KEYS))
            first = wire.must('sync', path='/').zxid
        ours, theirs = multiprocessing.Pipe()
        process = multiprocessing.Process(
            target=follow, args=(server.address, paths, theirs), daemon=True)
        process.start()
        theirs.close()
        ours.recv()
        p99s = [result['latency_us']['p99'] for result in pool.map(
            lambda load: rig.bench([server], '%s --filled %s' % (load, keys),
                                   seconds=args.seconds, warmup=WARMUP_S),
            ['get -c 10 -r 2000', 'set -c 10 -r 20000'])]
        ours.send(0)
        entries = ours.recv()
        process.join()
        with h.Wire(server.address) as wire:
            changes = wire.must('sync', path='/').zxid - first
        return p99s + [entries / changes / (FOLLOWERS if whole else 1)]


def feed(args: Any, verdict: rig.Verdict) -> None:
    kinds = {None: 'no follower', False: '100 followers, each of a hundredth',
             True: '100 followers, each of all'}
    rounds = [[beside_followers(args, whole) for whole in kinds]
              for _ in range(args.rounds)]
    medians = [[statistics.median(figures) for figures in zip(*kind)]
               for kind in zip(*rounds)]
    for name, figures in zip(kinds.values(), medians):
        row('20,000 sets/s, ' + name, 'p99 in us of gets, of sets; share of '
            'the changes that had arrived', *figures)
    for name, figures in list(zip(kinds.values(), medians))[1:]:
        ratio = max(figures[i] / medians[0][i] for i in (0, 1))
        verdict.bar('%s: %.2f times the p99' % (name, ratio), ratio <= 2)
        verdict.bar('%s: they keep up' % name, figures[2] >= 0.95)


PARTS = {'instructions': count_instructions, 'latency': latency,
         'index': index, 'feed': feed}


def main() -> int:
    parser = argparse.ArgumentParser(
        description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument('--only', default=','.join(PARTS))
    parser.add_argument('--rounds', type=int, default=5)
    parser.add_argument('--seconds', type=float, default=10)
    parser.add_argument('--changes', type=int, default=10000000)
    parser.add_argument('--count', type=int, default=2000)
    args = parser.parse_args()
    verdict = rig.Verdict()
    for name in args.only.split(','):
        PARTS[name](args, verdict)
    return int(verdict.status())


if __name__ == '__main__':
    sys.exit(main())
