#!/usr/bin/env python3
"""Tests that the servers delete the path of an idle lock, and that Corral
servers keep a path that kazoo or a counter has used. LONG=yes also uses Apache
ZooKeeper and a server of the baseline release."""

import contextlib
import ctypes
import os
import random
import socket
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from typing import Any, Callable, Iterator

from kazoo.security import make_acl

from harness import libcorral, named_tests, releases
from harness.checks import equal, wait_for
from harness.claim_servers import KINDS, PATIENT_MS, Contest, Server
from harness.corral_cli import Cli
from harness.ensemble import Ensemble
from harness.kazoo_client import Kazoo
from harness.proxy import Proxy
from harness.recipe_agent import Agent

CREATE_CONTAINER = (19).to_bytes(4, 'big')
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


def on_corral(test: Any) -> Any:
    def run() -> None:
        test(reaping_server('corral'))

    run.__name__ = test.__name__
    return run


def wait_for_cleanup(hosts: str, zk: Any) -> None:
    """Waits until the servers have finished a search for empty containers."""
    Cli(hosts)('lock', '--layout', 'curator', '/witness/lock', '--', 'true')
    zk.sync('/')
    wait_for(lambda: not zk.exists('/witness'), 'the deletion of a container')


def check_kept(s: Server, path: str, lock: Any) -> None:
    """Checks that a kazoo lock still works after the server has deleted the
    empty containers."""
    wait_for_cleanup(s.hosts, s.zk)
    assert s.zk.exists(path), path
    assert lock.acquire(timeout=10)
    lock.release()


@each_reaping_server
def test_paths_are_deleted_after_the_client_is_closed(s: Server) -> None:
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


def test_an_idle_semaphore_accepts_a_new_number_of_leases() -> None:
    semaphore, mismatch = 3, libcorral.BAD_ARGUMENTS
    with Server('corral', ('znode.container.checkIntervalMs=3600000',)) as s, \
            libcorral.Client(s.hosts) as client, \
            ThreadPoolExecutor(8) as pool:
        def acquire(path: str, leases: int, release: bool = True) -> int:
            lock = client.claim(path, semaphore, leases)
            code = libcorral.call('claim_acquire_wait', lock, PATIENT_MS)
            if code == libcorral.OK and release:
                libcorral.check('claim_release_wait', lock)
            return int(code)

        for leases in 2, 40, 41, 1:
            equal(list(pool.map(acquire, ['/a'] * 4, [leases] * 4)), [0] * 4)
            equal(s.zk.get('/a')[0], b'%d' % leases)
        # The second waiter has passed its check when the number changes.
        first = client.claim('/a-__lock__')
        libcorral.check('claim_acquire_wait', first, PATIENT_MS)
        waiters = []
        for leases in 2, 1:
            waiters.append(pool.submit(acquire, '/a', leases, False))
            s.wait_children('/a-__lock__', len(waiters) + 1)
        libcorral.check('claim_release_wait', first)
        equal([each.result(30) for each in waiters], [0, mismatch])
        equal(acquire('/a', 3), mismatch)
        s.zk.create('/persistent', b'1')
        equal(acquire('/kazoo', 1), 0)
        with s.zk.Semaphore('/kazoo', max_leases=1):
            pass
        for path in '/persistent', '/kazoo':
            equal((acquire(path, 2), s.zk.get(path)[0]), (mismatch, b'1'))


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
        wait_for(lambda: not s.zk.exists(contest.path + '-__lock__'),
                 'the deletion of the wait queue')


@each_reaping_server
def test_paths_are_deleted_after_a_crash(s: Server) -> None:
    top = s.path()
    a = s.agent(4000)
    for kind in KAZOO_RECIPES:
        for name in kind + '-held', kind + '-released':
            a.new(name, kind, top + '/' + name, leases=2)
            a.take(name)
        a.give(kind + '-released')
    a.kill()
    wait_for(lambda: not s.zk.exists(top), 'the deletion of the paths')
    Cli(s.hosts)('semaphore', '-n', '3', top + '/semaphore-held', '--', 'true')


