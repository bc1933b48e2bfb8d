#!/usr/bin/env python3
"""What strangers may do to the quorum and election ports of an ensemble that
serves: garbage, HTTP, half-open connections, hellos that are refused, 10,000
connections at once. The ensemble does not notice: the same leader in the same
epoch, the links stay up, writes continue, and memory and the log stay small.

    test_peer_ports.py [NAME...]

A server may use at most 200 ms of CPU time between two writes.
A delayed writer can also exceed that limit, so each attack has three attempts
to meet it. All other checks must pass in every attempt."""

import contextlib
import functools
import os
import random
import re
import resource
import select
import signal
import socket
import struct
import sys
import time

from harness import named_tests, zkwire
from harness.checks import wait_for
from harness.crc import crc32c
from harness.ensemble import Ensemble
from harness.programs import SMALL_QUARANTINE

GAP_CPU_S_MAX = 0.2
GAP_S_MAX = 5
TRIES = 3
MB = 1 << 20
RSS_GROWTH_MAX = 64 * MB
LINES_FREE = 3 * 40  # of one server: 40 of each reason are always written
LINES_PER_S_MAX = 15
VERSIONS = (8, 8)  # The oldest and newest peer protocol versions to offer.


# ---- the writer, a process to itself

def write_on(server, path):
    """Sets a znode repeatedly. After each reply, appends the time and the CPU
    time of the server to a file."""
    conn = zkwire.open_session(server.address)
    conn.ask('create', path='/w', data=b'', flags=0)
    with open(path, 'wb', buffering=0) as out:
        for xid in range(2, 1 << 30):
            reply, _ = conn.call(xid, 'setData', path='/w', data=b'%d' % xid,
                                 version=-1)
            assert reply is not None and reply.err == 0, reply
            out.write(struct.pack('dd', time.monotonic(), server.cpu_s()))
            time.sleep(0.005)


