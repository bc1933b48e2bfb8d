#!/usr/bin/env python3
"""Tests the barriers and double barriers of the C client, including
interoperation with kazoo and connection losses during an operation."""

import contextlib
import threading
from concurrent.futures import ThreadPoolExecutor
from typing import Callable, Iterable, Iterator, List, Tuple

from kazoo.client import KazooClient
from kazoo.security import make_acl

from harness import claim_servers, named_tests
from harness.checks import equal, wait_for
from harness.proxy import CREATES, DELETES, MULTIS, SYNCS, Interrupter
from harness.recipe_agent import Agent, Call
from harness.recipe_servers import (OK, TIMEOUT, TIMEOUT_MS, Address, Arm,
                                    agent, check, children, cut_everywhere,
                                    kinds, on_each, proxied)


def is_zookeeper(address: Address) -> bool:
    return ('apache' in kinds() and
            address == claim_servers.servers('apache').address)


@contextlib.contextmanager
def interrupted(address: Address, replay: bool
                ) -> Iterator[Tuple[Agent, Interrupter]]:
    with contextlib.closing(Interrupter(address)) as proxy, \
            agent(proxy.address, replay=replay or is_zookeeper(address)) as a:
        yield a, proxy


def in_both_modes(test: Callable[[Address, KazooClient, str, bool], None]
                  ) -> Callable[[], None]:
    """Runs a test against each kind of server, without and with the replay.
    ZooKeeper has no replay buffer, so a client with default settings must
    behave there as if the replay were disabled."""
    def run(address: Address, zk: KazooClient, path: str) -> None:
        test(address, zk, path, False)
        if not is_zookeeper(address):
            test(address, zk, path + '-replay', True)
    return on_each(run)


def wait_for_watch(zk: KazooClient, path: str) -> None:
    wait_for(lambda: path in zk.command(b'wchp').split(), 'a watch on ' + path)


def wait_until_watching(a: Agent, zk: KazooClient, path: str) -> None:
    """Returns once the agent's earlier barrier wait has read its znode, which
    must have no other watch."""
    wait_for_watch(zk, path)
    # Replies arrive in order, so this call returns after that read.
    a.ok('barrier', path + '-absent', 0)


@on_each
def test_barrier_interoperates_with_kazoo(address: Address, zk: KazooClient,
                                          path: str) -> None:
    theirs = zk.Barrier(path + '/b')
    with agent(address) as a:
        a.ok('barrier', path + '/b', 0)
        a.ok('raise', path + '/b')
        a.ok('raise', path + '/b')
        check(not theirs.wait(0.1), 'kazoo does not see it')
        equal(a.call('barrier', path + '/b', 0)[0], TIMEOUT)
        equal(a.call('barrier', path + '/b', 200)[0], TIMEOUT)
        zk.set(path + '/b', b'clears the watches of the earlier waits')
        waiting = a.start('barrier', path + '/b', -1)
        wait_until_watching(a, zk, path + '/b')
        check(waiting.pending(), 'the waiter passed a raised barrier')
        check(theirs.remove(), 'kazoo could not remove it')
        equal(waiting.result()[0], OK)
        theirs.create()
        waiting = a.start('barrier', path + '/b', 20000)
        wait_until_watching(a, zk, path + '/b')
        zk.set(path + '/b', b'changed')
        wait_until_watching(a, zk, path + '/b')
        check(waiting.pending(), 'a data change released the waiter')
        a.ok('lift', path + '/b')
        equal(waiting.result()[0], OK)
        a.ok('lift', path + '/b')
        a.ok('raise', path + '/b')
        with ThreadPoolExecutor() as threads:
            passed = threads.submit(theirs.wait, 30)
            wait_for_watch(zk, path + '/b')
            check(not passed.done(), 'kazoo passed a raised barrier')
            a.ok('lift', path + '/b')
            check(passed.result(), 'kazoo does not see it lifted')


