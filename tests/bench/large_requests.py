#!/usr/bin/env python3
"""Measures how one large operation affects the writes of other clients.

Three servers receive writes at a fixed rate, first alone and then during one
of these operations:

  list    A client lists a znode with a million children five times.
  close   A session with 100,000 ephemeral znodes is closed.
  expire  A new leader expires 50,000 sessions at once, because their clients
          have not reconnected.

The script needs 3 GB of memory. It exits with status 1 if a write is lost, if
the p99 latency more than doubles, or if a step of an event loop takes more
than 20 ms."""

import argparse
import os
import socket
import struct
import sys
import time
from typing import Callable, Dict, Iterator

import rig
from benchlib import Options, Report, Table, logged_slow_steps, p99_us, times
from harness import zkwire
from harness.checks import wait_for
from harness.ensemble import Ensemble, Member

CONFIG = 'maxSessionTimeout=600000\n'
PIPELINED = 1000
BATCH = 10000  # Sessions per corral-bench, to stay below the open file limit.
LOAD_S = 10.0  # The operation runs within this period.
LISTS = 5


def list_children(e: Ensemble, args: argparse.Namespace) -> Iterator[None]:
    rig.bench(e.servers, 'populate --keep -b 0 --path /wide -k %d '
              '--per-parent %d' % (args.children, args.children))
    with zkwire.Conn(e.leader().address, 300) as client:
        assert client.handshake(timeout=30000)
        yield
        for xid in range(LISTS):
            client.send(zkwire.request(xid, 'getChildren', path='/wide/d000'))
            size, _, _, err, count = struct.unpack(
                '>iiqii', client.sock.recv(24, socket.MSG_WAITALL))
            assert (err, count) == (0, args.children)
            left = size - 20
            while left > 0:
                left -= len(client.sock.recv(min(left, 1 << 20)))
            time.sleep(LOAD_S / 2 / LISTS)


def close_session(e: Ensemble, args: argparse.Namespace) -> Iterator[None]:
    with zkwire.Conn(e.leader().address, 300) as client:
        assert client.handshake(timeout=30000)
        for first in range(0, args.ephemerals, PIPELINED):
            client.send(b''.join(
                zkwire.request(xid, 'create', path='/e%07d' % xid, flags=1)
                for xid in range(first, first + PIPELINED)))
            for _ in range(PIPELINED):
                assert client.read_raw_reply().err == 0
        yield
        client.send(zkwire.request(0, 'closeSession'))
        assert client.read_raw_reply().err == 0


def expire_sessions(e: Ensemble, args: argparse.Namespace) -> Iterator[None]:
    """Leaves sessions without connections, and replaces the leader. The new
    leader grants all of them a full timeout, so they expire together."""
    for _ in range(0, args.sessions, BATCH):
        rig.bench(e.servers, 'idle -c %d --timeout %d' % (
            BATCH, args.timeout_ms), seconds=0.01, warmup=0)
    old = e.leader()
    assert sessions(old) >= args.sessions
    old.stop()
    leader = rig.another_leader(e, old)
    due = time.monotonic() + args.timeout_ms / 1000
    old.start()
    rig.wait_in_sync(e, old)
    time.sleep(max(0, due - time.monotonic() - LOAD_S - 5))
    assert sessions(leader) >= args.sessions, 'too early'
    yield
    wait_for(lambda: sessions(leader) < BATCH, 'the sessions to end', 120)


def sessions(member: Member) -> int:
    return int(member.metrics()['zk_global_sessions'])


# A part prepares its operation, yields, and then performs the operation.
Part = Callable[[Ensemble, argparse.Namespace], Iterator[None]]
PARTS: Dict[str, Part] = {
    'list': list_children, 'close': close_session, 'expire': expire_sessions}


def run(name: str, args: argparse.Namespace, table: Table,
        verdict: rig.Verdict) -> None:
    def load(operation: Callable[[], object]) -> Report:
        def during() -> None:
            end = time.monotonic() + LOAD_S
            time.sleep(LOAD_S / 4)
            operation()
            time.sleep(max(0, end - time.monotonic()))

        return rig.gap_report(e.servers, '-r %d' % args.rate, during)

    with rig.ensemble('corral', config=CONFIG) as e:
        part = PARTS[name](e, args)
        next(part)
        os.sync()  # Prevent writeback of the setup from delaying the load.
        calm = load(lambda: None)
        busy = load(lambda: next(part, None))
        steps = logged_slow_steps(e.servers)
    ratio = p99_us(busy) / p99_us(calm)
    table.row(name, *('%.3g (%.3g)' % (busy['latency_us'][figure] / 1000,
                                       calm['latency_us'][figure] / 1000)
                      for figure in ('p99', 'max')), times(ratio))
    print(*steps[:10], sep='\n')
    wrong = rig.wrongs(busy)
    verdict.bar('%s: nothing lost %s' % (name, ' '.join(wrong)), not wrong)
    verdict.bar('%s: p99 at most doubled: %.2f x' % (name, ratio), ratio <= 2)
    verdict.bar('%s: steps of over 20 ms: %d' % (name, len(steps)), not steps)


def main() -> int:
    parser = Options(__doc__, sessions=50000, rate=1000)
    parser.add_argument('parts', nargs='*', metavar='PART', default=[*PARTS])
    parser.add('children', 1000000, 'the number of children to list')
    parser.add('ephemerals', 100000, 'the ephemeral znodes of the session')
    parser.add('timeout-ms', 60000, 'the timeout of the expiring sessions')
    args = parser.parse_args()
    verdict = rig.Verdict()
    table = Table('%d set/s while' % args.rate, 'p99 ms (calm)', 'max ms',
                  'ratio')
    for name in args.parts:
        run(name, args, table, verdict)
    return verdict.status()


if __name__ == '__main__':
    sys.exit(main())
