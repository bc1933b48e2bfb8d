#!/usr/bin/env python3
"""Tests corral/loop.h, which runs a client on the application's event loop."""

import ctypes
import os
import select
import selectors
import subprocess
import time
from typing import Any, Callable, List

from harness import libcorral, named_tests
from harness.baseline_programs import rebuilt_examples
from harness.checks import equal
from harness.claim_servers import Server, each_server_if_long, servers
from harness.libcorral import (CLOSING, LOST, OK, TIMEOUT, WAIT_FOREVER,
                               Handle, call, check, create)
from harness.programs import BUILD
from harness.proxy import Proxy

INVALID_STATE, WOULD_DEADLOCK = -9, -1002
STATE_CONNECTING, STATE_CONNECTED, STATE_LOST = 0, 1, 3
DEADLINE_S = 30
PlainFn = ctypes.CFUNCTYPE(None, Handle)


class Codes(List[int]):
    """Collects the codes that its callback receives."""

    def __init__(self) -> None:
        super().__init__()
        self.fn = libcorral.CodeFn(lambda _, code: self.append(code))


class Loop:
    """A client that runs under poll(). The descriptor is registered once."""

    def __init__(self, hosts: str, timeout_ms: int = 30000) -> None:
        options = libcorral.Options(hosts.encode(), timeout_ms)
        self.client, self.handle = Handle(), Handle()
        check('loop_open_sized', ctypes.byref(options),
              ctypes.byref(self.client), ctypes.byref(self.handle),
              ctypes.sizeof(options))
        self.poll = select.poll()
        self.poll.register(call('loop_fd', self.handle), select.POLLIN)
        self.code, self.steps = OK, 0
        self.run_until_state(STATE_CONNECTED)

    def run_until(self, condition: Callable[[], Any]) -> None:
        """Runs a step only when the descriptor is readable."""
        deadline = time.monotonic() + DEADLINE_S
        while not condition():
            left_s = deadline - time.monotonic()
            assert left_s > 0 and self.poll.poll(left_s * 1000), 'timed out'
            self.code = call('loop_step', self.handle)
            self.steps += 1

    def run_until_state(self, state: int) -> None:
        self.run_until(lambda: call('state', self.client) == state)

    def complete(self, name: str, *args: Any) -> int:
        """Calls an asynchronous function, and returns its result."""
        done = Codes()
        check(name, *args, done.fn, None)
        self.run_until(lambda: done)
        return done[0]


# With epoll, kazoo's thread would open a descriptor for each wait.
setattr(selectors, 'DefaultSelector', selectors.PollSelector)


def open_descriptors() -> List[str]:
    return os.listdir('/proc/self/fd')


@each_server_if_long
def test_recipes_continue_after_a_reconnect(s: Server) -> None:
    path, gate, proxy = s.path(), s.path(), Proxy(s.address)
    loop, passed = Loop(proxy.hosts), Codes()
    s.zk.create(gate)
    check('barrier_await', loop.client, gate, WAIT_FOREVER, passed.fn, None)
    lock = create('claim_create', loop.client, path, None)
    equal(loop.complete('claim_acquire', lock, WAIT_FOREVER), OK)
    proxy.refuse()
    loop.run_until_state(STATE_CONNECTING)
    s.zk.delete(gate)
    equal(passed, [])
    proxy.allow()
    loop.run_until(lambda: passed)
    equal(passed, [OK])
    assert call('claim_held', lock)
    equal(loop.complete('claim_release', lock), OK)
    equal(s.children(path), [])
    call('claim_destroy', lock)
    call('loop_destroy', loop.handle)
    proxy.close()


def test_timers_make_the_descriptor_readable() -> None:
    s = servers('corral')
    gate, loop = s.path(), Loop(s.hosts)
    s.zk.create(gate)
    equal(loop.complete('barrier_await', loop.client, gate, 300), TIMEOUT)
    assert loop.steps < 30, 'the loop spins: %d steps' % loop.steps
    call('loop_destroy', loop.handle)


def test_an_outage_fails_a_double_barrier_but_not_a_barrier() -> None:
    s = servers('corral')
    gate, proxy = s.path(), Proxy(s.address)
    loop, passed, entered = Loop(proxy.hosts, 4000), Codes(), Codes()
    s.zk.create(gate)
    barrier = create('double_barrier_create', loop.client, s.path(), 2)
    check('barrier_await', loop.client, gate, WAIT_FOREVER, passed.fn, None)
    check('double_barrier_enter', barrier, WAIT_FOREVER, entered.fn, None)
    proxy.refuse()
    loop.run_until_state(STATE_LOST)
    equal((passed, entered), ([], [LOST]))
    call('double_barrier_destroy', barrier)
    call('loop_destroy', loop.handle)
    equal(passed, [CLOSING])
    proxy.close()


def test_blocking_and_nested_calls_are_refused() -> None:
    loop = Loop(servers('corral').hosts)
    equal(call('sync_wait', loop.client, '/'), WOULD_DEADLOCK)
    equal(call('lock', loop.client, '/a', ctypes.byref(Handle())),
          WOULD_DEADLOCK)
    nested: List[int] = []
    step = PlainFn(lambda _: nested.append(call('loop_step', loop.handle)))
    call('post', loop.client, 0, step, None)
    loop.run_until(lambda: nested)
    equal(nested, [INVALID_STATE])
    call('loop_destroy', loop.handle)


def close_without_blocking(loop: Loop) -> None:
    closed: List[bool] = []
    notify = PlainFn(lambda _: closed.append(True))
    call('close_notify', loop.client, notify, None)
    loop.run_until(lambda: loop.code == CLOSING)
    equal(closed, [True])
    equal(loop.poll.poll(0), [])
    equal(call('loop_step', loop.handle), CLOSING)
    call('loop_destroy', loop.handle)


def destroy(loop: Loop) -> None:
    call('loop_destroy', loop.handle)


def close_and_destroy(loop: Loop) -> None:
    call('close', loop.client)
    destroy(loop)


def destroy_in_a_callback(loop: Loop) -> None:
    callback = PlainFn(lambda _: destroy(loop))
    call('post', loop.client, 0, callback, None)
    loop.run_until(lambda: loop.code == CLOSING)


def test_every_way_of_closing_ends_the_session() -> None:
    s = servers('corral')
    ephemeral = (ctypes.c_int64 * 3)(1)  # struct corral_create_options
    for close in (close_without_blocking, destroy, close_and_destroy,
                  destroy_in_a_callback):
        before = set(open_descriptors())
        path, loop = s.path(), Loop(s.hosts)
        loop.complete('create', loop.client, path, '', 0, ephemeral)
        assert s.zk.exists(path)
        close(loop)
        assert not s.zk.exists(path), close.__name__
        equal(set(open_descriptors()) - before, set(), close.__name__)


def run_poll_example(executable: str) -> None:
    s = servers('corral')
    path = s.path()
    with subprocess.Popen([executable, s.hosts, path], stdin=subprocess.PIPE,
                          stdout=subprocess.PIPE) as program:
        assert program.stdout is not None
        equal(program.stdout.readline(), b'acquired\n')
        assert s.children(path)
        program.communicate(b'\n', DEADLINE_S)
    equal((program.returncode, s.children(path)), (0, []))


def test_the_poll_example_acquires_and_releases_a_lock() -> None:
    run_poll_example(os.path.join(BUILD, 'examples/poll'))


def test_the_released_poll_example_still_works() -> None:
    run_poll_example(os.path.join(rebuilt_examples(), 'poll'))


if __name__ == '__main__':
    named_tests.main(globals())
