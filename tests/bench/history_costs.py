#!/usr/bin/env python3
"""Measures the overhead of the history on one server, and its query latency.

    history_costs.py [--only PART[,PART]]

The benchmark has five parts:

  instructions  Counts the instructions of a set without and with the history.
                This part needs valgrind.
  latency       Compares the p99 latency of 5,000 sets/s without and with the
                history, in alternating rounds.
  first-query   Fills a history of --history-mb with the workload --fill, and
                then times the first "corral log PATH", repeated queries, and
                the progress messages of a query that needs the full index.
  index         Sends --changes sets at 100,000 per second, and then queries
                the logs of single znodes. Each change takes 400 bytes of disk.
  feed          Measures the p99 latency of gets and sets while 100 subscribers
                receive 20,000 changes per second.

The script exits with status 1 if a target is missed."""

import multiprocessing
import os
import random
import selectors
import statistics
import subprocess
import sys
import time
from concurrent.futures import ThreadPoolExecutor
from multiprocessing.connection import Connection
from typing import Any, List, Optional, Tuple

import instructions
import rig
from benchlib import BAAB, Options, Table, compare, p99_us, per_second, shown
from harness import history_wire as h, zkwire
from harness.corral_server import CorralServer
from harness.programs import CORRAL, CORRALD

CONFIG = 'maxClientCnxns=0\n4lw.commands.whitelist=*\n' + h.READS_PAST
OFF = 'historyBytes=0\n'
KEYS = '/corral-bench'
SUBSCRIBERS = 100
WARMUP_S = 1


def below(wire: h.Wire, path: str) -> List[str]:
    return ['%s/%s' % (path, name.decode()) for name in
            sorted(wire.must('getChildren', path=path).body['names'])]


def count_instructions(args: Any, table: Table, verdict: rig.Verdict) -> None:
    """Counts the instructions of a set, and of indexing it for a recursive
    query, which needs the full index."""
    def set_and_ask(server: CorralServer, count: int) -> None:
        instructions.set_data(server, count)
        with h.Wire(server.address) as wire:
            assert wire.page(h.LOG, '/n', depth=h.ALL, limit=1)['entries']

    off, on, indexed = [
        min(instructions.per_request(CORRALD, load, args.count,
                                     config) for _ in range(3))
        for load, config in ((instructions.set_data, OFF),
                             (instructions.set_data, ''), (set_and_ask, ''))]
    table.row('set 100 B', 'instructions without, with the history', off, on)
    table.row('the index, later', 'instructions for each set', indexed - on)
    verdict.bar('%.3f times the instructions' % (on / off), on <= 1.02 * off)


def latency(args: Any, table: Table, verdict: rig.Verdict) -> None:
    """Uses segments of 4 MB, so that background work occurs in every round."""
    def run(config: str, _: int) -> float:
        with CorralServer(CONFIG + 'preAllocSize=4096\n' + config) as server:
            return p99_us(rig.bench([server], 'set -c 10 -r 5000 --keep',
                                    seconds=args.seconds))

    p99s = compare((OFF, ''), run, args.rounds, BAAB)
    off, on = p99s.medians()
    table.row('set at 5,000 /s', 'p99 in us without, with the history',
              off, on)
    print('rounds: %s' % list(p99s.values()))
    verdict.bar('%.2f times the p99' % (on / off), on <= 1.1 * off)


def time_log(wire: h.Wire, path: str) -> Tuple[float, int]:
    """Returns the latency of a log query in ms, and its number of entries."""
    began = time.monotonic()
    wire.send_each([('history', {'question': h.LOG, 'path': path, 'limit': 100,
                                 'options': h.VALUES})])
    frame = wire.read_frame()
    took_ms = (time.monotonic() - began) * 1000
    page = zkwire.parse_reply(frame, lambda _: 'history').body
    assert page['outcome'] == h.ANSWERED, page
    assert len(page['entries']) == 100 or page['next'] is None, page['next']
    assert all(len(entry['data']) == 100 for entry in page['entries']
               if entry['kind'] != h.GAP)
    return took_ms, len(page['entries'])


def chapters(server: CorralServer) -> List[h.Fields]:
    with h.Wire(server.address) as wire:
        return list(wire.page(h.CHAPTERS, '/')['chapters'])


