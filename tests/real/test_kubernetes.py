#!/usr/bin/env python3
"""Tests the chart and the manifest on a real three-node Kubernetes cluster,
under the "restricted" Pod Security profile.

    test_kubernetes.py [TEST...]

The upgrade tests build the baseline release from the Git history. The exit
status is 77 if the cluster cannot be installed."""

import contextlib
import json
import os
import re
import tempfile
from typing import Any, Callable, Iterator, List, Set

import kubernetes_cluster as cluster
from kubernetes_cluster import refused, run, wait_for
from kubernetes_installation import (
    CHART, MANIFEST, Installation, Session, impatient_manifest, installation,
    is_ready)
from harness import named_tests, releases
from harness.certificates import Authority

CHART_PATH = 'contrib/kubernetes/chart'


def assert_unavailable(corral: Installation) -> None:
    for ordinal, pod in corral.pods().items():
        assert not is_ready(pod), ordinal
        assert 'status 7' in refused(lambda: corral.exec(
            ordinal, 'corral', '--timeout', '2s', 'ls', '/'))


# ---- One session through the life of an installation ----

def exercise(corral: Installation, session: Session,
             scale: Callable[[int], Any]) -> None:
    def step(name: str, count: int = 3) -> None:
        corral.settle(count)
        session.check(corral, name)

    step('installation')
    members = corral.read('/zookeeper/config')
    corral.kubectl('rollout', 'restart', 'statefulset', 'corral')
    step('a rolling update')
    corral.kubectl('delete', 'pod', 'corral-2')
    step('a deleted pod')
    node = corral.pods()[1]['spec']['nodeName']
    try:
        corral.kubectl('drain', node, '--timeout=300s')
        step('a drain')
    finally:
        corral.kubectl('uncordon', node)
    # The text includes the version, so even a temporary removal would show.
    assert corral.read('/zookeeper/config') == members
    scale(5)
    step('scaling to 5', 5)
    scale(3)
    step('scaling to 3')
    volume = corral.volume(0)
    corral.delete_volumes(0)
    step('a deleted volume')
    assert corral.volume(0) != volume


def exercise_chart(corral: Installation, address: str, values: List[str],
                   **options: Any) -> None:
    corral.helm('install', 'corral', CHART, '--wait', *values)
    assert all(map(is_ready, corral.pods().values()))
    with contextlib.closing(Session(address, **options)) as session:
        exercise(corral, session, lambda count: corral.helm(
            'upgrade', 'corral', CHART, '--wait', *values,
            '--set=replicas=%d' % count))
    assert corral.get('configmap', 'corral-bootstrap')['data']['created']


def test_session_survives_pod_changes_with_the_chart() -> None:
    with installation() as corral:
        exercise_chart(corral, corral.service, [])


def test_session_survives_pod_changes_with_the_chart_and_tls() -> None:
    with installation() as corral, tempfile.TemporaryDirectory() as directory:
        authority = Authority(directory)
        corral.kubectl(
            'create', 'secret', 'generic', 'certificates',
            '--from-file=ca.crt=' + authority.file,
            '--from-file=tls-combined.pem=' +
            authority.issue('server', san='DNS:' + corral.service))
        identity = authority.issue('client')
        exercise_chart(corral, corral.service + ':2281',
                       ['--set=tls=certificates'], use_ssl=True,
                       ca=authority.file, certfile=identity, keyfile=identity)


def test_session_survives_pod_changes_with_the_manifest() -> None:
    with installation() as corral:
        corral.kubectl('apply', '-f', MANIFEST)
        corral.settle(3)
        with contextlib.closing(Session(corral.service)) as session:
            exercise(corral, session, corral.scale)
            corral.kubectl('apply', '-f', MANIFEST)
            corral.settle(3)
            session.check(corral, 'reapplying the manifest')
            # The remaining pod is not a quorum of the old membership.
            corral.scale(1)
            corral.settle(1)
            session.check(corral, 'scaling to 1')
            corral.kubectl('apply', '-f', MANIFEST)
            corral.settle(3)
            session.check(corral, 'scaling to 3 with the old volumes')


