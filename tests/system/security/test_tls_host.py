#!/usr/bin/env python3
"""Checks that a program can call exit() and fork() while libcorral's threads
are using OpenSSL."""

import functools
import os
import re
import subprocess
import tempfile

from harness import dropin, named_tests
from harness.certificates import Authority
from harness.corral_cli import Cli
from harness.corral_server import CorralServer
from harness.ensemble import Ports
from harness.processes import capture
from harness.programs import LIBRARIES, uses_asan

SCRATCH = tempfile.TemporaryDirectory(prefix='tls-host-')


@functools.lru_cache
def program() -> str:
    path = os.path.join(SCRATCH.name, 'tls-host')
    subprocess.run(
        [dropin.compiler(), '-o', path, '-pthread', *dropin.sanitized(), '-I',
         os.path.dirname(dropin.COMPAT),
         os.path.join(dropin.CLIENT, 'tls_host.c'),
         os.path.join(LIBRARIES, 'libcorral.so.1'), '-lssl', '-lcrypto',
         '-Wl,-rpath,' + LIBRARIES, *os.environ.get('LDFLAGS', '').split()],
        check=True, timeout=120)
    libraries = subprocess.check_output(['ldd', path], text=True, timeout=60)
    assert len(set(re.findall(r'libssl\.so\.\d+', libraries))) == 1, libraries
    return path


def run(*scenario: str, times: int = 1) -> None:
    """Fails if the program fails or leaves its ephemeral znode behind."""
    authority, ports = Authority(SCRATCH.name), Ports()
    port = ports.take()
    certificate = authority.issue('client')
    # The scenarios exit without freeing everything, even in signal handlers.
    env = dict(os.environ, LSAN_OPTIONS='detect_leaks=0')
    env['TSAN_OPTIONS'] = env.get('TSAN_OPTIONS', '') + \
        ' report_signal_unsafe=0'
    with CorralServer({
            'forceSync': 'no', 'maxClientCnxns': 0,
            'maxSessionTimeout': 600000, 'secureClientPort': port,
            'secureClientPortAddress': '127.0.0.1',
            'ssl.keyStore.location': authority.issue('server'),
            'ssl.trustStore.location': authority.file}) as server:
        for _ in range(times):
            capture([program(), '127.0.0.1:%d' % port, authority.file,
                     certificate, *scenario], status=0, timeout=300, env=env)
        assert 'held' not in Cli(server.hosts)('ls', '/')
    ports.close()


def test_an_atexit_handler_can_open_a_tls_connection() -> None:
    run('connect-at-exit')


def test_handshake_during_openssl_cleanup_is_safe() -> None:
    run('connecting-at-cleanup', times=5)


def test_session_is_closed_after_the_cleanup_of_openssl() -> None:
    run('holding-at-cleanup')


def test_a_signal_handler_can_call_exit_while_openssl_is_in_use() -> None:
    run('exit-on-signal')


def test_a_signal_handler_can_call_fork_while_openssl_is_in_use() -> None:
    run('fork-on-signal')


def test_child_of_an_idle_process_can_connect() -> None:
    run('fork-after-use')


def test_child_process_can_connect() -> None:
    """Without protection, about 1 child in 100 inherits a held lock."""
    if uses_asan(program()):
        raise named_tests.Skip("a child can inherit a held lock of the "
                               "sanitizer's allocator, and hang in malloc()")
    run('fork', '200')


if __name__ == '__main__':
    named_tests.main(globals())
