/* Implements the observer master (observerMasterPort), a follower that
 * replicates transactions to observers and relays messages between them and the
 * leader. The leader addresses these observers by server ID. Its replies are
 * ordered by zxid, so the follower holds each reply until it has applied and
 * forwarded all earlier transactions. */
#include "base/mem.h"
#include "replica/replica_internal.h"

/* The oldest protocol version in which the leader supports observer masters. */
#define VERSION_LEAST 3

struct feed {
    /* A second zab instance that acts as the observers' leader. NULL until an
     * observer connects. */
    struct zab *zab;
    struct zab_effects effects;
    uint64_t links; /* A bitmap of the connected observers, by member index. */
    /* The sequence number of the previous zab instance's last store
     * operation. */
    uint64_t seq;
};

void feed_init(struct replica *r)
{
    r->feed = MEM_NEW(struct feed);
}

void feed_finish(struct replica *r)
{
    zab_destroy(r->feed->zab);
    mem_free(r->feed->effects.items);
    mem_free(r->feed);
}

/* Returns true if this follower can serve observers now. It cannot during an
 * in-place epoch change, when it may have applied transactions of an epoch that
 * is not yet its current one. */
static bool may_feed(const struct replica *r)
{
    return r->service.serving && !r->role.leading && r->role.leader_id != 0 &&
           r->route.ends_queued == 0 && zab_role(r->zab) == ZAB_FOLLOWING &&
           r->status.version >= VERSION_LEAST &&
           zxid_epoch(r->zxid_delivered) <= zab_epoch(r->zab);
}

/* Converts a bitmap of slots in the observer master's own member table to a
 * bitmap of this server's member indexes. */
static uint64_t members_of(const struct replica *r, uint64_t slots)
{
    uint64_t members = 0;

    for (size_t i = 0; i < MEMBERS_MAX && slots >> i != 0; i++) {
        if ((slots >> i & 1) != 0) {
            members |=
                UINT64_C(1)
                << zab_member_index(r->zab, zab_member_id(r->feed->zab, i));
        }
    }
    return members;
}

static void drop(struct replica *r, const struct zab_effect *effect)
{
    uint64_t members = members_of(r, effect->peers);

    r->feed->links &= ~members;
    for (size_t i = 0; i < MEMBERS_MAX; i++) {
        if ((members >> i & 1) != 0) {
            peer_broken(r, PEER_LINK_LEARNER, zab_member_id(r->zab, i),
                        effect->why);
        }
    }
}

static void route_one(struct replica *r, struct zab_effect *effect)
{
    switch ((int)effect->type) {
        case ZAB_SEND:
            effect->peers = members_of(r, effect->peers);
            peer_route(r, effect);
            r->out->items[r->out->count - 1].feeds = true;
            break;
        case ZAB_STORE: /* The observer master only reads the store. */
            effect->store.owner = STORE_FOR_FEED;
            effect_push(r, REPLICA_STORE)->store = effect->store;
            break;
        case ZAB_DROP_PEER:
            drop(r, effect);
            break;
        case ZAB_FATAL:
            replica_fatal(r, "reason=\"%s\"", effect->why)->log.damage =
                effect->damage;
            break;
        /* The observer master's zab never changes role or delivers
         * transactions. */
        default:
            break;
    }
}

static void route(struct replica *r)
{
    struct zab_effects *effects = &r->feed->effects;

    for (size_t i = 0; i < effects->count; i++) {
        route_one(r, &effects->items[i]);
    }
    effects->count = 0;
}

static void step_feed(struct replica *r, const struct zab_input *input)
{
    if (r->feed->zab != NULL) {
        zab_step(r->feed->zab, input, &r->feed->effects);
        route(r);
    }
}

