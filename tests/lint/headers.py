#!/usr/bin/env python3
"""Checks that the public headers are compatible with those of the baseline
release, which come from the Git history. Option structs may only grow at the
end, enums may gain constants, and all other declarations must be unchanged,
unless tests/released/VERSION/removed.txt lists them.

Also checks that the documentation mentions only declared functions.
Usage: headers.py SOURCE_DIR"""

import glob
import os
import re
import sys
import tempfile
from typing import Dict, List

sys.path.insert(0, os.path.join(os.path.dirname(__file__), '..'))
from harness import named_tests, releases  # noqa: E402

Declared = Dict[str, str]


def declared(path: str) -> Declared:
    """Returns a header's declarations. Maps each struct or enum to its body,
    each function to its prototype, and each error code to its value."""
    with open(path) as f:
        text = re.sub(r'/\*.*?\*/|\\$', ' ', f.read(), flags=re.S | re.M)
    found: Declared = {}
    for name, number in re.findall(r'X\((CORRAL_\w+), (-?\d+),', text):
        found[name] = number
    text = ' '.join(re.sub(r'^\s*#.*$', ' ', text, flags=re.M).split())
    for name, body in re.findall(r'((?:struct|enum) \w+) \{(.*?)\};', text):
        found[name] = body.strip()
    for words in re.findall(r'(?:CORRAL_API|CORRAL_SIZED|typedef) ([^;{]*);',
                            text):
        name = re.search(r'(corral_\w+)(?: ?\(|$)', words)
        assert name, words
        found[name.group(1) + '()'] = words
    return found


def visible(path: str) -> Declared:
    """Returns the declarations of a header and of the public headers that it
    includes."""
    found = declared(path)
    with open(path) as f:
        for name in re.findall(r'^#include <corral/(.*)>', f.read(), re.M):
            found.update(visible(os.path.join(os.path.dirname(path), name)))
    return found


def parts(name: str, body: str) -> List[str]:
    """Returns a struct's fields or an enum's values, in order."""
    return [part.strip() for part in
            body.split(',' if name.startswith('enum') else ';')
            if part.strip()]


def enum_values(body: str) -> Declared:
    """Maps each constant of an enum to its value. A value that is not a plain
    number is represented as an expression and an offset."""
    values: Declared = {}
    base, offset = '', 0
    for part in parts('enum', body):
        name, _, value = (word.strip() for word in part.partition('='))
        if re.fullmatch(r'-?\d+', value):
            base, offset = '', int(value)
        elif value:
            base, offset = value, 0
        values[name] = '%s+%d' % (base, offset)
        offset += 1
    return values


def with_constants(found: Declared) -> Declared:
    """Replaces each enum's body with one declaration for each constant, so
    that a constant can be removed if the others keep their values."""
    result = dict(found)
    for name, body in found.items():
        if name.startswith('enum'):
            result[name] = 'enum'
            result.update(enum_values(body))
    return result


def still_has(name: str, then: str, now: str) -> bool:
    if name.endswith('_options'):
        before = parts(name, then)
        return parts(name, now)[:len(before)] == before
    return then == now


def incompatible_changes(baseline: str) -> List[str]:
    """Compares the headers with those in the baseline's source directory."""
    then: Dict[str, Declared] = {}
    for path in glob.glob(baseline + '/client-lib/corral/*.h'):
        found = declared(path)
        with open(path) as f:
            exported = len(re.findall(r'^CORRAL_API ', f.read(), re.M))
        assert found and len(found) >= exported, 'not read: %s' % path
        then[os.path.relpath(path, baseline)] = with_constants(found)
    assert then
    removed = releases.intended_removals(
        'declaration', (name for found in then.values() for name in found))
    complaints = []
    for header, found in then.items():
        now = with_constants(visible(header))
        complaints += ['%s: %s is not what it was in release %s' %
                       (header, name, releases.BASELINE)
                       for name in found if name not in removed and
                       not still_has(name, found[name], now.get(name, ''))]
    return complaints


def unknown_names() -> List[str]:
    """Returns an error for each function that is mentioned in the
    documentation but not declared in a public header."""
    headers = glob.glob('client-lib/corral/*.h')
    known = {name for path in headers for name in declared(path)}
    complaints = []
    pages = glob.glob('docs/**/*.md', recursive=True)
    for path in headers + pages + glob.glob('examples/*.c') \
            + ['README.md', 'docs/man/libcorral.3']:
        with open(path) as f:
            text = f.read()
        complaints += ['%s: there is no %s' % (path, name) for name in
                       sorted(set(re.findall(r'\bcorral_\w+\(', text)))
                       if name + ')' not in known]
    return complaints


def main() -> int:
    os.chdir(sys.argv[1] if len(sys.argv) > 1 else '.')
    complaints = unknown_names()
    with tempfile.TemporaryDirectory() as baseline:
        try:
            releases.extract(releases.BASELINE, baseline, 'client-lib/corral')
            complaints += incompatible_changes(baseline)
        except named_tests.Skip as why:
            print('headers: skipped the comparison: %s' % why)
    print('\n'.join(complaints) or 'headers: ok')
    return 1 if complaints else 0


if __name__ == '__main__':
    sys.exit(main())
