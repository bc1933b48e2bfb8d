#!/usr/bin/env python3
"""Tests the console's diagnostic views: the load that the servers have
recorded, the sizes of subtrees, and the search form."""

import json
from typing import Iterator
from urllib.parse import quote

from harness import apache_server, named_tests
from harness.browser import Browser, console
from harness.checks import equal
from harness.corral_server import CorralServer
from harness.corral_web import Web
from harness.fenced import SUPER, SUPER_CONFIG
from selenium.webdriver.common.keys import Keys

ODD = '<img src=x onerror=alert(1)>'

server: CorralServer = named_tests.UNSET
web: Web = named_tests.UNSET
page: Browser = named_tests.UNSET


def case_fixture() -> Iterator[None]:
    global server, web, page
    with console(SUPER_CONFIG) as (server, web, page):
        yield


def make(path: str, size: int = 0) -> None:
    equal(web('POST', '/v1/multi', json.dumps(
        [{'op': 'create', 'path': path, 'data': 'x' * size}])).status, 200)


def test_non_administrators_see_only_aggregate_load() -> None:
    page.go('ensemble')
    page.see(r'\d\d:\d\d', '.load .times')
    page.see('Only administrators can see the top.*operator.auth', '.load')

    def summary_matches_report() -> bool:
        # On a busy machine, the report may mention a slow request.
        summary = page.find('.load .summary')
        expected = web('GET', '/v1/load').json['has_finding']
        return bool(
            str(summary.get_attribute('class')).endswith(
                'warn' if expected else 'good') and
            ('No unusual load detected' in page.text(summary)) != expected)

    page.until(summary_matches_report, 'the summary of the load')
    page.see(r'Operations\s+\w+', '.ranks')
    assert 'Addresses' not in page.text(page.find('.ranks'))


def test_a_wrong_password_is_shown_as_unverified() -> None:
    page.go('sessions')
    page.click('#login')
    page.type('dialog input[name=user]', 'super')
    page.type('dialog input[name=password]', 'of before the restart')
    page.press(Keys.ENTER)
    page.see(r'super \(unverified\)', '#login')
    page.see('super does not have permission, or the password is', '.page')
    page.click('.page button', 'Log in again')
    page.type('dialog input[name=user]', 'digest:super:test')
    # Paste the text, like a line that was copied from operator.auth.
    page.press(Keys.CONTROL, 'a', 'x', 'v')
    page.press(Keys.ENTER)
    page.see(r'127.0.0.1:\d+\s+super', '.sessions')
    page.see('^super$', '#login')
    page.click('#login')
    page.see('Log in', '#login')


def follow_ranking_link(text: str) -> None:
    """Clicks a link until the URL changes. The page redraws the rankings
    periodically, so a slow click can miss the link."""
    before = page.driver.current_url

    def followed() -> bool:
        page.click('.ranks a', text)
        return bool(page.driver.current_url != before)

    page.until(followed, 'the target of the link ' + text)


def test_top_subtrees_and_addresses_link_to_their_pages() -> None:
    make('/' + ODD)
    make('/%s/jobs' % ODD)
    for _ in range(200):  # The server samples some of these requests.
        equal(web('GET', '/v1/node/%s/jobs' % quote(ODD, '')).status, 200)
    page.go('ensemble')
    page.log_in(SUPER)
    page.see(r'Addresses\s+127.0.0.1', '.ranks')
    follow_ranking_link('%s/jobs' % ODD)
    page.see('^jobs$', '.node h1')
    page.go('ensemble')
    follow_ranking_link('127.0.0.1')
    page.find('.sessions th', '127.0.0.1')
    equal(page.find('.page input').get_attribute('value'), '127.0.0.1')


def show_sizes() -> None:
    for path, size in (('/room', 0), ('/room/small', 10), ('/room/large', 0),
                       ('/room/large/a', 9000), ('/room/large/b', 50000)):
        make(path, size)
    page.open_node('/room')
    page.click('#side-sizes')


def test_the_sizes_tab_lists_the_largest_children_first() -> None:
    show_sizes()
    page.see('5 znodes with 59.0 kB', '.sizes')
    page.see(r'Znodes\s+large\s+\S+ kB\s+59.0 kB\s+3\s+small', '.sizes table')
    page.click('.sizes a', 'large')
    page.see('^large$', '.node h1')
    page.see(r'Znodes\s+b\s+\S+ kB\s+50.0 kB\s+1\s+a\s', '.sizes table')
    page.click('.sizes a', 'b')  # This znode has data but no children.
    page.see('xxx', 'pre')


def test_the_search_form_finds_znodes_by_size_and_name() -> None:
    show_sizes()
    page.click('.sizes select[name=size]')
    page.click('.sizes option', '10 kB or more')
    page.click('.sizes button', 'Find')
    page.see('Found 1 match in 5 znodes', '.sizes')
    page.find('.sizes a', 'large/b')
    page.click('.sizes button', 'Clear')
    page.type('.sizes [name=name]', 'mal')
    page.click('.sizes button', 'Find')
    page.see('Found 1 match in 5 znodes', '.sizes')
    page.find('.sizes a', 'small')


def test_the_console_reports_that_zookeeper_has_no_past_metrics() -> None:
    apache_server.require()
    with apache_server.ApacheServer() as apache:
        with Web('--servers', apache.hosts) as other:
            page.driver.get(other.url + '/#ensemble')
            page.see('No server provides past metrics(?s:.*)runs ZooKeeper',
                     '.load')
            page.find('.chart', 'Requests per second')
            page.go('/')
            page.click('#side-sizes')
            page.see('znodes with', '.sizes')


def test_the_browser_logs_no_errors() -> None:
    equal(page.complaints(), [])


if __name__ == '__main__':
    named_tests.main(globals())
