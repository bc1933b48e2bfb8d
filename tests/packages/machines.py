"""Simulates a workstation and several servers with the Debian package.

Every machine has private network and mount namespaces, so a test can use the
host names, ports and paths of the manual. The programs come from the build
directory, and the service's files come from contrib/systemd. There is no
systemd: restart_service() runs the commands of the unit as the unit's user."""

import os
import re
import shlex
import shutil
import subprocess
import sys
import tempfile
from pathlib import Path
from typing import Any, Dict, List, Optional, Sequence

from harness import SOURCE, named_tests
from harness.notify_socket import Manager
from harness.processes import capture, end_hard, next_line
from harness.programs import CORRAL, CORRALD

UNSHARE = ['unshare', '--net', '--mount', '--uts', '--pid', '--fork',
           '--kill-child', '--mount-proc']
# The test's files, on a private file system that all machines share.
SHARED = Path('/run/lock')
PATHS = {'@bindir@': str(SHARED / 'bin'), '@sysconfdir@': '/etc',
         '@pkglibexecdir@': str(SHARED / 'bin'), '@docdir@': '/usr/share/doc'}
PRIVATE_TMP = ['unshare', '--mount', 'sh', '-ec',
               'mount -t tmpfs none /tmp; exec "$@"', 'sh']
# Makes changes to /etc private to the current mount namespace.
PRIVATE_ETC = '''mkdir -p $0/upper $0/work
mount -t overlay -o lowerdir=$1,upperdir=$0/upper,workdir=$0/work none /etc
'''
PRIVATE_STATE = '''mount -t tmpfs none /tmp
for dir in /var/backups /var/lib /var/log; do
    mount -t tmpfs -o mode=755 none $dir
done
mount -t tmpfs -o mode=755 none $0/run
mkdir $0/run/lock
mount --bind /run/lock $0/run/lock
mount --rbind $0/run /run
'''


def service_file(name: str) -> str:
    text = Path(SOURCE, 'contrib', 'systemd', name).read_text()
    for placeholder, value in PATHS.items():
        text = text.replace(placeholder, value)
    return text


def unit_setting(key: str) -> List[str]:
    found = re.search(r'^%s=(.*)' % key, service_file('corral.service.in'),
                      re.M)
    return shlex.split(found[1]) if found else []


def isolate() -> None:
    """Executes this script again as process 1 of new namespaces, which become
    the workstation. All processes and mounts disappear with the script."""
    if os.getpid() == 1 and os.environ.get('CORRAL_TEST_ISOLATED'):
        return
    if os.getuid() != 0 or capture([*UNSHARE, 'true']).returncode != 0:
        raise named_tests.Skip('this test needs root and namespaces')
    os.environ['CORRAL_TEST_ISOLATED'] = 'yes'
    os.execvp('setpriv', ['setpriv', '--pdeathsig', 'KILL', *UNSHARE,
                          sys.executable, '-u', *sys.argv])


class Machine:
    """Runs shell commands in a home directory."""

    def __init__(self, name: str) -> None:
        self.name = name
        self.home = SHARED / name / 'home'
        self.home.mkdir(parents=True)
        self.enter: List[str] = []
        self.env: Dict[str, str] = {
            key: value for key, value in os.environ.items()
            if key.endswith('SAN_OPTIONS')}
        self.env.update(HOME=str(self.home),
                        PATH='%s/bin:/usr/sbin:/usr/bin:/sbin:/bin' % SHARED)

    def run(self, script: str, *arguments: str,
            status: Optional[int] = 0) -> str:
        """Returns the standard output and the standard error."""
        return capture([*self.enter, 'sh', '-ec', 'cd; ' + script, *arguments],
                       status, merge=True, env=self.env).stdout

    def start(self, command: str, **options: Any) -> 'subprocess.Popen[str]':
        return subprocess.Popen(
            [*self.enter, 'sh', '-ec', 'cd; exec ' + command], text=True,
            stdin=subprocess.DEVNULL, env=self.env, **options)


def address(number: int) -> str:
    return '192.0.2.%d' % number


def hosts_file(servers: Sequence[str], own_name: str) -> str:
    """Debian's installer maps the machine's name to a loopback address."""
    return '127.0.0.1 localhost\n' + ''.join(
        '%s %s\n' % ('127.0.1.1' if name == own_name else address(i), name)
        for i, name in enumerate(servers, 1))


