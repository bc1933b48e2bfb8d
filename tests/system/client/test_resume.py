#!/usr/bin/env python3
"""Tests that libcorral resumes a session without a gap when a proxy breaks its
connection to a real server."""

import contextlib
import ctypes
import os
import queue
from typing import Any, Iterator, List, Tuple

from harness import named_tests, zkwire
from harness.checks import equal, wait_for
from harness.corral_server import CorralServer
from harness.corral_web import Web
from harness.kazoo_client import Kazoo
from harness.libcorral import (CONNECTION_LOSS, OK, Client, Handle, ResultFn,
                               call, check)
from harness.programs import LIBRARIES
from harness.proxy import Proxy
from harness.recipe_agent import Agent
from harness.recipe_servers import picture

SEQUENTIAL = (ctypes.c_int64 * 3)(2)  # struct corral_create_options
RECURSIVE = 1  # enum corral_watch_mode
DEADLINE_S = 20


class Event(ctypes.Structure):
    _fields_ = [('type', ctypes.c_int), ('state', ctypes.c_int),
                ('path', ctypes.c_char_p), ('zxid', ctypes.c_int64)]


EventFn = ctypes.CFUNCTYPE(None, Handle, ctypes.POINTER(Event))


class Watch(ctypes.Structure):
    _fields_ = [('fn', EventFn), ('arg', Handle), ('release', Handle),
                ('session_events', ctypes.c_bool)]


class Session(Client):
    """A client behind a proxy, which records its results and events."""

    def __init__(self, server: CorralServer, chroot: str = '',
                 **options: Any) -> None:
        self.proxy = Proxy(server.address)
        super().__init__(self.proxy.hosts + chroot, **options)
        self.results: 'queue.Queue[Tuple[int, bytes]]' = queue.Queue()
        self.events: 'queue.Queue[bytes]' = queue.Queue()
        self.on_result = ResultFn(
            lambda _, result: self.results.put((result[0].code,
                                                result[0].path)))
        self.watch = Watch(EventFn(
            lambda _, event: self.events.put(event[0].path)))
        for _ in range(2):  # The negotiation follows the first reply.
            check('sync_wait', self.handle, '/', None)

    def __enter__(self) -> 'Session':
        return self

    def __exit__(self, *details: Any) -> None:
        super().__exit__(*details)
        self.proxy.close()

    def append(self, parent: str) -> None:
        check('create', self.handle, parent + '/', '', 0, SEQUENTIAL,
              self.on_result, None)

    def next_result(self) -> Tuple[int, bytes]:
        return self.results.get(timeout=DEADLINE_S)

    def watch_tree(self, path: str) -> None:
        check('add_watch_wait', self.handle, path, RECURSIVE,
              ctypes.byref(self.watch), None)

    def next_events(self, count: int) -> List[str]:
        return [self.events.get(timeout=DEADLINE_S).decode()
                for _ in range(count)]


def case_fixture() -> Iterator[CorralServer]:
    with CorralServer(config='replayBufferSize=64K') as server:
        yield server


def test_pipelined_writes_are_applied_exactly_once(
        server: CorralServer) -> None:
    batch = 50
    cuts = [('down', 0), ('down', 700), ('up', 10), ('up', 1000)]
    with Session(server) as session, Kazoo(server.hosts) as zk:
        zk.create('/log')
        for number, (way, offset) in enumerate(cuts):
            session.proxy.cut_after(offset, way)
            for _ in range(batch):
                session.append('/log')
            for i in range(number * batch, (number + 1) * batch):
                equal(session.next_result(), (OK, b'/log/%010d' % i))
        equal(session.proxy.cuts, len(cuts))
        equal(len(zk.get_children('/log')), len(cuts) * batch)


def expect_replayed_creation(session: Session, number: int) -> None:
    session.proxy.cut_after(0, 'down')
    session.append('/log')
    equal(session.next_result(), (OK, b'/log/%010d' % number))
    equal(session.proxy.cuts, 1)


