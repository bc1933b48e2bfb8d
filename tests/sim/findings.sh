#!/bin/sh
# Part of make check: replays fault schedules that were saved with --save after
# the simulator found a bug.
set -e
sim=${builddir:-.}/tests/corral-sim
findings=${srcdir:-.}/tests/sim/findings

# A subscriber moved to a server that had not yet applied the ACL change because
# of which the previous server had omitted an event.
"$sim" --seed 185974040421006 --history \
    --faults "$findings/subscriber_on_lagging_server.faults"
