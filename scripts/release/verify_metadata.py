"""Checks the SBOMs of a release with the CycloneDX schema and with Trivy, and
checks that the sources of the bundled software accompany the release."""

import hashlib
import json
import os
import re
import sys
import tarfile
import tempfile
from pathlib import Path
from typing import Set, Tuple

from artifacts import (ARCHITECTURES, CACHE, MISSING, Failure, Release, Word,
                       expect, image_file, image_packages, run, sha256)

TRIVY_VERSION = '0.70.0'
VALIDATOR = 'cyclonedx-python-lib[json-validation]==11.12.0'
VALIDATE = '''import sys
from cyclonedx.schema import SchemaVersion
from cyclonedx.validation.json import JsonStrictValidator
error = JsonStrictValidator(SchemaVersion.V1_6).validate_str(
    open(sys.argv[1]).read())
sys.exit(error and str(error))'''

Sources = Set[Tuple[str, str]]  # the names and versions of source packages


def static_sources(release: Release, license: str = '') -> Sources:
    return {(row[0], row[1]) for architecture in ARCHITECTURES
            for row in release.libraries(architecture) if license in row[2]}


def image_sources(release: Release) -> Sources:
    return {(package.source, package.source_version)
            for package in image_packages(release.image_archive)}


def validate(sbom: Path) -> None:
    validator = CACHE / 'cyclonedx'
    if not (validator / VALIDATOR).exists():
        run(sys.executable, '-m', 'pip', 'install', '--quiet', '--upgrade',
            '--target', validator, VALIDATOR)
        (validator / VALIDATOR).touch()
    run(sys.executable, '-c', VALIDATE, sbom,
        env=dict(os.environ, PYTHONPATH=str(validator)))


def check_scan(debian: str, sources: Sources, *target: Word) -> None:
    """Checks the keys by which Trivy looks up vulnerabilities. The license
    scanner reports the same keys, and needs no database or network."""
    prefix = CACHE / ('trivy-' + TRIVY_VERSION)
    if not (prefix / 'bin/trivy').exists():
        run('micromamba', 'create', '-qy', '-p', prefix, '-c', 'conda-forge',
            'trivy=' + TRIVY_VERSION)
    with tempfile.TemporaryDirectory() as cache:
        report = json.loads(run(
            'unshare', '--net', prefix / 'bin/trivy', *target, '--format=json',
            '--scanners=license', '--list-all-pkgs', '--cache-dir', cache,
            '--skip-version-check', '--disable-telemetry'))
    system = report.get('Metadata', {}).get('OS', {})
    expect('the operating system that Trivy finds in %s' % target[-1],
           (system.get('Family'), system.get('Name', '').split('.')[0]),
           ('debian', debian))
    found = set()
    for result in report.get('Results', []):
        for package in result.get('Packages', []):
            version = '%d:%s-%s' % (package.get('SrcEpoch', 0),
                                    package['SrcVersion'],
                                    package.get('SrcRelease', ''))
            found.add((package['SrcName'],
                       version.removeprefix('0:').removesuffix('-')))
    expect('the source packages that Trivy finds in %s' % target[-1],
           sorted(found), sorted(sources))


def check_sboms(release: Release) -> None:
    components = []
    for sbom in release.sbom, release.image_sbom:
        components += json.loads(sbom.read_text())['components']
        validate(sbom)
    expect('the files in the SBOMs',
           {component['name']: component['hashes'][0]['content']
            for component in components if component['type'] == 'file'},
           {path.name: sha256(path) for path in release.artifacts()})
    check_scan('13', static_sources(release), 'sbom', release.sbom)
    check_scan('12', image_sources(release), 'sbom', release.image_sbom)
    check_scan('12', image_sources(release), 'image', '--input',
               release.image_archive)


def check_source_archive(archive: Path, sources: Sources) -> None:
    """Checks that an archive has the .dsc file of each source package, and
    every file that the .dsc file lists."""
    def read(name: str) -> bytes:
        path = '%s/%s' % (archive.stem, name)
        file = path in tar.getnames() and tar.extractfile(path)
        if not file:
            raise Failure('%s lacks %s' % (archive.name, name))
        return file.read()

    with tarfile.open(archive) as tar:
        missing = []
        if '%s/%s' % (archive.stem, MISSING) in tar.getnames():
            missing = read(MISSING).decode().split()
        for source, version in sorted(sources):
            name = '%s_%s.dsc' % (source, version.split(':')[-1])
            if name in missing:
                continue
            files = re.findall(r'^ ([0-9a-f]{64}) \d+ (\S+)$',
                               read(name).decode(), re.M)
            if not files:
                raise Failure('%s in %s lists no files' % (name, archive.name))
            for digest, name in files:
                if name not in missing:
                    expect('the checksum of %s in %s' % (name, archive.name),
                           hashlib.sha256(read(name)).hexdigest(), digest)
    if missing:
        raise Failure('%s is incomplete, because the Debian mirror lacked %s '
                      '(rebuild with another mirror before you publish)' %
                      (archive.name, ', '.join(missing)))


def check_lgpl_sources(release: Release) -> None:
    check_source_archive(release.lgpl_sources, static_sources(release, 'LGPL'))


def check_image_sources(release: Release) -> None:
    expect('whether the image refers to its sources',
           release.image_sources.name in image_file(
               release.image_archive, 'usr/share/doc/corral/NOTICE'), True)
    check_source_archive(release.image_sources, image_sources(release))