def test_replay_works_with_a_chroot_and_a_session_of_another_client(
        server: CorralServer) -> None:
    with Kazoo(server.hosts) as zk:
        zk.ensure_path('/app/log')
    first = Client(server.hosts)
    check('create_wait', first.handle, '/app/log/', '', 0, SEQUENTIAL, None)
    saved = call('session', first.handle)
    call('leave', first.handle)
    with Session(server, '/app', resume=ctypes.addressof(saved)) as session:
        equal(session.session, hex(saved.id))
        session.watch_tree('/')
        expect_replayed_creation(session, 1)
        equal(session.next_events(1), ['/log/0000000001'])


def test_replay_follows_sasl_authentication(server: CorralServer) -> None:
    jaas = os.path.join(server.directory, 'jaas.conf')
    with open(jaas, 'w') as file:
        file.write('Server { org.apache.zookeeper.server.auth.'
                   'DigestLoginModule required user_bob="secret"; };')
    # The four TLS files precede the mechanism, the user and the password.
    texts = (ctypes.c_char_p * 11)(*[None] * 4, b'DIGEST-MD5', b'bob',
                                   b'secret')
    config = ('java.security.auth.login.config=%s\n'
              'sessionRequireClientSASLAuth=true\n' % jaas)
    with CorralServer(config) as strict, \
            Session(strict, tls_ca_to_helper=(Handle * 11).from_buffer(texts)
                    ) as session:
        check('create_wait', session.handle, '/log', '', 0, None, None)
        expect_replayed_creation(session, 0)


def test_result_of_a_translated_operation_is_replayed(
        server: CorralServer) -> None:
    record = zkwire.request(0, 'removeRecursive', path='/tree',
                            limit=10000)[12:]

    class ReplyCutter(Proxy):
        def _pass(self, data: bytes, sink: Any, way: str) -> bool:
            if way == 'up' and record in data:
                self.cut_after(0, 'down')
            return super()._pass(data, sink, way)

    with Kazoo(server.hosts) as zk, \
            contextlib.closing(ReplyCutter(server.address)) as proxy, \
            Web('--servers', proxy.hosts) as web:
        zk.ensure_path('/tree/a/b')
        line = web('DELETE', '/v1/tree/tree').lines()[-1]
        equal((line.get('error'), line.get('deleted')), (None, 3), line)
        equal((proxy.cuts, zk.exists('/tree')), (1, None))


def test_multi_that_is_cut_between_two_events_continues(
        server: CorralServer) -> None:
    paths = ['/a', '/b', '/c']
    event_size = 38  # with a path of two bytes and the index
    with Session(server) as session, Kazoo(server.hosts) as zk:
        session.watch_tree('/')
        session.proxy.cut_after(event_size, 'down')
        multi = zk.transaction()
        for path in paths:
            multi.create(path)
        multi.commit()
        equal(session.next_events(len(paths)), paths)
        zk.create('/last')
        equal((session.next_events(1), session.proxy.cuts), (['/last'], 1))


def test_persistent_watch_reports_the_changes_during_an_outage(
        server: CorralServer) -> None:
    with Session(server) as session, Kazoo(server.hosts) as zk:
        session.watch_tree('/w')
        session.proxy.refuse()
        for path in '/w', '/other', '/w/a':
            zk.create(path)
        zk.set('/w', b'new')
        zk.delete('/w/a')
        session.proxy.allow()
        equal(session.next_events(4), ['/w', '/w/a', '/w', '/w/a'])


def test_watch_that_precedes_the_negotiation_receives_positions(
        server: CorralServer) -> None:
    watch = Watch(EventFn(lambda *_: None))
    with contextlib.closing(Proxy(server.address)) as proxy, \
            Client(proxy.hosts, timeout_ms=40000) as client, \
            Kazoo(server.hosts) as zk:
        check('add_watch_wait', client.handle, '/w', RECURSIVE,
              ctypes.byref(watch), None)
        check('sync_wait', client.handle, '/', None)
        before = dict(proxy.bytes)
        zk.create('/unwatched')
        wait_for(lambda: proxy.bytes['down'] > before['down'], 'a position')
        equal(proxy.bytes['up'], before['up'], 'the client has sent a ping')


