/* The file system layer of store/. It holds the directory paths, the sync
 * setting and the I/O counters, and formats the messages for I/O errors and
 * corruption. Only the first error message is kept, because later errors are
 * usually consequences of the first.
 *
 * The functions use plain libc calls with full paths, so that the power failure
 * test can intercept them. The disk thread uses this layer, and other threads
 * may read only the counters. */
#ifndef CORRAL_STORE_STORE_FS_H
#define CORRAL_STORE_STORE_FS_H

#include <dirent.h>

#include "base/histogram.h"
#include "base/slice.h"
#include "store/verify.h"

enum { STORE_PATH_SIZE = 4096, STORE_ERROR_SIZE = 512 };

/* I/O counters. Access them atomically. */
struct store_fs_counters {
    uint64_t syncs, bytes_written, sync_us_max;
    struct histogram sync_us;
};

struct store_fs {
    bool sync, read_only;
    /* A full archive is usually on another disk, so it does not make the
     * deleter free its files. */
    bool is_archive;
    size_t checkpoint_bytes; /* A copy of store_options.checkpoint_bytes. */
    uint64_t server_id;      /* A copy of store_options.server_id. */
    char data_dir[STORE_PATH_SIZE], log_dir[STORE_PATH_SIZE];
    /* The first error message, or an empty string. */
    char failure[STORE_ERROR_SIZE];
    int err;          /* The code of the first error, or 0. */
    bool sync_failed; /* If true, the error must not be ignored. */
    /* Receives each finding during verification. If NULL, verification stops at
     * the first corruption. */
    store_finding_fn *found;
    void *found_arg;
    /* Called whenever the disk is full, to free space by deleting expendable
     * files. Returns false if there are no such files. May be NULL. */
    bool (*reclaim_space)(void *arg);
    void *reclaim_space_arg;
    struct store_fs_counters counts;
};

/* A service that frees the blocks of deleted files in the background. The
 * functions may be called from any thread. */
struct file_deleter {
    /* Works like unlink(), or like rename() if there is a replacement. */
    int (*delete_file)(const char *path, const char *replacement);
    /* Returns the space that is yet to be freed on the file system of dir. */
    uint64_t (*pending_bytes)(const char *dir);
    /* Frees all of that space now. Returns true if any file has been freed
     * since the calling thread's previous call. */
    bool (*free_pending)(void);
};

/* Sets the deleter for the whole process. By default, there is none. */
void file_set_deleter(const struct file_deleter *deleter);

/* Records the error message "OPERATION FILE: REASON", taking the reason from
 * errno. Returns ERR_IO. */
int store_fs_report_errno(struct store_fs *fs, const char *operation,
                          const char *file);
/* Records the error message "FILE: TEXT". Returns ERR_IO. */
int store_fs_report_error(struct store_fs *fs, const char *file,
                          const char *text);
/* Reports corruption with the message "damage in FILE at offset N: WHAT".
 * Returns ERR_CORRUPT. */
int store_fs_report_corruption(struct store_fs *fs, const char *file,
                               uint64_t offset, const char *what);
/* Reports a harmless finding, such as a torn tail, to the verification
 * callback. */
void store_fs_report_note(struct store_fs *fs, const char *file,
                          uint64_t offset, const char *what);
/* Tries to free disk space by completing pending deletions, or else by calling
 * the reclaim_space callback. Returns true if the caller should retry its
 * operation. */
bool store_fs_reclaim_space(struct store_fs *fs);
void store_fs_add_to_counter(uint64_t *counter, uint64_t more);

/* Writes "DIR/NAME" to path, which must have space for STORE_PATH_SIZE
 * bytes. */
void store_fs_join_path(char *path, const char *dir, const char *name);

/* Opens a file. On failure, this function and the following ones record an
 * error message and return ERR_IO. */
int file_open(struct store_fs *fs, const char *path, int flags, int *fd);
/* Opens a file, creating it if necessary. Returns ERR_BUSY if the disk is
 * full. */
