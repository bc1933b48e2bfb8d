#!/usr/bin/env python3
"""Tests the reports and the offline commands with hierarchical quorums."""

from harness import named_tests
from harness.checks import wait_for
from harness.ensemble import NO_RESTART_WAIT, Ensemble, NamedPorts
from harness.processes import capture
from harness.programs import CORRALD

# A quorum needs both groups. A group's ID may exceed the number of servers.
GROUPS = 'group.1=1:2:3\ngroup.200=4:5\n'


def grouped_ensemble() -> Ensemble:
    return NamedPorts(servers=5, config=GROUPS + NO_RESTART_WAIT +
                      'preAllocSize=256\n').running()


def test_the_groups_are_reported_after_a_membership_change() -> None:
    with grouped_ensemble() as ensemble:
        leader = ensemble.leader()
        leader.make_membership_dynamic()
        leader.wait_log('event=members_written')
        for word in 'conf', 'hlth':
            assert GROUPS in leader.word(word), word


def test_a_majority_without_a_quorum_can_be_recovered() -> None:
    with grouped_ensemble() as ensemble:
        one, two, three, four, five = ensemble.servers
        one.make_membership_dynamic()
        for member in ensemble.servers:
            member.wait_log('event=members_written')
        for member in four, five:
            member.kill()
        for member in one, two, three:
            wait_for(lambda: 'no_quorum' in member.word('hlth'), 'no quorum')
        newest = max(one, two, three, key=lambda member: int(
            member.word('hlth').split('data_zxid')[1].split()[0], 16))
        newest.stop()
        capture([CORRALD, '--new-ensemble', '--yes', newest.config_path],
                status=0)
        newest.start()
        # The other two quarantine their data and rejoin.
        for member in one, two, three:
            member.wait_serving()


def test_a_quarantine_must_leave_a_quorum_of_groups() -> None:
    with grouped_ensemble() as ensemble:
        one, five = ensemble.servers[0], ensemble.servers[4]
        five.stop()
        assert 'no quorum without this server' in capture(
            [CORRALD, '--quarantine', five.config_path], status=1).stderr
        five.start()
        ensemble.wait_serving()
        one.stop()
        assert 'warning' not in capture(
            [CORRALD, '--quarantine', one.config_path], status=0).stderr


if __name__ == '__main__':
    named_tests.main(globals())
