#!/usr/bin/env python3
"""Tests the values of the Helm chart, and the safeguards for updates, on a
real Kubernetes cluster.

    test_kubernetes_chart.py [TEST...]

The cluster does not enforce NetworkPolicies, so they are only validated. The
exit status is 77 if the cluster cannot be installed."""

import contextlib
import json
import os
import shutil
import tempfile
import urllib.request
from typing import Any, Dict, Iterator, List

import kubernetes_cluster as cluster
from kubernetes_cluster import refused, run, wait_for
from kubernetes_installation import (
    CHART, SERVER_PODS, Installation, Session, connect, installation, is_ready)
from harness import named_tests, releases
from harness.programs import CORRAL

EVERY_VALUE = {
    'replicas': 5, 'image': 'registry.example/corral:1', 'secret': 'other',
    'storage': {'size': '20Gi', 'class': 'fast'}, 'uid': None,
    'resources': {'limits': {'memory': '1Gi'}},
    'tls': 'certificates', 'tlsRequired': True, 'jaas': 'users',
    'clusterDomain': 'example.internal', 'fullnameOverride': 'zk',
    'minReadySeconds': 0, 'quorumWaitSeconds': 0, 'forceRevision': 2,
    'imagePullSecrets': [{'name': 'registry'}],
    'nodeSelector': {'disk': 'ssd'}, 'priorityClassName': 'high',
    'tolerations': [{'key': 'dedicated', 'operator': 'Exists'}],
    'affinity': {'podAntiAffinity': {
        'requiredDuringSchedulingIgnoredDuringExecution': [
            {'topologyKey': 'rack', 'labelSelector': {}}]}},
    'zoneSpread': 'DoNotSchedule', 'podAnnotations': {'note': 'a: b'},
    'metrics': {'enabled': True},
    'networkPolicy': {'enabled': True, 'clients': [{'podSelector': {}}],
                      'metricsClients': [{'namespaceSelector': {}}]},
    'backup': {'claim': 'backups', 'schedule': '*/5 * * * *', 'keep': 1000000,
               'resources': {'limits': {'memory': '1Gi'}}}}


def render(values: str) -> str:
    return run('helm', 'template', 'corral', CHART, '--is-upgrade',
               '--values', '-', stdin=values)


# ---- Values ----

def test_chart_accepts_valid_values_and_rejects_invalid_ones() -> None:
    """Helm reads the numbers in a values file as floats."""
    with installation() as corral:
        corral.kubectl('label', 'namespace', corral.namespace,
                       'pod-security.kubernetes.io/warn=restricted')
        windows = render('uid: 1000680000\r\nsecret: "2026"\r\nconfig: |\r\n'
                         '  tickTime=1000\r\n  maxClientCnxns=0\r\n')
        assert 'runAsUser: 1000680000\n' in windows, windows
        for text in windows, render(json.dumps(EVERY_VALUE)):
            objects = {item['kind']: item for item in json.loads(
                corral.kubectl('apply', '--dry-run=server', '-o', 'json',
                               '--warnings-as-errors', '-f', '-', stdin=text)
            )['items']}
    statefulset = objects['StatefulSet']['spec']
    pod = statefulset['template']
    job = objects['CronJob']['spec']['jobTemplate']['spec']['template']
    for key in 'imagePullSecrets', 'nodeSelector', 'tolerations':
        assert pod['spec'][key] == job['spec'][key] == EVERY_VALUE[key], key
    for key in 'affinity', 'priorityClassName':
        assert pod['spec'][key] == EVERY_VALUE[key], key
    assert pod['metadata']['annotations'] == EVERY_VALUE['podAnnotations']
    assert len(pod['spec']['topologySpreadConstraints']) == 2
    assert not statefulset.get('minReadySeconds')
    assert not pod['metadata']['labels'].items() & \
        job['metadata']['labels'].items()
    for key, values in (('replicaCount', 'replicaCount: 5'),
                        ('image', 'image: {tag: "0.3.0"}'),
                        ('config', 'config: {tickTime: 1000}'),
                        ('size', 'storage: {size: 10}'),
                        ('tls', 'tls: true'),
                        ('set tls to', 'tlsRequired: true'),
                        ('keep', 'backup: {keep: 0}'),
                        ('zoneSpread', 'zoneSpread: true')):
        assert key in refused(lambda: render(values)), values


# ---- Subcharts ----

