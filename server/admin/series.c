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
         "Mean time from a request to its answer, in ms; srst begins anew"),
    SAME("max_latency", GAUGE,
         "Longest time from a request to its answer, in ms"),
    SAME("min_latency", GAUGE,
         "Shortest time from a request to its answer, in ms"),
    SAME("packets_received", GAUGE, "Packets from clients; srst begins anew"),
    SAME("packets_sent", GAUGE, "Packets to clients; srst begins anew"),
    SAME("num_alive_connections", GAUGE, "Connections of clients"),
    SAME("outstanding_requests", GAUGE,
         "Requests that were taken and are not answered yet"),
    SAME("znode_count", UNTYPED, "Nodes of the tree"),
    SAME("watch_count", UNTYPED,
         "Watches that clients of this server have set"),
    SAME("ephemerals_count", UNTYPED, "Ephemeral nodes"),
    SAME("approximate_data_size", GAUGE, "Bytes of all paths and data"),
    SAME("max_file_descriptor_count", UNTYPED,
         "File descriptors that this process may open"),
    SAME("open_file_descriptor_count", UNTYPED,
         "File descriptors that are open"),
    SAME("learners", GAUGE, "Leader: servers that are connected to it"),
    SAME("synced_followers", GAUGE, "Leader: followers that have its history"),
    SAME("synced_non_voting_followers", GAUGE,
         "Leader: followers without a vote"),
    SAME("synced_observers", GAUGE,
         "Observers that have the history of this leader or follower"),
    SAME("pending_syncs", GAUGE, "Leader: sync requests without an answer"),
    SAME("global_sessions", GAUGE, "Sessions of the ensemble"),
    SAME("local_sessions", GAUGE, "Sessions that only this server knows"),
    SAME("auth_failed_count", UNTYPED, "Credentials that were refused"),
    SAME("uptime", GAUGE, "Time since the start, in ms"),
    SAME("connection_rejected", UNTYPED, "Handshakes that were refused"),
    SAME("bytes_received_count", UNTYPED, "Bytes received from clients"),
    SAME("connection_drop_count", UNTYPED,
         "Client connections that ended without closing their session"),
    SAME("connection_revalidate_count", UNTYPED,
         "Requests of clients to resume a session"),
    SAME("revalidate_count", UNTYPED,
         "Leader: requests to resume a session that other servers forwarded"),
    SAME("stale_sessions_expired", UNTYPED, "Sessions that expired"),
    SAME("quorum_size", GAUGE, "Voters of the ensemble"),
    SAME("looking_count", UNTYPED, "How often this server looked for a leader"),
    SAME("election_time", SUMMARY, "Time to find a leader, in ms"),
    SAME("unavailable_time", SUMMARY, "Time without serving, in ms"),
    SAME("proposal_count", UNTYPED, "Leader: transactions proposed"),
    SAME("commit_count", UNTYPED, "Leader: transactions committed"),
    SAME("learner_proposal_received_count", UNTYPED,
         "Proposals received from a leader"),
    SAME("learner_commit_received_count", UNTYPED,
         "Commits received from a leader"),
    SAME("diff_count", UNTYPED, "Learners that were synced by transactions"),
    SAME("snap_count", UNTYPED, "Learners that were synced by a copy"),
    SAME("leader_uptime", GAUGE,
         "Leader: time since it began to serve as one, in ms"),
    SAME("last_proposal_size", GAUGE,
         "Leader: size of the last proposal in bytes, or -1"),
    SAME("min_proposal_size", GAUGE,
         "Leader: size of the smallest proposal in bytes, or -1"),
    SAME("max_proposal_size", GAUGE,
         "Leader: size of the largest proposal in bytes, or -1"),
    SAME("fsynctime", SUMMARY, "Time of syncs of the disk, in ms"),
    SAME("snapshottime", SUMMARY, "Time to write a checkpoint, in ms"),
    SAME("readlatency", SUMMARY, "Time from a read to its answer, in ms"),
    SAME("updatelatency", SUMMARY, "Time from a write to its answer, in ms"),
    SAME("propagation_latency", SUMMARY,
         "Time from the proposal of a write to its delivery here, in ms"),
    SAME("op_count_total", COUNTER, "Requests that were answered"),
    OURS("corral_requests", "corral_requests_total", COUNTER,
         "Requests that were answered, by operation"),
    SAME("corral_serving", GAUGE, "1 while this server answers clients"),
    SAME("corral_role", GAUGE, "1 for the role that this server has"),
    OURS("corral_build", "corral_build_info", GAUGE,
         "1, with the versions of Corral and of the ZooKeeper that it stands "
         "for"),
    SAME("corral_members", GAUGE, "Servers of the ensemble, with observers"),
    SAME("corral_epoch", GAUGE, "Epoch of the history"),
    SAME("corral_leader_id", GAUGE, "Number of the leader, or 0"),
    OURS("corral_trunc_count", "corral_truncated_learners_total", COUNTER,
         "Learners whose log was cut to fit"),
    OURS_MS("corral_sync_time", "corral_sync_seconds", SUMMARY,
            "Time from finding a leader to serving"),
    SAME("corral_peer_synced", GAUGE,
         "Leader: 1 if the server has its history"),
    SAME("corral_peer_lag", GAUGE,
         "Leader: proposals that the server has not acknowledged"),
    OURS_MS("corral_peer_heard_ms", "corral_peer_heard_seconds", GAUGE,
            "Leader: time since the last message of the server"),
    SAME("corral_peer_election_link", GAUGE,
         "1 while the link for elections is up"),
    SAME("corral_peer_quorum_link", GAUGE,
         "1 while the link between leader and learner is up"),
    SAME("corral_peer_version", GAUGE, "Version of the protocol on the link"),
    SAME("corral_peer_unsent_bytes", GAUGE, "Bytes that wait for the link"),
    OURS("corral_peer_bytes_received", "corral_peer_received_bytes_total",
         COUNTER, "Bytes received from the server"),
    OURS("corral_peer_bytes_sent", "corral_peer_sent_bytes_total", COUNTER,
         "Bytes sent to the server"),
    OURS("corral_peer_connects", "corral_peer_connects_total", COUNTER,
         "How often a link came up"),
    OURS("corral_peer_refused", "corral_peer_refused_total", COUNTER,
         "How often a link was refused"),
    OURS("data_dir_bytes", "corral_data_dir_bytes", GAUGE,
         "Size of the data directory"),
    OURS("log_dir_bytes", "corral_log_dir_bytes", GAUGE,
         "Size of the log directory"),
    OURS("bytes_written", "corral_written_bytes_total", COUNTER,
         "Bytes written to disk"),
    OURS("disk_free_bytes", "corral_disk_free_bytes", GAUGE,
         "Free space of the disk that has least"),
    OURS("disk_low", "corral_disk_low", GAUGE,
         "1 while writes are refused because the disk is full"),
    OURS("disk_ops_queued", "corral_disk_queued", GAUGE,
         "Operations that wait for the disk"),
    OURS("checkpoints", "corral_checkpoints_total", COUNTER,
         "Checkpoints taken"),
    OURS("long_lists", "corral_long_lists", GAUGE,
         "Lists of children that are near replySizeMax"),
    OURS("client_memory_bytes", "corral_client_memory_bytes", GAUGE,
         "Memory that clients make the server hold"),
    OURS("client_memory_max_bytes", "corral_client_memory_max_bytes", GAUGE,
         "Limit of that memory"),
    OURS("client_memory_closed", "corral_client_memory_closed_total", COUNTER,
         "Connections closed because of that limit"),
    OURS("slow_steps", "corral_slow_steps_total", COUNTER,
         "Steps of the event loop that took over 20 ms"),
    OURS("audit_lines_lost", "corral_audit_lines_lost_total", COUNTER,
         "Lines that the audit log lacks"),
    OURS("certificate_days_left", "corral_certificate_days_left", GAUGE,
         "Days until the first certificate of this server ends"),
    OURS("archive_waiting", "corral_archive_waiting_segments", GAUGE,
         "Finished segments of the log that archiveDir does not have yet"),
    OURS("archive_lost", "corral_archive_lost_segments_total", COUNTER,
         "Segments given up, as archiveDir took none for too long"),
    SAME("corral_history_paused", GAUGE,
         "1 while the history keeps no changes, though it should"),
    SAME("corral_history_bytes", GAUGE, "Size of the history"),
    SAME("corral_history_max_bytes", GAUGE,
         "Limit of that size; 0: the history is off"),
    SAME("corral_history_reach_seconds", GAUGE,
         "Time since the history's oldest chapter began"),
    SAME("corral_history_unbroken_seconds", GAUGE,
         "Time for which the history has every change, up to now"),
    SAME("corral_history_gaps", GAUGE, "Gaps between the history's chapters"),
    SAME("corral_history_unindexed", GAUGE,
         "Transactions that the history's index does not have yet"),
    OURS("corral_history_rebuilds", "corral_history_rebuilds_total", COUNTER,
         "Damaged indexes of the history that were built again"),
    SAME("process_cpu_seconds_total", COUNTER, "CPU time of the process"),
    SAME("process_start_time_seconds", GAUGE,
         "When the process started, since 1970"),
    SAME("process_resident_memory_bytes", GAUGE, "Memory of the process"),
    SAME("process_virtual_memory_bytes", GAUGE, "Address space of the process"),
    SAME("process_max_fds", GAUGE, "File descriptors that may be open"),
};

