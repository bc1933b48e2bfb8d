"""A stand-in for ZooKeeper's official image and for Bitnami's. It runs the
real ZooKeeper with Debian's zkServer.sh and zkCli.sh. The scripts in
zookeeper/ replace the rest of what those images contain."""

import hashlib
import json
import os
import shutil
import sys
import tarfile
from pathlib import Path

from real_system import HERE, SOURCE
from harness import apache_server, maven

sys.path.append(os.path.join(SOURCE, 'tools', 'container'))
import image  # noqa: E402

NAME = 'zookeeper:stand-in'
# The manifests name images of ZooKeeper 3.9. jars() therefore uses that
# release, and does not upgrade the libraries that run with it.
VERSION = '3.9.6'
HOME = 'opt/zookeeper'
FILES = Path(HERE, 'zookeeper')
DEBIAN_SCRIPTS = Path('/usr/share/zookeeper/bin')
# The variables of the official image that manifests refer to.
ENVIRONMENT = ['PATH=/usr/bin:/%s/bin' % HOME, 'ZOOCFGDIR=/conf',
               'ZOO_CONF_DIR=/conf', 'ZOO_LOG_DIR=/logs']


def jars() -> Path:
    """Returns the directory of ZooKeeper's jars, which the first call
    downloads. Includes those of the shell, admin server and metrics."""
    apache_server.require()
    return Path(maven.class_path(
        'zookeeper-distribution-' + VERSION,
        'org.apache.zookeeper:zookeeper:' + VERSION,
        # The repository lacks this module in that release.
        'org.apache.zookeeper:zookeeper-prometheus-metrics:3.9.3',
        'org.eclipse.jetty:jetty-servlet:9.4.57.v20241219',
        'com.fasterxml.jackson.core:jackson-databind:2.15.2',
        'commons-cli:commons-cli:1.5.0', 'org.slf4j:slf4j-simple:2.0.13',
        'io.dropwizard.metrics:metrics-core:4.1.12.1',
        'org.xerial.snappy:snappy-java:1.1.10.5')).parent


def installation() -> image.Tree:
    """Returns ZooKeeper and this machine's Java runtime, below HOME."""
    tree = image.Tree(0)
    java = Path(str(shutil.which('java'))).resolve()
    runtime = java.parent.parent
    for path in [java, *runtime.glob('lib/**/*'), *runtime.glob('conf/**/*')]:
        if path.is_file() and path.suffix not in ('.zip', '.sym'):
            tree.file('%s/jre/%s' % (HOME, path.relative_to(runtime)),
                      path.read_bytes(), 0o755)
    for path in jars().iterdir():
        tree.file('%s/lib/%s' % (HOME, path.name), path.read_bytes())
    for path in (DEBIAN_SCRIPTS / 'zkServer.sh', DEBIAN_SCRIPTS / 'zkCli.sh',
                 FILES / 'zkEnv.sh'):
        tree.file('%s/bin/%s' % (HOME, path.name), path.read_bytes(), 0o755)
    return tree


def root_file_system() -> image.Tree:
    tree = installation()
    for path, target in image.SYSTEM_LINKS.items():
        tree.link(path, target)
    for path, text in image.FILES.items():
        tree.file(path, text.encode())
    for program in image.DEBIANS:
        tree.file(program[1:], image.read(program), 0o755)
        tree.libraries(program)
    for applet in image.output('busybox', '--list').split():
        if 'usr/bin/' + applet not in tree.entries:
            tree.link('usr/bin/' + applet, 'busybox')
    runtime = Path(str(shutil.which('java'))).resolve().parent.parent
    tree.libraries(str(runtime / 'lib/server/libjvm.so'))
    tree.add('tmp', tarfile.DIRTYPE, 0o1777)
    for path in 'conf', 'logs':
        tree.add(path, tarfile.DIRTYPE, 0o755, image.USER)
    for path in ('entrypoint.sh',
                 'opt/bitnami/scripts/zookeeper/healthcheck.sh'):
        tree.file(path, (FILES / Path(path).name).read_bytes(), 0o755)
    tree.file('run.sh', b'#!/bin/sh\nexec zkServer.sh start-foreground\n',
              0o755)
    return tree


def archive() -> bytes:
    """Returns the image in the format of `docker save`."""
    layer = root_file_system().tar()
    files = image.Tree(0)
    files.file('layer.tar', layer)
    files.file('config.json', json.dumps({
        'architecture': image.output('dpkg', '--print-architecture').strip(),
        'os': 'linux',
        'config': {'Env': ENVIRONMENT, 'WorkingDir': '/' + HOME},
        'rootfs': {'type': 'layers', 'diff_ids': [
            'sha256:' + hashlib.sha256(layer).hexdigest()]}}).encode())
    files.file('manifest.json', json.dumps([{
        'Config': 'config.json', 'Layers': ['layer.tar'],
        'RepoTags': [NAME]}]).encode())
    return bytes(files.tar())
