#!/usr/bin/env python3
"""Uses examples/mirror.c to test that a cache reads only the changes after a
disconnection, and then matches the tree. LONG=yes selects a larger tree and
more seeds."""

import contextlib
import random
import re
import subprocess
import tempfile
import threading
from typing import Dict, Iterator, List, Tuple

import kazoo.exceptions
from kazoo.client import KazooClient
from kazoo.security import OPEN_ACL_UNSAFE, make_digest_acl

from harness import named_tests
from harness.change_feed import (LONG, end_sessions, fill, is_too_old, last_id,
                                 once, operator, server, writer)
from harness.checks import ServerFailed, equal, wait_for
from harness.corral_server import CorralServer
from harness.corral_web import Api
from harness.fenced import SUPER
from harness.programs import BUILD, built_test
from harness.proxy import Proxy
from harness.recipe_servers import picture
from harness.seeds import SEED
from harness.server_process import free_port

CLOSED = [make_digest_acl('shop', 'secret', all=True)]
MIRROR = BUILD + '/examples/mirror'


class Mirror:
    """Runs the mirror example, which connects through a proxy."""

    def __init__(self, proxy: Proxy, path: str, program: str) -> None:
        self.proxy = proxy
        self.known = False
        self.told: List[List[str]] = []
        self.process = subprocess.Popen(
            [program, proxy.hosts, path], stdout=subprocess.PIPE,
            stderr=subprocess.DEVNULL, text=True)
        threading.Thread(target=self.read, daemon=True).start()

    def read(self) -> None:
        for line in self.process.stdout or []:
            self.told.append(line.split())
            if line.startswith(('known', 'stale')):
                self.known = line.startswith('known')

    def becomes(self, wanted: Dict[str, str], what: object) -> None:
        try:
            wait_for(lambda: self.known and picture(self.told[:]) == wanted,
                     'the tree', 40 + len(wanted) / 1000)
        except ServerFailed:
            raise AssertionError('%s: they differ in %s; last: %s' % (
                what, sorted(picture(self.told).items() ^ wanted.items())[:9],
                self.told[-5:]))

    @contextlib.contextmanager
    def away(self) -> Iterator[None]:
        self.proxy.refuse()
        wait_for(lambda: not self.known, 'stale')
        yield
        self.proxy.allow()


@contextlib.contextmanager
def mirror(address: Tuple[str, int], path: str,
           program: str = MIRROR) -> Iterator[Mirror]:
    with contextlib.closing(Proxy(address)) as proxy:
        made = Mirror(proxy, path, program)
        try:
            yield made
        finally:
            made.process.terminate()
            status = made.process.wait(30)
        equal(status, 0)


def readable(zk: KazooClient, path: str) -> Dict[str, str]:
    try:
        found = {path: zk.get(path)[0].decode()}
    except (kazoo.exceptions.NoNodeError, kazoo.exceptions.NoAuthError):
        return {}
    for name in zk.get_children(path):
        found.update(readable(zk, path + '/' + name))
    return found


def build_index(own: CorralServer) -> None:
    """Builds the history index in advance, because a cache does not wait long
    enough for the index to be built."""
    operator(own.hosts).result('subscribe', '--once', '/none')


def bytes_after_breaks(config: str, nodes: int,
                       program: str = MIRROR) -> List[int]:
    """Returns the number of bytes that a cache receives after a reconnection,
    and the number that it receives after a session expiration."""
    wanted = {'/t': ''}
    wanted.update(('/t/%d' % i, 'x' * 50) for i in range(nodes))
    sent = []
    with server(config) as own, writer(own.hosts) as zk:
        for first in range(0, len(wanted), 1000):
            request = zk.transaction()
            for path, data in list(wanted.items())[first:first + 1000]:
                request.create(path, data.encode())
            request.commit()
        with mirror(own.address, '/t', program) as cache:
            cache.becomes(wanted, 'at first')
            for run in range(2):
                with cache.away():
                    if run == 1:
                        end_sessions(own.hosts, zk)
                    zk.delete('/t/%d' % run)
                    del wanted['/t/%d' % run]
                    wanted['/t/9'] = wanted['/t/new%d' % run] = str(run)
                    zk.set('/t/9', b'%d' % run)
                    zk.create('/t/new%d' % run, b'%d' % run)
                    build_index(own)
                    before = cache.proxy.bytes['down'], len(cache.told)
                cache.becomes(wanted, run)
                sent.append(cache.proxy.bytes['down'] - before[0])
                equal(sorted(line[0] for line in cache.told[before[1]:]),
                      ['added', 'changed', 'known', 'removed'])
    print('        %s bytes for 3 changes among %d nodes' % (sent, nodes))
    return sent


