#!/usr/bin/env python3
"""undo, revert and import restore znodes exactly, and in several transactions
if necessary."""

import contextlib
import os
import random
import tempfile
from typing import Any, Dict, Iterator, List, Tuple

from harness import named_tests, seeds, zkwire
from harness.checks import equal, wait_for
from harness.corral_cli import CONFIG, Cli, Terminal
from harness.corral_server import CorralServer
from harness.history_wire import READS_PAST
from harness.zkwire import Conn

BOB = ('--auth', 'digest:bob:secret')
SMALL = 'jute.maxbuffer=20000\n'
EXPIRY = 'znode.container.checkIntervalMs=50\n'
NO_EXPIRY = 'znode.container.checkIntervalMs=86400000\n'
READ, CREATE, DELETE, ADMIN, ALL = 1, 4, 8, 16, 31
PERSISTENT, SEQUENTIAL, CONTAINER, TTL = 0, 2, 4, 5
ONLY_BOB = [(ALL, 'auth', '')]
# Bob can delete and read the children, but cannot create them again.
CLOSED = [(READ | DELETE | ADMIN, 'auth', '')]


@contextlib.contextmanager
def served(config: str) -> Iterator[Tuple[Conn, Cli]]:
    with CorralServer(CONFIG + READS_PAST + config) as server, \
            zkwire.open_session(server.address, 'bob:secret') as conn:
        yield conn, Cli(server.hosts)


def create(conn: Conn, path: str, flags: int = PERSISTENT,
           **fields: Any) -> str:
    op = {CONTAINER: 'createContainer', TTL: 'createTTL'}.get(flags, 'create')
    reply = conn.must(op, path=path, flags=flags, **fields)
    return reply.body['path'].decode()


def children(conn: Conn, path: str) -> List[str]:
    names = conn.must('getChildren', path=path).body['names']
    return sorted(path + '/' + name.decode() for name in names)


def snapshot(conn: Conn, path: str) -> Dict[str, Any]:
    """Maps each path to its data, ACL and owner (its type and TTL)."""
    znode = conn.must('getZnode', path=path).body
    found = {path: (znode['data'], znode['acl'], znode['owner'])}
    for child in children(conn, path):
        found.update(snapshot(conn, child))
    return found


def counter(conn: Conn, path: str) -> int:
    return conn.must('getZnode', path=path).body['sequence']


def raise_counter(conn: Conn, path: str, sequence: int) -> None:
    conn.must('restoreZnode', path=path, sequence=sequence)


def last_zxid(conn: Conn) -> str:
    return hex(conn.must('sync', path='/').zxid)


def last_child_change(conn: Conn, path: str) -> str:
    return hex(conn.must('exists', path=path).body['stat']['pzxid'])


def exists(conn: Conn, path: str) -> bool:
    return conn.ask('exists', path=path).err != zkwire.NO_NODE


def create_random_tree(conn: Conn, rng: random.Random, path: str,
                       depth: int) -> None:
    flags = rng.choice([PERSISTENT, SEQUENTIAL, CONTAINER, TTL] if depth else
                       [PERSISTENT, CONTAINER, TTL])
    data = rng.choice([None, b'', rng.randbytes(rng.randrange(3000))])
    path = create(conn, path, flags, data=data,
                  ttl=rng.randrange(1 << 30, 1 << 40))
    if rng.random() < 0.2:
        raise_counter(conn, path, rng.choice([1 << 31, 1 << 32, 10 ** 14]) - 2)
    for index in range(rng.randrange(2 if depth < 2 else 0, 6 - depth)):
        if rng.random() < 0.3:
            conn.must('delete', path=create(conn, path + '/gone-', SEQUENTIAL))
        if depth < 3:
            create_random_tree(conn, rng, '%s/n%d-' % (path, index), depth + 1)
    conn.must('setACL', path=path, acl=rng.choice(
        [zkwire.OPEN_ACL, ONLY_BOB, CLOSED,
         CLOSED + [(READ, 'world', 'anyone')]]))


def restore_by_undo(conn: Conn, cli: Cli, path: str) -> None:
    cli(*BOB, 'deleteall', path)
    cli(*BOB, 'undo', '-y', last_child_change(conn, '/'))


