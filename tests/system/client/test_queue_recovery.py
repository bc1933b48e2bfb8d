#!/usr/bin/env python3
"""Queues keep working after failed items, outages and expired sessions."""

import contextlib
import os
import signal
import tempfile
from typing import Any, List

from kazoo.security import make_digest_acl

from harness import libcorral, named_tests, zkwire
from harness.checks import equal, wait_for
from harness.corral_cli import Cli, Follower
from harness.kazoo_client import Kazoo
from harness.libcorral import (CLOSING, CONNECTION_LOSS, LOST, NO_AUTH, OK,
                               TIMEOUT, Client, call, check, create)
from harness.libcorral_queues import Queue, proxied, start
from harness.programs import CORRAL
from harness.proxy import Interrupter
from harness.recipe_servers import Address, children, on_each
from harness.recipe_world import new_world

SET_DATA, MULTI = 5, 14


@on_each
def test_failing_and_crashing_commands_use_up_their_attempts(
        address: Address, zk: Kazoo, path: str) -> None:
    cli = Cli('%s:%d' % address)
    take = ('queue', 'take', '--repeat', '--wait', '0s', '--attempts', '2',
            '--retry-delay', '0s', path)
    jobs = [b'echo a$CORRAL_ATTEMPT; exec sleep 60',
            b'echo b$CORRAL_ATTEMPT; exit 127',
            b'echo c$CORRAL_ATTEMPT; kill -9 $$']
    zk.LockingQueue(path).put_all(jobs + [b'echo good'])
    for missing in '/no/such/program', 'no-such-program', '':
        cli(*take, '--', missing, status=127)
    with tempfile.TemporaryDirectory() as directory:
        script = directory + '/worker'
        with open(script, 'wb') as file:
            file.write(b'#!/bin/sh\r\n')
        os.chmod(script, 0o700)
        for unusable in directory, script:
            cli(*take, '--', unusable, status=126)
    cli('queue', 'take', '--attempts', '2', '--retry-delay', '0s', path, '--',
        'false', status=1)
    worker = Follower(cli, *take, '--', 'sh')
    equal(worker.line(), 'a2')
    worker.end(signal.SIGKILL)
    wait_for(lambda: not children(zk, path + '/taken'), 'the unlocked item')
    status, out, err = cli.result(*take, '--', 'sh')
    equal((status, out.split()), (121, b'b1 b2 c1 c2 good'.split()))
    assert ('moved item entry-100-0000000000 to %s/failed under a new name'
            % path).encode() in err, err
    equal(children(zk, path + '/entries'), [])
    cli('queue', 'take', '--repeat', '--wait', '0s', path + '/failed', '--',
        CORRAL, 'queue', 'put', path, '-f', '-',
        status=121)
    theirs = zk.LockingQueue(path)
    for job in jobs:
        equal((theirs.get(30), theirs.consume()), (job, True))


@on_each
def test_interrupted_writes_count_and_move_an_item_once(
        address: Address, zk: Kazoo, path: str) -> None:
    with proxied(address) as (client, proxy):
        def interrupt(opcode: int, deliver: bool, *task: Any) -> Any:
            proxy.lose((opcode,), deliver)
            result = start(*task)
            proxy.wait_for_loss()
            proxy.allow()
            return result.result(30)

        queue = Queue(client, path, 'a', 'a', max_attempts=2, retry_delay_ms=1)
        for deliver in False, True:
            item = interrupt(MULTI, deliver, queue.take, 'a', 1)
            interrupt(MULTI, deliver, check, 'item_release_wait', item)
            interrupt(MULTI, deliver, check, 'item_return_wait',
                      queue.take('a', 1))
            item = interrupt(SET_DATA, deliver, queue.take, 'a', 2)
            interrupt(MULTI, deliver, check, 'item_return_wait', item)
        equal(queue.failures, [OK, OK])
        equal(queue.take_error(), TIMEOUT)
        equal(children(zk, path + '/failed/entries'),
              ['entry-007-0000000000', 'entry-007-0000000001'])


