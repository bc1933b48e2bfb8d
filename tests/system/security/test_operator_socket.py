#!/usr/bin/env python3
"""Tests the operator socket with corrald and corral.

The script runs in private mount and network namespaces, so that it can use
port 2181, /run/corral and /tmp/corral-0 without disturbing the machine."""

import base64
import contextlib
import json
import os
import queue
import re
import resource
import shutil
import socket
import ssl
import stat
import subprocess
import sys
import tempfile
import threading
from pathlib import Path
from typing import Any, Callable, Dict, Iterator, List, Optional

from harness import SOURCE, named_tests, zkwire
from harness.certificates import Authority, jaas_file, openssl, validity
from harness.checks import equal, wait_for
from harness.corral_cli import Cli, Follower
from harness.corral_server import CorralServer
from harness.corral_web import Api, Web
from harness.ensemble import Ensemble, Member
from harness.processes import capture
from harness.programs import BUILD, CORRAL, CORRALD
from harness.proxy import Proxy
from harness.tls_dir import request

INSIDE = 'OPERATOR_SOCKET_NAMESPACE'
USER_DIR, SYSTEM_DIR = '/tmp/corral-0', '/run/corral'
DEFAULT = USER_DIR + '/2181.sock'
NOBODY = 65534
SO_RCVBUFFORCE = 33
OPERATOR_CONNS_MAX = 12
CLI = Cli('')


def script_fixture() -> Iterator[None]:
    if INSIDE not in os.environ:
        for flags in ('-mn', '-mnr'):
            if subprocess.run(['unshare', flags, 'true'],
                              stderr=subprocess.DEVNULL).returncode == 0:
                os.environ[INSIDE] = flags
                os.execvp('unshare',
                          ['unshare', flags, sys.executable] + sys.argv)
        raise named_tests.Skip('mount and network namespaces are unavailable')
    # The source and the build may be below /tmp.
    kept = [(path, os.open(path, os.O_RDONLY)) for path in (SOURCE, BUILD)]
    subprocess.run('ip link set lo up && mount -t tmpfs tmpfs /tmp && '
                   'mount -t tmpfs -o mode=755 tmpfs /run', shell=True,
                   check=True)
    for path, fd in kept:
        os.makedirs(path, exist_ok=True)
        subprocess.run(['mount', '--no-canonicalize', '--rbind',
                        '/proc/self/fd/%d' % fd, path], pass_fds=[fd],
                       check=True)
    tempfile.tempdir = '/tmp'
    yield


def case_fixture() -> Iterator[None]:
    yield
    for directory in (USER_DIR, SYSTEM_DIR):
        shutil.rmtree(directory, ignore_errors=True)


def says(status: int, pattern: str, *words: str, stdin: bytes = b'',
         **env: Any) -> None:
    """Runs corral, and checks its exit status and its output."""
    code, out, err = CLI.result(*words, stdin=stdin, env=env)
    text = (out + err).decode()
    assert code == status and re.search(pattern, text, re.S), \
        (words, code, text)


def default_server(config: str = '', **options: Any) -> CorralServer:
    return CorralServer('clientPort=2181\n' + config, **options)


def sole_voter(config: str = '') -> CorralServer:
    """Returns a stopped server whose client and peer addresses differ."""
    member = default_server('clientPortAddress=127.0.0.5\n'
                            'standaloneEnabled=false\ninitLimit=10\n'
                            'syncLimit=5\nserver.1=127.0.0.6:2888:3888\n'
                            + config, start=False)
    os.mkdir(member.data_dir)
    Path(member.data_dir, 'myid').write_text('1\n')
    return member


def socket_of(server: CorralServer) -> Any:
    return re.findall(r'event=operator_socket path=(\S+)',
                      server.log_text())[-1]


def connect_raw(path: str) -> socket.socket:
    conn = socket.socket(socket.AF_UNIX)
    conn.settimeout(20)
    conn.connect(path)
    return conn


def test_log_and_undo_read_the_past_through_the_socket() -> None:
    with default_server():
        CLI('create', '/color', 'blue')
        CLI('set', '/color', 'green')
        zxid = CLI.json('log', '/color')[0]['zxid']
        says(0, '- blue', 'log', '-p', '/color')
        says(0, '- blue', 'diff', '/color', '--at', hex(int(zxid, 16) - 1))
        says(0, 'withheld', '-s', '127.0.0.1:2181', 'log', '-p', '/color')
        says(6, '--operator', '-s', '127.0.0.1:2181', 'undo', '-y', zxid)
        CLI('undo', '-y', zxid)
        CLI('delete', '/color')
        CLI('revert', '-y', '--deleted', '/color')
        equal(CLI('get', '/color').strip(), 'blue')


