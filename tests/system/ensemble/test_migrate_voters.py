#!/usr/bin/env python3
"""Tests that corral migrate finish stops a quorum of ZooKeeper's real voters,
whatever the migrateFrom lines say. Requires Debian's zookeeper package."""

import re
import shlex
import subprocess
import sys
from pathlib import Path
from typing import List

from harness import apache_server, named_tests, zkwire
from harness.checks import wait_for
from harness.corral_web import ask
from harness.ensemble import NamedPorts
from harness.migration import AUTH, LOGIN, WEIGHTS, Migration, without
from harness.processes import capture
from harness.programs import CORRAL

RECONFIG = """import sys
from kazoo.client import KazooClient
zk = KazooClient(sys.argv[1])
zk.start()
zk.reconfig(sys.argv[2] or None, sys.argv[3] or None, None)
zk.stop()
"""


def drop_line(m: Migration, server: int) -> None:
    for member in m.new.servers:
        member.config = re.sub(r'migrateFrom.server.%d=.*\n' % server, '',
                               member.config)


def test_only_an_administrator_controls_a_migration() -> None:
    apache_server.require()
    with Migration() as m:
        for member in m.new.servers:
            member.config = re.sub('administrators=.*\n', '', member.config)
        m.old.start().wait_serving()
        m.follow()
        m.write_pids()
        capture([CORRAL, 'migrate', 'status', m.pages], 0)
        for command in 'finish', 'abort':
            for auth in (), AUTH:
                said = capture([CORRAL, 'migrate', command, m.pages, *auth,
                                *m.by_shell()], 6).stderr
                assert "'administrators'" in said, said
        for login in 'ip', 'digest ' + LOGIN:
            assert ask(m.admin[1], '/commands/migrate_order', 'POST',
                       {'Authorization': login}, 'abort 1').status == 403
        assert all(member.mode() for member in m.old.servers)
        m.wait_following()


def test_weights_decide_which_servers_must_stop() -> None:
    apache_server.require()
    with Migration(WEIGHTS) as m:
        m.old.start().wait_serving()
        m.follow()
        m.refuses(m.by_shell(without(1)), 'server 1 on')
        m.refuses(m.by_bare_config(without(1)), 'server 1 on')
        assert 'Stopped 1 of 3' in m.finish(without(2, 3))
        m.check_takeover()


def test_voters_without_a_migrate_from_line_count() -> None:
    apache_server.require()
    with Migration() as m:
        m.old.start().wait_serving()
        first, second = (member.id for member in m.old.followers())
        drop_line(m, first)
        drop_line(m, second)
        m.follow()
        for options in m.by_shell(), m.by_bare_config(), ['--copies', 'none']:
            m.refuses(options, 'server %d on 127.0.0.1: this voter' % first,
                      'server %d on 127.0.0.1: this voter' % second)


def test_copies_that_differ_cancel_the_switchover() -> None:
    """One server copies another history with the same zxids."""
    apache_server.require()
    with Migration(args=['-Dzookeeper.digest.enabled=false']) as m:
        for members in m.new.servers[:1], m.new.servers:
            for member in m.new.servers + m.old.servers:
                member.kill()
            for member in m.old.servers:
                member.wipe()
                member.start()
            m.old.wait_serving()
            with zkwire.open_session(m.old.leader().address) as conn:
                conn.must('create', path='/a', data=b'%d' % len(members))
                conn.must('closeSession')
            for member in members:
                member.start()
            m.wait_following(members)
        m.write_pids()
        done = m.corral('finish', *m.by_shell())
        assert done.returncode == 1 and 'different copies' in done.stdout and \
            'ZooKeeper servers were restarted' in done.stdout, done.stdout
        assert not any(member.mode() for member in m.new.servers)


def reconfig(m: Migration, joining: str = '', leaving: str = '') -> List[str]:
    return [sys.executable, '-c', RECONFIG, m.old.leader().hosts, joining,
            leaving]


