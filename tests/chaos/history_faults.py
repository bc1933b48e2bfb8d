#!/usr/bin/env python3
"""Tests the history of three real servers under faults.

A point-in-time query must return what ordinary reads returned at that time,
or report that the state is unknown. A change feed subscriber must end up with
the znodes that its identity can read by walking the tree. The authors and
times of changes must be correct.

    history_faults.py [--rounds N] [--seed S] [--only FAULT]

Each round injects one fault during a series of writes, and then queries every
server. The rounds cycle through the faults in a random order."""

import argparse
import collections
import contextlib
import glob
import os
import random
import shutil
import sys
from typing import Any, Callable, Dict, Iterator, List, Optional, Tuple

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path.insert(0, os.path.join(HERE, '..'))
from harness import history_wire as h, shim_disk, zkwire  # noqa: E402
from harness.checks import wait_for  # noqa: E402
from harness.ensemble import Ensemble, Member  # noqa: E402
from harness.fenced import SUPER, SUPER_CONFIG, hashed  # noqa: E402
from harness.programs import SHIM  # noqa: E402
from harness.seeds import SEED  # noqa: E402

# Segments and checkpoints are small, so that each round has several.
CONFIG = SUPER_CONFIG + (
    'preAllocSize=64\ndiskReserve=1m\ncheckpointRecords=10\nhistoryBytes=4m\n')
ANN = 'ann:secret'
ACLS = [zkwire.OPEN_ACL] * 3 + [[(31, 'digest', hashed(ANN))],
                                [(2, 'world', 'anyone')]]
WRITES = 120

# Maps each path to the znode's data, stat and ACL.
Tree = Dict[bytes, Tuple[Optional[bytes], Dict[str, int], Any]]


def walk(wire: h.Wire, top: bytes) -> Tuple[Optional[int], Tree]:
    """Reads a subtree with ordinary requests, and returns the zxid of the
    replies and the subtree. The zxid is None if it changed during the walk."""
    tree: Tree = {}
    zxids = set()
    paths = [top]
    while paths:
        replies = wire.each([(op, {'path': path}) for path in paths
                             for op in ('getData', 'getACL', 'getChildren')])
        zxids |= {reply.zxid for reply in replies}
        below = []
        for i, path in enumerate(paths):
            node, acl, names = (reply.body for reply in replies[3 * i:][:3])
            if node and acl and names:
                tree[path] = node['data'], node['stat'], acl['acl']
                below += [path.rstrip(b'/') + b'/' + name
                          for name in names['names']]
        paths = below
    return (zxids.pop() if len(zxids) == 1 else None), tree


def expect_same(told: Dict[bytes, Any], real: Dict[bytes, Any],
                what: str) -> None:
    for path in sorted({*told, *real}):
        assert told.get(path) == real.get(path), '%s has %r as %.300r, not ' \
            '%.300r' % (what, path, told.get(path), real.get(path))


