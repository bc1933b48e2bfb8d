#!/usr/bin/env python3
"""Tests corrald's notifications to a service manager, and that corrald works
under the unit's system call filter. The test owns the notification socket."""

import contextlib
import ctypes
import errno
import os
import re
import signal
import socket
import subprocess
import tempfile
import typing
from pathlib import Path

from harness import SOURCE, named_tests
from harness.checks import wait_for
from harness.corral_server import CorralServer
from harness.ensemble import Ensemble
from harness.notify_socket import Manager
from harness.processes import capture
from harness.programs import CORRALD, uses_asan

UNIT = os.path.join(SOURCE, 'contrib', 'systemd', 'corral.service.in')
PORTS = os.path.join(SOURCE, 'contrib', 'systemd', 'corral-ports')


def test_standalone_server_notifies_systemd_of_each_state() -> None:
    with Manager(watchdog_us=30000000) as manager, \
            CorralServer(env=manager.env) as server:
        manager.wait_for('READY=1')
        assert manager.wait_for('STATUS=') == 'STATUS=standalone'
        server.process.send_signal(signal.SIGHUP)
        manager.wait_for('RELOADING=1')
        assert int(manager.wait_for('MONOTONIC_USEC=')[15:]) > 0
        manager.wait_for('READY=1')
        manager.wait_for('WATCHDOG=1')
        assert server.stop() == 0
        manager.wait_for('STOPPING=1')


def test_notifications_are_retried_if_the_socket_is_full() -> None:
    with Manager() as manager:
        others = socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM)
        others.setblocking(False)

        def fill() -> None:
            with contextlib.suppress(BlockingIOError):
                while True:
                    others.sendto(b'OTHER=1', manager.env['NOTIFY_SOCKET'])

        log = os.path.join(manager.place.name, 'log')

        def reloaded() -> bool:
            return 'event=reloaded' in Path(log).read_text()

        fill()
        with CorralServer(env=manager.env, args=['--log-file', log]) as server:
            manager.wait_for('READY=1')
            manager.wait_for('STATUS=standalone')
            fill()
            server.process.send_signal(signal.SIGHUP)
            wait_for(reloaded, 'the reload')
            manager.wait_for('RELOADING=1')
            manager.wait_for('READY=1')
        others.close()


def test_server_reports_ready_before_a_quorum_exists() -> None:
    with Manager() as manager, Ensemble(servers=3) as ensemble:
        ensemble.servers[0].env = manager.env
        ensemble.servers[0].start()
        assert manager.wait_for('STATUS=').startswith('STATUS=waiting: ')
        manager.wait_for('READY=1')
        for server in ensemble.servers[1:]:
            server.start()
        status = 'waiting'
        while 'waiting' in status:
            status = manager.wait_for('STATUS=')
        assert re.match('STATUS=(leader|follower of server [23])$', status)


def test_unit_file_passes_systemd_analyze() -> None:
    with tempfile.TemporaryDirectory(prefix='corral-unit-') as place:
        path = os.path.join(place, 'corral.service')
        with open(UNIT) as template, open(path, 'w') as unit:
            unit.write(template.read().replace(
                '@bindir@/corrald', CORRALD
            ).replace('@pkglibexecdir@/corral-ports', PORTS))
        for command in (['verify', '--man=no'],
                        # The exposure score must be at most 2.0 out of 10.
                        ['security', '--offline=true', '--threshold=20']):
            done = capture(['systemd-analyze', *command, path], status=0,
                           merge=True)
            assert command[0] != 'verify' or not done.stdout, done.stdout


def test_unit_does_not_start_on_ports_that_zookeeper_uses() -> None:
    """Runs the unit's ExecCondition with and without an enabled
    zookeeper.service."""
    with tempfile.TemporaryDirectory(prefix='corral-ports-') as place, \
            socket.socket() as listener:
        listener.bind(('127.0.0.1', 0))
        port = listener.getsockname()[1]
        path = os.path.join(place, 'zoo.cfg')
        wants = os.path.join(place, 'multi-user.target.wants')
        os.mkdir(wants)

        def starts(lines: str, *more: str) -> typing.Tuple[bool, str]:
            Path(path).write_text('dataDir=%s\n%s\n' % (place, lines))
            done = subprocess.run(
                ['unshare', '--mount', *more, 'sh', '-c',
                 'mount --bind "$0" /etc/systemd/system && exec "$@"', place,
                 PORTS, CORRALD, path],
                stderr=subprocess.PIPE, text=True, timeout=60)
            return done.returncode == 0, done.stderr

        local = 'clientPortAddress=127.0.0.1\nclientPort='
        assert starts(local + str(port)) == (True, '')
        listener.listen()
        for lines in local + str(port), 'clientPort=%d' % port:
            ok, said = starts(lines)
            assert not ok and 'in use by another program' in said, said
        # The other program is about to be replaced, or uses another address.
        assert starts('clientPort=%d\nserver.1=a:1:2\nserver.2=b:1:2\n'
                      'initLimit=5\nsyncLimit=5\n'
                      'migrateFrom.server.1=a:3:4' % port) == (True, '')
        assert starts('clientPortAddress=127.0.0.9\nclientPort=%d' % port) \
            == (True, '')
        open(os.path.join(wants, 'zookeeper.service'), 'w').close()
        ok, said = starts(local + '2181', '--net')
        assert not ok and '2181 is reserved for ZooKeeper' in said, said
        # After an upgrade, the server keeps the port that it used before.
        open(os.path.join(place, 'state.0'), 'w').close()
        assert starts(local + '2181\nadmin.serverPort=8090',
                      '--net') == (True, '')
        ok, said = starts(local + '2190', '--net')
        assert ok and 'with the same admin.serverPort' in said, said
        assert starts(local + '2190\nadmin.serverPort=8090',
                      '--net') == (True, '')


