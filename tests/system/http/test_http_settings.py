#!/usr/bin/env python3
"""Tests the hashing of ACL passwords, the quotas that cover a path, and the
usage report, on a server's own HTTP port."""

import base64
import contextlib
import json
from typing import Any, Iterator

from harness import named_tests
from harness.checks import equal
from harness.corral_cli import Cli
from harness.corral_server import ADMIN, CorralServer
from harness.corral_web import Answer, Api
from harness.fenced import SHOP_ACL, SUPER, SUPER_CONFIG, basic, hashed

ADMINISTRATOR = 'admin:password'
LIKE_SHA256 = 'bob:' + base64.b64encode(b'\xfe' * 32).decode()
# Each digest ID of a request, and the ID that the server must store.
DIGEST_IDS = (('bob:secret', hashed('bob:secret')),
              (hashed('bob:a'), hashed('bob:a')),
              (LIKE_SHA256, hashed(LIKE_SHA256)))

api: Api = named_tests.UNSET
root: Cli = named_tests.UNSET


def case_fixture() -> Iterator[None]:
    global api, root
    with CorralServer(ADMIN + SUPER_CONFIG + 'administrators=digest:%s\n' %
                      hashed(ADMINISTRATOR)) as server:
        api = Api('127.0.0.1', server.http_port())
        root = Cli(server.hosts, CORRAL_AUTH='digest:' + SUPER)
        root('create', '-p', '/shop/orders', 'abc')
        yield


def get(route: str, login: str = SUPER) -> Any:
    return api('GET', '/v1/' + route, **basic(login)).json


def put_acl(query: str, login: str, scheme: str, name: str,
            perms: str = 'cdrwa') -> Answer:
    return api('PUT', '/v1/acl/shop' + query, json.dumps(
        [{'scheme': scheme, 'id': name, 'perms': perms}]), **basic(login))


def test_passwords_are_hashed_and_hashes_are_kept() -> None:
    for given, stored in DIGEST_IDS:
        equal(put_acl('', SUPER, 'digest', given).status, 200)
        equal(get('acl/shop')['acl'][0]['id'], stored)
    for invalid in 'bob', 'bob:x':
        equal(put_acl('', SUPER, 'digest', invalid).json['error'],
              'INVALID_ACL')


def test_a_multi_hashes_passwords_and_keeps_hashes() -> None:
    def create(name: str) -> Answer:
        return api('POST', '/v1/multi', json.dumps([{
            'op': 'create', 'path': '/n', 'sequential': True,
            'acl': [{'scheme': 'digest', 'id': name, 'perms': 'r'}]}]))

    for given, stored in DIGEST_IDS:
        path = create(given).json['results'][0]['path']
        equal(get('acl' + path)['acl'][0]['id'], stored)
    assert 'hidden password hash' in create('bob:x').json['message']


def test_the_callers_own_password_is_hashed_even_if_it_resembles_a_hash(
) -> None:
    login = hashed('bob:a')
    equal(put_acl('?keep_access', login, 'digest', login).status, 200)
    equal(get('acl/shop', login)['acl'][0]['id'], hashed(login))


def test_keep_access_refuses_only_a_lockout() -> None:
    for entry in (('digest', 'bob:wrong'), ('digest', 'bob:b', 'cdrw'),
                  ('ip', '192.0.2.0/24'), ('sasl', 'bob'),
                  ('world', 'anyone', 'a')):
        equal((entry, put_acl('?keep_access', 'bob:b', *entry).status),
              (entry, 409))
    for entry in (('digest', 'bob:b', 'ra'), ('ip', '127.0.0.0/8'),
                  ('auth', ''), ('world', 'anyone')):
        equal((entry, put_acl('?keep_access', 'bob:b', *entry).status),
              (entry, 200))
    equal(put_acl('?keep_access', SUPER, 'ip', '192.0.2.1').status, 200)


def test_a_rejected_write_names_the_quota_that_it_exceeds() -> None:
    root('quota', 'set', '/shop', '-N', '2', '-B', '10')
    root('quota', 'set', '/shop/orders', '-N', '5', '-B', '12')
    equal([quota['path'] for quota in
           get('quota/shop/orders/new?covering')['quotas']],
          ['/shop/orders', '/shop'])
    for method, path, size, quota, limit in (
            ('POST', '/new', 0, '/shop', '2 znodes'),
            ('PUT', '', 12, '/shop', '10 bytes'),
            ('PUT', '', 13, '/shop/orders', '12 bytes')):
        error = api(method, '/v1/node/shop/orders' + path, 'x' * size).json
        equal((error['error'], error['quota']), ('QUOTA_EXCEEDED', quota))
        assert error['message'].endswith(limit), error


def test_usage_has_the_figures_of_the_cli() -> None:
    root('quota', 'set', '/shop/orders', '-N', '4', '-B', '4')
    keys = 'path', 'nodes', 'data_bytes', 'watches', 'fenced', 'trial'
    rows = get('usage/shop')['subtrees']
    equal([[row[key] for key in keys] for row in rows],
          [[row[key] for key in keys]
           for row in root.json('usage', '/shop') if 'path' in row])
    equal((rows[0]['quota'], rows[1]['quota']['fullest'],
           rows[1]['quota']['percent']), (None, 'hard_bytes', 75))


def test_the_names_in_a_usage_report_count_toward_the_memory_limit() -> None:
    with CorralServer(ADMIN + 'httpMemoryMax=3m\n') as server:
        small = Api('127.0.0.1', server.http_port())
        for batch in range(8):
            equal(small('POST', '/v1/multi', json.dumps(
                [{'op': 'create', 'path': '/%d-%d' % (batch, i) + 'x' * 50000}
                 for i in range(10)])).status, 200)
        with contextlib.suppress(ConnectionError):
            small('GET', '/v1/usage/?limit=1')
        server.wait_log('http_memory')


def test_usage_does_not_lend_the_operators_permissions() -> None:
    assert 'identities' in get('usage/', ADMINISTRATOR)
    assert 'identities' not in get('usage/', 'bob:b')
    root('subtree-acl', 'set', '/shop', SHOP_ACL)
    assert 'identities' in get('usage/')
    for login in ADMINISTRATOR, 'bob:b':
        report = get('usage/', login)
        equal(report['activity_error']['error'], 'NO_AUTH')
        shop, = [row for row in report['subtrees'] if row['path'] == '/shop']
        equal(set(shop.values()), {'/shop', None})


if __name__ == '__main__':
    named_tests.main(globals())
