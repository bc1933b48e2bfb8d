#!/usr/bin/env python3
"""Finds out which public names the built programs have.

Most names are tried on the running programs, so the result depends neither on
the source files nor on the wording of help and error messages. Log events, and
the JSON fields and other documented names that appear only in rare situations,
are looked up among the string constants of the programs and of the source.

To record a release, set CORRAL_BUILD to its build directory and run:

    PYTHONPATH=tests python3 tests/harness/interface.py SOURCE_DIR \\
        >tests/released/VERSION/interface.txt

SOURCE_DIR only supplies the names to try."""

import contextlib
import glob
import json
import os
import re
import shlex
import socket
import string
import subprocess
import sys
import tempfile
from pathlib import Path
from typing import Any, Callable, Dict, Iterable, Iterator, List, Set

from harness import SOURCE
from harness.checks import wait_for
from harness.corral_cli import CONFIG, Cli, Follower
from harness.corral_server import ADMIN
from harness.corral_web import Api
from harness.ensemble import Ensemble
from harness.fenced import SUPER, SUPER_CONFIG, basic
from harness.processes import capture
from harness.programs import BUILD

UNKNOWN = 'zzunknown'
PROGRAMS = 'corral', 'corrald', 'corral-dump', 'corral-bench'
SONAMES = 'libcorral.so.1', 'libzookeeper_mt.so.2', 'libzookeeper_st.so.2'

# These run in order. The name of the command is before the bar.
JSON_COMMANDS = '''create|-p /a/b one
set|-s /a/b two
get|-s /a/b
exists|/a
stat|/a
getacl|-s /a
ls|-s /a
tree|/a
count|/a
ephemerals|
find|-l /a
du|/a
subscribe|--state --once /a
log|-p -R /a
diff|--at 0x100000001 /
export|/a
delete|/a/b
revert|--yes --deleted /a/b
delete|/missing
backup|backup
backup verify|backup
quota set|/a -n 100 -N 200 -b 1000 -B 2000
quota list|
subtree-acl set|/a world:anyone:r
subtree-acl list|
usage|
subtree-acl remove|/a
contenders|/held
queue put|/queue item
queue count|/queue
queue take|/queue
member list|/held
member list|
counter|/counter 1
status|
whoami|
config|-s
4lw|ruok
sessions|
top|--once'''
# These run while a follower is down, so that they report partial results.
PARTIAL_COMMANDS = '''subtree-acl set|/a world:anyone:r
subtree-acl list|
subtree-acl remove|/a
usage|
sessions|
top|--once'''
ENDLESS_COMMANDS = ('lock|/lock', 'member join|/group me', 'partition|/job 1',
                    'member watch|/held')
JSON_ROUTES = '''POST /v1/node/h
PUT /v1/node/h
GET /v1/node/h
GET /v1/node/missing
GET /v1/children/a?stat
GET /v1/count/a
GET /v1/tree/a
GET /v1/find/a
GET /v1/du/a
GET /v1/export/a
GET /v1/acl/a
GET /v1/quota/a
GET /v1/log/a?recursive&values
GET /v1/history
GET /v1/diff/?at=0x100000001&recursive
GET /v1/whoami
GET /v1/ensemble
GET /v1/lock/held
GET /v1/sessions
POST /v1/session
DELETE /v1/tree/h
GET /version
GET /commands/health
GET /commands/connections
GET /commands/server_stats
GET /commands/configuration
GET /commands/leader'''
# Maps each situation to a command that causes it.
SITUATIONS = {
    'success': 'exists /s', 'other-failure': 'counter /s',
    'usage': 'get', 'no-node': 'get /missing', 'node-exists': 'create /s',
    'bad-version': 'set -v 9 /s x', 'not-authorised': 'get /s/closed',
    'unreachable': '-s {nobody} -t 200ms ls /', 'not-empty': 'delete /s',
    'quota': 'create /s/more',
    'not-in-history': 'subscribe --once --from 0x900000000',
    'lost': 'lock /lost -- sh -c "{corral} delete /lost/$CORRAL_NODE; '
            'exec sleep 60"',
    'wait-timeout': 'lock --wait 0 /held -- true',
    'command-status': 'lock /free -- sh -c "exit 42"',
    'cannot-execute': 'lock /free -- /dev/null',
    'command-not-found': 'lock /free -- /missing'}


def fields(value: Any, prefix: str = '') -> Iterator[str]:
    if isinstance(value, list):
        for item in value:
            yield from fields(item, prefix + '[]')
    elif isinstance(value, dict):
        for key, item in value.items():
            # Keys that name a znode, a server or an operation are data.
            if re.fullmatch(r'[A-Za-z_]\w*', key) and \
                    '.operations' not in prefix:
                yield '%s.%s' % (prefix, key)
                yield from fields(item, '%s.%s' % (prefix, key))


