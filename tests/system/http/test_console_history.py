#!/usr/bin/env python3
"""Tests the history in the console: the timeline of a znode, the list of
deleted znodes, undo and restore, and the messages that appear when the history
cannot answer a query."""

import json
import tempfile
from typing import Iterator, List

from selenium.webdriver.common.keys import Keys

from harness import named_tests
from harness.browser import Browser, console
from harness.checks import equal
from harness.corral_cli import CONFIG, Cli
from harness.corral_server import CorralServer
from harness.corral_web import Web
from harness.fenced import SUPER, SUPER_CONFIG, basic, hashed
from harness.history_faults import blocked_history

ODD = '<img src=x onerror=alert(1)>'

server: CorralServer = named_tests.UNSET
web: Web = named_tests.UNSET
page: Browser = named_tests.UNSET
root: Cli = named_tests.UNSET
anna: Cli = named_tests.UNSET


def case_fixture() -> Iterator[None]:
    global server, web, page, root, anna
    with console(SUPER_CONFIG) as (server, web, page):
        root = Cli(server.hosts, CORRAL_AUTH='digest:' + SUPER)
        anna = Cli(server.hosts, CORRAL_AUTH='digest:anna:hers')
        yield


def show_history(path: str) -> None:
    page.open_node(path)
    page.click('.tabs button', 'History')


def texts(selector: str) -> List[str]:
    return [page.text(one)
            for one in page.driver.find_elements('css selector', selector)]


def data(path: str) -> bytes:
    return web('GET', '/v1/node%s?raw' % path).body


def show_changed_config() -> None:
    anna('create', '/config', 'host=a\nport=1\n')
    anna('set', '/config', 'host=a\nport=2\n')
    anna('setacl', '/config', 'world:anyone:cdrw')
    show_history('/config')


def test_the_timeline_shows_diffs_and_authors() -> None:
    show_changed_config()
    page.see('The previous data is withheld', '.is-set')
    page.see('The data is withheld', '.is-created')
    page.see(r'- world:anyone:cdrwa↵\s+\+ world:anyone:cdrw↵', '.is-acl-set')
    assert 'anna' not in page.text() and 'port=1' not in page.text()
    page.see('Only administrators can see who made each change')
    page.log_in(SUPER, '.login-hint button')
    page.see('by digest:anna from 127.0.0.1', '.is-set')
    page.see(r'- port=1↵\s+\+ port=2↵', '.is-set')
    page.see(r'\+ host=a', '.is-created')


def test_a_login_link_logs_in_and_leaves_the_address_bar() -> None:
    show_changed_config()
    page.go('login=' + SUPER)
    page.see('super', 'header')
    assert 'login' not in page.driver.current_url
    page.driver.get('about:blank')
    page.driver.get(web.url.rstrip('/') + '/#login=' + SUPER)
    page.see('super', 'header')
    assert 'login' not in page.driver.current_url


def test_a_link_cannot_choose_the_users_identity() -> None:
    """The link's author could read the znodes that the user restricts to the
    current identity with the auth scheme."""
    page.log_in('anna:hers')
    for login in 'stranger:known', 'super:known':
        page.driver.get('about:blank')
        page.driver.get(web.url.rstrip('/') + '/#login=' + login)
        page.see('anna|stranger|super', '#login')
        assert 'anna' in page.text(page.find('#login'))
        page.see('The login link was ignored')
        assert 'known' not in page.driver.current_url


def test_a_restore_applies_only_the_plan_that_was_reviewed() -> None:
    show_changed_config()
    page.log_in(SUPER)
    page.see('by digest:anna', '.is-set')
    page.click('.is-created button', 'Restore')
    page.see(r'- port=2↵\s+\+ port=1↵', 'dialog')
    anna('set', '/config', 'host=a\nport=3\n')
    page.click('dialog button.primary')
    page.see('another client modified these znodes', 'dialog .error')
    page.see(r'- port=3↵\s+\+ port=1↵', 'dialog')
    equal(data('/config'), b'host=a\nport=3\n')
    page.click('dialog button.primary')
    page.see('by digest:super', '.timeline li:first-child')
    equal(data('/config'), b'host=a\nport=1\n')


