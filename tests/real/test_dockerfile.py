#!/usr/bin/env python3
"""Builds the Dockerfile on a real Docker engine, with a base image that
debootstrap has made, and runs the result.

Run as root: tests/real/test_dockerfile.py"""

import json
import os
import subprocess

import docker_compose  # This import makes the modules below available.
import debian
import real_system
from harness.programs import BUILD
from docker_compose import Project, client, read_services
from real_system import SOURCE, run

BASE = os.path.join(real_system.PLACE, 'docker-base')
BUILT = 'corral-dockerfile'


def make_base() -> None:
    """The engine has no network, so the base image contains apt's package
    lists and downloaded packages. The Dockerfile still has to install them."""
    debian.own_mounts()
    system = debian.Debian('12', 'docker-base')
    system.apt('update')
    system.apt('install', '--download-only',
               *debian.packages('build', 'container'))
    os.makedirs(real_system.PLACE, exist_ok=True)
    run('tar', '--one-file-system', '-C', system.root, '-cf', BASE, '.')


def build() -> None:
    run('docker', 'import', BASE, 'debootstrap', timeout=1800)
    # Optimization would only make the test slower.
    subprocess.run(
        ['docker', 'build', '--tag', BUILT, '--network', 'none',
         '--build-arg', 'BASE=debootstrap',
         '--build-arg', 'CONFIGURE_FLAGS=--disable-lto CFLAGS=-O0', SOURCE],
        check=True)


def check_same_settings() -> None:
    """The Dockerfile and image.py must define the same image."""
    docker_compose.load_image(BUILD, 'corral-archive')
    built, archive = (image['Config'] for image in json.loads(
        run('docker', 'inspect', BUILT, 'corral-archive')))
    for key in ('Entrypoint', 'Cmd', 'WorkingDir', 'ExposedPorts', 'Volumes',
                'Healthcheck', 'User'):
        assert built[key] == archive[key], (key, built[key], archive[key])
    listings = [run('docker', 'run', '--rm', '--entrypoint', 'stat', image,
                    '-c', '%n %u %a', '/data', '/datalog', '/conf', '/tmp',
                    '/bitnami/zookeeper/data', '/var/lib/zookeeper/log', '/',
                    '/usr/bin', '/usr/bin/corrald')
                for image in (BUILT, 'corral-archive')]
    assert listings[0] == listings[1], listings


def check_services(name: str, port: int) -> None:
    with Project({name: dict(service, image=BUILT) for name, service
                  in read_services(name).items()}) as project:
        first = project.up()[0]
        with client(first, port=port) as kazoo:
            kazoo.create('/a', b'value')
        for command in ('curl -f', 'wget -O-'):
            result = first.exec(*command.split(),
                                'http://127.0.0.1:8080/commands/ruok')
            assert result.returncode == 0, result
        assert first.exec('sh', '-c', 'command -v gcc').returncode != 0
        if name != 'alone':
            with client(*project.down_and_up(), port=port) as kazoo:
                assert kazoo.get('/a')[0] == b'value'


def main() -> None:
    if docker_compose.INSIDE not in os.environ:
        real_system.require('debootstrap')
        try:
            make_base()
        except AssertionError as error:
            print(error)
            real_system.skip('cannot download the base system')
    docker_compose.enter_engine()
    build()
    check_same_settings()
    for name, port in (('official', 2181), ('bitnami', 2181),
                       ('confluent', 22181), ('alone', 2181)):
        check_services(name, port)
    print('the image of the Dockerfile runs all compose files')


if __name__ == '__main__':
    main()
