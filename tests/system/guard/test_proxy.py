#!/usr/bin/env python3
"""Tests that corral proxy hides the failure of a server from its clients, and
never hides the loss of a session. tests/unit/guard/test_mediator.c covers the
individual packets."""

import contextlib
import logging
import os
import queue
import signal
import socket
import subprocess
import threading
import time
from typing import Any, Iterator, List, Tuple

from harness import named_tests, zkwire
from harness.checks import equal, wait_for
from harness.claim_servers import each_server
from harness.corral_server import CorralServer
from harness.ensemble import NO_RESTART_WAIT, Ensemble, NamedPorts
from harness.guard_support import CorralProxy, Program
from harness.kazoo_client import Kazoo
from harness.private_hosts import PrivateHosts
from harness.programs import CORRAL
from harness.proxy import Proxy
from kazoo.security import make_digest_acl

logging.getLogger('kazoo').setLevel(logging.CRITICAL)
SHORT_SESSIONS = 'minSessionTimeout=1000\n'


def server_of(ensemble: Ensemble, session: int) -> Any:
    """Returns the server that has the session's connection."""
    return wait_for(lambda: [member for member in ensemble.servers
                             if 'sid=0x%x,' % session in member.word('cons')],
                    'the connection of the session')[0]


@contextlib.contextmanager
def breakable(config: str = '', *options: str
              ) -> Iterator[Tuple[CorralServer, Proxy, CorralProxy]]:
    """Yields a server, a network that can fail, and a proxy before both."""
    with CorralServer(config) as server, \
            contextlib.closing(Proxy(server.address)) as network, \
            CorralProxy(network.hosts, *options) as proxy:
        yield server, network, proxy


def test_kazoo_does_not_notice_a_crash_a_restart_or_a_hang() -> None:
    """Each write is applied once, and the watch and the authentication
    survive."""
    with Ensemble(config=NO_RESTART_WAIT + '4lw.commands.whitelist=*') as e:
        e.start().wait_serving()
        with CorralProxy(e.hosts) as proxy, \
                Kazoo(proxy.hosts, 'bob:secret', timeout=8) as zk:
            states: List[str] = []
            events: Any = queue.Queue()
            zk.add_listener(states.append)
            zk.create('/count', acl=[make_digest_acl('bob', 'secret',
                                                     all=True)])
            zk.exists('/later', watch=events.put)
            version = 0
            for moves, fault in enumerate(('kill', 'stop', 'pause'), 1):
                victim = server_of(e, zk.client_id[0])
                strike = threading.Thread(target=getattr(victim, fault))
                strike.start()
                while proxy.metrics()['moves_total'] < moves:
                    for write in [zk.set_async('/count', b'')
                                  for _ in range(50)]:
                        version += 1
                        equal(write.get(30).version, version)
                strike.join()
                if fault == 'pause':
                    victim.resume()
                else:
                    victim.start()
                e.wait_serving()
            zk.create('/later')
            equal(events.get(timeout=20).path, '/later')
            equal(zk.get('/count')[1].version, version)
            equal(states, [])


def test_lost_replies_and_events_are_replayed_in_order() -> None:
    with breakable() as (server, network, proxy), \
            zkwire.open_session(proxy.address) as conn, \
            zkwire.open_session(server.address) as other:
        conn.must('addWatch', path='/', mode=1)
        # The connection breaks within the second of three events.
        network.cut_after(50, 'down')
        other.must('multi', ops=[('create', {'path': path})
                                 for path in ('/a', '/b', '/c')])
        equal([conn.read_reply().body['path'] for _ in range(3)],
              [b'/a', b'/b', b'/c'])
        network.cut_after(1, 'down')
        equal(conn.must('create', path='/d').body['path'], b'/d')
        equal([event.body['path'] for event in conn.events], [b'/d'])
        equal(proxy.metrics(), {
            'connections': 1, 'handshakes_total': 1, 'moves_total': 2,
            'failed_moves_total': 0, 'unconfirmed_sessions_total': 0,
            'overtaken_requests_total': 0})


