#!/usr/bin/python3
"""The manifest and the chart under Kubernetes' own API server and controllers.
The test is the nodes: it runs the pods that these want, and reports them.

    test_kubernetes.py [NAME...]

Skipped without Kubernetes' programs. Exit status 77 where no networks can be
made."""

import contextlib
import functools
import json
import os
import random
import re
import shlex
import subprocess
import sys
import tempfile
import time
from typing import Any, Dict, Iterator, List

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path[:0] = [HERE, os.path.join(HERE, '..', '..', 'bench')]
import named_tests  # noqa: E402
import names  # noqa: E402
import manifest  # noqa: E402
from control_plane import ControlPlane, find_programs  # noqa: E402
from corral_server import wait_for  # noqa: E402
from pods import Names, Pod, address, end_all  # noqa: E402
from session_writer import Writer  # noqa: E402
from statefulset import Controller  # noqa: E402
from test_statefulset import orders, sequence  # noqa: E402

CHART = os.path.join(manifest.KUBERNETES, 'chart')
VALUES = ['replicas=5', 'image=registry.example/corral:1', 'secret=other',
          'storage.size=20Gi', 'storage.class=fast', 'tls=certificates',
          'config=tickTime=2000\nmaxClientCnxns=0', 'uid=null',
          'resources.limits.memory=1Gi']

STORAGE_CLASS = '''apiVersion: storage.k8s.io/v1
kind: StorageClass
metadata:
  name: grows
provisioner: example.org/none
allowVolumeExpansion: true
'''


@functools.lru_cache(None)
def plane() -> ControlPlane:
    find_programs()
    made = ControlPlane(DIRECTORY)
    made.start()
    made.kubectl('apply', '-f', '-', text=STORAGE_CLASS)
    return made


def chart(*values: str) -> str:
    find_programs()
    options = [word for value in values for word in ('--set', value)]
    return subprocess.run(['helm', 'template', 'corral', CHART, *options],
                          check=True, text=True, timeout=60,
                          stdout=subprocess.PIPE).stdout


class Cluster(Controller):
    """Kubernetes' controllers decide, not ours. What a test orders is told to
    them."""

    def __init__(self, pods: List[Pod], ordered: bool, replicas: int) -> None:
        super().__init__(pods, NAMES, ordered, replicas, replicas)
        self.uids: Dict[int, str] = {}
        self.ready_said: Dict[int, bool] = {}
        text = chart('replicas=%d' % replicas)
        if ordered:
            text = text.replace('Parallel', 'OrderedReady')
        plane().kubectl('apply', '-f', '-', text=text)
        self.ordered_last = self.order()

    def order(self) -> str:
        return json.dumps({'spec': {
            'replicas': self.replicas,
            'template': {'spec': {'containers': [{
                'name': 'corral', 'env': [
                    {'name': name, 'value': value}
                    for name, value in self.template.items()]}]}}}})

    def delete(self, number: int) -> None:
        plane().ask('DELETE', 'pods/corral-%d' % number)

    def node(self, number: int, pod: Dict[str, Any]) -> None:
        """What the pod's node does: the rest is in kubelet()."""
        path = 'pods/corral-%d' % number
        uid = pod['metadata']['uid']
        is_known = self.uids.get(number) == uid
        ends = 'deletionTimestamp' in pod['metadata']
        if is_known and number in self.made:
            if ends:
                super().delete(number)
        elif is_known or ends:
            plane().ask('DELETE', path, {'gracePeriodSeconds': 0})
        elif time.monotonic() >= self.away_until.get(number, 0):
            plane().ask('POST', path + '/binding', {
                'apiVersion': 'v1', 'kind': 'Binding',
                'metadata': {'name': 'corral-%d' % number},
                'target': {'kind': 'Node', 'name': 'node-%d' % number}})
            environment = {each['name']: each.get('value') for each in
                           pod['spec']['containers'][0]['env']}
            self.uids[number] = uid
            self.ready_said.pop(number, None)
            self.make(number, {name: environment[name] for name in
                               self.template if name in environment}, 0)

    def report(self, number: int) -> None:
        ready = self.ready(number)
        if self.ready_said.get(number) != ready:
            self.ready_said[number] = ready
            plane().ask('PATCH', 'pods/corral-%d/status' % number, {
                'status': {'phase': 'Running', 'conditions': [
                    {'type': 'Ready', 'status': str(ready)}]}})

    def look(self, rng: random.Random) -> None:
        if self.order() != self.ordered_last:
            self.ordered_last = self.order()
            plane().kubectl('patch', 'statefulset', 'corral', '--patch',
                            self.ordered_last)
        for pod in plane().ask('GET', 'pods')['items']:
            self.node(int(pod['metadata']['name'].split('-')[1]), pod)
        for number in sorted(self.made):
            self.kubelet(number)
        for number in sorted(self.made):
            self.report(number)


