/* Adapts glibc to a static program. The linker option --wrap=NAME directs all
 * calls of NAME, including glibc's own, to __wrap_NAME. */
#define _GNU_SOURCE
#include <errno.h>
#include <nss.h>
#include <stdint.h>
#include <stdio.h>

void *__wrap___libc_dlopen_mode(const char *file, int mode);
void __wrap_backtrace_symbols_fd(void *const *frames, int count, int fd);

/* The linker defines this symbol as the program's load address. */
extern const char __ehdr_start[];

/* Refuses to load shared libraries. Even a static glibc loads name service
 * modules and converters for character sets. They belong to the machine's
 * glibc, and can crash the program if that is another version. */
void *__wrap___libc_dlopen_mode(const char *file, int mode)
{
    (void)file;
    (void)mode;
    return NULL;
}

/* Prints offsets for addr2line, as a dynamically linked program does. A static
 * glibc prints only the addresses, which are random. */
void __wrap_backtrace_symbols_fd(void *const *frames, int count, int fd)
{
    for (int i = 0; i < count; i++) {
        (void)dprintf(fd, "%s(+0x%lx)[%p]\n", program_invocation_name,
                      (uintptr_t)frames[i] - (uintptr_t)__ehdr_start,
                      frames[i]);
    }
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
