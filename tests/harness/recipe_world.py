"""A server on which a test can make recipes fail with an ACL, a quota or a
full disk."""

import contextlib
import tempfile
from typing import Iterator

from harness.checks import wait_for
from harness.corral_cli import CONFIG, Cli
from harness.corral_server import CorralServer
from harness.fenced import SUPER, SUPER_CONFIG
from harness.libcorral import Client
from harness.lock_names import without_companions
from harness.programs import SHIM
from harness.shim_disk import ShimDisk


class World:
    """One server with a disk that can be filled, and its superuser."""

    def __init__(self, stack: contextlib.ExitStack, config: str) -> None:
        directory = stack.enter_context(tempfile.TemporaryDirectory())
        self.disk = ShimDisk(SHIM, directory + '/data', False)
        self.server = stack.enter_context(CorralServer(
            CONFIG + SUPER_CONFIG + config +
            'maxSessionTimeout=30000\nforceSync=no\n',
            directory=directory, env=self.disk.env))
        self.stack = stack
        self.hosts = self.server.hosts
        self.root = Cli(self.hosts, CORRAL_AUTH='digest:' + SUPER)
        self.admin = self.client(SUPER)
        self.root('create', '/t')

    def client(self, credentials: str = '') -> Client:
        return self.stack.enter_context(Client(self.hosts, credentials))

    def count(self, path: str) -> int:
        """Returns the number of children of path. A pair counts once."""
        code, out, _ = self.root.result('ls', path)
        names = out.decode().split() if code == 0 else []
        return len(without_companions(names))

    def wait_for_watches(self, count: int) -> None:
        """Waits until that many connections have a watch."""
        def watching() -> bool:
            return sum(line.get('watches', 0) > 0 for line in
                       self.root.json('sessions', '-n', '0')) >= count
        wait_for(watching, '%d watching clients' % count)

    def fill_disk(self) -> None:
        self.disk.free_bytes(4 << 20)
        wait_for(lambda: 'zk_disk_low\t1' in self.server.word('mntr'),
                 'a full disk')

    def fill_quota(self) -> None:
        self.root('quota', 'set', '/t', '-N', '1', '-B', '1')


@contextlib.contextmanager
def new_world(config: str = '') -> Iterator[World]:
    with contextlib.ExitStack() as stack:
        yield World(stack, config)
