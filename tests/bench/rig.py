"""What the measuring scripts of ensembles share: ensembles of both kinds,
corral-bench on them, faults, and Markdown tables."""

import contextlib
import json
import os
import statistics
import subprocess
import sys
import time

import benchlib
from harness import SOURCE as ROOT, apache_server
from harness.checks import ServerFailed, wait_for
from harness.ensemble import Ensemble
from harness.gap_load import FAULTS

sys.path.append(os.path.join(ROOT, 'tests', 'chaos'))

# As users have them, not as the tests: segments of the usual size.
CONFIG = 'preAllocSize=65536\n'


def kinds(with_apache):
    """Apache first: what it does sets the rates for both."""
    if with_apache and not apache_server.available():
        raise SystemExit('Apache ZooKeeper is not installed')
    return ('apache', 'corral') if with_apache else ('corral',)


@contextlib.contextmanager
def ensemble(kind, servers=3, observers=0, heap='1g', config='', binary=None,
             **more):
    """Started and serving; binary is another corrald than the built one."""
    with Ensemble(servers=servers, observers=observers, kind=kind, heap=heap,
                  config=CONFIG + config, **more) as e:
        for member in e.servers:
            member.binary = binary
        e.start()
        e.wait_serving()
        yield e


def hosts(members):
    return ','.join(m.hosts for m in members)


def bench(members, arguments, pids_of=None, seconds=None, warmup=None):
    """One run of corral-bench on these servers; its JSON. The CPU is that of
    pids_of, else of the members."""
    if warmup is not None:
        arguments = '-w %s %s' % (warmup, arguments)
    if seconds is not None:
        arguments = '-t %s %s' % (seconds, arguments)
    return benchlib.finish_bench(benchlib.start_bench(benchlib.bench_command(
        hosts(members), arguments, [m.pid for m in pids_of or members])))


class Gap:
    """corral-bench gap: writes by resumed sessions while things happen."""

    def __init__(self, members, arguments):
        self.process = benchlib.start_bench(benchlib.bench_command(
            hosts(members), '--marks --keep gap ' + arguments),
            stdin=subprocess.PIPE)
        if self.process.stdout.readline() != 'running\n':
            raise SystemExit('corral-bench gap did not begin')

    def mark(self, name):
        self.process.stdin.write(name + '\n')
        self.process.stdin.flush()

    def finish(self):
        """Its JSON; what was wrong is in there, whatever its status."""
        out, _ = self.process.communicate()
        if not out:
            raise SystemExit('corral-bench gap failed')
        return json.loads(out)

    def close(self):
        if self.process.poll() is None:
            self.process.kill()
        self.process.communicate()

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.close()


def gap_report(members, arguments, during):
    """Calls during() under a load of pipelined writes. Returns the report of
    the load."""
    with Gap(members, '-c 20 -d 10 -w 1 ' + arguments) as gap:
        during()
        return gap.finish()


def wrongs(result):
    """What must be 0 after a fault that leaves a quorum."""
    return ['%s=%d' % (name, result[name]) for name in FAULTS if result[name]]


def total(results, name):
    return sum(r[name] for r in results)


def another_leader(e, old):
    """Waits for one that is not the old one."""
    return wait_for(lambda: [m for m in e.voters if m is not old and
                             m.mode() == 'leader'],
                    'another leader than %r' % old, 60)[0]


def zxid(member):
    return int(member.info(5).get('Zxid', '0'), 16)


def wait_in_sync(e, member, deadline_s=120):
    """Until it serves and shows what the leader had when this was called."""
    goal = zxid(e.leader(deadline_s))
    if goal & 0xffffffff == 0:
        goal = 0  # a new epoch in which nothing was written yet

    def there():
        if not member.alive():
            raise ServerFailed('%r ended: %s' % (
                member, member.log_text()[-2000:]))
        info = member.info()
        return info.get('Mode') in ('follower', 'leader', 'observer') and \
            int(info.get('Zxid', '0'), 16) >= goal

    wait_for(there, '%r to be in sync' % member, deadline_s)


def wait_writing(e, count=500, deadline_s=60):
    """Until so many more transactions are committed."""
    goal = zxid(e.leader(deadline_s)) + count
    wait_for(lambda: zxid(e.leader(deadline_s)) >= goal, 'writes', deadline_s)


def wait_all_in_sync(e, deadline_s=120):
    for member in e.servers:
        wait_in_sync(e, member, deadline_s)


def timed(call, *arguments):
    began = time.monotonic()
    call(*arguments)
    return time.monotonic() - began


class Table:
    """A result table: work, figure, Apache, Corral and their ratio."""

    def __init__(self):
        self.table = benchlib.Table('work', 'figure', 'Apache', 'Corral',
                                    'ratio')

    def row(self, work, figure, figures, better='less'):
        """figures: {kind: list of measured}. The medians are printed; gives
        Corral's as a part of Apache's, None without Apache."""
        medians = {kind: statistics.median(values)
                   for kind, values in figures.items() if values}
        apache, corral = medians.get('apache'), medians.get('corral')
        ratio = corral / apache if apache and corral is not None else None
        shape = '%.2f x' if better == 'less' else '%.1f x'
        self.table.row(work, figure, medians.get('apache', '-'),
                       medians.get('corral', '-'),
                       '-' if ratio is None else shape % ratio)
        return ratio

    def plain(self, work, figure, before, after, ratio):
        """Corral with itself; the columns are before and after."""
        self.table.row(work, figure, 'whole: ' + benchlib.shown(before), after,
                       benchlib.times(ratio))


class Verdict:
    """Bars, and whether they hold."""

    def __init__(self):
        self.failed = []

    def bar(self, text, holds):
        print('bar: %s: %s' % (text, 'ok' if holds else 'missed'),
              flush=True)
        if not holds:
            self.failed.append(text)

    def status(self):
        return 1 if self.failed else 0
