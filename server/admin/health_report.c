/* Implements the hlth command, which supplies the data for 'corral status' and
 * for clients that compare servers. This file only fills in the report, and
 * proto/health.def decides who sees each field. */
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "base/bytes.h"
#include "base/clock.h"
#include "proto/address.h"
#include "proto/health.h"
#include "proto/server_id.h"
#include "server/admin/mntr.h"
#include "server/config/config.h"
#include "server/membership/membership.h"

#define SET_TEXT(field, ...) (void)snprintf(field, sizeof(field), __VA_ARGS__)

/* Moves the text of a list into a field, and frees the list. */
static void move_list(struct buf *list, char *field, size_t size)
{
    (void)snprintf(field, size, "%s", buf_text(list));
    buf_deinit(list);
}

static void list_servers(const struct loop_view *view, uint64_t members,
                         char field[HEALTH_LIST_SIZE])
{
    struct buf list = {0};

    if (view->membership->ensemble) {
        inspect_format_servers(view->replica, members, &list);
    }
    move_list(&list, field, HEALTH_LIST_SIZE);
}

/* Lists the members with which a handshake was recently refused because of the
 * mismatch. */
static void list_mismatches(const struct admin_job *job,
                            enum peer_mismatch mismatch,
                            char field[HEALTH_LIST_SIZE])
{
    struct net_peer_info peer;
    struct buf list = {0};

    for (size_t i = 0; i < INSPECT_MEMBERS_MAX; i++) {
        if (loop_peer_info(job->loop, i, &peer) && peer.mismatch == mismatch) {
            buf_printf(&list, "%s%" PRIu64, list.len > 0 ? ", " : "",
                       server_number(peer.id));
        }
    }
    move_list(&list, field, HEALTH_LIST_SIZE);
}

static void fill_non_members(const struct admin_job *job,
                             struct health_report *report)
{
    struct net_peer_info peer;
    struct buf list = {0};

    report->non_members = 0;
    for (size_t i = 0; i < INSPECT_MEMBERS_MAX; i++) {
        const char *address = peer.non_member_address;

        if (loop_peer_info(job->loop, i, &peer) && address[0] != '\0') {
            buf_printf(&list, "%s%" PRIu64 " %.*s",
                       report->non_members++ > 0 ? ", " : "",
                       server_number(peer.id),
                       (int)(strrchr(address, ':') - address), address);
        }
    }
    move_list(&list, report->non_member_list, sizeof(report->non_member_list));
}

static void fill_client_ports(const struct admin_job *job,
                              struct health_report *report)
{
    struct net_peer_info peer;
    struct buf list = {0};

    for (size_t i = 0; i < INSPECT_MEMBERS_MAX; i++) {
        const struct server_line *line =
            loop_peer_info(job->loop, i, &peer)
                ? membership_find(job->view.membership, peer.id)
                : NULL;

        if (line == NULL || line->client_port != 0 ||
            (peer.client_port == 0 && peer.tls_port == 0)) {
            continue;
        }
        /* A precision of 0 prints nothing for the value 0. */
        buf_printf(&list, "%s%" PRIu64 "=%.0u%s%.0u", list.len > 0 ? ", " : "",
                   server_number(peer.id), (unsigned)peer.client_port,
                   peer.tls_port != 0 ? ";" : "", (unsigned)peer.tls_port);
    }
    move_list(&list, report->client_ports, sizeof(report->client_ports));
}

/* Returns the number of members that are not connected to this server. A leader
 * also counts the voters that are still synchronizing or cannot vote. */
static uint64_t count_absent_members(const struct admin_job *job,
                                     const struct inspect_server *server)
{
    const struct membership *membership = job->view.membership;
    uint64_t absent = 0, unsynced = 0;
    struct net_peer_info peer;

    if (!membership->ensemble) {
        return 0;
    }
    for (size_t i = 0; i < INSPECT_MEMBERS_MAX; i++) {
        absent += loop_peer_info(job->loop, i, &peer) &&
                  peer.id != membership->my_id &&
                  membership_find(membership, peer.id) != NULL &&
                  !peer.up[PEER_LINK_ELECTION];
    }
    if (server->role == ZAB_LEADING) {
        struct zab_voter_status status =
            inspect_voter_status(job->view.replica);

        unsynced = (uint64_t)__builtin_popcountll(status.voters & ~status.up);
    }
    return absent > unsynced ? absent : unsynced;
}

