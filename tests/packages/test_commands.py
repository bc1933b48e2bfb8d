#!/usr/bin/env python3
"""Runs the README's two commands in a fresh clone on a minimal Debian system:
./quickstart with the examples that follow it, and ./runtests. Then runs
tools/container/image.py as described in docs/operate/containers.md.

Run as root: tests/packages/test_commands.py RELEASE [ARGUMENT...]

RELEASE is the Debian release, 12 or 13. The arguments are passed to runtests.
The logs are kept in
build-tests/packages/RELEASE/commands/corral/build-tests/logs."""

import os
import shutil
import subprocess
import sys

import debian
from debian import Debian

# This script runs in its own network namespace, so that the ports are free.
README = '''ip link set lo up
mkfifo /tmp/said
./quickstart >/tmp/said &
exec </tmp/said
until read -r line || exit; [ "$line" = 'corrald: serving on 127.0.0.1:2181' ]
do :; done
build/corral create /greeting hello
build/corral get /greeting && echo
build/corral lock /locks/deploy -- echo lock acquired
kill $!
wait $!'''
LOCAL_CAS = '/usr/local/share/ca-certificates'


def main() -> int:
    if sys.argv[1:2] == [] or sys.argv[1] not in debian.RELEASES:
        sys.exit('usage: test_commands.py %s [ARGUMENT...]' %
                 '|'.join(debian.RELEASES))
    debian.own_mounts()
    tree = Debian(sys.argv[1], 'commands')
    # pip must trust the same CAs as on this machine, which may use a proxy.
    shutil.copytree(LOCAL_CAS, tree.root + LOCAL_CAS, dirs_exist_ok=True)
    debian.run('git', 'clone', '--quiet', debian.SOURCE, tree.root + '/corral')
    tree.mount(os.path.join(debian.PLACE, tree.release, 'ccache'),
               '/corral/build-tests/ccache')

    subprocess.run(tree.booted('env', '--chdir=/corral', './quickstart',
                               '--version'), check=True)
    tree.apt('install', 'iproute2')
    said = debian.run(*tree.booted('env', '--chdir=/corral', 'unshare',
                                   '--net', 'sh', '-euc', README))
    assert '/greeting\nhello\nlock acquired\n' in ''.join(
        line for line in said.splitlines(True) if not line.startswith('ts=')
    ), said
    print('quickstart serves')
    status = subprocess.call(tree.booted('env', '--chdir=/corral',
                                         './runtests', *sys.argv[2:]))
    said = debian.run(*tree.booted('env', '--chdir=/corral',
                                   'tools/container/image.py'))
    print('the image is built: ' + said.splitlines()[-1])
    return status


if __name__ == '__main__':
    sys.exit(main())
