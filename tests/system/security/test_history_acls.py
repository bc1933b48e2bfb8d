#!/usr/bin/env python3
"""Tests that the history reveals nothing that a read would not reveal, and
shows the author of a change only to administrators. Each test hides a secret
in its own subtree, and runs every query for every later zxid."""

import http.client
from typing import Any, Iterator, List, Sequence

from harness import history_wire as h, named_tests, zkwire
from harness.checks import equal, wait_for
from harness.ensemble import Ensemble, Member
from harness.fenced import SHOP, SUPER, SUPER_CONFIG, basic, hashed
from harness.zkwire import OPEN_ACL

ADMINISTRATOR = 'ops:pw'
SECRET = b'secret'
CLOSED = [(31, 'digest', hashed(SHOP))]
FENCES = '/zookeeper/fences'
# A query that asks for less can succeed where a withheld value fails another.
QUERIES = [(question, options | more)
           for question, more in ((h.LOG, 0), (h.LOG, h.ONLY_DELETED),
                                  (h.STATE, 0), (h.CHANGES, 0))
           for options in (h.VALUES | h.EXACT_ACLS, h.VALUES, h.EXACT_ACLS)]

server: Member = named_tests.UNSET
root: h.Wire = named_tests.UNSET
HTTP_PORT: int = named_tests.UNSET


def case_fixture() -> Iterator[None]:
    global server, root, HTTP_PORT
    with Ensemble(servers=1, config=SUPER_CONFIG + (
            'forceSync=no\ntickTime=500\nmaxSessionTimeout=600000\n'
            'administrators=digest:%s\n' % hashed(ADMINISTRATOR))) as ensemble:
        server, = ensemble.servers
        HTTP_PORT = server.enable_http()
        ensemble.start().wait_serving()
        root = h.Wire(server.address, SUPER, timeout_ms=600000)
        root.must('create', path=FENCES, acl=[(31, 'super', 'fences')])
        yield


def create(path: str, data: bytes = b'', acl: Any = OPEN_ACL) -> int:
    return root.must('create', path=path, data=data, acl=acl).zxid


def put(path: str, data: bytes) -> None:
    root.must('setData', path=path, data=data)


def set_acl(path: str, acl: Any) -> None:
    root.must('setACL', path=path, acl=acl)


def delete(*paths: str) -> None:
    for path in paths:
        root.must('delete', path=path)


def fence_of(path: str) -> str:
    return FENCES + '/' + path.replace('/', '%2F')


def told(login: str, first: int, paths: Sequence[str]) -> bytes:
    """Runs every query, and returns the bytes of all replies."""
    replies = b''
    with h.Wire(server.address, login) as wire:
        for zxid in range(first - 1, root.must('sync', path='/').zxid + 1):
            for path in paths:
                for question, options in QUERIES:
                    for depth in 0, h.ALL:
                        fields = dict(
                            zxid=zxid, depth=depth,
                            sinceZxid=first - 1 if question == h.LOG else 0,
                            options=options)
                        page = wire.page(question, path, **fields)
                        replies += wire.received
                        while page.get('next'):
                            page = wire.page(question, path, **fields,
                                             next=page['next'])
                            replies += wire.received
    return replies


def expect_hidden(first: int, *paths: str, secret: bytes = SECRET) -> None:
    """Checks that the secret is hidden from anonymous clients and
    administrators, but not from the team that owns it."""
    for login in '', ADMINISTRATOR:
        assert secret not in told(login, first, ('/',) + paths), login
    assert secret in told(SHOP, first, paths)


def test_a_past_acl_hides_past_data() -> None:
    first = create('/then', SECRET, CLOSED)
    put('/then', b'public')
    set_acl('/then', OPEN_ACL)
    expect_hidden(first, '/then')
    assert b'public' in told('', first, ['/then'])


def test_the_current_acl_hides_past_data() -> None:
    first = create('/now', SECRET)
    assert SECRET in told('', first, ['/now'])
    set_acl('/now', CLOSED)
    expect_hidden(first, '/now')


def test_a_past_acl_of_the_parent_hides_child_names() -> None:
    first = create('/above', b'', CLOSED)
    create('/above/secret')
    delete('/above/secret')
    set_acl('/above', OPEN_ACL)
    expect_hidden(first, '/above')


def test_the_current_acl_of_the_parent_hides_past_child_names() -> None:
    first = create('/over')
    create('/over/a')
    create('/over/a/secret')
    put('/over/a/secret', b'')
    create('/over/secret')
    delete('/over/secret')
    set_acl('/over', CLOSED)
    expect_hidden(first, '/over')


def test_a_past_subtree_acl_hides_past_data() -> None:
    first = create('/was')
    create(fence_of('/was'), b'', CLOSED)
    create('/was/x', SECRET)
    create('/was/secret')
    put('/was/x', b'public')
    delete('/was/secret', fence_of('/was'))
    expect_hidden(first, '/was', '/was/x')
    assert b'public' in told('', first, ['/was'])


def test_a_current_subtree_acl_hides_past_data() -> None:
    first = create('/is')
    create('/is/x', SECRET)
    create('/is/secret')
    delete('/is/secret')
    create(fence_of('/is'), b'', CLOSED)
    expect_hidden(first, '/is', '/is/x')


def test_a_deleted_znode_is_protected_by_its_last_acl() -> None:
    first = create('/last', SECRET)
    set_acl('/last', CLOSED)
    delete('/last')
    expect_hidden(first, '/last')
    # A new znode at the same path does not expose the old znode.
    create('/last')
    expect_hidden(first, '/last')