def test_reconfigurations_before_and_during_the_switchover_count() -> None:
    apache_server.require()
    old = NamedPorts(3, 1, kind='apache', heap='128m',
                     config='tickTime=500\nreconfigEnabled=true\nskipACL=yes')
    with Migration(old=old) as m:
        m.old.start().wait_serving()
        m.follow()
        leader, fourth = m.old.leader(), m.old.observers[0]
        first, second = m.old.followers()
        m.refuses(m.by_shell(without(first.id, second.id)))

        # The migrateFrom line still describes this server as an observer.
        line = 'server.4=127.0.0.1:%d:%d:participant;%s' % (
            fourth.quorum_port, fourth.election_port, fourth.hosts)
        subprocess.run(reconfig(m, line), check=True, timeout=60)
        fourth.wait_until(lambda: fourth.mode() == 'follower', 'its vote', 60)
        m.wait_following()
        m.refuses(m.by_bare_config(without(second.id, 4)), 'server 4 on')
        done = m.corral('abort', *m.by_shell(without(4)))
        assert done.returncode == 1 and 'server 4 on' in done.stdout, \
            done.stdout
        m.wait_following()

        # The leader's stop command first removes the other two servers that
        # are being stopped. Only the transaction logs reveal this change.
        options = m.by_bare_config(without(second.id))
        options[options.index('--stop') + 1] = (
            'cd %s; if [ {id} = %d ]; then %s; touch ready; fi; '
            'until [ -e ready ]; do sleep 0.05; done; kill $(cat {id}/pid)' % (
                m.old.directory, leader.id,
                shlex.join(reconfig(m, leaving='%d,4' % first.id))))
        for member in m.old.servers:
            Path(member.directory, 'wanted').unlink(True)
        done = m.corral('finish', *options)
        assert done.returncode == 1, done.stdout
        assert "quorum of ZooKeeper's current configuration" in done.stdout, \
            done.stdout
        for member in leader, first, fourth:
            assert Path(member.directory, 'wanted').exists()
            assert int(Path(member.data_dir, 'myid').read_text()) == member.id
        assert not any(m.state(one).get('serving') for one in m.new.servers)


def test_a_line_with_the_wrong_address_does_not_count() -> None:
    """The line of one voter names a machine on which nothing runs."""
    apache_server.require()
    with Migration() as m:
        m.old.start().wait_serving()
        moved, unreachable = m.old.followers()
        for member in m.new.servers:
            member.config = member.config.replace(
                ':%d:' % moved.election_port, ':%d:' % m.new.ports.take())
        m.follow()
        m.write_pids()
        options = m.by_shell(without(unreachable.id))
        stop = options.index('--stop') + 1
        options[stop] = '[ {id} = %d ] || { %s; }' % (moved.id, options[stop])
        done = m.corral('finish', *options)
        assert done.returncode == 1, done.stdout
        assert 'is running on 127.0.0.1:%d' % moved.election_port in \
            done.stdout, done.stdout
        assert not any(m.state(one).get('serving') for one in m.new.servers)


def test_an_outdated_machine_does_not_count_for_an_unreachable_voter() -> None:
    """A voter has moved. Its line names the old machine, and its new address
    does not accept connections."""
    apache_server.require()
    with Migration() as m:
        m.old.start().wait_serving()
        moved, unreachable = m.old.followers()
        moved.kill()
        with zkwire.open_session(m.old.leader().address) as conn:
            conn.must('create', path='/later')
        for member in m.new.servers:
            member.config = member.config.replace(
                ':%d:' % moved.election_port, ':%d:' % m.new.ports.take())
        m.follow()
        for member in m.old.leader(), unreachable:
            Path(member.directory, 'pid').write_text(str(member.pid))
        options = m.by_shell(without(unreachable.id))
        stop = options.index('--stop') + 1
        options[stop] = '[ {id} = %d ] || { %s; }' % (moved.id, options[stop])
        done = m.corral('finish', *options)
        assert done.returncode == 1 and 'data is outdated' in done.stdout, \
            done.stdout
        assert not any(m.state(one).get('serving') for one in m.new.servers)


def test_voters_from_a_lost_leader_are_not_trusted() -> None:
    """ZooKeeper could have added voters since Corral lost its leader."""
    apache_server.require()
    with Migration() as m:
        m.old.start().wait_serving()
        m.follow()
        for member in m.old.servers:
            member.kill()
        wait_for(lambda: all(m.state(one)['stage'] == 'looking'
                             for one in m.new.servers), 'the loss')
        done = capture([CORRAL, 'migrate', 'finish', m.pages, *AUTH], 1,
                       merge=True, input='')
        assert "cannot determine ZooKeeper's voters" in done.stdout, \
            done.stdout
        m.finish_by_hand('--zoo-cfg', m.old.directory + '/{id}/zoo.cfg')
        m.check_takeover()


if __name__ == '__main__':
    named_tests.main(globals())
