#!/usr/bin/env python3
"""Checks that server/log/events.def lists exactly the events that the server
logs, with their levels.
Usage: log_events.py SOURCE_DIR"""
import re
import sys
from pathlib import Path
from typing import Dict, Iterator, Set, Tuple

sys.dont_write_bytecode = True  # the sources may be read-only
sys.path.insert(0, str(Path(__file__).resolve().parents[2] / 'scripts'))
from c_source import calls, code, string  # noqa: E402

TABLE = 'server/log/events.def'
SOURCES = ('base/**/*.c', 'io/**/*.c', 'store/**/*.c', 'replica/**/*.c',
           'server/**/*.c', 'http/*.c', 'tools/container/*.c')
PARAMETER = 'const char *event'
# These arguments pass on a name that is found where it originates.
FORWARDED = (PARAMETER, 'event', 'e->log.event', 'writer->failed',
             'limiter.name')
# Matches a name that is stored in a struct, or is written without the logger.
INDIRECT = r'(?:log\.event = "|\.failed = "|"level=error event=)(\w+)'


def uses(root: Path) -> Iterator[Tuple[Path, str, Set[str]]]:
    """Yields the file, the name and the known levels of each logged event."""
    paths = [path for pattern in SOURCES for path in root.glob(pattern)]
    # Every function with a parameter named "event" logs that event.
    positions = {call.name: call.arguments.index(PARAMETER) for path in paths
                 for call in calls(path, r'(?<=void )\w+')
                 if PARAMETER in call.arguments}
    for path in paths:
        for name in re.findall(INDIRECT, code(path)):
            yield path, name, set()
        for call in calls(path, r'\b(?:%s)' % '|'.join(positions)):
            argument = call.arguments[positions[call.name]]
            if argument in FORWARDED:
                continue
            names = re.findall(r'"(\w+)"', argument) or [argument]
            levels = re.findall(r'\b(?:LOG|REPLICA)_(ERROR|WARN|INFO|DEBUG)\b',
                                ' '.join(call.arguments))
            for name in names:
                # If a condition selects the name, it may select the level too.
                yield path, name, set(levels if len(names) == 1 else [])


def faults(root: Path) -> Iterator[str]:
    table: Dict[str, Set[str]] = {
        row.arguments[0]: set(string(row.arguments[1]).upper().split(', '))
        for row in calls(root / TABLE, '^EVENT')}
    unused = set(table)
    for path, name, levels in uses(root):
        unused.discard(name)
        if name not in table:
            yield '%s: add the event %s to %s' % (path, name, TABLE)
        elif levels - table[name]:
            yield '%s: %s lacks a level of %s' % (path, TABLE, name)
    for name in sorted(unused):
        yield '%s: nothing logs %s' % (TABLE, name)


def main() -> int:
    found = list(faults(Path(sys.argv[1] if len(sys.argv) > 1 else '.')))
    print('\n'.join(found) or 'log_events: ok')
    return 1 if found else 0


if __name__ == '__main__':
    sys.exit(main())
