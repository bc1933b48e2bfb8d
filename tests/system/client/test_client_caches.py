#!/usr/bin/env python3
"""Tests that the caches of the C client track a subtree through changes and
connection losses."""

import contextlib
import socket
import struct
import threading
from typing import Callable, Dict, Optional

import kazoo.exceptions

from harness import named_tests
from harness.checks import equal, wait_for
from harness.claim_servers import Server
from harness.kazoo_client import Kazoo
from harness.libcorral import EXPIRED, OK, Client, call
from harness.libcorral_sessions import expire
from harness.proxy import Proxy
from harness.recipe_agent import Agent
from harness.recipe_servers import (TIMEOUT_MS, Address, agent, check,
                                    children, on_each, picture, pressed,
                                    proxied)

STATE_LOST = 3


def tree(zk: Kazoo, path: str) -> Dict[str, str]:
    """Returns the data of every znode in the subtree, keyed by path."""
    try:
        found = {path: zk.get(path)[0].decode()}
    except kazoo.exceptions.NoNodeError:
        return {}
    for name in children(zk, path):
        found.update(tree(zk, path + '/' + name))
    return found


@on_each
def test_cache_tracks_subtree_changes(address: Address, zk: Kazoo,
                                      path: str) -> None:
    zk.create(path + '/a/b', b'1', makepath=True)
    with agent(address) as a:
        cache = a.make('cache', path)
        a.ok('cache-wait', cache, 10000)
        equal(a.ok('cache-count', cache), ['3'])
        equal(a.ok('cache-get', cache, path + '/a'), ['data=', 'b='])
        zk.set(path + '/a/b', b'2')
        zk.create(path + '/a/c', b'3')
        zk.create(path + '/a/c/d', b'4')
        zk.delete(path + '/a/b')
        a.wait_for(lambda: picture(a.told(cache)) == tree(zk, path),
                   'the tree')
        equal(a.call('cache-get', cache, path + '/a/b')[0], 'CORRAL_NO_NODE')
        equal(a.ok('cache-get', cache, path + '/a/c/d'), ['data=4'])
        zk.delete(path, recursive=True)
        a.wait_for(lambda: picture(a.told(cache)) == {}, 'nothing')
        zk.create(path + '/x', b'5', makepath=True)
        a.wait_for(lambda: len(picture(a.told(cache))) == 2, 'the new tree')
        a.ok('drop', cache)
        told = len(a.told(cache))
        zk.set(path + '/x', b'6')
        a.ok('members', path)
        equal(len(a.told(cache)), told)


@on_each
def test_cache_detects_creation_of_its_root(address: Address, zk: Kazoo,
                                            path: str) -> None:
    with agent(address) as a:
        cache = a.make('cache', path + '/deep/er')
        a.ok('cache-wait', cache, 10000)
        equal(a.ok('cache-count', cache), ['0'])
        zk.create(path + '/deep/er', b'1', makepath=True)
        a.wait_for(lambda: a.told(cache)[-1][0] == 'added', 'the root')


@on_each
def test_cache_resynchronizes_after_a_reconnect(address: Address, zk: Kazoo,
                                                path: str) -> None:
    for i in range(5):
        for j in range(4):
            zk.create('%s/%d/%d' % (path, i, j), b'x', makepath=True)
    with proxied(address, 20000) as (a, proxy):
        cache = a.make('cache', path)
        a.ok('cache-wait', cache, 10000)
        proxy.refuse()
        a.wait_for(lambda: a.told(cache)[-1] == ['stale', '-'], 'stale')
        equal(a.ok('cache-get', cache, path + '/0/0'), ['data=x'])
        zk.delete(path + '/1', recursive=True)
        zk.delete(path + '/2/0')
        zk.create(path + '/2/0', b'another')
        zk.set(path + '/3', b'changed')
        zk.create(path + '/4/9/9', b'new', makepath=True)
        proxy.allow()
        a.ok('cache-wait', cache, 20000)
        equal(picture(a.told(cache)), tree(zk, path))
        equal(a.ok('cache-count', cache), [str(len(tree(zk, path)))])
        check(['removed', path + '/2/0', 'x'] in a.told(cache),
              'one was replaced')


@on_each
def test_cache_converges_despite_writes_and_disconnections(
        address: Address, zk: Kazoo, path: str) -> None:
    """The tree changes during the initial read of each cache, and the
    connection is broken repeatedly."""
    for i in range(40):
        zk.create_async('%s/%d' % (path, i), b'', makepath=True).get()
    stop = threading.Event()

    def change(number: int) -> None:
        with Kazoo('%s:%d' % address) as other:
            n = 0
            while not stop.is_set():
                n += 1
                where = '%s/%d/n%d' % (path, (n * 7 + number) % 40, number)
                with contextlib.suppress(kazoo.exceptions.KazooException):
                    other.create(where, b'%d' % n)
                    other.create(where + '/below', b'')
                    other.set(where, b'again%d' % n)
                with contextlib.suppress(kazoo.exceptions.KazooException):
                    if n % 3:
                        other.delete(where, recursive=True)

    threads = [threading.Thread(target=change, args=(i,), daemon=True)
               for i in range(2)]
    for thread in threads:
        thread.start()
    try:
        with proxied(address, 20000) as (a, proxy):
            caches = []
            for run in range(12):
                caches.append(a.make('cache', path))
                a.ok('cache-wait', caches[-1], 20000)
                proxy.cut_after(1000 + 997 * run, 'down')
            stop.set()
            for thread in threads:
                thread.join(60)
                check(not thread.is_alive(), 'a change has no answer')
            last = tree(zk, path)
            for cache in caches:
                a.ok('cache-wait', cache, 20000)
                a.wait_for(lambda c=cache: picture(a.told(c)) == last,
                           'the tree as it is')
            print('        %d nodes, %d cuts' % (len(last), proxy.cuts))
    finally:
        stop.set()