def test_only_administrative_commands_use_the_socket() -> None:
    with default_server('audit.enable=true\n') as server:
        equal(stat.S_IMODE(os.stat(DEFAULT).st_mode), 0o600)
        equal(stat.S_IMODE(os.stat(USER_DIR).st_mode), 0o700)
        CLI('create', '/secret', 'old')
        CLI('setacl', '/secret', 'digest:bob:secret:cdrwa')
        says(6, 'permission denied', 'set', '/secret', 'new')
        says(6, 'permission denied', 'set', '/secret', 'new',
             CORRAL_SOCKET=DEFAULT)
        CLI('--operator', 'set', '/secret', 'new')
        server.wait_log('ip=operator-socket\toperation=setData')
        equal(CLI('get', '/secret', '--socket', DEFAULT).strip(), 'new')
        equal(CLI('whoami').split(), ['ip:127.0.0.1'])
        equal(CLI('--operator', 'whoami').split(),
              ['ip:operator-socket', 'super:', 'digest:super'])

        backup = server.directory + '/backup'
        CLI('backup', backup)
        CLI('restore', '--yes', backup)
        CLI('subtree-acl', 'set', '/secret', 'world:anyone:r')
        says(0, 'connections watching', '4lw', 'wchs')
        says(1, 'whitelist', '-s', server.hosts, '4lw', 'wchs')
        watcher = Follower(CLI, '--operator', 'watch', '/secret')
        wait_for(lambda: 'operator-socket' in CLI('sessions'), 'the session')
        watcher.end()

        # Servers or credentials keep the behavior of earlier releases.
        says(6, 'corral --operator', '-s', server.hosts, 'sessions')
        says(6, 'only admin', 'sessions', CORRAL_SERVERS=server.hosts)
        says(6, 'only admin', '--auth', 'digest:bob:x', 'sessions')
        says(6, 'only admin', 'sessions', CORRAL_AUTH='digest:bob:x')
        CLI('--auth-file', server.operator_file, 'sessions')
        says(0, r'\d+ session', 'sessions', CORRAL_AUTH='digest:bob:x',
             CORRAL_SOCKET=DEFAULT)
        equal(server.stop(), 0)
        equal(os.listdir(USER_DIR), [])


def test_the_shell_keeps_its_session_and_its_role() -> None:
    with default_server():
        says(6, r'/mine.*EPHEMERALS.*ip:127.0.0.1.*here.*permission denied',
             stdin=b'create -e /mine here\nsessions\nwhoami\nget /mine\n'
             b'setacl /mine digest:bob:secret:cdrwa\nget /mine\n')
        says(6, 'only admin', stdin=b'whoami -s 127.0.0.1\nsessions\n')
        says(6, 'only admin', stdin=b'addauth digest bob:x\nsessions\n',
             CORRAL_SOCKET=DEFAULT)
        says(2, 'single line', stdin=b'whoami --operator\n')
        says(0, 'super:', '--operator', stdin=b'sessions\nwhoami\n')
        says(2, 'cannot change', '--operator', stdin=b'sessions --tls\n')
        says(2, 'cannot switch', '--operator',
             stdin=b'sessions -s 127.0.0.1:2182\n')


def test_credentials_for_other_servers_are_not_sent() -> None:
    with default_server() as server:
        config = Path(server.directory, 'config')
        config.write_text('servers = 127.0.0.9\nauth-file = auth\n'
                          'tls-dir = missing\n')
        Path(server.directory, 'auth').write_text('digest:file:secret\n')
        env = {'CORRAL_CONFIG': str(config)}
        for more in (env, dict(env, CORRAL_AUTH='digest:variable:secret')):
            ids = CLI('--socket', DEFAULT, '--auth', 'digest:option:secret',
                      'whoami', env=more)
            equal(re.findall('digest:(.*)', ids), ['super', 'option'])


def test_the_role_does_not_follow_the_session_to_tcp() -> None:
    with default_server() as server, connect_raw(DEFAULT) as local, \
            zkwire.Conn(server.address) as conn:
        CLI('create', '/secret', '')
        CLI('setacl', '/secret', 'digest:bob:secret:cdrwa')
        tcp, conn.sock = conn.sock, local
        conn.handshake()
        conn.must('getData', path='/secret')
        session, conn.sock = conn.session, tcp
        conn.handshake(session=session, password=conn.password)
        equal(conn.session, session)
        equal(conn.ask('getData', path='/secret').err, -102)
        for word in ('conf operator\n', 'conf'):
            assert 'credentials' not in server.word(word)


def test_requests_for_the_socket_fail_clearly() -> None:
    says(7, 'cannot find an operator socket.*check that a server is running',
         '--operator', 'ls', '/')
    says(7, 'no server is listening.*/tmp/none', '--socket', '/tmp/none',
         'status')
    says(7, 'no server is listening.*/tmp/none', 'status',
         CORRAL_SOCKET='/tmp/none')
    says(2, '107 bytes', '--socket', '/tmp/' + 'x' * 200, 'status')
    says(2, 'empty', '--socket', '', 'status')
    says(2, 'cannot be combined', '--operator', '-s', '127.0.0.1', 'status')
    says(2, 'chroot', '--operator', 'ls', '/', CORRAL_SERVERS='127.0.0.1/a')
    says(2, 'cannot use the operator', '--operator', 'guard', '--', 'true')
    with CorralServer() as first:
        says(0, first.hosts, '--operator', 'status')
        says(7, '127.0.0.1:2181', 'status')
        with CorralServer() as second:
            says(2, 'several servers', '--operator', 'status')
            says(0, second.hosts, '--socket', socket_of(second), 'status')


