#!/usr/bin/env python3
"""Tests the error handling of contrib/kubernetes/corral-pod, which needs no
cluster. The tests in tests/real cover its behavior on Kubernetes.

    test_pod_script.py [TEST...]

The exit status is 77 if network namespaces are not available."""

import contextlib
import os
import signal
import subprocess
import sys
import tempfile
from typing import Iterator, List, Optional

from harness import SOURCE, named_tests
from harness.checks import equal, wait_for
from harness.ensemble import Ensemble
from harness.programs import BUILD

sys.path.insert(0, os.path.join(SOURCE, 'tests', 'bench'))
import names  # noqa: E402

SCRIPT = os.path.join(SOURCE, 'contrib', 'kubernetes', 'corral-pod')


class Pod:
    """The only pod of a StatefulSet."""

    def __init__(self, directory: str, **variables: str) -> None:
        self.data = os.path.join(directory, 'data')
        self.log = os.path.join(directory, 'log')
        self.process: Optional[subprocess.Popen[bytes]] = None
        self.env = {
            'PATH': BUILD + ':' + os.environ['PATH'],
            'POD': 'corral-0', 'SERVICE': 'headless', 'DATA': self.data,
            'CORRAL_AUTH': 'digest:super:test', 'CONFIG': 'preAllocSize=1024',
            **variables}
        os.mkdir(self.data)

    def run(self, *command: str) -> 'subprocess.CompletedProcess[str]':
        return subprocess.run(command, env=self.env, capture_output=True,
                              text=True, timeout=30)

    def start(self, expected: str = 'event=serving') -> None:
        with open(self.log, 'w') as log:
            self.process = subprocess.Popen(
                [SCRIPT, 'start'], env=self.env, stdout=log, stderr=log,
                start_new_session=True)
        wait_for(lambda: expected in self.output(), expected, 60)

    def output(self) -> str:
        with open(self.log) as log:
            return log.read()

    def kill(self) -> None:
        if self.process:
            with contextlib.suppress(ProcessLookupError):
                os.killpg(self.process.pid, signal.SIGKILL)
            self.process.wait()
            self.process = None

    def wait(self) -> int:
        assert self.process
        return self.process.wait(30)


@contextlib.contextmanager
def new_pod(**variables: str) -> Iterator[Pod]:
    with tempfile.TemporaryDirectory(prefix='pod-') as directory:
        pod = Pod(directory, **variables)
        try:
            yield pod
        finally:
            pod.kill()


def test_invalid_environment_variable_is_named_in_the_error() -> None:
    for name, value, message in (
            ('SERVICE', '', 'SERVICE must be'),
            ('REPLICAS', '08', 'REPLICAS must be'),
            ('QUORUM_WAIT_SECONDS', '5m', 'QUORUM_WAIT_SECONDS must be'),
            ('CORRAL_AUTH', 'digest:super:', 'CORRAL_AUTH must be'),
            ('CORRAL_AUTH', 'digest:super:a\r\nb\r\n', 'a line break')):
        with new_pod(**{name: value}) as pod:
            result = pod.run(SCRIPT, 'start')
            assert result.returncode == 2 and message in result.stderr, result


def test_empty_pod_creates_no_ensemble_without_the_kubernetes_api() -> None:
    with new_pod(BOOTSTRAP_CONFIGMAP='corral-bootstrap') as pod:
        pod.start('cannot read the scale of StatefulSet corral')
        assert pod.process
        pod.process.terminate()
        assert pod.wait() == 143
        assert os.listdir(pod.data) == ['myid']


def test_pod_with_data_starts_without_the_kubernetes_api() -> None:
    with new_pod() as pod:
        pod.start()
        assert pod.run('corral', 'create', '/kept').returncode == 0
        pod.kill()
        pod.env['BOOTSTRAP_CONFIGMAP'] = 'corral-bootstrap'
        pod.start()
        assert pod.run('corral', 'get', '/kept').returncode == 0


