"""Follows docs/operate/secure-ensemble.md on a workstation and three servers
(see machines.py), and opens the console in Chromium.

The commands run as they are written, with two exceptions: the machines have no
systemd and no SSH server, so the test performs the work of systemctl and scp.
NSS's tools replace the browser's import dialogs."""

import contextlib
import json
import os
import re
import shutil
import socket
import ssl
import subprocess
import textwrap
from pathlib import Path
from typing import Dict, Iterator, List, NamedTuple

from kazoo.client import KazooClient
from kazoo.exceptions import NoAuthError
from selenium.webdriver.common.by import By

import machines
from harness import SOURCE, named_tests
from harness.browser import Browser
from harness.checks import ServerFailed, equal, wait_for
from harness.java_clients import JavaClient
from harness.processes import end_hard, next_line

PAGE = Path(SOURCE, 'docs', 'operate', 'secure-ensemble.md').read_text()
SECTIONS: Dict[str, str] = dict(
    re.findall(r'^## (.*)\n((?:(?!## ).*\n)*)', PAGE, re.M))
PROCEDURE = ['Create the certificates', 'Configure the servers',
             'Check the ensemble', 'Open the console']
HOSTS = re.findall(r'^ +server\.\d=([^:]+):', PAGE, re.M)
ADMIN = 'corral -s %s --tls-dir corral-certs/clients/admin ' % HOSTS[0]

workstation: machines.Workstation = named_tests.UNSET
servers: List[machines.Server] = []


class Step(NamedTuple):
    prompt: str
    command: str
    output: List[str]


def steps(*titles: str) -> List[Step]:
    return [Step(prompt, command, textwrap.dedent(output).splitlines())
            for title in titles for prompt, command, output in re.findall(
                r'^ {4,}([$#]) (.*)\n((?: {4,}[^$# ].*\n)*)', SECTIONS[title],
                re.M)]


def added_settings() -> List[str]:
    return re.findall(r'^ {4,}([\w.]+=.*)', SECTIONS['Configure the servers'],
                      re.M)


def type_on_workstation(step: Step) -> None:
    equal(step.prompt, '$')
    if copy := re.fullmatch(r'scp (-r \S+) root@(\S+):', step.command):
        workstation.run('cp %s %s' % (copy[1],
                                      servers[HOSTS.index(copy[2])].home))
    elif variable := re.fullmatch(r'export (\w+)=(\S+)', step.command):
        workstation.env[variable[1]] = variable[2]
    else:
        workstation.run(step.command)


def type_on_server(server: machines.Server, step: Step) -> None:
    equal(step.prompt, '#')
    if step.command == 'systemctl restart corral':
        server.restart_service()
    else:
        server.run(step.command.replace(HOSTS[0], server.name)
                   .replace('echo 1', 'echo %d' % server.number))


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


def wait_until_available() -> None:
    """Ignores the first word of the summary, because a slow disk is enough to
    make an ensemble degraded."""
    status, = steps('Check the ensemble')
    summary = status.output[-1].removeprefix('Healthy').rstrip('.')
    for server in servers:
        with contextlib.suppress(ServerFailed):
            wait_for(lambda: summary in ' '.join(
                server.run(status.command, status=None).split()), summary, 30)
            continue
        raise AssertionError(server.run(status.command, status=None))


def script_fixture() -> Iterator[None]:
    global workstation
    if not shutil.which('certutil'):
        raise named_tests.Skip('libnss3-tools is not installed')
    machines.isolate()
    workstation = machines.Workstation(HOSTS)
    os.environ['HOME'] = str(workstation.home)  # Chromium's certificate store
    try:
        servers.extend(machines.Server(HOSTS, number) for number in (1, 2, 3))
        for step in steps('Create the certificates'):
            type_on_workstation(step)
        install, *restart = steps('Configure the servers')
        for server in servers:
            check_installation(server)
            type_on_server(server, install)
            edit_configuration(server)
            for step in restart:
                type_on_server(server, step)
        wait_until_available()
        for step in steps('Add an application'):
            type_on_workstation(step)
        yield
    except BaseException:
        for server in servers:
            print('---- %s ----\n%s' % (server.name,
                                        server.log.read_text()[-3000:]))
        raise
    for server in servers:
        server.close()


def test_procedure_needs_eight_commands_and_one_security_setting() -> None:
    commands = {re.sub('|'.join(HOSTS), 'HOST', step.command)
                for step in steps(*PROCEDURE)
                if not step.command.startswith('scp ')}
    commands.add('edit zoo.cfg')
    assert len(commands) <= 8, commands
    assert not any(re.search(r'[;|&]', command) for command in commands)
    equal([line for line in added_settings()
           if not line.startswith('server.')],
          ['tlsDir=/etc/corral/tls'])