def restore_by_revert(conn: Conn, cli: Cli, path: str) -> None:
    cli(*BOB, 'deleteall', path)
    cli(*BOB, 'revert', '--deleted', '-y', path)


def restore_by_import(conn: Conn, cli: Cli, path: str) -> None:
    exported = cli(*BOB, 'export', path)
    cli(*BOB, 'deleteall', path)
    cli(*BOB, 'import', stdin=exported.encode())


def test_undo_revert_and_import_restore_a_random_subtree_exactly() -> None:
    rng = random.Random(seeds.SEED)
    for config in '', SMALL:
        with served(NO_EXPIRY + config) as (conn, cli):
            for tree in range(3):
                root = '/tree%d' % tree
                create_random_tree(conn, rng, root, 0)
                before = snapshot(conn, root)
                for restore in (restore_by_undo, restore_by_revert,
                                restore_by_import):
                    used = {path: counter(conn, path) for path in before}
                    restore(conn, cli, root)
                    equal(snapshot(conn, root), before, restore.__name__)
                    for path, sequence in used.items():
                        restored = counter(conn, path)
                        assert restored == sequence or (
                            config and restored > sequence), (restore, path)
                for path, sequence in used.items():
                    conn.must('setACL', path=path, acl=ONLY_BOB)
                    name = create(conn, path + '/x', SEQUENTIAL)
                    assert int(name[len(path) + 2:]) >= sequence, name


def test_restore_does_not_reuse_later_sequence_numbers() -> None:
    with served('') as (conn, cli):
        create(conn, '/jobs')
        create(conn, '/jobs/a')
        for undoes in False, True:
            early = last_zxid(conn)
            conn.must('delete', path='/jobs/a')
            words = ['undo', last_zxid(conn)] if undoes else \
                ['revert', '/jobs', '-R', '--at', early]
            raise_counter(conn, '/jobs', counter(conn, '/jobs') + 10)
            used = counter(conn, '/jobs')
            cli('deleteall', '/jobs')
            cli(*words, '-y')
            equal(counter(conn, '/jobs'), used, words)


def test_revert_raises_the_sequence_counter_of_a_recreated_parent() -> None:
    with served('') as (conn, cli):
        create(conn, '/jobs')
        raise_counter(conn, '/jobs', 7)
        old = create(conn, '/jobs/n-', SEQUENTIAL)
        cli('deleteall', '/jobs')
        create(conn, '/jobs')
        cli('revert', '--deleted', '-y', '/jobs')
        equal(children(conn, '/jobs'), [old])
        equal(counter(conn, '/jobs'), 8)


def test_raising_a_sequence_counter_causes_no_log_entry_or_event() -> None:
    with served('') as (conn, cli):
        create(conn, '/a')
        conn.must('addWatch', path='/a', mode=1)
        raise_counter(conn, '/a', 5)
        raise_counter(conn, '/a', 3)
        equal(create(conn, '/a/', SEQUENTIAL), '/a/0000000005')
        equal([event.body['path'] for event in conn.events],
              [b'/a/0000000005'])
        equal([entry['path'] for entry in cli.json('log', '-R', '/a')
               if entry['path']], ['/a/0000000005', '/a'])


def wait_for_an_expiry_pass(conn: Conn) -> None:
    create(conn, '/sentinel', TTL, ttl=1)
    wait_for(lambda: not exists(conn, '/sentinel'), 'a TTL znode to expire')


def test_a_counter_in_a_container_survives_being_restored() -> None:
    def restore_from_history(conn: Conn, cli: Cli, path: str) -> None:
        exported = cli(*BOB, 'export', '--at', 'now', path)
        cli(*BOB, 'deleteall', path)
        cli(*BOB, 'import', stdin=exported.encode())

    with served(EXPIRY) as (conn, cli):
        for restore in (restore_by_import, restore_from_history,
                        restore_by_undo, restore_by_revert):
            path = create(conn, '/' + restore.__name__, CONTAINER)
            cli('counter', path, '7')
            restore(conn, cli, path)
            wait_for_an_expiry_pass(conn)
            equal(cli('counter', path, '1').strip(), '8', path)


