#!/usr/bin/env python3
"""Tests an ensemble with the jute.maxbuffer that Apache Pulsar uses, 10 MiB.
Znodes up to that size can be written, replicated and sent in a snapshot. They
survive restarts, a backup, and an export to ZooKeeper's format and back.

Run with ./runtests tests/system/server/test_large_nodes.py
"""

import http.client
import os
import subprocess
import tempfile
from typing import Any, Dict, Optional, Tuple

from harness import named_tests, zkwire
from harness.checks import wait_for
from harness.corral_server import CorralServer
from harness.ensemble import Ensemble, Member
from harness.processes import capture
from harness.programs import CORRALD

LIMIT = 10485760
AROUND = 200  # bytes allowed for the rest of a request
CONFIG = 'jute.maxbuffer=%d\n' % LIMIT


def call(member: Member, op: str, **fields: Any) -> Tuple[int, Dict[str, Any]]:
    """Sends a request in a new session. Returns the error and the body."""
    conn = zkwire.open_session(member.address, timeout=10000)
    reply = conn.ask(op, **fields)
    conn.ask('closeSession')
    conn.close()
    assert reply is not None, (member, op)
    return reply.err, reply.body


def has(member: Member, path: str, version: int) -> bool:
    call(member, 'sync', path=path)
    err, body = call(member, 'exists', path=path)
    return err == 0 and body['stat']['version'] == version


def everywhere(e: Ensemble, path: str, version: int, data: bytes) -> None:
    for member in e.servers:
        wait_for(lambda: has(member, path, version), path, 30)
    assert call(member, 'getData', path=path)[1]['data'] == data


def emptied(member: Member) -> None:
    """Wipes the server's data, so that it resynchronizes from a snapshot."""
    assert member.stop() == 0
    member.wipe()
    member.start()
    member.wait_serving()


def test_largest_znode_survives_restore_resync_and_export() -> None:
    data = b'x' * (LIMIT - AROUND)
    with Ensemble(config=CONFIG) as e, tempfile.TemporaryDirectory() as place:
        e.start()
        e.wait_serving()
        follower = e.followers()[0]
        assert call(follower, 'create', path='/a', data=data)[0] == 0
        everywhere(e, '/a', 0, data)
        file = os.path.join(place, 'backup')
        follower.corral('backup', file)
        assert call(follower, 'setData', path='/a', data=b'1')[0] == 0
        everywhere(e, '/a', 1, b'1')
        e.leader().corral('restore', '--yes', file)
        everywhere(e, '/a', 0, data)
        emptied(follower)
        everywhere(e, '/a', 0, data)
        for member in e.servers:
            assert member.stop() == 0
        e.start()
        e.wait_serving()
        export_and_import(e, os.path.join(place, 'zookeeper'))
        everywhere(e, '/a', 0, data)


def export_and_import(e: Ensemble, wrote: str) -> None:
    for member in e.servers:
        assert member.stop() == 0
    subprocess.run([CORRALD, '--export', wrote, e.servers[0].config_path],
                   check=True, stdout=subprocess.DEVNULL, timeout=60)
    for member in e.servers:
        member.wipe()
        subprocess.run([CORRALD, '--import',
                        os.path.join(wrote, str(member.id)), '--import-log',
                        'none', member.config_path],
                       check=True, stdout=subprocess.DEVNULL, timeout=60)
    e.start()
    e.wait_serving()


def test_import_rejects_a_znode_larger_than_jute_maxbuffer() -> None:
    big = 'jute.maxbuffer=%d\n' % (2 * LIMIT)
    with CorralServer(big) as server, tempfile.TemporaryDirectory() as place:
        conn = zkwire.open_session(server.address)
        reply = conn.ask('create', path='/a', data=b'x' * (16 << 20))
        assert reply is not None and reply.err == 0, reply
        conn.close()
        assert server.stop() == 0
        out, config = place + '/zookeeper', place + '/zoo.cfg'
        subprocess.run([CORRALD, '--export', out,
                        server.directory + '/zoo.cfg'],
                       check=True, stdout=subprocess.DEVNULL, timeout=60)
        for lines, status in (('', 1), (big, 0)):
            with open(config, 'w') as file:
                file.write('clientPort=2181\ndataDir=%s/data\n%s' % (
                    place, lines))
            said = capture([CORRALD, '--import', out, '--import-log', 'none',
                            config], status=status)
            assert ('/a has 16777216 bytes' in said.stderr) == bool(status)


def test_http_api_accepts_values_up_to_jute_maxbuffer() -> None:
    with CorralServer('admin.serverPort=0\n' + CONFIG) as server:
        api = http.client.HTTPConnection('127.0.0.1', server.http_port(), 30)

        def ask(method: str, body: Optional[bytes] = None) -> Tuple[int, int]:
            api.request(method, '/v1/node/a?raw' if method == 'GET' else
                        '/v1/node/a', body)
            answer = api.getresponse()
            return answer.status, len(answer.read())

        assert ask('POST', b'x' * (LIMIT - AROUND))[0] == 201
        assert ask('GET') == (200, LIMIT - AROUND)
        assert ask('PUT', b'x' * LIMIT)[0] == 413
        api.close()


if __name__ == '__main__':
    named_tests.main(globals())
