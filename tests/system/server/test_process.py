#!/usr/bin/env python3
"""Tests how corrald behaves as a process: its log file, its handling of
signals, and the child processes that it inherits."""

import os
import signal
import subprocess
import time
from pathlib import Path
from typing import Iterator

from harness import named_tests
from harness.checks import wait_for
from harness.corral_server import CorralServer


def leave_children() -> None:
    """Forks two children of the process that will become corrald. One exits
    immediately and the other later."""
    for seconds in (0, 0.5):
        if os.fork() == 0:
            time.sleep(seconds)
            os._exit(0)


LOG = 'moved.log'
server: CorralServer = named_tests.UNSET


def case_fixture() -> Iterator[None]:
    global server
    server = CorralServer(args=['--log-file', LOG], preexec=leave_children)
    with server:
        yield


def log_of(name: str = LOG) -> str:
    try:
        return Path(server.directory, name).read_text()
    except FileNotFoundError:
        return ''


def test_first_log_line_has_the_version_config_and_data_dir() -> None:
    first = log_of().splitlines()[0]
    for word in ('event=starting version=', 'config=%s/zoo.cfg ' %
                 server.directory, 'data_dir=%s ' % server.data_dir):
        assert word in first, first
    assert server.log_text() == '', 'a line went past the log file'


def test_inherited_child_processes_are_reaped() -> None:
    children = '/proc/%d/task/%d/children' % (server.pid, server.pid)

    def none_left() -> bool:
        return Path(children).read_text() == ''

    wait_for(none_left, 'the dead children to go')


def test_sighup_reopens_the_log_file() -> None:
    path = os.path.join(server.directory, LOG)
    os.rename(path, path + '.1')
    os.kill(server.pid, signal.SIGHUP)
    wait_for(lambda: 'event=reloaded' in log_of(), 'a line in the new log')
    assert 'event=serving' in log_of(LOG + '.1')


def test_failure_to_reopen_the_log_is_not_logged_as_a_reload() -> None:
    path = os.path.join(server.directory, LOG)
    before = log_of().count('event=reloaded')
    os.rename(path, path + '.2')
    os.mkdir(path)
    os.kill(server.pid, signal.SIGHUP)
    wait_for(lambda: 'event=log_not_reopened' in log_of(LOG + '.2'),
             'the reason in the old log')
    os.rmdir(path)
    os.kill(server.pid, signal.SIGHUP)
    wait_for(lambda: 'event=reloaded' in log_of(), 'a line in the new log')
    assert log_of(LOG + '.2').count('event=reloaded') == before


def test_unused_signals_do_not_stop_the_server() -> None:
    for number in (signal.SIGUSR1, signal.SIGUSR2, signal.SIGQUIT,
                   signal.SIGPIPE, signal.SIGXFSZ, signal.SIGCHLD):
        os.kill(server.pid, number)
    for number in (signal.SIGUSR1, signal.SIGUSR2, signal.SIGQUIT):
        line = 'event=signal_ignored signal=%d\n' % number
        wait_for(lambda line=line: line in log_of(), line)
    assert 'Mode: standalone' in server.word('srvr')


def test_shutdown_is_logged() -> None:
    assert server.stop() == 0
    assert log_of().endswith('event=stopped reason=signal\n'), log_of()


def test_failed_startup_refers_to_the_log_file() -> None:
    server.stop()
    server.args = ['--log-file', LOG, '--data-dir', '/dev/null/data']
    server.start(wait=False)
    assert server.wait_exit() == 1
    assert server.log_text() == \
        'corrald: see the end of %s for details\n' % LOG
    assert 'event=start_failed' in log_of().splitlines()[-1]


def test_server_runs_and_stops_while_its_output_is_blocked() -> None:
    server.stop()
    server.args = []
    reader, writer = os.pipe()
    os.set_blocking(writer, False)
    try:
        while os.write(writer, bytes(4096)):
            pass
    except BlockingIOError:
        os.set_blocking(writer, True)
    with subprocess.Popen(server.command(), stdout=writer,
                          stderr=writer) as process:
        try:
            wait_for(serves, 'an answer')
            process.terminate()
            assert process.wait(20) == 0
        finally:
            process.kill()
    os.close(reader)
    os.close(writer)


def serves() -> bool:
    try:
        return 'Mode: standalone' in server.word('srvr')
    except ConnectionRefusedError:
        return False


if __name__ == '__main__':
    named_tests.main(globals())
