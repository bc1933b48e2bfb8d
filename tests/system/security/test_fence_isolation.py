#!/usr/bin/env python3
"""Checks that an outsider can neither observe nor modify a subtree that a
subtree ACL protects. There is a row (see harness/outsider_rows.py) for each
operation of the client protocol, route of the HTTP API, four-letter command
and page of the admin server. The lists come from the product's tables, so a
new operation fails here until it has a row. test_fence_isolation_cli.py covers
the commands of corral."""

import itertools
import json
import os
import re
from typing import Any, Callable, Dict, Iterator, List, Tuple

from harness import history_wire as h, named_tests, zkwire
from harness.checks import equal
from harness.outsider_rows import (ROOTS, UNFENCED, Ask, Row, but_places,
                                   but_totals, check, feed, no_node, not_asked,
                                   paths_named, several)
from harness.outsider_worlds import (ABOVE, ADMINISTRATOR, BELL, CLOSED, FENCE,
                                     FENCED, FENCES, GONE, HERE, LIMITS, LOCK,
                                     OPCODES, QUOTA, SECRET, SUPER, Asker,
                                     Client, World, source)

# The paths for requests about a single znode. They include alternative
# spellings, and the znode that stores the subtree ACL.
PATHS = (HERE, CLOSED, GONE, LIMITS, FENCE, HERE + '/', '/' + HERE,
         BELL + '/../shop/here', FENCED)
# Znodes that have a protected child.
PARENTS = (ABOVE, os.path.dirname(QUOTA), FENCES)
READ_PARTS = ('exists', 'getData', 'getChildren', 'getChildren2',
              'filteredList', 'listWithData')

Variants = Tuple[Dict[str, Any], ...]


# ---- the client protocol ---------------------------------------------------

def on_wire(ask: Callable[[Client], Any], stirred: bool = False) -> Ask:
    """If stirred is true, the result includes the events that subsequent
    changes trigger."""
    def asks(asker: Asker) -> Any:
        with asker.client() as client:
            answer = ask(client)
            if stirred:
                asker.world.stir()
                client.must('sync', path='/')
            return answer, client.events

    return asks


def op(name: str, *variants: Dict[str, Any], paths: Any = PATHS) -> Ask:
    """Sends the operation for each path, with each variant of the other
    fields."""
    variants = variants or ({},)
    return on_wire(lambda client: [
        client.ask(name, path=path, **fields)
        for fields in variants for path in paths],
        stirred=name == 'addWatch' or {'watch': True} in variants)


def raw(name: str, *bodies: bytes) -> Ask:
    return on_wire(lambda client: [client.send(name, body) for body in bodies])


def internal(name: str) -> Row:
    return no_node(raw(name, zkwire.blob(HERE) + zkwire.i32(-1)))


def in_multi(name: str, *parts: str) -> Ask:
    """Sends each operation alone, and after an operation that is allowed."""
    first = ('getData' if name == 'multiRead' else 'check', {'path': BELL})
    return on_wire(lambda client: [
        client.ask(name, ops=[first] * before + [(part, {'path': path})])
        for part in parts for before in (0, 1) for path in PATHS])


def watches_in_multi_read(client: Client) -> Any:
    """Only a connection in Keeper mode can set these watches."""
    client.must('getData', path='/keeper/feature_flags')
    return client.ask('multiRead', ops=[
        (part, {'path': path, 'watch': True})
        for part in READ_PARTS for path in PATHS + PARENTS])


def alone_and_in_multi(name: str, *variants: Dict[str, Any],
                       paths: Any = PATHS) -> Ask:
    return on_wire(lambda client: [
        (client.ask('multi', ops=[(name, dict(fields, path=path))]),
         client.ask(name, path=path, **fields))
        for fields in variants or ({},) for path in paths])


def set_watches(name: str, *lists: str) -> Ask:
    """Restores the watches as a client does after a short and after a long
    disconnection."""
    def since(zxid: int) -> Ask:
        return on_wire(lambda client: client.ask(name, zxid=zxid, **{
            kind: PATHS + (ABOVE,) for kind in lists}), stirred=True)

    return several(since(0), since(1 << 60))


def with_watch(name: str) -> Ask:
    return on_wire(lambda client: [
        (client.ask('getData', path=path, watch=True),
         client.ask(name, path=path)) for path in PATHS])


