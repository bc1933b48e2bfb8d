#!/usr/bin/env python3
"""Tests child listings that include data, and multiRead requests of the sizes
that ClickHouse sends."""

import contextlib
from typing import Any, Dict, List, Tuple

from harness import expensive_requests, named_tests, zkwire
from harness.checks import equal
from harness.corral_server import CorralServer
from harness.server_process import ServerProcess

MIB = 1 << 20
VALUE = bytes(range(250)) * 4000


def keeper_session(server: ServerProcess) -> zkwire.Conn:
    conn: zkwire.Conn = zkwire.open_session(server.address)
    conn.must('getData', path='/keeper/feature_flags')
    return conn


def gets(paths: List[str]) -> List[Tuple[str, Dict[str, Any]]]:
    return [('getData', {'path': path, 'watch': True}) for path in paths]


def test_a_listing_returns_stats_and_data_in_the_order_of_the_child_names(
) -> None:
    with CorralServer('extendedTypesEnabled=true\n') as server, \
            zkwire.open_session(server.address) as conn:
        conn.must('create', path='/p')
        conn.must('create', path='/p/null', data=None)
        conn.must('create', path='/p/ephemeral', data='e', flags=1)
        conn.must('createContainer', path='/p/container', data='c', flags=4)
        conn.must('createTTL', path='/p/ttl', flags=5, ttl=600000)
        lasting = {b'null', b'container', b'ttl'}
        for kind, names in ((zkwire.LIST_ALL, lasting | {b'ephemeral'}),
                            (zkwire.LIST_NON_EPHEMERAL, lasting),
                            (zkwire.LIST_EPHEMERAL, {b'ephemeral'})):
            body = conn.must('listWithData', path='/p', filter=kind).body
            equal(sorted(body['names']), sorted(names))
            equal(body['stat'], conn.must('exists', path='/p').body['stat'])
            equal([{'data': data, 'stat': stat}
                   for data, stat in zip(body['data'], body['stats'])],
                  [conn.must('getData', path=b'/p/' + name).body
                   for name in body['names']])


def test_a_table_scan_may_exceed_jute_maxbuffer() -> None:
    paths = ['/table-row-%014d' % row for row in range(65409)]
    request = zkwire.request(1, 'multiRead', ops=gets(paths))
    with CorralServer() as server, keeper_session(server) as conn:
        limit = conn.must('getData', path='/keeper/max_request_size').body
        assert 2 * MIB < len(request) < int(limit['data'])
        conn.must('create', path=paths[-1], data='last')
        results = conn.must('multiRead', ops=gets(paths)).body['results']
        equal(results.pop()[2]['data'], b'last')
        equal(results, [(zkwire.OPS['getData'], zkwire.NO_NODE, {})] * 65408)


def test_large_multireads_stay_in_order_with_writes() -> None:
    """The requests arrive while the writes are pending or held back."""
    ops = [('getData', {'path': path})
           for path in ['/' + 'x' * 30000] * 69 + ['/v']]
    for config in '', 'clientThreads=1\n':
        with CorralServer(config) as server, keeper_session(server) as conn:
            conn.must('create', path='/v')
            for number in range(1, 9):
                conn.send_request(number, 'setData', path='/v',
                                  data=b'%d' % number)
                conn.send_request(100 + number, 'multiRead', ops=ops)
            for number in range(1, 9):
                equal(conn.read_reply().err, 0)
                results = conn.read_reply().body['results']
                equal(results[-1][2]['data'], b'%d' % number)


def test_an_oversized_request_is_rejected_with_its_limit() -> None:
    with CorralServer('replySizeMax=2M\n') as server, \
            zkwire.open_session(server.address) as conn:
        conn.send_request(1, 'multiRead', ops=gets(['/' + 'x' * 999] * 2100))
        reply = conn.read_raw_reply()
        equal((reply.err, reply.body),
              (zkwire.BAD_ARGUMENTS, zkwire.i32(2 * MIB)))
        server.wait_log('key=replySizeMax')
        conn.must('exists', path='/')


def test_the_memory_budget_limits_a_request() -> None:
    rows = ['/%d' % row + 'x' * 100000 for row in range(180)]
    with CorralServer('clientMemoryMax=160M\n') as server, \
            keeper_session(server) as conn:
        limit = conn.must('getData', path='/keeper/max_request_size').body
        equal(int(limit['data']), 20 * MIB)
        equal(len(conn.must('multiRead', ops=gets(rows)).body['results']), 180)
        equal(conn.ask('multiRead', ops=gets(rows * 4)).err,
              zkwire.BAD_ARGUMENTS)
        server.wait_log('key=clientMemoryMax')


