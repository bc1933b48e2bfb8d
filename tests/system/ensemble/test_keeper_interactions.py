#!/usr/bin/env python3
"""Tests ClickHouse Keeper's write operations in combination with failover,
watches, the audit log, quotas, observer masters and undo."""

import re
from typing import Any, Tuple

from harness import named_tests, zkwire
from harness.checks import equal
from harness.corral_server import CorralServer
from harness.ensemble import Ensemble

EPHEMERAL = 1
PERSISTENT_RECURSIVE = 1
EVENT_NAMES = {1: 'create', 2: 'delete'}

Operation = Tuple[str, Any]


def op(name: str, path: str, **fields: Any) -> Operation:
    return name, {'path': path, **fields}


def commit(conn: zkwire.Conn, *ops: Operation) -> int:
    """Sends a multi that must succeed, and returns its zxid."""
    reply = conn.must('multi', ops=ops)
    equal([result[:2] for result in reply.body['results']],
          [(zkwire.OPS[name], 0) for name, _ in ops])
    return int(reply.zxid)


def test_resent_operations_trigger_watches_and_audit_records_only_once(
) -> None:
    requests = [(op('createIfNotExists', '/a'), 0),
                (op('createIfNotExists', '/a'), 0),
                (op('createIfNotExists', '/a/b', flags=EPHEMERAL), 0),
                (op('tryRemove', '/a'), 0),
                (op('removeRecursive', '/a', limit=1), zkwire.NOT_EMPTY),
                (op('removeRecursive', '/a'), 0)]
    changes = [('create', '/a'), ('create', '/a/b'),
               ('delete', '/a/b'), ('delete', '/a')]
    with Ensemble(config='audit.enable=true').running() as e:
        leader, home = e.leader(), e.followers()[0]
        with zkwire.open_session(home.address) as conn:
            conn.must('addWatch', path='/a', mode=PERSISTENT_RECURSIVE)
            leader.pause()
            for (name, fields), _ in requests:
                conn.send_request(conn.next_xid(), name, **fields)
            home.wait_until(
                lambda: home.info().get('Outstanding') == str(len(requests)),
                'the requests to be forwarded', 20)
            leader.kill()
            replies = [conn.read_reply()
                       for _ in range(len(requests) + len(changes))]
            conn.must('create', path='/end')
            equal(conn.events, [])
        equal([reply.err for reply in replies if reply.xid != -1],
              [err for _, err in requests])
        equal([(EVENT_NAMES[reply.body['type']], reply.body['path'].decode())
               for reply in replies if reply.xid == -1], changes)
        home.wait_log('znode=/end')
        equal(re.findall(r'operation=(\w+)\tznode=(/a\S*).*result=success',
                         home.log_text()), changes)


def test_a_subtree_with_a_full_quota_can_be_replaced_and_restored() -> None:
    with CorralServer() as server, zkwire.open_session(server.address) as conn:
        commit(conn, op('create', '/a'), op('create', '/a/old', data=b'x'))
        server.corral('quota', 'set', '/a', '-N', '2')
        zxid = commit(conn, op('checkNotExists', '/missing/child'),
                      op('removeRecursive', '/a'),
                      op('createIfNotExists', '/a'),
                      op('createIfNotExists', '/a/new'),
                      op('tryRemove', '/a/old'))
        equal(conn.ask('createIfNotExists', path='/a/old').err,
              zkwire.QUOTA_EXCEEDED)
        server.corral('undo', '--yes', hex(zxid))
        listing = conn.must('listWithData', path='/a').body
        equal((listing['names'], listing['data']), ([b'old'], [b'x']))


def test_an_observer_master_relays_large_multis_and_rejections() -> None:
    checks = [op('checkNotExists', '/a')] * 10001
    with Ensemble(observers=1) as e:
        port = e.ports.take()
        for member in e.servers:  # The port is shared, so the hosts differ.
            member.config += 'observerMasterPort=%d\n' % port
            member.host = '127.0.0.%d' % (10 + member.id)
        e.start().wait_serving()
        with zkwire.open_session(e.observers[0].address) as conn:
            commit(conn, *checks, op('createIfNotExists', '/b'))
            reply = conn.must('multi',
                              ops=[*checks, op('checkNotExists', '/b')])
            equal([result[1] for result in reply.body['results']],
                  [0] * len(checks) + [zkwire.NODE_EXISTS])


if __name__ == '__main__':
    named_tests.main(globals())
