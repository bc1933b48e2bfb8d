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
/* An identity reads frequently if it exceeds this number of reads within
 * OVERLAP_MS. */
#define OCCASIONAL_READS_MAX 10

/* Each identity may use 1/ROUND_PART of a step's budget per round, which is
 * about 30 microseconds. */
#define ROUND_PART 32
#define BYTES_PER_UNIT 1024
/* Running the effects takes most of the time of a round. A round that only
 * extends a batch can therefore handle this many times as many writes. */
#define EXTENDED_ROUND_FACTOR 3

/* An identity may have FLIGHT_WRITES writes in flight, plus another
 * FLIGHT_WRITES for every FLIGHT_MS of the lowest write latency. Slow disks and
 * networks need more writes in flight for the same throughput. */
#define FLIGHT_WRITES 128U
#define FLIGHT_MS 2
/* Replaces FLIGHT_WRITES for a sole writer. */
#define FLIGHT_WRITES_SOLE_WRITER 1024U
/* A recursive delete is a small request that can cause much work. It counts as
 * one more write for every FLIGHT_REMOVALS znodes that it may delete. */
#define FLIGHT_REMOVALS 8U
/* A write on a connection with no other outstanding requests counts as this
 * many additional writes toward the in-flight limit. */
#define FLIGHT_SOCKET 3U
#define FASTEST_PERIOD_MS 100

/* The value of the field `writer` in a STATUS message if no identity has
 * written. An absent field means that the field `identity` names the writers.
 */
#define STATUS_NO_WRITER UINT64_MAX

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
    source_init(&identity->source);
    return identity;
}

void identity_unref(struct replica *r, struct client_identity *identity)
{
    if (identity == NULL || --identity->refs > 0) {
        return;
    }
    source_deinit(r, &identity->source);
    if (r->identities.sole_identity == identity) {
        r->identities.sole_identity = NULL;
    }
    map_remove(&r->identities.by_hash, &identity->by_hash);
    mem_free(identity);
}

static void extend_contention(struct replica *r, struct contention *contention,
                              int64_t ms)
{
    r->identities.sole_identity = NULL;
    if (contention->until_ms < r->now_ms + ms) {
        contention->until_ms = r->now_ms + ms;
    }
}

/* Records activity on this server or on a learner. hash may be an IDENTITY_
 * constant. */
static void record_activity(struct replica *r, struct contention *contention,
                            uint64_t hash)
{
    if (hash == IDENTITY_NONE) {
        return;
    }
    if (hash == IDENTITY_SEVERAL ||
        (hash != contention->last && contention->last != IDENTITY_NONE &&
         r->now_ms - contention->last_ms < OVERLAP_MS)) {
        extend_contention(r, contention, FAIR_QUEUE_HOLD_MS);
    }
    contention->last = hash;
    contention->last_ms = r->now_ms;
}

static void record_local_activity(struct replica *r,
                                  struct contention *contention, uint64_t hash)
{
    contention->for_status = contention->for_status == IDENTITY_NONE ||
                                     contention->for_status == hash
                                 ? hash
                                 : IDENTITY_SEVERAL;
    record_activity(r, contention, hash);
}

/* Counts a read, and returns true if the identity reads frequently. */
static bool count_read(const struct replica *r,
                       struct client_identity *identity)
{
    if (r->now_ms >= identity->reads_until_ms) {
        identity->reads_until_ms = r->now_ms + OVERLAP_MS;
        identity->reads = 0;
    }
    return ++identity->reads > OCCASIONAL_READS_MAX;
}

/* Returns true if the request must wait for the writes of other identities, as
 * syncs and linearizable reads also do. Closing a session is excluded, because
 * every short-lived reader would otherwise count as a writer. */
static bool counts_as_write(const struct replica *r,
                            const struct client_frame *frame)
{
    return frame->op != NULL && frame->op->op != ZK_OP_CLOSE_SESSION &&
           (frame->op->kind == ZK_OP_WRITE ||
            frame->op->kind == ZK_OP_SYNC_KIND || r->config.linearizable_reads);
}

void identity_mark_active(struct replica *r, struct client_identity *identity,
                          const struct client_frame *frame)
{
    struct identities *all = &r->identities;
    uint64_t hash = identity->by_hash.key.number;

    record_local_activity(r, &all->requests, hash);
    if (counts_as_write(r, frame) || count_read(r, identity)) {
        record_local_activity(r, &all->writes, hash);
    }
    if (!fair_queue_active(r)) {
        all->sole_identity = identity;
    }
}

bool identities_have_sole_writer(const struct replica *r)
{
    return fair_queue_active(r) && r->now_ms >= r->identities.writes.until_ms;
}

void identities_fill_status(const struct replica *r, struct peer_msg *msg)
{
    uint64_t writer = r->identities.writes.for_status;

    msg->status.identity = r->identities.requests.for_status;
    if (writer != msg->status.identity) {
        msg->status.writer =
            writer == IDENTITY_NONE ? STATUS_NO_WRITER : writer;
    }
}

