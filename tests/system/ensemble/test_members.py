#!/usr/bin/env python3
"""Tests membership changes on running servers, through `corral member` and
through ZooKeeper's reconfig. No write is lost, no session expires, and no
server has to restart.

    test_members.py"""

import glob
import logging
import os
import re
import subprocess
import sys
import threading
import unittest
from pathlib import Path
from typing import List, Optional
from unittest import mock

from kazoo import exceptions
from kazoo.client import KazooClient
from kazoo.retry import KazooRetry

from harness import apache_server, jvm, named_tests
from harness.background import Background
from harness.checks import equal, wait_for
from harness.ensemble import Ensemble, Growing, Member, NamedPorts
from harness.fenced import SUPER, hashed
from harness.kazoo_client import Kazoo, despite_connection_loss
from harness.processes import capture
from harness.programs import CORRAL
from harness.server_process import listens

logging.getLogger('kazoo').setLevel(logging.CRITICAL)


class Writer(Background):
    """Increments a counter in a single session, which must not expire."""

    def __init__(self, hosts: str) -> None:
        self.zk = Kazoo(hosts, timeout=20, connection_retry=KazooRetry(
            max_tries=-1, delay=0.01, max_delay=0.1))
        self.session = self.zk.client_id[0]
        self.zk.create('/here', ephemeral=True)
        self.zk.create('/count', b'0')
        super().__init__(self.write, 0.002)

    def write(self) -> None:
        despite_connection_loss(self.zk.set, '/count',
                                b'%d' % (self.count + 1))

    def end(self) -> None:
        self.stop()
        assert self.zk.client_id[0] == self.session
        assert self.zk.exists('/here')
        equal(int(self.zk.get('/count')[0]), self.count)
        self.zk.disconnect()


def modes(e: Growing) -> List[Optional[str]]:
    return [m.mode() for m in e.servers]


def one_to_three_and_back(e: Growing) -> None:
    one, two, three, four = e.servers
    one.start()
    one.wait_serving()
    # A standalone server needs no myid file.
    os.unlink(os.path.join(one.data_dir, 'myid'))
    writer = Writer(','.join(m.hosts for m in e.servers))
    assert 'its own address' in one.corral(
        'server', 'add', e.line(two), status=1)
    two.start()
    three.start()
    two.wait_log('not a member yet')
    one.corral('server', 'add', e.line(one), e.line(two), e.line(three))
    assert sorted(map(str, modes(e)[:3])) == ['follower', 'follower', 'leader']
    writer.wait_progress()
    assert 'server.3=' in one.corral('config')

    # The server restarts from the configuration files that it wrote itself.
    one.stop()
    with mock.patch.object(one, 'write_files'):
        one.start()
    one.wait_serving()
    writer.wait_progress()

    # The leader is removed, and logs its removal.
    two.corral('server', 'remove', '1')
    wait_for(lambda: 'leader' in modes(e)[1:3], 'another leader')
    writer.wait_progress()
    assert one.mode() is None, one.mode()
    one.wait_log('this server was removed from the ensemble')
    one.stop()
    links = one.log_text().count('event=peer_up')
    one.start()  # The server starts although it is no longer a member.
    wait_for(lambda: one.log_text().count('event=peer_up') > links, 'links')
    one.stop()

    # A new machine with the same server ID replaces the removed server.
    e.alone = False
    one.wipe()
    one.start()
    two.corral('server', 'add', e.line(one))
    writer.wait_progress()

    # A replacement can also have a different address, regardless of which
    # server opens the connection.
    for member in (one, three):
        member.stop()
        member.wipe()
        member.quorum_port = e.ports.take()
        member.election_port = e.ports.take()
        member.start()
        # On the same host, the new server may already listen on the old ports.
        two.corral('server', 'replace', '--force', e.line(member))
        wait_for(lambda: member.mode() == 'follower', 'it to follow')
    writer.wait_progress()

    # Leadership moves to the requested server.
    for member in (one, two):
        two.corral('leader', 'move', str(member.id))
        wait_for(lambda: member.mode() == 'leader', 'it to lead')
    writer.wait_progress()

    # An observer is added, promoted and demoted.
    four.start()
    four.wait_log('not a member yet')
    # The status covers both the ensemble and this server.
    told = four.corral('status', status=1)
    assert 'not a member yet: waiting to be added' in told, told
    assert 'leader' in told and "with 'corral server add'" in told, told
    one.corral('server', 'add', e.line(four, ':observer'))
    wait_for(lambda: four.mode() == 'observer', 'an observer')
    assert 'not a voter' in one.corral('leader', 'move', '4', status=1)
    one.corral('server', 'promote', '4')
    wait_for(lambda: four.mode() == 'follower', 'a voter')
    one.corral('server', 'demote', '4')
    wait_for(lambda: four.mode() == 'observer', 'an observer')

    # The membership that is stored with the data takes precedence over
    # zoo.cfg, even after all servers restart.
    for member in e.servers:
        member.stop()
    for member in e.servers:
        member.start()
    writer.wait_progress()
    assert 'no voter would remain' in one.corral(
        'server', 'remove', '1', '2', '3', '4', status=1)
    one.corral('leader', 'move', '1')
    wait_for(lambda: one.mode() == 'leader', 'it to lead')
    # This also removes the server that receives the command.
    two.corral('server', 'remove', '4', '2')
    assert 'server 3 was removed' in one.corral('server', 'remove', '3')
    wait_for(lambda: one.mode() == 'standalone', 'one that is alone')
    assert 'server 33 is not in the ensemble' in one.corral(
        'server', 'remove', '33')
    writer.wait_progress()
    writer.end()


