#!/usr/bin/env python3
"""Operates an installation that requires TLS and SASL on a real Kubernetes
cluster: scaling from 1 to 3, 5 and 3 pods, rolling updates, an update while a
pod is down, and scheduled backups, one of which is finally restored.

Two Curator clients in another namespace keep writing. Until the restore, they
must keep their sessions and never pause for more than two seconds. The client
that has "corral proxy" as a sidecar must see no error and no change of state.

The exit status is 77 if the cluster or Curator cannot be installed."""

import argparse
import contextlib
import glob
import os
import re
import shutil
import tempfile
import time
from typing import Any, Dict, Iterator, List

import kubernetes_cluster as cluster
from kubernetes_cluster import CommandFailed, refused, run, wait_for
from kubernetes_installation import CHART, Installation, installation
from harness import java_clients, named_tests

PAUSE_MAX_MS = 2000
LOGIN_MODULE = 'org.apache.zookeeper.server.auth.DigestLoginModule required'
VALUES = ['--set=tls=certificates,tlsRequired=true,jaas=users',
          '--set-literal=config=sessionRequireClientSASLAuth=true',
          '--set=metrics.enabled=true,networkPolicy.enabled=true',
          '--set=backup.claim=backups,backup.keep=2',
          '--set=backup.schedule=* * * * *']
JAVA_SECURITY = [
    '-Djava.security.auth.login.config=/credentials/jaas.conf',
    '-Dzookeeper.client.secure=true',
    '-Dzookeeper.clientCnxnSocket=org.apache.zookeeper.ClientCnxnSocketNetty',
    '-Dzookeeper.ssl.keyStore.location=/credentials/tls-combined.pem',
    '-Dzookeeper.ssl.trustStore.location=/credentials/ca.crt',
    '-Dzookeeper.ssl.trustStore.type=PEM']


class Client:
    """A pod that runs SteadyWriter.java with this machine's JDK."""

    def __init__(self, namespace: str, name: str, classes: str,
                 java: List[str], sidecars: List[Dict[str, Any]]) -> None:
        self.namespace = namespace
        self.name = name
        self.checked = 0  # the number of lines that check() has seen
        mounts = [{'name': 'credentials', 'mountPath': '/credentials'}]
        directories = ['/usr', *glob.glob('/etc/java-*'), classes,
                       os.path.join(cluster.SOURCE, 'build-tests', 'maven')]
        cluster.create({
            'apiVersion': 'v1', 'kind': 'Pod',
            'metadata': {'name': name, 'namespace': namespace},
            'spec': {
                'restartPolicy': 'Never',
                'initContainers': [{**sidecar, 'volumeMounts': mounts}
                                   for sidecar in sidecars],
                'containers': [{
                    'name': 'app', 'image': 'corral',
                    'imagePullPolicy': 'Never',
                    'command': [os.path.realpath(shutil.which('java') or ''),
                                '-Xmx128m', '-XX:TieredStopAtLevel=1', *java,
                                '/app/' + name],
                    'volumeMounts': mounts + [
                        {'name': 'host-%d' % n, 'mountPath': path,
                         'readOnly': True}
                        for n, path in enumerate(directories)]}],
                'volumes': [{'name': 'credentials',
                             'secret': {'secretName': 'credentials'}}] + [
                    {'name': 'host-%d' % n, 'hostPath': {'path': path}}
                    for n, path in enumerate(directories)]}})

    def lines(self, *kinds: str) -> List[List[str]]:
        text = run('kubectl', '-n', self.namespace, 'logs', self.name,
                   '-c', 'app')
        return [line.split() for line in text.splitlines()
                if line.startswith(kinds)]

    def check(self) -> int:
        """Checks that the client still writes in its first session. Returns
        the longest pause since the previous call, in milliseconds."""
        count = len(self.lines('alive'))
        wait_for(lambda: len(self.lines('alive')) > count,
                 'the client "%s" to write' % self.name, 60)
        reports = self.lines('alive')
        assert len({session for _, session, _ in reports}) == 1
        assert ['state', 'LOST'] not in self.lines('state')
        longest = max(int(pause) for _, _, pause in reports[self.checked:])
        self.checked = len(reports)
        return longest


