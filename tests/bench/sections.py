"""Defines the sections of the performance page: how each section is measured,
and how the results become tables and charts."""

from typing import Any, Callable, Dict, List, NamedTuple

import availability
import coordination
import many_clients
import measurements
import outages
import page
import plot
import services
import sustained
from availability import FROZEN, KILLED, ROLLING
from measurements import Bench, Samples
from page import median, number

HEADINGS = {
    'per_second': 'Requests/s',
    'p50_us': 'p50 latency (µs)',
    'p99_us': 'p99 latency (µs)',
    'cpu_us': 'CPU time (µs)',
    'disk_bytes': 'Bytes written',
    'empty_mb': 'Empty (MB)',
    'filled_mb': 'Filled (MB)',
    'restarted_mb': 'After a restart (MB)',
    'restart_s': 'Restart time (s)',
    'session_bytes': 'Memory per idle session (bytes)',
}

# Maps the file name of each chart to the SVG text.
Charts = Dict[str, str]
Runs = List[services.Sample]


class Section(NamedTuple):
    measure: Callable[[Bench], Samples]
    # Returns the Markdown for the results, and adds to the charts.
    render: Callable[[Samples, Charts], str]


def first(mapping: Dict[str, Any]) -> Any:
    return next(iter(mapping.values()))


def product_table(samples: Samples, *names: str,
                  with_maximum: str = '') -> str:
    """Returns a table with a row for each workload and product. The column
    named by with_maximum also shows the highest value of any round."""
    def cell(runs: Runs, name: str) -> str:
        if name == with_maximum:
            return median_and_maximum(runs, name)
        return number(round(median(runs, name), 0 if 'bytes' in name else 3))

    rows = [['Workload', 'Server', *(HEADINGS[name] for name in names)]]
    for title, results in samples.items():
        for product, runs in results.items():
            rows.append([title, product, *(cell(runs, n) for n in names)])
            title = ''
    return page.table(rows)


def rounds_note(samples: Samples) -> str:
    return 'Each figure is the median of %d rounds.' % len(
        first(first(samples)))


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


def rounded_median(runs: Runs, name: str) -> str:
    return number(round(median(runs, name)))


def median_and_maximum(runs: Runs, name: str) -> str:
    return '%s (%s)' % (rounded_median(runs, name),
                        number(round(max(run[name] for run in runs))))


def total_failed(runs: Runs) -> str:
    return '{:,.0f}'.format(sum(run['failed'] for run in runs))


def render_availability(samples: Samples, charts: Charts) -> str:
    rows = [['Event', 'Server, client', 'Write pause (ms)',
             'Slowest client (ms)', 'Failed writes']]
    for title, results in samples.items():
        title = '%s, %d trials' % (title, len(first(results)))
        for variant, runs in results.items():
            rows.append([title, variant, median_and_maximum(runs, 'pause_ms'),
                         median_and_maximum(runs, 'client_pause_ms'),
                         total_failed(runs)])
            title = ''
    return page.table(rows)


def render_throughput(samples: Samples, charts: Charts) -> str:
    charts['throughput.svg'] = plot.bar_charts([
        plot.Bars(title + ': requests/s', {
            product: median(runs, 'per_second')
            for product, runs in results.items()})
        for title, results in samples.items()])
    return '\n\n'.join([
        '![Requests per second, as in the following table]'
        '(../images/throughput.svg)',
        product_table(samples, 'per_second', 'p99_us', 'cpu_us', 'disk_bytes'),
        rounds_note(samples), *jit_notes(samples)])


def render_latency(samples: Samples, charts: Charts) -> str:
    # The median alone would hide a stall that occurs in only one round.
    parts = [product_table(samples, 'p50_us', 'p99_us', 'cpu_us', 'disk_bytes',
                           with_maximum='p99_us'),
             rounds_note(samples) + ' The worst round is in parentheses.']
    for rate, title in zip(measurements.LATENCY_RATES, samples):
        for product, runs in samples[title].items():
            if (completed := median(runs, 'per_second')) < 0.9 * rate:
                parts.append('At %s, %s completed only %s writes/s.' % (
                    title, product, number(completed)))
    return '\n\n'.join(parts + jit_notes(samples))


def render_many_clients(samples: Samples, charts: Charts) -> str:
    return '\n\n'.join([many_clients.table(samples), rounds_note(samples),
                        *jit_notes(samples)])


def render_sustained(samples: Samples, charts: Charts) -> str:
    if len(first(first(samples))) == 1:
        return sustained.table(samples)
    return '%s\n\n%s The worst round is in parentheses.' % (
        sustained.table(samples), rounds_note(samples))


def render_memory(samples: Samples, charts: Charts) -> str:
    return product_table(samples, 'empty_mb', 'filled_mb', 'restarted_mb',
                         'restart_s')


