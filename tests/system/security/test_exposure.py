#!/usr/bin/env python3
"""Checks that the HTTP port and the configuration file expose no more than the
operator asked for."""

import atexit
import http.client
import os
import re
import shutil
import ssl
import subprocess
import sys
import tempfile
from pathlib import Path
from typing import Callable, Dict, List, Optional

from harness import named_tests
from harness.certificates import Authority
from harness.checks import equal
from harness.corral_cli import Cli
from harness.corral_server import CorralServer
from harness.corral_web import Api, Web
from harness.ensemble import Ports
from harness.fenced import SUPER, SUPER_CONFIG, basic, hashed
from harness.processes import capture, next_line
from harness.programs import BUILD, CORRAL, CORRALD
from harness.tls_dir import certificates

directory = tempfile.mkdtemp()
atexit.register(shutil.rmtree, directory)
ports = Ports()
authority = Authority(directory)
ALICE = authority.issue('alice')
SERVER = authority.issue('server')
HTTP = 'admin.serverPort=0\ndiskReserve=0\npreAllocSize=1024\n'


def tls_only() -> str:
    """Returns the configuration of a server without a plaintext port."""
    return (HTTP + 'clientPort=0\nsecureClientPort=%d\n'
            'ssl.keyStore.location=%s\nssl.trustStore.location=%s\n'
            % (ports.take(), SERVER, authority.file))


class Server(CorralServer):
    """A server whose configuration decides which client ports are open."""

    def command(self) -> List[str]:
        path = os.path.join(self.directory, 'zoo.cfg')
        Path(path).write_text('dataDir=%s\n%s' % (self.data_dir, self.config))
        return [CORRALD, path]

    def api(self, host: str = '127.0.0.1') -> Api:
        return Api(host, self.http_port())

    def https(self, path: str, certificate: Optional[str] = None,
              host: str = '127.0.0.1') -> int:
        """Returns the status of a POST request."""
        context = ssl.create_default_context(cafile=authority.file)
        context.check_hostname = host == '127.0.0.1'
        if certificate:
            context.load_cert_chain(certificate)
        link = http.client.HTTPSConnection(host, self.api().port,
                                           context=context, timeout=60)
        link.request('POST', path, b'')
        with link.getresponse() as answer:
            return answer.status


def test_http_api_requires_a_certificate_if_the_client_port_does() -> None:
    with Server(tls_only() + 'admin.portUnification=true\n') as server:
        api = server.api()
        for method, path in (('POST', '/v1/node/a'), ('GET', '/v1/export/'),
                             ('POST', '/v1/session'),
                             ('GET', '/v1/children/')):
            answer = api(method, path)
            equal((answer.status, answer.json.get('error')),
                  (403, 'RESTRICTED'))
            assert 'admin.unrestrictedApi' in answer.json['message']
        equal(server.https('/v1/node/a'), 403)
        equal(server.https('/v1/node/a', ALICE), 201)
        for path in ('/readyz', '/metrics', '/commands/ruok', '/v1'):
            equal(api('GET', path).status, 200)


def test_api_requires_tls_when_certificates_are_optional() -> None:
    with Server(tls_only() + 'admin.portUnification=true\n'
                'ssl.clientAuth=want\n') as server:
        equal(server.api()('POST', '/v1/node/a').status, 403)
        equal(server.https('/v1/node/a'), 201)


def test_api_rejects_a_certificate_of_the_quorum_ca() -> None:
    other = Authority(directory, 'quorum')
    with Server(tls_only() + 'admin.portUnification=true\n'
                'ssl.quorum.keyStore.location=%s\n'
                'ssl.quorum.trustStore.location=%s\n'
                % (SERVER, other.file)) as server:
        equal(server.https('/v1/node/a', other.issue('member')), 403)


def test_http_api_is_refused_if_client_hostname_verification_is_on() -> None:
    """The HTTP port does not compare a certificate with the address."""
    with Server(tls_only() + 'admin.portUnification=true\n'
                'ssl.clientHostnameVerification=true\n') as server:
        equal(server.https('/v1/node/a', ALICE), 403)


def test_the_unrestricted_api_option_allows_access_without_tls() -> None:
    with Server(tls_only() + 'admin.unrestrictedApi=true\n') as server:
        equal(server.api()('POST', '/v1/node/a').status, 201)


EVERYWHERE = 'admin.serverAddress=0.0.0.0\n'
HOSTS = '127.0.0.1', '192.0.2.1', '192.0.2.2'


