#!/usr/bin/env python3
"""A redaction reaches every server, however and whenever it catches up, and
the number of redactions is unlimited."""

from concurrent.futures import ThreadPoolExecutor
from typing import Any, List, Tuple

from harness import history_wire as h, named_tests, releases, zkwire
from harness.checks import equal, wait_for
from harness.corral_cli import Cli
from harness.corral_server import CorralServer
from harness.corral_web import Web
from harness.ensemble import Ensemble, Member, NamedPorts
from harness.fenced import SUPER, SUPER_CONFIG, basic

CONFIG = SUPER_CONFIG + 'forceSync=no\n'
PARENT = '/zookeeper/redactions'
KEPT = 1000
REPLICATED = 32
Address = Tuple[str, int]


def leak(address: Address, path: str) -> None:
    with h.Wire(address) as wire:
        wire.must('create', path=path, data=b'secret')
        wire.must('setData', path=path, data=b'public')


def redact(address: Address, path: str, **fields: Any) -> bool:
    """Asks one server only, and returns whether it replicated the request."""
    with h.Wire(address, SUPER) as wire:
        wire.must('sync', path='/')
        fields.setdefault(
            'zxid', wire.must('exists', path=path).body['stat']['mzxid'] - 1)
        page = wire.page(h.FORGET, path, **fields)
        equal(page['error'], 0)
        return bool(page['notes'] & REPLICATED)


def values(address: Address, path: str) -> List[Any]:
    """Returns the values in the history, oldest first. None is redacted."""
    with h.Wire(address, SUPER) as wire:
        wire.must('sync', path='/')
        page = wire.query(h.LOG, path, options=h.VALUES)
        equal(page['outcome'], h.ANSWERED)
        return [entry['data'] for entry in reversed(page['entries'])
                if entry['kind'] != h.GAP]


def redact_many(address: Address, count: int) -> None:
    with h.Wire(address, SUPER) as wire:
        for i in range(count):
            page = wire.page(h.FORGET, '/token/%s/%d' % (address[1], i))
            equal((page['error'], page['notes'] & REPLICATED), (0, REPLICATED))


def return_by_snapshot(ensemble: Ensemble, member: Member) -> None:
    with h.Wire(ensemble.leader().address) as wire:
        wire.must('create', path='/filler')
        for _ in range(80):
            wire.each([('setData', {'path': '/filler', 'data': b''})] * 500)
    member.start().wait_serving()
    assert 'event=copy_taken' in member.log_text()


def test_redaction_reaches_running_stopped_and_wiped_servers() -> None:
    with Ensemble(3, observers=1, config=CONFIG).running() as ensemble:
        leader, (stopped, asked) = ensemble.leader(), ensemble.followers()[:2]
        observer, = ensemble.observers
        leak(leader.address, '/key')
        equal(values(stopped.address, '/key'), [b'secret', b'public'])
        stopped.stop()
        observer.stop()
        observer.wipe()
        redact(asked.address, '/key')
        stopped.start().wait_serving()
        observer.start().wait_serving()
        for member in ensemble.servers:
            equal(values(member.address, '/key'), [None, b'public'])


def test_server_redacts_its_history_after_a_snapshot_sync() -> None:
    with Ensemble(3, config=CONFIG).running() as ensemble:
        leader, away = ensemble.leader(), ensemble.followers()[0]
        for path in '/key', '/other', '/last':
            leak(leader.address, path)
        equal(values(away.address, '/key'), [b'secret', b'public'])
        away.stop()
        redact(leader.address, '/key')
        return_by_snapshot(ensemble, away)
        equal(values(away.address, '/key'), [None, b'public'])
        equal(values(away.address, '/other'), [b'secret', b'public'])
        # Unlike a restore, the snapshot is reported as missing changes.
        log = away.corral('log', '/other')
        assert 'is missing changes' in log and 'history has a gap' in log, log
        assert 'gap ending' in ' '.join(away.corral('status').split())


