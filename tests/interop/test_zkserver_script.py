#!/usr/bin/env python3
"""zkServer.sh behaves like ZooKeeper's script, and the health checks behave
like those of ZooKeeper's images."""

import os
import re
import shutil
import subprocess
from typing import Any, Dict, List, Tuple

from harness import named_tests, zkwire
from harness.certificates import Authority
from harness.checks import equal, wait_for
from harness.corral_cli import Cli
from harness.ensemble import Ensemble
from harness.processes import capture, end_hard, lives
from harness.programs import BUILD
from harness.replacement import Replacement
from harness.zookeeper_scripts import Installation, installed


def server(home: Installation, *words: str, status: int = 0,
           **env: str) -> str:
    done = home.run('zkServer.sh', *words, env=env)
    equal(done.returncode, status, done)
    return str(done.stdout)


def as_other_user(home: Installation, command: str, status: int) -> str:
    if os.geteuid() != 0:
        raise named_tests.Skip('only root can switch users')
    home.home.chmod(0o755)
    copies = home.home / 'copies'  # The build directory may be private.
    copies.mkdir(exist_ok=True)
    for name in 'corral', 'corral-scripts':
        shutil.copy(os.path.join(BUILD, name), copies)
    home.link_packages(copies / 'corral-scripts')
    return str(capture(
        ['setpriv', '--reuid=65534', '--regid=65534', '--clear-groups',
         'bin/zkServer.sh', command], status,
        **home.options({'PATH': '%s:/usr/bin:/bin' % copies})).stdout)


def life_cycle(home: Installation) -> List[Tuple[Any, ...]]:
    """Returns the results of a series of commands."""
    results: List[Tuple[Any, ...]] = []

    def run(*words: str) -> None:
        done = home.run('zkServer.sh', *words)
        text = re.sub(r'process \d+|version .*', 'N', done.stdout)
        results.append((
            words[:1], done.returncode, 'Usage: ' in done.stderr,
            text.replace(str(home.home), '').replace(str(home.port), 'PORT')))

    run()
    for command in 'stop', 'status', 'version', 'bogus', 'start':
        run(command)
    home.wait_serving()
    first = int(home.pid_file.read_text())
    for words in ['start'], ['status', 'zoo.cfg'], ['restart']:
        run(*words)
    home.wait_serving()
    second = int(home.pid_file.read_text())
    assert lives(second) and not lives(first)
    run('status', str(home.config))
    run('stop', 'conf/zoo.cfg')
    wait_for(lambda: not lives(second), 'the exit')
    assert not home.pid_file.exists()
    home.pid_file.write_text(str(second))  # as after a crash
    run('stop')
    run('status', 'missing.cfg')
    results[-1] = results[-1][:2]  # ZooKeeper lists the places it has searched
    home.configure('tickTime=never\n')
    run('start-foreground')
    results[-1] = results[-1][:1] + (results[-1][1] != 0,)
    return results + [tuple(os.listdir(home.home / 'logs'))]


def test_the_commands_give_the_results_of_zookeeper() -> None:
    with installed('zookeeper') as theirs, installed('packages') as ours:
        for expected, result in zip(life_cycle(theirs), life_cycle(ours)):
            equal(result, expected)


def test_restart_replaces_a_running_zookeeper_and_imports_its_data() -> None:
    with installed('zookeeper') as home:
        server(home, 'start')
        home.wait_serving()
        Cli(home.hosts)('create', '/kept', 'value')
        before = sorted(os.listdir(home.home / 'conf'))
        home.link('packages')
        assert 'already running' in server(home, 'start', status=1)
        for _ in 'the import', 'an ordinary start':
            equal(server(home, 'restart'), 'Stopping zookeeper ... STOPPED\n'
                  'Starting zookeeper ... STARTED\n')
            home.wait_serving()
            assert 'corral' in Cli(home.hosts)('4lw', 'srvr')
            equal(Cli(home.hosts)('get', '/kept'), 'value')
        equal(sorted(os.listdir(home.home / 'conf')), before)


