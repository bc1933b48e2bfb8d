#!/usr/bin/env python3
"""Tests that replaced and deleted values are private with default settings,
and that subscribers still receive every change from their start.

LONG=yes also runs the servers and the corral command of the baseline."""

import contextlib
import itertools
import json
import os
import signal
import subprocess
import urllib.request
from typing import Any, Dict, Iterator, List, Optional, Sequence, Tuple

from harness import baseline_programs, history_wire as h, named_tests, releases
from harness.change_feed import UNKNOWN, last_id, once
from harness.checks import equal
from harness.corral_cli import Cli, Follower
from harness.corral_server import CorralServer
from harness.corral_web import Web
from harness.ensemble import Ensemble, Member
from harness.fenced import hashed
from harness.programs import BUILD, CORRAL
from harness.proxy import Proxy
from harness.tls_dir import certificates, tls_ensemble

NO_AUTH = 6  # the exit status
SECRET = 'hunter2'
ANNA, BOB, OPS = 'anna:hers', 'bob:his', 'ops:pw'


def login(hosts: str, user: str) -> Cli:
    return Cli(hosts, CORRAL_AUTH='digest:' + user)


def operator(server: Any, *words: str) -> str:
    return str(Cli(server.hosts)(
        '--auth-file', os.path.join(server.data_dir, 'operator.auth'), *words))


def last_change(cli: Cli, path: str) -> str:
    return str(cli.json('log', '-R', '-n', '1', path)[0]['zxid'])


def replace_secret(cli: Cli, path: str, acl: str = 'open') -> str:
    """Returns the zxid at which the znode held the secret."""
    cli('create', '-p', path, SECRET, acl)
    zxid = last_change(cli, path)
    cli('set', path, 'public')
    return zxid


def sees_secret(cli: Cli, path: str, zxid: str) -> bool:
    """Tries every command that reads the past. They must all agree."""
    seen = set()
    for words, refusal in ((('get', '--at', zxid, path), NO_AUTH),
                           (('export', '--at', zxid, path), NO_AUTH),
                           (('diff', '--at', zxid, path), NO_AUTH),
                           (('revert', '--dry-run', '-p', '--at', zxid, path),
                            NO_AUTH),
                           (('subscribe', '--once', '--state', '--from', zxid,
                             path), UNKNOWN),
                           (('subscribe', '--once', '--from', 'start', path),
                            UNKNOWN),
                           (('log', '-p', path), 0)):
        status, out, err = cli.result(*words)
        shown = SECRET.encode() in out + err
        seen.add(shown)
        equal((words, status), (words, 0 if shown else refusal))
        assert shown or b'replaced and deleted values' in err, (words, err)
    equal(len(seen), 1)
    return seen.pop()


def values(events: Sequence[Dict[str, Any]]) -> List[str]:
    return [event['data'] for event in events if event['event'] == 'change']


def write(cli: Cli, path: str, *data: str) -> None:
    for value in data:
        cli('set', path, value)


def restart(ensemble: Ensemble, server: Member) -> None:
    server.stop()
    server.start()
    ensemble.wait_serving()


def test_only_administrators_and_named_users_read_the_past() -> None:
    with CorralServer('administrators=digest:%s\n' % hashed(OPS)) as server:
        anyone = Cli(server.hosts)
        anna, bob, ops = (login(server.hosts, user)
                          for user in (ANNA, BOB, OPS))
        zxid = replace_secret(anna, '/open')
        equal([sees_secret(cli, '/open', zxid) for cli in (anyone, anna, ops)],
              [False, False, True])
        anyone('setacl', '/open', 'world:anyone:r,digest:%s:r' % hashed(BOB))
        assert not sees_secret(bob, '/open', zxid)
        replace_secret(
            anna, '/named', 'world:anyone:cdrwa,digest:%s:r,digest:%s:w' % (
                hashed(ANNA), hashed(BOB)))
        equal([SECRET in cli('log', '-p', '/named') for cli in
               (anyone, anna, login(server.hosts, 'anna:guess'), bob)],
              [False, True, False, False])
        zxid = replace_secret(anna, '/address', 'ip:127.0.0.1:cdrwa')
        assert not sees_secret(anyone, '/address', zxid)


