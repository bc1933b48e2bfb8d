#!/usr/bin/env python3
"""Calls every operation in docs/reference/openapi.json on a running server,
and checks the requests and responses against the schemas in that file.
tests/lint/openapi.py compares the file with the route table."""

import json
import os
import re
from typing import Any, Optional, Set, Tuple

from harness import SOURCE, named_tests
from harness.checks import equal
from harness.corral_web import Api, server_and_web
from harness.fenced import SUPER, SUPER_CONFIG, basic

with open(os.path.join(SOURCE, 'docs/reference/openapi.json'),
          encoding='utf-8') as file:
    SPEC = json.load(file)

TYPES = {'null': (type(None),), 'boolean': (bool,), 'integer': (int,),
         'number': (int, float), 'string': (str,), 'array': (list,),
         'object': (dict,)}
OPEN = [{'scheme': 'world', 'id': 'anyone', 'perms': 'cdrwa'}]
NOBODY = [{'scheme': 'ip', 'id': '192.0.2.1', 'perms': 'cdrwa'}]


def resolve(value: Any) -> Any:
    """Follows a reference, if the value is one."""
    if '$ref' not in value:
        return value
    target = SPEC
    for name in value['$ref'].split('/')[1:]:
        target = target[name]
    return target


def object_mismatch(schema: Any, value: Any, at: str) -> Optional[str]:
    for key in schema.get('required', []):
        if key not in value:
            return '%s.%s is missing' % (at, key)
    for key, field in value.items():
        rule = schema.get('properties', {}).get(
            key, schema.get('additionalProperties'))
        problem = (mismatch(rule, field, '%s.%s' % (at, key)) if rule
                   else '%s.%s is not documented' % (at, key))
        if problem:
            return problem
    return None


def mismatch(schema: Any, value: Any, at: str = '$') -> Optional[str]:
    """Explains why the value does not match the schema, or returns None.
    Unlike in JSON Schema, a field that the schema omits is a mismatch."""
    schema = resolve(schema)
    if 'anyOf' in schema:
        problems = [mismatch(one, value, at) for one in schema['anyOf']]
        return ' and '.join(filter(None, problems)) if all(problems) else None
    names = schema['type']
    names = [names] if isinstance(names, str) else names
    if not any(type(value) in TYPES[name] for name in names):
        return '%s is not of type %s' % (at, ' or '.join(names))
    if value not in schema.get('enum', [value]):
        return '%s is not one of %s' % (at, schema['enum'])
    if isinstance(value, str) and not re.search(schema.get('pattern', ''),
                                                value):
        return '%s does not match %s' % (at, schema['pattern'])
    if isinstance(value, list):
        return next(filter(None, (mismatch(schema['items'], item, at + '[]')
                                  for item in value)), None)
    if isinstance(value, dict):
        return object_mismatch(schema, value, at)
    return None


def check(schema: Any, value: Any) -> None:
    problem = mismatch(schema, value)
    assert problem is None, '%s in %s' % (problem, json.dumps(value))


def find_operation(method: str, url: str) -> Any:
    name = url.partition('?')[0].split('/')[:3]
    operation, = [item[method.lower()] for path, item in SPEC['paths'].items()
                  if path.split('/')[:3] == name and method.lower() in item]
    return operation


class Checked:
    """Sends requests as the superuser, and checks each exchange."""

    def __init__(self, api: Api) -> None:
        self.api = api
        self.succeeded: Set[str] = set()

    def __call__(self, status: int, line: str, body: Any = b'',
                 **headers: str) -> Any:
        """line is the method and the URL. Returns the JSON response."""
        method, url = line.split()
        operation = find_operation(method, url)
        if not isinstance(body, bytes):
            check(operation['requestBody']['content']['application/json']
                  ['schema'], body)
            body = json.dumps(body)
        answer = self.api(method, url, body, **{**basic(SUPER), **headers})
        assert answer.status == status, (line, answer)
        assert str(status) in operation['responses'], (line, answer)
        response = resolve(operation['responses'][str(status)])
        if status < 300:
            self.succeeded.add(operation['operationId'])
            for name in SPEC['components']['headers'].keys() & answer.headers:
                assert name in response.get('headers', {}), (line, name)
        if 'content' not in response:
            equal(answer.body, b'')
            return None
        media_type = answer.headers['Content-Type'].partition(';')[0]
        content = response['content'][media_type]
        if not media_type.endswith('json'):
            return None
        values = answer.lines()
        for value in values:
            check(content['schema'], value)
        return values[-1]

    def stream(self, url: str, last: str, *then: Any) -> None:
        """Checks the events up to the one named last. If then is given, it is
        a request to send after the first event."""
        operation = find_operation('GET', url)
        content = operation['responses']['200']['content']['text/event-stream']
        events = self.api.events(url, **basic(SUPER))
        for number, (name, data) in enumerate(events):
            check(content['schema'], data)
            if number == 0 and then:
                self(*then)
            if name == last:
                self.succeeded.add(operation['operationId'])
                break
        events.close()


