#!/usr/bin/python3
"""A client of Kubernetes' service keeps its session, and its writes, while the
pods get another image one by one, and while their volumes are full and grow.

    test_rollout.py [NAME...]

Exit status 77 without kazoo, or where no networks can be made."""

import contextlib
import os
import random
import subprocess
import sys
import tempfile
import time
from typing import Iterator

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path[:0] = [HERE, os.path.join(HERE, '..', '..', 'bench')]
import named_tests  # noqa: E402
import names  # noqa: E402
from corral_server import wait_for  # noqa: E402
from pods import MANIFEST, Names, Pod, address, end_all  # noqa: E402
from proxy import Proxy  # noqa: E402
from session_writer import KazooClient, Writer, exceptions  # noqa: E402
from statefulset import DEADLINE_S, Controller  # noqa: E402

RNG = random.Random(1)


class Service(Controller):
    """The pods of the manifest, and the address that leads to any of them that
    is ready."""

    def __init__(self, directory: str) -> None:
        count: int = MANIFEST.set['replicas']
        super().__init__([Pod(n, directory, NAMES) for n in range(count)],
                         NAMES, MANIFEST.ordered, count, count)
        self.proxy = Proxy(('127.0.0.1', 1))

    def look(self, rng: random.Random) -> None:
        super().look(rng)
        ready = [n for n in self.made if self.ready(n)]
        if ready:
            self.proxy.target = (address(rng.choice(ready)), 2181)


@contextlib.contextmanager
def service(volume_mb: int = 0) -> Iterator[Service]:
    with tempfile.TemporaryDirectory(prefix='rollout-') as directory:
        made = Service(directory)
        try:
            for pod in made.pods if volume_mb else []:
                os.mkdir(pod.volume)
                subprocess.run(['mount', '-t', 'tmpfs', '-o', 'size=%dm' %
                                volume_mb, 'none', pod.volume], check=True)
            made.settle(RNG)
            yield made
        except BaseException:
            for pod in made.pods:
                with open(pod.log) as log:
                    print('pod %d:' % pod.number, *log.readlines()[-15:])
            raise
        finally:
            end_all(made.pods)
            for pod in made.pods:
                NAMES.set(pod.number, False)
            for pod in made.pods if volume_mb else []:
                subprocess.run(['umount', pod.volume], check=True)
            made.proxy.close()


def test_change_of_image() -> None:
    with service() as pods:
        writer = Writer(pods.proxy.hosts)
        for revision in '1', '2':
            pods.template = dict(pods.template, REVISION=revision)
            pods.settle(RNG)
            writer.check(pods.pods)
        print('%d writes, longest pause %.1f s' % (writer.count,
                                                   writer.longest_s))
        writer.end()


def test_a_pod_that_is_removed_while_it_runs_joins_again() -> None:
    """As by another one that leaves, and took it for dead a moment ago."""
    with service() as pods:
        first, _, last = pods.pods
        done = first.corral('member', 'remove', str(last.number + 1))
        assert done.returncode == 0, done
        pods.settle(RNG)


def test_another_password() -> None:
    """The first pod that has it cannot join, and says what helps."""
    with service() as pods:
        writer = Writer(pods.proxy.hosts)
        pods.template = dict(pods.template, CORRAL_AUTH='digest:super:new')
        pods.until(lambda: 'Delete all pods at once' in
                   open(pods.pods[-1].log).read(), 'what helps', RNG)
        for pod in pods.pods:
            pods.delete(pod.number)
        pods.until(pods.all_serve, 'all to come back', RNG)
        writer.check(pods.pods)
        writer.end()


def test_hook_ends_when_the_quorum_goes_meanwhile() -> None:
    """Under OrderedReady no other pod is made before it ends. The one that it
    adds here never runs, so it is still at work when the others go."""
    with service() as pods:
        first, *others = pods.pods
        hook = subprocess.Popen(first.enter(
            ['env', 'POD=corral-3', *MANIFEST.command('postStart')]))
        wait_for(lambda: '4=' in first.corral('member', 'list').stdout,
                 'the hook to add an observer', 60)
        end_all(others)
        assert hook.wait(DEADLINE_S) == 0