def code_of(zk: KazooClient, **change: object) -> str:
    try:
        zk.reconfig(**dict({'joining': None, 'leaving': None,
                            'new_members': None}, **change))
        return ''
    except exceptions.ZookeeperError as e:
        return type(e).__name__


def kazoos_own(hosts: str) -> None:
    """Runs kazoo's own reconfig tests."""
    from kazoo.tests.test_client import TestReconfig

    class Own(TestReconfig):  # type: ignore[misc]
        def setUp(self) -> None:
            self.clients: List[KazooClient] = []
            self.client = self._get_client()
            self.client.start(20)

        def _get_client(self, **options: object) -> KazooClient:
            self.clients.append(KazooClient(hosts, **options))
            return self.clients[-1]

        def tearDown(self) -> None:
            for client in self.clients:
                client.stop()
                client.close()

        @classmethod
        def tearDownClass(cls) -> None:
            """Leaves the servers running, because kazoo did not start them."""

    suite = unittest.defaultTestLoader.loadTestsFromTestCase(Own)
    result = unittest.TextTestRunner(stream=sys.stdout).run(suite)
    assert result.wasSuccessful() and result.testsRun == 3, result


def zkcli(hosts: str) -> None:
    """Tests Java's ZooKeeperAdmin through zkCli."""
    if not apache_server.available():
        return
    done = capture(
        [*jvm.command(), '-cp', apache_server.class_path(),
         'org.apache.zookeeper.ZooKeeperMain', '-server', hosts],
        input='addauth digest super:test\nreconfig -remove 3\nconfig\nquit\n',
        timeout=120)
    assert 'Committed new configuration' in done.stdout, done
    assert 'server.3=' not in done.stdout.rpartition('Committed')[2], done