static void link_up(struct replica *r, const struct replica_input *input)
{
    struct zab_input in = {.type = ZAB_IN_PEER_UP,
                           .link = PEER_LINK_LEARNER,
                           .peer_id = input->peer_id};

    replica_zab(r, &in);
    if (!may_feed(r)) {
        peer_broken(r, PEER_LINK_LEARNER, input->peer_id,
                    "we cannot feed it: we do not follow");
        return;
    }
    if (r->feed->zab == NULL) {
        r->feed->zab = zab_feed_create(r->zab, r->zxid_delivered, r->feed->seq);
    }
    r->feed->links |= UINT64_C(1) << zab_member_index(r->zab, input->peer_id);
    step_feed(r, &in);
}

static void link_down(struct replica *r, size_t index)
{
    uint64_t bit = UINT64_C(1) << index;

    if ((r->feed->links & bit) != 0) {
        r->feed->links &= ~bit;
        step_feed(r,
                  &(struct zab_input){.type = ZAB_IN_PEER_DOWN,
                                      .link = PEER_LINK_LEARNER,
                                      .peer_id = zab_member_id(r->zab, index)});
    }
}

static uint64_t self_bit(const struct replica *r)
{
    return UINT64_C(1) << zab_member_index(r->zab, r->self_id);
}

static void copy_auth(struct replica *r, struct peer_msg *msg)
{
    struct arena *arena = r->out->bytes;
    size_t count = msg->request.auth_count;
    struct zk_auth *auth = ARENA_NEW(arena, struct zk_auth, count);

    for (size_t i = 0; i < count; i++) {
        auth[i].scheme = arena_copy(arena, msg->request.auth[i].scheme);
        auth[i].id = arena_copy(arena, msg->request.auth[i].id);
        auth[i].super = msg->request.auth[i].super;
    }
    msg->request.auth = auth;
}

void feed_answer(struct replica *r, const struct peer_msg *msg)
{
    size_t index = zab_member_index(r->zab, msg->observer);
    struct replica_effect *effect;

    if (r->feed->zab == NULL || index == SIZE_MAX ||
        !zab_peer_synced(r->feed->zab, msg->observer)) {
        return; /* The observer has disconnected since it sent the request. */
    }
    effect = effect_push(r, REPLICA_SEND_PEER);
    effect->link = PEER_LINK_LEARNER;
    effect->peers = UINT64_C(1) << index;
    effect->feeds = true;
    effect->message = *msg;
    effect->message.observer = 0;
    r->out->merge_at = 0;
}

/* Returns ZK_OK if the leader's release can handle an observer's request, or
 * else the error to reply with. The observer cannot check this itself, because
 * it knows only this server's protocol version. */
static enum zk_code check_request(const struct replica *r,
                                  const struct peer_msg *msg)
{
    struct slice frame = blob_bytes(msg->payloads[0]);
    struct client_request request;

    if (frame.len > peer_frame_max(r->status.version) - PEER_HEAD_ROOM) {
        return ZK_MARSHALLING_ERROR;
    }
    return r->status.version < PEER_VERSION_MAX &&
                   client_request_decode(frame, r->arena, &request) == 0 &&
                   !leader_knows(r, &request)
               ? ZK_UNIMPLEMENTED
               : ZK_OK;
}

static void forward_to_leader(struct replica *r, uint64_t observer_id,
                              const struct peer_msg *msg)
{
    struct peer_msg *out;
    uint32_t epoch;

    if (msg->type == PEER_REQUEST && check_request(r, msg) != ZK_OK) {
        feed_answer(
            r, &(struct peer_msg){
                   .type = PEER_REFUSED,
                   .epoch = zab_epoch(r->zab),
                   .zxid = r->zxid_delivered,
                   .observer = observer_id,
                   .refused = {.origin_request = msg->request.origin_request,
                               .code = check_request(r, msg)}});
        return;
    }
    out = peer_send(r, zab_leader_id(r->zab), msg->type);
    epoch = out->epoch;
    *out = *msg;
    out->epoch = epoch;
    out->observer = observer_id;
    out->payloads_count = 0;
    if (msg->payloads_count > 0) {
        peer_payload(r, out, blob_ref(msg->payloads[0]));
    }
    if (msg->type == PEER_REQUEST) {
        copy_auth(r, out);
    }
}

