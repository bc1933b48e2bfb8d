#!/usr/bin/env python3
"""Freezes the data that a release stores, in VERSION/stored.tar.xz.

    PYTHONPATH=tests tests/released/freeze.py VERSION

The script builds the release from the Git history, and uses only that
release's programs. README describes the archive."""

import base64
import hashlib
import json
import lzma
import shutil
import socket
import sys
import tarfile
import tempfile
from pathlib import Path
from typing import List, Tuple

from harness import SOURCE, frozen, history_wire, releases, zkwire
from harness.checks import wait_for
from harness.ensemble import Member
from harness.frozen import SHOP, SUPER, Installation, Json
from harness.processes import capture

# The names that the commands had before release 0.5.0.
OLD_NAMES = {'subtree-acl': 'fence', 'subscribe': 'follow', 'server': 'member',
             '--redact': '--forget'}
LONGEST_TTL_MS = (1 << 40) - 1


def digest_acl(login: str, permissions: int = 31) -> Tuple[int, str, str]:
    digest = base64.b64encode(hashlib.sha1(login.encode()).digest()).decode()
    return permissions, 'digest', '%s:%s' % (login.split(':')[0], digest)


class Freezer:
    def __init__(self, version: str, directory: Path) -> None:
        self.release = tuple(map(int, version.split('.')))
        self.directory = directory
        self.programs = Path(releases.tree(version, 'corrald', 'corral'))
        self.has_backups = self.has_reconfig = self.release >= (0, 2)
        self.has_history = self.has_subtree_acls = self.release >= (0, 3)

    def corral(self, server: Member, *words: str, login: str = SUPER) -> str:
        if self.release < (0, 5):
            words = tuple(OLD_NAMES.get(word, word) for word in words)
        return capture([self.programs / 'corral', '-s', server.hosts, '--auth',
                        'digest:' + login, *words], 0,
                       cwd=self.directory).stdout

    def start(self, servers: List[Member], checkpoint_ms: int,
              wait: bool = True) -> None:
        for server in servers:
            setattr(server, 'binary', str(self.programs / 'corrald'))
            server.config = '%scheckpointMs=%d\n' % (server.ensemble.config,
                                                     checkpoint_ms)
            server.start()
        for server in servers if wait else []:
            server.wait_serving()

    def create_znodes(self, server: Member) -> None:
        """Creates every type of znode, ACLs, a quota and a subtree ACL."""
        with history_wire.Wire(server.address, SHOP) as wire:
            for path in '/app', '/app/queue', '/ephemerals', '/shop':
                wire.must('create', path=path)
            for i in range(30):
                wire.must('create', path='/app/n%d' % i, data=b'd%d' % i * 20)
            wire.must('create', path='/app/null', data=None)
            wire.must('create', path='/app/caf\u00e9', data=bytes(range(256)))
            wire.must('create', path='/app/large', data=b'large' * 20000)
            wire.must('create', path='/app/private', data=b'private', acl=[
                digest_acl(SHOP), (1, 'ip', '192.0.2.0/24')])
            wire.must('createTTL', path='/app/ttl', flags=5,
                      ttl=LONGEST_TTL_MS)
            wire.must('createContainer', path='/app/container', flags=4)
            wire.must('create', path='/app/container/child')
            items = [wire.must('create', path='/app/queue/item-', flags=2)
                     for _ in range(4)]
            wire.must('delete', path=items[-1].body['path'])
            wire.must('create', path='/shop/price', data=b'1')
            wire.must('create', path='/shop/token', data=b'leaked')
        self.corral(server, 'quota', 'set', '/shop', '-N', '4')
        if self.has_subtree_acls:
            self.corral(server, 'subtree-acl', 'set', '/shop',
                        'digest:%s:cdrwa' % SHOP)

    def change_znodes(self, server: Member, first: int) -> None:
        with history_wire.Wire(server.address, SHOP) as wire:
            wire.must('setData', path='/shop/price', data=b'%d' % first)
            wire.must('setData', path='/app/n%d' % first, data=b'changed')
            wire.must('delete', path='/app/n%d' % (first + 1))
            wire.must('setACL', path='/app/n%d' % (first + 2),
                      acl=[(1, 'world', 'anyone'), digest_acl(SHOP)])
            wire.must('multi', ops=[
                ('delete', {'path': '/app/n%d' % (first + 3)}),
                ('create', {'path': '/app/n%d' % (first + 3),
                            'data': b'new'})])

    def abandon_session(self, server: Member, name: str) -> Json:
        """Leaves a session with an ephemeral znode open."""
        with zkwire.open_session(server.address, timeout=600000) as conn:
            conn.must('create', path='/ephemerals/' + name, flags=1)
            return {'id': conn.session, 'password': conn.password.hex(),
                    'path': '/ephemerals/' + name}

    def subscribe(self, server: Member, cursor: str) -> List[Json]:
        return [json.loads(line) for line in self.corral(
            server, '--json', 'subscribe', '--once', '--from', cursor, '/app',
            login=SHOP).splitlines()]

    def write_checkpoint(self, servers: List[Member], expected: Json) -> None:
        """Writes the part of the data that the checkpoint will contain, and
        restarts the servers so that they write no further checkpoints."""
        def checkpoints(server: Member) -> int:
            return int(server.metrics()['zk_checkpoints'])

        def write_and_check() -> bool:
            self.corral(servers[0], 'set', '/app', 'settings')
            return all(checkpoints(server) > count + 1
                       for server, count in zip(servers, before))

        expected['sessions'] = [self.abandon_session(servers[0], 'checkpoint')]
        self.corral(servers[0], 'set', '/shop/token', 'replaced')
        if self.has_history:
            self.corral(servers[0], 'log', '--redact', '/shop/token')
            expected['cursor'] = self.subscribe(servers[0], 'now')[-1]['id']
        self.change_znodes(servers[0], 10)
        before = [checkpoints(server) for server in servers]
        wait_for(write_and_check, 'a checkpoint')
        for server in servers:
            assert server.stop() == 0
        self.start(servers, 60000)

    def write_log(self, server: Member, expected: Json) -> None:
        """Writes the part of the data that only the log will contain, and
        records what the release itself reports about all of the data."""
        expected['sessions'].append(self.abandon_session(server, 'log'))
        self.change_znodes(server, 20)
        expected['tree'] = frozen.read_tree(server)
        expected['zxid'] = int(server.info()['Zxid'], 16)
        expected['subtree_acl'] = self.has_subtree_acls
        if self.has_history:
            expected['history'] = frozen.read_history(server, expected['zxid'])
            expected['feed'] = self.subscribe(server, expected['cursor'])

    def save(self, name: str, servers: List[Member], expected: Json) -> None:
        """Kills the servers, and copies their data directories."""
        for server in servers:
            if server.alive():
                server.kill()
        for server in servers:
            shutil.copytree(
                server.data_dir, self.directory / name / str(server.id),
                ignore=shutil.ignore_patterns('*.sock', 'LOG', 'LOG.old'))
        formats = [frozen.disk_format(server.data_dir) for server in servers]
        print(name, 'has the disk formats', formats)
        self.write_json(name, dict(expected, formats=formats))

    def write_json(self, name: str, expected: Json) -> None:
        (self.directory / (name + '.json')).write_text(
            json.dumps(expected, indent=1, sort_keys=True))

    def save_downgraded(self, name: str, servers: List[Member],
                        expected: Json) -> None:
        """Only corrald --downgrade wrote format 2, and 0.7.0 is the last
        release that has this option."""
        if self.release == (0, 7, 0):
            for server in servers:
                capture([self.programs / 'corrald', '--downgrade', 'zoo.cfg'],
                        0, cwd=server.directory)
            self.save(name + '-downgraded', servers, expected)

    def standalone(self) -> None:
        """Has a large ACL and a restore, which both require format 4 in the
        releases that have this format."""
        expected: Json = {}
        with Installation(1) as installation:
            server, = servers = installation.servers
            self.start(servers, 20)
            self.create_znodes(server)
            self.create_large_acls(server)
            if self.has_backups:
                backup = server.directory + '/backup'
                self.corral(server, 'backup', backup)
                self.corral(server, 'restore', '--yes', backup)
                server.wait_serving()
            self.write_checkpoint(servers, expected)
            self.write_log(server, expected)
            self.save('standalone', servers, expected)

    def create_large_acls(self, server: Member) -> None:
        acl = [digest_acl('user%d:secret' % i, 1) for i in range(10)]
        with history_wire.Wire(server.address) as wire:
            for name in 'a', 'b':
                wire.must('create', path='/app/large-acl-' + name,
                          acl=[*acl, digest_acl(SHOP)])

    def ensemble(self, name: str, reconfigure: bool) -> None:
        """One follower misses the last writes. To reconfigure, the method adds
        server 4 and demotes server 3."""
        expected: Json = {'observers': [3] if reconfigure else []}
        with Installation(4 if reconfigure else 3) as installation:
            servers = installation.servers
            self.start(servers[:3], 20)
            self.create_znodes(servers[0])
            if reconfigure:
                self.start(servers[3:], 20, wait=False)
                self.corral(servers[0], 'server', 'add',
                            installation.line(servers[3]))
                self.corral(servers[0], 'server', 'demote', '3')
                installation.wait_serving()
            self.write_checkpoint(servers, expected)
            installation.followers()[0].kill()
            self.write_log(installation.leader(), expected)
            self.save(name, servers, expected)
            self.save_downgraded(name, servers, expected)

    def copies(self) -> None:
        """Writes an export, a backup, and a log archive that continues the
        backup."""
        config = 'archiveDir=./archive\narchiveSeconds=1\n'
        with Installation(1, config if self.has_backups else '') as one:
            server, = one.servers
            Path(server.directory, 'archive').mkdir()
            self.start(one.servers, 20)
            self.create_znodes(server)
            self.create_large_acls(server)
            self.change_znodes(server, 10)
            self.abandon_session(server, 'backup')
            expected = {'tree': frozen.read_tree(server),
                        'subtree_acl': self.has_subtree_acls}
            self.corral(server, 'export', '/', 'export')
            self.write_json('export', expected)
            if self.has_backups:
                self.corral(server, 'backup', 'backup')
                self.write_json('backup', expected)
                self.archive_changes(server)

    def archive_changes(self, server: Member) -> None:
        archive = Path(server.directory, 'archive')

        def files() -> int:
            return sum(path.is_file() for path in archive.rglob('*'))

        def write_and_check() -> bool:
            self.corral(server, 'set', '/app', 'too late')
            return files() > before + 2

        self.change_znodes(server, 20)
        self.write_json('archive', {
            'tree': frozen.read_tree(server),
            'zxid': int(server.info()['Zxid'], 16),
            'subtree_acl': self.has_subtree_acls})
        before = files()
        wait_for(write_and_check, 'the archive to contain the changes', 60)
        assert server.stop() == 0
        shutil.copytree(archive, self.directory / 'archive')


