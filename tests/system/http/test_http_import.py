#!/usr/bin/env python3
"""Tests POST /v1/import and POST /v1/copy. The cases of test_export_import.py
also run here, with each import sent through HTTP."""

import contextlib
import importlib
import json
from concurrent.futures import ThreadPoolExecutor
from typing import Any, Iterator, Tuple

from harness import apache_server, named_tests
from harness.checks import equal, wait_for
from harness.corral_cli import CONFIG, Cli, corral
from harness.corral_server import ADMIN, CorralServer
from harness.corral_web import Api, Web, read_stream_error
from harness.export_checks import closed_parents, copies, sequences
from harness.fenced import SHOP, SHOP_ACL, SUPER, SUPER_CONFIG, basic
from harness.http_import import http_cli
from harness.proxy import Pauser

CASES: Any = importlib.import_module('system.cli.test_export_import')
ZOOKEEPER_CASE = 'test_import_into_zookeeper_keeps_containers_but_not_ttls'
READ_ONLY = [{'scheme': 'world', 'id': 'anyone', 'perms': 'r'}]


def tree(root: str, children: int, **fields: Any) -> bytes:
    """Returns a file with a parent, which has the fields, and children."""
    file: bytes = CASES.file_of(
        [dict(fields, path=root, data='top')] +
        [{'path': '%s/n%05d' % (root, i), 'data': 'x'}
         for i in range(children)])
    return file


def post(api: Api, url: str, body: Any = b'', **headers: str) -> Any:
    return api('POST', '/v1/' + url, body, **headers).lines()[-1]


def exported(api: Api, root: str) -> bytes:
    return api('GET', '/v1/export' + root).body.replace(root.encode(), b'/r')


@contextlib.contextmanager
def built_in(config: str = '') -> Iterator[Tuple[CorralServer, Api]]:
    """Runs a server, and yields its own HTTP API."""
    with CorralServer(CONFIG + SUPER_CONFIG + ADMIN + config) as server:
        yield server, Api('127.0.0.1', server.http_port())


def test_the_cases_of_the_cli_pass_through_http() -> None:
    for name, case in list(vars(CASES).items()):
        if name.startswith('test_') and name != ZOOKEEPER_CASE:
            with http_cli() as CASES.Cli:
                case()


def moves(api: Api) -> None:
    """Checks a small and a large move of a parent with a counter."""
    for root, children in ('/small', 3), ('/large', 450):
        post(api, 'import', tree(root, children, sequence=children + 20))
        before = exported(api, root)
        last = post(api, 'copy%s?move&to=%s2' % (root, root))
        equal((last['done'], last['atomic'], last['created'], last['deleted']),
              (True, children == 3, children + 1, children + 1))
        equal(exported(api, root + '2'), before)
        equal(api('GET', '/v1/node' + root).status, 404)
    post(api, 'import', tree('/shut-in', 3, acl=READ_ONLY))
    post(api, 'copy/shut-in?to=/shut-too')
    equal(exported(api, '/shut-too'), exported(api, '/shut-in'))
    last = post(api, 'copy/shut-in?move&to=/shut-out')
    equal(last['error'], 'NO_AUTH')
    assert last['message'].endswith('no znodes were moved'), last
    equal(api('GET', '/v1/node/shut-out').status, 404)


def test_imports_and_moves_work_on_zookeeper() -> None:
    apache_server.require()
    with http_cli() as CASES.Cli:
        getattr(CASES, ZOOKEEPER_CASE)()
    with apache_server.ApacheServer() as apache, http_cli() as cli_class:
        hosts = '127.0.0.1:%d' % apache.port
        copies(cli_class(hosts))
        sequences(cli_class(hosts), restores=False)
        closed_parents(cli_class(hosts))
        with Web('--servers', hosts) as web:
            moves(web)


def test_a_small_move_is_one_transaction() -> None:
    with built_in() as (_, api):
        moves(api)
        equal(api('GET', '/v1/node/small2/n00002').json['stat']['czxid'],
              int(api('GET', '/v1/log/small').json['changes'][0]['zxid'], 16))
        # Selected children move together, and raise the new parent's counter.
        post(api, 'node/small2/job-0000000077')
        post(api, 'node/jobs')
        last = post(api, 'copy/small2?move&to=/jobs', json.dumps(
            {'children': ['n00001', 'job-0000000077', 'n00001']}))
        equal((last['atomic'], last['deleted']), (True, 2))
        equal(post(api, 'node/jobs/job-?sequential')['path'],
              '/jobs/job-0000000078')
        equal(api('GET', '/v1/children/small2').json['children'],
              ['n00000', 'n00002'])


