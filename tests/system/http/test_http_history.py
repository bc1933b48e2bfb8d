#!/usr/bin/env python3
"""Tests the history through the HTTP API: logs, point-in-time reads, diffs,
plans, redaction, and the responses of servers that lack the requested
history."""

import contextlib
import json
import socket
import tempfile
from typing import Any, Dict, Iterator, List, Tuple
from urllib.parse import quote

from harness import named_tests
from harness.checks import equal, wait_for
from harness.corral_cli import CONFIG, Cli
from harness.corral_server import CorralServer
from harness.corral_web import Answer, Api, Web, server_and_web
from harness.ensemble import NamedPorts
from harness.fenced import SUPER, SUPER_CONFIG, basic, hashed
from harness.history_wire import READS_PAST
from harness.programs import SHIM
from harness.shim_disk import ShimDisk

ANNA = 'anna:hers'

server: CorralServer = named_tests.UNSET
web: Web = named_tests.UNSET


def script_fixture() -> Iterator[None]:
    global server, web
    with server_and_web(SUPER_CONFIG + READS_PAST) as (server, web):
        yield


def call(method: str, url: str, body: Any = b'', status: int = 200,
         login: str = '') -> Answer:
    answer = web(method, '/v1/' + url, body, **basic(login) if login else {})
    assert answer.status == status, (method, url, answer)
    return answer


def get(url: str, status: int = 200, login: str = '') -> Any:
    return call('GET', url, status=status, login=login).json


def create(path: str, data: Any = b'', login: str = '') -> str:
    """Creates a znode and returns the zxid. put() also returns the zxid."""
    return hex(call('POST', 'node%s?parents' % quote(path), data, 201,
                    login).json['stat']['mzxid'])


def put(path: str, data: Any, login: str = '') -> str:
    return hex(call('PUT', 'node' + path, data,
                    login=login).json['stat']['mzxid'])


def multi(*ops: Dict[str, Any]) -> None:
    call('POST', 'multi', json.dumps(ops))


def log(url: str, login: str = '') -> List[Dict[str, Any]]:
    """Returns the changes from all pages."""
    changes, after = [], ''
    while True:
        page = get('log' + url + after, login=login)
        changes += page['changes']
        if page['next'] is None:
            return changes
        after = '&next=' + page['next']


def short(changes: List[Dict[str, Any]]) -> List[Tuple[str, str]]:
    return [(one['type'], one['path']) for one in changes]


def steps(plan: Dict[str, Any]) -> List[Tuple[str, str]]:
    return [(one['action'], one['path']) for one in plan['steps']]


def at_time(ms: int) -> str:
    return '@%d.%03d' % divmod(ms, 1000)


def test_the_log_lists_changes_and_applies_filters() -> None:
    create('/log', 'one')
    second = put('/log', b'\xff', ANNA)
    create('/log/child', 'x')
    call('DELETE', 'node/log/child', status=204, login=ANNA)
    changes = log('/log?values')
    equal([(one['type'], one.get('data'), one.get('data_base64'))
           for one in changes],
          [('set', None, '/w=='), ('created', 'one', None)])
    equal((changes[0]['zxid'], changes[0]['time'], changes[0]['users']),
          (second, get('node/log')['stat']['mtime'], 'digest:anna'))
    assert 'data' not in log('/log?')[1]
    whole = log('/log?recursive', SUPER)
    equal(short(whole), [('deleted', '/log/child'), ('created', '/log/child'),
                         ('set', '/log'), ('created', '/log')])
    equal((whole[0]['users'], whole[0]['address'], whole[0]['session'][:2]),
          ('digest:anna', '127.0.0.1', '0x'))
    equal(len(get('log/log?recursive&limit=3')['changes']), 3)
    for query, wanted in (('limit=1', whole), ('since=1h', whole),
                          ('since=' + second, whole[:2]),
                          ('at=' + second, whole[2:]), ('deleted', whole[:1]),
                          ('user=anna', whole[::2])):
        equal(log('/log?recursive&' + query, SUPER), wanted)


