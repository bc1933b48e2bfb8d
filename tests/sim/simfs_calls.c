/* Implements the system calls of the simulated file system. A use that store/
 * does not need, such as an unknown flag, fails a CHECK. */
#include "tests/sim/simfs_calls.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/file.h>
#include <unistd.h>

#include "base/check.h"
#include "base/mem.h"
#include "tests/sim/simfs_internal.h"

/* The first descriptor. It is above any real one, so that a call that is not
 * intercepted fails with EBADF. */
#define FD_FIRST 0x40000000
#define OWNER 1000
#define SHORT_IO_ONE_IN 16

/* A directory stream, which lists the names that existed when it was opened. */
struct listing {
    int fd;
    struct simfs_entry *items;
    size_t count;
    struct dirent entry;
};

static int fail(int error)
{
    errno = error;
    return -1;
}

static int fail_full(struct simfs *fs)
{
    fs->status.was_full = true;
    return fail(ENOSPC);
}

static int injected_errno(const struct simfs *fs)
{
    return fs->error != 0 ? fs->error : EIO;
}

/* Begins a call. Returns true and sets errno if the call must fail. */
static bool is_failing(struct simfs *fs, enum simfs_call call)
{
    if (simfs_begin_call(fs, call) == SIMFS_NO_FAULT) {
        return false;
    }
    errno = injected_errno(fs);
    return true;
}

/* Begins a call that takes a path. Returns false and sets errno on failure. */
static bool resolve(struct simfs *fs, enum simfs_call call, const char *path,
                    struct simfs_name *name, struct simfs_node **node)
{
    int error =
        is_failing(fs, call) ? errno : simfs_resolve(fs, path, name, node);

    if (error != 0) {
        errno = error;
    }
    return error == 0;
}

/* Like resolve(), but returns NULL unless the file exists. */
static struct simfs_node *lookup(struct simfs *fs, enum simfs_call call,
                                 const char *path, struct simfs_name *name)
{
    struct simfs_node *node;

    if (!resolve(fs, call, path, name, &node)) {
        return NULL;
    }
    if (node == NULL) {
        errno = ENOENT;
    }
    return node;
}

/* ---- Descriptors */

static struct simfs_file *file_of(struct simfs *fs, int fd)
{
    CHECK(fd >= FD_FIRST && (size_t)(fd - FD_FIRST) < fs->files_count);
    CHECK(fs->files[fd - FD_FIRST].node != NULL);
    return &fs->files[fd - FD_FIRST];
}

static int add_descriptor(struct simfs *fs, struct simfs_node *node, int flags)
{
    size_t at = 0;

    while (at < fs->files_count && fs->files[at].node != NULL) {
        at++;
    }
    fs->files_count = max_size(fs->files_count, at + 1);
    fs->files = mem_grow(fs->files, &fs->files_capacity, fs->files_count,
                         sizeof(*fs->files));
    fs->files[at] = (struct simfs_file){.node = node, .flags = flags};
    node->opens++;
    return FD_FIRST + (int)at;
}

int simfs_call_open(struct simfs *fs, const char *path, int flags)
{
    bool creates = (flags & O_CREAT) != 0;
    struct simfs_name name;
    struct simfs_node *node;

    CHECK((flags & ~(O_ACCMODE | O_CREAT | O_EXCL | O_TRUNC | O_CLOEXEC |
                     O_DIRECTORY | O_NONBLOCK)) == 0);
    if (!resolve(fs, creates ? SIMFS_CREATE : SIMFS_LOOKUP, path, &name,
                 &node)) {
        return -1;
    }
    if (node == NULL && !creates) {
        return fail(ENOENT);
    }
    if (node == NULL) {
        /* A directory usually has space for another entry. */
        if (simfs_free_bytes(fs) == 0 && prng_below(&fs->prng, 2) == 0) {
            return fail_full(fs);
        }
        node = simfs_add(fs, &name, SIMFS_FILE);
    } else if ((flags & O_EXCL) != 0) {
        return fail(EEXIST);
    } else if ((flags & O_DIRECTORY) != 0 && node->type != SIMFS_DIR) {
        return fail(ENOTDIR);
    } else if ((flags & O_ACCMODE) != O_RDONLY && node->type == SIMFS_DIR) {
        return fail(EISDIR);
    } else if ((flags & O_TRUNC) != 0) {
        simfs_resize(fs, node, 0);
    }
    return add_descriptor(fs, node, flags);
}

