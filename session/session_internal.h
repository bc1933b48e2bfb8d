/* struct session and its table, for session/ only. */
#ifndef CORRAL_SESSION_INTERNAL_H
#define CORRAL_SESSION_INTERNAL_H

#include "base/map.h"
#include "session/session.h"

struct expiry_bucket;

struct session {
    struct map_link link; /* its key is the id */
    struct list peers;    /* in the same bucket; an empty list while closing */
    struct list dirty;
    struct expiry_bucket *bucket; /* NULL: no deadline */
    zxid_t zxid;
    uint64_t conn_id;
    uint64_t attachment; /* connection of its owner */
    uint64_t who_said;   /* window, and 1 + the number of ids; 0: not yet */
    int32_t timeout_ms;  /* replicated */
    int32_t lease_ms;    /* time-out that the attached client has negotiated */
    bool closing;
    uint16_t owner; /* server id; 0: unknown */
    uint8_t password[16];
};

/* The sessions that expire at the same time. There are few buckets (the longest
 * time-out divided by bucket_ms), so they are in a sorted list, and a map finds
 * the one for a session. All times exclude shift_ms: after this server was
 * stopped, adding to that one number moves every deadline. */
struct expiry_bucket {
    struct map_link link; /* its key is at_ms */
    const struct expiry *expiry;
    struct list by_time;
    struct list sessions;  /* without those that are closing */
    size_t sessions_count; /* with closing ones; 0 frees the bucket */
    int64_t at_ms;
};

struct expiry {
    struct map buckets;
    struct list by_time; /* earliest first */
    int64_t bucket_ms, shift_ms;
};

struct session_table {
    struct map sessions;
    struct expiry expiry;
    uint64_t digest;
    struct list dirty;
    size_t dirty_count;
    /* Ids that are on disk but not in the table; the first ones are taken. */
    uint64_t *removed;
    size_t removed_count, removed_capacity, removed_taken;
};

void expiry_init(struct expiry *expiry, uint64_t hash_seed, int32_t bucket_ms);
/* All sessions must have lost their deadline. */
void expiry_finish(struct expiry *expiry);
void expiry_forget(struct expiry *expiry, struct session *session);

#endif
