#!/usr/bin/env python3
"""Ensembles whose members are maintained in zoo.cfg. The ensemble records its
voters and their disks by itself, and follows edits of the server.N lines.

    [LONG=yes] test_static_members.py

With LONG=yes, the older servers run the baseline release. Otherwise, the
current release stands in."""

import json
import os
import re
import shutil
from typing import Dict, Iterable, List, Set
from unittest import mock

from harness import named_tests, releases
from harness.checks import equal, wait_for
from harness.ensemble import NO_RESTART_WAIT, Growing, Member, NamedPorts
from harness.fenced import SUPER, hashed
from harness.kazoo_client import Kazoo
from harness.processes import capture
from harness.programs import CORRAL, CORRALD


class Edited(NamedPorts):
    """Each server's zoo.cfg lists the servers in listed[server ID]."""

    def __init__(self, servers: int, first: Set[int]) -> None:
        super().__init__(servers=servers, config=NO_RESTART_WAIT)
        self.listed: Dict[int, Set[int]] = {m.id: first for m in self.servers}

    def config_text(self, member: Member) -> str:
        omitted = tuple('server.%d=' % m.id for m in self.servers
                        if m.id not in self.listed[member.id])
        return ''.join(
            line for line in super().config_text(member).splitlines(True)
            if not line.startswith(omitted))

    def edit(self, member: Member, listed: Set[int]) -> None:
        if member.alive():
            equal(member.stop(), 0)
        self.listed[member.id] = listed
        member.start().wait_serving()

    def voter_count(self) -> int:
        return int(self.leader().metrics().get('zk_quorum_size', 0))


def start(members: List[Member]) -> None:
    for member in members:
        member.start()
    for member in members:
        member.wait_serving()


def check_not_rewritten(members: Iterable[Member]) -> None:
    for member in members:
        assert 'event=members_written' not in member.log_text(), member
        with open(member.config_path) as file:
            equal(file.read(), member.ensemble.config_text(member))


def start_without_leader(member: Member) -> None:
    """Starts the server, and checks that it finds no leader before it logs the
    reason for its wait."""
    def waits() -> bool:
        equal(member.mode(), None)
        return 'event=waiting' in member.log_text()[logged:]

    logged = len(member.log_text())
    member.start().wait_until(waits, 'a failed election', 20)


def check_old_disk_has_no_vote(replaced: Member, lagging: Member,
                               intact: Member) -> None:
    """Replaces a disk, and puts the old disk back after a write that only the
    new disk and one other server have stored."""
    intact.corral('set', '/balance', 'old')
    old_disk = replaced.data_dir + '.old'
    replaced.kill()
    os.rename(replaced.data_dir, old_disk)
    replaced.start().wait_serving()
    equal(replaced.mode(), 'follower')
    lagging.corral('sync')
    lagging.kill()
    for member in intact, replaced:
        member.wait_serving()
    intact.corral('set', '/balance', 'new')
    intact.kill()
    replaced.kill()
    shutil.rmtree(replaced.data_dir)
    os.rename(old_disk, replaced.data_dir)
    start_without_leader(replaced)
    start_without_leader(lagging)
    start([intact])
    for member in intact, lagging, replaced:
        member.wait_serving()
        member.corral('sync')
        equal(member.corral('get', '/balance'), 'new')


def test_the_first_leader_cannot_vote_after_its_disk_is_reverted() -> None:
    with NamedPorts(servers=3, config=NO_RESTART_WAIT).running() as e:
        leader = e.leader()
        leader.corral('create', '/balance')
        lagging, intact = [m for m in e.servers if m is not leader]
        check_old_disk_has_no_vote(leader, lagging, intact)
        check_not_rewritten(e.servers)


def select_release(member: Member, old: bool) -> None:
    member.config = NO_RESTART_WAIT
    member.binary = releases.baseline_if_long() if old else None


def test_a_server_with_a_reverted_disk_cannot_vote_after_upgrade_and_rollback(
) -> None:
    with NamedPorts(servers=3) as e:
        one, two, three = e.servers
        for member in e.servers:
            select_release(member, True)
        e.start().wait_serving()
        one.corral('create', '/balance')
        for old in False, True, False:
            for member in e.servers:
                equal(member.stop(), 0)
                select_release(member, old)
                member.start()
                e.wait_serving()
                member.corral('set', '/balance', 'upgrading')
        check_old_disk_has_no_vote(one, two, three)
        check_not_rewritten(e.servers)


