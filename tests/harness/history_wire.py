"""The operation history on the wire, without libcorral: the numbers of
proto/history.h, and a session that asks for whole answers."""

import struct
import time
from typing import Any, Dict, List, Sequence, Tuple

from harness import zkwire
from harness.zkwire import Reply

LOG, STATE, CHANGES, CHAPTERS, FORGET = range(1, 6)
NOW, START = -1, -2
ALL = -1  # depths
BY_TIME, VALUES, EXACT_ACLS, ONLY_DELETED, WATCH = 1, 2, 4, 8, 16
CLOCK_WENT_BACK, WATCHING, VALUES_WITHHELD = 1, 2, 64
ANSWERED, UNKNOWN, BUSY, OFF = range(4)
(NODE, CREATED, SET, ACL_SET, DELETED, EXPIRED, APPEARED, GONE,
 GAP) = range(9)
NAME_ONLY, FORGOTTEN, DATA_LOST, ACL_MASKED, WITHHELD = 1, 2, 4, 8, 256

Fields = Dict[str, Any]
Request = Tuple[str, Fields]

# A configuration line with which local clients read past values. ACLs still
# apply to them.
READS_PAST = 'administrators=ip:127.0.0.1\n'


def subscription(grant: bytes = bytes(18)) -> bytes:
    """Returns a request's subscription, which relies on the grant alone."""
    return grant + struct.pack('>qi', NOW, 0)


class Wire(zkwire.Conn):
    """A session with a digest's login, or without one. A lost connection is
    a ConnectionError."""

    def __init__(self, address: Tuple[str, int], login: str = '',
                 source: str = '127.0.0.1', timeout_ms: int = 30000) -> None:
        super().__init__(address, 60, (source, 0))
        self.received = b''  # the last reply as it came
        if not self.handshake(timeout=timeout_ms):
            super().close()
            raise ConnectionRefusedError('no session')
        if login:
            self.must('auth', scheme='digest', auth=login)

    def send_each(self, requests: Sequence[Request]) -> None:
        self.send(b''.join(zkwire.request(1, op, **fields) for op,
                           fields in requests))

    def take(self, op: str) -> Reply:
        while (frame := self.read_frame(60)) is not None:
            reply: Reply = zkwire.parse_reply(frame, lambda _: op)
            if reply.xid != -1:
                self.received = frame
                return reply
            self.events.append(reply)
        raise ConnectionResetError('closed by the server')

    def each(self, requests: Sequence[Request]) -> List[Reply]:
        self.send_each(requests)
        return [self.take(op) for op, _ in requests]

    def page(self, question: int, path: str, **fields: Any) -> Fields:
        """With the reply's code as 'error'. It asks again while the server is
        busy."""
        end = time.monotonic() + 120
        while True:
            _, _, error, body = self.each([('history', dict(
                fields, question=question, path=path))])[0]
            if error or body['outcome'] != BUSY:
                return dict(body, error=error, outcome=body.get('outcome'),
                            entries=body.get('entries') or [],
                            chapters=body.get('chapters') or [])
            assert time.monotonic() < end, 'the history stays busy'

    def query(self, question: int, path: str, **fields: Any) -> Fields:
        """The last page, with the entries of all."""
        entries: List[Fields] = []
        while True:
            page = self.page(question, path, **fields)
            entries += page['entries']
            if page['outcome'] != ANSWERED or page['next'] is None:
                return dict(page, entries=entries)
            fields.update(next=page['next'], zxid=page['zxid'],
                          options=fields.get('options', 0) & ~BY_TIME)

    def close(self) -> None:
        try:
            self.each([('closeSession', {})])
        except OSError:
            pass  # then it expires
        super().close()
