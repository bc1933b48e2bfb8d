#!/usr/bin/env python3
"""Tests the audit log: the record for each kind of change, which matches
Apache's except for the documented differences, log rotation, and a reader that
stops reading."""

import os
import re
import signal
import threading

from harness import named_tests, zkwire
from harness.checks import wait_for
from harness.corral_server import CorralServer
from harness.processes import capture
from harness.programs import CORRALD

LONG = 'x' * 1000

# The records that changes() produces. Each line has the session, the user
# without the address, and the remaining fields.
EXPECTED = r'''
1 - create znode=/a znode_type=persistent success
1 alice create znode=/a znode_type=persistent failure
1 alice create znode=/b0000000001 znode_type=persistent_sequential success
1 alice create znode=/e znode_type=ephemeral success
1 alice create znode=/f0000000003 znode_type=ephemeral_sequential success
1 alice create znode=/c znode_type=container success
1 alice create znode=/t znode_type=persistent_with_ttl success
1 alice create znode=/no/where znode_type=persistent failure
1 alice create znode=bad znode_type=persistent failure
1 alice setData znode=/a success
1 alice setData znode=/a failure
1 alice setAcl znode=/c acl=digest:bob:x:cdrwa,world:anyone:rw success
1 alice setAcl znode=/a acl=world:anyone:r failure
1 alice create znode=/m znode_type=ephemeral success
1 alice create znode=/s-0000000007 znode_type=persistent_sequential success
1 alice setData znode=/m success
1 alice delete znode=/m success
1 alice multiOperation failure
1 alice delete znode=/nothing failure
1 alice delete znode=/t success
1 alice reconfig failure
1 alice create znode=/t\tn\n\"\\\xc3\xa9 znode_type=persistent failure
2 - setData znode=/c success
1 * ephemeralZNodeDeletionOnSessionCloseOrExpire znode=/e success
1 * ephemeralZNodeDeletionOnSessionCloseOrExpire znode=/f0000000003 success
'''.strip().split('\n')


def changes(address: tuple[str, int]) -> list[int]:
    """Makes every kind of change, and returns the session IDs."""
    conns = [zkwire.Conn(address), zkwire.Conn(address)]
    for conn in conns:
        assert conn.handshake()
    calls: list[tuple[str, dict[str, object]]] = [
        ('create', {'path': '/a', 'flags': 0}),
        ('create2', {'path': '/b', 'flags': 2}),
        ('create', {'path': '/e', 'flags': 1}),
        ('create', {'path': '/f', 'flags': 3}),
        ('createContainer', {'path': '/c', 'flags': 4}),
        ('createTTL', {'path': '/t', 'flags': 5, 'ttl': 100000}),
        ('create', {'path': '/no/where'}),
        ('create', {'path': 'bad'}),
        ('setData', {'path': '/a', 'data': b'secret'}),
        ('setData', {'path': '/a', 'version': 7}),
        ('setACL', {'path': '/c', 'acl': [(31, 'digest', 'bob:hash'),
                                          (3, 'world', 'anyone')]}),
        ('setACL', {'path': '/a', 'acl': [(1, 'world', 'anyone')],
                    'version': 9}),
        ('multi', {'ops': [('create', {'path': '/m', 'flags': 1}),
                           ('create2', {'path': '/s-', 'flags': 2}),
                           ('setData', {'path': '/m'}),
                           ('check', {'path': '/m'}),
                           ('delete', {'path': '/m'})]}),
        ('multi', {'ops': [('create', {'path': '/z'}),
                           ('delete', {'path': '/nothing'})]}),
        ('getData', {'path': '/a'}),
        ('delete', {'path': '/nothing'}),
        ('delete', {'path': '/t'}),
        ('reconfig', {'members': 'x'}),
        ('create', {'path': '/t\tn\n"\\\u00e9'}),
    ]
    conns[0].ask('create', path='/a')
    conns[0].call(-4, 'auth', scheme='digest', auth=b'alice:password')
    for xid, (op, fields) in enumerate(calls, 2):
        conns[0].call(xid, op, **fields)
    conns[1].ask('setData', path='/c')
    conns[0].ask('closeSession')
    conns[1].ask('getData', path='/a')
    return [conn.session for conn in conns]


