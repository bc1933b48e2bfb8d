#!/bin/sh
# Checks the JavaScript files with eslint, and their JSDoc types with tsc.
# Usage: javascript.sh SOURCE_DIR
cd "${1:-${srcdir:-.}}" || exit 99
files=$(find . -name '*.js' -not -path './build*' -not -path './.git/*' | sort)
[ -n "$files" ] || {
    echo 'javascript: ok, no files'
    exit 0
}
for tool in eslint tsc; do
    command -v $tool >/dev/null 2>&1 || {
        echo "javascript: skipped: $tool is not installed"
        exit 77
    }
done
# Let Debian's eslint find its modules even if node is not Debian's build.
export NODE_PATH=/usr/share/nodejs
failed=0
sources=$(echo "$files" | grep -v '^\./tests/')
# shellcheck disable=SC2086 # word splitting is intended
{
    eslint --no-eslintrc --format unix --env browser,es2020 \
        --parser-options ecmaVersion:2020,sourceType:module \
        --rule '{"eqeqeq": 2, "no-undef": 2, "no-unused-vars": 2,
                 "no-var": 2, "prefer-const": 2}' $files || failed=1
    [ -z "$sources" ] || tsc --noEmit --allowJs --checkJs --strict --target es2020 \
        --module es2020 --lib dom,dom.iterable,es2020 \
        $sources || failed=1
}
[ $failed = 0 ] && echo 'javascript: ok'
exit $failed
