"""Follows docs/operate/secure-ensemble.md on a workstation and three servers
(see machines.py), and opens the console in Chromium.

The commands run as they are written, except that the test performs the work of
systemctl, cron and scp. NSS's tools replace the browser's import dialogs.
tests/real/test_systemd_secure.py uses a real systemd and cron, and also runs
the Go example, which needs a download."""

import contextlib
import json
import os
import re
import shutil
import subprocess
from pathlib import Path
from typing import Any, Dict, Iterator, List

from kazoo.client import KazooClient
from selenium.webdriver.common.by import By

import machines
from harness import named_tests
from harness.browser import Browser
from harness.checks import equal, wait_for
from harness.java_clients import JavaClient
from harness.processes import end_hard, next_line
from secure_ensemble_clients import JAVA_PROPERTIES, Example
from secure_ensemble_page import (APPLICATIONS, DENIED, HOSTS, PAGE, Site,
                                  added_settings, code_block, steps)

PROCEDURE = ['Create the certificates', 'Configure the servers',
             'Check the ensemble', 'Open the console']

workstation: machines.Workstation = named_tests.UNSET
site: Site = named_tests.UNSET


def script_fixture() -> Iterator[None]:
    global workstation, site
    if not shutil.which('certutil'):
        raise named_tests.Skip('libnss3-tools is not installed')
    machines.isolate()
    workstation = machines.Workstation(HOSTS)
    os.environ['HOME'] = str(workstation.home)  # Chromium's certificate store
    servers = [machines.Server(HOSTS, number) for number in (1, 2, 3)]
    with Site(workstation, servers).running() as site:
        yield


def test_procedure_needs_eight_commands_and_two_security_settings() -> None:
    commands = {re.sub(r'\w+\.example( [\d.]+)?', 'HOST', step.command)
                for step in steps(*PROCEDURE)
                if not step.command.startswith('scp ')}
    commands.add('edit zoo.cfg')
    assert len(commands) <= 8, commands
    assert not any(re.search(r'[;|&]', command) for command in commands)
    equal([line for line in added_settings()
           if not line.startswith('server.')],
          ['tlsDir=/etc/corral/tls',
           'X509AuthenticationProvider.superUser=CN=admin'])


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
    page.see('^super, CN=admin$', '#login')
    page.click('.tree .row', 'billing')
    page.open_node('/billing/config')
    page.go('ensemble')
    page.see('tolerate 1 failure', '.summary')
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
    site.corral('admin', 'sessions')
    site.corral('billing', 'sessions', DENIED)
    site.corral('billing', 'create /other', DENIED)
    for host in HOSTS:
        assert '--tls-dir' in workstation.run(
            'corral -s %s -t 300ms ls /' % host, status=7)


def test_three_commands_give_an_application_a_private_subtree() -> None:
    equal(len([step for step in steps('Add an application')
               if step.command.startswith('corral ') and
               'clients/billing' not in step.command]), 3)
    site.check_privacy()


@contextlib.contextmanager
def kazoo_client() -> Iterator[KazooClient]:
    names: Dict[str, Any] = {'KazooClient': KazooClient}
    with contextlib.chdir(site.files / 'clients'):
        exec(code_block('python'), names)
        try:
            yield names['client']
        finally:
            names['client'].stop()
            names['client'].close()


def test_examples_write_to_the_subtree() -> None:
    for language in 'c', 'python', 'java':
        with contextlib.closing(Example(site, language, 'billing')) as example:
            equal(example.create('/in-' + language), 'ok')
            site.corral('billing', 'get /billing/in-' + language)
            site.corral('shop', 'get /billing/in-' + language, DENIED)
            equal(example.finish(60), 0)


def test_java_connects_with_the_documented_properties() -> None:
    hosts, = re.findall(r'connection string:\n\n +(\S+)', PAGE)
    with contextlib.chdir(site.files / 'clients'), \
            contextlib.closing(JavaClient(hosts, *JAVA_PROPERTIES)) as java:
        equal(java.ask('create /java x PERSISTENT'), '/java')
    equal(site.corral('billing', 'get /billing/java'), 'x')


def test_certificates_are_valid_for_the_addresses_of_the_servers() -> None:
    for server in site.servers:
        site.corral('billing', '-s %s ls /' % machines.address(server.number))


def test_administrator_manages_quotas_and_backups_remotely() -> None:
    site.corral('admin', 'quota set /shop -N 2')
    site.corral('admin', 'backup saved')
    site.corral('admin', 'quota delete /shop')
    site.corral('shop', 'create /shop/third')
    site.corral('admin', 'restore --yes saved')
    site.wait_until_available()
    site.corral('shop', 'quota delete /shop', DENIED)
    assert 'quota' in site.corral('shop', 'create /shop/third', 9)
    site.corral('admin', 'quota delete /shop')


def test_scheduled_backup_can_be_restored() -> None:
    server = site.servers[0]
    site.corral('shop', 'set /shop/config saved')
    server.run(code_block('crontab').split(maxsplit=5)[5].replace(r'\%', '%'))
    site.corral('shop', 'set /shop/config damaged')
    site.restore(server, server.run('ls /var/backups/corral.?').strip())
    site.wait_until_available()
    equal(site.corral('shop', 'get /shop/config'), 'saved')
    site.check_privacy()


def test_renewal_keeps_connections_open() -> None:
    with kazoo_client() as client:
        changes: List[str] = []
        client.add_listener(changes.append)
        for step in steps('Renew the certificates'):
            site.on_workstation(step)
        for host in HOSTS:
            assert not site.serves_current_certificate(host, 2181)
        site.update(site.servers)
        client.create('/renewed')
        equal(changes, [])


def test_server_with_a_renewed_ca_rejoins_servers_with_the_old_ca() -> None:
    command, = re.findall(r'`(corral cert renew --ca)`', PAGE)
    workstation.run(command)
    assert not site.serves_current_certificate(HOSTS[0], 2181)
    site.update(site.servers[:1])
    site.servers[0].restart_service()
    site.wait_until_available()


def test_leaked_application_key_is_replaced() -> None:
    with kazoo_client() as client:
        changes: List[str] = []
        client.add_listener(changes.append)
        site.revoke("An application's key", 'clients/billing')
        wait_for(lambda: changes, 'the connection to be closed')
    site.corral('billing', 'set /billing/config x')


def test_leaked_administrator_key_is_replaced() -> None:
    site.revoke("The administrator's key", 'clients/admin')


def test_leaked_server_key_is_replaced() -> None:
    site.revoke("A server's key", 'servers/' + HOSTS[2])
    site.corral('billing', '-s %s set /billing/config x' % machines.address(3))


def test_leaked_ca_is_replaced() -> None:
    workstation.run('mv corral-certs old')
    for step in steps('Create the certificates'):
        site.on_workstation(step)
    for name in APPLICATIONS:
        workstation.run('corral cert client ' + name)
    for server in site.servers:
        site.on_server(server, steps('Update the servers')[1])
    for server in site.servers:
        server.restart_service()
    site.wait_until_available()
    site.corral('billing', 'set /billing/config x')
    workstation.run('corral --tls-dir old/clients/admin -t 1s '
                    '--tls-ca corral-certs/ca/ca.crt ls /', status=7)


if __name__ == '__main__':
    named_tests.main(globals())