@on_each
def test_barrier_wait_survives_a_connection_loss(
        address: Address, zk: KazooClient, path: str) -> None:
    zk.ensure_path(path)
    with proxied(address) as (a, proxy):
        waiting = a.start('barrier', path, 20000)
        wait_until_watching(a, zk, path)
        proxy.refuse()
        a.wait_for(lambda: a.states[-1] != 'connected', 'the connection loss')
        zk.delete(path)
        check(waiting.pending(), 'the wait returned before the reconnection')
        proxy.allow()
        equal(waiting.result()[0], OK)


@on_each
def test_waiter_passes_if_barrier_is_recreated(
        address: Address, zk: KazooClient, prefix: str) -> None:
    with proxied(address) as (a, proxy):
        for disconnect in False, True:
            path = zk.create(prefix, sequence=True)
            waiting = a.start('barrier', path, -1)
            wait_until_watching(a, zk, path)
            if disconnect:
                proxy.refuse()
            transaction = zk.transaction()
            transaction.set_data(path, b'fires the watch first')
            transaction.delete(path)
            transaction.create(path)
            transaction.commit()
            proxy.allow()
            equal(waiting.result()[0], OK)


@on_each
def test_waiter_passes_the_barrier_if_it_sees_only_the_recreation(
        address: Address, zk: KazooClient, path: str) -> None:
    """An ACL hides the deletion, and a second wait renews the server's watch,
    so the first event that the waiter receives is a creation."""
    zk.create(path)
    with agent(address) as a:
        waiting = a.start('barrier', path, -1)
        wait_until_watching(a, zk, path)
        zk.set_acls(path, [make_acl('world', 'anyone', admin=True)])
        zk.delete(path)
        a.ok('barrier', path, 0)
        zk.create(path)
        equal(waiting.result()[0], OK)


@in_both_modes
def test_waiter_resends_a_lost_sync_before_it_passes_the_barrier(
        address: Address, zk: KazooClient, path: str, replay: bool) -> None:
    """Without a sync, the next server could show an earlier round."""
    with interrupted(address, replay) as (a, proxy):
        proxy.lose(SYNCS, deliver=False)
        waiting = a.start('barrier', path, -1)
        proxy.wait_for_loss()
        proxy.lose(SYNCS, deliver=False)
        proxy.allow()
        wait_for(lambda: proxy.refusing or not waiting.pending(), 'a sync')
        check(waiting.pending(), 'the waiter passed without a sync')
        proxy.allow()
        equal(waiting.result()[0], OK)


@in_both_modes
def test_interrupted_removal_keeps_a_recreated_barrier(
        address: Address, zk: KazooClient, path: str, replay: bool) -> None:
    zk.create(path)
    with interrupted(address, replay) as (a, proxy):
        proxy.lose(DELETES, deliver=True)
        lifting = a.start('lift', path)
        proxy.wait_for_loss()
        zk.create(path)
        proxy.allow()
        equal(lifting.result()[0], OK)
        check(zk.exists(path), 'the next round was lifted')


@in_both_modes
def test_lost_removal_is_not_resent_in_a_later_round(
        address: Address, zk: KazooClient, path: str, replay: bool) -> None:
    zk.create(path)
    with interrupted(address, replay) as (a, proxy):
        proxy.lose(DELETES, deliver=False)
        lifting = a.start('lift', path)
        proxy.wait_for_loss()
        zk.delete(path)
        zk.create(path)
        proxy.allow()
        equal(lifting.result()[0], OK)
        check(zk.exists(path), 'the next round was lifted')


@in_both_modes
def test_interrupted_barrier_creation_does_not_undo_a_later_removal(
        address: Address, zk: KazooClient, path: str, replay: bool) -> None:
    zk.create(path)
    with interrupted(address, replay) as (a, proxy):
        proxy.lose(CREATES, deliver=True)
        raising = a.start('raise', path + '/b')
        proxy.wait_for_loss()
        zk.delete(path + '/b')
        proxy.allow()
        equal(raising.result()[0], OK if replay else 'CORRAL_CONNECTION_LOSS')
        equal(children(zk, path), [])


