"""Measures what clients experience when the leader of three servers fails, and
during a rolling restart. Every product gets the same load and the same faults.

The programs in writers/ generate the load, each with one client library:

    WRITER SERVERS PREFIX CLIENTS RATE

A writer opens CLIENTS clients that know all servers, and starts RATE writes
per second on them in turn. Client N writes 100 bytes to the key PREFIX + N.
The writes follow a fixed schedule, because a client that waited for each reply
would measure its request timeout instead of the time until the servers accept
writes again. A writer never retries. For each completed write, it prints:

    CLIENT START_NS END_NS RESULT

The times are from CLOCK_MONOTONIC, and RESULT is "ok" or the library's error.
At the end of its input, a writer waits for the outstanding writes and exits.
"""

import collections
import contextlib
import functools
import itertools
import os
import sys
import threading
import time
from typing import Callable, Dict, Iterable, List, NamedTuple, Sequence

import benchlib
import etcd
import java_load
from harness import processes
from harness.checks import ServerFailed, wait_for
from harness.guard_support import CorralProxy
from harness.programs import BUILD
from measurements import Bench, Samples
from services import Sample, Service

CLIENTS = 12
RATE = 500
DEADLINE_S = 5  # A slower write counts as failed. This is etcdctl's default.
KILLS, FREEZES, ROLLING_RESTARTS = 5, 3, 3
# The clients need up to 20 s, or two thirds of their session timeout, to give
# up on a frozen server.
FROZEN_S = 22
# These periods of undisturbed load let the JVMs compile their code, so that
# the compilers do not compete with a failover for the CPU.
WARM_UP_S, SETTLE_S = 7, 2
RECOVERY_DEADLINE_S = 90

KILLED, FROZEN, ROLLING = 'Killed', 'Frozen', 'Rolling restart'
# The variants are named "SERVER, CLIENT".
LIBCORRAL = 'Corral, libcorral'
JAVA_ON_CORRAL = 'Corral, Java client'
JAVA_ON_PROXY = 'Corral, Java client with `corral proxy`'
JAVA_ON_ZOOKEEPER = 'ZooKeeper, Java client'
GO_ON_ETCD = 'etcd, Go client'
LIBCORRAL_WRITER = 'bench/libcorral-writer'
WRITER_NUMBERS = itertools.count()


class Write(NamedTuple):
    client: int
    start: float
    end: float
    result: str

    @property
    def succeeded(self) -> bool:
        return self.result == 'ok' and self.end - self.start <= DEADLINE_S


class Period(NamedTuple):
    begin: float
    end: float


class Writer(processes.LineProcess):
    def __init__(self, command: Sequence[str], hosts: str,
                 prefix: str) -> None:
        self.writes: List[Write] = []
        # The start of each client's latest successful write.
        self.latest = [0.0] * CLIENTS
        super().__init__(['setpriv', '--pdeathsig', 'KILL', *command, hosts,
                          prefix, str(CLIENTS), str(RATE)])

    def on_line(self, line: str) -> None:
        client, start, end, result = line.split(' ', 3)
        write = Write(int(client), int(start) / 1e9, int(end) / 1e9, result)
        self.writes.append(write)
        if write.succeeded:
            self.latest[write.client] = write.start

    def has_written_since(self, since: float) -> bool:
        if self.process.poll() is not None:
            raise ServerFailed('%s exited' % self.process.args)
        return min(self.latest) > since


@functools.lru_cache(maxsize=None)
def java_writer() -> List[str]:
    # Omit the optimizing compiler, to leave more CPU time to the servers.
    return java_load.command('ZooKeeperWriter', '-XX:TieredStopAtLevel=1')


def etcd_writer() -> List[str]:
    return [etcd.build('writers/etcd_writer.go')]


