#!/usr/bin/env python3
"""Checks that no Python file imports a test script (tests/**/test_*.py).
Usage: imports.py SOURCE_DIR"""
import ast
import sys
from pathlib import Path
from typing import Iterator, Set, Tuple

DIRECTORIES = 'examples', 'scripts', 'tests', 'tools'


def script_modules(root: Path) -> Set[str]:
    """Returns every name under which a test script could be imported."""
    names = set()
    for path in root.glob('tests/**/test_*.py'):
        parts = path.relative_to(root).with_suffix('').parts
        names |= {'.'.join(parts[first:]) for first in range(len(parts))}
    return names


def imports(path: Path) -> Iterator[Tuple[int, str]]:
    """Yields the line number and the dotted name of each import."""
    for node in ast.walk(ast.parse(path.read_bytes(), str(path))):
        if isinstance(node, ast.Import):
            for alias in node.names:
                yield node.lineno, alias.name
        elif isinstance(node, ast.ImportFrom):
            prefix = ''
            if node.module:
                yield node.lineno, node.module
                prefix = node.module + '.'
            for alias in node.names:
                yield node.lineno, prefix + alias.name


def main() -> int:
    root = Path(sys.argv[1] if len(sys.argv) > 1 else '.')
    forbidden = script_modules(root)
    failed = 0
    for directory in DIRECTORIES:
        for path in sorted((root / directory).rglob('*.py')):
            for line, name in imports(path):
                if name in forbidden:
                    print('%s:%d: imports the test script %s (move the shared '
                          'code to tests/harness)' %
                          (path.relative_to(root), line, name))
                    failed = 1
    if not failed:
        print('imports: ok')
    return failed


if __name__ == '__main__':
    sys.exit(main())
