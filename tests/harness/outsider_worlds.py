"""The fixture of the isolation tests: an ensemble with a subtree ACL (fence),
two data sets ("worlds") that differ only inside the protected subtree, and a
client for each interface."""

import contextlib
import json
import os
import re
import signal
import subprocess
from typing import (Any, Dict, Iterator, List, NamedTuple, Optional, Sequence,
                    Set, Tuple)

from harness import SOURCE, zkwire
from harness.checks import wait_for
from harness.corral_cli import Cli
from harness.corral_web import Api
from harness.ensemble import Ensemble
from harness.fenced import basic, hashed

ABOVE = '/teams'
BELL = ABOVE + '/bell'  # Anybody can read it. Its event ends a watch.
FENCED = ABOVE + '/shop'
# Znodes of the full world whose names the outsiders guess.
HERE = FENCED + '/here'
CLOSED = HERE + '/closed'
LOCK, QUEUE, COUNTER = (FENCED + name for name in ('/lock', '/q', '/counter'))
GONE = FENCED + '/gone/too'  # in neither world
QUOTA = '/zookeeper/quota' + FENCED
LIMITS = QUOTA + '/zookeeper_limits'
FENCES = '/zookeeper/fences'
FENCE = FENCES + '/' + FENCED.replace('/', '%2F')
# This word appears in all other names and in all data inside the protected
# subtree, but in none of the outsiders' requests.
SECRET = 'secret'

# Credentials for the digest scheme.
ANONYMOUS, OTHER_TEAM, ADMINISTRATOR = '', 'blog:pw', 'ops:pw'
INSIDER, SUPER = 'shop:pw', 'super:pw'

Part = Tuple[str, Dict[str, Any]]


def source(path: str) -> str:
    with open(os.path.join(SOURCE, path)) as file:
        return file.read()


OPCODES = {name: int(number) for number, name in re.findall(
    r'^OP\(\w+, (-?\d+), "(\w+)"', source('proto/client_ops.def'), re.M)}


def only(login: str) -> List[Tuple[int, str, str]]:
    return [(31, 'digest', hashed(login))]


def create(path: str, data: str = SECRET, **fields: Any) -> Part:
    return 'create', dict(fields, path=path, data=data)


class Client:
    """A session that uses the wire protocol and records its watch events."""

    def __init__(self, server: Any, login: str) -> None:
        self.link = zkwire.open_session(server.address, login)
        self.events: List[Any] = []

    def send(self, op: str, body: bytes) -> Tuple[int, bytes]:
        """Returns the error code and the body of the reply. The code is 1 if
        the server has closed the connection."""
        self.link.send(zkwire.frame(
            zkwire.i32(1) + zkwire.i32(OPCODES[op]) + body))
        while (frame := self.link.read_frame()) is not None:
            reply = zkwire.Reader(frame)
            xid, _, error = reply.i32(), reply.i64(), reply.i32()
            if xid != -1:
                return error, frame[reply.at:]
            self.events.append((reply.i32(), reply.i32(), reply.blob()))
        return 1, b''

    def ask(self, op: str, **fields: Any) -> Any:
        """Returns the reply's error code, or its fields on success."""
        error, body = self.send(op, zkwire.body_of(op, **fields))
        return error or zkwire.parse_body(op, zkwire.Reader(body))

    def must(self, op: str, **fields: Any) -> Any:
        reply = self.ask(op, **fields)
        assert isinstance(reply, dict), (op, fields.get('path'), reply)
        return reply

    def write(self, parts: Sequence[Part]) -> None:
        results = self.must('multi', ops=parts)['results']
        assert all(kind != -1 for kind, _, _ in results), (parts, results)

    def close(self) -> None:
        if not self.link.closed:
            with contextlib.suppress(ConnectionError):
                self.ask('closeSession')
        self.link.close()


