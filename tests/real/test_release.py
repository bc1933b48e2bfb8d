#!/usr/bin/env python3
"""Builds all artifacts of the current commit with a throwaway key, verifies
them, and upgrades to them from the Debian packages of the baseline release.

Run as root: tests/real/test_release.py [TEST...]

The builds use clones in build-tests/release-test, where the artifacts and the
compiler caches remain afterward. Uncommitted changes are not tested."""

import re
import shutil
import subprocess
import sys
from pathlib import Path
from typing import Iterator

import real_system  # This import makes the modules below available.
import debian
import debian_packages
import release_keys
from harness import named_tests, releases
from harness.notify_socket import Manager
from real_system import SOURCE, attempt, run

sys.path.append(SOURCE + '/scripts/release')
import verify  # noqa: E402
import verify_packages  # noqa: E402
from artifacts import ARCHITECTURES, Release  # noqa: E402

PLACE = Path(SOURCE, 'build-tests', 'release-test')
VERIFY = SOURCE + '/scripts/release/verify.py'
PUBLISHER = 'Publisher <publisher@corral.example>'
KEY: str = named_tests.UNSET
RELEASE: Release = named_tests.UNSET


def build(name: str, source: str, *artifacts: str) -> Release:
    """Builds in a new clone. Each name has a separate compiler cache."""
    clone, out = PLACE / name / 'corral', PLACE / name / 'out'
    for directory in clone, out:
        shutil.rmtree(directory, ignore_errors=True)
    run('git', 'clone', '--quiet', source, str(clone))
    subprocess.run([str(clone / 'scripts/release/build.py'), '--key',
                    PUBLISHER, '--work', str(PLACE / name), str(out),
                    *artifacts], check=True)
    return Release.load(out)


def test_every_artifact_installs_and_works() -> None:
    checks = set(verify.checks(RELEASE, None)) - {'image-sources'}
    subprocess.run([VERIFY, '--key', KEY, str(RELEASE.directory), *checks],
                   check=True)


def test_the_sources_of_the_image_are_complete() -> None:
    """Some package caches serve only a part of Debian's sources. verify.py
    reports that cause only after it has checked all other files."""
    result = attempt(VERIFY, '--key', KEY, str(RELEASE.directory),
                     'image-sources')
    cause = re.search(r'the Debian mirror lacked .*', result.stdout)
    assert result.returncode == (1 if cause else 0), result
    if cause:
        raise named_tests.Skip(cause[0])


def test_a_modified_artifact_or_a_wrong_key_stops_the_verification() -> None:
    other = release_keys.new_key('Other <other@corral.example>')
    result = attempt(VERIFY, '--key', other, str(RELEASE.directory))
    assert (result.returncode, result.stdout) == (1, ''), result
    assert 'no valid signature' in result.stderr, result
    for path in RELEASE.files():
        original = path.read_bytes()
        try:
            path.write_bytes(original + b'\n')
            result = attempt(VERIFY, '--key', KEY, str(RELEASE.directory))
        finally:
            path.write_bytes(original)
        assert (result.returncode, result.stdout) == (1, ''), result
        assert 'checksum of %s is wrong' % path.name in result.stderr, result


def test_static_builds_in_different_directories_are_identical() -> None:
    second = build('second-directory', str(PLACE / 'first' / 'corral'),
                   *('static-' + name for name in ARCHITECTURES))
    for path in second.artifacts():
        assert path.read_bytes() == \
            (RELEASE.directory / path.name).read_bytes(), path.name


def check_unattended_upgrade(version: str, previous: str) -> None:
    """The directory `previous` contains the packages of that version."""
    for edit in True, False:
        with verify_packages.booted() as machine:
            machine.copy(list(Path(previous).glob('corral*.deb')), '/srv/old')
            machine.copy(RELEASE.debs(), '/srv/new')
            # Between releases, both sets of packages have the same version.
            install = verify_packages.APT + (
                'install --reinstall --allow-downgrades /srv/%s/corral*.deb')
            machine.run(install % 'old')
            machine.check_service(version)
            machine.upgrade(install % 'new', RELEASE.version, edit)
            if edit:  # A rollback must not prompt either.
                machine.run('corral delete /kept')
                machine.upgrade(install % 'old', version, edit=True)
                machine.run(install % 'new')  # The old purge deletes the data.
            machine.purge()


def test_an_unattended_upgrade_keeps_the_data_and_zoo_cfg() -> None:
    builder = debian_packages.new_builder('12')
    check_unattended_upgrade(releases.BASELINE, debian_packages.built(
        builder, releases.COMMITS[releases.BASELINE]))


def test_the_static_tarball_becomes_a_service_as_documented() -> None:
    tarball = RELEASE.static('x86_64')
    commands, = re.findall(r'^    cd corral-.*-linux-.*\n(?:    .*\n)+',
                           Path(SOURCE, 'docs/install.md').read_text(), re.M)
    install = 'umask 077; cd /srv; tar --no-same-permissions -xf %s\n%s' % (
        tarball.name, commands.replace('sudo ', ''))
    with verify_packages.booted() as machine:
        machine.copy([tarball], '/srv')
        machine.run(install)
        machine.check_service(RELEASE.version)
        machine.upgrade(install + 'systemctl restart corral', RELEASE.version,
                        edit=True)


def test_the_debian_packages_also_serve_on_debian_13() -> None:
    tree = debian.Debian('13', 'release')
    debian_packages.install(tree, str(RELEASE.directory), *(
        path.name.split('_')[0] for path in RELEASE.debs()))
    with debian_packages.Network() as network, Manager() as manager, \
            debian_packages.Service(tree, network, manager) as service:
        assert run(*network.chroot(tree.root, 'corral', 'lock', '/lock', '--',
                                   'echo', 'held')) == 'held\n'
        service.stop()


def script_fixture() -> Iterator[None]:
    global KEY, RELEASE
    real_system.require('apt-get', 'debootstrap', 'micromamba')
    if not Path('/etc/debian_version').read_text().startswith('12.'):
        real_system.skip('releases are built on Debian 12')
    releases.require(releases.BASELINE)
    debian.own_mounts()
    with release_keys.private_keyring():
        KEY = release_keys.new_key(PUBLISHER, 'rsa3072')
        RELEASE = build('first', SOURCE)
        yield


if __name__ == '__main__':
    named_tests.main(globals())
