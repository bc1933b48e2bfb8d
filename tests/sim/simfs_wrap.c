/* Receives the libc calls that the linker redirects with --wrap, and passes
 * each one either to the simulated file system or to libc.
 *
 * To intercept another function, add it here and to simfs_wrapped in local.mk.
 * intercepted.py fails if store/ uses a function that is neither wrapped nor
 * known to be harmless. */
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/file.h>
#include <time.h>
#include <unistd.h>

#include "base/check.h"
#include "tests/sim/simfs_calls.h"
#include "tests/sim/simfs_internal.h"

/* With large-file support, glibc's headers rename some functions, such as open
 * to open64. All objects are compiled with the same setting. */
#if defined(__GLIBC__) && defined(_FILE_OFFSET_BITS) && _FILE_OFFSET_BITS == 64
#define LARGE "64"
#else
#define LARGE ""
#endif

/* Declares wrap_NAME(), which receives the calls of the symbol, and
 * real_NAME(), which is the function in libc. */
// NOLINTBEGIN(bugprone-macro-parentheses)
#define DECLARE(type, name, symbol, parameters)            \
    type real_##name parameters __asm__("__real_" symbol); \
    type wrap_##name parameters __asm__("__wrap_" symbol)

/* Defines a wrapper that calls simfs_call_NAME(). */
#define FORWARD(type, name, suffix, parameters, ...)           \
    DECLARE(type, name, #name suffix, parameters);             \
    type wrap_##name parameters                                \
    {                                                          \
        struct simfs *fs = simfs_current();                    \
                                                               \
        return fs != NULL ? simfs_call_##name(fs, __VA_ARGS__) \
                          : real_##name(__VA_ARGS__);          \
    }
// NOLINTEND(bugprone-macro-parentheses)

FORWARD(int, close, "", (int fd), fd)
FORWARD(ssize_t, read, "", (int fd, void *to, size_t len), fd, to, len)
FORWARD(ssize_t, pread, LARGE, (int fd, void *to, size_t len, off_t offset), fd,
        to, len, offset)
FORWARD(ssize_t, pwrite, LARGE,
        (int fd, const void *from, size_t len, off_t offset), fd, from, len,
        offset)
FORWARD(off_t, lseek, LARGE, (int fd, off_t offset, int whence), fd, offset,
        whence)
FORWARD(int, ftruncate, LARGE, (int fd, off_t size), fd, size)
FORWARD(int, fallocate, LARGE, (int fd, int mode, off_t offset, off_t len), fd,
        mode, offset, len)
FORWARD(int, flock, "", (int fd, int operation), fd, operation)
FORWARD(int, fsync, "", (int fd), fd)
FORWARD(int, fdatasync, "", (int fd), fd)
FORWARD(int, sync_file_range, "",
        (int fd, off64_t offset, off64_t len, unsigned flags), fd, offset, len,
        flags)
FORWARD(int, posix_fadvise, LARGE,
        (int fd, off_t offset, off_t len, int advice), fd, offset, len, advice)
FORWARD(int, stat, LARGE, (const char *path, struct stat *to), path, to)
FORWARD(int, lstat, LARGE, (const char *path, struct stat *to), path, to)
FORWARD(int, fstat, LARGE, (int fd, struct stat *to), fd, to)
FORWARD(int, fstatat, LARGE,
        (int fd, const char *name, struct stat *to, int flags), fd, name, to,
        flags)
FORWARD(int, statvfs, LARGE, (const char *path, struct statvfs *to), path, to)
FORWARD(int, access, "", (const char *path, int mode), path, mode)
FORWARD(int, lchown, "", (const char *path, uid_t user, gid_t group), path,
        user, group)
FORWARD(int, mkdir, "", (const char *path, mode_t mode), path, mode)
FORWARD(char *, mkdtemp, "", (char *path), path)
FORWARD(int, link, "", (const char *from, const char *to), from, to)
FORWARD(int, rename, "", (const char *from, const char *to), from, to)
FORWARD(int, unlink, "", (const char *path), path)
FORWARD(int, rmdir, "", (const char *path), path)
FORWARD(DIR *, opendir, "", (const char *path), path)
FORWARD(struct dirent *, readdir, LARGE, (DIR * dir), dir)
FORWARD(int, dirfd, "", (DIR * dir), dir)
FORWARD(int, closedir, "", (DIR * dir), dir)

DECLARE(int, open, "open" LARGE, (const char *path, int flags, ...));
int wrap_open(const char *path, int flags, ...)
{
    struct simfs *fs = simfs_current();
    mode_t mode = 0;
    va_list args;

    if (fs != NULL) {
        return simfs_call_open(fs, path, flags);
    }
    if ((flags & O_CREAT) != 0 || (flags & O_TMPFILE) == O_TMPFILE) {
        va_start(args, flags);
        mode = va_arg(args, mode_t);
        va_end(args);
    }
    return real_open(path, flags, mode);
}

/* Treats the optional argument as a pointer, as libc does. */
DECLARE(int, fcntl, "fcntl" LARGE, (int fd, int command, ...));
int wrap_fcntl(int fd, int command, ...)
{
    struct simfs *fs = simfs_current();
    va_list args;
    void *argument;

    va_start(args, command);
    argument = va_arg(args, void *);
    va_end(args);
    return fs != NULL ? simfs_call_fcntl(fs, fd, command, argument)
                      : real_fcntl(fd, command, argument);
}

/* The store sets only the timestamps of directories, which nothing reads. */
DECLARE(int, utimensat, "utimensat",
        (int fd, const char *path, const struct timespec *times, int flags));
int wrap_utimensat(int fd, const char *path, const struct timespec *times,
                   int flags)
{
    return simfs_current() != NULL ? 0 : real_utimensat(fd, path, times, flags);
}

/* Lets the report of a failed CHECK reach the real stderr. */
DECLARE(ssize_t, write, "write", (int fd, const void *from, size_t len));
ssize_t wrap_write(int fd, const void *from, size_t len)
{
    struct simfs *fs = simfs_current();

    return fs != NULL && fd != STDERR_FILENO
               ? simfs_call_write(fs, fd, from, len)
               : real_write(fd, from, len);
}

/* ---- The variants that _FORTIFY_SOURCE substitutes */

DECLARE(int, open_2, "__open" LARGE "_2", (const char *path, int flags));
int wrap_open_2(const char *path, int flags)
{
    CHECK((flags & O_CREAT) == 0);
    return wrap_open(path, flags);
}

DECLARE(ssize_t, read_chk, "__read_chk",
        (int fd, void *to, size_t len, size_t capacity));
ssize_t wrap_read_chk(int fd, void *to, size_t len, size_t capacity)
{
    CHECK(len <= capacity);
    return wrap_read(fd, to, len);
}

DECLARE(ssize_t, pread_chk, "__pread" LARGE "_chk",
        (int fd, void *to, size_t len, off_t offset, size_t capacity));
ssize_t wrap_pread_chk(int fd, void *to, size_t len, off_t offset,
                       size_t capacity)
{
    CHECK(len <= capacity);
    return wrap_pread(fd, to, len, offset);
}

/* ---- The rest of the environment, which must not influence a run */

DECLARE(int, clock_gettime, "clock_gettime",
        (clockid_t clock, struct timespec *now));
int wrap_clock_gettime(clockid_t clock, struct timespec *now)
{
    const struct simfs *fs = simfs_current();

    if (fs == NULL) {
        return real_clock_gettime(clock, now);
    }
    *now = (struct timespec){.tv_sec = (time_t)(fs->now_us / 1000000),
                             .tv_nsec = (long)(fs->now_us % 1000000) * 1000};
    return 0;
}

DECLARE(int, usleep, "usleep", (useconds_t us));
int wrap_usleep(useconds_t us)
{
    return simfs_current() != NULL ? 0 : real_usleep(us);
}

DECLARE(pid_t, getpid, "getpid", (void));
pid_t wrap_getpid(void)
{
    return simfs_current() != NULL ? SIMFS_PID : real_getpid();
}

/* Runs the store as root, so that it also sets the owners of its files. */
DECLARE(uid_t, geteuid, "geteuid", (void));
uid_t wrap_geteuid(void)
{
    return simfs_current() != NULL ? 0 : real_geteuid();
}

DECLARE(char *, getenv, "getenv", (const char *name));
char *wrap_getenv(const char *name)
{
    return simfs_current() != NULL ? NULL : real_getenv(name);
}
