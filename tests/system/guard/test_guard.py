#!/usr/bin/env python3
"""Tests that corral guard closes the sessions of a terminated program
immediately, and never closes those of a running program. Runs on both Corral
and Apache ZooKeeper.

The relay is the guard's local proxy, through which the program connects. The
reaper is the process that runs the program as its child."""

import contextlib
import os
import re
import signal
import socket
import subprocess
import sys
import tempfile
import threading
import time
import types
import uuid
from pathlib import Path
from typing import Any

from harness import named_tests, zkwire
from harness.checks import equal, wait_for
from harness.claim_servers import KINDS, each_server, servers
from harness.corral_cli import Cli
from harness.ensemble import Ensemble
from harness.guard_support import (HOLDER, Client, Guard, holder,
                                   process_ids, saved, state_file, wait_gone)
from harness.kazoo_client import Kazoo
from harness.processes import freeze, next_line
from harness.programs import CORRAL
from harness.proxy import Proxy
from harness.server_process import free_port

CPU = min(os.sched_getaffinity(0))


# ---- terminated programs ----------------------------------------------------

@each_server
def test_the_session_of_a_killed_kazoo_client_is_closed(s: Any) -> None:
    path = s.path()
    with state_file() as state, holder(s, state, path) as guard:
        pid = guard.held()
        assert s.zk.exists(path)
        os.kill(pid, signal.SIGKILL)
        wait_gone(s, path, 'kazoo')
        equal(guard.wait(), 128 + signal.SIGKILL)
        assert 'session' not in saved(state)


@each_server
def test_the_session_of_a_killed_c_client_is_closed(s: Any) -> None:
    path = s.path()
    with state_file() as state, Guard(
            s.hosts, state, CORRAL, '-t', '40s', 'member', 'join', path,
            'alpha') as guard:
        equal(guard.line(), 'joined alpha')
        os.kill(process_ids(state)[1], signal.SIGKILL)
        wait_gone(s, path + '/alpha', "Corral's client in C")
        equal(guard.wait(), 128 + signal.SIGKILL)


def leave_ghost(s: Any, state: str, path: str) -> None:
    """Leaves a stale session behind by killing all processes of a run."""
    with holder(s, state, path) as guard:
        guard.held()
        keeper, _ = process_ids(state)
        for pid in (guard.process.pid, keeper, guard.others[0]):
            os.kill(pid, signal.SIGKILL)
        guard.wait()
    s.zk.sync(path)
    assert s.zk.exists(path)


def test_the_next_start_closes_stale_sessions() -> None:
    s = servers('corral')
    path = s.path()
    with state_file() as state:
        leave_ghost(s, state, path)
        with holder(s, state, path) as guard:
            # With a stale session, the holder would print "exists".
            guard.held()
            guard.ask()


def test_stale_sessions_are_closed_despite_a_silent_server() -> None:
    s = servers('corral')
    path = s.path()
    silent = Proxy(s.address)
    silent.hold()
    with state_file() as state:
        for _ in range(4):  # The guard chooses its first server at random.
            leave_ghost(s, state, path)
            with Guard('%s,%s' % (silent.hosts, s.hosts), state,
                       'echo') as guard:
                guard.line()
                equal(s.zk.exists(path), None)
                equal(guard.wait(), 0)
    silent.close()


def test_stale_sessions_are_closed_when_the_servers_return() -> None:
    """The command starts before the servers are reachable, and its connection
    waits."""
    s = servers('corral')
    path, address = s.path(), ('127.0.0.1', free_port())
    with state_file() as state:
        leave_ghost(s, state, path)
        with holder(s, state, path, '%s:%d' % address) as guard:
            assert guard.process.stderr is not None
            for wanted in b'cannot connect to any server', b'will wait until':
                assert wanted in next_line(guard.process, 'a notice',
                                           stream=guard.process.stderr)
            with contextlib.closing(Proxy(s.address, address)):
                guard.held()


