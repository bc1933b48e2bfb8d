#!/usr/bin/env python3
"""Tests the HTTP port of a server whose clients use TLS, and the warning about
required authentication that admits every client."""

import json
import pathlib
import re
import ssl
import tempfile
from typing import Any, List

from harness import named_tests
from harness.certificates import Authority
from harness.checks import equal, wait_for
from harness.corral_server import ADMIN, CorralServer
from harness.ensemble import Ensemble
from harness.processes import capture
from harness.programs import CORRAL, CORRALD
from harness.server_process import free_port, listens
from harness.tls_dir import (NAME, Certificates, certificates, request,
                             tls_ensemble)


def console_url(server: Any) -> str:
    return str(wait_for(lambda: re.findall(
        r'web page at (\S+)', '\n'.join(server.stdout_lines)), 'the URL')[0])


def test_tls_dir_requires_a_certificate_except_for_health_checks() -> None:
    certs = certificates()
    alice, admin = [certs.context(certs.client(name))
                    for name in ('alice', 'admin')]
    metrics = free_port()
    with CorralServer(certs.config + ADMIN +
                      'metricsProvider.httpPort=%d\n' % metrics) as server:
        port = server.http_port()
        assert listens(('127.0.0.2', port))
        assert re.fullmatch(r'https://(127\.0\.0\.1|%s):%d/' % (NAME, port),
                            console_url(server)), console_url(server)
        for context, hint in ((None, 'https://'),
                              (certs.context(None), 'client certificate')):
            for path in ('/livez', '/readyz'):
                equal(request(port, path, context), (200, 'ok'))
            equal(request(port, '/livez', context, 'POST', body='x')[0], 403)
            for path in ('/', '/v1', '/v1/children/', '/metrics', '/version',
                         '/commands', '/commands/ruok', '/no/such/page'):
                status, text = request(port, path, context)
                assert status == 403 and hint in text, (path, status, text)
        for path in ('/', '/v1/children/', '/metrics'):
            equal(request(port, path, alice)[0], 200, path)
        equal(request(metrics, '/metrics')[0], 200)
        for headers in ({}, {'Authorization': 'ip'}):
            for context, status in ((alice, 403), (admin, 200)):
                equal(request(port, '/commands/connections', context,
                              headers=headers)[0], status)
        for user, text in (('alice', 'Not authorized'),
                           ('admin', 'no migration is configured')):
            said = capture([CORRAL, 'migrate', 'status', '127.0.0.1:%d' % port,
                            '--tls-dir', certs.client(user)], merge=True)
            assert text in said.stdout, said
        for host, status in ((NAME, 200), ('other.example', 421),
                             ('.example', 421)):
            equal(request(port, '/v1', alice, headers={'Host': host})[0],
                  status, host)


def test_subtree_acl_with_a_misspelled_subject_is_rejected() -> None:
    certs = certificates()
    superuser = 'X509AuthenticationProvider.superUser=CN=admin\n'
    with CorralServer(certs.config + ADMIN + superuser) as server:
        for subject, wanted in ('a', 400), ('cn=a', 400), ('CN=a', 204):
            status, text = request(
                server.http_port(), '/v1/fences/a',
                certs.context(certs.client('admin')), 'PUT',
                body='[{"scheme": "x509", "id": "%s", "perms": "r"}]'
                % subject)
            equal(status, wanted, text)
            assert status == 204 or 'x509:CN=NAME' in text, text


def test_an_import_has_the_certificate_of_the_caller() -> None:
    certs = certificates()
    line = ('{"path":"/own%s","data":"","acl":[{"scheme":"x509",'
            '"id":"CN=alice","perms":"cdrwa"}]}')
    with CorralServer(certs.config + ADMIN) as server:
        port = server.http_port()
        for user, rest, outcome in (('admin', '', '"done":true'),
                                    ('alice', '2', '"NO_AUTH"'),
                                    ('alice', '/a', '"done":true')):
            context = certs.context(certs.client(user))
            # With the token, a stream that fails still ends normally.
            token = json.loads(request(port, '/v1', context)[1])['token']
            _, text = request(port, '/v1/import', context, 'POST',
                              body=line % rest,
                              headers={'Corral-Token': token})
            assert outcome in text, (user, text)


def host_statuses(port: int, *hosts: str) -> List[int]:
    return [request(port, '/v1', headers={'Host': '%s:%d' % (host, port)})[0]
            for host in hosts]


def test_plain_http_accepts_the_names_in_the_certificates() -> None:
    """A wildcard name does not count, because others may control its hosts."""
    with tempfile.TemporaryDirectory() as place:
        certs = Certificates(place + '/certs')
        certs.cert('server', 'peer.example', '*.wild.example')
        config = ADMIN + 'clientPort=0\nsecureClientPort=%d\n' % free_port()
        for prefix, name in ('ssl', '127.0.0.1'), ('ssl.quorum',
                                                   'peer.example'):
            directory = pathlib.Path(certs.directory, 'servers', name)
            store = directory / 'store.pem'
            store.write_text((directory / 'tls.key').read_text() +
                             (directory / 'tls.crt').read_text())
            config += ('{0}.keyStore.location={1}\n'
                       '{0}.trustStore.location={2}\n'.format(
                           prefix, store, directory / 'ca.crt'))
        with CorralServer(config + 'sslQuorum=true\n') as server:
            port = server.http_port()
            equal(host_statuses(port, NAME, 'PEER.example'), [200] * 2)
            equal(host_statuses(port, 'a.wild.example', '*.wild.example',
                                'a.' + NAME, NAME + '.evil.example', '.'),
                  [421] * 5)


