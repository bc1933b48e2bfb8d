"""Defines the sections of the performance page: how each section is measured,
and how the results become tables and charts."""

import os
import statistics
import subprocess
import sys
from typing import (Any, Callable, Dict, List, NamedTuple, Optional, Sequence,
                    Tuple)

import measurements
import page
import plot
import services
from measurements import Bench, Samples, figure
from page import median, number

PRODUCTS = 'Corral', 'ZooKeeper', 'etcd', 'floor'
HEADINGS = {
    'per_second': 'Requests/s',
    'p50_us': 'p50 latency (µs)',
    'p99_us': 'p99 latency (µs)',
    'cpu_us': 'CPU time (µs)',
    'disk_bytes': 'Bytes written',
    'znode_bytes': 'Memory per znode (bytes)',
    'restarted_bytes': 'After a restart (bytes)',
    'restart_s': 'Restart time (s)',
    'session_bytes': 'Memory per idle session (bytes)',
}
SECONDS = {-5: '0.01 ms', -4: '0.1 ms', -3: '1 ms', -2: '10 ms', -1: '100 ms',
           0: '1 s', 1: '10 s', 2: '100 s', 3: '1,000 s'}
BYTES = {3: '1 kB', 4: '10 kB', 5: '100 kB', 6: '1 MB', 7: '10 MB',
         8: '100 MB', 9: '1 GB', 10: '10 GB'}

# Maps the file name of each chart to the SVG text.
Charts = Dict[str, str]


class Section(NamedTuple):
    measure: Callable[[Bench], Any]
    # Returns the Markdown for the results, and adds to the charts.
    render: Callable[[Any, Charts], str]
    products: Sequence[str] = ()  # The other products that it measures.
    is_slow: bool = False
    make_targets: Sequence[str] = ()


def in_order(results: Dict[str, Any]) -> List[str]:
    return [product for product in PRODUCTS if product in results]


def product_table(samples: Samples, *names: str) -> str:
    """Returns a table with a row for each workload and product."""
    rows = [['Workload', 'Server', *(HEADINGS[name] for name in names)]]
    for title, results in samples.items():
        for product in in_order(results):
            runs = results[product]
            rows.append([title, product.replace('floor', 'Floor'), *(
                number(round(median(runs, name), 0 if 'bytes' in name else 3))
                for name in names)])
            title = ''
    return page.table(rows)


def bars(title: str, results: Dict[str, Any], name: str) -> plot.Bars:
    return plot.Bars(title, {
        product.replace('floor', 'Floor'): median(results[product], name)
        for product in in_order(results)})


def image(charts: Charts, name: str, description: str, svg: str) -> str:
    charts[name] = svg
    return '![%s](../images/%s)' % (description, name)


def jit_notes(samples: Samples) -> List[str]:
    """Returns a paragraph if ZooKeeper's warm-up was incomplete."""
    shares = {title: median(results['ZooKeeper'], 'jit_share')
              for title, results in samples.items()}
    cold = ['%.0f%% for "%s"' % (share * 100, title)
            for title, share in shares.items()
            if share >= services.WARM_JIT_SHARE]
    return [page.paragraph(
        "ZooKeeper was not fully warmed up, so a long-running server would be "
        "faster. The JIT compiler's share of ZooKeeper's CPU time was %s."
        % ', '.join(cold))] if cold else []


def render_light(samples: Samples, charts: Charts) -> str:
    chart = plot.bar_charts([
        bars('%s: %s' % (title, HEADINGS[name]), results, name)
        for title, results in samples.items()
        for name in ('p50_us', 'cpu_us')])
    parts = [image(charts, 'light-load.svg', 'Latency and CPU time per write, '
                   'as in the following table', chart),
             product_table(samples, 'p50_us', 'p99_us', 'cpu_us',
                           'disk_bytes')]
    for title, results in samples.items():
        rate = int(title.split()[0].replace(',', ''))
        for product, rates in figure(results, 'per_second').items():
            if statistics.median(rates) < 0.9 * rate:
                parts.append('At %s, %s completed only %s writes/s.' % (
                    title, product, number(statistics.median(rates))))
    return '\n\n'.join(parts + jit_notes(samples))


def render_throughput(samples: Samples, charts: Charts) -> str:
    table = product_table(samples, 'per_second', 'p50_us', 'p99_us', 'cpu_us',
                          'disk_bytes')
    return '\n\n'.join([table, *jit_notes(samples)])


