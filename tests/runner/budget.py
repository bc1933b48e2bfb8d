"""Divides the time budget of --long among the campaigns.

A campaign is a job that repeats its scenarios with further seeds or inputs.
Every campaign makes one pass, which runs each scenario once. The campaign's
share of the budget, divided by the recorded duration of a pass, gives the
number of additional passes.
"""

import functools
import os
from typing import Dict

import sources

DEFAULT_MINUTES = 30

# These campaigns call repetitions() in tests/harness/seeds.py.
SCRIPTS = [
    'client-restarts', 'guard-killed_commands', 'guard-session_survival',
    'http-console_edit', 'interop-proxied_clients',
]
# The relative shares of the campaigns, apart from the fuzzers.
SHARES = {
    'sim-an-hour': 20,
    'sim-branching': 4, 'sim-history': 4, 'asan-sim': 2,
    'chaos-3+0': 4, 'chaos-3+1': 4, 'chaos-5+0': 4, 'tsan-load': 2,
    'recipes-corral': 4, 'recipes-apache': 4, 'recipes-campaign': 4,
    'sim-mutants': 8, 'real-kubernetes_faults': 4,
    'real-kubernetes_secure': 4,
    **dict.fromkeys((
        'asan-differential', 'differential', 'history-faults',
        'powercut-kills', 'recipes-campaign-proxied', 'recipes-curator-apache',
        'recipes-curator-corral', 'recipes-guard', 'recipes-guard-apache',
        'recipes-kazoo-apache', 'recipes-kazoo-corral', 'store-mutants',
        'unit-client-cycles', *SCRIPTS,
    ), 1),
}
FUZZER_SHARE = 4
# The targets in tests/fuzz/parsers are small.
PARSER_FUZZER_SHARE = 1


@functools.cache
def fractions() -> Dict[str, float]:
    """Returns each campaign's fraction of the budget."""
    shares = dict(SHARES)
    for program in sources.fuzz_programs():
        if program != sources.PARSER_FUZZER:
            shares[os.path.basename(program)] = FUZZER_SHARE
    for target in sources.parser_fuzz_targets():
        shares['fuzz-' + target] = PARSER_FUZZER_SHARE
    total = sum(shares.values())
    return {name: share / total for name, share in shares.items()}


def passes(name: str, seconds_per_pass: int, minutes: int) -> float:
    """Returns the number of passes, or 1 if the job is not a campaign."""
    seconds = fractions().get(name, 0) * minutes * 60
    return 1 + seconds / max(seconds_per_pass, 1)