def in_network_namespace(test: Callable[[], None]) -> bool:
    """Returns true in a network namespace that has the addresses in HOSTS.
    Elsewhere, runs the test in such a namespace and returns false."""
    if 'IN_NAMESPACE' in os.environ:
        return True
    if os.geteuid() != 0:
        raise named_tests.Skip('a network namespace requires root')
    subprocess.run(
        ['unshare', '-n', 'sh', '-ec', 'ip link set lo up; '
         'ip address add 192.0.2.1/32 dev lo; '
         'ip address add 192.0.2.2/32 dev lo; exec "$@"', 'sh',
         sys.executable, '-B', __file__, test.__name__],
        env=dict(os.environ, IN_NAMESPACE='1'), check=True,
        stdout=subprocess.DEVNULL)
    return False


def test_an_open_http_port_serves_only_monitoring() -> None:
    if not in_network_namespace(test_an_open_http_port_serves_only_monitoring):
        return
    config = HTTP + EVERYWHERE + 'clientPort=0\n'
    private = '/', '/main.js', '/v1', '/v1/ensemble', '/v1/node/a'
    with Server(config) as server:
        local, remote = server.api(), server.api(HOSTS[1])
        equal(local('POST', '/v1/node/a').status, 201)
        for path in ('/livez', '/readyz', '/version', '/metrics', '/commands',
                     '/commands/ruok', '/commands/monitor'):
            equal((path, remote('GET', path).status), (path, 200))
        for method, path in [('DELETE', '/v1/tree/a'), ('POST', '/v1/session'),
                             *(('GET', path) for path in private)]:
            answer = remote(method, path)
            equal((path, answer.status, answer.json['error']),
                  (path, 403, 'RESTRICTED'))
            assert 'admin.unrestrictedApi' in answer.json['message']
        for path in private:
            equal((path, local('GET', path).status), (path, 200))
    with Server(config + 'admin.unrestrictedApi=true\n') as server:
        for path in '/', '/v1/node/':
            equal(server.api(HOSTS[1])('GET', path).status, 200)


def test_a_certificate_opens_the_api_on_the_client_port_address() -> None:
    if not in_network_namespace(
            test_a_certificate_opens_the_api_on_the_client_port_address):
        return
    https = EVERYWHERE + 'admin.portUnification=true\n'
    plain = (HTTP + https + 'ssl.keyStore.location=%s\n'
             'ssl.trustStore.location=%s\nclientPort=0\nclientPortAddress='
             % (SERVER, authority.file))
    for config, statuses in (
            (plain + '127.0.0.1', [201, 403, 403]),
            (plain + '192.0.2.1', [201, 201, 403]),
            (plain + '0.0.0.0', [201, 201, 201]),
            (tls_only() + https + 'ssl.clientAuth=want', [201, 201, 201])):
        with Server(config + '\n') as server:
            equal([server.https('/v1/node/' + host, ALICE, host)
                   for host in HOSTS], statuses)
            equal([server.https('/v1/node/a', None, host) for host in HOSTS],
                  [201, 403, 403])
    config = tls_only() + https + 'clientPortAddress=127.0.0.1\n'
    with Server(config) as server:
        equal([server.api(host)('GET', '/v1/node/').status for host in HOSTS],
              [200, 403, 403])


def status_for_user(user: int, port: int, path: str) -> int:
    """Returns the status of a request that a local user sends."""
    return int(subprocess.run(
        ['curl', '-qs', '--noproxy', '*', '-o', os.devnull, '-w',
         '%{http_code}', 'http://127.0.0.1:%d%s' % (port, path)], cwd='/',
        user=user, capture_output=True, check=True, timeout=60).stdout)


def test_corral_web_lends_its_credentials_only_to_its_user() -> None:
    if os.geteuid() != 0:
        raise named_tests.Skip('acting as other users requires root')
    owner, other = 65533, 65534
    with CorralServer(certificates().config) as server, \
            tempfile.TemporaryDirectory() as home:
        os.chown(home, owner, -1)
        program = shutil.copy(CORRAL, home)
        keys = shutil.copytree(certificates().client('admin'), home + '/admin')
        capture(['chown', '-R', str(owner), home], 0)
        for listen in '127.0.0.1:0', ':0':
            with subprocess.Popen(
                    [program, 'web', '-s', server.hosts, '--tls-dir', keys,
                     '--listen', listen], user=owner, cwd=home,
                    env={'HOME': home}, stdout=subprocess.PIPE,
                    text=True) as web:
                try:
                    port = int(re.findall(r':(\d+)', next_line(web, 'URL'))[0])
                    for path in '/', '/v1', '/v1/ensemble', '/v1/sessions':
                        equal([status_for_user(user, port, path)
                               for user in (owner, 0, other)], [200, 200, 403])
                finally:
                    web.terminate()
    with CorralServer() as server, Web('-s', server.hosts) as anonymous:
        equal(status_for_user(other, anonymous.port, '/v1/node/'), 200)


