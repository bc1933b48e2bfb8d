#!/usr/bin/python3
"""Builds the container image as an archive for `docker load` or `podman load`.
It requires Debian but no container engine, and needs root privileges only to
install missing packages.

    tools/container/image.py [--build DIR] [--out FILE] [--commit HASH]
    tools/container/image.py --build DIR --overlay DIR

The image contains Corral's programs, busybox, bash, curl, nc, getent, the
libraries that they need, and time zone data. These files and their licenses
are copied from the Debian packages installed on this machine.

The Dockerfile uses --overlay, which writes only the files that Corral adds to
a base image, and lists the packages that they need in
usr/share/doc/corral/packages."""

import argparse
import glob
import hashlib
import io
import json
import os
import re
import subprocess
import sys
import sysconfig
import tarfile
import tempfile
import time
from typing import Any, Dict, List, Optional, Set

SOURCE = os.path.abspath(os.path.join(os.path.dirname(__file__), '..', '..'))
OURS = 'corrald', 'corral', 'corral-container'
DEBIANS = ('/usr/bin/busybox', '/usr/bin/bash', '/usr/bin/nc.openbsd',
           '/usr/bin/getent', '/usr/bin/curl')
USER = 1000  # the user ID in ZooKeeper's official image

# Start commands refer to these variables of ZooKeeper's official image. The
# Dockerfile and settings.c list them too.
VARIABLES = (
    'ZOOCFGDIR=/conf', 'ZOO_CONF_DIR=/conf', 'ZOO_LOG_DIR=/logs',
    'ZOO_DATA_DIR=/data', 'ZOO_DATA_LOG_DIR=/datalog',
    'ZOO_TICK_TIME=2000', 'ZOO_INIT_LIMIT=5', 'ZOO_SYNC_LIMIT=2',
    'ZOO_AUTOPURGE_PURGEINTERVAL=0', 'ZOO_AUTOPURGE_SNAPRETAINCOUNT=3',
    'ZOO_MAX_CLIENT_CNXNS=60', 'ZOO_STANDALONE_ENABLED=true',
    'ZOO_ADMINSERVER_ENABLED=true')
# The scripts of ZooKeeper's images, and their arguments for corral-container.
SCRIPTS = {
    'docker-entrypoint.sh': '"$@"',
    'usr/bin/zkServer.sh': 'zkServer.sh "$@"',
    'usr/bin/zkCli.sh': 'zkCli.sh "$@"',
    'usr/bin/zookeeper-shell': 'zookeeper-shell "$@"',
    'usr/bin/cub': 'cub "$@"',
    'opt/bitnami/scripts/zookeeper/entrypoint.sh': '"$@"',
    'opt/bitnami/scripts/zookeeper/run.sh':
        'zkServer.sh start-foreground "$@"',
    'opt/bitnami/scripts/zookeeper/healthcheck.sh': 'healthcheck.sh',
    'etc/confluent/docker/run': 'zkServer.sh start-foreground',
}
# Unlike dash, bash passes on a variable such as ZOO_CFG_fips-mode.
SCRIPT = '#!/bin/bash\nexec /usr/bin/corral-container %s\n'
LINKS = {
    'entrypoint.sh': '/opt/bitnami/scripts/zookeeper/entrypoint.sh',
    'run.sh': '/opt/bitnami/scripts/zookeeper/run.sh',
    'opt/bitnami/zookeeper/bin': '/usr/bin',
}
# A base image has these links already.
SYSTEM_LINKS = {
    'bin': 'usr/bin', 'sbin': 'usr/sbin', 'lib': 'usr/lib',
    'lib64': 'usr/lib64', 'usr/bin/nc': 'nc.openbsd',
}
# Health checks call scripts by a path that includes the ZooKeeper release.
LAST_RELEASES = {'3.5': 10, '3.6': 4, '3.7': 2, '3.8': 9, '3.9': 9}
LINKS.update({'apache-zookeeper-%s.%d-bin/bin' % (release, patch): '/usr/bin'
              for release, last in LAST_RELEASES.items()
              for patch in range(last + 1)})
VOLUMES = ['/data', '/datalog', '/var/lib/zookeeper/data',
           '/var/lib/zookeeper/log']
# World-writable directories. The engine gives a new volume the same mode.
WRITABLE = [path[1:] for path in VOLUMES] + [
    'var/lib/zookeeper',  # a common dataDir in zoo.cfg
    'conf', 'logs', 'bitnami/zookeeper/data',
    'opt/bitnami/zookeeper/conf']
