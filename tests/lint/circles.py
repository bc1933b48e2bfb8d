#!/usr/bin/env python3
"""Checks for dependency cycles between the files of a directory, because files
in a cycle can only be understood together. The call graph is built from the
symbols of the object files. No cycle may contain more files than its
directory's limit.

Usage: circles.py SOURCE_DIR BUILD_DIR [FOLDER]
If FOLDER is given, its call graph is also printed."""

import os
import re
import subprocess
import sys
from typing import Dict, List, Set

MAX = 4
# Directories whose limit differs from MAX. A limit of 1 forbids cycles. These
# limits may be lowered, but never raised.
LIMITS = {
    'client-lib': 5,
    'replica': 1,
    'server/admin': 7,
    'server/clients': 4,
    'server/history': 1,
    'server/peers': 9,
    'tools/corral': 8,
    'zab': 11,
}
SKIPPED = ('bench', 'examples', 'tests', '.libs')
# These subdirectories group files by topic, and count as part of their parent.
TOPICS = re.compile(r'(replica|tools/corral)/.*|(server)/(log|maintenance|'
                    r'process|loop|disk|web|membership)|'
                    r'(client-lib/recipes)/.*|'
                    r'(client-lib)/(auth|guard|history|net|session)')
Graph = Dict[str, Dict[str, List[str]]]


def folders(source: str, build: str) -> Dict[str, Dict[str, str]]:
    """Returns the object files of each directory, omitting those whose source
    file no longer exists."""
    found: Dict[str, Dict[str, str]] = {}
    for path, inner, names in os.walk(build):
        inner[:] = [name for name in inner if name not in SKIPPED]
        folder = os.path.relpath(path, build)
        unit = os.path.dirname(folder) if TOPICS.fullmatch(folder) else folder
        for name in names:
            # Object files are named like libx_la-file.o.
            file = name.split('-')[-1][:-2] + '.c'
            if name.endswith('.o') and os.path.exists(
                    os.path.join(source, folder, file)):
                found.setdefault(unit, {})[os.path.join(path, name)] = (
                    os.path.relpath(os.path.join(folder, file), unit))
    return found


def calls(objects: Dict[str, str]) -> Graph:
    """Returns, for each file, the symbols that it uses from each other
    file."""
    defined: Dict[str, str] = {}
    used: Dict[str, Set[str]] = {file: set() for file in objects.values()}
    symbols = subprocess.run(
        ['nm', '-A', '--extern-only', *objects], stdout=subprocess.PIPE,
        text=True, check=True).stdout
    for line in symbols.splitlines():
        path, rest = line.split(':', 1)
        kind, name = rest.split()[-2:]
        if kind == 'U':
            used[objects[path]].add(name)
        else:
            defined[name] = objects[path]
    graph: Graph = {file: {} for file in used}
    for file, names in used.items():
        for name in sorted(names):
            other = defined.get(name, file)
            if other != file:
                graph[file].setdefault(other, []).append(name)
    return graph


def reached(graph: Graph, file: str) -> Set[str]:
    found: Set[str] = set()
    todo = [file]
    while todo:
        new = set(graph[todo.pop()]) - found
        found |= new
        todo += new
    return found


def largest_circle(graph: Graph) -> List[str]:
    reach = {file: reached(graph, file) for file in graph}
    return max(([other for other in sorted(graph)
                 if other in reach[file] and file in reach[other]]
                for file in sorted(graph)), key=len)


def main() -> int:
    source, build = sys.argv[1:3]
    failed = 0
    for folder, objects in sorted(folders(source, build).items()):
        graph = calls(objects)
        if folder in sys.argv[3:]:
            for file in sorted(graph):
                for other, names in sorted(graph[file].items()):
                    print('%s -> %s: %s' % (file, other, ' '.join(names)))
        circle = largest_circle(graph)
        if len(circle) > LIMITS.get(folder, MAX):
            failed = 1
            print('%s/: %d files call one another in a circle: %s\n'
                  'who calls whom: %s %s' % (
                      folder, len(circle), ' '.join(circle),
                      ' '.join(sys.argv[:3]), folder))
    if not failed:
        print('circles: ok')
    return failed


if __name__ == '__main__':
    sys.exit(main())
