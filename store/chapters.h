/* What the store keeps for the history (history/): hard links to the files of a
 * checkpoint, with which a chapter begins, and to the segments that the log no
 * longer needs. docs/disk-format.md has the layout.
 *
 * The disk thread only adds files; the history reads and removes them, on a
 * thread of its own. Nothing here is synced, and no failure is the store's: a
 * missing file is a gap in the history. */
#ifndef CORRAL_STORE_CHAPTERS_H
#define CORRAL_STORE_CHAPTERS_H

#include <stdatomic.h>

#include "proto/zxid.h"
#include "store/volume.h"

struct checkpoint_part;
struct log;
struct state;

/* In both directories of a store. */
#define CHAPTERS_DIR "history"

struct chapter_head {
    uint64_t number; /* the name of its directory; rises */
    uint64_t salt;   /* of its log */
    uint64_t data_id;
    zxid_t base; /* of its checkpoint; 0: it begins with the empty tree */
    int64_t began_ms;
    uint32_t generation;
    bool replaces; /* it begins with a copy or a restore */
};

struct chapters {
    /* The history writes these two; the disk thread also the second. */
    atomic_bool on;
    atomic_uint_fast64_t wanted; /* 1 + least base of a new chapter; 0: none */
    /* The disk thread writes these. */
    atomic_uint_fast64_t
        additions;          /* rises after each new chapter or segment */
    atomic_uint generation; /* the live one; set before its chapter */
    atomic_int failure;     /* errno of the last chapter, or 0 */
    uint64_t last_number;   /* its own */
    /* Constant. With less free space on its disk nothing is kept. */
    uint64_t data_free_min, log_free_min;
    char data_dir[VOLUME_PATH_SIZE], log_dir[VOLUME_PATH_SIZE];
};

/* ---- For the store. */

/* Removes a history that does not lead to these data. A zeroed struct that is
 * never opened keeps nothing. */
void chapters_open(struct chapters *chapters, const struct state *state,
                   const struct log *log, uint64_t data_reserve,
                   uint64_t log_reserve);
/* Removes all its files. The history notices that, and begins anew. */
void chapters_remove(const struct chapters *chapters);
/* True if the history waits for a chapter, and this base would do. */
bool chapters_want(const struct chapters *chapters, zxid_t base);
/* No operation of the checkpoint may run. */
void chapters_begin(struct chapters *chapters, const struct state *state,
                    const struct checkpoint_part *live, bool replaces);
/* For a segment to which nothing more is written. */
void chapters_keep_segment(struct chapters *chapters, const char *path);

/* ---- For both threads. */

/* Gives the chapters in a directory CHAPTERS_DIR, oldest first, and removes
 * those without a valid head. ERR_IO: some may be missing. */
int chapters_list(const char *dir, struct chapter_head **heads, size_t *count);
void chapter_path(const char *dir, uint64_t number, char *path);
/* True if this errno of open() says nothing of the file. */
bool chapters_may_try_again(int error);

#endif
