#!/usr/bin/env python3
"""Tests that a running client never loses its session under corral guard. This
file has the cases that need an ensemble or many rounds, and test_guard.py has
the rest.

    [LONG=yes] test_session_survival.py [NAME...]

Clients switch servers 12 times. With LONG=yes, they switch 1,000 times, and
the tests also run on Apache ZooKeeper ensembles."""

import contextlib
import logging
import os
import signal
import sys
from typing import Any, Iterator, List, Tuple

from harness import named_tests, zkwire
from harness.checks import equal, wait_for
from harness.claim_servers import KINDS, each_server
from harness.ensemble import Ensemble
from harness.guard_support import (HOLDER, Guard, holder, process_ids, saved,
                                   state_file, wait_gone)
from harness.kazoo_client import Kazoo
from harness.processes import freeze
from harness.proxy import Proxy
from harness.seeds import repetitions

LONG = bool(os.environ.get('LONG'))
CHANGES = repetitions(12, 1000)
EPHEMERAL = 1
WAITS = ('sh', '-c', 'echo; read end')
# kazoo logs a line for each lost connection, which would fill its stderr pipe.
QUIET = ('sh', '-c', 'exec "$@" 2>/dev/null', 'quiet')
logging.getLogger('kazoo').setLevel(logging.CRITICAL)


def ensembles() -> Iterator[Tuple[Ensemble, Kazoo]]:
    """Yields each ensemble with a client that is connected to its leader."""
    for kind in KINDS if LONG else ['corral']:
        with Ensemble(kind=kind, config='tickTime=2000').running() as e:
            zk = Kazoo(e.leader().hosts, timeout=40)
            try:
                yield e, zk
            finally:
                zk.stop()


def owner(zk: Kazoo, path: str) -> int:
    zk.retry(zk.sync, path)
    stat = zk.retry(zk.exists, path)
    return 0 if stat is None else int(stat.ephemeralOwner)


def relay_of(state: str) -> Tuple[str, int]:
    return '127.0.0.1', int(saved(state)['port'][0])


def with_node(address: Tuple[str, int], path: str,
              timeout_ms: int = 40000) -> Any:
    conn = zkwire.open_session(address, timeout=timeout_ms)
    equal(conn.ask('create', path=path, flags=EPHEMERAL).err, 0)
    return conn


def resumed(address: Tuple[str, int], old: Any) -> Any:
    conn = zkwire.open_session(address, timeout=old.timeout,
                               session=old.session, password=old.password)
    equal(conn.session, old.session)
    return conn


def test_a_session_survives_disconnections_by_servers() -> None:
    """The client is kazoo, which reconnects automatically."""
    def in_use() -> List[Proxy]:
        busy = [proxy for proxy in proxies if proxy.pairs]
        return busy if len(busy) == 1 else []

    for e, zk in ensembles():
        proxies = [Proxy(member.address) for member in e.servers]
        hosts = ','.join(proxy.hosts for proxy in proxies)
        with state_file() as state, holder(e, state, '/held', hosts,
                                           prefix=QUIET) as guard:
            pid = guard.held()
            changes = 0
            while changes < CHANGES:
                before, = wait_for(in_use, 'one connection')
                before.cut()
                guard.ask()
                changes += wait_for(in_use, 'one connection') != [before]
            equal(owner(zk, '/held'), guard.session)
            os.kill(pid, signal.SIGKILL)
            equal(guard.wait(), 128 + signal.SIGKILL)
            equal(owner(zk, '/held'), 0)
        for proxy in proxies:
            proxy.close()
        print('        %s: %d changes' % (e.kind, changes))


def test_a_session_survives_disconnections_by_the_client() -> None:
    """The client closes its old connection before reconnecting, after
    reconnecting, or in the middle of a request."""
    for e, zk in ensembles():
        with state_file() as state, Guard(e.hosts, state, *WAITS) as guard:
            guard.line()
            conn = with_node(relay_of(state), '/held')
            for change in range(CHANGES):
                old = conn
                if change % 3 == 0:
                    old.send(zkwire.request(2, 'exists', path='/held')[:9])
                if change % 3 != 1:
                    old.close()
                conn = resumed(relay_of(state), old)
                old.close()
                equal(conn.ask('setData', path='/held').err, 0)
            equal(owner(zk, '/held'), conn.session)
            conn.close()
            guard.tell('end')
            equal(guard.wait(), 0)
            equal(owner(zk, '/held'), 0)
        print('        %s: %d changes' % (e.kind, CHANGES))


def test_a_session_survives_server_crashes() -> None:
    """Kills each server in turn, and then all servers at once."""
    for e, zk in ensembles():
        with state_file() as state, holder(e, state, '/held') as guard:
            pid = guard.held()
            for victims in [[member] for member in e.servers] + [e.servers]:
                for member in victims:
                    member.kill()
                for member in victims:
                    member.start()
                e.wait_serving()
                guard.ask()
            equal(owner(zk, '/held'), guard.session)
            os.kill(pid, signal.SIGKILL)
            equal(guard.wait(), 128 + signal.SIGKILL)
            equal(owner(zk, '/held'), 0)


