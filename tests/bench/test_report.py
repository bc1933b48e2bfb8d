#!/usr/bin/env python3
"""Tests how results become verdicts and the performance page."""
import argparse
import contextlib
import io
import unittest
from pathlib import Path
from typing import Any, Dict, List
from unittest import mock

import availability
import measurements
import outages
import page
import report
import sections
import services
import targets
from availability import Period, Write
from continuity.cells import FIGURES
from harness import SOURCE

ROOT = Path(SOURCE)


def runs(name: str, *values: float) -> List[Dict[str, float]]:
    return [{name: value} for value in values]


class Page(unittest.TestCase):
    def test_the_pages_match_one_complete_run(self) -> None:
        results = report.load(ROOT / report.RESULTS)
        self.assertCountEqual(results, ['run', *sections.SECTIONS],
                              'run tests/bench/report.py')
        self.assertFalse(results['run']['is_trial'])
        for path, text in report.render(ROOT, results).items():
            self.assertEqual(path.read_text('utf-8'), text,
                             'run tests/bench/report.py --render')

    def test_every_report_section_has_one_results_block_in_the_docs(
            self) -> None:
        names = [name for path in report.PAGES for name in
                 page.block_names((ROOT / path).read_text('utf-8'))]
        self.assertCountEqual(names,
                              [*sections.SECTIONS, 'environment', 'headline'])

    def test_a_results_block_is_replaced_only_if_it_has_new_results(
            self) -> None:
        text = ('a\n<!-- results: x -->\nold\n<!-- end -->\n'
                'b\n<!-- results: y -->\nold\n<!-- end -->\n')
        self.assertEqual(page.replace_blocks(text, {'x': r'\1'}),
                         text.replace('old\n', '\n\\1\n\n', 1))

    def test_a_report_section_shows_the_medians_versions_and_machine(
            self) -> None:
        text = report.render(ROOT, {
            'run': {'date': '2030-01-02', 'machine': {'CPU': 'A'},
                    'versions': {'Corral': '1, commit abc'}},
            'sessions': {'Idle': {
                'Corral': runs('session_bytes', 9000, 1234, 1)}}})
        for wanted in ('| Idle | Corral | 1,230 |', '| CPU | A |',
                       '| Corral | 1, commit abc |', '| Date | 2030-01-02 |'):
            self.assertIn(wanted, text[ROOT / report.PAGE])

    def test_a_sustained_section_has_a_column_for_each_product(self) -> None:
        text = report.render(ROOT, {
            'run': {'date': '', 'machine': {}, 'versions': {}},
            'watchers': {'9 sessions': {
                'Corral': [{'disconnected': 2, 'expired': 0}],
                'etcd': runs('expired', 1)}}})
        self.assertIn('| 9 sessions | Corral | etcd |\n|---|---:|---:|\n'
                      '| Disconnections | 2 | - |\n'
                      '| Expired sessions | 0 | 1 |', text[ROOT / report.PAGE])

    def test_a_sustained_section_shows_the_median_and_the_worst_round(
            self) -> None:
        samples: Any = {'Writes': {'Corral': [
            {'p99': p99, 'per_second': rate}
            for p99, rate in ((90, 1), (3, 5), (4, 2))]}}
        text = sections.render_sustained(samples, {})
        for wanted in ('| p99 (ms) | 4 (90) |', '(writes/s) | 2 |',
                       'median of 3 rounds'):
            self.assertIn(wanted, text)

    def test_an_incomplete_warm_up_is_disclosed(self) -> None:
        warm: Any = {'Reads': {'ZooKeeper': runs('jit_share', 0.9, 0, 0)}}
        cold: Any = {'Writes': {'ZooKeeper': runs('jit_share', 0.9, 0.3, 0)}}
        self.assertEqual(sections.jit_notes(warm), [])
        note, = sections.jit_notes({**warm, **cold})
        self.assertIn('was 30% for "Writes".', ' '.join(note.split()))


