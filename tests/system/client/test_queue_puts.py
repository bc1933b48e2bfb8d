#!/usr/bin/env python3
"""Tests that a put is ordered like any other write, puts within a multi, and
the ACL of an item."""

import contextlib
import ctypes
import itertools
import queue
from typing import Any, Callable, Iterator, List, Tuple

from kazoo.security import make_acl, make_digest_acl

from harness import libcorral, named_tests
from harness.checks import equal, wait_for
from harness.claim_servers import Server, each_server, each_server_if_long
from harness.ensemble import Ensemble
from harness.kazoo_client import Kazoo
from harness.libcorral import (BAD_ARGUMENTS, CLOSING, CONNECTION_LOSS, LOST,
                               NO_AUTH, NO_NODE, OK, Client, CodeFn, Handle,
                               Operation, Result, ResultFn, call, check,
                               create, reason)
from harness.libcorral_queues import proxied
from harness.proxy import MULTIS

CREATE, DELETE, GET, PUT = 0, 1, 4, 7
NODE_EXISTS, NOT_READ_ONLY = -110, -119
DEADLINE_S = 60
LOGIN = 'anna:secret'
CREATOR = ctypes.addressof(
    ctypes.c_char.in_dll(libcorral.library, 'corral_acl_creator'))


class Codes:
    """Collects the codes that callbacks receive."""

    def __init__(self) -> None:
        self.codes: 'queue.SimpleQueue[int]' = queue.SimpleQueue()
        self.of_put = CodeFn(lambda _, code: self.codes.put(code))
        self.of_request = ResultFn(
            lambda _, result: self.codes.put(result[0].code))

    def get(self, count: int) -> List[int]:
        return [self.codes.get(timeout=DEADLINE_S) for _ in range(count)]


def put(jobs: Handle, data: str, done: Any = None) -> None:
    check('queue_put', jobs, data, len(data), 100, done, None)


def put_wait(jobs: Handle, data: str) -> int:
    return int(call('queue_put_wait', jobs, data, len(data), 100))


def with_data(data: str, **fields: Any) -> Operation:
    text = ctypes.c_char_p(data.encode())
    return Operation(data=ctypes.cast(text, Handle), len=len(data), **fields)


def put_op(jobs: Any, data: str, priority: int = 100) -> Operation:
    return with_data(data, type=PUT, queue=jobs, priority=priority)


def array(*ops: Operation) -> Tuple[Any, int]:
    return (Operation * len(ops))(*ops), len(ops)


def multi(client: Client, *ops: Operation) -> int:
    return int(call('multi_wait', client.handle, *array(*ops), None))


def paths_of(name: str, *args: Any) -> List[str]:
    """Returns the paths in the result of a multi, which must succeed."""
    result = ctypes.POINTER(Result)()
    check(name, *args, ctypes.byref(result))
    parts = ctypes.cast(result[0].parts, ctypes.POINTER(Result))
    paths = [(parts[i].path or b'').decode()
             for i in range(result[0].parts_count)]
    call('result_free', result)
    return paths


def read_items(zk: Kazoo, path: str) -> List[Tuple[int, str]]:
    """Returns the czxid and the data of each item, in queue order."""
    reads = [zk.get_async(path + '/entries/' + name)
             for name in sorted(zk.get_children(path + '/entries'))]
    return [(stat.czxid, data.decode())
            for data, stat in (read.get() for read in reads)]


def contents(zk: Kazoo, path: str) -> List[str]:
    return [data for _, data in read_items(zk, path)]


def numbers(count: int) -> List[str]:
    return [str(i) for i in range(count)]


@contextlib.contextmanager
def interrupted(s: Server) -> Iterator[Any]:
    with contextlib.ExitStack() as stack:
        yield [(*stack.enter_context(proxied(s.address, no_replay=no_replay)),
                deliver)
               for no_replay, deliver in itertools.product((0, 1), repeat=2)]


@each_server
def test_puts_keep_their_place_among_requests(s: Server) -> None:
    """Neither queue exists at the start."""
    paths, marks, codes = [s.path(), s.path()], s.path(), Codes()
    with Client(s.hosts) as client:
        queues = [client.queue(path) for path in paths]
        check('make_path_wait', client.handle, marks)
        for i in range(300):
            if i % 50 == 25:
                check('multi', client.handle,
                      *array(put_op(queues[i % 2], str(i))), codes.of_request,
                      None)
            else:
                put(queues[i % 2], str(i), codes.of_put)
            if i % 100 == 99:
                check('create', client.handle, '%s/%d' % (marks, i), '', 0,
                      None, codes.of_request, None)
        equal(call('queue_count_wait', queues[1]), 150)
        equal(codes.get(303), [OK] * 303)
    equal(contents(s.zk, paths[0]), numbers(300)[::2])
    zxids = [zxid for zxid, _ in sorted(
        read_items(s.zk, paths[0]) + read_items(s.zk, paths[1]),
        key=lambda item: int(item[1]))]
    equal(zxids, sorted(zxids))
    assert len(set(zxids)) < 250, 'the puts were not batched'
    for i in 99, 199:
        assert zxids[i] < s.zk.exists('%s/%d' % (marks, i)).czxid < \
            zxids[i + 1]


