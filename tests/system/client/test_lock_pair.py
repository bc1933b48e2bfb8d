#!/usr/bin/env python3
"""Tests the two znodes of the default exclusive lock, which must behave like
a single contender."""

import ctypes
import re
import signal
from typing import Callable, List

from harness import libcorral, named_tests
from harness.checks import equal, wait_for
from harness.claim_servers import (PATIENT_MS, Server, each_server_if_long,
                                   servers)
from harness.corral_cli import Cli
from harness.lock_names import companion
from harness.padding import pad
from harness.processes import freeze
from harness.proxy import Proxy
from harness.recipe_agent import Agent

OK = 'CORRAL_OK'
# Functions that select one znode of a pair, given the main znode.
EITHER_ZNODE: List[Callable[[str], str]] = [str, companion]


@each_server_if_long
def test_lock_znodes_are_created_and_deleted_atomically(s: Server) -> None:
    path = s.path()
    s.zk.create(path)
    with s.agent() as a:
        a.new('l', path=path, data='me')
        token = a.take('l')
        names = [a.node('l'), companion(a.node('l'))]
        assert re.fullmatch('f[0-9a-f]{31}__lock__0000000001', names[0]), names
        equal(sorted(s.zk.get_children(path)), sorted(names))
        for name in names:
            data, stat = s.zk.get(path + '/' + name)
            equal((data, stat.czxid), (b'me', token))
        equal(a.ok('line', path), [names[0] + '=me'])
        seen = []
        s.zk.exists(path + '/' + names[1],
                    watch=lambda _: seen.append(s.zk.get_children(path)))
        a.give('l')
        equal(wait_for(lambda: seen, 'the deletion'), [[]])


@each_server_if_long
def test_other_lock_types_and_layouts_use_one_znode(s: Server) -> None:
    with s.agent() as a:
        for kind, layout in (('lock', 'kazoo-only'), ('lock', 'curator'),
                             ('read', 'kazoo'), ('write', 'kazoo'),
                             ('leader', 'kazoo'), ('semaphore', 'kazoo-only')):
            path, name = s.path(), kind + layout
            a.new(name, kind, path, layout)
            a.take(name)
            equal(s.zk.get_children(path), [a.node(name)], name)


@each_server_if_long
def test_deleting_either_znode_loses_the_lock(s: Server) -> None:
    for path in s.path(), pad(s.zk, s.path()):
        with s.agent() as a:
            for name in 'hwx':
                a.new(name, path=path)
            for select in EITHER_ZNODE:
                a.take('h')
                for name in 'wx':
                    a.acquire(name)
                    a.node(name)
                s.zk.delete(path + '/' + select(a.node('w')))
                equal(a.wait('acquired w'), 'CORRAL_LOST', 'the waiter')
                equal(a.held('x')[0], False, 'the last waiter holds the lock')
                s.zk.delete(path + '/' + select(a.node('h')))
                equal(a.wait('changed h'), 'CORRAL_LOST', 'the holder')
                equal(a.wait('acquired x'), OK)
                wait_for(lambda: [a.node('x')] == [
                    name for name in s.children(path) if 'lock' in name],
                    'the deletion of the remaining znodes')
                a.give('x')


@each_server_if_long
def test_deleting_the_znode_of_a_frozen_holder_frees_the_lock(
        s: Server) -> None:
    cli = Cli(s.hosts)
    for path in s.path(), pad(s.zk, s.path()):
        with s.agent() as holder, s.agent() as a:
            holder.new('h', path=path)
            for name in 'wx':
                a.new(name, path=path)
            for select in [None, *EITHER_ZNODE]:
                token = holder.take('h')
                main = path + '/' + holder.node('h')
                for name in 'wx':
                    a.acquire(name)
                    a.node(name)
                freeze(holder.process.pid)
                try:
                    if select is None:
                        s.zk.delete(main)
                    else:
                        cli('delete', select(main))
                        equal([s.zk.exists(znode(main))
                               for znode in EITHER_ZNODE], [None, None])
                    equal(a.wait('acquired w', 10), OK)
                    assert a.held('w')[1] > token
                    equal(a.held('x')[0], False, 'the last waiter')
                    assert a.ok('line', path)[0].startswith(a.node('w') + '=')
                finally:
                    holder.process.send_signal(signal.SIGCONT)
                equal(holder.wait('changed h'), 'CORRAL_LOST')
                a.give('w')
                equal(a.wait('acquired x'), OK)
                a.give('x')


def test_corral_delete_keeps_a_znode_that_only_resembles_a_companion() -> None:
    s = servers('corral')
    main = '%s/%s__lock__0000000001' % (s.path(), 'f' * 32)
    for select in EITHER_ZNODE:
        s.zk.create(select(main), ephemeral=True, makepath=True)
    Cli(s.hosts)('delete', main)
    assert s.zk.exists(companion(main))


@each_server_if_long
def test_a_lock_can_be_revoked_through_either_of_its_znodes(s: Server) -> None:
    path = s.path()
    with s.agent() as a:
        a.new('l', path=path)
        for select in EITHER_ZNODE:
            a.take('l')
            s.zk.set(path + '/' + select(a.node('l')), b'__REVOKE__')
            equal(a.wait('changed l'), 'CORRAL_REVOKED')
            a.give('l')


@each_server_if_long
def test_acquire_fails_if_a_znode_vanishes_in_an_outage(s: Server) -> None:
    for deleted in range(2):
        path = s.path()
        s.zk.create(path)
        proxy = Proxy(s.address)
        with Agent(proxy.hosts, PATIENT_MS) as a:
            a.new('l', path=path)
            a.wait('state connected')
            proxy.refusing = True
            proxy.cut_after(1, 'down')
            a.acquire('l')
            s.wait_children(path, 1)
            s.zk.delete(path + '/' + sorted(s.zk.get_children(path))[deleted])
            proxy.allow()
            equal(a.wait('acquired l'), 'CORRAL_LOST')
            s.wait_children(path, 0)
        proxy.close()


def test_the_companion_znode_omits_data_that_does_not_fit() -> None:
    """The companion omits data that would exceed the request size limit or a
    byte quota."""
    s = servers('corral')
    limited = s.path()
    s.zk.create(limited)
    Cli(s.hosts)('quota', 'set', limited, '-B', '150')
    for path, data in (s.path(), b'x' * 700000), (limited, b'x' * 100):
        options = libcorral.ClaimOptions(data=data, data_len=len(data))
        with libcorral.Client(s.hosts) as client:
            lock = client.recipe('claim_create', 'claim_destroy', path,
                                 ctypes.byref(options))
            libcorral.check('claim_acquire_wait', lock, -1)
            main, = s.children(path)
            equal(s.zk.get(path + '/' + main)[0] == data, True)
            equal(s.zk.get(path + '/' + companion(main))[0], b'')


def test_only_the_kazoo_only_layout_fits_a_quota_of_one_lock_znode() -> None:
    s = servers('corral')
    path, cli = s.path(), Cli(s.hosts)
    s.zk.create(path)
    cli('quota', 'set', path, '-N', '2')
    cli('lock', path, '--', 'true', status=9)
    equal(s.zk.get_children(path), [])
    cli('lock', '--layout', 'kazoo-only', path, '--', 'true')


def test_counters_accept_the_kazoo_only_layout() -> None:
    s = servers('corral')
    path = s.path()
    equal(Cli(s.hosts)('counter', '--layout', 'kazoo-only', path, '7'), '7\n')
    equal(s.zk.get(path)[0], b'7')


if __name__ == '__main__':
    named_tests.main(globals())
