#!/usr/bin/env python3
"""Tests "corral recipe" with unusual layouts, and "corral queue requeue".
tests/interop/test_recipe_view.py covers the usual layouts."""

import re
from typing import Iterator, List

from harness import apache_server, named_tests
from harness.checks import equal, wait_for
from harness.corral_cli import Cli, Follower, corral
from harness.proxy import MULTIS, Interrupter
from kazoo.client import KazooClient
from kazoo.security import make_acl, make_digest_acl

cli: Cli = named_tests.UNSET
zk: KazooClient = named_tests.UNSET
ID = '0123456789abcdef' * 2
ITEM = 'entry-007-0000000000'
ALICE = {'CORRAL_AUTH': 'digest:alice:secret'}


def script_fixture() -> Iterator[None]:
    global cli, zk
    with corral() as server:
        cli = Cli(server.hosts)
        zk = KazooClient(server.hosts, auth_data=[('digest', 'alice:secret')])
        zk.start()
        yield
        zk.stop()
        zk.close()


def summary(path: str) -> str:
    return cli('recipe', path).splitlines()[0]


def ephemeral(path: str, data: bytes = b'') -> None:
    zk.create(path, data, ephemeral=True, makepath=True)


def fail_item(client: Cli, path: str) -> None:
    client('queue', 'put', '--priority', '7', path, 'bad job')
    client('queue', 'take', '--fail-status', '1', path, '--', 'false',
           status=1)


def refusal(status: int, *args: str) -> str:
    code, _, err = cli.result('queue', 'requeue', *args)
    assert code == status, (code, err)
    return err.decode()


def test_ordinary_znodes_are_no_recipe() -> None:
    assert 'does not exist' in summary('/missing')
    for path in '/plain/a', '/plain/entries', '/plain/' + ID, '/plain/leases':
        zk.create(path, makepath=True)
    zk.set('/plain', b'3')
    ephemeral('/plain/owner')
    ephemeral('/plain/locks/%s__lock__0000000000' % ID)
    for path in '/', '/plain', '/plain/a':
        equal((path, cli.json('recipe', path)[0]['kinds']), (path, []))
        equal(cli('contenders', path), '')
    equal(len(cli.json('contenders', '/plain/locks')), 1)
    cli('recipe', 'no/slash//', status=2)


def test_an_ambiguous_layout_names_its_candidates() -> None:
    ephemeral('/ids/' + ID, b'port 8080')
    ephemeral('/numbered/n_0000000001')
    for path, kinds in (('/ids', 'semaphore, barrier or group'),
                        ('/numbered', 'lock, election or group')):
        equal(summary(path), 'Ambiguous layout: 1 ephemeral znode could '
              'belong to a %s.' % kinds)
        code, out, err = cli.result('contenders', path)
        equal((code, out), (0, b''))
        assert b"see 'corral recipe'" in err, err


def test_two_recipes_on_one_path_are_both_reported() -> None:
    cli('queue', 'put', '/both', 'x')
    ephemeral('/both/%s__rlock__0000000009' % ID)
    equal(summary('/both'), 'Lock: 1 holding, 0 waiting. Another recipe uses '
          'the same path. Queue: 1 waiting, 0 running, 0 failed.')


def test_revoke_leaves_the_member_of_a_barrier_alone() -> None:
    ephemeral('/barrier/' + ID)
    cli('revoke', '/barrier', status=3)
    equal(zk.get('/barrier/' + ID)[0], b'')


def test_other_znodes_below_a_lock_are_not_its_contenders() -> None:
    """Each znode sorts before the holder in the library's wait queue."""
    for number, (name, is_ephemeral) in enumerate([
            (ID, False), (ID, True), ('leases/' + ID, False),
            ('leases/%s__lock__0000000000' % ID, True),
            ('locks/%s__lock__0000000000' % ID, True)]):
        path = '/nested/%d' % number
        other = path + '/' + name
        holder = '%s/%s__lock__0000000001' % (path, ID)
        zk.create(other, b'precious', ephemeral=is_ephemeral, makepath=True)
        ephemeral(holder, b'anna')
        equal([(one['path'], one['holds'])
               for one in cli.json('contenders', path)], [(holder, True)])
        code, _, err = cli.result('lock', '--wait', '0s', path, '--', 'true')
        assert code != 0 and b'held by anna' in err, err
        cli('revoke', path)
        equal((zk.get(other)[0], zk.get(holder)[0]),
              (b'precious', b'__REVOKE__'))


