#!/bin/sh
# Tests that layers.sh rejects forbidden includes and accepts all others. Each
# case runs in a source tree that contains a single file.
# Usage: test_layers.sh SOURCE_DIR
lint=$(cd "${1:-${srcdir:-.}}" && pwd)/tests/lint/layers.sh
tree=$(mktemp -d) || exit 99
trap 'rm -rf "$tree"' EXIT
failed=0

try() { # STATUS FILE INCLUDE
    mkdir -p "$tree/${2%/*}"
    echo "#include \"$3\"" >"$tree/$2"
    said=$("$lint" "$tree" 2>/dev/null)
    status=$?
    rm "$tree/$2"
    case $1:$status:$said in
        0:0:*) ;;
        1:1:*"$2:"*"$3"*) ;;
        *)
            echo "layers.sh: $2 includes \"$3\": status $status, not $1: $said"
            failed=1
            ;;
    esac
}

try 0 zab/common.c proto/peer.h
try 1 zab/common.c znode/tree.h
try 1 store/log.c replica/replica.h
try 0 server/loop/loop.c server/clients/clients.h
try 1 server/loop/loop.c server/clients/clients_internal.h
for topic in log maintenance process; do
    try 0 server/$topic/x.c server/$topic/x_internal.h
    try 1 server/$topic/x.c server/clients/clients_internal.h
done
try 1 server/loop/loop.c replica/clients/conn.h
for room in admin clients migrate peers sasl; do
    try 0 server/$room/x.c server/$room/x_internal.h
    try 0 server/$room/x.c server/config/config.h
    try 0 server/$room/x.c server/loop_input.h
    try 1 server/$room/x.c server/config/config_internal.h
    try 1 server/$room/x.c server/loop/loop.h
    for other in admin clients migrate peers sasl; do
        [ $other = $room ] || try 1 server/$room/x.c server/$other/$other.h
    done
done
try 1 server/config/keys.c server/view.h
try 0 server/boot.c server/membership/membership.h
try 1 server/boot.c server/membership/start.h
try 1 server/config/keys.c server/membership/membership.h
try 1 tools/corral/main.c server/config/config.h
try 1 tools/bench/run.c replica/replica.h
try 1 tools/bench/run.c tools/corral/text.h
try 0 replica/read/x.c proto/apache/txn.h
try 1 zab/common.c proto/apache/txn.h
try 1 server/history/x.c server/loop/loop.h
try 0 http/gateway/x.c admin/json.h
try 1 admin/x.c http/http.h
try 1 client-lib/session/conn.c admin/json.h
try 1 tools/guard/x.c tools/corral/cli.h
try 1 tools/corral/nodes/x.c tools/bench/bench.h
mkdir "$tree/made" && touch "$tree/made/local.mk"
try 1 made/up/x.c made/up
[ $failed = 0 ] && echo 'test_layers: ok'
exit $failed
