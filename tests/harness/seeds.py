"""The seed for every test that generates its cases.

./runtests chooses the seed, and sets CORRAL_TEST_SEED.
"""

import os

SEED = int(os.environ.get('CORRAL_TEST_SEED') or 1)


def repetitions(usual: int, long: int) -> int:
    """Returns how often a test repeats a scenario. ./runtests --long scales
    the usual number by the time budget (see tests/runner/budget.py). The long
    number applies if the script is started directly with LONG=yes."""
    if 'CORRAL_TEST_PASSES' in os.environ:
        return int(usual * float(os.environ['CORRAL_TEST_PASSES']))
    return long if os.environ.get('LONG') else usual
