"""ZooKeeper's client protocol at byte level, for tests: builds request frames
(valid or broken), takes replies apart into named tuples. Knows nothing of a
server. Python's standard library only."""

import collections
import socket
import struct
import time

OPS = {
    'create': 1, 'delete': 2, 'exists': 3, 'getData': 4, 'setData': 5,
    'getACL': 6, 'setACL': 7, 'getChildren': 8, 'sync': 9, 'ping': 11,
    'getChildren2': 12, 'check': 13, 'multi': 14, 'create2': 15,
    'reconfig': 16, 'checkWatches': 17, 'removeWatches': 18,
    'createContainer': 19, 'deleteContainer': 20, 'createTTL': 21,
    'multiRead': 22, 'auth': 100, 'setWatches': 101, 'sasl': 102,
    'getEphemerals': 103, 'getAllChildrenNumber': 104, 'setWatches2': 105,
    'addWatch': 106, 'whoAmI': 107,
    'members': 1004, 'sessions': 1005, 'endSession': 1006,
    'load': 1007, 'find': 1008, 'history': 1009, 'checkStat': 1010,
    'restoreZnode': 1012, 'getZnode': 1013, 'replay': 1014,
    'closeSession': -11, 'createSession': -10,
    'filteredList': 500, 'checkNotExists': 501, 'createIfNotExists': 502,
    'removeRecursive': 503, 'checkFullStat': 504, 'tryRemove': 505,
    'listWithData': 506,
}
NAMES = {number: name for name, number in OPS.items()}

# The error codes of replies.
SYSTEM_ERROR = -1
RUNTIME_INCONSISTENCY = -2
CONNECTION_LOSS = -4
MARSHALLING_ERROR = -5
UNIMPLEMENTED = -6
OPERATION_TIMEOUT = -7
BAD_ARGUMENTS = -8
NEW_CONFIG_NO_QUORUM = -13
RECONFIG_IN_PROGRESS = -14
NO_NODE = -101
NO_AUTH = -102
BAD_VERSION = -103
NO_CHILDREN_FOR_EPHEMERALS = -108
NODE_EXISTS = -110
NOT_EMPTY = -111
INVALID_ACL = -114
AUTH_FAILED = -115
SESSION_MOVED = -118
NOT_READ_ONLY = -119
EPHEMERAL_ON_LOCAL_SESSION = -120
NO_WATCHER = -121
SESSION_CLOSED_REQUIRE_AUTH = -124
QUOTA_EXCEEDED = -125

MULTI_END = b'\xff\xff\xff\xff\1\xff\xff\xff\xff'
OPEN_ACL = [(31, 'world', 'anyone')]
MOST = (1 << 63) - 1
STAT_FIELDS = ('czxid', 'mzxid', 'ctime', 'mtime', 'version', 'cversion',
               'aversion', 'ephemeralOwner', 'dataLength', 'numChildren',
               'pzxid')
STAT_FORMAT = '>qqqqiiiqiiq'

# The filters of filteredList and listWithData.
LIST_ALL, LIST_NON_EPHEMERAL, LIST_EPHEMERAL = range(3)

# The actions of a members request. An upgrade changes no member.
MEMBERS_REMOVE, MEMBERS_UPGRADE, MEMBERS_LEAD = 2, 3, 4

# The flags of restoreZnode.
ZNODE_CREATE, ZNODE_SET_ACL, ZNODE_UNFINISHED = 1, 2, 4

# The xid of a notification is -1.
Reply = collections.namedtuple('Reply', 'xid zxid err body')


class Malformed(Exception):
    """A reply that does not parse."""


def i32(value):
    return struct.pack('>i', value)


def i64(value):
    return struct.pack('>q', value if value < 1 << 63 else value - (1 << 64))


def boolean(value):
    return b'\1' if value else b'\0'


def blob(value):
    """A ustring or buffer; None is null."""
    if value is None:
        return i32(-1)
    if isinstance(value, str):
        value = value.encode('utf-8', 'surrogatepass')
    return i32(len(value)) + value


def vector(items, encode):
    if items is None:
        return i32(-1)
    return i32(len(items)) + b''.join(encode(item) for item in items)


def acl_vector(acl):
    return vector(acl, lambda a: i32(a[0]) + blob(a[1]) + blob(a[2]))


def frame(body):
    return i32(len(body)) + body


def connect(timeout=30000, session=0, password=b'\0' * 16, last_zxid=0,
            read_only=False):
    body = (i32(0) + i64(last_zxid) + i32(timeout) + i64(session) +
            blob(password))
    if read_only is not None:
        body += boolean(read_only)
    return frame(body)