class Load(contextlib.ExitStack):
    """Runs the writers of one product. Corral serves all of its writers at the
    same time, which shortens the run and can only make its results worse."""

    def __init__(self, service: Service) -> None:
        super().__init__()
        self.service = service
        self.writers: Dict[str, Writer] = {}

    def add(self, variant: str, command: Sequence[str], hosts: str) -> None:
        writer = Writer(command, hosts, '/writer-%d-' % next(WRITER_NUMBERS))
        self.callback(writer.kill)
        self.writers[variant] = writer

    def start(self, product: str) -> None:
        hosts = self.service.ensemble.hosts
        if product == 'etcd':
            self.add(GO_ON_ETCD, etcd_writer(), hosts)
        elif product == 'ZooKeeper':
            self.add(JAVA_ON_ZOOKEEPER, java_writer(), hosts)
        else:
            proxy = self.enter_context(CorralProxy(hosts))
            # Read the proxy's log, so that a full pipe cannot block it.
            threading.Thread(target=proxy.errors, daemon=True).start()
            self.add(LIBCORRAL, [os.path.join(BUILD, LIBCORRAL_WRITER)], hosts)
            self.add(JAVA_ON_CORRAL, java_writer(), hosts)
            self.add(JAVA_ON_PROXY, java_writer(), proxy.hosts)
        self.wait_writing()

    def wait_writing(self) -> None:
        """Waits until a new write has succeeded on every client. The margin
        excludes writes that overtake a signal that was just sent."""
        since = time.monotonic() + 0.05
        wait_for(lambda: all(writer.has_written_since(since)
                             for writer in self.writers.values()),
                 'a write on every client', RECOVERY_DEADLINE_S)

    def wait_recovered(self) -> None:
        for server in self.service.ensemble.servers:
            self.service.wait_in_sync(server)
        self.wait_writing()

    def finish(self) -> None:
        for variant, writer in self.writers.items():
            if writer.finish(RECOVERY_DEADLINE_S) != 0:
                raise SystemExit('the writer for "%s" failed' % variant)
            failures = collections.Counter(
                'late' if write.result == 'ok' else write.result
                for write in writer.writes if not write.succeeded)
            print('%s: %d writes, failures: %s' % (
                variant, len(writer.writes), dict(failures)), file=sys.stderr)


# Each fault returns the period in which pauses are attributed to the fault.

def kill_leader(load: Load) -> Period:
    leader = load.service.ensemble.leader()
    begin = time.monotonic()
    leader.kill()
    load.wait_writing()
    end = time.monotonic()
    leader.start()
    return Period(begin, end)


def freeze_leader(load: Load, seconds: float) -> Period:
    """Keeps the leader frozen until all clients have recovered, so that the
    duration of the fault never limits a pause."""
    leader = load.service.ensemble.leader()
    begin = time.monotonic()
    leader.pause()
    load.wait_writing()
    end = time.monotonic()
    time.sleep(max(begin + seconds - end, 0))
    leader.resume()
    return Period(begin, end)


def restart_all(load: Load) -> Period:
    """Restarts the leader last, so that the leader changes only once."""
    ensemble = load.service.ensemble
    leader = ensemble.leader()
    begin = time.monotonic()
    for server in sorted(ensemble.servers, key=lambda one: one is leader):
        load.service.stop_gracefully(server)
        server.start()
        if server is not leader:
            load.wait_recovered()
            time.sleep(SETTLE_S)
    load.wait_writing()
    return Period(begin, time.monotonic())


def longest_pause_ms(writes: Iterable[Write], period: Period) -> float:
    """Returns the longest interval between two consecutive acknowledgments
    that overlaps the period."""
    times = sorted(write.end for write in writes if write.succeeded)
    return 1000 * max(after - before for before, after in zip(times, times[1:])
                      if after > period.begin and before < period.end)


def evaluate(writes: List[Write], fault: Period) -> Sample:
    return {'pause_ms': longest_pause_ms(writes, fault),
            'client_pause_ms': max(
                longest_pause_ms((write for write in writes
                                  if write.client == client), fault)
                for client in {write.client for write in writes}),
            'failed': sum(not write.succeeded for write in writes)}


Fault = Callable[[Load], Period]
Faults = Dict[str, List[Fault]]


def run_trial(service: Service, product: str, fault: Fault,
              settle_s: float) -> Dict[str, Sample]:
    """Uses new clients, which choose their servers at random. Clients that
    survived earlier trials would have gathered on the server that fails least
    often, and would then never lose their connections."""
    with Load(service) as load:
        load.start(product)
        time.sleep(settle_s)
        period = fault(load)
        load.wait_recovered()
        load.finish()
    return {variant: evaluate(writer.writes, period)
            for variant, writer in load.writers.items()}


def run_faults(bench: Bench, product: str, faults: Faults) -> Samples:
    samples = {title: benchlib.Results() for title in faults}
    settle_s = WARM_UP_S
    with bench.start(product, 3) as service:
        for title, trials in faults.items():
            for fault in trials:
                for variant, sample in run_trial(service, product, fault,
                                                 settle_s).items():
                    samples[title].setdefault(variant, []).append(sample)
                settle_s = SETTLE_S
    return samples


def measure(bench: Bench, faults: Faults) -> Samples:
    samples = {title: benchlib.Results() for title in faults}
    bench.stop_shared()
    for product in 'Corral', *bench.rivals:
        for title, results in bench.attempt(
                product, lambda: run_faults(bench, product, faults)).items():
            samples[title].update(results)
    return samples


def failover(bench: Bench) -> Samples:
    return measure(bench, {
        KILLED: [kill_leader] * bench.scaled(KILLS),
        FROZEN: [lambda load: freeze_leader(load, FROZEN_S)] *
        bench.scaled(FREEZES)})


def rolling_restart(bench: Bench) -> Samples:
    return measure(bench, {
        ROLLING: [restart_all] * bench.scaled(ROLLING_RESTARTS)})
