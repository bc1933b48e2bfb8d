#!/usr/bin/env python3
"""Prints code size metrics, with one column for each git revision or
directory. The default is the working tree.

    tests/lint/house.py [REVISION|DIRECTORY]...

It counts the product's .c, .h and .def files, excluding tests, examples and
generated files. Blank lines and comments do not count as code. Members of
anonymous nested structs count toward the outer struct. Structs that hold
settings or reports are omitted, because they are naturally long."""
import io
import os
import re
import subprocess
import sys
import tarfile
from typing import Dict, Iterator, List, Tuple

SKIPPED = re.compile(r'(tests|bench|examples|quickstart|build[^/]*)/|'
                     r'.*\.pb-c\.[ch]$')
COMMENT = re.compile(r'"(?:\\.|[^"\\\n])*"|\'(?:\\.|[^\'\\\n])*\'|'
                     r'/\*.*?\*/|//[^\n]*', re.S)
DECLARED = re.compile(r'^static\b[^;{}=]*\)\s*;', re.M)
STRUCT = re.compile(r'^struct (\w+)\s*\{', re.M)
LISTS = re.compile(r'config|options|inspect|settings')
WIDEST = 10
WORDS = {
    'who, whom, whoever': r'who|whom|whoever',
    'so many': r'so many', 'anew': r'anew',
    'tell, tells, told': r'tells?|told'}


def read(tree: str) -> Iterator[Tuple[str, str]]:
    """Yields the path and text of each file to be measured."""
    if os.path.isdir(tree):
        for folder, inner, names in os.walk(tree):
            inner[:] = [name for name in inner if not name.startswith('.')]
            for name in names:
                path = os.path.relpath(os.path.join(folder, name), tree)
                if counts(path):
                    with open(os.path.join(tree, path),
                              encoding='utf-8') as f:
                        yield path, f.read()
        return
    made = subprocess.run(['git', 'archive', tree], cwd=root(), check=True,
                          stdout=subprocess.PIPE).stdout
    with tarfile.open(fileobj=io.BytesIO(made)) as archive:
        for member in archive:
            file = archive.extractfile(member)
            if file is not None and counts(member.name):
                yield member.name, file.read().decode()


def counts(path: str) -> bool:
    return '/' in path and not SKIPPED.match(path) and \
        path.endswith(('.c', '.h', '.def'))


def root() -> str:
    return os.path.dirname(os.path.dirname(os.path.dirname(
        os.path.abspath(__file__))))


def members(body: str) -> int:
    """Returns the number of members in a struct body, ignoring parameter
    lists, array sizes and enum values."""
    body = re.sub(r'enum\s*\w*\s*\{[^}]*\}', 'int', body)
    body = re.sub(r'\(\*\s*(\w+)\)\s*\([^;]*\)', r'\1', body)
    body = re.sub(r'\[[^]]*\]|\([^;]*?\)', '', body)
    # The name that follows a nested struct also counts as a member.
    body = re.sub(r'(struct|union)\s*\w*\s*\{', '', body)
    return sum(part.count(',') + 1
               for part in body.replace('}', ' ').split(';')
               if re.search(r'\w', part))


def body_at(code: str, at: int) -> str:
    depth = 1
    for end in range(at, len(code)):
        depth += {'{': 1, '}': -1}.get(code[end], 0)
        if depth == 0:
            return code[at:end]
    return ''


def figures(tree: str) -> Dict[str, str]:
    totals = {name: 0 for name in (
        'lines of code', 'lines with comments and blanks',
        'forward declarations of static functions', 'case ZK_OP_')}
    words = dict.fromkeys(WORDS, 0)
    widths: List[Tuple[int, str]] = []
    for _, text in read(tree):
        comments: List[str] = []

        def drop(match: 're.Match[str]') -> str:
            if match.group()[0] != '/':
                return match.group()
            comments.append(re.sub(r'\s+(\* )?', ' ', match.group()))
            return '\n' * match.group().count('\n')
        code = COMMENT.sub(drop, text)
        for name, number in zip(totals, (
                sum(1 for line in code.split('\n') if line.strip()),
                text.count('\n'), len(DECLARED.findall(code)),
                len(re.findall(r'\bcase ZK_OP_', code)))):
            totals[name] += number
        for name, pattern in WORDS.items():
            words[name] += len(re.findall(
                r'\b(?:%s)\b' % pattern, ' '.join(comments), re.I))
        widths += [(members(body_at(code, match.end())), match.group(1))
                   for match in STRUCT.finditer(code)
                   if not LISTS.search(match.group(1))]
    found = {name: str(number) for name, number in totals.items()}
    for i, (width, name) in enumerate(sorted(widths, reverse=True)[:WIDEST]):
        found['members of widest struct %d' % (i + 1)] = '%s %d' % (
            name, width)
    for name, number in words.items():
        found['"%s" in comments' % name] = str(number)
    return found


def main() -> int:
    trees = sys.argv[1:] or [root()]
    columns = [figures(tree) for tree in trees]
    rows = [[''] + trees] + [
        [name] + [column.get(name, '') for column in columns]
        for name in columns[0]]
    widths = [max(len(row[i]) for row in rows) for i in range(len(rows[0]))]
    for row in rows:
        print('  '.join([row[0].ljust(widths[0])] + [
            cell.rjust(width) for cell, width in zip(row[1:], widths[1:])]))
    return 0


if __name__ == '__main__':
    sys.exit(main())
