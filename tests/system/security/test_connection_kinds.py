#!/usr/bin/env python3
"""Runs each kind of client connection with each way of naming a server. No
connection may expose its password, and each must refuse a revoked server."""

import contextlib
import ctypes
import os
import re
import shutil
import tempfile
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Any, Callable, Dict, Iterator, List, NamedTuple, Set

from harness import libcorral, named_tests
from harness.checks import wait_for
from harness.corral_cli import Cli, Follower
from harness.corral_server import CorralServer
from harness.ensemble import Ensemble, NamedPorts, Ports
from harness.processes import capture
from harness.programs import CORRAL, CORRALD
from harness.server_process import listens
from harness.tls_dir import Certificates
from harness.wiretap import Wiretap

LOGIN = 'ops:long-password'
SPELLINGS = {
    'host name': 'localhost:{four}',
    'address': '127.0.0.1:{four}',
    'IPv6': '[::1]:{six}',
    'list': 'localhost:{four},127.0.0.1:{four}',
    'chroot': '127.0.0.1:{four}/app',
}

top = ''
certs: Certificates = named_tests.UNSET
server: CorralServer = named_tests.UNSET


def case_fixture() -> Iterator[None]:
    global top, certs, server
    with tempfile.TemporaryDirectory() as top:
        certs = Certificates(top + '/certs')
        certs.cert('server', 'local')
        # This server keeps running after its key is revoked.
        shutil.copytree(certs.server, top + '/tls')
        Path(top, 'config').write_text(
            'servers = corral.example\ntls-dir = %s\n' % certs.client('alice'))
        with CorralServer(
                'tlsDir=%s/tls\nclient.portUnification=true\n'
                'admin.serverAddress=127.0.0.1\nadmin.serverPort=0\n'
                'maxClientCnxns=0\n' % top) as server:
            certs.corral(server.hosts, 'admin', 'create', '/app')
            yield


class Cell:
    """One connection attempt, whose wiretaps lead to one of the server's
    ports. If has_tls is false, only the configuration file asks for TLS."""

    def __init__(self, stack: contextlib.ExitStack, port: int, spelling: str,
                 has_tls: bool, succeeds: bool) -> None:
        second = '::1' if '[' in spelling else '127.0.0.1'
        self.taps = [stack.enter_context(contextlib.closing(
            Wiretap(('127.0.0.1', port), (host, 0))))
            for host in ('127.0.0.1', second)]
        self.hosts = spelling.format(four=self.taps[0].address[1],
                                     six=self.taps[1].address[1])
        self.ports = stack.enter_context(contextlib.closing(Ports()))
        self.directory = tempfile.mkdtemp(dir=top)
        self.tls = ['--tls-dir', certs.client('alice')] if has_tls else []
        self.cli = Cli(self.hosts, CORRAL_CONFIG=top + '/config',
                       CORRAL_AUTH='digest:' + LOGIN)
        self.passwords = [LOGIN.partition(':')[2]]
        # Some clients keep trying after a refusal, until their timeout.
        self.timeout = '30s' if succeeds else '1s'

    def run(self, *words: str) -> str:
        return str(capture(words, merge=True, env=self.cli.env).stdout)


def command(cell: Cell) -> str:
    return cell.run(CORRAL, *cell.tls, 'whoami')


def operator_command(cell: Cell) -> str:
    """Queries the observers in the membership of a local server. They belong
    to another ensemble, which denies the request."""
    with NamedPorts(servers=1, config='standaloneEnabled=false\n'
                    'tlsDir=%s/servers/local\n' % certs.directory) as ensemble:
        local, socket = ensemble.servers[0], cell.directory + '/socket'
        local.config += 'operatorSocket=%s\n' % socket
        for number, address in enumerate(cell.hosts.split(','), 2):
            local.config += 'server.%d=127.0.0.1:%d:%d:observer;%s\n' % (
                number, cell.ports.take(), cell.ports.take(), address)
        local.start()
        cell.cli('--socket', socket, '-t', '30s', 'sync', '/')
        cell.passwords.append(local.operator_login().partition(':')[2])
        return cell.run(CORRAL, '--socket', socket, '-t', cell.timeout,
                        'sessions')


def join(cell: Cell) -> str:
    return cell.run(CORRALD, '--join', cell.hosts, *cell.tls, '-d',
                    cell.directory)


def migration_command(cell: Cell) -> str:
    return cell.run(CORRAL, *cell.tls, 'migrate', 'abort', cell.hosts)


def migration_link(cell: Cell) -> str:
    """Lets the client port stand in for ZooKeeper. The link completes the TLS
    handshake, and then fails to authenticate."""
    file = Path(cell.directory, 'password')
    file.write_text(LOGIN)
    lines = ''.join('migrateFrom.server.%d=%s:%d\n' % (number, address, number)
                    for number, address in enumerate(cell.hosts.split(','), 1))
    with Ensemble(servers=1, config=lines + (
            'migrateFrom.passwordFile=%s\ntlsDir=%s/servers/local\n'
            'admin.serverAddress=127.0.0.1\nadmin.serverPort=0\n'
            % (file, certs.directory))) as ensemble:
        local = ensemble.servers[0].start()
        return str(local.wait_until(
            lambda: re.search('migrate_looking.*\n', local.log_text()),
            'the first attempt', 30)[0])


