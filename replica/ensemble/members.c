/* Maintains the ensemble's membership and the /zookeeper/config znode. A
 * membership change uses joint consensus: a JOINT record lists both the old and
 * the new members, and a FINAL record completes the change. */
#include <inttypes.h>

#include "base/check.h"
#include "base/mem.h"
#include "proto/address.h"
#include "proto/members_location.h"
#include "proto/members_text.h"
#include "replica/replica_internal.h"

#define PATH SLICE_LITERAL("/zookeeper/config")

static bool decode_new_members(const struct replica *r, struct blob *record,
                               struct member_list *list)
{
    struct members members;

    if (record != NULL) {
        CHECK(members_decode(blob_bytes(record), r->arena, &members) == 0);
        *list = members.now;
    }
    return record != NULL;
}

bool members_get_dynamic(const struct replica *r, struct member_list *list)
{
    return decode_new_members(r, r->members.record.payload, list);
}

bool members_get_static(const struct replica *r, struct member_list *list)
{
    return decode_new_members(r, r->members.static_record.payload, list);
}

bool members_differ_from_config(const struct replica *r)
{
    return r->members.static_record.payload != NULL && !r->config.zab.joins &&
           r->members.static_voters != r->members.configured_voters;
}

/* Returns true if zoo.cfg lists all members, and agrees with the static record
 * about the voters. With joinEnsemble, the file lists only some members. */
static bool config_matches_record(const struct replica *r)
{
    return !r->config.zab.joins && !members_differ_from_config(r);
}

/* Replaces a wildcard in this server's recorded address once the real host is
 * known. corrald --new-ensemble can copy such a wildcard from zoo.cfg. */
static void replace_own_wildcard(struct replica *r, struct member_list *list)
{
    const struct member *stored = members_find(list, r->self_id), *own = NULL;
    struct server_line line = {0}, known = {0};
    struct member_list configured;

    if (stored != NULL && server_line_parse(stored->address, &line) == NULL &&
        !server_line_host_is_specific(&line) &&
        address_host_is_local(line.host)) {
        members_get_configured(r, &configured);
        own = members_find(&configured, r->self_id);
    }
    if (own != NULL && server_line_parse(own->address, &known) == NULL &&
        !address_host_is_local(known.host)) {
        struct member self = *stored;
        struct buf text = {0};

        mem_free(line.host);
        line.host = mem_copy_text(known.host);
        server_line_print(&line, "0.0.0.0:", &text);
        self.address = arena_copy(r->arena, buf_bytes(&text));
        *list = members_copy_with(list, &self, r->arena);
        buf_deinit(&text);
    }
    server_line_deinit(&line);
    server_line_deinit(&known);
}

static void merge_record_and_config(struct replica *r, struct member_list *list)
{
    struct member_list recorded, configured;
    const struct member_list *base = &recorded;
    struct member *items;

    if (members_get_dynamic(r, list)) {
        replace_own_wildcard(r, list);
        return;
    }
    members_get_configured(r, &configured);
    if (!members_get_static(r, &recorded)) {
        *list = configured;
        return;
    }
    if (config_matches_record(r) && configured.count <= MEMBERS_RECORD_MAX) {
        base = &configured;
    }
    items = ARENA_NEW(r->arena, struct member, base->count);
    for (size_t i = 0; i < base->count; i++) {
        uint64_t id = base->items[i].id;
        const struct member *line = members_find(&configured, id);
        const struct member *stored = members_find(&recorded, id);

        items[i] = base->items[i];
        items[i].data = stored != NULL ? stored->data : 0;
        if (line != NULL && (line->weight > 0) == (items[i].weight > 0)) {
            items[i].address = line->address;
        }
    }
    *list = (struct member_list){items, base->count};
}

void members_get_current(struct replica *r, struct member_list *list)
{
    struct member_list configured;

    merge_record_and_config(r, list);
    if (r->members.relocated_zxid != 0) {
        members_get_configured(r, &configured);
        *list = members_relocate(&configured, list, r->arena);
    }
}

static struct zk_stat config_znode_stat(const struct znode *node)
{
    struct zk_stat stat;

    znode_stat(node, &stat);
    return stat;
}

bool members_version_matches(const struct replica *r, int64_t config_id)
{
    const struct znode *node = tree_find(r->tree, PATH);
    struct store_members record = zab_members(r->zab);
    zxid_t version = node == NULL ? 0 : members_text_version(znode_data(node));

    /* The znode is outdated while a FINAL record waits to be applied. */
    if (record.payload != NULL &&
        members_payload_is_dynamic(blob_bytes(record.payload)) &&
        record.zxid != version) {
        return config_id == -1 || (zxid_t)config_id == record.zxid;
    }
    /* In ZooKeeper, the znode's mzxid equals the version, so clients use
     * either. */
    return config_id == -1 || (zxid_t)config_id == version ||
           (node != NULL &&
            (zxid_t)config_id == (zxid_t)config_znode_stat(node).mzxid);
}

