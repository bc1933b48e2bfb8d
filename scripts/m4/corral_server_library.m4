# CORRAL_SERVER_LIBRARY(NAME, HEADER, LIBRARY, FUNCTION)
# Stops configure if a library that only the server needs is missing.
AC_DEFUN([CORRAL_SERVER_LIBRARY], [
    corral_found=no
    AC_CHECK_HEADER([$2], [AC_CHECK_LIB([$3], [$4], [corral_found=yes])])
    AS_IF([test $corral_found = no], [AC_MSG_ERROR([$1 is missing: install its \
development package, or configure with --disable-server to build only the \
library and the client tools])])
])
