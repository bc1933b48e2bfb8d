"""Creates certificates (with the openssl command) and SASL users for tests."""

import os
import subprocess
import tempfile
import time
from pathlib import Path
from typing import Iterable, Iterator, List, Sequence

from harness import named_tests

# The arguments of "openssl req -newkey" for two types of keys.
P256 = 'ec', '-pkeyopt', 'ec_paramgen_curve:P-256'
RSA2048 = 'rsa:2048',


def openssl(*args: str) -> None:
    subprocess.run(['openssl', *args], check=True, timeout=60,
                   stdout=subprocess.DEVNULL, stderr=subprocess.PIPE)


def validity(days: int) -> List[str]:
    """Returns the options of "openssl x509" for a certificate that expires in
    this many days. Versions that have -not_after reject a negative -days."""
    def date(offset: int) -> str:
        return time.strftime('%Y%m%d%H%M%SZ',
                             time.gmtime(time.time() + offset * 86400))

    if days < 0 and b'-not_after' in subprocess.check_output(
            ['openssl', 'x509', '-help'], stderr=subprocess.STDOUT,
            timeout=60):
        return ['-not_before', date(days - 1), '-not_after', date(days)]
    return ['-days', str(days)]


class Authority:
    """A certificate authority (CA) that writes each certificate, together with
    its key, to a PEM file in the caller's directory."""

    def __init__(self, directory: str, name: str = 'authority',
                 key_type: Sequence[str] = P256) -> None:
        self.directory = directory
        self.key_type = key_type
        self.file = self.path(name + '.crt')  # the certificate without the key
        self.key = self.path(name + '.key')
        openssl('req', '-x509', '-newkey', *key_type, '-nodes',
                '-keyout', self.key, '-out', self.file,
                '-subj', '/CN=' + name, '-days', '2',
                '-addext', 'keyUsage=critical,keyCertSign,cRLSign')

    def path(self, name: str) -> str:
        return os.path.join(self.directory, name)

    def issue(self, name: str, subject: str = '',
              san: str = 'DNS:localhost,IP:127.0.0.1', days: int = 2) -> str:
        """Issues a certificate, and returns the path of NAME.pem. The subject
        has the form "/O=acme/CN=bob" and defaults to "/CN=NAME". If days is
        negative, the certificate has already expired."""
        request, key, made, options = [
            self.path(name + end) for end in ('.csr', '.key', '.crt', '.ext')]
        openssl('req', '-newkey', *self.key_type, '-nodes', '-keyout', key,
                '-out', request, '-utf8', '-subj', subject or '/CN=' + name)
        Path(options).write_text('subjectAltName=%s\n' % san)
        openssl('x509', '-req', '-in', request, '-CA', self.file, '-CAkey',
                self.key, *validity(days), '-extfile', options, '-out', made)
        both = self.path(name + '.pem')
        with open(both + '.new', 'w') as out:
            for part in (key, made):
                out.write(Path(part).read_text())
        os.replace(both + '.new', both)
        return both


def between_servers(directory: str, hosts: Iterable[str]) -> str:
    """Returns the zoo.cfg lines that enable TLS and a shared secret between
    the servers at these addresses. Creates the directory for their files."""
    os.mkdir(directory)
    authority = Authority(directory)
    san = ','.join('IP:' + host for host in sorted(set(hosts)))
    secret = authority.path('secret')
    with open(os.open(secret, os.O_CREAT | os.O_WRONLY, 0o600), 'w') as out:
        out.write('what only these servers know\n')
    return ('sslQuorum=true\nssl.quorum.keyStore.location=%s\n'
            'ssl.quorum.trustStore.location=%s\nquorumSecretFile=%s\n' % (
                authority.issue('member', san=san), authority.file, secret))


@named_tests.shared
def jaas_file(password: str = 'secret') -> Iterator[str]:
    """Returns the path of a JAAS file in which a server has the user bob."""
    with tempfile.NamedTemporaryFile('w') as jaas:
        jaas.write('Server { org.apache.zookeeper.server.auth.'
                   'DigestLoginModule required user_bob="%s"; };' % password)
        jaas.flush()
        yield jaas.name
