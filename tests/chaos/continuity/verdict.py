"""Compares the figures with expected.txt, or with those of another target."""

import collections
import fnmatch
import os
from typing import Dict, Iterable, List, NamedTuple, Tuple

from continuity.cells import CELLS, FIGURES, Figures

EXPECTED = os.path.join(os.path.dirname(__file__), 'expected.txt')
# A measured figure is worse if it exceeds the other by a quarter plus this
# amount. Any increase of a count is worse.
NOISE = {'pause': 1.0, 'cpu': 5.0}
# In these events, a pause may exceed ZooKeeper's by at most SICK_MARGIN_S.
SICK_EVENTS = 'sick-follower-', 'sick-leader-slow-disk', 'sick-leader-stalls'
SICK_MARGIN_S = 1.5

Table = Dict[str, Figures]  # The keys are "EVENT CLIENT APPLICATION LOAD".


class Rule(NamedTuple):
    patterns: List[str]
    limits: Figures
    missing: str  # the reason for an expected failure, or ""

    def matches(self, cell: str) -> bool:
        return all(any(fnmatch.fnmatchcase(word, choice)
                       for choice in pattern.split(','))
                   for word, pattern in zip(cell.split(), self.patterns))


def parse(text: str, events: Iterable[str]) -> List[Rule]:
    """Raises ValueError for a rule that would have no effect."""
    known = ['%s %s' % (event, c.name) for event in events for c in CELLS]
    rules, section = [], '*'
    for line in text.replace('\n ', ' ').splitlines():
        line, _, missing = line.partition('#')[0].partition('XFAIL')
        words = line.split()
        if line.startswith('['):
            section = ''.join(words).strip('[]')
        elif words:
            limits = {name: float(value.replace('any', 'inf')) for name, value
                      in (word.split('=') for word in words[3:])}
            rule = Rule([section, *words[:3]], limits,
                        ' '.join(missing.split()))
            if not limits or not set(limits) <= set(FIGURES) or \
                    not any(map(rule.matches, known)):
                raise ValueError('invalid rule in [%s]: %s' % (section, line))
            rules.append(rule)
    return rules


def excess(figures: Figures, limits: Figures) -> str:
    return ', '.join('%s=%g (limit %g)' % (name, figures[name], limit)
                     for name, limit in limits.items()
                     if figures[name] > limit)


def check_limits(table: Table, rules: List[Rule]) -> List[str]:
    findings = []
    for cell, figures in table.items():
        limits: Figures = dict.fromkeys(FIGURES, 0)
        for rule in rules:
            if not rule.missing and rule.matches(cell):
                limits.update(rule.limits)
        if text := excess(figures, limits):
            findings.append('%s: %s' % (cell, text))
    return findings


def check_expected_failures(table: Table,
                            rules: List[Rule]) -> Tuple[List[str], List[str]]:
    """Returns the expected failures that still fail, and those that pass."""
    failing, passing = [], []
    for rule in (rule for rule in rules if rule.missing):
        groups = collections.defaultdict(list)
        for cell in filter(rule.matches, table):
            groups[' '.join(cell.split()[:2])].append(
                bool(excess(table[cell], rule.limits)))
        for group, failed in groups.items():
            if any(failed):
                failing.append('%s, %d of %d cells: %s' % (
                    group, sum(failed), len(failed), rule.missing))
            else:
                passing.append('%s: an expected failure passes, so remove '
                               '"XFAIL %s"' % (group, rule.missing))
    return failing, passing


def check_sick_pauses(table: Table, zookeeper: Table) -> List[str]:
    return ['%s: pause=%g, but %g with ZooKeeper' % (
        cell, table[cell]['pause'], zookeeper[cell]['pause'])
        for cell in table if cell.startswith(SICK_EVENTS) and cell in zookeeper
        if table[cell]['pause'] > zookeeper[cell]['pause'] + SICK_MARGIN_S]


def worse_cells(table: Table, other: Table) -> List[str]:
    found = []
    for cell in (cell for cell in table if cell in other):
        ours, theirs = table[cell], other[cell]
        worse = ['%s=%g instead of %g' % (name, ours[name], theirs[name])
                 for name in FIGURES if ours[name] > (
                     theirs[name] * 1.25 + NOISE[name] if name in NOISE
                     else theirs[name])]
        if worse:
            found.append('%s: %s' % (cell, ', '.join(worse)))
    return found
