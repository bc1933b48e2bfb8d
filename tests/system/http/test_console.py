#!/usr/bin/env python3
"""Tests the console as a user would, on a Corral ensemble and on an Apache
ZooKeeper ensemble: browsing, editing, and concurrent changes by another
user."""

import contextlib
import json
import os
import re
import tempfile
from typing import Any, Callable
from urllib.parse import quote

from harness import apache_server, named_tests
from harness.browser import Browser
from harness.certificates import jaas_file
from harness.checks import equal, wait_for
from harness.corral_server import CorralServer
from harness.corral_web import Web
from harness.ensemble import NO_RESTART_WAIT, Ensemble
from harness.fenced import hashed
from harness.programs import SHIM
from harness.shim_disk import ShimDisk
from harness.web_proxy import WebProxy

from selenium.webdriver import ActionChains
from selenium.webdriver.common.keys import Keys

MANY = 10000
# Records the text of dialogs, because a progress message may disappear before
# the test sees it.
RECORD = """window.shown = [];
new MutationObserver(() => window.shown.push(
    document.querySelector("dialog")?.textContent ?? ""))
    .observe(document.body, { childList: true, subtree: true });"""
# Returns whether text stays selected, so that it can be copied, after the page
# has refreshed the health status.
SELECT = """const [selector, done] = arguments;
import("./health.js").then(async ({ health }) => {
    const text = document.querySelector(selector);

    getSelection().selectAllChildren(text);
    health.publish(health.verdict);
    done(text.isConnected && getSelection().toString() !== "");
});"""
ODD = '<img src=x onerror=alert(1)>"\u202e\u0007'


class Desk:
    """An ensemble with its console, a browser that connects through a proxy,
    and a second user who calls the HTTP API directly."""

    def __init__(self, kind: str, stack: contextlib.ExitStack) -> None:
        self.ensemble: Any = Ensemble(3, kind=kind,
                                      config='4lw.commands.whitelist=*')
        stack.callback(self.ensemble.close)
        self.ensemble.start()
        for member in self.ensemble.servers:
            member.wait_serving()
        self.web = Web('--servers', self.ensemble.hosts).__enter__()
        stack.callback(self.web.__exit__, None, None, None)
        proxy = WebProxy(self.web.host, self.web.port)
        stack.callback(proxy.close)
        self.browser = Browser(proxy.url)
        stack.callback(self.browser.close)

    def other(self, method: str, call: str, body: Any = b'') -> Any:
        answer = self.web(method, '/v1' + call, body)
        assert answer.status < 300, answer
        return answer


def fill(desk: Desk) -> None:
    desk.other('POST', '/node/many')
    for first in range(0, MANY, 500):
        desk.other('POST', '/multi', '[%s]' % ','.join(
            '{"op":"create","path":"/many/n%05d","data":"x"}' % i
            for i in range(first, first + 500)))


def look_around(desk: Desk) -> None:
    page = desk.browser
    desk.other('POST', '/node/app', b'{"limit": 100}')
    # This znode did not exist when the page was loaded.
    page.click('.tree .row', 'app')
    page.see(r'"limit": 100', 'pre')
    page.click('button', 'Hex')
    page.see(r'000000 +7b 22 6c 69', '.hex')
    page.click('button', 'Text')


def create_copy_move(desk: Desk) -> None:
    page = desk.browser
    page.click('#new')
    page.type('dialog input[name=name]', 'first')
    page.type('dialog textarea', 'one')
    page.click('dialog button.primary')
    page.see('first', '.node h1')
    page.see('one', 'pre')
    page.choose('Copy')
    page.type('dialog input[name=target]', '/app/second')
    page.click('dialog button.primary')
    page.see('second', '.node h1')
    page.choose('Move')
    page.type('dialog input[name=target]', '/app/third')
    page.click('dialog button.primary')
    page.see('third', '.node h1')
    names = desk.other('GET', '/children/app').json['children']
    assert names == ['first', 'third'], names


def edit_with_a_conflict(desk: Desk) -> None:
    page = desk.browser
    page.go('/app/first')
    page.see('one', 'pre')
    page.click('#edit')
    page.type('.data textarea', 'mine')
    desk.other('PUT', '/node/app/first', b'theirs')
    page.click('#save')
    page.see('theirs', 'dialog .old')
    assert desk.other('GET', '/node/app/first?raw').body == b'theirs'
    page.click('dialog button.primary')
    # The dialog already shows the new data, so wait for the write itself.
    wait_for(lambda: desk.other('GET', '/node/app/first?raw').body == b'mine',
             'the overwrite')
    page.see('mine', 'pre')


def see_what_others_do(desk: Desk) -> None:
    page = desk.browser
    desk.other('PUT', '/node/app/first', b'from elsewhere')
    page.see('from elsewhere', 'pre')
    desk.other('POST', '/node/app/news')
    page.find('.tree .row', 'news')
    desk.other('DELETE', '/node/app/news')
    page.until(lambda: 'news' not in page.text(page.find('.tree')), 'its end')


