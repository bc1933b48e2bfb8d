#!/usr/bin/env python3
"""Runs the image on a real Docker engine, in place of ZooKeeper's official
image, Bitnami's and Confluent's.

Run as root: tests/real/test_docker.py [TEST...]

The upgrade tests build the baseline release from the Git history."""

import contextlib
import glob
import os
import re
import shutil
import sys
import tempfile
import time
from typing import Any, Callable, Dict, Iterator, List, Tuple

import docker_compose  # This import makes the modules below available.
import yaml  # type: ignore
from harness import apache_server, certificates, named_tests, releases
from harness.checks import wait_for
from harness.guard_support import HOLDER, Program
from harness.java_clients import curator_agent, current_curator
from harness.programs import BUILD, CORRAL
from docker_compose import IMAGE, Project, Server, client, read_services
from docker_compose import released_image, single
from kazoo.client import KazooClient
from real_system import SOURCE, attempt, run

CONFLUENT = {'ZOOKEEPER_CLIENT_PORT': 2181}
TEMPORARY = 'will be lost when the container is removed'


def alone(name: str) -> Any:
    return single(**read_services('alone')[name])


def create(server: Server, path: str) -> None:
    result = server.exec('corral', 'create', path, 'value')
    assert result.returncode == 0, result


def exists(server: Server, path: str) -> bool:
    return server.exec('corral', 'get', path).stdout.strip() == 'value'


def check_refuses(server: Server, message: str) -> None:
    server.up()
    wait_for(lambda: not server.inspect()['State']['Running'] or
             'serving on' in server.log(), 'the result of the start', 120)
    assert message in server.log() and server.wait() == 1, server.service


# ---- ensembles ----

def check_ensemble(name: str, port: int = 2181) -> None:
    """The ensemble survives a crash of each server, and "down" and "up"."""
    with Project(read_services(name)) as project:
        servers = project.up()
        with client(*servers, port=port) as kazoo:
            kazoo.create('/a', b'1')
            session = kazoo.client_id
            for server in servers:
                server.kill()
                kazoo.retry(kazoo.set, '/a', server.name.encode())
                server.up().wait_healthy()
            kazoo.retry(kazoo.sync, '/')
            assert kazoo.client_id == session
        assert [server.stop() for server in servers] == [0, 0, 0]
        for server in project.down_and_up():
            with client(server, port=port) as kazoo:
                kazoo.sync('/')
                assert kazoo.get('/a')[0] == servers[-1].name.encode()
            assert TEMPORARY not in server.log()


def test_ensemble_survives_restarts_with_official_image_settings() -> None:
    check_ensemble('official')


def test_ensemble_survives_restarts_with_bitnami_settings() -> None:
    check_ensemble('bitnami')


def test_ensemble_survives_restarts_with_confluent_settings() -> None:
    check_ensemble('confluent', 22181)


def test_bundled_compose_file_keeps_data_across_restarts() -> None:
    compose = ['docker-compose', '--project-directory', SOURCE]
    corral = [CORRAL, '--servers']
    try:
        run(*compose, 'up', '--detach', '--wait')
        run(*corral, 'localhost:2181', 'create', '/a', 'value')
        run(*compose, 'down')
        run(*compose, 'up', '--detach', '--wait')
        for port in 2181, 2182, 2183:
            assert run(*corral, 'localhost:%d' % port, 'get', '/a') == 'value'
        run('curl', '--fail', 'http://localhost:8080/readyz')
    finally:
        run(*compose, 'down', '--volumes')


def bundled_services() -> Dict[str, Any]:
    with open(os.path.join(SOURCE, 'compose.yaml')) as file:
        return dict(yaml.safe_load(file)['services'])


def without_secret(service: Dict[str, Any]) -> Dict[str, Any]:
    return {key: value for key, value in service.items()
            if key not in ('entrypoint', 'command')}


def test_bundled_compose_file_generates_and_requires_a_secret() -> None:
    with Project(bundled_services()) as project:
        project.up()
        one, two, three = project.down_and_up()
        for server in one, two, three:
            assert 'secret=yes' in server.log()
        assert one.exec('stat', '-c', '%a', '/secret/quorum.secret'
                        ).stdout == '600\n'
        three.stop()
        for server in one, two:  # The requirement must survive a restart.
            server.stop()
            server.up()
        one.wait_healthy()
        create(one, '/private')
        three.service = without_secret(three.service)
        three.up()
        wait_for(lambda: 'only one of the two servers uses a shared secret'
                 in three.log(), 'the refusal', 60)
        assert not exists(three, '/private')


