#!/usr/bin/env python3
"""Corral's recipes under faults: eight worker processes (tests/client-worker) a
run on an ensemble of three, of Corral or of Apache ZooKeeper. Servers and
workers are killed and paused, connections cut at every point.

    tests/chaos/recipes.py --recipe lock --runs 20 --kind apache

Everything is drawn from --seed. A violation is printed with the command that
draws the same again, the histories are kept, and the exit status is 1.
--bugs shows that the checks can fail: each deliberate bug of the worker is run
until it is found. --guard runs the lock's workers under corral guard
(recipes_guard.py). --mixed replaces some workers with kazoo or Curator
clients (recipes_mixed.py). --renew forces sessions to expire, and makes the
workers renew them (recipes_renewal.py)."""

import argparse
import collections
import logging
import os
import shutil
import signal
import sys
import tempfile
import time

sys.dont_write_bytecode = True  # the sources may be read-only
HERE = os.path.dirname(os.path.abspath(__file__))
sys.path[:0] = [HERE, os.path.join(HERE, '..')]
import recipes_faults  # noqa: E402
from recipes_guard import GuardedRun  # noqa: E402
from recipes_mixed import MIXED_RECIPES, MixedRun  # noqa: E402
from recipes_renewal import RenewingRun  # noqa: E402
from recipes_run import RECIPES, Rig, Run  # noqa: E402
from harness.java_clients import CURATOR_JARS  # noqa: E402
from harness.programs import built_test  # noqa: E402
from harness.seeds import SEED  # noqa: E402

BUGS = [
    ('lock', 'ignore-lost', 'holds on after LOST'),
    ('lock', 'timeout-holds', 'takes the end of its wait for the lock'),
    ('lock', 'orphan', 'forgets a node whose create was not answered'),
    ('lock', 'false-handover', 'hands over a lock that it does not hold'),
    ('rwlock', 'ignore-lost', 'holds on after LOST'),
    ('rwlock', 'write-as-read', 'writes with a read lock'),
    ('semaphore', 'ignore-lost', 'holds on after LOST'),
    ('semaphore', 'one-more', 'counts one lease more'),
    ('election', 'ignore-lost', 'leads on after LOST'),
    ('queue', 'finish-unchecked', 'finishes what is not its own any more'),
    ('queue', 'take-unmarked', 'removes first, works then'),
    ('queue', 'put-twice', 'puts again after a lost connection'),
    ('queue', 'stale-view', 'trusts a persistent watch after a reconnect'),
    ('priority', 'one-priority', 'puts everything in one line'),
    ('barrier', 'loss-passes', 'takes an error for the lifting'),
    ('double', 'loss-enters', 'takes the end of its wait for the entry'),
    ('double', 'one-fewer', 'counts one too few'),
    ('double', 'leave-at-once', 'does not wait for the others'),
    ('member', 'stays', 'forgets to leave'),
    ('counter', 'add-again', 'adds again after a lost connection'),
    ('partition', 'ignore-lost', 'works on after LOST'),
    ('partition', 'gives-first', 'gives a share up and works on'),
    ('cache', 'reads-once', 'does not read again after a reconnect'),
]
GUARD_BUGS = [('lock', 'stray-job', 'has a job of which its guard is unaware')]
FINDINGS_SHOWN = 5


def parse():
    parser = argparse.ArgumentParser()
    parser.add_argument('--recipe', choices=RECIPES + ('all',), default='all')
    parser.add_argument('--runs', type=int, default=len(RECIPES),
                        help='of all recipes together, in turn')
    parser.add_argument('--first', type=int, default=0,
                        help='the number of the first run')
    parser.add_argument('--seconds', type=float, default=1.8,
                        help='of faults in each run')
    parser.add_argument('--kind', choices=('corral', 'apache'),
                        default='corral')
    parser.add_argument('--seed', type=int, default=SEED)
    parser.add_argument('--limit', type=float, default=0,
                        help='no further run after so many seconds')
    parser.add_argument('--directory', help='of the histories that are kept')
    parser.add_argument('--bug', default='')
    parser.add_argument('--bugs', action='store_true')
    mode = parser.add_mutually_exclusive_group()
    mode.add_argument('--guard', action='store_true')
    mode.add_argument('--renew', action='store_true')
    mode.add_argument('--mixed', choices=sorted(MIXED_RECIPES),
                      help='the library that some of the workers use')
    parser.add_argument('--keep', action='store_true',
                        help='the histories of all runs')
    parser.add_argument('--verbose', action='store_true')
    options = parser.parse_args()
    if options.guard:
        if options.recipe not in ('all', 'lock'):
            parser.error('--guard is for --recipe lock')
        options.recipe = 'lock'
    options.recipes = MIXED_RECIPES.get(options.mixed, RECIPES)
    if options.recipe not in options.recipes + ('all',):
        parser.error('--mixed %s supports only these recipes: %s' % (
            options.mixed, ', '.join(options.recipes)))
    options.say = (lambda text: print(text, flush=True)) \
        if options.verbose else (lambda text: None)
    return options