@on_corral
def test_a_path_that_kazoo_has_used_is_kept(s: Server) -> None:
    """kazoo either gives up while libcorral holds the lock, or waits for the
    release."""
    used = []
    with ThreadPoolExecutor() as threads, s.agent() as a:
        for kind, recipe in KAZOO_RECIPES.items():
            for gives_up in True, False:
                path, name = s.path(), '%s%d' % (kind, gives_up)
                lock = getattr(s.zk, recipe)(path)
                a.new(name, kind, path)
                a.take(name)
                # This deletion must not coincide with kazoo's first attempt.
                wait_for(lambda: not s.zk.exists(path + '-__lock__'),
                         "the deletion of a semaphore's empty wait queue")
                if gives_up:
                    equal(lock.acquire(blocking=False), False)
                    a.give(name)
                else:
                    acquired = threads.submit(lock.acquire, timeout=30)
                    wait_for(lambda: s.zk.exists(path).aversion, 'the mark')
                    a.give(name)
                    assert acquired.result()
                    lock.release()
                used.append((path, lock))
    for path, lock in used:
        check_kept(s, path, lock)


@on_corral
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
    path = s.path()
    s.zk.create(path, b'mine')
    Cli(s.hosts)('lock', path, '--', 'true')
    check_kept(s, path, s.zk.Lock(path))
    data, stat = s.zk.get(path)
    equal((data, stat.version, stat.aversion), (b'mine', 0, 0))


@on_corral
def test_a_kept_path_has_its_acl_and_survives_an_acl_change(s: Server) -> None:
    acl = [make_acl('ip', '127.0.0.1', all=True)]
    path = s.path()
    lock = s.zk.ReadLock(path)
    with s.agent() as a:
        a.new('l', path=path)
        a.take('l')
        s.zk.set_acls(path, acl)
        equal(lock.acquire(blocking=False), False)
        equal(s.zk.get_acls(path)[0], acl)
        s.zk.set_acls(path, acl)
    check_kept(s, path, lock)


@on_corral
def test_the_wait_queue_of_a_kazoo_semaphore_is_kept(s: Server) -> None:
    """kazoo fails if the wait queue is deleted while it is joining."""
    path = s.path()
    queue, semaphore = path + '-__lock__', s.zk.Semaphore(path)
    with s.agent() as a:
        for name in 'hw':
            a.new(name, 'semaphore', path)
        a.take('h')
        a.acquire('w')
        a.node('w')
        equal(semaphore.acquire(blocking=False), False)
    wait_for_cleanup(s.hosts, s.zk)
    assert s.zk.exists(queue)
    check_kept(s, path, semaphore)


@on_corral
def test_keeping_a_semaphore_requires_a_permission(s: Server) -> None:
    path = s.path()
    s.zk.create(path + '-__lock__')
    with s.agent() as a:
        a.new('s', 'semaphore', path)
        a.take('s')
        s.zk.set_acls(path, [make_acl('world', 'anyone', read=True)])
        with s.zk.Lock(path + '-__lock__'):
            pass
    wait_for(lambda: not s.zk.exists(path), 'the deletion of the path')


@each_reaping_server
def test_paths_of_release_0_5_0_remain_usable(s: Server) -> None:
    lock, semaphore, cli = s.path(), s.path(), Cli(s.hosts)
    s.zk.create(lock, b'libcorral lock 2 0x1f')
    s.zk.create(semaphore, b'2')
    s.zk.create(semaphore + '-__lock__', b'libcorral semaphore 0')
    cli('lock', lock, '--', 'true')
    cli('semaphore', '-n', '2', semaphore, '--', 'true')
    equal(cli('counter', lock, '7'), '7\n')
    check_kept(s, lock, s.zk.Lock(lock))
    check_kept(s, semaphore, s.zk.Semaphore(semaphore, max_leases=2))


@on_corral
def test_a_counter_can_use_the_path_of_a_lock(s: Server) -> None:
    path = s.path()
    with s.agent() as a:
        a.new('l', path=path)
        a.take('l')
        equal(Cli(s.hosts)('counter', path, '7'), '7\n')
    wait_for_cleanup(s.hosts, s.zk)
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
    """The servers delete the path after the counter has read it, and another
    addition creates the path again."""
    path = s.path()
    with s.agent() as a:
        def release_and_add() -> None:
            a.give('l')
            wait_for(lambda: not s.zk.exists(path), 'the deletion of the path')
            Cli(s.hosts)('counter', path, '10')

        a.new('l', path=path)
        a.take('l')
        with contextlib.closing(
                InterruptedCounter(s, 1, release_and_add)) as proxy:
            Cli(proxy.hosts)('counter', path, '1')
    equal(s.zk.get(path)[0], b'11')


