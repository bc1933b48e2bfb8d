#!/usr/bin/env python3
"""Tests that a lock stays exclusive after the sequence numbers of its path
have overflowed on Apache ZooKeeper."""

import subprocess
import tempfile

from harness import apache_server, jvm, named_tests
from harness.checks import equal
from harness.java_clients import compiled
from harness.recipe_agent import Agent

LAYOUTS = 'kazoo', 'kazoo-only', 'curator'
OK, AMBIGUOUS = 'CORRAL_OK', 'CORRAL_DATA_INCONSISTENCY'


def check_exclusive(agent: Agent, layout: str) -> None:
    names = ['%s%d' % (layout, number) for number in range(8)]
    holder, *others = names
    for name in names:
        agent.new(name, 'lock', '/' + layout, layout)
    # An uncontended lock works before, during and after the overflow.
    for _ in range(6):
        agent.take(holder)
        agent.give(holder)
    agent.take(holder)
    agent.acquire(others[0])
    equal(agent.wait('acquired ' + others[0]), AMBIGUOUS)
    # Requests that overlap get negative numbers.
    agent.acquire_together(others)
    for name in others:
        equal(agent.wait('acquired ' + name), AMBIGUOUS)
    equal(agent.held(holder)[0], True)
    agent.give(holder)
    agent.take(others[0])


def test_lock_stays_exclusive_after_sequence_number_overflow() -> None:
    if not apache_server.available():
        raise named_tests.Skip('needs java and zookeeper.jar')
    with tempfile.TemporaryDirectory() as directory, subprocess.Popen(
            [*jvm.command(), '-Xmx128m', '-Dzookeeper.preAllocSize=64', '-cp',
             compiled('OverflowServer', apache_server.class_path()),
             'OverflowServer', directory, *('/' + name for name in LAYOUTS)],
            stdin=subprocess.PIPE, stdout=subprocess.PIPE,
            stderr=subprocess.DEVNULL, text=True) as server:
        assert server.stdout is not None
        port = next(line.split()[1] for line in server.stdout
                    if line.startswith('port '))
        with Agent('127.0.0.1:' + port, 30000) as agent:
            for layout in LAYOUTS:
                check_exclusive(agent, layout)


if __name__ == '__main__':
    named_tests.main(globals())
