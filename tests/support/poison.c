/* A preload library that makes corrald fail while it applies a transaction.
 *
 * When the server applies a write of a large value, it allocates exactly the
 * size of the value. All other copies of the value include a header. A test can
 * therefore make a transaction fail, both after the commit and during every
 * replay, by writing a value of POISON_SIZE bytes.
 *
 * The environment variable POISON selects the failure (see fail()). The files
 * "vmstat" and "boot_id" in the directory POISON_PROC replace the kernel's
 * files, so that a test can simulate an out-of-memory kill or a reboot.
 * POISON_DISK makes the file crash.record unusable:
 *
 *   full       Writes fail with ENOSPC.
 *   read-only  Opening the file fails with EROFS.
 *   sigbus     Stores to the mapped file raise SIGBUS, as they do on a full
 *              copy-on-write file system.
 *
 * The library requires glibc. */
#undef _FORTIFY_SOURCE /* fortified inlines conflict with our wrappers */
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <pthread.h>
#include <signal.h>
#include <stdarg.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/syscall.h>
#include <unistd.h>

#define POISON_SIZE 77773

void *__libc_malloc(size_t size); // NOLINT(*-reserved-identifier,cert-dcl*)

static int record_fd = -1;

static bool variable_is(const char *name, const char *value)
{
    const char *actual = getenv(name); // NOLINT(concurrency-mt-unsafe)

    return actual != NULL && strcmp(actual, value) == 0;
}

// NOLINTNEXTLINE(misc-no-recursion): the recursion overflows the stack
static int overflow_stack(const volatile char *caller, unsigned long depth)
{
    volatile char frame[1024];

    frame[0] = caller[0];
    return depth == ULONG_MAX ? 0 : overflow_stack(frame, depth + 1) + frame[0];
}

static void *abort_thread(void *arg)
{
    (void)arg;
    abort();
}

/* Fails in the way that POISON selects. Returns true if the allocation must
 * fail, which makes one of the server's own CHECKs fail. */
static bool fail(void)
{
    if (variable_is("POISON", "segv")) {
        volatile char *page =
            mmap(NULL, 1, PROT_NONE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);

        *page = 1;
    } else if (variable_is("POISON", "overflow")) {
        (void)overflow_stack("", 0);
    } else if (variable_is("POISON", "kill")) {
        (void)raise(SIGKILL);
    } else if (variable_is("POISON", "thread")) {
        pthread_t thread;

        if (pthread_create(&thread, NULL, abort_thread, NULL) == 0) {
            (void)pthread_join(thread, NULL);
        }
    } else if (variable_is("POISON", "slow")) {
        (void)usleep(600 * 1000);
    }
    while (variable_is("POISON", "block")) {
        (void)pause();
    }
    return variable_is("POISON", "check");
}

void *malloc(size_t size)
{
    return size == POISON_SIZE && fail() ? NULL : __libc_malloc(size);
}

static int open_file(const char *path, int flags, mode_t mode)
{
    const char *proc = getenv("POISON_PROC"); // NOLINT(concurrency-mt-unsafe)
    const char *slash = strrchr(path, '/');
    bool is_record = slash != NULL && strcmp(slash, "/crash.record") == 0;
    char replacement[PATH_MAX];
    int fd;

    if (proc != NULL &&
        (strcmp(path, "/proc/vmstat") == 0 ||
         strcmp(path, "/proc/sys/kernel/random/boot_id") == 0)) {
        (void)snprintf(replacement, sizeof(replacement), "%s%s", proc, slash);
        path = replacement;
    }
    if (is_record && variable_is("POISON_DISK", "read-only")) {
        errno = EROFS;
        return -1;
    }
    fd = (int)syscall(SYS_openat, AT_FDCWD, path, flags, mode);
    if (is_record) {
        record_fd = fd;
    } else if (fd == record_fd) {
        record_fd = -1; /* the descriptor has been reused */
    }
    return fd;
}

int open(const char *path, int flags, ...)
{
    mode_t mode = 0;

    if ((flags & O_CREAT) != 0) {
        va_list args;

        va_start(args, flags);
        mode = va_arg(args, mode_t);
        va_end(args);
    }
    return open_file(path, flags, mode);
}

ssize_t pwrite(int fd, const void *bytes, size_t len, off_t offset)
{
    if (fd == record_fd && variable_is("POISON_DISK", "full")) {
        errno = ENOSPC;
        return -1;
    }
    if (fd == record_fd && variable_is("POISON_DISK", "sigbus")) {
        /* Leave the file empty, so that the mapped page is beyond the end of
         * the file. */
        return ftruncate(fd, 0) == 0 ? (ssize_t)len : -1;
    }
    return syscall(SYS_pwrite64, fd, bytes, len, offset);
}
