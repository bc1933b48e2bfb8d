#!/usr/bin/env python3
"""Tests locks, elections and partitions with session renewal, in the library
and in the CLI, and the interruption of blocking acquire calls."""

import concurrent.futures
import contextlib
import ctypes
import os
import queue
import signal
import socket
import struct
from typing import Any, Iterator, List, Tuple

from harness import named_tests, zkwire
from harness.checks import equal, wait_for
from harness.claim_servers import Server, each_server_if_long
from harness.corral_cli import Cli, Follower
from harness.libcorral import (CONNECTION_LOSS, LOST, NO_NODE, OK,
                               ClaimOptions, Client, CodeFn, Handle, ResultFn,
                               call, check, library)
from harness.programs import built_test
from harness.proxy import Interrupter
from harness.recipe_agent import Agent

KINDS = 'lock', 'read', 'write', 'semaphore', 'leader'
CREATE2, MULTI, SET_DATA = 15, 14, 5
DEADLINE_S = 30
UNREACHABLE = 7
library.corral_code_name.restype = ctypes.c_char_p


class Link(Interrupter):
    """A proxy that can close the latest session that it has relayed."""

    session, password = 0, b''
    quota_errors = 0

    def _pass(self, data: bytes, sink: socket.socket, way: str) -> bool:
        if way == 'down' and data.startswith(struct.pack('>ii', 37, 0)):
            timeout, session = struct.unpack_from('>iq', data, 8)
            if timeout > 0:
                self.session, self.password = session, data[24:40]
        self.quota_errors += way == 'down' and struct.pack('>i', -125) in data
        return super()._pass(data, sink, way)

    def close_session(self) -> None:
        """Also refuses connections until renew() is called."""
        self.refuse()
        with zkwire.open_session(self.target, session=self.session,
                                 password=self.password) as conn:
            conn.must('closeSession')

    def renew(self) -> None:
        old = self.session
        self.allow()
        wait_for(lambda: self.session != old, 'a new session')

    def expire(self) -> None:
        self.close_session()
        self.renew()


@contextlib.contextmanager
def renewing(s: Server, timeout_ms: int = 30000
             ) -> Iterator[Tuple[Agent, Link]]:
    with contextlib.closing(Link(s.address)) as link, Agent('', command=[
            'env', 'RENEW_SESSION=1', built_test('client-recipes'), link.hosts,
            str(timeout_ms)]) as agent:
        agent.wait('state connected')
        yield agent, link


@contextlib.contextmanager
def command(s: Server, *args: str) -> Iterator[Tuple[Follower, Link]]:
    with contextlib.closing(Link(s.address)) as link:
        follower = Follower(Cli(link.hosts), '--renew-session', *args)
        try:
            yield follower, link
        finally:
            follower.process.kill()


def znodes(s: Server, path: str) -> List[str]:
    return [path + '/' + name for name in s.zk.get_children(path)]


@each_server_if_long
def test_waiting_contenders_queue_again(s: Server) -> None:
    paths = {kind: s.path() for kind in KINDS}

    def wait_until_queued() -> None:
        for kind, path in paths.items():
            if kind == 'semaphore':
                s.wait_children(path + '-__lock__', 1)
            else:
                s.wait_children(path, 2)

    with s.agent() as holder, renewing(s) as (waiter, link):
        for kind, path in paths.items():
            holder.new(kind, 'write' if kind == 'read' else kind, path)
            holder.take(kind)
            waiter.new(kind, kind, path)
            waiter.acquire(kind)
        for _ in range(2):
            wait_until_queued()
            link.expire()
        wait_until_queued()
        s.zk.delete(paths['leader'] + '/' + waiter.node('leader'))
        wait_until_queued()
        assert not waiter.has('acquired'), waiter.events
        for kind in KINDS:
            holder.give(kind)
            equal(waiter.wait('acquired ' + kind), 'CORRAL_OK')


