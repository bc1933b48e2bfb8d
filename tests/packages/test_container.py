#!/usr/bin/python3
"""The container's image in the place of ZooKeeper's: compose files that were
written for the official image, for Bitnami's and for Confluent's, with an
engine's work done by util-linux.

Run as root, with the programs built: CORRALD=.../corrald
tests/packages/test_container.py [TEST...]"""

import contextlib
import os
import re
import shutil
import subprocess
import sys
import tempfile
from typing import Any, Iterator, List

import container  # first: it knows where the modules below are
import apache_server
import certificates
import named_tests
import netns
from container import Container, Image
from corral_server import binary, wait_for
from kazoo.client import KazooClient

HERE = os.path.dirname(os.path.abspath(__file__))
SOURCE = os.path.join(HERE, '..', '..')
MOUNTS = 'CORRAL_MOUNTS'


def made_image() -> Image:
    archive = os.path.join(PLACE, 'image.tar')
    subprocess.run(
        [os.path.join(SOURCE, 'container', 'image.py'), '--build',
         os.path.dirname(binary()), '--out', archive], check=True)
    return Image(archive, PLACE)


@contextlib.contextmanager
def compose(name: str) -> Iterator[Any]:
    place = os.path.join(PLACE, name)
    os.mkdir(place)
    with open(os.path.join(HERE, 'compose', name + '.yml')) as file, \
            container.compose(IMAGE, file, place, NETWORK) as containers:
        try:
            yield containers
        finally:
            shutil.rmtree(place, ignore_errors=True)


@contextlib.contextmanager
def client(*containers: Container, port: int = 2181) -> \
        Iterator[KazooClient]:
    kazoo = KazooClient(','.join('%s:%d' % (c.address, port)
                                 for c in containers))
    kazoo.start(30)
    yield kazoo
    kazoo.stop()
    kazoo.close()


def three(name: str, port: int = 2181) -> None:
    """They form an ensemble, which survives a crash of each and the loss of
    all containers, but not of their volumes."""
    with compose(name) as services:
        servers: List[Container] = list(services.values())
        for server in servers:
            server.start()
        for server in servers:
            server.wait_healthy()
        with client(*servers, port=port) as kazoo:
            kazoo.create('/a', b'1')
            session = kazoo.client_id
            for server in servers:
                server.end(9)
                kazoo.retry(kazoo.set, '/a', server.name.encode())
                server.start().wait_healthy()
            assert kazoo.client_id == session
        for server in servers:
            assert server.end() == 0, server.said()
            shutil.rmtree(server.directory + '/upper')
            os.mkdir(server.directory + '/upper')
        for server in servers:
            server.start()
        for server in servers:
            server.wait_healthy()
            said = server.exec('zkCli.sh', '-server', 'localhost:%d' % port,
                               'get', '/a')
            assert servers[-1].name in said.stdout, said


def test_missing_programs_are_named() -> None:
    ran = subprocess.run(
        [os.path.join(SOURCE, 'container', 'image.py'), '--build', PLACE],
        stderr=subprocess.PIPE, text=True)
    assert ran.returncode == 1
    assert ran.stderr == 'image.py: %s/corrald: No such file or directory\n' \
        % PLACE, ran.stderr


def test_official() -> None:
    three('official')


def test_bitnami() -> None:
    three('bitnami')


def test_confluent() -> None:
    three('confluent', 22181)


def test_alone() -> None:
    """Without variables; as another user with a read-only root and without
    rights; with passwords; by another maker's variables, alone and where the
    official image would ignore them."""
    with compose('alone') as services:
        for server in services.values():
            server.start()
        for server in services.values():
            server.wait_healthy()
        plain, hardened = services['plain'], services['hardened']
        for words in (['status'], ['status', 'zoo.cfg'],
                      ['status', '/conf/zoo.cfg'],
                      ['--config', '/conf', 'status']):
            status = plain.exec('zkServer.sh', *words)
            assert 'Mode: standalone' in status.stdout, (words, status)
        for server, user in (plain, 1000), (hardened, 4711):
            process = os.stat('/proc/%d' % server.first_process())
            assert process.st_uid == user, (server.name, process)
        with client(plain) as kazoo:
            kazoo.create('/a')
        for name, data_dir in (('kafkas', '/var/lib/zookeeper/data'),
                               ('mixed', '/data')):
            found = services[name].exec('ls', data_dir + '/state.0')
            assert found.returncode == 0, (name, found)
        shell = services['kafkas'].exec('zookeeper-shell', 'localhost:2181',
                                        'ls', '/')
        assert shell.stdout == 'zookeeper\n', shell
        cli = services['users'].exec('zkCli.sh', 'create', '/a', 'b')
        assert cli.returncode == 0, cli
        cli = services['users'].exec('corral', 'ls', '/')
        assert cli.returncode != 0 and 'auth' in cli.stderr.lower(), cli


