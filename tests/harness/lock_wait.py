"""Supports the tests of the period after a recovery or a restore in which the
servers grant no locks."""

import contextlib
import fcntl
import json
import os
import subprocess
from typing import Any, Iterator

from harness.checks import wait_for
from harness.processes import capture
from harness.programs import CORRAL, CORRALD
from harness.server_process import ServerProcess

TIMED_OUT = 121  # the exit status of corral lock


def recover(server: ServerProcess, *words: str) -> str:
    return str(capture([CORRALD, '--new-ensemble', '--yes', *words,
                        os.path.join(server.directory, 'zoo.cfg')],
                       status=0).stdout)


def lock_wait(server: ServerProcess) -> Any:
    done = capture([CORRAL, '-s', server.hosts, '--json', 'status'])
    return json.loads(done.stdout)['lock_wait']


def is_in_use(resource: str) -> bool:
    with open(resource, 'a') as file:
        try:
            fcntl.flock(file, fcntl.LOCK_SH | fcntl.LOCK_NB)
        except BlockingIOError:
            return True
    return False


@contextlib.contextmanager
def lock_holder(server: ServerProcess, timeout: str,
                resource: str) -> Iterator[None]:
    """Runs a command that uses the resource until corral lock ends it."""
    with subprocess.Popen(
            [CORRAL, '-s', server.hosts, '--timeout', timeout, 'lock',
             '/lock', '--', 'flock', '--no-fork', resource, 'sleep', '600'],
            stderr=subprocess.DEVNULL) as holder:
        try:
            wait_for(lambda: is_in_use(resource), 'the first holder')
            yield
        finally:
            holder.kill()
