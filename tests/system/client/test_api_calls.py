#!/usr/bin/env python3
"""Calls every public function of libcorral and of the drop-in libraries with
NULL for each pointer, in a child process, and on a canceled thread.

The calls are generated from the headers, so a new function is tested without a
change here. A parameter that is not in the tables below fails the test."""

import functools
import os
import re
import subprocess
import tempfile
from typing import Dict, Iterator, List, NamedTuple, Optional, Tuple

from harness import dropin, named_tests
from harness.corral_server import CorralServer
from harness.history_wire import READS_PAST
from harness.processes import capture
from harness.programs import LIBRARIES

BAD_ARGUMENTS, INVALID_STATE = -8, -9
SCRATCH = tempfile.TemporaryDirectory(prefix='api-calls-')
Table = List[Tuple[str, Optional[str]]]

# The first pattern that matches the end of "FUNCTION: PARAMETER" gives a valid
# argument. The names are those of tests/client/api_corral.c.
CORRAL_ARGUMENTS: Table = [
    (r'corral_(close\w*|leave): struct corral \*client', 'new_client()'),
    (r'struct corral \*client', 'shared'),
    (r'(release\w*|unlock|guarded\w*): struct corral_claim \*\w+',
     'held_claim()'),
    (r'struct corral_claim \*claim', 'new_claim(new_path())'),
    *((r'struct corral_(double_)?%s \*\w+' % kind, 'new_%s()' % kind)
      for kind in ('queue', 'item', 'barrier', 'member', 'group', 'partition',
                   'cache', 'follower', 'listener', 'result', 'page', 'diff',
                   'plan', 'loop', 'leader_watch')),
    (r'struct corral_options \*options', 'client_options()'),
    *((r'struct corral_%s_options \*options' % kind, '&%s_options' % kind)
      for kind in ('partition', 'history', 'plan')),
    (r'struct corral_(create|claim|diff|follow)_options \*options', 'zeros'),
    (r'struct corral_queue_options \*options', 'zeros'),
    (r'struct corral_watch \*watch', '&watch'),
    (r'struct corral_op \*ops', '&operation'),
    (r'struct corral_reconfig \*change', '&reconfig'),
    (r'struct corral_acl_list \*acl', '&corral_acl_open'),
    (r'\*\*\w+|char \*text|int64_t \*value|size_t \*len', 'output'),
    (r'(_Bool|bool) \*stale', 'output'),
    (r'_fn \*\w+|\(\*\w+\)\(void \*arg\)', 'ignore'),
    (r'char \*(path|prefix)', 'new_path()'),
    (r'char \*hosts', 'hosts'),
    (r'char \*scheme', '"digest"'),
    (r'char \*(name|after|servers)|void \*(data|cert|\w*arg)', '"a:b"'),
    (r'size_t len', '3'),
    (r'int (wait|timeout)_ms', '10000'),
    (r'_sized: size_t size', None),  # the size of the options
    (r'size_t size', 'sizeof(output)'),
    (r'count|int kind|int64_t add|members_action action', '1'),
    (r'(enum \w+|int|int32_t) \w+', '0')]

# Matches the pointers that may be NULL. For any other pointer, NULL must
# result in BAD_ARGUMENTS.
CORRAL_OPTIONAL = (
    r'void \*\w*arg|\*\*(result|page|diff|plan)|int64_t \*value|'
    r'char \*(after|prefix|servers)|corral_code_fn \*\w+|corral_number_fn|'
    r'corral_(cache|page)_fn|struct corral_(create|claim|follow)_options|'
    r'^corral_(?!claim_line|members|queue_count|leader)\w+: corral_done_fn|'
    r'^corral_guarded\w+: struct corral_(claim|item)|'
    r'^corral_group_members: (_Bool|bool)|'
    r'^corral_(?!add_watch)\w+: const struct corral_watch|'
    r'^corral_(create|set)(_wait)?(_sized)?: const void \*data')

DROPIN_ARGUMENTS: Table = [
    (r'zookeeper_close: zhandle_t \*zh', 'new_client()'),
    (r'zhandle_t \*zh', 'shared'),
    (r'char \*path', 'new_path()'),
    (r'char \*hosts?', 'hosts'),
    (r'char \*scheme', '"digest"'),
    (r'const (char|void) \*\w+|void \*(context|watcherCtx)', '"a:b"'),
    (r'get_acl: struct ACL_vector \*acl', 'output'),
    (r'struct ACL_vector \*acl', '&ZOO_OPEN_ACL_UNSAFE'),
    (r'const zoo_op_t \*ops', 'operation()'),
    (r'int \*buffer_len|socklen_t \*addr_len', 'buffer_size()'),
    (r'_completion_t( \*?\w+)?|_fn \w+', 'ignore'),
    (r'(clientid_t|zoo_sasl_params_t) \*\w+', '0'),
    (r'FILE \*logStream', 'stderr'),
    (r'(char|int|struct \w+|zoo_op_t|zoo_op_result_t) \*\w+', 'output'),
    (r'int (valuelen|buflen|certLen|path_buffer_len)', '3'),
    (r'int recv_timeout', '10000'),
    (r'int64_t ttl|int(64_t)? version', '-1'),
    (r'int count|ZooWatcherType wtype|ZooLogLevel logLevel', '1'),
    (r'int(64_t)? \w+', '0')]


