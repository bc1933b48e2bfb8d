#!/usr/bin/env python3
"""Tests TLS and authentication. corral guard adds both for a program that has
neither, and both are used to close the session of a terminated program. Runs
on Corral and ZooKeeper servers that require a client certificate and
authentication."""

import contextlib
import functools
import os
import shutil
import signal
import socket
import struct
import subprocess
import sys
import tempfile
from typing import Any, Dict, Iterator, List, Tuple

from harness import apache_server, kerberos, named_tests, zkwire
from harness.certificates import Authority, jaas_file
from harness.checks import equal, wait_for
from harness.corral_server import CorralServer
from harness.guard_support import (Client, CorralProxy, Guard, Program,
                                   holder, process_ids, saved, state_file,
                                   wait_gone)
from harness.kazoo_client import Kazoo
from harness.processes import next_line
from harness.programs import CORRAL
from harness.proxy import Proxy
from harness.server_process import free_port

STACK = contextlib.ExitStack()
AUTH = ('--auth', 'digest:alice:hers')
WHOAMI = (CORRAL, '--quiet', 'whoami')


class Place:
    """Creates the certificates and password files."""

    def __init__(self) -> None:
        self.dir = STACK.enter_context(tempfile.TemporaryDirectory())
        self.authority = Authority(self.dir)
        self.server = self.authority.issue('server', san='IP:127.0.0.1')
        # ZooKeeper infers the format of a file from its name.
        self.trusted = shutil.copy(self.authority.file, self.dir + '/ca.pem')
        self.cert = self.authority.issue('me')
        self.tls = ('--tls-ca', self.authority.file, '--tls-cert', self.cert)
        self.sasl = ('--sasl', 'DIGEST-MD5:bob', '--sasl-password-file',
                     self.write('password', 'secret\n'))

    def write(self, name: str, text: str) -> str:
        with open(os.path.join(self.dir, name), 'w') as out:
            out.write(text)
        return out.name


@functools.lru_cache(maxsize=None)
def place() -> Place:
    return Place()


class Strict:
    """A server on which closing a session requires authentication. The minimum
    session timeout equals the maximum, so no session expires within a test's
    deadline."""

    def __init__(self, kind: str) -> None:
        self.kind = kind
        self.paths = 0
        self.port = free_port()
        self.hosts = '127.0.0.1:%d' % self.port
        config = [
            'secureClientPort=%d' % self.port, 'minSessionTimeout=40000',
            'maxSessionTimeout=40000', 'enforce.auth.enabled=true',
            'enforce.auth.schemes=sasl,digest']
        stores = [
            'ssl.keyStore.location=' + place().server,
            'ssl.trustStore.location=' + place().trusted]
        jaas = 'java.security.auth.login.config=' + jaas_file()
        if kind == 'corral':
            server = STACK.enter_context(CorralServer('\n'.join(
                config + stores + [jaas, 'tickTime=2000'])))
        else:
            server = apache_server.ApacheServer(properties=[
                jaas, *('zookeeper.' + line for line in stores)], config=[
                *config, 'serverCnxnFactory=org.apache.zookeeper.server.'
                'NettyServerCnxnFactory', 'authProvider.sasl=org.apache.'
                'zookeeper.server.auth.SASLAuthenticationProvider']).start()
            STACK.callback(server.close)
        self.plain = server.hosts
        self.zk = Kazoo(self.plain, 'looks:on')
        STACK.callback(self.zk.stop)

    def path(self) -> str:
        self.paths += 1
        return '/access-%d' % self.paths


@functools.lru_cache(maxsize=None)
def strict(kind: str) -> Strict:
    return Strict(kind)


def both() -> Iterator[Strict]:
    yield strict('corral')
    if apache_server.available():
        yield strict('apache')


def ids(hosts: str, options: Any = (), **more: Any) -> List[str]:
    """Returns the identities that a command without TLS or credentials has
    under the guard."""
    with state_file() as state, Guard(hosts, state, *WHOAMI, options=options,
                                      **more) as guard:
        equal((guard.wait(), guard.errors()), (0, ''))
        return sorted(guard.rest().decode().split())


# ---- the relay --------------------------------------------------------------

def test_the_relay_adds_tls_and_authentication() -> None:
    for s in both():
        equal(ids(s.hosts, place().tls + place().sasl + AUTH + (
            '--auth', 'digest:carol:hers')),
            ['digest:alice', 'digest:carol', 'ip:127.0.0.1', 'sasl:bob',
             'x509:CN=me'])
        equal(ids(s.plain, place().sasl), ['ip:127.0.0.1', 'sasl:bob'])


def test_a_move_repeats_tls_and_authentication() -> None:
    with contextlib.closing(Proxy(('127.0.0.1', strict('corral').port))
                            ) as network, CorralProxy(
            network.hosts, *place().tls, *place().sasl, *AUTH, '--user',
            str(os.getuid())) as proxy, \
            zkwire.open_session(proxy.address, 'carol:hers') as conn:
        before = conn.must('whoAmI').body
        for name in 'CN=me', 'bob', 'alice', 'carol':
            assert name in str(before), before
        network.cut()
        equal(conn.must('whoAmI').body, before)
        equal(proxy.metrics()['moves_total'], 1)


