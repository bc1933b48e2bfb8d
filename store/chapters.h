/* Retains the store's files for the history (server/history/). The history is
 * divided into chapters, each of which consists of a base checkpoint and the
 * log that follows it. This module creates hard links to the checkpoint files
 * with which a chapter begins, and to the segments that the log no longer
 * needs. docs/internals/disk-format.md describes the layout.
 *
 * The disk thread adds files, and the history thread reads and deletes them.
 * The disk thread also deletes the oldest chapters if the store runs short of
 * disk space. These files are never synced, and errors do not affect the store:
 * a missing file only causes a gap in the history. */
#ifndef CORRAL_STORE_CHAPTERS_H
#define CORRAL_STORE_CHAPTERS_H

#include <stdatomic.h>

#include "base/log.h"
#include "proto/zxid.h"
#include "store/store_fs.h"

struct checkpoint;
struct checkpoint_files;
struct log;
struct state;

/* The history's subdirectory in both the data and the log directory. */
#define CHAPTERS_DIR "history"
/* The names of special files in CHAPTERS_DIR. */
#define CHAPTERS_REDACTIONS "forgotten"
/* A hard link to CHAPTERS_REDACTIONS if the tree contains all its entries. */
#define CHAPTERS_REPLICATED "corral-forgotten.replicated"
#define CHAPTERS_UNFINISHED "corral-chapter.tmp"
#define CHAPTERS_TEMPORARY "corral-file.tmp"
#define CHAPTERS_PROBE "corral-link.tmp"
/* The LevelDB databases in a chapter's directory. */
#define CHAPTER_INDEX "index"
#define CHAPTER_SCRATCH "index.tmp"
/* Every name that the history creates is shorter than this. */
#define CHAPTERS_NAME_MAX 32

#define CHAPTERS_NO_SPACE "not enough free disk space for the history"

/* The metadata of a chapter, as stored in its file "head". */
struct chapter_head {
    /* The name of the chapter's directory. Newer chapters have higher
     * numbers. */
    uint64_t number;
    uint64_t salt; /* The salt of the log's batch headers. */
    uint64_t data_id;
    /* The zxid of the base checkpoint, or 0 if the chapter begins with the
     * empty tree. */
    zxid_t base;
    int64_t began_ms;
    uint32_t generation;
    /* True if the chapter begins with a snapshot or a restore that replaced the
     * tree. */
    bool replaces;
};

/* The state that the store's threads share with the history's thread. */
struct chapters {
    /* The history thread writes the fields from here to removals_seen. The disk
     * thread also writes `wanted`. */
    atomic_bool on;
    /* Requests a new chapter of the history. The value is 1 plus the lowest
     * checkpoint zxid at which the chapter may begin, or 0 if no chapter is
     * requested. */
    atomic_uint_fast64_t wanted;
    /* The store begins a new chapter after this many bytes of log. 0 disables
     * the limit. */
    atomic_uint_fast64_t chapter_bytes;
    /* The size limit of the history, or 0 if there is no history. */
    atomic_uint_fast64_t bytes_max;
    /* True if the history thread may be holding deleted files open. */
    atomic_bool files_open;
    /* The value of `removals` up to which the history thread has closed the
     * deleted files. */
    atomic_uint_fast64_t removals_seen;
    /* The store writes the fields from here to merge_bytes. */
    atomic_uint_fast64_t additions; /* Counts new chapters and segments. */
    /* Incremented before and after the store deletes a chapter. */
    atomic_uint_fast64_t removals;
    atomic_uint_fast64_t removals_awaited;
    /* The store's current generation, which changes when a snapshot replaces
     * the data. It is set before the first chapter of that generation is
     * created. */
    atomic_uint generation;
    /* A static string that says why no chapter could begin, or NULL. */
    const char *_Atomic failure;
    /* The log segments for the zxids from lost_first to lost_last could not be
     * retained. The history thread resets lost_first to 0 when it has handled
     * the gap. lost_reason is a static string, or NULL if the history was
     * paused. */
    atomic_uint_fast64_t lost_first, lost_last;
    const char *_Atomic lost_reason;
    /* The size of the tree, and the space that a checkpoint merge needs. */
    atomic_uint_fast64_t tree_bytes, merge_bytes;
    /* Only the disk thread uses these fields. */
    uint64_t last_number;
    zxid_t last_base;
    uint64_t appended; /* Bytes of log since the last chapter began. */
    /* The remaining fields are constant after the store is opened.
     * data_free_min and log_free_min are the free space on the data and log
     * disks below which no files are kept for the history. */
    uint64_t data_free_min, log_free_min;
    uint64_t segment_size;
    /* True if the server had no permission to read a chapter at startup. */
    bool has_denied;
    char data_dir[STORE_PATH_SIZE], log_dir[STORE_PATH_SIZE];
    char live_data_dir[STORE_PATH_SIZE], live_log_dir[STORE_PATH_SIZE];
};

