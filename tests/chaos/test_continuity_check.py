#!/usr/bin/env python3
"""Tests that the continuity test derives and judges its figures correctly."""

import os
import sys
from typing import Optional, Tuple

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path[:0] = [HERE, os.path.join(HERE, '..')]
sys.path.append(os.path.join(HERE, '..', 'bench'))
from continuity import cells, verdict  # noqa: E402
from harness import named_tests  # noqa: E402
from harness.checks import equal  # noqa: E402

SECOND = 1000000
RULES = '''
* * * pause=4
[frozen]
cli,kazoo* writer * pause=8
cli writer * pause=2
    XFAIL too slow
'''


def measure(name: str, *reports: Tuple[int, str, int],
            deleted: Optional[int] = None) -> cells.Figures:
    """Returns the figures that are not 0, for a fault from 10 s to 20 s."""
    figures = cells.measure(
        cells.Cell('libcorral', *name.split()),
        [dict(t=t * SECOND, e=e, n=n) for t, e, n in reports],
        cells.Times(10 * SECOND, 20 * SECOND, 22 * SECOND), {1, 2}, deleted)
    return {name: value for name, value in figures.items() if value}


def table(event: str = 'frozen', **figures: float) -> verdict.Table:
    return {event + ' cli writer busy':
            {**dict.fromkeys(cells.FIGURES, 0), **figures}}


def test_an_application_that_stops_is_stuck() -> None:
    equal(measure('lock busy', (11, 'ok', 0)), dict(pause=11, stuck=1))


def test_an_idle_pause_ends_with_the_task() -> None:
    reports = (12, 'ok', 1), (21, 'ok', 2)
    equal(measure('writer idle', *reports), dict(pause=2))
    equal(measure('writer busy', *reports), dict(pause=9))


def test_a_holder_must_notice_its_loss() -> None:
    equal(measure('lock idle', (21, 'ok', 0), deleted=15 * SECOND),
          dict(pause=11, lost=1, overlap=1))
    equal(measure('lock idle', (14, 'lost', 1), (21, 'ok', 0),
                  deleted=15 * SECOND), dict(pause=11, lost=1))


def test_repeated_and_missed_work() -> None:
    equal(measure('job idle', (9, 'job', 1), (20, 'job', 1), (21, 'ok', 0)),
          dict(pause=1, repeated=1, missed=1))
    equal(measure('watcher busy', (21, 'event', 1), (21, 'ok', 2)),
          dict(pause=11, missed=1))
    equal(measure('writer busy', (9, 'ok', 2), (21, 'ok', 2)),
          dict(pause=11, repeated=1, missed=1))
    equal(measure('writer busy', (11, 'failed', 1), (21, 'ok', 2)),
          dict(pause=11, failed=1))


def test_the_last_matching_limit_applies() -> None:
    rules = verdict.parse(RULES, ['frozen'])
    equal(verdict.check_limits(table(pause=8), rules), [])
    for bad in table(pause=9), table('killed', pause=5), table(lost=1):
        equal(len(verdict.check_limits(bad, rules)), 1, bad)


def test_an_expected_failure_must_fail() -> None:
    rules = verdict.parse(RULES, ['frozen'])
    for pause, counts in (3, [1, 0]), (2, [0, 1]):
        equal(list(map(len, verdict.check_expected_failures(
            table(pause=pause), rules))), counts)


def test_a_misspelled_rule_is_rejected() -> None:
    for text in '* * * paws=1', 'clj * * lost=1', '[frozn]\n* * * lost=1':
        try:
            verdict.parse(text, ['frozen'])
        except ValueError:
            continue
        raise AssertionError(text)


def test_a_comparison_ignores_only_noise() -> None:
    other = table(pause=4, failed=1)
    equal(verdict.worse_cells(table(pause=5), other), [])
    equal(verdict.worse_cells(table(pause=7, lost=1), other), [
        'frozen cli writer busy: pause=7 instead of 4, lost=1 instead of 0'])


def test_a_sick_follower_or_disk_is_compared_with_zookeeper() -> None:
    for event, pause, count in (('sick-follower-slow-link', 2.5, 0),
                                ('sick-follower-slow-link', 2.6, 1),
                                ('sick-leader-stalls', 2.6, 1),
                                ('sick-leader-slow-link', 9, 0)):
        equal(len(verdict.check_sick_pauses(
            table(event, pause=pause), table(event, pause=1))), count, event)


if __name__ == '__main__':
    named_tests.main(globals())
