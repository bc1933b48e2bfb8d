#!/bin/sh
# Checks that docs/internals/wire-protocol.md lists every operation, error code and
# four-letter command that the code defines.
# Usage: tables.sh SOURCE_DIR
# shellcheck disable=SC2015 # exit unless all three tables are found
cd "${1:-${srcdir:-.}}" || exit 99
page=docs/internals/wire-protocol.md
failed=0

missing() {
    echo "$page: $1 is missing"
    failed=1
}

ops=$(sed -n 's/^OP([A-Z_0-9]*, \(-*[0-9]*\), "\([^"]*\)".*/\1:\2/p' \
    proto/client_ops.def)
codes=$(sed -n 's/^[A-Z]*(ZK_[A-Z_]*, \(-*[0-9]*\),.*/\1/p' \
    proto/client_codes.def)
words=$(sed -n '/^static const char words/,/^};/p' proto/frame.c |
    grep -o '"[a-z]*"' | tr -d '"')
[ -n "$ops" ] && [ -n "$codes" ] && [ -n "$words" ] || {
    echo 'tables: the tables of proto/ were not found'
    exit 1
}

for op in $ops; do
    number=${op%%:*} name=${op#*:}
    grep -qE "^\| $number \| $name \|" $page ||
        grep -qE "(^|[ (])$number $name( |\$)" $page ||
        missing "operation $number $name"
done
for code in $codes; do
    grep -qE "^\| $code \| " $page || missing "error code $code"
done
for word in $words; do
    grep -qw "$word" $page || missing "four-letter word $word"
done
[ $failed = 0 ] && echo 'tables: ok'
exit $failed
