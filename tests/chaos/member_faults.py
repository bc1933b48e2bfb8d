"""Faults that change the members while everything else goes on: they leave and
come back, lose their votes, are replaced, or lead because they shall. By
`corral member`, whose commands may fail when the network is cut; then the
members are put in order when it is whole again."""

import subprocess
import time
from typing import Any, Generator, Iterator, List, Set

from harness.programs import CORRAL

SUPER = 'super:D/InIHSb7yEEbrWz8b9l71RjZJU='  # of "super:test"
CONFIG = 'DigestAuthenticationProvider.superDigest=%s\n' % SUPER
STEP_S = 0.05
WAIT_S = 15        # of a command amid faults
WAIT_BACK_S = 120  # of one when all is mended


def line(node: Any) -> str:
    member = node.member
    return '%d=%s:%d:%d%s' % (
        member.id, member.host, member.quorum_port, member.election_port,
        ':observer' if member.observer else '')


class Members:
    """Part of the nemesis. away: indices of nodes that may be no member, or
    have no vote, by our doing."""

    cluster: Any
    may_lose: Any
    less: Set[int]
    skip: Any
    say: Any
    finding: Any
    away: Set[int]

    def command(self, wait_s: int, words: List[str]) -> subprocess.Popen[str]:
        return subprocess.Popen(
            [CORRAL, '-s', self.cluster.hosts,
             '--auth', 'digest:super:test',
             *words[:2], '--wait', '%ds' % wait_s, *words[2:]],
            stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT, text=True)

    def members_begin(self) -> None:
        """Before the first change all must be there to say that they can read
        it. Later ones are possible while somebody is down."""
        process = self.command(WAIT_BACK_S, ['upgrade', 'finish'])
        said = process.communicate(timeout=2 * WAIT_BACK_S)[0]
        if process.returncode != 0:
            self.finding('the members cannot change: %s' % said)

    def ask(self, *words: str) -> Generator[float, None, bool]:
        """Gives whether it was done, to `yield from`."""
        process = self.command(WAIT_S, list(words))
        while process.poll() is None:
            yield STEP_S
        said = process.communicate()[0]
        self.say('%s: %d %s' % (' '.join(words), process.returncode,
                                said.strip().replace('\n', ' / ')[-200:]))
        return process.returncode == 0

    def go(self, node: Any) -> None:
        if not self.may_lose(node):
            raise self.skip('too few others have all')
        self.away.add(node.index)

    def come(self, node: Any) -> Iterator[float]:
        if (yield from self.ask('member', 'add', line(node))):
            self.away.discard(node.index)

    def do_leaves(self, fault: Any, node: Any) -> Iterator[float]:
        """Its data stay, or it comes back without."""
        self.go(node)
        gone = yield from self.ask('member', 'remove', str(node.id))
        how = fault.random.choice(['on', 'off', 'emptied'])
        if how != 'on' and gone:
            node.kill()
            if how == 'emptied':
                node.seen = None
                node.forget_journal()
                node.member.wipe()
        yield fault.seconds
        node.start()
        yield from self.come(node)

    def do_replaced(self, fault: Any, node: Any) -> Iterator[float]:
        self.go(node)
        self.less.add(node.index)
        node.kill()
        node.seen = None
        node.forget_journal()
        node.member.wipe()
        yield fault.seconds
        node.start()
        if (yield from self.ask('member', 'replace', str(node.id))):
            self.away.discard(node.index)

    def do_demoted(self, fault: Any, node: Any) -> Iterator[float]:
        self.go(node)
        yield from self.ask('member', 'demote', str(node.id))
        yield fault.seconds
        yield from self.come(node)

    def do_leads(self, fault: Any, node: Any) -> Iterator[float]:
        """Refused of an observer, or of one that is away."""
        yield from self.ask('leader', 'move', str(node.id))

    def members_back(self) -> None:
        """All is mended: everybody becomes a member again."""
        for index in sorted(self.away):
            node = self.cluster.nodes[index]
            began = time.monotonic()
            process = self.command(WAIT_BACK_S, ['member', 'add', line(node)])
            said = process.communicate(timeout=2 * WAIT_BACK_S)[0]
            if process.returncode != 0:
                self.finding('server %d cannot become a member again: %s' % (
                    node.id, said))
                continue
            self.say('server %d is a member again after %.1f s' % (
                node.id, time.monotonic() - began))
        self.away.clear()
