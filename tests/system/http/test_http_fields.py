#!/usr/bin/env python3
"""Sends every HTTP API call with each parameter, key and header misspelled,
duplicated, of the wrong type or missing. Each such request must be rejected
with a message that names the field, and must change nothing. The calls and
their fields are read from the source code, so a new one fails here until it
has a row."""

import json
import os
import re
import socket
from typing import (Any, Dict, Generator, Iterator, List, NamedTuple, Tuple,
                    Union)
from urllib.parse import quote

from harness import SOURCE, named_tests
from harness.checks import equal
from harness.corral_server import CorralServer
from harness.corral_web import Answer, Web, server_and_web
from harness.fenced import SUPER, SUPER_CONFIG, basic

server: CorralServer = named_tests.UNSET
web: Web = named_tests.UNSET
world: 'World' = named_tests.UNSET


def case_fixture() -> Iterator[None]:
    global server, web, world
    with server_and_web(SUPER_CONFIG +
                        'administrators=ip:127.0.0.1\n') as (server, web):
        world = World()
        yield


class Row(NamedTuple):
    """Describes a valid call. Each parameter and each body is tested
    separately."""
    path: str
    parameters: Dict[str, str] = {}
    bodies: Tuple[Any, ...] = ()
    needs: Tuple[str, ...] = ()  # the required parameters


EVERYBODY = {'scheme': 'world', 'id': 'anyone', 'perms': 'cdrwa'}
OPS = (
    {'op': 'create', 'path': '/c', 'data': 'x', 'kind': 'ttl',
     'ttl_ms': 60000, 'sequential': True, 'acl': [EVERYBODY]},
    {'op': 'set', 'path': '/m', 'data': 'x', 'version': 0},
    {'op': 'check', 'path': '/m', 'version': 1},
    {'op': 'delete', 'path': '/gone', 'version': 0},
    {'op': 'get', 'path': '/n'},
    {'op': 'children', 'path': '/n'},
)
VERSION = {'version': '-1'}
CONDITIONS = {
    'name': 'n*', 'text': 'keep', 'kind': 'ttl,sequential', 'owner': '0x7',
    'larger': '5', 'smaller': '5', 'children': '5', 'older': '5',
    'newer': '5', 'unchanged': '5', 'changed_within': '5'}