@each_server_if_long
def test_a_close_follows_the_puts(s: Server) -> None:
    for ending in 'close', 'leave':
        path, codes = s.path(), Codes()
        client = create('connect', s.hosts, 30000)
        jobs = create('queue_create', client, path)
        check('create_wait', client, path + '-owner', '', 0,
              ctypes.byref((ctypes.c_int64 * 3)(1)), None)
        for data in numbers(200):
            put(jobs, data, codes.of_put)
        check('multi', client, *array(put_op(jobs, '200')), None, None)
        check('create', client, path + '-done', '', 0, None, None, None)
        call('queue_destroy', jobs)
        equal(codes.codes.qsize(), 200)
        assert set(codes.get(200)) <= {OK, CLOSING}
        call(ending, client)
        equal(contents(s.zk, path), numbers(201))
        assert s.zk.exists(path + '-done')
        equal(s.zk.exists(path + '-owner') is None, ending == 'close')


@each_server_if_long
def test_no_write_overtakes_an_interrupted_put(s: Server) -> None:
    with interrupted(s) as cases:
        for client, proxy, deliver in cases:
            path, codes, later = s.path(), Codes(), Codes()
            jobs = client.queue(path)
            proxy.lose(MULTIS, deliver)
            for data in numbers(150):
                put(jobs, data, codes.of_put)
            check('create', client.handle, path + '-early', '', 0, None,
                  later.of_request, None)
            proxy.wait_for_loss()
            put(jobs, '150', codes.of_put)
            proxy.allow()
            equal(codes.get(151), [OK] * 151)
            items = read_items(s.zk, path)
            equal([data for _, data in items], numbers(151))
            if later.get(1) == [OK]:
                assert items[149][0] < s.zk.exists(path + '-early').czxid < \
                    items[150][0]
            else:
                equal(s.zk.exists(path + '-early'), None)


@each_server_if_long
def test_an_interrupted_multi_is_applied_at_most_once(s: Server) -> None:
    """The second multi must not be applied without the first one."""
    with interrupted(s) as cases:
        for client, proxy, deliver in cases:
            path, codes = s.path(), Codes()
            jobs = client.queue(path)
            equal(multi(client, put_op(jobs, '0')), OK)
            proxy.lose(MULTIS, deliver)

            def submit(_: Any) -> None:
                for data in '12', '34':
                    check('multi', client.handle,
                          *array(*(put_op(jobs, each) for each in data)),
                          codes.of_request, None)

            post = ctypes.CFUNCTYPE(None, Handle)(submit)
            call('post', client.handle, 0, post, None)
            proxy.wait_for_loss()
            proxy.allow()
            results = codes.get(2)
            s.zk.sync('/')
            if results == [OK, OK]:
                equal(contents(s.zk, path), numbers(5))
            else:
                equal(results, [CONNECTION_LOSS] * 2)
                equal(contents(s.zk, path), numbers(3 if deliver else 1))


def alternate(client: Client, jobs: Handle, marks: str,
              done: Callable[[int], Any], marked: Codes) -> Any:
    """Makes 200 pairs of a put and a create before any of them is sent. The
    caller must keep the result until they have completed."""
    def submit(_: Any) -> None:
        for i in range(200):
            put(jobs, str(i), done(i))
            check('create', client.handle, '%s/%d' % (marks, i), '', 0, None,
                  marked.of_request, None)

    check('make_path_wait', client.handle, marks)
    post = ctypes.CFUNCTYPE(None, Handle)(submit)
    call('post', client.handle, 0, post, None)
    return post


def check_alternation(zk: Kazoo, path: str, marks: str) -> None:
    zk.sync('/')
    items = read_items(zk, path)
    equal([data for _, data in items], numbers(200))
    stats = [zk.exists_async('%s/%d' % (marks, i)) for i in range(200)]
    zxids: list[int] = []
    for (zxid, _), stat in zip(items, (each.get() for each in stats)):
        zxids += [zxid, stat.czxid] if stat else [zxid]
    equal(zxids, sorted(zxids))


