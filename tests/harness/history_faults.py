"""Injects faults into the history of a running server."""

import contextlib
import glob
import os
import select
from typing import Iterator

from harness import zkwire
from harness.checks import wait_for
from harness.corral_server import CorralServer
from harness.history_wire import BUSY, VALUES


@contextlib.contextmanager
def blocked_history(server: CorralServer, path: str) -> Iterator[None]:
    """Blocks the history thread by making it open a pipe instead of a log
    segment, so that the server rejects all queries as busy. The znode's
    history must contain a value that is not empty."""
    login = server.operator_login()
    with zkwire.open_session(server.address, login, timeout=40000) as first, \
            zkwire.open_session(server.address, login,
                                timeout=40000) as second:
        # Update the index first, because indexing must not open the pipe.
        wait_for(lambda: first.must('history', path=path).body['outcome'] !=
                 BUSY, 'the index')
        live, = glob.glob(server.data_dir + '/log.1.*')
        pipe = server.data_dir + '/history/' + os.path.basename(live)
        os.mkfifo(pipe)
        try:
            for conn in first, second:
                conn.send_request(1, 'history', path=path, options=VALUES)
            assert select.select([first.sock, second.sock], [], [], 20)[0]
            yield
        finally:
            # Move the pipe away first, so that no other query opens it.
            moved = server.directory + '/pipe'
            os.rename(pipe, moved)
            os.close(os.open(moved, os.O_RDWR))
            os.unlink(moved)