def render_three(samples: Samples, charts: Charts) -> str:
    chart = plot.bar_charts([
        bars(title + ': requests/s', results, 'per_second')
        for title, results in samples.items()])
    return '%s\n\n%s' % (
        image(charts, 'throughput.svg',
              'Requests per second, as in the following table', chart),
        render_throughput(samples, charts))


def render_disk(samples: Samples, charts: Charts) -> str:
    return product_table(samples, 'disk_bytes')


def render_memory(samples: Samples, charts: Charts) -> str:
    return product_table(samples, 'znode_bytes', 'restarted_bytes',
                         'restart_s')


def render_sessions(samples: Samples, charts: Charts) -> str:
    return product_table(samples, 'session_bytes')


def paired(headings: Tuple[str, str],
           *names: str) -> Callable[[Samples, Charts], str]:
    """Returns a function that compares the two variants of each workload."""
    labels = {**HEADINGS, 'peak_bytes': 'Peak memory (MB)'}

    def render(samples: Samples, charts: Charts) -> str:
        rows = [['Workload', 'Metric', *headings, 'Ratio']]
        for title, results in samples.items():
            for name in names:
                values = figure(results, name)
                unit = 1e6 if name == 'peak_bytes' else 1
                rows.append([title, labels[name],
                             *(number(m / unit) for m in values.medians()),
                             '%.2f' % values.ratio(*values)])
                title = ''
        return page.table(rows)

    return render


def render_tree_size(samples: Samples, charts: Charts) -> str:
    def line(name: str) -> plot.Points:
        return [(run['znodes'], run[name]) for run in runs if run[name] > 0]

    runs = [results['Corral'][0] for results in samples.values()]
    chart = plot.log_log([
        plot.Panel('CPU time for all znodes', 70, 430, SECONDS, {
            work: line(work + '_cpu_s')
            for work in ('create', 'get', 'set', 'restart')}),
        plot.Panel('Memory', 590, 830, BYTES, {'': line('memory_bytes')})])
    return image(charts, 'size.svg', 'CPU time and memory against the number '
                 'of znodes', chart)


def script(command: str, trial: str, headings: Dict[str, Optional[str]],
           products: Sequence[str] = (), make: Sequence[str] = ()) -> Section:
    """Returns a section that publishes the first table of another script.
    The trial arguments are added if --scale is below 1. The columns are
    renamed according to headings, in which None omits a column."""
    def measure(bench: Bench) -> Dict[str, Any]:
        line = command + ' ' + trial if bench.args.scale < 1 else command
        name, *arguments = line.split()
        bench.stop_shared()
        done = subprocess.run(
            [sys.executable, os.path.join(services.HERE, name), *arguments],
            capture_output=True, text=True)
        print(done.stdout + done.stderr, file=sys.stderr)
        rows = page.first_table(done.stdout)
        # Status 1 without a traceback means that a target was missed.
        if (done.returncode not in (0, 1) or 'Traceback' in done.stderr or
                len(rows) < 2):
            raise SystemExit('%s failed with status %d' % (
                line, done.returncode))
        return {'command': line, 'status': done.returncode, 'rows': rows}

    def render(results: Dict[str, Any], charts: Charts) -> str:
        names = [headings.get(name, name) for name in results['rows'][0]]
        cells = {'apache': 'ZooKeeper', 'Apache': 'ZooKeeper',
                 'corral': 'Corral'}
        rows = [[cells.get(cell, cell) for cell, name in zip(row, names)
                 if name is not None] for row in [names, *results['rows'][1:]]]
        return '%s\n\n%s' % (page.table(rows), page.paragraph(
            'The table comes from `tests/bench/%s`%s.' % (
                results['command'], ', which reported a missed target'
                if results['status'] else '')))

    return Section(measure, render, products, True, make)


RIVALS = 'ZooKeeper', 'etcd'
HISTORY_TABLE = paired(('`historyBytes=0`', 'Default'), 'cpu_us', 'disk_bytes',
                       'peak_bytes')

