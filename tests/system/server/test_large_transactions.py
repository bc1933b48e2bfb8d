#!/usr/bin/env python3
"""Memory usage and audit records of the largest transactions."""

import os

from harness import expensive_requests as table, named_tests, zkwire
from harness.checks import wait_for
from harness.corral_server import CorralServer
from harness.ensemble import Ensemble
from harness.programs import CORRALD, uses_asan

CONFIG = 'audit.enable=true\nleaderTimeoutMs=20000\nsyncLimit=20\n'
MEMORY_LIMIT = 256 << 20


def test_multis_of_a_disconnected_client_are_audited_within_the_memory_limit(
) -> None:
    """The server discards all requests in one step. If it decoded each of them
    for the audit log, it would exceed its memory limit."""
    count = 30
    # The invalid path saves the leader the work of preparing the multis.
    multi = table.multi('check', ['?'] * 55000)
    # A server that knew its real limit would forward only a few multis.
    with Ensemble(5, config=CONFIG + 'memoryMax=8G\n') as ensemble:
        if not uses_asan(CORRALD):  # AddressSanitizer reserves terabytes.
            for member in ensemble.servers:
                member.prefix = ['prlimit', '--data=%d' % MEMORY_LIMIT]
        ensemble.running()
        leader = ensemble.leader()
        follower, *others = ensemble.followers()
        client = table.Client(follower.address, logins=0)
        for other in others:  # Without a quorum, the multis stay in flight.
            other.pause()
        client.sock.sendall(multi * count)
        wait_for(lambda: follower.info(30).get('Outstanding') == str(count),
                 'the follower to forward the multis')
        client.close()
        wait_for(lambda: 'sid=' not in follower.word('cons'),
                 'the follower to close the connection')
        leader.kill()
        follower.wait_until(
            lambda: follower.log_text().count(
                'operation=multiOperation\tresult=invoked') == count,
            'an audit record for each multi', 60)


def test_the_audit_queue_holds_the_records_of_a_large_multi() -> None:
    count = 45000
    server = CorralServer('audit.enable=true\n', start=False)
    path = os.path.join(server.directory, 'pipe')
    os.mkfifo(path)
    server.config += 'audit.file=%s\n' % path
    with server, open(os.open(path, os.O_RDWR), 'rb') as pipe:
        server.start()
        with zkwire.open_session(server.address) as conn:
            conn.must('multi', ops=[('setData', {'path': '/'})] * count)
        assert b'operation=serverStart' in pipe.readline()
        for _ in range(count):
            line = pipe.readline()
            assert b'operation=setData' in line, line


if __name__ == '__main__':
    named_tests.main(globals())
