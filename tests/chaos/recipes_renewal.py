"""recipes.py --renew: the workers renew their sessions and keep their handles.
In addition to the usual faults, every worker is disconnected once until its
session has expired."""

import functools
import random
from typing import List

from recipes_faults import Fault
from recipes_run import Run, Worker

# The servers need up to two ticks to notice an expiration.
MARGIN_S = 0.5


class RenewingWorker(Worker):
    def command(self) -> List[str]:
        return super().command() + ['--renew']


class RenewingRun(Run):
    worker_type = RenewingWorker
    renewals = 0

    def play(self) -> None:
        rng = random.Random('expirations ' + self.key)
        seconds = self.timeout_ms / 1000 + MARGIN_S
        for worker in self.workers:
            at = rng.uniform(0.1, self.seconds)
            self.in_seconds(at, functools.partial(
                self.begin,
                Fault(at, 'refuse', worker.number, seconds, 'rst')))
            # Keep the faults in effect until this outage is over.
            self.in_seconds(at + seconds, lambda: None)
        super().play()

    def judge(self) -> None:
        super().judge()
        rows = self.rows
        sessions = {(row['w'], row['i'], row['s']) for row in rows
                    if row.get('s', '0') != '0'}
        self.renewals = len(sessions) - len({key[:2] for key in sessions})
        for row in rows:
            if row.get('state') == 'expired' or \
                    row.get('code') == 'CORRAL_SESSION_EXPIRED':
                self.finding('a worker has seen an expiration: %s' % row)
