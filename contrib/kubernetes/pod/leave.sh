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

# Prints one word for each other voter: "stays", "down", or "waits" if its pod is
# terminating but will wait for this one. Pods with higher ordinals stop first.
other_voters() { # TERMINATING_PODS
    members | grep -v :observer | while read -r id name _; do
        [ "$id" != $((ordinal + 1)) ] || continue
        if ! is_pod "$id" "$name"; then
            echo stays
        elif ! is_ready "$name"; then
            echo down
        elif ! echo "$1" | grep -qx "${name%%.*}"; then
            echo stays
        elif [ "$id" -le "$ordinal" ]; then
            echo waits
        else
            echo down
        fi &
    done
}

# Succeeds if the ensemble has a quorum only as long as this pod runs. Fails if
# waiting is pointless: the ensemble never tolerates a failure, all running pods
# are terminating, or the API rejects the request, as it does after uninstalling.
is_needed_for_quorum() {
    terminating=$(terminating_pods 2>/dev/null)
    [ $? != 22 ] || return 1 # curl's status for an HTTP error
    others=$(other_voters "$terminating")
    voters=$(($(echo "$others" | grep -c .) + 1))
    remaining=$(echo "$others" | grep -cv down)
    [ "$voters" -ge 3 ] && [ $((remaining * 2)) -le "$voters" ] &&
        echo "$others" | grep -q stays && is_active_voter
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

wait_for_quorum() {
    [ "$quorum_wait" -gt 0 ] && is_needed_for_quorum || return 0
    log_from_hook "$pod is waiting up to $quorum_wait s before it stops, because" \
        "the other pods would have no quorum"
    deadline=$(($(date +%s) + quorum_wait))
    while [ "$(date +%s)" -lt "$deadline" ]; do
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
    touch "$data/leaving" # The volume may be full.
    sleep 3               # Lets the Service stop sending new connections to this pod.
    exec </dev/null >/dev/null 2>&1 # Background commands must not prolong the hook.
    if [ -n "$configmap" ]; then
        remove_self remove_excess_members
        wait_for_quorum
    elif [ "$ordinal" -ge "$replicas" ]; then
        remove_self admin server remove --wait 15s $((ordinal + 1))
    fi
    return 0
}
