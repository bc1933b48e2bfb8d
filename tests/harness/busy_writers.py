"""Runs clients of several libraries that write continuously, and checks that
each write was applied once and in order. With LONG=yes, the clients for Go and
Node.js are downloaded and take part as well.

Each client is a process whose arguments have the form NAME,HOST,DEPTH. Each
argument describes a connection that keeps DEPTH requests outstanding. The
process prints "idle" when all connections work. It then reads a path, ROOT,
from the standard input, and sends streams of numbered requests until it reads
another line. A stream ends early if a request fails unexpectedly.

Request N of a stream creates the sequential znode ROOT/STREAM/N-, so the data
shows how often and in which order the writes were applied. There are five
exceptions in every 20 requests, depending on N % 20:

     9  deletes the znode that request N + 1 will create, so the request is
        rejected unless the two are reordered. If the environment variable
        READS is set, the request reads that znode instead.
    11  creates ROOT/contended, which all streams share.
    14  sets the data of ROOT/contended if the version is 0.
    17  deletes ROOT/contended.
    19  is a sync.

A request that is rejected on the contended znode could succeed a moment later.
If the rejection is lost with the leader, the server may then be unable to
reconstruct the reply, and has to close the connection.

For each reply, the process prints "STREAM N CODE PATH"."""

import collections
import contextlib
import os
import shutil
import sys
from typing import (Any, Counter, Dict, Iterator, List, NamedTuple, Sequence,
                    Tuple)

from harness import SOURCE, apache_server, dropin, zkwire
from harness.checks import equal, wait_for
from harness.ensemble import Ensemble
from harness.java_clients import compiled
from harness.processes import LineProcess, capture
from harness.programs import built_test

INTEROP = os.path.join(SOURCE, 'tests', 'interop')
LONG = bool(os.environ.get('LONG'))
GO_CLIENT = 'github.com/go-zookeeper/zk@v1.0.4'
NODE_CLIENT = 'node-zookeeper-client@1.1.3'
DEADLINE_S = 60
DEPTHS = 1, 8
CONNECTION_LOSS = -4

# The positions of the special requests in each period, and their results.
PERIOD = 20
REJECTED, CREATE, SET, DELETE, SYNC = 9, 11, 14, 17, 19
EXPECTED_CODES = {
    REJECTED: {zkwire.NO_NODE},
    CREATE: {0, zkwire.NODE_EXISTS},
    SET: {0, zkwire.NO_NODE, zkwire.BAD_VERSION},
    DELETE: {0, zkwire.NO_NODE},
    SYNC: {0},
}


class Reply(NamedTuple):
    code: int
    path: str


Replies = Dict[int, Reply]  # The keys are the numbers of the requests.
# The number of replies for each position in the period and each code.
Outcomes = Counter[Tuple[int, int]]


def is_expected(number: int, code: int) -> bool:
    return code in EXPECTED_CODES.get(number % PERIOD, {0})


def check_stream(replies: Replies, children: Sequence[str]) -> None:
    """Compares the replies of a stream with the znodes that it created."""
    equal(sorted(replies), list(range(len(replies))), 'the answered requests')
    applied = [int(name.partition('-')[0]) for name in
               sorted(children, key=lambda name: name[-10:])]
    for earlier, later in zip(applied, applied[1:]):
        assert earlier != later, 'write %d was applied twice' % later
        assert earlier < later, 'write %d was applied after write %d' % (
            later, earlier)
    existing = set(children)
    for number, reply in replies.items():
        assert reply.code == CONNECTION_LOSS or \
            is_expected(number, reply.code), \
            'request %d returned %r' % (number, reply)
        if reply.code == 0 and number % PERIOD not in EXPECTED_CODES:
            assert os.path.basename(reply.path) in existing, \
                'the acknowledged znode %s is missing' % reply.path


