#!/usr/bin/env python3
"""Runs the shell patterns of docs/develop/recipes.md."""

import contextlib
import os
import signal
import subprocess
from pathlib import Path
from typing import Any, Iterator

from harness import SOURCE, named_tests
from harness.checks import equal, wait_for
from harness.corral_cli import Cli
from harness.corral_server import CorralServer
from harness.programs import BUILD
from harness.proxy import Proxy

CONFIG = 'tickTime=200\nmaxSessionTimeout=3000\n4lw.commands.whitelist=*\n'


def install_job(server: CorralServer, name: str) -> Path:
    """Creates a program that logs each call. Returns the path of the log."""
    job, log = Path(server.directory, name), Path(server.directory, 'calls')
    job.write_text('#!/bin/sh\necho "ran $*" >>calls\n')
    job.chmod(0o755)
    log.touch()
    return log


@contextlib.contextmanager
def running(heading: str, directory: str, hosts: str) -> Iterator[Any]:
    page = Path(SOURCE, 'docs/develop/recipes.md').read_text()
    script = page.split('### ' + heading)[1].split('```')[1][len('sh'):]
    # A fixed date keeps the test independent of midnight.
    with subprocess.Popen(
            ['sh', '-c', 'date() { command date -d @0 "$@"; }' + script],
            cwd=directory, start_new_session=True, stderr=subprocess.DEVNULL,
            env=dict(os.environ, CORRAL_SERVERS=hosts,
                     PATH=BUILD + ':' + os.environ['PATH'])) as shell:
        try:
            yield shell
        finally:
            if shell.poll() is None:
                os.killpg(shell.pid, signal.SIGKILL)


def test_a_cron_job_runs_once() -> None:
    with CorralServer() as server, contextlib.ExitStack() as stack:
        log = install_job(server, 'report')
        shells = [stack.enter_context(running(
            'Running a cron job', server.directory, server.hosts))
            for _ in range(5)]
        equal([shell.wait(60) for shell in shells].count(0), 1)
        equal(log.read_text(), 'ran \n')


def test_a_command_runs_for_each_value_across_an_expiration() -> None:
    def expect(*values: str) -> None:
        wait_for(lambda: log.read_text().split()[1::2] == list(values),
                 'calls with %s' % (values,))

    with CorralServer(CONFIG) as server, \
            contextlib.closing(Proxy(server.address)) as proxy:
        log, cli = install_job(server, 'reload'), Cli(server.hosts)
        cli('create', '-p', '/app/color', 'red')
        with running('Running a command whenever', server.directory,
                     proxy.hosts):
            expect('red')
            proxy.refuse()
            wait_for(lambda: server.metrics()['zk_global_sessions'] == '0',
                     'the session to expire')
            cli('set', '/app/color', 'green')
            proxy.allow()
            expect('red', 'green')
            cli('set', '/app/color', 'blue')
            expect('red', 'green', 'blue')


if __name__ == '__main__':
    named_tests.main(globals())
