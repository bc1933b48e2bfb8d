"""The kazoo client of busy_writers.py, which describes the arguments,
the commands and the requests."""

import functools
import itertools
import logging
import os
import sys
import threading
from typing import Any

from kazoo.client import KazooClient
from kazoo.exceptions import ZookeeperError
from kazoo.retry import KazooRetry

REJECTIONS = -101, -103, -110  # NoNode, BadVersion and NodeExists
READS = 'READS' in os.environ


def say(line: str) -> None:
    os.write(1, line.encode() + b'\n')  # Threads must not mix their lines.


class Connection:
    def __init__(self, name: str, host: str, depth: str) -> None:
        self.stream = name + '.0'
        self.depth = int(depth)
        self.permits = threading.Semaphore(self.depth)
        self.failed = False
        self.client = KazooClient(host, 40, connection_retry=KazooRetry(
            max_tries=-1, max_delay=0.2), command_retry=KazooRetry(
            max_tries=-1, max_delay=0.2))
        self.client.start(60)

    def send(self, root: str, number: int) -> Any:
        parent, contended = root + '/' + self.stream, root + '/contended'
        if number % 20 == 9:
            call = self.client.get_async if READS else self.client.delete_async
            return call('%s/%d-%010d' % (parent, number + 1,
                                         number // 20 * 15 + 9))
        if number % 20 == 11:
            return self.client.create_async(contended)
        if number % 20 == 14:
            return self.client.set_async(contended, b'', version=0)
        if number % 20 == 17:
            return self.client.delete_async(contended)
        if number % 20 == 19:
            return self.client.sync_async(parent)
        return self.client.create_async('%s/%d-' % (parent, number),
                                        sequence=True)

    def complete(self, number: int, result: Any) -> None:
        try:
            outcome = '0 %s' % (result.get(),)
        except ZookeeperError as error:
            outcome = '%d -' % error.code
            if error.code not in REJECTIONS:
                self.failed = True
        say('%s %d %s' % (self.stream, number, outcome))
        self.permits.release()

    def write_until_stopped(self, root: str, stop: threading.Event) -> None:
        self.failed = False
        for number in itertools.count():
            self.permits.acquire()
            if stop.is_set() or self.failed:
                break
            self.send(root, number).rawlink(
                functools.partial(self.complete, number))
        for _ in range(self.depth - 1):
            self.permits.acquire()
        self.permits.release(self.depth)


def main() -> None:
    logging.disable(logging.WARNING)
    connections = [Connection(*word.split(',')) for word in sys.argv[1:]]
    while True:
        for connection in connections:
            connection.client.retry(connection.client.exists, '/')
        say('idle')
        root = sys.stdin.readline().strip()
        if not root:
            return
        stop = threading.Event()
        threads = [threading.Thread(target=connection.write_until_stopped,
                                    args=(root, stop))
                   for connection in connections]
        for thread in threads:
            thread.start()
        sys.stdin.readline()
        stop.set()
        for thread in threads:
            thread.join()


if __name__ == '__main__':
    main()