@each_reaping_server
def test_the_lock_path_is_deleted_after_an_outage_during_the_release(
        s: Server) -> None:
    path = s.path()
    proxy = Proxy(s.address)
    with Agent(proxy.hosts, PATIENT_MS) as a:
        a.new('l', path=path)
        a.take('l')
        proxy.refusing = True
        proxy.cut_after(1, 'up')
        a.release('l')
        a.wait('state connecting')
        proxy.allow()
        equal(a.wait('released l'), 'CORRAL_OK')
    proxy.close()
    wait_for(lambda: not s.zk.exists(path), 'the deletion of the path')


@each_reaping_server
def test_a_slow_callback_does_not_leave_the_session_open(s: Server) -> None:
    """The callback outlasts the time limit of corral_close()."""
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


class DelayedCreation(Proxy):
    """Delays requests that create a lock path while `may_create` is clear."""

    def __init__(self, s: Server) -> None:
        self.may_create = threading.Event()
        self.delayed = threading.Event()
        self.may_create.set()
        super().__init__(s.address)

    def _pass(self, data: bytes, sink: socket.socket, way: str) -> bool:
        if way == 'up' and data[8:12] == CREATE_CONTAINER and \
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


def test_an_ensemble_keeps_the_paths_after_a_restart() -> None:
    """Sends many requests at once, so that the leader cannot always propose
    the mark immediately."""
    paths = ['/lock-%d' % i for i in range(20)]
    with Ensemble(config='znode.container.checkIntervalMs=20\n'
                  'proposalsInflightMax=1\n') as servers:
        servers.start().wait_serving()
        old = servers.followers()[0]
        old.stop()
        old.binary = releases.baseline_if_long()
        old.start()
        old.wait_serving()
        any_server = random.choice(servers.servers)
        with Kazoo(old.hosts) as zk, Agent(any_server.hosts, PATIENT_MS) as a:
            for path in paths:
                a.new(path, path=path)
                a.take(path)
            for result in [zk.create_async(zk.Lock(path).create_path,
                                           ephemeral=True, sequence=True)
                           for path in paths]:
                zk.delete(result.get(30))
            stats = [zk.exists(path).aversion for path in paths]
        old.binary = None
        for member in servers.servers:
            member.stop()
        for member in servers.servers:
            member.start()
        servers.wait_serving()
        hosts = servers.leader().hosts
        with Kazoo(hosts) as zk:
            wait_for_cleanup(hosts, zk)
            equal([zk.exists(path).aversion for path in paths], stats)


def test_a_lock_and_a_semaphore_refuse_each_others_path() -> None:
    lock_kinds, semaphore, curator = (0, 1, 2, 4), 3, 1

    def check_refused(claim: Any, use: str) -> None:
        equal(libcorral.call('claim_acquire_wait', claim, 20000),
              libcorral.BAD_ARGUMENTS)
        assert 'in use as a ' + use in libcorral.reason(), libcorral.reason()

    with Server('corral') as s, libcorral.Client(s.hosts) as client:
        for layout in 0, curator:
            path = s.path()
            lease = client.claim(path, semaphore, 2, layout)
            libcorral.check('claim_acquire_wait', lease, 0)
            for kind in lock_kinds:
                check_refused(client.claim(path, kind), 'semaphore')
            libcorral.check('claim_release_wait', lease)
            libcorral.check('claim_acquire_wait', client.claim(path), 20000)

        libcorral.check('claim_acquire_wait', client.claim('/lock'), 0)
        for leases in 1, 3, 100:
            check_refused(client.claim('/lock', semaphore, leases), 'lock')

        # Other locks and group members may have the name of a lease.
        s.zk.create('/locks', b'data')
        s.zk.create('/group/' + 'a' * 32, ephemeral=True, makepath=True)
        for path in ('/locks/' + 'a' * 32, '/locks', '/app/leases', '/app',
                     '/group'):
            libcorral.check('claim_acquire_wait', client.claim(path), 0)


if __name__ == '__main__':
    named_tests.main(globals())
