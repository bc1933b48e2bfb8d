#!/usr/bin/env python3
"""Checks the help of corral and its generated reference, the accepted forms of
durations and zxids, the confirmation of a redaction, and that errors name
their cause."""

import os
import re
import signal
import subprocess
import sys
from typing import Iterator

from harness import SOURCE, named_tests
from harness.checks import equal
from harness.corral_cli import CONFIG, CORRAL, Cli, Terminal
from harness.corral_server import CorralServer
from harness.fenced import SUPER, SUPER_CONFIG

server: CorralServer = named_tests.UNSET
cli: Cli = named_tests.UNSET


def script_fixture() -> Iterator[None]:
    global server, cli
    with CorralServer(CONFIG + SUPER_CONFIG) as server:
        cli = Cli(server.hosts, CORRAL_AUTH='digest:' + SUPER)
        yield


def test_the_generated_reference_is_current() -> None:
    script = os.path.join(SOURCE, 'scripts', 'cli_docs.py')
    subprocess.run([sys.executable, script, '--check', CORRAL], check=True,
                   timeout=60)


def test_help_lists_every_command_within_80_columns() -> None:
    overview = cli('--help')
    commands, topics = (
        re.findall(r'^  ([\w-]+(?: [a-z-]+)?)  +[A-Z]', part, re.M)
        for part in overview.split('Help topics:'))
    equal(sorted(commands), sorted(row['command'] for row in cli.json('help')))
    assert {'tls', 'sasl', 'exit-status'} <= set(topics), topics
    assert set(topics) <= set(cli('_complete', 'help', '').split())
    pages = [overview] + [cli('help', *name.split())
                          for name in commands + topics]
    equal([line for page in pages for line in page.splitlines()
           if len(line) > 80], [])
    equal(cli.json('help', 'tls')[0]['text'], cli('help', 'tls'))


def test_member_list_without_a_path_lists_the_servers() -> None:
    member, server = (cli.result(name, 'list')
                      for name in ('member', 'server'))
    equal((member[0], member[2].replace(b'member ', b'server ')),
          (server[0], server[2]))


def test_errors_name_the_cause() -> None:
    cli('create', '/text', 'words')
    cli('set', '/text', 'more words')
    cli('create', '-p', '/full/child')
    for line, status, wanted in (
            ('create /a/b/c', 3,
             'cannot create /a/b/c: parent /a does not exist (use -p)'),
            ('create /text/b/c', 3, 'parent /text/b does not exist'),
            ('--servers %s/gone create /a' % server.hosts, 3,
             'the chroot /gone does not exist'),
            ('set -v 9 /text x', 5,
             'expected version 9, but the current version is 1'),
            ('delete -v 9 /text', 5, 'the current version is 1'),
            ('delete /full', 8, 'not empty (use deleteall)'),
            ('setacl -v 9 /text open', 5, 'the current version is 0'),
            ('-a bob:hunter2 get /text', 6, 'unknown scheme "bob"'),
            ('lock /x ./deploy.sh', 2,
             'missing -- before the command to run: ./deploy.sh'),
            ('lock /x ls -l', 2, 'missing -- before the command to run: ls'),
            ('lock /x y --bad -- true', 2, 'unknown option: --bad'),
            ('counter /text 1', 1, 'does not contain a number')):
        code, _, err = cli.result(*line.split())
        assert code == status and wanted in err.decode(), (line, code, err)
        assert b'hunter2' not in err
    assert b'"about":"/a/b"' in cli.result('--json', 'create', '/a/b')[2]


def test_compound_durations_and_decimal_zxids_are_accepted() -> None:
    zxid = str(cli.json('create', '/value', 'old')[0]['stat']['czxid'])
    changed = cli.json('set', '/value', 'new')[0]['stat']
    equal(cli('get', '--at', zxid, '/value'), 'old')
    for number, wanted in (('1769869800123', b'@1769869800.123'),
                           ('1769869800123456789', b'@1769869800.123'),
                           ('202601311430', b'write a date as')):
        status, _, err = cli.result('get', '--at', number, '/value')
        assert status == 2 and wanted in err, err
    cli('undo', '--yes', str(changed['mzxid']))
    equal(cli('get', '/value'), 'old')
    for duration in ('9.5', '1h30m', '30d'):
        cli('lock', '--wait', duration, '/lock', '--', 'true')


def test_redaction_asks_for_confirmation_only_on_a_terminal() -> None:
    def is_redacted(answer: str, *words: str) -> bool:
        zxid = cli.json('set', '/secret', 'hunter2')[0]['stat']['mzxid']
        cli('set', '/secret', 'other')
        terminal = Terminal(cli, *words, home=server.directory)
        if not words:
            terminal.see('> ')
            terminal.type('log --redact /secret\r')
        if answer:
            terminal.see('permanently erase.*/secret')
            terminal.see('Type yes to continue: ')
            terminal.type(answer)
        if not words:
            terminal.see('canceled(?s:.*)> ')
            terminal.type('quit\r')
        terminal.end()
        return cli.result('get', '--at', hex(zxid), '/secret')[1] != b'hunter2'

    forget = 'log', '--redact', '/secret'
    cli('create', '/secret')
    assert not is_redacted('no\r', *forget)
    assert not is_redacted('\x03')  # Ctrl-C in the shell
    assert is_redacted('yes \r', *forget)
    assert is_redacted('', *forget, '--yes')
    cli(*forget)  # A job without a terminal is not asked.
    cli('log', '--yes', '/secret', status=2)


def test_a_shell_confirmation_is_canceled_by_ctrl_d_but_not_by_a_resize(
) -> None:
    cli('create', '/asked')
    terminal = Terminal(cli, home=server.directory)
    terminal.see('> ')
    for answer, wanted in (('\x04', 'canceled'), ('yes\r', ': redacted')):
        terminal.type('log --redact /asked\r')
        terminal.see('Type yes to continue: ')
        os.kill(terminal.pid, signal.SIGWINCH)
        terminal.type(answer)
        terminal.see(wanted + '(?s:.*)> ')
    terminal.type('quit\r')
    terminal.end()


if __name__ == '__main__':
    named_tests.main(globals())
