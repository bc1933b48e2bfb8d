/* Overrides system calls to inject faults, including a process exit during
 * startup that simulates a power failure. */
#include <errno.h>
#include <fcntl.h>
#include <stdarg.h>
#include <stdio.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

#include "store_test.h"

/* The number of crash points until the process exits, or 0 for never. The
 * functions below override those of libc for store/ in this program. */
static int calls_left;
int bench_renames_left = -1;
char bench_watched[512];
int bench_creates_refused;
void (*bench_on_wait)(void);
bool bench_no_symlinks;
int bench_write_outs_end;

static void one_call(void)
{
    if (calls_left > 0 && --calls_left == 0) {
        _exit(77);
    }
}

int rename(const char *from, const char *to)
{
    int done;

    one_call();
    if (bench_renames_left == 0) {
        errno = EIO;
        return -1;
    }
    bench_renames_left -= bench_renames_left > 0 ? 1 : 0;
    done = renameat(AT_FDCWD, from, AT_FDCWD, to);
    one_call();
    return done;
}

int open(const char *path, int flags, ...)
{
    mode_t mode = 0;

    if ((flags & O_CREAT) != 0) {
        va_list args;

        va_start(args, flags);
        mode = va_arg(args, mode_t);
        va_end(args);
        if (bench_creates_refused > 0 && access(path, F_OK) != 0) {
            bench_creates_refused--;
            errno = ENOSPC;
            return -1;
        }
    }
    return openat(AT_FDCWD, path, flags, mode);
}

int usleep(useconds_t us)
{
    const struct timespec pause = {.tv_nsec = (long)us * 1000};

    if (bench_on_wait != NULL) {
        bench_on_wait();
    }
    return nanosleep(&pause, NULL);
}

int symlink(const char *target, const char *path)
{
    if (bench_no_symlinks) {
        errno = EPERM;
        return -1;
    }
    return symlinkat(target, AT_FDCWD, path);
}

int unlink(const char *path)
{
    int done;

    one_call();
    done = unlinkat(AT_FDCWD, path, 0);
    one_call();
    return done;
}

int sync_file_range(int fd, off_t offset, off_t size, unsigned flags)
{
    if (bench_write_outs_end != 0) {
        errno = bench_write_outs_end;
        return -1;
    }
    return (int)syscall(SYS_sync_file_range, fd, offset, size, flags);
}

int fsync(int fd)
{
    struct stat synced;
    struct stat watched;

    if (fstat(fd, &synced) == 0 && bench_watched[0] != '\0' &&
        stat(bench_watched, &watched) == 0 && synced.st_ino == watched.st_ino) {
        bench_watched[0] = '\0';
    }
    return (int)syscall(SYS_fsync, fd);
}

ssize_t pwrite(int fd, const void *bytes, size_t size, off_t offset)
{
    off_t at = lseek(fd, 0, SEEK_CUR);
    ssize_t done;

    one_call();
    if (lseek(fd, offset, SEEK_SET) != offset) {
        return -1;
    }
    done = write(fd, bytes, calls_left == 1 ? size / 2 : size);
    (void)lseek(fd, at, SEEK_SET);
    one_call();
    return done;
}

int bench_end_at(struct bench *bench, int call,
                 void (*then)(struct bench *bench))
{
    pid_t pid = fork();
    bool failed;
    int status;

    cr_assert_geq(pid, 0);
    if (pid == 0) {
        calls_left = call;
        failed = bench_try_open(bench) != 0;
        if (!failed && then != NULL) {
            then(bench);
        }
        _exit(failed ? 1 : 0);
    }
    cr_assert_eq(waitpid(pid, &status, 0), pid);
    cr_assert(WIFEXITED(status));
    return WEXITSTATUS(status);
}
