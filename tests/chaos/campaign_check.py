"""The checks that recipe_campaign.py adds to those of recipes_check.py.

They verify that a client learns of a loss before other clients act on it. Each
check receives the events of the programs, sorted by time, and uses only what
the programs observed through the public API."""

import collections
from typing import Dict, List, NamedTuple, Optional, Set, Tuple

import recipes_check as check
from recipes_check import INFINITE, OK, Row

# The time that a resumed process may need to run its callbacks.
RESUME_US = 1000000
# The event that shows that a recipe has done its job once.
SUCCESSES = {'holders': 'got', 'lock': 'got', 'queue': 'finished',
             'member': 'joined', 'barrier': 'passed', 'double': 'left',
             'curator': 'got', 'kazoo': 'got'}


class Loss(NamedTuple):
    """A holder that was told of the loss of its lock, and had a successor."""

    holder: str
    # The time from the report to the successor's start, as a fraction of the
    # holder's session timeout. It is negative if the report came too late.
    margin: float
    # The process was suspended when it should have been told.
    paused: bool
    # The client reconnected, so its session had not expired.
    survived: bool


def check_holders(rows: List[Row]) -> List[str]:
    """Checks each lock for overlapping holders and for decreasing tokens."""
    locks = collections.defaultdict(list)
    for row in rows:
        if 'lock' in row:
            locks[row['lock']].append(row)
    return ['lock %d: %s' % (lock, finding) for lock, events in locks.items()
            for finding in check.check_claims(events, 1)]


def is_excused(signals: List[Row], report: Row, due_us: float) -> bool:
    """Returns true if a late report was delayed by a pause: from the time when
    the report was due until it was made, the process was either suspended or
    had just been resumed. signals contains the pauses and resumptions."""
    excused_until = -INFINITE
    for row in signals:
        if check.who(row) == check.who(report) and \
                row['t'] <= max(due_us, min(excused_until, report['t'])):
            excused_until = INFINITE if row['e'] == 'x-pause' else \
                row['t'] + RESUME_US
    return due_us < report['t'] <= excused_until


def read_losses(rows: List[Row], required: float = 0.25) -> List[Loss]:
    signals = [row for row in rows if row['e'] in ('x-pause', 'x-resume')]
    grants = collections.defaultdict(list)
    reports: Dict[object, Row] = {}
    survivors = set()
    for row in rows:
        if row['e'] == 'got':
            grants[row['lock']].append(row)
        elif row['e'] == 'lost':
            reports[check.key_of(row)] = row
        elif row['e'] == 'state' and row['state'] == 'connected' and \
                check.key_of(row) in reports:
            survivors.add(check.key_of(row))
    losses = []
    for lock, holders in grants.items():
        for got, successor in zip(holders, holders[1:]):
            key = check.key_of(got)
            if key in reports:
                losses.append(Loss(
                    'lock %d: %s' % (lock, check.text_of(key)),
                    (successor['t'] - reports[key]['t']) /
                    (got['timeout'] * 1000),
                    is_excused(
                        signals, reports[key],
                        successor['t'] - required * got['timeout'] * 1000),
                    key in survivors))
    return losses


def check_margins(losses: List[Loss], required: float) -> List[str]:
    """A suspended process cannot be told in time, so check_holders() alone
    judges it, by what corral_claim_held() returns and by its token."""
    return ['%s had a margin of %.3f of its timeout, but needs %.3f%s' % (
        loss.holder, loss.margin, required,
        ' (its session survived)' if loss.survived else '')
        for loss in losses if not loss.paused and loss.margin < required]


def check_losses_are_reported(rows: List[Row]) -> List[str]:
    """If corral_claim_held() returns false, the callback must also run. The
    holder's next request for the lock marks the end of its handle."""
    reported = {check.key_of(row) for row in rows if row['e'] == 'lost'}
    unheld: Dict[object, Row] = {}
    findings = []
    for row in rows:
        contender = row['w'], row['i'], row.get('lock')
        if row['e'] == 'look' and not row['held']:
            unheld[contender] = row
        elif row['e'] == 'ask' and contender in unheld:
            key = check.key_of(unheld.pop(contender))
            if key not in reported:
                findings.append('lock %d: %s lost the lock without a callback'
                                % (row['lock'], check.text_of(key)))
    return findings


