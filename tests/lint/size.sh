#!/bin/sh
# Checks the C files for excessive length, long lines, tabs, a missing opening
# comment, and TODO markers without an owner.
# Usage: size.sh SOURCE_DIR
# shellcheck disable=SC2046,SC2086 # word splitting is intended
cd "${1:-${srcdir:-.}}" || exit 99
failed=0
folders=$(dirname -- */local.mk) # Every directory with C files has a local.mk.
files=$(find $folders -name '*.[ch]' -o -name '*.def' | sort)

for file in $files; do
    lines=$(wc -l <"$file")
    if [ "$lines" -gt 800 ]; then
        echo "$file: $lines lines: it has two jobs"
        failed=1
    fi
done
# Every .c file must start with a comment that states its purpose.
awk 'FNR == 1 && !/^\/\* [^ ]/ { print FILENAME ": does not open with its job"; n++ }
    END { exit n > 0 }' $(find $folders -name '*.c') || failed=1
tab=$(printf '\t')
grep -n "$tab" $files && { echo 'tabs'; failed=1; }
grep -nE '^.{81,}' $files && { echo 'lines over 80 columns'; failed=1; }
grep -nE '(TODO|FIXME|[^X]XXX|HACK)($|[^(A-Za-z])' $files &&
    { echo 'marks without a name'; failed=1; }
[ $failed = 0 ] && echo 'size: ok'
exit $failed