def fill_history(server: CorralServer, args: Any) -> None:
    """Writes until retention has deleted a chapter and the current chapter is
    nearly full, which is the worst case for the first query."""
    def length(chapter: h.Fields) -> int:
        return int(chapter['last'] - chapter['first'])

    while True:
        rig.bench([server], '%s -c 4 -d 100 -n %d --keep' % (
            args.fill, args.history_mb * 100), seconds=3600, warmup=0)
        found = chapters(server)
        if (len(found) > 1 and found[0]['first'] != 0 and
                length(found[-1]) >= 0.75 * length(found[-2])):
            return


def time_command(server: CorralServer, table: Table,
                 *words: str) -> Tuple[float, str]:
    """Runs "corral log" to the end. Returns the first line of output, and the
    number of seconds until that line."""
    began, cpu_s = time.monotonic(), server.cpu_s()
    with subprocess.Popen([CORRAL, '--servers', server.hosts, 'log', *words],
                          stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
                          text=True) as process:
        assert process.stdout is not None
        line = process.stdout.readline()
        first_s, first_cpu_s = time.monotonic() - began, server.cpu_s() - cpu_s
        rest = process.stdout.read()
    assert process.returncode == 0, line + rest
    name = 'corral log ' + ' '.join(words)
    table.row(name, 'first line: seconds, CPU seconds', first_s, first_cpu_s)
    table.row(name, 'last line: seconds, CPU seconds',
              time.monotonic() - began, server.cpu_s() - cpu_s)
    print('first line: ' + line, end='', flush=True)
    return first_s, line


def first_query(args: Any, table: Table, verdict: rig.Verdict) -> None:
    """Uses 16 log segments per history size, as the default settings do."""
    def show_size(when: str) -> List[h.Fields]:
        found = chapters(server)
        table.row('the history ' + when, 'chapters, transactions, MB',
                  len(found), found[-1]['last'] - found[0]['first'],
                  int(server.metrics()['zk_corral_history_bytes']) >> 20)
        return found

    with CorralServer(CONFIG + 'historyBytes=%dm\npreAllocSize=%d\n' % (
            args.history_mb, args.history_mb * 64)) as server:
        server.corral('create', '/recent')
        fill_history(server, args)
        with h.Wire(server.address) as wire:
            for _ in range(3):
                wire.must('setData', path='/recent', data=b'x' * 100)
        before = show_size('before any query')
        took_s, line = time_command(server, table, args.path)
        verdict.bar('the first change within 3 s',
                    took_s <= 3 and args.path in line)
        with h.Wire(server.address) as wire:
            times = sorted(time_log(wire, args.path)[0] for _ in range(20))
        table.row('the same query again', 'ms: median, longest',
                  statistics.median(times), times[-1])
        verdict.bar('repeated queries within 20 ms', times[-1] <= 20)
        took_s, _ = time_command(server, table, '-R', '/missing')
        verdict.bar('progress or the result within 3 s', took_s <= 3)
        after = show_size('with all indexes')
        verdict.bar('the queries deleted no chapter',
                    after[0]['first'] == before[0]['first'])