static void fill_links(const struct admin_job *job,
                       const struct inspect_server *server,
                       struct health_report *report)
{
    const struct config *config = job->view.config;

    report->members_absent = (int64_t)count_absent_members(job, server);
    fill_non_members(job, report);
    fill_client_ports(job, report);
    list_mismatches(job, PEER_MISMATCH_SECRET, report->auth_mismatch_servers);
    list_mismatches(job, PEER_MISMATCH_PORTS, report->port_mismatch_servers);
    list_mismatches(job, PEER_MISMATCH_VERSION,
                    report->version_mismatch_servers);
    report->clients_loopback_only = loop_clients_are_loopback_only(job->loop);
    if (config->quorum_secret_file != NULL ||
        config->quorum_secrets.count > 0) {
        report->quorum_secret_shared = job->view.quorum_secret_shared;
    }
}

/* Fills in the evidence from which 'corral status' predicts whether a failover
 * would succeed. */
static void fill_voters(const struct loop_view *view,
                        const struct inspect_server *server,
                        struct health_report *report)
{
    struct zab_voter_status status = inspect_voter_status(view->replica);
    struct buf lags = {0}, differing = {0};
    uint64_t limit_ms = inspect_format_lags(view->replica, &lags);

    list_servers(view, status.connected, report->connected_voters);
    list_servers(view, status.up, report->synced_voters);
    if (server->role == ZAB_LEADING && !server->standalone) {
        report->voters = __builtin_popcountll(status.voters);
        report->voters_up = __builtin_popcountll(status.up);
        report->tolerated_failures = status.tolerated_failures;
        report->change_blocked = status.change_blocked;
    }
    if (lags.len > 0 && view->membership->ensemble) {
        report->lag_limit_ms = (int64_t)limit_ms;
    }
    move_list(&lags, report->learner_lag_ms, sizeof(report->learner_lag_ms));
    inspect_differing_voters(view->replica, &differing);
    move_list(&differing, report->voters_differ, HEALTH_LIST_SIZE);
    report->competing_leader = inspect_competing_leader(view->replica) != 0;
    report->looks = (int64_t)view->looks;
    report->rejoins = (int64_t)view->rejoins;
    report->leader_changes = (int64_t)view->leader_changes;
}

static void fill_data(const struct loop_view *view,
                      const struct inspect_server *server,
                      struct health_report *report)
{
    const struct inspect_dispute dispute = inspect_dispute(view->replica);
    uint8_t id[PEER_CLUSTER_ID_SIZE];
    uint64_t session;

    report->data_complete = inspect_cluster_id(view->replica, id) &&
                            view->wait_reason.code != WAIT_CODE_CORRUPT;
    if (report->data_complete == 1) {
        SET_TEXT(report->data_cluster_id, "%016" PRIx64 "%016" PRIx64,
                 bytes_load64(id), bytes_load64(id + 8));
        SET_TEXT(report->data_epoch, "0x%" PRIx32, server->epoch);
        SET_TEXT(report->data_zxid, "0x%" PRIx64, server->zxid_logged);
    }
    report->tree_corrupt = server->corrupt;
    report->lockout_failed = view->lockout_failed;
    report->fresh_import = view->fresh_import;
    report->lock_wait_ms = 0;
    session = inspect_lock_wait(view->replica, &report->lock_wait_ms);
    if (session != 0) {
        SET_TEXT(report->lock_wait_session, "0x%" PRIx64, session);
    }
    report->data_disputed = dispute.parties != 0;
    list_servers(view, dispute.parties, report->disputed_servers);
    list_servers(view, dispute.corrupt, report->corrupt_servers);
    report->damaged = (int64_t)view->store.damaged;
    report->lost = (int64_t)view->store.lost;
}

static void fill_resources(const struct loop_view *view,
                           const struct inspect_server *server,
                           struct health_report *report)
{
    struct archive_counts archive;

    report->disk_free_bytes = (int64_t)view->disk_free_bytes;
    report->disk_low = server->disk_low;
    report->disk_slow = server->disk_slow;
    report->disk_hangs = server->disk_hangs;
    report->disk_sync_latency_ms = (int64_t)server->disk_sync_latency_ms;
    report->sync_ms = view->disk_sync_ms;
    report->memory_low = server->tree_memory_max != 0 &&
                         server->tree_memory >= server->tree_memory_max;
    report->connections_full = view->clients_full;
    archive_get_counts(&archive);
    SET_TEXT(report->archive_failure, "%s", archive.failure);
    report->archive_lost = (int64_t)archive.lost;
    report->archive_lost_time = archive.lost_time_ms;
    report->backup_time = server->backup_time_ms;
}