def test_variables_that_contradict() -> None:
    with compose('alone') as services:
        server = services['plain']
        server.service['environment'] = {'ZOO_MY_ID': 1, 'ZOO_SERVER_ID': 2}
        assert server.start().wait() == 1
        assert 'is this server 2, or 1 as ZOO_MY_ID says?' in server.said()


def test_a_wrong_number_does_not_stay() -> None:
    """In the volume it would count more than the corrected variable."""
    with compose('alone') as services:
        server = services['plain']
        variables = {'ZOO_MY_ID': 4, 'ZOO_STANDALONE_ENABLED': 'false',
                     'ZOO_SERVERS': 'server.1=plain:2888:3888;2181'}
        server.service['environment'] = variables
        assert server.start().wait() == 1
        assert 'this is server 4, but' in server.said(), server.said()
        variables['ZOO_MY_ID'] = 1
        server.start().wait_healthy()
        variables['ZOO_TICK_TIME'] = 'two'
        server.end()
        assert server.start('--check').wait() == 1
        assert 'tickTime: "two" is not a number' in server.said()


def fill_by_apache(place: str) -> None:
    """A real server leaves its data in place/data and place/log."""
    with apache_server.ApacheServer(
            config=['dataLogDir=%s/log' % place]) as apache:
        kazoo = KazooClient('%s:%d' % apache.address)
        kazoo.start(30)
        kazoo.create('/old', b'kept')
        kazoo.stop()
        kazoo.close()
        shutil.copytree(apache.dir + '/data', place + '/data')


def take_over(place: str, name: str, port: int, data_dir: str, log_dir: str,
              owner: int) -> None:
    with compose(name) as services:
        servers: List[Container] = list(services.values())
        for server in servers:
            server.fill_volume(data_dir, place + '/data/version-2', owner)
            server.fill_volume(log_dir, place + '/log/version-2', owner)
            server.start()
        for server in servers:
            server.wait_healthy()
            status = os.stat('/proc/%d' % server.first_process())
            assert status.st_uid == owner, (server.name, status)
        with client(*servers, port=port) as kazoo:
            assert kazoo.get('/old')[0] == b'kept'
            kazoo.delete('/old')
        for server in servers:
            server.end()
        for server in servers:
            server.start()
        for server in servers:
            server.wait_healthy()
        with client(*servers, port=port) as kazoo:
            assert not kazoo.exists('/old'), 'it was imported again'
        left = servers[0].exec('ls', log_dir + '/version-2').stdout
        assert 'log.1' in left, left


def test_volumes_of_zookeeper() -> None:
    """Its znodes are there, once, and its files stay for the way back."""
    if not apache_server.available():
        raise named_tests.Skip('no Apache ZooKeeper here')
    place = os.path.join(PLACE, 'apache')
    os.mkdir(place)
    fill_by_apache(place)
    take_over(place, 'official', 2181, '/data', '/datalog', 1000)
    take_over(place, 'bitnami', 2181, '/bitnami/zookeeper/data',
              '/bitnami/zookeeper/data', 1001)
    take_over(place, 'confluent', 22181, '/var/lib/zookeeper/data',
              '/var/lib/zookeeper/log', 1000)
    with compose('alone') as services:  # the official image's, without names
        server = services['kafkas']
        server.fill_volume('/data', place + '/data/version-2', 1000)
        server.fill_volume('/datalog', place + '/log/version-2', 1000)
        with client(server.start().wait_healthy()) as kazoo:
            assert kazoo.get('/old')[0] == b'kept'
    with compose('alone') as services:
        server = services['leftovers']
        for part in 'data', 'log':
            server.fill_volume('/bitnami/zookeeper/data',
                               '%s/%s/version-2' % (place, part), 1001)
        with client(server.start().wait_healthy()) as kazoo:
            assert kazoo.get('/old')[0] == b'kept'
        server = services['plain']  # of an image that we do not know
        server.service['volumes'] = ['other:/opt/zookeeper/data']
        server.fill_volume('/opt/zookeeper/data', place + '/data/version-2', 0)
        assert server.start().wait() == 1
        assert "ZooKeeper's data are in /opt/zookeeper/data" in server.said()