@on_each
def test_a_failed_item_keeps_its_acl(address: Address, zk: Kazoo,
                                     path: str) -> None:
    zk.add_auth('digest', 'a:b')
    zk.ensure_path(path + '/entries')
    full = [make_digest_acl('a', 'b', all=True)]
    for acl in [make_digest_acl('a', 'b', read=True)], full:
        zk.create(path + '/entries/entry-100-', b'secret', acl, sequence=True)
    with Client('%s:%d' % address, 'a:b') as client:
        queue = Queue(client, path, max_attempts=1)
        for _ in range(2):
            check('item_return_wait', queue.take('secret', 1))
        equal(queue.failures, [NO_AUTH, OK])
        equal(zk.get_acls(path + '/failed/entries/entry-100-0000000000')[0],
              full)
        call('queue_destroy', client.recipes.pop()[1])
        wait_for(lambda: not children(zk, path + '/taken'), 'the release')


@on_each
def test_the_failed_queue_gets_the_acls_of_the_queue(
        address: Address, zk: Kazoo, path: str) -> None:
    def acl(**permissions: bool) -> Any:
        return [make_digest_acl('operator', 'b', all=True),
                make_digest_acl('a', 'b', read=True, **permissions)]

    zk.add_auth('digest', 'operator:b')
    zk.create(path, acl=acl(create=True))
    zk.create(path + '/taken', acl=acl(create=True, delete=True, admin=True))
    zk.create(path + '/entries', acl=acl(delete=True, admin=True))
    zk.create(path + '/entries/entry-100-', b'a', sequence=True)
    with Client('%s:%d' % address, 'a:b') as client:
        queue = Queue(client, path)
        equal(call('item_fail_wait', queue.take('a')), NO_AUTH)
        equal(zk.exists(path + '/failed'), None)
        zk.set_acls(path, acl(create=True, admin=True))
        wait_for(lambda: queue.failures == [NO_AUTH, OK], 'the move')
    equal([zk.get_acls(path + '/failed' + name)[0]
           for name in ('', '/taken', '/entries')],
          [acl(create=True, admin=True)] +
          [acl(create=True, delete=True, admin=True)] * 2)


@on_each
def test_the_path_of_a_plain_queue_is_refused(address: Address, zk: Kazoo,
                                              path: str) -> None:
    cli = Cli('%s:%d' % address)
    zk.Queue(path).put(b'job')
    for args in (('take', '--wait', '0s', path), ('put', path, 'a'),
                 ('count', path)):
        status, _, err = cli.result('queue', *args)
        assert status != 0 and b'another kind of queue' in err, (status, err)
    equal(children(zk, path), ['entry-100-0000000000'])
    equal(zk.Queue(path).get(), b'job')
    zk.create(path + '/queue-settings')
    cli('queue', 'put', path, 'a')
    equal(zk.LockingQueue(path).get(30), b'a')


def test_the_largest_item_can_be_moved() -> None:
    with new_world('jute.maxbuffer=4096\n') as world, \
            Client(world.hosts) as client:
        queue = Queue(client, '/t/q', max_attempts=1)
        size = next(n for n in range(4096, 0, -1) if queue.put('x' * n) == OK)
        check('item_return_wait', queue.take('x' * size, 1))
        check('item_finish_wait',
              Queue(client, '/t/q/failed').take('x' * size))


def test_a_full_queue_drains_past_a_failing_item() -> None:
    for limit in 'fill_quota', 'fill_disk':
        with new_world() as world, Client(world.hosts) as client:
            queue = Queue(client, '/t/q', 'bad', 'good', max_attempts=2,
                          retry_delay_ms=1)
            getattr(world, limit)()
            for attempt in 1, 2:
                check('item_return_wait', queue.take('bad', attempt))
            check('item_finish_wait', queue.take('good', 1))
            equal(queue.failures, [libcorral.QUOTA])
            world.disk.free_bytes(1 << 40)
            wait_for(lambda: 'disk_low\t0' in world.server.word('mntr'),
                     'free space')
            world.root('quota', 'set', '/t', '-N', '99', '-B', '9999')
            check('item_finish_wait', Queue(client, '/t/q/failed').take('bad'))


