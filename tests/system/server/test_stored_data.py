#!/usr/bin/env python3
"""Everything that any release stored opens completely. Each case compares what
the current programs read from a frozen archive with what the release itself
reported. See tests/released/README."""

import contextlib
import functools
import json
import re
import shutil
import tarfile
import tempfile
from pathlib import Path
from typing import Any, Callable, Dict, Iterator, List

from harness import SOURCE, frozen, history_wire, named_tests, zkwire
from harness.checks import equal, wait_for
from harness.corral_cli import Cli
from harness.ensemble import Member
from harness.fenced import hashed
from harness.frozen import SHOP, SUPER, Installation, Json
from harness.processes import capture
from harness.programs import CORRAL_DUMP

# The history must not expire as the archives get older.
CONFIG = 'historyDays=0\nznode.container.checkIntervalMs=20\n'


@named_tests.shared
def unpacked(version: str) -> Iterator[Path]:
    with tempfile.TemporaryDirectory() as directory:
        with tarfile.open(frozen.archive(version)) as archive:
            archive.extractall(directory)
        yield Path(directory)


def contents(version: str) -> List[str]:
    with tarfile.open(frozen.archive(version)) as archive:
        return [name[:-len('.json')] for name in archive.getnames()
                if name.endswith('.json')]


def expectation(version: str, name: str) -> Json:
    return dict(json.loads((unpacked(version) / (name + '.json')).read_text()))


def precedes_0_5_0(version: str) -> bool:
    return tuple(map(int, version.split('.'))) < (0, 5)


def cli(server: Member, login: str = SUPER) -> Cli:
    return Cli(server.hosts, CORRAL_AUTH='digest:' + login)


def compare(found: Json, expected: Json, view: Callable[[str, Json], Any]
            ) -> None:
    """Compares two trees. view returns the part of a znode that must match, or
    None to ignore the znode."""
    def viewed(tree: Json) -> Json:
        parts = {path: view(path, znode) for path, znode in tree.items()}
        return {path: part for path, part in parts.items() if part is not None}

    found, expected = viewed(found), viewed(expected)
    equal(sorted(found), sorted(expected))
    for path in expected:
        equal(found[path], expected[path], path)


def stored_part(path: str, znode: Json) -> Any:
    return znode


def upgraded_part(path: str, znode: Json) -> Any:
    """Before release 0.5.0, a stored membership did not identify the voters'
    disks. The leader adds them, which changes the membership's version."""
    if path == '/zookeeper/config':
        return znode['data'].rpartition('version=')[0], znode['acl']
    return znode


def restored_part(path: str, znode: Json) -> Any:
    """A restore omits ephemeral znodes and keeps the current membership."""
    if path.startswith('/ephemerals') or path == '/zookeeper/config':
        return None
    return znode


def imported_part(path: str, znode: Json) -> Any:
    """An export contains neither ephemeral znodes nor stats."""
    if path.startswith(('/ephemerals/', '/zookeeper')):
        return None
    return znode['data'], znode['acl']


def check_subtree_acl(server: Member, expected: Json) -> None:
    with history_wire.Wire(server.address) as wire:
        equal(wire.ask('getData', path='/shop/price').err,
              zkwire.NO_AUTH if expected['subtree_acl'] else 0)


def check_quota(server: Member) -> None:
    """The quota allows one more znode."""
    with history_wire.Wire(server.address, SHOP) as wire:
        wire.must('create', path='/shop/last')
        equal(wire.ask('create', path='/shop/excess').err,
              zkwire.QUOTA_EXCEEDED)


def check_types_and_counter(server: Member) -> None:
    """Checks the properties of znodes that a stat does not show."""
    for kind in 'container', 'ttl':
        equal(cli(server)('find', '/app', '--kind', kind), '/app/%s\n' % kind)
    equal(cli(server)('create', '-s', '/app/queue/item-'),
          '/app/queue/item-0000000004\n')


def recorded_part(entry: Json) -> Json:
    """Omits what the history reports but does not store: the cause of a gap,
    and the usage of a quota, which the servers compute."""
    if entry['kind'] == history_wire.GAP:
        return dict(entry, flags=None)
    if entry['path'].endswith('/zookeeper_stats'):
        return dict(entry, flags=None, data=None,
                    stat=dict(entry['stat'], dataLength=None))
    return entry


def check_history(server: Member, expected: Json) -> None:
    found = frozen.read_history(server, expected['zxid'])
    for entry, released in zip(found, expected['history']):
        equal(recorded_part(entry), recorded_part(released))
    equal(len(found), len(expected['history']))
    assert 'leaked' not in json.dumps(found)


