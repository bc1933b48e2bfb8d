#!/usr/bin/env python3
"""Servers with default settings stay within the memory of their cgroups."""

import concurrent.futures
import contextlib
import ctypes
import itertools
import os
import re
import resource
import socket
import ssl
import subprocess
import time
import zlib
from pathlib import Path
from typing import IO, Any, Callable, Dict, Iterator, List, Sequence, Tuple

from harness import named_tests, zkwire
from harness.certificates import Authority
from harness.cgroup import memory_cgroup
from harness.checks import equal, wait_for
from harness.corral_server import CorralServer
from harness.ensemble import SPAWNER, Ensemble, Member
from harness.programs import SMALL_QUARANTINE

MB = 1 << 20
LARGE = 1000000
DEADLINE_S = 120
# These settings only keep a busy machine from causing timeouts.
CONFIG = 'leaderTimeoutMs=10000\nsyncLimit=15\nmaxSessionTimeout=600000\n'
CLIENT_MEMORY = 'client_memory_bytes'
CLONE_NEWNET = 0x40000000
NUMBERS = itertools.count()


def connect(server: Member) -> zkwire.Conn:
    return zkwire.open_session(server.address, timeout_s=DEADLINE_S,
                               timeout=600000)


def metric(server: Member, name: str) -> int:
    return int(wait_for(lambda: server.metrics().get('zk_' + name), name,
                        DEADLINE_S))


