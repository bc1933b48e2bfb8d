#!/usr/bin/env python3
"""Tests branching, the regression corpus, campaigns and the coverage report.

The tests must not depend on what a particular seed does, because that changes
with the simulator. CORRAL_BUILD names the build directory.
"""

import contextlib
import io
import os
import re
import signal
import subprocess
import tempfile
import unittest
from pathlib import Path
from typing import List, Tuple
from unittest import mock

import corpus
import coverage_report

BUILD = Path(os.environ.get('CORRAL_BUILD', corpus.ROOT / 'build-tests/gcc'))
PROGRAM = BUILD.resolve() / 'tests/corral-sim'
SMALL = '--servers 3 --observers 0 --clients 1 --seconds 3'


def children(pid: int) -> List[int]:
    with contextlib.suppress(FileNotFoundError, ProcessLookupError):
        path = Path('/proc/%d/task/%d/children' % (pid, pid))
        return [int(word) for word in path.read_text().split()]
    return []


class BranchTest(unittest.TestCase):
    def output(self, options: str) -> str:
        result = corpus.simulate(PROGRAM, SMALL + ' --each ' + options)
        self.assertEqual(result.status, 0, result.output)
        return result.output

    def hashes(self, options: str) -> List[str]:
        return re.findall(r'hash (\w+)', self.output(options))

    def test_each_branch_gives_a_distinct_reproducible_run(self) -> None:
        paths = ['', '--branch 500:1', '--branch 500:2', '--branch 505:1',
                 '--branch 500:1,1000:1']
        hashes = {self.hashes('--twice ' + path)[0] for path in paths}
        self.assertEqual(len(hashes), len(paths))

    def test_branches_do_not_affect_their_parent(self) -> None:
        output = self.output('--seeds 12 --branching')
        self.assertRegex(output, r'\n[1-9]\d* branches ')
        self.assertEqual(re.findall(r'hash (\w+)', output),
                         self.hashes('--seeds 12'))

    @unittest.skipUnless(os.path.exists('/proc/thread-self/children'),
                         'the kernel does not list child processes')
    def test_a_crash_in_a_branch_is_reported_as_a_failure(self) -> None:
        # The two given points leave room for only one level of branches.
        options = SMALL + ' --seeds 500 --branching --branch 5:2,10:2'
        with subprocess.Popen([str(PROGRAM), *options.split()],
                              stdout=subprocess.PIPE, text=True) as process:
            while process.poll() is None:
                for run in children(process.pid):
                    for branch in children(run):
                        with contextlib.suppress(ProcessLookupError):
                            os.kill(branch, signal.SIGABRT)
                with contextlib.suppress(subprocess.TimeoutExpired):
                    process.wait(0.002)
            output = process.communicate()[0]
        self.assertEqual(process.returncode, 127, output)
        self.assertRegex(
            output, r'crash: signal 6.*\nto replay: .* 5:2,10:2,\d+:\d ')
        self.assertEqual(output.count('to replay'), 1)

    def test_invalid_options_are_rejected(self) -> None:
        for options in ('--branch 5', '--branch 5:', '--branch 5:1,',
                        '--branch 7:1', '--branch 0:1', '--branch 10:1,5:1',
                        '--branch 5:1,10:1,15:1,20:1', '--branch 5:-1',
                        '--branching --history', '--branching --trace'):
            self.assertEqual(corpus.simulate(PROGRAM, options).status,
                             corpus.USAGE_ERROR, options)


