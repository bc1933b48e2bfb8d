/* Contains the rules for the members' addresses, which README summarizes. This
 * file is pure. */
#include "server/membership/addresses.h"

#include <string.h>

#include "proto/members_location.h"
#include "proto/members_text.h"

/* ---- trusting a record ---- */

/* Parses this server's recorded address. The caller must release the result,
 * whose host is NULL if there is no such address. */
static struct server_line parse_own_address(uint64_t my_id,
                                            const struct members *record)
{
    const struct member *own = members_find(&record->now, my_id);
    struct server_line line = {0};

    if (own != NULL && server_line_parse(own->address, &line) != NULL) {
        server_line_deinit(&line);
        return (struct server_line){0};
    }
    return line;
}

void addresses_trust_init(struct address_trust *trust, uint64_t my_id,
                          const struct members *record, zxid_t zxid,
                          enum relocation relocation, bool has_data)
{
    *trust = (struct address_trust){.my_id = my_id,
                                    .from_zxid = UINT64_MAX,
                                    .is_new = !has_data,
                                    .relocated = relocation != RELOCATION_NONE};
    if (trust->relocated && !record->is_static) {
        trust->former = parse_own_address(my_id, record);
    } else if (!trust->relocated && zxid != 0) {
        trust->from_zxid = zxid;
    }
}

void addresses_trust_deinit(struct address_trust *trust)
{
    server_line_deinit(&trust->former);
}

/* Returns true if any peer's announced address matches the record. A peer with
 * relocated data announces its configured address instead. */
static bool peer_confirms_record(const struct address_evidence *evidence)
{
    const struct member_list *members = &evidence->record.now;
    bool confirmed = false;

    for (size_t i = 0; i < members->count && !confirmed; i++) {
        struct server_line line = {0};

        confirmed =
            evidence->announced[i] != NULL &&
            server_line_parse(members->items[i].address, &line) == NULL &&
            server_line_host_is_specific(&line) &&
            server_line_same_peer_address(evidence->announced[i], &line);
        server_line_deinit(&line);
    }
    return confirmed;
}

static bool record_belongs_here(const struct address_trust *trust,
                                const struct address_evidence *evidence)
{
    const struct member_list *configured = &evidence->configured;
    const struct members *record = &evidence->record;
    struct server_line own = parse_own_address(trust->my_id, record);
    /* A relocated server keeps its configured address until a command changes
     * the record. */
    bool unresolved = trust->relocated &&
                      (record->is_static ||
                       (own.host != NULL && trust->former.host != NULL &&
                        server_line_same_peer_address(&own, &trust->former)));

    server_line_deinit(&own);
    return members_same_location(configured, &record->now, trust->my_id) ||
           members_reached_as_recorded(configured, &record->now, trust->my_id,
                                       evidence->called_host) ||
           (!unresolved && (members_share_address(configured, &record->now) ||
                            peer_confirms_record(evidence)));
}

bool addresses_trust_update(struct address_trust *trust,
                            const struct address_evidence *evidence)
{
    zxid_t zxid = evidence->zxid;
    bool trusted = zxid == 0 || zxid >= trust->from_zxid ||
                   record_belongs_here(trust, evidence);

    /* A server that has caught up receives no more outdated records. */
    if (evidence->caught_up) {
        trust->is_new = false;
        if (trusted && zxid < trust->from_zxid) {
            trust->from_zxid = zxid;
        }
    }
    return trusted;
}

bool addresses_may_save(const struct address_trust *trust,
                        const struct members *last, zxid_t last_zxid,
                        zxid_t applied_zxid)
{
    const struct member *own = members_find(&last->now, trust->my_id);

    /* Keep the configured address until a command supplies a new address. */
    if (own != NULL &&
        slice_starts_with(own->address,
                          SLICE_LITERAL(SERVER_LINE_UNKNOWN_HOST ":"))) {
        return false;
    }
    return applied_zxid == last_zxid || applied_zxid >= trust->from_zxid;
}

/* ---- a running server ---- */

/* Parses the address that the last membership record contains for a member.
 * Returns false if that address does not apply. A static record only completes
 * zoo.cfg, and may contain the wildcard address under which a leader knew
 * itself. A server cannot listen on SERVER_LINE_UNKNOWN_HOST. */
static bool parse_recorded_address(const struct inspect_member *member,
                                   bool configured, bool is_self,
                                   struct server_line *line)
{
    return member->address.len > 0 && !(member->is_static && configured) &&
           server_line_parse(member->address, line) == NULL &&
           (member->is_static
                ? server_line_host_is_specific(line)
                : !is_self ||
                      strcmp(line->host, SERVER_LINE_UNKNOWN_HOST) != 0);
}

void addresses_choose(struct member_addresses *table,
                      const struct membership *membership, bool trusted)
{
    for (size_t i = 0; i < table->count; i++) {
        const struct inspect_member *member = &table->members[i];
        const struct server_line *known =
            membership_find(membership, member->id);

        if (trusted && parse_recorded_address(member, known != NULL,
                                              member->id == membership->my_id,
                                              &table->lines[i])) {
            table->changed |= !member->is_static;
        } else {
            server_line_deinit(&table->lines[i]);
            if (known != NULL) {
                table->lines[i] = server_line_copy(known);
            }
        }
        table->lines[i].id = member->id;
    }
}

void addresses_deinit(struct member_addresses *table)
{
    for (size_t i = 0; i < table->count; i++) {
        server_line_deinit(&table->lines[i]);
    }
}

bool addresses_may_use_announced(const struct server_line *announced,
                                 const struct server_line *configured,
                                 bool provisional)
{
    return announced != NULL &&
           (provisional || (configured != NULL && server_line_same_peer_address(
                                                      announced, configured)));
}

/* ---- a stopped server ---- */

struct member_list
addresses_for_quorum_check(const struct member_list *configured,
                           const struct members *record, bool relocated,
                           struct arena *arena)
{
    return relocated ? members_relocate(configured, &record->now, arena)
                     : record->now;
}

struct member_list addresses_for_recovery(const struct members *record,
                                          struct arena *arena)
{
    struct member_list members = record->now;

    for (size_t i = 0; i < record->old.count; i++) {
        if (members_find(&record->now, record->old.items[i].id) == NULL) {
            members = members_copy_with(&members, &record->old.items[i], arena);
        }
    }
    return members;
}
