#!/usr/bin/env python3
"""Measures how long membership changes interrupt a fixed rate of writes.

The figure is the longest time without an acknowledged write on any connection.
It is compared with a period of the same length without a change.

Each round uses `corral member` to grow one server to three and then to five,
to remove a follower and the leader, and to replace each remaining server with
an empty one. All acknowledged writes are verified after each change. The
script exits with status 1 if a median exceeds its target or a write is
lost."""

import argparse
import statistics
import sys
import time
from typing import Callable, Dict, List, NamedTuple

from benchlib import Options, Table
from rig import (CONFIG, Gap, Verdict, another_leader, total, wait_writing,
                 wrongs)
from harness.ensemble import Growing, Member

SERVERS = 5
# The highest allowed median gap for each change, in milliseconds.
BARS = {
    'one server becomes three': 50,
    'three become five': 50,
    'a follower is removed': 50,
    'the leader is removed': 150,
    'a follower is replaced': 50,
    'the leader is replaced': 150,
}


class Seen(NamedTuple):
    gap_ms: float
    control_ms: float
    took_s: float
    result: Dict[str, float]


class Round:
    """Applies every change to a fresh ensemble, and tracks its members."""

    def __init__(self, e: Growing, args: argparse.Namespace,
                 seen: Dict[str, List[Seen]]) -> None:
        self.e = e
        self.args = args
        self.seen = seen
        self.members = e.servers[:1]

    def measure(self, what: str, change: Callable[[], None]) -> None:
        """Starts a new load for the change, so that the connections are spread
        over the current members."""
        with Gap(self.members, '-w 0.5 -c %d -r %g' % (
                self.args.connections, self.args.rate)) as gap:
            began = time.monotonic()
            gap.mark('change')
            change()
            wait_writing(self.e)
            took_s = time.monotonic() - began
            gap.mark('control')
            time.sleep(took_s)  # The control period has the same length.
            result = gap.finish()
        _, changed, control = result['marks']
        self.seen[what].append(Seen(changed['longest_gap_ms'],
                                    control['longest_gap_ms'], took_s, result))
        if self.args.verbose:
            print('%s: %.0f ms, control %.0f ms, in %.1f s' % (
                what, changed['longest_gap_ms'], control['longest_gap_ms'],
                took_s), flush=True)

    def add(self, *new: Member) -> None:
        first = self.members[0]
        own = [self.e.line(first)] if len(self.members) == 1 else []
        first.corral('server', 'add', *own, *map(self.e.line, new))
        self.members = self.members + list(new)

    def one_of(self, leads: bool) -> Member:
        leader = self.e.leader()
        return leader if leads else \
            [m for m in self.members if m is not leader][-1]

    def without(self, member: Member) -> Member:
        return [m for m in self.members if m is not member][0]

    def remove(self, member: Member, leads: bool) -> None:
        self.without(member).corral('server', 'remove', str(member.id))
        self.members = [m for m in self.members if m is not member]
        if leads:
            another_leader(self.e, member)

    def replace(self, member: Member) -> None:
        member.stop()
        member.wipe()
        member.start()
        self.without(member).corral('server', 'replace', str(member.id))

    def run(self) -> None:
        servers = self.e.servers
        servers[0].start()
        servers[0].wait_serving()
        for joining in servers[1:]:
            joining.start()
        self.measure('one server becomes three',
                     lambda: self.add(*servers[1:3]))
        self.e.alone = False  # From now on, an empty server joins the others.
        self.measure('three become five', lambda: self.add(*servers[3:]))
        for name, leads in (('a follower', False), ('the leader', True)):
            member = self.one_of(leads)
            self.measure(name + ' is removed',
                         lambda: self.remove(member, leads))
            member.stop()
        old = list(self.members)
        while old:  # Replace the leader last.
            leader = self.e.leader()
            member = [m for m in old if m is not leader or len(old) == 1][0]
            old.remove(member)
            self.measure('%s is replaced' % (
                'the leader' if member is leader else 'a follower'),
                lambda: self.replace(member))


def main() -> int:
    args = Options(__doc__, rounds=10, rate=1000.0, connections=12,
                   verbose=False).parse_args()
    seen: Dict[str, List[Seen]] = {what: [] for what in BARS}
    for _ in range(args.rounds):
        with Growing(servers=SERVERS, config=CONFIG) as e:
            Round(e, args, seen).run()

    verdict = Verdict()
    table = Table('change', 'times', 'median gap, ms', 'worst',
                  'without a change: median', 'worst', 's, median',
                  'writes acknowledged')
    for what, found in seen.items():
        gaps = [s.gap_ms for s in found]
        control = [s.control_ms for s in found]
        table.row(what, len(found), statistics.median(gaps), max(gaps),
                  statistics.median(control), max(control),
                  statistics.median(s.took_s for s in found),
                  total([s.result for s in found], 'operations'))
    for what, found in seen.items():
        median = statistics.median(s.gap_ms for s in found)
        verdict.bar('%s: median <= %d ms: %.0f' % (what, BARS[what], median),
                    median <= BARS[what])
    wrong = [w for found in seen.values() for s in found
             for w in wrongs(s.result)]
    verdict.bar('nothing lost or expired%s' % ''.join(
        ': ' + w for w in wrong), not wrong)
    return verdict.status()


if __name__ == '__main__':
    sys.exit(main())
