#!/usr/bin/env python3
"""Tests listing and closing sessions on an ensemble of three servers, through
the CLI, the HTTP API and the two operations of the wire protocol."""

import http.client
import json
import os
import re
from typing import Any, Dict, Iterator, List

from kazoo.client import KazooState

from harness import apache_server, named_tests, zkwire
from harness.checks import equal, wait_for
from harness.corral_cli import Cli, Follower
from harness.corral_web import Api, Web
from harness.ensemble import Ensemble, Member, NamedPorts
from harness.fenced import basic
from harness.kazoo_client import Kazoo
from harness.server_process import free_port
from harness.zkwire import NO_AUTH

# All tests share this ensemble.
ENSEMBLE: Ensemble = named_tests.UNSET
ADMIN_PORT = 0  # the HTTP port of the first server


def operator(hosts: str, member: int = 0) -> Cli:
    """Returns a CLI that connects to any server with the operator credentials
    of one server."""
    return Cli(hosts, CORRAL_AUTH='digest:' +
               ENSEMBLE.servers[member].operator_login())


def client(member: Member, name: str = '') -> Kazoo:
    return Kazoo(member.hosts, name and name + ':secret')


def id_of(zk: Kazoo) -> str:
    return '0x%x' % (zk.client_id[0] & (2 ** 64 - 1))


def find(lines: List[Dict[str, Any]], session: str) -> Dict[str, Any]:
    return next(line for line in lines if line['session'] == session)


def test_every_session_is_listed_once_and_can_be_filtered() -> None:
    clients = [client(member, 'user%d' % i)
               for i, member in enumerate(ENSEMBLE.servers)]
    for i, zk in enumerate(clients):
        for k in range(i + 1):
            zk.create('/mine%d-%d' % (i, k), ephemeral=True)
            zk.exists('/x%d' % k, watch=lambda event: None)
    for known in range(3):  # The CLI finds the other servers from any one.
        lines = operator(ENSEMBLE.servers[known].hosts, known).json('sessions')
        equal(len(lines), 3)
        for i, zk in enumerate(clients):
            line = find(lines, id_of(zk))
            equal((line['server'], line['ephemerals'], line['watches'],
                   line['address'], line['connected'], line['ends_ms']),
                  (ENSEMBLE.servers[i].hosts, i + 1, i + 1, '127.0.0.1', True,
                   None))
            equal(line['port'], zk._connection._socket.getsockname()[1])
            equal(line['ids'], [{'scheme': 'digest', 'id': 'user%d' % i}])
            assert 0 <= line['heard_ms'] < 10000 and line['connected_ms'] >= 0
    cli = operator(ENSEMBLE.hosts)
    text = cli('sessions')
    equal([line.split()[0] for line in text.splitlines()[1:]],
          [id_of(zk) for zk in reversed(clients)])  # most ephemerals first
    assert all(len(line) <= 110 for line in text.splitlines()), text
    equal([line['session']
           for line in cli.json('sessions', '--identity', 'user1')],
          [id_of(clients[1])])
    equal(len(cli.json('sessions', '--ephemerals', '2')), 2)
    equal(len(cli.json('sessions', '-n', '1')), 1)
    equal(len(cli.json('sessions', id_of(clients[0]))), 1)
    equal(cli.json('sessions', '--address', '10.'), [])
    equal(cli.json('sessions', '--by', 'address'),
          [{'address': '127.0.0.1', 'sessions': 3, 'ephemerals': 6,
            'watches': 6}])
    for zk in clients:
        zk.disconnect()