def test_a_subtree_acl_grants_the_past_to_the_users_that_it_names() -> None:
    with CorralServer() as server:
        anyone, anna = Cli(server.hosts), login(server.hosts, ANNA)
        zxid = replace_secret(anyone, '/app/password')
        operator(server, 'subtree-acl', 'set', '/app',
                 'world:anyone:r,digest:%s:cdrwa' % hashed(ANNA))
        assert sees_secret(anna, '/app/password', zxid)
        assert not sees_secret(anyone, '/app/password', zxid)


def test_names_and_current_values_stay_readable() -> None:
    with CorralServer() as server:
        cli = Cli(server.hosts)
        cli('create', '-p', '/app/kept', 'still')
        zxid = replace_secret(cli, '/app/password')
        cli('delete', '/app/password')
        equal(cli('get', '--at', zxid, '/app/kept').strip(), 'still')
        assert b'/app/password: permission denied' in cli.result(
            'revert', '-R', '--at', zxid, '/app')[2]
        equal(cli('ls', '--at', zxid, '/app').split(), ['kept', 'password'])
        for words in ['stat'], ['ls', '-s']:
            assert b'withheld' in cli.result(*words, '--at', zxid,
                                             '/app/password')[2], words
        equal([(one['data_missing'], one['stat']['bytes'])
               for one in cli.json('log', '-p', '/app/password')],
              [('withheld', 0)] * 3)
        with Web('--servers', server.hosts) as web:
            equal([child.get('data_missing') for child in web(
                'GET', '/v1/children/app?stat&at=' + zxid).json['children']],
                [None, 'withheld'])
        cli('undo', '--yes', last_change(cli, '/app/kept'))
        equal(cli('ls', '/app'), '')


def test_the_end_of_a_page_does_not_reveal_a_withheld_length() -> None:
    with CorralServer() as server:
        with h.Wire(server.address) as wire:
            Cli(server.hosts)('create', '/app')
            for value in b'x' * 500000, b'public':
                wire.must('setData', path='/app', data=value, version=-1)
        with h.Wire(server.address) as wire:
            page = wire.query(h.LOG, '/app', options=h.VALUES)
            equal([entry['data'] for entry in page['entries']],
                  [b'public', None, None])


def test_an_export_of_the_present_survives_a_concurrent_write() -> None:
    """The export is too large for the buffers, so it waits for its reader."""
    with CorralServer('forceSync=no\n') as server, Web(server.hosts) as web, \
            h.Wire(server.address) as wire:
        def check(export: Any) -> None:
            export.read(1)
            wire.must('setData', path='/z', data=b'later')
            assert SECRET.encode() in export.read()
            wire.must('setData', path='/z', data=SECRET.encode())

        for number in range(80):
            wire.must('create', path='/%d' % number, data=b'x' * 200000)
        wire.must('create', path='/z', data=SECRET.encode())
        with Cli(server.hosts).start('export', '--at', 'now', '/',
                                     stdout=subprocess.PIPE) as process:
            check(process.stdout)
        equal(process.returncode, 0)
        with urllib.request.urlopen(web.url.rstrip('/') +
                                    '/v1/export/?at=now') as response:
            check(response)


def test_no_undo_works_from_a_partial_view() -> None:
    with CorralServer() as server, h.Wire(server.address, ANNA) as wire:
        anna = login(server.hosts, ANNA)
        anna('create', '-p', '/app/own', '1', 'creator')
        anna('create', '/app/open', SECRET)
        before = last_change(anna, '/app')
        changed = hex(wire.must('multi', ops=[
            ('setData', dict(path=path, data=b'2'))
            for path in ('/app/own', '/app/open')]).zxid)
        anna('undo', '--yes', changed, status=NO_AUTH)
        anna('revert', '--yes', '-R', '--at', before, '/app', status=NO_AUTH)
        equal(anna('get', '/app/own').strip(), '2')
        anna('undo', '--yes', changed, '/app/own')
        equal(anna('get', '/app/own').strip(), '1')
        anna('deleteall', '/app')
        anna('undo', '--yes', last_change(anna, '/'), status=NO_AUTH)
        anna('revert', '--yes', '--deleted', '/app', status=NO_AUTH)
        assert 'app' not in anna('ls', '/')
        operator(server, 'revert', '--yes', '--deleted', '/app')
        equal(anna('get', '/app/open').strip(), '2')


