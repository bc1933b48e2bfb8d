#!/usr/bin/env python3
"""corral at a terminal, from a pipe, and with bash."""

import json
import os
import re
import signal
import subprocess
import tempfile

from harness import SOURCE, named_tests
from harness.checks import equal, wait_for
from harness.corral_cli import Cli, FakeServer, Terminal, corral
from harness.processes import capture
from harness.programs import CORRAL


def test_shell_at_a_terminal():
    with corral() as server, tempfile.TemporaryDirectory() as home:
        cli = Cli(server.hosts)
        cli('create', '-p', '/apples/red')
        cli('create', '/apricots')
        cli('create', '/bananas', 'yellow')
        terminal = Terminal(cli, home=home)
        terminal.see('session: connected')
        terminal.see(re.escape('corral %s> ' % server.hosts))
        terminal.type('get /ban\t')
        terminal.see('anas')
        terminal.type('\r')
        terminal.see('yellow')
        terminal.type('ls /ap\t')          # two that begin so
        terminal.see('/apples\r\n/apricots')
        terminal.type('pl\t')              # one, and it has children
        terminal.see('es/')
        terminal.type('\t\r')
        terminal.see('red')
        terminal.type('dele\t /nope\r')    # what both begin with
        terminal.see('delete: no node')
        terminal.type('delete /bananas\x03')
        terminal.see(r'\^C')               # not carried out
        terminal.type('queue cou\t/q\r')
        terminal.see('\n0')
        terminal.type('get -w /bananas\r')
        terminal.see('yellow')
        cli('set', '/bananas', 'brown')
        terminal.see('changed.*/bananas')  # while nobody types
        terminal.type('create -e /mine\r')
        terminal.see('\n/mine')
        terminal.type('ephemerals\r')
        terminal.see('\n/mine')
        terminal.type('lock /l -- sleep 100\r')
        wait_for(lambda: cli('contenders', '/l'), 'the lock')
        terminal.type('\x03')              # ends the command, not the shell
        wait_for(lambda: not cli('contenders', '/l'), 'the release')
        terminal.type('addauth digest ada:secret\r')
        terminal.type('whoami\r')
        terminal.see('digest:ada')
        terminal.type('create /private x digest:ada:secret:cdrwa\r')
        terminal.see('\n/private')
        terminal.type('nope\r')
        terminal.see('unknown command')
        terminal.type('exists /mine\r')
        terminal.see('yes')
        terminal.see('> ')                 # Ctrl-D before it counts for nobody
        terminal.type('\x04')
        equal(terminal.end(), 0)
        equal(cli.result('exists', '/mine')[0], 3)
        path = os.path.join(home, 'state', 'corral', 'history')
        with open(path) as history:
            history = history.read()
        assert 'whoami' in history and 'secret' not in history
        equal(os.stat(path).st_mode & 0o777, 0o600)
        again = Terminal(cli, home=home)
        again.see('> ')
        again.type('\x10')                 # Ctrl-P: the last line again
        again.see('exists /mine')
        again.type('\x03')
        again.see('> ')                    # the terminal drops what is early
        again.type('quit\r')
        equal(again.end(), 0)


def test_ctrl_c_ends_whatever_is_waited_for():
    with corral() as server, tempfile.TemporaryDirectory() as home:
        cli = Cli(server.hosts)
        terminal = Terminal(cli, '-t', '10m', home=home)
        terminal.see('> ')
        terminal.type('lock /l -- echo in\r')
        terminal.see('\nin\r\n')
        terminal.see('> ')
        holder = cli.start('lock', '/l', '--', 'sleep', '100',
                           stderr=subprocess.DEVNULL)
        wait_for(lambda: cli('contenders', '/l'), 'the lock')
        terminal.type('lock /l -- echo in\r')
        before = terminal.see(r'waiting for /l: held by \w+@.* sleep, session')
        equal(before.count('> '), 0)       # there was one prompt
        terminal.type('\x03')
        terminal.see(r'\^C\r\n')
        terminal.see('> ')
        holder.terminate()
        holder.wait(30)
        server.stop()
        terminal.see('session: connecting')
        terminal.type('get /\r')
        # Its last attempt may have met the server while that stopped.
        terminal.see('no server is listening|waiting for a server')
        terminal.type('\x03')
        terminal.see(r'\^C\r\n')
        terminal.type('quit\r')
        equal(terminal.end(), 0)
        terminal = Terminal(cli, '-t', '10m', 'get', '/', home=home)
        terminal.see('no server is listening')
        terminal.type('\x03')
        terminal.end()


