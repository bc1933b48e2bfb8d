#!/usr/bin/env python3
"""Checks that links in Markdown pages point to existing files and headings,
and that all rows of a table have the same number of cells.
Usage: links.py SOURCE_DIR"""
import os
import re
import sys
from typing import Dict, Iterator, List, Set, Tuple

LINK = re.compile(r'\]\(([^)\s]+)\)')
PIPE = re.compile(r'(?<!\\)\|')


def pages(root: str) -> Iterator[str]:
    for folder, below, names in os.walk(root):
        below[:] = [name for name in below
                    if not name.startswith(('.', 'build', 'corral-'))]
        for name in names:
            if name.endswith('.md'):
                yield os.path.join(folder, name)


def prose(path: str) -> List[Tuple[int, str]]:
    """Returns a page's numbered lines, excluding code blocks."""
    lines: List[Tuple[int, str]] = []
    fenced = False
    with open(path, encoding='utf-8') as page:
        for number, line in enumerate(page, 1):
            if line.startswith('```'):
                fenced = not fenced
            elif not fenced and not line.startswith('    '):
                lines.append((number, line.rstrip('\n')))
    return lines


def anchors(path: str) -> Set[str]:
    """Returns the anchors that GitHub generates for a page's headings."""
    found: Set[str] = set()
    for _, line in prose(path):
        if line.startswith('#'):
            text = LINK.sub(']', line.lstrip('#').strip().lower())
            name = re.sub(r'[^\w\- ]', '', text).replace(' ', '-')
            count = 0
            while name + ('-%d' % count if count else '') in found:
                count += 1
            found.add(name + ('-%d' % count if count else ''))
    return found


def faults(path: str, known: Dict[str, Set[str]]) -> Iterator[str]:
    cells = 0
    for number, line in prose(path):
        for target in LINK.findall(line):
            if re.match(r'[a-z]+:', target):
                continue
            name, _, anchor = target.partition('#')
            file = os.path.normpath(os.path.join(
                os.path.dirname(path), name)) if name else path
            if not os.path.exists(file):
                yield '%d: no file %s' % (number, target)
            elif anchor and file.endswith('.md'):
                if file not in known:
                    known[file] = anchors(file)
                if anchor not in known[file]:
                    yield '%d: no heading %s' % (number, target)
        if not line.startswith('|'):
            cells = 0
            continue
        count = len(PIPE.findall(line))
        cells = cells or count
        if count != cells:
            yield '%d: %d cells in a table of %d' % (
                number, count - 1, cells - 1)


def main() -> int:
    root = sys.argv[1] if len(sys.argv) > 1 else '.'
    known: Dict[str, Set[str]] = {}
    failed = 0
    for path in sorted(pages(root)):
        for fault in faults(path, known):
            print('%s:%s' % (os.path.relpath(path, root), fault))
            failed = 1
    if not failed:
        print('links: ok')
    return failed


if __name__ == '__main__':
    sys.exit(main())
