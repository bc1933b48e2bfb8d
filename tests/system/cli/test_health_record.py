#!/usr/bin/env python3
"""Compares the answers of corral status with the recorded answers.

After an intended change, run this script with UPDATE=yes in the environment,
and review the changes of health_record.txt and health_pairs.txt."""

import difflib
import os
from pathlib import Path
from typing import Any, Dict, Iterator, List

from harness import named_tests
from harness.checks import equal
from harness.health_reports import CONDITIONS, SCENARIOS, MockEnsemble, combine

FACTS = ('serves', 'whole', 'missing', 'voters', 'voters_up',
         'tolerated_failures', 'refuses_writes', 'archive_gap')


def case_fixture() -> Iterator[MockEnsemble]:
    with MockEnsemble() as mocks:
        yield mocks


def compare(name: str, lines: List[str]) -> None:
    path = Path(__file__).with_name(name)
    if os.environ.get('UPDATE'):
        path.write_text('\n'.join(lines) + '\n')
    changes = '\n'.join(difflib.unified_diff(path.read_text().splitlines(),
                                             lines, lineterm=''))
    assert not changes, changes


def abbreviate(line: str, seen: Dict[str, None]) -> str:
    """Shortens a line that the record already contains."""
    repeated = line in seen and len(line) > 40
    seen[line] = None
    return line[:30] + '...' if repeated else line


def check_text(text: str, report: Any) -> None:
    """Checks that the text contains the verdict and findings of the JSON."""
    verdict = report['verdict']
    title = verdict['state'].replace('_', ' ').capitalize()
    assert verdict['summary'].startswith(title + ': '), verdict
    for sentence in [verdict['summary'], *verdict['notes']] + [
            finding[key] or '' for server in report['servers']
            for finding in server['findings']
            for key in ('message', 'advice')]:
        assert sentence in ' '.join(text.split()), (sentence, text)


def test_each_condition_gets_the_recorded_answer(mocks: MockEnsemble) -> None:
    lines = ['# Exit status and severity; ' + ', '.join(FACTS)]
    seen: Dict[str, None] = {}
    for name, condition in {**SCENARIOS, **CONDITIONS}.items():
        mocks.set(condition)
        code, text = mocks.status()
        report = mocks.report()
        check_text(text, report)
        lines.append('%s: %d %s; %s' % (
            name, code, report['verdict']['severity'],
            ' '.join(str(report[key]) for key in FACTS)))
        answer = ['%s %s: %s' % (server['server'], key, server[key])
                  for server in report['servers']
                  for key in ('problem', 'warning') if server[key]]
        # The rows of the table may be wrapped onto indented lines.
        answer += [line for line in text.splitlines()
                   if line[0] != ' '][1 + len(report['servers']):]
        lines += ['    ' + abbreviate(line, seen) for line in answer]
    compare('health_record.txt', lines)


def diagnosis(mocks: MockEnsemble) -> Any:
    server = mocks.report()['servers'][1]
    return server['problem'] or server['warning'], server['advice']


def test_each_pair_of_conditions_gets_the_recorded_answer(
        mocks: MockEnsemble) -> None:
    lines = ['# Column N combines a condition with the Nth condition. The two '
             'characters show whether',
             '# the message and the advice are those of the row (r), of the '
             'column (c) or of neither (-).']
    single = {}
    for name, condition in CONDITIONS.items():
        mocks.set(condition)
        single[name] = diagnosis(mocks)
        cells = []
        for other in list(single)[:-1]:
            mocks.set(combine(CONDITIONS[other], condition))
            cells.append(''.join(
                'r' if both == row else 'c' if both == column else '-' for
                both, row, column in zip(diagnosis(mocks), single[name],
                                         single[other])))
        lines.append(('%-20s %s' % (name, ' '.join(cells))).rstrip())
    compare('health_pairs.txt', lines)


def test_no_finding_recommends_a_new_ensemble_while_a_quorum_exists(
        mocks: MockEnsemble) -> None:
    for name, condition in CONDITIONS.items():
        if not name.startswith('no quorum'):
            mocks.set(combine(condition, CONDITIONS['isolated, data lost']))
            assert '--new-ensemble' not in mocks.status('--json')[1], name
    mocks.set(SCENARIOS['hidden quorum'])
    assert '--new-ensemble' not in mocks.status('--json')[1]


def test_only_checked_and_reliable_voters_permit_a_stop(
        mocks: MockEnsemble) -> None:
    for condition in (SCENARIOS['hidden members'], CONDITIONS['wrong port'],
                      CONDITIONS['corrupt']):
        mocks.set(condition)
        assert 'You can stop' not in mocks.status()[1], condition


def test_each_fault_of_a_server_is_shown_with_its_own_advice(
        mocks: MockEnsemble) -> None:
    mocks.set(combine(CONDITIONS['full memory'],
                      CONDITIONS['expired certificate']))
    report = mocks.report()
    check_text(mocks.status()[1], report)
    equal([(finding['code'], finding['advice'].split()[0])
           for finding in report['servers'][1]['findings']],
          [('memory_full', 'delete'),
           ('certificate_prevents_failover', 'renew')])


if __name__ == '__main__':
    named_tests.main(globals())