def test_bundled_compose_file_adds_the_secret_one_server_at_a_time() -> None:
    new = bundled_services()
    with Project({name: without_secret(service)
                  for name, service in new.items()}) as project:
        servers = project.up()
        with client(*servers) as kazoo:
            session = kazoo.client_id
            for server in servers:
                server.service = new[server.name]
                project.compose('up', '--detach', '--no-deps', server.name)
                for other in servers:
                    other.wait_healthy()
                kazoo.retry(kazoo.ensure_path, '/' + server.name)
            assert kazoo.client_id == session
        for server in servers:
            wait_for(lambda: 'event=quorum_secret_required' in server.log(),
                     'the requirement', 60)


def test_curator_on_the_host_survives_restarts_of_the_bundled_file() -> None:
    compose = ['docker-compose', '--project-directory', SOURCE]
    hosts = 'localhost:2181,localhost:2182,localhost:2183'
    try:
        run(*compose, 'up', '--detach', '--wait')
        with curator_agent(hosts, jars=current_curator()) as curator:
            curator.new('lock', 'lock', '/lock')
            curator.acquire('lock')
            assert curator.wait('acquired lock') == 'CORRAL_OK'
            holder = run(CORRAL, '--servers', hosts, 'ls', '/lock')
            for name in 'corral1', 'corral2', 'corral3':
                run(*compose, 'restart', name)
                run(*compose, 'up', '--detach', '--wait')
            assert run(CORRAL, '--servers', hosts, 'ls', '/lock') == holder
            curator.release('lock')
            assert curator.wait('released lock') == 'CORRAL_OK'
        run(CORRAL, '--servers', hosts, 'status')
        status = run(*compose, 'exec', '-T', 'corral1', 'corral', 'status')
        assert 'corral3:2181' in status, status
    finally:
        run(*compose, 'down', '--volumes')


def test_the_sidecar_example_hides_restarts_from_kazoo() -> None:
    with open(os.path.join(SOURCE, 'contrib/docker/sidecar.yaml')) as file:
        services = yaml.safe_load(file)['services']
    services.update(bundled_services())
    with Project(services) as project:
        project.compose('up', '--detach')
        proxy, app, *servers = project.servers
        for service in *servers, proxy:
            service.wait_healthy()
        wait_for(lambda: app.inspect()['State']['Health']['Status'] ==
                 'healthy', 'the application', 120)
        network = '--net=/proc/%d/ns/net' % proxy.inspect()['State']['Pid']
        with Program('nsenter', network, sys.executable, HOLDER, '/held',
                     env={'CORRAL_SERVERS': '127.0.0.1:2181'}) as kazoo:
            kazoo.held()
            for server in servers:
                server.stop()
                server.up().wait_healthy()
                kazoo.ask()
            kazoo.process.kill()
            # kazoo logs every disconnection.
            assert kazoo.errors() == ''
        assert proxy.stop() == 0


# ---- volumes ----

def test_single_volume_at_any_supported_path_keeps_the_data() -> None:
    cases: List[Tuple[str, Dict[str, Any]]] = [
        ('/data', {}), ('/datalog', {}), ('/bitnami', {}),
        ('/bitnami/zookeeper', {'ZOO_SERVER_ID': 1}),
        ('/bitnami', {'ZOO_DATA_LOG_DIR': '/logs'}),
        ('/bitnami', {'ZOO_MY_ID': 1}),
        ('/var/lib/zookeeper/data', CONFLUENT),
        ('/var/lib/zookeeper/log', CONFLUENT),
        ('/var/lib/zookeeper', CONFLUENT),
        ('/var/lib/zookeeper/data', {}),
        ('/srv/zk', {'ZOO_DATA_DIR': '/srv/zk/data'}),
        ('/my data', {'ZOO_DATA_DIR': '/my data'})]
    with Project({'zk%d' % number: {
            'image': IMAGE, 'environment': variables,
            'volumes': ['only%d:%s' % (number, path)]}
            for number, (path, variables) in enumerate(cases)}) as project:
        for server in project.up():
            create(server, '/kept')
            server.kill()
        for server, case in zip(project.down_and_up(), cases):
            assert exists(server, '/kept'), case
            assert TEMPORARY not in server.log(), case


def test_docker_in_docker_volume_is_not_mistaken_for_anonymous() -> None:
    """Docker in Docker and kind keep all of their volumes at such a path."""
    with single() as server:
        server.service['volumes'] = ['%s/%s/_data/volumes/zk/_data:/data' % (
            server.project.directory, 'ab' * 32)]
        create(server.up().wait_healthy(), '/kept')
        server.project.down_and_up()
        assert exists(server, '/kept') and TEMPORARY not in server.log()


