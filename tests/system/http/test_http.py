#!/usr/bin/env python3
"""Tests the HTTP API of corral web: every example in
docs/reference/http-api.md, and the behavior that http-routes.md describes."""

import base64
import http.client
import json
import os
import re
import shutil
import signal
import socket
import struct
import subprocess
import tempfile
import threading
import urllib.request
from concurrent.futures import ThreadPoolExecutor
from typing import Any, Iterator, List

from harness import SOURCE, apache_server, named_tests
from harness.certificates import jaas_file
from harness.checks import equal, wait_for
from harness.corral_cli import Cli
from harness.corral_server import CorralServer
from harness.corral_web import Api, Web, server_and_web
from harness.server_process import free_port, listens

server: CorralServer = named_tests.UNSET
web: Web = named_tests.UNSET
cli: Cli = named_tests.UNSET


def case_fixture() -> Iterator[None]:
    global server, web, cli
    with server_and_web() as (server, web):
        cli = Cli(server.hosts)
        yield


# Makes curl fail on an error response, and stops a stream after one second.
CURL = r"""
curl() {
    case " $* " in
        *' -N '*) command curl -sS --fail-with-body -m 1 "$@" || [ $? = 28 ] ;;
        *) command curl -sS --fail-with-body -m 30 "$@" ;;
    esac
}
set -e
"""


def calls_of_the_page(of: Api, has_history: bool) -> List[str]:
    """Returns the page's inline commands, and its indented blocks that begin
    with a command. Omits those that need the operator credentials of an
    installed server."""
    path = os.path.join(SOURCE, 'docs/reference/http-api.md')
    with open(path, encoding='utf-8') as page:
        # The server has been running for less than ten minutes.
        text = page.read().replace('at=10m', 'at=0s')
    if not has_history:
        text = re.sub(r'(?s)\n## (History|Change feed)\n.*?(?=\n## )', '',
                      text)
    found = re.finditer(
        r'`(curl [^`]*)`|(?:^|\n\n)((?:    (?:curl|session=|tag=).*)'
        r'(?:\n    .*)*)', text)
    return [(call[1] or call[2]).replace('localhost:8080',
                                         '%s:%d' % (of.host, of.port))
            for call in found if 'operator.auth' not in call[0]]


def make_every_call_of_the_page(of: Api, has_history: bool = True) -> None:
    calls = calls_of_the_page(of, has_history)
    assert sum(call.count('curl ') for call in calls) >= 40, calls
    for call in calls:
        done = subprocess.run(['bash', '-c', CURL + call],
                              stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
                              timeout=60)
        assert done.returncode == 0, '%s\n%s' % (
            call, done.stdout.decode(errors='replace'))


def test_every_documented_example_succeeds() -> None:
    make_every_call_of_the_page(web)


def test_documented_examples_succeed_on_apache_zookeeper() -> None:
    apache_server.require()
    with apache_server.ApacheServer(
            properties=['zookeeper.extendedTypesEnabled=true']) as apache, \
            Web('--servers', apache.hosts) as other:
        make_every_call_of_the_page(other, has_history=False)
        for url in ('log', 'history', 'node?at=1m', 'undelete/app'):
            answer = other('GET', '/v1/' + url)
            equal((answer.status, answer.json['error']),
                  (501, 'UNIMPLEMENTED'))


def test_data_round_trips_unchanged() -> None:
    for data in (b'', b'plain', '<script>ä\u202e'.encode(), b'\0\xff"\\',
                 bytes(range(256)) * 4000):
        equal(web('POST', '/v1/node/data', data).status, 201)
        equal(web('GET', '/v1/node/data?raw').body, data)
        answer = web('GET', '/v1/node/data').json
        equal(answer['data'].encode() if 'data' in answer else
              base64.b64decode(answer['data_base64']), data)
        equal(web('DELETE', '/v1/node/data').status, 204)


