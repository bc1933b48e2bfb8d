/* Reserves disk space by keeping a placeholder file in each of the store's
 * directories. The file is deleted when an essential write would otherwise fail
 * on a full disk, and is recreated when enough space is free again. */
#ifndef CORRAL_STORE_RESERVE_H
#define CORRAL_STORE_RESERVE_H

#include "store/store_fs.h"

struct reserve {
    struct store_fs *fs;
    const char *dir;
    uint64_t size; /* The size of the reserve file, or 0 if it is disabled. */
    uint64_t
        headroom; /* The free space that the server needs in order to start. */
    /* The bytes written so far while the file is being created. */
    uint64_t filled;
    bool held;
    /* True if the disk became full and is still treated as low on space. */
    bool released;
    /* The free space at which a disk that became full may stop being treated as
     * low on space. */
    uint64_t free_until;
};

/* Returns size, limited to 1/part of the capacity of the disk that contains
 * dir. */
uint64_t reserve_limit_to_disk_share(const char *dir, uint64_t size,
                                     unsigned part);

/* Initializes the reserve from an existing reserve file, and deletes the file
 * if the disk is full. Never creates the file. On a small disk, the size is
 * reduced. */
int reserve_open(struct reserve *reserve, struct store_fs *fs, const char *dir,
                 uint64_t size);
/* Creates the reserve file if it is missing and enough space is free: at least
 * 2.5 times its size, and at least free_until after a release. On file systems
 * without preallocation, the file is written over several calls. Returns 0 or
 * ERR_IO. */
int reserve_replenish(struct reserve *reserve);
/* Deletes the reserve file, and returns true if that freed any space. The disk
 * is then treated as low on space until substantially more is free. */
bool reserve_release(struct reserve *reserve);
/* Returns the free space on the disk, not counting the reserve file. */
uint64_t reserve_disk_free_bytes(const struct reserve *reserve);
/* In the following functions, `free_bytes` is the result of
 * reserve_disk_free_bytes().
 */
/* Returns the number of bytes that can be used for a long time without making
 * the disk low on space. */
uint64_t reserve_spare_bytes(const struct reserve *reserve,
                             uint64_t free_bytes);
/* Returns the number of bytes that a short operation may use temporarily, even
 * if the disk is low on space. Using them does not make a healthy disk low on
 * space. Meanwhile, the log can still use the space of the reserve file or, if
 * there is no such file, half of the free space. */
uint64_t reserve_transient_bytes(const struct reserve *reserve,
                                 uint64_t free_bytes);
/* Returns true if the disk is low on space. */
bool reserve_disk_is_low(const struct reserve *reserve, uint64_t free_bytes);

#endif
