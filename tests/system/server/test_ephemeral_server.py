#!/usr/bin/env python3
"""Tests corrald --ephemeral in the ways that test suites start it."""

import os
import signal
import subprocess
import sys
import tempfile
from pathlib import Path
from typing import List

from harness import SOURCE, named_tests, zkwire
from harness.checks import wait_for
from harness.kazoo_client import Kazoo
from harness.processes import lives
from harness.programs import BUILD, CORRALD
from harness.server_process import free_port
from kazoo.client import KazooClient

COMMAND = [CORRALD, '--ephemeral']


def directory_of(pid: int) -> str:
    """Returns the server's data directory, found through its open files."""
    for fd in os.listdir('/proc/%d/fd' % pid):
        path = os.readlink('/proc/%d/fd/%s' % (pid, fd))
        if os.path.basename(path).startswith('corral-ephemeral.'):
            return path
    raise AssertionError('no directory is open')


def start(arguments: List[str]) -> 'subprocess.Popen[str]':
    return subprocess.Popen(COMMAND + arguments, stdout=subprocess.PIPE,
                            text=True)


def first_line(process: 'subprocess.Popen[str]') -> str:
    assert process.stdout is not None
    return process.stdout.readline().rstrip('\n')


def test_concurrent_servers_are_isolated_and_remove_their_data() -> None:
    with start([]) as one, start([]) as other:
        clients = [KazooClient(hosts=first_line(p)) for p in (one, other)]
        for client in clients:
            client.start()
            client.create('/suite', b'')
        directories = [directory_of(p.pid) for p in (one, other)]
        for client in clients:
            client.stop()
            client.close()
        for process in (one, other):
            process.terminate()
            assert process.wait(20) == 0
    assert not any(os.path.exists(d) for d in directories), directories


def test_session_timeout_of_200_ms_is_accepted() -> None:
    with start([]) as process:
        host, port = first_line(process).split(':')

        def granted_timeout() -> int:
            # After a pause, the session can expire before the reply is sent.
            with zkwire.Conn((host, int(port))) as conn:
                conn.handshake(timeout=200)
                return int(conn.timeout)

        assert wait_for(granted_timeout, 'a session') == 200
        process.terminate()


def test_history_is_limited_to_16_mb() -> None:
    with start([]) as process:
        client = Kazoo(first_line(process))
        metrics = client.command(b'mntr')
        client.stop()
        client.close()
        process.terminate()
    assert 'history_max_bytes\t%d\n' % (16 << 20) in metrics, metrics


def test_next_start_removes_the_directory_of_a_killed_server() -> None:
    with start([]) as killed:
        first_line(killed)
        left = directory_of(killed.pid)
        killed.kill()
    assert os.path.exists(left)
    with start([]) as living, start([]) as other:
        first_line(living)
        first_line(other)
        assert not os.path.exists(left)
        assert os.path.exists(directory_of(living.pid))
        living.terminate()
        other.terminate()


def started_by_a_shell(script: str) -> int:
    """Returns the PID of a server whose parent shell has exited."""
    done = subprocess.run(['sh', '-c', script], check=True, text=True,
                          stdout=subprocess.PIPE)
    return int(done.stdout)


def test_server_exits_when_the_reader_of_its_stdout_pipe_exits() -> None:
    with tempfile.TemporaryDirectory() as place:
        pipe = os.path.join(place, 'pipe')
        os.mkfifo(pipe)
        pid = started_by_a_shell(
            '%s --ephemeral >%s & read address <%s; echo $!' % (
                CORRALD, pipe, pipe))
        wait_for(lambda: not lives(pid), 'its end')


def test_server_exits_when_the_peer_of_its_stdout_socket_exits() -> None:
    """Node.js connects child processes with socket pairs instead of pipes."""
    script = ('import socket, subprocess, sys\n'
              'ours, theirs = socket.socketpair()\n'
              'server = subprocess.Popen(sys.argv[1:], stdout=theirs)\n'
              'assert ours.recv(100)\n'
              'print(server.pid)\n')
    done = subprocess.run([sys.executable, '-c', script, *COMMAND],
                          check=True, text=True, stdout=subprocess.PIPE)
    wait_for(lambda: not lives(int(done.stdout)), 'its end')


def test_server_outlives_its_parent_if_stdout_is_a_file() -> None:
    with tempfile.TemporaryDirectory() as place:
        address = os.path.join(place, 'address')
        pid = started_by_a_shell('%s --ephemeral >%s & echo $!' % (
            CORRALD, address))
        try:
            wait_for(lambda: os.path.getsize(address) > 0, 'the address')
            client = KazooClient(hosts=Path(address).read_text().strip())
            client.start()
            client.stop()
            client.close()
        finally:
            os.kill(pid, signal.SIGTERM)


def test_java_wrapper_starts_corral_instead_of_zookeeper() -> None:
    """Calls java as kazoo.testing does. Other Java programs are unaffected."""
    ours = os.path.join(SOURCE, 'contrib/test-suites')
    with tempfile.TemporaryDirectory() as place:
        config, jaas = [os.path.join(place, name) for name in
                        ('zoo.cfg', 'jaas.conf')]
        port = free_port()
        Path(config).write_text('clientPort=%d\ndataDir=%s' % (port, place))
        Path(jaas).write_text('Client { some.Module required; };\n')
        java = os.path.join(place, 'java')
        Path(java).write_text('#!/bin/sh\necho "the next java: $*"\n')
        os.chmod(java, 0o755)
        path = ':'.join((ours, BUILD, place, os.environ['PATH']))
        environment = dict(os.environ, PATH=path)
        assert subprocess.run(
            ['java', '-jar', 'other program'], check=True, text=True,
            env=environment, stdout=subprocess.PIPE
        ).stdout == 'the next java: -jar other program\n'
        with subprocess.Popen(
                ['java', '-cp', 'zookeeper.jar', '-Dfile.encoding=UTF-8',
                 '-Dzookeeper.log.dir=/tmp', '-Dzookeeper.extendedTypes'
                 'Enabled=true', '-Djava.security.auth.login.config=' + jaas,
                 'org.apache.zookeeper.server.quorum.QuorumPeerMain', config],
                env=environment) as server:
            try:
                client = Kazoo('127.0.0.1:%d' % port)
                client.create('/suite', b'', ephemeral=True)
                client.stop()
                client.close()
            finally:
                server.terminate()


def refused(arguments: List[str]) -> str:
    done = subprocess.run(COMMAND + arguments, stdout=subprocess.DEVNULL,
                          stderr=subprocess.PIPE, text=True, timeout=20)
    assert done.returncode != 0, arguments
    return done.stderr


def test_data_dir_option_and_config_file_are_rejected() -> None:
    assert 'cannot be used with --ephemeral' in refused(
        ['--data-dir', '/tmp/data'])
    assert 'does not accept a configuration file' in refused(['/etc/zoo.cfg'])


if __name__ == '__main__':
    named_tests.main(globals())