def test_errors_have_http_statuses_and_zookeeper_codes() -> None:
    equal(web('POST', '/v1/node/e', 'x').status, 201)
    for status, name, code, call in (
            (404, 'NO_NODE', -101, ('GET', '/v1/node/nowhere')),
            (404, 'NO_NODE', -101, ('GET', '/v1/tree/nowhere')),
            (409, 'NODE_EXISTS', -110, ('POST', '/v1/node/e')),
            (412, 'BAD_VERSION', -103, ('PUT', '/v1/node/e?version=7')),
            (400, 'BAD_ARGUMENTS', -8, ('GET', '/v1/node/e/'))):
        answer = web(*call)
        equal((answer.status, answer.json['error'], answer.json['code']),
              (status, name, code))
    for status, call in ((400, ('POST', '/v1/node/f?sequental')),
                         (400, ('POST', '/v1/node/f?ephemeral')),
                         (400, ('PUT', '/v1/node/e?version=x')),
                         (404, ('GET', '/v1/nodes/e')),
                         (405, ('PATCH', '/v1/node/e')),
                         (404, ('GET', '/v1/node/e?ensemble=other'))):
        equal(web(*call).status, status)
    equal(web('POST', '/v1/node/big', b'x' * 1500000).status, 413)
    equal(web('PUT', '/v1/node/e', b'x' * 1500000).status, 413)
    equal(web('POST', '/v1/multi', json.dumps(
        [{'op': 'set', 'path': '/e', 'data': 'x' * 600000}] * 2)).status, 413)


def test_a_multi_returns_the_result_of_each_operation() -> None:
    def results(*operations: Any) -> Any:
        return web('POST', '/v1/multi', json.dumps(operations)).json['results']

    made, line, changed, gone = results(
        {'op': 'create', 'path': '/multi', 'data': 'a'},
        {'op': 'create', 'path': '/multi/n-', 'sequential': True},
        {'op': 'set', 'path': '/multi', 'data': 'b'},
        {'op': 'delete', 'path': '/multi/n-0000000000'})
    equal(made['path'], '/multi')
    equal(line['path'], '/multi/n-0000000000')
    equal((set(made) - {'stat'}, set(changed), gone),
          ({'path'}, {'path', 'stat'}, {}))
    equal(changed['stat']['version'], 1)
    read, children = results({'op': 'get', 'path': '/multi'},
                             {'op': 'children', 'path': '/multi'})
    equal((read['data'], children['children']), ('b', []))


def test_conditional_requests_follow_rfc_9110() -> None:
    """Checks section 13 of the RFC for each method."""
    def status(method: str, body: str = '', **headers: str) -> int:
        return web(method, '/v1/node/if', body, **headers).status

    equal(status('PUT', 'x', If_None_Match='*'), 404)
    equal(status('POST', 'x', If_Match='*'), 412)
    equal(status('POST', 'x', If_None_Match='*'), 201)
    equal(status('POST', 'y', If_None_Match='*'), 412)
    equal(status('POST', 'y'), 409)
    first = web('GET', '/v1/node/if').headers['ETag']
    equal(status('DELETE'), 204)
    equal(status('POST', 'others'), 201)  # The version is 0 again.
    tag = web('GET', '/v1/node/if').headers['ETag']
    for refused in ({'If_Match': '"7"'}, {'If_Match': first},
                    {'If_Match': '"7", "x,y", ' + first},
                    {'If_Match': 'W/' + first}, {'If_Match': ''},
                    {'If_None_Match': '*'}, {'If_None_Match': 'W/' + tag},
                    {'If_None_Match': '"7","0"'},
                    {'If_Match': tag, 'If_None_Match': tag}):
        equal((refused, status('PUT', 'mine', **refused)), (refused, 412))
        equal((refused, status('DELETE', **refused)), (refused, 412))
    equal(status('PUT', 'x', If_Match='0'), 400)  # The quotes are missing.
    equal(status('PUT', 'x', If_Match='"0" x'), 400)
    equal(web('GET', '/v1/node/if').json['data'], 'others')

    equal(status('GET', If_None_Match=tag), 304)
    equal(status('HEAD', If_None_Match='"7", W/' + tag), 304)
    equal(status('GET', If_None_Match=first), 200)
    equal(status('GET', If_Match=first), 412)
    cli('create', '/if/child')  # This changes the stat in the response.
    equal(status('GET', If_None_Match=tag), 200)
    equal(web('GET', '/v1/node/if?raw', If_None_Match=tag).status, 304)
    # Proxies that compress responses make ETags weak.
    equal(status('PUT', 'a', If_Match='"7", W/' + tag), 200)
    # This is the ETag format of release 0.2.0.
    equal(status('PUT', 'b', If_Match='"1"'), 200)
    equal(status('PUT', 'c', If_None_Match=tag), 200)
    equal(web('PUT', '/v1/node/if?version=3', 'd', If_Match='"2"').status, 412)
    tag = web('PUT', '/v1/node/if?version=3', 'd', If_Match='"3"').headers[
        'ETag']
    equal(web('PUT', '/v1/node/if?version=' + tag.strip('"'), 'e').status, 200)

    tag = web('GET', '/v1/acl/if').headers['ETag']
    everybody = '[{"scheme":"world","id":"anyone","perms":"cdrwa"}]'
    equal(web('PUT', '/v1/acl/if', everybody, If_Match=tag).status, 200)
    equal(web('PUT', '/v1/acl/if', everybody, If_Match=tag).status, 412)


