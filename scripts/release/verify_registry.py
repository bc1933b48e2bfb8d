#!/usr/bin/python3
"""Pushes the image and the chart of a release to a registry, checks that the
registry serves the released contents, and installs them from there. The
registry runs in the private network of the Docker engine or of the Kubernetes
cluster. verify.py runs this script.

    verify_registry.py image DIR    runs the image on Docker
    verify_registry.py chart DIR    runs both on Kubernetes"""

import contextlib
import json
import os
import socket
import subprocess
import sys
import tempfile
from pathlib import Path
from typing import Iterator

from artifacts import ROOT, Release, expect, member, run, run_main, sha256

sys.path.append(str(ROOT / 'tests' / 'real'))
import docker_compose  # noqa: E402
import kubernetes_cluster  # noqa: E402
from kubernetes_installation import installation  # noqa: E402

REGISTRY = ROOT / 'build-tests' / 'registry' / 'usr/bin/docker-registry'
PORT = 5000
CLUSTER_ADDRESS = '10.200.0.1'  # See tests/real/kubernetes-cluster.sh.


def download_registry() -> None:
    """Unpacks Debian's package, whose installation would start a service."""
    if not REGISTRY.exists():
        with tempfile.TemporaryDirectory() as directory:
            run('apt-get', 'download', 'docker-registry', cwd=directory)
            REGISTRY.parent.mkdir(parents=True, exist_ok=True)
            run('dpkg', '-x', *Path(directory).iterdir(), REGISTRY.parents[2])


@contextlib.contextmanager
def registry(host: str) -> Iterator[str]:
    """Yields the address of an empty registry."""
    def is_listening() -> bool:
        expect('the exit status of the registry', process.poll(), None)
        with socket.socket() as probe:
            return probe.connect_ex((host, PORT)) == 0

    address = '%s:%d' % (host, PORT)
    with tempfile.TemporaryDirectory(prefix='corral-registry-') as directory:
        config = Path(directory, 'config.yml')
        config.write_text(json.dumps({
            'version': 0.1, 'http': {'addr': address, 'secret': 'unused'},
            'log': {'level': 'error', 'accesslog': {'disabled': True}},
            'storage': {'filesystem': {'rootdirectory': directory}}}))
        # The registry logs an error for every lookup of a missing blob.
        with Path(directory, 'log').open('w') as log, subprocess.Popen(
                [REGISTRY, 'serve', config], stderr=log) as process:
            try:
                kubernetes_cluster.wait_for(is_listening, 'the registry')
                yield address
            except Exception:
                print(Path(log.name).read_text()[-2000:])
                raise
            finally:
                process.terminate()


def image_id(release: Release) -> str:
    """Returns the digest of the image's configuration, which covers the layer
    and does not change when the image is pushed."""
    manifest, = json.loads(member(release.image_archive, 'manifest.json'))
    return 'sha256:%s' % manifest['Config'].removesuffix('.json')


def check_image(release: Release) -> None:
    docker_compose.enter_engine()
    with registry('127.0.0.1') as address:
        loaded = 'corral:' + release.version
        name = '%s/%s' % (address, loaded)
        run('docker', 'load', '--input', release.image_archive)
        run('docker', 'tag', loaded, name)
        run('docker', 'push', name)
        run('docker', 'rmi', '--force', image_id(release))
        expect('the local images', run('docker', 'images', '--quiet'), '')
        with docker_compose.single(image=name) as server:
            container = server.up().wait_healthy().inspect()
            expect('the image ID', container['Image'], image_id(release))
            expect('the commit', container['Config']['Labels'].get(
                'org.opencontainers.image.revision'), release.commit)
            with docker_compose.client(server) as client:
                client.create('/greeting', b'hello')
            expect('the znode',
                   server.exec('corral', 'get', '/greeting').stdout, 'hello')


def check_chart(release: Release) -> None:
    kubernetes_cluster.enter(with_image=False)
    with registry(CLUSTER_ADDRESS) as address, installation() as corral, \
            tempfile.TemporaryDirectory() as directory:
        os.environ['HELM_CONFIG_HOME'] = directory
        image = '%s/corral:%s' % (address, release.version)
        run('skopeo', '--insecure-policy', 'copy', '--dest-tls-verify=false',
            'docker-archive:%s' % release.image_archive, 'docker://' + image)
        run('helm', 'lint', '--strict', release.chart)
        run('helm', 'push', '--plain-http', release.chart,
            'oci://%s/charts' % address)
        chart = ('oci://%s/charts/corral' % address, '--plain-http',
                 '--version', release.version)
        run('helm', 'pull', *chart, '--destination', directory)
        expect('the checksum of the pulled chart',
               sha256(Path(directory, release.name + '.tgz')),
               sha256(release.chart))
        expect('whether the chart selects the released image',
               '\nimage: %s\n' % release.image in
               run('helm', 'show', 'values', *chart), True)

        corral.helm('install', 'corral', *chart, '--wait', '--set',
                    'image=' + image)
        corral.settle(3)
        for node in {pod['spec']['nodeName']
                     for pod in corral.pods().values()}:
            expect('whether %s has pulled the released image' % node,
                   image_id(release) in kubernetes_cluster.control(
                       'exec', node, 'ctr', '-n', 'k8s.io', 'images', 'list',
                       '--quiet'), True)
        corral.exec(0, 'corral', 'create', '/greeting', 'hello')
        expect('the znode', corral.read('/greeting', 2), 'hello')


def main() -> None:
    checks = {'image': check_image, 'chart': check_chart}
    if len(sys.argv) != 3 or sys.argv[1] not in checks:
        sys.exit(__doc__)
    release = Release.load(Path(sys.argv[2]))
    image_id(release)  # Fail early if the image is missing.
    download_registry()
    checks[sys.argv[1]](release)


if __name__ == '__main__':
    run_main(main)