def fields_of(line: str) -> dict[str, str]:
    return dict(field.split('=', 1) for field in line.split('\t'))


def shown(line: str, sessions: list[int]) -> str:
    fields = fields_of(line)
    assert re.match(r'20..-..-..T..:..:..\.\d\d\dZ$', fields.pop('ts'))
    user = fields.pop('user')
    who = str(sessions.index(int(fields.pop('session'), 16)) + 1)
    if 'ip' in fields:
        assert fields.pop('ip') == '127.0.0.1'
        assert user.split(',')[0] == '127.0.0.1'
        user = user.partition(',')[2] or '-'
    else:
        user = '*'
    operation, result = fields.pop('operation'), fields.pop('result')
    return ' '.join([who, user, operation] +
                    ['%s=%s' % field for field in fields.items()] + [result])


def read(path: str) -> list[str]:
    with open(path, encoding='ascii') as file:
        return file.read().splitlines()


def test_audit_log_records_each_change_and_its_user() -> None:
    server = CorralServer('extendedTypesEnabled=true\naudit.enable=true\n'
                          'audit.file=./audit.log\n', start=False)
    path = os.path.join(server.directory, 'audit.log')
    server.config = server.config.replace('./audit.log', path)
    server.start()
    try:
        sessions = changes(server.address)
        wait_for(lambda: len(read(path)) > len(EXPECTED), 'all lines')
        os.rename(path, path + '.1')
        server.process.send_signal(signal.SIGHUP)
        server.wait_log('what=audit')
        assert server.stop() == 0
        lines = read(path + '.1')
        assert fields_of(lines[0])['operation'] == 'serverStart'
        found = [shown(line, sessions) for line in lines[1:]]
        assert found == EXPECTED, '\n'.join(found)
        last = fields_of(read(path)[-1])
        assert (last['operation'], last['result']) == ('serverStop', 'invoked')
    finally:
        server.close()


def test_blocked_audit_log_drops_records_and_counts_them() -> None:
    server = CorralServer('4lw.commands.whitelist=*\naudit.enable=true\n',
                          start=False)
    path = os.path.join(server.directory, 'pipe')
    os.mkfifo(path)
    reader = os.open(path, os.O_RDONLY | os.O_NONBLOCK)
    server.config += 'audit.file=%s\n' % path
    server.start()
    try:
        conn = zkwire.open_session(server.address)
        for xid in range(1, 20001):
            conn.send_request(xid, 'delete', path='/' + LONG)
            if xid % 100 == 0:
                for _ in range(100):
                    assert conn.read_reply().err == zkwire.NO_NODE
        lost = re.search(r'zk_audit_lines_lost\t(\d+)', server.word('mntr'))
        assert lost is not None and int(lost[1]) > 0
        os.set_blocking(reader, True)
        text: list[bytes] = []

        def take() -> None:
            while data := os.read(reader, 1 << 16):
                text.append(data)

        thread = threading.Thread(target=take, daemon=True)
        thread.start()
        # While the queue is full, the serverStop record would be lost too.
        wait_for(lambda: b'linesLost' in b''.join(text), 'the queue to drain')
        assert server.stop() == 0
        thread.join(30)
        assert not thread.is_alive(), 'the log has no end'
        lines = b''.join(text).decode().splitlines()
        missing = sum(int(fields['lines']) for fields in map(fields_of, lines)
                      if fields['operation'] == 'linesLost')
        deletes = sum('operation=delete' in line for line in lines)
        assert missing > 0 and missing + deletes == 20000, (missing, deletes)
    finally:
        os.close(reader)
        server.close()


def test_startup_fails_if_the_audit_file_cannot_be_opened() -> None:
    server = CorralServer('audit.enable=true\naudit.file=/nowhere/audit\n',
                          start=False)
    config = os.path.join(server.directory, 'zoo.cfg')
    with open(config, 'w', encoding='ascii') as file:
        file.write('dataDir=%s\nclientPort=0\n%s' %
                   (server.data_dir, server.config))
    ended = capture([CORRALD, config], status=1)
    assert 'audit_not_opened file=/nowhere/audit' in ended.stderr
    server.close()


if __name__ == '__main__':
    named_tests.main(globals())