def write_parent(directory: str, chart: str, *aliases: str,
                 **values: Any) -> None:
    """Writes a chart that includes the given chart once for each alias."""
    shutil.rmtree(directory)
    shutil.copytree(chart, os.path.join(directory, 'charts', 'corral'))
    os.mkdir(os.path.join(directory, 'templates'))
    files: Dict[str, Any] = {
        'Chart.yaml': {
            'apiVersion': 'v2', 'name': 'shop', 'version': '1.0.0',
            'dependencies': [{'name': 'corral', 'version': '*', 'alias': alias,
                              'condition': alias + '.enabled'}
                             for alias in aliases]},
        'values.yaml': {'global': {'region': 'north'}, **{
            alias: {'enabled': True, 'replicas': 1, **values}
            for alias in aliases}}}
    for name, content in files.items():
        with open(os.path.join(directory, name), 'w') as file:
            json.dump(content, file)


def statefulsets(corral: Installation) -> List[str]:
    return corral.kubectl('get', 'statefulsets', '-o',
                          'jsonpath={.items[*].metadata.name}').split()


def test_subcharts_can_be_named_after_their_aliases() -> None:
    with installation() as corral, tempfile.TemporaryDirectory() as parent:
        write_parent(parent, CHART, 'locks', 'main-zk', 'unused',
                     fullnameOverride='{{ .Release.Name }}-{{ .Chart.Name }}')
        corral.helm('install', 'shop', parent, '--wait',
                    '--set=unused.enabled=false')
        assert statefulsets(corral) == ['shop-locks', 'shop-main-zk']
        assert '/shop\n' not in corral.kubectl(
            'get', 'all,serviceaccounts,roles,pdb', '-o', 'name')
        # The znode would exist if both Services led to the same pod.
        for name in statefulsets(corral):
            with connect('%s.%s' % (name, corral.namespace)) as client:
                client.create('/once')
            selector = corral.get('service', name)['spec']['selector']
            assert selector['app.kubernetes.io/instance'] == name


def test_subchart_of_the_baseline_keeps_its_names_and_data() -> None:
    old = os.path.join(cluster.load_release(releases.BASELINE),
                       'contrib/kubernetes/chart')
    with installation() as corral, tempfile.TemporaryDirectory() as parent:
        write_parent(parent, old, 'zk')
        corral.helm('install', 'corral', parent, '--wait',
                    '--set=zk.image=corral:' + releases.BASELINE)
        corral.exec(0, 'corral', 'create', '/old', 'value')
        write_parent(parent, CHART, 'zk')
        corral.helm('upgrade', 'corral', parent, '--wait', '--reset-values')
        assert statefulsets(corral) == ['corral']
        corral.helm('upgrade', 'corral', parent, '--wait',
                    '--set=zk.replicas=2')
        corral.settle(2)
        assert corral.read('/old', 1) == 'value'
        assert corral.read('/zookeeper/config').count(corral.domain) == 2


# ---- Stopping pods ----

def install(corral: Installation, *values: str) -> None:
    corral.helm('install', 'corral', CHART, '--wait', *values)
    corral.settle(3)


def test_pods_that_are_deleted_together_stop_one_at_a_time() -> None:
    with installation() as corral:
        install(corral)
        with contextlib.closing(Session(corral.service)) as session:
            corral.kubectl('delete', 'pod', '--timeout=200s', 'corral-0',
                           'corral-2')
            corral.settle(3)
            session.check(corral, 'deleting two pods')
            assert session.longest_pause_s < 5


def test_update_waits_for_dns_even_without_min_ready_seconds() -> None:
    """Before Kubernetes 1.34, only the preStop hook protects an update."""
    with installation() as corral:
        install(corral, '--set=minReadySeconds=0')
        with contextlib.closing(Session(corral.service)) as session:
            corral.kubectl('rollout', 'restart', 'statefulset', 'corral')
            corral.settle(3)
            session.check(corral, 'an update')
            assert session.longest_pause_s < 5


def test_upgrade_is_refused_only_if_it_would_stop_a_second_pod() -> None:
    def upgrade(*options: str) -> str:
        return corral.helm('upgrade', 'corral', CHART, '--reuse-values',
                           *options)

    with installation() as corral:
        # Kubernetes rewrites both quantities.
        install(corral, '--set=resources.limits.memory=1024Mi,'
                'resources.limits.cpu=1.5')
        corral.break_pod(0)
        template = corral.get('statefulset', 'corral')['spec']['template']
        upgrade()
        upgrade('--set=networkPolicy.enabled=true,minReadySeconds=5')
        upgrade('--set=replicas=4', '--dry-run=server')
        for change in 'config=maxClientCnxns=9', 'replicas=2':
            assert 'pod is down' in refused(lambda: upgrade('--set', change))
        assert template == corral.get('statefulset',
                                      'corral')['spec']['template']
        corral.kubectl('patch', 'statefulset', 'corral', '--patch',
                       '{"spec": {"updateStrategy": {"type": "OnDelete", '
                       '"rollingUpdate": null}}}')
        corral.kubectl('set', 'image', 'statefulset/corral', 'corral=other')
        assert 'pod is down' in refused(upgrade)


