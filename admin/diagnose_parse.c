/* Parses the replies to the four-letter commands srvr, mntr and hlth. */
#include "admin/diagnose.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/array_size.h"
#include "base/bytes.h"

/* Finds the first line of text that starts with key, and returns a pointer to
 * the character after the key. Returns NULL if there is no such line. */
static const char *find_value(const char *text, const char *key)
{
    size_t len = strlen(key);

    while (text != NULL && *text != '\0') {
        if (strncmp(text, key, len) == 0) {
            return text + len;
        }
        text = strchr(text, '\n');
        text = text == NULL ? NULL : text + 1;
    }
    return NULL;
}

/* Returns the number that follows key, or STATE_UNKNOWN if no line starts with
 * key. */
static int64_t parse_number_field(const char *text, const char *key)
{
    const char *value = find_value(text, key);

    return value == NULL ? STATE_UNKNOWN : strtoll(value, NULL, 10);
}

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
    const char *since = find_value(hlth, "history_since\t");
    const char *gap = hlth;
    char *rest;

    copy_token(find_value(hlth, "history\t"), "\r\n", history->state,
               sizeof(history->state));
    copy_token(find_value(hlth, "history_reason\t"), "\r\n", history->reason,
               sizeof(history->reason));
    history->bytes = parse_number_field(hlth, "history_bytes\t");
    history->bytes_max = parse_number_field(hlth, "history_max_bytes\t");
    history->since = STATE_UNKNOWN;
    if (since != NULL) {
        history->since = strtoll(since, &rest, 10);
        history->first = strtoull(rest, NULL, 16);
    }
    while (history->gaps_count < STATE_GAPS_MAX &&
           (gap = find_value(gap, "history_gap\t")) != NULL) {
        struct server_gap *next = &history->gaps[history->gaps_count++];
        const char *restore = find_value(gap, "history_restore\t");

        next->ended = strtoll(gap, &rest, 10);
        next->from = strtoull(rest, &rest, 16);
        next->to = strtoull(rest, NULL, 16);
        next->restored =
            restore != NULL && strtoull(restore, NULL, 16) == next->to;
    }
}

static void parse_wait_reason(struct server_state *state, const char *hlth)
{
    char name[64] = "";

    copy_token(find_value(hlth, "wait_code\t"), "\r\n", name, sizeof(name));
    state->wait_code = wait_code_from_name(name);
    copy_token(find_value(hlth, "wait_message\t"), "\r\n", state->wait_message,
               sizeof(state->wait_message));
    state->has_foreign_peers =
        find_value(hlth, "wait_foreign_servers\t") != NULL;
}

/* Parses a list such as "1, 3". list may be NULL. */
static void parse_server_ids(const char *list, struct server_ids *ids)
{
    while (list != NULL && *list >= '0' && *list <= '9' &&
           ids->count < STATE_IDS_MAX) {
        char *rest;

        ids->items[ids->count++] = strtoull(list, &rest, 10);
        list = rest + strspn(rest, ", ");
    }
}

