#!/usr/bin/env python3
"""Checks that corral export and import copy a subtree faithfully, and that
corral accepts text files in the formats in which editors save them."""

import contextlib
import json
import os
import tempfile
import time
from typing import Any, Dict, List

from harness import apache_server, named_tests
from harness.checks import equal, wait_for
from harness.corral_cli import CONFIG, Cli, Follower, corral
from harness.corral_server import CorralServer
from harness.export_checks import closed_parents, copies, sequences
from harness.fenced import SHOP, SUPER, SUPER_CONFIG, hashed
from harness.proxy import Proxy, Withholder

READ_ONLY = [{'scheme': 'world', 'id': 'anyone', 'perms': 'r'}]
PRIVATE = [{'scheme': 'digest', 'id': hashed(SHOP), 'perms': 'cdrwa'}]
TYPED: List[Dict[str, Any]] = [
    {'path': '/t', 'data': 'top', 'sequence': 7},
    {'path': '/t/box', 'data': '', 'acl': READ_ONLY, 'sequence': 5,
     'kind': 'container'},
    {'path': '/t/ttl', 'data': 'x', 'kind': 'ttl', 'ttl_ms': 2 ** 40 - 1},
    {'path': '/t/box/a', 'data': None}]


def file_of(lines: List[Dict[str, Any]]) -> bytes:
    return '\n'.join(map(json.dumps, lines)).encode()


def znodes(cli: Cli, *words: str) -> List[Dict[str, Any]]:
    """Returns the znodes that an export command writes, sorted by path."""
    return by_path([json.loads(line)
                    for line in cli(*words).splitlines()[1:-1]])


def by_path(lines: List[Dict[str, Any]]) -> List[Dict[str, Any]]:
    return sorted(lines, key=lambda line: line['path'])


def overwrites(cli: Cli) -> None:
    """Data that is to become private never has the old, open ACL."""
    secret = file_of([{'path': '/over', 'data': 'secret', 'acl': PRIVATE}])
    shop = {'CORRAL_AUTH': 'digest:' + SHOP}
    cli('create', '/over', 'public', 'world:anyone:rw')
    cli('import', '--overwrite', stdin=secret, status=6)
    equal(cli('get', '/over'), 'public')
    cli('delete', '/over')
    cli('create', '/over', 'public')
    cli('import', '--overwrite', stdin=secret)
    cli('get', '/over', status=6)
    equal(cli('get', '/over', env=shop), 'secret')
    equal(cli.json('getacl', '/over', env=shop)[0]['acl'], PRIVATE)


def test_export_and_import_preserve_data_acls_and_sequence_counters() -> None:
    with corral() as server:
        cli = Cli(server.hosts)
        copies(cli)
        sequences(cli, restores=True)
        closed_parents(cli)
        overwrites(cli)


def test_import_into_zookeeper_keeps_containers_but_not_ttls() -> None:
    """ZooKeeper also stands for older releases of Corral."""
    apache_server.require()
    with apache_server.ApacheServer(
            properties=['znode.container.checkIntervalMs=50']) as apache:
        cli = Cli('127.0.0.1:%d' % apache.port)
        overwrites(cli)
        status, _, err = cli.result('import', stdin=file_of(TYPED))
        equal(status, 0)
        assert b'1 TTL znode(s) will be imported as persistent' in err, err
        equal(cli('get', '/t/ttl'), 'x')
        cli('import', stdin=b'{"path":"/box","data":"","kind":"container"}\n'
            b'{"path":"/box/a","data":""}')
        cli('delete', '/box/a')
        wait_for(lambda: cli.result('exists', '/box')[0] == 3,
                 'the deletion of the container')
        cli('import', '--to', '/', stdin=file_of(
            [{'path': '/top', 'data': 'secret', 'acl': PRIVATE}]))
        equal(cli('get', '/', env={'CORRAL_AUTH': 'digest:' + SHOP}), 'secret')


