#!/usr/bin/env python3
"""Tests servers under common host name configurations: the server's own name
in /etc/hosts, 0.0.0.0 in its own server line, a DNS search list, and name
servers that fail or do not reply. The tests run in a separate network
namespace, in which each server has its own address and /etc/hosts.

    test_host_names.py [NAME...]

The exit status is 77 if network namespaces are unavailable."""

import os
import re
import select
import socket
import struct
import subprocess
import sys
import tempfile
import time
from pathlib import Path
from typing import Any, Dict, Iterator, List
from unittest import mock

from harness import SOURCE, named_tests
from harness.checks import equal, wait_for
from harness.corral_server import ADMIN
from harness.ensemble import NO_RESTART_WAIT, Ensemble, Growing
from harness.processes import capture
from harness.programs import CORRAL, CORRALD
from harness.tls_dir import request

sys.path.insert(0, os.path.join(SOURCE, 'tests', 'bench'))
import names  # noqa: E402

NAME = 'z%d.example'
DEADLINE_S = 30.0


def address(number: int) -> str:
    return '10.99.0.%d' % number


class Machines(Ensemble):  # type: ignore[misc]
    """Each server reads the /etc/hosts that hosts(its number) returns."""

    def __init__(self, hosts: Any, **options: Any) -> None:
        super().__init__(kind='corral', names=NAME, **options)
        for member in self.servers:
            path = os.path.join(member.directory, 'hosts')
            with open(path, 'w') as out:
                out.write('127.0.0.1 localhost\n' + ''.join(
                    '%s %s\n' % line for line in hosts(member.id).items()))
            member.prefix = ['unshare', '-m', 'sh', '-c',
                             'mount --bind "$0" /etc/hosts && exec "$@"', path]


class AnyAddress(Ensemble):  # type: ignore[misc]
    """Each server lists its own address as 0.0.0.0, as is common in Docker
    Compose files."""

    def config_text(self, member: Any) -> str:
        text: str = super().config_text(member)
        return text.replace('server.%d=%s:' % (member.id, member.host),
                            'server.%d=0.0.0.0:' % member.id)


def answers(host: str, port: int) -> bool:
    try:
        socket.create_connection((host, port), 1).close()
        return True
    except OSError:
        return False


def test_a_server_listens_on_all_addresses_if_its_name_resolves_to_127_0_1_1(
) -> None:
    """Debian's installer adds "127.0.1.1 NAME" to /etc/hosts, whereas the
    other servers resolve the name to the real address."""
    def hosts(own: int) -> Dict[str, str]:
        found = {address(n): NAME % n for n in (1, 2, 3) if n != own}
        found['127.0.1.1'] = NAME % own
        return found

    with Machines(hosts) as e:
        for member in e.servers:
            member.host = '127.0.1.1'
            member.config = 'clientPortAddress=%s\n' % (NAME % member.id)
        e.start()
        e.wait_serving(DEADLINE_S)
        for member in e.servers:
            log = member.log_text()
            assert 'listening on all addresses' in log, member
            assert 'remote clients cannot connect' in log, member
            assert answers(address(member.id), member.quorum_port), member


def test_the_http_port_accepts_the_names_in_the_servers_own_line() -> None:
    class ClientNames(Machines):
        def config_text(self, member: Any) -> str:
            return re.sub(r'(?m)^(server\.(\d)=[^;\n]*).*',
                          r'\1;c\2.example:%d' % member.port,
                          super().config_text(member))

    with ClientNames(lambda _: {address(n): '%s c%d.example' % (NAME % n, n)
                                for n in (1, 2, 3)}) as e:
        server = e.servers[0]
        server.host = address(1)
        server.config = ADMIN + 'clientPortAddress=c1.example\n'
        server.start()
        for host, status in (('z1.example', 200), ('C1.example', 200),
                             ('z2.example', 421), ('z1.example.com', 421)):
            equal(request(server.http_port(), '/v1',
                          headers={'Host': host + ':8080'})[0], status, host)


def test_a_quorum_forms_despite_an_unresolvable_peer() -> None:
    with Machines(lambda _: {'127.0.0.1': '%s %s' % (NAME % 1, NAME % 3)},
                  args=['--bootstrap']) as e:
        there = [e.servers[0], e.servers[2]]
        for member in there:
            member.start()
        for member in there:
            member.wait_serving(DEADLINE_S)
        there[1].wait_log('event=peer_unreachable link=election id=2 ',
                          DEADLINE_S)


