/* Implements the deleter thread. A large file is opened before it is unlinked,
 * so that it keeps its blocks, and the thread then truncates it in steps.
 * Closing the descriptor is always a safe alternative to truncation. */
#include "server/disk/deleter.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <sys/vfs.h>
#include <unistd.h>

#include "base/check.h"
#include "base/clock.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/ring.h"
#include "io/thread.h"
#include "server/process/crash_record.h"
#include "store/store_fs.h"

enum {
    FILE_BYTES_MIN = 1 << 20, /* Smaller files are freed immediately. */
    STEP_BYTES = 2 << 20,
    STEP_INTERVAL_MS = 20,
    /* A step frees at least 1/BACKLOG_STEPS of the backlog, so that the thread
     * keeps up with any rate of writes. */
    BACKLOG_STEPS = 256,
    /* After a write has failed for lack of space, files are freed immediately
     * for this long. The cause may be a quota, which fstatvfs() does not show.
     */
    SHORTAGE_MS = 600 * 1000,
    /* On a disk with less free space, all files are freed immediately. */
    FREE_BYTES_MIN = 1 << 30,
    VOLUMES_MAX = 2,
    MAGIC_EXT4 = 0xef53,
    MAGIC_XFS = 0x58465342,
};

struct volume {
    dev_t device;
    atomic_uint_fast64_t pending_bytes;
};

struct deleted_file {
    int fd;
    char *dir;
    struct volume *volume;
    uint64_t bytes; /* The file's share of pending_bytes. */
};

static struct {
    struct volume volumes[VOLUMES_MAX];
    size_t volumes_count, files_max;
    atomic_int_fast64_t shortage_until_ms;
    pthread_mutex_t mutex; /* Protects the following fields. */
    pthread_cond_t changed;
    struct ring files; /* The thread is working on the first file. */
    uint64_t closed;   /* The number of files that have been freed. */
} state = {.mutex = PTHREAD_MUTEX_INITIALIZER,
           .changed = PTHREAD_COND_INITIALIZER};

static struct volume *find_volume(dev_t device)
{
    for (size_t i = 0; i < state.volumes_count; i++) {
        if (state.volumes[i].device == device) {
            return &state.volumes[i];
        }
    }
    return NULL;
}

static uint64_t allocated_bytes(const struct stat *st)
{
    return (uint64_t)st->st_blocks * 512;
}

static bool has_ample_space(int fd)
{
    struct statvfs st;

    return clock_monotonic_ms() >= atomic_load(&state.shortage_until_ms) &&
           fstatvfs(fd, &st) == 0 &&
           (uint64_t)st.f_bavail * st.f_frsize >= FREE_BYTES_MIN;
}

/* Replaces a path with its parent. Returns false if it names no parent. */
static bool remove_last_component(char *path)
{
    char *slash = strrchr(path, '/');

    if (slash != NULL) {
        *slash = '\0';
    }
    return slash != NULL;
}

/* ---- The thread */

/* Makes the deletion durable, so that a power failure cannot bring back a
 * truncated file. If the directory has been deleted too, syncs the nearest
 * remaining ancestor. Exits after an I/O error, because the kernel may not
 * report the error again when the store syncs the same directory. */