def test_data_is_kept_when_a_second_volume_is_added() -> None:
    for first, second in ('/data', '/datalog'), ('/datalog', '/data'):
        with single(volumes=['first:' + first], read_only=True) as server:
            create(server.up().wait_healthy(), '/kept')
            server.service['volumes'].append('second:' + second)
            server.project.down_and_up()
            assert exists(server, '/kept'), first


def test_container_without_a_volume_warns_about_data_loss() -> None:
    with single() as server:
        log = server.up().wait_healthy().log()
        assert re.search('dataDir /data .*' + TEMPORARY, log), log


def test_missing_transaction_log_prevents_startup() -> None:
    """The entrypoint cannot change the directories of a mounted zoo.cfg."""
    with single(volumes=['data:/data']) as server:
        server.mount_file('/conf/zoo.cfg', b'clientPort=2181\ndataDir=/data\n'
                          b'dataLogDir=/datalog\n')
        create(server.up().wait_healthy(), '/kept')
        assert re.search('dataLogDir /datalog .*' + TEMPORARY, server.log())
        server.kill()
        server.project.compose('down')
        assert server.up().wait() == 1
        assert 'transaction log is missing from /datalog' in server.log()


def test_member_without_its_log_resynchronizes() -> None:
    with Project(read_services('official')) as project:
        server = project.up()[0]
        create(server, '/kept')
        server.stop()
        run('find', server.mounts()['/datalog'], '-mindepth', '1', '-delete')
        server.up()
        wait_for(lambda: exists(server, '/kept'), 'the znode', 120)
        assert 'transaction log is missing from /datalog' in server.log()


def test_startup_fails_if_bitnami_variables_would_hide_existing_data() -> None:
    with single(volumes=['data:/data']) as server:
        create(server.up().wait_healthy(), '/kept')
        server.service['environment'] = {'ZOO_PORT_NUMBER': 2999}
        check_refuses(server, '/data contains Corral data')
        server.service['command'] = ['sh', '-c', 'exec /run.sh']
        check_refuses(server, '/data contains Corral data')


def test_startup_fails_if_a_mounted_config_would_hide_existing_data() -> None:
    with single(volumes=['data:/data']) as server:
        create(server.up().wait_healthy(), '/kept')
        server.mount_file('/conf/zoo.cfg',
                          b'clientPort=2181\ndataDir=/var/lib/zookeeper\n')
        check_refuses(server, '/data contains Corral data')


def test_startup_fails_if_a_new_mount_point_would_hide_existing_data() -> None:
    for first, second in (('/bitnami', '/bitnami/zookeeper'),
                          ('/bitnami/zookeeper', '/bitnami'),
                          ('/data', '/bitnami'), ('/bitnami', '/data')):
        with single(volumes=['data:' + first]) as server:
            create(server.up().wait_healthy(), '/kept')
            server.project.compose('down')
            server.service['volumes'] = ['data:' + second]
            check_refuses(server, 'contains Corral data')
            server.project.compose('down')
            server.service['volumes'] = ['data:' + first]
            assert exists(server.up().wait_healthy(), '/kept'), first


def test_startup_fails_if_a_new_log_directory_would_hide_the_log() -> None:
    """A server that was killed early has all of its data in the log."""
    cases: List[Tuple[List[str], Dict[str, Any], str, str]] = [
        (['data:/data'], {}, '/data', 'transaction log is in /data,'),
        (['data:/bitnami', 'log:/logs'], {'ZOO_SERVER_ID': 1}, '/logs',
         'write number 1 had been synced to disk')]
    for volumes, variables, log_dir, message in cases:
        first = {**variables, 'ZOO_DATA_LOG_DIR': log_dir}
        with single(volumes=volumes, environment=first) as server:
            create(server.up().wait_healthy(), '/kept')
            server.kill()
            server.service['environment'] = variables
            check_refuses(server, message)
            server.service['environment'] = first
            assert exists(server.up().wait_healthy(), '/kept'), log_dir


@contextlib.contextmanager
def data_of_zookeeper() -> Iterator[Tuple[str, str]]:
    """Yields the snapshots and the log that a real server has written."""
    apache_server.require()
    with tempfile.TemporaryDirectory(prefix='corral-apache-') as place:
        with apache_server.ApacheServer(
                config=['dataLogDir=%s/log' % place]) as apache:
            kazoo = KazooClient(apache.hosts)
            kazoo.start(30)
            kazoo.create('/old', b'value')
            kazoo.stop()
            kazoo.close()
            shutil.copytree(apache.dir + '/data', place + '/data')
        yield place + '/data/version-2', place + '/log/version-2'


