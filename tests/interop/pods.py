"""Pods of a StatefulSet: containers as contrib/kubernetes/corral.yaml wants
them, in the image's root file system, each with its address, its name and its
volume. To be used in a network of this process's own (names.enter())."""

import contextlib
import functools
import os
import shlex
import shutil
import signal
import subprocess
import sys
import tempfile
import threading
import urllib.request
from typing import List, Optional, Set

from corral_server import binary, wait_for
from manifest import Manifest

HERE = os.path.dirname(os.path.abspath(__file__))
SOURCE = os.path.join(HERE, '..', '..')
sys.path.append(os.path.join(HERE, '..', 'packages'))
from container import Image  # noqa: E402

MANIFEST = Manifest()
PASSWORD = 'test\n'  # as of a Secret that was made of a file


@functools.lru_cache(None)
def place() -> 'tempfile.TemporaryDirectory[str]':
    """It is removed when the program ends."""
    return tempfile.TemporaryDirectory(prefix='image-')


@functools.lru_cache(None)
def image() -> Image:
    archive = os.path.join(place().name, 'image.tar')
    subprocess.run(
        [os.path.join(SOURCE, 'container', 'image.py'), '--build',
         os.path.dirname(binary()), '--out', archive], check=True,
        stderr=subprocess.DEVNULL)
    return Image(archive, place().name)


class Names:
    """/etc/hosts, where a pod stands from its own time on."""

    def __init__(self) -> None:
        self.file = tempfile.NamedTemporaryFile('w', suffix='.hosts')
        os.chmod(self.file.name, 0o644)
        self.there: Set[int] = set()
        self.lock = threading.Lock()
        subprocess.run(['ip', 'link', 'set', 'lo', 'up'], check=True,
                       timeout=60)
        for path in ('/etc/hosts', '/etc/resolv.conf'):
            name = self.file.name if path == '/etc/hosts' else '/dev/null'
            subprocess.run(['mount', '--bind', name, path], check=True,
                           timeout=60)
        self.write()

    def write(self) -> None:
        """In place: the file is mounted. In one write, so that nobody reads
        half of it."""
        text = '127.0.0.1 localhost\n' + ''.join(
            '%s corral-%d.%s\n' % (address(n), n, MANIFEST.service)
            for n in sorted(self.there))
        with open(self.file.name, 'r+') as out:
            out.write(text.ljust(4096, '\n'))

    def set(self, number: int, there: bool) -> None:
        with self.lock:
            if there != (number in self.there):
                self.there ^= {number}
                self.write()


def address(number: int) -> str:
    return '127.0.1.%d' % (number + 1)