static bool sync_deletion(struct deleted_file *file)
{
    bool synced;
    int fd;

    do {
        fd = open(file->dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    } while (fd < 0 && errno == ENOENT && remove_last_component(file->dir));
    if (fd < 0) {
        return false;
    }
    synced = fsync(fd) == 0;
    if (!synced && errno == EIO) {
        struct store_fs fs = {0};

        (void)store_fs_report_errno(&fs, "sync", file->dir);
        log_single_field(LOG_ERROR, "disk_failed", "reason", fs.failure);
        log_flush();
        crash_record_count(COUNTER_FATAL_ERRORS);
        _exit(EXIT_FAILURE);
    }
    (void)close(fd); /* Nothing was written, so ignore errors. */
    return synced;
}

/* Returns true if no process has another descriptor or a mapping of the file,
 * which is the condition for a write lease. The lease need not be kept, because
 * no directory entry leads to the file any longer. */
static bool is_only_user(int fd)
{
    return fcntl(fd, F_SETLEASE, F_WRLCK) == 0 &&
           fcntl(fd, F_SETLEASE, F_UNLCK) == 0;
}

static void set_pending_bytes(struct deleted_file *file, uint64_t bytes)
{
    atomic_fetch_add(&file->volume->pending_bytes, bytes - file->bytes);
    file->bytes = bytes;
}

/* Frees the last blocks of a file. Returns false if the file must be closed. */
static bool truncate_step(struct deleted_file *file)
{
    uint64_t share = atomic_load(&file->volume->pending_bytes) / BACKLOG_STEPS;
    off_t step = (off_t)(share / STEP_BYTES + 1) * STEP_BYTES;
    struct stat st;

    if (!is_only_user(file->fd)) {
        return false;
    }
    /* Sync each step, because a journaling file system would otherwise discard
     * the blocks of many steps together at its next commit. */
    if (fstat(file->fd, &st) != 0 ||
        ftruncate(file->fd, (st.st_size - 1) / step * step) != 0 ||
        fdatasync(file->fd) != 0 || fstat(file->fd, &st) != 0) {
        return false;
    }
    set_pending_bytes(file, allocated_bytes(&st));
    return st.st_size > 0;
}

/* Waits until the next step is due, which is sooner if the queue is filling up.
 * Returns false if the file's space is needed immediately. */
static bool wait_for_step(const struct deleted_file *file)
{
    bool crowded;

    CHECK(pthread_mutex_lock(&state.mutex) == 0);
    crowded = state.files.count > state.files_max / 4 * 3;
    CHECK(pthread_mutex_unlock(&state.mutex) == 0);
    if (!has_ample_space(file->fd)) {
        return false;
    }
    (void)usleep(STEP_INTERVAL_MS * 1000U / (crowded ? 4U : 1U));
    return true;
}

/* Frees and closes a file. Returns false instead if the file is still in use,
 * because the last reader would free all of the blocks at once. */
static bool free_file(struct deleted_file *file)
{
    if (has_ample_space(file->fd) && !is_only_user(file->fd) &&
        errno == EAGAIN) {
        return false;
    }
    if (wait_for_step(file) && sync_deletion(file)) {
        while (truncate_step(file) && wait_for_step(file)) {
        }
    }
    (void)close(file->fd); /* The file is deleted, so ignore errors. */
    set_pending_bytes(file, 0);
    mem_free(file->dir);
    return true;
}

static struct deleted_file wait_for_file(void)
{
    struct deleted_file file;

    CHECK(pthread_mutex_lock(&state.mutex) == 0);
    while (state.files.count == 0) {
        CHECK(pthread_cond_wait(&state.changed, &state.mutex) == 0);
    }
    file = *(struct deleted_file *)ring_at(&state.files, 0);
    CHECK(pthread_mutex_unlock(&state.mutex) == 0);
    return file;
}

static void *deleter_thread_main(void *arg)
{
    size_t skipped = 0;

    for (;;) {
        struct deleted_file file = wait_for_file();
        bool freed = free_file(&file), all_in_use = false;

        CHECK(pthread_mutex_lock(&state.mutex) == 0);
        ring_pop(&state.files);
        if (freed) {
            state.closed++;
            skipped = 0;
            CHECK(pthread_cond_broadcast(&state.changed) == 0);
        } else {
            *(struct deleted_file *)ring_push(&state.files) = file;
            all_in_use = ++skipped >= state.files.count;
        }
        CHECK(pthread_mutex_unlock(&state.mutex) == 0);
        if (all_in_use) {
            skipped = 0;
            (void)usleep(STEP_INTERVAL_MS * 1000);
        }
    }
    return arg;
}

/* ---- The functions of struct file_deleter, which any thread may call */

static bool is_large_local_file(const struct stat *st)
{
    return S_ISREG(st->st_mode) && allocated_bytes(st) >= FILE_BYTES_MIN &&
           find_volume(st->st_dev) != NULL;
}

/* Passes the descriptor of an unlinked file to the thread. Returns false if the
 * caller must close it instead, in particular if the file has another link. */
static bool enqueue_file(int fd, const char *path)
{
    struct stat st;
    bool fits;

    if (fstat(fd, &st) != 0 || st.st_nlink != 0 || !is_large_local_file(&st)) {
        return false;
    }
    CHECK(pthread_mutex_lock(&state.mutex) == 0);
    fits = state.files.count < state.files_max && has_ample_space(fd);
    if (fits) {
        struct deleted_file *file = ring_push(&state.files);

        *file = (struct deleted_file){.fd = fd,
                                      .dir = mem_copy_text(path),
                                      .volume = find_volume(st.st_dev)};
        (void)remove_last_component(file->dir);
        set_pending_bytes(file, is_only_user(fd) ? allocated_bytes(&st) : 0);
        CHECK(pthread_cond_broadcast(&state.changed) == 0);
    }
    CHECK(pthread_mutex_unlock(&state.mutex) == 0);
    return fits;
}

static int delete_file(const char *path, const char *replacement)
{
    struct stat st;
    int fd = lstat(path, &st) == 0 && is_large_local_file(&st)
                 ? open(path, O_WRONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC)
                 : -1;
    int result = replacement != NULL ? rename(replacement, path) : unlink(path);
    int error = errno;

    if (fd >= 0 && (result != 0 || !enqueue_file(fd, path))) {
        (void)close(fd); /* Nothing was written, so ignore errors. */
    }
    errno = error;
    return result;
}

static uint64_t pending_bytes(const char *dir)
{
    struct stat st;
    struct volume *volume = stat(dir, &st) == 0 ? find_volume(st.st_dev) : NULL;

    return volume == NULL ? 0 : atomic_load(&volume->pending_bytes);
}

static bool free_pending_files(void)
{
    /* An empty queue does not prove that a retry is useless, because the last
     * file may have been closed after the caller's write failed. */
    static _Thread_local uint64_t closed_seen;
    uint64_t before = closed_seen;

    CHECK(pthread_mutex_lock(&state.mutex) == 0);
    atomic_store(&state.shortage_until_ms, clock_monotonic_ms() + SHORTAGE_MS);
    while (state.files.count > 0) {
        CHECK(pthread_cond_wait(&state.changed, &state.mutex) == 0);
    }
    closed_seen = state.closed;
    CHECK(pthread_mutex_unlock(&state.mutex) == 0);
    return closed_seen != before;
}

/* Accepts only ext4 and XFS. On network and overlay file systems, a lease does
 * not prove that nobody else is reading a file. */
static void add_volume(const char *dir)
{
    struct statfs fs;
    struct stat st;

    if (statfs(dir, &fs) == 0 &&
        (fs.f_type == MAGIC_EXT4 || fs.f_type == MAGIC_XFS) &&
        stat(dir, &st) == 0) {
        state.volumes[state.volumes_count++].device = st.st_dev;
    }
}

bool deleter_start(const char *data_dir, const char *log_dir, size_t files_max)
{
    static const struct file_deleter deleter = {delete_file, pending_bytes,
                                                free_pending_files};
    struct sigaction ignore = {.sa_handler = SIG_IGN};
    pthread_t thread;

    if (state.volumes_count > 0) {
        return true;
    }
    add_volume(data_dir);
    add_volume(log_dir);
    if (state.volumes_count == 0) {
        return false;
    }
    /* A program that opens a leased file through /proc causes a SIGIO, which
     * would terminate the server. */
    CHECK(sigaction(SIGIO, &ignore, NULL) == 0);
    state.files_max = files_max;
    ring_init(&state.files, sizeof(struct deleted_file));
    thread_start(&thread, deleter_thread_main, NULL);
    CHECK(pthread_detach(thread) == 0);
    file_set_deleter(&deleter);
    return true;
}
