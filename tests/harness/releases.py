"""The sources and programs of earlier releases, from the Git history.

BASELINE is the release that programs and rolling upgrades must stay compatible
with. Each file is built on first use, and is kept in
build-tests/releases/VERSION. If the history lacks the release, as in a source
tarball, the functions skip the test."""

import fcntl
import os
import re
import shlex
import shutil
import subprocess
import sysconfig
from typing import Iterable, List, Optional, Set

from harness import SOURCE, named_tests

COMMITS = {'0.1.0': '99dfb60', '0.2.0': '68370d5', '0.3.0': '765da80d',
           '0.4.0': 'd9761a1f', '0.5.0': '8375000c', '0.6.0': 'c53ce00e',
           '0.7.0': '5c07b3f63'}
BASELINE = '0.7.0'
REMOVED = os.path.join(SOURCE, 'tests', 'released', BASELINE, 'removed.txt')
PLACE = os.path.join(SOURCE, 'build-tests', 'releases')
CONFIGURE = ('autoreconf -i && ./configure CFLAGS=-O0 --disable-tests '
             '--disable-lto --disable-static --disable-dependency-tracking && '
             'make proto/peer.pb-c.h proto/record.pb-c.h')


def _run(directory: str, command: str) -> None:
    done = subprocess.run(command, shell=True, cwd=directory, text=True,
                          stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
                          stderr=subprocess.STDOUT, timeout=3600)
    assert done.returncode == 0, '"%s" failed in %s:\n%s' % (
        command, directory, done.stdout[-4000:])


def require(version: str) -> None:
    """Skips the test unless the Git history contains the release. An unpacked
    tarball must not use a repository that happens to surround it."""
    if not shutil.which('git') or subprocess.run(
            ['git', '--git-dir', os.path.join(SOURCE, '.git'), 'cat-file',
             '-e', COMMITS[version]], capture_output=True,
            timeout=60).returncode:
        raise named_tests.Skip('the Git history lacks release %s (commit %s)' %
                               (version, COMMITS[version]))


def extract(version: str, directory: str, *paths: str) -> None:
    """Copies a release's source, or only some paths, into a directory."""
    require(version)
    archive = subprocess.run(
        ['git', '-C', SOURCE, 'archive', COMMITS[version], *paths],
        stdout=subprocess.PIPE, check=True, timeout=600)
    subprocess.run(['tar', '-xC', directory], input=archive.stdout, check=True,
                   timeout=600)


def tree(version: str, *targets: str) -> str:
    """Returns the source tree of a release, after making the targets in it."""
    require(version)
    directory = os.path.join(PLACE, version)
    os.makedirs(PLACE, exist_ok=True)
    # This file is a lock, and lists the steps that have been completed.
    with open(directory + '.steps', 'a+') as steps:
        fcntl.flock(steps, fcntl.LOCK_EX)
        if not os.path.exists(directory):
            steps.truncate(0)
        steps.seek(0)
        completed = steps.read().split()
        for step in 'extract', 'configure', *targets:
            if step in completed:
                continue
            if step == 'extract':
                shutil.rmtree(directory, ignore_errors=True)
                os.mkdir(directory)
                extract(version, directory)
            elif step == 'configure':
                _run(directory, CONFIGURE)
            else:
                _run(directory, 'make -j"$(nproc)" ' + step)
            print(step, file=steps, flush=True)
    return directory


def program(version: str, name: str = 'corrald') -> str:
    """Returns the path of a release's program. Skips the test unless LONG is
    set, because only ./runtests --long has time to build releases."""
    named_tests.require_long()
    return os.path.join(tree(version, name), name)


def baseline_if_long(name: str = 'corrald') -> Optional[str]:
    """Returns a program of the baseline, or None unless LONG is set. The
    caller can then let the current release stand in."""
    return program(BASELINE, name) if os.environ.get('LONG') else None


def image_command(version: str) -> List[str]:
    """Returns the command that builds a release's container image. The caller
    must append "--out FILE"."""
    directory = tree(version, 'corrald', 'corral', 'corral-container')
    script = os.path.join(directory, 'tools/container/image.py')
    # A separately installed GCC can replace the C++ runtime with a file that
    # belongs to no Debian package. The script refuses such a file because it
    # cannot list the license, which an image for tests does not need. That
    # runtime also adds "/./" to the paths of its dependencies.
    _run(directory, shlex.join([
        'sed', '-i', '-e', '/debians.add(os.path.realpath(name))/d', '-e',
        's/name = found.group(1)/name = os.path.normpath(found[1])/', script]))
    return ['env',
            'LD_LIBRARY_PATH=/lib/%s' % sysconfig.get_config_var('MULTIARCH'),
            script, '--build', directory]


def intended_removals(kind: str, names: Iterable[str]) -> Set[str]:
    """Returns the baseline's names of one kind that removed.txt lists."""
    names = set(names)
    removed: Set[str] = set()
    with open(REMOVED) as file:
        for line in file.read().splitlines():
            if line.startswith(kind + ' '):
                pattern = '.*'.join(
                    map(re.escape, line.split(' ', 1)[1].split('*')))
                found = {name for name in names if re.fullmatch(pattern, name)}
                assert found, '%s: release %s has no %s' % (REMOVED, BASELINE,
                                                            line)
                removed |= found
    return removed