def call_znodes(call: Checked) -> None:
    call(201, 'POST /v1/node/app/text?parents', b'hello')
    call(201, 'POST /v1/node/app%2Fbinary', b'\xff')
    call(201, 'POST /v1/node/app/ttl-?ttl=600000&sequential=true')
    call(201, 'POST /v1/node/app/box?container')
    call(409, 'POST /v1/node/app')
    call(412, 'POST /v1/node/app', If_None_Match='*')
    for rest in ('', 'app/text', 'app/binary', 'app/text?raw', 'app?nodata',
                 'app/text?base64', 'app/binary?at=now'):
        call(200, 'GET /v1/node/' + rest)
    call(304, 'GET /v1/node/app', If_None_Match='*')
    call(400, 'GET /v1/node/app?raw=false')
    call(401, 'GET /v1/node/app', Authorization='Bearer x')
    call(404, 'GET /v1/node/missing')
    call(200, 'PUT /v1/node/app/text?version=0', b'world')
    call(412, 'PUT /v1/node/app/text?version=0')
    call(413, 'PUT /v1/node/app/text', b'x' * 1500000)
    call(409, 'DELETE /v1/node/app')
    call(204, 'POST /v1/sync/app')
    call(200, 'POST /v1/multi', [
        {'op': 'create', 'path': '/app/null', 'data': None, 'acl': 'read'},
        {'op': 'create', 'path': '/tmp', 'kind': 'ttl', 'ttl_ms': 600000},
        {'op': 'set', 'path': '/tmp', 'data_base64': 'AAEC'},
        {'op': 'check', 'path': '/tmp', 'version': 1},
        {'op': 'delete', 'path': '/tmp'}])
    call(200, 'POST /v1/multi', [{'op': 'get', 'path': '/app/null'},
                                 {'op': 'get', 'path': '/missing'},
                                 {'op': 'children', 'path': '/app'}])
    call(404, 'POST /v1/multi', [{'op': 'check', 'path': '/app'},
                                 {'op': 'delete', 'path': '/missing'}])
    for rest in ('children/app', 'children/app?stat', 'children/app?at=now',
                 'children/app?values', 'export/app?force',
                 'count/app', 'tree/app?limit=2', 'tree/app?at=now',
                 'find/app', 'find/app?limit=1', 'du/app', 'export/app?stat',
                 'export/app?at=now', 'acl/app', 'acl/app?at=now'):
        call(200, 'GET /v1/' + rest)


def call_access_control(call: Checked) -> None:
    bob = basic('bob:secret')
    call(201, 'POST /v1/node/app/private')
    call(409, 'PUT /v1/acl/app/private?keep_access', NOBODY, **bob)
    call(200, 'PUT /v1/acl/app/private', NOBODY)
    call(403, 'GET /v1/node/app/private', **bob)
    for rest in ('find/app', 'log/app?recursive', 'children/app?stat&at=now',
                 'history', 'load', 'usage/app'):
        call(200, 'GET /v1/' + rest, **bob)
    call(204, 'PUT /v1/quota/app', {'count': 1, 'hard_count': 1})
    call(204, 'PUT /v1/quota/app', call(200, 'GET /v1/quota/app'))
    call(204, 'PUT /v1/quota/app?merge', {'bytes': 1000})
    call(200, 'GET /v1/quota/app/private?covering')
    call(200, 'GET /v1/usage/')
    call(507, 'POST /v1/node/app/excess')
    call(204, 'DELETE /v1/quota/app')
    call(404, 'GET /v1/quota/app')
    call(204, 'PUT /v1/fences/app?trial', NOBODY)
    call(200, 'GET /v1/node/app', **bob)
    call(200, 'GET /v1/fences/?refused')
    call(204, 'POST /v1/fences/app')
    call(404, 'POST /v1/fences/app')
    call(204, 'PUT /v1/fences/app', OPEN)
    call(200, 'GET /v1/fences/app')
    call(403, 'DELETE /v1/fences/app', **bob)
    call(204, 'DELETE /v1/fences/app')


