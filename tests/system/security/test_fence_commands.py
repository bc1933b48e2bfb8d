#!/usr/bin/env python3
"""Tests subtree ACLs from an operator's point of view: corral subtree-acl and
/v1/fences, their interaction with quotas, and their handling in copies,
backups and exports."""

import contextlib
import json
import os
import re
import shlex
import shutil
import subprocess
import tempfile
from typing import Any, Iterator, List, Tuple

from harness import SOURCE, apache_server, named_tests
from harness.checks import equal
from harness.corral_cli import CONFIG, Cli
from harness.corral_server import CorralServer
from harness.corral_web import Api, Web
from harness.ensemble import NamedPorts
from harness.fenced import (SHOP, SHOP_ACL, STRANGER, SUPER, SUPER_CONFIG,
                            basic, hashed)
from harness.programs import BUILD, CORRALD

SHOP_ENTRY = {'scheme': 'digest', 'id': hashed(SHOP), 'perms': 'cdrwa'}
READERS = {'scheme': 'world', 'id': 'anyone', 'perms': 'r'}


class People:
    """Provides a command-line client for each kind of user."""

    def __init__(self, hosts: str) -> None:
        self.hosts = hosts
        self.anybody = Cli(hosts)
        self.root, self.shop, self.stranger = (
            Cli(hosts, CORRAL_AUTH='digest:' + login)
            for login in (SUPER, SHOP, STRANGER))

    def fences(self) -> List[Tuple[str, bool]]:
        return [(fence['path'], fence['trial'])
                for fence in self.root.json('subtree-acl', 'list')]


@contextlib.contextmanager
def alone(config: str = '') -> Iterator[Tuple[CorralServer, People]]:
    """Yields a standalone server with the znode /shop/cart, and its
    clients."""
    with CorralServer(CONFIG + SUPER_CONFIG + config) as server:
        people = People(server.hosts)
        people.anybody('create', '-p', '/shop/cart', 'apples')
        yield server, people


def says(cli: Cli, status: int, pattern: str, *words: str) -> None:
    code, _, err = cli.result(*words)
    assert code == status and re.search(pattern, err.decode()), (
        words, code, err)


def test_a_subtree_acl_goes_from_dry_run_to_enforced_to_removed() -> None:
    with alone() as (_, people):
        root = people.root
        says(root, 0, 'no subtree ACLs found', 'subtree-acl', 'list')
        root('subtree-acl', 'dry-run', '/shop', SHOP_ACL, 'world:anyone:r')
        people.stranger('set', '/shop/cart', 'pears')
        people.shop('set', '/shop/cart', 'plums')
        trial, = root.json('subtree-acl', 'list')
        equal((trial['trial'], trial['acl'], trial['refused']),
              (True, [SHOP_ENTRY, READERS], 1))
        equal(trial['clients'], [{'client': 'digest:bob', 'requests': 1}])

        equal(root.json('subtree-acl', 'set', '/shop'),
              [{'path': '/shop', 'had_fence': False, 'had_trial': True}])
        says(people.stranger, 6, 'subtree ACL does not allow user bob',
             'set', '/shop/cart', 'pears')
        equal(people.stranger('get', '/shop/cart'), 'plums')
        equal(root('subtree-acl', 'list', '/shop/cart').splitlines(), [
            '/shop  fence  digest:%s:cdrwa world:anyone:r' % hashed(SHOP),
            '    denied 1 request:',
            '           1  digest:bob'])

        root('subtree-acl', 'dry-run', '/shop', SHOP_ACL)
        equal(people.fences(), [('/shop', False), ('/shop', True)])
        says(root, 0, 'is still enforced',
             'subtree-acl', 'remove', '--dry-run-acl', '/shop')
        root('subtree-acl', 'dry-run', '/shop', 'read')
        root('subtree-acl', 'set', '/shop', SHOP_ACL)
        equal(people.fences(), [('/shop', False)])
        people.stranger('get', '/shop/cart', status=6)

        root('subtree-acl', 'remove', '/shop')
        people.stranger('set', '/shop/cart', 'pears')
        equal(root('ls', '/zookeeper'), 'config\nquota\n')


