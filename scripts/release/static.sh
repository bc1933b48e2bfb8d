#!/bin/sh
# Builds Corral's static programs from a source tarball. Run as root on Debian,
# with an APT mirror that also serves debian-security, as deb.debian.org does.
#
#   scripts/release/static.sh ARCH SOURCE_TARBALL WORK_DIR OUT_DIR
#
# ARCH is x86_64 or aarch64. SOURCE_DATE_EPOCH must be the time of the commit.
# Later builds reuse the libraries in WORK_DIR. These files are written to
# OUT_DIR:
#
#   corral-VERSION-linux-ARCH.tar.gz      the programs and their documentation
#   corral-VERSION-linux-ARCH.components  the name, version, license and package
#                                         URL of each linked library
#   corral-VERSION-lgpl-sources.tar       the sources that the LGPL requires a
#                                         publisher to offer
set -eu
root=$(cd "$(dirname "$0")/../.." && pwd)
# shellcheck source=scripts/common.sh
. "$root/scripts/common.sh"

[ $# = 4 ] || die 'expected the arguments ARCH SOURCE_TARBALL WORK_DIR OUT_DIR'
arch=$1 tarball=$2 work=$3 out=$4
case $arch in
    x86_64 | aarch64) ;;
    *) die "unknown architecture '$arch': expected x86_64 or aarch64" ;;
esac
case ${SOURCE_DATE_EPOCH-} in
    '' | *[!0-9]*) die 'SOURCE_DATE_EPOCH is missing or invalid' \
        '(set it to the output of: git log -1 --format=%ct)' ;;
esac
[ -f "$tarball" ] || die "cannot find the source tarball $tarball"
[ "$(id -u)" = 0 ] || die 'cannot create a Debian system: run as root'
need debootstrap

umask 022
rm -rf "$work/$arch/source"
mkdir -p "$work/$arch/source" "$out"
tar -xzf - --no-same-owner --strip-components=1 -C "$work/$arch/source" \
    <"$tarball"
[ -x "$work/$arch/source/configure" ] ||
    die "$tarball has no configure script (use the result of 'make dist')"

# shellcheck disable=SC2016 # the inner shell's variables
"$root/scripts/release/static/system.py" "$arch" "$work" \
    env SOURCE_DATE_EPOCH="$SOURCE_DATE_EPOCH" sh -euc '
        /scripts/libraries.sh "$0"
        /scripts/programs.sh "$0"
        /scripts/package.sh "$0"' "$arch"
cp "$work/$arch"/results/* "$out"
