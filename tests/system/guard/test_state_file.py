#!/usr/bin/python3
"""The guard's file of sessions as other people write, copy and mistake it, and
after a black-out."""

import os
import shutil
import signal
import subprocess
from pathlib import Path
from typing import Any, Callable, Dict, Tuple

from harness import named_tests, zkwire
from harness.checks import equal, wait_for
from harness.claim_servers import servers
from harness.guard_support import Guard, holder, process_ids, state_file
from harness.proxy import Proxy

CONTAINER = ['unshare', '--pid', '--fork', '--kill-child', '--mount-proc']
HEAD = 'corral sessions 1\n'
# Of the id and the password, each in hexadecimal digits.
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
    """Whether the session in such a file is ended, and the guard's errors."""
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


def test_other_writers() -> None:
    equal([name for name, write in WRITERS.items()
           if not start_with(servers('corral'), write)[0]], [])


def test_mistakes_are_named() -> None:
    """A session is ended all the same, or the guard names its line."""
    results = {name: start_with(servers('corral'), write)
               for name, write in MISTAKES.items()}
    equal([name for name, (ended, errors) in results.items()
           if not ended and 'line 2' not in errors], [])


def test_other_files_stay_as_they_are() -> None:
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


def test_copy() -> None:
    """It has no lock, and in another container the processes are not seen.
    The sessions are those of a living program all the same."""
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


def test_black_out() -> None:
    """The servers hang up, as ZooKeeper's do without a quorum. The program
    asks for its session in vain, until its own machine goes down."""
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
            guard.held()  # it would say "exists"


if __name__ == '__main__':
    named_tests.main(globals())
