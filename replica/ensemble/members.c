/* The members of the ensemble: the last record of them, what /zookeeper/config
 * shows, and the end of a change. */
#include <inttypes.h>

#include "base/check.h"
#include "base/mem.h"
#include "proto/members_text.h"
#include "replica/replica_internal.h"

#define PATH SLICE_LITERAL("/zookeeper/config")

void members_now(struct replica *r, struct member_list *list)
{
    struct members members;

    if (r->members.record.payload != NULL) {
        CHECK(members_decode(blob_bytes(r->members.record.payload), r->arena,
                             &members) == 0);
        *list = members.now;
    } else if (members_text_read(r->config.members_text, r->arena, list) !=
                   NULL ||
               list->count == 0) {
        struct member *self = ARENA_NEW(r->arena, struct member, 1);

        *self = (struct member){
            .id = r->self_id, .weight = 1, .address = r->config.own_address};
        *list = (struct member_list){self, 1};
    }
}

zxid_t members_version(const struct replica *r)
{
    const struct znode *node = tree_find(r->tree, PATH);

    return node == NULL ? 0 : members_text_version(znode_data(node));
}

/* Replaces the host in our own line. It may be valid on this machine only, as
 * 0.0.0.0 in the compose files of the usual images, and other servers must not
 * get that. */
void members_take_host(struct replica *r, struct slice host)
{
    char *name = text_copy(host);
    struct buf text = {0};

    if (members_text_set_host(r->config.members_text, r->self_id, name,
                              &text)) {
        r->config.members_text = arena_copy(r->texts, buf_bytes(&text));
    }
    buf_finish(&text);
    mem_free(name);
}

/* ---- protocol versions ---- */

uint32_t replica_version_least(const struct replica *r)
{
    if (r->fences.table->enforced > 0) {
        return PEER_VERSION_FENCES;
    }
    return r->members.record.payload != NULL ? PEER_VERSION_MEMBERS
                                             : PEER_VERSION_MIN;
}

void members_note_version(struct replica *r, uint64_t server_id,
                          uint32_t version)
{
    size_t index = zab_member_index(r->zab, server_id);

    if (index != SIZE_MAX) {
        r->members.versions[index] = version;
    }
}

/* True if the member has to be able to read the record of this change. A member
 * that is down and is removed or moved to another machine does not: if it
 * returns with an older release, the others refuse it. */
static bool is_reader(const struct replica *r, size_t slot,
                      const struct members *change)
{
    uint64_t id = zab_member_id(r->zab, slot);
    const struct member *old = members_find(&change->old, id);
    const struct member *now = members_find(&change->now, id);
    bool stays =
        old != NULL && now != NULL && slice_equal(old->address, now->address);

    return id != r->self_id && zab_member_named(r->zab, slot) &&
           (r->members.versions[slot] != 0 || stays);
}

/* The copy may come from us or from a follower that feeds the member. */
bool members_is_here(const struct replica *r, uint64_t id)
{
    size_t index = zab_member_index(r->zab, id);
    struct zab_learner learner;

    return id == r->self_id ||
           (index != SIZE_MAX && zab_learner(r->zab, index, &learner) &&
            (learner.synced || learner.fed));
}

/* Followers feed observers only in releases that can read the record. */
static bool can_read(const struct replica *r, size_t slot)
{
    struct zab_learner learner;

    return zab_learner(r->zab, slot, &learner) &&
           (learner.fed || (learner.synced &&
                            r->members.versions[slot] >= PEER_VERSION_MEMBERS));
}

bool members_all_can(const struct replica *r, const struct members *change)
{
    for (size_t i = 0; i < zab_slots_count(r->zab); i++) {
        if (is_reader(r, i, change) && !can_read(r, i)) {
            return false;
        }
    }
    return true;
}

static bool is_all_new(const struct replica *r, const struct members *change)
{
    for (size_t i = 0; i < zab_slots_count(r->zab); i++) {
        struct zab_learner learner;

        if (is_reader(r, i, change) && zab_learner(r->zab, i, &learner) &&
            !learner.fed && !members_data_is_new(learner.data)) {
            return false;
        }
    }
    return r->config.data_is_new;
}

bool members_may_change(const struct replica *r, const struct members *change)
{
    return r->members.record.payload != NULL ||
           (members_all_can(r, change) && is_all_new(r, change));
}

/* ---- /zookeeper/config ---- */

/* The version is the last line, if there is one. */
static struct slice without_version(struct slice text)
{
    size_t len = text.len;

    while (len > 0 && text.ptr[len - 1] != '\n') {
        len--;
    }
    return slice_starts_with(slice_after(text, len), SLICE_LITERAL("version="))
               ? slice_make(text.ptr, len)
               : text;
}

/* If the own configuration has no version, only the servers are compared. */
static bool is_shown(const struct replica *r)
{
    const struct znode *node = tree_find(r->tree, PATH);
    struct slice own = r->config.members_text;

    return node == NULL || slice_equal(znode_data(node), own) ||
           (members_text_version(own) == 0 &&
            slice_equal(without_version(znode_data(node)),
                        without_version(own)));
}

/* As in ZooKeeper, the first version is the begin of the epoch, if members may
 * change. */
static struct slice own_text(struct replica *r)
{
    struct slice own = r->config.members_text;
    struct buf text = {0};

    if (r->config.reconfig && own.len > 0 && members_text_version(own) == 0) {
        buf_append(&text, without_version(own));
        buf_printf(&text, "version=%" PRIx64, zxid_make(zab_epoch(r->zab), 0));
        own = arena_copy(r->arena, buf_bytes(&text));
        buf_finish(&text);
    }
    return own;
}

