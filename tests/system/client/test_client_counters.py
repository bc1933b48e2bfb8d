#!/usr/bin/env python3
"""Tests the counters of the C client in the layouts of kazoo and Curator. Each
addition is applied exactly once, wherever the connection breaks."""

import struct

import kazoo.exceptions
import kazoo.security
from kazoo.client import KazooClient

from harness import named_tests
from harness.checks import equal, wait_for
from harness.recipe_agent import Agent
from harness.recipe_servers import (OK, Address, Arm, agent, check, children,
                                    cut_everywhere, on_each)


@on_each
def test_counter_interoperates_with_kazoo(address: Address, zk: KazooClient,
                                          path: str) -> None:
    theirs = zk.Counter(path + '/n')
    with agent(address) as a:
        equal(a.ok('add', path + '/n', 'kazoo', 0), ['0'])
        equal(a.ok('add', path + '/n', 'kazoo', 5), ['5'])
        theirs += 2
        equal(theirs.value, 7)
        equal(a.ok('add', path + '/n', 'kazoo', -10), ['-3'])
        equal(theirs.value, -3)
        equal(a.ok('add', path + '/n', 'kazoo', 0), ['-3'])
        zk.set(path + '/n', b'9223372036854775807')
        equal(a.call('add', path + '/n', 'kazoo', 1)[0],
              'CORRAL_BAD_ARGUMENTS')
        for bad in (b'1.5', b' 1', b'x', b'-', b'9223372036854775808',
                    b'1' * 40):
            zk.set(path + '/n', bad)
            equal(a.call('add', path + '/n', 'kazoo', 1)[0],
                  'CORRAL_DATA_INCONSISTENCY', bad)


@on_each
def test_counter_supports_curator_formats(address: Address, zk: KazooClient,
                                          path: str) -> None:
    theirs = zk.Counter(path + '/four', support_curator=True)
    with agent(address) as a:
        equal(a.ok('add', path + '/n', 'curator', 258), ['258'])
        equal(zk.get(path + '/n')[0], struct.pack('>q', 258))
        equal(a.ok('add', path + '/n', 'curator', -259), ['-1'])
        theirs += 3  # Curator's SharedCount uses four bytes.
        equal(a.ok('add', path + '/four', 'curator', -7), ['-4'])
        theirs += 1
        equal(theirs.value, -3)
        equal(a.call('add', path + '/four', 'curator', 2 ** 31 + 3)[0],
              'CORRAL_BAD_ARGUMENTS')


@on_each
def test_concurrent_additions_apply_once(address: Address, zk: KazooClient,
                                         path: str) -> None:
    with agent(address) as a, agent(address) as b:
        calls = [x.start('add', path, 'kazoo', 1)
                 for _ in range(50) for x in (a, b)]
        values = sorted(int(c.result()[1][0]) for c in calls)
        equal(values, list(range(1, 101)))


@on_each
def test_interrupted_addition_applies_once(address: Address, zk: KazooClient,
                                           path: str) -> None:
    total = [0]

    def do(a: Agent, arm: Arm) -> None:
        arm()
        total[0] += 3
        equal(a.ok('add', path, 'kazoo', 3), [str(total[0])])
        wait_for(lambda: not children(zk, path), 'no mark to be left')

    cut_everywhere(address, do)
    equal(zk.get(path)[0], b'%d' % total[0])


@on_each
def test_add_applies_at_most_once_if_create_is_denied(
        address: Address, zk: KazooClient, path: str) -> None:
    """The ACL forbids creating the marker znodes, so an addition either is
    applied once or reports that its outcome is unknown."""
    zk.create(path, b'', acl=[kazoo.security.make_acl(
        'world', 'anyone', read=True, write=True)])
    total = [0]
    unknown = [0]

    def do(a: Agent, arm: Arm) -> None:
        arm()
        code, words = a.call('add', path, 'kazoo', 3)
        now = int(zk.get(path)[0] or b'0')
        if code == 'CORRAL_CONNECTION_LOSS':
            unknown[0] += 1
            check(now in (total[0], total[0] + 3), 'added twice')
        else:
            equal(code, OK)
            equal((words, now), ([str(total[0] + 3)], total[0] + 3))
        total[0] = now

    cut_everywhere(address, do, step=11)
    print('        %d unknown' % unknown[0])


if __name__ == '__main__':
    named_tests.main(globals())