def test_a_deleted_znode_is_protected_by_its_nearest_ancestor() -> None:
    first = create('/living')
    create('/living/a')
    create('/living/a/b', SECRET, CLOSED + OPEN_ACL)
    delete('/living/a/b', '/living/a')
    assert SECRET in told(ADMINISTRATOR, first, ['/living/a/b'])
    set_acl('/living', CLOSED)
    expect_hidden(first, '/living/a', '/living/a/b')


def test_reading_password_hashes_requires_admin_in_the_past_and_current_acls(
) -> None:
    readable = CLOSED + [(1, 'world', 'anyone')]
    secret = hashed(SHOP).split(':')[1].encode()
    first = create('/hash-then', b'', readable)
    set_acl('/hash-then', OPEN_ACL)
    create('/hash-now', b'', CLOSED + OPEN_ACL)
    set_acl('/hash-now', readable)
    expect_hidden(first, '/hash-then', '/hash-now', secret=secret)
    assert b'shop:x' in told('', first, ['/hash-then'])


def test_the_history_never_reveals_passwords() -> None:
    """This covers session passwords, and user passwords and their hashes."""
    first = create('/password')
    with h.Wire(server.address, 'eve:letmein') as wire:
        wire.must('create', path='/password/e', flags=1)
    replies = told(SUPER, first, ['/', '/password/e'])
    assert b'digest:eve' in replies
    for secret in (wire.password, b'letmein',
                   hashed('eve:letmein').split(':')[1].encode()):
        assert secret not in replies


def test_only_administrators_see_authors() -> None:
    first = create('/who')
    with h.Wire(server.address, 'mallory:pw', '127.0.0.77') as wire:
        wire.must('create', path='/who/e', flags=1)
    session = wire.session.to_bytes(8, 'big', signed=True)
    with h.Wire(server.address, 'trent:pw') as wire:
        wire.must('setData', path='/who')
        equal(wire.page(h.LOG, '/who', user='trent')['error'], zkwire.NO_AUTH)
    for login in '', SHOP, ADMINISTRATOR:
        replies = told(login, first, ['/who'])
        equal([secret in replies for secret in (
            b'mallory', b'127.0.0.77',
            wire.session.to_bytes(8, 'big', signed=True))],
            [login == ADMINISTRATOR] * 3)
        # The ID appears as the ephemeralOwner of a stat.
        assert session in replies


def test_redaction_requires_read_access_to_the_whole_subtree() -> None:
    first = create('/forget')
    create('/forget/x', SECRET)
    create(fence_of('/forget/x'), b'', CLOSED)
    put('/forget/x', b'')
    for login in '', SHOP, ADMINISTRATOR:
        with h.Wire(server.address, login) as wire:
            equal([wire.page(h.FORGET, path, depth=h.ALL)['error']
                   for path in ('/forget', '/forget/x')], [zkwire.NO_AUTH] * 2)
    assert SECRET in told(SHOP, first, ['/forget'])
    equal(root.page(h.FORGET, '/forget', depth=h.ALL)['error'], 0)
    assert SECRET not in told(SUPER, first, ['/forget'])


def test_hidden_changes_trigger_no_change_feed_notification() -> None:
    """A server checks all waiting subscriptions together, oldest first."""
    def rung() -> List[bytes]:
        wire.must('sync', path='/')
        return [event.body['path'] for event in wire.events]

    create('/quiet')
    create('/quiet/closed', b'', CLOSED)
    create('/quiet/fenced')
    create(fence_of('/quiet/fenced'), b'', CLOSED)
    create('/loud')
    with h.Wire(server.address) as wire:
        for path in '/quiet', '/loud':
            wire.query(h.CHANGES, path, depth=h.ALL, options=h.WATCH)
        for path in '/quiet/closed', '/quiet/fenced':
            put(path, SECRET)
            create(path + '/new')
            delete(path + '/new')
        set_acl('/quiet/closed', CLOSED + [(2, 'world', 'anyone')])
        put('/loud', b'')
        equal(wait_for(rung, 'the bell'), [b'/loud'])
        put('/quiet', b'')
        wait_for(lambda: b'/quiet' in rung(), 'the other bell')


def whos(wire: h.Wire, path: str) -> List[Any]:
    """Returns the authors of the changes to a znode, oldest first."""
    wire.must('sync', path='/')
    return [entry['who'] for entry in wire.query(h.LOG, path)['entries'][::-1]
            if entry['kind'] != h.GAP]


def test_an_http_change_is_attributed_to_the_callers_address() -> None:
    create('/http')
    for source in '127.0.0.8', '127.0.0.9':
        link = http.client.HTTPConnection(server.host, HTTP_PORT, timeout=60,
                                          source_address=(source, 0))
        link.request('PUT', '/v1/node/http', b'x', basic(SHOP))
        equal(link.getresponse().status, 200)
        link.close()
    equal(whos(root, '/http')[1:],
          [b'127.0.0.8 digest:shop', b'127.0.0.9 digest:shop'])


def test_a_session_close_is_attributed_to_its_requester() -> None:
    sessions = [h.Wire(server.address, 'own:pw', timeout_ms=timeout)
                for timeout in (30000, 30000, 2000)]
    for number, wire in enumerate(sessions):
        wire.must('create', path='/end%d' % number, flags=1)
    sessions[0].close()
    with h.Wire(server.address, ADMINISTRATOR, '127.0.0.5') as wire:
        wire.must('endSession', session=sessions[1].session)
    wait_for(lambda: root.each([('exists', {'path': '/end2'})])[0].err,
             'the session to expire', 60)
    own = b'127.0.0.1 digest:own'
    equal([whos(root, '/end%d' % number) for number in range(3)],
          [[own, own], [own, b'127.0.0.5 digest:ops'], [own, None]])


if __name__ == '__main__':
    named_tests.main(globals())
