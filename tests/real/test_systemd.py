#!/usr/bin/env python3
"""Runs corral.service, corral guard and corral lock under a real systemd.

Run as root: tests/real/test_systemd.py [TEST...]"""

import contextlib
import json
import re
from typing import Any, Dict, Iterator, List

import systemd_service  # This import makes the modules below available.
from harness import named_tests
from harness.checks import wait_for
from systemd_service import extra_config, put, run, show, try_run

GUARD = 'corral guard --state /run/worker.state -- '
LOCK = 'corral lock /lock -- '


def priorities(pattern: str) -> List[int]:
    """Returns the priorities of corrald's matching lines in the journal."""
    entries: List[Dict[str, Any]] = [json.loads(line) for line in run(
        'journalctl --sync; journalctl -o json -t corrald').splitlines()]
    return sorted({int(entry['PRIORITY']) for entry in entries
                   if re.match(pattern, entry['MESSAGE'])})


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
    assert run('corral contenders /lock') == ''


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


script_fixture = systemd_service.script_fixture

if __name__ == '__main__':
    named_tests.main(globals())
