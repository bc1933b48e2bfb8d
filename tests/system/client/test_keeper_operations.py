#!/usr/bin/env python3
"""Tests how libcorral, the CLI and the HTTP API use removeRecursive,
listWithData and large multis, on servers with and without these features."""

import contextlib
import ctypes
import json
import resource
import time
from concurrent.futures import ThreadPoolExecutor
from typing import Any, Dict, List, Optional, Tuple

from kazoo.security import make_acl

from harness import apache_server, libcorral, named_tests, zkwire
from harness.checks import equal
from harness.corral_cli import Cli
from harness.corral_server import CorralServer
from harness.corral_web import Web, server_and_web
from harness.kazoo_client import Kazoo
from harness.libcorral import (BAD_ARGUMENTS, CONNECTION_LOSS, NO_AUTH,
                               NO_NODE, OK, Client, Result, call)
from harness.programs import CORRAL, uses_asan
from harness.proxy import Proxy

Values = Dict[str, Optional[bytes]]
VALUES: Values = {'text': b'one', 'binary': b'\xff\0', 'empty': b'',
                  'null': None}
UNREADABLE = [make_acl('world', 'anyone', admin=True)]
CHECK, GET = 3, 4  # enum corral_op_type


def create_children(zk: Kazoo, parent: str, values: Values) -> None:
    zk.ensure_path(parent)
    for name, data in values.items():
        zk.create(parent + '/' + name, data)


def children_data(client: Client, path: str) -> Tuple[int, bool, Values]:
    """Returns the code, whether the listing was atomic, and the data."""
    pointer = ctypes.POINTER(Result)()
    code = call('children_data_wait', client.handle, path,
                ctypes.byref(pointer))
    result = pointer.contents if pointer else Result()
    equal(result.parts_count, result.names_count)
    values: Values = {}
    for i in range(result.names_count):
        part = ctypes.cast(result.parts, ctypes.POINTER(Result))[i]
        equal(part.stat.contents.data_length, part.data_len)
        values[result.names[i].decode()] = (
            part.data and ctypes.string_at(part.data, part.data_len))
    atomic = result.number == 1
    call('result_free', pointer)
    return code, atomic, values


def multi(client: Client, kind: int, count: int) -> Tuple[int, int]:
    """Returns the code and the number of results."""
    operations = (libcorral.Operation * count)(
        *[libcorral.Operation(kind, b'/', version=-1)] * count)
    result = ctypes.POINTER(Result)()
    code = call('multi_wait', client.handle, operations, count,
                ctypes.byref(result))
    results = result.contents.parts_count if result else 0
    call('result_free', result)
    return code, results


def check_listing(zk: Kazoo, client: Client, web: Web, atomic: bool) -> None:
    create_children(zk, '/list', VALUES)
    equal(children_data(client, '/list'), (OK, atomic, VALUES))
    equal(children_data(client, '/list/text'), (OK, atomic, {}))
    equal(children_data(client, '/'), (OK, atomic, {'list': b''}))
    equal(children_data(client, '/missing')[0], NO_NODE)
    equal(children_data(client, 'relative')[0], BAD_ARGUMENTS)

    def page(query: str) -> Tuple[List[Any], int]:
        reply = web('GET', '/v1/children/list?values' + query).json
        equal(reply['stat']['children'], len(VALUES))
        return reply['children'], reply['left']

    expected = []
    for name in sorted(VALUES):
        node = web('GET', '/v1/node/list/' + name).json
        del node['path']
        expected.append(dict(node, name=name))
    equal(page(''), (expected, 0))
    equal(page('&limit=2&after=binary'), (expected[1:3], 1))
    equal(page('&after=text'), ([], 0))
    equal(web('GET', '/v1/children/missing?values').status, 404)

    zk.set_acls('/list/text', UNREADABLE)
    equal(children_data(client, '/list'), (NO_AUTH, False, {}))
    equal(page(''), (expected[:3] + [{'name': 'text', 'stat': None}], 0))


