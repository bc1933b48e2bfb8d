#!/usr/bin/python3
"""Tests the reports and the offline commands with hierarchical quorums."""

from harness import named_tests
from harness.ensemble import NO_RESTART_WAIT, Ensemble, NamedPorts

# A quorum needs both groups. A group's ID may exceed the number of servers.
GROUPS = 'group.1=1:2:3\ngroup.200=4:5\n'


def grouped_ensemble() -> Ensemble:
    return NamedPorts(servers=5, config=GROUPS + NO_RESTART_WAIT +
                      'preAllocSize=256\n').running()


def test_the_groups_are_reported_after_a_membership_change() -> None:
    with grouped_ensemble() as ensemble:
        leader = ensemble.leader()
        leader.corral('upgrade', 'finish')
        leader.wait_log('event=members_written')
        for word in 'conf', 'hlth':
            assert GROUPS in leader.word(word), word


if __name__ == '__main__':
    named_tests.main(globals())