def watches_from_before_the_fence(asker: Asker) -> Any:
    with asker.client() as client:
        with asker.world.unfenced():
            for path in (FENCED, HERE, LIMITS):
                client.ask('exists', path=path, watch=True)
                client.ask('getChildren', path=path, watch=True)
                client.ask('addWatch', path=path, mode=0)
            client.ask('addWatch', path=ABOVE, mode=1)
        asker.world.stir()
        client.must('sync', path='/')
        return client.events


def replayed_events(asker: Asker) -> Any:
    """Asks for the events of changes that preceded the watches."""
    with asker.client() as client:
        client.must('sync', path='/')
        client.link.send_request(2, 'exists', path=BELL)
        zxid = client.link.read_raw_reply().zxid
        asker.world.stir()
        client.link.send(zkwire.resume_request(zxid))
        equal(client.link.read_raw_reply().body[:4], zkwire.RESUME_ACCEPTED)
        client.must('setWatches2', zxid=zxid, data=PATHS, child=PARENTS,
                    persistent=PATHS, recursive=('/',))
        reply = client.send('replay', b'')
        assert client.events, 'the change to BELL was not replayed'
        return reply, client.events


def children_pages(name: str, argument: bytes) -> Ask:
    def page(error: int, body: bytes) -> Any:
        return error or zkwire.parse_body('getChildren2', zkwire.Reader(body))

    return on_wire(lambda client: [
        page(*client.send(name, zkwire.blob(path) + argument))
        for path in PATHS])


def own_ephemerals(client: Client) -> Any:
    client.ask('create', path=HERE + '/mine', flags=1)
    return [client.ask('getEphemerals', path=path) for path in ('/', FENCED)]


def end_resident(asker: Asker) -> Any:
    return on_wire(lambda client: client.ask(
        'endSession', session=asker.world.residents[0].link.session))(asker)


def history(question: int, *options: int) -> Ask:
    """Queries the points in time before and after a change. Older history
    covers both worlds, so its log is only searched for the secret."""
    def told(wire: h.Wire, path: str, **fields: Any) -> Any:
        answer = wire.query(question, path, **fields)
        return answer['error'], answer['outcome'], answer.get('notes'), [
            {key: value for key, value in entry.items()
             if key not in ('time', 'session')} for entry in answer['entries']]

    def asks(asker: Asker) -> Any:
        asker.world.stir()
        zxid = asker.world.super.must('exists', path=BELL)['stat']['mzxid']
        with h.Wire(asker.server.address, asker.login) as wire:
            earlier = question == h.LOG and told(
                wire, FENCED, depth=h.ALL, options=h.VALUES, limit=1000)
            return SECRET in repr(earlier), [
                told(wire, path, depth=depth, zxid=moment,
                     sinceZxid=zxid - 1 if question == h.LOG else 0,
                     options=option | h.VALUES | h.EXACT_ACLS)
                for path in PATHS + ROOTS + (FENCES,) for depth in (0, h.ALL)
                for moment in (zxid - 1, zxid) for option in options or [0]]

    return asks


def forget_nothing(asker: Asker) -> Any:
    with h.Wire(asker.server.address, asker.login) as wire:
        return [SECRET for path in (HERE, FENCED, ABOVE) if not wire.page(
            h.FORGET, path, depth=h.ALL, zxid=1)['error']]


def chapters(asker: Asker) -> Any:
    """The sizes of chapters are totals, which only administrators can see."""
    with h.Wire(asker.server.address, asker.login) as wire:
        return [{(chapter['cause'], chapter['bytes'] > 0) for chapter in
                 wire.page(h.CHAPTERS, path)['chapters']}
                for path in ('/', HERE, GONE)]


HISTORY = {
    'LOG': Row(history(h.LOG, 0, h.ONLY_DELETED)),
    'STATE': Row(history(h.STATE)),
    'CHANGES': Row(history(h.CHANGES, 0, h.WATCH)),
    'CHAPTERS': no_node(chapters),
    'FORGET': Row(forget_nothing, SUPER),
}


def restore_begins(asker: Asker) -> Any:
    answer = raw('restore', zkwire.i32(1) + zkwire.blob(None))(asker)
    return SECRET if answer[0][0][0] == 0 else answer