def test_voters_can_be_changed_by_a_rolling_restart() -> None:
    small, large = {1, 2, 3}, {1, 2, 3, 4, 5}
    with Edited(5, small) as e:
        one, two, three, four, five = e.servers
        start([one, two, three])
        one.corral('create', '/a', 'kept')
        e.listed[4] = e.listed[5] = large
        four.start()
        five.start()
        e.edit(one, large)
        equal(e.voter_count(), 3)
        # The status shows a missing election link first, until it is restored.
        wait_for(
            lambda: 'voters are 1, 2, 3' in one.corral('status', status=1),
            'the warning about zoo.cfg')
        for member in two, three:
            e.edit(member, large)
        wait_for(lambda: e.voter_count() == 5, 'five voters')
        wait_for(lambda: len(e.followers()) == 4, 'the new votes')
        e.wait_serving()
        assert 'does not match' not in one.corral('status', '--wait', '30s')
        assert 'server.5=' in five.corral('config')

        # An outdated file neither makes two servers a quorum nor hides the
        # addresses of the other servers.
        for member in e.servers:
            member.stop()
        e.listed[1] = e.listed[2] = small
        start_without_leader(one)
        start_without_leader(two)
        assert 'event=voters_differ' in two.log_text()
        start([four, five])
        equal(e.voter_count(), 5)

        e.edit(three, small)
        for member in four, five:
            member.stop()
        wait_for(lambda: e.voter_count() == 3, 'three voters')
        one.corral('sync')
        three.stop()
        one.wait_serving()
        equal(one.corral('get', '/a'), 'kept')
        check_not_rewritten(e.servers)


def test_a_voter_rejoins_even_if_its_zoo_cfg_lists_only_itself() -> None:
    with Edited(3, {1, 2, 3}).running() as e:
        one = e.servers[0]
        one.corral('create', '/a', 'kept')
        one.config += 'standaloneEnabled=false\n'
        e.edit(one, {1})
        equal(one.corral('get', '/a'), 'kept')
        status = ' '.join(one.corral('status', '--wait', '30s').split())
        assert 'voters are 1, 2, 3' in status, status


def wait_for_status(member: Member, text: str) -> str:
    def status() -> str:
        said = capture([CORRAL, '-s', member.hosts, 'status']).stdout
        said = ' '.join(said.split())
        return said if text in said else ''

    return str(wait_for(status, text, 30))


def test_the_advice_completes_a_shrink_that_removes_the_leader() -> None:
    with Edited(5, {1, 2, 3, 4, 5}).running() as e:
        kept = e.followers()[:3]
        for member in kept:
            e.edit(member, {m.id for m in kept})
        if e.leader() not in kept:
            wait_for_status(kept[0], 'corral leader move ID')
            kept[0].corral('leader', 'move', str(kept[0].id))
        wait_for(lambda: e.voter_count() == 3, 'three voters')
        for member in set(e.servers) - set(kept):
            member.stop()
        assert 'not match' not in kept[0].corral('status', '--wait', '30s')
        check_not_rewritten(e.servers)


def shrink_to_one(e: Edited) -> str:
    """Restarts only server 1, with only its own line. Returns the status."""
    one = e.servers[0]
    one.corral('create', '/a', 'kept')
    for member in e.servers:
        member.stop()
    one.config += 'standaloneEnabled=false\n'
    e.listed[1] = {1}
    start_without_leader(one)
    for event in 'voters_differ', 'waiting':
        assert re.search('event=%s .*are ignored' % event, one.log_text())
    said = wait_for_status(one, 'is ignored, and the voters are still 1, 2, 3')
    assert 'repair the network' not in said, said
    return said


def test_an_ignored_shrink_can_be_completed_with_the_other_voters() -> None:
    with Edited(3, {1, 2, 3}).running() as e:
        one, two, three = e.servers
        assert 'corral server remove' in shrink_to_one(e)
        start([two, three])
        one.wait_serving()
        one.corral('server', 'remove', '2', '3')
        for member in e.servers:
            member.stop()
        start([one])
        equal(one.corral('get', '/a'), 'kept')


def test_an_ignored_shrink_can_be_completed_alone() -> None:
    for membership in 'static', 'dynamic', 'saved in dataDir':
        with Edited(3, {1, 2, 3}) as e:
            one = e.servers[0]
            if membership == 'saved in dataDir':
                one.config_path = os.path.join(one.directory, 'z' * 250)
            start(e.servers)
            if membership != 'static':
                one.corral('server', 'demote', '2')
                one.corral('server', 'promote', '2')
            assert 'corrald --new-ensemble' in shrink_to_one(e)
            one.stop()
            capture([CORRALD, '--new-ensemble', '--yes', one.config_path], 0)
            start([one])
            equal(one.corral('get', '/a'), 'kept')
            assert 'voters_differ' not in one.word('hlth')


