#!/usr/bin/env python3
"""Builds and runs Corral with other C libraries and without its optional
parts. The musl test uses the corrald in CORRAL_BUILD as its server.

Usage: test_platforms.py [name...]"""

import concurrent.futures
import contextlib
import functools
import glob
import os
import re
import subprocess
import sys
import tempfile
from typing import Iterator, List

sys.path.insert(0, os.path.join(os.path.dirname(__file__), '..'))
from harness import named_tests  # noqa: E402
import toolchains  # noqa: E402
from harness.corral_server import CorralServer  # noqa: E402
from toolchains import JOBS, MULTIARCH, SOURCE, run  # noqa: E402

WORK = tempfile.TemporaryDirectory(prefix='corral-portable-')


@functools.lru_cache(None)
def source() -> str:
    """Returns a copy of the source tree that was prepared with Autoconf 2.69,
    the version of RHEL 8 and 9."""
    path = WORK.name + '/source'
    os.mkdir(path)
    run('sh', '-ec', 'git ls-files -z | xargs -0 cp --parents -t "$0"', path,
        cwd=SOURCE)
    tools = toolchains.conda() + '/bin/'
    run(tools + 'autoreconf', '-fi', cwd=path, env={
        name.upper(): tools + name
        for name in ('autoconf', 'autoheader', 'autom4te')})
    assert 'Autoconf 2.69' in run(path + '/configure', '--version')
    return path


@contextlib.contextmanager
def configured(*arguments: str) -> Iterator[str]:
    with tempfile.TemporaryDirectory(dir=WORK.name) as build:
        run(source() + '/configure', '--enable-werror', '--disable-lto',
            '--disable-static', '--disable-dependency-tracking', 'CFLAGS=-O2',
            '--prefix=%s/prefix' % build, *arguments, cwd=build)
        yield build


def test_everything_runs_with_glibc_2_28_and_protobuf_c_1_3() -> None:
    with configured('--disable-tests', *toolchains.glibc_2_28()) as build:
        run('make', JOBS, cwd=build)
        run('make', 'install', cwd=build)
        programs = build + '/prefix/bin/'
        for program in glob.glob(programs + '*'):
            versions = re.findall(r'GLIBC_2\.(\d+)',
                                  run('readelf', '-V', program))
            assert max(map(int, versions)) <= 28, program
        for script in ('server/test_smoke.py', 'cli/test_corral.py',
                       'guard/test_guard_commands.py',
                       'cli/test_corral_recipes.py'):
            run(sys.executable, SOURCE + '/tests/system/' + script, env={
                'PYTHONPATH': SOURCE + '/tests',
                'CORRAL_BUILD': programs})


def check_current_toolchain(compiler: str, *scripts: str) -> None:
    """The programs that the scripts compile must use the same OpenSSL."""
    openssl = toolchains.newest_openssl()
    with configured(*toolchains.current(compiler)) as build:
        run('make', JOBS, cwd=build)
        run('make', JOBS, 'system-programs', 'tests/unit-tls', cwd=build)
        assert re.search(r'libssl\.so\.[4-9]', run('ldd', build + '/corrald'))
        run('tests/unit-tls', cwd=build)
        for script in scripts:
            run(sys.executable,
                '%s/tests/system/security/test_%s.py' % (SOURCE, script),
                env={'PYTHONPATH': SOURCE + '/tests', 'CORRAL_BUILD': build,
                     'LONG': '', 'CPATH': openssl + '/include',
                     'LDFLAGS': '-L' + openssl, 'LD_LIBRARY_PATH': openssl})


def test_tls_works_with_the_newest_gcc_and_openssl() -> None:
    check_current_toolchain('gcc', 'cert', 'renewal', 'revocation',
                            'revoked_server', 'tls', 'tls_dir', 'tls_host',
                            'tls_http')


def test_tls_works_with_the_newest_clang_and_openssl() -> None:
    check_current_toolchain('clang', 'tls')


