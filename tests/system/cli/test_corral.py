#!/usr/bin/env python3
"""corral's commands on nodes, as people and programs call them: against
Corral, and what matters most against Apache ZooKeeper, too."""

import base64
import json
import os
import re
import signal
import socket
import subprocess
import tempfile
import time

from harness import SOURCE, named_tests
from harness.apache_server import ApacheServer, available
from harness.checks import equal, wait_for
from harness.corral_cli import Cli, Follower, Terminal, corral
from harness.corral_server import CorralServer
from harness.export_checks import closed_parents, copies, sequences
from harness.processes import next_line
from harness.programs import CORRAL, CORRALD


# ---- nodes ----------------------------------------------------------------


def nodes(cli):
    equal(cli('create', '/a', 'hello'), '/a\n')
    equal(cli('get', '/a'), 'hello')
    equal(cli('create', '/a', status=4), '')
    equal(cli('create', '-s', '/a/n-'), '/a/n-0000000000\n')
    equal(cli('create', '-s', '/a/n-'), '/a/n-0000000001\n')
    equal(cli('create', '/x/y/z', status=3), '')
    equal(cli('create', '-p', '/x/y/z', 'deep'), '/x/y/z\n')
    equal(cli('create', '-e', '/gone'), '/gone\n')
    wait_for(lambda: cli.result('exists', '/gone')[0] == 3, '/gone to go')
    equal(cli('create', '-c', '/c'), '/c\n')
    equal(cli('ls', '/'), 'a\nc\nx\nzookeeper\n')
    equal(cli('ls', '/a'), 'n-0000000000\nn-0000000001\n')
    equal(cli('ls', '/a/'), cli('ls', '/a'))
    equal(cli('ls', '-R', '/x'), '/x\n/x/y\n/x/y/z\n')
    equal(cli('tree', '/x'), '/x\n└── y\n    └── z\n')
    equal(cli('count', '/x'), '2\n')
    equal(cli('exists', '/a'), 'yes\n')
    equal(cli.result('exists', '/nope')[:2], (3, b'no\n'))
    equal(cli('set', '/a', 'other', '-v', '0'), '')
    equal(cli('set', '/a', 'late', '-v', '0', status=5), '')
    equal(cli('get', '/a'), 'other')
    assert re.search(r'^version +1$', cli('stat', '/a'), re.M)
    assert re.search(r'^children +2$', cli('get', '-s', '/a'), re.M)
    equal(cli('delete', '/a', status=8), '')
    equal(cli('delete', '/a/n-0000000000'), '')
    equal(cli('delete', '-v', '9', '/a/n-0000000001', status=5), '')
    equal(cli('deleteall', '/a'), '')
    equal(cli('get', '/a', status=3), '')
    equal(cli('sync'), '')
    equal(cli('ephemerals'), '')
    assert 'ip:127.0.0.1' in cli('whoami')
    equal(cli('getacl', '/x'), 'world:anyone:cdrwa\n')
    equal(cli('setacl', '-R', '/x', 'world:anyone:rda'), '')
    equal(cli('getacl', '/x/y/z'), 'world:anyone:dra\n')
    equal(cli('set', '/x/y/z', 'no', status=6), '')
    equal(cli('create', '/t', '-t', '1h'), '/t\n')


