#!/usr/bin/env python3
"""Provokes each condition that common alerts for ZooKeeper watch, and checks
that the metric with ZooKeeper's name changes."""

import os
import re
import signal
import socket
import struct
import tempfile
import zlib
from pathlib import Path

from harness import named_tests, zkwire
from harness.certificates import Authority
from harness.checks import equal, wait_for
from harness.corral_server import ADMIN, CorralServer
from harness.corral_web import ask
from harness.crc import crc32c
from harness.ensemble import NO_RESTART_WAIT, Ensemble
from harness.processes import capture
from harness.programs import CORRALD, SHIM
from harness.server_process import ServerProcess, free_port
from harness.shim_disk import ShimDisk


def scrape(server: ServerProcess, name: str) -> int:
    text = ask(server.http_port(), '/metrics').text
    return int(re.findall(r'(?m)^%s (\d+)$' % name, text)[0])


def reaches(server: ServerProcess, name: str, value: int) -> None:
    wait_for(lambda: scrape(server, name) == value, '%s=%d' % (name, value))


def forget_that_import_is_fresh(data_dir: str) -> None:
    """Writes the state files of release 0.6.0, which takes no snapshot."""
    for path in Path(data_dir).glob('state.[01]'):
        body = path.read_bytes()[:112] + bytes(12)
        path.write_bytes(body + struct.pack('>I', crc32c(body)))


def import_with_value(e: Ensemble, values: list[bytes]) -> None:
    """Gives the servers the same zxid, but their own values of a znode."""
    with CorralServer() as origin:
        origin.corral('create', '/first')
        origin.corral('create', '/second', 'original')
        origin.stop()
        out = os.path.join(origin.directory, 'out')
        capture([CORRALD, '--export', out, origin.command()[-1]], 0)
        snapshot, = Path(out).glob('version-2/snapshot.*')
        whole = snapshot.read_bytes()
        for member, value in zip(e.servers, values):
            # The file ends with a checksum and the string "/".
            body = whole[:-13].replace(b'original', value)
            snapshot.write_bytes(
                body + struct.pack('>q', zlib.adler32(body)) + whole[-5:])
            member.write_files()
            capture([CORRALD, '--import', out, '--import-log', 'none',
                     member.config_path], 0)
            forget_that_import_is_fresh(member.data_dir)


def test_a_digest_mismatch_stays_counted_after_a_restart() -> None:
    name = 'digest_mismatches_count'
    with Ensemble(config=ADMIN + NO_RESTART_WAIT) as e:
        import_with_value(e, [b'modified', b'original', b'original'])
        odd, *others = e.servers
        for member in others:
            member.start()
        leader = e.leader()
        odd.start().wait_serving()
        equal(scrape(odd, name), 0)
        with zkwire.open_session(leader.address) as conn:
            for _ in range(128):
                conn.must('setData', path='/first', data=b'', version=-1)
        reaches(odd, name, 1)
        odd.wait_serving()
        equal(odd.metrics()['zk_' + name], '1')
        odd.kill()
        odd.start().wait_serving()
        equal([scrape(member, name) for member in e.servers], [1, 0, 0])
        equal(scrape(odd, 'unrecoverable_error_count'), 0)


def test_each_fatal_error_is_counted_after_the_restart() -> None:
    name = 'unrecoverable_error_count'
    with CorralServer(ADMIN, start=False) as server:
        disk = ShimDisk(SHIM, server.data_dir, power=False)
        server.env.update(disk.env)
        server.start().restart().kill()
        equal(scrape(server.start(), name), 0)
        for count in 1, 2:
            server.signal(signal.SIGABRT)
            equal(scrape(server.start(), name), count)
        with zkwire.open_session(server.address) as conn:
            disk.fail_syncs(1)
            conn.ask('create', path='/a')
        equal(server.wait_exit(), 1)
        disk.heal()
        equal(scrape(server.start(), name), 3)
        equal(scrape(server.restart(), name), 3)
        disk.close()


