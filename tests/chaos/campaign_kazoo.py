"""The kazoo lock holder of campaign_proxied.py, which describes the arguments
and the events."""

import itertools
import json
import os
import sys
import threading
import time
from typing import Any, List

from kazoo.client import KazooClient, KazooState
from kazoo.exceptions import KazooException
from kazoo.handlers.threading import KazooTimeoutError

PAUSE_S = 0.05
ROOT, HOSTS = sys.argv[1], sys.argv[6]
SITE, SITES, LIFE = int(sys.argv[2]), int(sys.argv[3]), int(sys.argv[8])


def hold(client: KazooClient, lock: int, attempt: int,
         timeout_ms: int) -> None:
    path = '%s/%d' % (ROOT, lock)
    suspended = threading.Event()
    states: List[str] = []

    def report(event: str, **more: Any) -> None:
        os.write(1, json.dumps(dict(
            t=time.monotonic_ns() // 1000, w=SITE, i=LIFE,
            n=attempt * 1000 + lock, lock=lock, e=event, **more
        )).encode() + b'\n')

    def on_state(state: str) -> None:
        if state == KazooState.SUSPENDED and not suspended.is_set():
            report('lost')
            suspended.set()
        elif state == KazooState.CONNECTED and suspended.is_set() and \
                KazooState.LOST not in states:
            report('state', state='connected')
        states.append(state)

    client.add_listener(on_state)
    client.start()
    while LIFE == 0 and attempt == 0 and lock // 2 % SITES != SITE and \
            not client.get_children(path):
        time.sleep(4 * PAUSE_S)
    mutex = client.Lock(path)
    if not mutex.acquire() or suspended.is_set():
        return
    report('got', token=int(mutex.node[-10:]), timeout=timeout_ms)
    while not suspended.wait(PAUSE_S if lock % 2 == 1 else None):
        client.exists_async(path)
    time.sleep(timeout_ms / 1000)


def contend(lock: int, timeout_ms: int) -> None:
    for attempt in itertools.count():
        client = KazooClient(HOSTS, timeout=timeout_ms / 1000,
                             connection_retry=dict(max_tries=-1, max_delay=1))
        try:
            hold(client, lock, attempt, timeout_ms)
        except (KazooException, KazooTimeoutError) as error:
            print('lock %d: %r' % (lock, error), file=sys.stderr)
        client.stop()
        client.close()


if __name__ == '__main__':
    for number, timeout in enumerate(sys.argv[4].split(',')):
        threading.Thread(target=contend, args=(number, int(timeout))).start()