def check_contended(outcomes: Outcomes, changes: int) -> None:
    """Compares the replies for the contended znode with the number of times
    that the znode was created or deleted. A request that is applied and then
    rejected when it is resent appears as a change without a reply."""
    applied = {CREATE: (changes + 1) // 2, DELETE: changes // 2}
    for position, count in applied.items():
        succeeded = outcomes[position, 0]
        unknown = outcomes[position, CONNECTION_LOSS]
        assert succeeded <= count <= succeeded + unknown, \
            'request %d was applied %d times, but succeeded %d times' % (
                position, count, succeeded)
    assert outcomes[SET, 0] <= applied[CREATE], 'version 0 was set twice'


class Connection:
    def __init__(self, client: str, number: int, server: Any,
                 depth: int) -> None:
        self.name = '%s-%d-%d' % (client, number, depth)
        self.server = server
        self.depth = depth
        self.streams: Dict[str, Replies] = {
            '%s.%d' % (self.name, index): {}
            for index in range(depth if client == 'go' else 1)}
        self.failed = False

    def reset(self) -> None:
        self.failed = False
        for replies in self.streams.values():
            replies.clear()

    def replies_count(self) -> int:
        return sum(map(len, self.streams.values()))


class Client(LineProcess):
    """A client process with one connection for each server and depth. A
    server is any object with the attribute hosts."""

    def __init__(self, name: str, command: List[str],
                 servers: Sequence[Any]) -> None:
        self.name = name
        self.idle = False
        self.connections = [Connection(name, number, server, depth)
                            for number, server in enumerate(servers, 1)
                            for depth in DEPTHS]
        self.by_stream = {stream: connection for connection in self.connections
                          for stream in connection.streams}
        super().__init__(['setpriv', '--pdeathsig', 'KILL', *command, *(
            '%s,%s,%d' % (c.name, c.server.hosts, c.depth)
            for c in self.connections)])

    def on_line(self, line: str) -> None:
        if line == 'idle':
            self.idle = True
            return
        stream, number, code, path = line.split(' ', 3)
        connection = self.by_stream[stream]
        connection.streams[stream][int(number)] = Reply(int(code), path)
        if not is_expected(int(number), int(code)):
            connection.failed = True

    def wait_idle(self) -> None:
        wait_for(lambda: self.idle or self.process.poll() is not None,
                 'the %s client to be idle' % self.name, DEADLINE_S)
        assert self.idle, 'the %s client exited' % self.name
        self.idle = False


def build_clients(directory: str) -> Dict[str, List[str]]:
    """Returns the command of each client."""
    apache_server.require()
    apache_c = os.path.join(directory, 'apache-c')
    capture([dropin.compiler(), '-DAPACHE_CLIENT', '-o', apache_c,
             os.path.join(SOURCE, 'tests', 'client', 'busy_writer.c'),
             dropin.library('apache', 'mt'), '-lpthread'], 0)
    commands = {
        'libcorral': [built_test('busy-writer')],
        'c': [apache_c],
        'kazoo': [sys.executable, os.path.join(INTEROP, 'busy_writer.py')],
        'java': ['java', '-Xmx128m', '-XX:TieredStopAtLevel=1',
                 '-Dorg.slf4j.simpleLogger.defaultLogLevel=error', '-cp',
                 compiled('BusyWriter', apache_server.class_path()),
                 'BusyWriter'],
    }
    if LONG and shutil.which('go'):
        shutil.copy(os.path.join(INTEROP, 'go', 'busy_writer.go'), directory)
        for words in (['mod', 'init', 'writer'], ['get', GO_CLIENT],
                      ['build', '-buildvcs=false', '-o', 'writer']):
            capture(['go', *words], 0, timeout=600, cwd=directory)
        commands['go'] = [os.path.join(directory, 'writer')]
    if LONG and shutil.which('npm'):
        capture(['npm', 'install', '--silent', '--prefix', '.', NODE_CLIENT],
                0, timeout=600, cwd=directory)
        commands['node'] = ['node', shutil.copy(
            os.path.join(INTEROP, 'busy_writer.cjs'), directory)]
    return commands


class Load:
    """Starts and stops the streams of all clients, and checks their data."""

    def __init__(self, ensemble: Ensemble, clients: List[Client]) -> None:
        self.ensemble = ensemble
        self.clients = clients
        self.connections = [c for client in clients
                            for c in client.connections]
        self.outcomes: Outcomes = collections.Counter()

    @contextlib.contextmanager
    def session(self) -> Iterator[zkwire.Conn]:
        with zkwire.open_session(self.ensemble.leader().address) as conn:
            yield conn
            conn.must('closeSession')

    def wait_for_progress(self, servers: Sequence[Any]) -> None:
        """Waits until the connections to these servers have received more
        replies than can have been outstanding, or have failed."""
        goals = {c: c.replies_count() + c.depth + 2 for c in self.connections
                 if c.server in servers}
        wait_for(lambda: all(c.failed or c.replies_count() >= goal
                             for c, goal in goals.items()),
                 'replies on every connection', DEADLINE_S)

    def start_load(self, root: str) -> None:
        with self.session() as conn:
            conn.must('create', path=root)
            conn.must('multi', ops=[
                ('create', {'path': '%s/%s' % (root, stream)})
                for c in self.connections for stream in c.streams])
        for connection in self.connections:
            connection.reset()
        for client in self.clients:
            client.send(root)
        # Pass the first rejection and the first sync of every connection, so
        # that the streams are at unrelated positions.
        wait_for(lambda: all(c.failed or c.replies_count() >= PERIOD
                             for c in self.connections),
                 'the load to start', DEADLINE_S)
        equal([c.name for c in self.connections if c.failed], [],
              'failures before the fault')

    def stop_load(self) -> None:
        for client in self.clients:
            client.send('stop')
        for server in self.ensemble.servers:
            if not server.alive():
                server.start()
        self.ensemble.wait_serving()
        for client in self.clients:
            client.wait_idle()

    def check_data(self, root: str, exact: bool = False) -> None:
        """If exact is set, no failed request may have been applied."""
        with self.session() as conn:
            for connection in self.connections:
                for stream, replies in connection.streams.items():
                    path = '%s/%s' % (root, stream)
                    names = conn.must('getChildren', path=path).body['names']
                    try:
                        check_stream(replies, [n.decode() for n in names])
                    except AssertionError as error:
                        raise AssertionError('%s: %s' % (path, error))
            root_stat = conn.must('exists', path=root).body['stat']
        streams = [replies for connection in self.connections
                   for replies in connection.streams.values()]
        outcomes = collections.Counter(
            (number % PERIOD, reply.code) for replies in streams
            for number, reply in replies.items())
        certain = collections.Counter({
            key: count for key, count in outcomes.items() if key[1] == 0})
        check_contended(certain if exact else outcomes,
                        root_stat['cversion'] - len(streams))
        self.outcomes.update(outcomes)