def test_the_socket_of_another_server_is_not_selected() -> None:
    with default_server('clientPortAddress=127.0.0.2\n'), \
            default_server() as wanted:
        assert 'another process is using' in wanted.log_text()
        says(6, 'only admin', 'sessions')
    # This server has port 2181 in another network namespace.
    with default_server('clientPortAddress=0.0.0.0\n', start=False) as other:
        command = other.command()
        other.command = lambda: ['unshare', '-n'] + command
        other.start()
        equal(socket_of(other), DEFAULT)
        says(7, 'no server replied', 'status')


def test_operator_uses_only_the_socket_of_a_specified_server() -> None:
    read = '--operator', 'get', '/name'
    subprocess.run('ip address replace 192.0.2.1/32 dev lo'.split(),
                   check=True)
    with default_server() as default, \
            CorralServer('clientPort=2190\nclientPortAddress=0.0.0.0') as wide:
        default.corral('create', '/name', 'default')
        CLI('-s', '127.0.0.1:2190', 'create', '/name', 'wildcard')
        for servers, name in (('127.0.0.1', 'default'),
                              ('127.0.0.9,localhost', 'default'),
                              ('127.0.0.1:2190', 'wildcard'),
                              ('127.0.1.1:2190', 'wildcard'),
                              ('192.0.2.1:2190', 'wildcard')):
            says(0, name, *read, CORRAL_SERVERS=servers)
        for servers in '127.0.0.1:2191', '127.0.0.9', '192.0.2.2:2190':
            says(2, 'no operator socket belongs to %s.*--socket' % servers,
                 *read, CORRAL_SERVERS=servers)
            says(0, 'default', '--socket', DEFAULT, 'get', '/name',
                 CORRAL_SERVERS=servers)

        config = Path(default.directory, 'config')
        config.write_text('servers = 127.0.0.1:2190\n')
        equal(wide.stop(), 0)
        says(2, 'no operator socket belongs', *read, CORRAL_CONFIG=str(config))
        waiting = Follower(Cli('127.0.0.1:2190'), '-t', '60s', '--operator',
                           'ls', '/')
        wide.start()
        equal(waiting.process.wait(60), 0)
        waiting.end()


def test_operator_distinguishes_the_client_address_from_the_peer_address(
) -> None:
    with sole_voter() as member:
        member.start()
        says(0, 'super:', '--operator', 'whoami', CORRAL_SERVERS='127.0.0.5')
        says(2, 'no operator socket belongs', '--operator', 'whoami',
             CORRAL_SERVERS='127.0.0.6')


def test_operator_recognizes_every_client_port() -> None:
    authority = Authority(tempfile.mkdtemp())
    with CorralServer('clientPort=2190\nsecureClientPort=2181\n'
                      'ssl.keyStore.location=%s\nssl.trustStore.location=%s\n'
                      % (authority.issue('server'), authority.file)):
        for servers in '', 'localhost:2190', '127.0.1.1', '0.0.0.0':
            says(0, 'super:', '--operator', 'whoami', CORRAL_SERVERS=servers)


def test_operator_selects_the_same_server_in_any_start_order() -> None:
    with CorralServer('clientPort=2182'), default_server(), \
            CorralServer('clientPort=2183'):
        CLI('create', '/name', 'default')
        says(0, 'default', '--operator', 'get', '/name',
             CORRAL_SERVERS='127.0.0.1:2181,127.0.0.1:2182,127.0.0.1:2183')


def test_operator_does_not_bypass_a_default_server_without_a_socket() -> None:
    with default_server('operatorSocket=none\n'), CorralServer() as other:
        says(2, 'belongs to 127.0.0.1:2181.*' + socket_of(other),
             '--operator', 'create', '/misplaced', '')
        other.corral('get', '/misplaced', status=3)


def test_join_spares_a_used_service_whose_port_was_edited() -> None:
    os.mkdir(SYSTEM_DIR, 0o755)
    os.makedirs('/run/systemd/system', exist_ok=True)
    with default_server() as service, \
            sole_voter('operatorSocket=none\n') as member:
        member.start()
        service.corral('create', '/used', '')
        config = Path(service.directory, 'zoo.cfg')
        config.write_text(config.read_text().replace('=2181', '=2190'))
        systemctl = Path(service.directory, 'systemctl')
        systemctl.write_text(
            '#!/bin/sh\necho $1 >>$0.log\n'
            'case $2 in *ExecStart) echo "argv[]=corrald %s ; ";; esac\n'
            % config)
        systemctl.chmod(0o755)
        join = subprocess.run(
            [CORRALD, '--join', '127.0.0.5:2181',
             '--advertise', '127.0.0.1:4888:4889', '--auth-file',
             member.data_dir + '/operator.auth'], capture_output=True,
            env=dict(os.environ, PATH=service.directory), timeout=60)
        assert b'contains data' in join.stderr, join.stderr
        assert 'stop' not in systemctl.with_suffix('.log').read_text()


