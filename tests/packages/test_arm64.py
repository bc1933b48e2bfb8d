#!/usr/bin/env python3
"""Checks that Debian's cross compiler builds Corral for arm64 without
warnings, and runs the unit tests under qemu. This finds bugs that are caused
by an unsigned char type, different alignment or different system calls, but
not by the weaker memory ordering of a real processor.

Run as root: tests/packages/test_arm64.py [PROGRAM...]

PROGRAM is a unit test program such as unit-zab, and the default is all of
them. They run in an isolated Debian 13 system. Randomized tests run every
fifth case, or every Nth case with TEST_STEP=N. The exit status is 77 on Linux
before 6.7, where qemu could only be registered for the whole machine."""

import os
import platform
import re
import subprocess
import sys
import time
from typing import List

import debian
from debian import Debian

BUILD = '''root=/corral
. $root/scripts/common.sh
cached_gcc
configured /corral/build --host=aarch64-linux-gnu --enable-werror \\
    --disable-lto CC='ccache aarch64-linux-gnu-gcc' 'CFLAGS=-O2'
unit=$(make -C /corral/build -s print-unit-tests)
built /corral/build corrald corral $unit
echo $unit'''
# Criterion executes its program again for each test, so qemu must be
# registered with the kernel. In a user namespace, the registration does not
# affect the rest of the machine.
EMULATED = '''mount -t binfmt_misc none /proc/sys/fs/binfmt_misc
cat /usr/lib/binfmt.d/qemu-aarch64.conf >/proc/sys/fs/binfmt_misc/register
mount -t tmpfs tmp /tmp
cd /corral/build
exec "$@"'''


def install(tree: Debian) -> None:
    """Installs the arm64 libraries and the build tools for this machine."""
    tree.run('dpkg', '--add-architecture', 'arm64')
    tree.apt('update')
    tree.apt('install', *debian.packages('arm64'),
             *(name + ':arm64' if name.endswith('-dev') else name
               for name in debian.packages('build')))


def build(tree: Debian) -> List[str]:
    """Builds Corral, and returns the names of the unit test programs."""
    debian.put_source('HEAD', tree.root + '/corral')
    tree.mount(os.path.join(debian.PLACE, tree.release, 'ccache'),
               '/corral/build-tests/ccache')
    said = tree.run('sh', '-euc', BUILD)
    return [os.path.basename(path) for path in said.splitlines()[-1].split()]


def emulated(tree: Debian, *command: str) -> subprocess.CompletedProcess[str]:
    return subprocess.run(
        tree.booted('CRITERION_JOBS=2',
                    'TEST_STEP=' + os.environ.get('TEST_STEP', '5'),
                    'unshare', '--map-users=all', '--map-groups=all',
                    '--mount', 'sh', '-euc', EMULATED, 'sh', *command),
        stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True,
        errors='replace')


def main() -> int:
    if [int(n) for n in re.findall(r'\d+', platform.release())[:2]] < [6, 7]:
        print('skipped: Linux is older than 6.7')
        return 77
    debian.own_mounts()
    tree = Debian('13', 'arm64', keep=True)
    install(tree)
    programs = build(tree)
    print('built')
    passed, failed = 0, []
    for program in sys.argv[1:] or programs:
        began = time.monotonic()
        done = emulated(tree, 'tests/' + program)
        count = re.search(r'Passing: (\d+)', done.stdout)
        print('%s: status %d, %.0f s' % (program, done.returncode,
                                         time.monotonic() - began))
        if done.returncode != 0:
            print(done.stdout[-4000:])
            failed.append(program)
        passed += int(count[1]) if count else 0
    print('arm64: %d tests passed; programs that failed: %s' % (
        passed, ', '.join(failed) or 'none'))
    return 1 if failed or passed == 0 else 0


if __name__ == '__main__':
    sys.exit(main())
