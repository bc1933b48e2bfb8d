#!/usr/bin/env python3
"""Measures how much of the core and the store the simulator alone executes.

    scripts/testbuild.sh coverage tests/corral-sim
    tests/sim/coverage_report.py [--seeds 2000] [--uncovered replica/write]

A tenth of the seeds run with --history. The counters are kept in a directory
of their own, so other tests in the same build do not affect the report.

Lines and branches are those that gcov reports for the .c and .h files of each
directory. The column "branches" omits all branches in CHECK statements,
because a correct server never takes their failure arms. The column "all
branches" omits nothing. Line coverage is never filtered.

The exit status is 1 if a seed fails, if a directory is below its threshold, or
if never_entered.txt lacks a function or names one that does not exist.
"""

import argparse
import concurrent.futures
import dataclasses
import json
import os
import re
import shutil
import subprocess
import sys
from pathlib import Path
from typing import Dict, Iterable, List, Set, Tuple

ROOT = Path(__file__).resolve().parents[2]
REASONS = 'tests/sim/never_entered.txt'
# The minimum percentages of lines and of branches.
THRESHOLDS = {'zab': (92, 82), 'replica': (92, 82), 'znode': (92, 82),
              'session': (92, 82), 'store': (80, 0)}
EXCLUDED = 'store/old/'
# The files of other directories that count toward a threshold.
ALSO_COUNTED = {'proto/quorum.c': 'zab'}
SEEDS_PER_PROCESS = 100

Function = Tuple[str, str]  # The file and the name.


@dataclasses.dataclass
class FileCoverage:
    """Records whether each line, branch and function was executed."""

    lines: Dict[int, bool] = dataclasses.field(default_factory=dict)
    # The key is the line number and the index of the branch in that line.
    branches: Dict[Tuple[int, int], bool] = dataclasses.field(
        default_factory=dict)
    functions: Dict[str, bool] = dataclasses.field(default_factory=dict)

    def merge(self, report: dict) -> None:
        """Adds gcov's report for one object. A header has several reports."""
        for line in report['lines']:
            number = line['line_number']
            self.lines[number] = self.lines.get(number) or line['count'] > 0
            for index, branch in enumerate(line['branches']):
                self.branches[number, index] = (
                    self.branches.get((number, index)) or branch['count'] > 0)
        for function in report['functions']:
            self.functions[function['name']] = (
                self.functions.get(function['name']) or
                function['execution_count'] > 0)


def component(path: str) -> str:
    return ALSO_COUNTED.get(path, path.split('/')[0])


def is_measured(path: str) -> bool:
    return (component(path) in THRESHOLDS and
            not path.startswith(EXCLUDED) and (ROOT / path).exists())


def split_seeds(start: int, stop: int) -> List[List[str]]:
    """Returns the options of the processes that run this range of seeds."""
    return [['--seed', str(seed),
             '--seeds', str(min(SEEDS_PER_PROCESS, stop - seed))]
            for seed in range(start, stop, SEEDS_PER_PROCESS)]


def run_seeds(build: Path, data: Path, first: int, seeds: int) -> bool:
    """Runs the seeds on all cores. Returns false if one of them fails."""
    environment = {**os.environ, 'GCOV_PREFIX': str(data),
                   'GCOV_PREFIX_STRIP': str(len(build.parts) - 1)}

    def run(options: List[str]) -> bool:
        result = subprocess.run(
            [str(build / 'tests/corral-sim'), *options], env=environment,
            stdout=subprocess.PIPE, stderr=subprocess.STDOUT, errors='replace')
        if result.returncode != 0:
            print(result.stdout, flush=True)
        return result.returncode == 0

    end = first + seeds
    history = end - seeds // 10
    batches = [[*batch, '--history'] for batch in split_seeds(history, end)]
    batches += split_seeds(first, history)
    shutil.rmtree(data, ignore_errors=True)
    with concurrent.futures.ThreadPoolExecutor(
            len(os.sched_getaffinity(0))) as pool:
        return all(list(pool.map(run, batches)))


def read_coverage(build: Path, data: Path) -> Dict[str, FileCoverage]:
    """Runs gcov. An object that is not linked counts as never executed."""
    notes = []
    for directory in *THRESHOLDS, 'proto':
        for original in (build / directory).rglob('*.gcno'):
            copy = data / original.relative_to(build)
            copy.parent.mkdir(parents=True, exist_ok=True)
            if not copy.exists():
                shutil.copyfile(original, copy)
            notes.append(str(copy))
    output = subprocess.run(
        ['gcov', '--branch-probabilities', '--json-format', '--stdout',
         *notes], capture_output=True, text=True, check=True).stdout
    files: Dict[str, FileCoverage] = {}
    for text in output.splitlines():
        for report in json.loads(text)['files']:
            path = os.path.relpath((build / report['file']).resolve(), ROOT)
            if is_measured(path):
                files.setdefault(path, FileCoverage()).merge(report)
    return files


