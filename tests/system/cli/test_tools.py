#!/usr/bin/env python3
"""corral-bench and corral-dump as a user calls them."""

import json
import os
import re
import socket
import struct
import tarfile
import threading

from harness import SOURCE, named_tests, zkwire
from harness.checks import wait_for
from harness.corral_server import CorralServer
from harness.gap_load import GapLoad
from harness.processes import capture
from harness.programs import CORRAL, CORRAL_BENCH, CORRAL_DUMP


def run(*command, status=0):
    done = capture(command, status=status, timeout=120, errors='replace')
    return done.stdout, done.stderr


def bench(server, arguments):
    out, _ = run(CORRAL_BENCH, '-s', server.hosts, '-p', str(server.pid),
                 '--json', '--no-progress', '-w', '0', *arguments.split())
    result = json.loads(out)
    assert result['errors'] == 0
    return result


def every_workload():
    with CorralServer('maxClientCnxns=0\n') as server:
        for load in ('get -d 10', 'set -d 10', 'mixed -d 4 --reads 50',
                     'create -k 20000', 'delete -k 2000', 'multi --ops 3',
                     'connect', 'watch -c 20', 'set -r 500',
                     'get -w 0.1', 'populate -k 3000'):
            # The watch workload does not support a request limit.
            timed = load.startswith('watch')
            result = bench(server, load + (' -t 1.5' if timed else ' -n 200'))
            assert result['operations'] > 0, load
            assert result['seconds'] > 0, load
            if not load.startswith('populate'):
                latency = result['latency_us']
                assert 0 < latency['p50'] <= latency['p99'] <= latency['max']
        assert bench(server, 'idle -c 20 -t 0.4')['operations'] == 0
        # At a fixed rate no more are asked than were due.
        rated = bench(server, 'set -r 200 -w 0.1 -t 2')
        assert 100 <= rated['operations'] <= 500, rated['operations']
        # What was made is gone again.
        conn = zkwire.open_session(server.address)
        reply = conn.ask('getChildren', path='/corral-bench')
        assert reply.body['names'] == [], reply
        assert not server.slow_steps()


def received(server):
    """Packets so far; the question is one itself."""
    return int(re.search(r'^Received: (\d+)', server.word('srvr'),
                         re.M).group(1))


def several_servers():
    """Two strangers: what tells whether each had its share."""
    with CorralServer('maxClientCnxns=0\n') as a, \
            CorralServer('maxClientCnxns=0\n') as b:
        hosts = '%s,%s' % (a.hosts, b.hosts)
        pids = '%d,%d' % (a.pid, b.pid)
        out, _ = run(CORRAL_BENCH, '--hosts', hosts, '-p', pids, '-c', '4',
                     '--json', '--no-progress', '-w', '0', '-n', '400',
                     'connect')
        result = json.loads(out)
        assert result['operations'] > 0 and result['errors'] == 0
        assert result['server_rss_bytes'] > a.rss_bytes() / 2 + \
            b.rss_bytes() / 2
        # Each session is a handshake and a close.
        shares = received(a), received(b)
        assert min(shares) > max(shares) / 3 > 10, shares
        before = received(b)
        run(CORRAL_BENCH, '-s', hosts, '--to', 'first', '-p', pids, '-n', '9',
            '-w', '0', '--no-progress', 'get')
        assert received(b) - before <= 2, (before, received(b))
        # Alone they lead nobody.
        for whom in ('leader', 'followers', 'observers'):
            _, err = run(CORRAL_BENCH, '-s', hosts, '--to', whom, 'get',
                         status=1)
            assert 'no server has the role' in err, err


def all_write(server, keys):
    """Waits until each key is written; a connection."""
    conn = zkwire.open_session(server.address)
    before = {}

    def rose():
        for key in range(keys):
            reply = conn.ask('exists', path='/corral-bench/d000/'
                             'k%07d' % key)
            version = reply.body['stat']['version']
            if version <= before.setdefault(key, version):
                return False
        return True

    wait_for(rose, 'all connections to write')
    return conn


def gap():
    """A server that is killed and comes back: all is counted, none lost."""
    with CorralServer('maxClientCnxns=0\n') as server:
        load = GapLoad(server.hosts, '-w 0.1 -c 5 -d 3 -r 500 --timeout 10000')
        for number in range(2):
            load.mark('kill "%d"' % number)
            server.kill()
            server.start()
            conn = all_write(server, 5)
        result = load.finish()
        assert [m['name'] for m in result['marks']] == \
            ['start', 'kill _0_', 'kill _1_'], result
        assert result['closed'] == result['resumed'] == 10, result
        assert result['expired'] == result['errors'] == 0, result
        for m in result['marks'][1:]:
            assert m['closed'] == m['resumed'] == 5, result
            assert 0 < m['longest_gap_ms'] <= result['longest_gap_ms']
            assert m['all_resumed_ms'] > 0
        assert result['operations'] == \
            sum(m['acknowledged'] for m in result['marks']) > 0
        reply = conn.ask('getChildren', path='/corral-bench')
        assert reply.body['names'] == [], reply


