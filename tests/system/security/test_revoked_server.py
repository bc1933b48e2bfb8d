#!/usr/bin/env python3
"""Tests how clients find and reload their list of revoked keys. For each kind
of client and each way of naming a server, see test_connection_kinds.py."""

import contextlib
import ctypes
import os
import shutil
import tempfile
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Iterator

from harness import libcorral, named_tests
from harness.checks import equal, wait_for
from harness.corral_cli import Cli, Follower
from harness.corral_server import CorralServer
from harness.processes import capture
from harness.programs import CORRAL, CORRAL_BENCH
from harness.server_process import free_port
from harness.wiretap import Wiretap

AUTH = 'digest:ops:long-password'

tap: Wiretap = named_tests.UNSET
top = admin = ''


def cert(*words: str) -> None:
    Cli('')('cert', *words, '--dir', top + '/certs')


def case_fixture() -> Iterator[None]:
    global tap, top, admin
    with tempfile.TemporaryDirectory() as top:
        admin = top + '/certs/clients/admin'
        cert('init')
        cert('server', 'localhost', '127.0.0.1')
        shutil.copytree(top + '/certs/servers/localhost', top + '/tls')
        with CorralServer('tlsDir=%s/tls\nclient.portUnification=true\n'
                          'admin.enableServer=false\n' % top) as server:
            with contextlib.closing(Wiretap(server.address)) as tap:
                yield
                assert b'long-password' not in tap.seen


def test_each_tls_option_refuses_the_server() -> None:
    cert('revoke', 'localhost')
    tls = ['--tls-dir', admin]
    corral = [CORRAL, '-s', tap.hosts, '--auth', AUTH]
    commands = [
        [*corral, *tls, '--tls-any-name', 'whoami'],
        [*corral, '--tls-ca', admin + '/ca.crt', 'whoami'],
        [*corral, *tls, '--tls-ca', top + '/tls/ca.crt', 'whoami'],
        [*corral, *tls, 'status'],
        [*corral, *tls, '4lw', 'srvr'],
        [CORRAL_BENCH, '-s', tap.hosts, *tls, '-c', '1', '-n', '1', 'get']]
    # Some programs keep trying until their timeout.
    with ThreadPoolExecutor(6) as pool:
        for done in pool.map(lambda words: capture(words, merge=True),
                             commands):
            assert done.returncode != 0, done
            assert 'certificate revoked' in done.stdout, done
    Cli(tap.hosts)(*tls, '--tls-insecure', 'whoami')


def test_an_invalid_list_is_not_ignored() -> None:
    cert('revoke', 'localhost')
    file = Path(admin, 'revoked.txt')
    words = '--tls-dir', admin, '--auth', AUTH, 'whoami'
    file.write_text(''.join('x' + line for line in
                            file.read_text().splitlines(True)))
    assert b'revoked.txt' in Cli(tap.hosts).result(*words)[2]
    Cli(tap.hosts)(*words, status=2)
    file.unlink()
    file.mkdir()  # Even root cannot read a directory.
    Cli(tap.hosts)(*words, status=2)


def test_the_library_refuses_the_server() -> None:
    files = [ctypes.create_string_buffer((admin + name).encode())
             for name in ('/ca.crt', '/tls.crt', '/tls.key')]
    options = (libcorral.Handle * 11)(*map(ctypes.addressof, files))
    with libcorral.Client(tap.hosts, 'ops:long-password', tls=1,
                          tls_ca_to_helper=options) as client:
        cert('revoke', 'localhost')
        tap.cut()
        wait_for(
            lambda: libcorral.call('connect_wait', client.handle, 100) != 0
            and 'revoked' in libcorral.reason(), 'the refusal')


def test_a_running_proxy_keeps_the_key_revoked() -> None:
    address = '127.0.0.1:%d' % free_port()
    proxy = Follower(Cli(tap.hosts), 'proxy', '--listen', address, '--user',
                     str(os.getuid()), '--tls-dir', admin, '--auth', AUTH)
    application, file = Cli(address), Path(admin, 'revoked.txt')
    application('-t', '30s', 'whoami')
    # Neither an unusable certificate nor a missing list restores the access.
    Path(admin, 'tls.key').write_text('invalid')
    cert('revoke', 'localhost')
    text = file.read_text()
    for _ in range(2):
        equal(application.result('-t', '1s', 'whoami')[0], 7)
        file.unlink(missing_ok=True)
    file.write_text('#' + text)
    application('-t', '30s', 'whoami')
    assert 'certificate revoked' in proxy.end()[2]


if __name__ == '__main__':
    named_tests.main(globals())