WATCH: Variants = ({}, {'watch': True})
VERSIONS: Variants = ({'version': 1}, {'version': 7}, {})
NEW = PATHS + (HERE + '/new', FENCED + '/new', QUOTA + '/new')
LIST_FILTERS: Variants = ({'filter': 1}, {'filter': 2}, {'filter': 3})
# The limit at which the error changes must not reveal the number of znodes.
DELETE_LIMITS: Variants = tuple({'limit': limit} for limit in range(20))
SEARCHES: Variants = (
    {}, {'depth': 0}, {'depth': 2}, {'name': 'h*'}, {'text': 'secre'},
    {'kinds': 2}, {'sizeMin': 1}, {'childrenMin': 1})

PROTOCOL = {
    'create': Row(op('create', {}, {'flags': 1}, {'flags': 2}, {'acl': []},
                     paths=NEW)),
    'create2': Row(op('create2', paths=NEW)),
    'createContainer': Row(op('createContainer', {'flags': 4}, paths=NEW)),
    'createTTL': Row(op('createTTL', {'flags': 5, 'ttl': 600000},
                        {'flags': 5}, paths=NEW)),
    'delete': Row(op('delete', *VERSIONS)),
    'setData': Row(op('setData', *VERSIONS)),
    'setACL': Row(op('setACL', *VERSIONS, {'acl': []})),
    'exists': Row(op('exists', *WATCH)),
    'getData': Row(op('getData', *WATCH)),
    'getACL': Row(op('getACL')),
    'getZnode': Row(op('getZnode')),
    'getChildren': Row(op('getChildren', *WATCH, paths=PATHS + ROOTS)),
    'getChildren2': Row(op('getChildren2', *WATCH, paths=PATHS + ROOTS)),
    'childrenPage': Row(children_pages('childrenPage', zkwire.blob(None))),
    'firstChildren': Row(children_pages('firstChildren', zkwire.i32(9))),
    'unlockedEntries': Row(children_pages('unlockedEntries', zkwire.i32(9))),
    'childrenSample': Row(children_pages(
        'childrenSample', b'\0' + zkwire.i32(9) + zkwire.blob('secret'))),
    'getAllChildrenNumber': Row(op('getAllChildrenNumber',
                                   paths=PATHS + ROOTS + ('/', ''))),
    'getEphemerals': Row(on_wire(own_ephemerals)),
    'find': Row(op('find', *SEARCHES, paths=ROOTS + (GONE,))),
    'history': not_asked('each of its questions has a row in HISTORY'),
    'check': Row(several(op('check'), in_multi('multi', 'check'))),
    'checkStat': Row(several(op('checkStat'), in_multi('multi', 'checkStat'))),
    'multi': Row(in_multi('multi', 'create', 'setData', 'delete')),
    'multiRead': Row(several(in_multi('multiRead', *READ_PARTS),
                             on_wire(watches_in_multi_read, stirred=True))),
    'filteredList': Row(op('filteredList', *WATCH, *LIST_FILTERS,
                           paths=PATHS + PARENTS + (LOCK,))),
    'listWithData': Row(op('listWithData', *WATCH, *LIST_FILTERS,
                           {'withStat': False}, {'withData': False},
                           paths=PATHS + PARENTS)),
    'checkNotExists': Row(alone_and_in_multi('checkNotExists', *VERSIONS)),
    'createIfNotExists': Row(alone_and_in_multi(
        'createIfNotExists', {}, {'flags': 1}, {'flags': 2}, {'acl': []},
        paths=NEW)),
    'removeRecursive': Row(alone_and_in_multi(
        'removeRecursive', *DELETE_LIMITS, {}, paths=(ABOVE,) + PATHS)),
    'checkFullStat': Row(alone_and_in_multi(
        'checkFullStat', *VERSIONS, {'stat': {'numChildren': 0}})),
    'tryRemove': Row(alone_and_in_multi('tryRemove', *VERSIONS)),
    'restoreZnode': Row(alone_and_in_multi(
        'restoreZnode', {'sequence': 99}, {'flags': 1, 'acl': []},
        *({'flags': flags} for flags in range(7)), paths=NEW)),
    'addWatch': Row(op('addWatch', {'mode': 0}, {'mode': 1},
                       paths=PATHS + ROOTS + ('/',))),
    'setWatches': Row(set_watches('setWatches', 'data', 'exist', 'child')),
    'setWatches2': Row(set_watches('setWatches2', 'data', 'exist', 'child',
                                   'persistent', 'recursive')),
    'replay': Row(replayed_events),
    'checkWatches': Row(with_watch('checkWatches')),
    'removeWatches': Row(with_watch('removeWatches')),
    'notification': Row(watches_from_before_the_fence),
    'backup': Row(raw('backup', zkwire.i32(1)), SUPER),
    'restore': Row(restore_begins, SUPER),
    'load': Row(op('load', {}, {'query': 'history'}, {'query': 'fences'},
                   {'query': 'public:history'},
                   paths=['']), SUPER, paths_named),
    'sessions': no_node(op('sessions', paths=['']), but_totals),
    'endSession': Row(end_resident, ADMINISTRATOR),
    'sync': no_node(op('sync')),
    'ping': no_node(raw('ping', b'')),
    'whoAmI': no_node(raw('whoAmI', b'')),
    'closeSession': no_node(raw('closeSession', b'')),
    'auth': no_node(on_wire(lambda client: (
        client.ask('auth', scheme='digest', auth='shop:wrong'),
        client.ask('exists', path=HERE)))),
    'sasl': no_node(op('sasl', paths=[''])),
    'reconfig': no_node(op('reconfig', {'leaving': '9'}, paths=[''])),
    'members': no_node(raw('members', zkwire.i32(2) + zkwire.blob('9') +
                           zkwire.i64(-1))),
    'createSession': internal('createSession'),
    'moveSession': internal('moveSession'),
    'deleteContainer': internal('deleteContainer'),
    'error': internal('error'),
}