@contextlib.contextmanager
def clients(corral: Installation, certificates: str, classes: str,
            jars: str) -> Iterator[List[Client]]:
    """Starts a client that connects directly, and one behind a proxy."""
    namespace = corral.namespace + '-clients'
    run('kubectl', 'create', 'namespace', namespace)
    try:
        wait_for(lambda: run('kubectl', '-n', namespace, 'get',
                             'serviceaccount', 'default'), 'the namespace')
        run('kubectl', '-n', namespace, 'create', 'secret', 'generic',
            'credentials', '--from-file=' + certificates,
            '--from-literal=password=secret', '--from-literal=jaas.conf='
            'Client { %s username="app" password="secret"; };' % LOGIN_MODULE)
        proxy = {
            'name': 'proxy', 'image': 'corral', 'imagePullPolicy': 'Never',
            'restartPolicy': 'Always',
            'command': ['corral', 'proxy', '--servers', corral.servers(),
                        '--tls-dir', '/credentials', '--user', '*',
                        '--sasl', 'DIGEST-MD5:app',
                        '--sasl-password-file', '/credentials/password',
                        '--metrics', ':9141'],
            'startupProbe': {'httpGet': {'path': '/health', 'port': 9141},
                             'periodSeconds': 1, 'failureThreshold': 60}}
        java = ['-cp', classes + ':' + jars, 'SteadyWriter']
        started = [
            Client(namespace, 'direct', classes,
                   JAVA_SECURITY + java + [corral.servers()], []),
            Client(namespace, 'proxied', classes, java + ['127.0.0.1:2181'],
                   [proxy])]
        for client in started:
            wait_for(lambda: client.lines('alive'), 'the first write', 120)
        yield started
    except BaseException:
        for pod in 'direct', 'proxied':
            with contextlib.suppress(CommandFailed):
                print(re.sub(r'.*alive \w+ \d{1,3}\n', '', run(
                    'kubectl', '-n', namespace, 'logs', pod, '--timestamps',
                    '--all-containers'))[-5000:])
        raise
    finally:
        run('kubectl', '-n', namespace, 'delete', 'pods', '--all', '--now')
        run('kubectl', 'delete', 'namespace', namespace, '--wait=false')