class CorpusTest(unittest.TestCase):
    def replay(self, program: Path, entry: corpus.Entry) -> Tuple[int, str]:
        with contextlib.redirect_stdout(io.StringIO()) as output:
            return corpus.replay(program, [entry]), output.getvalue()

    def test_a_stale_corpus_entry_is_reported_but_passes(self) -> None:
        status, output = self.replay(
            PROGRAM, corpus.Entry(SMALL, ['a mark that was removed']))
        self.assertEqual(status, 0)
        self.assertIn('1 stale', output)
        self.assertIn('corpus.py --refresh', output)

    def test_a_corpus_that_runs_nothing_fails(self) -> None:
        for options in ('--removed-option', '--faults missing.faults'):
            status, output = self.replay(PROGRAM, corpus.Entry(options))
            self.assertEqual(status, 1)
            self.assertIn('FAILED: ' + options, output)
        with contextlib.redirect_stdout(io.StringIO()):
            self.assertEqual(corpus.replay(PROGRAM, []), 1)

    def test_a_failed_run_fails_the_replay(self) -> None:
        status, output = self.replay(Path('/bin/false'), corpus.Entry(SMALL))
        self.assertEqual(status, 1)
        self.assertIn('FAILED: ' + SMALL, output)

    def test_corpus_selection_prefers_runs_that_reach_rare_states(
            self) -> None:
        candidates = [corpus.Candidate('common', {'a'}, 1),
                      corpus.Candidate('rare', {'a', 'b'}, 2),
                      corpus.Candidate('expensive', {'c'}, 4)]
        with contextlib.redirect_stdout(io.StringIO()):
            entries = corpus.select(PROGRAM, candidates,
                                    {'a': .1, 'b': 1, 'c': 1}, 5)
        self.assertEqual(entries, [corpus.Entry('rare', ['b', 'a'])])

    def test_a_corpus_refresh_keeps_known_bug_entries(self) -> None:
        finding = corpus.Entry(SMALL, found=['A bug.'])
        with tempfile.TemporaryDirectory() as directory:
            path = Path(directory) / 'corpus.txt'
            corpus.write_corpus(path, [finding])
            with contextlib.redirect_stdout(io.StringIO()) as output:
                self.assertEqual(
                    corpus.refresh(PROGRAM, path, range(1, 2), 1000), 0)
                entries = corpus.read_corpus(path)
                self.assertEqual(corpus.replay(PROGRAM, entries), 0)
        self.assertEqual(entries[0], finding)
        self.assertTrue(entries[1].reaches)
        self.assertIn('0 failed, 0 stale', output.getvalue())

    def test_bug_entries_do_not_use_up_the_corpus_budget(self) -> None:
        finding = corpus.Entry(SMALL, found=['A bug.'])
        result = corpus.Result(0, '', {'a': 0}, 10)
        with mock.patch.object(corpus, 'simulate', return_value=result), \
                contextlib.redirect_stdout(io.StringIO()):
            entries = corpus.reselect(PROGRAM, [finding], range(1, 2), 10)
        self.assertEqual([entry.reaches for entry in entries], [[], ['a']])

    def refresh_with(self, short: corpus.Result
                     ) -> Tuple[int, List[corpus.Entry]]:
        """Refreshes an empty corpus from a seed that reaches the states "a"
        and "b" at once, and whose shortened runs have the given result."""
        def simulate(program: Path, options: str) -> corpus.Result:
            share = int(options.split()[-1]) / corpus.SECONDS[0]
            if share == 1:
                return corpus.Result(0, '', {'a': 0, 'b': 0}, 1)
            return short._replace(cpu_seconds=share)

        with tempfile.TemporaryDirectory() as directory, \
                mock.patch.object(corpus, 'simulate', simulate), \
                contextlib.redirect_stdout(io.StringIO()):
            path = Path(directory) / 'corpus.txt'
            corpus.write_corpus(path, [])
            status = corpus.refresh(PROGRAM, path, range(1, 2), 1000)
            return status, corpus.read_corpus(path)

    def test_a_refresh_fails_if_a_shortened_run_fails(self) -> None:
        self.assertEqual(self.refresh_with(corpus.Result(1, '', {}, 0)),
                         (1, []))

    def test_a_corpus_refresh_records_the_states_that_a_shortened_run_reaches(
            self) -> None:
        self.assertEqual(
            self.refresh_with(corpus.Result(0, '', {'a': 0}, 0)),
            (0, [corpus.Entry('--seed 1 --seconds 2', ['a']),
                 corpus.Entry('--seed 1 --seconds 40', ['b'])]))


class CampaignTest(unittest.TestCase):
    def campaign(self, simulator: str) -> Tuple[int, str]:
        """Runs a campaign in which a shell command replaces the simulator."""
        with tempfile.TemporaryDirectory() as directory:
            for build in ('gcc', 'asan'):
                program = Path(directory, build, 'tests/corral-sim')
                program.parent.mkdir(parents=True)
                program.write_text('#!/bin/sh\n' + simulator)
                program.chmod(0o755)
            result = subprocess.run(
                [str(corpus.ROOT / 'tests/sim/campaign.py'), '--minutes', '9',
                 '--jobs', '1', '--builds', directory],
                stdout=subprocess.PIPE, text=True, timeout=120)
        return result.returncode, result.stdout

    def test_a_killed_simulator_is_reported_as_a_failure(self) -> None:
        status, output = self.campaign('kill -KILL $$')
        self.assertEqual(status, 1)
        self.assertRegex(output, r'total .* 20 findings')

    def test_a_signal_stops_the_campaign(self) -> None:
        for number in (signal.SIGINT, signal.SIGTERM):
            status, output = self.campaign(
                'kill -%d $PPID; exec sleep 150' % number)
            self.assertEqual(status, 128 + number)
            self.assertRegex(output, r'total .* 0 findings\n.*interrupted')


class CoverageTest(unittest.TestCase):
    def test_coverage_excludes_only_check_statements(self) -> None:
        source = ('if (a > CHECK_TICKS) {\n'
                  '    CHECK(a &&\n'
                  '          b);\n'
                  '}\n')
        self.assertEqual(coverage_report.check_lines(source), {2, 3})

    def test_every_uncovered_function_needs_a_listed_reason(self) -> None:
        files = {'zab/a.c': coverage_report.FileCoverage(
            functions={'entered': True, 'listed': False, 'missed': False})}
        listed = coverage_report.parse_reasons(
            ['# A comment.', 'zab/a.c listed removed: A reason.'])
        self.assertEqual(coverage_report.check_functions(files, listed), [
            'never entered, and no reason is listed: zab/a.c missed',
            'listed, but does not exist: zab/a.c removed'])
        with self.assertRaises(SystemExit):
            coverage_report.parse_reasons(['zab/a.c listed:'])


if __name__ == '__main__':
    unittest.main()
