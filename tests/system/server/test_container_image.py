#!/usr/bin/env python3
"""Runs the image's own files in a mount namespace, without a container engine.
A stand-in for corrald prints the configuration with which it would start."""

import atexit
import os
import re
import shutil
import sys
import tempfile
from pathlib import Path
from typing import Any, Dict, List, Optional, Tuple

from harness import SOURCE, named_tests
from harness.checks import equal
from harness.processes import capture
from harness.programs import BUILD

sys.path.append(os.path.join(SOURCE, 'tools', 'container'))
import image  # noqa: E402

CORRALD = '#!/bin/sh\necho "pid=$$"; echo "file=$2"; cat "$2"\n'
# The machine's /usr supplies the shell and the libraries.
ENTER = '''root=$1 volumes=$2; shift 2
mount --bind "$root" "$root"
mount -t overlay -o "lowerdir=$root/image-usr:/usr" none "$root/usr"
for name in dev proc; do mount --rbind /$name "$root/$name"; done
for path in $volumes; do mount --bind "$root$path" "$root$path"; done
echo "shell=$$"
exec chroot "$root" env -C /apache-zookeeper-3.9.9-bin "$@"'''
BITNAMI_DATA = '/bitnami/zookeeper/data'
CONFLUENT_DIRS = '/var/lib/zookeeper/data', '/var/lib/zookeeper/log'
BITNAMI = {'ALLOW_ANONYMOUS_LOGIN': 'yes'}
CONFLUENT = {'ZOOKEEPER_CLIENT_PORT': '2181'}

top = Path(tempfile.mkdtemp())
atexit.register(shutil.rmtree, top)


def template() -> Path:
    path = top / 'template'
    if not path.exists():
        tree = image.own_files(BUILD, 0)
        for name, target in image.SYSTEM_LINKS.items():
            tree.link(name, target)
        tree.file('usr/bin/corrald', CORRALD.encode(), 0o755)
        path.write_bytes(tree.tar())
    return path


class Container:
    """volumes lists the mount points of the user's volumes."""

    def __init__(self, volumes: str, **variables: str) -> None:
        self.root = Path(tempfile.mkdtemp(dir=top))
        if os.geteuid() != 0 or capture(
                ['unshare', '-m', 'mount', '-t', 'overlay', '-o',
                 'lowerdir=%s:/usr' % self.root, 'none', '/usr']).returncode:
            raise named_tests.Skip('needs root and overlay mounts')
        self.volumes, self.variables = volumes, variables
        self.root.chmod(0o755)
        capture(['tar', '-xpf', template(), '-C', self.root], 0)
        (self.root / 'usr').rename(self.root / 'image-usr')
        for path in ['usr', 'dev', 'proc', *volumes.split()]:
            self.path(path).mkdir(parents=True, exist_ok=True)

    def path(self, path: str) -> Path:
        return self.root / path.lstrip('/')

    def write(self, path: str, text: str = '') -> 'Container':
        self.path(path).parent.mkdir(parents=True, exist_ok=True)
        self.path(path).write_text(text)
        return self

    def run(self, *command: str, status: int = 0) -> Any:
        return capture(
            ['unshare', '-m', 'sh', '-ec', ENTER, 'sh', self.root,
             self.volumes, *image.VARIABLES,
             *map('='.join, self.variables.items()),
             *(command or ['/docker-entrypoint.sh'])], status,
            env={'PATH': '/usr/bin:/usr/sbin'})

    def start(self, *command: str) -> Dict[str, str]:
        """Returns the lines that the stand-in prints."""
        return dict(line.split('=', 1) for line in
                    self.run(*command).stdout.splitlines() if '=' in line)

    def directories(self) -> Tuple[str, Optional[str]]:
        found = self.start()
        return found['dataDir'], found.get('dataLogDir')


def test_a_shell_can_run_each_start_script_and_the_pid_stays() -> None:
    container = Container('/data')
    for shell in 'env', 'bash', 'sh':
        for command in (['/usr/bin/zkServer.sh', 'start-foreground'],
                        ['/docker-entrypoint.sh', '/etc/confluent/docker/run'],
                        ['/entrypoint.sh', '/run.sh']):
            found = container.start(shell, *command)
            equal((found['pid'], found['dataDir']), (found['shell'], '/data'))


def test_a_script_passes_on_a_variable_that_is_no_shell_name() -> None:
    container = Container('/bitnami', **{'ZOO_CFG_fips-mode': 'false'})
    equal(container.start('/run.sh')['fips-mode'], 'false')


def test_the_argument_of_run_sh_selects_the_configuration() -> None:
    container = Container('/bitnami').write('/own.cfg', 'dataDir=/bitnami/a\n')
    equal(container.start('/run.sh', '/own.cfg')['dataDir'], '/bitnami/a')


def test_the_dockerfile_defines_the_same_variables() -> None:
    text = Path(SOURCE, 'Dockerfile').read_text().replace('\\\n', '')
    line, = re.findall('^ENV (.*)', text, re.M)
    equal(tuple(line.split()), image.VARIABLES)


