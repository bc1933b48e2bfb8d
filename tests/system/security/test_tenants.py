#!/usr/bin/env python3
"""Tests quotas and subtree ACLs on three servers with a raw protocol client.
They must be enforced for pipelined requests, on every server, and after all
servers have been killed."""

from typing import Any, Iterator, List

from kazoo.security import make_digest_acl_credential

from harness import named_tests, zkwire
from harness.ensemble import Ensemble, Member
from harness.processes import capture
from harness.programs import CORRAL
from harness.zkwire import NO_AUTH, NO_NODE, QUOTA_EXCEEDED

SEQUENTIAL = 2
FENCES = '/zookeeper/fences'

ENSEMBLE: Ensemble = named_tests.UNSET  # shared by all tests


class Client:
    def __init__(self, member: Member, password: str = '') -> None:
        self.conn = zkwire.open_session(member.address, password)

    def code(self, op: str, path: str, **fields: Any) -> int:
        self.conn.must('sync', path='/')
        return int(self.conn.ask(op, path=path, **fields).err)

    def create(self, path: str, **fields: Any) -> None:
        assert self.code('create', path, **fields) == 0, path

    def children(self, path: str) -> int:
        assert self.code('exists', path) == 0
        return len(self.conn.ask('getChildren', path=path).body['names'])


def operator(member: Member) -> Client:
    return Client(member, member.operator_login())


def limit(path: str, nodes: int) -> None:
    client = operator(ENSEMBLE.leader())
    client.create(path)
    client.create('/zookeeper/quota' + path)
    client.create('/zookeeper/quota%s/zookeeper_limits' % path,
                  data=b'countHardLimit=%d' % nodes)


def test_pipelined_creates_cannot_exceed_the_znode_count_quota() -> None:
    limit('/three', 3)
    clients = [Client(member) for member in ENSEMBLE.servers]
    for client in clients:
        for xid in range(10, 110):
            client.conn.send_request(xid, 'create', path='/three/n',
                                     flags=SEQUENTIAL)
    codes: List[int] = [client.conn.read_reply().err
                        for client in clients for _ in range(100)]
    assert (codes.count(0), codes.count(QUOTA_EXCEEDED)) == (2, 298), codes
    assert [client.children('/three') for client in clients] == [2, 2, 2]


def test_multi_that_exceeds_the_quota_fails_atomically() -> None:
    limit('/multi', 3)
    client = Client(ENSEMBLE.followers()[0])
    body = client.conn.ask('multi', ops=[
        ('create', {'path': '/multi/%d' % i}) for i in range(500)]).body
    codes = [result[2]['err'] for result in body['results']]
    assert codes[:4] == [0, 0, QUOTA_EXCEEDED, zkwire.RUNTIME_INCONSISTENCY], \
        codes
    assert client.children('/multi') == 0


def test_new_quota_applies_to_requests_pipelined_after_it() -> None:
    client = operator(ENSEMBLE.followers()[0])
    client.create('/late')
    client.create('/zookeeper/quota/late')
    client.conn.send_request(9, 'create', data=b'countHardLimit=2',
                             path='/zookeeper/quota/late/zookeeper_limits')
    for xid in range(10, 30):
        client.conn.send_request(xid, 'create', path='/late/n',
                                 flags=SEQUENTIAL)
    codes = [client.conn.read_reply().err for _ in range(21)]
    assert codes == [0, 0] + [QUOTA_EXCEEDED] * 19, codes