def fields_of(source: str, text: bytes) -> Set[str]:
    try:
        values = [json.loads(text)]
    except ValueError:
        values = [json.loads(line) for line in text.splitlines()
                  if line.startswith(b'{')]
    return {'%s %s' % (source, name)
            for value in values for name in fields(value)}


def read_only_status() -> int:
    """Returns the exit status of a write to a server without a quorum."""
    with Ensemble(servers=2,
                  config='readonlymode.enabled=true\n').running() as ensemble:
        survivor, other = ensemble.servers
        other.kill()
        wait_for(lambda: survivor.mode() == 'read-only', 'read-only mode')
        return Cli(survivor.hosts).result('--read-only', 'create', '/a')[0]


def is_client_option(name: str) -> bool:
    """Returns true if struct corral_options has a member with this name."""
    return capture(
        [*shlex.split(os.environ.get('CC', 'cc')), '-fsyntax-only', '-xc',
         '-I', os.path.join(SOURCE, 'client-lib'), '-'],
        input='#include <corral/corral.h>\n'
        'struct corral_options options = {.%s = 0};\n' % name).returncode == 0


class Build:
    """The programs of one build, with three servers running. For each of
    KINDS, a method takes names and returns those that exist."""

    def __init__(self, stack: contextlib.ExitStack) -> None:
        self.directory = stack.enter_context(tempfile.TemporaryDirectory())
        stack.enter_context(contextlib.chdir(self.directory))
        self.ensemble = stack.enter_context(Ensemble(
            config=CONFIG + SUPER_CONFIG + ADMIN + 'forceSync=no\n'
            'maxSessionTimeout=30000\n'))
        self.ensemble.start().wait_serving()
        self.leader = self.ensemble.leader()
        self.root = Cli(self.leader.hosts, CORRAL_AUTH='digest:' + SUPER)
        self.api = Api('127.0.0.1', self.leader.http_port())
        self.nobody = '127.0.0.1:%d' % self.ensemble.ports.take()
        holder = Follower(self.root, 'lock', '/held')
        stack.callback(holder.end)
        holder.line()
        self.outputs: Dict[Any, str] = {}

    def output(self, program: str, *words: str, stdin: str = '') -> str:
        """Returns the exit status and everything that the program prints."""
        key = program, words, stdin
        if key not in self.outputs:
            done = capture([os.path.join(BUILD, program), *words], input=stdin,
                           env=self.root.env)
            self.outputs[key] = '%d %s%s' % (done.returncode, done.stdout,
                                             done.stderr)
        return self.outputs[key]

    def _help(self, words: List[str]) -> str:
        """Tries the shell too, because some commands exist only there."""
        text = self.output('corral', *words, '--help')
        if not text.startswith('0 '):
            text = self.output('corral', stdin=' '.join(words) + ' --help\n')
        return text if text.startswith('0 ') else ''

    def command(self, names: Iterable[str]) -> Set[str]:
        return {name for name, words in ((n, n.split()) for n in names)
                if self._help(words) not in
                ('', self._help(words[:-1] + [UNKNOWN]))}

    def option(self, names: Iterable[str]) -> Set[str]:
        """An option exists unless the program reacts as to an unknown one. The
        first --help is the value of an option that takes one."""
        def exists(name: str) -> bool:
            *words, option = name.split()
            bare = option.lstrip('-')
            unknown = UNKNOWN if option.startswith('--') else '~'
            refusal = self.output(*words, option[:-len(bare)] + unknown,
                                  '--help', '--help')
            return self.output(*words, option, '--help', '--help') != \
                refusal.replace(unknown, bare)
        return set(filter(exists, names))

    def key(self, names: Iterable[str]) -> Set[str]:
        def complaints(key: str) -> str:
            return self.output('corrald', '--check-config', '/dev/stdin',
                               stdin='dataDir=data\n%s=1\n' % key)
        before = re.findall(r'.*(?=%s)' % UNKNOWN, complaints(UNKNOWN))[0]
        return {key for key in names if not re.search(
            re.escape(before + key) + r'(?![\w.])', complaints(key))}

    def route(self, names: Iterable[str]) -> Set[str]:
        """A name is "METHOD PATH" or "METHOD PATH?PARAMETER". Each request
        below /v1 ends with an unknown parameter, so it changes nothing."""
        def exists(name: str) -> bool:
            method, target = name.split()
            path, _, parameter = target.partition('?')
            plain = self.api(method, '%s?%s=1' % (path, UNKNOWN))
            # Unknown commands do not return 404.
            if path.startswith('/commands/'):
                return plain.body != self.api(
                    method, '/commands/' + UNKNOWN).body.replace(
                        UNKNOWN.encode(), path.split('/')[2].encode())
            if not parameter or plain.status in (404, 405):
                return plain.status not in (404, 405)
            return self.api(method, '%s=1&%s=1' % (target, UNKNOWN)).body != \
                plain.body.replace(UNKNOWN.encode(), parameter.encode())
        return set(filter(exists, names))

    def word(self, names: Iterable[str]) -> Set[str]:
        def exists(word: str) -> bool:
            with socket.create_connection(self.leader.address, 20) as server:
                server.sendall(word.encode() + bytes(8 * (word == 'stmk')))
                try:
                    return server.recv(1) != b''
                except ConnectionResetError:
                    return False
        return set(filter(exists, names))

    def symbol(self, _: Iterable[str]) -> Set[str]:
        return {'%s %s' % (library, name) for library in SONAMES
                for name in re.findall(r' [TDRB] (\S+)', subprocess.run(
                    ['nm', '-D', os.path.join(BUILD, '.libs', library)],
                    capture_output=True, text=True, check=True).stdout)}

    def status(self, _: Iterable[str]) -> Set[str]:
        self.root('create', '/s', 'text')
        self.root('create', '/s/closed', '', 'digest:other:secret:cdrwa')
        self.root('quota', 'set', '/s', '-N', '2')
        anybody = Cli(self.leader.hosts)
        return {'read-only %d' % read_only_status()} | {
            '%s %d' % (name, anybody.result(*shlex.split(command.format(
                nobody=self.nobody, corral=os.path.join(BUILD, 'corral'))))[0])
            for name, command in SITUATIONS.items()}

    def _fields_of_commands(self, commands: str) -> Set[str]:
        found: Set[str] = set()
        for line in commands.splitlines():
            result = self.root.result('--json',
                                      *line.replace('|', ' ').split())
            found |= fields_of('corral ' + line.split('|')[0],
                               b'\n'.join(result[1:]))
        return found

    def json(self, _: Iterable[str]) -> Set[str]:
        found = self._fields_of_commands(JSON_COMMANDS)
        for line in ENDLESS_COMMANDS:
            command = Follower(self.root, '--json',
                               *line.replace('|', ' ').split())
            found |= fields_of('corral ' + line.split('|')[0],
                               command.line().encode())
            command.end()
        for line in JSON_ROUTES.splitlines():
            method, target = line.split()
            found |= fields_of(
                '%s %s' % (method, '/'.join(re.split('[/?]', target)[:3])),
                self.api(method, target, **basic(SUPER)).body)
        follower = next(server for server in self.ensemble.servers
                        if server is not self.leader)
        follower.kill()
        found |= self._fields_of_commands(PARTIAL_COMMANDS)
        follower.start().wait_serving()
        return found

    def metric(self, _: Iterable[str]) -> Set[str]:
        found: Set[str] = set()
        wait_for(lambda: 'zk_synced_followers\t2' in self.leader.word('mntr'),
                 'both followers')
        for server in self.ensemble.servers:
            page = Api('127.0.0.1', server.http_port())('GET', '/metrics')
            found.update(re.findall(r'^[a-z]\w*', page.body.decode() + '\n' +
                                    server.word('mntr'), re.M))
        return found

    def _constants(self, names: Iterable[str], *programs: str) -> Set[str]:
        """The linker stores "disk_low" as the end of "zk_disk_low", so only
        the source shows whether the shorter string still exists."""
        source = read(SOURCE, '**/*.[ch]') + read(SOURCE, '**/*.def')
        # The preprocessor makes a string of the name in each METRIC_ constant.
        source = re.sub(r'\bMETRIC_(\w+)', r'"\1"', source)
        # It also makes a string of the name in each row of health.def.
        source = re.sub(r'(?m)^(?:NUMBER|BOOL|FLAG|TEXT|DETAIL)\((\w+)',
                        r'"\1"', source)
        quoted = set(source.split('"'))
        content = b''
        for program in programs:
            content += Path(BUILD, program).read_bytes()
        return {name for name in quoted.intersection(names)
                if name.encode() + b'\0' in content}

    def event(self, names: Iterable[str]) -> Set[str]:
        return self._constants(names, 'corrald')

    def _is_field_of_binary_znode(self, name: str) -> bool:
        self.api('POST', '/v1/node/binary', b'\xff')
        return name in self.api('GET', '/v1/node/binary').json

    def constant(self, names: Iterable[str]) -> Set[str]:
        """Two names are not string constants, so they have their own probes.
        One is assembled at run time, and the other is a struct member."""
        probes = {'data_base64': self._is_field_of_binary_znode,
                  'sasl_password': is_client_option}
        wanted = set(names)
        return {name for name in wanted & set(probes) if probes[name](name)} \
            | self._constants(wanted - set(probes), 'corrald', 'corral',
                              'corral-bench')