def test_znode_types_and_large_sequence_counters_are_preserved() -> None:
    lines = by_path([dict(TYPED[0], sequence=2 ** 33 + 5)] + TYPED[1:])
    with CorralServer(CONFIG + SUPER_CONFIG) as server:
        cli = Cli(server.hosts, CORRAL_AUTH='digest:' + SUPER)
        backup = os.path.join(server.directory, 'backup')
        Cli(server.hosts)('import', stdin=file_of(lines))
        cli('backup', backup)
        for words in (['export'], ['export', '--at', 'now'],
                      ['backup', 'export', backup]):
            equal((words, znodes(cli, *words, '/t')), (words, lines))
        equal(cli('getacl', '/t/box'), 'world:anyone:r\n')
        equal(cli('create', '-s', '/t/n-'), '/t/n-%d\n' % (2 ** 33 + 5))
        status, _, err = cli.result('-q', 'import', stdin=file_of(
            [{'path': '/old', 'data': '', 'sequence': 1},
             {'path': '/old/n-2147483648', 'data': ''}]))
        equal((status, b'modulo 2^31' in err), (0, True))


def test_ttl_znodes_are_imported_as_persistent_if_ttls_are_disabled() -> None:
    with CorralServer('extendedTypesEnabled=false\n') as server:
        cli = Cli(server.hosts)
        status, _, err = cli.result('-q', 'import', stdin=file_of(TYPED))
        equal((status, b'extendedTypesEnabled' in err), (0, True))
        equal([line.get('kind') for line in znodes(cli, 'export', '/t')],
              [None, 'container', None, None])


def test_an_interrupted_import_can_be_completed() -> None:
    """A quota stops the import before the last child of a read-only parent."""
    lines = TYPED + [{'path': '/t/box/b', 'data': 'too long' * 9}]
    with CorralServer(CONFIG + SUPER_CONFIG) as server:
        cli = Cli(server.hosts)
        root = Cli(server.hosts, CORRAL_AUTH='digest:' + SUPER)
        for option in ('--skip-existing', '--overwrite'):
            cli('create', '/t', 'top')
            cli('quota', 'set', '/t', '-B', '20')
            status, _, err = cli.result('import', option, stdin=file_of(lines))
            equal((status, b'again with ' + option.encode() in err), (9, True))
            equal(len(cli.json('getacl', '/t/box')[0]['acl']), 2)
            equal(znodes(cli, 'export', '/t/box')[0]['acl'], READ_ONLY)
            cli('quota', 'delete', '/t')
            for _ in range(2):
                cli('import', option, stdin=file_of(lines))
                equal(znodes(cli, 'export', '/t'), by_path(lines))
                equal(cli('getacl', '/t/box'), 'world:anyone:r\n')
            root('deleteall', '/t')
        # The importing client has no access to these znodes afterward.
        lines = [dict(line, acl=PRIVATE) for line in TYPED]
        for _ in range(2):
            cli('import', '--skip-existing', stdin=file_of(lines))
            equal(znodes(root, 'export', '/t'), by_path(lines))
        status, _, err = cli.result('import', '--overwrite',
                                    stdin=file_of(lines))
        equal((status, b'use --skip-existing' in err), (6, True))


def as_saved(text: str) -> Dict[str, bytes]:
    """Returns the text in formats that editors and Windows produce.
    tests/unit/tools covers further formats."""
    return {
        'byte order mark, CR LF':
            text.replace('\n', '\r\n').encode('utf-8-sig'),
        'blanks and empty lines':
            ('\n' + text.replace('\n', ' \t\n\n \n')).encode(),
        'no last end of line': text.rstrip('\n').encode(),
    }


