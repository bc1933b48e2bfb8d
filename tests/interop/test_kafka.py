#!/usr/bin/env python3
"""Runs Apache Kafka 3.9, the last release that stores its state in ZooKeeper,
on three Corral servers. While the servers and Kafka's controller are killed,
no acknowledged message may be lost, and no running broker may lose its
session.

    LONG=yes test_kafka.py

Downloads Kafka with Maven, or uses the jars in KAFKA_JARS. The exit status is
77 without LONG or if Kafka is unavailable."""

import glob
import json
import logging
import os
import shutil
import subprocess
import tempfile
from typing import Dict, Iterator, Set

from kazoo.exceptions import NoNodeError
from kazoo.retry import KazooRetry

from harness import named_tests
from harness.checks import wait_for
from harness.ensemble import Ensemble, Member, Ports
from harness.kafka import CONFIG, LOGGING, VERSION, jars
from harness.kazoo_client import Kazoo

logging.getLogger('kazoo').setLevel(logging.CRITICAL)

TOPIC = 'kept'
PARTITIONS = 6
DEADLINE = 300


class Kafka:
    """Three brokers and the tools, each in its own process."""

    def __init__(self, directory: str, jars: str, hosts: str) -> None:
        self.directory = directory
        self.ports = Ports()
        self.numbers = {n: self.ports.take() for n in (1, 2, 3)}
        self.brokers: Dict[int, subprocess.Popen[bytes]] = {}
        self.servers = ','.join(
            '127.0.0.1:%d' % port for port in self.numbers.values())
        log4j = os.path.join(directory, 'log4j.properties')
        with open(log4j, 'w') as out:
            out.write(LOGGING)
        self.java = ['setpriv', '--pdeathsig', 'KILL', 'java', '-Xmx300m',
                     '-Dlog4j.configuration=file:' + log4j,
                     '-cp', os.path.join(jars, '*')]
        for number, port in self.numbers.items():
            with open(self.path(number, 'properties'), 'w') as out:
                out.write(CONFIG % (number, port, self.path(number, 'data'),
                                    hosts))

    def path(self, number: int, kind: str) -> str:
        return os.path.join(self.directory, 'broker-%d.%s' % (number, kind))

    def start(self, number: int) -> None:
        with open(self.path(number, 'log'), 'ab') as log:
            self.brokers[number] = subprocess.Popen(
                self.java + ['kafka.Kafka', self.path(number, 'properties')],
                stdin=subprocess.DEVNULL, stdout=log, stderr=log)

    def kill(self, number: int) -> None:
        self.brokers[number].kill()
        self.brokers[number].wait()

    def tool(self, name: str, *words: str) -> 'subprocess.Popen[str]':
        """Starts a Kafka tool, and saves its output in a file for told()."""
        with open(os.path.join(self.directory, name), 'w') as out, \
                open(os.path.join(self.directory, name + '.err'), 'w') as err:
            return subprocess.Popen(
                self.java + ['org.apache.kafka.tools.' + name,
                             '--bootstrap-server', self.servers] + list(words),
                stdin=subprocess.DEVNULL, stdout=out, stderr=err, text=True)

    def told(self, name: str, event: str) -> Set[str]:
        """Returns the values of the messages for which a tool has reported
        this event."""
        values = set()
        with open(os.path.join(self.directory, name)) as lines:
            for line in lines:
                if line.endswith('}\n') and event in line:
                    values.add(json.loads(line)['value'])
        return values

    def log_tails(self) -> str:
        tails = ''
        for number in self.brokers:
            with open(self.path(number, 'log')) as log:
                tails += '---- broker %d ----\n%s\n' % (
                    number, log.read()[-4000:])
        return tails

    def close(self) -> None:
        for number in self.brokers:
            self.kill(number)
        self.ports.close()