@in_both_modes
def test_barrier_creation_and_removal_survive_a_lost_message(
        address: Address, zk: KazooClient, path: str, replay: bool) -> None:
    zk.create(path)
    for deliver in False, True:
        for command, opcodes in ('raise', CREATES), ('lift', DELETES):
            with interrupted(address, replay) as (a, proxy):
                proxy.lose(opcodes, deliver)
                pending = a.start(command, path + '/b')
                proxy.wait_for_loss()
                sibling = zk.create(path + '/sibling-', sequence=True)
                if replay:
                    zk.delete(sibling)
                proxy.allow()
                equal(pending.result()[0], OK)
                equal('b' in children(zk, path), command == 'raise')


def enter_all(agents: Iterable[Agent], barriers: List[str]) -> List[Call]:
    return [a.start('enter', b, 20000) for a, b in zip(agents, barriers)]


@on_each
def test_double_barrier_waits_for_all_members(
        address: Address, zk: KazooClient, path: str) -> None:
    with agent(address) as a, agent(address) as b, agent(address) as c:
        agents = (a, b, c)
        doubles = [x.make('double', path, 3) for x in agents]
        for _ in range(3):
            first = enter_all(agents[:2], doubles)
            wait_for(lambda: len(children(zk, path)) == 2, 'two')
            check(all(call.pending() for call in first), 'two were let in')
            equal(c.call('enter', doubles[2], 20000)[0], OK)
            for call in first:
                equal(call.result()[0], OK)
            first = [x.start('leave', d, 20000)
                     for x, d in zip(agents[:2], doubles)]
            check(all(call.pending() for call in first), 'two were let out')
            equal(c.call('leave', doubles[2], 20000)[0], OK)
            for call in first:
                equal(call.result()[0], OK)
            check(not children(zk, path), 'something is left')


@on_each
def test_double_barrier_times_out(address: Address, zk: KazooClient,
                                  path: str) -> None:
    with agent(address) as a, agent(address) as b:
        da, db = a.make('double', path, 2), b.make('double', path, 2)
        equal(a.call('enter', da, 0)[0], TIMEOUT)
        equal(a.call('enter', da, 200)[0], TIMEOUT)
        equal(a.call('leave', da, 200)[0], 'CORRAL_INVALID_STATE')
        check(not children(zk, path), 'something is left')
        waiting = a.start('enter', da, 20000)
        equal(b.call('enter', db, 20000)[0], OK)
        equal(waiting.result()[0], OK)
        equal(a.call('leave', da, 200)[0], TIMEOUT)
        equal(b.call('leave', db, 20000)[0], OK)
        check(not children(zk, path), 'something is left')


@on_each
def test_double_barrier_admits_all_or_none(address: Address, zk: KazooClient,
                                           path: str) -> None:
    """The timeouts of three members expire at about the time when the last
    member arrives."""
    outcomes = set()
    with agent(address) as a, agent(address) as b, agent(address) as c:
        agents = (a, b, c)
        doubles = [x.make('double', path, 3) for x in agents]
        for run in range(60):
            calls = [a.start('enter', doubles[0], 3 + run % 20),
                     b.start('enter', doubles[1], 3 + run % 17),
                     c.start('enter', doubles[2], 3 + run % 13)]
            codes = [call.result()[0] for call in calls]
            outcomes.update(codes)
            check(len(set(codes)) == 1, 'some in, some out: %r' % codes)
            if codes[0] == OK:
                for call in [x.start('leave', d, 20000)
                             for x, d in zip(agents, doubles)]:
                    equal(call.result()[0], OK, 'leave')
            wait_for(lambda: not children(zk, path), 'an empty barrier')
    print('        %s' % ' '.join(sorted(outcomes)))