def test_a_quarantined_server_needs_a_command_to_run_alone() -> None:
    with Edited(3, {1, 2, 3}).running() as e:
        one = e.servers[0]
        one.corral('create', '/a', 'kept')
        for member in e.servers:
            member.stop()
        config = one.config
        one.config += 'dataLogDir=%s/mistyped\n' % one.directory
        start_without_leader(one)
        one.stop()
        one.config = config + 'standaloneEnabled=false\n'
        e.listed[1] = {1}
        equal(one.start().wait_exit(), 1)
        assert re.search('no other voter.*--new-ensemble', one.log_text())
        capture([CORRALD, '--new-ensemble', '--yes', one.config_path], 0)
        start([one])
        equal(one.corral('get', '/a'), 'kept')


def test_a_wiped_server_rejoins_automatically_with_the_join_ensemble_option(
) -> None:
    with Edited(3, {1, 2, 3}).running() as e:
        one, two, three = e.servers
        three.kill()
        three.wipe()
        three.config += 'joinEnsemble=true\n'
        e.edit(three, {1, 3})
        one.corral('leader', 'move', '3')
        wait_for(lambda: e.leader() is three, 'the replacement to lead')
        e.wait_serving()
        assert 'server.2=' in three.corral('config')
        check_not_rewritten(e.servers)
        three.corral('server', 'replace', '3')
        two.wait_log('event=members_written')


def test_a_joining_server_that_lists_only_itself_never_leads_alone() -> None:
    with Edited(3, {1, 2, 3}).running() as e:
        one, two, three = e.servers
        one.kill()
        one.wipe()
        one.config += 'joinEnsemble=true\n'
        e.edit(one, {1})
        equal(one.mode(), 'follower')
        one.corral('create', '/a', 'kept')
        for member in e.servers:
            member.stop()
        start_without_leader(one)
        start([two, three])
        one.wait_serving()
        one.corral('create', '/b', 'shared')
        two.corral('sync')
        equal(two.corral('get', '/b'), 'shared')

        one.stop()
        one.config = one.config.replace('joinEnsemble=true\n', '')
        equal(one.start().wait_exit(), 1)
        assert 'the data belongs to server 1' in one.log_text()


def test_a_leader_is_elected_even_if_all_servers_have_the_join_ensemble_option(
) -> None:
    with NamedPorts(servers=3).running() as e:
        e.servers[0].corral('create', '/a', 'kept')
        for member in e.servers:
            member.corral('sync')
        for member in e.servers:
            member.stop()
            member.config = 'joinEnsemble=true\n'
        start(e.servers)
        equal(e.leader().corral('get', '/a'), 'kept')
        check_not_rewritten(e.servers)


def test_a_leadership_transfer_does_not_change_the_configuration() -> None:
    config = 'reconfigEnabled=true\n' \
        'DigestAuthenticationProvider.superDigest=%s\n' % hashed(SUPER)
    with NamedPorts(servers=3, config=config).running() as e:
        successor = e.followers()[0]
        admin = Kazoo(successor.hosts, SUPER)
        before = successor.corral('config')
        successor.corral('leader', 'move', str(successor.id))
        wait_for(lambda: e.leader() is successor, 'the successor to lead')
        e.wait_serving()
        equal(successor.corral('config'), before)
        check_not_rewritten(e.servers)

        # As in ZooKeeper, the mzxid can stand for the version.
        data, stat = admin.get('/zookeeper/config')
        admin.reconfig(joining=data.decode().splitlines()[0], leaving=None,
                       new_members=None, from_config=stat.mzxid)

        # The data version -1 shows that the membership is now dynamic.
        other = e.followers()[0]
        other.corral('leader', 'move', str(other.id))
        wait_for(lambda: e.leader() is other, 'the second transfer')
        e.wait_serving()
        stat = other.corral('--json', 'stat', '/zookeeper/config')
        equal(json.loads(stat)['stat']['version'], -1)
        admin.disconnect()


