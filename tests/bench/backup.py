#!/usr/bin/env python3
"""Measures how backups affect the p99 latency of other clients.

Three servers receive 5,000 sets per second. Short runs without and with
continuous `corral backup` commands alternate, and the order changes every
round. The ratio is the median of the rounds. By default the data is stored in
memory, because disk latency varies more between runs than a backup changes it.
The script also prints the server CPU time of a backup. It exits with status 1
if the ratio exceeds 1.1."""

import subprocess
import sys
import tempfile
import threading
from contextlib import ExitStack
from typing import Any

from benchlib import ABBA, Options, Table, compare, p99_ms, times
from rig import Verdict, bench, ensemble
from harness.programs import CORRAL


class Backups:
    """Takes backups continuously for the duration of a with block."""

    def __init__(self, hosts: str) -> None:
        self.command = [CORRAL, '--quiet', '-s', hosts, 'backup', '-']
        self.stop = threading.Event()
        self.bytes = 0
        self.thread = threading.Thread(target=self.run)

    def run(self) -> None:
        while not self.stop.is_set():
            with subprocess.Popen(self.command,
                                  stdout=subprocess.PIPE) as copy:
                assert copy.stdout is not None
                while not self.stop.is_set():
                    part = copy.stdout.read(65536)
                    if not part:
                        break
                    self.bytes += len(part)
                if self.stop.is_set():
                    copy.terminate()

    def __enter__(self) -> 'Backups':
        self.thread.start()
        return self

    def __exit__(self, *_: object) -> None:
        self.stop.set()
        self.thread.join()


def cpu_ms(server: Any, hosts: str) -> float:
    """Returns the CPU time that an idle server uses per MB of a backup."""
    before = server.cpu_s()
    size = len(subprocess.run(
        [CORRAL, '--quiet', '-s', hosts, 'backup', '--rate', '0',
         '-'], stdout=subprocess.PIPE, check=True).stdout)
    spent: float = server.cpu_s() - before
    return spent * 1000 / (size / 1e6)


def main() -> int:
    parser = Options(__doc__, rounds=10, seconds=3.0, znodes=200000, rate=5000)
    parser.add('place', '/dev/shm', 'the parent of the data directories')
    args = parser.parse_args()
    verdict = Verdict()

    with tempfile.TemporaryDirectory(dir=args.place) as place, \
            ensemble('corral', directory=place,
                     config='administrators=ip:127.0.0.1\n') as e:
        keys = '-k %d -b 1000' % args.znodes
        bench(e.servers, 'populate --keep ' + keys)

        def run(busy: bool, _: int) -> float:
            with ExitStack() as stack:
                backups = (stack.enter_context(Backups(e.hosts)) if busy
                           else None)
                ms = p99_ms(bench(e.servers, 'set --keep -c 50 -r %d %s' % (
                    args.rate, keys), seconds=args.seconds))
            print('p99 %.3g ms' % ms, 'with backups (%.0f MB)' % (
                backups.bytes / 1e6) if backups else 'alone', flush=True)
            return ms

        print('one backup takes %.1f ms of CPU for each MB' %
              cpu_ms(e.servers[0], e.servers[0].hosts), flush=True)
        p99 = compare((False, True), run, args.rounds, ABBA)
    ratio = p99.ratio(False, True)
    Table('work', 'figure', 'alone', 'with backups', 'ratio').row(
        '{:,} set/s, three servers'.format(args.rate), 'p99 ms',
        *p99.medians(), times(ratio))
    verdict.bar('p99 at most 1.1 x: %.2f x' % ratio, ratio <= 1.1)
    return verdict.status()


if __name__ == '__main__':
    sys.exit(main())