def check_deletion(zk: Kazoo, cli: Cli, client: Client, web: Web,
                   atomic: bool) -> None:
    for delete, expected in (
            (lambda: call('delete_tree_wait', client.handle, '/tree', None),
             OK),
            (lambda: cli.json('deleteall', '/tree'),
             [{'path': '/tree', 'deleted': 6}]),
            (lambda: web('DELETE', '/v1/tree/tree').lines()[-1],
             {'found': 6, 'deleted': 6, 'done': True})):
        create_children(zk, '/tree/branch', VALUES)
        before = zk.last_zxid
        equal(delete(), expected)
        assert not zk.exists('/tree')
        # The CLI needs one more transaction to create its session.
        equal(zk.exists('/').pzxid - before <= 2, atomic)
    cli('deleteall', '/tree', status=3)
    equal(web('DELETE', '/v1/tree/tree').status, 404)


def check_other_extensions(client: Client, web: Web, is_corral: bool) -> None:
    equal(call('children_page_wait', client.handle, '/list', None, None),
          OK if is_corral else zkwire.UNIMPLEMENTED)
    equal(call('exists_wait', client.handle, '/list', None, None), OK)
    for route in 'du/list/null', 'find/list/null', 'lock/list/null?addresses':
        reply = web('GET', '/v1/' + route)
        assert reply.status == 200 and '"error"' not in reply.text, reply.text


def check_tools(server: Any, chroot: str, atomic_list: bool,
                atomic_delete: bool) -> None:
    """Also checks that the server closes none of the connections."""
    Cli(server.hosts)('create', chroot)
    with contextlib.closing(Proxy(server.address)) as proxy, \
            Kazoo(server.hosts + chroot) as zk, \
            Client(proxy.hosts + chroot, outstanding_max=2) as client, \
            Web('--servers', proxy.hosts + chroot) as web:
        equal(web('GET', '/v1/node/').status, 200)
        connections = list(proxy.pairs)
        check_listing(zk, client, web, atomic_list)
        check_other_extensions(
            client, web, not isinstance(server, apache_server.ApacheServer))
        check_deletion(zk, Cli(server.hosts + chroot), client, web,
                       atomic_delete)
        equal(proxy.pairs, connections)


def test_tools_list_and_delete_atomically_on_corral() -> None:
    with CorralServer() as server:
        check_tools(server, '/app', True, True)


def test_tools_fall_back_to_single_requests_on_zookeeper() -> None:
    apache_server.require()
    with apache_server.ApacheServer() as server:
        check_tools(server, '/app', False, False)
        cli = Cli(server.hosts)
        cli('multi', stdin=b'check /\n' * 10001)
        # An ordinary znode does not make the server look like Keeper.
        cli('create', '-p', '/keeper/api_version')
        assert '"/keeper/api_version"' in cli('export', '/keeper')


def test_a_listing_larger_than_a_reply_is_split() -> None:
    values: Values = {'%02d' % i: b'%02d' % i * 100000 for i in range(30)}
    with server_and_web('replySizeMax=2000000\n') as (server, web), \
            Kazoo(server.hosts) as zk, Client(server.hosts) as client:
        create_children(zk, '/large', values)
        assert children_data(client, '/large') == (OK, False, values)
        found: Values = {}
        while len(found) < len(values):
            page = web('GET', '/v1/children/large?values' +
                       ('&after=' + max(found) if found else '')).json
            assert 0 < len(page['children']) < len(values)
            found.update((child['name'], child['data'].encode())
                         for child in page['children'])
            equal(page['left'], len(values) - len(found))
        assert found == values
        # The size limit of a page also applies if one reply has all children.
        create_children(zk, '/medium', dict.fromkeys('abc', b'x' * 600000))
        equal(web('GET', '/v1/children/medium?values').json['left'], 1)
        equal(web('GET', '/v1/children/large?values&at=now').status, 400)


