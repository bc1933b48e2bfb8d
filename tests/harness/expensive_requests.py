"""The most expensive valid form of every client operation, for a client that
has no privileges. test_expensive_requests.py checks that servers survive these
requests, and tests/bench/steps.py measures the longest step of each.

A request is expensive because of the data that it touches, so build() first
creates large directories, values, ACLs and paths."""

import base64
import hashlib
import os
import re
import socket
import struct
from typing import Any, Callable, Dict, Iterable, List, Optional, Tuple

from harness.ensemble import Ensemble
from harness import zkwire
from harness.zkwire import blob, i32, i64

Address = Tuple[str, int]

MEMORY_LIMIT = 512 << 20
CONFIG = ('reconfigEnabled=true\nextendedTypesEnabled=true\nforceSync=no\n'
          'leaderTimeoutMs=4000\nsyncLimit=10\naudit.enable=true\n'
          'audit.file=/dev/null\n')

FRAME = 1000000  # just below jute.maxbuffer
PARTS = 10000
READ_PARTS = 65536  # the limit of a multiRead
KEEPER_READ_PARTS = 262144  # the same limit in Keeper mode
READ_FRAME = 16000000  # just below the limit of a multiRead at MEMORY_LIMIT
CHILDREN = 100000
DEPTH = 2000
OWNED = 100  # znodes that share the ACL of the client's own ids
DEEP = '/d' * DEPTH
LONG = '/' + 'l' * (FRAME // 2)
LARGEST = '/' + 'x' * FRAME
OWN_ACL = [(31, 'auth', '')]


def user(number: int) -> str:
    return 'u' * 900 + '%04d' % number


def large_acl(variant: int) -> List[Tuple[int, str, str]]:
    """Returns the largest ACL whose entries resemble the client's ids."""
    def digest(number: int) -> str:
        secret = ('%s:secret' % user(number)).encode()
        return base64.b64encode(hashlib.sha1(secret).digest()).decode()

    ids = [(1000 + variant + n, n % 60) for n in range(999)] + [(59, 59)]
    return [(31, 'digest', '%s:%s' % (user(name), digest(secret)))
            for name, secret in ids]


def operations() -> Dict[str, int]:
    """Returns the number of every operation of the protocol, by its name."""
    path = os.path.join(os.path.dirname(os.path.abspath(__file__)), '..', '..',
                        'proto', 'client_ops.def')
    with open(path) as table:
        rows = re.findall(r'^OP\(\w+, (-?\d+), "(\w+)"', table.read(), re.M)
    return {name: int(number) for number, name in rows}


NUMBERS = operations()


def multi_code(body: bytes) -> int:
    """Returns the code of the operation that failed in a multi, or 0."""
    if not body.startswith(i32(-1) + b'\0'):
        return 0
    results = struct.iter_unpack('>i?ii', body[:-len(zkwire.MULTI_END)])
    return next(int(code) for _, _, code, _ in results if code != 0)


class Client:
    """Sends requests and extracts only the result codes of the replies."""

    def __init__(self, address: Address, logins: int = 60) -> None:
        self.sock = socket.create_connection(address, 120)
        self.sock.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        self.file = self.sock.makefile('rb')
        self.sock.sendall(zkwire.connect(timeout=40000))
        self.session, = struct.unpack_from('>q', self.frame(), 8)
        self.ask(*[request('auth', scheme='digest', auth=user(n) + ':secret')
                   for n in range(logins)])

    def frame(self) -> bytes:
        head = self.file.read(4)
        if len(head) < 4:
            raise ConnectionError('the server closed the connection')
        return self.file.read(struct.unpack('>i', head)[0])

    def ask(self, *requests: bytes) -> List[int]:
        """Sends the requests in a pipeline, and returns their result codes."""
        self.sock.sendall(b''.join(requests))
        codes: List[int] = []
        while len(codes) < len(requests):
            reply = self.frame()
            xid, _, code = struct.unpack_from('>iqi', reply)
            if xid == -1:
                continue
            if requests[len(codes)][8:12] == i32(NUMBERS['multi']):
                code = code or multi_code(reply[16:])
            codes.append(code)
        return codes

    def must(self, requests: Iterable[bytes]) -> None:
        for one in requests:
            assert self.ask(one) == [0], one[:80]

    def close(self) -> None:
        self.file.close()
        self.sock.close()


def raw(op: str, body: bytes = b'') -> bytes:
    return zkwire.frame(i32(1) + i32(NUMBERS[op]) + body)


def request(op: str, **fields: Any) -> bytes:
    return raw(op, zkwire.body_of(op, **fields))


def multi(op: str, paths: List[str], kind: str = 'multi',
          **fields: Any) -> bytes:
    return request(kind, ops=[(op, dict(fields, path=p)) for p in paths])


def batches(paths: List[str], size: int, **fields: Any) -> List[bytes]:
    return [multi('create', paths[at:at + size], **fields)
            for at in range(0, len(paths), size)]


def start(env: Optional[Dict[str, str]] = None, servers: int = 3,
          limit: int = MEMORY_LIMIT, config: str = '') -> Ensemble:
    """Returns running servers whose memory is limited."""
    ensemble = Ensemble(servers, config=CONFIG + config, env=env)
    if not os.environ.get('ASAN_OPTIONS'):  # it reserves terabytes
        for member in ensemble.servers:
            member.prefix = ['prlimit', '--data=%d' % limit]
    ensemble.start()
    return ensemble


def largest_subtree(root: str) -> List[str]:
    """Returns as many paths as one removeRecursive can delete."""
    return [root] + ['%s/%d' % (root, n) for n in range(PARTS - 1)]


def build(address: Address) -> None:
    client = Client(address)
    client.must(request('create', path=path)
                for path in ('/wide', '/names', '/own', '/new', LONG))
    # Encode one multi at a time, or the idle session could expire meanwhile.
    wide = ['/wide/%x' % n for n in range(CHILDREN)]
    client.must(multi('create', wide[at:at + PARTS])
                for at in range(0, CHILDREN, PARTS))
    client.must(batches([DEEP[:2 * n] for n in range(1, DEPTH + 1)], 200))
    client.must(request('create', path='/names/%s%d' % ('n' * 100000, n))
                for n in range(35))
    client.must(request('create', path='/acl%d' % n, acl=large_acl(n))
                for n in range(2))
    client.must(request('create', path='/own/%d' % n, acl=OWN_ACL)
                for n in range(OWNED))
    client.must(batches(largest_subtree('/tree'), PARTS))
    client.must([request('create', path='/row', data=b'v' * 900)])
    client.must([request('create', path='/value', data=b'v' * FRAME,
                         acl=OWN_ACL)])
    client.close()


def creates(op: str, flags: int, **fields: Any) -> List[bytes]:
    fields['flags'] = flags
    return [request(op, path='/new/%s-acl' % op, acl=large_acl(2), **fields),
            request('delete', path='/new/%s-acl' % op),
            request(op, path=LONG + '/' + op, data=b'v' * (FRAME // 3),
                    acl=OWN_ACL, **fields),
            request('delete', path=LONG + '/' + op)]


def reads(op: str, **fields: Any) -> List[bytes]:
    return [request(op, path=path, **fields)
            for path in ('/wide', '/names', '/acl0', '/value', DEEP, LONG, '',
                         LARGEST)]


def own_ephemerals(client: Client) -> None:
    """Gives the session many ephemeral znodes, some with the longest paths and
    some below parents with large ACLs."""
    name = '%x-' % client.session
    client.must(batches(['/new/%s%x' % (name, n) for n in range(3 * PARTS)],
                        PARTS, flags=1))
    client.must(request('create', path='/own/%d/%s' % (n, name), flags=1)
                for n in range(OWNED))
    for n in range(40):
        path = '%s/%s%d' % (LONG, name, n)
        client.ask(request('create', path=path, flags=1))


def set_watches(op: str) -> List[bytes]:
    return [request(op, data=['/acl0', '/acl1'] * (FRAME // 18)),
            request(op, exist=['/%x' % n for n in range(FRAME // 10)]),
            request(op, child=[DEEP] * (FRAME // len(DEEP) - 1))]


def multis() -> List[bytes]:
    stats = '/zookeeper/quota/wide/zookeeper_stats'
    names = ['/new/m%d' % n for n in range(PARTS)]
    return [
        multi('create', names), multi('delete', names),
        multi('check', ['/acl0', '/acl1'] * (PARTS // 2)),
        multi('setData', ['/acl0', '/acl1'] * (PARTS // 2)),
        multi('setData', ['/own/%d' % n for n in range(OWNED)]),
        multi('setData', [DEEP] * (FRAME // len(DEEP) - 5)),
        multi('create', names, acl=OWN_ACL),
        request('multi', ops=[
            ('create', {'path': '/new/fresh', 'acl': large_acl(3)[200:]})] +
            [('check', {'path': '/new/fresh'})] * (PARTS // 2) +
            [('delete', {'path': '/new/fresh'})]),
        request('multi', ops=[
            ('create', {'path': '/zookeeper/quota/wide'})] +
            [('create', {'path': stats}), ('delete', {'path': stats})] * 4000)]


def largest_multis() -> List[bytes]:
    """Returns multis with as many operations as fit into a frame."""
    def filled(op: str, path: str) -> bytes:
        size = len(multi(op, [path])) - len(multi(op, []))
        return multi(op, [path] * (FRAME // size))

    size = len(multi('create', ['/new/0000'])) - len(multi('create', []))
    names = ['/new/%04x' % n for n in range(FRAME // size)]
    return [filled('check', '/'), filled('setData', '/'), filled('check', '?'),
            multi('create', names), multi('delete', names)]


def largest_multi_reads() -> List[bytes]:
    """Returns the largest requests of a client in Keeper mode: a table scan
    with watches, the largest reply, and the most operations."""
    rows = ['/wide/%x' % n for n in range(READ_PARTS)]
    return [request('getData', path='/keeper/feature_flags'),
            multi('getData', rows, 'multiRead', watch=True),
            multi('getData', ['/row'] * READ_PARTS, 'multiRead'),
            multi('exists', ['/wide/%x' % n for n in range(KEEPER_READ_PARTS)],
                  'multiRead', watch=True)]


def largest_read_frame() -> List[bytes]:
    missing = '/' + 'x' * (READ_FRAME // READ_PARTS - 15)
    return [multi('exists', [missing] * READ_PARTS, 'multiRead')]


def conditional(op: str, **fields: Any) -> List[bytes]:
    """Returns multis that change nothing. The first exceeds the work limit if
    the operation checks the znode's own ACL."""
    return [multi(op, ['/acl0', '/acl1'] * (PARTS // 2), **fields),
            multi(op, largest_subtree('/tree'), **fields),
            multi(op, [DEEP] * (FRAME // len(DEEP) - 10), **fields)]


def recursive_deletes() -> List[bytes]:
    """Creates and deletes the largest subtree and a very deep subtree."""
    root = '/new/tree'
    remove = request('removeRecursive', path=root)
    wide = largest_subtree(root)
    deep = [root + DEEP[:2 * n] for n in range(DEPTH // 2)]
    return [*batches(wide, 1000), remove, *batches(deep, 100), remove,
            *batches(wide, 1000), multi('removeRecursive', wide[::-1])]


def failing_deletes() -> List[bytes]:
    """Returns small requests that fail only after much work, so that a client
    can repeat them in a pipeline."""
    undone = request('multi', ops=[('removeRecursive', {'path': '/tree'}),
                                   ('check', {'path': '/missing'})])
    return [*[undone] * 128, *[request('removeRecursive', path='/wide')] * 128,
            request('removeRecursive', path='/names'),
            request('removeRecursive', path='/d', limit=DEPTH - 1)]


def restores() -> List[bytes]:
    """Returns multis with three changes for each operation, and small requests
    that copy a large ACL or make the server expand one."""
    def restore(path: str, flags: int, **fields: Any) -> Tuple[str, Any]:
        return 'restoreZnode', dict(fields, path=path, flags=flags)

    create, unfinished = zkwire.ZNODE_CREATE, zkwire.ZNODE_UNFINISHED
    path = '/new/restored'
    start = restore(path, create | unfinished, mode=5, ttl=600000,
                    acl=large_acl(5)[1:])
    toggles = [restore(path, n % 2 * unfinished) for n in range(PARTS)]
    delete = 'delete', {'path': path}
    return [request('multi', ops=ops) for ops in (
        [restore(path, create)] +
        [restore(path, 0, sequence=n) for n in range(PARTS)] + [delete],
        [restore(name, create, sequence=1)
         for name in largest_subtree(path)[:PARTS * 2 // 3]],
        [('removeRecursive', {'path': path})],
        [start], *[[toggle] for toggle in toggles[:4]], toggles, [delete],
        [restore('/own/0', zkwire.ZNODE_SET_ACL, acl=OWN_ACL)] * PARTS,
        [restore('/acl%d' % (n % 2), unfinished) for n in range(PARTS)])]


def servers(count: int) -> str:
    return ','.join('%d=h%d:1:2;3' % (4 + n % 250, n) for n in range(count))


def page(path: str) -> bytes:
    return raw('childrenPage', blob(path) + blob(''))


def internal(op: str) -> Callable[[], List[bytes]]:
    """Only servers use these numbers, so every form is rejected."""
    return lambda: [raw(op, b'x' * FRAME)]


# For each operation, a function that returns its requests. The requests leave
# the data as they found it, so that they can be repeated.
ROWS: Dict[str, Callable[[], List[bytes]]] = {
    'moveSession': internal('moveSession'),
    'createSession': internal('createSession'),
    'error': internal('error'),
    'notification': internal('notification'),
    'deleteContainer': internal('deleteContainer'),
    'closeSession': lambda: [request('closeSession')],
    'create': lambda: creates('create', 0),
    'create2': lambda: creates('create2', 1),
    'createContainer': lambda: creates('createContainer', 4),
    'createTTL': lambda: creates('createTTL', 5, ttl=600000),
    'delete': lambda: reads('delete', version=1 << 30),
    'exists': lambda: reads('exists', watch=True),
    'getData': lambda: reads('getData', watch=True),
    'setData': lambda: [request('setData', path='/acl0')] * 20 + [
        request('setData', path='/value', data=b'v' * FRAME)],
    'getACL': lambda: reads('getACL'),
    'setACL': lambda: [request('setACL', path='/acl1', acl=large_acl(n))
                       for n in (4, 1)],
    'getChildren': lambda: reads('getChildren', watch=True),
    'getChildren2': lambda: reads('getChildren2') * 4 + [
        request('setData', path='/new')],
    'sync': lambda: [request('sync', path=LARGEST)],
    'ping': lambda: [request('ping')] * 1000,
    'check': lambda: reads('check'),
    'checkStat': lambda: reads('checkStat'),
    'multi': multis,
    'reconfig': lambda: [
        request('reconfig', joining=servers(n)) for n in (250, 50000)] + [
        request('reconfig', leaving='1,' * (FRAME // 2)),
        request('reconfig', members='server.1=h:1:2;3\n' * 50000)],
    'checkWatches': lambda: reads('checkWatches'),
    'removeWatches': lambda: reads('removeWatches'),
    'multiRead': lambda: [
        multi('getChildren', ['/wide'] * PARTS, 'multiRead'),
        multi('getData', ['/value'] * 500, 'multiRead'),
        multi('getData', ['/acl0', '/acl1'] * (PARTS // 2), 'multiRead'),
        multi('getData', [DEEP] * (FRAME // len(DEEP) - 5), 'multiRead')],
    'auth': lambda: [request('auth', scheme='digest',
                             auth=user(59) + ':secret')] * 1000,
    'setWatches': lambda: set_watches('setWatches'),
    'setWatches2': lambda: set_watches('setWatches2') + [request(
        'setWatches2', recursive=[DEEP[:2 * n] for n in range(1, 990)])],
    'sasl': lambda: [request('sasl', token=b't' * (128 << 10))],
    'getEphemerals': lambda: [request('getEphemerals', path=path)
                              for path in ('/', '/new', ' ' * FRAME, LARGEST)],
    'getAllChildrenNumber': lambda: reads('getAllChildrenNumber'),
    'addWatch': lambda: reads('addWatch', mode=1) + [
        multi('setData', ['/acl0', '/acl1'] * 1000),
        request('setData', path=DEEP)],
    'whoAmI': lambda: [request('whoAmI')] * 100,
    'filteredList': lambda: reads('filteredList', watch=True) + [
        request('filteredList', path=path, filter=zkwire.LIST_EPHEMERAL)
        for path in ('/wide', '/own', '/')] + [
        multi('filteredList', ['/wide'] * PARTS, 'multiRead',
              filter=zkwire.LIST_EPHEMERAL)],
    'listWithData': lambda: reads('listWithData', watch=True) + [
        multi('listWithData', ['/wide', '/own'] * 100, 'multiRead')],
    'checkNotExists': lambda: conditional('checkNotExists', version=1 << 30),
    'createIfNotExists': lambda: [
        *creates('createIfNotExists', 1), *conditional('createIfNotExists'),
        multi('createIfNotExists',
              ['/acl%d/%d' % (n % 2, n) for n in range(PARTS)])],
    'removeRecursive': recursive_deletes,
    'checkFullStat': lambda: conditional('checkFullStat'),
    'tryRemove': lambda: (reads('tryRemove', version=1 << 30) +
                          conditional('tryRemove', version=1 << 30)),
    'childrenPage': lambda: [page('/wide'), page('/names'), page('')],
    'firstChildren': lambda: [raw('firstChildren', blob(path) + i32(1024))
                              for path in ('/wide', '/names', '')],
    'unlockedEntries': lambda: [
        raw('unlockedEntries', blob(path) + i32(1024))
        for path in ('/wide', '/' + 'x' * (FRAME // 2) + '/entries')],
    'childrenSample': lambda: [
        raw('childrenSample',
            blob(path) + b'\0' + i32(128) + blob(b'x' * (FRAME // 2)))
        for path in ('/wide', '/names', '')],
    'restoreZnode': restores,
    'getZnode': lambda: reads('getZnode'),
    'replay': lambda: [raw('replay')],
    'backup': lambda: [raw('backup', i32(1))],
    'restore': lambda: [raw('restore', i32(1) + blob(b'x' * FRAME))],
    'members': lambda: [raw('members', i32(1) + blob(servers(50000)) +
                            i64(-1))],
    'sessions': lambda: [request('sessions', after='x' * FRAME)],
    'endSession': lambda: [request('endSession', session=1)],
    'load': lambda: [request('load', query=query)
                     for query in ('', 'history', 'fences', 'usage /wide')],
    'find': lambda: [request('find', path=path, name='*x' * 128)
                     for path in ('/wide', '/names', '/d', '/')] + [
        request('find', path='/value', text='v' * (FRAME // 2) + 'x')],
    'history': lambda: [request('history', question=question, path=path,
                                depth=-1, limit=1 << 30)
                        for question in (1, 2, 3) for path in ('/', DEEP)],
}

# The rows, and further cases that are run and measured separately.
CASES: Dict[str, Callable[[], List[bytes]]] = {
    **ROWS,
    'largestMulti': largest_multis,
    'largestMultiRead': largest_multi_reads,
    'largestReadFrame': largest_read_frame,
    'failingDeletes': failing_deletes,
}

# The errors that these cases must produce, in order. A request that fails for
# another reason would not do the work that the case is meant to cause.
ERRORS: Dict[str, List[int]] = {
    'filteredList': [zkwire.NO_NODE, zkwire.BAD_ARGUMENTS],
    'listWithData': [zkwire.NO_NODE, zkwire.CONNECTION_LOSS],
    'checkNotExists': [zkwire.BAD_ARGUMENTS],
    'createIfNotExists': [zkwire.BAD_ARGUMENTS],
    'removeRecursive': [],
    'checkFullStat': [zkwire.BAD_ARGUMENTS],
    'tryRemove': [zkwire.BAD_ARGUMENTS],  # the empty path
    'restoreZnode': [zkwire.MARSHALLING_ERROR] * 2 + [zkwire.BAD_ARGUMENTS],
    'replay': [],
    'largestMulti': [zkwire.BAD_ARGUMENTS],
    'largestMultiRead': [],
    'largestReadFrame': [],
    'failingDeletes': [zkwire.NO_NODE] * 128 + [zkwire.NOT_EMPTY] * 130,
}


def check_errors(name: str, codes: List[int]) -> None:
    errors = [code for code in codes if code != 0]
    assert errors == ERRORS.get(name, errors), (name, codes)


def miss_events(client: Client) -> None:
    """Prepares the replay of many events on znodes with large ACLs and on a
    deep znode."""
    client.sock.sendall(request('sync', path='/'))
    zxid, = struct.unpack_from('>q', client.frame(), 4)
    client.sock.sendall(zkwire.resume_request(zxid))
    assert client.frame()[16:20] == zkwire.RESUME_ACCEPTED
    client.must([*[multi('setData', ['/acl0', '/acl1'] * 10)] * 20,
                 *[multi('setData', [DEEP] * 10)] * 20,
                 request('setWatches2', recursive=['/acl0', '/acl1', '/d'])])


def connect(name: str, address: Address) -> Client:
    """Returns a client that is ready for the requests of this row."""
    client = Client(address)
    if name in ('closeSession', 'getEphemerals'):
        own_ephemerals(client)
    if name == 'replay':
        miss_events(client)
    return client


def send(client: Client, requests: List[bytes]) -> List[int]:
    """Sends the requests and returns their result codes. Small requests go in
    a pipeline. Large ones go one by one, because the client would block."""
    if sum(map(len, requests)) < 50000:
        return client.ask(*requests)
    return [client.ask(one)[0] for one in requests]


def disconnect(name: str, client: Client) -> None:
    if name != 'closeSession':
        client.ask(request('closeSession'))
    client.close()