# ---- the HTTP API ----------------------------------------------------------

def call(route: str, *queries: str, paths: Any = PATHS, body: str = '',
         **headers: str) -> Ask:
    method, name = route.split()
    return lambda asker: [
        asker.http(method, '/v1/' + name.strip('/') +
                   path.replace('%', '%25') + query, body, None,
                   **headers)
        for query in queries or [''] for path in paths]


def in_session(*routes: str, paths: Any = (LOCK, HERE, GONE)) -> Ask:
    def asks(asker: Asker) -> Any:
        token = asker.http('POST', '/v1/session?raw')[2].strip()
        answers = [call(route, paths=paths, Corral_Session=token)(asker)
                   for route in routes]
        asker.http('DELETE', '/v1/session', Corral_Session=token)
        # The time left depends on when the request was sent.
        return re.sub(r'"time_left":\d+', '', repr(answers).replace(token, ''))

    return asks


def stream(query: str) -> Ask:
    def asks(asker: Asker) -> Any:
        url = '/v1/watch?path=%s&%s' % (BELL, query)
        with asker.world.apis[asker.server].open(
                'GET', url, **asker.headers) as answer:
            lines: List[Any] = [answer.status]
            for line in answer:
                lines.append(line)
                if line == b'event: ready\n':
                    asker.world.stir()
                elif BELL.encode() in line:
                    break
            return lines

    return asks


def feed_by_http(asker: Asker, path: str, place: str) -> Any:
    with asker.world.apis[asker.server].open(
            'GET', '/v1/changes%s?state&from=%s' % (path, place),
            **asker.headers) as answer:
        return answer.status, list(itertools.takewhile(
            lambda line: line != b'event: current\n', answer))


def multi_of(*kinds: str) -> Ask:
    return several(*(call('POST multi', paths=[''], body=json.dumps(
        [dict({'op': kind, 'path': path}, **{'data': ''} if kind == 'set'
              else {})])) for kind in kinds for path in (HERE, GONE)))


def of_the_past(route: str, *queries: str, paths: Any = ROOTS) -> Ask:
    """In the queries, {zxid} is a change to BELL and protected znodes, and
    {before} is the previous zxid. Older history covers both worlds."""
    def asks(asker: Asker) -> Any:
        asker.world.stir()
        zxid = asker.world.super.must('exists', path=BELL)['stat']['mzxid']
        return call(route, *(query.format(zxid=hex(zxid), before=hex(zxid - 1))
                             for query in queries), paths=paths)(asker)

    return asks


def end_resident_by_http(asker: Asker) -> Any:
    return asker.http('DELETE', '/v1/sessions/0x%x' %
                      asker.world.residents[0].link.session)


OPEN = '[{"scheme":"world","id":"anyone","perms":"cdrwa"}]'
FILTERS = ('', '?name=h*', '?text=secre', '?kind=ephemeral', '?larger=1')