def test_each_page_of_past_children_continues_the_previous_page() -> None:
    """A page of the server's reply holds about 400 of these names."""
    names = ['%s%04d' % ('n' * 450, i) for i in range(1800)]
    create('/paged/other/z')
    create('/paged/wide')
    multi(*({'op': 'create', 'path': '/paged/wide/' + name} for name in names))
    zxid = put('/paged', '')
    later = create('/paged/wide/a')

    def queries_for_page(first: int) -> int:
        received = int(server.info()['Received'])
        page = get('children/paged/wide?limit=300&at=%s&after=%s' % (
            zxid, names[first - 1] if first else ''))
        equal((page['children'], page['left']),
              (names[first:first + 300], max(1500 - first, 0)))
        return int(server.info()['Received']) - received

    queries = [queries_for_page(first) for first in range(0, 1800, 300)]
    # Compare the minimums, because the server also counts pings.
    assert min(queries[-2:]) <= min(queries[1:3]), queries
    for first in 900, 300, 1000, 1799:
        queries_for_page(first)
    # The saved position applies to neither another time nor another znode.
    for path, at, after, wanted in (('wide', later, names[1798], names[1799:]),
                                    ('other', zxid, 'y', ['z'])):
        queries_for_page(0)
        page = get('children/paged/%s?at=%s&after=%s' % (path, at, after))
        equal((page['children'], page['left']), (wanted, 0))


def test_a_continued_listing_applies_the_current_acls() -> None:
    annas = json.dumps(
        [{'scheme': 'digest', 'id': hashed(ANNA), 'perms': 'cdrwa'}])
    for name in 'abcd':
        zxid = create('/closing/' + name)

    def page(after: str, status: int = 200, login: str = '') -> Any:
        return get('children/closing?stat&limit=1&at=%s&after=%s' % (
            zxid, after), status, login)

    def summary(after: str, login: str = '') -> Tuple[str, bool, int]:
        reply = page(after, login=login)
        child, = reply['children']
        return child['name'], child['stat'] is not None, reply['left']

    equal(summary(''), ('a', True, 3))
    call('PUT', 'acl/closing/b', annas)
    equal(summary('a'), ('b', False, 2))
    equal(summary('a', ANNA), ('b', True, 2))
    equal(summary('b'), ('c', True, 1))
    call('PUT', 'acl/closing', annas)
    page('c', 403)
    equal(summary('c', ANNA), ('d', True, 0))


def test_past_children_of_the_root_can_be_listed_in_pages() -> None:
    zxid = create('/rooted')
    names = get('children/?limit=10000&at=' + zxid)['children']
    for index, after in enumerate(['', *names[:-1]]):
        page = get('children/?limit=1&at=%s&after=%s' % (zxid, quote(after)))
        equal((page['children'], page['left']),
              ([names[index]], len(names) - index - 1))


def test_point_in_time_reads_match_the_original_responses() -> None:
    """The znodes and their data exceed one page of a server's reply."""
    create('/past/job-', 'x')
    call('POST', 'node/past/job-?sequential', status=201)
    call('PUT', 'acl/past/job-', '"read"')
    for i in range(4):
        create('/past/large%d' % i, bytes([255 - i]) * 200000)
    multi(*({'op': 'create', 'path': '/past/%s%04d' % ('n' * 200, i)}
            for i in range(1500)))
    zxid = put('/past', 'then')
    urls = ('node/past?', 'node/past?nodata', 'node/past?base64',
            'node/past/large0?', 'acl/past/job-?', 'children/past?',
            'children/past?stat&limit=3&after=job-',
            'children/past?limit=10000', 'children/past?after=z')
    then = [get(url) for url in urls]
    walks = ('tree/past?', 'tree/past?match=LARGE', 'tree/past?match=none',
             'export/past?stat')
    walked = [call('GET', url).lines() for url in walks]
    put('/past', 'now')
    for i in range(4):
        call('DELETE', 'node/past/large%d' % i, status=204)
    create('/past/new')
    for url, wanted in zip(urls, then):
        answer = get(url + '&at=' + zxid)
        equal({key: answer[key] for key in wanted}, wanted)
        equal((answer['zxid'], answer['clock_went_back']), (zxid, False))
    for url, wanted in zip(walks, walked):
        lines = call('GET', url + '&at=' + zxid).lines()
        equal(lines[:-1], wanted[:-1])
        equal(lines[-1]['nodes'], wanted[-1]['nodes'])
    equal(call('GET', 'tree/past?limit=2&at=' + zxid).lines()[2:], [
        {'nodes': 2, 'limited': True, 'zxid': zxid, 'clock_went_back': False}])
    raw = call('GET', 'node/past?raw&at=' + zxid)
    equal((raw.body, raw.headers['Corral-Zxid']), (b'then', zxid))
    equal(get('node/past/new?at=' + zxid, 404)['error'], 'NO_NODE')
    equal(web('GET', '/v1/node/past?at=' + zxid, If_Match='"1"').status, 400)
    Cli(server.hosts)('import', '--to', '/copy', stdin=call(
        'GET', 'export/past/large1?at=' + zxid).body)
    equal(call('GET', 'node/copy?raw').body, b'\xfe' * 200000)