def test_acl_ids_that_are_not_utf8_round_trip() -> None:
    """The IDs also survive an export and an import."""
    acl = [{'scheme': 'digest', 'perms': '-', 'id_base64': base64.b64encode(
        b'M\xfcller:' + b'A' * 27 + b'=').decode()},
           {'scheme': 'world', 'id': 'anyone', 'perms': 'cdrwa'}]
    equal(web('POST', '/v1/node/latin').status, 201)
    equal(web('PUT', '/v1/acl/latin', json.dumps(acl)).status, 200)
    equal(web('GET', '/v1/acl/latin').json['acl'], acl)
    with tempfile.NamedTemporaryFile() as file:
        file.write(web('GET', '/v1/export/latin').body)
        file.flush()
        cli('import', '--to', '/latin2', file.name)
    equal(web('GET', '/v1/acl/latin2').json['acl'], acl)


def test_an_export_fails_if_password_hashes_are_hidden() -> None:
    acl = [{'scheme': 'digest', 'id': 'bob:' + 'A' * 27 + '=',
            'perms': 'cdrwa'},
           {'scheme': 'world', 'id': 'anyone', 'perms': 'r'}]
    equal(web('POST', '/v1/node/hidden').status, 201)
    equal(web('POST', '/v1/node/hidden/child').status, 201)
    equal(web('PUT', '/v1/acl/hidden/child', json.dumps(acl)).status, 200)
    last = web.stream_error('GET', '/v1/export/hidden')
    equal(last['error'], 'NO_AUTH')
    assert '/hidden/child' in last['message'], last
    for path, status in ('hidden', 18), ('hidden/child', 22):
        equal(subprocess.run(['curl', '-sf', web.url + '/v1/export/' + path],
                             stdout=subprocess.DEVNULL).returncode, status)
    # HTTP/1.0, which nginx uses by default, has no final chunk to omit.
    equal(subprocess.run(['curl', '-sf0', web.url + '/v1/export/hidden'],
                         stdout=subprocess.DEVNULL).returncode, 56)
    # A browser would discard the error if the response were aborted.
    with web.open('GET', '/v1/export/hidden', Corral_Token='any') as answer:
        equal(json.loads(answer.read().splitlines()[-1]), last)


