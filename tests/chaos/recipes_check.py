"""Judges the histories of recipes.py: lists of rows (dicts, as worker.h says,
sorted by t), each function giving the violations as texts.

All times are of one clock, and what a row says was so before it was written; of
a look (a, b) it was so at a moment between a and b. A worker that was killed
may have done what it said it was about to do, or not. A session that ends takes
until then to be gone for the others."""

import collections
from typing import Any, Dict, List, Optional, Tuple

Row = Dict[str, Any]
OK = 'CORRAL_OK'
TIMED_OUT = 'CORRAL_OPERATION_TIMEOUT'
LOST = 'CORRAL_LOST'
INFINITE = float('inf')
SLACK_US = 150000  # a take that runs out of time may have had an item so long
BEHIND_US = 1000000
NOTICED_US = 1500000  # a connection that is silent is given up in this time
FRESH_US = 500000  # a server without a fault knows what was done so long ago
# The time for which tickets may keep a free item from being taken. The library
# allows a second, and the rest is for slow workers.
RESERVED_US = 2000000


def who(row):
    return (row['w'], row['i'])


def key_of(row):
    return (row['w'], row['i'], row['n'])


def text_of(key):
    return 'worker %d.%d step %d' % key


# ---- what is held

class Hold:
    """One claim or one taken item, as its holder saw it."""

    def __init__(self, key):
        self.key = key
        self.kind = ''
        self.token = None
        self.first = self.last = None  # looks that saw it held: (a, b)
        self.over = False
        self.findings = []

    def look(self, row):
        if not row['held']:
            self.over = True
            return
        if self.over:
            self.findings.append('%s: held again at %d, after it was lost' % (
                text_of(self.key), row['b']))
        self.first = self.first or (row['a'], row['b'])
        self.last = (row['a'], row['b'])

    @property
    def start(self):
        """It was held from here on at the latest."""
        return self.first[1] if self.first else INFINITE

    @property
    def end(self):
        """It was held until here at least."""
        return self.last[0] if self.last else -INFINITE

    def before(self, other):
        """Held at a moment before all of the other's."""
        return self.first and other.first and self.first[1] < other.first[0]

    def __str__(self):
        return '%s (%s, token %s, held %s to %s)' % (
            text_of(self.key), self.kind, self.token, self.start, self.end)


def overlaps(holds, conflict):
    """Finds moments at which those who hold conflict; conflict(list) gives
    why, or None."""
    findings = []
    active = []
    for hold in sorted((h for h in holds if h.start < h.end),
                       key=lambda h: h.start):
        active = [other for other in active if other.end > hold.start]
        active.append(hold)
        why = conflict(active)
        if why:
            findings.append('%s at %d: %s' % (why, hold.start, '; '.join(
                map(str, active))))
    return findings


def exclusive(hold):
    return hold.kind not in ('read', 'lease')


def claim_conflict(leases):
    def conflict(active):
        if any(exclusive(hold) for hold in active) and len(active) > 1:
            return 'held together'
        if len(active) > leases and active[0].kind == 'lease':
            return '%d leases of %d held' % (len(active), leases)
        return None
    return conflict


def read_claims(rows):
    holds, kinds = {}, {}
    for row in rows:
        if row['e'] == 'ask':
            kinds[key_of(row)] = row['kind']
        elif row['e'] == 'got':
            hold = holds[key_of(row)] = Hold(key_of(row))
            hold.kind = kinds[hold.key]
            hold.token = row['token']
        elif row['e'] == 'look' and key_of(row) in holds:
            holds[key_of(row)].look(row)
    return holds


def check_claims(rows, leases):
    """Lock, election, read-write lock, semaphore."""
    holds = read_claims(rows)
    every = list(holds.values())
    findings = [text for hold in every for text in hold.findings]
    findings += overlaps(every, claim_conflict(leases))
    findings += tokens_in_order([h for h in every if h.first])
    findings += foreign_writes(rows, holds)
    findings += register_in_order(rows)
    findings += writes_of_former_holders(rows)
    return findings


