#!/usr/bin/env python3
"""Measures the interruption when Corral replaces a live ZooKeeper ensemble.

Fifty clients (kazoo, Java and libcorral) hold locks and ephemeral znodes, set
watches and write. The script prints the time from ZooKeeper's last
acknowledgement to Corral's first acknowledgement on a new connection, and the
longest time for which each kind of client waited. It needs Debian's zookeeper
and kazoo packages, and a JDK for the Java clients."""

import argparse
import os
import shutil
import socket
import statistics
import struct
import subprocess
import sys
import tempfile
import threading
import time
from typing import Any, List, Tuple

from benchlib import Options
from harness import SOURCE, apache_server, migration, zkwire
from harness.checks import wait_for
from harness.kazoo_client import Kazoo
from harness.migration import Migration
from harness.programs import CORRAL

LOCKS = 5
SLOWEST_MS = 2000


class Meter:
    """Writes continuously, and records the time and epoch of each reply."""

    def __init__(self, hosts: str, number: int) -> None:
        self.zk = Kazoo(hosts, timeout=migration.SESSION_S)
        self.path = '/meters/%d' % number
        self.zk.create(self.path, b'')
        self.acks: List[Tuple[float, int]] = []
        self.stopping = False
        self.thread = threading.Thread(target=self.run, daemon=True)
        self.thread.start()

    def run(self) -> None:
        while not self.stopping:
            stat = self.zk.retry(self.zk.set, self.path, b'')
            self.acks.append((time.monotonic(), stat.mzxid >> 32))


class Lines:
    """A client process that repeats a command after each reply."""

    def __init__(self, command: List[str], first: List[str],
                 again: str) -> None:
        self.process = subprocess.Popen(
            command, stdin=subprocess.PIPE, stdout=subprocess.PIPE,
            stderr=subprocess.DEVNULL, text=True)
        self.again = again
        self.acks: List[float] = []
        self.answers: List[str] = []
        self.stopping = False
        for line in first:
            self.ask(line)
        self.thread = threading.Thread(target=self.run, daemon=True)
        self.thread.start()

    def ask(self, line: str) -> str:
        assert self.process.stdin and self.process.stdout
        self.process.stdin.write(line + '\n')
        self.process.stdin.flush()
        while True:
            answer = self.process.stdout.readline()
            if not answer.startswith('!'):  # Skip the events of Java clients.
                return answer.strip()

    def run(self) -> None:
        while not self.stopping:
            answer = self.ask(self.again)
            if 'CONNECTIONLOSS' not in answer:
                self.answers.append(answer)
                self.acks.append(time.monotonic())
            time.sleep(0.005)

    def end(self) -> None:
        self.stopping = True
        self.thread.join(30)
        self.process.kill()
        self.process.wait()


class Prober(threading.Thread):
    """Opens new sessions on Corral's ports until a write succeeds."""

    def __init__(self, addresses: List[Any]) -> None:
        super().__init__(daemon=True)
        self.addresses, self.first = addresses, 0.0

    def run(self) -> None:
        while True:
            for address in self.addresses:
                try:
                    with socket.create_connection(address, 1) as s:
                        if self.write(s):
                            self.first = time.monotonic()
                            return
                except (OSError, struct.error):
                    pass
            time.sleep(0.002)

    @staticmethod
    def write(s: socket.socket) -> bool:
        s.settimeout(5)
        stream = s.makefile('rb')
        s.sendall(zkwire.connect(timeout=10000))
        stream.read(struct.unpack('>i', stream.read(4))[0])
        s.sendall(zkwire.request(1, 'create', path='/fresh', data=b''))
        reply = stream.read(struct.unpack('>i', stream.read(4))[0])
        err: int = struct.unpack('>i', reply[12:16])[0]
        return err == 0


def compile_java(place: str) -> List[str]:
    """Returns the command of the Java client, or [] without a compiler."""
    if shutil.which('javac') is None:
        return []
    jars = apache_server.class_path()
    subprocess.run(['javac', '-cp', jars, '-d', place, os.path.join(
        SOURCE, 'tests', 'interop', 'java', 'Client.java')], check=True)
    return ['java', '-Xmx64m', '-cp', jars + ':' + place, 'Client']


