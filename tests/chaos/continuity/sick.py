"""Runs the applications on a healthy follower while another server is sick."""

import time
from typing import Any, Set

from continuity.trial import START_S, Trial
from harness import wrong_bit, zkwire

# This latency delays every write, but no single sync looks like a stall.
SLOW_SYNC_US = 250000
STALLS, STALL_S = 4, 2.5
# The test writes up to five times as much as the slow link can carry, so that
# a follower can neither keep up nor catch up until the fault ends.
LINK_BYTES_PER_S, LINK_S = 125000, 30
BULK_BYTES, BULK_PACE_S = 12500, 0.02
PATH = '/sick'


class SickTrial(Trial):
    """Each fault is a method that returns when the fault is over."""

    def keep_running(self, seconds: float) -> None:
        self.wait_while(lambda: True, seconds)

    def wake(self) -> None:
        self.apps.tell('wake')
        self.producer.wake()

    def slow_disk(self) -> None:
        disk = self.victim.disk
        disk.delay_syncs(SLOW_SYNC_US, SLOW_SYNC_US)
        syncs = disk.syncs()
        self.wake()
        self.keep_running(self.timeout_s + 2)
        assert disk.syncs() > syncs, 'the server did not use the slow disk'
        disk.heal()

    def stalls(self) -> None:
        disk = self.victim.disk
        syncs = disk.syncs()
        for stall in range(STALLS):
            disk.hold_syncs(True)
            if stall == 0:
                self.wake()
            self.keep_running(STALL_S)
            disk.hold_syncs(False)
            self.keep_running(STALL_S)
        assert disk.syncs() > syncs, 'the server did not use the stalling disk'

    def slow_link(self) -> None:
        end = time.monotonic() + LINK_S
        with self.cluster.network.throttled(self.victim.index,
                                            LINK_BYTES_PER_S):
            self.wake()
            while time.monotonic() < end:
                self.look()
                next_look = time.monotonic() + self.poll_s
                while (now := time.monotonic()) < next_look:
                    self.rig.ask('set', PATH, bytes(BULK_BYTES))
                    time.sleep(max(0, now + BULK_PACE_S - time.monotonic()))

    def wrong_bit(self) -> None:
        """Overwriting the corrupt value makes the server's digest wrong."""
        def undetected() -> bool:
            return self.cluster.kind == 'corral' and not self.diverged()

        def flip() -> bool:
            wrong_bit.flip_bit(self.victim.member)
            data: bytes = conn.must('getData', path=PATH).body['data']
            return data != wrong_bit.VALUE

        # Retry, because Java's garbage collector can move the value.
        with zkwire.open_session(self.victim.member.address) as conn:
            assert any(flip() for _ in range(5)), \
                'the wrong bit did not reach the tree'
        self.rig.ask('set', PATH, b'new')
        self.wake()
        assert not self.wait_while(undetected, START_S), \
            'no server detected the wrong bit'
        self.keep_running(self.timeout_s + 2)

    def diverged(self) -> Set[int]:
        return {node.id for node in self.cluster.nodes
                if 'event=diverged ' in node.member.log_text()}

    def start(self) -> None:
        self.rig.ask('create', PATH, wrong_bit.VALUE)
        super().start()

    def inject(self, placed: Set[Any]) -> None:
        getattr(self, self.event.fault.replace('-', '_'))()
        self.say('the fault is over, and the mode of server %d is %s' % (
            self.victim.id, self.victim.serves()))
        self.injector.wait_back(self.cluster.in_service, START_S)
        intact = self.diverged()
        if self.event.fault == 'wrong-bit':
            intact.discard(self.victim.id)
        assert not intact, 'servers gave up intact data: %s' % intact
