/* Implements the observer master (observerMasterPort), a follower that
 * replicates transactions to observers and relays messages between them and the
 * leader. The leader addresses these observers by server ID. Its replies are
 * ordered by zxid, so the follower holds each reply until it has applied and
 * forwarded all earlier transactions. */
#include "base/check.h"
#include "base/mem.h"
#include "replica/replica_internal.h"

struct observer_master {
    /* A second zab instance that acts as the observers' leader. NULL until an
     * observer connects. */
    struct zab *zab;
    struct zab_effects effects;
    uint64_t links; /* A bitmap of the connected observers, by member index. */
    uint64_t excluded; /* The links that were opened by non-members. */
    /* The sequence number of the previous zab instance's last store
     * operation. */
    uint64_t seq;
};

void observer_master_init(struct replica *r)
{
    r->observer_master = MEM_NEW(struct observer_master);
}

void observer_master_deinit(struct replica *r)
{
    zab_destroy(r->observer_master->zab);
    mem_free(r->observer_master->effects.items);
    mem_free(r->observer_master);
}

/* Returns true if this follower can serve observers now. */
static bool can_serve_observers(const struct replica *r)
{
    return r->service.serving && !r->role.leading && r->role.leader_id != 0 &&
           r->route.ends_queued == 0 && zab_role(r->zab) == ZAB_FOLLOWING &&
           r->status.connected && !r->load.active &&
           zab_observer_master_can_start(r->zab, r->zxid_delivered);
}

static bool is_excluded(const struct replica *r, size_t index)
{
    return r->config.zab.members_only && !zab_member_is_listed(r->zab, index);
}

/* Converts a bitmap of slots in the observer master's own member table to a
 * bitmap of this server's member indexes. Omits observers that have no index.
 * The index of a non-member observer is released when that observer's link is
 * dropped, which the observer master may not know yet. */
static uint64_t slots_to_member_bitmap(const struct replica *r, uint64_t slots)
{
    uint64_t members = 0;

    for (size_t i = 0; i < MEMBERS_MAX && slots >> i != 0; i++) {
        if ((slots >> i & 1) != 0) {
            size_t index = zab_member_index(
                r->zab, zab_member_id(r->observer_master->zab, i));

            members |= index == SIZE_MAX ? 0 : UINT64_C(1) << index;
        }
    }
    return members;
}

static void drop_observers(struct replica *r, const struct zab_effect *effect)
{
    uint64_t members = slots_to_member_bitmap(r, effect->peers);

    r->observer_master->links &= ~members;
    for (size_t i = 0; i < MEMBERS_MAX; i++) {
        if ((members >> i & 1) != 0) {
            peer_drop_link(r, PEER_LINK_LEARNER, zab_member_id(r->zab, i),
                           effect->why);
        }
    }
}

