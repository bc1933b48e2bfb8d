#!/usr/bin/env python3
"""Is the simulator any good? Each deliberate bug (tests/mutants) is built in
and must be found.

    mutants.py --build DIR [--mutations 1,2,...] [--tries 10] [--limit 60]
               [--any]

DIR is a build directory with the tests' programs. For each mutation the files
that it changes are compiled again, linked with the rest, and run with random
seeds; each try ends with the first finding or after --limit CPU seconds. Bugs
that need a longer chain of events than seeds draw in that time, or are outside
of the simulator, must fail other tests instead (BY_TESTS). A mutation is found
if the median of its tries is below the limit; with --any, if one try finds it,
which is then the last. `--mutations sample` uses CORRAL_TEST_SEED to choose
three. Exit status 1: one was not found.
"""
import argparse
import os
import random
import re
import resource
import statistics
import subprocess
import sys

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path[:0] = [os.path.join(HERE, '../mutants'), os.path.join(HERE, '..')]
import mutant  # noqa: E402
from harness.seeds import SEED  # noqa: E402

SCENARIOS = ('unit-scenarios', 'members/*')
BY_TESTS = {
    8: ('unit-scenarios', 'scenario_*/*'),
    45: SCENARIOS, 47: SCENARIOS, 52: SCENARIOS,
    55: SCENARIOS, 56: SCENARIOS, 57: SCENARIOS,
    50: ('unit-zab', 'zab_election_members/*'),
    54: ('unit-server-peer', 'net_peer_handshake/*'),
    63: ('unit-replica', 'replica_delayed_commit/*'),
    97: ('unit-replica', 'replica_scheduler/*'),
    99: ('unit-replica', 'replica_budget/*'),
    107: ('unit-replica', 'replica_session_confirmation/*'),
    113: ('unit-replica', 'replica_resume/*'),
    114: ('unit-replica', 'replica_drain/*'),
    117: ('unit-server', 'membership_addresses/*'),
    120: ('threads-disk', '*'),
    **dict.fromkeys((122, 126), ('unit-replica', 'replica_ahead/*')),
    **dict.fromkeys((119, 121, 123, 124, 125, 127),
                    ('unit-zab', 'zab_ahead/*')),
    81: ('unit-replica', 'replica_author/*'),
    86: ('unit-history', 'history_access/*'),
    **dict.fromkeys((71, 76, 77, 78, 92, 93),
                    ('unit-history', 'history_files/*')),
}
# The options of corral-sim for the bugs that ordinary seeds rarely reach.
OPTIONS = {
    **dict.fromkeys(range(69, 96), ['--history']),
    **dict.fromkeys((96, 98, 100), ['--load']),
}
FOUND = {127: 'crash', 128: 'liveness', 129: 'correctness'}


def numbers_here():
    """All but those of store/, which tests over the real one find."""
    return [number for number in mutant.numbers()
            if not all(hunk.path.startswith('store/')
                       for hunk in mutant.read(number).hunks)]


def cpu_s():
    usage = resource.getrusage(resource.RUSAGE_CHILDREN)
    return usage.ru_utime + usage.ru_stime


def one_try(program, seed, limit, more):
    """(CPU seconds, what was found or None, the line that says it)"""
    before = cpu_s()
    run = subprocess.run(
        [program, '--seed', str(seed), '--minutes', '%g' % (limit / 60),
         *more],
        stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True,
        errors='replace')
    lines = run.stdout.splitlines()
    line = ''
    for at, text in enumerate(lines):
        if text.startswith('to replay:') and at > 0:
            line = lines[at - 1].strip()
            break
    return cpu_s() - before, FOUND.get(run.returncode), line


def tests(program, which):
    """The same, of tests that are the same each time."""
    before = cpu_s()
    run = subprocess.run([program, '--filter', which],
                         stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
                         text=True, errors='replace')
    # A program without Criterion ignores the filter, and fails in a CHECK.
    failed = (re.search(r'\[FAIL\] +(\S+)', run.stdout) or
              re.search(r'event=check_failed .* in=(\S+)', run.stdout))
    return (cpu_s() - before, 'test' if failed else None,
            failed[1] if failed else '')


def main():
    parser = argparse.ArgumentParser()
    parser.add_argument('--build', required=True)
    parser.add_argument('--cc', default='')  # the one that DIR has
    parser.add_argument('--mutations', default='all')
    parser.add_argument('--tries', type=int, default=10)
    parser.add_argument('--limit', type=float, default=60)
    parser.add_argument('--seed', type=int, default=1000000)
    parser.add_argument('--any', action='store_true')
    args = parser.parse_args()
    args.build = os.path.abspath(args.build)
    numbers = numbers_here()
    if args.mutations == 'sample':
        numbers = sorted(random.Random(SEED).sample(numbers, 3))
    elif args.mutations != 'all':
        numbers = [int(n) for n in args.mutations.split(',')]
    missed = []
    for number in numbers:
        tries, found = [], []
        name, which = BY_TESTS.get(number, ('corral-sim', ''))
        most, limit = 1 if which else args.tries, args.limit
        with mutant.built(args.build, number, ['tests/' + name],
                          args.cc) as directory:
            program = os.path.join(directory, name)
            while len(tries) < most and not (args.any and found):
                tries.append(
                    tests(program, which) if which else
                    one_try(program, args.seed + 100000 * len(tries), limit,
                            OPTIONS.get(number, [])))
                found = [t for t in tries if t[1]]
        median = statistics.median(
            t[0] if t[1] else float('inf') for t in tries)
        kinds = sorted({t[1] for t in found})
        print('| %d | %d of %d | %s | %s | %s |' % (
            number, len(found), len(tries),
            '%.1f' % median if median < limit else '> limit',
            ', '.join(kinds), found[0][2][:90] if found else ''),
            flush=True)
        if not found if args.any else median >= limit:
            missed.append(number)
    if missed:
        print('not found: %s' % ', '.join(map(str, missed)))
        return 1
    print('all %d found' % len(numbers))
    return 0


if __name__ == '__main__':
    sys.exit(main())
