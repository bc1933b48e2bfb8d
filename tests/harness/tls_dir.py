"""Certificate directories, and ensembles that are secured with tlsDir."""

import http.client
import os
import socket
import ssl
import tempfile
import time
from typing import Any, Iterator, Optional, Tuple

from harness import named_tests
from harness.checks import wait_for
from harness.ensemble import Ensemble, Member, NamedPorts
from harness.processes import capture
from harness.programs import CORRAL

NAME = 'corral.example'  # a further name in the server's certificate


class Certificates:
    """The output of corral cert: a CA, a server certificate for 127.0.0.1,
    and the client certificates of admin and alice."""

    def __init__(self, directory: str) -> None:
        self.directory = directory
        self.cert('init')
        self.cert('server', '127.0.0.1', NAME)
        self.cert('client', 'alice')
        self.server = os.path.join(directory, 'servers', '127.0.0.1')
        self.config = 'tlsDir=%s\n' % self.server

    def cert(self, *words: str) -> None:
        capture([CORRAL, 'cert', *words, '--dir', self.directory], 0)

    def client(self, name: str) -> str:
        return os.path.join(self.directory, 'clients', name)

    def context(self, directory: Optional[str]) -> ssl.SSLContext:
        """Returns a context that presents the directory's certificate."""
        context = ssl.create_default_context(cafile=self.server + '/ca.crt')
        if directory is not None:
            context.load_cert_chain(directory + '/tls.crt',
                                    directory + '/tls.key')
        return context

    def corral(self, hosts: str, user: str, *words: str,
               status: int = 0) -> str:
        return capture([CORRAL, '-s', hosts, '--tls-dir', self.client(user),
                        *words], status, merge=True).stdout


@named_tests.shared
def certificates() -> Iterator[Certificates]:
    with tempfile.TemporaryDirectory() as place:
        yield Certificates(os.path.join(place, 'certs'))


def request(port: int, path: str, context: Optional[ssl.SSLContext] = None,
            method: str = 'GET', **options: Any) -> Tuple[int, str]:
    """Sends an HTTP request, with TLS if there is a context."""
    connection = http.client.HTTPConnection('127.0.0.1', port, 20) \
        if context is None else http.client.HTTPSConnection(
            '127.0.0.1', port, timeout=20, context=context)
    try:
        connection.request(method, path, **options)
        response = connection.getresponse()
        return response.status, response.read().decode()
    finally:
        connection.close()


class TlsMember(Member):
    """Sends four-letter commands with TLS while it has a tlsDir."""

    def word(self, word: str, deadline_s: Optional[float] = None) -> str:
        if 'tlsDir' not in self.config:
            return super().word(word, deadline_s)
        context = certificates().context(certificates().client('alice'))
        with socket.create_connection(self.address, deadline_s or 5) as plain:
            with context.wrap_socket(plain, server_hostname=self.host) as s:
                s.sendall(word.encode())
                return b''.join(iter(lambda: s.recv(65536), b'')).decode()


def tls_ensemble(kind: Any = NamedPorts, **options: Any) -> Ensemble:
    """Returns an ensemble that is not started yet."""
    options.setdefault('config', certificates().config)
    ensemble: Ensemble = kind(**options)
    for member in ensemble.servers:
        member.__class__ = TlsMember
    return ensemble


def wait_for_status(hosts: str, text: str, count: int = 1) -> str:
    """Waits until the output of corral status contains the text this many
    times. Returns that output without line breaks."""
    output = ''

    def matches() -> bool:
        nonlocal output
        output = ' '.join(capture(
            [CORRAL, '-s', hosts, '--tls-dir', certificates().client('admin'),
             'status'], merge=True).stdout.split())
        if output.count(text) != count:
            time.sleep(0.3)  # Each attempt costs several handshakes.
        return output.count(text) == count

    try:
        wait_for(matches, 'the status "%s"' % text, 60)
    except BaseException:
        print(output)
        raise
    return output