def test_reconfig_is_compatible_with_zookeeper() -> None:
    """Errors have the same codes and the same precedence as in ZooKeeper."""
    with Ensemble(servers=3, config='reconfigEnabled=true\n'
                  'DigestAuthenticationProvider.superDigest=%s\n' %
                  hashed(SUPER)).running() as e:
        first_change(e)
        kazoos_own(e.hosts)
        anybody, admin = Kazoo(e.hosts), Kazoo(e.hosts, SUPER)
        ports = [e.ports.take() for _ in range(3)]
        joining = 'server.100=127.0.0.1:%d:%d:observer;0.0.0.0:%d' % (
            ports[0], ports[1], ports[2])
        seen = threading.Event()
        data, _ = anybody.get('/zookeeper/config', lambda event: seen.set())
        version = int(data.rsplit(b'=', 1)[1], 16)
        assert code_of(anybody, joining='some thing') == 'BadArgumentsError'
        assert code_of(anybody, joining='server.5=a:1:2') == \
            'BadArgumentsError'
        assert code_of(anybody, joining=joining, from_config=version + 1) == \
            'BadVersionError'
        assert code_of(anybody, leaving='1,2') == 'BadArgumentsError'
        assert code_of(anybody, joining=joining.replace(
            ':observer', ''), leaving='1,2') == 'NewConfigNoQuorumError'
        assert code_of(anybody, joining=joining) == 'NoAuthError'
        data, stat = admin.reconfig(joining=joining, leaving=None,
                                    new_members=None)
        assert joining.encode() in data.split(b'\n')
        assert stat.version == -1
        assert int(data.rsplit(b'=', 1)[1], 16) == stat.mzxid > version
        assert seen.wait(20)
        data, _ = admin.reconfig(joining=None, leaving='100',
                                 new_members=None)
        assert joining.encode() not in data
        whole = ','.join(line for line in data.decode().split('\n')
                         if line.startswith('server.'))
        zkcli(e.servers[0].hosts)
        data, _ = admin.reconfig(joining=None, leaving=None,
                                 new_members=whole)
        assert data.count(b'server.') == 3
        slips(e, whole)
        groups(e, admin, whole, joining.replace(':observer', ''))
        for zk in (anybody, admin):
            zk.stop()
            zk.close()


def test_a_malformed_client_address_is_rejected() -> None:
    """The server could not listen on such an address at its next start."""
    with NamedPorts(servers=3, config='reconfigEnabled=true\n'
                    'DigestAuthenticationProvider.superDigest=%s\n' %
                    hashed(SUPER)).running() as e:
        def corral(*words: str) -> subprocess.CompletedProcess[str]:
            return capture([CORRAL, '-s', e.hosts, '--auth',
                            'digest:super:test', *words])

        def line(member: Member, client_host: str) -> str:
            return 'server.%d=127.0.0.1:%d:%d;%s:%d' % (
                member.id, member.quorum_port, member.election_port,
                client_host, member.port)

        def expect_error(message: str, *words: str) -> None:
            done = corral(*words)
            assert done.returncode != 0 and message in done.stderr, done

        def restart_with_own_files(member: Member) -> None:
            member.stop()
            with mock.patch.object(member, 'write_files'):
                member.start().wait_serving()

        one, two, three = e.servers
        wrong = line(one, '[::1::1]')
        # The first change would commit the lines of the leader's zoo.cfg.
        config = Path(two.config_path)
        config.write_text(re.sub(r'server\.1=.*', wrong, config.read_text()))
        restart_with_own_files(two)
        e.wait_serving()
        equal(corral('leader', 'move', '2').returncode, 0)
        wait_for(lambda: 'zk_synced_followers\t2' in two.word('mntr'),
                 'server 2 to lead both followers')
        expect_error("leader's zoo.cfg", 'server', 'demote', '3')
        two.wait_log('server 1 contains an invalid client host')
        done = corral('server', 'add', line(one, '127.0.0.1'))
        assert done.returncode == 0, done

        whole = ','.join([wrong] + [line(m, '0.0.0.0') for m in (two, three)])
        for words in (('reconfig', '--add', wrong),
                      ('reconfig', '--members', whole),
                      ('server', 'add', wrong),
                      ('server', 'replace', wrong[len('server.'):])):
            expect_error('invalid client address', *words)
        restart_with_own_files(one)


