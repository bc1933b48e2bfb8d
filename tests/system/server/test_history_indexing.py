#!/usr/bin/env python3
"""Tests indexing on demand and in advance, and the notices of a command that
has to wait."""

import glob
import os
import subprocess
from typing import List

from harness import named_tests
from harness.checks import equal, wait_for
from harness.corral_server import CorralServer
from harness.history_faults import blocked_history
from harness.history_wire import Wire
from harness.programs import CORRAL

CONFIG = 'forceSync=no\npreAllocSize=1024\n4lw.commands.whitelist=*\n'


def fill_segments(server: CorralServer) -> None:
    with Wire(server.address) as wire:
        wire.must('create', path='/a', data=b'first')
        wire.must('create', path='/filler', data=b'')
        for _ in range(40):
            wire.must('setData', path='/filler', data=bytes(100000))
        wire.must('setData', path='/a', data=b'second')


def indexes(server: CorralServer) -> List[str]:
    return [os.path.basename(path)
            for path in glob.glob(server.data_dir + '/history/*/index*')]


def unindexed(server: CorralServer) -> int:
    return int(server.metrics()['zk_corral_history_unindexed'])


def test_each_query_builds_only_the_index_that_it_needs() -> None:
    with CorralServer(CONFIG) as server:
        fill_segments(server)
        server.restart()
        equal(indexes(server), [])
        log = server.corral('log', '/a')
        equal([line.split()[2] for line in log.splitlines()],
              ['set', 'created'])
        equal(indexes(server), ['index.tmp'])
        server.kill()
        server.start()
        equal(server.corral('log', '-R', '/a'), log)
        equal(indexes(server), ['index'])
        equal(server.metrics()['zk_corral_history_rebuilds'], '0')


def test_the_index_in_advance_option_builds_the_index_without_a_query(
) -> None:
    with CorralServer(CONFIG + 'historyIndexInAdvance=true\n') as server:
        fill_segments(server)
        wait_for(lambda: indexes(server) == ['index'] and
                 unindexed(server) < 20, 'the index')


def test_a_command_explains_why_it_waits_for_the_server() -> None:
    with CorralServer(CONFIG) as server:
        server.corral('create', '/a', 'value')
        with blocked_history(server, '/a'):
            command = subprocess.Popen(
                [CORRAL, '--servers', server.hosts, 'log', '/a'], text=True,
                stdout=subprocess.PIPE, stderr=subprocess.PIPE)
            assert command.stderr is not None
            notice = command.stderr.readline()
        output = command.communicate(timeout=60)[0]
        equal((command.returncode, output.split()[2:4]),
              (0, ['created', '/a']))
        assert notice.startswith('corral: waiting for the server: '), notice


if __name__ == '__main__':
    named_tests.main(globals())
