#!/usr/bin/python3
"""The tests that run in turn. `./runtests` runs a part of them, by the day, so
that PARTS days run all. The parts take equally long by tests/seconds, which
has for each test its seconds and its CPU seconds. A test without a line there
is new, and runs each time.

    turns.py today          the number of today's part
    turns.py others PART    what runs in the other parts
    turns.py renew LOGS     new figures, from the logs of a run on a machine
                            that did nothing else; tests that did not run keep
                            theirs
"""
import os
import re
import sys
import time
from typing import Dict, List, Set, Tuple

TABLE = os.path.join(os.path.dirname(os.path.abspath(__file__)), 'seconds')
PARTS = 5
CORES, AT_ONCE = 2, 4
# What finds most, and what would lose data.
EACH_TIME = re.compile(
    'build-(gcc|asan)|lint|format|tidy|mutants-record|bench-builds|unit-|'
    'sim-|every-order|asan-|differential|powercut-|recover|chaos-[0-9]|'
    'interop-test_(smoke|members|ensemble|rolling|examples|pod_script|tools|'
    'lost_quorum|interface)(-[12])?$')
# A build is made for all of its tests, or for none.
TOGETHER = {'build-tsan': 'threads', 'tsan-': 'threads', 'build-fuzz': 'fuzz',
            'fuzz-': 'fuzz', 'build-release': 'release',
            'release-': 'release'}

Figures = Dict[str, Tuple[int, int]]


def read() -> Figures:
    figures: Figures = {}
    with open(TABLE) as table:
        for line in table:
            name, seconds, cpu = line.split()
            figures[name] = int(seconds), int(cpu)
    return figures


def share(name: str, seconds: int, cpu: int) -> float:
    """Of a run, in seconds. Builds run beside the tests, and wait for them."""
    if name.startswith('build-') or name == 'tidy':
        return cpu / CORES
    return max(seconds / AT_ONCE, cpu / CORES)


def parts(figures: Figures) -> List[Set[str]]:
    """The longest first, each to the part that has least."""
    shares: Dict[str, float] = {}
    for name, (seconds, cpu) in figures.items():
        if not EACH_TIME.match(name):
            for beginning, group in TOGETHER.items():
                if name.startswith(beginning):
                    name = group
            shares[name] = shares.get(name, 0) + share(name, seconds, cpu)
    sums = [0.0] * PARTS
    made: List[Set[str]] = [set() for _ in sums]
    for name in sorted(shares, key=lambda name: (-shares[name], name)):
        least = sums.index(min(sums))
        made[least].add(name)
        sums[least] += shares[name]
    return made


def renew(logs: str) -> None:
    figures = read()
    for file in os.listdir(logs):
        name, end = os.path.splitext(file)
        if end == '.end':
            with open(os.path.join(logs, file)) as line:
                status, seconds, cpu = map(int, line.read().split())
            if status == 0:
                figures[name] = seconds, cpu
    with open(TABLE, 'w') as table:
        for name in sorted(figures):
            table.write('%s %d %d\n' % ((name,) + figures[name]))


def main() -> None:
    if sys.argv[1:] == ['today']:
        print(int(time.time()) // 86400 % PARTS + 1)
    elif sys.argv[1:2] == ['others'] and len(sys.argv) == 3:
        made = parts(read())
        if sys.argv[2] not in map(str, range(1, PARTS + 1)):
            sys.exit('the parts are 1 to %d' % PARTS)
        made.pop(int(sys.argv[2]) - 1)
        print('\n'.join(sorted(set().union(*made))))
    elif sys.argv[1:2] == ['renew'] and len(sys.argv) == 3:
        renew(sys.argv[2])
    else:
        sys.exit(__doc__)


if __name__ == '__main__':
    main()
