# shellcheck shell=sh
# Implements the preStop hook, which keeps a pod from stopping too early.
# shellcheck disable=SC2154 # corral-pod sets the variables.

# Succeeds if the local server is serving as a voter, or does so again after a
# short election.
is_active_voter() {
    for _ in 1 2 3; do
        case $(local_role) in
            leader | follower) return ;;
            ?*) return 1 ;;
        esac
        [ "$(local_health wait_code)" != removed ] || return 1
        sleep 1
    done
    return 1
}

# Asks by name, so that a pod also counts as down while its DNS name is outdated.
# /readyz needs no credentials under any security settings.
is_ready() { # HOST
    curl --fail --silent --noproxy '*' --max-time 2 --header 'Host: localhost' \
        "http://$1:8080/readyz?exclude=disk" >/dev/null
}

# Prints the IDs of the other voters that will keep running if this pod stops.
# Of several terminating pods, the pod with the highest ordinal stops first.
remaining_voters() { # POD_STATES
    members | grep -v :observer | while read -r id name _; do
        if ! is_pod "$id" "$name"; then
            echo "$id"
        elif [ "$id" -le "$ordinal" ] || { [ "$id" != $((ordinal + 1)) ] &&
            ! echo "$1" | grep -qx "${name%%.*} terminating"; }; then
            is_ready "$name" && echo "$id"
        fi &
    done
}

# Succeeds if the ensemble has a quorum only as long as this pod runs. Fails if
# waiting is pointless: all ready pods are terminating, the StatefulSet is gone, or
# the ensemble never tolerates a failure.
is_needed_for_quorum() {
    states=$(pod_states)
    case $? in
        0) echo "$states" | grep -v "^$pod " | grep -q ' ready$' || return ;;
        # The API rejects the request after uninstalling, but also during a rollback
        # to a chart whose Role lacks the permission.
        22) [ "$(desired_replicas || echo 0)" -gt 0 ] || return ;;
    esac
    voters=$(members | grep -cv :observer)
    [ "$voters" -ge 3 ] &&
        [ $(($(remaining_voters "$states" | wc -l) * 2)) -le "$voters" ] &&
        is_active_voter
}

# Runs a command that removes this server. Returns as soon as the server has been
# removed, because the removal also closes the command's connection.
remove_self() { # COMMAND...
    "$@" &
    while kill -0 $! 2>/dev/null && [ "$(local_health wait_code)" != removed ]; do
        sleep 0.2
    done
}

# Kubernetes discards the output of a hook, so this writes to the server's log.
log_from_hook() {
    log "$@" 2>>"/proc/$(cat "$data/pid")/fd/2"
}

wait_for_quorum() { # DEADLINE
    [ "$quorum_wait" -gt 0 ] && is_needed_for_quorum || return 0
    log_from_hook "$pod is waiting up to $quorum_wait s before it stops, because" \
        "the other pods would have no quorum"
    while [ "$(date +%s)" -lt "$1" ]; do
        sleep 1
        remove_self remove_excess_members
        is_needed_for_quorum || return 0
    done
    log_from_hook "$pod is stopping although the other pods have no quorum" \
        "without it, because $quorum_wait s have passed"
}

# A pod that is being scaled away must give up its vote before it stops, because
# the remaining pods might not form a quorum of the old membership.
leave() {
    set +e
    deadline=$(($(date +%s) + quorum_wait))
    touch "$data/leaving" # The volume may be full.
    sleep 3               # Lets the Service stop sending new connections to this pod.
    exec </dev/null >/dev/null 2>&1 # Background commands must not prolong the hook.
    if [ -n "$configmap" ]; then
        remove_self remove_excess_members
        wait_for_quorum "$deadline"
    elif [ "$ordinal" -ge "$replicas" ]; then
        remove_self admin server remove --wait 15s $((ordinal + 1))
    fi
    return 0
}