def test_input_files_may_use_a_bom_crlf_and_extra_whitespace() -> None:
    with corral() as server, tempfile.TemporaryDirectory() as directory:
        cli = Cli(server.hosts)
        name = os.path.join(directory, 'file')
        cli('create', '/f', 'grün')
        cli('create', '/f/a', 'x', 'world:anyone:r')
        whole = cli.result('export', '/f')[1]
        for form, text in as_saved(whole.decode()).items():
            with open(name, 'wb') as file:
                file.write(text)
            to = '/g%d' % len(text)
            code, _, err = cli.result('import', '--to', to, name)
            equal((form, code), (form, 0))
            equal((form, cli.result('export', to)[1]),
                  (form, whole.replace(b'/f', to.encode())))
        lines = 'create /m "grün"\nCreate /m/a x\nDELETE /m/a\nDELETE /m\n'
        for form, text in as_saved(lines).items():
            equal((form, cli.result('multi', stdin=text)[1]),
                  (form, b'create /m\ncreate /m/a\ndelete /m/a\ndelete /m\n'))
        for form, text in as_saved('# ours\n  digest:u:grün\n').items():
            with open(name, 'wb') as file:
                file.write(text)
            code, out, err = cli.result('--auth-file', name, 'whoami')
            equal((form, code, out.splitlines()[1]), (form, 0, b'digest:u'))
            equal((form, b'part of the credential' in err),
                  (form, form == 'blanks and empty lines'))
        for form, text in as_saved('get /f\nget /f\n').items():
            equal((form, cli(stdin=text)), (form, 'grün\ngrün'))
        cli('set', '/f', '-', '--hex', stdin='00 ff\r\n'.encode('utf-8-sig'))
        equal(cli.result('get', '/f')[1], b'\0\xff')
        # An unknown encoding or format is reported instead of guessed.
        err = cli.result('import', '--to', '/g',
                         stdin=whole.decode().encode('latin-1'))[2]
        assert b'line 2: invalid UTF-8' in err, err
        for line, wide in (('import --to /wide', whole.decode()),
                           ('multi', 'create /wide\n'),
                           ('', 'create /wide\n')):
            code, _, err = cli.result(*line.split(),
                                      stdin=wide.encode('utf-16'))
            assert code == 2 and b'iconv -f UTF-16' in err, (line, code, err)
        cli('get', '/wide', status=3)
        err = cli.result('import', stdin=b'CORRAL\0\1')[2]
        assert b"use 'corral restore' for a backup" in err, err
        # A misspelled "acl" key must not give a znode the open ACL.
        with open(name, 'wb') as file:
            file.write(whole.replace(b'"acl"', b'"Acl"'))
        code, _, err = cli.result('import', '--to', '/h', name)
        equal(code, 2)
        assert b'line 3: ' in err and b'"Acl"' in err, err
        equal(cli.result('exists', '/h')[:2], (3, b'no\n'))


def test_export_fails_if_an_acl_digest_is_masked() -> None:
    """Masked digests would lock every client out of the copy."""
    with corral() as server:
        cli = Cli(server.hosts)
        ada = {'CORRAL_AUTH': 'digest:ada:secret'}
        cli('create', '/own', 'x', env=ada)
        cli('setacl', '/own', 'auth::cdrwa,world:anyone:r', env=ada)
        assert 'ada:x' in cli('getacl', '/own')
        equal(cli.result('export', '/own')[0], 6)
        whole = cli.result('export', '/own', env=ada)[1]
        cli('import', '--to', '/copy', stdin=whole)
        equal(cli('getacl', '/copy', env=ada), cli('getacl', '/own', env=ada))
        equal(cli('set', '/copy', 'y', status=6), '')
        cli('import', '--to', '/open',
            stdin=cli.result('export', '--no-acl', '/own')[1])
        equal(cli('getacl', '/open'), 'world:anyone:cdrwa\n')


def test_import_overwrites_the_root_only_if_it_is_unmodified() -> None:
    with corral() as one, corral() as other:
        cli = Cli(one.hosts)
        cli('set', '/', 'top')
        whole = cli.result('export', '/')[1]
        cli = Cli(other.hosts)
        counts = {'created': 0, 'skipped': 0, 'overwritten': 1,
                  'ephemerals_left_out': 0}
        equal(cli.json('import', stdin=whole)[0], counts)
        equal(cli('get', '/'), 'top')
        cli('set', '/', 'mine')
        equal(cli.json('import', stdin=whole)[0],
              dict(counts, skipped=1, overwritten=0))
        equal(cli('get', '/'), 'mine')
        # The root of a chroot is not overwritten, because any client may have
        # created that znode.
        cli('create', '/app', 'secret', 'ip:127.0.0.1:cdrwa')
        equal(Cli(other.hosts + '/app')('import', stdin=whole, status=4), '')
        equal(cli('get', '/app'), 'secret')


def test_ephemerals_are_not_imported() -> None:
    with corral() as server:
        cli = Cli(server.hosts)
        cli('create', '/g')
        member = Follower(cli, 'member', 'join', '/g', 'one')
        equal(member.line(), 'joined one')
        whole = cli.result('export', '/g')[1]
        assert b'"kind":"ephemeral"' in whole
        equal(cli.json('import', '--to', '/h', stdin=whole)[0],
              {'created': 1, 'skipped': 0, 'overwritten': 0,
               'ephemerals_left_out': 1})
        equal(member.end()[0], 0)
        equal(cli('ls', '/g'), '')


