/* Wraps the file system calls of store/, and records a message for the first
 * error. */
#include "store/store_fs.h"

#include <errno.h>
#include <fcntl.h>
#include <stdatomic.h>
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

static const struct file_deleter *_Atomic current_deleter;

void file_set_deleter(const struct file_deleter *deleter)
{
    atomic_store(&current_deleter, deleter);
}

static void record_first_error(struct store_fs *fs, int err, const char *text)
{
    if (fs->err == 0) {
        fs->err = err;
        memcpy(fs->failure, text, strlen(text) + 1);
    }
}

int store_fs_report_errno(struct store_fs *fs, const char *operation,
                          const char *file)
{
    int error = errno;
    char text[STORE_ERROR_SIZE];

    (void)snprintf(text, sizeof(text), "cannot %.40s %.300s: %.120s", operation,
                   file, errno_text(error));
    record_first_error(fs, ERR_IO, text);
    errno = error;
    return ERR_IO;
}

int store_fs_report_error(struct store_fs *fs, const char *file,
                          const char *text)
{
    char line[STORE_ERROR_SIZE];

    (void)snprintf(line, sizeof(line), "%.300s: %.200s", file, text);
    record_first_error(fs, ERR_IO, line);
    return ERR_IO;
}

int store_fs_report_corruption(struct store_fs *fs, const char *file,
                               uint64_t offset, const char *what)
{
    char text[STORE_ERROR_SIZE];

    (void)snprintf(text, sizeof(text),
                   "corruption in %.300s at offset %llu: %.150s", file,
                   (unsigned long long)offset, what);
    record_first_error(fs, ERR_CORRUPT, text);
    if (fs->found != NULL) {
        fs->found(fs->found_arg, STORE_DAMAGE, file, offset, what);
    }
    return ERR_CORRUPT;
}

void store_fs_report_note(struct store_fs *fs, const char *file,
                          uint64_t offset, const char *what)
{
    if (fs->found != NULL) {
        fs->found(fs->found_arg, STORE_NOTE, file, offset, what);
    }
}

// NOLINTNEXTLINE(readability-non-const-parameter): the builtin writes it
void store_fs_add_to_counter(uint64_t *counter, uint64_t more)
{
    (void)__atomic_fetch_add(counter, more, __ATOMIC_RELAXED);
}

void store_fs_join_path(char *path, const char *dir, const char *name)
{
    int len = snprintf(path, STORE_PATH_SIZE, "%s/%s", dir, name);

    CHECK(len > 0);
    CHECK(len < STORE_PATH_SIZE);
}

bool store_fs_reclaim_space(struct store_fs *fs)
{
    const struct file_deleter *deleter = atomic_load(&current_deleter);

    if (deleter != NULL && !fs->is_archive && deleter->free_pending()) {
        return true;
    }
    return fs->reclaim_space != NULL &&
           fs->reclaim_space(fs->reclaim_space_arg);
}

/* Returns true if a system call failed because the disk was full, and space has
 * been freed since. Preserves errno. */
static bool reclaim_space_if_full(struct store_fs *fs)
{
    int error = errno;
    bool freed =
        (error == ENOSPC || error == EDQUOT) && store_fs_reclaim_space(fs);

    errno = error;
    return freed;
}

int file_open(struct store_fs *fs, const char *path, int flags, int *fd)
{
    do {
        *fd = open(path, flags | O_CLOEXEC, 0600);
    } while (*fd < 0 && reclaim_space_if_full(fs));
    if (*fd < 0) {
        return store_fs_report_errno(fs, "open", path);
    }
    if ((flags & O_CREAT) != 0) {
        owner_inherit_from_parent(path);
    }
    return 0;
}

