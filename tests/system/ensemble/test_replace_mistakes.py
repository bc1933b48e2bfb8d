#!/usr/bin/env python3
"""Replaces real ZooKeeper servers under load, and makes one random mistake.

The operator continues whenever a server answers ruok. If a server exits or
fails that probe instead, its log must name the cause, and the operator
corrects the mistake. In the end, Corral must serve every acknowledged write.

The seed of a round selects its mistake. To repeat a round, set ROUND to the
seed that it printed."""

import contextlib
import copy
import os
import random
import re
import shutil
import time
from pathlib import Path
from typing import Any, Callable, Dict, List, Sequence, Set

from harness import named_tests, zkwire
from harness.background import Background
from harness.checks import equal, wait_for
from harness.ensemble import Member
from harness.processes import capture
from harness.programs import CORRAL
from harness.replacement import Replacement, SameClientPort, answers_ruok
from harness.seeds import SEED, repetitions

STILL_RUNNING = ('ZooKeeper is still writing|event=import_outdated|'
                 'Address already in use|ZooKeeper has run here more recently')
NOTHING_TO_IMPORT = 'found no ZooKeeper data to import'
WRONG_VOLUME = ('no ZooKeeper transaction logs found|'
                'no snapshot or epoch file|' + NOTHING_TO_IMPORT)


class Machine:
    """One host, on which ZooKeeper and Corral can run at the same time."""

    def __init__(self, servers: Replacement, zookeeper: Member) -> None:
        self.zookeeper = zookeeper
        self.corral = copy.copy(zookeeper)
        self.corral.process = None
        self.corral.log_path += '-of-corral'
        self.corral.ensemble = copy.copy(servers)
        self.corral.ensemble.replaced = {zookeeper.id}
        self.data = Path(zookeeper.data_dir)
        self.log = Path(zookeeper.directory, 'datalog')
        # The volumes that are not where they belong, by their mount points.
        self.misplaced: Dict[Path, Path] = {}
        for member in self.zookeeper, self.corral:
            setattr(member, 'write_files', self.write_id)

    def write_id(self) -> None:
        """Writes myid at each start, as a container does."""
        if not (self.data / 'myid').exists():
            (self.data / 'myid').write_text('%d\n' % self.zookeeper.id)

    def unmount(self, volume: Path) -> None:
        self.misplaced[volume] = volume.rename(volume.with_suffix('.volume'))
        volume.mkdir()

    def swap_volumes(self) -> None:
        spare = self.data.rename(self.data.with_suffix('.volume'))
        self.log.rename(self.data)
        spare.rename(self.log)
        self.misplaced = {self.data: self.log, self.log: self.data}

    def mount_correctly(self) -> None:
        if self.misplaced.get(self.data) == self.log:
            self.swap_volumes()
        else:
            for place, volume in self.misplaced.items():
                shutil.rmtree(place)
                volume.rename(place)
        self.misplaced = {}

    def remove_corrals_files(self) -> None:
        for path in *self.data.glob('*'), *self.log.glob('*'):
            if path.name not in ('version-2', 'myid'):
                shutil.rmtree(path) if path.is_dir() else path.unlink()

    def corral_output(self) -> str:
        return self.corral.log_text(self.corral.log_start)

    def passes_probe(self) -> bool:
        """Waits until a server answers ruok or Corral has stopped the
        rollout. A probe cannot tell which of the two programs answers."""
        def verdict() -> str:
            if NOTHING_TO_IMPORT in self.corral_output() and \
                    not answers_ruok(self.corral):
                return 'stop'
            if answers_ruok(self.corral):
                return 'continue'
            return '' if self.corral.alive() or self.zookeeper.alive() \
                else 'stop'

        return wait_for(verdict, 'the probe', 60) == 'continue'


class Writer:
    """Creates znodes through any server that accepts a session."""

    def __init__(self, members: Sequence[Member], rng: random.Random) -> None:
        self.acknowledged: List[str] = []
        self.attempts = 0
        self.load = Background(lambda: self.write(rng.choice(members)), 0.01)

    def write(self, member: Member) -> None:
        with contextlib.suppress(OSError, EOFError, AssertionError), \
                zkwire.open_session(member.address, timeout_s=1) as conn:
            for _ in range(20):
                self.attempts += 1
                name = 'write%d' % self.attempts
                conn.must('create', path='/' + name)
                self.acknowledged.append(name)
                time.sleep(0.003)  # Leave the processors to the servers.

    def wait_progress(self) -> None:
        goal = len(self.acknowledged) + 10
        wait_for(lambda: self.load.error or len(self.acknowledged) >= goal,
                 'acknowledged writes', 60)
        self.load.check()


