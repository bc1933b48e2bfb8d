/* Keeps a static program from loading shared libraries. Even a static glibc
 * loads the name service modules of /etc/nsswitch.conf and the converters for
 * character sets. They belong to the machine's glibc, and can crash the program
 * if that is another version. */
#include <nss.h>
#include <stddef.h>

/* The linker option --wrap directs glibc's own calls of dlopen() here. */
void *__wrap___libc_dlopen_mode(const char *file, int mode);

void *__wrap___libc_dlopen_mode(const char *file, int mode)
{
    (void)file;
    (void)mode;
    return NULL;
}

/* Selects the name services that are built into glibc, because the machine's
 * configuration may name only modules, as in "passwd: compat". */
__attribute__((constructor)) static void select_name_services(void)
{
    (void)__nss_configure_lookup("hosts", "files dns");
    (void)__nss_configure_lookup("passwd", "files");
    (void)__nss_configure_lookup("group", "files");
    (void)__nss_configure_lookup("initgroups", "files");
    (void)__nss_configure_lookup("services", "files");
}
