#!/usr/bin/python3
"""What one large piece of work costs all others: their writes at a fixed rate
to three servers, alone and while

  list    one client lists a parent with a million children, five times;
  close   a session with 100,000 ephemeral nodes ends;
  expire  the leader expires 50,000 sessions at once, as it does when a new
          one has waited for clients that do not come back.

    tests/bench/large_requests.py [list] [close] [expire]

Needs 3 GB of memory. Exits 1 when a write was lost, when a p99 is over twice
that of the calm load before, or when a server's loop took a step of over 20
ms."""

import argparse
import os
import socket
import struct
import sys
import time
from typing import Any, Callable, Dict, Iterator

import rig  # it knows where the next ones are
from harness import zkwire
from harness.checks import wait_for
from harness.ensemble import Ensemble, Member

CONFIG = 'maxSessionTimeout=600000\n'
PIPELINED = 1000
BATCH = 10000  # sessions of one corral-bench: below usual limits of files
LOAD_S = 10.0  # the work happens within it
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
    """They are open, but without connections; a new leader waits for each
    its whole time-out."""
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


Part = Callable[[Ensemble, argparse.Namespace], Iterator[None]]
PARTS: Dict[str, Part] = {
    'list': list_children, 'close': close_session, 'expire': expire_sessions}


def run(name: str, args: argparse.Namespace, verdict: rig.Verdict) -> None:
    with rig.ensemble('corral', config=CONFIG) as e:
        def load(during: Callable[[], object]) -> Dict[str, Any]:
            with rig.Gap(e.servers, '-c 20 -d 10 -w 1 -r %d' %
                         args.rate) as gap:
                end = time.monotonic() + LOAD_S
                time.sleep(LOAD_S / 4)
                during()
                time.sleep(max(0, end - time.monotonic()))
                result: Dict[str, Any] = gap.finish()
                return result

        part = PARTS[name](e, args)
        next(part)
        os.sync()  # what was written before shall not delay the load
        calm = load(lambda: None)
        busy = load(lambda: next(part, None))
        steps = [line for member in e.servers
                 for line in member.log_text().splitlines()
                 if 'event=slow_step' in line]
    ratio = busy['latency_us']['p99'] / calm['latency_us']['p99']
    print('| {} | {:.3g} ({:.3g}) | {:.3g} ({:.3g}) | {:.2f} x |'.format(
        name, *(result['latency_us'][figure] / 1000
                for figure in ('p99', 'max') for result in (busy, calm)),
        ratio), flush=True)
    print(*steps[:10], sep='\n')
    wrong = rig.wrongs(busy)
    verdict.bar('%s: nothing lost %s' % (name, ' '.join(wrong)), not wrong)
    verdict.bar('%s: p99 at most doubled: %.2f x' % (name, ratio), ratio <= 2)
    verdict.bar('%s: steps of over 20 ms: %d' % (name, len(steps)), not steps)


def main() -> int:
    parser = argparse.ArgumentParser(
        description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument('parts', nargs='*', metavar='PART', default=[*PARTS])
    parser.add_argument('--children', type=int, default=1000000)
    parser.add_argument('--ephemerals', type=int, default=100000)
    parser.add_argument('--sessions', type=int, default=50000)
    parser.add_argument('--timeout-ms', type=int, default=60000)
    parser.add_argument('--rate', type=int, default=1000)
    args = parser.parse_args()
    verdict = rig.Verdict()
    print('| %d set/s while | p99 ms (calm) | max ms | ratio |\n'
          '|---|---|---|---|' % args.rate)
    for name in args.parts:
        run(name, args, verdict)
    return verdict.status()


if __name__ == '__main__':
    sys.exit(main())