class Operator:
    def __init__(self, servers: Replacement, rng: random.Random) -> None:
        self.servers, self.rng = servers, rng
        self.machines = [Machine(servers, member)
                         for member in servers.servers]
        rng.shuffle(self.machines)
        self.writer = Writer(servers.servers, random.Random(rng.random()))
        self.stops: Set[str] = set()

    def hesitate(self, at_most_s: float) -> None:
        """Lets the next action fall on a random point of the current one."""
        time.sleep(at_most_s * self.rng.random() ** 2)

    def stop(self, member: Member) -> None:
        member.kill() if self.rng.random() < 0.3 else member.stop()

    def check_status(self) -> str:
        """Returns the status, which must not be healthy after a loss."""
        expected = set(self.writer.acknowledged)
        status = capture([CORRAL, '-s', self.servers.hosts, 'status']).stdout
        if 'Healthy' in status:
            for machine in self.machines:
                with zkwire.open_session(machine.corral.address) as conn:
                    conn.must('sync', path='/')
                    names = conn.must('getChildren', path='/').body['names']
                equal(len(expected - {name.decode() for name in names}), 0,
                      'the lost writes, with this status:\n' + status)
        return str(status)

    def expect_cause(self, output: str, causes: str) -> None:
        cause = re.search(causes, output)
        assert cause, 'the rollout has stopped without a cause:\n' + output
        self.stops.add(cause[0])

    def replace(self, machine: Machine) -> None:
        """Replaces a server without a mistake."""
        self.stop(machine.zookeeper)
        machine.corral.stop()
        machine.corral.start()
        # Corral may have been killed between storing its epoch and locking
        # ZooKeeper out, before it acknowledged anything.
        if not machine.passes_probe():
            self.expect_cause(machine.corral_output(),
                              'ZooKeeper has run here more recently')
            machine.remove_corrals_files()
            machine.corral.start()
            assert machine.passes_probe(), machine.corral_output()

    def continue_or_repeat(self, machine: Machine, causes: str) -> None:
        if not machine.passes_probe():
            self.expect_cause(machine.corral_output(), causes)
            self.check_status()
            machine.corral.stop()
            machine.mount_correctly()
            self.replace(machine)

    def finish(self) -> bool:
        """Replaces the servers on which the status still finds ZooKeeper.
        Returns true if the ensemble is healthy."""
        for machine in self.machines:
            if machine.zookeeper.alive() and not machine.corral.alive():
                wait_for(lambda: 'ZooKeeper' in self.check_status() or
                         not machine.zookeeper.alive(), 'the diagnosis')
                self.replace(machine)
            elif not machine.corral.alive():
                self.expect_cause(machine.corral_output(), STILL_RUNNING)
                self.replace(machine)
        return 'Healthy' in self.check_status()

    def roll_out(self, mistake: Callable[..., None]) -> None:
        self.writer.wait_progress()
        # The second server completes the majority, so it matters most.
        at = self.rng.choice([0, 1, 1, 1, 2])
        for index, machine in enumerate(self.machines):
            if index == at:
                mistake(self, index)
            elif not machine.corral.alive():
                self.replace(machine)
            self.hesitate(1.5)
            self.check_status()
        wait_for(self.finish, 'a healthy ensemble', 90)
        self.writer.wait_progress()
        self.writer.load.stop()
        assert 'Healthy' in self.check_status()

    def close(self) -> None:
        self.writer.load.stopping.set()
        for machine in self.machines:
            machine.corral.kill()


def start_early(operator: Operator, index: int) -> None:
    """ZooKeeper stops while Corral retries the election port."""
    machine = operator.machines[index]
    machine.corral.start()
    time.sleep(operator.rng.uniform(0, 1.8))
    operator.stop(machine.zookeeper)
    operator.continue_or_repeat(machine, STILL_RUNNING)


def restart_loop(operator: Operator, index: int) -> None:
    """A service manager starts and kills Corral while ZooKeeper stops."""
    machine = operator.machines[index]
    last_with_zookeeper = operator.rng.randrange(6)
    for attempt in range(6):
        machine.corral.kill()
        machine.corral.start()
        operator.hesitate(0.3)
        if attempt == last_with_zookeeper:
            operator.stop(machine.zookeeper)
    operator.continue_or_repeat(machine, STILL_RUNNING)


def misplace_volumes(operator: Operator, index: int,
                     misplace: Callable[[Machine], None]) -> None:
    """The mistake is in a shared manifest until a server stops the rollout."""
    for machine in operator.machines[index:]:
        operator.stop(machine.zookeeper)
        misplace(machine)
        machine.corral.start()
        operator.continue_or_repeat(machine, WRONG_VOLUME)
        if operator.stops:
            return