/* Cancels a relocation if the recorded address still leads to this server,
 * because zoo.cfg then only uses other names for the same machines. */
static void cancel_relocation_if_reached(struct replica *r, struct slice host)
{
    struct store_members last = zab_members(r->zab);
    struct member_list configured, recorded;

    if (r->members.relocated_zxid == 0 ||
        !decode_new_members(r, last.payload, &recorded)) {
        return;
    }
    members_get_configured(r, &configured);
    if (members_reached_as_recorded(&configured, &recorded, r->self_id, host)) {
        r->members.relocated_zxid = 0;
    }
}

/* Replaces the host in this server's own configuration line. The configured
 * host may be meaningful only locally, such as 0.0.0.0 in the Compose files of
 * common images, and must not be passed to other servers. */
void members_set_own_host(struct replica *r, struct slice host)
{
    char *name = text_copy(host);
    struct buf text = {0};

    cancel_relocation_if_reached(r, host);
    if (members_text_replace_local_host(r->config.members_text, r->self_id,
                                        name, &text)) {
        r->config.members_text = arena_copy(r->texts, buf_bytes(&text));
    }
    buf_deinit(&text);
    mem_free(name);
}

/* Returns true if the member has an up-to-date copy of the data, either from
 * this leader or from an observer master, and its disk is not known to hang. */
bool members_is_synced(const struct replica *r, uint64_t id)
{
    size_t index = zab_member_index(r->zab, id);
    struct zab_learner_status learner;

    return id == r->self_id ||
           (index != SIZE_MAX &&
            zab_get_learner_status(r->zab, index, &learner) &&
            (learner.synced || learner.fed) && !learner.disk_hangs);
}

/* ---- /zookeeper/config ---- */

/* Returns the configuration text without its final "version=" line, if it has
 * one. */
static struct slice strip_version_line(struct slice text)
{
    size_t len = text.len;

    while (len > 0 && text.ptr[len - 1] != '\n') {
        len--;
    }
    return slice_starts_with(slice_after(text, len), SLICE_LITERAL("version="))
               ? slice_make(text.ptr, len)
               : text;
}

/* Returns true if /zookeeper/config already matches this server's
 * configuration. If the configuration has no version, only the server lines are
 * compared. */
static bool config_znode_is_current(const struct replica *r)
{
    const struct znode *node = tree_find(r->tree, PATH);
    struct slice own = r->config.members_text;

    return node == NULL || slice_equal(znode_data(node), own) ||
           (members_text_version(own) == 0 &&
            slice_equal(strip_version_line(znode_data(node)),
                        strip_version_line(own)));
}

/* Returns this server's configuration as the text for /zookeeper/config. If
 * reconfiguration is enabled and there is no version, the first zxid of the
 * epoch becomes the version, as in ZooKeeper. */
static struct slice own_config_text(struct replica *r)
{
    struct slice own = r->config.members_text;
    struct buf text = {0};

    if (r->config.reconfig && own.len > 0 && members_text_version(own) == 0) {
        buf_append(&text, strip_version_line(own));
        buf_printf(&text, "version=%" PRIx64, zxid_make(zab_epoch(r->zab), 0));
        own = arena_copy(r->arena, buf_bytes(&text));
        buf_deinit(&text);
    }
    return own;
}

static enum zk_code prepare_config_update(struct replica *r,
                                          const struct origin *origin,
                                          struct slice text, struct txn *txn)
{
    struct client_request request = {.op = ZK_OP_SET_DATA};
    struct prep_context context;
    size_t failed;

    request.set_data.path = PATH;
    request.set_data.data = text;
    request.set_data.version = -1;
    propose_init_context(r, origin, &context);
    context.skip_acl = true;
    return prep_request(r->prep, &request, &context, r->arena, txn, &failed);
}

/* Returns true if zoo.cfg defines the members, and /zookeeper/config does not
 * show them yet. */
static bool config_needs_publishing(const struct replica *r)
{
    return r->members.record.payload == NULL && !config_znode_is_current(r) &&
           (r->members.static_record.payload == NULL ||
            config_matches_record(r));
}

/* A leader publishes its own configuration only when it takes office or adopts
 * edited voters, because servers whose files differ during an edit would
 * otherwise keep overwriting each other. */
