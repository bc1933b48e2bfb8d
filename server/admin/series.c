/* Defines the Prometheus name, type and help text of each metric. ZooKeeper's
 * metrics keep the names of its Prometheus provider, so that existing
 * dashboards and alerts continue to work. Corral's own metrics follow the
 * Prometheus naming rules. Help texts refer to this server unless they say
 * otherwise. */
#include <string.h>

#include "base/array_size.h"
#include "server/admin/metrics.h"

#define SAME(name, type, help)             \
    {                                      \
        name, NULL, SERIES_##type, 0, help \
    }
#define OURS(name, scraped, type, help)       \
    {                                         \
        name, scraped, SERIES_##type, 0, help \
    }
#define OURS_MS(name, scraped, type, help)        \
    {                                             \
        name, scraped, SERIES_##type, 0.001, help \
    }

static const struct series table[] = {
    SAME("avg_latency", GAUGE,
         "Average request latency in milliseconds; reset by srst"),
    SAME("max_latency", GAUGE, "Maximum request latency in milliseconds"),
    SAME("min_latency", GAUGE, "Minimum request latency in milliseconds"),
    SAME("packets_received", GAUGE,
         "Number of packets received from clients; reset by srst"),
    SAME("packets_sent", GAUGE,
         "Number of packets sent to clients; reset by srst"),
    SAME("num_alive_connections", GAUGE, "Number of open client connections"),
    SAME("outstanding_requests", GAUGE,
         "Number of requests received but not yet answered"),
    SAME("znode_count", UNTYPED, "Number of znodes"),
    SAME("watch_count", UNTYPED,
         "Number of watches set by clients of this server"),
    SAME("ephemerals_count", UNTYPED, "Number of ephemeral znodes"),
    SAME("approximate_data_size", GAUGE,
         "Total size of all znode paths and data in bytes"),
    SAME("max_file_descriptor_count", UNTYPED,
         "Maximum number of open file descriptors"),
    SAME("open_file_descriptor_count", UNTYPED,
         "Number of open file descriptors"),
    SAME("learners", GAUGE,
         "Number of learners connected to this server (leader only)"),
    SAME("synced_followers", GAUGE,
         "Number of synchronized followers (leader only)"),
    SAME("synced_non_voting_followers", GAUGE,
         "Number of synchronized non-voting followers (leader only)"),
    SAME("synced_observers", GAUGE,
         "Number of observers synchronized with this leader or follower"),
    SAME("pending_syncs", GAUGE,
         "Number of pending sync requests (leader only)"),
    SAME("global_sessions", GAUGE, "Number of global sessions in the ensemble"),
    SAME("local_sessions", GAUGE, "Number of local sessions on this server"),
    SAME("auth_failed_count", UNTYPED,
         "Number of failed authentication attempts"),
    SAME("uptime", GAUGE, "Server uptime in milliseconds"),
    SAME("connection_rejected", UNTYPED,
         "Number of rejected client handshakes"),
    SAME("bytes_received_count", UNTYPED,
         "Number of bytes received from clients"),
    SAME("connection_drop_count", UNTYPED,
         "Number of client connections that were dropped without closing the "
         "session"),
    SAME("connection_revalidate_count", UNTYPED,
         "Number of client requests to resume a session"),
    SAME("revalidate_count", UNTYPED,
         "Number of session resume requests forwarded by other servers (leader "
         "only)"),
    SAME("stale_sessions_expired", UNTYPED, "Number of expired sessions"),
    SAME("quorum_size", GAUGE, "Number of voters in the ensemble"),
    SAME("looking_count", UNTYPED,
         "Number of times this server has started looking for a leader"),
    SAME("election_time", SUMMARY, "Leader election time in milliseconds"),
    SAME("unavailable_time", SUMMARY,
         "Time in milliseconds during which this server was not serving "
         "clients"),
    SAME("proposal_count", UNTYPED,
         "Number of proposed transactions (leader only)"),
    SAME("commit_count", UNTYPED,
         "Number of committed transactions (leader only)"),
    SAME("learner_proposal_received_count", UNTYPED,
         "Number of proposals received from a leader"),
    SAME("learner_commit_received_count", UNTYPED,
         "Number of commits received from a leader"),
    SAME("diff_count", UNTYPED,
         "Number of learner synchronizations from the transaction log"),
    SAME("snap_count", UNTYPED,
         "Number of learner synchronizations from a snapshot"),
    SAME("leader_uptime", GAUGE,
         "Time in milliseconds since this server began serving as the leader "
         "(leader only)"),
    SAME("last_proposal_size", GAUGE,
         "Size of the last proposal in bytes, or -1 if there was none (leader "
         "only)"),
    SAME("min_proposal_size", GAUGE,
         "Size of the smallest proposal in bytes, or -1 if there was none "
         "(leader only)"),
    SAME("max_proposal_size", GAUGE,
         "Size of the largest proposal in bytes, or -1 if there was none "
         "(leader only)"),
    SAME("fsynctime", SUMMARY, "Disk sync latency in milliseconds"),
    SAME("snapshottime", SUMMARY, "Time to write a checkpoint in milliseconds"),
    SAME("readlatency", SUMMARY, "Read latency in milliseconds"),
    SAME("updatelatency", SUMMARY, "Write latency in milliseconds"),
    SAME("propagation_latency", SUMMARY,
         "Time in milliseconds from the proposal of a write until this server "
         "applies it"),
    SAME("op_count_total", COUNTER, "Number of completed requests"),
    OURS("corral_requests", "corral_requests_total", COUNTER,
         "Number of completed requests by operation"),
    SAME("corral_serving", GAUGE,
         "Whether this server is serving clients (1) or not (0)"),
    SAME("corral_role", GAUGE,
         "Role of this server; the series for the current role is 1"),
    OURS("corral_build", "corral_build_info", GAUGE,
         "Always 1; the labels contain the Corral version and the compatible "
         "ZooKeeper version"),
    SAME("corral_members", GAUGE,
         "Number of servers in the ensemble, including observers"),
    SAME("corral_epoch", GAUGE, "Current leader epoch"),
    SAME("corral_leader_id", GAUGE,
         "Server ID of the leader, or 0 if there is no leader"),
    OURS("corral_trunc_count", "corral_truncated_learners_total", COUNTER,
         "Number of learner synchronizations that truncated the learner's log"),
    OURS_MS("corral_sync_time", "corral_sync_seconds", SUMMARY,
            "Time from finding a leader to serving clients"),
    SAME("corral_peer_synced", GAUGE,
         "Whether the peer is synchronized (1) or not (0) (leader only)"),
    SAME(
        "corral_peer_lag", GAUGE,
        "Number of proposals that the peer has not acknowledged (leader only)"),
    OURS_MS("corral_peer_heard_ms", "corral_peer_heard_seconds", GAUGE,
            "Time since the last message from the peer (leader only)"),
    SAME("corral_peer_election_link", GAUGE,
         "Whether the election connection to the peer is up (1) or not (0)"),
    SAME("corral_peer_quorum_link", GAUGE,
         "Whether the quorum connection to the peer is up (1) or not (0)"),
    SAME("corral_peer_version", GAUGE,
         "Protocol version negotiated with the peer"),
    SAME("corral_peer_unsent_bytes", GAUGE,
         "Number of bytes queued for sending to the peer"),
    OURS("corral_peer_bytes_received", "corral_peer_received_bytes_total",
         COUNTER, "Number of bytes received from the peer"),
    OURS("corral_peer_bytes_sent", "corral_peer_sent_bytes_total", COUNTER,
         "Number of bytes sent to the peer"),
    OURS("corral_peer_connects", "corral_peer_connects_total", COUNTER,
         "Number of connections established with the peer"),
    OURS("corral_peer_refused", "corral_peer_refused_total", COUNTER,
         "Number of refused connections with the peer"),
    OURS("data_dir_bytes", "corral_data_dir_bytes", GAUGE,
         "Size of the data directory in bytes"),
    OURS("log_dir_bytes", "corral_log_dir_bytes", GAUGE,
         "Size of the transaction log directory in bytes"),
    OURS("bytes_written", "corral_written_bytes_total", COUNTER,
         "Number of bytes written to disk"),
    OURS("disk_free_bytes", "corral_disk_free_bytes", GAUGE,
         "Free space in bytes on the data or log file system, whichever has "
         "less"),
    OURS(
        "disk_low", "corral_disk_low", GAUGE,
        "Whether writes are rejected because disk space is low (1) or not (0)"),
    OURS("disk_ops_queued", "corral_disk_queued", GAUGE,
         "Number of queued disk operations"),
    OURS("checkpoints", "corral_checkpoints_total", COUNTER,
         "Number of checkpoints written"),
    OURS("long_lists", "corral_long_lists", GAUGE,
         "Number of znodes whose list of children is close to replySizeMax"),
    OURS("client_memory_bytes", "corral_client_memory_bytes", GAUGE,
         "Memory held on behalf of clients in bytes"),
    OURS("client_memory_max_bytes", "corral_client_memory_max_bytes", GAUGE,
         "Limit on the memory held on behalf of clients in bytes "
         "(clientMemoryMax)"),
    OURS("client_memory_closed", "corral_client_memory_closed_total", COUNTER,
         "Number of connections closed because clientMemoryMax was reached"),
    OURS("slow_steps", "corral_slow_steps_total", COUNTER,
         "Number of event loop steps that took longer than 20 ms"),
    OURS("audit_lines_lost", "corral_audit_lines_lost_total", COUNTER,
         "Number of lines that could not be written to the audit log"),
    OURS("certificate_days_left", "corral_certificate_days_left", GAUGE,
         "Number of days until the earliest expiration of this server's "
         "certificates"),
    OURS("archive_waiting", "corral_archive_waiting_segments", GAUGE,
         "Number of completed log segments that have not yet been copied to "
         "archiveDir"),
    OURS("archive_lost", "corral_archive_lost_segments_total", COUNTER,
         "Number of log segments dropped because they could not be copied to "
         "archiveDir in time"),
    SAME("corral_history_paused", GAUGE,
         "Whether the history is enabled but not recording changes (1) or not "
         "(0)"),
    SAME("corral_history_bytes", GAUGE, "Size of the history in bytes"),
    SAME("corral_history_max_bytes", GAUGE,
         "Maximum size of the history in bytes, or 0 if the history is "
         "disabled"),
    SAME("corral_history_reach_seconds", GAUGE,
         "Retention window: the time since the start of the oldest history "
         "chapter"),
    SAME("corral_history_unbroken_seconds", GAUGE,
         "Length of the most recent period that the history covers without a "
         "gap"),
    SAME("corral_history_gaps", GAUGE, "Number of gaps in the history"),
    SAME("corral_history_unindexed", GAUGE,
         "Number of transactions not yet added to the history index"),
    OURS("corral_history_rebuilds", "corral_history_rebuilds_total", COUNTER,
         "Number of history indexes rebuilt because of corruption"),
    SAME("process_cpu_seconds_total", COUNTER,
         "Total CPU time used by the process in seconds"),
    SAME("process_start_time_seconds", GAUGE,
         "Start time of the process in seconds since the Unix epoch"),
    SAME("process_resident_memory_bytes", GAUGE,
         "Resident memory size in bytes"),
    SAME("process_virtual_memory_bytes", GAUGE, "Virtual memory size in bytes"),
    SAME("process_max_fds", GAUGE, "Maximum number of open file descriptors"),
};

/* The request counters, indexed like client_ops. */
static const struct series op_series[CLIENT_OPS_COUNT] = {
#define OP(id, number, text, lop, use, in, out, path, counter, ...) \
    SAME("op_count_" counter, UNTYPED,                              \
         "Number of completed requests of this type"),
#include "proto/client_ops.def"
};

const struct series *series_find(const char *name)
{
    for (size_t i = 0; i < ARRAY_SIZE(table); i++) {
        if (strcmp(table[i].name, name) == 0) {
            return &table[i];
        }
    }
    for (size_t i = 0; i < CLIENT_OPS_COUNT; i++) {
        if (strcmp(op_series[i].name, name) == 0) {
            return &op_series[i];
        }
    }
    return NULL;
}
