#!/usr/bin/env python3
"""Tests that an application cannot become an administrator by changing the
ACL of the root, and who may change that ACL."""

import re

from harness import named_tests, zkwire
from harness.checks import equal
from harness.corral_cli import Cli
from harness.corral_server import ADMIN, CorralServer
from harness.corral_web import Api
from harness.ensemble import Ensemble
from harness.fenced import basic
from harness.processes import capture
from harness.programs import CORRAL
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


def test_owning_the_root_does_not_make_an_administrator() -> None:
    with CorralServer(ADMIN) as server, \
            zkwire.open_session(server.address) as other:
        app = Cli(server.hosts, CORRAL_AUTH=APP)
        app('setacl', '/', 'world:anyone:cdrw,%s:cdrwa' % APP)
        for words in (['sessions'], ['backup', '-'], ['usage'],
                      ['session', 'close', hex(other.session)],
                      ['log', '--redact', '/', '--yes']):
            refusal = capture([CORRAL, '-s', server.hosts, '--auth', APP,
                               *words], status=DENIED).stderr
            assert "'administrators'" in refusal, refusal
            assert '--operator' in refusal, refusal
        api = Api('127.0.0.1', server.http_port())
        for method, path in (('GET', '/v1/sessions'),
                             ('GET', '/commands/snapshot')):
            answer = api(method, path, **basic('app:password'))
            equal(answer.status, 403)
            assert b'administrators key' in answer.body, answer.body
        other.must('exists', path='/', watch=False)
        server.corral('sessions')


def test_the_owner_of_a_restricted_root_can_still_change_its_acl() -> None:
    with CorralServer() as server:
        app = Cli(server.hosts, CORRAL_AUTH=APP)
        app('setacl', '/', 'creator')
        server.config = ADMINISTRATORS
        server.restart()
        app('setacl', '/', 'world:anyone:r,%s:cdrwa' % APP)
        app('sessions', status=DENIED)
        Cli(server.hosts, CORRAL_AUTH=BOB)('sessions')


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


def test_a_restore_does_not_open_the_builtin_znodes() -> None:
    builtin = '/', '/zookeeper', '/zookeeper/quota'
    with CorralServer() as source, CorralServer(ADMINISTRATORS) as target:
        def acls() -> list:
            return [target.corral('getacl', path) for path in builtin]

        empty, used, closed = (source.directory + name
                               for name in ('/empty', '/used', '/closed'))
        source.corral('backup', empty)
        source.corral('create', '/a', 'saved')
        source.corral('set', '/', 'root')
        source.corral('backup', used)
        source.corral('setacl', '/', 'read')
        source.corral('backup', closed)
        bob = Cli(target.hosts, CORRAL_AUTH=BOB)
        for path in builtin:
            target.corral('setacl', path, 'world:anyone:r,%s:cdrwa' % APP)
        before = acls()
        # Bob is an administrator, but cannot read the password hash.
        bob('restore', '--yes', used, status=DENIED)
        bob('get', '/a', status=3)
        for backup in empty, used:
            assert 'keeping the current ACL of /,' in \
                target.corral('restore', '--yes', backup)
            equal(acls(), before)
            Cli(target.hosts)('create', '/b', status=DENIED)
        equal([bob('get', path) for path in ('/', '/a')], ['root', 'saved'])
        target.corral('restore', '--yes', closed)
        equal(acls(), [source.corral('getacl', '/'), *before[1:]])


if __name__ == '__main__':
    named_tests.main(globals())
