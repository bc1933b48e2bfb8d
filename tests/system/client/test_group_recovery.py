#!/usr/bin/env python3
"""Tests how members, groups, caches and subscriptions recover from
disconnections and expired sessions, and the views and watches of groups."""

import contextlib
import ctypes
from concurrent.futures import ThreadPoolExecutor
from typing import Any, Dict, Iterator, List, Tuple

from kazoo.security import make_acl

from harness import libcorral, named_tests, zkwire
from harness.checks import equal, wait_for
from harness.claim_servers import Server, each_server, servers
from harness.corral_cli import Cli, Follower
from harness.corral_server import CorralServer
from harness.libcorral import LOST, OK, Client, Handle, call, check
from harness.padding import PADDING, pad
from harness.proxy import Interrupter, Proxy

JOINED, LEFT, CHANGED, KNOWN = range(4)
CACHE_ADDED, CACHE_CHANGED, CACHE_REMOVED, CACHE_KNOWN, CACHE_STALE = range(5)
FEED_ENTRY, FEED_CURRENT = 0, 2
CONNECTED, NODE_EXISTS, INTERRUPTED = 1, -110, -1007
WAIT_MS = 20000
WRITE_ONLY = [make_acl('world', 'anyone', write=True, admin=True)]
EventFn = ctypes.CFUNCTYPE(None, Handle, ctypes.c_int, ctypes.c_char_p, Handle,
                           ctypes.c_size_t)


class Group:
    """Records the events of a group, and compares the view with the events in
    each callback."""

    def __init__(self, client: Client, path: str) -> None:
        self.events: List[Tuple[int, bytes]] = []
        self.members: Dict[bytes, bytes] = {}
        self.consistent = True
        self.handle, callback = Handle(), EventFn(self.on_event)
        check('group_subscribe', client.handle, path, callback, None, None,
              ctypes.byref(self.handle))
        client.recipes.append(('group_destroy', self.handle, callback))
        wait_for(lambda: (KNOWN, b'') in self.events, 'the initial members')
        self.events.clear()

    def on_event(self, _: Any, change: int, name: bytes, data: int,
                 size: int) -> None:
        if change == LEFT:
            del self.members[name]
        elif change == KNOWN:
            self.consistent &= not self.stale()
        else:
            self.members[name] = ctypes.string_at(data, size)
        self.consistent &= self.view() == sorted(self.members.items())
        self.events.append((change, name or b''))

    def view(self) -> List[Tuple[bytes, bytes]]:
        result = ctypes.POINTER(libcorral.Result)()
        check('group_members', self.handle, ctypes.byref(result), None)
        parts = ctypes.cast(result[0].parts, type(result))
        members = [(result[0].names[i],
                    ctypes.string_at(parts[i].data, parts[i].data_len))
                   for i in range(result[0].names_count)]
        call('result_free', result)
        return members

    def stale(self) -> bool:
        stale = ctypes.c_bool()
        check('group_members', self.handle, None, ctypes.byref(stale))
        return stale.value

    def expect(self, *events: Tuple[int, bytes]) -> None:
        wait_for(lambda: len(self.events) >= len(events), events)
        equal(sorted(self.events), sorted(events))
        assert self.consistent, 'the view differed from the events'
        self.events.clear()


@contextlib.contextmanager
def connect(s: Server, **options: Any) -> Iterator[Tuple[Client, Interrupter]]:
    with contextlib.closing(Interrupter(s.address)) as proxy, \
            Client(proxy.hosts, **options) as client:
        yield client, proxy


def disconnect(client: Client, proxy: Proxy) -> None:
    proxy.refuse()
    wait_for(lambda: call('state', client.handle) != CONNECTED, 'the outage')


def expire(s: Server, client: Client, proxy: Proxy) -> None:
    """Closes the client's session, and leaves the client disconnected."""
    disconnect(client, proxy)
    session = call('session', client.handle)
    with zkwire.open_session(s.address, session=session.id,
                             password=bytes(session.password)) as conn:
        conn.ask('closeSession')


