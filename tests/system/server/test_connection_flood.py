#!/usr/bin/env python3
"""Floods each listener of a server that has little memory and few file
descriptors with clients that never read, never finish a request or never
disconnect. The server must survive, serve other clients, and answer /livez and
/readyz within a second. Each crowd of clients stays connected while the later
crowds arrive.

With LONG=yes, there are 2,000 clients of each kind, and the server is limited
to 1,024 descriptors and 1 GB."""

import base64
import http.client
import os
import resource
import select
import socket
import ssl
import tempfile
import time
from typing import Iterator, List

from harness import named_tests, zkwire
from harness.certificates import Authority, jaas_file
from harness.checks import wait_for
from harness.corral_server import CorralServer
from harness.programs import CORRALD
from harness.server_process import free_port

COUNT, FILES = (2000, 1024) if os.environ.get('LONG') else (300, 400)
MEMORY = 1 << 30
HELLO = zkwire.connect(timeout=40000)
HOST = b' HTTP/1.1\r\nHost: localhost\r\n'


def limit() -> None:
    resource.setrlimit(resource.RLIMIT_NOFILE, (FILES, FILES))
    with open(CORRALD, 'rb') as program:
        if b'__asan_init' not in program.read():  # ASan reserves terabytes.
            resource.setrlimit(resource.RLIMIT_AS, (MEMORY, MEMORY))


server: CorralServer = named_tests.UNSET
other: zkwire.Conn = named_tests.UNSET  # connects before the crowds
context: ssl.SSLContext = named_tests.UNSET
login: bytes = named_tests.UNSET  # the operator's HTTP header
web_port = tls_port = written = 0
crowd: List[socket.socket] = []


def script_fixture() -> Iterator[None]:
    """The cases share one server, so that the crowds add up."""
    global server, other, context, login, web_port, tls_port
    client_port, web_port, tls_port = [free_port() for _ in range(3)]
    with tempfile.TemporaryDirectory() as directory:
        authority = Authority(directory)
        context = ssl.create_default_context(cafile=authority.file)
        server = CorralServer(
            {'clientPort': client_port, 'admin.serverPort': web_port,
             'secureClientPort': tls_port, 'ssl.clientAuth': 'none',
             'ssl.keyStore.location': authority.issue('server'),
             'ssl.trustStore.location': authority.file,
             'java.security.auth.login.config': jaas_file(),
             'maxClientCnxns': 0, 'preAllocSize': 64, 'checkpointRecords': 50},
            preexec=limit)
        with server:
            login = b'Authorization: Basic %s\r\n' % base64.b64encode(
                server.operator_login().encode())
            other = zkwire.open_session(server.address)
            other.call(-9, 'create', path='/big', data=b'x' * 200000)
            write(2000, 0)
            yield


def write(count: int, size: int) -> None:
    """Creates znodes through the client that connected before the crowds."""
    global written
    for i in range(written, written + count):
        other.send_request(i, 'create', data=b'x' * size,
                           path='/a-node-with-a-rather-long-name-%d' % i)
    for i in range(written, written + count):
        reply = other.read_reply()
        assert (reply.xid, reply.err) == (i, 0), reply
    written += count


def is_gone(one: socket.socket) -> bool:
    """Returns true if the server has closed the connection."""
    poll = select.poll()
    poll.register(one, select.POLLRDHUP)
    return bool(poll.poll(0))


def is_healthy() -> None:
    """Checks that each health probe succeeds before the server has used a
    second of CPU time, and before the crowd's connections can time out."""
    for page in ('/livez', '/readyz'):
        began, cpu_s = time.monotonic(), server.cpu_s()
        link = http.client.HTTPConnection('127.0.0.1', web_port, timeout=20)
        link.request('GET', page)
        assert link.getresponse().status == 200, page
        link.close()
        took = time.monotonic() - began
        used = server.cpu_s() - cpu_s
        assert used < 1 and took < 4, (page, used, took)


def come(port: int, data: bytes, secure: bool = False) -> None:
    """Connects a crowd of clients that each send data, and checks that the
    server still serves other clients."""
    for i in range(COUNT):
        if i % 100 == 0:
            other.must('exists', path='/')
            is_healthy()
        one = socket.socket()
        one.settimeout(20)
        try:
            one.connect(('127.0.0.1', port))
            if secure:
                one = context.wrap_socket(one, server_hostname='localhost')
            one.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 4096)
            one.sendall(data.replace(b'NUMBER', b'%08d' % i))
            one.setblocking(False)
            crowd.append(one)
        except OSError:
            one.close()
    for one in [one for one in crowd if is_gone(one)]:
        crowd.remove(one)
        one.close()
    is_healthy()
    write(100, 2000)  # This requires new log and checkpoint files.


def get_in() -> bool:
    """Returns true if a new client can open a session. Callers may retry."""
    try:
        late = zkwire.Conn(server.address)
        came = late.handshake()
        late.close()
        return bool(came)
    except OSError:
        return False


