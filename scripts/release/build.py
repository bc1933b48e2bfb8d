#!/usr/bin/python3
"""Builds the artifacts of a release from the current commit.

    scripts/release/build.py --key KEY OUT_DIR [ARTIFACT...]
    scripts/release/build.py --unsigned OUT_DIR [ARTIFACT...]

Without ARTIFACT, the script builds everything. Otherwise, it rebuilds the
named artifacts, and builds their inputs only if those are missing. Every run
then rewrites the SBOMs, the checksums and the signatures. Run the script as
root on Debian 12. It installs the packages that it needs."""

import argparse
import functools
import os
import re
import shutil
from pathlib import Path
from typing import Callable, Dict, Optional

import sbom
from artifacts import (ARCHITECTURES, CHECKSUMS, ROOT, SIGNATURE, Failure,
                       Release, Word, need, run, run_main, sha256,
                       source_version)

PLACEHOLDER = 'Corral maintainers <maintainers@corral.example>'
# A repository name, optionally preceded by a registry's host and port.
REPOSITORY = r'([a-z0-9.-]+(:\d+)?/)?[a-z0-9]+([._/-][a-z0-9]+)*'


def git(*command: Word) -> str:
    return run('git', '-C', ROOT, *command).strip()


def emptied(directory: Path) -> Path:
    shutil.rmtree(directory, ignore_errors=True)
    directory.mkdir(parents=True)
    return directory


def replace(path: Path, old: str, new: str) -> None:
    text = path.read_text()
    if old not in text:
        raise Failure('cannot find "%s" in %s' % (old.strip(), path))
    path.write_text(text.replace(old, new))


class Key:
    """A secret key in the user's GnuPG keyring."""

    def __init__(self, name: str) -> None:
        try:
            listing = run('gpg', '--batch', '--with-colons',
                          '--list-secret-keys', '--', name)
        except Failure:
            listing = ''
        rows = [line.split(':') for line in listing.splitlines()]
        keys = [row for row in rows if row[0] == 'sec']
        if len(keys) != 1:
            raise Failure('cannot sign: "%s" matches %d secret keys (pass a '
                          'fingerprint from gpg --list-secret-keys)' %
                          (name, len(keys)))
        if 'S' not in keys[0][11]:
            raise Failure('cannot sign: the key "%s" is expired, revoked or '
                          'not a signing key (use another key)' % name)
        self.fingerprint = next(row[9] for row in rows if row[0] == 'fpr')
        self.owner = next(row[9] for row in rows if row[0] == 'uid')
        if not re.fullmatch(r'[^<>%\\]+ <[^<>%\\ ]+@[^<>%\\ ]+>', self.owner):
            raise Failure('cannot name "%s" as the maintainer of the packages '
                          '(use a key whose user ID is NAME <EMAIL>)' %
                          self.owner)