def nodes_json(cli):
    made, = cli.json('create', '/j', 'data')
    equal((made['path'], made['stat']['version']), ('/j', 0))
    got, = cli.json('get', '/j')
    equal((got['data'], got['stat']['bytes']), ('data', 4))
    equal(got['stat']['owner'], None)
    cli('create', '/j/bin', '00ff', '--hex')
    equal(cli.json('get', '/j/bin')[0]['data_base64'],
          base64.b64encode(b'\0\xff').decode())
    equal(cli('get', '--base64', '/j/bin'), 'AP8=\n')
    assert cli('get', '--hex', '/j/bin').startswith('00000000  00 ff')
    equal(cli.result('get', '/j/bin')[1], b'\0\xff')
    cli('create', '/j/none')
    equal(cli.json('get', '/j/none')[0]['data'], None)
    equal(cli.json('set', '/j', 'more')[0]['stat']['version'], 1)
    equal(cli.json('stat', '/j')[0]['stat']['children'], 2)
    equal(cli.json('ls', '/j')[0]['children'], ['bin', 'none'])
    equal([line['path'] for line in cli.json('ls', '-R', '/j')],
          ['/j', '/j/bin', '/j/none'])
    equal([c['name'] for c in cli.json('tree', '/j')[0]['children']],
          ['bin', 'none'])
    equal(cli.json('exists', '/j')[0]['exists'], True)
    equal(cli.json('count', '/j')[0]['count'], 2)
    equal(cli.json('getacl', '/j')[0]['acl'],
          [{'scheme': 'world', 'id': 'anyone', 'perms': 'cdrwa'}])
    equal(cli.json('setacl', '-R', '/j', 'open')[0]['changed'], 3)
    equal(cli.json('whoami')[0]['ids'][0]['scheme'], 'ip')
    equal(cli.json('ephemerals')[0]['ephemerals'], [])
    equal(cli.json('sync')[0]['path'], '/')
    equal(cli.json('deleteall', '/j')[0]['deleted'], 3)
    code, out, err = cli.result('--json', 'get', '/nope')
    said = json.loads(err)
    equal((code, out, said['code'], said['about']), (3, b'', -101, '/nope'))
    # Where it stands does not matter.
    equal(json.loads(cli('count', '/', '--json'))['path'], '/')


def test_nodes_on_corral():
    with corral() as server:
        nodes(Cli(server.hosts))


def test_json_on_corral():
    with corral() as server:
        nodes_json(Cli(server.hosts))


def test_on_apache():
    if not available():
        raise named_tests.Skip('no Apache ZooKeeper here')
    with ApacheServer(tick_ms=500, properties=(
            'zookeeper.extendedTypesEnabled=true',)) as server:
        cli = Cli(server.hosts)
        nodes(cli)
        nodes_json(cli)
        copies(cli)
        sequences(cli, restores=False)
        closed_parents(cli)
        multi(cli)
        quotas(cli)
        assert 'Mode: standalone' in cli('4lw', 'srvr')
        equal(cli('lock', '/l', '--', 'echo', 'mine'), 'mine\n')
        equal(cli('counter', '/n', '3'), '3\n')
        cli('queue', 'put', '/q', 'item')
        equal(cli('queue', 'take', '/q', '--', 'cat'), 'item')


def test_chroot():
    with corral() as server:
        cli = Cli(server.hosts)
        cli('create', '/app')
        below = Cli(server.hosts + '/app')
        equal(below('create', '/in', 'x'), '/in\n')
        equal(below('ls'), 'in\n')
        equal(cli('get', '/app/in'), 'x')
        below('quota', 'set', '/in', '-n', '5')
        equal(below.json('quota', 'list')[0]['path'], '/in')
        equal(cli.json('quota', 'list')[0]['path'], '/app/in')
        below('config')


# ---- bad input ------------------------------------------------------------


def test_s_of_ls_is_not_taken_for_servers():
    status, _, err = Cli('127.0.0.1:1').result('ls', '/', '-s', 'zk1:2181')
    assert status == 2 and b'use --servers to select servers' in err, err