def test_the_system_service_is_found_on_any_port() -> None:
    os.mkdir(SYSTEM_DIR, 0o755)
    with CorralServer() as service:
        equal(socket_of(service), '%s/%d.sock' % (SYSTEM_DIR, service.port))
        says(0, "using this machine's server at " + service.hosts, 'status')
        says(121, '127.0.0.1:2181', 'status', '--wait', '200ms')
        change = Follower(CLI, 'quota', 'set', '/', '-n', '5')
        assert b'add --operator' in change.process.stderr.readline()
        assert change.end()[0] != 0
        with default_server('operatorSocket=none\n'):
            says(0, '127.0.0.1:2181', 'status')
            says(6, 'only admin', 'sessions')


def test_other_users_have_no_access() -> None:
    if os.environ[INSIDE] != '-mn':
        raise named_tests.Skip('switching users requires root')
    os.mkdir(SYSTEM_DIR, 0o755)
    program = shutil.copy(CORRAL, '/tmp/corral')
    with default_server(preexec=lambda: os.umask(0)):
        for words, text in ((['--operator', 'ls', '/'], 'use sudo'),
                            (['sessions'], 'only administrators')):
            done = subprocess.run([program] + words, user=NOBODY, cwd='/',
                                  env=CLI.env, capture_output=True, text=True)
            assert done.returncode == 6 and text in done.stderr, done
        # The directory's owner is not the user of the server.
        os.chown(SYSTEM_DIR, NOBODY, NOBODY)
        says(6, 'does not belong', '--operator', 'ls', '/')


def test_an_unsafe_default_directory_is_not_used() -> None:
    with tempfile.TemporaryDirectory() as elsewhere:
        os.symlink(elsewhere, USER_DIR)
        with default_server() as server:
            assert 'operator_socket_skipped' in server.log_text()
            equal(os.listdir(elsewhere), [])
        os.unlink(USER_DIR)
    with default_server():
        os.chmod(USER_DIR, 0o777)
        says(6, 'only admin', 'sessions')


def test_socket_files_are_replaced_only_if_stale() -> None:
    def fails(path: str, reason: str) -> None:
        with CorralServer({'operatorSocket': path}, start=False) as server:
            equal(server.start(wait=False).wait_exit(), 1)
            assert reason in server.log_text(), server.log_text()

    with CorralServer('operatorSocket=/tmp/own.sock') as server:
        fails('/tmp/own.sock', 'another process is using')
        server.kill()
        server.start()
        CLI('--socket', '/tmp/own.sock', 'sessions')
    Path('/tmp/file').write_text('kept')
    fails('/tmp/file', 'is not a socket')
    equal(Path('/tmp/file').read_text(), 'kept')
    fails('/tmp/missing/own.sock', 'No such file')
    fails('/tmp/' + 'x' * 200, '107 bytes')

    with CorralServer() as killed, CorralServer() as stopped:
        killed.kill()
        stopped.pause()
        for server in (killed, stopped):
            os.utime(socket_of(server), (0, 0))
        with CorralServer():
            assert not os.path.exists(socket_of(killed))
            assert os.path.exists(socket_of(stopped))


def test_the_socket_works_at_the_connection_limit() -> None:
    def limit_descriptors() -> None:
        resource.setrlimit(resource.RLIMIT_NOFILE, (128, 128))

    with default_server('maxClientCnxns=0\n', preexec=limit_descriptors) \
            as server, contextlib.ExitStack() as leaked:
        with contextlib.suppress(OSError, AssertionError, zkwire.Malformed):
            for _ in range(128):
                conn = leaked.enter_context(zkwire.Conn(server.address))
                if not conn.handshake():
                    break
        server.wait_log('too many connections')
        causes = 'connection limit.*TLS.*--tls-dir'
        tcp = '-s', server.hosts, '-t', '2s'
        for words in (['status'], ['sessions'], ['ls', '/']):
            says(7, causes, *tcp, *words)
        assert re.search(causes.encode(), CLI.result(*tcp, '4lw', 'srvr')[2])
        says(7, 'connection limit', *tcp, '--tls', 'status')
        says(1, 'connection limit reached', 'status')
        says(0, '127.0.0.1', 'sessions', '--by', 'address')
        CLI('--operator', 'create', '/works', '')

    with default_server() as server, contextlib.ExitStack() as operators:
        for _ in range(OPERATOR_CONNS_MAX):
            operators.enter_context(connect_raw(DEFAULT))
        says(7, 'too many operator connections', '--operator', 'status')
        CLI('ls', '/')