class Watcher:
    """Reads the state that Kafka stores in Corral."""

    def __init__(self, hosts: str) -> None:
        self.zk = Kazoo(hosts, timeout=20)
        # Repeats a read that a server's failure has interrupted.
        self.retry = KazooRetry(max_tries=-1, max_delay=1, deadline=DEADLINE)

    def controller(self) -> int:
        """Returns the controller's broker ID, or 0 if there is no
        controller."""
        try:
            data, _ = self.retry(self.zk.get, '/kafka/controller')
            return int(json.loads(data)['brokerid'])
        except NoNodeError:
            return 0

    def sessions(self) -> Dict[int, int]:
        """Maps each broker's ID to its session ID."""
        found = {}
        for name in self.zk.get_children('/kafka/brokers/ids'):
            stat = self.zk.exists('/kafka/brokers/ids/' + name)
            if stat:
                found[int(name)] = stat.ephemeralOwner
        return found

    def in_sync(self) -> bool:
        """Returns true if all replicas of every partition are in sync."""
        base = '/kafka/brokers/topics/%s/partitions/' % TOPIC
        try:
            return all(len(json.loads(self.zk.get(
                '%s%d/state' % (base, number))[0])['isr']) == 3
                for number in range(PARTITIONS))
        except NoNodeError:
            return False


def run(kafka: Kafka, servers: Ensemble) -> str:
    for number in kafka.numbers:
        kafka.start(number)
    watcher = Watcher(servers.hosts)
    wait_for(lambda: watcher.zk.exists('/kafka/brokers/ids') and
             len(watcher.sessions()) == 3, 'three brokers', DEADLINE)
    topic = kafka.tool('TopicCommand', '--create', '--topic', TOPIC,
                       '--partitions', str(PARTITIONS),
                       '--replication-factor', '3',
                       '--config', 'min.insync.replicas=2')
    assert topic.wait(DEADLINE) == 0
    wait_for(watcher.in_sync, 'the topic', DEADLINE)
    producer = kafka.tool('VerifiableProducer', '--topic', TOPIC,
                          '--throughput', '200')
    consumer = kafka.tool('VerifiableConsumer', '--topic', TOPIC,
                          '--group-id', 'readers', '--verbose')

    def acknowledged() -> Set[str]:
        return kafka.told('VerifiableProducer', 'producer_send_success')

    def consumed() -> Set[str]:
        return kafka.told('VerifiableConsumer', 'record_data')

    def goes_on() -> None:
        before = acknowledged()
        wait_for(lambda: len(acknowledged() - before) > 400,
                 'messages after %d' % len(before), DEADLINE)

    def restart(server: Member) -> None:
        server.start()
        server.wait_serving()
        goes_on()

    goes_on()
    sessions = watcher.sessions()
    for _ in range(2):
        leader = servers.leader()
        leader.kill()
        goes_on()
        restart(leader)
    for server in servers.servers:
        server.stop()
        restart(server)
    assert watcher.sessions() == sessions, (watcher.sessions(), sessions)

    # Kill Corral's leader during a failover of Kafka's controller.
    controller = watcher.controller()
    kafka.kill(controller)
    leader = servers.leader()
    leader.kill()
    wait_for(lambda: watcher.controller() not in (0, controller),
             'another controller', DEADLINE)
    goes_on()
    kafka.start(controller)
    restart(leader)
    wait_for(watcher.in_sync, 'all copies', DEADLINE)

    producer.terminate()
    producer.wait(DEADLINE)
    kept = acknowledged()
    wait_for(lambda: kept <= consumed(), 'all messages', DEADLINE)
    consumer.terminate()
    consumer.wait(DEADLINE)
    return 'Kafka %s: %d messages acknowledged, all there' % (
        VERSION, len(kept))


def script_fixture() -> Iterator[None]:
    named_tests.require_long()
    yield


def test_kafka_loses_no_acknowledged_message_during_failovers() -> None:
    if not shutil.which('java') or not (
            'KAFKA_JARS' in os.environ or shutil.which('mvn')):
        raise named_tests.Skip('java or mvn is not installed')
    with tempfile.TemporaryDirectory(prefix='kafka-') as directory:
        folder = jars(directory)
        if not glob.glob(os.path.join(folder, 'kafka_2.13-*.jar')):
            raise named_tests.Skip('Maven does not have Kafka %s' % VERSION)
        with Ensemble(servers=3).running() as servers:
            kafka = Kafka(directory, folder, servers.hosts)
            try:
                print(run(kafka, servers))
            except BaseException:
                print(kafka.log_tails())
                raise
            finally:
                kafka.close()


if __name__ == '__main__':
    named_tests.main(globals())
