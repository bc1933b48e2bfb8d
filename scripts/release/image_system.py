#!/usr/bin/python3
"""Builds the image of a release, and downloads the sources of its packages.

Run as root: image_system.py RELEASE_DIR TREE WORK_DIR

TREE is the source tree in which the Debian packages were built. The image and
the directory of sources are written to WORK_DIR/results.

The script works in a separate, fully updated Debian 12. The packages of this
machine may lack security fixes, and Debian's mirrors do not keep the sources
of superseded versions."""

import os
import re
import subprocess
import sys
from pathlib import Path
from urllib.parse import unquote

from artifacts import MISSING, ROOT, Failure, Release, image_packages, run_main

sys.path.insert(0, str(ROOT / 'tests' / 'packages'))
import debian  # noqa: E402


def download_sources(system: debian.Debian, image: Path,
                     directory: Path) -> None:
    """Downloads every source, because not all packages state their licenses in
    a machine-readable form. Files that the mirror lacks are only recorded,
    because the image can still be tested. verify.py rejects such a release."""
    sources = {'%s=%s' % (package.source, package.source_version)
               for package in image_packages(image)}
    directory.mkdir()
    result = subprocess.run(system.command(
        '--chdir=/results/' + directory.name, 'LC_ALL=C', 'apt-get', 'source',
        '--only-source', '--download-only', *sorted(sources)),
        capture_output=True, text=True)
    if result.returncode == 0:
        return
    errors = dict(re.findall(r'^E: Failed to fetch (\S+/\S+) +(\S+)',
                             result.stderr, re.M))
    if set(errors.values()) != {'404'}:
        raise Failure('cannot download the sources:\n' + result.stderr)
    names = sorted(unquote(os.path.basename(url)) for url in errors)
    (directory / MISSING).write_text('\n'.join(names) + '\n')
    print('warning: do not publish the image, because the Debian mirror lacks '
          'these sources: ' + ' '.join(names))


def main() -> None:
    if len(sys.argv) != 4:
        sys.exit(__doc__)
    debian.own_mounts()
    directory, tree, work = (os.path.abspath(path) for path in sys.argv[1:])
    release, results = Release.load(Path(directory)), Path(work, 'results')
    system = debian.Debian('12', work + '/system', keep=True)
    system.upgrade()
    system.need('build', 'container')
    system.mount(tree, '/corral')
    system.mount(str(results), '/results')
    image, sources = release.image_archive.name, release.image_sources.stem
    debian.run(*system.booted(
        'SOURCE_DATE_EPOCH=' + os.environ['SOURCE_DATE_EPOCH'],
        '/corral/tools/container/image.py', '--build', '/corral/build/debian',
        '--commit', release.commit, '--out', '/results/' + image))
    download_sources(system, results / image, results / sources)


if __name__ == '__main__':
    run_main(main)
