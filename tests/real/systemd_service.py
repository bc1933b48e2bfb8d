"""Installs corral.service in a machine with a real systemd, and runs commands
in that machine."""

import contextlib
import os
import re
import tempfile
from typing import Iterator, Sequence

import real_system  # This import makes the modules below available.
from harness import named_tests
from harness.programs import BUILD
from real_system import SOURCE, Result, attempt

PATHS = {'@bindir@': '/usr/local/bin', '@sysconfdir@': '/etc',
         '@pkglibexecdir@': '/usr/local/libexec', '@docdir@': '/usr/share/doc'}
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


@contextlib.contextmanager
def extra_config(lines: str) -> Iterator[None]:
    run('cp /etc/corral/zoo.cfg /run/zoo.cfg; echo "%s" >>/etc/corral/zoo.cfg'
        % lines)
    try:
        yield
    finally:
        run('cp /run/zoo.cfg /etc/corral/zoo.cfg; systemctl restart corral')


def script_fixture() -> Iterator[None]:
    global INSIDE
    real_system.require('apt-get', 'debootstrap')
    with real_system.started('systemd-machine.sh', 'systemd') as INSIDE:
        install()
        yield
