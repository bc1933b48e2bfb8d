#!/usr/bin/env python3
"""Checks that every command of corral prints only JSON with --json, on both
standard output and standard error. A new command fails here until it has a row
in the table."""

import atexit
import json
import os
import shlex
import shutil
import tempfile
from typing import Any, List, NamedTuple

from harness import named_tests
from harness.checks import equal, wait_for
from harness.corral_cli import CONFIG, Cli, Follower
from harness.ensemble import NamedPorts, Ports
from harness.fenced import SUPER, SUPER_CONFIG

directory = tempfile.mkdtemp()
atexit.register(shutil.rmtree, directory)
ports = Ports()
NOBODY = '127.0.0.1:%d' % ports.take()


class Row(NamedTuple):
    arguments: str = ''
    prints: bool = True  # It writes at least one line to standard output.
    status: int = 0
    stdin: str = ''
    endless: bool = False  # It runs until it is terminated.
    trigger: str = ''  # This command makes an endless command print a line.


def silent(arguments: str, status: int = 0) -> Row:
    return Row(arguments, prints=False, status=status)


# The rows run in this order, and later rows use the znodes of earlier rows.
ROWS = {
    'help': Row(),
    'version': Row(),
    'cert init': Row('--dir {files}/certs'),
    'cert server': Row('--dir {files}/certs alpha'),
    'cert client': Row('--dir {files}/certs app'),
    'cert renew': Row('--dir {files}/certs'),
    'cert list': Row('--dir {files}/certs'),
    'cert revoke': Row('--dir {files}/certs app'),
    'create': Row('-p /a/b one'),
    'set': Row('-s /a/b two'),
    'get': Row('-s --hex /a/b'),
    'exists': Row('/a'),
    'stat': Row('/a'),
    'getacl': Row('-s /a'),
    'setacl': Row('-R /a open'),
    'ls': Row('-R /a'),
    'tree': Row('/a'),
    'count': Row('/a'),
    'ephemerals': Row(),
    'sync': Row('/a'),
    'find': Row('-l /a'),
    'du': Row('/a'),
    'multi': Row(stdin='set /a x\ncreate /gone\n'),
    'delete': Row('/gone'),
    'watch': Row('/a', endless=True, trigger='set /a again'),
    'subscribe': Row('--state --once /a'),
    'log': Row('-p -R /a'),
    'diff': Row('--at {first} /'),
    'undo': Row('--dry-run -p {first}'),
    'revert': Row('--yes --deleted /gone'),
    'export': Row('/a {files}/export'),
    'import': Row(stdin='{"path":"/imported","data":""}\n'),
    'deleteall': Row('/imported'),
    'backup': Row('{files}/backup'),
    'backup verify': Row('{files}/backup'),
    'backup export': Row('{files}/backup /a {files}/export'),
    'quota set': Row('/a -n 100'),
    'quota list': Row(),
    'quota delete': Row('/a'),
    'subtree-acl dry-run': Row('/a world:anyone:r'),
    'subtree-acl set': Row('/a world:anyone:r'),
    'subtree-acl list': Row(),
    'subtree-acl remove': Row('/a'),
    'guard': silent('--state {files}/state -- true'),
    'lock': Row('/lock', endless=True),
    'semaphore': Row('-n 2 /semaphore', endless=True),
    'elect': Row('/election', endless=True),
    'contenders': Row('/held'),
    'revoke': Row('/held'),
    'queue put': Row('/queue item'),
    'queue count': Row('/queue'),
    'queue take': Row('/queue'),
    'queue requeue': silent('/queue entry-100-0000000000', status=3),
    'recipe': Row('/held'),
    'barrier raise': Row('/barrier'),
    'barrier lift': Row('/barrier'),
    'barrier wait': Row('/barrier'),
    'barrier enter': silent('/double 1 -- true'),
    'member join': Row('/group me', endless=True),
    'member watch': Row('/members', endless=True),
    'partition': Row('/job 1', endless=True),
    'counter': Row('/counter 1'),
    'status': Row(),
    'whoami': Row(),
    'config': Row('-s'),
    '4lw': Row('ruok'),
    'proxy': Row('--listen 127.0.0.1:0 --user *', endless=True),
    'web': Row('--listen 127.0.0.1:0', endless=True),
    'sessions': Row(),
    'session close': Row('{session}'),
    'top': Row('--once'),
    'usage': Row(),
    'migrate status': Row(NOBODY, status=7),
    'migrate finish': Row(NOBODY, status=7),
    'migrate abort': Row(NOBODY, status=7),
    'member list': Row(),
    'server list': Row(),
    'leader move': Row('1'),
    'server demote': Row('3'),
    'server promote': Row('3'),
    'server replace': silent('9', status=1),
    'server add': Row('{third}'),
    'reconfig': Row('--add server.{third}'),
    'server remove': Row('3'),
    'restore': Row('--yes --no-lock-wait {files}/backup'),
}


