#!/usr/bin/env python3
"""Restarts and crashes of servers are invisible to a libcorral program: no
valid write fails, none is applied twice, and persistent watches receive every
event once and in order. tests/client/restart_load.c makes the checks.

With LONG=yes, the test performs ten rolling restarts and 100 kills."""

import contextlib
import os
import random
import subprocess
import tempfile
from typing import Any, Iterator

from harness import SOURCE, dropin, named_tests, seeds
from harness.ensemble import Ensemble
from harness.processes import end_hard, next_line
from harness.programs import LIBRARIES

ROLLING_RESTARTS, KILLS = seeds.repetitions(1, 10), seeds.repetitions(5, 100)


@contextlib.contextmanager
def running_load(hosts: str) -> Iterator[Any]:
    flags = ['-I' + os.path.join(SOURCE, 'client-lib'), '-DTHREADED',
             '-L' + LIBRARIES, '-Wl,--no-as-needed', '-lcorral']
    with dropin.Program(['restart_load.c'], dropin.OUR_HEADERS, link='ours',
                        flags=flags) as program, \
            tempfile.TemporaryFile('w+') as log:
        load = subprocess.Popen(
            [program.path, hosts], stdin=subprocess.PIPE,
            stdout=subprocess.PIPE, stderr=log, text=True, bufsize=1,
            env=dropin.environment('ours'))
        try:
            yield load
        except Exception:
            log.seek(0)
            print('---- log of the clients ----\n' + log.read()[-12000:])
            raise
        finally:
            end_hard(load)


def await_progress(load: Any, after: str) -> None:
    with contextlib.suppress(BrokenPipeError):
        os.write(load.stdin.fileno(), b'\n')
    line = next_line(load, 'the load')
    assert line == 'running\n', 'after %s: %s' % (after, line)


def test_restarts_and_kills_lose_no_write_and_no_event() -> str:
    chooser = random.Random(seeds.SEED)
    with Ensemble().running() as e, running_load(e.hosts) as load:
        faults = [(server.stop, server)
                  for server in e.servers * ROLLING_RESTARTS]
        faults += [(server.kill, server)
                   for server in chooser.choices(e.servers, k=KILLS)]
        await_progress(load, 'the start')
        for number, (fault, server) in enumerate(faults):
            name = 'fault %d (%s %r)' % (number, fault.__name__, server)
            fault()
            # Some servers return while their clients are still reconnecting.
            if chooser.random() < 0.5:
                await_progress(load, name)
            server.start()
            e.wait_serving()
            await_progress(load, name)
        summary: str = load.communicate(timeout=120)[0].strip()
        assert load.returncode == 0, summary
        return summary


if __name__ == '__main__':
    named_tests.main(globals())