def keep_what_is_typed(desk: Desk) -> None:
    page = desk.browser
    page.go('/app/first')
    page.see('first', '.node h1')
    page.click('.tabs button', 'ACL')
    page.type('.access td:nth-child(2) input', 'someone')
    desk.other('POST', '/node/app/first/child')
    page.see('Children 1', '.tabs')
    desk.other('DELETE', '/node/app/first/child')
    page.until(lambda: 'Children' not in page.text(page.find('.tabs')),
               'no children')
    typed = page.find('.access td:nth-child(2) input')
    assert typed.get_attribute('value') == 'someone'
    assert page.driver.switch_to.active_element == typed
    page.click('.access button', 'Cancel')
    page.until(lambda: not page.find(
        '.access td:nth-child(2) input').get_attribute('value') == 'someone',
        'the saved identity')
    page.click('.tabs button', 'Data')


def text_stays_text(desk: Desk) -> None:
    page = desk.browser
    desk.other('POST', '/node/app/' + quote('<b>x\u202egnp'), ODD.encode())
    page.click('.tree .row', '<b>x\\u202egnp')
    # The control character makes the page use the hex view.
    page.see(r'3c 69 6d 67 20 73 72 63', '.hex')
    desk.other('PUT', '/node/app/first', ODD[:-1].encode())
    page.go('/app/first')
    page.see('<img src=x onerror=alert', 'pre')
    desk.other('PUT', '/node/app/first', 'שלום " <b>'.encode() +
               b'y' * 1000000)
    page.see('שלום " <b>yyy', 'pre')


def delete_many(desk: Desk) -> None:
    page = desk.browser
    page.go('/many')
    page.see('Children 10,000', '.tabs')
    page.click('.tree .row.selected .twist')
    page.find('.tree .row', 'n00000')
    shown = page.driver.execute_script(
        'return document.querySelectorAll(".tree .row").length')
    assert shown < 200, shown
    page.choose('Delete')
    page.see('also deletes 10,000 descendants', 'dialog')
    page.type('dialog input', 'many')
    page.driver.execute_script(RECORD)
    page.click('dialog button.primary')
    page.until(lambda: 'many' not in page.text(page.find('.tree')),
               'the end of it', 300)
    assert desk.web('GET', '/v1/node/many').status == 404
    shown = page.driver.execute_script('return window.shown')
    assert any(' of 10,001' in text for text in shown), shown


def log_in(desk: Desk) -> None:
    page = desk.browser
    page.go('/app/third')
    page.see('third', '.node h1')
    page.click('#login')
    page.type('dialog input[name=user]', 'bob')
    page.type('dialog input[name=password]', 'secret')
    page.press(Keys.ENTER)
    page.see('bob', '#login')
    desk.other('POST', '/node/app/bobs', b'for his eyes')
    desk.other('PUT', '/acl/app/bobs', json.dumps(
        [{'scheme': 'digest', 'id': hashed('bob:secret'), 'perms': 'cdrwa'}]))
    page.go('/app/bobs')
    page.see('for his eyes', 'pre')
    page.click('#login')
    page.see('Log in', '#login')
    page.see('You do not have permission', '.node')


def kill_a_server(desk: Desk) -> None:
    page = desk.browser
    page.go('ensemble')
    page.see('Healthy: .* tolerate 1 failure', '.summary')
    victim = desk.ensemble.leader()  # read_the_charts() needs an election.
    victim.kill()
    page.see('down', '.servers')
    page.see('cannot tolerate another failure .2 of 3 voters', '.summary')
    assert page.driver.execute_async_script(SELECT, '.page .summary li')
    victim.start()
    page.see('Healthy: .* tolerate 1 failure', '.summary')


def know_one_server(desk: Desk) -> None:
    """With the address of only one server, the console finds the other servers
    of Corral, but not those of ZooKeeper."""
    with Web('--servers', desk.ensemble.leader().hosts) as web:
        desk.browser.driver.get(web.url)
        desk.browser.go('ensemble')
        desk.browser.see('Healthy: .*3 of 3 voters'
                         if desk.ensemble.kind == 'corral' else
                         'Incomplete: (?s:.*)2 of the servers could not be '
                         'checked', '.summary')


def read_the_charts(desk: Desk) -> None:
    """The charts show values and elections, even without a quorum."""
    page = desk.browser
    markers = '.charts:not([hidden]) .chart:first-child .election'

    def count(selector: str) -> int:
        return len(page.driver.find_elements('css selector', selector))

    def point(plot: Any) -> None:
        ActionChains(page.driver).move_to_element(plot).perform()

    def expect_tooltip(act: Callable[[Any], None], pattern: str) -> None:
        # Repeat the action, because an update of the text above the chart can
        # move the chart away from the pointer, which hides the tooltip.
        def look() -> bool:
            plot = page.find('.plot')
            act(plot)
            return any(
                re.search(pattern, page.text(tooltip)) for tooltip in
                plot.find_elements('css selector', '.tooltip:not([hidden])'))

        page.until(look, 'a tooltip with ' + pattern)

    page.driver.get(page.url)
    page.go('ensemble')
    page.see(r'\d\d:\d\d\s+\d\d:\d\d', '.chart .times')
    page.see(r'\S \d+\n', '.chart .legend')
    expect_tooltip(point, r'^\d\d:\d\d:\d\d\n')
    expect_tooltip(lambda plot: plot.send_keys(Keys.ESCAPE, Keys.LEFT),
                   r'(?m)^(Server \d|[\d.:]+)\s+[\d,]+$')
    before = page.until(lambda: count(markers), 'the last election')
    desk.ensemble.leader().kill()
    page.until(lambda: count(markers) > before, 'the new election')
    desk.ensemble.leader().kill()
    page.see('Unavailable: a quorum requires', '.page .summary')
    if desk.ensemble.kind == 'corral':
        page.see('No new metrics are available', '.load')
    page.find('.chart', 'Requests per second')
    assert count('.charts:not([hidden]) .chart:first-child .line[d^=M]') >= 2
    assert count(markers) >= 2