def test_listed_subtree_acls_can_be_used_as_arguments() -> None:
    """The paths need escaping in the znode names below /zookeeper/fences."""
    with alone() as (_, people):
        paths = ['/', '/a%2Fb', '/a/b', '/try:ä b']
        for path in paths:
            people.root('subtree-acl', 'set', path, 'digest:a b,c:d:r',
                        SHOP_ACL)
        equal(people.fences(), [(path, False) for path in paths])
        equal([fence['path']
               for fence in people.root.json('subtree-acl', 'list', '/a')],
              ['/', '/a/b'])
        line = people.root('subtree-acl', 'list').splitlines()[0]
        people.root('subtree-acl', 'dry-run', '/', *shlex.split(line)[2:])
        fence, trial = people.root.json('subtree-acl', 'list')[:2]
        equal(trial['acl'], fence['acl'])


def test_each_error_names_its_cause() -> None:
    with alone('administrators=digest:%s\n' % hashed(SHOP)) as (_, people):
        root = people.root
        for status, pattern, words in (
                (2, 'invalid path', 'set shop read'),
                (2, 'invalid path', 'list /a//b'),
                (2, '/zookeeper is reserved', 'set /zookeeper/quota read'),
                (2, '1024 bytes', 'set /%s read' % ('x' * 1024)),
                (2, 'SCHEME:ID:PERMS: shop$', 'set /shop shop ip:10.0.0.1:r'),
                (2, 'letters cdrwa', 'set /shop digest:shop:secret'),
                (2, 'too few', 'dry-run /shop'),
                (1, 'invalid ACL scheme or ID', 'set /shop digets:a:b:r'),
                (3, 'no ACL was specified.*no dry-run', 'set /shop'),
                (3, 'no subtree ACL at', 'remove /shop'),
                (3, 'no subtree ACL found above, at or below', 'list /shop'),
                (0, 'does not exist yet', 'set /shpo read'),
                (0, 'does not exist yet', 'dry-run /shpo read'),
                (0, 'does not exist yet', 'set /shpo'),
                (1, 'host names are not allowed', 'set /shpo ip:nowhere:r'),
                (1, 'requires SASL', 'set /shpo sasl:shop:r'),
                (1, 'must not be empty', 'set /shpo read digest:shop::r'),
                (3, 'no dry-run subtree ACL at',
                 'remove --dry-run-acl /shpo')):
            says(root, status, pattern, 'subtree-acl', *words.split())
        for words in ('list', 'set /shop read', 'remove /shpo'):
            for cli in (people.anybody, people.shop):
                says(cli, 6, 'only the superuser.*--operator',
                     'subtree-acl', *words.split())
        says(Cli(people.hosts, CORRAL_AUTH='digest:super:old'), 6,
             "superuser password is wrong", 'subtree-acl', 'list')
        equal(root.json('subtree-acl', 'list')[0]['acl'], [READERS])


def test_a_wrong_superuser_password_is_reported_for_a_custom_user_name(
) -> None:
    config = 'DigestAuthenticationProvider.superDigest=%s\n' % hashed('root:a')
    with CorralServer(CONFIG + config) as server:
        for words in ['subtree-acl', 'set', '/a', 'read'], ['sessions']:
            Cli(server.hosts, CORRAL_AUTH='digest:root:a')(*words)
            says(Cli(server.hosts, CORRAL_AUTH='digest:root:b'), 6,
                 'If root is such a user, the password is wrong', *words)


def test_a_denied_administrator_is_told_which_permission_is_missing() -> None:
    config = 'administrators=digest:%s\n' % hashed(STRANGER)
    with alone(config) as (server, people), \
            Web('--servers', server.hosts) as web:
        file = os.path.join(server.directory, 'backup')
        people.root('subtree-acl', 'set', '/shop', SHOP_ACL)
        people.root('backup', file)
        for pattern, words in (
                ('READ permission in every subtree', ['backup', file]),
                ('the superuser while a subtree', ['restore', '-y', file]),
                ('READ permission in any', ['log', '--redact', '/shop']),
                ('READ permission in every', ['log', '--redact', '-R', '/a']),
                ('READ permission in any', ['quota', 'set', '/shop', '-N9'])):
            says(people.stranger, 6, 'you are an administrator.*' + pattern,
                 *words)
            says(people.shop, 6, 'only administrators', *words)
        says(people.stranger, 6, 'subtree ACL', 'log', '--user', 'a', '/shop')
        answer = web('POST', '/v1/forget/shop', **basic(STRANGER))
        assert 'subtree ACL' in answer.json['message'], answer
        answer = web('GET', '/v1/sessions', **basic(SHOP))
        assert 'only administrators' in answer.json['message'], answer