static enum zk_code prepare_text(struct replica *r, const struct origin *origin,
                                 struct slice text, struct txn *txn)
{
    struct client_request request = {.op = ZK_OP_SET_DATA};
    struct prep_context context;
    size_t failed;

    request.set_data.path = PATH;
    request.set_data.data = text;
    request.set_data.version = -1;
    propose_context(r, origin, &context);
    context.skip_acl = true;
    return prep_request(r->prep, &request, &context, r->arena, txn, &failed);
}

/* Without a record a new leader writes its own configuration there, once per
 * leadership: while an operator edits the configuration files, servers that
 * differ would overwrite each other again and again. */
void members_show(struct replica *r)
{
    struct origin origin = {.id = r->self_id};
    struct txn txn;
    enum zk_code code;

    if (r->members.record.payload != NULL || is_shown(r)) {
        return;
    }
    code = prepare_text(r, &origin, own_text(r), &txn);
    if (code == ZK_OK) {
        propose_txn(r, &txn);
        return;
    }
    replica_log(r, REPLICA_WARN, "members_not_shown", "code=%d", (int)code);
}

/* ---- JOINT and FINAL ---- */

/* Both records say who asked for the change, whatever the session said before
 * or between them. Its next change says it again. */
static void forget_who(struct replica *r, uint64_t id)
{
    struct session *session = session_find(r->sessions, id);

    if (session != NULL) {
        session_who_forget(session);
    }
}

void members_begin_change(struct replica *r, const struct origin *origin,
                          const struct members *members)
{
    struct prep_context context;
    struct txn txn;

    propose_context(r, origin, &context);
    txn = (struct txn){.session_id = context.session_id,
                       .origin_id = context.origin_id,
                       .origin_request = context.origin_request,
                       .cxid = context.cxid,
                       .time_ms = context.time_ms,
                       .op = ZK_OP_MULTI, /* an empty one */
                       .request_op = ZK_OP_MULTI};
    if (origin->session_id != 0) {
        txn.who = propose_who(r, origin);
        forget_who(r, origin->session_id);
    }
    r->standalone = false; /* others will receive what follows */
    propose_members(r, members, &txn);
}

/* True if the member serves from other data than those that have its vote: its
 * disk was emptied or its machine replaced, and it has a copy now. The change
 * needs a quorum without that member. Begun without one it could not be
 * committed, and an election would need both machines at once. */
static bool has_new_data(const struct member *member,
                         const struct zab_learner *learner)
{
    return member->weight > 0 && member->data != 0 && learner->data != 0 &&
           learner->may_replace && learner->data != member->data;
}

/* Sets member to what a record should contain for it; true if that differs from
 * the current record. The first record makes members of servers that wait for
 * one (joinEnsemble). */
static bool needs_record(const struct replica *r, struct member *member)
{
    size_t index = zab_member_index(r->zab, member->id);
    struct zab_learner learner;

    if (index == SIZE_MAX || !zab_learner(r->zab, index, &learner) ||
        !learner.synced ||
        !(learner.joining || has_new_data(member, &learner))) {
        return false;
    }
    if (member->weight > 0) {
        member->data = learner.data;
    }
    return true;
}

void members_tick(struct replica *r)
{
    struct origin origin = {.id = r->self_id};
    struct member_list now;

    if (!propose_possible(r) || !zab_can_change_members(r->zab)) {
        return;
    }
    members_now(r, &now);
    for (size_t i = 0; i < now.count; i++) {
        struct member member = now.items[i];

        if (needs_record(r, &member)) {
            struct members change = {
                .old = now, .now = members_with(&now, &member, r->arena)};

            if (members_may_change(r, &change)) {
                members_begin_change(r, &origin, &change);
            }
            return;
        }
    }
}

void members_changed(struct replica *r)
{
    uint64_t successor = r->role.successor;

    if (r->members.joint || successor == 0) {
        return;
    }
    r->role.successor = 0;
    if (r->role.leading) {
        replica_zab(r, &(struct zab_input){.type = ZAB_IN_RESIGN,
                                           .peer_id = successor});
    }
}

bool members_end_due(const struct replica *r)
{
    return r->members.joint && propose_possible(r) &&
           zab_must_end_change(r->zab);
}

/* FINAL answers the client that asked for the change. If the leader was lost,
 * that client's connection was closed, and the outcome is unknown to it. */
void members_end_change(struct replica *r)
{
    struct slice payload = blob_bytes(r->members.record.payload);
    struct members members;
    struct origin origin = {0};
    struct buf text = {0};
    struct txn joint, txn;
    enum zk_code code;

    CHECK(members_decode(payload, r->arena, &members) == 0);
    CHECK(txn_decode(payload, r->arena, &joint) == 0);
    members.old = (struct member_list){0};
    origin.id = joint.origin_id;
    origin.request = joint.origin_request;
    origin.session_id = joint.session_id;
    origin.cxid = joint.cxid;
    members_text_print(&members.now, zab_next_zxid(r->zab), &text);
    code =
        prepare_text(r, &origin, arena_copy(r->arena, buf_bytes(&text)), &txn);
    buf_finish(&text);
    CHECK(code == ZK_OK);
    txn.request_op = ZK_OP_RECONFIG;
    txn.who = joint.who;
    forget_who(r, joint.session_id);
    txn.set_data.version = -1; /* as in ZooKeeper */
    propose_members(r, &members, &txn);
}
