#!/usr/bin/env python3
"""An application that is unaware of the guard. It holds an ephemeral znode
until its input ends or it is killed.

    guard_holder.py PATH

Prints "held PID SESSION", or "exists" if the znode already exists. Then reads
these commands from the standard input, one per line:

    ask     prints "mine" if the znode exists and belongs to the session
    exec    executes this program again in place, and resumes the session
    daemon  does the same in a child process, whose parent exits"""

import os
import sys
from typing import List

import kazoo.exceptions
from kazoo.client import KazooClient

TIMEOUT_S = 40.0
SESSION = 'HOLDER_SESSION'


def say(*words: object) -> None:
    os.write(1, (' '.join(str(word) for word in words) + '\n').encode())


def go_on(zk: KazooClient, argv: List[str]) -> None:
    """Executes this program again, which closes the session's connection."""
    session, password = zk.client_id
    os.environ[SESSION] = '%d %s' % (session, password.hex())
    os.execv(sys.executable, [sys.executable] + argv)


def main() -> None:
    path = sys.argv[1]
    before = os.environ.get(SESSION)
    client_id = None
    if before is not None:
        number, password = before.split()
        client_id = int(number), bytes.fromhex(password)
    zk = KazooClient(os.environ['CORRAL_SERVERS'], timeout=TIMEOUT_S,
                     client_id=client_id)
    zk.start(timeout=60)
    if before is None:
        try:
            zk.create(path, ephemeral=True, makepath=True)
        except kazoo.exceptions.NodeExistsError:
            say('exists')
            os._exit(3)
    say('held', os.getpid(), zk.client_id[0])
    while True:
        # Avoid sys.stdin, whose buffer would consume input that is meant for
        # the program after an exec.
        line = b''
        while not line.endswith(b'\n'):
            byte = os.read(0, 1)
            if not byte:
                os._exit(0)
            line += byte
        word = line.decode().strip()
        if word == 'ask':
            stat = zk.retry(zk.exists, path)
            say('mine' if stat is not None and
                stat.ephemeralOwner == zk.client_id[0] else 'lost')
        elif word == 'exec':
            go_on(zk, sys.argv)
        elif word == 'daemon':
            if os.fork() != 0:
                os._exit(0)
            os.setsid()
            go_on(zk, sys.argv)


if __name__ == '__main__':
    main()
