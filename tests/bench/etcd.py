"""Builds etcd, and runs it with its default settings. etcd_load.go is the
load generator."""

import base64
import contextlib
import functools
import http.client
import json
import os
import shutil
from typing import Any, ContextManager, List

import benchlib  # noqa: F401 (sets the module path)
import holders
import services
from harness import processes
from harness.checks import wait_for
from harness.ensemble import Ensemble, Member

VERSION = 'v3.7.5'
PACKAGES = 'go.etcd.io/etcd/server/v3/etcdmain', 'go.etcd.io/etcd/client/v3'


@functools.lru_cache(maxsize=None)
def build(source: str) -> str:
    """Compiles a Go file of this directory with the options of etcd's release
    builds, and returns the path of the program. The first call downloads
    etcd's modules."""
    directory = os.path.join(services.TOOLS, 'etcd-' + VERSION)
    os.makedirs(directory, exist_ok=True)
    if not os.path.exists(os.path.join(directory, 'go.mod')):
        holders.run(directory, 'go', 'mod', 'init', 'etcd-bench')
    holders.run(directory, 'go', 'get',
                *('%s@%s' % (package, VERSION) for package in PACKAGES))
    copy = shutil.copy(os.path.join(services.HERE, source), directory)
    program = os.path.splitext(copy)[0]
    holders.run(directory, 'env', 'CGO_ENABLED=0', 'go', 'build', '-trimpath',
                '-buildvcs=false', '-o', program, os.path.basename(copy))
    return program


def program() -> str:
    return build('etcd_server.go')


def load_generator() -> str:
    return build('etcd_load.go')


def version() -> str:
    output = processes.capture([program(), '--version'], status=0).stdout
    fields = dict(line.split(': ', 1) for line in output.splitlines())
    return '%s, built with Go %s' % (fields['etcd Version'],
                                     fields['Go Version'][len('go'):])


def http_get(member: Member, path: str) -> str:
    """Returns the body of the reply, or '' if the server does not reply."""
    with contextlib.closing(http.client.HTTPConnection(
            *member.address, timeout=10)) as connection:
        try:
            connection.request('GET', path)
            return connection.getresponse().read().decode()
        except (OSError, http.client.HTTPException):
            return ''


def maintenance(member: Member, method: str, **request: str) -> Any:
    """Calls a method of the maintenance API, and returns the reply."""
    with contextlib.closing(http.client.HTTPConnection(
            *member.address, timeout=30)) as connection:
        connection.request('POST', '/v3/maintenance/' + method,
                           json.dumps(request))
        response = connection.getresponse()
        if response.status != 200:
            raise member.failure('%s failed: %r' % (method, response.read()))
        return json.load(response)


def wait_healthy(member: Member, deadline_s: float = 60.0) -> None:
    """The health check includes a linearizable read, so a healthy server has
    caught up with the leader."""
    member.wait_until(lambda: '"true"' in http_get(member, '/health'),
                      'etcd to be healthy', deadline_s)


class Cluster(Ensemble):
    """Reuses the ports, directories and process handling of an ensemble."""

    def command(self, member: Member) -> List[str]:
        def peer_url(peer: Member) -> str:
            return 'http://%s:%d' % (peer.host, peer.quorum_port)

        return [program(), *member.args, '--name', str(member.id),
                '--data-dir', os.path.join(member.directory, 'etcd'),
                '--listen-client-urls', 'http://' + member.hosts,
                '--advertise-client-urls', 'http://' + member.hosts,
                '--listen-peer-urls', peer_url(member),
                '--initial-advertise-peer-urls', peer_url(member),
                '--initial-cluster', ','.join(
                    '%d=%s' % (peer.id, peer_url(peer))
                    for peer in self.servers)]

    def wait_serving(self, deadline_s: float = 60.0) -> 'Cluster':
        for member in self.servers:
            wait_healthy(member, deadline_s)
        return self

    def leader(self, deadline_s: float = 20.0) -> Member:
        return wait_for(lambda: [
            member for member in self.servers if '\netcd_server_is_leader 1'
            in http_get(member, '/metrics')], 'a leader', deadline_s)[0]


class Etcd(services.Service):
    def __init__(self, count: int, *args: str) -> None:
        super().__init__(Cluster(servers=count, args=args))

    def try_put(self, server: Member, key: str, value: bytes) -> bool:
        """Uses a short timeout, because etcd takes seven seconds to fail a
        write that it has forwarded to a dead leader."""
        with contextlib.suppress(OSError, http.client.HTTPException), \
                contextlib.closing(http.client.HTTPConnection(
                    *server.address, timeout=1)) as connection:
            connection.request('POST', '/v3/kv/put', json.dumps({
                'key': base64.b64encode(key.encode()).decode(),
                'value': base64.b64encode(value).decode()}))
            return connection.getresponse().status == 200
        return False

    def command(self, hosts: str, arguments: str) -> List[str]:
        return [load_generator(), '-s', hosts, *arguments.split()]

    def second_identity(self) -> ContextManager[None]:
        """Does nothing, because etcd has no identities by default."""
        return contextlib.nullcontext()

    def wait_in_sync(self, server: Member) -> None:
        wait_healthy(server)

    def stop_gracefully(self, server: Member) -> None:
        """Moves the leadership away first, as `etcdctl move-leader` does."""
        if server is self.ensemble.leader():
            successor = next(other for other in self.ensemble.servers
                             if other is not server)
            maintenance(server, 'transfer-leadership', targetID=maintenance(
                successor, 'status')['header']['member_id'])
        server.stop()
