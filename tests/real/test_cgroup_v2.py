#!/usr/bin/env python3
"""Runs the memory tests on cgroup v2, which charges socket buffers to the
server. A virtual machine makes this independent of the host's cgroup version.

Run as root: tests/real/test_cgroup_v2.py [TEST...]"""

import shlex
from typing import Iterator

import virtual_machine
from harness import named_tests
from harness.programs import BUILD

FULL_TREE = ('tests/system/server/test_no_space.py '
             'test_writes_are_rejected_before_the_cgroup_runs_out_of_memory')


def script_fixture() -> Iterator[None]:
    virtual_machine.install()
    yield


def run(commands: str) -> str:
    return virtual_machine.run_in_guest(
        'export CORRAL_BUILD=%s\n%s' % (shlex.quote(BUILD), commands))


def test_servers_stay_within_their_limits() -> None:
    assert 'cannot create a cgroup' not in run(
        'tests/system/ensemble/test_memory_limit.py')


def test_a_container_skips_the_tests_until_it_delegates_memory() -> None:
    before, after = run('''
        mkdir /sys/fs/cgroup/container
        echo $$ >/sys/fs/cgroup/container/cgroup.procs
        exec unshare --cgroup --mount sh -ec '
            umount /sys/fs/cgroup
            mount -t cgroup2 cgroup2 /sys/fs/cgroup
            {0}
            tests/real/delegate-memory.sh
            echo second run
            {0}' '''.format(FULL_TREE)).split('second run')
    assert 'the memory controller is not delegated' in before
    assert '1 passed' in after


if __name__ == '__main__':
    named_tests.main(globals())