def test_an_undo_fails_if_it_cannot_compare_a_later_znode() -> None:
    """The data decides whether the later znode was a restored copy."""
    with CorralServer() as server:
        anyone, anna = Cli(server.hosts), login(server.hosts, ANNA)
        for path in '/a', '/b':
            anna('create', path, 'hers', 'creator')
        anna('multi', stdin=b'delete /a\ndelete /b\n')
        deletion = last_change(anna, '/')
        anyone('create', '/a', 'other')
        anyone('delete', '/a')
        status, plan, error = anna.result('undo', '--yes', deletion)
        equal((status, plan), (NO_AUTH, b''))
        assert b'replaced and deleted values' in error, error
        equal(anna('ls', '/').split(), ['zookeeper'])
        anna('undo', '--yes', deletion, '/b')
        operator(server, 'undo', '--yes', deletion, '/a')
        equal([anna('get', path) for path in ('/a', '/b')], ['hers'] * 2)


def test_a_subscriber_resumes_on_any_server_after_elections() -> None:
    with Ensemble(servers=3, config='forceSync=no\n') as ensemble:
        ensemble.start().wait_serving()
        everywhere = Cli(ensemble.hosts)
        replace_secret(everywhere, '/app')
        first = cursor = last_id(once(everywhere, '/app'))
        for server in ensemble.servers:
            write(everywhere, '/app', 'a', 'b')
            restart(ensemble, ensemble.leader())
            write(everywhere, '/app', 'c', 'd')
            events = once(Cli(server.hosts), '--from', cursor, '/app')
            equal(values(events), list('abcd'))
            cursor = last_id(events)
        events = once(everywhere, '--from', first, '/app')
        equal(values(events), list('abcd') * 3)
        equal(values(once(everywhere, '--from', events[2]['id'], '/app')),
              list('cd' + 'abcd' * 2))


def test_a_cursor_covers_a_subtree_that_becomes_readable() -> None:
    with CorralServer() as server:
        cli, anna = Cli(server.hosts), login(server.hosts, ANNA)
        cli('create', '/app')
        anna('create', '/app/sub', '', 'creator')
        anna('create', '/app/sub/x', 'old')
        chrooted = Cli(server.hosts + '/app')
        cursors = [last_id(once(cli, '/')), last_id(once(chrooted, '/'))]
        anna('setacl', '/app/sub', 'world:anyone:cdrwa')
        write(cli, '/app/sub/x', 'new')
        for subscriber, cursor in zip((cli, chrooted), cursors):
            equal(values(once(subscriber, '--from', cursor, '/'))[1:],
                  ['old', 'new'])
        equal(values(once(cli, '--from', cursors[0], '/app/sub'))[1:],
              ['old', 'new'])


def test_an_edited_cursor_reveals_nothing() -> None:
    """The gateway's session is older than the secret, and all anonymous HTTP
    clients share it."""
    with CorralServer() as server, Web(server.hosts) as web:
        cli = Cli(server.hosts)
        equal(web('GET', '/v1/node/').status, 200)
        other = last_id(once(cli, '/other'))
        below = last_id(once(cli, '/app/below'))
        early = replace_secret(cli, '/app')
        cursor = last_id(once(cli, '/app'))
        before = '%016x' % (int(early, 16) - 1)
        for start in (other, below, cursor[:65] + before, '0x' + before,
                      cursor[:32] + before + cursor[48:65] + before,
                      cursor[:32] + before + '0' * 16 + '-' + before):
            status, out, _ = cli.result('subscribe', '--once', '--from', start,
                                        '/app')
            equal((status, out), (UNKNOWN, b''))
            equal(web('GET', '/v1/changes/app?from=' + start).status, 410)
        equal(web('GET', '/v1/node/app?at=' + early).status, 403)
        log = web('GET', '/v1/log/app?values').body
        assert b'withheld' in log and SECRET.encode() not in log, log
        equal(json.loads(log)['changes'][0]['users'], None)
        equal(web('GET', '/v1/history').json['chapters'][-1]['bytes'], None)


