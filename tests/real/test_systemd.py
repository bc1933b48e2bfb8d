#!/usr/bin/python3
"""Runs corral.service, corral guard and corral lock under a real systemd.

Run as root: tests/real/test_systemd.py [TEST...]"""

import contextlib
import json
import os
import re
import tempfile
from typing import Any, Dict, Iterator, List, Sequence

import real_system  # This import makes the modules below available.
from harness import named_tests
from harness.checks import wait_for
from harness.programs import BUILD
from real_system import SOURCE, Result, attempt

PATHS = {'@bindir@': '/usr/local/bin', '@sysconfdir@': '/etc',
         '@pkglibexecdir@': '/usr/local/libexec', '@docdir@': '/usr/share/doc'}
GUARD = 'corral guard --state /run/worker.state -- '
LOCK = 'corral lock /lock -- '
# Takes a second to shut down, and reports each SIGTERM.
WORKER = '''#!/bin/bash
exec >>/run/worker.log
trap 'echo terminated; stop=yes' TERM
echo working
[ -z "$NOTIFY_SOCKET" ] || systemd-notify --ready --pid=$$ --status=working
until [ "$stop" ]; do sleep 0.1; done 2>/dev/null
for _ in {1..10}; do sleep 0.1; done
echo "holders: $(corral --servers localhost:2181 ls /lock | grep -c __lock__)"
'''
# The prefix of a command that runs in the machine.
INSIDE: Sequence[str] = named_tests.UNSET


def try_run(script: str) -> Result:
    return attempt(*INSIDE, 'sh', '-ec', script)


def run(script: str) -> str:
    return real_system.run(*INSIDE, 'sh', '-ec', script)


def put(path: str, content: bytes) -> None:
    with tempfile.TemporaryFile() as file:
        file.write(content)
        file.seek(0)
        real_system.run(*INSIDE, 'install', '-D', '/dev/stdin', path,
                        stdin=file)


def read(path: str) -> bytes:
    with open(path, 'rb') as file:
        return file.read()


def install() -> None:
    """Installs the programs with this machine's libraries, and the service."""
    for name in 'corrald', 'corral':
        program = os.path.join(BUILD, name)
        put('/usr/local/bin/' + name, read(program))
        for library in re.findall(r'=> (/\S+)',
                                  real_system.run('ldd', program)):
            if try_run('test -e ' + library).returncode != 0:
                put(library, read(library))
    for name, path in (
            ('corral.service.in', '/etc/systemd/system/corral.service'),
            ('corral.conf.in', '/etc/sysusers.d/corral.conf'),
            ('zoo.cfg.in', '/etc/corral/zoo.cfg'),
            ('corral-ports', '/usr/local/libexec/corral-ports')):
        text = read(os.path.join(SOURCE, 'contrib', 'systemd', name)).decode()
        for placeholder, value in PATHS.items():
            text = text.replace(placeholder, value)
        put(path, text.encode())
    put('/usr/local/bin/worker', WORKER.encode())
    run('echo 127.0.0.1 localhost >/etc/hosts; ldconfig; systemd-sysusers; '
        'chmod 644 /etc/systemd/system/corral.service; '
        'systemctl daemon-reload; systemctl enable --now corral')


def show(unit: str, name: str) -> str:
    return run('systemctl show --value -p %s %s' % (name, unit)).strip()


def priorities(pattern: str) -> List[int]:
    """Returns the priorities of corrald's matching lines in the journal."""
    entries: List[Dict[str, Any]] = [json.loads(line) for line in run(
        'journalctl --sync; journalctl -o json -t corrald').splitlines()]
    return sorted({int(entry['PRIORITY']) for entry in entries
                   if re.match(pattern, entry['MESSAGE'])})


@contextlib.contextmanager
def extra_config(lines: str) -> Iterator[None]:
    run('cp /etc/corral/zoo.cfg /run/zoo.cfg; echo "%s" >>/etc/corral/zoo.cfg'
        % lines)
    try:
        yield
    finally:
        run('cp /run/zoo.cfg /etc/corral/zoo.cfg; systemctl restart corral')


def test_root_administers_the_service_through_its_socket() -> None:
    assert run('stat -c "%U %a" /run/corral/2181.sock') == 'corral 600\n'
    run('corral backup /run/corral.backup')
    denied = try_run('setpriv --reuid nobody corral --operator ls /')
    assert denied.returncode == 6 and 'use sudo' in denied.stderr, denied


def test_service_restarts_and_keeps_its_data() -> None:
    assert show('corral', 'StatusText') == 'standalone'
    run('corral create /a value; systemctl reload corral')
    crashed = show('corral', 'MainPID')
    run('kill -KILL ' + crashed)
    wait_for(lambda: show('corral', 'MainPID') not in ('0', crashed) and
             show('corral', 'ActiveState') == 'active', 'the restart', 60)
    run('systemctl stop corral')
    assert show('corral', 'Result') == 'success'
    assert run('systemctl start corral; corral get /a') == 'value'
    assert run('stat -c %U /var/lib/corral/state.0') == 'corral\n'