def test_a_restarted_container_closes_its_stale_session() -> None:
    """All processes in a container terminate with its first process, which is
    the guard."""
    s = servers('corral')
    inside = ['unshare', '--pid', '--fork', '--kill-child', '--mount-proc']
    if subprocess.run(inside + ['true'], stderr=subprocess.DEVNULL
                      ).returncode != 0:
        raise named_tests.Skip('no PID namespaces here')
    path = s.path()
    with state_file() as state:
        for _ in range(2):  # The second run finds a stale session.
            with holder(s, state, path, prefix=inside) as guard:
                equal(guard.held() < 10, True)
                # These PIDs are valid only inside the container.
                guard.others.clear()
                guard.ask()
            assert s.zk.exists(path)
        # As the container's first process, the guard reaps orphaned processes
        # and forwards signals.
        with Guard(s.hosts, state, 'sh', '-c',
                   '(sleep 0.1 & ) ; echo; read end', prefix=inside) as guard:
            guard.line()
            guard.tell('end')
            equal(guard.wait(), 0)


@each_server
def test_the_guard_keeps_working_if_its_reaper_is_killed(s: Any) -> None:
    """The guard then becomes the parent of the command."""
    path = s.path()
    with state_file() as state, holder(s, state, path) as guard:
        pid = guard.held()
        os.kill(process_ids(state)[0], signal.SIGKILL)
        guard.ask()
        assert guard.process.poll() is None
        os.kill(pid, signal.SIGKILL)
        wait_gone(s, path, 'without the keeper')
        equal(guard.wait(), 128 + signal.SIGKILL)


def test_the_guard_exits_if_its_reaper_is_killed_at_startup() -> None:
    """The reaper is often killed before it reports that the command is
    running."""
    with state_file() as state:
        for _ in range(30):
            with Guard('127.0.0.1:1', state, 'sh', '-c', 'kill -9 $PPID',
                       prefix=('taskset', '-c', str(CPU))) as guard:
                equal((guard.wait(), guard.errors()),
                      (128 + signal.SIGKILL, ''))


@each_server
def test_release_delay_postpones_closing_the_session(s: Any) -> None:
    path = s.path()
    with state_file() as state, holder(
            s, state, path, options=('--release-delay', '1s')) as guard:
        pid = guard.held()
        began = time.monotonic()
        os.kill(pid, signal.SIGKILL)
        wait_gone(s, path, 'with a delay of 1 s')
        assert time.monotonic() - began >= 1


# Opens 20 sessions with an ephemeral znode each, and kills itself.
MANY_SESSIONS = """
import os, sys
from harness import zkwire
host, port = os.environ['CORRAL_SERVERS'].split(',')[0].split(':')
clients = [zkwire.open_session((host, int(port)), timeout=40000)
           for _ in range(20)]
for i, client in enumerate(clients):
    client.must('create', path='%s/%d' % (sys.argv[1], i), flags=1)
os.kill(os.getpid(), 9)
"""
# Opens and disconnects sessions, each of which creates an ephemeral znode
# /hang-up-N.
HANG_UP = """
import os, sys
from harness import zkwire
host, port = os.environ['CORRAL_SERVERS'].split(',')[0].split(':')
for i in range(int(sys.argv[1])):
    with zkwire.open_session((host, int(port)), timeout=40000) as client:
        client.must('create', path='/hang-up-%02d' % i, flags=1)
print('done', flush=True)
sys.stdin.readline()
"""


# ---- running programs -------------------------------------------------------

@each_server
def test_the_guard_tracks_a_session_across_reconnections(s: Any) -> None:
    path = s.path()
    proxies = [Proxy(s.address) for _ in range(3)]
    hosts = ','.join(proxy.hosts for proxy in proxies)
    with state_file() as state, holder(s, state, path, hosts) as guard:
        pid = guard.held()
        owner = s.zk.exists(path).ephemeralOwner
        equal(owner, guard.session)
        for _ in range(10):
            for proxy in proxies:
                proxy.cut()
            guard.ask()
        os.kill(pid, signal.SIGKILL)
        wait_gone(s, path, 'after ten changes of servers')
    for proxy in proxies:
        proxy.close()


@each_server
def test_disconnected_sessions_stay_open_until_the_program_exits(
        s: Any) -> None:
    """The test uses more sessions than the 60 connections that a server
    accepts from one address. On ZooKeeper, the guard can safely close only the
    sessions whose connections it still holds."""
    def held() -> int:
        return sum(name.startswith('hang-up-')
                   for name in s.zk.get_children('/'))

    count = 70
    with state_file() as state, Guard(s.hosts, state, sys.executable, '-c',
                                      HANG_UP, str(count)) as guard:
        equal(guard.line(), 'done')
        equal(held(), count)
        guard.tell('end')
        equal(guard.wait(), 0)
        if s is servers('corral'):
            equal(held(), 0)
        else:
            equal(s.zk.exists('/hang-up-%02d' % (count - 1)), None)


