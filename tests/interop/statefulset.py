"""A controller that follows Kubernetes' rules for a StatefulSet, and the
kubelets of its pods."""

import random
import signal
import subprocess
import time
from typing import Callable, Dict, List, Set

from corral_server import wait_for
from pods import MANIFEST, Names, Pod

DEADLINE_S = 90
ROUND_S = 0.1  # each asks all probes, which takes more CPU than the pods do


class Health:
    """A container's startup probe until that is answered, then its liveness
    probe. Kubernetes would start it again when one of them fails: it must not,
    as no pod here is broken, only alone."""

    def __init__(self, pod: Pod) -> None:
        self.pod = pod
        self.name = 'startupProbe'
        self.failures = 0
        self.next = 0.0

    def check(self) -> None:
        probe = MANIFEST.probe(self.name)
        if time.monotonic() < self.next:
            return
        self.next = time.monotonic() + probe['periodSeconds']
        if self.pod.answers(self.name):
            self.name = 'livenessProbe'
            self.failures = 0
        elif self.pod.runs():
            self.failures += 1
        assert self.failures < probe['failureThreshold'], (
            self.name, self.pod.number)


class Controller:
    """Kubernetes' rules: in OrderedReady the next pod is made when those
    before it are ready; in Parallel all are made at once. A pod is ready when
    its postStart hook has ended well and its probe is answered. A container
    that ends, or whose hook fails, is started again, in the same pod. A pod
    whose node is away is not made before that is back. One that is deleted
    has some time for its preStop hook and its end. Too many pods go from the
    last on, in OrderedReady one by one; then those of an older template."""

    def __init__(self, pods: List[Pod], hosts: Names, ordered: bool,
                 replicas: int, said: int) -> None:
        self.pods = pods
        self.names = hosts
        self.ordered = ordered
        self.replicas = replicas
        self.template = {'REPLICAS': str(said)}
        self.made: Dict[int, Dict[str, str]] = {}  # by which template
        self.hooked: Set[int] = set()
        self.hooks: Dict[int, subprocess.Popen[str]] = {}
        self.leaving: Dict[int, subprocess.Popen[str]] = {}
        self.deadlines: Dict[int, float] = {}
        self.away_until: Dict[int, float] = {}
        self.named_at: Dict[int, float] = {}
        self.health: Dict[int, Health] = {}

    def lose(self, number: int, node_away_s: float) -> None:
        """The pod is gone without a word, as with its node."""
        if self.pods[number].runs():
            self.pods[number].end(signal.SIGKILL)
        self.gone(number)
        self.away_until[number] = time.monotonic() + node_away_s

    def gone(self, number: int) -> None:
        self.made.pop(number, None)
        self.leaving.pop(number, None)
        self.names.set(number, False)

    def delete(self, number: int) -> None:
        if number not in self.made or number in self.leaving:
            return
        if not self.pods[number].runs():
            self.gone(number)
        else:
            self.leaving[number] = self.pods[number].hook('preStop')
            self.deadlines[number] = \
                time.monotonic() + MANIFEST.grace_s

    def lose_names(self, for_s: float) -> None:
        """The name server is gone for a while."""
        for number in range(len(self.pods)):
            self.names.set(number, False)
            self.named_at[number] = max(self.named_at.get(number, 0),
                                        time.monotonic() + for_s)

    def start(self, number: int) -> None:
        pod = self.pods[number]
        pod.env.update(self.made[number])
        pod.start()
        self.hooked.discard(number)
        self.health[number] = Health(pod)
        self.hooks[number] = pod.hook('postStart')

    def make(self, number: int, template: Dict[str, str],
             name_late_s: float) -> None:
        self.made[number] = dict(template)
        self.named_at[number] = max(self.named_at.get(number, 0),
                                    time.monotonic() + name_late_s)
        self.start(number)

    def ready(self, number: int) -> bool:
        return number in self.made and number in self.hooked and \
            number not in self.leaving and \
            self.pods[number].answers('readinessProbe')

    def kubelet(self, number: int) -> None:
        now = time.monotonic()
        pod, hook = self.pods[number], self.hooks[number]
        if now >= self.named_at[number]:
            self.names.set(number, True)
        if number in self.leaving:
            late = now >= self.deadlines[number]
            left = self.leaving[number].poll() is not None
            if pod.runs() and (late or left):
                pod.end(signal.SIGKILL if late else signal.SIGTERM)
            if not pod.runs():
                self.gone(number)
        elif not pod.runs():
            self.start(number)
        elif number not in self.hooked and hook.poll() is not None:
            if hook.returncode == 0:
                self.hooked.add(number)
            else:
                pod.end(signal.SIGKILL)
        elif number in self.hooked:
            self.health[number].check()

    def look(self, rng: random.Random) -> None:
        """One round of the controller and of the kubelets."""
        for number in sorted(self.made):
            self.kubelet(number)
        for number in range(self.replicas):
            if number in self.made:
                if self.ordered and not self.ready(number):
                    return
            elif time.monotonic() < self.away_until.get(number, 0):
                if self.ordered:
                    return
            else:
                self.make(number, self.template, rng.choice([0, 0, 0.5, 2]))
                if self.ordered:
                    return
        for number in sorted(self.made, reverse=True):
            if number >= self.replicas:
                self.delete(number)
                if self.ordered:
                    return
        for number in sorted(self.made, reverse=True):
            if self.made[number] != self.template:
                self.delete(number)
            if not self.ready(number):
                return

    def until(self, condition: Callable[[], bool], what: str,
              rng: random.Random) -> None:
        def looked() -> bool:
            self.look(rng)
            if condition():
                return True
            time.sleep(ROUND_S)
            return False
        # In order, each pod waits for a quorum in vain before the next starts.
        wait_for(looked, what,
                 DEADLINE_S * (max(self.replicas, 1) if self.ordered else 1))

    def all_serve(self) -> bool:
        return set(self.made) == set(range(self.replicas)) and \
            all(self.made[number] == self.template and self.ready(number) and
                self.pods[number].serves() for number in self.made)

    def settle(self, rng: random.Random) -> None:
        self.until(lambda: self.all_serve() and
                   voters(self.pods) == set(self.made),
                   'every pod to serve and vote', rng)


def voters(pods: List[Pod]) -> Set[int]:
    lines = pods[0].corral('member', 'list').stdout.splitlines()
    return {int(line.split('=')[0]) - 1 for line in lines
            if ':observer' not in line}
