/* The definitions of struct session and the session table, for use within
 * session/ only. */
#ifndef CORRAL_SESSION_INTERNAL_H
#define CORRAL_SESSION_INTERNAL_H

#include "base/map.h"
#include "session/session.h"

struct expiry_bucket;

struct session {
    struct map_link link; /* Entry in the session table, keyed by session ID. */
    /* Entry in the expiry bucket's list. Unlinked while the session is
     * closing. */
    struct list bucket_link;
    struct list dirty;
    /* The expiry bucket, or NULL if the session has no deadline. */
    struct expiry_bucket *bucket;
    zxid_t zxid;
    uint64_t conn_id;
    /* Identifies the owning connection on the owning server. */
    uint64_t attachment;
    /* Tracks when a transaction of this session last included its author (see
     * session_must_record_author()). The upper bits hold the window of zxids,
     * and the lower bits hold the number of identities plus 1. The value is 0
     * if no author has been recorded. */
    uint64_t author_recorded;
    struct session_write last_write;
    int32_t timeout_ms; /* The replicated timeout from createSession. */
    /* The timeout that the attached client negotiated, which is used for
     * expiry. */
    int32_t lease_ms;
    bool closing;
    uint16_t owner; /* ID of the owning server, or 0 if it is unknown. */
    uint8_t password[16];
};

/* A set of sessions that expire at the same time. The number of buckets is at
 * most the longest timeout divided by bucket_ms, so a sorted list is sufficient
 * to order them. A map finds the bucket for a given deadline.
 *
 * The actual deadline is at_ms plus expiry->shift_ms. After the process was
 * suspended, increasing shift_ms postpones all deadlines at once. */
struct expiry_bucket {
    struct map_link link; /* Entry in the bucket map, keyed by at_ms. */
    const struct expiry *expiry;
    struct list by_time;
    /* The bucket's sessions, excluding those that are closing. */
    struct list sessions;
    /* Number of sessions, including closing ones. The bucket is freed at 0. */
    size_t sessions_count;
    int64_t at_ms;
};

struct expiry {
    struct map buckets;
    struct list by_time; /* All buckets, ordered by ascending deadline. */
    int64_t bucket_ms, shift_ms;
};

struct session_table {
    struct map sessions;
    struct expiry expiry;
    uint64_t digest;
    /* The ID of the latest placeholder session, which may be closed, or 0. */
    uint64_t placeholder_id;
    struct list dirty;
    size_t dirty_count;
    /* IDs of removed sessions that must still be deleted from the checkpoint.
     * The first removed_taken entries have already been collected. */
    uint64_t *removed;
    size_t removed_count, removed_capacity, removed_taken;
};

void expiry_init(struct expiry *expiry, uint64_t hash_seed, int32_t bucket_ms);
/* Frees the expiry state. No session may still have a deadline. */
void expiry_deinit(struct expiry *expiry);
/* Clears a session's deadline, and frees its bucket if that becomes empty. */
void expiry_remove_session(struct expiry *expiry, struct session *session);

#endif