def test_import_reports_an_unknown_outcome_after_connection_loss() -> None:
    """An unknown outcome is not reported as a failure, and the message names
    the remedy."""
    with CorralServer(CONFIG + '\nreplayBufferSize=0\n') as server:
        proxy = Proxy(('127.0.0.1', server.port))
        cli = Cli(proxy.hosts)
        nodes = b'{"path":"/lost","data":null}\n' + b''.join(
            b'{"path":"/lost/%d","data":"%s"}\n' % (i, b'x' * 99)
            for i in range(3000))
        proxy.cut_after(20000, 'down')
        status, _, error = cli.result('import', stdin=nodes)
        equal((status, b'failed' in error), (7, False))
        assert b'may have been applied' in error and b'--skip' in error, error
        cli('import', '--skip-existing', stdin=nodes)
        equal(cli('count', '/lost'), '3000\n')
        proxy.close()


def wide_tree(top: str, count: int, **fields: Any) -> List[Dict[str, Any]]:
    """Returns a subtree that is large enough to be imported in batches."""
    return [dict({'path': top, 'data': '', 'sequence': count}, **fields)] + [
        {'path': '%s/%04d' % (top, i), 'data': 'x'} for i in range(count)]


def transactions(cli: Cli, path: str) -> int:
    """Counts the transactions from a znode's create to its last child's."""
    stat = cli.json('stat', path)[0]['stat']
    return int(stat['pzxid'] - stat['czxid'] + 1)


def test_a_large_import_uses_small_batches() -> None:
    """A large batch would stall a server that has many watchers."""
    with corral() as server:
        cli = Cli(server.hosts)
        for top, fields in (('/open', {}), ('/box', {'kind': 'container'}),
                            ('/closed', {'acl': READ_ONLY})):
            lines = wide_tree(top, 3999, **fields)
            equal(cli.json('import', stdin=file_of(lines))[0]['created'], 4000)
            equal(znodes(cli, 'export', top), lines)
            assert 16 <= transactions(cli, top) <= 200
        # The missing ancestor must not be created before the root.
        lines = wide_tree('/a', 600, acl=PRIVATE) + [
            {'path': '/b', 'data': ''}, {'path': '/a/new/x', 'data': ''}]
        shop = Cli(server.hosts, CORRAL_AUTH='digest:' + SHOP)
        shop('import', stdin=file_of(lines))
        equal(shop.json('getacl', '/a')[0]['acl'], PRIVATE)


def test_the_whole_tree_is_imported_in_batches() -> None:
    """The tree has many top-level znodes, whose children are few."""
    tops = ['/%d' % i for i in range(1000)]
    paths = tops + ['%s/%d' % (top, i) for top in tops for i in range(3)]
    with corral() as server:
        cli = Cli(server.hosts)
        cli('import', stdin=file_of([{'path': path, 'data': ''}
                                     for path in paths]))
        first, last = (cli.json('stat', path)[0]['stat']['czxid']
                       for path in (paths[0], paths[-1]))
        assert last - first < 200


def test_batches_are_pipelined_and_small_enough_for_a_slow_link() -> None:
    lines = [dict(line, data='x' * 1000) for line in wide_tree('/t', 999)]
    with corral() as server, contextlib.closing(Withholder(
            ('127.0.0.1', server.port), b'/t/0000', b'/t/0050')) as proxy:
        Cli(proxy.hosts)('import', stdin=file_of(lines))
        assert 20 <= transactions(Cli(server.hosts), '/t') < 250


def test_existing_znodes_are_handled_in_the_order_of_the_file() -> None:
    with corral() as server:
        cli = Cli(server.hosts)
        for top, option, counts, data in (
                ('/s', '--skip-existing', (4997, 3, 0), ('old', 'x')),
                ('/o', '--overwrite', (4997, 0, 3), ('x', 'again'))):
            lines = wide_tree(top, 4998)
            lines.insert(2500, {'path': top + '/1500', 'data': 'again'})
            cli('create', '-p', top + '/1000', 'old')
            result = cli.json('import', option, stdin=file_of(lines))[0]
            equal((result['created'], result['skipped'],
                   result['overwritten']), counts)
            equal((cli('get', top + '/1000'), cli('get', top + '/1500')), data)


