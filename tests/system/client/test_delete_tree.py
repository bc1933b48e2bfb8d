#!/usr/bin/env python3
"""Tests corral_delete_tree() on both Corral and Apache ZooKeeper."""

import contextlib
import ctypes
import itertools
import queue
from typing import Any, Callable, List, Optional, Tuple

from kazoo.security import make_acl

from harness import libcorral, named_tests, zkwire
from harness.checks import equal
from harness.claim_servers import Server, each_server_if_long, servers
from harness.corral_cli import Cli
from harness.corral_web import Web
from harness.libcorral import (BAD_ARGUMENTS, CLOSING, CONNECTION_LOSS,
                               NO_AUTH, NO_NODE, NOT_EMPTY, OK, Client, Handle,
                               Result, call, check)
from harness.proxy import Proxy, Withholder

DoneFn = ctypes.CFUNCTYPE(None, Handle, ctypes.POINTER(Result))
Outcome = Tuple[int, int, Optional[str]]


def outcome_of(result: Result) -> Outcome:
    return result.code, result.number, result.path and result.path.decode()


def delete_tree(client: Client, path: str) -> Outcome:
    """Returns the code, the number of deleted znodes and the failed path."""
    result = ctypes.POINTER(Result)()
    code = call('delete_tree_wait', client.handle, path, ctypes.byref(result))
    outcome = outcome_of(result.contents) if result else (code, 0, None)
    equal(outcome[0], code)
    call('result_free', result)
    return outcome


def create_tree(s: Server, names: List[str]) -> str:
    """Creates a new znode with the given descendants, and returns its path."""
    top = s.path()
    paths = [top] + [top + '/' + name for name in names]
    with Client(s.hosts) as client:
        for path in paths:
            check('create', client.handle, path, '', 0, None, None, None)
        check('exists_wait', client.handle, paths[-1], None, None)
    return top


def branches(count: int) -> List[str]:
    return [name % i for i in range(count) for name in ('%d', '%d/a', '%d/b')]


class NonAtomic(Proxy):
    """Hides that the server is Corral, which forces individual deletes."""

    def _pass(self, data: bytes, sink: Any, way: str) -> bool:
        for path in 'corral:history', '/zookeeper':
            data = data.replace(
                zkwire.request(-18, 'exists', path=path, watch=False),
                zkwire.request(-18, 'exists', path='/missing', watch=False))
        return super()._pass(data, sink, way)


class BeforeAtomicDelete(Proxy):
    """Calls interfere() before it forwards the first atomic delete of path."""

    def __init__(self, s: Server, path: str,
                 interfere: Callable[[], object]) -> None:
        self.record = zkwire.request(0, 'removeRecursive', path=path,
                                     limit=10000)[12:]
        self.pending = [interfere]
        super().__init__(s.address)

    def _pass(self, data: bytes, sink: Any, way: str) -> bool:
        if way == 'up' and self.record in data and self.pending:
            self.pending.pop()()
        return super()._pass(data, sink, way)


class Interfering(NonAtomic):
    """Calls interfere() before it forwards a request to delete path."""

    def __init__(self, s: Server, path: str,
                 interfere: Callable[[], object]) -> None:
        self.request = zkwire.request(0, 'delete', path=path, version=-1)[8:]
        self.interfere = interfere
        super().__init__(s.address)

    def _pass(self, data: bytes, sink: Any, way: str) -> bool:
        if way == 'up' and self.request in data:
            self.interfere()
        return super()._pass(data, sink, way)


@each_server_if_long
def test_wide_and_deep_trees_are_deleted(s: Server) -> None:
    wide = ['%d' % i for i in range(4500)]  # more than two request windows
    deep = ['/'.join('d' * depth) for depth in range(1, 500)]
    with contextlib.closing(NonAtomic(s.address)) as proxy, \
            Client(s.hosts) as direct, Client(proxy.hosts) as non_atomic:
        for client, names in itertools.product((direct, non_atomic),
                                               (['leaf'], wide, deep)):
            top = create_tree(s, names)
            s.zk.ensure_path(top + '-sibling')
            equal(delete_tree(client, top), (OK, len(names) + 1, None))
            assert not s.zk.exists(top) and s.zk.exists(top + '-sibling')
        equal(delete_tree(client, top), (NO_NODE, 0, top))


