/* Implements the health checks. /livez and /readyz follow the Kubernetes
 * conventions: they return "ok" with status 200, or the failed checks with
 * status 503. The parameter ?verbose lists every check, and ?exclude=NAME skips
 * one. The hlth command supplies the data for 'corral status', and for
 * clients that compare servers. */
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "base/array_size.h"
#include "base/bytes.h"
#include "proto/address.h"
#include "proto/server_id.h"
#include "server/admin/mntr.h"
#include "server/config/config.h"
#include "server/membership/membership.h"

/* Maximum number of committed but unapplied transactions on a ready server.
 * With more, clients would read stale data for too long. */
#define BEHIND_MAX 10000

struct health_check {
    const char *name;
    char problem[WAITING_SIZE]; /* "" if the check passed */
};

/* Returns true if some voters have been missing for so long that this server
 * should report readiness without a quorum. Otherwise an ensemble could not
 * start on Kubernetes, which starts the second pod only after the first is
 * ready. */
static bool voter_wait_has_expired(const struct loop_view *view)
{
    return view->config->ready_without_voters_ms != 0 &&
           view->voters_missing_ms >= view->config->ready_without_voters_ms;
}

static void check_quorum(const struct admin_job *job,
                         const struct inspect_server *server,
                         struct health_check *check)
{
    if (server->corrupt) {
        (void)snprintf(check->problem, sizeof(check->problem),
                       "the data in memory is corrupt");
        return;
    }
    if (server->serving || voter_wait_has_expired(&job->view)) {
        return;
    }
    if (job->view.wait_reason.code == WAIT_CODE_NONE) {
        (void)snprintf(check->problem, sizeof(check->problem), "starting");
    } else {
        wait_reason_format(&job->view.wait_reason, check->problem);
    }
}

static void check_caught_up(const struct inspect_server *server,
                            struct health_check *check)
{
    uint64_t behind = 0;

    if (server->zxid_committed > server->zxid) {
        behind = zxid_epoch(server->zxid_committed) == zxid_epoch(server->zxid)
                     ? (uint64_t)(server->zxid_committed - server->zxid)
                     : zxid_counter(server->zxid_committed);
    }
    if (behind > BEHIND_MAX) {
        (void)snprintf(check->problem, sizeof(check->problem),
                       "%" PRIu64 " transactions behind", behind);
    }
}

static void check_disk(const struct admin_job *job,
                       const struct inspect_server *server,
                       struct health_check *check)
{
    if (server->disk_low) {
        (void)snprintf(check->problem, sizeof(check->problem),
                       "low disk space, writes are rejected: %" PRIu64
                       " MB free",
                       job->view.disk_free_bytes >> 20);
    }
}

/* A server whose log is behind keeps serving, but an update of the ensemble
 * must not count on its vote. */
static void check_stored(const struct inspect_server *server,
                         struct health_check *check)
{
    if (server->log_behind) {
        (void)snprintf(check->problem, sizeof(check->problem),
                       "the disk has not stored the recent commits");
    }
}

static void check_import(const struct admin_job *job,
                         struct health_check *check)
{
    const char *problem = admin_import_problem(&job->view);

    (void)snprintf(check->problem, sizeof(check->problem), "%s",
                   problem != NULL ? problem : "");
}

static void check_shutdown(const struct inspect_server *server,
                           struct health_check *check)
{
    if (server->draining) {
        (void)snprintf(check->problem, sizeof(check->problem),
                       "the server is shutting down");
    }
}

/* Removes the named check from the array. Returns false if there is no such
 * check. */
static bool exclude_check(const char *name, struct health_check *checks,
                          size_t *count)
{
    for (size_t i = 0; i < *count; i++) {
        if (strcmp(checks[i].name, name) == 0) {
            *count -= 1;
            memmove(&checks[i], &checks[i + 1], (*count - i) * sizeof(*checks));
            return true;
        }
    }
    return false;
}