/* Returns the port on which the clients of clientPort can use TLS, or 0. */
static uint16_t find_tls_port(const struct loop_view *view)
{
    const struct config *config = view->config;
    const char *secure = config->secure_address,
               *plain = config->client_address;

    if (config->client_port_unified || config->tls_dir != NULL) {
        return view->client_port;
    }
    /* Other machines cannot reach a port on a separate loopback address. */
    return secure != NULL && !config_is_wildcard_address(secure) &&
                   address_host_is_local(secure) &&
                   (plain == NULL || strcmp(plain, secure) != 0)
               ? 0
               : config->secure_port;
}

static void fill_certificates(const struct loop_view *view,
                              struct health_report *report)
{
    int days = view->certificate_days;

    report->tls_port = find_tls_port(view);
    report->certificate_days = days < 0 ? 0 : days;
    report->certificate_ended = days < 0;
    report->quorum_certificate_ended = view->quorum_certificate_expired;
    report->crl_expired = view->crl_expired;
    report->quorum_crl_expired = view->quorum_crl_expired;
    report->revoked_keys = (int64_t)view->revoked_keys;
    report->revoked_keys_checksum = view->revoked_keys_checksum;
    if (view->certificates_rejected != NULL) {
        SET_TEXT(report->certificates_rejected, "%s",
                 view->certificates_rejected);
    }
    report->revoked_keys_unlisted = view->revoked_keys_unlisted;
}

static void fill_report(struct admin_job *job, struct health_report *report)
{
    static const char *const advice[] = {[ZAB_ADVICE_UNSURE] = "unsure",
                                         [ZAB_ADVICE_STAY] = "stay",
                                         [ZAB_ADVICE_MOVE] = "move"};
    const struct loop_view *view = &job->view;
    struct inspect_server server;

    admin_inspect_server(job, &server);
    health_report_init(report);
    report->server = view->membership->ensemble
                         ? (int64_t)server_number(view->config->my_id)
                         : 0;
    SET_TEXT(report->wait_code, "%s", wait_code_name(view->wait_reason.code));
    wait_reason_format(&view->wait_reason, report->wait_message);
    SET_TEXT(report->wait_foreign_servers, "%s",
             view->wait_reason.lists[WAIT_LIST_FOREIGN]);
    SET_TEXT(report->client_advice, "%s", advice[server.client_advice]);
    report->uptime_ms = server.uptime_ms;
    report->clock_ms = clock_wall_ms();
    report->limits_open = server.limits_open;
    report->root_open = server.root_open;
    fill_links(job, &server, report);
    fill_voters(view, &server, report);
    fill_data(view, &server, report);
    fill_resources(view, &server, report);
    if (view->uses_tls) {
        fill_certificates(view, report);
    }
}

/* Clients that cannot open a session must not learn the membership here. */
static enum health_audience find_audience(const struct admin_job *job)
{
    const struct config *config = job->view.config;

    if (job->for_operator) {
        return HEALTH_OPERATOR;
    }
    if (!config->sasl_required && config->schemes_required == NULL) {
        return HEALTH_TRUSTED;
    }
    return job->view.wait_reason.code != WAIT_CODE_NONE ? HEALTH_WAITING
                                                        : HEALTH_PUBLIC;
}

bool admin_health(struct admin_job *job, struct buf *out)
{
    struct health_report report;
    enum health_audience audience;
    struct buf members = {0};

    fill_report(job, &report);
    audience = find_audience(job);
    health_report_restrict(&report, audience);
    health_report_print(&report, job->as_json ? &job->json : NULL, out);
    if (audience >= HEALTH_TRUSTED) {
        membership_format(job->view.membership, &members);
    }
    /* /v1/history and /commands/monitor provide the history's status as JSON.
     */
    if (job->as_json) {
        json_slice(&job->json, "members", buf_bytes(&members));
    } else {
        health_print_history(&job->view.history, out);
        buf_printf(out, "%s%s", buf_text(&members),
                   members.len > 0 ? "\n" : "");
    }
    buf_deinit(&members);
    return true;
}
