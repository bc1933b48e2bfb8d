"""Starts and stops a real Docker engine or systemd for a test script. The
downloads stay in build-tests/real, so that later runs can reuse them."""

import contextlib
import fcntl
import os
import shutil
import signal
import subprocess
import sys
from typing import Any, Iterator, NoReturn, Sequence

HERE = os.path.dirname(os.path.abspath(__file__))
SOURCE = os.path.dirname(os.path.dirname(HERE))
PLACE = os.path.join(SOURCE, 'build-tests', 'real')
sys.path += [os.path.join(SOURCE, 'tests'),
             os.path.join(SOURCE, 'tests', 'packages')]

Result = subprocess.CompletedProcess[str]


def skip(reason: str) -> NoReturn:
    print('skipped: ' + reason)
    sys.exit(77)


def attempt(*command: str, timeout: int = 300, **options: Any) -> Result:
    """Runs a command that may fail, and captures its output."""
    options.setdefault('stdin', subprocess.DEVNULL)
    return subprocess.run(command, capture_output=True, text=True,
                          errors='replace', timeout=timeout, **options)


def run(*command: str, **options: Any) -> str:
    """Runs a command that must succeed, and returns its standard output."""
    result = attempt(*command, **options)
    assert result.returncode == 0, '%s exited with status %d:\n%s%s' % (
        ' '.join(command), result.returncode, result.stdout[-4000:],
        result.stderr[-4000:])
    return result.stdout


def require(*programs: str) -> None:
    """Skips the script unless it runs as root and finds the programs."""
    if os.getuid() != 0:
        skip('only root can create the namespaces of this test')
    missing = [name for name in programs if shutil.which(name) is None]
    if missing:
        skip('these programs are not installed: ' + ', '.join(missing))


@contextlib.contextmanager
def started(script: str, name: str, *tools: str) -> Iterator[Sequence[str]]:
    """Installs and starts a system with one of the scripts in this directory,
    and yields the words that run a command in it. Skips the test if this
    machine cannot run the system. Tests that use the same name take turns."""
    os.makedirs(PLACE, exist_ok=True)
    control = os.path.join(HERE, script), os.path.join(PLACE, name)
    # runtests ends a test with a signal, and the system must stop then too.
    for number in signal.SIGTERM, signal.SIGABRT:
        signal.signal(number, lambda *_: sys.exit(1))
    with open(control[1] + '.lock', 'w') as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        run(*control, 'down')  # A killed test may have left it running.
        try:
            for verb, words in (('install', ('tools', *tools)),
                                ('start', ('up',))):
                result = attempt(*control, *words, timeout=3600)
                if result.returncode != 0:
                    output = (result.stdout + result.stderr).strip()
                    print(output[-4000:])
                    skip('cannot %s %s on this machine: %s' %
                         (verb, name, output.rpartition('\n')[2]))
            yield (*control, 'run')
        finally:
            run(*control, 'down')
