"""Reads docs/operate/secure-ensemble.md, and performs its procedures on a
workstation and three servers (see machines.py). The machines have no SSH
server, so cp replaces scp."""

import contextlib
import re
import shutil
import socket
import ssl
import textwrap
from pathlib import Path
from typing import Dict, Iterator, List, NamedTuple, Sequence

import machines
from harness import SOURCE
from harness.checks import ServerFailed, equal, wait_for

PAGE = Path(SOURCE, 'docs', 'operate', 'secure-ensemble.md').read_text()
SECTIONS: Dict[str, str] = dict(
    re.findall(r'^##+ (.*)\n((?:(?!##).*\n)*)', PAGE, re.M))
HOSTS = re.findall(r'^ +server\.\d=([^:]+):', PAGE, re.M)
# The page's application, and another that is added with the same commands.
APPLICATIONS = 'billing', 'shop'
DENIED = 6


class Step(NamedTuple):
    prompt: str
    command: str
    output: List[str]


def steps(*titles: str) -> List[Step]:
    return [Step(prompt, command, textwrap.dedent(output).splitlines())
            for title in titles for prompt, command, output in re.findall(
                r'^ {4,}([$#]) (.*)\n((?: {4,}[^$# ].*\n)*)', SECTIONS[title],
                re.M)]


def code_block(language: str) -> str:
    block, = re.findall(r'^```%s\n(.*?)^```' % language, PAGE, re.M | re.S)
    return str(block)


def added_settings() -> List[str]:
    return re.findall(r'^ {4,}([\w.]+=.*)', SECTIONS['Configure the servers'],
                      re.M)


def check_installation(server: machines.Server) -> None:
    """Runs the last commands of install.md, which leads readers to this page.
    Servers that still contain znodes afterwards cannot form an ensemble."""
    _, section = Path(SOURCE, 'docs', 'install.md').read_text().split(
        '## Checking the installation')
    for command, output in re.findall(r'^    \$ (.*)\n((?:    [^$].*\n)*)',
                                      section, re.M):
        equal(server.run(command).split(), output.split())


def edit_configuration(server: machines.Server) -> None:
    key, = re.findall(r'remove the `(\w+)` line', PAGE)
    file = server.path('/etc/corral/zoo.cfg')
    kept = [line for line in file.read_text().splitlines()
            if not line.startswith(key + '=')]
    file.write_text('\n'.join(kept + added_settings()) + '\n')