def test_an_invalid_unicode_escape_is_rejected() -> None:
    cli('create', '/escape', 'old')
    for text in r'C:\users', r'a\u12', r'\u123g', r'\\\u 12', r'\ud83d\uzzzz':
        body = '[{"op":"set","path":"/escape","data":"%s"}]' % text
        equal(web('POST', '/v1/multi', body).status, 400, text)
        cli('import', '--overwrite', status=2,
            stdin=b'{"path":"/escape","data":"%s"}\n' % text.encode())
    reply = web('POST', '/v1/multi',
                r'[{"op":"delete","path":"/escape\upload"}]')
    assert 'four hexadecimal digits' in reply.json['message'], reply
    equal(cli('get', '/escape'), 'old')
    for text in r'C:\\users', r'\u00e9\u00C9', r'\ud83d\ude00', r'\\u0000':
        body = '[{"op":"set","path":"/escape","data":"%s"}]' % text
        equal(web('POST', '/v1/multi', body).status, 200, text)
        equal(cli('get', '/escape'), json.loads('"%s"' % text))


def test_a_long_list_of_children_is_paginated() -> None:
    equal(web('POST', '/v1/node/list').status, 201)
    creates = ','.join('{"op":"create","path":"/list/n%04d"}' % n
                       for n in range(2500))
    equal(web('POST', '/v1/multi', '[%s]' % creates).status, 200)
    names: List[str] = []
    after = ''
    while True:
        page = web('GET', '/v1/children/list?limit=700' + after).json
        names += page['children']
        equal(page['left'], 2500 - len(names))
        if page['left'] == 0:
            break
        after = '&after=' + names[-1]
    equal(names, ['n%04d' % n for n in range(2500)])
    # The next page reflects a change by another client.
    cli('create', '/list/a')
    equal(web('GET', '/v1/children/list?limit=1').json['children'], ['a'])
    page = web('GET', '/v1/children/list?limit=2&stat&after=n2497').json
    equal([child['stat']['children'] for child in page['children']], [0, 0])


def test_a_large_subtree_can_be_searched_exported_and_deleted() -> None:
    creates = ','.join('{"op":"create","path":"/big/%d/%d"}' % (n, m)
                       for n in range(10) for m in range(999))
    parents = ','.join('{"op":"create","path":"/big/%d"}' % n
                       for n in range(10))
    web('POST', '/v1/node/big')
    equal(web('POST', '/v1/multi', '[%s]' % parents).status, 200)
    equal(web('POST', '/v1/multi', '[%s]' % creates).status, 200)
    found = web('GET', '/v1/tree/big?match=998').lines()
    equal(found[:-1], [{'path': '/big/%d/998' % n} for n in range(10)])
    equal(len(web('GET', '/v1/export/big').lines()), 1 + 10001 + 1)
    lines = web('DELETE', '/v1/tree/big').lines()
    equal(lines[-1], {'found': 10001, 'deleted': 10001, 'done': True})
    assert len(lines) > 1
    equal(web('HEAD', '/v1/node/big').status, 404)


def test_a_browser_cannot_reuse_the_connection_of_a_deletion() -> None:
    """A browser disconnects from such a request as soon as it is canceled."""
    token = web('GET', '/v1').json['token']
    for headers, expected in ({}, None), ({'Corral_Token': token}, 'close'):
        cli('create', '/brief')
        with web.open('DELETE', '/v1/tree/brief', **headers) as answer:
            assert b'"done":true' in answer.read()
            equal(answer.getheader('Connection'), expected)


def test_a_trailing_slash_does_not_delete_the_parent() -> None:
    cli('create', '-p', '/tenants/one')
    equal(web('DELETE', '/v1/tree/tenants/').status, 400)
    equal(cli('ls', '/tenants'), 'one\n')


def test_deleting_the_system_subtree_keeps_the_quotas() -> None:
    cli('create', '/limited')
    cli('quota', 'set', '-N', '9', '/limited')
    for path in '', 'zookeeper':
        reply = web('DELETE', '/v1/tree/' + path)
        assert '/limited' in cli('quota', 'list'), path
        equal(reply.status, 400, path)


