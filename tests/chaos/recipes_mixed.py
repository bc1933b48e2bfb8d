"""recipes.py --mixed: some workers use kazoo (recipes_kazoo.py) or Curator
(tests/interop/java/CuratorWorker.java) instead of libcorral. All workers use
the same paths, suffer the same faults and are judged by the same checks."""

import os
import sys
import time
from typing import Any, List, Optional

import recipes_check as check
import recipes_faults as faults
from harness.java_clients import compiled, curator_class_path
from recipes_run import CALM_S, CLAIMS, STEP_S, Run, Worker, now_us

# The double barrier is missing because kazoo and Curator admit a group without
# checking the group's members, which weakens the guarantees of libcorral's
# members.
MIXED_RECIPES = {
    'kazoo': CLAIMS + ('queue', 'priority', 'barrier', 'counter'),
    'curator': CLAIMS + ('barrier', 'member', 'counter')}
# The workers that use the library. Their numbers are even, so they remain in a
# group after the faults. Worker 0 raises and lifts the barriers.
FOREIGN = {'kazoo': (2, 4, 6), 'curator': (2, 4)}
# The event that completes an operation. For locks, it is "release".
COMPLETION = {'queue': 'finished', 'priority': 'finished', 'barrier': 'passed',
              'member': 'saw', 'counter': 'added'}
CALM_ACQUISITIONS = 5  # by each foreign worker
BACKLOG = 150  # A consumer adds a persistent watch from 64 items.
BATCH = 10


class MixedWorker(Worker):
    @property
    def foreign(self) -> bool:
        return self.number in FOREIGN[self.run.layout]

    def command(self) -> List[str]:
        run = self.run
        if not self.foreign:
            # A revocation writes to the leader's znode, after which a waiting
            # LeaderLatch never notices that the znode is deleted.
            latch = (run.layout, run.recipe) == ('curator', 'election')
            return super().command() + (['--no-revoke'] if latch else [])
        if run.layout == 'kazoo':
            program = [sys.executable, os.path.join(os.path.dirname(__file__),
                                                    'recipes_kazoo.py')]
        else:
            program = ['java', '-Xmx64m', '-XX:TieredStopAtLevel=1',
                       '-XX:+UseSerialGC', '-XX:-UsePerfData',
                       '-Dorg.slf4j.simpleLogger.defaultLogLevel=error',
                       '-cp', run.class_path, 'CuratorWorker']
        # These clients need more time than libcorral to reconnect.
        return program + [
            '--recipe', run.recipe, '--path', run.path,
            '--id', str(self.number), '--count', str(run.count),
            '--timeout', str(2 * run.timeout_ms)]

    def completed(self, since: int = 0) -> int:
        """Returns the number of operations completed after a point in time."""
        self.read()
        event = COMPLETION.get(self.run.recipe, 'release')
        return sum(row['e'] == event and row['t'] > since and
                   row.get('code', check.OK) == check.OK for row in self.rows)


class MixedRun(Run):
    worker_type = MixedWorker

    def __init__(self, rig: Any, recipe: str, number: int, turn: int,
                 options: Any) -> None:
        super().__init__(rig, recipe, number, turn, options)
        self.layout = options.mixed
        if self.layout == 'curator':
            self.class_path = compiled('CuratorWorker', curator_class_path())

    @property
    def foreigners(self) -> List[MixedWorker]:
        return [worker for worker in self.workers if worker.foreign]

    def fill_queue(self) -> None:
        entries = self.path + '/entries'
        self.rig.ask('ensure_path', entries)
        for first in range(0, BACKLOG, BATCH):
            rows: List[check.Row] = [
                {'w': -1, 'i': 0, 'n': n, 'item': 'backlog.%d' % n,
                 'priority': 100 if self.recipe == 'queue'
                 else 50 * (1 + n % 3)} for n in range(first, first + BATCH)]
            self.notes += [dict(row, t=now_us(), e='put') for row in rows]
            with self.rig.admin.transaction() as multi:
                for row in rows:
                    multi.create('%s/entry-%03d-' % (entries, row['priority']),
                                 row['item'].encode(), sequence=True)
            self.notes += [dict(row, t=now_us(), e='is-put', code=check.OK)
                           for row in rows]

    def prepare(self) -> None:
        super().prepare()
        self.rig.ask('ensure_path', self.path + '-probe')
        if self.padded and self.recipe in ('queue', 'priority'):
            self.fill_queue()

    def pause_holder(self, deadline: float) -> None:
        """Suspends the next libcorral holder until its session has expired.
        The scheduled faults rarely do so when other libraries hold the lock
        for much of the time."""
        for worker in self.living():
            worker.read()
            if not worker.foreign and not worker.paused and worker.rows and \
                    worker.rows[-1].get('held'):
                worker.pause()
                self.faults += 1
                self.in_seconds(self.timeout_ms / 1000 + 1,
                                lambda: worker.paused and worker.resume())
                return
        if time.monotonic() < deadline:
            self.in_seconds(0, lambda: self.pause_holder(deadline))

    def play(self) -> None:
        """Delays the scheduled faults until the foreign workers take part,
        because a JVM can take longer to start than the faults last."""
        end = time.monotonic() + CALM_S
        while time.monotonic() < end and not all(
                worker.completed() for worker in self.foreigners):
            self.look_after_workers(time.monotonic())
            time.sleep(5 * STEP_S)
        if self.recipe in CLAIMS:
            self.pause_holder(time.monotonic() + self.seconds)
        super().play()

    def begin_worker(self, fault: faults.Fault) -> bool:
        done = super().begin_worker(fault)
        for worker in self.foreigners:
            if not worker.alive and worker.start_at is None:
                worker.start_at = time.monotonic() + fault.seconds
        return bool(done)

    def missing_handover(self) -> Optional[str]:
        """Checks that, since the faults, a waiting client of each library has
        acquired the lock directly after a release by the other library."""
        asked = {}
        release = None
        receivers = set()
        foreign = FOREIGN[self.layout]
        for row in self.rows:
            if row['e'] == 'ask':
                asked[check.key_of(row)] = row['t']
            elif row['e'] == 'release' and row['t'] > self.calm_at:
                release = row
            elif row['e'] == 'got' and release:
                if asked[check.key_of(row)] < release['t'] and \
                        (row['w'] in foreign) != (release['w'] in foreign):
                    receivers.add(self.layout if row['w'] in foreign
                                  else 'libcorral')
                release = None
        for library in self.layout, 'libcorral':
            if library not in receivers:
                return 'no waiting %s client got the lock from the other ' \
                    'library' % library
        return None

    def calm_claims(self) -> Optional[str]:
        for worker in self.foreigners:
            if worker.completed(self.calm_at) < CALM_ACQUISITIONS:
                return '%s worker %d.%d waits: %s' % (
                    self.layout, worker.number, worker.life, worker.rows[-1:])
        return super().calm_claims() or self.missing_handover()

    def judge(self) -> None:
        super().judge()
        for worker in self.foreigners:
            if not worker.completed():
                self.finding('%s worker %d completed no operation\n%s' % (
                    self.layout, worker.number, worker.error_text()))