class Machines(Ensemble):
    """Each server has a loopback address and the usual ports. Only the first
    server has the default socket, as if the test ran on its machine."""

    def __init__(self, security: Callable[[Any, Member], str]) -> None:
        super().__init__(config='tickTime=200\n4lw.commands.whitelist=srvr\n',
                         network=self)
        for member in self.servers:
            member.config += security(self, member)
            if member.id > 1:
                member.config += 'operatorSocket=%s/socket\n' % \
                    member.directory

    def host(self, index: int) -> str:
        return '127.0.0.%d' % (index + 1)

    def prefix(self, index: int) -> List[str]:
        return []


def tls_dir(ensemble: Any, member: Member) -> str:
    certs = ensemble.directory + '/certs'
    if member.id == 1:
        CLI('cert', 'init', '--dir', certs)
    CLI('cert', 'server', member.host, '--dir', certs)
    return 'tlsDir=../certs/servers/%s\n' % member.host


def ssl_keys(ensemble: Any, member: Member) -> str:
    if member.id == 1:
        ensemble.authority = Authority(ensemble.directory)
    return ('secureClientPort=2281\nsecureClientPortAddress=%s\n'
            'ssl.keyStore.location=%s\nssl.trustStore.location=%s\n' % (
                member.host,
                ensemble.authority.issue(str(member.id),
                                         san='IP:' + member.host),
                ensemble.authority.file))


def required_sasl(ensemble: Any, member: Member) -> str:
    return ('sessionRequireClientSASLAuth=true\nleaderServes=no\n'
            'java.security.auth.login.config=%s\n' % jaas_file())


class TlsPortOnly(Machines):
    def config_text(self, member: Member) -> str:
        return re.sub('(?m)^clientPort.*\n', '', super().config_text(member))


def administer(ensemble: Ensemble, *how: str) -> None:
    """Checks the commands that contact every server, with and without a
    quorum, from the machine of server 1."""
    def roles() -> Dict[int, Any]:
        status = json.loads(CLI.result(*how, '--json', 'status')[1])
        return {row['number']: row['role'] for row in status['servers']}

    def lead(number: int) -> None:
        CLI(*how, 'leader', 'move', str(number))
        wait_for(lambda: roles()[number] == 'leader', 'the new leader')
        CLI(*how, 'status', '--wait', '30s')

    for member in ensemble.servers:
        member.start()
    says(0, r'Healthy.*3 of 3 voters', *how, 'status', '--wait', '30s')
    lead(1)
    if 'leaderServes' not in ensemble.servers[0].config:
        lead(2)
        backup = ensemble.directory + '/backup'
        CLI(*how, 'backup', backup)
        status, _, error = CLI.result(*how, 'restore', '--yes', backup)
        # The command reads the wait from the servers' status.
        assert status == 0 and b'held back' in error, error
        CLI(*how, 'status', '--wait', '30s')
    for words in (['sessions'], ['top', '--once'], ['usage']):
        CLI(*how, *words)
    says(1, 'server 2 is running at', *how, 'server', 'add',
         '4=127.0.0.2:2888:3888;%d' % (2281 if how else 2181))
    for member in ensemble.servers[1:]:
        member.kill()
    wait_for(lambda: roles() == {1: None, 2: None, 3: None}, 'no quorum')
    says(7, 'requires 2 of the 3 voters', *how, 'status')


def test_an_ensemble_with_tls_dir() -> None:
    with Machines(tls_dir) as ensemble:
        administer(ensemble)


def test_an_ensemble_with_only_a_secure_client_port() -> None:
    with TlsPortOnly(ssl_keys) as ensemble:
        administer(ensemble, '--operator')


def test_an_ensemble_with_required_sasl() -> None:
    with Machines(required_sasl) as ensemble:
        administer(ensemble)


def test_secrets_use_tls_while_servers_switch_to_tls_dir() -> None:
    def switching(ensemble: Any, member: Member) -> str:
        # Server 1 accepts both protocols, and server 2 accepts only TLS.
        return '' if member.id == 3 else tls_dir(ensemble, member) + \
            'sslQuorum=false\nportUnification=true\n' + \
            ('client.portUnification=true\nsecureClientPort=2281\n'
             'secureClientPortAddress=127.0.0.1\n' if member.id == 1 else '')

    with Machines(switching) as ensemble:
        for member in ensemble.servers:
            member.start()
        says(0, '3 of 3 voters', 'status', '--wait', '30s')
        says(1, r'127.0.0.3:2181: cannot reach any server \(TLS', 'sessions')


