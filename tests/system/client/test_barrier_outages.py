#!/usr/bin/env python3
"""Tests barriers during outages, session renewals and interruptions."""

import contextlib
import subprocess
import threading
from concurrent.futures import Future
from typing import Any, Callable, Iterator, List, Tuple

from harness import named_tests
from harness.checks import equal, wait_for
from harness.claim_servers import each_server, each_server_if_long
from harness.corral_cli import Cli
from harness.corral_server import CorralServer
from harness.libcorral import (CONNECTION_LOSS, LOST, OK, TIMEOUT, Client,
                               CodeFn, Handle, call, check)
from harness.libcorral_sessions import expire, take_over
from harness.processes import end_hard
from harness.proxy import DELETES, MULTIS, Interrupter
from harness.recipe_servers import children

INTERRUPTED = -1007
STATE_LOST = 3
EXIT_LOST = 120
ENTER, LEAVE = 'double_barrier_enter_wait', 'double_barrier_leave_wait'


def start(name: str, *args: Any) -> 'Future[int]':
    result: 'Future[int]' = Future()
    threading.Thread(target=lambda: result.set_result(call(name, *args)),
                     daemon=True).start()
    return result


def expect(code: int, *calls: 'Future[int]') -> None:
    equal([each.result(30) for each in calls], [code] * len(calls))


def together(name: str, *members: Handle) -> None:
    expect(OK, *(start(name, each, -1) for each in members))


def member(client: Client, path: str, form: str = '') -> Handle:
    return client.recipe('double_barrier_create' + form,
                         'double_barrier_destroy', path, 2)


def wait_for_watch(s: Any, prefix: str) -> None:
    wait_for(lambda: prefix in s.server.word('wchp'), 'a watch on ' + prefix)


class Pair:
    """The two members of a barrier. Only `ours` suffers the faults."""

    def __init__(self, s: Any, client: Client, other: Client,
                 form: str = '') -> None:
        self.s, self.path = s, s.path()
        self.ours = member(client, self.path, form)
        self.theirs = member(other, self.path)

    def arrive(self, wait_ms: int = -1) -> 'Future[int]':
        entering = start(ENTER, self.ours, wait_ms)
        wait_for_watch(self.s, self.path + '/ready')
        return entering

    def both(self, *names: str) -> None:
        for name in names:
            together(name, self.ours, self.theirs)


@contextlib.contextmanager
def clients(s: Any, **options: Any
            ) -> Iterator[Tuple[Client, Client, Interrupter]]:
    """Yields a client that uses a proxy, a direct client, and the proxy."""
    with contextlib.closing(Interrupter(s.address)) as proxy, \
            Client(proxy.hosts, **options) as client, Client(s.hosts) as other:
        yield client, other, proxy


def lose_contact(s: Any, client: Client) -> None:
    """Keeps the session of a disconnected client alive until it is LOST."""
    with take_over(s, client) as conn:
        wait_for(lambda: conn.must('exists', path='/') and
                 call('state', client.handle) == STATE_LOST, 'LOST')


def check_repeated_calls(s: Any, code: int, fail: Callable[[Client], None]
                         ) -> None:
    with clients(s, timeout_ms=4000) as (client, other, proxy):
        working, admitted, alone, leaving, moving_on = pairs = [
            Pair(s, client, other, form) for form in [''] * 4 + ['_at_least']]
        for pair in working, leaving, moving_on:
            pair.both(ENTER)
        calls = [admitted.arrive(), alone.arrive()]
        proxy.refuse()
        calls += [start(LEAVE, pair.ours, -1) for pair in (leaving, moving_on)]
        together(ENTER, admitted.theirs)
        blocked = [start(LEAVE, pair.theirs, -1)
                   for pair in (working, admitted)]
        fail(client)
        expect(code, *calls)
        expect(code, start(ENTER, admitted.ours, -1))
        call('interrupt_clear', client.handle)
        proxy.allow()
        s.wait_children(alone.path, 0)
        together(LEAVE, leaving.theirs)
        # The repeated leave must not wait for a member of the next round.
        early = [start(ENTER, leaving.theirs, -1),
                 start(ENTER, moving_on.ours, -1)]
        for name in LEAVE, ENTER:
            together(name, leaving.ours, moving_on.theirs)
        expect(OK, *early)
        together(ENTER, admitted.ours)
        alone.both(ENTER)
        equal([each.done() for each in blocked], [False, False])
        together(LEAVE, working.ours, admitted.ours)
        expect(OK, *blocked)
        for pair in alone, leaving, moving_on:
            pair.both(LEAVE)
        equal([children(s.zk, pair.path) for pair in pairs], [[]] * 5)


