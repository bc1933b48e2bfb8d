#!/usr/bin/python3
"""An outsider learns nothing about a fenced subtree, and changes nothing in
it: a row for each operation of the client protocol, call of the HTTP API,
command of corral, four-letter word and page of the admin server. The lists
come from the product's tables, so a new operation fails here until it has a
row.

A row asks the same in two worlds that differ only behind the fence
(outsider_worlds.py). Each outsider must get the same answers in both, at the
leader and at the follower. An insider must not, or must change something: so
a row that asks nothing of interest fails, too.

Without LONG each outsider runs a command of corral at one of the two servers.
ROWS=TEXT runs only the rows with TEXT in their names."""

import glob
import itertools
import json
import os
import re
from typing import (Any, Callable, Dict, Iterator, List, NamedTuple, Optional,
                    Set, Tuple)

from harness import SOURCE, history_wire as h, named_tests, zkwire
from harness.checks import equal
from harness.corral_web import Web
from harness.outsider_worlds import (ABOVE, ADMINISTRATOR, ANONYMOUS, BELL,
                                     CLOSED, COUNTER, FENCE, FENCED, FENCES,
                                     GONE, HERE, INSIDER, LIMITS, LOCK,
                                     OPCODES, OTHER_TEAM, QUEUE, QUOTA, SECRET,
                                     SUPER, Asker, Client, World, source)
from harness.programs import CORRAL

OUTSIDERS = (ANONYMOUS, OTHER_TEAM, ADMINISTRATOR)
# The insider of what has no login: anybody, without the fence.
UNFENCED = 'unfenced'
# Where single nodes are asked for: other spellings too, and the fence itself.
PATHS = (HERE, CLOSED, GONE, LIMITS, FENCE, HERE + '/', '/' + HERE,
         BELL + '/../shop/here', FENCED)
# Where walks begin.
ROOTS = (ABOVE, QUOTA, HERE, FENCED)
# Znodes that have a protected child.
PARENTS = (ABOVE, os.path.dirname(QUOTA), FENCES)
READ_PARTS = ('exists', 'getData', 'getChildren', 'getChildren2',
              'filteredList', 'listWithData')

Ask = Callable[[Asker], Any]
Variants = Tuple[Dict[str, Any], ...]


# ---- what of an answer is compared -----------------------------------------

def exactly(answer: str) -> str:
    """All but zxids, times and random ids, of which only a zero counts."""
    answer = re.sub(
        r'''\b(zxid|czxid|mzxid|pzxid|ctime|mtime|ephemeralOwner|'''
        r'''time|age_ms|token)(['"]: ?)[1-9]\d*''', r'\1\2N', answer)
    return re.sub(r'0x[0-9a-f]+|[0-9a-f]{32}', 'ID', answer)


def but_places(answer: str) -> str:
    """Of a feed: as exactly(), and without the ids and times of its events."""
    return exactly(re.sub(r'-[0-9a-f]{16}\b|"time":\d+', '', answer))


def but_totals(answer: str) -> str:
    """The words, without the figures and the codes of last operations, which
    docs/operate/multi-tenancy.md says include what is behind fences."""
    return ' '.join(sorted(set(re.findall(r'[A-Za-z_/]+', re.sub(
        r'0x[0-9a-f]+|\b[A-Z]+\d?\b', '', answer.replace('\\n', ' '))))))


def paths_named(answer: str) -> str:
    """For reports of the last minute, which has seen both worlds."""
    return SECRET if FENCED in answer else ''


class Row(NamedTuple):
    ask: Ask
    # Who sees the difference. None: the operation is about no node.
    # ADMINISTRATOR: allowed according to docs/operate/multi-tenancy.md.
    insider: Optional[str] = INSIDER
    compared: Callable[[str], str] = exactly


def no_node(ask: Ask, compared: Callable[[str], str] = exactly) -> Row:
    return Row(ask, None, compared)


def not_asked(why: str) -> Row:
    return no_node(lambda asker: why)


def several(*asks: Ask) -> Ask:
    return lambda asker: [ask(asker) for ask in asks]


# ---- the client protocol ---------------------------------------------------

def on_wire(ask: Callable[[Client], Any], stirred: bool = False) -> Ask:
    """stirred: with the events of the changes that follow."""
    def asks(asker: Asker) -> Any:
        with asker.client() as client:
            answer = ask(client)
            if stirred:
                asker.world.stir()
                client.must('sync', path='/')
            return answer, client.events

    return asks