def test_cache_tolerates_replayed_events(server: CorralServer) -> None:
    with Kazoo(server.hosts) as zk, \
            contextlib.closing(Proxy(server.address)) as proxy, \
            Agent(proxy.hosts, 30000, replay=True) as agent:
        zk.create('/c/old/child', b'1', makepath=True)
        cache = agent.make('cache', '/c')
        agent.ok('cache-wait', cache, 10000)
        proxy.refuse()
        agent.wait_for(lambda: agent.told(cache)[-1][0] == 'stale', 'stale')
        zk.delete('/c/old', recursive=True)
        zk.create('/c/old', b'2')
        zk.create('/c/brief')
        zk.delete('/c/brief')
        proxy.allow()
        agent.ok('cache-wait', cache, 20000)
        equal(picture(agent.told(cache)), {'/c': '', '/c/old': '2'})


def test_write_fails_and_is_not_resent_if_no_server_has_its_result(
        server: CorralServer) -> None:
    with Session(server) as session, Kazoo(server.hosts) as zk:
        zk.create('/log')
        # Existing connections continue, but new connections are closed.
        session.proxy.refusing = True
        session.proxy.cut_after(0, 'down')
        session.append('/log')
        wait_for(lambda: session.proxy.cuts, 'the lost reply')
        for _ in range(64):  # Push the result out of the replay buffer.
            zk.create('/' + 'x' * 2000, sequence=True)
        session.proxy.allow()
        equal(session.next_result(), (CONNECTION_LOSS, None))
        session.append('/log')
        equal(session.next_result(), (OK, b'/log/0000000001'))


def test_drop_in_reports_a_connection_after_an_overtaken_read(
        server: CorralServer) -> None:
    class Deaf(Proxy):
        """Can discard the replies on the first connection."""
        deaf = False
        first: Any = None

        def _pass(self, data: bytes, sink: Any, way: str) -> bool:
            if way == 'down' and self.first is None:
                self.first = sink
            return (sink is self.first and self.deaf) or \
                super()._pass(data, sink, way)

    connecting, connected = 1, 3
    seen: 'queue.Queue[int]' = queue.Queue()
    watcher = ctypes.CFUNCTYPE(None, Handle, ctypes.c_int, ctypes.c_int)(
        lambda _zh, _type, state: seen.put(state))
    done = ctypes.CFUNCTYPE(None, ctypes.c_int)(seen.put)
    zoo = ctypes.CDLL(os.path.join(LIBRARIES, 'libzookeeper_mt.so.2'))
    zoo.zookeeper_init.restype = Handle
    with contextlib.closing(Deaf(server.address)) as proxy, \
            Kazoo(server.hosts) as zk:
        zk.create('/n')
        zh = Handle(zoo.zookeeper_init(proxy.hosts.encode(), watcher, 30000,
                                       None, None, 0))
        equal(seen.get(timeout=DEADLINE_S), connected)
        for _ in range(2):
            equal(zoo.zoo_exists(zh, b'/n', 0, None), OK)
        proxy.deaf = True
        zoo.zoo_aexists(zh, b'/n', 0, done, None)
        zoo.zoo_adelete(zh, b'/n', -1, done, None)
        wait_for(lambda: not zk.exists('/n'), 'the deletion')
        proxy.cut()
        order = [seen.get(timeout=DEADLINE_S) for _ in range(6)]
        zoo.zookeeper_close(zh)
    equal(order[:4], [connecting, connected, connecting, CONNECTION_LOSS])
    equal(sorted(order[4:]), [OK, connected])


def test_no_replay_reports_the_connection_loss(server: CorralServer) -> None:
    with Session(server, no_replay=1) as session:
        session.proxy.cut_after(0, 'down')
        equal(call('create_wait', session.handle, '/n', '', 0, None, None),
              CONNECTION_LOSS)
        check('exists_wait', session.handle, '/n', None, None)


if __name__ == '__main__':
    named_tests.main(globals())
