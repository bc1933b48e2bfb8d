AC_PREREQ([2.71])
AC_INIT([corral], [0.4.0], [], [corral])
AC_CONFIG_AUX_DIR([build-aux])
AC_CONFIG_MACRO_DIRS([m4])
AC_CONFIG_SRCDIR([zab/zab.h])
AM_INIT_AUTOMAKE([1.16 foreign subdir-objects tar-pax -Wall -Wno-portability])
AM_SILENT_RULES([yes])
AC_CONFIG_HEADERS([config.h])

AC_PROG_CC
AM_PROG_AR
AC_CHECK_TOOL([OBJCOPY], [objcopy], [objcopy])
LT_INIT
AC_PROG_SED
PKG_PROG_PKG_CONFIG([0.29])
PKG_INSTALLDIR

AC_CANONICAL_HOST
AS_CASE([$host_os], [linux*], [],
    [AC_MSG_ERROR([Corral runs on Linux (fallocate, eventfd, accept4)])])

# Options
AC_ARG_ENABLE([werror],
    [AS_HELP_STRING([--enable-werror],
        [warnings stop the build, as they do in runtests])])
AC_ARG_ENABLE([sanitize],
    [AS_HELP_STRING([--enable-sanitize=LIST],
        [build with sanitizers: address,undefined or thread])])
AC_ARG_ENABLE([fuzz],
    [AS_HELP_STRING([--enable-fuzz],
        [build the libFuzzer targets (clang only)])])
AC_ARG_ENABLE([coverage],
    [AS_HELP_STRING([--enable-coverage], [build for gcov])])
AC_ARG_ENABLE([lto],
    [AS_HELP_STRING([--disable-lto],
        [link corrald without optimizing across its files])])
