#!/usr/bin/env python3
"""Tests that the server keeps serving if the history's disk fails or hangs, if
history queries are malformed, and if many clients send queries at once."""

import fcntl
import glob
import os
import random
import resource
import select
import signal
import struct
from typing import Any, Dict, List

from harness import named_tests, zkwire
from harness.checks import wait_for
from harness.corral_server import CorralServer
from harness.fenced import SUPER, SUPER_CONFIG
from harness.history_wire import (ANSWERED, BUSY, CHANGES, CHAPTERS, FORGET,
                                  LOG, NOW, STATE, VALUES, WATCH, WATCHING,
                                  Wire)
from harness.processes import capture
from harness.programs import CORRAL, SMALL_QUARANTINE

CONFIG = 'forceSync=no\nmaxClientCnxns=0\n'


def ask(conn: zkwire.Conn, **fields: Any) -> Dict[str, Any]:
    """The page that is not BUSY; of an error, only its code."""
    def page() -> Any:
        reply = conn.ask('history', **fields)
        assert reply is not None, 'the server closed the connection'
        return reply.body.get('outcome') != BUSY and dict(reply.body,
                                                          code=reply.err)

    return dict(wait_for(page, 'an answer', 60))


def values(conn: zkwire.Conn, path: str) -> List[bytes]:
    page = ask(conn, question=LOG, path=path, options=VALUES)
    assert page['outcome'] == ANSWERED, page
    return [entry['data'] for entry in page['entries']]


def test_a_query_survives_a_truncated_index_file() -> None:
    """A mapped file that is cut short raises the same signal."""
    with CorralServer(CONFIG + 'historyIndexInAdvance=true\n') as server:
        conn = zkwire.open_session(server.address)
        for i in range(200):
            conn.must('create', path='/%d' % i, data=b'%d' % i)
        assert values(conn, '/0') == [b'0']
        server.restart()  # LevelDB makes a table of its log
        conn = zkwire.open_session(server.address)
        assert values(conn, '/0') == [b'0']
        table, = glob.glob(server.data_dir + '/history/1/index/*.ldb')
        os.truncate(table, 0)
        assert values(conn, '/99') == [b'99']
        assert 'event=history_index_dropped' in server.log_text()


def block_log_reads(server: CorralServer) -> str:
    """Creates a pipe that the history mistakes for the active log segment, and
    returns its path. Opening the pipe blocks until the pipe has a writer."""
    live, = glob.glob(server.data_dir + '/log.1.*')
    pipe = server.data_dir + '/history/' + os.path.basename(live)
    os.mkfifo(pipe)
    return pipe


def test_a_query_on_a_hung_disk_does_not_block_other_requests() -> None:
    with CorralServer(CONFIG) as server:
        first, second = zkwire.open_session(
            server.address), zkwire.open_session(server.address)
        first.must('create', path='/a', data=b'value')
        assert values(first, '/a') == [b'value']
        pipe = block_log_reads(server)
        for conn in first, second:
            conn.send_request(1, 'history', path='/a', options=VALUES)
        ready = select.select([first.sock, second.sock], [], [], 20)[0]
        assert ready, 'both wait for the disk'
        other = first if first.sock in ready else second
        assert other.read_reply().body['outcome'] == BUSY
        other.must('getData', path='/a')
        writer = os.open(pipe, os.O_RDWR)
        os.unlink(pipe)
        assert values(other, '/a') == [b'value']
        os.close(writer)
        assert server.stop() == 0


def test_a_running_query_on_a_hung_disk_times_out() -> None:
    """The client keeps its connection, and never receives the late result."""
    with CorralServer(CONFIG) as server:
        conn = zkwire.open_session(server.address, timeout=8000)
        conn.must('create', path='/a', data=b'value')
        assert values(conn, '/a') == [b'value']
        pipe = block_log_reads(server)
        conn.send_request(101, 'history', path='/a', options=VALUES)
        conn.send_request(102, 'getData', path='/a')
        assert select.select([conn.sock], [], [], 8)[0], 'no reply in time'
        reply = conn.read_reply()
        assert (reply.xid, reply.body['outcome']) == (101, BUSY), reply
        assert conn.read_reply().xid == 102
        writer = os.open(pipe, os.O_RDWR)
        os.unlink(pipe)
        wait_for(lambda: ask(conn, question=LOG, path='/a')['outcome'] ==
                 ANSWERED, 'the history to recover', 20)
        # A late result would put the replies out of step with the requests.
        assert conn.must('getData', path='/a').xid == conn.xid
        assert values(conn, '/a') == [b'value']
        os.close(writer)
        assert server.stop() == 0