class Overtaker(Proxy):
    """Changes the tree before it forwards each of the client's packets."""

    def __init__(self, target: Address, change: Callable[[], None]) -> None:
        self.change = change
        super().__init__(target)

    def _pass(self, data: bytes, sink: socket.socket, way: str) -> bool:
        if way == 'up':
            self.change()
        return super()._pass(data, sink, way)


@on_each
def test_cache_loads_although_subtrees_keep_appearing(
        address: Address, zk: Kazoo, path: str) -> None:
    """Events also lead the cache to the old znodes before its listings do."""
    zk.create(path + '/a/b/c/d/e', makepath=True)
    old = list(tree(zk, path))

    def change() -> None:
        zk.create(zk.create(path + '/new', sequence=True) + '/child')
        for name in old:
            zk.set(name, b'changed')

    with contextlib.closing(Overtaker(address, change)) as proxy, \
            agent(proxy.address) as a:
        cache = a.make('cache', path)
        a.ok('cache-wait', cache, 20000)
        a.wait_for(lambda: ['known', '-'] in a.told(cache), 'the event')
        told = a.told(cache)
        loaded = picture(told[:told.index(['known', '-']) + 1])
        equal(set(old) - set(loaded), set())


def test_reads_fail_only_when_the_cache_can_no_longer_be_updated() -> None:
    def read() -> int:
        return int(call('cache_get', cache, '/flag', None))

    with Server('corral') as s, \
            contextlib.closing(Proxy(s.address)) as proxy, \
            Client(proxy.hosts, timeout_ms=4000) as client:
        s.zk.create('/flag')
        cache = client.recipe('cache_create', 'cache_destroy', '/flag', None,
                              None)
        equal(call('cache_wait', cache, -1), OK)
        proxy.refuse()
        expire(s, client)
        wait_for(lambda: call('state', client.handle) == STATE_LOST, 'LOST')
        equal((read(), call('cache_count', cache)), (OK, 1))
        proxy.allow()
        wait_for(lambda: call('state', client.handle) != STATE_LOST, 'expiry')
        equal((read(), call('cache_count', cache)), (EXPIRED, 0))


def test_cache_fails_if_the_server_lacks_add_watch() -> None:
    """A server older than ZooKeeper 3.6 replies with UNIMPLEMENTED (-6) and
    closes the connection."""
    server = OldServer()
    try:
        with Agent('127.0.0.1:%d' % server.port, TIMEOUT_MS) as a:
            cache = a.make('cache', '/x')
            equal(a.call('cache-wait', cache, 20000)[0],
                  'CORRAL_UNIMPLEMENTED')
            equal(a.call('cache-get', cache, '/x')[0], 'CORRAL_UNIMPLEMENTED')
    finally:
        server.close()


class OldServer:
    """A mock server that supports only sessions and pings."""

    def __init__(self) -> None:
        self.listener = socket.create_server(('127.0.0.1', 0))
        self.port = self.listener.getsockname()[1]
        threading.Thread(target=self.run, daemon=True).start()

    def run(self) -> None:
        while True:
            try:
                client, _ = self.listener.accept()
            except OSError:
                return
            threading.Thread(target=self.serve, args=(client,),
                             daemon=True).start()

    def serve(self, client: socket.socket) -> None:
        stream = client.makefile('rwb')

        def frame() -> Optional[bytes]:
            head = stream.read(4)
            return stream.read(struct.unpack('>i', head)[0]) if head else None

        def send(body: bytes) -> None:
            stream.write(struct.pack('>i', len(body)) + body)
            stream.flush()

        if frame() is not None:
            send(struct.pack('>iiqi', 0, TIMEOUT_MS, 0x1234, 16) + b'p' * 16 +
                 b'\0')
        while True:
            body = frame()
            if body is None:
                break
            xid, op = struct.unpack('>ii', body[:8])
            if op == 11:
                send(struct.pack('>iqi', -2, 1, 0))
            elif op == -11:
                send(struct.pack('>iqi', xid, 1, 0))
                break
            else:
                send(struct.pack('>iqi', xid, -1, -6))
                break
        client.close()

    def close(self) -> None:
        self.listener.shutdown(socket.SHUT_RDWR)  # Interrupt accept().
        self.listener.close()


test_cache_loads_during_writes = pressed('busy-cache')
test_cache_works_with_a_low_request_limit = pressed('narrow-cache')


if __name__ == '__main__':
    named_tests.main(globals())
