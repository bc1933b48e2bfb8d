"""A pipelined write load from ZooKeeper's Java client, which sends each
request in a separate packet. The client has one connection to each server."""

import contextlib
import functools
import os
import subprocess
from typing import Callable, Iterator, Set

import benchlib
import holders
import services
from harness import apache_server, processes
from services import Sample, Service

ZNODES, OUTSTANDING = 100000, 10000
DRAIN_DEADLINE_S = 120


def command(name: str, *options: str) -> list[str]:
    """Compiles a program of writers/ against the jars of the ZooKeeper server,
    and returns the command that runs the program with these JVM options."""
    services.select_zookeeper()
    directory = os.path.join(services.TOOLS, 'java-writer')
    os.makedirs(directory, exist_ok=True)
    holders.run(directory, 'javac', '-nowarn', '-d', '.',
                '-cp', apache_server.class_path(),
                os.path.join(services.HERE, 'writers', name + '.java'))
    return ['java', *options, '-cp',
            '%s:%s' % (directory, apache_server.class_path()), name]


@contextlib.contextmanager
def client(znodes: int) -> Iterator[Callable[[Service, float], Sample]]:
    """Yields the load. All runs share one JVM, which therefore stays warm."""
    populated: Set[Service] = set()

    @functools.cache
    def jvm() -> 'subprocess.Popen[str]':
        return stack.enter_context(subprocess.Popen(
            [*command('ZooKeeperLoad'), str(znodes), str(OUTSTANDING)],
            stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True))

    def write(service: Service, seconds: float) -> benchlib.Report:
        print(seconds, service.ensemble.hosts, file=jvm().stdin, flush=True)
        count, elapsed = map(float, processes.next_line(
            jvm(), 'the Java load', seconds + DRAIN_DEADLINE_S).split())
        return {'operations': count, 'per_second': count / elapsed}

    def load(service: Service, seconds: float) -> Sample:
        if service not in populated:
            populated.add(service)
            service.load('--path /java -k %d populate' % znodes)
            service.wait_idle()
        return service.measure_call(lambda: write(service, seconds))

    with contextlib.ExitStack() as stack:
        yield load