@named_tests.shared
def browser() -> Iterator[Browser]:
    """Imports the two files that the page names, and starts Chromium."""
    authority, personal = re.findall(r'Import `(\S+)`', PAGE)
    workstation.run('''mkdir -p .pki/nssdb
        certutil -d sql:.pki/nssdb -N --empty-password
        certutil -d sql:.pki/nssdb -A -n corral -t C,, -i $0
        pk12util -d sql:.pki/nssdb -i $1 -w $1.password''',
                    authority, personal)
    # The policy answers the dialog in which a user selects the certificate.
    policy = Path('/etc/chromium/policies/managed/corral.json')
    policy.parent.mkdir(parents=True, exist_ok=True)
    policy.write_text(json.dumps({'AutoSelectCertificateForUrls': [json.dumps(
        {'pattern': 'https://%s:8080' % HOSTS[0], 'filter': {}})]}))
    with contextlib.closing(Browser('about:blank')) as page:
        assert not page.driver.capabilities['acceptInsecureCerts']
        yield page


def check_console(url: str) -> None:
    page = browser()
    page.driver.get(url)
    page.see('^CN=admin$', '#login')
    page.click('.tree .row', 'billing')
    page.open_node('/billing/config')
    page.go('ensemble')
    page.see('tolerate 1 server failure', '.summary')
    page.until(lambda: sorted(re.findall(
        r'\b(?:leader|follower|down)\b', page.text(page.find('.servers')))) ==
        ['follower', 'follower', 'leader'], 'three running servers')
    for host in HOSTS:
        page.see(host, '.servers')
    equal(page.driver.find_elements(By.CSS_SELECTOR, '.servers .error'), [])
    page.driver.get('about:blank')
    equal(page.complaints(), [])


def test_console_opens_with_the_imported_certificate() -> None:
    url, = re.findall(r'open `(https:\S+)`', PAGE)
    check_console(url)


def test_console_opens_through_corral_web() -> None:
    step, = steps('Open the console')
    web = workstation.start(step.command, stdout=subprocess.PIPE)
    try:
        equal([next_line(web, 'corral web').strip()], step.output)
        check_console(step.output[0])
    finally:
        end_hard(web)


def test_only_the_administrator_has_administrative_access() -> None:
    billing = ADMIN.replace('admin', 'billing')
    workstation.run(ADMIN + 'sessions')
    workstation.run(billing + 'sessions', status=6)
    workstation.run(billing + 'create /other', status=6)
    for host in HOSTS:
        assert '--tls-dir' in workstation.run(
            'corral -s %s -t 300ms ls /' % host, status=7)


@contextlib.contextmanager
def kazoo_client() -> Iterator[KazooClient]:
    call, = re.findall(r'KazooClient\([^)]*\)', PAGE)
    with contextlib.chdir(workstation.home / 'corral-certs' / 'clients'):
        client = eval(call)
        client.start(60)
        try:
            yield client
        finally:
            client.stop()
            client.close()


def test_kazoo_connects_with_the_documented_arguments() -> None:
    with kazoo_client() as client:
        client.create('/billing/kazoo')
        with contextlib.suppress(NoAuthError):
            client.create('/kazoo')
        assert not client.exists('/kazoo')


def test_java_connects_with_the_documented_properties() -> None:
    options = re.findall(r'^    (-D.*)', PAGE, re.M)
    with contextlib.chdir(workstation.home / 'corral-certs' / 'clients'), \
            contextlib.closing(JavaClient(
                ','.join(HOSTS), '-XX:TieredStopAtLevel=1', *options)) as java:
        equal(java.ask('create /billing/java x PERSISTENT'), '/billing/java')
        equal(java.ask('create /java x PERSISTENT'), 'NOAUTH')


def serves_current_certificate(host: str, port: int) -> bool:
    files = workstation.home / 'corral-certs'
    context = ssl.create_default_context(cafile=files / 'ca' / 'ca.crt')
    context.verify_flags |= ssl.VERIFY_X509_STRICT  # as in Python 3.13
    context.load_cert_chain(files / 'clients' / 'admin' / 'tls-combined.pem')
    with context.wrap_socket(socket.create_connection((host, port), 60),
                             server_hostname=host) as connection:
        return connection.getpeercert(True) == ssl.PEM_cert_to_DER_cert(
            (files / 'servers' / host / 'tls.crt').read_text())


def distribute_renewed_files(server: machines.Server) -> None:
    assert not serves_current_certificate(server.name, 2181)
    copy, = [step for step in steps('Create the certificates')
             if step.command.endswith('@%s:' % server.name)]
    type_on_workstation(copy)
    type_on_server(server, steps('Configure the servers')[0])
    for port in 2181, 8080:
        wait_for(lambda: serves_current_certificate(server.name, port),
                 'the renewed certificate on port %d' % port)


def test_renewal_keeps_connections_open() -> None:
    with kazoo_client() as client:
        changes: List[str] = []
        client.add_listener(changes.append)
        for step in steps('Renew the certificates'):
            type_on_workstation(step)
        for server in servers:
            distribute_renewed_files(server)
        client.create('/billing/renewed')
        equal(changes, [])


def test_server_with_a_renewed_ca_rejoins_servers_with_the_old_ca() -> None:
    command, = re.findall(r'`(corral cert renew --ca)`', PAGE)
    workstation.run(command)
    distribute_renewed_files(servers[0])
    servers[0].restart_service()
    wait_until_available()


if __name__ == '__main__':
    named_tests.main(globals())
