#!/usr/bin/env python3
"""Replaces real ZooKeeper servers with Corral one at a time, while Curator and
kazoo hold locks and write. Each case reports the pause of the writes."""

import os
import re
import select
import shutil
import tempfile
import time
from pathlib import Path
from typing import Any, Dict, List, Sequence

from harness import maven, named_tests, zkwire
from harness.applications import Applications, connect
from harness.certificates import Authority, jaas_file
from harness.checks import equal, wait_for
from harness.ensemble import Member, NamedPorts
from harness.keep_going import keep_going
from harness.processes import capture, freeze
from harness.programs import CORRAL, CORRAL_DUMP, CORRALD
from harness.replacement import OLDEST, Replacement, create_many

# A restart wait would take 20 s.
OUTAGE_MAX_S = 15
ALARMS = re.compile(r'event=(diverged|lost_writes\w*|restart_wait\w*|'
                    r'history_(dropped|gap)) |level=error')


def require_long() -> None:
    if not os.environ.get('LONG'):
        raise named_tests.Skip('only with LONG=yes in the environment')


def corral_log(member: Member) -> str:
    return member.log_text().partition('event=starting')[2]


def check_healthy(members: Sequence[Member]) -> None:
    for member in members:
        member.wait_serving()
        alarm = ALARMS.search(corral_log(member))
        assert not alarm, (member, alarm)
    hosts = ','.join(member.hosts for member in members)
    wait_for(lambda: capture([CORRAL, '-s', hosts, 'status']).returncode == 0,
             'a healthy status')


