"""An installation of Corral in the test cluster, and a client that uses it."""

import contextlib
import json
import logging
import os
import secrets
import shutil
import threading
import time
from typing import Any, Dict, Iterator, List, Optional, Set

import kubernetes_cluster as cluster
from kubernetes_cluster import CommandFailed, run, wait_for
from harness.programs import BUILD

try:
    from kazoo import exceptions
    from kazoo.client import KazooClient
except ImportError:
    cluster.skip('kazoo is not installed')
logging.getLogger('kazoo').setLevel(logging.CRITICAL)

CHART = os.path.join(cluster.SOURCE, 'contrib', 'kubernetes', 'chart')
MANIFEST = os.path.join(cluster.SOURCE, 'contrib', 'kubernetes', 'corral.yaml')
SERVER_PODS = 'app.kubernetes.io/name=corral'

Pod = Dict[str, Any]


def impatient_manifest() -> str:
    """Returns the manifest for tests that stop a second pod on purpose."""
    with open(MANIFEST) as file:
        text = file.read()
    assert text.count('value: "300"') == 1  # QUORUM_WAIT_SECONDS
    return text.replace('value: "300"', 'value: "10"')


def is_ready(pod: Pod) -> bool:
    return 'deletionTimestamp' not in pod['metadata'] and any(
        condition['type'] == 'Ready' and condition['status'] == 'True'
        for condition in pod['status'].get('conditions', []))


class Installation:
    """A namespace that enforces the "restricted" Pod Security profile, with
    the Secret and the volumes that Corral needs."""

    def __init__(self) -> None:
        self.namespace = 'test-' + secrets.token_hex(3)
        self.service = 'corral.' + self.namespace
        self.domain = 'corral-headless.%s.svc.cluster.local' % self.namespace
        self.volumes = cluster.add_volumes(self.namespace, 16)
        cluster.create({
            'apiVersion': 'v1', 'kind': 'Namespace',
            'metadata': {'name': self.namespace, 'labels': {
                'pod-security.kubernetes.io/enforce': 'restricted'}}})
        # A Secret that is created from a file ends with a newline.
        self.kubectl('create', 'secret', 'generic', 'corral',
                     '--from-literal=password=%s\n' % secrets.token_hex(20))

    def kubectl(self, *words: str, stdin: Optional[str] = None) -> str:
        return run('kubectl', '-n', self.namespace, *words, stdin=stdin)

    def helm(self, *words: str) -> str:
        return run('helm', '-n', self.namespace, *words)

    def get(self, *words: str) -> Any:
        return json.loads(self.kubectl('get', *words, '-o', 'json'))

    def pods(self) -> Dict[int, Pod]:
        return {int(pod['metadata']['name'].split('-')[-1]): pod
                for pod in self.get('pods', '-l', SERVER_PODS)['items']}

    def exec(self, ordinal: int, *command: str) -> str:
        return self.kubectl('exec', 'corral-%d' % ordinal, '--', *command)

    def log(self, ordinal: int) -> str:
        return self.kubectl('logs', 'corral-%d' % ordinal)

    def wait_for_log(self, ordinal: int, text: str) -> None:
        wait_for(lambda: text in self.log(ordinal),
                 'corral-%d to log "%s"' % (ordinal, text))

    def read(self, path: str, ordinal: int = 0) -> str:
        self.exec(ordinal, 'corral', 'sync', '/')
        return self.exec(ordinal, 'corral', 'get', path)

    def servers(self) -> str:
        """Returns a connection string that lists three pods."""
        return ','.join('corral-%d.%s:2181' % (n, self.domain)
                        for n in range(3))

    def add_certificates(self, directory: str) -> str:
        """Creates the Secret "certificates" for the servers. Returns the
        certificate directory of the client "app"."""
        for words in (['init'], ['client', 'app'],
                      ['server', 'corral', '*.' + self.domain, self.service]):
            run(os.path.join(BUILD, 'corral'), 'cert', *words,
                '--dir', directory)
        self.kubectl('create', 'secret', 'generic', 'certificates',
                     '--from-file=%s/servers/corral' % directory)
        return os.path.join(directory, 'clients', 'app')

    def break_pod(self, ordinal: int) -> None:
        """Keeps a pod's server from starting until repair_pod is called."""
        self.exec(ordinal, 'sh', '-c', 'echo broken=yes >>/data/extra.cfg')
        self.kubectl('delete', 'pod', 'corral-%d' % ordinal)
        self.wait_for_log(ordinal, 'unknown key broken')

    def repair_pod(self, ordinal: int) -> None:
        os.remove(os.path.join(self.volume(ordinal), 'extra.cfg'))
        self.kubectl('delete', 'pod', 'corral-%d' % ordinal)

    def volume(self, ordinal: int) -> str:
        """Returns the directory that backs the volume of a pod."""
        claim = self.get('pvc', 'data-corral-%d' % ordinal)
        return os.path.join(self.volumes, claim['spec']['volumeName'])

    def scale(self, replicas: int) -> None:
        self.kubectl('scale', 'statefulset', 'corral',
                     '--replicas=%d' % replicas)

    def stop(self) -> None:
        self.scale(0)
        wait_for(lambda: not self.pods(), 'all pods to stop')

    def delete_volumes(self, *ordinals: int) -> None:
        self.kubectl('delete', 'pvc', '--wait=false',
                     *('data-corral-%d' % n for n in ordinals))
        self.kubectl('delete', 'pod', '--ignore-not-found',
                     *('corral-%d' % n for n in ordinals))

    def voters(self, ordinal: int = 0) -> List[int]:
        """Returns the ordinals of the voters, according to one pod."""
        text = self.exec(ordinal, 'corral', '--timeout', '3s', 'get',
                         '/zookeeper/config')
        return sorted(int(line[len('server.'):line.index('=')]) - 1
                      for line in text.splitlines() if ':participant' in line)

    def settle(self, count: int) -> None:
        """Waits until exactly this many pods exist, and all of them are up to
        date, ready and voting."""
        def settled() -> bool:
            statefulset = self.get('statefulset', 'corral')
            status = statefulset['status']
            if status.get('observedGeneration') != \
                    statefulset['metadata']['generation']:
                return False
            pods = self.pods()
            return sorted(pods) == list(range(count)) and all(
                is_ready(pod) and status['updateRevision'] ==
                pod['metadata']['labels']['controller-revision-hash']
                for pod in pods.values()) and self.voters() == sorted(pods)

        wait_for(settled, '%d ready voters' % count)

    def print_diagnostics(self) -> None:
        with contextlib.suppress(CommandFailed):
            print(self.kubectl('get', 'pods', '-o', 'wide'))
            print(self.kubectl('get', 'events', '--field-selector',
                               'type=Warning')[-3000:])
            for ordinal in self.pods():
                with contextlib.suppress(CommandFailed):
                    print('corral-%d:\n%s' % (ordinal,
                                              self.log(ordinal)[-5000:]))

    def delete(self) -> None:
        self.kubectl('delete', 'statefulsets,cronjobs,jobs', '--all')
        self.kubectl('delete', 'pods', '--all', '--now')
        self.kubectl('delete', 'namespace', self.namespace, '--wait=false')
        self.kubectl('delete', 'pv', '--wait=false', '-l',
                     'test=' + self.namespace)
        shutil.rmtree(self.volumes)


