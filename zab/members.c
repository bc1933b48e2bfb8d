/* Maintains the member table and the quorum rules. Both are derived from the
 * membership records in the local log (docs/internals/zab.md#members). */
#include "base/check.h"
#include "base/mem.h"
#include "zab/zab_internal.h"

/* The decoded members of one record, without their addresses. The first
 * old_count items are the old member list, and the rest are the new list. */
struct decoded_members {
    struct member *items;
    size_t old_count, count;
    bool is_static;
};

/* The combined result of all active membership records. The bitmasks are
 * indexed by member index. */
struct membership_summary {
    uint64_t named, electable;
    struct quorum quorum;
};

bool members_payload_is_valid(struct zab *zab, struct blob *payload)
{
    struct members members;

    return !members_payload_has_record(blob_bytes(payload)) ||
           (members_decode(blob_bytes(payload), zab->arena, &members) == 0 &&
            members_count(&members) <= MEMBERS_RECORD_MAX);
}

/* Appends a membership record and takes ownership of the payload reference. The
 * record is decoded once here, because every change re-evaluates all records
 * and a log may contain many. */
static void append_record(struct zab *zab, zxid_t zxid, struct blob *payload)
{
    struct members members;
    struct decoded_members *lists;

    CHECK(members_decode(blob_bytes(payload), zab->arena, &members) == 0);
    zab->records.lists =
        mem_grow(zab->records.lists, &zab->records.lists_capacity,
                 zab->records.count + 1, sizeof(zab->records.lists[0]));
    lists = &zab->records.lists[zab->records.count];
    lists->is_static = members.is_static;
    lists->old_count = members.old.count;
    lists->count = members.old.count + members.now.count;
    lists->items = MEM_ARRAY(struct member, lists->count);
    for (size_t i = 0; i < lists->count; i++) {
        lists->items[i] = i < members.old.count
                              ? members.old.items[i]
                              : members.now.items[i - members.old.count];
        lists->items[i].address = (struct slice){0};
    }
    zab->records.items =
        mem_grow(zab->records.items, &zab->records.capacity,
                 zab->records.count + 1, sizeof(zab->records.items[0]));
    zab->records.items[zab->records.count] =
        (struct store_members){zxid, payload};
    zab->records.count++;
}

static void remove_record(struct zab *zab, size_t index)
{
    blob_unref(zab->records.items[index].payload);
    mem_free(zab->records.lists[index].items);
    zab->records.count--;
    memmove(&zab->records.lists[index], &zab->records.lists[index + 1],
            (zab->records.count - index) * sizeof(zab->records.lists[0]));
    memmove(&zab->records.items[index], &zab->records.items[index + 1],
            (zab->records.count - index) * sizeof(zab->records.items[0]));
}

bool members_is_joining(const struct zab *zab)
{
    return members_record_zxid(zab) == 0 && zab->config.joins;
}

/* Returns true if the rule Joining prevents this server from leading. */
static bool joining_forbids_leading(const struct zab *zab)
{
    return members_is_joining(zab) && !zab->config.standalone;
}

bool members_excludes(const struct zab *zab, const struct zab_peer *peer)
{
    return peer->sync.excluded || (zab->config.members_only && !peer->named);
}

bool members_has_single_voter(const struct zab *zab)
{
    uint64_t voters = zab->quorum.now.voters | zab->quorum.old.voters;

    return (voters & (voters - 1)) == 0;
}

/* Returns true if a server with this data ID is the machine that the membership
 * record refers to, and not another machine with the same server ID. An unknown
 * data ID (0) always matches. */
static bool data_id_matches(const struct member *member, uint64_t data)
{
    return member->data == 0 || data == 0 || member->data == data;
}

bool members_voter_lacks_data_id(const struct zab *zab, uint64_t id,
                                 uint64_t data)
{
    const struct decoded_members *last =
        &zab->records.lists[zab->records.count - 1];

    for (size_t i = 0; i < last->count; i++) {
        const struct member *member = &last->items[i];

        if (member->id == id && member->weight > 0 && member->data != data) {
            return true;
        }
    }
    return false;
}

/* Returns the member index of a server. If the server has no slot, allocates
 * one and adds it to *changed. Returns SIZE_MAX if the table is full. */