@each_server
def test_puts_between_other_requests_are_pipelined(s: Server) -> None:
    """A callback blocks the client until a later write has been applied."""
    path, marks, codes, marked = s.path(), s.path(), Codes(), Codes()

    def await_mark(_: Any, code: int) -> None:
        wait_for(lambda: s.zk.exists(marks + '/150'), 'the later write')
        codes.codes.put(code)

    blocking = CodeFn(await_mark)
    with Client(s.hosts) as client:
        post = alternate(client, client.queue(path), marks,
                         lambda i: blocking if i == 150 else codes.of_put,
                         marked)
        equal(codes.get(200) + marked.get(200), [OK] * 400)
        del post
    check_alternation(s.zk, path, marks)


@each_server_if_long
def test_interrupted_pipelined_puts_are_added_once(s: Server) -> None:
    for no_replay, way in itertools.product((0, 1), ('up', 'down')):
        with proxied(s.address, no_replay=no_replay) as (client, proxy):
            path, marks, codes, marked = s.path(), s.path(), Codes(), Codes()
            proxy.cut_after(20000, way)
            post = alternate(client, client.queue(path), marks,
                             lambda _: codes.of_put, marked)
            equal(codes.get(200), [OK] * 200)
            equal(min(marked.get(200)),
                  CONNECTION_LOSS if no_replay or s.kind == 'apache' else OK)
            del post
        check_alternation(s.zk, path, marks)


@each_server_if_long
def test_rejected_pipelined_puts_report_the_cause(s: Server) -> None:
    path, marks, codes, marked = s.path(), s.path(), Codes(), Codes()
    with Client(s.hosts) as client:
        def done(i: int) -> Any:
            if i == 150:  # Take the name that the next item would get.
                check('create', client.handle,
                      path + '/entries/entry-100-0000000151', 'x', 1, None,
                      None, None)
            return codes.of_put

        post = alternate(client, client.queue(path), marks, done, marked)
        equal(codes.get(200), [OK] * 150 + [NODE_EXISTS] * 50)
        equal(marked.get(200), [OK] * 200)
        del post
    equal(contents(s.zk, path), numbers(150) + ['x'])


def test_a_put_follows_the_clients_own_acl_change() -> None:
    codes, marked = Codes(), Codes()
    with Server('corral') as s, Client(s.hosts, LOGIN) as client, \
            Kazoo(s.hosts, LOGIN) as zk:
        def done(i: int) -> Any:
            if i == 150:
                check('set_acl', client.handle, '/jobs/entries',
                      Handle(CREATOR), -1, None, None)
            return codes.of_put

        post = alternate(client, client.queue('/jobs'), '/marks', done, marked)
        equal(codes.get(200) + marked.get(200), [OK] * 400)
        del post
        equal([zk.get_acls('/jobs/entries/entry-100-%010d' % i)[0][0].id.scheme
               for i in (149, 150, 199)], ['world', 'digest', 'digest'])


def test_writes_after_a_put_fail_with_it_in_an_outage() -> None:
    codes = Codes()
    with Server('corral', ('tickTime=200',)) as s, \
            proxied(s.address, timeout_ms=2000, renew_session=1) as \
            (client, proxy):
        jobs = client.queue('/jobs')
        equal(put_wait(jobs, 'first'), OK)
        proxy.refuse()
        wait_for(lambda: call('state', client.handle) != 1, 'the outage')
        for _ in 'before LOST', 'in LOST':
            put(jobs, 'lost', codes.of_put)
            check('create', client.handle, '/submitted', '', 0, None,
                  codes.of_request, None)
            check('multi', client.handle, *array(put_op(jobs, 'later')),
                  codes.of_request, None)
            equal(sorted(codes.get(3)), [LOST] + [CONNECTION_LOSS] * 2)
        proxy.allow()
        wait_for(lambda: put_wait(jobs, 'last') == OK, 'the recovery')
        equal(contents(s.zk, '/jobs'), ['first', 'last'])
        equal(s.zk.exists('/submitted'), None)


def test_pipelined_puts_are_in_doubt_after_an_outage() -> None:
    codes, marked = Codes(), Codes()
    with Server('corral', ('tickTime=200',)) as s, \
            proxied(s.address, timeout_ms=2000, renew_session=1) as \
            (client, proxy):
        jobs = client.queue('/jobs')
        proxy.refusing = True
        proxy.cut_after(5000, 'down')
        post = alternate(client, jobs, '/marks', lambda _: codes.of_put,
                         marked)
        results = codes.get(200)
        marked.get(200)
        del post
        added = results.count(OK)
        equal(results, [OK] * added + [CONNECTION_LOSS] * (200 - added))
        proxy.allow()
        wait_for(lambda: put_wait(jobs, 'last') == OK, 'the recovery')
        items = contents(s.zk, '/jobs')
        assert added < len(items) - 1, 'no reply was lost'
        equal(items, numbers(len(items) - 1) + ['last'])