def test_wrong_usage_is_said():
    with corral() as server:
        cli = Cli(server.hosts)
        for line in ('nope', 'get', 'get /a /b', 'get -y /a', 'get --nope /a',
                     'get relative', 'create /a/', 'get //', 'get /a/../b',
                     'set /a',
                     'create /a b c d', 'create -e -c /a', 'create -c -s /a',
                     'create -t never /a', 'create -t 0 /a',
                     'create /a x nope',
                     'create /a x world:anyone:z', 'create --hex /a xyz',
                     'create --base64 /a x', 'create -f /no/such/file /a',
                     'create -f /dev/null /a x y z', 'set -v x /a b',
                     'set -v 99999999999 /a b', 'setacl /a nope',
                     'setacl -R -v 1 /a open', 'ls -R -s /', 'deleteall /',
                     'quota', 'quota set /a', 'quota set /a -n x',
                     'quota set / -n 1', 'quota list relative', 'queue',
                     'queue nope', 'queue put /q',
                     'queue put --priority 1000 /q x',
                     'queue take --wait soon /q', 'barrier', 'member',
                     'member join /g', 'lock', 'lock -r -w /l -- true',
                     'lock /l --', 'lock --layout odd /l -- true',
                     'semaphore /s -- true', 'semaphore -n 0 /s -- true',
                     'barrier enter /b x', 'barrier leave /b',
                     'set --hex --base64 / 00', 'web a=h a=h2', 'web =h',
                     'counter /n one', 'ephemerals relative',
                     'restore --at 2026-02-30T00:00:00Z --archive / /x',
                     '4lw nope!', '4lw srvrx', 'reconfig',
                     'reconfig --add a --members b',
                     'reconfig --add a --add b', 'watch -n 0 /a',
                     'multi /no/such/file', 'import /no/such/file',
                     'import --skip-existing --overwrite /dev/null',
                     'import --renumber --keep-numbers /dev/null',
                     'import --to relative /dev/null', 'import /dev/null',
                     'export /a /no/such/dir/file', 'addauth digest x', 'quit',
                     '--server', '--timeout x get /', '--auth nocolon get /',
                     '--auth-file /no/such get /', '-s : get /',
                     '--auth-file /dev/zero get /', '--json=1 get /',
                     'help nope'):
            args = line.split()
            code, out, err = cli.result(*args)
            equal((line, code, out), (line, 2, b''))
            assert err.startswith(b'corral: ') and err.endswith(b'\n'), err
        assert b'secret' not in cli.result('--auth', 'secret', 'get', '/')[2]
        equal(cli('ls'), 'zookeeper\n')


def zkcli(cli: Cli) -> None:
    """Lines that worked there work here, or say what does."""
    cli('create', '-p', '/zk/in', 'x')
    equal(cli('getAcl', '/zk'), 'world:anyone:cdrwa\n')
    cli('setAcl', '-s', '/zk', 'world:anyone:cdrwa')
    equal(cli('getAllChildrenNumber', '/zk'), '1\n')
    equal(cli('getEphemerals', '/zk'), '')
    assert cli('ls2', '/zk').startswith('in\nczxid')
    cli('setquota', '-n', '5', '/zk')
    cli('setquota', '-b', '9', '/zk')
    cli('delquota', '-n', '/zk')
    assert '  bytes=1/9' in cli('listquota', '/zk')
    cli('delquota', '/zk')
    equal(cli('get', '-b', '/zk/in'), 'eA==\n')
    equal(cli('-server', cli.env['CORRAL_SERVERS'], 'ls', '/zk'), 'in\n')
    equal(cli(stdin=b'Rmr /zk\nexists /zk\n', status=3), 'no\n')


def test_other_names_are_known_or_suggested() -> None:
    with corral() as server:
        zkcli(Cli(server.hosts))
    cli = Cli('127.0.0.1:1')
    assert cli('version').startswith('corral ')
    equal(cli('help', 'rmr'), cli('deleteall', '--help'))
    for typed, wanted in (('gte', b'did you mean get?'),
                          ('queeu', b'did you mean queue?'),
                          ('getEphemeral', b'did you mean ephemerals?'),
                          ('redo', b'arrow keys'), ('connect', b'--servers'),
                          ('addauth digest a:b', b'--auth'),
                          ('xyzzy',
                           b"unknown command (see 'corral help'): xyzzy")):
        code, _, err = cli.result(*typed.split())
        equal((typed, code, wanted in err), (typed, 2, True))


def test_what_is_too_much_is_told() -> None:
    with corral() as server:
        cli = Cli(server.hosts)
        big = b'x' * 1100000
        cli('create', '/s', '3')
        for args, stdin, wanted in (
                ('create /big -', big, rb'too large: 11000\d\d .* 1048575'),
                ('set /s -', big, rb'too large: 11000\d\d .* 1048575'),
                ('queue put /q -', big, rb'too large: 11\d+ .* 1048575'),
                ('import --to /i', b'{"path":"/i","data":"%s"}' % big,
                 rb'too large: 11000\d\d .* 1048575'),
                ('multi', b'check /\n' * 60000, rb'too large: .* 1048575'),
                ('semaphore -n 2 /s -- true', b'', rb'3 leases, not 2')):
            code, out, err = cli.result(*args.split(), stdin=stdin)
            equal((args, code), (args, 2))
            assert re.search(wanted, err), (args, err)
        # What it is about is not repeated whole.
        _, _, err = cli.result('import', stdin=b'{"path":"/%s","data":""}\n'
                               % big)
        assert err.startswith(b'corral: import') and len(err) < 10000, err[:99]


