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

# Succeeds if another voter will keep serving when this pod stops. Of several
# terminating pods, the pod with the highest ordinal stops first. The port is
# tested by name, so that a pod also counts as down while its DNS name is outdated.
will_remain() { # POD_STATES ID HOST ELECTION_PORT
    if [ -n "$1" ] && is_pod "$2" "$3"; then
        case $(echo "$1" | sed -n "s/^${3%%.*} //p") in
            ready) ;;
            terminating) [ "$2" -le "$ordinal" ] || return ;;
            *) return 1 ;;
        esac
    fi
    nc -z -w 2 "$3" "$4"
}

count_remaining_voters() { # POD_STATES
    members | grep -v ":observer\|^$((ordinal + 1)) " | tr ':;' '  ' |
        while read -r id name _ port _; do
            { will_remain "$1" "$id" "$name" "$port" && echo "$id"; } &
        done | wc -l
}

# Succeeds if the StatefulSet has been deleted or scaled to zero.
is_shutting_down() {
    count=$(desired_replicas)
    [ $? = "$api_denied" ] || [ "$count" = 0 ]
}

# Succeeds if the ensemble has a quorum only as long as this pod runs. Fails if
# waiting is pointless: all ready pods are terminating, the StatefulSet is gone, or
# the ensemble never tolerates a failure.
is_needed_for_quorum() {
    # After an error, the last states apply. A rollback to an older chart,
    # however, revokes the permission to read the states for good.
    if latest=$(pod_states); then
        states=$latest
        echo "$states" | grep -v "^$pod " | grep -q ' ready$' || return
    else
        [ $? != "$api_denied" ] || states=
        ! is_shutting_down || return
    fi
    voters=$(members | grep -cv :observer)
    [ "$voters" -ge 3 ] &&
        [ $(($(count_remaining_voters "${states-}") * 2)) -le "$voters" ] &&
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