@contextlib.contextmanager
def cluster(ordered: bool, replicas: int) -> Iterator[Cluster]:
    with tempfile.TemporaryDirectory(prefix='kubernetes-') as directory:
        pods = [Pod(n, directory, NAMES) for n in range(5)]
        made = Cluster(pods, ordered, replicas)
        try:
            yield made
        finally:
            end_all(pods)
            for pod in pods:
                NAMES.set(pod.number, False)
            plane().kubectl('delete', 'statefulset', 'corral',
                            '--cascade=orphan')
            plane().kubectl('delete', 'pods,pvc', '--all', '--force',
                            '--grace-period=0')


def test_manifest_is_the_chart() -> None:
    with open(manifest.PATH) as file:
        assert file.read() == chart(), \
            'helm template corral contrib/kubernetes/chart ' \
            '>contrib/kubernetes/corral.yaml'


def test_accepted_with_all_values() -> None:
    """Also where pods may do least."""
    plane().kubectl('label', '--overwrite', 'namespace', 'default',
                    'pod-security.kubernetes.io/warn=restricted',
                    'pod-security.kubernetes.io/enforce=restricted')
    for text in chart(), chart(*VALUES):
        plane().kubectl('apply', '--dry-run=server', '--warnings-as-errors',
                        '-f', '-', text=text)


def test_values_as_people_write_them() -> None:
    """Helm reads the numbers of a file as floats, and takes any key."""
    def helm(values: str) -> 'subprocess.CompletedProcess[str]':
        return subprocess.run(
            ['helm', 'template', 'corral', CHART, '--values', '-'],
            input=values, capture_output=True, text=True, timeout=60)

    find_programs()
    good = helm('uid: 1000680000\r\nsecret: "2026"\r\nconfig: |\r\n'
                '  tickTime=1000\r\n  maxClientCnxns=0\r\n').stdout
    assert 'runAsUser: 1000680000\n' in good, good
    plane().kubectl('apply', '--dry-run=server', '-f', '-', text=good)
    for key, values in (('replicaCount', 'replicaCount: 5'),
                        ('image', 'image: {tag: "0.3.0"}'),
                        ('config', 'config: {tickTime: 1000}'),
                        ('size', 'storage: {size: 10}'),
                        ('tls', 'tls: true')):
        done = helm(values)
        assert done.returncode != 0 and key in done.stderr, (values, done)


def enlarge_volumes(count: int) -> None:
    """As the page says, after a provisioner has bound them."""
    for number in range(count):
        name = 'data-corral-%d' % number
        plane().ask('PATCH', 'persistentvolumeclaims/%s' % name, {
            'spec': {'storageClassName': 'grows', 'volumeName': name}})
        plane().ask('PATCH', 'persistentvolumeclaims/%s/status' % name, {
            'status': {'phase': 'Bound', 'capacity': {'storage': '10Gi'}}})
    with open(os.path.join(HERE, '..', '..', 'docs', 'members.md')) as page:
        command, = re.findall(r'\n    for n in.*?\n    done\n', page.read(),
                              re.DOTALL)
    subprocess.run(['sh', '-euc', command], check=True, timeout=60,
                   env=dict(os.environ, KUBECONFIG=plane().config))


