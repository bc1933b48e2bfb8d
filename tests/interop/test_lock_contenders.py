#!/usr/bin/env python3
"""Runs many contenders for libcorral's default lock, mixed in turn with
Curator, kazoo and an earlier release of libcorral. Each holder checks that it
is alone and that the fencing tokens increase, and every contender must finish.

    [LONG=yes] test_lock_contenders.py

LONG=yes runs 100 contenders of the current library instead of 4, and also uses
Apache ZooKeeper and the libcorral of the baseline release."""

import contextlib
import os
import tempfile
import threading
from typing import Any, Iterator, List, Optional

from harness import SOURCE, apache_server, named_tests, releases
from harness.checks import equal
from harness.claim_servers import (PATIENT_MS, Contest, Server,
                                   each_server_if_long)
from harness.java_clients import CURATOR_JARS, curator_agent
from harness.padding import pad
from harness.processes import capture
from harness.recipe_agent import Agent, Call

# The contenders of each side, and the acquisitions of each contender.
OURS, THEIRS, TIMES = (100, 30, 4) if os.environ.get('LONG') else (4, 2, 8)
PER_SESSION = OURS // 10 or 2
DEADLINE_S = 300


@named_tests.shared
def released_agent() -> Iterator[str]:
    """Builds the agent against the earlier release, and returns its path."""
    source = releases.tree(releases.BASELINE, 'libcorral.la')
    library = os.path.join(source, '.libs', 'libcorral.so')
    with tempfile.TemporaryDirectory() as directory:
        program = os.path.join(directory, 'client-recipes')
        agent = os.path.join(SOURCE, 'tests', 'client', 'test_recipes')
        capture(['cc', '-o', program, '-I', os.path.join(source, 'client-lib'),
                 '-iquote', SOURCE, agent + '.c', agent + '_locks.c',
                 library, '-Wl,-rpath,' + os.path.dirname(library), '-levent',
                 '-lpthread'], 0, timeout=120)
        yield program


class Round(Contest):
    """A contest that starts once every contender has joined the queue."""

    def __init__(self, s: Server, stack: contextlib.ExitStack) -> None:
        super().__init__(s)
        self.stack = stack
        self.calls: List[Call] = []
        self.threads: List[threading.Thread] = []

    def add(self, agent: Agent, name: str, layout: str) -> None:
        agent.new(name, 'lock', self.path, layout)
        self.calls.append(self.start(agent, name, TIMES))

    def add_libcorral(self, count: int, layout: str = 'kazoo',
                      command: Optional[List[str]] = None) -> None:
        for number in range(count):
            if number % PER_SESSION == 0:
                agent = self.stack.enter_context(self.s.agent(command=command))
            self.add(agent, 'c%d' % number, layout)

    def wait(self) -> None:
        for call in self.calls:
            call.ok(DEADLINE_S)
        for thread in self.threads:
            thread.join(DEADLINE_S)
            assert not thread.is_alive(), 'a kazoo contender is stuck'
        equal(self.errors, [], 'errors of kazoo')
        equal(int(self.s.zk.get(self.counter)[0].split()[0]),
              (OURS + THEIRS) * TIMES, 'acquisitions')


def contend(s: Server, add_theirs: Any) -> None:
    """Runs a second round in a padded queue, so that even a few contenders use
    shared names and handovers."""
    for padded in False, True:
        with contextlib.ExitStack() as stack:
            contest = Round(s, stack)
            if padded:
                pad(s.zk, contest.path)
            padding = len(s.children(contest.path))
            gate = stack.enter_context(s.agent())
            gate.new('gate', path=contest.path)
            gate.take('gate')
            contest.add_libcorral(OURS // 2)
            add_theirs(contest)
            contest.add_libcorral(OURS // 2)
            s.wait_children(contest.path, padding + 1 + OURS + THEIRS)
            gate.give('gate')
            contest.wait()
            equal(len(s.children(contest.path)), padding, 'remaining znodes')


@each_server_if_long
def test_lock_is_exclusive_with_curator_contenders(s: Server) -> None:
    def add_curator(contest: Round) -> None:
        for number in range(THEIRS):
            contest.add(java, 'c%d-%d' % (s.paths, number), 'curator')

    if not apache_server.available() or not os.path.exists(CURATOR_JARS[2]):
        raise named_tests.Skip('needs java and libcurator-recipes-java')
    with curator_agent(s.hosts) as java:
        contend(s, add_curator)


@each_server_if_long
def test_lock_is_exclusive_with_kazoo_contenders(s: Server) -> None:
    def add_kazoo(contest: Round) -> None:
        contest.threads += [
            contest.kazoo_thread(lambda zk: zk.Lock(contest.path), 'lock',
                                 TIMES) for _ in range(THEIRS)]

    contend(s, add_kazoo)


@each_server_if_long
def test_lock_is_exclusive_with_an_earlier_libcorral(s: Server) -> None:
    def add_released(contest: Round) -> None:
        contest.add_libcorral(THEIRS, command=[
            released_agent(), s.hosts, str(PATIENT_MS)])

    named_tests.require_long()
    contend(s, add_released)


if __name__ == '__main__':
    named_tests.main(globals())
