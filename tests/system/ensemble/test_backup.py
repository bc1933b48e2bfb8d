#!/usr/bin/env python3
"""Tests corral backup, the backup file and corral restore on ensembles of one
and three servers, including concurrent writes and servers that crash during a
restore."""

import os
import random
import re
import tempfile
import time
from pathlib import Path
from typing import Dict, Iterator, List, Tuple

from harness import named_tests
from harness.background import Background
from harness.checks import equal, wait_for
from harness.corral_cli import Cli
from harness.ensemble import Ensemble
from harness.fenced import SUPER_CONFIG
from harness.kazoo_client import Kazoo
from harness.keep_going import keep_going
from harness.proxy import Proxy

Tree = Dict[str, Tuple[bytes, int, int, int, int]]
OUTSIDE = '/zookeeper'
DICE = random.Random(18)
# All tests share these variables.
ENSEMBLE: Ensemble = named_tests.UNSET
CLI: Cli = named_tests.UNSET
DIRECTORY = ARCHIVE = ''


def operator(hosts: str) -> Cli:
    return Cli(hosts, CORRAL_AUTH='digest:super:test')


def client(hosts: str) -> Kazoo:
    return Kazoo(hosts, timeout=4.0)


def tree(hosts: str) -> Tree:
    """Returns the data, czxid, mzxid, version and cversion of each znode."""
    zk = client(hosts)
    # This server may lag behind the server that accepted a write.
    zk.sync('/')
    found: Tree = {}
    todo = ['/']
    while todo:
        path = todo.pop()
        data, stat = zk.get(path)
        found[path] = (data, stat.czxid, stat.mzxid, stat.version,
                       stat.cversion)
        todo += [path.rstrip('/') + '/' + name
                 for name in zk.get_children(path)
                 if path != '/' or '/' + name != OUTSIDE]
    zk.disconnect()
    return found


class Writer(Background):
    """Updates two counters, always in the same transaction."""

    def __init__(self, hosts: str) -> None:
        self.zk = client(hosts)
        for path in ('/pair', '/pair/a', '/pair/b'):
            self.zk.create(path, b'0')
        super().__init__(self.write)

    def write(self) -> None:
        value = b'%d' % (self.count + 1)
        transaction = self.zk.transaction()
        transaction.set_data('/pair/a', value)
        transaction.create('/pair/n%d' % self.count, b'x' * 1000)
        transaction.set_data('/pair/b', value)
        transaction.commit()


def test_a_backup_taken_under_writes_is_consistent() -> None:
    """The backup contains a state that actually existed, including every write
    that completed before the backup started."""
    name = os.path.join(DIRECTORY, 'moment')
    writer = Writer(ENSEMBLE.hosts)
    wait_for(lambda: writer.count > 200, 'writes')
    before = writer.count
    CLI('backup', '--rate', '1', name)
    after = writer.count
    writer.stop()
    writer.zk.disconnect()
    assert after > before
    facts = CLI.json('backup', 'verify', name)[0]
    CLI('restore', '--yes', name)
    found = tree(ENSEMBLE.hosts)
    count = int(found['/pair/a'][0])
    equal(found['/pair/b'][0], b'%d' % count)
    equal(len(found), 4 + count)
    assert before <= count <= after, (before, count, after)
    equal(max(entry[2] for entry in found.values()) <= int(facts['zxid'], 16),
          True)
    keep_going(ENSEMBLE)


