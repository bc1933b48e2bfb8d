#!/usr/bin/env python3
"""Tests the journal priorities of corrald, and corral guard and corral lock as
the main process of a unit. This script plays the service manager, so that it
can run everywhere; tests/real/test_systemd.py uses a real systemd."""

import contextlib
import os
import re
import signal
import socket
import subprocess
import sys
import tempfile
from typing import Dict, Iterator, List

from harness import named_tests
from harness.checks import equal, wait_for
from harness.corral_server import CorralServer
from harness.notify_socket import Manager
from harness.processes import freeze, next_line
from harness.programs import CORRAL, CORRALD

UNIT = {'INVOCATION_ID': '1', 'MANAGERPID': str(os.getpid())}
# Reports each SIGTERM, and exits after 60 seconds without one.
# A signal handler would not run if the signal arrived just before a read.
COUNTER = '''import os, signal
names = {signal.SIGTERM: b"TERM\\n"}
signal.pthread_sigmask(signal.SIG_BLOCK, names)
print(os.getppid(), os.getpid(), flush=True)
while received := signal.sigtimedwait(names, 60):
    os.write(1, names[received.si_signo])'''


def log_of(config: str, is_journal: bool) -> List[str]:
    """Returns the output of a server that is stopped as soon as it serves."""
    ours, theirs = socket.socketpair()
    stream = os.fstat((theirs if is_journal else ours).fileno())
    lines = []
    with tempfile.TemporaryDirectory(prefix='corral-journal-') as place, ours:
        with open(place + '/zoo.cfg', 'w') as file:
            file.write('dataDir=%s/data\nclientPortAddress=127.0.0.1\n'
                       'clientPort=0\nadmin.enableServer=false\n'
                       'audit.enable=true\nforceSync=no\n%s' %
                       (place, config.replace('PLACE', place)))
        with theirs:
            server = subprocess.Popen(
                [CORRALD, file.name], stdout=theirs.fileno(),
                stderr=theirs.fileno(), env=dict(
                    os.environ,
                    JOURNAL_STREAM='%d:%d' % (stream.st_dev, stream.st_ino)))
        ours.settimeout(60)
        try:
            for line in ours.makefile():
                lines.append(line)
                if 'serving on' in line:
                    server.terminate()
        finally:
            server.kill()
            server.wait()
    return lines


def test_log_lines_carry_their_priority() -> None:
    priorities = {'error': '<3>', 'warn': '<4>', 'info': '<6>', 'debug': '<7>'}
    seen = set()
    # The second server logs an error, because it cannot open its audit log.
    for line in log_of('', True) + log_of('audit.file=PLACE/no/file', True):
        level = re.match(r'\S+ level=(\w+) ', line)
        if level:
            seen.add(level.group(1))
            assert line.startswith(priorities[level.group(1)] + 'ts='), line
        elif 'serving on' in line or 'operation=server' in line:
            seen.add('audit' if 'operation=' in line else 'serving')
            assert line.startswith('<6>'), line
    assert seen >= {'error', 'warn', 'info', 'audit', 'serving'}, seen


def test_redirected_log_has_no_priorities() -> None:
    lines = log_of('', False)
    assert lines and not [line for line in lines if line[0] == '<'], lines


@contextlib.contextmanager
def wrapped(server: CorralServer, wrapper: str, command: List[str],
            env: Dict[str, str]) -> Iterator['subprocess.Popen[bytes]']:
    with tempfile.TemporaryDirectory(prefix='corral-unit-') as place:
        words = ['guard', '--state', place + '/state'] \
            if wrapper == 'guard' else ['lock', '/lock']
        process = subprocess.Popen(
            ['sh', '-c', 'WATCHDOG_PID=$$ exec "$@"', 'sh',
             CORRAL, '--servers', server.hosts, *words, '--',
             *command], env={**os.environ, **env}, bufsize=0,
            stdin=subprocess.PIPE, stdout=subprocess.PIPE)
        try:
            yield process
        finally:
            process.communicate(timeout=60)


def line_of(process: 'subprocess.Popen[bytes]') -> str:
    return str(next_line(process, 'a line of the command').decode().strip())


