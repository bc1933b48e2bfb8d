#!/usr/bin/env python3
"""Starts the image and the chart on a real three-node Kubernetes cluster, and
replaces the leader's pod while a client is writing. This is the only cluster
test that is short enough for every run.

    test_kubernetes_smoke.py [TEST...]

The exit status is 77 if the cluster cannot be installed."""

import contextlib
import re
from typing import Iterator

import kubernetes_cluster as cluster
from kubernetes_cluster import run
from kubernetes_installation import CHART, MANIFEST, Session, installation
from harness import named_tests

# A pause normally lasts less than a second. Without a quorum, or with a leader
# that failed to hand over, the pause would last until the pod has restarted.
PAUSE_MAX_S = 4


def test_manifest_matches_chart() -> None:
    with open(MANIFEST) as file:
        assert file.read() == run('helm', 'template', 'corral', CHART), \
            'run: helm template corral contrib/kubernetes/chart ' \
            '>contrib/kubernetes/corral.yaml'


def test_writes_continue_while_the_leader_is_replaced() -> None:
    with installation() as corral:
        notes = corral.helm('install', 'corral', CHART, '--wait')
        assert corral.servers() in notes, notes
        corral.settle(3)
        assert re.findall(r'=(.*):2888', corral.read('/zookeeper/config')) == [
            'corral-%d.%s' % (n, corral.domain) for n in range(3)]
        leader, = (n for n in range(3) if 'Mode: leader' in corral.exec(
            n, 'corral', '4lw', 'srvr'))
        # The client starts on the leader, so that it has to move.
        servers = corral.servers().split(',')
        with contextlib.closing(Session(
                ','.join(servers[leader:] + servers[:leader]),
                randomize_hosts=False)) as session:
            corral.kubectl('delete', 'pod', 'corral-%d' % leader)
            corral.settle(3)
            session.check(corral, 'a new pod for the leader')
            assert session.longest_pause_s < PAUSE_MAX_S


def script_fixture() -> Iterator[None]:
    cluster.enter()
    yield


if __name__ == '__main__':
    named_tests.main(globals())
