#!/usr/bin/env python3
"""Unmodified clients behind corral proxy do not notice restarts and crashes.

Curator holds 30 latches, and the clients of harness/busy_writers.py read and
write, while all servers are restarted in turn and random servers are killed.
With LONG=yes, there are 10 rolling restarts and 100 kills."""

import collections
import contextlib
import random
import tempfile
from typing import Counter, Dict, List

from harness import apache_server, named_tests
from harness.busy_writers import (CONNECTION_LOSS, CREATE, DEADLINE_S, DELETE,
                                  PERIOD, REJECTED, SET, SYNC, Client,
                                  Load, Replies, build_clients)
from harness.checks import equal, wait_for
from harness.corral_server import CorralServer
from harness.ensemble import Member, NamedPorts
from harness.guard_support import CorralProxy
from harness.java_clients import compiled, curator_class_path
from harness.processes import LineProcess
from harness.proxy import Proxy
from harness.seeds import SEED, repetitions

ROLLING_RESTARTS, KILLS = repetitions(1, 10), repetitions(3, 100)
LATCHES = 30
TIMEOUT_MS = 20000
READ = REJECTED


class Curator(LineProcess):
    """Runs a Java program, and counts the lines that it prints."""

    def __init__(self, name: str, *arguments: object) -> None:
        self.seen: Counter[str] = collections.Counter()
        super().__init__([
            'java', '-Xmx256m', '-XX:TieredStopAtLevel=1',
            '-Dorg.slf4j.simpleLogger.defaultLogLevel=error', '-cp',
            compiled(name, curator_class_path()), name, *map(str, arguments)])

    def on_line(self, line: str) -> None:
        self.seen[line] += 1


def count_overtaken(name: str, replies: Replies) -> int:
    """Returns the number of failed requests. Only a read or a write that may
    be rejected can fail, and only if a later request succeeded."""
    may_fail = {READ, CREATE, SET, DELETE} | (
        {SYNC} if name.startswith('node') else set())
    failed = [number for number, reply in replies.items()
              if reply.code == CONNECTION_LOSS]
    for number in failed:
        # The streams of the Go client overtake one another.
        overtaken = name.startswith('go') or any(
            later > number and reply.code == 0
            for later, reply in replies.items())
        assert number % PERIOD in may_fail and overtaken, \
            '%s: request %d failed' % (name, number)
    return len(failed)


class Campaign(Load):
    def __init__(self, ensemble: NamedPorts, clients: List[Client],
                 proxy: CorralProxy) -> None:
        super().__init__(ensemble, clients)
        self.proxy = proxy
        self.faults = self.failures = 0
        # The number of failed requests after each kill, by the server's role.
        self.kills: Dict[str, List[int]] = {'leader': [], 'follower': []}

    def strike(self, server: Member, crash: bool) -> None:
        self.faults += 1
        root = '/fault-%d' % self.faults
        self.start_load(root)
        role = 'leader' if server is self.ensemble.leader() else 'follower'
        if crash:
            server.kill()
        else:
            equal(server.stop(), 0)
        self.wait_for_progress([self.proxy])
        self.stop_load()
        self.check_data(root, exact=True)
        failures = sum(count_overtaken(name, replies) for c in self.connections
                       for name, replies in c.streams.items())
        assert crash or failures == 0, 'requests failed after a restart'
        self.failures += failures
        if crash:
            self.kills[role].append(failures)

    def summary(self) -> str:
        reads = sum(count for (position, _), count in self.outcomes.items()
                    if position == READ)
        failed_reads = self.outcomes[READ, CONNECTION_LOSS]
        return '%s: %d faults, %d moves, %d requests; %d of %d reads and %d ' \
            'other requests were overtaken; %s' % (
                ', '.join(client.name for client in self.clients), self.faults,
                self.proxy.metrics()['moves_total'],
                sum(self.outcomes.values()), failed_reads, reads,
                self.failures - failed_reads, ', '.join(
                    '%d after %d of %d kills of a %s' % (
                        sum(counts), sum(map(bool, counts)), len(counts), role)
                    for role, counts in self.kills.items()))


def test_no_client_is_disconnected_and_no_valid_write_fails() -> str:
    with contextlib.ExitStack() as stack:
        commands = build_clients(stack.enter_context(
            tempfile.TemporaryDirectory(prefix='proxied-clients-')))
        del commands['libcorral']  # The library needs no proxy.
        ensemble = stack.enter_context(NamedPorts().running())
        proxy = stack.enter_context(CorralProxy(ensemble.hosts))
        latches = Curator('Latches', proxy.hosts, LATCHES, TIMEOUT_MS)
        stack.callback(latches.kill)
        clients = []
        for name, command in commands.items():
            clients.append(Client(name, ['env', 'READS=yes', *command],
                                  [proxy] * 3))
            stack.callback(clients[-1].kill)
        for client in clients:
            client.wait_idle()
        undisturbed = {'CONNECTED': LATCHES, 'leader': LATCHES}
        wait_for(lambda: latches.seen == undisturbed, 'the latches',
                 DEADLINE_S)
        campaign = Campaign(ensemble, clients, proxy)
        handshakes = proxy.metrics()['handshakes_total']
        rng = random.Random(SEED)
        faults = [(server, False) for server in ensemble.servers
                  ] * ROLLING_RESTARTS
        faults += [(rng.choice(ensemble.servers), True) for _ in range(KILLS)]
        for server, crash in faults:
            campaign.strike(server, crash)
            equal(dict(latches.seen), undisturbed)
            # A client reconnects after every change of its state.
            metrics = proxy.metrics()
            equal((metrics['handshakes_total'], metrics['connections'],
                   metrics['overtaken_requests_total']),
                  (handshakes, LATCHES + len(campaign.connections),
                   campaign.failures), str(metrics))
        summary = campaign.summary()
    return summary


def test_curator_retries_an_overtaken_read_without_a_state_change() -> None:
    apache_server.require()
    write_size = 1000
    with contextlib.ExitStack() as stack:
        server = stack.enter_context(CorralServer())
        network = Proxy(server.address)
        stack.callback(network.close)
        proxy = stack.enter_context(CorralProxy(network.hosts))
        curator = Curator('OvertakenRead', proxy.hosts, write_size)
        stack.callback(curator.kill)
        wait_for(lambda: curator.seen['ready'], 'Curator', DEADLINE_S)
        # The server receives both requests, but its replies are lost.
        server.pause()
        sent = network.bytes['up']
        curator.send('start')
        wait_for(lambda: network.bytes['up'] > sent + write_size, 'the write')
        network.cut_after(1, 'down')
        server.resume()
        wait_for(lambda: sum(curator.seen.values()) >= 4, 'both results')
        equal(dict(curator.seen), {'CONNECTED': 1, 'ready': 1, 'SET_DATA 0': 1,
                                   'GET_DATA 0': 1})
        metrics = proxy.metrics()
        equal((metrics['overtaken_requests_total'],
               metrics['handshakes_total']), (1, 1))


if __name__ == '__main__':
    named_tests.main(globals())