def test_an_export_of_large_znodes_reaches_a_slow_client() -> None:
    equal(web('POST', '/v1/node/long').status, 201)
    for n in range(8):
        equal(web('POST', '/v1/node/long/%d' % n, b'x' * 700000).status, 201)
    with socket.socket() as link:
        link.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 65536)
        link.connect((web.host, web.port))
        link.sendall(b'GET /v1/export/long HTTP/1.0\r\nHost: a\r\n\r\n')
        # The server answers these reads after those of the export.
        for _ in range(3):
            equal(web('GET', '/v1/node/long').status, 200)
        got = link.makefile('rb').read()
    equal(json.loads(got.splitlines()[-1]), {'nodes': 9})


def test_a_session_owns_ephemerals_and_locks_until_it_is_closed() -> None:
    made = web('POST', '/v1/session?timeout=30000')
    equal(made.status, 201)
    token = made.json['session']
    created = web('POST', '/v1/node/mine?ephemeral', Corral_Session=token)
    equal(created.json['stat']['owner'], made.json['id'])
    other = web('POST', '/v1/session?raw').body.decode()
    equal(web('POST', '/v1/lock/l', Corral_Session=token).status, 200)
    equal(web('POST', '/v1/lock/l', Corral_Session=other).status, 409)
    holder = web('GET', '/v1/lock/l').json['line'][0]
    equal((holder['data'], holder['holds'], holder['session']),
          ('127.0.0.1 over HTTP', True, made.json['id']))
    for query, login, data in (
            ('', 'bob:secret', 'bob@127.0.0.1 over HTTP'),
            ('?data=my%20own', '', 'my own'), ('?data=', '', '')):
        headers = {'Authorization': 'Basic ' + base64.b64encode(
            login.encode()).decode()} if login else {}
        own = web('POST', '/v1/session?raw', **headers).body.decode()
        equal(web('POST', '/v1/lock/named' + query, Corral_Session=own).status,
              200)
        equal(web('GET', '/v1/lock/named').json['line'][0]['data'], data)
        equal(web('DELETE', '/v1/session', Corral_Session=own).status, 204)
    waiting: List[Any] = []
    thread = threading.Thread(daemon=True, target=lambda: waiting.append(
        web('POST', '/v1/lock/l?wait=60000', Corral_Session=other)))
    thread.start()
    wait_for(lambda: len(web('GET', '/v1/lock/l').json['line']) == 2, 'a line')
    equal(web('DELETE', '/v1/session', Corral_Session=token).status, 204)
    thread.join(90)
    assert waiting, 'the other one got no answer'
    equal(waiting[0].status, 200)  # The waiter acquires the lock.
    equal(web('HEAD', '/v1/node/mine').status, 404)
    gone = web('GET', '/v1/session', Corral_Session=token)
    equal((gone.status, gone.json['error']), (410, 'SESSION_EXPIRED'))


def test_a_disconnected_waiter_leaves_the_lock_queue() -> None:
    """Clients and proxies disconnect if their timeout is shorter than the
    wait."""
    first, second = [
        {'Corral_Session': web('POST', '/v1/session?raw').body.decode()}
        for _ in range(2)]
    equal(web('POST', '/v1/lock/left', **first).status, 200)
    link = http.client.HTTPConnection(web.host, web.port, timeout=60)
    link.request('POST', '/v1/lock/left?wait=600000', headers={
        'Corral-Session': second['Corral_Session']})

    def line() -> int:
        return len(web('GET', '/v1/lock/left').json['line'])

    wait_for(lambda: line() == 2, 'the second one')
    link.close()
    wait_for(lambda: line() == 1, 'the second one to leave')
    equal(web('DELETE', '/v1/lock/left', **first).status, 204)
    wait_for(lambda: web('POST', '/v1/lock/left', **second).status == 200,
             'the lock')


