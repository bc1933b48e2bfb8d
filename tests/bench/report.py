#!/usr/bin/env python3
"""Measures a release of Corral, ZooKeeper and etcd in one run, and regenerates
docs/reference/performance.md and the table in README.md.

    tests/bench/report.py --release TARBALL --commit COMMIT [--against CORRALD]
    tests/bench/report.py --render

TARBALL is the static build of a release, and COMMIT is the commit from which
it was built. corrald, corral and corral-bench come from the tarball. The
programs that link libcorral are built from this source tree, and so are the
servers for the continuity test and the silent servers. The sustained sections
also measure CORRALD, the server of an earlier release.

The run takes over two hours. It needs an idle machine with Java, Maven and
Go, and the requirements of tests/chaos/continuity/README. The first run also
downloads ZooKeeper and compiles etcd, into build-tests/bench.

The pages and results.json change only after all sections have succeeded. If a
section fails, add --resume to measure only the missing sections. --output
writes to copies of the pages, and never to the source tree.
"""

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

import availability
import coordination
import etcd
import measurements
import page
import sections
import services
import sustained
import watchers
from benchlib import Options
from harness import SOURCE, processes
from harness.programs import BUILD, CORRALD
from sections import SECTIONS

PAGE = 'docs/reference/performance.md'
PAGES = PAGE, 'README.md'
IMAGES = 'docs/images'
RESULTS = 'tests/bench/results.json'
BUSY_SHARE = 0.1
# This directory has the layout of a build directory, so that the harness finds
# the programs of the release in it.
PROGRAMS = Path(SOURCE, 'build-tests', 'bench-release')
FULL = {'rounds': 3, 'seconds': 2.5, 'warm': 40.0, 'scale': 1.0}
TRIAL = {'rounds': 1, 'seconds': 0.3, 'warm': 0.8, 'scale': 0.01}

# Maps "run" to the circumstances of the run, and each section to its samples.
Results = Dict[str, Any]


def output(*command: str) -> str:
    return processes.capture(command, status=0, merge=True).stdout.strip()


def stage_programs(tarball: str) -> None:
    """Unpacks the release, and adds the programs that link libcorral."""
    shutil.rmtree(PROGRAMS, ignore_errors=True)
    PROGRAMS.mkdir(parents=True)
    if subprocess.run(['tar', '-xf', tarball, '-C', PROGRAMS, '--wildcards',
                       '--strip-components=2', '*/bin/corral*']).returncode:
        raise SystemExit('cannot unpack the programs of %s: expected a '
                         'tarball from scripts/release/static.sh' % tarball)
    subprocess.run([os.path.join(SOURCE, 'scripts', 'testbuild.sh'), 'gcc',
                    'all', 'tests/shim.so', 'tests/recipes-driver',
                    availability.LIBCORRAL_WRITER], check=True)
    for name in 'tests', 'bench':
        (PROGRAMS / name).symlink_to(Path(SOURCE, 'build-tests', 'gcc', name))


def prepare(args: argparse.Namespace) -> Dict[str, str]:
    """Compiles and downloads the other products and their clients. Returns the
    versions of all products."""
    availability.java_writer()
    availability.etcd_writer()
    etcd.load_generator()
    watchers.program()
    return {'Corral': '%s, commit %s, static binaries of `%s`' % (
                output(CORRALD, '--version').split()[1], args.commit,
                os.path.basename(args.release)),
            'ZooKeeper': '%s, on Java %s' % (
                services.select_zookeeper(),
                output('java', '--version').split()[1]),
            'etcd': etcd.version(), **coordination.versions()}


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


def is_idle() -> bool:
    def ticks() -> List[int]:
        return list(map(int, Path('/proc/stat').read_text().split()[1:9]))

    before = ticks()
    time.sleep(1)
    used = [after - earlier for earlier, after in zip(before, ticks())]
    return 1 - (used[3] + used[4]) / sum(used) <= BUSY_SHARE


def render(root: Path, results: Results) -> Dict[Path, str]:
    """Returns the new contents of the pages and the charts."""
    run = results['run']
    charts: sections.Charts = {}
    blocks = {name: section.render(results[name], charts)
              for name, section in SECTIONS.items() if name in results}
    if len(blocks) == len(SECTIONS):
        blocks['headline'] = sections.headline(results, run['versions'])
    blocks['environment'] = page.table([
        ('Item', 'Description'), ('Date', run['date']),
        *run['versions'].items(), *run['machine'].items()])
    return {**{root / IMAGES / name: svg for name, svg in charts.items()},
            **{root / name: page.replace_blocks(
                (root / name).read_text('utf-8'), blocks) for name in PAGES}}


def load(path: Path) -> Results:
    return json.loads(path.read_text('utf-8'),
                      parse_float=lambda text: float('%.4g' % float(text)))


