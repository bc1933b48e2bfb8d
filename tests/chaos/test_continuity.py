#!/usr/bin/env python3
"""Checks that ordinary applications keep working during ordinary failures.
See continuity/README.

A TARGET is "current", "zookeeper", the baseline release "0.7.0", or a file
that --save has written. The exit status is 1 if a check fails, and 77 if the
script may not create namespaces or cannot build the release."""

import argparse
import contextlib
import fnmatch
import json
import logging
import os
import shutil
import sys
import tempfile
import time
import traceback
from pathlib import Path
from typing import List

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path[:0] = [HERE, os.path.join(HERE, '..')]
sys.path.append(os.path.join(HERE, '..', 'bench'))
import names  # noqa: E402
import netns  # noqa: E402
from continuity import applications, verdict  # noqa: E402
from continuity.cells import CELLS, CLIENTS, EVENTS, FIGURES  # noqa: E402
from continuity.sick import SickTrial  # noqa: E402
from continuity.trial import ROAMING, Trial  # noqa: E402
from harness import named_tests, releases  # noqa: E402

TARGETS = ['current', 'zookeeper', releases.BASELINE]
# The events of --sample and their clients. kazoo and Curator use the most CPU.
SAMPLE = {'follower-frozen': CLIENTS, 'all-down': ['libcorral', 'cli'],
          'application-killed': ['libcorral', 'cli'],
          'sick-leader-stalls': ['libcorral', 'kazoo'],
          'sick-follower-wrong-bit': ['libcorral', 'dropin']}
TIMEOUT_S = 10
PACE_MS, BENCHMARK_PACE_MS = 500, 100


def run_events(args: argparse.Namespace, name: str, top: str,
               findings: List[str]) -> verdict.Table:
    top = tempfile.mkdtemp(prefix=name + '-', dir=top)
    target = applications.build_target(name, top)
    pace_ms = BENCHMARK_PACE_MS if args.benchmark else PACE_MS
    table = {}
    for event in args.events:
        directory, start = os.path.join(top, event), time.monotonic()
        os.mkdir(directory)
        sick = EVENTS[event].sick
        cells = [cell for cell in CELLS if not sick or cell != ROAMING
                 if not args.sample or cell.client in SAMPLE[event]
                 if not args.tls or cell.client not in ('kazoo', 'curator')]
        try:
            with contextlib.ExitStack() as stack:
                trial = (SickTrial if sick else Trial)(
                    stack, target, event, cells, directory, args.timeout,
                    pace_ms, args.tls)
                for cell, figures in trial.run().items():
                    table['%s %s' % (event, cell)] = figures
        except Exception:
            findings.append('%s, %s: %s' % (name, event,
                                            traceback.format_exc()))
        print('%s, %s: %.0f s' % (name, event, time.monotonic() - start),
              flush=True)
    return table


def get_table(args: argparse.Namespace, name: str, top: str,
              findings: List[str]) -> verdict.Table:
    if name in TARGETS:
        table = run_events(args, name, top, findings)
    else:
        saved = json.loads(Path(name).read_text())
        table = {cell: saved[cell] for cell in saved
                 if cell.split()[0] in args.events}
        present = {cell.split()[0] for cell in table}
        findings += ['%s lacks the event %s' % (name, event)
                     for event in args.events if event not in present]
    if args.benchmark:
        print('%-47s' % name + ''.join('%9s' % f for f in FIGURES))
        for cell, figures in sorted(table.items()):
            print('%-47s' % cell +
                  ''.join(' %8g' % figures[f] for f in FIGURES))
    return table


def parse_arguments() -> argparse.Namespace:
    parser = argparse.ArgumentParser(
        description=__doc__, epilog='events:\n  ' + '\n  '.join(EVENTS),
        formatter_class=argparse.RawDescriptionHelpFormatter)
    add = parser.add_argument
    add('events', nargs='*', metavar='EVENT',
        help='an event or a pattern, such as "leader-*" (default: all)')
    add('--sample', action='store_true', help='run a small part of the table')
    add('--target', default='current', help='what to test (default: current)')
    add('--against', metavar='TARGET', action='append', default=[],
        help='also list the cells that are worse than with this target')
    add('--benchmark', action='store_true',
        help='print the figures instead of applying expected.txt')
    add('--timeout', type=int, default=TIMEOUT_S, metavar='SECONDS',
        help='the session timeout of a benchmark, from 2 to 40')
    add('--tls', action='store_true', help='connect to the servers with TLS, '
        'and run kazoo and Curator only behind the proxy')
    add('--save', metavar='FILE', help='write the figures to a JSON file')
    add('--directory', help='the parent of the working directory')
    add('--keep', action='store_true', help='also keep the logs of a success')
    args = parser.parse_args()
    patterns = args.events or ['*']
    events = list(SAMPLE) if args.sample else list(EVENTS)
    for pattern in patterns:
        if not fnmatch.filter(events, pattern):
            parser.error('unknown event "%s" (see --help)' % pattern)
    args.events = [event for event in events
                   if any(fnmatch.fnmatch(event, p) for p in patterns)]
    for name in args.target, *args.against:
        if name not in TARGETS and not os.path.isfile(name):
            parser.error('unknown target "%s" (see --help)' % name)
    if args.timeout != TIMEOUT_S and not (args.benchmark and
                                          2 <= args.timeout <= 40):
        parser.error('--timeout requires --benchmark and a value from 2 to 40')
    return args


def print_all(prefix: str, lines: List[str]) -> None:
    for line in lines:
        print(prefix, line)


def main() -> int:
    args = parse_arguments()
    if why_not := netns.enter() or not names.enter() and 'no mount namespaces':
        raise named_tests.Skip(why_not)
    logging.getLogger('kazoo').setLevel(logging.ERROR)
    rules = verdict.parse(Path(verdict.EXPECTED).read_text(), EVENTS)
    top = os.path.abspath(tempfile.mkdtemp(prefix='continuity-',
                                           dir=args.directory))
    findings: List[str] = []
    table = get_table(args, args.target, top, findings)
    if args.save:
        Path(args.save).write_text(json.dumps(table, indent=1))
    if not args.benchmark:
        failing, passing = verdict.check_expected_failures(table, rules)
        print_all('XFAIL', failing)
        findings += verdict.check_limits(table, rules) + passing
    for name in args.against:
        other = get_table(args, name, top, findings)
        if args.benchmark and name == 'zookeeper':
            findings += verdict.check_sick_pauses(table, other)
        worse = verdict.worse_cells(table, other)
        print_all('WORSE', worse)
        print('%d cells are worse than with %s' % (len(worse), name))
    print_all('VIOLATION', findings)
    if (findings or args.keep) and os.listdir(top):
        print('kept: %s' % top)
    else:
        shutil.rmtree(top)
    print('continuity, %d cells: %d violations' % (len(table), len(findings)))
    return 1 if findings else 0


if __name__ == '__main__':
    try:
        sys.exit(main())
    except named_tests.Skip as reason:
        print('skipped: %s' % reason)
        sys.exit(77)
