#!/usr/bin/env python3
"""Runs kazoo's tests from test_suites.py, and the programs for Apache's C
client from test_dropin.py, through corral proxy. The results must be the same
as without the proxy. The exit status is 77 without LONG.

None of kazoo's tests is excluded, because they simulate disconnections inside
the client. The C programs break the connection between the client and the
proxy, and read the configuration of a standalone server, which contains no
client addresses. EXCLUDED lists the remaining exceptions."""

import os
import re
import sys
from typing import Any, Callable, Iterator, List

from harness import apache_server, dropin, named_tests
from harness.checks import equal
from harness.client_suites import KAZOO, OURS, with_path
from harness.corral_server import CorralServer
from harness.dropin_programs import EVERY, cli_session, load_gen, need_debians
from harness.guard_support import CorralProxy
from harness.processes import capture

HERE = os.path.dirname(os.path.abspath(__file__))
# The parts of every_function.c that cannot run through the proxy.
EXCLUDED = {
    'ensemble': 'expects a disconnection when its server is killed, and '
                "identifies that server by the connection's address",
}


def test_kazoo_recipe_tests_pass() -> None:
    env = with_path(OURS)
    env.update(ZOOKEEPER_VERSION='3.8.0',
               ZOOKEEPER_CLASSPATH=apache_server.class_path(),
               # test_suites.py may be using the default ports.
               ZOOKEEPER_PORT_OFFSET='21000',
               PYTHONPATH='%s:%s' % (HERE, os.path.dirname(HERE)))
    output = capture([
        sys.executable, '-m', 'pytest', '-q', '-p', 'no:cacheprovider', '-p',
        'kazoo_proxy_plugin', '--pyargs',
        *('kazoo.tests.test_' + name for name in KAZOO)],
        0, env=env, timeout=3600).stdout
    print(output.splitlines()[-1])


def compare(run: Callable[[Any], List[str]]) -> List[str]:
    """Runs a program without and with the proxy, and returns its output."""
    with CorralServer() as server:
        expected = run(server)
    with CorralServer() as server, CorralProxy(server.hosts) as proxy:
        equal(run(proxy), expected)
        assert proxy.metrics()['handshakes_total'] > 0
    print('%d lines are identical' % len(expected))
    return expected


def compare_program(sources: List[str], library: str,
                    parts: List[str]) -> None:
    dropin.need(dropin.APACHE_HEADERS + '/zookeeper/zookeeper.h')
    with dropin.Program(sources, dropin.APACHE_HEADERS, library) as program:
        lines = compare(lambda server: dropin.transcript(
            program.path, 'apache', server, parts))
    equal(lines[-1], 'exit status 0')


def test_every_function_of_the_threaded_c_client() -> None:
    with open(os.path.join(dropin.CLIENT, 'every_function.c')) as source:
        parts = set(re.findall(r'\{"(\w+)", every_\w+,', source.read()))
    assert parts > set(EXCLUDED), parts
    compare_program(EVERY, 'mt', sorted(parts - set(EXCLUDED)))


def test_every_function_of_the_single_threaded_c_client() -> None:
    compare_program(['every_st.c'], 'st', [])


def test_cli_mt() -> None:
    need_debians('cli_mt')
    compare(lambda server: cli_session('apache', server))


def test_load_gen() -> None:
    need_debians('load_gen')
    lines = compare(lambda server: load_gen(
        'apache', server, '/load', '100', cycles=3))
    assert len(lines) > 12, lines


def script_fixture() -> Iterator[None]:
    named_tests.require_long()
    yield


if __name__ == '__main__':
    named_tests.main(globals())