def test_the_client_is_disconnected_if_events_were_lost() -> None:
    """The missed events do not fit into the server's replay buffer."""
    with breakable('replayBufferSize=100K') as (server, network, proxy), \
            zkwire.open_session(proxy.address, timeout=40000) as conn, \
            zkwire.open_session(server.address) as other:
        conn.must('addWatch', path='/', mode=1)
        network.refuse()
        for _ in range(20):
            other.must('create', path='/' + 'x' * 20000, flags=2)
        network.allow()
        assert conn.at_end()
        equal(proxy.metrics()['failed_moves_total'], 1)


def test_kazoo_is_suspended_before_its_session_expires() -> None:
    """The network drops the requests of a client that sends no pings because
    it is busy."""
    with breakable(SHORT_SESSIONS) as (server, network, proxy), \
            Kazoo(server.hosts) as direct, Kazoo(proxy.hosts, timeout=3) as zk:
        seen: List[str] = []
        zk.create('/lock', ephemeral=True)
        zk.add_listener(seen.append)
        direct.exists('/lock', watch=lambda _: seen.append('released'))
        network.hold()
        wait_for(lambda: seen or not zk.exists_async('/'), 'a state change')
        wait_for(lambda: 'released' in seen, 'the expiry of the session')
        equal(seen, ['SUSPENDED', 'released'])
        network.allow()
        network.cut()


def test_the_session_of_a_silent_client_expires() -> None:
    with breakable(SHORT_SESSIONS) as (server, _, proxy), \
            Kazoo(server.hosts) as direct, \
            zkwire.open_session(proxy.address, timeout=3000) as conn:
        conn.must('create', path='/lock', flags=1)
        assert conn.at_end()
        wait_for(lambda: direct.exists('/lock') is None, 'the expiry')


def test_a_client_may_ping_late() -> None:
    """The ping is the first packet of one of the two connections."""
    with breakable() as (_, _, proxy), \
            zkwire.open_session(proxy.address, timeout=6000) as used, \
            zkwire.open_session(proxy.address, timeout=6000) as unused:
        used.must('create', path='/lock', flags=1)
        time.sleep(4.2)
        for conn in used, unused:
            conn.must('ping')
            conn.must('exists', path='/lock')


def test_a_session_that_another_client_resumed_is_not_taken_back() -> None:
    with Ensemble(config=NO_RESTART_WAIT) as e:
        e.start().wait_serving()
        here, there = e.followers()
        with CorralProxy(here.hosts) as proxy:
            for server in here, there, e.leader():
                with zkwire.open_session(proxy.address) as conn:
                    conn.must('ping')
                    with zkwire.open_session(
                            server.address, session=conn.session,
                            password=conn.password) as other:
                        assert conn.at_end()
                        other.must('sync', path='/')
            equal(proxy.metrics()['moves_total'], 0)


def test_libcorral_moves_its_session_by_itself() -> None:
    words = '4lw.commands.whitelist=*'
    with breakable(words) as (server, network, proxy), Program(
            CORRAL, '-s', proxy.hosts, 'watch', '-R', '/') as watcher:
        wait_for(lambda: server.metrics()['zk_watch_count'] != '0',
                 'the watch')
        with zkwire.open_session(server.address) as other:
            other.must('create', path='/before')
            while '/before' not in watcher.line():
                pass
            network.refuse()
            other.must('create', path='/missed')
            network.allow()
        line = watcher.line()
        assert '/missed' in line, line
        equal(proxy.metrics()['moves_total'], 0)


def test_a_handshake_skips_an_unresponsive_server() -> None:
    with CorralServer() as server, \
            contextlib.closing(Proxy(server.address)) as silent, \
            CorralProxy('%s,%s' % (silent.hosts, server.hosts),
                        '--no-early-moves') as proxy, \
            zkwire.open_session(server.address, timeout=40000) as first:
        silent.hold()
        # A session alternates between the servers.
        for _ in range(2):
            with zkwire.Conn(proxy.address) as conn:
                assert conn.handshake(timeout=3000, session=first.session,
                                      password=first.password)
        assert silent.bytes['up'] > 0


