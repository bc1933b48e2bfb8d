# shellcheck shell=bash
# Starts, enters and stops the namespaces in which the scripts of this directory
# run a real system. The caller sets $dir, $state and $self (its own path). A
# caller that uses prepare_namespaces also sets $tools.
# shellcheck disable=SC2154 # The caller sets the variables.

# Repeats a command until it succeeds, for at most five minutes.
await() {
    local end=$((SECONDS + 300))
    while [ $SECONDS -lt $end ]; do
        "$@" >/dev/null 2>&1 && return
        sleep 0.5
    done
    echo "$0: timed out waiting for: $* (the logs are in $state)" >&2
    return 1
}

# Runs a subcommand of the caller as process 1 of new namespaces.
isolate() { # CGROUP SUBCOMMAND...
    mkdir -p "$1"
    echo $BASHPID >"$1/cgroup.procs"
    shift
    exec setsid unshare --net --mount --pid --uts --ipc --cgroup --fork \
        --mount-proc "$self" "$dir" "$@" </dev/null
}

# Starts a subcommand in new namespaces and in a new cgroup below the current
# one. Its output goes to $state/log.
start_system() { # NAME SUBCOMMAND
    local cgroup
    cgroup=$(findmnt -n -t cgroup2 -o TARGET | head -n 1)
    cgroup=$cgroup$(sed -n 's/^0:://p' /proc/self/cgroup)
    echo "${cgroup%/}/corral-$1-$$" >"$state/cgroup"
    isolate "$(cat "$state/cgroup")" "$2" >"$state/log" 2>&1 &
    echo $! >"$state/pid"
}

# Waits until a command succeeds. Fails at once if the system has exited.
await_system() { # COMMAND...
    local end=$((SECONDS + 300))
    while [ $SECONDS -lt $end ] && kill -0 "$(cat "$state/pid")"; do
        "$@" >/dev/null 2>&1 && return
        sleep 0.5
    done
    echo "$0: the system did not start; its log ends with:" >&2
    tail "$state/log" >&2
    return 1
}

# Replaces this shell with a command in the namespaces of start_system.
enter_system() { # COMMAND...
    local init
    init=$(pgrep -P "$(cat "$state/pid")")
    echo $$ >"$(cat "$state/cgroup")/cgroup.procs"
    exec nsenter -t "$init" --net --mount --pid --uts --ipc --cgroup \
        --wdns="$PWD" "$@"
}

# Gives new namespaces a private /run and makes the machine's sysctls read-only
# in them.
prepare_namespaces() {
    local libs
    [ $$ = 1 ] || exit 1 # Refuses to change the mounts of the machine itself.
    libs=$tools/usr/lib/$(uname -m)-linux-gnu
    export LD_LIBRARY_PATH=$libs:$tools/lib/${libs##*/}
    export XTABLES_LIBDIR=$libs/xtables
    mount --bind /proc/sys /proc/sys
    mount --bind /proc/sys/net /proc/sys/net # These belong to the namespace.
    mount -o remount,bind,ro /proc/sys
    mount -t sysfs -o ro sysfs /sys
    mount -t cgroup2 cgroup2 /sys/fs/cgroup
    mount -t tmpfs tmpfs /run
    ip link set lo up
}

# Never returns. Process 1 must wait for the processes that it inherits.
reap_orphans() {
    while :; do
        sleep 3600 &
        wait $!
    done
}

kill_cgroup() { # CGROUP
    echo 1 >"$1/cgroup.kill"
    await grep -q 'populated 0' "$1/cgroup.events"
    find "$1" -depth -type d -exec rmdir {} +
}

# Kills every process of the system and deletes its state.
stop_system() {
    if [ -e "$state/cgroup" ] && [ -d "$(cat "$state/cgroup")" ]; then
        kill_cgroup "$(cat "$state/cgroup")"
    fi
    rm -rf "$state"
}
