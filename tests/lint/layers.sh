#!/bin/sh
# Checks that #include lines follow the layers of docs/internals/architecture.md.
# Usage: layers.sh SOURCE_DIR
# shellcheck disable=SC2013,SC2046,SC2254 # splitting and patterns are intended
src=${1:-${srcdir:-.}}
cd "$src" || exit 99
failed=0

pure='assert inttypes limits stdalign stdarg stdbool stddef stdint stdio stdlib string'

allowed() { # WORD LIST
    # Disable globbing, so that a * in the list is not expanded to file names.
    set -f
    for item in $2; do
        case $1 in $item) set +f && return 0 ;; esac
    done
    set +f
    return 1
}

# These subdirectories are layers of their own. Any other subdirectory belongs
# to the layer of its top-level directory.
nested='io/tls proto/apache server/import/files server/import server/history
tools/guard tools/proxy tools/container'

# Sets dir to the layer that contains a header.
layer_of() { # PATH
    for dir in $nested; do
        case $1 in "$dir"/*) return ;; esac
    done
    dir=${1%%/*}
}

checked=
check() { # DIRECTORY "ALLOWED LAYERS" "ALLOWED SYSTEM HEADERS"
    folder=$1 ours=$2 system=$3
    checked="$checked $folder "
    for file in "$folder"/*.c "$folder"/*.h; do
        [ -f "$file" ] || continue
        for inc in $(sed -n 's/^#include "\([^"]*\)".*/\1/p' "$file"); do
            case $inc in
                *.pb-c.h) dir=pb ;;
                config.h) continue ;;
                *) layer_of "$inc" ;;
            esac
            if [ "$dir" = pb ]; then
                case $file in
                    proto/hello.c | proto/peer.c | proto/peer_body.[ch] | \
                        proto/members.c | proto/txn.c | proto/record.c | \
                        proto/pb.c | proto/pb_quick.c) continue ;;
                esac
                echo "$file: includes \"$inc\": only hello.c, members.c, peer*.c, txn.c, record.c, pb*.c may"
                failed=1
            elif ! allowed "$dir" "$ours"; then
                echo "$file: includes \"$inc\": $folder/ may not see $dir/"
                failed=1
            fi
        done
        [ "$system" != '*' ] || continue
        for inc in $(sed -n 's/^#include <\([^>]*\)>.*/\1/p' "$file"); do
            name=${inc%.h}
            allowed "$name" "$system" || allowed "$name" "$(extra_for "$file")" || {
                echo "$file: includes <$inc>: not a header of $folder/"
                failed=1
            }
        done
    done
}

extra_for() {
    case $1 in
        base/arena.c) echo sanitizer/asan_interface ;;
        base/base64.c) echo openssl/evp ;;
        base/clock.[ch]) echo time ;;
        base/crc32c.c) echo sys/auxv ;;
        base/check.c) echo unistd ;;
        base/portable.[ch]) echo errno execinfo fcntl locale malloc pthread \
            semaphore spawn sys/syscall sys/types time unistd ;;
        base/log.c) echo pthread stdatomic time unistd ;;
        base/mem.c) echo malloc sys/mman ;;
        base/text_file.c) echo errno fcntl unistd ;;
        proto/address.c) echo arpa/inet ;;
        proto/txn.c | proto/record.c) echo 'protobuf-c/*' ;;
        session/auth.c) echo arpa/inet openssl/evp ;;
        store/remove_tree.c) echo ftw ;;
    esac
}

check base 'base' "$pure"
check io 'base io io/tls' '*'
check io/tls 'base io/tls' '*'
check proto 'base proto' "$pure"
check proto/apache 'base proto proto/apache' "$pure zlib"
check server/import/files 'base proto proto/apache server/import/files' '*'
check server/import 'base proto proto/apache znode session store server/import
server/import/files' '*'
check zab 'base proto zab' "$pure"
check znode 'base proto znode' "$pure"
check session 'base proto session' "$pure"
check store 'base proto store' "$pure errno fcntl unistd dirent malloc stdatomic \
sys/file sys/stat sys/types sys/uio sys/statvfs"
check store/old 'base proto store' "$pure errno fcntl unistd dirent leveldb/c \
sys/stat"
check server/history 'base proto znode store server/history' '*'
for topic in '' /clients /ensemble /read /snapshot /stats /tenants /write; do
    check replica$topic 'base proto proto/apache zab znode session replica' "$pure"
