#!/usr/bin/env python3
"""The recovery of a deleted queue does not repeat finished jobs."""

from typing import Iterator, List

from harness import named_tests, zkwire
from harness.checks import equal
from harness.corral_cli import Cli
from harness.corral_server import CorralServer

server: CorralServer = named_tests.UNSET
owner: Cli = named_tests.UNSET


def case_fixture() -> Iterator[None]:
    """The owner of the queue is no administrator."""
    global server, owner
    with CorralServer() as server:
        owner = Cli(server.hosts, CORRAL_AUTH='digest:owner:secret')
        with zkwire.open_session(server.address, 'owner:secret') as conn:
            acl = [(31, 'auth', '')]
            for path in '/app', '/app/q', '/app/q/entries', '/app/q/taken':
                conn.must('create', path=path, acl=acl)
            for job in range(10):
                conn.must('create', path='/app/q/entries/entry-100-', flags=2,
                          data=b'%d' % job, acl=acl)
        yield


def work(count: int) -> List[int]:
    return [int(owner('queue', 'take', '--attempts', '3', '/app/q', '--',
                      'cat')) for _ in range(count)]


def expect_jobs(first: int) -> None:
    equal(int(owner('queue', 'count', '/app/q')), 10 - first)
    equal(work(10 - first), list(range(first, 10)))


def last_change(path: str) -> int:
    return int(owner.json('log', '-n', '1', path)[0]['zxid'], 16)


def finish_in_one_transaction(jobs: range) -> None:
    with zkwire.open_session(server.address, 'owner:secret') as conn:
        lines = ''
        for job in jobs:
            name = 'entry-100-%010d' % job
            conn.must('create', path='/app/q/taken/' + name, flags=1,
                      acl=[(31, 'auth', '')])
            lines += 'delete /app/q/taken/%s\n' % name
            lines += 'delete /app/q/entries/%s\n' % name
        owner('multi', stdin=lines.encode())


def delete_in_batches(size: int, top: str = '/app/q') -> None:
    """Deletes a subtree as ZooKeeper's clients do, children first."""
    paths = owner('ls', '-R', top).split()[::-1]
    for start in range(0, len(paths), size):
        owner('multi', stdin=''.join(
            'delete %s\n' % path
            for path in paths[start:start + size]).encode())


def test_revert_omits_the_jobs_that_finished_before_a_deleteall() -> None:
    work(5)
    # A consumer of a queue without locks deletes only the item.
    owner('delete', '/app/q/entries/entry-100-0000000005')
    owner('deleteall', '/app/q')
    owner('revert', '--yes', '--deleted', '/app/q')
    expect_jobs(6)


def test_revert_of_a_parent_omits_the_finished_jobs() -> None:
    work(6)
    owner('deleteall', '/app/q')
    owner('revert', '--yes', '--deleted', '/app')
    expect_jobs(6)


def test_revert_covers_all_batches_but_not_the_finished_jobs() -> None:
    for round, size in enumerate((1, 3, 4, 5), 1):
        work(1)
        delete_in_batches(size)
        owner('revert', '--yes', '--deleted', '/app/q')
        equal(int(owner('queue', 'count', '/app/q')), 10 - round, size)
    expect_jobs(4)


def test_revert_omits_the_jobs_that_finished_in_one_transaction() -> None:
    for first, size in (0, None), (3, 1), (6, 3):
        finish_in_one_transaction(range(first, first + 3))
        if size is None:
            owner('deleteall', '/app/q')
        else:
            delete_in_batches(size)
        owner('revert', '--yes', '--deleted', '/app/q')
        equal(int(owner('queue', 'count', '/app/q')), 7 - first, size)
    expect_jobs(9)


def test_revert_of_only_the_entries_omits_the_finished_jobs() -> None:
    for first, size in (0, None), (3, 1), (6, 2):
        finish_in_one_transaction(range(first, first + 2))
        work(1)
        if size is None:
            owner('deleteall', '/app/q/entries')
        else:
            delete_in_batches(size, '/app/q/entries')
        owner('revert', '--yes', '--deleted', '/app/q/entries')
        equal(int(owner('queue', 'count', '/app/q')), 7 - first, size)
    expect_jobs(9)


def test_revert_of_the_entries_ignores_the_changes_of_their_siblings() -> None:
    owner('create', '/app/q/old')
    owner('delete', '/app/q/entries/entry-100-0000000000')
    owner('create', '/app/q/new')
    owner('delete', '/app/q/old')
    delete_in_batches(1, '/app/q/entries')
    owner('revert', '--yes', '--deleted', '/app/q/entries')
    equal(owner('ls', '/app/q').split(), ['entries', 'new', 'taken'])
    equal(owner('queue', 'count', '/app/q'), '10\n')


