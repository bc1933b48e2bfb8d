#!/usr/bin/env python3
"""Tests that an edit in the console does what it says, and that the ACL tab,
the Quota tab and the Usage page report the right causes and figures."""

import json
from typing import Any, Iterator

from harness import named_tests
from harness.browser import Browser, console
from harness.certificates import jaas_file
from harness.checks import equal
from harness.corral_cli import Cli
from harness.corral_server import CorralServer
from harness.corral_web import Web
from harness.fenced import SUPER, SUPER_CONFIG, basic, hashed
from selenium.webdriver.common.keys import Keys

ALICE = 'alice:secret'
# Puts a text on the clipboard when the user next copies something.
REPLACE_COPY = """const text = arguments[0];
document.addEventListener("copy", (event) => {
    event.clipboardData.setData("text/plain", text);
    event.preventDefault();
}, { once: true });"""

server: CorralServer = named_tests.UNSET
web: Web = named_tests.UNSET
page: Browser = named_tests.UNSET
root: Cli = named_tests.UNSET


def case_fixture() -> Iterator[None]:
    global server, web, page, root
    config = 'java.security.auth.login.config=%s\n' % jaas_file('bobs')
    with console(SUPER_CONFIG + config) as (server, web, page):
        root = Cli(server.hosts, CORRAL_AUTH='digest:' + SUPER)
        yield


def read(route: str) -> Any:
    return web('GET', '/v1/' + route, **basic(SUPER))


def enter_acl_entry(scheme: str, name: str) -> None:
    page.type('.access [name=scheme]', scheme)
    page.type('.access [name=id]', name)
    page.click('.access button', 'Save')


def test_the_acl_tab_hashes_a_password_and_confirms_a_lockout() -> None:
    root('create', '/app')
    page.log_in(ALICE)
    page.go('/app?tab=acl')
    enter_acl_entry('digest', 'alice:typo')
    page.see('Remove your own access', 'dialog')
    page.click('dialog button', 'Cancel')
    equal(read('acl/app').json['acl'][0]['id'], 'anyone')
    enter_acl_entry('digest', ALICE)
    page.find('.access input[value="%s"]' % hashed(ALICE))
    equal(read('acl/app').json['acl'][0]['id'], hashed(ALICE))
    enter_acl_entry('digest', 'bob:his')
    page.click('dialog button', 'Save anyway')
    page.see('You do not have permission', '.node')
    equal(read('acl/app').json['acl'][0]['id'], hashed('bob:his'))


def test_errors_in_the_acl_tab_name_the_path() -> None:
    root('create', '/app')
    page.log_in(SUPER)
    page.go('/app?tab=acl')
    enter_acl_entry('nonsense', 'x')
    page.find('.toast', 'Cannot save the ACL of /app: invalid ACL')
    root('setacl', '/app', 'world:anyone:r')
    page.find('.access .notice', 'Another client changed')
    enter_acl_entry('ip', '10.0.0.1')
    page.find('.toast', 'ACL of /app: another client changed the ACL')
    root('delete', '/app')
    page.see('does not exist', '.node')
    page.click('.access button', 'Save')
    page.find('.toast', 'ACL of /app: the znode has been deleted')


def test_a_sasl_user_can_make_a_znode_private() -> None:
    root('create', '/app', 'private')
    page.click('#login')
    page.type('dialog [name=user]', 'bob')
    page.type('dialog [name=password]', 'bobs')
    page.click('dialog option', 'SASL')
    page.click('dialog button.primary')
    page.see('^bob$', '#login')
    page.go('/app?tab=acl')
    enter_acl_entry('sasl', 'bob')
    page.find('.toast', 'ACL saved')
    page.click('#side-data')
    page.see('private', '.data pre')
    page.click('#login')
    page.see('You do not have permission', '.node')


def test_saving_a_quota_keeps_the_limits_that_others_have_set() -> None:
    root('create', '/shop')
    root('quota', 'set', '/shop', '-n', '7')
    page.log_in(SUPER)
    page.go('/shop?tab=quota')
    page.type('.quota [name=hard_bytes]', '500')
    page.type('.quota [name=count]', Keys.DELETE)
    root('quota', 'set', '/shop', '-N', '10')
    page.click('.quota button', 'Save')
    page.find('.quota [name=hard_count][value="10"]')
    equal(read('quota/shop').json,
          {'path': '/shop', 'hard_count': 10, 'hard_bytes': 500,
           'used_count': 1, 'used_bytes': 0})


