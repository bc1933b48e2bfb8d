#!/usr/bin/python3
"""Tests that libcorral deletes the path of an idle lock if only libcorral has
used the path, and never otherwise. LONG=yes also uses Apache ZooKeeper."""

import contextlib
import ctypes
import os
import socket
import threading
import time
from typing import Any, Callable, Iterator

from kazoo.security import make_acl

from harness import libcorral, named_tests
from harness.checks import equal, wait_for
from harness.claim_agent import Agent
from harness.claim_servers import KINDS, PATIENT_MS, Contest, Server
from harness.corral_cli import Cli
from harness.proxy import Proxy

KAZOO_RECIPES = {'lock': 'Lock', 'read': 'WriteLock', 'write': 'WriteLock',
                 'leader': 'Lock', 'semaphore': 'Semaphore'}


@named_tests.shared
def reaping_server(kind: str) -> Iterator[Server]:
    with Server(kind, ('znode.container.checkIntervalMs=20',)) as server:
        yield server


def each_reaping_server(test: Any) -> Any:
    def run() -> None:
        for kind in KINDS if os.environ.get('LONG') else ['corral']:
            test(reaping_server(kind))

    run.__name__ = test.__name__
    return run


def check_kept(s: Server, path: str, lock: Any) -> None:
    """Checks that a kazoo lock still works after the server has deleted the
    empty containers."""
    witness = s.path()
    Cli(s.hosts)('lock', '--layout', 'curator', witness, '--', 'true')
    wait_for(lambda: not s.zk.exists(witness), 'the deletion of a container')
    assert s.zk.exists(path), path
    assert lock.acquire(timeout=10)
    lock.release()


@each_reaping_server
def test_closing_the_client_deletes_the_paths(s: Server) -> None:
    top = s.path()
    s.zk.create(top)
    with s.agent() as a:
        for kind in KAZOO_RECIPES:
            a.new(kind, kind, top + '/' + kind)
            for _ in range(3):
                a.take(kind)
                a.give(kind)
        a.take('lock')
    wait_for(lambda: not s.children(top), 'the deletion of the paths')


@each_reaping_server
def test_idle_paths_and_their_ancestors_are_deleted(s: Server) -> None:
    top = s.path()
    with s.agent() as a, s.agent() as b:
        for kind in KAZOO_RECIPES:
            for agent in a, b:
                agent.new(kind, kind, '%s/%s/deep' % (top, kind))
            a.take(kind)
            b.acquire(kind, 0)
            if b.wait('acquired ' + kind) == 'CORRAL_OK':
                b.give(kind)
            a.give(kind)
        wait_for(lambda: not s.zk.exists(top), 'the deletion of the paths')


@each_reaping_server
def test_a_contended_lock_path_is_deleted_once_it_is_idle(s: Server) -> None:
    for kind in 'lock', 'semaphore':
        contest = Contest(s, leases=2)
        contest.run([(kind, 'kazoo')] * 3 + [(kind, 'kazoo-only')], [], 5)
        wait_for(lambda: not s.zk.exists(contest.path), 'the deletion')
        equal(s.zk.exists(contest.path + '-__lock__'), None)


@each_reaping_server
def test_a_lock_path_that_has_replaced_a_container_is_deleted(
        s: Server) -> None:
    """Both clients use the container and the new path before they report."""
    path = s.path()
    with s.agent() as a, s.agent() as b:
        a.new('l', 'lock', path, 'curator')
        b.new('l', 'lock', path, 'kazoo')
        for agents in (a, b), (b, a):
            agents[0].take('l')
            agents[1].acquire('l')
            s.wait_children(path, 2)
            agents[0].give('l')
            equal(agents[1].wait('acquired l'), 'CORRAL_OK')
            agents[1].give('l')
            wait_for(lambda: not s.zk.exists(path), 'the deletion of the path')


