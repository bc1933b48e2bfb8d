#!/usr/bin/env python3
"""Clones, moves and restores the data of one server and of all servers, with
each kind of membership. The original ensemble is never affected, and the data
is served either at once or after the command that the server recommends."""

import contextlib
import functools
import itertools
import os
import re
import select
import shlex
import shutil
import socket
from pathlib import Path
from typing import Any, Callable, Iterator, List

from harness import named_tests
from harness.checks import equal, wait_for
from harness.ensemble import NO_RESTART_WAIT, Member, NamedPorts
from harness.processes import capture
from harness.programs import CORRAL, CORRALD

# "dynamic" servers rewrite zoo.cfg, and "read_only" servers cannot.
MEMBERSHIPS = 'static', 'dynamic', 'read_only'
OLD, NEW = '127.0.0.1', '127.0.0.2'


class Site(NamedPorts):
    """An ensemble on one host. Its files are written only by configure()."""

    def __init__(self, membership: str, host: str, servers: int = 3) -> None:
        super().__init__(servers=servers,
                         config=NO_RESTART_WAIT + 'preAllocSize=256\n')
        self.membership = membership
        self.wildcard = False
        for member in self.servers:
            member.host = host
            member.write_files = lambda: None
            if membership == 'read_only':
                # No temporary file can have a longer name, even for root.
                member.config_path = os.path.join(member.directory, 'z' * 250)
        self.configure()

    def config_text(self, member: Member) -> str:
        text = super().config_text(member)
        own = 'server.%d=' % member.id
        return text.replace(own + member.host, own + '0.0.0.0') \
            if self.wildcard else text

    def configure(self, *members: Member) -> None:
        for member in members or self.servers:
            type(member).write_files(member)

    def populate(self) -> None:
        self.start().wait_serving()
        self.servers[0].corral('create', '/kept', 'value')
        if self.membership != 'static':
            self.servers[0].make_membership_dynamic()
            for member in self.servers:
                member.wait_log('zoo.cfg.dynamic.' if self.membership ==
                                'dynamic' else 'event=members_not_written')
        check_serves(*self.servers)

    def stop(self) -> None:
        for member in self.servers:
            member.stop()


def line(member: Member) -> str:
    return '%d=%s:%d:%d;%s' % (member.id, member.host, member.quorum_port,
                               member.election_port, member.hosts)


def copy_directory(source: str, target: str) -> None:
    shutil.rmtree(target, ignore_errors=True)
    shutil.copytree(source, target, ignore=shutil.ignore_patterns('*.sock'))


def copy_data(original: Site, copy: Site) -> None:
    for source, target in zip(original.servers, copy.servers):
        copy_directory(source.data_dir, target.data_dir)


def check_serves(*members: Member) -> None:
    for member in members:
        member.wait_serving()
        member.corral('create', '--sequential', '/write')
        equal(member.corral('get', '/kept'), 'value')


def check_publishes(site: Site, former_host: str = OLD) -> None:
    """Clients that follow /zookeeper/config must stay at this site."""
    for member in site.servers:
        wait_for(lambda: former_host + ':' not in member.corral('config'),
                 'the new addresses in /zookeeper/config')


def check_works_and_restarts(site: Site, former_host: str = OLD) -> None:
    check_serves(*site.servers)
    check_publishes(site, former_host)
    site.stop()
    for member in site.servers:
        os.remove(member.log_path)
    site.start()
    check_serves(*site.servers)
    assert 'data_relocated' not in site.log_tails(100000)


@contextlib.contextmanager
def never_contacted(site: Site) -> Iterator[None]:
    """Listens on the ports of a stopped site, and expects no connection."""
    with contextlib.ExitStack() as stack:
        listeners = [
            stack.enter_context(socket.create_server((m.host, port)))
            for m in site.servers
            for port in (m.port, m.quorum_port, m.election_port)]
        yield
        equal(select.select(listeners, [], [], 0)[0], [])


@contextlib.contextmanager
def unaffected(site: Site) -> Iterator[None]:
    """Runs the original, and expects it to notice nothing of the copy."""
    site.start()
    check_serves(*site.servers)
    one = site.servers[0]
    before = one.corral('config'), one.corral('ls', '/')
    yield
    equal((one.corral('config'), one.corral('ls', '/')), before)
    check_serves(*site.servers)
    assert not re.search('event=(peer_refused|replaced)',
                         site.log_tails(100000))


def advice(member: Member) -> str:
    member.wait_log('event=data_relocated')
    return re.findall('event=data_relocated reason="(.*)"',
                      member.log_text())[-1]


def new_ensemble(member: Member) -> None:
    member.stop()
    capture([CORRALD, '--new-ensemble', '--yes', member.config_path], status=0)
    member.start().wait_serving()


def follow_advice_to_run_alone(member: Member) -> None:
    member.start()
    assert "'corrald --new-ensemble'" in advice(member)
    member.wait_log('event=waiting')
    equal(member.mode(), None)
    new_ensemble(member)


# ---- The table. Each scenario receives a stopped ensemble with data. ----

