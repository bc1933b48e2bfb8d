#!/usr/bin/env python3
"""Are the power-cut and corruption tests any good? Each deliberate bug of
store/ (tests/mutants) is built in and must be found by the test that is
named here.

    store_mutants.py --build DIR [--mutations 13,14,...] [--tries 5]
                     [--limit 60]

DIR is a build directory with corrald, corral-dump and tests/shim.so. For each
mutation the files that it changes are compiled again and the two programs
linked anew. A try runs the test with one seed after the other until it finds
something, or until so many CPU seconds are used. A mutation counts as found
when the median of its tries is below the limit. `--mutations sample` uses
CORRAL_TEST_SEED to choose one. Exit status 1: one was not found.
"""
import argparse
import os
import random
import resource
import statistics
import subprocess
import sys

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path[:0] = [os.path.join(HERE, '../mutants'), os.path.join(HERE, '..')]
import mutant  # noqa: E402
from harness.seeds import SEED  # noqa: E402

# number: (what must find it, the beginning of its last line when it does)
TESTS = {
    13: (['powercut.py', 'kills', '--count', '20'], 'LOST:'),
    14: (['powercut.py', 'sync-fails'], 'LOST: a failed sync did not end'),
    15: (['powercut.py', 'kills', '--count', '20'], 'LOST:'),
    23: (['bitflip.py', '--part', '10'], 'FAILED:'),
    35: (['powercut.py', 'kills', '--count', '20'], 'LOST:'),
    36: (['powercut.py', 'kills', '--count', '20'], 'LOST:'),
}


def cpu_s():
    usage = resource.getrusage(resource.RUSAGE_CHILDREN)
    return usage.ru_utime + usage.ru_stime


def one_try(args, number, directory, seed):
    """(CPU seconds, the line that says what was found, or '')"""
    command, beginning = TESTS[number]
    environment = dict(os.environ, CORRAL_BUILD=directory)
    before = cpu_s()
    while True:
        more = ['--seed', str(seed)] if command[0] == 'powercut.py' else []
        run = subprocess.run(
            [sys.executable, os.path.join(HERE, command[0])] +
            command[1:] + more, env=environment, stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT, text=True, errors='replace')
        used = cpu_s() - before
        lines = run.stdout.splitlines()
        for line in lines:
            if run.returncode != 0 and line.startswith(beginning):
                return used, line
        if run.returncode != 0:
            print('\n'.join(lines[-20:]))  # of another kind: not it
        if used >= args.limit:
            return used, ''
        seed += 1


def main():
    parser = argparse.ArgumentParser()
    parser.add_argument('--build', required=True)
    parser.add_argument('--mutations', default='all')
    parser.add_argument('--tries', type=int, default=5)
    parser.add_argument('--limit', type=float, default=60)
    parser.add_argument('--seed', type=int, default=1000)
    args = parser.parse_args()
    args.build = os.path.abspath(args.build)
    numbers = sorted(TESTS)
    if args.mutations == 'sample':
        numbers = random.Random(SEED).sample(numbers, 1)
    elif args.mutations != 'all':
        numbers = [int(n) for n in args.mutations.split(',')]
    missed = []
    for number in numbers:
        with mutant.built(args.build, number,
                          ['corrald', 'corral-dump']) as directory:
            # The mutant needs the shim of the original build.
            os.symlink(os.path.join(args.build, 'tests'),
                       os.path.join(directory, 'tests'))
            tries = [one_try(args, number, directory, args.seed + 100 * i)
                     for i in range(args.tries)]
        found = [t for t in tries if t[1]]
        median = statistics.median(
            t[0] if t[1] else float('inf') for t in tries)
        print('| %d | %d of %d | %s | %s | %s |' % (
            number, len(found), len(tries),
            '%.1f' % median if median < args.limit else '> limit',
            ' '.join(TESTS[number][0][:2]),
            found[0][1][:90] if found else ''), flush=True)
        if median >= args.limit:
            missed.append(number)
    if missed:
        print('not found: %s' % ', '.join(map(str, missed)))
        return 1
    print('all %d found' % len(numbers))
    return 0


if __name__ == '__main__':
    sys.exit(main())
