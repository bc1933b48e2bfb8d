#!/bin/sh
# Runs an ensemble on this machine in the foreground, on behalf of quickstart.
# It writes a zoo.cfg for each server, starts the servers, prints the connection
# string and the leader, and stops the servers on Ctrl-C.
#
#   scripts/ensemble.sh --bin CORRALD [--servers N] [--observers N]
#                       [--base-port P] [--data DIR]
#
# Server I uses client port P+I-1. Its quorum port is the client port plus 707,
# and its election port is the client port plus 1707. By default, the first
# server uses 2181, 2888 and 3888, and 8080 for HTTP. If DIR/extra.cfg exists,
# it is appended to each zoo.cfg. The exit status is 0 if every server shut down
# cleanly after Ctrl-C or SIGTERM.
set -u
root=$(cd "$(dirname "$0")/.." && pwd)
# shellcheck source=scripts/common.sh
. "$root/scripts/common.sh"

bin=
servers=3
observers=0
base_port=2181
dir=./corral-data/ensemble

number() { # NAME TEXT LEAST MOST
    case $2 in
        '' | *[!0-9]* | ??????* | 0?*)
            die "invalid $1 value '$2': expected a number from $3 to $4" \
                "without leading zeros"
            ;;
    esac
    if [ "$2" -lt "$3" ] || [ "$2" -gt "$4" ]; then
        die "invalid $1 value '$2': must be between $3 and $4"
    fi
}

while [ $# -gt 0 ]; do
    [ $# -ge 2 ] || die "unknown option or missing value: $1"
    case $1 in
        --bin) bin=$2 ;;
        --servers) servers=$2 ;;
        --observers) observers=$2 ;;
        --base-port) base_port=$2 ;;
        --data) dir=$2 ;;
        *) die "unknown option: $1 (an ensemble accepts --servers," \
            "--observers, --base-port and --data)" ;;
    esac
    shift 2
done
[ -x "$bin" ] || die "invalid --bin value '$bin': not an executable file"
number --servers "$servers" 1 9
number --observers "$observers" 0 9
[ "$servers" -gt 1 ] || [ "$observers" = 0 ] ||
    die "--observers requires at least two servers"
