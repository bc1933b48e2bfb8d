#!/usr/bin/python3
"""Verifies the signature and the checksums of a release, and then installs and
uses each artifact.

    scripts/release/verify.py --key PUBLIC_KEY_FILE DIR [CHECK...]
    scripts/release/verify.py --unsigned DIR [CHECK...]

Without CHECK, the script runs all checks. A check fails if its artifact is
missing, or if this machine cannot run the check. All checks but "checksums"
require root, Debian 12 on x86-64, and micromamba. They install the artifacts
only in private namespaces, and cache their downloads in build-tests."""

import argparse
import functools
import os
import re
import subprocess
import tempfile
from pathlib import Path
from typing import Callable, Dict, Optional

from artifacts import (ARCHITECTURES, CACHE, CHECKSUMS, ROOT, SIGNATURE,
                       Failure, Release, Word, expect, need, run, run_main,
                       sha256)
from verify_metadata import (check_image_sources, check_lgpl_sources,
                             check_sboms)

HERE = Path(__file__).resolve().parent


def check_signature(directory: Path, key: Path) -> None:
    """Accepts only the given key, and not the keys of the user's keyring."""
    need('signing')
    if not (directory / SIGNATURE).exists():
        raise Failure('%s has no %s (if you built it without a key, pass '
                      '--unsigned)' % (directory, SIGNATURE))
    with tempfile.TemporaryDirectory() as home:
        gpg = 'gpg', '--batch', '--no-autostart', '--homedir', home
        try:
            run(*gpg, '--import', '--', key)
        except Failure as error:
            raise Failure('cannot read a public key from %s: %s' %
                          (key, error))
        status = subprocess.run(
            [*gpg, '--status-fd=1', '--verify', str(directory / SIGNATURE),
             str(directory / CHECKSUMS)], capture_output=True, text=True,
            errors='replace')
    # gpg also exits with status 0 if the key is expired or revoked.
    if status.returncode != 0 or not re.search(r'^\[GNUPG:\] GOODSIG ',
                                               status.stdout, re.M):
        raise Failure('%s has no valid signature by the key in %s; do not use '
                      'these files:\n%s' % (CHECKSUMS, key, status.stderr))


def check_checksums(directory: Path) -> None:
    listed = {name: digest for digest, _, name in (
        line.partition('  ') for line
        in (directory / CHECKSUMS).read_text(errors='replace').splitlines())}
    present = set(os.listdir(directory)) - {CHECKSUMS, SIGNATURE}
    for name in sorted({*listed, *present}):
        if name not in listed:
            raise Failure('%s is not listed in %s (remove the file)' %
                          (name, CHECKSUMS))
        if name not in present:
            raise Failure('%s is missing (download the file)' % name)
        if sha256(directory / name) != listed[name]:
            raise Failure('the checksum of %s is wrong; do not use the file' %
                          name)


def check_source(release: Release) -> None:
    """Builds without optimization, which would only take longer."""
    with tempfile.TemporaryDirectory(prefix='corral-source-') as directory:
        run('tar', '-xf', release.source, '-C', directory)
        tree, prefix = Path(directory, release.name), Path(directory, 'prefix')
        expect('the commit', (tree / 'COMMIT').read_text().strip(),
               release.commit)
        environment = dict(
            os.environ, CCACHE_DIR=str(CACHE / 'ccache'),
            CCACHE_BASEDIR=directory, CCACHE_NOHASHDIR='1')
        # Users of the tarball must not need Autoconf or Automake.
        make = ['make', '-j%d' % (os.cpu_count() or 1), 'ACLOCAL=false',
                'AUTOCONF=false', 'AUTOHEADER=false', 'AUTOMAKE=false']
        for command in (['./configure', '--disable-tests', '--disable-lto',
                         '--prefix=%s' % prefix, 'CC=/usr/lib/ccache/gcc',
                         'CFLAGS=-O0'], make, [*make, 'install']):
            run(*command, cwd=tree, env=environment)
        with subprocess.Popen([prefix / 'bin/corrald', '--ephemeral'],
                              stdout=subprocess.PIPE, text=True) as server:
            try:
                assert server.stdout
                expect('the output of a command under a lock', run(
                    prefix / 'bin/corral', '--servers',
                    server.stdout.readline().strip(), 'lock', '/lock', '--',
                    'echo', 'held'), 'held\n')
            finally:
                server.terminate()


def script(name: str, *arguments: Word) -> None:
    if subprocess.call([HERE / name, *arguments]) != 0:
        raise Failure('%s did not succeed' % name)


def check_static(release: Release, architecture: str) -> None:
    script('verify_static.py', release.static(architecture))


def checks(release: Release,
           key: Optional[Path]) -> Dict[str, Callable[[], None]]:
    def in_script(name: str, check: str, *words: Word) -> Callable[[], None]:
        return functools.partial(script, name, check, release.directory,
                                 *words)

    return {
        'sbom': functools.partial(check_sboms, release),
        'lgpl-sources': functools.partial(check_lgpl_sources, release),
        'image-sources': functools.partial(check_image_sources, release),
        'source': functools.partial(check_source, release),
        **{'static-' + name: functools.partial(check_static, release, name)
           for name in ARCHITECTURES},
        'debian': in_script('verify_packages.py', 'debian'),
        'rpm': in_script('verify_packages.py', 'rpm', *filter(None, [key])),
        'image': in_script('verify_registry.py', 'image'),
        'chart': in_script('verify_registry.py', 'chart'),
    }


def main() -> None:
    names = ['checksums', *checks(Release(ROOT, '', '', '', ''), None)]
    parser = argparse.ArgumentParser(
        description=__doc__,
        formatter_class=argparse.RawDescriptionHelpFormatter)
    signing = parser.add_mutually_exclusive_group(required=True)
    signing.add_argument('--key', metavar='PUBLIC_KEY_FILE', type=Path,
                         help='the output of gpg --armor --export KEY')
    signing.add_argument('--unsigned', action='store_true',
                         help='do not check the signatures')
    parser.add_argument('directory', metavar='DIR', type=Path)
    parser.add_argument('checks', metavar='CHECK', nargs='*', default=[],
                        help=', '.join(names))
    options = parser.parse_intermixed_args()
    for name in set(options.checks) - set(names):
        parser.error('unknown check "%s" (choose from %s)' %
                     (name, ', '.join(names)))

    # No file may be parsed or executed before it has been authenticated.
    directory = options.directory.resolve()
    key = options.key and options.key.resolve()
    if key:
        check_signature(directory, key)
    check_checksums(directory)
    release = Release.load(directory)
    print('ok      checksums' + (' and signature' if key else ''), flush=True)
    failed = []
    for name, check in checks(release, key).items():
        if name in (options.checks or names):
            try:
                need('build', 'debootstrap', 'release')
                check()
                print('ok      ' + name, flush=True)
            except (Failure, OSError) as error:
                print('FAILED  %s: %s' % (name, error), flush=True)
                failed.append(name)
    if failed:
        raise Failure('these checks failed: ' + ' '.join(failed))


if __name__ == '__main__':
    run_main(main)