def test_subtree_acl_paths_are_relative_to_the_chroot() -> None:
    with alone() as (_, people):
        below = People(people.hosts + '/shop')
        below.root('subtree-acl', 'set', '/', SHOP_ACL)
        below.root('subtree-acl', 'dry-run', '/cart', 'read')
        people.root('subtree-acl', 'set', '/other', 'read')
        people.root('subtree-acl', 'dry-run', '/', 'open')
        equal(below.fences(), [('/', False), ('/cart', True)])
        says(below.root, 0, 'dry-run .* above the chroot, at /$',
             'subtree-acl', 'list')
        equal(people.fences()[2:], [('/shop', False), ('/shop/cart', True)])
        with Web('--servers', below.hosts) as web:
            equal(web('GET', '/v1/fences', **basic(SUPER)).status, 400)


def test_concurrent_subtree_acl_changes_all_succeed() -> None:
    """One command creates the parent znode, and another command deletes it."""
    with alone() as (_, people):
        for words, left in ((['set', 'read'], 4), (['remove'], 0)):
            running = [people.root.start('-q', 'subtree-acl', words[0],
                                         '/%d' % i, *words[1:])
                       for i in range(4)]
            equal([process.wait(60) for process in running], [0] * 4)
            equal(len(people.fences()), left)


def test_denied_requests_are_summed_over_all_servers() -> None:
    with NamedPorts(config='admin.serverPort=0\n').running() as servers:
        first = servers.followers()[0]
        first.corral('subtree-acl', 'set', '/shop', SHOP_ACL)
        for server in servers.servers:
            stranger = People(server.hosts).stranger
            stranger('sync')
            stranger('get', '/shop', status=6)
            stranger('create', '/shop/x', status=6)
        wanted = [{'client': 'digest:bob', 'requests': 6}]
        equal(json.loads(first.corral('--json', 'subtree-acl',
                                      'list'))['clients'], wanted)

        login = basic(first.operator_login())
        api = Api('127.0.0.1', first.http_port())
        answer = api('GET', '/v1/fences?refused', **login).json
        equal((answer['whole'], answer['fences'][0]['clients']),
              (True, wanted))

        gone = servers.followers()[1]
        gone.kill()
        text = first.corral('subtree-acl', 'list', status=1)
        assert '5  digest:bob' in text and \
            'cannot count denied requests: ' + gone.hosts in text, text
        equal(api('GET', '/v1/fences?refused', **login).json['whole'], False)


def test_subtree_acls_can_be_managed_over_http() -> None:
    with alone() as (_, people), Web('--servers', people.hosts) as web:
        def call(method: str, path: str, acl: Any = None) -> Tuple[int, Any]:
            answer = web(method, '/v1/fences' + path,
                         b'' if acl is None else json.dumps(acl),
                         **basic(SUPER))
            return answer.status, answer.body and answer.json

        equal(call('GET', ''), (200, {'fences': []}))
        equal(call('POST', '/shop')[0], 404)
        equal(call('PUT', '/shop?trial', [dict(SHOP_ENTRY, id=SHOP)])[0], 204)
        equal(call('POST', '/shop')[0], 204)
        equal(web('GET', '/v1/node/shop/cart', **basic(SHOP)).status, 200)
        equal(web('GET', '/v1/node/shop/cart').status, 403)
        equal(call('GET', '/shop?refused')[1]['fences'],
              people.root.json('subtree-acl', 'list'))
        equal(call('GET', '/other')[1], {'fences': []})
        for path, acl, word in (
                ('/zookeeper', 'read', '/zookeeper is reserved'),
                ('/shop', [dict(SHOP_ENTRY, id='shop')], 'USER:PASSWORD'),
                ('/shop', [dict(SHOP_ENTRY, scheme='odd')], 'ACL scheme')):
            status, answer = call('PUT', path, acl)
            assert status == 400 and word in answer['message'], answer
        for method in ('GET', 'POST', 'DELETE'):
            answer = web(method, '/v1/fences/shop', **basic(SHOP))
            equal(answer.status, 403)
            assert 'only a superuser' in answer.json['message']
        equal(call('DELETE', '/shop?trial')[0], 404)
        equal(call('DELETE', '/shop')[0], 204)
        equal(people.fences(), [])


