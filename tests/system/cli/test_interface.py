#!/usr/bin/env python3
"""Checks that every public name of the baseline release still exists, unless
its removal was intended. Additions are allowed. The names are in interface.txt
and removed.txt in tests/released/VERSION."""

import collections
import tempfile
from pathlib import Path
from typing import Dict, Set

from harness import SOURCE
from harness import interface
from harness import named_tests, releases

# Near misses of real names, which show that each check can fail.
NEVER_EXISTED = {
    'command': {'lockx', 'queue putx', 'lock putx'},
    'option': {'corral lock --waitx', 'corral lock -Z', 'corral --jsonx',
               'corrald --portx', 'corral-dump --onlyx', 'corral-bench -Z'},
    'status': {'no-node 4'},
    'json': {'corral stat .pathx'},
    'route': {'GET /v1/nodex', 'PUT /v1/count', 'GET /v1/node?rawx',
              'GET /commands/ruokx', 'GET /metricsx'},
    'word': {'ruoq'},
    'key': {'tickTimex'},
    'metric': {'zk_uptimex'},
    'event': {'disk_lowx', 'isk_low'},
    'constant': {'czxidx', 'phemeral_owner'},
    'symbol': {'libcorral.so.1 corral_openx@@CORRAL_1'}}


def with_current_soname(symbol: str) -> str:
    """The baseline's symbols must exist in libcorral.so.1 too, so that its
    programs can be rebuilt."""
    return symbol.replace('libcorral.so.0 ', 'libcorral.so.1 ').replace(
        '@@CORRAL_0', '@@CORRAL_1')


def test_public_names_of_the_baseline_still_exist() -> None:
    recorded: Dict[str, Set[str]] = collections.defaultdict(set)
    path = Path(SOURCE, 'tests/released', releases.BASELINE, 'interface.txt')
    for line in path.read_text().splitlines():
        kind, name = line.split(' ', 1)
        recorded[kind].add(name)
    assert set(recorded) == set(interface.KINDS), set(recorded)
    wrong = []
    with interface.running_build() as build:
        for kind in interface.KINDS:
            recorded[kind] -= releases.intended_removals(kind, recorded[kind])
            if kind == 'symbol':
                recorded[kind] = set(map(with_current_soname, recorded[kind]))
            found = getattr(build, kind)(recorded[kind] | NEVER_EXISTED[kind])
            wrong += ['missing: %s %s' % (kind, name)
                      for name in sorted(recorded[kind] - found)]
            wrong += ['the check cannot tell that there is no %s %s'
                      % (kind, name) for name in NEVER_EXISTED[kind] & found]
    assert not wrong, '\n' + '\n'.join(wrong)


def test_source_search_does_not_enter_build_directories() -> None:
    """A search that follows both cyclic links does not finish."""
    with tempfile.TemporaryDirectory() as source:
        for name in 'server', 'build-tests':
            Path(source, name).mkdir()
            Path(source, name, 'main.c').write_text(name)
        for name in 'a', 'b':
            Path(source, 'build-tests', name).symlink_to('.')
        assert interface.read(source, '**/*.c') == 'server'


if __name__ == '__main__':
    named_tests.main(globals())