def test_a_watch_streams_znode_and_subtree_events() -> None:
    web('POST', '/v1/node/w')
    events = web.events('/v1/watch?path=/w&tree=/w/deep')
    equal(next(events), ('ready', {}))
    cli('set', '/w', 'x')
    equal(next(events), ('change', {'type': 'changed', 'path': '/w'}))
    cli('create', '-p', '/w/deep/er')
    seen = [next(events)[1] for _ in range(3)]
    assert {'type': 'children', 'path': '/w'} in seen, seen
    assert {'type': 'created', 'path': '/w/deep/er'} in seen, seen
    events.close()


def test_a_head_request_for_a_watch_completes() -> None:
    """An endless response would block later requests on the connection."""
    link = http.client.HTTPConnection(web.host, web.port, timeout=60)
    for method, path in ('HEAD', '/v1/watch?path=/'), ('GET', '/v1/whoami'):
        link.request(method, path)
        with link.getresponse() as answer:
            equal(answer.status, 200)
            answer.read()
    link.close()


NGINX = """daemon off; master_process off; pid pid; error_log errors;
events {} http { access_log off; client_body_temp_path body;
proxy_temp_path proxy; fastcgi_temp_path fastcgi; uwsgi_temp_path uwsgi;
scgi_temp_path scgi; server { listen 127.0.0.1:%d;
location / { proxy_pass %s; } } }"""


def test_event_streams_pass_through_nginx_with_default_settings() -> None:
    nginx = shutil.which('nginx', path=os.environ['PATH'] + ':/usr/sbin')
    if nginx is None:
        raise named_tests.Skip('no nginx')
    port = free_port()
    with tempfile.TemporaryDirectory() as place:
        with open(os.path.join(place, 'nginx.conf'), 'w') as config:
            config.write(NGINX % (port, web.url))
        proxy = subprocess.Popen([nginx, '-p', place, '-c', 'nginx.conf'],
                                 stderr=subprocess.DEVNULL)
        try:
            wait_for(lambda: listens(('127.0.0.1', port)), 'nginx')
            events = Api('127.0.0.1', port).events('/v1/watch?path=/proxied')
            equal(next(events), ('ready', {}))
            cli('create', '/proxied')
            equal(next(events)[1], {'type': 'created', 'path': '/proxied'})
            events.close()
            events = Api('127.0.0.1', port).events('/v1/changes/proxied')
            equal([next(events)[0] for _ in range(2)], ['mark', 'current'])
            cli('set', '/proxied', 'new')
            equal(next(events)[1]['data'], 'new')
            events.close()
        finally:
            proxy.terminate()
            proxy.wait(30)


def watches_of(word: str) -> int:
    found = re.search(r'Total watches:(\d+)', word)
    assert found is not None, word
    return int(found[1])


def test_a_watch_is_removed_if_its_client_leaves_during_setup() -> None:
    with CorralServer('4lw.commands.whitelist=*\n') as own, \
            Web('--servers', own.hosts) as api:
        equal(api('POST', '/v1/node/w').status, 201)
        os.kill(own.pid, signal.SIGSTOP)
        link = socket.create_connection((api.host, api.port))
        link.sendall(b'GET /v1/watch?path=/w HTTP/1.1\r\nHost: a\r\n\r\n')
        # This reply shows that the first request was also received.
        equal(api('GET', '/v1').status, 200)
        link.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER,
                        struct.pack('ii', 1, 0))
        link.close()  # resets the connection
        equal(api('GET', '/v1').status, 200)
        os.kill(own.pid, signal.SIGCONT)
        events = api.events('/v1/watch?path=/other')
        equal(next(events), ('ready', {}))
        events.close()
        wait_for(lambda: watches_of(own.word('wchs')) == 0, 'no watch')


def test_requests_and_sessions_use_basic_authentication() -> None:
    bob = 'Basic ' + base64.b64encode(b'bob:secret').decode()
    equal(web('POST', '/v1/node/own?acl=creator', 'x',
              Authorization=bob).status, 201)
    equal(web('GET', '/v1/node/own').status, 403)
    equal(web('GET', '/v1/node/own', Authorization=bob).json['data'], 'x')
    equal(web('GET', '/v1/node/own', Authorization='Bearer x').status, 401)
    token = web('POST', '/v1/session?raw', Authorization=bob).body.decode()
    equal(web('GET', '/v1/node/own', Corral_Session=token).status, 200)


