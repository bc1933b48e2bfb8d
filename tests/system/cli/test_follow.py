#!/usr/bin/env python3
"""Tests the change feed (corral subscribe, GET /v1/changes, examples/follow.c)
with server crashes, discarded history and unreadable znodes. With LONG=yes, a
subscriber stays disconnected for a minute."""

import contextlib
import hmac
import http.client
import itertools
import json
import pathlib
import re
import signal
import socket
import subprocess
import tempfile
import time
from typing import Any, List, Tuple

import kazoo.exceptions
from kazoo.client import KazooClient

from harness import (apache_server, dropin, history_wire, named_tests,
                     releases, zkwire)
from harness.change_feed import (LONG, UNKNOWN, Event, end_sessions, fill,
                                 is_too_old, last_id, once, operator, server,
                                 writer)
from harness.checks import equal, wait_for
from harness.corral_cli import Cli, Follower
from harness.corral_web import Api, Web
from harness.ensemble import Ensemble, NamedPorts
from harness.fenced import SHOP, SHOP_ACL, SUPER_CONFIG, basic
from harness.history_wire import READS_PAST
from harness.processes import rss_bytes
from harness.programs import BUILD
from harness.proxy import Proxy
from harness.server_process import free_port

PAGE = 256 << 10


def until(follower: Follower, **wanted: Any) -> List[Event]:
    """Returns the subscriber's events up to the first with these fields."""
    events: List[Event] = []
    while not events or not wanted.items() <= events[-1].items():
        events.append(json.loads(follower.line()))
    return events


def changes(events: List[Event]) -> List[Tuple[str, str, Any]]:
    return [(e['type'], e['path'], e.get('data')) for e in events
            if 'type' in e]


def test_resumed_subscriber_receives_exactly_the_missed_changes() -> None:
    wanted: List[Tuple[str, str, Any]] = []

    def write(count: int) -> str:
        for _ in range(count):
            path = '/app/%d' % len(wanted)
            with contextlib.suppress(kazoo.exceptions.NodeExistsError):
                zk.retry(zk.create, path, path.encode())
            wanted.append(('created', path, path))
        return path

    with Ensemble(config=SUPER_CONFIG).running() as servers:
        cli = Cli(servers.hosts)
        with writer(servers.hosts) as zk:
            zk.create('/app')
            follower = Follower(cli, '--json', 'subscribe', '/app', '--from',
                                last_id(once(Cli(servers.leader().hosts))))
            got = until(follower, path=write(20))
            follower.end(signal.SIGKILL)
            back = time.monotonic() + (60 if LONG else 0)
            write(20)
            while time.monotonic() < back:
                zk.set('/', b'not of the subtree')
                write(1)
            follower = Follower(cli, '--json', 'subscribe', '/app', '--from',
                                last_id(got))
            # Kill every server in turn, since one of them serves the
            # subscriber.
            leader = servers.leader()
            for victim in sorted(servers.servers,
                                 key=lambda one: one is not leader):
                got += until(follower, path=write(10))
                write(5)
                victim.kill()
                write(10)
                victim.start().wait_serving()
            got += until(follower, path=write(1))
            end_sessions(servers.hosts, zk)
            got += until(follower, path=write(10))
            equal(changes(got), wanted)
            assert [e for e in got if e['event'] == 'stale']
            equal(follower.end()[0], 0)
    print('        %d changes' % len(wanted))


def large_multi(zk: KazooClient) -> List[Tuple[str, str, Any]]:
    request = zk.transaction()
    made = [('created', '/m/%04d' % i, 'x' * 150) for i in range(4000)]
    for _, path, data in made:
        request.create(path, data.encode())
    request.commit()
    return made


