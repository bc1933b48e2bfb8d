#!/usr/bin/env python3
"""Tests that every blocking call of libcorral returns when the client reports
the session as lost, with the server killed and with the server frozen. Each
call is made once before the state becomes LOST, and once afterward. The calls
must also return without a first connection, and must outlast a short pause."""

import ctypes
import functools
import glob
import os
import re
import socket
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from typing import Any, Callable, Dict, List, NamedTuple, Optional, Tuple

from harness import apache_server, libcorral, named_tests
from harness.checks import equal, wait_for
from harness.corral_server import CorralServer
from harness.history_wire import READS_PAST
from harness.libcorral import (CONNECTION_LOSS, LOST, OK, TIMEOUT,
                               WAIT_FOREVER, Client, Handle, call, check,
                               create)
from harness.programs import SOURCE

SESSION_S = 6
# This margin is shorter than the session timeout, so that it detects a call
# that waits for a queued request to expire.
MARGIN_S = 4
STATE_CONNECTED, STATE_LOST = 1, 3
INVALID_STATE = -9
OUT = object()
IGNORE = libcorral.ChangeFn(lambda *_: None)

Call = Callable[[], int]
# Prepares a call while the server is running. The arguments are the name of
# the function, the client and an unused path.
Prepare = Callable[[str, Client, str], Call]


class Row(NamedTuple):
    prepare: Prepare
    codes: Tuple[int, ...] = (CONNECTION_LOSS,)
    extra_s: int = 0  # how long the call may outlast the LOST state


def bind(name: str, *args: Any) -> Call:
    """Replaces OUT with a new output parameter."""
    return functools.partial(call, name, *(
        ctypes.byref(Handle()) if arg is OUT else arg for arg in args))


def options(*fields: int) -> Any:
    """Returns an options struct that starts with the given int fields."""
    return (ctypes.c_int * 32)(*fields)


def on_client(*args: Any) -> Prepare:
    return lambda name, client, _: bind(name, client.handle, *args)


def on_path(*args: Any) -> Prepare:
    return lambda name, client, path: bind(name, client.handle, path, *args)


def on(make: Callable[[Client, str], Handle], *args: Any) -> Prepare:
    return lambda name, client, path: bind(name, make(client, path), *args)


def on_new(make: Callable[[Client, str], Handle], *args: Any) -> Prepare:
    """Like on(), but creates the handle during the outage."""
    return lambda name, client, path: lambda: int(
        call(name, make(client, path), *args))


def request(prepare: Prepare) -> Row:
    """A request that is made while the state is already LOST waits up to the
    session timeout for a connection, as corral.h promises."""
    return Row(prepare, (CONNECTION_LOSS, TIMEOUT), SESSION_S)


def held_lock(client: Client, path: str) -> Handle:
    return create('lock', client.handle, path)


def held_claim(client: Client, path: str) -> Handle:
    claim = client.claim(path)
    check('claim_acquire_wait', claim, WAIT_FOREVER)
    return claim


def taken_item(client: Client, path: str) -> Handle:
    queue = client.queue(path)
    check('queue_put_wait', queue, 'job', 3, 100)
    return create('queue_take_wait', queue, WAIT_FOREVER)


def double_barrier(client: Client, path: str) -> Handle:
    return client.recipe('double_barrier_create', 'double_barrier_destroy',
                         path, 1)


def entered_barrier(client: Client, path: str) -> Handle:
    barrier = double_barrier(client, path)
    check('double_barrier_enter_wait', barrier, WAIT_FOREVER)
    return barrier


def member(client: Client, path: str) -> Handle:
    return client.recipe('member_join', 'member_leave', path, 'name', '', 0,
                         None, None)


def joined_member(client: Client, path: str) -> Handle:
    handle = member(client, path)
    check('member_wait', handle, WAIT_FOREVER)
    return handle


def cache(client: Client, path: str) -> Handle:
    return client.recipe('cache_create', 'cache_destroy', path, None, None)