def objects(output: bytes) -> List[Any]:
    """Parses output that must consist of one JSON object per line."""
    lines = output.splitlines()
    assert all(line.startswith(b'{') for line in lines), output
    return [json.loads(line) for line in lines]


def run_row(cli: Cli, words: List[str], row: Row) -> None:
    if row.endless:
        process = Follower(cli, '--json', *words)

        def has_printed() -> bool:
            if row.trigger:
                cli(*row.trigger.split())
            return bool(process.has_line())

        wait_for(has_printed, 'a line from %s' % words)
        _, text, errors = process.end()
        out, err = text.encode(), errors.encode()
    else:
        status, out, err = cli.result('--json', *words,
                                      stdin=row.stdin.encode())
        assert status == row.status, (status, out, err)
    equal(len(objects(out)) > 0, row.prints)
    for message in objects(err):
        assert 'error' in message or 'notice' in message, message


def test_the_json_test_table_covers_every_command() -> None:
    names = [row['command'] for row in Cli(NOBODY).json('--help')]
    equal(sorted(names), sorted(ROWS))


def test_every_command_prints_json() -> None:
    failures = []
    with NamedPorts(config=CONFIG + SUPER_CONFIG + 'reconfigEnabled=true\n'
                    'maxSessionTimeout=20000\nsyncLimit=50\ninitLimit=50\n'
                    ).running() as ensemble:
        cli = Cli(ensemble.servers[0].hosts, CORRAL_AUTH='digest:' + SUPER)
        holder = Follower(cli, 'lock', '/held')
        member = Follower(cli, 'member', 'join', '/members', 'resident')
        holder.line()
        member.line()
        values = {
            'files': directory,
            'first': hex(cli.json('create', '/first')[0]['stat']['czxid']),
            'session': cli.json('stat', '/members/resident')[0]['stat'][
                'owner'],
            'third': ensemble.server_lines().split()[2][len('server.'):]}
        for name, row in ROWS.items():
            words = name.split() + shlex.split(row.arguments.format(**values))
            try:
                run_row(cli, words, row)
            except AssertionError as error:
                failures.append('%s: %s' % (name, error))
        # These commands exist only in the shell.
        status, out, err = cli.result('--json', stdin=(
            b'addauth digest bob:secret\nbarrier enter /shell 1\n'
            b'barrier leave /shell\nwhoami\nquit\n'))
        equal((status, 'ids' in objects(out)[-1]), (0, True))
        equal(objects(out)[-3:-1], [{'path': '/shell'}] * 2)
        saved = os.path.join(directory, 'saved')
        equal(cli.json('backup', saved),
              [{'file': saved, 'bytes': os.path.getsize(saved)}])
        equal(cli.json('export', '/a', saved), [{'file': saved, 'znodes': 2}])
        equal(cli('--json', 'export', '/a'), cli('export', '/a'))
        objects(err)
        holder.end()
        member.end()
    assert not failures, '\n'.join(failures)


def test_usage_errors_and_help_are_json() -> None:
    cli = Cli(NOBODY)
    for name in ROWS:
        status, out, err = cli.result(*name.split(), '--no-such', '--json')
        equal((name, status, out, objects(err)[0]['status']),
              (name, 2, b'', 2))
        _, out, _ = cli.result(*name.split(), '--help', '--json')
        equal(objects(out)[0]['command'], name)
    equal(cli.json('--version'), cli.json('version'))


def test_a_connection_failure_is_a_single_json_value() -> None:
    status, _, err = Cli(NOBODY).result('--json', '-t', '1s', 'ls', '/')
    equal((status, json.loads(err)['status']), (7, 7))


def test_notices_and_output_errors_are_json() -> None:
    cli = Cli(NOBODY)
    path = os.path.join(directory, 'auth')
    with open(path, 'w') as file:
        file.write('digest:bob:secret \n')
    os.chmod(path, 0o644)
    _, _, err = cli.result('--auth-file', path, '--json', 'version')
    equal([list(message) for message in objects(err)], [['notice']] * 2)
    with open('/dev/full', 'w') as full, tempfile.TemporaryFile() as errors:
        equal(cli.start('--json', 'version', stdout=full,
                        stderr=errors).wait(60), 1)
        errors.seek(0)
        equal(json.load(errors)['status'], 1)


if __name__ == '__main__':
    named_tests.main(globals())