@each_server_if_long
def test_a_waiter_keeps_its_position_if_the_session_survives(
        s: Server) -> None:
    path = s.path()
    with s.agent() as holder, renewing(s, 4000) as (waiter, link):
        holder.new('a', path=path)
        holder.take('a')
        waiter.new('a', path=path)
        waiter.acquire('a')
        node = waiter.node('a')
        link.refuse()
        with zkwire.open_session(s.address, session=link.session,
                                 password=link.password) as keeper:
            wait_for(lambda: keeper.must('exists', path='/') and
                     waiter.has('state lost'), 'LOST')
            waiter.new('timed', path=path)
            waiter.acquire('timed', 100)
            equal(waiter.wait('acquired timed'), 'CORRAL_OPERATION_TIMEOUT')
            holder.give('a')
            keeper.must('exists', path='/')
        link.allow()
        equal(waiter.wait('acquired a'), 'CORRAL_OK')
        equal(waiter.node('a'), node)


@each_server_if_long
def test_unanswered_writes_do_not_continue_in_the_new_session(
        s: Server) -> None:
    path = s.zk.create(s.path())
    with renewing(s) as (agent, link):
        agent.new('a', path=path)
        link.lose((MULTI,), deliver=True)
        agent.acquire('a')
        link.wait_for_loss()
        link.expire()
        equal(agent.wait('acquired a'), 'CORRAL_OK')
        held = znodes(s, path)
        equal(len(held), 2)
        link.lose((MULTI,), deliver=False)
        agent.release('a')
        link.wait_for_loss()
        link.close_session()
        for name in held:
            s.zk.create(name)
        link.renew()
        agent.wait('released a')
        agent.acquire('a')
        agent.node('a')
        for name in held:
            s.zk.delete(name)
        equal(agent.wait('acquired a'), 'CORRAL_OK')


@each_server_if_long
def test_a_paused_holder_cannot_use_its_guard(s: Server) -> None:
    """Pauses either the whole process, or only the thread that has checked the
    lock. Another session then reuses the names of the lock's znodes."""
    for whole_process in True, False:
        path, data = s.zk.create(s.path()), s.path()
        with renewing(s) as (agent, link):
            agent.new('a', path=path)
            token = agent.take('a')
            agent.ok('guarded', 'a', s.path())
            held = znodes(s, path)
            if whole_process:
                agent.process.send_signal(signal.SIGSTOP)
            else:
                guarded = agent.start('guarded', 'a', data, 'pause')
                agent.wait('paused')
            link.close_session()
            for name in held:
                s.zk.create(name)
            if whole_process:
                link.allow()
                guarded = agent.start('guarded', 'a', data)
                agent.process.send_signal(signal.SIGCONT)
                assert guarded.result()[0] in ('CORRAL_LOST',
                                               'CORRAL_CONNECTION_LOSS')
            link.allow()
            agent.wait('state connected')
            if whole_process:
                guarded = agent.start('guarded', 'a', data)
            else:
                agent.send('')  # Resumes the paused call.
            equal(guarded.result()[0], 'CORRAL_LOST')
            equal(agent.wait('changed a'), 'CORRAL_LOST')
            equal(agent.call('create', data)[0], 'CORRAL_LOST')
            for name in held:
                s.zk.delete(name)
            assert agent.take('a') > token
            agent.ok('create', data)
            agent.ok('guarded', 'a', s.path())


@each_server_if_long
def test_a_lock_can_be_acquired_as_soon_as_it_is_not_held(s: Server) -> None:
    def block_client_thread(_: Any) -> None:
        wait_for(lambda: not call('claim_held', lock), 'the loss')
        codes.put(call('claim_acquire', lock, -1, report, None))

    codes: 'queue.Queue[int]' = queue.Queue()
    report = CodeFn(lambda _, code: codes.put(code))
    post = ctypes.CFUNCTYPE(None, Handle)(block_client_thread)
    options = ClaimOptions(changed=ctypes.cast(report, Handle))
    with Client(s.hosts, timeout_ms=4000, renew_session=1) as client:
        lock = client.recipe('claim_create', 'claim_destroy', s.path(),
                             ctypes.byref(options))
        check('claim_acquire_wait', lock, -1)
        call('post', client.handle, 0, post, None)
        for code in OK, LOST, OK:
            equal(codes.get(timeout=DEADLINE_S), code)