def reads_a_node() -> bool:
    link = http.client.HTTPConnection('127.0.0.1', web_port, timeout=20)
    link.request('GET', '/v1/node/big?nodata')
    status = link.getresponse().status
    link.close()
    return status == 200


def finds() -> bool:
    """Returns true if a search completes while other searches are stalled."""
    walk, code = 0, 0
    while code == 0:
        reply = other.ask('find', path='/', walk=walk, name='no such')
        code = reply.err
        walk = code == 0 and reply.body['walk']
        if walk == 0:
            break
    return code == 0


def gets() -> bytes:
    return b''.join(zkwire.request(xid, 'getData', path='/big')
                    for xid in range(1, 20))


def test_unread_responses_do_not_occupy_all_http_handlers() -> None:
    """The clients arrive slowly, so that no connection limit evicts them."""
    for i in range(30):
        other.must('create', path='/big/%d' % i, data=b'x' * 500000)

    def is_busy() -> bool:
        one = socket.socket()
        one.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 4096)
        one.settimeout(20)
        one.connect(('127.0.0.1', web_port))
        one.sendall(b'GET /v1/export/big' + HOST + b'\r\n')
        crowd.append(one)
        return one.recv(12) == b'HTTP/1.1 503'

    # With the descriptors of LONG, the server has so many handlers that the
    # responses reach the memory limit first.
    wait_for(lambda: is_busy() or os.environ.get('LONG') and
             'event=http_memory' in server.log_text(), 'a limit on requests')
    wait_for(reads_a_node, 'an answer of the API')
    for i in range(30):
        other.must('delete', path='/big/%d' % i)


def test_server_survives_incomplete_http_headers() -> None:
    come(web_port, b'GET /v1/wat')


def test_server_survives_incomplete_http_bodies() -> None:
    come(web_port, b'PUT /v1/node/big' + HOST +
         b'Content-Length: 200000\r\n\r\n' + b'x' * 100000)


def test_server_survives_http_clients_that_never_read() -> None:
    for path in (b'export/', b'tree/', b'node/big', b'children/?stat&limit=9'):
        come(web_port, b'GET /v1/' + path + HOST + b'\r\n')


def test_server_survives_a_flood_of_http_queries() -> None:
    for path in (b'sessions', b'load?history', b'find/', b'du/', b'ensemble'):
        come(web_port, b'GET /v1/' + path + HOST + b'\r\n')
        come(web_port, b'GET /v1/' + path + HOST + login + b'\r\n')
    wait_for(reads_a_node, 'an answer of the API')


def test_server_survives_idle_http_connections() -> None:
    come(web_port, b'GET /livez' + HOST + b'\r\n')
    come(web_port, b'POST /v1/session' + HOST + b'Content-Length: 0\r\n\r\n')
    wait_for(reads_a_node, 'an answer of the API')


def test_server_survives_http_logins_with_invalid_credentials() -> None:
    for login in (b'digest', b'sasl'):
        come(web_port, b'GET /v1/whoami' + HOST + b'Corral-Login: ' + login +
             b'\r\nAuthorization: Basic eDoxNUMBER\r\n\r\n')


def test_server_survives_unread_http_event_streams() -> None:
    come(web_port, b'GET /v1/watch?tree=/' + HOST + b'\r\n')
    wait_for(get_in, 'another client to get in')


def test_server_survives_incomplete_connect_requests() -> None:
    come(server.port, HELLO[:9])
    wait_for(get_in, 'another client to get in')


def test_server_survives_incomplete_tls_handshakes() -> None:
    come(tls_port, b'\x16\x03\x01\x02\x00')
    wait_for(get_in, 'another client to get in')


def test_server_survives_incomplete_sasl_exchanges() -> None:
    come(server.port, HELLO + zkwire.request(1, 'sasl', token=b''))


def test_server_survives_clients_that_never_read() -> None:
    come(server.port, HELLO + gets())


def test_server_survives_tls_clients_that_never_read() -> None:
    come(tls_port, HELLO + gets(), secure=True)


def test_server_survives_a_flood_of_find_and_admin_queries() -> None:
    come(server.port, HELLO + zkwire.request(1, 'find', path='/'))
    come(server.port, HELLO + b''.join(
        zkwire.request(xid, 'load', query='history') +
        zkwire.request(xid, 'sessions') + zkwire.request(xid, 'find', path='/')
        for xid in range(1, 20)))
    wait_for(finds, 'a search to end')


def test_server_survives_idle_sessions() -> None:
    come(server.port, HELLO)
    come(tls_port, HELLO, secure=True)


def test_server_recovers_after_the_flood_and_stops_cleanly() -> None:
    while crowd:
        crowd.pop().close()
    wait_for(get_in, 'another client to get in')
    assert server.stop() == 0, server.log_text()[-4000:]


if __name__ == '__main__':
    named_tests.main(globals())