def test_adding_voters_requires_updating_an_unwritable_config() -> None:
    with Growing(servers=3) as e:
        one, two, three = e.servers
        # No temporary file can have a longer name, even for root.
        one.config_path = os.path.join(one.directory, 'z' * 250)
        for member in e.servers:
            member.start()
        one.wait_serving()
        one.corral('create', '/a', 'kept')
        command = ('server', 'add', *map(e.line, e.servers))
        lines = one.corral(*command, status=1).split("'")[1::2]
        equal([line.partition('=')[0] for line in lines],
              ['server.1', 'joinEnsemble'])
        one.stop()
        one.config += '\n'.join(lines) + '\n'
        one.start().wait_serving()
        one.corral(*command)

        one.kill()
        one.wipe()
        one.start().wait_serving()
        equal(one.mode(), 'follower')
        equal(one.corral('get', '/a'), 'kept')


def start_with_rewritable_files(e: Growing) -> None:
    """Keeps later starts of server 1 from overwriting the server's zoo.cfg."""
    e.start()
    e.servers[0].wait_serving()
    mock.patch.object(e.servers[0], 'write_files').start()


def test_the_first_server_does_not_lead_alone_with_reverted_data() -> None:
    with Growing(servers=3) as e:
        one, two, three = e.servers
        copy = one.data_dir + '.copy'

        def revert() -> None:
            shutil.rmtree(one.data_dir)
            shutil.copytree(copy, one.data_dir)

        def run_corrald(*options: str, status: int = 0) -> str:
            return capture([CORRALD, *options, one.config_path], status=status,
                           merge=True).stdout

        start_with_rewritable_files(e)
        one.corral('server', 'add', e.line(one), e.line(two, ':observer'))
        one.stop()
        shutil.copytree(one.data_dir, copy)
        one.start().wait_serving()
        one.corral('server', 'add', e.line(two), e.line(three))
        one.corral('create', '/a', 'kept')
        one.stop()
        revert()
        assert 'dataDir has reverted' in run_corrald(status=1)
        run_corrald('--quarantine')
        one.start().wait_serving()
        equal(one.corral('get', '/a'), 'kept')

        for member in e.servers:
            member.kill()
        revert()
        run_corrald('--new-ensemble', '--yes')
        one.start().wait_serving()
        equal(one.corral('ls'), 'zookeeper\n')


def copy_while_running(member: Member, copy: str) -> None:
    """Skips temporary files, whose renaming can complete during the pause."""
    member.pause()
    shutil.copytree(member.data_dir, copy,
                    ignore=shutil.ignore_patterns('*.corral-tmp'))
    member.resume()


def check_reverted_voter_rejoins(has_observer: bool) -> None:
    """As under the systemd unit, server 1 cannot rewrite its zoo.cfg, so only
    the other servers know that the ensemble has grown. Server 1 restarts with
    the same epoch as their new leader, and so does not step down. It must
    report the conflict, and rejoin after the operator has followed the
    advice."""
    with Growing(servers=3) as e:
        one, two, three = e.servers
        copy = one.data_dir + '.copy'
        # No temporary file can have a longer name, even for root.
        one.config_path = os.path.join(one.directory, 'z' * 250)
        one.start().wait_serving()
        one.corral('create', '/a', 'old')
        one.stop()
        one.config += 'server.%s\njoinEnsemble=true\n' % e.line(one)
        one.start().wait_serving()
        two.start()
        three.start()
        if has_observer:
            one.corral('server', 'add', e.line(one), e.line(two, ':observer'))
        copy_while_running(one, copy)
        one.corral('server', 'add', *map(e.line, e.servers))
        one.corral('set', '/a', 'new')
        one.stop()
        wait_for(lambda: 'leader' in (two.mode(), three.mode()), 'a leader')
        shutil.rmtree(one.data_dir)
        os.rename(copy, one.data_dir)
        # Otherwise, server 1 could find the leader before it elects itself.
        two.pause()
        three.pause()
        one.start().wait_serving()
        two.resume()
        three.resume()
        one.wait_log('event=competing_leader')
        for member in one, two:
            wait_for_status(member, 'split brain')
        wait_for_status(one, 'servers on the other side: ')
        equal(one.mode(), None)
        one.corral('-t', '1s', 'set', '/a', 'lost', status=7)
        # Server 1 loses its links, and elects itself in a later epoch.
        for _ in range(3):
            two.pause()
            three.pause()
            one.wait_serving()
            two.resume()
            three.resume()
            wait_for(lambda: one.mode() is None, 'server 1 to stop')
            wait_for(lambda: 'leader' in (two.mode(), three.mode()),
                     'a leader')
            equal(two.corral('get', '/a'), 'new')
        one.stop()
        e.alone, one.config = False, e.config  # List server 2 in zoo.cfg.
        one.write_files()
        capture([CORRALD, '--quarantine', one.config_path], status=0)
        one.start()
        wait_for(lambda: one.mode() == 'follower', 'server 1 to rejoin', 30)
        equal(one.corral('get', '/a'), 'new')


