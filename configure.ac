AC_PREREQ([2.69])
AC_INIT([corral], [0.8.0], [], [corral])
AC_CONFIG_AUX_DIR([build-aux])
AC_CONFIG_MACRO_DIRS([scripts/m4])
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
    [AC_MSG_ERROR([unsupported operating system: Corral requires Linux])])

# Options
AC_ARG_ENABLE([werror],
    [AS_HELP_STRING([--enable-werror],
        [treat compiler warnings as errors, as runtests does])])
AC_ARG_ENABLE([sanitize],
    [AS_HELP_STRING([--enable-sanitize=LIST],
        [build with sanitizers: address,undefined or thread])])
AC_ARG_ENABLE([fuzz],
    [AS_HELP_STRING([--enable-fuzz],
        [build the libFuzzer targets (clang only)])])
AC_ARG_ENABLE([coverage],
    [AS_HELP_STRING([--enable-coverage], [build with coverage instrumentation for gcov])])
AC_ARG_ENABLE([lto],
    [AS_HELP_STRING([--disable-lto],
        [build corrald without link-time optimization])])
AC_ARG_ENABLE([zookeeper-compat],
    [AS_HELP_STRING([--enable-zookeeper-compat],
        [install libzookeeper_mt and libzookeeper_st, drop-in replacements for
         the Apache ZooKeeper C client])])
AC_ARG_WITH([systemdsystemunitdir],
    [AS_HELP_STRING([--with-systemdsystemunitdir=DIR],
        [directory for the systemd unit corral.service (default:
         PREFIX/lib/systemd/system)])],
    [], [with_systemdsystemunitdir='${prefix}/lib/systemd/system'])
AC_SUBST([systemdsystemunitdir], [$with_systemdsystemunitdir])
AC_ARG_ENABLE([tests],
    [AS_HELP_STRING([--disable-tests],
        [do not build the unit tests, so that Criterion is not needed])])
AC_ARG_ENABLE([server],
    [AS_HELP_STRING([--disable-server],
        [build only libcorral and the client tools, which do not need LevelDB
         or Snappy; implies --disable-tests])])
AC_ARG_ENABLE([programs],
    [AS_HELP_STRING([--disable-programs],
        [build only libcorral, which needs only libevent and OpenSSL; implies
         --disable-server])])
AC_ARG_WITH([sasl],
    [AS_HELP_STRING([--without-sasl],
        [build without SASL authentication, so that GNU SASL and Kerberos are
         not needed; implies --disable-tests])
AS_HELP_STRING([--with-sasl=linked],
        [link the client to GNU SASL and Kerberos instead of loading them on
         first use, which a static program cannot do])])
AS_IF([test "x$enable_programs" = xno], [
    AS_IF([test "x$enable_server" = xyes], [AC_MSG_ERROR([--disable-programs \
also disables the server: omit one of the two options])])
    enable_server=no])
AS_IF([test "x$enable_server" = xno || test "x$with_sasl" = xno], [
    AS_IF([test "x$enable_tests" = xyes], [AC_MSG_ERROR([the unit tests need \
the server and SASL: omit --enable-tests])])
    enable_tests=no])
AM_CONDITIONAL([PROGRAMS], [test "x$enable_programs" != xno])
AM_CONDITIONAL([SERVER], [test "x$enable_server" != xno])

# Compiler flags. The strict warnings do not apply to tests or generated code.
CORRAL_CHECK_CFLAGS([CORRAL_WARNINGS], [ \
    -Wall -Wextra -Wpedantic -Wshadow -Wconversion -Wsign-conversion \
    -Wstrict-prototypes -Wmissing-prototypes -Wold-style-definition \
    -Wpointer-arith -Wcast-align -Wcast-qual -Wwrite-strings -Wvla -Wundef \
    -Wformat=2 -Wimplicit-fallthrough -Wnull-dereference -Wdouble-promotion \
    -Wlogical-op -Wduplicated-cond -Wduplicated-branches])
CORRAL_CHECK_CFLAGS([CORRAL_CODE], [ \
    -std=c11 -fno-common -fno-strict-aliasing -fno-omit-frame-pointer])
AS_IF([test "x$enable_werror" = xyes], [CORRAL_WERROR=-Werror])
AC_SUBST([CORRAL_WERROR])

AS_IF([test -n "$enable_sanitize" && test "x$enable_sanitize" != xno], [
    CORRAL_SANITIZE="-fsanitize=$enable_sanitize -fno-sanitize-recover=all"
    sanitized=yes], [sanitized=no])
AS_IF([test "x$enable_coverage" = xyes], [CORRAL_COVERAGE="--coverage"])
AS_IF([test "x$sanitized" = xno && test "x$enable_coverage" != xyes],
    [fortify=yes], [fortify=no])