def test_refused_copies_name_the_cause_and_change_nothing() -> None:
    with built_in() as (_, api):
        post(api, 'import', tree('/a', 2) + b'\n' + tree('/b', 1))
        before = api('GET', '/v1/export/?stat').body
        for url, body, error, text in (
                ('/a?to=/b', '', 'NODE_EXISTS', '/b already exists'),
                ('/a?to=/no/c', '', 'NO_NODE', 'parent /no does not exist'),
                ('/no?to=/c', '', 'NO_NODE', ': /no;'),
                ('/a?to=/a/c', '', 'BAD_ARGUMENTS', 'outside the source'),
                ('/zookeeper?to=/c', '', 'BAD_ARGUMENTS', 'move /zookeeper'),
                ('/a?to=/b', '{"children":["n00001","n00000"]}',
                 'NODE_EXISTS', '/b/n00000 already exists'),
                ('/a?to=/b', '{"children":["n00001","zz"]}', 'NO_NODE',
                 '/a/zz'),
                *(('/a?to=/b', '{"children":%s}' % names, 'BAD_ARGUMENTS',
                   '"children" must be')
                  for names in '[] [".."] ["x/y"] [""] [1] 1'.split()),
                ('/a', '', 'BAD_ARGUMENTS', 'missing required parameter')):
            flag = '&move' if '?' in url else '?move'
            last = post(api, 'copy' + url + flag, body)
            assert last['error'] == error and text in last['message'], last
        equal(post(api, 'import?skip-existing&overwrite')['error'],
              'BAD_ARGUMENTS')
        for url in 'import', 'copy/a?to=/c':
            equal(post(api, url, Origin='http://other.example')['error'],
                  'CROSS_SITE')
        equal(api('GET', '/v1/export/?stat').body, before)


def test_the_children_of_an_exported_root_inherit_its_subtree_acl() -> None:
    start = b'{"corral_export":1,"root":"/"}\n{"fence":"/","acl":"read"}\n'
    with built_in() as (server, api):
        root = Cli(server.hosts, CORRAL_AUTH='digest:' + SUPER)
        root('create', '-p', '/in/old')
        last = post(api, 'import?under=/in', start + tree('/old/x', 0) +
                    b'\n{"nodes":1}', **basic(SUPER))
        assert 'not the znode itself: /old;' in last['message'], last
        last = post(api, 'import?under=/in', start + b'\n'.join(
            (tree('/', 0), tree('/b', 1), tree('/a', 0), b'{"nodes":4}')),
            **basic(SUPER))
        equal((last['created'], len(last['warnings'])), (3, 1))
        equal([fence['path'] for fence in root.json('subtree-acl', 'list')],
              ['/in/a', '/in/b'])


def test_the_importer_has_the_identity_of_the_caller() -> None:
    with built_in() as (server, api):
        root = Cli(server.hosts, CORRAL_AUTH='digest:' + SUPER)
        other = Api('127.0.0.1', api.port, source='127.0.0.2')
        session = api('POST', '/v1/session?raw', **basic(SHOP)).text
        root('create', '/by-address', '', 'ip:127.0.0.2:cdrwa')
        root('create', '/by-password', '', SHOP_ACL)
        headers: Any
        for i, (parent, allowed, headers) in enumerate((
                ('/by-address', other, {}), ('/by-password', api, basic(SHOP)),
                ('/by-password', api, {'Corral_Session': session}))):
            path = '%s/%d' % (parent, i)
            for url, body in (('import', tree(path, 1)),
                              ('copy%s?to=%s-copy' % (path, path), b'')):
                equal(post(api, url, body)['error'], 'NO_AUTH')
                equal(post(allowed, url, body, **headers)['created'], 2)
        fenced = b'{"fence":"/f","acl":"read"}\n' + tree('/f', 0)
        equal(post(api, 'import', fenced)['error'], 'NO_AUTH')
        equal(post(api, 'import', fenced, **basic(SUPER))['created'], 1)


def test_the_importer_stays_within_the_chroot() -> None:
    with CorralServer(CONFIG + SUPER_CONFIG) as server, \
            Web('--servers', server.hosts + '/shop') as web:
        root = Cli(server.hosts, CORRAL_AUTH='digest:' + SUPER)
        root('create', '-p', '/shop/a/b')
        root('subtree-acl', 'set', '/', SHOP_ACL)
        equal(post(web, 'copy/a?move&to=/c', **basic(SHOP))['deleted'], 2)
        file = web('GET', '/v1/export/c', **basic(SHOP)).body
        equal(root('ls', '-R', '/shop'), '/shop\n/shop/c\n/shop/c/b\n')
        root('subtree-acl', 'remove', '/')
        equal(post(web, 'import?to=/d', file)['error'], 'NO_AUTH')
        last = post(web, 'import', b'{"fence":"/f","acl":"read"}\n' +
                    tree('/f', 0), **basic(SUPER))
        assert 'through a chroot' in last['message'], last
        equal(root.json('subtree-acl', 'list'), [])