def test_other_identities_require_a_reload() -> None:
    with CorralServer() as server:
        cli = Cli(server.hosts)
        users: List[List[str]] = [[], [ANNA], [ANNA, BOB], ['anna:other']]
        options = [[word for user in some
                    for word in ('--auth', 'digest:' + user)]
                   for some in users]
        for first in options:
            cursor = last_id(once(cli, *first, '/'))
            for second in options:
                cli('subscribe', '--once', *second, '--from', cursor, '/',
                    status=0 if first == second else UNKNOWN)


def test_another_address_requires_a_reload_only_under_ip_acls() -> None:
    with CorralServer() as server, contextlib.closing(
            Proxy(server.address, source='127.0.0.2')) as proxy:
        here, moved = Cli(server.hosts), Cli(proxy.hosts)
        here('create', '/app')
        here('create', '/app/shared', '', 'world:anyone:r,ip:127.0.0.1:cdrwa')
        for path in '/app/local', '/other', '/app/hidden':
            here('create', path, '', 'ip:127.0.0.1:cdrwa')
        operator(server, 'subtree-acl', 'set', '/app/hidden',
                 'digest:%s:cdrwa' % hashed(ANNA))
        cursor = last_id(once(here, '/app'))
        for path in '/app', '/app/shared', '/other':
            write(here, path, 'a')
        write(login(server.hosts, ANNA), '/app/hidden', 'b')
        events = once(moved, '--from', cursor, '/app')
        equal(values(events), ['a', 'a'])
        write(here, '/app/local', 'c')
        for start in cursor, last_id(events):
            status, _, error = moved.result('subscribe', '--once', '--from',
                                            start, '/app')
            assert status == UNKNOWN and b'another IP address' in error, error
            equal(values(once(here, '--from', start, '/app'))[-1], 'c')
        cursor = last_id(once(moved, '--state', '/app'))
        write(here, '/app/local', 'd')
        equal(values(once(moved, '--from', cursor, '/app')), [])
        here('subscribe', '--once', '--from', cursor, '/app', status=UNKNOWN)


def test_a_certificate_is_an_identity_for_the_past_and_for_cursors() -> None:
    certificates().cert('client', 'bob')
    with tls_ensemble(servers=1).running() as ensemble:
        admin, alice, bob = (
            Cli(ensemble.hosts, CORRAL_TLS_DIR=certificates().client(name))
            for name in ('admin', 'alice', 'bob'))
        zxid = replace_secret(admin, '/app',
                              'world:anyone:cdrwa,x509:CN=alice:r')
        equal([sees_secret(cli, '/app', zxid) for cli in (admin, alice, bob)],
              [True, True, False])
        cursor = last_id(once(bob, '/app'))
        write(bob, '/app', 'a', 'b')
        equal(values(once(bob, '--from', cursor, '/app')), ['a', 'b'])
        status, _, error = alice.result('subscribe', '--once', '--from',
                                        cursor, '/app')
        assert status == UNKNOWN and b'different credentials' in error, error


def test_without_a_grant_the_feed_extends_to_the_session_start() -> None:
    with CorralServer() as server:
        cli = Cli(server.hosts)
        early = int(replace_secret(cli, '/app'), 16)
        with h.Wire(server.address) as wire:
            start = wire.must('sync', path='/').zxid
            write(cli, '/app', 'a', 'b')
            page = wire.query(h.CHANGES, '/app', zxid=start, options=h.VALUES)
            equal([entry['data'] for entry in page['entries']], [b'a', b'b'])
            page = wire.query(h.CHANGES, '/app', zxid=early - 1,
                              options=h.VALUES)
            equal((page['outcome'], page['notes'], page['entries']),
                  (h.UNKNOWN, h.VALUES_WITHHELD, []))
            # A cache asks only which znodes have changed.
            page = wire.query(h.CHANGES, '/app', zxid=early - 1)
            equal(len(page['entries']), 4)
            page = wire.query(h.LOG, '/app', options=h.VALUES)
            equal([entry['data'] for entry in page['entries']],
                  [b'b', None, None, None])


