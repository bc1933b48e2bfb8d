/* Tracks the requests that were sent to the leader, so that each result can be
 * matched to the client that is waiting for it. */
#include "replica/replica_internal.h"

/* Changes to subtree ACLs and quotas may be in flight for at most 1/RULES_SHARE
 * of the time. Up to RULES_SAVED_MS of unused time accumulates to allow a
 * burst. */
#define RULES_SHARE 10
#define RULES_SAVED_MS 2000

void forwarded_init(struct replica *r, uint64_t first)
{
    ring_init(&r->waits.entries, sizeof(struct forwarded_request));
    r->waits.base = first;
    r->waits.first = first;
}

/* Registers a pending request and returns its ID. The requests are kept in a
 * queue, because replies arrive almost in request order, and the ID follows
 * from the position in that queue. */
uint64_t forwarded_add(struct replica *r, const struct forwarded_request *wait)
{
    *(struct forwarded_request *)ring_push(&r->waits.entries) = *wait;
    r->waits.bytes += wait->bytes;
    r->waits.removals += wait->removals_max;
    return r->waits.first + r->waits.entries.count - 1;
}

uint64_t forwarded_next_id(const struct replica *r)
{
    return r->waits.first + r->waits.entries.count;
}

const struct forwarded_request *forwarded_find(const struct replica *r,
                                               uint64_t origin_request)
{
    const struct forwarded_request *entry;

    if (origin_request < r->waits.first ||
        origin_request - r->waits.first >= r->waits.entries.count) {
        return NULL;
    }
    entry =
        ring_at(&r->waits.entries, (size_t)(origin_request - r->waits.first));
    return entry->kind == FORWARDED_NONE ? NULL : entry;
}

struct blob *forwarded_take_audit(struct replica *r, uint64_t origin_request)
{
    struct forwarded_request *entry =
        ring_at(&r->waits.entries, (size_t)(origin_request - r->waits.first));
    struct blob *audit = entry->audit;

    entry->audit = NULL;
    return audit;
}

void forwarded_count_resend(struct replica *r, uint64_t origin_request)
{
    struct forwarded_request *entry =
        ring_at(&r->waits.entries, (size_t)(origin_request - r->waits.first));

    entry->resends++;
}

bool forwarded_id_is_ours(const struct replica *r, uint64_t origin_request)
{
    return origin_request - r->waits.base <
           r->waits.first - r->waits.base + r->waits.entries.count;
}

static void pop_completed_requests(struct replica *r)
{
    while (r->waits.entries.count > 0) {
        const struct forwarded_request *entry = ring_at(&r->waits.entries, 0);

        if (entry->kind != FORWARDED_NONE) {
            return;
        }
        ring_pop(&r->waits.entries);
        r->waits.first++;
    }
}

bool forwarded_rule_change_allowed(const struct replica *r)
{
    return r->now_ms >= r->waits.rules_next_ms &&
           forwarded_find(r, r->waits.rules_request) == NULL;
}

void forwarded_record_rule_change(struct replica *r, uint64_t origin_request)
{
    r->waits.rules_request = origin_request;
    r->waits.rules_sent_ms = r->now_ms;
    if (r->waits.rules_next_ms < r->now_ms - RULES_SAVED_MS) {
        r->waits.rules_next_ms = r->now_ms - RULES_SAVED_MS;
    }
}

/* Delays the next change to subtree ACLs or quotas in proportion to how long
 * this one took. The delay is capped, because a very long wait means that the
 * leader stalled for some other reason. */
static void delay_next_rule_change(struct replica *r)
{
    int64_t cost_ms = RULES_SHARE * (r->now_ms - r->waits.rules_sent_ms);

    r->waits.rules_next_ms +=
        cost_ms < RULES_SAVED_MS ? cost_ms : RULES_SAVED_MS;
}

bool forwarded_take_request(struct replica *r, uint64_t origin_request,
                            struct forwarded_request *wait)
{
    struct forwarded_request *entry;

    if (forwarded_find(r, origin_request) == NULL) {
        return false;
    }
    entry =
        ring_at(&r->waits.entries, (size_t)(origin_request - r->waits.first));
    *wait = *entry;
    r->waits.bytes -= entry->bytes;
    r->waits.removals -= entry->removals_max;
    if (entry->identity != NULL) {
        identity_write_ended(r, entry);
    }
    if (origin_request == r->waits.rules_request) {
        delay_next_rule_change(r);
    }
    entry->kind = FORWARDED_NONE;
    entry->frame = NULL;
    entry->audit = NULL;
    pop_completed_requests(r);
    return true;
}

uint64_t forwarded_renumber(struct replica *r, uint64_t origin_request)
{
    struct forwarded_request *entry =
        ring_at(&r->waits.entries, (size_t)(origin_request - r->waits.first));
    struct forwarded_request moved = *entry;
    uint64_t id = forwarded_next_id(r);

    *entry = (struct forwarded_request){.kind = FORWARDED_NONE};
    pop_completed_requests(r);
    *(struct forwarded_request *)ring_push(&r->waits.entries) = moved;
    if (origin_request == r->waits.rules_request) {
        r->waits.rules_request = id;
    }
    return id;
}

void forwarded_discard(struct replica *r, uint64_t origin_request)
{
    struct forwarded_request wait;

    if (!forwarded_take_request(r, origin_request, &wait)) {
        return;
    }
    if (wait.audit != NULL) {
        audit_log_reply(r, wait.audit, NULL);
    }
    blob_unref(wait.audit);
    blob_unref(wait.frame);
}

void forwarded_deinit(struct replica *r)
{
    for (; r->waits.entries.count > 0; ring_pop(&r->waits.entries)) {
        struct forwarded_request *entry = ring_at(&r->waits.entries, 0);

        if (entry->kind != FORWARDED_NONE && entry->identity != NULL) {
            identity_write_ended(r, entry);
        }
        blob_unref(entry->frame);
        blob_unref(entry->audit);
    }
    ring_deinit(&r->waits.entries);
}