def apply_plan(name: str, client: Client, path: str) -> Call:
    undelete = 3
    check('make_path_wait', client.handle, path)
    check('delete_wait', client.handle, path, -1)
    plan = create('plan_make_wait', client.handle, path, options(undelete))
    return bind(name, client.handle, plan)


FAILED = (CONNECTION_LOSS, LOST)
# A release may succeed, because the library finishes it in the background.
RELEASED = (OK, CONNECTION_LOSS, LOST)
CHECK_ROOT = libcorral.Operation(type=3, path=b'/', version=-1)
WATCH = (Handle * 4)(ctypes.cast(IGNORE, Handle))
OPEN_ACL = ctypes.byref(Handle.in_dll(libcorral.library, 'corral_acl_open'))

ROWS: Dict[str, Row] = {
    'lock': Row(on_path(OUT), FAILED),
    'lock_timed': Row(on_path(3600000, None, None, OUT), FAILED),
    'unlock': Row(on(held_lock), RELEASED),
    'claim_acquire_wait': Row(on(Client.claim, WAIT_FOREVER), FAILED),
    'claim_release_wait': Row(on(held_claim),
                              RELEASED + (INVALID_STATE,)),
    'claim_line_wait': Row(on_path(None)),
    'claim_revoke_wait': Row(on_path()),
    'queue_put_wait': Row(on(Client.queue, 'job', 3, 100), FAILED),
    'queue_take_wait': Row(on(Client.queue, WAIT_FOREVER, OUT), FAILED),
    'queue_count_wait': Row(on(Client.queue), FAILED),
    'item_finish_wait': Row(on(taken_item), FAILED),
    'item_return_wait': Row(on(taken_item), RELEASED),
    'item_release_wait': Row(on(taken_item), RELEASED),
    'item_fail_wait': Row(on(taken_item), FAILED),
    'guarded_multi_wait': Row(on(held_claim, None, None, 0, None), FAILED),
    'barrier_raise_wait': Row(on_path()),
    'barrier_lift_wait': Row(on_path()),
    'barrier_wait': Row(on_path(WAIT_FOREVER)),
    'double_barrier_enter_wait': Row(on(double_barrier, WAIT_FOREVER),
                                     (LOST,)),
    'double_barrier_leave_wait': Row(on(entered_barrier, WAIT_FOREVER),
                                     (LOST,)),
    'member_wait': Row(on_new(member, WAIT_FOREVER), (LOST,)),
    # A member that is not in its group stores the data until it has joined.
    'member_set_wait': Row(on(joined_member, 'new', 3), (OK, CONNECTION_LOSS)),
    'members_wait': Row(on_path(None)),
    'counter_add_wait': Row(on_path(0, 1, None)),
    'delete_tree_wait': Row(on_path(None)),
    'cache_wait': Row(on_new(cache, WAIT_FOREVER)),

    'create_wait': request(on_path('', 0, None, None)),
    'delete_wait': request(on_path(-1)),
    'exists_wait': request(on_path(None, None)),
    'get_wait': request(on_path(None, None)),
    'set_wait': request(on_path('', 0, -1, None)),
    'children_wait': request(on_path(None, None)),
    'children_page_wait': request(on_path(None, None)),
    'children_data_wait': request(on_path(None)),
    'get_acl_wait': request(on_path(None)),
    'set_acl_wait': request(on_path(OPEN_ACL, -1, None)),
    'sync_wait': request(on_path()),
    'ephemerals_wait': request(on_path(None)),
    'count_wait': request(on_path(None)),
    'whoami_wait': request(on_client(None)),
    'reconfig_wait': request(on_client(
        (ctypes.c_char_p * 4)(None, b'9'), None)),
    'change_members_wait': request(on_client(2, '9', None)),
    'add_auth_wait': request(on_client('digest', 'user:secret', 11)),
    'multi_wait': request(on_client(ctypes.byref(CHECK_ROOT), 1, None)),
    'add_watch_wait': request(on_path(0, WATCH)),
    'remove_watches_wait': request(on_path(3, None)),
    'make_path_wait': request(on_path()),
    'history_wait': request(on_path(options(1), None)),
    'compare_wait': request(on_path(options(), None)),
    'plan_make_wait': request(on_path(options(3), None)),
    'plan_apply_wait': request(apply_plan)}