/* Defines the request counter op_count_NAME for the given opcodes. */
#define OP(name, ...)                                     \
    {                                                     \
        SAME("op_count_" name, UNTYPED,                   \
             "Requests of this kind that were answered"), \
        {                                                 \
            __VA_ARGS__                                   \
        }                                                 \
    }

const struct op_series op_series[] = {
    OP("add_watch", ZK_OP_ADD_WATCH),
    OP("check", ZK_OP_CHECK, ZK_OP_CHECK_STAT),
    OP("check_watches", ZK_OP_CHECK_WATCHES),
    OP("close_session", ZK_OP_CLOSE_SESSION),
    OP("create", ZK_OP_CREATE, ZK_OP_CREATE2, ZK_OP_CREATE_CONTAINER,
       ZK_OP_CREATE_TTL),
    OP("create_session", ZK_OP_CREATE_SESSION),
    OP("delete", ZK_OP_DELETE, ZK_OP_DELETE_CONTAINER),
    OP("exists", ZK_OP_EXISTS),
    OP("find", ZK_OP_FIND),
    OP("get_acl", ZK_OP_GET_ACL),
    OP("get_all_children_number", ZK_OP_GET_ALL_CHILDREN_NUMBER),
    OP("get_children", ZK_OP_GET_CHILDREN, ZK_OP_GET_CHILDREN2,
       ZK_OP_CHILDREN_PAGE),
    OP("get_data", ZK_OP_GET_DATA),
    OP("get_ephemerals", ZK_OP_GET_EPHEMERALS),
    OP("history", ZK_OP_HISTORY),
    OP("multi", ZK_OP_MULTI),
    OP("multi_read", ZK_OP_MULTI_READ),
    OP("ping", ZK_OP_PING),
    OP("reconfig", ZK_OP_RECONFIG),
    OP("remove_watches", ZK_OP_REMOVE_WATCHES),
    OP("set_acl", ZK_OP_SET_ACL),
    OP("set_data", ZK_OP_SET_DATA),
    OP("set_watches", ZK_OP_SET_WATCHES, ZK_OP_SET_WATCHES2),
    OP("sync", ZK_OP_SYNC),
    OP("who_am_i", ZK_OP_WHO_AM_I),
    {.series.name = NULL},
};

const struct series *series_find(const char *name)
{
    for (size_t i = 0; i < ARRAY_SIZE(table); i++) {
        if (strcmp(table[i].name, name) == 0) {
            return &table[i];
        }
    }
    for (const struct op_series *op = op_series; op->series.name != NULL;
         op++) {
        if (strcmp(op->series.name, name) == 0) {
            return &op->series;
        }
    }
    return NULL;
}