def test_leader_stores_the_membership_of_a_new_ensemble() -> None:
    with new_pod(CONFIG='preAllocSize=1024\nstandaloneEnabled=false') as pod:
        pod.start()
        pod.kill()
        config = os.path.join(pod.data, 'zoo.cfg')
        assert 'dynamicConfigFile=' not in pod.run('cat', config).stdout
        pod.env['BOOTSTRAP_CONFIGMAP'] = 'corral-bootstrap'
        pod.start('event=members_written')
        assert 'dynamicConfigFile=' in pod.run('cat', config).stdout


def test_storing_the_membership_keeps_a_server_that_is_down() -> None:
    """Calls the function directly, because three pods cannot share a host."""
    def store_membership() -> str:
        """Returns the messages."""
        return subprocess.run(
            ['sh', '-c', '. "$0"; log() { echo "$*" >&2; }; store_membership',
             os.path.join(os.path.dirname(SCRIPT), 'pod', 'reconcile.sh')],
            env={'PATH': BUILD + ':' + os.environ['PATH'],
                 'data': leader.directory, 'ordinal': str(leader.id - 1),
                 'socket': '/dev/shm/%d.sock' % leader.id},
            capture_output=True, text=True, timeout=60).stderr

    with Ensemble() as e:
        for member in e.servers:
            member.config += 'operatorSocket=/dev/shm/%d.sock\n' % member.id
        leader = e.running().leader()
        members = leader.corral('server', 'list')
        e.followers()[0].kill()
        equal(store_membership(), '')
        leader.wait_log('event=members_written')
        equal(leader.corral('server', 'list'), members)
        # A stored membership needs no request, and therefore no server.
        leader.kill()
        equal(store_membership(), '')
        leader.write_files()
        assert 'cannot store the membership' in store_membership()


def test_refused_recovery_does_not_prevent_later_starts() -> None:
    with new_pod() as pod:
        result = pod.run(SCRIPT, 'new-ensemble')
        assert result.returncode == 1 and 'has no data' in result.stderr
        # Release 0.3.0 left the request behind when corrald refused it.
        open(os.path.join(pod.data, 'new-ensemble'), 'w').close()
        pod.start()
        assert 'cannot create a new ensemble' in pod.output()
        assert 'new-ensemble' not in os.listdir(pod.data)


def test_new_ensemble_command_passes_its_options_to_the_server() -> None:
    with new_pod() as pod:
        pod.start()
        assert pod.run(SCRIPT, 'new-ensemble', '--yes').returncode == 2
        for options in '', ('--keep-sessions --no-lock-wait '
                            '--min-zxid 0x100000000'):
            result = pod.run(SCRIPT, 'new-ensemble', *options.split())
            assert result.returncode == 0, result
            pod.wait()
            pod.kill()
            pod.start()
            assert 'cannot create' not in pod.output(), pod.output()
            assert ('Sessions closed' in pod.output()) == (not options)


def test_pod_restores_its_own_server_line_in_zoo_cfg() -> None:
    """Release 0.2.0 dropped the line of a pod that had been removed."""
    with new_pod() as pod:
        pod.start()
        pod.kill()
        path = os.path.join(pod.data, 'zoo.cfg')
        with open(path, 'w') as file:
            file.write('server.2=corral-1.headless:2888:3888;2181\n')
        pod.start('event=starting')
        with open(path) as file:
            assert 'server.1=corral-0.headless:' in file.read()


def test_stored_rollback_lines_do_not_make_the_secret_optional() -> None:
    """Release 0.7.0 wrote these lines to every volume."""
    with new_pod() as pod:
        with open(os.path.join(pod.data, 'extra.cfg'), 'w') as file:
            file.write(
                'tickTime=1234\n'
                '# Lets the pods of Corral 0.4.0 and older use the shared '
                'secret.\nquorumSecretFile=%s/quorum.secret\n'
                'quorumSecretRequired=false\n' % pod.data)
        pod.start()
        pod.kill()
        pod.start()
        config = pod.run('cat', os.path.join(pod.data, 'zoo.cfg')).stdout
        assert 'tickTime=1234' in config, config
        assert config.count('quorumSecretFile=') == 1, config
        assert 'quorumSecretRequired' not in config, config