int simfs_call_close(struct simfs *fs, int fd)
{
    struct simfs_file *file = file_of(fs, fd);

    file->node->opens--;
    simfs_account(fs, file->node);
    file->node = NULL;
    return 0;
}

int simfs_call_fcntl(struct simfs *fs, int fd, int command,
                     const struct flock *range)
{
    struct simfs_file *file = file_of(fs, fd);
    bool exclusive = range->l_type == F_WRLCK;

    CHECK(command == F_OFD_SETLK && range->l_len == 0);
    if (is_failing(fs, SIMFS_LOOKUP)) {
        return -1;
    }
    for (size_t i = 0; i < fs->files_count; i++) {
        const struct simfs_file *other = &fs->files[i];

        if (other != file && other->node == file->node &&
            (other->write_lock || (exclusive && other->read_lock))) {
            return fail(EAGAIN);
        }
    }
    file->write_lock = exclusive;
    file->read_lock = range->l_type == F_RDLCK;
    return 0;
}

int simfs_call_flock(struct simfs *fs, int fd, int operation)
{
    const struct flock range = {.l_type = (operation & LOCK_EX) != 0 ? F_WRLCK
                                                                     : F_RDLCK};

    CHECK((operation & LOCK_NB) != 0);
    return simfs_call_fcntl(fs, fd, F_OFD_SETLK, &range);
}

/* ---- File data */

static size_t maybe_shorten(struct simfs *fs, size_t len)
{
    return fs->short_io && len > 1 &&
                   prng_below(&fs->prng, SHORT_IO_ONE_IN) == 0
               ? 1 + (size_t)prng_below(&fs->prng, len - 1)
               : len;
}

ssize_t simfs_call_pread(struct simfs *fs, int fd, void *to, size_t len,
                         off_t offset)
{
    const struct simfs_file *file = file_of(fs, fd);
    const struct buf *cached = &file->node->cached;
    enum simfs_fault fault = simfs_begin_call(fs, SIMFS_READ);
    uint8_t *bytes = to;

    CHECK((file->flags & O_ACCMODE) != O_WRONLY);
    if (fault == SIMFS_STOP || fault == SIMFS_EIO) {
        return fail(injected_errno(fs));
    }
    if (file->node->type == SIMFS_RANDOM) {
        for (size_t i = 0; i < len; i++) {
            bytes[i] = (uint8_t)prng_next(&fs->prng);
        }
        return (ssize_t)len;
    }
    if ((size_t)offset >= cached->len || len == 0) {
        return 0;
    }
    len = maybe_shorten(fs, min_size(len, cached->len - (size_t)offset));
    memcpy(bytes, cached->data + offset, len);
    if (fault == SIMFS_BAD_READ) {
        size_t at = (size_t)prng_below(&fs->prng, len);

        bytes[at] ^= (uint8_t)(1 << prng_below(&fs->prng, 8));
    }
    return (ssize_t)len;
}

ssize_t simfs_call_read(struct simfs *fs, int fd, void *to, size_t len)
{
    struct simfs_file *file = file_of(fs, fd);
    ssize_t done = simfs_call_pread(fs, fd, to, len, (off_t)file->position);

    file->position += done > 0 ? (size_t)done : 0;
    return done;
}

/* Returns the size to which a file can grow before the disk is full. */
static uint64_t size_limit(const struct simfs *fs,
                           const struct simfs_node *node)
{
    return node->charged + simfs_free_bytes(fs) / SIMFS_BLOCK * SIMFS_BLOCK;
}

