/* Manages the list of chapters, and enforces the history's limits on size, age
 * and free disk space. It requests new chapters from the store, and deletes old
 * chapters together with their log segments. */
#ifndef CORRAL_SERVER_HISTORY_RETENTION_H
#define CORRAL_SERVER_HISTORY_RETENTION_H

#include "server/history/chapter.h"
#include "server/history/history.h"

struct retention {
    struct chapters *store;
    struct store_fs *fs; /* Holds the paths of the store's directories. */
    struct segments segments;
    /* The ends of the list of chapters, or NULL. */
    struct chapter *oldest, *newest;
    size_t count;
    /* False if the last listing of the chapters has failed. A chapter that is
     * missing from the list may then need any segment. */
    bool list_complete;
    /* The number of the newest chapter seen so far, even if it was deleted. */
    uint64_t last_number;
    zxid_t last_base;   /* The base zxid of the chapter numbered last_number. */
    uint64_t additions; /* The last seen value of store->additions. */
    uint32_t generation; /* The last seen value of store->generation. */
    struct history_now now;

    uint64_t bytes, bytes_max;
    /* The part of `bytes` that the indexes use, and the estimated size of the
     * indexes of all chapters. */
    uint64_t index_bytes, reserved_bytes;
    bool has_log_disk;  /* True if the log is on a separate file system. */
    int64_t age_ms_max; /* The maximum age of a chapter, or 0 for no limit. */
    /* True if files have changed since their sizes were last measured. */
    bool changed;
    /* True while the segments that no listed chapter needs are kept for a
     * chapter that the server has no permission to read. They are the first
     * files to be deleted for a limit or a redaction. */
    bool keeps_unused_segments;
    int64_t checked_ms, measured_ms;
    /* The time of the last request for a new chapter, used to delay retries. */
    int64_t requested_ms;
    /* The largest tree that fits into the history's size limit. */
    uint64_t tree_bytes_max;
    /* The reason why the history is paused, or NULL if it is not. */
    const char *pause_reason;
    const char *logged; /* The reason in the last history_paused event. */
    /* Chapters with an earlier base are deleted. See retention_delete_before().
     */
    zxid_t base_min;
    uint64_t removals; /* The last seen value of store->removals. */
};

void retention_init(struct retention *retention,
                    const struct history_options *options);
void retention_deinit(struct retention *retention);
/* Updates the current zxid and time, and adds any chapters that the store has
 * created. */
void retention_refresh(struct retention *retention, struct history_now now);
/* Measures each chapter, and deletes the listed segments that no chapter needs.
 * The list of chapters must be at least as recent as the list of segments. */
void retention_measure(struct retention *retention);
/* Enforces the limits, which may delete any chapter, and requests a new chapter
 * if one is due. Returns quickly if there is nothing to do. */
void retention_enforce(struct retention *retention);

/* Deletes all current and future chapters that begin before this zxid, because
 * they may contain values covered by redactions that this server has missed. */
void retention_delete_before(struct retention *retention, zxid_t zxid);
/* Returns true if the store has deleted chapters since retention_enforce(). */
bool retention_list_is_stale(const struct retention *retention);

/* Returns the current chapter, which extends to the present, or NULL if there
 * is none. */
struct chapter *retention_current_chapter(const struct retention *retention);
/* Returns the reason why there is no current chapter, or NULL if one is about
 * to begin. */
const char *retention_pause_reason(const struct retention *retention);
/* Describes each chapter in `chapters`, which must have space for
 * HISTORY_CHAPTERS_MAX elements. Returns the number of chapters. */
size_t retention_describe_chapters(const struct retention *retention,
                                   struct zk_history_chapter *chapters);

#endif