@contextlib.contextmanager
def eavesdropper(ensemble: Ensemble, password: bytes = b''
                 ) -> Iterator[Callable[[], List[str]]]:
    """Starts the servers, and captures the packets of the test's private
    network. Yields a function that returns the hosts to which the password has
    been sent unencrypted since the previous call. The default is the
    operator's password of server 1."""
    found: 'queue.Queue[Optional[str]]' = queue.Queue()

    def listen() -> None:
        while b'END OF CAPTURE' not in (packet := tap.recv(65536)):
            if b'END OF STEP' in packet:
                found.put(None)
            elif password in packet:
                found.put(socket.inet_ntoa(packet[16:20]))

    def mark(text: bytes) -> None:
        with socket.create_server(('127.0.0.1', 0)) as listener:
            with socket.create_connection(listener.getsockname()) as conn:
                conn.sendall(text)

    def receivers() -> List[str]:
        mark(b'END OF STEP')
        return sorted(set(iter(lambda: found.get(timeout=30), None)))

    for member in ensemble.servers:
        member.start()
    CLI('status', '--wait', '30s')
    password = password or operator_login(ensemble)
    with socket.socket(socket.AF_INET, socket.SOCK_RAW,
                       socket.IPPROTO_TCP) as tap:
        tap.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 1 << 24)
        with contextlib.suppress(PermissionError):
            tap.setsockopt(socket.SOL_SOCKET, SO_RCVBUFFORCE, 1 << 24)
        thread = threading.Thread(target=listen, daemon=True)
        thread.start()
        yield receivers
        mark(b'END OF CAPTURE')
        thread.join(30)


def operator_login(ensemble: Ensemble) -> bytes:
    line = Path(ensemble.servers[0].data_dir, 'operator.auth').read_bytes()
    return line.strip().partition(b':')[2]


def test_the_password_uses_tls_for_each_server_that_offers_it() -> None:
    with Machines(lambda e, member: ssl_keys(e, member) if member.id < 3
                  else '') as ensemble:
        port = ensemble.servers[0].enable_http()
        with eavesdropper(ensemble) as receivers:
            CLI('sessions', env={'CORRAL_TLS': 'off'})
            equal(receivers(), ['127.0.0.2', '127.0.0.3'])
            for words in (['sessions'], ['top', '--once']):
                CLI(*words)
                equal(receivers(), ['127.0.0.3'], words)
            CLI('subtree-acl', 'set', '/a', 'world:anyone:r')
            login = base64.b64encode(operator_login(ensemble)).decode()
            equal(Api('127.0.0.1', port)(
                'GET', '/v1/fences?refused',
                Authorization='Basic ' + login).status, 200)
            equal(receivers(), ['127.0.0.1', '127.0.0.3'])
            backup = ensemble.directory + '/backup'
            CLI('leader', 'move', '2')
            CLI('status', '--wait', '30s')
            CLI('backup', backup)
            CLI('restore', '--yes', backup)
            assert '127.0.0.2' not in receivers()


def test_the_api_protects_the_password_of_an_ordinary_user() -> None:
    with Machines(ssl_keys) as ensemble:
        port = ensemble.servers[0].enable_http()
        with eavesdropper(ensemble, b'app:long-password') as receivers:
            login = base64.b64encode(b'app:long-password').decode()
            load = Api('127.0.0.1', port)('GET', '/v1/load',
                                          Authorization='Basic ' + login)
            equal(load.status, 200)
            assert b'needs TLS' not in load.body, load.body
            assert set(receivers()) <= {'127.0.0.1'}


def test_the_stores_can_have_different_passwords() -> None:
    def pkcs12_stores(ensemble: Any, member: Member) -> str:
        keys = ssl_keys(ensemble, member)
        for kind, file in re.findall(r'ssl.(\w+).location=(.*)', keys):
            store = '%s/%s.p12' % (member.directory, kind)
            openssl('pkcs12', '-export', '-in', file, '-out', store,
                    '-passout', 'pass:' + kind,
                    *['-nokeys'] * (kind == 'trustStore'))
            keys = keys.replace(file, store) + \
                'ssl.%s.password=%s\n' % (kind, kind)
        return keys

    with Machines(pkcs12_stores) as ensemble:
        port = ensemble.servers[0].enable_http()
        with eavesdropper(ensemble) as receivers:
            CLI('sessions')
            login = base64.b64encode(operator_login(ensemble)).decode()
            sessions = Api('127.0.0.1', port)('GET', '/v1/sessions',
                                              Authorization='Basic ' + login)
            equal(sessions.status, 200)
            assert b'needs TLS' not in sessions.body, sessions.body
            assert set(receivers()) <= {'127.0.0.1'}


class RemoteMachines(Machines):
    """The servers have addresses that do not look like loopback addresses."""

    def host(self, index: int) -> str:
        return '192.0.2.%d' % (index + 11) if index > 0 else '127.0.0.1'


def add_remote_addresses() -> None:
    for number in 12, 13:
        subprocess.run('ip address replace 192.0.2.%d/32 dev lo' % number,
                       shell=True, check=True)