def test_the_guard_reads_credentials_from_the_environment() -> None:
    """The command inherits none of these variables."""
    env = {'CORRAL_TLS': 'on', 'CORRAL_TLS_CA': place().authority.file,
           'CORRAL_TLS_CERT': place().cert, 'CORRAL_SASL': 'DIGEST-MD5:bob',
           'CORRAL_SASL_PASSWORD': 'secret', 'CORRAL_AUTH': 'digest:alice:x'}
    hosts = strict('corral').hosts
    equal(ids(hosts, env=env),
          ['digest:alice', 'ip:127.0.0.1', 'sasl:bob', 'x509:CN=me'])
    with state_file() as state, Guard(hosts, state, 'env', env=env) as guard:
        equal([line.split('=')[0] for line in guard.rest().decode().split('\n')
               if line.startswith('CORRAL_') and
               not line.startswith('CORRAL_CONFIG=')],
              ['CORRAL_SERVERS', 'CORRAL_GUARD_SERVERS'])


def test_sessions_are_closed_over_tls_and_sasl() -> None:
    options = place().tls + place().sasl
    for s in both():
        path = s.path()
        proxy = Proxy(('127.0.0.1', s.port))
        with state_file() as state:
            # On ZooKeeper, the next start cannot close a stale session.
            if s is strict('corral'):
                with holder(s, state, path, options=options) as guard:
                    guard.held()
                    for pid in (guard.process.pid, *process_ids(state)):
                        os.kill(pid, signal.SIGKILL)
            with holder(s, state, path, proxy.hosts, options=options) as guard:
                # With a stale session, the holder would print "exists".
                pid = guard.held()
                for _ in range(3):  # Each new connection authenticates again.
                    proxy.cut()
                    guard.ask()
                os.kill(pid, signal.SIGKILL)
                wait_gone(s, path, 'by TLS and SASL')
                equal(guard.wait(), 128 + signal.SIGKILL)
        proxy.close()


@contextlib.contextmanager
def relay(hosts: str, options: Any) -> Iterator[Tuple[Guard, int]]:
    with state_file() as state, Guard(hosts, state, 'sh', '-c',
                                      'echo; read end',
                                      options=options) as guard:
        guard.line()
        yield guard, int(saved(state)['port'][0])
        guard.tell('end')
        equal(guard.wait(), 0)


def test_the_tls_relay_forwards_all_kinds_of_traffic() -> None:
    """Covers large frames to a slow reader, four-letter commands, and requests
    that are sent together with the handshake."""
    data = os.urandom(1000000)
    for s in both():
        path = s.path()
        get = struct.pack('>ii', 4, len(path)) + path.encode() + b'\0'
        with relay(s.hosts, place().tls + AUTH) as (_, port):
            zk = Kazoo('127.0.0.1:%d' % port)
            zk.create(path)
            for result in [zk.set_async(path, data) for _ in range(5)]:
                result.get()
            zk.disconnect()
            with zkwire.Conn(('127.0.0.1', port)) as client:
                client.send(zkwire.connect(timeout=40000) +
                            b''.join(zkwire.frame(zkwire.i32(xid) + get)
                                     for xid in range(1, 21)))
                assert client.read_frame()
                for xid in range(1, 21):
                    reply = client.read_raw_reply()
                    equal((reply.xid, reply.err), (xid, 0))
                    assert reply.body[4:4 + len(data)] == data
            with socket.create_connection(('127.0.0.1', port), 30) as one:
                one.sendall(b'srvr')
                one.shutdown(socket.SHUT_WR)
                assert b'Mode: ' in one.makefile('rb').read()


def test_tls_and_authentication_failures_are_reported() -> None:
    """Each failure is reported once, however often the program retries, and
    the program receives no session."""
    here = place()
    os.mkdir(os.path.join(here.dir, 'other'))
    other = Authority(os.path.join(here.dir, 'other'))
    wrong = here.sasl[:3] + (here.write('wrong', 'guess\n'),)
    for s in both():
        for hosts, options, wanted in (
                (s.hosts, ('--tls-ca', other.file), 'TLS: '),
                (s.hosts.replace('127.0.0.1', 'localhost'), here.tls,
                 'TLS: hostname mismatch'),
                (s.hosts, here.tls[:2], 'TLS: '),
                (s.hosts, (), 'requires TLS'),
                (s.plain, here.tls, 'TLS: '),
                (s.plain, wrong, 'cannot authenticate'),
                (s.plain, ('--auth', 'none:such'), 'cannot authenticate')):
            with relay(hosts, options) as (guard, port):
                for _ in range(3):
                    with zkwire.Conn(('127.0.0.1', port)) as client:
                        assert not client.handshake() and client.closed
                line = next_line(guard.process, wanted,
                                 stream=guard.process.stderr).decode()
                assert hosts in line and wanted in line, line
            assert line not in guard.errors()


