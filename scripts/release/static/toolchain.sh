# shellcheck shell=sh disable=SC2034,SC2154
# Selects the compiler for $arch, and defines the functions that the steps share.

host=$arch-linux-gnu
prefix=/build/prefix
jobs=$(nproc)
case $arch in
    x86_64) debian_arch=amd64 branch_protection=-fcf-protection ;;
    aarch64) debian_arch=arm64 branch_protection=-mbranch-protection=standard ;;
esac
export CC="$host-gcc" AR="$host-ar" RANLIB="$host-ranlib"
# These are the hardening flags that configure selects for Corral.
export CFLAGS="-O2 -fstack-protector-strong -fstack-clash-protection \
$branch_protection -D_FORTIFY_SOURCE=3"

# Prints the path of each library from which the linker has used code.
linked_archives() {
    sed -n 's|^\(/.*\.a\)(.*|\1|p' /build/objects/maps/corral*.map | sort -u
}

# logged COMMAND...: runs a command, and prints its output only if it fails.
logged() {
    # A condition such as "||" would disable "set -e" in a shell function.
    set +e
    (
        set -e
        "$@"
    ) >/build/step.log 2>&1
    status=$?
    set -e
    [ $status = 0 ] || {
        tail -n 60 /build/step.log >&2
        echo "cannot build the static programs: $1 failed" >&2
        exit 1
    }
}