# The sections run in this order. "light" follows "three", so that it reuses
# the servers that "three" has warmed up.
SECTIONS: Dict[str, Section] = {
    'three': Section(measurements.three_servers, render_three, RIVALS),
    'light': Section(measurements.light_load, render_light, RIVALS),
    'one': Section(measurements.one_server, render_throughput, RIVALS),
    'disk': Section(measurements.disk_writes, render_disk, ['ZooKeeper']),
    'memory': Section(measurements.memory, render_memory, RIVALS),
    'sessions': Section(measurements.sessions, render_sessions, ['ZooKeeper']),
    'history': Section(measurements.history_creates, HISTORY_TABLE),
    'locks': Section(measurements.history_locks, HISTORY_TABLE),
    'identities': Section(measurements.second_identity, paired(
        ('One identity', 'Two identities'), 'cpu_us', 'per_second')),
    'tree-size': Section(measurements.tree_size, render_tree_size,
                         is_slow=True),
    'failover': script(
        'failover.py --apache --kills 11 --terms 11 --stops 3',
        '--kills 1 --only kill',
        {'fault': 'Failure', 'server': 'Server', 'times': 'Trials',
         'median gap, ms': 'Median pause (ms)', 'worst': 'Longest pause (ms)',
         'writes acknowledged': None, 'sessions resumed': None,
         'writes sent again': None, 'expired': 'Expired sessions',
         'lost, twice, unanswered': 'Failed checks',
         'stale reads': 'Stale reads'}, ['ZooKeeper']),
    'lock-handover': script(
        'guard.py guarded',
        '--count 1 --clients kazoo --kinds corral --deaths kill',
        {'ms: median (worst)': 'Lock holder', 'servers': 'Servers',
         'kill': '`kill -9`', 'memory': 'OOM kill',
         'container': 'Container exit', 'restart': 'Container restart'},
        ['ZooKeeper'], ['all']),
    'recipes': script(
        'recipes.py', '--clients libcorral --only lock --lock 3 --rounds 1 '
        '--seconds 0.2', {}, ['ZooKeeper'], ['tests/recipes-driver']),
    'noisy-neighbor': script(
        'noisy_neighbour.py', '--rounds 1 --seconds 0.2 --connections 20',
        {'loud': 'Noisy load', 'quiet': 'Quiet load', 'build': None,
         'p50 us': 'p50 latency (µs)', 'p99 us': 'p99 latency (µs)',
         'calm p99 us': 'p99 without the noisy load (µs)', 'ratio': None,
         'loud/s': 'Noisy requests/s'}),
    'client-threads': script(
        'threads.py --threads 0,1', '--rounds 1 --seconds 0.1',
        {'work': 'Workload', 'clientThreads': '`clientThreads`',
         'loop, us each': 'Event loop CPU time (µs)',
         'requests per wake-up': None,
         'server CPU, us each': 'Total CPU time (µs)', 'ops/s': 'Requests/s',
         'p50 us': 'p50 latency (µs)', 'target': None}),
    'client-library': script(
        'client.py --only get-100-callback,get-100-main,set-100-callback,'
        'set-100-main,held', '--rounds 1 --seconds 0.1 --outstanding 10000',
        {'work': 'Workload', 'figure': 'Metric',
         'Apache, tuned': 'ZooKeeper client', 'Apache, as it comes': None,
         'libcorral': '`libcorral`', 'drop-in': 'Drop-in library'},
        make=['all', 'bench-clients']),
    'migration': script('import.py', '--znodes 2000', {}, ['ZooKeeper']),
}


def headline(results: Dict[str, Any]) -> Optional[str]:
    """Returns the table of the README, or None if results are missing."""
    rows = [['Measurement', 'ZooKeeper', 'etcd', 'Corral']]
    for label, section, name in (
            ('Pipelined durable writes per second', 'three', 'per_second'),
            ('Latency at 1,000 writes/s (p50, µs)', 'light', 'p50_us'),
            ('CPU time per write at that rate (µs)', 'light', 'cpu_us'),
            ('Bytes written to disk per pipelined create', 'disk',
             'disk_bytes'),
            ('Resident memory per znode or key (one server, bytes)',
             'memory', 'znode_bytes')):
        if section not in results:
            return None
        samples = next(iter(results[section]['results'].values()))
        rows.append([label, *(
            number(median(samples[product], name)) if product in samples
            else '-' for product in rows[0][1:])])
    if 'failover' in results:
        pauses = {row[1]: row[3] for row in
                  results['failover']['results']['rows'] if 'kill' in row[0]}
        rows.append(['Pause in writes after the leader is killed (median, ms)',
                     pauses['apache'], '-', pauses['corral']])
    versions = results['three']['versions']
    rows[0][1:3] = ['%s %s' % (name, versions[name].split()[0])
                    for name in RIVALS]
    return page.table(rows)