def test_a_read_at_a_timestamp_returns_the_zxid_of_that_time() -> None:
    zxid = create('/timed', 'x')
    time = get('node/timed')['stat']['ctime']
    answer = get('node/timed?at=' + at_time(time))
    equal((answer['data'], answer['zxid']), ('x', zxid))
    get('node/timed?at=' + at_time(time - 1), 404)
    assert '0x' in get('node/timed?at=%d' % time, 400)['message']


def test_responses_report_a_clock_that_went_backward() -> None:
    with CorralServer(CONFIG + READS_PAST, start=False) as shifted, \
            contextlib.closing(ShimDisk(SHIM, shifted.data_dir,
                                        power=False)) as clock:
        shifted.env.update(clock.env)
        shifted.start()
        with Web('--servers', shifted.hosts) as other:
            stat = other('POST', '/v1/node/c', 'first').json['stat']
            clock.shift_clock(7 * 60000)
            other('PUT', '/v1/node/c', 'first')
            for minutes in (20, 5, 30):
                clock.shift_clock(minutes * 60000)
                other('PUT', '/v1/node/c', 'later')
            at = '?at=' + at_time(stat['mtime'] + 600000)
            for url in ('node/c', 'log/c', 'diff/c', 'revert/c'):
                answer = other('GET', '/v1/' + url + at)
                equal((url, answer.json['clock_went_back']), (url, True))
            raw = other('GET', '/v1/node/c%s&raw' % at)
            equal((raw.body, raw.headers['Corral-Clock']),
                  (b'first', 'went-back'))


def test_a_point_in_time_export_handles_a_multi_megabyte_json_line() -> None:
    zxid = create('/quotes', '"' * 1000000)
    lines = call('GET', 'export/quotes?at=' + zxid).lines()
    equal((len(lines[1]['data']), lines[2]), (1000000, {'nodes': 1}))


def test_disconnected_clients_release_their_query_slots() -> None:
    """More clients than the limit on concurrent comparisons disconnect during
    their requests."""
    for i in range(8):
        zxid = create('/crowd/%d' % i, 'x' * 500000)
    with contextlib.ExitStack() as links:
        for url in ('export/crowd?stat', 'diff/crowd?recursive',
                    'revert/crowd?recursive', 'children/crowd?stat') * 6:
            link = links.enter_context(
                socket.create_connection((web.host, web.port)))
            link.sendall(('GET /v1/%s&at=%s HTTP/1.0\r\n\r\n' %
                          (url, zxid)).encode())
        equal(get('node/crowd?at=' + zxid)['zxid'], zxid)
    wait_for(lambda: web('GET', '/v1/diff/crowd?at=' + zxid).status == 200,
             'a place')
    equal(len(call('GET', 'export/crowd?at=' + zxid).lines()), 11)


def test_diff_reports_changed_and_deleted_znodes() -> None:
    create('/diff/gone', 'old')
    first = create('/diff/kept', 'same')
    second = put('/diff', 'new')
    call('DELETE', 'node/diff/gone', status=204)
    diff = get('diff/diff?recursive&at=' + first)
    equal([(one['path'], one['differs'], one['from']['data'],
            one['to'] and one['to']['data']) for one in diff['differences']],
          [('/diff', ['data'], '', 'new'),
           ('/diff/gone', ['deleted'], 'old', None)])
    diff = get('diff/diff?recursive&nodata&at=%s&to=%s' % (first, second))
    equal((diff['from'], diff['to'], len(diff['differences'])),
          (first, second, 1))
    assert 'data' not in diff['differences'][0]['to']
    assert 'required parameter: at' in get('diff/diff', 400)['message']