def test_a_slow_redaction_does_not_time_out() -> None:
    with CorralServer(CONFIG + SUPER_CONFIG) as server:
        conn = zkwire.open_session(server.address, SUPER, timeout=8000)
        other = zkwire.open_session(server.address)
        other.must('create', path='/a', data=b'secret')
        assert values(other, '/a') == [b'secret']
        # Block the first step, because a redaction may receive BUSY between
        # its steps. A lease makes the server wait when it opens the file.
        lease = os.open(server.data_dir + '/history/corral-file.tmp',
                        os.O_RDONLY | os.O_CREAT, 0o600)
        signal.signal(signal.SIGIO, signal.SIG_IGN)
        fcntl.fcntl(lease, fcntl.F_SETLEASE, fcntl.F_RDLCK)
        conn.send_request(101, 'history', path='/a', question=FORGET, zxid=NOW)
        wait_for(lambda: fcntl.fcntl(lease, fcntl.F_GETLEASE) == fcntl.F_UNLCK,
                 'the redaction to block')
        # Together, these queries take longer than a running query may.
        for _ in range(3):
            assert other.must('history', path='/a').body['outcome'] == BUSY
        # A client whose pings are not answered would close the connection.
        conn.send_request(-2, 'ping')
        assert conn.read_reply().xid == -2
        os.close(lease)
        # The reply is BUSY if further files remain to be searched.
        assert conn.read_reply().xid == 101
        assert ask(conn, path='/a', question=FORGET,
                   zxid=NOW)['outcome'] == ANSWERED
        assert server.stop() == 0


def test_the_redaction_command_gives_up_on_a_hung_disk() -> None:
    if not os.environ.get('LONG'):
        raise named_tests.Skip('takes five minutes; set LONG=yes')
    with CorralServer(CONFIG + SUPER_CONFIG) as server:
        conn = zkwire.open_session(server.address)
        conn.must('create', path='/a', data=b'secret')
        assert values(conn, '/a') == [b'secret']
        pipe = block_log_reads(server)
        command = ['env', 'CORRAL_AUTH=digest:' + SUPER, CORRAL, '-s',
                   '%s:%d' % server.address, 'log', '--redact', '-R', '/a']
        error = capture(command, status=7, timeout=900).stderr
        assert 'the redaction timed out' in error, error
        writer = os.open(pipe, os.O_RDWR)
        os.unlink(pipe)
        assert ': redacted' in capture(command, status=0).stdout
        os.close(writer)
        assert server.stop() == 0


def test_a_request_that_waits_for_a_query_does_not_block_pings() -> None:
    with CorralServer(CONFIG) as server:
        conn = zkwire.open_session(server.address, timeout=40000)
        conn.must('create', path='/a', data=b'value')
        assert values(conn, '/a') == [b'value']
        pipe = block_log_reads(server)
        conn.send_request(101, 'history', path='/a', options=VALUES)
        conn.send_request(102, 'getData', path='/a')
        # The server may read the first ping together with the requests.
        for _ in range(2):
            conn.send_request(-2, 'ping')
            assert conn.read_reply().xid == -2
        writer = os.open(pipe, os.O_RDWR)
        os.unlink(pipe)
        assert [conn.read_reply().xid for _ in range(2)] == [101, 102]
        os.close(writer)
        assert server.stop() == 0