class Library(NamedTuple):
    name: str
    headers: Tuple[str, ...]
    flags: Tuple[str, ...]
    fixture: str


CORRAL = Library(
    'libcorral.so.1',
    ('corral/recipes.h', 'corral/follow.h', 'corral/loop.h',
     'corral/revert.h'),
    ('-I', os.path.dirname(dropin.COMPAT)),
    'api_corral.c')
THREADED = Library('libzookeeper_mt.so.2', ('zookeeper/zookeeper.h',),
                   ('-I', dropin.COMPAT, '-DTHREADED'), 'api_dropin.c')
UNTHREADED = Library('libzookeeper_st.so.2', ('zookeeper/zookeeper.h',),
                     ('-I', dropin.COMPAT), 'api_dropin.c')


class Function(NamedTuple):
    name: str
    returns: str
    parameters: List[str]


class Outcome(NamedTuple):
    function: Function
    argument: int
    result: int
    reason: str


def output_of(*command: str, text: str = '') -> str:
    return subprocess.run(command, input=text, stdout=subprocess.PIPE,
                          text=True, check=True, timeout=300).stdout


def path_of(library: Library) -> str:
    return os.path.join(LIBRARIES, library.name)


@functools.lru_cache
def functions(library: Library) -> Dict[str, Function]:
    """Returns the functions that are both declared and exported."""
    exported = set(re.findall(r' T (\w+)',
                              output_of('nm', '-D', path_of(library))))
    source = output_of(
        dropin.compiler(), '-E', '-P', '-DCORRAL_NO_INLINE', *library.flags,
        '-',
        text=''.join('#include <%s>\n' % name for name in library.headers))
    source = source.replace('__attribute__((visibility("default")))', '')
    found = {}
    for declaration in ' '.join(source.split()).split(';'):
        match = re.fullmatch(
            r' ?([\w *]+?) ?\b((?:corral|zoo|zookeeper)_\w+|is_unrecoverable|'
            r'zerror) ?\((.*)\)', declaration)
        if match and match[2] in exported:
            parameters = [part.strip() for part in match[3].split(',')
                          if part != 'void']
            found[match[2]] = Function(match[2], match[1], parameters)
    if library is CORRAL:
        assert exported == set(found), exported - set(found)
    return found


def argument(library: Library, function: Function, parameter: str) -> str:
    table = CORRAL_ARGUMENTS if library is CORRAL else DROPIN_ARGUMENTS
    for pattern, value in table:
        if re.search('(%s)$' % pattern, '%s: %s' % (function.name, parameter)):
            if value is not None:
                return value
            return 'sizeof(%s)' % re.findall(
                r'struct corral_\w*(?:options|op)\b',
                ', '.join(function.parameters))[0]
    raise AssertionError('add a row for "%s" of %s()'
                         % (parameter, function.name))


def type_of(parameter: str) -> str:
    if '(*' in parameter:
        return re.sub(r'\(\*\w+\)', '(*)', parameter)
    return re.sub(r'(?<=[ *])\w+$', '', parameter)


def generate(library: Library) -> Iterator[str]:
    rows = []
    yield '#include "%s"' % library.fixture
    for name, function in functions(library).items():
        pointers = 0
        yield 'static void prepare_%s(intptr_t *a) {' % name
        for i, parameter in enumerate(function.parameters):
            yield 'a[%d] = (intptr_t)(%s);' % (
                i, argument(library, function, parameter))
            if re.search(r'\*|_fn |_completion_t', parameter):
                pointers |= 1 << i
        call = '%s(%s)' % (name, ', '.join(
            '(%s)a[%d]' % (type_of(parameter), i)
            for i, parameter in enumerate(function.parameters)))
        if re.fullmatch(r'void|struct \w+', function.returns):
            call = '(%s, 0)' % call
        yield '}\nstatic intptr_t call_%s(const intptr_t *a) {' % name
        yield 'return (intptr_t)%s; }' % call
        rows.append('{"%s", prepare_%s, call_%s, %d}'
                    % (name, name, name, pointers))
    yield 'const struct api_call api_calls[] = {%s};' % ',\n'.join(rows)
    yield 'const size_t api_calls_count = %d;' % len(rows)


