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
 * starts with less free space releases the reserve. After the disk has been
 * full, it is treated as low on space until this much more has become free. */
#define ROOM (UINT64_C(16) << 20)
#define SHARE 8 /* The reserve is at most 1/8 of the disk. */
/* The bytes written per call, to avoid blocking the disk thread for long. */
#define STEP (1 << 20)
/* Sizes derived from the disk's capacity are multiples of this value. */
#define LEAST (64u << 10)

static void reserve_path(const struct reserve *reserve, char *path)
{
    volume_path(path, reserve->dir, "reserve");
}

uint64_t reserve_share(const char *dir, uint64_t size, unsigned part)
{
    struct statvfs st;
    uint64_t share;

    if (statvfs(dir, &st) != 0 || st.f_blocks == 0) {
        return size; /* The size of the disk is unknown. */
    }
    share = (uint64_t)st.f_blocks * st.f_frsize / part;
    share = share < LEAST ? LEAST : share - share % LEAST;
    return size < share ? size : share;
}

/* Returns true if the file really occupies about `size` bytes on disk. Checks
 * the block count, because some file systems do not reserve blocks for a
 * preallocated file. Allows for slightly fewer blocks because of
 * compression. */
static bool is_real(const struct stat *st, uint64_t size)
{
    return (uint64_t)st->st_size == size &&
           (uint64_t)st->st_blocks * 512 >= size / 4 * 3;
}

/* Returns the free space required to create the reserve file: twice its size,
 * plus an allowance for the log's preallocation. Creating the file must not
 * itself make the disk low on space. */
static uint64_t enough(const struct reserve *reserve)
{
    return 2 * reserve->size + reserve->size / 2;
}

uint64_t reserve_free(const struct reserve *reserve)
{
    return file_free_bytes(reserve->dir);
}

bool reserve_release(struct reserve *reserve)
{
    char path[VOLUME_PATH_SIZE];
    bool gave = false;

    if (reserve->held || reserve->filled > 0) {
        reserve_path(reserve, path);
        gave = unlink(path) == 0;
        reserve->held = false;
        reserve->filled = 0;
    }
    if (gave || !reserve->released) {
        uint64_t now = reserve_free(reserve);

        reserve->released = true;
        reserve->free_until =
            now > UINT64_MAX - reserve->room ? now : now + reserve->room;
        if (reserve->free_until < enough(reserve)) {
            reserve->free_until = enough(reserve);
        }
    }
    return gave;
}

int reserve_open(struct reserve *reserve, struct volume *volume,
                 const char *dir, uint64_t size)
{
    char path[VOLUME_PATH_SIZE];
    struct stat st;

    *reserve = (struct reserve){.volume = volume,
                                .dir = dir,
                                .size = reserve_share(dir, size, SHARE),
                                .room = reserve_share(dir, ROOM, SHARE)};
    size = reserve->size;
    reserve_path(reserve, path);
    if (stat(path, &st) != 0) {
        return 0;
    }
    if (size == 0 || !is_real(&st, size)) {
        /* The file is incomplete, or the configured size has changed. */
        return file_unlink(volume, path);
    }
    reserve->held = true;
    size = size < reserve->room ? size : reserve->room;
    while (reserve_free(reserve) < size && volume_make_room(volume)) {
    }
    if (reserve_free(reserve) < size) {
        /* Mark the disk as low on space, even if releasing the reserve frees
         * nothing. */
        (void)reserve_release(reserve);
    }
    return 0;
}

/* Writes the next part of the reserve file. Uses random bytes, so that the file
 * system cannot compress them. */
static int fill(struct reserve *reserve, int fd, const char *path)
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
            return volume_fail(reserve->volume, "write", path);
        }
        reserve->filled += n > 0 ? (uint64_t)n : 0;
    }
    return file_sync_all(reserve->volume, fd, path);
}

/* Allocates the reserve file, or writes its next part if preallocation has no
 * effect. Returns ERR_BUSY if the disk is full. */
static int make(struct reserve *reserve, int fd, const char *path)
{
    struct stat st;
    int err = 0;

    if (reserve->filled == 0) {
        err = file_allocate(reserve->volume, fd, path, reserve->size);
        if (err == 0 && fstat(fd, &st) == 0 && is_real(&st, reserve->size)) {
            reserve->filled = reserve->size;
        }
    }
    if (err == 0 && reserve->filled < reserve->size) {
        return fill(reserve, fd, path);
    }
    return err != 0 ? err : file_sync_all(reserve->volume, fd, path);
}

int reserve_keep(struct reserve *reserve)
{
    char path[VOLUME_PATH_SIZE];
    uint64_t wanted = reserve->released ? reserve->free_until : enough(reserve);
    int fd;
    int err;

    if (reserve->held ||
        (reserve->filled == 0 && reserve_free(reserve) < wanted)) {
        return 0;
    }
    if (reserve->size == 0) {
        reserve->released = false;
        return 0;
    }
    reserve_path(reserve, path);
    err = file_create(reserve->volume, path, O_RDWR, &fd);
    if (err != 0) {
        return err == ERR_BUSY ? 0 : err;
    }
    err = make(reserve, fd, path);
    /* Ignore errors, because the file's contents are never read. */
    (void)close(fd);
    if (err == 0 && reserve->filled < reserve->size) {
        return 0; /* The next call continues to write the file. */
    }
    reserve->filled = 0;
    if (err == 0) {
        reserve->held = true;
        reserve->released = false;
        return file_sync_dir(reserve->volume, reserve->dir);
    }
    /* Ignore errors, because the file holds no data. */
    (void)file_unlink(reserve->volume, path);
    return err == ERR_BUSY ? 0 : err;
}

uint64_t reserve_spare(const struct reserve *reserve, uint64_t now)
{
    return reserve->released || now < enough(reserve) ? 0
                                                      : now - enough(reserve);
}

uint64_t reserve_briefly(const struct reserve *reserve, uint64_t now)
{
    uint64_t room = reserve->held ? now : now / 2;
    bool low = reserve->released || now < reserve->size;

    return low || room < now - reserve->size ? room : now - reserve->size;
}

/* Treats a disk that has been full as low on space until the reserve file has
 * been recreated. */
bool reserve_low(const struct reserve *reserve, uint64_t now)
{
    return reserve->released || now < reserve->size;
}