def test_the_path_of_a_busy_lock_is_deleted() -> None:
    """The client reports the first 1,024 releases separately."""
    s = reaping_server('corral')
    path = s.path()
    with s.agent() as a:
        a.new('l', path=path)
        for _ in range(1030):
            a.take('l')
            a.give('l')
        wait_for(lambda: not s.zk.exists(path), 'the deletion of the path')


@each_reaping_server
def test_a_path_that_kazoo_has_used_is_kept(s: Server) -> None:
    """kazoo either gives up while libcorral holds the lock, or acquires the
    lock after the release."""
    used = []
    with s.agent() as a:
        for kind, recipe in KAZOO_RECIPES.items():
            for gives_up in True, False:
                path, name = s.path(), '%s%d' % (kind, gives_up)
                lock = getattr(s.zk, recipe)(path)
                a.new(name, kind, path)
                a.take(name)
                if gives_up:
                    equal(lock.acquire(blocking=False), False)
                a.give(name)
                if not gives_up:
                    assert lock.acquire(timeout=10)
                    lock.release()
                used.append((path, lock))
    for path, lock in used:
        check_kept(s, path, lock)


@each_reaping_server
def test_a_lock_path_used_by_kazoo_is_kept_after_the_holder_crashes(
        s: Server) -> None:
    path = s.path()
    lock = s.zk.Lock(path)
    a = s.agent()
    a.new('l', path=path)
    a.take('l')
    equal(lock.acquire(blocking=False), False)
    a.kill()
    for name in s.zk.get_children(path):  # as the session's expiration would
        s.zk.delete(path + '/' + name)
    Cli(s.hosts)('lock', path, '--', 'true')
    check_kept(s, path, lock)


@each_reaping_server
def test_a_path_of_the_application_is_not_modified(s: Server) -> None:
    existing, overwritten = s.path(), s.path()
    s.zk.create(existing)
    with s.agent() as a:
        for path in existing, overwritten:
            a.new(path, path=path)
            a.take(path)
        s.zk.set(overwritten, b'mine')
    equal(s.zk.exists(existing).version, 0)
    equal(s.zk.get(overwritten)[0], b'mine')


@each_reaping_server
def test_a_path_with_a_new_acl_is_kept(s: Server) -> None:
    acl = [make_acl('world', 'anyone', read=True, write=True, create=True,
                    delete=True)]
    for kind in 'lock', 'semaphore':
        path = s.path()
        with s.agent() as a:
            a.new('l', kind, path)
            a.take('l')
            s.zk.set_acls(path, acl)
        equal(s.zk.get_acls(path)[0], acl)


@each_reaping_server
def test_data_in_the_path_of_a_semaphore_is_kept(s: Server) -> None:
    overwritten, replaced = s.path(), s.path()
    with s.agent() as a:
        for path in overwritten, replaced:
            a.new(path, 'semaphore', path)
            a.take(path)
        s.zk.set(overwritten, b'7')
        s.zk.delete(replaced, recursive=True)
        s.zk.create(replaced, b'7')
    for path in overwritten, replaced:
        equal(s.zk.get(path)[0], b'7')


@each_reaping_server
def test_a_counter_can_use_the_path_of_a_lock(s: Server) -> None:
    path = s.path()
    with s.agent() as a:
        a.new('l', path=path)
        a.take('l')
        equal(Cli(s.hosts)('counter', path, '7'), '7\n')
    equal(s.zk.get(path)[0], b'7')


class InterruptedCounter(Proxy):
    """Calls `interrupt` just before the counter's nth write passes."""

    def __init__(self, s: Server, n: int,
                 interrupt: Callable[[], None]) -> None:
        self.writes_left, self.interrupt = n, interrupt
        super().__init__(s.address)

    def _pass(self, data: bytes, sink: socket.socket, way: str) -> bool:
        if way == 'up' and b'/add-' in data:
            self.writes_left -= 1
            if self.writes_left == 0:
                self.interrupt()
        return super()._pass(data, sink, way)


