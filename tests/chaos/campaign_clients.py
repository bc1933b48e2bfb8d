"""The client programs of recipe_campaign.py.

Every site runs one program for each recipe. The recipe "holders" is
tests/client/lock_holder.c. The other recipes use the workers of recipes.py,
with the same preparation and checks."""

import argparse
import collections
import json
import os
import time
import types
from typing import Any, Dict, List, Optional, Sequence, Tuple

from kazoo.client import KazooClient

import campaign_check
import recipes_run
from harness import processes
from harness.programs import CORRAL, built_test

WORKER_TIMEOUT_MS = 2000
POLL_S = 0.2


class Rig(recipes_run.Rig):
    """Connects the workers directly to a cluster, instead of to proxies."""

    def __init__(self, cluster: Any, directory: str) -> None:
        self.kind = cluster.kind
        self.worker = built_test('client-worker')
        self.directory = directory
        self.ensemble = cluster.ensemble
        self.network = cluster.network
        hosts = [member.hosts for member in self.ensemble.servers]
        self.doors = [types.SimpleNamespace(
            hosts=','.join(hosts[site:] + hosts[:site]))
            for site in range(len(hosts))]
        self.admin = KazooClient(self.ensemble.hosts, command_retry={
            'max_tries': -1, 'deadline': recipes_run.ADMIN_S})

    def at_site(self, site: int) -> List[str]:
        """Returns the prefix that runs a command among a site's clients."""
        return list(self.network.prefix(len(self.doors) + site))


class Worker(recipes_run.Worker):
    def command(self) -> List[str]:
        return list(self.run.rig.at_site(self.number) + super().command())


class Holder(recipes_run.Worker):
    def command(self) -> List[str]:
        return [*self.run.rig.at_site(self.number), self.run.program,
                '--path', self.run.path, '--id', str(self.number),
                *map(str, self.run.timeouts_ms)]


class Workload(recipes_run.Run):
    """The programs of one recipe."""

    worker_type: Any = Worker

    def __init__(self, rig: Rig, recipe: str, seed: int) -> None:
        super().__init__(rig, recipe, 0, 0, argparse.Namespace(
            bug='', seed=seed, seconds=0, say=print))
        self.timeout_ms = WORKER_TIMEOUT_MS
        self.count = len(rig.doors)
        self.calm_at = 0

    def why_not_recovered(self) -> Optional[str]:
        why: Optional[str] = getattr(self, 'calm_' + self.recipe,
                                     self.calm_claims)()
        return why

    def remaining(self) -> List[Tuple[str, str]]:
        """Returns a placeholder for each item that is left in the queue. The
        public API can count the items, and a correct run leaves none."""
        leader = self.rig.ensemble.leader()
        count = processes.capture([CORRAL, '-s', leader.hosts, 'queue',
                                   'count', self.path], 0).stdout
        return [('unknown', 'unknown')] * int(count)

    def judge(self) -> None:
        super().judge()
        if self.recipe == 'member':
            self.findings += campaign_check.check_departures(self.rows)


class Holders(Workload):
    """Many locks, each of which has one contender at every site."""

    worker_type = Holder

    def __init__(self, rig: Rig, seed: int, program: str,
                 timeouts_ms: Sequence[int]) -> None:
        super().__init__(rig, 'holders', seed)
        self.program = program
        self.timeouts_ms = timeouts_ms

    def all_held(self) -> bool:
        return len({row['lock'] for row in self.rows
                    if row['e'] == 'got'}) == len(self.timeouts_ms)

    def why_not_recovered(self) -> Optional[str]:
        """Every contender must hold its lock once more."""
        served = collections.defaultdict(set)
        for row in self.rows:
            if row['e'] == 'got' and row['t'] > self.calm_at:
                served[row['w']].add(row['lock'])
        for worker in self.workers:
            waiting = set(range(len(self.timeouts_ms))) - served[worker.number]
            if waiting:
                return 'worker %d still waits for the locks %s' % (
                    worker.number, sorted(waiting))
        return None

    def judge(self) -> None:
        rows = self.rows
        self.findings += campaign_check.check_holders(rows)
        self.findings += campaign_check.check_losses_are_reported(rows)


class Clients:
    """All client programs of one run."""

    def __init__(self, rig: Rig, workloads: Sequence[Workload]) -> None:
        self.rig = rig
        self.workloads = workloads

    def start(self) -> None:
        self.rig.admin.start(recipes_run.ADMIN_S)
        self.rig.ask('ensure_path', recipes_run.SETTLED)
        for workload in self.workloads:
            workload.prepare()
            workload.workers = [workload.worker_type(workload, site)
                                for site in range(len(self.rig.doors))]
            for worker in workload.workers:
                worker.start()
        self.rig.admin.stop()

    def running_at(self, site: int) -> List[Any]:
        workers = [workload.workers[site] for workload in self.workloads]
        return [w for w in workers if w.alive and not w.paused]

    def restart_exited(self) -> None:
        """Restarts the workers that have crashed deliberately."""
        for workload in self.workloads:
            workload.look_after_workers(time.monotonic())

    def note(self, event: str) -> None:
        """Records the start or the end of a disturbance for the checks."""
        for workload in self.workloads:
            workload.note_server(event)

    def successes(self) -> Dict[str, int]:
        return {w.recipe: campaign_check.count_successes(w.recipe, w.rows)
                for w in self.workloads}

    def wait_until_recovered(self, deadline_s: float) -> None:
        """Announces the end of the faults, and waits until every program has
        made progress, the queue is empty and all watchers agree."""
        self.rig.admin.start(recipes_run.ADMIN_S)
        end = time.monotonic() + deadline_s
        pending = list(self.workloads)
        for workload in pending:
            workload.calm_at = recipes_run.now_us()
        while pending:
            self.restart_exited()
            for workload in list(pending):
                # Repeat the command for workers that have just been restarted.
                for worker in workload.living():
                    worker.tell('calm')
                why = workload.why_not_recovered()
                if why is not None and time.monotonic() < end:
                    continue
                if why is not None:
                    workload.finding('%.0f s after the last fault: %s' % (
                        deadline_s, why))
                workload.stop()
                pending.remove(workload)
            time.sleep(POLL_S)

    def judge(self) -> List[str]:
        """Saves the merged events of each recipe, and returns the findings."""
        for workload in self.workloads:
            workload.judge()
            with open(os.path.join(workload.directory, 'all.jsonl'),
                      'w') as out:
                out.writelines(json.dumps(row) + '\n' for row in workload.rows)
        return ['%s: %s' % (workload.recipe, finding)
                for workload in self.workloads
                for finding in workload.findings]

    def close(self) -> None:
        for workload in self.workloads:
            for worker in workload.living():
                worker.kill()
        self.rig.admin.stop()
        self.rig.admin.close()
