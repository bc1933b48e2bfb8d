#!/usr/bin/env python3
"""Checks the guarantees of the recipes during partitions, kills and pauses.

Programs that use libcorral run against three voters and an observer, each in
a separate network namespace. The scenarios are:

  recipes       locks, group membership, a queue and both kinds of barrier
  partitions    hundreds of lock holders with session timeouts of 4 to 30 s
  leader-kills  100 kills of the leader, during which no lock may be lost
  proxied       Curator and kazoo lock holders behind corral proxy

A holder must learn of the loss of its lock at least a quarter of its session
timeout before its successor starts. With --kind apache or behind the proxy, it
only has to learn of the loss first. The seed determines the faults, but not
their exact timing.

The exit status is 1 if a check fails, and 77 if the script may not create
network namespaces. After a failure, the logs and events are kept."""

import argparse
import collections
import concurrent.futures
import contextlib
import json
import os
import random
import shutil
import subprocess
import sys
import tempfile
import time
import traceback
from typing import Any, Dict, List

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path[:0] = [HERE, os.path.join(HERE, '..')]
import campaign_check as check  # noqa: E402
import campaign_clients as clients  # noqa: E402
import campaign_faults as faults  # noqa: E402
import campaign_proxied as proxied  # noqa: E402
import chaos  # noqa: E402
import cluster as clusters  # noqa: E402
import nemesis  # noqa: E402
import netns  # noqa: E402
from harness import lock_holder  # noqa: E402
from harness.checks import wait_for  # noqa: E402
from harness.programs import SHIM  # noqa: E402
from harness.seeds import SEED  # noqa: E402

VOTERS, OBSERVERS = 3, 1
SITES = VOTERS + OBSERVERS
TIMEOUT_MIN_MS = 4000
REQUIRED_MARGIN = {'corral': 0.25, 'apache': 0.0}
RECOVERY_S = 30  # in addition to the longest session timeout
# Slow disks keep more writes in flight when a fault begins. They also limit
# the request rate of the workers, and therefore the CPU time of a run.
SYNC_US_MAX = 40000
FINDINGS_SHOWN = 10
JVM_OPTIONS = ['-XX:TieredStopAtLevel=1', '-XX:+UseSerialGC']
# By default, a ZooKeeper server that was cut off for a minute can wait another
# minute before it asks for the leader, which exceeds the recovery deadline.
ELECTION_RETRY = '-Dzookeeper.fastleader.maxNotificationInterval=5000'
WORKER_RECIPES = ['lock', 'member', 'queue', 'barrier', 'double']
# The defaults of the options that depend on the scenario.
SCENARIOS = {
    'recipes': dict(runs=1, rounds=3, locks=60, timeout_max=4, min_losses=1),
    'partitions': dict(runs=5, rounds=7, locks=100, timeout_max=30,
                       min_losses=300),
    'leader-kills': dict(runs=1, rounds=100, locks=40, timeout_max=4,
                         min_losses=0),
    'proxied': dict(runs=1, rounds=12, locks=16, timeout_max=6, min_losses=4),
}

Result = Dict[str, Any]


def make_cluster(args: argparse.Namespace, network: netns.Network) -> Any:
    cluster = clusters.Cluster(
        VOTERS, OBSERVERS, args.run_in, args.seed, args.kind, network, SHIM,
        settings={'tick': args.tick_ms, 'timeout': args.timeout_max * 1000,
                  'checkpoint': 10000, 'segment': 4096,
                  'sync_us': SYNC_US_MAX})
    for member in cluster.ensemble.servers:
        member.binary = lock_holder.corrald(args.release)
        if args.kind == 'apache':
            member.args += [*JVM_OPTIONS, ELECTION_RETRY]
    return cluster


