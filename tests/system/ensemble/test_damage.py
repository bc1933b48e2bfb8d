#!/usr/bin/env python3
"""Damage to one of three servers loses no write and grants no lock twice.

In each row of the table, one voter lags while the other two acknowledge writes
and grant a lock. Those two then stop, and one of them, the victim, is damaged.
The victim and the lagging voter get a chance to form a quorum before the
intact voter returns.

Each case covers one kind of damage. It runs one row, which the seed selects,
or all of its rows with LONG=yes."""

import itertools
import os
import random
import re
import shutil
import sys
import time
from pathlib import Path
from typing import Any, Callable, Iterator, List, Optional, Tuple

from harness import SOURCE, named_tests, zkwire
from harness.checks import equal, wait_for
from harness.ensemble import Ensemble, Member
from harness.seeds import SEED

sys.path.insert(0, os.path.join(SOURCE, 'tests', 'chaos'))
import netns  # noqa: E402

SERVERS = 3
ROWS = list(itertools.product(range(SERVERS), ('crash', 'clean stop'),
                              ('stopped', 'partitioned')))
# The intact voter stays away for long enough that the other two could elect a
# leader, but for much less than the time for which restarted voters wait.
ABSENCE_S = 2
DEADLINE_S = 30
SECTOR = 4096
BATCH_MAGIC = bytes.fromhex('c0bba1ed')  # At offset 4 of a batch header.
EPHEMERAL = 1
FIRST_WRITE, LAST_WRITE = '/acknowledged-first', '/acknowledged-last'


class Servers(Ensemble):
    """An ensemble in which one server can have a wrong zoo.cfg."""

    misconfigured: Optional[Member] = None
    removed_lines = ''  # A regular expression.

    def config_text(self, member: Member) -> str:
        text: str = super().config_text(member)
        if member is self.misconfigured:
            return re.sub('(?m)^%s.*\n' % self.removed_lines, '', text)
        return text


class Scenario:
    def __init__(self, ensemble: Servers, victim: int) -> None:
        self.ensemble = ensemble
        self.victim, self.lagging, self.intact = (
            ensemble.servers[(victim + i) % SERVERS] for i in range(SERVERS))
        self.data = Path(self.victim.data_dir)
        self.saved = Path(self.victim.directory, 'saved')

    def save(self, server: Member) -> None:
        """Takes a snapshot of a running server's data directory."""
        server.pause()
        threads = Path('/proc/%d/task' % server.pid)
        wait_for(lambda: all(') T ' in path.read_text()
                             for path in threads.glob('*/stat')),
                 'all threads to stop')
        shutil.copytree(server.data_dir, self.saved, symlinks=True)
        server.resume()

    def restore(self) -> None:
        shutil.rmtree(self.data)
        self.saved.rename(self.data)

    def find_batch(self, path: str) -> Tuple[Path, int]:
        """Returns the victim's segment and the offset of the batch that
        creates a znode."""
        for segment in self.data.glob('log.*.*'):
            before, found, _ = segment.read_bytes().partition(path.encode())
            if found:
                return segment, before.rindex(BATCH_MAGIC) - 4
        raise AssertionError('%s is not in the log' % path)

    def misconfigure(self, removed_lines: str) -> None:
        self.ensemble.misconfigured = self.victim
        self.ensemble.removed_lines = removed_lines


# Each kind of damage is a generator. The part before the first yield runs
# before the writes, and the second part runs while the victim is down. If
# there is a third part, it repairs the victim once the intact voter is back.
Damage = Callable[[Scenario], Iterator[None]]


def try_create(server: Member, path: str, flags: int = 0) -> bool:
    """Returns True if the server acknowledges the creation of a znode."""
    try:
        with zkwire.Conn(server.address) as conn:
            if not conn.handshake():
                return False
            reply = conn.ask('create', path=path, flags=flags)
            return reply is not None and reply.err == 0
    except OSError:
        return False


def write_without_intact_voter(s: Scenario) -> List[str]:
    """Contends for the lock on each server that begins to serve, and returns
    the paths of the writes that those servers acknowledge."""
    acknowledged = []
    waiting = [s.victim, s.lagging]
    end = time.monotonic() + ABSENCE_S

    def is_over() -> bool:
        for server in [server for server in waiting if server.mode()]:
            assert not try_create(server, '/lock', EPHEMERAL), \
                '%r has granted the lock to a second holder' % server
            path = '/acknowledged-by-%d' % server.id
            if try_create(server, path):
                acknowledged.append(path)
                waiting.remove(server)
        return not waiting or not s.victim.alive() or time.monotonic() > end

    wait_for(is_over, 'the end of the absence', DEADLINE_S)
    return acknowledged


def read_state(server: Member) -> Any:
    """Returns the top-level paths and the session that holds the lock, or None
    if the server does not serve."""
    try:
        with zkwire.Conn(server.address) as conn:
            if not conn.handshake():
                return None
            conn.must('sync', path='/')
            names = conn.must('getChildren', path='/').body['names']
            paths = {'/' + name.decode() for name in names}
            if '/lock' not in paths:
                return paths, None
            stat = conn.must('exists', path='/lock').body['stat']
            return paths, stat['ephemeralOwner']
    except OSError:
        return None


