#!/usr/bin/env python3
"""Servers with default settings stay within RLIMIT_AS and RLIMIT_DATA."""

import contextlib
import itertools
import os
import re
from pathlib import Path
from typing import Iterator, List, Sequence

from harness import named_tests, zkwire
from harness.checks import equal, wait_for
from harness.ensemble import Ensemble
from harness.programs import CORRALD, uses_asan

MB = 1 << 20
LARGE = 1000000
DEADLINE_S = 120
# These settings only keep a busy machine from causing timeouts.
CONFIG = 'leaderTimeoutMs=10000\nsyncLimit=15\nmaxSessionTimeout=600000\n'
NUMBERS = itertools.count()


@contextlib.contextmanager
def limited(count: int, resource: str, size_mb: int) -> Iterator[Ensemble]:
    if uses_asan(CORRALD):
        raise named_tests.Skip('ASan reserves terabytes of address space')
    with Ensemble(count, config=CONFIG) as servers:
        for server in servers.servers:
            server.prefix = ['prlimit', '--core=0',
                             '--%s=%d' % (resource, size_mb * MB)]
        yield servers.start().wait_serving()
        for server in servers.servers:
            assert server.alive(), server


def connect(servers: Ensemble) -> zkwire.Conn:
    return zkwire.open_session(servers.servers[0].address,
                               timeout_s=DEADLINE_S, timeout=600000)


def fill(servers: Ensemble, size: int) -> List[str]:
    """Creates znodes until the memory is full."""
    created: List[str] = []
    with connect(servers) as conn:
        while True:
            paths = ['/n%d' % next(NUMBERS)
                     for _ in range(max(1, 500000 // (size + 180)))]
            code = conn.ask('multi', ops=[
                ('create', {'path': path, 'data': bytes(size)})
                for path in paths]).body['results'][0]
            if code[0] == -1:
                equal(code[1], zkwire.SYSTEM_ERROR)
                return created
            created += paths


def delete(servers: Ensemble, paths: Sequence[str]) -> None:
    with connect(servers) as conn:
        for at in range(0, len(paths), 1000):
            conn.must('multi', ops=[('delete', {'path': path})
                                    for path in paths[at:at + 1000]])


def check_limit(count: int, resource: str, size_mb: int, size: int) -> None:
    """Fills the tree, and then fragments the heap, whose holes stay mapped."""
    with limited(count, resource, size_mb) as servers:
        paths = fill(servers, size)
        used_mb = len(paths) * (size + 200) // MB
        print('stored MB with values of %d bytes: %d' % (size, used_mb))
        assert used_mb > size_mb / 4, used_mb
        delete(servers, paths[::2])
        large = fill(servers, LARGE)
        delete(servers, paths[1::2] + large)
        paths = []

        def refill() -> bool:
            paths.extend(fill(servers, size))
            return len(paths) * (size + 200) > 0.8 * used_mb * MB

        wait_for(refill, 'the freed memory to be usable again')
        last = servers.servers[-1]
        last.kill()
        if count > 1:
            last.wipe()
        last.start()
        servers.wait_serving(DEADLINE_S)
        last.corral('-t', '100s', 'exists', paths[-1])


def test_address_space_limit() -> None:
    check_limit(1, 'as', 192, 20000)


def test_data_limit() -> None:
    check_limit(1, 'data', 128, 20000)


def test_address_space_limit_in_an_ensemble() -> None:
    check_limit(3, 'as', 160, 100000)


def test_the_history_index_leaves_address_space_free() -> None:
    """LevelDB maps the index, which long random names make large."""
    with limited(1, 'as', 128) as servers:
        server = servers.servers[0]
        delete(servers, fill(servers, LARGE)[-3:])
        with connect(servers) as conn:
            for _ in range(60):
                paths = ['/' + os.urandom(500).hex() for _ in range(400)]
                conn.must('multi', ops=[
                    (op, {'path': path}) for path in paths
                    for op in ('create', 'delete')])
        server.corral('-t', '100s', 'log', '-r', '-n', '1', '/', status=1)
        server.wait_log('raise RLIMIT_AS')
        status = Path('/proc/%d/status' % server.pid).read_text()
        peak_kb = int(re.findall(r'VmPeak:\s*(\d+)', status)[0])
        assert peak_kb < 124 * 1024, peak_kb
        server.corral('create', '/after')


def test_every_limit_and_value_size() -> None:
    named_tests.require_long()
    sizes = 100, 5000, LARGE
    for resource, size in itertools.product(('as', 'data'), sizes):
        for count, size_mb in (1, 128), (3, 256), (1, 512):
            check_limit(count, resource, size_mb, size)


if __name__ == '__main__':
    named_tests.main(globals())
