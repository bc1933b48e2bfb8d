#!/usr/bin/env python3
"""Tests that a removed server receives nothing more while it keeps running."""

import time
from pathlib import Path

from harness import named_tests
from harness.checks import wait_for
from harness.ensemble import Ensemble, Member, NamedPorts

SECRET = 'written-after-the-removal'


def has_secret(server: Member) -> bool:
    def contains_secret(path: Path) -> bool:
        try:
            return path.is_file() and SECRET.encode() in path.read_bytes()
        except FileNotFoundError:
            return False

    return any(map(contains_secret, Path(server.data_dir).rglob('*')))


def reports_removal(server: Member) -> bool:
    try:
        return 'wait_code\tremoved' in server.word('hlth')
    except ConnectionRefusedError:
        return False  # The server is still starting.


def expect_cut_off(member: Member, removed: Member, path: str) -> None:
    member.corral('create', path, SECRET)
    wait_for(lambda: reports_removal(removed), 'the status "removed"')
    time.sleep(1)
    assert has_secret(member) and not has_secret(removed)


def add(member: Member, server: Member, role: str = '') -> None:
    member.corral('server', 'add', '%d=%s:%d:%d%s;%d' % (
        server.id, server.host, server.quorum_port, server.election_port, role,
        server.port))


def check_removal(e: Ensemble, removed: Member, role: str = '') -> None:
    """Removes a running server, restarts it, and adds it again."""
    member = next(server for server in e.servers if server is not removed)
    removed.corral('server', 'remove', str(removed.id))
    expect_cut_off(member, removed, '/a')
    removed.stop()
    removed.start()
    # A later membership record does not release the earlier writes either.
    member.make_membership_dynamic()
    expect_cut_off(member, removed, '/b')
    add(member, removed, role)
    removed.wait_serving()
    assert SECRET in removed.corral('get', '/a')


def test_a_removed_follower_receives_nothing() -> None:
    with NamedPorts().running() as e:
        check_removal(e, e.followers()[0])


def test_a_removed_leader_receives_nothing() -> None:
    with NamedPorts().running() as e:
        check_removal(e, e.leader())


def test_one_of_two_voters_can_be_removed_and_added_again() -> None:
    with NamedPorts(servers=2).running() as e:
        check_removal(e, e.followers()[0])


def test_a_removed_observer_receives_nothing() -> None:
    with NamedPorts(servers=2, observers=1).running() as e:
        check_removal(e, e.servers[2], ':observer')


def test_an_observer_master_sends_nothing_to_a_removed_observer() -> None:
    with NamedPorts(servers=2, observers=1) as e:
        port = e.ports.take()
        for server in e.servers:
            server.config += 'observerMasterPort=%d\n' % port
            server.host = '127.0.0.%d' % (10 + server.id)
        leader, observer = e.running().leader(), e.servers[2]
        leader.corral('server', 'remove', '3')
        expect_cut_off(leader, observer, '/a')
        observer.stop()
        observer.start()
        expect_cut_off(leader, observer, '/b')
        add(leader, observer, ':observer')
        observer.wait_serving()
        assert SECRET in observer.corral('get', '/a')


def test_a_server_that_was_down_during_its_removal_receives_nothing() -> None:
    with NamedPorts().running() as e:
        leader, removed = e.leader(), e.followers()[0]
        leader.make_membership_dynamic()
        removed.stop()
        leader.corral('server', 'remove', str(removed.id))
        removed.start()
        wait_for(lambda: 'Server %d at 127.0.0.1 is not a member' % removed.id
                 in leader.corral('status'), 'the report')
        expect_cut_off(leader, removed, '/a')
        add(leader, removed)
        removed.wait_serving()
        assert SECRET in removed.corral('get', '/a')


def test_a_removed_server_does_not_enter_read_only_mode() -> None:
    """Read-only clients would otherwise never see another write."""
    with NamedPorts(servers=4, config='readonlymode.enabled=true') as e:
        leader = e.running().leader()
        running, stopped = e.followers()[:2]
        leader.corral('create', '/a')
        stopped.corral('sync', '/a')
        stopped.stop()
        leader.corral('server', 'remove', str(running.id), str(stopped.id))
        # Until it reaches the leader, the server cannot know of its removal.
        for server in e.servers:
            if server is not stopped:
                server.pause()
        stopped.start()
        wait_for(lambda: stopped.mode() == 'read-only', 'read-only mode')
        for server in e.servers:
            if server is not stopped:
                server.resume()
        for server in running, stopped:
            wait_for(lambda: reports_removal(server), 'the status "removed"')
        time.sleep(3)  # Read-only mode starts after 2 seconds.
        assert not running.mode() and not stopped.mode()


def test_reconfig_enabled_keeps_the_behavior_of_zookeeper() -> None:
    with NamedPorts(config='reconfigEnabled=true').running() as e:
        leader, removed = e.leader(), e.followers()[0]
        leader.corral('server', 'remove', str(removed.id))
        leader.corral('create', '/a', SECRET)
        wait_for(lambda: has_secret(removed), 'the write')


if __name__ == '__main__':
    named_tests.main(globals())
