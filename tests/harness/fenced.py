"""What the tests of fences share: the superuser, a team and a stranger."""

import base64
import hashlib
from typing import Any, Dict, Iterator

from harness.checks import equal
from harness.corral_cli import Cli
from harness.ensemble import Ensemble

SUPER, SHOP, STRANGER = 'super:test', 'shop:secret', 'bob:other'


def hashed(login: str) -> str:
    """As ACLs name the user."""
    return '%s:%s' % (login.partition(':')[0], base64.b64encode(
        hashlib.sha1(login.encode()).digest()).decode())


def basic(login: str) -> Dict[str, str]:
    """The header of an HTTP call."""
    return {'Authorization':
            'Basic ' + base64.b64encode(login.encode()).decode()}


SUPER_CONFIG = 'DigestAuthenticationProvider.superDigest=%s\n' % hashed(SUPER)
SHOP_ACL = 'digest:%s:cdrwa' % SHOP


class Team:
    """Three servers with a fence at /shop, and a quota there that is far
    away. config: more lines of each zoo.cfg."""

    def __init__(self, config: str = '', acl: str = SHOP_ACL) -> None:
        self.servers = Ensemble(config=SUPER_CONFIG + config)
        self.acl = acl

    def __enter__(self) -> 'Team':
        try:
            self.servers.start().wait_serving()
            self.hosts = self.servers.hosts
            self.root = Cli(self.hosts, CORRAL_AUTH='digest:' + SUPER)
            self.root('create', '/shop')
            self.root('fence', 'set', '/shop', self.acl)
            self.make_room()
        except BaseException:
            self.servers.close()
            raise
        return self

    def __exit__(self, *error: Any) -> None:
        self.servers.__exit__(*error)

    def make_room(self) -> None:
        self.root('quota', 'set', '/shop', '-N', '100000', '-B', '100000000')

    def fill(self, spare_nodes: int = 0, spare_bytes: int = 0) -> None:
        """Lowers the limits to what is used."""
        self.root('sync')
        quota, = self.root.json('quota', 'list', '/shop')
        self.root('quota', 'set', '/shop',
                  '-N', str(quota['used_count'] + spare_nodes),
                  '-B', str(quota['used_bytes'] + spare_bytes))

    def failovers(self) -> Iterator[int]:
        """Each server is dead for one round, the leader first. So each client
        loses its server at least once."""
        first = self.servers.leader()
        for i, server in enumerate(sorted(self.servers.servers,
                                          key=lambda one: one is not first)):
            self.check_fence()
            server.kill()
            self.servers.leader()
            yield i
            server.start().wait_serving()

    def check_fence(self) -> None:
        """It has refused nobody but a stranger, who tries now."""
        stranger = Cli(self.hosts, CORRAL_AUTH='digest:' + STRANGER)
        stranger('ls', '/shop', status=6)
        fence, = self.root.json('fence', 'list')
        equal([one['client'] for one in fence['clients']], ['digest:bob'])
