"""Describes a release directory: the names of its files, and the file RELEASE,
which records the version, the commit and the publisher's settings."""

import dataclasses
import email
import hashlib
import io
import json
import os
import re
import subprocess
import sys
import tarfile
from pathlib import Path
from typing import Any, Callable, List, NamedTuple, Union

ROOT = Path(__file__).resolve().parents[2]
CACHE = ROOT / 'build-tests'
ARCHITECTURES = 'x86_64', 'aarch64'
HEADER = 'client-lib/corral/corral.h'
INFO = 'RELEASE'
CHECKSUMS = 'SHA256SUMS'
SIGNATURE = 'SHA256SUMS.asc'
# In an archive of sources, this file lists the files that the mirror lacked.
MISSING = 'MISSING'

Word = Union[str, Path]


class Failure(Exception):
    """An error whose message is all that the user needs to see."""


def run(*command: Word, **options: Any) -> str:
    """Runs a command that must succeed, and returns its standard output."""
    options.setdefault('stdin', subprocess.DEVNULL)
    result = subprocess.run(command, capture_output=True, text=True,
                            errors='replace', **options)
    if result.returncode != 0:
        raise Failure('%s exited with status %d:\n%s%s' % (
            ' '.join(map(str, command)), result.returncode,
            result.stdout[-4000:], result.stderr[-4000:]))
    return str(result.stdout)


def expect(what: str, actual: object, expected: object) -> None:
    if actual != expected:
        raise Failure('%s: expected %r, but found %r' %
                      (what, expected, actual))


def need(*purposes: str) -> None:
    """Installs the missing packages of these purposes in scripts/packages."""
    print(run('sh', '-euc', 'root=$1; shift; . "$root/scripts/common.sh"; '
              'need "$@"', sys.argv[0], ROOT, *purposes), end='', flush=True)


def sha256(path: Path) -> str:
    return hashlib.sha256(path.read_bytes()).hexdigest()


def member(archive: Path, name: str) -> bytes:
    """Returns the contents of a file in a tar archive."""
    with tarfile.open(archive) as tar:
        file = tar.extractfile(name)
        assert file is not None, name
        return file.read()


class Package(NamedTuple):
    """A Debian package, and the source package from which it was built."""
    name: str
    version: str
    architecture: str
    source: str
    source_version: str


def image_layer(archive: Path) -> tarfile.TarFile:
    return tarfile.open(fileobj=io.BytesIO(member(archive, 'layer.tar')))


def image_file(archive: Path, path: str) -> str:
    with image_layer(archive) as tar:
        file = path in tar.getnames() and tar.extractfile(path)
        if not file:
            raise Failure('%s lacks /%s' % (archive.name, path))
        return file.read().decode()


def image_packages(archive: Path) -> List[Package]:
    """Returns the Debian packages from which the image has files."""
    packages = []
    with image_layer(archive) as tar:
        for entry in tar:
            file = entry.name.startswith('var/lib/dpkg/status.d/') and \
                tar.extractfile(entry)
            if file:
                status = email.message_from_bytes(file.read())
                name, version = status['Package'], status['Version']
                # "Source: NAME (VERSION)" omits what the two packages share.
                source, _, rest = status.get('Source', name).partition(' ')
                packages.append(Package(name, version, status['Architecture'],
                                        source, rest.strip('()') or version))
    return packages


def source_version(tree: Path) -> str:
    """Returns the version of a source tree, which all its files must share."""
    def find(path: str, pattern: str) -> List[str]:
        return re.findall(pattern, (tree / path).read_text(), re.M)

    version, = find('configure.ac', r'^AC_INIT\(\[corral\], \[(.*?)\]')
    for path, pattern in (
            (HEADER, r'^#define CORRAL_VERSION_(?:MAJOR|MINOR|PATCH) (\d+)'),
            ('debian/changelog', r'\Acorral \((.*?)\)'),
            ('contrib/kubernetes/chart/Chart.yaml', r'^\w*[vV]ersion: (\d.*)'),
            ('docs/install.md', r'\bcorral[\w-]*[-_:](\d+\.\d+\.\d+)'),
            ('docs/releases.md', r'^\|---.*\n\| (\S+)')):
        found = find(path, pattern)
        if path == HEADER:
            found = ['.'.join(found)]
        if set(found) != {version}:
            raise Failure('the version in %s differs from %s, the version in '
                          'configure.ac (update the file)' % (path, version))
    return version


@dataclasses.dataclass(frozen=True)
class Release:
    directory: Path
    version: str
    commit: str
    maintainer: str
    image: str  # the name and tag from which the chart pulls the image

    @staticmethod
    def load(directory: Path) -> 'Release':
        try:
            return Release(directory,
                           **json.loads((directory / INFO).read_text()))
        except (OSError, TypeError, ValueError) as error:
            raise Failure('%s is not a release directory: cannot read %s: %s' %
                          (directory, INFO, error))

    def save(self) -> None:
        fields = dataclasses.asdict(self)
        del fields['directory']
        (self.directory / INFO).write_text(json.dumps(fields, indent=2) + '\n')

    @property
    def name(self) -> str:
        return 'corral-' + self.version

    @property
    def source(self) -> Path:
        return self.directory / (self.name + '.tar.gz')

    def static(self, architecture: str, suffix: str = '.tar.gz') -> Path:
        return self.directory / ('%s-linux-%s%s' %
                                 (self.name, architecture, suffix))

    def libraries(self, architecture: str) -> List[List[str]]:
        """Returns the name, version, license and package URL of each library
        that is linked into the static programs."""
        return [line.split('\t') for line in self.static(
            architecture, '.components').read_text().splitlines()]

    @property
    def lgpl_sources(self) -> Path:
        """The sources that must accompany the static programs."""
        return self.directory / (self.name + '-lgpl-sources.tar')

    def debs(self) -> List[Path]:
        return sorted(self.directory.glob('*corral*_%s_*.deb' % self.version))

    def rpms(self, architecture: str = '*') -> List[Path]:
        return sorted(self.directory.glob('corral*-%s-1.%s.rpm' %
                                          (self.version, architecture)))

    @property
    def image_archive(self) -> Path:
        return self.directory / (self.name + '-image.tar')

    @property
    def image_sources(self) -> Path:
        """The sources that must accompany the image."""
        return self.directory / (self.name + '-image-sources.tar')

    @property
    def image_sbom(self) -> Path:
        return self.directory / (self.name + '-image.cdx.json')

    @property
    def chart(self) -> Path:
        return self.directory / (self.name + '-chart.tgz')

    @property
    def sbom(self) -> Path:
        return self.directory / (self.name + '.cdx.json')

    def artifacts(self) -> List[Path]:
        """Returns the existing files that contain Corral."""
        return [path for path in (
            self.source, *map(self.static, ARCHITECTURES), *self.debs(),
            *self.rpms(), self.image_archive, self.chart) if path.exists()]

    def files(self) -> List[Path]:
        """Returns the existing files that SHA256SUMS must list."""
        return sorted(path for path in (
            *self.artifacts(), self.lgpl_sources, self.sbom,
            self.image_sources, self.image_sbom, self.directory / INFO,
            *(self.static(name, '.components') for name in ARCHITECTURES))
            if path.exists())


def run_main(main: Callable[[], None]) -> None:
    """Runs the main function of a script, and reports its failure."""
    os.umask(0o022)
    try:
        main()
    except (Failure, OSError) as error:
        sys.exit('%s: %s' % (os.path.basename(sys.argv[0]), error))