def test_zookeeper_volumes_are_imported_only_once() -> None:
    """The data is imported once, and ZooKeeper's files stay in place."""
    with data_of_zookeeper() as (snapshots, log):
        for name, port, data_dir, log_dir, owner in (
                ('official', 2181, '/data', '/datalog', 1000),
                ('bitnami', 2181, '/bitnami/zookeeper/data',
                 '/bitnami/zookeeper/data', 1001),
                ('confluent', 22181, '/var/lib/zookeeper/data',
                 '/var/lib/zookeeper/log', 1000)):
            with Project(read_services(name)) as project:
                for server in project.servers:
                    server.fill(data_dir, snapshots, owner)
                    server.fill(log_dir, log, owner)
                servers = project.up()
                assert [server.user() for server in servers] == [owner] * 3
                with client(*servers, port=port) as kazoo:
                    assert kazoo.get('/old')[0] == b'value'
                    kazoo.delete('/old')
                with client(*project.down_and_up(), port=port) as kazoo:
                    assert not kazoo.exists('/old'), 'imported again'
                left = servers[0].exec('ls', log_dir + '/version-2').stdout
                assert 'log.1' in left, left


def test_zookeeper_data_in_unusual_places_is_imported_or_reported() -> None:
    with data_of_zookeeper() as (snapshots, log):
        for volume in '/data', '/datalog':  # The other volume is anonymous.
            with single(volumes=['only:' + volume]) as server:
                server.fill('/data', snapshots, 1000)
                server.fill('/datalog', log, 1000)
                create(server.up().wait_healthy(), '/new')
                server.project.down_and_up()
                assert exists(server, '/old') and exists(server, '/new')
        with alone('kafkas') as server:  # It ran the official image.
            server.fill('/data', snapshots, 1000)
            server.fill('/datalog', log, 1000)
            assert exists(server.up().wait_healthy(), '/old')
        with alone('leftovers') as server:
            for part in snapshots, log:
                server.fill('/bitnami/zookeeper/data', part, 1001)
            assert exists(server.up().wait_healthy(), '/old')
        with single(volumes=['other:/opt/zookeeper/data']) as server:
            server.fill('/opt/zookeeper/data', snapshots, 0)
            assert server.up().wait() == 1
            assert 'ZooKeeper data in /opt/zookeeper/data' in server.log()


def test_startup_fails_if_the_images_volumes_hide_zookeeper_data() -> None:
    """ZooKeeper's official image has no volumes below this mount point."""
    top = '/var/lib/zookeeper'
    with data_of_zookeeper() as (snapshots, log):
        for data_dir, log_dir, how in (('/data', '/datalog', 'variables'),
                                       ('/data', '/data', 'variables'),
                                       ('/snapshots', '/log', 'variables'),
                                       ('/data', '/log', 'script'),
                                       ('/data', '/data', 'file')):
            with single(volumes=['only:' + top]) as server:
                if how == 'file':
                    server.mount_file('/conf/zoo.cfg', b'clientPort=2181\n'
                                      b'dataDir=/var/lib/zookeeper/data\n')
                else:
                    server.service['environment'] = {
                        'ZOO_DATA_DIR': top + data_dir,
                        'ZOO_DATA_LOG_DIR': top + log_dir}
                if how == 'script':
                    server.service['command'] = [
                        'sh', '-c', 'exec zkServer.sh start-foreground']
                server.project.compose('create')
                volume = server.mounts()[top]
                for source, name in (snapshots, data_dir), (log, log_dir):
                    shutil.copytree(source, volume + name + '/version-2',
                                    dirs_exist_ok=True)
                run('chown', '-R', '1000:1000', volume)
                for _ in 'the first start', 'a restart':
                    check_refuses(server, 'an anonymous volume hides')
                server.service['volumes'] += [
                    '%s:%s' % (volume + name, top + name)
                    for name in {data_dir, log_dir} & {'/data', '/log'}]
                server.project.down_and_up()
                assert exists(server, '/old'), server.service


def test_existing_server_with_a_hidden_directory_keeps_its_data() -> None:
    """Release 0.6.0 chose corral-data instead of a hidden directory."""
    with single(environment={'ZOO_DATA_DIR': '/var/lib/zookeeper/corral-data'},
                volumes=['only:/var/lib/zookeeper']) as server:
        create(server.up().wait_healthy(), '/kept')
        for name in 'data', 'corral-data':
            server.service['environment'] = {
                'ZOO_DATA_DIR': '/var/lib/zookeeper/' + name}
            server.project.down_and_up()
            assert exists(server, '/kept')


