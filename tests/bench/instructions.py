#!/usr/bin/env python3
"""Compares the instructions per request of corrald and an older build.

callgrind, which is part of valgrind, counts the instructions of a whole
process. Each server therefore runs twice, with N and with 3N sequential
requests, and the difference is attributed to the requests. Timers can only add
instructions, so the table shows the minimum of the rounds. Build both servers
with the same options.

The script exits with status 1 if a request takes over 3% more instructions.
Gets inside and outside a subtree ACL (fence) are compared with plain gets of
the older build, and may take 5% more."""

import functools
import os
import re
import sys
from typing import Callable, Dict, List, Tuple

from benchlib import Options, Table
from harness import zkwire
from harness.corral_server import CorralServer
from harness.programs import CORRALD

MOST, MOST_WITH_A_FENCE = 1.03, 1.05
DATA = b'x' * 100


class Counted(CorralServer):  # type: ignore[misc]
    def __init__(self, corrald: str, config: str) -> None:
        self.corrald = corrald
        super().__init__('tickTime=2000\nmaxClientCnxns=0\nforceSync=no\n' +
                         config, deadline_s=120.0)

    def command(self) -> List[str]:
        return ['valgrind', '--tool=callgrind', os.path.abspath(self.corrald),
                *super().command()[1:]]

    def count(self) -> int:
        """Stops the server, and returns the total that callgrind logs."""
        self.stop(120.0)
        found = re.findall(r'Collected : (\d+)', self.log_text())
        assert found, self.log_text()[-2000:]
        return int(found[-1])


def connected(server: CorralServer) -> zkwire.Conn:
    conn = zkwire.Conn(server.address, 120)
    conn.handshake()
    return conn


def made(conn: zkwire.Conn) -> None:
    reply, _ = conn.call(1, 'create', path='/n', data=DATA)
    assert reply is not None and reply.err == 0, reply


def get(server: CorralServer, count: int) -> None:
    conn = connected(server)
    made(conn)
    for xid in range(2, count + 2):
        conn.call(xid, 'getData', path='/n', watch=False)
    conn.close()


def get_with_a_fence(name: str, server: CorralServer, count: int) -> None:
    """Runs gets with a subtree ACL on /NAME that admits local clients."""
    conn = connected(server)
    with open(server.operator_file) as file:
        scheme, password = file.read().strip().split(':', 1)
    conn.call(-4, 'auth', scheme=scheme, auth=password)
    for path, acl in (('', (31, 'super', 'fences')),
                      ('/%2F' + name, (31, 'ip', '127.0.0.1'))):
        reply, _ = conn.call(1, 'create', path='/zookeeper/fences' + path,
                             acl=[acl])
        assert reply is not None and reply.err == 0, reply
    conn.close()
    # Restart, because a second identity would activate fair queuing.
    server.restart()
    get(server, count)


def set_data(server: CorralServer, count: int) -> None:
    conn = connected(server)
    made(conn)
    for xid in range(2, count + 2):
        conn.call(xid, 'setData', path='/n', data=DATA, version=-1)
    conn.close()


def connect(server: CorralServer, count: int) -> None:
    for _ in range(count):
        conn = connected(server)
        conn.call(1, 'closeSession')
        conn.close()


Load = Callable[[CorralServer, int], None]
# Each row has one load for the older build and one for the current build.
LOADS: Dict[str, Tuple[Load, Load]] = {
    'get 100 B': (get, get),
    'get behind a fence': (get, functools.partial(get_with_a_fence, 'n')),
    'get beside a fence': (get, functools.partial(get_with_a_fence, 'o')),
    'set 100 B': (set_data, set_data),
    'connect and close': (connect, connect),
}


def per_request(corrald: str, load: Load, count: int,
                config: str = '') -> float:
    counts = []
    for requests in count, 3 * count:
        server = Counted(corrald, config)
        try:
            load(server, requests)
            counts.append(server.count())
        finally:
            server.close()
    return (counts[1] - counts[0]) / (2 * count)


def main() -> int:
    parser = Options(__doc__, rounds=3)
    parser.add_argument('old', metavar='OLD_CORRALD')
    parser.add('count', 2000, 'the number of requests, N')
    args = parser.parse_args()
    more = False
    table = Table('instructions', 'old', 'new', 'ratio')
    for name, loads in LOADS.items():
        old, new = [min(per_request(corrald, load, args.count)
                        for _ in range(args.rounds))
                    for corrald, load in
                    zip((args.old, CORRALD), loads)]
        more |= new / old > (MOST if loads[0] is loads[1]
                             else MOST_WITH_A_FENCE)
        table.row(name, old, new, '%.3f' % (new / old))
    return 1 if more else 0


if __name__ == '__main__':
    sys.exit(main())
