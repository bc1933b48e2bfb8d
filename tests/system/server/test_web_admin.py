"""Tests corrald's HTTP endpoints: ZooKeeper's /commands, the health checks and
the metrics. If Apache ZooKeeper and the dependencies of its AdminServer are
installed, the fields of each command are compared with Apache's."""

import http.client
import json
import os
import re
import shutil
import signal
import socket
import ssl
import subprocess
import tempfile
import threading
from typing import Any, Dict, Iterator, List, Optional, Set, Tuple

from harness import apache_server, named_tests, zkwire
from harness.certificates import Authority
from harness.checks import wait_for
from harness.corral_server import ADMIN, CorralServer
from harness.corral_web import ask
from harness.ensemble import Ensemble
from harness.kazoo_client import Kazoo
from harness.programs import CORRAL
from harness.server_process import free_port
from harness.tls_dir import request

WORDS = '4lw.commands.whitelist=*\n'
# Matches the fields that are specific to Apache's process, or that its replies
# contain by accident because they are the state of a Java object.
NOT_OURS = re.compile(
    r'environment\.(java|jvm|os|user|zookeeper|host)\.|system_properties\.|'
    r'monitor\.|.*reachable|.*wildcard_addresses')


def fields(value: Any, path: str) -> Iterator[str]:
    """Yields the names of all nested fields. IDs and paths appear as *."""
    if isinstance(value, dict):
        for key, item in value.items():
            name = '*' if re.fullmatch(r'\d+|/.*', key) else key
            yield from fields(item, '%s.%s' % (path, name))
    elif isinstance(value, list):
        for item in value:
            yield from fields(item, path + '[]')
    else:
        yield path


def all_fields(port: int) -> Set[str]:
    found: Set[str] = set()
    links = re.findall(r'<a href="(/commands/\w+)">', ask(port,
                                                          '/commands').text)
    assert len(links) >= 24, links
    for link in links:
        if link.endswith(('/snapshot', '/restore', '/shed_connections',
                          '/migrate_order')):
            continue
        answer = ask(port, link + '?traceMask=306')
        assert answer.status == 200 and answer.headers['Content-Type'] == \
            'application/json', (link, answer)
        found.update(fields(answer.json, link.rpartition('/')[2]))
    return found


def with_clients(hosts: str, port: int) -> Set[str]:
    with Kazoo(hosts, timeout=20) as client:
        client.create('/a', b'', ephemeral=True)
        for _ in range(130):  # enough writes to produce a digest
            client.set('/a', b'')
        client.get('/a', watch=lambda event: None)
        return all_fields(port)


def test_commands_return_the_fields_that_apache_returns() -> None:
    apache_server.require()
    port = free_port()
    with apache_server.ApacheServer(config=(
            'admin.enableServer=true', 'admin.serverPort=%d' % port,
            'admin.serverAddress=127.0.0.1')) as apache:
        theirs = with_clients('127.0.0.1:%d' % apache.port, port)
    with CorralServer(ADMIN) as server:
        ours = with_clients(server.hosts, server.http_port())
    missing = {name for name in theirs - ours if not NOT_OURS.match(name)}
    assert not missing, missing
    for name in ('monitor.znode_count', 'monitor.avg_latency',
                 'monitor.avg_fsynctime', 'monitor.p99_updatelatency',
                 'environment.zookeeper.version', 'hash.digests[].zxid',
                 'watches_by_path.path_to_session_ids.*[]',
                 'dump.session_id_to_ephemeral_paths.*[]'):
        assert name in ours and name in theirs, name


