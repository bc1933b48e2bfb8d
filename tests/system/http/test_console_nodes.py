#!/usr/bin/env python3
"""Tests how users find and select znodes in the console, on a wide screen and
on a phone: lists of children, search and path completion."""

import json
from typing import Iterator, List

from harness import named_tests
from harness.browser import Browser, console
from harness.checks import equal
from harness.corral_cli import Cli, Follower
from harness.corral_server import CorralServer
from harness.corral_web import Web
from selenium.webdriver.common.keys import Keys

server: CorralServer = named_tests.UNSET
web: Web = named_tests.UNSET
page: Browser = named_tests.UNSET


def script_fixture() -> Iterator[None]:
    global server, web, page
    with console('administrators=ip:127.0.0.1\n') as (server, web, page):
        yield


ROWS = '.child-list .rows .row'


def make(*paths: str) -> None:
    equal(web('POST', '/v1/multi', json.dumps(
        [{'op': 'create', 'path': path, 'data': path * i}
         for i, path in enumerate(paths)])).status, 200)


def names() -> List[str]:
    shown: List[str] = page.driver.execute_script(
        'return [...document.querySelectorAll("%s .name")]'
        '.map((name) => name.textContent)' % ROWS)
    return shown


def choose(*children: str) -> None:
    for name in children:
        page.click('[aria-label="Select %s"]' % name)


def test_the_root_shows_health_and_children() -> None:
    page.see('Healthy: the standalone server is available', '.node .summary')
    page.find(ROWS, 'zookeeper')


def test_the_root_page_explains_how_to_restore_a_backup() -> None:
    page.go('/')
    page.choose('Backup and restore')
    page.see('sudo corral restore FILE', 'dialog')
    page.click('dialog button', 'Close')


def test_children_can_be_sorted_filtered_and_selected() -> None:
    make('/list', *('/list/n%02d' % i for i in range(1, 16)))
    page.open_node('/list')
    page.find(ROWS, 'n01')
    equal(names()[:2], ['n01', 'n02'])
    page.click('.child-list .head button', 'Size')
    page.until(lambda: names()[:2] == ['n15', 'n14'], 'the greatest first')
    page.click('.child-list .head button', 'Size')
    page.until(lambda: names()[:2] == ['n01', 'n02'], 'the smallest first')
    page.type('.child-list input[type=search]', 'n1')
    page.until(lambda: names()[0] == 'n10', 'a filter')
    choose('n10', 'n12')
    page.click('.child-list .bar button', 'Delete')
    page.see(r'(?s)Delete 2 znodes\?.*/list/n10.*/list/n12', 'dialog')
    page.click('dialog button.primary')
    page.until(lambda: 'n10' not in names() and 'n12' not in names(),
               'their end')
    equal(web('GET', '/v1/node/list').json['stat']['children'], 13)
    page.see('Deleted 2 znodes under /list', '.deleted')
    page.click('.deleted button', 'Undo')
    page.until(lambda: web('GET', '/v1/node/list').json['stat']['children']
               == 15, 'all again')


def test_the_filter_can_search_more_than_10000_children() -> None:
    make('/wide', '/wide/needle')
    for batch in range(5):
        equal(web('POST', '/v1/multi', json.dumps(
            [{'op': 'create', 'path': '/wide/%d-%d' % (batch, i)}
             for i in range(2001)])).status, 200)
    page.open_node('/wide')
    page.find(ROWS, '0-0')
    page.type('.child-list input[type=search]', 'needle')
    page.see('the filter .* only the first 10,000 of 10,006', '.child-list')
    equal(names(), [])
    page.click('.child-list button', 'Load all')
    page.until(lambda: names() == ['needle'], 'the last child')
    assert 'only the first' not in page.text()
    page.go('/')
    equal(web('DELETE', '/v1/tree/wide').lines()[-1]['deleted'], 10007)


def test_selected_znodes_can_be_moved_and_exported() -> None:
    make('/from', '/from/a', '/from/a/b', '/from/c', '/from/stays', '/to')
    page.open_node('/from')
    choose('a', 'c')
    page.driver.execute_script('''URL.createObjectURL = (blob) => {
        blob.text().then((text) => { window.file = text; });
        return "#/from";
    };''')
    page.choose('Export', '.child-list')
    page.click('dialog button.primary')
    file: str = page.until(
        lambda: page.driver.execute_script('return window.file'), 'the file')
    page.choose('Move', '.child-list')
    page.type('dialog input[name=target]', '/to')
    page.click('dialog button.primary')
    page.see('^to$', '.node h1')
    cli = Cli(server.hosts)
    equal(cli('ls', '-R', '/from'), '/from\n/from/stays\n')
    equal(cli('ls', '-R', '/to'), '/to\n/to/a\n/to/a/b\n/to/c\n')
    cli('deleteall', '/from')
    cli('import', '-', stdin=file.encode())
    equal(cli('ls', '-R', '/from'), '/from\n/from/a\n/from/a/b\n/from/c\n')
    equal(cli('get', '/from/a/b'), '/from/a/b' * 2)


def test_the_search_box_completes_paths() -> None:
    make('/paths', '/paths/billing-api', '/paths/billing-web', '/paths/zoo')
    page.type('#search', '/paths/bil')
    page.find('.found button', '/paths/billing-web')
    assert 'zoo' not in page.text(page.find('.found'))
    page.press(Keys.TAB)
    page.until(lambda: page.find('#search').get_attribute('value') ==
               '/paths/billing-api', 'the first one')
    page.press(Keys.ENTER)
    page.see('^billing-api$', '.node h1')


