#!/usr/bin/env python3
"""Tests the console's URLs and window titles, padlocks, JSON diffs and Usage
page."""

import json
from typing import Iterator
from urllib.parse import quote

from harness import apache_server, named_tests
from harness.browser import Browser, console
from harness.checks import equal
from harness.corral_cli import Cli
from harness.corral_web import Web
from harness.fenced import SHOP, SHOP_ACL, SUPER, SUPER_CONFIG, basic

MARKUP = '<img src=x onerror=alert(1)>'
# Records the page's requests, and holds those whose URL matches a pattern
# until release() is called. release(true) makes them fail.
INTERCEPT = """
const send = fetch, pattern = new RegExp(arguments[0]), held = [];
window.requests = [];
window.release = (fail) => held.splice(0).forEach((resume) => resume(fail));
window.fetch = async (url, options) => {
    requests.push({ url, signal: options.signal });
    if (pattern.test(url) && await new Promise((done) => held.push(done))) {
        throw new TypeError("Failed to fetch");
    }
    return send(url, options);
};"""

web: Web = named_tests.UNSET
page: Browser = named_tests.UNSET
root: Cli = named_tests.UNSET


def case_fixture() -> Iterator[None]:
    global web, page, root
    with console(SUPER_CONFIG) as (server, web, page):
        root = Cli(server.hosts, CORRAL_AUTH='digest:' + SUPER)
        yield
        equal(count('img'), 0)


def count(selector: str) -> int:
    return len(page.driver.find_elements('css selector', selector))


def expect_location(fragment: str, title: str, tab: str = '') -> None:
    page.until(lambda: page.driver.current_url.endswith('#' + fragment) and
               page.driver.title == title + ' – Corral', title)
    if tab:
        page.find('.tabs [aria-selected=true]', tab)


def test_the_url_selects_the_tab() -> None:
    root('create', '/a', 'one')
    root('create', '/b?tab=acl', 'two')
    page.open_node('/a')
    page.click('#side-history')
    expect_location('/a?tab=history', '/a – History', 'History')
    page.driver.back()
    expect_location('/a', '/a', 'Data')
    page.driver.forward()
    page.driver.refresh()
    expect_location('/a?tab=history', '/a – History', 'History')
    page.click('.tree .row', 'b?tab=acl')
    expect_location('/b%3Ftab%3Dacl?tab=history', '/b?tab=acl – History',
                    'History')
    page.go('/a?tab=acl')
    expect_location('/a?tab=acl', '/a – ACL', 'ACL')
    page.go('/a?tab=constructor')
    expect_location('/a?tab=acl', '/a – ACL', 'ACL')


def test_every_page_has_a_title() -> None:
    for fragment, title in (
            ('deleted', 'Deleted znodes'), ('ensemble', 'Ensemble'),
            ('sessions', 'Sessions'), ('fences', 'Subtree ACLs'),
            ('usage', 'Usage'), ('usage=%2Fzookeeper', 'Usage – /zookeeper'),
            ('/', '/')):
        page.go(fragment)
        expect_location(fragment, title)


def test_a_click_expands_a_znode_whose_children_are_new() -> None:
    root('create', '/app')
    page.driver.refresh()
    page.find('.tree .row', 'app')
    root('create', '/app/new')
    page.click('.tree .row', 'app')
    page.find('.tree .row', 'new')


def test_unreadable_subtrees_have_a_padlock() -> None:
    root('create', '-p', '/app/shop/cart')
    root('create', '/app/empty')
    root('create', '/app/private')
    root('setacl', '/app/private', SHOP_ACL)
    root('subtree-acl', 'set', '/app/shop', SHOP_ACL)
    page.click('.tree .row', 'app')
    for rows in ('.tree .row', '.child-list .row'):
        page.find(rows + ':has(.padlock)', 'shop')
        page.find(rows + ':has(.padlock)', 'private')
        page.find(rows + ':not(:has(.padlock))', 'empty')
    page.go('/app/shop')
    page.find('.node .empty:has(.padlock)', 'do not have permission')
    page.log_in(SHOP)
    page.find('.tree .row:not(:has(.padlock))', 'shop')
    page.find('.node h1', 'shop')
    page.until(lambda: count('.padlock') == 0, 'no padlocks')


