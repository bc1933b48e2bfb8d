"""Measures lock recovery and the recipes for the performance page, with the
code of guard.py and recipes.py. Those modules are imported on demand, because
they need kazoo, whereas rendering and testing the page do not."""

import contextlib
import sys
import tempfile
from typing import Dict, List

import benchlib
import holders
import services
from measurements import Bench, Samples
from services import Sample

GUARDED_TRIALS, UNGUARDED_TRIALS = 11, 3
RECIPE_CLIENTS = 'libcorral', 'Curator-on-Corral', 'Curator'
RECIPE_SIZES = {'lock': (10, 200), 'queue': (1000, 100000)}


def recover_locks(bench: Bench, product: str) -> Dict[str, List[Sample]]:
    """The holders with a guard are measured while the sessions of the holders
    without a guard are waiting to expire."""
    import guard
    from kazoo.client import KazooClient

    def killed_holder(guarded: bool) -> guard.Holder:
        holder = stack.enter_context(guard.Holder(
            place, holders.kazoo(place.directory), 'kill', guarded))
        holder.queue_up()
        holder.kill()
        return holder

    with bench.start(product, 3) as service, contextlib.ExitStack() as stack:
        hosts = service.ensemble.hosts
        place = guard.Place(hosts, KazooClient(hosts, timeout=30),
                            stack.enter_context(tempfile.TemporaryDirectory()))
        place.zk.start(30)
        stack.callback(place.zk.stop)
        unguarded = [killed_holder(False)
                     for _ in range(bench.scaled(UNGUARDED_TRIALS))]
        service.wait_idle(burst=False)
        guarded = [{'recovery_ms': killed_holder(True).gap_ms()}
                   for _ in range(bench.scaled(GUARDED_TRIALS))]
        expired = [{'recovery_ms': holder.gap_ms()} for holder in unguarded]
    return {'Under `corral guard`': guarded, 'Without the guard': expired}


def lock_recovery(bench: Bench) -> Samples:
    samples: Samples = {}
    bench.stop_shared()
    for product in 'Corral', 'ZooKeeper':
        for title, runs in bench.attempt(
                product, lambda: recover_locks(bench, product)).items():
            samples.setdefault(title, benchlib.Results())[product] = runs
    return samples


def recipe_rates(bench: Bench) -> Samples:
    import recipes

    arguments = ['--only', ','.join(RECIPE_SIZES),
                 '--clients', ','.join(RECIPE_CLIENTS),
                 '--directory', services.TOOLS,
                 '--rounds', str(bench.args.rounds),
                 '--seconds', str(bench.args.seconds * 0.4),
                 '--warm', str(bench.args.warm / 5)]
    for recipe, sizes in RECIPE_SIZES.items():
        arguments += ['--' + recipe, '%d,%d' % (
            sizes[0], max(bench.scaled(sizes[1]), sizes[0] + 1))]
    args = recipes.parse_arguments(arguments)
    cases = recipes.list_cases(args)
    bench.stop_shared()
    with recipes.Benchmark(args) as benchmark:
        benchmark.run_all(cases)
    if benchmark.failures:
        print(benchmark.failures, file=sys.stderr)
        raise SystemExit('a client could not run a recipe')
    samples: Samples = {}
    for case in cases:
        title = '%s (%s/s)' % (recipes.label(case).capitalize(),
                               recipes.UNITS[case.recipe][0])
        samples.setdefault(title, benchlib.Results())[case.client] = [
            {'per_second': sample.rate} for sample in benchmark.samples[case]]
    return samples


def versions() -> Dict[str, str]:
    from kazoo.version import __version__ as kazoo_version

    return {'Client libraries': 'Curator %s, kazoo %s' % (
        holders.CURATOR.rpartition(':')[2], kazoo_version)}
