"""Checks chaos histories with Porcupine, an external linearizability checker.
main.go contains the model, and go.mod pins the version that Go downloads."""

import json
import os
import subprocess
from typing import List, Tuple

import history

HERE = os.path.dirname(os.path.abspath(__file__))
ILLEGAL = 'is not linearizable'
UNDECIDED = 'could not be checked within the time limit'


def run(*arguments: str) -> str:
    return subprocess.check_output(['go', 'run', '.', *arguments], cwd=HERE,
                                   text=True)


def download() -> None:
    """Fills Go's caches. Call this before entering a network namespace."""
    run()


def check(directory: str, timeout_s: float = 60) -> Tuple[List[str], int]:
    """Returns the violations and the number of accepted operations. The
    timeout applies to each register, and exceeding it is a violation."""
    lines = run('-timeout', '%fs' % timeout_s,
                *history.files(os.path.abspath(directory))).splitlines()
    if not lines:
        return ['Porcupine: the histories contain no register'], 0
    violations, accepted = [], 0
    for path, count, result in sorted(map(json.loads, lines)):
        if result == 'Ok':
            accepted += count
        else:
            violations.append('Porcupine: %s %s' % (
                path, ILLEGAL if result == 'Illegal' else UNDECIDED))
    return violations, accepted
