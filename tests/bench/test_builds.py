#!/usr/bin/env python3
"""Tests the order and the statistics of the rounds of a benchmark."""
import unittest

import benchlib
import builds


class Compare(unittest.TestCase):
    def test_the_variants_run_in_the_requested_order(self) -> None:
        for order, wanted in ((benchlib.ABAB, 'a0 b0 a1 b1 a2 b2'),
                              (benchlib.ABBA, 'a0 b0 b1 a1 a2 b2'),
                              (benchlib.BAAB, 'b0 a0 a1 b1 b2 a2')):
            calls = []
            results = benchlib.compare(
                'ab', lambda *call: calls.append('%s%d' % call), 3, order)
            self.assertEqual(' '.join(calls), wanted)
            self.assertEqual(list(results), ['a', 'b'])

    def test_the_ratio_is_the_median_of_the_per_round_ratios(self) -> None:
        values = {'a': [1, 2, 10], 'b': [3, 2, 30]}
        results = benchlib.compare(values, lambda v, n: values[v][n], 3)
        self.assertEqual(results.medians(), [2, 3])
        self.assertEqual(results.ratio('a', 'b'), 3)


class Judge(unittest.TestCase):
    def test_a_consistent_slowdown_is_a_regression(self) -> None:
        row = builds.judge([1.1, 1.08, 1.12, 1.1, 1.09, 1.1, 1.07, 1.1, 1.13,
                            1.1])
        self.assertTrue(row.worse)
        self.assertAlmostEqual(row.ratio, 1.1)

    def test_one_fast_round_does_not_hide_a_regression(self) -> None:
        self.assertTrue(builds.judge([0.5] + [1.1] * 9).worse)

    def test_a_noisy_slowdown_is_not_a_regression(self) -> None:
        row = builds.judge([0.9, 0.95, 1.0, 1.04, 1.1, 1.1, 1.1, 1.2, 1.2,
                            1.3])
        self.assertGreater(row.ratio, builds.LIMIT)
        self.assertFalse(row.worse)

    def test_a_slowdown_below_the_threshold_is_accepted(self) -> None:
        self.assertFalse(builds.judge([1.04] * 10).worse)

    def test_a_regression_requires_at_least_six_rounds(self) -> None:
        self.assertFalse(builds.judge([2.0] * 5).worse)
        self.assertTrue(builds.judge([2.0] * 6).worse)


if __name__ == '__main__':
    unittest.main()
