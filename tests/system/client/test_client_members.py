#!/usr/bin/env python3
"""Tests group membership and group watches in the C client, including
interoperation with kazoo, connection losses during an operation, and session
expiration."""

import uuid

from kazoo.client import KazooClient

from harness import named_tests
from harness.checks import equal, wait_for
from harness.recipe_agent import Agent
from harness.recipe_servers import (OK, TIMEOUT, TIMEOUT_MS, Address, Arm,
                                    agent, children, cut_everywhere, on_each,
                                    pressed, proxied, run_program)


@on_each
def test_member_joins_and_leaves(address: Address, zk: KazooClient,
                                 path: str) -> None:
    with agent(address) as a, agent(address) as b:
        equal(a.ok('members', path), [])
        one = a.make('join', path, 'one', 'x')
        two = b.make('join', path, 'two', '-')
        a.ok('member-wait', one, 10000)
        b.ok('member-wait', two, 10000)
        equal(a.ok('members', path), ['one=x', 'two='])
        a.ok('member-set', one, 'y')
        equal(b.ok('members', path), ['one=y', 'two='])
        equal(a.told(one), [[OK]])
        a.ok('member-leave', one)
        equal(b.ok('members', path), ['two='])
        equal(a.call('join', path, 'a/b', 'x')[0], 'CORRAL_BAD_ARGUMENTS')
        equal(len(list(zk.ShallowParty(path))), 1)


@on_each
def test_member_rejoins_after_its_znode_is_deleted(
        address: Address, zk: KazooClient, path: str) -> None:
    with agent(address) as a:
        one = a.make('join', path, 'one', 'x')
        a.ok('member-wait', one, 10000)
        zk.delete(path + '/one')
        a.wait_for(lambda: len(a.told(one)) == 3, 'to be told')
        equal(a.told(one), [[OK], ['CORRAL_LOST'], [OK]])
        a.ok('member-wait', one, 10000)
        equal(a.ok('members', path), ['one=x'])


@on_each
def test_member_waits_until_its_name_is_free(address: Address, zk: KazooClient,
                                             path: str) -> None:
    with agent(address) as a, agent(address) as b:
        one = a.make('join', path, 'one', 'x')
        a.ok('member-wait', one, 10000)
        other = b.make('join', path, 'one', 'y')
        b.wait_for(lambda: b.told(other) == [['CORRAL_NODE_EXISTS']], 'told')
        equal(b.call('member-wait', other, 100)[0], TIMEOUT)
        b.ok('member-set', other, 'z')
        a.ok('member-leave', one)
        b.ok('member-wait', other, 10000)
        equal(a.ok('members', path), ['one=z'])
        # A member that leaves does not delete the znode of another member.
        third = a.make('join', path, 'one', 'x')
        a.wait_for(lambda: a.told(third) == [['CORRAL_NODE_EXISTS']], 'told')
        a.ok('member-leave', third)
        equal(a.ok('members', path), ['one=z'])


@on_each
def test_member_reports_session_expiration(address: Address, zk: KazooClient,
                                           path: str) -> None:
    with proxied(address, TIMEOUT_MS) as (a, proxy):
        one = a.make('join', path, 'one', 'x')
        a.ok('member-wait', one, 10000)
        proxy.refuse()
        a.wait_for(lambda: len(a.told(one)) == 2, 'to be told')
        equal(a.told(one), [[OK], ['CORRAL_LOST']])
        wait_for(lambda: not children(zk, path), 'the session to end', 30)
        proxy.allow()
        a.wait_for(lambda: len(a.told(one)) == 3, 'the end')
        equal(a.told(one)[2], ['CORRAL_SESSION_EXPIRED'])
        equal(a.call('member-wait', one, 100)[0], 'CORRAL_SESSION_EXPIRED')


@on_each
def test_member_recovers_from_the_lost_state(address: Address, zk: KazooClient,
                                             path: str) -> None:
    with proxied(address, 12000) as (a, proxy):
        one = a.make('join', path, 'one', 'x')
        a.ok('member-wait', one, 10000)
        proxy.refuse()
        a.wait_for(lambda: len(a.told(one)) == 2, 'to be told')
        proxy.allow()
        a.wait_for(lambda: len(a.told(one)) == 3, 'to be told')
        equal(a.told(one), [[OK], ['CORRAL_LOST'], [OK]])
        equal(children(zk, path), ['one'])


