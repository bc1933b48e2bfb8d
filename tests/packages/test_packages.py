#!/usr/bin/python3
"""Tests the Debian packages in an isolated Debian system. The packages are
built and installed, and the server is started as its systemd unit specifies.
They are then upgraded and rolled back while a session is open, and finally
removed and purged. A program that Debian linked with Apache's C client must
run with the drop-in library.

Run as root: tests/packages/test_packages.py RELEASE [BEFORE [AFTER]]

RELEASE is the Debian release, 12 or 13. The packages of commit AFTER (default:
HEAD) replace those of BEFORE (default: the parent of AFTER). The built
packages are cached in build-tests/packages."""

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

SERVICE = ['corral', 'corral-server']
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


def status(tree: Debian, name: str) -> str:
    return tree.run('dpkg-query', '-W', '-f', '${db:Status-Status}', name)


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


class Session:
    """A corral shell, which uses one session for all of its commands."""

    def __init__(self, tree: Debian, network: Network) -> None:
        self.shell = subprocess.Popen(
            network.chroot(tree.root, 'corral', '--timeout', '40s'), text=True,
            stdin=subprocess.PIPE, stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT)

    def ask(self, command: str, last: str) -> str:
        """Runs a command, and returns its output up to and including the line
        that begins with last."""
        assert self.shell.stdin and self.shell.stdout
        print(command, file=self.shell.stdin, flush=True)
        said = ''
        for line in self.shell.stdout:
            said += line
            if line.startswith(last):
                return said
        raise AssertionError('%s: %s' % (command, said))

    def __enter__(self) -> 'Session':
        return self

    def __exit__(self, *_: object) -> None:
        self.shell.communicate()


def serves_and_is_upgraded(tree: Debian, before: str, after: str) -> None:
    with Network() as network, Manager() as manager, \
            Service(tree, network, manager) as service, \
            Session(tree, network) as session:
        session.ask('create -e /here', '/here')
        stat = session.ask('stat /here', 'children')
        assert re.search('^owner +0x[1-9a-f]', stat, re.M), stat
        print('the packages serve')
        for packages, what in ((after, 'an upgrade'), (before, 'the way back'),
                               (after, 'another upgrade')):
            if packages == before:
                service.stop()
                tree.run('corrald', '--downgrade', '/etc/corral/zoo.cfg')
                install(tree, packages, *SERVICE)
            else:
                install(tree, packages, *SERVICE)
                service.stop()
            service.start()
            # If the server was down for several seconds, the shell first
            # reports that it was waiting for the server.
            output = session.ask('stat /here', 'children')
            assert output.endswith(stat), (output, stat)
            print(what + ' keeps sessions')
        install(tree, after, 'libcorral-zookeeper2')
        tree.apt('install', 'zookeeper-bin')
        assert status(tree, 'libcorral-zookeeper2') == 'installed'
        said = run(*network.chroot(tree.root, '/usr/lib/zookeeper/bin/cli_mt',
                                   '127.0.0.1:2181', 'cmd:ls /'))
        assert 'here' in said, said
        print("a program of Debian's runs with the drop-in")
        service.stop()


def is_removed_and_purged(tree: Debian) -> None:
    tree.run('/usr/libexec/corral/zookeeper/bin/zkCli.sh', 'version')
    tree.apt('remove', 'corral-server')
    assert status(tree, 'corral-server') == 'config-files'
    assert os.listdir(tree.root + DATA)
    assert os.path.exists(tree.root + '/etc/corral/zoo.cfg')
    assert not os.path.exists(tree.root + '/usr/bin/corrald')
    print('removed: the data stay')
    tree.apt('purge', 'corral-server')
    for path in (DATA, '/var/log/corral', '/etc/corral'):
        assert not os.path.exists(tree.root + path), path
    print('purged: nothing is left')


def main() -> None:
    if sys.argv[1:2] == [] or sys.argv[1] not in debian.RELEASES:
        sys.exit('usage: test_packages.py %s [BEFORE [AFTER]]' %
                 '|'.join(debian.RELEASES))
    debian.own_mounts()
    release = sys.argv[1]
    after = (sys.argv[3:] or ['HEAD'])[0]
    before = (sys.argv[2:] or [after + '~'])[0]
    builder = new_builder(release)
    old, new = built(builder, before), built(builder, after)
    builder.run('sh', '-c', 'lintian --fail-on error /built/%s/*.changes' %
                os.path.basename(new))
    print('built')
    tree = Debian(release, 'tree')
    install(tree, old, *SERVICE)
    print('installed')
    serves_and_is_upgraded(tree, old, new)
    is_removed_and_purged(tree)


if __name__ == '__main__':
    main()
