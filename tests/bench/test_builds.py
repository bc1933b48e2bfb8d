#!/usr/bin/env python3
"""When builds.py calls a build worse, and when it is only noise."""
import unittest

import builds


class Judge(unittest.TestCase):
    def test_a_steady_loss_is_worse(self) -> None:
        row = builds.judge([1.1, 1.08, 1.12, 1.1, 1.09, 1.1, 1.07, 1.1, 1.13,
                            1.1])
        self.assertTrue(row.worse)
        self.assertAlmostEqual(row.ratio, 1.1)

    def test_one_good_round_does_not_hide_it(self) -> None:
        self.assertTrue(builds.judge([0.5] + [1.1] * 9).worse)

    def test_a_median_over_the_limit_may_be_noise(self) -> None:
        row = builds.judge([0.9, 0.95, 1.0, 1.04, 1.1, 1.1, 1.1, 1.2, 1.2,
                            1.3])
        self.assertGreater(row.ratio, builds.LIMIT)
        self.assertFalse(row.worse)

    def test_a_loss_below_the_limit_is_allowed(self) -> None:
        self.assertFalse(builds.judge([1.04] * 10).worse)

    def test_few_rounds_prove_nothing(self) -> None:
        self.assertFalse(builds.judge([2.0] * 5).worse)
        self.assertTrue(builds.judge([2.0] * 6).worse)


if __name__ == '__main__':
    unittest.main()