def test_documented_commands() -> None:
    """Those of docs/members.md#kubernetes, and a drain, which takes one pod at
    a time."""
    with cluster(False, 3) as pods:
        rng = random.Random(1)
        pods.settle(rng)
        writer = Writer(','.join(address(n) for n in range(3)))
        plane().kubectl('set', 'image', 'statefulset', 'corral',
                        'corral=corral:0.3.0')
        pods.until(lambda: [pod['spec']['containers'][0]['image'] for pod in
                            plane().ask('GET', 'pods')['items']] ==
                   ['corral:0.3.0'] * 3, 'the new image', rng)
        pods.settle(rng)
        writer.check(pods.pods[:3])

        def evict(number: int) -> str:
            name = 'corral-%d' % number
            return subprocess.run(
                ['kubectl', '--kubeconfig', plane().config, 'create', '--raw',
                 '/api/v1/namespaces/default/pods/%s/eviction' % name, '-f',
                 '-'], input=json.dumps({
                     'apiVersion': 'policy/v1', 'kind': 'Eviction',
                     'metadata': {'name': name}}), capture_output=True,
                text=True, timeout=60).stderr

        pods.until(lambda: not evict(1), 'an eviction', rng)
        said = evict(2)
        assert "would violate the pod's disruption budget" in said, said
        pods.settle(rng)
        enlarge_volumes(3)
        processes = [pod.first_process() for pod in pods.pods[:3]]
        plane().kubectl('delete', 'statefulset', 'corral', '--cascade=orphan')
        plane().kubectl('apply', '-f', '-', text=chart(
            'storage.size=20Gi', 'image=corral:0.3.0'))
        pods.replicas = 4
        pods.settle(rng)
        assert processes == [pod.first_process() for pod in pods.pods[:3]]
        sizes = plane().kubectl(
            'get', 'pvc', '-o', 'jsonpath={..requests.storage}')
        assert sizes == '20Gi 20Gi 20Gi 20Gi', sizes
        writer.check(pods.pods[:4])
        writer.end()


def test_documented_commands_in_a_pod() -> None:
    """Those behind `kubectl exec`, which needs a real node."""
    with open(os.path.join(HERE, '..', '..', 'docs', 'members.md')) as page:
        shell, backup, restore = re.findall(
            r'^    kubectl exec .*? -- (.*)', page.read(), re.MULTILINE)
    with tempfile.TemporaryDirectory(prefix='kubernetes-') as directory:
        pod = Pod(0, directory, NAMES)
        pod.env['CORRAL_SERVERS'] = address(0)  # all pods have one localhost

        def run(command: str, typed: str = '') -> str:
            return subprocess.run(
                shlex.join(pod.enter([])) + ' ' + command, shell=True,
                cwd=directory, input=typed, stdout=subprocess.PIPE, text=True,
                check=True, timeout=60).stdout

        try:
            control = Controller([pod], NAMES, False, 1, 1)
            control.until(control.all_serve, 'the pod', random.Random(1))
            run(shell, 'corral create /a kept')
            run(backup)
            said = run(shell, 'corral delete /a; corral log --deleted /a')
            assert 'deleted  /a  by digest:super' in said, said
            run(restore)
            wait_for(lambda: pod.corral('get', '/a').stdout == 'kept',
                     'the restored node')
        finally:
            end_all([pod])
            NAMES.set(0, False)


def test_sequences() -> None:
    """Those of test_statefulset.py: is our controller like Kubernetes'?"""
    seed = int(os.environ.get('SEED', random.randrange(1 << 31)))
    rng = random.Random(seed)
    said = ['SEED=%d' % seed]
    for ordered in False, True:
        with cluster(ordered, 3) as pods:
            written: List[str] = []
            try:
                for _ in range(10 if os.environ.get('LONG') else 1):
                    for one in sequence, orders:
                        one(pods, rng, written, said)
            except BaseException:
                print('\n'.join(said))
                raise


if __name__ == '__main__':
    if not names.enter():
        print('skipped: no networks')
        sys.exit(77)
    NAMES = Names()
    with tempfile.TemporaryDirectory(prefix='control-plane-') as DIRECTORY:
        try:
            status = named_tests.main(globals())
        finally:
            if plane.cache_info().currsize:
                plane().end()
    sys.exit(status)