def make_workloads(args: argparse.Namespace, rig: clients.Rig) -> List[Any]:
    """Returns the workloads, of which the lock holders are the first."""
    rng = random.Random('timeouts %d' % args.seed)
    timeouts = [rng.randint(TIMEOUT_MIN_MS, args.timeout_max * 1000)
                for _ in range(args.locks)]
    if args.scenario == 'proxied':
        return proxied.workloads(rig, args.seed, timeouts, JVM_OPTIONS)
    program = lock_holder.build(os.path.join(args.run_in, 'lock_holder'),
                                args.release)
    recipes = WORKER_RECIPES if args.scenario == 'recipes' else []
    return [clients.Holders(rig, args.seed, program, timeouts),
            *(clients.Workload(rig, recipe, args.seed) for recipe in recipes)]


def await_progress(injector: faults.SiteNemesis) -> None:
    """Waits until every recipe has succeeded since the first fault. A double
    barrier needs all sites, and the pauses between the rounds can be too short
    for it. check_run_was_meaningful() reports a recipe that stays stuck."""
    end = time.monotonic() + RECOVERY_S
    while 0 in injector.clients.successes().values() and \
            time.monotonic() < end:
        injector.look()
        time.sleep(clients.POLL_S)


def inject_faults(args: argparse.Namespace,
                  injector: faults.SiteNemesis) -> None:
    for number in range(1, args.rounds + 1):
        if args.scenario == 'leader-kills':
            planned = faults.draw_leader_kill(args.seed, number)
        else:
            planned = faults.draw_partition_round(args.seed, number, SITES,
                                                  args.timeout_max)
        if number == args.rounds:
            await_progress(injector)
        start = time.monotonic() + planned.quiet_s
        while time.monotonic() < start:
            injector.look()
            time.sleep(nemesis.STEP_S)
        injector.clients.note('x-server')
        injector.round(planned.faults)
        injector.wait_back(injector.cluster.in_service, nemesis.BACK_S)
        injector.clients.note('x-server-back')
        if injector.findings:
            return


def run_ensemble(args: argparse.Namespace) -> Result:
    """Performs one run inside this process's network namespace."""
    log = chaos.Log(args.run_in, not args.verbose)
    with contextlib.ExitStack() as stack:
        network = stack.enter_context(netns.Network(2 * SITES))
        cluster = make_cluster(args, network)
        stack.callback(cluster.close)
        cluster.start()
        rig = clients.Rig(cluster, args.run_in)
        workloads = make_workloads(args, rig)
        holders, margin = workloads[:1], REQUIRED_MARGIN[args.kind]
        if args.scenario == 'proxied':
            holders, margin = workloads, 0.0
            stack.enter_context(proxied.proxies(rig))
        programs = clients.Clients(rig, workloads)
        stack.callback(programs.close)
        programs.start()
        for workload in holders:
            wait_for(workload.all_held, 'a holder of every lock', 60)
        injector = faults.SiteNemesis(cluster, programs, args.seed, log.say)
        log.say('the event time is now %d' % (time.monotonic() * 1e6))
        inject_faults(args, injector)
        successes = programs.successes()
        programs.wait_until_recovered(RECOVERY_S + args.timeout_max)
        injector.look()
        findings = injector.findings + programs.judge()
    losses = [loss._replace(holder='%s: %s' % (workload.recipe, loss.holder))
              for workload in holders
              for loss in check.read_losses(workload.rows, margin)]
    findings += check.check_margins(losses, margin)
    findings += check.check_run_was_meaningful(sum(injector.counts.values()),
                                               successes)
    if args.scenario == 'leader-kills':
        findings += check.check_nothing_is_lost(workloads[0].rows)
    return {'findings': findings, 'faults': injector.counts,
            'successes': successes, 'losses': losses}


def run_in_child(args: argparse.Namespace, top: str, seed: int) -> Result:
    """Performs one run in a child process, which has its own network."""
    directory = os.path.join(top, 'seed-%d' % seed)
    os.mkdir(directory)
    subprocess.run(['setpriv', '--pdeathsig', 'KILL', sys.executable,
                    *sys.argv, '--seed', str(seed), '--run-in', directory],
                   check=True)
    with open(os.path.join(directory, 'result.json')) as file:
        result: Result = json.load(file)
    findings = result['findings']
    for finding in findings[:FINDINGS_SHOWN]:
        print('VIOLATION seed %d: %s' % (seed, finding), flush=True)
    if not findings and not args.keep:
        shutil.rmtree(directory)
    return result


