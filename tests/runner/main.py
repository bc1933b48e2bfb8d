"""The command line of ./runtests, which installs packages and then runs this.
"""

import argparse
import contextlib
import functools
import hashlib
import math
import os
import platform
import re
import secrets
import shlex
import shutil
import signal
import subprocess
import sys
import time
from typing import Dict, List, Optional, Tuple

import budget
import leftovers
from job import (LONG_TIMINGS, OUT, ROOT, TIMINGS, Job, Timing, read_timings,
                 write_timings)
from jobs import Table
from progress import Progress, ProgressError
from schedule import FIRST_ATTEMPT, Pool, estimate
from selection import SelectionError, is_default, select
from suites import QUICK

LOGS = os.path.join(OUT, 'logs')
PASSED = os.path.join(OUT, 'passed')
FIXED_SEED = 1
MAX_SEED = 2 ** 28
# More parallel servers than this number of cores allows would exhaust memory.
MAX_CORES = 8

EXAMPLES = '''examples:
  ./runtests unit sim                              two stages
  ./runtests server-smoke 'cli-*'                  a job and a glob
  ./runtests tests/unit/zab/test_follower.c        one test file
  ./runtests tests/system/cli/test_find.py::CASE   one case of a file

The logs are in build-tests/logs. See docs/internals/testing.md.'''


def seed_number(text: str) -> int:
    if not re.fullmatch('[0-9]{1,9}', text) or not 0 < int(text) <= MAX_SEED:
        raise argparse.ArgumentTypeError(
            'invalid seed "%s": expected a number from 1 to %d' % (
                text, MAX_SEED))
    return int(text)


def minutes(text: str) -> int:
    if not re.fullmatch('[0-9]{1,6}', text):
        raise argparse.ArgumentTypeError(
            'invalid budget "%s": expected a number of minutes from 0 to '
            '999999' % text)
    return int(text)


