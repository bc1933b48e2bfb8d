#!/usr/bin/env python3
"""Changes the image of StatefulSets that follow Bitnami's chart and Altinity's
manifests, while Curator and kazoo hold locks and write through the Service.
Each case reports the downtime of pods 0, 1 and 2, and the pause of the writes.

    test_kubernetes_replace.py [TEST...]

The exit status is 77 if the cluster cannot be installed."""

import contextlib
import socket
import tempfile
import time
from pathlib import Path
from typing import Any, Iterator

import kubernetes_cluster as cluster
import zookeeper_image
from harness import named_tests, zkwire
from harness.applications import Applications, connect
from harness.checks import equal
from harness.java_clients import current_curator
from kazoo.security import make_acl
from kubernetes_cluster import wait_for
from replaced_servers import SERVERS
from zookeeper_statefulset import (CORRAL, ZOOKEEPER, Manifest, StatefulSet,
                                   running)

# A new pod's name resolves to the old address for this long, because CoreDNS
# and Curator's JVM each cache it for 30 seconds.
DNS_CACHE_S = 60
# Uncovers ZooKeeper's snapshots, which Corral's image hides with a volume.
DATA_MOUNT = {'name': 'data', 'mountPath': '/var/lib/zookeeper/data',
              'subPath': 'data'}
# Like Altinity's probe, this one waits for a quorum, and then runs the shell.
QUORUM_PROBE = '''
mntr() { exec 3<>/dev/tcp/127.0.0.1/2181; printf mntr >&3; cat <&3; }
while reply=$(mntr); [[ $reply == *'not currently serving requests' ]]; do
    sleep 1
done
value() { awk -v key=$1 '$1 == key { $1 = ""; print }' <<<"$reply"; }
case $(value zk_server_state) in
    *leader) [[ $(value zk_synced_followers) != ' 0' ]] || exit 0 ;;
    *follower) [[ $(value zk_peer_state) == ' following - broadcast' ]] ;;
    *) exit 1 ;;
esac && ./bin/zkCli.sh ls /
'''
LIVENESS_PROBE = '''
exec 3<>/dev/tcp/127.0.0.1/2181; printf ruok >&3; [[ $(cat <&3) == imok ]]
'''


def clients(servers: StatefulSet, **options: Any) -> Applications:
    """Curator 5.4 would replace the Service's name with the IP addresses of
    the pods, and never find the new pods."""
    return Applications(servers.hosts, curator_jars=current_curator(),
                        **options, **servers.client)


def finish(servers: StatefulSet, applications: Applications,
           began: float) -> str:
    """Waits for the end of the rolling update, and checks the result."""
    servers.wait_rolled_out(CORRAL)
    note = servers.report(applications, began)
    equal(servers.restarts(), [0, 0, 0], 'the restarts')
    equal(len(list(Path(servers.volumes).glob('*/data/state.0'))), 3,
          "the persistent volumes with Corral's data")
    servers.keep_going(applications)
    return note


def change_image(servers: StatefulSet, applications: Applications,
                 **container: Any) -> str:
    began = time.monotonic()
    servers.set_image(CORRAL, **container)
    return finish(servers, applications, began)


def test_bitnami() -> str:
    with running(Manifest('bitnami.yaml')) as servers, \
            clients(servers) as applications:
        servers.patch(minReadySeconds=DNS_CACHE_S)
        return change_image(servers, applications)


def test_bitnami_with_sasl() -> str:
    """The readiness probe delays this update, which also works in the releases
    of Kubernetes that ignore minReadySeconds."""
    manifest = Manifest('bitnami.yaml')
    manifest.set_variables(
        ALLOW_ANONYMOUS_LOGIN='no', ZOO_ENABLE_AUTH='yes',
        ZOO_CLIENT_USER='bob', ZOO_CLIENT_PASSWORD='secret',
        ZOO_SERVER_USERS='bob', ZOO_SERVER_PASSWORDS='secret',
        ZOO_ENABLE_QUORUM_AUTH='yes',
        ZOO_QUORUM_LEARNER_USER='peer', ZOO_QUORUM_LEARNER_PASSWORD='shared',
        ZOO_QUORUM_SERVER_USERS='peer', ZOO_QUORUM_SERVER_PASSWORDS='shared')
    with running(manifest) as servers, tempfile.TemporaryDirectory() as place:
        jaas = Path(place, 'client.conf')
        jaas.write_text(
            'Client { org.apache.zookeeper.server.auth.DigestLoginModule '
            'required username="bob" password="secret"; };')
        servers.client = {'sasl_options': {
            'mechanism': 'DIGEST-MD5',
            'username': 'bob', 'password': 'secret'}}
        acl = [make_acl('sasl', 'bob', all=True)]
        with connect(servers.hosts, **servers.client) as zk:
            # Bitnami's image sets these ACLs when it first starts.
            for path in '/', '/zookeeper', '/zookeeper/quota':
                zk.set_acls(path, acl)
        option = '-Djava.security.auth.login.config=%s' % jaas
        with clients(servers, java_properties=[option]) as applications:
            note = change_image(servers, applications, readinessProbe={
                'initialDelaySeconds': DNS_CACHE_S + 5})
            equal(applications.zk.get_acls('/')[0], acl)
        for n in SERVERS:
            with zkwire.open_session((servers.address(n), 2181)) as anonymous:
                equal(anonymous.ask('create', path='/kazoo/anonymous').err,
                      -124, 'SESSIONCLOSEDREQUIRESASLAUTH')
        return note


