#!/usr/bin/env python3
"""Two of three servers are lost, and the third server starts a new ensemble.
When the two servers return with their data, they form a quorum of the old
ensemble but serve no clients. Instead, they resynchronize from a
snapshot, and are promoted to voters again. The lost writes can still be
restored from a backup and the archive.

    test_lost_quorum.py"""

import glob
import logging
import os
from typing import List, Union

from harness import named_tests
from harness.checks import wait_for
from harness.ensemble import NO_RESTART_WAIT, Ensemble, Member, NamedPorts
from harness.kazoo_client import Kazoo
from harness.keep_going import keep_going
from harness.processes import capture
from harness.programs import CORRALD

logging.getLogger('kazoo').setLevel(logging.CRITICAL)


def run(member: Member, *words: str, answer: str = '') -> str:
    """Runs corrald --new-ensemble on a stopped server. Returns the output,
    followed by the exit status."""
    done = capture([CORRALD, '--new-ensemble', *words, member.config_path],
                   input=answer)
    return '%s%s= %d' % (done.stdout, done.stderr, done.returncode)


def names(member: Member) -> List[str]:
    with Kazoo(member.hosts) as zk:
        return sorted(zk.get_children('/'))


def write(e: Union[Ensemble, Member], name: str) -> int:
    """Creates a znode, and returns its zxid."""
    with Kazoo(e.hosts) as zk:
        return int(zk.create(name, include_data=True)[1].czxid)


def archive_of(e: Ensemble) -> str:
    return os.path.join(e.directory, 'archive')


def wait_archived(e: Ensemble, member: Member, zxid: int) -> None:
    """Waits until the archive contains the zxid. Keeps writing, because only a
    write completes a log segment."""
    def has() -> bool:
        member.corral('set', '/', '')
        return any(int(name.split('-')[1], 16) > zxid
                   for name in os.listdir(archive_of(e)) if '-' in name)

    wait_for(has, 'the archive', 60)


def lose(e: Ensemble) -> int:
    """Starts a new ensemble from server 1, and returns the zxid of a write
    that is lost as a result."""
    one, two, three = e.servers
    one.write_files()
    assert 'has no data' in run(one)
    e.start()
    e.wait_serving()
    write(e, '/kept')
    one.corral('backup', os.path.join(e.directory, 'backup'))
    wait_for(lambda: 'kept' in names(one), 'it to be everywhere')
    one.stop()
    for _ in range(2):  # Start epochs that server 1 never learns about.
        two.stop()
        three.stop()
        for member in (two, three):
            member.start()
        for member in (two, three):
            member.wait_serving()
    late = write(e, '/late')
    wait_archived(e, two, late)

    # The command checks the other servers, and changes nothing without
    # confirmation.
    said = run(one, '--yes')
    assert 'server 2 (127.0.0.1, voter): STILL RUNNING with a' in said, said
    assert 'may still be serving' in said and said.endswith('= 1'), said
    two.kill()
    three.pause()
    said = run(one, '--yes')
    assert 'server 2 (127.0.0.1, voter): stopped or' in said, said
    assert 'server 3 (127.0.0.1, voter): STILL RUNNING, but' in said, said
    assert said.endswith('= 1'), said
    three.kill()
    said = run(one, answer='no\n')
    assert 'not confirmed' in said and said.endswith('= 1'), said
    said = run(one, '--no-lock-wait', answer='yes\r\n')
    assert ' UTC.\n' in said and said.endswith('= 0'), said
    assert 'server promote 2 3\n' in said, said
    one.start()
    one.wait_serving()
    assert names(one) == ['kept', 'zookeeper']
    new = write(one, '/new')
    assert new > late, 'zxids begin again'
    wait_archived(e, one, new)
    return late


def come_back(e: Ensemble) -> None:
    one, two, three = e.servers
    for member in (two, three):
        member.start()
    for member in (two, three):
        wait_for(lambda: member.mode() == 'observer', 'a copy', 60)
        assert 'event=replaced by=1 ' in member.log_text()
        assert glob.glob(os.path.join(member.data_dir, 'damaged.1', 'log.*'))
        log = member.corral('log')
        assert '/late' not in log and 'administrators' not in log, log
        one.corral('server', 'promote', str(member.id))
    one.stop()
    wait_for(lambda: 'leader' in (two.mode(), three.mode()), 'a leader', 60)
    assert names(two) == names(three) == ['kept', 'new', 'zookeeper']


def restore_lost(e: Ensemble, zxid: int) -> None:
    """Restores the lost write from an archive that contains files of both
    ensembles."""
    two = e.servers[1]
    said = two.corral('restore', '--yes', '--archive', archive_of(e), '--at',
                      hex(zxid), os.path.join(e.directory, 'backup'))
    assert 'held back' in said, said  # The backup is from the old ensemble.
    assert names(two) == ['kept', 'late', 'zookeeper']


def test_one_survivor_can_rebuild_the_ensemble_after_quorum_loss() -> None:
    with NamedPorts(servers=3, config=NO_RESTART_WAIT) as e:
        secret = os.path.join(e.directory, 'secret')
        with open(secret, 'w') as out:
            out.write('the secret of this ensemble\n')
        os.chmod(secret, 0o600)
        for member in e.servers:
            member.config += ('quorumSecretFile=%s\narchiveSeconds=1\n'
                              'archiveDir=%s\n' % (secret, archive_of(e)))
        os.mkdir(archive_of(e))
        late = lose(e)
        come_back(e)
        restore_lost(e, late)
        keep_going(e)


if __name__ == '__main__':
    named_tests.main(globals())