def index(args: Any, table: Table, verdict: rig.Verdict) -> None:
    """Measures log queries. The last 100 changes of each znode are spread over
    nearly the whole history."""
    with CorralServer(CONFIG + 'historyBytes=64g\n') as server:
        result = rig.bench(
            [server], 'set -c 10 -r 100000 -k %d -n %d --keep' % (
                args.changes // 120, args.changes), seconds=3600, warmup=0)
        table.row('%s sets' % shown(result['operations']),
                  'a second, p99 in us', per_second(result), p99_us(result))
        with h.Wire(server.address) as wire:
            keys = [key for parent in below(wire, KEYS)
                    for key in below(wire, parent)]
            began, cpu_s = time.monotonic(), server.cpu_s()
            first = wire.page(h.STATE, '/', zxid=h.START, depth=1)
            assert (first['outcome'], first['zxid']) == (h.ANSWERED, 0), first
            took_s = time.monotonic() - began
            table.row('the index catches up', 'seconds, CPU seconds', took_s,
                      server.cpu_s() - cpu_s)
            asked = random.sample(keys, 300)
            for name in 'a log of 100 changes with values', 'the same again':
                times = sorted(took_ms for took_ms, count in (
                    time_log(wire, key) for key in asked) if count == 100)
                p99 = times[len(times) * 99 // 100]
                table.row(name, 'ms: median, p99, longest',
                          statistics.median(times), p99, times[-1])
                verdict.bar('%s: 20 ms' % name, p99 <= 20)


class Subscriber:
    """A subscriber of the change feed. It does not decode the entries, because
    a real client would do that on another machine."""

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
            self.entries += max(reply.i32(), 0)  # A null list has -1.
            self.waits = next_page is None
            if not self.waits:
                self.ask(next_page)
        if self.waits and self.rung:
            self.ask(None)


def subscribe(address: Tuple[str, int], paths: List[str],
              parent: Connection) -> None:
    """Runs subscribers until the parent sends a message, and then replies with
    the number of entries that they received."""
    os.sched_setscheduler(0, os.SCHED_IDLE, os.sched_param(0))
    selector = selectors.DefaultSelector()
    subscribers = [Subscriber(address, path) for path in paths]
    for subscriber in subscribers:
        selector.register(subscriber.wire.sock, selectors.EVENT_READ,
                          subscriber)
    parent.send(0)
    while not parent.poll():
        for key, _ in selector.select(0.1):
            key.data.take()
            while key.data.wire.buffer:
                key.data.take()
    parent.send(sum(subscriber.entries for subscriber in subscribers))


def with_subscribers(args: Any, whole: Optional[bool]) -> List[float]:
    """Returns the p99 latency of gets and of sets, and the fraction of the
    changes that had arrived when the writes ended. Each subscriber receives
    all changes if whole is true, and a hundredth if it is false. None means
    that there are no subscribers."""
    keys = '-k 1000 --per-parent 10 --keep'
    with CorralServer(CONFIG) as server, ThreadPoolExecutor() as pool:
        rig.bench([server], 'populate ' + keys)
        with h.Wire(server.address) as wire:
            paths = ([] if whole is None else [KEYS] * SUBSCRIBERS if whole
                     else below(wire, KEYS))
            first = wire.must('sync', path='/').zxid
        ours, theirs = multiprocessing.Pipe()
        process = multiprocessing.get_context('fork').Process(
            target=subscribe, args=(server.address, paths, theirs),
            daemon=True)
        process.start()
        theirs.close()
        ours.recv()
        p99s = [p99_us(result) for result in pool.map(
            lambda load: rig.bench([server], '%s --filled %s' % (load, keys),
                                   seconds=args.seconds, warmup=WARMUP_S),
            ['get -c 10 -r 2000', 'set -c 10 -r 20000'])]
        ours.send(0)
        entries = ours.recv()
        process.join()
        with h.Wire(server.address) as wire:
            changes = wire.must('sync', path='/').zxid - first
        return p99s + [entries / changes / (SUBSCRIBERS if whole else 1)]


def feed(args: Any, table: Table, verdict: rig.Verdict) -> None:
    kinds = {None: 'no subscriber',
             False: '100 subscribers, each of a hundredth',
             True: '100 subscribers, each of all'}
    results = compare(kinds, lambda whole, _: with_subscribers(args, whole),
                      args.rounds)
    medians = [[statistics.median(figures) for figures in zip(*rounds)]
               for rounds in results.values()]
    for name, figures in zip(kinds.values(), medians):
        table.row('20,000 sets/s, ' + name, 'p99 in us of gets, of sets; '
                  'share of the changes that had arrived', *figures)
    for name, figures in list(zip(kinds.values(), medians))[1:]:
        ratio = max(figures[i] / medians[0][i] for i in (0, 1))
        verdict.bar('%s: %.2f times the p99' % (name, ratio), ratio <= 2)
        verdict.bar('%s: they keep up' % name, figures[2] >= 0.95)


PARTS = {'instructions': count_instructions, 'latency': latency,
         'first-query': first_query, 'index': index, 'feed': feed}


def main() -> int:
    parser = Options(__doc__, only=list(PARTS), rounds=5, seconds=10.0)
    parser.add('changes', 10000000, 'the sets of the part "index"')
    parser.add('history-mb', 1024, 'historyBytes for the part "first-query"')
    parser.add('fill', 'set -k 10000', 'the workload that fills that history')
    parser.add('path', '/recent', 'the znode that the first query lists')
    parser.add('count', 2000, 'the sets of the part "instructions"')
    args = parser.parse_args()
    verdict = rig.Verdict()
    table = Table('work', 'figures', 'values', '', '')
    for name in args.only:
        PARTS[name](args, table, verdict)
    return int(verdict.status())


if __name__ == '__main__':
    sys.exit(main())