def test_a_semaphore_is_recognized_without_a_limit_or_wait_queue() -> None:
    cli('create', '/described', 'export slots')
    holder = Follower(cli, 'semaphore', '-n', '2', '/described')
    holder.line()
    # The servers delete this empty container after a minute.
    wait_for(lambda: not zk.get_children('/described-__lock__'), 'the lease')
    zk.delete('/described-__lock__')
    equal(summary('/described'), 'Semaphore: 1 holding, 0 waiting.')
    equal(len(cli.json('contenders', '/described')), 1)
    cli('revoke', '/described')
    holder.end()


def test_wrapped_sequence_numbers_keep_their_order() -> None:
    for number in '-2147483648', '2147483646':
        ephemeral('/wrapped/%s__lock__%s' % (ID, number), number.encode())
    equal([(one['data'], one['holds'])
           for one in cli.json('contenders', '/wrapped')],
          [('2147483646', True), ('-2147483648', False)])
    ephemeral('/wide/n_10000000000')
    assert summary('/wide').startswith('Ambiguous'), summary('/wide')


def test_a_group_has_the_members_that_member_list_prints() -> None:
    for name in 'ready', 'steady':
        ephemeral('/crew/' + name)
    equal([one['name'] for one in
           cli.json('recipe', '/crew')[0]['participants']],
          ['ready', 'steady'])
    equal(len(cli('member', 'list', '/crew').splitlines()), 2)


def test_the_marker_of_a_counter_is_no_member() -> None:
    ephemeral('/counter/add-' + ID)
    equal(cli.json('recipe', '/counter')[0]['kinds'], [])


def test_unreadable_members_are_not_reported_as_absent() -> None:
    zk.ensure_path('/private')
    zk.create('/private/alpha', ephemeral=True,
              acl=[make_digest_acl('alice', 'secret', all=True)])
    assert 'may not read' in summary('/private'), summary('/private')
    assert cli('recipe', '/private', env=ALICE).startswith('Group: 1 member.')


def test_a_member_that_joins_a_started_round_is_running() -> None:
    def states() -> List[str]:
        found = cli.json('recipe', '/late')[0]
        return [one['state'] for one in found['participants']]

    members = []
    for count in 1, 2:
        members.append(Follower(cli, 'barrier', 'enter', '--at-least', '/late',
                                '1', '--', 'sleep', '600'))
        wait_for(lambda: states() == ['running'] * count, 'the member')
    for member in members:
        member.process.terminate()
    for member in members:
        member.end()


def test_the_znodes_inside_a_queue_are_no_recipes() -> None:
    cli('queue', 'put', '/inside', 'x')
    ephemeral('/inside/taken/entry-100-0000000000')
    ephemeral('/inside/puts/' + ID)
    for name in 'entries', 'taken', 'puts':
        equal(summary('/inside/' + name),
              'The znode is part of the queue at its parent.')


def test_the_lock_of_a_canceled_item_is_not_counted() -> None:
    cli('queue', 'put', '/canceled', 'x')
    ephemeral('/canceled/taken/entry-100-0000000099')
    equal(summary('/canceled'), 'Queue: 1 waiting, 0 running, 0 failed.')


def test_an_unreadable_count_is_unknown() -> None:
    fail_item(cli, '/hidden')
    zk.set_acls('/hidden/failed/entries',
                [make_digest_acl('alice', 'secret', all=True)])
    found = cli.json('recipe', '/hidden')[0]
    equal((found['waiting'], found['failed'], found['failed_items']),
          (0, None, []))
    assert 'permission denied' in found['summary'], found


def test_long_lists_are_counted_but_truncated() -> None:
    zk.ensure_path('/long/group')
    fail_item(cli, '/long/queue')
    batch = zk.transaction()
    for number in range(1002):
        batch.create('/long/group/m%d' % number, ephemeral=True)
        batch.create('/long/queue/failed/entries/entry-100-', sequence=True)
    batch.commit()
    found = cli.json('recipe', '/long/group')[0]
    equal((found['summary'], len(found['participants']), found['unlisted']),
          ('Group: 1002 members.', 1000, 2))
    found = cli.json('recipe', '/long/queue')[0]
    equal((found['failed'], len(found['failed_items'])), (1003, 100))


