#!/usr/bin/env python3
"""Tests that corrald --export names the protections that ZooKeeper ignores,
and that ZooKeeper requires TLS with the settings that the export prints."""

import re
import shutil
import tempfile
from pathlib import Path
from typing import List

from harness import apache_server, named_tests
from harness.checks import equal, wait_for
from harness.corral_server import CorralServer
from harness.ensemble import Ensemble, Member
from harness.processes import capture
from harness.programs import CORRAL, CORRALD
from harness.tls_dir import Certificates, certificates, tls_ensemble


def test_each_ignored_protection_is_named() -> None:
    with tempfile.TemporaryDirectory() as place, CorralServer() as server:
        server.stop()
        config = Path(server.directory, 'zoo.cfg')
        base = re.sub(r'(?m)^admin\..*\n', '', config.read_text())
        certs = Certificates(place + '/certs')
        secret = Path(place, 'secret')
        secret.write_text('a secret of the ensemble')
        secret.chmod(0o600)

        def ignored(lines: str) -> List[str]:
            config.write_text(base + lines)
            said = capture([CORRALD, '--export', tempfile.mkdtemp(dir=place),
                            str(config)], 0).stdout
            return re.findall(r'ZooKeeper ignores (.*?)(?:, and|\.\n)', said)

        local = 'admin.serverAddress=127.0.0.1\n'
        equal(ignored(local), [])
        equal(ignored(''), ["Corral's default for admin.serverAddress"])
        for line in ('quorumSecretFile=%s' % secret, 'linearizableReads=all',
                     'admin.commandsRequireAuth=true', 'archiveDir=' + place,
                     'zookeeper.enforceQuota=true'):
            equal(ignored(local + line + '\n'), [line.split('=')[0]])
        equal(ignored(certs.config), ['tlsDir', 'admin.requireCertificate'])
        certs.cert('revoke', 'alice')
        equal(ignored(certs.config + 'admin.enableServer=false\n'),
              ['tlsDir', certs.server + '/revoked.txt'])


class RolledBack(Ensemble):
    """ZooKeeper servers that follow the instructions of an export."""

    instructions = ''

    def config_text(self, member: Member) -> str:
        keys = ''.join(re.findall(r'(?m)^  (\S+=.*\n)', self.instructions))
        keys = re.sub(r'Port=\d+', 'Port=%d' % member.port, keys)
        return re.sub(r'(?m)^clientPort.*\n', '',
                      super().config_text(member)) + keys


def test_zookeeper_requires_tls_with_the_printed_settings() -> None:
    apache_server.require()
    certs = certificates()
    with tls_ensemble(servers=2).running() as e, \
            RolledBack(2, kind='apache', config=certs.config) as back:
        certs.corral(e.servers[0].hosts, 'admin', 'create', '/a', 'private',
                     'auth::cdrwa')
        for member in e.servers:
            equal(member.stop(), 0)
        out = Path(e.directory, 'back')
        back.instructions = capture(
            [CORRALD, '--export', str(out), e.servers[0].config_path],
            0).stdout
        assert '  sslQuorum=true\n' in back.instructions, back.instructions
        command = re.findall(r'\(umask.*', back.instructions)[0]
        capture(['sh', '-c', command], 0)
        for member in back.servers:
            shutil.copytree(out / str(member.id), member.data_dir)
            member.start()

        def get(*options: str) -> str:
            return capture([CORRAL, '-s', back.hosts, '--timeout', '2s',
                            *options, 'get', '/a'], merge=True).stdout.strip()

        wait_for(lambda: get('--tls-dir', certs.client('admin')) == 'private',
                 'ZooKeeper to serve with TLS', 90)
        said = get('--tls-dir', certs.client('alice'))
        assert 'permission' in said.lower(), said
        assert 'TLS' in get(), get()


if __name__ == '__main__':
    named_tests.main(globals())