def pack(directory: Path, archive: Path) -> None:
    """Writes an archive that reveals nothing about this machine."""
    def anonymous(entry: tarfile.TarInfo) -> tarfile.TarInfo:
        entry.uid = entry.gid = entry.mtime = 0
        entry.uname = entry.gname = ''
        return entry

    private = [SOURCE, tempfile.gettempdir() + '/']
    # A short name would also occur in checksums by chance.
    if len(socket.gethostname()) > 4:
        private.append(socket.gethostname())
    for path in filter(Path.is_file, directory.rglob('*')):
        for text in private:
            assert text.encode() not in path.read_bytes(), (path, text)
    archive.parent.mkdir(exist_ok=True)
    with lzma.open(archive, 'wb', preset=7 | lzma.PRESET_EXTREME) as file, \
            tarfile.open(fileobj=file, mode='w') as tar:
        for path in sorted(directory.iterdir()):
            tar.add(path, path.name, filter=anonymous)


def main() -> None:
    if len(sys.argv) != 2 or sys.argv[1] not in releases.COMMITS:
        sys.exit(__doc__)
    with tempfile.TemporaryDirectory() as directory:
        freezer = Freezer(sys.argv[1], Path(directory))
        freezer.standalone()
        freezer.ensemble('ensemble', reconfigure=False)
        if freezer.has_reconfig:
            freezer.ensemble('reconfigured', reconfigure=True)
        freezer.copies()
        pack(Path(directory), Path(frozen.archive(sys.argv[1])))


if __name__ == '__main__':
    main()