@each_server_if_long
def test_root_and_system_znodes_cannot_be_deleted(s: Server) -> None:
    top = create_tree(s, ['zookeeper', 'zookeeper/a', 'kept'])
    with Client(s.hosts) as client, Client(s.hosts + top) as chrooted:
        for path in ('/', '/zookeeper', 'relative'):
            equal(delete_tree(client, path)[0], BAD_ARGUMENTS, path)
        equal(delete_tree(chrooted, '/')[0], BAD_ARGUMENTS)
        equal(delete_tree(chrooted, '/zookeeper'), (OK, 2, None))
    equal(s.children(top), ['kept'])


@each_server_if_long
def test_deletion_reports_the_znode_that_denies_access(s: Server) -> None:
    top = create_tree(s, branches(3))
    with contextlib.closing(NonAtomic(s.address)) as proxy, \
            Client(proxy.hosts) as client:
        s.zk.set_acls(top + '/1', [make_acl('world', 'anyone', admin=True)])
        equal(delete_tree(client, top), (NO_AUTH, 0, top + '/1'))
        equal(len(s.children(top + '/2')), 2)
        s.zk.set_acls(top + '/1', [make_acl('world', 'anyone', read=True)])
        equal(delete_tree(client, top), (NO_AUTH, 6, top + '/1/b'))
    equal(s.children(top), ['1'])


@each_server_if_long
def test_deletion_works_with_a_low_request_limit(s: Server) -> None:
    with contextlib.closing(NonAtomic(s.address)) as proxy:
        for hosts, limit in itertools.product((s.hosts, proxy.hosts), (1, 7)):
            with Client(hosts, outstanding_max=limit) as client:
                equal(delete_tree(client, create_tree(s, branches(15))),
                      (OK, 46, None), limit)


@each_server_if_long
def test_deletion_fails_if_a_listing_exceeds_the_limit(s: Server) -> None:
    top = create_tree(s, ['%d%s' % (i, 'x' * 20000) for i in range(120)])
    with Client(s.hosts, reply_size_max=2 << 20) as client:
        equal(delete_tree(client, top), (CONNECTION_LOSS, 0, top))
        assert "exceeds the client's limit" in libcorral.reason()
    with Client(s.hosts) as client:
        equal(delete_tree(client, top), (OK, 121, None))


@each_server_if_long
def test_deletion_handles_concurrent_changes(s: Server) -> None:
    top = create_tree(s, branches(3))
    changes = [lambda: (s.zk.create(top + '/1/a/new/x', makepath=True),
                        s.zk.delete(top + '/0/a')),
               lambda: s.zk.create(top + '/late')]
    proxy = Interfering(s, top, lambda: changes and changes.pop(0)())
    with contextlib.closing(proxy), Client(proxy.hosts) as client:
        equal(delete_tree(client, top), (OK, 12, None))
    assert not changes and not s.zk.exists(top)


def replace_tree(s: Server, top: str, names: List[str]) -> None:
    s.zk.delete(top, recursive=True)
    for path in [top] + [top + '/' + name for name in names]:
        s.zk.create(path)


@each_server_if_long
def test_a_tree_that_was_created_again_is_kept(s: Server) -> None:
    """Another client replaces the tree before the root is deleted."""
    top = create_tree(s, [])
    changes = [lambda: replace_tree(s, top, ['new'])]
    proxy = Interfering(s, top, lambda: changes and changes.pop()())
    with contextlib.closing(proxy), Client(proxy.hosts) as client:
        equal(delete_tree(client, top), (OK, 0, None))
    equal(s.children(top), ['new'])


@each_server_if_long
def test_lost_deletes_are_not_resent_if_the_tree_was_recreated(
        s: Server) -> None:
    """The tree is replaced while the deletes are lost with a connection."""
    top = create_tree(s, branches(2))

    def replace_and_disconnect() -> None:
        if proxy.cuts == 0:
            replace_tree(s, top, branches(2))
            proxy.cut_after(0, 'up')

    proxy = Interfering(s, top + '/1/b', replace_and_disconnect)
    with contextlib.closing(proxy), Client(proxy.hosts) as client:
        equal(delete_tree(client, top)[0], OK)
    assert proxy.cuts > 0
    equal([len(s.children(top + name)) for name in ('', '/0', '/1')], [2] * 3)


