"""Holds the lock PATH with kazoo. For tests/bench/guard.py: see holders.py."""

import os
import sys

from kazoo.client import KazooClient

zk = KazooClient(os.environ['CORRAL_SERVERS'], timeout=30)
zk.start()
zk.Lock(sys.argv[1]).acquire()
print('held', flush=True)
if sys.stdin.readline():
    taken = []
    while True:
        taken.append(b'x' * (1 << 20))