def give_file(server: Container, path: str, content: bytes) -> None:
    """In a volume for its directory."""
    directory, name = os.path.split(path)
    server.service.setdefault('volumes', []).append(name + ':' + directory)
    with open(os.path.join(PLACE, name), 'wb') as file:
        file.write(content)
    server.fill_volume(directory, file.name, 1000)


def test_password_from_a_file_of_windows() -> None:
    with compose('alone') as services:
        server = services['users']
        give_file(server, '/run/secrets/password', 'pw\r\n'.encode('utf-16'))
        server.service['environment'] = dict(
            ZOO_ENABLE_AUTH='yes', ZOO_SERVER_USERS='a', ZOO_CLIENT_USER='a',
            ZOO_SERVER_PASSWORDS_FILE='/run/secrets/password',
            ZOO_CLIENT_PASSWORD_FILE='/run/secrets/password')
        cli = server.start().wait_healthy().exec('zkCli.sh', 'create', '/a')
        assert cli.returncode == 0, cli


def test_key_store_of_java_8() -> None:
    """It is encrypted with RC2, which OpenSSL has in a module."""
    authority = certificates.Authority(PLACE)
    store = os.path.join(PLACE, 'old.p12')
    certificates.openssl('pkcs12', '-export', '-legacy', '-in', authority.file,
                         '-inkey', authority.key, '-passout', 'pass:secret',
                         '-out', store)
    with compose('alone') as services, open(store, 'rb') as file:
        server = services['plain']
        give_file(server, '/tls/store.p12', file.read())
        server.service['environment'] = {
            'ZOO_CFG_EXTRA': 'secureClientPort=2281 ssl.clientAuth=none '
            'ssl.keyStore.location=/tls/store.p12 '
            'ssl.keyStore.password=secret'}
        server.start().wait_healthy()


def test_myid_that_a_power_cut_left_empty() -> None:
    with compose('alone') as services:
        server = services['plain']
        give_file(server, '/data/myid', b'')
        server.service['environment'] = {'ZOO_STANDALONE_ENABLED': 'false'}
        server.start().wait_healthy()


def test_files_of_root_in_the_users_volumes() -> None:
    """As a server leaves them that ran as root, in another image."""
    with compose('alone') as services:
        server = services['plain']
        with client(server.start().wait_healthy()) as kazoo:
            kazoo.create('/a', b'1')
        server.end()
        for volume, _ in server.volumes():
            subprocess.run(['find', volume, '-mindepth', '1', '-exec', 'chown',
                            '0:0', '{}', '+'], check=True)
        with client(server.start().wait_healthy()) as kazoo:
            assert kazoo.get('/a')[0] == b'1'


def test_read_only_root_without_a_volume() -> None:
    with compose('alone') as services:
        server = services['users']
        server.service['read_only'] = True
        assert server.start().wait() == 1
        assert 'Mount a volume there' in server.said(), server.said()


def test_zoo_cfg_counts_beside_variables_of_another_image() -> None:
    with compose('alone') as services:
        server = services['plain']
        server.service['environment'] = {'ALLOW_ANONYMOUS_LOGIN': 'yes'}
        give_file(server, '/conf/zoo.cfg', b'\xef\xbb\xbfclientPort=2999\r\n'
                  b'dataDir=/var/lib/zookeeper')
        with client(server.start().wait_healthy(), port=2999) as kazoo:
            kazoo.create('/a')


def test_with_ipv6_and_without() -> None:
    """Where pods have IPv6 addresses, the probes come to these."""
    with compose('alone') as services:
        server = services['plain']
        for off, host in (1, '127.0.0.1'), (0, '[::1]'):
            subprocess.run([*NETWORK.prefix(server.node), 'sh', '-c', 'echo '
                            '%d >/proc/sys/net/ipv6/conf/all/disable_ipv6' %
                            off], check=True)
            server.start().wait_healthy()
            asked = server.exec('wget', '-O-', 'http://%s:8080/livez' % host)
            assert asked.returncode == 0, asked
            server.end()


