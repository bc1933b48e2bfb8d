#!/usr/bin/env python3
"""What losing the leader of three servers costs: the longest time without an
acknowledged write, over all connections, when it is killed, stopped cleanly or
frozen, under a fixed rate of writes. Each acknowledged write is looked for at
the end, sessions are counted, and a leader that thaws is asked for old news.

    tests/bench/failover.py [--apache] [--names] [--tls] [--check] [--only kill,...] ...

--tls: the same beside it with TLS and a shared
secret between the servers. --names: the same beside it with servers that
know each other by names, and no name server from before each fault until there
is another leader; for that it needs root and namespaces of its own. --check: a
few of each, and only what must never be (a lost write, an expired session, a
stale read) fails; else Corral's times have bars, too."""

import os
import statistics
import sys
import tempfile
import time

import names
from benchlib import Options, Table
from rig import (Gap, Verdict, another_leader, ensemble, kinds, total,
                 wait_all_in_sync, wait_in_sync, wait_writing, wrongs)
from harness import zkwire  # rig knows where it is
from harness.certificates import between_servers

# name: what is done, bars of the median and of the worst, in ms
FAULTS = {
    'kill': ('kill -9 of the leader', 150, 500),
    'term': ('SIGTERM of the leader', 50, None),
    'stop': ('SIGSTOP of the leader', None, 1000),
}

NO_NAMES_MS = 10000


class Trouble(Exception):
    """Something without which nothing can be measured."""


def next_leader(e, old, args):
    """Then the name server, which had gone with the old one, is back."""
    found = another_leader(e, old)
    if args.name_server:
        args.name_server.there()
    return found


def begin(gap, name, args):
    if args.name_server:
        args.name_server.gone()
    gap.mark(name)


def kill_or_term(e, name, number, args):
    """One load over all faults: its sessions live through them all."""
    with Gap(e.servers, '-c %d -r %g' % (args.connections, args.rate)) as gap:
        for i in range(number):
            leader = e.leader()
            begin(gap, '%s %d' % (name, i), args)
            if name == 'kill':
                leader.kill()
            else:
                leader.stop()
            next_leader(e, leader, args)
            leader.start()
            wait_in_sync(e, leader)
            wait_writing(e)
        result = gap.finish()
    return [m['longest_gap_ms'] for m in result['marks'][1:]], [result]


def stop(e, number, args):
    """One load for each: the connections of the frozen server hang as long as
    it does, so they must be some, not all."""
    gaps, results = [], []
    for _ in range(number):
        with Gap(e.servers,
                 '-c %d -r %g' % (args.connections, args.rate)) as gap:
            leader = e.leader()
            witness = Witness(e, leader)
            begin(gap, 'stop', args)
            leader.pause()
            try:
                frozen_until = time.monotonic() + args.frozen
                other = next_leader(e, leader, args)
                witness.write_elsewhere(other)
                witness.ask()
                # The stop has a length that is part of what is measured.
                time.sleep(max(frozen_until - time.monotonic(), 0))
            finally:
                leader.resume()
            stale = witness.hear()
            wait_in_sync(e, leader)
            stale += witness.fresh(leader)
            wait_writing(e)
            result = gap.finish()
        result['stale'] = stale
        gaps.append(result['marks'][1]['longest_gap_ms'])
        results.append(result)
    return gaps, results


class Witness:
    """Sessions on the leader that will be frozen, each with a key of its own.
    While it is frozen the keys are changed elsewhere, and the sessions ask.
    When it thaws it may close them, or answer in their order."""

    COUNT = 5

    def __init__(self, e, leader):
        self.e = e
        self.seen = []  # (connection, path, number, zxid) of each session
        self.newest = 0
        for i in range(self.COUNT):
            conn = zkwire.Conn(leader.address)
            if not conn.handshake():
                raise Trouble('%r refuses a session' % leader)
            path = '/witness-%d' % i
            conn.call(1, 'create', path=path, data=b'0')
            reply, _ = conn.call(2, 'setData', path=path, data=b'1')
            if reply is None or reply[2] != 0:
                raise Trouble('%r: setData: %r' % (leader, reply))
            self.seen.append((conn, path, 1, reply[1]))

    def write_elsewhere(self, server):
        conn = zkwire.Conn(server.address)
        try:
            if not conn.handshake():
                raise Trouble('%r refuses a session' % server)
            for number in (2, 3):
                for _, path, _, _ in self.seen:
                    reply, _ = conn.call(number, 'setData', path=path,
                                         data=b'%d' % number)
                    if reply is None or reply[2] != 0:
                        raise Trouble('%r: setData: %r' % (server, reply))
                self.newest = number
            conn.call(9, 'closeSession')
        finally:
            conn.close()

    def ask(self):
        """A read, and one behind a sync; no answer is waited for."""
        for conn, path, _, _ in self.seen:
            conn.send_request(10, 'getData', path=path)
            conn.send_request(11, 'sync', path=path)
            conn.send_request(12, 'getData', path=path)

    def hear(self):
        """What the thawed server makes of them; texts of what is stale."""
        stale = []
        for conn, path, number, zxid in self.seen:
            for xid in (10, 11, 12):
                reply = conn.read_reply(60)
                if reply is None or reply[2] != 0:
                    break  # closed, or refused: the client asks elsewhere
                if reply[1] < zxid:
                    stale.append('%s: zxid 0x%x after 0x%x' % (
                        path, reply[1], zxid))
                zxid = reply[1]
                if xid == 11:
                    number = self.newest
                elif int(reply[3]['data']) < number:
                    stale.append('%s: %d %s' % (
                        path, int(reply[3]['data']),
                        'was read before: %d' % number if xid == 10 else
                        'behind a sync, %d was acknowledged' % number))
            conn.close()
        self.seen = [(None, path, 0, 0) for _, path, _, _ in self.seen]
        return stale

    def fresh(self, server):
        """It follows again: behind a sync nothing is missing."""
        stale = []
        conn = zkwire.Conn(server.address)
        try:
            if not conn.handshake():
                raise Trouble('%r refuses a session' % server)
            for _, path, _, _ in self.seen:
                conn.call(1, 'sync', path=path)
                reply, _ = conn.call(2, 'getData', path=path)
                if reply is None or reply[2] != 0:
                    raise Trouble('%r: %s: %r' % (server, path, reply))
                if int(reply[3]['data']) != self.newest:
                    stale.append('%s: %d, %d is the newest' % (
                        path, int(reply[3]['data']), self.newest))
                conn.call(3, 'delete', path=path)
            conn.call(9, 'closeSession')
        finally:
            conn.close()
        return stale