def test_undo_before_the_switchover() -> str:
    """The partition stops the update after its first pod."""
    with running(Manifest('bitnami.yaml')) as servers, \
            clients(servers) as applications:
        servers.patch(minReadySeconds=DNS_CACHE_S,
                      updateStrategy={'rollingUpdate': {'partition': 2}})
        servers.set_image(CORRAL)
        servers.wait_running(2, CORRAL)
        wait_for(lambda: servers.ready(2), 'the waiting pod to be ready')
        applications.check()
        equal(servers.mode(2), '')
        servers.kubectl('rollout', 'undo', 'statefulset/zookeeper')
        servers.wait_rolled_out(ZOOKEEPER)
        applications.check()
        servers.patch(updateStrategy={'rollingUpdate': {'partition': 0}})
        return change_image(servers, applications)


def test_altinity() -> str:
    with running(Manifest('altinity.yaml')) as servers, \
            clients(servers) as applications:
        servers.patch(minReadySeconds=DNS_CACHE_S)
        servers.set_image(CORRAL)
        wait_for(lambda: servers.restarts()[2] and
                 'with "subPath: data"' in servers.log(2), 'the refusal')
        applications.check()
        return change_image(servers, applications, volumeMounts=[DATA_MOUNT])


def with_quorum_probe() -> Manifest:
    """Returns Altinity's manifest with the probes of their quick start."""
    manifest = Manifest('altinity.yaml')
    for name, script, period_s, timeout_s in (
            ('readinessProbe', QUORUM_PROBE, 60, 60),
            ('livenessProbe', LIVENESS_PROBE, 30, 5)):
        manifest.container[name] = {
            'exec': {'command': ['bash', '-c', script]},
            'initialDelaySeconds': 10, 'periodSeconds': period_s,
            'timeoutSeconds': timeout_s}
    return manifest


def stall(servers: StatefulSet) -> None:
    """Starts an update that never passes its first pod."""
    servers.set_image(CORRAL, volumeMounts=[DATA_MOUNT])
    servers.wait_running(2, CORRAL)
    servers.wait_for_log(2, 'replace the next ZooKeeper server')
    wait_for(lambda: 'Readiness probe' in servers.kubectl(
        'get', 'events', '--field-selector',
        'reason=Unhealthy,involvedObject.uid=' + servers.uid(2)), 'the probe')
    assert not servers.ready(2)
    servers.wait_running(1, ZOOKEEPER)


def replace_by_hand(servers: StatefulSet, applications: Applications,
                    switchover: int) -> str:
    """Continues a stalled update. The Services must publish the pods that
    are not ready, or neither servers nor clients could reach Corral. The
    clients' Service does so only from the deletion of the pod `switchover`,
    because it would otherwise send most clients to waiting servers."""
    servers.patch('service/zookeepers', publishNotReadyAddresses=True)

    def resolves(n: int) -> bool:
        with contextlib.suppress(socket.gaierror):
            return servers.address(n) == socket.gethostbyname(
                'zookeeper-%d.zookeepers.%s' % (n, servers.namespace))
        return False

    began = time.monotonic()
    for n in 1, 0:
        wait_for(lambda: resolves(n + 1), 'the name of the previous pod')
        applications.check()
        if n == switchover:
            servers.patch('service/zookeeper', publishNotReadyAddresses=True)
        servers.kubectl('delete', 'pod', 'zookeeper-%d' % n)
        servers.wait_running(n, CORRAL)
    return finish(servers, applications, began)


def test_probe_that_needs_a_quorum() -> str:
    """With equal votes, such pods can start only together, and only if they
    can resolve each other before they are ready."""
    manifest = with_quorum_probe()
    manifest.objects[1]['spec']['publishNotReadyAddresses'] = True
    with running(manifest) as servers, clients(servers) as applications:
        stall(servers)
        return replace_by_hand(servers, applications, switchover=1)


def test_altinity_quick_start() -> str:
    """The first server is a quorum by itself, so its pod is the switchover."""
    manifest = with_quorum_probe()
    manifest.spec['podManagementPolicy'] = 'OrderedReady'
    manifest.set_variables(
        MORE_SETTINGS='weight.1=10 weight.2=1 weight.3=1 skipACL=true '
        'fastleader.maxNotificationInterval=10000')
    with running(manifest) as servers, clients(servers) as applications:
        stall(servers)
        return replace_by_hand(servers, applications, switchover=0)


def script_fixture() -> Iterator[None]:
    # The cluster has no route to the Maven repository.
    zookeeper_image.jars()
    current_curator()
    cluster.enter()
    with tempfile.NamedTemporaryFile(dir=cluster.STATE) as archive:
        archive.write(zookeeper_image.archive())
        archive.flush()
        for node in cluster.NODES:
            cluster.control('exec', node, 'ctr', '-n', 'k8s.io', 'images',
                            'import', archive.name)
    yield


if __name__ == '__main__':
    named_tests.main(globals())
