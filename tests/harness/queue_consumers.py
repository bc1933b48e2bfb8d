"""Fills queues, and consumes them through a proxy that counts the requests and
notifications."""

import collections
import contextlib
import socket
import struct
import threading
from typing import Callable, Counter, Dict, Iterator, List, Set, Tuple

from harness.checks import equal
from harness.proxy import Proxy
from harness.recipe_agent import Agent
from harness.recipe_servers import OK, PATIENT_MS, Address, agent

PING, REMOVE_WATCHES, ADD_WATCH, CHILDREN_PAGE = 11, 18, 106, 1001
FIRST_CHILDREN, UNLOCKED_ENTRIES, CHILDREN_SAMPLE = 1011, 1015, 1016
UNKNOWN_OPCODE = 999
NOTIFICATION_XID = -1
LIVENESS_SYNC_XID = -17  # periodically confirms a session on ZooKeeper


class CountingProxy(Proxy):
    """Counts the requests by opcode, and the notifications. It can also drop
    the notifications, delay a listing, or hide operations from the server,
    such as addWatch, which ZooKeeper 3.5 does not know."""

    def __init__(self, target: Address) -> None:
        self.requests: Counter[int] = collections.Counter()
        self.notifications = 0
        self.drops_notifications = False
        self.hidden_opcodes = {FIRST_CHILDREN, UNLOCKED_ENTRIES,
                               CHILDREN_SAMPLE}
        # A reply that names an entry waits until pass_listings is set.
        self.saw_listing = threading.Event()
        self.pass_listings = threading.Event()
        self.pass_listings.set()
        # The incomplete frame for each receiving socket.
        self.partial: Dict[socket.socket, bytes] = {}
        # The sockets that have received their handshake.
        self.established: Set[socket.socket] = set()
        super().__init__(target)

    def _pass(self, data: bytes, sink: socket.socket, way: str) -> bool:
        data = self.partial.get(sink, b'') + data
        frames = []
        while len(data) >= 4:
            end = 4 + int.from_bytes(data[:4], 'big')
            if len(data) < end:
                break
            frames.append(self.inspect(data[:end], way)
                          if sink in self.established else data[:end])
            self.established.add(sink)
            data = data[end:]
        self.partial[sink] = data
        return super()._pass(b''.join(frames), sink, way)

    def inspect(self, frame: bytes, way: str) -> bytes:
        """Returns the bytes to forward in place of a frame."""
        xid, opcode = struct.unpack_from('>ii', frame, 4)
        if way == 'down' and xid == NOTIFICATION_XID:
            self.notifications += 1
            return b'' if self.drops_notifications else frame
        if way == 'down' and b'entry-' in frame:
            self.saw_listing.set()
            self.pass_listings.wait(30)
        if way == 'up' and opcode != PING and xid != LIVENESS_SYNC_XID:
            self.requests[opcode] += 1
            if opcode in self.hidden_opcodes:
                return frame[:8] + struct.pack('>i', UNKNOWN_OPCODE) + \
                    frame[12:]
        return frame


class Consumer:
    """A queue handle in a client that is connected through a proxy."""

    def __init__(self, client: Agent, proxy: CountingProxy,
                 path: str) -> None:
        self.client = client
        self.proxy = proxy
        self.queue = client.make('queue', path)

    def put(self, data: str, priority: int = 100) -> None:
        self.client.ok('put', self.queue, data, priority)

    def take(self) -> Tuple[str, str]:
        """Returns the handle and the data of the next item."""
        call = self.client.start('take', self.queue, 20000)
        code, words = call.result()
        equal(code, OK, 'take')
        return call.name, words[0].partition('=')[2]

    def consume(self, count: int = 1) -> List[str]:
        """Takes and finishes items, and returns their data."""
        consumed = []
        for _ in range(count):
            item, data = self.take()
            self.client.ok('finish', item)
            consumed.append(data)
        return consumed

    def subscribe(self) -> None:
        """Consumes two items. The second take adds the persistent watch."""
        before = self.proxy.requests[ADD_WATCH]
        self.consume(2)
        equal(self.proxy.requests[ADD_WATCH], before + 1, 'addWatch requests')

    def traffic(self) -> Counter[str]:
        """Returns the requests, notifications and received bytes so far. Makes
        a round trip first, so that no notification is still in transit."""
        self.client.ok('count', self.queue)
        return collections.Counter(requests=sum(self.proxy.requests.values()),
                                   notifications=self.proxy.notifications,
                                   bytes=self.proxy.bytes['down'])

    def check_not_notified(self, change: Callable[[], object]) -> None:
        """Checks that no watch reports a change. Waits for the pending watch
        removals first, which take up to three requests on ZooKeeper 3.8."""
        for _ in range(3):
            self.traffic()
        before = self.traffic()
        change()
        equal((self.traffic() - before)['notifications'], 0, 'notifications')


@contextlib.contextmanager
def consumer(address: Address, path: str,
             chroot: str = '') -> Iterator[Consumer]:
    proxy = CountingProxy(address)
    try:
        with Agent(proxy.hosts + chroot, PATIENT_MS) as client:
            yield Consumer(client, proxy, path)
    finally:
        proxy.close()


def fill(address: Address, path: str, count: int,
         prefix: str = 'item') -> None:
    with agent(address) as producer:
        equal(producer.ok('put-many', producer.make('queue', path), prefix,
                          count, 100), ['0'])
