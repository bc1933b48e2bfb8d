#!/usr/bin/python3
"""Tests that ClickHouse Keeper's write features are advertised only while
every server supports them, during a rolling upgrade from release 0.3.0 and
during a rollback.

    [LONG=yes] test_keeper_upgrade.py

With LONG=yes, the older servers run release 0.3.0. Otherwise, they run the
current release with peer protocol version 5."""

from typing import Any, List, Tuple

from harness import named_tests, releases, zkwire
from harness.checks import equal, wait_for
from harness.ensemble import NO_RESTART_WAIT, Ensemble, Member

OLD_CONFIG = 'peerProtocolVersion=5\n'
ALL_FEATURES = b'\xff\xea'
WITHOUT_WRITES = b'\xc5\xaa'
ROWS = 10001  # One more operation than a multi can have in release 0.3.0.


def select_release(member: Member, old: bool) -> None:
    member.config = OLD_CONFIG if old else ''
    member.binary = releases.program_if_long('0.3.0') if old else None


def restart(member: Member, old: bool) -> None:
    equal(member.stop(), 0)
    select_release(member, old)
    member.start()
    member.ensemble.wait_serving()


def make_leader(member: Member) -> None:
    if member.ensemble.leader() is not member:
        member.corral('leader', 'move', str(member.id))
        wait_for(lambda: member.ensemble.leader() is member,
                 '%r to lead' % member)
    member.ensemble.wait_serving()


def keeper_session(member: Member, flags: bytes) -> zkwire.Conn:
    conn = zkwire.open_session(member.address)
    reply = conn.must('getData', path='/keeper/feature_flags')
    equal(reply.body['data'], flags, member)
    return conn


def check_flags(e: Ensemble) -> None:
    new = [member for member in e.servers if member.config != OLD_CONFIG]
    flags = ALL_FEATURES if new == e.servers else WITHOUT_WRITES
    for member in new:
        keeper_session(member, flags).close()


def creates(parent: str, **fields: Any) -> List[Tuple[str, Any]]:
    return [('create', {'path': '%s/%d' % (parent, i), **fields})
            for i in range(ROWS)]


def check_replicated(e: Ensemble, path: str, children: int) -> None:
    for member in e.servers:
        with zkwire.open_session(member.address) as conn:
            names = conn.must('getChildren', path=path).body['names']
            equal(len(names), children, member)


def test_feature_flags_change_with_a_rolling_upgrade_and_rollback() -> None:
    with Ensemble(observers=1) as e:
        for member in e.servers:
            select_release(member, old=True)
        e.start().wait_serving()
        for member in e.servers:
            restart(member, old=False)
            check_flags(e)
        with keeper_session(e.observers[0], ALL_FEATURES) as conn:
            conn.must('createIfNotExists', path='/a')
            conn.must('multi', ops=creates('/a'))
            conn.must('removeRecursive', path='/a/0')
            conn.must('tryRemove', path='/a/0')
            # The leader's rejection also has more than 10,000 operations.
            results = conn.must('multi', ops=creates('/a')).body['results']
            equal((len(results), results[1][1]), (ROWS, zkwire.NODE_EXISTS))
        for member in e.servers:
            restart(member, old=True)
            check_flags(e)
        check_replicated(e, '/a', ROWS - 1)


def test_a_leader_of_an_older_release_disconnects_only_users_of_new_features(
) -> None:
    with Ensemble().running() as e:
        home, leader, old = e.servers
        make_leader(leader)
        with keeper_session(home, ALL_FEATURES) as affected:
            restart(old, old=True)
            # An older follower can apply the transactions.
            affected.must('createIfNotExists', path='/a')
            affected.must('createIfNotExists', path='/a/b')
            # The expanded ACLs make the transaction larger than any that
            # release 0.3.0 would propose.
            affected.must('auth', scheme='digest', auth='u' * 90 + ':secret')
            affected.must('multi', ops=creates('/a/b', acl=[(31, 'auth', '')]))
            check_replicated(e, '/a/b', ROWS)
            for path in '/a/b/0', '/a/b/1', '/a/b':
                affected.must('removeRecursive', path=path)
            check_replicated(e, '/a', 0)
            assert 'event=diverged' not in old.log_text()
            with keeper_session(home, WITHOUT_WRITES) as conn:
                make_leader(old)
                assert affected.at_end()
                home.wait_log('event=keeper_clients_closed connections=1 ')
                equal(conn.ask('tryRemove', path='/a').err,
                      zkwire.UNIMPLEMENTED)
                equal(conn.ask('multi', ops=creates('/b')).err,
                      zkwire.UNIMPLEMENTED)
                conn.must('create', path='/b')


def test_new_features_stay_off_while_a_server_of_an_older_release_is_stopped(
) -> None:
    with Ensemble(observers=1) as e:
        select_release(e.observers[0], old=True)
        e.start().wait_serving()
        e.observers[0].stop()
        follower = e.followers()[0]
        follower.stop()
        follower.start().wait_serving()
        keeper_session(follower, WITHOUT_WRITES).close()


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


def test_a_repeated_leader_move_succeeds_while_a_server_is_absent() -> None:
    """A successor that runs release 0.3.0 can drop the reply, and then rejects
    the repeated request until all servers have rejoined."""
    with Ensemble(config=NO_RESTART_WAIT) as e:
        for member in e.servers:
            select_release(member, True)
        leader = e.running().leader()
        absent, follower = e.followers()
        absent.stop()
        assert 'requires all remaining servers' in leader.corral(
            'leader', 'move', str(follower.id), status=1)
        leader.corral('leader', 'move', str(leader.id))


if __name__ == '__main__':
    named_tests.main(globals())
