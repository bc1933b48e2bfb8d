"""The runner of all end-to-end scripts. See README for an example.

    SCRIPT            runs all cases
    SCRIPT NAME...    runs the named cases
    SCRIPT 1/2        runs the first of two shards
    SCRIPT --list     prints the names of the cases, and starts nothing

The cases of a script are its functions whose names begin with "test_", or the
functions in its tuple TESTS. A failed case does not stop the run. The exit
status is 1 if a case failed, and 77 if the whole script was skipped.

A script can define two generator functions that set something up, yield once,
and clean up. script_fixture() surrounds the whole run, and case_fixture()
surrounds each case. If case_fixture() yields a value, the case receives that
value as its argument."""

import collections
import contextlib
import faulthandler
import functools
import os
import re
import sys
import time
import traceback
from typing import Any

from harness import jvm

# The initial value of a global variable that a script's fixture assigns.
UNSET: Any = None
# Holds the script's fixture and the shared fixtures until the run ends.
_cleanup = contextlib.ExitStack()


class Skip(Exception):
    """The test means nothing here; its text says why."""


def require_long():
    if not os.environ.get('LONG'):
        raise Skip('runs only with LONG=yes in the environment')


def shared(generator):
    """Turns a generator function into a fixture that starts on first use.
    Later calls with the same arguments return the same value, and the cleanup
    runs after the last case."""
    @functools.lru_cache(maxsize=None)
    def fixture(*args):
        return _cleanup.enter_context(
            contextlib.contextmanager(generator)(*args))

    return fixture


def _fixture(script, name):
    if name not in script:
        return contextlib.nullcontext()
    return contextlib.contextmanager(script[name])()


def _cases(script):
    if 'TESTS' in script:
        return {case.__name__: case for case in script['TESTS']}
    return {name: case for name, case in script.items()
            if name.startswith('test_') and callable(case)}


def _select(names, arguments):
    shard = re.fullmatch(r'(\d+)/(\d+)', ' '.join(arguments))
    if shard and 1 <= int(shard[1]) <= int(shard[2]):
        return names[int(shard[1]) - 1::int(shard[2])]
    unknown = [name for name in arguments if name not in names]
    if unknown:
        sys.exit('no such test: %s (use --list to see the names)' %
                 ' '.join(unknown))
    return arguments or names


def _run(script, name, case):
    """Runs one case, prints one line about it, and returns its outcome. A case
    can return a note for that line."""
    began = time.monotonic()
    try:
        with _fixture(script, 'case_fixture') as value:
            note = case() if value is None else case(value)
    except Skip as why:
        print('skipped %s: %s' % (name, why), flush=True)
        return 'skipped'
    except Exception as e:
        print('FAILED  %s: %s: %s' % (name, type(e).__name__, e), flush=True)
        traceback.print_exc()
        return 'failed'
    print('ok      %s (%.1f s)%s' % (name, time.monotonic() - began,
                                     ' ' + note if note else ''), flush=True)
    return 'passed'


def main(script, arguments=None):
    """Runs the cases of a script, which passes its globals(), and exits. A
    script with options of its own passes the remaining arguments."""
    arguments = sys.argv[1:] if arguments is None else arguments
    cases = _cases(script)
    wanted = _select(list(cases), [a for a in arguments if a != '--list'])
    if '--list' in arguments:
        print('\n'.join(wanted))
        sys.exit(0)
    jvm.optimize_for_startup()
    with _cleanup:
        try:
            _cleanup.enter_context(_fixture(script, 'script_fixture'))
        except Skip as why:
            print('skipped: %s' % why)
            sys.exit(77)
        outcomes = collections.Counter()
        try:
            for name in wanted:
                outcomes[_run(script, name, cases[name])] += 1
        except SystemExit:
            # A case that skips the whole script must not hide a failure.
            if not outcomes['failed']:
                raise
        summary = '%(passed)d passed, %(failed)d failed, %(skipped)d skipped'
        # When it ends, Python waits for the threads of kazoo clients, and these
        # may wait for a server.
        faulthandler.dump_traceback_later(180, exit=True)
        if outcomes['failed']:
            # Exit inside the fixtures, so that their servers print their logs.
            sys.exit(summary % outcomes)
    print(summary % outcomes)
    sys.exit(0)
