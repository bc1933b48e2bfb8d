#!/usr/bin/python3
"""Containers of release 0.2.0, which had no image, get ours one after the
other, go back, and get it again. Some are killed in their first start on the
old volumes, and in the end all. One session writes all the time: it stays, and
so does all that it wrote.

Run as root: CORRALD=.../corrald CORRALD_RELEASED=OLD/build/corrald
tests/packages/test_upgrade.py [TEST...]
OLD is a clone of that release. Exit status 77 without it."""

import contextlib
import os
import re
import shutil
import signal
import sys
import tempfile
import time
from typing import Iterator, List

import container  # first: it knows where the modules below are
import debian
import named_tests
import netns
from container import Container
from corral_server import binary, wait_for
from session_writer import Writer

HERE = os.path.dirname(os.path.abspath(__file__))
RELEASED = os.environ.get('CORRALD_RELEASED', '')
SERVERS = 3
KILLS_S = 0.005, 0.02, 0.05, 0.1, 0.2, 0.5  # after the start


def add_old_release(root: str) -> None:
    """To the image, in /old."""
    build = os.path.dirname(os.path.abspath(RELEASED))
    os.mkdir(root + '/old')
    for name in 'corrald', 'corral':
        program = shutil.copy(os.path.join(build, name), root + '/old')
        for library in re.findall(r'=> (/\S+)', debian.run('ldd', program)):
            if not os.path.exists(root + library):
                shutil.copy(library, root + library)


def fill(writer: Writer) -> None:
    """Enough for a checkpoint, and for a start that can be interrupted."""
    for answer in [writer.zk.create_async('/old%d' % n, b'x' * 1000)
                   for n in range(5000)]:
        answer.get(120)


def check(writer: Writer, addresses: List[str]) -> None:
    writer.check_at(addresses)
    assert len(writer.zk.get_children('/')) == 5003
    assert writer.zk.get('/old4999')[0] == b'x' * 1000


def start_old(server: Container) -> None:
    """As root, with a zoo.cfg of its own."""
    config = ['dataDir=/data', 'dataLogDir=/datalog', 'initLimit=10',
              'syncLimit=5', '4lw.commands.whitelist=*',
              *server.service['environment']['ZOO_SERVERS'].split()]
    server.service['entrypoint'] = ['sh', '-euc', '''
        echo $ZOO_MY_ID >/data/myid
        printf '%s\\n' "$@" >/tmp/zoo.cfg
        exec /old/corrald /tmp/zoo.cfg''', 'sh']
    server.start(*config)


def start_new(server: Container) -> None:
    server.service.pop('entrypoint', None)
    server.start()


def kill_in_starts(server: Container) -> None:
    for seconds in KILLS_S:
        start_new(server)
        server.first_process()
        time.sleep(seconds)
        server.end(signal.SIGKILL)


def wait_serving(server: Container, program: str) -> None:
    wait_for(lambda: server.exec('corral', '--timeout', '1s', 'sync',
                                 '/').returncode == 0, server.name, 60)
    runs = os.readlink('/proc/%d/exe' % server.first_process())
    assert runs.endswith(program), runs


@contextlib.contextmanager
def official() -> Iterator[List[Container]]:
    with tempfile.TemporaryDirectory(prefix='upgrade-') as place, \
            open(os.path.join(HERE, 'compose', 'official.yml')) as file, \
            netns.Network(SERVERS) as network, \
            container.compose(IMAGE, file, place, network) as services:
        try:
            yield list(services.values())
        except BaseException:
            for server in services.values():
                print(server.said()[-3000:])
            raise


def test_compose() -> None:
    with official() as servers:
        addresses = [server.address for server in servers]
        for server in servers:
            start_old(server)
        writer = Writer(','.join(addresses))
        fill(writer)
        for start, program in ((start_new, '/usr/bin/corrald'),
                               (start_old, '/old/corrald'),
                               (start_new, '/usr/bin/corrald')):
            for server in servers:
                server.end(signal.SIGKILL if server is servers[1] else
                           signal.SIGTERM)
                if start is start_new:
                    kill_in_starts(server)
                start(server)
                wait_serving(server, program)
                check(writer, addresses)
        for server in servers:
            server.end(signal.SIGKILL)
        for server in servers:
            start_new(server)
        for server in servers:
            server.wait_healthy()
        check(writer, addresses)
        writer.end()


if __name__ == '__main__':
    if os.getuid() != 0 or not RELEASED:
        print('skipped: needs root and CORRALD_RELEASED')
        sys.exit(77)
    debian.own_mounts()
    why = netns.enter()
    if why is not None:
        print('skipped: ' + why)
        sys.exit(77)
    with tempfile.TemporaryDirectory(prefix='image-') as directory:
        archive = os.path.join(directory, 'image.tar')
        debian.run(os.path.join(HERE, '..', '..', 'container', 'image.py'),
                   '--build', os.path.dirname(binary()), '--out', archive)
        IMAGE = container.Image(archive, directory)
        add_old_release(IMAGE.root)
        sys.exit(named_tests.main(globals()))
