/* Compares the data of the servers, and advises the operator on a recovery.
 *
 * A disk whose vote was revoked needs no special case. Every server that knows
 * of the revocation has a membership record that the disk lacks, and therefore
 * has newer data. */
#include "admin/recovery.h"

#include <inttypes.h>
#include <string.h>

#include "admin/json.h"

#define RECOVERY_GUIDE \
    "docs/operate/recovery.md, \"Recover from the loss of a quorum\""

bool recovery_data_is_related(const struct server_data *a,
                              const struct server_data *b)
{
    return memcmp(a->cluster_id, b->cluster_id, CLUSTER_ID_PREFIX_SIZE) == 0;
}

bool recovery_data_is_newer(const struct server_data *a,
                            const struct server_data *b)
{
    if (memcmp(a->cluster_id, b->cluster_id, CLUSTER_ID_SIZE) != 0) {
        return cluster_id_is_successor(a->cluster_id, b->cluster_id);
    }
    return a->epoch != b->epoch ? a->epoch > b->epoch : a->zxid > b->zxid;
}

/* ---- the newest data ---- */

/* Returns true if more than half of the complete copies are related to this
 * copy. Other copies belong to another ensemble. */
static bool belongs_to_ensemble(const struct servers *servers,
                                const struct server_data *data)
{
    size_t complete = 0, related = 0;

    for (size_t i = 0; i < servers_count_members(servers); i++) {
        const struct server_data *other = &servers->items[i].state.data;

        if (other->state == DATA_COMPLETE) {
            complete++;
            related += recovery_data_is_related(data, other) ? 1 : 0;
        }
    }
    return 2 * related > complete;
}

/* Returns NULL if there may be a quorum, ZooKeeper is being replaced, or no
 * server has reported usable data. In a split brain, the epochs do not show
 * which side has the current data. */
static const struct server *find_newest_data(const struct servers *servers)
{
    const struct server *newest = NULL;

    for (size_t i = 0; i < servers_count_members(servers); i++) {
        const struct server_state *state = &servers->items[i].state;

        if (servers->serves || servers->quorum_unknown ||
            servers->replacement != REPLACEMENT_NONE ||
            state_is_in_quorum(state) || state->report.competing_leader) {
            return NULL;
        }
        if (state->data.state == DATA_COMPLETE &&
            state->wait_code != WAIT_CODE_NONE &&
            belongs_to_ensemble(servers, &state->data) &&
            (newest == NULL ||
             recovery_data_is_newer(&state->data, &newest->state.data))) {
            newest = &servers->items[i];
        }
    }
    return newest;
}

/* Returns true if the ensemble may have members that were not queried. */
static bool may_have_other_members(const struct servers *servers)
{
    bool listed = false;

    for (size_t i = 0; i < servers->count; i++) {
        listed |= servers->items[i].members != NULL;
    }
    return !listed || servers->missing > 0;
}

/* Names the servers that could have newer data. Returns false if every member
 * that was queried has reported its data. */
static bool describe_unknown_data(const struct servers *servers,
                                  struct buf *text)
{
    bool found = false;

    for (size_t i = 0; i < servers_count_members(servers); i++) {
        const struct server *server = &servers->items[i];

        if (server->state.data.state != DATA_UNKNOWN) {
            continue;
        }
        buf_append_text(text, found ? ", "
                                    : "\nThese servers did not report their "
                                      "data, which could be newer: ");
        if (server->state.number != 0) {
            buf_printf(text, "%" PRIu64 " (%s)", server->state.number,
                       server->address);
        } else {
            buf_append_text(text, server->address);
        }
        found = true;
    }
    buf_append_text(text, found ? "." : "");
    if (may_have_other_members(servers)) {
        buf_append_text(text,
                        "\nServers that were not queried could have newer "
                        "data; list all servers in --servers.");
    }
    return found;
}

void recovery_describe_newest_data(const struct servers *servers,
                                   struct buf *text)
{
    const struct server *newest = find_newest_data(servers);
    bool some_unknown;
    uint64_t number;