def test_a_command_has_the_terminal_when_it_reads():
    with corral() as server, tempfile.TemporaryDirectory() as home:
        cli = Cli(server.hosts)
        terminal = Terminal(cli, 'lock', '/l', '--', 'sh', '-c',
                            'echo in; read x; echo "got $x"', home=home)
        terminal.see('in')
        terminal.type('\x1a')              # who holds is not put aside
        terminal.type('this\r')
        terminal.see('got this')
        equal(terminal.end(), 0)
        # Of a pipeline, whoever reads it.
        terminal = Terminal(
            cli, '-c', CORRAL + ' lock /l -- echo one | '
            '(read a; read b </dev/tty; echo "$a and $b")',
            home=home, program='/bin/sh')
        wait_for(lambda: not cli('contenders', '/l'), 'the command to end')
        terminal.type('two\r')
        terminal.see('one and two')
        equal(terminal.end(), 0)


def test_two_of_a_pipeline_read_from_the_terminal():
    """As "sudo ... | less" does. Where there are no jobs there is no asking."""
    with corral() as server, tempfile.TemporaryDirectory() as home:
        terminal = Terminal(
            Cli(server.hosts), '-c', 'set -m; ' + CORRAL + ' lock /l -- sh -c '
            '"read x </dev/tty; echo first; sleep 0.3; echo last" | '
            '(read a; read b </dev/tty; echo "$a, $b"; cat)',
            home=home, program='/bin/bash')
        terminal.type('one\r')
        terminal.type('two\r')
        terminal.see('first, two')
        terminal.see('last')
        equal(terminal.end(), 0)


def test_an_interrupt_ends_the_loop_around_it():
    with corral() as server, tempfile.TemporaryDirectory() as home:
        for command in ('sleep 100', 'cat'):  # that does not read, that does
            terminal = Terminal(
                Cli(server.hosts), '-c', 'while :; do %s lock /l -- sh -c '
                '"echo in; exec %s"; done' % (CORRAL, command),
                home=home, program='/bin/bash')
            terminal.see('in')
            if command == 'cat':
                terminal.type('that\r')
                terminal.see('that\r\nthat')
            terminal.type('\x03')
            equal(terminal.end(), -signal.SIGINT)
            assert 'in' not in terminal.text, terminal.text


def test_nothing_reaches_a_terminal_unescaped():
    evil = b'\x1b]0;owned\x07\x1b[2J\xc2\x9b31m'
    with corral() as server, tempfile.TemporaryDirectory() as home:
        cli = Cli(server.hosts)
        cli('create', '/evil', evil.decode())
        equal(cli.result('get', '/evil')[1], evil)
        for args in (('get', '/evil'), ('get', '-s', '/evil'),
                     ('get', '--hex', '/evil'), ('watch', '/' + 'a\x1b[2J'),
                     ('get', '/\x1b[2Jx')):
            terminal = Terminal(cli, '--no-color', *args, home=home)
            terminal.end()
            assert '\x1b' not in terminal.text and '\x9b' not in \
                terminal.text and '\x07' not in terminal.text, terminal.text
        # A server that says whatever it likes: names of children, too.
        names = cli('_complete', 'get', '/evi')
        equal(names, '/evil\n')


def test_colours_only_where_wanted():
    with corral() as server, tempfile.TemporaryDirectory() as home:
        cli = Cli(server.hosts)
        for args, env, wanted in (((), {}, True),
                                  (('--no-color',), {}, False),
                                  (('--json',), {}, False),
                                  ((), {'NO_COLOR': '1'}, False)):
            terminal = Terminal(Cli(server.hosts, **env), *args, 'stat', '/', home=home)
            terminal.end()
            equal(('\x1b' in terminal.text, args, env), (wanted, args, env))
        assert '\x1b' not in cli('stat', '/')


def test_shell_from_a_pipe():
    with corral() as server:
        cli = Cli(server.hosts)
        out = cli(stdin=b'create /a "two words"\n# remark\n\nget /a --json\n'
                        b'create -e /e\nephemerals\n')
        lines = out.splitlines()
        equal((lines[0], lines[2:]), ('/a', ['/e', '/e']))
        equal(json.loads(lines[1])['data'], 'two words')
        code, out, err = cli.result(stdin=b'get /nope\nset /a\nls /\nquit\n'
                                          b'get /a\n')
        equal((code, out), (3, b'a\nzookeeper\n'))
        equal([line[:15] for line in err.splitlines()
               if line.startswith(b'corral: ')],
              [b'corral: line 1:', b'corral: line 2:'])
        equal(cli.result(stdin=b'get "\n')[0], 2)
        equal(cli.result(stdin=b'get /\0\n')[0], 2)
        equal(cli.result(stdin=b'')[0], 0)
        equal(cli.result(stdin=b'barrier enter /d 1\nls /d\n'
                               b'barrier leave /d\n')[0], 0)