def op(name: str, *variants: Dict[str, Any], paths: Any = PATHS) -> Ask:
    """At each path, with each variant of the other fields."""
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
    """Each part alone, and behind one that is allowed."""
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
    """As after a short and after a long time without a connection."""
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
    """About the moments before and after changes. Earlier ones have seen both
    worlds, so only the secret is looked for in a log of them."""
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
    """Their sizes are totals, and for administrators."""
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


def feed(read: Callable[[Asker, str, str], Any]) -> Ask:
    """read: the state at an id, and the changes since."""
    def asks(asker: Asker) -> Any:
        place = asker.cli.json('follow', '--once')[-1]['id']
        asker.world.stir()
        return [read(asker, path, place) for path in ROOTS]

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
    """In queries {zxid} has changed BELL and nodes behind the fence, and
    {before} is the moment before. Earlier history has seen both worlds."""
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
    'GET export': Row(call('GET export', '', '?stat', '?at=now', paths=ROOTS)),
    'GET acl': Row(call('GET acl', '', '?at=now')),
    'PUT acl': Row(call('PUT acl', '?version=1', '', body=OPEN)),
    'GET quota': Row(call('GET quota', paths=(FENCED, HERE, ABOVE))),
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


# ---- the command line ------------------------------------------------------

def words_of(line: str, asker: Asker) -> List[str]:
    world = asker.world
    return line.format(
        above=ABOVE, fenced=FENCED, here=HERE, closed=CLOSED, lock=LOCK,
        queue=QUEUE, counter=COUNTER, files=world.ensemble.directory,
        resident='0x%x' % world.residents[0].link.session,
        web='127.0.0.1:%d' % world.apis[asker.server].port).split()


def run(*lines: str, stdin: str = '') -> Ask:
    return lambda asker: [
        asker.run(*words_of(line, asker), stdin=stdin) for line in lines]


def shell(*lines: str) -> Ask:
    return lambda asker: asker.run(stdin=''.join(
        ' '.join(words_of(line, asker)) + '\n' for line in lines))


def follow(line: str, ends: bool = True) -> Ask:
    return lambda asker: asker.follow(*words_of(line, asker), ends=ends)


def web(asker: Asker) -> Any:
    with Web('--servers', asker.server.hosts) as api:
        return [asker.http('GET', '/v1/' + url, api=api)
                for url in ('node' + HERE, 'du' + ABOVE, 'tree' + ABOVE)]


def restore(asker: Asker) -> Any:
    """Of a backup from before the last changes."""
    world = asker.world
    assert run('backup {files}/to-restore')(
        asker._replace(login=SUPER))[0][0] == 0
    world.stir()
    return run('restore --yes {files}/to-restore')(asker)


def after_changes(*lines: str) -> Ask:
    """{zxid} has changed BELL and nodes behind the fence; {before} is the
    moment before it. Earlier history has seen both worlds."""
    def ask(asker: Asker) -> Any:
        asker.world.stir()
        zxid = asker.world.super.must('exists', path=BELL)['stat']['mzxid']
        return run(*(line.replace('{zxid}', hex(zxid)).replace(
            '{before}', hex(zxid - 1)) for line in lines))(asker)

    return ask


def usage(asker: Asker) -> Any:
    """Without the rates, which are of the last minute: it has seen both
    worlds. test_usage.py looks at them."""
    return [(status, error, [
        {key: value for key, value in row.items() if 'second' not in key}
        for row in map(json.loads, out.splitlines())
        if row.get('identity', 'digest:shop') == 'digest:shop'])
        for status, out, error in run('usage {above}', 'usage {here}')(asker)]


MEMBERS = not_asked('changes the members: see "members" of the protocol')
FROM_A_FILE = not_asked('reads a backup, which no outsider gets')
MIGRATES = not_asked('is for servers that follow ZooKeeper, without fences')