def test_a_misspelt_variable_leads_nowhere_else() -> None:
    cli = Cli('')
    for name in ('CORRAL_SERVER', 'CORRAL_SEVRERS', 'corral_servers'):
        code, _, err = cli.result('ls', env={name: '127.0.0.1:1'})
        equal((name, code), (name, 2))
        assert b'did you mean CORRAL_SERVERS' in err, err
    env = {'CORRAL_SERVER': 'ours', 'CORRAL_SERVERS': '127.0.0.1:1'}
    equal(cli.result('-t', '300ms', 'ls', env=env)[0], 7)


def test_nobody_there():
    cli = Cli('127.0.0.1:1')
    began = time.monotonic()
    code, out, err = cli.result('-t', '2s', 'get', '/')
    equal((code, out), (7, b''))
    assert b'127.0.0.1:1' in err and b'refused' in err, err
    assert time.monotonic() - began < 5
    # A person is told at once; a program waits as long as ever.
    with tempfile.TemporaryDirectory() as home:
        began = time.monotonic()
        terminal = Terminal(cli, 'ls', home=home)
        terminal.see('start a server there, or select another')
        equal(terminal.end(), 7)
        assert time.monotonic() - began < 5
    equal(cli.result('-t', '300ms', '4lw', 'ruok')[0], 7)
    equal(cli.result('-t', '300ms', 'lock', '/l', '--', 'echo', 'x')[:2],
          (7, b''))
    with corral() as server:
        # Who is there first does not matter.
        equal(Cli('127.0.0.1:1,' + server.hosts)('ls'), 'zookeeper\n')


def test_a_full_disk_is_no_quota() -> None:
    """The server's disk is a small one of its own, which others have filled."""
    with tempfile.TemporaryDirectory() as place, subprocess.Popen(
            ['unshare', '--mount', 'sh', '-c',
             'mount -t tmpfs -o size=8m none "$0" && '
             'head -c 7700000 /dev/zero >"$0/others" && '
             'exec "$1" --data-dir "$0/data" --port 0', place,
             CORRALD],
            stdout=subprocess.PIPE, stderr=subprocess.DEVNULL) as server:
        cli = Cli(next_line(server, 'the server').split()[-1].decode())
        try:
            wait_for(lambda: cli.result('create', '-s', '/a')[0] == 9,
                     'it to see its disk')
            err = cli.result('create', '/a')[2]
            state = json.loads(cli.result('--json', 'status')[1])
        finally:
            server.terminate()
        equal(state['refuses_writes'], True)
        equal((b'the disk of server 127.0.0.1' in err, b'quota' in err),
              (True, False))


def test_output_that_cannot_be_written():
    with corral() as server, open('/dev/full', 'wb') as full:
        done = subprocess.run([CORRAL, 'ls', '/'], stdout=full,
                              stderr=subprocess.PIPE,
                              env=Cli(server.hosts).env, timeout=60)
        equal(done.returncode, 1)
        assert b'cannot write' in done.stderr


def test_invalid_options_are_named_in_errors() -> None:
    with corral() as server:
        cli = Cli(server.hosts)
        for line, wanted in (
                ('find -n 0', '--lines expects an integer from 1 to'),
                ('find --larger 1x', '--larger expects a size'),
                ('du --kind tll', '--kind must be a comma-separated list'),
                ('create -t 0 /a', '--ttl expects a duration'),
                ('lock --release-delay 25d /a', 'from 0ms to 24d: 25d'),
                ('sessions --by x',
                 'expects one of address, server, identity: x'),
                ('sessions --identity=', '--identity must not be empty'),
                ('lock -w -r /a', '--read cannot be used with --write')):
            code, out, err = cli.result(*line.split())
            equal((line, code, out), (line, 2, b''))
            assert wanted in err.decode(), (line, err)
        # Only the last value of a repeated option is validated and used.
        equal(cli('find', '-n', 'x', '-n', '1'), '/\n')


