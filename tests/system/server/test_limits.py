#!/usr/bin/env python3
"""Tests a server's limits: child lists that do not fit into a reply, oversized
requests, and clients that use too much memory. Only the offending client is
affected, and the reason is reported."""

import json
import struct
import time
from typing import Iterator

from harness import named_tests, zkwire
from harness.corral_cli import Cli
from harness.corral_server import CorralServer

HELD_MAX = 24 << 20
# Threads count the bytes that they read before a connection is closed.
ARRIVING = 1 << 16
CONFIG = ('maxClientCnxns=0\nreplySizeMax=4096\noutputMark=1M\n'
          'clientMemoryMax=24M\njute.maxbuffer=2000000\n'
          '4lw.commands.whitelist=*\n')
SERVER: CorralServer = named_tests.UNSET
CLI: Cli = named_tests.UNSET


def case_fixture() -> Iterator[None]:
    global SERVER, CLI
    with CorralServer(CONFIG) as SERVER:
        CLI = Cli(SERVER.hosts)
        yield
        assert SERVER.stop() == 0


def metric(name: str) -> int:
    for line in CLI('4lw', 'mntr').splitlines():
        if line.startswith('zk_%s\t' % name):
            return int(line.split('\t')[1])
    raise KeyError(name)


def make(parent: str, names: list[str]) -> None:
    CLI('create', '-p', parent)
    CLI('multi', stdin=''.join('create %s/%s x\n' % (parent, name)
                               for name in names).encode())


def test_lists_that_are_too_long_are_read_in_pages() -> None:
    names = ['%0*d' % (4 + i % 9, i * 7 % 400) for i in range(400)]
    make('/long/list', names)
    CLI('create', '/long/other')
    names.sort()
    assert CLI('ls', '/long/list').splitlines() == names
    assert CLI.json('ls', '/long/list')[0]['children'] == names
    assert CLI('ls', '-R', '/long').splitlines() == (
        ['/long', '/long/list'] + ['/long/list/' + name for name in names] +
        ['/long/other'])
    assert len(CLI('tree', '/long').splitlines()) == 403
    exported = [json.loads(line)
                for line in CLI('export', '/long').splitlines()]
    assert {node['path'] for node in exported if 'path' in node} >= {
        '/long/list/' + name for name in names}
    CLI('deleteall', '/long')
    assert CLI('ls', '/').splitlines() == ['zookeeper']


def test_unreadable_znode_does_not_stop_a_recursive_listing() -> None:
    CLI('create', '-p', '/app/b/c')
    CLI('-a', 'digest:bob:pw', 'create', '/app/a', 'x', 'creator')
    status, out, err = CLI.result('tree', '/app')
    assert (status, len(out.decode().splitlines())) == (6, 4), (status, out)
    assert b'/app/a' in err
    status, out, err = CLI.result('ls', '-R', '/app')
    assert status == 6 and b'/app/a' in err
    assert out.decode().splitlines() == ['/app', '/app/a', '/app/b',
                                         '/app/b/c']
    CLI('-a', 'digest:bob:pw', 'deleteall', '/app')


def test_oversized_request_gets_an_error_with_the_limit() -> None:
    CLI('create', '/big', '-f', '-', stdin=b'x' * 1900000)
    CLI('delete', '/big')
    status, _, err = CLI.result('create', '/big', '-f', '-',
                                stdin=b'x' * 2000000)
    assert status == 2 and b'the limit is 2000000' in err, err
    conn = zkwire.open_session(SERVER.address)
    conn.send_request(1, 'create', path='/big', data=b'x' * 2000000)
    conn.send_request(2, 'exists', path='/')
    answer = conn.read_frame()
    assert struct.unpack('>i', answer[:4]) == (1,)
    assert struct.unpack('>ii', answer[12:]) == (-8, 2000000), answer
    assert conn.read_reply()[:1] == (2,)
    conn.close()
    SERVER.wait_log('key=jute.maxbuffer')


def read_some(other: zkwire.Conn, xid: int) -> None:
    """Checks that a well-behaved client is still served."""
    reply, _ = other.call(xid, 'getData', path='/')
    assert reply is not None


def test_partial_requests_cannot_exceed_the_client_memory_limit() -> None:
    other = zkwire.open_session(SERVER.address)
    closed = metric('client_memory_closed')
    half = struct.pack('>i', 1048000) + b'\0' * 1000000
    conns = []
    for xid in range(1, 41):
        conns.append(zkwire.open_session(SERVER.address))
        try:
            conns[-1].send(half)
        except ConnectionError:
            pass
        read_some(other, xid)
        held = metric('client_memory_bytes')
        assert held <= HELD_MAX + ARRIVING, held
    assert metric('client_memory_closed') > closed
    for conn in conns:
        conn.close()
    other.close()


def test_unread_events_cannot_exceed_the_client_memory_limit() -> None:
    other = zkwire.open_session(SERVER.address)
    closed = metric('client_memory_closed')
    path = '/' + 'n' * 20000
    other.ask('create', path=path)
    conns = [zkwire.open_session(SERVER.address) for _ in range(10)]
    for conn in conns:
        conn.ask('addWatch', path=path, mode=0)
    xid = 2
    deadline = time.monotonic() + 60
    while metric('client_memory_closed') == closed:
        assert time.monotonic() < deadline
        for _ in range(50):
            reply, _ = other.call(xid, 'setData', path=path, data=b'')
            assert reply is not None
            xid += 1
    assert metric('client_memory_bytes') <= HELD_MAX
    SERVER.wait_log('key=clientMemoryMax')
    for conn in conns:
        conn.close()
    other.close()


if __name__ == '__main__':
    named_tests.main(globals())