@each_server
def test_all_sessions_of_a_killed_program_are_closed(s: Any) -> None:
    path = s.path()
    s.zk.create(path)
    with state_file() as state, Guard(s.hosts, state, sys.executable, '-c',
                                      MANY_SESSIONS, path) as guard:
        equal(guard.wait(), 128 + signal.SIGKILL)
        equal(s.zk.exists(path).cversion, 2 * 20)
        equal(s.zk.get_children(path), [])


@each_server
def test_a_suspended_program_keeps_its_session(s: Any) -> None:
    path = s.path()
    with state_file() as state, holder(s, state, path) as guard:
        pid = guard.held()
        freeze(pid)
        assert s.zk.exists(path)
        os.kill(pid, signal.SIGCONT)
        guard.ask()


@each_server
def test_a_session_survives_exec_and_daemonization(s: Any) -> None:
    path = s.path()
    with state_file() as state, holder(s, state, path) as guard:
        pid = guard.held()
        session = guard.session
        guard.tell('exec')
        equal(guard.held(), pid)
        equal(guard.session, session)
        guard.ask()
        guard.tell('daemon')
        daemon = guard.held()
        assert daemon != pid
        equal(guard.session, session)
        wait_for(lambda: not os.path.exists('/proc/%d' % pid),
                 'the end of its parent')
        guard.ask()
        assert guard.process.poll() is None
        os.kill(daemon, signal.SIGKILL)
        wait_gone(s, path, 'a daemon')
        # The guard returns the exit status of the original command.
        equal(guard.wait(), 0)


@each_server
def test_a_new_guard_takes_over_from_a_killed_guard(s: Any) -> None:
    """The command keeps running, and the second guard relays its
    connections."""
    path = s.path()
    with state_file() as state, holder(s, state, path) as guard:
        pid = guard.held()
        port = saved(state)['port']
        guard.process.kill()
        guard.process.wait()
        with holder(s, state, path) as second:
            guard.ask()
            equal(saved(state)['port'], port)
            assert process_ids(state)[1] == pid
            os.kill(pid, signal.SIGKILL)
            wait_gone(s, path, 'with another guard')
            equal(second.wait(), 1)
            # The second guard's command would have printed something if it had
            # started.
            equal(second.rest(), b'')
            assert 'is still running' in second.errors()


@each_server
def test_a_session_resumed_by_another_client_is_kept(s: Any) -> None:
    """Another client resumes the session while the guarded program is
    suspended and cannot take it back."""
    path = s.path()
    with state_file() as state, holder(s, state, path) as guard, \
            zkwire.Conn(s.address) as other:
        pid = guard.held()
        password = saved(state)['session'][0].split()[1]
        freeze(pid)
        assert other.handshake(timeout=40000, session=guard.session,
                               password=bytes.fromhex(password))
        equal(other.session, guard.session)
        os.kill(pid, signal.SIGKILL)
        equal(guard.wait(), 128 + signal.SIGKILL)
        assert 'session' not in saved(state)
        equal(s.zk.exists(path).ephemeralOwner, guard.session)
        other.must('ping')


def test_a_session_resumed_on_another_server_is_kept() -> None:
    """In this case, a ZooKeeper server leaves the old connection open."""
    for kind in KINDS:
        with Ensemble(kind=kind) as e, state_file() as state:
            e.start()
            e.wait_serving()
            zk = Kazoo(e.leader().hosts)
            here, there = e.followers()
            with Guard(here.hosts, state, sys.executable, HOLDER,
                       '/taken') as guard, zkwire.Conn(there.address) as other:
                pid = guard.held()
                password = saved(state)['session'][0].split()[1]
                freeze(pid)
                assert other.handshake(timeout=40000, session=guard.session,
                                       password=bytes.fromhex(password))
                equal(other.session, guard.session)
                os.kill(pid, signal.SIGKILL)
                equal(guard.wait(), 128 + signal.SIGKILL)
                other.must('ping')
                equal(zk.exists('/taken').ephemeralOwner, guard.session)
            zk.disconnect()


def take_over(other: zkwire.Conn, state: str) -> int:
    """Resumes the session in a state file, and returns its ID."""
    session, password = saved(state)['session'][0].split()[:2]
    assert other.handshake(timeout=40000, session=int(session, 16),
                           password=bytes.fromhex(password))
    return int(session, 16)


