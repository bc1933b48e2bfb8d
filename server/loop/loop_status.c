/* Gives the administrative commands access to the state of the event loop and
 * of its components. All functions run on the loop's thread. */
#include <netinet/in.h>
#include <string.h>

#include "io/tls/tls.h"
#include "replica/inspect.h"
#include "server/certificates.h"
#include "server/clients/clients.h"
#include "server/disk/disk.h"
#include "server/disk/history_thread.h"
#include "server/log/audit.h"
#include "server/loop/loop_internal.h"
#include "server/loop_input.h"
#include "server/migrate/cluster.h"
#include "server/migrate/migrate.h"
#include "server/peers/peers.h"
#include "server/process/crash_record.h"
#include "server/web/web.h"

/* Adds the certificates of a listener, which may be NULL, to the view. */
static void view_certificates(const struct certificates *certificates,
                              struct loop_view *view)
{
    const struct tls_context *context =
        certificates != NULL ? certificates->current.accepts : NULL;
    const struct tls_revoked *revoked;
    int days;

    if (context == NULL) {
        return;
    }
    days = tls_context_days_left(context);
    if (!view->uses_tls || days < view->certificate_days) {
        view->certificate_days = days;
    }
    revoked = tls_context_revoked(context);
    if (!view->uses_tls || revoked->count < view->revoked_keys) {
        view->revoked_keys = revoked->count;
        view->revoked_keys_checksum = revoked->checksum;
    }
    if (view->certificates_rejected == NULL) {
        view->certificates_rejected = certificates_problem(certificates);
        view->revoked_keys_unlisted =
            view->certificates_rejected == config_tls_keys_unlisted;
    }
    view->crl_expired |= tls_context_crl_has_expired(context);
    view->uses_tls = true;
}

void loop_view(struct loop *loop, struct loop_view *view)
{
    struct store_space space;

    disk_space(loop->disk, &space);
    *view = (struct loop_view){
        .config = loop->config,
        .membership = loop->membership,
        .replica = loop->replica,
        .client_port = net_client_port(loop->clients),
        .clients = net_client_count(loop->clients),
        .clients_full = net_client_is_full(loop->clients),
        .memory = loop->memory,
        .disk_free_bytes = space.free_bytes,
        .disk_queued = disk_queued(loop->disk),
        .disk_slow = disk_slow_batches(loop->disk),
        .disk_sync_ms = disk_sync_ms(loop->disk),
        .slow_steps = loop->steps.slow,
        .fatal_errors = crash_record_counter(COUNTER_FATAL_ERRORS),
        .digest_mismatches = crash_record_counter(COUNTER_DIGEST_MISMATCHES),
        .fresh_import = inspect_is_fresh_import(loop->replica),
        .lockout_failed = loop->takeover.lockout_failed,
        .audit_lost = audit_lost_count(),
        .quorum_certificate_expired =
            net_peer_certificate_has_expired(loop->peers),
        .quorum_crl_expired = net_peer_crl_has_expired(loop->peers),
        .quorum_secret_shared = net_peer_secret_is_shared(loop->peers),
    };
    view_certificates(net_peer_certificates(loop->peers), view);
    view_certificates(net_client_certificates(loop->clients), view);
    view_certificates(web_certificates(loop->web), view);
    waiting_fill_view(&loop->waiting, loop->peers, loop->now_ms, view);
    net_client_get_memory_usage(loop->clients, &view->client_memory);
    net_client_get_counts(loop->clients, &view->client_counts);
    view->disconnects = net_client_disconnects(loop->clients);
    history_thread_status(loop->history, &view->history);
    store_stats(disk_store(loop->disk), &view->store);
}

void loop_client_address(const struct loop *loop, uint64_t conn_id, char *text,
                         size_t size)
{
    net_client_address(loop->clients, conn_id, text, size);
}

bool loop_peer_info(const struct loop *loop, size_t member_index,
                    struct net_peer_info *info)
{
    return net_peer_info(loop->peers, member_index, info);
}

static bool is_loopback(const struct sockaddr_storage *address)
{
    const struct sockaddr_in *four = (const void *)address;
    const struct sockaddr_in6 *six = (const void *)address;

    if (address->ss_family == AF_INET) {
        return ntohl(four->sin_addr.s_addr) >> IN_CLASSA_NSHIFT ==
               IN_LOOPBACKNET;
    }
    return IN6_IS_ADDR_LOOPBACK(&six->sin6_addr);
}

bool loop_clients_are_loopback_only(const struct loop *loop)
{
    struct sockaddr_storage address;
    size_t count = 0;
    bool tls_only;

    while (net_client_listener(loop->clients, count, &address, &tls_only)) {
        if (!is_loopback(&address)) {
            return false;
        }
        count++;
    }
    return count > 0 && net_peer_has_remote_member(loop->peers);
}

bool loop_migrate_view(const struct loop *loop, struct migrate_view *view)
{
    return migrate_get_status(loop->migrate, view);
}

const struct membership *loop_membership(const struct loop *loop)
{
    return loop->membership;
}

struct lineage loop_lineage(const struct loop *loop)
{
    return inspect_lineage(loop->replica);
}

enum lineage_relation loop_relation(const struct loop *loop,
                                    const struct lineage *theirs,
                                    bool same_cluster_id)
{
    return inspect_relation(loop->replica, theirs, same_cluster_id);
}

void loop_save_zookeeper_committed(const struct loop *loop, zxid_t zxid,
                                   uint64_t refused)
{
    takeover_save_committed(loop->config, zxid, refused);
}

zxid_t loop_load_zookeeper_committed(const struct loop *loop, uint64_t *refused)
{
    return takeover_load_committed(loop->config, refused);
}

bool loop_has_migrated(const struct loop *loop)
{
    uint8_t id[PEER_CLUSTER_ID_SIZE];

    /* Ignore the result, because the id is filled in even during recovery. */
    (void)inspect_cluster_id(loop->replica, id);
    return cluster_has_joined(id);
}

uint32_t loop_migration_attempt(const struct loop *loop)
{
    uint8_t id[PEER_CLUSTER_ID_SIZE];

    (void)inspect_cluster_id(loop->replica, id);
    return cluster_attempt(id);
}

int loop_run_migrate_command(struct loop *loop, struct slice order,
                             char why[LOOP_WHY_SIZE])
{
    return migrate_run_command(loop, loop->migrate, order, why);
}

void loop_join_cluster(struct loop *loop, const uint8_t *id)
{
    memcpy(loop->cluster_id, id, sizeof(loop->cluster_id));
    loop->joins = true;
    loop->shutdown.stopping = true;
}

void loop_count_digest_mismatch(void)
{
    crash_record_count(COUNTER_DIGEST_MISMATCHES);
}

struct admin_state *loop_admin_state(struct loop *loop)
{
    return &loop->admin;
}

int64_t loop_now_ms(const struct loop *loop)
{
    return loop->now_ms;
}