COMMANDS = {
    'create': Row(run('create {here}', 'create -p {here}/a/b')),
    'get': Row(several(follow('get -s -w {here}'),
                       run('get --at now {here}'))),
    'set': Row(run('set -v 7 {here} x', 'set {here} x')),
    'delete': Row(run('delete {here}', 'delete {closed}')),
    'exists': Row(follow('exists -w {here}')),
    'stat': Row(run('stat {here}', 'stat {fenced}', 'stat --at now {here}')),
    'getacl': Row(run('getacl -s {fenced}')),
    'setacl': Row(run('setacl {here} read', 'setacl -R {above} open')),
    'deleteall': Row(run('deleteall {here}', 'deleteall {above}')),
    'ls': Row(several(run('ls -R {above}', 'ls --at now {fenced}'),
                      follow('ls -s -w {here}'))),
    'tree': Row(run('tree {above}', 'tree --at now {above}')),
    'count': Row(run('count /', 'count {here}')),
    'ephemerals': Row(shell('create -e {here}/mine', 'ephemerals')),
    'find': Row(run('find -l {above}')),
    'du': Row(run('du -d 3 {above}', 'du --nodes {above}')),
    'usage': Row(usage, SUPER),
    'top': Row(run('top'), SUPER, paths_named),
    'quota set': Row(run('quota set {fenced} -n 5', 'quota set {here} -n 5'),
                     SUPER),
    'quota list': Row(run('quota list', 'quota list {fenced}')),
    'quota delete': Row(run('quota delete {fenced}'), SUPER),
    'fence list': Row(run('fence list', 'fence list {here}'), SUPER),
    'fence set': Row(run('fence set {fenced} world:anyone:r'), SUPER),
    'fence try': Row(run('fence try {here} world:anyone:r'), SUPER),
    'fence remove': Row(run('fence remove {fenced}'), SUPER),
    'follow': Row(feed(lambda asker, path, place: asker.run(
        'follow', '--once', '--state', '--from', place, path)),
        compared=but_places),
    'watch': Row(follow('watch -R -n 1 /')),
    'multi': Row(run('multi', stdin='check %s\nset %s x\n' % (HERE, HERE))),
    'export': Row(run('export {above}', 'export --at now {above}')),
    'import': Row(lambda asker: asker.run(
        'import', '--to', HERE, stdin=Asker(
            asker.world, asker.server, SUPER).run('export', BELL)[1])),
    'log': Row(after_changes('log -p --since {before}', 'log {here}',
                             'log -R --deleted --since {before} {above}')),
    'diff': Row(after_changes('diff {above} --at {before}',
                              'diff {here} --at {before}')),
    'undo': Row(after_changes('undo -p -y {zxid}', 'undo -y {zxid} {here}')),
    'revert': Row(after_changes('revert -R -p -y {above} --at {before}',
                                'revert -y --deleted {here}')),
    'backup': Row(run('backup {files}/backup'), SUPER),
    'backup verify': FROM_A_FILE,
    'backup export': FROM_A_FILE,
    'guard': Row(lambda asker: asker.run(
        'guard', '--', CORRAL, 'get', HERE)),
    'lock': Row(run('lock --wait 0 {lock} -- true')),
    'semaphore': Row(run('semaphore -n 1 --wait 0 {here} -- true')),
    'elect': Row(run('elect --wait 0 {lock} -- true')),
    'line': Row(run('line {lock}')),
    'revoke': Row(run('revoke {lock}')),
    'queue put': Row(run('queue put {queue} x')),
    'queue take': Row(run('queue take --wait 0 {queue}')),
    'queue count': Row(run('queue count {queue}')),
    'barrier raise': Row(run('barrier raise {here}')),
    'barrier lift': Row(run('barrier lift {closed}')),
    'barrier wait': Row(run('barrier wait --wait 0 {here}')),
    'barrier enter': Row(run('barrier enter --wait 0 {here} 1 -- true')),
    'barrier leave': Row(shell('barrier enter --wait 0 {queue}/b 1',
                               'barrier leave --wait 0 {queue}/b')),
    'member join': Row(run('member join {here} me -- true')),
    'member list': Row(run('member list {here}')),
    'member watch': Row(follow('member watch {here}', ends=False)),
    'partition': Row(follow('partition {here} 2', ends=False)),
    'counter': Row(run('counter {counter} 1')),
    'web': Row(web),
    'session end': Row(run('session end {resident}'), ADMINISTRATOR),
    '_complete': Row(run('_complete get {fenced}/', '_complete ls {above}/s')),
    'addauth': no_node(shell('addauth digest shop:wrong', 'get {here}')),
    'sync': no_node(run('sync {here}')),
    'sessions': no_node(run('sessions'), but_totals),
    'status': no_node(run('status'), but_totals),
    'word': Row(run('word wchp'), UNFENCED),
    'whoami': no_node(run('whoami')),
    'config': no_node(run('config')),
    'server list': no_node(run('server list')),
    'upgrade status': no_node(run('upgrade status')),
    'migrate status': no_node(run('migrate status {web}')),
    'migrate finish': MIGRATES,
    'migrate abort': MIGRATES,
    **dict.fromkeys(('reconfig', 'member add', 'member remove',
                     'member promote', 'member demote', 'member replace',
                     'server add', 'server remove', 'server promote',
                     'server demote', 'server replace',
                     'leader move', 'upgrade finish'), MEMBERS),
    **dict.fromkeys(('version', 'help', 'quit', 'exit', '_describe'),
                    not_asked('asks no server')),
    'restore': Row(restore, SUPER),  # the last: it ends all sessions
}