class Site:
    """The machines on which a reader follows the page."""

    def __init__(self, workstation: machines.Workstation,
                 servers: Sequence[machines.Server]) -> None:
        self.workstation = workstation
        self.servers = servers
        self.files = workstation.home / 'corral-certs'

    def on_workstation(self, step: Step, old: str = '', new: str = '') -> None:
        """Runs a command, in which the name `new` replaces `old`."""
        equal(step.prompt, '$')
        command = step.command.replace(old, new)
        if copy := re.fullmatch(r'scp (-r \S+) root@(\S+):', command):
            self.workstation.run('cp %s %s' % (
                copy[1], self.servers[HOSTS.index(copy[2])].home))
        elif variable := re.fullmatch(r'export (\w+)=(\S+)', command):
            self.workstation.env[variable[1]] = variable[2]
        elif step.output:  # The page shows a part of an error message.
            error = self.workstation.run('! ' + command)
            assert step.output[0].strip('. ') in error, error
        else:
            self.workstation.run(command)

    def on_server(self, server: machines.Server, step: Step) -> None:
        equal(step.prompt, '#')
        if step.command == 'systemctl restart corral':
            server.restart_service()
        else:
            server.run(step.command.replace(HOSTS[0], server.name)
                       .replace('echo 1', 'echo %d' % server.number))

    def corral(self, client: str, words: str, status: int = 0) -> str:
        return self.workstation.run(
            'corral --tls-dir corral-certs/clients/%s %s' % (client, words),
            status=status)

    def wait_until_available(self) -> None:
        """Ignores the first word of the summary, because a slow disk is enough
        to make an ensemble degraded."""
        status, = steps('Check the ensemble')
        summary = status.output[-1].removeprefix('Healthy').rstrip('.')

        def is_available(server: machines.Server) -> bool:
            text = ' '.join(server.run(status.command, status=None).split())
            return summary in text and not re.search('revo[ck]|certif', text)

        for server in self.servers:
            with contextlib.suppress(ServerFailed):
                wait_for(lambda: is_available(server), summary, 60)
                continue
            raise AssertionError(server.run(status.command, status=None))

    @contextlib.contextmanager
    def running(self) -> Iterator['Site']:
        """Sets up the ensemble and adds the applications."""
        try:
            for step in steps('Create the certificates'):
                self.on_workstation(step)
            install, *restart = steps('Configure the servers')
            for server in self.servers:
                check_installation(server)
                self.on_server(server, install)
                edit_configuration(server)
                for step in restart:
                    self.on_server(server, step)
            self.wait_until_available()
            for name in APPLICATIONS:
                for step in steps('Add an application'):
                    self.on_workstation(step, 'billing', name)
            yield self
        except BaseException:
            for server in self.servers:
                print('---- %s ----\n%s' % (server.name,
                                            server.read_log()[-3000:]))
            raise
        for server in self.servers:
            server.close()

    def check_privacy(self) -> None:
        """Checks that only the owner can access a znode with the default ACL,
        and the znode's history."""
        for owner, other in APPLICATIONS, APPLICATIONS[::-1]:
            path = '/%s/config' % owner
            self.corral(owner, 'set %s secret' % path)
            zxid, = re.findall(r'(?i)mzxid\W+(0x\w+)',
                               self.corral(owner, 'stat ' + path))
            past = 'get %s --at %s' % (path, zxid)
            self.corral(owner, 'set %s newer' % path)
            equal(self.corral(owner, past).strip(), 'secret')
            assert path in self.corral(owner, 'log -R /')
            assert path not in self.corral(other, 'log -R /')
            for words in (past, 'get ' + path, 'set %s x' % path,
                          'create %s/x' % path, 'delete ' + path,
                          'setacl %s open' % path, 'ls /' + owner,
                          'subtree-acl remove /' + owner, 'backup denied'):
                self.corral(other, words, DENIED)

    def serves_current_certificate(self, host: str, port: int) -> bool:
        context = ssl.create_default_context(cafile=self.files / 'ca/ca.crt')
        context.verify_flags |= ssl.VERIFY_X509_STRICT  # as in Python 3.13
        context.load_cert_chain(self.files / 'clients/admin/tls-combined.pem')
        with context.wrap_socket(socket.create_connection((host, port), 60),
                                 server_hostname=host) as connection:
            return connection.getpeercert(True) == ssl.PEM_cert_to_DER_cert(
                (self.files / 'servers' / host / 'tls.crt').read_text())

    def update(self, servers: Sequence[machines.Server]) -> None:
        copy, install = steps('Update the servers')
        for server in servers:
            self.on_workstation(copy, HOSTS[0], server.name)
            self.on_server(server, install)
        for server in servers:
            for port in 2181, 8080:
                wait_for(
                    lambda: self.serves_current_certificate(server.name, port),
                    'the new certificate on port %d' % port)

    def revoke(self, title: str, directory: str) -> None:
        """Follows a section, and checks that every server rejects a copy of
        the certificate directory that was made beforehand."""
        shutil.copytree(self.files / directory,
                        self.workstation.home / 'leaked', dirs_exist_ok=True)
        use_copy = 'corral -s %s --tls-dir leaked -t %s whoami'
        self.workstation.run(use_copy % (HOSTS[0], '30s'))
        revoke, issue, *checks = steps(title)
        self.on_workstation(revoke)
        self.on_workstation(issue)
        self.update(self.servers[::-1])
        for host in HOSTS:
            wait_for(lambda: 'revoked' in self.workstation.run(
                use_copy % (host, '1s'), status=None), 'the revocation', 60)
        self.wait_until_available()
        for step in checks:
            self.on_workstation(step)

    def restore(self, server: machines.Server, backup: str) -> None:
        """Verifies and restores a backup. The caller supplies the file name,
        because the day of the week can change during a test."""
        verify, restore = (
            re.sub('/var/backups/.*', backup, step.command)
            for step in steps('Schedule backups', 'Restore a backup'))
        server.run(verify)
        server.run(restore + ' --yes')