@each_reaping_server
def test_path_cleanup_does_not_lose_a_counter_addition(s: Server) -> None:
    """If the cleanup deletes the path after the counter has read version 1,
    another addition creates the path again and also reaches version 1."""
    for n in 1, 2:
        path = s.path()
        with contextlib.ExitStack() as holder:
            def release_and_add() -> None:
                holder.close()
                Cli(s.hosts)('counter', path, '10')

            a = holder.enter_context(s.agent())
            a.new('l', path=path)
            a.take('l')
            Cli(s.hosts)('lock', '--wait', '0', path, '--', 'true', status=121)
            equal(s.zk.exists(path).version, 1)
            with contextlib.closing(
                    InterruptedCounter(s, n, release_and_add)) as proxy:
                Cli(proxy.hosts)('counter', path, '1')
        equal(s.zk.get(path)[0], b'11')


@each_reaping_server
def test_the_lock_path_is_deleted_after_an_outage_during_the_release(
        s: Server) -> None:
    """The report becomes due during the outage, so it runs before the client
    has repeated the deletion of its znodes."""
    path = s.path()
    proxy = Proxy(s.address)
    with Agent(proxy.hosts, PATIENT_MS) as a:
        a.new('l', path=path)
        a.take('l')
        proxy.refusing = True
        proxy.cut_after(1, 'up')
        a.release('l')
        time.sleep(2.1)  # the longest delay of a report
        proxy.allow()
        equal(a.wait('released l'), 'CORRAL_OK')
    proxy.close()
    wait_for(lambda: not s.zk.exists(path), 'the deletion of the path')


@each_reaping_server
def test_a_slow_callback_does_not_leave_the_session_open(s: Server) -> None:
    """The callback runs during the cleanup, and outlasts the time limit of
    corral_close()."""
    path, held_path = s.path(), s.path()
    closed = threading.Event()
    callback = ctypes.CFUNCTYPE(None, libcorral.Handle)
    on_closed = callback(lambda _: closed.set())
    slow = libcorral.ChangeFn(lambda *_: time.sleep(1.1))
    client = libcorral.create('connect', s.hosts, PATIENT_MS)
    held = libcorral.create('lock', client, held_path)

    def close(_: Any) -> None:
        libcorral.call('sync', client, '/', slow, None)
        libcorral.call('close_notify', client, on_closed, None)

    libcorral.check('unlock', libcorral.create('lock', client, path))
    posted = callback(close)
    libcorral.call('post', client, 0, posted, None)
    assert closed.wait(30)
    libcorral.call('claim_destroy', held)
    wait_for(lambda: not s.children(held_path), 'the end of the session', 10)


@each_reaping_server
def test_a_recreated_lock_path_used_by_kazoo_is_kept(s: Server) -> None:
    """The two children that the first client reports late would otherwise
    account for the two children of kazoo."""
    path = s.path()
    lock = s.zk.Lock(path)
    with s.agent() as a, s.agent() as b:
        for agent in a, b:
            agent.new('l', path=path)
        a.take('l')
        a.give('l')
        s.zk.delete(path, recursive=True)
        b.take('l')
        for _ in range(2):
            equal(lock.acquire(blocking=False), False)
    check_kept(s, path, lock)


class DelayedCreation(Proxy):
    """Delays requests that create a lock path while `may_create` is clear."""

    def __init__(self, s: Server) -> None:
        self.may_create = threading.Event()
        self.delayed = threading.Event()
        self.may_create.set()
        super().__init__(s.address)

    def _pass(self, data: bytes, sink: socket.socket, way: str) -> bool:
        if way == 'up' and b'libcorral lock 0' in data and \
                not self.may_create.is_set():
            self.delayed.set()
            self.may_create.wait(30)
        return super()._pass(data, sink, way)