def test_the_relay_skips_a_server_with_a_wrong_certificate() -> None:
    hosts = strict('corral').hosts
    with relay(hosts.replace('127.0.0.1', 'localhost') + ',' + hosts,
               place().tls + AUTH) as (_, port):
        for _ in range(2):
            with zkwire.Conn(('127.0.0.1', port)) as client:
                assert client.handshake(timeout=10000)


def test_the_relay_skips_a_server_that_hangs_in_the_tls_handshake() -> None:
    """The client gives up on that server long before the relay would."""
    s = strict('corral')
    proxies = [Proxy(('127.0.0.1', s.port)) for _ in range(3)]
    with relay(','.join(proxy.hosts for proxy in proxies),
               place().tls + AUTH + ('--no-early-moves',)) as (_, port):
        with zkwire.Conn(('127.0.0.1', port)) as first:
            assert first.handshake(timeout=40000)
        used, = [i for i, proxy in enumerate(proxies) if proxy.bytes['up']]
        silent = proxies[(used + 1) % 3]
        silent.hold()
        with zkwire.Conn(('127.0.0.1', port)) as second:
            second.send(zkwire.connect(40000, first.session, first.password))
            wait_for(lambda: silent.bytes['up'], 'its TLS')
        sent = silent.bytes['up']
        with zkwire.Conn(('127.0.0.1', port)) as third:
            assert third.handshake(timeout=40000, session=first.session,
                                   password=first.password)
            equal(third.session, first.session)
        equal(silent.bytes['up'], sent)
    for proxy in proxies:
        proxy.close()


def test_the_authenticating_relay_serves_only_allowed_users() -> None:
    if os.getuid() != 0:
        raise named_tests.Skip('only root can be two users')
    ask = ('import encodings.idna, os, socket, sys; os.setuid(65534); '
           's = socket.create_connection(("127.0.0.1", int(sys.argv[1]))); '
           's.sendall(b"\\0\\0\\0\\x2d" + bytes(27) + b"\\x10" + bytes(17)); '
           'print(len(s.recv(4)))')
    for more, served in ((), False), (('--user', 'nobody'), True):
        with relay(strict('corral').hosts,
                   place().tls + AUTH + more) as (_, port):
            done = subprocess.run([sys.executable, '-c', ask, str(port)],
                                  capture_output=True, timeout=30)
            equal(done.stdout == b'4\n', served)


def test_the_relay_authenticates_with_kerberos() -> None:
    if not kerberos.available():
        raise named_tests.Skip('no KDC here')
    with kerberos.Realm() as realm:
        jaas = place().write(
            'kerberos.conf', 'Server { com.sun.security.auth.module.'
            'Krb5LoginModule required useKeyTab=true storeKey=true '
            'keyTab="%s" principal="zookeeper/localhost@%s"; };\n' % (
                realm.keytab('zookeeper/localhost'), kerberos.REALM))
        with CorralServer('java.security.auth.login.config=' + jaas,
                          env=realm.env) as server:
            found = ids('localhost:%d' % server.port,
                        ('--sasl', 'GSSAPI', '--sasl-keytab',
                         realm.keytab('app')), env=realm.env)
            assert any(one.startswith('sasl:app') for one in found), found


# ---- helper processes -------------------------------------------------------

def test_the_lock_of_a_killed_corral_lock_process_is_released_over_tls(
) -> None:
    for s in both():
        for login in (place().sasl, AUTH):
            path = s.path()
            with Program(CORRAL, '-s', s.hosts, *place().tls, *login, 'lock',
                         path, '--', 'sh', '-c',
                         'echo $CORRAL_NODE; exec sleep 1000') as lock:
                node = path + '/' + lock.line()
                assert s.zk.exists(node)
                lock.process.kill()
                wait_gone(s, node, 'corral lock ' + login[0])


def test_sessions_of_a_killed_c_program_are_closed_over_tls() -> None:
    logins: List[Dict[str, str]] = [
        {'sasl': 'DIGEST-MD5', 'sasl_user': 'bob', 'sasl_password': 'secret'},
        {'auth': 'alice:hers'}]
    for s in both():
        for login in logins:
            path = s.path()
            with state_file() as state:
                options = dict(login, state_file=state, tls_cert=place().cert,
                               tls_ca=place().authority.file)
                with Client(s.hosts, path, helper='', **options) as client:
                    client.held()
                with Client(s.hosts, path, **options) as client:
                    # With a stale session, the client would print "exists".
                    client.held()
                wait_gone(s, path, 'C with ' + next(iter(login)))


def script_fixture() -> Iterator[None]:
    with STACK:
        yield


if __name__ == '__main__':
    named_tests.main(globals())
