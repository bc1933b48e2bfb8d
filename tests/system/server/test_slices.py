#!/usr/bin/env python3
"""Long work goes in slices: no step of the loop takes over 20 ms of CPU, and a
client beside it is answered all the while. corrald itself warns of each slow
step (event=slow_step); this test makes the work that would be slow and wants no
such line, but for those that a shared machine explains (slow_steps()). The one
absolute time that a test of ours asserts."""

import os
import threading
import time

from harness import named_tests, zkwire
from harness.checks import wait_for
from harness.corral_server import CorralServer

SHORT = bool(os.environ.get('ASAN_OPTIONS'))
NAMES = 100000 if SHORT else 1000000
EPHEMERALS = 10000 if SHORT else 100000
PATHS = 10000 if SHORT else 100000
WATCHES = 100000 if SHORT else 1000000
DEPTH = 1000 if SHORT else 6000


class Beside(threading.Thread):
    """Pings on a session of its own; the worst wait is kept."""

    def __init__(self, server):
        super().__init__(daemon=True)
        self.conn = zkwire.open_session(server.address, timeout=40000)
        self.conn.ops[-2] = 'ping'
        self.stop = False
        self.worst = 0
        self.count = 0

    def run(self):
        while not self.stop:
            began = time.monotonic()
            self.conn.send(zkwire.request(-2, 'ping'))
            if self.conn.read_reply() is None:
                return
            self.worst = max(self.worst, time.monotonic() - began)
            self.count += 1


def session(server):
    return zkwire.open_session(server.address, timeout_s=120, timeout=40000)


def pipelined(conn, requests, depth=200):
    """All of (op, fields), in order; the number that failed."""
    sent = done = failed = 0
    while done < len(requests):
        out = b''
        while sent < len(requests) and sent - done < depth:
            op, fields = requests[sent]
            conn.ops[conn.next_xid()] = op
            out += zkwire.request(conn.xid, op, **fields)
            sent += 1
        if out:
            conn.send(out)
        reply = conn.read_reply(120)
        if reply.xid == -1:
            continue
        done += 1
        failed += reply.err != 0
    return failed


def multis(paths, op, size=500, **fields):
    return [('multi', {'ops': [(op, dict(fields, path=p))
                               for p in paths[i:i + size]]})
            for i in range(0, len(paths), size)]


def million_names(server):
    conn = session(server)
    paths = ['/w/%d' % i for i in range(NAMES)]
    assert pipelined(conn, [('create', {'path': '/w'})]) == 0
    assert pipelined(conn, multis(paths, 'create'), 8) == 0
    reply = conn.ask('getChildren', path='/w')
    assert len(reply.body['names']) == NAMES
    reply = conn.ask('getAllChildrenNumber', path='/w')
    assert reply.body['value'] == NAMES
    # A restart loads them in slices too.
    conn.close()
    assert server.stop() == 0
    server.start()
    conn = session(server)
    reply = conn.ask('getChildren2', path='/w')
    assert len(reply.body['names']) == NAMES
    conn.close()


def many_ephemerals(server):
    conn = session(server)
    paths = ['/e/%d' % i for i in range(EPHEMERALS)]
    assert pipelined(conn, [('create', {'path': '/e'})]) == 0
    assert pipelined(conn, multis(paths, 'create', flags=1), 8) == 0
    reply = conn.ask('getEphemerals', path='/')
    assert len(reply.body['names']) == EPHEMERALS
    conn.ask('closeSession')
    conn = session(server)
    reply = conn.ask('getChildren2', path='/e')
    assert reply.body['names'] == [], len(reply.body['names'])
    conn.close()