def test_an_interrupted_undo_or_revert_is_safe_and_can_be_repeated() -> None:
    large = b'x' * 12000
    with served(SMALL + EXPIRY) as (conn, cli):
        create(conn, '/q')
        create(conn, '/q/app')
        create(conn, '/q/app/box', CONTAINER, data=large)
        create(conn, '/q/app/box/n-', SEQUENTIAL, data=large)
        conn.must('delete', path=create(conn, '/q/app/box/n-', SEQUENTIAL))
        create(conn, '/q/app/last', data=large, acl=ONLY_BOB)
        conn.must('setACL', path='/q/app', acl=CLOSED)
        before = snapshot(conn, '/q')
        for undo in False, True:
            cli(*BOB, 'deleteall', '/q/app')
            words = (['undo', last_child_change(conn, '/q')] if undo else
                     ['revert', '--deleted', '/q/app'])
            used = 2 + undo
            cli('quota', 'set', '/q', '-N', '3')
            assert 'same command again' in cli(*BOB, *words, '--dry-run')
            status, _, error = cli.result(*BOB, *words, '-y')
            assert status != 0 and b'were committed' in error, error
            wait_for_an_expiry_pass(conn)
            equal(children(conn, '/q/app'), ['/q/app/box'])
            equal(children(conn, '/q/app/box'), [])
            assert counter(conn, '/q/app/box') >= used
            for line in 'ls /q/app', 'create /q/app/x', 'setacl /q/app ' \
                    'world:anyone:r':
                cli(*line.split(), status=6)
            cli(*BOB, 'create', '/q/app/x', status=6)
            cli('quota', 'delete', '/q')
            cli(*BOB, *words, '-y')
            equal(snapshot(conn, '/q'), before)
        conn.must('delete', path=children(conn, '/q/app/box')[0])
        wait_for(lambda: not exists(conn, '/q/app/box'), 'the container to go')


def test_repeating_a_failed_revert_finishes_restoring_the_parent() -> None:
    with served(SMALL) as (conn, cli):
        create(conn, '/q')
        create(conn, '/q/box', CONTAINER, data=b'x' * 12000)
        create(conn, '/q/box/a', data=b'x' * 12000)
        before = snapshot(conn, '/q')
        cli('deleteall', '/q/box')
        cli('quota', 'set', '/q', '-N', '2')
        assert cli.result('revert', '--deleted', '/q/box', '-y')[0] != 0
        cli('quota', 'delete', '/q')
        create(conn, '/q/box/a', data=b'x' * 12000)
        plan, = cli.json('revert', '--deleted', '/q/box', '-y')
        equal([step['why'] for step in plan['steps']], ['unfinished'])
        equal(snapshot(conn, '/q'), before)


def test_revert_changes_nothing_if_a_znode_exceeds_the_request_limit() -> None:
    with served(SMALL) as (conn, cli):
        create(conn, '/a', data=b'x' * 5000)
        create(conn, '/a/full')
        conn.must('setData', path='/a/full', data=b'x' * 19960)
        cli('deleteall', '/a')
        error = cli.result('revert', '--deleted', '/a', '-y')[2]
        assert b'nothing was changed: /a/full does not fit' in error, error
        assert not exists(conn, '/a')


def test_revert_keeps_a_znode_that_was_created_concurrently() -> None:
    with served(SMALL) as (conn, cli), tempfile.TemporaryDirectory() as home:
        create(conn, '/q')
        for name in 'abc':
            create(conn, '/q/' + name, data=b'x' * 12000)
        raise_counter(conn, '/q/c', 7)
        create(conn, '/q/c/child')
        before = snapshot(conn, '/q')
        cli(stdin=b'deleteall /q/a\ndeleteall /q/b\ndeleteall /q/c\n')
        terminal = Terminal(cli, 'revert', '--deleted', '/q', home=home)
        terminal.see('Type yes')
        create(conn, '/q/c', data=b'new')
        terminal.type('yes\n')
        terminal.see('in the meantime: 1')
        equal(terminal.end(), 0)
        equal(snapshot(conn, '/q'),
              {**before, '/q/c': (b'new', *before['/q/c'][1:])})
        equal(counter(conn, '/q/c'), 8)


