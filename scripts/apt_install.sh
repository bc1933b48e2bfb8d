#!/bin/sh
# Installs Debian packages without starting or enabling their services.
#
# Run as root: scripts/apt_install.sh PACKAGE...
set -eu
policy=/usr/sbin/policy-rc.d
preset=/run/systemd/system-preset/00-corral-install.preset
export DEBIAN_FRONTEND=noninteractive CORRAL_INSTALL=yes

clean_up() {
    rm -f $preset
    ! grep -qs CORRAL_INSTALL $policy || rm $policy
}
trap clean_up EXIT
trap 'exit 1' HUP INT TERM

# An existing policy is the administrator's decision, so it is left unchanged.
# The temporary policy applies only to this script's child processes, and is
# therefore harmless if a crash prevents the cleanup.
if [ ! -e $policy ] && [ ! -L $policy ]; then
    # shellcheck disable=SC2016 # expanded by the policy
    printf '#!/bin/sh\n[ -z "$CORRAL_INSTALL" ] || exit 101\n' >$policy
    chmod 755 $policy
fi
# Keep systemd from starting the new services at the next boot.
if [ -d /run/systemd/system ]; then
    mkdir -p ${preset%/*}
    echo 'disable *' >$preset
fi

# If the installation fails, remove the two usual causes and retry: an earlier
# installation was interrupted, or the package lists have never been fetched.
apt-get install -y --no-install-recommends "$@" || {
    dpkg --configure -a || true # apt-get adds any missing dependencies.
    apt-get update
    apt-get install -y --no-install-recommends "$@"
}
