/* The chapters of a history, and their limits: bytes, days, free space. It asks
 * the store for new chapters, and removes old ones with their segments. */
#ifndef CORRAL_SERVER_HISTORY_RETENTION_H
#define CORRAL_SERVER_HISTORY_RETENTION_H

#include "server/history/chapter.h"
#include "server/history/history.h"

struct shelf {
    struct chapters *store;
    struct volume *volume; /* has the store's directories */
    struct segments segments;
    struct chapter *oldest, *newest; /* or NULL */
    size_t count;
    uint64_t last_number; /* of any chapter that was seen */
    zxid_t last_base;     /* of that one */
    uint64_t additions;   /* the store's, as last seen */
    uint32_t generation;  /* likewise */
    struct history_now now;

    uint64_t bytes, bytes_max;
    int64_t age_ms_max; /* 0: no limit */
    bool changed;       /* files have, since they were measured */
    int64_t checked_ms, measured_ms;
    int64_t asked_ms;        /* for a chapter, which the store could not make */
    uint64_t tree_bytes_max; /* of the checkpoint: more do not fit */
    const char *pause;       /* why it keeps nothing; NULL: it does */
    const char *logged;      /* The reason in the last history_paused event. */
    zxid_t base_min;         /* See shelf_drop_before(). */
    uint64_t removals;       /* The store's counter, as last seen. */
};

void shelf_init(struct shelf *shelf, const struct history_options *options);
void shelf_finish(struct shelf *shelf);
/* Takes over what the store has added. */
void shelf_advance(struct shelf *shelf, struct history_now now);
/* Keeps the limits; cheap if nothing is due. May remove any chapter. */
void shelf_keep(struct shelf *shelf);

/* Deletes all current and future chapters that begin before this zxid, because
 * they may contain values covered by redactions that this server has missed. */
void shelf_drop_before(struct shelf *shelf, zxid_t zxid);
/* Returns true if the store has deleted chapters since shelf_keep(). */
bool shelf_is_outdated(const struct shelf *shelf);

/* The chapter of the present; NULL: there is none. */
struct chapter *shelf_live(const struct shelf *shelf);
/* Why there is none; NULL: it will begin soon. */
const char *shelf_trouble(const struct shelf *shelf);
/* Fills in HISTORY_CHAPTERS_MAX at most, and returns their number. */
size_t shelf_describe(const struct shelf *shelf,
                      struct zk_history_chapter *chapters);

#endif
