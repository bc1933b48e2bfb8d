#!/bin/sh
# Checks the formatting of the C files. Requires clang-format 14 (Debian 12),
# because other versions break some lines differently.
# Usage: format.sh SOURCE_DIR
cd "${1:-${srcdir:-.}}" || exit 99
command -v clang-format >/dev/null 2>&1 || {
    echo 'format: skipped: clang-format is not installed'
    exit 77
}
case $(clang-format --version) in
    *' version 14.'*) ;;
    *)
        echo 'format: skipped: this is not clang-format 14'
        exit 77
        ;;
esac
# Every directory with C files has a local.mk.
# shellcheck disable=SC2046 # word splitting is intended
find $(dirname -- */local.mk) -name '*.[ch]' ! -name '*.pb-c.*' | sort |
    xargs clang-format --dry-run -Werror &&
    echo 'format: ok'
