#!/usr/bin/env python3
"""Loses and restores pods, nodes and volumes at random on a real Kubernetes
cluster. Any number of them can be lost at once, including all.

Whenever a majority of the volumes is intact and on running nodes, the ensemble
must serve again without help and have every acknowledged write. Otherwise no
pod may serve. No volume may ever contain a second ensemble.

The exit status is 77 if the cluster cannot be installed."""

import argparse
import collections
import contextlib
import glob
import itertools
import os
import random
import re
import shutil
import signal
import socket
import sys
import threading
import time
from typing import Callable, Counter, Dict, List, Set

import kubernetes_cluster as cluster
from kubernetes_cluster import NODES, wait_for
from kubernetes_installation import (
    Installation, KazooClient, connect, exceptions, impatient_manifest,
    installation)

sys.path.append(os.path.join(cluster.SOURCE, 'tests'))
from harness.seeds import SEED  # noqa: E402


def request(address: str, port: int, text: str) -> str:
    """Returns the response, or an empty string if the server is down."""
    try:
        with socket.create_connection((address, port), 2) as connection:
            connection.sendall(text.encode())
            return connection.makefile().read()
    except OSError:
        return ''


def role(address: str) -> str:
    found = re.search(r'^Mode: (\w+)', request(address, 2181, 'srvr'), re.M)
    return found[1] if found else ''


def readiness(address: str) -> str:
    return request(address, 8080, 'GET /readyz HTTP/1.0\r\n\r\n')


def lineage(volume: str) -> bytes:
    """Returns the part of the cluster ID that --new-ensemble preserves, or
    nothing if the volume has no data. See docs/internals/disk-format.md."""
    try:
        with open(os.path.join(volume, 'state.0'), 'rb') as file:
            state = file.read()
    except FileNotFoundError:
        return b''
    return state[32:40] if any(state[28:32]) else b''


def signal_server(volume: str, number: int) -> None:
    """Signals the server that has this volume mounted."""
    for process in glob.glob('/proc/[0-9]*'):
        with contextlib.suppress(OSError), open(process + '/comm') as name:
            if name.read() == 'corrald\n' and \
                    os.path.samefile(process + '/root/data', volume):
                os.kill(int(os.path.basename(process)), number)


class Writer:
    """Keeps creating znodes, with a new session whenever one has expired."""

    def __init__(self, address: str) -> None:
        self.client = KazooClient(
            address, connection_retry={'max_tries': -1, 'max_delay': 1})
        self.client.start(60)
        self.client.create('/writes')
        self.names = map(str, itertools.count())
        self.acknowledged: Set[str] = set()
        self.closing = threading.Event()
        threading.Thread(target=self.run, daemon=True).start()

    def write(self, client: KazooClient) -> None:
        name = next(self.names)
        client.create('/writes/' + name)
        self.acknowledged.add(name)

    def run(self) -> None:
        while not self.closing.wait(0.2):
            with contextlib.suppress(exceptions.KazooException):
                self.write(self.client)

    def close(self) -> None:
        self.closing.set()
        self.client.stop()
        self.client.close()


