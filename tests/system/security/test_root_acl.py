#!/usr/bin/python3
"""Tests that an application cannot become an administrator by changing an open
ACL of the root."""

import re

from harness import named_tests
from harness.corral_cli import Cli
from harness.corral_server import CorralServer
from harness.ensemble import Ensemble
from harness.tls_dir import certificates

ADMINISTRATORS = 'administrators=digest:bob:fyVmFCwVbTJYrznoSu1koqYEYF0=\n'
BOB, APP = 'digest:bob:secret', 'digest:app:password'
DENIED = 6
WARNING = 'the ACL of / is open'


def test_only_administrators_change_an_open_acl() -> None:
    with Ensemble(config=ADMINISTRATORS).running() as e:
        for member in e.leader(), e.followers()[0]:
            bob = Cli(member.hosts, CORRAL_AUTH=BOB)
            app = Cli(member.hosts, CORRAL_AUTH=APP)
            for acl in ('open', 'ip:0.0.0.0/0:cdrwa',
                        'world:anyone:ra,%s:cdrwa' % APP):
                bob('setacl', '/', acl)
                app('setacl', '/', 'creator', status=DENIED)
                app('setacl', '/', acl)
                app('backup', '-', status=DENIED)
        # The root of a chroot is an ordinary znode.
        app('create', '/app')
        app('-s', member.hosts + '/app', 'setacl', '/', 'creator')


def test_an_import_cannot_change_an_open_acl() -> None:
    with CorralServer() as source, CorralServer(ADMINISTRATORS) as target:
        before = Cli(source.hosts, CORRAL_AUTH=APP)
        app = Cli(target.hosts, CORRAL_AUTH=APP)
        before('create', '/a')
        for acl, status in ('open', 0), ('creator', DENIED):
            before('setacl', '/', acl)
            app('import', '--overwrite', '-', status=status,
                stdin=before('export', '/').encode())
        app('sessions', status=DENIED)


def test_an_existing_administrator_keeps_the_role() -> None:
    with CorralServer() as server:
        app = Cli(server.hosts, CORRAL_AUTH=APP)
        app('setacl', '/', 'creator')
        server.config = ADMINISTRATORS
        server.restart()
        app('setacl', '/', 'world:anyone:r,%s:cdrwa' % APP)
        app('sessions')


def test_tls_dir_protects_a_root_that_was_used() -> None:
    with CorralServer() as server:
        server.corral('create', '/a')
        assert WARNING not in server.corral('status')
        server.config = certificates().config
        server.restart()
        corral, hosts = certificates().corral, server.hosts
        corral(hosts, 'alice', 'setacl', '/', 'creator', status=DENIED)
        corral(hosts, 'alice', 'sessions', status=DENIED)
        assert WARNING in corral(hosts, 'admin', 'status')
        assert '"root_open":true' in corral(hosts, 'admin', '-j', 'status')
        corral(hosts, 'admin', 'setacl', '/', 'world:anyone:r,auth::cdrwa')
        assert WARNING not in corral(hosts, 'admin', 'status')
        corral(hosts, 'alice', 'create', '/b', status=DENIED)
        corral(hosts, 'admin', 'create', '/b')


def test_tls_dir_protects_the_root_without_administrators() -> None:
    with CorralServer() as server:
        server.corral('create', '/a')
        server.config = certificates().config + 'administrators=\n'
        server.restart()
        for user in 'alice', 'admin':
            certificates().corral(server.hosts, user, 'setacl', '/', 'creator',
                                  status=DENIED)
        socket = re.findall(r'operator_socket path=(\S+)', server.log_text())
        Cli('')('--socket', socket[-1], 'setacl', '/', 'world:anyone:r')


if __name__ == '__main__':
    named_tests.main(globals())