DIRECTORIES = 'dev', 'proc', 'run', 'sys', 'root', 'usr/sbin'
FILES = {
    'etc/passwd': 'root:x:0:0:root:/root:/bin/sh\n'
                  'zookeeper:x:%d:%d::/data:/bin/sh\n'
                  'nobody:x:65534:65534::/:/bin/false\n' % (USER, USER),
    'etc/group': 'root:x:0:\nzookeeper:x:%d:\nnogroup:x:65534:\n' % USER,
    # Without this file, the names in /etc/hosts are not resolved.
    'etc/nsswitch.conf': 'passwd: files\ngroup: files\nhosts: files dns\n',
}
NOTICE = '''\
Besides Corral, this image contains programs and libraries from Debian. Some of
them, including bash, busybox and the C library, are distributed under the GNU
GPL or LGPL. /var/lib/dpkg/status.d lists the packages and their versions, and
/usr/share/doc/PACKAGE/copyright states the license of each package.

In a release of Corral, the source code of all these packages is published
alongside the image as corral-%s-image-sources.tar. Debian also keeps the
source code of every package version at https://snapshot.debian.org/.
If you redistribute the image, you must also make that source code available.
'''


def output(*command: str) -> str:
    return subprocess.run(command, check=True, text=True,
                          stdout=subprocess.PIPE).stdout


def library_file(link: str) -> str:
    """Returns Debian's file for a library. Installing another GCC can redirect
    the link to the C++ runtime."""
    if not link.endswith('/libstdc++.so.6'):
        return os.path.realpath(link)
    return str(re.findall(r'(?m)^.*/libstdc\+\+\.so\.6\.[\d.]+$',
                          output('dpkg', '-L', 'libstdc++6'))[0])


def read(path: str) -> bytes:
    with open(path, 'rb') as file:
        return file.read()


def built() -> str:
    """Installs missing packages, and builds in quickstart's directory."""
    build = os.path.join(SOURCE, 'build')
    subprocess.run(
        ['sh', '-eu', '-c', 'root=$1; . "$root/scripts/common.sh"\n'
         'need build container\nconfigured "$2" --disable-tests\n'
         'built_visibly "$2" ' + ' '.join(OURS), 'image.py', SOURCE, build],
        check=True, stdout=sys.stderr)
    return build


class Tree:
    """The root file system, as tar entries that are indexed by path."""

    def __init__(self, made: int) -> None:
        self.made = made
        self.entries: Dict[str, tarfile.TarInfo] = {}
        self.contents: Dict[str, bytes] = {}
        self.debians: Set[str] = set()  # files from Debian packages

    def add(self, path: str, kind: bytes, mode: int, owner: int = 0) -> \
            tarfile.TarInfo:
        above = os.path.dirname(path)
        if above and above not in self.entries:
            self.add(above, tarfile.DIRTYPE, 0o755)
        entry = tarfile.TarInfo(path)
        entry.type, entry.mode, entry.mtime = kind, mode, self.made
        entry.uid = entry.gid = owner
        self.entries[path] = entry
        return entry

    def file(self, path: str, content: bytes, mode: int = 0o644) -> None:
        self.add(path, tarfile.REGTYPE, mode).size = len(content)
        self.contents[path] = content

    def link(self, path: str, target: str) -> None:
        self.add(path, tarfile.SYMTYPE, 0o777).linkname = target

    def packages(self) -> List[str]:
        """Returns the packages that own the copied files. Debian lists some
        libraries without their /usr prefix."""
        names = {name: path for path in self.debians
                 for name in (path, path.replace('/usr/', '/', 1))}
        found = subprocess.run(['dpkg', '-S', *names], text=True,
                               stdout=subprocess.PIPE,
                               stderr=subprocess.DEVNULL).stdout
        pairs = [line.split(': ', 1) for line in found.splitlines()]
        lost = self.debians - {names.get(path, '') for _, path in pairs}
        if lost:
            raise SystemExit('image.py: cannot find the Debian package of: ' +
                             ', '.join(lost))
        return sorted({package for package, _ in pairs})

    def libraries(self, program: str) -> None:
        # Prefer Debian's libraries to those of a separately installed GCC.
        debian = '/lib/%s' % sysconfig.get_config_var('MULTIARCH')
        for line in output('env', 'LD_LIBRARY_PATH=' + debian, 'ldd',
                           program).splitlines():
            found = re.search(r'(?:=> )?(/\S+) \(0x', line)
            if not found:
                continue
            # A library's search path can leave "/./" in the name, and Docker
            # rejects an image with two entries for one directory.
            name = os.path.normpath(found.group(1))
            path = name if name.startswith('/usr/') else '/usr' + name
            if path[1:] not in self.entries:
                self.file(path[1:], read(library_file(name)), 0o755)
                self.debians.add(library_file(name))

    def terminals(self) -> None:
        """Adds the terminfo entries of common terminals."""
        place = '/usr/lib/terminfo/'
        if not os.path.exists(place + 'x/xterm'):  # since Debian 13
            place = '/usr/share/terminfo/'
        for path in ('l/linux', 's/screen', 's/screen-256color',
                     't/tmux-256color', 'v/vt100', 'x/xterm',
                     'x/xterm-256color'):
            self.file(place[1:] + path, read(place + path))
        self.debians.add(place + 'x/xterm')

    def time_zones(self) -> None:
        """Adds the time zone data. Without it, TZ would fall back to UTC and
        `--at 14:30` would select the wrong time."""
        place = '/usr/share/zoneinfo/'
        self.debians.add(place + 'Etc/UTC')
        for above, directories, names in os.walk(place):
            directories[:] = set(directories) - {'posix', 'right'}
            for name in set(names) - {'localtime'}:  # skip the host's zone
                path = os.path.join(above, name)
                if os.path.islink(path):
                    self.link(path[1:], os.readlink(path))
                elif read(path).startswith(b'TZif'):
                    self.file(path[1:], read(path))

    def distribution(self) -> None:
        """Identifies the Debian release. Without these files, image scanners
        report no vulnerabilities."""
        for path in '/etc/debian_version', '/etc/os-release':
            self.file(path[1:], read(path))
        self.debians.add('/etc/debian_version')

    def licences(self) -> None:
        """Adds the licence files, and a package list for image scanners."""
        common = set()
        packages = self.packages()
        for package in packages:
            name = package.split(':')[0]
            text = read('/usr/share/doc/%s/copyright' % name)
            self.file('usr/share/doc/%s/copyright' % name, text)
            common |= set(re.findall(rb'common-licenses/([\w.-]*\w)', text))
        for status in output('dpkg-query', '-s', *packages).split('\n\n'):
            self.file('var/lib/dpkg/status.d/' + status.split()[1],
                      status.encode())
        for licence in common | {b'Apache-2.0'}:
            path = '/usr/share/common-licenses/' + licence.decode()
            if os.path.exists(path):
                self.file(path[1:], read(path))

    def tar(self) -> bytes:
        """Returns a reproducible tar archive of the tree."""
        out = io.BytesIO()
        with tarfile.open(fileobj=out, mode='w') as tar:
            for path in sorted(self.entries):
                tar.addfile(self.entries[path],
                            io.BytesIO(self.contents.get(path, b'')))
        return out.getvalue()