def test_revert_of_the_entries_needs_no_access_to_their_parent() -> None:
    owner('setacl', '/app/q', 'world:anyone:cdwa')
    for name in owner('ls', '/app/q/entries').split():
        owner('delete', '/app/q/entries/' + name)
    owner('revert', '--yes', '--deleted', '/app/q/entries')
    delete_in_batches(4, '/app/q/entries')
    # The history still applies the ACL that the parent had at the time.
    owner('setacl', '/app/q', 'world:anyone:cdrwa')
    owner('revert', '--yes', '--deleted', '/app/q/entries')
    equal(owner('queue', 'count', '/app/q'), '10\n')


def test_revert_of_the_entries_covers_an_acl_change_of_their_parent() -> None:
    owner('setacl', '/app/q', 'world:anyone:cdwa')
    owner('delete', '/app/q/entries/entry-100-0000000000')
    owner('setacl', '/app/q', 'world:anyone:cdrwa')
    delete_in_batches(1, '/app/q/entries')
    owner('revert', '--yes', '--deleted', '/app/q/entries')
    equal(owner('queue', 'count', '/app/q'), '10\n')


def test_revert_covers_a_batch_that_deleted_the_locks_of_other_jobs() -> None:
    with zkwire.open_session(server.address, 'owner:secret') as conn:
        for job in range(2):
            conn.must('create', path='/app/q/taken/entry-100-%010d' % job,
                      flags=1, acl=[(31, 'auth', '')])
        owner('multi', stdin=b'''delete /app/q/taken/entry-100-0000000001
delete /app/q/taken/entry-100-0000000000
delete /app/q/entries/entry-100-0000000009
delete /app/q/entries/entry-100-0000000008
''')
    delete_in_batches(4)
    owner('revert', '--yes', '--deleted', '/app/q')
    equal(owner('queue', 'count', '/app/q'), '10\n')


def test_a_repeated_undo_skips_the_jobs_that_have_finished_since() -> None:
    owner('deleteall', '/app/q')
    undo = 'undo', '--yes', hex(last_change('/app/q'))
    owner(*undo)
    work(2)
    equal(owner(*undo, status=5).count('has changed since then'), 2)
    expect_jobs(2)


def test_a_repeated_revert_skips_the_jobs_that_have_finished_since() -> None:
    owner('deleteall', '/app/q')
    before = hex(last_change('/app/q') - 1)
    owner('revert', '--yes', '--deleted', '/app/q')
    work(2)
    owner('revert', '--yes', '--deleted', '/app/q', status=5)
    owner('revert', '--yes', '--deleted', '--at', before, '/app/q', status=5)
    expect_jobs(2)
    owner('revert', '--yes', '-R', '--at', before, '/app/q')
    expect_jobs(0)


def test_jobs_are_restored_although_new_jobs_have_reused_their_names() -> None:
    owner('deleteall', '/app/q')
    deletion = hex(last_change('/app/q'))
    for _ in range(3):
        owner('queue', 'put', '/app/q', '9')
    work(3)
    owner('deleteall', '/app/q')
    # The new jobs had open ACLs, so their data is private.
    owner('undo', '--yes', deletion, status=6)
    owner('--auth-file', server.operator_file, 'undo', '--yes', deletion)
    expect_jobs(0)


def test_a_second_deleteall_does_not_finish_the_remaining_jobs() -> None:
    owner('deleteall', '/app/q')
    deletion = last_change('/app/q')
    owner('undo', '--yes', hex(deletion))
    work(2)
    for words in (('undo', hex(deletion)),
                  ('revert', '--deleted', '--at', hex(deletion - 1),
                   '/app/q')):
        owner('deleteall', '/app/q')
        owner(*words, '--yes')
        equal(owner('queue', 'count', '/app/q'), '8\n', words)
    expect_jobs(2)


def test_undo_restores_what_was_re_created_and_cleared_again() -> None:
    owner('create', '/app/config', 'default', 'creator')
    before = owner('ls', '-R', '/app')
    owner('deleteall', '/app')
    deletion = hex(last_change('/app'))
    owner('create', '-p', '/app/config', 'default')
    owner('deleteall', '/app')
    owner('undo', '--yes', deletion)
    equal(owner('ls', '-R', '/app'), before)


if __name__ == '__main__':
    named_tests.main(globals())
