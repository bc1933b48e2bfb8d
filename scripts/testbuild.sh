#!/bin/bash
# Configures one of the test builds in build-tests/NAME, if necessary, and makes
# the given targets there.
#
#   scripts/testbuild.sh gcc|release|asan|tsan|fuzz|coverage [TARGET...]
#
# All code is compiled with both gcc and clang, with warnings treated as errors.
# The clang builds use sanitizers.
set -u
root=$(cd "$(dirname "$0")/.." && pwd)
# shellcheck source=scripts/common.sh
. "$root/scripts/common.sh"

out=$root/build-tests
name=${1:-}
# Sanitizer reports need only line tables, which are faster to generate than
# full debug information.
flags="CFLAGS=-O1 -gline-tables-only"
# All clang builds share one configure cache.
clang=(CC=clang "$flags" --disable-static "--cache-file=$out/clang.cache")
case $name in
    # Disabling link-time optimization halves the build time.
    gcc) options=(CC=/usr/lib/ccache/gcc --disable-lto "--cache-file=$out/gcc.cache") ;;
    release) options=(CC=/usr/lib/ccache/gcc --disable-tests "--cache-file=$out/gcc.cache") ;;
    asan) options=("${clang[@]}" "--enable-sanitize=address,undefined") ;;
    tsan) options=("${clang[@]}" --enable-sanitize=thread --disable-tests) ;;
    fuzz) options=("${clang[@]}" "--enable-sanitize=address,undefined"
        --disable-tests --enable-fuzz) ;;
    coverage) options=(CC=gcc CFLAGS=-O1 --enable-coverage) ;;
    *) die "no such build: '$name'" ;;
esac
shift

cached_gcc
mkdir -p "$out"
(configured "$out/$name" --enable-werror "${options[@]}") &&
    (built "$out/$name" "$@")
