#!/usr/bin/env python3
"""Tests corral log, --at, diff, undo, revert and log --redact on real servers.
kazoo makes the changes."""

import contextlib
import os
import re
import shutil
import tempfile
import time
from typing import Any, Dict, Generator, List, NamedTuple, Tuple

from kazoo.security import make_acl, make_digest_acl  # type: ignore

from harness import SOURCE, named_tests
from harness.checks import equal, wait_for
from harness.corral_cli import CONFIG, Cli, Terminal
from harness.corral_server import CorralServer
from harness.ensemble import NamedPorts
from harness.history_wire import READS_PAST
from harness.kazoo_client import Kazoo
from harness.programs import SHIM
from harness.shim_disk import ShimDisk

BOB = ('--auth', 'digest:bob:secret')
BOB_ALL = make_digest_acl('bob', 'secret', all=True)
ANYONE_READS = make_acl('world', 'anyone', read=True)
UNKNOWN = 11  # the exit status


class World(NamedTuple):
    server: CorralServer
    zk: Kazoo  # authenticated as bob
    cli: Cli  # not authenticated, but by default an administrator
    operator: Tuple[str, str]  # the options that pass the operator credentials


def bob(hosts: str) -> Kazoo:
    return Kazoo(hosts, 'bob:secret')


@contextlib.contextmanager
def world(config: str = READS_PAST) -> Generator[World, None, None]:
    with CorralServer(CONFIG + config) as server, bob(server.hosts) as zk:
        yield World(server, zk, Cli(server.hosts),
                    ('--auth-file', server.operator_file))


def last(zk: Kazoo) -> str:
    zk.sync('/')
    return hex(zk.last_zxid)


def said(cli: Cli, *words: str, status: int) -> str:
    """Runs a command that must exit with this status. Returns its stderr."""
    code, out, err = cli.result(*words)
    assert code == status, (words, code, out, err)
    return str(err.decode())


def steps(cli: Cli, *words: str, status: int = 0) -> List[str]:
    plan, = cli.json(*words, status=status)
    return [' '.join(filter(None, (step['action'], step['path'], step['why'])))
            for step in plan['steps']]


def nodes(zk: Kazoo, path: str) -> Dict[str, Any]:
    found = {path: (zk.get(path)[0], zk.get_acls(path)[0])}
    for name in zk.get_children(path):
        found.update(nodes(zk, path + '/' + name))
    return found


def create_many(zk: Kazoo, parent: str, count: int, data: bytes) -> None:
    zk.create(parent)
    batch = 50000 // (len(data) + 100)
    for first in range(0, count, batch):
        request = zk.transaction()
        for i in range(first, min(count, first + batch)):
            request.create('%s/n%d' % (parent, i), data)
        request.commit()


# ---- reading ---------------------------------------------------------------

def test_log_shows_changes_and_reveals_authors_to_administrators() -> None:
    with world('') as (_, zk, cli, operator):
        zk.create('/app', b'a\nb\nc\nd\ne\nf\n')
        zk.create('/app/x', b'1')
        middle = last(zk)
        zk.set('/app', b'a\nb\nc\nd\ne\nF\n')
        cli('delete', '/app/x')
        zk.set_acls('/app', [BOB_ALL, ANYONE_READS])

        def log(*words: str) -> List[str]:
            return [entry['type'] + ' ' + entry['path']
                    for entry in cli.json(*operator, 'log', *words)]

        whole = ['acl-set /app', 'deleted /app/x', 'set /app',
                 'created /app/x', 'created /app']
        equal(log(), whole)
        equal(log('-R', '/app', '--since', '1h'), whole)
        equal(log('/app'), whole[::2])
        equal(log('-n', '2'), whole[:2])
        equal(log('--since', middle), whole[:3])
        equal(log('--at', middle), whole[3:])
        equal(log('--deleted'), whole[1:2])
        equal(log('--user', 'bob'), whole[:1] + whole[2:])
        assert re.fullmatch(
            r'\S+Z  0x\w+  created  /app/x  by digest:bob  from 127\.0\.0\.1'
            r'  session %s\n' % hex(zk.client_id[0]),
            cli(*operator, 'log', '/app/x', '--at', middle))
        assert 'bob' not in cli('log')
        assert 'administrators can see who' in said(cli, 'log', status=0)
        assert '--user requires an administrator' in said(
            cli, 'log', '--user', 'bob', status=6)
        equal([line for line in cli(*operator, 'log', '-p', '-n',
                                    '3').splitlines() if line[0] == ' '],
              ['    - (ACL) world:anyone:cdrwa',
               '    + (ACL) digest:bob:x:cdrwa', '    + (ACL) world:anyone:r',
               '    - 1', '    ...', '      d', '      e', '    - f',
               '    + F'])
        change, = cli.json(*operator, 'log', '-p', '/app', '--since',
                           middle)[1:]
        equal((change['before']['data'][-2], change['data'][-2]), ('f', 'F'))


