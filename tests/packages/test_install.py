#!/usr/bin/env python3
"""What `make install` leaves is enough for a user: pkg-config finds it, an
example and the README's first program compile and run, shared and static, the
headers stand alone in C and in C++, and the shared library exports its own
names only."""

import fnmatch
import functools
import glob
import os
import re
import shutil
import subprocess
import tempfile
import typing

from harness import SOURCE, named_tests
from harness.corral_server import CorralServer
from harness.programs import BUILD

_directory = tempfile.TemporaryDirectory(prefix='corral-install-')
PLACE = _directory.name
WARNINGS = '-Wall -Wextra -Wpedantic -Werror'.split()


def run(command, env=None, status=0, cwd=PLACE):
    done = subprocess.run(command, stdout=subprocess.PIPE, env=env, cwd=cwd,
                          stdin=subprocess.DEVNULL, stderr=subprocess.STDOUT,
                          text=True, errors='replace', timeout=300)
    assert done.returncode == status, '%s: status %d:\n%s' % (
        command, done.returncode, done.stdout[-4000:])
    return done.stdout


def sanitized():
    """A user's compiler does not know of it."""
    with open(os.path.join(BUILD, 'Makefile')) as f:
        return re.search(r'^CORRAL_(SANITIZE|COVERAGE) = *\S', f.read(), re.M)


def omits_static_library() -> bool:
    """Returns true for the sanitizer builds, which use --disable-static."""
    return bool(sanitized()) and 'disable static libraries' in run(
        [os.path.join(BUILD, 'libtool'), '--features'])


@functools.lru_cache(None)
def tree():
    """The fresh directory that all of it is installed into."""
    run(['make', '-C', BUILD, 'install', 'DESTDIR=' + PLACE])
    return PLACE


@functools.lru_cache(None)
def prefix():
    with open(os.path.join(BUILD, 'libcorral.pc')) as f:
        return re.search(r'^prefix=(.*)$', f.read(), re.M).group(1)


def installed(*parts):
    return os.path.join(tree() + prefix(), *parts)


def user_env():
    return dict(os.environ, PKG_CONFIG_SYSROOT_DIR=tree(),
                PKG_CONFIG_PATH=installed('lib', 'pkgconfig'),
                CMAKE_PREFIX_PATH=installed(),
                LD_LIBRARY_PATH=installed('lib'))


def pkg_config(*arguments):
    return run(('pkg-config',) + arguments, user_env()).split()


def compiled(source, name, *flags):
    """As the comment of each example says it, with the warnings that a careful
    user has."""
    program = os.path.join(PLACE, name)
    run(['cc', '-Wall', '-Wextra', '-Werror', '-o', program, source] +
        list(flags))
    return program


def example(name):
    return os.path.join(SOURCE, 'examples', name + '.c')


def runs(program, env):
    with CorralServer() as server:
        out = run([program, server.hosts, '/locks/x', '1'], env)
        assert out.splitlines()[-1] == 'released', out


def test_an_example_with_the_shared_library():
    if sanitized():
        raise named_tests.Skip('the build is instrumented')
    program = compiled(example('lock'), 'lock-shared',
                       *pkg_config('--cflags', '--libs', 'libcorral'))
    assert 'libcorral.so.1' in run(['readelf', '-d', program])
    runs(program, user_env())


def test_an_example_with_the_static_library():
    if sanitized():
        raise named_tests.Skip('the build is instrumented')
    program = compiled(
        example('lock'), 'lock-static', '-static', '-Wno-error',
        *pkg_config('--static', '--cflags', '--libs', 'libcorral'))
    assert 'NEEDED' not in run(['readelf', '-d', program])
    runs(program, None)


