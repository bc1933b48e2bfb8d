"""The rows of interfaces.py: the operations, their inputs, and the checks of
their results."""

import re
from typing import Any, Callable, List, NamedTuple, Optional, Sequence, Tuple

NAME = re.compile(rb'item_[0-9a-f]{8}')  # matches every znode of an input
# Matches the beginning of every value of an input, also in Base64.
VALUE = re.compile(rb'needle(?! [1-9])|bmVlZGxl|Im5lZWRs')


class Input(NamedTuple):
    """`number` znodes of `size` bytes. The kind `tree` gives each parent
    `fanout` children, and `chains` makes chains of `fanout` levels. The kinds
    `queue` and `sessions` create queue items, and the contenders of a lock
    with a session each. With `none`, the operation interprets the number."""
    kind: str
    number: int
    size: int = 60
    fanout: int = 1 << 30


class Axis(NamedTuple):
    label: str
    small: Input
    large: Input
    unit: str


def counts(kind: str, small: int, large: int, what: str, unit: str) -> Axis:
    return Axis(f'{small:,} to {large:,} {what}', Input(kind, small),
                Input(kind, large), unit)


def participants(what: str, unit: str = 'call') -> Axis:
    return counts('none', 6, 300, what, unit)


WIDTH = counts('tree', 700, 21000, 'children', 'znode')
DEPTH = Axis('2 to 40 levels', Input('chains', 2400, fanout=2),
             Input('chains', 2400, fanout=40), 'znode')
SIZE = Axis('700 to 12,000 znodes', Input('tree', 700, fanout=7),
            Input('tree', 12000, fanout=7), 'znode')
VALUES = Axis('17 to 610 kB', Input('tree', 100, 17000),
              Input('tree', 6, 610000), 'kB')
BATCH = counts('tree', 230, 4700, 'operations', 'znode')
ITEMS = counts('queue', 700, 21000, 'items', 'call')
SESSIONS = counts('sessions', 40, 900, 'sessions', 'session')
SIBLINGS = WIDTH._replace(unit='call')
TREES = [SIZE, WIDTH, DEPTH]
DATA = [*TREES, VALUES]
WIDE = [WIDTH, VALUES]

# A check receives the Site of interfaces.py and the operation's output.
Check = Callable[[Any, bytes], bool]


def names(site: Any, output: bytes) -> bool:
    return len(set(NAME.findall(output))) == site.input.number


def has_values(site: Any, output: bytes, count: int) -> bool:
    """The size alone is not enough, because a stat is larger than a small
    value."""
    return (len(VALUE.findall(output)) >= count and
            len(output) >= count * site.input.size)


def values(site: Any, output: bytes) -> bool:
    return has_values(site, output, site.calls)


def contents(site: Any, output: bytes) -> bool:
    return names(site, output) and has_values(site, output, site.input.number)


def total(site: Any, output: bytes) -> bool:
    """The output has the number of znodes, with or without their root."""
    numbers = set(map(int, re.findall(rb'\d+', output.replace(b',', b''))))
    return bool(numbers & {site.input.number, site.input.number + 1})


def sessions(site: Any, output: bytes) -> bool:
    return all(b'%x' % conn.session in output for conn in site.contenders)


def version(number: int) -> Check:
    """The znodes have this version of their data."""
    return lambda site, _: site.has_version(number)


def gone(site: Any, _: bytes) -> bool:
    return bool(site.descendants() == 0)


def says(text: str) -> Check:
    return lambda site, output: output.count(text.encode()) >= site.calls


def reads(call: str, text: str) -> Check:
    """The output of another call contains the text."""
    return lambda site, _: text.encode() in site.call(call)


class Row(NamedTuple):
    """`call` is a command, an HTTP request, or a workload of the recipes
    driver. Site.fields explains its placeholders. The steps in `before` are
    methods of Site, and are not measured. The path is that of the input
    unless a step changes it. `raw` lists the reads (r) and writes (w) that are
    the least possible work for one unit, in capitals if they cannot be
    pipelined."""
    call: str
    axes: Sequence[Axis]
    check: Optional[Check] = None  # The recipes driver has its own checks.
    raw: str = 'r'
    before: Tuple[str, ...] = ()
    body: str = ''  # the method of Site that returns the body or the input
    title: str = ''

    @property
    def name(self) -> str:
        return self.title or self.call

    @property
    def steps(self) -> Tuple[str, ...]:
        """Building the history's index has a row of its own."""
        reads_history = re.search(
            r'{filled}|{changed}|undelete|--deleted|[?-]state', self.call)
        return self.before + ('index',) * bool(reads_history)


def recipe(title: str, workload: str, raw: str, *axes: Axis) -> Row:
    return Row('recipe ' + workload, axes, raw=raw, title=title)


EMPTY, FILLED = ('new_path',), ('new_path', 'fill')
CHANGED, DELETED = (*FILLED, 'change'), (*FILLED, 'delete')
EXPORTED, BACKUP = ('export', 'new_path'), ('backup',)
BACKUP_EXPORT = 'corral backup export {backup} {path}'
CONTENDERS = participants('contenders')
MEMBERS = counts('none', 6, 1100, 'members', 'call')

