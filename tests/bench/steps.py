#!/usr/bin/env python3
"""Measures the longest step of the event loop that each client operation can
cause, with the requests of tests/harness/expensive_requests.py.

    tests/bench/steps.py [--no-audit] [OPERATION...]

In addition to the operations, you can name the cases largestMulti (as many
operations as fit into a request), largestMultiRead (262,144 operations),
largestReadFrame (a multiRead of 16 MB) and failingDeletes. The case
removeRecursive deletes 10,000 znodes.

A step is all work between two waits for events, and is measured
in CPU time on each of three servers. Each operation is sent to the leader and
to a follower, in three rounds, and the table shows the median of the rounds.
The audit log is enabled unless --no-audit is given. Exits with 1 if an
operation exceeds the target of 20 ms."""

import statistics
import sys
import tempfile
from typing import List

from admin_query_cost import Loops
from benchlib import Options, Table
from harness import expensive_requests as table
from harness.ensemble import Ensemble

TARGET_MS = 20
ROUNDS = 3
BUCKET_MS = 0.01  # as in loop_time.c


def longest_step_ms(name: str, requests: List[bytes], ensemble: Ensemble,
                    loops: Loops) -> float:
    longest = 0
    for member in (ensemble.leader(), ensemble.followers()[0]):
        client = table.connect(name, member.address)
        before = loops.read(ensemble)
        table.check_errors(name, table.send(client, requests))
        table.disconnect(name, client)
        for server in ensemble.servers:  # Wait until all have applied it.
            other = table.Client(server.address, logins=0)
            table.disconnect('sync', other)
        for old, new in zip(before, loops.read(ensemble)):
            longest = max([longest] + [bucket for bucket in range(len(new))
                                       if new[bucket] > old[bucket]])
    return longest * BUCKET_MS


def main() -> int:
    parser = Options(__doc__)
    parser.add_argument('operations', nargs='*', metavar='OPERATION')
    parser.add('no-audit', False, 'disable the audit log')
    args = parser.parse_args()
    if args.no_audit:
        table.CONFIG = table.CONFIG.replace('audit.enable=true',
                                            'audit.enable=false')
    unknown = set(args.operations) - set(table.CASES)
    if unknown:
        sys.exit('unknown operation: ' + ', '.join(sorted(unknown)))
    worst = 0.0
    with tempfile.TemporaryDirectory() as directory:
        loops = Loops(directory)
        with table.start(loops.env) as ensemble:
            table.build(ensemble.leader().address)
            output = Table('Operation', 'Longest step (ms of CPU time)')
            for name in args.operations or table.CASES:
                requests = table.CASES[name]()
                step_ms = statistics.median(
                    longest_step_ms(name, requests, ensemble, loops)
                    for _ in range(ROUNDS))
                worst = max(worst, step_ms)
                output.row(name, '%.1f' % step_ms)
    return 1 if worst > TARGET_MS else 0


if __name__ == '__main__':
    sys.exit(main())