static size_t find_or_allocate_slot(struct zab *zab, uint64_t id,
                                    uint64_t *changed)
{
    size_t index = zab_member_index(zab, id);

    if (index != SIZE_MAX) {
        return index;
    }
    index = 0;
    while (index < zab->peers_count && zab->peers[index].id != 0) {
        index++;
    }
    if (index == MEMBERS_MAX) {
        return SIZE_MAX;
    }
    if (index == zab->peers_count) {
        zab->peers = mem_grow(zab->peers, &zab->peers_capacity, index + 1,
                              sizeof(zab->peers[0]));
        zab->peers_count++;
    }
    zab->peers[index] = (struct zab_peer){.id = id};
    *changed |= zab_bit(index);
    return index;
}

/* Assigns slots in the member table to the members of a list, and adds the
 * members to *summary. Also adds their voting weights to *votes, unless votes
 * is NULL. */
static void add_list_to_summary(struct zab *zab, const struct member_list *list,
                                struct quorum_votes *votes,
                                struct membership_summary *summary,
                                uint64_t *changed)
{
    for (size_t i = 0; i < list->count; i++) {
        const struct member *member = &list->items[i];
        size_t slot = find_or_allocate_slot(zab, member->id, changed);
        const struct zab_peer *peer;

        if (slot == SIZE_MAX) {
            /* The member table is full. This can happen only for an older
             * record, because the members of the last record get slots
             * first. */
            CHECK(votes == NULL);
            continue;
        }
        peer = &zab->peers[slot];
        summary->named |= zab_bit(slot);
        if (member->weight > 0 && data_id_matches(member, peer->vote_data)) {
            summary->electable |= zab_bit(slot);
        }
        if (votes != NULL) {
            quorum_add(votes, slot, member->weight,
                       quorum_group_number(list, i));
            if (!data_id_matches(member, peer->data)) {
                ZAB_MARK(zab, MEMBERS_STRANGER);
                quorum_exclude_voter(votes, slot);
            }
        }
    }
}

static struct member_list configured_members(const struct zab *zab)
{
    return (struct member_list){zab->records.configured_items,
                                zab->config.members_count};
}

/* Returns true if zoo.cfg still defines the observers and proposes the voters,
 * which is the case until a dynamic record has been delivered. */
static bool configuration_applies(const struct zab *zab)
{
    bool found = false;

    for (size_t i = 0; i < zab->records.count; i++) {
        found |= zab->records.lists[i].is_static;
    }
    return found && !zab->config.joins;
}

/* Lists the configured servers in the member table. Those that a static record
 * does not make voters are observers. */
static void add_configured_to_summary(struct zab *zab,
                                      struct membership_summary *summary,
                                      uint64_t *changed)
{
    const struct member_list list = configured_members(zab);

    for (size_t i = 0; i < list.count; i++) {
        size_t slot = find_or_allocate_slot(zab, list.items[i].id, changed);

        summary->named |= slot != SIZE_MAX ? zab_bit(slot) : 0;
    }
}

/* Returns true if the last record or an edited zoo.cfg lists this server as a
 * voter, with any data ID. */
static bool is_listed_as_voter(const struct zab *zab)
{
    const struct decoded_members *last =
        &zab->records.lists[zab->records.count - 1];
    const struct member_list now = {last->items + last->old_count,
                                    last->count - last->old_count};
    const struct member_list list = configured_members(zab);
    const struct member *recorded = members_find(&now, zab->config.self_id);
    const struct member *configured = members_find(&list, zab->config.self_id);

    return (recorded != NULL && recorded->weight > 0) ||
           (configuration_applies(zab) && configured != NULL &&
            configured->weight > 0);
}

static void emit_member_table_changed(uint64_t changed,
                                      struct zab_effects *effects)
{
    if (changed != 0 && effects != NULL) {
        zab_emit(effects, ZAB_MEMBERS)->peers = changed;
    }
}

/* Rebuilds the member table and the quorum rules from the active records.
 * Processes the last record first, because its members must get slots, whereas
 * slots are optional for members of earlier records. */