def total(results: List[Result], name: str) -> Dict[str, int]:
    counts: 'collections.Counter[str]' = collections.Counter()
    for result in results:
        counts.update(result.get(name, {}))
    return dict(sorted(counts.items()))


def report(args: argparse.Namespace, results: List[Result]) -> int:
    """Prints the totals of all runs, and returns the number of violations."""
    for name in 'successes', 'faults':
        print('%s: %s' % (name, ' '.join(
            '%s=%d' % item for item in total(results, name).items())))
    print('partitions: %d' % sum(
        count for kind, count in total(results, 'faults').items()
        if kind in faults.PARTITIONS))
    losses = [check.Loss(*loss) for result in results
              for loss in result.get('losses', [])]
    running = [loss for loss in losses if not loss.paused]
    print('holders that lost a lock: %d, and %d more while paused' % (
        len(running), len(losses) - len(running)))
    for survived, fate in (False, 'ended'), (True, 'survived'):
        margins = [loss.margin for loss in running
                   if loss.survived == survived]
        if margins:
            print('smallest margin: %.3f of the timeout, among %d holders '
                  'whose session %s' % (min(margins), len(margins), fate))
    violations = sum(len(result['findings']) for result in results)
    if len(running) < args.min_losses:
        print('VIOLATION fewer than %d holders lost a lock' % args.min_losses)
        violations += 1
    return violations


def parse_arguments() -> argparse.Namespace:
    parser = argparse.ArgumentParser(
        description=__doc__, allow_abbrev=False,
        formatter_class=argparse.RawDescriptionHelpFormatter)
    add = parser.add_argument
    add('scenario', nargs='?', choices=SCENARIOS, default='recipes')
    add('--kind', choices=REQUIRED_MARGIN, default='corral',
        help='the servers')
    add('--release', metavar='PREFIX',
        help="an installed release, which provides corrald and the lock "
        "holders' libcorral")
    add('--seed', type=int, default=SEED, help='the seed of the first run')
    add('--runs', type=int, help='the number of runs, each on a new ensemble')
    add('--parallel', type=int, default=5, help='the runs at the same time')
    add('--rounds', type=int, help='the rounds of faults in each run')
    add('--locks', type=int, help='the number of locks in each run')
    add('--timeout-max', type=int, metavar='SECONDS',
        help="the longest session timeout of a lock holder")
    add('--min-losses', type=int,
        help='fail unless this many running holders lose a lock')
    add('--tick-ms', type=int, default=500, help="the servers' tickTime")
    add('--directory', help='the parent of the working directory')
    add('--keep', action='store_true', help='also keep successful runs')
    add('--verbose', action='store_true', help='print each fault')
    add('--run-in', help=argparse.SUPPRESS)
    parser.set_defaults(**SCENARIOS[parser.parse_args().scenario])
    return parser.parse_args()


def main() -> int:
    args = parse_arguments()
    why_not = netns.enter()
    if why_not:
        print('skipped: %s' % why_not)
        return 77
    if args.run_in:
        try:
            result = run_ensemble(args)
        except Exception:
            result = {'findings': [traceback.format_exc()]}
        with open(os.path.join(args.run_in, 'result.json'), 'w') as file:
            json.dump(result, file, indent=1)
        return 0
    top = os.path.abspath(tempfile.mkdtemp(prefix='recipe-campaign-',
                                           dir=args.directory))
    with concurrent.futures.ThreadPoolExecutor(args.parallel) as pool:
        results = list(pool.map(lambda seed: run_in_child(args, top, seed),
                                range(args.seed, args.seed + args.runs)))
    violations = report(args, results)
    if os.listdir(top):
        print('kept: %s' % top)
    else:
        os.rmdir(top)
    print('%s, seed %d: %d violations' % (args.scenario, args.seed,
                                          violations))
    return 1 if violations else 0


if __name__ == '__main__':
    sys.exit(main())
