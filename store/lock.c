/* Locks a data directory, so that only one process uses it. */
#include "store/lock.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/file.h>
#include <unistd.h>

#include "base/err.h"

/* The maximum time to wait for a killed process to finish its pending I/O and
 * exit. */
#define EXIT_WAIT_MS 10000
/* The maximum time to wait if the lock file names no process, as is briefly the
 * case while a server starts or stops. */
#define UNKNOWN_OWNER_WAIT_MS 1000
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
    char text[96] = "in use by another server, whose lock file was deleted "
                    "(stop that server first)";

    if (pid != 0) {
        (void)snprintf(
            text, sizeof(text),
            "in use by another server, pid %ld (stop that server first)", pid);
    }
    (void)store_fs_report_error(fs, path, text);
    fs->err = ERR_BUSY;
    return ERR_BUSY;
}

/* Tries to lock the directory and then the lock file. Returns false and sets
 * errno on failure. Some network file systems cannot lock a directory, so only
 * a conflict makes that lock fail. */
static bool try_lock(const struct lock *lock, struct flock *range)
{
    int mode = range->l_type == F_WRLCK ? LOCK_EX : LOCK_SH;

    if (flock(lock->dir_fd, mode | LOCK_NB) != 0 && errno == EAGAIN) {
        return false;
    }
    /* Use an open file description lock, because a traditional POSIX lock is
     * lost when the process closes any descriptor of the file. */
    return fcntl(lock->fd, F_OFD_SETLK, range) == 0;
}

/* Acquires the locks, waiting if their owner is exiting or unknown. The wait is
 * needed because a server is often restarted immediately after kill -9. */
static int wait_for_lock(struct store_fs *fs, const struct lock *lock,
                         const char *path, struct flock *range)
{
    for (int ms = 0; !try_lock(lock, range); ms += RETRY_MS) {
        long pid;

        if (errno != EAGAIN && errno != EACCES) {
            return store_fs_report_errno(fs, "lock", path);
        }
        pid = read_pid(fs, lock->fd, path);
        if (pid == 0 ? ms >= UNKNOWN_OWNER_WAIT_MS
                     : ms >= EXIT_WAIT_MS || !process_is_exiting(pid)) {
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

/* Releases both locks, even if close() fails. */
static void close_descriptors(struct lock *lock)
{
    if (lock->dir_fd >= 0) {
        (void)close(lock->dir_fd);
    }
    (void)close(lock->fd);
    lock->fd = lock->dir_fd = -1;
}

int lock_acquire(struct lock *lock, struct store_fs *fs, const char *dir)
{
    struct flock range = {.l_whence = SEEK_SET};
    char path[STORE_PATH_SIZE];
    int err;

    lock->fd = lock->dir_fd = -1;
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
    err = file_open(fs, dir, O_RDONLY | O_DIRECTORY, &lock->dir_fd);
    if (err == 0) {
        err = wait_for_lock(fs, lock, path, &range);
    }
    if (err == 0 && !fs->read_only) {
        err = write_pid(fs, lock->fd, path);
    }
    if (err != 0) {
        close_descriptors(lock);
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
        close_descriptors(lock);
    }
}
