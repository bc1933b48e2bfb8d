#!/usr/bin/env python3
"""Tests the shortcuts that libcorral's recipes take when a znode has many
children. Most cases add children that no recipe recognizes, so that a few
clients are enough."""

import ctypes
import itertools
import re
import socket
import struct
from typing import Dict, List, Optional, Set

from kazoo.security import make_acl

from harness import libcorral, named_tests, zkwire
from harness.checks import equal, wait_for
from harness.claim_servers import PATIENT_MS, Contest, Server, each_server
from harness.kazoo_client import Kazoo
from harness.padding import PADDING, pad
from harness.proxy import Proxy
from harness.recipe_agent import Agent
from harness.recipe_servers import (OK, Address, agent, children, on_each,
                                    proxied)


class ReplyCutter(Proxy):
    """Breaks the connection instead of passing a chosen reply."""

    def __init__(self, target: Address) -> None:
        self.opcode, self.countdown = 0, 0
        self.lost_xid: Optional[int] = None
        self.unparsed: Dict[socket.socket, bytes] = {}
        super().__init__(target)

    def lose_reply(self, operation: str, number: int = 1) -> None:
        """Selects a request of that type, counting from now. The client must
        have a session already."""
        self.opcode, self.countdown = zkwire.OPS[operation], number

    def _pass(self, data: bytes, sink: socket.socket, way: str) -> bool:
        data = self.unparsed.pop(sink, b'') + data
        while len(data) >= 12:
            size, xid, opcode = struct.unpack_from('>Iii', data)
            if len(data) < 4 + size:
                break
            if way == 'up' and opcode == self.opcode:
                self.countdown -= 1
                if self.countdown == 0:
                    self.lost_xid = xid
            elif way == 'down' and xid == self.lost_xid:
                self.lost_xid = None
                self.cut_after(0, way)
            if not super()._pass(data[:4 + size], sink, way):
                return False
            data = data[4 + size:]
        self.unparsed[sink] = data
        return True


def contenders(s: Server, path: str) -> Set[str]:
    return {name for name in s.children(path) if not name.startswith('pad')}


def settle(client: Agent) -> None:
    """Waits until the client has handled the events that it is owed, and the
    replies to the requests that those events cause."""
    for _ in range(4):
        client.call('line', '/missing')


def enqueue(client: Agent, name: str, path: str, kind: str = 'lock') -> str:
    """Returns the name of the new contender's znode."""
    client.new(name, kind, path)
    client.acquire(name)
    node: str = client.node(name)
    settle(client)
    return node


def check_waiting(client: Agent, name: str) -> None:
    settle(client)
    equal(client.held(name)[0], False, name + ' holds the lock')


@each_server
def test_a_departing_waiter_does_not_grant_the_lock_to_its_successor(
        s: Server) -> None:
    path = pad(s.zk, s.path())
    with s.agent() as a:
        nodes = {name: enqueue(a, name, path) for name in 'hxyzw'}
        equal(nodes['w'][:32], 'f%031x' % s.zk.exists(path).czxid, 'shared ID')
        equal(a.wait('acquired h'), OK)
        a.give('z')
        check_waiting(a, 'w')
        # A write and a deletion in separate transactions are no handover.
        s.zk.set(path + '/' + nodes['y'], b'__REVOKE__')
        s.zk.delete(path + '/' + nodes['y'])
        check_waiting(a, 'w')
        a.give('h')
        equal(a.wait('acquired x'), OK)
        check_waiting(a, 'w')
        a.give('x')
        equal(a.wait('acquired w'), OK)
        equal(contenders(s, path), {nodes['w']})


@each_server
def test_a_writer_waits_for_all_earlier_readers(s: Server) -> None:
    path = pad(s.zk, s.path())
    with s.agent() as a:
        for name in ('r1', 'r2'):
            enqueue(a, name, path, 'read')
            equal(a.wait('acquired ' + name), OK)
        enqueue(a, 'w', path, 'write')
        a.give('r2')
        check_waiting(a, 'w')
        a.give('r1')
        equal(a.wait('acquired w'), OK)


@each_server
def test_a_holder_without_write_permission_can_release(s: Server) -> None:
    path = pad(s.zk, s.path())
    with s.agent() as a:
        node = enqueue(a, 'h', path)
        enqueue(a, 'w', path)
        s.zk.set_acls(path + '/' + node,
                      [make_acl('world', 'anyone', read=True)])
        a.give('h')
        equal(a.wait('acquired w'), OK)


