#!/usr/bin/env python3
"""Checks the exact output of the administrative queries (sessions, load, find,
du and health) for unprivileged callers, invalid arguments, concurrent callers
and clients with unusual names."""

import collections
import json
import os
import re
import subprocess
import tempfile
import threading
from typing import Any, Dict, Iterator, List, Tuple

from harness import named_tests, zkwire
from harness.certificates import jaas_file
from harness.checks import equal
from harness.corral_cli import Cli
from harness.corral_server import CorralServer
from harness.corral_web import Api
from harness.fenced import basic, hashed
from harness.programs import CORRAL
from harness.server_process import free_port
from harness.zkwire import (BAD_ARGUMENTS, NO_AUTH, NO_NODE,
                            SESSION_CLOSED_REQUIRE_AUTH)

BEGIN_AGAIN = zkwire.OPERATION_TIMEOUT  # The cursor is no longer valid.
SECRET = b'what nobody else may read'
server: CorralServer = named_tests.UNSET
api: Api = named_tests.UNSET
somebody: Cli = named_tests.UNSET
administrator: Cli = named_tests.UNSET
owner: zkwire.Conn = named_tests.UNSET
LOGIN: str = named_tests.UNSET  # the operator credentials
BASIC: str = named_tests.UNSET  # the same as an HTTP header


def client(name: bytes = b'') -> zkwire.Conn:
    return zkwire.open_session(server.address, name and name + b':pw')


def ask(link: zkwire.Conn, op: str, **fields: Any) -> Any:
    """Returns the error code of the reply, or its body on success."""
    reply = link.ask(op, **fields)
    return reply.err or reply.body


# ---- permissions -----------------------------------------------------------

def case_fixture() -> Iterator[None]:
    global server, api, somebody, administrator, owner, LOGIN, BASIC
    port = free_port()
    with CorralServer('maxClientCnxns=0\nadmin.serverPort=%d\n' %
                      port) as server:
        LOGIN = 'digest:' + server.operator_login()
        BASIC = basic(server.operator_login())['Authorization']
        api = Api('127.0.0.1', port)
        somebody = Cli(server.hosts)
        administrator = Cli(server.hosts, CORRAL_AUTH=LOGIN)
        owner = client(b'bobby')
        for path in ('/closed', '/closed/hidden'):
            ask(owner, 'create', path=path, data=SECRET,
                acl=[(31, 'digest', hashed('bobby:pw'))])
        for _ in range(100):
            ask(owner, 'getData', path='/closed/hidden')
        yield


def private_names() -> Tuple[bytes, ...]:
    return SECRET, b'hidden', b'bobby', b'%x' % owner.session


PAGES = ('load', 'load?history', 'find', 'du', 'ensemble', 'find?larger=1')
COMMANDS = ('top', 'find', 'find -l', 'du', 'du --znodes', 'status')


def shows_nothing(answer: bytes, what: Any) -> None:
    assert answer and not [name for name in private_names()
                           if name in answer], (what, answer)


def test_an_unprivileged_client_sees_no_private_names() -> None:
    link = client()
    equal(ask(link, 'sessions'), NO_AUTH)
    equal(ask(link, 'endSession', session=owner.session), NO_AUTH)
    answered: Dict[str, List[Dict[str, Any]]] = {
        'load': [{}, {'query': 'history'}],
        'find': [{}, {'depth': 0}, {'depth': 5}, {'text': SECRET},
                 {'sizeMin': 1}, {'owner': owner.session}, {'kinds': 1},
                 {'name': 'h*'}]}
    for op, several in answered.items():
        for fields in several:
            body = ask(link, op, path='/', **fields)
            shows_nothing(repr(body).encode(), (op, fields))
    found = [node for node in ask(link, 'find', path='/')['nodes']
             if node['path'] == b'/closed']
    equal([(node['kind'], node['bytes'], node['stat']['ctime'])
           for node in found], [(0, 0, 0)])
    equal(ask(link, 'find', path='/closed'), NO_AUTH)
    equal(ask(link, 'find', path='/closed/hidden'), NO_AUTH)
    equal(api('GET', '/v1/sessions').status, 403)
    equal(api('DELETE', '/v1/sessions/0x%x' % owner.session).status, 403)
    for page in PAGES:
        shows_nothing(api('GET', '/v1/' + page).body, page)
    for command in COMMANDS:
        for options in (), ('--json',):
            status, out, errors = somebody.result(*options, *command.split())
            equal(status, 0 if command in ('top', 'status') else 6, command)
            shows_nothing(out + errors, command)
    equal(ask(owner, 'exists', path='/closed')['stat']['version'], 0)


