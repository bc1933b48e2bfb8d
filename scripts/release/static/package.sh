#!/bin/sh
# Writes the tarball, the list of linked libraries and the sources of the LGPL
# libraries to /build/results. Runs after programs.sh.
#
#   package.sh ARCH
set -eu
arch=$1
# shellcheck source=scripts/release/static/toolchain.sh
. /scripts/toolchain.sh

version=$(sed -n 's/^PACKAGE_VERSION = //p' /build/objects/Makefile)
name=corral-$version-linux-$arch
sources=corral-$version-lgpl-sources
components=/build/results/$name.components

# add_component SOURCE PACKAGE LICENSE: records a library and its license, and
# downloads its source if the license requires that.
add_component() {
    if [ "$2" = - ]; then
        debian=/build/libraries/$1/source/debian
        release=$(dpkg-parsechangelog -l "$debian/changelog" -S Version)
        cp "$debian/copyright" "$name/licenses/$1"
    else
        release=$(dpkg-query -W -f '${source:Version}' "$2:$debian_arch")
        cp "/usr/share/doc/$2/copyright" "$name/licenses/$1"
    fi
    printf '%s\t%s\t%s\tpkg:deb/debian/%s@%s?arch=source&distro=debian-13\n' \
        "$1" "$release" "$3" "$1" "$(echo "$release" | sed 's/+/%2B/g')" \
        >>"$components"
    case $3 in
        LGPL*) logged env -C "$sources" \
            apt-get source --download-only "$1=$release" ;;
    esac
}

add_components() {
    unknown=$(linked_archives | sed 's|.*/lib||; s/\.a$//' | sort -u)
    while read -r source package archives license; do
        case $source in '#'*) continue ;; esac
        if echo "$unknown" | grep -qxE "$archives"; then
            add_component "$source" "$package" "$license" </dev/null
            unknown=$(echo "$unknown" | sed -E "/^($archives)\$/d")
        fi
    done </scripts/components
    [ -z "$unknown" ] || {
        echo "cannot determine the license of the linked libraries: $unknown" \
            '(add them to scripts/release/static/components)' >&2
        exit 1
    }
    # Debian's copyright files refer to these texts.
    cp -rL /usr/share/common-licenses "$name/licenses"
}

# pack DIRECTORY: writes an archive that depends only on the files' contents.
pack() {
    tar --sort=name --format=gnu --owner=0 --group=0 --numeric-owner \
        --mode=u+w,go=rX --mtime="@$SOURCE_DATE_EPOCH" -c "$1"
}

rm -rf /build/package /build/results
mkdir -p /build/results "/build/package/$name/licenses" \
    "/build/package/$sources"
cd /build/package
cp -r /build/stage/usr/local/* /build/stage/etc /build/source/LICENSE "$name"
sed "s/@VERSION@/$version/g; s/@ARCH@/$arch/g" /scripts/README.in \
    >"$name/README"
add_components
awk -F '\t' '{ printf "    %-11s %-34s %s\n", $1, $2, $3 }' "$components" \
    >>"$name/README"
pack "$name" >"$name.tar"
gzip -9n <"$name.tar" >"/build/results/$name.tar.gz"
pack "$sources" >"/build/results/$sources.tar"
