#!/usr/bin/env python3
"""Measures how the costs of one server grow with the number of znodes.

    tests/bench/size.py [--sizes 1000000,10000000] [--against OLD_CORRALD]

For each size, the script fills a fresh corrald with znodes of 100 B, updates
them at a fixed rate for a minute so that checkpoint files are merged, and then
kills and restarts the server. The figures of an older build appear in
parentheses. Ten million znodes need 5 GB of memory, 20 GB of disk space and 4
minutes for each build. The exit status is 1 if a target is missed."""

import argparse
import re
import sys
import time
from typing import Callable, Dict, List, NamedTuple, Optional

import rig
from benchlib import Options, Table, cpu_us, shown, times, written_bytes
from builds import Build
from harness.programs import CORRALD

# The server logs steps of the event loop that take longer than this.
LOGGED_MS = 20
# A server that uses less CPU time than this per second is idle.
QUIET_CPU_S = 0.05

Figures = Dict[str, float]


class Row(NamedTuple):
    name: str
    text: str
    target: str
    # Checks the target, given the figures for the smallest size, the largest
    # size, and the largest size with the old build.
    holds: Callable[[float, float, Optional[float]], bool]


ROWS = [
    Row('create_us', 'create, 10 x 100: server CPU, us each', '≤ 5',
        lambda least, most, old: most <= 5),
    Row('filled', 'memory, B for each znode', '≤ 300',
        lambda least, most, old: most <= 300),
    Row('set_us', 'set: server CPU, us each', '≤ 1.2 x',
        lambda least, most, old: most <= 1.2 * least),
    Row('set_written', 'set: bytes written each', '≤ 0.5 x the old',
        lambda least, most, old: old is None or most <= 0.5 * old),
    Row('restart', 'restart after kill -9, s to the first answer', '≤ 6',
        lambda least, most, old: most <= 6),
    Row('restarted', 'memory after it, B for each znode', '≤ 300',
        lambda least, most, old: most <= 300),
    Row('step', 'longest step of the loop, ms of CPU; 20 is the least that '
        'is logged', '≤ 20', lambda least, most, old: most <= LOGGED_MS),
]


def settle(server: Build) -> None:
    """Waits until the server has finished merging its checkpoint files."""
    def quiet() -> bool:
        before = server.cpu_s()
        time.sleep(1)
        return bool(server.cpu_s() - before < QUIET_CPU_S)

    rig.wait_for(quiet, 'the server to be idle', 300)


def longest_step(server: Build) -> float:
    steps = re.findall(r'event=slow_step .*cpu_ms=(\d+)', server.log_text())
    return max([LOGGED_MS] + [int(ms) for ms in steps])


def measure(program: str, znodes: int, args: argparse.Namespace) -> Figures:
    keys = '-k %d -b %d --keep ' % (znodes, args.bytes)
    figures: Figures = {}
    with Build(program) as server:
        server.deadline_s = 600
        empty = server.rss_bytes()

        def load(name: str, arguments: str, seconds: float) -> None:
            wrote = written_bytes(server.pid)
            done = rig.bench(
                [server], keys + arguments, seconds=seconds, warmup=0)
            figures[name + '_us'] = cpu_us(done)
            figures[name + '_written'] = (
                written_bytes(server.pid) - wrote) / done['operations']

        load('create', '-c 10 -d 100 create', 3600)
        settle(server)
        figures['filled'] = (server.rss_bytes() - empty) / znodes
        load('set', '-c 10 -r %d --filled set' % args.rate, args.seconds)
        server.kill()
        figures['restart'] = rig.timed(start, server)
        figures['restarted'] = (server.rss_bytes() - empty) / znodes
        figures['step'] = longest_step(server)
    return figures


def start(server: Build) -> None:
    server.start()
    assert 'Node count' in server.word('srvr')


def show(sizes: List[int], new: List[Figures], old: List[Figures]) -> int:
    missed = False
    table = Table('figure', *map('{:,}'.format, sizes), 'ratio', 'target')
    for row in ROWS:
        values = [figures[row.name] for figures in new]
        before = [figures[row.name] for figures in old]
        cells = [shown(value) for value in values]
        if old:
            cells = ['%s (%s)' % (cell, shown(value))
                     for cell, value in zip(cells, before)]
        holds = row.holds(values[0], values[-1],
                          before[-1] if before else None)
        table.row(row.text, *cells,
                  times(values[-1] / values[0]) if values[0] else '-',
                  row.target + ('' if holds else ', **missed**'))
        missed |= not holds
    return 1 if missed else 0


def main() -> int:
    parser = Options(__doc__, rate=20000, seconds=60.0, against=None)
    parser.add_argument('--sizes', default=[1000000, 10000000],
                        type=lambda text: sorted(map(int, text.split(','))))
    parser.add('bytes', 100, 'the bytes of data in each znode')
    args = parser.parse_args()
    new: List[Figures] = []
    old: List[Figures] = []
    for size in args.sizes:
        if args.against:
            old.append(measure(args.against, size, args))
        new.append(measure(CORRALD, size, args))
    return show(args.sizes, new, old)


if __name__ == '__main__':
    sys.exit(main())
