#!/usr/bin/env python3
"""Tests invisible characters in znode names. The CLI and the web console must
escape the same characters, including all that Unicode defines as invisible."""

import os
import re
import subprocess
import tempfile
from typing import List, Set

from harness import SOURCE, named_tests
from harness.checks import equal
from harness.corral_cli import Cli, Terminal, corral

# Prints the code points that escapeInvisible() escapes, and then those that
# are invisible according to their Unicode properties.
SCRIPT = r"""
import { escapeInvisible } from "%s";
const wanted = /[\p{Default_Ignorable_Code_Point}\p{Cc}\p{White_Space}]/u;
const shown = [], unicode = [];
for (let code = 0; code < 0x110000; code++) {
    const letter = String.fromCodePoint(code);

    if (escapeInvisible(`a${letter}b`) !== `a${letter}b`) {
        shown.push(code);
    }
    if (wanted.test(letter) && letter !== " ") {
        unicode.push(code);
    }
}
console.log(shown.join(" "));
console.log(unicode.join(" "));
"""
NAMES = ['ab', 'a\u00adb', 'a\u061cb', 'a\u180eb', 'a\u200bb', 'a\u202eb',
         'ab\ufe0f', 'ab\u2800', 'ab\u3164', 'a b', 'a\u00a0b', 'a\u3000b',
         'ab ', 'ab  ']


def letters_of_the_terminal() -> Set[int]:
    with open(os.path.join(SOURCE, 'tools/corral/text.c'),
              encoding='utf-8') as file:
        table = file.read().split('invisible_ranges[] = {')[1].split('};')[0]
    ranges = re.findall(r'\{(\w+), (\w+), (?:true|false)\}', table)
    assert ranges, 'invisible_ranges in text.c has no rows'
    return {code for first, last in ranges
            for code in range(int(first, 0), int(last, 0) + 1)}


def test_cli_and_console_escape_the_same_invisible_characters() -> None:
    module = os.path.join(SOURCE, 'http/console/text.js')
    with tempfile.TemporaryDirectory() as place:
        # Outside a package, Node.js recognizes a module only by this
        # extension.
        copy = os.path.join(place, 'text.mjs')
        with open(module, encoding='utf-8') as file, \
                open(copy, 'w', encoding='utf-8') as out:
            out.write(file.read())
        done = subprocess.run(
            ['node', '--input-type=module', '-e', SCRIPT % copy],
            stdout=subprocess.PIPE, check=True, text=True, timeout=60)
    console, unicode = [set(map(int, line.split()))
                        for line in done.stdout.splitlines()]
    ours = letters_of_the_terminal()
    equal(sorted(map(hex, console ^ ours)), [])
    equal(sorted(map(hex, unicode - ours)), [])


def shown(cli: Cli, *args: str) -> List[str]:
    with tempfile.TemporaryDirectory() as home:
        terminal = Terminal(cli, '--no-color', '-q', *args, home=home)
        terminal.end()
        lines: List[str] = terminal.text.split('\r\n')
        return lines[:-1]


def test_names_with_invisible_characters_are_distinguishable() -> None:
    with corral() as server:
        cli = Cli(server.hosts)
        for name in NAMES:
            cli('create', '/' + name, 'Où\u00a0? \u2764\ufe0f \u3000')
        lines = [line for line in shown(cli, 'ls', '/')
                 if line != 'zookeeper']
        equal(len(set(lines)), len(NAMES))
        for line in lines:
            assert re.fullmatch(r'a[!-~ ]*[!-~]', line), line
        with tempfile.NamedTemporaryFile('w') as file:
            file.write('ls /\n')
            file.flush()
            line = shown(cli, 'multi', file.name)[0]
            assert line.endswith(r'\x20') or r'\x20 ' in line, line
        # These characters are common in data, so data is not escaped. Names
        # are not escaped either if the output is not a terminal.
        equal(shown(cli, 'get', '/ab'), ['Où\u00a0? \u2764\ufe0f \u3000'])
        listed = cli('ls', '/')
        assert 'a\u3000b\n' in listed and 'ab \n' in listed, listed


if __name__ == '__main__':
    named_tests.main(globals())