class Writer:
    """Writes through one server until it is stopped."""

    def __init__(self, server, directory):
        self.path = os.path.join(directory, 'answers-%d' % server.id)
        open(self.path, 'wb').close()
        self.pid = os.fork()
        if self.pid == 0:
            status = 1
            try:
                write_on(server, self.path)
            except Exception as e:  # the parent sees that answers end
                print('the writer of %r: %r' % (server, e), file=sys.stderr)
            finally:
                os._exit(status)

    def answers(self):
        with open(self.path, 'rb') as f:
            data = f.read()
        return list(struct.iter_unpack('dd', data[:len(data) // 16 * 16]))

    def longest_gaps(self, since):
        """Waits for another reply. Returns the longest elapsed time and the
        longest CPU time between two replies since the given time."""
        now = time.monotonic()
        wait_for(lambda: self.answers()[-1][0] > now, 'another write')
        rows = self.answers()
        pairs = [(a, b) for a, b in zip(rows, rows[1:]) if b[0] > since]
        return [max(b[i] - a[i] for a, b in pairs) for i in (0, 1)]

    def stop(self):
        os.kill(self.pid, signal.SIGKILL)
        os.waitpid(self.pid, 0)


# ---- hellos by hand

def varint(n):
    out = b''
    while n > 127:
        out += bytes([n & 127 | 128])
        n >>= 7
    return out + bytes([n])


def hello(link, sender, receiver, versions=VERSIONS, cluster=None):
    body = b'CRLp'
    for number, value in ((1, versions[0]), (2, versions[1]), (3, link),
                          (4, sender), (5, receiver)):
        body += bytes([number << 3]) + varint(value)
    if cluster is not None:
        body += b'\x32\x10' + cluster
    return struct.pack('>II', len(body) + 4, crc32c(body)) + body


# ---- attacks: each is given all ports as (server, link, address)

def all_ports(e):
    return [(s, link, (s.host, port)) for s in e.servers
            for link, port in ((1, s.election_port), (2, s.quorum_port))]


def say(address, data, wait=True):
    """What is answered before the end of the stream; None: it goes on."""
    with socket.create_connection(address, 20) as s:
        try:
            s.sendall(data)
        except (ConnectionResetError, BrokenPipeError):
            return b''
        answer = b''
        s.settimeout(20)
        while wait:
            try:
                part = s.recv(65536)
            except ConnectionResetError:
                break
            except socket.timeout:
                return None
            if not part:
                break
            answer += part
        return answer


def garbage(e):
    dice = random.Random(4)
    for _ in range(100):
        for _, _, address in all_ports(e):
            data = dice.randbytes(dice.choice((4, 8, 100, 5000)))
            assert say(address, b'\x7f' + data) == b'', 'it was answered'
    return '600 connections'


def http(e):
    for _ in range(30):
        for _, _, address in all_ports(e):
            answer = say(address, b'GET / HTTP/1.1\r\nHost: x\r\n\r\n')
            assert answer == b'', answer
    return '180 requests'


def clients_at_the_wrong_port(e):
    for _, _, address in all_ports(e):
        assert say(address, zkwire.connect()) == b''
        assert say(address, b'ruok') == b''


def long_frames(e):
    """A length that claims 2 GB, and 8 MB behind it."""
    for _, _, address in all_ports(e):
        assert say(address, b'\x7f\xff\xff\xff' + bytes(8 * MB)) == b''


def damaged_hellos(e):
    dice = random.Random(5)
    for server, link, address in all_ports(e):
        whole = bytearray(hello(link, 99, server.id))
        for _ in range(50):
            bytes_ = bytearray(whole)
            bytes_[dice.randrange(4, len(bytes_))] ^= 1 << dice.randrange(8)
            assert say(address, bytes(bytes_)) == b''


def refused_hellos(e):
    """Each is told why."""
    foreign = b'\xee' * 16
    for server, link, address in all_ports(e):
        others = [s.id for s in e.servers if s is not server]
        # Who may dial this port: on the election port only a higher id.
        dialler = max(others + [server.id]) if link == 1 else others[0]
        for why, data in (
                (b'not a member', hello(link, 99, server.id)),
                (b'the same server ID', hello(link, server.id, server.id)),
                (b'a different server', hello(link, others[0], 98)),
                (b'no common', hello(link, others[0], server.id, (77, 78))),
                (b'wrong port', hello(3 - link, others[0], server.id))):
            answer = say(address, data)
            assert why in answer, (why, answer)
        if dialler != server.id:
            answer = say(address, hello(link, dialler, server.id, VERSIONS,
                                        foreign))
            assert b'different ensembles' in answer, answer


def impostors(e):
    """Hellos without a fault, of members that have these very links."""
    leader = e.leader()
    victims = [(2, f, leader, leader.quorum_port) for f in e.followers()]
    victims += [(1, a, b, b.election_port) for a in e.servers
                for b in e.servers if a.id > b.id]
    refused = 0
    began = time.monotonic()
    while time.monotonic() < began + 5 or refused <= 10:
        assert time.monotonic() < began + 60, refused
        socks = []
        for link, member, server, port in victims:
            s = socket.create_connection((server.host, port), 20)
            s.sendall(hello(link, member.id, server.id))
            socks.append(s)
        for s in socks:
            s.settimeout(20)
            try:
                refused += b'already connected' in s.recv(65536)
            except ConnectionResetError:
                pass
            s.close()
    return '%d refused' % refused


def callers(e):
    """Links that nobody has or wants: to a follower from the other one."""
    one, other = e.followers()
    count = 0
    began = time.monotonic()
    while time.monotonic() < began + 3:
        with socket.create_connection((one.host, one.quorum_port), 20) as s:
            s.sendall(hello(2, other.id, one.id))
            assert s.recv(65536)
        count += 1
    return '%d links' % count


def half_open(e):
    """Connections that say nothing, or half a hello, are closed in time."""
    socks = []
    for server, link, address in all_ports(e):
        for i in range(60):
            s = socket.create_connection(address, 20)
            s.sendall(hello(link, 99, server.id)[:i % 12])
            socks.append(s)
    began = time.monotonic()
    poll = select.poll()
    for s in socks:
        poll.register(s, select.POLLIN)
    left = len(socks)
    while left:
        for fd, _ in poll.poll(20000):
            poll.unregister(fd)
            left -= 1
        assert time.monotonic() < began + 20, left
    took = time.monotonic() - began
    for s in socks:
        s.close()
    return '%d closed within %.1f s' % (len(socks), took)


def resets(e):
    for _ in range(100):
        for server, link, address in all_ports(e):
            s = socket.create_connection(address, 20)
            s.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER,
                         struct.pack('ii', 1, 0))
            s.sendall(hello(link, 99, server.id))
            s.close()


def ten_thousand(e):
    """At once, on the ports of the leader; none says anything."""
    leader = e.leader()
    hard = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
    resource.setrlimit(resource.RLIMIT_NOFILE, (hard, hard))
    count = min(10000, hard - 200)
    socks = []
    refused = 0
    for i in range(count):
        s = socket.socket()
        s.setblocking(False)
        try:
            s.connect((leader.host, (leader.election_port,
                                     leader.quorum_port)[i % 2]))
        except BlockingIOError:
            pass
        except OSError:
            refused += 1
        socks.append(s)
        if i % 100 == 0:
            time.sleep(0.001)  # the writers are to get a turn on few cores
    # The server keeps a bounded number, and goes on to take in who belongs.
    def kept():
        return len(os.listdir('/proc/%d/fd' % leader.pid))
    most = kept()
    end = time.monotonic() + 3
    while time.monotonic() < end:
        most = max(most, kept())
        select.select([], [], [], 0.05)
    assert most < 600, most
    # A member that comes now is let in.
    follower = e.followers()[0]
    follower.kill()
    follower.start()
    follower.wait_serving()
    for s in socks:
        s.close()
    return '%d connections, %d not taken; at most %d descriptors' % (
        count, refused, most)


ATTACKS = (garbage, http, clients_at_the_wrong_port, long_frames,
           damaged_hellos, refused_hellos, impostors, callers, half_open,
           resets, ten_thousand)


# ---- what must hold

def lines(server):
    return server.log_text().count('\n')


def links_lost(server):
    """A learner's link is counted at its other end, as one to the leader:
    strangers may have had some of the former."""
    return len(re.findall('event=peer_(down|left) link=(election|leader)',
                          server.log_text()))


class Before:
    """How everything is; holds() compares."""

    def __init__(self, e, restarts):
        self.e = e
        self.leader = e.leader()
        self.epoch = self.epoch_now()
        self.began = time.monotonic()
        # A server that the attack itself restarts costs links and lines.
        self.servers = [] if restarts else e.servers
        self.rss = {s.id: s.rss_bytes() for s in self.servers}
        self.lines = {s.id: lines(s) for s in self.servers}
        self.lost = {s.id: links_lost(s) for s in self.servers}

    def epoch_now(self):
        return self.e.leader().info()['Zxid'][:-8]

    def holds(self):
        took = time.monotonic() - self.began
        assert self.e.leader() is self.leader, 'another leader'
        assert self.epoch_now() == self.epoch, 'another epoch'
        for s in self.e.servers:
            assert s.alive(), '%r ended' % s
        for s in self.servers:
            assert links_lost(s) == self.lost[s.id], '%r lost a link' % s
            grown = s.rss_bytes() - self.rss[s.id]
            assert grown < RSS_GROWTH_MAX, '%r: %d bytes more' % (s, grown)
            more = lines(s) - self.lines[s.id]
            assert more <= LINES_FREE + LINES_PER_S_MAX * took, \
                '%r: %d lines in %.1f s' % (s, more, took)


def attack(e, name, writers):
    """None, or what the note says; raises what does not hold."""
    for t in range(TRIES):
        before = Before(e, name is ten_thousand)
        note = name(e) or ''
        gaps, cpu_gaps = zip(*(w.longest_gaps(before.began) for w in writers))
        before.holds()
        assert max(gaps) < GAP_S_MAX, gaps
        text = '%.0f ms of CPU time between writes' % (max(cpu_gaps) * 1000)
        if max(cpu_gaps) <= GAP_CPU_S_MAX:
            return '%s; %s' % (note, text)
        print('%s, attempt %d: %s' % (name.__name__, t + 1, text), flush=True)
    raise AssertionError(text)


@named_tests.shared
def under_load():
    """The ensemble of all cases, and two clients that write to it."""
    with Ensemble(config='leaderTimeoutMs=2000') as e, \
            contextlib.ExitStack() as stack:
        for server in e.servers:
            server.env.update(SMALL_QUARANTINE)
        e.start()
        e.wait_serving()
        writers = []
        for server in (e.leader(), e.followers()[1]):
            writers.append(Writer(server, e.directory))
            stack.callback(writers[-1].stop)
        for w in writers:
            wait_for(lambda w=w: len(w.answers()) > 20, 'the first writes')
        yield e, writers


def case_of(function):
    @functools.wraps(function)
    def case():
        e, writers = under_load()
        return attack(e, function, writers)

    return case


TESTS = [case_of(function) for function in ATTACKS]


if __name__ == '__main__':
    named_tests.main(globals())