int file_create(struct store_fs *fs, const char *path, int flags, int *fd);
int file_write(struct store_fs *fs, int fd, const char *path,
               struct slice bytes, uint64_t offset);
/* Reads up to len bytes at offset, and stores the number of bytes read in
 * *done. A short read means that the end of the file was reached. */
int file_read(struct store_fs *fs, int fd, const char *path, void *to,
              size_t len, uint64_t offset, size_t *done);
int file_size(struct store_fs *fs, int fd, const char *path, uint64_t *size);
/* Syncs the file's data with fdatasync(). */
int file_sync(struct store_fs *fs, int fd, const char *path);
/* Starts writeback of the range [begin, end), and waits for the writeback of
 * the preceding part of the file. The data is not durable until the file is
 * synced. */
int file_start_writeback(struct store_fs *fs, int fd, const char *path,
                         uint64_t begin, uint64_t end);
/* Syncs the file's data and metadata with fsync(). */
int file_sync_all(struct store_fs *fs, int fd, const char *path);
int file_sync_dir(struct store_fs *fs, const char *path);
/* Updates and syncs the directory's timestamps, which requires a response from
 * its disk but changes no data. Fails only if the disk reports an error. Does
 * nothing if syncing is disabled. */
int file_touch_dir(struct store_fs *fs, const char *path);
/* Syncs all directories above path, so that a power failure cannot make path
 * unreachable. Skips directories that are unreadable or cannot be synced. */
int file_sync_ancestors(struct store_fs *fs, const char *path);
/* Evicts a file's clean pages from the page cache. After a failed sync, Linux
 * keeps the unwritten pages in the cache and marks them as clean. Recovery must
 * therefore call this function before it reads a file whose last sync may have
 * failed, or it would mistake those pages for durable data. */
void file_drop_cache(int fd);
/* Copies up to size_max bytes into a new file, which is synced if `sync` is
 * true. */
int file_copy(struct store_fs *fs, const char *from, const char *to,
              uint64_t size_max, bool sync);
/* Works like unlink(), but lets the deleter free the blocks later. Use this
 * function for every file that may be large. */
int file_delete(const char *path);
/* Works like rename(), and frees the replaced file like file_delete(). */
int file_replace(const char *from, const char *to);
/* Calls file_delete() and records errors. A missing file is not an error. */
int file_unlink(struct store_fs *fs, const char *path);
/* Deletes a directory and the files in it. Errors are ignored. */
void file_remove_dir(const char *path);
/* Creates a directory and any missing parent directories. */
int file_make_dir(struct store_fs *fs, const char *path);
/* Preallocates size bytes for the file. If the disk is full, returns ERR_BUSY
 * without recording an error message. */
int file_allocate(struct store_fs *fs, int fd, const char *path, uint64_t size);
/* Returns the name of the next entry in a directory, which is valid until the
 * next call. After the last entry, closes the directory, sets *dir to NULL and
 * returns NULL. It then sets errno to 0, unless reading has failed. If *dir is
 * already NULL, the directory is treated as empty and errno is unchanged. */
const char *file_next_dir_entry(DIR **dir);
/* Returns true if this errno proves that a path does not exist. After any other
 * error, the file may exist and be intact. */
bool file_is_absent(int error);
/* Returns true if the listing that has just ended has returned every entry, or
 * if the directory does not exist. */
bool file_listing_is_complete(void);
/* Returns ERR_IO and records an error message if a listing has ended because of
 * an error. Call it directly after file_next_dir_entry() has returned NULL,
 * whenever an incomplete listing could be mistaken for missing files. */
int file_check_listing(struct store_fs *fs, const char *path);
/* Returns the free space of the file system that contains dir, or UINT64_MAX if
 * it is unknown. The space of pending deletions is included. */
uint64_t file_free_bytes(const char *dir);
/* Returns the total size of the files in a directory, excluding subdirectories.
 * Skips names that begin with prefix_skipped, unless it is NULL. */
uint64_t file_dir_bytes(const char *path, const char *prefix_skipped);

#endif