def test_shed_connections_requires_an_admin_but_stmk_does_not() -> None:
    with CorralServer(ADMIN + WORDS +
                      'administrators=ip:127.0.0.1\n') as server:
        port = server.http_port()
        shed = '/commands/shed_connections'
        body = '{"percentage": 50}'
        client = Kazoo(server.hosts, timeout=20)
        others = [zkwire.Conn(server.address) for _ in range(3)]
        session = client.client_id
        assert ask(port, shed).status == 405
        assert ask(port, shed, 'POST', None, body).status == 401
        assert ask(port, shed, 'POST', {'Authorization': 'x509'},
                   body).status == 401
        wait_for(lambda: len(ask(port, '/commands/cons').json
                             ['connections']) == 4, 'all connections')
        answer = ask(port, shed, 'POST', {'Authorization': 'ip'}, body)
        assert answer.json['connections_shed'] == 2, answer
        wait_for(lambda: client.connected and client.exists('/') is not None,
                 'the client to come back')
        assert client.client_id == session
        answer = ask(port, shed, 'POST', {'Authorization': 'digest a:b'}, body)
        assert answer.status == 403, answer
        assert ask(port, '/commands/stmk?traceMask=5').json['tracemask'] == 5
        assert server.word('gtmk') == '5'
        assert ask(port, '/commands/ruok', 'DELETE').status == 405
        assert ask(port, '/commands/snapshot', 'GET',
                   {'Authorization': 'digest a:b'}).status == 403
        for other in others:
            other.sock.close()
        client.disconnect()


def test_cross_site_requests_cannot_change_state() -> None:
    """Another site can send a GET through an image's URL. A link that the user
    opens directly is allowed."""
    changes = ('stat_reset', 'crst', 'orst', 'stmk?traceMask=7')
    with CorralServer(ADMIN + WORDS) as server:
        port = server.http_port()
        for path in changes + ('snapshot',):
            for name, value in (('Sec-Fetch-Site', 'cross-site'),
                                ('Sec-Fetch-Site', 'same-site'),
                                ('Origin', 'http://other.example')):
                got = ask(port, '/commands/' + path, 'GET',
                          {name: value, 'Authorization': 'ip'})
                assert got.status == 403, (path, name, got)
        assert server.word('gtmk') != '7'
        for path in changes:
            for site in ('none', 'same-origin', ''):
                got = ask(port, '/commands/' + path, 'GET',
                          {'Sec-Fetch-Site': site} if site else {})
                assert got.status == 200, (path, site, got)
        assert server.word('gtmk') == '7'
        assert ask(port, '/commands/srvr', 'GET',
                   {'Sec-Fetch-Site': 'cross-site'}).status == 200


def test_only_monitoring_commands_accept_any_host_name() -> None:
    public = {'ruok', 'is_read_only', 'monitor', 'server_stats',
              'watch_summary', 'zabstate'}
    for setting, prefix in (('', '/commands'),
                            ('admin.commandURL=/zk/\n', '/zk')):
        with CorralServer(ADMIN + setting) as server:
            def get(path: str, host: str = 'zk.prod.svc:8080') -> Any:
                return request(server.http_port(), prefix + path,
                               headers={'Host': host})

            names = re.findall(r'">(\w+)</a>', get('', 'localhost')[1])
            assert public < set(names), names
            for name in names + ['', 'mntr', 'srvr', 'isro', 'wchs']:
                status, text = get('/' + name)
                if name in public or name in ('mntr', 'srvr', 'isro', 'wchs'):
                    assert status == 200, (name, text)
                    assert json.loads(text)['error'] is None, text
                else:
                    assert status == 421, (name, status)
            assert 'Unknown command' in get('/ruok/../dump')[1]


def ask_tls(port: int, authority: Authority,
            certificate: Optional[str] = None) -> Dict[str, Any]:
    context = ssl.create_default_context(cafile=authority.file)
    if certificate is not None:
        context.load_cert_chain(certificate)
    connection = http.client.HTTPSConnection('localhost', port, timeout=30,
                                             context=context)
    try:
        connection.request('POST', '/commands/shed', '{"percentage": 0}',
                           {'Authorization': 'x509'})
        assert isinstance(connection.sock, ssl.SSLSocket)
        answer = json.loads(connection.getresponse().read())
        answer['serial'] = (connection.sock.getpeercert() or {})[
            'serialNumber']
        assert isinstance(answer, dict)
        return answer
    finally:
        connection.close()