def test_a_path_selects_the_owner_of_an_ephemeral_znode() -> None:
    owner, other = (client(ENSEMBLE.servers[2], name)
                    for name in ('owner', 'other'))
    owner.create('/owned/by', ephemeral=True, makepath=True)
    port = owner._connection._socket.getsockname()[1]
    hosts = ENSEMBLE.servers[0].hosts
    cli = operator(hosts)
    line, = cli.json('sessions', '/owned/by')
    equal((line['session'], line['server'], line['port']),
          (id_of(owner), ENSEMBLE.servers[2].hosts, port))
    status, out, err = operator(hosts + '/owned').result('sessions', '/by')
    assert status == 0 and re.search(
        rb'127\.0\.0\.1:%d .* digest:owner\n$' % port, out), (out, err)
    assert b'ss -tnp sport = :%d' % port in err, err
    equal({line['session']
           for line in cli.json('sessions', '/owned/by', id_of(other))},
          {id_of(owner), id_of(other)})
    for user, path, status, reason in (
            (cli, '/owned', 1, b'not ephemeral'),
            (cli, '/missing', 3, b'/missing'),
            (cli, '/a//b', 2, b'/a//b'),
            (cli, 'owned/by', 2, b'absolute path'),
            (Cli(hosts), '/owned/by', 6, b'administrator')):
        result = user.result('sessions', path)
        assert result[:2] == (status, b'') and reason in result[2], result
    cli('session', 'close', '/owned/by', status=2)
    owner.disconnect()
    other.disconnect()


def test_disconnected_session_is_listed_until_it_expires() -> None:
    member = ENSEMBLE.followers()[0]
    link = zkwire.open_session(member.address, timeout=8000)
    session = '0x%x' % link.session
    link.sock.close()

    def left() -> Any:
        line = find(operator(ENSEMBLE.hosts).json('sessions'), session)
        return None if line['connected'] else line

    line = wait_for(left, 'the lost connection')
    assert line['server'] is None and 0 < line['ends_ms'] <= 12000, line
    assert 'not connected, expires in' in operator(ENSEMBLE.hosts)('sessions')
    wait_for(lambda: not operator(ENSEMBLE.hosts).json('sessions', session),
             'its end')


def test_operator_can_close_a_session_and_the_close_is_audited() -> None:
    zk = client(ENSEMBLE.servers[2])
    zk.create('/held', ephemeral=True)
    states: List[str] = []
    zk.add_listener(states.append)
    session = id_of(zk)
    for member in range(3):  # Try the leader and both followers.
        cli = operator(ENSEMBLE.servers[member].hosts, member)
        cli('session', 'close', '0x123', status=3)
    equal(Cli(ENSEMBLE.hosts).result('session', 'close', session)[0], 6)
    follower = ENSEMBLE.followers()[0]
    operator(follower.hosts)('session', 'close', session)
    wait_for(lambda: KazooState.LOST in states, 'the client to hear of it')
    other = client(ENSEMBLE.servers[0])
    other.sync('/')
    equal(other.exists('/held'), None)
    other.disconnect()
    zk.disconnect()
    audit = follower.log_text()
    assert 'operation=endSession' in audit and 'ended=' + session in audit


def test_group_member_reports_a_closed_session_once() -> None:
    cli = operator(ENSEMBLE.hosts)
    member = Follower(Cli(ENSEMBLE.hosts), 'member', 'join', '/group', 'm')
    equal(member.line(), 'joined m')
    cli('sync', '/')
    owner = re.search(r'(?i)owner\W+(0x\w+)', cli('stat', '/group/m'))
    assert owner
    cli('session', 'close', owner[1])
    out, _ = member.process.communicate(timeout=20)
    equal(member.text + out, b'lost m\n')


def test_whoami_warns_only_about_unverified_passwords() -> None:
    equal(operator(ENSEMBLE.hosts).result('whoami')[::2], (0, b''))
    wrong = Cli(ENSEMBLE.hosts, CORRAL_AUTH='digest:super:old')
    assert b'not verified' in wrong.result('whoami')[2]


def test_only_administrators_can_list_or_close_sessions() -> None:
    status, out, error = Cli(ENSEMBLE.hosts).result('sessions')
    equal((status, out.count(b'\n')), (6, 0))
    assert b'--operator' in error, error
    # These credentials could predate a restart, or come from an old release.
    status, _, error = Cli(
        ENSEMBLE.hosts, CORRAL_AUTH='digest:super:old').result('sessions')
    assert status == 6 and b'each time it starts' in error, error
    link = zkwire.open_session(ENSEMBLE.servers[0].address)
    for xid, op in enumerate(('sessions', 'endSession')):
        link.send_request(xid, op, session=1)
        equal(link.read_reply().err, NO_AUTH)
    link.sock.close()


