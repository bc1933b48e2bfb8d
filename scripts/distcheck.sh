#!/bin/sh
# Checks that the release tarball builds and passes its unit tests. The other
# tests of "make check" are separate jobs of ./runtests. Needs build-tests/gcc.
#
#   scripts/distcheck.sh [PROGRAM...]   runs only these unit test programs
set -eu
root=$(cd "$(dirname "$0")/.." && pwd)
# shellcheck source=scripts/common.sh
. "$root/scripts/common.sh"

out=$root/build-tests
unit=${*:-$(make -C "$out/gcc" -s print-unit-tests)}
cached_gcc
CRITERION_JOBS=4 TEST_STEP=5 make -C "$out/gcc" -j"$(nproc)" distcheck \
    TESTS="$unit" CHECK_LINT=lint-sources \
    AM_DISTCHECK_CONFIGURE_FLAGS="CC=/usr/lib/ccache/gcc \
        --disable-lto --with-pic --enable-werror --cache-file=$out/gcc.cache"
say 'distcheck: ok'
