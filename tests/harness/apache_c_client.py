"""Builds programs with Apache's C client and its TLS support.

Debian compiles libzookeeper without OpenSSL, so this module downloads Debian's
source package and compiles the unmodified client. To work offline, set
APACHE_SOURCE to the directory of an unpacked ZooKeeper source release."""

import glob
import os
import shutil
import subprocess

from harness import apache_server, dropin, jvm
from harness.named_tests import Skip
from harness.processes import capture

KEYRING = '/usr/share/keyrings/debian-archive-keyring.gpg'
SOURCES_LIST = ('deb-src [signed-by=%s] http://deb.debian.org/debian bookworm '
                'main\n' % KEYRING)
FEATURES = ('ARPA_INET_H NETDB_H NETINET_IN_H OPENSSL_H POLL SYS_SOCKET_H '
            'SYS_TIME_H SYS_UTSNAME_H UNISTD_H').split()
FILES = ('addrvec.c hashtable/hashtable.c hashtable/hashtable_itr.c '
         'mt_adaptor.c recordio.c zk_hashtable.c zk_log.c zookeeper.c').split()
DEADLINE_S = 300


def download(directory: str) -> str:
    """Unpacks the source release in directory and returns its path. The
    machine's own package lists are not changed."""
    if shutil.which('apt-get') is None or not os.path.exists(KEYRING):
        raise Skip('set APACHE_SOURCE, because this system is not Debian')
    for name in ('lists/partial', 'parts', 'cache', 'source'):
        os.makedirs(os.path.join(directory, name))
    with open(os.path.join(directory, 'sources.list'), 'w') as out:
        out.write(SOURCES_LIST)
    options = ['-oDir::%s=%s/%s' % (key, directory, name) for key, name in (
        ('Etc::SourceList', 'sources.list'), ('Etc::SourceParts', 'parts'),
        ('State::Lists', 'lists'), ('Cache', 'cache'))]
    for words in (['update'], ['source', '--download-only', 'zookeeper']):
        done = capture(['apt-get', '-q', *options, *words], cwd=directory,
                       timeout=DEADLINE_S)
        if done.returncode != 0:
            raise Skip("cannot download ZooKeeper's source (set "
                       'APACHE_SOURCE): ' + done.stderr.strip())
    archive, = glob.glob(os.path.join(directory, 'zookeeper_*.orig.tar.gz'))
    source = os.path.join(directory, 'source')
    subprocess.run(['tar', '-xf', archive, '--strip-components=1', '-C',
                    source], check=True, timeout=DEADLINE_S)
    return source


def build(program: str, directory: str) -> str:
    """Compiles the C file program with the multithreaded client in directory
    and returns the path of the executable."""
    if not apache_server.available():
        raise Skip("Apache ZooKeeper's jute compiler is not installed")
    source = os.path.abspath(os.environ.get('APACHE_SOURCE') or
                             download(directory))
    client = os.path.join(source, 'zookeeper-client', 'zookeeper-client-c')
    subprocess.run(
        [*jvm.command(), '-cp', apache_server.class_path(),
         'org.apache.jute.compiler.generated.Rcc', '-l', 'c',
         source + '/zookeeper-jute/src/main/resources/zookeeper.jute'],
        cwd=directory, check=True, stdout=subprocess.DEVNULL,
        timeout=DEADLINE_S)
    with open(os.path.join(directory, 'config.h'), 'w') as out:
        out.write('#define PACKAGE_STRING "zookeeper C client"\n')
        # The client logs the result of this function, which OpenSSL 3 removed.
        out.write('#define FIPS_mode() 0\n')
    subprocess.run(
        [dropin.compiler(), '-w', '-DTHREADED', '-D_GNU_SOURCE',
         *('-DHAVE_' + name for name in FEATURES), '-I.',
         '-I' + client + '/include', program, 'zookeeper.jute.c',
         *(os.path.join(client, 'src', name) for name in FILES),
         '-o', 'program', '-lssl', '-lcrypto', '-lpthread', '-lm'],
        cwd=directory, check=True, timeout=DEADLINE_S)
    return os.path.join(directory, 'program')
