#!/usr/bin/env python3
"""Tests corral usage on an ensemble that three teams share. One team has an
enforced subtree ACL."""

from typing import Any, Dict, Iterator, List

from harness import named_tests, zkwire
from harness.checks import equal, wait_for
from harness.corral_cli import Cli
from harness.ensemble import Ensemble
from harness.fenced import hashed
from harness.outsider_worlds import (ADMINISTRATOR, FENCES, SUPER, Client,
                                     create, only)

servers: Ensemble = named_tests.UNSET
root: Cli = named_tests.UNSET
administrator: Cli = named_tests.UNSET
shop: List[Client] = named_tests.UNSET
blog: Client = named_tests.UNSET
idle: Client = named_tests.UNSET


def script_fixture() -> Iterator[None]:
    global servers, root, administrator, shop, blog, idle
    servers = Ensemble(servers=3, config=(
        'DigestAuthenticationProvider.superDigest=%s\n'
        'administrators=digest:%s\n' % (hashed(SUPER), hashed(ADMINISTRATOR))))
    with servers:
        servers.start().wait_serving()
        root = Cli(servers.hosts, CORRAL_AUTH='digest:' + SUPER)
        administrator = Cli(servers.hosts,
                            CORRAL_AUTH='digest:' + ADMINISTRATOR)

        setup = Client(servers.leader(), SUPER)
        setup.must('create', path=FENCES, acl=[(31, 'super', 'fences')])
        setup.write([
            create('/teams', ''), create('/teams/shop', 'x' * 10),
            create('/teams/blog', ''), create('/teams/blog/post', 'x' * 1000),
            create('/teams/wiki', 'x'), create('/teams/shopping', ''),
            create(FENCES + '/%2Fteams%2Fshop', '', acl=only('shop:pw')),
            create(FENCES + '/try:%2Fteams%2Fblog', '', acl=only('blog:pw')),
            *(create('/teams/shop/%d' % i, 'x') for i in range(2500))])
        root('quota', 'set', '/teams/blog', '-N', '4')
        root('quota', 'set', '/teams/wiki', '-n', '10')
        setup.close()

        # The shop team has a client on each server, and each client has more
        # watches than fit into one page of results.
        shop = [Client(server, 'shop:pw') for server in servers.servers]
        for number, client in enumerate(shop):
            client.must('create', path='/teams/shop/up%d' % number,
                        data='12345', flags=1)
            client.must('setWatches', exist=['/teams/shop/no%d' % i
                                             for i in range(1500)])
        blog = Client(servers.followers()[0], 'blog:pw')
        blog.must('sync', path='/')
        blog.must('getChildren', path='/teams/blog', watch=True)
        blog.must('addWatch', path='/teams', mode=1)
        blog.ask('exists', path='/teams/none', watch=True)
        idle = Client(servers.leader(), '')
        yield


def rows(cli: Cli, *words: str) -> Dict[str, Any]:
    """Returns the rows of corral usage in order, keyed by path or identity."""
    for client in shop + [blog, idle]:
        client.must('sync', path='/')
    return {row.get('path', row.get('identity')): row
            for row in cli.json('usage', *words)}


def counts(row: Dict[str, Any]) -> List[Any]:
    return [row[key] for key in ('nodes', 'data_bytes', 'connections',
                                 'watches')]


def test_usage_sums_subtrees_and_identities_over_all_servers() -> None:
    found = rows(root, '/teams')
    equal(list(found)[:5], ['/teams', '/teams/shop', '/teams/blog',
                            '/teams/wiki', '/teams/shopping'])
    equal(counts(found['/teams']), [2509, 3526, 4, 4503])
    equal(counts(found['/teams/shop']), [2504, 2525, 3, 4500])
    equal(counts(found['/teams/blog']), [2, 1000, 1, 1])
    equal(counts(found['/teams/shopping']), [1, 0, 0, 0])
    equal(counts(found['digest:shop']), [3, 15, 3, 4500])
    equal(counts(found['digest:blog']), [0, 0, 1, 3])
    assert 'ip:127.0.0.1' not in found
    equal(counts(rows(root)['ip:127.0.0.1']), [0, 0, 1, 0])