int file_create(struct store_fs *fs, const char *path, int flags, int *fd)
{
    do {
        *fd = open(path, flags | O_CREAT | O_CLOEXEC, 0600);
    } while (*fd < 0 && reclaim_space_if_full(fs));
    if (*fd < 0 && (errno == ENOSPC || errno == EDQUOT)) {
        return ERR_BUSY;
    }
    if (*fd < 0) {
        return store_fs_report_errno(fs, "open", path);
    }
    owner_inherit_from_parent(path);
    return 0;
}

int file_write(struct store_fs *fs, int fd, const char *path,
               struct slice bytes, uint64_t offset)
{
    store_fs_add_to_counter(&fs->counts.bytes_written, bytes.len);
    while (bytes.len > 0) {
        ssize_t n = pwrite(fd, bytes.ptr, bytes.len, (off_t)offset);

        if (n < 0 && (errno == EINTR || reclaim_space_if_full(fs))) {
            continue;
        }
        if (n <= 0) {
            errno = n == 0 ? EIO : errno;
            return store_fs_report_errno(fs, "write", path);
        }
        bytes = slice_after(bytes, (size_t)n);
        offset += (uint64_t)n;
    }
    return 0;
}

int file_read(struct store_fs *fs, int fd, const char *path, void *to,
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
            return store_fs_report_errno(fs, "read", path);
        }
        if (n == 0) {
            break;
        }
        *done += (size_t)n;
    }
    return 0;
}

int file_size(struct store_fs *fs, int fd, const char *path, uint64_t *size)
{
    struct stat st;

    if (fstat(fd, &st) != 0) {
        return store_fs_report_errno(fs, "stat", path);
    }
    *size = (uint64_t)st.st_size;
    return 0;
}

/* Syncs a file with `call` and records the latency. A failed sync is never
 * retried, not even after EINTR, because Linux then forgets which pages were
 * not written. */
static int sync_and_measure(struct store_fs *fs, int fd, const char *path,
                            int (*call)(int))
{
    int64_t begun;
    uint64_t us;

    if (!fs->sync) {
        return 0;
    }
    begun = clock_monotonic_us();
    if (call(fd) != 0) {
        fs->sync_failed = true;
        return store_fs_report_errno(fs, "sync", path);
    }
    us = (uint64_t)(clock_monotonic_us() - begun);
    store_fs_add_to_counter(&fs->counts.syncs, 1);
    store_fs_add_to_counter(&fs->counts.sync_us.sum, us);
    store_fs_add_to_counter(&fs->counts.sync_us.counts[histogram_bucket(us)],
                            1);
    if (us > fs->counts.sync_us_max) {
        __atomic_store_n(&fs->counts.sync_us_max, us, __ATOMIC_RELAXED);
    }
    return 0;
}

int file_sync(struct store_fs *fs, int fd, const char *path)
{
    return sync_and_measure(fs, fd, path, fdatasync);
}

int file_sync_all(struct store_fs *fs, int fd, const char *path)
{
    return sync_and_measure(fs, fd, path, fsync);
}

/* Starts writeback of a range of the file. A writeback error is fatal, because
 * a later sync might not report the error again. */
int file_start_writeback(struct store_fs *fs, int fd, const char *path,
                         uint64_t begin, uint64_t end)
{
    if (!fs->sync) {
        return 0;
    }
    if (sync_file_range(fd, (off_t)begin, (off_t)(end - begin),
                        SYNC_FILE_RANGE_WRITE) == 0 &&
        (begin == 0 || sync_file_range(fd, 0, (off_t)begin,
                                       SYNC_FILE_RANGE_WAIT_BEFORE) == 0)) {
        return 0;
    }
    return errno == ENOSYS ? file_sync(fs, fd, path)
                           : store_fs_report_errno(fs, "flush", path);
}

int file_sync_dir(struct store_fs *fs, const char *path)
{
    int fd;
    int err;

    if (!fs->sync) {
        return 0;
    }
    err = file_open(fs, path, O_RDONLY | O_DIRECTORY, &fd);
    if (err != 0) {
        return err;
    }
    err = file_sync_all(fs, fd, path);
    (void)close(fd); /* Nothing was written, so ignore errors. */
    return err;
}