class Totals:
    def __init__(self):
        self.runs = self.operations = self.faults = self.broken = 0
        self.violations = self.outlived = self.freed = self.foreign = 0
        self.points = collections.defaultdict(set)
        self.slowest = 0.0
        self.renewals = 0

    def add(self, run, seconds):
        self.runs += 1
        self.operations += run.operations
        self.faults += run.faults
        self.violations += len(run.findings)
        if isinstance(run, GuardedRun):
            self.outlived += run.outlived
            self.freed += run.freed
        if isinstance(run, RenewingRun):
            self.renewals += run.renewals
        if isinstance(run, MixedRun):
            self.foreign += sum(w.completed() for w in run.foreigners)
        self.slowest = max(self.slowest, seconds)
        for worker in run.workers:
            self.points[run.recipe].update(worker.done)
            self.broken += worker.broken

    def line(self, options):
        reached = ['%s %d of %d' % (recipe, len(points),
                                    len(recipes_faults.points(recipe)))
                   for recipe, points in sorted(self.points.items())]
        extra = '%d jobs outlived a holder; guards freed %d locks before ' \
            'any time-out\n' % (self.outlived, self.freed) \
            if options.guard else ''
        if options.renew:
            extra = '%d sessions were renewed\n' % self.renewals
        if options.mixed:
            extra = '%s workers completed %d operations\n' % (options.mixed,
                                                              self.foreign)
        return extra + '%s, points cut at: %s; the slowest run took %.0f s\n' \
            '%d runs, %d operations, %d faults, %d breaks, %d violations; ' \
            'seed %d' % (options.kind, ', '.join(reached), self.slowest,
                         self.runs, self.operations, self.faults, self.broken,
                         self.violations, options.seed)


def show(run, options):
    print('VIOLATIONS in run %d (%s, %s, histories in %s):' % (
        run.number, run.recipe, options.kind, run.directory))
    for text in run.findings[:FINDINGS_SHOWN]:
        print('  ' + text)
    if len(run.findings) > FINDINGS_SHOWN:
        print('  and %d more' % (len(run.findings) - FINDINGS_SHOWN))
    print('the same again: recipes.py --recipe %s --kind %s --seed %d '
          '--first %d --runs 1 --seconds %g%s%s%s%s' % (
              options.recipe, options.kind, options.seed, run.number,
              options.seconds, ' --guard' if options.guard else '',
              ' --renew' if options.renew else '',
              ' --mixed ' + options.mixed if options.mixed else '',
              ' --bug ' + options.bug if options.bug else ''), flush=True)


def keep_servers(rig, run):
    """What their logs say. They go on: a file may go while it is copied."""
    try:
        shutil.copytree(rig.ensemble.directory,
                        os.path.join(run.directory, 'servers'),
                        ignore=shutil.ignore_patterns('reserve', 'log.next'))
    except shutil.Error as error:
        print('of the servers not kept: %d files' % len(error.args[0]))


def one_run(rig, number, options, totals):
    names = options.recipes if options.recipe == 'all' else (options.recipe,)
    began = time.monotonic()
    run_type = GuardedRun if options.guard else \
        RenewingRun if options.renew else \
        MixedRun if options.mixed else Run
    run = run_type(rig, names[number % len(names)], number,
                   number // len(names), options).go()
    seconds = time.monotonic() - began
    totals.add(run, seconds)
    options.say('run %d %s: %.1f s, %d operations, %d faults, %d violations'
                % (number, run.recipe, seconds, run.operations, run.faults,
                   len(run.findings)))
    if not run.findings and not options.keep:
        shutil.rmtree(run.directory)
    return run


def runs(rig, options):
    totals = Totals()
    began = time.monotonic()
    for number in range(options.first, options.first + options.runs):
        if options.limit and time.monotonic() - began > options.limit:
            break
        run = one_run(rig, number, options, totals)
        if run.findings:
            show(run, options)
            keep_servers(rig, run)
    print(totals.line(options), flush=True)
    return totals.violations or (options.renew and not totals.renewals)


def bugs(rig, options):
    """Each bug until it is found, at most options.runs runs. The number of
    those that were not."""
    missed = 0
    number = options.first
    for recipe, bug, what in GUARD_BUGS if options.guard else BUGS:
        if options.recipe not in ('all', recipe) or \
                recipe not in options.recipes:
            continue
        if bug == 'false-handover' and options.kind == 'apache':
            continue  # Before ZooKeeper 3.9, a handover has no effect.
        options.bug = bug
        began, totals, found = time.monotonic(), Totals(), None
        asked, options.recipe = options.recipe, recipe
        while totals.runs < options.runs and not found:
            run = one_run(rig, number, options, totals)
            # That somebody waits is the least that can be said.
            found = min(run.findings, default=None,
                        key=lambda text: 'after the last fault' in text)
            if found and ' ended with ' in found:
                raise SystemExit(found)  # the worker's bug, not that one
            number += 1
            shutil.rmtree(run.directory, ignore_errors=True)
        options.recipe = asked
        missed += not found
        print('| %s | %s | %s | %s |' % (
            recipe, what, 'run %d, %.0f s' % (
                totals.runs, time.monotonic() - began) if found
            else '**not found** in %d runs' % totals.runs,
            (found or '').splitlines()[0][:110] if found else ''), flush=True)
    return missed


def main():
    options = parse()
    if options.mixed == 'curator' and not os.path.exists(CURATOR_JARS[2]):
        print('skipped: Curator is not installed (libcurator-recipes-java)')
        return 77
    logging.disable()  # kazoo tells of each connection
    signal.signal(signal.SIGTERM, lambda *_: sys.exit('ended by a signal'))
    worker = built_test('client-worker')
    if options.directory:
        os.makedirs(options.directory, exist_ok=True)
    directory = tempfile.mkdtemp(prefix='recipes-', dir=options.directory)
    print('seed %d' % options.seed, flush=True)
    with Rig(options.kind, worker, directory) as rig:
        failed = bugs(rig, options) if options.bugs else runs(rig, options)
    if not os.listdir(directory):
        os.rmdir(directory)
    return 1 if failed else 0


if __name__ == '__main__':
    sys.exit(main())