def test_the_build_systems_of_the_guide() -> None:
    """Builds an example with the files in docs/develop/c-library.md."""
    if sanitized():
        raise named_tests.Skip('the build is instrumented')
    with open(os.path.join(SOURCE, 'docs', 'develop/c-library.md')) as f:
        files = dict(re.findall(r'^```(cmake|meson)\n(.*?)^```', f.read(),
                                re.M | re.S))
    # pkg-config names the headers of OpenSSL as if they were there, too.
    os.makedirs(os.path.join(tree(), 'usr', 'include'), exist_ok=True)
    for tool, name, commands in (
            ('cmake', 'CMakeLists.txt', (['cmake', '-B', 'build'],
                                         ['cmake', '--build', 'build'])),
            ('meson', 'meson.build', (['meson', 'setup', 'build'],
                                      ['meson', 'compile', '-C', 'build']))):
        if not shutil.which(tool):
            raise named_tests.Skip(tool + ' is not installed')
        place = os.path.join(PLACE, tool)
        os.mkdir(place)
        shutil.copy(example('lock'), place)
        with open(os.path.join(place, name), 'w') as f:
            f.write(files[tool])
        for command in commands:
            run(command, user_env(), cwd=place)
        runs(os.path.join(place, 'build', 'lock'), user_env())


def cmake_project(text: str) -> str:
    """Returns a new directory with a CMake project. Its lines may use the
    source file of the lock example as ${lock}."""
    if not shutil.which('cmake'):
        raise named_tests.Skip('cmake is not installed')
    if sanitized():
        raise named_tests.Skip('the build is instrumented')
    directory = tempfile.mkdtemp(dir=PLACE)
    with open(directory + '/CMakeLists.txt', 'w') as file:
        file.write('cmake_minimum_required(VERSION 4.4)\n'
                   'set(CMAKE_PREFIX_PATH "%s")\nset(lock "%s")\n%s' % (
                       installed(), example('lock'), text))
    return directory


def test_cmake_links_the_shared_and_the_static_library() -> None:
    """The package is below DESTDIR, so it must also be relocatable."""
    project = cmake_project("""
        project(lock C)
        find_package(corral REQUIRED)
        find_package(corral REQUIRED COMPONENTS static)
        add_executable(shared ${lock})
        target_link_libraries(shared PRIVATE corral::corral)
        add_executable(static ${lock})
        target_link_libraries(static PRIVATE corral::static)""")
    run(['cmake', '-B', '.'], cwd=project)
    run(['cmake', '--build', '.'], cwd=project)
    assert 'libcorral.so.1' in run(['readelf', '-d', project + '/shared'])
    assert 'libcorral' not in run(['readelf', '-d', project + '/static'])
    runs(project + '/shared', None)
    runs(project + '/static', None)


def test_cmake_checks_the_version_and_the_components() -> None:
    version, = pkg_config('--modversion', 'libcorral')
    found = {
        '0.1': 1, version: 1, version + ' EXACT': 1, '0.1...' + version: 1,
        '0.1 EXACT': 0, version + '.1': 0, '99': 0, '0.1...<' + version: 0,
        '0.1...0.2': 0, 'COMPONENTS typo': 0, 'OPTIONAL_COMPONENTS typo': 1}
    project = cmake_project('project(versions NONE)\n' + ''.join(
        'find_package(corral %s QUIET)\nmessage("%s: ${corral_FOUND}")\n'
        % (request, request) for request in found))
    lines = run(['cmake', '-B', '.'], cwd=project).splitlines()
    for request, expected in found.items():
        assert '%s: %d' % (request, expected) in lines, (request, lines)


def test_the_scripts_of_zookeeper_find_the_installed_programs() -> None:
    scripts = installed('libexec', 'corral', 'zookeeper', 'bin')
    assert sorted(os.listdir(scripts)) == ['zkCli.sh', 'zkServer.sh',
                                           'zookeeper-shell']
    assert not glob.glob(installed('bin', 'z*'))
    env = dict(user_env(), PATH=scripts)
    program = run(['zkServer.sh', 'print-cmd', '/zoo.cfg'], env).split("'")[-4]
    assert os.path.samefile(program, installed('bin', 'corrald'))
    with CorralServer() as server:
        assert run(['/bin/bash', 'zookeeper-shell', server.hosts, 'ls', '/'],
                   env) == '[zookeeper]\n'