def test_pod_waits_only_for_the_configured_time() -> None:
    with installation() as corral:
        install(corral, '--set=quorumWaitSeconds=10')
        corral.break_pod(0)
        corral.kubectl('delete', 'pod', '--wait=false', 'corral-2')
        corral.wait_for_log(2, 'is waiting up to 10 s')
        # Kubernetes would kill the pod after 55 seconds.
        corral.kubectl('delete', 'pod', '--timeout=40s', 'corral-2')


def test_pod_keeps_waiting_while_an_unready_pod_terminates() -> None:
    with installation() as corral:
        install(corral)
        # With another password and no data, corral-0 runs but cannot join.
        corral.kubectl('create', 'secret', 'generic', 'other',
                       '--from-literal=password=other')
        corral.kubectl('patch', 'statefulset', 'corral', '--patch',
                       '{"spec": {"updateStrategy": {"type": "OnDelete", '
                       '"rollingUpdate": null}}}')
        corral.helm('upgrade', 'corral', CHART, '--force-conflicts',
                    '--set=secret=other')
        corral.delete_volumes(0)
        corral.wait_for_log(0, 'the servers use different shared secrets')
        corral.kubectl('delete', 'pod', '--wait=false', 'corral-2')
        corral.wait_for_log(2, 'is waiting up to 300 s')
        corral.kubectl('delete', 'pod', '--timeout=60s', 'corral-0')
        corral.wait_for_log(0, 'the servers use different shared secrets')
        corral.exec(1, 'corral', 'create', '/still-available')


def test_stopping_all_pods_does_not_wait_for_a_pod_that_is_down() -> None:
    """A pod that waited would exceed the timeouts, because it waits 300 s."""
    with installation() as corral:
        install(corral)
        corral.break_pod(0)
        corral.kubectl('delete', 'pod', '--timeout=60s', '-l', SERVER_PODS)
        for stop in (lambda: corral.scale(0),
                     lambda: corral.helm('uninstall', 'corral')):
            corral.scale(3)
            wait_for(lambda: sum(map(is_ready, corral.pods().values())) == 2,
                     'a quorum')
            stop()
            wait_for(lambda: not corral.pods(), 'all pods to stop', 60)


# ---- Security ----

def test_empty_pod_joins_only_with_the_password_of_the_other_pods() -> None:
    with installation() as corral:
        install(corral)
        # The running pods learn of a new password without restarting.
        corral.kubectl('patch', 'secret', 'corral', '--patch',
                       '{"stringData": {"password": "changed"}}')
        corral.delete_volumes(2)
        corral.settle(3)

        corral.kubectl('create', 'secret', 'generic', 'other',
                       '--from-literal=password=other')
        corral.kubectl('patch', 'statefulset', 'corral', '--patch',
                       '{"spec": {"updateStrategy": {"rollingUpdate": '
                       '{"partition": 3}}}}')
        corral.helm('upgrade', 'corral', CHART, '--force-conflicts',
                    '--set=secret=other,replicas=4')
        corral.wait_for_log(3, 'the servers use different shared secrets')
        assert not is_ready(corral.pods()[3])
        assert corral.voters() == [0, 1, 2]


def test_pods_scale_without_the_api_and_without_client_credentials() -> None:
    """Stands for a StatefulSet of the user's. The servers reject the password,
    so only the leader's operator socket can add the new pods."""
    def wait_for_members(count: int) -> None:
        wait_for(lambda: len(corral.pods()) == count and [
            ':participant' in line for line in corral.exec(
                0, 'env', 'CORRAL_AUTH=', 'corral', 'server', 'list'
            ).splitlines()] == [True] * count, '%d voters' % count)

    with installation() as corral:
        corral.kubectl('apply', '-f', '-', stdin=render(
            '{replicas: 1, config: DigestAuthenticationProvider.enabled=false}'
        ).replace('name: BOOTSTRAP_CONFIGMAP', 'name: UNUSED'))
        corral.wait_for_log(0, 'event=serving')
        for count in 3, 2, 1:
            corral.scale(count)
            wait_for_members(count)


