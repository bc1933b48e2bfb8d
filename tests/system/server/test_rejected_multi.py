#!/usr/bin/env python3
"""Checks that clients report the error of a multi that is rejected as a whole.

zoo_multi() in Apache's C client ignores the error in the reply's header, and
aborts the process if the reply has no body."""

from typing import List

from harness import dropin, libcorral, named_tests, zkwire
from harness.checks import equal, wait_for
from harness.corral_cli import Cli
from harness.corral_server import CorralServer
from harness.ensemble import Ensemble
from harness.libcorral import BAD_ARGUMENTS, OK
from harness.processes import capture
from harness.zkwire import NOT_READ_ONLY

SET_DATA = 2


def check_codes(hosts: str, multis: List[str], codes: List[int]) -> None:
    """Checks the results of both zoo_multi() and zoo_amulti()."""
    dropin.need(dropin.APACHE_HEADERS + '/zookeeper/zookeeper.h')
    with dropin.Program(['rejected_multi.c'], dropin.APACHE_HEADERS,
                        flags=['-DTHREADED']) as program:
        done = capture([program.path, hosts, *multis])
    assert done.returncode == 0, done
    equal(done.stdout.splitlines(), ['%d %d' % (code, code) for code in codes])


def test_multi_with_10001_operations_succeeds() -> None:
    with CorralServer() as server:
        Cli(server.hosts)('multi', stdin=b''.join(
            b'create /%d\n' % number for number in range(10001)))
        check_codes(server.hosts, ['10001:0'], [OK])


def test_oversized_multi_returns_bad_arguments() -> None:
    with CorralServer() as server:
        check_codes(server.hosts, ['2:600000'], [BAD_ARGUMENTS])


def test_too_expensive_multi_returns_bad_arguments() -> None:
    """The last multi shows that the session is still usable."""
    with CorralServer() as server:
        conn = zkwire.open_session(server.address)
        for number in range(40):
            acl = [(31, 'world', 'anyone')] + [
                (1, 'digest', '%d-%d:%s' % (number, entry, 'a' * 600))
                for entry in range(500)]
            reply = conn.ask('create', path='/%d' % number, acl=acl)
            equal(reply.err, OK)
        check_codes(server.hosts, ['40:0', '2:0'], [BAD_ARGUMENTS, OK])


def test_multi_on_a_read_only_server_returns_not_read_only() -> None:
    with Ensemble(
            config='readonlymode.enabled=true\ntickTime=200\n').running() as e:
        survivor = e.servers[0]
        for member in e.servers[1:]:
            member.kill()
        wait_for(lambda: survivor.word('isro') == 'ro', 'read-only mode')
        check_codes(survivor.hosts, ['2:0'], [NOT_READ_ONLY])


def test_libcorral_reports_the_size_limit() -> None:
    with CorralServer('jute.maxbuffer=5000\n') as server, \
            libcorral.Client(server.hosts) as client:
        operations = (libcorral.Operation * 2)(
            *[libcorral.Operation(SET_DATA, b'/' + b'a' * 3000)] * 2)
        equal(libcorral.call('multi_wait', client.handle, operations, 2, None),
              BAD_ARGUMENTS)
        assert '5000' in libcorral.reason(), libcorral.reason()


if __name__ == '__main__':
    named_tests.main(globals())
