#!/bin/bash
# Runs a Docker engine for the tests: Debian's dockerd, containerd and runc, and
# Compose from conda-forge. Requires root, apt and micromamba.
#
#   docker-engine.sh DIR tools        unpacks the programs into DIR/tools
#   docker-engine.sh DIR up           starts the engine
#   docker-engine.sh DIR run COMMAND  runs a command in the engine's network,
#                                     with docker and docker-compose
#   docker-engine.sh DIR down         stops the engine and deletes its state
#
# The engine has its own network, mount, PID and cgroup namespaces. It has a
# private /run and no route to other machines, and the machine's sysctls are
# read-only in it. Memory and CPU limits are not enforced, because its cgroup
# has no controllers.
set -eu
usage="usage: $0 DIR tools|up|run COMMAND|down"
self=$(realpath "$0")
# shellcheck source=tests/real/namespaces.sh
. "${self%/*}/namespaces.sh"
mkdir -p "${1:?$usage}"
dir=$(realpath "$1") verb=${2:?$usage}
shift 2
tools=$dir/tools state=$dir/state
export PATH=$tools/bin:$tools/usr/sbin:$tools/usr/bin:$tools/sbin:$PATH
export DOCKER_HOST=unix:///run/docker.sock DOCKER_CONFIG=$state/client

case $verb in
tools)
    [ ! -e "$tools/complete" ] || exit 0
    rm -rf "$tools"
    mkdir -p "$tools/debs/partial" "$tools/bin"
    download() {
        apt-get -qq -y -o DPkg::Lock::Timeout=600 -o "Dir::Cache::archives=$tools/debs" \
            --download-only --reinstall --no-install-recommends \
            install docker.io containerd runc iptables tini
    }
    # The package lists may be missing or outdated.
    download || { apt-get -qq update && download; }
    for deb in "$tools"/debs/*.deb; do dpkg -x "$deb" "$tools"; done
    micromamba create -q -y -p "$tools/compose" -c conda-forge docker-compose
    ln -sf "$(find "$tools/compose" -name docker-compose -type f | head -n 1)" "$tools/bin/"
    for name in ip{,6}tables{,-save,-restore}; do
        ln -sf ../usr/sbin/xtables-nft-multi "$tools/bin/$name"
    done
    ln -sf ../usr/bin/tini-static "$tools/bin/docker-init"
    touch "$tools/complete"
    ;;
up)
    mkdir "$state"
    start_system docker inside
    await_system test -e "$state/isolated"
    await_system "$self" "$dir" run docker version
    ;;
inside) # This is process 1 of the namespaces.
    prepare_namespaces
    # containerd creates a directory in /opt, where Python may be installed too.
    mkdir -p /run/opt/{upper,work}
    mount -t overlay -o lowerdir=/opt,upperdir=/run/opt/upper,workdir=/run/opt/work overlay /opt
    : >"$state/resolv.conf"
    mount --bind "$state/resolv.conf" /etc/resolv.conf
    mount --make-rshared /
    echo "{\"deprecated-key-path\": \"$state/key.json\"}" >"$state/daemon.json"
    touch "$state/isolated"
    dockerd --config-file "$state/daemon.json" --data-root "$state/data" --group root \
        --exec-opt native.cgroupdriver=cgroupfs --oom-score-adjust 0 --dns 127.0.0.1 &
    reap_orphans
    ;;
run) enter_system "$@" ;;
down) stop_system ;;
*)
    echo "$usage" >&2
    exit 2
    ;;
esac