/* Reports only the errors of a failed write. A directory may be unreadable, or
 * on a file system that cannot sync directories, and file systems and sandboxes
 * use many different error codes for that. */
static int sync_if_possible(struct store_fs *fs, const char *path)
{
    int fd = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    int err = 0;

    if ((fd < 0 || fsync(fd) != 0) &&
        (errno == EIO || errno == ENOSPC || errno == EDQUOT)) {
        err = store_fs_report_errno(fs, "sync", path);
    }
    if (fd >= 0) {
        (void)close(fd); /* Nothing was written, so ignore errors. */
    }
    return err;
}

int file_touch_dir(struct store_fs *fs, const char *path)
{
    if (!fs->sync) {
        return 0;
    }
    /* A directory that cannot be modified can still be synced. */
    (void)utimensat(AT_FDCWD, path, NULL, 0);
    return sync_if_possible(fs, path);
}

int file_sync_ancestors(struct store_fs *fs, const char *path)
{
    char dir[STORE_PATH_SIZE];
    char *slash;
    int err = 0;

    if (!fs->sync) {
        return 0;
    }
    (void)snprintf(dir, sizeof(dir), "%s", path);
    while (err == 0 && (slash = strrchr(dir, '/')) != NULL && slash != dir) {
        *slash = '\0';
        err = sync_if_possible(fs, dir);
    }
    return err != 0 ? err : sync_if_possible(fs, path[0] == '/' ? "/" : ".");
}

void file_drop_cache(int fd)
{
    (void)posix_fadvise(fd, 0, 0, POSIX_FADV_DONTNEED);
}

int file_copy(struct store_fs *fs, const char *from, const char *to,
              uint64_t size_max, bool sync)
{
    uint8_t bytes[16384];
    uint64_t at = 0;
    size_t len = 0;
    int in;
    int out;
    int err = file_open(fs, from, O_RDONLY, &in);

    if (err != 0) {
        return err;
    }
    err = file_open(fs, to, O_WRONLY | O_CREAT | O_EXCL, &out);
    if (err != 0) {
        (void)close(in); /* Nothing was written, so ignore errors. */
        return err;
    }
    do {
        len = size_max - at < sizeof(bytes) ? (size_t)(size_max - at)
                                            : sizeof(bytes);
        err = file_read(fs, in, from, bytes, len, at, &len);
        if (err == 0) {
            err = file_write(fs, out, to, slice_make(bytes, len), at);
        }
        at += len;
    } while (err == 0 && len == sizeof(bytes));
    if (err == 0 && sync) {
        err = file_sync_all(fs, out, to);
    }
    (void)close(in);  /* Nothing was written, so ignore errors. */
    (void)close(out); /* The copy has been synced if it must be durable. */
    return err;
}

int file_delete(const char *path)
{
    const struct file_deleter *deleter = atomic_load(&current_deleter);

    return deleter != NULL ? deleter->delete_file(path, NULL) : unlink(path);
}

int file_replace(const char *from, const char *to)
{
    const struct file_deleter *deleter = atomic_load(&current_deleter);

    return deleter != NULL ? deleter->delete_file(to, from) : rename(from, to);
}

int file_unlink(struct store_fs *fs, const char *path)
{
    if (file_delete(path) != 0 && errno != ENOENT) {
        return store_fs_report_errno(fs, "remove", path);
    }
    return 0;
}

const char *file_next_dir_entry(DIR **dir)
{
    const struct dirent *entry;

    if (*dir == NULL) {
        return NULL;
    }
    /* readdir() is safe here, because only the thread that opened the directory
     * reads it. */
    errno = 0;
    entry = readdir(*dir); // NOLINT(concurrency-mt-unsafe)
    if (entry == NULL) {
        int error = errno;

        (void)closedir(*dir);
        *dir = NULL;
        errno = error;
    }
    return entry == NULL ? NULL : entry->d_name;
}

