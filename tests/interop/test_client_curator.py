"""Locks, semaphores and elections of libcorral beside those of Curator (java/
CuratorAgent.java) on one path, on Corral and on Apache ZooKeeper."""

import os

from harness import apache_server, named_tests
from harness.checks import equal, wait_for
from harness.claim_servers import Contest, each_server
from harness.corral_cli import Cli
from harness.java_clients import CURATOR_JARS, curator_agent
from harness.lock_names import companion
from harness.padding import PADDING, pad

TIMES = 12


def contend(s, ours, theirs, leases=1, long_queue=False):
    """ours: (kind, layout); theirs: kinds, two of each in one process."""
    contest = Contest(s, leases)
    if long_queue:
        pad(s.zk, contest.path)
    with curator_agent(s.hosts) as java:
        calls = []
        for number, kind in enumerate(theirs):
            java.new('c%d' % number, kind, contest.path, leases=leases)
            calls.append(contest.start(java, 'c%d' % number, TIMES))
        contest.run(ours, [], TIMES, others=[kind for kind in theirs
                                             if kind in ('lock', 'write')],
                    before_count=lambda: [call.ok() for call in calls])


@each_server
def test_our_lock_and_the_mutex(s):
    contend(s, [('lock', 'curator')] * 3, ['lock'] * 3)


@each_server
def test_our_lock_and_the_mutex_in_a_long_queue(s):
    contend(s, [('lock', 'curator')] * 4, ['lock'] * 2, long_queue=True)


@each_server
def test_our_read_and_write_locks_and_theirs(s):
    contend(s, [('read', 'curator')] * 2 + [('write', 'curator')],
            ['read', 'read', 'write'])


@each_server
def test_our_semaphore_and_theirs(s):
    contend(s, [('semaphore', 'curator')] * 3, ['semaphore'] * 2, 2)


@each_server
def test_who_holds_and_who_waits(s):
    path = s.path()
    with curator_agent(s.hosts) as java, s.agent() as a:
        for name, kind in (('e', 'leader'), ('l', 'lock'), ('w', 'write'),
                           ('s', 'semaphore')):
            below = path + '/' + kind
            a.new(name, kind, below, 'curator')
            java.new(name, kind, below)
            a.take(name)
            equal(a.holders(below), [a.identity()], 'ours')
            java.acquire(name)
            # Of a semaphore their lease, too, before it is free.
            wait_for(lambda: ' '.join(a.ok('line', below)).count('_c_') ==
                     (3 if kind == 'semaphore' else 2), 'theirs')
            equal(a.holders(below), [a.identity()], 'ours')
            if kind == 'leader':
                equal(' '.join(java.ok('participants', below)),
                      '|%s|curator' % a.identity(), 'participants')
            a.give(name)
            equal(java.wait('acquired ' + name), 'CORRAL_OK', 'theirs')
            theirs = a.holders(below)
            equal(len(theirs), 1, 'one')
            # A latch has an id; the others have an address, or nothing.
            equal(theirs == ['curator'], kind == 'leader', 'theirs')


@each_server
def test_our_leader_and_the_latch(s):
    path = s.path()
    with curator_agent(s.hosts) as java, s.agent() as a:
        a.new('e', 'leader', path, 'curator', data='ours')
        java.new('e', 'leader', path)
        a.take('e')
        java.acquire('e')
        s.wait_children(path, 2)
        equal([item.split('=')[1] for item in a.ok('line', path)],
              ['ours', 'curator'], 'data')
        equal(java.has('acquired'), False, 'theirs')
        a.give('e')
        equal(java.wait('acquired e'), 'CORRAL_OK', 'theirs')
        a.acquire('e')
        s.wait_children(path, 2)
        equal(a.held('e')[0], False, 'ours')
        java.release('e')
        equal(a.wait('acquired e'), 'CORRAL_OK', 'ours')


@each_server
def test_the_latch_follows_our_leader_in_a_long_queue(s):
    """LeaderLatch does not renew its watch after a write to its predecessor's
    znode. The first leader has a unique name, and the second a shared name."""
    path = pad(s.zk, s.path())
    with curator_agent(s.hosts) as java, s.agent() as a:
        a.new('e', 'leader', path, 'curator')
        for name in ('first', 'second'):
            java.new(name, 'leader', path)
            a.take('e')
            java.acquire(name)
            s.wait_children(path, PADDING + 2)
            # These round trips give the latch time to set its watch.
            java.ok('participants', path)
            a.give('e')
            equal(java.wait('acquired ' + name, 20), 'CORRAL_OK', name)
            java.give(name)


@each_server
def test_each_is_revoked_by_the_other(s):
    path = s.path()
    with curator_agent(s.hosts) as java, s.agent() as a:
        a.new('l', 'lock', path, 'curator')
        a.new('pair', 'lock', path)
        java.new('l', 'lock', path)
        a.take('pair')
        java.acquire('l', 200)
        equal(java.wait('acquired l'), 'CORRAL_OPERATION_TIMEOUT', 'theirs')
        holder = java.ok('holder', 'l')[0]
        equal(holder, path + '/' + companion(a.node('pair')), 'holder')
        java.ok('revoke', holder)
        equal(a.wait('changed pair'), 'CORRAL_REVOKED', 'the pair')
        a.give('pair')
        a.take('l')
        java.ok('revoke', path + '/' + a.node('l'))
        equal(a.wait('changed l'), 'CORRAL_REVOKED', 'ours')
        a.give('l')
        java.acquire('l')
        equal(java.wait('acquired l'), 'CORRAL_OK', 'theirs')
        a.ok('revoke', path)
        equal(java.wait('changed l'), 'CORRAL_REVOKED', 'theirs')
        java.release('l')
        equal(java.wait('released l'), 'CORRAL_OK', 'theirs')


@each_server
def test_an_election_with_a_latch_is_not_revoked(s):
    path = s.path()
    with curator_agent(s.hosts) as java, s.agent() as a:
        a.new('e', 'leader', path, 'curator')
        for _ in range(100):  # Each candidacy has another random name.
            a.take('e')
            a.ok('revoke', path)
            equal(a.wait('changed e'), 'CORRAL_REVOKED', 'ours alone')
            a.give('e')
        a.take('e')
        java.new('e', 'leader', path)
        java.acquire('e')
        s.wait_children(path, 2)
        # These round trips give the latch time to set its watch.
        java.ok('participants', path)
        answer = a.call('revoke', path)[0]
        status, _, error = Cli(s.hosts).result('revoke', path)
        a.give('e')
        equal(java.wait('acquired e', 20), 'CORRAL_OK', 'theirs')
        equal(answer, 'CORRAL_INVALID_STATE')
        assert status == 1 and b'LeaderLatch' in error, (status, error)


def script_fixture():
    if not apache_server.available() or not os.path.exists(CURATOR_JARS[2]):
        raise named_tests.Skip(
            'needs java, zookeeper.jar and curator-recipes.jar '
            '(libcurator-recipes-java)')
    yield


if __name__ == '__main__':
    named_tests.main(globals())
