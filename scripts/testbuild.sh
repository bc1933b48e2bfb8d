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
    # Disabling link-time optimization halves the build time. With --with-pic,
    # libtool's second compilation of each file is a cache hit.
    gcc) options=(CC=/usr/lib/ccache/gcc --disable-lto --with-pic
        "--cache-file=$out/gcc.cache") ;;
    release) options=(CC=/usr/lib/ccache/gcc --disable-tests "--cache-file=$out/gcc.cache") ;;
    asan) options=("${clang[@]}" "--enable-sanitize=address,undefined") ;;
    tsan) options=("${clang[@]}" --enable-sanitize=thread --disable-tests) ;;
    fuzz) options=("${clang[@]}" "--enable-sanitize=address,undefined"
        --disable-tests --enable-fuzz) ;;
    coverage) options=(CC=gcc CFLAGS=-O1 --enable-coverage) ;;
    *) die "no such build: '$name'" ;;
esac
shift

dir=$out/$name
# This file exists while configure or make is running.
marker=$dir/unfinished

# Deletes the outputs of an interrupted build. make would otherwise consider a
# partly written file to be up to date.
discard_unfinished_build() {
    if [ "$(cat "$marker")" = configure ]; then
        rm -rf "$dir"
    else
        find "$dir" \( -name '*corpus' -o -name source \) -prune -o -type f \
            -newer "$marker" ! -name Makefile ! -name libtool \
            ! -name config.status ! -name '*-crash-*' -exec rm -f {} +
    fi
}

cached_gcc
mkdir -p "$out"
# Wait for a concurrent build, which must not be taken for an interrupted one.
exec 9>"$dir.lock"
flock 9
[ ! -e "$marker" ] || discard_unfinished_build
mkdir -p "$dir"
[ -f "$dir/Makefile" ] || echo configure >"$marker"
(configured "$dir" --enable-werror "${options[@]}") || exit
echo make >"$marker"
(built "$dir" "$@")
status=$?
[ $status -gt 128 ] || rm "$marker"
exit $status