def change(e: Ensemble, *words: str) -> subprocess.CompletedProcess[str]:
    return capture([CORRAL, '-s', e.hosts, '--auth', 'digest:super:test',
                    'server'] + list(words))


def first_change(e: Ensemble) -> None:
    """While a server is down, a change must leave a running quorum. The failed
    server can be removed, and added again on a new machine."""
    last = e.servers[-1]
    last.stop()
    done = change(e, 'demote', '--wait', '1s', '1')
    assert done.returncode != 0 and '--wait timed out' in done.stderr, done
    line = '%d=127.0.0.1:%d:%d;%d' % (
        last.id, last.quorum_port, last.election_port, last.port)
    for words in ('remove', str(last.id)), ('add', line):
        done = change(e, *words)
        assert done.returncode == 0, done
        if not last.alive():
            last.wipe()
            last.start()


def damaged_beside_a_fixed_zoo_cfg(e: Growing) -> None:
    """Corrupts the log of a server that has grown into an ensemble. Its
    zoo.cfg lists no other voter, and cannot be rewritten because the name of
    the temporary file would be too long."""
    one, two, three = e.servers
    one.config_path = os.path.join(one.directory, 'z' * 250)
    for member in e.servers:
        member.start()
    one.wait_serving()
    one.stop()
    # Growth requires this line, but older releases grew servers without it.
    with mock.patch.object(one, 'config', one.config + 'joinEnsemble=true\n'):
        one.start().wait_serving()
    one.corral('server', 'add', *map(e.line, e.servers))
    one.wait_log('event=members_not_written')
    one.stop()
    logs = glob.glob(os.path.join(one.data_dir, 'log.*'))
    for path in logs:
        with open(path, 'r+b') as file:
            file.write(b'damage' * 100)
    one.start()
    one.wait_serving()
    assert os.path.isdir(os.path.join(one.data_dir, 'damaged.1'))


class Joining(Ensemble):
    """The zoo.cfg of the last server lists all servers, but the other servers
    do not list the last server. ZooKeeper's reconfiguration guide prescribes
    this setup."""

    def config_text(self, member: Member) -> str:
        text = super().config_text(member)
        last = self.servers[-1]
        if member is not last:
            text = re.sub('server.%d=.*\n' % last.id, '', text)
        return text


def add_joiner(present: int) -> None:
    with Joining(servers=present + 1,
                 config='reconfigEnabled=true\nstandaloneEnabled=false\n'
                 'DigestAuthenticationProvider.superDigest=%s\n' %
                 hashed(SUPER)) as e:
        e.start()
        new = e.servers[-1]
        admin = Kazoo(e.servers[0].hosts, 'super:test')
        line = 'server.%d=127.0.0.1:%d:%d:participant;127.0.0.1:%d' % (
            new.id, new.quorum_port, new.election_port, new.port)
        wait_for(lambda: not code_of(admin, joining=line),
                 'the new server to be added', 30)
        data, _ = admin.get('/zookeeper/config')
        assert line.encode() in data
        new.corral('create', '/by-the-new-one')
        admin.sync('/')
        assert admin.exists('/by-the-new-one')
        # From now on an edited line has no effect, and the log says so.
        first = e.servers[0]
        first.stop()
        first.config += 'server.9=127.0.0.1:1:2;3\n'
        first.start()
        wait_for(lambda: re.search(
            'level=warn event=members_not_in_force lines=server.9 ',
            first.log_text()), 'a warning', 30)
        admin.stop()
        admin.close()