def test_https_supports_client_certificates_and_reloading() -> None:
    with tempfile.TemporaryDirectory() as directory:
        authority = Authority(directory)
        alice = authority.issue('alice')
        config = ADMIN + 'ssl.quorum.keyStore.location=%s\n' \
            'ssl.quorum.trustStore.location=%s\n' % (
                authority.issue('server'), authority.file)
        config += 'administrators=x509:CN=alice\n'
        with CorralServer(config + 'admin.portUnification=true\n') as server:
            port = server.http_port()
            assert ask(port, '/livez').text == 'ok'
            told = ask_tls(port, authority)
            assert told['error'] == 'Not authenticated', told
            assert ask_tls(port, authority, alice)['error'] is None
            authority.issue('server')
            server.process.send_signal(signal.SIGHUP)
            wait_for(lambda: ask_tls(port, authority)['serial'] !=
                     told['serial'], 'the new certificate')
        with CorralServer(config + 'admin.forceHttps=true\n'
                          'admin.needClientAuth=true\n') as server:
            port = server.http_port()
            assert ask_tls(port, authority, alice)['command'] == \
                'shed_connections'
            for refused in (lambda: ask_tls(port, authority),
                            lambda: ask(port, '/livez')):
                try:
                    refused()
                    raise AssertionError('it was answered')
                except (OSError, http.client.HTTPException):
                    pass


def test_server_starts_even_if_the_admin_port_is_in_use() -> None:
    with socket.socket() as taken:
        taken.bind(('127.0.0.1', 0))
        taken.listen()
        port = taken.getsockname()[1]
        with CorralServer(WORDS + 'admin.serverPort=%d\n' % port) as server:
            assert server.word('ruok') == 'imok'
            assert re.search(r'level=warn event=http_closed '
                             r'key=admin.serverPort', server.log_text())
            assert len(server.stdout_lines) == 1


def test_slow_reader_receives_a_complete_watch_dump() -> None:
    count = 8000
    name = 'x' * 1000
    with CorralServer(ADMIN + 'jute.maxbuffer=16777216\n') as server, \
            zkwire.Conn(server.address) as watcher:
        port = server.http_port()
        client = Kazoo(server.hosts, timeout=20)
        assert watcher.handshake(timeout=30000)
        watcher.watch_new([b'/%s%d' % (name.encode(), i)
                           for i in range(count)])
        gone = socket.create_connection(('127.0.0.1', port))
        gone.sendall(b'GET /commands/wchp HTTP/1.1\r\nHost: localhost\r\n\r\n')
        assert gone.recv(9) == b'HTTP/1.1 '
        gone.close()
        slow = http.client.HTTPConnection('127.0.0.1', port, timeout=60)
        slow.request('GET', '/commands/watches_by_path')
        answers = []
        thread = threading.Thread(daemon=True, target=lambda: answers.append(
            ask(port, '/commands/wchp')))
        thread.start()  # This request waits for the previous one.
        client.set('/', b'')  # Other requests are served in the meantime.
        paths = json.loads(slow.getresponse().read())['path_to_session_ids']
        assert len(paths) == count
        thread.join(60)
        assert answers and len(answers[0].json['path_to_session_ids']) == count
        assert server.slow_steps() == []
        client.disconnect()


def check_metrics(text: str) -> None:
    if shutil.which('promtool') is None:
        print('skipped: promtool (Debian: prometheus) is not installed')
        return
    checked = subprocess.run(['promtool', 'check', 'metrics'],
                             input=text.encode(), stdout=subprocess.PIPE,
                             stderr=subprocess.STDOUT, check=False, timeout=60)
    assert checked.returncode == 0, checked.stdout.decode()


class SecureServer(CorralServer):
    """A server without a plaintext client port."""

    def command(self) -> List[str]:
        command: List[str] = super().command()
        with open(command[-1]) as file:
            lines = [line for line in file if 'clientPort=' not in line]
        with open(command[-1], 'w') as file:
            file.writelines(lines)
        return command


def test_http_api_works_on_a_server_with_only_a_tls_port() -> None:
    with tempfile.TemporaryDirectory() as directory:
        authority = Authority(directory)
        store = os.path.join(directory, 'server.p12')
        password = os.path.join(directory, 'password')
        with open(password, 'w') as file:
            file.write('hush\n')
        subprocess.run(['openssl', 'pkcs12', '-export', '-in',
                        authority.issue('server'), '-out', store, '-passout',
                        'file:' + password], check=True, timeout=60)
        with SecureServer(
                ADMIN + 'admin.unrestrictedApi=true\n'
                'secureClientPort=%d\nssl.keyStore.location=%s\n'
                'ssl.keyStore.passwordPath=%s\nssl.trustStore.location=%s\n' %
                (free_port(), store, password,
                 authority.file)) as server:
            port = server.http_port()
            told = ask(port, '/v1/ensemble').json
            assert told['servers'][0]['role'] == 'standalone', told
            assert ask(port, '/v1/node/').status == 200