def test_watchdog_restarts_a_hanging_server() -> None:
    hanging = show('corral', 'MainPID')
    run('kill -STOP ' + hanging)
    wait_for(lambda: show('corral', 'MainPID') not in ('0', hanging) and
             show('corral', 'ActiveState') == 'active', 'the restart', 180)
    assert 'Watchdog timeout' in run('journalctl -u corral')


def test_log_levels_map_to_journal_priorities() -> None:
    with extra_config('forceSync=no\nlogLevel=debug'):
        run('systemctl restart corral; corral ls /')
    for lines in ('audit.enable=true\naudit.file=/var/log/corral/no/file',
                  'tickTime=two'):
        with extra_config(lines):
            assert try_run('systemctl restart corral').returncode != 0
    for pattern, priority in ((r'ts=\S+ level=error ', 3),
                              (r'.*invalid value "two"', 3),
                              (r'ts=\S+ level=warn ', 4),
                              (r'ts=\S+ level=info ', 6),
                              (r'corrald: serving on ', 6),
                              (r'ts=\S+ level=debug ', 7)):
        assert priorities(pattern) == [priority], pattern
    assert priorities('<') == []


@contextlib.contextmanager
def worker_unit(command: str, *settings: str) -> Iterator[None]:
    put('/run/systemd/system/worker.service', '\n'.join(
        ['[Service]', 'ExecStart=/usr/local/bin/' + command,
         'TimeoutSec=60', *settings, '']).encode())
    try:
        run(': >/run/worker.log; systemctl daemon-reload; '
            'systemctl start worker')
        yield
    except AssertionError:
        print(run('journalctl -n 20 -u worker'))
        raise
    finally:
        try_run('systemctl stop worker; systemctl reset-failed worker')


def stop_worker() -> None:
    """The unit stops cleanly, and its lock is free at once."""
    run('systemctl stop worker')
    assert show('worker', 'Result') == 'success'
    assert run('corral line /lock') == ''


def test_stop_lets_the_command_finish_under_its_lock() -> None:
    for wrapper in LOCK, GUARD + LOCK:
        for mode in 'control-group', 'mixed':
            with worker_unit(wrapper + 'worker', 'KillMode=' + mode):
                wait_for(lambda: run('cat /run/worker.log'), 'the worker')
                stop_worker()
                log = run('cat /run/worker.log')
                assert log == 'working\nterminated\nholders: 1\n', \
                    (wrapper, mode, log)


def test_unit_stops_cleanly_if_the_command_dies_from_sigterm() -> None:
    for wrapper in LOCK, GUARD + LOCK:
        for mode in 'control-group', 'mixed':
            with worker_unit(wrapper + 'sleep 1000', 'KillMode=' + mode):
                wait_for(lambda: try_run('pgrep -xf "sleep 1000"').stdout,
                         'the command')
                stop_worker()


def test_guard_forwards_readiness_and_status_with_type_notify() -> None:
    run('corral create -p /lock || true')
    for mode in 'control-group', 'mixed':
        with worker_unit(GUARD + 'worker', 'Type=notify', 'KillMode=' + mode):
            assert show('worker', 'StatusText') == 'working'
            main = show('worker', 'MainPID')
            assert run('cat /proc/%s/comm' % main) == 'corral\n'
            stop_worker()
            log = run('cat /run/worker.log')
            assert log == 'working\nterminated\nholders: 0\n', (mode, log)


def test_unprivileged_guard_forwards_watchdog_notifications() -> None:
    """The watchdog fires only after the command has stopped reporting."""
    put('/usr/local/bin/reporter', b'''#!/bin/sh
[ -z "$WATCHDOG_PID" ] && systemd-notify --ready || exit 1
for _ in $(seq 16); do systemd-notify WATCHDOG=1; sleep 0.5; done
systemd-notify --status=silent
exec sleep 1000
''')
    with worker_unit('corral guard --state /var/lib/worker/state -- reporter',
                     'Type=notify', 'WatchdogSec=5', 'User=nobody',
                     'StateDirectory=worker', 'LimitCORE=0'):
        wait_for(lambda: show('worker', 'ActiveState') == 'failed',
                 'the watchdog', 120)
        assert show('worker', 'Result') == 'watchdog'
        assert show('worker', 'StatusText') == 'silent'


def script_fixture() -> Iterator[None]:
    global INSIDE
    real_system.require('apt-get', 'debootstrap')
    with real_system.started('systemd-machine.sh', 'systemd') as INSIDE:
        install()
        yield


if __name__ == '__main__':
    named_tests.main(globals())