def own_files(build: str, made: int) -> Tree:
    """Returns Corral's programs, and the paths of ZooKeeper's images."""
    tree = Tree(made)
    for path, arguments in SCRIPTS.items():
        tree.file(path, (SCRIPT % arguments).encode(), 0o755)
    for path, target in LINKS.items():
        tree.link(path, target)
    for path in WRITABLE:
        tree.add(path, tarfile.DIRTYPE, 0o1777, USER)
    tree.add('run/corral', tarfile.DIRTYPE, 0o755)  # for the operator socket
    with tempfile.TemporaryDirectory() as directory:
        for name in OURS:
            stripped = os.path.join(directory, name)
            output('strip', '-o', stripped, os.path.join(build, name))
            tree.file('usr/bin/' + name, read(stripped), 0o755)
    scripts = os.path.join(SOURCE, 'contrib', 'kubernetes')
    for name in 'corral-pod', 'corral-backup-job':
        tree.file('usr/lib/corral/' + name, read(os.path.join(scripts, name)),
                  0o755)
        tree.link('usr/bin/' + name, '../lib/corral/' + name)
    for path in glob.glob(os.path.join(glob.escape(scripts), 'pod', '*.sh')):
        tree.file('usr/lib/corral/pod/' + os.path.basename(path), read(path))
    tree.file('usr/share/doc/corral/copyright',
              read(os.path.join(SOURCE, 'debian', 'copyright')))
    return tree


def write_overlay(build: str, made: int, directory: str) -> None:
    """Writes Corral's files and the list of the packages that they need."""
    tree, needed = own_files(build, made), Tree(made)
    for name in OURS:
        needed.libraries(os.path.join(build, name))
    tree.file('usr/share/doc/corral/packages',
              ''.join(name + '\n' for name in needed.packages()).encode())
    os.makedirs(directory, exist_ok=True)
    subprocess.run(['tar', '-xpf', '-', '-C', directory], input=tree.tar(),
                   check=True)