def test_a_new_transaction_appears_after_a_refresh_and_can_be_undone() -> None:
    page.log_in(SUPER)
    anna('create', '/config', 'host=a\nport=1\n')
    show_history('/config')
    page.find('.is-created')
    anna('multi', stdin=b'set /config typo\ncreate /stray\n')
    page.click('.timeline .notice button', 'Refresh')
    page.see('typo', '.timeline li:first-child')
    page.click('.timeline li:first-child button', 'Undo')
    page.see('update 1 znode, delete 1 znode', 'dialog')
    page.click('dialog button.primary')
    page.see('- typo', '.timeline li:first-child')
    equal((data('/config'), web('GET', '/v1/node/stray').status),
          (b'host=a\nport=1\n', 404))


def test_a_partly_applied_plan_is_reported() -> None:
    page.log_in(SUPER)
    for path in ('/pair/a', '/pair/b'):
        web('POST', '/v1/node%s?parents' % path, 'x' * 600000)
    anna('multi', stdin=b'set /pair/a typo\nset /pair/b typo\n')
    show_history('/pair/a')
    page.click('.timeline li:first-child button', 'Undo')
    page.see('update 2 znodes', 'dialog')
    anna('set', '/pair/b', 'newer')
    page.click('dialog button.primary')
    page.see('stopped after applying changes.*1 of 2 transactions',
             'dialog .error')
    equal((len(data('/pair/a')), data('/pair/b')), (600000, b'newer'))


def test_the_timeline_includes_descendants_and_loads_older_pages() -> None:
    page.log_in(SUPER)
    web('POST', '/v1/node/long/child?parents', 'v0')
    for i in range(1, 25):
        web('PUT', '/v1/node/long/child', 'v%d' % i)
    show_history('/long')
    page.click('.timeline input[type=checkbox]')
    page.see(r'/long/child(?s:.*)- v4\s+\+ v5', '.timeline li:nth-child(20)')
    page.click('.timeline button', 'Load older changes')
    page.find('.timeline li:nth-child(26).is-created')


def test_a_deleted_subtree_can_be_found_and_restored() -> None:
    page.log_in(SUPER)
    root('create', '/stray')
    root('delete', '/stray')
    for path in ('/shop/' + ODD, '/shop/cart/apples', '/shop/old'):
        anna('create', '-p', path, ODD)
    root('delete', '/shop/old')
    before = anna('export', '/shop').count('\n')
    anna('create', '-e', '/passing')
    Cli(server.hosts, CORRAL_AUTH='digest:%s:x' % ODD)('deleteall', '/shop')
    page.click('.pages a', 'Deleted')
    page.see(r'/shop\s+and 3 descendants', '.deletions tbody tr')
    page.find('.deletions tbody tr b', ODD)
    equal(texts('.deletions .path'), ['/shop', '/shop/old', '/stray'])
    page.click('.filters input[name=ephemeral]')
    page.see('/passing(?s:.*)the end of session', '.deletions')
    page.type('.filters input[name=user]', 'super' + Keys.ENTER)
    page.until(lambda: texts('.deletions .path') == ['/shop/old', '/stray'],
               'the deletions of one user')
    page.go('/shop')
    page.see('This znode does not exist')
    page.click('.is-deleted button', 'Restore')
    page.see('create 4 znodes', 'dialog')
    page.click('dialog summary', ODD)
    page.find('dialog .difference', ODD)
    page.click('dialog button.primary')
    page.see('^shop$', '.node h1')
    equal(anna('export', '/shop').count('\n'), before)
    equal(data('/shop/cart/apples'), ODD.encode())
    page.go('deleted=%2Fshop')
    page.type('.filters input[name=user]', ' ' + Keys.ENTER)
    page.click('.deletions button', 'Restore')
    page.see('create 1 znode', 'dialog')
    page.type('dialog input', 'soon' + Keys.ENTER)
    page.see('parameter at: expected a point in time', 'dialog .error')
    page.click('dialog button', 'Cancel')
    page.click('.deletions button', 'Restore')
    page.see('create 1 znode', 'dialog')
    page.click('dialog button.primary')
    page.see('^old$', '.node h1')