def test_admin_server_commands_can_be_restricted_to_administrators() -> None:
    config = HTTP + SUPER_CONFIG + 'clientPort=0\n'
    with Server(config) as server:
        equal(server.api()('GET', '/commands/dump').status, 200)
    with Server(config + 'admin.commandsRequireAuth=true\n') as server:
        api = server.api()
        names = re.findall(r'href="([^"]+)"',
                           api('GET', '/commands').body.decode())
        assert len(names) > 29, names
        for path in names:
            equal((path, api('POST', path).status), (path, 401))
            equal((path, api('POST', path, **basic('bob:x')).status),
                  (path, 403))
        equal(api('GET', '/commands/dump', **basic(SUPER)).status, 200)
        equal(api('GET', '/commands/stmk?traceMask=5',
                  **basic(SUPER)).json['tracemask'], 5)
        for path in ('/livez', '/readyz', '/version', '/metrics'):
            equal(api('GET', path).status, 200)


def check_config(lines: str) -> Dict[str, str]:
    """Returns the effective settings, and the warnings under the key ''."""
    path = os.path.join(directory, 'check.cfg')
    Path(path).write_text('dataDir=%s/data\n%s\n' % (directory, lines))
    done = capture([CORRALD, '--check-config', path], status=0)
    return {'': done.stderr, **dict(
        line.partition('=')[::2] for line in done.stdout.splitlines())}


def test_zookeeper_prefixed_keys_cannot_weaken_security() -> None:
    plain, secure = 'clientPort=2181\n', tls_only()
    for base, line in (
            (plain, 'skipACL=yes'), (plain, 'skipACL=true'),
            (plain, 'forceSync=no'), (plain, 'superUser.a=bob'),
            (plain, 'DigestAuthenticationProvider.superDigest='
             + hashed(SUPER)),
            (plain, 'allowSaslFailedClients=true'),
            (plain, 'ssl.quorum.hostnameVerification=false'),
            (plain + 'audit.enable=true\n', 'audit.enable=false'),
            (plain + 'clientPortAddress=::1\n', 'clientPortAddress=::'),
            (secure, 'ssl.clientAuth=none'), (secure, 'clientPort=2181')):
        expected = check_config(base)
        found = check_config(base + 'zookeeper.' + line)
        warning = found.pop('')
        del expected['']
        equal((line, found), (line, expected))
        assert 'zookeeper.%s is ignored' % line.split('=')[0] in warning


def test_harmless_zookeeper_prefixed_keys_are_applied() -> None:
    for line in ('tickTime=500', 'audit.enable=true', 'skipACL=no',
                 'reconfigEnabled=true', '4lw.commands.whitelist=ruok',
                 'ssl.clientAuth=need', 'clientPort=2182'):
        found = check_config('clientPort=2181\nzookeeper.' + line)
        assert 'is ignored' not in found.pop('')
        expected = check_config('clientPort=2181\n' + line)
        del expected['']
        equal(found, expected)


def test_skip_acl_with_a_zookeeper_prefix_does_not_disable_acls() -> None:
    with CorralServer('zookeeper.skipACL=yes\n') as server:
        cli = Cli(server.hosts)
        cli('create', '/secret', 'x', 'digest:owner:password:cdrwa')
        cli('get', '/secret', status=6)


def test_container_ignores_unsafe_java_properties_without_prefix() -> None:
    program = os.path.join(BUILD, 'corral-container')
    for flag, applied in (('-DskipACL=yes', False),
                          ('-Dzookeeper.skipACL=yes', True)):
        done = subprocess.run([program, '--check'], env={'JVMFLAGS': flag},
                              capture_output=True, text=True, check=True)
        equal('skipACL=yes' in done.stdout.split(), applied)


if __name__ == '__main__':
    named_tests.main(globals())