def missing_volume(operator: Operator, index: int) -> None:
    names = operator.rng.choice([['data'], ['log'], ['data', 'log']])

    def unmount(machine: Machine) -> None:
        volumes = [getattr(machine, name) for name in names]
        for volume in volumes if machine.log.exists() else [machine.data]:
            machine.unmount(volume)

    misplace_volumes(operator, index, unmount)


def swapped_volumes(operator: Operator, index: int) -> None:
    misplace_volumes(operator, index, Machine.swap_volumes)


def old_copy(operator: Operator, index: int) -> None:
    """Corral gets clones of the volumes, made while ZooKeeper was running."""
    machine = operator.machines[index]
    volumes = [path for path in (machine.data, machine.log) if path.exists()]
    machine.zookeeper.pause()
    clones = [shutil.copytree(path, path.with_suffix('.clone'))
              for path in volumes]
    machine.zookeeper.resume()
    if index < 2:
        operator.writer.wait_progress()
    time.sleep(operator.rng.uniform(1, 2))
    operator.stop(machine.zookeeper)
    for volume, clone in zip(volumes, clones):
        shutil.rmtree(volume)
        clone.rename(volume)
    operator.replace(machine)


def undo(operator: Operator, index: int) -> None:
    """Returns the last server or all servers to ZooKeeper, even if the last
    replacement is still in progress."""
    machine = operator.machines[index]
    operator.stop(machine.zookeeper)
    machine.corral.start()
    operator.hesitate(1.5)
    undone = operator.machines[operator.rng.choice([0, index]):index + 1]
    for machine in reversed(undone):
        operator.stop(machine.corral)
        machine.zookeeper.start()
    for machine in undone:
        zookeeper = machine.zookeeper
        wait_for(lambda: not zookeeper.alive() or 'LOOKING' in
                 zookeeper.log_text(zookeeper.log_start),
                 'ZooKeeper to start or exit', 60)
        if not zookeeper.alive():
            operator.expect_cause(zookeeper.log_text(),
                                  'Corral has replaced ZooKeeper')
    if sum(machine.zookeeper.alive() for machine in operator.machines) > 1:
        operator.writer.wait_progress()
    operator.check_status()
    for machine in undone:
        operator.replace(machine)


def two_at_once(operator: Operator, index: int) -> None:
    pair = operator.machines[index:index + 2]
    for machine in pair:
        operator.stop(machine.zookeeper)
    for machine in pair:
        machine.corral.start()
    for machine in pair:
        assert machine.passes_probe(), machine.corral_output()


def zookeeper_restarts(operator: Operator, index: int) -> None:
    """A machine reboots, and both of its services are enabled."""
    operator.replace(operator.machines[index])
    operator.hesitate(1.5)
    machine = operator.rng.choice(operator.machines[:index + 1])
    machine.corral.kill()
    machine.zookeeper.start()
    time.sleep(operator.rng.uniform(0, 4))
    machine.corral.start()
    wait_for(lambda: not machine.zookeeper.alive() or
             not machine.corral.alive(),
             'one of the servers to exit', 60)
    operator.continue_or_repeat(machine, STILL_RUNNING)


MISTAKES = [start_early, restart_loop, missing_volume, swapped_volumes, undo,
            two_at_once, zookeeper_restarts, old_copy]


def run_round(seed: int) -> None:
    rng = random.Random(seed)
    mistake = MISTAKES[seed % len(MISTAKES)]
    print('round %d: %s' % (seed, mistake.__name__), end='', flush=True)
    config = 'tickTime=500\npreAllocSize=256\nsnapCount=%d\n' % rng.choice(
        [100, 100000])
    with SameClientPort(config=config, logs=True) as servers:
        if mistake is swapped_volumes or rng.random() < 0.7:
            for member in servers.servers:
                member.config += 'dataLogDir=%s/datalog\n' % member.directory
        servers.start().wait_serving()
        operator = Operator(servers, rng)
        try:
            operator.roll_out(mistake)
        except BaseException:
            for machine in operator.machines:
                print('\n---- Corral on %r ----\n%s' % (
                    machine.corral, machine.corral.log_text()[-5000:]))
            raise
        finally:
            operator.close()
        print(', %d writes, stopped by: %s' % (
            len(operator.writer.acknowledged),
            ', '.join(sorted(operator.stops)) or 'nothing'), flush=True)


def test_no_mistake_loses_a_write() -> Any:
    if 'ROUND' in os.environ:
        return run_round(int(os.environ['ROUND']))
    for number in range(repetitions(len(MISTAKES), 100)):
        run_round(SEED * 1000 + number)


if __name__ == '__main__':
    named_tests.main(globals())
