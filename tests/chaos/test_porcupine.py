#!/usr/bin/env python3
"""Checks that Porcupine, with our model, rejects wrong histories."""

import contextlib
import os
import sys
import tempfile
from typing import Any, List, Optional, Tuple

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path[:0] = [HERE, os.path.join(HERE, '..'),
                os.path.join(HERE, '../mutants')]
import cluster as clusters  # noqa: E402
import history  # noqa: E402
import mutant  # noqa: E402
import porcupine  # noqa: E402
import workload  # noqa: E402
from harness import named_tests  # noqa: E402
from harness.checks import equal, wait_for  # noqa: E402
from harness.programs import BUILD  # noqa: E402
from harness.seeds import SEED  # noqa: E402

HALF_IS_A_QUORUM = 7  # a patch in tests/mutants
BAD_VERSION, SESSION_EXPIRED = -103, -112

# The time, the operation, its arguments, its status and its result.
Row = Tuple[int, str, List[Any], Optional[int], Any]
CREATE: Row = 0, 'create2', ['first', 0], 0, ['', 1]


def write(at: int, value: str, version: int, expected: int = -1) -> Row:
    return at, 'setData', [value, expected], 0, [version, 1]


def failed(at: int, value: str, status: Optional[int] = None,
           expected: int = -1) -> Row:
    return at, 'setData', [value, expected], status, None


def read(at: int, value: str, version: int) -> Row:
    return at, 'getData', ['synced'], 0, [value, version, 1, 1]


UNANSWERED = [failed(1, str(i)) for i in range(100)]


def check(timeout_s: float, **registers: List[Row]) -> List[str]:
    """Returns the violations. Rows with the same time are concurrent."""
    with tempfile.TemporaryDirectory() as directory:
        writer = history.Writer(directory + '/history-0.jsonl', 0)
        for name, rows in registers.items():
            for at, op, *rest in CREATE, *rows:
                writer.row(2 * at, 2 * at + 1, '', 1, 1, op, '/c/reg/' + name,
                           *rest)
        writer.end()
        return porcupine.check(directory, timeout_s)[0]


def check_failover(build: str, voters: int) -> List[str]:
    """Runs the chaos workload while a follower misses writes, and restarts it
    after the leader has crashed. Returns the violations."""
    def work() -> None:
        goal = load.counts().get('ops', 0) + 1500
        wait_for(lambda: load.counts().get('ops', 0) > goal, 'requests', 60)

    with contextlib.ExitStack() as stack:
        directory = stack.enter_context(tempfile.TemporaryDirectory())
        cluster = clusters.Cluster(voters, 0, directory, SEED)
        stack.callback(cluster.close)
        for node in cluster.nodes:
            node.member.binary = os.path.join(build, 'corrald')
        cluster.start()
        load = workload.start(cluster.hosts, directory + '/histories', SEED)
        stack.callback(load.stop)
        work()
        leader = cluster.ensemble.leader()
        follower = next(s for s in cluster.ensemble.servers if s is not leader)
        follower.kill()
        work()
        leader.kill()
        follower.start()
        follower.wait_serving()
        work()
        assert load.stop(), load.log_text()
        violations, _ = porcupine.check(load.directory)
    return violations


def test_correct_histories_are_accepted() -> None:
    equal(check(
        60, concurrent=[write(1, 'a', 2), write(1, 'b', 1), read(1, 'b', 1)],
        plain_read=[write(1, 'a', 1), (2, 'getData', [], 0, ['first', 0])],
        applied_late=[failed(1, 'a'), write(2, 'b', 1), read(3, 'a', 2)],
        never_applied=[failed(1, 'a', expected=0), write(2, 'b', 1, 0)],
        conflict=[failed(1, 'a'), failed(2, 'b', BAD_VERSION, 0)],
        half_applied=[*UNANSWERED, read(2, '7', 50), write(3, 'a', 51)]), [])


def test_wrong_histories_are_rejected() -> None:
    wrong = dict(
        stale_read=[write(1, 'a', 1), read(2, 'first', 0)],
        wrong_value=[write(1, 'a', 1), read(2, 'b', 1)],
        lost_write=[write(1, 'a', 1), write(2, 'b', 1)],
        reordered=[write(1, 'a', 2), write(2, 'b', 1)],
        created_twice=[CREATE],
        ignored_version=[write(1, 'a', 1, expected=5)],
        false_conflict=[failed(1, 'a', BAD_VERSION, 0)],
        applied_early=[read(1, 'a', 1), failed(2, 'a')],
        applied_despite_error=[failed(1, 'a', SESSION_EXPIRED),
                               read(2, 'a', 1)],
        applied_twice=[*UNANSWERED, write(2, 'a', 102)])
    equal(check(60, **wrong),
          ['Porcupine: /c/reg/%s %s' % (name, porcupine.ILLEGAL)
           for name in sorted(wrong)])


def test_a_timeout_is_a_violation() -> None:
    """Porcupine must try every subset of the concurrent reads."""
    equal(check(0.1, hard=[read(1, 'first', 0)] * 60 + [read(2, 'a', 1)]),
          ['Porcupine: /c/reg/hard ' + porcupine.UNDECIDED])


def test_an_empty_history_is_a_violation() -> None:
    equal(len(check(60)), 1)


def test_a_failover_is_accepted() -> None:
    equal(check_failover(BUILD, 3), [])


def test_a_server_with_a_deliberate_bug_is_rejected() -> None:
    with mutant.built(BUILD, HALF_IS_A_QUORUM, ['corrald'],
                      prefix='porcupine') as build:
        violations = check_failover(build, 2)
    print(*violations, sep='\n')
    assert any(line.endswith(porcupine.ILLEGAL) for line in violations)


if __name__ == '__main__':
    named_tests.main(globals())