class Pod:
    def __init__(self, number: int, directory: str, names: Names) -> None:
        self.number = number
        self.names = names
        self.volume = os.path.join(directory, str(number))
        self.log = self.volume + '.log'
        self.process: Optional[subprocess.Popen[bytes]] = None
        self.env = MANIFEST.environment({'password': PASSWORD})
        # Kubernetes adds such for each service.
        self.env.update(CORRAL_SERVICE_HOST='10.0.0.1',
                        CORRAL_PORT='tcp://10.0.0.1:2181')

    def prepare_volume(self) -> None:
        """A new one has what mkfs makes. The kubelet gives all files to the
        pod's group, unless that has the volume already."""
        if not os.path.exists(self.volume):
            os.makedirs(self.volume + '/lost+found', 0o700)
        if os.stat(self.volume).st_gid != MANIFEST.group:
            subprocess.run('chgrp -R %d . && chmod -R ug+rwX . && '
                           'find . -type d -exec chmod g+s {} +' %
                           MANIFEST.group, cwd=self.volume, shell=True,
                           check=True, timeout=60)
        # All pods have this machine's network.
        with open(os.path.join(self.volume, 'extra.cfg'), 'w') as out:
            out.write('clientPortAddress=%s\nadmin.serverAddress=%s\n'
                      'preAllocSize=1024\n' % ((address(self.number),) * 2))

    def words(self, command: List[str]) -> List[str]:
        """Within the container."""
        passed = {name: text for name, text in os.environ.items()
                  if name.endswith('SAN_OPTIONS')}
        return ['env', '-i', *image().config['config']['Env'],
                *('%s=%s' % pair for pair in {**passed, **self.env}.items()),
                *command]

    def start(self) -> None:
        """Its container: what it starts ends with it."""
        self.prepare_volume()
        root = image().root
        binds = {self.volume: MANIFEST.volume, '/dev': '/dev',
                 self.names.file.name: '/etc/hosts'}
        script = '\n'.join([
            'mount --bind {0} {0}', 'mkdir -p {0}%s' % MANIFEST.volume,
            ': >>{0}/etc/hosts', 'mount -t proc none {0}/proc',
            *('mount --bind %s {0}%s' % pair for pair in binds.items()),
            'mount -o remount,bind,ro {0}', 'hostname corral-%d' % self.number,
            'exec setpriv --no-new-privs unshare --root {0} --wd / '
            '--setgid %d --setuid %d %s' % (
                MANIFEST.group, MANIFEST.user,
                shlex.join(self.words(MANIFEST.command())))]).format(root)
        with open(self.log, 'ab') as log:
            self.process = subprocess.Popen(
                ['setpriv', '--pdeathsig', 'KILL', 'unshare', '--mount',
                 '--uts', '--pid', '--fork', '--kill-child', 'sh', '-euc',
                 script], stdout=log, stderr=log)

    def enter(self, command: List[str]) -> List[str]:
        """Runs it in the container, and ends with that."""
        return ['setpriv', '--pdeathsig', 'KILL', 'nsenter', '--target',
                str(self.first_process()), '--mount', '--uts', '--pid',
                '--root', '--wd', '--setgid', str(MANIFEST.group),
                '--setuid', str(MANIFEST.user), '--', *self.words(command)]

    def hook(self, name: str) -> subprocess.Popen[str]:
        """postStart or preStop."""
        return subprocess.Popen(
            self.enter(MANIFEST.command(name)), text=True,
            stdout=subprocess.PIPE, stderr=subprocess.STDOUT)

    def first_process(self) -> int:
        """The container's, once that is made; 0 when it has ended by itself.
        """
        assert self.process is not None
        path = '/proc/%d/task/%d/children' % ((self.process.pid,) * 2)

        def find() -> List[int]:
            if not self.runs():
                return [0]
            with contextlib.suppress(FileNotFoundError, ProcessLookupError):
                with open(path) as children:
                    first, = children.read().split() or ['']
                with open('/proc/%s/comm' % first) as name:
                    if name.read().startswith('corral'):
                        return [int(first)]
            return []

        found: List[int] = wait_for(find, 'the container', 60)
        return found[0]

    def inside(self, *command: str) -> subprocess.CompletedProcess[str]:
        """As by kubectl exec."""
        return subprocess.run(self.enter(list(command)), capture_output=True,
                              text=True, timeout=60)

    def runs(self) -> bool:
        return self.process is not None and self.process.poll() is None

    def end(self, number: int) -> int:
        """Its exit status."""
        assert self.process is not None
        first = self.first_process()
        with contextlib.suppress(ProcessLookupError):
            if first != 0:
                os.kill(first, number)
        return self.process.wait(60)

    def lose_volume(self) -> None:
        shutil.rmtree(self.volume, ignore_errors=True)

    def answers(self, name: str) -> bool:
        """A probe of the manifest, as the kubelet asks it."""
        probe = MANIFEST.probe(name)
        try:
            with urllib.request.urlopen(
                    'http://' + address(self.number) + probe['url'],
                    timeout=probe['timeoutSeconds']) as answer:
                return answer.status == 200
        except OSError:
            return False

    def corral(self, *words: str) -> subprocess.CompletedProcess[str]:
        """A command at this pod alone."""
        return subprocess.run(
            [os.path.join(os.path.dirname(binary()), 'corral'), '-s',
             address(self.number), '--timeout', '1s', *words],
            env={'CORRAL_AUTH': 'digest:super:' + PASSWORD}, text=True,
            capture_output=True, timeout=60)

    def serves(self) -> bool:
        return self.corral('ls', '/').returncode == 0


def end_all(pods: List[Pod]) -> None:
    for pod in pods:
        if pod.runs():
            pod.end(signal.SIGKILL)