def join(client: Client, path: str) -> Tuple[Handle, List[int]]:
    codes: List[int] = []
    member = client.recipe(
        'member_join', 'member_leave', path, 'me', 'old', 3,
        libcorral.CodeFn(lambda _, code: codes.append(code)), None)
    check('member_wait', member, WAIT_MS)
    return member, codes


def read_feed_until(feed: Handle, wanted: int) -> List[int]:
    """Returns the types of the events up to the wanted type."""
    event = ctypes.POINTER(ctypes.c_int)()
    types: List[int] = []
    while wanted not in types:
        check('follow_next', feed, WAIT_MS, ctypes.byref(event))
        equal(event[1], OK, "the event's code")
        types.append(event[0])
    return types


@each_server
def test_member_does_not_overwrite_its_successor(s: Server) -> None:
    for when in 'in flight', 'disconnected', 'expired':
        path = s.path()
        with connect(s, renew_session=1) as (client, proxy):
            member, codes = join(client, path)
            if when == 'in flight':
                proxy.lose((zkwire.OPS['setData'], zkwire.OPS['multi']),
                           deliver=False)
            elif when == 'disconnected':
                disconnect(client, proxy)
            else:
                expire(s, client, proxy)
            check('member_set', member, 'new', 3, None, None)
            proxy.wait_for_loss()
            s.zk.delete(path, recursive=True)
            node = s.zk.create(path + '/me', b'successor', ephemeral=True,
                               makepath=True)
            proxy.allow()
            wait_for(lambda: NODE_EXISTS in codes, 'the conflict')
            equal(s.zk.get(node)[0], b'successor', when)
            s.zk.delete(node)
            wait_for(lambda: len(codes) >= 4, 'the member to rejoin')
            equal(codes, [OK, LOST, NODE_EXISTS, OK], when)
            equal(s.zk.get(node)[0], b'new', when)


def test_member_does_not_overwrite_a_successor_during_its_write() -> None:
    s = servers('corral')
    path = s.path()
    node = path + '/me'

    class Replacer(Proxy):
        """Replaces the member's znode just before its write arrives."""

        def _pass(self, data: bytes, sink: Any, way: str) -> bool:
            if b'overwritten' in data and s.zk.exists(node) and \
                    s.zk.get(node)[0] == b'old':
                s.zk.delete(node)
                s.zk.create(node, b'successor', ephemeral=True, makepath=True)
            return super()._pass(data, sink, way)

    with contextlib.closing(Replacer(s.address)) as proxy, \
            Client(proxy.hosts) as client:
        member, codes = join(client, path)
        check('member_set_wait', member, 'overwritten', 11)
        wait_for(lambda: NODE_EXISTS in codes, 'the conflict')
        equal(s.zk.get(node)[0], b'successor')
        s.zk.delete(node)
        wait_for(lambda: len(codes) >= 4, 'the member to rejoin')
        equal(s.zk.get(node)[0], b'overwritten')


@each_server
def test_member_keeps_writing_and_rejoins(s: Server) -> None:
    path = s.path()
    with connect(s, renew_session=1) as (client, proxy):
        member, codes = join(client, path)
        proxy.cut_after(1, 'up')
        check('member_set_wait', member, 'new', 3)
        equal(s.zk.get(path + '/me')[0], b'new')
        expire(s, client, proxy)
        proxy.allow()
        wait_for(lambda: len(codes) >= 3, 'the member to rejoin')
        equal(codes, [OK, LOST, OK])
        data, stat = s.zk.get(path + '/me')
        equal((data, hex(stat.ephemeralOwner)), (b'new', client.session))