all=$((servers + observers))
number --base-port "$base_port" 1 $((65535 - 1707 - all + 1))
bin=$(cd "$(dirname "$bin")" && pwd)/${bin##*/}
mkdir -p "$dir" || exit 1
dir=$(cd "$dir" && pwd)

# Prints a server's HTTP port. With the default base port, these start at 8080.
page_port() {
    port=$((base_port + 5898 + $1))
    [ $port -le 65535 ] || port=$((port - 10000))
    echo $port
}

client_port() {
    echo $((base_port + $1 - 1))
}

# Succeeds if a process listens on the given TCP port.
in_use() {
    hex=$(printf '%04X' "$1")
    cat /proc/net/tcp /proc/net/tcp6 2>/dev/null |
        awk -v port=":$hex" '$4 == "0A" &&
            substr($2, length($2) - 4) == port { found = 1 }
            END { exit !found }'
}

check_ports() {
    taken=
    for id in $(seq $all); do
        port=$(client_port "$id")
        for use in "0 client" "707 quorum" "1707 election"; do
            at=$((port + ${use%% *}))
            in_use $at &&
                taken="$taken $at (server $id, ${use#* });"
        done
    done
    [ -z "$taken" ] ||
        die "ports already in use:${taken%;}; use a different --base-port"
}

# Generates the secret with which the servers authenticate each other. Only a
# new ensemble gets a secret, because servers that have joined an existing
# ensemble would not know it.
create_secret() {
    [ ! -f "$dir/members" ] || return 0
    secret=$(od -An -N32 -tx1 /dev/urandom | tr -d ' \n')
    if [ ${#secret} != 64 ] ||
        ! (umask 077 && echo "$secret" >"$dir/quorum.secret"); then
        die "cannot generate $dir/quorum.secret"
    fi
}

# Exits if the data directory was created for a different number of servers or
# observers, because this script does not reconfigure an ensemble.
check_members() {
    if [ -f "$dir/members" ]; then
        read -r had_servers had_observers <"$dir/members"
        [ "$had_servers $had_observers" = "$servers $observers" ] ||
            die "$dir was created with --servers $had_servers" \
                "--observers $had_observers; use the same options, or a" \
                "different --data directory"
    else
        echo "$servers $observers" >"$dir/members"
    fi
}

write_configs() {
    for id in $(seq $all); do
        mkdir -p "$dir/$id/data" || exit 1
        echo "$id" >"$dir/$id/data/myid"
        {
            echo "# This file is overwritten at each start. To add settings,"
            echo "# put them in extra.cfg in the parent directory."
            printf 'dataDir=%s/%s/data\n' "$dir" "$id" | sed 's/\\/\\\\/g'
            [ ! -f "$dir/quorum.secret" ] ||
                printf 'quorumSecretFile=%s/quorum.secret\n' "$dir" |
                sed 's/\\/\\\\/g'
            echo "tickTime=2000"
            echo "initLimit=10"
            echo "syncLimit=5"
            # All clients share one address, and all servers share one disk.
            echo "maxClientCnxns=0"
            echo "diskReserve=2M"
            echo "preAllocSize=2048"
            echo "4lw.commands.whitelist=*"
            echo "admin.serverPort=$(page_port "$id")"
            for other in $(seq $all); do
                port=$(client_port "$other")
                role=participant
                [ "$other" -le "$servers" ] || role=observer
                printf 'server.%d=127.0.0.1:%d:%d:%s;127.0.0.1:%d\n' "$other" \
                    $((port + 707)) $((port + 1707)) $role "$port"
            done
            [ ! -f "$dir/extra.cfg" ] || cat "$dir/extra.cfg"
        } >"$dir/$id/zoo.cfg"
    done
}

# pid_1, pid_2, ... hold the servers' process IDs, or 0 after a server exits.
# They are accessed without subprocesses, which Ctrl-C could kill.
for id in $(seq $all); do
    eval "pid_$id=0"
done

is_running() { # ID
    eval "pid=\$pid_$1"
    # shellcheck disable=SC2154 # eval
    [ "$pid" != 0 ] && kill -0 "$pid" 2>/dev/null
}

# Waits for a server, clears its process ID and returns its exit status.
collect() { # ID
    eval "pid=\$pid_$1; pid_$1=0"
    wait "$pid"
}

start_all() {
    for id in $(seq $all); do
        log=$dir/$id/corrald.log
        [ ! -f "$log" ] || mv "$log" "$log.1"
        : >"$log"
        rm -f "$dir/$id/data/operator.auth"
        "$bin" "$dir/$id/zoo.cfg" >>"$log" 2>&1 </dev/null &
        eval "pid_$id=$!"
    done
}

# Announces each new leader, and suggests a command after the first election. It
# follows the log files, so it also covers servers that were restarted manually.
tell_leaders() {
    # Create the FIFO outside $dir, because a shared folder may not support
    # FIFOs.
    logs=$(mktemp -u)
    mkfifo "$logs" || exit 1
    tail -q -n +1 -F "$dir"/*/corrald.log >"$logs" 2>/dev/null &
    pid_tail=$!
    {
        # A write in this subshell does not raise SIGPIPE in the main shell.
        trap 'kill -s PIPE $$; exit' PIPE
        next="To check the ensemble, run this in another terminal:
    $(dirname "$bin")/corral -s $hosts status"
        # The shell filters the lines, because not every grep can flush each one.
        while read -r _ line; do
            case $line in
                'level=info event=role role=leading '*) ;;
                *) continue ;;
            esac
            line=${line#* leader=}
            say "server ${line%% *} is the leader${next:+
$next}"
            next=
        done
    } <"$logs" &
    pid_leaders=$!
}

# Reports each server that has exited, once, and fails if none is left. Ctrl-C
# may reach a server before it reaches this script, so the function waits
# briefly before it reports an exit.
look_after() {
    left=0
    for id in $(seq $all); do
        if is_running "$id"; then
            left=$((left + 1))
            continue
        fi
        [ "$pid" != 0 ] || continue
        nap 0.2
        [ -z "$stop" ] || return 0
        collect "$id"
        status=$?
        say "server $id exited with status $status; last lines of" \
            "$dir/$id/corrald.log:"
        tail -n 10 "$dir/$id/corrald.log" | sed 's/^/    /'
        say "To restart it, run: $bin $dir/$id/zoo.cfg" \
            ">>$dir/$id/corrald.log 2>&1"
    done
    # Ctrl-C can also kill seq, in which case no server has been counted.
    [ $left -gt 0 ] || [ -n "$stop" ]
}

# Sleeps in the background, so that a signal interrupts the wait immediately.
nap() { # SECONDS
    sleep "$1" &
    napping=$!
    wait $napping 2>/dev/null
    kill $napping 2>/dev/null
}

any_running() {
    for id in $(seq $all); do
        is_running "$id" && return 0
    done
    return 1
}

# Sends SIGTERM to all servers, and SIGKILL after 30 seconds. Succeeds if all
# servers exited cleanly.
stop_all() {
    trap '' INT TERM HUP PIPE
    trap - EXIT
    failed=0
    tenths=0
    for id in $(seq $all); do
        is_running "$id" && kill "$pid" 2>/dev/null
    done
    while any_running && [ $tenths -lt 300 ]; do
        nap 0.1
        tenths=$((tenths + 1))
    done
    for id in $(seq $all); do
        is_running "$id" && kill -9 "$pid" 2>/dev/null
        [ "$pid" != 0 ] || continue
        collect "$id"
        status=$?
        [ $status = 0 ] || {
            failed=1
            say "server $id exited with status $status (see" \
                "$dir/$id/corrald.log)"
        }
    done
    if [ -n "$pid_tail" ]; then
        kill "$pid_tail" 2>/dev/null
        wait "$pid_tail" "$pid_leaders" 2>/dev/null
        rm -f "$logs"
    fi
    return $failed
}

# Sets $fragment to the end of a URL that logs the browser in to server 1 as the
# operator. Waits up to 10 seconds for that server to write its password.
find_login_fragment() {
    fragment=
    tenths=0
    while [ ! -f "$dir/1/data/operator.auth" ] && [ -z "$stop" ] &&
        is_running 1 && [ $tenths -lt 100 ]; do
        nap 0.1
        tenths=$((tenths + 1))
    done
    [ ! -f "$dir/1/data/operator.auth" ] ||
        fragment=$(sed 's/^digest:/#login=/' "$dir/1/data/operator.auth")
}

say_how() {
    hosts=
    for id in $(seq $all); do
        hosts="$hosts${hosts:+,}127.0.0.1:$(client_port "$id")"
    done
    say "Starting an ensemble in $dir (voters: $servers," \
        "observers: $observers):"
    for id in $(seq $all); do
        role=
        [ "$id" -le "$servers" ] || role=" (observer)"
        say "    server $id$role: client address 127.0.0.1:$(client_port "$id")," \
            "log $dir/$id/corrald.log"
    done
    say "Connect to $hosts"
    find_login_fragment
    say "Web console of server 1: http://127.0.0.1:$(page_port 1)/$fragment"
    say "Press Ctrl-C to stop all servers."
}

create_secret
check_members
check_ports
write_configs
# Stop on SIGPIPE too, which means that the output is no longer being read.
stop=
trap 'stop=yes' INT TERM HUP PIPE
trap stop_all EXIT
pid_tail=
start_all
say_how
tell_leaders
while [ -z "$stop" ]; do
    nap 1
    [ -n "$stop" ] || look_after || die "all servers have exited"
done
say "stopping"
stop_all || exit 1
say "stopped"