def test_no_command_relays_the_password_if_a_host_offers_tls() -> None:
    add_remote_addresses()
    with RemoteMachines(lambda e, member: ssl_keys(e, member) if member.id < 3
                        else '') as ensemble, \
            eavesdropper(ensemble) as receivers:
        local, secure, plain = ensemble.servers
        login = operator_login(ensemble)
        auth = '--auth-file', local.data_dir + '/operator.auth'
        addauth = b'addauth digest %s\n' % login
        guard = 'guard', '--state', ensemble.directory + '/state', '--'
        inner = CORRAL, '-t', '2s', *auth, 'whoami'
        to_secure = '-s', secure.hosts

        def web_status(server: Member, path: str = '/v1/whoami') -> int:
            with Web('-s', server.hosts) as web:
                return web('GET', path, Authorization='Basic ' +
                           base64.b64encode(login).decode()).status

        says(2, 'offers TLS', *to_secure, stdin=addauth)
        says(1, 'offers TLS', '_zkcli', *to_secure, stdin=addauth)
        says(2, 'unencrypted', *to_secure, *auth, *guard, 'true')
        says(2, 'unencrypted', *to_secure, *auth, 'proxy', '--user', 'root',
             '--listen', '127.0.0.1:0')
        says(7, 'unencrypted', *to_secure, *guard, *inner)
        says(2, 'unencrypted', *auth, 'migrate', 'status',
             '%s:8080' % secure.host)
        equal(web_status(secure), 401)
        # The test itself sends the password to the local guard.
        equal(receivers(), [local.host])
        web_status(local, '/v1/sessions')
        equal(receivers(), [local.host, plain.host])
        # Only a relay refuses a server without TLS on another machine.
        says(7, 'CORRAL_TLS=off', '-s', plain.hosts, *guard, *inner)
        says(0, 'super', '-s', local.hosts, *guard, *inner)
        says(0, 'super', '-s', plain.hosts, stdin=addauth + b'whoami\n')
        # Other passwords are unaffected.
        says(0, 'bob', *to_secure, *guard, CORRAL, '--auth', 'digest:bob:x',
             'whoami')
        equal(web_status(plain), 200)
        says(0, 'super', *to_secure, *guard, *inner, CORRAL_TLS='off')


def test_a_server_that_was_down_does_not_receive_the_password() -> None:
    add_remote_addresses()
    with RemoteMachines(lambda e, member: ssl_keys(e, member) if member.id < 3
                        else '') as ensemble, \
            eavesdropper(ensemble) as receivers:
        local, secure, plain = ensemble.servers
        login = 'Basic ' + base64.b64encode(operator_login(ensemble)).decode()
        auth = '--auth-file', local.data_dir + '/operator.auth'
        hosts = '-s', secure.hosts + ',' + plain.hosts
        secure.stop()
        says(2, 'unencrypted', *hosts, *auth, 'guard', '--state',
             ensemble.directory + '/state', '--', 'true')
        with Web(*hosts) as web:
            # The console remains available while a server is down.
            equal(web('GET', '/v1/whoami', Authorization=login).status, 200)
            secure.start()
            secure.wait_serving()
            plain.stop()

            def is_decided() -> bool:
                reply = web('GET', '/v1/whoami', Authorization=login)
                return reply.status == 200 or b'offers TLS' in reply.body

            wait_for(is_decided, 'a connection to the restarted server')
        equal(receivers(), [plain.host])


def test_the_password_from_a_file_needs_tls_if_a_host_offers_it() -> None:
    add_remote_addresses()
    with RemoteMachines(lambda e, member: ssl_keys(e, member) if member.id < 3
                        else '') as ensemble:
        local, secure, plain = ensemble.servers
        auth = '--auth-file', local.data_dir + '/operator.auth'
        with eavesdropper(ensemble) as receivers:
            says(2, 'offers TLS', '-s', secure.hosts, *auth, 'whoami')
            says(1, '192.0.2.12:2181: .*offers TLS', *auth, 'sessions')
            assert 'offers TLS' in capture(
                [CORRALD, '--join', secure.hosts, *auth, '-d',
                 ensemble.directory + '/new'], 1).stderr
            equal(receivers(), [local.host, plain.host])
            says(0, 'super', '-s', secure.hosts, *auth, 'whoami',
                 CORRAL_TLS='off')
            equal(receivers(), [secure.host])


def test_each_server_reports_its_tls_port() -> None:
    def other_ports(ensemble: Any, member: Member) -> str:
        keys = ssl_keys(ensemble, member)
        return {1: keys, 2: keys.replace('Port=2281', 'Port=2282'),
                3: re.sub('secureClientPort.*\n', '', keys) +
                'client.portUnification=true\n'}[member.id]

    with Machines(other_ports) as ensemble:
        with eavesdropper(ensemble) as receivers:
            CLI('sessions')
            equal(receivers(), [])


def test_the_tls_port_must_lead_to_the_same_server() -> None:
    """Imitates containers whose ports are published under other numbers."""
    def hidden_port(ensemble: Any, member: Member) -> str:
        return 'ssl.hostnameVerification=false\n' + ssl_keys(
            ensemble, member).replace('Address=127.0.0.2', 'Address=192.0.2.2')

    subprocess.run('ip address add 192.0.2.2/32 dev lo'.split(), check=True)
    try:
        with Machines(hidden_port) as ensemble, contextlib.closing(
                Proxy(('127.0.0.3', 2281), ('127.0.0.2', 2281))):
            for member in ensemble.servers:
                member.start()
            CLI('status', '--wait', '30s')
            says(1, '127.0.0.2:2181: .*leads to another server', 'sessions')
    finally:
        subprocess.run('ip address del 192.0.2.2/32 dev lo'.split(),
                       check=True)