class World:
    """A leader and a follower. In the empty world, the protected subtree
    consists only of its root. In the full world, it contains znodes with data,
    versions and ACLs, a lock, ephemeral znodes, watches, a quota and a nested
    subtree ACL."""

    def __init__(self) -> None:
        self.ensemble = Ensemble(servers=2, config=(
            'extendedTypesEnabled=true\nenforceQuota=true\nforceSync=no\n'
            'DigestAuthenticationProvider.superDigest=%s\n'
            'administrators=digest:%s\n' % (
                hashed(SUPER), hashed(ADMINISTRATOR))))
        self.apis = {}
        for server in self.ensemble.servers:
            port = self.ensemble.ports.take()
            server.config += 'admin.serverPort=%d\n' % port
            self.apis[server] = Api(server.host, port)
        self.full = False
        self.residents: List[Client] = []
        self.built: Dict[str, Any] = {}  # all znodes after build()
        self.known: Dict[str, Any] = {}  # the expected protected znodes

    def start(self) -> None:
        self.ensemble.start().wait_serving()
        self.servers = [self.ensemble.leader()] + self.ensemble.followers()
        self.super = Client(self.servers[0], SUPER)
        self.super.must('create', path=FENCES, acl=[(31, 'super', 'fences')])
        self.super.must('create', path=FENCE, acl=only(INSIDER))
        self.super.write([create(os.path.dirname(QUOTA), ''),
                          create(QUOTA, '')])

    def nodes(self) -> Dict[str, Any]:
        """Returns the stat of every znode except the root."""
        found = self.super.ask('find', path='/')
        if not isinstance(found, dict):  # A restore has closed all sessions.
            self.super.close()
            self.ensemble.wait_serving()
            self.super = Client(self.servers[0], SUPER)
            found = self.super.must('find', path='/')
        assert found['walk'] == 0
        return {node['path'].decode(): node['stat']
                for node in found['nodes'][1:]}

    @staticmethod
    def behind_fence(nodes: Dict[str, Any]) -> Dict[str, Any]:
        return {path: stat for path, stat in nodes.items()
                if (path + '/').startswith(
                    (FENCED + '/', QUOTA + '/', FENCES + '/'))}

    def fill(self) -> None:
        self.super.write([
            ('setData', {'path': FENCED, 'data': SECRET}),
            create(HERE), ('setData', {'path': HERE, 'data': SECRET * 9}),
            create(CLOSED, acl=only(INSIDER)), create(HERE + '/' + SECRET),
            create(FENCED + '/' + SECRET), create(LOCK), create(COUNTER, '41'),
            create(QUEUE), create(QUEUE + '/entries'),
            create(QUEUE + '/taken'),
            create(QUEUE + '/entries/entry-100-0000000000'),
            create(QUEUE + '/failed'), create(QUEUE + '/failed/taken'),
            create(QUEUE + '/failed/entries'),
            create(QUEUE + '/failed/entries/entry-100-0000000000'),
            create(LIMITS, 'count=-1,bytes=-1=;countHardLimit=1000'),
            create(QUOTA + '/zookeeper_stats', 'count=0,bytes=0')])
        self.super.must('setACL', path=FENCED,
                        acl=zkwire.OPEN_ACL + only(SECRET + ':pw'))
        self.super.must('create', path=FENCE + '%2Fhere%2F' + SECRET,
                        acl=only(INSIDER))
        for resident in self.residents:
            resident.must('create', path=LOCK + '/' + SECRET + '__lock__',
                          data=SECRET, flags=3)
            resident.must('getData', path=HERE + '/' + SECRET, watch=True)
            resident.must('addWatch', path=FENCED + '/' + SECRET, mode=1)

    def build(self, full: bool) -> None:
        """Builds one of the worlds, unless it already exists unmodified."""
        nodes = self.nodes()
        if full == self.full and nodes == self.built:
            return
        for resident in self.residents:
            resident.close()
        self.residents = [Client(server, INSIDER) for server in self.servers]
        self.super.write([
            ('delete', {'path': path}) for path in sorted(self.nodes())[::-1]
            if path.startswith((ABOVE, QUOTA + '/', FENCES + '/'))] + [
            create(path, '') for path in (ABOVE, BELL, FENCED)])
        self.super.must('create', path=FENCE, acl=only(INSIDER))
        for path in (os.path.dirname(QUOTA), QUOTA):
            self.super.ask('create', path=path)  # quota delete removes them
        self.full = full
        if full:
            self.fill()
        self.built = self.nodes()
        self.settle()

    def settle(self) -> None:
        """Records the protected znodes as the expected state, and waits until
        the follower has caught up."""
        self.known = self.behind_fence(self.nodes())
        self.residents[1].must('sync', path='/')

    def is_changed(self) -> bool:
        return self.behind_fence(self.nodes()) != self.known

    def stir(self) -> None:
        """Changes protected znodes, differently in each world, and then
        changes BELL."""
        if self.is_changed():
            return  # The caller's check will report the change.
        parts: List[Part] = [create(HERE), ('delete', {'path': HERE})]
        if self.full:
            parts = [create(HERE + '/new'),
                     ('delete', {'path': HERE + '/new'}),
                     ('setData', {'path': HERE, 'data': SECRET}),
                     ('setData', {'path': FENCED, 'data': SECRET}),
                     ('setData', {'path': LIMITS, 'data': 'count=9,bytes=-1'})]
        self.super.write(parts + [('setData', {'path': BELL})])
        self.settle()

    @contextlib.contextmanager
    def unfenced(self) -> Iterator[None]:
        self.super.must('delete', path=FENCE)
        self.settle()
        yield
        self.super.must('create', path=FENCE, acl=only(INSIDER))
        self.settle()


class Asker(NamedTuple):
    """A client that sends requests to one server with given credentials."""
    world: World
    server: Any
    login: str

    def client(self) -> 'contextlib.closing[Client]':
        return contextlib.closing(Client(self.server, self.login))

    @property
    def headers(self) -> Dict[str, str]:
        return basic(self.login) if self.login else {}

    def http(self, method: str, url: str, body: str = '',
             api: Optional[Api] = None, **headers: str) -> Any:
        answer = (api or self.world.apis[self.server])(
            method, url, body, **self.headers, **headers)
        return answer.status, 'ETag' in answer.headers, answer.body.decode()

    @property
    def cli(self) -> Cli:
        return Cli(self.server.hosts,
                   CORRAL_AUTH='digest:' + self.login if self.login else '')

    def run(self, *words: str, stdin: str = '') -> Any:
        status, out, error = self.cli.result('--json', *words,
                                             stdin=stdin.encode())
        return status, out.decode(), error.decode()

    def follow(self, *words: str, ends: bool = True) -> Any:
        """Runs a command that waits for a change, and makes changes."""
        def watching() -> Set[str]:
            lines = observer.must('sessions')['lines'].splitlines()
            return {session['session'] for session in map(json.loads, lines)
                    if session.get('watches')}

        with self._replace(login=SUPER).client() as observer:
            before = watching()
            process = self.cli.start('--json', *words, stdout=subprocess.PIPE,
                                     stderr=subprocess.PIPE, text=True)
            wait_for(lambda: process.poll() is not None or watching() - before,
                     'the watch of %s' % (words,))
        self.world.stir()
        if not ends:
            process.send_signal(signal.SIGTERM)
        out, error = process.communicate(timeout=20)
        return process.returncode, out, error