def test_a_session_is_closed_although_its_server_has_just_frozen() -> None:
    """If that server is the leader, the session is left to expire, because the
    next leader cannot rule out a transfer."""
    with Ensemble(config='tickTime=2000').running() as e:
        for frozen, err in (e.followers()[0], zkwire.NO_NODE), (e.leader(), 0):
            other = next(s for s in e.servers if s is not frozen)
            with state_file() as state, \
                    Guard(e.hosts, state, *WAITS) as guard, \
                    zkwire.open_session(other.address) as observer:
                guard.line()
                while True:
                    conn = with_node(relay_of(state), '/held')
                    conn.must('sync', path='/')
                    if '0x%x' % conn.session in frozen.word('cons'):
                        break
                    conn.must('closeSession')
                    conn.close()
                frozen.pause()
                conn.close()
                guard.tell('end')
                equal(guard.wait(), 0)
                observer.must('sync', path='/')
                equal(observer.ask('exists', path='/held').err, err)
                frozen.resume()
                e.wait_serving()


def test_a_reconnection_avoids_the_stalled_server() -> None:
    """A client abandons a silent server after two thirds of its session
    timeout, and has no time for a second attempt on that server. Its next
    connection must reach a different server, however many connections its
    program has made in the meantime."""
    for e, _ in ensembles():
        proxies = [Proxy(member.address) for member in e.servers]
        hosts = ','.join(proxy.hosts for proxy in proxies)
        with state_file() as state, Guard(hosts, state, *WAITS) as guard:
            guard.line()
            for others in range(len(proxies)):
                before = [proxy.bytes['up'] for proxy in proxies]
                conn = with_node(relay_of(state), '/held-%d' % others)
                stalled, = [proxy for proxy, sent in zip(proxies, before)
                            if proxy.bytes['up'] != sent]
                for other in range(others):
                    with_node(relay_of(state),
                              '/other-%d-%d' % (others, other)).close()
                stalled.hold()
                conn.close()
                resumed(relay_of(state), conn).close()
                stalled.allow()
        for proxy in proxies:
            proxy.close()


@each_server
def test_a_session_survives_a_long_suspension(s: Any) -> None:
    """Suspends the program, and then the program together with its guard and
    reaper. Each suspension lasts until a session with the minimum timeout has
    expired."""
    def outlast_a_session() -> None:
        path = s.path()
        with_node(s.address, path, timeout_ms=1).close()
        wait_for(lambda: not s.zk.exists(path), 'the end of a session')

    path = s.path()
    with state_file() as state, holder(s, state, path) as guard:
        pid = guard.held()
        for pids in [pid], [guard.process.pid] + process_ids(state):
            for one in pids:
                freeze(one)
            outlast_a_session()
            for one in pids:
                os.kill(one, signal.SIGCONT)
            guard.ask()
        equal(owner(s.zk, path), guard.session)


# Forks three workers with their own sessions, and a fourth that keeps using
# the connection of the parent, which exits.
FORKS = """
import os, signal, sys
from harness import zkwire
host, port = os.environ['CORRAL_SERVERS'].split(',')[0].split(':')

def hold(name):
    conn = zkwire.Conn((host, int(port)))
    conn.handshake(timeout=40000)
    conn.call(1, 'create', path=sys.argv[1] + '/' + name, flags=1)
    return conn

inherited = hold('parent')
for worker in '123':
    if os.fork() == 0:
        own = hold(worker)
        os.write(1, b'%d\\n' % os.getpid())
        signal.pause()
if os.fork() == 0:
    for line in sys.stdin:
        print(inherited.call(2, 'setData', path=sys.argv[1])[0][2], flush=True)
"""


@each_server
def test_sessions_stay_open_until_the_last_worker_exits(s: Any) -> None:
    path = s.path()
    s.zk.create(path)
    with state_file() as state, Guard(s.hosts, state, sys.executable, '-c',
                                      FORKS, path) as guard:
        guard.others += [int(guard.line()) for _ in range(3)]
        for pid in guard.others:
            os.kill(pid, signal.SIGKILL)
            wait_for(lambda: not os.path.exists('/proc/%d' % pid),
                     "a worker's end")
            guard.tell('ask')
            equal(guard.line(), '0')
            equal(sorted(s.children(path)), ['1', '2', '3', 'parent'])
        assert guard.process.stdin is not None
        guard.process.stdin.close()
        equal(guard.wait(), 0)
        equal(s.children(path), [])


# Closes all descriptors, as daemons do, including the one that locks the state
# file.
CLOSES_ALL = ('import os, sys; os.closerange(3, 65536); '
              'os.execv(sys.executable, [sys.executable] + sys.argv[1:])')


@each_server
def test_a_session_survives_repeated_guard_crashes(s: Any) -> None:
    """The reaper is also killed, so that no process holds the lock on the
    state file."""
    path = s.path()
    command = sys.executable, '-c', CLOSES_ALL, HOLDER, path
    with state_file() as state, contextlib.ExitStack() as stack:
        first = last = stack.enter_context(Guard(s.hosts, state, *command))
        pid = first.held()
        for turn in range(repetitions(2, 20)):
            last.process.kill()
            last.process.wait()
            if turn == 1:
                os.kill(process_ids(state)[0], signal.SIGKILL)
            last = stack.enter_context(Guard(s.hosts, state, *command))
            first.ask()
        equal(owner(s.zk, path), first.session)
        os.kill(pid, signal.SIGKILL)
        wait_gone(s, path, 'with the last of the guards')


if __name__ == '__main__':
    named_tests.main(globals())