def parse_arguments(arguments: List[str]) -> argparse.Namespace:
    parser = argparse.ArgumentParser(
        prog='runtests', allow_abbrev=False, epilog=EXAMPLES,
        description='Installs missing packages, builds, and runs the tests.',
        formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument('names', nargs='*', metavar='NAME',
                        help='a stage, job, glob, test file or directory '
                        '(default: the unit tests, fixed simulator seeds and '
                        'the main end-to-end tests)')
    size = parser.add_mutually_exclusive_group()
    size.add_argument('--quick', action='store_true',
                      help='run the lints, the unit tests and a few short '
                      'end-to-end tests, in addition to any NAME')
    size.add_argument('--full', action='store_true',
                      help='run everything that CI runs, including lints, '
                      'sanitizers, Java, a browser and Kubernetes')
    size.add_argument('--long', action='store_true',
                      help='run every scenario, with a fresh seed (hours)')
    parser.add_argument('--skip-default', action='store_true',
                        help='with --full, omit the jobs of the default run')
    parser.add_argument('--budget', type=minutes, metavar='MINUTES',
                        help='with --long, the total time for fuzzers and '
                        'repeated seeds (default: %d)' %
                        budget.DEFAULT_MINUTES)
    parser.add_argument('--resume', action='store_true',
                        help='with --long, record the jobs that pass in '
                        'build-tests/passed, and omit those already recorded')
    parser.add_argument('--seed', type=seed_number, metavar='N',
                        default=os.environ.get('CORRAL_TEST_SEED') or None,
                        help='use this seed (default: $CORRAL_TEST_SEED, or '
                        '1; --full derives the seed from the commit)')
    parser.add_argument('--list', action='store_true',
                        help='print the jobs and their commands, and exit')
    parser.add_argument('--update-timings', action='store_true',
                        help='copy the timings of the last run to '
                        'tests/seconds or tests/seconds-long, and exit')
    parser.add_argument('--part', metavar='N', help='accepted and ignored')
    options = parser.parse_intermixed_args(arguments)
    if options.resume and not options.long:
        parser.error('--resume requires --long')
    if options.skip_default and not options.full:
        parser.error('--skip-default requires --full')
    if options.budget is None:
        options.budget = budget.DEFAULT_MINUTES
    elif not options.long:
        parser.error('--budget requires --long')
    return options


def revision(root: str) -> str:
    """Returns the commit hash, or the version in a release tarball."""
    if os.path.exists(os.path.join(root, '.git')):
        with contextlib.suppress(OSError, subprocess.CalledProcessError):
            return 'commit ' + subprocess.check_output(
                ['git', '-C', root, 'rev-parse', 'HEAD'], text=True).strip()
    with open(os.path.join(root, 'configure.ac')) as file:
        return 'version ' + re.findall(r'AC_INIT\(\[\w+\], \[(.*?)\]',
                                       file.read())[0]


def choose_seed(options: argparse.Namespace, root: str) -> Tuple[int, str]:
    """Returns the seed and a description of its origin."""
    if options.seed is not None:
        return options.seed, 'as requested'
    if options.long:
        return secrets.randbelow(MAX_SEED) + 1, 'fresh'
    if not options.full:
        return FIXED_SEED, 'fixed'
    origin = revision(root)
    digest = hashlib.sha256(origin.encode()).hexdigest()
    return int(digest, 16) % MAX_SEED + 1, 'from ' + origin


def measured(timings: str) -> str:
    """Returns the file with the last run's measurements for a timings file."""
    return os.path.join(LOGS, os.path.basename(timings))


def record_timings(table: Table, passed: Dict[str, Timing]) -> None:
    """Adds to the measurements of the earlier parts of the run."""
    path = measured(table.size(TIMINGS, LONG_TIMINGS))
    timings = read_timings(path) if os.path.exists(path) else {}
    passes = {job.name: job.passes for job in table.jobs}
    for name, timing in passed.items():
        # A later part only completes a build, which takes much less time.
        timings.setdefault(name, timing.times(1 / passes.get(name, 1)))
    write_timings(path, timings)


def update_timings() -> None:
    paths = [path for path in (TIMINGS, LONG_TIMINGS)
             if os.path.exists(measured(path))]
    if not paths:
        sys.exit('runtests: cannot update the timings: %s does not exist '
                 '(run the tests first)' % measured(TIMINGS))
    names = {job.name for job in Table(1, long=False).jobs}
    for path in paths:
        timings = {**read_timings(path), **read_timings(measured(path))}
        write_timings(path, {name: timing for name, timing in timings.items()
                             if name in names or name.startswith('build-')})


def purposes(jobs: List[Job], long: bool) -> List[str]:
    """Returns the groups of scripts/packages that the jobs need, in addition
    to the groups that ./runtests has already installed."""
    full = ['full', 'container']
    if long:
        release = platform.freedesktop_os_release().get('VERSION_ID', '')
        return full + ['monitoring', 'packages', 'portable', 'systems',
                       'systems-' + release]
    basic = all(is_default(job) or job.is_build() for job in jobs)
    return [] if basic else full


def install(groups: List[str]) -> None:
    script = 'root=$1; shift; . "$root/scripts/common.sh"; need "$@"'
    if groups and subprocess.call(['sh', '-uc', script, 'runtests', ROOT,
                                   *groups]) != 0:
        sys.exit(1)


def require_toolchains() -> None:
    """Exits if a tool is missing, because its tests would be skipped."""
    missing = [name for name in ('cmake', 'go', 'javac', 'mvn', 'npm')
               if not shutil.which(name)]
    if missing:
        sys.exit('runtests: cannot find %s (install the versions that '
                 'README.md lists)' % ', '.join(missing))


def core_count() -> int:
    return min(len(os.sched_getaffinity(0)), MAX_CORES)


def run(jobs: List[Job], options: argparse.Namespace, table: Table,
        progress: Optional[Progress], earlier: List[str]) -> int:
    """Runs the jobs. The jobs in `earlier` passed in an earlier run."""
    if not progress and not options.skip_default:
        shutil.rmtree(LOGS, ignore_errors=True)
    os.makedirs(LOGS, exist_ok=True)
    for job in jobs:
        for name in job.name, job.name + FIRST_ATTEMPT:
            with contextlib.suppress(FileNotFoundError):
                os.remove(os.path.join(LOGS, name))
    print('running %d jobs; the logs are in %s' % (len(jobs), LOGS),
          flush=True)
    started = time.monotonic()
    pool = Pool(jobs, LOGS, core_count(), options.long)
    if progress:
        pool.passed.update(dict.fromkeys(earlier, Timing(0, 0)))
        pool.retried += [name for name in earlier if os.path.exists(
            os.path.join(LOGS, name + FIRST_ATTEMPT))]
        pool.on_pass = functools.partial(progress.record, seed=table.seed)
    # Jobs have their own process groups, so the pool has to stop them.
    for number in signal.SIGINT, signal.SIGTERM, signal.SIGHUP:
        if signal.getsignal(number) != signal.SIG_IGN:
            signal.signal(number, lambda *_: pool.interrupt())
    with leftovers.removed():
        pool.run()
    if pool.interrupted:
        print('interrupted')
    record_timings(table, {name: timing for name, timing in pool.passed.items()
                           if name not in earlier})
    if pool.failed:
        # A job that was restricted to a file or a case has a longer name,
        # which only the original arguments select.
        exact = all('::' not in name and not name.startswith('build-')
                    for name in pool.failed)
        size = ['--long', '--budget', str(options.budget)] if options.long \
            else ['--full'] if options.full else []
        print('to repeat:', shlex.join(
            ['./runtests', *size, *(['--resume'] if progress else []),
             '--seed', str(table.seed),
             *(pool.failed if exact else options.names)]))
    for line in progress.describe(earlier) if progress else []:
        print(line)
    print('total: %d s' % (time.monotonic() - started))
    print(pool.summary())
    return 0 if pool.succeeded() else 1


def main(arguments: List[str]) -> int:
    options = parse_arguments(arguments)
    if options.update_timings:
        update_timings()
        return 0
    if options.quick:
        options.names += QUICK
    seed, origin = choose_seed(options, ROOT)
    try:
        progress = Progress(PASSED, revision(ROOT)) if options.resume else None
        if progress and progress.seed and options.seed is None:
            seed, origin = progress.seed, 'resumed'
        table = Table(seed, options.long, options.budget)
        jobs = select(table, options.names, options.full, options.skip_default)
    except (ProgressError, SelectionError) as error:
        print('runtests: %s' % error, file=sys.stderr)
        return 2
    earlier: List[str] = []
    if progress:
        earlier = [job.name for job in jobs if job.name in progress.passed]
        jobs = progress.remaining(jobs)
    heading = 'seed %d (%s)' % (seed, origin)
    if options.long:
        heading += '; estimated duration: %d min' % math.ceil(
            estimate(jobs, core_count()) / 60)
    print(heading, flush=True)
    if not options.list:
        if options.full or options.long:
            require_toolchains()
        install(purposes(jobs, options.long))
        return run(jobs, options, table, progress, earlier)
    for job in jobs:
        print('%-10s %-38s %s' % (job.stage, job.name, job.shell_command()))
    return 0


if __name__ == '__main__':
    if '--list' in sys.argv:  # Exit quietly in a pipeline such as "| head".
        signal.signal(signal.SIGPIPE, signal.SIG_DFL)
    sys.exit(main(sys.argv[1:]))