def test_the_documented_commands_succeed() -> None:
    with tempfile.TemporaryDirectory() as run, \
            alone('operatorSocket=%s/socket\n' % run) as (server, people), \
            Web('--servers', people.hosts) as web:
        people.root('deleteall', '/shop')
        env = dict(people.anybody.env, CORRAL_SOCKET=run + '/socket',
                   PATH='%s:%s' % (BUILD, os.environ['PATH']))
        del env['CORRAL_SERVERS']
        for name, least in (('reference/http-api', 6),
                            ('operate/multi-tenancy', 7)):
            with open(os.path.join(SOURCE, 'docs', name + '.md')) as page:
                text = page.read().partition('\n## Subtree ACLs\n')[2]
            text = text.partition('\n## ')[0].replace('\\\n', '')
            lines = re.findall(
                r'^ {4,}(?:\$ )?((?:curl|corral|export|op=).*)', text, re.M)
            assert len(lines) >= least, lines
            script = '\n'.join(lines).replace('curl', 'curl -sSf').replace(
                '/var/lib/corral', server.data_dir).replace(
                'localhost:8080', web.url)
            subprocess.run(['bash', '-ec', script], check=True, timeout=120,
                           stdout=subprocess.DEVNULL, env=env)


# ---- quotas ----------------------------------------------------------------

def test_nested_quotas_are_enforced_and_listed() -> None:
    with alone() as (_, people), Web('--servers', people.hosts) as web:
        cli = people.anybody
        cli('quota', 'set', '/shop', '-N', '4')
        cli('quota', 'set', '/shop/cart', '-N', '9', '-B', '1k')
        equal(cli.json('quota', 'list', '/shop/cart')[0]['hard_bytes'], 1024)
        cli('create', '/shop/cart/a')
        equal(web('PUT', '/v1/quota/shop/cart/a', '{"count":9}').status, 204)
        cli('create', '/shop/cart/a/b')
        says(cli, 9, 'corral quota list', 'create', '/shop/cart/a/c')
        says(cli, 0, 'the quota on its ancestor /shop\n',
             'quota', 'list', '/shop/cart/a')
        equal([(quota['path'], quota['used_count'])
               for quota in cli.json('quota', 'list', '/')],
              [('/shop', 4), ('/shop/cart', 3), ('/shop/cart/a', 2)])
        cli('quota', 'delete', '/shop')
        cli('create', '/shop/cart/a/c')
        equal(len(cli.json('quota', 'list')), 2)


def test_only_administrators_change_quotas_under_a_subtree_acl() -> None:
    with alone() as (_, people), Web('--servers', people.hosts) as web:
        def is_open() -> bool:
            said = people.anybody.json('status')[0]['limits_open']
            equal("set 'administrators'" in people.anybody('status'), said)
            return bool(said)

        assert not is_open()
        people.anybody('create', '/open')
        for path in ('/open', '/shop'):
            people.anybody('quota', 'set', path, '-N', '9')
        assert is_open()
        people.root('subtree-acl', 'set', '/shop', SHOP_ACL)
        assert not is_open()
        for words in ('set /shop -N 99', 'set /shop/cart -N 1',
                      'delete /shop'):
            for cli in (people.shop, people.stranger):
                says(cli, 6, 'only administrators.*--operator',
                     'quota', *words.split())
        answer = web('DELETE', '/v1/quota/shop', **basic(SHOP))
        assert 'an administrator' in answer.json['message'], answer
        equal(len(people.shop.json('quota', 'list')), 2)
        equal(people.stranger('quota', 'list', status=6),
              '/open  hard-nodes=1/9\n')


# ---- copies ----------------------------------------------------------------

def test_recursive_commands_fail_at_a_protected_subtree() -> None:
    with alone() as (server, people):
        people.anybody('create', '/shop/open')
        people.root('subtree-acl', 'set', '/shop/cart', SHOP_ACL)
        file = os.path.join(server.directory, 'export')
        for words in (['tree'], ['deleteall', '/shop'], ['export', '/', file]):
            says(people.stranger, 6, 'subtree ACL.*: /shop/cart\n', *words)
        assert not os.path.exists(file)
        equal(people.stranger('ls', '/shop'), 'cart\nopen\n')