CORRAL_HARDENING([$fortify])
# Only corrald uses link-time optimization. The objects also contain regular
# code ("fat" objects), so that other programs link quickly without it. Clang
# does not support such objects.
AS_IF([test "x$enable_lto" != xno && test "x$sanitized" = xno &&
        test "x$enable_coverage" != xyes && test "x$enable_fuzz" != xyes], [
    AC_MSG_CHECKING([whether $CC supports link-time optimization])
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
AM_CONDITIONAL([SANITIZED], [test "x$sanitized" = xyes])
AM_CONDITIONAL([SANITIZE_THREAD],
    [AS_CASE([$enable_sanitize], [*thread*], [true], [false])])

# The C library. Before glibc 2.34, these functions were in separate libraries.
AC_SEARCH_LIBS([pthread_create], [pthread])
AC_SEARCH_LIBS([dlopen], [dl])
AC_SEARCH_LIBS([timer_create], [rt])
# base/portable.c has fallbacks for these functions.
AC_CHECK_FUNCS([backtrace malloc_trim mallopt sem_clockwait strerrordesc_np])
# These functions are not in POSIX.1-2008 either, but have no fallback.
AC_CHECK_FUNCS([accept4 eventfd explicit_bzero fallocate flock getauxval \
    getopt_long getpagesize getpass getrandom inet_aton madvise memfd_create \
    memmem memrchr mkostemp pipe2 prctl pthread_setname_np qsort_r setgroups \
    signalfd statfs strcasestr strchrnul strsep sync_file_range syscall timegm \
    timerfd_create usleep], [],
    [AC_MSG_ERROR([the C library lacks $ac_func(): Corral needs glibc 2.28 or \
later, or musl 1.2.3 or later])])

# The libraries that libcorral links
PKG_CHECK_MODULES([EVENT], [libevent_core >= 2.1])
PKG_CHECK_MODULES([CRYPTO], [libcrypto >= 3.0])
PKG_CHECK_MODULES([SSL], [libssl >= 3.0 libcrypto >= 3.0])

# libcorral only loads the SASL libraries at run time, so a build of the library
# alone does not insist on them.
AS_IF([test "x$with_sasl" != xno], [
    PKG_CHECK_MODULES([GSASL], [libgsasl >= 2.2], [],
        [sasl_missing="GNU SASL 2.2"])
    PKG_CHECK_MODULES([GSSAPI], [krb5-gssapi], [],
        [sasl_missing="MIT Kerberos"])])
AS_IF([test -n "$sasl_missing"], [
    AS_IF([test "x$enable_programs" != xno || test -n "$with_sasl"],
        [AC_MSG_ERROR([$sasl_missing is missing: install its development \
package, or configure with --without-sasl])])
    AC_MSG_WARN([$sasl_missing is missing: building as with --without-sasl])
    with_sasl=no])
AM_CONDITIONAL([SASL], [test "x$with_sasl" != xno])
AS_IF([test "x$with_sasl" = xlinked], [
    AC_DEFINE([SASL_LINKED], [1],
        [Define if the client is linked to the SASL libraries.])
    CLIENT_SASL_LIBS="$GSASL_LIBS $GSSAPI_LIBS"])
AC_SUBST([CLIENT_SASL_LIBS])

# The libraries of the programs
AS_IF([test "x$enable_programs" != xno], [
    PKG_CHECK_MODULES([EDIT], [libedit >= 3.1])
    PKG_CHECK_MODULES([CJSON], [libcjson >= 1.7])
    PKG_CHECK_MODULES([ZLIB], [zlib >= 1.2.9])
    PKG_CHECK_MODULES([PROTOBUF_C], [libprotobuf-c >= 1.3])
    AC_PATH_PROG([PROTOC_C], [protoc-c])
    AS_IF([test -z "$PROTOC_C"], [AC_MSG_ERROR([protoc-c is missing: install \
the protobuf-c compiler (Debian: protobuf-c-compiler)])])])
# LevelDB and Snappy do not have pkg-config files on every system.
AS_IF([test "x$enable_server" != xno], [
    CORRAL_SERVER_LIBRARY([LevelDB], [leveldb/c.h], [leveldb], [leveldb_open])
    CORRAL_SERVER_LIBRARY([Snappy], [snappy-c.h], [snappy], [snappy_uncompress])
    LEVELDB_LIBS=-lleveldb
    SNAPPY_LIBS=-lsnappy])
AC_SUBST([LEVELDB_LIBS])
AC_SUBST([SNAPPY_LIBS])

# Apache's C client is an optional baseline for benchmarks. The -Wl prefix
# bypasses libtool, which would substitute Corral's own libzookeeper_mt.la.
AC_CHECK_HEADER([zookeeper/zookeeper.h],
    [AC_CHECK_LIB([zookeeper_mt], [zookeeper_init], [apache_client=yes])])
AC_SUBST([APACHE_CLIENT_LIBS], [-Wl,-lzookeeper_mt])
AM_CONDITIONAL([APACHE_CLIENT], [test "x$apache_client" = xyes])

AS_IF([test "x$enable_tests" != xno],
    [PKG_CHECK_MODULES([CRITERION], [criterion >= 2.4], [],
        [AC_MSG_ERROR([Criterion is missing: install its development package \
(Debian: libcriterion-dev), or configure with --disable-tests to build without \
the unit tests])])])
AM_CONDITIONAL([UNIT_TESTS], [test "x$enable_tests" != xno])

AS_IF([test "x$enable_fuzz" = xyes], [
    saved_CFLAGS=$CFLAGS
    CFLAGS="$CFLAGS -fsanitize=fuzzer-no-link"
    AC_COMPILE_IFELSE([AC_LANG_PROGRAM([], [])], [],
        [AC_MSG_ERROR([--enable-fuzz requires clang: configure with CC=clang])])
    CFLAGS=$saved_CFLAGS
    CORRAL_FUZZ="-fsanitize=fuzzer-no-link"])
AC_SUBST([CORRAL_FUZZ])
AM_CONDITIONAL([FUZZ], [test "x$enable_fuzz" = xyes])

AM_CONDITIONAL([ZOOKEEPER_COMPAT],
    [test "x$enable_zookeeper_compat" = xyes])

AC_CONFIG_FILES([Makefile corral.pc libcorral.pc
    client-lib/corral-config.cmake client-lib/corral-config-version.cmake])
AC_OUTPUT