class Workstation(Machine):
    """The namespaces of this process. Call isolate() first."""

    def __init__(self, servers: Sequence[str]) -> None:
        assert os.getpid() == 1
        os.umask(0o022)
        capture(['sh', '-ec', '''mount -t tmpfs -o mode=755 none /run
            mkdir $0; mount -t tmpfs -o mode=755 none $0
            mkdir $0/bin $0/etc $0/tmp
            mount --bind /etc $0/etc''', SHARED], 0)
        tempfile.tempdir = os.environ['TMPDIR'] = str(SHARED / 'tmp')
        super().__init__('workstation')
        self.run(PRIVATE_ETC, str(self.home.parent), str(SHARED / 'etc'))
        Path('/etc/hosts').write_text(hosts_file(servers, self.name))
        for program in (CORRAL, CORRALD,
                        SOURCE + '/contrib/systemd/corral-ports'):
            shutil.copy(program, SHARED / 'bin')
        self.run('''ip link set lo up; ip link add lan type bridge
            ip address add $0/24 dev lan; ip link set lan up''', address(100))


class Server(Machine):
    """A machine on which the package has been installed and started."""

    def __init__(self, servers: Sequence[str], number: int) -> None:
        super().__init__(servers[number - 1])
        self.number = number
        self.boot(servers)

    def connect_to_network(self) -> None:
        capture(['sh', '-ec', '''
            ip link add port$0 type veth peer name eth0 netns $1
            ip link set port$0 master lan up
            nsenter --target $1 --net --uts sh -ec "hostname $2
                ip link set lo up
                ip address add $3/24 dev eth0; ip link set eth0 up"''',
                 str(self.number), str(self.pid), self.name,
                 address(self.number)], 0, env=self.env)

    def boot(self, servers: Sequence[str]) -> None:
        self.log = self.home.parent / 'log'
        self.service: Optional['subprocess.Popen[str]'] = None
        self.holder = self.start(
            "unshare --net --mount --uts sh -c 'echo; exec sleep infinity'",
            stdout=subprocess.PIPE)
        next_line(self.holder, 'the namespaces')
        self.pid: int = self.holder.pid
        self.connect_to_network()
        self.enter = ['nsenter', '--target', str(self.pid), '--net',
                      '--mount', '--uts']
        self.run('mkdir $0/run\n' + PRIVATE_ETC + PRIVATE_STATE,
                 str(self.home.parent), str(SHARED / 'etc'))
        self.run('''rm -rf /etc/corral; mkdir /etc/corral
            printf %s "$0" | systemd-sysusers -''',
                 service_file('corral.conf.in'))
        self.path('/etc/hosts').write_text(hosts_file(servers, self.name))
        self.path('/etc/corral/zoo.cfg').write_text(service_file('zoo.cfg.in'))
        self.restart_service()

    def path(self, path: str) -> Path:
        return Path('/proc/%d/root%s' % (self.pid, path))

    def read_log(self) -> str:
        return self.log.read_text()

    def stop_service(self) -> None:
        if self.service is not None:
            self.service.terminate()
            assert self.service.wait(60) == 0, self.log.read_text()

    def restart_service(self) -> None:
        """Does what "systemctl restart corral" does. Of the unit's sandbox,
        only the user and PrivateTmp are reproduced."""
        self.stop_service()
        user, = unit_setting('User')
        for kind, parent in (('State', '/var/lib'), ('Logs', '/var/log'),
                             ('Runtime', '/run')):
            mode, = unit_setting(kind + 'DirectoryMode') or ['0755']
            for name in unit_setting(kind + 'Directory'):
                self.run('install -d -o $0 -g $0 -m $1 $2', user, mode,
                         '%s/%s' % (parent, name))
        with Manager() as manager, self.log.open('a') as log:
            os.chmod(manager.place.name, 0o755)
            os.chmod(manager.env['NOTIFY_SOCKET'], 0o666)
            as_service = [
                *PRIVATE_TMP, 'setpriv', '--reuid', user, '--regid', user,
                '--clear-groups', 'env', '--chdir=/var/lib/corral',
                *unit_setting('Environment')]
            self.run(shlex.join(as_service + unit_setting('ExecCondition')))
            self.service = self.start(shlex.join(
                [*as_service, 'NOTIFY_SOCKET=' + manager.env['NOTIFY_SOCKET'],
                 *unit_setting('ExecStart')]), stdout=log, stderr=log)
            manager.wait_for('READY=1')

    def close(self) -> None:
        self.stop_service()
        end_hard(self.holder)
