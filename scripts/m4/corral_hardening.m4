# CORRAL_TRY_HARDENING(VARIABLE, FLAGS, PATTERN, [PROLOGUE])
# Appends FLAGS to VARIABLE if a program builds with them, in combination with
# the user's flags. Does nothing if VARIABLE or the user's flags match the shell
# PATTERN, because the setting has then been chosen already.
AC_DEFUN([CORRAL_TRY_HARDENING], [
    AC_MSG_CHECKING([whether to harden with $2])
    AS_CASE(["$$1 $CC $CPPFLAGS $CFLAGS $LDFLAGS"],
        [$3], [corral_result="no, overridden"],
        [corral_saved_CFLAGS=$CFLAGS
         CFLAGS="$corral_werror $2 $CFLAGS"
         CORRAL_LINK_HARDENED([$4], [corral_result=yes; $1="$$1 $2"],
             [corral_result=no])
         CFLAGS=$corral_saved_CFLAGS])
    AC_MSG_RESULT([$corral_result])
])

# CORRAL_LINK_HARDENED(PROLOGUE, IF-TRUE, IF-FALSE)
# Links a program that needs the run-time support for the stack protector and
# for fortified functions.
AC_DEFUN([CORRAL_LINK_HARDENED], [AC_LINK_IFELSE([AC_LANG_SOURCE([[
#include <stdio.h>
#include <string.h>
$1
int main(int argc, char **argv)
{
    char name[64];

    strcpy(name, argv[argc - 1]);
    return puts(name) < 0;
}
]])], [$2], [$3])])

# CORRAL_TRY_FORTIFY(LEVEL)
# Fortification needs optimization, and glibc reduces a level that it or the
# compiler does not support. Sanitizers cannot see into fortified functions.
AC_DEFUN([CORRAL_TRY_FORTIFY], [
    CORRAL_TRY_HARDENING([CORRAL_FORTIFY],
        [-U_FORTIFY_SOURCE -D_FORTIFY_SOURCE=$1],
        [*_FORTIFY_SOURCE* | *-fsanitize=*], [
#if !defined __OPTIMIZE__ || (defined __GLIBC__ && __USE_FORTIFY_LEVEL < $1)
#error this level has no effect
#endif])
])

# CORRAL_HARDENING(FORTIFY)
# Substitutes the hardening flags that the toolchain supports:
# CORRAL_HARDEN_CFLAGS, CORRAL_HARDEN_LDFLAGS and, if FORTIFY is yes,
# CORRAL_FORTIFY.
AC_DEFUN([CORRAL_HARDENING], [
    # Compilers only warn about some flags that they ignore. Treat warnings as
    # errors, unless the user's own flags cause a warning.
    corral_saved_CFLAGS=$CFLAGS
    CFLAGS="-Werror $CFLAGS"
    CORRAL_LINK_HARDENED([], [corral_werror=-Werror], [corral_werror=])
    CFLAGS=$corral_saved_CFLAGS

    CORRAL_TRY_HARDENING([CORRAL_HARDEN_CFLAGS], [-fstack-protector-strong],
        [*stack-protector*])
    CORRAL_TRY_HARDENING([CORRAL_HARDEN_CFLAGS], [-fstack-clash-protection],
        [*stack-clash-protection* | *-fstack-check*])
    AS_CASE([$host_cpu],
        [x86_64], [CORRAL_TRY_HARDENING([CORRAL_HARDEN_CFLAGS],
            [-fcf-protection], [*-fcf-protection*])],
        [aarch64], [CORRAL_TRY_HARDENING([CORRAL_HARDEN_CFLAGS],
            [-mbranch-protection=standard], [*-mbranch-protection*])])
    CORRAL_TRY_HARDENING([CORRAL_HARDEN_LDFLAGS], [-Wl,-z,relro],
        [*[[,z]]norelro* | *"z norelro"*])
    CORRAL_TRY_HARDENING([CORRAL_HARDEN_LDFLAGS], [-Wl,-z,now],
        [*[[,z]]lazy* | *"z lazy"*])
    AS_IF([test "x$1" = xyes], [
        CORRAL_TRY_FORTIFY([3])
        AS_IF([test -z "$CORRAL_FORTIFY"], [CORRAL_TRY_FORTIFY([2])])])
    AC_SUBST([CORRAL_HARDEN_CFLAGS])
    AC_SUBST([CORRAL_HARDEN_LDFLAGS])
    AC_SUBST([CORRAL_FORTIFY])
])