def run_row(network: netns.Network, damage: Damage, victim: int, stop: str,
            lag: str) -> None:
    network.block(set())
    with Servers(SERVERS, network=network,
                 config='standaloneEnabled=false\n'
                        'maxSessionTimeout=120000').running() as e:
        s = Scenario(e, victim)
        wait_for(lambda: try_create(s.intact, '/before'), 'the first write')
        for server in e.servers:
            wait_for(lambda: read_state(server), '%r to catch up' % server)
        steps = damage(s)
        next(steps)

        if lag == 'stopped':
            s.lagging.kill()
        else:
            network.block(network.isolated(s.lagging.id - 1, clients=False))
        # A write succeeds once the other two voters have formed a quorum.
        attempts = itertools.count()
        wait_for(lambda: try_create(s.intact, '/quorum-%d' % next(attempts)),
                 'a quorum without the lagging voter', DEADLINE_S)
        acknowledged = ['/before', FIRST_WRITE, '/lock', LAST_WRITE]
        with zkwire.open_session(s.intact.address, timeout=120000) as holder:
            # Fill a sector, so that the last one holds only these writes.
            holder.must('create', path=FIRST_WRITE, data=b'x' * SECTOR)
            holder.must('create', path='/lock', flags=EPHEMERAL)
            holder.must('create', path=LAST_WRITE)
            for server in (s.victim, s.intact):
                if stop == 'crash':
                    server.kill()
                else:
                    equal(server.stop(), 0, server)

        next(steps, None)
        network.block(set())
        s.victim.start()
        if lag == 'stopped':
            s.lagging.start()
        acknowledged += write_without_intact_voter(s)
        s.intact.start()
        next(steps, None)

        for server in e.servers:
            paths, owner = server.wait_until(lambda: read_state(server),
                                             'service', DEADLINE_S)
            equal(set(acknowledged) - paths, set(), 'lost on %r' % server)
            equal(owner, holder.session, 'the lock holder on %r' % server)


@named_tests.shared
def shared_network() -> Iterator[netns.Network]:
    why_not = netns.enter()
    if why_not:
        raise named_tests.Skip(why_not)
    with netns.Network(SERVERS) as network:
        yield network


def damage_case(damage: Damage) -> Callable[[], None]:
    """Turns a kind of damage into a case that runs the rows."""
    def case() -> None:
        chosen = random.Random('%d %s' % (SEED, damage.__name__)).choice(ROWS)
        network = shared_network()
        for row in ROWS if os.environ.get('LONG') else [chosen]:
            print('server %d, %s, lagging voter %s' % (row[0] + 1, *row[1:]),
                  flush=True)
            run_row(network, damage, *row)

    return case


@damage_case
def test_no_write_is_lost_after_a_disk_is_wiped(s: Scenario) -> Iterator[None]:
    yield
    s.victim.wipe()


@damage_case
def test_no_write_is_lost_after_a_replaced_disk_is_put_back(
        s: Scenario) -> Iterator[None]:
    s.victim.kill()
    s.data.rename(s.saved)
    s.victim.start()
    s.ensemble.wait_serving()
    yield
    s.restore()
    yield
    s.victim.kill()
    s.victim.wipe()
    s.victim.start()


@damage_case
def test_no_write_is_lost_after_a_disk_rollback(s: Scenario) -> Iterator[None]:
    s.save(s.victim)
    yield
    s.restore()


@damage_case
def test_no_write_is_lost_after_a_log_rollback(s: Scenario) -> Iterator[None]:
    yield
    segment, offset = s.find_batch(FIRST_WRITE)
    # Before that batch was written, the rest of the segment was zero.
    size = segment.stat().st_size
    os.truncate(segment, offset)
    os.truncate(segment, size)


@damage_case
def test_no_write_is_lost_after_log_truncation(s: Scenario) -> Iterator[None]:
    yield
    os.truncate(*s.find_batch(FIRST_WRITE))


@damage_case
def test_no_write_is_lost_after_a_zeroed_sector(s: Scenario) -> Iterator[None]:
    yield
    segment, offset = s.find_batch(LAST_WRITE)
    with segment.open('r+b') as file:
        file.seek(offset - offset % SECTOR)
        file.write(bytes(SECTOR))


@damage_case
def test_no_write_is_lost_with_a_peers_data_dir(s: Scenario) -> Iterator[None]:
    s.save(s.lagging)
    yield
    s.restore()
    yield
    s.victim.kill()
    s.victim.wipe()
    s.victim.start()


def wrong_config(s: Scenario, removed_lines: str) -> Iterator[None]:
    yield
    s.misconfigure(removed_lines)
    yield
    s.victim.kill()
    s.ensemble.misconfigured = None
    s.victim.start()


@damage_case
def test_no_write_is_lost_with_an_outdated_config(
        s: Scenario) -> Iterator[None]:
    """The file dates from a time when the victim was the only voter."""
    return wrong_config(s, r'server\.(?!%d=)' % s.victim.id)


@damage_case
def test_no_write_is_lost_if_the_config_lists_no_servers(
        s: Scenario) -> Iterator[None]:
    return wrong_config(s, r'(server\.|standaloneEnabled)')


if __name__ == '__main__':
    named_tests.main(globals())
