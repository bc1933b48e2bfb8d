#!/usr/bin/env python3
"""Checks that static functions are defined before their callers. A forward
declaration is allowed only for mutually recursive functions.
Usage: order.py SOURCE_DIR"""

import glob
import os
import re
import sys
from typing import Dict, Iterator, List, NamedTuple, Set

WITHOUT = re.compile(r'/\*.*?\*/|//[^\n]*|"(?:\\.|[^"\\\n])*"|'
                     r"'(?:\\.|[^'\\\n])*'", re.S)
DIRECTIVE = re.compile(r'^[ \t]*#(?:\\\n|[^\n])*', re.M)


class Part(NamedTuple):
    """A function, a declaration, a variable or a macro."""
    kind: str
    names: List[str]
    uses: Set[str]


def words(text: str) -> Set[str]:
    return set(re.findall(r'(?<![\w.>])[A-Za-z_]\w*', text))


def parts(text: str) -> Iterator[Part]:
    """Yields a file's top-level definitions in order. Macros come first,
    because their calls take effect only where they are expanded."""
    text = WITHOUT.sub('""', text)
    for macro in DIRECTIVE.findall(text):
        match = re.match(r'\s*#\s*define (\w+)(.*)', macro, re.S)
        if match:
            yield Part('macro', [match.group(1)], words(match.group(2)))
    text = DIRECTIVE.sub('', text)
    start = depth = 0
    head = ''
    for match in re.finditer('[;{}]', text):
        if match.group() == '{':
            if depth == 0 and not head:
                head = text[start:match.start()]
            depth += 1
            continue
        depth -= match.group() == '}'
        is_function = head.endswith(')\n')
        if depth or (match.group() == '}' and not is_function):
            continue
        part = text[start:match.end()]
        start = match.end()
        call = re.search(r'(\w+)\(', re.sub(
            r'__attribute__\(\(.*?\)\)\)?', '', head or part, flags=re.S))
        if is_function:
            yield Part('function', [call.group(1)] if call else [],
                       words(part))
        elif not head and '=' not in part and part.lstrip().startswith(
                'static '):
            yield Part('declaration', [call.group(1)] if call else
                       re.findall(r'(\w+)(?=[,;])', part), set())
        else:
            yield Part('variable', re.findall(
                r'(\w+)(?:\[[^]]*\])*(?= =|;$)', part), words(part))
        head = ''


def reached(graph: Dict[str, Set[str]], name: str) -> Set[str]:
    found: Set[str] = set()
    todo = [name]
    while todo:
        new = {other for other in graph[todo.pop()] if other in graph} - found
        found |= new
        todo += new
    return found


def needless(text: str) -> List[str]:
    """Returns the functions whose forward declaration is not required by
    mutual recursion."""
    declared: Set[str] = set()
    above: Set[str] = set()
    graph: Dict[str, Set[str]] = {}
    callers: Dict[str, Set[str]] = {}
    for part in parts(text):
        if part.kind == 'declaration':
            declared.update(part.names)
            continue
        for name in part.names:
            if part.kind == 'function' and name in declared:
                callers[name] = {other for other in above
                                 if name in graph[other]}
            graph[name] = part.uses | graph.get(name, set())
            above.add(name)
    return [name for name in sorted(callers)
            if not callers[name] & reached(graph, name)]


def main() -> int:
    os.chdir(sys.argv[1] if len(sys.argv) > 1 else '.')
    failed = 0
    for makefile in sorted(glob.glob('*/local.mk')):
        folder = os.path.dirname(makefile)
        for path in sorted(glob.glob(folder + '/**/*.c', recursive=True)):
            if path.endswith('.pb-c.c'):
                continue
            with open(path, encoding='utf-8') as f:
                names = needless(f.read())
            if names:
                failed = 1
                print('%s: put above their callers, without a declaration '
                      'ahead: %s' % (path, ', '.join(names)))
    if not failed:
        print('order: ok')
    return failed


if __name__ == '__main__':
    sys.exit(main())