def test_a_server_without_tls_withholds_the_password() -> None:
    def remote_tls(ensemble: Any, member: Member) -> str:
        keys = ssl_keys(ensemble, member)
        # Server 3 offers TLS only to its own machine.
        return {1: '', 2: keys, 3: keys.replace(
            'Address=127.0.0.3', 'Address=127.0.0.9')}[member.id]

    with Machines(remote_tls) as ensemble:
        with eavesdropper(ensemble) as receivers:
            says(1, '127.0.0.2:2181: .*needs TLS', 'sessions')
            equal(receivers(), ['127.0.0.3'])


def test_the_password_is_withheld_if_tls_fails() -> None:
    def separate_cas(ensemble: Any, member: Member) -> str:
        ensemble.authority = Authority(ensemble.directory, 'ca%d' % member.id)
        return ssl_keys(ensemble, member)

    with Machines(separate_cas) as ensemble:
        with eavesdropper(ensemble) as receivers:
            says(1, 'needs TLS on port 2281.*--tls-dir', 'sessions')
            equal(receivers(), [])


def test_the_operator_refuses_a_revoked_server() -> None:
    with Machines(tls_dir) as ensemble:
        certs = ensemble.directory + '/certs'
        local = ensemble.servers[0]
        local.config += 'admin.serverAddress=127.0.0.1\n'
        port = local.enable_http()
        for member in ensemble.servers:
            member.start()
        CLI('status', '--wait', '30s')
        CLI('cert', 'revoke', '127.0.0.3', '--dir', certs)
        local.wait_log('revoked_keys=1')
        os.remove(certs + '/servers/127.0.0.1/revoked.txt')
        wait_for(lambda: CLI.result('status')[0] == 1, 'a quorum')
        assert re.search(b'127.0.0.3:2181.*certificate revoked',
                         CLI.result('sessions')[2])
        context = ssl.create_default_context(cafile=certs + '/ca/ca.crt')
        context.load_cert_chain(certs + '/clients/admin/tls.crt',
                                certs + '/clients/admin/tls.key')
        wait_for(lambda: 'certificate revoked' in
                 request(port, '/v1/ensemble', context)[1], 'the refusal')


def test_the_status_blames_an_unusable_local_certificate() -> None:
    with Machines(tls_dir) as ensemble:
        for member in ensemble.servers:
            member.start()
        CLI('status', '--wait', '30s')
        with open(ensemble.directory + '/certs/servers/127.0.0.1/tls.crt',
                  'w') as file:
            file.write('corrupt\n')
        code, out, _ = CLI.result('--json', 'status')
        equal(code, 1)
        for row in json.loads(out)['servers'][1:]:
            assert 'issuer' not in row['problem'], row
            assert "this machine's TLS files" in row['advice'], row
        says(0, '3 of 3 voters', '--operator', '--tls-dir',
             ensemble.directory + '/certs/clients/admin', 'status')


def test_an_expired_local_certificate_is_not_reported_as_an_outage() -> None:
    with Machines(tls_dir) as ensemble:
        for member in ensemble.servers:
            member.start()
        CLI('status', '--wait', '30s')
        ensemble.servers[0].stop()
        ca = ensemble.directory + '/certs/ca/ca'
        own = ensemble.directory + '/certs/servers/127.0.0.1/tls'
        openssl('x509', '-x509toreq', '-in', own + '.crt', '-key',
                own + '.key', '-copy_extensions', 'copy', '-out', ca + '.csr')
        openssl('x509', '-req', '-in', ca + '.csr', '-CA', ca + '.crt',
                '-CAkey', ca + '.key', '-copy_extensions', 'copy',
                *validity(-1), '-out', own + '.crt')
        ensemble.servers[0].start()
        wait_for(lambda: b'has expired; no quorum' in CLI.result('status')[1],
                 'a server that the other servers refuse')
        code, out, _ = CLI.result('status')
        text = ' '.join(out.decode().split())
        assert 'Unknown: the ensemble may be available' in text, text
        assert text.count("this machine's certificate has expired") == 1, text
        assert 'recovery.md' not in text and 'newest data' not in text, text
        equal(code, 1)


def test_a_server_removes_itself() -> None:
    with Machines(tls_dir) as ensemble:
        for member in ensemble.servers:
            member.start()
        second = '--socket', ensemble.servers[1].directory + '/socket'
        CLI('status', '--wait', '30s')
        CLI('leader', 'move', '2')
        says(0, 'is now an observer', 'server', 'demote', '1')
        says(0, 'is now a voter', 'server', 'promote', '1')
        says(0, 'server 1 (was removed|is no longer)', 'server', 'remove', '1')
        says(0, 'server 2 (was removed|is no longer)', *second, 'server',
             'remove', '2')


if __name__ == '__main__':
    named_tests.main(globals())