# In these workloads, each participant has a session.
CROWDS = {'lock', 'read-write', 'semaphore', 'election', 'leader-watch',
          'workers', 'gate', 'barrier', 'job-members', 'counter'}
RECIPES = [
    recipe('Lock handover', 'lock', 'WW', CONTENDERS),
    recipe('Read-write lock', 'read-write', 'WW', CONTENDERS),
    recipe('Semaphore', 'semaphore', 'WW', CONTENDERS),
    recipe('Election', 'election', 'WW', CONTENDERS),
    recipe('Election with a leader watch', 'leader-watch', 'WWR', CONTENDERS),
    recipe('Guarded multi', 'guarded', 'w',
           counts('none', 6, 3000, 'writes', 'write')),
    recipe('Queue: put, take and finish', 'queue', 'WWW', ITEMS),
    recipe('Queue: large items', 'large-items', 'Wr', Axis(
        VALUES.label, Input('none', 17000, 17000),
        Input('none', 610000, 610000), 'kB')),
    recipe('Queue: put, take and fail', 'failures', 'WWW', ITEMS),
    recipe('Queue: workers', 'workers', 'WWW', participants('workers')),
    recipe('Barrier', 'gate', 'RR', participants('waiters', 'waiter')),
    recipe('Double barrier', 'barrier', 'WW',
           participants('members', 'member')),
    recipe('Group: join and leave', 'membership', 'WWR', MEMBERS),
    recipe('Group: change data', 'member-set', 'WR', MEMBERS),
    recipe('Partitions: join and leave', 'partitions', 'ww',
           counts('none', 6, 3000, 'partitions', 'partition')),
    recipe('Partitions: join and leave a large job', 'job-members', 'w' * 32,
           counts('none', 6, 90, 'members', 'call')),
    recipe('Counter', 'counter', 'RW', participants('clients')),
    recipe('Children with data', 'children-data', 'r', WIDTH, VALUES),
    recipe('Cache: load', 'cache-load', 'r', *DATA),
    recipe('Cache: create and delete', 'cache-update', 'WWR', SIBLINGS),
]

COMMANDS = [
    Row('corral backup --rate 0 {backup}', WIDE,
        lambda site, _: contents(site, site.call(BACKUP_EXPORT))),
    Row('corral backup verify {backup}', WIDE, says('znodes'), 'r', BACKUP),
    Row(BACKUP_EXPORT, WIDE, contents, 'r', BACKUP),
    Row('corral restore --yes --no-lock-wait -s {leader} {backup}', WIDE,
        version(2), 'w', (*BACKUP, 'delete')),
    Row('corral get {last}', [VALUES], values, 'R'),
    Row('corral set {last} -f -', [VALUES], version(2), 'W', FILLED, 'value'),
    Row('corral multi', [BATCH], version(2), 'w', FILLED, 'multi_lines'),
    Row('corral ls {path}', [WIDTH], names),
    Row('corral ls -R {path}', TREES, names),
    Row('corral ls -R --at {filled} {path}', TREES, names),
    Row('corral tree {path}', TREES, names),
    Row('corral count {path}', TREES, total),
    Row('corral find {path} --name item_*', TREES, names),
    Row('corral find {path} --text needle', [VALUES], names),
    Row('corral du -d 99 -n 99999 {path}', TREES, names),
    Row('corral usage {path}', [*TREES, SESSIONS], total),
    Row('corral export {path}', DATA, contents),
    Row('corral export --at {filled} {path}', DATA, contents),
    Row('corral import --to {path} {file}', DATA, version(2), 'w', EXPORTED),
    Row('corral import --overwrite --to {path} {file}', [SIZE, WIDTH],
        version(2), 'w', (*EXPORTED, 'fill')),
    Row('corral deleteall {path}', TREES, gone, 'w', FILLED),
    Row('corral setacl -R {path} world:anyone:cdrw', TREES,
        reads('corral getacl {last}', ':cdrw\n'), 'w', FILLED),
    Row('corral quota set {path} -N 999999', [SIZE],
        reads('corral quota list {path}', '999'), 'r', FILLED),
    Row('corral log -R -n 1 {path}', TREES, says('item_'), 'w',
        ('index', *FILLED), title='`corral log -R` that indexes new changes'),
    Row('corral log -R -n 0 --since {filled} {path}', TREES, names),
    Row('corral log -R -p -n 0 --since {filled} {path}', [WIDTH, VALUES],
        names),
    Row('corral diff --at {filled} {path}', DATA, names),
    Row('corral subscribe --state --once {path}', DATA, names),
    Row('corral subscribe --from {filled} --once {path}', DATA, names),
    Row('corral watch -R -n {count} {path}', [SIZE], names, 'w', FILLED),
    Row('corral undo --yes {changed} {path}', [BATCH], version(1), 'w',
        CHANGED),
    Row('corral revert --yes -R --at {filled} {path}', DATA, version(1), 'w',
        CHANGED),
    Row('corral revert --yes --deleted {path}', DATA, version(1), 'w',
        DELETED),
    Row('corral log --redact -y -R {path}', [SIZE, VALUES],
        reads('corral log -p {last}', 'redacted'), 'w', CHANGED),
    Row('corral member list {path}', [WIDTH], contents),
    Row('corral contenders {path}', [SESSIONS], sessions),
    Row('corral recipe {path}', [SESSIONS], sessions),
    Row('corral recipe {path}', [ITEMS], total, 'R',
        title='`corral recipe {path}` of a queue'),
    Row('corral sessions -n 9999', [SESSIONS], sessions),
    Row('corral queue put --lines {path}', [ITEMS._replace(unit='item')],
        lambda site, _: total(site, site.call('corral queue count {path}')),
        'w', EMPTY, 'lines'),
    Row('corral queue count {path}', [ITEMS], total, 'R'),
]