def test_config_file_on_the_command_line_selects_the_data() -> None:
    with data_of_zookeeper() as parts, single(
            command=['zkServer.sh', 'start-foreground', '/config/zk.cfg'],
            volumes=['only:/var/lib/zookeeper']) as server:
        server.mount_file('/config/zk.cfg',
                          b'clientPort=2181\ndataDir=/var/lib/zookeeper\n')
        for part in parts:
            server.fill('/var/lib/zookeeper', part, 1000)
        create(server.up().wait_healthy(), '/new')
        server.project.down_and_up()
        assert exists(server, '/old') and exists(server, '/new')


def test_server_starts_with_an_empty_myid_file() -> None:
    with single(environment={'ZOO_STANDALONE_ENABLED': 'false'}) as server:
        empty = os.path.join(server.project.directory, 'myid')
        open(empty, 'w').close()
        server.fill('/data', empty, 1000)
        server.up().wait_healthy()


def test_server_starts_with_root_owned_files_in_its_volumes() -> None:
    """A server that ran as root in another image leaves such files."""
    with single() as server:
        create(server.up().wait_healthy(), '/a')
        server.stop()
        run('find', *server.mounts().values(), '-mindepth', '1', '-exec',
            'chown', '0:0', '{}', '+')
        assert exists(server.up().wait_healthy(), '/a')


def test_read_only_container_without_a_volume_fails_with_a_hint() -> None:
    with alone('users') as server:
        server.service['read_only'] = True
        assert server.up().wait() == 1
        assert 'Mount a volume there' in server.log()


def test_full_volume_allows_reads_and_writes_resume_after_cleanup() -> None:
    """The server starts and reads, and writes once there is free space."""
    with tempfile.TemporaryDirectory(prefix='corral-full-') as volume, \
            contextlib.ExitStack() as stack:
        run('mount', '-t', 'tmpfs', '-o', 'size=64M', 'none', volume)
        stack.callback(run, 'umount', volume)
        server = stack.enter_context(single(
            volumes=[volume + ':/data'],
            environment={'ZOO_DATA_LOG_DIR': '/data',
                         'ZOO_CFG_EXTRA': 'preAllocSize=1024'}))
        create(server.up().wait_healthy(), '/a')
        server.stop()
        with contextlib.suppress(OSError), \
                open(volume + '/full', 'wb', 0) as full:
            while full.write(b'x' * 65536) == 65536:
                pass
        assert exists(server.up().wait_healthy(), '/a')
        os.remove(volume + '/full')
        wait_for(lambda: server.exec('corral', 'create', '/b').returncode == 0,
                 'writes to work')


def test_history_works_on_volumes_of_different_sizes() -> None:
    for sizes in ('10G', '1G'), ('100M', '1G'):
        with alone('hardened') as server:
            server.service['tmpfs'] = ['/data:mode=1777,size=%s' % sizes[0],
                                       '/datalog:mode=1777,size=%s' % sizes[1]]
            create(server.up().wait_healthy(), '/a')
            log = server.exec('corral', 'log', '/a')
            assert 'created' in log.stdout, (sizes, log)


# ---- upgrades ----

def test_volumes_written_by_every_release_are_readable() -> None:
    """Each archive contains the files of a server that was killed."""
    for archive in glob.glob(SOURCE + '/tests/released/*/data.tar.xz'):
        with single(volumes=['data:/data', 'log:/datalog']) as server:
            data = server.project.directory + '/data'
            run('tar', '-xf', archive, '-C', server.project.directory)
            for log in glob.glob(data + '/log.*'):
                server.fill('/datalog', log, 0)
                os.remove(log)
            server.fill('/data', data + '/.', 0)
            create(server.up().wait_healthy(), '/new')
            with client(*server.project.down_and_up()) as kazoo:
                assert kazoo.get('/n2')[0] == b'last', archive
                assert kazoo.exists('/n398') and kazoo.exists('/new'), archive


def kill_during_starts(server: Server) -> None:
    server.project.compose('create', server.name)
    for seconds in 0, 0.05, 0.2:
        run('docker', 'start', server.container)
        time.sleep(seconds)  # This varies the point of the crash.
        server.kill()


def check_upgrade(old: Callable[[Dict[str, Any]], Dict[str, Any]]) -> None:
    """Upgrades, rolls back and upgrades again under one session. old returns
    the definition of a service for the old release."""
    new = read_services('official')
    with Project({name: old(new[name]) for name in new}) as project:
        servers = project.up()
        with client(*servers) as kazoo:
            kazoo.create('/session', ephemeral=True)
            for reply in [kazoo.create_async('/old%d' % n, b'x' * 1000)
                          for n in range(5000)]:
                reply.get(120)
            for step in range(3):
                for server in servers:
                    if server is servers[1]:
                        server.kill()
                    service = new[server.name]
                    server.service = old(service) if step == 1 else service
                    if step == 0:
                        kill_during_starts(server)
                    server.up().wait_healthy()
                    kazoo.retry(kazoo.ensure_path,
                                '/new-%d-%s' % (step, server.name))
            owner = kazoo.retry(kazoo.exists, '/session').ephemeralOwner
            assert owner == kazoo.client_id[0]
        for server in servers:
            server.kill()
        for server in project.down_and_up():
            with client(server) as kazoo:
                kazoo.sync('/')
                names = set(kazoo.get_children('/')) - {'session', 'zookeeper'}
                assert len(names) == 5000 + 9


