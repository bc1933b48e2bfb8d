"""Prepares the compilers and libraries of other Linux distributions.

Everything is downloaded from Debian and conda-forge into build-tests/portable,
where later runs reuse it. Nothing is installed on the system."""

import glob
import os
import shutil
import subprocess
import sysconfig
from typing import Callable, Dict, List, Optional

from harness.named_tests import Skip

SOURCE = os.path.abspath(os.path.join(os.path.dirname(__file__), '..', '..'))
CACHE = os.path.join(SOURCE, 'build-tests', 'portable')
MULTIARCH = sysconfig.get_config_var('MULTIARCH')
JOBS = '-j%d' % len(os.sched_getaffinity(0))
MIRROR = ('[signed-by=/usr/share/keyrings/debian-archive-keyring.gpg] '
          'http://deb.debian.org/debian')


def run(*command: str, cwd: Optional[str] = None,
        env: Optional[Dict[str, str]] = None, status: int = 0) -> str:
    """Runs a command, checks its exit status and returns its output."""
    done = subprocess.run(
        command, cwd=cwd, env=dict(os.environ, **(env or {})), text=True,
        stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
        stderr=subprocess.STDOUT, errors='replace', timeout=3600)
    assert done.returncode == status, '%s: status %d:\n%s' % (
        ' '.join(command), done.returncode, done.stdout[-6000:])
    return done.stdout


def download(*command: str, cwd: str) -> None:
    try:
        run(*command, cwd=cwd)
    except (AssertionError, FileNotFoundError) as error:
        raise Skip('a download failed: %s' % str(error)[-300:]) from error


def cached(prepare: Callable[[str], None]) -> Callable[[], str]:
    """Calls prepare(directory) unless an earlier call has completed. The
    decorated function returns the directory."""
    def directory() -> str:
        path = os.path.join(CACHE, prepare.__name__)
        if not os.path.exists(path + '.done'):
            shutil.rmtree(path, ignore_errors=True)
            os.makedirs(path)
            prepare(path)
            open(path + '.done', 'w').close()
        return path
    return directory


@cached
def debian(path: str) -> None:
    """Downloads sources of Debian 12 and protobuf-c 1.3 of Debian 11."""
    os.makedirs(path + '/lists/partial')
    with open(path + '/sources.list', 'w') as file:
        file.write('deb-src %s bookworm main\ndeb %s bullseye main\n'
                   % (MIRROR, MIRROR))
    apt = ('apt-get', '-o', 'Dir::Etc::sourcelist=%s/sources.list' % path,
           '-o', 'Dir::Etc::sourceparts=-', '-o', 'Dir::Cache=' + path,
           '-o', 'Dir::State::lists=%s/lists' % path)
    download(*apt, 'update', cwd=path)
    download(*apt, 'source', '--download-only', 'cjson', 'libevent', 'openssl',
             cwd=path)
    download(*apt, 'download', *(name + '/bullseye' for name in (
        'libprotobuf-c-dev', 'protobuf-c-compiler', 'libprotoc23',
        'libprotobuf23')), cwd=path)


def unpack(name: str, path: str) -> str:
    """Unpacks a Debian source package below path and returns its directory."""
    archive, = glob.glob('%s/%s_*.orig.tar.gz' % (debian(), name))
    directory = os.path.join(path, name)
    os.makedirs(directory)
    run('tar', '-xf', archive, '--strip-components=1', cwd=directory)
    return directory


@cached
def conda(path: str) -> None:
    os.rmdir(path)
    download('micromamba', 'create', '-y', '-p', path, '-c', 'conda-forge',
             'sysroot_linux-64=2.28', 'gcc_linux-64=12', 'autoconf=2.69',
             'krb5', 'leveldb', 'libedit', 'libevent', 'libgsasl=2.2',
             'openssl', 'snappy', 'zlib', cwd=CACHE)


def old_compiler() -> str:
    return conda() + '/bin/x86_64-conda-linux-gnu-gcc'


@cached
def old_libraries(path: str) -> None:
    """Provides protobuf-c 1.3 and cJSON, which conda-forge lacks."""
    for package in glob.glob(debian() + '/*.deb'):
        run('dpkg-deb', '-x', package, path)
    run(old_compiler(), '-O1', '-fPIC', '-c', 'cJSON.c',
        cwd=unpack('cjson', path))
    run('ar', 'cr', 'libcjson.a', 'cJSON.o', cwd=path + '/cjson')
    with open(path + '/protoc-c', 'w') as file:
        file.write('#!/bin/sh\nLD_LIBRARY_PATH=%s/usr/lib/%s '
                   'exec %s/usr/bin/protoc-c "$@"\n' % (path, MULTIARCH, path))
    os.chmod(path + '/protoc-c', 0o755)