def body_of(op, **f):
    """The record behind the request header."""
    path = blob(f.get('path'))
    if op in ('create', 'create2', 'createContainer', 'createTTL',
              'createIfNotExists'):
        body = (path + blob(f.get('data', b'')) +
                acl_vector(f.get('acl', OPEN_ACL)) + i32(f.get('flags', 0)))
        if op == 'createTTL':
            body += i64(f.get('ttl', 0))
        return body
    if op == 'restoreZnode':
        return (body_of('createTTL', **dict(f, flags=f.get('mode', 0))) +
                i64(f.get('sequence', 0)) + i32(f.get('flags', 0)))
    if op in ('delete', 'check', 'checkNotExists', 'tryRemove'):
        return path + i32(f.get('version', -1))
    if op == 'removeRecursive':
        return path + struct.pack('>I', f.get('limit', -1) & 0xffffffff)
    if op == 'checkFullStat':  # Omitted fields of the stat match any value.
        stat = [f.get('stat', {}).get(name, -1) for name in STAT_FIELDS]
        return (path + i32(f.get('version', -1)) +
                struct.pack(STAT_FORMAT, *stat))
    if op in ('filteredList', 'listWithData'):
        body = (path + boolean(f.get('watch', False)) +
                bytes([f.get('filter', LIST_ALL)]))
        if op == 'listWithData':
            body += (boolean(f.get('withStat', True)) +
                     boolean(f.get('withData', True)))
        return body
    if op == 'checkStat':
        return path + i64(f.get('czxid', 0)) + i32(f.get('version', -1)) + \
            i32(f.get('aversion', -1))
    if op in ('exists', 'getData', 'getChildren', 'getChildren2'):
        return path + boolean(f.get('watch', False))
    if op == 'setData':
        return path + blob(f.get('data', b'')) + i32(f.get('version', -1))
    if op in ('getACL', 'sync', 'getAllChildrenNumber', 'getEphemerals',
              'getZnode'):
        return path
    if op == 'setACL':
        return path + acl_vector(f.get('acl', OPEN_ACL)) + \
            i32(f.get('version', -1))
    if op in ('checkWatches', 'removeWatches'):
        return path + i32(f.get('type', 3))
    if op == 'addWatch':
        return path + i32(f.get('mode', 0))
    if op in ('setWatches', 'setWatches2'):
        lists = [f.get(name, []) for name in
                 ('data', 'exist', 'child', 'persistent', 'recursive')]
        if op == 'setWatches':
            lists = lists[:3]
        return i64(f.get('zxid', 0)) + \
            b''.join(vector(paths, blob) for paths in lists)
    if op in ('multi', 'multiRead'):
        return b''.join(
            i32(OPS[name]) + boolean(False) + i32(-1) + body_of(name, **fields)
            for name, fields in f['ops']) + MULTI_END
    if op == 'auth':
        return i32(0) + blob(f['scheme']) + blob(f['auth'])
    if op == 'reconfig':
        return (blob(f.get('joining')) + blob(f.get('leaving')) +
                blob(f.get('members')) + i64(f.get('config', -1)))
    if op == 'members':
        return i32(f['action']) + blob(f.get('servers', '')) + i64(-1)
    if op in ('sessions', 'load'):
        return blob(f.get('query')) + blob(f.get('after'))
    if op == 'find':
        return (path + i64(f.get('walk', 0)) + i32(f.get('depth', -1)) +
                i32(f.get('kinds', 0)) + blob(f.get('name')) +
                blob(f.get('text')) + i64(f.get('owner', 0)) +
                i64(f.get('sizeMin', 0)) + i64(f.get('sizeMax', MOST)) +
                i64(f.get('childrenMin', 0)) +
                b''.join(i64(f.get(name + 'From', -MOST - 1)) + i64(
                    f.get(name + 'To', MOST)) for name in (
                        'created', 'changed')))
    if op == 'history':
        return (i32(f.get('question', 1)) + i32(f.get('options', 0)) + path +
                i32(f.get('depth', 0)) + i64(f.get('zxid', -1)) +
                i64(f.get('time', 0)) + i64(f.get('sinceZxid', 0)) +
                i64(f.get('sinceTime', 0)) + blob(f.get('user')) +
                i32(f.get('limit', 0)) + blob(f.get('cluster')) +
                blob(f.get('next')) +
                (blob(f['subscription']) if 'subscription' in f else b''))
    if op == 'endSession':
        return i64(f['session'])
    if op == 'sasl':
        return blob(f.get('token', b''))
    if op in ('ping', 'closeSession', 'whoAmI'):
        return b''
    raise ValueError(op)


def request(xid, op, **fields):
    return frame(i32(xid) + i32(OPS[op]) + body_of(op, **fields))