# ---- four-letter words and the admin server's pages ------------------------

def admin_table() -> Dict[str, str]:
    """Each command and page, with its word or ''."""
    return {name: word for word, name in re.findall(
        r'\{(?:"(\w{4})"|NULL),\s*\{"([/\w]+)"',
        source('server/admin/commands.c'))}


def command(name: str) -> Ask:
    """By HTTP, and as a word if it has one."""
    word = admin_table().get(name)
    url = name if name.startswith('/') else '/commands/' + name
    return lambda asker: (asker.http('GET', url),
                          word and asker.server.word(word))


def ephemerals_of_dump(asker: Asker) -> Any:
    """The other parts are lists of sessions and connections."""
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


def faults_of(row: Row, askers: List[Asker]) -> List[str]:
    faults = []
    answers: Dict[Any, str] = {}
    for full in (False, True):
        for asker in askers:
            world.build(full)
            answers[asker, full] = row.compared(repr(row.ask(asker)))
            if world.is_changed():
                faults.append('%s changes it' % (asker[1:],))
    for asker in askers:
        empty, full_one = answers[asker, False], answers[asker, True]
        if empty != full_one or SECRET in full_one:
            at = max(len(os.path.commonprefix([empty, full_one])) - 80, 0)
            faults.append('%s learns:\n  empty: %s\n  full:  %s' % (
                asker[1:], empty[at:at + 300], full_one[at:at + 300]))
    return faults


def can_fail(row: Row) -> bool:
    """Does the insider see the difference, or make one?"""
    answers = []
    for full in (True, False):
        world.build(full)
        if row.insider == UNFENCED:
            with world.unfenced():
                answer = row.ask(Asker(world, world.servers[0], ANONYMOUS))
        else:
            answer = row.ask(Asker(world, world.servers[0], str(row.insider)))
        answers.append(row.compared(repr(answer)))
        if world.is_changed() or SECRET in answers[-1]:
            return True
    return answers[0] != answers[1]


def check(rows: Dict[str, Row], offered: Set[str],
          at_both: bool = True) -> None:
    assert offered == set(rows), (
        'add rows to this file for %s; remove those of %s' % (
            sorted(offered - set(rows)), sorted(set(rows) - offered)))
    faults = []
    for number, (name, row) in enumerate(rows.items()):
        if os.environ.get('ROWS', '') not in name:
            continue
        askers = [Asker(world, server, login)
                  for k, server in enumerate(world.servers)
                  for i, login in enumerate(OUTSIDERS)
                  if login != row.insider and (at_both or
                                               (number + i) % 2 == k)]
        found = faults_of(row, askers)
        if found and row.compared is but_totals:
            # Warnings and others' sessions come and go, while a leak stays.
            found = faults_of(row, askers)
        faults += ['%s: %s' % (name, fault) for fault in found]
        if row.insider is not None and not can_fail(row):
            faults.append('%s: the insider sees no difference' % name)
    assert not faults, '\n' + '\n'.join(faults)


def test_the_client_protocol() -> None:
    equal(len(OPCODES), source('proto/client_ops.def').count('\nOP('))
    check(PROTOCOL, set(OPCODES))


def test_the_questions_of_the_history() -> None:
    questions = source('proto/history.h').split('enum zk_history_question')[1]
    check(HISTORY, set(re.findall(r'^    ZK_HISTORY_(\w+)',
                                  questions.split('};')[0], re.M)))


def test_the_http_api() -> None:
    routes = re.findall(r'\{"([^"]*)",\s*HTTP_(\w+),',
                        source('http/gateway/gateway.c'))
    check(HTTP, {'%s %s' % (method, name or '/') for name, method in routes})


def test_words_and_pages() -> None:
    check(ADMIN, set(admin_table()))


def test_the_command_line() -> None:
    tables = [table for path in glob.glob(SOURCE + '/tools/corral/**/*.c',
                                          recursive=True)
              for table in re.findall(
                  r'struct cli_command \w+\[\] = \{.*?\{0\}\};', source(path),
                  re.S)]
    offered = set(re.findall(r'\{"?([\w ]+)"?,', ''.join(tables)))
    listed = Asker(world, world.servers[0], ANONYMOUS).cli('help')
    names = set(re.findall(r'^  ([a-z]+(?: [a-z]+)?)  ',
                           listed.partition('Help topics:')[0], re.M))
    assert names and names <= offered, names - offered
    check(COMMANDS, offered, at_both=bool(os.environ.get('LONG')))


if __name__ == '__main__':
    named_tests.main(globals())
