#!/usr/bin/python3
"""Pods, nodes, volumes and names are lost, and pods are scaled, updated and
drained, under a controller that follows Kubernetes' rules for a StatefulSet.
While a majority of the voters' volumes is kept, one ensemble comes back by
itself, with all that was written. Else nobody serves, each pod's log names the
command that helps, and that command does.

    test_statefulset.py [--sequences 2] [--seed N] [--jobs 10]

More than 50 sequences are run in batches with seeds of their own, several at a
time, as they mostly wait.

Exit status 77 where no networks can be made."""

import argparse
import collections
import concurrent.futures
import os
import random
import re
import signal
import subprocess
import sys
import tempfile
import time
from typing import Counter, Dict, List, Set, Tuple

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path[:0] = [HERE, os.path.join(HERE, '..', '..', 'bench')]
import names  # noqa: E402
from corral_server import wait_for  # noqa: E402
from pods import Names, Pod, address, end_all  # noqa: E402
from statefulset import Controller  # noqa: E402

HELP = 'corrald --new-ensemble'
BATCH = 50


def names_at(pod: Pod) -> Set[str]:
    """Below the root, once the pod has all that was committed."""
    def listed() -> str:
        return pod.corral('ls', '/').stdout \
            if pod.corral('sync', '/').returncode == 0 else ''

    return set(wait_for(listed, 'pod %d to answer' % pod.number, 30).split())


def check_epochs(pods: List[Pod]) -> None:
    """A second ensemble would have had a leader of its own, also one that is
    gone again: in an epoch that was over already."""
    led: List[Tuple[str, int, int]] = []
    for pod in pods:
        if os.path.exists(pod.log):
            with open(pod.log) as log:
                text = log.read()
            led += [(when, int(epoch), pod.number) for when, epoch in
                    re.findall(r'^ts=(\S+) .*event=leading epoch=(\d+)', text,
                               re.MULTILINE)]
    epochs = [epoch for _, epoch, _ in sorted(led)]
    assert epochs and epochs == sorted(set(epochs)), sorted(led)


def check_one_ensemble(pods: List[Pod], written: List[str]) -> None:
    """All that was written is everywhere, and so is what is written now."""
    written.append('/w%d' % len(written))
    # Status 4: it exists, as the answer to an earlier try came too late.
    wait_for(lambda: pods[0].corral('create', written[-1]).returncode in
             (0, 4), 'a write', 30)
    for pod in pods:
        missing = {path[1:] for path in written} - names_at(pod)
        assert not missing, 'pod %d lacks %s' % (pod.number, missing)


def last_reason(pod: Pod) -> str:
    with open(pod.log) as log:
        lines = [line for line in log if ' event=waiting ' in line]
    return lines[-1] if lines else ''