@functools.lru_cache
def program(library: Library) -> str:
    path = os.path.join(SCRATCH.name, library.name + '-calls')
    with open(path + '.c', 'w') as file:
        file.write('\n'.join(generate(library)) + '\n')
    output_of(dropin.compiler(), '-o', path, '-D_GNU_SOURCE', '-pthread',
              *library.flags, *dropin.sanitized(), '-I', dropin.CLIENT,
              path + '.c', os.path.join(dropin.CLIENT, 'api_calls.c'),
              path_of(library), '-Wl,-rpath,' + LIBRARIES)
    return path


def outcomes(library: Library, mode: str) -> List[Outcome]:
    """Fails if a call crashes, hangs or harms the shared session."""
    with CorralServer('forceSync=no\nmaxClientCnxns=0\n' +
                      READS_PAST) as server:
        done = capture([program(library), server.hosts, mode], timeout=600)
    lines = done.stdout.splitlines()
    assert done.returncode == 0, 'status %d after %s\n%s' % (
        done.returncode, lines[-1:], done.stderr[-500:])
    found = []
    for line in lines:
        name, number, result, *reason = line.split(' ', 3)
        found.append(Outcome(functions(library)[name], int(number),
                             int(result), ''.join(reason)))
    assert len(found) >= len(functions(library)) > 30, len(found)
    return found


def returns_code(function: Function) -> bool:
    return function.returns == 'int' and function.name not in (
        'corral_timeout_ms', 'corral_time_left_ms', 'corral_loop_fd',
        'zoo_state', 'zoo_recv_timeout')


def test_null_is_rejected_for_required_pointers_only() -> None:
    for function, number, result, reason in outcomes(CORRAL, 'null'):
        what = '%s: %s' % (function.name, function.parameters[number])
        if not returns_code(function):
            continue
        if re.search(CORRAL_OPTIONAL, what):
            assert result != BAD_ARGUMENTS or 'NULL' not in reason, what
        else:
            assert result == BAD_ARGUMENTS and reason, (what, result)


def test_calls_after_fork_fail_with_invalid_state() -> None:
    for function, _, result, reason in outcomes(CORRAL, 'fork'):
        # Either process may use a client that has no thread.
        if returns_code(function) and re.search(
                r'struct corral(_[a-z_]+(?<!options)(?<!loop))? \*\w',
                function.parameters[0]):
            assert result == INVALID_STATE and 'fork' in reason, \
                (function.name, result, reason)


def canceled(library: Library) -> List[str]:
    return [outcome.function.name for outcome in outcomes(library, 'cancel')
            if outcome.result]


def test_only_blocking_calls_are_cancellation_points() -> None:
    names = canceled(CORRAL)
    assert 'corral_get_wait' in names and 'corral_lock' in names, names
    for name in names:
        assert re.search(
            r'_(wait(_sized)?|connect|lock(_timed)?|unlock|next)$',
            name), name


def test_dropin_rejects_a_null_handle_or_path() -> None:
    for library in THREADED, UNTHREADED:
        for function, number, result, _ in outcomes(library, 'null'):
            if returns_code(function) and \
                    function.name != 'is_unrecoverable' and \
                    function.parameters[number] in ('zhandle_t *zh',
                                                    'const char *path'):
                assert result == BAD_ARGUMENTS, (function.name, result)


def test_dropin_calls_after_fork_fail_with_invalid_state() -> None:
    for function, _, result, _ in outcomes(THREADED, 'fork'):
        if function.name == 'zookeeper_close':
            assert result == 0
        elif returns_code(function) and \
                function.name != 'zoo_set_servers_resolution_delay':
            assert result == INVALID_STATE, (function.name, result)


def test_unthreaded_dropin_handle_is_usable_after_fork() -> None:
    """Either the parent or the child may use the handle, but not both."""
    with CorralServer('forceSync=no\n') as server:
        done = capture([program(UNTHREADED), server.hosts, 'fork', 'special'],
                       timeout=120)
    assert done.returncode == 0, done.stderr[-500:]


def test_asynchronous_dropin_calls_are_not_cancellation_points() -> None:
    names = canceled(THREADED)
    assert 'zoo_get' in names, names
    assert not [name for name in names
                if re.match(r'zoo_a|zookeeper_', name)], names
    assert not canceled(UNTHREADED)


if __name__ == '__main__':
    named_tests.main(globals())