class Follower:
    """A change feed subscriber that keeps the versions and the data of the
    znodes in its subtree."""

    def __init__(self, login: str, path: str) -> None:
        self.login, self.path = login, path
        self.nodes: Dict[bytes, Any] = {}
        self.place: Optional[int] = None
        self.subscription = h.subscription()
        # A restore ends the feed with a gap, and discards the grant's key.
        self.before_restore = False

    @staticmethod
    def kept(data: Optional[bytes], stat: Dict[str, int]) -> Any:
        return data, stat['czxid'], stat['mzxid'], stat['aversion']

    def apply(self, wire: h.Wire, answer: h.Fields) -> bool:
        """Applies a reply. Returns false if the subtree must be reloaded."""
        assert not answer.get('notes', 0) & h.VALUES_WITHHELD or \
            self.before_restore, self.login
        for entry in answer['entries']:
            path = entry['path']
            if entry['kind'] in (h.DELETED, h.EXPIRED, h.GONE):
                self.nodes = {
                    other: node for other, node in self.nodes.items()
                    if not (other + b'/').startswith(path + b'/')}
            elif entry['flags'] & h.DATA_LOST:
                return False
            elif not entry['flags'] & h.NAME_ONLY:
                self.nodes[path] = self.kept(entry['data'], entry['stat'])
            if entry['kind'] == h.APPEARED and not self.apply(wire, wire.query(
                    h.STATE, path, zxid=entry['zxid'], depth=h.ALL,
                    options=h.VALUES, subscription=self.subscription)):
                return False
        return answer['outcome'] in (h.ANSWERED, None)

    def renew(self, answer: h.Fields) -> None:
        if answer.get('grant'):
            self.subscription = h.subscription(answer['grant'])

    def step(self, wire: h.Wire) -> str:
        if self.place is None:
            self.nodes = {}
            self.before_restore = False
            self.renew(wire.page(h.CHAPTERS, '/',
                                 subscription=h.subscription()))
            self.place = wire.must('sync', path='/').zxid
            answer = wire.query(h.STATE, self.path, zxid=self.place,
                                depth=h.ALL, options=h.VALUES,
                                subscription=self.subscription)
            if not self.apply(wire, answer):
                self.place = None
            return 'followers that read all'
        answer = wire.query(h.CHANGES, self.path, zxid=self.place, depth=h.ALL,
                            options=h.VALUES, limit=40,
                            subscription=self.subscription)
        if not self.apply(wire, answer):
            self.place = None
            return self.step(wire)
        self.place = answer['zxid']
        self.renew(answer)
        zxid, tree = walk(wire, self.path.encode())
        if zxid != self.place:
            return 'followers beside a change'
        expect_same(self.nodes, {path: self.kept(*node[:2])
                                 for path, node in tree.items()},
                    'the follower %r' % self.login)
        return 'followers compared'


