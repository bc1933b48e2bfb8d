#!/usr/bin/env python3
"""Tests of the runner. They need no build and start no servers."""

import contextlib
import fnmatch
import io
import os
import select as polling
import signal
import socket
import subprocess
import sys
import tempfile
import unittest
from typing import Any, Dict, List
from unittest import mock

import budget
import execution
import jobs
import leftovers
import main
import schedule
import sources
import suites
from harness import pidfd
from job import ROOT, TIMINGS, UNKNOWN_TIMING, Job, Timing, read_timings
from selection import SelectionError, select

FIND = 'tests/system/cli/test_find.py'
FOLLOWER = 'tests/unit/zab/test_follower.c'


def selected(*names: str, long: bool = False,
             **options: bool) -> Dict[str, Job]:
    return {job.name: job
            for job in select(jobs.Table(7, long), names, **options)}


def shell_job(name: str, script: str = 'true', **fields: Any) -> Job:
    return Job(name, 'test', ['sh', '-c', script], **fields)


class TableTest(unittest.TestCase):
    def test_every_test_script_belongs_to_a_job(self) -> None:
        run = {word for job in selected(long=True).values()
               for word in job.command}
        scripts = sources.find(*(
            directory + '**/test_*.py' for directory in sources.find('*/')
            if not directory.startswith(('build', 'debian'))))
        self.assertIn(FIND, scripts)
        self.assertEqual(set(scripts) - run, set())

    def test_every_criterion_file_belongs_to_a_job(self) -> None:
        run = {file for job in selected().values() for file in job.files}
        self.assertEqual(set(sources.find('tests/unit/**/test_*.c')) - run,
                         set())

    def test_job_names_are_unique_and_their_test_files_exist(self) -> None:
        table = jobs.Table(7, long=True).jobs
        self.assertEqual(len({job.name for job in table}), len(table))
        for job in table:
            for file in job.files:
                self.assertTrue(os.path.exists(os.path.join(ROOT, file)), file)

    def test_hardcoded_job_lists_name_only_existing_jobs(self) -> None:
        names = [job.name for job in jobs.Table(7, long=False).jobs]
        for pattern in (*suites.DEFAULT, *suites.SLOW, *budget.fractions(),
                        *suites.REPEATED, *jobs.REAL_ALONE,
                        *jobs.UNIT_TESTS_WITH_CLOCKS,
                        *(name + '-2' for name in jobs.HALVED)):
            self.assertTrue(fnmatch.filter(names, pattern), pattern)
        self.assertEqual(
            {job.build for job in selected(*suites.QUICK).values()}, {'gcc'})

    def test_every_job_gets_the_build_directory_and_the_seed(self) -> None:
        for job in jobs.Table(7, long=True).jobs:
            self.assertEqual(job.env['CORRAL_TEST_SEED'], '7')
            self.assertEqual(job.env['CORRAL_BUILD'],
                             os.path.join(ROOT, 'build-tests', job.build))

    def test_only_tests_with_real_clocks_are_retried(self) -> None:
        table = selected(long=True)
        self.assertEqual({job.stage for job in table.values() if job.retry},
                         {'unit', 'system'})
        for name in ('unit-base', 'unit-proto', 'unit-zab', 'unit-znode',
                     'unit-session', 'unit-replica', 'unit-scenarios',
                     'unit-store', 'server-history_faults'):
            self.assertFalse(table[name].retry, name)

    def test_a_job_gets_its_timing_from_the_timings_file(self) -> None:
        self.assertEqual(selected('unit-zab')['unit-zab'].timing,
                         read_timings(TIMINGS)['unit-zab'])


