#!/usr/bin/env python3
"""Tests that kazoo, Apache's Java client, Curator and corral need only
credentials to work normally under a subtree ACL. The quota is then exhausted,
and each server is killed in turn. Sessions, locks and watches survive, and
writes that do not increase the usage still succeed."""

import contextlib
import logging
import os
import shutil
import tempfile
import threading
from typing import List

from harness import apache_server, named_tests
from harness.checks import equal, wait_for
from harness.corral_cli import Cli, Follower
from harness.fenced import SHOP, Team
from harness.java_clients import JavaClient, curator_agent
from harness.kazoo_client import Kazoo

from kazoo.recipe.cache import TreeCache

logging.getLogger('kazoo').setLevel(logging.CRITICAL)
DEADLINE = 60
JAAS = '''
Server { %(module)s required user_shop="secret"; };
Client { %(module)s required username="shop" password="secret"; };
''' % {'module': 'org.apache.zookeeper.server.auth.DigestLoginModule'}

place = tempfile.TemporaryDirectory(prefix='fenced-')
with open(os.path.join(place.name, 'jaas.conf'), 'w') as file:
    file.write(JAAS)
SASL = 'java.security.auth.login.config=' + file.name


def kazoo(team: Team) -> Kazoo:
    return Kazoo(team.hosts + '/shop', SHOP, timeout=20,
                 command_retry={'max_tries': -1, 'deadline': DEADLINE})


def test_kazoo_works_under_a_subtree_acl_and_a_full_quota() -> None:
    with Team() as team, kazoo(team) as a, kazoo(team) as b:
        a.create('/config/color', b'0', makepath=True)
        b.sync('/')
        seen: List[bytes] = []
        b.DataWatch('/config/color', lambda data, _: seen.append(data))
        cache = TreeCache(b, '/config')
        cache.start()
        a.Queue('/jobs').put(b'one')
        b.sync('/')
        equal(b.Queue('/jobs').get(), b'one')
        counter = a.Counter('/count')
        counter += 1
        a.Party('/party', 'a').join()
        a.create('/slot-0')
        held, waiting = a.Lock('/lock', 'a'), b.Lock('/lock', 'b')
        held.acquire()
        threading.Thread(target=waiting.acquire, daemon=True).start()
        wait_for(lambda: held.contenders() == ['a', 'b'], 'the second')

        team.fill()
        for i in team.failovers():
            color = b'%d' % (i + 1)
            a.retry(a.set, '/config/color', color)
            wait_for(lambda: seen[-1] == color, 'the watch')
            wait_for(lambda: cache.get_data('/config/color').data == color,
                     'the cache')
            change = a.transaction()
            change.create('/slot-%d' % (i + 1))
            change.delete('/slot-%d' % i)
            equal(change.commit(), ['/slot-%d' % (i + 1), True])
            equal(held.contenders(), ['a', 'b'])

        # A new session can use the quota that the old session has freed.
        a.restart()
        wait_for(lambda: waiting.is_acquired, 'the lock')
        party = a.Party('/party', 'a')
        party.join()
        equal(list(party), ['a'])


def needs_java() -> None:
    if not apache_server.available() or shutil.which('javac') is None:
        raise named_tests.Skip("no javac, or none of Apache's jars")


def java_works(team: Team, java: JavaClient) -> None:
    def raise_event(data: int) -> None:
        since = len(java.events)
        team.root('set', '/shop/color', str(data))
        java.expect('SyncConnected NodeDataChanged /color', since)

    equal(java.ask('multi create:/color:0 create:/slot-0:x'), 'done done')
    equal(java.ask('create /me x EPHEMERAL'), '/me')
    session = java.session()
    team.fill()
    equal(java.ask('create /more x PERSISTENT'), 'QUOTAEXCEEDED')
    equal(java.ask('get /color watch'), '0 0 0')
    for i in team.failovers():
        equal(java.retry('get /me'), 'x 0 ' + session)
        # This triggers the watch that the previous connection set.
        raise_event(i)
        equal(java.ask('multi create:/slot-%d:x delete:/slot-%d' % (i + 1, i)),
              'done done')
        assert java.ask('get /color watch').startswith('%d ' % i)


def test_java_client_works_under_a_subtree_acl_and_a_full_quota() -> None:
    needs_java()
    with Team() as team, contextlib.closing(
            JavaClient(team.hosts + '/shop')) as java:
        java.ask('auth ' + SHOP)
        java_works(team, java)
    with Team(SASL, 'sasl:shop:cdrwa') as team, contextlib.closing(
            JavaClient(team.hosts + '/shop', '-D' + SASL)) as java:
        java_works(team, java)


def test_curator_works_under_a_subtree_acl_and_a_full_quota() -> None:
    needs_java()
    kinds = ('lock', 'write', 'semaphore', 'leader')
    with Team() as team, curator_agent(team.hosts, SHOP) as curator:
        def nodes() -> int:
            return int(team.root(stdin=b'sync\ncount /shop'))

        for kind in kinds:
            for name in (kind + '0', kind + '1'):
                curator.new(name, kind, '/shop/recipes/' + kind)
            curator.acquire(kind + '0')
            equal(curator.wait('acquired %s0' % kind), 'CORRAL_OK')
            # A waiter for a semaphore also holds the semaphore's internal
            # lock.
            wanted = nodes() + (2 if kind == 'semaphore' else 1)
            curator.acquire(kind + '1')
            wait_for(lambda: nodes() == wanted, 'the second in line')

        # From the second use of a lock on, its znode contains an address.
        team.fill(spare_bytes=100)
        for i in team.failovers():
            old, next = i % 2, (i + 1) % 2
            for kind in kinds:
                curator.release('%s%d' % (kind, old))
                equal(curator.wait('released %s%d' % (kind, old)), 'CORRAL_OK')
                equal(curator.wait('acquired %s%d' % (kind, next)),
                      'CORRAL_OK')
                curator.acquire('%s%d' % (kind, old))
                wait_for(lambda: nodes() == wanted, 'the first in line again')


def corral_works(team: Team, cli: Cli) -> None:
    cli('create', '/shop/color', '0')
    holder = Follower(cli, 'lock', '/shop/lock', '--', 'sh', '-c',
                      'echo held; exec sleep 600')
    equal(holder.line(), 'held')
    reader = Follower(cli, 'get', '-w', '--json', '/shop/color')
    reader.line()
    team.fill()
    for _ in team.failovers():
        cli('create', '/shop/more', status=9)
    cli('set', '/shop/color', '1')
    wait_for(lambda: '/shop/color' in reader.line(), 'the event')
    equal(holder.process.poll(), None)
    holder.end()


def test_the_cli_works_under_a_subtree_acl_and_a_full_quota() -> None:
    with Team() as team:
        corral_works(team, Cli(team.hosts, CORRAL_AUTH='digest:' + SHOP))
    with Team(SASL, 'sasl:shop:cdrwa') as team:
        corral_works(team, Cli(team.hosts, CORRAL_SASL='DIGEST-MD5:shop',
                               CORRAL_SASL_PASSWORD='secret'))


if __name__ == '__main__':
    named_tests.main(globals())