def sequence(control: Controller, rng: random.Random, written: List[str],
             said: List[str]) -> str:
    pods = control.pods[:control.replicas]
    control.settle(rng)
    check_one_ensemble(pods, written)

    count = rng.choice([1, 2, len(pods) - 1, len(pods), len(pods)])
    gone = rng.sample(range(len(pods)), min(max(count, 1), len(pods)))
    lost = [n for n in gone if rng.random() < 0.4]
    # Without the volumes of all pods that begin an ensemble, it looks like a
    # first start: test_rollout.py has that.
    first = range(min(len(pods), int(control.template['REPLICAS'])))
    if set(first) <= set(lost):
        lost.remove(rng.choice(first))
    said.append('%d pods, %s: gone %s, without volumes %s' % (
        len(pods), 'ordered' if control.ordered else 'parallel', gone, lost))
    for number in gone:
        control.lose(number, rng.choice([0, 0, 1, 4]))
    for number in lost:
        pods[number].lose_volume()
    if rng.random() < 0.3:
        said.append('no names for a while')
        control.lose_names(rng.choice([0.5, 3]))
    if rng.random() < 0.3:
        until = time.monotonic() + rng.choice([0.3, 1, 3])
        control.until(lambda: time.monotonic() > until, 'another loss', rng)
        again = rng.randrange(len(pods))
        said.append('and %d again' % again)
        control.lose(again, 0)

    if len(lost) * 2 < len(pods):
        control.until(control.all_serve, 'all to come back', rng)
        check_one_ensemble(pods, written)
        return 'came back'

    # An empty one counts with REPLICAS voters: there may be fewer by now.
    tell = [pod for pod in pods if pod.number not in lost or
            control.template['REPLICAS'] == str(len(pods))]
    control.until(lambda: len(control.made) == len(pods) and
                  all(HELP in last_reason(pod) for pod in tell),
                  'each pod to name what helps', rng)
    assert not any(pod.serves() for pod in pods), 'somebody serves'
    left = pods[rng.choice([n for n in range(len(pods)) if n not in lost])]
    said.append('new ensemble of %d' % left.number)
    done = left.inside('corral-pod', 'new-ensemble')
    assert done.returncode == 0, done
    control.until(control.all_serve, 'all to come back by the command', rng)
    there = names_at(left)
    # What only the lost ones had acknowledged is gone.
    written[:] = [path for path in written if path[1:] in there]
    assert written, 'the new ensemble is empty'
    check_one_ensemble(pods, written)
    return 'came back by the command'


def waiting_pod_ends(pod: Pod) -> None:
    """It has no name yet, and is deleted."""
    pod.start()
    wait_for(lambda: 'waiting for the name' in open(pod.log).read(),
             'the pod to wait', 30)
    pod.end(signal.SIGTERM)


def wrong_replicas(control: Controller, rng: random.Random) -> None:
    """More pods than REPLICAS begin at once. None of them knows whether the
    others have data, so they wait, and say what helps."""
    for pod in control.pods:
        control.names.set(pod.number, True)
    control.until(lambda: bool(control.made) and 'with REPLICAS=2\n' in
                  open(control.pods[0].log).read(), 'what helps', rng)
    control.until(lambda: 'no member yet' in last_reason(control.pods[0]),
                  'the pod to wait', rng)
    for pod in control.pods:
        control.lose(pod.number, 0)
    control.template = {'REPLICAS': '2'}
    control.settle(rng)


def orders(control: Controller, rng: random.Random, written: List[str],
           said: List[str]) -> str:
    """What somebody has kubectl do, or a node that is drained."""
    pods = control.pods
    if not written or rng.random() < 0.7:
        control.settle(rng)
        check_one_ensemble(pods[:control.replicas], written)
    else:
        until = time.monotonic() + rng.choice([0, 0.5, 2, 5])
        control.until(lambda: time.monotonic() > until, 'a haste', rng)
    order = rng.choice(['update', 'scale', 'scale', 'apply', 'drain', 'drain',
                        'off', 'oom'])
    said.append('%d pods, %s: %s' % (
        control.replicas, 'ordered' if control.ordered else 'parallel', order))
    if order in ('scale', 'apply'):
        control.replicas = rng.choice([1, 3, 5])
        said.append('to %d' % control.replicas)
    if order == 'update':
        control.template = dict(control.template, REVISION=str(len(said)))
    elif order == 'apply':
        control.template = dict(control.template,
                                REPLICAS=str(control.replicas))
    elif order == 'drain':
        gone = rng.sample(range(control.replicas), min(
            control.replicas, rng.choice([2, control.replicas])))
        said.append(str(gone))
        for number in gone:
            control.delete(number)
    elif order == 'off':
        replicas, control.replicas = control.replicas, 0
        control.until(lambda: not control.made, 'all pods to end', rng)
        control.replicas = replicas
    elif order == 'oom':
        number = rng.randrange(control.replicas)
        said.append(str(number))
        for _ in range(5):
            until = time.monotonic() + rng.choice([0, 0.1, 0.5, 1])
            control.until(lambda: time.monotonic() > until, 'a kill', rng)
            if pods[number].runs():
                pods[number].end(signal.SIGKILL)
    control.settle(rng)
    check_one_ensemble(pods[:control.replicas], written)
    if rng.random() < 0.3:
        said.append('without the volumes of the others')
        for pod in pods[control.replicas:]:
            pod.lose_volume()
    return 'obeyed'