def test_an_administrator_sees_the_private_names() -> None:
    """This proves that the previous test searches the right output."""
    text = administrator('--json', 'sessions') + administrator('--json', 'top')
    for name in private_names()[1:]:
        assert name.decode() in text, (name, text)


def test_find_and_du_report_paths_relative_to_the_chroot() -> None:
    ask(client(), 'create', path='/part', data=b'')
    ask(client(), 'create', path='/part/in', data=b'')
    inside = Cli(server.hosts + '/part')
    equal(inside('find').splitlines(), ['/', '/in'])
    equal([line['path'] for line in inside.json('du')], ['/', '/in'])


def test_queries_need_authentication_if_sasl_is_required() -> None:
    port = free_port()
    with CorralServer('sessionRequireClientSASLAuth=true\n'
                      'java.security.auth.login.config=%s\n'
                      'admin.serverPort=%d\n' % (jaas_file(), port)) as one:
        for op in ('sessions', 'load', 'find', 'endSession'):
            link = zkwire.open_session(one.address)
            equal(ask(link, op, path='/', session=1),
                  SESSION_CLOSED_REQUIRE_AUTH)
            equal(link.read_frame(), None)
        for page in ('sessions', 'load', 'find', 'du'):
            equal(Api('127.0.0.1', port)('GET', '/v1/' + page).status, 401)


# ---- text that users control -----------------------------------------------

ODD = ('\x1b]0;title\x07', '\x9b31m', '<img src=x onerror=alert(1)>',
       'two\r\nlines', '\u202etxt.exe', '\u2028', '"; $(touch odd) `id` \'',
       '\ufeff', '\x7f')
UNSEEN = re.compile('[\0-\x09\x0b-\x1f\x7f-\x9f\u2028-\u202e\ufeff]')


def test_control_characters_in_names_are_escaped() -> None:
    crowd = [client(name.encode()) for name in ODD]
    crowd.append(client(b'\xff\xfe'))
    for name, link in zip(ODD, crowd):
        if not UNSEEN.search(name):
            equal(ask(link, 'create', path='/' + name, data=b'\x1b\xff'),
                  {'path': ('/' + name).encode()})
        for _ in range(20):
            ask(link, 'exists', path='/odd' + name)
    for command in ('sessions', 'sessions --by identity', 'top', 'find',
                    'find -l', 'du', 'du --znodes', 'status', 'usage -n 0'):
        for line in (command, '--json ' + command):
            status, out, error = administrator.result(*line.split())
            equal(status, 0)
            text = (out + error).decode()
            assert not UNSEEN.search(text), (line, text)
    ids = {entry['id'] for line in administrator.json('sessions')
           for entry in line['ids']}
    equal(set(ODD) - ids, set())


def test_long_identities_are_truncated() -> None:
    """Otherwise, a few clients could make the list exhaust the memory."""
    link = client()
    for i in range(60):
        equal(ask(link, 'auth', scheme='digest',
                  auth=b'many%02d' % i + b'\x01' * 4000 + b':pw'), {})
    line = administrator('--json', 'sessions', '0x%x' % link.session)
    assert len(line) < 4000, len(line)
    equal(json.loads(line)['ids'][0]['id'][:7], 'many00\x01')
    link.close()