def test_the_configuration_is_found_from_another_directory() -> None:
    with installed('packages') as home:
        other = home.home / 'old/conf'
        other.parent.mkdir()
        (home.home / 'conf').rename(other)
        (other / 'java.env').write_text(
            'ZOOPIDFILE=%s/run/zk.pid\nZOO_LOG_DIR=%s/out\n'
            'SERVER_JVMFLAGS=-Dzookeeper.4lw.commands.whitelist=ruok\n'
            % (home.home, home.home))
        server(home, 'start', str(other / 'zoo.cfg'), PATH='/usr/bin:/bin')
        home.wait_serving()
        equal(Cli(home.hosts)('4lw', 'ruok').strip(), 'imok')
        pid = int((home.home / 'run/zk.pid').read_text())
        equal(len(os.listdir(home.home / 'out')), 1)
        assert 'Mode: standalone' in server(home, 'status',
                                            ZOOCFGDIR=str(other))
        (other / 'zoo.cfg').rename(other / 'renamed.cfg')
        server(home, '--config', str(other), 'stop', 'renamed.cfg')
        assert not lives(pid)


def test_a_shell_can_run_the_scripts_through_links() -> None:
    with installed('packages') as home:
        (home.home / 'my bin').mkdir()
        (home.home / 'my bin/zk').symlink_to('../bin/zkServer.sh')
        options = home.options({'PATH': '%s/bin:/usr/bin:/bin' % home.home})
        for words in (['bash', 'bin/zkServer.sh'], ['sh', 'my bin/zk'],
                      ['bash', 'zkServer.sh'],
                      ['sh', '-c', 'cd bin; sh zkServer.sh "$0"']):
            command = capture([*words, 'print-cmd'], 0, **options).stdout
            assert os.path.samefile(command.split("'")[-2], home.config), words
        shutil.copy(home.home / 'bin/zkServer.sh', home.home / 'conf')
        done = capture(['conf/zkServer.sh', 'version'], 127, **options)
        assert 'instead of copying it' in done.stderr, done


def test_the_server_has_the_process_id_of_the_script() -> None:
    with installed('packages') as home:
        process = subprocess.Popen(
            ['bash', 'bin/zkServer.sh', 'start-foreground'],
            stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL,
            **home.options())
        try:
            home.wait_serving()
            assert os.path.samefile('/proc/%d/exe' % process.pid,
                                    os.path.join(BUILD, 'corrald'))
            process.terminate()
            equal(process.wait(60), 0)
        finally:
            end_hard(process)


def test_a_failed_start_is_reported_and_leaves_no_pid_file() -> None:
    with installed('packages') as home:
        server(home, 'start', status=1, ZOO_DATADIR_AUTOCREATE_DISABLE='1')
        assert 'FAILED TO WRITE PID' in server(
            home, 'start', status=1, ZOOPIDFILE=str(home.config / 'pid'))
        assert 'FAILED TO START' in server(home, 'start', 'missing.cfg',
                                           status=1)
        equal(os.listdir(home.home / 'data'), [])
        home.configure('tickTime=never\n')
        done = home.run('zkServer.sh', 'start')
        if done.returncode == 0:  # The machine was stalled for a second.
            server(home, 'stop')
        else:
            equal(done.stdout, 'Starting zookeeper ... FAILED TO START\n')
        assert not home.pid_file.exists()
        log, = (home.home / 'logs').iterdir()
        assert 'tickTime' in log.read_text()


def test_stop_works_with_an_invalid_configuration_and_with_crlf() -> None:
    with installed('packages') as home:
        home.pid_file.write_text('0')  # must not signal the process group
        server(home, 'stop')
        server(home, 'start')
        pid = int(home.pid_file.read_text())
        home.config.write_bytes(b'\xef\xbb\xbfdataDir = %s/data \r\n'
                                b'tickTime=never\r\n' % bytes(home.home))
        server(home, 'stop')
        assert not lives(pid)


def test_only_the_bitnami_health_check_passes_without_a_quorum() -> None:
    with installed('image') as home, Ensemble().running() as e:
        member = e.servers[0]
        directory = os.path.dirname(member.config_path)
        env: Dict[str, str] = {'PATH': BUILD, 'ZOO_CONF_DIR': directory,
                               'ZOO_HC_TIMEOUT': '20'}

        def statuses(seconds: str) -> List[int]:
            return [home.run(*words, env=env).returncode for words in (
                ['healthcheck.sh'], ['zkServer.sh', 'status'],
                ['cub', 'zk-ready', member.hosts, seconds])]

        equal(statuses('20'), [0, 0, 0])
        for other in e.servers[1:]:
            other.kill()
        wait_for(lambda: not member.mode(), 'the loss of the quorum')
        equal(statuses('1'), [0, 1, 1])
        member.kill()
        equal(statuses('1'), [1, 1, 1])


