#!/bin/sh
# Checks the JavaScript files with ESLint, and their JSDoc types with tsc.
# Installs the versions that tests/lint/javascript pins into
# build-tests/javascript, which needs a network whenever those versions change.
# Usage: javascript.sh SOURCE_DIR
cd "${1:-${srcdir:-.}}" || exit 99
files=$(find . \( -path './build*' -o -name .git -o -name node_modules \) \
    -prune -o -name '*.js' -print | sort)
[ -n "$files" ] || {
    echo 'javascript: ok, no files'
    exit 0
}
for tool in node npm; do
    command -v $tool >/dev/null 2>&1 || {
        echo "javascript: skipped: $tool is not installed"
        exit 77
    }
done

pinned=tests/lint/javascript
tools=build-tests/javascript
mkdir -p $tools || exit 99
# Copy the configuration too, because it imports one of the packages.
for name in .npmrc eslint.config.mjs package.json package-lock.json; do
    cp -f $pinned/$name $tools || exit 99
done
# npm ci deletes node_modules, so only a complete installation has this file.
installed=$tools/node_modules/.installed
versions=$(cat $pinned/package.json $pinned/package-lock.json | cksum)
if [ "$(cat $installed 2>/dev/null)" != "$versions" ]; then
    (cd $tools && npm ci --include=dev --ignore-scripts --no-audit --no-fund \
        --loglevel=error >/dev/null) || {
        echo "javascript: cannot install the packages of $pinned/package.json"
        exit 1
    }
    echo "$versions" >$installed
fi

bin=$tools/node_modules/.bin
failed=0
sources=$(echo "$files" | grep -v '^\./tests/')
# shellcheck disable=SC2086 # word splitting is intended
{
    $bin/eslint --config $tools/eslint.config.mjs --max-warnings 0 $files ||
        failed=1
    [ -z "$sources" ] || $bin/tsc --noEmit --allowJs --checkJs --strict \
        --target es2020 --module es2020 --lib dom,es2020 $sources || failed=1
}
[ $failed = 0 ] && echo 'javascript: ok'
exit $failed