class Builder:
    """Builds each artifact in a subdirectory of the work directory, and moves
    the result to the release directory only when it is complete."""

    def __init__(self, release: Release, work: Path) -> None:
        self.release, self.work = release, work
        self.timestamp = int(git('log', '-1', '--format=%ct', release.commit))
        os.environ['SOURCE_DATE_EPOCH'] = str(self.timestamp)

    def publish(self, *files: Path) -> None:
        for file in files:
            shutil.move(file, self.release.directory / file.name)

    def export(self, directory: Path, *paths: str) -> Path:
        """Extracts files of the commit, without the results of any build."""
        archive = emptied(directory).with_name('commit.tar')
        git('-c', 'tar.umask=022', 'archive', '-o', archive,
            self.release.commit, *paths)
        run('tar', '-xf', archive, '-C', directory)
        archive.unlink()
        return directory

    def pack(self, directory: Path, name: str) -> None:
        """Publishes a directory as a reproducible archive."""
        archive = directory.with_name(name)
        compression = [] if archive.suffix == '.tar' else [
            '--use-compress-program=gzip -9n']
        run('tar', '--sort=name', '--format=gnu', '--owner=0', '--group=0',
            '--numeric-owner', '--mode=u+w,go=rX',
            '--mtime=@%d' % self.timestamp, *compression,
            '-cf', archive, '-C', directory.parent, directory.name)
        self.publish(archive)

    def source(self) -> None:
        need('build')
        tree = self.export(emptied(self.work / 'source') / 'corral')
        run('autoreconf', '-fi', cwd=tree)
        run('./configure', '--disable-tests', cwd=tree)
        run('make', 'distdir', cwd=tree)
        distributed = tree / self.release.name
        (distributed / 'COMMIT').write_text(self.release.commit + '\n')
        self.pack(distributed, self.release.source.name)

    def static(self, architecture: str) -> None:
        if not self.release.source.exists():
            self.build('source')
        results = emptied(self.work / 'static-results')
        run(ROOT / 'scripts/release/static.sh', architecture,
            self.release.source, self.work / 'static', results)
        self.publish(*sorted(results.iterdir()))

    def rpm(self, architecture: str) -> None:
        need('release')
        release = self.release
        if not release.static(architecture).exists():
            self.build('static-' + architecture)
        top = emptied(self.work / 'rpm')
        licenses = sorted({row[2] for row in release.libraries(architecture)}
                          | {'Apache-2.0'})
        macros = {
            '_topdir': top, '_sourcedir': release.directory,
            'corral_version': release.version, 'corral_commit': release.commit,
            'corral_maintainer': release.maintainer,
            'corral_license': ' AND '.join(
                '(%s)' % name if ' ' in name else name for name in licenses)}
        run('rpmbuild', '-bb', '--target', architecture + '-linux',
            *('--define=%s %s' % macro for macro in macros.items()),
            ROOT / 'scripts/release/corral.spec')
        self.publish(*top.glob('RPMS/*/*.rpm'))

    def debian(self) -> None:
        need('build', 'release')
        directory = emptied(self.work / 'debian')
        tree = self.export(directory / 'corral')
        if self.release.maintainer != PLACEHOLDER:
            for name in 'control', 'changelog':
                path = tree / 'debian' / name
                path.write_text(path.read_text().replace(
                    PLACEHOLDER, self.release.maintainer))
        replace(tree / 'debian/control', '\nMaintainer:',
                '\nXB-Git-Commit: %s\nMaintainer:' % self.release.commit)
        run('dpkg-buildpackage', '-us', '-uc', '-b', cwd=tree, env=dict(
            os.environ, PATH='/usr/lib/ccache:/usr/sbin:/usr/bin:/sbin:/bin',
            CCACHE_DIR=str(self.work / 'ccache'),
            DEB_BUILD_OPTIONS='noautodbgsym'))
        self.publish(*directory.glob('*.deb'))
        (directory / self.release.commit).touch()

    def image(self) -> None:
        """Uses the programs that were compiled for the Debian packages."""
        need('debootstrap')
        release, directory = self.release, self.work / 'debian'
        if not (directory / release.commit).exists():
            self.build('debian')
        results = emptied(self.work / 'image' / 'results')
        print(run(ROOT / 'scripts/release/image_system.py', release.directory,
                  directory / 'corral', results.parent), end='', flush=True)
        self.pack(results / release.image_sources.stem,
                  release.image_sources.name)
        self.publish(results / release.image_archive.name)

    def chart(self) -> None:
        path = 'contrib/kubernetes/chart'
        directory = emptied(self.work / 'chart')
        tree = self.export(directory / 'tree', path)
        chart = (tree / path).rename(directory / 'corral')
        replace(chart / 'values.yaml', '\nimage: corral\n',
                '\nimage: %s\n' % self.release.image)
        replace(chart / 'Chart.yaml', '\nversion:', '\nannotations:\n  org.'
                'opencontainers.image.revision: "%s"\nversion:' %
                self.release.commit)
        self.pack(chart, self.release.chart.name)

    def build(self, name: str) -> None:
        print('building ' + name, flush=True)
        STEPS[name](self)

    def sign(self, key: Optional[Key]) -> None:
        """Signs the RPMs first, because their signatures change the files."""
        release = self.release
        # Both architectures share one archive of the libraries' sources.
        if len({str(release.libraries(name)) for name in ARCHITECTURES
                if release.static(name).exists()}) > 1:
            raise Failure('the static tarballs contain different versions of '
                          'their libraries (rebuild both, and the RPMs)')
        if key and release.rpms():
            run('rpmsign', '--addsign', '--define=__gpg ' + str(
                shutil.which('gpg')), '--define=_gpg_name ' + key.fingerprint,
                *release.rpms(), stdin=None)
        sbom.write(release, self.timestamp)
        checksums = release.directory / CHECKSUMS
        checksums.write_text(''.join('%s  %s\n' % (sha256(path), path.name)
                                     for path in release.files()))
        if key:
            run('gpg', '--armor', '--detach-sign', '--local-user',
                key.fingerprint, '--output', release.directory / SIGNATURE,
                checksums, stdin=None)