def test_the_installed_manual_has_no_dead_links():
    manual = installed('share', 'doc', 'corral')
    targets = set()
    for page in glob.glob(manual + '/**/*.md', recursive=True):
        with open(page) as file:
            for link in re.findall(r'\]\(([\w./-]+)(?:#[^)]*)?\)',
                                   file.read()):
                targets.add(os.path.normpath(
                    os.path.join(os.path.dirname(page), link)))
    dead = [path for path in targets if not os.path.exists(path)]
    assert not dead, dead
    assert manual + '/examples/lock.c' in targets
    assert os.path.exists(manual + '/contrib/prometheus/alerts.yml')
    assert os.access(manual + '/contrib/test-suites/java', os.X_OK)


def test_quickstart_names_missing_packages_without_dpkg():
    """The PATH lacks protoc-c. In the second run, dpkg is installed but does
    not manage the system, as is possible on Fedora and Alpine."""
    tools = os.path.join(PLACE, 'tools')
    os.mkdir(tools)
    for name in ('dirname', 'cc', 'make', 'autoreconf', 'automake',
                 'libtoolize', 'pkg-config'):
        os.symlink(shutil.which(name), os.path.join(tools, name))
    env = {'PATH': tools, 'DPKG_ADMINDIR': tempfile.mkdtemp(dir=PLACE)}
    quickstart = [os.path.join(SOURCE, 'quickstart')]
    said = run(quickstart, env, status=1)
    assert 'sudo dnf install protobuf-c-compiler\n' in said, said
    assert 'sudo apk add protobuf-c-compiler\n' in said, said
    for name in 'dpkg-query', 'grep', 'sed', 'tr':
        if shutil.which(name):
            os.symlink(shutil.which(name), os.path.join(tools, name))
    assert run(quickstart, env, status=1) == said


def test_the_console_is_not_embedded_without_its_tools() -> None:
    """A missing tool would otherwise produce empty files or empty ETags."""
    needed = {'cksum', 'gzip', 'od', 'sed', 'tr'}
    embed = [SOURCE + '/http/console/embed.sh', SOURCE,
             'http/console/icon.svg']
    for missing in needed:
        tools = tempfile.mkdtemp(dir=PLACE)
        for name in needed - {missing}:
            os.symlink(shutil.which(name) or name, os.path.join(tools, name))
        assert 'install ' + missing in run(embed, {'PATH': tools}, status=1)


def test_all_examples_compile_as_their_comments_say():
    flags = pkg_config('--cflags', '--libs', 'libcorral')
    if sanitized():
        flags += ['-Wl,--allow-shlib-undefined']
    for path in sorted(glob.glob(os.path.join(SOURCE, 'examples', '*.c'))):
        name = os.path.basename(path)[:-2]
        with open(path) as f:
            text = f.read()
        line = re.search(r'^ \*     cc -o (\S+) (\S+) \$\(pkg-config --cflags '
                         r'--libs libcorral( libevent_core)?\)$', text, re.M)
        assert line and line.group(1, 2) == (name, name + '.c'), path
        includes = re.findall(r'#include <(corral/.*)>', text)
        assert includes and '#include "' not in text, path
        compiled(path, 'example-' + name, *flags,
                 *(['-levent_core'] if line.group(3) else []))


# The declarations that the fragments in docs/develop/recipes.md omit.
AROUND = """#include <corral/recipes.h>
#include <stdio.h>
#include <unistd.h>
int stopping;
int is_malformed(const void *data, size_t len);
int run_job(const void *data, size_t len);
corral_%s_fn changed;
corral_cache_fn on_cache_event;
corral_code_fn on_failed, on_lost;
corral_done_fn on_leader;
corral_member_fn on_member;
void do_step(int step, int64_t token);
int use(struct corral *client, void *arg);
int use(struct corral *client, void *arg)
{
    struct corral_claim *claim, *other;
    struct corral_partition *partition;
    struct corral_cache *cache;
    struct corral_result *result;
    int64_t value;
    int code;
    {
%s
    }
    return code;
}
"""


