"""Starts the cluster of kubernetes-cluster.sh for a test, and controls it."""

import functools
import io
import json
import os
import shutil
import subprocess
import sys
import tarfile
import time
from typing import IO, Any, Callable, NoReturn, Optional, TypeVar, cast

HERE = os.path.dirname(os.path.abspath(__file__))
SOURCE = os.path.dirname(os.path.dirname(HERE))
sys.path.append(os.path.join(SOURCE, 'tests'))
from harness import releases  # noqa: E402
from harness.programs import BUILD  # noqa: E402

SCRIPT = os.path.join(HERE, 'kubernetes-cluster.sh')
# The script sets this variable for the commands that run in the cluster.
RUNNING = os.environ.get('CORRAL_TEST_CLUSTER')
DIRECTORY = RUNNING or os.path.join(SOURCE, 'build-tests', 'cluster')
STATE = os.path.join(DIRECTORY, 'state')
NODES = 'node1', 'node2', 'node3'

T = TypeVar('T')


class CommandFailed(Exception):
    pass


def run(*command: str, stdin: Optional[str] = None) -> str:
    done = subprocess.run(command, input=stdin or '', capture_output=True,
                          text=True, timeout=600)
    if done.returncode != 0:
        raise CommandFailed('%s exited with status %d: %s%s' % (
            ' '.join(command), done.returncode, done.stdout, done.stderr))
    return done.stdout


def refused(command: Callable[[], Any]) -> str:
    """Returns the error message of a command that has to fail."""
    try:
        command()
    except CommandFailed as error:
        return str(error)
    raise AssertionError('the command succeeded')


def wait_for(condition: Callable[[], Optional[T]], what: str,
             seconds: float = 300) -> T:
    """Polls slowly, because most conditions have to start kubectl. A command
    that fails counts as a condition that is not met yet."""
    deadline = time.monotonic() + seconds
    while True:
        failure = None
        try:
            result = condition()
            if result:
                return result
        except CommandFailed as error:
            failure = error
        if time.monotonic() > deadline:
            raise TimeoutError('timed out waiting for ' + what) from failure
        time.sleep(1)


def control(*words: str) -> str:
    return run(SCRIPT, DIRECTORY, *words)


def create(*objects: Any) -> None:
    run('kubectl', 'apply', '-f', '-', stdin=json.dumps(
        {'apiVersion': 'v1', 'kind': 'List', 'items': objects}))


def add_volumes(prefix: str, count: int) -> str:
    """Creates persistent volumes that any node can mount. Returns the
    directory that contains them."""
    directory = os.path.join(STATE, 'volumes', prefix)
    volumes = []
    for number in range(count):
        name = '%s-%d' % (prefix, number)
        os.makedirs(os.path.join(directory, name, 'lost+found'))
        volumes.append({
            'apiVersion': 'v1', 'kind': 'PersistentVolume',
            'metadata': {'name': name, 'labels': {'test': prefix}},
            'spec': {
                'storageClassName': 'local',
                'capacity': {'storage': '20Gi'},
                'accessModes': ['ReadWriteOnce'],
                'local': {'path': os.path.join(directory, name)},
                'nodeAffinity': {'required': {'nodeSelectorTerms': [{
                    'matchExpressions': [{'key': 'kubernetes.io/os',
                                          'operator': 'Exists'}]}]}}}})
    create(*volumes, {
        'apiVersion': 'storage.k8s.io/v1', 'kind': 'StorageClass',
        'provisioner': 'kubernetes.io/no-provisioner',
        'allowVolumeExpansion': True,
        'metadata': {'name': 'local', 'annotations': {
            'storageclass.kubernetes.io/is-default-class': 'true'}}})
    return directory


def load_image(tag: str, script: str, *options: str) -> None:
    """Builds an image with a release's image.py, and imports it on every node
    as corral:TAG."""
    path = os.path.join(STATE, 'image-%d.tar' % os.getpid())
    subprocess.run([script, *options, '--out', path], check=True)
    with tarfile.open(path) as archive:
        manifest = json.load(cast(IO[bytes],
                                  archive.extractfile('manifest.json')))
    manifest[0]['RepoTags'] = ['corral:' + tag]
    text = json.dumps(manifest).encode()
    entry = tarfile.TarInfo('manifest.json')
    entry.size = len(text)
    with tarfile.open(path, 'a') as archive:
        archive.addfile(entry, io.BytesIO(text))  # The last entry is used.
    for node in NODES:
        control('exec', node, 'ctr', '-n', 'k8s.io', 'images', 'import', path)
    os.remove(path)


def load_current_image() -> None:
    load_image('latest', os.path.join(SOURCE, 'tools/container/image.py'),
               '--build', BUILD)


@functools.lru_cache(None)
def load_release(version: str) -> str:
    """Loads the image corral:VERSION, and returns that release's source."""
    load_image(version, *releases.image_command(version))
    return releases.tree(version)


def skip(reason: str) -> NoReturn:
    print('skipped: ' + reason)
    sys.exit(77)


def enter(with_image: bool = True) -> None:
    """Starts a cluster and runs this program again inside it. Returns only
    there. If with_image is true, the nodes then have the image of the programs
    in $CORRAL_BUILD."""
    if RUNNING:
        if with_image:
            load_current_image()
        return
    if os.geteuid() != 0:
        skip('a Kubernetes cluster requires root')
    for program in 'micromamba', 'apt-get':
        if not shutil.which(program):
            skip('%s is required to download Kubernetes' % program)
    try:
        run('unshare', '--net', '--mount', '--pid', '--cgroup', '--fork',
            'findmnt', '-t', 'cgroup2')
    except CommandFailed:
        skip('a Kubernetes cluster requires namespaces and cgroup v2')
    if subprocess.call([SCRIPT, DIRECTORY, 'tools']) != 0:
        skip('cannot download Kubernetes from Debian and conda-forge')
    control('down')  # A test that was killed leaves its cluster running.
    try:
        status = subprocess.call([SCRIPT, DIRECTORY, 'up']) or subprocess.call(
            [SCRIPT, DIRECTORY, 'run', sys.executable, *sys.argv])
    finally:
        control('down')
    sys.exit(status)