class Reader:
    def __init__(self, data):
        self.data = data
        self.at = 0

    def take(self, n):
        if n < 0 or self.at + n > len(self.data):
            raise Malformed('%d bytes wanted, %d left' %
                            (n, len(self.data) - self.at))
        self.at += n
        return self.data[self.at - n:self.at]

    def i32(self):
        return struct.unpack('>i', self.take(4))[0]

    def i64(self):
        return struct.unpack('>q', self.take(8))[0]

    def boolean(self):
        return self.take(1) != b'\0'

    def blob(self):
        n = self.i32()
        return None if n == -1 else self.take(n)

    def vector(self, decode):
        n = self.i32()
        return None if n == -1 else [decode() for _ in range(n)]

    def stat(self):
        values = struct.unpack(STAT_FORMAT, self.take(68))
        return dict(zip(STAT_FIELDS, values))

    def acl(self):
        return (self.i32(), self.blob(), self.blob())

    def end(self):
        if self.at != len(self.data):
            raise Malformed('%d bytes left over' % (len(self.data) - self.at))


def parse_body(op, r):
    if op in ('create', 'createIfNotExists', 'sync'):
        return {'path': r.blob()}
    if op in ('create2', 'createContainer', 'createTTL'):
        return {'path': r.blob(), 'stat': r.stat()}
    if op in ('exists', 'setData', 'setACL'):
        return {'stat': r.stat()}
    if op in ('getData', 'reconfig', 'members'):
        return {'data': r.blob(), 'stat': r.stat()}
    if op == 'getACL':
        return {'acl': r.vector(r.acl), 'stat': r.stat()}
    if op == 'getZnode':
        return {'data': r.blob(), 'acl': r.vector(r.acl), 'stat': r.stat(),
                'owner': r.i64(), 'sequence': r.i64(), 'fenceDepth': r.i32()}
    if op in ('getChildren', 'getEphemerals'):
        return {'names': r.vector(r.blob)}
    if op == 'listWithData':
        return {'names': r.vector(r.blob), 'stat': r.stat(),
                'stats': r.vector(r.stat), 'data': r.vector(r.blob)}
    if op in ('getChildren2', 'filteredList'):
        return {'names': r.vector(r.blob), 'stat': r.stat()}
    if op in ('getAllChildrenNumber', 'addWatch'):
        return {'value': r.i32()}
    if op == 'whoAmI':
        return {'infos': r.vector(lambda: (r.blob(), r.blob()))}
    if op == 'sasl':
        return {'token': r.blob()}
    if op in ('sessions', 'load'):
        return {'lines': r.blob(), 'next': r.blob()}
    if op == 'find':
        return {'walk': r.i64(), 'visited': r.i64(), 'unreadable': r.i64(),
                'nodes': r.vector(lambda: {
                    'path': r.blob(), 'kind': r.i32(), 'stat': r.stat(),
                    'nodes': r.i64(), 'bytes': r.i64()})}
    if op == 'history':
        return {'outcome': r.i32(), 'notes': r.i32(), 'zxid': r.i64(),
                'cluster': r.blob(), 'next': r.blob(), 'reason': r.blob(),
                'chapters': r.vector(lambda: {
                    'first': r.i64(), 'last': r.i64(), 'began': r.i64(),
                    'cause': r.i32(), 'bytes': r.i64()}),
                'entries': r.vector(lambda: {
                    'kind': r.i32(), 'flags': r.i32(), 'zxid': r.i64(),
                    'time': r.i64(), 'path': r.blob(), 'session': r.i64(),
                    'who': r.blob(), 'data': r.blob(), 'acl': r.vector(r.acl),
                    'stat': r.stat(), 'owner': r.i64()}),
                'epochs': r.blob() if r.at < len(r.data) else None,
                'credential_epochs': r.blob() if r.at < len(r.data) else None,
                'grant': r.blob() if r.at < len(r.data) else None}
    if op in ('multi', 'multiRead'):
        return {'results': parse_multi(op, r)}
    return {}


def parse_multi(op, r):
    results = []
    while True:
        kind, done, err = r.i32(), r.boolean(), r.i32()
        if done:
            return results
        if kind == -1:
            results.append((kind, err, {'err': r.i32()}))
        elif err != 0 and op == 'multiRead':
            # In Keeper's encoding, a failed read has its opcode and no body.
            results.append((kind, err, {}))
        elif kind in NAMES:
            results.append((kind, err, parse_body(NAMES[kind], r)))
        else:
            raise Malformed('result of kind %d' % kind)