def test_a_plan_is_applied_only_if_nothing_has_changed() -> None:
    zxid = create('/plan', 'good')
    put('/plan', 'bad')

    def planned() -> str:
        plan = get('revert/plan?at=' + zxid)
        equal((steps(plan), plan['applied']), ([('set', '/plan')], None))
        return 'revert/plan?at=%s&base=%s' % (plan['zxid'], plan['base'])

    def again() -> None:
        """Recreates the znode with the same data and version."""
        call('DELETE', 'node/plan', status=204)
        create('/plan', 'good')
        put('/plan', 'bad')

    for meanwhile in (again, lambda: put('/plan', 'bad')):
        url = planned()
        meanwhile()
        equal(call('POST', url, status=412).json['applied'], None)
        equal(get('node/plan')['data'], 'bad')
    url = planned()
    for wrong, word in (('revert/plan?at=' + zxid, 'base'),
                        ('revert/plan?base=0x0&at=' + zxid, 'base'),
                        ('revert/plan?base=0x900000000&at=' + zxid, 'base'),
                        (url.replace('at=' + zxid, 'at=1s'), 'zxid')):
        assert word in call('POST', wrong, status=400).json['message']
    applied = call('POST', url).json['applied']
    node = get('node/plan')
    equal((node['data'], hex(node['stat']['mzxid'])), ('good', applied))
    call('POST', url, status=412)
    url = 'revert/plan?at=' + applied
    equal(get(url)['changes'], 0)
    equal(call('POST', url + '&base=' + applied).json['applied'], None)


def test_undo_skips_znodes_that_have_changed_since() -> None:
    create('/undo/a', 'a')
    create('/undo/b', 'b')
    multi(*({'op': 'set', 'path': '/undo/' + name, 'data': 'typo'}
            for name in 'ab'))
    zxid = log('/undo/a?')[0]['zxid']
    put('/undo/b', 'mended')
    plan = get('undo?zxid=' + zxid)
    equal(steps(plan), [('set', '/undo/a'), ('stays', '/undo/b')])
    call('POST', 'undo?zxid=%s&base=%s' % (zxid, plan['base']))
    equal([get('node/undo/' + name)['data'] for name in 'ab'], ['a', 'mended'])


def test_undelete_restores_a_subtree_with_its_acls() -> None:
    for path in ('/tree/a/b', '/tree/c'):
        create(path, path)
    call('PUT', 'acl/tree/c', json.dumps(
        [{'scheme': 'digest', 'id': hashed(ANNA), 'perms': 'cdrwa'}]))
    before = call('GET', 'export/tree', login=SUPER).body
    call('DELETE', 'tree/tree', login=SUPER)
    plan = get('undelete/tree', login=SUPER)
    equal((plan['changes'], plan['cause']['type']), (4, 'deleted'))
    assert hashed(ANNA) not in json.dumps(plan)
    call('POST', 'undelete/tree?at=%(zxid)s&base=%(base)s' % plan, login=SUPER)
    equal(call('GET', 'export/tree', login=SUPER).body, before)
    last = web.stream_error('GET', '/v1/export/tree?at=' + plan['zxid'])
    equal(last['error'], 'NO_AUTH')
    get('node/tree/c?at=' + plan['zxid'], 403)


def test_a_large_plan_is_applied_in_several_transactions() -> None:
    for name in 'ab':
        create('/large/' + name, 'x' * 600000)
    call('DELETE', 'tree/large')
    plan = get('undelete/large?nodata')
    equal((plan['refused'], plan['transactions']), (None, 3))
    call('POST', 'undelete/large?nodata&at=%(zxid)s&base=%(base)s' % plan)
    equal(len(get('node/large/b')['data']), 600000)


def test_a_plan_with_an_oversized_znode_is_shown_but_rejected() -> None:
    create('/heavy/a', 'x' * 1048500)
    call('DELETE', 'tree/heavy')
    plan = get('undelete/heavy?nodata')
    assert plan['refused'] and plan['changes'] == 2, plan
    call('POST', 'undelete/heavy?nodata&at=%(zxid)s&base=%(base)s' % plan,
         status=413)
    get('node/heavy', 404)


