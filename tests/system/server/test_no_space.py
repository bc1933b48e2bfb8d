#!/usr/bin/env python3
"""A server that is low on disk space or memory rejects writes that add data,
with an error that every client survives."""

import itertools
import json
import tempfile

from harness import named_tests, zkwire
from harness.cgroup import memory_cgroup
from harness.checks import equal, wait_for
from harness.corral_cli import CONFIG, Cli
from harness.corral_server import CorralServer
from harness.corral_web import Web
from harness.ensemble import Ensemble
from harness.kazoo_client import Kazoo
from harness.programs import SHIM
from harness.shim_disk import ShimDisk

from kazoo.exceptions import SystemZookeeperError

MB = 1 << 20
NUMBERS = itertools.count()


def fill(conn: zkwire.Conn, size: int, total: int, depth: int = 1) -> int:
    """Creates znodes under /fill until the server rejects a write, with depth
    requests in flight. Returns the error code. Fails after total bytes."""
    conn.ask('create', path='/fill')
    per_multi = max(1, min(500, 100000 // size))
    for _ in range(total // ((size + 150) * per_multi * depth) + 1):
        for _ in range(depth):
            conn.send_request(conn.next_xid(), 'multi', ops=[
                ('create', {'path': '/fill/%d' % next(NUMBERS),
                            'data': bytes(size)}) for _ in range(per_multi)])
        codes = [conn.read_reply().body['results'][0][1] for _ in range(depth)]
        if any(codes):
            return int(next(filter(None, codes)))
    raise AssertionError('no write was rejected')


def check_clients(server: CorralServer, kazoo: Kazoo, cause: bytes) -> None:
    """Checks what each kind of client observes on a full server, on which
    kazoo owns the ephemeral znode /held."""
    try:
        kazoo.create_async('/new').get(timeout=20)
        raise AssertionError('the write was accepted')
    except SystemZookeeperError:
        pass
    transaction = kazoo.transaction()
    transaction.create('/new')
    equal([type(each) for each in transaction.commit()],
          [SystemZookeeperError])
    equal(kazoo.exists('/held').ephemeralOwner, kazoo.client_id[0])

    cli = Cli(server.hosts)
    status, _, err = cli.result('create', '/new')
    equal((status, cause in err), (9, True))
    equal(json.loads(cli.result('--json', 'status')[1])['refuses_writes'],
          True)
    with Web('--servers', server.hosts) as web:
        answer = web('POST', '/v1/node/new')
        equal((answer.status, answer.json['code']), (507, -125))
    kazoo.delete('/held')


def test_clients_survive_low_disk_space_on_the_server() -> None:
    with tempfile.TemporaryDirectory() as directory:
        disk = ShimDisk(SHIM, directory + '/data', False)
        with CorralServer(CONFIG, directory=directory,
                          env=disk.env) as server, \
                Kazoo(server.hosts) as kazoo:
            kazoo.create('/held', ephemeral=True)
            disk.free_bytes(4 * MB)
            wait_for(lambda: server.metrics()['zk_disk_low'] == '1',
                     'a low disk')
            check_clients(server, kazoo, b'the disk of server')


def test_clients_survive_low_memory() -> None:
    with CorralServer(CONFIG + 'treeMemoryMax=1M\n') as server, \
            Kazoo(server.hosts) as kazoo, \
            zkwire.open_session(server.address) as conn:
        kazoo.create('/held', ephemeral=True)
        equal(fill(conn, 100000, 2 * MB), zkwire.SYSTEM_ERROR)
        server.wait_log('event=memory_low')
        check_clients(server, kazoo, b'the memory of server')


def test_writes_are_rejected_when_any_voter_reaches_its_tree_memory_limit(
) -> None:
    with Ensemble() as ensemble:
        ensemble.start().wait_serving()
        leader = ensemble.leader()
        small, other = ensemble.followers()
        small.stop()
        small.config += 'treeMemoryMax=1M\n'
        small.start().wait_serving()
        for server in other, leader, small:
            with zkwire.open_session(server.address) as conn:
                equal(fill(conn, 100000, 100 * MB), zkwire.SYSTEM_ERROR)
        equal(Cli(small.hosts).result('create', '/new')[0], 9)
        Cli(small.hosts)('deleteall', '/fill')
        Cli(other.hosts)('create', '/new')


def test_writes_are_rejected_before_the_cgroup_runs_out_of_memory() -> None:
    limit = 128 * MB
    ensemble = Ensemble(1, config='forceSync=no\n')
    with memory_cgroup(limit) as cgroup:
        server = ensemble.servers[0]
        server.prefix = cgroup.enter
        with ensemble:
            ensemble.start()
            equal(int(server.metrics()['zk_tree_memory_max_bytes']) // MB,
                  limit // 2 // MB)
            with zkwire.open_session(server.address, timeout_s=60) as conn:
                equal(fill(conn, 100000, limit, 16), zkwire.SYSTEM_ERROR)
                # The remaining znodes keep the heap from shrinking at the top.
                full = server.rss_bytes()
                for name in Cli(server.hosts)('ls', '/fill').split():
                    if int(name) % 8 != 0:
                        conn.must('delete', path='/fill/' + name)
                wait_for(lambda: server.rss_bytes() < full - limit // 4,
                         'the release of the memory')
                equal(fill(conn, 300, limit, 16), zkwire.SYSTEM_ERROR)
            equal(cgroup.kills(), 0)


if __name__ == '__main__':
    named_tests.main(globals())