def test_another_site_cannot_use_the_certificate_of_a_browser() -> None:
    certs = certificates()
    admin = certs.context(certs.client('admin'))
    with CorralServer(certs.config + ADMIN) as server:
        port = server.http_port()
        for headers in ({'Origin': 'https://other.example'},
                        {'Sec-Fetch-Site': 'cross-site'}):
            for method, path in (('PUT', '/v1/nodes/a'),
                                 ('GET', '/commands/stat_reset'),
                                 ('POST', '/commands/stat_reset')):
                status, text = request(port, path, admin, method,
                                       headers=headers)
                assert status == 403 and 'ross-site' in text, (path, text)
        equal(request(port, '/commands/stat_reset', admin)[0], 200)


def test_the_console_sees_all_servers_and_probes_see_no_details() -> None:
    certs = certificates()
    alice = certs.context(certs.client('alice'))
    with tls_ensemble() as e:
        first = e.servers[0]
        port = first.enable_http()
        first.start().http_port()
        status, text = request(port, '/readyz?verbose')
        assert status == 503 and 'quorum failed: reason withheld' in text, text
        assert 'withheld' not in request(port, '/readyz', alice)[1]
        for member in e.servers[1:]:
            member.start()
        e.wait_serving()
        report = json.loads(request(port, '/v1/ensemble', alice)[1])
        equal([server['problem'] for server in report['servers']], [None] * 3)
        equal((report['whole'], report['voters_up']), (True, 3))


def test_explicit_keys_take_precedence_over_tls_dir() -> None:
    for setting in ('admin.requireCertificate', 'admin.portUnification'):
        with CorralServer(certificates().config + ADMIN +
                          setting + '=false\n') as server:
            port = server.http_port()
            equal(request(port, '/metrics')[0], 200)
            equal(request(port, '/v1/children/')[0], 403)
            assert not listens(('127.0.0.2', port))


def test_the_printed_console_works_with_the_ssl_keys() -> None:
    with tempfile.TemporaryDirectory() as place:
        ca = Authority(place)
        with CorralServer(
                ADMIN + 'clientPort=0\nsecureClientPort=%d\n'
                'ssl.keyStore.location=%s\nssl.trustStore.location=%s\n' % (
                    free_port(), ca.issue('server', san='DNS:localhost'),
                    ca.file), start=False) as server:
            # Without this address, clientPort=0 disables the plaintext port.
            server.host = None  # type: ignore
            server.start()
            url = console_url(server)
            equal(url, 'https://localhost:%d/' % server.http_port())
            assert 'zookeeper' in capture(
                ['curl', '-fsS', '--noproxy', '*', '--cacert', ca.file,
                 '--cert', ca.issue('alice'), url + 'v1/children/'], 0).stdout
            equal(request(server.http_port(), '/metrics')[0], 200)


def test_an_aborted_http_1_0_stream_fails_over_tls() -> None:
    """A close_notify alert would complete the response."""
    certs = certificates()
    with CorralServer(certs.config + ADMIN) as server:
        capture([CORRAL, '-s', server.hosts, '--tls-dir',
                 certs.client('admin'), 'create', '-p', '/app/private', '',
                 'x509:CN=bob:cdrwa'], 0)
        capture(['curl', '-fsk0', '--noproxy', '*', '--cert',
                 certs.client('alice') + '/tls-combined.pem',
                 'https://127.0.0.1:%d/v1/export/app' % server.http_port()],
                56)


def test_https_needs_no_trust_store_if_clients_are_not_verified() -> None:
    with tempfile.TemporaryDirectory() as place:
        ca = Authority(place)
        with CorralServer(
                ADMIN + 'client.portUnification=true\nssl.clientAuth=none\n'
                'ssl.keyStore.location=%s\n' % ca.issue('server')) as server:
            for context in (None, ssl.create_default_context(cafile=ca.file)):
                equal(request(server.http_port(), '/readyz', context),
                      (200, 'ok'))


def test_commands_do_not_bypass_the_verification_of_client_hosts() -> None:
    certs = certificates()
    with CorralServer(certs.config + ADMIN +
                      'ssl.clientHostnameVerification=true\n') as server:
        equal(request(server.http_port(), '/commands/connections',
                      certs.context(certs.client('admin')),
                      headers={'Authorization': 'x509'})[0], 401)


def test_a_required_scheme_that_admits_everyone_causes_a_warning() -> None:
    for schemes, warnings in (('x509', 0), ('x509,digest', 1), ('ip', 1)):
        with Ensemble(servers=1, config='enforce.auth.enabled=true\n'
                      'enforce.auth.schemes=' + schemes).running() as e:
            member = e.servers[0]
            checked = capture([CORRALD, '--check-config', member.config_path],
                              0).stderr
            member.wait_log('event=serving')
            for text in (checked, member.log_text()):
                equal(text.count('admits every client'), warnings, schemes)


if __name__ == '__main__':
    named_tests.main(globals())
