"""A proxy that records what an eavesdropper would see."""

import socket
from typing import Tuple

from harness.proxy import Proxy


class Wiretap(Proxy):
    """The attribute seen contains all bytes that clients have sent."""

    def __init__(self, target: Tuple[str, int],
                 address: Tuple[str, int] = ('127.0.0.1', 0)) -> None:
        self.seen = bytearray()
        super().__init__(target, address)

    def _pass(self, data: bytes, sink: socket.socket, way: str) -> bool:
        if way == 'up':
            self.seen.extend(data)
        return super()._pass(data, sink, way)