def test_no_health_check_passes_on_a_voter_that_imported_nothing() -> None:
    """With the foreign CA, the checks must fall back to the admin port."""
    with installed('image') as home, Replacement().running() as servers:
        authority = Authority(str(home.home))
        foreign = Authority(str(home.home), 'foreign')
        member = servers.servers[0]
        with zkwire.open_session(member.address) as conn:
            conn.must('create', path='/app')
        member.stop()
        member.enable_http()
        servers.replaced.add(member.id)
        plain = servers.config_text(member)
        tls = plain.replace('clientPort', 'secureClientPort') + (
            'ssl.keyStore.location=%s\nssl.trustStore.type=PEM\n'
            'ssl.trustStore.location=' % authority.issue('server'))
        env = {'PATH': BUILD + ':/usr/bin', 'ZOO_HC_TIMEOUT': '20',
               'ZOO_CONF_DIR': os.path.dirname(member.config_path)}
        for message, health in (('replace the next ZooKeeper server', 0),
                                ('searched: ', 1)):
            for text in plain, tls + authority.file, tls + foreign.file:
                servers.rewritten[member.id] = text + '\n'
                member.start().wait_until(
                    lambda: message in member.log_text(member.log_start),
                    'the diagnosis', 30)
                equal([home.run(*words, env=env).returncode for words in (
                    ['healthcheck.sh'], ['zkServer.sh', 'status'],
                    ['cub', 'zk-ready', member.hosts, '1'])],
                    [health, 1, 1], text)
                member.stop()
            member.wipe()


def test_print_cmd_prints_a_command_that_starts_the_server() -> None:
    with installed('packages') as home:
        home.configure('tickTime=never\n')
        done = capture(['/bin/sh', '-c', server(home, 'print-cmd')], 1)
        assert 'tickTime' in done.stderr, done
        home.configure()
        command = server(home, 'print-cmd', JVMFLAGS='-Dzookeeper.maxCnxns=9 '
                         "-Djava.security.auth.login.config=/it's/$absent")
        done = capture(['/bin/sh', '-c', command.replace(
            '--import-first', '--check-config')], 1)
        assert "/it's/$absent: No such file" in done.stderr, done
        server(home, 'print-cmd', status=1, JVMFLAGS='@options')


def test_a_pid_file_that_names_another_program_is_stale() -> None:
    other = subprocess.Popen(['cat'], stdin=subprocess.PIPE)
    try:
        with installed('packages') as home:
            for command in 'stop', 'start':
                home.pid_file.write_text(str(other.pid))
                server(home, command)
                equal(other.poll(), None)
    finally:
        end_hard(other)


def test_stop_fails_if_the_server_belongs_to_another_user() -> None:
    with installed('packages') as home:
        server(home, 'start')
        (home.home / 'data').chmod(0o777)
        assert 'already running' in as_other_user(home, 'start', 1)
        for mode in 0o777, 0o700:
            (home.home / 'data').chmod(mode)
            assert 'FAILED TO STOP' in as_other_user(home, 'stop', 1)
            assert lives(int(home.pid_file.read_text()))


def test_status_needs_only_the_client_port() -> None:
    with installed('packages') as home:
        secret = home.home / 'conf/secret'
        secret.write_text('x' * 32)
        secret.chmod(0o600)
        home.configure('quorumSecretFile=%s\n' % secret)
        server(home, 'start')
        home.wait_serving()
        home.configure('quorumSecretFile=%s\ntickTime=never\nserver.1=?\n'
                       'server.2=127.0.0.1:1:2\n' % secret)
        assert 'Mode: standalone' in server(home, 'status')
        home.configure('quorumSecretFile=%s\n' % secret)
        assert 'Mode: standalone' in as_other_user(home, 'status', 0)


