#!/usr/bin/env python3
"""Tests that the rows of interfaces.py work, and that none is missing."""
import argparse
import json
import re
import unittest
from pathlib import Path

import interfaces
from harness import SOURCE
from interface_rows import ROWS

REFERENCE = Path(SOURCE, 'docs', 'reference')
# These commands handle one znode, or call a recipe that has a row.
OTHER_COMMANDS = '''create delete exists stat sync getacl subtree-acl revoke
    lock semaphore elect barrier partition counter'''.split() + [
    'queue take', 'queue requeue', 'member join', 'member watch', 'quota list',
    'quota delete', 'reconfig', 'guard', 'migrate']
# These routes carry no data of znodes, or only a few fields.
OTHER_ROUTES = '''sync quota fences history forget whoami session requeue
    ensemble load'''.split() + [
    '', 'DELETE sessions', 'POST lock', 'DELETE lock']


class Rows(unittest.TestCase):
    def test_every_route_has_a_row(self) -> None:
        measured = set(re.findall(r'(\w+) /v1/(\w+)',
                                  '\n'.join(row.call for row in ROWS)))
        paths = json.loads((REFERENCE / 'openapi.json').read_bytes())['paths']
        for path, methods in paths.items():
            name = (path + '/').split('/')[2]
            for method in map(str.upper, methods.keys() - {'parameters'}):
                if not {name, f'{method} {name}'} & set(OTHER_ROUTES):
                    self.assertIn((method, name), measured)

    def test_every_command_with_a_path_or_a_file_has_a_row(self) -> None:
        commands = re.findall(r'^### (.*)\n\n    corral .*\b(?:PATH|FILE)\b',
                              (REFERENCE / 'cli.md').read_text('utf-8'), re.M)
        self.assertIn('export', commands)
        calls = ''.join(row.call + '\n' for row in ROWS)
        for name in commands:
            if not {name, name.split()[0]} & set(OTHER_COMMANDS):
                self.assertRegex(calls, rf'corral {name}\b')

    def test_every_row_works_on_a_tiny_input(self) -> None:
        lines = []
        for row in ROWS:
            axis = row.axes[0]
            tiny = interfaces.Input(axis.small.kind, 5)
            lines.append((row, axis._replace(small=tiny, large=tiny)))
        costs = interfaces.measure_all(lines, argparse.Namespace(
            servers=1, seconds=0, verbose=False))
        self.assertEqual(len(costs), len(ROWS))


if __name__ == '__main__':
    unittest.main()