def render_sessions(samples: Samples, charts: Charts) -> str:
    return product_table(samples, 'session_bytes')


def render_lock_recovery(samples: Samples, charts: Charts) -> str:
    return page.table([
        ['Lock holder', 'Trials',
         *('%s servers (ms)' % product for product in first(samples))],
        *([title, str(len(first(results))), *(
            median_and_maximum(runs, 'recovery_ms')
            for runs in results.values())]
          for title, results in samples.items())])


def render_recipes(samples: Samples, charts: Charts) -> str:
    return '%s\n\n%s' % (page.table([
        ['Workload', 'Corral, libcorral', 'Corral, Curator',
         'ZooKeeper, Curator'],
        *([title, *(number(median(results[client], 'per_second'))
                    for client in coordination.RECIPE_CLIENTS)]
          for title, results in samples.items())]), rounds_note(samples))


def continuity(events: List[str]) -> Section:
    return Section(
        lambda bench: outages.continuity(events, bench),
        lambda samples, charts: outages.render_pauses('Fault', samples))


# The sections run in this order. "latency" follows "throughput", so that it
# reuses the servers that "throughput" has warmed up.
SECTIONS: Dict[str, Section] = {
    'throughput': Section(measurements.throughput, render_throughput),
    'latency': Section(measurements.latency, render_latency),
    'sustained': Section(sustained.writes, render_sustained),
    'watchers': Section(sustained.watcher_failover, render_sustained),
    'many-clients': Section(many_clients.measure, render_many_clients),
    'memory': Section(measurements.memory, render_memory),
    'sessions': Section(measurements.sessions, render_sessions),
    'failover': Section(availability.failover, render_availability),
    'rolling-restart': Section(availability.rolling_restart,
                               render_availability),
    'lock-recovery': Section(coordination.lock_recovery, render_lock_recovery),
    'recipes': Section(coordination.recipe_rates, render_recipes),
    'silent-servers': Section(
        outages.silent_servers, lambda samples, charts: outages.render_pauses(
            "Fault of the client's server", samples)),
    'replacement': Section(
        outages.replacement,
        lambda samples, charts: outages.render_replacement(samples)),
    'one-server-fails': continuity(outages.ONE_SERVER),
    'widespread-faults': continuity(outages.WIDESPREAD),
    'sick-servers': continuity(outages.SICK),
}


def headline(results: Dict[str, Samples], versions: Dict[str, str]) -> str:
    """Returns the table of the README, and any note about its figures."""
    def by_client(label: str, samples: Dict[str, Runs],
                  cell: Callable[[Runs], str]) -> List[str]:
        return [label, cell(samples[availability.JAVA_ON_ZOOKEEPER]),
                cell(samples[availability.GO_ON_ETCD]),
                '%s [%s]' % (cell(samples[availability.LIBCORRAL]),
                             cell(samples[availability.JAVA_ON_CORRAL]))]

    def pause(label: str, fault: str, name: str) -> List[str]:
        return by_client(label, results['failover'][fault],
                         lambda runs: rounded_median(runs, name))

    def by_server(label: str, section: str, name: str) -> List[str]:
        return [label, *(number(median(first(results[section])[product], name))
                         for product in columns)]

    columns = 'ZooKeeper', 'etcd', 'Corral'
    rolling = results['rolling-restart'][ROLLING]
    shown_loads = dict(next(iter(results[section].items()))
                       for section in ('throughput', 'latency'))
    table = page.table([
        ['Measurement', *('%s %s' % (product, versions[product].split(',')[0])
                          for product in columns)],
        pause('Write pause when the leader is killed (ms)', KILLED,
              'pause_ms'),
        pause('Write pause when the leader freezes (ms)', FROZEN, 'pause_ms'),
        pause('Pause of the slowest client when the leader freezes (ms)',
              FROZEN, 'client_pause_ms'),
        by_client('Failed writes in %d rolling restarts at %d writes/s' % (
            len(first(rolling)), availability.RATE), rolling, total_failed),
        by_server('Pipelined durable writes per second, in a short burst',
                  'throughput', 'per_second'),
        by_server('Pipelined durable writes per second, sustained',
                  'sustained', 'per_second'),
        by_server('Server CPU time per write in the short burst (µs)',
                  'throughput', 'cpu_us'),
        by_server('Write latency at %s (p50, µs)' % next(iter(
            results['latency'])), 'latency', 'p50_us'),
        by_server('Write latency at a sustained 1,000 writes/s (p99, ms)',
                  'sustained', 'p99'),
        by_server('Memory of one server with %s (MB)' % next(iter(
            results['memory'])), 'memory', 'filled_mb')])
    return '\n\n'.join([table, *jit_notes(shown_loads)])
