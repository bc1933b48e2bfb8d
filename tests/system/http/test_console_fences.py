#!/usr/bin/env python3
"""Tests subtree ACLs in the console. The superuser creates one in dry-run
mode, and then enforces, edits and removes it. Other users are told that they
lack permission."""

import json
import tempfile
from typing import Any, Dict, Iterator, List
from urllib.parse import quote

from harness import named_tests
from harness.browser import Browser, console
from harness.checks import equal
from harness.corral_cli import Cli
from harness.corral_server import CorralServer
from harness.corral_web import Web
from harness.fenced import SHOP, SHOP_ACL, SUPER, SUPER_CONFIG, basic, hashed

ODD = '<img src=x onerror=alert(1)>'

server: CorralServer = named_tests.UNSET
web: Web = named_tests.UNSET
page: Browser = named_tests.UNSET
root: Cli = named_tests.UNSET


def case_fixture() -> Iterator[None]:
    global server, web, page, root
    with console(SUPER_CONFIG) as (server, web, page):
        root = Cli(server.hosts, CORRAL_AUTH='digest:' + SUPER)
        root('create', '-p', '/shop/cart', 'apples')
        yield


def log_in(login: str) -> None:
    page.log_in(login, '.login-hint button')


def log_out() -> None:
    page.click('#login')
    page.see('Log in', '#login')


def status_for(login: str) -> int:
    return web('GET', '/v1/node/shop/cart', **basic(login)).status


def test_the_superuser_enforces_a_subtree_acl_after_a_dry_run() -> None:
    page.click('.pages a', 'Subtree ACLs')
    page.see('Only a superuser can.*operator.auth')
    log_in(SUPER)
    page.see('No subtree ACLs are set')
    page.click('.page button', 'New subtree ACL')
    page.type('dialog input[name=path]', '/shop')
    page.type('dialog input[name=id]', 'shop')
    page.click('dialog button.primary')
    page.see('USER:PASSWORD', 'dialog .error')
    page.type('dialog input[name=id]', SHOP)
    page.click('dialog button.primary')
    page.see(r'/shop\s+Dry run', 'table.fences')
    equal(status_for(ODD + ':x'), 200)
    page.find('table.fences a', 'digest:' + ODD)
    page.click('table.fences button', 'Enforce')
    page.see('would have denied 1 request', 'dialog')
    page.click('dialog button.primary')
    page.see(r'/shop\s+Enforced', 'table.fences')
    equal((status_for(SHOP), status_for('shop:wrong')), (200, 403))
    page.go('/shop/cart')
    page.find('.node .badge', 'subtree ACL on /shop')
    page.go('/')
    page.see('^/$', '.node h1')
    assert 'subtree ACL on' not in page.text(page.find('.node header'))


def act(verb: str, path: str, target: str) -> None:
    page.open_node(path)
    page.choose(verb)
    page.type('dialog input[name=target]', target)
    page.click('dialog button.primary')


def fenced_paths() -> List[str]:
    return [fence['path'] for fence in root.json('subtree-acl', 'list')]