class Campaign:
    def __init__(self, corral: Installation, writer: Writer) -> None:
        self.corral = corral
        self.writer = writer
        self.random = random.Random()
        self.volumes = [corral.volume(n) for n in range(3)]
        self.lineage = lineage(self.volumes[0])
        self.nodes_off: Set[str] = set()
        # Pods whose original volume is in VOLUME.lost.
        self.lost: Set[int] = set()
        self.counts: Counter[str] = collections.Counter()
        assert self.lineage

    def report(self, event: str, detail: object = '') -> None:
        self.counts[event] += 1
        print('    %s %s' % (event, detail), flush=True)

    def some_pods(self) -> List[int]:
        count = len(self.volumes)
        return sorted(self.random.sample(range(count), self.random.choice(
            [1, 1, count // 2, count // 2 + 1, count])))

    def running(self) -> Dict[int, str]:
        """Returns the IP address of each pod that is able to run. The address
        is empty if the pod does not have one yet."""
        if len(self.nodes_off) == len(NODES):
            return {}
        addresses = dict.fromkeys(range(len(self.volumes)), '')
        for ordinal, pod in self.corral.pods().items():
            if pod['spec'].get('nodeName') in self.nodes_off:
                del addresses[ordinal]
            elif 'deletionTimestamp' not in pod['metadata']:
                addresses[ordinal] = pod['status'].get('podIP', '')
        return addresses

    def has_majority(self) -> bool:
        return len(set(self.running()) - self.lost) * 2 > len(self.volumes)

    def wait_for_processes(self) -> None:
        wait_for(lambda: all(address and readiness(address) for address in
                             self.running().values()), 'the servers to start')

    # ---- Checks ----

    def check_single_ensemble(self) -> None:
        for volume in self.volumes:
            assert lineage(volume) in (b'', self.lineage), \
                'a second ensemble exists in ' + volume

    def all_pods_serve(self) -> bool:
        """Writes through each pod in turn, so that every pod also has to see
        the writes that were made through the previous ones."""
        addresses = self.running().values()
        if not all(address and role(address) in ('leader', 'follower')
                   for address in addresses):
            return False
        try:
            for address in addresses:
                with connect(address, 10) as client:
                    expected = set(self.writer.acknowledged)
                    client.sync('/')
                    missing = expected - set(client.get_children('/writes'))
                    assert not missing, 'lost writes: %s' % sorted(missing)
                    self.writer.write(client)
        except (exceptions.ConnectionLoss, exceptions.SessionExpiredError,
                self.writer.client.handler.timeout_exception):
            return False
        return True

    def all_pods_wait(self) -> bool:
        """Returns true once the pods are connected to each other, and would
        therefore elect a leader if they could, but none of them serves."""
        running = self.running()
        for address in running.values():
            response = readiness(address) if address else ''
            unlinked = re.search(r'unreachable servers: ([\d, ]+)', response)
            if 'quorum failed' not in response or unlinked and any(
                    int(id) - 1 in running for id in unlinked[1].split(',')):
                return False
        return True

    def check(self) -> None:
        if self.has_majority():
            wait_for(self.all_pods_serve, 'the ensemble to recover')
            # The pods that had lost their volumes have resynchronized.
            for ordinal in self.lost & set(self.running()):
                self.discard_lost_volume(ordinal)
            self.report('available')
        else:
            wait_for(self.all_pods_wait, 'the pods to wait for a quorum')
            self.report('unavailable')
        self.check_single_ensemble()

    # ---- Faults and repairs ----

    def delete_pods(self) -> None:
        ordinals = self.some_pods()
        self.report('delete pods', ordinals)
        self.corral.kubectl('delete', 'pod', '--wait=false',
                            '--ignore-not-found',
                            *('corral-%d' % n for n in ordinals))

    def kill_servers(self) -> None:
        ordinals = self.some_pods()
        self.report('kill servers', ordinals)
        for ordinal in ordinals:
            signal_server(self.volumes[ordinal], signal.SIGKILL)

    def power_off(self) -> None:
        nodes = self.random.sample(NODES, self.random.choice([1, 1, 1, 2, 3]))
        self.report('power off', nodes)
        # Kubernetes would notice the failure only after about a minute.
        self.corral.kubectl('cordon', *nodes)
        for node in set(nodes) - self.nodes_off:
            cluster.control('off', node)
            self.nodes_off.add(node)

    def power_on(self) -> None:
        node = self.random.choice(sorted(self.nodes_off))
        self.report('power on', node)
        cluster.control('on', node)
        self.corral.kubectl('uncordon', node)
        self.nodes_off.remove(node)

    def replace_volumes(self, ordinals: List[int], restore: bool) -> None:
        """Freezes the servers first, so that they all fail at the same time.
        Their pods mount the replacements when they start again."""
        self.wait_for_processes()
        running = set(self.running()) & set(ordinals)
        for ordinal in running:
            signal_server(self.volumes[ordinal], signal.SIGSTOP)
        self.check_single_ensemble()
        for ordinal in ordinals:
            volume = self.volumes[ordinal]
            if restore:
                os.rename(volume, '%s.%d' % (volume, time.monotonic_ns()))
                os.rename(volume + '.lost', volume)
                self.lost.remove(ordinal)
            else:
                os.rename(volume, volume + '.lost')
                os.mkdir(volume)
                self.lost.add(ordinal)
        if running:
            self.corral.kubectl('delete', 'pod', '--now',
                                *('corral-%d' % n for n in running))

    def lose_volumes(self) -> None:
        ordinals = sorted(set(self.some_pods()) - self.lost)
        self.report('lose volumes', ordinals)
        self.replace_volumes(ordinals, restore=False)

    def restore_volume(self) -> None:
        ordinal = self.random.choice(sorted(self.lost))
        self.report('restore volume', ordinal)
        self.replace_volumes([ordinal], restore=True)

    def discard_lost_volume(self, ordinal: int) -> None:
        shutil.rmtree(self.volumes[ordinal] + '.lost')
        self.lost.remove(ordinal)

    def create_new_ensemble(self) -> None:
        """Only the writes that the chosen pod lacks may be lost."""
        def complete_status() -> str:
            text = cluster.refused(
                lambda: self.corral.exec(0, 'corral', 'status'))
            return '' if 'did not report their data' in text else text

        # The name of a replaced pod can briefly resolve to its old address.
        newest = wait_for(
            lambda: re.search(r'Server (\d+) \S+ has the newest data',
                              complete_status()),
            'the server with the newest data', 90)
        ordinal = int(newest[1]) - 1
        self.report('new-ensemble', ordinal)
        earlier = set(self.writer.acknowledged)
        self.corral.exec(ordinal, 'corral-pod', 'new-ensemble')
        self.corral.settle(len(self.volumes))
        kept = self.corral.exec(ordinal, 'corral', 'ls', '/writes').split()
        assert earlier & set(kept), 'the new ensemble is empty'
        self.writer.acknowledged -= earlier - set(kept)
        for each in sorted(self.lost):
            self.discard_lost_volume(each)

    def reapply_manifest(self) -> None:
        self.report('reapply manifest')
        self.corral.kubectl(
            'apply', '-f', '-', stdin=impatient_manifest().replace(
                'replicas: 3', 'replicas: %d' % len(self.volumes)))

    def scale(self, count: int) -> None:
        self.report('scale', count)
        self.corral.scale(count)
        self.corral.settle(count)
        self.volumes = [self.corral.volume(n) for n in range(count)]

    def repairs(self) -> List[Callable[[], None]]:
        return [self.power_on] * bool(self.nodes_off) + \
            [self.restore_volume] * bool(self.lost)

    def run_sequence(self, seed: int) -> None:
        self.random.seed(seed)
        count = 5 if seed % 3 == 0 else 3
        if count != len(self.volumes):
            self.scale(count)
        faults = [self.delete_pods, self.kill_servers, self.power_off,
                  self.lose_volumes, self.lose_volumes]
        for _ in range(self.random.randint(2, 4)):
            self.random.choice(faults + self.repairs())()
            if self.random.random() < 0.2:
                self.reapply_manifest()
            # Faults may overlap, unless it would become uncertain whether a
            # pod with a lost volume has resynchronized.
            if self.random.random() < 0.5 or self.lost:
                self.check()
        self.check()
        while self.repairs():
            if not self.nodes_off and len(self.lost) < count and \
                    self.random.random() < 0.4:
                self.create_new_ensemble()
            else:
                self.random.choice(self.repairs())()
            self.check()
        self.corral.settle(count)


def main() -> None:
    parser = argparse.ArgumentParser(
        description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument('--sequences', type=int, default=25)
    parser.add_argument('--seed', type=int, default=SEED,
                        help='the seed of the first sequence')
    options = parser.parse_args()
    cluster.enter()
    with installation() as corral:
        corral.kubectl('apply', '-f', '-', stdin=impatient_manifest())
        corral.settle(3)
        with contextlib.closing(Writer(corral.service)) as writer:
            campaign = Campaign(corral, writer)
            try:
                for seed in range(options.seed,
                                  options.seed + options.sequences):
                    print('seed %d at %s' % (seed, time.strftime('%T')),
                          flush=True)
                    campaign.run_sequence(seed)
            finally:
                while campaign.nodes_off:
                    campaign.power_on()
    print(', '.join('%s: %d' % pair for pair in campaign.counts.most_common()))
    print('%d sequences from seed %d passed, with %d acknowledged writes' % (
        options.sequences, options.seed, len(writer.acknowledged)))


if __name__ == '__main__':
    main()
