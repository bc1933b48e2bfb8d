#!/usr/bin/python3
"""Runs a command in the Debian 13 system that builds the static programs.

Run as root: system.py ARCH DIRECTORY COMMAND...

The system is created in DIRECTORY/system-ARCH, or updated if it exists, so
nothing is installed on this machine. The command runs in /build, which is
DIRECTORY/ARCH, and finds the files of this directory in /scripts. Because
these paths are fixed, the result does not depend on DIRECTORY."""

import os
import subprocess
import sys

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path.insert(0, os.path.join(HERE, '..', '..', '..', 'tests', 'packages'))
import debian  # noqa: E402

ARCHITECTURES = {'x86_64': 'amd64', 'aarch64': 'arm64'}


def install_packages(system: debian.Debian, arch: str) -> None:
    """Installs the tools and libraries, with their security updates."""
    system.run('dpkg', '--add-architecture', ARCHITECTURES[arch])
    system.upgrade()
    system.apt('install', *debian.packages('static', 'static-' + arch),
               *('%s:%s' % (name, ARCHITECTURES[arch])
                 for name in debian.packages('static-libraries')))


def main() -> int:
    debian.own_mounts()
    arch, directory, *command = sys.argv[1:]
    directory = os.path.abspath(directory)
    system = debian.Debian('13', '%s/system-%s' % (directory, arch), keep=True)
    install_packages(system, arch)
    system.mount(os.path.join(directory, arch), '/build')
    system.mount(HERE, '/scripts')
    return subprocess.call(system.booted('env', '-C', '/build', *command))


if __name__ == '__main__':
    sys.exit(main())