def test_recursive_listings_skip_superuser_only_znodes() -> None:
    with alone() as (_, people):
        people.root('subtree-acl', 'dry-run', '/shop', SHOP_ACL)
        people.root('log', '--redact', '/shop/cart')
        for words in (['tree', '/'], ['ls', '-R', '/'],
                      ['ls', '-R', '--at', 'now', '/']):
            assert 'try:' in people.root(*words)
            listing = people.stranger(*words)
            assert 'cart' in listing and 'try:' not in listing, listing
        people.stranger('tree', '/zookeeper/fences', status=6)
        people.stranger('export', '/zookeeper', status=6)


def test_a_recursive_setacl_does_not_change_subtree_acls() -> None:
    with alone() as (_, people):
        people.root('subtree-acl', 'set', '/shop', SHOP_ACL)
        says(people.root, 0, 'subtree ACLs were not changed',
             'setacl', '-R', '/', 'open')
        says(people.anybody, 6, 'subtree ACL requires other credentials',
             'get', '/shop/cart')


def test_exports_and_backups_include_subtree_acls() -> None:
    with alone() as (server, people):
        root = people.root
        before, after, file = (os.path.join(server.directory, name)
                               for name in ('before', 'after', 'export'))
        root('backup', before)
        root('subtree-acl', 'set', '/shop', SHOP_ACL)
        root('backup', after)
        for words in (['export'], ['export', '--at', 'now'],
                      ['backup', 'export', after]):
            lines = root.json(*words, '/shop')
            equal(lines[1], {'fence': '/shop', 'acl': [SHOP_ENTRY]})
            equal([line for line in root.json(*words, '/shop/cart')
                   if 'fence' in line], [lines[1]])
            assert 'fence' not in root(*words, '--no-acl', '/shop/cart')
        with open(after, 'rb') as backup:
            equal(root('backup', 'export', '-', '/shop', stdin=backup.read()),
                  root('backup', 'export', after, '/shop'))
        people.shop('export', '/shop/cart', file)
        says(people.stranger, 6, 'subtree ACL of /shop', 'import', file)
        people.stranger('import', '--skip-existing', '--to', '/shop', file,
                        status=6)
        people.shop('import', '--to', '/shop/copy', file)
        with Web('--servers', server.hosts) as web:
            for query in ('', '?at=now'):
                url = '/v1/export/shop/cart' + query
                answer = web('GET', url, **basic(SUPER))
                equal(answer.lines()[1],
                      {'fence': '/shop', 'acl': [SHOP_ENTRY]})
                assert 'Corral-Fences' not in answer.headers
                answer = web('GET', url, **basic(SHOP))
                equal(answer.headers['Corral-Fences'], 'omitted')
                equal(answer.lines()[1],
                      {'fence': '/shop/cart' if query else '/shop'})
        with Web('--servers', server.hosts + '/shop') as web:
            equal(web('GET', '/v1/export/cart',
                      **basic(SUPER)).headers['Corral-Fences'], 'omitted')

        says(root, 2, 'Subtree ACLs will also be replaced', 'restore', before)
        says(root, 0, 'the subtree ACL at /shop was removed',
             'restore', '--yes', before)
        people.stranger('get', '/shop/cart')
        root('backup', 'export', after, '/zookeeper/fences', file)
        root('import', file)
        people.stranger('get', '/shop/cart', status=6)


