"""A proxy between a client and one server, with which a test can break
connections.

Each thread closes its own sockets. If a socket were closed during another
thread's call, that call could use a new socket with the same descriptor."""

import select
import socket
import struct
import threading
from typing import Dict, List, Optional, Tuple

from harness.checks import wait_for

Pair = Tuple[socket.socket, socket.socket]

CREATES, DELETES, SYNCS, MULTIS = (1, 15), (2,), (9,), (14,)  # opcodes


class Proxy:
    """cut_after(n, way) breaks the connection after n more bytes have been
    delivered in one direction ("up" to the server, or "down" to the client).
    If again is given, the next connection breaks after that many further bytes
    in the same direction. The attribute cuts counts the breaks.

    cut() breaks all connections now, and refuse() also breaks new ones. hold()
    discards what the client sends. allow() ends both refuse() and hold()."""

    def __init__(self, target: Tuple[str, int],
                 address: Tuple[str, int] = ('127.0.0.1', 0),
                 source: Optional[str] = None) -> None:
        self.target = target
        self.source = None if source is None else (source, 0)
        self.listener = socket.create_server(
            address,
            family=socket.AF_INET6 if ':' in address[0] else socket.AF_INET)
        self.address: Tuple[str, int] = self.listener.getsockname()[:2]
        self.hosts = '%s:%d' % self.address
        self.lock = threading.Lock()
        self.left: Dict[str, Optional[int]] = {'up': None, 'down': None}
        self.again: Optional[int] = None
        self.bytes = {'up': 0, 'down': 0}
        self.cuts = 0
        self.refusing = self.holding = False
        self.pairs: List[Pair] = []
        self.accepting = threading.Thread(target=self._accept, daemon=True)
        self.accepting.start()

    def cut_after(self, count: Optional[int], way: str,
                  again: Optional[int] = None) -> None:
        """A count of None cancels the break."""
        with self.lock:
            self.left[way] = count
            self.again = again

    def cut(self) -> None:
        with self.lock:
            for pair in self.pairs:
                self._break(pair)
            self.cuts += 1

    def refuse(self) -> None:
        with self.lock:
            self.refusing = True
        self.cut()

    def hold(self) -> None:
        self.holding = True

    def allow(self) -> None:
        with self.lock:
            self.refusing = self.holding = False

    def close(self) -> None:
        self.listener.shutdown(socket.SHUT_RDWR)
        self.accepting.join(30)
        assert not self.accepting.is_alive(), 'the proxy goes on accepting'
        self.listener.close()
        self.refuse()

    @staticmethod
    def _break(pair: Pair) -> None:
        for end in pair:
            try:
                end.shutdown(socket.SHUT_RDWR)
            except OSError:
                pass

    def _accept(self) -> None:
        while True:
            try:
                client, _ = self.listener.accept()
            except OSError:
                return
            threading.Thread(target=self._serve, args=(client,),
                             daemon=True).start()

    def _serve(self, client: socket.socket) -> None:
        try:
            server = socket.create_connection(self.target, 30, self.source)
        except OSError:
            client.close()
            return
        pair = (client, server)
        with self.lock:
            self.pairs.append(pair)
            if self.refusing:
                self._break(pair)
        ways = {client.fileno(): (client, server, 'up'),
                server.fileno(): (server, client, 'down')}
        poll = select.poll()
        for fd in ways:
            poll.register(fd, select.POLLIN)
        try:
            while True:
                for fd, _ in poll.poll():
                    source, sink, way = ways[fd]
                    data = source.recv(65536)
                    if not data or not self._pass(data, sink, way):
                        return
        except OSError:
            pass
        finally:
            with self.lock:
                self.pairs.remove(pair)
            self._break(pair)
            client.close()
            server.close()

    def _pass(self, data: bytes, sink: socket.socket, way: str) -> bool:
        """Forwards data. Returns false if the connection must now break."""
        with self.lock:
            left = self.left[way]
            cut = left is not None and left <= len(data)
            if cut:
                data = data[:left]
                self.left[way], self.again = self.again, None
                self.cuts += 1
            elif left is not None:
                self.left[way] = left - len(data)
            self.bytes[way] += len(data)
        if way == 'down' or not self.holding:
            sink.sendall(data)
        return not cut


# The header of a checkStat operation in a multi, which a move sends.
CHECK_STAT = (1010).to_bytes(4, 'big') + b'\0' + b'\xff' * 4


class Pauser(Proxy):
    """pause_at(marker, n) delays the nth piece of a client's data that
    contains the marker, and the rest of that connection, until resume(). New
    connections wait too, because libcorral soon replaces a silent one."""

    def __init__(self, target: Tuple[str, int]) -> None:
        self.marker, self.pieces = b'', 0
        self.paused, self.resumed = threading.Event(), threading.Event()
        super().__init__(target)

    def pause_at(self, marker: bytes, pieces: int = 1) -> None:
        self.paused.clear()
        self.resumed.clear()
        self.marker, self.pieces = marker, pieces

    def wait_for_pause(self) -> None:
        assert self.paused.wait(60), 'no client sent %r' % self.marker

    def resume(self) -> None:
        self.resumed.set()

    def _serve(self, client: socket.socket) -> None:
        if self.paused.is_set():
            self.resumed.wait(60)
        super()._serve(client)

    def _pass(self, data: bytes, sink: socket.socket, way: str) -> bool:
        if way == 'up' and self.pieces > 0 and self.marker in data:
            self.pieces -= 1
            if self.pieces == 0:
                self.paused.set()
                self.resumed.wait(60)
        return super()._pass(data, sink, way)


class Withholder(Proxy):
    """Withholds the replies from when a client sends the marker first until it
    sends the marker last. A client that waits for those replies is stuck."""

    def __init__(self, target: Tuple[str, int], first: bytes,
                 last: bytes) -> None:
        self.first, self.last = first, last
        self.sent = self.withheld = b''
        super().__init__(target)

    def _pass(self, data: bytes, sink: socket.socket, way: str) -> bool:
        if way == 'up':
            self.sent += data
        elif self.first in self.sent and self.last not in self.sent:
            self.withheld += data
            return True
        else:
            data, self.withheld = self.withheld + data, b''
        return super()._pass(data, sink, way)


class Interrupter(Proxy):
    """Breaks the connection at a chosen request, and then refuses connections
    until allow() is called. The attribute lost_request holds that request."""

    def __init__(self, target: Tuple[str, int]) -> None:
        self.opcodes: Tuple[int, ...] = ()
        self.deliver = False
        self.lost_xid: Optional[int] = None
        self.lost_request = b''
        super().__init__(target)

    def lose(self, opcodes: Tuple[int, ...], deliver: bool) -> None:
        """Loses the next request with one of the opcodes or, if deliver is
        true, only its reply."""
        self.deliver, self.opcodes = deliver, opcodes

    def wait_for_loss(self) -> None:
        wait_for(lambda: self.refusing, 'the connection to break')

    def _pass(self, data: bytes, sink: socket.socket, way: str) -> bool:
        at = 0
        while at + 12 <= len(data):
            size, xid, opcode = struct.unpack_from('>Iii', data, at)
            if way == 'up' and opcode in self.opcodes:
                self.opcodes, self.lost_xid = (), xid
                self.lost_request = data[at:at + 4 + size]
            if xid == self.lost_xid and (way == 'down') == self.deliver:
                self.lost_xid = None
                self.refuse()
                return False
            at += 4 + size
        return super()._pass(data, sink, way)
