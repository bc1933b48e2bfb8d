#!/bin/sh
# Checks that the documentation covers every operation
# (docs/reference/compatibility.md) and four-letter command
# (docs/reference/admin-commands.md). Also checks that the files and functions
# named in the developer documentation exist.
# Usage: docs.sh SOURCE_DIR
# shellcheck disable=SC2016 # the backquotes are Markdown
cd "${1:-${srcdir:-.}}" || exit 99
failed=0
complain() {
    echo "$*"
    failed=1
}

ops=$(sed -n 's/^OP([A-Z0-9_]*, -*[0-9]*, "\([A-Za-z0-9]*\)", .*/\1/p' \
    proto/client_ops.def)
[ "$(echo "$ops" | wc -l)" -gt 30 ] || complain 'client_ops.def: not read'
for op in $ops; do
    grep -q "^| \`$op\` | " docs/reference/compatibility.md ||
        complain "docs/reference/compatibility.md: no row of $op"
done

words=$(sed -n '/commands\[\]/,/};/p' server/admin/commands.c |
    sed -n 's/^    {"\([a-z]*\)".*/\1/p')
[ "$(echo "$words" | wc -l)" -ge 18 ] || complain 'commands.c: not read'
for word in $words; do
    grep -q "^| \`$word\` | " docs/reference/admin-commands.md ||
        complain "docs/reference/admin-commands.md: no row of $word"
done

# Check that the functions and files named in the developer documentation exist.
maps='docs/internals/architecture.md docs/internals/life-of-a-write.md docs/internals/decisions.md CONTRIBUTING.md'
sources=$(find . -path './build*' -prune -o -name '*.[ch]' -print)
names=$(echo "$sources" | xargs grep -ohE '[a-z][a-z0-9_]+' |
    LC_ALL=C sort -u)
for page in $maps; do
    grep -o '`[a-z][a-z0-9_]*()`' "$page" | tr -d '`()' | while read -r name; do
        echo "$names" | grep -qxF -e "$name" || echo "$page: no function $name"
    done
    grep -o '`[a-z][a-z0-9_/-]*\.[ch]`' "$page" | tr -d '`' | while read -r file; do
        echo "$sources" | grep -q "/$file\$" || echo "$page: no file $file"
    done
done | grep . && failed=1

[ $failed = 0 ] && echo 'docs: ok'
exit $failed