def test_a_suggested_command_is_quoted_for_the_shell() -> None:
    """The command contains znode names that other users have chosen."""
    with tempfile.TemporaryDirectory() as place, CorralServer() as one:
        link = zkwire.open_session(one.address)
        name = '/a $(touch odd)`touch odd`;touch odd&touch odd|*\'"\\'
        for path in (name, name + '/b', name + '/c', name + '/d', name + '/e'):
            equal(ask(link, 'create', path=path, data=b'x' * 2000),
                  {'path': path.encode()})
        _, _, notice = Cli(one.hosts).result('du', '/')
        command = notice.decode().strip().partition('run: corral ')[2]
        done = subprocess.run(
            ['/bin/sh', '-c', '"$CORRAL" --json ' + command], cwd=place,
            env=dict(os.environ, CORRAL=CORRAL, CORRAL_SERVERS=one.hosts),
            stdout=subprocess.PIPE, check=True)
        equal(json.loads(done.stdout.splitlines()[0])['path'], name)
        equal(os.listdir(place), [])


# ---- invalid arguments -----------------------------------------------------

def test_invalid_arguments_are_rejected_and_change_nothing() -> None:
    held = client()
    session = '0x%x' % held.session
    for slip in ('x', '-1', '+7', '0x', '0', '0x' + '1' * 17, session + ' '):
        for command in (['sessions', slip],
                        ['session', 'close', session, slip],
                        ['find', '--owner', slip]):
            status, out, error = administrator.result(*command)
            equal((status, out), (2, b''))
            assert slip.strip().encode() in error, error
        url = '/v1/sessions/' + slip.replace(' ', '%20')
        answer = api('DELETE', url, Authorization=BASIC)
        equal(answer.status, 400)
        assert 'session' in answer.json['message'], answer
    for words in ('sessions --identity=', 'sessions --address=',
                  'find --name=', 'find --text=',
                  'du --name='):  # as if a variable were unset
        status, out, error = administrator.result(*words.split())
        equal((status, out), (2, b''))
        assert b'empty' in error, error
    equal(ask(held, 'exists', path='/')['stat']['version'], 0)


def test_invalid_protocol_fields_are_rejected() -> None:
    link = client()
    equal(ask(link, 'auth', scheme=LOGIN.partition(':')[0],
              auth=LOGIN.partition(':')[2]), {})
    for op, fields in (
            ('sessions', {'query': 'history'}), ('load', {'query': 'History'}),
            ('load', {'after': 'g'}), ('find', {'depth': -2}),
            ('find', {'kinds': 32}), ('find', {'kinds': -1}),
            ('find', {'name': 'x' * 257})):
        equal(ask(link, op, **dict({'path': '/'}, **fields)), BAD_ARGUMENTS)
    for path in ('a', '/zookeeper/', '//', '/zookeeper\0'):
        # All reads return this code for an invalid path.
        equal(ask(link, 'find', path=path), NO_NODE)
    equal(ask(link, 'find', path='/', walk=1 << 40), BEGIN_AGAIN)
    equal(ask(link, 'find', path='/', walk=-2), BEGIN_AGAIN)
    equal(ask(link, 'sessions', after='g,0x1'), BEGIN_AGAIN)


# ---- concurrent queries ----------------------------------------------------

def test_concurrent_console_queries_all_succeed() -> None:
    answers: Dict[int, int] = collections.Counter()

    def look(page: str) -> None:
        answers[api('GET', '/v1/' + page, Authorization=BASIC).status] += 1

    for page in ('load?history', 'sessions', 'ensemble', 'du'):
        answers.clear()
        threads = [threading.Thread(target=look, args=(page,))
                   for _ in range(20)]
        for thread in threads:
            thread.start()
        for thread in threads:
            thread.join()
        equal(answers, {200: 20})


def test_concurrent_paginated_searches_all_complete() -> None:
    """The searches request their pages in turn, and outnumber the searches
    that a server can keep open."""
    link = client()
    ask(link, 'create', path='/part')
    for xid in range(5000):
        link.send_request(xid, 'create', path='/part/%d' % xid)
    for _ in range(5000):
        link.read_reply()
    crowd = {client(): 0 for _ in range(50)}
    while crowd:
        for link, walk in crowd.items():
            link.send_request(1, 'find', path='/part', walk=walk, name='none')
        for link in list(crowd):
            reply = link.read_reply()
            equal(reply.err, 0)
            crowd[link] = reply.body['walk']
            if crowd[link] == 0:
                del crowd[link]


if __name__ == '__main__':
    named_tests.main(globals())
