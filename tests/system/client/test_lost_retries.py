#!/usr/bin/env python3
"""Tests that calls that are repeated from their callbacks, and commands that
wait, use almost no CPU time in the LOST state and continue afterward."""

import contextlib
import os
import subprocess
import time
from typing import Any, Dict, List

from harness import libcorral, named_tests
from harness.checks import equal, wait_for
from harness.corral_cli import Cli
from harness.corral_server import CorralServer
from harness.libcorral import (CLOSING, CONNECTION_LOSS, LOST, OK, TIMEOUT,
                               Client, call)
from harness.processes import end_hard, stat_fields

CONFIG = 'tickTime=1000\nforceSync=no\n4lw.commands.whitelist=*\n'
SESSION_MS = 6000
STATE_LOST = 3


class Repeated:
    """Repeats an asynchronous call from its callback after each outage error.
    Gives up eventually, so that a client that spins cannot hang the test."""

    def __init__(self, name: str, *args: Any) -> None:
        self.name, self.args = name, args
        self.codes: List[int] = []
        self.callback: Any = libcorral.CodeFn(lambda _, code: self.done(code))
        if name in ('queue_count', 'members', 'delete_tree', 'sync'):
            self.callback = libcorral.ResultFn(
                lambda _, result: self.done(result.contents.code))
        self.start()

    def start(self) -> None:
        code = call(self.name, *self.args, self.callback, None)
        if code != OK:
            self.codes.append(code)

    def done(self, code: int) -> None:
        self.codes.append(code)
        if code in (LOST, CONNECTION_LOSS, TIMEOUT) and len(self.codes) < 2000:
            self.start()


def wait_until_lost(client: Client) -> None:
    wait_for(lambda: call('state', client.handle) == STATE_LOST, 'LOST')


def test_callbacks_can_repeat_their_calls() -> None:
    with CorralServer(CONFIG) as server, \
            Client(server.hosts, timeout_ms=SESSION_MS) as client:
        handle, queue = client.handle, client.queue('/jobs')
        barrier = client.recipe('double_barrier_create',
                                'double_barrier_destroy', '/step', 1)
        member = client.recipe('member_join', 'member_leave', '/group', 'me',
                               '', 0, None, None)
        doomed = libcorral.create('queue_create', handle, '/doomed')
        libcorral.check('make_path_wait', handle, '/tree/leaf')
        server.stop()
        wait_until_lost(client)
        began = time.monotonic()
        rows: List[Any] = [
            ('queue_put', queue, 'one', 3, 100),
            ('queue_put', queue, 'two', 3, 100),
            ('queue_take', queue, -1), ('queue_count', queue),
            ('double_barrier_enter', barrier, -1), ('member_await', member, 0),
            ('claim_acquire', client.claim('/lock'), -1),
            ('barrier_raise', handle, '/raised'),
            ('barrier_await', handle, '/lifted', 10),
            ('counter_add', handle, '/counter', 0, 1),
            ('members', handle, '/group'), ('delete_tree', handle, '/tree'),
            ('sync', handle, '/')]
        calls = [Repeated(*row) for row in rows]
        destroyed = Repeated('queue_take', doomed, -1)
        wait_for(lambda: len(destroyed.codes) >= 10, 'ten failures')
        call('queue_destroy', doomed)
        spun = [each.name for each in calls
                if len(each.codes) > 20 * (time.monotonic() - began)]
        # These two calls would poll without a pause once the outage is over.
        calls[5].args, calls[8].args = (member, -1), (handle, '/lifted', -1)
        server.start()
        equal(spun, [])
        equal(destroyed.codes[-1], CLOSING)
        for each in calls:
            wait_for(lambda: OK in each.codes, 'the success of ' + each.name)
        equal(Cli(server.hosts)('get', '/counter').strip(), '1')


def test_destroying_and_closing_complete_the_paused_calls() -> None:
    def start_calls(queue: Any) -> List[Repeated]:
        return [Repeated('queue_count', queue),
                Repeated('queue_take', queue, -1),
                Repeated('queue_put', queue, 'job', 3, 100)]

    with CorralServer(CONFIG) as server:
        with Client(server.hosts, timeout_ms=3000) as client:
            first, second = (libcorral.create('queue_create', client.handle,
                                              '/jobs') for _ in range(2))
            server.stop()
            wait_until_lost(client)
            destroyed = start_calls(first)
            call('queue_destroy', first)
            pending = [each.name for each in destroyed
                       if CLOSING not in each.codes]
            for each in destroyed:
                each.args = (None, *each.args[1:])  # The handle is invalid.
            closed = start_calls(second) + [
                Repeated('barrier_await', client.handle, '/gate', -1),
                Repeated('members', client.handle, '/group')]
        call('queue_destroy', second)
        server.start()
    equal(pending, [])
    for each in closed:
        equal(each.codes.count(CLOSING), 1, each.name)


def cpu_s(process: Any) -> float:
    ticks = stat_fields(process.pid)[11:13]
    return sum(map(int, ticks)) / os.sysconf('SC_CLK_TCK')


def test_commands_wait_for_the_end_of_an_outage() -> None:
    finite = ['lock /lock -- true', 'queue take /jobs', 'barrier wait /gate']
    endless = ['member join /group me', 'queue take --repeat /other -- true']
    with CorralServer(CONFIG) as server, contextlib.ExitStack() as stack:
        cli = Cli(server.hosts)
        cli('create', '-p', '/lock/holder__lock__0000000000')
        cli('barrier', 'raise', '/gate')
        running: Dict[str, Any] = {}
        for line in finite + endless:
            running[line] = cli.start('--timeout', '6s', *line.split(),
                                      stdout=subprocess.DEVNULL)
            stack.callback(end_hard, running[line])
        for path in '/jobs', '/other', '/group/me':
            wait_for(lambda: cli.result('exists', path)[0] == 0, path)
        for path in '/lock/', '/gate':
            wait_for(lambda: path in server.word('wchp'), 'a watch on ' + path)
        client = stack.enter_context(Client(server.hosts, '', SESSION_MS))
        server.stop()
        wait_until_lost(client)
        before = {line: cpu_s(running[line]) for line in running}
        time.sleep(2)  # the period of the measurement
        spun = [line for line in running
                if cpu_s(running[line]) - before[line] > 0.1]
        server.start()
        equal(spun, [])
        cli('delete', '/lock/holder__lock__0000000000')
        cli('queue', 'put', '/jobs', 'job')
        cli('barrier', 'lift', '/gate')
        for line in finite:
            equal(running[line].wait(30), 0, line)
        for line in endless:
            equal(running[line].poll(), None, line)


if __name__ == '__main__':
    named_tests.main(globals())