@each_server
def test_a_contender_uses_another_name_after_a_collision(s: Server) -> None:
    path = pad(s.zk, s.path())
    with s.agent() as a:
        enqueue(a, 'h', path)
        prefix = 'f%031x__lock__' % s.zk.exists(path).czxid
        taken = s.zk.create('%s/%s%010d' % (path, prefix, PADDING + 4))
        assert not enqueue(a, 'w', path).startswith(prefix)
        s.zk.delete(taken)
        a.give('h')
        equal(a.wait('acquired w'), OK)


@each_server
def test_libcorral_and_kazoo_read_write_locks_exclude_each_other(
        s: Server) -> None:
    contest = Contest(s)
    pad(s.zk, contest.path)
    contest.run([('write', 'kazoo')] * 3 + [('read', 'kazoo')] * 2,
                [(lambda zk: zk.WriteLock(contest.path, 'k'), 'write')], 12)


@each_server
def test_a_crowded_semaphore_interoperates_with_kazoo(s: Server) -> None:
    contest = Contest(s, leases=2)
    pad(s.zk, contest.path + '-__lock__')
    contest.run([('semaphore', 'kazoo')] * 4,
                [(lambda zk: zk.Semaphore(contest.path, 'k', 2),
                  'semaphore')], 8)


@each_server
def test_a_lost_create_reply_leaves_no_orphan(s: Server) -> None:
    """The search for the orphan must spare the znodes with the same shared ID
    that another handle and another session create in the meantime."""
    path = pad(s.zk, s.path())
    with s.agent() as other:
        holder = enqueue(other, 'h', path)
        other.new('w', path=path)
        # Each handle reads the path's stat, and then creates its znodes.
        for reply in itertools.product(('exists', 'multi'), (1, 2)):
            proxy = ReplyCutter(s.address)
            with Agent(proxy.hosts, PATIENT_MS, replay=False) as a:
                nodes = {holder, enqueue(a, 'first', path)}
                for name in 'xy':
                    a.new(name, path=path)
                proxy.lose_reply(*reply)
                a.acquire_together('xy')
                other.acquire('w')
                nodes |= {a.node('x'), a.node('y'), other.node('w')}
                wait_for(lambda: proxy.cuts, 'the reply to be lost')
                equal(contenders(s, path), nodes, '%s reply %d' % reply)
                equal(a.has('acquired'), False, 'a waiter has failed')
                other.give('w')
            proxy.close()


@each_server
def test_recovery_from_a_lost_create_reply_keeps_the_znodes_of_other_handles(
        s: Server) -> None:
    """The other handle's znode is created between this handle's stat request
    and its create request, whose reply is lost."""
    path = pad(s.zk, s.path())
    proxy = ReplyCutter(s.address)
    with Agent(proxy.hosts, PATIENT_MS, replay=False) as a:
        holder = enqueue(a, 'h', path)
        for name in 'xy':
            a.new(name, path=path)
        proxy.lose_reply('multi', 2)
        a.acquire_together('xy')
        x, y = a.node('x'), a.node('y')
        assert re.match('f0{15}', x), x
        equal(contenders(s, path), {holder, x, y})
        a.give('h')
        equal(a.wait('acquired x'), OK)
    proxy.close()


@each_server
def test_an_orphaned_lock_znode_is_deleted_despite_an_unreadable_contender(
        s: Server) -> None:
    """The unreadable contender comes after the orphan, so it would never leave
    the queue if the search stopped there."""
    path = pad(s.zk, s.path())
    proxy = ReplyCutter(s.address)
    with Agent(proxy.hosts, PATIENT_MS, replay=False) as a:
        holder = enqueue(a, 'h', path)
        a.new('x', path=path)
        proxy.refusing = True
        proxy.lose_reply('multi')
        a.acquire('x')
        s.wait_children(path, PADDING + 2)
        orphan, = contenders(s, path) - {holder}
        s.zk.create(path + '/' + orphan[:-10], sequence=True,
                    acl=[make_acl('world', 'anyone', write=True)])
        proxy.allow()
        wait_for(lambda: orphan not in contenders(s, path), 'the deletion')
    proxy.close()