def test_hard_quota_requires_admin_permission_on_its_path() -> None:
    member = ENSEMBLE.followers()[0]
    owner, other = Client(member, 'owner:pw'), Client(member, 'other:pw')
    owner_id = make_digest_acl_credential('owner', 'pw')
    limits = '/zookeeper/quota/owned/zookeeper_limits'
    missing = '/zookeeper/quota/owned/a/b/zookeeper_limits'
    # Everyone has every permission except ADMIN.
    owner.create('/owned', acl=[(31, 'digest', owner_id),
                                (15, 'world', 'anyone')])
    for path in '/owned', '/owned/a', '/owned/a/b', '/unborn':
        other.create('/zookeeper/quota' + path)
    for hard in b'countHardLimit=0', b'count=5,bytes=-1=;byteHardLimit=9':
        for path in limits, missing:
            assert other.code('create', path, data=hard) == NO_AUTH
        other.create(limits, data=b'count=5;countHardLimit=-1')
        assert other.code('setData', limits, data=hard) == NO_AUTH
        assert owner.code('setData', limits, data=hard) == 0
        assert operator(member).code('setData', limits, data=hard) == 0
        assert other.code('delete', limits) == 0
    body = other.conn.ask('multi', ops=[
        ('create', {'path': limits}),
        ('setData', {'path': limits, 'data': hard})]).body
    assert [result[2]['err'] for result in body['results']] == [0, NO_AUTH]
    owner.create(missing, data=hard)
    other.create('/zookeeper/quota/unborn/zookeeper_limits', data=hard)
    other.create('/owned/open')
    other.create('/zookeeper/quota/owned/open')
    other.create('/zookeeper/quota/owned/open/zookeeper_limits', data=hard)


def test_commands_cannot_set_a_hard_quota_on_a_foreign_path() -> None:
    member = ENSEMBLE.leader()
    quota = '/zookeeper/quota/foreign'

    def anonymous(*words: str, status: int, text: str = '') -> Any:
        return capture([CORRAL, '-s', member.hosts, *words], status,
                       input=text)

    member.corral('create', '/foreign')
    member.corral('setacl', '/foreign', 'read')
    assert 'ADMIN permission' in anonymous('quota', 'set', '/foreign', '-N',
                                           '1', status=6).stderr
    anonymous('quota', 'set', '/foreign', '-n', '1', status=0)
    member.corral('quota', 'set', '/foreign', '-N', '1')
    exported = anonymous('export', quota, status=0).stdout
    member.corral('quota', 'delete', '/foreign')
    anonymous('import', '-', status=6, text=exported)
    assert Client(member).code('exists',
                               quota + '/zookeeper_limits') == NO_NODE


def assert_fenced(member: Member) -> None:
    outsider, team = Client(member), Client(member, 'shop:secret')
    for path in '/shop/a', '/shop/none':
        assert outsider.code('getData', path) == NO_AUTH
        assert outsider.code('setData', path) == NO_AUTH
    assert team.code('setData', '/shop/a') == 0
    assert team.code('getData', '/shop/none') == NO_NODE
    assert team.code('create', '/shop/b') == QUOTA_EXCEEDED
    assert team.code(
        'delete', '/zookeeper/quota/shop/zookeeper_limits') == NO_AUTH


def test_subtree_acl_survives_a_crash_and_a_wiped_disk() -> None:
    limit('/shop', 2)
    boss = operator(ENSEMBLE.followers()[0])
    boss.create('/shop/a')
    boss.create(FENCES, acl=[(31, 'super', 'fences')])
    team = make_digest_acl_credential('shop', 'secret')
    boss.create(FENCES + '/%2Fshop', acl=[(31, 'digest', team)])
    for member in ENSEMBLE.servers:
        assert_fenced(member)
    for member in ENSEMBLE.servers:
        member.kill()
    ENSEMBLE.start()
    ENSEMBLE.wait_serving()
    emptied = ENSEMBLE.followers()[0]
    emptied.kill()
    emptied.wipe()
    emptied.start()
    ENSEMBLE.wait_serving()
    for member in ENSEMBLE.servers:
        assert_fenced(member)


def script_fixture() -> Iterator[None]:
    global ENSEMBLE
    with Ensemble(servers=3).running() as ENSEMBLE:
        yield


if __name__ == '__main__':
    named_tests.main(globals())