UNKNOWN = 'of an earlier answer'  # test_http_history.py sends a real cursor.
AT = {'at': 'now'}
ZXID = 'PAST'  # World.call() substitutes the zxid that created /past.
PLAN = {'at': ZXID, 'nodata': ''}
REVERT = dict(PLAN, recursive='', keep_acls='')
UNDO = {'zxid': ZXID, 'nodata': ''}
CALLS = {
    ('GET', ''): Row(''),
    ('GET', 'node'): Row('/n', dict(AT, raw='', base64='', nodata='')),
    ('POST', 'node'): Row('/p', {
        'ephemeral': '', 'sequential': '', 'container': '', 'ttl': '60000',
        'parents': '', 'acl': 'open'}, (b'text',)),
    ('PUT', 'node'): Row('/n', VERSION, (b'text',)),
    ('DELETE', 'node'): Row('/d', VERSION),
    ('GET', 'children'): Row('/n', dict(AT, stat='', values='', limit='5',
                                        after='a')),
    ('GET', 'count'): Row('/n'),
    ('GET', 'tree'): Row('/n', dict(AT, match='n', limit='5')),
    ('DELETE', 'tree'): Row('/t'),
    ('GET', 'find'): Row('/n', dict(CONDITIONS, limit='5')),
    ('GET', 'du'): Row('/n', CONDITIONS),
    ('GET', 'usage'): Row('/n', {'sort': 'data', 'limit': '5'}),
    ('GET', 'export'): Row('/n', dict(AT, stat='', force='', fenced='')),
    ('POST', 'import'): Row('', {
        'to': '/i', 'under': '/n', 'skip-existing': '', 'overwrite': '',
        'no-acl': '', 'no-subtree-acls': '', 'keep-numbers': '',
        'renumber': ''}, (b'{"corral_export":1,"root":"/e"}\n{"nodes":0}',)),
    # The body is optional. test_http_import.py sends invalid ones.
    ('POST', 'copy'): Row('/mv', {'to': '/i', 'move': ''}, (b'{}',), ('to',)),
    ('GET', 'acl'): Row('/n', AT),
    ('PUT', 'acl'): Row('/n', dict(VERSION, keep_access=''), ([EVERYBODY],)),
    ('GET', 'quota'): Row('/q', {'covering': ''}),
    ('PUT', 'quota'): Row('/n', {'merge': ''}, (
        {'count': 5, 'bytes': 500, 'hard_count': 10, 'hard_bytes': 1000,
         'path': '/n', 'used_count': 1, 'used_bytes': 7},)),
    ('DELETE', 'quota'): Row('/q'),
    ('GET', 'fences'): Row('/f', {'refused': ''}),
    ('PUT', 'fences'): Row('/f', {'trial': ''}, ([EVERYBODY],)),
    ('POST', 'fences'): Row('/f'),
    ('DELETE', 'fences'): Row('/g', {'trial': ''}),
    ('GET', 'log'): Row('/n', dict(
        AT, recursive='', values='', deleted='', since='1h', user='bob',
        limit='5', next=UNKNOWN, wait='5000')),
    ('GET', 'history'): Row(''),
    ('GET', 'diff'): Row('/n', dict(AT, to='now', recursive='', nodata=''),
                         needs=('at',)),
    ('GET', 'undo'): Row('/', UNDO, needs=('zxid',)),
    ('POST', 'undo'): Row('/', dict(UNDO, base=ZXID), needs=('zxid', 'base')),
    ('GET', 'revert'): Row('/past', REVERT, needs=('at',)),
    ('POST', 'revert'): Row('/past', dict(REVERT, base=ZXID),
                            needs=('at', 'base')),
    ('GET', 'undelete'): Row('/past', dict(PLAN, pause='5'), needs=('at',)),
    ('POST', 'undelete'): Row('/past', dict(PLAN, base=ZXID),
                              needs=('at', 'base')),
    ('POST', 'forget'): Row('/f', {'recursive': ''}),
    ('POST', 'sync'): Row('/n'),
    ('POST', 'multi'): Row('', {}, tuple([op] for op in OPS)),
    ('GET', 'whoami'): Row(''),
    ('GET', 'watch'): Row('', {'path': '/n', 'tree': '/n'}),
    ('GET', 'changes'): Row('/n', {'from': 'now', 'state': ''}),
    ('GET', 'ensemble'): Row(''),
    ('GET', 'load'): Row('', {'history': ''}),
    ('GET', 'lock'): Row('/l', {'addresses': ''}),
    ('POST', 'lock'): Row('/l', {'wait': '0', 'data': 'me'}),
    ('DELETE', 'lock'): Row('/l'),
    ('GET', 'recipe'): Row('/l', {'addresses': ''}),
    ('POST', 'requeue'): Row('/jobs', {'item': 'entry-100-0000000000'},
                             needs=('item',)),
    ('GET', 'sessions'): Row(''),
    ('DELETE', 'sessions'): Row('/0x7'),
    ('GET', 'session'): Row('', {'raw': ''}),
    ('DELETE', 'session'): Row(''),
    ('POST', 'session'): Row('', {'timeout': '9000', 'raw': ''}),
}
# These fields have documented defaults, so a request may omit them.
OPTIONAL = {'version', 'sequential', 'acl', 'count', 'bytes', 'hard_count',
            'hard_bytes', 'path', 'tree', 'used_count', 'used_bytes'}
OPTIONAL_DATA = ('create',)
# test_http_import.py covers these keys of exports and of POST /v1/copy.
EXPORTED = {'corral_export', 'root', 'nodes', 'sequence', 'stat', 'fence',
            'trial', 'children'}
# These sets classify the query parameters.
ANY_TEXT = {'after', 'data', 'match', 'name', 'path', 'text', 'tree', 'user'}
# An unset shell variable must not select everything.
NOT_EMPTY = {'name', 'text', 'user'}
HEX = {'owner', 'at', 'to', 'since', 'zxid', 'base', 'from'}
SEVERAL = {'path', 'tree'}


def source(name: str) -> str:
    with open(os.path.join(SOURCE, name), encoding='utf-8') as file:
        return file.read()


def test_every_route_and_field_has_a_test_row() -> None:
    rows = re.findall(
        r'\{"(\w*)", HTTP_(\w+),[\w\s|]+,\s*\w+,\s*"([^"]*)"\}',
        re.sub(r' "\s+"', ' ', source('http/gateway/gateway.c')))
    assert len(rows) >= 26, rows
    equal({(method, name): set(parameters.split())
           for name, method, parameters in rows},
          {call: set(row.parameters) for call, row in CALLS.items()})
    keys = set(re.findall(r'\{"(\w+)", TYPE_',
                          source('admin/import/input.c')))
    equal(keys - EXPORTED,
          set(all_keys([row.bodies for row in CALLS.values()])))


def all_keys(value: Any) -> Generator[str, None, None]:
    if isinstance(value, dict):
        yield from value
        value = tuple(value.values())
    if isinstance(value, (list, tuple)):
        for item in value:
            yield from all_keys(item)


# ---- invalid variants ------------------------------------------------------

class Pairs(List[Tuple[str, Any]]):
    """A JSON object that may contain duplicate keys."""


