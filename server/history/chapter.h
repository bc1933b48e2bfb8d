/* A chapter: one base, the log behind it, and their index, which is opened when
 * it is needed and built again when it is in doubt. */
#ifndef CORRAL_SERVER_HISTORY_CHAPTER_H
#define CORRAL_SERVER_HISTORY_CHAPTER_H

#include "server/history/indexer.h"

/* As reach: nothing is known to end the chapter. */
#define REACH_OPEN UINT64_MAX

struct chapter {
    struct chapter_head head;
    char dir[VOLUME_PATH_SIZE];
    struct chapter *older, *newer; /* or NULL */
    /* Its log was replaced behind this zxid, or has a gap or damage there. */
    zxid_t reach;
    bool useless;              /* its base is damaged */
    bool erased;               /* its base has no forgotten value */
    uint64_t bytes, log_bytes; /* as last measured: all; kept segments */

    struct index *index;        /* NULL: closed */
    struct base_loader *loader; /* NULL: none runs */
    bool has_base;              /* these two are known once it was open */
    zxid_t indexed;
    bool grew;          /* The open index has buffers for writing. */
    bool is_new;        /* the index was empty when it was opened */
    int64_t used_ms;    /* monotonic */
    int64_t dropped_ms; /* its last index, in doubt */
    int64_t retry_ms;   /* after ERR_IO nothing is tried until then */
};

/* What chapter_index() works with. */
struct indexing {
    struct segments *segments;
    struct chapters *store;
    struct change_listener listener;
    uint64_t hash_seed;
    int64_t now_ms;
    uint64_t rebuilds;
};

struct chapter *chapter_create(const char *dir,
                               const struct chapter_head *head);
void chapter_destroy(struct chapter *chapter); /* its files stay */
/* The last zxid that it has or should have, if the server is at now. */
zxid_t chapter_last(const struct chapter *chapter, zxid_t now);
/* True if no gap is known between it and the older one. */
bool chapter_continues(const struct chapter *chapter);
/* Was the index complete up to there when it was last open? */
bool chapter_is_indexed(const struct chapter *chapter, zxid_t now);

/* Ends the chapter after zxid, and logs the reason why later changes are
 * missing. */
void chapter_end(struct chapter *chapter, zxid_t zxid, const char *reason);

/* Opens the index, and brings it a slice nearer to chapter_last(), which may
 * shrink. 0: it is there; ERR_BUSY: not yet; ERR_IO: try much later. */
int chapter_index(struct chapter *chapter, zxid_t now,
                  struct indexing *indexing);
/* Drops an index that has failed. Returns as chapter_index(). */
int chapter_check_index(struct chapter *chapter, struct indexing *indexing);
void chapter_trim_index(struct chapter *chapter); /* it is open */
void chapter_close_index(struct chapter *chapter);
void chapter_remove_index(struct chapter *chapter);

#endif