# A route that shares its implementation with a command has fewer inputs.
ROUTES = [
    Row('GET /v1/node{each}', [VALUES, SIBLINGS], values, 'R'),
    Row('GET /v1/node{each}?raw', [VALUES], values, 'R'),
    Row('GET /v1/node{each}?at={filled}', [VALUES, SIBLINGS], values, 'R'),
    Row('PUT /v1/node{each}', [VALUES, SIBLINGS], says('"version":1'), 'W',
        FILLED, 'value'),
    Row('POST /v1/node{each}-new', [VALUES, SIBLINGS], says('-new'), 'W',
        FILLED, 'value'),
    Row('DELETE /v1/node{each}', [SIBLINGS],
        lambda site, _: site.descendants() == site.input.number - site.calls,
        'W', FILLED),
    Row('POST /v1/multi', [BATCH], version(2), 'w', FILLED, 'multi_writes',
        '`POST /v1/multi` with writes'),
    Row('POST /v1/multi', [BATCH], contents, 'r', (), 'multi_reads',
        '`POST /v1/multi` with reads'),
    Row('GET /v1/children{path}?after={after}', [WIDTH], names),
    Row('GET /v1/children{path}?stat&after={after}', [WIDTH], names),
    Row('GET /v1/children{path}?values&after={after}', [WIDTH, VALUES],
        contents),
    Row('GET /v1/children{path}?at={filled}&after={after}', [WIDTH], names),
    Row('GET /v1/count{path}', [WIDTH], total),
    Row('GET /v1/tree{path}', TREES, names),
    Row('GET /v1/tree{path}?at={filled}', [WIDTH], names),
    Row('DELETE /v1/tree{path}', [WIDTH], gone, 'w', FILLED),
    Row('GET /v1/find{path}?name=item_*', [WIDTH], names),
    Row('GET /v1/du{path}', [WIDTH], total),
    Row('GET /v1/usage{path}', [WIDTH, SESSIONS], total),
    Row('GET /v1/export{path}', DATA, contents),
    Row('GET /v1/export{path}?at={filled}', WIDE, contents),
    Row('POST /v1/import?to={path}', WIDE, version(2), 'w', EXPORTED, 'file'),
    Row('POST /v1/copy/input?to={path}', WIDE, version(2), 'rw', EMPTY),
    Row('GET /v1/acl{each}', [SIBLINGS], says('cdrwa'), 'R'),
    Row('PUT /v1/acl{each}', [SIBLINGS], says('"aversion":1'), 'W', FILLED,
        'acl'),
    Row('GET /v1/watch?tree={path}', [SIZE], names, 'w', FILLED),
    Row('GET /v1/changes{path}?state', WIDE, contents),
    Row('GET /v1/changes{path}?from={filled}', WIDE, contents),
    Row('GET /v1/log{path}?recursive&values&since={filled}&next={next}', WIDE,
        contents),
    Row('GET /v1/diff{path}?recursive&at={filled}', WIDE, contents),
    Row('GET /v1/undo{path}?zxid={changed}', [BATCH], names, 'r', CHANGED),
    Row('POST /v1/undo{path}?zxid={changed}&base={changed}', [BATCH],
        version(1), 'w', CHANGED),
    Row('GET /v1/revert{path}?recursive&at={filled}', WIDE, contents),
    Row('POST /v1/revert{path}?recursive&at={filled}&base={changed}', WIDE,
        version(1), 'w', CHANGED),
    Row('GET /v1/undelete{path}', [WIDTH, DEPTH], names, 'r', DELETED),
    Row('POST /v1/undelete{path}?at={filled}&base={changed}', WIDE, version(1),
        'w', DELETED),
    Row('GET /v1/lock{path}', [SESSIONS], names),
    Row('GET /v1/recipe{path}', [SESSIONS], sessions),
    Row('GET /v1/recipe{path}', [ITEMS], total, 'R',
        title='`GET /v1/recipe{path}` of a queue'),
    Row('GET /v1/sessions', [SESSIONS], sessions),
]

ROWS: List[Row] = RECIPES + COMMANDS + ROUTES
