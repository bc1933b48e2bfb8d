"""Compose projects on a real Docker engine. A test script calls enter_engine()
first, and then runs in the engine's network, where it can reach the containers
by their addresses."""

import contextlib
import copy
import functools
import itertools
import json
import os
import shutil
import subprocess
import sys
import tempfile
from typing import Any, Dict, Iterator, List

import real_system  # This import makes the modules below available.
import yaml  # type: ignore
from harness import releases
from harness.checks import wait_for
from kazoo.client import KazooClient
from kazoo.retry import KazooRetry
from real_system import Result, attempt, run

IMAGE = 'corral'
INSIDE = 'CORRAL_TEST_IN_DOCKER_ENGINE'
NUMBERS = itertools.count(1)


def enter_engine() -> None:
    """Starts an engine and runs this script again inside it. Returns only in
    that second process."""
    if INSIDE in os.environ:
        return
    real_system.require('apt-get', 'micromamba')
    with real_system.started('docker-engine.sh', 'docker') as inside:
        status = subprocess.call([*inside, sys.executable, '-u', *sys.argv],
                                 env={**os.environ, INSIDE: 'yes'})
    sys.exit(status)


def build_and_load(*command: str) -> None:
    """Runs an image.py, and loads the image as corral:VERSION and
    corral:latest."""
    with tempfile.NamedTemporaryFile(prefix='corral-image-') as archive:
        run(*command, '--out', archive.name)
        run('docker', 'load', '--input', archive.name)


def load_image(build: str, tag: str) -> None:
    """Makes an image of the programs in a build directory, and loads it."""
    build_and_load(
        os.path.join(real_system.SOURCE, 'tools/container/image.py'),
        '--build', build)
    run('docker', 'tag', 'corral:latest', tag)


@functools.lru_cache(None)
def released_image(version: str) -> str:
    """Loads the image of an earlier release, and returns its name."""
    current = run('docker', 'image', 'inspect', '--format', '{{.Id}}', IMAGE)
    build_and_load(*releases.image_command(version))
    run('docker', 'tag', current.strip(), IMAGE)  # Loading moved this tag.
    return 'corral:' + version


def read_services(name: str) -> Dict[str, Any]:
    """Returns the services of a file in compose/, with Corral's image in
    place of ZooKeeper's."""
    with open(os.path.join(real_system.HERE, 'compose',
                           name + '.yml')) as file:
        services = yaml.safe_load(file)['services']
    return {name: dict(service, image=IMAGE)
            for name, service in services.items()}


class Server:
    """One service of a project. To change its definition, edit service and
    call up() again."""

    def __init__(self, project: 'Project', name: str,
                 service: Dict[str, Any]) -> None:
        self.project, self.name, self.service = project, name, service
        self.container = '%s-%s-1' % (project.name, name)

    def inspect(self) -> Any:
        return json.loads(run('docker', 'inspect', self.container))[0]

    @property
    def address(self) -> str:
        network, = self.inspect()['NetworkSettings']['Networks'].values()
        return str(network['IPAddress'])

    def user(self) -> int:
        """Returns the user ID of the container's first process."""
        return os.stat('/proc/%d' % self.inspect()['State']['Pid']).st_uid

    def log(self) -> str:
        result = attempt('docker', 'logs', self.container)
        return result.stdout + result.stderr

    def exec(self, *command: str) -> Result:
        return attempt('docker', 'exec', self.container, *command)

    def up(self) -> 'Server':
        self.project.compose('up', '--detach', self.name)
        return self

    def wait_healthy(self) -> 'Server':
        """Waits for the verdict of the engine's own health check."""

        def is_healthy() -> bool:
            state = self.inspect()['State']
            assert state['Running'], '%s has exited' % self.name
            return bool(state['Health']['Status'] == 'healthy')

        wait_for(is_healthy, '%s to be healthy' % self.name, 120)
        return self

    def wait(self) -> int:
        """Waits until the container exits, and returns its exit status."""
        return int(run('docker', 'wait', self.container))

    def stop(self) -> int:
        run('docker', 'stop', '--time', '60', self.container)
        return self.wait()

    def kill(self) -> None:
        run('docker', 'kill', self.container)
        self.wait()

    def mounts(self) -> Dict[str, str]:
        """Maps each mount point to the directory outside the container."""
        return {mount['Destination']: mount['Source']
                for mount in self.inspect()['Mounts']}

    def fill(self, path: str, source: str, owner: int) -> None:
        """Copies source into the directory path on a volume, and gives the
        volume to owner, as if another image had written there."""
        self.project.compose('create', self.name)
        top, volume = max((top, volume)
                          for top, volume in self.mounts().items()
                          if (path + '/').startswith(top + '/'))
        os.makedirs(volume + path[len(top):], exist_ok=True)
        run('cp', '-a', source, volume + path[len(top):])
        run('chown', '-R', '%d:%d' % (owner, owner), volume)

    def mount_file(self, path: str, content: bytes) -> None:
        """Adds a read-only file to the definition of the service."""
        source = os.path.join(self.project.directory, os.path.basename(path))
        with open(source, 'wb') as file:
            file.write(content)
        self.service.setdefault('volumes', []).append(
            '%s:%s:ro' % (source, path))


class Project:
    """The services of one compose file. Nothing runs until up() is called."""

    def __init__(self, services: Dict[str, Any]) -> None:
        self.name = 'test%d' % next(NUMBERS)
        self.directory = tempfile.mkdtemp(prefix='corral-compose-')
        self.servers = [Server(self, name, copy.deepcopy(service))
                        for name, service in services.items()]

    def compose(self, *words: str) -> str:
        services = {server.name: copy.deepcopy(server.service)
                    for server in self.servers}
        for service in services.values():  # Check often to save time.
            service.setdefault('healthcheck', {}).update(
                interval='500ms', start_period='120s')
        volumes: Dict[str, Any] = {
            volume.split(':')[0]: {} for service in services.values()
            for volume in service.get('volumes', []) if volume[0] != '/'}
        file = os.path.join(self.directory, 'compose.yaml')
        with open(file, 'w') as out:
            yaml.safe_dump({'services': services, 'volumes': volumes}, out)
        return run('docker-compose', '--project-name', self.name, '--file',
                   file, *words)

    def up(self) -> List[Server]:
        """Starts all services, and waits until they are healthy."""
        self.compose('up', '--detach')
        return [server.wait_healthy() for server in self.servers]

    def down_and_up(self) -> List[Server]:
        self.compose('down')
        return self.up()

    def __enter__(self) -> 'Project':
        return self

    def __exit__(self, error: Any, *_: object) -> None:
        for server in self.servers if error else []:
            print('--- %s\n%s' % (server.name, server.log()[-3000:]))
        self.compose('down', '--volumes', '--timeout', '0')
        shutil.rmtree(self.directory)


@contextlib.contextmanager
def single(**service: Any) -> Iterator[Server]:
    """Yields the only server of a new project, which is not started yet."""
    with Project({'zk': {'image': IMAGE, **service}}) as project:
        yield project.servers[0]


@contextlib.contextmanager
def client(*servers: Server, port: int = 2181) -> Iterator[KazooClient]:
    """Connects to the present addresses of the servers."""
    kazoo = KazooClient(
        ','.join('%s:%d' % (server.address, port) for server in servers),
        timeout=40, connection_retry=KazooRetry(max_tries=-1, max_delay=0.5),
        command_retry=KazooRetry(max_tries=200, max_delay=0.5))
    kazoo.start(60)
    try:
        yield kazoo
    finally:
        kazoo.stop()
        kazoo.close()