done
for part in '' /admin /clients /config /disk /log /loop \
    /maintenance /membership /migrate /peers /process /sasl /web; do
    check server$part 'base io io/tls proto proto/apache replica store
server/history server/import server/import/files http admin server' '*'
done
check server/join 'base io io/tls proto store server/import server client-lib
admin' '*'
check tools/container 'base io/tls server tools/container' '*'
for topic in '' /auth /compat /guard /history /net /session; do
    check client-lib$topic 'base io io/tls proto client-lib' '*'
done
for topic in '' /cache /common /lock /partition /queue; do
    check client-lib/recipes$topic 'base proto client-lib' '*'
done
check admin 'base io proto client-lib admin' '*'
check admin/health 'base io proto client-lib admin' '*'
check admin/import 'base io proto client-lib admin' '*'
check http 'base io io/tls proto http' '*'
check http/gateway 'base io proto client-lib admin http' '*'
check tools/guard 'base io io/tls proto client-lib tools/guard' '*'
check tools/proxy 'base io io/tls proto client-lib tools/proxy' '*'
check tools/bench 'base io io/tls proto client-lib admin tools' '*'
for topic in '' /backup /ensemble /history /migrate /nodes /recipes /zkcli; do
    check tools/corral$topic 'znode base io proto proto/apache client-lib
admin http tools/guard tools/proxy tools' '*'
done
check tools/corral/cert 'base io/tls tools' '*'
check tools/dump 'base proto store tools' '*'

# Check that every source directory has a rule above.
for file in $(find $(dirname -- */local.mk) -name '*.c' 2>/dev/null |
    grep -vE '^(tests|examples)/'); do
    case $checked in
        *" ${file%/*} "*) ;;
        *)
            echo "$file: layers.sh has no line for ${file%/*}/"
            failed=1
            ;;
    esac
done

# server/ may include only the public headers of replica/: the main interface,
# the inspection interface and the snapshot builder.
if grep -Hn '#include "replica/' server/*.[ch] server/*/*.[ch] 2>/dev/null |
    grep -v -e 'replica/replica.h' -e 'replica/inspect.h' \
        -e 'replica/snapshot/builder.h'; then
    echo 'server/: only replica.h, inspect.h and snapshot/builder.h of replica/'
    failed=1
