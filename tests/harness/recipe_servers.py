"""Shared code for the tests of libcorral's queues, barriers, group membership,
counters and caches. Each test runs against Corral and Apache ZooKeeper. If
kazoo's recipe has the same layout, kazoo acts as the other participant.

Set SERVERS to "corral", "apache" or "corral,apache" (the default)."""

import contextlib
import itertools
import os
import uuid
from typing import Callable, Dict, Iterator, List, Tuple

import kazoo.exceptions

from harness import claim_servers
from harness.checks import equal
from harness.kazoo_client import Kazoo
from harness.processes import capture
from harness.programs import built_test
from harness.proxy import Proxy
from harness.recipe_agent import Agent

TIMEOUT_MS = 4000  # for sessions that a test expects to expire
PATIENT_MS = 30000  # for other sessions, as a machine can stall for seconds
OK = 'CORRAL_OK'
TIMEOUT = 'CORRAL_OPERATION_TIMEOUT'

Address = Tuple[str, int]
Arm = Callable[[], None]  # See cut_everywhere().


def check(condition: object, what: str) -> None:
    if not condition:
        raise AssertionError(what)


def kinds() -> List[str]:
    wanted = os.environ.get('SERVERS', 'corral,apache').split(',')
    return [kind for kind in claim_servers.KINDS if kind in wanted]


def on_each(test: Callable[[Address, Kazoo, str], None]) -> Callable[[], None]:
    """Runs a test against each kind of server. All tests share the servers."""
    def run() -> None:
        for kind in kinds():
            address = claim_servers.servers(kind).address
            with Kazoo('%s:%d' % address) as zk:
                try:
                    test(address, zk, '/rest-' + uuid.uuid4().hex[:8])
                except BaseException:
                    print('on %s' % kind)
                    raise
    return run


def agent(address: Address, timeout_ms: int = PATIENT_MS,
          replay: bool = True) -> Agent:
    return Agent('%s:%d' % address, timeout_ms, replay)


@contextlib.contextmanager
def proxied(address: Address, timeout_ms: int = PATIENT_MS,
            replay: bool = False) -> Iterator[Tuple[Agent, Proxy]]:
    """Yields an agent that connects through a proxy, and that proxy."""
    proxy = Proxy(address)
    try:
        with Agent(proxy.hosts, timeout_ms, replay) as a:
            yield a, proxy
    finally:
        proxy.close()


def cut_everywhere(address: Address, do: Callable[[Agent, Arm], None],
                   step: int = 7) -> None:
    """Calls do(agent, arm) repeatedly, each time with a new client. The
    client's connection is cut 1, 1 + step, ... bytes after the call of arm(),
    until do() finishes before the cut. The first series counts the bytes that
    the client sends, and the second counts the bytes that it receives. Both
    series are repeated in larger steps with the replay enabled."""
    cuts = 0
    for replay, way in itertools.product((False, True), ('up', 'down')):
        count = 1
        cut = True
        while cut:
            with proxied(address, replay=replay) as (a, proxy):
                do(a, lambda: proxy.cut_after(count, way))
                cut = proxy.cuts > 0
                proxy.cut_after(None, way)
            check(cut or count > 1, 'the connection was never cut')
            cuts += cut
            count += step * (5 if replay else 1)
    print('        %d cuts' % cuts)


def children(zk: Kazoo, path: str) -> List[str]:
    """Returns the sorted children, or [] if the znode does not exist."""
    try:
        return sorted(zk.get_children(path))
    except kazoo.exceptions.NoNodeError:
        return []


def run_program(name: str, *words: str) -> str:
    """Runs a test program, which must succeed. Returns its output."""
    done = capture([built_test(name), *words], merge=True, timeout=120)
    equal(done.returncode, 0, done.stdout[-2000:])
    return done.stdout


def pressed(name: str) -> Callable[[], None]:
    """Returns a test that runs one case of tests/client/contention.c."""
    @on_each
    def test(address: Address, zk: Kazoo, path: str) -> None:
        run_program('client-pressed', '%s:%d' % address, name)
    return test


def picture(told: List[List[str]]) -> Dict[str, str]:
    """Returns the tree that an application would build from these events, and
    checks that their order is valid."""
    nodes: Dict[str, str] = {}
    for change, path, *data in told:
        if change == 'added':
            check(path not in nodes, '%s is added twice' % path)
            parent = path.rpartition('/')[0]
            check(not nodes or parent in nodes, '%s has no parent' % path)
            nodes[path] = ''.join(data)
        elif change == 'changed':
            check(path in nodes, '%s was not there' % path)
            nodes[path] = ''.join(data)
        elif change == 'removed':
            check(path in nodes, '%s was not there' % path)
            check(not any(p.startswith(path + '/') for p in nodes),
                  '%s has children' % path)
            del nodes[path]
    return nodes