def tree_of(build: str, made: int, version: str) -> Tree:
    tree = own_files(build, made)
    for path, target in SYSTEM_LINKS.items():
        tree.link(path, target)
    for path in DIRECTORIES:
        tree.add(path, tarfile.DIRTYPE, 0o755)
    tree.add('tmp', tarfile.DIRTYPE, 0o1777)
    for path, text in FILES.items():
        tree.file(path, text.encode())
    for name in OURS:
        tree.libraries(os.path.join(build, name))
    for program in DEBIANS:
        real = os.path.realpath(program)
        tree.file(program[1:], read(real), 0o755)
        tree.debians.add(real)
        tree.libraries(real)
    # ldd does not list this module, which OpenSSL loads for Java 8 key stores.
    for module in glob.glob('/usr/lib/*/ossl-modules/legacy.so'):
        tree.file(module[1:], read(module), 0o755)
        tree.debians.add(module)
    for applet in output('busybox', '--list').split():
        if 'usr/bin/' + applet not in tree.entries:
            tree.link('usr/bin/' + applet, 'busybox')
    tree.terminals()
    tree.time_zones()
    tree.distribution()
    tree.licences()
    tree.file('usr/share/doc/corral/NOTICE', (NOTICE % version).encode())
    return tree


def configuration(tree: Tree, layer: bytes, version: str,
                  commit: Optional[str]) -> Dict[str, Any]:
    """Returns the image configuration, which tells an engine how to run it."""
    second = 1000000000
    revision = {'org.opencontainers.image.revision': commit} if commit else {}
    return {
        'architecture': output('dpkg', '--print-architecture').strip(),
        'os': 'linux',
        'created': time.strftime('%Y-%m-%dT%H:%M:%SZ',
                                 time.gmtime(tree.made)),
        'config': {
            'Entrypoint': ['/docker-entrypoint.sh'],
            'Cmd': ['zkServer.sh', 'start-foreground'],
            'Env': ['PATH=/usr/bin:/usr/sbin', *VARIABLES],
            'WorkingDir': '/apache-zookeeper-3.9.9-bin',
            'ExposedPorts': {'%d/tcp' % port: {}
                             for port in (2181, 2888, 3888, 8080)},
            'Volumes': {path: {} for path in VOLUMES},
            'Healthcheck': {
                'Test': ['CMD', 'zkServer.sh', 'status'],
                'Interval': 10 * second, 'Timeout': 5 * second,
                'StartPeriod': 60 * second, 'Retries': 3},
            'Labels': {'org.opencontainers.image.title': 'corral',
                       'org.opencontainers.image.version': version,
                       'org.opencontainers.image.licenses': 'Apache-2.0',
                       **revision},
        },
        'rootfs': {'type': 'layers', 'diff_ids': [
            'sha256:' + hashlib.sha256(layer).hexdigest()]},
        'history': [{'created_by': 'tools/container/image.py'}],
    }


def archive_of(tree: Tree, version: str, commit: Optional[str]) -> bytes:
    """Uses the format of `docker save`. Podman would lose the health check in
    the OCI format, and may be unable to read a compressed archive."""
    layer = tree.tar()
    config = json.dumps(configuration(tree, layer, version, commit)).encode()
    name = hashlib.sha256(config).hexdigest() + '.json'
    archive = Tree(tree.made)
    archive.file('layer.tar', layer)
    archive.file(name, config)
    archive.file('manifest.json', json.dumps([{
        'Config': name, 'Layers': ['layer.tar'],
        'RepoTags': ['corral:' + version, 'corral:latest']}]).encode())
    return archive.tar()


def main(arguments: Optional[List[str]] = None) -> None:
    assert __doc__
    parser = argparse.ArgumentParser(
        description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument('--build', metavar='DIR',
                        help='directory that contains the built programs\n'
                        '(default: build them in ./build)')
    parser.add_argument('--out', metavar='FILE',
                        help='archive to write (default: corral-VERSION.tar)')
    parser.add_argument('--commit', metavar='HASH',
                        help='Git commit to record in a label of the image')
    parser.add_argument('--overlay', metavar='DIR',
                        help='write files for a base image, not an archive')
    options = parser.parse_args(arguments)
    build = options.build or built()
    version = output(os.path.join(build, 'corrald'), '--version').split()[1]
    made = int(os.environ.get('SOURCE_DATE_EPOCH') or
               os.path.getmtime(os.path.join(build, 'corrald')))
    if options.overlay:
        write_overlay(build, made, options.overlay)
        return
    archive = archive_of(tree_of(build, made, version), version,
                         options.commit)
    path = options.out or 'corral-%s.tar' % version
    with open(path, 'wb') as out:
        out.write(archive)
    print('%s: %.1f MB' % (path, len(archive) / 1e6), file=sys.stderr)


if __name__ == '__main__':
    try:
        main()
    except OSError as error:  # such as a --build without the programs
        sys.exit('image.py: %s: %s' % (error.filename, error.strerror))