HTTP = {
    'GET node': Row(several(call('GET node', '', '?raw', '?at=now'),
                            call('HEAD node'),
                            call('GET node', If_None_Match='*'))),
    'POST node': Row(several(call('POST node', '', '?parents', paths=NEW),
                             call('POST node', If_None_Match='*'))),
    'PUT node': Row(several(call('PUT node', '?version=1', ''),
                            call('PUT node', If_Match='"1-2-3-0"'))),
    'DELETE node': Row(several(call('DELETE node', '?version=7', ''),
                               call('DELETE node', If_Match='*'))),
    'GET children': Row(call('GET children', '', '?stat', '?stat&at=now',
                             '?values', '?values&limit=1',
                             paths=ROOTS)),
    'GET count': Row(call('GET count', paths=ROOTS + ('/',))),
    'GET tree': Row(call('GET tree', '', '?match=here', '?at=now',
                         paths=ROOTS)),
    'DELETE tree': Row(call('DELETE tree', paths=ROOTS[::-1])),
    'GET find': Row(call('GET find', *FILTERS, paths=ROOTS)),
    'GET du': Row(call('GET du', *FILTERS, paths=ROOTS)),
    'GET usage': Row(call('GET usage', paths=ROOTS)),
    'GET export': Row(call('GET export', '', '?stat', '?at=now', paths=ROOTS)),
    'POST import': Row(call(
        'POST import', *('?%s=%s%s' % (name, path, option)
                         for name in ('to', 'under')
                         for path in (FENCE, HERE, GONE)
                         for option in ('', '&skip-existing', '&overwrite')),
        paths=[''], body='{"path":"/here","data":"x"}')),
    'POST copy': Row(several(
        call('POST copy', '?to=/copy', '?to=/moved&move',
             paths=(FENCE, HERE, GONE, ABOVE)),
        call('POST copy', '?to=' + HERE, '?to=' + GONE, paths=[BELL]))),
    'GET acl': Row(call('GET acl', '', '?at=now')),
    'PUT acl': Row(call('PUT acl', '?version=1', '', body=OPEN)),
    'GET quota': Row(call('GET quota', '', '?covering',
                          paths=(FENCED, HERE, ABOVE))),
    'PUT quota': Row(call('PUT quota', paths=(FENCED, HERE),
                          body='{"count":5}'), SUPER),
    'DELETE quota': Row(call('DELETE quota', paths=(FENCED, HERE)), SUPER),
    'GET fences': Row(call('GET fences', '', '?refused', paths=('', HERE)),
                      SUPER),
    'PUT fences': Row(call('PUT fences', '?trial', '', paths=(HERE, FENCED),
                           body=OPEN), SUPER),
    'POST fences': Row(several(
        call('PUT fences', '?trial', paths=[FENCED], body=OPEN),
        call('POST fences', paths=[FENCED])), SUPER),
    'DELETE fences': Row(call('DELETE fences', paths=(HERE, FENCED)), SUPER),
    'GET log': Row(of_the_past('GET log', '?recursive&values&since={before}',
                               '?recursive&deleted&since={before}')),
    'GET diff': Row(of_the_past('GET diff', '?recursive&at={before}')),
    'GET undo': Row(of_the_past('GET undo', '?zxid={zxid}')),
    'POST undo': Row(of_the_past('POST undo', '?zxid={zxid}&base={zxid}')),
    'GET revert': Row(of_the_past('GET revert', '?recursive&at={before}')),
    'POST revert': Row(of_the_past('POST revert',
                                   '?recursive&at={before}&base={zxid}')),
    'GET undelete': Row(several(of_the_past('GET undelete', '?at={before}'),
                                call('GET undelete', paths=(HERE, GONE)))),
    'POST undelete': Row(of_the_past('POST undelete',
                                     '?at={before}&base={zxid}')),
    'POST forget': Row(call('POST forget', '', '?recursive',
                            paths=(HERE, FENCED, GONE)), SUPER),
    'GET history': no_node(call('GET history', paths=['']), but_totals),
    'POST multi': Row(multi_of('get', 'children', 'check', 'create', 'set',
                               'delete')),
    'GET watch': Row(several(stream('tree=/'), stream('path=' + HERE),
                             stream('tree=' + FENCED))),
    'GET changes': Row(feed(feed_by_http), compared=but_places),
    'GET lock': Row(call('GET lock', '', '?addresses', paths=(LOCK, GONE))),
    'GET recipe': Row(call('GET recipe', '', '?addresses',
                           paths=(LOCK, FENCED + '/q', GONE))),
    'POST requeue': Row(call('POST requeue', '?item=entry-100-0000000000',
                             paths=(FENCED + '/q', GONE))),
    'POST lock': Row(in_session('POST lock')),
    'DELETE lock': Row(in_session('POST lock', 'DELETE lock')),
    'GET load': Row(call('GET load', '', '?history', paths=['']), SUPER,
                    paths_named),
    'GET sessions': no_node(call('GET sessions', paths=['']), but_totals),
    'DELETE sessions': Row(end_resident_by_http, ADMINISTRATOR),
    'GET ensemble': no_node(call('GET ensemble', paths=['']), but_totals),
    'POST sync': no_node(call('POST sync')),
    'GET whoami': no_node(call('GET whoami', paths=[''])),
    'GET /': no_node(call('GET /', paths=[''])),
    'POST session': no_node(in_session()),
    'GET session': no_node(in_session('GET session', paths=[''])),
    'DELETE session': no_node(in_session('DELETE session', paths=[''])),
}


