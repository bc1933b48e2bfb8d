#!/usr/bin/env python3
"""What clients observe on the two sides of a network partition."""

import os
import sys
from typing import Any, Iterator

from harness import SOURCE, named_tests, zkwire
from harness.checks import equal, wait_for
from harness.ensemble import Ensemble

sys.path.insert(0, os.path.join(SOURCE, 'tests', 'chaos'))
import netns  # noqa: E402

SERVERS = 3
DEADLINE_S = 30


def case_fixture() -> Iterator[netns.Network]:
    why_not = netns.enter()
    if why_not:
        raise named_tests.Skip(why_not)
    with netns.Network(SERVERS, fast_client=True) as network:
        yield network


def cut_off(network: netns.Network, server: Any) -> None:
    """Separates a server from the other servers, but not from its clients."""
    network.block(network.isolated(server.id - 1, clients=False))


def read_after_sync(conn: zkwire.Conn) -> bytes:
    conn.must('sync', path='/')
    return bytes(conn.must('getData', path='/x').body['data'])


def test_a_read_is_stale_until_a_sync(network: netns.Network) -> None:
    # The long timeout keeps the follower in service during a brief partition.
    with Ensemble(SERVERS, network=network,
                  config='leaderTimeoutMs=10000').running() as e:
        follower = e.followers()[0]
        with zkwire.open_session(e.leader().address) as writer, \
                zkwire.open_session(follower.address) as reader:
            writer.must('create', path='/x', data=b'old')
            equal(read_after_sync(reader), b'old')
            cut_off(network, follower)
            writer.must('setData', path='/x', data=b'new')
            equal(reader.must('getData', path='/x').body['data'], b'old')
            reader.send_request(100, 'sync', path='/')
            reader.send_request(101, 'getData', path='/x')
            network.block(set())
            equal(reader.read_reply(DEADLINE_S).err, 0)
            equal(reader.read_reply(DEADLINE_S).body['data'], b'new')


def test_failover_succeeds_on_slow_links(network: netns.Network) -> None:
    # A round trip takes longer than the first connect timeout, and a
    # connection takes longer than leaderTimeoutMs.
    for node in range(SERVERS):
        network.shape(node, 250)
    with Ensemble(SERVERS, network=network) as e:
        e.start().wait_serving().leader().kill()
        with zkwire.open_session(e.leader(DEADLINE_S).address) as conn:
            conn.must('create', path='/x')


def test_only_the_majority_side_of_a_partition_commits_writes(
        network: netns.Network) -> None:
    with Ensemble(SERVERS, network=network).running() as e:
        old = e.leader()
        with zkwire.open_session(old.address, timeout=4000) as writer, \
                zkwire.open_session(old.address, timeout=4000) as reader:
            writer.must('create', path='/x', data=b'before')
            cut_off(network, old)
            writer.send_request(100, 'create', path='/minority')
            reader.send_request(100, 'sync', path='/')
            new = wait_for(lambda: next(
                (m for m in e.servers if m is not old and
                 m.mode() == 'leader'), None), 'a new leader', DEADLINE_S)
            with zkwire.open_session(new.address) as conn:
                equal(read_after_sync(conn), b'before')
                conn.must('setData', path='/x', data=b'majority')
            # The old leader closes both connections without a reply.
            equal(writer.read_reply(DEADLINE_S), None, 'the write')
            equal(reader.read_reply(DEADLINE_S), None, 'the sync')
        network.block(set())
        wait_for(lambda: old.mode() == 'follower', 'the old leader to follow',
                 DEADLINE_S)
        for server in e.servers:
            with zkwire.open_session(server.address) as conn:
                equal(read_after_sync(conn), b'majority', server)
                equal(conn.ask('exists', path='/minority').err,
                      zkwire.NO_NODE, server)


if __name__ == '__main__':
    named_tests.main(globals())