def check_successors_are_announced(rows: List[Row]) -> List[str]:
    """A holder that never releases its lock has a successor only if the holder
    reports a loss or was killed before. check_margins() judges the time of the
    report."""
    reported = {check.key_of(row) for row in rows if row['e'] == 'lost'}
    killed = {check.who(row): row['t'] for row in rows if row['e'] == 'x-kill'}
    holders: Dict[int, Row] = {}
    findings = []
    for row in rows:
        if row['e'] != 'got':
            continue
        previous = holders.get(row['lock'])
        holders[row['lock']] = row
        if previous and check.key_of(previous) not in reported and \
                killed.get(check.who(previous), INFINITE) > row['t']:
            findings.append('lock %d: %s has a successor, but was never told'
                            % (row['lock'],
                               check.text_of(check.key_of(previous))))
    return findings


def check_nothing_is_lost(rows: List[Row]) -> List[str]:
    """No holder loses its lock, and no waiter loses its position."""
    return ['lock %d: %s received %s' % (
        row['lock'], check.text_of(check.key_of(row)), row['code'])
        for row in rows if row['e'] in ('lost', 'failed')]


def may_end_membership(row: Row) -> bool:
    return row['e'] in ('leave', 'x-kill', 'x-pause') or \
        row['e'] == 'standing' and row['code'] != OK or \
        row['e'] == 'state' and row['state'] in ('lost', 'expired')


def check_departures(rows: List[Row]) -> List[str]:
    """No watcher sees a member leave while the member believes that it is in
    the group. A watcher can lag, so the member's data, which is different for
    each join and each update, identifies the membership that ended."""
    written: Dict[Tuple[str, str], float] = {}
    # The start of each member's current, uninterrupted membership.
    since: Dict[str, Optional[float]] = {}
    joining: Dict[str, float] = {}
    paused: Set[str] = set()
    seen: Dict[Tuple[int, str], str] = {}
    findings = []
    for row in rows:
        name = 'w%d' % row['w']
        if row['e'] in ('join', 'set'):
            written[name, row['data']] = row['t']
        if row['e'] == 'join':
            joining[name] = row['t']
        elif row['e'] == 'standing' and row['code'] == OK:
            if since.get(name) is None and name not in paused:
                since[name] = joining.pop(name, row['t'])
        elif may_end_membership(row):
            since[name] = None
            joining.pop(name, None)
            if row['e'] == 'x-pause':
                paused.add(name)
        elif row['e'] == 'x-resume':
            paused.discard(name)
        elif row['e'] == 'saw' and row['change'] != 'left':
            seen[row['w'], row['name']] = row['data']
        elif row['e'] == 'saw':
            member, start = row['name'], since.get(row['name'])
            data = seen.get((row['w'], member), '')
            if start is not None and \
                    start <= written.get((member, data), -INFINITE):
                findings.append(
                    'worker %d saw %s leave at %d, but %s had not been told'
                    % (row['w'], member, row['t'], member))
    return findings


def count_successes(recipe: str, rows: List[Row]) -> int:
    """Ignores the time before the first fault."""
    since = min((row['t'] for row in rows if row['e'] == 'x-server'),
                default=0)
    return sum(row['e'] == SUCCESSES[recipe] and row.get('code', OK) == OK
               for row in rows if row['t'] >= since)


def check_run_was_meaningful(faults: int,
                             successes: Dict[str, int]) -> List[str]:
    """successes has the count of each recipe up to the end of the faults."""
    findings = ['%s: no operation succeeded' % recipe
                for recipe, count in successes.items() if count == 0]
    return findings if faults else findings + ['no fault was injected']
