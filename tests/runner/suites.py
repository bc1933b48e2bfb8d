"""The jobs of the default run, --full, --long and --quick."""

import fnmatch
from typing import Sequence

# The default run. These jobs use only the gcc build and the "build" and "test"
# packages of scripts/packages. They need neither root nor a network.
DEFAULT = [
    'unit-*', 'sim-fixed', 'sim-corpus',
    # Failover, observers, sessions and watches.
    'ensemble-ensemble', 'ensemble-leader_change',
    # Every recipe under faults, with libcorral and with kazoo.
    'recipes-fixed', 'interop-recipes',
    # The CLI. The job cli-tools also opens the data of earlier releases.
    'cli-corral', 'cli-status', 'cli-tools',
    'http-http', 'http-http_outage',
    'security-secure_ensemble', 'security-tls_http',
]

# These cases form a separate job, whose name is the script's job name plus a
# suffix. A case that needs Java, nginx or root must not be in a default job.
# It would be skipped there, and CI does not repeat the default jobs.
SEPARATE_CASES = {
    'cli-corral': ('full', ['test_on_apache', 'test_a_full_disk_is_no_quota']),
    'cli-status': ('full', [
        'test_status_causes_no_len_error_on_a_zookeeper_without_a_quorum']),
    'http-http': ('full', [
        'test_documented_examples_succeed_on_apache_zookeeper',
        'test_event_streams_pass_through_nginx_with_default_settings']),
    'interop-recipes': ('full', ['test_java_client_goes_on']),
    'server-expensive_requests': ('campaign', [
        'test_servers_survive_every_operation']),
}

# The slowest campaigns. --full omits them in order to finish within 45 minutes
# on two cores. They run with --long, and whenever a name on the command line
# selects them. Every feature must keep an end-to-end test that is not listed.
SLOW = [
    # Fuzzing needs a further build. The unit-fuzz programs still run each
    # target on a fixed set of inputs, also with sanitizers.
    'fuzz-*',
    # ThreadSanitizer needs a further build. The unit stage runs the same
    # thread tests without it.
    'tsan-*',
    # A further build, with link-time optimization. The same scripts run on
    # the gcc build.
    'release-*',
    # The most expensive form of every operation. The other cases of the
    # script still run.
    'server-expensive_requests-campaign',
    # Millions of znodes and watches. unit-replica checks the same bounds.
    'server-slices',
    # The same programs run without sanitizers. asan-sim and the end-to-end
    # tests of that stage still run this code with sanitizers.
    'asan-unit-replica', 'asan-unit-scenarios', 'asan-unit-store',
    'asan-unit-zab', 'asan-unit-znode',
    # The same faults run against Corral's servers in recipes-corral.
    'recipes-apache',
    # recipes-renew-corral injects the same faults.
    'recipes-renew-apache', 'asan-recipes-renew',
    # It downloads ZooKeeper 3.4. ensemble-migrate_voters uses a later release.
    'ensemble-migrate_34',
]

# --long omits these jobs, because they repeat the scenarios of other jobs.
REPEATED = [
    # These jobs only measure coverage. coverage-sim checks thresholds.
    'coverage-cli-*', 'coverage-interop-*', 'coverage-report',
    'coverage-server-*', 'coverage-unit-*',
    # The same cases run at the same size with sanitizers.
    'interop-fenced_systems', 'interop-kafka', 'interop-stale_ephemerals',
    'interop-suites', 'interop-hadoop', 'interop-client_examples',
    # The same cases run without sanitizers, which some of them do not allow.
    'asan-interop-proxied_suites',
]

# What --quick runs: the lints, the unit tests, a short simulation, and a short
# end-to-end test of each major component.
QUICK = [
    'lint', 'unit', 'sim-determinism', 'sim-corpus', 'powercut-kills',
    'server-smoke', 'ensemble-members', 'cli-corral', 'http-http',
    'security-secure_ensemble', 'guard-guard_commands', 'interop-clients',
    'interop-recipes', 'cli-corral-full', 'http-http-full',
    'interop-recipes-full',
]


def contains(suite: Sequence[str], name: str) -> bool:
    return any(fnmatch.fnmatchcase(name, pattern) for pattern in suite)