def many_set_watches(server):
    conn = session(server)
    for i in range(0, PATHS, 20000):
        paths = ['/sw/%d' % j for j in range(i, i + 20000)]
        conn.ops[-8] = 'setWatches2'
        conn.send(zkwire.request(-8, 'setWatches2', zxid=1, exist=paths))
        assert conn.read_reply(120).err == 0
    one = ['/sx/' + 'y' * 3 + '%d' % j for j in range(PATHS)]
    data = zkwire.request(-8, 'setWatches', zxid=1, data=one[:PATHS // 2])
    if len(data) < 0xfffff:
        conn.send(data)
        while True:
            reply = conn.read_reply(120)
            if reply.xid == -8:
                break
            assert reply.body['type'] == 2  # not there: deleted
    conn.close()


def million_watches(server):
    conn = session(server)
    for i in range(0, WATCHES, 15000):
        paths = ['/mw/%d' % j for j in range(i, min(i + 15000, WATCHES))]
        conn.ops[-8] = 'setWatches2'
        conn.send(zkwire.request(-8, 'setWatches2', zxid=1, persistent=paths))
        assert conn.read_reply(120).err == 0
    for word in ('wchs', 'wchp', 'wchc', 'dump', 'cons', 'mntr'):
        text = server.word(word, 120)
        if word in ('wchp', 'wchc'):
            assert text.count('/mw/') == WATCHES, text.count('/mw/')
    # And they go in slices when the connection does.
    conn.close()
    wait_for(lambda: 'Total watches:0' in server.word('wchs'),
             'the watches to go', 60)


def deep_paths(server):
    """Every change below a recursive watch looks at all the paths above."""
    conn = session(server)
    assert pipelined(conn, [('create', {'path': '/d' * (i + 1)})
                            for i in range(DEPTH)]) == 0
    conn.must('addWatch', path='/d', mode=1)
    deep = ('setData', {'path': '/d' * DEPTH, 'data': b'x'})
    reply, events = conn.call(2, 'multi', ops=[deep] * 80)
    assert reply.err == 0 and len(events) == 80
    # And every account of a quota stands somewhere above.
    for end in ('', '/zookeeper_limits'):
        conn.must('create', path='/zookeeper/quota/d' + end,
                  data=b'count=9999999,bytes=-1')
    conn.must('multi', ops=[deep] * 80)
    for end in ('/zookeeper_limits', ''):
        conn.must('delete', path='/zookeeper/quota/d' + end)
    conn.close()


def full_multis(server):
    """Large multis succeed, and a multiRead has a limit of its own."""
    conn = session(server)
    assert pipelined(conn, [('create', {'path': '/m'})]) == 0
    paths = ['/m/%d' % i for i in range(10000)]
    for op, fields in (('create', {}), ('setData', {'data': b'x'}),
                       ('check', {}), ('delete', {})):
        assert pipelined(conn, multis(paths, op, 10000, **fields)) == 0, op
    reply = conn.ask('multi', ops=[('check', {'path': '/m'})] * 10001)
    assert reply.err == 0 and len(reply.body['results']) == 10001
    reply = conn.ask('multiRead', ops=[('getData', {'path': '/m'})] * 65537)
    assert reply.err == zkwire.MARSHALLING_ERROR, reply[:3]
    reply = conn.ask('multiRead', ops=[('getData', {'path': '/m'})] * 65536)
    assert reply.err == 0 and len(reply.body['results']) == 65536
    conn.close()


TESTS = (full_multis, deep_paths, many_ephemerals, many_set_watches,
         million_watches, million_names)


@named_tests.shared
def shared_server():
    with CorralServer('tickTime=2000\n4lw.commands.whitelist=*\n'
                      'maxClientCnxns=0\n', deadline_s=60) as server:
        yield server
        assert server.stop() == 0


def case_fixture():
    server = shared_server()
    beside = Beside(server)
    beside.start()
    try:
        yield server
    finally:
        beside.stop = True
        beside.join(60)
    slow = [] if SHORT else server.slow_steps()
    assert not slow, '%d slow steps: %s' % (len(slow), slow[:5])
    print('        worst ping %.0f ms of %d' % (beside.worst * 1000,
                                                beside.count))


if __name__ == '__main__':
    named_tests.main(globals())
