"""Locks, semaphores and elections of libcorral beside those of Curator (java/
CuratorAgent.java) on one path, on Corral and on Apache ZooKeeper."""

import os

from harness import apache_server, named_tests
from harness.checks import wait_for
from harness.claim_servers import KINDS, Contest, Server, expect
from harness.java_clients import CURATOR_JARS, curator_agent, curator_new

TIMES = 12


def each_server(test):
    def run():
        for kind in KINDS:
            with Server(kind) as s:
                test(s)

    run.__name__ = test.__name__
    return run


def contend(s, ours, theirs, leases=1):
    """ours: (kind, layout); theirs: kinds, two of each in one process."""
    contest = Contest(s, leases)
    with curator_agent(s.hosts) as java:
        for number, kind in enumerate(theirs):
            curator_new(java, 'c%d' % number, kind, contest.path, leases)
            java.send('contend c%d %d %s %d %s' % (
                number, TIMES, contest.marks, leases, contest.counter))
        contest.run(ours, [], TIMES, others=[
            kind for kind in theirs if kind in ('lock', 'write')],
            before_count=lambda: [
                expect('errors of Curator', '0',
                       java.wait('contended c%d' % number))
                for number in range(len(theirs))])


@each_server
def test_our_lock_and_the_mutex(s):
    contend(s, [('lock', 'curator')] * 3, ['lock'] * 3)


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
            curator_new(java, name, kind, below)
            a.take(name)
            expect('ours', [a.identity()], a.holders(below))
            java.ask('acquire %s -1' % name)
            # Of a semaphore their lease, too, before it is free.
            wait_for(lambda: a.ask('line ' + below).count('_c_') ==
                     (3 if kind == 'semaphore' else 2), 'theirs')
            expect('ours', [a.identity()], a.holders(below))
            if kind == 'leader':
                expect('participants',
                       'participants|%s|curator' % a.identity(),
                       java.ask('participants ' + below))
            a.give(name)
            expect('theirs', 'CORRAL_OK', java.wait('acquired ' + name))
            theirs = a.holders(below)
            expect('one', 1, len(theirs))
            # A latch has an id; the others have an address, or nothing.
            expect('theirs', kind == 'leader', theirs == ['curator'])


@each_server
def test_our_leader_and_the_latch(s):
    path = s.path()
    with curator_agent(s.hosts) as java, s.agent() as a:
        a.new('e', 'leader', path, 'curator', data='ours')
        curator_new(java, 'e', 'leader', path)
        a.take('e')
        java.ask('acquire e -1')
        s.wait_children(path, 2)
        line = a.ask('line ' + path)
        expect('data', ['ours', 'curator'],
               [item.split('=')[1] for item in line.split(' ')[2:]])
        expect('theirs', False, java.has('acquired'))
        a.give('e')
        expect('theirs', 'CORRAL_OK', java.wait('acquired e'))
        a.acquire('e')
        s.wait_children(path, 2)
        expect('ours', False, a.held('e')[0])
        java.ask('release e')
        expect('ours', 'CORRAL_OK', a.wait('acquired e'))


@each_server
def test_each_is_revoked_by_the_other(s):
    path = s.path()
    with curator_agent(s.hosts) as java, s.agent() as a:
        a.new('l', 'lock', path, 'curator')
        curator_new(java, 'l', 'lock', path)
        a.take('l')
        java.ask('revoke %s/%s' % (path, a.node('l')))
        expect('ours', 'CORRAL_REVOKED', a.wait('changed l'))
        a.give('l')
        java.ask('acquire l -1')
        expect('theirs', 'CORRAL_OK', java.wait('acquired l'))
        expect('revoke', 'revoke CORRAL_OK', a.ask('revoke ' + path))
        expect('theirs', 'CORRAL_REVOKED', java.wait('changed l'))
        java.ask('release l')
        expect('theirs', 'CORRAL_OK', java.wait('released l'))


def script_fixture():
    if not apache_server.available() or not os.path.exists(CURATOR_JARS[2]):
        raise named_tests.Skip(
            'needs java, zookeeper.jar and curator-recipes.jar '
            '(libcurator-recipes-java)')
    yield


if __name__ == '__main__':
    named_tests.main(globals())