def test_uploads_and_copies_are_bounded() -> None:
    big = CASES.file_of([{'path': '/big', 'data': ''}] + [
        {'path': '/big/%d' % i, 'data': 'x' * 500000} for i in range(10)])
    with built_in('httpMemoryMax=16777216\n') as (_, api):
        equal(post(api, 'import', big)['created'], 11)
        limit = api('GET', '/v1').json['upload_max']
        full = big.ljust(limit, b'\n')
        equal(post(api, 'import?to=/full', full)['created'], 11)
        equal(api('POST', '/v1/import',
                  Content_Length=str(limit + 1)).status, 413)
        equal(api('POST', '/v1/multi',
                  Content_Length=str(len(big))).status, 413)
        last = post(api, 'copy/big?to=/bigger')
        assert 'too large' in last['message'], last
        equal(api('GET', '/v1/node/bigger').status, 404)


def test_small_requests_that_need_much_memory_are_refused() -> None:
    root = b'{"corral_export":1,"root":"/"}\n'
    tops = b''.join(b'{"path":"/%d","data":""}\n' % i for i in range(1000))
    with built_in('httpMemoryMax=16777216\n') as (_, api):
        equal(post(api, 'import', CASES.file_of(
            [{'path': '/in', 'data': '",[{' * 100000}]))['created'], 1)
        for url, body in (
                ('import', b'{"path":"/a","data":"","stat":[%s0]}' %
                 (b'0,' * 100000)),
                ('import', b'{"path":"%s","data":""}' % (b'/a' * 3000)),
                ('import', b'{"fence":"/a"}\n' * 20000 + tree('/a', 0)),
                ('import?under=/in', root + b'{"fence":"/"}\n' * 100 + tops +
                 b'{"nodes":1000}'),
                ('copy/%s?to=/in' % ('a' * 4000), json.dumps(
                    {'children': list(map(str, range(2000)))}))):
            last = post(api, url, body)
            equal(last['error'], 'BAD_ARGUMENTS')
            assert 'memory (use' in last['message'], last
        equal(api('GET', '/v1/children/').json['children'],
              ['in', 'zookeeper'])


def test_a_logout_stops_a_move_before_it_is_confirmed() -> None:
    with corral() as server, contextlib.closing(
            Pauser(('127.0.0.1', server.port))) as proxy, \
            Web('--servers', proxy.hosts) as web:
        cli = Cli(server.hosts)
        cli('import', stdin=tree('/a', 450))
        headers = {'Corral_Session': web('POST', '/v1/session?raw').text,
                   'Corral_Token': web('GET', '/v1').json['token']}
        proxy.pause_at(b'/b/n00002')
        with web.open('POST', '/v1/copy/a?move&to=/b', **headers) as move, \
                ThreadPoolExecutor() as pool:
            proxy.wait_for_pause()
            # A browser closes such a connection as soon as it is canceled.
            equal(move.getheader('Connection'), 'close')
            logout = pool.submit(web, 'DELETE', '/v1/session', **headers)
            wait_for(lambda: web('GET', '/v1/session', **headers).status ==
                     410, 'the logout')
            # A later transfer's progress proves that the move was checked too.
            proxy.pause_at(b'/later')
            with web.open('POST', '/v1/copy/a?to=/later') as later:
                later.readline()
                assert not logout.done()
            proxy.resume()
            last = json.loads(move.readlines()[-1])
            equal(logout.result().status, 204)
        equal((last['error'], last['deleted']), ('SESSION_EXPIRED', 0))
        assert last['message'].endswith('the source is unchanged'), last
        equal(cli('count', '/a'), '450\n')


def test_a_move_keeps_a_changed_source_and_stops_at_a_shutdown() -> None:
    with corral() as server, contextlib.closing(
            Pauser(('127.0.0.1', server.port))) as proxy, \
            Web('--servers', proxy.hosts) as web:
        cli = Cli(server.hosts)
        token = web('GET', '/v1').json['token']
        for root, children, change, outcome in (
                ('/a', 3, ('set', '/a/n00001', 'new'), 'no znodes were moved'),
                ('/b', 450, ('setacl', '/b/n00001', 'world:anyone:r'),
                 'all 451 znodes were copied to /b2, and 400 of them were '
                 'deleted from /b')):
            cli('import', stdin=tree(root, children))
            proxy.pause_at(root.encode() + b'2/n00002')
            with web.open('POST', '/v1/copy%s?move&to=%s2' % (root, root),
                          Corral_Token=token) as move:
                proxy.wait_for_pause()
                cli(*change)
                proxy.resume()
                equal(json.loads(move.readlines()[-1])['message'],
                      'move: another client modified %s/n00001 during the '
                      'move; %s' % (root, outcome))
            equal(cli('exists', root + '/n00001'), 'yes\n')
        proxy.pause_at(b'/b2/n00002')
        with web.open('POST', '/v1/copy/b2?move&to=/c') as move:
            proxy.wait_for_pause()
            equal(web.stop(), 0)
            equal(read_stream_error(move)['error'], 'CLOSING')
        proxy.resume()
        equal(cli('count', '/b2'), '450\n')


if __name__ == '__main__':
    named_tests.main(globals())
