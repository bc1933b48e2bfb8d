"""The table of all jobs, with one method for each stage.

A new end-to-end script, unit test program or fuzz target needs no entry here,
because the table finds it in the source tree.
"""

import os
import re
import shlex
from typing import Any, Dict, List, Sequence

import budget
import sources
import suites
from job import (LONG_TIMINGS, OUT, ROOT, TIMINGS, UNKNOWN_TIMING, Job, Timing,
                 read_timings)

PYTHON = os.path.join(OUT, 'venv', 'bin', 'python3')

# The unit test programs that use real sockets and clocks. All other programs
# are deterministic, so a failure there is never retried.
UNIT_TESTS_WITH_CLOCKS = {
    'unit-client', 'unit-http', 'unit-recipes', 'unit-server-net',
    'unit-server-net-threads', 'unit-server-peer',
}
# These large programs have no timeouts, so they can run in the background.
COMPUTING_UNIT_TESTS = {
    'unit-history', 'unit-replica', 'unit-scenarios', 'unit-zab', 'unit-znode',
}

THREAD_TESTS = [
    'threads-disk', 'threads-watchdog', 'threads-sasl', 'threads-handover',
    'threads-deleter',
]

END_TO_END = [
    'tests/system/*/test_*.py', 'tests/interop/test_*.py',
    'tests/harness/test_*.py',
    'tests/packages/test_install.py', 'tests/packages/test_pod_script.py',
    'tests/packages/test_getting_started.py',
    'tests/packages/test_quickstart.py',
    'tests/packages/test_secure_ensemble_page.py',
    'tests/packages/test_default_access.py',
]
# These scripts take long, so each runs as two jobs with half of the cases.
HALVED = {'client-client_recipes', 'client-examples', 'interop-dropin'}
# These scripts skip some or all of their cases unless LONG is set, so --long
# sets it under ASan too. In the other scripts, LONG only increases the load.
NEED_LONG = {
    'client-cache_feed', 'http-console_pages', 'interop-fenced_systems',
    'interop-kafka', 'interop-stale_ephemerals', 'interop-suites',
    'interop-clickhouse_sessions', 'interop-proxied_suites', 'server-import',
    'server-history_faults', 'ensemble-restore_lock_wait',
    'ensemble-replace', 'security-secure_upgrade', 'ensemble-startup_table',
    'ensemble-replace_guards', 'ensemble-protocol_versions',
    'security-private_past', 'interop-hadoop', 'interop-client_examples',
}
REAL_OPTIONS = {
    'real-kubernetes_faults': ' --sequences {3}',
    'real-kubernetes_secure': ' --updates {1}',
}
# These tests of real systems need all cores or measure pauses. The remaining
# tests of real systems mostly wait.
REAL_ALONE = {
    'real-dockerfile', 'real-kubernetes_secure', 'real-kubernetes_smoke',
    'real-release', 'real-kubernetes_replace', 'real-systemd_replace',
    'real-cgroup_v2',
}

SMOKE = 'tests/system/server/test_smoke.py'
LIMITS = 'tests/system/server/test_limits.py'
HOSTILE = 'tests/system/server/test_hostile.py'
TOOLS = 'tests/system/cli/test_tools.py'
KUBERNETES_SMOKE = 'tests/real/test_kubernetes_smoke.py'
DIFFERENTIAL = 'tests/interop/differential.py'

# Make targets.
EVERYTHING = ['all', 'check-programs-am']
SYSTEM_PROGRAMS = ['all', 'system-programs']
DEFAULT_PROGRAMS = ['all', 'tests/shim.so', 'tests/client-worker']

# The typical slowdown of an end-to-end test with ASan or coverage counters.
INSTRUMENTED_SLOWDOWN = 1.5