@on_each
def test_double_barrier_works_with_kazoo(address: Address, zk: KazooClient,
                                         path: str) -> None:
    with agent(address) as a:
        ours = a.make('double', path, 2)
        for kazoo_first in (True, False):
            theirs = zk.DoubleBarrier(path, 2)
            entering = threading.Thread(target=theirs.enter, daemon=True)
            if kazoo_first:
                entering.start()
                wait_for(lambda: len(children(zk, path)) == 1, 'kazoo')
            call = a.start('enter', ours, 20000)
            if not kazoo_first:
                wait_for(lambda: len(children(zk, path)) == 1, 'ours')
                entering.start()
            equal(call.result()[0], OK)
            entering.join(20)
            check(theirs.participating, 'kazoo is not in')
            our_name, = set(children(zk, path)) - {'ready', theirs.node_name}
            leaving = threading.Thread(target=theirs.leave, daemon=True)
            if kazoo_first:
                leaving.start()
                wait_for_watch(zk, path + '/' + our_name)
                check(leaving.is_alive(), 'kazoo left alone')
            call = a.start('leave', ours, 20000)
            if not kazoo_first:
                wait_for_watch(zk, theirs.create_path)
                check(call.pending(), 'the member left without kazoo')
                leaving.start()
            equal(call.result()[0], OK)
            leaving.join(20)
            check(not leaving.is_alive(), 'kazoo did not leave')
            check(not children(zk, path), 'something is left')


@on_each
def test_double_barrier_ignores_stale_ready_znode(
        address: Address, zk: KazooClient, path: str) -> None:
    zk.ensure_path(path + '/ready')
    with agent(address) as a, agent(address) as b:
        da, db = a.make('double', path, 2), b.make('double', path, 2)
        equal(a.call('enter', da, 300)[0], TIMEOUT)
        waiting = a.start('enter', da, 20000)
        equal(b.call('enter', db, 20000)[0], OK)
        equal(waiting.result()[0], OK)


@on_each
def test_disconnected_member_is_still_admitted(
        address: Address, zk: KazooClient, path: str) -> None:
    """A member is admitted even if the `ready` znode was created and deleted
    while the member was disconnected."""
    with proxied(address, 20000) as (a, proxy), agent(address) as b:
        da, db = a.make('double', path, 2), b.make('double', path, 2)
        waiting = a.start('enter', da, 20000)
        wait_for(lambda: children(zk, path), 'one to wait')
        # Wait until the member has read the barrier.
        a.ok('barrier', path + '/none', 0)
        proxy.refuse()
        equal(b.call('enter', db, 20000)[0], OK)
        # kazoo deletes this znode first when it leaves.
        zk.delete(path + '/ready')
        equal(b.call('leave', db, 0)[0], TIMEOUT)
        proxy.allow()
        # The call must return before its timeout.
        equal(waiting.result(10)[0], OK)


@on_each
def test_double_barrier_survives_connection_loss(
        address: Address, zk: KazooClient, path: str) -> None:
    with agent(address) as b:
        db = b.make('double', path, 2)

        def do(a: Agent, arm: Arm) -> None:
            da = a.make('double', path, 2)
            arm()
            calls = [a.start('enter', da, 20000), b.start('enter', db, 20000)]
            equal([call.result()[0] for call in calls], [OK, OK])
            calls = [a.start('leave', da, 20000), b.start('leave', db, 20000)]
            equal([call.result()[0] for call in calls], [OK, OK])
            check(not children(zk, path), 'something is left')

        cut_everywhere(address, do, step=37)


@on_each
def test_enter_fails_when_the_session_is_lost(
        address: Address, zk: KazooClient, path: str) -> None:
    with proxied(address, TIMEOUT_MS) as (a, proxy):
        double = a.make('double', path, 2)
        waiting = a.start('enter', double, -1)
        wait_for(lambda: children(zk, path), 'one to wait')
        proxy.refuse()
        equal(waiting.result()[0], 'CORRAL_LOST')
        proxy.allow()
        wait_for(lambda: not children(zk, path), 'nothing to be left')


def all_succeed(calls: Iterable[Call]) -> None:
    for call in list(calls):
        equal(call.result()[0], OK)