EXEMPT = {
    'connect_wait': 'Its purpose is to wait for the end of an outage.',
    'follow_next': 'It reports an outage as a STALE event.'}


class Running(threading.Thread):
    """A call on a daemon thread, which cannot keep the test from exiting."""

    def __init__(self, name: str, function: Call) -> None:
        super().__init__(name=name, daemon=True)
        self.function = function
        self.code: Optional[int] = None
        self.start()

    def run(self) -> None:
        self.code = self.function()


def violations(fault: str) -> List[str]:
    """Makes all calls during an outage, and describes the wrong outcomes."""
    with CorralServer('tickTime=1000\nforceSync=no\n' + READS_PAST) as server:
        client = Client(server.hosts, timeout_ms=SESSION_S * 1000)
        early, late = (
            {name: row.prepare(name, client, '/%s-%s' % (when, name))
             for name, row in ROWS.items()} for when in ('early', 'late'))
        getattr(server, fault)()
        calls = [('before', Running(*item)) for item in early.items()]
        wait_for(lambda: call('state', client.handle) == STATE_LOST, 'LOST')
        calls += [('after', Running(name, late[name])) for name in
                  sorted(late, key=lambda name: ROWS[name].extra_s)]
        deadline = time.monotonic() + MARGIN_S
        found = []
        for when, running in calls:
            row = ROWS[running.name]
            extra_s = row.extra_s if when == 'after' else 0
            running.join(max(0, deadline + extra_s - time.monotonic()))
            if running.code not in row.codes:
                found.append('%s: corral_%s(), called %s LOST, %s' % (
                    fault, running.name, when,
                    'is still blocked' if running.code is None else
                    'returned %d' % running.code))
        if not found:
            client.__exit__()
        if fault == 'pause':
            server.resume()
        else:
            server.start()
        return found


def test_calls_return_when_the_session_is_lost() -> None:
    with ThreadPoolExecutor() as threads:
        killed, frozen = threads.map(violations, ('kill', 'pause'))
    assert not killed + frozen, '\n'.join([''] + killed + frozen)


def test_calls_return_without_a_first_connection() -> None:
    """Only a wait without a limit may need corral_interrupt()."""
    need_session = {
        'unlock', 'claim_release_wait', 'item_finish_wait', 'item_return_wait',
        'guarded_multi_wait', 'double_barrier_leave_wait', 'member_set_wait',
        'item_fail_wait', 'item_release_wait', 'plan_apply_wait'}
    unlimited = {'lock', 'lock_timed', 'claim_acquire_wait', 'queue_take_wait',
                 'barrier_wait', 'double_barrier_enter_wait', 'member_wait',
                 'cache_wait'}
    rows = [(name, ROWS[name].prepare, name in unlimited)
            for name in ROWS if name not in need_session]
    rows += [('member_set_wait', on(member, 'new', 3), False)]
    for wait_ms in 0, 100:
        rows += [(name, prepare, False) for name, prepare in (
            ('claim_acquire_wait', on(Client.claim, wait_ms)),
            ('queue_take_wait', on(Client.queue, wait_ms, OUT)),
            ('barrier_wait', on_path(wait_ms)),
            ('double_barrier_enter_wait', on(double_barrier, wait_ms)))]
    with socket.socket() as refusing:
        refusing.bind(('127.0.0.1', 0))
        clients = [Client('%s:%d' % refusing.getsockname(), timeout_ms=1000,
                          waits=False, renew_session=renews)
                   for renews in (0, 1)]
        calls = [(Running(name, prepare(name, client, '/%d' % i)), waits)
                 for client in clients
                 for i, (name, prepare, waits) in enumerate(rows)]
        for interrupted in False, True:
            deadline = time.monotonic() + 1 + MARGIN_S
            due = [running for running, waits in calls if waits == interrupted]
            for running in due:
                running.join(max(0, deadline - time.monotonic()))
            equal([running.name for running in due if running.is_alive()], [])
            for client in clients:
                call('interrupt', client.handle)
        equal({running.code for running, _ in calls
               if running.name == 'queue_put_wait'}, {LOST})
        for client in clients:
            client.__exit__()


