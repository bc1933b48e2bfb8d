#!/usr/bin/env python3
"""Measures how long one identity's requests wait behind the load of another.

A noisy identity opens thousands of connections to one of three servers. It
sends one request on every connection, reads all replies, and repeats. The
server is paused during the sending, so that all requests arrive at once. Each
load uses a different request:

  reads       A getData.
  writes      A setData.
  long-reads  A filtered list of a znode with many children.
  multis      A multi with 1,000 operations.

Meanwhile, a quiet identity alternates between a short read and a short write
on the same server, which shares one core with busy processes. A wait is the
CPU time that the server uses between a request and its reply, and is accurate
to one tick of the kernel's scheduler. The servers do not sync their logs, so
that the waits do not depend on the disk.

The script exits with status 1 if a read waits for more than 50 ms, or if a
write waits for more than 50 ms plus the time of one long read."""

import argparse
import contextlib
import multiprocessing
import os
import resource
import signal
import socket
import statistics
import sys
import time
from typing import Any, Callable, Dict, Iterator, List

import rig
from benchlib import Options, Table, process_cpu_s
from harness import zkwire
from harness.checks import wait_for
from harness.ensemble import Member

TARGET_MS = 50
SESSION_MS = 600000
# The long leader timeout prevents elections while the server is paused.
CONFIG = ('forceSync=no\nmaxClientCnxns=0\nleaderTimeoutMs=20000\n'
          'maxSessionTimeout=%d\n' % SESSION_MS)
BATCH = 100  # The connections that are opened at the same time.
MULTI_OPS = 1000
PAUSE_S = 0.02  # The pause between the requests of the quiet identity.
GIVE_UP_S = 20

LOADS = {
    'reads': zkwire.request(1, 'getData', path='/n'),
    'writes': zkwire.request(1, 'setData', path='/n', data=b'x'),
    'long-reads': zkwire.request(1, 'filteredList', path='/wide',
                                 filter=zkwire.LIST_EPHEMERAL),
    'multis': zkwire.request(1, 'multi', ops=MULTI_OPS * [
        ('setData', {'path': '/n', 'data': b'x'})]),
}
PROBES = {
    'read': zkwire.request(1, 'getData', path='/q'),
    'write': zkwire.request(1, 'setData', path='/q', data=b'x'),
}


@contextlib.contextmanager
def child(function: Callable[..., None], *arguments: Any) -> Iterator[Any]:
    process = multiprocessing.get_context('fork').Process(
        target=function, args=arguments, daemon=True)
    process.start()
    try:
        yield process
    finally:
        process.kill()
        process.join()


def occupy_core(core: int, parent: int) -> None:
    os.sched_setaffinity(0, {core})
    while os.getppid() == parent:
        pass


def expect_success(conn: zkwire.Conn) -> None:
    reply = conn.read_raw_reply()
    assert reply is not None and reply.err == 0, reply