static void take_message(struct replica *r, const struct replica_input *input)
{
    const struct peer_msg *msg = input->message;

    if (r->feed->zab == NULL) {
        return; /* The link has already been dropped. */
    }
    if (!peer_msg_is_replicas(msg->type)) {
        step_feed(r, &(struct zab_input){.type = ZAB_IN_MESSAGE,
                                         .link = PEER_LINK_LEARNER,
                                         .peer_id = input->peer_id,
                                         .message = msg});
    } else if (!zab_peer_synced(r->feed->zab, input->peer_id) ||
               msg->observer != 0) {
        peer_broken(r, PEER_LINK_LEARNER, input->peer_id,
                    "a request before the observer was synced");
    } else if (zab_peer_synced(r->zab, zab_leader_id(r->zab))) {
        /* Forward the message only while the leader is reachable. If the leader
         * has been lost, the observer's link is about to be closed anyway. */
        forward_to_leader(r, input->peer_id, msg);
    }
}

bool feed_takes(struct replica *r, const struct replica_input *input)
{
    size_t index = zab_member_index(r->zab, input->peer_id);

    if (input->link != PEER_LINK_LEARNER) {
        return false;
    }
    if (input->type == REPLICA_PEER_MESSAGE) {
        if (index == SIZE_MAX || (r->feed->links >> index & 1) == 0) {
            return false;
        }
        take_message(r, input);
        return true;
    }
    if (index != SIZE_MAX) {
        link_down(r, index);
    }
    /* A leader that forms a quorum by itself may have no followers to act as
     * observer masters, so it serves the observers directly. */
    if (input->type == REPLICA_PEER_DOWN || !input->to_feeder ||
        (r->role.leading && zab_is_quorum(r->zab, self_bit(r)))) {
        return false;
    }
    link_up(r, input);
    return true;
}

void feed_tick(struct replica *r)
{
    if (r->feed->zab != NULL) {
        step_feed(r, &(struct zab_input){.type = ZAB_IN_TICK});
    }
}

void feed_disk(struct replica *r, const struct zab_input *input)
{
    if (r->feed->zab != NULL) {
        step_feed(r, input);
    }
}

void feed_end(struct replica *r, const char *why)
{
    if (r->feed->zab == NULL) {
        return;
    }
    zab_feed_end(r->feed->zab, why, &r->feed->effects);
    route(r);
    r->feed->seq = zab_feed_seq(r->feed->zab);
    zab_destroy(r->feed->zab);
    r->feed->zab = NULL;
}

void feed_deliver(struct replica *r, zxid_t zxid, struct blob *payload)
{
    if (r->feed->zab == NULL) {
        return;
    }
    if (zab_feed(r->feed->zab, zxid, payload, &r->feed->effects)) {
        route(r);
    } else {
        feed_end(r, "the epoch has changed");
    }
}

void feed_digest(struct replica *r, const struct peer_msg *msg)
{
    uint64_t members;
    struct replica_effect *effect;

    if (r->feed->zab == NULL) {
        return;
    }
    members = members_of(r, zab_synced_learners(r->feed->zab));
    if (members != 0) {
        effect = effect_push(r, REPLICA_SEND_PEER);
        effect->link = PEER_LINK_LEARNER;
        effect->peers = members;
        effect->feeds = true;
        effect->message = *msg;
        r->out->merge_at = 0;
    }
}

zxid_t feed_purge_max(const struct replica *r)
{
    return r->feed->zab == NULL ? UINT64_MAX : zab_purge_max(r->feed->zab);
}

unsigned feed_count(const struct replica *r)
{
    return r->feed->zab == NULL ? 0
                                : (unsigned)__builtin_popcountll(
                                      zab_synced_learners(r->feed->zab));
}