def test_pod_starts_on_a_full_volume() -> None:
    with new_pod() as pod:
        subprocess.run(['mount', '-t', 'tmpfs', '-o', 'size=40m', 'none',
                        pod.data], check=True)
        try:
            pod.start()
            pod.kill()
            pod.run('cp', '/dev/zero', os.path.join(pod.data, 'full'))
            pod.env['CONFIG'] += '\ntickTime=1000'
            pod.start()
            assert 'cannot write %s/zoo.cfg' % pod.data in pod.output()
        finally:
            pod.kill()
            subprocess.run(['umount', '--lazy', pod.data], check=True)


def test_pod_gets_the_full_name_from_the_hosts_file() -> None:
    with new_pod(DOMAIN='shop.svc') as pod:
        pod.start()
        assert '=corral-0.headless.shop.svc.example.internal:2888' in \
            pod.run('cat', os.path.join(pod.data, 'zoo.cfg')).stdout


def run_backup_job(pod: Pod, backups: str) -> int:
    return subprocess.run(
        [os.path.join(os.path.dirname(SCRIPT), 'corral-backup-job'),
         'corral', '2'], env=pod.env, cwd=backups, capture_output=True,
        timeout=30).returncode


def start_and_back_up(pod: Pod, backups: str, names: List[str]) -> None:
    pod.start()
    pod.env['CORRAL_SERVERS'] = 'localhost:2181'
    pod.env['CORRAL_AUTH'] = 'digest:super:test'
    for name in names:
        assert pod.run('corral', 'backup',
                       os.path.join(backups, name)).returncode == 0


def test_backup_job_deletes_old_backups_only_after_a_success() -> None:
    old = ['corral-2.20200101T000000Z.backup',
           'corral.20200101T000000Z.backup', 'corral.20200102T000000Z.backup']
    with new_pod() as pod, tempfile.TemporaryDirectory() as backups:
        start_and_back_up(pod, backups, old)
        pod.env['CORRAL_AUTH'] = 'digest:super:wrong'
        assert run_backup_job(pod, backups) == 6
        assert sorted(os.listdir(backups)) == old
        pod.env['CORRAL_AUTH'] = 'digest:super:test'
        assert run_backup_job(pod, backups) == 0
        *kept, new = sorted(os.listdir(backups))
        assert kept == [old[0], old[2]]
        assert pod.run('corral', 'backup', 'verify',
                       os.path.join(backups, new)).returncode == 0


def test_backup_job_keeps_the_last_backup_of_an_emptied_ensemble() -> None:
    old = ['corral.2020010%dT000000Z.backup' % day for day in range(1, 6)]
    with tempfile.TemporaryDirectory() as backups:
        with open(os.path.join(backups, old[0]), 'w') as file:
            file.write('a format that this release cannot verify')
        with new_pod() as pod:
            start_and_back_up(pod, backups, old[1:3])
        with new_pod() as pod:
            start_and_back_up(pod, backups, old[3:])
            assert run_backup_job(pod, backups) == 0
        assert sorted(os.listdir(backups))[:-1] == [old[0], old[2], old[4]]


def script_fixture() -> Iterator[None]:
    if not names.enter():
        raise named_tests.Skip('cannot create a network namespace')
    subprocess.run(['ip', 'link', 'set', 'lo', 'up'], check=True)
    subprocess.run(['mount', '-t', 'tmpfs', 'none', '/dev/shm'], check=True)
    with tempfile.NamedTemporaryFile('w') as hosts:
        print('127.0.0.1 localhost corral-0.headless\n'
              '127.0.0.1 corral-0.headless.shop.svc.example.internal',
              file=hosts, flush=True)
        subprocess.run(['mount', '--bind', hosts.name, '/etc/hosts'],
                       check=True)
        yield


if __name__ == '__main__':
    named_tests.main(globals())