def test_completion_in_bash():
    with corral() as server:
        cli = Cli(server.hosts)
        cli('create', '-p', '/apples/red')
        script = '''
source %s/tools/corral/completion/corral
compopt() { options="$options $*"; }
complete_line() {
    COMP_LINE=$* COMP_POINT=${#COMP_LINE} COMPREPLY=() options=
    COMP_WORDS=("$@") COMP_CWORD=$(($# - 1))
    _corral corral "${@: -1}"
    echo "${COMPREPLY[*]}$options"
}
corral() { :; }
complete_line %s dele
complete_line %s get /ap
complete_line %s -s %s get /apples/
complete_line %s barrier e
complete_line %s queue take --rep
complete_line %s -- noth
''' % (SOURCE, CORRAL, CORRAL, CORRAL, server.hosts, CORRAL, CORRAL, CORRAL)
        env = dict(cli.env)
        done = capture(['bash', '-c', script], env=env)
        equal(done.stderr, '')
        equal(done.stdout.splitlines(),
              ['delete -o nospace', '/apples/ -o nospace', '/apples/red',
               'enter', '--repeat', ''])


# Nodes, and what is typed in front of a Tab.
NAMES = (
    ('10.0.0.1:8983_solr', ('10.0.0.1', '10.0.0.1:', '10.0.0.1:89',
                            "'10.0.0.1:8", '"10.0.0.1:8', '10.0.0.1\\:89')),
    ('10.0.0.2:8983', ('10.0.0.2\t3', '"10.0.0.2\t3')),
    ('10.0.0.2:8984', ('10.0.0.2\t4',)),
    ('a=b;c&d|e', ('a', 'a=', "'a=b;")),
    ('with blank', ('with', 'with\\ ', '"with b', "'with b", 'w"ith "')),
    ('$(touch ran)', ('\\$', "'$(t", '"\\$(t')),
    ('`touch ran`!"', ('\\`', "'`", '"\\`')),
    ("it's \\ x", ('it', '"it\'s', "'it")),
    ('sub dir/in it', ('sub\t', 'sub\\ dir/', "'sub\t")),
    ('grün<>*?[x]{a,b}~#', ('grün', 'gr', "'grün<", '"gr')),
)


def test_names_with_signs_that_bash_knows():
    with corral() as server, tempfile.TemporaryDirectory() as home:
        cli = Cli(server.hosts)
        os.symlink(CORRAL, os.path.join(home, 'corral'))
        for i, (name, _) in enumerate(NAMES):
            cli('create', '-p', '/live/' + name, 'data of %d' % i)
        cli.env.update(PATH=home + ':' + os.environ['PATH'], PS1='$ ',
                       LC_ALL='C.UTF-8', CORRAL_SERVERS=server.hosts)
        bash = Terminal(cli, '--norc', '--noprofile', '-i', home=home,
                        program='/bin/bash')
        bash.type('cd; . %s/tools/corral/completion/corral; echo re""ady\r' %
                  SOURCE)
        bash.see('ready')
        for i, (_, beginnings) in enumerate(NAMES):
            for typed in beginnings:
                quote = typed[0] if typed[0] in '\'"' else ''
                bash.type('corral -q get %s/live/%s\t\r' % (
                    quote, typed[len(quote):]))
                bash.see('data of %d\r' % i)
        bash.type('exit\r')
        bash.end()
        assert not os.path.exists(os.path.join(home, 'ran'))


def test_a_hostile_name_is_escaped():
    """A server that answers with names no server lets anybody create."""
    with FakeServer(children=[b'a\x1b[2Jb', b'x/y', b'', b'..', b'ok',
                                     b'\xff']) as fake, \
            tempfile.TemporaryDirectory() as home:
        cli = Cli(fake.hosts)
        terminal = Terminal(cli, '--no-color', 'ls', '/', home=home)
        terminal.end()
        assert '\x1b' not in terminal.text and 'ok' in terminal.text
        code, out, _ = cli.result('--json', 'ls', '/')
        equal(code, 0)
        json.loads(out)


if __name__ == '__main__':
    named_tests.main(globals())
