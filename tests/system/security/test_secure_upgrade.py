#!/usr/bin/env python3
"""Tests that an installation that followed the guide "Setting up a secure
ensemble" of the baseline release upgrades without an edit. Requires LONG."""

import shutil
import socket
import ssl
from pathlib import Path
from typing import Any, Dict, Optional

from harness import named_tests, releases, zkwire
from harness.checks import equal, wait_for
from harness.corral_cli import Cli
from harness.ensemble import Member, NamedPorts
from harness.keep_going import keep_going
from harness.processes import capture
from harness.programs import CORRAL

ACL = 'x509:CN=billing:cdrwa'


class SecureMember(Member):
    """Connects with the administrator's certificate."""

    def secure(self, plain: socket.socket) -> ssl.SSLSocket:
        admin = self.ensemble.directory + '/certs/clients/admin/'
        context = ssl.create_default_context(cafile=admin + 'ca.crt')
        context.load_cert_chain(admin + 'tls.crt', admin + 'tls.key')
        return context.wrap_socket(plain, server_hostname=self.host)

    def word(self, word: str, deadline_s: Optional[float] = None) -> str:
        with socket.create_connection(self.address, deadline_s or 5) as plain:
            with self.secure(plain) as s:
                s.sendall(word.encode())
                return b''.join(iter(lambda: s.recv(65536), b'')).decode()

    def open_session(self, login: str = '') -> Any:
        conn = zkwire.Conn(self.address)
        conn.sock = self.secure(conn.sock)
        assert conn.handshake(), 'the session was refused'
        return conn


def test_an_installation_of_the_baseline_upgrades_without_an_edit() -> None:
    old = releases.program(releases.BASELINE, 'corral')
    with NamedPorts(config='X509AuthenticationProvider.superUser=CN=admin\n'
                    'tlsDir=tls\noperatorSocket=socket\n') as e:
        certs = e.directory + '/certs'

        def run(program: str, *words: str, status: int = 0) -> str:
            return str(capture([program, *words], status, merge=True,
                               env=Cli(e.hosts).env).stdout)

        def client(program: str, name: str, *words: str,
                   status: int = 0) -> str:
            return run(program, '--tls-dir', certs + '/' + name, *words,
                       status=status)

        def update_servers() -> None:
            for member in e.servers:
                shutil.copytree('%s/servers/server%d' % (certs, member.id),
                                member.directory + '/tls', dirs_exist_ok=True)

        def files() -> Dict[Path, bytes]:
            return {path: path.read_bytes() for pattern in ('zoo.cfg', 'tls/*')
                    for path in Path(e.directory).glob('*/' + pattern)}

        def check(program: str) -> None:
            assert 'Healthy' in client(program, 'clients/admin', 'status',
                                       '--wait', '60s')
            for member in e.servers:
                client(program, 'clients/billing', '-s',
                       member.hosts + '/billing', 'create', '--sequential',
                       '/job-')
                assert 'as revoked' in client(
                    program, 'revoked/billing.1', '-s', member.hosts, 'whoami',
                    status=7)
            client(program, 'clients/shop', 'ls', '/billing', status=6)

        run(old, 'cert', 'init', '--dir', certs)
        for member in e.servers:
            member.__class__ = SecureMember
            member.binary = releases.program(releases.BASELINE)
            run(old, 'cert', 'server', 'server%d' % member.id, '--dir', certs)
        update_servers()
        e.start().wait_serving()
        client(old, 'clients/admin', 'create', '/billing', '', ACL)
        client(old, 'clients/admin', 'subtree-acl', 'set', '/billing', ACL)
        for words in ('client shop', 'client billing', 'revoke billing',
                      'client billing'):
            run(old, 'cert', *words.split(), '--dir', certs)
        update_servers()
        for member in e.servers:
            wait_for(lambda: 'revoked_keys\t1\n' in member.word('hlth'),
                     'the list')
        check(old)

        before = files()
        for member in [*e.followers(), e.leader()]:
            equal(member.stop(), 0)
            member.binary = None
            member.start().wait_serving()
            for program in old, CORRAL:
                check(program)
                run(program, '--socket', member.directory + '/socket',
                    'sessions')
        assert 'Warning' not in client(CORRAL, 'clients/admin', 'status')
        keep_going(e)
        check(CORRAL)
        equal(len(client(CORRAL, 'clients/billing', 'ls', '/billing').split()),
              8 * len(e.servers))
        equal(files(), before)


if __name__ == '__main__':
    named_tests.main(globals())