def test_an_import_sets_the_exported_subtree_acls() -> None:
    with alone() as (server, people):
        root = people.root
        file = os.path.join(server.directory, 'export')
        root('subtree-acl', 'set', '/shop', SHOP_ACL)
        root('subtree-acl', 'dry-run', '/shop/cart', 'read')
        root('export', '/shop', file)
        says(people.shop, 6, 'superuser.*--no-subtree-acls',
             'import', '--to', '/copy', file)
        root('get', '/copy', status=3)
        people.shop('import', '--no-acl', '--to', '/open', file)
        says(root, 4, 'already exists', 'import', '--to', '/open', file)
        equal(people.stranger('get', '/open/cart'), 'apples')

        root('import', '--to', '/copy', file)
        root('import', '--skip-existing', '--to', '/copy', file)
        equal(people.fences(), [('/copy', False), ('/copy/cart', True),
                                ('/shop', False), ('/shop/cart', True)])
        people.stranger('get', '/copy/cart', status=6)
        equal(people.shop('get', '/copy/cart'), 'apples')
        # The history lists the newest change first.
        created = [line['path'] for line in root.json('log', '-R', '/')]
        assert created.index('/zookeeper/fences/%2Fcopy') > \
            created.index('/copy'), created

        root('subtree-acl', 'set', '/copy', 'read')
        says(root, 4, 'different subtree ACL', 'import', '--to', '/copy', file)
        says(root, 0, 'keeping the existing',
             '-q', 'import', '--skip-existing', '--to', '/copy', file)
        says(root, 4, 'different subtree ACL',
             'import', '--overwrite', '--to', '/copy', file)
        people.stranger('get', '/copy/cart')

        # Only --overwrite adds a subtree ACL to existing znodes.
        root('subtree-acl', 'remove', '/copy')
        says(root, 4, 'exists without the exported subtree ACL',
             'import', '--skip-existing', '--to', '/copy', file)
        root('import', '--skip-existing', '--no-subtree-acls',
             '--to', '/copy', file)
        says(root, 4, 'already exists', 'import', '--to', '/', file)
        people.stranger('get', '/copy/cart')
        root('import', '--overwrite', '--to', '/copy', file)
        people.stranger('get', '/copy/cart', status=6)
        for path in ('/copy', '/open', '/shop'):
            root('deleteall', path)
        root('import', '--to', '/', file)
        people.stranger('get', '/cart', status=6)


def test_a_tenant_can_import_below_a_subtree_acl() -> None:
    with alone() as (server, people):
        root, shop = people.root, people.shop
        file = os.path.join(server.directory, 'export')
        root('subtree-acl', 'set', '/shop', SHOP_ACL)
        root('setacl', '/shop/cart', SHOP_ACL)
        root('export', '/shop/cart', file)
        shop('delete', '/shop/cart')
        says(shop, 0, 'only the superuser can check', '-q', 'import', file)
        equal(shop('get', '/shop/cart'), 'apples')
        says(shop, 6, '--no-subtree-acls', 'import', '--to', '/out', file)
        shop('import', '--no-subtree-acls', '--to', '/out', file)
        equal(shop.json('getacl', '/out')[0]['acl'], [SHOP_ENTRY])
        equal(people.fences(), [('/shop', False)])
        root('export', '/shop', file)
        root('subtree-acl', 'set', '/out', SHOP_ACL)
        root('subtree-acl', 'remove', '/shop')
        says(shop, 6, '--no-subtree-acls', 'import', '--skip-existing', file)
        root('deleteall', '/shop')
        says(shop, 6, '--no-subtree-acls', 'import', file)
        root('get', '/shop', status=3)


def test_a_tenant_can_import_wherever_the_exported_subtree_acl_applies(
) -> None:
    with alone() as (server, people):
        root, shop = people.root, people.shop
        whole, part = server.directory + '/whole', server.directory + '/part'
        root('subtree-acl', 'set', '/shop', SHOP_ACL)
        root('export', '/shop', whole)
        root('export', '/shop/cart', part)
        chroot = '-s', people.hosts + '/shop'
        shop('deleteall', '/shop')
        for path, words in (
                ('/shop/cart', [whole]),
                ('/shop/cart', ['--skip-existing', whole]),
                ('/shop/cart', ['--overwrite', whole]),
                ('/shop/a/cart', ['--to', '/shop/a', whole]),
                ('/shop/b', ['--to', '/shop/b', part]),
                ('/shop/c/cart', [*chroot, '--to', '/c', whole])):
            says(shop, 0, 'only the superuser can check', 'import', *words)
            equal(shop('get', path), 'apples')
            people.stranger('get', path, status=6)
            shop('delete', path)
        says(shop, 6, '--no-subtree-acls', 'import', '--to', '/shop2', whole)

        # A copy would escape the inner subtree ACL.
        root('subtree-acl', 'set', '/shop/a', SHOP_ACL)
        root('export', '/shop', whole)
        shop('import', '--skip-existing', whole)
        says(shop, 6, '--no-subtree-acls', 'import', '--to', '/shop/d', whole)
        root('subtree-acl', 'remove', '/shop/a')
        says(shop, 6, '--no-subtree-acls', 'import', '--skip-existing', whole)