def start_lines(m: Migration, count: int, java: List[str]) -> List[Lines]:
    found = []
    for i in range(count):
        node = '/ephemerals/l%d' % i
        if java and i < 3:
            found.append(Lines(java, [
                'connect %s 15000' % m.hosts, 'create %s x EPHEMERAL' % node,
                'create /lines/%d x PERSISTENT' % i],
                'set /lines/%d x -1' % i))
        else:
            found.append(Lines(
                [CORRAL, '-s', m.hosts, '-t',
                 '15s'], ['create -e ' + node], 'counter /lines/%d 1' % i))
    return found


def longest(acks: List[float]) -> float:
    """Returns the longest interval between acknowledgements in ms."""
    return max(b - a for a, b in zip(acks, acks[1:])) * 1000


def fill(zk: Any, znodes: int) -> None:
    zk.create('/many', b'')
    for start in range(0, znodes, 1000):
        zk.create('/many/%d' % start, b'')
        batch = zk.transaction()
        for i in range(start, min(start + 1000, znodes)):
            batch.create('/many/%d/%d' % (start, i), b'x' * 100)
        batch.commit()


def measure(args: argparse.Namespace, place: str) -> float:
    java = compile_java(place)
    usual = 'tickTime=2000\n'
    with Migration(usual, usual,
                   heap='1g' if args.znodes > 50000 else '256m') as m:
        m.old.start().wait_serving()
        zk = Kazoo(m.old.hosts, timeout=migration.SESSION_S)
        migration.fill(zk)
        zk.create('/meters', b'')
        zk.create('/lines', b'')
        fill(zk, args.znodes)
        m.follow()
        lines = start_lines(m, args.clients // 3, java)
        clients = [migration.Client(i, m.hosts, '/lock%d' % (i % LOCKS))
                   for i in range(args.clients - len(lines) - 3)]
        meters = [Meter(m.hosts, i) for i in range(3)]
        for client in clients:
            client.watch()
        time.sleep(3)  # Let the clients reach a steady state.
        old = meters[0].acks[-1][1]
        prober = Prober([member.address for member in m.new.servers])
        prober.start()
        print(m.finish())
        wait_for(lambda: prober.first, 'a fresh connection')
        for meter in meters:
            wait_for(lambda: meter.acks[-1][1] > old, 'writes', 60)
        time.sleep(3)  # Include the reconnection of the slowest client.
        Kazoo(m.new.hosts, timeout=migration.SESSION_S).set('/watched', b'new')
        for client in clients:
            wait_for(lambda: client.events, 'an event of the watch')
            client.end()
        last = max(at for meter in meters for at, epoch in meter.acks
                   if epoch == old)
        for line in lines:
            line.end()
        gap_ms = (prober.first - last) * 1000
        print('%d znodes. From ZooKeeper\'s last acknowledgement to Corral\'s '
              'first: %.0f ms' % (args.znodes, gap_ms))
        for what, gaps in (
                ('kazoo, writing', [longest([at for at, _ in meter.acks])
                                    for meter in meters]),
                ('Java', [longest(x.acks) for x in lines[:3 if java else 0]]),
                ('libcorral', [longest(x.acks)
                               for x in lines[3 if java else 0:]])):
            if gaps:
                print('longest wait of %2d clients, %-14s median %5.0f ms, '
                      'worst %5.0f ms' % (len(gaps), what + ':',
                                          statistics.median(gaps), max(gaps)))
        return gap_ms


def main() -> int:
    parser = Options(__doc__, znodes=1000)
    parser.add('clients', 50, 'the number of clients')
    parser.add('check', False, 'fail if the interruption exceeds two seconds')
    args = parser.parse_args()
    with tempfile.TemporaryDirectory() as place:
        gap_ms = measure(args, place)
    return 1 if args.check and gap_ms > SLOWEST_MS else 0


if __name__ == '__main__':
    sys.exit(main())