def make_noise(server: Member, connections: int, request: bytes,
               start: Any, replies: Any) -> None:
    """Connects, waits at the barrier `start`, and then sends the load."""
    login = zkwire.request(-4, 'auth', scheme='digest', auth='noisy:secret')
    conns: List[zkwire.Conn] = []
    while len(conns) < connections:
        batch = [zkwire.Conn(server.address, SESSION_MS // 1000)
                 for _ in range(min(BATCH, connections - len(conns)))]
        for conn in batch:
            conn.send(zkwire.connect(timeout=SESSION_MS) + login)
        for conn in batch:
            assert conn.read_connect_response()
            expect_success(conn)
        conns += batch
    start.wait()
    while True:
        os.kill(server.pid, signal.SIGSTOP)
        for conn in conns:
            conn.send(request)
        os.kill(server.pid, signal.SIGCONT)
        for conn in conns:
            expect_success(conn)
            replies.value += 1


def populate(conn: zkwire.Conn, children: int) -> None:
    for path in '/n', '/q', '/wide':
        conn.must('create', path=path)
    for first in range(0, children, MULTI_OPS):
        conn.must('multi', ops=[
            ('create', {'path': '/wide/%d' % n})
            for n in range(first, min(first + MULTI_OPS, children))])


def wait_ms(server: Member, conn: zkwire.Conn, request: bytes) -> float:
    """Returns the server's CPU time until the reply arrives. If no reply
    arrives in time, closes the connection and returns the CPU time so far."""
    before = process_cpu_s(server.pid)
    conn.send(request)
    try:
        expect_success(conn)
    except socket.timeout:
        print('no reply within %d s' % GIVE_UP_S)
        conn.close()
    return (process_cpu_s(server.pid) - before) * 1000


def long_read_ms(server: Member, conn: zkwire.Conn, count: int = 10) -> float:
    """Returns the CPU time of one long read on an idle server."""
    before = process_cpu_s(server.pid)
    for _ in range(count):
        conn.send(LOADS['long-reads'])
        expect_success(conn)
    return (process_cpu_s(server.pid) - before) * 1000 / count


def probe(server: Member, conn: zkwire.Conn,
          seconds: float) -> Dict[str, List[float]]:
    waits: Dict[str, List[float]] = {kind: [] for kind in PROBES}
    end = time.monotonic() + seconds
    while time.monotonic() < end:
        for kind, request in PROBES.items():
            if conn.closed:
                return waits
            waits[kind].append(wait_ms(server, conn, request))
            time.sleep(PAUSE_S)
    return waits


def run(load: str, args: argparse.Namespace, table: Table) -> List[str]:
    """Prints the results of one load, and returns the missed targets."""
    core = max(os.sched_getaffinity(0))
    start, replies = multiprocessing.Barrier(2), multiprocessing.RawValue('q')
    with contextlib.ExitStack() as stack:
        e = stack.enter_context(rig.ensemble(
            'corral', binary=args.corrald and os.path.abspath(args.corrald),
            config=CONFIG + 'clientThreads=%d\n' % args.client_threads))
        server = e.followers()[0] if args.follower else e.leader()
        quiet = stack.enter_context(zkwire.open_session(
            server.address, 'quiet:secret', GIVE_UP_S, timeout=SESSION_MS))
        populate(quiet, args.children)
        noise = stack.enter_context(child(
            make_noise, server, args.connections, LOADS[load], start, replies))
        wait_for(lambda: start.n_waiting or not noise.is_alive(),
                 'the connections', 120)
        long_ms = long_read_ms(server, quiet)
        for thread in os.listdir('/proc/%d/task' % server.pid):
            os.sched_setaffinity(int(thread), {core})
        for _ in range(args.rivals):
            stack.enter_context(child(occupy_core, core, os.getpid()))
        start.wait(GIVE_UP_S)
        began = time.monotonic()
        waits = probe(server, quiet, args.seconds)
        rate = replies.value / (time.monotonic() - began)
        timed_out = quiet.closed
        assert noise.is_alive(), 'the noisy identity has failed'
    cells: List[Any] = []
    for values in waits.values():
        cells += ([statistics.median(values), max(values)] if values
                  else ['-', '-'])
    table.row(load, rate, long_ms, len(waits['read']), *cells)
    limits = {'read': TARGET_MS, 'write': TARGET_MS + long_ms}
    return ['%s during %s' % (kind, load) for kind in PROBES
            if timed_out or max(waits[kind]) > limits[kind]]


def main() -> int:
    parser = Options(__doc__, connections=10000, seconds=20.0, only=[*LOADS])
    parser.add('corrald', None, 'the path of the corrald to measure')
    parser.add('children', 50000, 'the children that a long read examines')
    parser.add('rivals', 3, "the busy processes on the server's core")
    parser.add('client-threads', 0, 'the value of clientThreads')
    parser.add('follower', False, 'connect to a follower, not to the leader')
    args = parser.parse_args()
    files_max = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
    resource.setrlimit(resource.RLIMIT_NOFILE, (files_max, files_max))
    table = Table('Load', 'Noisy replies/s', 'One long read (ms)', 'Samples',
                  'Read p50 (ms)', 'Read max (ms)', 'Write p50 (ms)',
                  'Write max (ms)')
    missed = [text for load in args.only for text in run(load, args, table)]
    for text in missed:
        print('missed the target:', text)
    return 1 if missed else 0


if __name__ == '__main__':
    sys.exit(main())