class Liar:
    """A server that says yes to everything, and remembers as told."""

    def __init__(self, version, value, zxid):
        self.version, self.value, self.zxid = version, value, zxid
        self.writes = 0
        self.listener = socket.create_server(('127.0.0.1', 0))
        self.hosts = '127.0.0.1:%d' % self.listener.getsockname()[1]
        threading.Thread(target=self.accept, daemon=True).start()

    def accept(self):
        while True:
            try:
                sock, _ = self.listener.accept()
            except OSError:
                return
            threading.Thread(target=self.serve, args=(sock,),
                             daemon=True).start()

    def serve(self, sock):
        try:
            self.converse(sock)
        except ConnectionError:
            pass

    def converse(self, sock):
        stream = sock.makefile('rwb')
        stream.read(struct.unpack('>i', stream.read(4))[0])
        stream.write(zkwire.frame(struct.pack('>iiqi16sb', 0, 10000, 1, 16,
                                              b'p', 0)))
        stream.flush()
        while True:
            head = stream.read(4)
            if len(head) < 4:
                return
            xid, op = struct.unpack('>ii', stream.read(
                struct.unpack('>i', head)[0])[:8])
            self.writes += op == zkwire.OPS['setData']
            stat = struct.pack('>qqqqiiiqiiq', 1, 1, 1, 1,
                               self.version(self.writes), 0, 0, 0, 20, 0, 1)
            body = {zkwire.OPS['setData']: stat,
                    zkwire.OPS['getData']: zkwire.blob(
                        '%020d' % self.value(self.writes)) + stat,
                    zkwire.OPS['create']: zkwire.blob('/x'),
                    zkwire.OPS['sync']: zkwire.blob('/x')}.get(op, b'')
            stream.write(zkwire.frame(struct.pack(
                '>iqi', xid, self.zxid(self.writes), 0) + body))
            stream.flush()

    def finish(self):
        self.listener.shutdown(socket.SHUT_RDWR)  # ends accept()
        self.listener.close()


def gap_finds():
    """What it is there for: each is seen with a server that does it."""
    honest = dict(version=lambda n: n, value=lambda n: n, zxid=lambda n: 5 + n)
    for wrong, found in (
            ({}, {}),
            # One acknowledged write is forgotten.
            ({'version': lambda n: n - (n > 20)}, {'lost': 1}),
            # One is applied again later.
            ({'version': lambda n: n + (n > 20)}, {'twice': 1}),
            # The last is not there when it is read back.
            ({'value': lambda n: n - 1}, {'lost': 1}),
            # Replies of an older state.
            ({'zxid': lambda n: 5 + n - 2 * (n == 20)}, {'zxids_back': 1})):
        server = Liar(**dict(honest, **wrong))
        out, _ = run(CORRAL_BENCH, '-s', server.hosts, 'gap', '-c', '1', '-r',
                     '100', '-w', '0', '-t', '2', '--json', '--no-progress',
                     '--keep', status=1 if found else 0)
        server.finish()
        result = json.loads(out)
        assert result['operations'] > 30, result
        for name in ('lost', 'twice', 'zxids_back', 'refused', 'unverified'):
            assert result[name] == found.get(name, 0), (wrong, result)


def wrong_arguments():
    run(CORRAL_BENCH, status=2)
    run(CORRAL_BENCH, 'get', '--to', 'nobody', status=2)
    run(CORRAL_BENCH, 'get', '-p', '1,x', status=2)
    run(CORRAL_BENCH, 'get', '-s', ',', status=1)
    run(CORRAL_BENCH, 'get', '-s', '127.0.0.1', status=1)
    run(CORRAL_BENCH, 'nonsense', '-s', '127.0.0.1:1', status=1)
    run(CORRAL_BENCH, 'get', '-c', 'x', status=2)
    run(CORRAL_BENCH, 'get', '-s', '127.0.0.1:1', status=1)
    assert 'usage' in run(CORRAL_BENCH, '--help')[0]
    assert 'usage' in run(CORRAL_DUMP, '--help')[0].lower()
    for program in (CORRAL_BENCH, CORRAL_DUMP):
        said = run(program, '--version')[0]
        assert re.search(r' \d+\.\d+\.\d+$', said.strip()), said