def test_help_and_man_page_have_all():
    cli = Cli('127.0.0.1:1')
    assert cli('--version').startswith('corral ')
    usage = cli('--help')
    with open(os.path.join(SOURCE, 'docs', 'man', 'corral.1')) as page:
        page = page.read().replace('\\-', '-').replace('\\ ', ' ')
    plain = re.sub(r'\\f[BIPR]|"', '', page)
    commands = re.findall(r'^  ([\w-]+(?: [a-z-]+)?)  +[A-Z]',
                          usage.partition('Help topics:')[0], re.M)
    assert len(commands) > 35, commands
    for command in commands:
        assert command in plain, 'corral.1 lacks %s' % command
        explained = cli(*command.split(), '--help')
        assert explained.startswith('Usage: corral %s' % command)
        example = re.search('^Example: corral (.*)$',
                            re.sub(r'\\\n +', '', explained), re.M)
        assert example and command in example.group(1), explained
        group = command.split()[0]
        if group != command:
            assert 'Usage: corral %s' % command in cli(group, '--help')
            equal(cli('help', group), cli(group, '--help'))
        options = cli('_complete', *command.split(), '--').split()
        for option in options:
            assert option == '--help' or option in explained, \
                'help of %s lacks %s' % (command, option)
            # The page has the letter, where there is one.
            assert option in plain or '--help' in option or \
                re.search(r'-\w, %s\b' % option, explained), \
                'corral.1 lacks %s of %s' % (option, command)
    usage = ''.join(cli('help', topic) for topic in ('options', 'tls', 'sasl'))
    for option in cli('_complete', '--').split():
        assert option in plain and option in usage, option
    statuses = re.findall(r'^ +(\d+)  ', cli('help', 'exit-status'), re.M)
    assert len(statuses) > 10, statuses
    for status in statuses:
        assert '.TP\n%s\n' % status in page, status


# ---- authentication -------------------------------------------------------


def test_credentials():
    with corral() as server, tempfile.NamedTemporaryFile('w') as file:
        cli = Cli(server.hosts)
        file.write('# ours\ndigest:u:pw:x\n')
        file.flush()
        cli('--auth', 'digest:u:pw:x', 'create', '/s', 'x', 'creator')
        assert cli('--auth', 'digest:u:pw:x', 'getacl',
                   '/s').startswith('digest:u:')
        equal(cli('get', '/s', status=6), '')
        equal(cli('--auth-file', file.name, 'get', '/s'), 'x')
        equal(cli('get', '/s', env={'CORRAL_AUTH': 'digest:u:pw:x'}), 'x')
        equal(cli('get', '/s', env={'CORRAL_AUTH': 'digest:u:other'},
                  status=6), '')
        # A password is hashed, a hash stays, and an x stands for neither.
        digest = 'digest:u:D/InIHSb7yEEbrWz8b9l71RjZJU='
        cli('create', '/hash', 'x', digest + ':r,world:anyone:cdrwa')
        assert digest + ':r\n' in cli('getacl', '/hash')
        cli('create', '/hashed', 'x', 'digest:u:pw:x:cdrwa')
        equal(cli('--auth', 'digest:u:pw:x', 'get', '/hashed'), 'x')
        code, _, err = cli.result('--auth', 'digest:u:pw', 'get', '/hashed')
        equal((code, b'allow user u, or the password is wrong' in err),
              (6, True))
        for acl, wanted in (('digest:u:x:r', b'hidden password hash'),
                            ('digest:u:r', b'USER:PASSWORD')):
            code, _, err = cli.result('create', '/not', 'x', acl)
            equal((acl, code, wanted in err), (acl, 2, True))
        equal(cli('--auth', 'nosuch:x', 'get', '/s', status=6), '')
        # What ps shows of one that runs.
        waits = cli.start('--auth', 'digest:u:pw:x', 'watch', '/s',
                          stdout=subprocess.DEVNULL, stderr=subprocess.PIPE)
        next_line(waits, 'the watch', stream=waits.stderr)
        with open('/proc/%d/cmdline' % waits.pid, 'rb') as line:
            assert b'pw' not in line.read()
        waits.terminate()
        waits.wait(20)
        waits.stderr.close()


# ---- watches --------------------------------------------------------------


