#!/usr/bin/env python3
"""Tests that the console's views follow the servers, and that a page reports a
lost server and the age of its data."""

import contextlib
import json
import signal
import subprocess
from typing import Any, Iterator

from harness import named_tests
from harness.browser import Browser, console
from harness.checks import equal
from harness.corral_cli import Cli
from harness.corral_server import CorralServer
from harness.corral_web import Web
from harness.fenced import SHOP_ACL, SUPER, SUPER_CONFIG

# Records when the banner appears, without the delays of the test's polling.
TIME_BANNER = """const banner = document.querySelector(".outdated");
const began = performance.now();
new MutationObserver(() => {
    window.delay ??= banner.hidden ? undefined : performance.now() - began;
}).observe(banner, { attributes: true });"""
ADVANCE_CLOCK = """const now = performance.now.bind(performance);
performance.now = () => now() + 60000;"""
# Reads a watch stream with a timeout of two seconds, while the watched znode
# changes for longer than that. Then waits for the timeout.
READ_STREAM = """const done = arguments[0];
(async () => {
    const { api } = await import("./api.js");
    const { readLines } = await import("./request.js");
    const response = await api.call("/watch",
        { query: { path: "/busy" }, timeout: 2000 });
    const began = performance.now();
    let last = began;

    try {
        for await (const line of readLines(response)) {
            last = performance.now();
            if (line === "" && last - began < 3000) {
                await api.call("/node/busy", { method: "PUT", body: "x" });
            }
        }
    } catch (error) {
        done([last - began >= 3000, error.name]);
    }
})();"""

server: CorralServer = named_tests.UNSET
web: Web = named_tests.UNSET
page: Browser = named_tests.UNSET
root: Cli = named_tests.UNSET


def case_fixture() -> Iterator[None]:
    global server, web, page, root
    with console(SUPER_CONFIG) as (server, web, page):
        root = Cli(server.hosts, CORRAL_AUTH='digest:' + SUPER)
        yield


@contextlib.contextmanager
def frozen(process: 'subprocess.Popen[Any]') -> Iterator[None]:
    process.send_signal(signal.SIGSTOP)
    try:
        yield
    finally:
        process.send_signal(signal.SIGCONT)


def wait_until_gone(text: str, selector: str = 'body') -> None:
    page.until(lambda: text not in page.text(page.find(selector)),
               'the removal of ' + text)


def test_a_page_reports_a_frozen_server_and_recovers() -> None:
    page.go('ensemble')
    page.see('Healthy', '.page .summary')
    with frozen(web.process):
        page.driver.execute_script(TIME_BANNER)
        page.see(r'Cannot reach the server that hosts this console\. The '
                 r'data on this page was loaded \d+ seconds ago', '.outdated')
        # The target is 5 seconds. The rest is a margin for a busy machine.
        assert page.driver.execute_script('return window.delay') < 10000
        assert 'Healthy' not in page.text()
        page.find('.dot.unknown')
    page.see('Healthy', '.page .summary')
    wait_until_gone('Cannot reach')


def test_a_znode_is_kept_and_marked_while_the_ensemble_is_frozen() -> None:
    root('create', '/app', 'before')
    page.open_node('/app')
    page.see('before', '.data pre')
    with frozen(server.process):
        page.see(r'not up to date: .* loaded \d+ seconds ago', '.outdated')
        page.see('before', '.data pre')
    root('set', '/app', 'after')
    page.see('after', '.data pre')
    wait_until_gone('not up to date')


def test_a_stream_times_out_only_when_it_is_silent() -> None:
    root('create', '/busy')
    page.find('.tree .row', 'busy')
    equal(page.driver.execute_async_script(READ_STREAM), [True, 'NO_ANSWER'])


def test_the_sessions_page_follows_the_sessions() -> None:
    streams = []  # An open stream keeps its session alive.

    def open_session() -> Any:
        session = web('POST', '/v1/session').json
        streams.append(web.open('GET', '/v1/watch?path=/',
                                Corral_Session=session['session']))
        web('POST', '/v1/node/%s?ephemeral' % session['id'],
            Corral_Session=session['session'])
        return session

    first, second = open_session(), open_session()
    page.log_in(SUPER)
    page.go('sessions')
    page.find('.sessions td', first['id'])
    row = '.sessions tr[data-key*="%s"]' % second['id']
    page.click(row + ' summary')
    page.find(row + ' a.path')
    equal(web('DELETE', '/v1/session',
              Corral_Session=first['session']).status, 204)
    wait_until_gone(first['id'], '.sessions')
    # The remaining row stays expanded, and its button closes its own session.
    page.find(row + ' [open] a.path')
    page.click(row + ' button')
    page.see(second['id'], 'dialog')
    for stream in streams:
        stream.close()


