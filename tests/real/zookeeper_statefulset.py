"""A StatefulSet of ZooKeeper whose image a test changes."""

import contextlib
import json
import secrets
import shutil
from typing import Any, Dict, Iterator, List, Optional

import yaml  # type: ignore

import kubernetes_cluster as cluster
import zookeeper_image
from harness.processes import LineProcess
from kubernetes_cluster import CommandFailed, run, wait_for
from kubernetes_installation import Pod, is_ready
from replaced_servers import SERVERS, Servers

CORRAL = 'corral:latest'
ZOOKEEPER = zookeeper_image.NAME


class Manifest:
    """The objects in a file of zookeeper/. The last one is the StatefulSet."""

    def __init__(self, name: str) -> None:
        self.objects = list(yaml.safe_load_all(
            (zookeeper_image.FILES / name).read_text()))
        self.spec = self.objects[-1]['spec']
        self.container = self.spec['template']['spec']['containers'][0]

    def set_variables(self, **values: str) -> None:
        rows = {row['name']: row for row in self.container['env']}
        for name, value in values.items():
            rows[name] = {'name': name, 'value': value}
        self.container['env'] = list(rows.values())


class PodWatch(LineProcess):
    """Keeps the latest state of each pod, without polling."""

    def __init__(self, namespace: str) -> None:
        self.pods: Dict[str, Pod] = {}
        super().__init__(['kubectl', '-n', namespace, 'get', 'pods', '--watch',
                          '-o', r'jsonpath={@}{"\n"}'])

    def on_line(self, line: str) -> None:
        pod = json.loads(line)
        self.pods[pod['metadata']['name']] = pod


class StatefulSet(Servers):
    def __init__(self) -> None:
        self.namespace = 'test-' + secrets.token_hex(3)
        self.hosts = 'zookeeper.%s.svc.cluster.local:2181' % self.namespace
        self.volumes = cluster.add_volumes(self.namespace, len(SERVERS))
        run('kubectl', 'create', 'namespace', self.namespace)
        self.watch = PodWatch(self.namespace)
        super().__init__()

    def kubectl(self, *words: str, stdin: Optional[str] = None) -> str:
        return run('kubectl', '-n', self.namespace, *words, stdin=stdin)

    def patch(self, name: str = 'statefulset/zookeeper', **spec: Any) -> None:
        self.kubectl('patch', name, '-p', json.dumps({'spec': spec}))

    def set_image(self, image: str, **container: Any) -> None:
        """Changes the image, and any other fields, in a single update."""
        self.patch(template={'spec': {'containers': [
            {'name': 'zookeeper', 'image': image, **container}]}})

    def pod(self, n: int) -> Optional[Pod]:
        return self.watch.pods.get('zookeeper-%d' % n)

    def uid(self, n: int) -> str:
        pod = self.pod(n)
        return str(pod['metadata']['uid']) if pod else ''

    def container(self, n: int) -> Dict[str, Any]:
        pod = self.pod(n)
        statuses = pod['status'].get('containerStatuses') if pod else None
        return dict(statuses[0]) if statuses else {}

    def address(self, n: int) -> Optional[str]:
        pod = self.pod(n)
        return pod['status'].get('podIP') if pod else None

    def log(self, n: int) -> str:
        return self.kubectl('logs', 'zookeeper-%d' % n)

    def wait_for_log(self, n: int, text: str) -> None:
        wait_for(lambda: text in self.log(n),
                 'zookeeper-%d to log "%s"' % (n, text))

    def kill(self, n: int) -> None:
        pod, before = self.pod(n), self.container(n)
        assert pod is not None
        cluster.control('exec', pod['spec']['nodeName'], 'ctr', '-n', 'k8s.io',
                        'tasks', 'kill', '--all', '--signal', 'KILL',
                        before['containerID'].partition('://')[2])
        wait_for(lambda: self.restarts()[n] > before['restartCount'],
                 'the restart')

    def restarts(self) -> List[int]:
        return [self.container(n).get('restartCount', 0) for n in SERVERS]

    def wait_running(self, n: int, image: str) -> None:
        """Waits until the pod has this image, and answers ruok."""
        def running() -> bool:
            pod = self.pod(n)
            return pod is not None and \
                'deletionTimestamp' not in pod['metadata'] and \
                pod['spec']['containers'][0]['image'] == image and \
                self.word(n, 'ruok') == 'imok'

        wait_for(running, 'zookeeper-%d to run %s' % (n, image))

    def ready(self, n: int) -> bool:
        pod = self.pod(n)
        return pod is not None and is_ready(pod)

    def wait_rolled_out(self, image: str) -> None:
        for n in reversed(SERVERS):
            self.wait_running(n, image)
        wait_for(lambda: all(map(self.ready, SERVERS)), 'all pods to be ready')
        self.leader()

    def wait_for_zookeeper(self) -> None:
        """Waits for the initial ensemble. A ZooKeeper server occasionally
        fails to join for minutes, and is then restarted once."""
        for n in SERVERS:
            self.wait_running(n, ZOOKEEPER)
        for n in SERVERS:
            try:
                wait_for(lambda: self.mode(n), 'ZooKeeper to serve', 150)
            except TimeoutError:
                print('restarting ZooKeeper in zookeeper-%d' % n)
                self.kill(n)
        self.wait_rolled_out(ZOOKEEPER)

    def print_diagnostics(self) -> None:
        print(self.kubectl('get', 'pods', '-o', 'wide'))
        print(self.kubectl('get', 'events', '--field-selector',
                           'type=Warning')[-3000:])
        for n in SERVERS:
            with contextlib.suppress(CommandFailed):
                print('zookeeper-%d:\n%s' % (n, self.log(n)[-5000:]))

    def close(self) -> None:
        super().close()
        self.watch.kill()
        self.kubectl('delete', 'statefulsets', '--all')
        self.kubectl('delete', 'pods', '--all', '--now')
        self.kubectl('delete', 'namespace', self.namespace, '--wait=false')
        self.kubectl('delete', 'pv', '--wait=false', '-l',
                     'test=' + self.namespace)
        shutil.rmtree(self.volumes)


@contextlib.contextmanager
def running(manifest: Manifest) -> Iterator[StatefulSet]:
    """Applies the manifest in a new namespace, and waits until ZooKeeper
    serves."""
    with contextlib.closing(StatefulSet()) as servers:
        manifest.spec['volumeClaimTemplates'][0]['spec']['selector'] = {
            'matchLabels': {'test': servers.namespace}}
        try:
            servers.kubectl('apply', '-f', '-', stdin=yaml.safe_dump_all(
                manifest.objects).replace('NAMESPACE', servers.namespace))
            servers.wait_for_zookeeper()
            yield servers
        except BaseException:
            servers.print_diagnostics()
            raise
