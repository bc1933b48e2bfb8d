#!/usr/bin/env python3
"""Runs the example of each client library in docs/develop/other-clients.md.

    LONG=yes test_client_examples.py [NAME...]

Downloads the libraries. The exit status is 77 without LONG."""

import re
import shutil
import sys
import tempfile
from pathlib import Path
from typing import Iterator, Sequence

from harness import SOURCE, apache_server, jvm, named_tests
from harness.busy_writers import GO_CLIENT, NODE_CLIENT
from harness.checks import equal
from harness.corral_server import CorralServer
from harness.java_clients import current_curator
from harness.processes import capture

RUST_CLIENT = 'zookeeper-client@=0.11.2'
PAGE = Path(SOURCE, 'docs', 'develop', 'other-clients.md')
ADDRESS = '127.0.0.1:2181'


def run_example(heading: str, file: str, command: Sequence[str],
                *setup: str) -> str:
    """Runs the setup commands in an empty directory, saves the section's
    example there, and returns the output of the command."""
    if not shutil.which(command[0]):
        raise named_tests.Skip(command[0] + ' is not installed')
    source, = re.findall(r'^## %s\n.*?```\w+\n(.*?)```' % re.escape(heading),
                         PAGE.read_text(), re.M | re.S)
    assert ADDRESS in source, source
    with tempfile.TemporaryDirectory(prefix='example-') as directory, \
            CorralServer() as server:
        for line in setup:
            capture(line.split(), 0, timeout=600, cwd=directory)
        Path(directory, file).write_text(source.replace(ADDRESS, server.hosts))
        return capture(command, 0, timeout=600, cwd=directory).stdout


def test_python() -> None:
    equal(run_example('Python', 'main.py', [sys.executable, 'main.py']),
          'lock acquired\n')


def test_java() -> None:
    apache_server.require()
    jars = ':'.join('/usr/share/java/%s.jar' % name for name in
                    re.findall(r'\$J/([\w-]+)\.jar', PAGE.read_text()))
    equal(run_example('Java', 'Greeting.java',
                      [*jvm.command(), '-cp', jars, 'Greeting.java']),
          'hello\n')


def test_curator() -> None:
    output = run_example('Apache Curator', 'Report.java', [
        *jvm.command(), '-cp', current_curator(), 'Report.java'])
    assert 'lock acquired' in output.splitlines(), output


def test_go() -> None:
    equal(run_example('Go', 'main.go', ['go', 'run', 'main.go'],
                      'go mod init example', 'go get ' + GO_CLIENT),
          'lock acquired\n')


def test_nodejs() -> None:
    equal(run_example('Node.js', 'main.cjs', ['node', 'main.cjs'],
                      'npm install --prefix . ' + NODE_CLIENT),
          "[ 'zookeeper' ]\n")


def test_rust() -> None:
    equal(run_example('Rust', 'src/main.rs', ['cargo', 'run'],
                      'cargo init --name example --vcs none',
                      'cargo add %s -F tokio' % RUST_CLIENT,
                      'cargo add tokio -F macros,rt-multi-thread'),
          'hello\n')


def script_fixture() -> Iterator[None]:
    named_tests.require_long()
    yield


if __name__ == '__main__':
    named_tests.main(globals())