def test_revert_reports_but_keeps_a_new_znode_that_reuses_a_deleted_name(
) -> None:
    with served('') as (conn, cli):
        for data, count in (b'old', 2), (b'new', 1):
            cli.result('deleteall', '/q')
            create(conn, '/q')
            for _ in range(count):
                create(conn, '/q/', SEQUENTIAL, data=data)
        plan, = cli.json('revert', '--deleted', '/q', '-y')
        equal([step['action'] for step in plan['steps']], ['stays', 'create'])


def test_revert_reports_a_parent_that_was_recreated_without_its_acl() -> None:
    with served('') as (conn, cli):
        create(conn, '/app')
        create(conn, '/app/jobs', acl=ONLY_BOB)
        raise_counter(conn, '/app/jobs', 7)
        old = create(conn, '/app/jobs/n-', SEQUENTIAL)
        before = snapshot(conn, '/app')
        cli(*BOB, 'deleteall', '/app')
        create(conn, '/app')
        create(conn, '/app/jobs')
        plan, = cli.json(*BOB, 'revert', '--deleted', '/app', '-y')
        equal([(step['action'], step['path']) for step in plan['steps']],
              [('stays', '/app/jobs'), ('create', old)])
        equal(counter(conn, '/app/jobs'), 8)
        cli(*BOB, 'revert', '/app/jobs', '--at', plan['zxid'], '-y')
        equal(snapshot(conn, '/app'), before)


def test_import_reserves_sequence_numbers_before_creating_children() -> None:
    with served('') as (conn, cli):
        create(conn, '/q')
        for _ in range(3):
            create(conn, '/q/', SEQUENTIAL)
        exported = cli('export', '/q').encode()
        for exists_before in False, True:
            cli('deleteall', '/q')
            if exists_before:
                create(conn, '/q')
            cli('import', '--skip-existing', stdin=exported)
            first = conn.must('exists', path=children(conn, '/q')[0])
            stat, = cli.json('stat', '/q', '--at',
                             hex(first.body['stat']['czxid'] - 1))
            equal(stat['stat']['cversion'], 2 * 3)


def test_a_container_survives_the_replacement_of_its_children() -> None:
    with served(SMALL + EXPIRY) as (conn, cli):
        create(conn, '/q')
        create(conn, '/q/box', CONTAINER)
        for name in 'ab':
            create(conn, '/q/box/' + name, data=b'x' * 12000)
        before, zxid = snapshot(conn, '/q'), last_zxid(conn)
        create(conn, '/q/box/new')
        for name in 'ab':
            conn.must('delete', path='/q/box/' + name)
        cli('quota', 'set', '/q', '-B', '100')
        assert cli.result('revert', '-R', '/q', '--at', zxid, '-y')[0] != 0
        wait_for_an_expiry_pass(conn)
        equal(children(conn, '/q/box'), [])
        cli('quota', 'delete', '/q')
        cli('revert', '-R', '/q', '--at', zxid, '-y')
        equal(snapshot(conn, '/q'), before)


def test_old_data_is_restored_together_with_its_acl() -> None:
    with served('') as (conn, cli):
        create(conn, '/a', data=b'secret')
        create(conn, '/a/child')
        conn.must('setACL', path='/a', acl=CLOSED)
        before, zxid = snapshot(conn, '/a'), last_zxid(conn)
        conn.must('setACL', path='/a', acl=zkwire.OPEN_ACL)
        conn.must('setData', path='/a', data=b'public')
        conn.must('delete', path='/a/child')
        plan, = cli.json(*BOB, 'revert', '-R', '/a', '--at', zxid, '-y')
        equal(snapshot(conn, '/a'), before)
        equal({entry['zxid'] for entry in cli.json(
            *BOB, 'log', '-R', '/a', '-n', '4')}, {plan['applied']})


def test_a_large_deleteall_is_reversed_by_one_command() -> None:
    count = 100000 if os.environ.get('LONG') else 12000
    with served('') as (conn, cli):
        create(conn, '/app')
        for first in range(0, count, 2000):
            conn.must('multi', ops=[
                ('create', {'path': '/app/item-%d' % n, 'data': b'x' * 100})
                for n in range(first, first + 2000)])
        before = cli('export', '/app')
        cli('deleteall', '/app')
        plan, = cli.json('revert', '--deleted', '-y', '/app')
        assert plan['transactions'] > 1
        assert cli('export', '/app') == before


if __name__ == '__main__':
    named_tests.main(globals())