def tokens_in_order(holds):
    findings = []
    by_token = {}
    for hold in holds:
        if not hold.token or hold.token < 0:
            findings.append('%s has no token' % hold)
        elif hold.token in by_token:
            findings.append('%s and %s have one token' % (
                hold, by_token[hold.token]))
        by_token[hold.token] = hold
    holds = sorted(holds, key=lambda h: h.first[1])
    for i, earlier in enumerate(holds):
        for later in holds[i + 1:]:
            if (exclusive(earlier) or exclusive(later)) and \
                    earlier.before(later) and earlier.token > later.token:
                findings.append('the later one has the smaller token: %s; %s'
                                % (earlier, later))
    return findings


def foreign_writes(rows, holds):
    """Who saw another one's write in the register, or a change while nobody
    may write, must not believe to hold afterwards."""
    findings = []
    seen = {}
    for row in rows:
        if row['e'] == 'foreign':
            seen[key_of(row)] = row
        elif row['e'] == 'look' and key_of(row) in seen:
            foreign = seen.pop(key_of(row))
            if row['held'] and row['a'] >= foreign['t']:
                findings.append(
                    'held after a write with token %d was seen: %s' % (
                        foreign['token'], holds[key_of(row)]))
    return findings


def writes_of_former_holders(rows: List[Row]) -> List[str]:
    """Finds unguarded writes that were applied after a later holder's write.
    The campaigns never delete a holder's znode, which would permit them."""
    findings = []
    latest = None
    for row in sorted((row for row in rows if row['e'] == 'plain'),
                      key=lambda row: int(row['version'])):
        if latest and row['token'] < latest['token']:
            findings.append('former holder %s wrote after its successor %s' % (
                text_of(key_of(row)), text_of(key_of(latest))))
        else:
            latest = row
    return findings


def register_in_order(rows):
    writes = {}
    findings = []
    for row in rows:
        if row['e'] == 'wrote' and row['code'] == OK:
            if row['version'] in writes:
                findings.append('version %d of the register written twice' %
                                row['version'])
            writes[row['version']] = row
    last = None
    for _, row in sorted(writes.items()):
        if last and row['token'] < last['token']:
            findings.append('token %d written after token %d (%s, %s)' % (
                row['token'], last['token'], text_of(key_of(row)),
                text_of(key_of(last))))
        last = row
    return findings