def test_a_follower_does_not_wait_for_the_old_address_of_a_leader() -> None:
    """Server 2 opens the election link, so server 1 learns that the name of
    server 2 has a new address only when server 2 becomes the leader."""
    def hosts(own: int) -> Dict[str, str]:
        return {silent if (own, n) == (1, 2) else address(n): NAME % n
                for n in (1, 2, 3)}

    silent = '10.98.0.2'
    subprocess.run('ip link add silent type veth peer name end && '
                   'ip address add 10.98.0.1/24 dev silent && '
                   'ip link set silent up && ip link set end up && '
                   'ip neighbour add %s lladdr 2:0:0:0:0:1 dev silent' %
                   silent, shell=True, check=True)
    with Machines(hosts) as e:
        for member in e.servers:
            member.host = address(member.id)
            # The connection attempt would otherwise time out after 1.3 s.
            member.config = 'leaderTimeoutMs=60000\ninitLimit=1000\n'
        one, two, three = e.servers
        e.start()
        e.wait_serving(DEADLINE_S)
        three.corral('leader', 'move', '--wait', '20s', '3')
        one.wait_log('event=following leader=3', DEADLINE_S)
        path = Path(one.directory, 'hosts')
        path.write_text(path.read_text().replace(silent, address(2)))
        time.sleep(1)  # A server looks up a name at most once per second.
        before = len(one.log_text())
        three.corral('leader', 'move', '--wait', '20s', '2')
        wait_for(lambda: 'event=following leader=2' in one.log_text()[before:],
                 'server 1 to follow server 2', 15)


def test_a_single_host_ensemble_listens_only_on_loopback() -> None:
    with Machines(lambda _: {'127.0.1.1': ' '.join(
            NAME % n for n in (1, 2, 3))}) as e:
        e.start()
        e.wait_serving(DEADLINE_S)
        for member in e.servers:
            assert answers('127.0.1.1', member.quorum_port), member
            assert not answers(address(member.id), member.quorum_port), member
            assert 'own_name_local' not in member.log_text(), member


def test_an_explicit_loopback_address_is_kept_and_logged() -> None:
    """The address is kept because it was configured explicitly, although no
    other machine can reach it."""
    with Ensemble(kind='corral') as e:
        e.servers[1].host, e.servers[2].host = address(2), address(3)
        e.servers[0].start()
        e.servers[0].wait_log('event=own_name_local host=127.0.0.1',
                              DEADLINE_S)
        assert not answers(address(1), e.servers[0].quorum_port)


def test_the_wildcard_address_never_enters_the_membership() -> None:
    with AnyAddress(servers=4, kind='corral') as e:
        for member in e.servers:
            member.host = address(member.id)
        *old, new = e.servers
        new.config = 'joinEnsemble=true\n'
        e.servers = old
        e.start()
        e.wait_serving(DEADLINE_S)
        leader = e.leader()
        assert '=0.0.0.0:' not in leader.corral('config')
        e.servers = old + [new]
        new.start()
        line = '4=%s:%d:%d;%d' % (new.host, new.quorum_port,
                                  new.election_port, new.port)
        said = leader.corral('server', 'add', '--wait', '20s',
                             line.replace(new.host, '0.0.0.0'), status=1)
        assert '0.0.0.0' in said, said
        leader.corral('server', 'add', '--wait', '20s', line)
        config = leader.corral('config')
        for member in e.servers:
            assert 'server.%d=%s:' % (member.id, member.host) in config, config
        # The server keeps listening on all addresses, because the address by
        # which the other servers know it may not be a local address.
        follower = next(m for m in old if m is not leader)
        follower.wait_log('event=members_written', DEADLINE_S)
        follower.stop()
        with open(follower.config_path) as file:
            assert 'quorumListenOnAllIPs=true' in file.read()
        follower.write_files = lambda: None
        follower.start().wait_serving(DEADLINE_S)
        assert answers('127.0.0.1', follower.quorum_port)


