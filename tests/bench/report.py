#!/usr/bin/python3
"""Runs the benchmarks, and regenerates the tables and charts of
docs/reference/performance.md and the table in README.md.

    tests/bench/report.py                 the main sections, in 14 minutes
    tests/bench/report.py --all           also the slow sections
    tests/bench/report.py --only light    selected sections
    tests/bench/report.py --render        no measurements, only the page

The script builds the programs first. It needs Java, Maven, Go and etcd (in the
PATH, or named by ETCD). The results of each section are saved in results.json
when the section completes, and the other sections keep their results. Finally,
the script checks the new results against the targets of targets.py and updates
the pages; after an interruption, use --render. The exit status is 1 if a
section fails, but not if a target is missed."""

import argparse
import datetime
import json
import os
import platform
import re
import resource
import shutil
import subprocess
import sys
import tempfile
import time
import traceback
from pathlib import Path
from typing import Any, Dict, List

import etcd
import measurements
import page
import sections
import services
import targets
from benchlib import Options
from harness import SOURCE, processes
from harness.programs import BUILD, CORRALD
from sections import SECTIONS

PAGE = 'docs/reference/performance.md'
PAGES = PAGE, 'README.md'
IMAGES = 'docs/images'
RESULTS = 'tests/bench/results.json'
BUSY_SHARE = 0.1

# Maps each section to its results and the circumstances of the measurement.
Records = Dict[str, Dict[str, Any]]


def output(*command: str) -> str:
    done = processes.capture(command, merge=True)
    return done.stdout.strip() if done.returncode == 0 else ''


def describe_machine() -> Dict[str, str]:
    model = re.search(r'^model name\s*: (.*)',
                      Path('/proc/cpuinfo').read_text(), re.M)
    memory = os.sysconf('SC_PHYS_PAGES') * os.sysconf('SC_PAGE_SIZE')
    return {'CPU': '%s, %d cores' % (model[1] if model else platform.machine(),
                                     len(os.sched_getaffinity(0))),
            'Memory': '%.0f GiB' % (memory / 2 ** 30),
            'Kernel': 'Linux ' + platform.release(),
            'File system': ' on '.join(output(
                'findmnt', '-fno', 'FSTYPE,SOURCE', '-T',
                tempfile.gettempdir()).split())}


def corral_version() -> str:
    done = processes.capture([CORRALD, '--version'], status=0)
    return done.stdout.split()[-1]


def build(names: List[str]) -> str:
    """Brings the programs up to date, and returns a description of the build.
    The commit is known only for the test builds of this source tree."""
    if os.path.dirname(BUILD) != os.path.join(SOURCE, 'build-tests'):
        return '%s (unknown commit)' % corral_version()
    make_targets = {'corrald', 'corral', 'corral-bench'}.union(
        *(SECTIONS[name].make_targets for name in names))
    subprocess.run([os.path.join(SOURCE, 'scripts', 'testbuild.sh'),
                    os.path.basename(BUILD), *sorted(make_targets)],
                   check=True)
    git = 'git', '-C', SOURCE
    details = [output(*git, 'rev-parse', '--short=8', 'HEAD') or
               'unknown commit']
    if output(*git, 'status', '--porcelain', '-uno', '--', '*.[ch]'):
        details.append('modified')
    if '--disable-lto' in output(os.path.join(BUILD, 'config.status'),
                                 '--config'):
        details.append('without link-time optimization')
    return '%s (%s)' % (corral_version(), ', '.join(details))


def prepare(product: str) -> str:
    """Installs what a product needs, so that no download or compilation runs
    during a measurement. Returns the product's version."""
    if product == 'etcd':
        version = etcd.version()
        etcd.load_generator()
        return version
    java = re.search(r'version "(.*?)"', output('java', '-version'))
    if not java:
        raise SystemExit('cannot run java, which ZooKeeper needs')
    return '%s on Java %s' % (services.select_zookeeper(), java[1])


def warn_if_busy() -> None:
    def ticks() -> List[int]:
        return list(map(int, Path('/proc/stat').read_text().split()[1:9]))

    before = ticks()
    time.sleep(1)
    used = [after - earlier for earlier, after in zip(before, ticks())]
    busy = 1 - (used[3] + used[4]) / sum(used)
    if busy > BUSY_SHARE:
        print('warning: the machine is %.0f%% busy, which distorts the results'
              % (busy * 100), file=sys.stderr)


def provenance(record: Dict[str, Any], machine: Dict[str, str]) -> str:
    products = ['%s %s' % item for item in record['versions'].items()]
    text = 'Measured on %s with %s.' % (record['date'], ' and '.join(
        filter(None, [', '.join(products[:-1]), products[-1]])))
    if 'rows' not in record['results']:
        rounds = len(next(iter(next(iter(
            record['results'].values())).values())))
        text += (' Each figure is the median of %d rounds.' % rounds
                 if rounds > 1 else ' Each figure comes from one run.')
    if record['options']:
        text += ' The options were `%s`.' % record['options']
    if record['machine'] != machine:
        text += ' The machine was different: %s.' % '; '.join(
            record['machine'].values())
    return page.paragraph(text)