def test_tls_can_be_required_on_a_running_installation() -> None:
    """Follows the procedure in docs/operate/kubernetes.md."""
    def upgrade(config: str) -> None:
        corral.helm('upgrade', 'corral', CHART, '--reuse-values',
                    '--set=tls=certificates,tlsRequired=true',
                    '--set-literal=config=' + config.replace(' ', '\n'))
        corral.settle(3)

    with installation() as corral, tempfile.TemporaryDirectory() as directory:
        install(corral, '--set=metrics.enabled=true')
        client = corral.add_certificates(directory)
        both = 'portUnification=true client.portUnification=true'
        with contextlib.closing(Session(corral.service)) as session:
            for config in both + ' sslQuorum=false', both:
                upgrade(config)
                session.check(corral, config)
            assert session.longest_pause_s < 5
        with contextlib.closing(Session(
                corral.service + ':2281', use_ssl=True,
                ca=client + '/ca.crt', certfile=client + '/tls.crt',
                keyfile=client + '/tls.key')) as session:
            upgrade('')
            session.wait_for_write('requiring TLS')
            assert session.longest_pause_s < 5
        for ordinal, pod in corral.pods().items():
            address = pod['status']['podIP']
            assert '--tls-dir' in refused(lambda: corral.exec(
                ordinal, 'env', '-i', 'corral', '--timeout', '2s', 'ls', '/'))
            with urllib.request.build_opener(
                    urllib.request.ProxyHandler({})).open(
                    'http://%s:7000/metrics' % address) as response:
                assert b'corral_members 3' in response.read()


def test_keys_are_revoked_through_the_secret() -> None:
    """Revokes a client, and then the key that the pods share."""
    def cert(*words: str) -> str:
        return run(CORRAL, 'cert', *words, '--dir', directory)

    def publish(event: str) -> None:
        corral.kubectl('replace', '-f', '-', stdin=corral.kubectl(
            'create', 'secret', 'generic', 'certificates', '--dry-run=client',
            '--from-file=' + shared, '-o', 'yaml'))
        # A changed annotation makes the kubelet update the volume at once.
        corral.kubectl('annotate', 'pods', '-l', SERVER_PODS, '--overwrite',
                       'tls=' + event)
        for ordinal in range(3):
            corral.wait_for_log(ordinal, event)
        wait_for(lambda: corral.exec(0, 'corral', 'status'), 'a good status')
        session.wait_for_write(event)

    def whoami(ordinal: int, files: str) -> str:
        return run(CORRAL, '-s', corral.servers().split(',')[ordinal],
                   '--tls-dir', files, 'whoami')

    def revoke(name: str, copy: str, count: int) -> None:
        whoami(0, copy)
        cert('revoke', name)
        publish('revoked_keys=%d' % count)
        for ordinal in range(3):
            assert 'revoked' in refused(lambda: whoami(ordinal, copy))

    with installation() as corral, tempfile.TemporaryDirectory() as directory:
        shared = directory + '/servers/corral'
        leaked = shutil.copytree(corral.add_certificates(directory),
                                 directory + '/leaked')
        install(corral, '--set=tls=certificates,tlsRequired=true')
        admin = directory + '/clients/admin'
        with contextlib.closing(Session(
                corral.service, use_ssl=True, ca=admin + '/ca.crt',
                certfile=admin + '/tls.crt',
                keyfile=admin + '/tls.key')) as session:
            revoke('app', leaked, 1)
            cert('client', 'app')
            assert 'CN=app' in whoami(0, directory + '/clients/app')

            old, = [line.split()[-1] for line in cert(
                'list', '--fingerprints').splitlines()
                if line.startswith('server')]
            os.rename(shared, directory + '/old')
            publish(json.loads(cert(
                'server', '--json', 'corral', '*.' + corral.domain,
                corral.service))['fingerprint'])
            revoke(old, directory + '/old', 2)
            print('    longest pause: %.1f s' % session.longest_pause_s)
        assert not any(pod['status']['containerStatuses'][0]['restartCount']
                       for pod in corral.pods().values())
        corral.kubectl('delete', 'pod', 'corral-2')
        corral.settle(3)
        wait_for(lambda: whoami(2, admin), 'the address of the new pod')
        assert 'revoked' in refused(lambda: whoami(2, leaked))


def script_fixture() -> Iterator[None]:
    cluster.enter()
    yield


if __name__ == '__main__':
    named_tests.main(globals())
