#!/usr/bin/env python3
"""A membership change opens no plaintext port on servers that accept only
TLS."""

import re
from typing import Any

from harness import named_tests
from harness.certificates import Authority
from harness.checks import equal, wait_for
from harness.corral_cli import Cli
from harness.ensemble import Ensemble, Member
from harness.server_process import listens


class TlsOnly(Ensemble):
    """Each server has a secureClientPort and no clientPort."""

    def config_text(self, member: Member) -> str:
        return re.sub('(?m)^clientPort', 'secureClientPort',
                      super().config_text(member))


def start(e: Ensemble) -> Any:
    """Starts the servers, and returns a function that runs corral."""
    authority = Authority(e.directory)
    certificate, root = authority.issue('server'), authority.issue('root')
    for member in e.servers:
        member.config += (
            'ssl.keyStore.location=%s\nssl.trustStore.location=%s\n'
            'X509AuthenticationProvider.superUser=CN=root\n' %
            (certificate, authority.file))
        member.start()

    def corral(*words: str) -> Any:
        return Cli(e.servers[0].hosts).result(
            '--tls-ca', authority.file, '--tls-cert', root, *words)

    for member in e.servers:
        wait_for(lambda: corral('-s', member.hosts, 'sync')[0] == 0,
                 'a quorum')
    return corral


def line(member: Member, client_port: int = 0) -> str:
    return '%d=127.0.0.1:%d:%d%s' % (
        member.id, member.quorum_port, member.election_port,
        ';%d' % client_port if client_port else '')


def test_client_ports_are_not_added_to_servers_that_accept_only_tls() -> None:
    with TlsOnly(servers=3) as e:
        corral = start(e)
        ports = [e.ports.take() for _ in e.servers]
        status, _, errors = corral('server', 'add',
                                   *map(line, e.servers, ports))
        equal((status, b'plaintext' in errors), (1, True), errors)
        equal(corral('server', 'add', *map(line, e.servers))[0], 0)
        for action in 'add', 'replace':
            equal(corral('server', action, line(e.servers[2], ports[2]))[0], 0)
        assert b';' not in corral('config')[1]
        assert not any(listens(('127.0.0.1', port)) for port in ports)


if __name__ == '__main__':
    named_tests.main(globals())