@each_server_if_long
def test_a_leader_watch_continues(s: Server) -> None:
    path = s.path()
    codes: 'queue.Queue[int]' = queue.Queue()
    with contextlib.closing(Link(s.address)) as link, s.agent() as leader, \
            Client(link.hosts, renew_session=1) as client:
        client.recipe('leader_watch_create', 'leader_watch_destroy', path,
                      ResultFn(lambda _, result: codes.put(result[0].code)),
                      None)
        equal(codes.get(timeout=DEADLINE_S), NO_NODE)
        link.close_session()
        leader.new('a', 'leader', path)
        leader.take('a')
        link.renew()
        for code in CONNECTION_LOSS, OK:
            equal(codes.get(timeout=DEADLINE_S), code)
        leader.give('a')
        equal(codes.get(timeout=DEADLINE_S), NO_NODE)


@each_server_if_long
def test_only_blocking_waits_are_interrupted(s: Server) -> None:
    def acquire() -> Any:
        return call('code_name', call('claim_acquire_wait', blocked, 60000))

    path = s.path()
    codes: 'queue.Queue[int]' = queue.Queue()
    done = CodeFn(lambda _, code: codes.put(code))
    with contextlib.closing(Link(s.address)) as link, \
            Client(link.hosts) as client, \
            concurrent.futures.ThreadPoolExecutor() as pool:
        held, background, blocked = (client.claim(path) for _ in range(3))
        check('claim_acquire_wait', held, -1)
        check('claim_acquire', background, -1, done, None)
        for disconnected in False, True:
            call('interrupt_clear', client.handle)
            result = pool.submit(acquire)
            s.wait_children(path, 3)
            if disconnected:
                link.refuse()
            call('interrupt', client.handle)
            equal(result.result(DEADLINE_S), b'CORRAL_INTERRUPTED')
            equal(acquire(), b'CORRAL_INTERRUPTED')
            link.allow()
            s.wait_children(path, 2)
        check('claim_release_wait', held)
        equal(codes.get(timeout=DEADLINE_S), OK)


@each_server_if_long
def test_a_standby_command_continues_but_a_holder_is_stopped(
        s: Server) -> None:
    for kind, words in (('lock', ['lock']), ('leader', ['elect']),
                        ('semaphore', ['semaphore', '-n', '1'])):
        path = s.path()
        with s.agent() as holder:
            holder.new('a', kind, path)
            holder.take('a')
            with command(s, *words, path, '--', 'sh', '-c',
                         'echo $$; exec sleep 600') as (standby, link):
                wait_for(lambda: len(s.children(path) + s.children(
                    path + '-__lock__')) == 2, 'the standby')
                link.expire()
                assert not standby.has_line(0)
                holder.give('a')
                pid = standby.line()
                link.close_session()
                link.allow()
                equal(standby.process.wait(DEADLINE_S), 120)
                assert not os.path.exists('/proc/' + pid)


@each_server_if_long
def test_the_helper_closes_the_renewed_session(s: Server) -> None:
    """The session timeout is longer than the wait for the deletion."""
    path = s.path()
    with s.agent() as holder:
        holder.new('a', path=path)
        holder.take('a')
        with command(s, '--timeout', '40s', 'lock', path, '--', 'sh', '-c',
                     'echo held; exec sleep 600') as (standby, link):
            s.wait_children(path, 2)
            link.expire()
            holder.give('a')
            equal(standby.line(), 'held')
            standby.process.kill()
            s.wait_children(path, 0)


@each_server_if_long
def test_a_partition_member_rejoins(s: Server) -> None:
    """The first command ignores SIGTERM, so its deadline must kill it. The
    second session expires while the member is acquiring the partition."""
    path = s.path()
    with command(s, '--timeout', '4s', 'partition', path, '1', '--', 'sh',
                 '-c', 'trap "" TERM; echo $$ $CORRAL_TOKEN; exec sleep 600'
                 ) as (member, link):
        pid, token = member.line().split()
        link.close_session()
        link.lose((SET_DATA,), deliver=False)
        link.renew()
        link.wait_for_loss()
        link.expire()
        assert int(member.line().split()[1]) > int(token)
        assert not os.path.exists('/proc/' + pid)
        equal(len(s.children(path + '/members')), 1)


