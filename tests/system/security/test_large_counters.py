#!/usr/bin/env python3
"""Sequence counters above 31 bits need ADMIN permission, can be imported, and
are named when an export to ZooKeeper truncates them."""

import re
from pathlib import Path

from harness import named_tests, zkwire
from harness.checks import equal
from harness.corral_cli import Cli
from harness.corral_server import CorralServer
from harness.processes import capture
from harness.programs import CORRALD

LIMIT = 2 ** 31 - 1
WITHOUT_ADMIN = [(15, 'world', 'anyone')]
SEQUENTIAL = 2


def raise_counter(conn: zkwire.Conn, path: str, sequence: int) -> int:
    return int(conn.ask('restoreZnode', path=path, sequence=sequence).err)


def counter(conn: zkwire.Conn, path: str) -> int:
    return int(conn.must('getZnode', path=path).body['sequence'])


def test_a_large_counter_needs_admin_permission() -> None:
    with CorralServer() as server, \
            zkwire.open_session(server.address, 'bob:secret') as owner, \
            zkwire.open_session(server.address) as user:
        owner.must('create', path='/a', acl=WITHOUT_ADMIN + [(31, 'auth', '')])
        owner.must('create', path='/fenced')
        server.corral('subtree-acl', 'set', '/fenced', 'world:anyone:cdrw')
        for path in '/a', '/fenced':
            equal(raise_counter(user, path, LIMIT + 1), zkwire.NO_AUTH)
            equal(counter(user, path), 0)
            equal(raise_counter(user, path, LIMIT), 0)
        equal(raise_counter(owner, '/a', 2 ** 32), 0)
        equal(raise_counter(user, '/a', 2 ** 32), 0)  # This changes nothing.
        equal(raise_counter(user, '/a', 2 ** 33), zkwire.NO_AUTH)
        equal(user.must('create', path='/a/', flags=SEQUENTIAL).body['path'],
              b'/a/4294967296')


def test_import_restores_a_large_counter_if_the_acl_denies_admin() -> None:
    with CorralServer() as server, zkwire.open_session(server.address) as conn:
        cli = Cli(server.hosts)
        conn.must('create', path='/a')
        equal(raise_counter(conn, '/a', 2 ** 32), 0)
        conn.must('create', path='/a/', flags=SEQUENTIAL)
        conn.must('setACL', path='/a', acl=WITHOUT_ADMIN)
        file = Path(server.directory, 'export')
        file.write_text(cli('export', '/a'))
        cli('import', '--to', '/new', str(file))
        equal(counter(conn, '/new'), 2 ** 32 + 1)
        conn.must('create', path='/old')
        for option, path in ('--overwrite', '/old'), ('--skip-existing', '/b'):
            cli('import', option, '--to', path, str(file))
            assert counter(conn, path) > 2 ** 32
        conn.must('create', path='/closed', acl=WITHOUT_ADMIN)
        status, _, errors = cli.result('import', '--skip-existing', '--to',
                                       '/closed', str(file))
        assert status != 0 and b'requires ADMIN' in errors, errors


def test_export_names_the_counters_that_it_truncates() -> None:
    with CorralServer() as server:
        with zkwire.open_session(server.address) as conn:
            for path, value in ('/a', LIMIT), ('/b', LIMIT + 1), \
                    ('/c', 2 ** 32 + 5):
                conn.must('create', path=path)
                equal(raise_counter(conn, path, value), 0)
        server.stop()
        text = capture([CORRALD, '--without-subtree-acls',
                        '--export', server.directory + '/out',
                        server.directory + '/zoo.cfg'], status=0).stdout
        equal(sorted(re.findall(r'of (/.) was truncated from (.*)\.', text)),
              [('/b', '2147483648 to -2147483648'), ('/c', '4294967301 to 5')])


if __name__ == '__main__':
    named_tests.main(globals())
