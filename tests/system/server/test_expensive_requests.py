#!/usr/bin/env python3
"""No client can crash or stall a server: three servers with limited memory
receive the most expensive form of every operation, while another client keeps
writing."""

import os
from typing import List, Tuple

from harness import (expensive_requests as table, history_wire as history,
                     named_tests)
from harness.background import Background
from harness.checks import wait_for
from harness.ensemble import Ensemble, Member
from harness.programs import CORRALD, uses_asan
from harness.zkwire import MARSHALLING_ERROR

# The replies to these operations can exceed replySizeMax, or their
# transactions can exceed the frame limit.
MAY_BE_TOO_LARGE = {'getChildren', 'getChildren2', 'getEphemerals', 'multi',
                    'restoreZnode', 'childrenSample'}


def start_writer(address: table.Address) -> Background:
    """Starts another client, which writes until it is stopped or fails."""
    client = table.Client(address, logins=0)
    return Background(
        lambda: client.must([table.request('setData', path='/')]), 0.005)


def epochs(ensemble: Ensemble) -> List[int]:
    return [int(member.info(30)['Zxid'], 16) >> 32
            for member in ensemble.servers]


def run_row(name: str, member: Member, writers: List[Background]) -> None:
    requests = table.CASES[name]()
    client = table.connect(name, member.address)
    before = [writer.count for writer in writers]

    def writers_went_on() -> bool:
        for writer in writers:
            assert writer.error is None, (name, writer.error)
        return all(writer.count > count + 1
                   for writer, count in zip(writers, before))

    codes = table.send(client, requests)
    table.check_errors(name, codes)
    assert name in MAY_BE_TOO_LARGE or MARSHALLING_ERROR not in codes, (
        name, codes)
    if name in ('closeSession', 'sasl'):  # they cannot be repeated
        wait_for(writers_went_on, 'writes after ' + name, 60)
    else:
        wait_for(lambda: writers_went_on() or not table.send(client, requests),
                 'writes during ' + name, 60)
    table.disconnect(name, client)


def test_every_operation_has_a_worst_case_request() -> None:
    assert set(table.ROWS) == set(table.NUMBERS)


def test_servers_survive_every_operation() -> None:
    with table.start() as ensemble:
        leader, follower = ensemble.leader(), ensemble.followers()[0]
        table.build(leader.address)
        first_epochs = epochs(ensemble)
        writers = [start_writer(leader.address),
                   start_writer(follower.address)]
        for name in os.environ.get('ROWS', '').split() or table.CASES:
            for member in (leader, follower):
                run_row(name, member, writers)
            assert all(member.alive() for member in ensemble.servers), name
            assert epochs(ensemble) == first_epochs, name
        for writer in writers:
            writer.stop()
        # Whatever is in the log must also be safe to apply at the next start.
        follower.kill()
        follower.start().wait_serving()


def test_wchc_fails_if_its_output_exceeds_the_memory_limit() -> None:
    # Under AddressSanitizer, the server has no memory limit from which it
    # could derive this default.
    config = 'clientMemoryMax=%d\n' % (table.MEMORY_LIMIT // 4) \
        if uses_asan(CORRALD) else ''
    with table.start(servers=1, config=config) as ensemble:
        server = ensemble.leader()
        paths = [table.LONG + str(n) for n in range(20)]
        watchers = [table.Client(server.address, logins=0) for _ in range(60)]
        for watcher in watchers:
            table.send(watcher, [table.request('exists', path=path, watch=True)
                                 for path in paths])
        assert server.word('wchc', 60).startswith('cannot list the watches')
        # This command prints each path only once.
        assert server.word('wchp', 60).count('\t0x') == 60 * 20
        watchers[0].must([table.request('setData', path='/')])


def test_a_follower_that_applies_slowly_stays_within_its_memory() -> None:
    limit = 256 << 20
    with table.start(limit=limit) as ensemble:
        leader, follower = ensemble.leader(), ensemble.followers()[0]
        owner = table.Client(leader.address, logins=1)
        owner.must([table.request('create', path='/own', acl=table.OWN_ACL)])
        # The follower checks every change for every watcher, but the watchers
        # have no permission to receive the events.
        watchers = [table.Client(follower.address, logins=0)
                    for _ in range(900)]
        for watcher in watchers:
            watcher.must([table.request('addWatch', path='/own', mode=0)])
        owner.must([table.multi('setData', ['/own'] * table.PARTS)] * 40)
        value = table.request('setData', path='/', data=b'v' * table.FRAME)
        owner.must([value] * (limit // table.FRAME))
        for watcher in watchers:
            watcher.close()
        last = int(leader.info(30)['Zxid'], 16)
        wait_for(lambda: not follower.alive() or
                 int(follower.info(30).get('Zxid', '0'), 16) >= last,
                 'the follower to catch up', 120)
        assert follower.alive()


def test_a_history_query_does_not_keep_the_acls_of_all_ancestors() -> None:
    """The znodes no longer exist, but the query checks two large ACLs for each
    of them. Together, the ACLs exceed the server's memory."""
    paths = [table.DEEP[:2 * n] for n in range(1, 121)]

    def acl(variant: int) -> List[Tuple[int, str, str]]:
        return [(31, 'world', 'anyone')] + [
            (31, 'digest', '%d-%s:hash' % (variant, table.user(n)))
            for n in range(999)]

    with table.start(servers=1) as ensemble:
        server = ensemble.leader()
        with history.Wire(server.address) as wire:
            for n, path in enumerate(paths):
                zxid = wire.must('create', path=path, acl=acl(n)).zxid
            for n, path in enumerate(reversed(paths)):
                wire.must('setACL', path=path, acl=acl(-1 - n))
                wire.must('delete', path=path)
            wire.query(history.LOG, '/none')  # builds the indexes
        assert server.stop() == 0
        if server.prefix:
            server.prefix = ['prlimit', '--data=%d' % (256 << 20)]
        server.start().wait_serving()
        with history.Wire(server.address) as wire:
            log = wire.query(history.LOG, '/', depth=history.ALL, zxid=zxid,
                             sinceZxid=zxid - 1)
        assert [entry['path'] for entry in log['entries']] == [
            paths[-1].encode()]


def test_a_history_page_ends_early_if_its_acl_checks_are_expensive() -> None:
    """Each check compares the ACL's entries with all of the client's ids."""
    paths = [table.DEEP[:2 * n] for n in range(1, 201)]
    with table.start(servers=1) as ensemble, \
            history.Wire(ensemble.leader().address) as wire:
        for n in range(60):
            wire.must('auth', scheme='digest', auth=table.user(n) + ':secret')
        for path in paths:
            zxid = wire.must('create', path=path, acl=table.OWN_ACL).zxid
        query = {'depth': history.ALL, 'zxid': zxid - 1}
        page = wire.page(history.CHANGES, '/', **query)
        assert page['entries'] == [] and page['next'] is not None
        assert [entry['path'] for entry in wire.query(
            history.CHANGES, '/', **query)['entries']] == [paths[-1].encode()]


if __name__ == '__main__':
    named_tests.main(globals())