def test_a_large_multi_read_is_bounded_by_memory_limits() -> None:
    def read(client: Client, count: int) -> int:
        get = libcorral.Operation(GET, b'/v')
        ops = (libcorral.Operation * count)(*[get] * count)
        return int(call('multi_wait_sized', client.handle, ops, count, None,
                        ctypes.sizeof(get)))

    config = 'clientMemoryMax=100M\n4lw.commands.whitelist=mntr\n'
    with server_and_web(config) as (server, web), \
            Kazoo(server.hosts) as zk, Client(server.hosts) as client, \
            Client(server.hosts, reply_size_max=2 << 20) as limited:
        zk.create('/v', b'v' * 1000000)
        equal(read(client, 70), OK)
        equal(read(client, 80), CONNECTION_LOSS)
        assert 'clientMemoryMax' in libcorral.reason()
        equal(read(limited, 3), CONNECTION_LOSS)
        equal(read(limited, 2), OK)
        reply = web('POST', '/v1/multi',
                    json.dumps([{'op': 'get', 'path': '/v'}] * 70))
        equal(reply.json['error'], 'CONNECTION_LOSS')
        equal(server.metrics()['zk_connection_drop_count'], '0')


def test_non_atomic_listing_handles_deletion_and_disconnection() -> None:
    request = zkwire.request(0, 'getData', path='/large/a', watch=False)[8:]

    class Interfering(Proxy):
        def _pass(self, data: bytes, sink: Any, way: str) -> bool:
            if request in data and self.cuts == 0:
                self.cut_after(0, 'up')
            elif request in data:
                zk.delete('/large/a')
            return super()._pass(data, sink, way)

    kept: Values = {'b': bytes(900000), 'c': bytes(900000)}
    with CorralServer('replySizeMax=2000000\n') as server, \
            Kazoo(server.hosts) as zk, \
            contextlib.closing(Interfering(server.address)) as proxy, \
            Client(proxy.hosts, no_replay=1) as client:
        create_children(zk, '/large', dict(kept, a=bytes(900000)))
        equal(children_data(client, '/large'), (CONNECTION_LOSS, False, {}))
        assert children_data(client, '/large') == (OK, False, kept)


def test_a_connection_loss_fails_a_listing_instead_of_omitting_children(
) -> None:
    request = zkwire.request(0, 'exists', path='/list/text', watch=False)[8:]

    class Cutting(Proxy):
        def _pass(self, data: bytes, sink: Any, way: str) -> bool:
            return request not in data and super()._pass(data, sink, way)

    with CorralServer() as server, Kazoo(server.hosts) as zk, \
            contextlib.closing(Cutting(server.address)) as proxy, \
            Web('--servers', proxy.hosts) as web:
        create_children(zk, '/list', VALUES)
        reply = web('GET', '/v1/children/list?stat')
        equal((reply.status, reply.json['error']), (503, 'CONNECTION_LOSS'))


def test_a_listing_with_stats_does_not_keep_every_child_path_in_memory(
) -> None:
    parent, count = '/' + 'p' * 15000, 6000
    with server_and_web() as (server, web), Kazoo(server.hosts) as zk:
        zk.create(parent)
        for first in range(0, count, 50):
            multi = zk.transaction()
            for i in range(first, first + 50):
                multi.create('%s/%d' % (parent, i))
            multi.commit()
        reply = web('GET', '/v1/children%s?stat&limit=%d' % (parent, count))
        equal(len(reply.json['children']), count)
        if uses_asan(CORRAL):  # AddressSanitizer keeps 256 MB of freed memory.
            return
        with open('/proc/%d/status' % web.process.pid) as status:
            peak_kb = int(status.read().split('VmHWM:')[1].split()[0])
        assert peak_kb * 1024 < count * len(parent), peak_kb


def test_denied_deletion_changes_nothing() -> None:
    with server_and_web() as (server, web), Kazoo(server.hosts) as zk:
        create_children(zk, '/tree/closed', VALUES)
        create_children(zk, '/tree/open', VALUES)
        zk.set_acls('/tree/closed', [make_acl('world', 'anyone', read=True)])
        status, _, error = Cli(server.hosts).result('deleteall', '/tree')
        assert status == 6 and b'nothing was deleted' in error, error
        line = web('DELETE', '/v1/tree/tree').lines()[-1]
        equal(line['error'], 'NO_AUTH')
        assert 'nothing was deleted' in line['message'], line
        equal(len(zk.get_children('/tree/open')), len(VALUES))