@contextlib.contextmanager
def two_routes(*options: str
               ) -> Iterator[Tuple[CorralServer, List[Proxy], CorralProxy]]:
    """Yields a server that a proxy reaches at two addresses. The ordinary
    deadlines of its sessions are longer than any wait of a test."""
    with CorralServer('minSessionTimeout=600000\nmaxSessionTimeout=600000\n'
                      '4lw.commands.whitelist=*') as server, \
            contextlib.closing(Proxy(server.address)) as one, \
            contextlib.closing(Proxy(server.address)) as two, \
            CorralProxy(one.hosts + ',' + two.hosts, *options) as proxy:
        yield server, [one, two], proxy


def silence_used_route(routes: List[Proxy]) -> Proxy:
    def only_route() -> List[Proxy]:
        used = [route for route in routes if route.pairs]
        return used if len(used) == 1 else []

    route = wait_for(only_route, 'one route in use')[0]
    route.hold()
    return route


def test_old_and_new_sessions_avoid_a_silent_server() -> None:
    with two_routes() as (_, routes, proxy), \
            zkwire.open_session(proxy.address) as conn:
        conn.must('create', path='/lock', flags=1)
        silence_used_route(routes)
        conn.must('create', path='/once')
        conn.must('exists', path='/lock')
        for _ in routes:
            zkwire.open_session(proxy.address, timeout=600000).close()
        equal(proxy.metrics()['moves_total'], 1)


def test_early_moves_can_be_turned_off() -> None:
    with two_routes('--no-early-moves') as (_, routes, proxy), \
            zkwire.open_session(proxy.address) as conn:
        conn.must('ping')
        route = silence_used_route(routes)
        conn.send_request(1, 'create', path='/once')
        with contextlib.suppress(socket.timeout):
            conn.read_frame(1.5)
        equal(proxy.metrics()['moves_total'], 0)
        route.cut()
        equal(conn.read_reply().err, 0)


def test_a_move_finds_the_new_address_of_a_name() -> None:
    with PrivateHosts('127.0.0.1 zk.test') as hosts, \
            CorralServer() as server, \
            contextlib.closing(Proxy(server.address)) as old, \
            contextlib.closing(Proxy(server.address,
                                     ('127.0.0.2', old.address[1]))), \
            Program(*hosts.prefix, CORRAL, 'proxy', '-s',
                    'zk.test:%d' % old.address[1], '--listen',
                    '127.0.0.1:0') as proxy, \
            zkwire.open_session(
                ('127.0.0.1', int(proxy.line().split(':')[1]))) as conn:
        conn.must('create', path='/lock', flags=1)
        sent = old.bytes['up']
        old.hold()
        old.cut()
        wait_for(lambda: old.bytes['up'] > sent, 'the handshake')
        hosts.publish('127.0.0.2 zk.test')
        old.refuse()
        conn.must('exists', path='/lock')


def test_sighup_is_ignored_and_sigterm_drains() -> None:
    """Exactly the acknowledged writes are applied."""
    with CorralServer() as server, CorralProxy(server.hosts) as proxy, \
            zkwire.open_session(proxy.address) as conn, \
            zkwire.open_session(server.address) as direct:
        def write() -> None:
            conn.send_request(conn.next_xid(), 'create', path='/a/', flags=2)

        proxy.process.send_signal(signal.SIGHUP)
        conn.must('create', path='/a')
        for _ in range(30):
            write()
        acknowledged = 0
        while reply := conn.read_reply():
            equal(reply.err, 0)
            acknowledged += 1
            if acknowledged == 100:
                proxy.process.terminate()
            with contextlib.suppress(ConnectionError):
                write()
        conn.close()
        assert acknowledged >= 100
        equal((proxy.wait(), proxy.errors()), (0, ''))
        equal(direct.must('create', path='/a/', flags=2).body['path'],
              b'/a/%010d' % acknowledged)


@each_server
def test_only_corral_servers_can_hide_a_disconnection(s: Any) -> None:
    with contextlib.closing(Proxy(s.address)) as network, \
            CorralProxy(network.hosts) as proxy, \
            zkwire.open_session(proxy.address) as conn:
        equal(conn.call(-2, 'ping')[0].xid, -2)
        equal(conn.call(7, 'exists', path='/')[0].xid, 7)
        network.cut()
        if s.kind == 'corral':
            conn.must('closeSession')
        assert conn.at_end()