ssize_t simfs_call_pwrite(struct simfs *fs, int fd, const void *from,
                          size_t len, off_t offset)
{
    const struct simfs_file *file = file_of(fs, fd);
    uint64_t limit = size_limit(fs, file->node);

    CHECK((file->flags & O_ACCMODE) != O_RDONLY);
    if (is_failing(fs, SIMFS_WRITE)) {
        return -1;
    }
    if (len == 0) {
        return 0;
    }
    if ((uint64_t)offset >= limit) {
        return fail_full(fs);
    }
    if ((uint64_t)offset + len > limit) {
        len = (size_t)(limit - (uint64_t)offset);
    } else {
        /* Like Linux, stop early only at a boundary, so that a write within one
         * sector remains atomic. */
        size_t end = (size_t)offset + maybe_shorten(fs, len) + SIMFS_SECTOR - 1;

        len = min_size(len, end - end % SIMFS_SECTOR - (size_t)offset);
    }
    simfs_write(fs, file->node, (size_t)offset, slice_make(from, len));
    return (ssize_t)len;
}

ssize_t simfs_call_write(struct simfs *fs, int fd, const void *from, size_t len)
{
    struct simfs_file *file = file_of(fs, fd);
    ssize_t done = simfs_call_pwrite(fs, fd, from, len, (off_t)file->position);

    file->position += done > 0 ? (size_t)done : 0;
    return done;
}

off_t simfs_call_lseek(struct simfs *fs, int fd, off_t offset, int whence)
{
    struct simfs_file *file = file_of(fs, fd);

    CHECK(whence == SEEK_DATA);
    if (is_failing(fs, SIMFS_LOOKUP)) {
        return -1;
    }
    if ((size_t)offset >=
        min_size(file->node->data_end, file->node->cached.len)) {
        return fail(ENXIO);
    }
    file->position = (size_t)offset;
    return offset;
}

int simfs_call_ftruncate(struct simfs *fs, int fd, off_t size)
{
    const struct simfs_file *file = file_of(fs, fd);

    if (is_failing(fs, SIMFS_RESIZE)) {
        return -1;
    }
    if ((file->flags & O_ACCMODE) == O_RDONLY) {
        return fail(EINVAL);
    }
    simfs_resize(fs, file->node, (size_t)size);
    return 0;
}

int simfs_call_fallocate(struct simfs *fs, int fd, int mode, off_t offset,
                         off_t len)
{
    struct simfs_node *node = file_of(fs, fd)->node;

    CHECK(mode == 0 && offset == 0);
    if (is_failing(fs, SIMFS_RESIZE)) {
        return -1;
    }
    if ((uint64_t)len > size_limit(fs, node)) {
        return fail_full(fs);
    }
    if ((size_t)len > node->cached.len) {
        simfs_resize(fs, node, (size_t)len);
    }
    return 0;
}

/* Begins a call that writes the cache to the disk. Returns true and sets errno
 * if the call must fail. */
static bool is_failing_sync(struct simfs *fs, struct simfs_node *node)
{
    bool is_dir = node->type == SIMFS_DIR;

    if (!is_failing(fs, is_dir ? SIMFS_SYNC_DIR : SIMFS_SYNC)) {
        return false;
    }
    if (fs->status.fired == SIMFS_EIO) {
        fs->status.sync_failed = true;
        if (!is_dir) {
            simfs_fail_sync(fs, node);
        }
    }
    return true;
}

int simfs_call_fsync(struct simfs *fs, int fd)
{
    struct simfs_node *node = file_of(fs, fd)->node;

    if (is_failing_sync(fs, node)) {
        return -1;
    }
    simfs_sync(fs, node);
    return 0;
}

/* fdatasync() differs from fsync() only in timestamps. */
int simfs_call_fdatasync(struct simfs *fs, int fd)
{
    return simfs_call_fsync(fs, fd);
}