def test_reads_continue_after_a_put_on_a_read_only_connection() -> None:
    puts, requests = Codes(), Codes()
    config = 'readonlymode.enabled=true\ntickTime=200\n'
    with Ensemble(3, config=config).running() as ensemble:
        survivor = ensemble.servers[0]
        for member in ensemble.servers[1:]:
            member.kill()
        wait_for(lambda: survivor.word('isro') == 'ro', 'read-only mode')
        with Client(survivor.hosts, flags=(True,)) as client:  # read_only
            jobs = client.queue('/jobs')
            for data in numbers(3):
                put(jobs, data, puts.of_put)
                check('get', client.handle, '/', None, requests.of_request,
                      None)
                check('create', client.handle, '/submitted', '', 0, None,
                      requests.of_request, None)
            equal(puts.get(3), [LOST] * 3)
            equal(requests.get(6), [OK, NOT_READ_ONLY] * 3)


@each_server_if_long
def test_a_destroy_in_a_callback_keeps_known_results(s: Server) -> None:
    """The first put is sent with the others, because the queue is missing."""
    path, codes = s.path(), Codes()
    with Client(s.hosts) as client:
        jobs = create('queue_create', client.handle, path)
        destroy = CodeFn(lambda *_: call('queue_destroy', jobs))

        def submit(_: Any) -> None:
            put(jobs, 'a', destroy)
            put(jobs, 'b', codes.of_put)

        post = ctypes.CFUNCTYPE(None, Handle)(submit)
        call('post', client.handle, 0, post, None)
        equal(codes.get(1), [OK])
    equal(contents(s.zk, path), ['a', 'b'])


@each_server_if_long
def test_a_rejected_put_fails_alone(s: Server) -> None:
    path, closed, codes = s.path(), s.path(), Codes()
    s.zk.create(closed, acl=[make_acl('world', 'anyone', read=True)])
    with Client(s.hosts, request_size_max=5000, outstanding_max=1) as client:
        jobs, forbidden = client.queue(path), client.queue(closed)
        put(forbidden, 'x', codes.of_put)
        for data in 'a', 'b', 'x' * 6000, 'c':
            put(jobs, data, codes.of_put)
        put(forbidden, 'x', codes.of_put)
        put(jobs, 'd', codes.of_put)
        equal(codes.get(7), [NO_AUTH, OK, OK, BAD_ARGUMENTS, OK, NO_AUTH, OK])
    equal(contents(s.zk, path), list('abcd'))


@each_server
def test_a_multi_adds_items_atomically_under_a_chroot(s: Server) -> None:
    root = s.path()
    s.zk.create(root)
    with Client(s.hosts + root) as client:
        jobs, mail = client.queue('/a/jobs'), client.queue('/mail')
        equal(paths_of('multi_wait', client.handle, *array(
            put_op(jobs, 'late'), Operation(CREATE, b'/progress'),
            put_op(mail, ''), put_op(jobs, 'early', 5))),
            ['/a/jobs/entries/entry-100-0000000000', '/progress',
             '/mail/entries/entry-100-0000000000',
             '/a/jobs/entries/entry-005-0000000001'])
        equal(multi(client, put_op(jobs, 'no'), Operation(DELETE, b'/none')),
              NO_NODE)
        theirs = s.zk.LockingQueue(root + '/a/jobs')
        equal((len(theirs), theirs.get(5)), (2, b'early'))
        # Both forms of a put re-create a deleted queue.
        s.zk.delete(root + '/mail', recursive=True)
        equal(multi(client, put_op(mail, 'again')), OK)
        equal(put_wait(mail, 'and'), OK)
        equal(contents(s.zk, root + '/mail'), ['again', 'and'])
        s.zk.delete(root + '/mail', recursive=True)
        equal(put_wait(mail, 'once more'), OK)
        equal(contents(s.zk, root + '/mail'), ['once more'])