@each_server
def test_the_next_start_keeps_a_session_that_was_resumed(s: Any) -> None:
    """The guard is dead when the session moves, and cannot notice that."""
    for successor in 'guard', 'libcorral':
        path = s.path()
        with state_file() as state, zkwire.Conn(s.address) as other:
            leave_ghost(s, state, path)
            session = take_over(other, state)
            if successor == 'guard':
                with Guard(s.hosts, state, 'true') as guard:
                    equal(guard.wait(), 0)
            else:
                with Client(s.hosts, s.path(), state_file=state) as client:
                    client.held()
            other.must('ping')
            equal(s.zk.exists(path).ephemeralOwner, session)


def test_a_resumed_session_survives_the_failure_of_its_server() -> None:
    """The leader fails, so no server remembers the guards' connections. One
    new owner stays connected, and the other has yet to reconnect."""
    with Ensemble().running() as e, state_file() as connected, \
            state_file() as disconnected:
        leader, (second, third) = e.leader(), e.followers()
        with Kazoo(third.hosts, timeout=30) as zk:
            s = types.SimpleNamespace(hosts=leader.hosts, zk=zk)
            leave_ghost(s, connected, '/connected')
            leave_ghost(s, disconnected, '/disconnected')
        with zkwire.Conn(second.address) as other, \
                zkwire.Conn(leader.address) as another:
            owners = {'/connected': take_over(other, connected),
                      '/disconnected': take_over(another, disconnected)}
            leader.kill()
            e.leader()
            other.must('sync', path='/')
            for state in connected, disconnected:
                with Guard(third.hosts, state, 'true') as guard:
                    equal(guard.wait(), 0)
                assert 'session' not in saved(state)
            other.must('ping')
        with Kazoo(third.hosts) as zk:
            for path, session in owners.items():
                assert zk.exists(path), path
                equal(zk.exists(path).ephemeralOwner, session)


def test_a_session_that_the_relay_has_moved_is_still_closed() -> None:
    with Ensemble().running() as e, state_file() as state:
        proxies = [Proxy(server.address) for server in e.followers()]
        hosts = ','.join(proxy.hosts for proxy in proxies)
        with holder(None, state, '/moved', hosts) as guard:
            pid = guard.held()
            before = saved(state)['session']
            for proxy in proxies:
                proxy.cut()
            guard.ask()
            assert saved(state)['session'] != before
            for process in guard.process.pid, process_ids(state)[0], pid:
                os.kill(process, signal.SIGKILL)
            guard.wait()
        with Guard(hosts, state, 'true') as guard:
            equal(guard.wait(), 0)
        with Kazoo(e.leader().hosts) as zk:
            equal(zk.exists('/moved'), None)
        for proxy in proxies:
            proxy.close()


class WithoutReplies(Proxy):
    discards = discarded = False

    def _pass(self, data: bytes, sink: socket.socket, way: str) -> bool:
        if way == 'down' and self.discards:
            self.discarded = True
            return True
        return super()._pass(data, sink, way)


def test_a_transfer_during_an_unanswered_resumption_is_respected() -> None:
    """First the relay, and then the application, resumes the session."""
    s = servers('corral')
    for resumer in 'relay', 'application':
        path, proxy = s.path(), WithoutReplies(s.address)
        with state_file() as state, zkwire.Conn(s.address) as other:
            with holder(s, state, path, proxy.hosts) as guard:
                guard.held()
                proxy.discards = True
                if resumer == 'relay':
                    proxy.cut()
                else:
                    guard.tell('exec')
                wait_for(lambda: proxy.discarded, 'the handshake reply')
                for pid in [guard.process.pid] + process_ids(state):
                    os.kill(pid, signal.SIGKILL)
            proxy.close()
            session = take_over(other, state)
            with Guard(s.hosts, state, 'true') as guard:
                equal(guard.wait(), 0)
            other.must('ping')
            equal(s.zk.exists(path).ephemeralOwner, session)