def test_rejected_clients_and_requests_are_counted() -> None:
    with CorralServer(ADMIN + 'ensembleAuthName=ours\njute.maxbuffer=4096\n'
                      'nio.sessionlessCnxnTimeout=3000\n') as server:
        names = ('ensemble_auth_fail', 'large_requests_rejected',
                 'sessionless_connections_expired')
        equal([scrape(server, name) for name in names], [0, 0, 0])
        with socket.create_connection(server.address, 20) as silent:
            for scheme, auth in (('ensemble', 'ours'), ('unknown', 'theirs'),
                                 ('ensemble', 'theirs')):
                with zkwire.open_session(server.address) as conn:
                    conn.ask('auth', scheme=scheme, auth=auth)
            with zkwire.open_session(server.address) as conn:
                conn.send_request(1, 'create', path='/a', data=bytes(5000))
                assert conn.read_raw_reply().err
                conn.send(zkwire.i32(2 ** 31 - 1) + bytes(8))
                assert conn.at_end()
            equal(silent.recv(1), b'')
        equal([scrape(server, name) for name in names], [1, 2, 1])


def test_connections_above_a_limit_are_counted() -> None:
    for key in 'maxClientCnxns', 'maxCnxns':
        with CorralServer(ADMIN + key + '=1\n') as server, \
                zkwire.open_session(server.address):
            equal(scrape(server, 'connection_rejected'), 0)
            with socket.create_connection(server.address, 20) as extra:
                equal(extra.recv(1), b'')
            equal(scrape(server, 'connection_rejected'), 1, key)


def test_the_waiting_requests_of_a_closed_connection_are_counted() -> None:
    """A request waits for a leader until the server closes the connection."""
    with Ensemble(2, config=ADMIN).running() as e:
        leader, (follower,) = e.leader(), e.followers()
        with zkwire.open_session(follower.address, timeout=8000) as conn:
            leader.kill()
            reaches(follower, 'corral_serving', 0)
            equal(scrape(follower, 'stale_requests_dropped'), 0)
            equal(conn.ask('create', path='/a'), None)
        reaches(follower, 'stale_requests_dropped', 1)


def test_tls_handshakes_are_counted() -> None:
    with tempfile.TemporaryDirectory() as place:
        address = '127.0.0.1', free_port()
        with CorralServer(
                ADMIN + 'secureClientPort=%d\nsecureClientPortAddress=%s\n'
                'ssl.clientAuth=none\nssl.keyStore.location=%s\n' % (
                    address[1], address[0],
                    Authority(place).issue('server'))) as server:
            socket.create_connection(address).close()  # a TCP health check
            with socket.create_connection(address) as sock:
                sock.sendall(b'\x16\x03\x01')
                reaches(server, 'outstanding_tls_handshake', 1)
                equal(scrape(server, 'unsuccessful_handshake'), 0)
                sock.sendall(b'\0\4nope')
                reaches(server, 'unsuccessful_handshake', 1)
            equal(scrape(server, 'outstanding_tls_handshake'), 0)
            with socket.create_connection(address) as sock:
                sock.sendall(b'ruok')
                reaches(server, 'unsuccessful_handshake', 2)


def test_requests_that_wait_for_the_disk_are_counted() -> None:
    with CorralServer(ADMIN + 'globalOutstandingLimit=4\nsyncLimit=60\n',
                      start=False) as server:
        disk = ShimDisk(SHIM, server.data_dir, power=False)
        server.env.update(disk.env)
        server.start()
        conns = [zkwire.open_session(server.address) for _ in range(2)]
        disk.hold_syncs(True)
        for conn in conns:
            conn.send_request(1, 'create', path='/a', flags=2)
        reaches(server, 'pending_session_queue_size', 2)
        equal(scrape(server, 'request_throttle_wait_count'), 0)
        for xid in 2, 3:
            conns[0].send_request(xid, 'create', path='/a', flags=2)
        reaches(server, 'request_throttle_wait_count', 1)
        disk.hold_syncs(False)
        reaches(server, 'pending_session_queue_size', 0)
        disk.close()


if __name__ == '__main__':
    named_tests.main(globals())
