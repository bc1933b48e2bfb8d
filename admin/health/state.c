/* Parses the replies to the four-letter commands srvr, mntr and hlth. */
#include "admin/health/state.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/array_size.h"
#include "base/bytes.h"

/* Copies value up to the first character in ends. Does nothing if value is
 * NULL. */
static void copy_token(const char *value, const char *ends, char *to,
                       size_t size)
{
    if (value != NULL) {
        (void)snprintf(to, size, "%.*s", (int)strcspn(value, ends), value);
    }
}

/* Removes the 40-digit commit hash from a version such as
 * "3.9.3-c26634f3...". */
static void strip_commit_hash(char *version)
{
    char *dash = strchr(version, '-');

    if (dash != NULL && strspn(dash + 1, "0123456789abcdef") >= 40) {
        *dash = '\0';
    }
}

static enum server_role parse_role(const char *name)
{
    static const char *const names[] = {
        [SERVER_ROLE_NONE] = "",
        [SERVER_ROLE_LOOKING] = "looking",
        [SERVER_ROLE_READ_ONLY] = "read-only",
        [SERVER_ROLE_STANDALONE] = "standalone",
        [SERVER_ROLE_LEADER] = "leader",
        [SERVER_ROLE_FOLLOWER] = "follower",
        [SERVER_ROLE_OBSERVER] = "observer",
    };

    for (size_t i = 0; i < ARRAY_SIZE(names); i++) {
        if (names[i] != NULL && strcmp(names[i], name) == 0) {
            return (enum server_role)i;
        }
    }
    return SERVER_ROLE_UNKNOWN;
}

static void parse_history_fields(struct server_history *history,
                                 const char *hlth)
{
    const char *since = health_find_value(hlth, "history_since\t");
    const char *gap = hlth;
    char *rest;

    health_find_text(hlth, "history\t", history->state, sizeof(history->state));
    health_find_text(hlth, "history_reason\t", history->reason,
                     sizeof(history->reason));
    history->bytes = health_find_number(hlth, "history_bytes\t");
    history->bytes_max = health_find_number(hlth, "history_max_bytes\t");
    history->since = HEALTH_UNKNOWN;
    if (since != NULL) {
        history->since = strtoll(since, &rest, 10);
        history->first = strtoull(rest, NULL, 16);
    }
    while (history->gaps_count < STATE_GAPS_MAX &&
           (gap = health_find_value(gap, "history_gap\t")) != NULL) {
        struct server_gap *next = &history->gaps[history->gaps_count++];
        const char *restore = health_find_value(gap, "history_restore\t");

        next->ended = strtoll(gap, &rest, 10);
        next->from = strtoull(rest, &rest, 16);
        next->to = strtoull(rest, NULL, 16);
        next->restored =
            restore != NULL && strtoull(restore, NULL, 16) == next->to;
    }
}

/* Parses a list such as "1, 3". */
static void parse_server_ids(const char *list, struct server_ids *ids)
{
    while (*list >= '0' && *list <= '9' && ids->count < STATE_IDS_MAX) {
        char *rest;

        ids->items[ids->count++] = strtoull(list, &rest, 10);
        list = rest + strspn(rest, ", ");
    }
}

/* Parses a list such as "2=0, 3=1500". */
static void parse_lags(const char *list, struct learner_lags *lags)
{
    while (list != NULL && lags->count < STATE_IDS_MAX) {
        char *rest;

        lags->items[lags->count].number = strtoull(list, &rest, 10);
        if (*rest != '=') {
            return;
        }
        lags->items[lags->count++].ms = strtoll(rest + 1, &rest, 10);
        list = *rest == ',' ? rest + 1 : NULL;
    }
}

static void parse_data(const struct health_report *report,
                       struct server_data *data)
{
    const char *id = report->data_cluster_id;

    if (strspn(id, "0123456789abcdef") == (size_t)2 * CLUSTER_ID_SIZE) {
        char prefix[17];

        (void)snprintf(prefix, sizeof(prefix), "%.16s", id);
        bytes_store64(data->cluster_id, strtoull(prefix, NULL, 16));
        bytes_store64(data->cluster_id + 8, strtoull(id + 16, NULL, 16));
        data->epoch = (uint32_t)strtoull(report->data_epoch, NULL, 16);
        data->zxid = strtoull(report->data_zxid, NULL, 16);
        data->state = DATA_COMPLETE;
    } else if (report->data_complete == 0) {
        data->state = DATA_INCOMPLETE;
    }
}

static void parse_health(struct server_state *state, const char *hlth)
{
    const struct health_report *report = &state->report;
    /* The members are the last lines of the reply. */
    const char *members = health_find_value(hlth, "server.");

    health_report_parse(&state->report, hlth);
    state->number = report->server > 0 ? (uint64_t)report->server : 0;
    state->wait_code = wait_code_from_name(report->wait_code);
    state->has_foreign_peers = report->wait_foreign_servers[0] != '\0';
    state->certificate_ended =
        report->certificate_ended > 0 || report->quorum_certificate_ended > 0;
    state->lock_wait_session = strtoull(report->lock_wait_session, NULL, 16);
    parse_server_ids(report->auth_mismatch_servers,
                     &state->mismatches[STATE_MISMATCH_SECRET]);
    parse_server_ids(report->port_mismatch_servers,
                     &state->mismatches[STATE_MISMATCH_PORTS]);
    parse_server_ids(report->version_mismatch_servers,
                     &state->mismatches[STATE_MISMATCH_VERSION]);
    parse_server_ids(report->connected_voters, &state->connected_voters);
    parse_server_ids(report->synced_voters, &state->synced_voters);
    parse_lags(report->learner_lag_ms, &state->learner_lags);
    parse_data(report, &state->data);
    parse_history_fields(&state->history, hlth);
    members_parse_votes(members != NULL ? members - strlen("server.") : NULL,
                        &state->votes);
}

