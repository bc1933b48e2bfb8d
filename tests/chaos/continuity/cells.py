"""The events, the cells of an event, and the figures that are derived from the
reports of their applications. README defines the figures."""

from typing import Dict, List, NamedTuple, Optional, Set, Tuple

from recipes_check import Row

CLIENTS = ['libcorral', 'dropin', 'cli', 'kazoo', 'kazoo-proxy', 'curator',
           'curator-proxy']
OWNERS = ['lock', 'leader', 'member']
CONSUMERS = ['worker', 'job']
APPLICATIONS = OWNERS + CONSUMERS + ['barrier', 'watcher', 'writer']
FIGURES = ['pause', 'failed', 'lost', 'repeated', 'missed', 'overlap',
           'restarts', 'stuck', 'cpu', 'leftover']
# An application is disturbed if any of these figures is not 0.
DISTURBANCES = 'failed', 'lost', 'repeated', 'missed', 'restarts', 'stuck'

Figures = Dict[str, float]


class Event(NamedTuple):
    fault: str   # a do_ method of Injector, or a method of SickTrial
    server: str  # the role of the server that the fault affects
    all_servers: bool = False
    sick: bool = False  # The applications connect to a healthy follower.


SERVER_FAULTS = {'stopped': 'stop', 'killed': 'kill', 'frozen': 'pause',
                 'blackholed': 'isolated', 'cut-off': 'black-hole',
                 'disk-hangs': 'disk-hangs'}
EVENTS = {
    **{'%s-%s' % (role, name): Event(fault, role)
       for name, fault in SERVER_FAULTS.items()
       for role in ('leader', 'follower')},
    'all-paused': Event('pause', 'follower', True),
    'all-restarted': Event('restart', 'follower', True),
    'all-down': Event('kill-all', 'follower', True),
    'dns-down': Event('dns-down', 'follower'),
    'application-paused': Event('client-pause', 'follower'),
    'application-killed': Event('client-kill', 'follower'),
    **{'sick-%s-%s' % (role, fault): Event(fault, role, sick=True)
       for fault in ('slow-disk', 'stalls', 'slow-link', 'wrong-bit')
       for role in ('leader', 'follower')},
}


class Cell(NamedTuple):
    client: str
    application: str
    load: str
    instance: str = ''

    @property
    def name(self) -> str:
        return ' '.join(self[:3])

    @property
    def path(self) -> str:
        return '/' + '.'.join(filter(None, self))

    @property
    def works_throughout(self) -> bool:
        """True if a single job or barrier round lasts for the whole event."""
        return self.application in ('job', 'barrier') and self.load == 'idle'


# A long job sends no requests, and a program under the corral command cannot
# use the command's session, so these applications have no busy form. The
# drop-in library has no recipes.
CELLS = [Cell(client, application, load) for application in APPLICATIONS
         for load in ('busy', 'idle') for client in CLIENTS
         if load == 'idle' or not (
             application == 'job' or client == 'cli' and
             application in OWNERS)
         if client != 'dropin' or application in ('lock', 'watcher', 'writer')]


class Times(NamedTuple):
    """Points in time, in microseconds of the monotonic clock."""

    start: int  # The test begins to inject the fault.
    calm: int   # The fault is over, and the idle applications become busy.
    end: int    # All applications have recovered, or the test has given up.


def total(rows: List[Row], event: str) -> int:
    return sum(row['n'] for row in rows if row['e'] == event)


def longest_pause(cell: Cell, rows: List[Row], times: Times) -> float:
    since = times.calm if cell.works_throughout else times.start
    steps = [since, *(row['t'] for row in rows if row['e'] == 'ok' and
                      since < row['t'] < times.end), times.end]
    if cell.load == 'idle' and cell.application not in OWNERS:
        steps = steps[:2]  # The application had only one thing to do.
    return round(max(b - a for a, b in zip(steps, steps[1:])) / 1e6, 2)


def check_writes(rows: List[Row]) -> Tuple[int, int]:
    """Returns the numbers of repeated and of lost writes. A failed call or a
    process that exited may have applied one write."""
    repeated = missed = version = uncertain = 0
    for row in rows:
        if row['e'] == 'ok':
            repeated += max(0, row['n'] - version - 1 - uncertain)
            missed += max(0, version + 1 - row['n'])
            version, uncertain = row['n'], 0
        elif row['e'] in ('failed', 'x-exit', 'x-kill'):
            uncertain += row['n']
    return repeated, missed


def versions_behind(rows: List[Row], sent: Set[int]) -> int:
    return max(sent) - max((row['n'] for row in rows if row['e'] == 'ok'),
                           default=0)


def check_deliveries(cell: Cell, rows: List[Row],
                     sent: Set[int]) -> Tuple[int, int]:
    """Returns the numbers of repeated and of missed jobs, events or writes.
    sent contains the job numbers or versions that the application must see."""
    if cell.application in CONSUMERS:
        jobs = [row['n'] for row in rows if row['e'] == 'job']
        return len(jobs) - len(set(jobs)), len(sent - set(jobs))
    if cell.application == 'writer':
        return check_writes(rows)
    if cell.application != 'watcher':
        return 0, 0
    if cell.client.startswith(('kazoo', 'dropin')):
        # Without persistent watches, only the last version matters.
        return 0, versions_behind(rows, sent)
    surplus = total(rows, 'event') - max(sent)
    return max(0, surplus), max(0, -surplus)


def worked_without_lock(rows: List[Row], deleted: int) -> bool:
    for row in rows:
        if row['e'] in ('lost', 'x-exit', 'x-kill'):
            break
        if row['e'] == 'ok' and row['t'] > deleted:
            return True
    return False


def measure(cell: Cell, rows: List[Row], times: Times, sent: Set[int],
            deleted: Optional[int]) -> Figures:
    """deleted is the time at which the test noticed that an ephemeral znode of
    the application had disappeared."""
    repeated, missed = check_deliveries(cell, rows, sent)
    rows = [row for row in rows if times.start < row['t'] < times.end]
    return dict(
        pause=longest_pause(cell, rows, times), failed=total(rows, 'failed'),
        lost=max(total(rows, 'lost'), int(deleted is not None)),
        repeated=repeated, missed=missed, restarts=total(rows, 'x-exit'),
        overlap=int(cell.application in ('lock', 'leader') and
                    deleted is not None and
                    worked_without_lock(rows, deleted)),
        stuck=int(not any(row['e'] == 'ok' and row['t'] > times.calm
                          for row in rows)))