def slips(e: Ensemble, whole: str) -> None:
    """Checks that the command explains each invalid argument, although the
    servers reply only with an error code."""
    many = ','.join('server.%d=h%d:1:2;3' % (n, n) for n in range(1, 66))
    for option, value, named in (
            ('--remove', '2,256', "256: invalid server ID"),
            ('--remove', '1x', "1x: invalid server ID"),
            ('--add', '7=h:1:2', '7=h:1:2: missing client port'),
            ('--add', 'server.7=h:1', 'server.7=h:1: election port must'),
            ('--members', whole + ',server.7=h', 'server.7=h: '),
            ('--members', whole + ',group.1=7', 'an unknown server'),
            ('--members', whole + ',sever.7=h:1:2', 'invalid line'),
            ('--members', many, 'at most 62 servers'),
            ('--add', 'server.7=a:1:2;3,7=b:1:2;3', 'duplicate server ID'),
            ('--members', ' ', 'the server list is empty'),
            ('--add', '', 'the server list is empty'),
            ('--remove', ',', 'the server list is empty')):
        done = capture([CORRAL, '-s', e.hosts, '--auth', 'digest:super:test',
                        'reconfig', option, value])
        assert done.returncode != 0 and named in done.stderr, (value, done)


def groups(e: Ensemble, admin: KazooClient, whole: str, new: str) -> None:
    """Checks that servers keep their groups, that every voter needs a group,
    and that a replacement inherits the weight of the old server."""
    def corral(*words: str) -> int:
        return change(e, *words).returncode

    admin.reconfig(joining=None, leaving=None, new_members=whole + (
        ',group.1=1,group.2=2,group.3=3,weight.3=2'))
    assert corral('replace', '3') == 0
    assert b'\nweight.3=2\n' in admin.get('/zookeeper/config')[0]
    assert corral('add', new.partition('.')[2]) == 1
    assert corral('demote', '3') == corral('promote', '3') == 0
    assert corral('remove', '100') == corral('list') == 0
    assert b'\ngroup.3=3\n' in admin.get('/zookeeper/config')[0]


def test_an_ensemble_grows_and_shrinks_without_losing_sessions() -> None:
    with Growing(servers=4) as e:
        one_to_three_and_back(e)


def test_a_server_with_an_unwritable_config_survives_corruption() -> None:
    with Growing(servers=3) as e:
        damaged_beside_a_fixed_zoo_cfg(e)


def test_moving_a_running_voter_requires_force() -> None:
    with Growing(servers=3) as e:
        one, two, three = e.servers
        for member in e.servers:
            member.start()
        one.wait_serving()
        one.corral('server', 'add', *map(e.line, e.servers))
        before = one.corral('server', 'list')
        for port in 'quorum_port', 'election_port':
            with mock.patch.object(three, port, e.ports.take()):
                assert '--force' in one.corral(
                    'server', 'add', e.line(three), status=1)
        equal(one.corral('server', 'list'), before)

        def change_port(port: str, *options: str) -> None:
            number = e.ports.take()
            with mock.patch.object(three, port, number):
                one.corral('server', 'add', '--wait', '20s', *options,
                           e.line(three))
            assert str(number) in one.corral('server', 'list')

        change_port('port')
        change_port('quorum_port', '--force')
        three.stop()
        change_port('election_port')


def test_a_membership_change_with_a_mistyped_server_id_is_rejected() -> None:
    with Growing(servers=4) as e:
        one, two, three, four = e.servers
        for member in e.servers:
            member.start()
        one.wait_serving()
        one.corral('server', 'add', *map(e.line, (one, two, three)))
        four.wait_log('event=waiting')
        before = one.corral('server', 'list')

        def check_refused(verb: str, number: int, address: str,
                          reason: str) -> None:
            error = one.corral('server', verb, '--wait', '5s',
                               '%d=%s' % (number, address), status=1)
            assert reason in error and '--force' in error, error

        voter, new = (e.line(m).partition('=')[2] for m in (two, four))
        for verb, number in ('add', 4), ('add', 3), ('replace', 3):
            for address in voter, voter.partition(';')[0]:
                check_refused(verb, number, address, 'server 2 is running')
        for verb, number in ('add', 5), ('add', 3), ('replace', 3):
            check_refused(verb, number, new, 'server 4 is running')
        four.stop()
        check_refused('replace', 3, new, 'no server answers')
        equal(one.corral('server', 'list'), before)

        # A new ID can take over the address of a failed server.
        three.kill()
        four.port, four.quorum_port, four.election_port = \
            three.port, three.quorum_port, three.election_port
        four.start().wait_until(lambda: listens(four.address), 'the port', 20)
        one.corral('server', 'add', '--wait', '20s', e.line(four))