def check_jobs(rows: List[Row], timeout_ms: int) -> Tuple[List[str], int, int]:
    """A worker that dies with its lock keeps it until its job ends (x-job), or
    until it may have been lost: two thirds of a time-out after the worker's
    start at the earliest. Also returns how many such holds there were, and
    after how many another worker had the lock before any time-out."""
    holds = read_claims(rows)
    starts = {who(row): row['t'] for row in rows if row['e'] == 'start'}
    jobs = {who(row): row['t'] for row in rows if row['e'] == 'x-job'}
    released = {key_of(row) for row in rows if row['e'] == 'release'}
    findings: List[str] = []
    outlived = freed = 0
    for key, hold in holds.items():
        if key in released or hold.over or not hold.first or \
                key[:2] not in jobs:
            continue
        start = starts[key[:2]]
        kept = min(jobs[key[:2]], start + timeout_ms * 2000 // 3)
        after = min((other for other in holds.values() if hold.before(other)),
                    key=lambda other: other.start, default=None)
        outlived += kept > hold.end
        if after is not None and after.start < kept:
            findings.append('held while the job of a dead holder lived, until '
                            '%d: %s; %s' % (kept, hold, after))
        elif after is not None and after.start < start + timeout_ms * 1000:
            freed += 1
    return findings, outlived, freed


# ---- shares of a job

def check_partition(rows: List[Row]) -> List[str]:
    """Each share is a lock of its own."""
    holds = read_claims(rows)
    findings = [text for hold in holds.values() for text in hold.findings]
    shares: Dict[int, List[Hold]] = collections.defaultdict(list)
    for row in rows:
        if row['e'] == 'got':
            shares[row['share']].append(holds[key_of(row)])
    for share, every in sorted(shares.items()):
        findings += ['share %d: %s' % (share, text) for text in
                     overlaps(every, claim_conflict(1)) +
                     tokens_in_order([h for h in every if h.first])]
    return findings


def uneven(owners: List[str], members: List[str], count: int) -> Optional[str]:
    """Why the shares are not spread evenly over all members, or None."""
    had = collections.Counter(owners)
    least, more = divmod(count, len(members))
    if sorted(had[member] for member in members) == \
            [least] * (len(members) - more) + [least + 1] * more:
        return None
    return '%d of %d shares are held: %s' % (len(owners), count, dict(had))


# ---- queues

class Item:
    def __init__(self, name):
        self.name = name
        self.put_at = INFINITE
        self.put_done = INFINITE  # known to be in from here on
        self.priority = None
        self.nodes = set()
        self.marked_at = INFINITE  # not before
        self.taken = []            # rows
        self.finished = []         # rows that say so


class Takes:
    """The takes of which nobody knows what they marked."""

    def __init__(self):
        self.unknown = []  # (from, to): may have marked one item each
        # (worker, from, to, tickets) of the takes with a known result
        self.completed = []

    def during(self, until):
        return sum(1 for start, end in self.unknown
                   if start < until and end > until - BEHIND_US)

    def overlapping(self, begun, done):
        """Counts the tickets that a take may have seen in one listing. Each
        worker has one take at a time, and the take's own worker is omitted."""
        tickets = collections.defaultdict(int)
        own = 0
        for worker, start, end, count in self.completed:
            if start < done and end > begun:
                tickets[worker] = max(tickets[worker], count)
            if (start, end) == (begun, done):
                own = count
        return sum(tickets.values()) - own


def disturbed(rows):
    """worker -> times at which something was wrong with it."""
    times = collections.defaultdict(list)
    for row in rows:
        if row['e'] in ('x-pause', 'x-resume', 'x-kill', 'state'):
            times[row['w']].append(row['t'])
    return times


def in_vain(row, start, trouble, spans):
    """Whether a take from start to this row ran out of time with all well, so
    that it marked nothing, but perhaps at its end."""
    return row['code'] == TIMED_OUT and not any(
        start <= t <= row['t'] + NOTICED_US for t in trouble) and not any(
            begun < row['t'] and end > start for begun, end in spans)


def read_queue(rows):
    items = {}
    takes = {}
    lost_since = {}
    unknown = Takes()
    trouble = disturbed(rows)
    spans = troubled(rows)

    def item(name):
        return items.setdefault(name, Item(name))

    def complete(row, start):
        # Each lost connection can leave a duplicate of the take's ticket.
        tickets = 1 + sum(start <= t <= row['t'] for t in trouble[row['w']])
        unknown.completed.append((row['w'], start, row['t'], tickets))

    for row in rows:
        event = row['e']
        if event == 'put':
            item(row['item']).put_at = row['t']
            item(row['item']).priority = row['priority']
        elif event == 'is-put' and row['code'] == OK:
            item(row['item']).put_done = row['t']
        elif event == 'take':
            takes[key_of(row)] = row
        elif event == 'taken':
            start = takes.pop(key_of(row))['t']
            one = item(row['item'])
            one.nodes.add(row['name'])
            one.marked_at = min(one.marked_at, start)
            one.taken.append((start, row['t']))
            complete(row, start)
        elif event == 'state':
            lost_since[who(row)] = \
                row['t'] if row['state'] == 'lost' else INFINITE
        elif event == 'not-taken':
            start = takes.pop(key_of(row))['t']
            if row['code'] == LOST and \
                    lost_since.get(who(row), INFINITE) < start:
                continue  # The take has failed without sending a request.
            complete(row, start)
            unknown.unknown.append(
                (row['t'] - SLACK_US, row['t'])
                if in_vain(row, start, trouble[row['w']], spans)
                else (start, INFINITE))
        elif event == 'finished' and row['code'] == OK:
            item(row['item']).finished.append(row)
    unknown.unknown += [(row['t'], INFINITE) for row in takes.values()]
    return items, unknown


def finish_outcomes(rows):
    """item -> whether a finish of it may have happened without a word."""
    asked = {}
    maybe = set()
    for row in rows:
        if row['e'] == 'finish':
            asked[key_of(row)] = row['item']
        elif row['e'] == 'finished' and key_of(row) in asked:
            item = asked.pop(key_of(row))
            if row['code'] not in (OK, LOST):
                maybe.add(item)
    return maybe | set(asked.values())


def check_queue(rows, remaining):
    """remaining: (node, item) of each entry that is left at the end."""
    items, takes = read_queue(rows)
    spans = troubled(rows)
    maybe_finished = finish_outcomes(rows)
    left = collections.Counter(item for _, item in remaining)
    for node, item in remaining:
        if item in items:
            items[item].nodes.add(node)
    findings = ['an item that nobody put: %r' % item
                for item in left if item not in items]
    for item in items.values():
        findings += check_item(item, left[item.name], maybe_finished)
    findings += queue_order(items.values(), takes, spans)
    findings += overlaps_of_items(rows)
    return findings


def check_item(item, left, maybe_finished):
    findings = []
    if item.put_at == INFINITE:
        findings.append('%s was taken, and nobody put it' % item.name)
    if len(item.nodes) > 1:
        findings.append('%s was put once and is there twice: %s' % (
            item.name, sorted(item.nodes)))
    if len(item.finished) > 1:
        findings.append('%s was finished twice, by %s' % (
            item.name, ' and '.join(text_of(key_of(row))
                                    for row in item.finished)))
    if item.finished and left:
        findings.append('%s was finished and is still there' % item.name)
    if item.put_done < INFINITE and not left and not item.finished and \
            item.name not in maybe_finished:
        findings.append('%s was put, is gone, and nobody finished it' %
                        item.name)
    return findings


def troubled(rows):
    """(from, to) of what was done to servers, until they are fresh again."""
    spans = []
    for row in rows:
        if row['e'] == 'x-server':
            spans.append([row['t'], INFINITE])
        elif row['e'] == 'x-server-back':
            for span in spans:
                span[1] = min(span[1], row['t'] + 2 * FRESH_US)
    return spans


def comes_first(a, b, spans):
    """Whether whoever takes b must see a, and take that: a is in each state of
    the tree that has b, or has long been there and is of a better priority."""
    if a.put_done <= b.put_at:
        return a.priority <= b.priority
    begun, done = min(b.taken)
    return a.priority < b.priority and a.put_done + FRESH_US < begun and \
        not any(start < done and end > a.put_done for start, end in spans)


def queue_order(items, takes, spans):
    """b was taken while a, which must come first, was there and had never been
    marked: as many a as there are takes that may have marked one are let pass.
    A take also skips one item for the ticket of each concurrent worker, but
    without a server fault, no item may be skipped for over RESERVED_US."""
    findings = []
    known = [item for item in items if item.put_done < INFINITE]
    skipped_since = {}
    for b in sorted((item for item in items if item.taken),
                    key=lambda item: min(item.taken)[1]):
        begun, at = min(b.taken)  # the first time
        before = [a for a in known if a is not b and a.marked_at > at and
                  comes_first(a, b, spans)]
        overdue = [
            since for a in before
            if (since := skipped_since.setdefault(a.name, at)) <
            begun - RESERVED_US and
            not any(start < at and end > since for start, end in spans)]
        if len(overdue) > takes.during(at) or \
                len(before) > takes.during(at) + takes.overlapping(begun, at):
            findings.append('%s (priority %s) was taken at %d before %s' % (
                b.name, b.priority, at, ', '.join(
                    '%s (%s)' % (a.name, a.priority) for a in before)))
    return findings


def overlaps_of_items(rows):
    """No two hold one item at one time."""
    holds = collections.defaultdict(dict)
    for row in rows:
        if row['e'] == 'look' and 'item' in row:
            of_item = holds[row['item']]
            if key_of(row) not in of_item:
                of_item[key_of(row)] = Hold(key_of(row))
                of_item[key_of(row)].kind = 'item ' + row['item']
            of_item[key_of(row)].look(row)
    findings = []
    for of_item in holds.values():
        findings += [text for hold in of_item.values()
                     for text in hold.findings]
        findings += overlaps(of_item.values(), lambda active:
                             'taken together' if len(active) > 1 else None)
    return findings


# ---- barriers

def check_barrier(rows):
    """Nobody passes a barrier that nobody has begun to lift."""
    lifted = {}
    findings = []
    for row in rows:
        if row['e'] == 'lift':
            lifted.setdefault(row['round'], row['t'])
        elif row['e'] == 'passed' and row['code'] == OK and \
                row['round'] not in lifted:
            findings.append('worker %d.%d passed barrier %d, which stands' % (
                who(row) + (row['round'],)))
    return findings


class Attempt:
    """To go through a double barrier once."""

    def __init__(self, key, at):
        self.key = key
        self.enter_at = at
        self.code = None  # of enter; None: nobody knows
        self.entered_at = self.leave_at = self.left_at = INFINITE
        self.gone_at = INFINITE  # or may be, with its session
        self.session = None
        # A member can be counted in a round, expire without learning that,
        # and then wait for a later round in its new session.
        self.may_have_expired = False

    def may_be_in(self):
        return self.code != TIMED_OUT or self.may_have_expired

    def excused(self, at):
        return self.gone_at <= at


def read_attempts(rows):
    rounds = collections.defaultdict(dict)
    open_of = {}
    connected_at = {row['s']: row['t'] for row in rows
                    if row.get('state') == 'connected' and 's' in row}
    lost_for_good = set()
    for row in rows:
        event = row['e']
        if event == 'enter':
            attempt = Attempt(key_of(row), row['t'])
            rounds[row['round']][key_of(row)] = attempt
            open_of[row['w']] = attempt
            attempt.session = row.get('s')
        elif event == 'entered':
            attempt = rounds[row['round']][key_of(row)]
            attempt.code, attempt.entered_at = row['code'], row['t']
            attempt.may_have_expired = attempt.session in lost_for_good
        elif event == 'leave':
            rounds[row['round']][key_of(row)].leave_at = row['t']
        elif event == 'left' and row['code'] == OK:
            rounds[row['round']][key_of(row)].left_at = row['t']
        elif row.get('state') == 'lost' and \
                connected_at.get(row.get('s'), 0) > row['t']:
            continue  # A member still counts if its session survives.
        elif row['w'] in open_of and (
                event in ('x-kill', 'x-pause', 'die') or
                event == 'state' and row['state'] in ('lost', 'expired')):
            attempt = open_of[row['w']]
            attempt.gone_at = min(attempt.gone_at, row['t'])
            if event == 'state' and 's' in row:
                lost_for_good.add(row['s'])
    return rounds


def check_double(rows, count):
    """Nobody is in before count are, who then all are; nobody is out while
    another one is in."""
    findings = []
    for number, attempts in sorted(read_attempts(rows).items()):
        inside = [a for a in attempts.values() if a.code == OK]
        if not inside:
            continue
        first = min(a.entered_at for a in inside)
        came = [a for a in attempts.values()
                if a.enter_at < first and a.may_be_in()]
        if len(came) < count:
            findings.append(
                'round %d: %s was let in at %d when %d of %d had come' % (
                    number, text_of(min(inside, key=lambda a:
                                        a.entered_at).key),
                    first, len(came), count))
        for one in inside:
            findings += stays(number, one, came if len(came) == count else [])
    return findings


def stays(number, one, came):
    """Who of those that came with it had not begun to leave when it was let
    out."""
    if one.left_at == INFINITE or one.may_have_expired:
        return []
    return ['round %d: %s was let out at %d while %s was in' % (
        number, text_of(one.key), one.left_at, text_of(other.key))
        for other in came if other.code == OK and
        other.leave_at > one.left_at and not other.excused(one.left_at)]


# ---- membership, counter, cache

class Picture:
    """A group as one of its watchers is told of it."""

    def __init__(self, name):
        self.name = name
        self.members = {}
        self.known = False
        self.findings = []

    def tell(self, row):
        change, name = row['change'], row['name']
        if change == 'known':
            self.known = True
        elif change == 'left':
            if self.members.pop(name, None) is None:
                self.wrong(row, 'was not there')
        else:
            if (name in self.members) != (change == 'changed'):
                self.wrong(row, 'was there' if change == 'joined'
                           else 'was not there')
            self.members[name] = row['data']

    def wrong(self, row, why):
        self.findings.append('%s was told at %d: %s %s, who %s' % (
            self.name, row['t'], row['name'], row['change'], why))


def read_pictures(rows):
    """worker -> the picture of its present life and session."""
    pictures = {}
    findings = []
    for row in rows:
        if row['e'] == 'watching':
            pictures[row['w']] = Picture('worker %d.%d' % who(row))
        elif row['e'] == 'saw':
            picture = pictures[row['w']]
            picture.tell(row)
            findings += picture.findings
            picture.findings = []
    return pictures, findings


def group_differences(rows, live, tree):
    """Why the group is not yet as it must be: of the live workers those with
    an even number are in (tree: name -> data), and all see that."""
    wanted = {'w%d' % worker for worker in live if worker % 2 == 0}
    if {name for name in tree if not name.startswith('pad')} != wanted:
        return 'in the tree are %s, alive and in %s' % (
            sorted(tree), sorted(wanted))
    pictures, _ = read_pictures(rows)
    for worker in live:
        picture = pictures.get(worker)
        if picture is None or not picture.known:
            return 'worker %d does not know the group' % worker
        if picture.members != tree:
            return 'worker %d sees %s, there is %s' % (
                worker, picture.members, tree)
    return None


def check_group(rows):
    return read_pictures(rows)[1]


def sums(numbers):
    reached = {0}
    for number in numbers:
        reached |= {one + number for one in reached}
    return reached


def check_counter(rows, final):
    """Each known addition took the counter from value - add to value; what lies
    between these steps are additions of which nobody knows."""
    asked, known, findings = {}, [], []
    for row in rows:
        if row['e'] == 'add':
            asked[key_of(row)] = row
        elif row['e'] == 'added':
            begun = asked.pop(key_of(row))
            if row['code'] == OK:
                known.append((row['value'] - row['add'], row['value'],
                              begun['t'], row['t'], key_of(row)))
            elif row['add']:
                asked[key_of(row)] = row
    unknown = [row['add'] for row in asked.values() if row['add']]
    findings += counter_steps([k for k in known if k[0] != k[1]], unknown,
                              final)
    findings += counter_times(known)
    return findings


def counter_steps(steps, unknown, final):
    findings = []
    at = 0
    gap = 0
    for low, high, _, _, key in sorted(steps):
        if low < at:
            findings.append('%s counted from %d to %d, which was counted '
                            'already up to %d' % (text_of(key), low, high, at))
        gap += max(low - at, 0)
        at = max(at, high)
    if final < at:
        findings.append('the counter is at %d, and was at %d' % (final, at))
    gap += max(final - at, 0)
    if gap not in sums(unknown):
        findings.append('the counter is at %d: %d more than is known, and of '
                        'unknown additions there are %s' % (
                            final, gap, sorted(unknown)))
    return findings


def counter_times(known):
    """Never back: what was asked after an answer is not below it."""
    findings = []
    highest = (-1, None)
    answers = sorted(known, key=lambda k: k[3])
    at = 0
    for low, high, begun, _, key in sorted(known, key=lambda k: k[2]):
        while at < len(answers) and answers[at][3] < begun:
            highest = max(highest, (answers[at][1], answers[at][4]))
            at += 1
        # A plain read may be of a server that is behind.
        if low != high and low < highest[0]:
            findings.append('%s counted from %d after %s had been told %d' % (
                text_of(key), low, text_of(highest[1]), highest[0]))
    return findings


def cache_difference(name, dump, tree):
    """Of path -> [data, version, czxid, mzxid]; None when they are one."""
    for path in sorted(set(dump) | set(tree)):
        if dump.get(path) != tree.get(path):
            return '%s has %s: %s, the tree %s' % (
                name, path or '/', dump.get(path), tree.get(path))
    return None
