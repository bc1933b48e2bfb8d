#!/bin/sh
# Builds the static programs from /build/source, and installs them with their
# documentation in /build/stage. Runs after libraries.sh.
#
#   programs.sh ARCH
set -eu
arch=$1
# shellcheck source=scripts/release/static/toolchain.sh
. /scripts/toolchain.sh

defined_symbols() {
    "$host-nm" --quiet --extern-only --defined-only --just-symbols "$@" |
        sort -u
}

# hide_internals NAME PATTERN: copies Debian's libNAME.a to $prefix, and hides
# all symbols that do not match. Unlike a shared library, the archive exposes
# internal names such as map_init() and base64_encode(), which Corral also uses.
hide_internals() {
    "$host-ld" -r -o "$1.o" --whole-archive "/usr/lib/$host/lib$1.a"
    defined_symbols "$1.o" | grep -xE "$2" >"$1.symbols"
    "$host-objcopy" --keep-global-symbols="$1.symbols" "$1.o"
    rm -f "$prefix/lib/lib$1.a"
    "$AR" crD "$prefix/lib/lib$1.a" "$1.o"
    rm "$1.o"
}

# Corral's configure selects the hardening flags and link-time optimization.
# Debian's GNU SASL calls the standard GSSAPI, which MIT Kerberos provides here.
# The linker writes a map of each program for package.sh.
configure() {
    mkdir maps
    # shellcheck disable=SC2086 # several flags
    $CC $CFLAGS -Wall -Wextra -Werror -c /scripts/libc.c
    ../source/configure --build="$(gcc -dumpmachine)" --host="$host" \
        --prefix=/usr/local --sysconfdir=/etc --with-sasl=linked \
        --disable-tests --disable-shared --disable-dependency-tracking \
        CC="$CC -static-pie" CFLAGS=-O2 CPPFLAGS="-isystem $prefix/include" \
        LDFLAGS="-L$prefix/lib -L/usr/lib/gcc/$host/14 -Wl,-Map=$PWD/maps \
            -Wl,$PWD/libc.o,--wrap=__libc_dlopen_mode \
            -Wl,--wrap=backtrace_symbols_fd" \
        LIBS='-lsnappy -lstdc++ -lresolv -lm' \
        PKG_CONFIG='pkgconf --static' \
        PKG_CONFIG_LIBDIR="$prefix/lib/pkgconfig:/usr/lib/$host/pkgconfig" \
        GSASL_LIBS="$prefix/lib/libgsasl.a -lidn -lntlm" \
        EDIT_LIBS="$prefix/lib/libedit.a -ltinfo -lbsd -lmd" \
        CJSON_CFLAGS="-isystem $prefix/include/cjson" CJSON_LIBS=-lcjson \
        GSSAPI_LIBS='-lgssapi_krb5 -lkrb5 -lk5crypto -lcom_err -lkrb5support'
}

# The programs keep their symbols, so that a backtrace can be decoded.
install_programs() {
    make -j"$jobs" proto/peer.pb-c.h proto/record.pb-c.h
    make -j"$jobs" DESTDIR=/build/stage \
        install-binPROGRAMS install-man1 install-man8 \
        install-dist_bashcompletionDATA install-dist_pkglibexecSCRIPTS \
        install-pkglibexecPROGRAMS install-exec-local \
        install-systemdsystemunitDATA install-sysusersDATA install-data-local \
        contrib/systemd/zoo.cfg
    make DESTDIR=/build/stage install-data-hook
    # Automake installs libcorral together with the programs.
    rm /build/stage/usr/local/lib/libcorral.*
    "$host-strip" --strip-debug /build/stage/usr/local/bin/* \
        /build/stage/usr/local/libexec/corral/corral-scripts
}

# The linker does not always report a name that is defined twice. A library may
# then call a function of Corral instead of its own.
check_symbols() {
    # shellcheck disable=SC2046 # several files
    defined_symbols $(find . -name '*.o') >corral.symbols
    # shellcheck disable=SC2046
    defined_symbols $(linked_archives) | comm -12 - corral.symbols >conflicts
    [ ! -s conflicts ] || {
        echo 'Corral and a library both define these names (rename them):'
        cat conflicts
        return 1
    }
}

echo 'building Corral'
rm -rf /build/objects /build/stage
mkdir /build/objects
cd /build/objects
logged hide_internals edit 'el_.*|history|history_init|history_end'
logged hide_internals gsasl 'gsasl_.*'
logged configure
logged install_programs
logged check_symbols