@each_server_if_long
def test_invalid_puts_are_refused(s: Server) -> None:
    path = s.path()
    with Client(s.hosts) as client, Client(s.hosts) as other:
        equal(multi(client, put_op(None, 'x')), BAD_ARGUMENTS)
        jobs = client.queue(path)
        for op, text in [
                (put_op(None, 'x'), 'same client'),
                (put_op(other.queue(path), 'x'), 'same client'),
                (put_op(jobs, 'x', 1000), 'invalid priority'),
                (Operation(PUT, queue=jobs, len=1), 'NULL'),
                (Operation(PUT, b'/jobs', queue=jobs), 'no path or ACL'),
                (Operation(CREATE, b'/a', queue=jobs), 'takes a queue'),
                (Operation(CREATE, b'relative'), 'invalid path'),
                (Operation(GET, b'/'), 'reads and writes')]:
            equal(call('multi', client.handle, *array(put_op(jobs, 'x'), op),
                       None, None), BAD_ARGUMENTS)
            assert text in reason(), reason()
        equal(s.zk.exists(path), None)
        s.zk.Queue(path).put(b'plain')
        equal(multi(client, put_op(jobs, 'x')), BAD_ARGUMENTS)
        assert 'another kind of queue' in reason(), reason()


@each_server
def test_a_guarded_multi_finishes_a_job_and_adds_successors(s: Server) -> None:
    path, following, lock_path = s.path(), s.path(), s.path()
    with Client(s.hosts) as client:
        jobs, successors = client.queue(path), client.queue(following)
        lock = client.claim(lock_path)
        batch = array(put_op(jobs, 'a'), put_op(jobs, 'b'))
        equal(call('guarded_multi_wait', lock, None, *batch, None), LOST)
        check('claim_acquire_wait', lock, 0)
        equal(len(paths_of('guarded_multi_wait', lock, None, *batch)), 2)
        item = create('queue_take_wait', jobs, 0)
        equal(paths_of('guarded_multi_wait', None, item,
                       *array(put_op(successors, 'next'))),
              [following + '/entries/entry-100-0000000000'])
        item = create('queue_take_wait', jobs, 0)
        s.zk.delete(path + '/taken/entry-100-0000000001')
        equal(call('guarded_multi_wait', None, item,
                   *array(put_op(successors, 'no')), None), LOST)
        call('item_release_wait', item)
        s.zk.delete(lock_path + '/' + s.children(lock_path)[0])
        equal(call('guarded_multi_wait', lock, None, *batch, None), LOST)
        wait_for(lambda: not call('claim_held', lock), 'the loss')
        equal(multi(client, put_op(jobs, 'no')), LOST)
        assert lock_path in reason(), reason()
    equal(contents(s.zk, path) + contents(s.zk, following), ['b', 'next'])


@each_server
def test_an_item_gets_the_default_acl_or_that_of_entries(s: Server) -> None:
    path = s.path()
    entries, anna = path + '/entries', make_digest_acl('anna', 'secret',
                                                       all=True)

    def acl_of_item(client: Client, jobs: Handle, in_multi: bool) -> Any:
        equal(multi(client, put_op(jobs, 'x')) if in_multi else
              put_wait(jobs, 'x'), OK)
        zk.sync('/')
        return zk.get_acls(entries + '/' + max(zk.get_children(entries)))[0]

    with Kazoo(s.hosts, LOGIN) as zk, Client(s.hosts, LOGIN) as owner, \
            Client(s.hosts, LOGIN, default_acl=CREATOR) as strict, \
            Client(s.hosts) as stranger:
        jobs = owner.queue(path)
        equal(put_wait(jobs, 'open'), OK)
        for in_multi in False, True:
            acl = [anna, make_acl('world', 'anyone', create=True,
                                  read=in_multi)]
            zk.set_acls(entries, acl)
            # ZooKeeper cannot report the change within the multi.
            if s.kind == 'apache':
                wait_for(lambda: acl_of_item(owner, jobs, in_multi) == acl,
                         'the new ACL')
            equal(acl_of_item(owner, jobs, in_multi), acl)
            equal(acl_of_item(strict, strict.queue(path), in_multi), [anna])
            before, theirs = contents(zk, path), stranger.queue(path)
            equal(multi(stranger, put_op(theirs, 'x')) if in_multi else
                  put_wait(theirs, 'x'), NO_AUTH)
            assert 'default_acl' in reason() and \
                ('ADMIN' if in_multi else 'READ') in reason(), reason()
            equal(contents(zk, path), before)
        # This client may read the ACL, but not check the znode's stat.
        acl = [anna, make_acl('world', 'anyone', create=True, admin=True)]
        zk.set_acls(entries, acl)
        equal(acl_of_item(stranger, stranger.queue(path), False), acl)


if __name__ == '__main__':
    named_tests.main(globals())
