"""Measures the pauses of applications during faults and during a replacement
of ZooKeeper, for the performance page.

The faults need private namespaces, so separate processes run those trials.
They also need a preloaded library, which static programs ignore, and therefore
use the build of the source tree instead of the tarball."""

import functools
import json
import os
import sys
import tempfile
from pathlib import Path
from typing import Any, Dict, Sequence

import page
import rig  # noqa: F401 (adds tests/chaos to the module path)
from benchlib import Results
from continuity.cells import DISTURBANCES, EVENTS, Figures
from harness import SOURCE, processes
from measurements import Bench, Samples
from services import Sample

SILENT_FAULTS = {'The server is frozen or unreachable':
                 ('frozen', 'blackholed'),
                 'The server is cut off from its peers': ('cut-off',)}
REPLACED_ZNODES = 100000, 1000000
DEADLINE_S = 3600
APACHE_CLIENTS = 'kazoo', 'curator'
# Maps each column of the continuity table to its target and its clients.
COLUMNS = {
    'ZooKeeper': ('zookeeper', APACHE_CLIENTS),
    'Corral': ('current', APACHE_CLIENTS),
    'Corral with the proxy': ('current', ('kazoo-proxy', 'curator-proxy')),
    'Corral with libcorral': ('current', ('libcorral',))}
ONE_SERVER = [name for name in EVENTS
              if name.startswith(('leader', 'follower'))]
SICK = [name for name, event in EVENTS.items() if event.sick]
WIDESPREAD = [name for name in EVENTS if name not in ONE_SERVER + SICK]


def saved_figures(script: str, *arguments: str) -> Any:
    """Runs a script with --save, and returns what it has saved. A missed
    target is a result, so only missing figures are an error."""
    with tempfile.TemporaryDirectory(prefix='outages-') as directory:
        path = Path(directory, 'figures.json')
        done = processes.capture(
            [sys.executable, os.path.join(SOURCE, script), *arguments,
             '--save', path], merge=True, timeout=DEADLINE_S,
            env={**os.environ,
                 'CORRAL_BUILD': os.path.join(SOURCE, 'build-tests', 'gcc')})
        figures = path.exists() and json.loads(path.read_text())
    if not figures:
        raise SystemExit('%s failed:\n%s' % (script, done.stdout))
    if done.returncode != 0:
        print(done.stdout, file=sys.stderr)
    return figures


def summarize(cells: Sequence[Figures]) -> Sample:
    """Returns the longest pause and the share of disturbed applications."""
    disturbed = sum(any(cell[name] for name in DISTURBANCES) for cell in cells)
    return {'pause_s': max(cell['pause'] for cell in cells),
            'disturbed': disturbed / len(cells)}


def describe(sample: Sample) -> str:
    """Shows 0% only if no application was disturbed."""
    percent = 100 * sample['disturbed']
    return '%.1f (%.0f%%)' % (sample['pause_s'], percent and max(percent, 1))


def render_pauses(heading: str, samples: Samples) -> str:
    return page.table([
        [heading, *next(iter(samples.values()))],
        *([title, *(describe(runs[0]) for runs in results.values())]
          for title, results in samples.items())])


def silent_servers(bench: Bench) -> Samples:
    bench.stop_shared()
    samples = {}
    for title, faults in SILENT_FAULTS.items():
        events = [event for event in EVENTS if event.endswith(faults)]
        table = saved_figures(
            'tests/bench/silent_server.py', '--no-etcd',
            *(['--only', events[0], '--timeouts=4'] if bench.args.trial else
              ['--only', ','.join(events)]))
        samples[title] = Results({
            heading: [summarize([figures for name, figures in table.items()
                                 if name.endswith(load)])]
            for heading, load in (('Busy client (s)', 'busy'),
                                  ('Idle watcher (s)', 'idle'))})
    return samples


def continuity_row(tables: Dict[str, Dict[str, Figures]]) -> Results:
    """Summarizes the cells of one event, which are given for each target."""
    return Results({
        column: [summarize([figures for name, figures in tables[target].items()
                            if name.split()[1] in clients])]
        for column, (target, clients) in COLUMNS.items()})


def continuity(events: Sequence[str], bench: Bench) -> Samples:
    bench.stop_shared()
    samples = {}
    for event in events[-1:] if bench.args.trial else events:
        samples['`%s`' % event] = continuity_row({
            target: bench.attempt(product, functools.partial(
                saved_figures, 'tests/chaos/test_continuity.py', event,
                '--benchmark', '--target', target))
            for product, target in (('Corral', 'current'),
                                    ('ZooKeeper', 'zookeeper'))})
    return samples


def replacement(bench: Bench) -> Samples:
    """Each round replaces the leader at a different position."""
    import replace  # This needs kazoo, whereas rendering the page does not.

    bench.stop_shared()
    return {'{:,}'.format(znodes): Results({'Corral': [
        replace.measure(znodes, number % 3)
        for number in range(bench.args.rounds)]})
        for znodes in map(bench.scaled, REPLACED_ZNODES)}


def render_replacement(samples: Samples) -> str:
    return page.table([
        ['Znodes', 'Downtime of the second server (s)',
         'Write pause of kazoo (s)', 'Write pause of Curator (s)'],
        *([title, *('%.1f (%.1f)' % (
            page.median(results['Corral'], name),
            max(run[name] for run in results['Corral']))
            for name in ('down', 'kazoo', 'curator'))]
          for title, results in samples.items())])