def test_watch_follows():
    with corral() as server:
        cli = Cli(server.hosts)
        cli('create', '/w')
        follower = Follower(cli, 'watch', '-R', '/w')
        assert b'watching /w' in next_line(
            follower.process, 'the watch', stream=follower.process.stderr)
        cli('create', '/w/a')
        cli('set', '/w/a', 'x')
        cli('delete', '/w/a')
        for wanted in ('created /w/a 0x', 'changed /w/a 0x',
                       'deleted /w/a 0x'):
            line = follower.line()
            assert line.startswith(wanted), line
        equal(follower.end()[0], 0)
        follower = Follower(cli, '--json', 'watch', '-n', '1', '/w')
        wait_for(lambda: (cli('set', '/w', 'y'), follower.has_line())[1],
                 'an event')
        event = json.loads(follower.line())
        equal((event['event'], event['path']), ('changed', '/w'))
        equal(follower.process.wait(20), 0)
        follower.end()
        follower = Follower(cli, 'get', '-w', '/w')
        wait_for(lambda: (cli('set', '/w', 'z'),
                          follower.process.poll() is not None)[1], 'the event')
        out = follower.process.communicate(timeout=20)[0]
        assert b'changed /w' in out


def test_watch_outlives_a_restart_of_the_server():
    with corral() as server:
        cli = Cli(server.hosts)
        cli('create', '/w')
        follower = Follower(cli, '--json', 'watch', '/w')
        wait_for(lambda: (cli('set', '/w', 'y'), follower.has_line())[1],
                 'an event')
        server.restart()
        states = []
        while 'connected' not in states:
            event = json.loads(follower.line())
            if event['event'] == 'session':
                states.append(event['state'])
        cli('set', '/w', 'z')
        while json.loads(follower.line())['event'] != 'changed':
            pass
        equal(follower.end(signal.SIGINT)[0], 0)


# ---- multi, data, quotas --------------------------------------------------


def multi(cli):
    cli('create', '/mm', 'x')
    text = b'''# a remark
create /mm/a "two words"
create -s /mm/s-
set /mm new -v 0
check /mm/a
'''
    out = cli('multi', stdin=text)
    equal(out, 'create /mm/a\ncreate /mm/s-0000000001\nset /mm\n'
               'check /mm/a\n')
    equal(cli('get', '/mm/a'), 'two words')
    bad = b'create /mm/b\nset /mm late -v 0\ndelete /mm/a\n'
    code, _, err = cli.result('multi', stdin=bad)
    equal(code, 5)
    assert b'/mm' in err and b'2 of 3' in err, err
    equal(cli('exists', '/mm/a'), 'yes\n')
    equal(cli.result('exists', '/mm/b')[0], 3)
    parts = cli.json('multi', stdin=b'get /mm/a\nls /mm\n')
    equal((parts[0]['data'], parts[1]['children']),
          ('two words', ['a', 's-0000000001']))
    code, out, _ = cli.result('multi', stdin=b'get /mm/a\nget /nope\n')
    equal(code, 3)
    assert b'two words' in out and b'no node' in out
    for bad in (b'create', b'odd /a', b'create /mm/q\nget /a', b'set /a',
                b'create /mm/q "', b'create /mm/q\0', b'create /mm/q x nope',
                b'create /mm/q\ndelete -v x /mm/a', b'create relative'):
        code, out, err = cli.result('multi', stdin=bad)
        equal((bad, code, out), (bad, 2, b''))
    equal(cli.result('exists', '/mm/q')[0], 3)
    equal(cli('multi', stdin=b'# nothing\n\n'), '')


def test_multi():
    with corral() as server:
        multi(Cli(server.hosts))


def test_the_operation_limit_of_a_multi_depends_on_its_kind() -> None:
    with CorralServer('jute.maxbuffer=4194304\n') as server:
        cli = Cli(server.hosts, CORRAL_AUTH='digest:%s:secret' % ('u' * 200))
        code, _, err = cli.result('multi', stdin=b'get /\n' * 65537)
        assert code == 2 and b'at most 65536' in err, (code, err)
        # The number of writes is valid, but their expanded ACLs are too large.
        code, _, err = cli.result(
            'multi', stdin=b'create -s /n x auth::cdrwa\n' * 65537)
        assert code == 1 and b'jute.maxbuffer' in err, (code, err)