# ---- Creating an ensemble, and losing volumes ----

def test_empty_pods_never_create_a_second_ensemble() -> None:
    """The first three pods lose their volumes while the other two are stopped,
    and the manifest is applied again."""
    with installation() as corral:
        corral.kubectl('apply', '-f', MANIFEST)
        corral.settle(3)
        corral.scale(5)
        corral.settle(5)
        corral.exec(4, 'corral', 'create', '/kept', 'value')
        corral.stop()
        corral.delete_volumes(0, 1, 2)
        corral.kubectl('apply', '-f', MANIFEST)
        for ordinal in range(3):
            corral.wait_for_log(ordinal, 'other servers have no data either')
        assert_unavailable(corral)
        assert 'has no data' in refused(
            lambda: corral.exec(0, 'corral-pod', 'new-ensemble'))
        corral.scale(5)
        corral.wait_for_log(4, 'too many voters have lost their data')
        corral.exec(4, 'corral-pod', 'new-ensemble')
        corral.settle(5)
        assert corral.read('/kept') == 'value'


def test_no_new_ensemble_is_created_if_a_pod_has_data() -> None:
    """Reinstalling resets the ConfigMap, but one volume has survived."""
    with installation() as corral:
        corral.helm('install', 'corral', CHART, '--wait')
        corral.exec(2, 'corral', 'create', '/kept', 'value')
        corral.helm('uninstall', 'corral', '--wait')
        wait_for(lambda: not corral.pods(), 'all pods to stop')
        corral.delete_volumes(0, 1)
        corral.helm('install', 'corral', CHART)
        corral.wait_for_log(2, 'too many voters have lost their data')
        assert_unavailable(corral)
        corral.exec(2, 'corral-pod', 'new-ensemble')
        corral.settle(3)
        assert 'needs no recovery' in refused(
            lambda: corral.exec(2, 'corral-pod', 'new-ensemble'))
        assert corral.read('/kept') == 'value'


def test_no_new_ensemble_is_created_if_a_stopped_pod_has_a_volume() -> None:
    """The second installation has only one pod, whose volume is lost. The two
    retained volumes are a quorum of the first ensemble."""
    with installation() as corral:
        corral.helm('install', 'corral', CHART, '--wait')
        corral.exec(2, 'corral', 'create', '/kept', 'value')
        corral.helm('uninstall', 'corral', '--wait')
        wait_for(lambda: not corral.pods(), 'all pods to stop')
        corral.delete_volumes(0)
        corral.helm('install', 'corral', CHART, '--set=replicas=1')
        wait_for(lambda: re.search('event=(waiting|serving)', corral.log(0)),
                 'the server to start')
        assert 'data: data-corral-1 data-corral-2.' in corral.log(0)
        assert_unavailable(corral)
        corral.scale(3)
        corral.settle(3)
        assert corral.read('/kept') == 'value'


def test_ensemble_creation_is_blocked_only_by_its_own_retained_pvcs() -> None:
    """Neither the claims of other installations nor a label named "created"
    prevent the creation of an ensemble."""
    with installation() as corral, open(MANIFEST) as file:
        cluster.create(*({
            'apiVersion': 'v1', 'kind': 'PersistentVolumeClaim',
            'metadata': {'name': name, 'namespace': corral.namespace},
            'spec': {'accessModes': ['ReadWriteOnce'], 'storageClassName': '',
                     'resources': {'requests': {'storage': '1Gi'}}}}
            for name in ('data-corral-10', 'data-corral-2-5', 'data-other-5')))
        corral.kubectl('apply', '-f', '-', stdin=file.read().replace(
            'replicas: 3', 'replicas: 2').replace(
            '\n  labels:\n', '\n  labels:\n    created: today\n'))
        for ordinal in range(2):
            corral.wait_for_log(ordinal, 'event=waiting')
            assert 'data: data-corral-10.' in corral.log(ordinal)
        corral.kubectl('delete', 'pvc', 'data-corral-10')
        corral.settle(2)