def run(rng: random.Random, sequences: int, said: List[str]) -> Dict[str, int]:
    """A few sequences with the same pods, then with others."""
    ends: Dict[str, int] = {}
    hosts = Names()
    with tempfile.TemporaryDirectory(prefix='statefulset-') as directory:
        pods = [Pod(n, directory, hosts) for n in range(2)]
        try:
            waiting_pod_ends(pods[0])
            wrong_replicas(Controller(pods, hosts, False, 2, 1), rng)
        finally:
            end_all(pods)
    while sequences > 0:
        with tempfile.TemporaryDirectory(prefix='statefulset-') as directory:
            count = rng.choice([3, 3, 5])
            pods = [Pod(n, directory, hosts) for n in range(5)]
            control = Controller(pods, hosts, rng.random() < 0.7, count,
                                 count)
            written: List[str] = []
            try:
                for _ in range(min(sequences, 10)):
                    end = rng.choice([sequence, orders])(
                        control, rng, written, said)
                    check_epochs(pods)
                    ends[end] = ends.get(end, 0) + 1
                    sequences -= 1
            except BaseException:
                for pod in pods:
                    if not os.path.exists(pod.log):
                        continue
                    print('pod %d, %s:' % (pod.number, address(pod.number)))
                    with open(pod.log) as log:
                        print(''.join(log.readlines()[-15:]))
                raise
            finally:
                end_all(pods)
                for pod in pods:
                    hosts.set(pod.number, False)
    return ends


def summary(ends: Dict[str, int]) -> str:
    return ', '.join('%d %s' % (count, end) for end, count in ends.items())


def run_batches(sequences: int, seed: int, jobs: int) -> int:
    """Each is this program, in a network of its own. Gives the exit status."""
    def batch(first: int) -> 'subprocess.CompletedProcess[str]':
        done = subprocess.run(
            [sys.executable, __file__, '--seed', str(seed + first),
             '--sequences', str(min(BATCH, sequences - first))], text=True,
            stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
        print('seed %d: %s' % (seed + first, done.stdout), end='', flush=True)
        return done

    with concurrent.futures.ThreadPoolExecutor(jobs) as pool:
        batches = list(pool.map(batch, range(0, sequences, BATCH)))
    ends: Counter[str] = collections.Counter()
    for done in batches:
        if done.returncode == 0:
            ends.update({end: int(count) for count, end in re.findall(
                r'(\d+) ([a-z ]+),', done.stdout.splitlines()[-1])})
    print('statefulset: %d of %d sequences: %s' % (
        sum(ends.values()), sequences, summary(ends)))
    return next((done.returncode for done in batches if done.returncode), 0)


def main() -> int:
    parser = argparse.ArgumentParser()
    parser.add_argument('--sequences', type=int,
                        default=1000 if os.environ.get('LONG') else 2)
    parser.add_argument('--seed', type=int,
                        default=random.SystemRandom().randrange(1 << 31))
    parser.add_argument('--jobs', type=int, default=10)
    args = parser.parse_args()
    if args.sequences > BATCH:
        return run_batches(args.sequences, args.seed, args.jobs)
    if '--seed' not in sys.argv:
        sys.argv += ['--seed', str(args.seed)]  # enter() starts us again
    if not names.enter():
        print('skipped: no networks')
        return 77
    began = time.monotonic()
    said: List[str] = []
    try:
        ends = run(random.Random(args.seed), args.sequences, said)
    except BaseException:
        print('\n'.join(said), '\nseed %d' % args.seed)
        raise
    print('statefulset: ok, %s, %.0f s' % (summary(ends),
                                           time.monotonic() - began))
    return 0


if __name__ == '__main__':
    sys.exit(main())
