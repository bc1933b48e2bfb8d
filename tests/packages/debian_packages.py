"""Builds and installs Corral's Debian packages in an isolated Debian system,
and runs the packaged service."""

import glob
import os
import re
import shutil
import subprocess
import sys
import typing

import debian
from debian import Debian, run

sys.path.insert(0, os.path.join(debian.SOURCE, 'tests'))
from harness.notify_socket import Manager  # noqa: E402

DATA = '/var/lib/corral'


def git(*command: str) -> str:
    return run('git', '-C', debian.SOURCE, *command).strip()


def new_builder(release: str) -> Debian:
    """Returns the system that builds the packages for a Debian release."""
    builder = Debian(release, 'builder', keep=True)
    builder.need('packages')
    for shared in 'ccache', 'built':
        builder.mount(os.path.join(debian.PLACE, release, shared),
                      '/' + shared)
    return builder


def built(builder: Debian, name: str) -> str:
    """Builds the packages of a commit unless they are cached, and returns
    their directory. A later commit gets a higher version."""
    commit = git('rev-parse', name + '^{commit}')
    place = os.path.join(debian.PLACE, builder.release, 'built', commit)
    if glob.glob(os.path.join(place, '*.changes')):
        return place
    source = os.path.join(place, 'corral')
    debian.put_source(commit, source)
    run('sed', '-i', '1s/)/~git%s)/' % git('rev-list', '--count', commit),
        os.path.join(source, 'debian', 'changelog'))
    inside = '/built/' + commit
    builder.apt('build-dep', inside + '/corral')
    builder.run(
        '--chdir=%s/corral' % inside, 'CCACHE_DIR=/ccache',
        'CCACHE_BASEDIR=%s/corral' % inside, 'CCACHE_NOHASHDIR=1',
        'PATH=/usr/lib/ccache:/usr/sbin:/usr/bin:/sbin:/bin',
        'DEB_BUILD_OPTIONS=nocheck noautodbgsym parallel=%d' %
        (os.cpu_count() or 1), 'dpkg-buildpackage', '-us', '-uc', '-b')
    shutil.rmtree(source)
    return place


def install(tree: Debian, place: str, *names: str) -> None:
    """Installs built packages and their dependencies."""
    files = []
    for name in names:
        found, = glob.glob(os.path.join(place, name + '_*.deb'))
        files.append('/tmp/' + os.path.basename(found))
        shutil.copy(found, tree.root + '/tmp')
    tree.apt('install', '--allow-downgrades', *files)


class Network:
    """A network namespace with only a loopback interface and free ports."""

    def __init__(self) -> None:
        self.holder = subprocess.Popen(
            ['unshare', '--net', 'sh', '-c',
             'ip link set lo up && echo up && exec cat'],
            stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)
        assert self.holder.stdout and self.holder.stdout.readline() == 'up\n'

    def chroot(self, *command: str) -> typing.List[str]:
        return ['nsenter', '--net=/proc/%d/ns/net' % self.holder.pid,
                'chroot', *command]

    def __enter__(self) -> 'Network':
        return self

    def __exit__(self, *_: object) -> None:
        self.holder.communicate()


class Service:
    """Emulates as much of systemd as is needed to run corral.service."""

    def __init__(self, tree: Debian, network: Network,
                 manager: Manager) -> None:
        self.tree, self.network, self.manager = tree, network, manager
        os.chmod(manager.place.name, 0o755)
        os.chmod(manager.env['NOTIFY_SOCKET'], 0o666)
        tree.mount(manager.place.name, '/run/manager')
        tree.run('install', '-d', '-m', '750', '-o', 'corral', '-g', 'corral',
                 DATA, '/var/log/corral')
        self.start()

    def start(self) -> None:
        root = self.tree.root
        with open(root + '/lib/systemd/system/corral.service') as f:
            unit = dict(re.findall(r'^(\w+)=(.*)$', f.read(), re.M))
        condition = unit.get('ExecCondition', 'true').split()
        run(*self.network.chroot(root, *condition))
        self.process = subprocess.Popen(
            self.network.chroot(
                '--userspec=%s:%s' % (unit['User'], unit['Group']), root,
                *unit['ExecStart'].split()),
            env=dict(os.environ, NOTIFY_SOCKET='/run/manager/socket'))
        self.manager.wait_for('READY=1')

    def stop(self) -> None:
        self.process.terminate()
        self.manager.wait_for('STOPPING=1')
        assert self.process.wait() == 0

    def __enter__(self) -> 'Service':
        return self

    def __exit__(self, *_: object) -> None:
        if self.process.poll() is None:
            self.process.kill()
            self.process.wait()