def dialog_contains(text: str) -> bool:
    """Searches the whole text, which page.see() would truncate."""
    return bool(page.driver.execute_script(
        'return document.querySelector("dialog").textContent'
        '.includes(arguments[0])', text))


def test_a_preview_reports_and_can_show_the_changes_that_it_hides() -> None:
    page.log_in(SUPER)
    many = ''.join('%%s line %d\n' % i for i in range(3000))
    for path, value in (('/lines', many + 'last %s'),
                        ('/line', '%s' + 'x' * 1000 + 'last %s')):
        anna('create', path, value.replace('%s', 'old'))
        anna('set', path, value.replace('%s', 'new'))
        show_history(path)
        page.click('.is-set button', 'Undo')
        page.see(r'omits or shortens (5,501|2) changed lines', 'dialog')
        assert not dialog_contains('last old')
        page.click('dialog button', 'Show all changes')
        assert dialog_contains('last old') and not dialog_contains('omits')
        page.click('dialog button', 'Cancel')


def test_a_large_deletion_can_be_counted_and_previewed_in_full() -> None:
    page.log_in(SUPER)
    equal(web('POST', '/v1/multi', json.dumps(
        [{'op': 'create', 'path': '/big'}] +
        [{'op': 'create', 'path': '/big/%04d' % i} for i in range(2100)]
    )).status, 200)
    anna('deleteall', '/big')
    page.click('.pages a', 'Deleted')
    page.see(r'/big\s+and at least 1,999 descendants', '.deletions')
    page.click('.page button', 'Load older deletions')
    page.see(r'/big\s+and 2,100 descendants', '.deletions')
    page.click('.deletions button', 'Restore')
    page.see('and 1,901 more', 'dialog')
    assert not dialog_contains('/big/2099')
    page.click('dialog button', 'Show all')
    assert dialog_contains('/big/2099')
    page.click('dialog button', 'Cancel')


def test_redacted_values_are_not_shown() -> None:
    page.log_in(SUPER)
    anna('create', '/token', 'hunter2')
    anna('set', '/token', 'harmless')
    equal(web('POST', '/v1/forget/token', **basic(SUPER)).status, 200)
    show_history('/token')
    page.see('was redacted', '.is-created')
    page.see(r'previous data was redacted(?s:.*)\+ harmless', '.is-set')
    assert 'hunter2' not in page.text()
    equal(texts('.is-created button'), ['Undo…'])


def test_the_timeline_shows_a_restore() -> None:
    anna('create', '/config', 'typo',
         'world:anyone:cdrwa,digest:%s:r' % hashed('anna:hers'))
    page.log_in('anna:hers')
    with tempfile.TemporaryDirectory(prefix='history-') as directory:
        root('backup', directory + '/backup')
        root('restore', '--yes', directory + '/backup')
    server.wait_serving()
    anna('set', '/config', 'restored')
    page.driver.refresh()
    show_history('/config')
    page.see(r'restored(?s:.*)restored from a backup(?s:.*)typo', '.timeline')
    page.go('deleted')
    page.see('restored from a backup', '.deletions')


def test_a_page_shows_an_indexing_notice_until_its_result_arrives() -> None:
    anna('create', '/config', 'value')
    anna('delete', '/config')
    with blocked_history(server, '/config'):
        page.go('deleted')
        page.see('Waiting for the server: .*indexing', '.page')
        page.go('/config')
        page.see('Waiting for the server: .*indexing', '.timeline')
    page.find('.is-deleted')
    page.go('deleted')
    page.see('/config', '.deletions')


def test_the_console_explains_that_history_is_disabled() -> None:
    with CorralServer(CONFIG + 'historyBytes=0\n') as bare, \
            Web('--servers', bare.hosts) as other:
        other('POST', '/v1/node/a')
        equal(page.complaints(), [])
        page.driver.get(other.url)
        show_history('/a')
        page.see('History is not available.*\n.*historyBytes', '.timeline')
        page.go('/b')
        page.see('History is not available(?s:.*)backup export BACKUP /b',
                 '.node')
        page.go('deleted')
        page.see('History is not available', '.page')
        equal(page.complaints(), [])


if __name__ == '__main__':
    named_tests.main(globals())