def test_errors_in_a_batch_name_the_failed_znode() -> None:
    with corral() as server:
        cli = Cli(server.hosts)
        cli('create', '-p', '/e/0700')
        status, _, err = cli.result('import',
                                    stdin=file_of(wide_tree('/e', 2000)[1:]))
        equal((status, b'/e/0700' in err), (4, True), err)
        cli('create', '/q')
        cli('quota', 'set', '/q', '-N', '21')
        status, _, err = cli.result('import',
                                    stdin=file_of(wide_tree('/q', 1999)[1:]))
        equal((status, b'/q/0020' in err), (9, True), err)
        equal(cli('count', '/q'), '20\n')


def test_a_failed_batch_leaves_a_prefix_of_the_file() -> None:
    """The proxy makes the import send more batches after the rejected one."""
    with CorralServer(CONFIG + 'enforceQuota=true\n') as server:
        cli = Cli(server.hosts)
        for top in '/e', '/q':
            cli('create', top)
        cli('create', '/e/0010')
        cli('quota', 'set', '/q', '-N', '21')
        for top, count, last in ('/e', 999, '0010'), ('/q', 69, '0019'):
            with contextlib.closing(Withholder(
                    ('127.0.0.1', server.port), top.encode() + b'/0000',
                    top.encode() + b'/0068')) as proxy:
                status = Cli(proxy.hosts).result(
                    'import', stdin=file_of(wide_tree(top, count)[1:]))[0]
            assert status != 0
            equal(cli('ls', top).split(),
                  ['%04d' % i for i in range(int(last) + 1)])


def test_batches_adapt_to_a_low_size_limit() -> None:
    with CorralServer(CONFIG + 'jute.maxbuffer=8192\n') as server:
        cli = Cli(server.hosts)
        lines = wide_tree('/t', 10000)
        cli('import', stdin=file_of(lines))
        equal(znodes(cli, 'export', '/t'), lines)
        equal(cli.json('deleteall', '/t')[0]['deleted'], 10001)


def test_children_wait_for_the_parent_in_a_rejected_batch() -> None:
    """A batch is rejected once the batches have outgrown the size limit."""
    lines = (wide_tree('/t', 200)
             + [{'path': '/t/0000/%d' % i, 'data': 'x' * 3000}
                for i in range(4)] + wide_tree('/t/0000/3/p', 500))
    with CorralServer(CONFIG + 'jute.maxbuffer=8192\n') as server:
        cli = Cli(server.hosts)
        equal(cli.json('import', stdin=file_of(lines))[0]['created'], 706)
        equal(cli('count', '/t'), '705\n')


def test_a_batch_whose_reply_is_lost_is_not_repeated() -> None:
    with CorralServer(CONFIG + 'replayBufferSize=0\n') as server, \
            contextlib.closing(Proxy(('127.0.0.1', server.port))) as proxy:
        lines = file_of(wide_tree('/t', 1999))
        proxy.cut_after(3000, 'down')
        status, _, err = Cli(proxy.hosts).result('import', stdin=lines)
        equal((status, b'request(s) received no reply' in err), (7, True), err)
        assert b'exists' not in err, err
        cli = Cli(server.hosts)
        cli('import', '--skip-existing', stdin=lines)
        equal(cli('count', '/t'), '1999\n')


def test_importing_exporting_and_deleting_100000_znodes_takes_under_2_minutes(
) -> None:
    with corral() as server, tempfile.TemporaryDirectory() as directory:
        cli = Cli(server.hosts)
        path = os.path.join(directory, 'nodes')
        with open(path, 'w') as file:
            file.write('{"corral_export":1,"root":"/big"}\n'
                       '{"path":"/big","data":null,"sequence":100}\n')
            for i in range(100):
                file.write('{"path":"/big/%02d","data":"x",'
                           '"sequence":1000}\n' % i)
                for j in range(1000):
                    file.write('{"path":"/big/%02d/%03d","data":"y"}\n'
                               % (i, j))
            file.write('{"nodes":100101}\n')
        began = time.monotonic()
        cli('import', path)
        imported = time.monotonic()
        cli('export', '/big', path + '2')
        exported = time.monotonic()
        equal(cli('count', '/big'), '100100\n')
        cli('deleteall', '/big')
        deleted = time.monotonic()
        equal(cli.result('exists', '/big')[0], 3)
        print('        import %.1f s, export %.1f s, deleteall %.1f s' % (
            imported - began, exported - imported, deleted - exported))
        assert deleted - began < 120
        with open(path) as a, open(path + '2') as b:
            assert sorted(a) == sorted(b)


if __name__ == '__main__':
    named_tests.main(globals())