static void route_effect(struct replica *r, struct zab_effect *effect)
{
    switch ((int)effect->type) {
        case ZAB_SEND:
            effect->peers = slots_to_member_bitmap(r, effect->peers);
            peer_send_zab_message(r, effect);
            r->out->items[r->out->count - 1].feeds = true;
            break;
        case ZAB_STORE: /* The observer master only reads the store. */
            effect->store.owner = STORE_FOR_OBSERVER_MASTER;
            submit_zab_store_op(r, &effect->store);
            break;
        case ZAB_DROP_PEER:
            drop_observers(r, effect);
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

static void route_effects(struct replica *r)
{
    struct zab_effects *effects = &r->observer_master->effects;

    for (size_t i = 0; i < effects->count; i++) {
        route_effect(r, &effects->items[i]);
    }
    zab_effects_clear(effects);
}

static void step_observer_zab(struct replica *r, const struct zab_input *input)
{
    if (r->observer_master->zab != NULL) {
        zab_step(r->observer_master->zab, input, &r->observer_master->effects);
        route_effects(r);
    }
}

static void on_observer_link_up(struct replica *r,
                                const struct replica_input *input)
{
    struct zab_input in = {.type = ZAB_IN_PEER_UP,
                           .link = PEER_LINK_LEARNER,
                           .peer_id = input->peer_id};
    size_t index;

    /* On an idle ensemble, no transaction has revealed a new epoch. */
    if (r->observer_master->zab != NULL &&
        zab_epoch(r->observer_master->zab) != zab_epoch(r->zab)) {
        observer_master_stop(r, "the epoch has changed");
    }
    replica_step_zab(r, &in);
    index = zab_member_index(r->zab, input->peer_id);
    if (index == SIZE_MAX) {
        return; /* The member table is full. */
    }
    if (!can_serve_observers(r)) {
        peer_drop_link(r, PEER_LINK_LEARNER, input->peer_id,
                       "cannot act as an observer master until synchronized "
                       "with a leader");
        return;
    }
    if (r->observer_master->zab == NULL) {
        r->observer_master->zab = zab_observer_master_create(
            r->zab, r->zxid_delivered, r->observer_master->seq);
    }
    r->observer_master->links |= UINT64_C(1) << index;
    r->observer_master->excluded &= ~(UINT64_C(1) << index);
    step_observer_zab(r, &in);
    if (is_excluded(r, index)) {
        r->observer_master->excluded |= UINT64_C(1) << index;
        zab_observer_master_exclude(r->observer_master->zab, input->peer_id);
    }
}

static void on_observer_link_down(struct replica *r, size_t index)
{
    uint64_t bit = UINT64_C(1) << index;

    if ((r->observer_master->links & bit) != 0) {
        r->observer_master->links &= ~bit;
        step_observer_zab(
            r, &(struct zab_input){.type = ZAB_IN_PEER_DOWN,
                                   .link = PEER_LINK_LEARNER,
                                   .peer_id = zab_member_id(r->zab, index)});
    }
}

void observer_master_drop(struct replica *r, uint64_t id, const char *why)
{
    size_t index = zab_member_index(r->zab, id);

    if (index != SIZE_MAX) {
        on_observer_link_down(r, index);
        peer_drop_link(r, PEER_LINK_LEARNER, id, why);
    }
}

static uint64_t own_member_bitmask(const struct replica *r)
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

void observer_master_forward_reply(struct replica *r,
                                   const struct peer_msg *msg)
{
    size_t index = zab_member_index(r->zab, msg->observer);
    struct replica_effect *effect;

    if (r->observer_master->zab == NULL || index == SIZE_MAX ||
        !zab_peer_synced(r->observer_master->zab, msg->observer)) {
        return; /* The observer has disconnected since it sent the request. */
    }
    effect = effect_push(r, REPLICA_SEND_PEER);
    effect->link = PEER_LINK_LEARNER;
    effect->peers = UINT64_C(1) << index;
    effect->feeds = true;
    effect->message = *msg;
    effect->message.observer = 0;
    if (msg->payloads_count > 0) {
        peer_attach_payload(r, &effect->message, blob_ref(msg->payloads[0]));
    }
    r->out->merge_at = 0;
}

static void forward_to_leader(struct replica *r, uint64_t observer_id,
                              const struct peer_msg *msg)
{
    struct peer_msg *out;
    uint32_t epoch;

    out = peer_send(r, zab_leader_id(r->zab), msg->type);
    epoch = out->epoch;
    *out = *msg;
    out->epoch = epoch;
    out->observer = observer_id;
    out->payloads_count = 0;
    if (msg->payloads_count > 0) {
        peer_attach_payload(r, out, blob_ref(msg->payloads[0]));
    }
    if (msg->type == PEER_REQUEST) {
        copy_auth(r, out);
    }
}

static void handle_observer_message(struct replica *r,
                                    const struct replica_input *input)
{
    const struct peer_msg *msg = input->message;

    if (r->observer_master->zab == NULL) {
        return; /* The link has already been dropped. */
    }
    if (!peer_msg_is_for_replica(msg->type)) {
        step_observer_zab(r, &(struct zab_input){.type = ZAB_IN_MESSAGE,
                                                 .link = PEER_LINK_LEARNER,
                                                 .peer_id = input->peer_id,
                                                 .message = msg});
    } else if (!zab_peer_synced(r->observer_master->zab, input->peer_id) ||
               msg->observer != 0) {
        peer_drop_link(
            r, PEER_LINK_LEARNER, input->peer_id,
            "the observer sent a request before it was synchronized");
    } else if (r->route.ends_queued == 0 &&
               zab_peer_synced(r->zab, zab_leader_id(r->zab))) {
        /* Forward nothing once the leader has been lost, because the next
         * leader could not tell that the observer has resent the request
         * elsewhere. The observer's link is about to be closed anyway. */
        forward_to_leader(r, input->peer_id, msg);
    }
}

bool observer_master_handle_input(struct replica *r,
                                  const struct replica_input *input)
{
    size_t index = zab_member_index(r->zab, input->peer_id);

    if (input->link != PEER_LINK_LEARNER) {
        return false;
    }
    if (input->type == REPLICA_PEER_MESSAGE) {
        if (index == SIZE_MAX ||
            (r->observer_master->links >> index & 1) == 0) {
            return false;
        }
        handle_observer_message(r, input);
        return true;
    }
    if (index != SIZE_MAX) {
        on_observer_link_down(r, index);
    }
    /* A leader that forms a quorum by itself may have no followers to act as
     * observer masters, so it serves the observers directly. */
    if (input->type == REPLICA_PEER_DOWN || !input->to_feeder ||
        (r->role.leading && zab_is_quorum(r->zab, own_member_bitmask(r)))) {
        return false;
    }
    on_observer_link_up(r, input);
    return true;
}

/* Returns true if the last applied membership record is a FINAL record without
 * this server. The member table cannot tell, because it is ahead of the applied
 * transactions. */
static bool removal_is_applied(struct replica *r, uint64_t id)
{
    struct members members;

    if (r->members.record.payload == NULL || r->members.joint) {
        return false;
    }
    CHECK(members_decode(blob_bytes(r->members.record.payload), r->arena,
                         &members) == 0);
    return members_find(&members.now, id) == NULL;
}

/* Makes the observers that have been added or removed reconnect. A removed
 * observer still receives the record that removed it. */
static void drop_added_and_removed_observers(struct replica *r)
{
    for (uint64_t left = r->observer_master->links; left != 0;
         left &= left - 1) {
        size_t i = (size_t)__builtin_ctzll(left);
        bool was_excluded = (r->observer_master->excluded >> i & 1) != 0;

        if (is_excluded(r, i) != was_excluded &&
            (was_excluded || removal_is_applied(r, zab_member_id(r->zab, i)))) {
            observer_master_drop(r, zab_member_id(r->zab, i),
                                 "the observer has been added or removed");
        }
    }
}

void observer_master_tick(struct replica *r)
{
    if (r->observer_master->zab != NULL && zab_log_is_behind(r->zab) &&
        zab_reads_for_learner(r->observer_master->zab)) {
        observer_master_stop(r, "the observer master's disk is not responding");
    }
    if (r->observer_master->zab != NULL) {
        drop_added_and_removed_observers(r);
        step_observer_zab(r, &(struct zab_input){.type = ZAB_IN_TICK});
    }
}

void observer_master_on_disk_event(struct replica *r,
                                   const struct zab_input *input)
{
    if (r->observer_master->zab != NULL) {
        step_observer_zab(r, input);
    }
}

void observer_master_stop(struct replica *r, const char *why)
{
    if (r->observer_master->zab == NULL) {
        return;
    }
    zab_observer_master_stop(r->observer_master->zab, why,
                             &r->observer_master->effects);
    route_effects(r);
    r->observer_master->seq =
        zab_observer_master_store_seq(r->observer_master->zab);
    zab_destroy(r->observer_master->zab);
    r->observer_master->zab = NULL;
    r->observer_master->links = 0;
}

void observer_master_forward_txn(struct replica *r, zxid_t zxid,
                                 struct blob *payload)
{
    if (r->observer_master->zab == NULL) {
        return;
    }
    drop_added_and_removed_observers(r);
    if (zab_observer_master_forward(r->observer_master->zab, zxid, payload,
                                    &r->observer_master->effects)) {
        route_effects(r);
    } else {
        observer_master_stop(r, "the epoch has changed");
    }
}

void observer_master_forward_digest(struct replica *r,
                                    const struct peer_msg *msg)
{
    uint64_t members;
    struct replica_effect *effect;

    /* Observers have no say in a poll. */
    if (r->observer_master->zab == NULL || msg->digest.poll) {
        return;
    }
    members =
        slots_to_member_bitmap(r, zab_synced_learners(r->observer_master->zab));
    if (members != 0) {
        effect = effect_push(r, REPLICA_SEND_PEER);
        effect->link = PEER_LINK_LEARNER;
        effect->peers = members;
        effect->feeds = true;
        effect->message = *msg;
        effect->message.digest.servers = (struct slice){NULL, 0};
        r->out->merge_at = 0;
    }
}

const struct zab *observer_master_zab(const struct replica *r)
{
    return r->observer_master->zab;
}

zxid_t observer_master_purge_limit(const struct replica *r)
{
    return r->observer_master->zab == NULL
               ? UINT64_MAX
               : zab_max_purgeable_zxid(r->observer_master->zab);
}

unsigned observer_master_synced_count(const struct replica *r)
{
    return r->observer_master->zab == NULL
               ? 0
               : (unsigned)__builtin_popcountll(
                     zab_synced_learners(r->observer_master->zab));
}