def wait_for_events(client: Agent, group: str,
                    events: List[List[str]]) -> None:
    client.wait_for(lambda: all(event in client.told(group)
                                for event in events), repr(events))


@on_each
def test_large_group_watch_reports_every_change(address: Address, zk: Kazoo,
                                                path: str) -> None:
    pad(zk, path)
    with proxied(address) as (a, proxy):
        group = a.make('group', path)
        wait_for_events(a, group, [['known', '-']])
        a.ok('members', path)
        zk.create(path + '/a', b'1')
        zk.create(path + '/a/grandchild')
        wait_for_events(a, group, [['joined', 'a', '1']])
        zk.set(path + '/a', b'2')
        zk.delete(path + '/pad0')
        wait_for_events(a, group, [['changed', 'a', '2'], ['left', 'pad0']])
        proxy.refuse()
        zk.create(path + '/b', b'3')
        zk.delete(path + '/pad1')
        proxy.allow()
        wait_for_events(a, group, [['joined', 'b', '3'], ['left', 'pad1']])
        equal(len(a.told(group)), PADDING + 6)
        # The server sends no event for a member that the client may not read.
        zk.create(path + '/hidden',
                  acl=[make_acl('world', 'anyone', write=True)])
        wait_for_events(a, group, [['joined', 'hidden']])
        zk.delete(path + '/hidden')
        wait_for_events(a, group, [['left', 'hidden']])


@on_each
def test_large_group_watch_continues_after_a_replay(
        address: Address, zk: Kazoo, path: str) -> None:
    pad(zk, path)
    with proxied(address, replay=True) as (a, proxy):
        group = a.make('group', path)
        wait_for_events(a, group, [['known', '-']])
        a.ok('members', path)
        proxy.refuse()
        zk.create(path + '/a', b'1')
        zk.delete(path + '/pad0')
        proxy.allow()
        wait_for_events(a, group, [['joined', 'a', '1'], ['left', 'pad0']])
        zk.delete(path + '/a')
        wait_for_events(a, group, [['left', 'a']])
        equal(len(a.told(group)), PADDING + 4)


@on_each
def test_large_group_watch_survives_recreation_of_the_group(
        address: Address, zk: Kazoo, path: str) -> None:
    pad(zk, path)
    with agent(address) as a:
        group = a.make('group', path)
        wait_for_events(a, group, [['known', '-']])
        a.ok('members', path)
        zk.delete(path, recursive=True)
        zk.create(path + '/a', b'1', makepath=True)
        wait_for_events(a, group, [['joined', 'a', '1']])
        equal(len(a.told(group)), 2 * PADDING + 2)


@on_each
def test_partitions_rebalance_in_a_large_group(address: Address, zk: Kazoo,
                                               path: str) -> None:
    def wait_for_partitions(count: int) -> None:
        wait_for(lambda: len(children(zk, path + '/shares')) == count,
                 '%d partitions' % count)

    others = [zk.create(path + '/members/m__lock__', sequence=True,
                        makepath=True) for _ in range(39)]
    options = libcorral.PartitionOptions(
        count=79, changed=libcorral.ChangeFn(lambda *_: None))
    with libcorral.Client('%s:%d' % address) as client:
        client.recipe('partition_join', 'partition_leave', path,
                      ctypes.byref(options))
        wait_for_partitions(1)
        zk.delete(others.pop())
        wait_for_partitions(2)
        for node in others[:29]:
            zk.delete(node)
        wait_for_partitions(7)


class LateMember(Proxy):
    """Adds a member to a barrier just before the reply to the client's multi
    arrives. The new member never admits the others."""

    def __init__(self, address: Address, zk: Kazoo, path: str) -> None:
        self.zk, self.path = zk, path
        super().__init__(address)

    def _pass(self, data: bytes, sink: socket.socket, way: str) -> bool:
        if way == 'down' and len(children(self.zk, self.path)) == 1:
            self.zk.create(self.path + '/late')
        return super()._pass(data, sink, way)


@on_each
def test_barrier_opens_if_the_last_member_stalls(
        address: Address, zk: Kazoo, path: str) -> None:
    proxy = LateMember(address, zk, path)
    with agent(proxy.address) as a:
        a.ok('enter', a.make('double', path, 2), -1)
    proxy.close()


if __name__ == '__main__':
    named_tests.main(globals())