fi
# In io/, only the stream module may depend on TLS.
if grep -Hn '#include "io/tls/' io/*.[ch] | grep -v '^io/stream\.[ch]:'; then
    echo 'io/: only stream.c and stream.h may include io/tls/'
    failed=1
fi
# tools/container/ may include only the server's configuration parsers.
if grep -Hn '#include "server/' tools/container/*.[ch] | grep -vE 'config/(config|jaas).h"'; then
    echo 'tools/container/: of server/ only config/config.h and config/jaas.h'
    failed=1
fi
# Prevent new dependencies on the storage format of old releases.
if grep -rn --include='*.[ch]' '#include "store/old/' store server tools |
    grep -v -e '^store/old/' -e '^store/examine.c' -e '^store/store_internal.h'; then
    echo 'store/old/: only the start of a store'
    failed=1
fi
# These parts of server/ do not include one another. They share only
# server/loop_input.h (input), server/view.h (output), server/admin_job.h and
# server/membership/membership.h with the process. The tools do not include one
# another either.
for part in server/admin server/clients server/config server/migrate \
    server/peers server/sasl tools/bench tools/corral tools/dump; do
    case $part in
        tools/corral) shared='(guard|proxy)/[a-z_]+' ;;
        server/config | tools/*) shared=none ;;
        server/admin) shared='config/[a-z]+|loop_input|certificates|view|admin_job'
            shared="$shared|history/status" ;;
        server/migrate) shared='config/[a-z]+|loop_input|certificates|view|admin_job'
            shared="$shared|config/tls_load|import/[a-z_/]+" ;;
        *) shared='config/[a-z]+|loop_input|certificates|view|admin_job' ;;
    esac
    case $part in
        server/config | tools/*) ;;
        *) shared="$shared|membership/membership" ;;
    esac
    if grep -rsnE --include='*.[ch]' '#include "(server|tools)/' $part |
        grep -vE "\"($part/[a-z_/]+|${part%%/*}/($shared))\.(h|def)\""; then
        echo "$part/: only its own headers; of ${part%%/*}/: $shared"
        failed=1
    fi
done
if grep -HnE '#include "server/[a-z]+/[a-z_]+_internal\.h"' server/*.[ch] \
    server/log/*.[ch] server/maintenance/*.[ch] server/process/*.[ch] \
    server/disk/*.[ch] server/loop/*.[ch] server/membership/*.[ch] \
    server/web/*.[ch] \
    2>/dev/null | grep -vE '^(server/[a-z]+/)[^:]*:[0-9]+:#include "\1'; then
    echo 'server/: an _internal.h is private to its subdirectory'
    failed=1
fi
if grep -rn --include='*.[ch]' '#include "server/membership/' server |
    grep -v -e '^server/membership/' -e '"server/membership/membership.h"'; then
    echo 'server/: of membership/, only membership.h'
    failed=1
fi
# Recipes are built on the public API, plus the few internal headers listed
# here. The core client must not depend on the recipes or on the compatibility
# layer.
if grep -rn --include='*.[ch]' '#include "client-lib/' client-lib/recipes |
    grep -v -e '"client-lib/recipes/' -e '"client-lib/reason.h"' \
        -e '"client-lib/result.h"' -e '"client-lib/sized.h"' \
        -e '"client-lib/history/history.h"' -e '"client-lib/history/feed.h"' \
        -e '"client-lib/make_path.h"' -e '"client-lib/wait.h"' \
        -e '"client-lib/walk.h"' -e '"client-lib/keeper_ops.h"' \
        -e '"client-lib/queue_reads.h"' -e '"client-lib/lock_wait.h"' \
        -e '"client-lib/timer.h"' -e '"client-lib/pinned.h"' \
        -e '"client-lib/lost_locks.h"' \
        -e '"client-lib/ordered_calls.h"' \
        -e '"client-lib/caller.h"' -e '"client-lib/recipe_support.h"'; then
    echo 'client-lib/recipes/: only its own headers, reason.h, result.h, sized.h,'
    echo 'history.h, feed.h, make_path.h, wait.h, walk.h, caller.h, recipe_support.h,'
    echo 'keeper_ops.h, queue_reads.h, lock_wait.h, lost_locks.h, pinned.h,'
    echo 'ordered_calls.h, timer.h'
    failed=1
fi
if grep -nE '#include "client-lib/(recipes|compat)/' client-lib/*.[ch] \
    client-lib/auth/*.[ch] client-lib/guard/*.[ch] client-lib/history/*.[ch] \
    client-lib/net/*.[ch] client-lib/session/*.[ch]; then
    echo 'client-lib/: nothing of recipes/ or compat/'
    failed=1
fi
# The proxy uses the network code without a client.
if grep -nE '#include "client-lib/(client\.h|session/)' client-lib/net/*.[ch]; then
    echo 'client-lib/net/: must not include client.h or session/'
    failed=1
fi
# These functions are missing from a supported C library, or differ there.
unportable='strerrordesc_np|strerror_r|gettid|tgkill|close_range|pidfd_open'
unportable="$unportable|[a-z_]+_clock(wait|lock)|backtrace|mallopt|malloc_trim"
# shellcheck disable=SC2086 # a list of directories
if grep -rnE --include='*.[ch]' "(^|[^a-z_])($unportable|fts_open)\\(" $checked |
    grep -v '^base/portable\.[ch]:'; then
    echo 'these calls are not portable: use base/portable.h'
    failed=1
fi
# Every header must be listed in a local.mk, or the release tarball will lack
# it.
listed=$(grep -ohE '[a-z][a-z0-9_./-]*\.h' Makefile.am $(find [a-z]* -name local.mk))
if find $(dirname -- */local.mk) -name '*.h' ! -name '*.pb-c.h' |
    grep -v '^tests/' | grep -vxF "$listed"; then
    echo 'no local.mk names them: a release lacks them'
    failed=1
fi
[ $failed = 0 ] && echo 'layers: ok'
exit $failed
