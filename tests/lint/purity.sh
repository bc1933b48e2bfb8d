#!/bin/sh
# Checks that the deterministic libraries have no mutable global state and do
# not use I/O, clocks, threads or randomness. This allows any number of replicas
# to run in one process.
# Usage: purity.sh BUILD_DIR
build=${1:-.}
failed=0
banned='time|clock_gettime|gettimeofday|rand|srand|random|getenv|open|open64|openat|fopen|socket|connect|bind|read|write|fsync|fdatasync|sleep|usleep|nanosleep|pthread_[a-z_]*|event_(add|del|new|free|assign|active|base_[a-z_]*)|evbuffer_[a-z_]*|leveldb_[a-z_]*'

for lib in base proto proto/apache zab znode session replica; do
    archive=$build/$lib/lib${lib##*/}.a
    [ -f "$archive" ] || {
        echo "$archive is missing"
        exit 1
    }
    # Exempt the files of base/ that wrap the operating system for higher
    # layers.
    nm -A "$archive" 2>/dev/null |
        grep -v -E '(clock|log|check|portable|text_file)\.o:|pb-c\.o:' >"$build/purity.tmp"
    # With _FORTIFY_SOURCE, the names can also be __read_chk, __open_2 and so on.
    if grep -E " U (__)?($banned)(_chk|_2)?\$" "$build/purity.tmp"; then
        echo "$lib/: calls into the world"
        failed=1
    fi
    # Check section names rather than nm's symbol types, because nm reports
    # .data.rel.ro as data although it is read-only after loading.
    if objdump -t "$archive" 2>/dev/null | awk -v lib="$lib" '
        /^lib|\.o:/ { object = $1 }
        object ~ /(clock|log|check|portable|text_file)\.o:/ || object ~ /pb-c\.o:/ { next }
        $0 ~ / O \.(data|bss|tdata|tbss)[ \t]/ || $0 ~ / O \*COM\*/ {
            print lib "/ " object " " $0; found = 1
        }
        END { exit !found }'; then
        echo "$lib/: mutable data"
        failed=1
    fi
done
# The rules in server/membership/ must not probe, log or use the store either.
rules='addresses start'
effects='access|unlink|resolve|(log|socket|store|text_file|net_peer|inspect)_[a-z_]*'
for name in $rules; do
    object=$build/server/membership/libserver_a-$name.o
    if ! nm "$object" >"$build/purity.tmp" ||
        grep -E " U (__)?($banned|$effects)(_chk|_2)?\$| [bBdD] " "$build/purity.tmp"; then
        echo "server/membership/$name.c: is not pure"
        failed=1
    fi
done
rm -f "$build/purity.tmp"
[ $failed = 0 ] && echo 'purity: ok'
exit $failed