def test_the_export_of_a_tenant_needs_a_protected_destination() -> None:
    with alone() as (server, people), alone() as (_, other):
        root, shop = people.root, people.shop
        file = server.directory + '/export'
        root('subtree-acl', 'set', '/shop', SHOP_ACL)
        other.root('deleteall', '/shop')
        other.root('subtree-acl', 'set', '/safe', SHOP_ACL)
        for words in ['/shop'], ['/shop/cart'], ['--at', 'now', '/shop/cart']:
            shop('export', *words, file)
            for user in shop, root:
                says(user, 6, '--no-subtree-acls',
                     'import', '--to', '/x', file)
                user('import', '--overwrite', file)
                user('import', '--overwrite', '--to', '/shop/copy', file)
                shop('deleteall', '/shop/copy')
            for user in other.shop, other.root:
                says(user, 6, '--no-subtree-acls', 'import', file)
                user('import', '--to', '/safe', file)
                user('deleteall', '/safe')
        equal(other.root('ls', '/').split(), ['zookeeper'])
        shop('import', '--no-subtree-acls', '--to', '/open', file)
        # The export of an unprotected subtree can be imported anywhere.
        shop('export', '/open', file)
        other.anybody('import', file)
        # A subtree ACL below the exported path counts too.
        shop('export', '/', file)
        says(other.root, 6, 'subtree ACL of /shop',
             'import', '--overwrite', file)
        other.root('subtree-acl', 'set', '/shop', SHOP_ACL)
        other.root('import', '--overwrite', file)
        # The subtree ACL is above the chroot.
        jailed = Cli(server.hosts + '/shop/cart', CORRAL_AUTH='digest:' + SHOP)
        jailed('export', '/', file)
        jailed('import', '--to', '/inside', file)
        says(shop, 6, '--no-subtree-acls', 'import', '--to', '/x', file)


def test_the_subtree_acl_of_the_root_does_not_replace_that_of_a_chroot(
) -> None:
    with alone() as (server, people):
        root, shop = people.root, people.shop
        file = server.directory + '/export'
        root('create', '/open')
        root('subtree-acl', 'set', '/', 'world:anyone:cdrwa')
        root('subtree-acl', 'set', '/shop', SHOP_ACL)
        root('-s', people.hosts + '/shop', 'export', '/', file)
        for chroot in '', '/open':
            says(shop, 6, '--no-subtree-acls', '-s', people.hosts + chroot,
                 'import', '--to', '/copy', file)
        shop('-s', people.hosts + '/shop', 'import', '--to', '/copy', file)
        equal(shop('get', '/shop/copy/cart'), 'apples')


def test_an_imported_subtree_keeps_the_subtree_acl_of_its_original_ancestor(
) -> None:
    with alone() as (server, people):
        root = people.root
        file = os.path.join(server.directory, 'export')
        root('subtree-acl', 'set', '/shop', SHOP_ACL)
        root('export', '/shop/cart', file)
        root('import', '--to', '/out', file)
        people.stranger('get', '/out', status=6)
        # These destinations are covered, even if the password has changed.
        root('subtree-acl', 'set', '/shop', 'digest:shop:new:cdrwa')
        says(root, 0, 'at /shop has changed since the export',
             'import', '--to', '/shop/again', file)
        root('import', '--to', '/out/again', file)
        equal(people.fences(), [('/out', False), ('/shop', False)])

        # An ancestor that the import creates gets its own subtree ACL back.
        root('subtree-acl', 'set', '/shop/cart', 'read')
        root('export', '/shop/cart', file)
        says(root, 2, 'only one', 'import', '--to', '/both', file)
        root('subtree-acl', 'set', '/out', 'digest:shop:new:cdrwa')
        says(root, 2, 'only one',
             'import', '--overwrite', '--to', '/out', file)
        root('deleteall', '/shop')
        for path in ('/out', '/shop', '/shop/cart'):
            root('subtree-acl', 'remove', path)
        root('import', file)
        equal(people.fences(), [('/shop', False), ('/shop/cart', False)])

        # The subtree ACL of /shop is above this chroot.
        root('subtree-acl', 'remove', '/shop/cart')
        jailed = Cli(server.hosts + '/shop/cart',
                     CORRAL_AUTH='digest:' + SUPER)
        jailed('export', '/', file)
        jailed('import', '--to', '/inside', file)
        root('import', '--to', '/outside', file)
        equal(people.fences(), [('/outside', False), ('/shop', False)])