def test_data_and_what_follows() -> None:
    with corral() as server:
        cli = Cli(server.hosts)
        cli('create', '/d', '-', stdin=b'blue')
        equal(cli('get', '/d'), 'blue')
        cli('set', '/d', '-', stdin=b'red\n')
        equal(cli('get', '/d'), 'red\n')
        cli('set', '/d', '2d', '--hex')
        equal(cli('get', '/d'), '-')
        equal(cli(stdin=b'set /d -\nget /d\ncount /d\nget /d\nset /d x\n'),
              '-\n0\n-')
        follower = Follower(cli, 'get', '-w', '/d')
        wait_for(lambda: (cli('set', '/d', 'z'),
                          follower.process.poll() is not None)[1], 'the event')
        out = follower.process.communicate(timeout=20)[0].decode()
        assert re.fullmatch(r'[xz]\nchanged /d 0x\w+\n', out), out
        for item in ('one', 'two'):
            cli('queue', 'put', '/q', '-', stdin=item.encode())
        with tempfile.TemporaryFile() as file:
            code = cli.start('-q', 'queue', 'take', '--repeat', '--wait', '0',
                             '/q', stdout=file).wait(60)
            file.seek(0)
            equal((code, file.read()), (121, b'one\ntwo'))


def quotas(cli):
    cli('create', '/quoted', 'x')
    cli('quota', 'set', '/quoted', '-n', '10', '-B', '100')
    equal(cli('quota', 'list', '/quoted'),
          '/quoted  nodes=1/10  hard-bytes=1/100\n')
    equal(cli('get', '/zookeeper/quota/quoted/zookeeper_limits'),
          'count=10,bytes=-1=;byteHardLimit=100')
    cli('quota', 'set', '/quoted', '-n', '20', '-B', '-1')
    equal(cli.json('quota', 'list'),
          [{'path': '/quoted', 'used_count': 1, 'used_bytes': 1, 'count': 20}])
    cli('create', '/quoted/in')
    cli('quota', 'delete', '/quoted', '-n')
    equal(cli('quota', 'list'), '/quoted  no limits\n')
    equal(cli('quota', 'set', '/nope', '-n', '1', status=3), '')
    cli('quota', 'delete', '/quoted')
    equal(cli('quota', 'list', '/quoted', status=3), '')
    equal(cli('ls', '/zookeeper/quota'), '')
    cli('quota', 'set', '/quoted/in', '-n', '1')
    cli('quota', 'delete', '/quoted/in')


def test_quotas():
    with corral() as server:
        cli = Cli(server.hosts)
        quotas(cli)
        cli('quota', 'set', '/quoted', '-N', '2')
        equal(cli('create', '/quoted/more', status=9), '')


def test_a_word_that_was_refused_fails() -> None:
    for answer, status in (
            (b'imok', 0), (b'rw', 0), (b'null', 1), (b'', 1),
            (b'ruok is not executed because it is not in the whitelist.\n', 1),
            (b'This ZooKeeper instance is not currently serving requests\n',
             1)):
        with socket.create_server(('127.0.0.1', 0)) as listener:
            process = Cli('127.0.0.1:%d' % listener.getsockname()[1]).start(
                '4lw', 'ruok', stdout=subprocess.PIPE, stderr=subprocess.PIPE)
            conn, _ = listener.accept()
            with conn:
                equal(conn.recv(4), b'ruok')
                conn.sendall(answer)
            out, err = process.communicate(timeout=60)
        equal((answer, process.returncode, out.rstrip(b'\n')),
              (answer, status, answer.rstrip(b'\n')))
        equal((answer, err != b''), (answer, status != 0))


def test_words_and_config():
    with corral() as server:
        cli = Cli(server.hosts)
        assert 'Mode: standalone' in cli('4lw', 'srvr')
        equal(cli('4lw', 'ruok'), 'imok\n')
        equal(cli.json('4lw', 'ruok'),
              [{'server': server.hosts, 'word': 'ruok', 'answer': 'imok'}])
        two = Cli('%s,%s' % (server.hosts, server.hosts))
        equal(two('4lw', 'ruok'), '%s\nimok\n' % server.hosts * 2)
        # No network is asked: an empty label is none for any resolver.
        _, _, err = Cli('no..name:1').result('4lw', 'ruok')
        assert b'not known' in err, err
        cli('config')
        assert 'servers' in cli.json('config')[0]
        code, _, err = cli.result('reconfig', '--remove', '5')
        assert code != 0 and err


if __name__ == '__main__':
    named_tests.main(globals())