def test_upgrade_from_the_released_image_keeps_sessions_and_data() -> None:
    image = released_image(releases.BASELINE)
    check_upgrade(lambda service: dict(service, image=image))


def test_upgrade_keeps_data_in_anonymous_volumes_and_warns() -> None:
    """Release 0.3.0 ignored a volume at /bitnami without variables, and kept
    the log in an anonymous volume if only /data had a name. The script
    stores the data in the same places."""
    script = """printf '%s\\n' dataDir=/data dataLogDir=/datalog \\
            clientPort=2181 >/conf/zoo.cfg
        exec corrald /conf/zoo.cfg"""
    for volume in '/bitnami', '/data':
        with single(volumes=['only:' + volume]) as server:
            service = server.service
            server.service = dict(service, entrypoint=['sh', '-ec', script],
                                  healthcheck={})
            create(server.up().wait_healthy(), '/kept')
            server.service = service
            assert exists(server.up().wait_healthy(), '/kept')
            assert TEMPORARY in server.log()
            server.stop()
            target = '/data' if volume == '/data' else \
                '/bitnami/zookeeper/data'
            copies = ['cp -a /datalog/. %s/corral-log' % target]
            if volume == '/bitnami':
                copies.insert(0, 'cp -a /data/. ' + target)
            run('docker', 'run', '--rm', '--volumes-from', server.container,
                '--entrypoint', 'sh', IMAGE, '-c', ' && '.join(copies))
            server.project.down_and_up()
            assert exists(server, '/kept') and TEMPORARY not in server.log()


# ---- variables and commands ----

def test_standalone_compose_services_support_the_zookeeper_scripts() -> None:
    with Project(read_services('alone')) as project:
        servers = {server.name: server for server in project.up()}
        for words in (['status'], ['status', 'zoo.cfg'],
                      ['status', '/conf/zoo.cfg'],
                      ['--config', '/conf', 'status']):
            status = servers['plain'].exec('zkServer.sh', *words)
            assert 'Mode: standalone' in status.stdout, (words, status)
        assert servers['plain'].user() == 1000
        assert servers['hardened'].user() == 4711
        for name, data_dir in (('kafkas', '/var/lib/zookeeper/data'),
                               ('mixed', '/data')):
            found = servers[name].exec('ls', data_dir + '/state.0')
            assert found.returncode == 0, (name, found)
        shell = servers['kafkas'].exec('zookeeper-shell', 'localhost:2181',
                                       'ls', '/')
        assert shell.stdout == '[zookeeper]\n', shell
        cli = servers['users'].exec('zkCli.sh', 'create', '/a', 'b')
        assert cli.returncode == 0, cli
        cli = servers['users'].exec('corral', 'ls', '/')
        assert cli.returncode != 0 and 'auth' in cli.stderr.lower(), cli


def test_conflicting_server_id_variables_prevent_startup() -> None:
    with single(environment={'ZOO_MY_ID': 1, 'ZOO_SERVER_ID': 2}) as server:
        assert server.up().wait() == 1
        assert 'server IDs: 2 and 1 (from ZOO_MY_ID)' in server.log()


def test_wrong_server_id_is_not_stored() -> None:
    """A stored ID would take precedence over the corrected variable."""
    with single(volumes=['data:/data'], environment={
            'ZOO_MY_ID': 4, 'ZOO_STANDALONE_ENABLED': 'false',
            'ZOO_SERVERS': 'server.1=zk:2888:3888;2181'}) as server:
        assert server.up().wait() == 1
        assert 'the server ID is 4, but' in server.log()
        server.service['environment']['ZOO_MY_ID'] = 1
        server.up().wait_healthy()


def test_check_option_reports_an_invalid_setting() -> None:
    result = attempt('docker', 'run', '--rm', '--env', 'ZOO_TICK_TIME=two',
                     IMAGE, '--check')
    assert result.returncode == 1, result
    assert 'tickTime: invalid value "two"' in result.stderr, result


