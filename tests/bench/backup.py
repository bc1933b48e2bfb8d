#!/usr/bin/python3
"""What a backup costs the other clients: the p99 of 5,000 sets a second on
three servers, alone and while `corral backup` copies them again and again.

    tests/bench/backup.py [--rounds N] [--seconds S] [--znodes N] [--rate N]
                    [--place DIR]

Short runs without and with backups
alternate, each second pair the other way round, and the ratio is the median of
those of neighbours. The data are in memory (--place), as the latency of a disk
differs more from run to run than by a backup. Also prints what a backup takes
of the CPU of its server. Exits with 1 when the ratio is over 1.1."""

import argparse
import statistics
import subprocess
import sys
import tempfile
import threading
from typing import Any, List

from rig import Verdict, bench, ensemble
from harness.programs import CORRAL


class Backups:
    """One after the other, from with to its end."""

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
    """Of a server without other work, for each megabyte of a backup."""
    before = server.cpu_s()
    size = len(subprocess.run(
        [CORRAL, '--quiet', '-s', hosts, 'backup', '--rate', '0',
         '-'], stdout=subprocess.PIPE, check=True).stdout)
    spent: float = server.cpu_s() - before
    return spent * 1000 / (size / 1e6)


def main() -> int:
    parser = argparse.ArgumentParser(
        description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument('--rounds', type=int, default=10)
    parser.add_argument('--seconds', type=float, default=3)
    parser.add_argument('--znodes', type=int, default=200000)
    parser.add_argument('--rate', type=int, default=5000)
    parser.add_argument('--place', default='/dev/shm')
    args = parser.parse_args()
    verdict = Verdict()
    alone: List[float] = []
    copied: List[float] = []

    with tempfile.TemporaryDirectory(dir=args.place) as place, \
            ensemble('corral', directory=place,
                     config='administrators=ip:127.0.0.1\n') as e:
        keys = '-k %d -b 1000' % args.znodes
        bench(e.servers, 'populate --keep ' + keys)

        def p99_ms() -> float:
            result = bench(e.servers, 'set --keep -c 50 -r %d %s' % (
                args.rate, keys), seconds=args.seconds)
            return float(result['latency_us']['p99']) / 1000

        print('one backup takes %.1f ms of CPU for each MB' %
              cpu_ms(e.servers[0], e.servers[0].hosts), flush=True)
        for i in range(2 * args.rounds):
            if i % 4 in (0, 3):
                alone.append(p99_ms())
            else:
                with Backups(e.hosts) as backups:
                    copied.append(p99_ms())
            if i % 2 == 1:
                print('p99 ms: alone %.3g, with backups %.3g (%.0f MB)' % (
                    alone[-1], copied[-1], backups.bytes / 1e6), flush=True)
    ratio = statistics.median(b / a for a, b in zip(alone, copied))
    print('| work | figure | alone | with backups | ratio |\n'
          '|---|---|---|---|---|')
    print('| {:,} set/s, three servers | p99 ms | {:.3g} | {:.3g} | {:.2f} x |'
          .format(args.rate, statistics.median(alone),
                  statistics.median(copied), ratio))
    verdict.bar('p99 at most 1.1 x: %.2f x' % ratio, ratio <= 1.1)
    return verdict.status()


if __name__ == '__main__':
    sys.exit(main())