def test_a_tree_too_large_for_one_transaction_is_deleted() -> None:
    values: Values = {'%d%s' % (i, 'x' * 9000): b'' for i in range(30)}
    with server_and_web('jute.maxbuffer=20000\n') as (server, web), \
            Kazoo(server.hosts) as zk:
        create_children(zk, '/cli', values)
        create_children(zk, '/http', values)
        equal(Cli(server.hosts).json('deleteall', '/cli')[0]['deleted'], 31)
        equal(web('DELETE', '/v1/tree/http').lines()[-1]['deleted'], 31)
        equal(zk.get_children('/'), ['zookeeper'])


def test_concurrent_listings_of_large_values_use_little_memory() -> None:
    def count_children(number: int) -> int:
        # The gateway rejects a request that has been queued for 30 s, which
        # can happen with AddressSanitizer on a busy machine.
        for _ in range(3):
            began = time.monotonic()
            reply = web('GET', '/v1/children/p?values&limit=%d' % limit,
                        Corral_Session=sessions[number % len(sessions)])
            if (reply.status != 503 or reply.json['error'] != 'BUSY' or
                    time.monotonic() - began < 29):
                break
        equal(reply.status, 200, reply.text[:200])
        return len(reply.json['children']) + reply.json['left']

    with server_and_web('maxSessionTimeout=120000\n') as (server, web), \
            Kazoo(server.hosts) as zk, ThreadPoolExecutor(40) as pool:
        # The gateway's shared sessions have a timeout of 6 s, which is too
        # short for this load on a busy machine.
        sessions = [web('POST', '/v1/session?raw&timeout=120000').text.strip()
                    for _ in range(35)]
        create_children(zk, '/p', {str(i): b'v' * 1000000 for i in range(10)})
        if not uses_asan(CORRAL):  # AddressSanitizer reserves terabytes.
            resource.prlimit(web.process.pid, resource.RLIMIT_DATA,
                             (256 << 20, 256 << 20))
        for limit in 9, 10:  # The second page has a single listWithData.
            equal(list(pool.map(count_children, range(40))), [10] * 40)


def test_large_multis_are_accepted_up_to_the_limits() -> None:
    config = 'jute.maxbuffer=4000000\nmaxSessionTimeout=30000\n'
    with server_and_web(config) as (server, web), \
            Client(server.hosts, request_size_max=4000000) as client:
        equal(multi(client, CHECK, 140000), (OK, 140000))
        equal(multi(client, GET, 10001), (OK, 10001))
        equal(multi(client, GET, 65537), (libcorral.MARSHALLING_ERROR, 0))
        assert 'at most 65536' in libcorral.reason(), libcorral.reason()
        Cli(server.hosts)('multi', stdin=b'check /\n' * 10001)
        reply = web('POST', '/v1/multi', json.dumps(
            [{'op': 'check', 'path': '/', 'version': 0}] * 10001))
        equal((reply.status, len(reply.json['results'])), (200, 10001))
        assert '262,144' in web('POST', '/v1/multi',
                                json.dumps([0] * 262145)).json['message']


def test_reading_feature_flags_does_not_enable_keeper_mode() -> None:
    with CorralServer() as server:
        cli = Cli(server.hosts)
        cli('get', '/keeper/feature_flags', status=3)
        cli('create', '-p', '/keeper/feature_flags', 'mine')
        equal(cli('get', '/keeper/feature_flags'), 'mine')
        with Client(server.hosts + '/keeper', 'bob:secret',
                    outstanding_max=1) as client:
            equal(call('get_wait', client.handle, '/feature_flags', None,
                       None), OK)
            # In Keeper mode, this znode would exist.
            equal(call('get_wait', client.handle, '/max_request_size', None,
                       None), NO_NODE)


if __name__ == '__main__':
    named_tests.main(globals())
