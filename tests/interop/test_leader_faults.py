#!/usr/bin/python3
"""Busy clients on the surviving servers do not notice a leader change.

libcorral, Apache's C and Java clients, and kazoo write through every server of
three while the leader is killed or transferred. With LONG=yes, there are 50
kills and 50 transfers, and go-zookeeper is downloaded and takes part as well.

Each client is a process whose arguments have the form NAME,HOST,DEPTH. Each
argument describes a connection that keeps DEPTH requests outstanding. The
process prints "idle" when all connections work. It then reads a path, ROOT,
from the standard input, and sends streams of numbered requests until it reads
another line. A stream ends early if a request fails unexpectedly.

Request N of a stream creates the sequential znode ROOT/STREAM/N-, so the data
shows how often and in which order the writes were applied. There are five
exceptions in every 20 requests, depending on N % 20:

     9  deletes the znode that request N + 1 will create, so the request is
        rejected unless the two are reordered.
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
import re
import shutil
import sys
import tempfile
from typing import (Callable, Counter, Dict, Iterator, List, NamedTuple,
                    Sequence, Tuple)

from harness import SOURCE, apache_server, dropin, named_tests, zkwire
from harness.checks import equal, wait_for
from harness.ensemble import Ensemble, Member
from harness.java_clients import compiled
from harness.processes import LineProcess, capture
from harness.programs import built_test

HERE = os.path.dirname(os.path.abspath(__file__))
LONG = bool(os.environ.get('LONG'))
GO_CLIENT = 'github.com/go-zookeeper/zk@v1.0.4'
DEADLINE_S = 60
DEPTHS = 1, 8
FULL_ROUNDS = 50  # Each round has one kill and one transfer.
MIN_ROUNDS = FULL_ROUNDS if LONG else 2
MAX_CLOSED_SHARE = 0.05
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

# The logged reasons for which a surviving server may close the connection of
# an established session that sends only writes and syncs.
ALLOWED_REASONS = (
    'the reply to an earlier request was lost with the leader',
    'server is reloading its data',
    'no contact with a leader',
)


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
    def __init__(self, client: str, server: Member, depth: int) -> None:
        self.name = '%s-%d-%d' % (client, server.id, depth)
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
    """A client process with one connection for each server and depth."""

    def __init__(self, name: str, command: List[str],
                 ensemble: Ensemble) -> None:
        self.name = name
        self.idle = False
        self.connections = [Connection(name, server, depth)
                            for server in ensemble.servers for depth in DEPTHS]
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
        'kazoo': [sys.executable, os.path.join(HERE, 'busy_writer.py')],
        'java': ['java', '-Xmx128m', '-XX:TieredStopAtLevel=1',
                 '-Dorg.slf4j.simpleLogger.defaultLogLevel=error', '-cp',
                 compiled('BusyWriter', apache_server.class_path()),
                 'BusyWriter'],
    }
    if LONG and shutil.which('go'):
        shutil.copy(os.path.join(HERE, 'go', 'busy_writer.go'), directory)
        for words in (['mod', 'init', 'writer'], ['get', GO_CLIENT],
                      ['build', '-buildvcs=false', '-o', 'writer']):
            capture(['go', *words], 0, timeout=600, cwd=directory)
        commands['go'] = [os.path.join(directory, 'writer')]
    return commands


class Campaign:
    """Changes the leader under load, and counts the closed connections. A
    connection counts once for every change that its server survives."""

    def __init__(self, ensemble: Ensemble, clients: List[Client]) -> None:
        self.ensemble = ensemble
        self.clients = clients
        self.connections = [c for client in clients
                            for c in client.connections]
        self.changes = self.exposed = 0
        self.outcomes: Outcomes = collections.Counter()
        self.closed: Counter[Tuple[str, str]] = collections.Counter()

    def closed_share(self) -> float:
        return sum(self.closed.values()) / self.exposed

    def summary(self) -> str:
        rejected = sum(count for (_, code), count in self.outcomes.items()
                       if code not in (0, CONNECTION_LOSS))
        return '%s: %d leader changes, %d requests (%d rejected), %d of %d ' \
            'connections closed (%.1f%%)%s' % (
                ', '.join(client.name for client in self.clients),
                self.changes, sum(self.outcomes.values()), rejected,
                sum(self.closed.values()), self.exposed,
                100 * self.closed_share(),
                ''.join('\n        %s: %s: %d' % (*case, count)
                        for case, count in sorted(self.closed.items())))

    @contextlib.contextmanager
    def session(self) -> Iterator[zkwire.Conn]:
        with zkwire.open_session(self.ensemble.leader().address) as conn:
            yield conn
            conn.must('closeSession')

    def wait_for_progress(self, servers: Sequence[Member]) -> None:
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
              'failures before the leader change')

    def stop_load(self) -> None:
        for client in self.clients:
            client.send('stop')
        for server in self.ensemble.servers:
            if not server.alive():
                server.start()
        self.ensemble.wait_serving()
        for client in self.clients:
            client.wait_idle()

    def check_data(self, root: str) -> None:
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
        check_contended(outcomes, root_stat['cversion'] - len(streams))
        self.outcomes.update(outcomes)

    def check_failures(self, kind: str, server: Member, log: str) -> None:
        """Requires an allowed reason in the log for each connection of a
        surviving server on which a request failed."""
        reasons = re.findall(r'event=client_gone .*reason="(.*)"', log)
        allowed = [reason for reason in reasons if reason in ALLOWED_REASONS]
        connections = [c for c in self.connections if c.server is server]
        failed = [c.name for c in connections if c.failed]
        assert len(failed) <= len(allowed), \
            'after a %s, requests failed on %s, and %r logged %s' % (
                kind, failed, server, dict(collections.Counter(reasons)))
        self.exposed += len(connections)
        self.closed.update((kind, reason) for reason in allowed)

    def kill(self, leader: Member) -> None:
        leader.kill()

    def transfer(self, leader: Member) -> None:
        successor = self.ensemble.servers[leader.id % 3]
        leader.corral('leader', 'move', str(successor.id))

    def change_leader(self, change: Callable[[Member], None]) -> None:
        self.changes += 1
        root = '/%s-%d' % (change.__name__, self.changes)
        old_leader = self.ensemble.leader()
        log_sizes = {server: len(server.log_text())
                     for server in self.ensemble.servers}
        self.start_load(root)
        change(old_leader)
        survivors = [server for server in self.ensemble.servers
                     if change != self.kill or server is not old_leader]
        wait_for(lambda: self.ensemble.leader() is not old_leader,
                 'a new leader', DEADLINE_S)
        self.wait_for_progress(survivors)
        for server in survivors:
            assert server.alive(), '%r exited' % server
        self.stop_load()
        self.check_data(root)
        for server in survivors:
            self.check_failures(change.__name__, server,
                                server.log_text()[log_sizes[server]:])


def test_clients_on_surviving_servers_see_no_failure() -> str:
    with contextlib.ExitStack() as stack:
        commands = build_clients(stack.enter_context(
            tempfile.TemporaryDirectory(prefix='leader-changes-')))
        ensemble = stack.enter_context(
            Ensemble(config='logLevel=debug\n').running())
        clients = []
        for name, command in commands.items():
            clients.append(Client(name, command, ensemble))
            stack.callback(clients[-1].kill)
        for client in clients:
            client.wait_idle()
        campaign = Campaign(ensemble, clients)
        # A small sample can exceed the limit by chance. In that case the test
        # continues, so that only a full campaign can fail the limit.
        for number in range(1, FULL_ROUNDS + 1):
            campaign.change_leader(campaign.kill)
            campaign.change_leader(campaign.transfer)
            if number >= MIN_ROUNDS and \
                    campaign.closed_share() <= MAX_CLOSED_SHARE:
                for position, codes in EXPECTED_CODES.items():
                    assert all(campaign.outcomes[position, code]
                               for code in codes), campaign.outcomes
                return campaign.summary()
    raise AssertionError('too many closed connections: ' + campaign.summary())


def expect_violation(message: str, check: Callable[..., None],
                     *args: object) -> None:
    try:
        check(*args)
    except AssertionError as error:
        assert message in str(error), error
    else:
        raise AssertionError('not detected: ' + message)


def test_the_data_checker_detects_each_kind_of_violation() -> None:
    first, second = '0-0000000000', '1-0000000001'
    both = {0: Reply(0, '/s/' + first), 1: Reply(0, '/s/' + second)}
    unknown = dict.fromkeys(both, Reply(CONNECTION_LOSS, '-'))
    check_stream(both, [second, first])
    check_stream(unknown, [first])
    for replies, children, message in (
            (both, [first, second, '1-0000000002'], 'applied twice'),
            (unknown, ['1-0000000000', '0-0000000001'], 'applied after'),
            (both, [first], 'is missing'),
            ({**both, 1: Reply(zkwire.NO_NODE, '-')}, [first], 'returned'),
            ({1: both[1]}, [first, second], 'answered requests')):
        expect_violation(message, check_stream, replies, children)
    outcomes = collections.Counter({
        (CREATE, 0): 2, (SET, 0): 2, (DELETE, 0): 1,
        (DELETE, CONNECTION_LOSS): 1})
    for changes in 3, 4:
        check_contended(outcomes, changes)
    for changes in 2, 5:
        expect_violation('was applied', check_contended, outcomes, changes)
    outcomes[SET, 0] += 1
    expect_violation('set twice', check_contended, outcomes, 4)


if __name__ == '__main__':
    named_tests.main(globals())