AC_ARG_ENABLE([zookeeper-compat],
    [AS_HELP_STRING([--enable-zookeeper-compat],
        [install libzookeeper_mt and libzookeeper_st, drop-ins for Apache's])])
AC_ARG_WITH([systemdsystemunitdir],
    [AS_HELP_STRING([--with-systemdsystemunitdir=DIR],
        [where the unit corral.service goes [PREFIX/lib/systemd/system]])],
    [], [with_systemdsystemunitdir='${prefix}/lib/systemd/system'])
AC_SUBST([systemdsystemunitdir], [$with_systemdsystemunitdir])
AC_ARG_ENABLE([tests],
    [AS_HELP_STRING([--disable-tests], [no unit tests: Criterion not needed])])

# Compiler flags: ours are strict, those of tests and generated code plain.
CORRAL_CHECK_CFLAGS([CORRAL_WARNINGS], [ \
    -Wall -Wextra -Wpedantic -Wshadow -Wconversion -Wsign-conversion \
    -Wstrict-prototypes -Wmissing-prototypes -Wold-style-definition \
    -Wpointer-arith -Wcast-align -Wcast-qual -Wwrite-strings -Wvla -Wundef \
    -Wformat=2 -Wimplicit-fallthrough -Wnull-dereference -Wdouble-promotion \
    -Wlogical-op -Wduplicated-cond -Wduplicated-branches])
CORRAL_CHECK_CFLAGS([CORRAL_CODE], [ \
    -std=c11 -fno-common -fno-strict-aliasing -fno-omit-frame-pointer \
    -fstack-protector-strong])
AS_IF([test "x$enable_werror" = xyes], [CORRAL_WERROR=-Werror])
AC_SUBST([CORRAL_WERROR])

AS_IF([test -n "$enable_sanitize" && test "x$enable_sanitize" != xno], [
    CORRAL_SANITIZE="-fsanitize=$enable_sanitize -fno-sanitize-recover=all"
    sanitized=yes], [sanitized=no])
AS_IF([test "x$enable_coverage" = xyes], [CORRAL_COVERAGE="--coverage"])
AS_IF([test "x$sanitized" = xno && test "x$enable_coverage" != xyes],
    [CORRAL_FORTIFY="-U_FORTIFY_SOURCE -D_FORTIFY_SOURCE=2"])
# corrald alone is optimized across files; all else links the same objects'
# ordinary code, and quickly. Clang has no such objects.
AS_IF([test "x$enable_lto" != xno && test "x$sanitized" = xno &&
        test "x$enable_coverage" != xyes && test "x$enable_fuzz" != xyes], [
    AC_MSG_CHECKING([whether $CC optimizes across files])
    saved_CFLAGS=$CFLAGS
    CFLAGS="$CFLAGS -Werror -flto=auto -ffat-lto-objects"
    AC_LINK_IFELSE([AC_LANG_PROGRAM([], [])], [lto=yes], [lto=no])
    CFLAGS=$saved_CFLAGS
    AC_MSG_RESULT([$lto])])
AS_IF([test "x$lto" = xyes], [
    CORRAL_LTO_OBJECTS="-flto -ffat-lto-objects"
    CORRAL_LTO="-flto=auto"
    CORRAL_NO_LTO="-fno-lto"])
AC_SUBST([CORRAL_LTO_OBJECTS])
AC_SUBST([CORRAL_LTO])
AC_SUBST([CORRAL_NO_LTO])
AC_SUBST([CORRAL_SANITIZE])
AC_SUBST([CORRAL_COVERAGE])
AC_SUBST([CORRAL_FORTIFY])
AM_CONDITIONAL([SANITIZED], [test "x$sanitized" = xyes])
AM_CONDITIONAL([SANITIZE_THREAD],
    [AS_CASE([$enable_sanitize], [*thread*], [true], [false])])

# Libraries
PKG_CHECK_MODULES([EVENT], [libevent_core >= 2.1])
PKG_CHECK_MODULES([EDIT], [libedit >= 3.1])
PKG_CHECK_MODULES([CJSON], [libcjson >= 1.7])
PKG_CHECK_MODULES([ZLIB], [zlib >= 1.2.9])
PKG_CHECK_MODULES([PROTOBUF_C], [libprotobuf-c >= 1.4])
PKG_CHECK_MODULES([CRYPTO], [libcrypto >= 3.0])
PKG_CHECK_MODULES([SSL], [libssl >= 3.0 libcrypto >= 3.0])
PKG_CHECK_MODULES([GSASL], [libgsasl >= 2.2])
PKG_CHECK_MODULES([GSSAPI], [krb5-gssapi])
AC_PATH_PROG([PROTOC_C], [protoc-c])
AS_IF([test -z "$PROTOC_C"], [AC_MSG_ERROR([protoc-c is missing])])
# LevelDB has no .pc file.
AC_CHECK_HEADER([leveldb/c.h], [], [AC_MSG_ERROR([leveldb/c.h is missing])])
AC_CHECK_LIB([leveldb], [leveldb_open], [LEVELDB_LIBS=-lleveldb],
    [AC_MSG_ERROR([libleveldb is missing])])
AC_SUBST([LEVELDB_LIBS])
# Nor does snappy, which LevelDB uses too.
AC_CHECK_HEADER([snappy-c.h], [], [AC_MSG_ERROR([snappy-c.h is missing])])
AC_CHECK_LIB([snappy], [snappy_uncompress], [SNAPPY_LIBS=-lsnappy],
    [AC_MSG_ERROR([libsnappy is missing])])
AC_SUBST([SNAPPY_LIBS])

# Apache's C client, beside which ours is measured. Optional. Past libtool, which
# would take our own libzookeeper_mt.la for it.
AC_CHECK_HEADER([zookeeper/zookeeper.h],
    [AC_CHECK_LIB([zookeeper_mt], [zookeeper_init], [apache_client=yes])])
AC_SUBST([APACHE_CLIENT_LIBS], [-Wl,-lzookeeper_mt])
AM_CONDITIONAL([APACHE_CLIENT], [test "x$apache_client" = xyes])

AS_IF([test "x$enable_tests" != xno],
    [PKG_CHECK_MODULES([CRITERION], [criterion >= 2.4], [],
        [AC_MSG_ERROR([Criterion is missing, which the unit tests need. Install \
it (Debian: libcriterion-dev), or build without them: configure \
--disable-tests])])])
AM_CONDITIONAL([UNIT_TESTS], [test "x$enable_tests" != xno])

AS_IF([test "x$enable_fuzz" = xyes], [
    saved_CFLAGS=$CFLAGS
    CFLAGS="$CFLAGS -fsanitize=fuzzer-no-link"
    AC_COMPILE_IFELSE([AC_LANG_PROGRAM([], [])], [],
        [AC_MSG_ERROR([--enable-fuzz needs clang: configure CC=clang])])
    CFLAGS=$saved_CFLAGS
    CORRAL_FUZZ="-fsanitize=fuzzer-no-link"])
AC_SUBST([CORRAL_FUZZ])
AM_CONDITIONAL([FUZZ], [test "x$enable_fuzz" = xyes])

AM_CONDITIONAL([ZOOKEEPER_COMPAT],
    [test "x$enable_zookeeper_compat" = xyes])

AC_CONFIG_FILES([Makefile corral.pc libcorral.pc])
AC_OUTPUT
