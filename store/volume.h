/* What all of store/ shares: paths, whether syncs are real, counters, and the
 * one place where failures and damage become text.
 *
 * Uses plain libc calls and whole paths, so that the power-cut test can
 * intercept them. Keeps the first failure's text: later ones follow from it.
 * Used by the disk thread; other threads read only the counters. */
#ifndef CORRAL_STORE_VOLUME_H
#define CORRAL_STORE_VOLUME_H

#include <dirent.h>

#include "base/histogram.h"
#include "base/slice.h"
#include "store/verify.h"

enum { VOLUME_PATH_SIZE = 4096, VOLUME_TEXT_SIZE = 512 };

/* Loaded and stored atomically. */
struct volume_counts {
    uint64_t syncs, bytes_written, sync_us_max;
    struct histogram sync_us;
};

struct volume {
    bool sync, read_only;
    char data_dir[VOLUME_PATH_SIZE], log_dir[VOLUME_PATH_SIZE];
    char failure[VOLUME_TEXT_SIZE]; /* "": no failure */
    int err;                        /* of the first failure or damage */
    store_finding_fn *found;        /* NULL: the first damage ends the check */
    void *found_arg;
    /* Called whenever the disk is full, to free space by deleting expendable
     * files. Returns false if there are no such files. May be NULL. */
    bool (*make_room)(void *arg);
    void *make_room_arg;
    struct volume_counts counts;
};

/* ERR_IO; errno says why. Keeps "OPERATION FILE: ERRNO TEXT". */
int volume_fail(struct volume *volume, const char *operation, const char *file);
/* The same, with a reason that is not in errno. */
int volume_fail_text(struct volume *volume, const char *file, const char *text);
/* Returns ERR_CORRUPT. Keeps "damage in FILE at offset N: WHAT". */
int volume_damage(struct volume *volume, const char *file, uint64_t offset,
                  const char *what);
/* Reports something that is no damage, such as a torn tail. */
void volume_note(struct volume *volume, const char *file, uint64_t offset,
                 const char *what);
/* Calls make_room. If it returns true, the caller should try again. */
bool volume_make_room(struct volume *volume);
void volume_count(uint64_t *counter, uint64_t more);

/* DIR/NAME into path (VOLUME_PATH_SIZE bytes). */
void volume_path(char *path, const char *dir, const char *name);

/* All of these return ERR_IO and keep its text. */
int file_open(struct volume *volume, const char *path, int flags, int *fd);
/* Makes the file if it is missing. ERR_BUSY: the disk is full. */
int file_create(struct volume *volume, const char *path, int flags, int *fd);
int file_write(struct volume *volume, int fd, const char *path,
               struct slice bytes, uint64_t offset);
/* *done < len: the file ended. */
int file_read(struct volume *volume, int fd, const char *path, void *to,
              size_t len, uint64_t offset, size_t *done);
int file_size(struct volume *volume, int fd, const char *path, uint64_t *size);
int file_sync(struct volume *volume, int fd, const char *path); /* data */
/* Begins to write a part to the disk, and waits for what was begun before it.
 * Nothing is durable without a sync. */
int file_write_out(struct volume *volume, int fd, const char *path,
                   uint64_t begin, uint64_t end);
int file_sync_all(struct volume *volume, int fd, const char *path);
int file_sync_dir(struct volume *volume, const char *path);
/* A missing file is no error. */
int file_unlink(struct volume *volume, const char *path);
/* Removes a directory and its files, as far as possible. */
void file_remove_dir(const char *path);
/* With its parents. */
int file_make_dir(struct volume *volume, const char *path);
/* ERR_BUSY: no room for size bytes; nothing is kept. */
int file_allocate(struct volume *volume, int fd, const char *path,
                  uint64_t size);
/* The next name in an open directory, valid until the next call. NULL: there
 * are no more, and the directory is closed. *dir NULL: it has none. */
const char *file_next(DIR **dir);
/* Of the file system; UINT64_MAX: unknown. */
uint64_t file_free_bytes(const char *dir);
/* Bytes on disk below path, without subdirectories. */
uint64_t file_dir_bytes(const char *path, const char *prefix_skipped);

#endif