def compile_with_musl(build: str, file: str) -> None:
    """Compiles without optimization, at which two warnings are spurious."""
    include = toolchains.musl_prefix() + '/include'
    output = '%s/%s.o' % (build, file.replace('/', '-'))
    run('musl-gcc', '-std=c11', '-D_GNU_SOURCE', '-DBUILD_TIME=""', '-Wall',
        '-Wextra', '-Werror', '-Wno-maybe-uninitialized',
        '-Wno-format-truncation', '-c', '-o', output, '-I.', '-Iclient-lib',
        '-I' + build, '-isystem', include, '-isystem', include + '/cjson',
        file, cwd=source())


def test_all_sources_compile_and_the_lock_example_runs_with_musl() -> None:
    with configured('--disable-server', '--without-sasl',
                    *toolchains.musl()) as build:
        run('make', JOBS, 'examples/lock', 'proto/peer.pb-c.h',
            'proto/record.pb-c.h', cwd=build)
        assert 'ld-musl' in run('readelf', '-l',
                                build + '/examples/.libs/lock')
        with CorralServer() as server, \
                concurrent.futures.ThreadPoolExecutor(2) as pool:
            outputs = list(pool.map(
                lambda _: run(build + '/examples/lock', server.hosts,
                              '/locks/musl', '1'), range(2)))
        tokens = re.findall(r'step 1 with token (\w+)', ''.join(outputs))
        assert len(set(tokens)) == 2, outputs

        files = [file for file in glob.glob('**/*.c', root_dir=source(),
                                            recursive=True)
                 if not file.startswith('tests/')]
        assert 'server/main.c' in files
        # This file adapts glibc, and is used only in the static programs.
        files.remove('scripts/release/static/libc.c')
        with concurrent.futures.ThreadPoolExecutor(os.cpu_count()) as pool:
            list(pool.map(functools.partial(compile_with_musl, build), files))


def test_the_client_tools_build_without_leveldb() -> None:
    without_leveldb = 'ac_cv_header_leveldb_c_h=no'
    with tempfile.TemporaryDirectory() as build:
        assert '--disable-server' in run(
            source() + '/configure', without_leveldb, cwd=build, status=1)
    with configured('--disable-server', without_leveldb) as build:
        run('make', JOBS, 'install', cwd=build)
        programs = build + '/prefix/bin/'
        assert sorted(os.listdir(programs)) == ['corral', 'corral-bench']
        assert not os.path.exists(build + '/prefix/etc')
        assert not glob.glob(build + '/store/*.o')
        with CorralServer() as server:
            assert 'zookeeper' in run(programs + 'corral', '-s', server.hosts,
                                      'ls', '/')
        run('make', 'distdir', 'distdir=dist', cwd=build)
        assert set(os.listdir(build + '/dist/docs/man')) == set(
            os.listdir(source() + '/docs/man'))
        run('make', 'uninstall', cwd=build)
        assert run('find', build + '/prefix', '!', '-type', 'd') == ''


def only_the_dependencies_of_libcorral() -> List[str]:
    """Returns arguments of configure that hide protoc-c, and all headers and
    pkg-config files but those of the C library, libevent and OpenSSL."""
    root = WORK.name + '/dependencies'
    for file in run('dpkg-query', '-L', 'libc6-dev', 'linux-libc-dev',
                    'libevent-dev', 'libssl-dev').splitlines():
        if file.endswith(('.h', '.pc')):
            os.makedirs(os.path.dirname(root + file), exist_ok=True)
            os.symlink(file, root + file)
    return ['CPPFLAGS=-isysroot ' + root, 'ac_cv_path_PROTOC_C=',
            'PKG_CONFIG_LIBDIR=%s/usr/lib/%s/pkgconfig' % (root, MULTIARCH)]