def test_java_env_sees_the_script_and_the_command() -> None:
    with installed('packages') as home:
        (home.home / 'conf/java.env').write_text(
            'case $0:$1 in */zkServer.sh:start)\n'
            '  JVMFLAGS=-Dzookeeper.4lw.commands.whitelist=ruok;;\n'
            '*/zkCli.sh:-server)\n'
            '  JVMFLAGS=-Djava.security.auth.login.config=absent\nesac\n')
        server(home, 'restart')
        home.wait_serving()
        equal(Cli(home.hosts)('4lw', 'ruok').strip(), 'imok')
        assert 'absent' in home.run('zkCli.sh', '-server', home.hosts,
                                    'version').stderr


def test_java_env_applies_after_a_change_of_directory() -> None:
    with installed('packages') as home:
        (home.home / 'conf/zookeeper-env.sh').write_text('cd /\n')
        (home.home / 'conf/java.env').write_text('JVMFLAGS=@options\n')
        home.home.chmod(0o755)
        done = capture(['bin/zkServer.sh', 'start'], 1, **home.options())
        assert '@options' in done.stderr, done


def test_a_first_start_fails_if_zookeeper_used_other_directories() -> None:
    with installed('packages') as home:
        home.home.chmod(0o755)
        (home.home / 'other').mkdir()
        shutil.copy(home.config, home.home / 'other')
        home.config.write_text(home.config.read_text().replace(
            '%s/data' % home.home, 'data'))
        script = home.home / 'conf/zookeeper-env.sh'
        cases = (('ZOOCFGDIR=%s/other' % home.home, 'other/zoo.cfg'),
                 ('cd other', 'use absolute paths'))
        for text, cause in cases:
            script.write_text(text)
            done = home.run('zkServer.sh', 'start-foreground', 'zoo.cfg')
            assert done.returncode == 1 and cause in done.stderr, done
        for text in 'cd other; cd ..', cases[0][0], cases[1][0]:
            script.write_text(text)
            server(home, 'restart', 'zoo.cfg')
            home.wait_serving()


def test_the_configuration_is_found_in_etc_of_the_prefix() -> None:
    with installed('packages') as home:
        (home.home / 'etc').mkdir()
        (home.home / 'conf').rename(home.home / 'etc/zookeeper')
        (home.home / 'etc/zookeeper/own.cfg').touch()
        done = home.run('zkServer.sh', 'status', 'own.cfg')
        assert 'bin/../etc/zookeeper/own.cfg' in done.stderr, done


def test_a_failure_in_java_env_is_reported_without_a_start() -> None:
    with installed('packages') as home:
        (home.home / 'conf/java.env').write_text('. /absent/secrets.env\n')
        for script, command in (('zkServer.sh', 'stop'),
                                ('zkCli.sh', 'version')):
            done = home.run(script, command)
            equal(done.returncode, 0)
            assert done.stderr.startswith(script + ': cannot evaluate'), done


def test_the_java_env_of_a_usual_installation_is_not_skipped() -> None:
    if capture(['unshare', '--mount', 'true']).returncode != 0:
        raise named_tests.Skip('mount namespaces are not available')
    with installed('packages') as home:
        other = home.home / 'other'
        (home.home / 'conf').rename(other)

        def print_cmd(*words: str, status: int, **env: str) -> str:
            return str(capture(
                ['unshare', '--mount', 'sh', '-ec', """
                 mount -t tmpfs none /etc; mkdir /etc/zookeeper
                 echo JVMFLAGS=-Dzookeeper.maxCnxns=7 >/etc/zookeeper/java.env
                 exec bin/zkServer.sh print-cmd "$@" """, 'sh', *words],
                status, merge=True, **home.options(env)).stdout)

        assert 'set ZOOCFGDIR' in print_cmd('absent.cfg', status=1)
        file = str(other / 'zoo.cfg')
        assert '/etc/zookeeper/java.env' in print_cmd(file, status=1)
        assert 'maxCnxns=7' in print_cmd(file, status=0,
                                         ZOOCFGDIR='/etc/zookeeper')
        assert 'maxCnxns' not in print_cmd(file, status=0,
                                           ZOOCFGDIR=str(other))


if __name__ == '__main__':
    named_tests.main(globals())