def one_fault(table, e, kind, name, number, args, verdict):
    text, median_bar, worst_bar = FAULTS[name]
    wait_all_in_sync(e)
    try:
        gaps, results = stop(e, number, args) if name == 'stop' else \
            kill_or_term(e, name, number, args)
    except Trouble as trouble:
        verdict.bar('%s, %s: %s' % (kind, text, trouble), False)
        return
    server = kind + (', by names' if args.name_server else '') + \
        (', TLS' if 'sslQuorum' in e.config else '')
    table.row(
        text, server, len(gaps), round(statistics.median(gaps)),
        round(max(gaps)),
        total(results, 'operations'), total(results, 'resumed'),
        total(results, 'retried'), total(results, 'expired'),
        sum(total(results, w) for w in ('lost', 'twice', 'zxids_back',
                                        'refused', 'unverified',
                                        'unanswered')),
        '-' if name != 'stop' else sum(len(r['stale']) for r in results))
    if args.verbose:
        print('gaps in ms:', ' '.join('%.0f' % g for g in gaps))
        for r in results:
            for text in r.get('stale', ()):
                print('stale:', text)
    if kind != 'corral':
        return
    wrong = [w for r in results for w in wrongs(r) + r.get('stale', [])]
    verdict.bar('%s, %s: nothing lost, stale or expired%s' % (
        server, text, ''.join(': ' + w for w in wrong)), not wrong)
    if args.check:
        # Who waits for a name server does so for many seconds.
        if args.name_server:
            verdict.bar('%s, %s: no waiting for names: %.0f ms' % (
                server, text, max(gaps)), max(gaps) < NO_NAMES_MS)
        return
    if median_bar:
        verdict.bar('%s: median <= %d ms: %.0f' % (
            text, median_bar, statistics.median(gaps)),
            statistics.median(gaps) <= median_bar)
    if worst_bar:
        verdict.bar('%s: worst <= %d ms: %.0f' % (text, worst_bar, max(gaps)),
                    max(gaps) <= worst_bar)


def main():
    parser = Options(__doc__, only=list(FAULTS), rate=1000.0, connections=12,
                     verbose=False)
    parser.add('apache', False, 'the same with Apache before it')
    parser.add('names', False,
               'the same behind it with names, without a name server')
    parser.add('tls', False, 'the same behind it with TLS between servers')
    parser.add('check', False, 'run the short test for CI')
    parser.add('kills', 20, 'the number of SIGKILL faults')
    parser.add('terms', 20, 'the number of SIGTERM faults')
    parser.add('stops', 10, 'the number of SIGSTOP faults')
    parser.add('frozen', 3.0, 'seconds of a SIGSTOP; with Apache 20')
    args = parser.parse_args()
    if args.names and not names.enter():
        print('no namespaces here: nothing by names')
        args.names = False
    if args.check:
        args.kills, args.terms, args.stops = 3, 1, 1
    counts = {'kill': args.kills, 'term': args.terms, 'stop': args.stops}
    verdict = Verdict()
    table = Table('fault', 'server', 'times', 'median gap, ms', 'worst',
                  'writes acknowledged', 'sessions resumed',
                  'writes sent again', 'expired', 'lost, twice, unanswered',
                  'stale reads')
    place = tempfile.TemporaryDirectory(prefix='corral-test-')
    sides = [(kind, None, '') for kind in kinds(args.apache)]
    if args.tls:
        sides.append(('corral', None, between_servers(
            os.path.join(place.name, 'certificates'), ['127.0.0.1'])))
    if args.names:
        sides.append(('corral', names.NameServer(), ''))
    for kind, args.name_server, config in sides:
        # Apache notices a frozen leader by its syncLimit.
        if kind == 'apache':
            frozen, args.frozen = args.frozen, max(args.frozen, 20)
        with ensemble(kind, config=config,
                      names=args.name_server and 'z%d.test') as e:
            for name in args.only:
                if args.check and args.name_server and name != 'kill':
                    continue  # what else there is to see takes too long for CI
                if counts[name]:
                    one_fault(table, e, kind, name, counts[name], args,
                              verdict)
        if kind == 'apache':
            args.frozen = frozen
        if args.name_server:
            args.name_server.close()
    place.cleanup()
    return verdict.status()


if __name__ == '__main__':
    sys.exit(main())
