#!/usr/bin/env python3
"""Measures the servers' CPU time for large groups, many clients with one
request each, the Java client and short sessions. The products run in
alternating rounds. --only selects the rows whose titles contain a given text.

report.py publishes the same measurements."""

import contextlib
import random
import tempfile
import time
from typing import Callable, Dict, Iterator, List, Sequence, Tuple

import java_load
import page
import services
import sustained
from benchlib import Options, Report
from harness import zkwire
from harness.certificates import P256, RSA2048, Authority
from harness.programs import CORRALD
from harness.server_process import free_port
from measurements import Bench, Samples
from services import Sample, Service

MEMBERS, WATCHERS = 10000, 50
WRITERS = 48, 500
KEY_TYPES = {'P-256': P256, 'RSA-2048': RSA2048}
CREATE_BATCH = 500
# ZooKeeper accepts TLS on the client port only if it also has a secure port.
NETTY = ('serverCnxnFactory=org.apache.zookeeper.server.NettyServerCnxnFactory'
         '\nsecureClientPort=%d\n')

Load = Callable[[Service, float], Sample]


class Group:
    """The clients of a group whose members have names like Curator's."""

    def __init__(self, service: Service, members: int, watchers: int,
                 stack: contextlib.ExitStack) -> None:
        servers = service.ensemble.servers
        self.random = random.Random(1)
        self.owner, *self.watchers = (
            stack.enter_context(zkwire.open_session(
                servers[i % len(servers)].address))
            for i in range(watchers + 1))
        self.paths = [self.new_path() for _ in range(members)]
        self.owner.must('create', path='/group')
        for first in range(0, members, CREATE_BATCH):
            batch = self.paths[first:first + CREATE_BATCH]
            self.owner.send(b''.join(
                zkwire.request(1, 'create', path=path, flags=1)
                for path in batch))
            for _ in batch:
                expect_success(self.owner)

    def new_path(self) -> str:
        return '/group/%036x' % self.random.getrandbits(144)

    def list_all(self, watch: bool) -> None:
        request = zkwire.request(1, 'getChildren2', path='/group', watch=watch)
        for conn in self.watchers:
            conn.send(request)
        for conn in self.watchers:
            expect_success(conn)

    def replace_member(self) -> None:
        """Lets a random member leave and a new member join. Every watcher
        reads the list after each of the two changes."""
        at = self.random.randrange(len(self.paths))
        self.list_all(watch=True)
        self.owner.must('delete', path=self.paths[at])
        for conn in self.watchers:
            expect_success(conn)
        self.list_all(watch=True)
        self.paths[at] = self.new_path()
        self.owner.must('create', path=self.paths[at], flags=1)
        for conn in self.watchers:
            expect_success(conn)

    def close(self) -> None:
        for conn in *self.watchers, self.owner:
            conn.must('closeSession')


def expect_success(conn: zkwire.Conn) -> None:
    """Reads a reply or an event without decoding its body."""
    frame = conn.read_frame()
    if frame is None or frame[12:16] != bytes(4):
        raise SystemExit('a request failed: %r' % (frame and frame[:16]))


def group_load(members: int, watchers: int, changing: bool) -> Load:
    """Returns a load that lists the members repeatedly. Each list counts as
    one operation."""
    def repeat(group: Group, seconds: float) -> Report:
        began, count = time.monotonic(), 0
        while count == 0 or time.monotonic() - began < seconds:
            if changing:
                group.replace_member()
            else:
                group.list_all(watch=False)
            count += watchers * (2 if changing else 1)
        return {'operations': count, 'workload': 'watch',
                'per_second': count / (time.monotonic() - began)}

    def load(service: Service, seconds: float) -> Sample:
        with contextlib.ExitStack() as stack:
            group = Group(service, members, watchers, stack)
            service.wait_idle()
            sample = service.measure_call(lambda: repeat(group, seconds))
            group.close()
        with zkwire.open_session(service.ensemble.leader().address) as conn:
            conn.must('delete', path='/group')
            conn.must('closeSession')
        return sample

    return load


def generated_load(arguments: str) -> Load:
    return lambda service, seconds: service.measure(
        '-t %g %s' % (seconds, arguments))


