#!/usr/bin/env python3
"""Checks the warning of corral status for a voter that accepts clients only on
a loopback address. Network namespaces serve as separate machines."""

import json
import os
import sys
from typing import Iterator, List, Sequence

from harness import SOURCE, named_tests
from harness.checks import equal, wait_for
from harness.ensemble import Ensemble
from harness.processes import capture
from harness.programs import CORRAL

sys.path.insert(0, os.path.join(SOURCE, 'tests', 'chaos'))
import netns  # noqa: E402

CONFIG = 'diskReserve=0\n'
network: netns.Network = named_tests.UNSET


def script_fixture() -> Iterator[None]:
    global network
    why_not = netns.enter()
    if why_not:
        raise named_tests.Skip(why_not)
    with netns.Network(3) as network:
        yield


def warned_servers(hosts: str, prefix: Sequence[str] = ()) -> List[int]:
    """Waits for exit status 0, and returns the servers with the warning."""
    command = [*prefix, CORRAL, '-s', hosts, '--json', 'status']
    wait_for(lambda: capture(command).returncode == 0, 'a healthy status', 30)
    return [row['number']
            for row in json.loads(capture(command).stdout)['servers']
            if 'loopback' in (row['warning'] or '')]


def test_a_loopback_voter_with_remote_peers_causes_a_warning() -> None:
    with Ensemble(3, config=CONFIG, network=network) as ensemble:
        one, two, three = ensemble.servers
        one.config += 'clientPortAddress=127.0.0.1\n'
        for member in ensemble.servers:
            member.start()
        hosts = '127.0.0.1:%d,%s,%s' % (one.port, two.hosts, three.hosts)
        equal(warned_servers(hosts, one.prefix), [1])


class OneMachine(Ensemble):
    """Connects its servers through an address other than the loopback one."""

    def server_lines(self) -> str:
        return str(super().server_lines()).replace(
            '127.0.0.1', network.host(netns.CLIENT))


def test_servers_on_one_machine_cause_no_warning() -> None:
    for kind in Ensemble, OneMachine:
        with kind(3, config=CONFIG).running() as ensemble:
            equal(warned_servers(ensemble.hosts), [])


if __name__ == '__main__':
    named_tests.main(globals())