def check_lines(source: str) -> Set[int]:
    """Returns the numbers of the lines that belong to CHECK statements."""
    lines: Set[int] = set()
    for match in re.finditer(r'^ *CHECK\([^;]*;', source, re.M):
        first = source.count('\n', 0, match.start()) + 1
        lines.update(range(first, first + match[0].count('\n') + 1))
    return lines


def counted_branches(path: str,
                     file: FileCoverage) -> Dict[Tuple[int, int], bool]:
    omitted = check_lines((ROOT / path).read_text())
    return {key: taken for key, taken in file.branches.items()
            if key[0] not in omitted}


def percent(items: List[bool]) -> float:
    return 100 * sum(items) / len(items) if items else 0


def check_thresholds(files: Dict[str, FileCoverage]) -> List[str]:
    """Prints the table, and returns the thresholds that were missed."""
    problems = []
    print('%-10s%21s%21s%21s' % ('', 'lines', 'branches', 'all branches'))
    for directory, minimums in THRESHOLDS.items():
        columns: List[List[bool]] = [[], [], []]
        for path, file in files.items():
            if component(path) == directory:
                columns[0] += file.lines.values()
                columns[1] += counted_branches(path, file).values()
                columns[2] += file.branches.values()
        print('%-10s' % (directory + '/') + ''.join(
            '%14s %5.1f%%' % ('%d/%d' % (sum(items), len(items)),
                              percent(items)) for items in columns))
        for kind, items, minimum in zip(('line', 'branch'), columns, minimums):
            if percent(items) < minimum:
                problems.append('%s coverage of %s/ is %.2f%%, below %d%%' % (
                    kind, directory, percent(items), minimum))
    return problems


def parse_reasons(lines: Iterable[str]) -> Set[Function]:
    """Parses lines of the form "FILE FUNCTION...: REASON"."""
    listed: Set[Function] = set()
    for line in map(str.strip, lines):
        if not line or line.startswith('#'):
            continue
        names, _, reason = line.partition(':')
        if len(names.split()) < 2 or not reason.strip():
            sys.exit('invalid line in %s: expected "FILE FUNCTION...: REASON"'
                     ', but found "%s"' % (REASONS, line))
        path, *functions = names.split()
        listed.update((path, function) for function in functions)
    return listed


def check_functions(files: Dict[str, FileCoverage],
                    listed: Set[Function]) -> List[str]:
    """Returns the differences between the list of reasons and the counters.
    A listed function may be entered, because that can depend on the seeds."""
    problems = []
    for path, file in sorted(files.items()):
        missing = [name for name, entered in sorted(file.functions.items())
                   if not entered and (path, name) not in listed]
        if missing:
            problems.append('never entered, and no reason is listed: %s %s' % (
                path, ' '.join(missing)))
    for path, name in sorted(listed):
        if path not in files or name not in files[path].functions:
            problems.append('listed, but does not exist: %s %s' % (path, name))
        elif files[path].functions[name]:
            print('note: listed, but entered: %s %s' % (path, name))
    return problems


def print_uncovered(path: str, file: FileCoverage) -> None:
    source = (ROOT / path).read_text().split('\n')
    partial = {line for (line, _), taken in
               counted_branches(path, file).items() if not taken}
    for number, executed in sorted(file.lines.items()):
        if not executed or number in partial:
            print('%s:%d: %s: %s' % (path, number,
                                     'branch' if executed else 'line',
                                     source[number - 1].strip()))


def main() -> int:
    parser = argparse.ArgumentParser(
        description=__doc__,
        formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument('--build', type=Path,
                        default=ROOT / 'build-tests/coverage')
    parser.add_argument('--seed', type=int, default=1, help='the first seed')
    parser.add_argument('--seeds', type=int, default=2000)
    parser.add_argument('--reuse', action='store_true',
                        help='report on the previous run instead of running')
    parser.add_argument('--uncovered', metavar='PATH', action='append',
                        default=[], help='print the lines in this directory '
                        'or file that were not executed or missed a branch')
    options = parser.parse_args()
    build = options.build.resolve()
    data = build / 'sim-coverage'
    if not (build / 'tests/corral-sim').exists():
        sys.exit('cannot find the simulator in %s (run scripts/testbuild.sh '
                 'coverage tests/corral-sim)' % build)
    listed = parse_reasons((ROOT / REASONS).read_text().splitlines())
    passed = options.reuse or run_seeds(build, data, options.seed,
                                        options.seeds)
    if not data.exists():
        sys.exit('cannot find the counters in %s (run the seeds without '
                 '--reuse)' % data)
    files = read_coverage(build, data)
    for path, file in sorted(files.items()):
        if path.startswith(tuple(options.uncovered)):
            print_uncovered(path, file)
    problems = check_functions(files, listed) + check_thresholds(files)
    if not passed:
        problems.append('a seed failed; its output is above')
    for problem in problems:
        print(problem)
    return 1 if problems else 0


if __name__ == '__main__':
    sys.exit(main())