def test_a_reconnected_cache_reads_only_the_changes() -> None:
    assert max(bytes_after_breaks('', 100000 if LONG else 5000)) < 2000


def test_a_cache_copied_to_a_new_client_reads_only_the_changes() -> None:
    """The program calls corral_cache_create_from()."""
    program = built_test('client-cache-copy')
    assert max(bytes_after_breaks('', 500, program)) < 2000


def test_a_reconnected_cache_reads_everything_without_history() -> None:
    nodes = 100000 if LONG else 500
    assert min(bytes_after_breaks('historyBytes=0\n', nodes)) > 100 * nodes


def requests(api: Api, op: str) -> int:
    found = re.search(r'op="%s"\} (\d+)' % op,
                      api('GET', '/metrics').body.decode())
    return int(found[1]) if found else 0


def with_metrics(api: Api, config: str = '') -> CorralServer:
    return server('admin.enableServer=true\nadmin.serverPort=%d\n%s' %
                  (api.port, config))


def test_an_idle_cache_keeps_its_cursor_current() -> None:
    if not LONG:
        raise named_tests.Skip('it waits 15 s: LONG=yes')
    api = Api('127.0.0.1', free_port())
    small = 'historyBytes=4194304\npreAllocSize=256\n'
    with with_metrics(api, small) as own, writer(own.hosts) as zk:
        zk.create('/t/a', b'x' * 10000, makepath=True)
        wanted = readable(zk, '/t')
        with mirror(own.address, '/t') as cache:
            cache.becomes(wanted, 'at first')
            root = operator(own.hosts)
            place = last_id(once(root))
            while not is_too_old(root, place):
                fill(zk, '/big', 10)
            # The first bookmark may already have been in transit.
            for _ in range(2):
                before = cache.proxy.bytes['down'], requests(api, 'exists')
                wait_for(lambda: requests(api, 'exists') > before[1] and
                         cache.proxy.bytes['down'] > before[0], 'a mark', 60)
            with cache.away():
                build_index(own)
            cache.becomes(wanted, 'back')
            assert cache.proxy.bytes['down'] - before[0] < 2000


def test_a_connected_cache_does_not_query_the_change_feed() -> None:
    def questions() -> int:
        return requests(api, 'history')

    api = Api('127.0.0.1', free_port())
    with with_metrics(api) as own, writer(own.hosts) as zk:
        zk.create('/t')
        with mirror(own.address, '/t') as cache:
            wait_for(questions, 'the question for the cluster')
            for value in 'abc':
                zk.set('/t', value.encode())
                cache.becomes({'/t': value}, value)
            equal(questions(), 1)
            with cache.away():
                zk.set('/t', b'd')
            cache.becomes({'/t': 'd'}, 'back')
            assert questions() > 1


def test_a_connected_cache_notices_changes_of_permissions() -> None:
    """All cases share one wait, because a cache checks every 15 s."""
    with contextlib.ExitStack() as stack:
        caches = []
        for config in '', 'historyBytes=0\n':
            own = stack.enter_context(server(config))
            zk = stack.enter_context(writer(own.hosts))
            zk.add_auth('digest', SUPER)
            for path in '/a/closed', '/a/deleted', '/a/opened', '/f/in/key':
                zk.create(path, b'old', makepath=True)
            zk.set_acls('/a/opened', CLOSED)
            by_acl = stack.enter_context(mirror(own.address, '/a'))
            by_acl.becomes({'/a': '', '/a/closed': 'old', '/a/deleted': 'old'},
                           'at first')
            zk.set_acls('/a/opened', OPEN_ACL_UNSAFE)
            for path in '/a/closed', '/a/deleted':
                zk.set_acls(path, CLOSED)
            zk.delete('/a/deleted')
            by_fence = stack.enter_context(mirror(own.address, '/f'))
            by_fence.becomes(readable(zk, '/f'), 'at first')
            root = operator(own.hosts)
            root('subtree-acl', 'set', '/f/in', 'digest:shop:secret:cdrwa')
            zk.set('/f/in/key', b'new')
            root('subtree-acl', 'remove', '/f/in')
            caches.append((by_acl, by_fence, readable(zk, '/f')))
        for by_acl, by_fence, wanted in caches:
            by_acl.becomes({'/a': '', '/a/opened': 'old'}, 'ACLs')
            equal(sorted(line[:2] for line in by_acl.told[4:]),
                  [['added', '/a/opened'], ['removed', '/a/closed'],
                   ['removed', '/a/deleted']])
            by_fence.becomes(wanted, 'a subtree ACL')
            equal(sum(line[-1] == 'new' for line in by_fence.told), 1)