/* Makes nothing durable, but can report a writeback error. */
int simfs_call_sync_file_range(struct simfs *fs, int fd, off64_t offset,
                               off64_t len, unsigned flags)
{
    (void)offset;
    (void)len;
    (void)flags;
    return is_failing_sync(fs, file_of(fs, fd)->node) ? -1 : 0;
}

int simfs_call_posix_fadvise(struct simfs *fs, int fd, off_t offset, off_t len,
                             int advice)
{
    CHECK(offset == 0 && len == 0 && advice == POSIX_FADV_DONTNEED);
    if (fs->status.fired != SIMFS_STOP) {
        simfs_evict(file_of(fs, fd)->node);
    }
    return 0;
}

/* ---- Metadata */

static int describe(const struct simfs_node *node, struct stat *status)
{
    if (node == NULL) {
        return -1;
    }
    *status = (struct stat){
        .st_dev = 1,
        .st_ino = (ino_t)node->number,
        .st_mode = node->type == SIMFS_DIR ? S_IFDIR | 0700 : S_IFREG | 0600,
        .st_nlink = node->links,
        .st_uid = OWNER,
        .st_gid = OWNER,
        .st_size = (off_t)node->cached.len,
        .st_blocks = (blkcnt_t)(node->charged / 512),
        .st_mtim.tv_sec = (time_t)(node->modified_us / 1000000),
    };
    return 0;
}

int simfs_call_stat(struct simfs *fs, const char *path, struct stat *status)
{
    struct simfs_name name;

    return describe(lookup(fs, SIMFS_LOOKUP, path, &name), status);
}

/* There are no symbolic links. */
int simfs_call_lstat(struct simfs *fs, const char *path, struct stat *status)
{
    return simfs_call_stat(fs, path, status);
}

int simfs_call_fstat(struct simfs *fs, int fd, struct stat *status)
{
    return is_failing(fs, SIMFS_LOOKUP)
               ? -1
               : describe(file_of(fs, fd)->node, status);
}

int simfs_call_fstatat(struct simfs *fs, int fd, const char *name,
                       struct stat *status, int flags)
{
    const struct simfs_node *node = simfs_find(file_of(fs, fd)->node, name);

    CHECK(flags == 0);
    if (is_failing(fs, SIMFS_LOOKUP)) {
        return -1;
    }
    return node == NULL ? fail(ENOENT) : describe(node, status);
}

int simfs_call_access(struct simfs *fs, const char *path, int mode)
{
    struct simfs_name name;

    (void)mode;
    return lookup(fs, SIMFS_LOOKUP, path, &name) == NULL ? -1 : 0;
}

int simfs_call_statvfs(struct simfs *fs, const char *path,
                       struct statvfs *status)
{
    *status = (struct statvfs){
        .f_frsize = SIMFS_BLOCK,
        .f_blocks = SIMFS_CAPACITY / SIMFS_BLOCK,
        .f_bavail = (fsblkcnt_t)(simfs_free_bytes(fs) / SIMFS_BLOCK)};
    return simfs_call_access(fs, path, F_OK);
}

/* All files have the same owner. */
int simfs_call_lchown(struct simfs *fs, const char *path, uid_t user,
                      gid_t group)
{
    CHECK(user == OWNER && group == OWNER);
    return simfs_call_access(fs, path, F_OK);
}

/* ---- Names */

int simfs_call_mkdir(struct simfs *fs, const char *path, mode_t mode)
{
    struct simfs_name name;
    struct simfs_node *node;

    (void)mode;
    if (!resolve(fs, SIMFS_CREATE, path, &name, &node)) {
        return -1;
    }
    if (node != NULL) {
        return fail(EEXIST);
    }
    if (simfs_free_bytes(fs) < SIMFS_BLOCK) {
        return fail_full(fs);
    }
    (void)simfs_add(fs, &name, SIMFS_DIR);
    return 0;
}