# ---- four-letter commands and the admin server's pages ---------------------

def admin_table() -> Dict[str, str]:
    """Maps each command and page to its four-letter command, or to ''."""
    return {name: word for word, name in re.findall(
        r'\{(?:"(\w{4})"|NULL),\s*\{"([/\w]+)"',
        source('server/admin/commands.c'))}


def command(name: str) -> Ask:
    """Runs a command over HTTP, and as a four-letter command if one exists."""
    word = admin_table().get(name)
    url = name if name.startswith('/') else '/commands/' + name
    return lambda asker: (asker.http('GET', url),
                          word and asker.server.word(word))


def ephemerals_of_dump(asker: Asker) -> Any:
    """Returns only the ephemeral znodes, because the other parts of the dump
    list sessions and connections."""
    (_, _, page), text = command('dump')(asker)
    return (list(json.loads(page)['session_id_to_ephemeral_paths'].values()),
            re.findall('ephemeral nodes dump.*Connections dump', text, re.S),
            FENCED in page + text)


ADMIN = {
    'dump': Row(ephemerals_of_dump, UNFENCED),
    'watches': Row(command('watches'), UNFENCED),
    'watches_by_path': Row(command('watches_by_path'), UNFENCED),
    'monitor': Row(command('monitor'), UNFENCED, but_totals),
    '/metrics': no_node(command('/metrics'), but_totals),
    **{name: no_node(command(name), but_totals) for name in (
        'connections', 'dirs', 'hash', 'health', 'last_snapshot', 'observers',
        'server_stats', 'stats', 'watch_summary', 'environment', 'zabstate')},
    **{name: no_node(command(name)) for name in (
        'configuration', 'connection_stat_reset', 'get_trace_mask',
        'initial_configuration', 'is_read_only', 'leader', 'migrate',
        'migrate_order', 'observer_connection_stat_reset', 'restore', 'ruok',
        'shed_connections', 'snapshot', 'stat_reset', 'system_properties',
        'voting_view', '/livez', '/readyz', '/version')},
    'set_trace_mask': not_asked('sets a number that has no effect'),
}


# ---- the tests -------------------------------------------------------------

world: World = named_tests.UNSET


def script_fixture() -> Iterator[None]:
    global world
    world = World()
    with world.ensemble:
        world.start()
        yield


def test_no_client_operation_bypasses_a_subtree_acl() -> None:
    equal(len(OPCODES), source('proto/client_ops.def').count('\nOP('))
    check(world, PROTOCOL, set(OPCODES))


def test_no_history_query_bypasses_a_subtree_acl() -> None:
    questions = source('proto/history.h').split('enum zk_history_question')[1]
    check(world, HISTORY, set(re.findall(r'^    ZK_HISTORY_(\w+)',
                                         questions.split('};')[0], re.M)))


def test_no_http_route_bypasses_a_subtree_acl() -> None:
    routes = re.findall(r'\{"([^"]*)",\s*HTTP_(\w+),',
                        source('http/gateway/gateway.c'))
    check(world, HTTP,
          {'%s %s' % (method, name or '/') for name, method in routes})


def test_no_admin_command_bypasses_a_subtree_acl() -> None:
    check(world, ADMIN, set(admin_table()))


if __name__ == '__main__':
    named_tests.main(globals())