@each_server_if_long
def test_members_count_and_repeat_their_calls_after_lost(s: Any) -> None:
    check_repeated_calls(s, LOST, lambda client: lose_contact(s, client))


@each_server
def test_members_repeat_their_calls_after_an_interruption(s: Any) -> None:
    check_repeated_calls(s, INTERRUPTED,
                         lambda client: call('interrupt', client.handle))


@each_server
def test_only_blocking_waits_are_interrupted(s: Any) -> None:
    codes: List[int] = []
    done = CodeFn(lambda _, code: codes.append(code))
    with Client(s.hosts) as client:
        gate, pair = s.zk.create(s.path()), Pair(s, client, client)
        waiting = start('barrier_wait', client.handle, gate, -1)
        wait_for_watch(s, gate)
        check('barrier_await', client.handle, gate, -1, done, None)
        check('double_barrier_enter', pair.ours, -1, done, None)
        call('interrupt', client.handle)
        expect(INTERRUPTED, waiting,
               start('barrier_wait', client.handle, gate, -1))
        check('double_barrier_enter', pair.theirs, -1, done, None)
        check('barrier_lift_wait', client.handle, gate)
        wait_for(lambda: len(codes) == 3, 'the asynchronous calls')
        equal(codes, [OK] * 3)


@each_server
def test_a_renewed_member_does_not_join_a_running_round(s: Any) -> None:
    for form in '', '_at_least':
        with clients(s, renew_session=1) as (client, other, proxy):
            working, admitted, alone = (Pair(s, client, other, form)
                                        for _ in range(3))
            gate = s.zk.create(s.path())
            calls = [start('barrier_wait', client.handle, gate, -1)]
            wait_for_watch(s, gate)
            working.both(ENTER)
            missed = admitted.arrive()
            s.zk.create(alone.path)
            waiting = alone.arrive()
            proxy.refuse()
            together(ENTER, admitted.theirs)
            expire(s, client)
            s.zk.set(gate, b'changed')
            proxy.allow()
            expect(OK, waiting, start(ENTER, alone.theirs, -1))
            equal(call(LEAVE, working.ours, -1), LOST)
            equal(call(ENTER, working.ours, 0), TIMEOUT)
            expect(LOST, missed)
            calls.append(start(ENTER, admitted.ours, -1))
            equal([each.done() for each in calls], [False, False])
            together(LEAVE, working.theirs, admitted.theirs)
            s.zk.delete(gate)
            expect(OK, start(ENTER, admitted.theirs, -1), *calls)
            working.both(ENTER, LEAVE)


@each_server
def test_a_renewed_member_learns_that_it_missed_its_round(s: Any) -> None:
    with clients(s, renew_session=1) as (client, other, proxy):
        finished, deleted, replaced, interrupted, edited = pairs = [
            Pair(s, client, other) for _ in range(5)]
        for pair in pairs:
            s.zk.create(pair.path)
        first = interrupted.arrive()
        proxy.refuse()
        call('interrupt', client.handle)
        expect(INTERRUPTED, first)
        call('interrupt_clear', client.handle)
        together(ENTER, interrupted.theirs)
        proxy.allow()
        check('connect_wait', client.handle, 30000)
        calls = [pair.arrive() for pair in (finished, deleted, replaced)]
        waiting = edited.arrive()
        proxy.refuse()
        together(ENTER, finished.theirs, deleted.theirs, replaced.theirs)
        expire(s, client)
        together(LEAVE, *(pair.theirs for pair in pairs[:4]))
        s.zk.delete(deleted.path)
        s.zk.delete(replaced.path)
        s.zk.create(replaced.path)
        s.zk.set(edited.path, b'input')
        proxy.allow()
        expect(LOST, *calls)
        expect(LOST, start(ENTER, interrupted.ours, -1))
        expect(OK, waiting, start(ENTER, edited.theirs, -1))
        for pair in pairs[:4]:
            equal(call(ENTER, pair.theirs, 0), TIMEOUT)
            pair.both(ENTER, LEAVE)