void members_publish_config(struct replica *r)
{
    struct origin origin = {.id = r->self_id};
    struct txn txn;
    enum zk_code code;

    if (!config_needs_publishing(r)) {
        return;
    }
    code = prepare_config_update(r, &origin, own_config_text(r), &txn);
    if (code == ZK_OK) {
        r->role.quiet_zxid = zab_next_zxid(r->zab);
        propose_txn(r, &txn);
        return;
    }
    replica_log(r, REPLICA_WARN, "members_not_shown", "code=%d", (int)code);
}

/* ---- JOINT and FINAL ---- */

/* Makes the session's next transaction include its author (the client's
 * identities). This is needed because the JOINT and FINAL records always name
 * the author of the membership change, regardless of what the session recorded
 * before or between them. */
static void reset_session_author(struct replica *r, uint64_t id)
{
    struct session *session = session_find(r->sessions, id);

    if (session != NULL) {
        session_reset_author(session);
    }
}

/* Returns an empty multi, which changes no znode. */
static struct txn make_empty_txn(struct replica *r, const struct origin *origin)
{
    struct prep_context context;

    propose_init_context(r, origin, &context);
    return (struct txn){.session_id = context.session_id,
                        .origin_id = context.origin_id,
                        .origin_request = context.origin_request,
                        .cxid = context.cxid,
                        .time_ms = context.time_ms,
                        .op = ZK_OP_MULTI,
                        .request_op = ZK_OP_MULTI};
}

void members_begin_change(struct replica *r, const struct origin *origin,
                          const struct members *members)
{
    struct txn txn = make_empty_txn(r, origin);

    if (origin->session_id != 0) {
        txn.who = propose_encode_author(r, origin);
        reset_session_author(r, origin->session_id);
    }
    /* Other servers will receive the transactions from now on. */
    r->standalone = false;
    propose_txn_with_members(r, members, &txn);
}

void members_move_leader(struct replica *r, const struct origin *origin,
                         uint64_t successor)
{
    const struct znode *node = tree_find(r->tree, PATH);
    struct txn txn;

    /* The reply to a members request is the result of writing this znode, so
     * write the same text again. */
    CHECK(node != NULL);
    CHECK(prepare_config_update(r, origin, znode_data(node), &txn) == ZK_OK);
    txn.request_op = ZK_OP_RECONFIG;
    /* Keep the data version by which clients recognize a dynamic membership. */
    if (r->members.record.payload != NULL) {
        txn.set_data.version = -1;
    }
    txn.who = propose_encode_author(r, origin);
    reset_session_author(r, origin->session_id);
    if (successor != r->self_id) {
        r->role.successor = successor;
        r->role.resign_zxid = zab_next_zxid(r->zab);
    }
    propose_txn(r, &txn);
}

void members_resign_if_due(struct replica *r)
{
    uint64_t successor = r->role.successor;

    if (successor == 0 || r->zxid_delivered < r->role.resign_zxid) {
        return;
    }
    r->role.successor = 0;
    if (r->role.leading) {
        replica_step_zab(r, &(struct zab_input){.type = ZAB_IN_RESIGN,
                                                .peer_id = successor});
    }
}

bool members_change_needs_finalizing(const struct replica *r)
{
    return r->members.joint && can_propose_txn(r) &&
           zab_must_finalize_members(r->zab);
}

/* Proposes a static FINAL record. Its transaction publishes zoo.cfg if the
 * change has adopted the voters of that file. */
static void finalize_static_change(struct replica *r)
{
    const struct origin origin = {.id = r->self_id};
    struct members members = {.is_static = true};
    struct txn txn;

    CHECK(members_get_static(r, &members.now));
    if (!config_needs_publishing(r) ||
        prepare_config_update(r, &origin, own_config_text(r), &txn) != ZK_OK) {
        txn = make_empty_txn(r, &origin);
    }
    propose_txn_with_members(r, &members, &txn);
}

/* Proposes a dynamic FINAL record, which also answers the client that requested
 * the change. If the leader changed in between, that client was disconnected
 * and does not learn the outcome. */
static void finalize_dynamic_change(struct replica *r)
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
    code = prepare_config_update(r, &origin,
                                 arena_copy(r->arena, buf_bytes(&text)), &txn);
    buf_deinit(&text);
    CHECK(code == ZK_OK);
    txn.request_op = ZK_OP_RECONFIG;
    txn.who = joint.who;
    reset_session_author(r, joint.session_id);
    /* ZooKeeper also sets the znode's version to -1 in a reconfig. */
    txn.set_data.version = -1;
    propose_txn_with_members(r, &members, &txn);
}

void members_finalize_change(struct replica *r)
{
    if (r->members.record.payload != NULL) {
        finalize_dynamic_change(r);
    } else {
        finalize_static_change(r);
    }
}
