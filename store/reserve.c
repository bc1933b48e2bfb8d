/* Reserves disk space, so that deletes and checkpoints can still be written
 * when the disk is full. */
#include "store/reserve.h"

#include <errno.h>
#include <fcntl.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include "base/array_size.h"
#include "base/clock.h"
#include "base/err.h"
#include "base/prng.h"

/* The free space needed for the log's next writes, with a margin. A server that
 * starts with less free space deletes its reserve file. A disk that has been
 * full is treated as low on space until this many additional bytes have become
 * free. */
#define HEADROOM (UINT64_C(16) << 20)
#define SHARE 8 /* The reserve is at most 1/8 of the disk. */
/* The bytes written per call, to avoid blocking the disk thread for long. */
#define STEP (1 << 20)
/* Sizes derived from the disk's capacity are multiples of this value. */
#define SIZE_GRANULARITY (64u << 10)

static void reserve_path(const struct reserve *reserve, char *path)
{
    store_fs_join_path(path, reserve->dir, "reserve");
}

uint64_t reserve_limit_to_disk_share(const char *dir, uint64_t size,
                                     unsigned part)
{
    struct statvfs st;
    uint64_t share;

    if (statvfs(dir, &st) != 0 || st.f_blocks == 0) {
        return size; /* The size of the disk is unknown. */
    }
    share = (uint64_t)st.f_blocks * st.f_frsize / part;
    share = share < SIZE_GRANULARITY ? SIZE_GRANULARITY
                                     : share - share % SIZE_GRANULARITY;
    return size < share ? size : share;
}

/* Returns true if the file really occupies about `size` bytes on disk. Checks
 * the block count, because some file systems do not reserve blocks for a
 * preallocated file. Allows for slightly fewer blocks because of
 * compression. */
static bool is_fully_allocated(const struct stat *st, uint64_t size)
{
    return (uint64_t)st->st_size == size &&
           (uint64_t)st->st_blocks * 512 >= size / 4 * 3;
}

/* Returns the free space required to create the reserve file: twice its size,
 * plus an allowance for the log's preallocation. Creating the file must not
 * itself make the disk low on space. */
static uint64_t space_needed_to_create(const struct reserve *reserve)
{
    return 2 * reserve->size + reserve->size / 2;
}

uint64_t reserve_disk_free_bytes(const struct reserve *reserve)
{
    return file_free_bytes(reserve->dir);
}

bool reserve_release(struct reserve *reserve)
{
    char path[STORE_PATH_SIZE];
    bool freed = false;

    if (reserve->held || reserve->filled > 0) {
        reserve_path(reserve, path);
        freed = unlink(path) == 0;
        reserve->held = false;
        reserve->filled = 0;
    }
    if (freed || !reserve->released) {
        uint64_t free_bytes = reserve_disk_free_bytes(reserve);

        reserve->released = true;
        reserve->free_until = free_bytes > UINT64_MAX - reserve->headroom
                                  ? free_bytes
                                  : free_bytes + reserve->headroom;
        if (reserve->free_until < space_needed_to_create(reserve)) {
            reserve->free_until = space_needed_to_create(reserve);
        }
    }
    return freed;
}

int reserve_open(struct reserve *reserve, struct store_fs *fs, const char *dir,
                 uint64_t size)
{
    char path[STORE_PATH_SIZE];
    struct stat st;

    *reserve = (struct reserve){
        .fs = fs,
        .dir = dir,
        .size = reserve_limit_to_disk_share(dir, size, SHARE),
        .headroom = reserve_limit_to_disk_share(dir, HEADROOM, SHARE)};
    size = reserve->size;
    reserve_path(reserve, path);
    if (stat(path, &st) != 0) {
        return 0;
    }
    if (size == 0 || !is_fully_allocated(&st, size)) {
        /* The file is incomplete, or the configured size has changed. */
        return file_unlink(fs, path);
    }
    reserve->held = true;
    size = size < reserve->headroom ? size : reserve->headroom;
    while (reserve_disk_free_bytes(reserve) < size &&
           store_fs_reclaim_space(fs)) {
    }
    if (reserve_disk_free_bytes(reserve) < size) {
        /* Mark the disk as low on space, even if releasing the reserve frees
         * nothing. */
        (void)reserve_release(reserve);
    }
    return 0;
}