def dump(value: Any) -> str:
    if isinstance(value, dict):
        value = Pairs(value.items())
    if isinstance(value, Pairs):
        return '{%s}' % ','.join('%s:%s' % (json.dumps(key), dump(item))
                                 for key, item in value)
    if isinstance(value, (list, tuple)):
        return '[%s]' % ','.join(map(dump, value))
    return json.dumps(value)


def slips_of_value(value: Any) -> Generator[Any, None, None]:
    """Yields values of every other JSON type."""
    for other in ('x', '5', 5, 1.5, True, None, [], {}, [5], {'a': 1}):
        if type(other) is not type(value):
            yield other


def slips(value: Any) -> Generator[Tuple[str, Any], None, None]:
    """Yields pairs of an invalid key and the whole value that contains it."""
    if isinstance(value, list):
        for i, item in enumerate(value):
            for key, wrong in slips(item):
                yield key, value[:i] + [wrong] + value[i + 1:]
    if not isinstance(value, dict):
        return
    for key, item in value.items():
        rest = [pair for pair in value.items() if pair[0] != key]
        for name in (key + 's', key.upper(), key + '_', ' ' + key):
            # Without "op", the server cannot tell which other keys are valid.
            yield key if key == 'op' else name, Pairs(rest + [(name, item)])
            yield name, Pairs(rest + [(name, item), (key, item)])
        yield key, Pairs([(key, item)] + rest + [(key, item)])
        for other in slips_of_value(item):
            if not (key == 'data' and other is None and
                    value['op'] in OPTIONAL_DATA):
                yield key, Pairs(rest + [(key, other)])
        if key not in OPTIONAL and not (
                key == 'data' and value['op'] in OPTIONAL_DATA):
            yield key, Pairs(rest)
        for inner, wrong in slips(item):
            yield inner, Pairs(rest + [(key, wrong)])


def slips_of_parameter(name: str, value: str) -> Generator[
        Tuple[str, str], None, None]:
    """Yields pairs of an invalid parameter and the query that contains it."""
    sound = '%s=%s' % (name, quote(value)) if value else name
    for other in (name + 's', name.upper(), name + ' ', ''):
        yield other, sound + '&' + quote(other) + '=' + quote(value)
    if name not in SEVERAL:
        yield name, sound + '&' + sound
    if name in NOT_EMPTY:
        yield name, name + '='
    if name in ANY_TEXT:
        return
    wrong = ['x', '-2', 'false', 'None', '5.5']
    wrong += ['', '5x', ' 5', '0x5', '9' * 20] if value else ['0', '5', 'no']
    if name in HEX:
        wrong.remove('0x5')
    for other in wrong:
        yield name, '%s=%s' % (name, quote(other))


# ---- the calls -------------------------------------------------------------

class World:
    """Creates the znodes that the calls use, and detects changes to them."""

    def __init__(self) -> None:
        self.zxid = hex(web('POST', '/v1/node/past').json['stat']['czxid'])
        for path in ('/n', '/m', '/d', '/t', '/q', '/gone', '/mv'):
            web('POST', '/v1/node' + path, b'keep me')
        for path in ('entries', 'failed/taken',
                     'failed/entries/entry-100-0000000000'):
            web('POST', '/v1/node/jobs/%s?parents' % path)
        web('PUT', '/v1/quota/q', '{"count":9}')
        self.session = web('POST', '/v1/session?raw',
                           **basic(SUPER)).body.decode()
        for path in ('/f', '/g'):
            self.call('PUT', '/v1/fences%s?trial' % path, '"open"')
        self.call('POST', '/v1/lock/l')

    def call(self, method: str, path: str, body: Union[str, bytes] = b'',
             **headers: str) -> Answer:
        path = path.replace('=' + ZXID, '=' + self.zxid)
        with web.open(method, path, body, Corral_Session=self.session,
                      **headers) as answer:
            endless = answer.getheader('Content-Type') == 'text/event-stream'
            return Answer(answer.status, dict(answer.getheaders()),
                          b'' if endless else answer.read())

    def state(self) -> Any:
        return (web('GET', '/v1/export/?stat').lines(),
                web('GET', '/v1/quota/q').json,
                web('GET', '/v1/quota/n').status,
                self.call('GET', '/v1/fences').json,
                self.call('GET', '/v1/session').status)


def refused(answer: Answer, word: str, what: Any) -> None:
    assert answer.status == 400, (what, answer)
    assert word.strip().lower() in answer.json['message'].lower(), (
        what, word, answer.json)


def query_of(row: Row, name: str, query: str) -> str:
    """Completes a query with the other parameters that the call requires."""
    return '?' + '&'.join([query] + [
        '%s=%s' % (other, row.parameters[other])
        for other in row.needs if other != name])