def test_moves_and_imports_keep_znodes_private() -> None:
    root('subtree-acl', 'set', '/shop', SHOP_ACL)
    root('subtree-acl', 'dry-run', '/shop/cart', 'read')
    root('create', '/taken')
    page.log_in(SHOP)
    act('Move', '/shop', '/moved')
    page.see('superuser.*no znodes were moved', 'dialog .error')
    page.click('dialog button', 'Cancel')
    root('get', '/moved', status=3)
    act('Copy', '/shop/cart', '/public')
    page.see('superuser.*no znodes were copied', 'dialog .error')
    page.click('dialog button', 'Cancel')
    root('create', '/public', 'apples')
    for source, target in ('/public', '/shop/in'), ('/shop/in', '/shop/copy'):
        act('Move', source, target)
        page.see('^%s$' % target.rpartition('/')[2], '.node h1')

    log_out()
    page.log_in(SUPER)
    act('Move', '/shop', '/taken')
    page.see('/taken already exists', 'dialog .error')
    page.type('dialog input[name=target]', '/moved')
    page.click('dialog button.primary')
    page.see('^moved$', '.node h1')
    # Only the second of these destinations is outside the subtree ACL.
    for source, target in (('/moved/copy', '/moved/in'),
                           ('/moved/in', '/out')):
        act('Move', source, target)
        page.see('^%s$' % target.rpartition('/')[2], '.node h1')
    with tempfile.NamedTemporaryFile(suffix='.jsonl') as file:
        root('export', '/out', file.name)
        page.open_node('/taken')
        page.choose('Import')
        page.find('dialog input[type=file]').send_keys(file.name)
        page.click('dialog button.primary')
        page.see('^out$', '.node h1')
    equal(fenced_paths(), ['/moved', '/moved/cart', '/out', '/shop',
                           '/shop/cart', '/taken/out'])
    for path in ('/moved/cart', '/out', '/taken/out'):
        equal(web('GET', '/v1/node' + path).status, 403)
        equal(web('GET', '/v1/node' + path, **basic(SHOP)).status, 200)


def import_lines(*lines: Dict[str, Any]) -> None:
    with tempfile.NamedTemporaryFile('w', suffix='.jsonl') as file:
        file.write('\n'.join(map(json.dumps, lines)))
        file.flush()
        page.open_node('/shop')
        page.choose('Import')
        page.find('dialog input[type=file]').send_keys(file.name)
        page.click('dialog button.primary')
        page.find('dialog .error:not(:empty), .toast.error')


def test_failed_and_unprivileged_imports_set_no_subtree_acls() -> None:
    root('subtree-acl', 'set', '/other', SHOP_ACL)
    root('quota', 'set', '/shop', '-B', '10')
    page.log_in(SUPER)
    import_lines({'fence': '/new', 'acl': 'read'},
                 {'path': '/new', 'data': 'more than the quota'})
    page.see('(?i)quota.*: /shop/new; no znodes were imported',
             'dialog .error')
    page.click('dialog button', 'Cancel')
    equal(fenced_paths(), ['/other'])
    log_out()
    import_lines({'fence': '/new', 'acl': 'read', 'trial': True},
                 {'path': '/new', 'data': ''})
    page.see('^new$', '.node h1')
    equal(fenced_paths(), ['/other'])


def test_a_tenant_can_import_only_within_the_exported_subtree_acl() -> None:
    root('subtree-acl', 'set', '/shop', SHOP_ACL)
    page.log_in(SHOP)
    # The first subtree ACL is elsewhere, and the second does not exist.
    root('create', '/other')
    root('subtree-acl', 'set', '/other', SHOP_ACL)
    for fence, path in ('/other', '/other/new'), ('/', '/new'):
        import_lines({'fence': fence, 'acl': 'read'},
                     {'path': path, 'data': ''})
        page.see('subtree ACL.*no znodes were imported', 'dialog .error')
        page.click('dialog button', 'Cancel')
    import_lines({'fence': '/other'}, {'path': '/other/new', 'data': ''})
    page.see('exporting user could not read', 'dialog .error')
    page.click('dialog button', 'Cancel')
    # The second subtree ACL belonged to the chroot of the export.
    root('subtree-acl', 'set', '/', 'open')
    import_lines({'fence': '/', 'acl': 'open'}, {'fence': '/', 'acl': 'read'},
                 {'path': '/new', 'data': ''})
    page.see('subtree ACL.*no znodes were imported', 'dialog .error')
    page.click('dialog button', 'Cancel')
    root('subtree-acl', 'remove', '/')
    import_lines({'fence': '/shop', 'acl': 'read'},
                 {'path': '/shop/new', 'data': ''})
    page.see('^new$', '.node h1')


