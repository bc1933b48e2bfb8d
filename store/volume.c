/* Wraps the file system calls of store/, and records a message for the first
 * error. */
#include "store/volume.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include "base/check.h"
#include "base/clock.h"
#include "base/err.h"
#include "base/portable.h"
#include "store/owner.h"

static void keep(struct volume *volume, int err, const char *text)
{
    if (volume->err == 0) {
        volume->err = err;
        memcpy(volume->failure, text, strlen(text) + 1);
    }
}

int volume_fail(struct volume *volume, const char *operation, const char *file)
{
    int error = errno;
    char text[VOLUME_TEXT_SIZE];

    (void)snprintf(text, sizeof(text), "%.20s %.300s: %.120s", operation, file,
                   errno_text(error));
    keep(volume, ERR_IO, text);
    errno = error;
    return ERR_IO;
}

int volume_fail_text(struct volume *volume, const char *file, const char *text)
{
    char line[VOLUME_TEXT_SIZE];

    (void)snprintf(line, sizeof(line), "%.300s: %.200s", file, text);
    keep(volume, ERR_IO, line);
    return ERR_IO;
}

int volume_damage(struct volume *volume, const char *file, uint64_t offset,
                  const char *what)
{
    char text[VOLUME_TEXT_SIZE];

    (void)snprintf(text, sizeof(text),
                   "damage in %.300s at offset %llu: %.150s", file,
                   (unsigned long long)offset, what);
    keep(volume, ERR_CORRUPT, text);
    if (volume->found != NULL) {
        volume->found(volume->found_arg, STORE_DAMAGE, file, offset, what);
    }
    return ERR_CORRUPT;
}

void volume_note(struct volume *volume, const char *file, uint64_t offset,
                 const char *what)
{
    if (volume->found != NULL) {
        volume->found(volume->found_arg, STORE_NOTE, file, offset, what);
    }
}

// NOLINTNEXTLINE(readability-non-const-parameter): the builtin writes it
void volume_count(uint64_t *counter, uint64_t more)
{
    (void)__atomic_fetch_add(counter, more, __ATOMIC_RELAXED);
}

void volume_path(char *path, const char *dir, const char *name)
{
    int len = snprintf(path, VOLUME_PATH_SIZE, "%s/%s", dir, name);

    CHECK(len > 0);
    CHECK(len < VOLUME_PATH_SIZE);
}

bool volume_make_room(struct volume *volume)
{
    return volume->make_room != NULL &&
           volume->make_room(volume->make_room_arg);
}

/* Returns true if a system call failed because the disk was full, and space has
 * been freed since. Preserves errno. */
static bool may_retry(struct volume *volume)
{
    int error = errno;
    bool freed =
        (error == ENOSPC || error == EDQUOT) && volume_make_room(volume);

    errno = error;
    return freed;
}

int file_open(struct volume *volume, const char *path, int flags, int *fd)
{
    do {
        *fd = open(path, flags | O_CLOEXEC, 0600);
    } while (*fd < 0 && may_retry(volume));
    if (*fd < 0) {
        return volume_fail(volume, "open", path);
    }
    if ((flags & O_CREAT) != 0) {
        owner_inherit(path);
    }
    return 0;
}

int file_create(struct volume *volume, const char *path, int flags, int *fd)
{
    do {
        *fd = open(path, flags | O_CREAT | O_CLOEXEC, 0600);
    } while (*fd < 0 && may_retry(volume));
    if (*fd < 0 && (errno == ENOSPC || errno == EDQUOT)) {
        return ERR_BUSY;
    }
    if (*fd < 0) {
        return volume_fail(volume, "open", path);
    }
    owner_inherit(path);
    return 0;
}

int file_write(struct volume *volume, int fd, const char *path,
               struct slice bytes, uint64_t offset)
{
    volume_count(&volume->counts.bytes_written, bytes.len);
    while (bytes.len > 0) {
        ssize_t n = pwrite(fd, bytes.ptr, bytes.len, (off_t)offset);

        if (n < 0 && (errno == EINTR || may_retry(volume))) {
            continue;
        }
        if (n <= 0) {
            errno = n == 0 ? EIO : errno;
            return volume_fail(volume, "write", path);
        }
        bytes = slice_after(bytes, (size_t)n);
        offset += (uint64_t)n;
    }
    return 0;
}

int file_read(struct volume *volume, int fd, const char *path, void *to,
              size_t len, uint64_t offset, size_t *done)
{
    *done = 0;
    while (*done < len) {
        ssize_t n =
            pread(fd, (char *)to + *done, len - *done, (off_t)(offset + *done));

        if (n < 0 && errno == EINTR) {
            continue;
        }
        if (n < 0) {
            return volume_fail(volume, "read", path);
        }
        if (n == 0) {
            break;
        }
        *done += (size_t)n;
    }
    return 0;
}

int file_size(struct volume *volume, int fd, const char *path, uint64_t *size)
{
    struct stat st;

    if (fstat(fd, &st) != 0) {
        return volume_fail(volume, "stat", path);
    }
    *size = (uint64_t)st.st_size;
    return 0;
}

/* Syncs a file with `call` and records the latency. A failed sync is never
 * retried, not even after EINTR, because Linux then forgets which pages were
 * not written. */
