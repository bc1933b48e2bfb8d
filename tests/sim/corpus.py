#!/usr/bin/env python3
"""Replays or refreshes corpus.txt, the simulator's regression corpus.

    tests/sim/corpus.py                  replay the corpus
    tests/sim/corpus.py --refresh 500    select runs from it and 500 new seeds

Every run of a correct server passes, so a run fails only if it finds a bug.
However, a change to the simulator or the server can change what a seed does. A
run that misses its recorded states is reported as stale, but does not fail. An
entry that the simulator cannot run at all fails, because it tests nothing.
"""

import argparse
import collections
import concurrent.futures
import dataclasses
import os
import re
import subprocess
import sys
import time
from pathlib import Path
from typing import Dict, List, NamedTuple, Set

ROOT = Path(__file__).resolve().parents[2]
HEADER = """\
# The regression corpus: corral-sim options, each followed by their purpose.
# "corpus.py --refresh N" selects the runs that are marked "reaches". To keep a
# run that found a bug, add it by hand with a line "found: DESCRIPTION".
"""
USAGE_ERROR = 2
# Each seed runs with faults for the first of these durations. The others
# are the durations of the shorter candidates derived from that run.
SECONDS = [40, 20, 10, 5, 2]
# The estimated cost of starting and healing a run, in virtual seconds.
OVERHEAD_SECONDS = 3
# A mark or a counter is worth this many equally rare pairs of marks.
SINGLE_WEIGHT = 30
STATES_PER_ENTRY = 3


@dataclasses.dataclass
class Entry:
    options: str
    reaches: List[str] = dataclasses.field(default_factory=list)
    found: List[str] = dataclasses.field(default_factory=list)


class Result(NamedTuple):
    status: int
    output: str  # Without the states.
    states: Dict[str, int]  # The virtual millisecond of the first occurrence.
    cpu_seconds: float


class Candidate(NamedTuple):
    options: str
    states: Set[str]
    cpu_seconds: float
    estimated: bool = False  # True if the run itself has not been simulated.


class RunFailed(Exception):
    """A run that a refresh depends on has failed."""


def read_corpus(path: Path) -> List[Entry]:
    entries: List[Entry] = []
    for number, line in enumerate(path.read_text().splitlines(), 1):
        key, _, value = line.strip().partition(': ')
        if line.startswith('--'):
            entries.append(Entry(line))
        elif entries and key in ('reaches', 'found'):
            getattr(entries[-1], key).append(value)
        elif line and not line.startswith('#'):
            sys.exit('%s:%d: invalid line: expected options, "reaches:" or '
                     '"found:"' % (path, number))
    return entries


def write_corpus(path: Path, entries: List[Entry]) -> None:
    with open(path, 'w') as file:
        file.write(HEADER)
        for entry in entries:
            print('\n' + entry.options, file=file)
            for text in entry.found:
                print('    found:', text, file=file)
            for state in entry.reaches:
                print('    reaches:', state, file=file)


def simulate(program: Path, options: str) -> Result:
    with subprocess.Popen([str(program), '--states', *options.split()],
                          cwd=ROOT, stdout=subprocess.PIPE,
                          stderr=subprocess.STDOUT,
                          errors='replace') as process:
        assert process.stdout is not None
        output = process.stdout.read()
        _, status, usage = os.wait4(process.pid, 0)
        process.returncode = os.waitstatus_to_exitcode(status)
    pattern = re.compile(r'^state at (\d+) ms: (.*)\n', re.M)
    return Result(process.returncode, pattern.sub('', output),
                  {name: int(ms) for ms, name in pattern.findall(output)},
                  usage.ru_utime + usage.ru_stime)


def replay(program: Path, entries: List[Entry]) -> int:
    if not entries:
        print('FAILED: the corpus is empty (use --refresh to fill it)')
        return 1
    failed = stale = 0
    for entry in entries:
        result = simulate(program, entry.options)
        missed = [name for name in entry.reaches if name not in result.states]
        if result.status == USAGE_ERROR:
            failed += 1
            print('FAILED: %s: the simulator rejects these options or cannot '
                  'read the faults; correct the entry' % entry.options)
        elif result.status != 0:
            failed += 1
            print('FAILED: %s\n%s' % (entry.options, result.output))
        elif missed:
            stale += 1
            print('stale: %s: does not reach "%s"' % (entry.options,
                                                      missed[0]))
    print('%d runs, %d failed, %d stale' % (len(entries), failed, stale))
    if stale:
        print('To refresh the corpus, run: tests/sim/corpus.py --refresh 500')
    return 1 if failed else 0