class Program(Cli):
    """A program of any release."""

    def __init__(self, path: str, hosts: str) -> None:
        super().__init__(hosts)
        self.path = path

    def start(self, *args: str, **options: Any) -> Any:
        return subprocess.Popen([self.path, *args], env=self.env, **options)

    def subscribe_once(self, *words: str) -> Tuple[int, List[Dict[str, Any]]]:
        process = self.start('--json', 'subscribe', '--once', *words,
                             stdout=subprocess.PIPE)
        out = process.communicate(timeout=60)[0]
        return process.returncode, [json.loads(line)
                                    for line in out.splitlines()]


@contextlib.contextmanager
def subscribed(program: Program) -> Iterator[Follower]:
    follower = Follower(program, '--json', 'subscribe', '/app')
    try:
        while json.loads(follower.line())['event'] != 'current':
            pass
        yield follower
    finally:
        follower.process.kill()
        follower.process.communicate()


def expect_flag(cache: Follower, value: str) -> None:
    while cache.line() != 'feature flag /flags/x is ' + value:
        pass


@contextlib.contextmanager
def cached(examples: str, hosts: str) -> Iterator[Follower]:
    """Runs examples/cache, which prints the value of /flags/x."""
    cache = Follower(Program(examples + '/cache', hosts), hosts, '/flags', 'x')
    try:
        expect_flag(cache, 'off')
        yield cache
    finally:
        cache.process.kill()
        cache.process.communicate()


def receive(follower: Follower, count: int) -> List[str]:
    received: List[str] = []
    while len(received) < count:
        received += values([json.loads(follower.line())])
    return received


def test_subscribers_and_caches_survive_an_upgrade_and_rollback() -> None:
    old_server = releases.program(releases.BASELINE)
    old_corral = releases.program(releases.BASELINE, 'corral')
    old_examples = baseline_programs.released_examples()
    with Ensemble(servers=3, config='forceSync=no\n'
                  'maxSessionTimeout=60000\n') as ensemble:
        for server in ensemble.servers:
            server.binary = old_server
        ensemble.start().wait_serving()
        cli = Cli(ensemble.hosts)
        old, new = (Program(path, ensemble.hosts)
                    for path in (old_corral, CORRAL))
        cli('create', '/app')
        cli('create', '-p', '/flags/x', 'off')
        flags = itertools.cycle(['on', 'off'])
        cli('create', '/own', '', 'world:anyone:cdrwa,digest:%s:r' %
            hashed(ANNA))
        anna = '--auth', 'digest:' + ANNA
        anonymous_cursor = last_id(old.subscribe_once('/app')[1])
        named_cursor = last_id(old.subscribe_once(*anna, '/own')[1])
        write(cli, '/own', '1', '2')

        def switch(binary: Optional[str]) -> None:
            """Restarts each server while the clients are paused."""
            clients = first, second, old_cache, new_cache
            for server, flag in zip(ensemble.servers, flags):
                for client in clients:
                    client.process.send_signal(signal.SIGSTOP)
                write(cli, '/app', 'a', 'b')
                server.binary = binary
                restart(ensemble, server)
                write(cli, '/app', 'c', 'd')
                write(cli, '/flags/x', 'replaced', flag)
                for client in clients:
                    client.process.send_signal(signal.SIGCONT)
                for follower in first, second:
                    equal(receive(follower, 4), list('abcd'))
                for cache in old_cache, new_cache:
                    expect_flag(cache, flag)

        with subscribed(old) as first, subscribed(new) as second, \
                cached(old_examples, ensemble.hosts) as old_cache, \
                cached(BUILD + '/examples', ensemble.hosts) as new_cache:
            switch(None)
            for program in old, new:
                status, events = program.subscribe_once(
                    '--from', anonymous_cursor, '/app')
                equal((status, values(events), events[-1]['event']),
                      (UNKNOWN, [], 'too-old'))
                status, events = program.subscribe_once(
                    *anna, '--from', named_cursor, '/own')
                equal((status, values(events)), (0, ['1', '2']))
            assert old.start('undo', '--yes',
                             last_change(cli, '/app')).wait(60) != 0
            equal(cli('get', '/app').strip(), 'd')
            cursor = last_id(once(cli, '/app'))
            switch(old_server)
        status, events = new.subscribe_once('--from', cursor, '/app')
        equal((status, values(events)), (0, list('abcd') * 3))
        equal(old.subscribe_once('--from', cursor, '/app')[0], UNKNOWN)


if __name__ == '__main__':
    named_tests.main(globals())
