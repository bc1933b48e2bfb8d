"""A DNS server in a private network namespace. Tests can stop it while servers
resolve each other's names, and it never replies to IPv6 queries."""

import os
import socket
import struct
import subprocess
import sys
import tempfile
import threading
from typing import Optional

INSIDE = 'CORRAL_NAMES'
ADDRESS, IPV6_ADDRESS = 1, 28


def enter() -> bool:
    """Executes this program again in new mount and network namespaces. Returns
    true inside them, and false if they cannot be created."""
    if os.environ.get(INSIDE):
        return True
    if subprocess.run(['unshare', '-mn', 'true'], stdout=subprocess.DEVNULL,
                      stderr=subprocess.DEVNULL).returncode != 0:
        return False
    os.environ[INSIDE] = 'yes'
    os.execvp('unshare', ['unshare', '-mn', sys.executable] + sys.argv)


class NameServer:
    """Resolves every name to 127.0.0.1. It replaces the resolver configuration
    of the mount namespace, so call enter() first."""

    def __init__(self) -> None:
        self.socket: Optional[socket.socket] = None
        self.files = tempfile.TemporaryDirectory(prefix='names-')
        subprocess.run(['ip', 'link', 'set', 'lo', 'up'], check=True)
        for path, text in (('/etc/resolv.conf', 'nameserver 127.0.0.1\n'),
                           ('/etc/hosts', '127.0.0.1 localhost\n')):
            name = os.path.join(self.files.name, os.path.basename(path))
            with open(name, 'w') as out:
                out.write(text)
            subprocess.run(['mount', '--bind', name, path], check=True)
        self.there()

    def there(self) -> None:
        if self.socket is None:
            self.socket = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
            self.socket.bind(('127.0.0.1', 53))
            self.thread = threading.Thread(
                target=self.answer, args=(self.socket,), daemon=True)
            self.thread.start()

    def gone(self) -> None:
        """Stops the server and closes its port."""
        if self.socket is not None:
            self.socket.sendto(b'', self.socket.getsockname())
            self.thread.join()
            self.socket = None

    @staticmethod
    def answer(at: socket.socket) -> None:
        while True:
            question, asker = at.recvfrom(512)
            if not question:
                at.close()
                return
            end = question.index(b'\0', 12) + 5
            kind, = struct.unpack('>H', question[end - 4:end - 2])
            if kind == IPV6_ADDRESS:
                continue
            address = b''
            if kind == ADDRESS:
                address = b'\xc0\x0c' + struct.pack(
                    '>HHIH', ADDRESS, 1, 0, 4) + socket.inet_aton('127.0.0.1')
            at.sendto(question[:2] + b'\x81\x80' +
                      struct.pack('>HHHH', 1, bool(address), 0, 0) +
                      question[12:end] + address, asker)

    def close(self) -> None:
        self.gone()
        for path in ('/etc/resolv.conf', '/etc/hosts'):
            subprocess.run(['umount', path], check=True)
        self.files.cleanup()

    def __enter__(self) -> 'NameServer':
        return self

    def __exit__(self, *_: object) -> None:
        self.close()