def test_items_after_an_outage_that_the_session_survives() -> None:
    with new_world() as world, \
            Client(world.hosts, timeout_ms=4000) as client:
        names = 'during', 'after', 'free', 'stolen', 'replaced', 'returned'
        queues = {name: Queue(client, '/t/' + name, 'a', 'b')
                  for name in names}
        items = {name: queues[name].take('a') for name in names}
        world.server.kill()
        equal(queues['returned'].take_error(30000), LOST)
        equal(call('item_finish_wait', items['during']), CONNECTION_LOSS)
        world.server.start()
        check('connect_wait', client.handle, 30000)
        check('item_return_wait', items['returned'])
        check('item_finish_wait', queues['returned'].take('a'))
        equal(call('item_held', items['after']), False)
        equal(call('guarded_multi_wait', None, items['after'], None, 0, None),
              LOST)
        with Kazoo(world.hosts) as zk:
            for znode in 'free/taken', 'stolen/taken', 'replaced/entries':
                zk.delete('/t/%s/entry-007-0000000000' % znode)
                if znode != 'free/taken':
                    zk.create('/t/%s/entry-007-0000000000' % znode)
            check('sync_wait', client.handle, '/')
            equal([call('item_finish_wait', items[n]) for n in names[1:5]],
                  [OK, OK, LOST, LOST])
            equal([len(children(zk, '/t/%s/entries' % n)) for n in names],
                  [1, 1, 1, 2, 2, 1])
            equal(len(children(zk, '/t/stolen/taken')), 1)


@on_each
def test_takes_and_puts_continue_in_a_new_session(
        address: Address, zk: Kazoo, path: str) -> None:
    with proxied(address, renew_session=1) as (client, proxy):
        queue = Queue(client, path)
        for while_locking in False, True:
            equal(queue.put('a'), OK)
            lost = queue.take('a')
            waiting = start(queue.take, 'a')
            wait_for(lambda: children(zk, path + '/waiting'), 'a ticket')
            if while_locking:
                proxy.lose((MULTI,), True)
                zk.LockingQueue(path).put(b'b')
                proxy.wait_for_loss()
            proxy.refuse()
            old = call('session', client.handle)
            with zkwire.open_session(address, session=old.id,
                                     password=bytes(old.password)) as conn:
                conn.ask('closeSession')
            proxy.allow()
            check('item_return_wait', waiting.result(30))
            equal(call('item_finish_wait', lost), LOST)
            check('item_finish_wait', queue.take('a'))


@on_each
def test_interrupt_and_destroy_cancel_calls_while_disconnected(
        address: Address, zk: Kazoo, path: str) -> None:
    with proxied(address) as (client, proxy):
        queue = Queue(client, path, 'a', 'b', max_attempts=1)
        proxy.lose((MULTI,), True)
        waiting = start(queue.take_error, 30000)
        proxy.wait_for_loss()
        call('interrupt', client.handle)
        for code in waiting.result(30), queue.take_error(30000):
            equal(call('code_name', code), b'CORRAL_INTERRUPTED')
        call('interrupt_clear', client.handle)
        codes: List[int] = []
        counted = libcorral.ResultFn(lambda _, r: codes.append(r[0].code))
        other = create('queue_create', client.handle, path)
        check('queue_count', other, counted, None)
        call('queue_destroy', other)
        equal(codes, [CLOSING])
        proxy.allow()
        for data in 'ab':
            check('item_finish_wait', queue.take(data, 1))
        equal((codes, children(zk, path + '/taken')), ([CLOSING], []))


def test_the_command_continues_after_a_lost_item_or_finish() -> None:
    with new_world() as world, Kazoo(world.hosts) as zk, \
            contextlib.closing(Interrupter(world.server.address)) as proxy:
        zk.LockingQueue('/t/q').put(b'')
        worker = Follower(
            Cli(proxy.hosts), '--timeout', '4s', 'queue', 'take', '--repeat',
            '--renew-session', '/t/q', '--', 'sh', '-c',
            'trap "exit 0" USR1; echo $$; while :; do sleep 0.1; done')
        pid = int(worker.line())
        world.root('session', 'close', hex(zk.exists(
            '/t/q/taken/entry-100-0000000000').ephemeralOwner))
        previous, pid = pid, int(worker.line())
        assert not os.path.exists('/proc/%d' % previous)
        proxy.lose((MULTI,), False)
        os.kill(pid, signal.SIGUSR1)
        wait_for(lambda: not children(zk, '/t/q/taken'), 'the expiration')
        proxy.allow()
        os.kill(int(worker.line()), signal.SIGUSR1)
        wait_for(lambda: not children(zk, '/t/q/entries'), 'the finish')
        errors = worker.end()[2]
        assert 'lock lost' in errors and 'cannot remove' in errors, errors


if __name__ == '__main__':
    named_tests.main(globals())