def test_guard_forwards_notifications_with_its_own_pid() -> None:
    command = '''import os, socket, sys
assert "WATCHDOG_PID" not in os.environ and os.environ["WATCHDOG_USEC"]
out = socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM)
out.connect(os.environ["NOTIFY_SOCKET"].replace("@", "\\0"))
out.send(b"READY=1\\nMAINPID=%d\\nSTATUS=up" % os.getpid())
socket.send_fds(out, [b"FDSTORE=1"], [1])
for n in range(2000):
    out.send(b"STATUS=%d" % n)
sys.stdin.read()'''
    with CorralServer() as server, Manager(watchdog_us=10**7) as manager:
        manager.socket.setsockopt(socket.SOL_SOCKET, socket.SO_PASSCRED, 1)
        manager.socket.settimeout(60)
        with wrapped(server, 'guard', [sys.executable, '-c', command],
                     manager.env) as guard:
            expected = [b'READY=1\nSTATUS=up', b'FDSTORE=1',
                        *(b'STATUS=%d' % n for n in range(2000))]
            for message in expected:
                text, control, _, _ = manager.socket.recvmsg(4096, 256)
                parts = {kind: int.from_bytes(data[:4], sys.byteorder)
                         for _, kind, data in control}
                assert text == message, (text, message)
                assert parts[socket.SCM_CREDENTIALS] == guard.pid
                assert (socket.SCM_RIGHTS in parts) == (text == b'FDSTORE=1')
                if socket.SCM_RIGHTS in parts:
                    os.close(parts[socket.SCM_RIGHTS])
        assert guard.returncode == 0


def test_command_gets_one_sigterm_in_each_kill_mode() -> None:
    with CorralServer() as server:
        for wrapper in 'guard', 'lock':
            for whole_unit in True, False:
                with wrapped(server, wrapper, [sys.executable, '-c', COUNTER],
                             UNIT) as main:
                    keeper, command = map(int, line_of(main).split())
                    for pid in (keeper, command) if whole_unit else ():
                        os.kill(pid, signal.SIGTERM)
                    if whole_unit:  # Otherwise two signals could be merged.
                        assert line_of(main) == 'TERM'
                    main.terminate()
                    if not whole_unit:
                        assert line_of(main) == 'TERM'
                    # Real-time signals are read after SIGTERM, so a forwarded
                    # SIGTERM would be reported before this one is fatal.
                    main.send_signal(signal.SIGRTMIN)
                    main.wait(60)
                    rest, _ = main.communicate(timeout=60)
                    assert rest == b'', (wrapper, whole_unit, rest)


def deliver(pid: int, number: int) -> None:
    """Sends a signal, and waits until the process has read it."""
    def was_read() -> bool:
        with open('/proc/%d/status' % pid) as status:
            mask = status.read().split('ShdPnd:')[1].split()[0]
        return not int(mask, 16) >> (number - 1) & 1

    os.kill(pid, number)
    wait_for(was_read, 'signal %d to be read' % number)


def test_the_command_gets_only_one_sigterm_if_another_signal_is_pending(
) -> None:
    """The reaper process does not run until two requests to forward a signal
    and the SIGTERM that systemd sends to the reaper are all pending."""
    program = COUNTER.replace('{', '{signal.SIGRTMIN: b"RTMIN\\n", ')
    with CorralServer() as server:
        for wrapper in 'guard', 'lock':
            with wrapped(server, wrapper, [sys.executable, '-c', program],
                         UNIT) as main:
                reaper, command = map(int, line_of(main).split())
                freeze(reaper)
                try:
                    os.kill(reaper, signal.SIGTERM)
                    os.kill(command, signal.SIGTERM)
                    equal(line_of(main), 'TERM')
                    # The main process has passed on each signal by the time
                    # it reads the next one.
                    for number in (signal.SIGTERM, signal.SIGRTMIN,
                                   signal.SIGWINCH):
                        deliver(main.pid, number)
                finally:
                    os.kill(reaper, signal.SIGCONT)
                equal(line_of(main), 'RTMIN')
                main.send_signal(signal.SIGRTMIN + 1)  # This signal is fatal.
                main.wait(60)
                equal(main.communicate(timeout=60)[0], b'')


def test_wrappers_propagate_death_by_sigterm_inside_a_unit() -> None:
    """systemd counts exit status 143 as a failure, and SIGTERM as a stop."""
    with CorralServer() as server:
        for wrapper in 'guard', 'lock':
            for script, in_unit, status in (('kill $$', True, -signal.SIGTERM),
                                            ('exit 143', True, 143),
                                            ('kill $$', False, 143)):
                env = UNIT if in_unit else {'MANAGERPID': '0'}
                with wrapped(server, wrapper, ['sh', '-c', script],
                             env) as main:
                    assert main.wait(60) == status, (wrapper, script, env)
            script = 'trap "exit 143" TERM; echo; while sleep 0.1; do :; done'
            with wrapped(server, wrapper, ['bash', '-c', script],
                         UNIT) as main:
                line_of(main)
                main.terminate()
                assert main.wait(60) == -signal.SIGTERM, wrapper


if __name__ == '__main__':
    named_tests.main(globals())