def parse_reply(data, op_of_xid):
    """A Reply; op_of_xid gives the op's name for an xid."""
    r = Reader(data)
    xid, zxid, err = r.i32(), r.i64(), r.i32()
    if xid == -1:
        body = {'type': r.i32(), 'state': r.i32(), 'path': r.blob()}
    elif err != 0:
        body = {}
        # Apache puts the end marker of a multi behind some of its -5.
        if r.data[r.at:] == MULTI_END and \
                op_of_xid(xid) in ('multi', 'multiRead'):
            r.take(len(MULTI_END))
        # Corral repeats the error of a rejected multi as its first result.
        rejected = struct.pack('>i?ii', -1, False, err, err) + MULTI_END
        if r.data[r.at:] == rejected and op_of_xid(xid) == 'multi':
            r.take(len(rejected))
    else:
        body = parse_body(op_of_xid(xid), r)
    r.end()
    return Reply(xid, zxid, err, body)


RESUME_ACCEPTED = i32(1)


def resume_request(zxid):
    """Returns a request to replay all results and events after zxid."""
    return frame(i32(-19) + i32(OPS['ping']) + i32(15) + i64(zxid) +
                 i32(2 ** 31 - 1) + i64(zxid) + i32(0))


class Conn:
    """One raw connection with a session."""

    def __init__(self, address, timeout_s=20, source=None):
        self.sock = socket.create_connection(address, timeout_s, source)
        self.sock.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        self.buffer = b''
        self.timeout_s = max(timeout_s, 20)  # for reads
        self.ops = {}
        self.xid = 0
        self.events = []  # the notifications that ask() has passed
        self.session = 0
        self.password = b'\0' * 16
        self.timeout = 0
        self.closed = False

    def send(self, data):
        self.sock.sendall(data)

    def send_request(self, xid, op, **fields):
        self.ops[xid] = op
        self.send(request(xid, op, **fields))

    def read_frame(self, timeout_s=None):
        """The next frame, or None when the peer closed."""
        deadline = time.monotonic() + (timeout_s or self.timeout_s)
        while True:
            if len(self.buffer) >= 4:
                n = struct.unpack('>i', self.buffer[:4])[0]
                if len(self.buffer) >= 4 + n:
                    data = self.buffer[4:4 + n]
                    self.buffer = self.buffer[4 + n:]
                    return data
            left = deadline - time.monotonic()
            if left <= 0:
                raise socket.timeout('no frame within the deadline')
            self.sock.settimeout(left)
            try:
                more = self.sock.recv(max(1 << 16, len(self.buffer)))
            except ConnectionError:
                more = b''
            if not more:
                self.closed = True
                return None
            self.buffer += more

    def handshake(self, **fields):
        """False: refused (closed, or session 0)."""
        self.send(connect(**fields))
        return self.read_connect_response()

    def read_connect_response(self):
        data = self.read_frame()
        if data is None:
            return False
        r = Reader(data)
        r.i32()
        self.timeout, self.session, self.password = r.i32(), r.i64(), r.blob()
        self.response_size = len(data)
        return self.timeout > 0

    def read_reply(self, timeout_s=None):
        data = self.read_frame(timeout_s)
        if data is None:
            return None
        return parse_reply(data, lambda xid: self.ops.get(xid, 'ping'))

    def read_raw_reply(self):
        """The next reply with an unparsed body; None when the peer closed."""
        data = self.read_frame()
        if data is None:
            return None
        return Reply(*struct.unpack('>iqi', data[:16]), data[16:])

    def at_end(self):
        """True if the peer closes the connection without another byte."""
        return self.read_frame() is None and not self.buffer

    def call(self, xid, op, **fields):
        """One request and its reply; notifications before it are returned."""
        self.send_request(xid, op, **fields)
        events = []
        while True:
            reply = self.read_reply()
            if reply is None:
                return None, events
            if reply[0] == -1:
                events.append(reply)
            else:
                return reply, events

    def next_xid(self):
        self.xid += 1
        return self.xid

    def ask(self, op, **fields):
        """The reply to one request, or None when the peer closed."""
        reply, events = self.call(self.next_xid(), op, **fields)
        self.events += events
        return reply

    def must(self, op, **fields):
        """The reply to one request, which must succeed."""
        reply = self.ask(op, **fields)
        if reply is None:
            raise ConnectionResetError('the server closed the connection')
        assert reply.err == 0, (op, fields, reply)
        return reply

    def watch_new(self, paths):
        """Watches znodes that do not exist, with one setWatches request."""
        reply, events = self.call(-8, 'setWatches', zxid=1 << 62, exist=paths)
        assert reply.err == 0 and not events, (reply, events)

    def close(self):
        self.closed = True
        self.sock.close()

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.close()


def open_session(address, login='', timeout_s=20, source=None, **fields):
    """A connection whose handshake has succeeded. The login is USER:PASSWORD
    for the digest scheme, and the fields are those of connect()."""
    conn = Conn(address, timeout_s, source)
    assert conn.handshake(**fields), 'the session was refused'
    if login:
        conn.must('auth', scheme='digest', auth=login)
    return conn