@contextlib.contextmanager
def tls_settings(key_type: Sequence[str]) -> Iterator[Tuple[str, Load]]:
    """Yields the servers' settings for mutual TLS, and the session churn. The
    clients never resume a TLS session."""
    with tempfile.TemporaryDirectory(prefix='bench-tls-') as directory:
        authority = Authority(directory, key_type=key_type)
        # Java recognizes the format by the file name extension.
        trust = authority.path('trust.pem')
        with open(authority.file) as source, open(trust, 'w') as copy:
            copy.write(source.read())
        yield ('ssl.keyStore.location=%s\nssl.trustStore.location=%s\n'
               'client.portUnification=true\n' % (
                   authority.issue('server'), trust),
               generated_load('-c 10 --tls-ca %s --tls-cert %s connect' % (
                   trust, authority.issue('client'))))


def warm_up(service: Service, load: Load, limit_s: float) -> None:
    """Repeats the load until a JVM has compiled it, or for about limit_s for
    each server."""
    end = time.monotonic() + limit_s * len(service.pids)
    while (load(service, limit_s / 8).get('jit_share', 0) >=
           services.WARM_JIT_SHARE and time.monotonic() < end):
        pass


def compare(bench: Bench, loads: Dict[str, Load], tls: str = '') -> Samples:
    programs = {'Corral': bench.args.corrald}
    if old := bench.args.against:
        programs['Corral ' + sustained.version_of(old)] = old
    count, netty = (1, NETTY % free_port()) if tls else (3, '')
    samples = {}
    with contextlib.ExitStack() as stack:
        running: Dict[str, Service] = {
            name: stack.enter_context(services.Corral(count, program, tls))
            for name, program in programs.items()}
        if 'ZooKeeper' in bench.rivals:
            running['ZooKeeper'] = stack.enter_context(
                services.ZooKeeper(count, config=tls + netty))
        for service in running.values():
            service.load('populate')
        for title, load in loads.items():
            for name, service in running.items():
                warm_up(service, load, bench.args.warm / (
                    1 if name == 'ZooKeeper' else 8))
            samples[title] = bench.rounds(
                title, running,
                lambda name: load(running[name], bench.args.seconds))
    return samples


def measure(bench: Bench, only: Sequence[str] = ('',)) -> Samples:
    def selected(loads: Dict[str, Load], tls: str = '') -> Samples:
        loads = {title: load for title, load in loads.items()
                 if any(text in title for text in only)}
        return compare(bench, loads, tls) if loads else {}

    members = bench.scaled(MEMBERS)
    bench.stop_shared()
    with java_load.client(bench.scaled(java_load.ZNODES)) as java:
        samples = selected({
            'Listing {:,} children'.format(members): group_load(
                members, WATCHERS, changing=False),
            'The same for %d watchers, after each change' % WATCHERS:
                group_load(members, WATCHERS, changing=True),
            'The same for one watcher': group_load(members, 1, changing=True),
            **{'Writes, %d × 1' % count: generated_load(
                '-c %d --filled set' % count) for count in WRITERS},
            'Writes from the Java client, 3 × {:,}'.format(
                java_load.OUTSTANDING): java,
            'Opening and closing a session': generated_load('-c 10 connect')})
    for name, key_type in KEY_TYPES.items():
        with tls_settings(key_type) as (settings, load):
            samples.update(selected(
                {'The same with mutual TLS and %s keys, on one server' % name:
                 load}, settings))
    return samples


def table(samples: Samples) -> str:
    products: List[str] = list(next(iter(samples.values())))
    return page.table([['CPU time per operation (µs)', *products], *(
        [title, *(page.number(page.median(results[product], 'cpu_us'))
                  for product in products)]
        for title, results in samples.items())])


def main() -> None:
    args = Options(__doc__, against=None, corral_only=False, rounds=3,
                   only=[''], seconds=2.5, scale=1.0, warm=40.0,
                   verbose=False).parse_args()
    vars(args).update(corrald=CORRALD, config=[])
    rivals = {} if args.corral_only else {'ZooKeeper': services.ZooKeeper}
    with Bench(args, dict(rivals)) as bench:
        print(table(measure(bench, args.only)))


if __name__ == '__main__':
    main()
