"""The operation history on the wire, without libcorral: the numbers of
proto/history.h, and a session that asks for whole answers."""

import time
from typing import Any, Dict, List, Optional, Sequence, Tuple

from harness import zkwire

LOG, STATE, CHANGES, CHAPTERS, FORGET = range(1, 6)
NOW, START = -1, -2
ALL = -1  # depths
BY_TIME, VALUES, EXACT_ACLS, ONLY_DELETED, WATCH = 1, 2, 4, 8, 16
ANSWERED, UNKNOWN, BUSY, OFF = range(4)
(NODE, CREATED, SET, ACL_SET, DELETED, EXPIRED, APPEARED, GONE,
 GAP) = range(9)
NAME_ONLY, FORGOTTEN, DATA_LOST, ACL_MASKED = 1, 2, 4, 8
NO_NODE, NO_AUTH = -101, -102

Fields = Dict[str, Any]
Request = Tuple[str, Fields]
Reply = Tuple[int, int, Any]  # zxid, error, body


class Wire:
    """A session with a digest's login, or without one. A lost connection is
    a ConnectionError."""

    def __init__(self, address: Tuple[str, int], login: str = '',
                 source: str = '127.0.0.1', timeout_ms: int = 30000) -> None:
        self.link = zkwire.Conn(address, 60, (source, 0))
        self.events: List[Any] = []
        self.received = b''  # the last reply as it came
        if not self.link.handshake(timeout=timeout_ms):
            self.link.close()
            raise ConnectionRefusedError('no session')
        if login:
            self.must('auth', scheme='digest', auth=login)

    def send(self, requests: Sequence[Request]) -> None:
        self.link.send(b''.join(zkwire.request(1, op, **fields)
                                for op, fields in requests))

    def take(self, op: str) -> Reply:
        while (frame := self.link.read_frame(60)) is not None:
            xid, zxid, error, body = zkwire.parse_reply(frame, lambda _: op)
            if xid != -1:
                self.received = frame
                return zxid, error, body
            self.events.append(body)
        raise ConnectionResetError('closed by the server')

    def each(self, requests: Sequence[Request]) -> List[Reply]:
        self.send(requests)
        return [self.take(op) for op, _ in requests]

    def must(self, op: str, **fields: Any) -> Reply:
        reply, = self.each([(op, fields)])
        assert reply[1] == 0, (op, fields, reply)
        return reply

    def page(self, question: int, path: str, **fields: Any) -> Fields:
        """With the reply's code as 'error'. It asks again while the server is
        busy."""
        end = time.monotonic() + 120
        while True:
            _, error, body = self.each([('history', dict(
                fields, question=question, path=path))])[0]
            if error or body['outcome'] != BUSY:
                return dict(body, error=error, outcome=body.get('outcome'),
                            entries=body.get('entries') or [],
                            chapters=body.get('chapters') or [])
            assert time.monotonic() < end, 'the history stays busy'

    def ask(self, question: int, path: str, **fields: Any) -> Fields:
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
        self.link.close()

    def __enter__(self) -> 'Wire':
        return self

    def __exit__(self, *error: Optional[Any]) -> None:
        self.close()