def test_usage_shows_quotas_and_subtree_acls() -> None:
    found = rows(root, '/teams')
    equal([(found['/teams' + name]['fenced'], found['/teams' + name]['trial'])
           for name in ('', '/shop', '/blog', '/shopping')],
          [(False, False), (True, False), (False, True), (False, False)])
    equal(found['/teams/blog']['quota'],
          {'used_count': 2, 'used_bytes': 1000, 'hard_count': 4})
    equal(found['/teams/shop']['quota'], None)
    equal(rows(root, '/teams/shop')['/teams/shop/7']['fenced'], True)
    lines = root('usage', '/teams').splitlines()
    equal([line.split()[6:] for line in lines[2:6]],
          [['-', 'yes', '/teams/shop'], ['50%', 'trial', '/teams/blog'],
           ['10%', 'soft', '-', '/teams/wiki'], ['-', '-', '/teams/shopping']])


def test_usage_estimates_request_rates() -> None:
    """One server receives three reads in the shop's subtree for each write in
    the wiki's subtree."""
    writer = Client(servers.servers[0], 'wiki:pw')
    for _ in range(20):
        for client, count, request in (
                (shop[0], 1500, zkwire.request(1, 'exists',
                                               path='/teams/shop/1')),
                (writer, 500, zkwire.request(1, 'delete',
                                             path='/teams/wiki/none'))):
            client.link.send(request * count)
            for _ in range(count):
                client.link.read_frame()
    writer.close()
    found = rows(root, '--sort', 'writes', '/teams')
    equal(list(found)[1], '/teams/wiki')
    writes = found['/teams/wiki']['writes_per_second']
    assert 2 < found['/teams/shop']['reads_per_second'] / writes < 4.5, found
    equal(found['digest:wiki']['writes_per_second'], writes)
    equal(found['digest:wiki']['connections'], 0)
    assert found['digest:shop']['reads_per_second'] > writes, found


def test_a_subtree_acl_hides_usage_from_an_administrator() -> None:
    found = rows(administrator, '/teams')
    equal(counts(found['/teams/shop']), [None] * 4)
    equal(found['/teams/shop']['reads_per_second'], None)
    equal(found['/teams/shop']['fenced'], True)
    equal([found['/teams']['nodes'], found['/teams']['watches']], [6, 3])
    assert 'digest:shop' not in found, found
    equal(counts(rows(administrator)['digest:shop']), [0, 0, 3, 0])
    equal(administrator('usage', '/teams/shop', status=6), '')


def test_usage_is_denied_to_non_administrators() -> None:
    status, out, error = Cli(servers.hosts).result('usage')
    equal((status, out), (6, b''))
    assert b'administrator' in error, error
    equal(idle.ask('load', query='usage /'), zkwire.NO_AUTH)


def test_usage_reports_paths_relative_to_the_chroot() -> None:
    found = rows(Cli(servers.hosts + '/teams', CORRAL_AUTH='digest:' + SUPER))
    equal(counts(found['/shop']), [2504, 2525, 3, 4500])
    equal(found['/blog']['quota']['hard_count'], 4)


def test_a_long_list_is_truncated_with_a_notice() -> None:
    status, out, notice = root.result('usage', '-n', '2', '/teams/shop')
    equal((status, out.count(b'/teams/shop/')), (0, 2))
    assert b'2503 subtrees' in notice and b'estimated' in notice, notice


def test_invalid_arguments_and_queries_are_rejected() -> None:
    for words, wanted in ((['--sort', 'size'], 2), (['-n', 'x'], 2),
                          (['teams'], 2), (['/none'], 3)):
        equal(root('usage', *words, status=wanted), '')
    client = Client(servers.leader(), SUPER)
    for query, after in (('usage', None), ('usage ', None), ('usage a', None),
                         ('usage /', 'x0'), ('usage /', 'w-1'),
                         ('usage /', 's' + '9' * 30)):
        equal(client.ask('load', query=query, after=after),
              zkwire.BAD_ARGUMENTS)
    for part in 'swf':
        equal(client.must('load', query='usage /',
                          after=part + '9' * 18)['lines'] or b'', b'')
    client.close()


def test_usage_reports_a_server_that_is_down() -> None:
    lost = servers.followers()[1]
    lost.kill()
    wait_for(lambda: root.result('usage')[0] == 1, 'its end to be seen')
    _, out, error = root.result('usage', '/teams')
    assert lost.hosts.encode() in error, error
    assert b' 3000 ' in out and b'(not connected)' in out, out


if __name__ == '__main__':
    named_tests.main(globals())
