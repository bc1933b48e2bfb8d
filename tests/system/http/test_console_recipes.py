#!/usr/bin/env python3
"""Tests the console's view of a recipe."""

from typing import Iterator

from harness import named_tests
from harness.browser import Browser, console
from harness.checks import equal
from harness.corral_cli import Cli, Follower
from harness.corral_server import CorralServer
from harness.corral_web import Web

server: CorralServer = named_tests.UNSET
web: Web = named_tests.UNSET
page: Browser = named_tests.UNSET
cli: Cli = named_tests.UNSET


def script_fixture() -> Iterator[None]:
    global server, web, page, cli
    with console() as (server, web, page):
        cli = Cli(server.hosts)
        yield


def fail_items(path: str, *items: str) -> None:
    for item in items:
        cli('queue', 'put', '--priority', '7', path, item)
        cli('queue', 'take', '--fail-status', '1', path, '--', 'false',
            status=1)


def test_the_members_of_a_barrier_are_waiting() -> None:
    members = [Follower(cli, 'barrier', 'enter', '/step', '3', '--', 'true')
               for _ in range(2)]
    page.open_node('/step')
    page.see(r'(?s)2 members are waiting.*Waiting.*Waiting', '.recipe')
    text = page.text(page.find('.recipe'))
    assert 'Holding' not in text and 'close' not in text, text
    for member in members:
        member.end()


def test_a_queue_shows_its_waiting_running_and_failed_jobs() -> None:
    fail_items('/jobs', *'abcde')
    cli('queue', 'put', '--lines', '/jobs', stdin=b'1\n2\n3\n4\n')
    worker = Follower(cli, 'queue', 'take', '/jobs', '--', 'sleep', '600')
    page.open_node('/jobs')
    page.see('3 waiting, 1 running, 5 failed', '.recipe')
    page.see(r'Running\s+entry-100-', '.recipe')
    worker.end()
    page.see('4 waiting, 0 running, 5 failed', '.recipe')


def test_a_full_semaphore_follows_its_waiters() -> None:
    def join(name: str) -> Follower:
        return Follower(cli, 'semaphore', '-n', '1', '--data', name, '/full')

    anna = join('anna')
    anna.line()
    bob = join('bob')
    page.open_node('/full')
    page.see(r'Holding\s+anna\s.*\s+Waiting\s+bob', '.recipe')
    carl = join('carl')
    page.see(r'Waiting\s+bob\s.*\s+Waiting\s+carl', '.recipe')
    bob.end()
    page.see(r'Holding\s+anna\s.*\s+Waiting\s+carl', '.recipe')
    assert 'bob' not in page.text(page.find('.recipe'))
    equal([one['data'] for one in cli.json('contenders', '/full')],
          ['anna', 'carl'])
    carl.end()
    anna.end()


def test_a_failed_job_is_read_and_requeued_with_the_rights_of_the_user(
) -> None:
    fail_items('/mail', '<b>to bob</b>')
    owner = {'CORRAL_AUTH': 'digest:alice:secret'}
    failed = '/mail/failed/entries/entry-007-0000000000'
    cli('setacl', failed, 'auth::cdrwa,world:anyone:r', env=owner)
    acl = cli.json('getacl', failed, env=owner)[0]['acl']
    page.open_node('/mail')
    page.click('.recipe .failed button', 'entry-007-0000000000')
    page.see('<b>to bob</b>', 'dialog')
    page.click('dialog button.primary', 'Requeue')
    page.see('requires the ADMIN permission', 'dialog')
    page.click('dialog button', 'Cancel')
    page.log_in('alice:secret')
    page.click('.recipe .failed button', 'entry-007-0000000000')
    page.click('dialog button.primary', 'Requeue')
    page.see('1 waiting, 0 running, 0 failed', '.recipe')
    name, = cli('ls', '/mail/entries').split()
    assert name.startswith('entry-007-'), name
    equal(cli.json('getacl', '/mail/entries/' + name, env=owner)[0]['acl'],
          acl)
    equal(cli('get', '/mail/entries/' + name), '<b>to bob</b>')


if __name__ == '__main__':
    named_tests.main(globals())