static void rebuild_member_table(struct zab *zab, struct zab_effects *effects)
{
    struct membership_summary summary = {.named = 0};
    uint64_t changed = 0, voters;

    for (size_t i = zab->records.count; i > 0; i--) {
        const struct decoded_members *lists = &zab->records.lists[i - 1];
        struct member_list old = {lists->items, lists->old_count};
        struct member_list now = {lists->items + lists->old_count,
                                  lists->count - lists->old_count};
        bool last = i == zab->records.count;

        add_list_to_summary(zab, &now, last ? &summary.quorum.now : NULL,
                            &summary, &changed);
        add_list_to_summary(zab, &old, last ? &summary.quorum.old : NULL,
                            &summary, &changed);
    }
    if (configuration_applies(zab)) {
        add_configured_to_summary(zab, &summary, &changed);
    }
    zab->records.expects_vote = is_listed_as_voter(zab);
    voters = quorum_voters(&summary.quorum);
    zab->quorum = summary.quorum;
    /* A joining server must not be elected (rule Joining in
     * docs/internals/zab.md). As leader, it would count votes by its configured
     * member list, which may contain only a few of the members. It could then
     * form a quorum alone or with another new server. */
    if (joining_forbids_leading(zab)) {
        summary.electable &= ~zab_bit(zab->self);
    }
    zab->non_members = 0;
    for (size_t i = 0; i < zab->peers_count; i++) {
        struct zab_peer *peer = &zab->peers[i];
        bool named = (summary.named & zab_bit(i)) != 0;
        bool voter = (voters & zab_bit(i)) != 0;

        changed |=
            peer->named != named || peer->voter != voter ? zab_bit(i) : 0;
        if (peer->named && !named) {
            peer->sync.removed_zxid = zab->records.items[0].zxid;
            peer->sync.removed_tick = zab->ticks;
        }
        peer->named = named;
        peer->voter = voter;
        peer->electable = (summary.electable & zab_bit(i)) != 0;
        if (!named && i != zab->self && peer->id != 0) {
            zab->non_members |= zab_bit(i);
        }
    }
    members_apply_oracle(zab);
    emit_member_table_changed(changed, effects);
}

const char *members_init(struct zab *zab, const struct zab_config *config,
                         const struct durable_state *durable)
{
    struct members founders = {.now = {config->members, config->members_count}};
    struct buf bytes = {0};
    const char *refusal = NULL;
    uint64_t changed = 0;

    members_encode(&founders, &bytes);
    zab->records.configured = blob_copy(buf_bytes(&bytes));
    buf_deinit(&bytes);
    append_record(zab, 0, blob_ref(zab->records.configured));
    zab->records.configured_items =
        MEM_ARRAY(struct member, config->members_count);
    memcpy(zab->records.configured_items, zab->records.lists[0].items,
           config->members_count * sizeof(struct member));
    zab->records.configured_voters =
        config->joins ? 0 : members_hash_voters(&founders.now);
    for (size_t i = 0; i < durable->members_count; i++) {
        const struct store_members *found = &durable->members[i];

        /* A standalone server's data can contain static records of the ensemble
         * that the server has left. */
        if (config->standalone &&
            members_payload_is_static(blob_bytes(found->payload))) {
            continue;
        }
        if (!members_payload_is_valid(zab, found->payload)) {
            refusal = "malformed membership record";
            continue;
        }
        append_record(zab, found->zxid, blob_ref(found->payload));
    }
    while (zab->records.count > 1 &&
           zab->records.items[1].zxid <= durable->zxid_checkpoint) {
        remove_record(zab, 0);
        ZAB_MARK(zab, MEMBERS_AT_START);
    }
    if (members_record_zxid(zab) != 0) {
        zab->self = find_or_allocate_slot(zab, config->self_id, &changed);
    }
    rebuild_member_table(zab, NULL);
    zab->self = zab_member_index(zab, config->self_id);
    CHECK(zab->self != SIZE_MAX);
    zab->peers[zab->self].data = durable->data_id;
    zab->peers[zab->self].vote_data = durable->data_id;
    rebuild_member_table(zab, NULL);
    return refusal;
}

void members_deinit(struct zab *zab)
{
    while (zab->records.count > 0) {
        remove_record(zab, zab->records.count - 1);
    }
    blob_unref(zab->records.configured);
    mem_free(zab->records.configured_items);
    mem_free(zab->records.items);
    mem_free(zab->records.lists);
}

/* Returns true if a membership change assigns a new data ID to an existing
 * voter. */
static bool replaces_voter_data_id(const struct decoded_members *lists)
{
    const struct member_list now = {lists->items + lists->old_count,
                                    lists->count - lists->old_count};

    for (size_t i = 0; i < lists->old_count; i++) {
        const struct member *old = &lists->items[i];
        const struct member *next = members_find(&now, old->id);

        if (next != NULL && old->weight > 0 && next->weight > 0 &&
            old->data != 0 && next->data != old->data) {
            return true;
        }
    }
    return false;
}