def test_a_401_challenge_lets_clients_send_their_password() -> None:
    port = free_port()
    with CorralServer('admin.serverPort=%d\n'
                      'java.security.auth.login.config=%s\n'
                      'sessionRequireClientSASLAuth=true\n'
                      'administrators=digest:bob:'
                      'fyVmFCwVbTJYrznoSu1koqYEYF0=\n' %
                      (port, jaas_file())):
        api = Api('127.0.0.1', port)
        keeper = urllib.request.HTTPPasswordMgrWithDefaultRealm()
        keeper.add_password(None, api.url, 'bob', 'secret')
        opener = urllib.request.build_opener(
            urllib.request.HTTPBasicAuthHandler(keeper))
        with opener.open(api.url + '/v1/whoami', timeout=30) as answer:
            assert {'scheme': 'sasl', 'id': 'bob'} in json.loads(
                answer.read())['ids']
        # The importer's own session also logs in with SASL.
        with opener.open(api.url + '/v1/import', b'{"path":"/own","data":"",'
                         b'"acl":"creator"}', timeout=30) as answer:
            equal(json.loads(answer.readlines()[-1])['created'], 1)
        with opener.open(api.url + '/v1/acl/own', timeout=30) as answer:
            equal(json.load(answer)['acl'],
                  [{'scheme': 'sasl', 'id': 'bob', 'perms': 'cdrwa'}])
        # A browser must not show its own prompt in addition to the console's
        # form.
        page = api('GET', '/v1/whoami', Corral_Token='')
        equal((page.status, page.headers['WWW-Authenticate']),
              (401, 'Corral realm="Corral"'))
        shed = api.url + '/commands/shed_connections'
        with opener.open(shed, b'{"percentage": 0}') as answer:
            equal(json.loads(answer.read())['connections_shed'], 0)


def test_concurrent_requests_without_credentials_all_receive_401() -> None:
    """The requests share a session, and the server disconnects that session
    after it has rejected the first request."""
    with CorralServer('java.security.auth.login.config=%s\n'
                      'sessionRequireClientSASLAuth=true\n' %
                      jaas_file()) as server, \
            Web('--servers', server.hosts) as api, \
            ThreadPoolExecutor(8) as pool:
        for path in '/v1/whoami', '/v1/node/', '/v1/children/', '/v1/log/':
            replies = pool.map(api, ['GET'] * 24, [path] * 24)
            equal({(reply.status, json.loads(reply.body)['error'])
                   for reply in replies},
                  {(401, 'SESSION_CLOSED_REQUIRE_SASL')}, path)
        # The status needs no credentials, but also sends a request.
        replies = pool.map(api, ['GET'] * 48,
                           ['/v1/ensemble', '/v1/node/'] * 24)
        equal([reply.status for reply in replies], [200, 401] * 24)


def test_a_wrong_method_receives_an_allow_header() -> None:
    equal([web(method, path).headers.get('Allow') for method, path in
           (('PATCH', '/v1/node/'), ('PUT', '/v1/watch'), ('POST', '/'))],
          ['GET, HEAD, POST, PUT, DELETE', 'GET, HEAD', 'GET, HEAD'])
    port = free_port()
    with CorralServer('admin.serverPort=%d\n' % port):
        api = Api('127.0.0.1', port)
        equal([api(method, path).headers.get('Allow') for method, path in
               (('PUT', '/livez'), ('GET', '/commands/restore'))],
              ['GET, HEAD, POST', 'POST'])


def test_options_returns_the_allowed_methods() -> None:
    """HAProxy's "option httpchk" uses OPTIONS for its health checks."""
    for path, allowed in (('/', 'GET, HEAD'), ('/v1/sync/', 'POST')):
        answer = web('OPTIONS', path)
        equal((answer.status, answer.headers['Allow'], answer.body),
              (204, allowed, b''))
        # The absence of CORS headers denies access to other origins.
        assert not [name for name in answer.headers
                    if name.startswith('Access-Control')]


