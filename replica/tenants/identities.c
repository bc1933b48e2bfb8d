/* Detects whether several client identities are active, and tracks how much of
 * its fair share each has used. See fair_queue.h for the design. */
#include "base/check.h"
#include "base/hash.h"
#include "base/mem.h"
#include "replica/replica_internal.h"

/* Fair queuing starts when two identities send requests within OVERLAP_MS of
 * each other. It stays active for FAIR_QUEUE_HOLD_MS, so that it also protects
 * a client that sends requests rarely. */
#define OVERLAP_MS 1000
#define FAIR_QUEUE_HOLD_MS 10000
/* How long fair queuing stays active on a learner after the leader has
 * requested it. The leader repeats the request in every DIGEST message. */
#define LEADER_HINT_MS 1000

/* Each identity may use 1/ROUND_PART of a step's budget per round, which is
 * about 30 microseconds. */
#define ROUND_PART 32
#define BYTES_PER_UNIT 1024

/* An identity may have FLIGHT_WRITES writes in flight, plus another
 * FLIGHT_WRITES for every FLIGHT_MS of the lowest write latency. Slow disks and
 * networks need more writes in flight for the same throughput. */
#define FLIGHT_WRITES 128U
#define FLIGHT_MS 2
/* A write counts as one more write toward the in-flight limit for every
 * FLIGHT_BYTES of its size. */
#define FLIGHT_BYTES 1024
/* A write on a connection with no other outstanding requests counts as this
 * many additional writes toward the in-flight limit. */
#define FLIGHT_SOCKET 3U
#define FASTEST_PERIOD_MS 100

void identities_init(struct replica *r, uint64_t seed)
{
    map_init(&r->identities.by_hash, seed);
    r->identities.period_fastest_ms = UINT32_MAX;
}

void identities_deinit(struct replica *r)
{
    CHECK(map_count(&r->identities.by_hash) == 0);
    map_deinit(&r->identities.by_hash);
}

void identities_tick(struct replica *r)
{
    struct identities *all = &r->identities;

    /* Clear the fair queuing bypass, so that the identity's next request
     * records that it is still active. */
    all->sole_identity = NULL;
    if (r->now_ms - all->period_ms >= FASTEST_PERIOD_MS &&
        all->period_fastest_ms != UINT32_MAX) {
        all->fastest_ms = all->period_fastest_ms;
        all->period_fastest_ms = UINT32_MAX;
        all->period_ms = r->now_ms;
    }
}

/* ---- Active identities ---- */

/* Returns the hash of the client's first authenticated ID, or of its address if
 * it has none. A digest ID includes the password hash, so a client cannot
 * consume another client's share by using the same user name. */
static uint64_t hash_conn_identity(const struct conn *conn)
{
    const struct zk_auth *auth =
        auth_primary_id(conn->auth.items, conn->auth.count);
    uint64_t hash =
        auth == NULL ? 0 : hash_bytes(hash_bytes(0, auth->scheme), auth->id);

    return hash > IDENTITY_SEVERAL ? hash : IDENTITY_SEVERAL + 1;
}

static struct client_identity *find_or_create_identity(struct replica *r,
                                                       uint64_t hash)
{
    struct map_link *link = map_find_number(&r->identities.by_hash, hash);
    struct client_identity *identity;

    if (link != NULL) {
        return MAP_ENTRY(link, struct client_identity, by_hash);
    }
    identity = MEM_NEW(struct client_identity);
    map_add_number(&r->identities.by_hash, &identity->by_hash, hash);
    for (size_t i = 0; i < QUEUE_KINDS; i++) {
        list_init(&identity->queues[i].conns);
        list_init(&identity->queues[i].link);
    }
    return identity;
}

void identity_unref(struct replica *r, struct client_identity *identity)
{
    if (identity == NULL || --identity->refs > 0) {
        return;
    }
    for (size_t i = 0; i < QUEUE_KINDS; i++) {
        CHECK(list_empty(&identity->queues[i].conns));
        list_remove(&identity->queues[i].link);
    }
    if (r->identities.sole_identity == identity) {
        r->identities.sole_identity = NULL;
    }
    map_remove(&r->identities.by_hash, &identity->by_hash);
    mem_free(identity);
}

static void activate_fair_queue_for(struct replica *r, int64_t ms)
{
    r->identities.sole_identity = NULL;
    if (r->identities.fair_queue_until_ms < r->now_ms + ms) {
        r->identities.fair_queue_until_ms = r->now_ms + ms;
    }
}

void fair_queue_activate_for_leader(struct replica *r)
{
    activate_fair_queue_for(r, LEADER_HINT_MS);
}