/* Parses a list such as "2=0, 3=1500". */
static void parse_lags(struct learner_lags *lags, const char *hlth)
{
    const char *list = find_value(hlth, "learner_lag_ms\t");

    lags->limit_ms = parse_number_field(hlth, "lag_limit_ms\t");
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

static void parse_voter_fields(struct server_state *state, const char *hlth)
{
    const char *first = find_value(hlth, "server.");

    /* The members are the last lines of the reply. */
    members_parse_votes(first != NULL ? first - strlen("server.") : NULL,
                        &state->votes);
    parse_server_ids(find_value(hlth, "connected_voters\t"),
                     &state->connected_voters);
    parse_server_ids(find_value(hlth, "synced_voters\t"),
                     &state->synced_voters);
    if (find_value(hlth, "voters\t") != NULL) {
        state->voters = parse_number_field(hlth, "voters\t");
    }
    state->voters_up = parse_number_field(hlth, "voters_up\t");
    state->tolerated_failures =
        parse_number_field(hlth, "tolerated_failures\t");
}

static uint64_t parse_hex_field(const char *text, const char *key)
{
    const char *value = find_value(text, key);

    return value == NULL ? 0 : strtoull(value, NULL, 16);
}

static void parse_recovery_fields(struct server_state *state, const char *hlth)
{
    const char *id = find_value(hlth, "data_cluster_id\t");
    struct server_data *data = &state->data;

    if (id != NULL &&
        strspn(id, "0123456789abcdef") == (size_t)2 * CLUSTER_ID_SIZE) {
        char prefix[17];

        (void)snprintf(prefix, sizeof(prefix), "%.16s", id);
        bytes_store64(data->cluster_id, strtoull(prefix, NULL, 16));
        bytes_store64(data->cluster_id + 8, strtoull(id + 16, NULL, 16));
        data->epoch = (uint32_t)parse_hex_field(hlth, "data_epoch\t");
        data->zxid = parse_hex_field(hlth, "data_zxid\t");
        data->state = DATA_COMPLETE;
    } else if (parse_number_field(hlth, "data_complete\t") == 0) {
        data->state = DATA_INCOMPLETE;
    }
    state->fresh_import = parse_number_field(hlth, "fresh_import\t") == 1;
    state->lockout_failed = parse_number_field(hlth, "lockout_failed\t") == 1;
    state->lock_wait_session = parse_hex_field(hlth, "lock_wait_session\t");
    state->lock_wait_ms = parse_number_field(hlth, "lock_wait_ms\t");
}

static void parse_health_fields(struct server_state *state, const char *hlth)
{
    int64_t free_bytes = parse_number_field(hlth, "disk_free_bytes\t");

    if (free_bytes != STATE_UNKNOWN) {
        state->disk_free_bytes = free_bytes;
        state->disk_low = parse_number_field(hlth, "disk_low\t");
        state->number = (uint64_t)parse_number_field(hlth, "server\t");
    }
    state->memory_low = parse_number_field(hlth, "memory_low\t") > 0;
    state->connections_full =
        parse_number_field(hlth, "connections_full\t") > 0;
    state->damaged = parse_number_field(hlth, "damaged\t");
    state->lost = parse_number_field(hlth, "lost\t");
    state->disputed = parse_number_field(hlth, "data_disputed\t") == 1;
    copy_token(find_value(hlth, "disputed_servers\t"), "\r\n",
               state->disputed_servers, sizeof(state->disputed_servers));
    copy_token(find_value(hlth, "corrupt_servers\t"), "\r\n",
               state->corrupt_servers, sizeof(state->corrupt_servers));
    state->tree_corrupt = parse_number_field(hlth, "tree_corrupt\t") == 1;
    state->competing_leader =
        parse_number_field(hlth, "competing_leader\t") == 1;
    copy_token(find_value(hlth, "archive_failure\t"), "\r\n",
               state->archive_failure, sizeof(state->archive_failure));
    state->archive_lost_time = parse_number_field(hlth, "archive_lost_time\t");
    state->backup_time = parse_number_field(hlth, "backup_time\t");
    state->non_members = parse_number_field(hlth, "non_members\t");
    copy_token(find_value(hlth, "non_member_list\t"), "\r\n",
               state->non_member_list, sizeof(state->non_member_list));
    state->limits_open = parse_number_field(hlth, "limits_open\t") == 1;
    state->root_open = parse_number_field(hlth, "root_open\t") == 1;
    state->sync_ms = parse_number_field(hlth, "sync_ms\t");
    state->disk_slow = parse_number_field(hlth, "disk_slow\t");
    state->disk_hangs = parse_number_field(hlth, "disk_hangs\t") == 1;
    state->disk_sync_latency_ms =
        parse_number_field(hlth, "disk_sync_latency_ms\t");
    state->rejoins = parse_number_field(hlth, "rejoins\t");
    state->leader_changes = parse_number_field(hlth, "leader_changes\t");
    state->uptime_ms = parse_number_field(hlth, "uptime_ms\t");
    state->members_absent = parse_number_field(hlth, "members_absent\t");
    copy_token(find_value(hlth, "voters_differ\t"), "\r\n",
               state->voters_differ, sizeof(state->voters_differ));
    state->certificate_days = parse_number_field(hlth, "certificate_days\t");
    state->quorum_certificate_ended =
        parse_number_field(hlth, "quorum_certificate_ended\t");
    state->certificate_ended =
        parse_number_field(hlth, "certificate_ended\t") == 1 ||
        state->quorum_certificate_ended == 1;
    copy_token(find_value(hlth, "certificates_rejected\t"), "\r\n",
               state->certificates_rejected,
               sizeof(state->certificates_rejected));
    state->crl_expired = parse_number_field(hlth, "crl_expired\t") == 1;
    state->quorum_crl_expired =
        parse_number_field(hlth, "quorum_crl_expired\t") == 1;
    state->revoked_keys = parse_number_field(hlth, "revoked_keys\t");
    state->revoked_keys_checksum =
        parse_number_field(hlth, "revoked_keys_checksum\t");
    parse_server_ids(find_value(hlth, "auth_mismatch_servers\t"),
                     &state->mismatches[STATE_MISMATCH_SECRET]);
    parse_server_ids(find_value(hlth, "port_mismatch_servers\t"),
                     &state->mismatches[STATE_MISMATCH_PORTS]);
    parse_server_ids(find_value(hlth, "version_mismatch_servers\t"),
                     &state->mismatches[STATE_MISMATCH_VERSION]);
    state->clients_loopback_only =
        parse_number_field(hlth, "clients_loopback_only\t") == 1;
    parse_voter_fields(state, hlth);
    parse_lags(&state->learner_lags, hlth);
    parse_recovery_fields(state, hlth);
    parse_wait_reason(state, hlth);
}

void diagnose_parse_replies(struct server_state *state, const char *srvr,
                            const char *mntr, const char *hlth)
{
    const char *zxid = find_value(srvr, "Zxid: ");
    const char *latency = find_value(srvr, "Latency min/avg/max: ");

    *state =
        (struct server_state){.lag = STATE_UNKNOWN, .lag_ms = STATE_UNKNOWN};
    state->answered = true;
    copy_token(find_value(srvr, "Mode: "), " \r\n", state->role_name,
               sizeof(state->role_name));
    state->role = parse_role(state->role_name);
    copy_token(find_value(srvr, "Zookeeper version: "), ", \r\n",
               state->version, sizeof(state->version));
    strip_commit_hash(state->version);
    state->zxid = zxid == NULL ? 0 : strtoull(zxid, NULL, 16);
    state->connections = parse_number_field(srvr, "Connections: ");
    state->outstanding = parse_number_field(srvr, "Outstanding: ");
    state->received = parse_number_field(srvr, "Received: ");
    state->nodes = parse_number_field(srvr, "Node count: ");
    latency = latency == NULL ? NULL : strchr(latency, '/');
    state->latency_ms =
        latency == NULL ? STATE_UNKNOWN : strtod(latency + 1, NULL);
    state->watches = parse_number_field(mntr, "zk_watch_count\t");
    state->ephemerals = parse_number_field(mntr, "zk_ephemerals_count\t");
    state->data_bytes = parse_number_field(mntr, "zk_approximate_data_size\t");
    state->disk_free_bytes = parse_number_field(mntr, "zk_disk_free_bytes\t");
    state->disk_low = parse_number_field(mntr, "zk_disk_low\t");
    state->voters = parse_number_field(mntr, "zk_quorum_size\t");
    state->synced_followers = parse_number_field(mntr, "zk_synced_followers\t");
    state->leader_uptime_ms = parse_number_field(mntr, "zk_leader_uptime\t");
    parse_health_fields(state, hlth);
    parse_history_fields(&state->history, hlth);
}

void diagnose_parse_version(struct server_state *state, const char *envi)
{
    const char *version = find_value(envi, "zookeeper.version=");

    /* Corral appends its version even if envi is not allowed. */
    if (version == NULL && (version = find_value(envi, "corral-")) != NULL) {
        version -= strlen("corral-");
    }
    copy_token(version, ", \r\n", state->version, sizeof(state->version));
    strip_commit_hash(state->version);
}

bool diagnose_supports_hlth(const char *reply)
{
    const char *version = find_value(reply, "corral-");
    const char *line = find_value(reply, "Zookeeper version: ");
    unsigned long major;
    char *rest;

    line = line != NULL ? line : find_value(reply, "zookeeper.version=");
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
