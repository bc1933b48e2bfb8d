"""Runs corral web, which serves the HTTP API and the console, for a test."""

import contextlib
import http.client
import json
import signal
import subprocess
from types import TracebackType
from typing import (Any, Dict, Generator, Iterator, NamedTuple, Optional,
                    Tuple, Type, Union)

from harness.checks import equal
from harness.corral_cli import CONFIG
from harness.corral_server import CorralServer
from harness.processes import next_line
from harness.programs import CORRAL


class Answer(NamedTuple):
    status: int
    headers: Dict[str, str]
    body: bytes

    @property
    def json(self) -> Any:
        return json.loads(self.body)

    @property
    def text(self) -> str:
        return self.body.decode()

    def lines(self) -> Any:
        return [json.loads(line) for line in self.body.splitlines()]


def read_stream_error(answer: http.client.HTTPResponse) -> Any:
    """Returns the last line of a response that must lack its final chunk."""
    try:
        body = answer.read()
    except http.client.IncompleteRead as error:
        return json.loads(error.partial.splitlines()[-1])
    raise AssertionError('the response is complete: %r' % body[-200:])


class Api:
    """An HTTP client that opens a new connection for each request."""

    def __init__(self, host: str, port: int, source: str = '') -> None:
        """source is the local address from which requests are sent."""
        self.host, self.port, self.source = host, port, source

    @property
    def url(self) -> str:
        return 'http://%s:%d' % (self.host, self.port)

    def open(self, method: str, path: str, body: Union[str, bytes] = b'',
             **headers: str) -> http.client.HTTPResponse:
        """Sends a request. Pass headers as keywords, such as
        If_Match='"1"'."""
        link = http.client.HTTPConnection(
            self.host, self.port, timeout=60,
            source_address=(self.source, 0) if self.source else None)
        link.request(method, path, body, {
            name.replace('_', '-'): value for name, value in headers.items()})
        return link.getresponse()

    def __call__(self, method: str, path: str, body: Union[str, bytes] = b'',
                 **headers: str) -> Answer:
        with self.open(method, path, body, **headers) as answer:
            try:
                body = answer.read()
            except http.client.IncompleteRead as error:
                # Only a stream that ends in an error may be incomplete.
                body = error.partial
                if b'"error":' not in body.rstrip().rpartition(b'\n')[2]:
                    raise
            return Answer(answer.status, dict(answer.getheaders()), body)

    def stream_error(self, method: str, path: str, **headers: str) -> Any:
        """Returns the last line of a stream that must be aborted."""
        with self.open(method, path, **headers) as answer:
            return read_stream_error(answer)

    def events(self, path: str,
               **headers: str) -> Generator[Tuple[str, Any], None, None]:
        """Yields (event, data) for each server-sent event. Skips comments."""
        with self.open('GET', path, **headers) as stream:
            assert stream.status == 200, stream.read()
            name = ''
            for line in stream:
                if line.startswith(b'event: '):
                    name = line[7:].decode().strip()
                elif line.startswith(b'data: '):
                    yield name, json.loads(line[6:])


def ask(port: int, path: str, method: str = 'GET',
        headers: Optional[Dict[str, str]] = None, body: str = '') -> Answer:
    """Sends one request to a port of this machine."""
    return Api('127.0.0.1', port)(method, path, body, **headers or {})


class Web(Api):
    """Runs corral web with arguments such as "--servers", "127.0.0.1:2181"."""

    def __init__(self, *arguments: str) -> None:
        self.process = subprocess.Popen(
            [CORRAL, 'web', '--listen', '127.0.0.1:0', *arguments],
            stdout=subprocess.PIPE, text=True)
        assert self.process.stdout is not None
        address = next_line(self.process, 'its address').strip(' \n/')
        host, _, port = address.rpartition('/')[2].partition(':')
        super().__init__(host, int(port))

    def stop(self) -> int:
        self.process.send_signal(signal.SIGTERM)
        return self.process.wait(30)

    def __enter__(self) -> 'Web':
        return self

    def __exit__(self, kind: Optional[Type[BaseException]],
                 value: Optional[BaseException],
                 trace: Optional[TracebackType]) -> None:
        if self.process.poll() is None:
            self.process.kill()
            self.process.wait()
        if self.process.stdout is not None:
            self.process.stdout.close()


@contextlib.contextmanager
def server_and_web(config: str = '') -> Iterator[Tuple[CorralServer, Web]]:
    """Runs a standalone server with these additional zoo.cfg lines, and a
    corral web for it, which must exit cleanly."""
    with CorralServer(CONFIG + config) as server, \
            Web('--servers', server.hosts) as web:
        yield server, web
        equal(web.stop(), 0)  # A sanitizer reports leaks at this point.