def proxy(cell: Cell) -> str:
    address = '127.0.0.1', cell.ports.take()
    running = Follower(cell.cli, *cell.tls, 'proxy', '--listen',
                       '%s:%d' % address, '--user', str(os.getuid()))
    wait_for(lambda: running.process.poll() is not None or listens(address),
             'the proxy')
    out = b'' if running.process.poll() is not None else \
        Cli('%s:%d' % address).result('-t', cell.timeout, 'whoami')[1]
    return str(out.decode() + running.end()[2])


def guard(cell: Cell) -> str:
    return cell.run(CORRAL, *cell.tls, 'guard', '--state',
                    cell.directory + '/state', '--', CORRAL, '-t',
                    cell.timeout, 'whoami')


def library(cell: Cell) -> str:
    files = [ctypes.create_string_buffer((cell.tls[1] + name).encode())
             for name in ('/ca.crt', '/tls.crt', '/tls.key')]
    try:
        with libcorral.Client(
                cell.hosts, LOGIN, int(cell.timeout[:-1]) * 1000, tls=1,
                tls_ca_to_helper=(libcorral.Handle * 11)(
                    *map(ctypes.addressof, files))):
            return 'authenticated'
    except libcorral.Failed as error:
        return str(error)


class Kind(NamedTuple):
    connect: Callable[[Cell], str]  # returns the output
    success: str  # a pattern that shows that the connection was established
    reads_file: bool = True  # whether corral's configuration file matters
    lacks: Set[str] = set()  # the spellings that this kind does not accept
    uses_http: bool = False

    def port(self) -> int:
        return server.http_port() if self.uses_http else server.port


KINDS = [
    Kind(command, 'digest:ops'),
    Kind(operator_command, 'permission denied', False, {'chroot'}),
    Kind(join, 'does not accept you as an admin', True, {'chroot'}),
    Kind(migration_command, 'Not authorized', True, {'chroot'},
         uses_http=True),
    Kind(migration_link, 'ZooKeeper closed the connection', False, {'chroot'}),
    Kind(proxy, 'digest:ops', True, {'chroot'}),
    Kind(guard, 'digest:ops'),
    Kind(library, 'authenticated', False),
]


def check_table(kinds: List[Kind], has_tls: bool, refusal: str = '') -> None:
    def check(kind: Kind, spelling: str) -> None:
        with contextlib.ExitStack() as stack:
            cell = Cell(stack, kind.port(), SPELLINGS[spelling], has_tls,
                        not refusal)
            output = kind.connect(cell)
        seen = b''.join(tap.seen for tap in cell.taps)
        assert not any(word.encode() in seen for word in cell.passwords), \
            'the password was sent unencrypted'
        assert re.search(refusal or kind.success, output), output
        assert not (refusal and re.search(kind.success, output)), output
        assert seen or not has_tls, 'the connection bypassed the wiretap'

    spellings = [name for name in SPELLINGS if name != 'IPv6' or has_ipv6()]
    # Run the cells concurrently, because some wait for a timeout.
    with ThreadPoolExecutor(8) as pool:
        cells: Dict[Any, Any] = {
            (kind.connect.__name__, spelling):
            pool.submit(check, kind, spelling)
            for kind in kinds for spelling in spellings
            if spelling not in kind.lacks}
    failures = ['%s: %r' % (name, cell.exception())
                for name, cell in cells.items() if cell.exception()]
    assert not failures, '\n'.join(failures)


def has_ipv6() -> bool:
    try:
        Wiretap(server.address, ('::1', 0)).close()
        return True
    except OSError:
        return False


def test_tls_hides_the_password() -> None:
    check_table(KINDS, True)


def test_the_password_is_withheld_if_the_file_does_not_apply() -> None:
    check_table([kind for kind in KINDS if kind.reads_file], False,
                'cannot send a password unencrypted')


def test_the_wiretap_detects_a_plaintext_password() -> None:
    for kind in KINDS:
        if kind.reads_file:
            with contextlib.ExitStack() as stack:
                cell = Cell(stack, kind.port(), SPELLINGS['address'], False,
                            True)
                cell.cli.env['CORRAL_TLS'] = 'off'
                output = kind.connect(cell)
            assert LOGIN.encode() in cell.taps[0].seen, (kind, output)


def test_a_revoked_server_is_refused() -> None:
    certs.cert('revoke', '127.0.0.1')
    check_table(KINDS, True, 'certificate revoked')


if __name__ == '__main__':
    named_tests.main(globals())