def value_of(path: str, size: int) -> bytes:
    return zlib.crc32(path.encode()).to_bytes(4, 'big') * (size // 4)


class Limited:
    """An ensemble in cgroups, and the znodes that it has acknowledged."""

    def __init__(self, stack: contextlib.ExitStack, count: int, size_mb: int,
                 config: str) -> None:
        self.size = size_mb * MB
        self.cgroups = [stack.enter_context(memory_cgroup(self.size))
                        for _ in range(count)]
        self.ensemble = stack.enter_context(
            Ensemble(count, config=CONFIG + config))
        self.servers: List[Member] = self.ensemble.servers
        self.backup = os.path.join(self.ensemble.directory, 'backup')
        self.sizes: Dict[str, int] = {}
        authority = Authority(self.ensemble.directory)
        certificate = authority.issue('server')
        self.tls = ssl.create_default_context(cafile=authority.file)
        self.tls.load_cert_chain(certificate)
        self.tls_ports = {s: self.ensemble.ports.take() for s in self.servers}
        for server, cgroup in zip(self.servers, self.cgroups):
            server.prefix = cgroup.enter
            server.config += (
                'secureClientPort=%d\nsecureClientPortAddress=127.0.0.1\n'
                'ssl.keyStore.location=%s\nssl.trustStore.location=%s\n' %
                (self.tls_ports[server], certificate, authority.file))
        self.ensemble.start().wait_serving()

    def fill(self, size: int, total: int = 1 << 40) -> List[str]:
        """Creates znodes until they use total bytes or the memory is full."""
        created: List[str] = []
        with connect(self.servers[0]) as conn:
            while len(created) * (size + 180) < total:
                paths = ['/n%d' % next(NUMBERS)
                         for _ in range(max(1, 500000 // (size + 180)))]
                code = conn.ask('multi', ops=[
                    ('create', {'path': path, 'data': value_of(path, size)})
                    for path in paths]).body['results'][0]
                if code[0] == -1:
                    equal(code[1], zkwire.SYSTEM_ERROR)
                    break
                created += paths
        self.sizes.update(dict.fromkeys(created, size))
        return created

    def delete(self, paths: Sequence[str]) -> None:
        with connect(self.servers[0]) as conn:
            for at in range(0, len(paths), 1000):
                conn.must('multi', ops=[('delete', {'path': path})
                                        for path in paths[at:at + 1000]])
        for path in paths:
            del self.sizes[path]

    def burst(self, paths: Sequence[str], depth: int) -> List[Any]:
        """Overwrites large znodes through all servers at once. Returns the
        error codes, with None for a closed connection."""
        def write(number: int) -> List[Any]:
            with contextlib.suppress(ConnectionError), \
                    zkwire.Conn(servers[number % len(servers)].address,
                                DEADLINE_S) as conn:
                if not conn.handshake(timeout=600000):
                    return [None]
                for i in range(depth):
                    path = paths[(number * depth + i) % len(paths)]
                    conn.send_request(conn.next_xid(), 'setData', path=path,
                                      data=value_of(path, LARGE))
                replies = [conn.read_reply() for _ in range(depth)]
                return [reply and reply.err for reply in replies]
            return [None]

        servers = [server for server in self.servers if server.mode()]
        with concurrent.futures.ThreadPoolExecutor(20) as pool:
            return sum(pool.map(write, range(4 * len(servers))), [])

    def open_slow_readers(self, stack: contextlib.ExitStack, server: Member,
                          path: str) -> None:
        for _ in range(self.size // MB // 3):
            conn = stack.enter_context(connect(server))
            with contextlib.suppress(ConnectionError):
                for _ in range(16):
                    conn.send_request(conn.next_xid(), 'getData', path=path)

    def open_tls_sessions(self, stack: contextlib.ExitStack,
                          server: Member) -> None:
        """Opens sessions until the server refuses, and then closes enough of
        them for the other clients of the test."""
        _, hard = resource.getrlimit(resource.RLIMIT_NOFILE)
        resource.setrlimit(resource.RLIMIT_NOFILE, (hard, hard))
        conns = []
        with contextlib.suppress(ConnectionError, ssl.SSLError):
            while True:
                conn = stack.enter_context(zkwire.Conn(
                    (server.host, self.tls_ports[server]), DEADLINE_S))
                conn.sock = self.tls.wrap_socket(conn.sock,
                                                 server_hostname=server.host)
                conn.send(zkwire.connect(timeout=600000))
                conns.append(conn)
        server.wait_log('too many connections')
        assert len(conns) > 1.9 * self.size / MB, len(conns)
        assert all(conn.read_connect_response() for conn in conns)
        for conn in conns[::10]:
            conn.send_request(1, 'closeSession')
        for conn in conns[::10]:
            equal(conn.read_reply().err, 0)
            conn.close()

    def run(self, *words: str) -> str:
        return str(self.ensemble.leader().corral('-t', '100s', *words))

    def restore(self, sizes: Dict[str, int]) -> None:
        self.run('restore', '--yes', self.backup)
        self.sizes = dict(sizes)
        self.check('a restore')

    def check(self, after: str) -> None:
        """Checks that every server is alive and has the acknowledged data."""
        equal(sum(cgroup.kills() for cgroup in self.cgroups), 0, after)
        self.ensemble.wait_serving(DEADLINE_S)
        peaks = []
        for server in self.servers:
            wait_for(lambda: self.has_data(server), after, DEADLINE_S)
            status = Path('/proc/%d/status' % server.pid).read_text()
            peaks.append(int(re.findall(r'VmHWM:\s*(\d+)', status)[0]) >> 10)
        print('peak MB of %d after %s: %s' % (self.size // MB, after, peaks))

    def has_data(self, server: Member) -> bool:
        """Returns False if the server closes the connection, as it does while
        it replaces the tree."""
        assert server.alive(), server
        with contextlib.suppress(ConnectionError), \
                zkwire.Conn(server.address, DEADLINE_S) as conn:
            if not conn.handshake():
                return False
            conn.must('sync', path='/')
            names = conn.must('getChildren', path='/').body['names']
            equal(len(names), len(self.sizes) + 1)
            for path in list(self.sizes)[::len(self.sizes) // 10 + 1]:
                data = conn.must('getData', path=path).body['data']
                assert data == value_of(path, self.sizes[path]), path
            return True
        return False


@contextlib.contextmanager
def limited(count: int, size_mb: int, config: str = '') -> Iterator[Limited]:
    with contextlib.ExitStack() as stack:
        yield Limited(stack, count, size_mb, config)


def fill_and_back_up(group: Limited,
                     size: int) -> Tuple[List[str], Dict[str, int]]:
    paths = group.fill(size)
    assert len(paths) * (size + 200) > group.size * 0.48, len(paths)
    group.run('backup', '--rate', '0', group.backup)
    group.check('a backup of a full tree')
    return paths, dict(group.sizes)


def check_all_loads(count: int, size_mb: int, depth: int) -> None:
    # The bursts must not push the queried zxid out of the history.
    with limited(count, size_mb, 'historyBytes=3G\n') as group:
        paths, full = fill_and_back_up(group, LARGE)
        group.delete(paths[-4:])
        del paths[-4:]
        codes = group.burst(paths, depth)
        equal(set(codes), {0})
        acknowledged = len(codes)
        group.check('a burst')

        leader, follower = (group.ensemble.leader(),
                            group.ensemble.followers()[0])
        with contextlib.ExitStack() as stack, \
                concurrent.futures.ThreadPoolExecutor(2) as pool:
            group.open_tls_sessions(stack, leader)
            group.open_slow_readers(stack, leader, paths[0])
            zxid = leader.info(DEADLINE_S)['Zxid']
            follower.kill()
            follower.wipe()
            follower.start()
            jobs = [pool.submit(group.run, 'backup', '--rate', '0',
                                group.backup + '2'),
                    pool.submit(group.run, 'ls', '/', '--at', zxid)]
            codes = group.burst(paths, depth)
            assert 0 in codes
            assert set(codes) <= {0, None, zkwire.SYSTEM_ERROR}, codes
            for job in jobs:
                job.result()
            follower.wait_serving(DEADLINE_S)
        group.check('all loads together')
        with connect(follower) as conn:
            stats = [conn.must('exists', path=p).body['stat'] for p in paths]
        assert sum(stat['version'] for stat in stats) >= \
            acknowledged + codes.count(0)

        assert 'not enough memory' in leader.corral(
            '-t', '100s', 'restore', '--yes', group.backup, status=1)
        group.check('a rejected restore')
        group.delete(paths)
        group.restore(full)


def check_fragmentation(count: int, size_mb: int, tls: bool = False) -> None:
    """Leaves a znode in every page, so that only the measured memory shows
    that large znodes no longer fit."""
    with limited(count, size_mb) as group:
        small = group.fill(800)
        group.delete([path for i, path in enumerate(small) if i % 4])
        large = group.fill(100000)
        assert metric(group.servers[0], 'tree_memory_bytes') < \
            len(small) * 950
        group.ensemble.leader().wait_log('event=memory_low')
        group.check('fragmentation')
        # The clients' reduced share must still admit a large reply.
        with connect(group.servers[0]) as conn:
            conn.must('multiRead', ops=[('getData', {'path': large[0]})] * 90)
        # These deletions free almost no page.
        group.delete(small[::8])
        wait_for(lambda: group.fill(800, MB), 'an accepted write', DEADLINE_S)
        with contextlib.ExitStack() as stack:
            if tls:
                group.open_tls_sessions(stack, group.servers[0])
        group.check('scattered deletions')


def check_restore_of_shape(count: int, config: str, parent: str,
                           acl_of: Callable[[int], List[Any]]) -> None:
    """Fills the tree with children of a znode, and restores the backup into
    empty servers of the same size."""
    with limited(1, 128, config) as source, \
            limited(count, 128, config) as target:
        with connect(source.servers[0]) as conn:
            conn.must('create', path=parent, data=b'')
            for first in itertools.count(step=50):
                if conn.ask('multi', ops=[
                    ('create', {'path': '%s/%d' % (parent, i),
                                'data': bytes(800), 'acl': acl_of(i)})
                    for i in range(first, first + 50)
                ]).body['results'][0][0] == -1:
                    break
        source.ensemble.leader().wait_log('event=memory_low')
        source.run('backup', '--rate', '0', target.backup)
        target.restore({parent: 0})
        if count > 1:
            follower = target.ensemble.followers()[0]
            follower.kill()
            follower.wipe()
            follower.start()
            target.check('a snapshot')
        for server in target.servers:
            with connect(server) as conn:
                equal(len(conn.must('getChildren', path=parent).body['names']),
                      first)
                equal(conn.must('getACL', path=parent + '/7').body['acl'],
                      acl_of(7))


def large_acl(number: int) -> List[Any]:
    return [(31, b'world', b'anyone'), (1, b'digest', b'%02000d:x' % number)]


def kernel_bytes(port: int) -> int:
    """Returns the size of both queues of a local port's sockets."""
    rows = [line.split() for table in Path('/proc/net').glob('tcp*')
            for line in table.read_text().splitlines()[1:]]
    return sum(int(size, 16) for row in rows for size in row[4].split(':')
               if row[1].endswith(':%04X' % port))


@contextlib.contextmanager
def ethernet_sized_packets() -> Iterator[None]:
    """Moves this thread and new servers into a network namespace. A server
    never reduces a buffer below two packets, which have 64 KiB on a default
    loopback interface."""
    def enter(namespace: IO[str]) -> None:
        arguments = namespace.fileno(), CLONE_NEWNET
        equal(libc.setns(*arguments), 0)
        equal(SPAWNER.submit(libc.setns, *arguments).result(), 0)

    libc, current = ctypes.CDLL(None), '/proc/thread-self/ns/net'
    with open(current) as original:
        if libc.unshare(CLONE_NEWNET) != 0:
            raise named_tests.Skip('network namespaces are unavailable')
        try:
            with open(current) as new:
                enter(new)
            subprocess.run('ip link set lo mtu 1500 up'.split(), check=True)
            yield
        finally:
            enter(original)


def check_stalled_readers(config: str, rounds: int) -> None:
    """The leader's replies to the syncs release all reads at once."""
    with limited(3, 128, config) as group:
        path = group.fill(LARGE // 2)[0]
        follower = group.ensemble.followers()[0]
        for _ in range(rounds):
            with contextlib.ExitStack() as stack:
                conns = [stack.enter_context(connect(follower))
                         for _ in range(100)]
                follower.pause()
                for conn in conns:
                    conn.send(zkwire.request(1, 'sync', path='/') +
                              zkwire.request(2, 'getData', path=path) * 16)
                follower.resume()
                for conn in conns:
                    with contextlib.suppress(ConnectionError):
                        conn.sock.recv(1)
                group.check('stalled readers')


def check_trim(size: int, total: int) -> float:
    """Deletes 60% of a tree, and waits for the release of the memory. Returns
    the most CPU time that the event loop used during one request."""
    def cpu_s() -> float:
        text = Path('/proc/%d/schedstat' % server.pid).read_text()
        return int(text.split()[0]) / 1e9

    def is_released() -> bool:
        conn.must('exists', path='/')
        times.append(cpu_s())
        return bool(server.rss_bytes() < full - total * 0.3)

    with limited(1, total * 7 // 4 // MB, 'historyBytes=0\n') as group:
        server = group.servers[0]
        paths = [path for i, path in enumerate(group.fill(size, total))
                 if i % 5 < 3]
        full, times = server.rss_bytes(), [cpu_s()]
        for at in range(0, len(paths), 500):
            group.delete(paths[at:at + 500])
            times.append(cpu_s())
        with connect(server) as conn:
            wait_for(is_released, 'the release of the memory', DEADLINE_S)
        group.fill(size, 10 * MB)
        group.check('a trim')
    return max(after - before for before, after in zip(times, times[1:]))


def test_three_small_servers_survive_all_loads() -> None:
    check_all_loads(3, 128, 6)


def test_measured_memory_stops_growth_until_znodes_are_deleted() -> None:
    check_fragmentation(1, 128)


def test_a_write_may_be_larger_than_every_buffer() -> None:
    with limited(3, 128, 'jute.maxbuffer=8000000\n') as group:
        equal(len(group.fill(6 * LARGE, 18 * LARGE)), 3)
        group.run('backup', '--rate', '0', group.backup)
        group.restore(group.sizes)


def test_slow_readers_hold_little_kernel_memory() -> None:
    """Only cgroup v2 counts socket buffers, so the test measures them."""
    with CorralServer('memoryMax=128M\n', env=SMALL_QUARANTINE) as server, \
            contextlib.ExitStack() as stack:
        conns = [stack.enter_context(zkwire.open_session(server.address))
                 for _ in range(56)]
        conns[0].must('create', path='/a', data=bytes(LARGE))
        for conn in conns[1:]:
            with contextlib.suppress(ConnectionError):
                for _ in range(8):
                    conn.send_request(conn.next_xid(), 'getData', path='/a')
        server.wait_log('event=client_memory')
        assert 0 < kernel_bytes(server.address[1]) < 8 * MB
        conns[0].must('setData', path='/a', data=b'')


def test_delayed_writers_stay_connected_and_within_the_limit() -> None:
    def write(conn: zkwire.Conn) -> None:
        for _ in range(30):
            conn.send_request(conn.next_xid(), 'setData', path=path, data=data)
        for _ in range(30):
            equal(conn.read_reply().err, 0)

    def is_done() -> bool:
        assert kernel_bytes(server.address[1]) < 24 * MB
        return all(job.done() for job in jobs)

    with limited(1, 128) as group, contextlib.ExitStack() as stack, \
            concurrent.futures.ThreadPoolExecutor(400) as pool:
        server, path = group.servers[0], group.fill(10000, 50 * MB)[0]
        data = value_of(path, 10000)
        conns = [stack.enter_context(connect(server)) for _ in range(400)]
        server.pause()
        jobs = [pool.submit(write, conn) for conn in conns]
        server.resume()
        wait_for(is_done, 'the replies', 3 * DEADLINE_S)
        for job in jobs:
            job.result()
        group.check('delayed writers')


def test_requests_that_exceed_the_receive_buffer_do_not_pile_up() -> None:
    """The requests together are larger than the clients' memory limit."""
    with limited(1, 128) as group, contextlib.ExitStack() as stack:
        server, path = group.servers[0], group.fill(100000, 1)[0]
        conns = [stack.enter_context(connect(server)) for _ in range(400)]
        server.pause()
        for conn in conns:
            conn.sock.setsockopt(socket.SOL_SOCKET, socket.SO_SNDBUF, 200000)
            conn.send_request(1, 'setData', path=path, data=bytes(100000))
        server.resume()
        for conn in conns:
            equal(conn.read_reply().err, 0)


def test_replies_that_fit_into_the_kernel_count_as_client_memory() -> None:
    with limited(1, 1024) as group:
        server, path = group.servers[0], group.fill(400000, 1)[0]
        with connect(server) as conn:
            conn.sock.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 65536)
            conn.send_request(1, 'getData', path=path)
            wait_for(lambda: metric(server, CLIENT_MEMORY) > 200000,
                     'the measurement')
            equal(conn.read_reply().err, 0)
            wait_for(lambda: metric(server, CLIENT_MEMORY) < 10000,
                     'an empty buffer')


def test_replies_for_closed_sessions_stay_within_the_limit() -> None:
    with ethernet_sized_packets(), contextlib.ExitStack() as stack, \
            limited(1, 128, 'clientMemoryMax=8M\n') as group:
        server, path = group.servers[0], group.fill(50000, 1)[0]
        Path('/proc/sys/net/ipv4/tcp_rmem').write_text('4096 4096 4096')
        for number in range(400):
            conn = stack.enter_context(connect(server))
            conn.send_request(1, 'getData', path=path)
            conn.sock.recv(1, socket.MSG_PEEK)
            conn.send_request(2, 'closeSession')
            if number % 2 == 0:
                conn.sock.shutdown(socket.SHUT_WR)
        wait_for(lambda: kernel_bytes(server.address[1]) < 8 * MB,
                 'the release of the buffers', 20)
        equal(conn.read_reply().err, 0)
        equal(conn.read_reply().xid, 2)


def test_a_lower_limit_shrinks_the_buffers_of_quiet_clients() -> None:
    def sizes() -> List[int]:
        report = subprocess.check_output(
            ['ss', '-Htmn', 'sport = :%d' % server.address[1]], text=True)
        return [int(size) for size in re.findall(r'rb(\d+)', report)]

    with ethernet_sized_packets(), limited(1, 1024) as group, \
            contextlib.ExitStack() as stack:
        server, cgroup = group.servers[0], group.cgroups[0]
        for _ in range(300):
            stack.enter_context(connect(server))
        assert min(sizes()) > 100000
        cgroup.write(cgroup.limit, 128 * MB)
        wait_for(lambda: max(sizes()) < 20000, 'smaller buffers')


def test_idle_clients_give_up_their_buffers_when_memory_shrinks() -> None:
    def has_large_buffer(conn: zkwire.Conn) -> bool:
        conn.must('setData', path=path, data=bytes(40000))
        report = subprocess.check_output(
            ['ss', '-Htmn', 'sport = :%d and dport = :%d' %
             (server.address[1], conn.sock.getsockname()[1])], text=True)
        return int(re.findall(r'rb(\d+)', report)[0]) > 100000

    with limited(1, 1024) as group, contextlib.ExitStack() as stack:
        server, cgroup = group.servers[0], group.cgroups[0]
        path = group.fill(40000, 1)[0]
        for _ in range(25):
            assert has_large_buffer(stack.enter_context(connect(server)))
        time.sleep(2)  # A connection counts as idle after a second.
        cgroup.write(cgroup.limit, 128 * MB)
        server.wait_log('event=memory_limit_changed')
        metric(server, CLIENT_MEMORY)  # Waits until the limit is applied.
        with connect(server) as busy:
            wait_for(lambda: has_large_buffer(busy), 'a larger buffer')


def test_a_follower_survives_a_burst_of_stalled_readers() -> None:
    for config in '', 'clientThreads=2\n':
        check_stalled_readers(config, 45 if os.environ.get('LONG') else 3)


def test_the_ensemble_follows_the_changed_limit_of_a_follower() -> None:
    def resize(size_mb: int) -> None:
        cgroup.write(cgroup.limit, size_mb * MB)
        wait_for(lambda: metric(follower, 'corral_memory_max_bytes') ==
                 size_mb * MB, 'the new limit')

    with limited(3, 512) as group:
        leader, follower = (group.ensemble.leader(),
                            group.ensemble.followers()[0])
        cgroup = group.cgroups[group.servers.index(follower)]
        state = group.fill(1000, 1)[0]
        resize(128)
        assert 55 < len(group.fill(LARGE)) < 70
        group.check('a lower limit')
        resize(256)
        wait_for(lambda: group.fill(LARGE, 20 * MB), 'an accepted write')
        resize(144)  # The data now exceeds the tree's share.
        follower.wait_log('event=memory_limit_changed')
        assert 'memory_low\t1' in follower.word('hlth')
        wait_for(lambda: not group.fill(LARGE, 1), 'a rejected write')
        with connect(leader) as conn:
            conn.must('setData', path=state, data=value_of(state, 1000))
        group.check('a limit below the size of the data')


def test_a_heap_that_needs_several_steps_is_trimmed() -> None:
    check_trim(20000, 160 * MB)


def test_trimming_a_large_heap_does_not_stall_the_event_loop() -> None:
    named_tests.require_long()
    longest_s = check_trim(10000, 2700 * MB)
    assert longest_s < 0.1, longest_s


def test_a_backup_may_be_much_larger_than_its_tree() -> None:
    check_restore_of_shape(1, 'memoryMax=40M\ntreeMemoryMax=4M\n',
                           '/' + 'p' * 9000, lambda i: large_acl(i % 3))


def test_full_trees_with_long_paths_and_large_acls_can_be_restored() -> None:
    named_tests.require_long()
    check_restore_of_shape(3, '', '/' + 'p' * 1000, lambda i: large_acl(i % 3))
    check_restore_of_shape(3, '', '/p', large_acl)


def test_connections_of_an_empty_server_limit_the_tree() -> None:
    named_tests.require_long()
    with limited(1, 128) as group, contextlib.ExitStack() as stack:
        group.open_tls_sessions(stack, group.servers[0])
        assert group.fill(LARGE)
        stack.close()
        group.check('connections and a full tree')


def test_a_full_tree_of_small_znodes_can_be_restored_and_replaced() -> None:
    named_tests.require_long()
    with limited(3, 128) as group:
        paths, full = fill_and_back_up(group, 20)
        group.delete(paths)
        group.restore(full)
        follower = group.ensemble.followers()[-1]
        follower.kill()
        group.delete(paths)
        group.fill(LARGE)
        follower.start()
        group.check('a snapshot of large znodes')


def test_the_capacity_of_512_mb() -> None:
    named_tests.require_long()
    with limited(1, 512) as group:
        group.fill(16384, 137 * MB)
        group.run('backup', '--rate', '0', group.backup)
        group.restore(group.sizes)
        group.fill(16384)
        assert sum(group.sizes.values()) > 305 * MB


def test_every_size_survives_all_loads() -> None:
    named_tests.require_long()
    for size_mb, count in itertools.product((128, 256, 512), (3, 5)):
        check_all_loads(count, size_mb, 16)
        check_fragmentation(count, size_mb, tls=size_mb == 128)


if __name__ == '__main__':
    named_tests.main(globals())
