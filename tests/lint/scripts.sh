#!/bin/sh
# Checks shell scripts with shellcheck, and Python files with flake8 and mypy.
# The files listed in untyped.txt need no type hints, and are checked only with
# pyflakes.
# Usage: scripts.sh SOURCE_DIR
cd "${1:-${srcdir:-.}}" || exit 99
for tool in shellcheck flake8 mypy; do
    command -v $tool >/dev/null 2>&1 || {
        echo "scripts: skipped: $tool is not installed"
        exit 77
    }
done
failed=0
older=tests/lint/untyped.txt
python=$(find examples scripts tests tools -name '*.py' | sort)
typed=$(echo "$python" | grep -vxF -f $older)
shell=$(grep -rIlE --exclude-dir='build*' --exclude-dir=.git --exclude='configure*' \
    -e '^#!.*[/ ](ba|da)?sh( |$)' -e '^# shellcheck shell=' .)

# shellcheck disable=SC2046,SC2086 # word splitting is intended
{
    # Reject file names such as copy.py, which would shadow a standard module.
    python3 -c 'import pathlib, sys
hide = [p for p in sys.argv[1:] if pathlib.Path(p).stem in sys.stdlib_module_names]
sys.exit("named like a module of Python: %s" % hide if hide else 0)' $python || failed=1
    shellcheck -x $shell || failed=1
    flake8 --isolated $typed || failed=1
    python3 -m pyflakes $(grep '\.py$' $older) || failed=1
    MYPYPATH=tests:tests/bench:tests/chaos mypy --cache-dir=/dev/null \
        --no-error-summary --ignore-missing-imports --follow-imports=silent \
        --disallow-untyped-defs --disallow-incomplete-defs $typed || failed=1
}
[ $failed = 0 ] && echo 'scripts: ok'
exit $failed