def test_a_restore_recovers_all_persistent_znodes() -> None:
    """Every field is restored, but ephemeral znodes and sessions are not. The
    zxids continue to increase."""
    name = os.path.join(DIRECTORY, 'same')
    zk = client(ENSEMBLE.hosts)
    # Only this server knows the reader's local session.
    reader = client(ENSEMBLE.servers[0].hosts)
    session = reader.client_id[0]
    zk.create('/kept', b'')
    for _ in range(3):
        zk.create('/kept/n-', b'data', sequence=True)
    zk.set('/kept', b'twice')
    wanted = tree(ENSEMBLE.hosts)
    members, stat = zk.get('/zookeeper/config')
    zk.create('/mine', ephemeral=True)
    CLI('backup', name)
    zk.delete('/kept', recursive=True)
    last = zk.create('/later', include_data=True)[1].czxid
    CLI('restore', '--yes', '--no-lock-wait', name)
    found = tree(ENSEMBLE.hosts)
    # The ephemeral znode has increased the cversion of the root.
    assert found.pop('/')[4] > wanted.pop('/')[4]
    equal(found, wanted)
    wait_for(lambda: zk.client_state != 'CONNECTED' or
             not zk.exists('/mine'), 'the end of the old session')
    wait_for(lambda: reader.connected and reader.client_id[0] != session,
             'the end of the other one')
    reader.disconnect()
    zk.disconnect()
    zk = client(ENSEMBLE.hosts)
    equal(zk.create('/kept/n-', sequence=True), '/kept/n-0000000003')
    assert zk.get('/kept')[1].pzxid > last
    found_members, found_stat = zk.get('/zookeeper/config')
    equal((found_members, found_stat.version), (members, stat.version))
    zk.disconnect()
    keep_going(ENSEMBLE)


def test_a_subtree_can_be_exported_from_a_backup() -> None:
    """The result equals an export that was taken at the time of the backup."""
    name = os.path.join(DIRECTORY, 'subtree')
    zk = client(ENSEMBLE.hosts)
    for path in ('/lost', '/lost/a', '/lost/a/b', '/lost/a-b', '/lost.not'):
        zk.create(path, path.encode())
    zk.create('/lost/bytes', b'\0\xff"')
    zk.create('/lost/n-', sequence=True)
    zk.create('/lost/mine', ephemeral=True)
    CLI('setacl', '/lost/a', 'digest:ada:secret:cdrwa')
    wanted = CLI.result('export', '/lost')[1]
    CLI('backup', name)
    CLI('delete', '/lost/a/b')
    found = CLI.result('backup', 'export', name, '/lost')[1]
    equal(sorted(found.splitlines()), sorted(wanted.splitlines()))
    CLI('import', '--skip-existing', stdin=found)
    equal(CLI('get', '/lost/a/b'), '/lost/a/b')
    equal(CLI.result('backup', 'export', name, '/los')[0], 3)
    equal(CLI.result('backup', 'export', name, '/lost/a/b')[1].count(b'\n'), 3)
    CLI('deleteall', '/lost')
    CLI('delete', '/lost.not')
    zk.disconnect()


def test_concurrent_backups_to_one_file_leave_a_valid_file() -> None:
    """The file is complete, and only its owner can read it."""
    name = os.path.join(DIRECTORY, 'twice')
    zk = client(ENSEMBLE.hosts)
    for i in range(8):
        zk.create('/twice%d' % i, b'x' * 100000)
    both = [CLI.start('backup', '--rate', '2', name) for _ in range(2)]
    equal([each.wait(60) for each in both], [0, 0])
    CLI('backup', 'verify', name)
    equal(os.stat(name).st_mode & 0o777, 0o600)
    equal([each for each in os.listdir(DIRECTORY) if 'part' in each], [])
    for i in range(8):
        zk.delete('/twice%d' % i)
    zk.disconnect()


