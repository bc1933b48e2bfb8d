#!/bin/bash
# Compiles the libraries of which Debian has no suitable static build, from
# Debian's source packages, and installs them in /build/prefix. Runs in the
# system that system.py creates.
#
#   libraries.sh ARCH
set -eu
arch=$1
# shellcheck source=scripts/release/static/toolchain.sh
. /scripts/toolchain.sh
# The libraries do not depend on the commit, so that they can be reused.
export SOURCE_DATE_EPOCH=0

# Debian's build loads the legacy provider, which reads the key stores of
# Java 8, from a shared library, and finds the CA certificates only on Debian.
# The machine's openssl.cnf is ignored, because it is written for another build
# of OpenSSL. The last two lines of options omit what TLS does not need.
build_openssl() {
    ./Configure "linux-$arch" --prefix="$prefix" --libdir=lib \
        --openssldir=/etc/ssl enable-ec_nistp_64_gcc_128 \
        no-shared no-module no-dso no-engine no-autoload-config \
        no-apps no-docs no-tests no-makedepend no-async no-cmp no-cms no-comp \
        no-ct no-dtls no-quic no-srp no-srtp no-ssl-trace no-ts
    make -j"$jobs" build_libs
    make install_dev
}

# The plugins that the machine's krb5.conf names cannot be loaded. The
# krb5_cv_* and ac_cv_* results cannot be detected by a cross compiler.
build_krb5() {
    cd src
    autoreconf -f
    ./configure --build="$(gcc -dumpmachine)" --host="$host" \
        --prefix="$prefix" --sysconfdir=/etc --localstatedir=/var \
        --enable-static --disable-shared --disable-rpath --disable-nls \
        --disable-pkinit --without-keyutils --without-libedit \
        --without-system-verto --with-tls-impl=no ac_cv_search_dlopen=no \
        krb5_cv_attr_constructor_destructor=yes,yes ac_cv_func_regcomp=yes \
        ac_cv_printf_positional=yes
    parts='util/support util/et util/profile include lib/crypto lib/krb5
        lib/gssapi build-tools'
    for part in $parts; do
        make -C "$part" -j"$jobs"
    done
    make install-mkdirs
    for part in $parts; do
        make -C "$part" install
    done
}

build_cjson() {
    make -j"$jobs" libcjson.a CC="$CC" CFLAGS="$CFLAGS"
    install -D -t "$prefix/lib" libcjson.a
    install -D -t "$prefix/include/cjson" cJSON.h
}

# build NAME: builds a library, unless an earlier run has built the same
# version in the same way.
build() {
    directory=/build/libraries/$1
    inputs=$(
        apt-get source --print-uris -qq "$1"
        dpkg-query -W gcc-14 "libc6-dev:$debian_arch"
        declare -fp "build_$1"
        echo "$CFLAGS"
    )
    [ "$(cat "$directory/inputs" 2>/dev/null)" != "$inputs" ] || return 0
    echo "building $1"
    rm -rf "$directory"
    mkdir -p "$directory"
    cd "$directory"
    logged apt-get source --download-only "$1"
    logged dpkg-source -x ./*.dsc source
    cd source
    logged "build_$1"
    printf '%s\n' "$inputs" >"$directory/inputs"
}

build cjson
build openssl
build krb5