def test_password_file_with_a_bom_and_crlf_is_accepted() -> None:
    with single(environment={
            'ZOO_ENABLE_AUTH': 'yes', 'ZOO_SERVER_USERS': 'a',
            'ZOO_CLIENT_USER': 'a',
            'ZOO_SERVER_PASSWORDS_FILE': '/run/secrets/password',
            'ZOO_CLIENT_PASSWORD_FILE': '/run/secrets/password'}) as server:
        server.mount_file('/run/secrets/password', b'\xef\xbb\xbfpw\r\n')
        cli = server.up().wait_healthy().exec('zkCli.sh', 'create', '/a')
        assert cli.returncode == 0, cli


def test_mounted_zoo_cfg_works_although_bitnami_variables_are_set() -> None:
    with single(environment={'ALLOW_ANONYMOUS_LOGIN': 'yes'}) as server:
        server.mount_file('/conf/zoo.cfg', b'\xef\xbb\xbfclientPort=2999\r\n'
                          b'dataDir=/var/lib/zookeeper')
        with client(server.up().wait_healthy(), port=2999) as kazoo:
            kazoo.create('/a')


def test_admin_server_listens_with_and_without_ipv6() -> None:
    for off, host in (1, '127.0.0.1'), (0, '[::1]'):
        with single(sysctls={'net.ipv6.conf.all.disable_ipv6': off}) as server:
            result = server.up().wait_healthy().exec(
                'wget', '-O-', 'http://%s:8080/livez' % host)
            assert result.returncode == 0, result


def test_times_are_parsed_in_the_time_zone_of_the_tz_variable() -> None:
    """The C library silently uses UTC if a zone has no file."""
    with single() as server:
        server.up().wait_healthy()
        for zone, hour in (('Europe/Berlin', 13), ('America/New_York', 19),
                           ('Arctic/Longyearbyen', 13)):  # This is a link.
            result = server.exec('env', 'TZ=' + zone, 'corral', 'ls', '/',
                                 '--at', '2020-01-31 14:30')
            assert '2020-01-31T%d:30:00' % hour in result.stderr, result


def test_documented_operator_login_can_revert_a_deletion() -> None:
    """The log is on another file system, so the history cannot link to it."""
    with open(os.path.join(SOURCE, 'docs', 'operate/containers.md')) as page:
        login, = re.findall(r'^    (export CORRAL_AUTH=.*)', page.read(),
                            re.MULTILINE)
    with alone('hardened') as server:
        server.service['tmpfs'] = ['/datalog:mode=1777']
        server.service['environment'] = {'ZOO_CFG_EXTRA': 'preAllocSize=64'}
        with client(server.up().wait_healthy()) as kazoo:
            kazoo.create('/app/color', b'red', makepath=True)
            kazoo.delete('/app', recursive=True)

            def has_left_the_log() -> bool:
                for _ in range(10):
                    kazoo.set('/', b'x' * 30000)
                return server.exec('ls', '/datalog/history/log.1.100000001',
                                   '/datalog/log.1.100000001').stdout == \
                    '/datalog/history/log.1.100000001\n'

            wait_for(has_left_the_log, 'the first segment to be purged', 120)
            result = server.exec('sh', '-ec', login + '; corral log -R /app; '
                                 'corral revert --deleted /app --yes')
            assert 'deleted  /app/color  from ' in result.stdout, result
            assert kazoo.get('/app/color')[0] == b'red', result


def test_image_build_script_reports_a_missing_corrald_binary() -> None:
    with tempfile.TemporaryDirectory(prefix='corral-empty-') as empty:
        result = attempt(os.path.join(SOURCE, 'tools/container/image.py'),
                         '--build', empty)
    assert result.returncode == 1
    assert result.stderr == \
        'image.py: %s/corrald: No such file or directory\n' % empty, result


# ---- health checks and TLS ----

def test_curl_health_check_passes_with_each_images_settings() -> None:
    check = {'test': 'curl -fs http://localhost:8080/commands/ruok | '
                     'grep -q \'"error" *: *null\''}
    with Project({name: {'image': IMAGE, 'environment': variables,
                         'healthcheck': check}
                  for name, variables in (
                      ('official', {}), ('confluent', CONFLUENT),
                      ('bitnami', {'ZOO_SERVER_ID': 1}))}) as project:
        reachable = [attempt('curl', 'http://%s:8080/livez' % server.address)
                     .returncode == 0 for server in project.up()]
        assert reachable == [True, True, False]


