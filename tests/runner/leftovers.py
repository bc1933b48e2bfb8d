"""Removes the operator sockets that killed servers leave outside the clone."""

import contextlib
import glob
import os
import socket
from typing import Iterator

# The default directory of operator sockets (see proto/operator_socket.h).
SOCKETS = '/tmp/corral-%d' % os.geteuid()


def remove_if_stale(path: str) -> None:
    with contextlib.suppress(OSError), socket.socket(socket.AF_UNIX) as probe:
        probe.setblocking(False)
        try:
            probe.connect(path)
        except ConnectionRefusedError:
            os.remove(path)


@contextlib.contextmanager
def removed() -> Iterator[None]:
    """Removes the new operator sockets on which no server listens anymore."""
    existed = os.path.exists(SOCKETS)
    earlier = set(glob.glob(SOCKETS + '/*.sock'))
    try:
        yield
    finally:
        for path in set(glob.glob(SOCKETS + '/*.sock')) - earlier:
            remove_if_stale(path)
        if not existed:
            with contextlib.suppress(OSError):  # A server may still use it.
                os.rmdir(SOCKETS)
