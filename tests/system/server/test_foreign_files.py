#!/usr/bin/env python3
"""Checks that the server and the container leave alone the files that they did
not create."""

import atexit
import os
import shutil
import subprocess
import tempfile
from pathlib import Path
from typing import Dict, Tuple

from harness import named_tests
from harness.checks import equal
from harness.corral_cli import Cli
from harness.corral_server import CorralServer
from harness.ensemble import Ensemble, NamedPorts
from harness.processes import capture, next_line
from harness.programs import BUILD, CORRALD

SMALL = 'diskReserve=0\npreAllocSize=1024\n'
TEXT = 'This file belongs to somebody else.\n'
top = tempfile.mkdtemp()
os.chmod(top, 0o755)
atexit.register(shutil.rmtree, top)


def plant(*parts: str) -> str:
    path = os.path.join(*parts)
    os.makedirs(os.path.dirname(path), exist_ok=True)
    Path(path).write_text(TEXT)
    return path


def read(path: str) -> str:
    return Path(path).read_text()


def corrald(*arguments: str) -> Tuple[int, str]:
    done = capture([CORRALD, *arguments])
    return done.returncode, done.stderr


def new_config() -> Tuple[str, str]:
    """Returns a new directory, and a zoo.cfg that keeps its data there."""
    directory = tempfile.mkdtemp(dir=top)
    with open(directory + '/zoo.cfg', 'w') as file:
        file.write('dataDir={0}/data\ndataLogDir={0}/log\nclientPort=0\n'
                   'clientPortAddress=127.0.0.1\nadmin.enableServer=false\n'
                   .format(directory) + SMALL)
    return directory, directory + '/zoo.cfg'


def test_a_first_start_refuses_to_destroy_files() -> None:
    for name in ('data/lock', 'data/reserve', 'data/checkpoint.copy/notes',
                 'data/checkpoint/notes', 'log/lock', 'log/log.next'):
        directory, config = new_config()
        path = plant(directory, name)
        for _ in range(2):  # The first attempt must not claim the directory.
            status, errors = corrald(config)
            equal((status != 0, read(path)), (True, TEXT))
            assert path.replace('/notes', '') + ': Corral needs' in errors


def test_an_import_refuses_to_destroy_files() -> None:
    source = tempfile.mkdtemp(dir=top)
    with CorralServer(SMALL) as server:
        Cli(server.hosts)('create', '/a')
        server.stop()
        equal(corrald('--export', source, server.directory + '/zoo.cfg')[0], 0)
    for name in ('data/importing/notes', 'data/reserve'):
        directory, config = new_config()
        path = plant(directory, name)
        command = ('--import', source, '--import-log', 'none', config)
        equal((corrald(*command)[0], read(path)), (1, TEXT))
        os.unlink(path)
        equal(corrald(*command)[0], 0)


def test_an_export_keeps_the_myid_of_another_server() -> None:
    with Ensemble(config=SMALL).running() as ensemble:
        Cli(ensemble.hosts)('create', '/a')
        member = ensemble.leader()
        member.stop()
        path = plant(top, 'export', '2', 'myid')
        status, errors = corrald('--export', top + '/export',
                                 member.config_path)
        equal((status, read(path)), (1, TEXT))
        assert path in errors, errors


def test_quarantine_moves_only_the_servers_files() -> None:
    with Ensemble(config=SMALL).running() as ensemble:
        member = ensemble.followers()[0]
        member.stop()
        path = plant(member.data_dir, 'log.1')
        equal(corrald('--quarantine', member.config_path)[0], 0)
        equal(read(path), TEXT)


def test_a_membership_change_keeps_unrelated_files() -> None:
    with NamedPorts(config=SMALL).running() as ensemble:
        member = ensemble.leader()
        paths = [plant(member.data_dir, 'members'),
                 plant(member.config_path + '.tmp')]
        member.corral('server', 'demote', str(ensemble.followers()[0].id))
        member.wait_log('members_written')
        member.stop()
        equal([read(path) for path in paths], [TEXT, TEXT])


def test_an_ephemeral_server_does_not_delete_similarly_named_directories(
) -> None:
    saved = tempfile.mkdtemp('.saved', 'corral-ephemeral.', '/dev/shm')
    atexit.register(shutil.rmtree, saved, True)
    path = plant(saved, 'notes')
    with subprocess.Popen([CORRALD, '--ephemeral'], stdout=subprocess.PIPE,
                          stderr=subprocess.DEVNULL) as process:
        next_line(process, 'its address')
        process.terminate()
    equal(read(path), TEXT)


def prepare_container(variables: Dict[str, str]) -> int:
    program = os.path.join(BUILD, 'corral-container')
    return subprocess.run([program, '/bin/true'], env=variables, timeout=20,
                          stderr=subprocess.DEVNULL).returncode


def test_the_container_keeps_a_zoo_cfg_in_the_data_directory() -> None:
    directory = tempfile.mkdtemp(dir=top)
    os.chmod(directory, 0o755)
    path = plant(directory, 'data', 'zoo.cfg')
    variables = {'ZOO_CONF_DIR': directory + '/missing',
                 'ZOO_DATA_DIR': directory + '/data',
                 'ZOO_DATA_LOG_DIR': directory + '/data'}
    equal((prepare_container(variables), read(path)), (1, TEXT))
    os.unlink(path)
    for _ in ('it generates the file', 'it replaces its own file'):
        equal(prepare_container(variables), 0)
        variables['ZOO_TICK_TIME'] = '1234'
    assert 'tickTime=1234' in read(path)


def test_the_container_keeps_a_mounted_jaas_conf() -> None:
    if os.geteuid() != 0:
        raise named_tests.Skip("Bitnami's fixed paths need a mount namespace")
    program = os.path.join(BUILD, 'corral-container')
    directory = tempfile.mkdtemp(dir=top)
    os.chmod(directory, 0o755)
    path = plant(directory, 'bitnami/zookeeper/conf/jaas.conf')
    for password in ('first', 'second'):
        subprocess.run(
            ['unshare', '-m', 'sh', '-ec', 'exec 3<"$1"; mount --bind "$0" '
             '/opt; exec /proc/self/fd/3 /bin/true', directory, program],
            check=True, timeout=20, env={
                'PATH': os.environ['PATH'], 'ZOO_ENABLE_AUTH': 'yes',
                'ZOO_CFG_dataDir': '/opt/data', 'ZOO_SERVER_USERS': 'bob',
                'ZOO_SERVER_PASSWORDS': password})
        equal(read(path), TEXT)
        assert password in read(directory + '/data/jaas.conf')


if __name__ == '__main__':
    named_tests.main(globals())
