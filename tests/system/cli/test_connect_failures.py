#!/usr/bin/env python3
"""corral gives up with a useful message if no server grants a session."""

import time

from harness import named_tests
from harness.checks import equal
from harness.corral_cli import Cli
from harness.ensemble import Ensemble


def test_frozen_server_does_not_hide_a_missing_quorum() -> None:
    with Ensemble(3).running() as ensemble:
        cli = Cli(ensemble.hosts)
        frozen = ensemble.leader()
        ensemble.followers()[0].kill()
        frozen.pause()
        for options in ((), ('--no-early-moves',)):
            began = time.monotonic()
            status, _, err = cli.result(*options, '-t', '5s', 'ls', '/')
            assert time.monotonic() - began < 20
            equal(status, 7)
            assert b'may have no quorum' in err, err
        frozen.resume()
        equal(cli('-t', '30s', 'ls', '/'), 'zookeeper\n')


if __name__ == '__main__':
    named_tests.main(globals())