def test_search_matches_znode_data() -> None:
    make('/search', '/search/needle')
    equal(web('PUT', '/v1/node/search', 'a Needle, a needle').status, 200)
    page.type('#search', 'needle')
    page.see('/search/needle\\s+Matches in data\\s+/search', '.found')
    page.press(Keys.ESCAPE)


def test_a_session_can_be_expanded_and_closed() -> None:
    session = web('POST', '/v1/session?timeout=4000').json
    token, name = session['session'], session['id']
    make('/held')
    equal(web('POST', '/v1/multi', json.dumps(
        [{'op': 'create', 'path': '/held/%d' % i, 'kind': 'ephemeral'}
         for i in range(1000)]), Corral_Session=token).status, 200)
    events = web.events('/v1/watch?path=/held', Corral_Session=token)
    next(events)
    page.go('sessions')
    page.type('.page input[type=search]', name)
    page.click('.sessions summary', '1,000 znodes')
    page.see('/held/100', '.sessions')
    page.click('.sessions button', 'Close…')
    page.see('deletes its 1,000 ephemeral znodes', 'dialog')
    page.click('dialog button.primary')
    page.see('Session closed')
    equal(page.find('.page input[type=search]').get_attribute('value'), '')
    page.type('.page input[type=search]', 'nobody')
    page.click('.page button', 'Show all')
    page.find('.sessions td')
    page.until(lambda: web('GET', '/v1/children/held').json['children'] == [],
               'the end of its nodes')
    events.close()
    page.go('/')


def test_a_lock_shows_its_holder_and_waiters() -> None:
    cli = Cli(server.hosts)
    anna = Follower(cli, 'lock', '/deploy', '--data', 'anna')
    assert anna.line().startswith('held')
    session = cli.json('contenders', '/deploy')[0]['session']
    bob = Follower(cli, 'lock', '/deploy', '--data', 'bob')
    page.open_node('/deploy')
    page.see(r'Holding\s+anna\s.*\s%s\s+127.0.0.1\s+Waiting\s+bob' % session,
             '.recipe')
    # A narrow column truncates a name before its sequence number.
    page.see('^0000000000$', ROWS + ':has([title$="000"]) .end')
    page.click(ROWS + ' a')
    page.see('ephemeral', '.node .badge')
    assert 'New' not in page.text(page.find('.node .actions'))
    page.open_node('/deploy')
    page.click('.recipe a', session)
    page.find('.sessions td', session)
    equal(len(page.driver.find_elements('css selector', '.sessions tbody tr')),
          1)
    page.open_node('/deploy')
    anna.end()
    page.see(r'Holding\s+bob\s', '.recipe')
    bob.end()
    page.go('/')


def test_sessions_can_be_filtered_by_partial_text() -> None:
    page.driver.execute_async_script('''const [done] = arguments;
        import("/text.js").then((module) => { window.text = module; done(); });
    ''')
    all_of_them = [
        ['10.0.0.1:50412', '0x100000a5c0001', 'digest:Anna'],
        ['10.0.0.14:2181', '0x100000a5c0002', 'sasl:web'],
        ['[fe80::14]:2181', '0x200000a5c0003', '']]
    for typed, found in (
            ('', [0, 1, 2]), ('10.0.0.1', [0]), ('10.0.0.14', [1]),
            ('10.0.0', [0, 1]), ('10.0.0.1:504', [0]), ('0.0.14', [1]),
            ('fe80::1', [2]), ('2181', [1, 2]), (' anna ', [0]), ('we', [1]),
            ('0x1', [0, 1]), ('A5C0003', [2]), ('berta', [])):
        equal((typed, page.driver.execute_script(
            '''const [all, typed] = arguments;
            return text.filterByText(all, typed, ([address]) => [address],
                ([, ...texts]) => texts).map((one) => all.indexOf(one));''',
            all_of_them, typed)), (typed, found))


def test_navigation_closes_a_dialog_and_keeps_its_text() -> None:
    make('/dialog')
    page.open_node('/dialog')
    page.click('#new')
    page.type('dialog textarea', 'typed')
    page.driver.back()
    page.until(lambda: not page.driver.execute_script(
        'return document.querySelector("dialog")'), 'its end')
    page.driver.forward()
    page.see('^dialog$', '.node h1')
    page.click('#new')
    equal(page.find('dialog textarea').get_attribute('value'), 'typed')
    page.click('dialog button', 'Cancel')


def test_concurrent_loads_do_not_duplicate_a_znode_in_the_tree() -> None:
    make('/revealed', '/revealed/a')
    # Both calls fetch the child, which the tree has not loaded yet.
    equal(page.driver.execute_async_script("""
        const done = arguments[0];
        import("/tree.js").then(async ({ Tree }) => {
            const tree = new Tree(() => { });
            await tree.show("/revealed/a");
            tree.find("/revealed").children = [];
            await Promise.all([tree.show("/revealed/a"),
                tree.show("/revealed/a")]);
            done(tree.find("/revealed").children.map(({ path }) => path));
        });"""), ['/revealed/a'])


def test_a_tap_opens_a_znode_on_a_narrow_screen() -> None:
    make('/phone', '/phone/a', '/phone/a/b')
    # This is the narrowest window that a desktop browser allows.
    page.driver.set_window_size(500, 800)
    page.go('/')
    page.driver.refresh()
    page.click(ROWS + ' a', 'phone')
    page.click(ROWS + ' a', 'a')
    page.find(ROWS, 'b')
    page.click('.trail .back')
    page.click('.tree .row', 'phone')
    page.see('^phone$', '.node h1')
    page.find(ROWS, 'a')


def test_the_browser_logs_no_errors() -> None:
    equal(page.complaints(), [])


if __name__ == '__main__':
    named_tests.main(globals())