def corral_status(hosts: str) -> Tuple[int, Dict[str, Any]]:
    done = subprocess.run([CORRAL, '-s', hosts, '-t', '3s', '-j',
                           'status'], stdout=subprocess.PIPE, check=False,
                          timeout=60)
    return done.returncode, json.loads(done.stdout)


def test_endpoints_and_status_track_the_loss_of_a_quorum() -> None:
    with Ensemble(3, config=ADMIN) as ensemble:
        ensemble.start()
        leader = ensemble.leader()
        ports = {m.id: m.http_port() for m in ensemble.servers}
        for member in ensemble.servers:
            port = ports[member.id]
            wait_for(lambda: ask(port, '/readyz').status == 200, 'readiness')
            told = ask(port, '/commands/leader').json
            assert told['leader_id'] == leader.id, told
            assert told['is_leader'] == (member is leader), told
            state = ask(port, '/commands/zabstate').json
            assert state['zabstate'] == 'broadcast', state
            assert state['myid'] == member.id, state
            assert len(ask(port, '/commands/voting_view').json
                       ['current_config']) == 3
            text = ask(port, '/metrics').text
            role = 'leader' if member is leader else 'follower'
            assert '\ncorral_role{role="%s"} 1\n' % role in text, text
            assert ('\ncorral_peer_lag{peer="' in text) == (member is leader)
            check_metrics(text)
        hosts = ','.join(member.hosts for member in ensemble.servers)
        status, told = corral_status(hosts)
        assert status == 0 and told['whole'], told
        assert sorted(s['role'] for s in told['servers']) == \
            ['follower', 'follower', 'leader'], told
        followers = ensemble.followers()
        followers[0].kill()
        status, told = corral_status(hosts)
        assert status == 1 and told['serves'] and not told['whole'], told
        assert sorted(s['role'] or '-' for s in told['servers']) == \
            ['-', 'follower', 'leader'], told
        # A single follower knows the addresses of the other servers, including
        # the server that is down.
        status, told = corral_status(followers[1].hosts)
        assert (status, told['whole'], told['missing']) == (1, False, 0), told
        told = ask(ports[followers[1].id], '/v1/ensemble').json
        assert (told['whole'], told['missing']) == (False, 0), told
        followers[1].pause()
        wait_for(lambda: corral_status(leader.hosts)[0] == 7, 'no quorum')
        followers[1].kill()
        port = ports[leader.id]
        wait_for(lambda: ask(port, '/readyz').status == 503, 'no quorum')
        assert '[-]quorum failed: ' in ask(port, '/readyz').text
        assert ask(port, '/livez?verbose').text == \
            '[+]loop ok\nlivez check passed\n'
        assert '\ncorral_serving 0\n' in ask(port, '/metrics').text
        wide = subprocess.run([CORRAL, '-s', hosts.replace(
            '127.0.0.1', 'a-long-name.of-this-machine.localhost'), 'status'],
                              stdout=subprocess.PIPE, text=True, check=False,
                              timeout=60).stdout.partition('\nU')[0]
        assert len(wide.splitlines()) > 4, wide
        assert max(len(line) for line in wide.splitlines()) <= 120, wide
        # Without a quorum, both the command and the API suggest a remedy.
        status, told = corral_status(hosts)
        api = ask(port, '/v1/ensemble').json
        assert status == 7, told
        assert told['voters'] == api['voters'] == 3, (told, api)
        for answer in (told, api):
            waits, = (s for s in answer['servers'] if s['number'] == leader.id)
            assert 'no quorum' in waits['problem'], answer
            assert 'start the missing servers' in waits['advice'], answer


if __name__ == '__main__':
    named_tests.main(globals())
