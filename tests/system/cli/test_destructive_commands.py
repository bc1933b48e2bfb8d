#!/usr/bin/env python3
"""Checks that corral does not destroy files, overwrite znodes or lock out
their owners when a command line is ambiguous."""

import base64
import hashlib
import os
import stat
import subprocess
import tempfile
from pathlib import Path
from typing import Iterator

from harness import apache_server, named_tests
from harness.checks import equal, wait_for
from harness.corral_cli import CONFIG, Cli, Terminal
from harness.corral_server import CorralServer
from harness.fenced import SUPER, SUPER_CONFIG, hashed
from harness.processes import capture
from harness.programs import CORRAL, CORRALD

server: CorralServer = named_tests.UNSET
cli: Cli = named_tests.UNSET
root: Cli = named_tests.UNSET


def case_fixture() -> Iterator[None]:
    global server, cli, root
    with CorralServer(CONFIG + SUPER_CONFIG) as server:
        os.chdir(server.directory)
        cli = Cli(server.hosts)
        root = Cli(server.hosts, CORRAL_AUTH='digest:' + SUPER)
        cli('create', '/app', 'data')
        root('backup', 'saved')
        yield


WRITERS = (('export', '/app'), ('backup',),
           ('backup', 'export', 'saved', '/app'))


def read(path: str) -> bytes:
    with open(path, 'rb') as file:
        return file.read()


def test_an_output_file_is_written_through_symbolic_links() -> None:
    for words in WRITERS:
        directory = tempfile.mkdtemp(dir='.')
        link, target = directory + '/link', directory + '/volume/file'
        os.mkdir(directory + '/volume')
        os.symlink('second', link)
        os.symlink('volume/file', directory + '/second')
        for _ in ('the target is missing', 'the target exists'):
            root(*words, link)
            equal(os.readlink(link), 'second')
            assert b'/app' in read(target)
            os.truncate(target, 0)
        equal(os.listdir(directory + '/volume'), ['file'])


def test_an_output_path_that_is_another_users_symlink_is_rejected() -> None:
    if os.geteuid() != 0:
        raise named_tests.Skip('only root can give a link to another user')
    before = read('saved')
    os.symlink('saved', 'planted')
    os.lchown('planted', 4711, 4711)
    root('export', '/app', 'planted', status=2)
    equal((os.readlink('planted'), read('saved')), ('saved', before))


def test_the_output_file_can_be_a_named_pipe() -> None:
    os.mkfifo('pipe')
    for words in WRITERS:
        reader = os.open('pipe', os.O_RDONLY | os.O_NONBLOCK)
        root(*words, 'pipe')
        assert b'/app' in os.read(reader, 65536)
        os.close(reader)
        assert stat.S_ISFIFO(os.lstat('pipe').st_mode)


def test_an_output_path_that_is_another_users_pipe_is_rejected() -> None:
    if os.geteuid() != 0:
        raise named_tests.Skip('only root can give a pipe to another user')
    os.mkfifo('trap')
    os.chown('trap', 4711, 4711)
    reader = os.open('trap', os.O_RDONLY | os.O_NONBLOCK)
    root('backup', 'trap', status=2)
    equal(os.read(reader, 65536), b'')
    os.close(reader)


def test_an_export_to_redirected_stdout_keeps_the_earlier_output() -> None:
    os.symlink('/proc/self/fd/1', 'stdout')
    with open('collected', 'w') as file:
        file.write('earlier\n')
        file.flush()
        equal(cli.start('-q', 'export', '/app', 'stdout',
                        stdout=file).wait(60), 0)
    equal(read('collected').decode(), 'earlier\n' + cli('export', '/app'))


def test_output_files_are_private() -> None:
    umask = os.umask(0o022)
    try:
        Path('replaced').touch(0o644)
        root('backup', 'saved')
        cli('export', '/app', 'new')
        cli('export', '/app', 'replaced')
        cli('backup', 'export', 'saved', '/app', 'extracted')
        for name, words in ('redirected', '/app'), ('named', '/app /dev/fd/1'):
            capture(['sh', '-c', '"$0" export %s >%s' % (words, name),
                     CORRAL], 0, env=cli.env)
    finally:
        os.umask(umask)
    for name in 'saved', 'new', 'replaced', 'extracted', 'redirected', 'named':
        equal((name, stat.S_IMODE(os.stat(name).st_mode)), (name, 0o600))