def test_session_list_reports_an_unreachable_server() -> None:
    gone = ENSEMBLE.followers()[0]
    zk = client(gone)
    keeper = client(ENSEMBLE.leader())
    ids = id_of(zk), id_of(keeper)
    gone.kill()
    cli = operator(ENSEMBLE.hosts)
    status, out, error = cli.result('--json', '--timeout', '3s', 'sessions')
    lines = [json.loads(line) for line in out.splitlines()]
    equal(status, 1)
    assert gone.hosts.encode() in error, error
    equal([find(lines, session)['connected'] for session in ids],
          [None, True])
    gone.start()
    ENSEMBLE.wait_serving()
    zk.disconnect()
    keeper.disconnect()


def test_session_list_is_complete_across_several_pages() -> None:
    """Opens more sessions than fit into one page of the reply."""
    links = []
    for i in range(900):
        # Send the handshake immediately, because a server closes a connection
        # that stays silent for ten seconds.
        links.append(zkwire.Conn(ENSEMBLE.servers[i % 3].address))
        links[-1].send(zkwire.connect(timeout=30000))
    for link in links:
        assert link.read_connect_response()
    zk = client(ENSEMBLE.servers[0])
    lines = operator(ENSEMBLE.hosts).json('sessions')
    listed = [line['session'] for line in lines]
    equal(len(set(listed)), len(listed))
    equal({'0x%x' % link.session for link in links} - set(listed), set())
    text = operator(ENSEMBLE.hosts)('sessions')
    equal(len(text.splitlines()), 21)
    zk.disconnect()
    for link in links:
        link.send_request(1, 'closeSession')
        link.read_reply()
        link.sock.close()


def check_api(api: Api, **login: str) -> None:
    zk = client(ENSEMBLE.servers[1])
    session = id_of(zk)
    answer = api('GET', '/v1/sessions', **login)
    equal(answer.status, 200)
    line = find(answer.json['sessions'], session)
    equal((line['server'], answer.json['whole'],
           [server['problem'] for server in answer.json['servers']]),
          (ENSEMBLE.servers[1].hosts, True, [None] * 3))
    zk.ensure_path('/held')
    lock = zk.Lock('/held', 'k')
    lock.acquire()
    for answer, address in (
            (api('GET', '/v1/lock/held'), None),
            (api('GET', '/v1/lock/held?addresses'), None),
            (api('GET', '/v1/lock/held?addresses', **login), '127.0.0.1')):
        node, = answer.json['line']
        equal((node['data'], node['holds'], node['session'], node['address']),
              ('k', True, session, address))
    equal(api('DELETE', '/v1/sessions/' + session).status, 403)
    equal(api('DELETE', '/v1/sessions/' + session, **login).status, 204)
    equal(api('DELETE', '/v1/sessions/' + session, **login).status, 404)
    equal(api('GET', '/v1/sessions').status, 403)
    zk.disconnect()


def test_http_api_lists_and_closes_sessions_for_administrators_only() -> None:
    login = basic(ENSEMBLE.servers[0].operator_login())
    with Web('--servers', ENSEMBLE.hosts) as web:
        check_api(web, **login)
    check_api(Api('127.0.0.1', ADMIN_PORT), **login)


def test_restore_accepts_the_operator_credentials_of_a_follower() -> None:
    """Only the leader performs a restore, so it must accept the operator
    credentials of a follower."""
    follower = ENSEMBLE.followers()[0]
    file = os.path.join(ENSEMBLE.directory, 'backup')
    cli = operator(follower.hosts, follower.id - 1)
    cli('backup', file)
    cli('restore', '--yes', '--no-lock-wait', file)


def test_local_session_is_listed_and_closed_through_another_server() -> None:
    """Only its own server knows a local session, but the CLI can close the
    session when it is connected to any server."""
    with NamedPorts(kind='corral', config='administrators=ip:127.0.0.1\n'
                    'localSessionsEnabled=true\n').running() as e:
        link = zkwire.open_session(e.servers[2].address)
        session = '0x%x' % (link.session & (2 ** 64 - 1))
        cli = Cli(e.servers[0].hosts)
        line = find(cli.json('sessions'), session)
        equal((line['local'], line['server']), (True, e.servers[2].hosts))
        cli('session', 'close', session)
        equal(link.read_frame(), None)
        cli('session', 'close', session, status=3)