def test_single_pod_can_be_reset_and_restored_after_volume_loss() -> None:
    with installation() as corral:
        corral.helm('install', 'corral', CHART, '--wait', '--set=replicas=1')
        corral.exec(0, 'corral', 'create', '/lost')
        backup = os.path.join(corral.volumes, 'backup')
        kubectl = 'kubectl -n %s exec -i corral-0 -- ' % corral.namespace
        run('sh', '-c', kubectl + 'corral backup - >"$0"', backup)
        wait_for(lambda: corral.get('configmap', 'corral-bootstrap').get(
            'data'), 'the creation to be recorded')
        corral.delete_volumes(0)
        corral.wait_for_log(0, 'event=waiting')
        assert_unavailable(corral)
        corral.kubectl('patch', 'configmap', 'corral-bootstrap', '--patch',
                       '{"data": {"created": null}}')
        wait_for(lambda: is_ready(corral.pods()[0]), 'an empty ensemble')
        assert corral.exec(0, 'corral', 'ls', '/') == 'zookeeper\n'
        run('sh', '-c', kubectl + 'corral restore --yes - <"$0"', backup)
        corral.scale(3)
        corral.settle(3)
        assert corral.read('/lost', 2) == ''


def test_stopped_pods_remain_members_of_the_ensemble() -> None:
    """All pods are stopped one at a time, and the last one loses its volume.
    In between, a pod without a quorum is not ready."""
    with installation() as corral:
        corral.kubectl('apply', '-f', '-', stdin=impatient_manifest())
        corral.settle(3)
        corral.exec(0, 'corral', 'create', '/kept', 'value')
        corral.kubectl('cordon', *cluster.NODES)
        try:
            corral.kubectl('delete', 'pod', 'corral-2')
            assert corral.voters() == [0, 1, 2]
            corral.kubectl('delete', 'pod', 'corral-1')
            wait_for(lambda: not is_ready(corral.pods()[0]), 'the probe')
            # This outlasts the default of readyWithoutVotersMs in a pod.
            assert 'timed out' in refused(lambda: corral.kubectl(
                'wait', '--for=condition=Ready', 'pod/corral-0',
                '--timeout=12s'))
            corral.delete_volumes(0)
        finally:
            corral.kubectl('uncordon', *cluster.NODES)
        corral.settle(3)
        assert corral.read('/kept') == 'value'


def test_first_scaling_succeeds_while_a_pod_is_down() -> None:
    with installation() as corral:
        corral.helm('install', 'corral', CHART, '--wait')
        corral.settle(3)
        corral.kubectl('cordon', *cluster.NODES)
        try:
            corral.kubectl('delete', 'pod', 'corral-2')
            corral.kubectl('scale', 'statefulset', 'corral', '--replicas=4')
            # Bypass the scheduler, so that only the new pod starts.
            wait_for(lambda: 3 in corral.pods(), 'the new pod')
            corral.kubectl('create', '-f', '-', stdin=json.dumps({
                'apiVersion': 'v1', 'kind': 'Binding',
                'metadata': {'name': 'corral-3'},
                'target': {'kind': 'Node', 'name': cluster.NODES[0]}}))
            wait_for(lambda: corral.voters() == [0, 1, 2, 3], 'the new voter')
            assert not is_ready(corral.pods()[2])
        finally:
            corral.kubectl('uncordon', *cluster.NODES)
        corral.settle(4)


def test_members_without_a_pod_are_removed() -> None:
    """No preStop hook runs for pods that are already stopped. A server outside
    the StatefulSet stays, and a running pod that is removed joins again."""
    with installation() as corral:
        corral.helm('install', 'corral', CHART, '--wait', '--set=replicas=5')
        corral.settle(5)
        corral.exec(0, 'corral', 'server', 'add',
                    '9=external.invalid:2888:3888:observer;2181')
        corral.stop()
        corral.scale(3)
        corral.settle(3)
        assert '9=external' in corral.exec(0, 'corral', 'server', 'list')
        corral.exec(0, 'corral', 'server', 'remove', '3')
        corral.settle(3)


