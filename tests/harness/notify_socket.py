"""A stand-in for the notification socket of systemd."""

import os
import socket
import tempfile
import time
from typing import List

DEADLINE_S = 60.0


class Manager:
    """Listens on the socket in NOTIFY_SOCKET, and collects notifications."""

    def __init__(self, watchdog_us: int = 0) -> None:
        self.place = tempfile.TemporaryDirectory(prefix='corral-notify-')
        path = os.path.join(self.place.name, 'socket')
        self.socket = socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM)
        self.socket.bind(path)
        self.env = {'NOTIFY_SOCKET': path}
        if watchdog_us:
            self.env['WATCHDOG_USEC'] = str(watchdog_us)
        self.lines: List[str] = []

    def wait_for(self, beginning: str) -> str:
        """Returns the next line with this prefix, and discards earlier
        lines."""
        end = time.monotonic() + DEADLINE_S
        passed = []
        while True:
            while self.lines:
                line = self.lines.pop(0)
                if line.startswith(beginning):
                    return line
                passed.append(line)
            self.socket.settimeout(max(end - time.monotonic(), 0.001))
            try:
                self.lines = self.socket.recv(4096).decode().split('\n')
            except socket.timeout:
                raise AssertionError('no %s, but %s' % (beginning, passed))

    def __enter__(self) -> 'Manager':
        return self

    def __exit__(self, *_: object) -> None:
        self.socket.close()
        self.place.cleanup()
