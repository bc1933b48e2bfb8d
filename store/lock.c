/* Locks a data directory, so that only one process uses it. */
#include "store/lock.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "base/err.h"

/* The maximum time to wait for a killed process to finish its pending I/O and
 * exit. */
#define EXIT_WAIT_MS 10000
#define RETRY_MS 20
#define PF_EXITING 0x4 /* A bit in the Linux kernel's task flags. */
#define SIGKILL_BIT 0x100

static long read_pid(struct store_fs *fs, int fd, const char *path)
{
    char pid[24] = {0};
    size_t len;

    return file_read(fs, fd, path, pid, sizeof(pid) - 1, 0, &len) == 0
               ? strtol(pid, NULL, 10)
               : 0;
}

/* Returns true if the process has been killed but may not have finished
 * exiting. See /proc/pid/stat in proc(5). */
static bool process_is_exiting(long pid)
{
    char path[32];
    char text[512] = {0};
    const char *name_end;
    char state;
    unsigned flags;
    unsigned long pending; /* The bitmap of pending signals. */
    int fd;

    (void)snprintf(path, sizeof(path), "/proc/%ld/stat", pid);
    fd = open(path, O_RDONLY | O_CLOEXEC);
    if (fd < 0) {
        /* The process has just exited, or is not visible to this process. */
        return errno == ENOENT;
    }
    (void)!read(fd, text, sizeof(text) - 1);
    (void)close(fd); /* Nothing was written, so ignore errors. */
    name_end = strrchr(text, ')');
    return name_end != NULL &&
           sscanf(name_end,
                  ") %c %*s %*s %*s %*s %*s %u %*s %*s %*s %*s %*s %*s %*s %*s"
                  " %*s %*s %*s %*s %*s %*s %*s %*s %*s %*s %*s %*s %*s %lu",
                  &state, &flags, &pending) == 3 &&
           (state == 'Z' || (flags & PF_EXITING) != 0 ||
            (pending & SIGKILL_BIT) != 0);
}

static int report_lock_conflict(struct store_fs *fs, long pid, const char *path)
{
    char text[96];

    (void)snprintf(text, sizeof(text), "in use by another server, pid %ld",
                   pid);
    (void)store_fs_report_error(fs, path, text);
    fs->err = ERR_BUSY;
    return ERR_BUSY;
}

/* Acquires the lock, waiting if its owner is exiting. The wait is needed
 * because a server is often restarted immediately after kill -9. */
static int lock_file(struct store_fs *fs, int fd, const char *path,
                     struct flock *range)
{
    for (int ms = 0; fcntl(fd, F_OFD_SETLK, range) != 0; ms += RETRY_MS) {
        long pid;

        if (errno != EAGAIN && errno != EACCES) {
            return store_fs_report_errno(fs, "lock", path);
        }
        pid = read_pid(fs, fd, path);
        if (ms >= EXIT_WAIT_MS || !process_is_exiting(pid)) {
            return report_lock_conflict(fs, pid, path);
        }
        (void)usleep(RETRY_MS * 1000);
    }
    return 0;
}

/* Writes this process's ID to the lock file. No sync is needed, because the
 * lock does not survive a reboot. */
static int write_pid(struct store_fs *fs, int fd, const char *path)
{
    char pid[24];
    int len = snprintf(pid, sizeof(pid), "%ld\n", (long)getpid());

    if (ftruncate(fd, 0) != 0) {
        return store_fs_report_errno(fs, "truncate", path);
    }
    /* Ignore errors. The process ID is needed only for messages, and a full
     * disk has no space for it until the reserve has been released. */
    (void)!pwrite(fd, pid, (size_t)len, 0);
    return 0;
}

int lock_acquire(struct lock *lock, struct store_fs *fs, const char *dir)
{
    struct flock range = {.l_whence = SEEK_SET};
    char path[STORE_PATH_SIZE];
    int err;

    lock->fd = -1;
    store_fs_join_path(path, dir, "lock");
    range.l_type = fs->read_only ? F_RDLCK : F_WRLCK;
    if (fs->read_only) {
        lock->fd = open(path, O_RDONLY | O_CLOEXEC);
        if (lock->fd < 0) {
            /* Continue without a lock. Either no server has used the directory,
             * or the lock file is not readable. */
            return 0;
        }
    } else {
        err = file_open(fs, path, O_RDWR | O_CREAT, &lock->fd);
        if (err != 0) {
            return err;
        }
    }
    /* Use an open file description lock, because a traditional POSIX lock is
     * lost when the process closes any descriptor of the file. */
    err = lock_file(fs, lock->fd, path, &range);
    if (err == 0 && !fs->read_only) {
        err = write_pid(fs, lock->fd, path);
    }
    if (err != 0) {
        /* Ignore errors from close(), because an error has already been
         * recorded. */
        (void)close(lock->fd);
        lock->fd = -1;
    }
    return err;
}

void lock_release(struct lock *lock)
{
    if (lock->fd >= 0) {
        if (ftruncate(lock->fd, 0) != 0) {
            /* Ignore the error. Without write permission, a stale process ID
             * remains in the file, which is harmless. */
        }
        /* This releases the lock even if close() fails. */
        (void)close(lock->fd);
        lock->fd = -1;
    }
}