@contextlib.contextmanager
def installation() -> Iterator[Installation]:
    corral = Installation()
    try:
        yield corral
    except BaseException:
        corral.print_diagnostics()
        raise
    finally:
        corral.delete()


@contextlib.contextmanager
def connect(host: str, seconds: float = 60) -> Iterator[KazooClient]:
    client = KazooClient(host)
    try:
        client.start(seconds)
        yield client
    finally:
        client.stop()
        client.close()


class Session:
    """A client with a 10-second session timeout that owns an ephemeral znode
    and keeps writing."""

    def __init__(self, address: str, **options: Any) -> None:
        self.client = KazooClient(
            address, timeout=10,
            connection_retry={'max_tries': -1, 'max_delay': 0.5}, **options)
        self.client.start(60)
        self.id = self.client.client_id[0]
        self.client.create('/alive', ephemeral=True)
        self.client.ensure_path('/writes')
        self.longest_pause_s = 0.0  # between two acknowledged writes
        self.acknowledged: Set[str] = set()
        self.error: Optional[Exception] = None
        self.closing = threading.Event()
        self.thread = threading.Thread(target=self.write, daemon=True)
        self.thread.start()

    def write(self) -> None:
        last = time.monotonic()
        while not self.closing.wait(0.2):
            try:
                path = self.client.create('/writes/', sequence=True)
                now = time.monotonic()
                self.longest_pause_s = max(self.longest_pause_s, now - last)
                last = now
                self.acknowledged.add(os.path.basename(path))
            except (exceptions.ConnectionLoss, exceptions.SessionMovedError):
                pass
            except exceptions.KazooException as error:
                self.error = error
                return

    def wait_for_write(self, step: str) -> None:
        count = len(self.acknowledged)
        wait_for(lambda: len(self.acknowledged) > count or self.error,
                 'a write')
        assert self.error is None, (step, self.error)
        assert self.client.client_id[0] == self.id, step

    def check(self, corral: Installation, step: str) -> None:
        """Checks that the session still works, and that every pod has its
        ephemeral znode and all the acknowledged writes."""
        expected = set(self.acknowledged)
        self.wait_for_write(step)
        for pod in corral.pods().values():
            with connect(pod['status']['podIP']) as client:
                client.sync('/')
                assert client.exists('/alive').ephemeralOwner == self.id, step
                assert expected <= set(client.get_children('/writes')), step
        print('    the session survived: %s (longest pause so far: %.1f s)' % (
            step, self.longest_pause_s), flush=True)

    def close(self) -> None:
        self.closing.set()
        self.client.stop()
        self.client.close()