class SelectionTest(unittest.TestCase):
    def error(self, *names: str) -> str:
        with self.assertRaises(SelectionError) as caught:
            selected(*names)
        return str(caught.exception)

    def test_the_full_run_omits_only_slow_long_and_coverage_jobs(self) -> None:
        full = selected(full=True)
        for job in jobs.Table(7, long=False).jobs:
            slow = suites.contains(suites.SLOW, job.name)
            omitted = slow or job.long_only or job.stage == 'coverage'
            self.assertEqual(job.name not in full, omitted, job.name)

    def test_the_long_run_has_every_scenario_of_the_full_run(self) -> None:
        long = selected(long=True)
        for name in selected(full=True).keys() - long.keys():
            self.assertEqual(long['asan-' + name].env['LONG'], 'yes')

    def test_the_two_parts_of_ci_run_each_job_of_the_full_run_once(
            self) -> None:
        default = set(selected())
        rest = set(selected(full=True, skip_default=True))
        self.assertEqual(default | rest, set(selected(full=True)))
        self.assertEqual(default & rest, {'build-gcc'})

    def test_a_split_script_runs_each_case_once(self) -> None:
        table = selected(long=True)
        for name, (suffix, _) in suites.SEPARATE_CASES.items():
            _, path, *cases = table[name].command
            self.assertCountEqual(
                [*cases, *table[name + '-' + suffix].command[2:]],
                sources.script_cases(path))

    def test_only_jobs_outside_the_default_run_install_large_packages(
            self) -> None:
        def purposes(*names: str) -> List[str]:
            return main.purposes(list(selected(*names).values()), long=False)

        self.assertEqual(purposes(), [])
        self.assertEqual(purposes('build', FOLLOWER), [])
        for name in 'lint', 'cli-corral::test_on_apache':
            self.assertIn('full', purposes(name))

    def test_a_stage_includes_its_slow_jobs(self) -> None:
        self.assertEqual(list(selected('tidy')), ['build-gcc', 'tidy'])
        self.assertEqual(selected('interop'), selected('system'))
        self.assertEqual(list(selected('build')), ['build-gcc'])

    def test_a_job_builds_only_what_it_needs(self) -> None:
        found = selected('asan-unit-base')
        self.assertEqual(list(found), ['build-asan', 'asan-unit-base'])
        self.assertEqual(found['build-asan'].command[1:],
                         ['asan', 'tests/unit-base'])
        self.assertEqual(found['asan-unit-base'].needs, ['build-asan'])
        self.assertEqual(list(selected('format')), ['format'])

    def test_a_job_that_matches_two_patterns_runs_only_once(self) -> None:
        table = jobs.Table(7, long=False)
        self.assertEqual(select(table, ['powercut-*', 'powercut-kills']),
                         select(table, ['powercut-*']))

    def test_a_path_selects_the_jobs_of_the_gcc_build(self) -> None:
        self.assertEqual(
            list(selected(os.path.join(ROOT, jobs.SMOKE))),
            ['build-gcc', 'server-smoke', 'server-smoke-threads'])
        self.assertEqual(selected('tests/system/cli/'), selected('cli-*'))

    def test_a_c_file_selects_its_suites(self) -> None:
        _, job = selected(FOLLOWER).values()
        suite = sources.criterion_cases(FOLLOWER)[0].split('/')[0]
        self.assertTrue(job.command[0].endswith('/gcc/tests/unit-zab'))
        self.assertEqual(job.command[1:], ['--filter', '@(%s/*)' % suite])

    def test_a_single_test_case_can_be_selected(self) -> None:
        case = sources.criterion_cases(FOLLOWER)[0]
        for name in (FOLLOWER + '::' + case.split('/')[1],
                     'unit-zab::' + case):
            _, job = selected(name).values()
            self.assertEqual(job.command[1:], ['--filter', '@(%s)' % case])
        case = sources.script_cases(FIND)[0]
        _, job = selected(FIND + '::' + case).values()
        self.assertEqual(job.command[1:], [FIND, case])

    def test_unknown_names_are_refused_with_suggestions(self) -> None:
        self.assertIn('did you mean unit-zab', self.error('unit', 'unit-zap'))
        self.assertIn('server-smoke', self.error('smoke'))
        case = sources.script_cases(FIND)[0]
        self.assertIn('did you mean ' + case,
                      self.error(FIND + '::' + case + 'x'))
        self.assertIn('has no case', self.error(FOLLOWER + '::nothing'))
        self.assertIn('several tests', self.error('unit::nothing'))
        self.assertIn('no named cases', self.error('format::nothing'))
        self.assertIn('only with --long', self.error('arm64'))