def clone_one(original: Site) -> None:
    with Site(original.membership, NEW, 1) as copy:
        copy.servers[0].config += 'standaloneEnabled=false\n'
        copy.configure()
        copy_data(original, copy)
        with unaffected(original):
            follow_advice_to_run_alone(copy.servers[0])
            check_works_and_restarts(copy)
        assert 'event=peer_' not in copy.log_tails()


def clone_all(original: Site) -> None:
    with Site(original.membership, NEW) as copy:
        copy_data(original, copy)
        with unaffected(original):
            check_works_and_restarts(copy.start())


def move_one(original: Site) -> None:
    one, _, three = original.servers
    three.host = NEW
    original.configure()
    original.start()
    if original.membership != 'static':
        command = shlex.split(advice(three).rpartition(': corral ')[2])
        one.wait_serving()
        one.corral(*command)
    check_serves(*original.servers)
    one.corral('leader', 'move', '3')
    wait_for(lambda: original.leader() is three, 'the moved server to lead')
    check_serves(*original.servers)
    assert 'server.3=%s:' % NEW in one.corral('config')


def move_all(original: Site) -> None:
    with Site(original.membership, NEW) as moved:
        copy_data(original, moved)
        # An empty server receives the former addresses with the old log.
        moved.servers[2].wipe()
        moved.configure()
        with never_contacted(original):
            check_works_and_restarts(moved.start())
        moved.stop()
        copy_data(moved, original)
        original.configure()
        with never_contacted(moved):
            check_works_and_restarts(original.start(), NEW)


def revert(original: Site, members: List[Member]) -> None:
    for member in members:
        copy_directory(member.data_dir, member.data_dir + '.backup')
    original.start().wait_serving()
    original.servers[0].corral('create', '/later')
    check_serves(*original.servers)
    original.stop()
    for member in members:
        copy_directory(member.data_dir + '.backup', member.data_dir)
    check_serves(*original.start().servers)


def restore_one(original: Site) -> None:
    revert(original, original.servers[:1])
    original.servers[0].corral('exists', '/later')


def restore_all(original: Site) -> None:
    revert(original, original.servers)
    original.servers[0].corral('exists', '/later', status=3)


def restore_one_among_empty_servers(original: Site) -> None:
    with Site(original.membership, NEW) as site, never_contacted(original):
        one, two, three = site.servers
        copy_directory(original.servers[2].data_dir, three.data_dir)
        one.start()
        two.start()
        follow_advice_to_run_alone(three)
        three.corral('server', 'promote', '1', '2')
        check_works_and_restarts(site)


# ---- Further cases ----

def move_a_quorum_only(original: Site) -> None:
    with Site(original.membership, NEW, 2) as moved, never_contacted(original):
        copy_data(original, moved)
        check_works_and_restarts(moved.start())
        if original.membership != 'static':
            one = moved.servers[0]
            assert 'server.3=unknown.invalid:' in one.corral('config')
            one.corral('server', 'remove', '3')


def clone_data_of_release_0_5_0(original: Site) -> None:
    for member in original.servers:
        Path(member.data_dir, 'known-addresses').unlink()
    with Site(original.membership, NEW) as copy:
        copy_data(original, copy)
        check_works_and_restarts(copy.start())
        # Copying such data again leaves the first copy's file in place.
        copy.stop()
        for source, target in zip(original.servers, copy.servers):
            leftover = Path(target.data_dir, 'known-addresses')
            text = leftover.read_text()
            copy_directory(source.data_dir, target.data_dir)
            leftover.write_text(text)
        with never_contacted(original):
            check_works_and_restarts(copy.start())


def clone_with_a_leftover_line(original: Site) -> None:
    with Site(original.membership, NEW, 1) as copy:
        one = copy.servers[0]
        one.config += 'server.%s\n' % line(original.servers[1])
        copy.configure()
        copy_data(original, copy)
        check_serves(*original.start().servers)
        assert 'remove their lines from zoo.cfg' in capture(
            [CORRALD, '--new-ensemble', one.config_path], status=1).stderr
        one.config = copy.config
        copy.configure()
        new_ensemble(one)
        check_serves(one, *original.servers)


def switch_to_aliases(original: Site) -> None:
    """One file names the same machines differently, and omits a server."""
    one, _, three = original.servers
    config = Path(three.config_path)
    config.write_text(re.sub(r'server\.2=.*\n', '', config.read_text())
                      .replace('=%s:' % OLD, '=localhost:'))
    check_serves(*original.start().servers)
    one.corral('leader', 'move', '3')
    wait_for(lambda: original.leader() is three, 'server 3 to lead')
    check_serves(*original.servers)
    equal(re.findall(r'server\.\d=(.*?):', three.corral('config')), [OLD] * 3)


def clone_to_a_standalone_server(original: Site) -> None:
    with Site(original.membership, NEW, 1) as copy:
        one = copy.servers[0]
        copy_data(original, copy)
        config = Path(one.config_path)
        config.write_text(re.sub(r'server\.1=.*\n', '', config.read_text()))
        with never_contacted(original):
            equal(one.start().wait_exit(), 1)
            assert "add this server's server.N line" in one.log_text()
            copy.configure()
            follow_advice_to_run_alone(one)
            check_works_and_restarts(copy)