/* Updates the coverage marks for the last membership record. */
static void update_coverage_marks(struct zab *zab)
{
    const struct decoded_members *last =
        &zab->records.lists[zab->records.count - 1];

    if (last->old_count == 0) {
        ZAB_MARK(zab, MEMBERS_FINAL);
    } else {
        ZAB_MARK(zab, MEMBERS_JOINT);
    }
    if (replaces_voter_data_id(last)) {
        ZAB_MARK(zab, MEMBERS_NEW_DATA);
    }
    if (!zab->quorum.now.plain) {
        ZAB_MARK(zab, MEMBERS_BY_WEIGHT);
    }
    /* A single membership change needs three records (the previous one, JOINT
     * and FINAL), so any more mean that several changes are pending. */
    if (zab->records.count > 3) {
        ZAB_MARK(zab, MEMBERS_PILED);
    }
}

void members_append(struct zab *zab, zxid_t zxid, struct blob *payload,
                    struct zab_effects *effects)
{
    CHECK(zxid > members_record_zxid(zab));
    append_record(zab, zxid, blob_ref(payload));
    rebuild_member_table(zab, effects);
    update_coverage_marks(zab);
}

void members_truncate(struct zab *zab, zxid_t after,
                      struct zab_effects *effects)
{
    if (members_record_zxid(zab) <= after) {
        return;
    }
    while (zab->records.count > 1 && members_record_zxid(zab) > after) {
        remove_record(zab, zab->records.count - 1);
        ZAB_MARK(zab, MEMBERS_CUT_OFF);
    }
    rebuild_member_table(zab, effects);
}

void members_discard_superseded(struct zab *zab, struct zab_effects *effects)
{
    if (zab->records.count == 1 ||
        zab->records.items[1].zxid > zab->delivered) {
        return;
    }
    while (zab->records.count > 1 &&
           zab->records.items[1].zxid <= zab->delivered) {
        remove_record(zab, 0);
    }
    rebuild_member_table(zab, effects);
}

void members_replace(struct zab *zab, const struct store_members *found,
                     struct zab_effects *effects)
{
    while (zab->records.count > 0) {
        remove_record(zab, zab->records.count - 1);
    }
    if (found->payload != NULL) {
        append_record(zab, found->zxid, blob_ref(found->payload));
        ZAB_MARK(zab, MEMBERS_BY_SNAP);
    } else {
        append_record(zab, 0, blob_ref(zab->records.configured));
    }
    rebuild_member_table(zab, effects);
}

void members_set_data_id(struct zab *zab, size_t peer, uint64_t data,
                         struct zab_effects *effects)
{
    if (zab->peers[peer].data != data) {
        zab->peers[peer].data = data;
        rebuild_member_table(zab, effects);
    }
}

void members_set_vote_data_id(struct zab *zab, size_t peer, uint64_t data,
                              struct zab_effects *effects)
{
    if (zab->peers[peer].vote_data != data) {
        zab->peers[peer].vote_data = data;
        rebuild_member_table(zab, effects);
    }
}

size_t members_assign_slot(struct zab *zab, uint64_t id,
                           struct zab_effects *effects)
{
    size_t index = zab_member_index(zab, id);
    uint64_t changed = 0;

    if (index == SIZE_MAX) {
        index = find_or_allocate_slot(zab, id, &changed);
        zab->non_members |= changed;
        ZAB_MARK(zab, MEMBERS_GUEST);
        emit_member_table_changed(changed, effects);
    }
    return index;
}

void members_free_unused_slots(struct zab *zab, struct zab_effects *effects)
{
    uint64_t changed = 0;

    for (uint64_t left = zab->non_members; left != 0; left &= left - 1) {
        size_t i = (size_t)__builtin_ctzll(left);
        const struct zab_peer *peer = &zab->peers[i];

        if (peer->up[PEER_LINK_ELECTION] || peer->up[PEER_LINK_LEADER] ||
            peer->up[PEER_LINK_LEARNER] || peer->id == zab->leader_id) {
            continue;
        }
        zab->peers[i] = (struct zab_peer){0};
        changed |= zab_bit(i);
    }
    zab->non_members &= ~changed;
    while (zab->peers[zab->peers_count - 1].id == 0) {
        zab->peers_count--;
    }
    emit_member_table_changed(changed, effects);
}

enum zab_role members_role(const struct zab *zab)
{
    if (zab_uses_observer_master(zab)) {
        /* An observer that uses an observer master need not be listed in any
         * record. */
        return ZAB_OBSERVING;
    }
    if (!zab->peers[zab->self].named || members_is_joining(zab)) {
        return ZAB_LOOKING;
    }
    return zab->peers[zab->self].voter ? ZAB_FOLLOWING : ZAB_OBSERVING;
}