def test_a_transfer_is_respected_if_the_first_reply_is_lost() -> None:
    s = servers('corral')
    for successor in 'guard', 'libcorral':
        path, proxy = s.path(), WithoutReplies(s.address)
        with state_file() as state, zkwire.Conn(s.address) as other:
            leave_ghost(s, state, path)
            session = take_over(other, state)
            proxy.discards = True
            with (Guard(proxy.hosts, state, 'true') if successor == 'guard'
                  else Client(proxy.hosts, s.path(),
                              state_file=state)) as process:
                wait_for(lambda: proxy.discarded, 'the handshake reply')
                proxy.discards = False
                if successor == 'guard':
                    equal(process.wait(), 0)
                else:
                    proxy.cut()
                    process.held()
            other.must('ping')
            equal(s.zk.exists(path).ephemeralOwner, session)
        proxy.close()


# ---- the relay --------------------------------------------------------------

@each_server
def test_the_relay_forwards_four_letter_commands(s: Any) -> None:
    """Also checks that CORRAL_SERVERS keeps the chroot."""
    with state_file() as state, Guard(
            s.hosts + '/' + 'app', state, 'sh', '-c',
            'echo $CORRAL_SERVERS; read end') as guard:
        line = guard.line()
        found = re.fullmatch(r'127\.0\.0\.1:(\d+),localhost:\1/app', line)
        assert found, line
        cli = Cli('127.0.0.1:' + found[1])
        equal(cli('4lw', 'ruok').strip()[-4:], 'imok')
        for word, wanted in ((b'isro', b'rw'), (b'srvr', b'Mode: ')):
            with socket.create_connection(('127.0.0.1', int(found[1]))) as one:
                one.sendall(word)
                one.shutdown(socket.SHUT_WR)
                assert wanted in one.makefile('rb').read()
        guard.tell('end')
        equal(guard.wait(), 0)


class Deaf:
    """A mock server that reads from a client only when the test does so."""

    def __init__(self) -> None:
        self.listener = socket.create_server(('127.0.0.1', 0))
        self.hosts = '127.0.0.1:%d' % self.listener.getsockname()[1]

    def accept(self) -> socket.socket:
        conn, _ = self.listener.accept()
        conn.settimeout(60)
        return conn

    def __enter__(self) -> 'Deaf':
        return self

    def __exit__(self, *_: object) -> None:
        self.listener.close()