bool file_is_absent(int error)
{
    return error == ENOENT || error == ENOTDIR;
}

bool file_listing_is_complete(void)
{
    return errno == 0 || file_is_absent(errno);
}

int file_check_listing(struct store_fs *fs, const char *path)
{
    return errno == 0 || errno == ENOENT
               ? 0
               : store_fs_report_errno(fs, "read directory", path);
}

void file_remove_dir(const char *path)
{
    char file[STORE_PATH_SIZE];
    const char *name;
    DIR *listing = opendir(path);

    while ((name = file_next_dir_entry(&listing)) != NULL) {
        if (strcmp(name, ".") != 0 && strcmp(name, "..") != 0) {
            store_fs_join_path(file, path, name);
            /* If this fails, rmdir() leaves the directory in place. */
            (void)file_delete(file);
        }
    }
    (void)rmdir(path);
}

int file_make_dir(struct store_fs *fs, const char *path)
{
    char parent[STORE_PATH_SIZE];
    char *slash;
    struct stat st;
    int err;

    if (stat(path, &st) == 0) {
        if (S_ISDIR(st.st_mode)) {
            return 0;
        }
        errno = ENOTDIR;
        return store_fs_report_errno(fs, "open", path);
    }
    (void)snprintf(parent, sizeof(parent), "%s", path);
    slash = strrchr(parent, '/');
    if (slash == NULL) {
        (void)snprintf(parent, sizeof(parent), ".");
    } else if (slash == parent) {
        parent[1] = '\0';
    } else {
        *slash = '\0';
        err = file_make_dir(fs, parent);
        if (err != 0) {
            return err;
        }
    }
    while (mkdir(path, 0700) != 0 && errno != EEXIST) {
        if (!reclaim_space_if_full(fs)) {
            return store_fs_report_errno(fs, "create directory", path);
        }
    }
    owner_inherit_from_parent(path);
    return file_sync_dir(fs, parent);
}

int file_allocate(struct store_fs *fs, int fd, const char *path, uint64_t size)
{
    do {
        if (fallocate(fd, 0, 0, (off_t)size) == 0) {
            return 0;
        }
    } while (reclaim_space_if_full(fs));
    if (errno == EOPNOTSUPP && ftruncate(fd, (off_t)size) == 0) {
        /* The file system does not support preallocation. Continue without it,
         * although syncs will be slower. */
        return 0;
    }
    if (errno == ENOSPC || errno == EDQUOT) {
        return ERR_BUSY;
    }
    return store_fs_report_errno(fs, "allocate space for", path);
}

/* Returns the free space in bytes, or UINT64_MAX if it is unknown, as on
 * network file systems that report a size of zero blocks. */
uint64_t file_free_bytes(const char *dir)
{
    const struct file_deleter *deleter = atomic_load(&current_deleter);
    /* Read this first, so that space that is being freed is never missed. */
    uint64_t pending = deleter != NULL ? deleter->pending_bytes(dir) : 0;
    struct statvfs st;

    if (statvfs(dir, &st) != 0 || st.f_blocks == 0) {
        /* Assume that there is space. If there is none, a write will fail. */
        return UINT64_MAX;
    }
    return (uint64_t)st.f_bavail * st.f_frsize + pending;
}

uint64_t file_dir_bytes(const char *path, const char *prefix_skipped)
{
    const char *name;
    uint64_t bytes = 0;
    DIR *dir = opendir(path);

    while ((name = file_next_dir_entry(&dir)) != NULL) {
        int fd = dirfd(dir);
        struct stat st;

        if (prefix_skipped != NULL &&
            strncmp(name, prefix_skipped, strlen(prefix_skipped)) == 0) {
            continue;
        }
        if (fd >= 0 && fstatat(fd, name, &st, 0) == 0 && S_ISREG(st.st_mode)) {
            bytes += (uint64_t)st.st_size;
        }
    }
    return bytes;
}