class CommandLineTest(unittest.TestCase):
    def setUp(self) -> None:
        self.enterContext(mock.patch.dict(os.environ, CORRAL_TEST_SEED=''))

    def listing(self, *arguments: str) -> str:
        with contextlib.redirect_stdout(io.StringIO()) as output:
            self.assertEqual(main.main(['--list', *arguments]), 0)
        return output.getvalue()

    def test_the_commands_are_the_same_on_different_dates(self) -> None:
        program = ('import sys, time\n'
                   'time.time = lambda: float(sys.argv[1])\n'
                   'import main\n'
                   'main.main(["--list"])')
        for day in 20000, 20001, 20404:
            self.assertEqual(self.listing(), subprocess.check_output(
                [sys.executable, '-B', '-c', program, str(day * 24 * 3600)],
                cwd=os.path.join(ROOT, 'tests', 'runner'), text=True))

    def test_the_part_option_is_ignored(self) -> None:
        self.assertEqual(self.listing('--part', '3'), self.listing())

    def test_only_the_long_option_uses_a_random_seed(self) -> None:
        self.assertGreater(
            len({self.listing('--long', 'sim') for _ in range(3)}), 1)
        self.assertIn('corral-sim --seed 42000 ',
                      self.listing('--long', '--seed', '42', 'sim'))

    def test_an_invalid_seed_is_refused(self) -> None:
        for seed in '0', 'x', '9' * 10:
            with contextlib.redirect_stderr(io.StringIO()) as output, \
                    self.assertRaises(SystemExit):
                main.parse_arguments(['--seed', seed])
            self.assertIn('invalid seed', output.getvalue())

    def test_the_full_seed_comes_from_the_git_commit_or_else_the_version(
            self) -> None:
        root = self.enterContext(tempfile.TemporaryDirectory())
        options = main.parse_arguments(['--full'])
        with open(os.path.join(root, 'configure.ac'), 'w') as file:
            file.write('AC_INIT([corral], [1.2.3], [], [corral])\n')
        seed, origin = main.choose_seed(options, root)
        self.assertEqual(origin, 'from version 1.2.3')
        seeds = {seed}
        git = ['git', '-C', root, '-c', 'user.name=a', '-c', 'user.email=a@b',
               '-c', 'commit.gpgsign=false']
        subprocess.run([*git, 'init', '-q'], check=True)
        for message in 'one', 'two':
            subprocess.run([*git, 'commit', '-q', '--allow-empty', '-m',
                            message], check=True)
            seeds.add(main.choose_seed(options, root)[0])
        self.assertEqual(len(seeds), 3)
        self.assertEqual(main.choose_seed(main.parse_arguments([]), root),
                         (1, 'fixed'))

    def test_an_option_without_its_kind_of_run_is_refused(self) -> None:
        for arguments, text in ((['--budget', '5'], 'requires --long'),
                                (['--skip-default'], 'requires --full'),
                                (['--long', '--budget=2h'], 'invalid budget')):
            with contextlib.redirect_stderr(io.StringIO()) as output, \
                    self.assertRaises(SystemExit):
                main.parse_arguments(arguments)
            self.assertIn(text, output.getvalue())