def test_queries_with_random_fields_return_valid_replies() -> None:
    draw = random.Random(1)
    edges = [0, 1, 2, 3, -1, -2, -3, 2**31 - 1, -2**31]
    longs = edges + [2**32, 2**32 + 2, 2**32 + 3, 2**63 - 1, -2**63]
    paths = ['/', '/a', '/a/b', '/a/b/c/d', '/zookeeper', '/no', '/a/', 'a',
             '', '/a' * 20000]
    nexts = [b'', b'\0', b'/a\0'] + [path.encode() for path in paths] + [
        struct.pack('>qi', zxid, part) for zxid in longs
        for part in (0, 1, -1, -2)]
    choices: Dict[str, List[Any]] = {
        'question': [LOG, STATE, CHANGES] * 4 + [CHAPTERS, FORGET, 0, 6],
        'options': list(range(34)), 'depth': edges, 'limit': edges,
        'zxid': longs, 'time': longs, 'sinceZxid': longs, 'sinceTime': longs,
        'user': [b'', b'\xff:,', b'bob'], 'cluster': [b'', b'x' * 16],
        'next': nexts}
    with CorralServer(CONFIG) as server:
        conn = zkwire.open_session(server.address)
        for path in '/a', '/a/b', '/a/c':
            conn.must('create', path=path, data=b'x')
        outcomes = set()
        for _ in range(20000 if os.environ.get('LONG') else 2000):
            fields = {name: draw.choice(some) for name, some in choices.items()
                      if name in ('question', 'next') and draw.random() < 0.6
                      or draw.random() < 0.2}
            page = ask(conn, path=draw.choice(paths), **fields)
            outcomes.add(page['code'] or page['outcome'])
            for entry in page.get('entries') or []:
                assert (entry['kind'] == 0) == (
                    fields.get('question') == STATE), (fields, entry)
        assert outcomes == {0, 1, zkwire.BAD_ARGUMENTS, zkwire.NO_NODE,
                            zkwire.NO_AUTH}, outcomes
        assert 'event=history' not in server.log_text()
        assert server.stop() == 0


def test_clients_that_never_read_replies_do_not_block_queries() -> None:
    def limit() -> None:
        resource.setrlimit(resource.RLIMIT_NOFILE, (400, 400))

    with CorralServer(CONFIG, preexec=limit) as server:
        conn = zkwire.open_session(server.address)
        for i in range(20):
            conn.must('create', path='/%d' % i, data=bytes(20000))
        questions = b''.join(
            zkwire.request(xid, 'history', question=CHANGES, path='/',
                           depth=-1, zxid=0, options=VALUES)
            for xid in range(1, 20))
        for i in range(200):
            follower = zkwire.open_session(server.address)
            follower.send_request(1, 'history', question=CHANGES, path='/',
                                  depth=-1, options=WATCH)
            follower.close()
        crowd = [zkwire.open_session(server.address) for _ in range(100)]
        for one in crowd:
            one.send(questions)
        conn.must('create', path='/late', data=b'late')
        assert values(conn, '/late') == [b'late']
        assert server.stop() == 0


def test_large_queries_do_not_pile_up_while_the_disk_hangs() -> None:
    with CorralServer(CONFIG, env=SMALL_QUARANTINE) as server:
        conn = zkwire.open_session(server.address)
        conn.must('create', path='/a', data=b'value')
        assert values(conn, '/a') == [b'value']
        pipe = block_log_reads(server)
        conn.send_request(1, 'history', path='/a', options=VALUES)
        before, most = server.rss_bytes(), 0
        query = zkwire.request(1, 'history', question=LOG, path='/a',
                               next=bytes(1000000))
        for _ in range(200):
            client = zkwire.open_session(server.address)
            client.send(query)
            client.close()
            most = max(most, server.rss_bytes())
        writer = os.open(pipe, os.O_RDWR)
        os.unlink(pipe)
        assert most - before < 48 << 20, most - before
        # If the indexer opened the pipe, it reports a read error and retries.
        conn = zkwire.open_session(server.address)
        wait_for(lambda: ask(conn, question=LOG, path='/a')['outcome'] ==
                 ANSWERED, 'the history to recover', 20)
        assert values(conn, '/a') == [b'value']
        os.close(writer)


def test_each_connections_subscriptions_are_limited_and_count_as_client_memory(
) -> None:
    def subscribe(wire: Wire, path: str) -> bool:
        page = wire.query(CHANGES, path, zxid=NOW, options=WATCH)
        return bool(page['notes'] & WATCHING)

    def client_memory() -> int:
        return int(server.metrics()['zk_client_memory_bytes'])

    with CorralServer('4lw.commands.whitelist=mntr') as server, \
            Wire(server.address) as other:
        other.must('create', path='/a')
        with Wire(server.address) as greedy:
            accepted = [subscribe(greedy, '/%d%s' % (n, 'x' * 900000))
                        for n in range(10)]
            assert accepted[0] and not accepted[-1], accepted
            assert client_memory() > 16 << 20
            assert subscribe(other, '/a')
        wait_for(lambda: client_memory() < 1 << 20, 'the memory to be freed')
        other.must('setData', path='/a', data=b'new')
        wait_for(lambda: other.each([('exists', {'path': '/a'})]) and
                 other.events, 'the notification')


if __name__ == '__main__':
    named_tests.main(globals())
