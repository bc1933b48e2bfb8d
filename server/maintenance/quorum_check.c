/* Counts the other voters that are running with a complete copy of the data. */
#include "server/maintenance/quorum_check.h"

#include <inttypes.h>
#include <string.h>

#include "admin/recovery.h"
#include "base/buf.h"
#include "base/err.h"
#include "proto/members_text.h"
#include "proto/quorum.h"
#include "proto/server_id.h"
#include "server/config/config.h"
#include "server/maintenance/other_server.h"
#include "server/membership/membership.h"
#include "store/store.h"

struct quorum_check {
    const struct config *config;
    struct arena *arena;
    struct member_list members;
    struct server_data ours; /* DATA_UNKNOWN if the data cannot be read */
    /* Bitmasks by member index: the voters that have reported usable data, and
     * the running voters that have not reported their state. */
    uint64_t usable, silent;
    bool answered;   /* a voter that may belong to this ensemble has answered */
    bool has_leader; /* a leader has a quorum without this server */
};

static void read_configured_members(struct quorum_check *check)
{
    struct buf text = {0};

    config_format_members(check->config, &text);
    if (members_text_parse(arena_copy(check->arena, buf_bytes(&text)),
                           check->arena, &check->members) != NULL) {
        check->members.count = 0;
    }
    buf_deinit(&text);
}

/* Reads the cluster ID and the stored members. Returns false if the server
 * could not vote with this data. A running server is also not checked, because
 * the caller cannot move its data. */
static bool read_own_data(struct quorum_check *check)
{
    const struct store_options options = {.data_dir = check->config->data_dir,
                                          .log_dir = check->config->log_dir,
                                          .segment_size =
                                              check->config->segment_size,
                                          .server_id = check->config->my_id,
                                          .read_only = true};
    const struct durable_state *durable;
    struct members stored;
    struct store *store;
    char error[512];
    bool votes;
    int err = store_open(&options, &store, error, sizeof(error));

    if (err != 0) {
        return err == ERR_IO; /* An I/O error may be temporary. */
    }
    durable = store_durable_state(store);
    votes =
        !durable->alone && !durable->recovering && durable->epoch_current != 0;
    check->ours.state = DATA_COMPLETE;
    memcpy(check->ours.cluster_id, durable->cluster_id, CLUSTER_ID_SIZE);
    if (durable_has_dynamic_members(durable) &&
        members_decode(
            blob_bytes(durable->members[durable->members_count - 1].payload),
            check->arena, &stored) == 0) {
        check->members = addresses_for_quorum_check(
            &check->members, &stored,
            membership_detect_relocation(check->config, durable) !=
                RELOCATION_NONE,
            check->arena);
    }
    store_close(store);
    return votes;
}

/* Returns true if the server is a leader whose counts prove that it has a
 * quorum. With groups, a majority of the voters proves nothing. */
static bool reports_quorum(const struct quorum_check *check,
                           const struct server_state *state)
{
    if (state->report.voters <= 0) {
        return false;
    }
    return members_have_groups(&check->members)
               ? state->report.voters_up == state->report.voters ||
                     state->report.tolerated_failures > 0
               : 2 * state->report.voters_up > state->report.voters;
}

/* Queries a voter, and returns a description of its state. */
static const char *query_voter(struct quorum_check *check, size_t index,
                               const struct server_line *line)
{
    struct server_state state;
    enum other_server_state found =
        other_server_query(check->config, line, &state);

    if (found == OTHER_SERVER_ABSENT) {
        return "stopped or unreachable";
    }
    if (found == OTHER_SERVER_UNKNOWN) {
        check->silent |= UINT64_C(1) << index;
        return "running, but did not report its data";
    }
    /* The leader's membership can be newer than ours, as after a recovery. */
    check->has_leader |= reports_quorum(check, &state);
    if (state.data.state != DATA_COMPLETE) {
        check->answered = true;
        return "running without data";
    }
    if (check->ours.state == DATA_COMPLETE &&
        !recovery_data_is_related(&state.data, &check->ours)) {
        return "running with the data of another ensemble";
    }
    check->answered = true;
    check->usable |= UINT64_C(1) << index;
    return "running with data";
}

static enum quorum_verdict query_voters(struct quorum_check *check,
                                        struct buf *report)
{
    const struct member_list *members = &check->members;

    for (size_t i = 0; i < members->count; i++) {
        const struct member *member = &members->items[i];
        struct server_line line = {.id = member->id};

        if (member->weight > 0 && member->id != check->config->my_id &&
            !check->has_leader &&
            server_line_parse(member->address, &line) == NULL) {
            buf_printf(report, "    server %" PRIu64 " (%s): %s\n",
                       server_number(member->id), line.host,
                       query_voter(check, i, &line));
        }
        server_line_deinit(&line);
    }
    if (check->has_leader || quorum_reached_in_list(members, check->usable)) {
        return QUORUM_UNAFFECTED;
    }
    return check->answered && !quorum_reached_in_list(
                                  members, check->usable | check->silent)
               ? QUORUM_LOST
               : QUORUM_UNKNOWN;
}

enum quorum_verdict quorum_check_without_self(const struct config *config,
                                              struct buf *report)
{
    struct quorum_check check = {.config = config, .arena = arena_create(4096)};
    enum quorum_verdict verdict = QUORUM_UNAFFECTED;

    read_configured_members(&check);
    if (read_own_data(&check)) {
        const struct member *self = members_find(&check.members, config->my_id);

        if (self != NULL && self->weight > 0) {
            verdict = query_voters(&check, report);
        }
    }
    arena_destroy(check.arena);
    return verdict;
}
