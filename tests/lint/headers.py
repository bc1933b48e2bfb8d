#!/usr/bin/python3
"""Checks that the public headers are compatible with every release. Option
structs and enums may only grow at the end, and all other declarations must be
unchanged. The released headers are in tests/released/VERSION/corral.

Also checks that the documentation mentions only declared functions.
Usage: headers.py SOURCE_DIR"""

import glob
import os
import re
import sys
from typing import Dict, List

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


def still_has(name: str, then: str, now: str) -> bool:
    if name.startswith('enum') or name.endswith('_options'):
        before = parts(name, then)
        return parts(name, now)[:len(before)] == before
    return then == now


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
    releases = glob.glob('tests/released/*/corral/*.h')
    assert releases
    for path in releases:
        header = 'client-lib/corral/' + os.path.basename(path)
        then, now = declared(path), visible(header)
        with open(path) as f:
            exported = len(re.findall(r'^CORRAL_API ', f.read(), re.M))
        assert then and len(then) >= exported, 'not read: %s' % path
        complaints += ['%s: %s is not what it was in %s' % (header, name, path)
                       for name in then
                       if not still_has(name, then[name], now.get(name, ''))]
    print('\n'.join(complaints) or 'headers: ok')
    return 1 if complaints else 0


if __name__ == '__main__':
    sys.exit(main())
