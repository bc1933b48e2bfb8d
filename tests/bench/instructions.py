#!/usr/bin/python3
"""How many instructions of corrald a request takes, as a Markdown table.

    tests/bench/instructions.py OLD_CORRALD [--count N] [--rounds N]

Compares the built corrald with OLD_CORRALD, and needs valgrind. callgrind
counts the instructions of a whole process. So each server runs twice, with N
and with 3 N requests, one after the other on one connection; the difference
belongs to the requests. Timers run meanwhile and can only add to it, so the
least of the rounds is printed. Exits with 1 when a request takes over 3 %
more. Build both servers alike. The older one needs no fences: gets behind and
beside one are compared with its plain gets, and may take 5 % more."""

import argparse
import functools
import os
import re
import sys
from typing import Callable, Dict, List, Tuple

ROOT = os.path.abspath(os.path.join(os.path.dirname(__file__), '..', '..'))
sys.path.insert(0, os.path.join(ROOT, 'tests'))
from harness import zkwire  # noqa: E402
from harness.corral_server import CorralServer  # noqa: E402
from harness.programs import CORRALD  # noqa: E402

MOST, MOST_WITH_A_FENCE = 1.03, 1.05
DATA = b'x' * 100


class Counted(CorralServer):  # type: ignore[misc]
    def __init__(self, corrald: str, config: str) -> None:
        self.corrald = corrald
        super().__init__('tickTime=2000\nmaxClientCnxns=0\nforceSync=no\n' +
                         config, deadline_s=120.0)

    def command(self) -> List[str]:
        return ['valgrind', '--tool=callgrind',
                '--callgrind-out-file=/dev/null', os.path.abspath(self.corrald)
                ] + list(super().command())[1:]

    def count(self) -> int:
        """Ends the server. callgrind says its count last."""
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
    assert reply is not None and reply[2] == 0, reply


def get(server: CorralServer, count: int) -> None:
    conn = connected(server)
    made(conn)
    for xid in range(2, count + 2):
        conn.call(xid, 'getData', path='/n', watch=False)
    conn.close()


def get_with_a_fence(name: str, server: CorralServer, count: int) -> None:
    """The fence lets this machine's clients in by their address."""
    conn = connected(server)
    with open(os.path.join(server.data_dir, 'operator.auth')) as file:
        scheme, password = file.read().strip().split(':', 1)
    conn.call(-4, 'auth', scheme=scheme, auth=password)
    for path, acl in (('', (31, 'super', 'fences')),
                      ('/%2F' + name, (31, 'ip', '127.0.0.1'))):
        reply, _ = conn.call(1, 'create', path='/zookeeper/fences' + path,
                             acl=[acl])
        assert reply is not None and reply[2] == 0, reply
    conn.close()
    server.restart()  # or the operator and the client would take turns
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
# For the older server, and for ours.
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
    parser = argparse.ArgumentParser(
        description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument('old')
    parser.add_argument('--count', type=int, default=2000)
    parser.add_argument('--rounds', type=int, default=3)
    args = parser.parse_args()
    more = False
    print('| instructions | old | new | ratio |\n|---|---|---|---|')
    for name, loads in LOADS.items():
        old, new = [min(per_request(corrald, load, args.count)
                        for _ in range(args.rounds))
                    for corrald, load in
                    zip((args.old, CORRALD), loads)]
        more |= new / old > (MOST if loads[0] is loads[1]
                             else MOST_WITH_A_FENCE)
        print('| %s | %.0f | %.0f | %.3f |' % (name, old, new, new / old),
              flush=True)
    return 1 if more else 0


if __name__ == '__main__':
    sys.exit(main())
