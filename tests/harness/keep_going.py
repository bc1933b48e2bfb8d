"""Checks that an ensemble keeps working after a migration or a restore.

Servers that start from different data serve reads normally. They notice the
difference only when they compare digests, once in 128 transactions."""

from typing import Dict, List, Optional

from harness.checks import equal, wait_for
from harness.ensemble import Ensemble, Member

DIGEST_INTERVAL = 128
PATH = '/keep-going'


def find_leader(members: List[Member]) -> Member:
    """Waits until all members serve. Ensemble.leader() would overlook an
    observer that was promoted."""
    def find() -> Optional[Member]:
        modes = [member.mode() for member in members]
        leaders = [member for member, mode in zip(members, modes)
                   if mode in ('leader', 'standalone')]
        return leaders[0] if all(modes) and len(leaders) == 1 else None

    leader: Member = wait_for(find, 'all servers to serve', 60)
    return leader


def digests(member: Member) -> Dict[int, str]:
    pairs = (line.split(': ') for line in member.word('hash').splitlines())
    return {int(zxid, 16): digest for zxid, digest in pairs}


def write_and_compare(members: List[Member], login: str) -> None:
    """Writes through three digest comparisons, and checks the last digest."""
    leader, count = find_leader(members), 3 * DIGEST_INTERVAL
    with leader.open_session(login) as conn:
        conn.must('create', path=PATH)
        for _ in range(count):
            conn.send_request(conn.next_xid(), 'setData', path=PATH,
                              data=b'x', version=-1)
        for _ in range(count):
            reply = conn.read_reply()
            assert reply is not None and reply.err == 0, reply
        conn.must('delete', path=PATH, version=-1)
        conn.must('closeSession')
    zxid, digest = max(digests(leader).items())
    for member in members:
        def compared() -> bool:
            assert 'event=diverged' not in member.log_text(), member
            return bool(member.mode()) and \
                int(member.info().get('Zxid', '0'), 16) >= zxid

        member.wait_until(compared, 'zxid 0x%x' % zxid, 60)
        # A server that has received a later snapshot has no such digest.
        equal(digests(member).get(zxid, digest), digest, member)


def keep_going(ensemble: Ensemble, login: str = '') -> None:
    """Takes the running servers through several digest comparisons, kills and
    restarts the leader, and compares again. Fails if a server has ever logged
    a divergence, or if the digests differ.

    The writes use a temporary child of the root. If the root's ACL requires
    it, pass a login as USER:PASSWORD."""
    members = [member for member in ensemble.servers if member.alive()]
    write_and_compare(members, login)
    leader = find_leader(members)
    voters = int(leader.metrics().get('zk_quorum_size', '1'))
    others = [member for member in members if member is not leader]
    followers = sum(member.mode() == 'follower' for member in others)
    leader.kill()
    if 2 * followers > voters:
        write_and_compare(others, login)
    leader.start()
    write_and_compare(members, login)
    for member in members:
        assert 'event=diverged' not in member.log_text(), member
    last = [max(digests(member).items()) for member in members]
    equal(last, last[:1] * len(members), 'the last digests')