def test_corrupt_backups_and_unauthorized_clients_are_rejected() -> None:
    """The error for a flipped bit also reports the position in the file."""
    name = os.path.join(DIRECTORY, 'whole')
    wrong = os.path.join(DIRECTORY, 'wrong')
    CLI('backup', name)
    wanted = tree(ENSEMBLE.hosts)
    whole = Path(name).read_bytes()
    at = DICE.randrange(64, len(whole))
    flipped = bytearray(whole)
    flipped[at] ^= 1 << DICE.randrange(8)
    for content, place in ((bytes(flipped), True), (whole[:-1], False),
                           (b'#!/bin/sh\n' * 10, False), (whole * 2, False)):
        Path(wrong).write_bytes(content)
        for command in (('backup', 'verify'), ('restore', '--yes')):
            status, _, error = CLI.result(*command, wrong)
            assert status in (1, 2), error
            if place:
                found = re.search(rb'between bytes (\d+) and (\d+)',
                                  error) or re.search(rb'byte ()(\d+)', error)
                assert found and int(found[1] or 0) <= at <= int(found[2]), \
                    (at, error)
    CLI('restore', name, status=2)  # --yes is missing.
    for words in (['backup', wrong], ['restore', '--yes', name]):
        status, _, error = Cli(ENSEMBLE.hosts).result(*words)
        equal((status, b'--operator' in error), (6, True))
    found_tree = tree(ENSEMBLE.hosts)
    found_tree.pop('/')
    wanted.pop('/')
    equal(found_tree, wanted)


def test_a_restore_is_atomic_if_a_server_crashes() -> None:
    """Whichever server crashes, either all servers have the old tree or all
    servers have the restored tree."""
    name = os.path.join(DIRECTORY, 'old')
    zk = client(ENSEMBLE.hosts)
    for i in range(40):
        zk.create('/old%d' % i, b'x' * 50000)
    CLI('backup', '--rate', '0', name)
    for i in range(40):
        zk.delete('/old%d' % i)
    zk.create('/new')
    zk.disconnect()
    for number, server in enumerate(ENSEMBLE.servers):
        lines = 'event=restore ' if number % 2 else 'event=restore_begins'
        seen = sum(each.log_text().count(lines) for each in ENSEMBLE.servers)
        restore = CLI.start('restore', '--yes', name)
        wait_for(lambda: sum(each.log_text().count(lines)
                             for each in ENSEMBLE.servers) > seen or
                 restore.poll() is not None, 'the restore')
        server.kill()
        restore.wait(60)
        server.start()
        ENSEMBLE.wait_serving()
        states: List[Tree] = []
        for each in ENSEMBLE.servers:
            Cli(each.hosts)('ls', '/')
            zk = client(each.hosts)
            zk.sync('/')
            zk.disconnect()
            states.append(tree(each.hosts))
        equal(states[0], states[1])
        equal(states[0], states[2])
        names = {path for path in states[0] if path[:4] in ('/old', '/new')}
        replaced = '/new' not in names
        equal(names, {'/old%d' % i for i in range(40)} if replaced
              else {'/new'})
        if restore.returncode == 0:
            assert replaced
        if replaced:
            zk = client(ENSEMBLE.hosts)
            for i in range(40):
                zk.delete('/old%d' % i)
            zk.create('/new')
            zk.disconnect()
    keep_going(ENSEMBLE)


def test_restore_reports_the_true_outcome_after_a_disconnection() -> None:
    name = os.path.join(DIRECTORY, 'small')
    said = set()
    with Ensemble(servers=1, config=SUPER_CONFIG).running() as e:
        direct = operator(e.hosts)
        proxy = Proxy(('127.0.0.1', e.servers[0].port))
        through = operator(proxy.hosts)
        direct('create', '/old')
        direct('backup', name)
        through('restore', '--yes', name)
        whole = dict(proxy.bytes)
        # The first request on a new connection ends after byte 55.
        for way, again in (('up', None), ('down', None), ('up', 55)):
            # The last bytes decide the outcome.
            for part in range(60, 270, 50):
                direct('create', '/new')
                proxy.cut_after(whole[way] - part, way, again)
                status, _, error = through.result('restore', '--yes', name)
                proxy.cut_after(None, way)
                kept = direct.result('exists', '/new')[0] == 0
                old = b'nothing was replaced' in error
                equal((way, part, again, status == 0, old),
                      (way, part, again, not kept, kept))
                if kept:
                    direct('delete', '/new')
                said.add(status)
        proxy.close()
    assert 0 in said and len(said) > 1, said