@each_server_if_long
def test_a_partition_member_does_not_overwrite_a_successor(s: Server) -> None:
    path = s.path()
    share = s.zk.create(path + '/shares/0', makepath=True)
    version = 0
    with command(s, 'partition', '--data', 'mine', path, '1') as (_, link):
        s.wait_children(path + '/members', 1)
        for lost, replaced in ((SET_DATA, True), (CREATE2, True),
                               (SET_DATA, False), (CREATE2, False)):
            link.lose((lost,), deliver=lost == CREATE2)
            s.zk.delete(share, version=version)
            link.wait_for_loss()
            if replaced:
                s.zk.delete(share)
                s.zk.create(share)
                # The member has recovered once it replaces this znode.
                s.zk.delete(znodes(s, path + '/members')[0])
            link.allow()
            s.wait_children(path + '/members', 1)
            if not replaced:
                wait_for(lambda: s.zk.get(share)[0] == b'mine', 'the data')
                version = 1


@each_server_if_long
def test_an_interrupted_revocation_lists_the_queue_again(s: Server) -> None:
    for change, status, data in (('none', 0, b'__REVOKE__'),
                                 ('latch', 1, b''), ('successor', 0, b'')):
        path = s.zk.create(s.path())
        holder = s.zk.create(path + '/lock-', sequence=True)
        with contextlib.closing(Link(s.address)) as link:
            link.lose((SET_DATA,), deliver=change == 'successor')
            revoke = Follower(Cli(link.hosts), 'revoke', path)
            link.wait_for_loss()
            if change == 'latch':
                s.zk.create(path + '/latch-', sequence=True)
            elif change == 'successor':
                s.zk.delete(holder)
                holder = s.zk.create(path + '/lock-', sequence=True)
            link.allow()
            equal(revoke.process.wait(DEADLINE_S), status)
            equal(s.zk.get(holder)[0], data)


def test_rejoining_waits_for_free_space() -> None:
    def owner() -> int:
        stats = [s.zk.exists(name) for name in znodes(s, parent)]
        return max([stat.ephemeralOwner for stat in stats if stat], default=0)

    with Server('corral', ('enforceQuota=true',)) as s:
        s.zk.create('/q/e/lock-', sequence=True, makepath=True)
        for parent, words in (('/q/g', 'member join /q/g me'),
                              ('/q/p/shares', 'partition /q/p 1'),
                              ('/q/e', 'elect /q/e -- true')):
            s.zk.ensure_path(parent)
            with command(s, *words.split()) as (program, link):
                wait_for(owner, 'the znode')
                s.server.corral('quota', 'set', '/q', '-N', '1')
                Cli(s.hosts)('--renew-session', 'lock', '/q/new', '--', 'true',
                             status=9)
                link.expire()
                wait_for(lambda: link.quota_errors >= 5, 'the retries')
                s.server.corral('quota', 'delete', '/q')
                wait_for(lambda: owner() == link.session, 'the new znode')
                equal(program.process.poll(), None)


@each_server_if_long
def test_wait_covers_the_first_connection(s: Server) -> None:
    """A command without --renew-session shows when --timeout has passed."""
    words = '--timeout', '1s', 'lock', '--wait', '60s', s.path(), '--', 'true'
    with contextlib.closing(Link(s.address)) as link:
        link.refuse()
        waiter = Follower(Cli(link.hosts), '--renew-session', *words)
        try:
            for _ in range(2):
                Cli(link.hosts)(*words, status=UNREACHABLE)
            link.allow()
            equal(waiter.process.wait(DEADLINE_S), 0)
        finally:
            waiter.process.kill()


if __name__ == '__main__':
    named_tests.main(globals())
