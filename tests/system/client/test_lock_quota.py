#!/usr/bin/env python3
"""Checks that the default description of a lock's owner never makes the lock
fail under a byte quota."""

from typing import Iterator

from harness import named_tests
from harness.checks import equal
from harness.corral_cli import Cli, corral
from harness.corral_server import CorralServer
from harness.corral_web import Web
from harness.programs import CORRAL

server: CorralServer = named_tests.UNSET
cli: Cli = named_tests.UNSET


def case_fixture() -> Iterator[None]:
    global server, cli
    with corral() as server:
        cli = Cli(server.hosts)
        cli('create', '/full', '')
        cli('quota', 'set', '/full', '-B', '5')
        yield


def test_commands_omit_an_owner_description_that_exceeds_a_quota() -> None:
    for index, words in enumerate((
            ('lock',), ('lock', '-r'), ('lock', '--layout', 'curator'),
            ('elect',), ('semaphore', '-n', '2'))):
        path = '/full/%d' % index
        assert 'holds' in cli(*words, path, '--', CORRAL, 'contenders', path)


def test_explicit_lock_data_over_the_quota_is_rejected() -> None:
    cli('lock', '--data', 'too long', '/full/lock', '--', 'true', status=9)


def test_the_owner_description_is_stored_if_no_quota_is_exceeded() -> None:
    assert ' pid ' in cli('lock', '/free', '--', CORRAL, 'contenders', '/free')


def test_the_http_api_omits_an_owner_description_that_exceeds_a_quota(
) -> None:
    with Web('--servers', server.hosts) as web:
        token = web('POST', '/v1/session').json['session']
        for rest, status in (('a', 200), ('b?data=too+long', 507)):
            equal(web('POST', '/v1/lock/full/' + rest,
                      Corral_Session=token).status, status)


if __name__ == '__main__':
    named_tests.main(globals())