def test_point_in_time_reads_match_the_original_results() -> None:
    with world() as (_, zk, cli, _):
        create_many(zk, '/app', 700, b'x' * 500)  # several pages
        zk.create('/app/n1/a b', None)
        zk.create('/app/n1-2', b'\xff\0')
        reads = [('get', '/app/n1-2', '--hex'), ('get', '-s', '/app/n2'),
                 ('stat', '/app'), ('ls', '-s', '/app'), ('ls', '-R', '/app'),
                 ('tree', '/app'), ('--json', 'tree', '/app')]
        zxid, stat = last(zk), zk.exists('/app/n1-2')
        wait_for(lambda: time.time() * 1000 > stat.ctime + 1, 'a later time')
        then = [cli(*words) for words in reads]
        export = sorted(cli('export', '/app').splitlines())
        cli('deleteall', '/app')
        equal([cli(*words, '--at', zxid) for words in reads], then)
        equal(sorted(cli('export', '/app', '--at', zxid).splitlines()), export)

        moment = time.strftime('%Y-%m-%d %H:%M:%S', time.gmtime(
            stat.ctime // 1000 + 7200)) + '.%03d' % (stat.ctime % 1000)
        for words, zone in (([moment + '+02:00'], 'UTC'), ([moment], 'EET-2')):
            got, = cli.json('get', '/app/n2', '--at', *words, env={'TZ': zone})
            equal((got['zxid'], got['clock_went_back']), (zxid, False))
        assert 'Z corresponds to zxid %s\n' % zxid in said(
            cli, 'stat', '/app/none', '--at', moment + '+02', status=3)
        assert 'in the future' in said(cli, 'ls', '--at', '2999-01-01',
                                       status=0)
        equal(cli(stdin=b'get --at %s /app/n2\n' % zxid.encode()), 'x' * 500)


def test_diff_reports_each_kind_of_change() -> None:
    with world() as (_, zk, cli, _):
        for name in ('again', 'data', 'empty', 'gone', 'line', 'same', 'shut'):
            zk.create('/d/' + name, b'1', makepath=True)
        zk.create('/d/shut/inner')
        zk.set('/d/empty', None)
        before = last(zk)
        for name in ('again', 'gone'):
            zk.delete('/d/' + name)
        zk.create('/d/again', b'1')
        for name, data in (('data', b'\0'), ('empty', b''), ('line', b'1\n'),
                           ('same', b'1')):
            zk.set('/d/' + name, data)
        zk.set_acls('/d/shut', [BOB_ALL])
        after = last(zk)
        zk.create('/d/new', b'n')
        equal([(item['path'], item['differs']) for item in
               cli.json(*BOB, 'diff', '/d', '--at', before)[0]['differences']],
              [('/d/again', ['replaced']), ('/d/data', ['data']),
               ('/d/empty', ['data']), ('/d/gone', ['deleted']),
               ('/d/line', ['data']), ('/d/new', ['created']),
               ('/d/shut', ['acl'])])
        text = cli('diff', '/d', '--at', before, '--to', after, status=6)
        assert re.fullmatch(
            r'replaced  /d/again\nchanged   /d/data\n'
            r'    - 00000000  31 .*\n    \+ 00000000  00 .*\n'
            r'changed   /d/empty\n    \(no data before, empty data after\)\n'
            r'deleted   /d/gone\n    - 1\n'
            r'changed   /d/line\n    - 1\n    \+ 1\\n\n'
            r'unknown   /d/shut  \(permission denied\)\n', text), text
        assert BOB_ALL.id.id not in cli(*BOB, '--json', 'diff', '/d', '--at',
                                        before)
        cli('diff', '/never', '--at', before, status=3)
        for command in ('tree', 'export'):
            assert '/d/shut' in said(cli, command, '/d', '--at', before,
                                     status=6)


def test_control_characters_from_users_are_escaped() -> None:
    evil = '\x1b]0;x\x07\r\x9b\u202e'
    with world() as (server, zk, cli, operator):
        zk.create('/t')
        before = last(zk)
        zk.add_auth('digest', evil + ':p')
        zk.create('/t/\u202ename', evil.encode(), acl=[
            ANYONE_READS, make_digest_acl(evil, 'p', all=True)])
        for words in (['log', '-p'], ['diff', '/t', '--at', before],
                      ['undo', last(zk), '-p', '--dry-run'],
                      ['--json', 'log', '-p']):
            code, out, err = cli.result(*operator, *words)
            text = (out + err).decode()
            assert code == 0 and 'name' in text, (words, text)
            assert not set(text) & set(evil) - set(']0;x'), (words, text)


def test_invalid_arguments_produce_specific_error_messages() -> None:
    with world() as (_, _, cli, _):
        for line, wanted in (
                ('get / --at 17', 'ambiguous'),
                ('ls --at soon', 'point in time'),
                ('stat / -w --at 1h', '-w cannot be used with --at'),
                ('diff /', 'missing --at'),
                ('diff / --at 1h --to 12:00CET', 'zone'),
                ('log --since 2026-02-30', 'date or time does not exist'),
                ('log --user=', 'empty'), ('log app', 'invalid path'),
                ('log --redact', 'requires a valid absolute path'),
                ('log --redact app', 'absolute'),
                ('log --redact / --since 1h', 'used with --since'),
                ('undo 17', 'invalid zxid'), ('undo 0x0', 'zxid'),
                ('revert /a --at 1h --at 2h', 'more than once'),
                ('log --since 1h --since 2h', 'more than once'),
                ('subscribe --once --from 1h --from 2h', 'more than once'),
                ('revert / --at 0x900000000', 'latest transaction'),
                ('revert / --deleted --at 0x900000000', 'latest transaction'),
                ('revert / --at 2100-01-01', 'in the future'),
                ('revert /a', '--deleted')):
            assert wanted in said(cli, *line.split(), status=2), line
        assert 'latest transaction' in said(cli, 'undo', '0x900000000',
                                            status=3)
        assert 'subscribe: starting point is too old or unknown' in said(
            cli, 'subscribe', '--once', '--from', '0x900000000',
            status=UNKNOWN)
        assert 'no deletion' in said(cli, 'revert', '--deleted', '/', status=3)
        equal(cli('_complete', 'revert', '--d'), '--deleted\n--dry-run\n')


# ---- undo and revert -------------------------------------------------------

def test_documented_commands_recover_a_deleted_subtree() -> None:
    with open(os.path.join(SOURCE, 'docs', 'operate/history.md')) as file:
        section = file.read().split('## Recovering a deleted subtree')[1]
    commands = re.findall(r'^ +\$ corral (.*)', section.split('\n## ')[0],
                          re.M)
    with tempfile.TemporaryDirectory() as run, world(
            READS_PAST + 'operatorSocket=%s/socket\n' % run
    ) as (server, zk, cli, operator):
        local = Cli(server.hosts, CORRAL_SOCKET=run + '/socket')
        zk.create('/app/old', makepath=True)
        # This intentional deletion must not be reverted.
        zk.delete('/app/old')
        create_many(zk, '/app/many', 100, b'x')
        zk.create('/app/none', None)
        zk.create('/app/secret', b's', acl=[BOB_ALL])
        cli('create', '-t', '1h', '/app/ttl', 't')
        cli('create', '-c', '/app/box')
        zk.create('/app/box/kept')
        before = nodes(zk, '/app')
        zk.create('/app/held', ephemeral=True)
        cli(*BOB, 'deleteall', '/app')
        undo = 'undo', '--dry-run', cli.json('log', '/app')[0]['zxid']
        cli(*undo, status=6)
        assert 'revert --deleted' not in said(cli, *BOB, *undo, status=0)

        equal(len(commands), 2)
        assert 'by digest:bob' in local(*commands[0].split())
        shell = Terminal(local, *commands[1].split(), home=server.directory)
        plan = shell.see('Type yes to continue: ')
        assert '/app/held  (ephemeral znodes cannot' in plan
        assert 'by digest:bob' in plan and not zk.exists('/app')
        shell.type('yes\n')
        equal(shell.end(), 0)
        equal(nodes(zk, '/app'), before)
        made = {entry['path']: entry for entry in cli.json(
            *operator, 'log', '-n', str(len(before)))}
        equal({entry['zxid'] for entry in made.values()},
              {hex(zk.exists('/app').czxid)})
        equal((made['/app/box']['kind'], made['/app/ttl']['ttl_ms']),
              ('container', 3600000))


def test_revert_to_a_time_before_the_znode_existed_deletes_nothing() -> None:
    with world() as (_, zk, cli, _):
        zk.create('/app/a', makepath=True)
        assert 'did not exist at zxid 0x' in said(
            cli, 'revert', '-R', '/app', '--at', '1d', '--yes', status=3)
        for path in ('/app', '/'):
            assert 'check the zxid for a missing digit' in said(
                cli, 'revert', '-R', path, '--at',
                last(zk).replace('00', '0', 1), '--yes', status=3)
        assert zk.exists('/app/a')


def test_long_revert_preview_ends_with_a_summary_of_skipped_znodes() -> None:
    with world('') as (server, zk, cli, operator):
        cli(*operator, 'subtree-acl', 'set', '/',
            'world:anyone:cdrwa,digest:anna:hers:r')
        cli = Cli(server.hosts, CORRAL_AUTH='digest:anna:hers')
        zk.create('/p/app', makepath=True)
        zk.create('/p/app/a', acl=[BOB_ALL])
        zk.create('/p/app/b', ephemeral=True)
        create_many(zk, '/p/app/many', 30, b'x')
        zk.delete('/p/app/b')
        zk.delete('/p', recursive=True)
        code, out, err = cli.result('revert', '--deleted', '/p')
        equal((code, out.decode().splitlines()[-2:]), (6, [
            '1 skipped: ephemeral znodes cannot be restored',
            '1 skipped: no permission to read the znode']))
        assert b'--operator' in err and b'nothing was changed' in err, err
        zk.create('/q')
        zk.create('/q/hidden', acl=[BOB_ALL])
        zk.delete('/q', recursive=True)
        assert '--operator' in said(cli, 'revert', '--deleted', '/q',
                                    '--dry-run', status=0)
        assert 'without the chroot' in said(
            Cli(server.hosts + '/p/app'), *operator, 'revert', '--deleted',
            '/', status=3)


def test_redaction_warns_if_the_path_has_no_history() -> None:
    with world() as (_, zk, cli, operator):
        zk.create('/app/password', b'secret', makepath=True)
        zk.delete('/app/password')
        for words, warns in ((['/app/pasword'], True), (['-R', '/ap'], True),
                             (['/app/password'], False), (['-R', '/'], False)):
            equal('spelling' in said(cli, *operator, 'log', '--redact', *words,
                                     status=0), warns)


def test_undo_skips_znodes_that_were_modified_later() -> None:
    with world() as (_, zk, cli, _):
        for name in ('set', 'set2', 'del', 'del2', 'twice', 'dir/del'):
            zk.create('/u/' + name, b'old', makepath=True)
        request = zk.transaction()
        for name in ('set', 'set2'):
            request.set_data('/u/' + name, b'new')
        for name in ('del', 'del2', 'twice', 'dir/del'):
            request.delete('/u/' + name)
        for name in ('twice', 'new', 'new/in', 'new2', 'new3', 'passing'):
            request.create('/u/' + name, b'new')
        request.delete('/u/passing')
        request.create('/u/held', ephemeral=True)
        request.commit()
        zxid = last(zk)
        zk.set('/u/set2', b'later')
        later = last(zk)
        zk.create('/u/del2', b'later')
        zk.delete('/u/new2')
        zk.create('/u/new2', b'new')  # version 0 again
        zk.create('/u/new3/later')
        zk.delete('/u/dir')
        before = nodes(zk, '/u')
        assert '--yes' in said(cli, 'undo', zxid, status=2)
        cli('undo', zxid, '--dry-run', '--yes')
        equal(nodes(zk, '/u'), before)
        equal(steps(cli, 'undo', zxid, '--yes'), [
            'create /u/del', 'stays /u/del2 changed', 'create /u/dir parent',
            'create /u/dir/del', 'stays /u/held held', 'delete /u/new',
            'delete /u/new/in', 'stays /u/new2 changed',
            'stays /u/new3 children', 'set /u/set', 'stays /u/set2 changed',
            'set /u/twice'])
        equal({path[3:]: data for path, (data, _) in nodes(zk, '/u').items()
               if data}, {'del': b'old', 'del2': b'later', 'dir/del': b'old',
                          'new2': b'new', 'new3': b'new', 'set': b'old',
                          'set2': b'later', 'twice': b'old'})
        cli('undo', zxid, '--yes', status=5)
        cli('undo', later, '--yes')
        equal(steps(cli, 'undo', zxid, '/u/set2', '--yes'), ['set /u/set2'])
        equal(steps(cli, 'undo', zxid, '/u/set2', '--yes'), [])


def test_revert_works_under_a_chroot_and_needs_permission_for_acls() -> None:
    with world() as (server, zk, _, _):
        cli = Cli(server.hosts + '/root')
        for name in ('zookeeper', 'gone/deep', 'acl'):
            zk.create('/root/' + name, b'old', makepath=True)
        before, zxid = nodes(zk, '/root'), last(zk)
        zk.set('/root', b'new')
        zk.set('/root/zookeeper', b'new')
        zk.delete('/root/gone', recursive=True)
        zk.create('/root/new/deep', makepath=True)
        zk.set_acls('/root/acl', [BOB_ALL, ANYONE_READS])
        words = ['revert', '/', '--at', zxid, '--dry-run']
        equal(steps(cli, *words), ['set /'])
        equal(steps(cli, *words, '--deleted'),
              ['create /gone', 'create /gone/deep'])
        words = ['revert', '/', '--at', zxid, '--yes', '-R']
        assert 'nothing was changed: no permission to set the ACL of /acl' in \
            said(cli, *words, status=6)
        equal(zk.get('/root')[0], b'new')
        assert 'set-acl /acl' in steps(cli, *BOB, *words)
        equal(nodes(zk, '/root'), before)


def test_revert_lists_the_znodes_it_cannot_restore_with_reasons() -> None:
    with world() as (_, zk, cli, operator):
        zk.create('/k')
        zk.create('/k/masked', acl=[BOB_ALL, ANYONE_READS])
        zk.create('/k/masked/below')
        zk.create('/k/shut', acl=[BOB_ALL])
        zk.create('/k/erased', b'password')
        zk.create('/k/queue/n-', sequence=True, makepath=True)
        zk.create('/k/queue/n-', sequence=True)
        zk.delete('/k/queue/n-0000000000')
        zxid = last(zk)
        zk.delete('/k', recursive=True)
        cli(*operator, 'log', '--redact', '/k/erased')
        words = ['revert', '/k', '-R', '--at', zxid, '--yes']
        equal(steps(cli, *words, status=6), [
            'create /k', 'stays /k/erased forgotten',
            'stays /k/masked acl-masked', 'stays /k/masked/below no-parent',
            'create /k/queue', 'create /k/queue/n-0000000001',
            'stays /k/shut unreadable'])
        assert 'complete ACL of /k/masked' in said(cli, *words, status=6)
        equal(zk.exists('/k'), None)
        equal(steps(cli, *BOB, *words), [
            'create /k', 'stays /k/erased forgotten', 'create /k/masked',
            'create /k/masked/below', 'create /k/queue',
            'create /k/queue/n-0000000001', 'create /k/shut'])
        assert 'redacted' in said(cli, 'get', '/k/erased', '--at', zxid,
                                  status=UNKNOWN)
        code, out, err = cli.result(*BOB, 'export', '/k', '--at', zxid)
        assert code == UNKNOWN and b'erased' in err and b'erased' not in out
        cli(*BOB, 'import', '--to', '/copy', stdin=out)
        equal(sorted(zk.get_children('/copy')), ['masked', 'queue', 'shut'])
        zxid = last(zk)
        cli(*operator, 'quota', 'set', '/k', '-n', '50')
        found = steps(cli, *operator, 'revert', '/', '-R', '--at', zxid, '-y',
                      status=1)
        assert found and all(step.endswith(' system') for step in found)


def test_undo_refuses_a_transaction_that_it_sees_only_in_part() -> None:
    with world() as (_, zk, cli, _):
        zk.create('/app')
        transaction = zk.transaction()
        transaction.create('/app/open')
        transaction.create('/app/private', acl=[BOB_ALL])
        transaction.commit()
        zxid = last(zk)
        assert 'also changed znodes' in said(cli, 'undo', '-y', zxid, status=6)
        equal(sorted(zk.get_children('/app')), ['open', 'private'])
        cli('undo', '-y', zxid, '/app/open')
        # A transaction that is hidden completely looks like a missing one.
        cli(*BOB, 'set', '/app/private', 'new')
        cli('undo', '-y', hex(zk.exists('/app/private').mzxid), status=3)


def test_deleted_znodes_return_beside_a_private_sibling() -> None:
    with world() as (_, zk, cli, _):
        zk.create('/app/job', b'work', makepath=True)
        zk.create('/app/private', acl=[BOB_ALL])
        zxid = last(zk)
        zk.delete('/app/job')
        assert 'the plan was applied' in said(
            cli, 'revert', '--deleted', '--at', zxid, '-y', '/app', status=6)
        equal(zk.get('/app/job')[0], b'work')
        cli('revert', '--deleted', '--at', zxid, '-y', '/app', status=6)


def copy_as_told(cli: Cli, error: str) -> None:
    export, load = re.findall(
        r'corral (export --at \S+ /\S*) \| corral (import.*)', error)[0]
    cli(*load.split(), stdin=cli(*export.split()).encode())


def test_undo_reverses_the_largest_atomic_deleteall() -> None:
    with world() as (_, zk, cli, _):
        create_many(zk, '/many', 9999, b'value')
        before = cli('export', '/many')
        equal(cli.json('deleteall', '/many')[0]['deleted'], 10000)
        cli('undo', hex(zk.exists('/').pzxid), '-y')
        assert cli('export', '/many') == before

        # With one more znode, the deletion takes many transactions.
        zk.create('/many/extra')
        equal(cli.json('deleteall', '/many')[0]['deleted'], 10001)
        assert 'revert --deleted /many' in said(
            cli, 'undo', '--dry-run', hex(zk.exists('/').pzxid), status=0)
        cli('revert', '--deleted', '/many', '-y')
        equal(zk.exists('/many').numChildren, 10000)


def test_part_of_a_subtree_that_was_deleted_in_batches_is_restored() -> None:
    with world() as (_, zk, cli, _):
        zk.create('/app/part/a/deepest', makepath=True)
        create_many(zk, '/app/many', 10000, b'')
        before = nodes(zk, '/app/part')
        cli('deleteall', '/app')
        cli('revert', '--deleted', '/app/part', '-y')
        equal(nodes(zk, '/app/part'), before)


def test_a_batch_of_deletes_is_not_mistaken_for_a_finished_item() -> None:
    """A consumer also deletes an item and its lock in one transaction."""
    with world() as (_, zk, cli, _):
        item = zk.create('/app/q/item-', b'job', sequence=True, makepath=True)
        zk.create('/app/q/lock', ephemeral=True)
        create_many(zk, '/app/many', 10000, b'')
        cli('deleteall', '/app')
        cli('revert', '--deleted', '/app/q', '-y')
        equal(zk.get(item)[0], b'job')


def test_undo_of_a_deleteall_ignores_earlier_deletions() -> None:
    with world() as (_, zk, cli, _):
        zk.create('/app/queue/done', makepath=True)
        zk.delete('/app/queue/done')
        before = nodes(zk, '/app')
        cli('deleteall', '/app')
        hint = said(cli, 'undo', hex(zk.exists('/').pzxid), '-y', status=0)
        assert re.search('if the subtree .* --deleted /app\n', hint), hint
        equal(nodes(zk, '/app'), before)


def test_undo_of_a_large_deleteall_uses_several_transactions() -> None:
    with world() as (_, zk, cli, _):
        create_many(zk, '/large', 30, b'x' * 40000)
        before = nodes(zk, '/large')
        cli('deleteall', '/large')
        plan = cli('undo', hex(zk.exists('/').pzxid), '-y')
        assert 'in 3 transactions' in plan, plan
        assert 'run the same command again.' in plan, plan
        assert nodes(zk, '/large') == before


def test_undo_needs_a_path_if_the_root_is_unreadable() -> None:
    with world() as (_, zk, cli, operator):
        zk.create('/open', b'old')
        cli(*operator, 'setacl', '/', 'digest:bob:secret:cdrwa')
        zk.set('/open', b'new')
        zxid = last(zk)
        assert 'undo ZXID PATH' in said(cli, 'undo', zxid, '-y', status=6)
        equal(steps(cli, 'undo', zxid, '/open', '-y'), ['set /open'])


@contextlib.contextmanager
def shifting() -> Generator[Tuple[ShimDisk, Kazoo, Cli], None, None]:
    """A server whose clock the test sets."""
    with CorralServer(CONFIG + READS_PAST, start=False) as server:
        disk = ShimDisk(SHIM, server.data_dir, power=False)
        server.env.update(disk.env)
        server.start()
        with contextlib.closing(disk), bob(server.hosts) as zk:
            yield disk, zk, Cli(server.hosts)


def test_revert_restores_a_gradual_deletion_but_not_an_earlier_one() -> None:
    with shifting() as (clock, zk, cli):
        names = ['/a/%d' % i for i in range(9)]
        for name in names + ['/a/earlier']:
            zk.create(name, makepath=True)
        zk.delete('/a/earlier')
        for i, name in enumerate(names + ['/a']):
            clock.shift_clock(60000 + 1000 * i)
            zk.delete(name)
        zk.create('/a', b'by an application')
        equal(steps(cli, 'revert', '--deleted', '/a', '-y'),
              ['create ' + name for name in names])
        equal(cli('get', '/a'), 'by an application')


def test_point_in_time_read_warns_if_the_clock_went_back() -> None:
    with shifting() as (clock, zk, cli):
        zk.create('/c')
        times = []
        for minutes in (0, 7, 20, 5, 30):
            clock.shift_clock(minutes * 60000)
            times.append(zk.set('/c', b'%d' % minutes).mtime // 1000)
        words = ('get', '/c', '--at', '@%d' % (times[0] + 600))
        got, = cli.json(*words)
        equal((got['data'], got['clock_went_back']), ('7', True))
        assert 'clock went back' in said(cli, *words, status=0)


def test_a_change_after_the_preview_aborts_the_whole_revert() -> None:
    with world() as (server, zk, cli, _):
        def again(path: str, data: bytes) -> None:
            zk.delete(path)
            zk.create(path, data)

        races = [
            ('set', lambda path: zk.set(path, b'theirs')),
            ('set', lambda path: again(path, b'new')),
            ('new', lambda path: again(path, b'new')),
            ('new', lambda path: zk.set_acls(path, [ANYONE_READS])),
            ('new', lambda path: zk.create(path + '/child')),
            ('new', zk.delete),
            ('dir/gone', zk.create),
            ('dir', lambda path: again(path, b''))]
        for number, (name, race) in enumerate(races):
            top = '/r%d' % number
            zk.create(top + '/dir/gone', makepath=True)
            zk.create(top + '/set', b'old')
            zxid = last(zk)
            again(top + '/set', b'new')
            zk.create(top + '/new', b'new')
            zk.delete(top + '/dir/gone')
            shell = Terminal(cli, 'revert', top, '-R', '--at', zxid,
                             home=server.directory)
            shell.see('Type yes to continue: ')
            race(top + '/' + name)
            before = nodes(zk, top)
            shell.type('yes\n')
            shell.see('nothing was changed: %s/%s has changed' % (top, name))
            equal(shell.end(), 5)
            equal(nodes(zk, top), before)


# ---- ensembles -------------------------------------------------------------


def test_history_commands_use_other_servers_if_one_has_no_history() -> None:
    with NamedPorts(config='tickTime=200\n').running() as ensemble:
        leader, (new, other) = ensemble.leader(), ensemble.followers()
        with bob(leader.hosts) as zk:
            zk.create('/s', b'password', acl=[BOB_ALL, ANYONE_READS])
            zxid = last(zk)
            zk.set('/s', b'better')
            zk.create('/t', b'old', acl=[BOB_ALL, ANYONE_READS])
            zk.delete('/t')
        new.stop()
        new.config += 'historyBytes=0\n'
        new.start()
        new.wait_serving()
        cli, operator = Cli(new.hosts), ('--auth-file', leader.operator_file)
        code, out, err = cli.result(*BOB, 'get', '/s', '--at', zxid)
        assert (code, out) == (0, b'password') and b' instead' in err, err
        cli(*BOB, 'revert', '--deleted', '/t', '--yes')
        equal(cli('get', '/t'), 'old')

        assert 'administrators' in said(cli, 'log', '--redact', '/s', status=6)
        code, out, err = cli.result(*operator, 'log', '--redact', '/s')
        text = out.decode()
        assert code == 1 and new.hosts in err.decode(), (code, out, err)
        assert new.hosts + ': NOT redacted' in text and 'backups' in text
        assert 'the current value was not redacted' in text
        for member in (leader, other):
            assert member.hosts + ': redacted' in text
            patch = Cli(member.hosts)(*BOB, 'log', '-p', '/s')
            assert 'password' not in patch and 'better' in patch, patch


def test_query_outside_the_history_reports_the_available_range() -> None:
    with CorralServer(CONFIG) as server:
        cli, operator = Cli(server.hosts), ('--auth-file',
                                            server.operator_file)
        backup = os.path.join(server.directory, 'backup')
        cli(*operator, 'backup', backup)
        created, = cli.json('create', '/a', 'lost by the restore')
        zxid = hex(created['stat']['czxid'])
        cli(*operator, 'restore', '--yes', backup)
        status, log, error = cli.result('log')
        assert status == 0 and b'  restore  all znodes were' in log, log
        assert b'gap' not in log + error and b'missing' not in log, error
        equal([(one['type'], one.get('restored'))
               for one in cli.json(*operator, 'log', '/a')],
              [('gap', True), ('created', None)])
        assert '--operator' in said(cli, 'get', '/a', '--at', zxid,
                                    status=6)
        assert 'add --at' in said(cli, *operator, 'revert', '--deleted', '/a',
                                  status=UNKNOWN)
        cli(*operator, 'revert', '/a', '--at', zxid, '--yes')
        equal(cli('get', '/a'), 'lost by the restore')

        server.stop()
        shutil.rmtree(os.path.join(server.data_dir, 'history'))
        server.start()
        for words in (['get', '/a', '--at', zxid], ['undo', zxid],
                      ['diff', '/a', '--at', '1d'],
                      ['revert', '/a', '--at', zxid],
                      ['revert', '/b', '--deleted']):
            error = said(cli, *words, status=UNKNOWN)
            assert re.search(
                r"no server's history covers.*%s covers 0x\w+ \(20.*Z\) to 0x"
                % server.hosts, error), error


if __name__ == '__main__':
    named_tests.main(globals())