@each_server
def test_groups_report_only_the_differences(s: Server) -> None:
    for option in 'renew_session', 'no_replay', 'no_early_moves':
        paths = [s.path(), pad(s.zk, s.path())]
        for path in paths:
            for name in 'abcd':
                s.zk.create(path + '/' + name, b'old', makepath=True)
        with connect(s, **{option: 1}) as (client, proxy):
            groups = [Group(client, path) for path in paths]
            missing = Group(client, s.path())
            if option == 'renew_session':
                expire(s, client, proxy)
            else:
                disconnect(client, proxy)
            for path, group in zip(paths, groups):
                assert group.stale() and (b'a', b'old') in group.view()
                s.zk.delete(path + '/a')
                s.zk.set(path + '/b', b'new')
                s.zk.delete(path + '/c')
                s.zk.create(path + '/c')
                s.zk.create(path + '/e')
            proxy.allow()
            for path, group in zip(paths, groups):
                wait_for(lambda: not group.stale(), 'a current view')
                equal(len(group.events), 5, option)
                group.expect((LEFT, b'a'), (CHANGED, b'b'), (LEFT, b'c'),
                             (JOINED, b'c'), (JOINED, b'e'))
                s.zk.set(path + '/d', b'new')
                group.expect((CHANGED, b'd'))
            wait_for(lambda: not missing.stale(), 'a current, empty view')


def test_growing_group_needs_one_watch_until_an_event_is_dropped() -> None:
    with Server('corral') as s, \
            connect(s, renew_session=1) as (client, proxy):
        def has_one_watch() -> bool:
            return bool(s.server.metrics()['zk_watch_count'] == '1')

        node = s.zk.create('/group/a', makepath=True)
        group = Group(client, '/group')
        pad(s.zk, '/group')
        group.expect(*((JOINED, b'pad%d' % i) for i in range(PADDING)))
        wait_for(has_one_watch, 'a single watch')
        expire(s, client, proxy)
        proxy.allow()
        wait_for(lambda: not group.stale(), 'the renewal')
        assert has_one_watch()
        s.zk.create('/group/hidden', acl=WRITE_ONLY)
        group.expect((JOINED, b'hidden'))
        s.zk.set(node, b'new')
        group.expect((CHANGED, b'a'))


@each_server
def test_large_group_follows_a_burst_on_a_shared_path(s: Server) -> None:
    path = pad(s.zk, s.path())
    ignore = libcorral.ChangeFn(lambda *_: None)
    with Client(s.hosts) as client:
        group = Group(client, path)
        Group(client, path)
        destroy, second, _callback = client.recipes.pop()
        call(destroy, second)
        watch = (Handle * 4)(ctypes.cast(ignore, Handle))
        check('exists_wait', client.handle, path, watch, None)
        for number in range(50):
            s.zk.set_async(path + '/pad0', b'%d' % number)
        wait_for(lambda: (b'pad0', b'49') in group.view(), 'the last value')


def test_failed_group_keeps_a_stale_view() -> None:
    s = servers('corral')
    with connect(s) as (client, proxy):
        group = Group(client, pad(s.zk, s.path()))
        expire(s, client, proxy)
        proxy.allow()
        equal(call('connect_wait', client.handle, WAIT_MS), libcorral.EXPIRED)
        equal((group.stale(), len(group.view())), (True, PADDING))


def test_group_can_be_destroyed_in_any_callback() -> None:
    s = servers('corral')
    with Client(s.hosts) as client:
        for last in JOINED, KNOWN, CHANGED, LEFT:
            path, group = pad(s.zk, s.path()), Handle()
            changes: List[int] = []

            @EventFn
            def on_event(_: Any, change: int, *_rest: Any) -> None:
                changes.append(change)
                if change == last:
                    call('group_destroy', group)

            check('group_subscribe', client.handle, path, on_event, None,
                  None, ctypes.byref(group))
            wait_for(lambda: {KNOWN, last} & set(changes), 'the members')
            s.zk.set(path + '/pad0', b'new')
            s.zk.delete(path + '/pad1')
            s.zk.delete(path + '/pad2')
            wait_for(lambda: last in changes, 'the destruction')
            check('sync_wait', client.handle, path)
            equal(changes.index(last), len(changes) - 1)


