"""Formats results as Markdown, and replaces the generated blocks of a page.

A block lies between the lines "<!-- results: NAME -->" and "<!-- end -->"."""

import re
import statistics
import textwrap
from typing import Any, Dict, Iterable, List, Sequence

BLOCK = re.compile(r'^(<!-- results: ([\w-]+) -->\n).*?^(<!-- end -->)$',
                   re.M | re.S)
NUMBER = re.compile(r'[-+]?[\d,.]+( ?\S+)?( [(\[].*[)\]])?|-|')
WIDTH = 100


def number(value: float) -> str:
    """Rounds to three significant digits, because the rest is noise."""
    rounded = float('%.3g' % value)
    return '{:,.0f}'.format(rounded) if rounded >= 100 else '%g' % rounded


def median(samples: Iterable[Dict[str, float]], name: str) -> float:
    return statistics.median(sample[name] for sample in samples)


def paragraph(text: str) -> str:
    return textwrap.fill(text, WIDTH, break_long_words=False,
                         break_on_hyphens=False)


def table(rows: Sequence[Sequence[str]]) -> str:
    """Formats a table, and aligns the columns of numbers to the right."""
    rule = ''.join(
        '|---:' if index and all(map(NUMBER.fullmatch, column)) else '|---'
        for index, column in enumerate(zip(*rows[1:])))
    lines = ['| %s |' % ' | '.join(row) for row in rows]
    return '\n'.join([lines[0], rule + '|', *lines[1:]])


def block_names(text: str) -> List[str]:
    return [match[2] for match in BLOCK.finditer(text)]


def replace_blocks(text: str, blocks: Dict[str, str]) -> str:
    """Replaces the blocks that have new contents, and keeps the others."""
    def replace(match: 're.Match[str]') -> Any:
        if match[2] not in blocks:
            return match[0]
        return '%s\n%s\n\n%s' % (match[1], blocks[match[2]], match[3])

    return BLOCK.sub(replace, text)