def test_large_multi_survives_reconnects_and_has_a_single_cursor() -> None:
    with server() as own, writer(own.hosts) as zk, \
            contextlib.closing(Proxy(own.address)) as proxy:
        zk.create('/m')
        place = last_id(once(Cli(own.hosts)))
        wanted = large_multi(zk)
        proxy.cut_after(PAGE * 3 // 2, 'down', again=PAGE * 3 // 2)
        follower = Follower(Cli(proxy.hosts), '--json', 'subscribe', '/m',
                            '--from', place)
        # The output pipe holds less than a page, so the subscriber blocks in
        # the middle of the transaction.
        got = until(follower, path='/m/0000')
        end_sessions(own.hosts, zk)
        got += until(follower, event='current')
        equal(changes(got), wanted)
        equal([e['path'] for e in got if 'path' in e and 'id' in e],
              ['/m/3999'])
        assert proxy.cuts > 1, proxy.cuts
        follower.end()


def test_server_stops_sending_to_a_subscriber_that_does_not_read() -> None:
    with server() as own, writer(own.hosts) as zk, \
            contextlib.closing(Proxy(own.address)) as proxy:
        slow = Follower(Cli(proxy.hosts), '--json', 'subscribe', '/big')
        got = until(slow, event='current')
        fill(zk, '/big', 50)
        equal(len(changes(once(Cli(own.hosts), '--from', last_id(got),
                               '/big'))), 51)
        assert proxy.bytes['down'] < 3 * PAGE, proxy.bytes
        zk.delete('/big')
        equal(len(changes(until(slow, type='deleted'))), 52)
        slow.end()


def test_cursor_is_too_old_after_a_backup_is_restored() -> None:
    with server() as own, tempfile.TemporaryDirectory() as place:
        root, cli = operator(own.hosts), Cli(own.hosts)
        root('create', '/app', 'then')
        root('backup', place + '/backup')
        root('set', '/app', 'later')
        follower = Follower(cli, '--json', 'subscribe', '/app')
        old = last_id(until(follower, event='current'))

        def example() -> List[str]:
            return subprocess.check_output(
                [BUILD + '/examples/follow', own.hosts,
                 '/app', place + '/id'], text=True, timeout=60).splitlines()

        equal(example(), ['node /app later'])
        root('set', '/app', 'last')
        equal(example(), ['set /app last'])
        equal(example(), [])
        root('restore', '--yes', place + '/backup')
        until(follower, event='too-old')
        equal(follower.process.wait(20), UNKNOWN)
        assert is_too_old(cli, old)
        equal(example(), ['the cursor is too old: reloading all znodes',
                          'node /app then'])


def test_cursor_is_too_old_once_it_leaves_the_retention_window() -> None:
    with server('historyBytes=4194304\npreAllocSize=256\n') as own, \
            writer(own.hosts) as zk:
        cli = Cli(own.hosts)
        place = last_id(once(cli))
        assert not is_too_old(cli, place)

        def has_fallen_out() -> bool:
            fill(zk, '/big', 10)
            return is_too_old(cli, place)

        wait_for(has_fallen_out, 'the place to be too old', 120)
        equal(once(cli, '--state', '/big')[0]['type'], 'node')


def test_subscriber_uses_another_server_if_the_history_has_a_gap() -> None:
    with Ensemble().running() as servers:
        leader, copied = servers.leader(), servers.followers()[0]
        whole = Cli(leader.hosts)
        whole('create', '/app')
        place = last_id(once(whole))
        whole('set', '/app', 'missed')

        def takes_a_copy() -> bool:
            copied.kill()
            with contextlib.closing(zkwire.Conn(leader.address)) as link:
                assert link.handshake()
                # Make the server lag far enough behind the leader's
                # checkpoint.
                for _ in range(21):
                    link.send(zkwire.request(1, 'setData', path='/') * 1000)
                    assert all(link.read_frame() for _ in range(1000))
                link.ask('setData', path='/', data=b'x' * 300000)
            copied.start().wait_serving()
            return is_too_old(Cli(copied.hosts), place)

        wait_for(takes_a_copy, 'a gap', 60)
        # Repeat the query, because the client shuffles its list of servers.
        both = Cli('%s,%s/app' % (copied.hosts, leader.hosts))
        for _ in range(8):
            equal(changes(once(both, '--from', place)),
                  [('set', '/', 'missed')])
        assert is_too_old(both, '0' * 32 + place[32:])


def test_acl_changes_make_a_subtree_disappear_and_reappear() -> None:
    with server() as own, writer(own.hosts) as zk:
        root = operator(own.hosts)
        zk.create('/m')
        many = [('appeared', path, data) for _, path, data in large_multi(zk)]
        follower = Follower(Cli(own.hosts), '--json', 'subscribe')
        until(follower, event='current')
        for number, (close, reopen) in enumerate((
                (('setacl', '/m', SHOP_ACL), ('setacl', '/m', 'open')),
                (('subtree-acl', 'set', '/m', SHOP_ACL),
                 ('subtree-acl', 'remove', '/m')))):
            root(*close)
            equal(changes(until(follower, type='gone'))[-1][:2],
                  ('gone', '/m'))
            root('set', '/m', 'secret')
            root('set', '/m', str(number))
            root(*reopen)
            root('set', '/', 'done')
            got = [e for e in until(follower, path='/')
                   if not e.get('path', '').startswith('/zookeeper')]
            equal(changes(got)[:-1], [('appeared', '/m', str(number))] + many)
            appeared = [e for e in got if e.get('type') == 'appeared']
            equal({(e['zxid'], e.get('id')) for e in appeared},
                  {(appeared[0]['zxid'], None)})
            assert 'id' in got[got.index(appeared[-1]) + 1]
        follower.end()


def test_a_cursor_needs_the_credentials_that_it_was_issued_for() -> None:
    """The parent is open, so no event would reveal the missed deletion."""
    with server() as own:
        old = Cli(own.hosts, CORRAL_AUTH='digest:' + SHOP)
        new = Cli(own.hosts, CORRAL_AUTH='digest:shop:new')
        old('create', '/s')
        old('create', '/s/a')
        old('setacl', '/s/a', SHOP_ACL)
        cursor = last_id(once(old, '--state', '/s'))
        anonymous = last_id(once(Cli(own.hosts), '/s'))
        old('delete', '/s/a')
        for other in new, Cli(own.hosts):
            status, _, error = other.result('subscribe', '--once', '--from',
                                            cursor, '/s')
            equal(status, UNKNOWN)
            assert b'different credentials' in error, error
        both = ('-a', 'digest:shop:new', '-a', 'digest:' + SHOP)
        old('subscribe', '--once', '--from', anonymous, '/s', status=UNKNOWN)
        Cli(own.hosts)(*both, 'subscribe', '--once', '--from', cursor, '/s',
                       status=UNKNOWN)
        equal([change[:2]
               for change in changes(once(old, '--from', cursor, '/s'))],
              [('deleted', '/s/a')])


def released_tag(credentials: str) -> str:
    """Returns the unkeyed tag that release 0.4.0 puts into a cursor."""
    value = 2166136261
    for byte in b'digest' + credentials.encode():
        value = (value ^ byte) * 16777619 % 2**32
    return '%04x' % (1 + value % 0xffff)


def test_a_cursor_does_not_reveal_the_password() -> None:
    def cursor_for(password: str) -> str:
        cli = Cli(own.hosts, CORRAL_AUTH='digest:shop:' + password)
        return last_id(once(cli, '/'))

    with server() as own:
        seen = []
        for _ in range(3):
            first, second = cursor_for('first'), cursor_for('second')
            equal(first[:24], second[:24])  # the ensemble and the epoch
            equal(first[28:32], second[28:32])  # the user name
            seen.append(first[24:28])
            with history_wire.Wire(own.address, 'shop:first') as wire:
                wire.query(history_wire.CHANGES, '/', since_zxid=1)
            own.restart()
            # Field 35 of an epoch's first transaction holds the key.
            log = b''.join(path.read_bytes()[:1 << 16] for path in
                           pathlib.Path(own.data_dir).glob('log.1.*'))
            keys = re.findall(rb'\x99\x02(.{8})', log, re.DOTALL)
            assert any(hmac.digest(key[::-1], b'epoch', 'sha256')[:7].hex()
                       == first[8:22] for key in keys)
            assert not any(key[::-1] in wire.received for key in keys)
        assert len(set(seen)) > 1, 'the tag does not depend on the key'


def test_passwords_are_checked_on_other_servers_and_after_restarts() -> None:
    with Ensemble(config=SUPER_CONFIG).running() as servers:
        cursor = last_id(once(Cli(servers.servers[0].hosts,
                                  CORRAL_AUTH='digest:' + SHOP), '/'))
        with history_wire.Wire(servers.leader().address) as wire:
            cluster = wire.page(history_wire.CHAPTERS, '/')['cluster'].hex()
        released = cluster + released_tag(SHOP) + cursor[-17:]
        Cli(servers.hosts)('create', '/a', 'new')
        for member in servers.servers:
            member.stop()
        servers.start().wait_serving()
        for member, start in itertools.product(servers.servers,
                                               (cursor, released)):
            same = Cli(member.hosts, CORRAL_AUTH='digest:' + SHOP)
            events = once(same, '--from', start, '/a')
            equal(changes(events), [('created', '/a', 'new')])
            other = Cli(member.hosts, CORRAL_AUTH='digest:shop:new')
            for rejected in start, last_id(events):
                status, _, error = other.result('subscribe', '--once',
                                                '--from', rejected, '/a')
                equal(status, UNKNOWN)
                assert b'different credentials' in error, error


def test_a_cursor_whose_password_cannot_be_checked_is_too_old() -> None:
    """The servers keep the keys of the last 128 epochs."""
    with server() as own:
        old = Cli(own.hosts, CORRAL_AUTH='digest:' + SHOP)
        new = Cli(own.hosts, CORRAL_AUTH='digest:shop:new')
        old('create', '/s')
        new('create', '/s/hidden')
        new('setacl', '/s/hidden', 'auth::cdrwa')
        cursor = last_id(once(old, '--state', '/s'))
        for elections in range(1, 129):
            own.restart()
            zkwire.open_session(own.address).close()
            if elections == 127:
                recent = last_id(once(old, '--from', cursor, '/s'))
        status, _, error = new.result('subscribe', '--once', '--from', cursor,
                                      '/s')
        equal(status, UNKNOWN)
        assert b'too old to check' in error, error
        once(old, '--from', recent, '/s')


def check_cursors_in_a_mixed_ensemble(released: str) -> None:
    with NamedPorts(3, config=SUPER_CONFIG) as servers:
        servers.start().wait_serving()
        old, new = servers.followers()
        old.stop()
        old.binary = released
        old.start().wait_serving()
        for issuer, reader in (old, new), (new, old):
            cursor = last_id(once(
                Cli(issuer.hosts, CORRAL_AUTH='digest:' + SHOP), '/'))
            path = Cli(issuer.hosts)('create', '-s', '/a', 'new').strip()
            resume = ('subscribe', '--once', '--from', cursor, '/')
            same = Cli(reader.hosts, CORRAL_AUTH='digest:' + SHOP)
            equal(changes(same.json(*resume)), [('created', path, 'new')])
            other = Cli(reader.hosts, CORRAL_AUTH='digest:other:secret')
            equal(other.result(*resume)[0], UNKNOWN)


def test_cursors_work_in_an_ensemble_with_an_older_release() -> None:
    check_cursors_in_a_mixed_ensemble(releases.program(releases.BASELINE))


def test_a_cursor_stays_valid_only_if_credentials_are_reordered() -> None:
    def logins(users: str) -> List[str]:
        return [word for user in users
                for word in ('-a', 'digest:%s:secret' % user)]

    with server() as own:
        cli = Cli(own.hosts)
        cursor = last_id(cli.json(*logins('ab'), 'subscribe', '--once'))
        cli('create', '/a', 'new')
        resume = ('subscribe', '--once', '--from', cursor, '/a')
        equal(changes(cli.json(*logins('ba'), *resume)),
              [('created', '/a', 'new')])
        for users in 'xab', 'axb', 'bxya', 'axy', 'a':
            equal(cli.result(*logins(users), *resume)[0], UNKNOWN)


def test_the_operators_cursor_survives_a_new_operator_password() -> None:
    with server() as own:
        login = ('--auth-file', own.operator_file)
        cursor = last_id(Cli(own.hosts).json(*login, 'subscribe', '--once'))
        cli = Cli(own.restart().hosts)
        cli('create', '/a', 'new')
        equal(changes(cli.json(*login, 'subscribe', '--once', '--from', cursor,
                               '/a')), [('created', '/a', 'new')])


def test_from_and_state_options_select_where_the_change_feed_starts() -> None:
    with server(READS_PAST) as own, writer(own.hosts) as zk:
        cli = Cli(own.hosts)
        first = zk.create('/a', b'1', include_data=True)[1]
        wait_for(lambda: time.time() * 1000 > first.mtime + 1, 'the clock')
        zk.create('/a/b', b'2\n')
        zk.delete('/a/b')
        every = [('created', '/a', '1'), ('created', '/a/b', '2\n'),
                 ('deleted', '/a/b', '2\n')]
        state = [('node', '/a', '1')]
        for words, wanted in (
                ((), []), (('--state',), state),
                (('--from', 'start'), every),
                (('--from', 'start', '--state'), every),
                (('--from', 'start', '-n', '2'), every[:2]),
                (('--from', hex(first.czxid), '--state'), state + every[1:]),
                (('--from', time.strftime(
                    '%Y-%m-%dT%H:%M:%S', time.gmtime(first.mtime // 1000)) +
                  '.%03dZ' % (first.mtime % 1000)), every[1:])):
            equal(changes(once(cli, '/a', *words)), wanted)
        equal(changes(once(Cli(own.hosts + '/a'), '--from', 'start'))[1][1],
              '/b')
        status, out, error = cli.result('subscribe', '/a', '--once', '--from',
                                        hex(first.czxid))
        equal(out.decode().splitlines(),
              ['0x%x created /a/b 2\\n' % (first.czxid + 1),
               '0x%x deleted /a/b' % (first.czxid + 2)])
        place = error.decode().split()[-1]
        equal(changes(once(cli, '--from', place)), [])
        assert is_too_old(cli, hex(first.czxid + 1000))
        for wrong in ('', place[:-1], place + '0', 'never'):
            cli('subscribe', '--from', wrong, status=2)


def test_servers_without_a_change_feed_return_a_clear_error() -> None:
    with server('historyBytes=0\n') as own:
        status, _, error = Cli(own.hosts).result('subscribe')
        assert status == 1 and b'historyBytes' in error, error
        with Web('--servers', own.hosts) as api:
            answer = api('GET', '/v1/changes')
            equal((answer.status, answer.json['error']), (501, 'HISTORY_OFF'))
    apache_server.require()
    with apache_server.ApacheServer() as theirs:
        status, _, error = Cli('127.0.0.1:%d' % theirs.port).result(
            'subscribe')
        assert status == 1 and b'not support history' in error, error


# ---- HTTP

def read_until(stream: http.client.HTTPResponse, name: str) -> List[Event]:
    """Parses server-sent events as a browser does, up to the first event with
    this name. Each event's ID comes from its `id:` line."""
    events: List[Event] = []
    fields: Event = {}
    while not events or events[-1]['event'] != name:
        line = stream.readline().decode()
        assert line, events[-3:]
        key, _, value = line.rstrip('\n').partition(':')
        if key:
            fields[key] = value.strip()
        elif line == '\n' and fields:
            data = json.loads(fields.pop('data'))
            equal(data.get('id', ''), fields.get('id', ''))
            events.append(dict(data, **fields))
            fields = {}
    return events


def streams_resume(api: Api, root: Cli, path: str) -> None:
    url = '/v1/changes%s?state' % path
    root('create', path, '1', SHOP_ACL)
    equal(api('GET', url).status, 403)
    with api.open('GET', url, **basic(SHOP)) as stream:
        equal(stream.getheader('Content-Type'), 'text/event-stream')
        equal([e['event'] for e in read_until(stream, 'current')],
              ['state', 'change', 'mark', 'current'])
        root('set', path, '2')
        got = read_until(stream, 'change')
    root('set', path, '3')
    with api.open('GET', url, Last_Event_ID=last_id(got),
                  **basic(SHOP)) as stream:
        equal(changes(got + read_until(stream, 'current')),
              [('set', path, '2'), ('set', path, '3')])
    other = '0' * 31 + '1-' + last_id(got).partition('-')[2]
    with api.open('GET', url, Last_Event_ID=other) as stream:
        event, = read_until(stream, 'too-old')
        equal((event['id'], event['error'], stream.read()),
              ('', 'HISTORY_UNKNOWN', b''))
    equal(api('GET', url + '&from=' + other).status, 410)
    equal(api('GET', url + '&from=never').status, 400)
    equal(api('GET', url, Last_Event_ID='7').status, 400)
    equal(api('HEAD', '/v1/changes').status, 200)


def test_http_streams_resume_from_a_cursor_and_after_a_restart() -> None:
    port = free_port()
    config = 'admin.enableServer=true\nadmin.serverPort=%d\n' % port
    with server(config) as own, Web('--servers', own.hosts) as web:
        inside = Api('127.0.0.1', port)
        streams_resume(inside, operator(own.hosts), '/inside')
        streams_resume(web, operator(own.hosts), '/web')
        with inside.open('GET', '/v1/changes') as first, \
                web.open('GET', '/v1/changes') as second:
            read_until(first, 'current')
            read_until(second, 'current')
            if LONG:
                read_until(second, 'mark')
            equal(own.stop(), 0)
            read_until(second, 'stale')
            own.start()
            Cli(own.hosts)('create', '/later')
            equal(changes(read_until(second, 'change')),
                  [('created', '/later', None)])
            equal(web.stop(), 0)


def test_stalled_http_clients_use_little_memory_and_block_nobody() -> None:
    count = 200 if LONG else 10
    with server(READS_PAST) as own, writer(own.hosts) as zk, \
            Web('--servers', own.hosts) as api, \
            contextlib.ExitStack() as links:
        fill(zk, '/big', 200)
        before = rss_bytes(api.process.pid)
        for _ in range(count):
            link = links.enter_context(socket.socket())
            link.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 4096)
            link.connect((api.host, api.port))
            link.sendall(b'GET /v1/changes/big?from=start HTTP/1.1\r\n'
                         b'Host: localhost\r\n\r\n')
        # All streams share one session, which fetches their pages in turn.
        events = api.events('/v1/changes/big?from=start')
        equal(sum(name == 'change' for name, _ in itertools.takewhile(
            lambda event: event[0] != 'current', events)), 201)
        each = (rss_bytes(api.process.pid) - before) // count
        print('        %d kB for each, of 20,000' % (each >> 10))
        assert each < 3 << 20 or dropin.sanitized(), each
        equal(api.stop(), 0)


if __name__ == '__main__':
    named_tests.main(globals())