def empty_a_member_without_server_lines(original: Site) -> None:
    """The server cannot listen on the stored address, as behind NAT."""
    one = original.servers[0]
    capture([CORRALD, '--quarantine', one.config_path], status=0)
    config = Path(one.config_path)
    config.write_text(re.sub(r'server\.\d=.*\n', '', config.read_text()))
    with socket.create_server((one.host, one.election_port)):
        equal(one.start().wait_exit(), 1)
    assert 'copy the server.N lines' in one.log_text()
    original.configure()
    check_serves(*original.start().servers)


def check_the_config_of_a_running_member(original: Site) -> None:
    """The stored address is in use, but not because the data is a copy."""
    one = original.start().wait_serving().servers[0]
    config = Path(one.config_path)
    config.write_text(re.sub(r'server\.\d=.*\n', '', config.read_text()))
    checked = capture([CORRALD, '--check-config', one.config_path], status=0)
    assert 'server.3=' in checked.stdout, checked


def clone_to_other_ports_after_a_windows_edit(original: Site) -> None:
    """Only known-addresses can reveal a copy on the same host."""
    known = Path(original.servers[0].data_dir, 'known-addresses')
    known.write_bytes(
        known.read_text().replace('\n', '\r\n').encode('utf-8-sig'))
    with Site(original.membership, OLD, 1) as copy:
        copy_data(original, copy)
        assert 'copied or moved' in advice(copy.servers[0].start())


def move_all_by_command(original: Site) -> None:
    """Afterward, no line of the read-only zoo.cfg is correct."""
    original.start().wait_serving()
    for member in original.servers:
        member.election_port = original.ports.take()
        original.leader().corral('server', 'add', '--force', line(member))
        check_serves(*original.servers)
    check_works_and_restarts(original, NEW)
    for member in original.servers:  # Release 0.5.0 did not write this file.
        Path(member.data_dir, 'known-addresses').unlink()
    check_works_and_restarts(original, NEW)


def run_scenario(scenario: Callable[[Site], None], membership: str) -> None:
    with Site(membership, OLD) as original:
        original.populate()
        original.stop()
        scenario(original)


def case(scenario: Callable[[Site], None], membership: str) -> Any:
    test: Any = functools.partial(run_scenario, scenario, membership)
    test.__name__ = 'test_%s_%s' % (scenario.__name__, membership)
    return test


def test_a_move_is_detected_despite_wildcard_addresses() -> None:
    with Site('read_only', OLD) as site:
        site.wildcard = True
        site.configure()
        site.populate()
        check_works_and_restarts(site, NEW)
        site.stop()
        for member in site.servers:
            member.host = NEW
        site.configure()
        check_works_and_restarts(site.start())


def test_an_empty_server_finds_a_leader_that_has_moved_under_tls() -> None:
    with Site('read_only', OLD) as site:
        one, two, three = site.servers
        directory = os.path.join(site.directory, 'certs')
        for words in ['init'], ['server', OLD], ['server', NEW]:
            capture([CORRAL, 'cert', *words, '--dir', directory], status=0)

        def configure(member: Member) -> None:
            member.config = site.config + 'tlsDir=%s/servers/%s\n' % (
                directory, member.host)
            site.configure(member)

        def corral(member: Member, *words: str) -> str:
            return capture([CORRAL, '-s', member.hosts, '--tls-dir',
                            directory + '/clients/admin', *words],
                           status=0).stdout

        for member in site.servers:
            configure(member)
        site.start()
        for member in site.servers:
            member.wait_log('event=serving ')
        corral(one, 'create', '/kept', 'value')
        for action in 'demote', 'promote':  # Make the membership dynamic.
            corral(one, 'server', action, '3')
        three.stop()
        three.host = NEW
        configure(three)
        three.start()
        corral(one, 'server', 'replace', line(three))
        corral(one, 'leader', 'move', '3')
        one.stop()
        one.wipe()
        os.mkdir(one.data_dir)
        Path(one.data_dir, 'myid').write_text('1\n')
        os.remove(one.log_path)
        one.start().wait_log('event=serving ', 60)
        equal(corral(one, 'get', '/kept'), 'value')


TESTS = (
    *itertools.starmap(case, itertools.product(
        (clone_one, clone_all, move_one, move_all, restore_one, restore_all,
         restore_one_among_empty_servers, move_a_quorum_only), MEMBERSHIPS)),
    case(clone_data_of_release_0_5_0, 'read_only'),
    case(clone_to_a_standalone_server, 'read_only'),
    case(empty_a_member_without_server_lines, 'read_only'),
    case(check_the_config_of_a_running_member, 'read_only'),
    case(clone_to_other_ports_after_a_windows_edit, 'dynamic'),
    case(switch_to_aliases, 'read_only'),
    case(clone_with_a_leftover_line, 'dynamic'),
    case(move_all_by_command, 'read_only'),
    test_a_move_is_detected_despite_wildcard_addresses,
    test_an_empty_server_finds_a_leader_that_has_moved_under_tls)

if __name__ == '__main__':
    named_tests.main(globals())
