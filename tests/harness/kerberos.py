"""A Kerberos realm on the loopback interface for one test. The realm has its
own KDC with a new database, keytabs, and the environment variables through
which programs find it."""

import os
import shutil
import signal
import subprocess
import tempfile
from pathlib import Path
from types import TracebackType
from typing import Dict, Optional, Type

from harness.checks import ServerFailed, wait_for
from harness.server_process import free_port, listens

REALM = 'TEST.LOCAL'
TOOLS = ('kdb5_util', 'kadmin.local', 'krb5kdc', 'kinit')
PATH = os.environ.get('PATH', '') + ':/usr/sbin:/sbin'

# DNS lookups are disabled, so that "localhost" is not canonicalized.
KRB5_CONF = '''[libdefaults]
 default_realm = %(realm)s
 dns_lookup_kdc = false
 dns_lookup_realm = false
 dns_canonicalize_hostname = false
 rdns = false
[realms]
 %(realm)s = {
  kdc = 127.0.0.1:%(port)d
 }
'''
KDC_CONF = '''[kdcdefaults]
 kdc_listen = 127.0.0.1:%(port)d
 kdc_tcp_listen = 127.0.0.1:%(port)d
[realms]
 %(realm)s = {
  database_name = %(dir)s/principal
  key_stash_file = %(dir)s/stash
  acl_file = %(dir)s/acl
  supported_enctypes = aes256-cts:normal
 }
'''
# The library leaks 16 bytes once per process.
LEAKS = 'leak:libgssapi_krb5\n'


def available() -> bool:
    return all(shutil.which(tool, path=PATH) for tool in TOOLS)


class Realm:
    def __init__(self) -> None:
        self.dir = tempfile.mkdtemp(prefix='kerberos-')
        self.port = free_port()
        self.kdc: Optional['subprocess.Popen[bytes]'] = None
        self.conf = os.path.join(self.dir, 'krb5.conf')
        self.env: Dict[str, str] = {
            'PATH': PATH, 'KRB5_CONFIG': self.conf,
            'KRB5_KDC_PROFILE': os.path.join(self.dir, 'kdc.conf'),
            'KRB5CCNAME': 'FILE:' + os.path.join(self.dir, 'tickets'),
            'LSAN_OPTIONS': 'print_suppressions=0:suppressions=' +
            os.path.join(self.dir, 'leaks')}
        fields = {'realm': REALM, 'port': self.port, 'dir': self.dir}
        for path, text in ((self.conf, KRB5_CONF),
                           (self.env['KRB5_KDC_PROFILE'], KDC_CONF),
                           (os.path.join(self.dir, 'leaks'), LEAKS)):
            Path(path).write_text(text % fields, encoding='ascii')

    def run(self, *command: str) -> None:
        subprocess.run(command, env=dict(os.environ, **self.env), check=True,
                       stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
                       stderr=subprocess.STDOUT, timeout=60)

    def start(self) -> None:
        self.run('kdb5_util', 'create', '-s', '-r', REALM, '-P', 'master')
        log = open(os.path.join(self.dir, 'log'), 'wb')
        self.kdc = subprocess.Popen(
            ['krb5kdc', '-n', '-r', REALM], env=dict(os.environ, **self.env),
            stdin=subprocess.DEVNULL, stdout=log, stderr=log)
        log.close()
        try:
            wait_for(lambda: listens(('127.0.0.1', self.port)), 'the KDC', 30)
        except ServerFailed:
            raise RuntimeError('no KDC: ' +
                               Path(log.name).read_text(errors='replace'))

    def keytab(self, *principals: str) -> str:
        """Creates principals, and returns the path of a keytab for them."""
        path = os.path.join(self.dir, principals[0].replace('/', '-') +
                            '.keytab')
        for principal in principals:
            self.run('kadmin.local', '-r', REALM, 'addprinc', '-randkey',
                     principal)
            self.run('kadmin.local', '-r', REALM, 'ktadd', '-k', path,
                     principal)
        return path

    def log_in(self, principal: str, keytab: str) -> None:
        """Stores a ticket for the principal in the cache that env
        specifies."""
        self.run('kinit', '-k', '-t', keytab, principal)

    def __enter__(self) -> 'Realm':
        try:
            self.start()
        except BaseException:
            self.close()
            raise
        return self

    def __exit__(self, kind: Optional[Type[BaseException]],
                 value: Optional[BaseException],
                 trace: Optional[TracebackType]) -> None:
        self.close()

    def close(self) -> None:
        if self.kdc is not None:
            self.kdc.send_signal(signal.SIGKILL)
            self.kdc.wait()
        shutil.rmtree(self.dir, ignore_errors=True)