def allowed_calls() -> typing.Set[str]:
    """Returns the calls that the unit's SystemCallFilter= lines allow."""
    calls: typing.Set[str] = set()

    def members(group: str) -> typing.Set[str]:
        out = subprocess.run(
            ['systemd-analyze', '--no-pager', 'syscall-filter', group],
            stdout=subprocess.PIPE, check=True, text=True, timeout=60).stdout
        names = [line.strip() for line in out.splitlines()[1:]]
        found = {name for name in names if name and name[0] not in '#@'}
        for inner in (name for name in names if name.startswith('@')):
            found |= members(inner)
        return found

    with open(UNIT) as f:
        for line in f:
            if line.startswith('SystemCallFilter=~'):
                calls -= members(line[18:].strip())
            elif line.startswith('SystemCallFilter='):
                calls |= members(line[17:].strip())
    # systemd always allows these.
    return calls | members('@default')


def filtered(calls: typing.Set[str],
             error: int = 0) -> typing.Callable[[], None]:
    """Returns a preexec function that makes any other system call fail with
    the error. Without an error, such a call is fatal."""
    seccomp = ctypes.CDLL('libseccomp.so.2')
    seccomp.seccomp_init.restype = ctypes.c_void_p
    deny = 0x50000 | error if error else 0x80000000
    allow = 0x7fff0000
    context = ctypes.c_void_p(seccomp.seccomp_init(deny))
    for name in calls:
        number = seccomp.seccomp_syscall_resolve_name(name.encode())
        if number >= 0:  # The call exists on this machine.
            assert seccomp.seccomp_rule_add(context, allow, number, 0) == 0

    def load() -> None:
        assert seccomp.seccomp_load(context) == 0

    return load


def test_server_works_under_the_units_system_call_filter() -> None:
    calls = allowed_calls()
    assert 'fdatasync' in calls and 'chown' not in calls, sorted(calls)
    if uses_asan(CORRALD):
        calls.add('ptrace')  # The leak check suspends the threads at exit.
    with CorralServer(preexec=filtered(calls)) as server:
        for _ in range(2):
            with socket.create_connection(server.address) as s:
                s.sendall(b'srvr')
                assert b'standalone' in s.makefile('rb').read()
            assert server.stop() == 0
            server.start()


def test_server_works_if_systemd_does_not_know_recent_system_calls() -> None:
    """RHEL 8 has systemd 239, and the static programs have a newer glibc."""
    calls = allowed_calls() - {'clone3', 'close_range', 'epoll_pwait2',
                               'faccessat2', 'openat2', 'rseq'}
    if uses_asan(CORRALD):
        calls.add('ptrace')
    with open(UNIT) as f:
        error, = (getattr(errno, line.strip().split('=')[1]) for line in f
                  if line.startswith('SystemCallErrorNumber='))
    with CorralServer(preexec=filtered(calls, error)) as server:
        server.corral('create', '/written', '')
        assert server.stop() == 0


def test_pod_script_rejects_an_invalid_name_or_replica_count() -> None:
    """Otherwise, each pod would start a separate ensemble."""
    script = os.path.join(SOURCE, 'contrib', 'kubernetes', 'corral-pod')
    with tempfile.TemporaryDirectory() as data:
        for pod, replicas, named in (('corral-0', 'three', 'REPLICAS'),
                                     ('corral-0', '"3"', 'REPLICAS'),
                                     ('corral-0', '0', 'REPLICAS'),
                                     ('corral-x2x9f', '3', 'StatefulSet')):
            done = capture(['sh', script, 'start'], env=dict(
                os.environ, POD=pod, REPLICAS=replicas, DATA=data,
                SERVICE='pods', SUPER_DIGEST='x'))
            assert done.returncode == 2 and named in done.stderr, done
        assert os.listdir(data) == []


if __name__ == '__main__':
    named_tests.main(globals())