def test_the_error_and_the_quota_tab_name_the_covering_quota() -> None:
    root('create', '-p', '/shop/orders')
    root('quota', 'set', '/shop', '-N', '2')
    page.go('/shop/orders?tab=quota')
    page.see(r'The quota of /shop also applies(?s:.*)Znodes 2 of 2', '.quota')
    page.click('#new')
    page.type('dialog [name=name]', 'one')
    page.click('dialog button.primary')
    page.see('/shop/orders/one would exceed the quota of /shop, which allows '
             '2 znodes', 'dialog')


def test_a_canceled_conflict_is_reported_again() -> None:
    root('create', '/app', 'before')
    page.open_node('/app')
    page.click('#edit')
    page.type('.data textarea', 'mine')
    root('set', '/app', 'theirs')
    for _ in range(2):
        page.click('#save')
        page.see('theirs', 'dialog .old')
        page.click('dialog button', 'Cancel')
        equal(read('node/app?raw').body, b'theirs')


def test_the_new_dialog_keeps_pasted_line_endings() -> None:
    page.click('#new')
    page.type('dialog textarea', 'x')
    page.driver.execute_script(REPLACE_COPY, 'a\r\nb\nc\r\n')
    page.press(Keys.CONTROL, 'a', 'c', 'v')
    page.click('dialog button', 'Cancel')  # The dialog keeps its text.
    page.click('#new')
    page.find('dialog textarea').send_keys('d', Keys.ENTER)
    page.type('dialog [name=name]', 'pasted')
    page.click('dialog button.primary')
    page.see('^pasted$', '.node h1')
    equal(read('node/pasted?raw').body, b'a\r\nb\nc\r\nd\r\n')


def test_deleting_a_selection_spares_the_rows_that_are_hidden() -> None:
    names = ['keep%d' % i for i in range(10)] + ['old0', 'old1']
    web('POST', '/v1/multi', json.dumps(
        [{'op': 'create', 'path': path}
         for path in ['/list'] + ['/list/' + name for name in names]]))
    page.open_node('/list')
    page.find('.child-list .row', 'keep0')
    page.click('[aria-label="Select all"]')
    page.type('.child-list input[type=search]', 'old')
    page.see('2 selected', '.child-list')
    page.click('.child-list .bar button', 'Delete')
    page.see(r'Delete 2 znodes\?', 'dialog')
    page.click('dialog button.primary')
    page.find('.tabs', 'Children 10')
    equal(read('children/list').json['children'], names[:10])
    # The filter stays visible, although the list is now too short to need it.
    page.see('No children match', '.child-list')
    page.type('.child-list input[type=search]', Keys.DELETE)
    page.find('.child-list .row', 'keep0')


def test_usage_lists_an_identity_that_has_disconnected() -> None:
    root('create', '/app')
    with Web('--servers', server.hosts) as client:
        for _ in range(200):  # The server samples some of these requests.
            client('GET', '/v1/node/app', **basic('batch:job'))
        equal(client.stop(), 0)
    page.log_in(SUPER)
    page.go('usage=%2Fapp')
    page.click('.identities th button', 'Reads/s')
    page.find('#sort-identities-reads[aria-sort]')
    page.see(r'Data\s+Reads/s\s+Writes/s\s+Connections\s+Watches\s+'
             r'digest:batch\s+0\s+0 B\s+(?!0\s)[\d.]+\s+0\s+0\s+0',
             '.identities')


def test_the_console_stays_inside_a_chroot() -> None:
    root('create', '-p', '/app/config', 'inside')
    root('create', '/outside')
    with Web('--servers', server.hosts + '/app') as inside:
        page.driver.get(inside.url)
        page.click('.tree .row', 'config')
        page.see('inside', '.data pre')
        assert 'outside' not in page.text()
        root('set', '/app/config', 'changed')
        page.see('changed', '.data pre')
        page.click('#new')
        page.type('dialog [name=name]', 'child')
        page.type('dialog textarea', 'new')
        page.click('dialog button.primary')
        page.see('^child$', '.node h1')
        equal(read('node/app/config/child?raw').body, b'new')
        page.click('#side-quota')
        page.see('not available because .* chroot', '.quota')
        page.choose('Delete')
        page.click('dialog button.primary')
        page.see('^config$', '.node h1')
        equal(read('node/app/config/child').status, 404)
        page.driver.get('about:blank')


if __name__ == '__main__':
    named_tests.main(globals())
