"""Creates isolated Debian systems, each in its own directory. debootstrap
builds a minimal system from this machine's package mirror, and the tests
install packages into copies of that system. Run as root, and call own_mounts()
first. Results that take long to build are cached in build-tests/packages."""

import fcntl
import os
import shutil
import subprocess
import sys
import typing

SOURCE = os.path.abspath(os.path.join(os.path.dirname(__file__), '..', '..'))
PLACE = os.path.join(SOURCE, 'build-tests', 'packages')
RELEASES = {'12': 'bookworm', '13': 'trixie'}
MOUNTS = 'CORRAL_MOUNTS'
# The shell stays the first process, which adopts orphans.
BOOT = '''cd "$0"
mount -t proc proc proc
mount --rbind /dev dev
mount -t tmpfs shm dev/shm
mount --rbind /sys sys
pivot_root . mnt
umount --lazy /mnt
"$@"
exit'''


def run(*command: str, cwd: str = '/') -> str:
    done = subprocess.run(command, stdout=subprocess.PIPE, cwd=cwd,
                          stderr=subprocess.STDOUT, stdin=subprocess.DEVNULL,
                          text=True, errors='replace')
    assert done.returncode == 0, '%s: status %d:\n%s' % (
        ' '.join(command), done.returncode, done.stdout[-4000:])
    return done.stdout


def own_mounts() -> None:
    """Executes this script again in a new mount namespace, so that its mounts
    disappear when the process exits."""
    if os.environ.get(MOUNTS) != str(os.getpid()):
        os.environ[MOUNTS] = str(os.getpid())
        os.execvp('unshare', ['unshare', '--mount', sys.executable, '-u',
                              *sys.argv])


def put_source(commit: str, directory: str) -> None:
    """Extracts the files of a commit, as they would be in a fresh clone."""
    shutil.rmtree(directory, ignore_errors=True)
    os.makedirs(directory)
    archive = directory + '.tar'
    run('git', '-C', SOURCE, 'archive', '-o', archive, commit)
    run('tar', '-xf', archive, '-C', directory)
    os.remove(archive)


def packages(*purposes: str) -> typing.List[str]:
    """Returns the packages that scripts/packages lists for these purposes."""
    with open(os.path.join(SOURCE, 'scripts', 'packages')) as lines:
        rows = [line.split() for line in lines]
    return [name for row in rows for name in row[1:]
            if row[0].rstrip(':') in purposes]


class Debian:
    """A Debian system of the given release number, in the directory root."""

    def __init__(self, release: str, name: str, keep: bool = False) -> None:
        """If keep is true, reuses the system of an earlier run."""
        self.release = release
        self.root = os.path.join(PLACE, release, name)
        if not (keep and os.path.exists(self.root + '.done')):
            base = self.bare()
            shutil.rmtree(self.root, ignore_errors=True)
            run('cp', '-a', base, self.root)
            open(self.root + '.done', 'w').close()
        run('mount', '--bind', self.root, self.root)  # for booted()
        run('mount', '-t', 'proc', 'proc', self.root + '/proc')
        run('mount', '-t', 'tmpfs', 'shm', self.root + '/dev/shm')

    def bare(self) -> str:
        base = os.path.join(PLACE, self.release, 'bare')
        os.makedirs(os.path.dirname(base), exist_ok=True)
        with open(base + '.lock', 'w') as lock:
            fcntl.flock(lock, fcntl.LOCK_EX)  # Tests run concurrently.
            if os.path.exists(base + '.done'):
                return base
            shutil.rmtree(base, ignore_errors=True)
            mirrors = run('apt-get', 'indextargets', '--format', '$(REPO_URI)',
                          'Created-By: Packages', 'Label: Debian')
            run('debootstrap', '--variant=minbase', RELEASES[self.release],
                base, mirrors.split()[0])
            # Skip dpkg's syncs, because the system need not survive a crash.
            with open(base + '/etc/dpkg/dpkg.cfg.d/fast', 'w') as config:
                config.write('force-unsafe-io\n')
            with open(base + '/etc/hosts', 'w') as hosts:
                hosts.write('127.0.0.1 localhost\n::1 localhost\n')
            open(base + '.done', 'w').close()
        return base

    def command(self, *command: str) -> typing.List[str]:
        """Returns the command line that runs a command in the chroot. The
        command may begin with options and variables for env(1)."""
        return ['chroot', self.root, 'env', *command]

    def booted(self, *command: str) -> typing.List[str]:
        """Works like command(), but resembles a separate machine. The command
        has devices, may create namespaces (which a chroot forbids), and
        inherits no environment variables. All processes that it starts exit
        with it."""
        return ['setpriv', '--pdeathsig', 'KILL', 'unshare', '--mount',
                '--pid', '--fork', '--kill-child', 'sh', '-euc', BOOT,
                self.root, 'env', '-i', 'HOME=/root', 'LANG=C.UTF-8',
                'PATH=/usr/sbin:/usr/bin:/sbin:/bin', *command]

    def run(self, *command: str) -> str:
        return run(*self.command(*command))

    def apt(self, *command: str) -> None:
        self.run('DEBIAN_FRONTEND=noninteractive', 'apt-get', '-y',
                 '--no-install-recommends', *command)

    def upgrade(self) -> None:
        """Installs the security updates, and enables `apt-get source`."""
        with open(self.root + '/etc/apt/sources.list') as file:
            _, mirror, suite, *_ = file.readline().split()
        with open(self.root + '/etc/apt/sources.list', 'w') as file:
            for suffix in '', '-security':
                for kind in 'deb', 'deb-src':
                    file.write('%s %s %s main\n' % (
                        kind, mirror.rstrip('/') + suffix, suite + suffix))
        self.apt('update', '--error-on=any')
        self.apt('dist-upgrade')

    def need(self, *purposes: str) -> None:
        self.apt('install', *packages(*purposes))

    def mount(self, source: str, path: str) -> None:
        """Bind-mounts a directory of this machine into the system."""
        os.makedirs(source, exist_ok=True)
        os.makedirs(self.root + path, exist_ok=True)
        run('mount', '--bind', source, self.root + path)