@each_server_if_long
def test_a_tree_that_was_recreated_during_the_listing_is_kept(
        s: Server) -> None:
    top = create_tree(s, branches(2))

    class BeforeListing(NonAtomic):
        def _pass(self, data: bytes, sink: Any, way: str) -> bool:
            if way == 'up' and (top + '/1').encode() in data and not self.cuts:
                replace_tree(s, top, branches(2))
                self.cut_after(0, 'up')
            return super()._pass(data, sink, way)

    with contextlib.closing(BeforeListing(s.address)) as proxy, \
            Client(proxy.hosts) as client:
        equal(delete_tree(client, top), (OK, 0, None))
    equal([len(s.children(top + name)) for name in ('', '/0', '/1')], [2] * 3)


@each_server_if_long
def test_deletion_gives_up_on_a_continuous_writer(s: Server) -> None:
    top = create_tree(s, [])
    proxy = Interfering(s, top, lambda: s.zk.create(top + '/n', sequence=True))
    with contextlib.closing(proxy), Client(proxy.hosts) as client:
        equal(delete_tree(client, top), (NOT_EMPTY, 99, top))


@each_server_if_long
def test_deletion_survives_connection_losses(s: Server) -> None:
    """Cuts the connection at points throughout the listing and deletion."""
    with contextlib.closing(NonAtomic(s.address)) as proxy:
        for way in ('up', 'down'):
            for count in range(1, 100000, 173):
                top, cuts = create_tree(s, branches(4)), proxy.cuts
                with Client(proxy.hosts) as client:
                    proxy.cut_after(count, way)
                    equal(delete_tree(client, top)[0], OK, (way, count))
                    proxy.cut_after(None, way)
                assert not s.zk.exists(top)
                if proxy.cuts == cuts:
                    break
        assert proxy.cuts > 10, proxy.cuts
        top = create_tree(s, branches(30))
        proxy.cut_after(3500, 'up')
        Cli(proxy.hosts)('deleteall', top)
        assert proxy.left['up'] is None and not s.zk.exists(top)


@each_server_if_long
def test_deletion_fails_on_an_outage_or_a_closed_client(s: Server) -> None:
    top = create_tree(s, branches(2))
    outcomes: 'queue.Queue[Outcome]' = queue.Queue()
    done = DoneFn(lambda _, result: outcomes.put(outcome_of(result.contents)))
    proxy = Interfering(s, top, lambda: proxy.refuse())
    with contextlib.closing(proxy), Client(proxy.hosts) as patient, \
            Client(proxy.hosts, timeout_ms=4000) as client:
        equal(delete_tree(client, top)[0], CONNECTION_LOSS)
        check('delete_tree', patient.handle, top, done, None)
    equal(outcomes.get_nowait(), (CLOSING, 0, top))
    assert outcomes.empty() and s.zk.exists(top)


def test_atomic_delete_includes_new_znodes() -> None:
    s = servers('corral')
    top = create_tree(s, branches(2))
    proxy = BeforeAtomicDelete(s, top, lambda: s.zk.create(top + '/0/new'))
    with contextlib.closing(proxy), Client(proxy.hosts) as client:
        equal(delete_tree(client, top)[0], OK)
    assert not proxy.pending and not s.zk.exists(top)


def test_atomic_delete_keeps_a_recreated_tree() -> None:
    s = servers('corral')
    top = create_tree(s, branches(2))
    proxy = BeforeAtomicDelete(s, top, lambda: replace_tree(s, top, ['new']))
    with contextlib.closing(proxy), Client(proxy.hosts) as client:
        equal(delete_tree(client, top), (OK, 0, None))
    equal(s.children(top), ['new'])


class TooLarge(Proxy):
    """Makes the server reject the atomic delete of path as too large, and then
    calls interfere() before it forwards the first individual delete."""

    def __init__(self, s: Server, path: str,
                 interfere: Callable[[], object]) -> None:
        self.atomic = [zkwire.request(0, 'removeRecursive', path=path,
                                      limit=limit)[12:]
                       for limit in (10000, 1)]
        self.delete = zkwire.request(0, 'delete', path=path + '/1/b',
                                     version=-1)[12:]
        self.pending = [interfere]
        super().__init__(s.address)

    def _pass(self, data: bytes, sink: Any, way: str) -> bool:
        if way == 'up' and self.delete in data and self.pending:
            self.pending.pop()()
        return super()._pass(data.replace(*self.atomic), sink, way)


