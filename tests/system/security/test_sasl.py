#!/usr/bin/env python3
"""Tests SASL with corral and with unmodified clients: kazoo, and Apache's Java
shell with a password, a keytab or tickets from kinit. The tests start their
own KDC."""

import base64
import contextlib
import ctypes
import os
import re
import shutil
import signal
import subprocess
from pathlib import Path
from typing import Any, Iterator, List, Optional, Sequence

from harness import apache_server, jvm, kerberos, named_tests, zkwire
from harness.checks import wait_for
from harness.corral_server import CorralServer
from harness.corral_web import Answer, Web
from harness.kazoo_client import Kazoo
from harness.processes import capture
from harness.programs import CORRAL

from kazoo.client import KazooClient, KazooState
import kazoo.exceptions
import kazoo.security

DEADLINE = 30
DIGEST = 'org.apache.zookeeper.server.auth.DigestLoginModule required '
KERBEROS = 'com.sun.security.auth.module.Krb5LoginModule required '
LETTERS = (('jürgen', 'käse'), ('пётр', 'käse'), ('jörg', 'сыр'))
PROVIDER = 'org.apache.zookeeper.server.auth.SASLAuthenticationProvider'


class Scene:
    """One realm and one corrald for all tests."""

    def __init__(self) -> None:
        self.realm = kerberos.Realm()
        self.realm.start()
        self.key = self.realm.keytab('zookeeper/localhost')
        self.users = self.realm.keytab('app/host1', 'bob')
        self.server_module = KERBEROS + (
            'useKeyTab=true storeKey=true keyTab="%s" '
            'principal="zookeeper/localhost@%s";' %
            (self.key, kerberos.REALM))
        self.server = CorralServer(
            'java.security.auth.login.config=%s\n'
            'kerberos.removeHostFromPrincipal=true\n'
            'superUser=root\n' % self.jaas('server', 'Server', (
                DIGEST + 'user_bob="bobs" user_root="roots" ' +
                ' '.join('user_%s="%s"' % user for user in LETTERS) + ';',
                self.server_module)),
            env=self.realm.env)

    def jaas(self, name: str, section: str, modules: Sequence[str]) -> str:
        path = os.path.join(self.realm.dir, name + '.conf')
        with open(path, 'w', encoding='utf-8') as out:
            out.write('%s {\n%s\n};\n' % (section, '\n'.join(modules)))
        return path

    def kazoo(self, port: int, user: str, password: str,
              states: Optional[List[str]] = None) -> Any:
        client = KazooClient(
            'localhost:%d' % port, timeout=DEADLINE,
            connection_retry={'max_tries': 0},
            sasl_options={'mechanism': 'DIGEST-MD5', 'username': user,
                          'password': password})
        if states is None:
            client.start(timeout=DEADLINE)
        else:  # A rejection may arrive before start() returns.
            client.add_listener(states.append)
            client.start_async()
        return client

    def java(self, port: int, name: str, module: str) -> List[str]:
        """Returns the Java shell's identity as an ACL and whoami report it."""
        done = subprocess.run(
            [*jvm.command(),
             '-Dfile.encoding=UTF-8', '-Dstdout.encoding=UTF-8',
             '-cp', apache_server.class_path(),
             '-Djava.net.preferIPv4Stack=true',  # localhost can also be ::1.
             '-Djava.security.krb5.conf=' + self.realm.conf,
             '-Dzookeeper.sasl.client.canonicalize.hostname=false',
             '-Djava.security.auth.login.config=' +
             self.jaas(name, 'Client', (module,)),
             'org.apache.zookeeper.ZooKeeperMain',
             '-server', 'localhost:%d' % port],
            input='create /%s x auth::cdrwa\ngetAcl /%s\nwhoami\nquit\n' %
            (name, name), encoding='utf-8', errors='replace', timeout=60,
            stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
        found = re.findall("^(?:'sasl,'|sasl: )(.*)$", done.stdout, re.M)
        assert len(found) == 2, done.stdout
        return found

    def close(self) -> None:
        self.server.close()
        self.realm.close()


scene: Scene = named_tests.UNSET


def test_kazoo_authenticates_with_a_password() -> None:
    port = scene.server.port
    bob = scene.kazoo(port, 'bob', 'bobs')
    bob.create('/bobs', b'x', acl=[
        kazoo.security.make_acl('sasl', 'bob', all=True)])
    assert bob.get('/bobs')[0] == b'x'
    nobody = Kazoo(scene.server.hosts)
    try:
        nobody.get('/bobs')
        raise AssertionError('read without a right')
    except kazoo.exceptions.NoAuthError:
        pass
    root = scene.kazoo(port, 'root', 'roots')
    root.set('/bobs', b'y')
    for client in (bob, nobody, root):
        client.stop()
        client.close()


def test_non_ascii_names_and_passwords_are_accepted() -> None:
    """ZooKeeper rejects such credentials from kazoo, which hashes them without
    conversion."""
    for name, password in LETTERS:
        client = scene.kazoo(scene.server.port, name, password)
        client.create('/' + name, acl=[
            kazoo.security.make_acl('sasl', name, all=True)])
        client.set('/' + name, b'x')
        client.stop()
        client.close()
        assert 'sasl:%s\n' % name in corral('--sasl', 'DIGEST-MD5:' + name,
                                            CORRAL_SASL_PASSWORD=password)


def expect_refusal(port: int, password: str) -> None:
    states: List[str] = []
    client = scene.kazoo(port, 'bob', password, states)
    wait_for(lambda: KazooState.LOST in states, 'the refusal', DEADLINE)
    client.stop()
    client.close()


def test_a_wrong_password_is_rejected_and_not_logged() -> None:
    server = scene.server
    expect_refusal(server.port, 'guess')
    server.wait_log('event=sasl_failed reason="wrong password" user=bob',
                    DEADLINE)
    log = server.log_text()
    assert 'guess' not in log and 'bobs' not in log, log


def test_sighup_reloads_the_sasl_users() -> None:
    server = scene.server
    log_in = scene.kazoo
    path = os.path.join(scene.realm.dir, 'server.conf')
    before = Path(path).read_text(encoding='utf-8')

    def change(text: str, event: str) -> None:
        seen = server.log_text().count(event)
        Path(path).write_text(text, encoding='utf-8')
        server.process.send_signal(signal.SIGHUP)
        wait_for(lambda: server.log_text().count(event) > seen, event)

    change(before.replace('"bobs"', '"bobs'), 'event=sasl_not_reloaded')
    change(before.replace('user_bob=', 'user_carl="carls" user_bob='),
           'event=reloaded what=jaas.conf')

    carl = log_in(server.port, 'carl', 'carls')
    path = carl.create('/carl', acl=[
        kazoo.security.make_acl('auth', '', all=True)])
    assert [(acl.id.scheme, acl.id.id) for acl in carl.get_acls(path)[0]] == [
        ('sasl', 'carl')]
    carl.stop()
    carl.close()


def test_a_server_without_sasl_rejects_a_sasl_client() -> None:
    """Otherwise, kazoo would retry forever."""
    with CorralServer() as server:
        expect_refusal(server.port, 'bobs')


def test_java_authenticates_with_a_password() -> None:
    assert scene.java(scene.server.port, 'password', DIGEST +
                      'username="jürgen" password="käse";') == ['jürgen'] * 2


def test_java_authenticates_with_tickets_from_kinit() -> None:
    scene.realm.log_in('bob', scene.users)
    cache = scene.realm.env['KRB5CCNAME'][len('FILE:'):]
    assert scene.java(
        scene.server.port, 'kinit', KERBEROS +
        'useTicketCache=true ticketCache="%s";' % cache
    ) == ['bob@' + kerberos.REALM] * 2


def test_a_java_client_with_a_keytab_gets_the_same_identity_as_on_zookeeper(
) -> None:
    module = KERBEROS + ('useKeyTab=true storeKey=true keyTab="%s" '
                         'principal="app/host1@%s";' %
                         (scene.users, kerberos.REALM))
    ours = scene.java(scene.server.port, 'keytab', module)
    assert ours == ['app@' + kerberos.REALM] * 2, ours
    properties = ('java.security.krb5.conf=' + scene.realm.conf,
                  'java.security.auth.login.config=' +
                  scene.jaas('apache', 'Server', (scene.server_module,)))
    config = ('authProvider.1=' + PROVIDER,
              'kerberos.removeHostFromPrincipal=true')
    with apache_server.ApacheServer(properties=properties,
                                    config=config) as apache:
        theirs = scene.java(apache.port, 'keytab', module)
    assert ours == theirs, (ours, theirs)


def corral(*options: str, status: int = 0, port: int = 0,
           **env: str) -> str:
    """Returns the output of corral whoami, or its error message."""
    done = capture([CORRAL, '-s', 'localhost:%d' % (port or scene.server.port),
                    '-t', '%ds' % DEADLINE, *options, 'whoami'], status=status,
                   env={**os.environ, **scene.realm.env, **env},
                   timeout=2 * DEADLINE)
    return done.stderr if status else done.stdout


def test_the_cli_authenticates_with_a_password() -> None:
    assert 'sasl:bob\n' in corral('--sasl', 'DIGEST-MD5:bob',
                                  CORRAL_SASL_PASSWORD='bobs')
    assert 'SASL authentication failed' in corral(
        '--sasl', 'DIGEST-MD5:bob', status=6, CORRAL_SASL_PASSWORD='guess')


def test_the_http_api_authenticates_with_a_sasl_password() -> None:
    with Web('--servers', scene.server.hosts) as web:
        def call(password: str, **headers: str) -> Answer:
            user = base64.b64encode(b'bob:' + password.encode()).decode()
            return web('GET', '/v1/whoami', Authorization='Basic ' + user,
                       **headers)

        assert {'scheme': 'sasl', 'id': 'bob'} in call(
            'bobs', Corral_Login='sasl').json['ids']
        assert {'scheme': 'digest', 'id': 'bob'} in call('bobs').json['ids']
        refused = call('guess', Corral_Login='sasl')
        assert refused.status == 401, refused
        assert refused.json['error'] == 'AUTH_FAILED', refused
        assert call('bobs', Corral_Login='other').status == 400


def test_the_cli_authenticates_with_tickets_or_a_keytab() -> None:
    """The identity comes from the ticket cache, unless a keytab is
    specified."""
    scene.realm.log_in('bob', scene.users)
    assert 'sasl:bob@%s\n' % kerberos.REALM in corral('--sasl', 'GSSAPI')
    for user in '', ':app/host1':
        assert 'sasl:app@%s\n' % kerberos.REALM in corral(
            '--sasl', 'GSSAPI' + user, '--sasl-keytab', scene.users)
    why = corral('--sasl', 'GSSAPI', '-t', '3s', status=7,
                 KRB5CCNAME='FILE:/nonexistent/tickets')
    assert 'No Kerberos credentials available' in why, why
    why = corral('--sasl', 'GSSAPI', '-t', '3s', '--sasl-service', 'none/h',
                 status=7)
    assert 'none/h@%s not found in Kerberos database' % kerberos.REALM in \
        why, why


def kerberos_server(name: str, principal: str, keytab: str, config: str = '',
                    **env: str) -> CorralServer:
    return CorralServer(
        'java.security.auth.login.config=%s\n%s' % (
            scene.jaas(name, 'Server', (
                KERBEROS + 'useKeyTab=true keyTab="%s" principal="%s";' %
                (keytab, principal),)), config),
        env={**scene.realm.env, **env})


class Text(ctypes.Structure):  # gss_buffer_desc
    _fields_ = [('size', ctypes.c_size_t), ('bytes', ctypes.c_void_p)]


class Mechanism(ctypes.Structure):  # gss_OID_desc
    _fields_ = [('size', ctypes.c_uint32), ('bytes', ctypes.c_char_p)]


KRB5 = b'\x2a\x86\x48\x86\xf7\x12\x01\x02\x02'
# SPNEGO represents any mechanism other than Kerberos.
SPNEGO = b'\x2b\x06\x01\x05\x05\x02'


def offered_layers(mechanism: bytes) -> Optional[bytes]:
    """Authenticates as RFC 4752 specifies. Returns the security layers that
    the server offers, or None if the server rejects the client."""
    gss = ctypes.CDLL('libgssapi_krb5.so.2')
    by = ctypes.byref
    status, name = ctypes.c_uint32(), ctypes.c_void_p()
    context, out = ctypes.c_void_p(), Text()
    service = ctypes.create_string_buffer(b'zookeeper@localhost')

    def text(value: ctypes.Array[ctypes.c_char], size: int) -> Text:
        return Text(size, ctypes.cast(value, ctypes.c_void_p))

    assert gss.gss_import_name(
        by(status), by(text(service, 19)),
        ctypes.c_void_p.in_dll(gss, 'GSS_C_NT_HOSTBASED_SERVICE'),
        by(name)) == 0
    conn = zkwire.open_session(scene.server.address)
    answer = b''
    for xid in range(1, 9):
        got = ctypes.create_string_buffer(answer, len(answer))
        more = gss.gss_init_sec_context(
            by(status), None, by(context), name,
            by(Mechanism(len(mechanism), mechanism)), 2, 0, None,
            by(text(got, len(answer))), None, by(out), None, None)
        assert more in (0, 1), (more, status.value)
        conn.send_request(xid, 'sasl', token=ctypes.string_at(
            out.bytes, out.size) if out.size else b'')
        reply = zkwire.Reader(conn.read_frame())
        if (reply.i32(), reply.i64(), reply.i32())[2] != 0:
            return None
        answer = reply.blob()
        if not more:
            break
    conn.close()
    got = ctypes.create_string_buffer(answer, len(answer))
    assert gss.gss_unwrap(by(status), context, by(text(got, len(answer))),
                          by(out), None, None) == 0
    return ctypes.string_at(out.bytes, out.size)


def test_gssapi_offers_no_security_layer_and_rejects_spnego() -> None:
    """Without a security layer, the maximum message size must be zero."""
    scene.realm.log_in('bob', scene.users)
    os.environ.update(scene.realm.env)
    assert offered_layers(KRB5) == b'\1\0\0\0'
    assert offered_layers(SPNEGO) is None


def test_a_server_with_only_kerberos_accepts_no_password() -> None:
    config = 'SASLAuthenticationProvider.superPassword=old\n'
    with kerberos_server('only', 'zookeeper/localhost', scene.key,
                         config) as server:
        corral('--sasl', 'DIGEST-MD5:super', port=server.port, status=6,
               CORRAL_SASL_PASSWORD='old')


def test_the_kerberos_replay_cache_needs_no_file() -> None:
    """By default, Kerberos would write the replay cache to TMPDIR."""
    scene.realm.log_in('bob', scene.users)
    with kerberos_server('memory', 'zookeeper/localhost', scene.key,
                         TMPDIR='/nonexistent') as server:
        for _ in range(2):
            assert 'sasl:bob@' in corral('--sasl', 'GSSAPI', port=server.port)


def test_the_log_includes_the_kerberos_error() -> None:
    def expect(server: CorralServer, *reason: str) -> None:
        with server:
            corral('--sasl', 'GSSAPI', '--sasl-service', 'web/localhost',
                   port=server.port, status=6)
            server.wait_log('event=sasl_failed')
            line = re.search('event=sasl_failed .*', server.log_text())
            assert line and all(text in line.group() for text in reason), \
                server.log_text()
            assert 'clock' not in line.group().lower(), line.group()

    scene.realm.log_in('bob', scene.users)
    keytab = scene.realm.keytab('web/localhost')
    expect(kerberos_server('file', 'web/localhost', keytab,
                           KRB5RCACHENAME='file2:/nonexistent/used'),
           'No such file or directory', '/nonexistent/used')
    old = keytab + '.old'
    shutil.copy(keytab, old)
    scene.realm.run('kadmin.local', '-r', kerberos.REALM, 'ktadd', '-k',
                    keytab, 'web/localhost')
    scene.realm.log_in('bob', scene.users)
    expect(kerberos_server('old', 'web/localhost', old),
           'web/localhost@' + kerberos.REALM, 'keytab')


def test_the_default_realm_is_that_of_krb5_conf() -> None:
    """The realm does not come from the server's principal, which may omit
    it."""
    key = scene.key

    def who(name: str, realm: str, **env: str) -> str:
        with kerberos_server(name, 'zookeeper/localhost' + realm, key,
                             'kerberos.removeHostFromPrincipal=true\n'
                             'kerberos.removeRealmFromPrincipal=true\n',
                             **env) as server:
            return corral('--sasl', 'GSSAPI', port=server.port)

    scene.realm.log_in('app/host1', scene.users)
    assert 'sasl:app\n' in who('short', '')
    other = os.path.join(scene.realm.dir, 'krb5-other.conf')
    text = Path(scene.realm.conf).read_text(encoding='ascii')
    with open(other, 'w', encoding='ascii') as out:
        out.write(text.replace('default_realm = ', 'default_realm = OTHER.'))
    said = who(
        'other', '@' + kerberos.REALM, KRB5_CONFIG=other)
    assert 'sasl:app/host1@%s\n' % kerberos.REALM in said, said


def script_fixture() -> Iterator[None]:
    global scene
    if not kerberos.available():
        raise named_tests.Skip(
            'krb5-kdc, krb5-admin-server or krb5-user is missing')
    with contextlib.closing(Scene()) as scene:
        yield
        assert scene.server.stop() == 0, scene.server.log_text()


if __name__ == '__main__':
    named_tests.main(globals())