def test_voters_can_be_promoted_after_a_recovery_on_0_0_0_0() -> None:
    with AnyAddress(servers=3, kind='corral') as e:
        for member in e.servers:
            member.host = address(member.id)
        one, two, _ = e.start().wait_serving(DEADLINE_S).servers
        for member in e.servers:
            member.stop()
        capture([CORRALD, '--new-ensemble', '--yes', one.config_path], 0)
        one.start().wait_serving(DEADLINE_S)
        for member in e.servers[1:]:
            member.start().wait_serving(DEADLINE_S)
        one.corral('server', 'promote', '2', '3')
        two.corral('create', '/after')
        assert 'server.1=%s:' % one.host in two.corral('config')


def test_ipv4_peer_addresses_are_not_logged_in_ipv6_form() -> None:
    """Dual-stack sockets report such an address as ::ffff:10.99.0.1, which
    machines without IPv6 cannot use."""
    with AnyAddress(servers=3, kind='corral') as e:
        e.start()
        e.wait_serving(DEADLINE_S)
        stranger = socket.create_connection(
            (address(1), e.servers[0].quorum_port), DEADLINE_S)
        stranger.sendall(b'GET / HTTP/1.1\r\n\r\n')
        e.servers[0].wait_log('event=peer_refused', DEADLINE_S)
        assert ' address=%s:' % address(1) in e.servers[0].log_text(), \
            e.servers[0].log_text()
        stranger.close()


def test_a_server_on_0_0_0_0_needs_its_real_address_to_add_a_peer() -> None:
    with AnyAddress(servers=2, kind='corral') as e:
        for member in e.servers:
            member.host = address(member.id)
        one, two = e.servers
        two.config = 'joinEnsemble=true\n'
        e.servers = [one]
        one.start().wait_serving(DEADLINE_S)
        e.servers = [one, two]
        two.start()
        lines = ['%d=%s:%d:%d;%d' % (m.id, m.host, m.quorum_port,
                                     m.election_port, m.port)
                 for m in e.servers]
        said = one.corral('server', 'add', lines[1], status=1)
        assert 'include it in the command' in said, said
        one.corral('server', 'add', '--wait', '20s', *lines)
        two.wait_serving(DEADLINE_S)
        assert '=0.0.0.0:' not in two.corral('config')


def test_migrate_replaces_0_0_0_0_with_the_host_name_in_the_commands_it_runs(
) -> None:
    """Each Corral server lists the ZooKeeper server on its own machine as
    0.0.0.0."""
    with Ensemble(servers=2) as e:
        pages = []
        for member in e.servers:
            port = e.ports.take()
            pages.append('127.0.0.1:%d' % port)
            member.config = 'admin.serverPort=%d\n' % port + ''.join(
                'migrateFrom.server.%d=%s:2888:3888\n' % (
                    n, '0.0.0.0' if n == member.id else NAME % n)
                for n in (1, 2))
            member.config += 'administrators=ip:127.0.0.1\n'
            member.start()
        asked = os.path.join(e.directory, 'asked')
        for page in pages:
            wait_for(lambda: answers('127.0.0.1', int(page.split(':')[1])),
                     'its page', DEADLINE_S)
        abort = [CORRAL, 'migrate', 'abort', '--run',
                 'echo {host} >>%s; false' % asked]
        said = capture([*abort, pages[0]], 1, merge=True).stdout
        assert 'migrateFrom.server.1' in said, said
        assert not os.path.exists(asked)
        said = capture([*abort, ','.join(pages)], 1, merge=True).stdout
        with open(asked) as file:
            assert sorted(file.read().split()) == [NAME % 1, NAME % 2], said


class Domains(names.NameServer):
    """A name server for names that need no search list but have fewer dots
    than ndots. One domain in the search list fails, and queries for z2.example
    receive no reply."""

    def __init__(self) -> None:
        super().__init__()
        with open('/etc/resolv.conf', 'w') as out:
            out.write('nameserver 127.0.0.1\nsearch svc.test corp.test\n'
                      'options ndots:5\n')

    @staticmethod
    def answer(at: socket.socket) -> None:
        while True:
            question, asker = at.recvfrom(512)
            if not question:
                at.close()
                return
            labels: List[str] = []
            end = 12
            while question[end]:
                size = question[end]
                labels.append(question[end + 1:end + 1 + size].decode())
                end += size + 1
            kind, = struct.unpack('>H', question[end + 1:end + 3])
            name = '.'.join(labels).lower()
            known = name in (NAME % 1, NAME % 3)
            if name == NAME % 2:
                continue
            data = b''
            if known and kind == names.ADDRESS:
                data = b'\xc0\x0c' + struct.pack(
                    '>HHIH', kind, 1, 0, 4) + socket.inet_aton('127.0.0.1')
            code = 2 if name.endswith('corp.test') else 0 if known else 3
            at.sendto(question[:2] + bytes([0x81, 0x80 | code]) + struct.pack(
                '>HHHH', 1, bool(data), 0, 0) + question[12:end + 5] + data,
                asker)