def simulate_successfully(program: Path, options: str) -> Result:
    result = simulate(program, options)
    if result.status != 0:
        raise RunFailed('%scannot refresh the corpus: "corral-sim %s" failed' %
                        (result.output, options))
    return result


def shortened(seed: int, result: Result) -> List[Candidate]:
    """Returns the run and its prefixes, whose results are estimates."""
    return [Candidate(
        '--seed %d --seconds %d' % (seed, seconds),
        {name for name, ms in result.states.items() if ms < seconds * 1000},
        result.cpu_seconds * (seconds + OVERHEAD_SECONDS) /
        (SECONDS[0] + OVERHEAD_SECONDS),
        estimated=seconds != SECONDS[0]) for seconds in SECONDS]


def select(program: Path, candidates: List[Candidate],
           weights: Dict[str, float], budget: float) -> List[Entry]:
    """Repeatedly takes the run that adds the most weight per CPU second. An
    estimated run is simulated first and then competes again, because it may
    fail or reach other states than the full run did."""
    candidates = list(candidates)
    entries: List[Entry] = []
    missing = set(weights)

    def value(candidate: Candidate) -> float:
        return (sum(weights[name] for name in candidate.states & missing) /
                candidate.cpu_seconds)

    while True:
        best = max((candidate for candidate in candidates
                    if candidate.cpu_seconds <= budget),
                   key=value, default=None)
        if best is None or value(best) == 0:
            print('selected %d runs, which reach %d of %d states' % (
                len(entries), len(weights) - len(missing), len(weights)))
            return entries
        if best.estimated:
            result = simulate_successfully(program, best.options)
            candidates[candidates.index(best)] = Candidate(
                best.options, set(result.states), result.cpu_seconds)
            continue
        added = sorted(best.states & missing,
                       key=lambda name: (-weights[name], name))
        entries.append(Entry(best.options, added[:STATES_PER_ENTRY]))
        missing -= best.states
        budget -= best.cpu_seconds


def reselect(program: Path, entries: List[Entry], fresh: range,
             budget: float) -> List[Entry]:
    """Keeps the runs that found a bug, and selects the other runs again."""
    kept = [entry for entry in entries if entry.found]
    seeds = sorted({*fresh, *(int(entry.options.split()[1])
                              for entry in entries if not entry.found)})
    runs = ['--seed %d --seconds %d' % (seed, SECONDS[0]) for seed in seeds]
    # Include the kept runs, so that the refresh stops if one of them fails.
    runs += [entry.options for entry in kept]
    with concurrent.futures.ThreadPoolExecutor(
            len(os.sched_getaffinity(0))) as pool:
        results = list(pool.map(
            lambda run: simulate_successfully(program, run), runs))
    counts = collections.Counter(name for result in results[:len(seeds)]
                                 for name in result.states)
    weights = {name: (1 if ' -> ' in name else SINGLE_WEIGHT) / count
               for name, count in counts.items()}
    candidates = [candidate for seed, result in zip(seeds, results)
                  for candidate in shortened(seed, result)]
    return kept + select(program, candidates, weights, budget)


def refresh(program: Path, path: Path, fresh: range, budget: float) -> int:
    try:
        entries = reselect(program, read_corpus(path), fresh, budget)
    except RunFailed as failure:
        print(failure)
        return 1
    write_corpus(path, entries)
    return 0


def main() -> int:
    parser = argparse.ArgumentParser(
        description=__doc__,
        formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument('--build', type=Path, default=ROOT / 'build-tests/gcc')
    parser.add_argument('--corpus', type=Path,
                        default=ROOT / 'tests/sim/corpus.txt')
    parser.add_argument('--refresh', type=int, metavar='SEEDS',
                        help='try this many new seeds, and rewrite the corpus')
    parser.add_argument('--seed', type=int, default=int(time.time()) * 1000,
                        help='the first new seed (default: from the clock)')
    parser.add_argument('--budget', type=float, default=10, metavar='SECONDS',
                        help='the maximum total CPU time of the selected '
                        'runs, excluding the runs that found a bug')
    options = parser.parse_args()
    program = options.build.resolve() / 'tests/corral-sim'
    if not program.exists():
        sys.exit('cannot find %s (run scripts/testbuild.sh gcc '
                 'tests/corral-sim)' % program)
    if options.refresh is None:
        return replay(program, read_corpus(options.corpus))
    return refresh(program, options.corpus,
                   range(options.seed, options.seed + options.refresh),
                   options.budget)


if __name__ == '__main__':
    sys.exit(main())