char *simfs_call_mkdtemp(struct simfs *fs, char *path)
{
    enum { DIGITS = 6 };

    (void)snprintf(path + strlen(path) - DIGITS, DIGITS + 1, "%06x",
                   (unsigned)(fs->last_number & 0xffffff));
    return simfs_call_mkdir(fs, path, 0700) == 0 ? path : NULL;
}

/* Gives a file another name. Removes its old name if `renames` is true. */
static int add_name(struct simfs *fs, const char *from, const char *to,
                    bool renames)
{
    struct simfs_name old_name, new_name;
    struct simfs_node *replaced;
    struct simfs_node *node =
        lookup(fs, renames ? SIMFS_RENAME : SIMFS_CREATE, from, &old_name);
    int error;

    if (node == NULL) {
        return -1;
    }
    error = simfs_resolve(fs, to, &new_name, &replaced);
    if (error != 0) {
        return fail(error);
    }
    if (replaced != NULL && (!renames || replaced->entries.count > 0)) {
        return fail(renames ? ENOTEMPTY : EEXIST);
    }
    CHECK(replaced == NULL || replaced->type == node->type);
    if (replaced != node) {
        simfs_move(fs, renames ? &old_name : NULL, &new_name, node);
    }
    return 0;
}

int simfs_call_link(struct simfs *fs, const char *from, const char *to)
{
    return add_name(fs, from, to, false);
}

int simfs_call_rename(struct simfs *fs, const char *from, const char *to)
{
    return add_name(fs, from, to, true);
}

static int remove_name(struct simfs *fs, const char *path, enum simfs_type type)
{
    struct simfs_name name;
    struct simfs_node *node = lookup(fs, SIMFS_REMOVE, path, &name);

    if (node == NULL) {
        return -1;
    }
    if (node->type != type) {
        return fail(type == SIMFS_DIR ? ENOTDIR : EISDIR);
    }
    if (node->entries.count > 0) {
        return fail(ENOTEMPTY);
    }
    simfs_move(fs, &name, NULL, node);
    return 0;
}

int simfs_call_unlink(struct simfs *fs, const char *path)
{
    return remove_name(fs, path, SIMFS_FILE);
}

int simfs_call_rmdir(struct simfs *fs, const char *path)
{
    return remove_name(fs, path, SIMFS_DIR);
}

/* ---- Directory streams */

DIR *simfs_call_opendir(struct simfs *fs, const char *path)
{
    int fd = simfs_call_open(fs, path, O_RDONLY | O_DIRECTORY);
    const struct simfs_entries *entries;
    struct listing *listing;

    if (fd < 0) {
        return NULL;
    }
    entries = &file_of(fs, fd)->node->entries;
    listing = MEM_NEW(struct listing);
    listing->fd = fd;
    listing->count = entries->count + 2;
    listing->items = MEM_ARRAY(struct simfs_entry, listing->count);
    listing->items[0] = (struct simfs_entry){.name = "."};
    listing->items[1] = (struct simfs_entry){.name = ".."};
    for (size_t i = 0; i < entries->count; i++) {
        listing->items[i + 2] = entries->items[i];
    }
    return (DIR *)listing;
}

/* Returns the names in random order. */
struct dirent *simfs_call_readdir(struct simfs *fs, DIR *dir)
{
    struct listing *listing = (struct listing *)dir;
    struct simfs_entry *next;

    if (is_failing(fs, SIMFS_LIST) || listing->count == 0) {
        return NULL;
    }
    next = &listing->items[prng_below(&fs->prng, listing->count)];
    memcpy(listing->entry.d_name, next->name, sizeof(next->name));
    *next = listing->items[--listing->count];
    return &listing->entry;
}

int simfs_call_dirfd(struct simfs *fs, DIR *dir)
{
    (void)fs;
    return ((struct listing *)dir)->fd;
}

int simfs_call_closedir(struct simfs *fs, DIR *dir)
{
    struct listing *listing = (struct listing *)dir;
    int fd = listing->fd;

    mem_free(listing->items);
    mem_free(listing);
    return simfs_call_close(fs, fd);
}