def build_with_cmake(prefix: str, directory: str) -> None:
    """Builds programs for libcorral and for the drop-in libraries. Uses the
    policies of CMake 3.18, as a project for an older distribution would."""
    os.mkdir(directory)
    with open(directory + '/drop_in.c', 'w') as file:
        file.write('#include <zookeeper/zookeeper.h>\n'
                   'void *volatile used = FUNCTION;\nint main(void) {}\n')
    with open(directory + '/CMakeLists.txt', 'w') as file:
        file.write("""
            cmake_minimum_required(VERSION 3.18)
            project(users C)
            find_package(corral REQUIRED COMPONENTS zookeeper_mt zookeeper_st)
            add_executable(lock %s/examples/lock.c)
            target_link_libraries(lock corral::corral)
            add_executable(mt drop_in.c)
            target_compile_definitions(mt PRIVATE FUNCTION=zoo_get)
            target_link_libraries(mt corral::zookeeper_mt)
            add_executable(st drop_in.c)
            target_compile_definitions(st PRIVATE FUNCTION=zookeeper_process)
            target_link_libraries(st corral::zookeeper_st)""" % SOURCE)
    run('cmake', '-B', '.', '-DCMAKE_PREFIX_PATH=' + prefix, cwd=directory)
    run('cmake', '--build', '.', cwd=directory)


def test_the_library_alone_needs_only_libevent_and_openssl() -> None:
    """Also moves the installation, which has Debian's multiarch layout."""
    hidden = only_the_dependencies_of_libcorral()
    for arguments, missing in ((['--disable-server', '--without-sasl'],
                                'libedit'),
                               (['--disable-programs', '--with-sasl'],
                                'Kerberos')):
        with tempfile.TemporaryDirectory() as build:
            assert missing in run(source() + '/configure', *arguments, *hidden,
                                  cwd=build, status=1)
    with configured('--disable-programs', '--enable-zookeeper-compat',
                    '--libdir=${prefix}/lib/' + MULTIARCH, *hidden) as build:
        run('make', JOBS, 'install', cwd=build)
        moved = build + '/moved'
        os.rename(build + '/prefix', moved)
        assert not glob.glob(moved + '/bin/*')
        needed = re.findall(r'NEEDED.*\[lib(\w+)', run(
            'readelf', '-d', '%s/lib/%s/libcorral.so' % (moved, MULTIARCH)))
        assert sorted(needed) == ['c', 'crypto', 'event_core', 'ssl'], needed

        users = build + '/users'
        build_with_cmake(moved, users)
        for name in 'mt', 'st':
            assert moved in run('ldd', '%s/%s' % (users, name))
        with CorralServer() as server:
            assert 'released' in run(users + '/lock', server.hosts,
                                     '/locks/library', '1')


def test_a_build_without_sasl_refuses_sasl_settings() -> None:
    with configured('--without-sasl') as build:
        run('make', JOBS, cwd=build)
        assert not re.search('gsasl|krb5', run('ldd', build + '/corrald'))
        with subprocess.Popen([build + '/corrald', '--ephemeral'], text=True,
                              stdout=subprocess.PIPE) as server:
            assert server.stdout is not None
            try:
                ls = (build + '/corral', '-s',
                      server.stdout.readline().strip(), 'ls', '/')
                assert 'zookeeper' in run(*ls)
                assert '--without-sasl' in run(
                    *ls, status=2, env={'CORRAL_SASL': 'DIGEST-MD5:user',
                                        'CORRAL_SASL_PASSWORD': 'secret'})
            finally:
                server.terminate()

        with open(build + '/jaas.conf', 'w') as file:
            file.write('Server { org.apache.zookeeper.server.auth.'
                       'DigestLoginModule required user_a="secret"; };\n')
        with open(build + '/zoo.cfg', 'w') as file:
            file.write('dataDir=%s/data\nclientPort=0\n'
                       'clientPortAddress=127.0.0.1\n'
                       'java.security.auth.login.config=%s/jaas.conf\n'
                       % (build, build))
        assert '--without-sasl' in run(build + '/corrald', build + '/zoo.cfg',
                                       status=1)


if __name__ == '__main__':
    named_tests.main(globals())