def glibc_2_28() -> List[str]:
    """Returns the arguments of configure for glibc 2.28. The programs also
    run with that glibc, because they name its dynamic loader."""
    if os.uname().machine != 'x86_64':
        raise Skip('the glibc 2.28 toolchain is for x86-64')
    prefix, old = conda(), old_libraries()
    libc = prefix + '/x86_64-conda-linux-gnu/sysroot/lib64'
    return [
        'CC=' + old_compiler(), 'CPPFLAGS=-isystem %s/include' % prefix,
        'LDFLAGS=-L{0}/lib -Wl,-rpath-link,{0}/lib -Wl,--disable-new-dtags '
        '-Wl,-rpath,{1}:{0}/lib -Wl,--dynamic-linker={1}/ld-linux-x86-64.so.2'
        .format(prefix, libc),
        'PKG_CONFIG_LIBDIR=%s/lib/pkgconfig' % prefix,
        'ac_cv_path_PROTOC_C=%s/protoc-c' % old,
        'PROTOBUF_C_CFLAGS=-isystem %s/usr/include' % old,
        'PROTOBUF_C_LIBS=%s/usr/lib/%s/libprotobuf-c.a' % (old, MULTIARCH),
        'CJSON_CFLAGS=-isystem %s/cjson' % old,
        'CJSON_LIBS=-L%s/cjson -lcjson -lm' % old]


@cached
def newest(path: str) -> None:
    """Provides the newest GCC, clang and OpenSSL."""
    os.rmdir(path)
    download('micromamba', 'create', '-y', '-p', path, '-c', 'conda-forge',
             'gcc_impl_linux-64', 'clang', 'openssl>=4', cwd=CACHE)


@cached
def newest_openssl(path: str) -> None:
    """Separates OpenSSL from the other headers and libraries of newest()."""
    os.makedirs(path + '/include')
    os.symlink(newest() + '/include/openssl', path + '/include/openssl')
    for name in 'ssl', 'crypto':
        for file in glob.glob('%s/lib/lib%s.so*' % (newest(), name)):
            os.symlink(file, os.path.join(path, os.path.basename(file)))


def current(compiler: str) -> List[str]:
    """Returns the arguments of configure for the newest "gcc" or "clang" and
    OpenSSL. All other libraries are those of this system."""
    if os.uname().machine != 'x86_64':
        raise Skip('the newest toolchains are for x86-64')
    openssl = newest_openssl()
    return [
        'CC={0}/bin/{1} --sysroot=/ -B/usr/lib/{2}'.format(
            newest(), compiler.replace('gcc', 'x86_64-conda-linux-gnu-gcc'),
            MULTIARCH),
        'CPPFLAGS=-isystem %s/include -idirafter /usr/include/%s'
        % (openssl, MULTIARCH),
        'LDFLAGS=-L{0} -Wl,-rpath,{0} -Wl,-rpath-link,/usr/lib/{1}'.format(
            openssl, MULTIARCH)]


@cached
def musl_prefix(path: str) -> None:
    """Builds libevent and OpenSSL with musl. For the other libraries it links
    only the system's headers, which is enough to compile against them."""
    os.makedirs(path + '/include')
    for name in ('linux', 'asm-generic', MULTIARCH + '/asm', 'cjson',
                 'histedit.h', 'protobuf-c', 'zlib.h', 'zconf.h', 'leveldb',
                 'snappy-c.h', 'gssapi', 'krb5', 'krb5.h', 'et', 'com_err.h',
                 *glob.glob('gsasl*.h', root_dir='/usr/include')):
        os.symlink('/usr/include/' + name,
                   '%s/include/%s' % (path, os.path.basename(name)))
    env = {'CC': 'musl-gcc', 'CFLAGS': '-O0 -isystem %s/include' % path}
    openssl, libevent = unpack('openssl', path), unpack('libevent', path)
    run('./Configure', '--prefix=' + path, '--libdir=lib', 'no-tests',
        'no-engine', 'no-module', 'no-asm', cwd=openssl, env=env)
    run('make', JOBS, 'build_libs', cwd=openssl)
    run('make', 'install_dev', cwd=openssl)
    run('autoreconf', '-fi', cwd=libevent)
    run('./configure', '--prefix=' + path, '--disable-openssl',
        '--disable-samples', '--disable-libevent-regress', '--disable-static',
        cwd=libevent, env=env)
    run('make', JOBS, 'install', cwd=libevent)


def musl() -> List[str]:
    """Returns the arguments of configure for building libcorral with musl."""
    if shutil.which('musl-gcc') is None:
        raise Skip('musl-tools is not installed')
    prefix = musl_prefix()
    arguments = [
        'CC=musl-gcc', 'CPPFLAGS=-isystem %s/include' % prefix,
        'LDFLAGS=-Wl,-rpath,%s/lib' % prefix,
        'PKG_CONFIG_LIBDIR=%s/lib/pkgconfig' % prefix]
    for library in 'CJSON', 'EDIT', 'PROTOBUF_C', 'ZLIB':
        arguments += ['%s_CFLAGS=-isystem %s/include/cjson'
                      % (library, prefix), library + '_LIBS=-lc']
    return arguments
