#!/usr/bin/env python3
"""A session that begins by reading /keeper/feature_flags enters Keeper mode,
and no other session does. In Keeper mode, the server encodes its replies like
ClickHouse Keeper. Virtual znodes, such as /keeper/feature_flags, can be read
but are not stored in the tree."""

import struct

from harness import named_tests, zkwire
from harness.checks import equal
from harness.corral_server import CorralServer

FLAGS = '/keeper/feature_flags'
SIZE = '/keeper/max_request_size'


def get(conn: zkwire.Conn, path: str) -> bytes:
    return conn.must('getData', path=path).body['data']


def uses_keeper_encoding(conn: zkwire.Conn) -> bool:
    reply = conn.must('multiRead', ops=[('getData', {'path': '/missing'})])
    (kind, code, _), = reply.body['results']
    equal(code, zkwire.NO_NODE)
    return kind != -1


def test_keeper_mode_can_start_after_authentication_and_pings() -> None:
    with CorralServer('clientMemoryMax=256M\n') as server, \
            zkwire.open_session(server.address, 'user:secret') as conn:
        conn.call(-2, 'ping')
        equal(get(conn, FLAGS), b'\xff\xea')
        equal(get(conn, SIZE), b'33554432')
        assert uses_keeper_encoding(conn)
        equal(conn.must('getChildren', path='/').body['names'], [b'zookeeper'])


def test_feature_flags_require_authentication_if_it_is_enforced() -> None:
    config = 'enforce.auth.enabled=true\nenforce.auth.schemes=digest\n'
    with CorralServer(config) as server:
        with zkwire.open_session(server.address) as conn:
            equal(conn.ask('getData', path=FLAGS).err,
                  zkwire.SESSION_CLOSED_REQUIRE_AUTH)
        with zkwire.open_session(server.address, 'user:secret') as conn:
            equal(get(conn, FLAGS), b'\xff\xea')


def test_browsing_feature_flags_does_not_enable_keeper_mode() -> None:
    with CorralServer() as server:
        for op, path, watch in [('getChildren', '/', False),
                                ('exists', FLAGS, False),
                                ('getData', SIZE, False),
                                ('getData', FLAGS, True)]:
            with zkwire.open_session(server.address) as conn:
                conn.ask(op, path=path, watch=watch)
                equal(conn.ask('getData', path=FLAGS).err, zkwire.NO_NODE)
                equal(conn.ask('getData', path=SIZE).err, zkwire.NO_NODE)
                assert not uses_keeper_encoding(conn)


def test_a_resumed_session_does_not_enter_keeper_mode() -> None:
    with CorralServer() as server, \
            zkwire.open_session(server.address) as old, \
            zkwire.open_session(server.address, session=old.session,
                                password=old.password) as conn:
        equal(conn.ask('getData', path=FLAGS).err, zkwire.NO_NODE)
        assert not uses_keeper_encoding(conn)


def test_real_znodes_and_subtree_acls_do_not_affect_virtual_znodes() -> None:
    with CorralServer('clientMemoryMax=256M\n') as server:
        with zkwire.open_session(server.address) as conn:
            for path in '/keeper', FLAGS, SIZE:
                conn.must('create', path=path, data=b'copied')
            equal(get(conn, FLAGS), b'copied')
        server.corral('subtree-acl', 'set', '/keeper',
                      'digest:user:secret:cdrwa')
        with zkwire.open_session(server.address) as conn:
            for _ in range(2):
                equal(get(conn, FLAGS), b'\xff\xea')
                equal(get(conn, SIZE), b'33554432')
                equal(conn.ask('getData', path='/keeper').err, zkwire.NO_AUTH)


def test_pipelined_replies_stay_in_order() -> None:
    with CorralServer() as server, zkwire.Conn(server.address) as conn:
        conn.send(zkwire.connect() +
                  zkwire.request(1, 'getData', path=FLAGS) +
                  zkwire.request(2, 'create', path='/a') +
                  zkwire.request(3, 'getData', path=SIZE))
        assert conn.read_connect_response()
        replies = [conn.read_raw_reply() for _ in range(3)]
        equal([(r.xid, r.err) for r in replies], [(1, 0), (2, 0), (3, 0)])
        equal(replies[2].zxid, replies[1].zxid)


def test_configuration_determines_the_virtual_znodes() -> None:
    for config, path, data in [
            ('extendedTypesEnabled=false', FLAGS, b'\xff\xe2'),
            ('keeperFeatures=none', FLAGS, b'\0\0'),
            ('keeperFeatures=-multi_read,-try_remove', FLAGS, b'\xbf\xaa'),
            ('clientMemoryMax=32M', SIZE, b'16777216'),
            ('clientMemoryMax=8G', SIZE, b'134217728'),
            ('replySizeMax=2M', SIZE, b'2097152')]:
        with CorralServer(config + '\n') as server, \
                zkwire.open_session(server.address) as conn:
            get(conn, FLAGS)
            equal(get(conn, path), data, config)


def test_error_replies_have_a_body_only_outside_keeper_mode() -> None:
    large = {'path': '/a', 'data': bytes(1100000)}
    requests = [
        (zkwire.request(2, 'create', **large), zkwire.BAD_ARGUMENTS),
        (zkwire.request(3, 'multi', ops=[('create', large)]),
         zkwire.BAD_ARGUMENTS),
        (zkwire.request(4, 'multi', ops=[('getData', {'path': '/'})]),
         zkwire.MARSHALLING_ERROR)]
    with CorralServer() as server:
        for first in FLAGS, '/':
            with zkwire.open_session(server.address) as conn:
                get(conn, first)
                for packet, code in requests:
                    conn.send(packet)
                    reply = conn.read_raw_reply()
                    equal(reply.err,
                          zkwire.BAD_ARGUMENTS if first == FLAGS else code)
                    equal(reply.body == b'', first == FLAGS, reply)


def test_oversized_transactions_and_replies_return_bad_arguments() -> None:
    # Each entry of this ACL expands to the long user name.
    acl = [(perms, 'auth', '') for perms in range(1, 32)]
    with CorralServer('jute.maxbuffer=20000\nreplySizeMax=4096\n') as server:
        for first, code in ((FLAGS, zkwire.BAD_ARGUMENTS),
                            ('/', zkwire.MARSHALLING_ERROR)):
            with zkwire.open_session(server.address) as conn:
                get(conn, first)
                conn.must('auth', scheme='digest', auth=b'u' * 4000 + b':p')
                equal(conn.ask('create', path='/a', acl=acl).err, code)
                conn.must('setData', path='/', data=bytes(5000))
                equal(conn.ask('getData', path='/').err, code)
                conn.must('setData', path='/', data=b'')


def test_clickhouse_specific_handshakes_are_rejected_with_a_hint() -> None:
    with CorralServer('4lw.commands.whitelist=mntr\n') as server:
        for version, extra, setting in [
                (10, b'', 'use_compression'), (11, b'\1', 'use_xid_64'),
                (12, b'\1\0', 'pass_opentelemetry_tracing_context')]:
            with zkwire.Conn(server.address) as conn:
                # The frame length does not include the extra bytes.
                conn.send(struct.pack('>ii', 45, version) + extra +
                          zkwire.connect()[8:])
                assert conn.at_end()
            server.wait_log('version %d: disable %s ' % (version, setting))
        equal(server.metrics()['zk_global_sessions'], '0')
        assert 'session_outlived_data' not in server.log_text()


if __name__ == '__main__':
    named_tests.main(globals())