def recipe_sections() -> typing.Dict[str, str]:
    """Returns the text of each recipe in docs/develop/recipes.md."""
    with open(os.path.join(SOURCE, 'docs', 'develop/recipes.md')) as f:
        sections = f.read().split('\n## ')[1:]
    return {section.split('\n')[0]: section for section in sections
            if not section.startswith(('Common behavior\n',
                                       'Inspecting a recipe\n',
                                       'Shell patterns\n'))}


def test_each_recipe_has_code_that_compiles() -> None:
    flags = pkg_config('--cflags', 'libcorral')
    source = os.path.join(PLACE, 'recipe.c')
    for title, section in recipe_sections().items():
        blocks = re.findall(r'^```c\n(.*?)^```', section, re.M | re.S)
        assert blocks, title
        for code in blocks:
            with open(source, 'w') as f:
                f.write(AROUND % (
                    'share' if 'partition' in code else 'code', code))
            run(['cc', '-std=c11', '-Werror', *flags, '-fsyntax-only', source])


def test_the_unit_test_of_the_guide() -> None:
    if sanitized():
        raise named_tests.Skip('the build is instrumented')
    source = os.path.join(PLACE, 'unit.c')
    with open(os.path.join(SOURCE, 'docs', 'develop/c-library.md')) as f:
        section = f.read().split('\n## Testing your program\n')[1]
    with open(source, 'w') as f:
        f.write(re.findall(r'^```c\n(.*?)^```', section, re.M | re.S)[0])
    program = compiled(source, 'unit',
                       *pkg_config('--cflags', '--libs', 'libcorral'))
    run([program], dict(user_env(), PATH=installed('bin')))


def test_the_main_recipes_link_to_a_complete_example() -> None:
    """tests/system/client/test_examples.py runs these programs."""
    sections = recipe_sections()
    for title, name in (('Locks', 'lock'), ('Leader election', 'election'),
                        ('Queues', 'queue'), ('Barriers', 'barrier'),
                        ('Group membership', 'membership')):
        assert '(../../examples/%s.c)' % name in sections[title], title


def headers():
    found = sorted(glob.glob(installed('include', 'corral', '*.h')))
    assert [os.path.basename(h) for h in found] == [
        'barriers.h', 'codes.h', 'corral.h', 'follow.h', 'groups.h',
        'history.h', 'locks.h', 'loop.h', 'queues.h', 'recipes.h', 'revert.h']
    return found


def test_each_header_alone_as_c_and_cpp():
    flags = pkg_config('--cflags', 'libcorral')
    for path in headers():
        source = os.path.join(PLACE, 'alone.c')
        with open(source, 'w') as f:
            f.write('#include <corral/%s>\nint main(void) { return 0; }\n' %
                    os.path.basename(path))
        for compiler in ('gcc', 'clang', 'g++', 'clang++'):
            if not shutil.which(compiler):
                continue
            # The oldest supported standard, and then C23 or C++23.
            for standard in ('c++17', 'c++2b') if '++' in compiler else (
                    'c11', 'c2x'):
                run([compiler, '-x', 'c++' if '++' in compiler else 'c',
                     '-std=' + standard] + WARNINGS + flags +
                    ['-fsyntax-only', source])


def bare(path: str) -> str:
    """A header without comments and lines of the preprocessor."""
    with open(path) as f:
        return re.sub(r'/\*.*?\*/|^#.*?$', ' ', f.read(), flags=re.S | re.M)


def declared(marks='API'):
    names = set()
    for path in headers():
        for statement in re.findall(r'\bCORRAL_(?:%s)\b([^;]*);' % marks,
                                    bare(path)):
            names.add(re.search(r'(corral_\w+)\s*(\(|$)', statement).group(1))
    return names


def test_cpp_names_each_type_without_struct() -> None:
    types = set(re.findall(r'\b(?:struct|enum) (corral\w*)\s*[;{]',
                           ' '.join(bare(path) for path in headers())))
    assert len(types) > 30, types
    hidden = types & declared('API|SIZED')
    assert hidden == {'corral_session', 'corral_state', 'corral_reconfig'}
    source = os.path.join(PLACE, 'types.cpp')
    with open(source, 'w') as f:
        for path in headers():
            f.write('#include <corral/%s>\n' % os.path.basename(path))
        for name in sorted(types):
            f.write('extern %s%s *a_%s;\n' % (
                name, '_t' if name in hidden else '', name))
    for compiler in filter(shutil.which, ('g++', 'clang++')):
        for more in ([], ['-DCORRAL_NO_INLINE']):
            run([compiler, '-std=c++17'] + WARNINGS + more +
                pkg_config('--cflags', 'libcorral') +
                ['-fsyntax-only', source])


