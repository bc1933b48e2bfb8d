#!/usr/bin/env python3
"""After corrald --new-ensemble, no client acquires a lock while a former
holder that cannot reach any server may still be running."""

import contextlib
import os
import re
import signal
import subprocess
from pathlib import Path
from typing import Callable, Iterator

from harness import named_tests, zkwire
from harness.checks import equal, wait_for
from harness.corral_server import CorralServer
from harness.corral_web import Web
from harness.ensemble import Ensemble
from harness.kazoo_client import Kazoo
from harness.lock_wait import (TIMED_OUT, is_in_use, lock_holder, lock_wait,
                               recover)
from harness.processes import capture
from harness.programs import CORRAL, CORRAL_DUMP
from harness.recipe_agent import Agent


def holders_overlap(timeout_ms: int, *words: str) -> bool:
    """Cuts a holder off by killing the only server that it knows, recovers
    from another server, and acquires the lock there."""
    with Ensemble(servers=1, observers=1, config='standaloneEnabled=false\n'
                  'tickTime=200\nmaxSessionTimeout=%d' % timeout_ms
                  ).running() as e:
        primary, standby = e.servers
        resource = os.path.join(e.directory, 'resource')
        primary.corral('create', '/lock')
        standby.corral('sync')
        standby.stop()  # The recovered data lacks the holder's session.
        with lock_holder(primary, '%dms' % timeout_ms, resource):
            primary.kill()
            recover(standby, *words)
            standby.start().wait_serving()
            # The timeout is shorter than the wait, so pings must be answered.
            with Kazoo(standby.hosts, timeout=3) as zk:
                session = zk.client_id
                with zk.Lock('/lock'):
                    equal(zk.client_id, session)
                    return is_in_use(resource)


def test_a_new_holder_waits_until_the_former_holder_has_stopped() -> None:
    assert not holders_overlap(8000)


def test_without_the_wait_two_clients_hold_the_lock() -> None:
    assert holders_overlap(60000, '--no-lock-wait')


def test_the_wait_survives_failures_until_the_operator_ends_it() -> None:
    with Ensemble(config='maxSessionTimeout=600000\ncheckpointMs=50\n'
                  'localSessionsEnabled=true\n'
                  'localSessionsUpgradingEnabled=true\n').running() as e:
        one, two, three = e.servers
        one.corral('create', '/kept')
        for server in e.servers:
            server.kill()
        recover(one)
        one.start().wait_serving()
        one.wait_log('event=lock_wait_started ')
        one.corral('backup', os.path.join(e.directory, 'backup'))
        one.stop()
        # A second recovery replaces the checkpointed placeholder session.
        text = recover(one)
        assert 'Sessions closed: 0.' in text and '600 s' in text, text
        for server in e.servers:
            server.start()
        one.wait_serving()
        one.corral('server', 'promote', '2', '3')
        one.kill()
        leader = e.leader()
        one.start().wait_serving()
        session = lock_wait(leader)['session']
        assert 'corral session close ' + session in text, text
        assert 'corral session close ' + session in capture(
            [CORRAL, '-s', e.hosts, 'status']).stdout
        assert not zkwire.Conn(one.address).handshake(
            session=int(session, 16), password=bytes(16))

        with Kazoo(one.hosts) as first, Kazoo(leader.hosts) as second:
            multi = second.transaction()
            multi.create('/persistent')
            multi.create('/in-multi', ephemeral=True)
            pending = [first.create_async('/single', ephemeral=True),
                       multi.commit_async()]
            one.corral('lock', '--wait', '300ms', '/kept', '--', 'true',
                       status=TIMED_OUT)
            two.corral('create', '/new')
            two.corral('sync')
            equal(two.corral('ls'), 'kept\nnew\nzookeeper\n')
            assert not any(result.ready() for result in pending)
            three.corral('session', 'close', session)
            equal([result.get(timeout=60) for result in pending],
                  ['/single', ['/persistent', '/in-multi']])
        equal(lock_wait(leader), None)
        leader.wait_log('event=lock_wait_ended ')


def test_the_wait_covers_the_longest_stored_session_timeout() -> None:
    with CorralServer('maxSessionTimeout=900000\n') as server:
        zkwire.open_session(server.address, timeout=900000)
        server.stop()
        server.config = 'maxSessionTimeout=9000\n'
        server.command()
        assert 'locks' not in recover(server, '--keep-sessions')
        assert 'first 900 s' in recover(server)
        # A crash loses the end of the log, so the placeholder must come first.
        log = capture([CORRAL_DUMP, server.data_dir], status=0).stdout
        equal(re.findall('(create|close)Session', log),
              ['create', 'create', 'close'])
        server.start()
        assert lock_wait(server)['remaining_ms'] > 800000