def test_names_resolve_although_a_search_domain_fails() -> None:
    """According to resolv.conf(5), each search domain is tried until one
    matches."""
    with Domains(), Ensemble(kind='corral', names=NAME,
                             args=['--bootstrap']) as e:
        there = [e.servers[0], e.servers[2]]
        for member in there:
            member.start()
        for member in there:
            member.wait_serving(DEADLINE_S)


class GrownMachines(Machines, Growing):  # type: ignore[misc]
    """Server 1 gets a standalone zoo.cfg at every start."""

    def __init__(self) -> None:
        super().__init__(lambda _: {address(n): NAME % n for n in (1, 2, 3)},
                         config=NO_RESTART_WAIT + 'preAllocSize=256\n')

    def line(self, member: Any, role: str = '') -> str:
        text: str = super().line(member, role)
        return text.replace('127.0.0.1', NAME % member.id)

    def grow(self) -> None:
        one = self.servers[0]
        self.start()
        one.wait_serving()
        one.corral('server', 'add', *map(self.line, self.servers))
        self.wait_serving()
        one.wait_log('event=members_written')


def test_a_member_without_a_server_line_starts_without_its_address() -> None:
    """The server could be a copy, so it waits for a member to connect."""
    with GrownMachines() as e:
        e.grow()
        one, *others = e.servers
        hosts = Path(one.directory, 'hosts')
        complete = hosts.read_text()

        # The server's name resolves only after the start.
        one.stop()
        hosts.write_text(complete.replace(NAME % 1, 'other'))
        one.start().wait_log('event=own_name_unknown')
        hosts.write_text(complete)
        one.wait_serving()

        # The name belongs to another machine, which may be a NAT gateway.
        for member in e.servers:
            member.stop()
        hosts.write_text(complete.replace(address(1), address(9)))
        equal(one.start().wait_exit(), 1)
        os.remove(one.log_path)
        one.config += 'quorumListenOnAllIPs=true\n'
        with socket.create_server(('', others[0].election_port)) as original:
            one.start().wait_log('event=waiting')
            equal(select.select([original], [], [], 0)[0], [])
        for member in others:
            member.start()
        e.wait_serving()
        others[0].corral('leader', 'move', '1')
        one.corral('create', '/written')
        equal(re.findall(r'server\.\d=(.*?):', one.corral('config')),
              [NAME % n for n in (1, 2, 3)])


def test_an_upgraded_member_with_a_localhost_line_has_not_moved() -> None:
    """The container image generates this line for a single server."""
    with GrownMachines() as e:
        e.grow()
        one = e.servers[0]
        one.stop()
        os.remove(os.path.join(one.data_dir, 'known-addresses'))
        text = e.config_text(one) + (
            'standaloneEnabled=false\ninitLimit=10\nsyncLimit=5\n'
            'server.1=127.0.0.1:%d:%d\n' % (one.quorum_port,
                                            one.election_port))
        with mock.patch.object(e, 'config_text', return_value=text):
            one.start().wait_serving()
        one.corral('create', '/written')
        assert 'data_relocated' not in one.log_text()


def script_fixture() -> Iterator[None]:
    if not names.enter():
        raise named_tests.Skip('no namespaces here')
    subprocess.run(['ip', 'link', 'set', 'lo', 'up'], check=True, timeout=60)
    for number in range(1, 5):
        subprocess.run(['ip', 'addr', 'add', address(number) + '/32',
                        'dev', 'lo'], check=True, timeout=60)
    with tempfile.NamedTemporaryFile('w') as switch:
        switch.write('hosts: files dns\n')
        switch.flush()
        for source, path in ((switch.name, '/etc/nsswitch.conf'),
                             ('/dev/null', '/etc/resolv.conf')):
            subprocess.run(['mount', '--bind', source, path], check=True,
                           timeout=60)
        yield


if __name__ == '__main__':
    named_tests.main(globals())
