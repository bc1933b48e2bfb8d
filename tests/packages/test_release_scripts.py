#!/usr/bin/env python3
"""Tests the parts of scripts/release that need no compiler: signatures,
checksums, refusals and the hosted CI workflow. Each case builds the chart in a
small copy of the repository. tests/real/test_release.py builds everything."""

import hashlib
import os
import shutil
import tempfile
from pathlib import Path
from typing import Iterator, Union

import release_keys
from harness import SOURCE, named_tests
from harness.processes import capture

PUBLISHER = 'Publisher <publisher@corral.example>'
FILES = ('client-lib/corral/corral.h', 'configure.ac',
         'contrib/kubernetes/chart', 'debian/changelog', 'docs/install.md',
         'docs/releases.md', 'scripts/common.sh', 'scripts/packages',
         'scripts/apt_install.sh', 'scripts/release')
KEY: str = named_tests.UNSET


def run(*command: Union[str, Path], status: int = 0) -> str:
    return str(capture(list(map(str, command)), status, merge=True).stdout)


def commit() -> None:
    run('git', 'add', *FILES)
    run('git', '-c', 'user.name=Test', '-c', 'user.email=test@corral.example',
        'commit', '--no-gpg-sign', '--allow-empty', '-m', 'test')


def build(*options: str, status: int = 0) -> str:
    return run('scripts/release/build.py', *options, 'out', 'chart',
               status=status)


def verify(*options: str, status: int = 0) -> str:
    return run('scripts/release/verify.py', *options, 'out', 'checksums',
               status=status)


def chart() -> Path:
    path, = Path('out').glob('*-chart.tgz')
    return path


def test_a_signed_release_records_its_commit_and_image() -> None:
    build('--key', PUBLISHER, '--image', 'registry.example:5000/team/corral')
    assert 'checksums and signature' in verify('--key', KEY)
    # These are the commands of docs/install.md.
    run('sh', '-ec', 'cd out; gpg --verify SHA256SUMS.asc SHA256SUMS; '
        'sha256sum --check --ignore-missing SHA256SUMS')
    text = run('tar', '-xOf', chart(), 'corral/Chart.yaml',
               'corral/values.yaml')
    assert '\nimage: registry.example:5000/team/corral:%s\n' % \
        chart().name.split('-')[1] in text, text
    for record in text, Path('out/RELEASE').read_text():
        assert run('git', 'rev-parse', 'HEAD').strip() in record, record


def test_modified_missing_and_added_files_fail_verification() -> None:
    build('--key', PUBLISHER)
    path, original = chart(), chart().read_bytes()
    Path('out/extra.deb').touch()
    assert 'extra.deb is not listed' in verify('--key', KEY, status=1)
    os.remove('out/extra.deb')
    path.unlink()
    assert path.name + ' is missing' in verify('--key', KEY, status=1)
    path.write_bytes(b'modified')
    assert 'checksum of %s is wrong' % path.name in \
        verify('--key', KEY, status=1)
    checksums = Path('out/SHA256SUMS')
    checksums.write_text(checksums.read_text().replace(
        hashlib.sha256(original).hexdigest(),
        hashlib.sha256(b'modified').hexdigest()))
    verify('--unsigned')
    assert 'no valid signature' in verify('--key', KEY, status=1)


def test_a_wrong_or_revoked_key_fails_verification() -> None:
    owner = 'Other <other@corral.example>'
    other = release_keys.new_key(owner)
    build('--key', owner)
    verify('--key', other)
    assert 'no valid signature' in verify('--key', KEY, status=1)
    assert 'cannot read a public key' in verify('--key', 'configure.ac',
                                                status=1)
    certificate, = (
        path for path in Path(os.environ['GNUPGHOME']).glob('*/*.rev')
        if owner in path.read_text())
    Path('revocation').write_text(
        certificate.read_text().replace(':-----BEGIN', '-----BEGIN'))
    run('gpg', '--batch', '--import', 'revocation')
    assert 'no valid signature' in verify(
        '--key', release_keys.export_key(owner), status=1)
    assert 'revoked' in build('--key', owner, status=1)


def test_an_unsigned_release_must_be_requested() -> None:
    assert '--key --unsigned is required' in build(status=2)
    assert 'matches 0 secret keys' in build('--key', 'unknown', status=1)
    assert not os.path.exists('out')
    build('--unsigned')
    assert '--key --unsigned is required' in verify(status=2)
    assert 'has no SHA256SUMS.asc' in verify('--key', KEY, status=1)
    verify('--unsigned')


def test_a_release_corresponds_to_exactly_one_commit() -> None:
    build('--unsigned')
    with open('configure.ac', 'a') as file:
        file.write('# a change\n')
    assert 'uncommitted changes' in build('--unsigned', status=1)
    commit()
    assert 'a build with the commit' in build('--unsigned', status=1)
    verify('--unsigned')


def test_all_files_must_have_the_same_version() -> None:
    path = Path('debian/changelog')
    path.write_text(path.read_text().replace('(', '(1', 1))
    commit()
    assert 'version in debian/changelog' in build('--unsigned', status=1)


def test_the_workflows_pass_actionlint() -> None:
    workflows = [Path(SOURCE, '.github/workflows', name)
                 for name in ('release.yml', 'test.yml')]
    prefix = Path(SOURCE, 'build-tests/actionlint')
    program = shutil.which('actionlint') or prefix / 'bin/actionlint'
    if not os.path.exists(program) and (
            not shutil.which('micromamba') or capture(
                ['micromamba', 'create', '-qy', '-p', str(prefix), '-c',
                 'conda-forge', 'actionlint'], timeout=300).returncode != 0):
        raise named_tests.Skip('cannot install actionlint from conda-forge')
    run(program, *workflows)


def case_fixture() -> Iterator[None]:
    with tempfile.TemporaryDirectory(prefix='corral-release-') as directory:
        os.chdir(SOURCE)
        run('cp', '-R', '--parents', *FILES, directory)
        os.chdir(directory)
        run('git', 'init')
        commit()
        yield


def script_fixture() -> Iterator[None]:
    global KEY
    if not Path(SOURCE, 'debian').exists():
        raise named_tests.Skip('the source tarball lacks the packaging files')
    for program in 'git', 'gpg', 'gpg-agent':
        if not shutil.which(program):
            raise named_tests.Skip(program + ' is not installed')
    with release_keys.private_keyring():
        KEY = release_keys.new_key(PUBLISHER)
        yield


if __name__ == '__main__':
    named_tests.main(globals())
