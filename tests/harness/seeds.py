"""The seed for every test that generates its cases.

./runtests derives the seed from the commit, and sets CORRAL_TEST_SEED.
"""

import os

SEED = int(os.environ.get('CORRAL_TEST_SEED') or 1)