@each_server
def test_cache_reports_only_the_differences_after_a_renewal(s: Server) -> None:
    path = pad(s.zk, s.path())
    changes: List[int] = []
    with connect(s, renew_session=1) as (client, proxy):
        client.recipe('cache_create', 'cache_destroy', path,
                      libcorral.ChangeFn(lambda _, c: changes.append(c)), None)
        wait_for(lambda: CACHE_KNOWN in changes, 'the initial load')
        changes.clear()
        expire(s, client, proxy)
        s.zk.create(path + '/a')
        s.zk.delete(path + '/pad0')
        proxy.allow()
        wait_for(lambda: CACHE_KNOWN in changes, 'the refresh')
        s.zk.set(path + '/pad1', b'new')
        wait_for(lambda: CACHE_CHANGED in changes, 'a later change')
        equal(sorted(changes), [CACHE_ADDED, CACHE_CHANGED, CACHE_REMOVED,
                                CACHE_KNOWN, CACHE_STALE])


def test_waits_are_interrupted_and_continue_in_a_new_session() -> None:
    s = servers('corral')
    path = s.path()
    with connect(s, renew_session=1) as (client, proxy), \
            ThreadPoolExecutor(3) as pool:
        feed = client.recipe('follow', 'follow_stop', path, None)
        read_feed_until(feed, FEED_CURRENT)
        reading = pool.submit(read_feed_until, feed, FEED_ENTRY)
        expire(s, client, proxy)
        s.zk.create(path)
        waits = {'cache_wait': client.recipe('cache_create', 'cache_destroy',
                                             path, None, None),
                 'member_wait': client.recipe('member_join', 'member_leave',
                                              s.path(), 'me', '', 0, None,
                                              None)}
        calls: List[Any] = [pool.submit(check, name, handle, WAIT_MS)
                            for name, handle in waits.items()]
        call('interrupt', client.handle)
        for waiting in reading, *calls:
            equal(getattr(waiting.exception(), 'code', OK), INTERRUPTED)
        call('interrupt_clear', client.handle)
        proxy.allow()
        for name, handle in waits.items():
            check(name, handle, WAIT_MS)
        equal(read_feed_until(feed, FEED_CURRENT).count(FEED_ENTRY), 1)
        s.zk.delete(path)
        read_feed_until(feed, FEED_ENTRY)


def test_commands_outlive_their_sessions() -> None:
    config = 'tickTime=200\n4lw.commands.whitelist=*'
    with CorralServer(config) as server, \
            contextlib.closing(Proxy(server.address)) as proxy:
        def start(*words: str) -> Follower:
            return Follower(Cli(proxy.hosts), '--renew-session', '-t', '3s',
                            *words)

        cli = Cli(server.hosts)
        cli('create', '-p', '/watched/a', 'x')
        member = start('member', 'join', '/g', 'plain')
        runner = start('member', 'join', '/g', 'runner', '--', 'sh', '-c',
                       'echo running; exec sleep 600')
        watcher = start('member', 'watch', '/watched')
        feed = start('subscribe', '--state', '/watched/a')
        equal([member.line(), runner.line(), watcher.line()],
              ['joined plain', 'running', 'joined a x'])
        assert feed.line().endswith('/watched/a x')
        proxy.refuse()
        cli('set', '/watched/a', 'y')
        wait_for(lambda: server.metrics()['zk_global_sessions'] == '0',
                 'the sessions to expire')
        proxy.allow()
        equal([member.line(), member.line(), watcher.line()],
              ['lost plain', 'joined plain', 'changed a y'])
        assert feed.line().endswith('/watched/a y')
        wait_for(lambda: len(cli.json('member', 'list', '/g')) == 2,
                 'both members')
        for command in member, runner, watcher, feed:
            equal(command.process.poll(), None)
            equal(command.end()[1], '')


if __name__ == '__main__':
    named_tests.main(globals())