def test_cross_site_requests_are_rejected() -> None:
    own = web.url
    token = web('GET', '/v1').json['token']
    equal(web('POST', '/v1/node/s', Origin='http://evil.example').status, 403)
    equal(web('POST', '/v1/node/s', Origin=own).json['error'], 'TOKEN')
    equal(web('POST', '/v1/node/s', Origin=own,
              Corral_Token='0' * 32).json['error'], 'TOKEN')
    equal(web('POST', '/v1/node/s', Origin=own,
              Corral_Token=token).status, 201)
    equal(web('GET', '/v1/node/s', Host='evil.example').status, 421)


def test_only_the_configured_host_names_are_accepted() -> None:
    with Web('--names', 'a.example,b.example', '--servers',
             server.hosts) as named:
        equal([named('GET', '/v1', Host=name).status for name in
               ('b.example:80', 'c.example')], [200, 421])


def test_the_gateway_serves_several_ensembles_while_one_is_down() -> None:
    with socket.socket() as closed:
        # The socket does not listen, so it refuses connections.
        closed.bind(('127.0.0.1', 0))
        ask_several('127.0.0.1:%d' % closed.getsockname()[1])


def ask_several(none: str) -> None:
    with Web('one=' + server.hosts, 'none=' + none) as several:
        equal([ensemble['name'] for ensemble in
               several('GET', '/v1').json['ensembles']], ['one', 'none'])
        equal(several('GET', '/v1/node/?ensemble=one').status, 200)
        token = several('POST', '/v1/session?raw').body.decode()
        equal(several('GET', '/v1/node/?ensemble=none',
                      Corral_Session=token).status, 400)
        answer = several('GET', '/v1/node/?ensemble=none')
        equal((answer.status, answer.json['error']), (503, 'CONNECTION_LOSS'))
        answer = several('GET', '/v1/ensemble?ensemble=none')
        equal((answer.json['serves'], answer.json['servers'][0]['server']),
              (False, none))
        equal(several.stop(), 0)


def test_the_api_works_when_embedded_in_corrald() -> None:
    port = free_port()
    config = 'admin.serverPort=%d\nmaxClientCnxns=3\n' % port
    with CorralServer(config) as own:
        api = Api('127.0.0.1', port)
        equal(api('POST', '/v1/node/a', 'x').status, 201)
        equal(Cli(own.hosts)('get', '/a'), 'x')
        equal(api('GET', '/v1/whoami').json['ids'],
              [{'scheme': 'ip', 'id': '127.0.0.1'}])
        # Each session counts as a connection from the caller's address.
        tokens = [api('POST', '/v1/session?raw') for _ in range(2)]
        equal([made.status for made in tokens], [201, 201])
        events = api.events('/v1/watch?path=/a')
        equal(next(events)[0], 'ready')
        equal(api('POST', '/v1/node/a/mine?ephemeral',
                  Corral_Session=tokens[0].body.decode()).status, 201)
        equal(next(events)[1]['type'], 'children')
        assert api('POST', '/v1/session').status == 503
        assert b'Corral' in api('GET', '/').body
        equal(own.stop(), 0)  # A stream and two sessions are still open.
        events.close()
        # The shutdown has closed the sessions and deleted their ephemeral
        # znodes.
        own.start()
        equal(Cli(own.hosts)('ls', '/a'), '')


def test_the_console_page_is_served_with_an_etag() -> None:
    page = web('GET', '/')
    equal(page.headers['Content-Type'], 'text/html; charset=utf-8')
    assert b'Corral' in page.body
    equal(web('GET', '/', If_None_Match=page.headers['ETag']).status, 304)
    equal(web('GET', '/nothing').status, 404)


if __name__ == '__main__':
    named_tests.main(globals())