def test_a_restore_does_not_shorten_the_wait() -> None:
    with CorralServer('tickTime=100\nmaxSessionTimeout=4000\n') as server:
        backup = os.path.join(server.directory, 'backup')
        server.corral('backup', backup)
        server.stop()
        recover(server)
        server.start()
        server.corral('restore', '--yes', '--no-lock-wait', backup)
        wait_for(lambda: re.search(r'session_expired session=0x\w+00000000 ',
                                   server.log_text()), 'the timeout', 60)


def test_a_single_attempt_fails_without_blocking_its_session() -> None:
    with CorralServer('maxSessionTimeout=600000\n') as server:
        server.stop()
        session = recover(server).split()[-1]
        server.start()
        with Agent(server.hosts, 600000) as a, \
                Web('--servers', server.hosts) as web:
            for kind in 'lock', 'read', 'leader', 'semaphore':
                a.new(kind, kind, '/' + kind)
                a.acquire(kind, 0)
                equal(a.wait('acquired ' + kind), 'CORRAL_OPERATION_TIMEOUT')
            token = web('POST', '/v1/session').json['session']
            refusal = web('POST', '/v1/lock/a', Corral_Session=token)
            equal(refusal.status, 409)
            assert 'after a recovery' in refusal.json['message'], refusal.json
            server.corral('session', 'close', session)
            a.acquire('lock', 0)
            equal(a.wait('acquired lock'), 'CORRAL_OK')


def test_waiting_commands_explain_the_wait_and_can_be_ended() -> None:
    with CorralServer('maxSessionTimeout=600000\n') as server:
        backup = os.path.join(server.directory, 'backup')
        server.corral('backup', backup)
        server.stop()
        session = recover(server).split()[-1]
        server.start()

        @contextlib.contextmanager
        def waiting(*words: str) -> Iterator['subprocess.Popen[str]']:
            with subprocess.Popen(
                    [CORRAL, '-s', server.hosts, '--timeout', '600s',
                     '--auth-file', server.operator_file, *words],
                    stderr=subprocess.PIPE, text=True) as process:
                try:
                    assert process.stderr
                    assert 'held back' in process.stderr.readline()
                    assert 'close ' + session in process.stderr.readline()
                    yield process
                finally:
                    process.kill()

        with waiting('lock', '--wait', '0', '/lock', '--', 'true') as lock:
            equal(lock.wait(30), TIMED_OUT)
        with waiting('lock', '/lock', '--', 'true') as lock:
            lock.send_signal(signal.SIGTERM)
            equal(lock.wait(30), 128 + signal.SIGTERM)
        with waiting('create', '-e', '/ephemeral') as create:
            assert create.poll() is None
        with waiting('restore', '--yes', backup) as restore:
            equal(restore.wait(60), 0)
        assert lock_wait(server)


def test_every_command_that_creates_ephemerals_explains_the_wait() -> None:
    with CorralServer('maxSessionTimeout=600000\n') as server, \
            contextlib.ExitStack() as stack:
        def start(command: str, stdin: str = '') -> Callable[[], str]:
            """Returns a function that reads the command's messages."""
            path = os.path.join(server.directory, command.replace('/', '_'))
            with open(path, 'w') as errors:
                process = stack.enter_context(subprocess.Popen(
                    [CORRAL, *command.split()], text=True, stderr=errors,
                    env=dict(os.environ, CORRAL_SERVERS=server.hosts),
                    stdin=subprocess.PIPE, stdout=subprocess.DEVNULL))
            stack.callback(process.kill)
            assert process.stdin
            process.stdin.write(stdin)
            process.stdin.close()
            return Path(path).read_text

        backup = os.path.join(server.directory, 'backup')
        server.corral('queue', 'put', '/queue', 'item')
        server.corral('backup', backup)
        # These commands outlive the restore, and wait in a new session.
        commands = {command: start(command) for command in (
            'member join /group a -- sleep 600',
            '--renew-session member join /group b',
            '--renew-session partition /partitions 1',
            '--renew-session queue take --repeat /queue')}
        wait_for(lambda: server.corral('queue', 'count', '/queue') == '0\n' and
                 {'a', 'b', 'partitions'} <=
                 set(re.findall(r'\w+', server.corral('tree'))),
                 'the commands to start', 60)
        for command, messages in commands.items():
            assert 'held back' not in messages(), command
        server.corral('restore', '--yes', backup)
        commands.update({command: start(command) for command in (
            'barrier enter /barrier 1', 'elect /election',
            'lock --wait 200ms /lock -- true', 'member join /group c',
            'partition /partitions 1', 'queue put /queue item',
            'queue take /queue', 'semaphore -n 1 /semaphore',
            '_zkcli -server %s create -e /zkcli' % server.hosts)})
        commands['multi'] = start('multi', 'create /a\ncreate -e /b\n')
        for command, messages in commands.items():
            wait_for(lambda: 'held back' in messages(), command, 60)
        assert 'held back' not in server.corral('queue', 'count', '/queue')


if __name__ == '__main__':
    named_tests.main(globals())