def test_a_cache_recovers_when_history_is_enabled_or_disabled() -> None:
    with server('historyBytes=0\n') as own:
        operator(own.hosts)('create', '/t', 'first')
        with mirror(own.address, '/t') as cache:
            for run, limit in enumerate((100 << 20, 100 << 20, 0, 100 << 20)):
                with cache.away():
                    operator(own.hosts)('set', '/t', str(run))
                    equal(own.stop(), 0)
                    own.config = own.config.partition('historyBytes')[0] + \
                        'historyBytes=%d\n' % limit
                    own.start()
                cache.becomes({'/t': str(run)}, run)


def change(zk: KazooClient, dice: random.Random, away: bool) -> None:
    """Makes a random change. ACLs change only while the cache is disconnected,
    because ACL changes trigger no events."""
    def path() -> str:
        return '/t/' + '/'.join(dice.choices('abc', k=dice.randint(1, 3)))

    data = b'%d' % dice.randrange(10 ** 6)
    where, kind = path(), dice.randrange(10)
    with contextlib.suppress(kazoo.exceptions.NoNodeError,
                             kazoo.exceptions.NodeExistsError):
        if kind < 3:
            zk.create(where, data, makepath=True)
        elif kind < 5 or not away and kind < 8:
            zk.set(where, data)
        elif kind < 8:
            zk.set_acls(where, dice.choice((CLOSED, OPEN_ACL_UNSAFE,
                                            OPEN_ACL_UNSAFE)))
        elif kind < 9:
            zk.delete(where, recursive=True)
        else:
            request = zk.transaction()
            request.delete(where)
            request.create(where, data, dice.choice((CLOSED, None))
                           if away else None)
            request.commit()


def drawn(seed: int) -> None:
    dice = random.Random(seed)
    faults = ['none', 'away', 'cuts', 'away', 'expiry', 'restore', 'kill',
              'fence'] * 2
    dice.shuffle(faults)
    with server() as own, tempfile.TemporaryDirectory() as place, \
            mirror(own.address, '/t') as cache:
        root = operator(own.hosts)
        root('create', '-p', '/t/a/b', 'first')
        root('backup', place + '/backup')
        fenced = False
        for number, fault in enumerate(faults):
            with contextlib.ExitStack() as stack:
                if fault == 'restore':
                    root('restore', '--yes', place + '/backup')
                    fenced = False
                elif fault == 'kill':
                    own.kill()
                    own.start()
                elif fault == 'cuts':
                    cache.proxy.cut_after(dice.randrange(900), 'down', 1500)
                    stack.callback(cache.proxy.cut_after, None, 'down')
                zk = stack.enter_context(writer(own.hosts))
                away = fault in ('away', 'expiry', 'fence')
                if away:
                    stack.enter_context(cache.away())
                if fault == 'expiry':
                    end_sessions(own.hosts, zk)
                zk.add_auth('digest', SUPER)
                for _ in range(dice.randint(5, 40)):
                    change(zk, dice, away)
                if fault == 'fence':
                    zk.ensure_path('/t/a')
                    root('subtree-acl', *(('remove', '/t/a') if fenced else (
                        'set', '/t/a', 'digest:shop:secret:cdrwa')))
                    fenced = not fenced
            with writer(own.hosts) as zk:
                cache.becomes(readable(zk, '/t'), (seed, number, fault))


def test_a_cache_matches_the_tree_after_random_faults() -> None:
    for seed in range(SEED, SEED + (10 if LONG else 1)):
        drawn(seed)


if __name__ == '__main__':
    named_tests.main(globals())