def asked_from(address: str, port: int, path: str, **headers: str) -> Any:
    """Returns the HTTP API's response to a client at this address."""
    link = http.client.HTTPConnection('127.0.0.1', port, timeout=60,
                                      source_address=(address, 0))
    link.request('GET', path, headers=headers)
    with link.getresponse() as answer:
        return json.loads(answer.read())


def test_unauthenticated_http_client_cannot_see_the_other_servers() -> None:
    """The result must not depend on which client made the previous request."""
    port = free_port()
    with NamedPorts(kind='corral', config='enforce.auth.enabled=true\n'
                    'enforce.auth.schemes=digest\n') as e:
        e.servers[0].config += 'admin.serverPort=%d\n' % port
        e.start()
        e.wait_serving()
        known = basic('bob:pw')
        nobody: Dict[str, str] = {}
        with Web('--servers', e.servers[0].hosts) as web:
            for at in port, web.port:
                for quorum in True, False:
                    if not quorum:
                        e.servers[1].pause()
                        e.servers[2].pause()
                        wait_for(lambda: not asked_from(
                            '127.0.0.1', at, '/v1/ensemble')['serves'],
                                 'the loss of the quorum')
                    for headers, count in ((known, 3), (nobody, 1),
                                           (known, 3)):
                        answer = asked_from('127.0.0.1', at, '/v1/ensemble',
                                            **headers)
                        equal((len(answer['servers']), answer['missing'],
                               answer['serves']),
                              (count, 3 - count if quorum else 0, quorum))
                e.servers[1].resume()
                e.servers[2].resume()
                e.wait_serving()


def test_load_report_hides_details_from_non_administrators() -> None:
    """The server queries the other servers, which treat it as an administrator
    because of its address. The HTTP client must not inherit that privilege."""
    port = free_port()
    with NamedPorts(kind='corral',
                    config='administrators=ip:127.0.0.1\n') as e:
        e.servers[0].config += 'admin.serverPort=%d\n' % port
        e.start()
        e.wait_serving()
        zk = client(e.servers[1], 'bobby')
        zk.create('/secret')
        for _ in range(100):
            zk.get('/secret')
        seen = asked_from('127.0.0.1', port, '/v1/load')
        assert 'secret' in str(seen['loudest']), seen

        def large_write_is_listed() -> bool:
            """A request that takes less than 1 ms is never listed."""
            zk.set('/secret', bytes(1_000_000))
            load = asked_from('127.0.0.1', port, '/v1/load')
            return 'secret' in str(load['slowest'])

        wait_for(large_write_is_listed, 'a write among the slowest requests')
        unseen = asked_from('127.0.0.2', port, '/v1/load')
        equal((unseen['loudest'], len(unseen['slowest']) > 0), (None, True))
        assert not re.search('secret|bobby|127.0.0.1[^:]|0x', str(unseen)), \
            unseen
        zk.disconnect()


def test_session_commands_report_that_zookeeper_is_unsupported() -> None:
    apache_server.require()
    with apache_server.ApacheServer() as apache:
        hosts = '127.0.0.1:%d' % apache.port
        status, _, error = Cli(hosts).result('sessions')
        equal(status, 7)
        assert b'runs ZooKeeper' in error, error
        status, _, error = Cli(hosts).result('session', 'close', '0x1')
        equal(status, 1)
        assert b'runs ZooKeeper' in error, error


def script_fixture() -> Iterator[None]:
    global ENSEMBLE, ADMIN_PORT
    ADMIN_PORT = free_port()
    with NamedPorts(servers=3, config='audit.enable=true\n') as ENSEMBLE:
        ENSEMBLE.servers[0].config += 'admin.serverPort=%d\n' % ADMIN_PORT
        ENSEMBLE.start()
        ENSEMBLE.wait_serving()
        yield


if __name__ == '__main__':
    named_tests.main(globals())
