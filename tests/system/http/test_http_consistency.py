#!/usr/bin/env python3
"""Checks that equivalent ways to call the HTTP API have the same results."""

import json
from typing import Any, Iterator

from harness import named_tests
from harness.checks import equal
from harness.corral_cli import Cli
from harness.corral_server import CorralServer
from harness.corral_web import Web, server_and_web

server: CorralServer = named_tests.UNSET
web: Web = named_tests.UNSET
cli: Cli = named_tests.UNSET


def case_fixture() -> Iterator[None]:
    global server, web, cli
    with server_and_web() as (server, web):
        cli = Cli(server.hosts)
        yield


def multi(*operations: Any) -> Any:
    return web('POST', '/v1/multi', json.dumps(operations)).json['results']


def test_boolean_parameters_accept_all_spellings_of_true() -> None:
    for value in ('', '1', 'true', 'yes', 'YES', 'on', 'On', 'y', 'parents'):
        answer = web('POST', '/v1/node/f%s/a?parents=%s' % (value, value))
        equal((value, answer.status), (value, 201))
    equal(web('GET', '/v1/node/f/a?raw=on&_=1766370000').body, b'')
    for value in ('0', 'false', 'no', 'off', 'n', 'maybe', 'yes+on'):
        equal(web('POST', '/v1/node/g/a?parents=' + value).status, 400)
    equal(web('GET', '/v1/node/g').status, 404)


def test_a_stream_watches_a_thousand_paths() -> None:
    def url(count: int) -> str:
        return '/v1/watch?' + '&'.join('path=/w%d' % i for i in range(count))

    events = web.events(url(1000))
    equal(next(events)[0], 'ready')
    cli('create', '/w999')
    equal(next(events), ('change', {'type': 'created', 'path': '/w999'}))
    events.close()
    for count, status, limit in ((1001, 400, '1000'), (2000, 431, '16 KiB')):
        answer = web('GET', url(count))
        equal(answer.status, status)
        assert limit in answer.json['message'], answer


def test_reads_in_a_multi_return_the_same_json_as_separate_calls() -> None:
    cli('create', '/r')  # This znode has no data.
    cli('create', '/r/empty', '')
    cli('create', '/r/binary', '--hex', 'ff00')
    for name in 'zqbxa':
        cli('create', '/r/' + name, name)
    paths = ('/r', '/r/empty', '/r/binary', '/r/a', '/missing')
    for operation, route in (('get', 'node'), ('children', 'children')):
        equal(multi(*({'op': operation, 'path': path} for path in paths)),
              [web('GET', '/v1/' + route + path).json for path in paths])


def test_writes_in_a_multi_return_the_same_json_as_separate_calls() -> None:
    created, changed, checked, deleted = multi(
        {'op': 'create', 'path': '/m-', 'sequential': True},
        {'op': 'set', 'path': '/', 'data': 'x'},
        {'op': 'check', 'path': '/'},
        {'op': 'delete', 'path': cli('create', '/old').strip()})
    equal(created, web('GET', '/v1/node%s?nodata' % created['path']).json)
    equal(list(created), list(web('POST', '/v1/node/single').json))
    equal(list(changed), list(web('PUT', '/v1/node/', 'y').json))
    equal((changed['path'], checked, deleted), ('/', {}, {}))
    equal(multi({'op': 'create', 'path': '/undone'},
                {'op': 'set', 'path': '/missing', 'data': ''}),
          [{}, web('PUT', '/v1/node/missing').json])


if __name__ == '__main__':
    named_tests.main(globals())