def pause_failures(server: Any) -> List[str]:
    """Pauses the only server just before a confirmation is due, and resumes it
    after every ordinary deadline has passed, shortly before the LOST state."""
    timeout_ms = 24000
    names = list(ROWS)[:list(ROWS).index('create_wait')] + ['sync_wait']

    def wait_for_time_left(twelfths: float) -> None:
        wait_for(lambda: call('time_left_ms', client.handle) <
                 timeout_ms * twelfths / 12, 'the confirmation to age', 30)

    with server, Client(server.hosts, timeout_ms=timeout_ms) as client:
        lock = held_claim(client, '/held')
        prepared = {name: ROWS[name].prepare(name, client, '/' + name)
                    for name in names}
        prepared['guarded_multi_wait with an item'] = bind(
            'guarded_multi_wait', None, taken_item(client, '/jobs'), None, 0,
            None)
        check('queue_put_wait', client.queue('/queue_take_wait'), '', 0, 100)
        check('make_path_wait', client.handle, '/delete_tree_wait/child')
        wait_for_time_left(5.2)
        server.pause()
        calls = [Running(*item) for item in prepared.items()]
        wait_for_time_left(0.9)
        state = call('state', client.handle)
        server.resume()
        equal(state, STATE_CONNECTED)
        for running in calls:
            running.join(30)
        assert call('claim_held', lock), server
        return ['%r: corral_%s() returned %s' % (server, c.name, c.code)
                for c in calls if c.code is None or
                c.code < OK and c.code != libcorral.NO_NODE]


def test_a_pause_of_the_only_server_fails_no_call() -> None:
    servers: List[Any] = [CorralServer('tickTime=2000\nforceSync=no\n' + more)
                          for more in ('', 'replayBufferSize=0\n')]
    if os.environ.get('LONG'):
        servers.append(apache_server.ApacheServer())
    with ThreadPoolExecutor() as threads:
        equal(sum(threads.map(pause_failures, servers), []), [])


def test_repeated_calls_do_not_spin_while_the_session_is_lost() -> None:
    """Omits the calls that release a lock or an item, which are valid once."""
    names = set(ROWS) - {'unlock', 'claim_release_wait', 'item_finish_wait',
                         'item_return_wait', 'item_release_wait',
                         'item_fail_wait'}
    stop = threading.Event()

    def count_calls(function: Call) -> int:
        count = 0
        while not stop.is_set() and count < 1000:
            function()
            count += 1
        return count

    with CorralServer('tickTime=1000\nforceSync=no\n' + READS_PAST) as server:
        with Client(server.hosts, timeout_ms=3000) as client, \
                ThreadPoolExecutor(len(names)) as threads:
            calls = {name: ROWS[name].prepare(name, client, '/' + name)
                     for name in names}
            server.kill()
            wait_for(lambda: call('state', client.handle) == STATE_LOST,
                     'LOST')
            began = time.monotonic()
            counts = {name: threads.submit(count_calls, calls[name])
                      for name in names}
            time.sleep(1)  # the period of the measurement
            stop.set()
            limit = 20 * (time.monotonic() - began)
        server.start()
    equal(sorted(name for name in names if counts[name].result() > limit), [])


def test_every_blocking_call_is_tested_or_exempt() -> None:
    declared = set()
    for path in glob.glob(os.path.join(SOURCE, 'client-lib/corral/*.h')):
        with open(path) as header:
            declared |= set(re.findall(
                r'CORRAL_(?:API|SIZED)[^;(]*\bcorral_'
                r'(\w+_wait|\w+_next|lock\w*|unlock)\(', header.read()))
    equal(declared ^ (set(ROWS) | set(EXEMPT)), set())


if __name__ == '__main__':
    named_tests.main(globals())
