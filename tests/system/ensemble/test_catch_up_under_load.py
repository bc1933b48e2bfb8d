#!/usr/bin/env python3
"""A lagging follower catches up while writers keep the leader saturated. The
tests count the writes that overtake the follower instead of measuring time."""

import concurrent.futures
import contextlib
import threading
from typing import Iterator

from harness import named_tests, zkwire
from harness.checks import equal, wait_for
from harness.ensemble import Ensemble, Member
from harness.programs import SMALL_QUARANTINE

DEADLINE_S = 120
WRITERS = 4
# This lag exceeds the leader's cache and its send window several times.
LAG_BYTES = 24000000


def last_zxid(server: Member) -> int:
    return int(server.info(DEADLINE_S).get('Zxid', '0'), 16)


@contextlib.contextmanager
def saturated(leader: Member, size: int) -> Iterator[None]:
    """Keeps 2 MB in flight for each writer. Every write must succeed."""
    stop = threading.Event()

    def write(path: str) -> None:
        with zkwire.open_session(leader.address, timeout_s=DEADLINE_S) as conn:
            conn.must('create', path=path, data=b'')
            pending = 0
            while not stop.is_set():
                conn.send_request(conn.next_xid(), 'setData', path=path,
                                  data=bytes(size))
                pending += size
                if pending >= 2000000:
                    equal(conn.read_reply().err, 0)
                    pending -= size

    with concurrent.futures.ThreadPoolExecutor(WRITERS) as pool:
        writers = [pool.submit(write, '/w%d' % i) for i in range(WRITERS)]
        try:
            yield
        finally:
            stop.set()
        for writer in writers:
            writer.result()


def wait_for_lag(leader: Member, size: int) -> None:
    target = last_zxid(leader) + LAG_BYTES // size
    wait_for(lambda: last_zxid(leader) >= target, 'writes', DEADLINE_S)


def wait_until_caught_up(follower: Member, leader: Member, size: int) -> None:
    first = last_zxid(leader)

    def is_current() -> bool:
        last = last_zxid(leader)
        assert (last - first) * size < 60 * LAG_BYTES, 'the follower starves'
        return (last - last_zxid(follower)) * size <= 2000000

    wait_for(is_current, 'a current follower', DEADLINE_S)
    print('caught up after %d writes' % (last_zxid(leader) - first))
    with zkwire.open_session(follower.address, timeout_s=DEADLINE_S) as conn:
        conn.must('setData', path='/w0', data=b'')


def check_catch_up(size: int, config: str) -> None:
    env = SMALL_QUARANTINE if 'memoryMax' in config else {}
    with Ensemble(3, config=config, env=env) as ensemble:
        ensemble.start().wait_serving()
        leader, follower = ensemble.leader(), ensemble.followers()[0]
        with saturated(leader, size):
            follower.pause()
            wait_for_lag(leader, size)
            follower.resume()
            wait_until_caught_up(follower, leader, size)
            follower.kill()
            wait_for_lag(leader, size)
            follower.start()
            wait_until_caught_up(follower, leader, size)


def test_a_small_follower_catches_up_with_large_writes() -> None:
    check_catch_up(1000000, 'memoryMax=128M\n')


def test_a_follower_with_ample_memory_catches_up() -> None:
    named_tests.require_long()
    for size in 1000000, 10000:
        check_catch_up(size, '')


if __name__ == '__main__':
    named_tests.main(globals())