def test_the_variables_of_the_image_have_no_effect() -> None:
    for volumes, variables in (('/data', {'ZOO_MY_ID': '1'}),
                               ('/bitnami', BITNAMI),
                               ('/var/lib/zookeeper/data', CONFLUENT)):
        container = Container(volumes, **variables)
        unset = ['-u' + pair.split('=')[0] for pair in image.VARIABLES]
        done = container.run('corral-container', '--check')
        without = container.run('env', *unset, 'corral-container', '--check')
        equal(done.stdout.splitlines()[1:], without.stdout.splitlines()[1:])
        equal(done.stderr, '')


def test_a_start_command_can_write_the_server_id() -> None:
    command = 'echo 3 >$ZOO_DATA_DIR/myid; exec zkServer.sh start-foreground'
    for volumes in '/data', '/datalog':
        for entrypoint in 'env', '/docker-entrypoint.sh':
            container = Container(volumes)
            found = container.start(entrypoint, 'sh', '-c', command)
            equal(container.path(found['dataDir'] + '/myid').read_text(),
                  '3\n')


def test_a_myid_file_in_utf16_is_not_overwritten() -> None:
    container = Container('/data')
    container.path('/data/myid').write_text('3\n', 'utf-16')
    container.run('/docker-entrypoint.sh', 'true')
    container.start()
    equal(container.path('/data/myid').read_text('utf-16'), '3\n')


def test_bitnami_keeps_the_log_where_it_is() -> None:
    for volumes, logs, expected in (
            ('/bitnami', '', None),
            ('/bitnami /datalog', '', '/datalog'),
            ('/bitnami /datalog', '/datalog/version-2', '/datalog'),
            ('/bitnami /datalog', '/datalog', '/datalog'),
            ('/bitnami /datalog', BITNAMI_DATA + '/version-2', None),
            ('/bitnami /datalog', BITNAMI_DATA + '/version-2 /datalog',
             '/datalog'),
            ('/bitnami /datalog', BITNAMI_DATA + ' /datalog', None)):
        container = Container(volumes, **BITNAMI)
        container.write(BITNAMI_DATA + '/version-2/snapshot.0')
        for directory in logs.split():
            container.write(directory + '/log.1')
        equal(container.directories(), (BITNAMI_DATA, expected), logs)


def test_bitnami_with_two_logs_names_the_variable_that_selects_one() -> None:
    container = Container('/bitnami /datalog', **BITNAMI)
    container.write(BITNAMI_DATA + '/log.1').write('/datalog/log.1')
    assert 'ZOO_CFG_dataLogDir=/datalog' in container.run().stderr
    container.variables['ZOO_CFG_dataLogDir'] = '/datalog'
    equal(container.directories(), (BITNAMI_DATA, '/datalog'))


def test_confluent_variables_do_not_move_directories_in_use() -> None:
    own = '/own/data', '/own/log'
    zookeepers = [path + '/version-2/any' for path in CONFLUENT_DIRS]

    def corrals(data: str, log: str) -> List[str]:
        return [data + '/state.0', log + '/log.1', log + '/lock']

    for files, expected in ((['/own/other'], own),
                            (zookeepers, CONFLUENT_DIRS),
                            (corrals(*CONFLUENT_DIRS), CONFLUENT_DIRS),
                            (zookeepers + corrals(*own), own)):
        container = Container(
            ' '.join(['/own', *CONFLUENT_DIRS]), ZOOKEEPER_DATA_DIR=own[0],
            ZOOKEEPER_DATA_LOG_DIR=own[1], **CONFLUENT)
        for path in files:
            container.write(path)
        equal(container.directories(), expected, files)
        equal("as Confluent's image does" in container.run().stderr,
              expected != own)


def test_a_mounted_file_that_misses_the_data_prevents_startup() -> None:
    for variables, data, config, data_dir, remedy in (
            # Bitnami's working directory is the root directory.
            (BITNAMI, BITNAMI_DATA, '/opt/bitnami/zookeeper/conf/zoo.cfg',
             BITNAMI_DATA[1:], 'configure an absolute path'),
            # Confluent's image ignores this file.
            (CONFLUENT, CONFLUENT_DIRS[0], '/conf/zoo.cfg', '/data',
             'mount it at the configured directory')):
        container = Container(data, **variables)
        container.write(config, 'clientPort=2181\ndataDir=%s\n' % data_dir)
        equal(container.start()['file'], config)
        container.write(data + '/version-2/snapshot.0')
        message = container.run(status=1).stderr
        assert 'data in %s,' % data in message and remedy in message, message
        container.write(config, 'clientPort=2181\ndataDir=%s\n' % data)
        equal(container.start()['dataDir'], data)


def test_zoo_conf_dir_does_not_hide_a_mounted_file() -> None:
    container = Container('/data', ZOO_CONF_DIR='/logs')
    container.write('/conf/zoo.cfg', 'dataDir=/data/own\n')
    equal(container.start()['dataDir'], '/data/own')


def test_zookeepers_data_on_an_anonymous_volume_allows_startup() -> None:
    container = Container('/datalog').write('/data/version-2/snapshot.0')
    equal(container.directories(), ('/datalog/corral-data', '/datalog'))


if __name__ == '__main__':
    named_tests.main(globals())