void identities_record_activity(struct replica *r, uint64_t hash)
{
    struct identities *all = &r->identities;

    if (hash == IDENTITY_NONE) {
        return;
    }
    if (hash == IDENTITY_SEVERAL ||
        (hash != all->last && all->last != IDENTITY_NONE &&
         r->now_ms - all->last_ms < OVERLAP_MS)) {
        activate_fair_queue_for(r, FAIR_QUEUE_HOLD_MS);
    }
    all->last = hash;
    all->last_ms = r->now_ms;
}

struct client_identity *identity_mark_active(struct replica *r,
                                             struct conn *conn)
{
    struct identities *all = &r->identities;
    uint64_t hash;

    if (conn->identity == NULL) {
        conn->identity = find_or_create_identity(r, hash_conn_identity(conn));
        conn->identity->refs++;
    }
    hash = conn->identity->by_hash.key.number;
    all->for_status =
        all->for_status == IDENTITY_NONE || all->for_status == hash
            ? hash
            : IDENTITY_SEVERAL;
    identities_record_activity(r, hash);
    if (!fair_queue_active(r)) {
        all->sole_identity = conn->identity;
    }
    return conn->identity;
}

void conn_reset_cached_identity(struct replica *r, struct conn *conn)
{
    /* Move the connection out of its old identity's queue. It may be linked
     * there even if this frame was the last in its inbox. */
    if (conn->state != CONN_DISCONNECTED && !list_empty(&conn->in_inboxes)) {
        list_remove(&conn->in_inboxes);
        list_push_back(&r->conns.inboxes, &conn->in_inboxes);
        r->conns.inboxes_wake = true;
    }
    identity_unref(r, conn->identity);
    conn->identity = NULL;
}

/* ---- Per-identity limits ---- */

bool round_usage_below_limit(const struct replica *r,
                             const struct round_usage *spent)
{
    return !fair_queue_active(r) || spent->round != r->fair_queue.round ||
           spent->units <= r->config.slice_units / ROUND_PART;
}

void round_usage_add(const struct replica *r, struct round_usage *spent,
                     uint64_t conn_id, enum queue_kind kind, size_t units)
{
    if (spent->round != r->fair_queue.round) {
        *spent = (struct round_usage){.round = r->fair_queue.round};
    }
    spent->units += (kind == QUEUE_READS ? COST_READ : COST_WRITE) + units +
                    (conn_id != spent->conn_id ? COST_SOCKET : 0);
    spent->conn_id = conn_id;
}

/* Returns true if the identity is below its limit of writes in flight. The
 * limit never exceeds half of globalOutstandingLimit, which leaves capacity for
 * other identities. */
bool identity_may_write(const struct replica *r,
                        const struct client_identity *identity)
{
    uint64_t times = 1 + (uint64_t)r->identities.fastest_ms / FLIGHT_MS;

    return !fair_queue_active(r) || identity->in_flight == 0 ||
           (identity->in_flight < times * FLIGHT_WRITES &&
            identity->in_flight < r->config.outstanding_max / 2);
}

void identity_write_sent(struct replica *r, const struct conn *conn,
                         struct forwarded_request *wait)
{
    wait->identity = conn->identity;
    wait->sent_ms = (uint32_t)r->now_ms;
    wait->weight = 1 + wait->bytes / FLIGHT_BYTES +
                   (conn->outstanding == 0 ? FLIGHT_SOCKET : 0);
    conn->identity->refs++;
    conn->identity->in_flight += wait->weight;
}

static void record_write_latency(struct identities *all, uint32_t took_ms)
{
    if (took_ms < all->fastest_ms) {
        all->fastest_ms = took_ms;
    }
    if (took_ms < all->period_fastest_ms) {
        all->period_fastest_ms = took_ms;
    }
}

/* Removes a completed write from its identity's writes in flight. Ends the step
 * if replying to this identity has used up its share of the round, so that
 * other clients' reads can run in the middle of a batch of committed writes. */
void identity_write_ended(struct replica *r,
                          const struct forwarded_request *wait)
{
    struct client_identity *identity = wait->identity;
    struct identity_queue *queue = &identity->queues[QUEUE_WRITES];

    identity->in_flight -= wait->weight;
    record_write_latency(&r->identities, (uint32_t)r->now_ms - wait->sent_ms);
    if (queue->full && identity_may_write(r, identity)) {
        queue->full = false;
        list_remove(&queue->link);
        list_push_back(&r->fair_queue.queues[QUEUE_WRITES], &queue->link);
        r->conns.inboxes_wake = true;
    }
    round_usage_add(r, &identity->answers, wait->conn_id, QUEUE_WRITES,
                    wait->bytes / BYTES_PER_UNIT);
    if (!round_usage_below_limit(r, &identity->answers)) {
        budget_yield(&r->budget);
    }
    identity_unref(r, identity);
}