def test_the_configuration_does_not_reveal_client_addresses() -> None:
    with NamedPorts(config=NO_RESTART_WAIT) as e:
        e.start().wait_serving()
        with CorralProxy(e.hosts) as proxy, Kazoo(proxy.hosts) as zk, \
                Kazoo(e.hosts) as direct:
            lines = direct.get('/zookeeper/config')[0].split(b'\n')
            assert b';' in lines[0]
            data, stat = zk.get('/zookeeper/config')
            equal(data.split(b'\n'), [line.split(b';')[0] for line in lines])
            equal(stat.dataLength, len(data))


def test_credentials_are_lent_only_to_the_named_users() -> None:
    auth = '--auth', 'digest:bob:secret'
    required = 'enforce.auth.enabled=true\nenforce.auth.schemes=digest'
    with breakable(required, *auth, '--user', str(os.getuid())) as (
            server, network, proxy):
        with zkwire.open_session(proxy.address) as conn:
            before = conn.must('whoAmI').body
            assert 'bob' in str(before)
            network.cut()
            equal(conn.must('whoAmI').body, before)
        with CorralProxy(server.hosts, *auth, '--user',
                         str(os.getuid() + 1)) as closed, \
                zkwire.Conn(closed.address) as conn:
            assert conn.at_end()
        with CorralProxy(server.hosts) as plain:
            with zkwire.open_session(plain.address) as conn:
                equal(conn.ask('whoAmI').err,
                      zkwire.SESSION_CLOSED_REQUIRE_AUTH)
            with zkwire.open_session(plain.address, 'bob:secret') as conn:
                equal(conn.must('whoAmI').body, before)


def test_invalid_options_prevent_the_start() -> None:
    with socket.create_server(('127.0.0.1', 0)) as taken:
        port = str(taken.getsockname()[1])
        for options, status, wanted in (
                (('--listen', '0', '--auth', 'digest:a:b'), 2, 'use --user'),
                (('--listen', '0', '--user', 'no-such'), 2, 'no-such'),
                (('--listen', 'nowhere'), 2, 'ADDRESS:PORT'),
                (('--listen', '0', '-s', '127.0.0.1:1/app'), 2, 'chroot'),
                (('--listen', '1'), 2, 'also in the server list'),
                (('--listen', port), 1, 'in use'),
                (('--listen', port, '--metrics', '0'), 1, 'in use'),
                (('--listen', '0', '--metrics', port), 1, 'in use')):
            with Program(CORRAL, 'proxy', '-s', '127.0.0.1:1',
                         *options) as proxy:
                equal(proxy.wait(), status)
                errors = proxy.errors()
                assert wanted in errors, errors


def test_the_proxy_survives_a_closed_standard_error() -> None:
    with subprocess.Popen(
            [CORRAL, 'proxy', '-s', '127.0.0.1:1', '--listen', '0'], text=True,
            stdout=subprocess.PIPE, stderr=subprocess.PIPE) as proxy:
        assert proxy.stdout and proxy.stderr
        try:
            proxy.stderr.close()
            port = int(proxy.stdout.readline().split(':')[-1])
            with zkwire.Conn(('127.0.0.1', port)) as conn:
                conn.send(zkwire.connect())
                assert conn.at_end()
        finally:
            proxy.terminate()
        equal(proxy.wait(), 0)


def test_the_proxy_stops_cleanly_with_open_connections() -> None:
    with CorralServer() as server, CorralProxy(server.hosts) as watched, \
            Program(CORRAL, 'proxy', '-s', server.hosts, '--listen',
                    '127.0.0.2:0') as plain:
        equal(watched.get('/health'), 'ok\n')
        host, port = plain.line().split(':')
        equal(host, '127.0.0.2')
        for proxy, address in ((watched, watched.address),
                               (plain, (host, int(port)))):
            with zkwire.open_session(address) as conn:
                conn.must('ping')
                proxy.process.terminate()
                equal((proxy.wait(), proxy.errors()), (0, ''))
                assert conn.at_end()


if __name__ == '__main__':
    named_tests.main(globals())