def test_a_server_that_reverted_to_its_standalone_data_rejoins() -> None:
    check_reverted_voter_rejoins(has_observer=False)


def test_a_server_that_reverted_to_the_only_voter_rejoins() -> None:
    check_reverted_voter_rejoins(has_observer=True)


def test_voters_without_a_leader_do_not_follow_a_reverted_sole_voter() -> None:
    with Growing(servers=3, config=NO_RESTART_WAIT) as e:
        one, two, three = e.servers
        copy = one.data_dir + '.copy'
        # As in check_reverted_voter_rejoins(), zoo.cfg cannot be rewritten.
        one.config_path = os.path.join(one.directory, 'z' * 250)
        one.start().wait_serving()
        one.corral('create', '/a', 'old')
        one.stop()
        one.config += 'server.%s\njoinEnsemble=true\n' % e.line(one)
        one.start().wait_serving()
        two.start()
        three.start()
        one.corral('server', 'add', e.line(one), e.line(two, ':observer'))
        copy_while_running(one, copy)
        one.corral('server', 'add', *map(e.line, e.servers))
        one.corral('set', '/a', 'new')
        for member in two, three:
            member.corral('sync')
        for member in e.servers:
            member.pause()
        for member in e.servers:
            member.kill()
        shutil.rmtree(one.data_dir)
        os.rename(copy, one.data_dir)
        # Server 2 would not follow an epoch that is lower than its own.
        for _ in range(3):
            one.start().wait_serving()
            one.stop()
        one.start().wait_serving()
        two.start()
        wait_for(lambda: two.mode() or
                 'event=competing_leader' in one.log_text(), 'a decision')
        equal((one.mode(), two.mode()), (None, None))
        status = wait_for_status(one, 'servers on the other side: 2')
        assert 'newest data' not in status, status
        three.start()
        for member in two, three:
            member.wait_serving()
            equal(member.corral('get', '/a'), 'new')
            assert 'lost.1' not in os.listdir(member.data_dir)
        equal(one.mode(), None)


def test_removed_servers_with_old_data_do_not_displace_a_sole_voter() -> None:
    """The removed servers have a later membership record and the same epoch,
    exactly as if the data of server 1 had reverted."""
    config = NO_RESTART_WAIT + 'reconfigEnabled=true\nstandaloneEnabled=false'
    with NamedPorts(servers=3, config=config).running() as e:
        one, two, three = e.servers
        one.corral('leader', 'move', '1')
        e.wait_serving()
        for member in two, three:
            member.corral('sync')
            copy_while_running(member, member.data_dir + '.copy')
        one.corral('server', 'remove', '2', '3')
        one.corral('create', '/a', 'kept')
        for member in e.servers:
            member.stop()
        mock.patch.object(one, 'write_files').start()
        for member in two, three:
            shutil.rmtree(member.data_dir)
            os.rename(member.data_dir + '.copy', member.data_dir)
        start([two, three])
        two.corral('server', 'demote', '1')
        two.pause()
        three.pause()
        one.start().wait_serving()
        two.resume()
        three.resume()
        one.wait_log('event=competing_leader')
        equal(one.mode(), None)
        # The sole voter does not follow a leader with a later epoch either.
        one.stop()
        for _ in range(3):
            two.stop()
            two.start().wait_serving()
        one.start()
        wait_for_status(one, 'servers on the other side: ')
        # The other side loses its leader, but could elect another one.
        two.stop()
        wait_for_status(one, 'servers on the other side: 3')
        three.stop()
        assert 'split brain' not in one.corral('status', '--wait', '30s')
        equal(one.corral('get', '/a'), 'kept')
        one.corral('set', '/a', 'written')


def test_recovery_accepts_data_older_than_the_dynamic_config() -> None:
    with Growing(servers=3) as e:
        one = e.servers[0]
        copy = one.data_dir + '.copy'
        start_with_rewritable_files(e)
        one.corral('create', '/a', 'kept')
        one.stop()
        shutil.copytree(one.data_dir, copy)
        one.start().wait_serving()
        one.corral('server', 'add', *map(e.line, e.servers))
        one.stop()
        for member in e.servers[1:]:
            member.kill()
        shutil.rmtree(one.data_dir)
        os.rename(copy, one.data_dir)
        capture([CORRALD, '--new-ensemble', one.config_path], status=0)
        one.start().wait_serving()
        equal(one.corral('get', '/a'), 'kept')


if __name__ == '__main__':
    named_tests.main(globals())
