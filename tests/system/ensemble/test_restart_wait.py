#!/usr/bin/env python3
"""An election that depends on a restarted voter waits for absent voters."""

import os
import shutil
import signal

from harness import named_tests
from harness.checks import equal, wait_for
from harness.ensemble import Ensemble, Growing, Member
from harness.processes import capture
from harness.programs import CORRAL

CONFIG = 'diskReserve=0\npreAllocSize=1024\n'
UNLIMITED = CONFIG + 'restartWaitMs=-1\n'
WAITING = 'waiting for the absent voters'
EXPIRED = 'level=warn event=restart_wait_expired'


def status(member: Member) -> str:
    """Returns the output of corral status, without its line breaks."""
    output = capture([CORRAL, '-s', member.hosts, 'status']).stdout
    return ' '.join(output.split())


def copy_disk(member: Member) -> None:
    """Stops the server, copies its data directory and starts it again."""
    member.stop()
    shutil.copytree(member.data_dir, member.data_dir + '.copy')
    member.start().wait_serving()


def revert_disk(member: Member) -> None:
    """Restores the copy that copy_disk() made. The server must be stopped."""
    shutil.rmtree(member.data_dir)
    os.rename(member.data_dir + '.copy', member.data_dir)


def revert_after_removing_server_3(ensemble: Growing) -> None:
    """Replaces server 3 with server 4, or only removes it if there is no
    server 4. Then restarts the voters, with server 2's disk reverted to the
    time before the change. Server 3 stays off."""
    one, two, three, *added = ensemble.servers
    for member in ensemble.servers:
        member.start()
    one.wait_serving()
    one.corral('server', 'add', *map(ensemble.line, (one, two, three)))
    copy_disk(two)
    for member in added:
        one.corral('server', 'add', ensemble.line(member))
    one.corral('server', 'remove', '3')
    one.corral('create', '/a', 'acknowledged')
    for member in ensemble.servers:
        member.kill()
    revert_disk(two)
    for member in one, two, *added:
        member.start()


def test_a_voter_with_a_reverted_disk_waits_for_the_voter_with_newer_data(
) -> None:
    with Ensemble(config=UNLIMITED).running() as ensemble:
        intact, reverted, lagging = ensemble.servers
        copy_disk(reverted)
        ensemble.wait_serving()
        lagging.stop()
        intact.corral('create', '/a', 'acknowledged')
        intact.kill()
        reverted.kill()
        revert_disk(reverted)
        reverted.start()
        lagging.start()
        reason = '(restartWaitMs); time left: unlimited; absent voters: 1'
        lagging.wait_log(reason)
        report = status(reverted)
        assert reason in report and 'set restartWaitMs=0' in report, report
        assert 'can then lose acknowledged writes' in report, report
        intact.start()
        ensemble.wait_serving()
        equal(lagging.corral('get', '/a').strip(), 'acknowledged')


def test_a_reverted_voter_does_not_wait_for_a_replaced_voter() -> None:
    with Growing(servers=4, config=UNLIMITED) as ensemble:
        revert_after_removing_server_3(ensemble)
        reverted = ensemble.servers[1]
        reverted.wait_serving()
        equal(reverted.corral('get', '/a').strip(), 'acknowledged')


def test_one_of_two_voters_rejoins_with_a_limited_wait() -> None:
    """Follows the advice in docs/known-issues.md."""
    with Growing(servers=3, config=UNLIMITED) as ensemble:
        revert_after_removing_server_3(ensemble)
        reverted = ensemble.servers[1]
        reason = 'time left: unlimited; absent voters: 3'
        wait_for(lambda: reason in status(reverted), reason, 60)
        reverted.stop()
        reverted.config += 'restartWaitMs=1000\n'
        reverted.start().wait_serving()
        equal(reverted.corral('get', '/a').strip(), 'acknowledged')


def test_the_wait_for_absent_voters_expires_after_init_limit() -> None:
    config = CONFIG + 'tickTime=1000\ninitLimit=5\n'
    with Ensemble(config=config).running() as ensemble:
        for member in ensemble.servers:
            member.kill()
        one, two, _ = ensemble.servers
        one.start()
        two.start()
        one.wait_serving()
        assert WAITING in one.log_text() + two.log_text()
        wait_for(lambda: EXPIRED in one.log_text() + two.log_text(), EXPIRED,
                 20)


def test_a_restart_with_one_voter_down_does_not_wait() -> None:
    """The wait is unlimited, so an election that waited would never end."""
    with Ensemble(config=UNLIMITED).running() as ensemble:
        ensemble.followers()[0].kill()
        for number in signal.SIGTERM, signal.SIGKILL:
            for leads in True, False:
                leader = ensemble.leader()
                follower, = wait_for(ensemble.followers, 'a follower', 20)
                leader.corral('set', '/', 'written by both voters')
                member, other = ((leader, follower) if leads else
                                 (follower, leader))
                if number == signal.SIGKILL:
                    # An unread keepalive would turn the close into a reset,
                    # which does not prove that the process has exited.
                    other.pause()
                    member.info()
                    member.kill()
                    other.resume()
                else:
                    member.signal(number)
                member.start().wait_serving()
        assert not any(EXPIRED in m.log_text() for m in ensemble.servers)


if __name__ == '__main__':
    named_tests.main(globals())