@each_server_if_long
def test_a_renewing_client_waits_through_an_outage(s: Any) -> None:
    with clients(s, timeout_ms=4000, renew_session=1) as (client, other,
                                                          proxy):
        limited, leaving = (Pair(s, client, other) for _ in range(2))
        leaving.both(ENTER)
        names = set(children(s.zk, leaving.path)) - {'ready'}
        left = start(LEAVE, leaving.ours, -1)
        wait_for(lambda: any(name in s.server.word('wchp') for name in names),
                 'the member to wait')
        s.zk.create(limited.path)
        unconfirmed = limited.arrive(3000)
        proxy.refuse()
        lose_contact(s, client)
        expect(LOST, unconfirmed)
        equal(call('barrier_wait', client.handle, '/', 1), TIMEOUT)
        equal(call(ENTER, member(client, s.path()), 1), TIMEOUT)
        calls = [start(ENTER, limited.ours, -1),
                 start('barrier_wait', client.handle, '/absent', -1)]
        expire(s, client)
        proxy.allow()
        expect(OK, start(ENTER, limited.theirs, -1), *calls)
        equal(left.done(), False)
        expect(OK, left, start(LEAVE, leaving.theirs, -1))


@each_server
def test_writing_to_the_path_admits_nobody(s: Any) -> None:
    with Client(s.hosts) as client:
        pair = Pair(s, client, client)
        entering = pair.arrive()
        for data in b'', b'input':
            s.zk.set(pair.path, data)
            wait_for_watch(s, pair.path + '\n')
        equal(entering.done(), False)
        expect(OK, entering, start(ENTER, pair.theirs, -1))
        equal(s.zk.get(pair.path)[0], b'input')


@each_server
def test_a_member_withdraws_although_the_data_has_changed(s: Any) -> None:
    with clients(s) as (client, other, proxy):
        pair = Pair(s, client, other)
        entering = pair.arrive()
        proxy.lose(MULTIS, deliver=False)
        call('interrupt', client.handle)
        expect(INTERRUPTED, entering)
        proxy.wait_for_loss()
        s.zk.set(pair.path, b'input')
        proxy.allow()
        s.wait_children(pair.path, 0)


@each_server
def test_writes_do_not_continue_in_the_new_session(s: Any) -> None:
    rows: List[Any] = [('counter_add_wait', 0, 1, None),
                       ('delete_tree_wait', None), ('barrier_lift_wait',)]
    for name, *args in rows:
        with clients(s, renew_session=1) as (client, _, proxy):
            path = s.zk.create(s.path(), b'1')
            proxy.lose(MULTIS + DELETES, deliver=False)
            writing = start(name, client.handle, path, *args)
            proxy.wait_for_loss()
            expire(s, client)
            proxy.allow()
            expect(CONNECTION_LOSS, writing)
            check('connect_wait', client.handle, 30000)
            check('sync_wait', client.handle, path)
            equal(s.zk.get(path)[0], b'1')
            check(name, client.handle, path, *args)


def start_command(stack: contextlib.ExitStack, hosts: str, path: str,
                  *options: str) -> Any:
    """Starts a member whose command echoes its input."""
    process = Cli(hosts).start(
        '--timeout', '3s', *options, 'barrier', 'enter', path, '1', '--',
        'cat', stdin=subprocess.PIPE, stdout=subprocess.PIPE, bufsize=0)
    stack.callback(end_hard, process)
    check_running(process)
    return process


def check_running(process: Any) -> None:
    process.stdin.write(b'running\n')
    equal(process.stdout.readline(), b'running\n')


def test_a_command_is_terminated_before_its_membership_can_expire() -> None:
    with CorralServer() as server, contextlib.ExitStack() as stack:
        members = [start_command(stack, server.hosts, '/ordinary'),
                   start_command(stack, server.hosts, '/renewing',
                                 '--renew-session')]
        server.stop()
        equal([member.wait(30) for member in members], [EXIT_LOST] * 2)


def test_a_renewing_command_finishes_after_a_reconnection() -> None:
    with CorralServer() as server, contextlib.ExitStack() as stack:
        member = start_command(stack, server.hosts, '/short',
                               '--renew-session', '--timeout', '30s')
        server.stop()
        server.start()
        check_running(member)
        member.stdin.close()
        equal(member.wait(30), 0)


if __name__ == '__main__':
    named_tests.main(globals())
