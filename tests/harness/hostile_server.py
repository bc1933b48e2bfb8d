"""A server that cannot be trusted. It speaks ZooKeeper's protocol well enough to
keep a client busy, and then does one of its tricks, chosen by a seeded random
number per connection."""

import random
import socket
import struct
import threading
import time

NOTIFICATION, PING, AUTH, SET_WATCHES = -1, -2, -4, -8
STAT = b'\0' * 68
EMPTY = struct.pack('>i', 0)
MULTI_END = struct.pack('>ibi', -1, 1, -1)
PASSWORD = b'p' * 16
JOIN_S = 60


def text(value):
    return struct.pack('>i', len(value)) + value


PATH = text(b'/n')
NAMES = struct.pack('>i', 2) + text(b'a') + text(b'b')
ACL = struct.pack('>ii', 1, 31) + text(b'world') + text(b'anyone')
BODIES = {1: PATH, 15: PATH + STAT, 19: PATH + STAT, 21: PATH + STAT, 3: STAT,
          4: text(b'data') + STAT, 5: STAT, 6: ACL + STAT, 7: STAT, 8: NAMES,
          9: PATH, 12: NAMES + STAT,
          14: struct.pack('>ibi', 5, 0, 0) + STAT + MULTI_END,
          16: text(b'') + STAT, 22: MULTI_END, 103: NAMES,
          104: struct.pack('>i', 7), 106: EMPTY,
          107: struct.pack('>i', 1) + text(b'ip') + text(b'127.0.0.1')}


def frame(body):
    return struct.pack('>i', len(body)) + body


def reply(xid, body=b'', err=0, zxid=9):
    return frame(struct.pack('>iqi', xid, zxid, err) + body)


def event(path, kind=3):
    return reply(NOTIFICATION, struct.pack('>ii', kind, 3) + text(path))


def welcome(timeout=1500, session=77, password=PASSWORD, tail=b'\0'):
    return frame(struct.pack('>iiq', 0, timeout, session) + text(password) +
                 tail)


class Gone(Exception):
    """The client has left."""


class Peer:
    """One connection, at first well behaved."""

    def __init__(self, sock, rng):
        self.sock = sock
        self.rng = rng
        self.sock.settimeout(5)

    def take(self, count):
        data = b''
        while len(data) < count:
            got = self.sock.recv(count - len(data))
            if not got:
                raise Gone()
            data += got
        return data

    def request(self):
        """xid and operation of the next."""
        size = struct.unpack('>i', self.take(4))[0]
        body = self.take(size)
        return struct.unpack('>ii', body[:8])

    def answer(self):
        """The bytes that a good server would send to the next request."""
        xid, op = self.request()
        if xid == PING or op in (2, 11, 13, 17, 18, 100, 101, 105, -11):
            return reply(xid)
        if self.rng.random() < 0.2:
            return reply(xid, err=-101)
        return reply(xid, BODIES.get(op, b''))

    def greet(self):
        size = struct.unpack('>i', self.take(4))[0]
        self.take(size)

    def behave(self, requests):
        for _ in range(requests):
            self.sock.sendall(self.answer())
            if self.rng.random() < 0.1:
                self.sock.sendall(event(b'/n%d' % self.rng.randrange(100),
                                        self.rng.randrange(1, 5)))

    def linger(self, seconds):
        """Reads, and says nothing, until the client leaves."""
        until = time.monotonic() + seconds
        while time.monotonic() < until:
            self.take(1)

    def noise(self, most):
        return self.rng.randbytes(self.rng.randrange(1, most))


def trick(function):
    TRICKS.append(function)
    return function


TRICKS = []      # behind a good handshake
GREETINGS = []   # instead of one


def greeting(function):
    GREETINGS.append(function)
    return function


@greeting
def noise_at_once(peer):
    peer.sock.sendall(peer.noise(2000))


@greeting
def half_a_welcome(peer):
    peer.greet()
    data = welcome()
    peer.sock.sendall(data[:peer.rng.randrange(len(data))])


@greeting
def silence_at_once(peer):
    peer.linger(3)


@greeting
def a_session_that_is_over(peer):
    peer.greet()
    peer.sock.sendall(welcome(timeout=0, session=0, password=b'\0' * 16))


@greeting
def odd_welcomes(peer):
    peer.greet()
    peer.sock.sendall(welcome(
        timeout=peer.rng.choice((-1, 1, 2 ** 31 - 1)),
        session=peer.rng.choice((0, -1, 2 ** 63 - 1)),
        password=peer.rng.choice((b'', b'p' * 15, b'p' * 16, b'p' * 17)),
        tail=peer.rng.choice((b'', b'\0', b'\1', b'\2', b'\0' * 100))))
    peer.linger(1)


@greeting
def a_length_that_is_a_lie(peer):
    peer.greet()
    peer.sock.sendall(struct.pack('>i', peer.rng.choice(
        (-1, -2 ** 31, 2 ** 31 - 1, 4 << 20))))
    peer.linger(1)


@trick
def noise_between(peer):
    peer.sock.sendall(peer.noise(5000))


@trick
def truncated(peer):
    data = peer.answer()
    peer.sock.sendall(data[:peer.rng.randrange(len(data))])


@trick
def damaged(peer):
    for _ in range(20):
        data = bytearray(peer.answer())
        for _ in range(peer.rng.randrange(1, 4)):
            data[peer.rng.randrange(4, len(data))] = peer.rng.randrange(256)
        peer.sock.sendall(data)


@trick
def garbage_bodies(peer):
    for _ in range(20):
        xid, _ = peer.request()
        peer.sock.sendall(reply(xid, peer.noise(200)))


