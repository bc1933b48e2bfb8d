#!/usr/bin/env python3
"""Tests that ClickHouse Keeper's write features are advertised after a start
and after an election."""

from harness import named_tests, zkwire
from harness.checks import equal
from harness.ensemble import NO_RESTART_WAIT, Ensemble, Member

ALL_FEATURES = b'\xff\xea'


def keeper_session(member: Member, flags: bytes) -> zkwire.Conn:
    conn = zkwire.open_session(member.address)
    reply = conn.must('getData', path='/keeper/feature_flags')
    equal(reply.body['data'], flags, member)
    return conn


def check_flags(e: Ensemble) -> None:
    for member in e.servers:
        keeper_session(member, ALL_FEATURES).close()


def test_all_features_are_advertised_after_a_start_or_election() -> None:
    # A local session is opened without any message from the leader.
    config = NO_RESTART_WAIT + 'localSessionsEnabled=true'
    with Ensemble(config=config).running() as e:
        check_flags(e)
        for member in e.servers:
            member.kill()
        # The leader does not know the version of the third server.
        for member in e.servers[:2]:
            member.start()
        for member in e.servers[:2]:
            member.wait_serving()
            keeper_session(member, ALL_FEATURES).close()
        e.servers[2].start().wait_serving()
        check_flags(e)
        survivors = e.followers()
        e.leader().kill()
        e.leader()
        for member in survivors:
            member.wait_serving()
            keeper_session(member, ALL_FEATURES).close()


if __name__ == '__main__':
    named_tests.main(globals())
