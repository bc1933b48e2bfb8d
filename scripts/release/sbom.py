"""Writes the software bill of materials (SBOM) of a release in the CycloneDX
format. Each artifact is a component that depends on Corral and on the other
software that the artifact contains."""

import email
import io
import json
import platform
import tarfile
import time
import urllib.parse
import uuid
from pathlib import Path
from typing import Any, Dict, List

from artifacts import ARCHITECTURES, Release, member, sha256

Component = Dict[str, Any]


def library(name: str, version: str, purl: str) -> Component:
    return {'type': 'library', 'bom-ref': purl, 'name': name,
            'version': version, 'purl': purl}


def linked_libraries(release: Release, architecture: str) -> List[Component]:
    return [dict(library(name, version, purl),
                 licenses=[{'expression': license}])
            for name, version, license, purl
            in release.libraries(architecture)]


def image_packages(archive: Path) -> List[Component]:
    """Returns the Debian packages from which the image has files."""
    components = []
    distribution = 'debian-' + platform.freedesktop_os_release()['VERSION_ID']
    with tarfile.open(fileobj=io.BytesIO(member(archive, 'layer.tar'))) as tar:
        for entry in tar:
            file = entry.name.startswith('var/lib/dpkg/status.d/') and \
                tar.extractfile(entry)
            if file:
                status = email.message_from_bytes(file.read())
                name, version = status['Package'], status['Version']
                components.append(library(
                    name, version, 'pkg:deb/debian/%s@%s?arch=%s&distro=%s' % (
                        urllib.parse.quote(name), urllib.parse.quote(version),
                        status['Architecture'], distribution)))
    return components


def contents(release: Release, artifact: Path) -> List[Component]:
    """Returns the other software in an artifact. The Debian packages have
    none, because they use the shared libraries of the system."""
    if artifact == release.image_archive:
        return image_packages(artifact)
    for architecture in ARCHITECTURES:
        if artifact in (release.static(architecture),
                        *release.rpms(architecture)):
            return linked_libraries(release, architecture)
    return []


def write(release: Release, timestamp: int) -> None:
    purl = 'pkg:generic/corral@' + release.version
    corral = dict(
        library('corral', release.version, purl), type='application',
        licenses=[{'expression': 'Apache-2.0'}],
        pedigree={'commits': [{'uid': release.commit}]})
    components: Dict[str, Component] = {}
    dependencies = []
    for artifact in release.artifacts():
        components[artifact.name] = {
            'type': 'file', 'bom-ref': artifact.name, 'name': artifact.name,
            'hashes': [{'alg': 'SHA-256', 'content': sha256(artifact)}]}
        contained = {component['bom-ref']: component
                     for component in contents(release, artifact)}
        components.update(contained)
        dependencies.append({'ref': artifact.name,
                             'dependsOn': [purl, *contained]})
    serial = uuid.uuid5(uuid.NAMESPACE_URL, json.dumps([corral, components]))
    release.sbom.write_text(json.dumps({
        'bomFormat': 'CycloneDX', 'specVersion': '1.6', 'version': 1,
        'serialNumber': serial.urn,
        'metadata': {'component': corral, 'timestamp': time.strftime(
            '%Y-%m-%dT%H:%M:%SZ', time.gmtime(timestamp))},
        'components': list(components.values()),
        'dependencies': dependencies}, indent=2) + '\n')
