#!/bin/sh
# Runs clang-tidy on the C files.
# Usage: tidy.sh SOURCE_DIR BUILD_DIR short|long
# In short mode, the analyzer explores at most 10,000 states per function
# instead of 225,000, which is ten times faster.
# shellcheck disable=SC2016 # expanded by the inner shell
src=$1 build=$2 how=$3
cd "$src" || exit 99
command -v clang-tidy >/dev/null 2>&1 || {
    echo 'tidy: skipped: clang-tidy is not installed'
    exit 77
}
files=$(find base io proto zab znode session store replica server client-lib \
    admin http tools -name '*.c' ! -name '*.pb-c.c' | sort)
more=$(pkg-config --cflags libcjson libedit 2>/dev/null)
[ "$how" = long ] ||
    more="$more -Xclang -analyzer-config -Xclang max-nodes=10000"
export build more
: >"$build/tidy.out" || exit 99
# Each file gets its own process, because the analyzer keeps state between
# files and then mistakes ordinary calls for va_start().
echo "$files" | xargs -P "$(nproc)" -n 1 sh -c 'clang-tidy --quiet "$@" -- \
    -std=c11 -D_GNU_SOURCE -I. -Iclient-lib -I"$build" $more 2>&1 || echo "error: clang-tidy: $*"' \
    tidy | grep -v 'warnings generated' >"$build/tidy.out"
if grep -qE 'error:|warning:|Error' "$build/tidy.out"; then
    cat "$build/tidy.out"
    exit 1
fi
echo "tidy: ok, $(echo "$files" | wc -l) files"
