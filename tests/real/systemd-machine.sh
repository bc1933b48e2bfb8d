#!/bin/bash
# Boots a minimal Debian with systemd as process 1. Requires root, apt and
# debootstrap.
#
#   systemd-machine.sh DIR tools PACKAGE,...  creates the system in DIR/root
#   systemd-machine.sh DIR up                 boots the system
#   systemd-machine.sh DIR run COMMAND        runs a command in the system
#   systemd-machine.sh DIR down               cuts the power
#
# The system has its own namespaces and only a loopback interface, and the
# machine's sysctls are read-only in it. Each boot starts from DIR/root: changes
# go to an overlay, which the next boot discards.
set -eu
usage="usage: $0 DIR tools PACKAGE,...|up|run COMMAND|down"
self=$(realpath "$0")
mkdir -p "${1:?$usage}"
dir=$(realpath "$1") verb=${2:?$usage}
shift 2
root=$dir/root state=$dir/state

case $verb in
tools)
    packages=systemd,systemd-container,dbus,procps${1:+,$1}
    [ "$(cat "$dir/packages" 2>/dev/null)" != "$packages" ] || exit 0
    rm -rf "$root" "$dir/packages"
    # shellcheck disable=SC2016 # apt expands the variable.
    mirror=$(apt-get indextargets --format '$(REPO_URI)' 'Created-By: Packages' \
        'Label: Debian' | head -n 1)
    debootstrap --variant=minbase --include="$packages" \
        "$(sed -n 's/^VERSION_CODENAME=//p' /etc/os-release)" "$root" "$mirror"
    echo "$packages" >"$dir/packages"
    ;;
up)
    mkdir "$state" "$state"/{upper,work,root}
    group=$(findmnt -n -t cgroup2 -o TARGET | head -n 1)$(sed -n 's/^0:://p' /proc/self/cgroup)
    group=${group%/}/corral-systemd-$$
    mkdir "$group"
    echo "$group" >"$state/cgroup"
    (
        echo $BASHPID >"$group/cgroup.procs"
        exec setsid unshare --net --mount --cgroup --pid --fork --mount-proc "$self" "$dir" inside
    ) </dev/null >"$state/log" 2>&1 &
    echo $! >"$state/pid"
    for _ in $(seq 240); do
        sleep 0.5
        kill -0 $! || break
        case $("$self" "$dir" run systemctl is-system-running 2>&1) in
            running | degraded) exit ;;
        esac
    done
    tail "$state/log" >&2
    exit 1
    ;;
inside) # This is process 1 of the outer namespaces.
    [ $$ = 1 ]
    mount -t cgroup2 cgroup2 /sys/fs/cgroup
    mount -t tmpfs tmpfs /run
    mount -t overlay -o "lowerdir=$root,upperdir=$state/upper,workdir=$state/work" \
        overlay "$state/root"
    LD_LIBRARY_PATH=$root/usr/lib/$(uname -m)-linux-gnu/systemd \
        SYSTEMD_NSPAWN_UNIFIED_HIERARCHY=1 exec "$root/usr/bin/systemd-nspawn" \
        --directory "$state/root" --boot --register=no --keep-unit --private-network \
        --link-journal=no --resolv-conf=off --console=passive
    ;;
run)
    first=$(pgrep -x systemd -P "$(pgrep -P "$(cat "$state/pid")")")
    exec nsenter -t "$first" --net --mount --pid --uts --ipc --root --wd \
        env -i PATH=/usr/local/bin:/usr/sbin:/usr/bin "$@"
    ;;
down)
    if [ -e "$state/cgroup" ] && group=$(cat "$state/cgroup") && [ -d "$group" ]; then
        echo 1 >"$group/cgroup.kill"
        until grep -q 'populated 0' "$group/cgroup.events"; do sleep 0.2; done
        find "$group" -depth -type d -exec rmdir {} +
    fi
    rm -rf "$state"
    ;;
*)
    echo "$usage" >&2
    exit 2
    ;;
esac