def test_a_restore_appears_as_a_gap_in_the_history() -> None:
    create('/gap')
    with tempfile.TemporaryDirectory(prefix='history-') as directory:
        root = Cli(server.hosts, CORRAL_AUTH='digest:' + SUPER)
        root('backup', directory + '/backup')
        root('restore', '--yes', directory + '/backup')
    server.wait_serving()
    with Web('--servers', server.hosts) as fresh:
        fresh('PUT', '/v1/node/gap', 'after')
        after = fresh('GET', '/v1/history').json['chapters'][-1]
        equal((after['cause'], after['after_gap']), ('replaced', True))
        equal([(one['type'], one.get('restored'))
               for one in fresh('GET', '/v1/log/gap').json['changes']],
              [('set', None), ('gap', True), ('created', None)])


def test_queries_fail_if_history_is_disabled_or_does_not_go_back_far_enough(
) -> None:
    with CorralServer(CONFIG + 'historyBytes=0\n') as bare, \
            Web('--servers', bare.hosts) as other:
        for url in ('log', 'history', 'node?at=1m', 'export?at=1m',
                    'diff?at=1m', 'undo?zxid=0x1', 'undelete/a'):
            answer = other('GET', '/v1/' + url)
            equal((answer.status, answer.json['error']), (501, 'HISTORY_OFF'))
            assert 'historyBytes' in answer.json['message'], answer
        zxid = other('POST', '/v1/node/a').json['stat']['czxid']
        other('PUT', '/v1/node/a')
        # The history will begin at the last checkpoint. A backup waits for a
        # checkpoint that includes both writes.
        bare.corral('backup', bare.directory + '/backup')
        bare.config = CONFIG
        bare.restart()
        chapter, = wait_for(
            lambda: other('GET', '/v1/history').json.get('chapters'),
            'a chapter')
        equal([one['type'] for one in other('GET', '/v1/log/a').json[
            'changes']][-1:], ['gap'])
        error = Cli(bare.hosts).result('log', '/a')[2]
        assert b"this server's history begins at zxid 0x" in error, error
        for url in ('node/a', 'tree/a', 'diff/a', 'revert/a'):
            answer = other('GET', '/v1/%s?at=0x%x' % (url, zxid - 1))
            equal((answer.status, answer.json['error']),
                  (410, 'HISTORY_UNKNOWN'))
            equal(answer.json['chapters'][0]['first'], chapter['first'])


def test_redaction_applies_to_all_servers() -> None:
    """Uses the embedded HTTP API. Only callers from the servers' own address
    are administrators."""
    with NamedPorts(3, config='administrators=ip:127.0.0.1\n') as ensemble:
        apis = []
        for member in ensemble.servers:
            apis.append(Api(member.host, ensemble.ports.take()))
            member.config += 'admin.serverPort=%d\n' % apis[-1].port
        ensemble.start().wait_serving()
        apis[0]('POST', '/v1/node/keys/a?parents', 'hunter2')
        zxid = hex(apis[0]('GET', '/v1/node/keys/a').json['stat']['mzxid'])
        apis[0]('DELETE', '/v1/tree/keys')

        def logs() -> List[bytes]:
            for api in apis:
                api('POST', '/v1/sync')
            return [api('GET', '/v1/log/keys?recursive&values').body
                    for api in apis]

        stranger = Api(apis[0].host, apis[0].port, source='127.0.0.9')
        equal(stranger('POST', '/v1/forget/keys?recursive').status, 403)
        assert all(b'hunter2' in text for text in logs())
        answer = apis[0]('POST', '/v1/forget/keys?recursive')
        equal((answer.status, len(answer.json['servers'])), (200, 3))
        assert not any(b'hunter2' in text for text in logs())
        url = '/v1/node/keys/a?at=' + zxid
        equal(apis[1]('GET', url).json['data_missing'], 'forgotten')
        equal(apis[1]('GET', url + '&raw').status, 410)
        down = ensemble.followers()[0]
        down.kill()
        answer = apis[ensemble.servers.index(ensemble.leader())](
            'POST', '/v1/forget/keys')
        equal((answer.status, answer.json['error']), (503, 'INCOMPLETE'))
        equal([one['server'] for one in answer.json['servers']
               if one['problem']], [down.hosts])


def test_the_gateway_exits_cleanly_after_all_requests() -> None:
    equal(web.stop(), 0)


if __name__ == '__main__':
    named_tests.main(globals())