def test_the_relay_applies_backpressure_if_the_server_stalls() -> None:
    """The client stalls too, and no data is lost, even in a very large
    frame."""
    size = 256 << 20
    sent = [0]
    piece = bytes(range(256)) * 4096

    def send(client: socket.socket) -> None:
        client.sendall((size - 4).to_bytes(4, 'big') + piece[4:])
        sent[0] = len(piece)
        while sent[0] < size:
            client.sendall(piece)
            sent[0] += len(piece)

    with Deaf() as deaf, state_file() as state, Guard(
            deaf.hosts, state, 'sh', '-c', 'echo; read end') as guard:
        guard.line()
        port = int(saved(state)['port'][0])
        with zkwire.Conn(('127.0.0.1', port), 60) as client:
            client.send(zkwire.connect(timeout=0))
            server = deaf.accept()
            server.sendall(zkwire.frame(
                zkwire.i32(0) + zkwire.i32(600000) + zkwire.i64(1) +
                zkwire.blob(bytes(16))))
            sender = threading.Thread(target=send, args=(client.sock,),
                                      daemon=True)
            sender.start()
            before = -1
            while before != sent[0]:
                before = sent[0]
                # The sender has stalled if it makes no progress in this time.
                time.sleep(0.3)
            assert sent[0] < size // 2, sent[0]
            stream = server.makefile('rb')
            equal(stream.read(4), b'\0\0\0\x2d')
            stream.read(45)
            # The relay's resume request precedes the client's first request.
            equal(stream.read(12), zkwire.request(-19, 'ping'))
            stream.read(len(piece))
            for _ in range(size // len(piece) - 1):
                assert stream.read(len(piece)) == piece
            sender.join(60)
            with open('/proc/%d/status' % guard.process.pid) as status:
                found = re.search(r'VmHWM:\s+(\d+) kB', status.read())
            assert found and int(found[1]) < 64 << 10, found
        guard.tell('end')


@each_server
def test_the_relay_accepts_other_users_only_if_allowed(s: Any) -> None:
    if os.getuid() != 0:
        raise named_tests.Skip('only root can be two users')
    ask = ('import encodings.idna, os, socket, sys; os.setuid(65534); '
           's = socket.create_connection(("127.0.0.1", int(sys.argv[1]))); '
           's.sendall(b"ruok"); print(s.makefile().read())')

    for options, wanted in ((), b'\n'), (('--user', 'nobody'), b'imok\n'):
        with state_file() as state, Guard(
                s.hosts, state, 'sh', '-c', 'echo; read end',
                options=options) as guard:
            guard.line()
            done = subprocess.run(
                [sys.executable, '-c', ask, saved(state)['port'][0]],
                stdout=subprocess.PIPE, stderr=subprocess.PIPE, timeout=30)
            if wanted == b'imok\n':
                equal(done.stdout, wanted)
            else:
                assert b'imok' not in done.stdout
            guard.tell('end')
            equal(guard.wait(), 0)


def test_the_relay_drops_closed_connections_of_other_users() -> None:
    """Some kernels report root as the owner of a closed socket."""
    if os.getuid() != 0:
        raise named_tests.Skip('only root can be two users')
    hit = ('import encodings.idna, os, socket, sys; os.setuid(65534); '
           's = socket.create_connection(("127.0.0.1", int(sys.argv[1]))); '
           's.sendall(b"ruok")')

    with Deaf() as deaf, state_file() as state, Guard(
            deaf.hosts, state, 'sh', '-c', 'echo; read end') as guard:
        guard.line()
        port = int(saved(state)['port'][0])
        # Suspend the guard, so that it sees the connection only after the
        # connection is closed.
        freeze(guard.process.pid)
        subprocess.run([sys.executable, '-c', hit, str(port)], check=True)
        guard.process.send_signal(signal.SIGCONT)
        with socket.create_connection(('127.0.0.1', port)) as ours:
            ours.sendall(b'srvr')
            with deaf.accept() as first:
                equal(first.recv(4), b'srvr')
        guard.tell('end')
        equal(guard.wait(), 0)
        equal(guard.errors(), '')


# ---- the command line -------------------------------------------------------

SIGNALLED = """
import signal, sys
wanted = {signal.SIGUSR1, signal.SIGTERM}
signal.pthread_sigmask(signal.SIG_BLOCK, wanted)
print('ready', flush=True)
while signal.sigwait(wanted) == signal.SIGUSR1:
    print('usr1', flush=True)
sys.exit(5)
"""


def test_the_guard_forwards_exit_statuses_and_signals() -> None:
    nobody = '127.0.0.1:1'
    with state_file() as state:
        for command, wanted in ((('sh', '-c', 'exit 7'), 7),
                                (('sh', '-c', 'kill -9 $$'), 137),
                                (('/no/such/program',), 127),
                                (('/',), 126)):
            with Guard(nobody, state, *command) as guard:
                equal(guard.wait(), wanted)
                errors = guard.errors()
                equal(command[0] in errors, wanted in (126, 127))
        with Guard(nobody, state, sys.executable, '-c', SIGNALLED) as guard:
            equal(guard.line(), 'ready')
            guard.process.send_signal(signal.SIGUSR1)
            equal(guard.line(), 'usr1')
            guard.process.send_signal(signal.SIGTERM)
            equal(guard.wait(), 5)


def test_the_guard_tolerates_closed_standard_descriptors() -> None:
    """A notice that cannot be delivered neither terminates the guard nor is
    written to a socket."""
    s = servers('corral')
    path = s.path()
    with state_file() as state:
        leave_ghost(s, state, path)
        with holder(s, state, path) as guard:
            assert guard.process.stderr is not None
            guard.process.stderr.close()
            guard.held()
            guard.ask()
            os.kill(guard.others[0], signal.SIGKILL)
            equal(guard.wait(), 128 + signal.SIGKILL)
        with Guard(s.hosts, state, 'sh', '-c',
                   'test -e /proc/$$/fd/0 -o -e /proc/$$/fd/2 || echo closed;'
                   'exec sleep 1000',
                   prefix=('sh', '-c', 'exec "$@" <&- 2>&-', 'sh')) as guard:
            equal(guard.line(), 'closed')
            equal([os.readlink('/proc/%d/fd/%d' % (guard.process.pid, fd))
                   for fd in (0, 2)], ['/dev/null'] * 2)
            guard.process.terminate()
            equal(guard.wait(), 128 + signal.SIGTERM)


def test_processes_recorded_in_another_boot_are_ignored() -> None:
    """A process with the recorded PID and start time is running, namely the
    test itself."""
    with open('/proc/self/stat') as stat, \
            open('/proc/sys/kernel/random/boot_id') as boot:
        start = stat.read().rpartition(')')[2].split()[19]
        this = boot.read().strip()
    for boot_id, wanted in (this, 1), (str(uuid.uuid4()), 0):
        with state_file() as state:
            with open(state, 'w') as file:
                file.write('corral sessions 1\nboot %s\nprocess %d %s\n' % (
                    boot_id, os.getpid(), start))
            with Guard('127.0.0.1:1', state, 'true') as guard:
                equal(guard.wait(), wanted)


def test_the_guard_reports_unreachable_servers_once() -> None:
    """127.1 is another spelling of the guard's own address."""
    port = free_port()
    for hosts, wanted in (('127.0.0.1:1', 'Connection refused'),
                          ('no..name:1', 'cannot resolve the host name'),
                          ('127.1:%d' % port,
                           "the address belongs to the proxy itself (set "
                           "--servers to the ensemble's addresses)")):
        with state_file() as state, Guard(
                hosts, state, 'sh', '-c', 'echo; read end',
                options=('--listen', str(port))) as guard:
            guard.line()
            for _ in range(3):
                with zkwire.Conn(('127.0.0.1', port)) as client:
                    assert not client.handshake() and client.closed
            guard.tell('end')
            equal(guard.errors(), 'corral: guard: cannot connect to any '
                  'server (%s: %s)\n' % (hosts, wanted))


def test_the_guard_starts_even_if_procfs_belongs_to_another_pid_namespace(
) -> None:
    inside = ('unshare', '--pid', '--fork')
    if subprocess.run(inside + ('true',), capture_output=True).returncode != 0:
        raise named_tests.Skip('no PID namespaces here')
    with state_file() as state:
        for _ in range(2):
            with Guard('127.0.0.1:1', state, 'echo', 'started',
                       prefix=inside) as guard:
                equal((guard.line(), guard.wait()), ('started', 0))


def test_errors_with_the_default_state_file_name_the_cause() -> None:
    with tempfile.TemporaryDirectory() as home:
        for env, command, status, wanted in (
                (home, '', 127, b'No such file'),
                (home, '/tmp/', 126, b'/tmp/: Permission denied'),
                ('/dev/null', 'true', 1, b'use --state to choose another')):
            code, _, err = Cli('127.0.0.1:1').result(
                'guard', '--', command,
                env={'HOME': env, 'XDG_STATE_HOME': ''})
            equal((code, wanted in err), (status, True))


def test_invalid_options_and_conflicts_prevent_the_start() -> None:
    taken = socket.create_server(('127.0.0.1', 0))
    port = '127.0.0.1:%d' % taken.getsockname()[1]
    with state_file() as state:
        other = state + '-other'
        Path(other).write_text('precious\n')
        for path, options, wanted in (
                (state, ('--listen', port), 'in use'),
                (state, ('--listen', '0.0.0.0:2181'), '127.0.0.1:PORT'),
                (state, ('--user', 'no-such-user'), 'no-such-user'),
                (state, ('--tls-ca', '/no/such'), '/no/such'),
                (state, ('--sasl', 'DIGEST-MD5:bob'), 'a password'),
                (state, ('--listen', '1'), 'also in the server list'),
                (state, ('--user', 'root', '--user', 'nobody'),
                 'more than once'),
                (state, ('--user', 'root, nobody'), "' nobody'"),
                (state, ('--release-delay', 'soon'), 'soon'),
                (other, (), 'not a Corral state file')):
            with Guard('127.0.0.1:1', path, 'echo', 'started',
                       options=options) as guard:
                assert guard.wait() in (1, 2)
                equal(guard.rest(), b'')
                errors = guard.errors()
                assert wanted in errors, errors
        equal(Path(other).read_text(), 'precious\n')
        with Guard('127.0.0.1:1', state, 'true',
                   prefix=('prlimit', '--nofile=8')) as guard:
            equal((guard.wait(), 'ulimit' in guard.errors()), (1, True))
        with Guard('127.0.0.1:1', state, 'sh', '-c', 'echo; read end') as one:
            one.line()
            for command, wanted in (('true',), 'another command'), (
                    ('sh', '-c', 'echo; read end'), 'another guard'):
                with Guard('127.0.0.1:1', state, *command) as guard:
                    equal(guard.wait(), 1)
                    errors = guard.errors()
                    assert wanted in errors, errors
            one.tell('end')
            equal(one.wait(), 0)


if __name__ == '__main__':
    named_tests.main(globals())
