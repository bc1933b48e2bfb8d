#!/bin/sh
# Writes build-tests/coverage/report.txt, the line coverage of the tests that
# have run in that build. "./runtests coverage" runs the tests first.
set -eu
root=$(cd "$(dirname "$0")/.." && pwd)
cd "$root/build-tests/coverage"
# Threads can make branch counters negative, which gcovr cannot parse.
gcovr --root "$root" --object-directory . --exclude '.*/tests/.*' \
    --exclude '.*pb-c.*' --gcov-ignore-parse-errors >report.txt
cat report.txt
grep '^TOTAL' report.txt