void identities_reset_status(struct replica *r)
{
    r->identities.requests.for_status = IDENTITY_NONE;
    r->identities.writes.for_status = IDENTITY_NONE;
}

void identities_on_status(struct replica *r, uint64_t server_id,
                          const struct peer_msg *msg)
{
    uint64_t writer = msg->status.writer == IDENTITY_NONE ? msg->status.identity
                                                          : msg->status.writer;

    record_activity(r, &r->identities.requests, msg->status.identity);
    if (writer != STATUS_NO_WRITER) {
        record_activity(r, &r->identities.writes, writer);
    }
    record_activity(r, &learner_queue_forwarder(r, server_id)->identities,
                    msg->status.identity);
}

void identities_fill_digest(const struct replica *r, struct peer_msg *msg)
{
    msg->digest.turns = fair_queue_active(r);
    msg->digest.sole_writer = identities_have_sole_writer(r);
}

void identities_on_digest(struct replica *r, const struct peer_msg *msg)
{
    if (!msg->digest.turns) {
        return;
    }
    extend_contention(r, &r->identities.requests, LEADER_HINT_MS);
    if (!msg->digest.sole_writer) {
        extend_contention(r, &r->identities.writes, LEADER_HINT_MS);
    }
}

void conn_update_identity(struct replica *r, struct conn *conn)
{
    struct client_identity *previous = conn->identity;

    conn->identity = find_or_create_identity(r, hash_conn_identity(conn));
    conn->identity->refs++;
    /* Move waiting work out of the previous identity's queues. */
    if (!list_empty(&conn->frames.link)) {
        wait_for(r, &conn->frames, WAIT_CPU);
    }
    if (!list_empty(&conn->reads.link)) {
        wait_for(r, &conn->reads, WAIT_CPU);
    }
    identity_unref(r, previous);
}

/* ---- Per-identity limits ---- */

bool round_usage_below_limit(const struct replica *r,
                             const struct round_usage *spent)
{
    return !fair_queue_active(r) || spent->round != r->fair_queue.round ||
           spent->units <= r->config.slice_units / ROUND_PART;
}

void round_usage_add(struct replica *r, struct round_usage *spent,
                     uint64_t conn_id, enum wait_kind resource, size_t units)
{
    struct effect_batch *batch = &r->fair_queue.batch;

    batch->urgent |= resource == WAIT_CPU || !identities_have_sole_writer(r);
    units += resource == WAIT_CPU ? COST_READ : COST_WRITE;
    if (batch->extended && !batch->urgent) {
        units /= EXTENDED_ROUND_FACTOR;
    }
    if (spent->round != r->fair_queue.round) {
        *spent = (struct round_usage){.round = r->fair_queue.round};
    }
    spent->units += units + (conn_id != spent->conn_id ? COST_SOCKET : 0);
    spent->conn_id = conn_id;
    batch->round_full |= !round_usage_below_limit(r, spent);
}

/* Returns true if the identity is below its limit of writes in flight. The
 * limit leaves part of globalOutstandingLimit for other identities: a half
 * while they compete, and otherwise an eighth for their first writes. */
static bool identity_may_write(const struct replica *r,
                               const struct client_identity *identity)
{
    uint64_t times = 1 + (uint64_t)r->identities.fastest_ms / FLIGHT_MS;
    uint32_t total = r->config.outstanding_max;

    if (!fair_queue_active(r) || identity->in_flight == 0) {
        return true;
    }
    if (!identities_have_sole_writer(r)) {
        return identity->in_flight < times * FLIGHT_WRITES &&
               identity->in_flight < total / 2;
    }
    return identity->in_flight < times * FLIGHT_WRITES_SOLE_WRITER &&
           identity->in_flight < (uint64_t)total * 7 / 8;
}

void identity_update_write_limit(struct replica *r,
                                 struct client_identity *identity)
{
    struct wait_queue *queue = &identity->source.queues[WAIT_CAPACITY];

    queue->suspended = !identity_may_write(r, identity);
    wait_queue_schedule(r, queue, WAIT_CAPACITY);
}

void identity_write_sent(struct replica *r, const struct conn *conn,
                         struct forwarded_request *wait)
{
    wait->identity = conn->identity;
    wait->sent_ms = (uint32_t)r->now_ms;
    wait->weight = 1 + wait->bytes / r->config.flight_bytes +
                   wait->removals_max / FLIGHT_REMOVALS +
                   (conn->outstanding == 0 ? FLIGHT_SOCKET : 0);
    conn->identity->refs++;
    conn->identity->in_flight += wait->weight;
    identity_update_write_limit(r, conn->identity);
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

    identity->in_flight -= wait->weight;
    record_write_latency(&r->identities, (uint32_t)r->now_ms - wait->sent_ms);
    identity_update_write_limit(r, identity);
    round_usage_add(r, &identity->answers, wait->conn_id, WAIT_CAPACITY,
                    wait->bytes / BYTES_PER_UNIT);
    if (!round_usage_below_limit(r, &identity->answers)) {
        budget_yield(&r->budget);
    }
    identity_unref(r, identity);
}
