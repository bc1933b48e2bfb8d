/* Implements the leader's queues of unprocessed requests and incomplete
 * barriers from its learners. */
#include "base/mem.h"
#include "replica/replica_internal.h"

/* A learner with several active identities is charged for only this fraction
 * of a large write, because no identity can write while the deficit lasts. The
 * learner itself charges the write's author for applying the write. */
#define SHARED_PART 4

void learner_queue_init(struct replica *r)
{
    ring_init(&r->learners.barriers, sizeof(struct barrier));
}

void learner_request_free(struct learner_request *remote)
{
    blob_unref(remote->payload);
    mem_free(remote->auth);
}

struct forwarder *learner_queue_forwarder(struct replica *r, uint64_t server_id)
{
    struct forwarder **slot = &r->learners.forwarders[server_id];

    if (*slot == NULL) {
        *slot = MEM_NEW(struct forwarder);
        (*slot)->server_id = server_id;
        ring_init(&(*slot)->requests, sizeof(struct learner_request));
        waiter_init(&(*slot)->waiter, WAITER_FORWARDER);
        source_init(&(*slot)->source);
    }
    return *slot;
}

void learner_queue_charge(struct replica *r, uint64_t server_id, uint64_t units)
{
    struct forwarder *forwarder =
        server_id <= SERVER_ID_MAX ? r->learners.forwarders[server_id] : NULL;

    if (forwarder != NULL) {
        bool shared = r->now_ms < forwarder->identities.until_ms;

        source_charge(r, &forwarder->source, WAIT_CAPACITY,
                      shared ? units / SHARED_PART : units);
    }
}

static size_t request_size(const struct learner_request *remote)
{
    return remote->payload == NULL ? 0 : blob_bytes(remote->payload).len;
}

struct learner_request learner_queue_pop(struct forwarder *forwarder)
{
    struct learner_request remote =
        *(struct learner_request *)ring_at(&forwarder->requests, 0);

    ring_pop(&forwarder->requests);
    forwarder->bytes -= request_size(&remote);
    return remote;
}

static void push_request(struct forwarder *forwarder,
                         const struct learner_request *remote)
{
    *(struct learner_request *)ring_push(&forwarder->requests) = *remote;
    forwarder->bytes += request_size(remote);
}

/* Discards the requests that arrived on a learner's link, or all requests if
 * via is 0. */
static void discard_requests(struct replica *r, uint64_t via)
{
    for (size_t id = 0; id <= SERVER_ID_MAX; id++) {
        struct forwarder *forwarder = r->learners.forwarders[id];

        for (size_t n = forwarder == NULL ? 0 : forwarder->requests.count;
             n > 0; n--) {
            struct learner_request remote = learner_queue_pop(forwarder);

            if (via == 0 || remote.via == via) {
                learner_request_free(&remote);
            } else {
                push_request(forwarder, &remote);
            }
        }
    }
}

void learner_queue_clear(struct replica *r)
{
    discard_requests(r, 0);
    ring_clear(&r->learners.barriers);
}

void learner_queue_deinit(struct replica *r)
{
    learner_queue_clear(r);
    for (size_t id = 0; id <= SERVER_ID_MAX; id++) {
        struct forwarder *forwarder = r->learners.forwarders[id];

        if (forwarder != NULL) {
            list_remove(&forwarder->waiter.link);
            source_deinit(r, &forwarder->source);
            ring_deinit(&forwarder->requests);
            mem_free(forwarder);
        }
    }
    ring_deinit(&r->learners.barriers);
}

/* Copies credentials into a single allocation, with the strings after the
 * array. Returns NULL if there are none. The caller must free the result. */
static struct zk_auth *duplicate_auth(const struct zk_auth *auth, size_t count)
{
    size_t size = count * sizeof(*auth);
    struct zk_auth *kept;
    uint8_t *text;

    for (size_t i = 0; i < count; i++) {
        size += auth[i].scheme.len + auth[i].id.len;
    }
    if (size == 0) {
        return NULL;
    }
    kept = mem_alloc(size);
    text = (uint8_t *)(kept + count);
    for (size_t i = 0; i < count; i++) {
        struct slice parts[2] = {auth[i].scheme, auth[i].id};

        for (size_t k = 0; k < 2; k++) {
            if (parts[k].len > 0) {
                memcpy(text, parts[k].ptr, parts[k].len);
            }
            parts[k].ptr = text;
            text += parts[k].len;
        }
        kept[i] = (struct zk_auth){parts[0], parts[1], auth[i].super};
    }
    return kept;
}

void learner_queue_add(struct replica *r, struct forwarder *forwarder,
                       uint64_t via, const struct peer_msg *msg)
{
    struct learner_request remote = {
        .via = via, .zxid_committed = r->route.zxid, .msg = *msg};

    remote.msg.payloads = NULL;
    remote.msg.payloads_count = 0;
    if (msg->payloads_count > 0) {
        remote.payload = blob_ref(msg->payloads[0]);
    }
    if (msg->type == PEER_REQUEST) {
        remote.auth =
            duplicate_auth(msg->request.auth, msg->request.auth_count);
        remote.msg.request.auth = remote.auth;
    }
    push_request(forwarder, &remote);
    if (list_empty(&forwarder->waiter.link)) {
        wait_for(r, &forwarder->waiter, WAIT_CAPACITY);
    }
}

void learner_queue_discard_link(struct replica *r, uint64_t via)
{
    r->multi.abandoned |= r->multi.active && r->multi.via == via;
    discard_requests(r, via);
    for (size_t i = 0; i < r->learners.barriers.count; i++) {
        struct barrier *barrier = ring_at(&r->learners.barriers, i);

        if (barrier->via == via) {
            barrier->origin_id = 0;
        }
    }
}

static void send_barrier_reply(struct replica *r, const struct barrier *barrier,
                               zxid_t zxid)
{
    static const enum peer_msg_type types[] = {
        [BARRIER_REFUSED] = PEER_REFUSED,
        [BARRIER_SYNC] = PEER_SYNC_REPLY,
        [BARRIER_SESSION] = PEER_REVALIDATE_REPLY,
    };
    struct peer_msg *msg = peer_send_via(r, barrier->origin_id, barrier->via,
                                         types[barrier->kind]);

    switch (barrier->kind) {
        case BARRIER_REFUSED:
            msg->refused.origin_request = barrier->origin_request;
            msg->refused.code = (int32_t)barrier->code;
            msg->refused.parts_count = barrier->parts_count;
            msg->refused.part_failed = barrier->part_failed;
            msg->refused.no_space = barrier->no_space;
            break;
        case BARRIER_SYNC:
            msg->sync_reply.origin_request = barrier->origin_request;
            break;
        case BARRIER_SESSION:
            msg->revalidate_reply.session_id = barrier->session_id;
            msg->revalidate_reply.origin_request = barrier->origin_request;
            msg->revalidate_reply.timeout_ms = barrier->timeout_ms;
            msg->revalidate_reply.ok = barrier->ok;
            break;
    }
    msg->zxid = zxid;
}

void learner_queue_send_replies(struct replica *r, uint64_t number, zxid_t zxid)
{
    while (r->learners.barriers.count > 0) {
        struct barrier barrier =
            *(struct barrier *)ring_at(&r->learners.barriers, 0);

        if (barrier.number > number) {
            return;
        }
        ring_pop(&r->learners.barriers);
        /* An origin_id of 0 means that the link was closed. */
        if (barrier.origin_id != 0 && zab_peer_synced(r->zab, barrier.via)) {
            send_barrier_reply(r, &barrier, zxid);
        }
    }
}