# ---- Maintenance ----

def evict(corral: Installation, ordinal: int) -> None:
    name = 'corral-%d' % ordinal
    corral.kubectl(
        'create', '-f', '-', '--raw',
        '/api/v1/namespaces/%s/pods/%s/eviction' % (corral.namespace, name),
        stdin=json.dumps({'apiVersion': 'policy/v1', 'kind': 'Eviction',
                          'metadata': {'name': name}}))


def peer_secrets(corral: Installation) -> Set[str]:
    return {line for ordinal in corral.pods() for line in corral.exec(
        ordinal, 'cat', '/data/quorum.secret').split()}


def test_session_survives_password_change_and_volume_resize() -> None:
    """Follows the procedures in docs/operate/kubernetes.md."""
    with installation() as corral:
        corral.helm('install', 'corral', CHART, '--wait')
        with contextlib.closing(Session(corral.service)) as session:
            old_secrets = peer_secrets(corral)
            corral.kubectl('patch', 'secret', 'corral', '--patch',
                           '{"stringData": {"password": "changed"}}')
            corral.kubectl('rollout', 'restart', 'statefulset', 'corral')
            corral.settle(3)
            session.check(corral, 'a new password')
            wait_for(lambda: len(peer_secrets(corral)) == 1,
                     'the pods to discard the old secret')
            assert peer_secrets(corral) != old_secrets

            for ordinal in range(3):
                corral.kubectl(
                    'patch', 'pvc', 'data-corral-%d' % ordinal, '--patch',
                    '{"spec": {"resources": {"requests": '
                    '{"storage": "20Gi"}}}}')
            corral.kubectl('delete', 'statefulset', 'corral',
                           '--cascade=orphan')
            corral.helm('upgrade', 'corral', CHART, '--wait',
                        '--set=storage.size=20Gi,replicas=4')
            corral.settle(4)
            session.check(corral, 'larger volumes')
            assert corral.kubectl(
                'get', 'pvc', '-o', 'jsonpath={..requests.storage}'
            ).split() == ['20Gi'] * 4

            # The disruption budget allows one eviction at a time.
            evict(corral, 0)
            assert 'disruption budget' in refused(lambda: evict(corral, 1))


def test_stuck_rolling_update_recovers_when_all_pods_are_deleted() -> None:
    """A rolling update stops at the first pod, which cannot become ready
    alone. Follows the procedure in docs/operate/kubernetes.md."""
    with installation() as corral:
        corral.helm('install', 'corral', CHART, '--set=config=tickTime=typo')
        for ordinal in range(3):
            corral.wait_for_log(ordinal, 'typo')
        corral.helm('upgrade', 'corral', CHART, '--set=config=tickTime=2000')
        corral.wait_for_log(2, 'event=waiting')
        corral.kubectl('delete', 'pod', '-l',
                       'app.kubernetes.io/instance=corral')
        corral.settle(3)