class Measurements(unittest.TestCase):
    def test_the_warm_up_lasts_until_jit_compilation_has_finished(
            self) -> None:
        service = mock.Mock(pids=[1])
        service.measure.side_effect = runs('jit_share', 0, 0, 0.4, 0, 0, 0)
        services.ZooKeeper.warm_up(service, 3600)
        self.assertEqual(service.measure.call_count, 6)

    def test_a_failed_run_is_retried_for_etcd_but_not_for_corral(self) -> None:
        def fail_once(product: str) -> Any:
            return bench.rounds('', [product], mock.Mock(
                side_effect=[SystemExit('failed'), {'cpu_us': 1}]), 1)

        bench = measurements.Bench(argparse.Namespace(verbose=False),
                                   {'etcd': mock.Mock()})
        with contextlib.redirect_stderr(io.StringIO()):
            self.assertEqual(fail_once('etcd'), {'etcd': runs('cpu_us', 1)})
        self.assertRaises(SystemExit, fail_once, 'Corral')


class Availability(unittest.TestCase):
    def test_the_pause_ends_with_the_first_reply_to_any_client(self) -> None:
        writes = [Write(client, end, end, 'ok') for client, ends in enumerate(
            [(0, 9, 10, 12, 13, 16, 30), (0, 9, 10, 15, 16, 30)])
            for end in ends]
        writes.append(Write(1, 10, 11, 'connection loss'))
        self.assertEqual(
            availability.evaluate(writes, Period(10.5, 13)),
            {'pause_ms': 2000, 'client_pause_ms': 5000, 'failed': 1})

    def test_a_late_reply_is_a_failure_and_does_not_end_a_pause(self) -> None:
        writes = [Write(0, 0, 0, 'ok'), Write(0, 1, 7, 'ok'),
                  Write(0, 4, 8, 'ok')]
        self.assertEqual(
            availability.evaluate(writes, Period(0, 8)),
            {'pause_ms': 8000, 'client_pause_ms': 8000, 'failed': 1})


class Outages(unittest.TestCase):
    def test_a_row_shows_the_longest_pause_and_the_disturbed_share(
            self) -> None:
        def cell(client: str, **figures: float) -> Dict[str, Any]:
            return {'all-down %s lock busy' % client:
                    {**dict.fromkeys(FIGURES, 0), **figures}}

        row = outages.continuity_row({
            'zookeeper': cell('kazoo', failed=4),
            'current': {**cell('kazoo', pause=2, lost=1),
                        **cell('curator', pause=3, cpu=9),
                        **cell('kazoo-proxy', pause=1), **cell('libcorral')}})
        self.assertEqual(
            outages.render_pauses('Fault', {'Down': row}).splitlines()[2:],
            ['| Down | 0.0 (100%) | 3.0 (50%) | 1.0 (0%) | 0.0 (0%) |'])

    def test_a_single_disturbed_application_is_never_hidden(self) -> None:
        self.assertEqual(outages.describe({'pause_s': 1, 'disturbed': 0.003}),
                         '1.0 (1%)')


class Targets(unittest.TestCase):
    def test_a_target_is_checked_against_the_median_per_round_ratio(
            self) -> None:
        self.assertFalse(targets.Row('', [1, 2, 4], [9, 2, 4], 1.1).missed())
        self.assertTrue(targets.Row('', [1, 2, 4], [2, 4, 1], 1.1).missed())

    def test_the_peak_memory_target_limits_the_increase_in_bytes(self) -> None:
        for peak_mb, missed in (25, False), (27, True):
            samples: Any = {'Locks': {
                'disabled': [{'cpu_us': 1, 'peak_bytes': 10e6}],
                'default': [{'cpu_us': 1, 'peak_bytes': peak_mb * 1e6}]}}
            self.assertEqual([r.missed() for r in targets.lock_rows(samples)],
                             [False, missed])


if __name__ == '__main__':
    unittest.main()