@on_each
def test_new_members_wait_until_the_members_of_a_crashed_round_are_gone(
        address: Address, zk: KazooClient, path: str) -> None:
    """The znodes of the crashed members exist until their sessions expire."""
    stale = [path + '/' + digit * 32 for digit in '0f']
    for name in stale:
        zk.create(name, ephemeral=True, makepath=True)
    zk.create(path + '/ready')
    with agent(address) as a:
        doubles = [a.make('double', path, 2) for _ in range(2)]
        equal(a.call('enter', doubles[0], 0)[0], TIMEOUT)
        first = a.start('enter', doubles[0], -1)
        equal(a.call('enter', doubles[1], 200)[0], TIMEOUT)
        for name in stale:
            zk.delete(name)
        wait_for(lambda: [len(name) for name in children(zk, path)] == [32],
                 'the next round to have one member')
        check(first.pending(), 'one member was admitted alone')
        all_succeed([a.start('enter', doubles[1], -1), first])


@on_each
def test_late_arrivals_form_the_next_round(address: Address, zk: KazooClient,
                                           path: str) -> None:
    with agent(address) as a:
        fast, slow, late = (a.make('double', path, 2) for _ in range(3))
        all_succeed(a.start('enter', d, -1) for d in (fast, slow))
        equal(a.call('enter', late, 200)[0], TIMEOUT)
        equal(a.call('leave', fast, 0)[0], TIMEOUT)
        equal(a.call('enter', fast, 200)[0], TIMEOUT)
        waiting = [a.start('enter', d, -1) for d in (fast, late)]
        a.ok('leave', slow, -1)
        all_succeed(waiting)
        all_succeed(a.start('leave', d, -1) for d in (fast, late))
        equal(children(zk, path), [])


@on_each
def test_simultaneous_arrivals_form_full_rounds(
        address: Address, zk: KazooClient, path: str) -> None:
    """A round that admitted a third member would strand the fourth."""
    with agent(address) as a, agent(address) as b, agent(address) as c:
        for count in 1, 2:
            doubles = [(x, x.make('double', path, count))
                       for x in (a, b, c) for _ in range(2)]
            for _ in range(2):
                calls = [(x, d, x.start('enter', d, 20000))
                         for x, d in doubles]
                while calls:
                    wait_for(lambda: sum(not call.pending()
                                         for _, _, call in calls) >= count,
                             'a full round')
                    inside = [item for item in calls if not item[2].pending()]
                    equal(len(inside), count, 'members of a round')
                    all_succeed(call for _, _, call in inside)
                    all_succeed(x.start('leave', d, 20000)
                                for x, d, _ in inside)
                    calls = [item for item in calls if item not in inside]
    equal(children(zk, path), [])


@on_each
def test_an_extra_member_can_join_a_running_round(
        address: Address, zk: KazooClient, path: str) -> None:
    zk.ensure_path(path + '/ready')  # left by a round that crashed
    with agent(address) as a:
        extra = a.make('double-at-least', path, 2)
        equal(a.call('enter', extra, 0)[0], TIMEOUT)
        for kind in 'double', 'double-at-least':
            first = [a.make(kind, path, 2) for _ in range(2)]
            all_succeed(a.start('enter', d, -1) for d in first)
            a.ok('enter', extra, 0)
            leaving = [a.start('leave', d, -1) for d in first]
            wait_for(lambda: len(children(zk, path)) < 4, 'a member to leave')
            check(all(call.pending() for call in leaving), 'left too early')
            all_succeed(leaving + [a.start('leave', extra, -1)])
            equal(children(zk, path), [])


@on_each
def test_simultaneous_extra_members_all_enter(
        address: Address, zk: KazooClient, path: str) -> None:
    with agent(address) as a, agent(address) as b, agent(address) as c:
        doubles = [(x, x.make('double-at-least', path, 2))
                   for x in (a, b, c, a, b)]
        for step in ('enter', 'leave') * 10:
            all_succeed(x.start(step, d, -1) for x, d in doubles)
    equal(children(zk, path), [])


