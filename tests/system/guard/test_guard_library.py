#!/usr/bin/env python3
"""Tests libcorral's state_file and helper options. The sessions of a
terminated C program are closed immediately or at its next start, and those of
a running program are never closed. Runs on both Corral and Apache
ZooKeeper."""

import os
import signal
from pathlib import Path
from typing import Any, List

from harness import named_tests, zkwire
from harness.checks import equal, wait_for
from harness.claim_servers import Server, each_server, servers
from harness.corral_cli import Cli
from harness.guard_support import Client, Guard, saved, state_file, wait_gone
from harness.processes import lives
from harness.programs import CORRAL
from harness.proxy import Proxy


def helpers(client: Client) -> List[int]:
    """Returns the PIDs of the client's helpers, which are not its children but
    inherit its environment."""
    def environment(pid: Any) -> bytes:
        return Path('/proc/%s/environ' % pid).read_bytes()

    found = []
    for pid in filter(str.isdigit, os.listdir('/proc')):
        try:
            with open('/proc/%s/comm' % pid) as comm:
                if comm.read() == 'lock-helper\n' and \
                        client.mark.encode() + b'\0' in environment(pid):
                    found.append(int(pid))
        except OSError:
            pass
    assert found
    return found


def wait_ended(pids: List[int]) -> None:
    wait_for(lambda: not any(map(lives, pids)), 'the end of the helpers')


def leave_ghosts(s: Any, state: str, *paths: str) -> None:
    with Client(s.hosts, paths[0], state_file=state, helper='') as client:
        client.held()
        for path in paths[1:]:
            client.tell('open ' + path)
            client.held()
    assert all(s.zk.exists(path) for path in paths)


@each_server
def test_the_sessions_of_a_killed_program_are_closed(s: Any) -> None:
    """The program has two clients that share a state file."""
    path, other = s.path(), s.path()
    with state_file() as state, \
            Client(s.hosts, path, state_file=state) as client:
        pid = client.held()
        client.tell('open ' + other)
        client.held()
        equal(len(saved(state)['session']), 2)
        equal(os.stat(state).st_mode & 0o777, 0o600)
        equal(client.answer('wait'), 'no children')
        ours = helpers(client)
        os.kill(pid, signal.SIGKILL)
        wait_gone(s, path, 'a program in C')
        wait_gone(s, other, 'its second client')
        wait_ended(ours)
        equal(client.errors(), '')


def test_the_helper_closes_a_session_without_a_state_file() -> None:
    """The program exits without closing its client, after it has changed the
    server list."""
    s = servers('corral')
    path = s.path()
    proxy = Proxy(s.address)
    with Client(proxy.hosts, path, helper=CORRAL) as client:
        client.held()
        equal(client.answer('hosts ' + s.hosts), 'ok')
        proxy.close()
        assert client.process.stdin is not None
        client.process.stdin.close()
        equal(client.wait(), 0)
        wait_gone(s, path, 'after exit()')


@each_server
def test_the_next_start_closes_stale_sessions(s: Any) -> None:
    path, other = s.path(), s.path()
    refusing = Proxy(s.address)
    refusing.refuse()
    with state_file() as state:
        leave_ghosts(s, state, other, path)
        with Client(refusing.hosts + ',' + s.hosts, path,
                    state_file=state) as client:
            # With a stale session, the client would print "exists".
            client.held()
            equal(s.zk.exists(other), None)
            equal(len(saved(state)['session']), 1)
        # Restart immediately, while the helper is closing the same session.
        for _ in range(5):
            with Client(s.hosts, path, state_file=state) as client:
                client.held()
    refusing.close()


def test_stale_sessions_are_closed_when_the_servers_return() -> None:
    """The stale session belongs to a client that was closed while the servers
    were down."""
    with Server('corral') as s, state_file() as state:
        with Client(s.hosts, '/ghost', state_file=state) as client:
            client.held()
            s.server.kill()
            equal(client.answer('close'), 'closed')
        with Client(s.hosts, '/ghost', state_file=state) as client:
            s.server.start()
            client.held()


def test_the_guard_reads_the_state_file_of_the_library() -> None:
    s = servers('corral')
    path = s.path()
    with state_file() as state:
        leave_ghosts(s, state, path)
        with Guard(s.hosts, state, 'true') as guard:
            equal(guard.wait(), 0)
        equal(s.zk.exists(path), None)


def test_a_child_process_keeps_the_session_open() -> None:
    """The child does not prevent the next run from starting."""
    s = servers('corral')
    path = s.path()
    with state_file() as state, \
            Client(s.hosts, path, state_file=state) as client:
        client.held()
        child = int(client.answer('child'))
        client.others.append(child)
        client.process.kill()
        client.wait()
        with Client(s.hosts, path, state_file=state) as second:
            equal(second.line(), 'exists')
            second.kill()
            assert 'locked by another process' in second.errors()
        os.kill(child, signal.SIGKILL)
        wait_gone(s, path, 'after its child')


def test_closing_a_client_stops_its_helper_and_clears_its_state() -> None:
    """This holds even if child processes have inherited the descriptors."""
    s = servers('corral')
    path = s.path()
    with state_file() as state, \
            Client(s.hosts, path, state_file=state) as client:
        client.held()
        client.others.append(int(client.answer('child')))
        ours = helpers(client)
        equal(client.answer('close'), 'closed')
        wait_ended(ours)
        assert not {'session', 'process'} & set(saved(state))
        client.tell('open ' + path)
        client.held()
        equal(len(saved(state)['session']), 1)


def test_a_session_detached_with_corral_leave_is_not_closed() -> None:
    """This also holds after an exec, although the first helper is not notified
    in that case."""
    s = servers('corral')
    for execs in (False, True):
        path = s.path()
        with state_file() as state, zkwire.Conn(s.address) as other, \
                Client(s.hosts, path, state_file=state) as client:
            pid = client.held()
            session = client.session
            if execs:
                client.tell('exec')
                equal((client.held(), client.session), (pid, session))
            ours = helpers(client)
            _, password = client.answer('leave').split()
            client.kill()
            wait_ended(ours)
            equal(client.errors(), '')
            with Client(s.hosts, path, state_file=state) as second:
                equal(second.line(), 'exists')
            assert other.handshake(timeout=40000, session=session,
                                   password=bytes.fromhex(password))
            equal(other.session, session)


def test_the_session_is_closed_if_the_program_dies_after_exec() -> None:
    s = servers('corral')
    path = s.path()
    with state_file() as state, \
            Client(s.hosts, path, state_file=state) as client:
        client.held()
        client.tell('exec')
        client.held()
        client.kill()
        wait_gone(s, path, 'after an exec')


def test_an_invalid_state_file_or_helper_is_rejected() -> None:
    s = servers('corral')
    with state_file() as state:
        other = state + '-other'
        Path(other).write_text('precious\n')
        for options, wanted in (
                ({'state_file': other}, 'BAD_ARGUMENTS: state_file: not a'),
                ({'state_file': '/no/such'}, 'No such file'),
                ({'state_file': ''}, 'No such file'),
                ({'helper': '/no/such'},
                 'SYSTEM_ERROR: cannot start the helper process: No such'),
                ({'helper': 'true'}, 'is not a current version')):
            with Client(s.hosts, '/refused', **options) as client:
                line = client.line()
                assert wanted in line, line
        equal(Path(other).read_text(), 'precious\n')
    equal(Cli(s.hosts).result('_keep')[0], 2)


if __name__ == '__main__':
    named_tests.main(globals())