@on_each
def test_a_delayed_leave_does_not_remove_a_rejoined_member(
        address: Address, zk: KazooClient, path: str) -> None:
    with proxied(address) as (a, proxy):
        old = a.make('join', path, 'one', 'x')
        a.ok('member-wait', old, 10000)
        proxy.refuse()
        a.ok('member-leave', old)
        new = a.make('join', path, 'one', 'y')
        proxy.allow()
        a.ok('member-wait', new, 10000)
        # These round trips outlast the three requests of the delayed leave.
        for data in 'abcde':
            a.ok('member-set', new, data)
        equal(a.ok('members', path), ['one=e'])
        equal(a.told(new), [[OK]])


@on_each
def test_join_survives_a_connection_loss(address: Address, zk: KazooClient,
                                         path: str) -> None:
    def do(a: Agent, arm: Arm) -> None:
        arm()
        one = a.make('join', path, 'one', 'x')
        a.ok('member-wait', one, 20000)
        equal(children(zk, path), ['one'])
        a.ok('member-leave', one)
        wait_for(lambda: not children(zk, path), 'to have left')
        equal(a.told(one), [[OK]])

    cut_everywhere(address, do, step=19)


@on_each
def test_group_interoperates_with_kazoo(address: Address, zk: KazooClient,
                                        path: str) -> None:
    party = zk.Party(path, 'k')
    party.join()
    with agent(address) as a:
        equal([w.partition('=')[2] for w in a.ok('members', path)], ['k'])
        one = a.make('join', path, uuid.uuid4().hex + '__party__', 'c')
        a.ok('member-wait', one, 10000)
        equal(sorted(party), ['c', 'k'])
        equal(len(party), 2)
    party.leave()


@on_each
def test_group_watch_reports_every_change(address: Address, zk: KazooClient,
                                          path: str) -> None:
    with proxied(address, 20000) as (a, proxy):
        group = a.make('group', path)
        a.wait_for(lambda: a.told(group) == [['known', '-']], 'an empty group')
        zk.create(path + '/a', b'1', ephemeral=True, makepath=True)
        a.wait_for(lambda: len(a.told(group)) == 2, 'a')
        zk.set(path + '/a', b'2')
        a.wait_for(lambda: len(a.told(group)) == 3, 'changed')
        zk.delete(path + '/a')
        a.wait_for(lambda: len(a.told(group)) == 4, 'left')
        equal(a.told(group)[1:],
              [['joined', 'a', '1'], ['changed', 'a', '2'], ['left', 'a']])
        for name in ('a', 'b', 'c', 'd'):
            zk.create('%s/%s' % (path, name), b'x')
        a.wait_for(lambda: len(a.told(group)) == 8, 'four')
        proxy.refuse()
        zk.delete(path + '/a')  # This member leaves.
        zk.set(path + '/b', b'y')  # This member changes its data.
        zk.delete(path + '/c')  # This member is replaced.
        zk.create(path + '/c', b'z')
        zk.create(path + '/e', b'w')
        proxy.allow()
        a.wait_for(lambda: len(a.told(group)) >= 13, 'the differences')
        equal(sorted(a.told(group)[8:]), [
            ['changed', 'b', 'y'], ['joined', 'c', 'z'], ['joined', 'e', 'w'],
            ['left', 'a'], ['left', 'c']])
        zk.delete(path, recursive=True)
        a.wait_for(lambda: len(a.told(group)) == 17, 'all to go')
        zk.create(path + '/f', b'', makepath=True)
        a.wait_for(lambda: a.told(group)[-1] == ['joined', 'f'], 'f')
        a.ok('drop', group)
        zk.create(path + '/g')
        a.ok('members', path)
        equal(a.told(group)[-1], ['joined', 'f'])


@on_each
def test_group_watch_reports_300_members(address: Address, zk: KazooClient,
                                         path: str) -> None:
    zk.ensure_path(path)
    for i in range(300):
        zk.create_async('%s/m%d' % (path, i), b'%d' % i)
    zk.sync(path)
    with agent(address) as a:
        group = a.make('group', path)
        a.wait_for(lambda: ['known', '-'] in a.told(group), 'known')
        equal(len(a.told(group)), 301)
        equal(a.told(group)[-1], ['known', '-'])
        equal(len(a.ok('members', path)), 300)


test_member_works_with_a_request_limit_of_one = pressed('narrow-member')


@on_each
def test_recipes_run_on_a_libevent_loop(address: Address, zk: KazooClient,
                                        path: str) -> None:
    """Uses a group member and a queue without a client thread."""
    out = run_program('client-recipes-base', '%s:%d' % address, path)
    equal(out.split()[-1], 'closed')
    equal(children(zk, path + '/group'), [])
    equal(children(zk, path + '/queue/entries'), [])


if __name__ == '__main__':
    named_tests.main(globals())
