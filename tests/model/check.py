#!/usr/bin/env python3
"""Checks members.pml with spin. Every search is exhaustive, and a search that
reaches a limit fails."""

import argparse
import fnmatch
import os
import re
import resource
import shutil
import subprocess
import sys
import tempfile
from typing import List, Sequence

from searches import DEFAULT, LOST_TRANSACTION, SEARCHES, Search

MODEL = 'members.pml'
SKIPPED = 77


class Failure(Exception):
    """A search did not have the expected result."""


def run(command: Sequence[str], directory: str) -> str:
    """Runs a command and returns its output."""
    result = subprocess.run(command, cwd=directory, text=True,
                            stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
    if result.returncode != 0:
        raise Failure('%s exited with status %d:\n%s' % (
            command[0], result.returncode, result.stdout))
    return result.stdout


def build_verifier(search: Search, megabytes: int, directory: str) -> None:
    """Generates the verifier, and compiles it to DIRECTORY/pan."""
    macros = ['-D%s=%d' % item
              for item in search.configuration.macros().items()]
    macros.append('-DCHECK_EPOCHS=%d' % (search.violation != LOST_TRANSACTION))
    shutil.copy(os.path.join(os.path.dirname(__file__), MODEL), directory)
    run(['spin', *macros, '-DWITHOUT=%s' % (search.without or 0), '-a', MODEL],
        directory)
    # Partial order reduction gains nothing, because all steps use global
    # variables. Uncompressed states are faster and hardly larger.
    # A search for a counterexample is too short to repay optimization.
    run(['gcc', '-O0' if search.violation else '-O1', '-w', '-DSAFETY',
         '-DNOFAIR', '-DNOREDUCE', '-DNOCOMP', '-DMEMLIM=%d' % megabytes,
         '-o', 'pan', 'pan.c'], directory)


def counterexample(directory: str) -> str:
    """Returns the steps that lead to the violation, one in each line."""
    output = run(['./pan', '-r', '-S'], directory)
    return '\n'.join('    ' + step for step in
                     re.findall(r'^\d [a-z].*', output, re.MULTILINE))


def require_complete(output: str) -> None:
    """Raises Failure unless the verifier has visited every reachable state."""
    if ('Full statespace search' not in output or 'errors: 0' not in output or
            re.search('Search not completed|depth too small|MEMLIM|'
                      'out of memory', output)):
        raise Failure('the search is incomplete:\n' + output)


def check(search: Search, options: argparse.Namespace, directory: str) -> str:
    """Runs one search, and returns a description of its result."""
    build_verifier(search, options.memory, directory)
    output = run(['./pan', '-n', '-w24', '-m%d' % options.depth], directory)
    states = re.search(r'(\S+) states, stored', output)
    depth = re.search(r'depth reached (\d+)', output)
    if not states or not depth:
        raise Failure('the verifier printed no statistics:\n' + output)
    size = '%d states, depth %s' % (float(states[1]), depth[1])

    violated = re.search(r'assertion violated (\w+)', output)
    if violated:
        result = 'violates %s (%s)' % (violated[1], size)
        expected = violated[1] == search.violation
        if options.trace or not expected:
            result += '\n' + counterexample(directory)
        if not expected:
            raise Failure(result)
        return result
    require_complete(output)
    if search.violation:
        raise Failure('expected a counterexample, but found none (%s)' % size)
    reached = re.findall(r'^reached (\w+)$', output, re.MULTILINE)
    missing = sorted(set(search.goals) - set(reached))
    if missing:
        raise Failure('never reached %s (%s)' % (', '.join(missing), size))
    return 'no violation, %d goals reached (%s)' % (len(search.goals), size)


def parse_options() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument('names', nargs='*', metavar='NAME', default=DEFAULT,
                        help='a search in searches.py, or a glob (default: %s)'
                        % ' '.join(DEFAULT))
    parser.add_argument('--long', action='store_true', help='run all searches')
    parser.add_argument('--trace', action='store_true',
                        help='also print the expected counterexamples')
    parser.add_argument('--memory', type=int, default=8000, metavar='MB',
                        help='the memory limit (default: %(default)s)')
    parser.add_argument('--depth', type=int, default=1000,
                        help='the depth limit (default: %(default)s)')
    options = parser.parse_args()
    known = [search.name for search in SEARCHES]
    for name in options.names:
        if not fnmatch.filter(known, name):
            parser.error('unknown search "%s": expected one of %s' % (
                name, ', '.join(known)))
    return options


def select_searches(options: argparse.Namespace) -> List[Search]:
    return [search for search in SEARCHES if options.long or
            any(fnmatch.fnmatch(search.name, name) for name in options.names)]


def cpu_seconds() -> float:
    usage = resource.getrusage(resource.RUSAGE_CHILDREN)
    return usage.ru_utime + usage.ru_stime


def main() -> int:
    options = parse_options()
    if not shutil.which('spin'):
        print('skipped: spin is not installed')
        return SKIPPED
    status = 0
    for search in select_searches(options):
        start = cpu_seconds()
        with tempfile.TemporaryDirectory(prefix='corral-model-') as directory:
            try:
                verdict, result = 'ok', check(search, options, directory)
            except Failure as failure:
                verdict, result, status = 'FAILED', str(failure), 1
        print('%s %s [%.0f CPU s]: %s' % (
            verdict, search.name, cpu_seconds() - start, result), flush=True)
    return status


if __name__ == '__main__':
    sys.exit(main())