def test_individual_deletes_keep_a_recreated_tree() -> None:
    s = servers('corral')

    def with_library(hosts: str, top: str) -> None:
        with Client(hosts) as client:
            equal(delete_tree(client, top), (OK, 0, None))

    def with_command(hosts: str, top: str) -> None:
        Cli(hosts)('deleteall', top)

    def with_http(hosts: str, top: str) -> None:
        equal(delete_over_http(hosts, top).get('code'), NOT_EMPTY)

    for delete in with_library, with_command, with_http:
        top = create_tree(s, branches(2))
        proxy = TooLarge(s, top, lambda: replace_tree(s, top, branches(2)))
        with contextlib.closing(proxy):
            delete(proxy.hosts, top)
        assert not proxy.pending
        equal([len(s.children(top + name)) for name in ('', '/0', '/1')],
              [2] * 3, delete.__name__)


def test_individual_deletes_include_a_recreated_descendant() -> None:
    s = servers('corral')
    top = create_tree(s, branches(2))
    proxy = TooLarge(s, top, lambda: replace_tree(s, top + '/1', ['b', 'c']))
    with contextlib.closing(proxy), Client(proxy.hosts) as client:
        equal(delete_tree(client, top), (OK, 7, None))
    assert not proxy.pending and not s.zk.exists(top)


def wide(count: int) -> List[str]:
    """Returns names that are deleted in batches, beginning with 1/b."""
    return ['1', '1/b'] + ['1/%d' % i for i in range(count - 1)]


def test_a_large_tree_is_deleted_in_small_pipelined_batches() -> None:
    """A large batch would stall a server that has many watchers."""
    s = servers('corral')
    top = create_tree(s, ['%05d' % i for i in range(12000)])
    first, last = (zkwire.request(0, 'delete', path=path, version=-1)[12:]
                   for path in (top + '/11999', top + '/11890'))
    before = s.zk.exists(top).pzxid
    with contextlib.closing(Withholder(s.address, first, last)) as proxy, \
            Client(proxy.hosts) as client:
        equal(delete_tree(client, top), (OK, 12001, None))
    s.zk.sync('/')
    assert 48 <= s.zk.last_zxid - before < 600


def test_a_batch_of_long_paths_is_small_enough_for_a_slow_link() -> None:
    s = servers('corral')
    top = create_tree(s, ['%01000d' % i for i in range(1000)])
    before = s.zk.exists(top).pzxid
    with contextlib.closing(TooLarge(s, top, lambda: None)) as proxy, \
            Client(proxy.hosts) as client:
        equal(delete_tree(client, top), (OK, 1001, None))
    s.zk.sync('/')
    assert 20 <= s.zk.last_zxid - before < 200


def test_batches_handle_concurrent_changes_and_errors() -> None:
    s = servers('corral')
    read_only = [make_acl('world', 'anyone', read=True)]
    top: str
    proxy: TooLarge

    def replace() -> None:
        """Is quick, because the client's request is delayed meanwhile."""
        Cli(s.hosts)('deleteall', top)
        request = s.zk.transaction()
        for path in [top] + [top + '/' + name for name in wide(2000)]:
            request.create(path)
        request.commit()

    for change, code, deleted, failed, remains in (
            (lambda: s.zk.delete(top + '/1/7'), OK, [2001], None, False),
            (lambda: s.zk.create(top + '/1/7/new'), OK, [2003], None, False),
            (lambda: proxy.cut_after(0, 'up'), OK, [2002], None, False),
            # The batches whose replies are lost are not counted.
            (lambda: proxy.cut_after(0, 'down'),
             OK, range(2002 - 128, 2002), None, False),
            (replace, OK, [0], None, True),
            (lambda: s.zk.set_acls(top + '/1', read_only),
             NO_AUTH, [0], '/1/b', True)):
        top = create_tree(s, wide(2000))
        proxy = TooLarge(s, top, change)
        with contextlib.closing(proxy), \
                Client(proxy.hosts, no_replay=1) as client:
            result, count, path = delete_tree(client, top)
        equal((result, path), (code, failed and top + failed))
        assert count in deleted, count
        assert not proxy.pending
        assert (len(s.children(top + '/1')) == 2000 if remains
                else not s.zk.exists(top))


