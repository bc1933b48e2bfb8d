#!/bin/sh
# Part of make check: runs the simulator with seeds derived from
# CORRAL_TEST_SEED. SIM_SEEDS sets the number of seeds, in which case they do not
# have to reach every mark of the protocol.
marks=--marks-required
[ -z "$SIM_SEEDS" ] || marks=
set -- --seed "${CORRAL_TEST_SEED:-1}000" --seeds "${SIM_SEEDS:-1000}" $marks
echo "corral-sim $*"
exec "${builddir:-.}/tests/corral-sim" "$@"