def test_sizes_and_counts_of_children_follow() -> None:
    for path in '/app/a', '/app/b':
        root('create', '-p', path)
    page.click('.tree .row', 'app')
    page.find('.child-list .row', 'b')
    page.find('.tree [title="/app/b"]')
    root('set', '/app/a', 'x' * 77)
    root('create', '/app/b/child')
    page.see('77 B', '.child-list .row:has([title=a]) .bytes')
    page.see('^1$', '.child-list .row:has([title=b]) .children')
    page.see('^1$', '.tree [title="/app/b"] .count')


def test_updates_keep_the_focus_and_the_rows() -> None:
    root('create', '-p', '/app/m')
    page.click('.tree .row', 'app')
    row = page.find('.tree [title="/app/m"]')
    for selector, name in ('.rows input', 'a'), ('.head .bytes', 'b'):
        control = page.find('.child-list ' + selector)
        page.driver.execute_script('arguments[0].focus()', control)
        root('create', '/app/' + name)
        page.find('.child-list [title=%s]' % name)
        page.find('.tree [title="/app/%s"]' % name)
        equal(page.driver.switch_to.active_element, control)
    # A click is lost if its row is replaced while the button is pressed.
    equal(page.find('.tree [title="/app/m"]'), row)


def test_one_slow_response_does_not_postpone_updates() -> None:
    root('create', '-p', '/app/a')
    page.open_node('/app')
    page.find('.child-list [title=a]')
    with page.delayed('response', 'v1/children/app?stat=&limit=10000',
                      lambda: None):
        page.driver.execute_script(ADVANCE_CLOCK)
    root('set', '/app/a', 'x' * 77)
    page.see('77 B', '.child-list .rows .bytes')


def test_pages_do_not_show_the_data_of_the_previous_user() -> None:
    root('subtree-acl', 'set', '/private', SHOP_ACL)
    pages = (('sessions', 'sessions', 'digest:super'),
             ('fences', 'fences', '/private'),
             ('ensemble', 'load', 'Identities'))
    page.log_in(SUPER)
    for name, _, text in pages:
        page.go(name)
        page.see(text, 'main')
    page.open_node('/zookeeper')
    page.click('#login')
    page.see('Log in', '#login')
    for name, route, text in pages:
        with page.delayed('response', 'v1/' + route, lambda: page.go(name)):
            assert text not in page.text(), page.text()


def test_the_acl_quota_and_history_tabs_follow() -> None:
    root('create', '/app')
    root('quota', 'set', '/app', '-N', '8')
    page.go('/app?tab=acl')
    page.find('.access input[value=anyone]')
    root('setacl', '/app', 'world:anyone:cdrwa,ip:10.0.0.1:r')
    page.find('.access input[value="10.0.0.1"]')
    page.click('#side-quota')
    page.see('Znodes 1 of 8', '.quota')
    page.type('.quota [name=count]', '5')
    root('create', '/app/child')
    page.see('Znodes 2 of 8', '.quota')
    equal(page.find('.quota [name=count]').get_attribute('value'), '5')
    page.click('.quota button', 'Cancel')
    page.click('#side-history')
    page.click('.timeline input[type=checkbox]')
    page.find('.timeline a', '/app/child')
    root('set', '/app/child', 'new')
    page.click('.timeline .notice button', 'Refresh')
    page.find('.timeline .is-set')


def test_a_znode_disappears_when_access_is_revoked() -> None:
    root('create', '/app', 'private')
    page.open_node('/app')
    page.see('private', '.data pre')
    root('setacl', '/app', SHOP_ACL)
    page.see('You do not have permission', '.node')
    assert 'private' not in page.text()


def test_updates_do_not_extend_a_partial_list_in_the_tree() -> None:
    paths = ['/wide'] + ['/wide/n%03d' % i for i in range(400)]
    web('POST', '/v1/multi', json.dumps(
        [{'op': 'create', 'path': path} for path in paths]))
    equal(page.driver.execute_async_script("""const done = arguments[0];
        import("/tree.js").then(async ({ Tree }) => {
            const tree = new Tree(() => { });
            await tree.show("/wide/n399");
            await tree.refresh("/wide");
            await tree.refresh("/wide");
            const { children } = tree.find("/wide");
            done([children.length, children.pop().path]);
        });"""), [301, '/wide/n399'])


def test_a_long_list_of_children_shows_its_age() -> None:
    paths = ['/wide'] + ['/wide/n%d' % i for i in range(1000)]
    web('POST', '/v1/multi', json.dumps(
        [{'op': 'create', 'path': path} for path in paths]))
    page.open_node('/wide')
    page.see(r'Updated \d+ seconds? ago', '.child-list .age')


def test_the_usage_page_recovers_after_an_outage() -> None:
    page.find('.tree .row', 'zookeeper')
    server.kill()
    page.go('usage')
    page.see('Cannot show the usage of /', '.usage')
    server.start()
    page.find('.subtrees', '/zookeeper')
    page.see(r'Updated \d+ seconds? ago', '.usage')


if __name__ == '__main__':
    named_tests.main(globals())