SANITIZER_ENV = {
    'asan': {
        'ASAN_OPTIONS': 'detect_leaks=1:abort_on_error=1',
        'UBSAN_OPTIONS': 'print_stacktrace=1',
        # With more jobs, Criterion can leak 48 bytes of its own.
        'CRITERION_JOBS': '1',
    },
    'tsan': {'TSAN_OPTIONS': 'halt_on_error=1'},
}


def script_name(path: str) -> str:
    """Returns "cli-find" for tests/system/cli/test_find.py."""
    directory, file = path.split('/')[-2:]
    return '%s-%s' % (directory, file.removeprefix('test_')[:-len('.py')])


class Table:
    """The jobs of one run. They depend only on the seed, --long and --budget.
    """

    def __init__(self, seed: int, long: bool,
                 minutes: int = budget.DEFAULT_MINUTES) -> None:
        self.seed = seed
        self.long = long
        self.minutes = minutes if long else 0
        self.jobs: List[Job] = []
        self.timings = read_timings(TIMINGS)
        self.long_timings = read_timings(LONG_TIMINGS) if long else {}
        for add_jobs in (self.lint, self.unit, self.sim, self.system,
                         self.chaos, self.sanitizers, self.threads, self.fuzz,
                         self.release, self.distcheck, self.tidy,
                         self.coverage):
            self.stage = add_jobs.__name__
            add_jobs()

    def size(self, default: object, long: object) -> Any:
        return long if self.long else default

    def timing(self, name: str) -> Timing:
        """Returns the timing of one pass. An instrumented job without a record
        uses the timing of the same test in the gcc build."""
        recorded = self.long_timings.get(name) or self.timings.get(name)
        build, _, plain = name.partition('-')
        if recorded or build not in ('asan', 'coverage'):
            return recorded or UNKNOWN_TIMING
        if plain in HALVED:
            return self.timing(name + '-2').times(2)
        base = self.timing(plain) if plain in NEED_LONG else \
            self.timings.get(plain, UNKNOWN_TIMING)
        return base.times(INSTRUMENTED_SLOWDOWN)

    def passes(self, name: str) -> float:
        return budget.passes(name, self.timing(name).seconds, self.minutes)

    def build_job(self, build: str, targets: Sequence[str],
                  first: bool) -> Job:
        """Returns the job that makes the targets in build-tests/BUILD. The
        first build of a run runs alone, and later builds yield to tests."""
        # The target "all" starts a second make, so it must finish first.
        steps = ['all'] if 'all' in targets else []
        rest = sorted(set(targets) - {'all'})
        if rest:
            steps.append(' '.join(rest))
        return Job('build-' + build, 'build',
                   ['scripts/testbuild.sh', build, *steps], build=build,
                   alone=first, background=not first, all_cores=True,
                   timing=self.timing('build-' + build))

    def add(self, name: str, command: str, build: str = 'gcc',
            env: Dict[str, str] = {}, **fields: Any) -> None:
        """Adds a job. In the command, {build} is the build directory, and a
        number in braces is multiplied by the job's passes (see budget.py)."""
        passes = self.passes(name)
        if placeholder := re.search(r'\{(\d+)\}', command):
            count = int(int(placeholder[1]) * passes)
            command = command.replace(placeholder[0], str(count))
            passes = count / int(placeholder[1])
        elif name not in budget.SCRIPTS:
            passes = 1
        directory = os.path.join(OUT, build)
        words = [word.replace('{build}', directory)
                 for word in shlex.split(command)]
        fields.setdefault('files', [word for word in words
                                    if word.startswith('tests/') and
                                    word.endswith(('.py', '.sh'))])
        env = {'CORRAL_BUILD': directory, 'CORRAL_TEST_SEED': str(self.seed),
               'PYTHONPATH': os.path.join(ROOT, 'tests'),
               **SANITIZER_ENV.get(build, {}), **env}
        if self.long:
            env['CORRAL_TEST_PASSES'] = '%.2f' % passes
        self.jobs.append(Job(
            name, self.stage, words, env, build, passes=passes,
            timing=self.timing(name).times(passes), **fields))

    def program(self, name: str, program: str, arguments: str = '',
                **fields: Any) -> None:
        """Adds a job that runs a compiled test program."""
        self.add(name, '{build}/%s %s' % (program, arguments),
                 targets=[program], files=sources.sources_of(program),
                 **fields)

    def script(self, name: str, command: str, build: str = 'gcc',
               env: Dict[str, str] = {}, **fields: Any) -> None:
        """Adds a job that runs a Python script against the built programs."""
        fields.setdefault('targets', DEFAULT_PROGRAMS if suites.contains(
            suites.DEFAULT, name) else SYSTEM_PROGRAMS)
        if os.path.basename(command.split()[0]).startswith('test_'):
            fields.setdefault('cases', 'script')
        self.add(name, PYTHON + ' ' + command, build, env, **fields)

    def unit_programs(self, prefix: str, env: Dict[str, str] = {},
                      **fields: Any) -> None:
        for program in sources.unit_programs():
            name = prefix + os.path.basename(program)
            background = name in COMPUTING_UNIT_TESTS
            self.program(name, program, retry=name in UNIT_TESTS_WITH_CLOCKS,
                         cases='' if '-fuzz-' in name else 'criterion',
                         env={'CRITERION_JOBS': '1'} if background else env,
                         background=background, **fields)

    def client_programs(self, prefix: str, **fields: Any) -> None:
        for name in 'threads-client', 'threads-client-states':
            self.program(prefix + name, 'tests/' + name, **fields)
        self.program(prefix + 'client-cycles', 'tests/client-cycles',
                     '{2000}', **fields)

    def mutant_options(self, name: str, once: str) -> str:
        """Returns the options that find each deliberate bug once, or that
        check the median time to detection if the budget allows five tries."""
        tries = '--tries {1} --limit 60' if self.passes(name) >= 5 else \
            once + ' --limit 120'
        return '--build {build} --mutations %s %s' % (
            self.size('sample', 'all'), tries)

    def lint(self) -> None:
        self.add('lint', 'make -C {build} -s lint', targets=['all'],
                 background=True)
        self.add('format', 'tests/lint/format.sh .', background=True)
        self.add('mutants-record', 'tests/mutants/test_record.py')
        self.add('bench-builds', 'tests/bench/test_builds.py')
        self.add('bench-report', 'tests/bench/test_report.py')
        self.add('packaging',
                 PYTHON + ' tests/packages/test_release_scripts.py',
                 cases='script')
        self.add('runner', PYTHON + ' tests/runner/test_runner.py')
        self.add('runner-interrupted_build',
                 PYTHON + ' tests/runner/test_interrupted_build.py')

    def unit(self) -> None:
        self.unit_programs('', env={'CRITERION_JOBS': '4'})
        self.client_programs('unit-', retry=True)
        for name in THREAD_TESTS:
            self.program('unit-' + name, 'tests/' + name, retry=True)

    def sim(self) -> None:
        def simulate(name: str, options: str, skip: int = 0,
                     **fields: Any) -> None:
            self.program(name, 'tests/corral-sim',
                         '--seed %d %s' % (self.seed * 1000 + skip, options),
                         background=True, **fields)

        self.program('sim-fixed', 'tests/corral-sim', '--seed 1 --seeds 200',
                     background=True)
        simulate('sim-seeds', '--seeds 1000 --marks-required')
        simulate('sim-determinism', '--seeds 40 --twice')
        simulate('sim-history', '--history --seeds {30}')
        # This job continues after sim-seeds, for as long as the budget allows.
        simulate('sim-an-hour', '--seeds {1000} --marks-required', skip=1000,
                 long_only=True)
        simulate('sim-branching', '--minutes {1} --branching', long_only=True)
        self.script('sim-corpus', 'tests/sim/corpus.py --build {build}',
                    targets=['tests/corral-sim'], background=True)
        self.add('sim-intercepted', 'tests/sim/intercepted.py',
                 env={'builddir': os.path.join(OUT, 'gcc')},
                 targets=['tests/corral-sim'], background=True)
        self.script('sim-tools', 'tests/sim/test_sim_tools.py', cases='',
                    targets=['tests/corral-sim'], background=True)
        self.program('every-order', 'tests/exhaust', self.size('', '--long'),
                     background=True)
        self.add('model', 'tests/model/check.py' + self.size('', ' --long'),
                 background=True)
        # Some deliberate bugs are found by unit tests, which have timeouts,
        # so this is not a background job.
        self.script('sim-mutants', 'tests/sim/mutants.py ' +
                    self.mutant_options('sim-mutants', '--any --tries 3'),
                    targets=EVERYTHING)

    def system(self) -> None:
        def test(name: str, command: str, **variables: str) -> None:
            # Every failure of a fault injection test is a finding.
            self.script(name, command, env={**env, **variables},
                        retry=not name.endswith('_faults'))

        env = {'LONG': self.size('', 'yes'),
               'SERVERS': self.size('corral', 'corral,apache')}
        for path in sources.find(*END_TO_END):
            name = script_name(path)
            if name in HALVED:
                test(name + '-1', path + ' 1/2')
                test(name + '-2', path + ' 2/2')
            elif name in suites.SEPARATE_CASES:
                suffix, separate = suites.SEPARATE_CASES[name]
                cases = [case for case in sources.script_cases(path)
                         if case not in separate]
                test(name, ' '.join([path, *cases]))
                test(name + '-' + suffix, ' '.join([path, *separate]))
            else:
                test(name, path)
        # Run these scripts again with the sockets on client threads.
        for path in SMOKE, LIMITS:
            test(script_name(path) + '-threads', path, CLIENT_THREADS='2')
        test('differential', DIFFERENTIAL + self.size(
            ' --seeds 4 --requests 1250', ' --seeds {4} --requests 5000'))
        test('bench-recipes',
             'tests/bench/recipes.py --clients libcorral --rounds 1 '
             '--seconds 0.1 --lock 2,20 --queue 1500 --membership 5 '
             '--barrier 5 --workers 4 --length 100')
        test('bench-interfaces', 'tests/bench/test_interfaces.py')

        # These jobs spend most of their time compiling.
        compiles: Dict[str, Any] = dict(background=True, all_cores=True,
                                        long_only=True)
        for release in 12, 13:
            self.add('debian-%d-packages' % release,
                     'tests/packages/test_packages.py %d' % release,
                     retry=True, **compiles)
            self.add('debian-%d-commands' % release,
                     'tests/packages/test_commands.py %d' % release,
                     alone=True, long_only=True)
        self.add('arm64', 'tests/packages/test_arm64.py', retry=True,
                 **compiles)
        for path in sources.find('tests/portable/test_*.py'):
            self.script(script_name(path), path, env=env, **compiles)
        for path in sources.find('tests/real/test_*.py'):
            name = script_name(path)
            self.script(name, path + REAL_OPTIONS.get(name, ''), env=env,
                        real_system=True, alone=name in REAL_ALONE,
                        retry=path == KUBERNETES_SMOKE,
                        long_only=path != KUBERNETES_SMOKE)

    def chaos(self) -> None:
        def test(name: str, command: str, **fields: Any) -> None:
            self.script(name, 'tests/chaos/' + command, **fields)

        def ensemble(servers: int, observers: int, third: int) -> None:
            # Each job begins with a different third of the kinds of faults.
            test('chaos-%d+%d' % (servers, observers),
                 'chaos.py --quiet %s --servers %d --observers %d --seed %d '
                 '--seconds {90} --porcupine' % (
                     directory, servers, observers, self.seed + 11 * third),
                 long_only=third > 0)

        directory = '--directory ' + shlex.quote(OUT)
        test('powercut-kills', 'powercut.py kills --count {20}')
        for fault in 'sync-fails', 'sync-slow', 'disk-full':
            test('powercut-' + fault, 'powercut.py ' + fault)
        test('bitflip', 'bitflip.py --part %d' % self.size(10, 1))
        test('history-faults', 'history_faults.py --rounds {11}')
        test('recover', 'recover.py')
        test('chaos-network', 'netns.py', targets=[])
        self.script('failover', 'tests/bench/failover.py --names ' +
                    self.size('--check', ''))
        ensemble(3, 1, third=0)
        ensemble(3, 0, third=1)
        ensemble(5, 0, third=2)
        recipes = 'recipes.py %s ' % directory
        test('recipes-fixed', recipes + '--seed 1')
        # Two runs of each recipe cover padded and unpadded paths. The seed
        # selects the bytes at which connections are cut, and with 500 runs
        # each, these two jobs together cover every byte.
        runs = self.size('', ' --runs {24}')
        test('recipes-corral', recipes + '--kind corral' + runs)
        test('recipes-apache', recipes + '--kind apache --first 500' + runs)
        for kind in 'corral', 'apache':
            test('recipes-renew-' + kind,
                 recipes + '--renew --kind ' + kind)
        test('recipes-guard', recipes + '--guard --runs {4}')
        test('recipes-guard-apache',
             recipes + '--guard --kind apache --runs {4}', long_only=True)
        for library in 'kazoo', 'curator':
            for kind in 'corral', 'apache':
                test('recipes-%s-%s' % (library, kind),
                     recipes + '--mixed %s --kind %s --seconds 4 --runs {16}'
                     % (library, kind), long_only=True)
        campaign = 'recipe_campaign.py %s ' % directory
        test('recipes-campaign', campaign + self.size(
            'recipes', 'recipes --runs {1} --rounds 6 --parallel 1'))
        test('recipes-campaign-proxied', campaign + self.size(
            'proxied --rounds 1 --locks 8 --timeout-max 4 --min-losses 2',
            'proxied --runs {1} --parallel 1'))
        for scenario in 'partitions', 'leader-kills':
            test('recipes-campaign-' + scenario, campaign + scenario,
                 long_only=True, alone=True)
        test('recipes-campaign-apache',
             campaign + 'partitions --kind apache --parallel 2',
             long_only=True, alone=True)
        test('continuity', 'test_continuity.py ' + directory +
             self.size(' --sample', ''), cases='')
        test('continuity-zookeeper', 'test_continuity.py sick-* --benchmark '
             '--against zookeeper ' + directory, cases='', long_only=True,
             alone=True)

        # The remaining jobs test the tests.
        test('continuity-checker', 'test_continuity_check.py', targets=[])
        test('recipes-bugs', 'recipes.py --bugs --runs 60', long_only=True)
        for library in 'kazoo', 'curator':
            test('recipes-%s-bugs' % library,
                 'recipes.py --mixed %s --recipe lock --bugs --runs 60'
                 % library, long_only=True)
        test('recipes-guard-bugs', 'recipes.py --guard --bugs --runs 60',
             long_only=True)
        test('recipes-checker', 'test_recipes_check.py', targets=[], cases='')
        test('recipes-campaign-checker', 'test_campaign_check.py', targets=[])
        test('chaos-checkers', 'test_checkers.py ' + self.size('', '--long'),
             targets=[], cases='', background=True)
        test('chaos-porcupine', 'test_porcupine.py')
        test('store-mutants', 'store_mutants.py ' +
             self.mutant_options('store-mutants', '--tries 1'))

    def sanitizers(self) -> None:
        step = {'TEST_STEP': self.size('5', '1')}
        self.unit_programs('asan-', build='asan', env=step)
        self.client_programs('asan-', build='asan')
        self.program('asan-sim', 'tests/corral-sim',
                     '--seed %d --seeds {60}' % (self.seed * 1000 + 500),
                     build='asan', background=True)
        targets = self.size(['corrald', 'corral-dump'], SYSTEM_PROGRAMS)
        for path in sources.find(*END_TO_END):
            name = script_name(path)
            env = {'LONG': 'yes'} if name in NEED_LONG else {}
            self.script('asan-' + name, path, 'asan', env, targets=targets,
                        long_only=path not in (SMOKE, HOSTILE))
        self.renewal_campaign('asan')
        self.script('asan-differential', DIFFERENTIAL + ' --first 101' +
                    self.size(' --seeds 1 --requests 1000',
                              ' --seeds {1} --requests 5000'),
                    'asan', targets=targets)

    def threads(self) -> None:
        self.script('tsan-load', 'tests/chaos/load.py --seconds {30}', 'tsan',
                    targets=['corrald', 'corral-bench'])
        for name in THREAD_TESTS:
            self.program(name.replace('threads', 'tsan'), 'tests/' + name,
                         build='tsan')
        self.client_programs('tsan-', build='tsan')
        self.renewal_campaign('tsan')

    def renewal_campaign(self, build: str) -> None:
        self.script(build + '-recipes-renew',
                    'tests/chaos/recipes.py --renew --runs 24 --directory ' +
                    shlex.quote(OUT), build,
                    targets=['corrald', 'tests/client-worker'])

    def fuzz(self) -> None:
        def add_target(name: str, program: str, **env: str) -> None:
            self.add(name, 'tests/fuzz/run.sh {build}/%s {5}' % program +
                     self.size('', ' --keep-corpus'), 'fuzz', env,
                     targets=[program], files=sources.sources_of(program))

        for program in sources.fuzz_programs():
            if program != sources.PARSER_FUZZER:
                add_target(os.path.basename(program), program)
        for target in sources.parser_fuzz_targets():
            add_target('fuzz-' + target, sources.PARSER_FUZZER,
                       CORRAL_FUZZ_TARGET=target)

    def release(self) -> None:
        """Tests what quickstart and the packages build."""
        targets = ['corrald', 'corral', 'corral-bench', 'corral-dump']
        for path in SMOKE, LIMITS, TOOLS:
            self.script('release-' + script_name(path), path, 'release',
                        targets=targets)
        self.script('release-differential',
                    DIFFERENTIAL + ' --seeds 2 --requests 1250', 'release',
                    targets=targets)

    def distcheck(self) -> None:
        # The unit stage runs the same programs. Only unit-scenarios reads
        # files that could be missing from the tarball.
        self.add('distcheck', 'scripts/distcheck.sh' +
                 self.size(' tests/unit-scenarios', ''), targets=['all'],
                 background=not self.long, alone=self.long, all_cores=True)

    def tidy(self) -> None:
        self.add('tidy', 'tests/lint/tidy.sh . {build} ' +
                 self.size('short', 'long'), targets=['all'], background=True,
                 all_cores=True)

    def coverage(self) -> None:
        """Writes the line coverage to build-tests/coverage/report.txt."""
        first = len(self.jobs)
        self.unit_programs('coverage-', build='coverage')
        for path in (SMOKE, HOSTILE, TOOLS,
                     'tests/system/server/test_words.py',
                     'tests/system/server/test_config.py',
                     'tests/interop/test_clients.py'):
            self.script('coverage-' + script_name(path), path, 'coverage')
        self.add('coverage-report', 'scripts/coverage.sh', 'coverage',
                 needs=[job.name for job in self.jobs[first:]])
        # This job keeps its counters apart from those of the jobs above.
        self.script('coverage-sim', 'tests/sim/coverage_report.py --build '
                    '{build}', 'coverage', targets=['tests/corral-sim'],
                    long_only=True)