def test_json_is_formatted_before_it_is_compared() -> None:
    # JSON.parse() would round these two numbers to the same value.
    old = '{"id":9007199254740992,%s,"note":"a"}' % ','.join(
        '"key%d":%d' % (i, i) for i in range(50))
    new = old.replace('0992', '0993').replace('"a"', '"%s"' % MARKUP)
    root('create', '/config', old)
    root('set', '/config', new)
    root('set', '/config', new + ' ')
    page.log_in(SUPER)
    page.go('/config?tab=history')
    page.see('Formatted as JSON', 'li:nth-child(2) .difference')
    equal([mark.get_attribute('textContent') for mark in
           page.driver.find_elements('css selector', 'li:nth-child(2) mark')],
          ['2', '3', 'a', MARKUP])
    # A change that affects only whitespace is still shown.
    equal(page.find('li:first-child .new mark').get_attribute('textContent'),
          ' ')


def test_deeply_nested_json_is_compared_as_text() -> None:
    web('POST', '/v1/node/deep', '[' * 30000 + ']' * 30000)
    page.go('/deep?tab=history')
    page.see(r'^\+ \[\[\[', '.difference .new')


def test_distant_changes_in_long_json_are_shown() -> None:
    numbers = list(range(3000))
    web('POST', '/v1/node/long', json.dumps(['old', *numbers, 'old']))
    web('PUT', '/v1/node/long', json.dumps(['new', *numbers, 'new']))
    page.log_in(SUPER)
    page.go('/long?tab=history')
    page.find('.is-set .new', 'new')


def hold_requests(pattern: str) -> None:
    page.find('.tree .row', 'zookeeper')
    page.driver.execute_script(INTERCEPT, pattern)


def wait_for_request(text: str) -> None:
    page.until(lambda: page.driver.execute_script(
        'return requests.some(({url}) => url.includes(arguments[0]))', text),
        'a request for ' + text)


def test_leaving_the_usage_page_cancels_its_requests() -> None:
    root('create', '/app')
    hold_requests('/usage/app')
    page.go('usage=%2Fapp')
    wait_for_request('/usage/app')
    page.go('ensemble')
    expect_location('ensemble', 'Ensemble')
    equal(page.driver.execute_script(
        'return requests.filter(({url}) => url.includes("/app"))'
        '.map(({signal}) => signal?.aborted)'), [True])


def test_the_usage_page_makes_no_redundant_requests() -> None:
    page.go('usage')
    page.driver.refresh()
    page.find('.subtrees', '/zookeeper')
    requests = page.driver.execute_script(
        r'return performance.getEntriesByType("resource").filter(({name}) =>'
        r' /v1.(usage|sessions|load|du)\b/.test(name))'
        r'.map(({startTime}) => startTime)')
    # Any further request is the periodic update.
    equal([time for time in requests if time < requests[0] + 5000],
          requests[:1])


def test_usage_shows_a_dash_for_an_unavailable_quota() -> None:
    for path in '/app/hidden', '/app/shown':
        root('create', '-p', path)
        root('quota', 'set', path, '-N', '2')
    root('setacl', '/zookeeper/quota/app/hidden/zookeeper_limits', SHOP_ACL)
    page.go('usage=%2Fapp')
    for row in (r'hidden\s+1\s+0 B(\s+–){6}',
                r'shown\s+1\s+0 B(\s+–){4}\s+50% of 2 znodes'):
        page.see(row, '.usage')


def test_the_usage_page_shows_request_rates_in_a_chroot() -> None:
    root('create', '-p', '/app/shop')
    with Web('--servers', root.env['CORRAL_SERVERS'] + '/app') as inside:
        for _ in range(200):  # The server samples some of these requests.
            equal(inside('GET', '/v1/node/shop').status, 200)
        page.driver.get(inside.url + '/#usage')
        page.log_in(SUPER)
        page.see(r'/shop\s+1\s+0 B\s+(?!0\s)[\d.]+(\s+[\d.]+){3}\s+–',
                 '.usage')
        page.driver.get('about:blank')