/* Writes the next part of the reserve file. Uses random bytes, so that the file
 * system cannot compress them. */
static int write_random_chunk(struct reserve *reserve, int fd, const char *path)
{
    uint64_t bytes[4096 / sizeof(uint64_t)];
    uint64_t end = reserve->filled + STEP;
    struct prng prng;

    prng_init(&prng, (uint64_t)clock_monotonic_us());
    while (reserve->filled < end && reserve->filled < reserve->size) {
        uint64_t left = reserve->size - reserve->filled;
        ssize_t n;

        for (size_t i = 0; i < ARRAY_SIZE(bytes); i++) {
            bytes[i] = prng_next(&prng);
        }
        n = pwrite(fd, bytes, left < sizeof(bytes) ? left : sizeof(bytes),
                   (off_t)reserve->filled);
        if (n < 0 && (errno == ENOSPC || errno == EDQUOT)) {
            return ERR_BUSY;
        }
        if (n < 0 && errno != EINTR) {
            return store_fs_report_errno(reserve->fs, "write", path);
        }
        reserve->filled += n > 0 ? (uint64_t)n : 0;
    }
    return file_sync_all(reserve->fs, fd, path);
}

/* Allocates the reserve file, or writes its next part if preallocation has no
 * effect. Returns ERR_BUSY if the disk is full. */
static int allocate_reserve_file(struct reserve *reserve, int fd,
                                 const char *path)
{
    struct stat st;
    int err = 0;

    if (reserve->filled == 0) {
        err = file_allocate(reserve->fs, fd, path, reserve->size);
        if (err == 0 && fstat(fd, &st) == 0 &&
            is_fully_allocated(&st, reserve->size)) {
            reserve->filled = reserve->size;
        }
    }
    if (err == 0 && reserve->filled < reserve->size) {
        return write_random_chunk(reserve, fd, path);
    }
    return err != 0 ? err : file_sync_all(reserve->fs, fd, path);
}

int reserve_replenish(struct reserve *reserve)
{
    char path[STORE_PATH_SIZE];
    uint64_t wanted = reserve->released ? reserve->free_until
                                        : space_needed_to_create(reserve);
    int fd;
    int err;

    if (reserve->held ||
        (reserve->filled == 0 && reserve_disk_free_bytes(reserve) < wanted)) {
        return 0;
    }
    if (reserve->size == 0) {
        reserve->released = false;
        return 0;
    }
    reserve_path(reserve, path);
    err = file_create(reserve->fs, path, O_RDWR, &fd);
    if (err != 0) {
        return err == ERR_BUSY ? 0 : err;
    }
    err = allocate_reserve_file(reserve, fd, path);
    /* Ignore errors, because the file's contents are never read. */
    (void)close(fd);
    if (err == 0 && reserve->filled < reserve->size) {
        return 0; /* The next call continues to write the file. */
    }
    reserve->filled = 0;
    if (err == 0) {
        reserve->held = true;
        reserve->released = false;
        return file_sync_dir(reserve->fs, reserve->dir);
    }
    /* Ignore errors, because the file holds no data. Do not leave the
     * file to the deleter, because the space is needed immediately. */
    (void)unlink(path);
    return err == ERR_BUSY ? 0 : err;
}

uint64_t reserve_spare_bytes(const struct reserve *reserve, uint64_t free_bytes)
{
    return reserve->released || free_bytes < space_needed_to_create(reserve)
               ? 0
               : free_bytes - space_needed_to_create(reserve);
}

uint64_t reserve_transient_bytes(const struct reserve *reserve,
                                 uint64_t free_bytes)
{
    uint64_t usable = reserve->held ? free_bytes : free_bytes / 2;
    bool low = reserve->released || free_bytes < reserve->size;

    return low || usable < free_bytes - reserve->size
               ? usable
               : free_bytes - reserve->size;
}

/* Returns true if the free space is less than the size of the reserve file, or
 * if the disk has been full and has not recovered enough space since. */
bool reserve_disk_is_low(const struct reserve *reserve, uint64_t free_bytes)
{
    return reserve->released || free_bytes < reserve->size;
}