/* Returns the zxid by which other servers should rank our history. If we
 * withdrew an uncommitted membership change, our former followers may still
 * have its proposals. Until a later epoch is current, those proposals must not
 * make their histories appear longer than ours (rule TakenBack in
 * docs/internals/zab.md). */
zxid_t members_effective_last_zxid(const struct zab *zab)
{
    return zab->withdrawn > zab->logged &&
                   zxid_epoch(zab->withdrawn) == zab->requested.current
               ? zab->withdrawn + 1
               : zab->logged;
}

/* Returns true if the peer uses a different member list than we do. Such a peer
 * may need our vote, or may be elected, regardless of what our own list says
 * (rule WhoIsAsked in docs/internals/zab.md). Otherwise, a lagging server would
 * reject the new members, and an available quorum could fail to elect a leader.
 * The epoch promises of the discovery phase keep this safe. */
bool members_peer_record_differs(const struct zab *zab, size_t peer)
{
    return zab->peers[peer].known &&
           (zab->peers[peer].vote.members != members_record_zxid(zab) ||
            members_is_joining(zab));
}

bool members_accept_vote(const struct zab *zab, size_t peer)
{
    return zab->peers[peer].known &&
           (zab->peers[peer].voter || members_peer_record_differs(zab, peer));
}

bool members_any_voter_record_differs(const struct zab *zab)
{
    for (size_t i = 0; i < zab->peers_count; i++) {
        if (zab->peers[i].voter && members_peer_record_differs(zab, i)) {
            return true;
        }
    }
    return false;
}

/* Excludes the members of a list whose VOTE reports a different data ID. */
static void exclude_by_vote_data_id(const struct zab *zab,
                                    const struct member *items, size_t count,
                                    struct quorum_votes *votes)
{
    for (size_t i = 0; i < count; i++) {
        size_t slot = zab_member_index(zab, items[i].id);

        if (!data_id_matches(&items[i], zab->peers[slot].vote_data)) {
            quorum_exclude_voter(votes, slot);
        }
    }
}

bool members_votes_are_quorum(const struct zab *zab, uint64_t voters)
{
    const struct decoded_members *last =
        &zab->records.lists[zab->records.count - 1];
    struct quorum quorum = zab->quorum;

    exclude_by_vote_data_id(zab, last->items, last->old_count, &quorum.old);
    exclude_by_vote_data_id(zab, last->items + last->old_count,
                            last->count - last->old_count, &quorum.now);
    return quorum_reached(&quorum, voters);
}

/* Returns true if either list of the last membership record gives the server's
 * vote to a different data ID. */
static bool vote_belongs_to_other_data(const struct zab *zab, uint64_t id,
                                       uint64_t data)
{
    const struct decoded_members *last =
        &zab->records.lists[zab->records.count - 1];

    for (size_t i = 0; i < last->count; i++) {
        if (last->items[i].id == id &&
            !data_id_matches(&last->items[i], data)) {
            return true;
        }
    }
    return false;
}

/* Lets one of two voters form a quorum alone if the quorum oracle allows it and
 * the other voter is unavailable. The other voter is required again once it has
 * received everything that was committed in its absence. The oracle applies
 * during a membership change only if both lists have the same two voters. */
void members_apply_oracle(struct zab *zab)
{
    const struct quorum_votes *now = &zab->quorum.now;
    const struct quorum_votes *old = &zab->quorum.old;
    uint64_t other, data;
    const struct zab_peer *peer;
    bool here;

    zab->quorum.one_of_two = false;
    if (!zab->oracle || !now->plain ||
        (old->voters != 0 && (old->voters != now->voters || !old->plain)) ||
        __builtin_popcountll(now->voters) != 2 ||
        (now->voters & zab_bit(zab->self)) == 0) {
        return;
    }
    other = now->voters & ~zab_bit(zab->self);
    peer = &zab->peers[__builtin_ctzll(other)];
    /* A voter that has lost its data cannot take part in an election. */
    here = peer->up[PEER_LINK_ELECTION] &&
           !(peer->known && peer->vote.recovering && !zab_is_recovering(zab));
    data = peer->vote_data;
    if (zab_is_established(zab)) {
        data = peer->data;
        here = peer->sync.stage >= LEARNER_ACKED &&
               zab->ticks - peer->received_tick <= timeouts_silence(zab);
    }
    zab->quorum.one_of_two =
        !here || vote_belongs_to_other_data(zab, peer->id, data);
}

