#!/usr/bin/env python3
"""Follows docs/operate/secure-ensemble.md on three machines with a real
systemd and cron, while the page's C, Go, kazoo and Curator examples write.

Run as root: tests/real/test_systemd_secure.py [TEST...]"""

import contextlib
import itertools
import os
import threading
from typing import Iterator, List, Sequence, Set

import real_system  # This import makes the modules below available.
import machines
from harness import named_tests
from harness.checks import ServerFailed, equal, wait_for
from secure_ensemble_clients import PROGRAMS, Example, prepare_go
from secure_ensemble_page import HOSTS, Site, code_block
from systemd_server import IMAGE, PACKAGES, SCRIPT, SystemdServer

WRITE_INTERVAL_S = 0.05

site: Site = named_tests.UNSET
writer_numbers = itertools.count()


def script_fixture() -> Iterator[None]:
    global site
    if os.getpid() != 1:  # The downloads need the network.
        real_system.require('apt-get', 'debootstrap', 'go', 'java')
        with real_system.started(SCRIPT, IMAGE, PACKAGES):
            prepare_go()
    machines.isolate()
    workstation = machines.Workstation(HOSTS)
    servers = [SystemdServer(HOSTS, number) for number in (1, 2, 3)]
    with Site(workstation, servers).running() as site:
        yield


class Writer(Example):
    """Creates ephemeral znodes continuously."""

    def __init__(self, language: str, application: str) -> None:
        super().__init__(site, language, application)
        self.name = '%s%d' % (language, next(writer_numbers))
        self.created: List[str] = []
        self.errors: List[str] = []
        self.closing = threading.Event()
        threading.Thread(target=self.write, daemon=True).start()

    def write(self) -> None:
        for number in itertools.count():
            if self.closing.wait(WRITE_INTERVAL_S):
                return
            name = '%s-%d' % (self.name, number)
            reply = self.create('/' + name)
            if reply == 'ok':
                self.created.append(name)
            else:
                self.errors.append(reply)

    def close(self) -> None:
        self.closing.set()
        super().close()


def wait_for_progress(writers: Sequence[Writer]) -> None:
    for writer, count in [(each, len(each.created)) for each in writers]:
        try:
            wait_for(lambda: len(writer.created) > count + 5, writer.name, 120)
        except ServerFailed:
            print(writer.errors[-3:], writer.log.read_text()[-3000:])
            raise


@contextlib.contextmanager
def writing(application: str) -> Iterator[List[Writer]]:
    with contextlib.ExitStack() as stack:
        writers = [stack.enter_context(contextlib.closing(
            Writer(language, application))) for language in PROGRAMS]
        wait_for_progress(writers)
        yield writers


def children(application: str) -> Set[str]:
    return set(site.corral('admin', 'ls /' + application).split())


def check_nothing_lost(writers: Sequence[Writer]) -> None:
    """The znodes are ephemeral, so this also checks for expired sessions."""
    wait_for_progress(writers)
    for writer in writers:
        equal(set(writer.created) - children(writer.application), set())


def test_applications_cannot_see_each_other() -> None:
    site.check_privacy()


def test_clients_keep_their_sessions_through_two_rolling_restarts() -> None:
    with writing('billing') as writers:
        for server in [*site.servers] * 2:
            server.restart_service()
            site.wait_until_available()
            check_nothing_lost(writers)


def test_revoking_an_application_does_not_disturb_another() -> None:
    with writing('shop') as others, writing('billing') as revoked:
        site.revoke("An application's key", 'clients/billing')
        names = {writer.name for writer in revoked}
        wait_for(lambda: names.isdisjoint(
            child.split('-')[0] for child in children('billing')),
            'the sessions of the revoked key to expire', 120)
        with writing('billing') as restarted:
            site.revoke("The administrator's key", 'clients/admin')
            check_nothing_lost(others + restarted)
            for writer in others + restarted:
                equal(writer.errors, [], writer.name)


def test_clients_survive_the_revocation_of_a_follower_and_a_leader() -> None:
    with writing('billing') as writers:
        for leader in 1, 3:
            site.corral('admin', 'leader move %d' % leader)
            site.wait_until_available()
            site.revoke("A server's key", 'servers/' + HOSTS[2])
            check_nothing_lost(writers)


def test_clients_continue_after_a_scheduled_backup_is_restored() -> None:
    server = site.servers[0]
    with writing('billing') as writers:
        site.corral('shop', 'set /shop/config saved')
        server.run('printf %s "$0" | crontab -',
                   code_block('crontab').replace('0 3 ', '* * '))
        backup, = wait_for(lambda: list(
            server.path('/var/backups').glob('corral.?')), 'the backup', 180)
        server.run('crontab -r')
        site.corral('shop', 'set /shop/config damaged')
        site.restore(server, '/var/backups/' + backup.name)
        equal(site.corral('shop', 'get /shop/config'), 'saved')
        wait_for_progress(writers)
    site.check_privacy()


if __name__ == '__main__':
    named_tests.main(globals())