def save(path: Path, results: Results) -> None:
    """Writes one line for each section."""
    path.write_text('{\n%s\n}\n' % ',\n'.join(
        '"%s": %s' % (name, json.dumps(results[name], ensure_ascii=False))
        for name in ('run', *SECTIONS) if name in results), 'utf-8')


def publish(root: Path, results: Results) -> None:
    save(root / RESULTS, results)
    for path, text in render(root, results).items():
        path.write_text(text, 'utf-8')


def measure(args: argparse.Namespace, progress: Path) -> List[str]:
    """Runs the sections, and saves the results in the progress file after each
    section. Returns the names of the sections that failed."""
    run = {'versions': prepare(args), 'machine': describe_machine(),
           'against': args.against and sustained.version_of(args.against),
           'is_trial': args.trial}
    results: Results = {
        'run': {'date': datetime.date.today().isoformat(), **run}}
    if args.resume:
        results = load(progress) if progress.exists() else {'run': {}}
        if any(results['run'].get(key) != run[key] for key in run):
            raise SystemExit('cannot resume: %s does not contain a run of the '
                             'same programs on this machine' % progress)
    if not args.output and not any(is_idle() for _ in range(30)):
        raise SystemExit('cannot measure on a busy machine: stop the other '
                         'programs, or use --output')
    save(progress, results)
    failed = []
    with measurements.Bench(args, {'ZooKeeper': services.ZooKeeper,
                                   'etcd': etcd.Etcd}) as bench:
        for name in SECTIONS:
            if name not in args.only or name in results:
                continue
            began = time.monotonic()
            try:
                results[name] = SECTIONS[name].measure(bench)
            except (Exception, SystemExit):
                traceback.print_exc()
                bench.stop_shared()
                failed.append(name)
            save(progress, results)
            print('%s: %.0f s' % (name, time.monotonic() - began), flush=True)
    return failed


def copy_pages(root: Path) -> None:
    for directory in IMAGES, os.path.dirname(PAGE), os.path.dirname(RESULTS):
        (root / directory).mkdir(parents=True, exist_ok=True)
    for name in PAGES:
        shutil.copy(os.path.join(SOURCE, name), root / name)


def parse_arguments() -> argparse.Namespace:
    parser = Options('%s\nSections: %s' % (__doc__, ', '.join(SECTIONS)),
                     only=list(SECTIONS), against=None, verbose=False)
    parser.add('release', None, 'the static tarball to measure')
    parser.add('commit', None, 'the commit from which the tarball was built')
    parser.add('resume', False, 'continue an incomplete run')
    parser.add('render', False, 'only regenerate the pages from results.json')
    parser.add('output', None, 'the directory for copies of the pages')
    parser.add('trial', False, 'use tiny loads, to test the script')
    args = parser.parse_args()
    if not set(args.only) <= set(SECTIONS):
        parser.error('--only accepts ' + ', '.join(SECTIONS))
    if (args.trial or set(args.only) != set(SECTIONS)) and not args.output:
        parser.error('--only and --trial require --output, because the page '
                     'shows one complete run')
    if not args.render:
        if not (args.release and args.commit):
            parser.error('--release and --commit are required')
        found = processes.capture(['git', '-C', SOURCE, 'rev-parse',
                                   '--short=8', args.commit + '^{commit}'])
        if found.returncode != 0:
            parser.error('--commit: cannot find %s in git' % args.commit)
        args.commit = found.stdout.strip()
        if not args.output and output(
                'git', '-C', SOURCE, 'diff', '--name-only', args.commit, '--',
                '*.c', '*.h', ':!tests'):
            parser.error('--commit: the C files of this tree differ from %s, '
                         'and some sections measure this tree (check out that '
                         'commit, or use --output)' % args.commit)
    vars(args).update(TRIAL if args.trial else FULL, corrald=CORRALD,
                      config=[])
    return args


def main() -> int:
    args = parse_arguments()
    root = Path(args.output or SOURCE)
    if args.output:
        copy_pages(root)
    if args.render:
        publish(root, load(root / RESULTS))
        return 0
    if BUILD != str(PROGRAMS):
        # The harness reads CORRAL_BUILD when it is imported.
        stage_programs(args.release)
        os.execve(sys.executable, [sys.executable, *sys.argv],
                  {**os.environ, 'CORRAL_BUILD': str(PROGRAMS)})
    most = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
    resource.setrlimit(resource.RLIMIT_NOFILE, (most, most))
    progress = Path(args.output or PROGRAMS.parent, 'bench-progress.json')
    if failed := measure(args, progress):
        raise SystemExit('cannot update the pages, because these sections '
                         'failed: %s (repeat them with --resume)'
                         % ', '.join(failed))
    publish(root, load(progress))
    return 0


if __name__ == '__main__':
    sys.exit(main())
