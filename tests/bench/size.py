#!/usr/bin/python3
"""One server with a million znodes and with ten: what grows faster than the
data.

    tests/bench/size.py [--sizes 1000000,10000000] [--against OLD_CORRALD]

For each size a fresh corrald is filled by 10 x 100 creates of 100 B, changes
znodes at a fixed rate for a minute, so that the checkpoint's files are merged,
is killed and starts again. --against does the same with an older build, whose
figures stand in brackets. For ten million znodes, it needs 5 GB of memory, 20
GB of disk, and 4 minutes for each build. Exits 1 when a target is missed.

    tests/bench/size.py --curve docs/size.svg

draws the server's CPU and memory over a thousand to ten million znodes."""

import argparse
import os
import re
import sys
import time
from typing import Any, Callable, Dict, List, NamedTuple, Optional

import plot
import rig
from builds import Build  # rig knows where what it needs is
from compare import CONFIG, written_bytes
from harness.programs import CORRALD

# A step of the loop that takes longer is in the server's log.
LOGGED_MS = 20
# For a second: less is what an idle server does.
QUIET_CPU_S = 0.05
SECONDS = {-5: '0.01 ms', -4: '0.1 ms', -3: '1 ms', -2: '10 ms', -1: '100 ms',
           0: '1 s', 1: '10 s', 2: '100 s', 3: '1,000 s'}
BYTES = {4: '10 kB', 5: '100 kB', 6: '1 MB', 7: '10 MB', 8: '100 MB',
         9: '1 GB', 10: '10 GB'}

Figures = Dict[str, float]


class Row(NamedTuple):
    name: str
    text: str
    target: str
    # Of the least size, the greatest, and the greatest with the old build.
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
    """Until the checkpoint's files are merged."""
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
    with Build(program, CONFIG) as server:
        server.deadline_s = 600
        empty = server.rss_bytes()

        def load(name: str, arguments: str, seconds: float) -> None:
            wrote = written_bytes(server.pid)
            done: Dict[str, Any] = rig.bench(
                [server], keys + arguments, seconds=seconds, warmup=0)
            figures[name + '_us'] = done['server_cpu_us_per_operation']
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
    verdict = rig.Verdict()
    print('| figure | %s | ratio | target |' % ' | '.join(
        '{:,}'.format(size) for size in sizes))
    print('|---|' + '---|' * (len(sizes) + 2))
    for row in ROWS:
        values = [figures[row.name] for figures in new]
        before = [figures[row.name] for figures in old]
        cells = [rig.shown(value) for value in values]
        if old:
            cells = ['%s (%s)' % (cell, rig.shown(value))
                     for cell, value in zip(cells, before)]
        holds = row.holds(values[0], values[-1],
                          before[-1] if before else None)
        ratio = '%.2f x' % (values[-1] / values[0]) if values[0] else '-'
        print('| %s | %s | %s | %s%s |' % (
            row.text, ' | '.join(cells), ratio, row.target,
            '' if holds else ', **missed**'), flush=True)
        if not holds:
            verdict.failed.append(row.text)
    return verdict.status()


def cpu_s(pid: int) -> float:
    """Of a process so far, finer than its ticks."""
    total = 0
    for task in os.listdir('/proc/%d/task' % pid):
        with open('/proc/%d/task/%s/schedstat' % (pid, task)) as stat:
            total += int(stat.read().split()[0])
    return total / 1e9


def draw(path: str) -> None:
    lines: Dict[str, plot.Points] = {
        name: [] for name in ('create', 'get', 'set', 'restart', 'memory')}
    for znodes in (10 ** power for power in range(3, 8)):
        keys = '-c 10 -d 100 --keep -k %d ' % znodes
        # So few take no time that can be measured.
        count = min(max(znodes, 100000), 1000000)
        with Build(CORRALD, CONFIG) as server:
            server.deadline_s = 600
            rig.bench([server], 'set -c 10 -d 100 --path /first --keep',
                      seconds=1)
            empty = server.rss_bytes()
            for work, done in (('create', znodes), ('get', count),
                               ('set', count)):
                before = cpu_s(server.pid)
                rig.bench([server], keys + work + (
                    '' if work == 'create' else ' --filled -n %d' % count),
                    seconds=3600, warmup=0)
                lines[work].append(
                    (znodes, (cpu_s(server.pid) - before) * znodes / done))
            lines['memory'].append((znodes, server.rss_bytes() - empty))
            server.kill()
            start(server)
            lines['restart'].append((znodes, cpu_s(server.pid)))
        print(*('%s %s' % (name, rig.shown(line[-1][1]))
                for name, line in lines.items()), flush=True)
    memory = {'': lines.pop('memory')}
    plot.write(path, [
        plot.Panel('Server CPU for all of them', 70, 430, SECONDS, lines),
        plot.Panel('Memory', 590, 830, BYTES, memory)])


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument('--sizes', default=[1000000, 10000000],
                        type=lambda text: sorted(map(int, text.split(','))))
    parser.add_argument('--bytes', type=int, default=100)
    parser.add_argument('--rate', type=int, default=20000)
    parser.add_argument('--seconds', type=float, default=60)
    parser.add_argument('--against', metavar='OLD_CORRALD')
    parser.add_argument('--curve', metavar='SVG')
    args = parser.parse_args()
    if args.curve:
        draw(args.curve)
        return 0
    new: List[Figures] = []
    old: List[Figures] = []
    for size in args.sizes:
        if args.against:
            old.append(measure(args.against, size, args))
        new.append(measure(CORRALD, size, args))
    return show(args.sizes, new, old)


if __name__ == '__main__':
    sys.exit(main())
