#!/bin/sh
# Runs one libFuzzer target with the seed in CORRAL_TEST_SEED.
#
#   tests/fuzz/run.sh PROGRAM SECONDS [--keep-corpus]
#
# The run starts from the target's built-in inputs, so that it does not depend
# on earlier runs. With --keep-corpus, it continues from the inputs that earlier
# runs with that option found. An input that fails is saved next to PROGRAM.
# If PROGRAM has several targets, CORRAL_FUZZ_TARGET selects one of them.
set -u
program=${1:?usage: run.sh PROGRAM SECONDS [--keep-corpus]}
seconds=${2:?usage: run.sh PROGRAM SECONDS [--keep-corpus]}
program=$(realpath "$program")
name=$program${CORRAL_FUZZ_TARGET:+-$CORRAL_FUZZ_TARGET}
corpus=$name.corpus
if [ "${3-}" != --keep-corpus ]; then
    corpus=$name.fresh-corpus
    rm -rf "$corpus"
fi
mkdir -p "$corpus"
cd "$corpus" || exit 1

# The replica has so many coverage features that libFuzzer's entropic schedule
# would take more than half of the CPU time.
case $program in
    */fuzz-replica) entropic=0 ;;
    *) entropic=1 ;;
esac

"$program" -seed="${CORRAL_TEST_SEED:-1}" -max_total_time="$seconds" -reload=0 \
    -rss_limit_mb=2048 -timeout=10 -max_len=65536 -print_final_stats=1 \
    -entropic=$entropic -artifact_prefix="$name-" . >"$name.log" 2>&1
status=$?
tail -n 40 "$name.log"
grep number_of_executed_units "$name.log"
# libFuzzer reports a finding with status 77, which would count as a skip.
[ $status = 0 ]