/* ---- Functions that the store calls. */

/* Sets the paths from the store's two directories. */
void chapters_init(struct chapters *chapters, const char *data_dir,
                   const char *log_dir);
/* Enables the retention of files. Deletes the existing history if it belongs to
 * other data or is ahead of the log. A zeroed struct that is never opened
 * retains nothing. Returns ERR_IO, and keeps the history, if the chapters or
 * the retained segments cannot be listed. */
int chapters_open(struct chapters *chapters, const struct state *state,
                  const struct log *log, uint64_t data_reserve,
                  uint64_t log_reserve);
/* Publishes the checkpoint's size to the history thread, and requests a new
 * chapter if the current chapter's log has reached chapter_bytes. Must not be
 * called while a checkpoint operation is running. */
void chapters_update_sizes(struct chapters *chapters,
                           const struct checkpoint *checkpoint);
/* Returns true if a new chapter has been requested and a checkpoint at the zxid
 * `base` is recent enough to begin it. */
bool chapters_want_new_chapter(const struct chapters *chapters, zxid_t base);
/* Begins a new chapter with the checkpoint files in `live` as its base. Must
 * not be called while a checkpoint operation is running. */
void chapters_begin_new(struct chapters *chapters, const struct state *state,
                        const struct checkpoint_files *live, bool replaces);
/* Retains a finished log segment that contains the zxids after `before` up to
 * and including `last`. Both are 0 for a segment left over from an earlier
 * generation. */
void chapters_retain_segment(struct chapters *chapters, const char *path,
                             zxid_t before, zxid_t last);

/* ---- Functions that both the disk thread and the history thread call. */

/* Lists the chapters in a history directory, oldest first, and deletes chapters
 * whose head file is missing or corrupt. Skips a chapter that it has no
 * permission to read, because the directory may belong to another program.
 * Returns ERR_IO and sets errno after any other error, because the list may be
 * incomplete. The caller must free *heads. */
int chapters_list(const char *dir, struct chapter_head **heads, size_t *count);
void chapter_path(const char *dir, uint64_t number, char *path);
/* Returns true if this errno from open() indicates a temporary shortage of
 * resources rather than a problem with the file. */
bool chapters_error_is_transient(int error);
/* Returns false if the chapter in this directory was deleted. */
bool chapter_has_head(const char *dir);
/* Returns true if the file is the head file of a chapter, even if the file is
 * corrupted. */
bool chapter_is_head_file(const char *path);

/* ---- chapters_remove.c. These functions never delete files that the history
 * did not create. */

/* Deletes the whole history, and logs the reason for each chapter. */
void chapters_remove_all(const struct chapters *chapters, const char *reason);
/* Deletes all chapters while the history thread may be running. */
void chapters_drop_all(struct chapters *chapters, const char *reason);
/* Deletes the oldest chapter and the segments that only it needs. Returns false
 * if there was nothing to delete, or if the chapters cannot all be listed. */
bool chapters_drop_oldest(struct chapters *chapters);
/* Frees disk space for the store, as its reclaim_space callback. Either deletes
 * the oldest chapter, or waits for the history thread to close the files of a
 * chapter that was deleted earlier. */
bool chapters_reclaim_space(void *arg);
/* Deletes the files and the directory of a chapter. */
void chapter_remove(const char *dir);
/* Deletes a chapter directory that has no valid head file, but only if
 * everything in the directory belongs to a chapter. */
void chapter_remove_leftovers(const char *dir);
/* Deletes a LevelDB database directory. */
void chapter_remove_database(const char *dir);
/* Deletes the file if it is a log segment. Returns true if the file was
 * deleted. */
bool chapters_remove_segment(const char *path, uint32_t generation);
/* Logs that a chapter is being deleted. last is 0 if it is unknown. */
void chapter_log_deletion(enum log_level level, const char *dir, zxid_t first,
                          zxid_t last, const char *reason);

#endif