static int sync_with(struct volume *volume, int fd, const char *path,
                     int (*call)(int))
{
    int64_t begun;
    uint64_t us;

    if (!volume->sync) {
        return 0;
    }
    begun = clock_monotonic_us();
    if (call(fd) != 0) {
        return volume_fail(volume, "sync", path);
    }
    us = (uint64_t)(clock_monotonic_us() - begun);
    volume_count(&volume->counts.syncs, 1);
    volume_count(&volume->counts.sync_us.sum, us);
    volume_count(&volume->counts.sync_us.counts[histogram_bucket(us)], 1);
    if (us > volume->counts.sync_us_max) {
        __atomic_store_n(&volume->counts.sync_us_max, us, __ATOMIC_RELAXED);
    }
    return 0;
}

int file_sync(struct volume *volume, int fd, const char *path)
{
    return sync_with(volume, fd, path, fdatasync);
}

int file_sync_all(struct volume *volume, int fd, const char *path)
{
    return sync_with(volume, fd, path, fsync);
}

/* Treats a writeback error as fatal, because a later sync might not report the
 * error again. */
int file_write_out(struct volume *volume, int fd, const char *path,
                   uint64_t begin, uint64_t end)
{
    if (!volume->sync) {
        return 0;
    }
    if (sync_file_range(fd, (off_t)begin, (off_t)(end - begin),
                        SYNC_FILE_RANGE_WRITE) == 0 &&
        (begin == 0 || sync_file_range(fd, 0, (off_t)begin,
                                       SYNC_FILE_RANGE_WAIT_BEFORE) == 0)) {
        return 0;
    }
    return errno == ENOSYS ? file_sync(volume, fd, path)
                           : volume_fail(volume, "write out", path);
}

int file_sync_dir(struct volume *volume, const char *path)
{
    int fd;
    int err;

    if (!volume->sync) {
        return 0;
    }
    err = file_open(volume, path, O_RDONLY | O_DIRECTORY, &fd);
    if (err != 0) {
        return err;
    }
    err = file_sync_all(volume, fd, path);
    (void)close(fd); /* Nothing was written, so ignore errors. */
    return err;
}

int file_unlink(struct volume *volume, const char *path)
{
    if (unlink(path) != 0 && errno != ENOENT) {
        return volume_fail(volume, "unlink", path);
    }
    return 0;
}

const char *file_next(DIR **dir)
{
    const struct dirent *entry;

    if (*dir == NULL) {
        return NULL;
    }
    /* readdir() is safe here, because only the thread that opened the directory
     * reads it. */
    entry = readdir(*dir); // NOLINT(concurrency-mt-unsafe)
    if (entry == NULL) {
        (void)closedir(*dir);
        *dir = NULL;
    }
    return entry == NULL ? NULL : entry->d_name;
}

void file_remove_dir(const char *path)
{
    char file[VOLUME_PATH_SIZE];
    const char *name;
    DIR *listing = opendir(path);

    while ((name = file_next(&listing)) != NULL) {
        if (strcmp(name, ".") != 0 && strcmp(name, "..") != 0) {
            volume_path(file, path, name);
            /* If this fails, rmdir() leaves the directory in place. */
            (void)unlink(file);
        }
    }
    (void)rmdir(path);
}

int file_make_dir(struct volume *volume, const char *path)
{
    char parent[VOLUME_PATH_SIZE];
    char *slash;
    struct stat st;
    int err;

    if (stat(path, &st) == 0) {
        if (S_ISDIR(st.st_mode)) {
            return 0;
        }
        errno = ENOTDIR;
        return volume_fail(volume, "open", path);
    }
    (void)snprintf(parent, sizeof(parent), "%s", path);
    slash = strrchr(parent, '/');
    if (slash == NULL) {
        (void)snprintf(parent, sizeof(parent), ".");
    } else if (slash == parent) {
        parent[1] = '\0';
    } else {
        *slash = '\0';
        err = file_make_dir(volume, parent);
        if (err != 0) {
            return err;
        }
    }
    while (mkdir(path, 0700) != 0 && errno != EEXIST) {
        if (!may_retry(volume)) {
            return volume_fail(volume, "mkdir", path);
        }
    }
    owner_inherit(path);
    return file_sync_dir(volume, parent);
}

int file_allocate(struct volume *volume, int fd, const char *path,
                  uint64_t size)
{
    do {
        if (fallocate(fd, 0, 0, (off_t)size) == 0) {
            return 0;
        }
    } while (may_retry(volume));
    if (errno == EOPNOTSUPP && ftruncate(fd, (off_t)size) == 0) {
        /* The file system does not support preallocation, which only makes
         * syncs slower. */
        return 0;
    }
    if (errno == ENOSPC || errno == EDQUOT) {
        return ERR_BUSY;
    }
    return volume_fail(volume, "fallocate", path);
}

/* Treats the free space as unknown on network file systems that report a size
 * of zero blocks. */
uint64_t file_free_bytes(const char *dir)
{
    struct statvfs st;

    if (statvfs(dir, &st) != 0 || st.f_blocks == 0) {
        /* Assume that there is space. If there is none, a write will fail. */
        return UINT64_MAX;
    }
    return (uint64_t)st.f_bavail * st.f_frsize;
}

uint64_t file_dir_bytes(const char *path, const char *prefix_skipped)
{
    const char *name;
    uint64_t bytes = 0;
    DIR *dir = opendir(path);

    while ((name = file_next(&dir)) != NULL) {
        struct stat st;

        if (prefix_skipped != NULL &&
            strncmp(name, prefix_skipped, strlen(prefix_skipped)) == 0) {
            continue;
        }
        if (fstatat(dirfd(dir), name, &st, 0) == 0 && S_ISREG(st.st_mode)) {
            bytes += (uint64_t)st.st_size;
        }
    }
    return bytes;
}