def test_the_data_of_a_server_is_private() -> None:
    umask = os.umask(0o022)
    try:
        with CorralServer(start=False) as own:
            own.config += 'archiveSeconds=1\narchiveDir=%s\n' % own.directory
            own.start().corral('create', '/key', 'card-vault-key')
            wait_for(lambda: list(Path(own.directory).glob('log.*')), 'a copy')
            own.restart()
            own.stop()
            capture([CORRALD, '--export', own.directory + '/exported',
                     own.directory + '/zoo.cfg'], 0)
            modes = {str(path): stat.S_IMODE(path.stat().st_mode)
                     for path in Path(own.directory).rglob('*')
                     if path.name == 'operator.auth' or
                     path.is_file() and b'card-vault' in path.read_bytes()}
    finally:
        os.umask(umask)
    assert len(modes) >= 4 and set(modes.values()) == {0o600}, modes


def test_a_backup_is_not_replaced_by_its_own_export() -> None:
    root('backup', 'only')
    root('backup', 'export', 'only', '/app', './only', status=2)
    root('backup', 'verify', 'only')


def test_an_empty_variable_does_not_select_the_parent_of_a_subtree() -> None:
    cli('create', '-p', '/app/tenant/znode')
    root('quota', 'set', '/app', '-N', '100')
    root('export', '/app/tenant', 'tenant')
    zxid = root.json('log', '-n', '1', '/app')[0]['zxid']
    before = root('log', '-R', '/')
    for line in ('deleteall /app/', 'rmr /app/', 'delete /app/tenant/znode/',
                 'set /app/ x', 'setacl -R /app/ world:anyone:r',
                 'revert -y -R --at %s /app/' % zxid,
                 'undo -y %s /app/' % zxid,
                 'log --redact -y -R /app/', 'quota set /app/ -N 1',
                 'quota delete /app/', 'subtree-acl set /app/ world:anyone:r',
                 'subtree-acl dry-run /app/ world:anyone:r',
                 'subtree-acl remove /app/',
                 'import --overwrite --to /app/ tenant'):
        root(*line.split(), status=2)
        root(stdin=line.encode(), status=2)
    assert b'empty shell variable' in cli.result('deleteall', '/app/')[2]
    equal(root('log', '-R', '/'), before)


def test_a_trailing_slash_from_completion_is_accepted_where_it_is_safe(
) -> None:
    cli('create', '/app/child')
    for command in 'ls', 'get', 'tree', 'log', 'export', 'getacl':
        equal(root(command, '/app/'), root(command, '/app'))
    equal(cli('create', '-s', '/app/'), '/app/0000000001\n')
    cli('set', '/', 'root')
    terminal = Terminal(cli, home=server.directory)
    terminal.see('> ')
    terminal.type('deleteall /app/\n')
    terminal.see('znodes deleted: 3')
    terminal.type('quit\n')
    equal(terminal.end(), 0)


def test_a_server_address_as_data_is_rejected_if_stdin_has_data() -> None:
    for words in (('set', '/app', '-s', 'prod:2181'),
                  ('set', '/app', '-s', 'a:2181,[::1]:2182/chroot'),
                  ('create', '/new', '-ps', '10.0.0.1:2181')):
        status, _, err = cli.result(*words, stdin=b'new')
        equal(status, 2)
        assert b'--servers' in err, err
    with open('saved', 'rb') as file:
        equal(cli.start('set', '/app', '-s', 'prod:2181', stdin=file,
                        stderr=subprocess.DEVNULL).wait(60), 2)
    equal(cli('get', '/app'), 'data')
    assert 'new' not in cli('ls', '/')


def test_a_server_address_as_data_needs_a_separator_in_a_script() -> None:
    cli('create', '/address', 'old')
    for line in 'set /address -s prod:2181', 'create /new -s prod:2181':
        status, _, err = cli.result('-q', *line.split())
        equal((status, b'--servers' in err), (2, True))
        cli(stdin=line.encode(), status=2)
    equal(cli('get', '/address'), 'old')
    assert 'new' not in cli('ls', '/')
    cli('set', '/address', '-s', '--', 'prod:2181')
    equal(cli('get', '/address'), 'prod:2181')
    for words in (('-s', '/address', 'prod:2181'), ('/address', '-s', '12:30'),
                  ('/address', '-s', 'text'), ('/address', 'prod:2181', '-s')):
        status, _, err = cli.result('set', *words, stdin=b'unrelated')
        equal((status, err), (0, b''))


def test_storing_a_server_address_needs_confirmation_on_a_terminal() -> None:
    for address, answer, status, data in (('prod:2181', 'no', 1, 'data'),
                                          ('prod', '', 1, 'data'),
                                          ('prod', 'yes', 0, 'prod')):
        terminal = Terminal(cli, '-q', 'set', '/app', '-s', address,
                            home=server.directory)
        terminal.see(r'--servers[\s\S]*Type yes')
        terminal.type(answer + '\n')
        equal((terminal.end(), cli('get', '/app')), (status, data))


