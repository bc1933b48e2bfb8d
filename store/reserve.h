/* Disk space kept in reserve: a file in each directory, removed when a write
 * that must succeed needs its space, and created again when there is room. */
#ifndef CORRAL_STORE_RESERVE_H
#define CORRAL_STORE_RESERVE_H

#include "store/volume.h"

struct reserve {
    struct volume *volume;
    const char *dir;
    uint64_t size;   /* 0: no reserve */
    uint64_t room;   /* free space that a start needs */
    uint64_t filled; /* bytes written so far, while the file is created */
    bool held;
    bool released;       /* the disk was full, and counts as low */
    uint64_t free_until; /* until this much is free */
};

/* Limits size to 1/part of the disk that holds dir. */
uint64_t reserve_share(const char *dir, uint64_t size, unsigned part);

/* Finds the existing file, and removes it at once if the disk is full. Never
 * creates one. size is limited to what the disk can spare. */
int reserve_open(struct reserve *reserve, struct volume *volume,
                 const char *dir, uint64_t size);
/* Creates the file if twice its size is free. On file systems that cannot
 * allocate, this takes several calls. ERR_IO. */
int reserve_keep(struct reserve *reserve);
/* Removes the file; true: this freed space. The disk counts as low until
 * clearly more is free than now. */
bool reserve_release(struct reserve *reserve);
/* Free bytes, without the reserve. */
uint64_t reserve_free(const struct reserve *reserve);
/* Below, now is what reserve_free() has given. */
/* Bytes that may be taken for a while without making the disk low. */
uint64_t reserve_spare(const struct reserve *reserve, uint64_t now);
/* Bytes that may be taken for a moment, on a low disk too; one that is not low
 * stays so. The log still has the reserve or, without one, as much again. */
uint64_t reserve_briefly(const struct reserve *reserve, uint64_t now);
bool reserve_low(const struct reserve *reserve, uint64_t now);

#endif