def check_requeue(client: Cli) -> None:
    fail_item(client, '/q')
    client('queue', 'put', '/q', 'other job')
    failed = '/q/failed/entries/' + ITEM
    client('setacl', failed, 'world:anyone:rwd')
    out = client('recipe', '/q')
    assert re.fullmatch(r'Queue: 1 waiting, 0 running, 1 failed\.\n'
                        r'failed .* ago  %s\n' % failed, out), out
    moved = client('queue', 'requeue', '/q', ITEM).strip()
    assert moved.startswith('/q/entries/entry-007-'), moved
    equal(client.json('getacl', moved)[0]['acl'],
          [{'scheme': 'world', 'id': 'anyone', 'perms': 'drw'}])
    client('queue', 'requeue', '/q', ITEM, status=3)
    equal(client('recipe', '/q'), 'Queue: 2 waiting, 0 running, 0 failed.\n')
    equal(client('queue', 'take', '--attempts', '1', '/q', '--', 'cat'),
          'bad job')


def test_requeue_keeps_the_priority_and_the_acl() -> None:
    check_requeue(cli)


def test_requeue_works_on_zookeeper() -> None:
    apache_server.require()
    with apache_server.ApacheServer() as server:
        client = Cli('127.0.0.1:%d' % server.port)
        check_requeue(client)
        # Unlike Corral, ZooKeeper cannot repeat a lost reply.
        fail_item(client, '/lost')
        proxy = Interrupter(('127.0.0.1', server.port))
        proxy.lose(MULTIS, deliver=True)
        operator = Follower(Cli(proxy.hosts), 'queue', 'requeue', '/lost',
                            ITEM)
        proxy.wait_for_loss()
        proxy.allow()
        err = operator.process.communicate(timeout=60)[1]
        proxy.close()
        assert b'the item may have moved' in err, err
        client('queue', 'requeue', '/lost', ITEM, status=3)
        equal(client('queue', 'count', '/lost'), '1\n')


def test_concurrent_requeues_move_an_item_once() -> None:
    fail_item(cli, '/race')
    operators = [Follower(cli, 'queue', 'requeue', '/race', '--', ITEM)
                 for _ in range(3)]
    for operator in operators:
        operator.process.communicate(timeout=60)
    equal(sorted(one.process.returncode for one in operators), [0, 3, 3])
    equal(summary('/race'), 'Queue: 1 waiting, 0 running, 0 failed.')


def test_requeue_works_in_a_full_quota() -> None:
    fail_item(cli, '/full')
    cli('quota', 'set', '/full', '-N', str(int(cli('count', '/full')) + 1))
    cli('queue', 'requeue', '/full', ITEM)
    equal(summary('/full'), 'Queue: 1 waiting, 0 running, 0 failed.')


def test_a_refused_requeue_names_the_cause_and_keeps_the_item() -> None:
    fail_item(cli, '/no')
    failed = '/no/failed/entries/' + ITEM
    for name in 'x', 'entry-7-1', ITEM + '/child':
        assert 'invalid item name' in refusal(2, '/no', name)
    assert 'no such failed item' in refusal(3, '/no', 'entry-007-0000000001')
    ephemeral('/no/failed/taken/' + ITEM)
    assert 'is processing the item' in refusal(4, '/no', ITEM)
    zk.delete('/no/failed/taken/' + ITEM)
    owner = make_digest_acl('alice', 'secret', all=True)
    reader = make_acl('world', 'anyone', read=True)
    zk.set_acls('/no/entries', [owner, reader])
    assert 'no CREATE permission' in refusal(6, '/no', ITEM)
    zk.set_acls(failed, [owner, reader])
    assert 'ADMIN permission' in refusal(6, '/no', ITEM)
    zk.set_acls(failed, [owner])
    assert 'no READ permission' in refusal(6, '/no', ITEM)
    moved = cli('queue', 'requeue', '/no', ITEM, env=ALICE).strip()
    equal((zk.get(moved)[0], zk.get_acls(moved)[0]), (b'bad job', [owner]))


if __name__ == '__main__':
    named_tests.main(globals())
