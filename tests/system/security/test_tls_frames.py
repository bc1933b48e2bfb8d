#!/usr/bin/env python3
"""Checks that clients which wait with select() receive every frame over TLS.

Such a client misses a frame that shares a TLS record with the previous frame
until more data arrives. The sessions here have such a long timeout that no
ping is sent before a test's deadline."""

import contextlib
import os
import select
import shutil
import socket
import ssl
import struct
import subprocess
import tempfile
import threading
from typing import Any, Iterator, Tuple

from harness import SOURCE, apache_c_client, apache_server, named_tests
from harness.certificates import Authority
from harness.corral_server import CorralServer
from harness.java_clients import JavaClient
from harness.kazoo_client import Kazoo
from harness.server_process import free_port

TIMEOUT_MS = 3600000
DEADLINE_S = 30
CREATE, GET_DATA = 1, 4


@contextlib.contextmanager
def tls_server(threads: int = 0) -> Iterator[Tuple[int, Authority]]:
    """Yields the TLS port of a new server and the CA of client.pem."""
    with tempfile.TemporaryDirectory(prefix='tls-frames-') as directory:
        authority = Authority(directory)
        authority.issue('client')
        port = free_port()
        with CorralServer({
                'clientThreads': threads,
                'maxSessionTimeout': TIMEOUT_MS,
                'secureClientPort': port,
                'secureClientPortAddress': '127.0.0.1',
                'ssl.keyStore.location': authority.issue('server'),
                'ssl.trustStore.location': authority.file}):
            yield port, authority


def test_kazoo_receives_every_reply_and_watch_event() -> None:
    with tls_server() as (port, authority):
        with Kazoo('127.0.0.1:%d' % port, timeout=TIMEOUT_MS / 1000,
                   use_ssl=True, ca=authority.file,
                   certfile=authority.path('client.crt'),
                   keyfile=authority.path('client.key')) as client:
            changed = threading.Event()
            client.create('/a')
            client.exists('/a', watch=lambda event: changed.set())
            assert client.set_async('/a', b'x').get(
                timeout=DEADLINE_S).version == 1
            assert changed.wait(DEADLINE_S)
            reads = [client.get_async('/a') for _ in range(100)]
            for read in reads:
                assert read.get(timeout=DEADLINE_S)[0] == b'x'


def test_java_client_receives_every_reply_and_watch_event() -> None:
    if not apache_server.available() or shutil.which('javac') is None:
        raise named_tests.Skip("ZooKeeper's jars or javac are not installed")
    with tls_server() as (port, authority):
        properties = {
            'client.secure': 'true',
            'clientCnxnSocket': 'org.apache.zookeeper.ClientCnxnSocketNetty',
            'ssl.keyStore.location': authority.path('client.pem'),
            'ssl.trustStore.location': shutil.copy(
                authority.file, authority.path('trust.pem'))}
        client = JavaClient(
            'localhost:%d' % port,
            *('-Dzookeeper.%s=%s' % item for item in properties.items()),
            timeout_ms=TIMEOUT_MS)
        try:
            assert client.ask('create /a x PERSISTENT') == '/a'
            assert client.ask('exists /a watch') == 'yes'
            assert client.ask('set /a y -1') == '1'
            client.expect('SyncConnected NodeDataChanged /a')
        finally:
            client.close()


def test_apache_c_client_receives_every_reply_and_watch_event() -> None:
    with tempfile.TemporaryDirectory(prefix='apache-c-') as directory:
        program = apache_c_client.build(
            os.path.join(SOURCE, 'tests', 'client', 'tls_event.c'), directory)
        with tls_server() as (port, authority):
            files = [authority.file, authority.path('client.crt'),
                     authority.path('client.key'), 'no-password']
            subprocess.run([program, '127.0.0.1:%d' % port, ','.join(files),
                            str(TIMEOUT_MS), '/a'], check=True,
                           timeout=DEADLINE_S)


def sized(data: bytes) -> bytes:
    return struct.pack('>i', len(data)) + data


def request(xid: int, opcode: int, path: bytes, rest: bytes) -> bytes:
    return sized(struct.pack('>ii', xid, opcode) + sized(path) + rest)


def read_frame(link: Any) -> bytes:
    """Returns the next frame, and checks that it ended its TLS record."""
    def read(size: int) -> bytes:
        data = b''
        while len(data) < size:
            part = link.recv(size - len(data))
            assert part, 'the server closed the connection'
            data += part
        return data

    assert select.select([link], [], [], DEADLINE_S)[0], 'no frame arrived'
    frame = read(struct.unpack('>i', read(4))[0])
    assert link.pending() == 0, 'a TLS record continues after a frame'
    return frame


def check_backlog(threads: int, version: ssl.TLSVersion) -> None:
    sizes = [0, 1, 163, 4000, 4096, 16384 - 92, 16384, 65536, 300000]
    open_acl = struct.pack('>ii', 1, 31) + sized(b'world') + sized(b'anyone')
    with tls_server(threads) as (port, authority), socket.socket() as plain:
        context = ssl.create_default_context(cafile=authority.file)
        context.load_cert_chain(authority.path('client.pem'))
        context.maximum_version = version
        plain.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 65536)
        plain.settimeout(DEADLINE_S)
        plain.connect(('127.0.0.1', port))
        with context.wrap_socket(plain, server_hostname='localhost') as link:
            link.sendall(sized(struct.pack('>iqiq', 0, 0, TIMEOUT_MS, 0) +
                               sized(bytes(16)) + b'\0'))
            read_frame(link)
            for size in sizes:
                link.sendall(request(1, CREATE, b'/%d' % size, sized(
                    b'x' * size) + open_acl + struct.pack('>i', 0)))
                read_frame(link)
            wanted = sizes * 30 + [1] * 2500
            link.sendall(b''.join(request(xid, GET_DATA, b'/%d' % size, b'\0')
                                  for xid, size in enumerate(wanted, 2)))
            for xid, size in enumerate(wanted, 2):
                frame = read_frame(link)
                assert struct.unpack('>i8xi', frame[:16]) == (xid, 0)
                assert frame[16:-68] == sized(b'x' * size)


def test_queued_replies_never_share_a_tls_record() -> None:
    """The replies exceed the socket's buffers, so the server queues them in
    chunks whose boundaries are unrelated to those of the frames."""
    check_backlog(0, ssl.TLSVersion.TLSv1_3)
    check_backlog(2, ssl.TLSVersion.TLSv1_2)


if __name__ == '__main__':
    named_tests.main(globals())