def test_an_outdated_dynamic_config_with_higher_version_is_replaced() -> None:
    with Growing(servers=2, args=['--bootstrap']) as e:
        one, two = e.servers
        lost = one.config_path + '.dynamic.900000001'
        with open(lost, 'w') as out:
            out.write('server.%s\n' % e.line(one))
        one.config += 'dynamicConfigFile=%s\n' % lost
        one.start().wait_serving()
        two.args = []
        two.start().wait_log('not a member yet')
        one.corral('server', 'add', e.line(two))

        def is_replaced() -> bool:
            with open(one.config_path) as config:
                return '.dynamic.1000000' in config.read()

        wait_for(is_replaced, 'the new version after a change')
        one.stop()
        one.args = []
        one.start()  # The harness writes the outdated zoo.cfg again.
        wait_for(is_replaced, 'the new version after a restart')


def test_a_new_server_can_join_a_one_server_ensemble() -> None:
    add_joiner(1)


def test_a_new_server_can_join_a_three_server_ensemble() -> None:
    add_joiner(3)


def test_a_wiped_voter_rejoins_a_two_voter_ensemble_with_an_oracle() -> None:
    """The second voter was added, so the record has the ID of that voter's
    old disk."""
    with Growing(servers=2) as e:
        one, two = e.servers
        oracle = os.path.join(one.directory, 'oracle')
        with open(oracle, 'w') as out:
            out.write('1')
        one.config += 'oraclePath=%s\n' % oracle
        one.start().wait_serving()
        two.start().wait_log('not a member yet')
        one.corral('server', 'add', e.line(one), e.line(two))
        one.corral('create', '/a', 'before')
        one.wait_log('alone=yes')
        two.kill()
        two.wipe()
        two.start()
        wait_for(lambda: modes(e) == ['leader', 'follower'], 'both votes', 20)
        two.corral('create', '/b', 'after')
        equal(two.corral('get', '/a'), 'before')


def test_an_oracle_file_in_utf_16_is_reported() -> None:
    with Ensemble(servers=2) as e:
        one = e.servers[0]
        oracle = Path(one.directory, 'oracle')
        oracle.write_text('1\r\n', encoding='utf-16')
        one.config += 'oraclePath=%s\n' % oracle
        one.start().wait_log('event=oracle_unreadable')
        assert 'iconv' in one.log_text()
        oracle.write_text('1\r\n', encoding='utf-8-sig')
        one.wait_log('alone=yes')


def test_the_voters_cannot_change_while_the_leader_needs_the_oracle() -> None:
    config = 'reconfigEnabled=true\n'
    with Ensemble(servers=2, observers=1, config=config) as e:
        one, two, three = e.servers
        oracle = Path(one.directory, 'oracle')
        oracle.write_text('1')
        one.config += 'oraclePath=%s\n' % oracle
        e.running()
        two.kill()
        wait_for(lambda: one.mode() == 'leader' and three.mode() == 'observer',
                 'the oracle to take effect')
        three.corral('create', '/alone')
        for command in ('promote', '3'), ('remove', '2'):
            assert 'timed out' in one.corral('server', *command, '--wait',
                                             '1s', status=121)
        line = '3=%s:%d:%d;%d' % (three.host, three.quorum_port,
                                  three.election_port, three.port)
        assert 'quorum' in one.corral('reconfig', '--add', line, status=1)
        one.corral('create', '/still')
        two.start().wait_serving()
        one.corral('server', 'promote', '3')
        wait_for(lambda: three.mode() == 'follower', 'the promotion')