def test_pod_with_a_full_volume_stays_ready_and_recovers() -> None:
    """The pod stays ready, and accepts writes again when its volume grows."""
    def on_every_node(script: str) -> None:
        for node in cluster.NODES:
            cluster.control('exec', node, 'sh', '-ec', script, corral.volumes)

    def write() -> str:
        return corral.exec(0, 'sh', '-c', 'head -c 500000 /dev/urandom | '
                           'corral create --sequential --file - /big-')

    def is_full() -> bool:
        corral.exec(0, 'sh', '-c', 'for i in $(seq 20); do '
                    'head -c 500000 /dev/urandom | '
                    'corral create --sequential --file - /big-; done; true')
        return 'disk failed' in corral.exec(0, 'curl', '-s',
                                            'localhost:8080/readyz')

    with installation() as corral:
        # The mounts disappear when the installation deletes the directory.
        on_every_node('names=$(ls "$0"); mount -t tmpfs -o size=40m none "$0";'
                      'cd "$0"; mkdir $names')
        corral.helm('install', 'corral', CHART, '--wait',
                    '--set=replicas=1,config=preAllocSize=1024')
        wait_for(is_full, 'the volume to fill up')
        refused(write)
        assert 'timed out' in refused(lambda: corral.kubectl(
            'wait', '--for=condition=Ready=false', 'pod/corral-0',
            '--timeout=10s'))
        on_every_node('mount -o remount,size=400m "$0"')
        wait_for(write, 'a write')
        status, = corral.pods()[0]['status']['containerStatuses']
        assert status['restartCount'] == 0


def test_manifest_works_without_the_kubernetes_api() -> None:
    """Stands for any StatefulSet that uses REPLICAS and has no access to the
    API. This one also starts its pods in order."""
    with open(MANIFEST) as file:
        text = file.read()
    for pattern, replacement in (
            (r'BOOTSTRAP_CONFIGMAP(\n +value:) .*', r'REPLICAS\1 "3"'),
            (r' +- name: QUORUM_WAIT_SECONDS\n.*\n', ''),
            (r'(automountServiceAccountToken:) true', r'\1 false'),
            (r'(podManagementPolicy:) Parallel', r'\1 OrderedReady'),
            (r'(?m)^ +minReadySeconds: .*\n', ''),
            (r'(?m)^ +readyWithoutVotersMs=0\n', '')):
        text, count = re.subn(pattern, replacement, text)
        assert count == 1, pattern
    with installation() as corral:
        corral.kubectl('apply', '-f', '-', stdin=text)
        corral.settle(3)
        corral.exec(0, 'corral', 'create', '/kept', 'value')
        corral.scale(4)
        corral.settle(4)
        corral.stop()
        corral.delete_volumes(0)
        corral.scale(3)
        wait_for(lambda: corral.read('/kept') == 'value', 'the data')
        corral.settle(3)


# ---- Upgrading from the baseline release ----

BASELINE_IMAGE = 'corral:' + releases.BASELINE


def wait_for_upgraded_membership(corral: Installation, count: int) -> None:
    corral.settle(count)
    wait_for(lambda: corral.read('/zookeeper/config').count(
        '.%s:2888' % corral.domain) == count, 'the full names')
    wait_for(lambda: 'peerSecret' in corral.get(
        'configmap', 'corral-bootstrap')['data'], 'the secret to be required')
    for ordinal in range(count):
        wait_for(lambda: 'quorumSecretRequired=false' not in corral.exec(
            ordinal, 'cat', '/data/zoo.cfg') or
            'event=quorum_secret_required' in corral.log(ordinal),
            'corral-%d to require the secret' % ordinal)


def install_baseline(corral: Installation, *values: str) -> None:
    corral.helm('install', 'corral',
                os.path.join(cluster.load_release(releases.BASELINE),
                             CHART_PATH),
                '--wait', '--set=image=' + BASELINE_IMAGE, *values)
    corral.exec(0, 'corral', 'create', '/old', 'value')


def test_baseline_chart_can_be_upgraded_and_rolled_back() -> None:
    with installation() as corral:
        install_baseline(corral)
        with contextlib.closing(Session(corral.service)) as session:
            corral.helm('upgrade', 'corral', CHART, '--reuse-values',
                        '--set=image=corral')
            wait_for_upgraded_membership(corral, 3)
            session.check(corral, 'the upgrade')
            assert corral.read('/old') == 'value'

            corral.helm('rollback', 'corral')
            corral.settle(3)
            session.check(corral, 'the rollback')
            assert session.longest_pause_s < 5
            corral.scale(1)
            corral.settle(1)
            assert corral.read('/old') == 'value'