class BudgetTest(unittest.TestCase):
    def table(self, minutes: int) -> Dict[str, Job]:
        return {job.name: job for job in jobs.Table(7, True, minutes).jobs}

    def test_the_campaigns_share_the_budget(self) -> None:
        once, longer = self.table(0), self.table(6000)
        self.assertEqual(list(once), list(longer))
        added = sum(longer[name].timing.seconds - job.timing.seconds
                    for name, job in once.items())
        self.assertTrue(5900 < added / 60 <= 6001, added)

    def test_the_budget_lengthens_every_campaign_and_no_other_job(
            self) -> None:
        once = self.table(0)
        for name, job in self.table(6000).items():
            if name not in budget.fractions():
                self.assertEqual(job, once[name])
            elif job.command == once[name].command:
                self.assertIn('repetitions(', sources.read(job.files[0]), name)

    def test_every_job_that_only_the_long_run_has_is_timed(self) -> None:
        self.assertEqual([name for name, job in self.table(0).items()
                          if job.long_only and job.build == 'gcc' and
                          job.timing == UNKNOWN_TIMING], [])

    def test_the_estimate_respects_the_schedule_and_the_cpu_time(self) -> None:
        def estimate(**fields: Any) -> float:
            return schedule.estimate([shell_job('job', **fields)] * 6, cores=2)

        self.assertEqual(estimate(timing=Timing(90, 1)), 90)
        self.assertEqual(estimate(timing=Timing(90, 1), alone=True), 540)
        self.assertEqual(estimate(timing=Timing(90, 90), background=True), 300)


class LeftoversTest(unittest.TestCase):
    def test_only_the_sockets_of_dead_servers_are_removed(self) -> None:
        directory = self.enterContext(tempfile.TemporaryDirectory())
        self.enterContext(mock.patch.object(leftovers, 'SOCKETS', directory))
        live = self.enterContext(socket.socket(socket.AF_UNIX))
        with leftovers.removed(), socket.socket(socket.AF_UNIX) as dead:
            dead.bind(directory + '/1.sock')
            live.bind(directory + '/2.sock')
            live.listen()
        self.assertEqual(os.listdir(directory), ['2.sock'])


class AdmissionTest(unittest.TestCase):
    def count_that_fit(self, **fields: Any) -> int:
        running: List[Job] = []
        while schedule.fits(shell_job('job', **fields), running, cores=2):
            running.append(shell_job('job', **fields))
        return len(running)

    def test_the_number_of_parallel_jobs_depends_on_their_cpu_use(
            self) -> None:
        self.assertEqual(self.count_that_fit(timing=Timing(100, 1)), 6)
        self.assertEqual(self.count_that_fit(timing=Timing(100, 200)), 2)
        self.assertEqual(self.count_that_fit(background=True), 2)
        self.assertEqual(self.count_that_fit(alone=True), 1)
        self.assertEqual(self.count_that_fit(real_system=True), 1)
        self.assertEqual(
            self.count_that_fit(background=True, all_cores=True), 1)

    def test_builds_never_overlap(self) -> None:
        table = jobs.Table(7, long=False)
        self.assertFalse(schedule.fits(
            table.build_job('asan', [], first=False),
            [table.build_job('gcc', [], first=True)], cores=8))

    def test_the_longest_job_starts_first(self) -> None:
        order = schedule.start_order([shell_job('a', timing=Timing(1, 1)),
                                      shell_job('b', timing=Timing(9, 1))])
        self.assertEqual([job.name for job in order], ['b', 'a'])


