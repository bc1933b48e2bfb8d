/* Tracks session deadlines on the leader. Like ZooKeeper's ExpiryQueue, it
 * groups sessions into buckets by deadline so that expired sessions can be
 * found quickly. */
#include "session/session_internal.h"

#include "base/check.h"
#include "base/mem.h"
#include "base/prefetch.h"

void expiry_init(struct expiry *expiry, uint64_t hash_seed, int32_t bucket_ms)
{
    CHECK(bucket_ms > 0);
    map_init(&expiry->buckets, hash_seed);
    list_init(&expiry->by_time);
    expiry->bucket_ms = bucket_ms;
    expiry->shift_ms = 0;
}

void expiry_deinit(struct expiry *expiry)
{
    CHECK(map_count(&expiry->buckets) == 0);
    map_deinit(&expiry->buckets);
}

void expiry_remove_session(struct expiry *expiry, struct session *session)
{
    struct expiry_bucket *bucket = session->bucket;

    if (bucket == NULL) {
        return;
    }
    list_remove(&session->bucket_link);
    session->bucket = NULL;
    if (--bucket->sessions_count == 0) {
        map_remove(&expiry->buckets, &bucket->link);
        list_remove(&bucket->by_time);
        mem_free(bucket);
    }
}

void session_set_closing(struct session *session, bool closing)
{
    if (session->closing == closing) {
        return;
    }
    session->closing = closing;
    if (session->bucket == NULL) {
        return;
    }
    /* A closing session keeps its bucket and deadline, but leaves the bucket's
     * list so that session_find_expired() does not return it. */
    if (closing) {
        list_remove(&session->bucket_link);
    } else {
        list_push_back(&session->bucket->sessions, &session->bucket_link);
    }
}

bool session_closing(const struct session *session)
{
    return session->closing;
}

static struct expiry_bucket *bucket_from_link(struct list *link)
{
    return LIST_ENTRY(link, struct expiry_bucket, by_time);
}

/* Inserts a bucket into the list ordered by deadline. Searches from the end,
 * because a new bucket usually has the latest deadline. */
static void insert_sorted(struct expiry *expiry, struct expiry_bucket *bucket)
{
    struct list *at = expiry->by_time.prev;

    while (at != &expiry->by_time &&
           bucket_from_link(at)->at_ms > bucket->at_ms) {
        at = at->prev;
    }
    list_push_front(at, &bucket->by_time);
}

/* Returns the bucket for a deadline, creating it if necessary. */
static struct expiry_bucket *find_or_create_bucket(struct expiry *expiry,
                                                   int64_t at_ms)
{
    struct map_link *link = map_find_number(&expiry->buckets, (uint64_t)at_ms);
    struct expiry_bucket *bucket;

    if (link != NULL) {
        return MAP_ENTRY(link, struct expiry_bucket, link);
    }
    bucket = MEM_NEW(struct expiry_bucket);
    bucket->at_ms = at_ms;
    bucket->expiry = expiry;
    list_init(&bucket->sessions);
    list_init(&bucket->by_time);
    map_add_number(&expiry->buckets, &bucket->link, (uint64_t)at_ms);
    insert_sorted(expiry, bucket);
    return bucket;
}

void session_touch(struct session_table *table, struct session *session,
                   int64_t now_ms)
{
    struct expiry *expiry = &table->expiry;
    int64_t wanted = now_ms - expiry->shift_ms + session->lease_ms;
    int64_t remainder_ms = wanted % expiry->bucket_ms;
    int64_t at_ms;
    struct expiry_bucket *bucket;

    CHECK(session->lease_ms >= 0);
    if (remainder_ms < 0) {
        /* The deadline is negative if shift_ms exceeds the clock value. */
        remainder_ms += expiry->bucket_ms;
    }
    at_ms =
        remainder_ms == 0 ? wanted : wanted + expiry->bucket_ms - remainder_ms;
    if (session->bucket != NULL && session->bucket->at_ms == at_ms) {
        return;
    }
    bucket = find_or_create_bucket(expiry, at_ms);
    bucket->sessions_count++;
    expiry_remove_session(expiry, session);
    session->bucket = bucket;
    if (!session->closing) {
        list_push_back(&bucket->sessions, &session->bucket_link);
    }
}

void session_prefetch(const struct session *session)
{
    prefetch(session, sizeof(*session));
}

void session_touch_all(struct session_table *table, int64_t now_ms)
{
    struct session *session = NULL;

    while ((session = session_next(table, session)) != NULL) {
        session_touch(table, session, now_ms);
    }
}

void session_clear_deadlines(struct session_table *table)
{
    struct session *session = NULL;

    while ((session = session_next(table, session)) != NULL) {
        expiry_remove_session(&table->expiry, session);
    }
    table->expiry.shift_ms = 0;
}

void session_extend_all(struct session_table *table, int64_t late_ms)
{
    CHECK(late_ms >= 0);
    table->expiry.shift_ms += late_ms;
}

int64_t session_deadline_ms(const struct session *session)
{
    const struct expiry_bucket *bucket = session->bucket;

    return bucket == NULL ? 0 : bucket->at_ms + bucket->expiry->shift_ms;
}

size_t session_find_expired(struct session_table *table, int64_t now_ms,
                            size_t max, struct arena *arena, uint64_t **ids)
{
    struct expiry *expiry = &table->expiry;
    size_t count = 0, capacity = 0;

    LIST_EACH (&expiry->by_time, time, later) {
        struct expiry_bucket *bucket = bucket_from_link(time);

        if (bucket->at_ms + expiry->shift_ms > now_ms) {
            break;
        }
        capacity += bucket->sessions_count;
    }
    capacity = min_size(capacity, max);
    *ids = ARENA_NEW(arena, uint64_t, capacity);
    LIST_EACH (&expiry->by_time, time, later) {
        struct expiry_bucket *bucket = bucket_from_link(time);

        if (bucket->at_ms + expiry->shift_ms > now_ms) {
            break;
        }
        LIST_EACH (&bucket->sessions, at, after) {
            if (count == max) {
                return count;
            }
            (*ids)[count++] =
                session_id(LIST_ENTRY(at, struct session, bucket_link));
        }
    }
    return count;
}