def test_the_first_reconfig_succeeds_while_a_voter_is_down() -> None:
    config = 'reconfigEnabled=true\n'
    with Ensemble(observers=1, config=config).running() as e:
        leader, absent = e.leader(), e.followers()[0]
        absent.kill()
        leader.corral('reconfig', '--remove', '4')
        members = leader.corral('get', '/zookeeper/config')
        equal(re.findall(r'server\.(\d)', members), ['1', '2', '3'])
        absent.start().wait_serving()
        absent.corral('sync')
        equal(absent.corral('get', '/zookeeper/config'), members)


def test_the_first_promotion_succeeds_while_a_voter_is_down() -> None:
    with Ensemble(observers=1).running() as e:
        leader, absent = e.leader(), e.followers()[0]
        absent.kill()
        leader.corral('server', 'promote', '4')
        wait_for(lambda: e.servers[3].mode() == 'follower', 'the new voter')
        absent.start().wait_serving()
        leader.kill()
        wait_for(lambda: any(m.mode() == 'leader' for m in e.servers),
                 'a new leader', 60)
        absent.corral('create', '/after')


def published(member: Member) -> int:
    return str(member.corral('get', '/zookeeper/config')).count(';')


def test_all_servers_or_none_have_a_client_address() -> None:
    def line(member: Member, client: str = ';%d') -> str:
        return '%d=127.0.0.1:%d:%d%s' % (
            member.id, member.quorum_port, member.election_port,
            client.replace('%d', str(member.port)))

    with Ensemble(servers=3).running() as e:
        one, _, three = e.servers
        one.corral('server', 'remove', '3')
        one.corral('server', 'add', line(three))
        equal(published(one), 0)
        one.corral('server', 'replace', line(three))
        equal(published(one), 0)
        said = one.corral('server', 'add', line(three, ';127.0.0.1:%d'),
                          status=1)
        assert 'Set clientPort and clientPortAddress' in said, said

        one.corral('server', 'add', *map(line, e.servers))
        equal(published(one), 3)
        for action in 'add', 'replace':
            said = one.corral('server', action, line(three, ''), status=1)
            assert 'server 3 needs a client port' in said, said
        one.corral('server', 'add', *(line(m, '') for m in e.servers))
        equal(published(one), 0)

        # The dynamic files also show the intermediate memberships.
        lists = [Path(path).read_text() for path in
                 glob.glob(one.config_path + '.dynamic.*')]
        equal({text.count(';') for text in lists}, {0, 3})


def test_a_server_keeps_a_client_port_that_only_its_line_had() -> None:
    """One server rewrites its zoo.cfg, and one has to use its dataDir."""
    with NamedPorts(servers=3) as e:
        one, two, _ = e.servers
        for member in e.servers:
            member.write_files()
            config = Path(member.config_path)
            config.write_text(re.sub('clientPort.*\n', '', config.read_text()))
            member.write_files = lambda: None
        Path(two.config_path + '.corral-tmp').mkdir()
        e.start().wait_serving()
        one.corral('server', 'add', *('%d=127.0.0.1:%d:%d' % (
            m.id, m.quorum_port, m.election_port) for m in e.servers))
        equal(published(one), 0)
        wait_for(lambda: 'clientPort=' in Path(one.config_path).read_text() and
                 Path(two.data_dir, 'members').exists(), 'the new files')
        for member in one, two:
            member.stop()
            member.start().wait_serving()
            assert 'serving on ' + member.hosts in member.log_text(
                member.log_start)


def test_a_standalone_server_without_a_client_address_publishes_none() -> None:
    with Growing(servers=2) as e:
        one, two = e.servers
        one.config += 'server.%s\n' % e.line(one).split(';')[0]
        one.start().wait_serving()
        two.start().wait_log('not a member yet')
        one.corral('server', 'add', e.line(two))
        equal(published(one), 0)


if __name__ == '__main__':
    named_tests.main(globals())