@contextlib.contextmanager
def tls_only(settings: str, own_ca: bool = True) -> \
        Iterator[Tuple[Server, certificates.Authority]]:
    """Yields a server without a plaintext port, and the CA of its clients."""
    with single() as server:
        directory = os.path.join(server.project.directory, 'tls')
        os.mkdir(directory)
        clients = certificates.Authority(directory, 'clients')
        issuer = clients if own_ca else certificates.Authority(directory)
        pem = issuer.issue('server')
        # Java 8 encrypts key stores with RC2, which needs an OpenSSL module.
        certificates.openssl('pkcs12', '-export', '-legacy', '-in', pem,
                             '-passout', 'pass:secret', '-out',
                             directory + '/server.p12')
        for file in glob.glob(directory + '/*'):
            os.chmod(file, 0o644)
        server.service['volumes'] = [directory + ':/tls:ro']
        server.service['environment'] = {'ZOO_CFG_EXTRA': (
            'clientPort=0 secureClientPort=2281 '
            'ssl.keyStore.location=/tls/server.p12 '
            'ssl.keyStore.password=secret '
            'ssl.trustStore.location=/tls/clients.crt ' + settings)}
        yield server, clients


def test_health_check_passes_without_a_plaintext_port() -> None:
    for settings, own_ca, output in (
            ('admin.enableServer=false', True, 'Mode: standalone'),
            ('admin.enableServer=false ssl.clientAuth=none', False, 'Mode: '),
            ('admin.enableServer=true', False, 'ok')):
        with tls_only(settings, own_ca) as (server, _):
            status = server.up().wait_healthy().exec('zkServer.sh', 'status')
            assert output in status.stdout, (settings, status)
            assert server.exec('nc', '-z', 'localhost', '2181').returncode != 0


def test_tls_server_without_a_quorum_is_unhealthy() -> None:
    with tls_only('server.1=zk:2888:3888 server.2=zk:2889:3889') as (
            server, _):
        server.up()
        wait_for(lambda: server.exec('nc', '-z', 'localhost', '2281')
                 .returncode == 0, 'the TLS port')
        status = server.exec('zkServer.sh', 'status')
        assert status.returncode == 1 and 'quorum' in status.stderr, status


def test_http_api_requires_a_client_certificate_under_mutual_tls() -> None:
    with tls_only('admin.portUnification=true') as (server, clients):
        address = server.up().wait_healthy().address
        stranger = certificates.Authority(server.project.directory)

        def status(scheme: str, *options: str) -> str:
            return attempt('curl', '-ks', '-o', server.project.directory +
                           '/reply', '-w', '%{http_code}', *options,
                           '%s://%s:8080/v1/whoami' % (scheme, address)).stdout

        assert status('http') == '403'
        assert status('https') == '403'
        assert status('https', '--cert', stranger.issue('eve')) in ('000',
                                                                    '403')
        assert status('https', '--cert', clients.issue('alice')) == '200'
        local = server.exec('curl', '-f', 'http://localhost:8080/v1/whoami')
        assert '403' in local.stderr, local


# ---- corral as process 1 ----

def test_docker_stop_keeps_the_lock_until_the_command_has_finished() -> None:
    """The worker needs a second to shut down, and its shell does not wait for
    it. It must get one SIGTERM, and hold its znode until it has finished."""
    worker = ('trap "echo terminated; stop=1" TERM; echo working; '
              'until [ "$stop" ]; do sleep 0.1; done; sleep 1; '
              'echo holders: $(corral ls /lock | grep -c __lock__)')
    with single() as server:
        servers = server.up().wait_healthy().address + ':2181'
        lock = ['lock', '/lock', '--']
        for wrapper in lock, ['guard', '--state', '/tmp/state', '--',
                              'corral', *lock]:
            name = run('docker', 'run', '--detach', '--network',
                       server.project.name + '_default', '--env',
                       'CORRAL_SERVERS=' + servers, '--entrypoint', 'corral',
                       IMAGE, *wrapper, 'sh', '-c', 'sh -c "$0" & wait',
                       worker).strip()
            try:
                wait_for(lambda: 'working' in run('docker', 'logs', name),
                         'the worker')
                run('docker', 'stop', '--time', '60', name)
                assert run('docker', 'wait', name) == '143\n'
                log = run('docker', 'logs', name)
                assert log == 'working\nterminated\nholders: 1\n', log
                assert server.exec('corral', 'contenders',
                                   '/lock').stdout == ''
            finally:
                run('docker', 'rm', '--force', '--volumes', name)


def script_fixture() -> Iterator[None]:
    with contextlib.suppress(named_tests.Skip):
        current_curator()  # The engine's network cannot reach Maven.
    docker_compose.enter_engine()
    # Java cannot read the limits of a cgroup that has no controllers.
    os.environ['JAVA_TOOL_OPTIONS'] = '-XX:-UseContainerSupport'
    docker_compose.load_image(BUILD, IMAGE)
    yield


if __name__ == '__main__':
    named_tests.main(globals())