def test_the_library_exports_what_the_headers_declare():
    library = installed('lib', 'libcorral.so')
    lines = [line.split() for line in run(
        ['nm', '-D', '--defined-only', '--with-symbol-versions', library]
    ).splitlines()]
    exported = set()
    for _, kind, name in lines:
        name, _, version = name.partition('@')
        if kind == 'A' and name == 'CORRAL_1':
            continue
        assert version == '@CORRAL_1', name
        exported.add(name)
    assert len(declared()) > 100, declared()
    assert exported == declared(), exported ^ declared()


def test_the_static_library_shows_no_more():
    if omits_static_library():
        raise named_tests.Skip('the instrumented build has no static library')
    out = run(['nm', '--defined-only', '--extern-only',
               installed('lib', 'libcorral.a')])
    names = {line.split()[2] for line in out.splitlines()
             if len(line.split()) == 3}
    assert names == declared(), names ^ declared()


def test_pages_and_documents_are_there():
    for name in ('man3/libcorral.3', 'man8/corrald.8', 'man1/corral.1'):
        page = installed('share', 'man', name)
        assert os.path.exists(page), page
        if shutil.which('man'):
            out = run(['man', '-l', '--warnings', '-Tascii', page])
            assert not re.search(r':\d+: warning', out), out
    assert os.path.exists(installed('share/doc/corral/develop/c-library.md'))


def packaged() -> typing.Dict[str, typing.List[str]]:
    """The files of each Debian package, as patterns below the prefix."""
    lists = {}
    for path in glob.glob(os.path.join(SOURCE, 'debian', '*.install')):
        with open(path) as f:
            # A second word on a line is the directory in the package.
            lists[os.path.basename(path)[:-8]] = [
                re.sub('^usr/', '', line.split()[0]).replace('lib/*/', 'lib/')
                for line in f]
    return lists


def test_each_file_is_in_one_debian_package() -> None:
    files = {os.path.relpath(os.path.join(place, name), installed())
             for place, _, names in os.walk(installed()) for name in names}
    for package, patterns in packaged().items():
        for pattern in patterns:
            if pattern.endswith('.a') and omits_static_library():
                continue
            found = {name for name in files if fnmatch.fnmatch(name, pattern)
                     or name.startswith(pattern + '/')}
            # The drop-in is installed for who asks configure for it.
            assert found or 'zookeeper' in package, (package, pattern)
            files -= found
    left = [name for name in files if not name.endswith('.la')]
    assert not left, left


def test_the_symbols_of_the_debian_package() -> None:
    with open(os.path.join(SOURCE, 'debian', 'libcorral1.symbols')) as f:
        names = set(re.findall(r'^ (corral_\w+)@CORRAL_1 ', f.read(), re.M))
    assert names == declared(), names ^ declared()


def readme_blocks(kind):
    with open(os.path.join(SOURCE, 'README.md')) as f:
        return re.findall(r'^```%s\n(.*?)^```$' % kind, f.read(), re.M | re.S)


def test_the_first_program_of_the_readme():
    if sanitized():
        raise named_tests.Skip('the build is instrumented')
    programs = [b for b in readme_blocks('c') if 'main(' in b]
    assert len(programs) == 1, programs
    source = os.path.join(PLACE, 'first.c')
    with CorralServer() as server:
        with open(source, 'w') as f:
            f.write(programs[0].replace('127.0.0.1:2181', server.hosts))
        program = compiled(
            source, 'first', *pkg_config('--cflags', '--libs', 'libcorral'))
        assert run([program], user_env()) == 'lock acquired\n'


if __name__ == '__main__':
    named_tests.main(globals())