static void fall_back_to_mntr(int64_t *field, const char *mntr, const char *key)
{
    if (*field == HEALTH_UNKNOWN) {
        *field = health_find_number(mntr, key);
    }
}

void state_parse_replies(struct server_state *state, const char *srvr,
                         const char *mntr, const char *hlth)
{
    const char *zxid = health_find_value(srvr, "Zxid: ");
    const char *latency = health_find_value(srvr, "Latency min/avg/max: ");

    *state =
        (struct server_state){.lag = HEALTH_UNKNOWN, .lag_ms = HEALTH_UNKNOWN};
    state->answered = true;
    copy_token(health_find_value(srvr, "Mode: "), " \r\n", state->role_name,
               sizeof(state->role_name));
    state->role = parse_role(state->role_name);
    copy_token(health_find_value(srvr, "Zookeeper version: "), ", \r\n",
               state->version, sizeof(state->version));
    strip_commit_hash(state->version);
    state->zxid = zxid == NULL ? 0 : strtoull(zxid, NULL, 16);
    state->connections = health_find_number(srvr, "Connections: ");
    state->outstanding = health_find_number(srvr, "Outstanding: ");
    state->received = health_find_number(srvr, "Received: ");
    state->nodes = health_find_number(srvr, "Node count: ");
    latency = latency == NULL ? NULL : strchr(latency, '/');
    state->latency_ms =
        latency == NULL ? HEALTH_UNKNOWN : strtod(latency + 1, NULL);
    state->watches = health_find_number(mntr, "zk_watch_count\t");
    state->ephemerals = health_find_number(mntr, "zk_ephemerals_count\t");
    state->data_bytes = health_find_number(mntr, "zk_approximate_data_size\t");
    state->synced_followers = health_find_number(mntr, "zk_synced_followers\t");
    state->leader_uptime_ms = health_find_number(mntr, "zk_leader_uptime\t");
    parse_health(state, hlth);
    fall_back_to_mntr(&state->report.disk_free_bytes, mntr,
                      "zk_disk_free_bytes\t");
    fall_back_to_mntr(&state->report.disk_low, mntr, "zk_disk_low\t");
    fall_back_to_mntr(&state->report.voters, mntr, "zk_quorum_size\t");
}

void state_parse_version(struct server_state *state, const char *envi)
{
    const char *version = health_find_value(envi, "zookeeper.version=");

    /* Corral appends its version even if envi is not allowed. */
    if (version == NULL &&
        (version = health_find_value(envi, "corral-")) != NULL) {
        version -= strlen("corral-");
    }
    copy_token(version, ", \r\n", state->version, sizeof(state->version));
    strip_commit_hash(state->version);
}

bool state_supports_hlth(const char *reply)
{
    const char *version = health_find_value(reply, "corral-");
    const char *line = health_find_value(reply, "Zookeeper version: ");
    unsigned long major;
    char *rest;

    line = line != NULL ? line : health_find_value(reply, "zookeeper.version=");
    if (line != NULL) {
        version = memmem(line, strcspn(line, "\n"), "-corral-", 8);
        version = version == NULL ? NULL : version + 8;
    }
    if (version == NULL) {
        return false;
    }
    major = strtoul(version, &rest, 10);
    return major > 0 || (*rest == '.' && strtoul(rest + 1, NULL, 10) >= 3);
}

bool state_has_tls_failure(const struct server_state *state)
{
    return state->failure == FINDING_NO_REPLY_LOCAL_TLS_FILES ||
           state->failure == FINDING_NO_REPLY_TLS_REQUIRED ||
           state->failure == FINDING_NO_REPLY_TLS_CLOSED ||
           state->failure == FINDING_NO_REPLY_CERTIFICATE_EXPIRED ||
           state->failure == FINDING_NO_REPLY_TLS_FAILED;
}

bool state_is_serving(const struct server_state *state)
{
    return state->role != SERVER_ROLE_NONE &&
           state->role != SERVER_ROLE_LOOKING &&
           state->role != SERVER_ROLE_READ_ONLY;
}

bool state_serves_as_voter(const struct server_state *state)
{
    return state->role == SERVER_ROLE_LEADER ||
           state->role == SERVER_ROLE_FOLLOWER;
}

bool state_only_ca_expired(const struct server_state *state)
{
    return state->certificate_ended && state->report.certificate_days > 0;
}

bool state_is_in_quorum(const struct server_state *state)
{
    return state_serves_as_voter(state) ||
           state->role == SERVER_ROLE_OBSERVER ||
           state->wait_code == WAIT_CODE_ELECTING ||
           state->wait_code == WAIT_CODE_ELECTED ||
           state->wait_code == WAIT_CODE_SYNCING ||
           state->wait_code == WAIT_CODE_RESTART_WAIT;
}

bool state_has_lost_majority(const struct server_state *state)
{
    return state->wait_code == WAIT_CODE_QUORUM_DATA_LOST ||
           state->wait_code == WAIT_CODE_ONLY_COPY;
}

bool state_all_members_connected(const struct server_state *state)
{
    return state->report.members_absent == 0 &&
           (state_serves_as_voter(state) ||
            state->role == SERVER_ROLE_OBSERVER);
}

bool server_ids_contain(const struct server_ids *ids, uint64_t id)
{
    for (size_t i = 0; i < ids->count; i++) {
        if (ids->items[i] == id) {
            return true;
        }
    }
    return false;
}

void server_ids_format(const struct server_ids *ids, struct buf *out)
{
    for (size_t i = 0; i < ids->count; i++) {
        buf_printf(out, "%s%" PRIu64, i > 0 ? ", " : "", ids->items[i]);
    }
}