KINDS = ('command', 'option', 'status', 'json', 'route', 'word', 'key',
         'metric', 'event', 'constant', 'symbol')


@contextlib.contextmanager
def running_build() -> Iterator[Build]:
    with contextlib.ExitStack() as stack:
        yield Build(stack)


def read(source: str, *patterns: str) -> str:
    """Concatenates the matching files of the product. Never enters a build
    directory, which can contain a root file system with cyclic links."""
    tops = [name for name in os.listdir(source)
            if not name.startswith(('.', 'tests', 'build'))]
    text = ''
    for pattern in patterns:
        for top in tops if pattern.startswith('**') else ['']:
            for path in glob.glob(os.path.join(source, top, pattern),
                                  recursive=True):
                text += Path(path).read_text()
    return text


def literals(text: str, shape: str) -> Set[str]:
    return set(re.findall('"(%s)"' % shape, text))


def candidates(build: Build, source: str) -> Dict[str, Iterable[str]]:
    """Returns the names that are worth trying, for each kind."""
    code = read(source, '**/*.c', '**/*.def')
    commands = build.command(literals(read(source, 'tools/**/*.c'),
                                      r'[a-z4][\w-]+(?: [a-z-]+)?'))
    topics = ''.join(build.output('corral', 'help', topic)
                     for topic in ('options', 'tls', 'sasl'))
    options = [
        '%s %s' % (owner, option)
        for owner in [*PROGRAMS, *('corral ' + name for name in commands)]
        for text in [build.output(*owner.split(), '--help') + (
            topics if owner == 'corral' else '')]
        if text.startswith('0 ')
        for option in {*re.findall(r'--[a-z][\w-]+', text),
                       *('-' + letter for letter in string.ascii_letters)}]
    words = literals(read(source, 'http/**/*.c', 'server/**/*.c'), '[a-z_]+')
    routes = build.route(
        ['GET /v1'] +
        ['%s /v1/%s' % (method, word) for word in words
         for method in ('GET', 'POST', 'PUT', 'DELETE')] +
        ['GET %s/%s' % (top, word) for word in words
         for top in ('', '/commands')])
    parameters = set(re.findall(r'[a-z_]+', ' '.join(re.findall(
        '`[^`]*`', read(source, 'docs/reference/http-*.md')))))
    keys = literals(read(source, 'server/**/*.c', 'server/config/*.def',
                         'proto/config_keys.def'), r'[A-Za-z0-9][\w.]+')
    # Some metrics and most wait reasons appear only in rare situations.
    rare = {*re.findall(r'(?m)^(?:METRIC|RENAMED\w*)\((\w+)', code),
            *re.findall(r'(?m)^WAIT\(\w+,\s*"(\w+)"', code)}
    return {
        'command': commands, 'option': options,
        'route': [*routes, *('%s?%s' % (route, name) for name in parameters
                             for route in routes if '/v1/' in route)],
        'word': [word for word in words if len(word) == 4],
        'key': [prefix + key for key in keys
                for prefix in ('', 'ssl.', 'ssl.quorum.')],
        'event': re.findall(r'(?m)^EVENT\((\w+)',
                            read(source, 'server/log/events.def')),
        'constant': rare | literals(code, r'corral_\w+') | set(re.findall(
            r'\b(?:cli_)?json_\w+\((?:[^,;"]*,\s*)?"(\w+)"', code)) | (
                literals(code, r'[a-z]+_\w+') &
                set(re.findall(r'`(\w+)`', read(source, 'docs/**/*.md'))))}


def record(source: str) -> None:
    """Keeps only the names that two runs agree on."""
    with running_build() as build:
        wanted = candidates(build, source)
        found = {kind: getattr(build, kind)(wanted.get(kind, ()))
                 for kind in KINDS}
    with running_build() as build:
        for kind in KINDS:
            probe: Callable[[Set[str]], Set[str]] = getattr(build, kind)
            for name in sorted(found[kind] & probe(found[kind])):
                print(kind, name)


if __name__ == '__main__':
    record(os.path.abspath(sys.argv[1]))
