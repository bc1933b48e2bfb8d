"""A client of an ensemble that writes all the time, in one session.
Without kazoo the program ends with status 77."""

import logging
import sys
import threading
import time
from typing import List

from corral_server import wait_for

try:
    from kazoo import exceptions
    from kazoo.client import KazooClient
    from kazoo.retry import KazooRetry
    logging.getLogger('kazoo').setLevel(logging.CRITICAL)
except ImportError:
    print('skipped: no kazoo')
    sys.exit(77)


class Writer:
    """Adds a znode again and again, in one session."""

    def __init__(self, hosts: str) -> None:
        self.zk = KazooClient(hosts, timeout=20, connection_retry=KazooRetry(
            max_tries=-1, delay=0.01, max_delay=0.1))
        self.zk.start(60)
        self.session = self.zk.client_id[0]
        self.zk.create('/all')
        self.zk.create('/here', ephemeral=True)
        self.count = 0
        self.longest_s = 0.0  # between two writes
        self.error = ''
        self.ends = threading.Event()
        self.thread = threading.Thread(target=self.run, daemon=True)
        self.thread.start()

    def run(self) -> None:
        last = time.monotonic()
        while not self.ends.wait(0.01) and not self.error:
            try:
                self.zk.create('/all/%d' % self.count)
                self.count += 1
                self.longest_s = max(self.longest_s, time.monotonic() - last)
                last = time.monotonic()
            except exceptions.NodeExistsError:
                self.count += 1  # it was done, and the answer was lost
            except (exceptions.ConnectionLoss, exceptions.SessionMovedError,
                    exceptions.ConnectionClosedError):
                pass
            except Exception as e:
                self.error = repr(e)

    def check_at(self, hosts: List[str]) -> None:
        """Everything is on each of them."""
        count = self.count
        wait_for(lambda: self.count > count or self.error, 'a write', 60)
        assert not self.error, self.error
        for host in hosts:
            zk = KazooClient('%s:2181' % host)
            zk.start(60)
            zk.sync('/')
            there = set(zk.get_children('/all'))
            missing = set(map(str, range(count))) - there
            assert not missing, (host, missing)
            assert zk.exists('/here').ephemeralOwner == self.session
            zk.stop()
            zk.close()

    def end(self) -> None:
        self.ends.set()
        self.thread.join(30)
        self.zk.stop()
        self.zk.close()