def replace_all(servers: Replacement, order: Sequence[Member],
                applications: Applications, kill: bool = False) -> str:
    """Replaces the servers, and returns a note about the pause at the switch
    to Corral."""
    voters = [member for member in order if not member.observer]
    deciding, note = voters[len(voters) // 2], ''
    for member in order:
        began = time.monotonic()
        down_s = servers.replace(member, kill)
        applications.wait_progress()
        pauses = applications.pauses_s(began)
        assert max(pauses.values()) < down_s + OUTAGE_MAX_S, (member, pauses)
        if member is deciding:
            note = 'down %.1f s, ' % down_s + ', '.join(
                '%s paused %.1f s' % pair for pair in pauses.items())
    check_healthy(order)
    applications.check()
    return note


def read_tree(hosts: str, **options: Any) -> Dict[str, Any]:
    """Returns the data and stat of every znode except the configuration."""
    tree: Dict[str, Any] = {}
    with connect(hosts, **options) as zk:
        paths = ['/']
        while paths:
            calls = [(path, zk.get_async(path), zk.get_children_async(path))
                     for path in paths if path != '/zookeeper/config']
            paths = []
            for path, data, children in calls:
                tree[path] = data.get()
                paths += [os.path.join(path, name) for name in children.get()]
    return tree


def return_to_zookeeper(servers: Replacement) -> None:
    """Starts ZooKeeper from an export, and compares all znodes."""
    tree = read_tree(servers.leader().hosts)
    for member in servers.servers:
        equal(member.stop(), 0)
    out = os.path.join(servers.directory, 'export')
    capture([CORRALD, '--export', out, servers.voters[0].config_path], 0)
    for member in servers.voters:
        shutil.rmtree(member.data_dir)
        shutil.copytree(os.path.join(out, str(member.id)), member.data_dir)
        servers.undo(member)
    for member in servers.voters:
        member.wait_serving()
    assert read_tree(servers.leader().hosts) == tree, 'the export differs'


def replace_and_continue(servers: Replacement, order: Sequence[Member],
                         kill: bool = False, **client: Any) -> str:
    with Applications(servers.hosts, **client) as applications:
        note = replace_all(servers, order, applications, kill)
        create_many(servers.leader(), '/later', 10000)
        keep_going(servers)
        applications.check()
    check_healthy(order)
    return note


def test_leader_is_replaced_first() -> str:
    with Replacement().running() as servers:
        return replace_and_continue(servers, servers.in_order(0))


def test_leader_is_replaced_second() -> str:
    with Replacement().running() as servers:
        return replace_and_continue(servers, servers.in_order(1))


def test_leader_is_replaced_last_and_zookeeper_returns() -> str:
    with Replacement().running() as servers:
        note = replace_and_continue(servers, servers.in_order(2))
        return_to_zookeeper(servers)
        return note


def test_waiting_server_can_be_undone_and_replaced_again() -> None:
    """Also deletes the oldest znode between the imports, and leaves the leader
    with a write that can never be committed."""
    with Replacement().running() as servers:
        first, second, leader = servers.in_order(2)
        conn = zkwire.open_session(leader.address)
        conn.must('create', path='/oldest')
        conn.must('create', path='/kept')
        servers.replace(first)
        first.wait_log('replace the next ZooKeeper server')
        assert 'imported' in first.word('hlth')

        servers.undo(first)
        first.wait_serving()
        conn.must('create', path='/during-the-undo')
        wait_for(lambda: first.info().get('Zxid') == leader.info()['Zxid'],
                 'the server to catch up')
        servers.replace(first)
        assert '/during-the-undo' in capture(
            [CORRAL_DUMP, copy_of(first)], 0).stdout

        conn.must('delete', path='/oldest', version=-1)
        second.pause()
        freeze(second.process.pid)  # A running thread could still acknowledge.
        conn.send_request(conn.next_xid(), 'create', path='/uncommitted')
        wait_for(lambda: any(b'/uncommitted' in path.read_bytes() for path in
                             Path(leader.data_dir).glob('version-2/log.*')),
                 'the leader to log the write')
        assert not select.select([conn.sock], [], [], 0)[0]
        for member in second, leader:
            servers.replace(member, kill=True)
            member.wait_serving()
        check_healthy(servers.servers)
        for member in servers.servers:
            equal(set(read_tree(member.hosts)) - {'/', '/zookeeper'},
                  {'/kept', '/during-the-undo', '/zookeeper/quota'})
        keep_going(servers)


def copy_of(member: Member) -> str:
    """Copies the data of a waiting server, whose own files are locked."""
    return str(shutil.copytree(
        member.data_dir, member.data_dir + '-copy',
        ignore=lambda _, names: [name for name in names if
                                 name.startswith(('reserve', 'operator'))]))


def test_imports_at_the_same_zxid_have_the_same_digests() -> None:
    """Only one server has snapshots, which it writes while sessions and znodes
    come and go."""
    with Replacement() as servers:
        servers.servers[2].config += 'snapCount=20\n'
        servers.start().wait_serving()
        sessions = [zkwire.open_session(servers.leader().address)
                    for _ in range(20)]
        for number, conn in enumerate(sessions):
            parent = '/parent%d' % number
            conn.must('create', path=parent)
            for _ in range(5):
                conn.must('create', path=parent + '/child', flags=3)
            if number % 2:
                conn.must('closeSession')
        wait_for(lambda: len({member.info()['Zxid']
                              for member in servers.servers}) == 1, 'one zxid')
        markers = set()
        for member in servers.servers:
            member.kill()
        for member in servers.servers:
            capture([CORRALD, '--import', member.data_dir, member.config_path],
                    0)
            markers.update(re.findall(r'^marker .*', capture(
                [CORRAL_DUMP, member.data_dir], 0).stdout, re.M))
        equal(len(markers), 1, markers)
        servers.replaced = {member.id for member in servers.servers}
        servers.start().wait_serving()
        keep_going(servers)


def test_ensemble_that_no_client_has_used() -> None:
    """A server that joins late receives a snapshot, and writes no log."""
    require_long()
    with Replacement() as servers:
        for member in servers.servers:
            member.config += 'dataLogDir=%s/datalog\n' % member.directory
        for group in servers.servers[:2], servers.servers[2:]:
            for member in group:
                member.start()
            for member in group:
                member.wait_serving()
        for member in reversed(servers.servers):
            servers.replace(member)
        check_healthy(servers.servers)
        keep_going(servers)


def test_five_voters_that_are_killed() -> str:
    require_long()
    with Replacement(5).running() as servers:
        note = replace_and_continue(servers, servers.in_order(2), kill=True)
        return_to_zookeeper(servers)
        return note


def test_observers_before_and_after_the_voters() -> str:
    require_long()
    with Replacement(observers=2).running() as servers:
        early, late = servers.observers
        return replace_and_continue(servers,
                                    [early, *servers.in_order(1), late])


def test_oldest_supported_release() -> str:
    require_long()
    jars = maven.class_path('curator-2',
                            'org.apache.curator:curator-recipes:2.13.0')
    with Replacement(version=OLDEST).running() as servers:
        note = replace_and_continue(servers, servers.in_order(1), kill=True,
                                    curator_jars=jars)
        return_to_zookeeper(servers)
        return note


def test_sasl_and_tls() -> str:
    """kazoo and Curator authenticate with SASL, and the servers use TLS for
    their own links."""
    require_long()
    with tempfile.TemporaryDirectory() as directory:
        authority = Authority(directory)
        client = authority.path('client.conf')
        Path(client).write_text(
            'Client { org.apache.zookeeper.server.auth.DigestLoginModule '
            'required username="bob" password="secret"; };')
        jaas = 'java.security.auth.login.config='
        config = (
            'authProvider.1=org.apache.zookeeper.server.auth.'
            'SASLAuthenticationProvider\nsslQuorum=true\n'
            'ssl.quorum.keyStore.location=%s\nssl.quorum.trustStore.type=PEM\n'
            'ssl.quorum.trustStore.location=%s\n%s\n' % (
                authority.issue('member'), authority.file, jaas + jaas_file()))
        sasl = {'mechanism': 'DIGEST-MD5', 'username': 'bob',
                'password': 'secret'}
        # ZooKeeper's FIPS mode disables DIGEST-MD5.
        args = ['-D' + jaas + jaas_file(), '-Dzookeeper.fips-mode=false']
        with Replacement(config=config, args=args).running() as servers:
            with zkwire.open_session(servers.leader().address) as conn:
                conn.must('create', path='/private',
                          acl=[(31, b'sasl', b'bob')])
            note = replace_and_continue(
                servers, servers.in_order(1), sasl_options=sasl,
                java_properties=['-D' + jaas + client])
            with zkwire.open_session(servers.leader().address) as conn:
                equal(conn.ask('getData', path='/private').err, zkwire.NO_AUTH)
            with connect(servers.hosts, sasl_options=sasl) as zk:
                zk.get('/private')
            return note


def test_quotas_containers_and_ttls() -> None:
    require_long()
    with Replacement(args=['-Dzookeeper.extendedTypesEnabled=true'],
                     config='extendedTypesEnabled=true\nenforceQuota=true\n'
                     'znode.container.checkIntervalMs=200\n',
                     ).running() as servers:
        with zkwire.open_session(servers.leader().address) as conn:
            conn.must('create', path='/limited')
            conn.must('create', path='/zookeeper/quota/limited')
            for name, data in (('limits', b'count=-1,bytes=-1=;'
                                b'countHardLimit=2'),
                               ('stats', b'count=0,bytes=0')):
                conn.must('create', data=data,
                          path='/zookeeper/quota/limited/zookeeper_' + name)
            conn.must('create', path='/limited/one')
            conn.must('createContainer', path='/container', flags=4)
            conn.must('createTTL', path='/ttl', flags=5, ttl=2000)
            conn.must('multi', ops=[('create', {'path': '/container/child'}),
                                    ('create', {'path': '/ttl/child'})])
        replace_and_continue(servers, servers.in_order(0))
        with zkwire.open_session(servers.leader().address) as conn:
            equal(conn.ask('create', path='/limited/two').err, -125)
            for path in '/container', '/ttl':
                conn.must('delete', path=path + '/child', version=-1)
                wait_for(lambda: conn.ask('exists', path=path).err ==
                         zkwire.NO_NODE, 'the deletion of ' + path, 90)


class Reconfigurable(Replacement, NamedPorts):
    """ZooKeeper can be reconfigured only if its lines name client ports."""


def test_ensemble_that_is_reconfigured_between_the_imports() -> None:
    """The first import has the configuration from before the change."""
    require_long()
    with Reconfigurable(4, config='reconfigEnabled=true\nskipACL=yes\n',
                        ).running() as servers:
        *order, removed = servers.in_order(1)
        with Applications(','.join(m.hosts for m in order)) as applications:
            servers.replace(order[0])
            applications.wait_progress()
            with connect(order[1].hosts) as zk:
                zk.retry(zk.reconfig, None, str(removed.id), None)
            removed.kill()
            check_stale_dynamic_file_is_refused(order[2])
            servers.replace(order[1])
            servers.replace(order[2])
            check_healthy(order)
            keep_going(servers)
            applications.check()


def test_static_configuration_after_a_reconfiguration() -> None:
    """The operator has disabled reconfiguration, and added a server by editing
    zoo.cfg. ZooKeeper's log still contains the former voters."""
    require_long()
    with Reconfigurable(config='reconfigEnabled=true\nskipACL=yes\n',
                        ).running() as servers:
        with connect(servers.leader().hosts) as zk:
            zk.reconfig(None, str(servers.followers()[0].id), None)
        for member in servers.servers:
            member.stop()
            member.config = ''
        servers.start().wait_serving()
        replace_and_continue(servers, servers.in_order(1))


def check_stale_dynamic_file_is_refused(member: Member) -> None:
    """Imitates a crash before ZooKeeper wrote the new configuration."""
    files: List[Path] = wait_for(
        lambda: len(found := sorted(Path(member.directory).glob(
            'zoo.cfg.dynamic.[0-9]*'))) > 1 and found, 'a new dynamic file')
    copy = shutil.copytree(member.data_dir, member.data_dir + '-copy')
    config = Path(member.directory, 'stale.cfg')
    config.write_text('dataDir=%s\ninitLimit=10\nsyncLimit=5\n'
                      'dynamicConfigFile=%s\n' % (copy, files[0]))
    said = capture([CORRALD, '--import-first', str(config)], 1).stderr
    assert 'stopped during a reconfiguration' in said, said
    # A container can generate the original list again.
    config.write_text('dataDir=%s\ninitLimit=10\nsyncLimit=5\n%s' % (
        copy, member.ensemble.server_lines()))
    said = capture([CORRALD, '--import-first', str(config)], 1).stderr
    assert 'zoo.cfg lists other voters' in said, said
    # With reconfigEnabled, the new voters outlast any number of elections.
    config.write_text(config.read_text() + 'reconfigEnabled=true\n')
    Path(copy, 'version-2/currentEpoch').write_text('9')
    said = capture([CORRALD, '--import-first', str(config)], 1).stderr
    assert 'zoo.cfg lists other voters' in said, said
    # The voters may also have been edited since that reconfiguration.
    assert "Run 'zkCli.sh config'" in said, said


if __name__ == '__main__':
    named_tests.main(globals())