def dump():
    with CorralServer('preAllocSize=1024\n') as server:
        conn = zkwire.open_session(server.address)
        conn.ask('create', path='/shown', data=b'some\ndata')
        conn.ask('create', path='/shown/here', flags=1)
        conn.ask('setData', path='/shown', data=b'more')
        # A running server's directory is not torn out of its hands.
        assert server.stop() == 0
        out, _ = run(CORRAL_DUMP, server.data_dir)
        for expected in ('/shown', '/shown/here', '0x%x' % conn.session):
            assert expected in out, (expected, out[-2000:])
        assert conn.password.hex() not in out
        before = sorted(os.listdir(server.data_dir))
        run(CORRAL_DUMP, '--verify', server.data_dir)
        assert sorted(os.listdir(server.data_dir)) == before
        segment = [n for n in before if n.startswith('log.')][0]
        with open(os.path.join(server.data_dir, segment), 'r+b') as f:
            f.seek(100)
            f.write(b'X')
        out, err = run(CORRAL_DUMP, '--verify', server.data_dir, status=1)
        assert segment in out + err and 'offset' in out + err, out + err
    run(CORRAL_DUMP, '--verify', '/nowhere', status=2)
    for word in ('--only=lgo', '--path=app'):
        err = run(CORRAL_DUMP, '--only', 'state', word, '/nowhere',
                  status=2)[1]
        assert word.partition('=')[2] in err, err
    assert 'is not a Corral data directory' in run(
        CORRAL_DUMP, '--verify', '/usr', status=2)[1]


def released_data():
    """A server of each release was killed over these data: 400 nodes were made,
    after a restart each third was set and each seventh deleted. Those of 0.2.0
    are of more kinds, and fill two files of its checkpoint. Those of 0.3.0 and
    later have a history with a redacted value, a subtree ACL and a quota."""
    for release in '0.1.0', '0.2.0', '0.3.0', '0.4.0', '0.5.0', '0.6.0':
        archive = os.path.join(SOURCE,
                               'tests/released', release, 'data.tar.xz')
        # The history must not expire as the archive gets older.
        with CorralServer('historyDays=0', start=False) as server:
            with tarfile.open(archive) as data:
                data.extractall(server.directory)
            serves_released_data(server, release)


def has_history_and_subtree_acl(server):
    corral = CORRAL, '-s', server.hosts
    shop = *corral, '--auth', 'digest:shop:secret'
    operator = *corral, '--auth-file', server.operator_file

    def lines(caller, *words):
        return [json.loads(line) for line in
                run(*caller, '--json', *words)[0].splitlines()]

    run(*corral, 'get', '/shop/price', status=6)
    run(*corral, 'log', '/shop/price', status=6)
    assert run(*shop, 'get', '/shop/price')[0] == '3'
    assert len(lines(operator, 'subtree-acl', 'list')) == 2
    assert lines(shop, 'quota', 'list', '/shop')[0]['hard_count'] == 10
    changes = lines(operator, 'log', '-p', '/shop/price')
    assert [(change['data'], change['users']) for change in changes] == \
        [(data, 'digest:shop') for data in '321'], changes
    assert run(*shop, 'get', '--at', changes[2]['zxid'],
               '/shop/price')[0] == '1'
    token = lines(shop, 'log', '-p', '/shop/token')
    assert token[1]['data_missing'] == 'forgotten', token
    assert 'leaked' not in json.dumps(token), token
    assert [change['type'] for change in lines(corral, 'log', '/n7')] == \
        ['deleted', 'created']


def serves_released_data(server, release):
    expected = {b'n%d' % i: b's%d' % i if i % 3 == 0 else b'd%d' % i * 20
                for i in range(400) if i % 7}
    expected[b'n2'] = b'last'
    if release == '0.2.0':
        expected[b'kinds'] = b'kept'
        expected[b'kinds/large0'] = b'5' * 800000
        expected[b'kinds/large2'] = b'2' * 700000
        expected[b'kinds/s-0000000003'] = b''
        expected[b'zookeeper/quota/kinds/zookeeper_limits'] = \
            b'count=10,bytes=-1'
    run(CORRAL_DUMP, '--verify', server.data_dir)
    for _ in range(2):
        server.start()
        conn = zkwire.open_session(server.address)
        reply = conn.ask('getChildren', path='/')
        names = set(reply.body['names'])
        if release not in ('0.1.0', '0.2.0'):
            names.remove(b'shop')
            has_history_and_subtree_acl(server)
        assert names == {name for name in expected if b'/' not in name} | \
            {b'e', b'zookeeper'}, names
        for name, data in expected.items():
            reply = conn.ask('getData', path='/' + name.decode())
            assert reply.body['data'] == data, (name, reply)
        if release == '0.2.0':
            reply = conn.ask('getData', path='/kinds/secret')
            assert reply.err == zkwire.NO_AUTH, reply
        assert server.stop() == 0
    run(CORRAL_DUMP, '--verify', server.data_dir)


TESTS = (every_workload, several_servers, gap, gap_finds, wrong_arguments,
         dump, released_data)


if __name__ == '__main__':
    named_tests.main(globals())
