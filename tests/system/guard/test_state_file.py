#!/usr/bin/env python3
"""Tests the guard's state file when other programs write it, when it is copied
or malformed, and after a power failure."""

import os
import re
import shutil
import signal
import subprocess
import uuid
from pathlib import Path
from typing import Any, Callable, Dict, Tuple

from harness import named_tests, zkwire
from harness.checks import equal, wait_for
from harness.claim_servers import servers
from harness.guard_support import Guard, holder, process_ids, state_file
from harness.proxy import Proxy

CONTAINER = ['unshare', '--pid', '--fork', '--kill-child', '--mount-proc']
HEAD = 'corral sessions 1\n'
# Each function receives the session ID and the password in hexadecimal.
WRITERS: Dict[str, Callable[[str, str], str]] = {
    'the least': lambda n, p: HEAD + 'session 0x%s %s 40000\n' % (n, p),
    'CR LF': lambda n, p: (HEAD + 'session 0x%s %s 40000\nend\n' % (
        n, p)).replace('\n', '\r\n'),
    'a byte-order mark': lambda n, p:
        '\ufeff' + HEAD + 'session 0x%s %s 40000\n' % (n, p),
    'capitals': lambda n, p:
        HEAD + 'session 0x%s %s 40000\n' % (n.upper(), p.upper()),
    'blanks and comments': lambda n, p:
        HEAD + '\n# ours\nsession  0x%s\t%s 40000 \nend' % (n, p),
    'two files joined': lambda n, p:
        HEAD + 'session 0x1 %s 4000\n' % p +
        HEAD + 'session 0x%s %s 40000\n' % (n, p),
}
MISTAKES: Dict[str, Callable[[str, str], str]] = {
    'a decimal id': lambda n, p:
        HEAD + 'session %d %s 40000\n' % (int(n, 16), p),
    'a short password': lambda n, p:
        HEAD + 'session 0x%s %s 40000\n' % (n, p[1:]),
    'no time-out': lambda n, p: HEAD + 'session 0x%s %s\n' % (n, p),
    'no last newline': lambda n, p: HEAD + 'session 0x%s %s 40000' % (n, p),
}


def start_with(s: Any, write: Callable[[str, str], str]) -> Tuple[bool, str]:
    """Starts a guard with a state file from write(). Returns whether the
    session was closed, and the guard's error output."""
    path = s.path()
    conn = zkwire.open_session(s.address, timeout=40000)
    equal(conn.ask('create', path=path, flags=1).err, 0)
    conn.close()
    with state_file() as state:
        with open(state, 'wb') as file:
            file.write(write('%x' % conn.session,
                             conn.password.hex()).encode())
        with Guard(s.hosts, state, 'true') as guard:
            guard.wait()
            errors = guard.errors()
    assert conn.password.hex()[1:] not in errors.lower()
    return s.zk.exists(path) is None, errors


def test_formatting_variants_of_the_state_file_are_accepted() -> None:
    equal([name for name, write in WRITERS.items()
           if not start_with(servers('corral'), write)[0]], [])


def test_a_malformed_line_is_never_silently_ignored() -> None:
    """The guard either closes the session anyway or reports the line
    number."""
    results = {name: start_with(servers('corral'), write)
               for name, write in MISTAKES.items()}
    equal([name for name, (ended, errors) in results.items()
           if not ended and 'line 2' not in errors], [])


def test_a_file_that_is_not_a_state_file_is_not_modified() -> None:
    with state_file() as state:
        for content in b'precious\n', HEAD.encode('utf-16'), b'\x7fELF\2':
            Path(state).write_bytes(content)
            os.chmod(state, 0o644)
            with Guard('127.0.0.1:1', state, 'echo', 'started') as guard:
                equal(guard.wait(), 1)
                equal(guard.rest(), b'')
                assert state in guard.errors()
            equal(Path(state).read_bytes(), content)
            equal(oct(os.stat(state).st_mode & 0o777), '0o644')


def test_a_copied_state_file_does_not_close_live_sessions() -> None:
    """The copy is not locked, and the recorded processes are invisible in
    another container. Nevertheless, the sessions belong to a running
    program."""
    if subprocess.run(CONTAINER + ['true'],
                      stderr=subprocess.DEVNULL).returncode != 0:
        raise named_tests.Skip('no PID namespaces here')
    s = servers('corral')
    path = s.path()
    with state_file() as state, holder(s, state, path) as guard:
        guard.held()
        shutil.copy(state, state + '-copy')
        with Guard(s.hosts, state + '-copy', 'true',
                   prefix=CONTAINER) as second:
            equal(second.wait(), 0)
        assert s.zk.exists(path)
        guard.ask()


def test_the_clone_of_a_disk_does_not_close_live_sessions() -> None:
    """On a clone, the file has its recorded inode, but the boot differs."""
    s = servers('corral')
    path = s.path()
    with state_file() as state, holder(s, state, path) as guard:
        guard.held()
        clone = Path(shutil.copy(state, state + '-clone'))
        text = re.sub(r'(?m)^boot .*', 'boot %s' % uuid.uuid4(),
                      clone.read_text())
        clone.write_text(re.sub(r'(?m)^inode .*',
                                'inode %d' % clone.stat().st_ino, text))
        with Guard(s.hosts, str(clone), 'true') as second:
            equal(second.wait(), 0)
        assert s.zk.exists(path)
        guard.ask()


def test_a_stale_session_is_closed_after_an_outage_and_a_crash() -> None:
    """The servers close connections, as ZooKeeper servers do without a quorum.
    The program tries in vain to resume its session until its own machine
    fails."""
    s = servers('corral')
    path = s.path()
    proxy = Proxy(s.address)
    with state_file() as state:
        with holder(s, state, path, proxy.hosts) as guard:
            guard.held()
            proxy.hold()
            for _ in range(3):
                sent = proxy.bytes['up']
                proxy.cut()
                wait_for(lambda: proxy.bytes['up'] > sent, 'a handshake')
            for pid in [guard.process.pid] + process_ids(state):
                os.kill(pid, signal.SIGKILL)
        proxy.close()
        with holder(s, state, path) as guard:
            # With a stale session, the holder would print "exists".
            guard.held()


if __name__ == '__main__':
    named_tests.main(globals())