    if (newest == NULL) {
        return;
    }
    number = newest->state.number;
    buf_printf(text,
               "Server %" PRIu64 " (%s) has the newest data: epoch %" PRIu32
               ", zxid 0x%" PRIx64 ".",
               number, newest->address, newest->state.data.epoch,
               newest->state.data.zxid);
    some_unknown = describe_unknown_data(servers, text);
    if (!state_has_lost_majority(&newest->state)) {
        buf_printf(text,
                   "\nStart the missing servers%s, "
                   "which loses no writes. Only if a majority of the "
                   "voters is permanently lost, see " RECOVERY_GUIDE ".",
                   newest->state.report.voters_differ[0] == '\0'
                       ? " or repair the network"
                       : "");
        return;
    }
    buf_printf(text,
               "\n%s server %" PRIu64 ", run 'corrald --new-ensemble ZOO.CFG' "
               "there, and start it again.",
               some_unknown ? "Start those servers and run this command again. "
                              "If they are permanently lost, stop"
                            : "Too few voters have data for a quorum. Unless "
                              "you can restore their disks, stop",
               number);
    if (newest->state.wait_code != WAIT_CODE_ONLY_COPY) {
        buf_append_text(text, "\nWrites that only the other servers had stored "
                              "will be lost; see " RECOVERY_GUIDE ".");
    }
}

static void write_newest_data(const struct servers *servers, struct json *json)
{
    const struct server *newest = find_newest_data(servers);
    struct buf text = {0};

    if (newest == NULL) {
        json_null(json, "newest_data");
        return;
    }
    recovery_describe_newest_data(servers, &text);
    json_open(json, "newest_data", '{');
    json_text(json, "server", newest->address);
    json_int(json, "number", (int64_t)newest->state.number);
    json_int(json, "epoch", newest->state.data.epoch);
    json_hex(json, "zxid", (int64_t)newest->state.data.zxid);
    json_open(json, "unknown", '[');
    for (size_t i = 0; i < servers_count_members(servers); i++) {
        if (servers->items[i].state.data.state == DATA_UNKNOWN) {
            json_text(json, NULL, servers->items[i].address);
        }
    }
    json_close(json, ']');
    json_text(json, "message", buf_text(&text));
    json_close(json, '}');
    buf_deinit(&text);
}

/* ---- the wait for locks ---- */

/* Returns a server that holds back locks, preferably the leader, or NULL. */
static const struct server_state *find_lock_wait(const struct servers *servers)
{
    const struct server_state *found = NULL;

    for (size_t i = 0; i < servers_count_members(servers); i++) {
        const struct server_state *state = &servers->items[i].state;

        if (state->lock_wait_session != 0 && state->report.lock_wait_ms >= 0 &&
            (found == NULL || state->role == SERVER_ROLE_LEADER)) {
            found = state;
        }
    }
    return found;
}

void recovery_describe_lock_wait(const struct servers *servers,
                                 struct buf *text)
{
    const struct server_state *state = find_lock_wait(servers);

    if (state != NULL) {
        buf_printf(text,
                   "After the recovery, new locks and other ephemeral znodes "
                   "are held back for about %" PRId64
                   " s more, until former lock holders have timed out.\nIf all "
                   "former holders have stopped, you can end the wait with "
                   "'corral session close 0x%" PRIx64 "'.",
                   state->report.lock_wait_ms / 1000 + 1,
                   state->lock_wait_session);
    }
}

static void write_lock_wait(const struct servers *servers, struct json *json)
{
    const struct server_state *state = find_lock_wait(servers);
    struct buf text = {0};

    if (state == NULL) {
        json_null(json, "lock_wait");
        return;
    }
    recovery_describe_lock_wait(servers, &text);
    json_open(json, "lock_wait", '{');
    json_hex(json, "session", (int64_t)state->lock_wait_session);
    json_int(json, "remaining_ms", state->report.lock_wait_ms);
    json_text(json, "message", buf_text(&text));
    json_close(json, '}');
    buf_deinit(&text);
}

void recovery_write_json(const struct servers *servers, struct json *json)
{
    write_newest_data(servers, json);
    write_lock_wait(servers, json);
}