def render(root: Path, records: Records) -> Dict[Path, str]:
    """Returns the new contents of the pages and the charts."""
    blocks: Dict[str, str] = {}
    charts: sections.Charts = {}
    names = [name for name in SECTIONS if name in records]
    if names:
        machine = records[names[0]]['machine']
        blocks['machine'] = page.table([('Component', 'Description'),
                                        *machine.items()])
    for name in names:
        blocks[name] = '%s\n\n%s' % (
            SECTIONS[name].render(records[name]['results'], charts),
            provenance(records[name], machine))
    if headline := sections.headline(records):
        blocks['headline'] = headline
    return {**{root / IMAGES / name: svg for name, svg in charts.items()},
            **{root / name: page.replace_blocks(
                (root / name).read_text('utf-8'), blocks) for name in PAGES}}


def load(root: Path) -> Records:
    return json.loads((root / RESULTS).read_text('utf-8'),
                      parse_float=lambda text: float('%.4g' % float(text)))


def save(root: Path, records: Records) -> None:
    """Writes one line for each section."""
    (root / RESULTS).write_text('{\n%s\n}\n' % ',\n'.join(
        '"%s": %s' % (name, json.dumps(records[name], ensure_ascii=False))
        for name in SECTIONS if name in records), 'utf-8')


def publish(root: Path) -> None:
    records = load(root)
    save(root, records)  # Store the rounded figures.
    for path, text in render(root, records).items():
        path.write_text(text, 'utf-8')


def measure(root: Path, args: argparse.Namespace, options: str) -> List[str]:
    """Runs and saves the sections. Returns the names of failed ones."""
    corral = build(args.only)
    versions = {product: prepare(product) for product in sections.RIVALS
                if any(product in SECTIONS[name].products
                       for name in args.only)}
    warn_if_busy()
    failed = []
    with measurements.Bench(args, {'ZooKeeper': services.ZooKeeper,
                                   'etcd': etcd.Etcd}) as bench:
        for name in args.only:
            began = time.monotonic()
            try:
                results = SECTIONS[name].measure(bench)
            except (Exception, SystemExit):
                traceback.print_exc()
                bench.stop_shared()
                failed.append(name)
                continue
            save(root, {**load(root), name: {
                'date': datetime.date.today().isoformat(),
                'versions': {'Corral': corral, **{
                    product: versions[product]
                    for product in SECTIONS[name].products}},
                'machine': describe_machine(), 'options': options,
                'results': results}})
            print('%s: %.0f s' % (name, time.monotonic() - began), flush=True)
    return failed


def copy_pages(root: Path) -> None:
    """Copies the pages and the results into another directory, unless an
    earlier run has done so."""
    (root / IMAGES).mkdir(parents=True, exist_ok=True)
    for name in *PAGES, RESULTS:
        if not (root / name).exists():
            (root / name).parent.mkdir(parents=True, exist_ok=True)
            shutil.copy(os.path.join(SOURCE, name), root / name)


def main() -> int:
    main_sections = [name for name in SECTIONS if not SECTIONS[name].is_slow]
    parser = Options(
        '%s\n\nMain sections: %s\nSlow sections: %s' % (
            __doc__, ', '.join(main_sections),
            ', '.join(name for name in SECTIONS if SECTIONS[name].is_slow)),
        only=main_sections, rounds=5, seconds=2.0, scale=1.0, verbose=False)
    parser.add('warm', 40.0, "the limit for ZooKeeper's warm-up, in seconds "
               'for each server')
    parser.add('all', False, 'run all sections')
    parser.add('render', False, 'only regenerate the pages from results.json')
    parser.add('output', None, 'write copies of the pages into this directory '
               'instead of changing the source tree')
    parser.set_defaults(corrald=CORRALD, config=[])
    args = parser.parse_args()
    if not set(args.only) <= set(SECTIONS):
        parser.error('--only accepts ' + ', '.join(SECTIONS))
    if min(args.rounds, args.seconds, args.warm, args.scale) <= 0:
        parser.error('--rounds, --seconds, --warm and --scale must be '
                     'positive')
    if args.scale != 1 and not args.output:
        parser.error('--scale requires --output')
    args.only = [name for name in SECTIONS if args.all or name in args.only]
    root = Path(args.output or SOURCE)
    copy_pages(root)
    if args.render:
        publish(root)
        return 0
    most = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
    resource.setrlimit(resource.RLIMIT_NOFILE, (most, most))
    failed = measure(root, args, ' '.join(
        '--%s %g' % (name, getattr(args, name))
        for name in ('seconds', 'warm', 'scale')
        if getattr(args, name) != parser.get_default(name)))
    checks = [name for name in targets.CHECKS
              if name in args.only and name not in failed]
    if checks:
        table = targets.new_table()
        for name in checks:
            targets.print_rows(table, name, load(root)[name]['results'])
    publish(root)
    if failed:
        print('these sections failed and were not updated:', *failed,
              file=sys.stderr)
    return int(bool(failed))


if __name__ == '__main__':
    sys.exit(main())