class PoolTest(unittest.TestCase):
    def setUp(self) -> None:
        self.logs = self.enterContext(tempfile.TemporaryDirectory())
        self.enterContext(mock.patch.dict(os.environ, LOGS=self.logs))
        self.output = self.enterContext(
            contextlib.redirect_stdout(io.StringIO()))

    def run_jobs(self, *job_list: Job) -> schedule.Pool:
        pool = schedule.Pool(list(job_list), self.logs, cores=2)
        pool.run()
        return pool

    def log(self, name: str) -> str:
        with open(os.path.join(self.logs, name)) as file:
            return file.read()

    def assert_exits(self, pid: int) -> None:
        with contextlib.suppress(ProcessLookupError):
            process = pidfd.open_process(pid)
            self.addCleanup(os.close, process)
            self.assertTrue(polling.select([process], [], [], 60)[0])

    def test_the_summary_counts_jobs_by_outcome(self) -> None:
        pool = self.run_jobs(shell_job('good'),
                             shell_job('bad', 'echo the cause; exit 3'),
                             shell_job('skip', 'echo the reason; exit 77'))
        self.assertEqual(pool.summary(),
                         '0 retried, 1 skipped (skip)\n1 passed, 1 failed')
        self.assertFalse(pool.succeeded())
        self.assertIn('the cause', self.output.getvalue())
        self.assertIn('the reason', self.output.getvalue())

    def test_a_retry_is_reported(self) -> None:
        flaky = 'echo attempt; test -e "$LOGS/flaky.first"'
        pool = self.run_jobs(shell_job('flaky', flaky, retry=True))
        self.assertEqual(pool.summary(),
                         '1 retried (flaky), 0 skipped\n1 passed, 0 failed')
        self.assertTrue(pool.succeeded())
        self.assertEqual(self.log('flaky.first'), 'attempt\n')

    def test_a_job_is_retried_once_at_most(self) -> None:
        pool = self.run_jobs(
            shell_job('pure', 'echo >>"$LOGS/pure.runs"; false'),
            shell_job('timed', 'echo >>"$LOGS/timed.runs"; false', retry=True))
        self.assertEqual(sorted(pool.failed), ['pure', 'timed'])
        self.assertEqual(self.log('pure.runs'), '\n')
        self.assertEqual(self.log('timed.runs'), '\n\n')

    def test_a_failed_build_blocks_only_its_own_tests(self) -> None:
        pool = self.run_jobs(shell_job('build-a', 'false'),
                             shell_job('build-b'),
                             shell_job('a', needs=['build-a']),
                             shell_job('b', needs=['build-b']))
        self.assertEqual(pool.summary(), '0 retried, 0 skipped, 1 not run\n'
                         '2 passed, 1 failed')

    def test_a_missing_program_is_a_failure(self) -> None:
        pool = self.run_jobs(Job('gone', 'test', [self.logs + '/nothing']))
        self.assertEqual(pool.failed, ['gone'])
        self.assertIn('/nothing', self.log('gone'))

    def test_a_background_job_yields_to_a_foreground_job(self) -> None:
        self.run_jobs(shell_job('back', 'nice', background=True),
                      shell_job('fore'))
        self.assertEqual(int(self.log('back')), min(os.nice(0) + 5, 19))

    def test_a_job_does_not_inherit_ignored_signals(self) -> None:
        previous = signal.signal(signal.SIGHUP, signal.SIG_IGN)
        self.addCleanup(signal.signal, signal.SIGHUP, previous)
        pool = self.run_jobs(shell_job('job', 'kill -HUP $$'))
        self.assertEqual(pool.failed, ['job'])

    def test_leftover_processes_are_killed(self) -> None:
        pool = self.run_jobs(shell_job('job', 'sleep 600 & echo $!'))
        self.assertTrue(pool.succeeded())
        self.assert_exits(int(self.log('job')))

    def test_a_job_that_hangs_is_listed_and_killed(self) -> None:
        self.enterContext(mock.patch.object(execution, 'GRACE_SECONDS', 0))
        pool = schedule.Pool(
            [shell_job('hangs', 'trap "" ABRT; sleep 600 & echo $!; wait')],
            self.logs, cores=2)
        pool.start_jobs()
        hanging, = pool.running
        while not self.log('hangs'):
            self.assertIsNone(hanging.poll())
        hanging.limit = 0
        pool.run()
        self.assertEqual(pool.failed, ['hangs'])
        pid, report = self.log('hangs').split('\n', 1)
        self.assertIn('timed out', report)
        self.assertIn('sleep 600', report)
        self.assert_exits(int(pid))

    def test_an_interrupt_stops_the_jobs_without_a_retry(self) -> None:
        pool = schedule.Pool([shell_job('job', 'sleep 600', retry=True)],
                             self.logs, cores=2)
        pool.start_jobs()
        with mock.patch.object(pool, 'start_jobs',
                               side_effect=KeyboardInterrupt), \
                self.assertRaises(KeyboardInterrupt):
            pool.run()
        self.assertEqual((pool.failed, pool.retried), (['job'], []))

    def test_a_second_signal_does_not_abort_the_cleanup(self) -> None:
        for number in signal.SIGINT, signal.SIGTERM, signal.SIGHUP:
            self.addCleanup(signal.signal, number,
                            signal.signal(number, signal.SIG_DFL))
        job = shell_job('job', 'trap "kill -INT $PPID; exit" TERM; '
                        'sleep 600 & kill $PPID; wait')
        with mock.patch.object(main, 'LOGS', self.logs):
            self.assertEqual(main.run([job], main.parse_arguments([]),
                                      jobs.Table(7, False), None, []), 1)