static void print_checks(struct admin_job *job, const char *page,
                         struct health_check *checks, size_t count,
                         struct buf *out)
{
    const char *excluded = job->request->exclude;
    const char *problem = NULL;
    /* The reasons can contain the IDs and addresses of servers. */
    bool withheld = job->view.config->admin.needs_certificate &&
                    job->request->certificate == NULL;

    if (excluded != NULL && !exclude_check(excluded, checks, &count)) {
        buf_printf(out,
                   "invalid exclude parameter: /%s has no such check (see "
                   "/%s?verbose)\n",
                   page, page);
        job->status = 400;
        return;
    }
    for (size_t i = 0; i < count; i++) {
        problem = checks[i].problem[0] != '\0' ? checks[i].problem : problem;
    }
    if (problem == NULL && job->request->verbose == NULL) {
        buf_append_text(out, "ok");
        return;
    }
    for (size_t i = 0; i < count; i++) {
        bool passed = checks[i].problem[0] == '\0';

        buf_printf(out, passed ? "[+]%s ok%s\n" : "[-]%s failed: %s\n",
                   checks[i].name,
                   withheld && !passed
                       ? "reason withheld (use HTTPS with a client certificate)"
                       : checks[i].problem);
    }
    buf_printf(out, "%s check %s\n", page,
               problem == NULL ? "passed" : "failed");
    job->status = problem == NULL ? 200 : 503;
}

/* Always passes, because any response proves that the event loop is running. */
bool admin_livez(struct admin_job *job, struct buf *out)
{
    struct health_check check = {.name = "loop"};

    print_checks(job, "livez", &check, 1, out);
    return true;
}

bool admin_readyz(struct admin_job *job, struct buf *out)
{
    struct health_check checks[] = {{.name = "quorum"}, {.name = "caught_up"},
                                    {.name = "disk"},   {.name = "shutdown"},
                                    {.name = "import"}, {.name = "stored"}};
    struct inspect_server server;

    admin_inspect_server(job, &server);
    check_quorum(job, &server, &checks[0]);
    check_caught_up(&server, &checks[1]);
    check_disk(job, &server, &checks[2]);
    check_shutdown(&server, &checks[3]);
    check_import(job, &checks[4]);
    check_stored(&server, &checks[5]);
    print_checks(job, "readyz", checks, ARRAY_SIZE(checks), out);
    return true;
}

/* ---- hlth ---------------------------------------------------------------- */