class Run:
    def __init__(self, ensemble: Ensemble, seed: int) -> None:
        self.ensemble = ensemble
        self.random = random.Random(seed)
        self.disks: Dict[Member, shim_disk.ShimDisk] = {}
        self.trees: Dict[int, Tree] = {}
        self.whos: Dict[int, bytes] = {}
        self.times: Dict[int, int] = {}
        self.clock_shifted = False
        self.followers = [Follower(SUPER, '/'), Follower('', '/'),
                          Follower(ANN, '/a')]
        self.damaged: List[Member] = []
        self.counts: Dict[str, int] = collections.Counter()
        self.backup = os.path.join(ensemble.directory, 'backup')

    # ---- writes

    def path(self) -> str:
        return ''.join(self.random.choice(['/a', '/a-', '/b'])
                       for _ in range(self.random.randint(1, 3)))

    def request(self) -> h.Request:
        r = self.random
        path, die = self.path(), r.random()
        data = r.choice([None, b'', r.randbytes(20), r.randbytes(3000)])
        create: h.Request = ('create', {
            'path': path, 'data': data, 'acl': r.choice(ACLS),
            'flags': int(path.count('/') == 3 and die < .1)})
        delete: h.Request = ('delete', {'path': path})
        requests: List[h.Request] = [
            create, delete, ('setACL', {'path': path, 'acl': r.choice(ACLS)}),
            ('multi', {'ops': [delete, create]}),
            ('setData', {'path': path, 'data': data})]
        return r.choices(requests, [3, 1, 1, 1, 4])[0]

    @contextlib.contextmanager
    def writing(self, may_fail: bool = False) -> Iterator[None]:
        """Sends random writes. The body of the with statement runs while the
        second half of the writes is in flight."""
        source = '127.0.0.%d' % self.random.randint(2, 200)
        name = 'user%d' % self.random.randrange(1000)
        member = self.random.choice([m for m in self.ensemble.servers
                                     if m.alive()])
        requests = [self.request() for _ in range(WRITES)]
        who = source + ' digest:super'
        with h.Wire(member.address, SUPER, source, 4000) as wire:
            self.note(wire.each(requests[:WRITES // 2]), who)
            wire.must('auth', scheme='digest', auth=name + ':pw')
            wire.send_each(requests[WRITES // 2:])
            yield
            try:
                for op, _ in requests[WRITES // 2:]:
                    reply = wire.take(op)
                    assert may_fail or reply.err in (
                        0, zkwire.NO_NODE, zkwire.NO_CHILDREN_FOR_EPHEMERALS,
                        zkwire.NODE_EXISTS, zkwire.NOT_EMPTY)
                    self.note([reply], who + ',digest:' + name)
            except OSError:
                assert may_fail

    def note(self, replies: List[zkwire.Reply], who: str) -> None:
        for _, zxid, _, body in replies:
            if body.get('stat', {}).get('mzxid') == zxid:
                self.whos[zxid] = who.encode()
                self.times[zxid] = body['stat']['mtime']

    def write(self) -> None:
        """Makes writes that must not fail, and records the resulting tree."""
        with self.writing():
            pass
        with h.Wire(self.ensemble.leader().address, SUPER) as wire:
            zxid, tree = walk(wire, b'/')
        if zxid is not None:
            self.trees[zxid] = tree

    # ---- faults

    def any(self) -> Member:
        return self.random.choice(self.ensemble.servers)

    def start_all(self) -> None:
        for member in self.ensemble.servers:
            if not member.alive():
                member.start()
        self.ensemble.wait_serving()

    def kill(self) -> None:
        with self.writing(may_fail=True):
            self.any().kill()

    def power_cut(self) -> None:
        members = self.random.choice([[self.any()], self.ensemble.servers])
        with self.writing(may_fail=True):
            for member in members:
                member.kill()
        for member in members:
            self.disks[member].power_cut(
                self.random.choice(['all', 'random']), self.random)
        self.damaged += members  # Files in history/ are never synced.

    def little_space(self) -> None:
        """Leaves so little free space that the server can keep serving only if
        it gives up its history."""
        member = self.any()

        def has_paused(wire: h.Wire) -> bool:
            # Deleting old chapters can free enough space for the newest one.
            self.disks[member].free_bytes(3 << 20)
            return bool(wire.page(h.CHAPTERS, '/')['outcome'] == h.OFF)

        with h.Wire(member.address) as wire:
            wait_for(lambda: has_paused(wire), 'the history to pause', 60)
        self.write()
        assert member.alive()
        self.disks[member].heal()
        with h.Wire(member.address) as wire:
            wait_for(lambda: wire.page(h.CHAPTERS, '/')['outcome'] != h.OFF,
                     'the history to go on', 60)

    def full_disk(self) -> None:
        member = self.any()
        with self.writing(may_fail=True):
            self.disks[member].free_bytes(0)
        if self.random.random() < .5:
            member.kill()

        def has_noticed() -> bool:
            self.disks[member].free_bytes(0)  # Deleting history frees space.
            return not member.alive() or \
                member.metrics().get('zk_disk_low') == '1'

        # Otherwise, the server could report the shortage after the recovery.
        wait_for(has_noticed, 'the server to notice the full disk', 60)
        self.disks[member].heal()

        def takes_writes() -> bool:
            self.start_all()
            if member.metrics().get('zk_disk_low') != '0':
                return False
            with h.Wire(self.ensemble.leader().address, SUPER) as wire:
                return wire.each([('setData', {'path': '/'})])[0].err == 0

        wait_for(takes_writes, 'writes to be taken again', 60)

    def copy(self) -> None:
        """Simulates an operator who empties the data directory, either
        completely or except for history/."""
        member = self.any()
        member.kill()
        self.disks[member].power_cut('none', self.random)
        self.ensemble.leader()
        for other in self.ensemble.servers:
            if other is not member:
                other.wait_serving()
        self.write()
        for path in glob.glob(os.path.join(member.data_dir, self.random.choice(
                ['*', '[!h]*']))):
            if os.path.isdir(path):
                shutil.rmtree(path)
            else:
                os.unlink(path)

    def restore(self) -> None:
        self.any().corral('backup', self.backup)
        self.write()
        self.ensemble.leader().corral('restore', '--yes', '--no-lock-wait',
                                      self.backup)
        os.unlink(self.backup)
        for follower in self.followers:
            follower.before_restore = True

    def members(self) -> None:
        leader = self.ensemble.leader()
        member = self.random.choice(self.ensemble.followers())
        leader.corral('server', 'demote', str(member.id))
        self.start_all()
        self.write()
        leader.corral('server', 'promote', str(member.id))

    def clock(self) -> None:
        member = self.random.choice(self.ensemble.followers())
        self.disks[member].shift_clock(self.random.randint(-20000, 20000))
        self.clock_shifted = True
        member.corral('leader', 'move', str(member.id))

    def damage(self, pattern: str) -> None:
        """Corrupts or removes a history file. The file is replaced instead of
        modified, because it may be a hard link to one of the store's files."""
        member = self.any()
        stopped = self.random.random() < .5
        if stopped:
            assert member.stop() == 0
        paths = sorted(glob.glob(member.data_dir + '/history/' + pattern))
        with contextlib.suppress(FileNotFoundError, IndexError):
            path = self.random.choice(paths)
            with open(path, 'rb') as file:
                data = bytearray(file.read())
            at = self.random.randrange(len(data.rstrip(b'\0')) + 1)
            how = self.random.choice(['flipped', 'cut', 'removed'])
            data[at:at + 1] = [byte ^ 16 for byte in data[at:at + 1]]
            os.unlink(path)
            if how != 'removed':
                with open(path, 'wb') as file:
                    file.write(data[:at] if how == 'cut' else data)
            self.counts['files ' + how] += 1
        self.damaged.append(member)
        if stopped:
            member.start()
        self.ensemble.wait_serving()

    def faults(self) -> Dict[str, Callable[[], None]]:
        return {'kill': self.kill, 'power-cut': self.power_cut,
                'little-space': self.little_space, 'full-disk': self.full_disk,
                'copy': self.copy, 'restore': self.restore,
                'members': self.members, 'clock': self.clock,
                'index': lambda: self.damage('*/index/*'),
                'segment': lambda: self.damage('log.*'),
                'base': lambda: self.damage('*/[bd]*.*')}

    # ---- queries

    def check_state(self, member: Member, wire: h.Wire, zxid: int) -> None:
        answer = wire.query(h.STATE, '/', zxid=zxid, depth=h.ALL,
                            options=h.VALUES | h.EXACT_ACLS)
        assert answer['error'] == 0, answer
        if answer['outcome'] != h.ANSWERED:
            self.counts['states unknown'] += 1
            return
        real, told = self.trees[zxid], {}
        for entry in answer['entries']:
            path, data = entry['path'], entry['data']
            if entry['flags'] & h.DATA_LOST and member in self.damaged:
                self.counts['values lost'] += 1
                data = real[path][0]
            told[path] = data, entry['stat'], entry['acl']
        expect_same(told, real, '%r at 0x%x' % (member, zxid))
        self.counts['states compared'] += 1

    def check_log(self, member: Member, wire: h.Wire) -> None:
        """Checks the authors and times of the latest changes. An author is
        recorded with the first write of a session, so it may be missing if a
        gap precedes the change. A session makes at most 2 * WRITES changes.
        """
        entries = wire.page(h.LOG, '/', depth=h.ALL,
                            limit=200 + 2 * WRITES)['entries']
        for index, entry in enumerate(entries[:200]):
            zxid = entry['zxid']
            after_gap = any(earlier['kind'] == h.GAP
                            for earlier in entries[index:][:2 * WRITES + 1])
            if entry['kind'] == h.SET and zxid in self.whos and (
                    entry['who'] or not after_gap):
                assert (entry['who'], entry['time']) == (
                    self.whos[zxid], self.times[zxid]), (member, entry)
                self.counts['whos compared'] += 1

    def check_setbacks(self, zxids: List[int], time: int, meant: int,
                       notes: int) -> None:
        """Checks a time's result against the known transactions of a chapter.
        The result may follow a later transaction only if the clock was then
        corrected, which means that it did not return to before its jump."""
        before, passed = None, False
        for index, zxid in enumerate(zxids):
            if self.times[zxid] > time:
                passed = True
                assert zxid != meant, (time, meant)
                assert zxid > meant or (
                    notes & h.CLOCK_WENT_BACK and self.clock_shifted
                ), (time, meant, zxid)
                continue
            assert not passed or notes & h.CLOCK_WENT_BACK, (time, zxid)
            if passed and before is not None and zxid <= meant:
                # A leader without known transactions may have had any clock.
                epochs = {known >> 32 for known in zxids[before:index + 1]}
                assert self.times[zxid] >= self.times[zxids[before]] or (
                    len(epochs) <= max(epochs) - min(epochs)
                ), (time, meant, zxid)
            before, passed = index, False

    def check_time(self, member: Member, wire: h.Wire) -> None:
        """Checks that a time selects the state before the first later
        transaction that is not part of a corrected jump of the clock."""
        time = self.random.choice(list(self.times.values())[-500:])
        answer = wire.page(h.STATE, '/', time=time, options=h.BY_TIME)
        if answer['outcome'] != h.ANSWERED:
            return
        meant = answer['zxid']
        assert self.times.get(meant + 1, time + 1) > time, (member, time)
        for chapter in wire.page(h.CHAPTERS, '/')['chapters']:
            self.check_setbacks(
                [zxid for zxid in sorted(self.times)
                 if chapter['first'] < zxid <= chapter['last']],
                time, meant, answer['notes'])
        self.counts['times compared'] += 1

    def check(self) -> None:
        zxids = sorted(self.trees)
        for member in self.ensemble.servers:
            with h.Wire(member.address, SUPER) as wire:
                wire.must('sync', path='/')
                for among in zxids[-1:], zxids[-3:], zxids[-8:], zxids:
                    self.check_state(member, wire, self.random.choice(among))
                self.check_log(member, wire)
                self.check_time(member, wire)
        for follower in self.followers:
            with h.Wire(self.any().address, follower.login) as wire:
                wire.must('sync', path='/')
                self.counts[follower.step(wire)] += 1

    def rounds(self, count: int, only: Optional[str]) -> None:
        names: List[str] = []
        self.write()
        for number in range(count):
            names = names or self.random.sample(
                list(self.faults()), len(self.faults()))
            name = only or names.pop()
            print('round %d: %s' % (number + 1, name), flush=True)
            self.faults()[name]()
            self.start_all()
            self.write()
            self.check()
            assert all(member.alive() for member in self.ensemble.servers)


def main() -> int:
    parser = argparse.ArgumentParser(
        description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument('--rounds', type=int, default=11)
    parser.add_argument('--seed', type=int, default=SEED)
    parser.add_argument('--only')
    args = parser.parse_args()
    print('seed %d' % args.seed)
    with Ensemble(config=CONFIG) as ensemble:
        run = Run(ensemble, args.seed)
        for member in ensemble.servers:
            run.disks[member] = shim_disk.ShimDisk(SHIM, member.data_dir)
            member.env.update(run.disks[member].env)
        ensemble.start().wait_serving()
        ensemble.leader().make_membership_dynamic()
        run.rounds(args.rounds, args.only)
    counts = run.counts
    print(', '.join('%d %s' % (counts[name], name) for name in sorted(counts)))
    assert counts['states compared'] > counts['states unknown'], counts
    assert counts['followers compared'] and counts['whos compared'], counts
    return 0


if __name__ == '__main__':
    sys.exit(main())
