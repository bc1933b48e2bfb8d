#!/usr/bin/env python3
"""Fails over from three voters to three observers in a standby region, and
checks what happens to the writes that the chosen observer does not have."""

import glob
import os
import re
from typing import List

from harness import named_tests, zkwire
from harness.checks import equal, wait_for
from harness.ensemble import Ensemble, Member
from harness.keep_going import keep_going
from harness.processes import capture
from harness.programs import CORRALD

ONE_VOTER = 'standaloneEnabled=false\n'


def write(server: Member, path: str, flags: int = 0) -> int:
    """Creates a znode, and returns its zxid."""
    with zkwire.open_session(server.address) as conn:
        return int(conn.must('create', path=path, flags=flags).zxid)


def names(server: Member, path: str = '/') -> List[str]:
    server.corral('sync')
    return [name for name in server.corral('ls', path).split()
            if name != 'zookeeper']


def stop_when_current(server: Member) -> None:
    server.corral('sync')
    server.stop()


def new_ensemble(server: Member, *words: str, status: int = 0,
                 answer: str = '') -> str:
    done = capture([CORRALD, '--new-ensemble', *words, server.config_path],
                   status=status, input=answer)
    return str(done.stdout + done.stderr)


def last_zxid(server: Member) -> int:
    """Reads the zxid from the prompt of --new-ensemble, and declines."""
    prompt = new_ensemble(server, status=1, answer='no\n')
    return int(re.findall(r'last write is zxid (\w+)', prompt)[0], 16)


def rejoin(server: Member) -> None:
    """Waits until a running server has joined the new ensemble."""
    server.wait_log('event=replaced ')
    server.wait_until(lambda: server.mode() == 'observer', 'an observer', 60)
    assert 'corruption in' not in server.log_text()
    assert glob.glob(os.path.join(server.data_dir, 'damaged.1', 'log.*'))


def test_failover_to_the_most_recent_observer_keeps_its_writes() -> None:
    with Ensemble(servers=3, observers=3).running() as e:
        four, five, six = standby = e.observers
        write(e.voters[0], '/early')
        stop_when_current(four)
        stop_when_current(six)
        write(e.voters[0], '/late')
        five.corral('sync')
        for voter in e.voters:
            voter.kill()
        # The server.N lines do not say on which port to query server 5.
        assert 'STILL RUNNING' in new_ensemble(four, '--yes', status=1)
        five.stop()

        equal(max(standby, key=last_zxid), five)
        message = new_ensemble(five, '--yes').partition('Done.')[2]
        observers, voters = message.split('former voters')
        assert 'standby' in observers, message
        assert 'corral server promote 4 6\n' in observers, message
        assert 'corral server promote 1 2 3\n' in voters, message
        five.start().wait_serving()
        for server in four, six:
            rejoin(server.start())
        five.corral('server', 'promote', '4', '6')
        keep_going(e)

        # The new ensemble has the data, and tolerates the loss of a server.
        five.kill()
        wait_for(lambda: {four.mode(), six.mode()} == {'leader', 'follower'},
                 'a leader in the standby region')
        write(four, '/after')
        equal(names(six), ['after', 'early', 'late'])


def test_writes_that_the_chosen_observer_lacks_are_lost() -> None:
    with Ensemble(servers=1, observers=2, config=ONE_VOTER).running() as e:
        primary, chosen, ahead = e.servers
        holder = zkwire.open_session(primary.address, timeout=40000)
        holder.must('create', path='/lock', flags=1)
        write(primary, '/queue')
        stop_when_current(chosen)
        holder.must('closeSession')
        primary.corral('set', '/queue', 'lost')
        primary.corral('subtree-acl', 'set', '/shop', 'ip:127.0.0.1:r')
        primary.corral('quota', 'set', '-N', '9', '/queue')
        lost = write(primary, '/queue/item-', flags=2)
        stop_when_current(ahead)
        primary.kill()
        assert last_zxid(chosen) < lost <= last_zxid(ahead)

        new_ensemble(chosen, '--yes')
        chosen.start().wait_serving()
        rejoin(ahead.start())
        for server in chosen, ahead:
            # The session whose closing was lost does not regain its lock.
            equal(names(server), ['queue'])
            equal(names(server, '/queue'), [])
            assert '/shop' not in server.corral('subtree-acl', 'list')
            assert '/queue' not in server.corral('quota', 'list')
        # Versions and sequence numbers are issued again, but zxids are not.
        with zkwire.open_session(chosen.address) as conn:
            conn.must('setData', path='/queue', data=b'new', version=0)
        assert write(chosen, '/queue/item-', flags=2) > lost
        equal(names(chosen, '/queue'), ['item-0000000000'])
        keep_going(e)


def test_the_keep_sessions_option_revives_a_session_whose_close_was_lost(
) -> None:
    with Ensemble(servers=1, observers=1, config=ONE_VOTER).running() as e:
        primary, standby = e.servers
        holder = zkwire.open_session(primary.address, timeout=40000)
        holder.must('create', path='/lock', flags=1)
        stop_when_current(standby)
        holder.must('closeSession')
        primary.kill()
        new_ensemble(standby, '--yes', '--keep-sessions')
        standby.start().wait_serving()
        equal(names(standby), ['lock'])
        keep_going(e)


def test_a_primary_region_that_kept_running_loses_its_writes_on_rejoining(
) -> None:
    """The regions take turns running, which has the effect of a partition."""
    with Ensemble(servers=3, observers=1).running() as e:
        standby = e.observers[0]
        stop_when_current(standby)
        for voter in e.voters:
            voter.stop()
        new_ensemble(standby, '--yes')
        standby.start().wait_serving()
        write(standby, '/standby')
        standby.pause()
        for voter in e.voters:
            voter.start()
        for voter in e.voters:
            voter.wait_serving()
        write(e.voters[0], '/primary')
        equal(names(e.voters[1]), ['primary'])

        standby.resume()
        for voter in e.voters:
            rejoin(voter)
        for server in e.servers:
            equal(names(server), ['standby'])
        keep_going(e)


def test_a_replaced_sole_voter_rejoins_although_it_may_bootstrap() -> None:
    with Ensemble(servers=1, observers=1, config=ONE_VOTER,
                  args=['--bootstrap']).running() as e:
        primary, standby = e.servers
        stop_when_current(standby)
        standby.args = []
        new_ensemble(standby, answer='yes\n')
        standby.start().wait_serving()
        write(standby, '/standby')
        rejoin(primary)
        equal(names(primary), ['standby'])
        equal(primary.log_text().count('event=replaced '), 1)
        keep_going(e)


def test_a_replaced_sole_voter_completes_an_interrupted_quarantine() -> None:
    with Ensemble(servers=1, observers=1, config=ONE_VOTER).running() as e:
        primary, standby = e.servers
        stop_when_current(standby)
        write(primary, '/replaced')
        primary.stop()
        new_ensemble(standby, '--yes')
        standby.start().wait_serving()
        write(standby, '/standby')
        # A file in place of the quarantine directory interrupts the rejoining.
        obstacle = os.path.join(primary.data_dir, 'damaged.1')
        open(obstacle, 'w').close()
        equal(primary.start().wait_exit(60), 1)
        os.unlink(obstacle)

        # No other server can tell the primary again that it was replaced.
        standby.stop()
        primary.start().wait_log('servers without data: 1')
        assert not primary.mode()
        standby.start()
        rejoin(primary)
        equal(names(primary), ['standby'])
        equal(primary.log_text().count('event=replaced '), 1)
        keep_going(e)


if __name__ == '__main__':
    named_tests.main(globals())