def use(desk: Desk) -> None:
    fill(desk)
    for part in (look_around, create_copy_move, edit_with_a_conflict,
                 see_what_others_do, keep_what_is_typed, text_stays_text,
                 delete_many, log_in, kill_a_server, know_one_server,
                 read_the_charts):
        part(desk)
        complaints = desk.browser.complaints()
        assert complaints == [], (part.__name__, complaints)


def test_the_main_console_workflows_work_on_corral() -> None:
    with contextlib.ExitStack() as stack:
        use(Desk('corral', stack))


def test_the_main_console_workflows_work_on_apache_zookeeper() -> None:
    assert apache_server.available()
    with contextlib.ExitStack() as stack:
        use(Desk('apache', stack))


def test_the_console_explains_and_recovers_from_a_lost_quorum() -> None:
    """The page opens, shows the problem and the remedy, and loads the tree
    when the quorum returns. Text that the user types during an outage is
    kept."""
    config = NO_RESTART_WAIT + '4lw.commands.whitelist=*'
    with Ensemble(3, config=config).running() as ensemble:
        for member in ensemble.servers[1:]:
            member.kill()
        with Web('--servers', ensemble.hosts) as web:
            page = Browser(web.url)
            try:
                page.see('a quorum requires 2 of the 3 voters', '.alarm')
                page.see(r'%s\)?: no answer.*\nSuggested action: check that '
                         'the server is running' %
                         ensemble.servers[2].hosts, '.alarm')
                assert page.driver.execute_async_script(SELECT, '.alarm li')
                page.find('.dot.bad')
                page.see('Cannot load the znodes', '.node')
                ensemble.servers[1].start()
                page.find('.tree .row', 'zookeeper')
                page.find('.dot.warn')
                equal(web('POST', '/v1/node/app', 'before').status, 201)
                page.go('/app')
                page.see('before', '.data pre')
                page.click('#edit')
                page.type('.data textarea', 'typed')
                ensemble.servers[1].kill()
                page.see('Unavailable: a quorum requires', '.alarm')
                page.click('#save')
                page.see('Your changes have been kept', '.toast')
                ensemble.servers[1].start()
                page.find('.dot.warn')
                page.click('#save')
                page.see('typed', 'pre.code')
                equal(web('GET', '/v1/node/app?raw').body, b'typed')
                assert page.complaints() == []
            finally:
                page.close()


def test_a_full_disk_raises_an_alert_on_the_znode_page() -> None:
    with tempfile.TemporaryDirectory() as directory:
        disk = ShimDisk(SHIM, os.path.join(directory, 'data'), power=False)
        with CorralServer('4lw.commands.whitelist=*\n', directory=directory,
                          env=disk.env) as server, \
                Web('--servers', server.hosts) as web:
            page = Browser(web.url)
            try:
                page.find('.dot.good')
                equal(web('POST', '/v1/node/app', 'before').status, 201)
                page.go('/app')
                page.click('#edit')
                page.type('.data textarea', 'typed')
                disk.free_bytes(0)
                page.see('Writes that add data are rejected(?s:.*)Suggested '
                         'action: free up disk space', '.alarm')
                page.click('#save')
                page.see('Cannot save: the servers are out of disk space',
                         '.toast')
                disk.heal()
                page.find('.dot.good')
            finally:
                page.close()


def test_the_console_asks_for_credentials_if_they_are_required() -> None:
    with CorralServer('java.security.auth.login.config=%s\n'
                      'sessionRequireClientSASLAuth=true\n' %
                      jaas_file('bobs')) as server, \
            Web('--servers', server.hosts) as web:
        page = Browser(web.url)
        try:
            page.see('servers require authentication', 'dialog')
            page.type('dialog input[name=user]', 'bob')
            page.type('dialog input[name=password]', 'guess')
            page.press(Keys.ENTER)
            page.see('authentication failed', 'dialog .error')
            page.type('dialog input[name=password]', 'bobs')
            page.press(Keys.ENTER)
            page.see('zookeeper', '.tree')
            page.click('#login', 'bob')
            page.see('servers require authentication', 'dialog')
            assert 'zookeeper' not in page.text(page.find('.tree'))
            assert page.complaints() == []
        finally:
            page.close()


if __name__ == '__main__':
    named_tests.main(globals())
