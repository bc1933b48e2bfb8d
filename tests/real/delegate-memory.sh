#!/bin/sh
# Makes the memory controller of cgroup v2 available to the tests in a
# privileged container. A cgroup that contains processes cannot delegate a
# controller, so the container's processes move to a child cgroup first.
set -eu
cd /sys/fs/cgroup
# The root cgroup of a machine has no memory.max, and must remain unchanged.
[ -e memory.max ] || exit 0
mkdir -p processes
pids=$(cat cgroup.procs)
for pid in $pids; do
    { echo "$pid" >processes/cgroup.procs; } 2>/dev/null || [ ! -e "/proc/$pid" ]
done
echo +memory >cgroup.subtree_control