def corrald(server: CorralServer, *words: str) -> str:
    return subprocess.run(
        [CORRALD, *words, os.path.join(server.directory, 'zoo.cfg')],
        check=True, stdout=subprocess.PIPE, text=True, timeout=60).stdout


def test_export_drops_subtree_acls_only_with_an_option() -> None:
    with alone() as (server, people):
        out = os.path.join(server.directory, 'out')
        people.root('subtree-acl', 'dry-run', '/tried', SHOP_ACL)
        server.stop()
        assert 'subtree ACL' not in corrald(server, '--export', out + '.dry')
        server.start()
        people.root('subtree-acl', 'set', '/shop', SHOP_ACL)
        server.stop()
        refusal = subprocess.run(
            [CORRALD, '--export', out, server.directory + '/zoo.cfg'],
            capture_output=True, text=True, timeout=60)
        equal((refusal.returncode, os.path.exists(out)), (1, False))
        assert re.search('\n  /shop\n.*--without-subtree-acls', refusal.stderr)
        text = corrald(server, '--export', out, '--without-subtree-acls')
        assert re.search('does not support subtree ACLs(?s:.*)\n'
                         '  /shop\n[A-Z]', text), text
        server.start()
        people.stranger('get', '/shop/cart', status=6)


def test_subtree_acls_are_not_enforced_on_zookeeper_or_after_an_import_from_it(
) -> None:
    """ZooKeeper enforces no subtree ACLs, whatever its tree contains."""
    apache_server.require()
    apache = apache_server.ApacheServer(
        properties=['zookeeper.' + SUPER_CONFIG.strip()])
    theirs = People(apache.hosts)
    data = os.path.join(apache.dir, 'data')
    with alone() as (server, people):
        people.root('subtree-acl', 'set', '/shop', SHOP_ACL)
        server.stop()
        corrald(server, '--export', data, '--without-subtree-acls')
        with apache:
            for words in ('list', 'set /other read'):
                says(theirs.root, 1, 'does not enforce',
                     'subtree-acl', *words.split())
            theirs.root('deleteall', '/zookeeper/fences')
            says(theirs.root, 1, 'does not support subtree ACLs because',
                 'subtree-acl', 'set', '/shop', 'read')
            theirs.root('create', '-p', '/up/down')
            for path in ('/shop', '/up/down'):
                theirs.root('quota', 'set', path, '-n', '5')
            says(theirs.root, 1, 'not support nested quotas',
                 'quota', 'set', '/shop/cart', '-n', '5')
            says(theirs.root, 1, 'not support nested quotas',
                 'quota', 'set', '/up', '-n', '5')
            # The check needs no READ permission on the quota's ancestors.
            theirs.root('create', '-p', '/blind/a/b')
            theirs.root('create', '-p', '/zookeeper/quota/blind/a/b')
            theirs.root('setacl', '/zookeeper/quota/blind', 'world:anyone:c')
            theirs.anybody('quota', 'set', '/blind/a/b', '-n', '5')
            with Web('--servers', theirs.hosts) as web:
                equal(web('PUT', '/v1/quota/shop/cart', '{}').status, 409)
                # Only a limits znode makes a descendant a nested quota.
                theirs.root('create', '-p', '/side/zookeeper_like')
                theirs.root('create', '-p', '/zookeeper/quota/side/empty')
                equal(web('PUT', '/v1/quota/side', '{}').status, 204)
                theirs.root('deleteall', '/zookeeper/quota/side')
                theirs.root('quota', 'set', '/side/zookeeper_like', '-n', '5')
                equal(web('PUT', '/v1/quota/side', '{}').status, 409)

            theirs.anybody('create', '-p', '/zookeeper/fences/%2Fshop', '',
                           'read')
            shutil.rmtree(server.data_dir)
            corrald(server, '--import', data)
        server.start()
        people.stranger('set', '/shop/cart', 'pears')
        says(people.root, 4, 'corral deleteall /zookeeper/fences',
             'subtree-acl', 'set', '/shop', SHOP_ACL)
        people.root('deleteall', '/zookeeper/fences')
        people.root('subtree-acl', 'set', '/shop', SHOP_ACL)
        people.stranger('get', '/shop/cart', status=6)


if __name__ == '__main__':
    named_tests.main(globals())
