"""What the tests of libcorral's claims share: servers of both kinds, and a
contest of many for one claim."""

import os
import threading

from kazoo.exceptions import NoNodeError

from harness import apache_server, named_tests
from harness.checks import equal, wait_for
from harness.corral_server import CorralServer
from harness.kazoo_client import Kazoo
from harness.lock_names import without_companions
from harness.recipe_agent import Agent

TIMEOUT_MS = 6000  # of sessions whose end a test waits for
PATIENT_MS = 30000  # of all others: a machine may stand still for seconds


class Server:
    """A running one, and a kazoo client to look with."""

    def __init__(self, kind, settings=()):
        self.kind = kind
        self.settings = settings
        self.paths = 0

    def __enter__(self):
        if self.kind == 'apache':
            self.server = apache_server.ApacheServer(
                tick_ms=2000, properties=self.settings)
            self.server.start()
        else:
            self.server = CorralServer(config='\n'.join(
                ('tickTime=2000', '4lw.commands.whitelist=*') +
                tuple(self.settings)))
        self.hosts = self.server.hosts
        self.zk = Kazoo(self.hosts)
        return self

    def __exit__(self, *exc):
        self.zk.disconnect()
        self.server.__exit__(*exc)

    @property
    def address(self):
        return self.server.address

    def agent(self, timeout_ms=PATIENT_MS, **options):
        return Agent(self.hosts, timeout_ms, replay=True, **options)

    def path(self):
        self.paths += 1
        return '/claims-%d' % self.paths

    def children(self, path):
        """Lists the children of path, with one name for each contender."""
        try:
            return without_companions(self.zk.get_children(path))
        except NoNodeError:  # An idle lock's path can be deleted at any time.
            return []

    def wait_children(self, path, count):
        return wait_for(lambda: len(self.children(path)) == count or None,
                        '%d children of %s' % (count, path))


def each_server_if_long(test):
    """Like each_server(), but omits Apache's server unless LONG is set."""
    return each_server(test, None if os.environ.get('LONG') else ['corral'])


def each_server(test, kinds=None):
    """A test for both servers, which start once for all tests."""

    def run():
        for kind in kinds or KINDS:
            try:
                test(servers(kind))
            except Exception as e:
                print('        on %s: %s' % (kind, e))
                raise

    run.__name__ = test.__name__
    return run


KINDS = [kind for kind in ('corral', 'apache')
         if kind == 'corral' or apache_server.available()]


@named_tests.shared
def servers(kind):
    if kind == 'corral' and 'apache' not in KINDS:
        print('skipped on Apache: no zookeeper.jar and java here')
    settings = ()
    if kind == 'corral-without-replay':
        kind, settings = 'corral', ('replayBufferSize=0',)
    with Server(kind, settings) as server:
        yield server


class Contest:
    """Marks and a counter as in test_recipes_locks.c, for kazoo's side."""

    def __init__(self, s, leases=1):
        self.s = s
        self.path = s.path()
        self.marks = self.path + '-marks'
        self.counter = self.path + '-counter'
        self.leases = leases
        self.errors = []
        self.counted = 0
        s.zk.ensure_path(self.marks)
        s.zk.create(self.counter, b'0 0')

    def hold(self, zk, lock, kind):
        letter = 'r' if kind in ('read', 'semaphore') else 'w'
        mark = zk.create('%s/%s-' % (self.marks, letter), ephemeral=True,
                         sequence=True)
        marks = zk.get_children(self.marks)
        if kind == 'semaphore':
            if len(marks) > self.leases:
                self.errors.append('%d hold' % len(marks))
        elif kind == 'read':
            if any(m.startswith('w') for m in marks):
                self.errors.append('reader beside a writer')
        elif len(marks) != 1:
            self.errors.append('not alone: %r' % marks)
        if letter == 'w':
            data, stat = zk.get(self.counter)
            value, last = (int(word) for word in data.split())
            token = zk.exists(lock.path + '/' + lock.node).czxid
            if token <= last:
                self.errors.append('token %d after %d' % (token, last))
            zk.set(self.counter, b'%d %d' % (value + 1, token), stat.version)
        zk.delete(mark)

    def start(self, agent, name, times):
        """Makes an agent's lock contend, and returns the Call."""
        return agent.start('contend', name, times, self.marks, self.leases,
                           self.counter)

    def kazoo_thread(self, make, kind, times):
        def run():
            try:
                with Kazoo(self.s.hosts) as zk:
                    lock = make(zk)
                    for _ in range(times):
                        with lock:
                            self.hold(zk, lock, kind)
            except Exception as e:
                self.errors.append(repr(e))

        thread = threading.Thread(target=run, daemon=True)
        thread.start()
        return thread

    def run(self, ours, theirs, times, others=(), before_count=None):
        """ours: (kind, layout); theirs: (make, kind); others: kinds of whom
        before_count waits for."""
        agents = [self.s.agent(deadline_s=120) for _ in ours]
        calls = []
        try:
            for agent, (kind, layout) in zip(agents, ours):
                agent.new('c', kind, self.path, layout, self.leases)
                calls.append(self.start(agent, 'c', times))
            threads = [self.kazoo_thread(make, kind, times)
                       for make, kind in theirs]
            for call in calls:
                call.ok()
            for thread in threads:
                thread.join(120)
                assert not thread.is_alive(), "kazoo's work does not end"
            if before_count is not None:
                before_count()
        except BaseException:
            for agent in agents:
                agent.kill()
            raise
        for agent in agents:
            equal(agent.close(), 0, 'status')
        equal(self.errors, [], 'errors of kazoo')
        kinds = [kind for kind, _ in ours] + [kind for _, kind in theirs]
        kinds += others
        alone = sum(kind not in ('read', 'semaphore') for kind in kinds)
        value = int(self.s.zk.get(self.counter)[0].split()[0])
        equal(value, alone * times, 'counter')