def test_times_are_of_the_zone_in_tz() -> None:
    """The C library takes a zone without a file for UTC, and says nothing."""
    with compose('alone') as services:
        server = services['plain'].start().wait_healthy()
        for zone, hour in (('Europe/Berlin', 13), ('America/New_York', 19),
                           ('Arctic/Longyearbyen', 13)):  # a link
            asked = server.exec('env', 'TZ=' + zone, 'corral', 'ls', '/',
                                '--at', '2020-01-31 14:30')
            assert '2020-01-31T%d:30:00' % hour in asked.stderr, (zone, asked)


def test_an_operators_commands() -> None:
    """As the page says; as any user, and with the log on another file system,
    to which the history can make no hard link from the data."""
    with open(os.path.join(SOURCE, 'docs', 'container.md')) as page:
        login, = re.findall(r'^    (export CORRAL_AUTH=.*)', page.read(),
                            re.MULTILINE)
    with compose('alone') as services:
        server = services['hardened']
        server.service['tmpfs'] = ['/datalog']
        server.service['environment'] = {'ZOO_CFG_EXTRA': 'preAllocSize=64'}
        with client(server.start().wait_healthy()) as kazoo:
            kazoo.create('/app/color', b'red', makepath=True)
            kazoo.delete('/app', recursive=True)

            def has_left_the_log() -> bool:
                kazoo.set('/', b'x' * 30000)
                return server.exec('ls', '/datalog/history/log.1.100000001',
                                   '/datalog/log.1.100000001').stdout == \
                    '/datalog/history/log.1.100000001\n'

            wait_for(has_left_the_log, 'the first segment to be purged')
            ran = server.exec('sh', '-ec', login + '; corral log -R /app; '
                              'corral revert --deleted /app --yes')
            assert 'deleted  /app/color  from ' in ran.stdout, ran
            assert kazoo.get('/app/color')[0] == b'red', ran


def test_full_volume() -> None:
    """It starts, reads, deletes, and takes writes when there is room."""
    with compose('alone') as services:
        server = services['plain']
        volume, = [volume for volume, path in server.volumes()
                   if path == '/data']
        os.mkdir(volume)
        server.service['environment'] = {
            'ZOO_DATA_LOG_DIR': '/data', 'ZOO_CFG_EXTRA': 'preAllocSize=1024'}
        subprocess.run(['mount', '-t', 'tmpfs', '-o', 'size=64M', 'none',
                        volume], check=True)
        server.start().wait_healthy()
        with client(server) as kazoo:
            kazoo.create('/a', b'1')
        server.end()
        with contextlib.suppress(OSError), \
                open(volume + '/full', 'wb', 0) as full:
            while full.write(b'x' * 65536) == 65536:
                pass
        server.start().wait_healthy()
        assert server.exec('corral', 'get', '/a').stdout.strip() == '1'
        os.remove(volume + '/full')
        wait_for(lambda: server.exec('corral', 'create', '/b').returncode == 0,
                 'writes to work')
        server.end()
        subprocess.run(['umount', volume], check=True)


def test_a_history_is_kept_on_volumes_of_different_sizes() -> None:
    for sizes in ('10G', '1G'), ('100M', '1G'):
        with compose('alone') as services:
            server = services['hardened']
            volumes = {path: volume for volume, path in server.volumes()}
            mounts = volumes['/data'], volumes['/datalog']
            for volume, size in zip(mounts, sizes):
                os.mkdir(volume)
                subprocess.run(['mount', '-t', 'tmpfs', '-o', 'size=' + size,
                                'none', volume], check=True)
            server.start().wait_healthy()
            server.exec('corral', 'create', '/a')
            log = server.exec('corral', 'log', '/a')
            server.end()
            subprocess.run(['umount', *mounts], check=True)
            assert 'created' in log.stdout, (sizes, log)


if __name__ == '__main__':
    if os.getuid() != 0:
        print('skipped: only root mounts file systems')
        sys.exit(77)
    # What is mounted goes with this process, which unshare becomes.
    if os.environ.get(MOUNTS) != str(os.getpid()):
        os.environ[MOUNTS] = str(os.getpid())
        os.execvp('unshare', ['unshare', '--mount', sys.executable, '-u',
                              *sys.argv])
    why = netns.enter()
    if why is not None:
        print('skipped: ' + why)
        sys.exit(77)
    PLACE = tempfile.mkdtemp(prefix='corral-container-')
    try:
        IMAGE = made_image()
        with netns.Network(6) as NETWORK:
            status = named_tests.main(globals())
    finally:
        shutil.rmtree(PLACE, ignore_errors=True)
    sys.exit(status)
