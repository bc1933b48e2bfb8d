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
# shellcheck source=tests/real/namespaces.sh
. "${self%/*}/namespaces.sh"
mkdir -p "${1:?$usage}"
dir=$(realpath "$1") verb=${2:?$usage}
shift 2
root=$dir/root state=$dir/state

has_booted() {
    "$self" "$dir" run systemctl is-system-running | grep -qxE 'running|degraded'
}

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
    start_system systemd inside
    await_system has_booted
    ;;
inside) # This is process 1 of the outer namespaces.
    [ $$ = 1 ] || exit 1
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
down) stop_system ;;
*)
    echo "$usage" >&2
    exit 2
    ;;
esac