static void print_number_field(struct admin_job *job, struct buf *out,
                               const char *name, uint64_t value)
{
    if (job->as_json) {
        json_int(&job->json, name, (int64_t)value);
    } else {
        buf_printf(out, "%s\t%" PRIu64 "\n", name, value);
    }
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

static void print_certificates(struct admin_job *job, struct buf *out)
{
    const struct loop_view *view = &job->view;
    int days = view->certificate_days;

    print_number_field(job, out, "tls_port", find_tls_port(view));
    print_number_field(job, out, "certificate_days",
                       days < 0 ? 0 : (uint64_t)days);
    print_number_field(job, out, "certificate_ended", days < 0);
    print_number_field(job, out, "quorum_certificate_ended",
                       view->quorum_certificate_expired);
    print_number_field(job, out, "crl_expired", view->crl_expired);
    print_number_field(job, out, "quorum_crl_expired",
                       view->quorum_crl_expired);
    print_number_field(job, out, "revoked_keys", view->revoked_keys);
    print_number_field(job, out, "revoked_keys_checksum",
                       view->revoked_keys_checksum);
    if (view->certificates_rejected == NULL) {
        return;
    }
    if (job->as_json) {
        json_text(&job->json, "certificates_rejected",
                  view->certificates_rejected);
    } else {
        buf_printf(out, "certificates_rejected\t%s\n",
                   view->certificates_rejected);
    }
}

/* Returns false if authentication is required, because clients that cannot open
 * a session must not learn the membership here. */
static bool may_identify_servers(const struct admin_job *job)
{
    const struct config *config = job->view.config;

    return job->for_operator ||
           (!config->sasl_required && config->schemes_required == NULL);
}

static bool may_list_members(const struct admin_job *job)
{
    return job->view.membership->ensemble && may_identify_servers(job);
}

static void print_members(struct admin_job *job, struct buf *out)
{
    struct buf text = {0};

    if (may_list_members(job)) {
        membership_format(job->view.membership, &text);
    }
    if (job->as_json) {
        json_slice(&job->json, "members", buf_bytes(&text));
    } else if (text.len > 0) {
        buf_append(out, buf_bytes(&text));
        buf_append_text(out, "\n");
    }
    buf_deinit(&text);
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

/* Prints empty text as null in JSON, and omits it otherwise. */
static void print_optional_text(struct admin_job *job, struct buf *out,
                                const char *key, const char *text)
{
    if (job->as_json) {
        json_text(&job->json, key, text[0] != '\0' ? text : NULL);
    } else if (text[0] != '\0') {
        buf_printf(out, "%s\t%s\n", key, text);
    }
}

static void print_wait_reason(struct admin_job *job, struct buf *out)
{
    const struct wait_reason *reason = &job->view.wait_reason;
    char text[WAIT_TEXT_SIZE];

    print_optional_text(job, out, "wait_code", wait_code_name(reason->code));
    wait_reason_format(reason, text);
    print_optional_text(job, out, "wait_message", text);
    print_optional_text(job, out, "wait_foreign_servers",
                        reason->lists[WAIT_LIST_FOREIGN]);
}

/* Prints the members with which a handshake was recently refused because of the
 * mismatch. A waiting server already names its peers in the wait reason. */
static void print_mismatch(struct admin_job *job, struct buf *out,
                           const char *key, enum peer_mismatch mismatch)
{
    bool may_list = may_identify_servers(job) ||
                    job->view.wait_reason.code != WAIT_CODE_NONE;
    struct net_peer_info peer;
    struct buf list = {0};

    for (size_t i = 0; may_list && i < INSPECT_MEMBERS_MAX; i++) {
        if (loop_peer_info(job->loop, i, &peer) && peer.mismatch == mismatch) {
            buf_printf(&list, "%s%" PRIu64, list.len > 0 ? ", " : "",
                       server_number(peer.id));
        }
    }
    print_optional_text(job, out, key, buf_text(&list));
    buf_deinit(&list);
}

static void print_differing_voters(struct admin_job *job, struct buf *out)
{
    struct buf voters = {0};

    inspect_differing_voters(job->view.replica, &voters);
    print_optional_text(job, out, "voters_differ", buf_text(&voters));
    buf_deinit(&voters);
}

static void print_server_list(struct admin_job *job, struct buf *out,
                              const char *key, uint64_t members)
{
    struct buf list = {0};

    if (may_list_members(job)) {
        inspect_format_servers(job->view.replica, members, &list);
    }
    print_optional_text(job, out, key, buf_text(&list));
    buf_deinit(&list);
}

static void print_dispute(struct admin_job *job, struct buf *out)
{
    const struct inspect_dispute dispute = inspect_dispute(job->view.replica);

    if (dispute.parties != 0) {
        print_number_field(job, out, "data_disputed", 1);
        print_server_list(job, out, "disputed_servers", dispute.parties);
        print_server_list(job, out, "corrupt_servers", dispute.corrupt);
    }
}

static void print_competing_leader(struct admin_job *job, struct buf *out)
{
    if (inspect_competing_leader(job->view.replica) != 0) {
        print_number_field(job, out, "competing_leader", 1);
    }
}

static void print_lags(struct admin_job *job, struct buf *out)
{
    struct buf lags = {0};
    uint64_t limit_ms = inspect_format_lags(job->view.replica, &lags);

    if (lags.len > 0 && may_list_members(job)) {
        print_optional_text(job, out, "learner_lag_ms", buf_text(&lags));
        print_number_field(job, out, "lag_limit_ms", limit_ms);
    }
    buf_deinit(&lags);
}

/* Prints the evidence from which 'corral status' predicts whether a failover
 * would succeed. */
static void print_voter_status(struct admin_job *job,
                               const struct inspect_server *server,
                               struct buf *out)
{
    struct zab_voter_status status = inspect_voter_status(job->view.replica);

    print_server_list(job, out, "connected_voters", status.connected);
    print_server_list(job, out, "synced_voters", status.up);
    if (server->role == ZAB_LEADING && !server->standalone) {
        print_number_field(job, out, "voters",
                           (uint64_t)__builtin_popcountll(status.voters));
        print_number_field(job, out, "voters_up",
                           (uint64_t)__builtin_popcountll(status.up));
        print_number_field(job, out, "tolerated_failures",
                           status.tolerated_failures);
    }
}

/* Prints the values by which an election would rank this server's data, unless
 * the data is missing, incomplete or corrupt. */
static void print_data_position(struct admin_job *job,
                                const struct inspect_server *server,
                                struct buf *out)
{
    uint8_t id[PEER_CLUSTER_ID_SIZE];
    char cluster[40] = "", epoch[16] = "", zxid[24] = "";
    bool complete = inspect_cluster_id(job->view.replica, id) &&
                    job->view.wait_reason.code != WAIT_CODE_CORRUPT;

    if (complete) {
        (void)snprintf(cluster, sizeof(cluster), "%016" PRIx64 "%016" PRIx64,
                       bytes_load64(id), bytes_load64(id + 8));
        (void)snprintf(epoch, sizeof(epoch), "0x%" PRIx32, server->epoch);
        (void)snprintf(zxid, sizeof(zxid), "0x%" PRIx64, server->zxid_logged);
    }
    print_number_field(job, out, "data_complete", complete);
    if (server->corrupt) {
        print_number_field(job, out, "tree_corrupt", 1);
    }
    if (job->view.lockout_failed) {
        print_number_field(job, out, "lockout_failed", 1);
    }
    if (job->view.fresh_import) {
        print_number_field(job, out, "fresh_import", 1);
    }
    print_optional_text(job, out, "data_cluster_id", cluster);
    print_optional_text(job, out, "data_epoch", epoch);
    print_optional_text(job, out, "data_zxid", zxid);
}

static void print_lock_wait(struct admin_job *job, struct buf *out)
{
    int64_t left_ms = 0;
    uint64_t id = inspect_lock_wait(job->view.replica, &left_ms);
    char session[24] = "";

    if (id != 0) {
        (void)snprintf(session, sizeof(session), "0x%" PRIx64, id);
    }
    print_optional_text(job, out, "lock_wait_session", session);
    print_number_field(job, out, "lock_wait_ms", (uint64_t)left_ms);
}

static void print_archive_failure(struct admin_job *job, struct buf *out)
{
    struct archive_counts archive;

    archive_get_counts(&archive);
    print_optional_text(job, out, "archive_failure", archive.failure);
    print_number_field(job, out, "archive_lost", archive.lost);
    print_number_field(job, out, "archive_lost_time",
                       (uint64_t)archive.lost_time_ms);
}

/* Prints the learners of this server that are not members, as in
 * "4 10.0.0.4, 5 [fd00::5]". */
static void print_non_members(struct admin_job *job, struct buf *out)
{
    struct net_peer_info peer;
    struct buf list = {0};
    uint64_t count = 0;

    for (size_t i = 0; i < INSPECT_MEMBERS_MAX; i++) {
        const char *address = peer.non_member_address;

        if (loop_peer_info(job->loop, i, &peer) && address[0] != '\0') {
            buf_printf(&list, "%s%" PRIu64 " %.*s", count++ > 0 ? ", " : "",
                       server_number(peer.id),
                       (int)(strrchr(address, ':') - address), address);
        }
    }
    print_number_field(job, out, "non_members", count);
    print_optional_text(job, out, "non_member_list",
                        may_identify_servers(job) ? buf_text(&list) : "");
    buf_deinit(&list);
}

bool admin_health(struct admin_job *job, struct buf *out)
{
    static const char *const advice[] = {[ZAB_ADVICE_UNSURE] = "unsure",
                                         [ZAB_ADVICE_STAY] = "stay",
                                         [ZAB_ADVICE_MOVE] = "move"};
    const struct config *config = job->view.config;
    struct inspect_server server;

    admin_inspect_server(job, &server);
    print_number_field(
        job, out, "server",
        job->view.membership->ensemble ? server_number(config->my_id) : 0);
    print_wait_reason(job, out);
    print_number_field(job, out, "disk_free_bytes", job->view.disk_free_bytes);
    print_number_field(job, out, "disk_low", server.disk_low ? 1 : 0);
    print_number_field(job, out, "disk_slow", server.disk_slow ? 1 : 0);
    print_number_field(job, out, "disk_hangs", server.disk_hangs ? 1 : 0);
    print_number_field(job, out, "disk_sync_latency_ms",
                       server.disk_sync_latency_ms);
    print_optional_text(job, out, "client_advice",
                        advice[server.client_advice]);
    print_number_field(job, out, "memory_low",
                       server.tree_memory_max != 0 &&
                               server.tree_memory >= server.tree_memory_max
                           ? 1
                           : 0);
    print_number_field(job, out, "limits_open", server.limits_open ? 1 : 0);
    if (server.root_open) {
        print_number_field(job, out, "root_open", 1);
    }
    /* On a client port, the query's own connection would distort the result. */
    if (job->for_operator) {
        print_number_field(job, out, "connections_full",
                           job->view.clients_full);
    }
    print_number_field(job, out, "sync_ms", (uint64_t)job->view.disk_sync_ms);
    print_number_field(job, out, "looks", job->view.looks);
    print_number_field(job, out, "rejoins", job->view.rejoins);
    print_number_field(job, out, "leader_changes", job->view.leader_changes);
    print_number_field(job, out, "uptime_ms", (uint64_t)server.uptime_ms);
    print_number_field(job, out, "members_absent",
                       count_absent_members(job, &server));
    print_voter_status(job, &server, out);
    print_lags(job, out);
    print_differing_voters(job, out);
    print_data_position(job, &server, out);
    print_lock_wait(job, out);
    print_dispute(job, out);
    print_competing_leader(job, out);
    print_number_field(job, out, "damaged", job->view.store.damaged);
    print_number_field(job, out, "lost", job->view.store.lost);
    print_archive_failure(job, out);
    print_number_field(job, out, "backup_time",
                       (uint64_t)server.backup_time_ms);
    print_non_members(job, out);
    print_mismatch(job, out, "auth_mismatch_servers", PEER_MISMATCH_SECRET);
    print_mismatch(job, out, "port_mismatch_servers", PEER_MISMATCH_PORTS);
    print_mismatch(job, out, "version_mismatch_servers", PEER_MISMATCH_VERSION);
    print_number_field(job, out, "clients_loopback_only",
                       loop_clients_are_loopback_only(job->loop));
    if (config->quorum_secret_file != NULL ||
        config->quorum_secrets.count > 0) {
        print_number_field(job, out, "quorum_secret_shared",
                           job->view.quorum_secret_shared);
    }
    if (job->view.uses_tls) {
        print_certificates(job, out);
    }
    /* /v1/history and /commands/monitor provide the history's status as
     * JSON. */
    if (!job->as_json) {
        health_print_history(&job->view.history, out);
    }
    print_members(job, out);
    return true;
}