def test_a_point_in_time_restore_stops_at_the_zxid_or_time() -> None:
    """The target may also precede an earlier restore."""
    name = os.path.join(DIRECTORY, 'before')
    zk = client(ENSEMBLE.hosts)
    CLI('backup', name)
    first = zk.create('/pit', b'1', include_data=True)[1]
    time.sleep(0.002)  # Give the next write a later timestamp.
    second = zk.set('/pit', b'2')
    zk.create('/pit/gone')
    zk.delete('/pit/gone')
    last = zk.get('/pit')[1].pzxid
    archived(last)
    for at, data in (('0x%x' % first.mzxid, b'1'),
                     ('0x%x' % second.mzxid, b'2'),
                     (stamp(first.mtime), b'1'),
                     ('0x%x' % last, b'2')):
        CLI('restore', '--yes', '--archive', ARCHIVE, '--at', at, name)
        zk.disconnect()
        zk = client(ENSEMBLE.hosts)
        found, stat = zk.get('/pit')
        equal((at, found), (at, data))
        equal(stat.children_count, 0)
    restored = zk.get('/zookeeper/config')[1].czxid
    archived(restored)
    status, _, error = CLI.result('restore', '--yes', '--archive', ARCHIVE,
                                  '--at', '0x%x' % restored, name)
    equal((status, b'a backup was restored' in error), (1, True))
    zk.disconnect()
    # The targets are before the backup, or after the last archived
    # transaction.
    for at in ('0x1', '2001-01-01T00:00:00Z', '2999-01-01T00:00:00Z'):
        CLI('restore', '--yes', '--archive', ARCHIVE, '--at', at, name,
            status=2 if at[0] != '2' or at[1] == '0' else 1)
    keep_going(ENSEMBLE)


def stamp(ms: int) -> str:
    return '%s.%03dZ' % (time.strftime('%Y-%m-%dT%H:%M:%S',
                                       time.gmtime(ms // 1000)), ms % 1000)


def archived(zxid: int) -> None:
    """Waits until the archive contains the zxid, without any further write."""
    wait_for(lambda: any(int(name.split('-')[1], 16) >= zxid
                         for name in os.listdir(ARCHIVE)
                         if name[:4] == 'log.'), 'the archive', 30.0)


def test_a_backup_can_be_restored_into_a_new_ensemble() -> None:
    """The new ensemble has seen fewer epochs than the original ensemble."""
    name = os.path.join(DIRECTORY, 'last')
    CLI('backup', name)
    wanted = tree(ENSEMBLE.hosts)
    with Ensemble(servers=1, config=SUPER_CONFIG).running() as e:
        operator(e.hosts)('restore', '--yes', name)
        equal(tree(e.hosts), wanted)
        newest = max(entry[2] for entry in wanted.values())
        zk = client(e.hosts)
        assert zk.create('/next', include_data=True)[1].czxid > newest
        zk.disconnect()
        e.servers[0].stop()
        e.servers[0].start()
        e.wait_serving()
        equal(Cli(e.hosts)('exists', '/next'), 'yes\n')
        keep_going(e)


def script_fixture() -> Iterator[None]:
    global DIRECTORY, ARCHIVE, ENSEMBLE, CLI
    with tempfile.TemporaryDirectory() as DIRECTORY, \
            tempfile.TemporaryDirectory() as ARCHIVE, \
            Ensemble(servers=3,
                     config='archiveSeconds=1\narchiveDir=%s\n'
                     'localSessionsEnabled=true\n'
                     'localSessionsUpgradingEnabled=true\n%s' %
                     (ARCHIVE, SUPER_CONFIG)).running() as ENSEMBLE:
        CLI = operator(ENSEMBLE.hosts)
        yield


if __name__ == '__main__':
    named_tests.main(globals())