def check_cursor(server: Member, expected: Json, version: str) -> None:
    def changes(events: List[Json]) -> List[Any]:
        return [[event.get(key) for key in ('type', 'zxid', 'path', 'data')]
                for event in events if 'path' in event]

    shop, start = cli(server, SHOP), expected['cursor']
    if version == '0.3.0':
        # The cursor does not record its credentials, so resume from its zxid.
        shop('subscribe', '--once', '--from', start, '/app', status=11)
        start = '0x' + start.partition('-')[2]
    found = shop.json('subscribe', '--once', '--from', start, '/app')
    assert changes(found)
    equal(changes(found), changes(expected['feed']))


def check_sessions(server: Member, expected: Json) -> None:
    """Resumes each session, and closes it to delete its ephemeral znode."""
    for session in expected['sessions']:
        with zkwire.open_session(
                server.address, session=session['id'],
                password=bytes.fromhex(session['password'])) as conn:
            equal(conn.must('getEphemerals', path='/').body['names'],
                  [session['path'].encode()])
            conn.must('closeSession')
    equal(cli(server)('ls', '/ephemerals'), '')


def check_directories(version: str, name: str) -> None:
    """The second start reads the files that the first start has converted."""
    expected = expectation(version, name)
    upgraded = name == 'reconfigured' and precedes_0_5_0(version)
    # The saved cursors have no grant, so their holder must read the past.
    config = CONFIG + 'administrators=digest:%s\n' % hashed(SHOP)
    with Installation(len(expected['formats']), config) as installation:
        servers = installation.servers
        for server, number in zip(servers, expected['formats']):
            shutil.copytree(unpacked(version) / name / str(server.id),
                            server.data_dir)
            equal(frozen.disk_format(server.data_dir), number)
        for last in False, True:
            for server in servers:
                capture([CORRAL_DUMP, '--verify', server.data_dir], 0)
            installation.start().wait_serving()
            equal([server.id for server in servers
                   if server.mode() == 'observer'],
                  expected.get('observers', []))
            # The follower that lags may receive a snapshot, which leaves a gap
            # in its history.
            gapless = [server for server in servers
                       if 'event=copy_taken' not in server.log_text()]
            assert len(gapless) >= max(1, len(servers) - 1)
            for server in servers:
                compare(frozen.read_tree(server), expected['tree'],
                        upgraded_part if upgraded else stored_part)
                check_subtree_acl(server, expected)
                if 'history' in expected and server in gapless:
                    check_history(server, expected)
                    check_cursor(server, expected, version)
            if last:
                check_sessions(servers[-1], expected)
                check_quota(servers[0])
                check_types_and_counter(servers[0])
            for server in servers:
                equal(server.stop(), 0)
                assert not re.search('event=(diverged|quarantin)',
                                     server.log_text()), server


@contextlib.contextmanager
def empty_server() -> Iterator[Member]:
    with Installation(1, CONFIG).running() as installation:
        yield installation.servers[0]


def check_restore(version: str, name: str) -> None:
    """Restores the backup, either alone or followed by the log archive."""
    expected = expectation(version, name)
    backup = str(unpacked(version) / 'backup')
    options = [] if name == 'backup' else [
        '--at', hex(expected['zxid']), '--archive',
        str(unpacked(version) / 'archive')]
    with empty_server() as server:
        cli(server)('backup', 'verify', backup)
        # With --min-zxid, the backup's age does not matter.
        cli(server)('restore', '--yes', '--min-zxid', '1', *options, backup)
        wait_for(server.mode, 'the server to serve')
        compare(frozen.read_tree(server), expected['tree'], restored_part)
        equal(cli(server)('ls', '/ephemerals'), '')
        check_subtree_acl(server, expected)
        check_quota(server)
        check_types_and_counter(server)


def check_import(version: str, name: str) -> None:
    expected = expectation(version, name)
    with empty_server() as server:
        cli(server)('import', '--overwrite', str(unpacked(version) / name))
        compare(frozen.read_tree(server), expected['tree'], imported_part)
        # Earlier exports lack subtree ACLs and the types of znodes.
        if not precedes_0_5_0(version):
            check_subtree_acl(server, expected)
            check_types_and_counter(server)


def test_every_release_and_disk_format_is_frozen() -> None:
    """The newest release in the table is frozen once it has a commit."""
    table = Path(SOURCE, 'docs/releases.md').read_text()
    listed = set(re.findall(r'^\| (\d\S+) \| `[0-9a-f]+` \|', table, re.M))
    assert listed and listed <= set(frozen.versions()), listed
    equal({number for version in frozen.versions()
           for name in contents(version)
           for number in expectation(version, name).get('formats', [])},
          {1, 2, 3, 4})


def add_cases(cases: Dict[str, Any]) -> None:
    checks = {'backup': check_restore, 'archive': check_restore,
              'export': check_import}
    for version in frozen.versions():
        for name in contents(version):
            case = re.sub(r'\W', '_', 'test_%s_of_%s' % (name, version))
            cases[case] = functools.partial(
                checks.get(name, check_directories), version, name)


add_cases(globals())

if __name__ == '__main__':
    named_tests.main(globals())