def test_emptied_pod_that_knows_too_few_voters() -> None:
    """Three have become five, REPLICAS still says 3, and all start again in
    order. The third has a link to each voter that it knows of, but a quorum
    needs the pods after it."""
    with service() as pods:
        pods.pods += [Pod(n, os.path.dirname(pods.pods[0].volume), NAMES)
                      for n in (3, 4)]
        pods.replicas = 5
        pods.settle(RNG)
        for pod in pods.pods:
            pods.lose(pod.number, 0)
        pods.pods[2].lose_volume()
        pods.ordered = True
        pods.settle(RNG)


class QuotaExceeded(exceptions.KazooException):  # type: ignore
    """kazoo 2.8 does not know it."""


exceptions.EXCEPTIONS[-125] = QuotaExceeded


def fill(client: KazooClient) -> int:
    """With nodes of 500 kB, until writes are refused."""
    count = 0
    with contextlib.suppress(QuotaExceeded):
        while True:
            client.create('/big-%d' % count, os.urandom(500000))
            count += 1
    return count


def test_the_pods_that_began_the_ensemble_lose_their_volumes() -> None:
    """They begin an empty one before the later pod runs. That keeps its data,
    and the steps of docs/members.md bring them back."""
    with tempfile.TemporaryDirectory(prefix='rollout-') as directory:
        first, later = pods = [Pod(n, directory, NAMES) for n in range(2)]
        control = Controller(pods, NAMES, True, 2, 1)

        def wait_said(text: str) -> None:
            control.until(lambda: text in open(later.log).read(), text, RNG)

        try:
            control.settle(RNG)
            wait_for(lambda: later.corral('create', '/kept').returncode in
                     (0, 4), 'a write', 30)
            control.lose(1, 0)
            for text in 'data of another ensemble', 'corrald --new-ensemble':
                control.lose(0, 0)
                first.lose_volume()
                wait_said(text)
            assert later.inside('corral-pod', 'new-ensemble').returncode == 0
            control.settle(RNG)
            assert first.corral('get', '/kept').returncode == 0
        finally:
            end_all(pods)
            for pod in pods:
                NAMES.set(pod.number, False)


def test_volumes_that_grow() -> None:
    """All are full. Nobody is started again, neither then nor later."""
    with service(volume_mb=40) as pods:
        client = KazooClient(pods.proxy.hosts)
        client.start(30)
        session = client.client_id[0]
        client.create('/here', ephemeral=True)
        count = fill(client)
        processes = [pod.first_process() for pod in pods.pods]
        until = time.monotonic() + 3
        pods.until(lambda: time.monotonic() > until, 'the probes', RNG)
        assert pods.all_serve(), 'clients find no pod'
        assert count > 10 and len(client.get_children('/')) > count
        for pod in pods.pods:
            subprocess.run(['mount', '-o', 'remount,size=400m', pod.volume],
                           check=True)

        def takes_writes() -> bool:
            with contextlib.suppress(QuotaExceeded):
                client.create('/more-', os.urandom(500000), sequence=True)
                return True
            return False

        pods.until(takes_writes, 'a write', RNG)
        assert [pod.first_process() for pod in pods.pods] == processes
        assert client.exists('/here').ephemeralOwner == session
        client.stop()
        client.close()


def test_start_on_a_volume_without_a_free_byte() -> None:
    """Somebody else has filled it, and the pod gets another zoo.cfg."""
    with service(volume_mb=40) as pods:
        last = pods.pods[-1]
        pods.lose(last.number, 0)
        subprocess.run(['cp', '/dev/zero', last.volume + '/full'],
                       stderr=subprocess.DEVNULL)
        pods.template = dict(pods.template, CONFIG='tickTime=1000')
        pods.until(lambda: pods.ready(last.number), 'the pod', RNG)
        with open(last.log) as log:
            assert 'cannot write /data/zoo.cfg' in log.read()


def test_wrong_variables_are_named() -> None:
    for name, value, said in (
            ('SERVICE', '', 'SERVICE must be'),
            ('REPLICAS', '08', 'REPLICAS is the number of pods'),
            ('CORRAL_AUTH', 'digest:super:a\r\nb\r\n', 'more than one line')):
        with tempfile.TemporaryDirectory(prefix='rollout-') as directory:
            pod = Pod(0, directory, NAMES)
            pod.env[name] = value
            pod.start()
            assert pod.process is not None and pod.process.wait(30) == 2
            with open(pod.log) as log:
                assert said in log.read(), name


if __name__ == '__main__':
    if not names.enter():
        print('skipped: no networks')
        sys.exit(77)
    NAMES = Names()
    sys.exit(named_tests.main(globals()))