/* ---- Accessors for the member table. */

size_t zab_slots_count(const struct zab *zab)
{
    return zab->peers_count;
}

size_t zab_member_index(const struct zab *zab, uint64_t id)
{
    for (size_t i = 0; i < zab->peers_count && id != 0; i++) {
        if (zab->peers[i].id == id) {
            return i;
        }
    }
    return SIZE_MAX;
}

uint64_t zab_member_id(const struct zab *zab, size_t index)
{
    return index < zab->peers_count ? zab->peers[index].id : 0;
}

bool zab_member_is_voter(const struct zab *zab, size_t index)
{
    return index < zab->peers_count && zab->peers[index].voter;
}

bool zab_member_is_listed(const struct zab *zab, size_t index)
{
    return index < zab->peers_count && zab->peers[index].named;
}

uint64_t members_peers_with_later_record(const struct zab *zab)
{
    uint64_t peers = 0;

    for (size_t i = 0; i < zab->peers_count; i++) {
        if (zab->peers[i].known &&
            zab->peers[i].vote.members > members_record_zxid(zab)) {
            peers |= zab_bit(i);
        }
    }
    return peers;
}

zxid_t members_committed_record_zxid(const struct zab *zab)
{
    size_t count = zab->records.count;

    /* A leader proposes a record only after the previous one is committed. */
    return count > 1 && members_record_zxid(zab) > zab->committed
               ? zab->records.items[count - 2].zxid
               : members_record_zxid(zab);
}

bool members_is_sole_voter(const struct zab *zab)
{
    return members_has_single_voter(zab) && zab->peers[zab->self].voter &&
           !zab_is_recovering(zab) && !zab->is_observer_master &&
           !joining_forbids_leading(zab);
}

bool zab_is_quorum(const struct zab *zab, uint64_t members)
{
    return quorum_reached(&zab->quorum, members);
}

struct store_members zab_members(const struct zab *zab)
{
    if (members_record_zxid(zab) == 0) {
        return (struct store_members){0};
    }
    return zab->records.items[zab->records.count - 1];
}

uint64_t zab_data_id(const struct zab *zab)
{
    return zab->peers[zab->self].data;
}

bool zab_members_are_settled(const struct zab *zab)
{
    return zab->records.count == 1 && zab->quorum.old.voters == 0;
}

bool zab_can_change_members(const struct zab *zab)
{
    return zab_can_propose(zab) && zab_members_are_settled(zab);
}

bool zab_must_finalize_members(const struct zab *zab)
{
    return zab_can_propose(zab) && zab->records.count == 1 &&
           zab->quorum.old.voters != 0;
}

/* Returns true if the servers, a bitmask by member index, are a quorum of the
 * list. */
static bool is_quorum_of_list(const struct zab *zab, uint64_t servers,
                              const struct member_list *list)
{
    uint64_t ready = 0;

    if (list->count > MEMBERS_RECORD_MAX) {
        return false;
    }
    for (size_t i = 0; i < list->count; i++) {
        size_t slot = zab_member_index(zab, list->items[i].id);

        if (slot != SIZE_MAX && (servers & zab_bit(slot)) != 0 &&
            data_id_matches(&list->items[i], zab->peers[slot].data)) {
            ready |= zab_bit(i);
        }
    }
    return quorum_reached_in_list(list, ready);
}

/* Returns the servers that can acknowledge a proposal now. */
static uint64_t working_servers(const struct zab *zab)
{
    return (zab_synced_learners(zab) | zab_bit(zab->self)) &
           ~lag_servers_with_hung_disks(zab);
}

bool zab_can_commit_with(const struct zab *zab, const struct member_list *list)
{
    return is_quorum_of_list(zab, working_servers(zab), list);
}

bool zab_can_adopt_voters(const struct zab *zab, const struct member_list *list)
{
    uint64_t agreeing = working_servers(zab);
    /* The quorum oracle does not apply while the voters change. */
    struct quorum recorded = {.now = zab->quorum.now};

    for (size_t i = 0; i < zab->peers_count; i++) {
        if (i != zab->self && zab->peers[i].sync.configured_voters !=
                                  zab->records.configured_voters) {
            agreeing &= ~zab_bit(i);
        }
    }
    return zab->records.configured_voters != 0 &&
           quorum_reached(&recorded, agreeing) &&
           is_quorum_of_list(zab, agreeing, list);
}
