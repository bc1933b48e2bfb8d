"""Runs etcd with its default settings, and etcd_load.go as its client."""

import contextlib
import functools
import http.client
import os
import shutil
from typing import ContextManager, List

import benchlib  # noqa: F401 (sets the module path)
import holders
import services
from harness import processes
from harness.checks import wait_for
from harness.ensemble import Ensemble, Member

GO_CLIENT = 'go.etcd.io/etcd/client/v3@v3.5.21'


def program() -> str:
    found = shutil.which(os.environ.get('ETCD', 'etcd'))
    if not found:
        raise SystemExit('cannot find etcd: add it to the PATH, or set ETCD '
                         'to the path of the program')
    return os.path.abspath(found)


def version() -> str:
    output = processes.capture([program(), '--version'], status=0).stdout
    return output.splitlines()[0].split()[-1]


@functools.lru_cache(maxsize=None)
def load_generator() -> str:
    """Compiles etcd_load.go. The first call downloads etcd's Go client."""
    directory = os.path.join(services.TOOLS, 'etcd-load')
    os.makedirs(directory, exist_ok=True)
    shutil.copy(os.path.join(services.HERE, 'etcd_load.go'), directory)
    if not os.path.exists(os.path.join(directory, 'go.mod')):
        holders.run(directory, 'go', 'mod', 'init', 'etcd-load')
    holders.run(directory, 'go', 'get', GO_CLIENT)
    holders.run(directory, 'go', 'build', '-buildvcs=false', '-o', 'etcd-load')
    return os.path.join(directory, 'etcd-load')


def http_get(member: Member, path: str) -> str:
    """Returns the body of the reply, or '' if the server does not reply."""
    with contextlib.closing(http.client.HTTPConnection(
            *member.address, timeout=10)) as connection:
        try:
            connection.request('GET', path)
            return connection.getresponse().read().decode()
        except (OSError, http.client.HTTPException):
            return ''


class Cluster(Ensemble):
    """Reuses the ports, directories and process handling of an ensemble."""

    def command(self, member: Member) -> List[str]:
        def peer_url(peer: Member) -> str:
            return 'http://%s:%d' % (peer.host, peer.quorum_port)

        return [program(), '--name', str(member.id),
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
            member.wait_until(lambda: '"true"' in http_get(member, '/health'),
                              'etcd to be healthy', deadline_s)
        return self

    def leader(self, deadline_s: float = 20.0) -> Member:
        return wait_for(lambda: [
            member for member in self.servers if '\netcd_server_is_leader 1'
            in http_get(member, '/metrics')], 'a leader', deadline_s)[0]


class Etcd(services.Service):
    def __init__(self, count: int) -> None:
        super().__init__(Cluster(servers=count))

    def command(self, hosts: str, arguments: str) -> List[str]:
        return [load_generator(), '-s', hosts, *arguments.split()]

    def second_identity(self) -> ContextManager[None]:
        """Does nothing, because etcd has no identities by default."""
        return contextlib.nullcontext()
