"""Checks of corral export and import that run against both Corral and Apache
ZooKeeper."""

import os
import re
import tempfile

from harness.checks import equal
from harness.corral_cli import Cli


def copies(cli: Cli) -> None:
    cli('create', '/src', 'top')
    cli('create', '/src/bin', '00ff0a22', '--hex')
    cli('create', '/src/none')
    cli('create', '/src/empty', '')
    cli('create', '/src/text', 'a "quoted" \\ line\nand ä \u202e')
    cli('create', '/src/none/below', 'x', 'world:anyone:cdra,ip:10.0.0.0/8:r')
    with tempfile.TemporaryDirectory() as directory:
        one, two = (os.path.join(directory, name) for name in ('one', 'two'))
        equal(cli('export', '/src', one), '')
        equal(os.listdir(directory), ['one'])
        cli('import', '--to', '/made/dst', one)
        cli('export', '/made/dst', two)
        with open(one) as a, open(two) as b:
            equal(b.read().replace('/made/dst', '/src'), a.read())
        equal(cli('get', '/made/dst/none/below'), 'x')
        equal(cli.json('get', '/made/dst/none')[0]['data'], None)
        equal(cli.json('get', '/made/dst/empty')[0]['data'], '')
        # A second import keeps existing znodes unless --overwrite is given.
        status, out, err = cli.result('import', '--to', '/made/dst', one)
        equal((status, out), (4, b''))
        assert b'--skip-existing' in err and b'--overwrite' in err, err
        cli('set', '/made/dst', 'mine')
        equal(cli.json('import', '--to', '/made/dst', '--skip-existing',
                       one)[0],
              {'created': 0, 'skipped': 6, 'overwritten': 0,
               'ephemerals_left_out': 0})
        equal(cli('get', '/made/dst'), 'mine')
        cli('deleteall', '/made/dst/none')
        equal(cli.json('import', '--to', '/made/dst', '--overwrite', one)[0],
              {'created': 2, 'skipped': 0, 'overwritten': 4,
               'ephemerals_left_out': 0})
        equal(cli('get', '/made/dst'), 'top')
        # Import from a pipe, and reject truncated or malformed input.
        whole = cli.result('export', '/src')[1]
        cli('import', '--to', '/piped', stdin=whole)
        equal(cli('count', '/piped'), '5\n')
        lines = whole.splitlines(keepends=True)
        with open(two, 'wb') as file:
            file.write(b''.join(lines[:-1]))
        equal(cli('import', '--to', '/cut', two, status=2), '')
        for text in (b'', b'x\n',
                     lines[0] + b'{"path":"/other","data":null}\n',
                     lines[0] + lines[1] + b'{"nodes":2}\n',
                     whole + lines[1], lines[0] + b'{"path":"/src"}\n'):
            with open(two, 'wb') as file:
                file.write(text)
            equal(cli('import', '--to', '/cut', two, status=2), '')
            equal(cli('import', '--to', '/cut', stdin=text, status=2), '')
        equal(cli.result('exists', '/cut')[0], 3)
        # Import only some lines of an export, as grep would select them.
        cli('import', stdin=b''.join(lines[2:4]).replace(b'/src', b'/a/some'))
        equal(cli('count', '/a/some'), '2\n')
        cli('import', '--to', '/headless', stdin=b''.join(lines[1:]))
        equal(cli('ls', '/headless'), cli('ls', '/src'))
        equal(cli('export', '/nope', two + 'x', status=3), '')
        assert not os.path.exists(two + 'x')
        # Export and import the whole tree.
        cli('export', '/', two)
        cli('import', '--skip-existing', two)


def sequences(cli: Cli, restores: bool) -> None:
    """A copy must assign the same sequence numbers as the original would."""
    cli('create', '/seq')
    for _ in range(3):
        cli('create', '-s', '/seq/n-')
    cli('delete', '/seq/n-0000000000')
    cli('delete', '/seq/n-0000000001')
    cli('create', '-p', '/seq/ids')
    cli('create', '-s', '/seq/ids/')
    cli('delete', '/seq/ids/0000000000')
    whole = cli.result('export', '/seq')[1]
    assert b'"sequence":4' in whole, whole
    cli('import', '--to', '/seq1', stdin=whole)
    equal(cli.result('export', '/seq1')[1].replace(b'/seq1', b'/seq'), whole)
    equal(cli('create', '-s', '/seq1/n-'), '/seq1/n-0000000004\n')
    equal(cli('create', '-s', '/seq1/ids/'), '/seq1/ids/0000000001\n')
    # Older exports have no counter, so it is derived from the children's
    # names.
    old = re.sub(rb',"sequence":\d+', b'', whole)
    cli('import', '--to', '/seq2', stdin=old)
    equal(cli('create', '-s', '/seq2/n-'), '/seq2/n-0000000003\n')
    # The first counter may need several requests. The second one is too large
    # to reach by creating znodes.
    far = whole.replace(b'"sequence":4', b'"sequence":1000')
    cli('import', '--to', '/seq3', stdin=far)
    equal(cli('create', '-s', '/seq3/n-'), '/seq3/n-0000001000\n')
    far = whole.replace(b'"sequence":4', b'"sequence":2000000000').replace(
        b'n-0000000002', b'n-1999999999')
    status, _, err = cli.result('import', '--to', '/far', stdin=far)
    if restores:
        equal(status, 0)
        equal(cli('create', '-s', '/far/n-'), '/far/n-2000000000\n')
    else:
        assert b'2000000000' in err and b'--renumber' in err, err
        equal(cli.result('exists', '/far')[0], 3)
    cli('import', '--renumber', '--to', '/seq4', stdin=far)
    equal(cli('ls', '/seq4'), 'ids\nn-0000000000\n')
    equal(cli('create', '-s', '/seq4/n-'), '/seq4/n-0000000002\n')
    # Without a counter, a high number is more likely to be an ID.
    old = re.sub(rb',"sequence":\d+', b'', far)
    cli('import', '--to', '/id', stdin=old)
    equal(cli('create', '-s', '/id/n-'), '/id/n-0000000002\n')
    cli('import', '--renumber', '--to', '/seq5', stdin=whole)
    equal(cli('ls', '/seq5'), cli('ls', '/seq'))
    # Import a single znode, first under its own name and then under another.
    one = cli.result('export', '/seq/n-0000000002')[1]
    cli('import', stdin=one.replace(b'/seq', b'/seq6'))
    equal(cli('create', '-s', '/seq6/n-'), '/seq6/n-0000000003\n')
    cli('import', '--to', '/s', stdin=one)
    equal(cli('exists', '/s'), 'yes\n')


def closed_parents(cli: Cli) -> None:
    """An ACL that denies CREATE is set only after the children exist."""
    cli('create', '-p', '/shut/in/deep', 'x')
    for path in ('/shut/in', '/shut'):
        cli('setacl', path, 'world:anyone:r')
    whole = cli.result('export', '/shut')[1]
    for to, env in (('/shut1', {}), ('/shut2', {'CORRAL_AUTH': 'digest:a:b'})):
        cli('import', '--to', to, stdin=whole, env=env)
        equal(cli.result('export', to)[1].replace(to.encode(), b'/shut'),
              whole)
    # The counter of an unreadable znode is restored too.
    cli('import', stdin=b'{"path":"/dark","data":"","sequence":9,"acl":[{"id":'
        b'"anyone","scheme":"world","perms":"cd"}]}\n{"path":"/dark/x","data":'
        b'""}\n')
    equal(cli('ls', '/dark', status=6), '')
    equal(cli('create', '-s', '/dark/n-'), '/dark/n-0000000009\n')