class Campaign:
    def __init__(self, corral: Installation, direct: Client,
                 proxied: Client) -> None:
        self.corral = corral
        self.direct = direct
        self.proxied = proxied
        self.longest_pause_ms = 0

    def check(self, step: str) -> None:
        direct, proxied = self.direct.check(), self.proxied.check()
        print('    %s %s: longest pause %d ms, behind the proxy %d ms' % (
            time.strftime('%T'), step, direct, proxied), flush=True)
        assert self.proxied.lines('state', 'error') == [
            ['state', 'CONNECTED']], step
        self.longest_pause_ms = max(self.longest_pause_ms, direct, proxied)

    def upgrade(self, values: str) -> str:
        return self.corral.helm('upgrade', 'corral', CHART, '--reuse-values',
                                '--set=' + values)

    def scale(self, count: int) -> None:
        self.upgrade('replicas=%d' % count)
        self.corral.settle(count)
        self.check('scaling to %d' % count)

    def update(self, number: int) -> None:
        self.upgrade('podAnnotations.update=number-%d' % number)
        self.corral.settle(3)
        self.check('update %d' % number)

    def update_while_a_pod_is_down(self) -> None:
        corral, change = self.corral, 'podAnnotations.update=degraded'
        corral.break_pod(0)
        override = re.search(r'down \(corral-0\).* --set (forceRevision=\d+)',
                             refused(lambda: self.upgrade(change)))
        assert override
        self.upgrade(change + ',' + override[1])
        corral.wait_for_log(2, 'the other pods would have no quorum')
        assert 'forceRevision' in refused(lambda: self.upgrade(change + '2'))
        # This outlasts Kubernetes' default grace period.
        assert 'timed out' in refused(lambda: corral.kubectl(
            'wait', '--for=delete', 'pod/corral-2', '--timeout=40s'))
        self.check('waiting for the pod that is down')
        corral.repair_pod(0)
        corral.settle(3)
        self.check('the rest of that update')

    def restore(self) -> None:
        """Follows the procedure that the chart prints."""
        def job(*command: str) -> str:
            return corral.kubectl('exec', 'job/corral-restore', '--', *command)

        def backups() -> List[str]:
            return [name for name in job('ls').split()
                    if name.endswith('.backup')]

        corral = self.corral
        corral.exec(1, 'corral', 'create', '/kept', 'value')
        created = time.strftime('corral.%Y%m%dT%H%M%SZ.backup', time.gmtime())
        corral.kubectl('create', 'job', 'corral-restore',
                       '--from=cronjob/corral-restore')
        corral.kubectl('wait', '--for=jsonpath={.status.ready}=1',
                       '--timeout=5m', 'job/corral-restore')
        latest = wait_for(lambda: max(
            (name for name in backups() if name > created), default=None),
            'a scheduled backup')
        wait_for(lambda: len(backups()) == 2, 'old backups to be deleted', 30)
        self.check('a scheduled backup')
        corral.exec(1, 'corral', 'set', '/kept', 'overwritten')
        job('corral', 'restore', '--yes', latest)
        for ordinal in range(3):
            assert corral.read('/kept', ordinal) == 'value'
        corral.kubectl('delete', 'job', 'corral-restore')

    def check_commands_in_pods(self) -> None:
        for ordinal in range(3):
            self.corral.exec(ordinal, 'corral', 'status', '--wait', '1m')
            self.corral.exec(ordinal, 'sh', '-ec', 'corral backup /dev/shm/b;'
                             'corral backup verify /dev/shm/b')
        assert 'certificate' in refused(lambda: self.corral.exec(
            0, 'sh', '-c', 'CORRAL_TLS_DIR= corral --tls-ca /tls/ca.crt ls /'))
        self.corral.wait_for_log(0, 'did not return a certificate')
        assert 'status 6' in refused(lambda: self.corral.exec(
            0, 'env', 'CORRAL_AUTH=', 'corral', 'ls', '/'))


def install(corral: Installation) -> None:
    corral.kubectl(
        'create', 'secret', 'generic', 'users', '--from-literal=jaas.conf='
        'Server { %s user_app="secret"; };' % LOGIN_MODULE)
    cluster.create({
        'apiVersion': 'v1', 'kind': 'PersistentVolumeClaim',
        'metadata': {'name': 'backups', 'namespace': corral.namespace},
        'spec': {'accessModes': ['ReadWriteOnce'],
                 'resources': {'requests': {'storage': '1Gi'}}}})
    assert corral.servers() in corral.helm(
        'install', 'corral', CHART, '--wait', '--set=replicas=1', *VALUES)
    corral.exec(0, 'corral', 'create', '/app', '', 'sasl:app:cdrwa')


def main() -> None:
    parser = argparse.ArgumentParser(
        description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument('--updates', type=int, default=10,
                        help='the number of rolling updates')
    options = parser.parse_args()
    try:
        jars = java_clients.current_curator()  # The cluster has no network.
    except named_tests.Skip as why:
        cluster.skip(str(why))
    cluster.enter()
    with installation() as corral, tempfile.TemporaryDirectory(
            dir=cluster.DIRECTORY) as directory:
        run('javac', '-nowarn', '-cp', jars, '-d', directory,
            os.path.join(java_clients.JAVA_SOURCES, 'SteadyWriter.java'))
        certificates = corral.add_certificates(directory + '/certificates')
        install(corral)
        with clients(corral, certificates, directory, jars) as both:
            campaign = Campaign(corral, *both)
            campaign.check('installation')
            campaign.scale(3)
            campaign.scale(5)
            campaign.scale(3)
            campaign.check_commands_in_pods()
            for number in range(1, options.updates + 1):
                campaign.update(number)
            campaign.update_while_a_pod_is_down()
            campaign.restore()
            assert campaign.longest_pause_ms <= PAUSE_MAX_MS
    print('passed, with a longest pause of %d ms' % campaign.longest_pause_ms)


if __name__ == '__main__':
    main()