@in_both_modes
def test_an_extra_member_enters_despite_a_lost_message(
        address: Address, zk: KazooClient, path: str, replay: bool) -> None:
    with agent(address) as b:
        b.ok('enter', b.make('double', path, 1), -1)
        for deliver in False, True:
            with interrupted(address, replay) as (a, proxy):
                wait_for(lambda: len(children(zk, path)) == 2, 'one member')
                extra = a.make('double-at-least', path, 1)
                proxy.lose(MULTIS, deliver)
                entering = a.start('enter', extra, -1)
                proxy.wait_for_loss()
                proxy.allow()
                equal(entering.result()[0], OK)
                equal(len(children(zk, path)), 3)


@in_both_modes
def test_a_resent_leave_does_not_delete_the_ready_znode_of_the_next_round(
        address: Address, zk: KazooClient, path: str, replay: bool) -> None:
    with interrupted(address, replay) as (a, proxy), agent(address) as b:
        da, db = a.make('double', path, 1), b.make('double', path, 1)
        a.ok('enter', da, -1)
        proxy.lose(MULTIS, deliver=True)
        leaving = a.start('leave', da, -1)
        proxy.wait_for_loss()
        b.ok('enter', db, -1)
        proxy.allow()
        equal(leaving.result()[0], OK)
        check('ready' in children(zk, path), 'the next round lost its marker')


@in_both_modes
def test_a_resent_cleanup_does_not_delete_the_znodes_of_the_next_round(
        address: Address, zk: KazooClient, prefix: str, replay: bool) -> None:
    """The barrier's version protects the next round, unless the barrier's
    znode was recreated and has reached the same version again."""
    for recreate in False, True:
        path = zk.create(prefix, sequence=True)
        ready = zk.create(path + '/ready')
        version = zk.set(path, b'').version
        with interrupted(address, replay) as (a, proxy), agent(address) as b:
            da, db = a.make('double', path, 1), b.make('double', path, 1)
            proxy.lose(MULTIS + DELETES, deliver=False)
            entering = a.start('enter', da, -1)
            proxy.wait_for_loss()
            check(ready.encode() in proxy.lost_request,
                  'the lost request was not the cleanup')
            equal(children(zk, path), ['ready'], 'after the lost cleanup')
            if recreate:
                zk.delete(path, recursive=True)
            b.ok('enter', db, -1)
            equal(zk.exists(path).version == version, recreate, 'same version')
            member, = set(children(zk, path)) - {'ready'}
            proxy.allow()
            # The member sets this watch once it has dealt with the cleanup.
            wait_for_watch(zk, path + '/' + member)
            equal(children(zk, path), [member, 'ready'])
            check(entering.pending(), 'the rounds overlap')
            b.ok('leave', db, -1)
            equal(entering.result()[0], OK)


@on_each
def test_members_keep_in_step_across_rounds(address: Address, zk: KazooClient,
                                            path: str) -> None:
    """Each member enters again as soon as it has left."""
    count, rounds = 4, 25
    log: List[Tuple[int, int]] = []  # (round, 0 for arrival or 1 for exit)

    def run(a: Agent, kind: str) -> None:
        double = a.make(kind, path, count)
        for number in range(rounds):
            log.append((number, 0))
            a.ok('enter', double, -1)
            equal(log.count((number, 0)), count, 'arrivals')
            log.append((number, 1))
            a.ok('leave', double, -1)
            equal(log.count((number, 1)), count, 'finished members')

    with contextlib.ExitStack() as stack:
        threads = stack.enter_context(ThreadPoolExecutor(count))
        agents = [stack.enter_context(agent(address)) for _ in range(count)]
        for kind in 'double', 'double-at-least':
            log.clear()
            list(threads.map(run, agents, [kind] * count))
    equal(children(zk, path), [])


if __name__ == '__main__':
    named_tests.main(globals())