def test_other_users_see_a_permission_error() -> None:
    root('subtree-acl', 'set', '/shop', SHOP_ACL)
    for path in ('/shop', '/shop/cart', '/shop/nothing', '/zookeeper/fences'):
        page.go(path)
        page.see(path.rpartition('/')[2], '.trail')
        page.see('You do not have permission to read', '.node')
    page.go('/shop/cart')
    root('create', '/new')
    page.find('.tree .row', 'new')  # The page still receives changes.
    equal(page.driver.find_elements('css selector', '.toast.error'), [])
    log_in(SHOP)
    page.see('apples', 'pre')
    page.find('.tree .row', 'cart')
    root('subtree-acl', 'set', '/shop/cart', 'digest:ann:hers:r')
    page.click('.tree .row', 'new')
    page.see('^new$', '.node h1')
    page.go('/shop/cart')
    page.see('You do not have permission to read', '.node')
    root('subtree-acl', 'remove', '/shop/cart')
    log_out()


def test_a_user_can_log_in_despite_a_subtree_acl_at_the_root() -> None:
    root('subtree-acl', 'set', '/shop', SHOP_ACL)
    page.go('/shop/cart')
    root('subtree-acl', 'set', '/', SHOP_ACL)
    page.driver.refresh()
    page.see('You do not have permission to read', '.node')
    log_in(SHOP)
    page.see('apples', 'pre')
    log_out()
    root('subtree-acl', 'remove', '/')


def test_a_subtree_acl_can_be_edited_and_removed() -> None:
    root('subtree-acl', 'set', '/shop', SHOP_ACL)
    page.go('fences')
    log_in(SUPER)
    page.click('table.fences button', 'Edit')
    page.click('dialog button', 'Add')
    page.type('dialog tr:nth-child(2) input[name=id]', 'ann:hers')
    page.click('dialog button.primary')
    page.see(r'User shop\s+All permissions\s+User ann\s+Read\s',
             'table.fences')
    equal((status_for(SHOP), status_for('ann:hers'), status_for('a:b')),
          (200, 200, 403))
    page.click('table.fences button', 'Remove')
    page.click('dialog button.primary')
    page.see('No subtree ACLs are set')
    equal(status_for('a:b'), 200)
    web('PUT', '/v1/fences/' + quote(ODD), '"read"', **basic(SUPER))
    page.find('table.fences th', ODD)


def test_password_hashes_are_hidden() -> None:
    root('subtree-acl', 'set', '/shop',
         SHOP_ACL + ',ip:10.0.0.0/8:rw,digest:%s:secret:c' % ODD)
    page.go('fences')
    log_in(SUPER)
    page.see(r'Network 10.0.0.0/8\s+Read, Write', 'table.fences')
    page.find('table.fences .entry', 'User %s Create' % ODD)
    page.click('table.fences button', 'Edit')
    page.find('dialog .user', 'shop')
    assert hashed(SHOP).partition(':')[2] not in page.driver.page_source
    page.click('dialog .user button', 'Change password')
    page.press('new')
    page.click('dialog button.primary')
    page.see('Saved', '.toast')
    equal((status_for('shop:new'), status_for(SHOP)), (200, 403))


def test_a_misspelled_path_and_an_empty_password_are_reported() -> None:
    page.go('fences')
    log_in(SUPER)
    page.click('.page button', 'New subtree ACL')
    page.type('dialog input[name=path]', '/shpo')
    page.type('dialog input[name=id]', 'shop:')
    page.click('dialog button.primary')
    page.see('password must not be empty', 'dialog .error')
    page.type('dialog input[name=id]', SHOP)
    page.click('dialog button.primary')
    page.see('/shpo does not exist', '.toast.error')


def test_the_browser_logs_no_errors() -> None:
    equal(page.complaints(), [])


if __name__ == '__main__':
    named_tests.main(globals())