@each_reaping_server
def test_a_recreated_path_is_deleted_after_a_cancellation(s: Server) -> None:
    path = s.path()
    proxy = DelayedCreation(s)
    with contextlib.closing(proxy), Agent(proxy.hosts, PATIENT_MS) as a:
        a.new('l', path=path)
        a.take('l')
        a.give('l')
        s.zk.delete(path, recursive=True)
        proxy.may_create.clear()
        a.acquire('l')
        assert proxy.delayed.wait(30)
        a.release('l')
        proxy.may_create.set()
        equal(a.wait('released l'), 'CORRAL_OK')
        s.zk.sync(path)
        wait_for(lambda: not s.zk.exists(path), 'the deletion of the path')


@each_reaping_server
def test_a_lock_path_with_copied_metadata_is_not_deleted(s: Server) -> None:
    original, copy = s.path(), s.path()
    lock = s.zk.Lock(copy)
    with s.agent() as a:
        a.new('l', path=original)
        a.take('l')
        equal(s.zk.Lock(original).acquire(blocking=False), False)
    data = s.zk.get(original)[0]
    assert data.startswith(b'libcorral lock 2 '), data
    s.zk.create(copy, data)
    for _ in range(2):
        with lock:
            pass
    Cli(s.hosts)('lock', copy, '--', 'true')
    check_kept(s, copy, lock)


class LateKazoo(Proxy):
    """Uses a kazoo lock just before a request to delete the path passes."""

    def __init__(self, s: Server, path: str) -> None:
        self.kazoo_lock = s.zk.Lock(path)
        self.used = False
        super().__init__(s.address)

    def _pass(self, data: bytes, sink: socket.socket, way: str) -> bool:
        if way == 'up' and b'probe-' in data:
            with self.kazoo_lock:
                pass
            self.used = True
        return super()._pass(data, sink, way)


@each_reaping_server
def test_a_path_is_kept_if_kazoo_uses_it_during_cleanup(s: Server) -> None:
    path = s.path()
    proxy = LateKazoo(s, path)
    with Agent(proxy.hosts, PATIENT_MS) as a:
        a.new('l', path=path)
        a.take('l')
        a.give('l')
        wait_for(lambda: proxy.used, 'the attempt to delete the path')
    proxy.close()
    check_kept(s, path, proxy.kazoo_lock)


class LateReplacement(Proxy):
    """Replaces the path just before the first request that contains `mark`."""

    def __init__(self, s: Server, path: str, mark: bytes) -> None:
        self.zk, self.path, self.mark = s.zk, path, mark
        self.replaced = False
        super().__init__(s.address)

    def _pass(self, data: bytes, sink: socket.socket, way: str) -> bool:
        if way == 'up' and self.mark in data and not self.replaced:
            version = self.zk.exists(self.path).version
            self.zk.delete(self.path, recursive=True)
            self.zk.create(self.path, b'mine')
            for _ in range(version):
                self.zk.set(self.path, b'mine')
            for _ in range(2):  # The same number of children as before.
                self.zk.delete(self.zk.create(self.path + '/child'))
            self.replaced = True
        return super()._pass(data, sink, way)


def test_the_cleanup_keeps_a_znode_that_has_replaced_the_path() -> None:
    s = reaping_server('corral')
    for mark in b'probe-', b'libcorral lock 2':
        path = s.path()
        proxy = LateReplacement(s, path, mark)
        with contextlib.closing(proxy), Agent(proxy.hosts, PATIENT_MS) as a:
            a.new('l', path=path)
            a.take('l')
            if mark != b'probe-':  # Another child prevents the deletion.
                s.zk.create(path + '/other')
            a.give('l')
        assert proxy.replaced
        equal(s.zk.get(path)[0], b'mine')


def test_the_cleanup_keeps_a_znode_that_has_replaced_a_semaphore() -> None:
    s = reaping_server('corral')
    path = s.path()
    proxy = LateReplacement(s, path, b'probe-')
    with contextlib.closing(proxy), Agent(proxy.hosts, PATIENT_MS) as a:
        a.new('s', 'semaphore', path)
        a.take('s')
        a.give('s')
    assert proxy.replaced
    equal(s.zk.get(path)[0], b'mine')


if __name__ == '__main__':
    named_tests.main(globals())