def test_baseline_chart_works_with_the_current_image() -> None:
    """Stands for any StatefulSet in which only the image changes."""
    with installation() as corral:
        install_baseline(corral)
        with contextlib.closing(Session(corral.service)) as session:
            corral.kubectl('set', 'image', 'statefulset/corral',
                           'corral=corral')
            corral.settle(3)
            corral.scale(1)
            corral.settle(1)
            session.check(corral, 'a new image')
        assert corral.read('/old') == 'value'


def test_baseline_chart_can_be_upgraded_while_scaling_up() -> None:
    with installation() as corral:
        install_baseline(corral, '--set=replicas=1')
        corral.helm('upgrade', 'corral', CHART, '--set=replicas=3')
        wait_for_upgraded_membership(corral, 3)
        assert corral.read('/old', 2) == 'value'


def test_manifest_upgrade_keeps_sessions_and_data() -> None:
    path = os.path.join(cluster.load_release(releases.BASELINE),
                        'contrib/kubernetes/corral.yaml')
    with installation() as corral, open(path) as file:
        corral.kubectl('apply', '-f', '-', stdin=file.read().replace(
            'image: corral\n', 'image: %s\n' % BASELINE_IMAGE))
        corral.settle(3)
        corral.exec(0, 'corral', 'create', '/old', 'value')
        with contextlib.closing(Session(corral.service)) as session:
            corral.kubectl('apply', '-f', MANIFEST)
            corral.settle(3)
            session.check(corral, 'the upgrade')
            for ordinal in range(3):
                assert corral.read('/old', ordinal) == 'value'
            corral.delete_volumes(0)
            corral.settle(3)
            session.check(corral, 'a deleted volume after the upgrade')


# ---- Cloning ----

def clone_volumes(original: Installation, clone: Installation,
                  ordinals: List[int]) -> None:
    """Replaces the contents of the stopped clone's three volumes. The volumes
    that are not listed become empty."""
    for ordinal in range(3):
        volume = clone.volume(ordinal)
        run('find', volume, '-mindepth', '1', '-delete')
        if ordinal in ordinals:
            run('cp', '-a', original.volume(ordinal) + '/.', volume)


def test_volumes_can_be_cloned_into_another_namespace() -> None:
    with installation() as original:
        original.helm('install', 'corral', CHART, '--wait')
        original.settle(3)
        original.exec(0, 'corral', 'create', '/kept', 'value')
        for ordinal in range(3):
            original.wait_for_log(ordinal, 'event=members_written')
        members = original.read('/zookeeper/config')
        # Leave only the clone's own volumes available for its claims.
        for volume in original.get('pv')['items']:
            if volume['status']['phase'] == 'Available':
                original.kubectl('delete', 'pv', volume['metadata']['name'])
        with installation() as clone:
            # With the same password, the original would accept the clone.
            clone.kubectl('patch', 'secret', 'corral', '--patch', json.dumps(
                {'data': original.get('secret', 'corral')['data']}))
            clone.helm('install', 'corral', CHART, '--wait')
            for ordinals in [0, 1, 2], [1]:
                clone.stop()
                clone_volumes(original, clone, ordinals)
                clone.scale(3)
                clone.wait_for_log(1, 'run "corral-pod new-ensemble" here')
                if len(ordinals) == 1:
                    clone.wait_for_log(1, 'event=waiting')
                    clone.exec(1, 'corral-pod', 'new-ensemble')
                clone.settle(3)
                assert clone.read('/kept') == 'value'
                clone.exec(0, 'corral', 'set', '/kept', 'changed')
                assert original.domain not in clone.read('/zookeeper/config')
                assert original.read('/kept') == 'value'
                assert original.read('/zookeeper/config') == members
                logs = ''.join(map(original.log, range(3)))
                for pod in clone.pods().values():
                    assert pod['status']['podIP'] + ':' not in logs, logs


def script_fixture() -> Iterator[None]:
    cluster.enter()
    yield


if __name__ == '__main__':
    named_tests.main(globals())