def test_the_log_distinguishes_fixed_limits_from_memory_limits() -> None:
    with CorralServer('clientMemoryMax=2G\n') as server, \
            keeper_session(server) as conn:
        conn.must('create', path='/v', data=VALUE)
        for count, cause in ((1100, 'reply exceeds the fixed limit'),
                             (262145, 'multiRead has too many operations')):
            equal(conn.ask('multiRead', ops=gets(['/v'] * count)).err,
                  zkwire.BAD_ARGUMENTS)
            server.wait_log(cause)
        # The server rejects a request as soon as it has read the header.
        with zkwire.open_session(server.address) as other:
            other.send(zkwire.i32(129 * MIB) + zkwire.i32(1) +
                       zkwire.i32(zkwire.OPS['multiRead']))
            server.wait_log('request exceeds the fixed limit')
        assert 'key=clientMemoryMax' not in server.log_text()


def test_an_oversized_write_within_the_advertised_limit_keeps_the_session(
) -> None:
    with CorralServer('clientMemoryMax=1G\n') as server, \
            keeper_session(server) as conn:
        for size in 2 * MIB, 65 * MIB:
            equal(conn.ask('create', path='/v', data=bytes(size)).err,
                  zkwire.BAD_ARGUMENTS)
        conn.must('exists', path='/')


def check_largest_reply(config: str) -> None:
    """The limit is 75 MiB, which is enough for 78 values."""
    with CorralServer('clientMemoryMax=100M\n' + config) as server, \
            keeper_session(server) as conn:
        conn.must('create', path='/v', data=VALUE)
        equal(conn.ask('multiRead', ops=gets(['/v'] * 79)).err,
              zkwire.BAD_ARGUMENTS)
        server.wait_log('max_block_size')
        equal(conn.ask('checkWatches', path='/v').err, zkwire.NO_WATCHER)
        with zkwire.open_session(server.address) as other:
            equal(other.ask('multiRead', ops=gets(['/v'] * 79)).err,
                  zkwire.CONNECTION_LOSS)
            other.must('multiRead', ops=gets(['/v'] * 17))
        counts = (1, 78, 5, 1)
        for count in counts:
            conn.send_request(count, 'multiRead', ops=gets(['/v'] * count))
        for count in counts:
            results = conn.read_reply().body['results']
            equal([body['data'] == VALUE for _, _, body in results],
                  [True] * count)


def test_the_memory_budget_limits_a_reply() -> None:
    check_largest_reply('')


def test_the_largest_reply_is_delivered_with_client_threads_enabled() -> None:
    check_largest_reply('clientThreads=1\n')


def test_configured_limits_apply_outside_keeper_mode() -> None:
    for config in 'replySizeMax=16M\n', 'outputMax=32M\n':
        with CorralServer(config) as server, keeper_session(server) as conn, \
                zkwire.open_session(server.address) as other:
            conn.must('create', path='/v', data=VALUE)
            conn.must('multiRead', ops=gets(['/v'] * 17))
            equal(other.ask('multiRead', ops=gets(['/v'] * 17)).err,
                  zkwire.CONNECTION_LOSS, config)


def check_memory_is_bounded(request: bytes) -> None:
    """Sends the request on many connections that never read. Together, they
    would need more memory than the server is allowed to allocate."""
    with expensive_requests.start(servers=1, limit=256 * MIB,
                                  config='clientMemoryMax=48M\n') as servers, \
            contextlib.ExitStack() as stack:
        server = servers.leader()
        other = stack.enter_context(zkwire.open_session(server.address))
        other.must('create', path='/v', data=VALUE)
        for _ in range(24):
            conn = stack.enter_context(keeper_session(server))
            with contextlib.suppress(ConnectionError):
                conn.send(request)
        server.wait_log('client_memory')
        # This read is long, so it waits for those of the other connections.
        other.must('multiRead', ops=gets(['/'] * 10000))


def test_incomplete_requests_count_toward_the_memory_limit() -> None:
    paths = ['/' + 'x' * 100000] * 150
    request = zkwire.request(1, 'multiRead', ops=gets(paths))
    check_memory_is_bounded(request[:-1])


def test_unread_replies_count_toward_the_memory_limit() -> None:
    check_memory_is_bounded(
        zkwire.request(1, 'multiRead', ops=gets(['/v'] * 30)))


if __name__ == '__main__':
    named_tests.main(globals())