STEPS: Dict[str, Callable[[Builder], None]] = {
    'source': Builder.source,
    **{'%s-%s' % (step.__name__, architecture):
       functools.partial(step, architecture=architecture)
       for step in (Builder.static, Builder.rpm)
       for architecture in ARCHITECTURES},
    'debian': Builder.debian, 'image': Builder.image, 'chart': Builder.chart,
}


def prepare_directory(release: Release) -> None:
    """Refuses to mix the results of different commits or settings."""
    directory = release.directory
    if directory.exists() and any(directory.iterdir()):
        existing = Release.load(directory)
        for field in 'commit', 'maintainer', 'image':
            if getattr(existing, field) != getattr(release, field):
                raise Failure('%s contains a build with the %s %s (delete the '
                              'directory, or choose another)' % (
                                  directory, field, getattr(existing, field)))
    directory.mkdir(parents=True, exist_ok=True)
    release.save()
    for name in CHECKSUMS, SIGNATURE:
        (directory / name).unlink(missing_ok=True)


def parse_arguments() -> argparse.Namespace:
    parser = argparse.ArgumentParser(
        description=__doc__,
        formatter_class=argparse.RawDescriptionHelpFormatter)
    signing = parser.add_mutually_exclusive_group(required=True)
    signing.add_argument(
        '--key', help='sign with this key of your GnuPG keyring, and name its '
        'owner as the maintainer of the packages')
    signing.add_argument('--unsigned', action='store_true',
                         help='build without signatures')
    parser.add_argument(
        '--image', metavar='REPOSITORY', default='corral',
        help='repository from which the chart pulls the image, without a tag '
        '(default: corral)')
    parser.add_argument(
        '--work', metavar='DIR', type=Path, default=ROOT / 'build-release',
        help='directory for intermediate files and caches (default: '
        'build-release)')
    parser.add_argument('directory', metavar='OUT_DIR', type=Path)
    parser.add_argument('artifacts', metavar='ARTIFACT', nargs='*', default=[],
                        help=', '.join(STEPS))
    options = parser.parse_intermixed_args()
    for name in set(options.artifacts) - set(STEPS):
        parser.error('unknown artifact "%s" (choose from %s)' %
                     (name, ', '.join(STEPS)))
    if not re.fullmatch(REPOSITORY, options.image):
        parser.error('invalid repository "%s": expected [HOST[:PORT]/]NAME' %
                     options.image)
    return options


def main() -> None:
    options = parse_arguments()
    directory = options.directory.resolve()
    # The builder empties subdirectories, so it must have a separate directory.
    work = options.work.resolve() / 'work'
    if directory.is_relative_to(work) or work.is_relative_to(directory):
        raise Failure('cannot write the release to %s, which overlaps with '
                      'the work directory %s (choose another directory)' %
                      (directory, work))
    if git('status', '--porcelain', '--untracked-files=no'):
        raise Failure('cannot build a release: the work tree has uncommitted '
                      'changes (commit or stash them)')
    need('signing')
    key = None if options.unsigned else Key(options.key)
    version = source_version(ROOT)
    release = Release(directory, version, git('rev-parse', 'HEAD'),
                      key.owner if key else PLACEHOLDER,
                      '%s:%s' % (options.image, version))
    prepare_directory(release)
    builder = Builder(release, work)
    for name in STEPS:
        if name in (options.artifacts or STEPS):
            builder.build(name)
    builder.sign(key)
    print('%s: Corral %s, commit %s, %s' % (
        directory, version, release.commit,
        'signed with ' + key.fingerprint if key else 'unsigned'))


if __name__ == '__main__':
    run_main(main)