def test_the_create_command_warns_if_it_ignores_data_on_stdin() -> None:
    status, _, err = cli.result('create', '/piped', stdin=b'ignored')
    equal((status, b'use - as DATA' in err), (0, True))
    equal(cli('get', '/piped'), '')
    # The command does not wait for a program that has not written yet.
    with cli.start('create', '/slow', stdin=subprocess.PIPE,
                   stdout=subprocess.DEVNULL, stderr=subprocess.PIPE) as slow:
        assert b'use - as DATA' in slow.stderr.read()
    for words, stdin in ((['/empty'], b''), (['/given', ''], b'unrelated'),
                         (['/stored', '-'], b'data')):
        equal(cli.result('create', *words, stdin=stdin)[::2], (0, b''))
    equal(cli.result(stdin=b'create /script\nls /\n')[::2], (0, b''))


def digest_id(algorithm: str) -> str:
    return 'app:' + base64.b64encode(
        hashlib.new(algorithm, b'app:secret').digest()).decode()


def stored_id(client: Cli, path: str) -> str:
    return str(client.json('getacl', path)[0]['acl'][0]['id'])


def test_hash_like_acl_secret_is_treated_as_a_password_on_corral() -> None:
    for algorithm in ('sha224', 'sha256', 'sha3_256', 'sha384', 'sha512'):
        login, path = digest_id(algorithm), '/' + algorithm
        cli('create', path, '', 'digest:%s:cdrwa' % login)
        equal(stored_id(root, path), hashed(login))


def test_hash_like_acl_secret_is_rejected_on_zookeeper_unless_declared_a_hash(
) -> None:
    apache_server.require()
    with apache_server.ApacheServer(properties=[
            'zookeeper.DigestAuthenticationProvider.digestAlg=SHA-256'
            ]) as apache:
        anonymous = Cli('127.0.0.1:%d' % apache.port)
        create = 'create', '/a', 'x', 'digest:%s:cdrwa' % digest_id('sha256')
        for algorithm in 'sha224', 'sha256', 'sha3_256', 'sha384', 'sha512':
            anonymous(*create[:3], 'digest:%s:cdrwa' % digest_id(algorithm),
                      status=2)
        anonymous('setacl', '-R', '/', create[3], status=2)
        anonymous('multi', stdin=' '.join(create).encode(), status=2)
        equal(stored_id(anonymous, '/'), 'anyone')
        anonymous(*create, env={'CORRAL_AMBIGUOUS_DIGEST': 'hash'})
        anonymous('get', '/a', status=6)
        equal(anonymous('--auth', 'digest:app:secret', 'get', '/a'), 'x')


def test_hash_like_acl_secret_is_hashed_if_declared_a_password() -> None:
    login = digest_id('sha256')
    create = 'create', '/ambiguous', '', 'digest:%s:cdrwa' % login
    cli(*create, env={'CORRAL_AMBIGUOUS_DIGEST': 'yes'}, status=2)
    cli(*create, env={'CORRAL_AMBIGUOUS_DIGEST': 'password'})
    equal(stored_id(root, '/ambiguous'), hashed(login))


def test_passwords_in_digest_acls_are_hashed() -> None:
    for index, password in enumerate(('secret', 'ab' * 32, 'A' * 22 + '==')):
        path, login = '/plain%d' % index, 'app:' + password
        cli('create', path, '', 'digest:%s:cdrwa' % login)
        equal(stored_id(root, path), hashed(login))
    # These passwords look like hashes, but --auth shows that they are not.
    for algorithm in ('sha1', 'sha256'):
        path, login = '/' + algorithm, digest_id(algorithm)
        cli('-a', 'digest:' + login, 'create', path, '',
            'digest:%s:cdrwa' % login)
        equal(stored_id(root, path), hashed(login))


def test_a_backup_keeps_the_file_of_another_cluster_id() -> None:
    with CorralServer() as old, CorralServer() as emptied:
        backup = Path(old.directory, 'corral.1')
        backup.write_text('not a backup')
        old.corral('create', '/app')
        for server in old, old:
            server.corral('backup', str(backup))
        equal(list(backup.parent.glob('corral.1?*')), [])
        saved = backup.read_bytes()
        for server in emptied, emptied:
            server.corral('backup', str(backup))
        kept, = backup.parent.glob('corral.1?*')
        equal(kept.read_bytes(), saved)
        emptied.corral('backup', 'export', str(backup), '/app', status=3)


if __name__ == '__main__':
    named_tests.main(globals())