class ResumeTest(unittest.TestCase):
    def setUp(self) -> None:
        self.out = self.enterContext(tempfile.TemporaryDirectory())
        self.enterContext(mock.patch.dict(os.environ, OUT=self.out))
        os.environ.pop('CORRAL_TEST_SEED', None)
        self.enterContext(mock.patch.multiple(
            main, LOGS=self.out + '/logs', PASSED=self.out + '/passed',
            select=self.select, install=mock.Mock()))
        # The runner installs signal handlers, which must not outlive the test.
        self.enterContext(mock.patch.object(main.signal, 'signal'))

    def select(self, table: jobs.Table, *selection: Any) -> List[Job]:
        def job(name: str, **fields: Any) -> Job:
            return shell_job(
                name, 'echo %s %d | tee -a "$OUT/runs"; test ! -e "$OUT/%s"' %
                (name, table.seed, name), **fields)

        return [job('build-a'), job('build-b'), job('a', needs=['build-a']),
                job('b', needs=['build-b', 'a'])]

    def resume(self) -> List[str]:
        with contextlib.redirect_stdout(io.StringIO()) as output:
            self.status = main.main(['--long', '--resume'])
        return output.getvalue().splitlines()

    def read(self, name: str) -> List[str]:
        with open(os.path.join(self.out, name)) as file:
            return file.read().split()

    def test_only_unfinished_jobs_and_their_builds_run_again(self) -> None:
        os.mkdir(self.out + '/b')
        self.assertEqual(self.resume()[-1], '3 passed, 1 failed')
        self.assertEqual(self.status, 1)
        seed = self.read('runs')[1]
        os.rmdir(self.out + '/b')
        os.remove(self.out + '/runs')

        output = self.resume()
        self.assertEqual(self.read('runs'), ['build-b', seed, 'b', seed])
        self.assertIn('1 passed earlier at ' + main.revision(ROOT), output)
        self.assertEqual((output[-1], self.status), ('3 passed, 0 failed', 0))
        self.assertEqual(self.read('logs/a'), ['a', seed])
        self.assertEqual(self.read('logs/b'), ['b', seed])

    def test_the_summary_includes_the_retries_of_earlier_parts(self) -> None:
        flaky = shell_job('flaky', '! mkdir "$OUT/failed"', retry=True)
        with mock.patch.object(main, 'select', return_value=[flaky]):
            for _ in range(2):
                self.assertEqual(self.resume()[-2:], [
                    '1 retried (flaky), 0 skipped', '1 passed, 0 failed'])
            # After a fix, the job runs again and needs no retry.
            os.remove(self.out + '/passed')
            for _ in range(2):
                self.assertEqual(self.resume()[-2], '0 retried, 0 skipped')

    def test_a_malformed_record_is_refused(self) -> None:
        with open(self.out + '/passed', 'w') as file:
            file.write('a 7 commit 1234\n\nb\n')
        with contextlib.redirect_stderr(io.StringIO()) as output:
            self.resume()
        self.assertEqual(self.status, 2)
        self.assertIn('line 3 of', output.getvalue())


if __name__ == '__main__':
    unittest.main()