def test_redactions_continue_after_old_records_are_pruned() -> None:
    with Ensemble(3,
                  config=CONFIG + 'preAllocSize=1024\n').running() as ensemble:
        leader, (away, other) = ensemble.leader(), ensemble.followers()
        for path in '/key', '/other':
            leak(leader.address, path)
        equal(values(away.address, '/key'), [b'secret', b'public'])
        away.stop()
        redact(leader.address, '/key')
        with ThreadPoolExecutor() as pool:
            list(pool.map(redact_many, [leader.address, other.address],
                          [KEPT // 2 + 20] * 2))
        with h.Wire(leader.address) as wire:
            stat = wire.must('exists', path=PARENT).body['stat']
            assert KEPT <= stat['numChildren'] <= KEPT + 1, stat
        equal(values(other.address, '/key'), [None, b'public'])
        equal(values(other.address, '/other'), [b'secret', b'public'])
        return_by_snapshot(ensemble, away)
        equal(values(away.address, '/key'), [])
        assert 'has missed redactions' in away.log_text()


def test_a_restore_keeps_the_redactions() -> None:
    with Ensemble(3, config=CONFIG).running() as ensemble:
        leader, away = ensemble.leader(), ensemble.followers()[0]
        root = Cli(leader.hosts, CORRAL_AUTH='digest:' + SUPER)
        for path in '/first', '/key', '/last':
            leak(leader.address, path)
        redact(leader.address, '/first')
        root('backup', ensemble.directory + '/backup')
        equal(values(away.address, '/key'), [b'secret', b'public'])
        away.stop()
        redact(leader.address, '/key')
        root('restore', '--yes', ensemble.directory + '/backup')
        away.start()
        ensemble.wait_serving()
        equal(values(away.address, '/key'), [None, b'public'])


def test_a_backup_with_redactions_restores_into_another_ensemble() -> None:
    with CorralServer(CONFIG) as source:
        backup = source.data_dir + '/backup'
        leak(source.address, '/key')
        redact(source.address, '/key')
        Cli(source.hosts, CORRAL_AUTH='digest:' + SUPER)('backup', backup)
        with CorralServer(CONFIG) as target:
            Cli(target.hosts, CORRAL_AUTH='digest:' + SUPER)(
                'restore', '--yes', backup)
            equal(Cli(target.hosts)('get', '/key'), 'public')
            target.kill()
            cli = Cli(target.start().hosts)
            equal(cli('get', '/key'), 'public')
            assert 'redactions' not in cli('ls', '/zookeeper')


def test_redaction_is_recorded_while_the_history_is_disabled() -> None:
    with CorralServer(CONFIG + 'historyBytes=0\n') as server:
        leak(server.address, '/key')
        redact(server.address, '/key')
        server.kill()
        server.config = CONFIG
        assert b'secret' not in values(server.start().address, '/key')
        equal(len(Cli(server.hosts)('ls', PARENT).split()), 1)


def test_a_redaction_by_time_is_replicated_as_a_zxid() -> None:
    with Ensemble(2, config=CONFIG).running() as ensemble:
        first, second = ensemble.servers
        leak(first.address, '/key')
        redact(first.address, '/key', zxid=0, options=h.BY_TIME, time=2**50)
        equal(values(second.address, '/key'), [None, None])


def test_clients_cannot_forge_or_delete_redactions_or_see_the_redacted_paths(
) -> None:
    with CorralServer(CONFIG) as server, \
            h.Wire(server.address) as wire:
        equal(wire.each([('create', {'path': PARENT})])[0].err, zkwire.NO_AUTH)
        leak(server.address, '/hidden-name')
        assert redact(server.address, '/hidden-name')
        child = PARENT + '/0000000000'
        wire.must('getData', path=child)
        wire.must('getACL', path=child)
        assert b'hidden-name' not in wire.received
        wire.query(h.STATE, child, options=h.VALUES | h.EXACT_ACLS)
        assert b'hidden-name' not in wire.received
        with h.Wire(server.address, SUPER) as root:
            acl = root.must('getACL', path=child).body['acl']
        replies = wire.each([
            ('create', {'path': PARENT + '/', 'acl': acl, 'flags': 2}),
            ('delete', {'path': child}), ('setData', {'path': child})])
        equal({reply.err for reply in replies}, {zkwire.NO_AUTH})


def test_a_client_cannot_block_redactions_by_filling_their_parent() -> None:
    for limit in 'childrenMax=5\n', 'childrenBytesMax=60\n':
        with CorralServer(CONFIG + limit) as server, \
                h.Wire(server.address) as wire:
            leak(server.address, '/key')
            replies = wire.each([('create', {'path': '/zookeeper/%d' % i})
                                 for i in range(10)])
            assert replies[-1].err != 0, replies
            for _ in range(8):
                assert redact(server.address, '/key')


def test_a_redaction_that_is_not_replicated_fails() -> None:
    with CorralServer(CONFIG + 'memoryMax=128M\n') as server, \
            h.Wire(server.address) as wire:
        leak(server.address, '/key')
        for size in 500000, 5000, 0:
            while wire.ask('create', path='/fill-', flags=2,
                           data=bytes(size)).err == 0:
                pass
        cli = Cli(server.hosts, CORRAL_AUTH='digest:' + SUPER)
        status, _, err = cli.result('log', '--redact', '/key')
        assert status == 1 and b'was not replicated' in err, (status, err)
        with Web('-s', server.hosts) as web:
            answer = web('POST', '/v1/forget/key', **basic(SUPER))
        equal((answer.status, answer.json['error']), (503, 'INCOMPLETE'))


def test_a_recursive_acl_change_skips_the_redactions() -> None:
    with CorralServer(CONFIG) as server:
        root = Cli(server.hosts, CORRAL_AUTH='digest:' + SUPER)
        leak(server.address, '/key')
        assert redact(server.address, '/key')
        before = root('getacl', PARENT + '/0000000000')
        root('setacl', '-R', '/', 'world:anyone:r')
        equal(root('getacl', '/key'), root('getacl', '/zookeeper/config'))
        equal(root('getacl', PARENT + '/0000000000'), before)


def test_redactions_work_during_a_rolling_upgrade_and_rollback() -> None:
    released = releases.program(releases.BASELINE)
    with NamedPorts(3, config=CONFIG) as ensemble:
        for member in ensemble.servers:
            member.binary = released
        ensemble.start().wait_serving()
        root = Cli(ensemble.hosts, CORRAL_AUTH='digest:' + SUPER)
        paths: list[str] = []
        for binary in None, released, None:
            for member in ensemble.followers() + [ensemble.leader()]:
                member.stop()
                member.binary = binary
                member.start()
                ensemble.wait_serving()
                paths.append('/key%d' % len(paths))
                leak(member.address, paths[-1])
                result, = root.json('log', '--redact', paths[-1])
                assert result['replicated']
                for each in ensemble.servers:
                    for path in paths:
                        equal(values(each.address, path), [None, b'public'])
        wait_for(lambda: len({member.info().get('Zxid')
                              for member in ensemble.servers}) == 1,
                 'all servers to have the same zxid')


if __name__ == '__main__':
    named_tests.main(globals())
