#!/usr/bin/env python3
"""Tests the Debian packages in an isolated Debian system. The packages are
built and installed, and the server is started as its systemd unit specifies.
They are then upgraded and rolled back while a session is open, and finally
removed and purged. A program that Debian linked with Apache's C client must
run with the drop-in library.

Run as root: tests/packages/test_packages.py RELEASE [BEFORE [AFTER]]

RELEASE is the Debian release, 12 or 13. The packages of commit AFTER (default:
HEAD) replace those of BEFORE (default: the parent of AFTER). The built
packages are cached in build-tests/packages."""

import os
import re
import subprocess
import sys

import debian
from debian import Debian, run
from debian_packages import DATA, Network, Service, built, install, new_builder

sys.path.insert(0, os.path.join(debian.SOURCE, 'tests'))
from harness.notify_socket import Manager  # noqa: E402

SERVICE = ['corral', 'corral-server']


def status(tree: Debian, name: str) -> str:
    return tree.run('dpkg-query', '-W', '-f', '${db:Status-Status}', name)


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
    data = sorted(os.listdir(tree.root + DATA))
    tree.apt('purge', 'corral-server')
    assert sorted(os.listdir(tree.root + DATA)) == data
    for path in ('/var/log/corral', '/etc/corral'):
        assert not os.path.exists(tree.root + path), path
    print('purged: only the data is left')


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