def test_the_usage_page_works_on_apache_zookeeper() -> None:
    named_tests.require_long()
    apache_server.require()
    with apache_server.ApacheServer() as server, \
            Web('--servers', server.hosts) as other:
        anybody = Cli(server.hosts)
        anybody('create', '-p', '/private/child')
        anybody('setacl', '/private', SHOP_ACL)
        page.driver.get(other.url + '/#usage')
        page.see('does not record the activity', '.usage')
        page.find('.subtrees tr:has(.padlock)', '/private')
        page.driver.get('about:blank')


def test_the_usage_page_sorts_and_truncates_many_children() -> None:
    creates = [('/wide', '')] + [('/wide/n%04d' % i, 'x' * (i == 700))
                                 for i in range(2100)]
    equal(web('POST', '/v1/multi', json.dumps(
        [{'op': 'create', 'path': path, 'data': data} for path, data in
         creates + [('/wide/n1400/child', '')]])).status, 200)
    page.go('usage=%2Fwide')
    page.see('Showing the top 50 of 2,100 rows', '.usage')
    page.find('.subtrees tr:nth-child(2)', '/wide/n1400')
    # A slow sort changes neither the result of a later sort nor the focus.
    page.driver.execute_script(INTERCEPT, 'sort=data')
    page.click('.subtrees th button', 'Data')
    wait_for_request('sort=data')
    page.click('.subtrees th button', 'Znodes')
    page.find('#sort-subtrees-znodes:focus')
    equal(page.driver.execute_async_script("""const done = arguments[0];
        release(false);
        const { signal } = requests.find(({ url }) => /sort=data/.test(url));
        requestIdleCallback(() =>
            done([document.activeElement.id, signal.aborted]));"""),
          ['sort-subtrees-znodes', True])
    assert '/wide/n1400' in page.text(page.find('.subtrees tr:nth-child(2)'))
    page.click('.subtrees th button', 'Data')
    page.until(lambda: page.driver.execute_script(
        'release(false); return document.querySelector('
        '"#sort-subtrees-data[aria-sort]")'), 'the new order')
    page.find('.subtrees tr:nth-child(2)', '/wide/n0700')


def test_the_usage_page_lists_subtrees_and_identities() -> None:
    root('create', '-p', '/teams/shop/cart', 'apples')
    root('create', '/teams/' + MARKUP, 'x' * 2000)
    root('quota', 'set', '/teams/shop', '-N', '8')
    root('subtree-acl', 'set', '/teams/shop', SHOP_ACL)
    page.click('.pages a[href="#usage"]')
    page.click('.subtrees a', '/teams')
    page.find('.subtrees tr:has(.padlock)', '/teams/shop')
    page.see('only administrators can see the activity', '.usage')
    for _ in range(200):  # The server samples some of these requests.
        equal(web('GET', '/v1/node/teams/' + quote(MARKUP, ''),
                  **basic(MARKUP + ':x')).status, 200)
    page.log_in(SUPER)
    page.see(r'/teams\s+4\s+2.0 kB(?s:.*)/teams/shop\s+2\s+6 B(\s+\S+){4}\s+'
             r'25% of 8 znodes\s+Enforced\s+/teams/<img.*\s+1\s+2.0 kB\s+\d',
             '.subtrees')
    page.see(r'digest:<img.*>\s+0\s+0 B\s+(?!0\s)[\d.]+\s+0\s+1\s+0',
             '.identities')
    page.click('.subtrees th button', 'Data')
    page.find('.subtrees tr:nth-child(2)', MARKUP)
    page.go('usage=%2Fmissing')
    page.see('Cannot show the usage of /missing', '.usage')


if __name__ == '__main__':
    named_tests.main(globals())