def requests(name: str, row: Row) -> Generator[
        Tuple[str, str, bytes], None, None]:
    """Yields the word that the error must contain, the URL and the body."""
    url = '/v1/' + name + row.path
    for parameter, value in row.parameters.items():
        for word, query in slips_of_parameter(parameter, value):
            yield word, url + query_of(row, parameter, query), b''
    yield 'parameter', url + '?pretty', b''
    if row.path not in ('', '/'):
        yield 'path', '/v1/' + name, b''
    elif not row.path:
        yield 'name', url + '/n', b''
    if not row.bodies:
        yield 'body', url, b'{"wait":5}'
    for body in row.bodies:
        if isinstance(body, bytes):
            continue
        text = dump(body).encode()
        yield 'malformed json', url, b''
        yield 'malformed json', url, text[:-1]
        yield 'after the json', url, text + b'\n' + text
        yield 'u0000', url, text.replace(b'"x"', b'"x\\u0000"') + b'\0'
        for key, wrong in slips(body):
            yield key, url, dump(wrong).encode()


def test_invalid_fields_are_reported_and_change_nothing() -> None:
    count = 0
    for (method, name), row in CALLS.items():
        before = world.state()
        for word, url, body in requests(name, row):
            if word == 'path' and url == '/v1/' + name and (
                    method == 'GET' or name == 'sync'):
                continue  # An omitted path means the root.
            refused(world.call(method, url, body), word, (method, url, body))
            count += 1
        if method != 'GET':  # The condition is either false or unsupported.
            url = '/v1/' + name + row.path
            answer = world.call(method, url, b'', If_Match='"7"')
            assert answer.status in (400, 412), (method, url, answer)
        equal(world.state(), before)
    assert count > 900, count


def test_requests_written_for_release_0_2_0_are_accepted() -> None:
    """Such programs send an empty object where no body is needed, and send a
    modified response back as a request."""
    web('POST', '/v1/node/rest', b'x')
    web('PUT', '/v1/quota/rest', '{"count":9}')
    quota = dict(web('GET', '/v1/quota/rest').json, count=8)
    equal(web('PUT', '/v1/quota/rest', dump(quota)).status, 204)
    equal(web('GET', '/v1/quota/rest').json, quota)
    refused(web('PUT', '/v1/quota/n', dump(quota)), 'path', quota)
    for method, path in (('POST', 'sync/rest'), ('POST', 'session'),
                         ('DELETE', 'quota/rest'), ('DELETE', 'node/rest')):
        answer = web(method, '/v1/' + path, b'{}')
        assert answer.status < 300, (path, answer)


def test_a_failed_precondition_does_not_repeat_an_earlier_error_message(
) -> None:
    """The message must not be left over from the previous request."""
    web('GET', '/v1/node//n')
    answer = world.call('GET', '/v1/node/n', If_Match='"7"')
    equal(answer.json['message'], 'bad version: /n')


def test_duplicate_authentication_headers_are_rejected() -> None:
    for name in ('Authorization', 'Corral-Login', 'Corral-Session'):
        with socket.create_connection((web.host, web.port)) as link:
            link.sendall(('DELETE /v1/node/n HTTP/1.0\r\nHost: a\r\n'
                          '%s: sasl\r\n%s: digest\r\n\r\n' %
                          (name, name.lower())).encode())
            answer = link.makefile('rb').read()
        assert b' 400 ' in answer and name.encode() in answer, answer


def test_the_valid_form_of_each_call_succeeds() -> None:
    """This proves that the invalid requests were rejected because of their
    errors."""
    for (method, name), row in CALLS.items():
        if (method, name) in (('DELETE', 'session'), ('DELETE', 'sessions')):
            # The other calls need the session, and session 0x7 does not exist.
            continue
        url = '/v1/' + name + row.path
        alone = [url + query_of(row, key, key + '=' + value)
                 for key, value in row.parameters.items() if value != UNKNOWN]
        if name in ('watch', 'lock') or method == 'DELETE':
            alone = alone[:1]
        for i, one in enumerate(alone or [url]):
            if (method, name) == ('POST', 'node'):
                one = one.replace('/p?', '/p%d?' % i)
            if (method, name) == ('POST', 'copy'):
                one = one.replace('to=/i', 'to=/i%d' % i)
            if (method, name) == ('POST', 'lock'):
                one = one.replace('/l?', '/other?')
            # A plan can be applied only once.
            if (method, name) == ('POST', 'undo'):
                one = one.replace(ZXID, hex(web(
                    'PUT', '/v1/node/past', str(i)).json['stat']['mzxid']))
            for body in row.bodies or (b'',):
                answer = world.call(
                    method, one,
                    body if isinstance(body, bytes) else dump(body))
                assert answer.status < 300, (method, one, body, answer)


if __name__ == '__main__':
    named_tests.main(globals())