def call_history(call: Checked) -> None:
    def plan(url: str, key: str = 'at') -> str:
        """Reads a plan, and returns the request that applies it."""
        made = call(200, 'GET ' + url)
        return 'POST %s?%s=%s&base=%s' % (
            url.partition('?')[0], key,
            change if key == 'zxid' else made['zxid'], made['base'])

    before = call(200, 'GET /v1/node/app/text?at=now')['zxid']
    change = hex(call(200, 'PUT /v1/node/app/text', b'a')['stat']['mzxid'])
    call(200, plan('/v1/undo/?zxid=' + change, 'zxid'))
    call(200, 'PUT /v1/node/app/text', b'b')
    outdated = plan('/v1/revert/app/text?at=' + before)
    call(200, 'PUT /v1/node/app/text', b'c')
    call(412, outdated)
    call(200, plan('/v1/revert/app/text?at=' + before))
    call(204, 'DELETE /v1/node/app/binary')
    call(200, 'GET /v1/diff/app?recursive&at=' + before)
    call(200, plan('/v1/undelete/app/binary'))
    call(200, 'POST /v1/forget/app/text')
    call(200, 'GET /v1/log/app?recursive&values')
    call(410, 'GET /v1/node/app/text?raw&at=' + before)
    call(200, 'GET /v1/history')
    call.stream('/v1/changes/app?state&from=' + before, 'current')
    call.stream('/v1/watch?path=/app', 'change', 200, 'PUT /v1/node/app')


def call_sessions(call: Checked) -> None:
    def session() -> Tuple[str, str]:
        made = call(201, 'POST /v1/session')
        return made['session'], made['id']

    (holder, _), (other, other_id) = session(), session()
    call(200, 'GET /v1/session', Corral_Session=holder)
    call(200, 'GET /v1/session?raw', Corral_Session=holder)
    call(201, 'POST /v1/node/app/me?ephemeral', Corral_Session=holder)
    call(200, 'POST /v1/lock/app/lock', Corral_Session=holder)
    call(409, 'POST /v1/lock/app/lock', Corral_Session=other)
    call(404, 'DELETE /v1/lock/app/lock', Corral_Session=other)
    for rest in ('', '/lock/app/lock', '/lock/app/lock?addresses', '/whoami',
                 '/recipe/app/lock?addresses', '/sessions',
                 '/ensemble', '/load', '/load?history'):
        call(200, 'GET /v1' + rest)
    call(204, 'DELETE /v1/lock/app/lock', Corral_Session=holder)
    call(204, 'DELETE /v1/sessions/' + other_id)
    call(204, 'DELETE /v1/session', Corral_Session=holder)
    call(410, 'GET /v1/session', Corral_Session=holder)


def call_queue(call: Checked) -> None:
    item = 'entry-100-0000000000'
    for path in 'entries', 'taken', 'failed/taken', 'failed/entries/' + item:
        call(201, 'POST /v1/node/app/jobs/%s?parents' % path)
    call(200, 'GET /v1/recipe/app/jobs')
    call(200, 'POST /v1/requeue/app/jobs?item=' + item)
    call(404, 'POST /v1/requeue/app/jobs?item=' + item)


def test_every_operation_matches_its_schemas() -> None:
    with server_and_web(SUPER_CONFIG) as (_, web):
        call = Checked(web)
        call_znodes(call)
        call_access_control(call)
        call_history(call)
        call_sessions(call)
        call(200, 'POST /v1/import?under=/app', b'{"path":"/a","data":""}')
        call(200, 'POST /v1/copy/app?to=/&move', {'children': ['a']})
        call_queue(call)
        call(200, 'DELETE /v1/tree/app')
    equal(call.succeeded,
          {item[method]['operationId'] for item in SPEC['paths'].values()
           for method in item if method != 'parameters'})


def test_the_schema_checker_rejects_invalid_values() -> None:
    schema = {'$ref': '#/components/schemas/Session'}
    valid: Any = {'session': 'token', 'id': '0x1', 'timeout': 1}
    equal(mismatch(schema, valid), None)
    value: Any
    for value in ({}, [], {**valid, 'timeout': True}, {**valid, 'id': '1'},
                  {**valid, 'session': None}, {**valid, 'extra': 1}):
        assert mismatch(schema, value), value


if __name__ == '__main__':
    named_tests.main(globals())
