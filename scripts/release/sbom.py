"""Writes the software bills of materials (SBOMs) of a release in the CycloneDX
format. Each artifact is a component that depends on Corral and on the other
software that the artifact contains.

Trivy matches all packages in an SBOM against one operating system. The image
therefore has a separate SBOM, because its packages and the libraries of the
static programs come from different Debian releases."""

import json
import time
import urllib.parse
import uuid
from pathlib import Path
from typing import Any, Dict, List

from artifacts import (ARCHITECTURES, Package, Release, image_file,
                       image_packages, sha256)

Component = Dict[str, Any]


def library(name: str, version: str, purl: str) -> Component:
    return {'type': 'library', 'bom-ref': purl, 'name': name,
            'version': version, 'purl': purl}


def linked_libraries(release: Release, architecture: str) -> List[Component]:
    return [dict(library(name, version, purl),
                 licenses=[{'expression': license}])
            for name, version, license, purl
            in release.libraries(architecture)]


def source_properties(package: Package) -> List[Dict[str, str]]:
    """Debian's advisories name source packages, such as glibc for libc6.
    CycloneDX has no field for them, so Trivy defines these properties."""
    epoch, _, version = package.source_version.rpartition(':')
    revision = ''
    if '-' in version:
        version, revision = version.rsplit('-', 1)
    values = {'SrcName': package.source, 'SrcEpoch': epoch,
              'SrcVersion': version, 'SrcRelease': revision}
    return [{'name': 'aquasecurity:trivy:' + name, 'value': value}
            for name, value in values.items() if value]


def image_components(archive: Path) -> List[Component]:
    debian = image_file(archive, 'etc/debian_version').split('.')[0]
    components = []
    for package in image_packages(archive):
        purl = 'pkg:deb/debian/%s@%s?arch=%s&distro=debian-%s' % (
            urllib.parse.quote(package.name),
            urllib.parse.quote(package.version), package.architecture, debian)
        components.append(dict(library(package.name, package.version, purl),
                               properties=source_properties(package)))
    return components


def contents(release: Release, artifact: Path) -> List[Component]:
    """Returns the other software in an artifact. The Debian packages have
    none, because they use the shared libraries of the system."""
    if artifact == release.image_archive:
        return image_components(artifact)
    for architecture in ARCHITECTURES:
        if artifact in (release.static(architecture),
                        *release.rpms(architecture)):
            return linked_libraries(release, architecture)
    return []


def write_document(path: Path, release: Release, artifacts: List[Path],
                   timestamp: int) -> None:
    purl = 'pkg:generic/corral@' + release.version
    corral = dict(
        library('corral', release.version, purl), type='application',
        licenses=[{'expression': 'Apache-2.0'}],
        pedigree={'commits': [{'uid': release.commit}]})
    components: Dict[str, Component] = {}
    dependencies = []
    for artifact in artifacts:
        components[artifact.name] = {
            'type': 'file', 'bom-ref': artifact.name, 'name': artifact.name,
            'hashes': [{'alg': 'SHA-256', 'content': sha256(artifact)}]}
        contained = {component['bom-ref']: component
                     for component in contents(release, artifact)}
        components.update(contained)
        dependencies.append({'ref': artifact.name,
                             'dependsOn': [purl, *contained]})
    packages = [ref for ref in components if ref.startswith('pkg:deb/')]
    if packages:
        system, = {ref.partition('&distro=')[2] for ref in packages}
        name, version = system.split('-')
        components[system] = {'type': 'operating-system', 'bom-ref': system,
                              'name': name, 'version': version}
        dependencies.append({'ref': system, 'dependsOn': packages})
    serial = uuid.uuid5(uuid.NAMESPACE_URL, json.dumps([corral, components]))
    path.write_text(json.dumps({
        'bomFormat': 'CycloneDX', 'specVersion': '1.6', 'version': 1,
        'serialNumber': serial.urn,
        'metadata': {'component': corral, 'timestamp': time.strftime(
            '%Y-%m-%dT%H:%M:%SZ', time.gmtime(timestamp))},
        'components': list(components.values()),
        'dependencies': dependencies}, indent=2) + '\n')


def write(release: Release, timestamp: int) -> None:
    artifacts = release.artifacts()
    if release.image_archive in artifacts:
        artifacts.remove(release.image_archive)
        write_document(release.image_sbom, release, [release.image_archive],
                       timestamp)
    write_document(release.sbom, release, artifacts, timestamp)