@trick
def wrong_xids(peer):
    peer.request()
    peer.sock.sendall(reply(peer.rng.choice((0, -3, -100, 2 ** 31 - 1,
                                             -2 ** 31, 12345))))
    peer.linger(1)


@trick
def reordered(peer):
    answers = [peer.answer() for _ in range(6)]
    peer.rng.shuffle(answers)
    peer.sock.sendall(b''.join(answers))
    peer.linger(1)


@trick
def twice(peer):
    data = peer.answer()
    peer.sock.sendall(data + data)
    peer.linger(1)


@trick
def a_long_frame_that_never_comes(peer):
    peer.request()
    peer.sock.sendall(struct.pack('>i', (4 << 20) - 1) + b'\0' * 100)
    peer.linger(2)


@trick
def a_long_frame_that_comes(peer):
    xid, _ = peer.request()
    peer.sock.sendall(reply(xid, b'\0' * ((4 << 20) - 100)))
    peer.behave(20)


@trick
def over_the_limit(peer):
    peer.request()
    peer.sock.sendall(struct.pack('>i', (4 << 20) + 1) + b'\0' * 100000)
    peer.linger(1)


@trick
def huge_counts(peer):
    for _ in range(30):
        xid, _ = peer.request()
        peer.sock.sendall(reply(xid, struct.pack('>i', peer.rng.choice(
            (2 ** 31 - 1, -1, -2, 1 << 20))) + b'\0' * 50))


@trick
def nothing_but_parts(peer):
    for _ in range(30):
        xid, op = peer.request()
        if op == 14:
            part = struct.pack('>ibi', 2, 0, -1)
            peer.sock.sendall(reply(xid, part * ((4 << 20) // 9 - 10) +
                                    MULTI_END))
            return
        peer.sock.sendall(reply(xid, BODIES.get(op, b'')))


@trick
def nothing_but_names(peer):
    for _ in range(30):
        xid, op = peer.request()
        if op == 12:
            count = (4 << 20) // 4 - 100
            peer.sock.sendall(reply(xid, struct.pack('>i', count) +
                                    b'\0' * (4 * count) + STAT))
            return
        peer.sock.sendall(reply(xid, BODIES.get(op, b'')))


@trick
def a_storm_of_events(peer):
    for _ in range(2000):
        path = peer.rng.choice((b'/n1', b'/', b'', b'//', b'/' * 5000,
                                peer.noise(50), b'/n1/' + b'x/' * 200))
        peer.sock.sendall(event(path, peer.rng.randrange(-2, 9)))
    peer.behave(20)


@trick
def events_that_do_not_parse(peer):
    peer.sock.sendall(reply(NOTIFICATION, peer.noise(20)))
    peer.linger(1)


@trick
def credentials_refused(peer):
    for _ in range(200):
        xid, op = peer.request()
        peer.sock.sendall(reply(xid, BODIES.get(op, b''),
                                -115 if op == 100 else 0))


@trick
def credentials_answered_unasked(peer):
    peer.sock.sendall(reply(AUTH))
    peer.linger(1)


@trick
def pongs_and_watches_unasked(peer):
    peer.sock.sendall(reply(PING) * 100 + reply(SET_WATCHES, err=-6) * 100)
    peer.behave(50)


@trick
def slow(peer):
    for byte in peer.answer() + peer.answer():
        peer.sock.sendall(bytes([byte]))
        time.sleep(0.01)  # slowness is the trick
    peer.behave(5)


@trick
def silence(peer):
    peer.linger(3)


@trick
def deafness(peer):
    """Reads nothing any more, and says nothing."""
    until = time.monotonic() + 2
    while time.monotonic() < until:
        time.sleep(0.05)  # there is no event to wait for: that is the trick


@trick
def reset(peer):
    peer.sock.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER,
                         struct.pack('ii', 1, 0))


class HostileServer:
    def __init__(self, seed):
        self.seed = seed
        self.listener = socket.create_server(('127.0.0.1', 0), backlog=64)
        self.port = self.listener.getsockname()[1]
        self.stopping = False
        self.threads = []
        self.played = {}
        self.connections = 0
        self.accepting = threading.Thread(target=self.accept,
                                          daemon=True)
        self.accepting.start()

    def accept(self):
        while True:
            try:
                sock, _ = self.listener.accept()
            except OSError:
                return
            if self.stopping:
                sock.close()
                return
            self.connections += 1
            thread = threading.Thread(target=self.serve,
                                      args=(sock, self.connections),
                                      daemon=True)
            thread.start()
            self.threads = [t for t in self.threads if t.is_alive()]
            self.threads.append(thread)

    def serve(self, sock, number):
        rng = random.Random('%s-%s' % (self.seed, number))
        peer = Peer(sock, rng)
        if rng.random() < 0.2:
            play = rng.choice(GREETINGS)
        else:
            play = rng.choice(TRICKS)
        self.played[play.__name__] = self.played.get(play.__name__, 0) + 1
        try:
            if play in TRICKS:
                peer.greet()
                sock.sendall(welcome())
                peer.behave(rng.choice((0, 1, 20, 200)))
            play(peer)
        except (OSError, Gone, struct.error):
            pass  # it has left, as it may
        finally:
            sock.close()

    def stop(self):
        self.stopping = True
        try:
            socket.create_connection(('127.0.0.1', self.port), 1).close()
        except OSError:
            pass
        self.accepting.join(JOIN_S)
        assert not self.accepting.is_alive(), 'it goes on accepting'
        self.listener.shutdown(socket.SHUT_RDWR)  # ends accept()
        self.listener.close()
        for thread in self.threads:
            thread.join(JOIN_S)
            assert not thread.is_alive(), 'a trick does not end'