def test_atomic_http_delete_keeps_a_recreated_tree() -> None:
    s = servers('corral')
    top = create_tree(s, branches(2))
    proxy = BeforeAtomicDelete(s, top, lambda: replace_tree(s, top, ['new']))
    with contextlib.closing(proxy), Web('--servers', proxy.hosts) as web:
        equal(web('DELETE', '/v1/tree' + top).lines()[-1]['code'], NOT_EMPTY)
    equal(s.children(top), ['new'])


def test_atomic_delete_survives_a_lost_request_or_reply() -> None:
    s = servers('corral')
    for way in ('up', 'down'):
        top = create_tree(s, branches(2))
        proxy: Proxy = BeforeAtomicDelete(s, top,
                                          lambda: proxy.cut_after(0, way))
        with contextlib.closing(proxy), \
                Client(proxy.hosts, no_replay=1) as client:
            equal(delete_tree(client, top), (OK, 7, None), way)
            equal(proxy.cuts, 1)
        assert not s.zk.exists(top)


def delete_over_http(hosts: str, top: str) -> Any:
    """Returns the last line of the response."""
    with Web('--servers', hosts) as web:
        return web('DELETE', '/v1/tree' + top).lines()[-1]


def test_http_deletion_succeeds_despite_a_lost_reply() -> None:
    s = servers('corral-without-replay')
    top = create_tree(s, branches(2))
    proxy: Proxy = BeforeAtomicDelete(s, top,
                                      lambda: proxy.cut_after(0, 'down'))
    with contextlib.closing(proxy):
        equal(delete_over_http(proxy.hosts, top),
              {'found': 7, 'deleted': 7, 'done': True})
        equal(proxy.cuts, 1)
    assert not s.zk.exists(top)


def test_http_deletion_includes_a_znode_that_is_created_concurrently() -> None:
    s = servers('corral')
    top = create_tree(s, branches(2))
    changes = [lambda: s.zk.create(top + '/late')]
    proxy = Interfering(s, top, lambda: changes and changes.pop()())
    with contextlib.closing(proxy):
        equal(delete_over_http(proxy.hosts, top),
              {'found': 8, 'deleted': 8, 'done': True})
    assert not s.zk.exists(top)


def test_http_deletion_continues_after_a_lost_single_znode_delete() -> None:
    s = servers('corral')
    top = create_tree(s, ['a'])
    changes = [lambda: proxy.cut_after(0, 'up')]
    proxy: Proxy = Interfering(s, top, lambda: changes and changes.pop()())
    with contextlib.closing(proxy):
        equal(delete_over_http(proxy.hosts, top).get('done'), True)
        equal(proxy.cuts, 1)
    assert not s.zk.exists(top)


def test_further_pass_of_http_deletion_keeps_a_recreated_tree() -> None:
    s = servers('corral')
    top = create_tree(s, [])
    changes = [lambda: replace_tree(s, top, ['new'])]
    proxy = Interfering(s, top, lambda: changes and changes.pop()())
    with contextlib.closing(proxy):
        equal(delete_over_http(proxy.hosts, top).get('code'), NOT_EMPTY)
    equal(s.children(top), ['new'])


def test_http_deletion_keeps_a_tree_recreated_before_it_is_listed() -> None:
    s = servers('corral')
    top = create_tree(s, branches(2))
    sync = zkwire.request(0, 'sync', path=top)[8:]
    changes = [lambda: replace_tree(s, top, ['new'])]

    class BeforeSync(Proxy):
        def _pass(self, data: bytes, sink: Any, way: str) -> bool:
            if way == 'up' and sync in data and changes:
                changes.pop()()
            return super()._pass(data, sink, way)

    with contextlib.closing(BeforeSync(s.address)) as proxy:
        equal(delete_over_http(proxy.hosts, top).get('code'), NOT_EMPTY)
    equal(s.children(top), ['new'])


def test_http_deletion_fails_and_reports_the_znode_that_denies_access(
) -> None:
    s = servers('corral')
    top = create_tree(s, ['%d' % i for i in range(200)] + ['z', 'z/kept'])
    s.zk.set_acls(top + '/z', [make_acl('world', 'anyone', read=True)])
    with contextlib.closing(NonAtomic(s.address)) as proxy:
        line = delete_over_http(proxy.hosts, top)
    equal(line['code'], NO_AUTH)
    assert line['message'].endswith(top + '/z/kept'), line
    assert s.zk.exists(top + '/0')


if __name__ == '__main__':
    named_tests.main(globals())
