#!/usr/bin/env python3
"""A command that cannot write its output fails, and loses nothing."""

import os
import resource
import signal
import subprocess
from typing import Any, Iterator

from harness import named_tests
from harness.checks import equal, wait_for
from harness.corral_cli import Cli
from harness.corral_server import CorralServer

cli: Cli = named_tests.UNSET


def case_fixture() -> Iterator[None]:
    global cli
    with CorralServer() as server:
        os.chdir(server.directory)
        cli = Cli(server.hosts)
        yield


def start_on_full_disk(*words: str) -> Any:
    with open('/dev/full', 'wb') as full:
        return cli.start(*words, stdin=subprocess.PIPE, stdout=full,
                         stderr=subprocess.PIPE)


def expect_write_error(process: Any, stdin: bytes = b'') -> bytes:
    errors: bytes = process.communicate(stdin, timeout=30)[1]
    equal(process.returncode, 1)
    equal(errors.count(b'cannot write to standard output'), 1)
    return errors


def test_an_item_that_cannot_be_written_stays_in_the_queue() -> None:
    """From the size of its buffer, stdio writes without buffering."""
    for size in 1000, 4096, 5000, 100000:
        path = '/jobs%d' % size
        cli('queue', 'put', path, 'x' * size)
        for options in (), ('--json',):
            expect_write_error(
                start_on_full_disk(*options, 'queue', 'take', path))
            equal(cli('queue', 'count', path), '1\n')


def test_repeated_takes_do_not_fill_a_pipe() -> None:
    take = 'queue', 'take', '--wait', '0', '/jobs'
    for item in 'abc':
        cli('queue', 'put', '/jobs', item)
    status, out, errors = cli.result(*take, '--repeat')
    equal((status, out, b'-- COMMAND' in errors), (2, b'', True))
    equal(cli(*take), 'a')
    equal(cli(*take, '--repeat', '--', 'cat', status=121), 'bc')


def test_a_subscriber_gets_no_cursor_after_a_lost_change() -> None:
    def limit_file_size() -> None:
        signal.signal(signal.SIGXFSZ, signal.SIG_IGN)
        resource.setrlimit(resource.RLIMIT_FSIZE, (0, 0))

    cli('create', '/app')
    start = hex(cli.json('stat', '/app')[0]['stat']['czxid'])
    cli('set', '/app', 'x' * 100000)
    for options in ('--once',), ('--json',):
        with open('changes', 'wb') as file:
            process = cli.start('subscribe', '--from', start, *options, '/app',
                                stdout=file, stderr=subprocess.PIPE,
                                preexec_fn=limit_file_size)
        assert b'to resume' not in expect_write_error(process)


def test_a_command_that_reports_events_exits_after_a_write_error() -> None:
    cli('create', '/app')
    watch = start_on_full_disk('watch', '/app')
    wait_for(lambda: cli('set', '/app', 'x') or watch.poll() is not None,
             'the exit of the watch')
    expect_write_error(watch)
    for line in ('--json member watch /group', 'member join /group one',
                 'lock /lock', 'elect /leader', 'partition /parts 2',
                 'get -w /app'):
        expect_write_error(start_on_full_disk(*line.split()))


def test_a_script_stops_at_the_command_whose_output_was_lost() -> None:
    cli('create', '/app', 'only copy')
    expect_write_error(start_on_full_disk(), b'get /app\ndelete /app\n')
    equal(cli('get', '/app'), 'only copy')


if __name__ == '__main__':
    named_tests.main(globals())
