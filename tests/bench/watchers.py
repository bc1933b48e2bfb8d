#!/usr/bin/env python3
"""Checks that 50,000 watchers of one znode are notified without a
disconnection while each of three servers is limited to a tenth of a core.

Every watcher reads the znode again after a notification. The limit takes
effect after the sessions have been opened. The script needs Go and permission
to create cgroups, and exits with status 1 if the check fails."""

import collections
import contextlib
import json
import os
import resource
import subprocess
import sys
import tempfile
import time
from pathlib import Path
from typing import Counter, Iterator

import etcd
import rig
import services
from benchlib import Options
from harness.programs import CORRALD

SESSIONS = 50000
SESSIONS_PER_PROCESS = 10000
KEY = '/watched'  # These two values must match watchers.go.
SESSION_TIMEOUT_S = 30
OTHER_FILES = 1000
DEADLINE_S = 300
POLL_S = 0.02
CPU_PERIOD_US = 100000  # The default of Kubernetes.


def program() -> str:
    return etcd.build('watchers.go')


def require_descriptors(sessions_per_server: int) -> None:
    needed = sessions_per_server + OTHER_FILES
    most = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
    if most < needed:
        raise SystemExit('cannot open the sessions: increase `ulimit -Hn` to '
                         'at least %d' % needed)
    resource.setrlimit(resource.RLIMIT_NOFILE, (most, most))


class Watchers(contextlib.ExitStack):
    """Sessions that watch KEY. They are divided among several processes and
    source addresses, because descriptors and ports are limited."""

    def __init__(self, service: services.Service, count: int) -> None:
        super().__init__()
        self.service, self.count, self.version = service, count, 0
        service.put(KEY, self.value())
        self.processes = [self.enter_context(subprocess.Popen(
            [program(), '-s', service.ensemble.hosts,
             '-c', str(min(count - first, SESSIONS_PER_PROCESS)),
             '-source', '127.0.0.%d' % (2 + first // SESSIONS_PER_PROCESS),
             '-etcd=%s' % isinstance(service, etcd.Etcd)],
            stdin=subprocess.PIPE, stdout=subprocess.PIPE))
            for first in range(0, count, SESSIONS_PER_PROCESS)]

    def value(self) -> bytes:
        return b'%08d' % self.version

    def totals(self) -> Counter[str]:
        totals: Counter[str] = collections.Counter()
        for process in self.processes:
            assert process.stdin and process.stdout
            process.stdin.write(self.value() + b'\n')
            process.stdin.flush()
            totals.update(json.loads(process.stdout.readline()))
        return totals

    def wait_updated(self) -> None:
        end = time.monotonic() + DEADLINE_S
        while (totals := self.totals())['updated'] < self.count:
            if time.monotonic() > end:
                raise SystemExit('some watchers lack the value after %d s: %s'
                                 % (DEADLINE_S, dict(totals)))
            time.sleep(POLL_S)

    def update(self) -> float:
        """Writes a value, and returns the seconds until all sessions have
        received the value."""
        began = time.monotonic()
        self.version += 1
        self.service.put(KEY, self.value())
        self.wait_updated()
        return time.monotonic() - began


@contextlib.contextmanager
def cpu_limit(pid: int, cores: float) -> Iterator[None]:
    """Moves a process into a new cgroup that has a CPU quota."""
    ours = {name: line.split(':', 2)[2] for line in
            Path('/proc/self/cgroup').read_text().splitlines()
            for name in line.split(':')[1].split(',')}
    quota_us = round(cores * CPU_PERIOD_US)
    if 'cpu' in ours:
        parent = current = Path('/sys/fs/cgroup/cpu' + ours['cpu'])
        settings = {'cpu.cfs_period_us': str(CPU_PERIOD_US),
                    'cpu.cfs_quota_us': str(quota_us)}
    else:  # With cgroup v2, the new cgroup has to be a sibling.
        current = Path('/sys/fs/cgroup' + ours[''])
        parent = Path('/sys/fs/cgroup' + os.path.dirname(ours['']))
        settings = {'cpu.max': '%d %d' % (quota_us, CPU_PERIOD_US)}
    group = Path(tempfile.mkdtemp(prefix='corral-bench-', dir=parent))
    try:
        for name, value in {**settings, 'cgroup.procs': str(pid)}.items():
            (group / name).write_text(value)
        yield
    finally:
        with contextlib.suppress(ProcessLookupError):
            (current / 'cgroup.procs').write_text(str(pid))
        group.rmdir()


def main() -> int:
    parser = Options(__doc__, sessions=SESSIONS, rounds=3)
    parser.add('cores', 0.1, 'the CPU limit of each server')
    parser.add('corrald', CORRALD, 'the server to check')
    args = parser.parse_args()
    require_descriptors(args.sessions // 3)
    with services.Corral(3, args.corrald) as service, \
            Watchers(service, args.sessions) as watchers:
        watchers.wait_updated()
        for pid in service.pids:
            watchers.enter_context(cpu_limit(pid, args.cores))
        for _ in range(args.rounds):
            print('{:,} watchers have the new value after {:.1f} s'.format(
                args.sessions, watchers.update()), flush=True)
        time.sleep(SESSION_TIMEOUT_S)  # A starved session expires later.
        totals = watchers.totals()
    verdict = rig.Verdict()
    for name in 'disconnected', 'expired':
        verdict.bar('%d sessions %s' % (totals[name], name), not totals[name])
    return verdict.status()


if __name__ == '__main__':
    sys.exit(main())
