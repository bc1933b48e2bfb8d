"""The command line of ./runtests, which installs packages and then runs this.
"""

import argparse
import contextlib
import functools
import hashlib
import os
import re
import secrets
import shlex
import shutil
import signal
import subprocess
import sys
import time
from typing import List, Optional, Tuple

from job import OUT, ROOT, TIMINGS, Job, Timing, read_timings, write_timings
from jobs import QUICK, Table
from progress import Progress, ProgressError
from schedule import FIRST_ATTEMPT, Pool
from selection import SelectionError, select

LOGS = os.path.join(OUT, 'logs')
MEASURED = os.path.join(LOGS, 'seconds')
PASSED = os.path.join(OUT, 'passed')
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


def parse_arguments(arguments: List[str]) -> argparse.Namespace:
    parser = argparse.ArgumentParser(
        prog='runtests', allow_abbrev=False, epilog=EXAMPLES,
        description='Installs missing packages, builds, and runs the tests.',
        formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument('names', nargs='*', metavar='NAME',
                        help='a stage, job, glob, test file or directory '
                        '(default: what CI runs)')
    size = parser.add_mutually_exclusive_group()
    size.add_argument('--quick', action='store_true',
                      help='run the lints, the unit tests and a few short '
                      'end-to-end tests, in addition to any NAME')
    size.add_argument('--long', action='store_true',
                      help='run the full campaigns with a fresh seed (hours)')
    parser.add_argument('--resume', action='store_true',
                        help='with --long, record the jobs that pass in '
                        'build-tests/passed, and omit those already recorded')
    parser.add_argument('--seed', type=seed_number, metavar='N',
                        default=os.environ.get('CORRAL_TEST_SEED') or None,
                        help='use this seed (default: $CORRAL_TEST_SEED, or '
                        'derived from the commit)')
    parser.add_argument('--list', action='store_true',
                        help='print the jobs and their commands, and exit')
    parser.add_argument('--update-timings', action='store_true',
                        help='copy the timings of the last run to '
                        'tests/seconds, and exit')
    parser.add_argument('--part', metavar='N', help='accepted and ignored')
    options = parser.parse_intermixed_args(arguments)
    if options.resume and not options.long:
        parser.error('--resume requires --long')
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
    origin = revision(root)
    digest = hashlib.sha256(origin.encode()).hexdigest()
    return int(digest, 16) % MAX_SEED + 1, 'from ' + origin


def update_timings() -> None:
    if not os.path.exists(MEASURED):
        sys.exit('runtests: cannot update the timings: %s does not exist '
                 '(run ./runtests without --long first)' % MEASURED)
    timings = {**read_timings(TIMINGS), **read_timings(MEASURED)}
    names = {job.name for job in Table(1, long=False).jobs}
    write_timings(TIMINGS, {name: timing for name, timing in timings.items()
                            if name in names or name.startswith('build-')})


def run(jobs: List[Job], options: argparse.Namespace, seed: int,
        progress: Optional[Progress], earlier: List[str]) -> int:
    """Runs the jobs. The jobs in `earlier` passed in an earlier run."""
    if not progress:
        shutil.rmtree(LOGS, ignore_errors=True)
    os.makedirs(LOGS, exist_ok=True)
    for job in jobs:
        for name in job.name, job.name + FIRST_ATTEMPT:
            with contextlib.suppress(FileNotFoundError):
                os.remove(os.path.join(LOGS, name))
    print('running %d jobs; the logs are in %s' % (len(jobs), LOGS),
          flush=True)
    started = time.monotonic()
    cores = min(len(os.sched_getaffinity(0)), MAX_CORES)
    pool = Pool(jobs, LOGS, cores, options.long)
    if progress:
        pool.passed.update(dict.fromkeys(earlier, Timing(0, 0)))
        pool.retried += [name for name in earlier if os.path.exists(
            os.path.join(LOGS, name + FIRST_ATTEMPT))]
        pool.on_pass = functools.partial(progress.record, seed=seed)
    # Jobs have their own process groups, so the pool has to stop them.
    for number in signal.SIGTERM, signal.SIGHUP:
        if signal.getsignal(number) != signal.SIG_IGN:
            signal.signal(number, signal.default_int_handler)
    try:
        pool.run()
    except KeyboardInterrupt:
        print('interrupted')
    if not options.long:
        write_timings(MEASURED, pool.passed)
    if pool.failed:
        # A job that was restricted to a file or a case has a longer name,
        # which only the original arguments select.
        exact = all('::' not in name and not name.startswith('build-')
                    for name in pool.failed)
        print('to repeat:', shlex.join(
            ['./runtests', *(['--long'] if options.long else []),
             *(['--resume'] if progress else []), '--seed', str(seed),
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
        jobs = select(Table(seed, options.long), options.names)
    except (ProgressError, SelectionError) as error:
        print('runtests: %s' % error, file=sys.stderr)
        return 2
    print('seed %d (%s)' % (seed, origin))
    earlier: List[str] = []
    if progress:
        earlier = [job.name for job in jobs if job.name in progress.passed]
        jobs = progress.remaining(jobs)
    if not options.list:
        return run(jobs, options, seed, progress, earlier)
    for job in jobs:
        print('%-10s %-38s %s' % (job.stage, job.name, job.shell_command()))
    return 0


if __name__ == '__main__':
    if '--list' in sys.argv:  # Exit quietly in a pipeline such as "| head".
        signal.signal(signal.SIGPIPE, signal.SIG_DFL)
    sys.exit(main(sys.argv[1:]))
