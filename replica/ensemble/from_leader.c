/* Passes the leader's replies to the waiting clients of this server, which may
 * itself be the leader. Each reply carries a zxid, and must be handled after
 * that transaction is applied and before the next one (docs/zab.md). A reply
 * that violates this order causes the link to be closed. */
#include "base/check.h"
#include "replica/replica_internal.h"

static void broken(struct replica *r, const char *why)
{
    peer_broken(r, PEER_LINK_LEADER, zab_leader_id(r->zab), why);
}

void from_leader(struct replica *r, const struct peer_msg *msg)
{
    struct ordered_reply *placed;

    switch ((int)msg->type) {
        case PEER_REFUSED:
        case PEER_SYNC_REPLY:
        case PEER_REVALIDATE_REPLY:
            /* The leader sends one reply per request, so bound the queue by the
             * number of pending requests plus a generous margin. */
            if (msg->observer == 0 &&
                r->ordered_replies.count >
                    r->waits.entries.count + r->config.outstanding_max) {
                broken(r, "more answers than requests");
                break;
            }
            placed = ring_push(&r->ordered_replies);
            placed->place = msg->zxid;
            placed->msg = *msg;
            placed->msg.payloads = NULL; /* These replies have no payload. */
            placed->msg.payloads_count = 0;
            break;
        case PEER_SESSION_MOVED:
            if (msg->observer != 0) {
                feed_answer(r, msg);
            } else {
                owner_on_moved(r, msg);
            }
            break;
        case PEER_DIGEST:
            feed_digest(r, msg);
            digest_on_message(r, msg);
            break;
        default:
            broken(r, "the leader sent a message of learners");
            break;
    }
}

bool from_leader_due(const struct replica *r)
{
    return r->ordered_replies.count > 0 && !r->load.active &&
           ((const struct ordered_reply *)ring_at(&r->ordered_replies, 0))
                   ->place <= r->zxid_delivered;
}

/* Builds the reply to a failed multi in ZooKeeper's format. The header reports
 * success, and each operation has its own code: ZK_OK before the failed
 * operation, and ZK_RUNTIME_INCONSISTENCY after it. */
static void refused_multi(struct replica *r, const struct barrier *barrier,
                          struct client_reply *reply)
{
    struct client_reply *parts =
        ARENA_NEW(r->arena, struct client_reply, barrier->parts_count);

    for (uint32_t i = 0; i < barrier->parts_count; i++) {
        parts[i].op = ZK_OP_ERROR;
        parts[i].code = i < barrier->part_failed    ? ZK_OK
                        : i == barrier->part_failed ? (int32_t)barrier->code
                                                    : ZK_RUNTIME_INCONSISTENCY;
    }
    reply->code = ZK_OK;
    reply->multi.parts = parts;
    reply->multi.count = barrier->parts_count;
}

static void refused(struct replica *r, const struct barrier *barrier,
                    const struct wait *wait)
{
    struct client_reply reply = {
        .xid = wait->xid,
        .op = wait->op,
        .zxid = r->zxid_delivered,
        .code = barrier->code,
    };

    if (barrier->parts_count > 0) {
        refused_multi(r, barrier, &reply);
    }
    answer_waiting(r, barrier->origin_request, wait, &reply);
}

static void barrier_answer(struct replica *r, const struct barrier *barrier)
{
    struct wait wait;

    if (!wait_take(r, barrier->origin_request, &wait)) {
        return;
    }
    switch (wait.kind) {
        case WAIT_RESUME:
        case WAIT_END:
            handshake_answer(r, &wait, 0);
            break;
        case WAIT_SYNC:
        case WAIT_WRITE:
            if (barrier->kind == BARRIER_SYNC) {
                answer_sync(r, barrier->origin_request, &wait);
            } else {
                refused(r, barrier, &wait);
            }
            break;
        case WAIT_READS:
            linear_end(r, barrier->kind == BARRIER_SYNC);
            break;
        case WAIT_NEW_SESSION:
        case WAIT_UPGRADE:
        case WAIT_NOBODY:
        case WAIT_DISK:
            UNREACHABLE();
    }
    blob_unref(wait.frame);
}

static void take_refused(struct replica *r, const struct peer_msg *msg)
{
    struct barrier barrier = {
        .kind = BARRIER_REFUSED,
        .origin_id = r->self_id,
        .origin_request = msg->refused.origin_request,
        .code = (enum zk_code)msg->refused.code,
        .parts_count = msg->refused.parts_count,
        .part_failed = msg->refused.part_failed,
    };
    const struct wait *wait = wait_find(r, barrier.origin_request);

    if (wait == NULL) {
        return;
    }
    if (wait->kind == WAIT_NEW_SESSION || wait->kind == WAIT_UPGRADE ||
        wait->kind == WAIT_RESUME || wait->kind == WAIT_DISK ||
        msg->refused.code > 0 ||
        (msg->refused.code == 0 && wait->op != ZK_OP_END_SESSION)) {
        broken(r, "a refusal of a request that cannot be refused");
    } else if (barrier.parts_count > 0 &&
               (wait->op != ZK_OP_MULTI ||
                barrier.parts_count > ZK_MULTI_PARTS_MAX ||
                barrier.part_failed >= barrier.parts_count)) {
        broken(r, "a refused multi with a wrong count of parts");
    } else {
        barrier_answer(r, &barrier);
    }
}

static void take_sync_reply(struct replica *r, const struct peer_msg *msg)
{
    uint64_t request = msg->sync_reply.origin_request;
    const struct wait *wait = wait_find(r, request);

    if (wait == NULL) {
        return;
    }
    if (wait->kind != WAIT_SYNC && wait->kind != WAIT_READS &&
        wait->kind != WAIT_RESUME) {
        broken(r, "a sync reply to another request");
        return;
    }
    barrier_answer(r, &(struct barrier){.kind = BARRIER_SYNC,
                                        .origin_id = r->self_id,
                                        .origin_request = request});
}

/* Due replies are handled before the next transaction is applied, so a reply
 * with an older zxid must have arrived late, which is a protocol violation. */
void from_leader_take(struct replica *r)
{
    struct ordered_reply placed =
        *(struct ordered_reply *)ring_at(&r->ordered_replies, 0);

    ring_pop(&r->ordered_replies);
    budget_charge(&r->budget, COST_FRAME);
    if (placed.place < r->zxid_delivered) {
        broken(r, "the answer arrived after its zxid was applied");
    } else if (placed.msg.observer != 0) {
        feed_answer(r, &placed.msg);
    } else if (placed.msg.type == PEER_REFUSED) {
        take_refused(r, &placed.msg);
    } else if (placed.msg.type == PEER_SYNC_REPLY) {
        take_sync_reply(r, &placed.msg);
    } else {
        handshake_on_reply(r, &placed.msg);
    }
}

void from_leader_barriers(struct replica *r, uint64_t number)
{
    while (r->proposals.barriers.count > 0) {
        struct barrier barrier =
            *(struct barrier *)ring_at(&r->proposals.barriers, 0);

        if (barrier.number > number) {
            return;
        }
        ring_pop(&r->proposals.barriers);
        budget_charge(&r->budget, COST_FRAME);
        barrier_answer(r, &barrier);
    }
}
