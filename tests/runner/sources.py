"""Finds test programs and test cases by reading the source tree, so that the
runner can list them before anything is configured or built."""

import functools
import glob
import os
import re
from typing import Dict, List

from job import ROOT

PARSER_FUZZER = 'tests/fuzz-parsers'


def find(*patterns: str) -> List[str]:
    """Returns the matching paths, relative to the source tree."""
    return sorted(path for pattern in patterns
                  for path in glob.glob(pattern, root_dir=ROOT,
                                        recursive=True))


def read(path: str) -> str:
    with open(os.path.join(ROOT, path), encoding='utf-8') as file:
        return file.read()


@functools.cache
def make_variables() -> Dict[str, List[str]]:
    """Returns the variables that the makefiles of the tests assign."""
    variables: Dict[str, List[str]] = {}
    for path in find('tests/**/local.mk'):
        text = read(path).replace('\\\n', ' ')
        for name, value in re.findall(r'^(\w+) *\+?=(.*)', text, re.M):
            variables.setdefault(name, []).extend(value.split())
    return variables


def expand(variable: str) -> List[str]:
    words = []
    for word in make_variables().get(variable, []):
        reference = re.fullmatch(r'\$\((\w+)\)', word)
        words += expand(reference[1]) if reference else [word]
    return words


def unit_programs() -> List[str]:
    return [program for program in expand('check_PROGRAMS')
            if program.startswith('tests/unit-')]


def fuzz_programs() -> List[str]:
    return expand('fuzz_programs')


def parser_fuzz_targets() -> List[str]:
    """Returns the targets that share the program tests/fuzz-parsers."""
    return re.findall(r'^TARGET\((\w+)\)',
                      read('tests/fuzz/parsers/targets.def'), re.M)


def sources_of(program: str) -> List[str]:
    return expand(re.sub(r'\W', '_', program) + '_SOURCES')


def criterion_cases(path: str) -> List[str]:
    """Returns the cases of a C file in the form "SUITE/NAME"."""
    return ['%s/%s' % case for case in
            re.findall(r'^Test\(\s*(\w+),\s*(\w+)', read(path), re.M)]


def script_cases(path: str) -> List[str]:
    return re.findall(r'^def (test_\w+)\(', read(path), re.M)
