/* Collects the server's metrics for mntr, /commands/monitor and /metrics. */
#include <dirent.h>
#include <stdio.h>
#include <string.h>
#include <sys/resource.h>

#include "base/array_size.h"
#include "base/mem.h"
#include "server/admin/mntr.h"
#include "server/config/config.h"

#define TIMES_MS 60000

static void update_recent_histograms(struct admin_job *job,
                                     const struct inspect_server *server)
{
    struct admin_state *state = loop_admin_state(job->loop);
    const struct histogram *all[] = {[TIMES_READS] = server->reads,
                                     [TIMES_WRITES] = server->writes,
                                     [TIMES_COMMITS] = server->commits,
                                     [TIMES_SYNCS] = &job->view.store.sync_us};
    int64_t now_ms = loop_now_ms(job->loop);
    bool copy = now_ms - state->times_copied_ms >= TIMES_MS;

    for (size_t i = 0; i < TIMES_COUNT; i++) {
        struct admin_times *times = &state->times[i];

        if (copy) {
            times->older = times->newer;
            times->newer = *all[i];
        }
        times->recent = histogram_since(all[i], &times->older);
    }
    if (copy) {
        state->times_copied_ms = now_ms;
    }
}

static uint64_t count_open_files(void)
{
    DIR *dir = opendir("/proc/self/fd");
    uint64_t count = 0;

    if (dir == NULL) {
        return 0;
    }
    /* NOLINTNEXTLINE(concurrency-mt-unsafe): the stream is ours alone */
    while (readdir(dir) != NULL) {
        count++;
    }
    (void)closedir(dir); /* The directory was only read. */
    /* Exclude ".", ".." and the descriptor of the directory itself. */
    return count > 3 ? count - 3 : 0;
}

static void add_descriptor_metrics(const struct admin_job *job,
                                   struct metrics *to)
{
    struct rlimit limit = {0, 0};
    size_t conns = job->view.clients;

    (void)getrlimit(RLIMIT_NOFILE, &limit); /* On failure, the limit stays 0. */
    metric(to, METRIC_max_file_descriptor_count, (uint64_t)limit.rlim_cur);
    /* With many connections, report their number as an estimate, because
     * counting thousands of descriptors is slow and the other files are
     * negligible. */
    metric(to, METRIC_open_file_descriptor_count,
           conns > 1000 ? conns : count_open_files());
}

static void add_server_metrics(struct admin_job *job,
                               const struct inspect_server *server,
                               struct metrics *to)
{
    metric_decimal(to, METRIC_avg_latency, server->latency_ms_avg);
    metric(to, METRIC_max_latency, server->latency_ms_max);
    metric(to, METRIC_min_latency, server->latency_ms_min);
    metric(to, METRIC_packets_received, server->received);
    metric(to, METRIC_packets_sent, server->sent);
    metric(to, METRIC_num_alive_connections, job->view.clients);
    metric(to, METRIC_outstanding_requests, server->outstanding);
    metric(to, METRIC_znode_count, server->znodes);
    metric(to, METRIC_watch_count, server->watches);
    metric(to, METRIC_ephemerals_count, server->ephemerals);
    metric(to, METRIC_approximate_data_size, server->data_size);
    add_descriptor_metrics(job, to);
    if (!server->standalone && server->role == ZAB_LEADING) {
        mntr_write_learners(server, to);
    } else if (server->role == ZAB_FOLLOWING &&
               job->view.config->observer_port != 0) {
        metric(to, METRIC_synced_observers, server->synced_observers);
    }
    metric(to, METRIC_global_sessions, server->sessions);
    metric(to, METRIC_local_sessions, server->local_sessions);
    metric(to, METRIC_auth_failed_count, server->auth_failed);
    metric(to, METRIC_uptime, (uint64_t)server->uptime_ms);
    metric(to, METRIC_connection_rejected,
           server->connections_refused + job->view.client_counts.rejected);
    metric(to, METRIC_stale_sessions_expired, server->sessions_expired);
}

/* Writes the traffic metrics. They are written even on a standalone server,
 * because Zabbix's template for ZooKeeper expects them from every server. */
static void add_traffic_metrics(const struct inspect_server *server,
                                struct metrics *to)
{
    metric(to, METRIC_bytes_received_count, server->traffic.bytes_received);
    metric(to, METRIC_connection_drop_count,
           server->traffic.connections_dropped);
    metric(to, METRIC_connection_revalidate_count, server->traffic.resumes);
    metric(to, METRIC_revalidate_count, server->traffic.learner_resumes);
    /* In an ensemble, mntr_write_peers() writes these metrics. */
    if (server->standalone) {
        metric(to, METRIC_looking_count, 0);
        metric(to, METRIC_commit_count, server->zab.commits);
        metric(to, METRIC_diff_count, 0);
        metric(to, METRIC_snap_count, 0);
    }
}

static void add_error_metrics(const struct loop_view *view,
                              const struct inspect_traffic *traffic,
                              struct metrics *to)
{
    const struct net_counts *sockets = &view->client_counts;

    metric(to, METRIC_digest_mismatches_count, view->digest_mismatches);
    metric(to, METRIC_unrecoverable_error_count, view->fatal_errors);
    metric(to, METRIC_request_throttle_wait_count, traffic->throttled);
    metric(to, METRIC_large_requests_rejected, sockets->oversized_requests);
    metric(to, METRIC_stale_requests_dropped, traffic->stale_dropped);
    metric(to, METRIC_sessionless_connections_expired,
           sockets->handshake_timeouts);
    metric(to, METRIC_ensemble_auth_fail, traffic->wrong_ensemble);
    metric(to, METRIC_outstanding_tls_handshake, sockets->tls_pending);
    metric(to, METRIC_unsuccessful_handshake, sockets->tls_failed);
}

static void add_memory_metrics(const struct memory_monitor *memory,
                               struct metrics *to)
{
    const struct memory_budget *budget = &memory->budget;

    metric(to, METRIC_corral_memory_max_bytes, budget->total);
    metric(to, METRIC_corral_memory_used_bytes, memory->used);
    metric(to, METRIC_corral_memory_pressure, memory->pressure);
    metric(to, METRIC_corral_memory_connections_max_bytes,
           memory->connections_max);
    metric(to, METRIC_corral_memory_http_max_bytes, budget->http);
    metric(to, METRIC_corral_memory_writes_max_bytes, budget->writes);
    metric(to, METRIC_corral_memory_backlog_max_bytes, budget->backlog);
    metric(to, METRIC_corral_memory_checkpoint_max_bytes, budget->checkpoint);
    metric(to, METRIC_corral_memory_replay_max_bytes, budget->replay);
    metric(to, METRIC_corral_memory_missed_events_max_bytes,
           budget->missed_events);
    metric(to, METRIC_corral_memory_history_index_max_bytes,
           budget->history_index);
    metric(to, METRIC_corral_memory_history_queries_max_bytes,
           budget->history_queries);
    metric(to, METRIC_corral_memory_restore_max_bytes, budget->restore);
}

static void add_resource_metrics(const struct admin_job *job,
                                 const struct inspect_server *server,
                                 struct metrics *to)
{
    struct archive_counts archive;
    const struct store_stats *stats = &job->view.store;
    const struct net_memory *memory = &job->view.client_memory;
    struct metric_times syncs = {
        .all = &stats->sync_us,
        .recent = &loop_admin_state(job->loop)->times[TIMES_SYNCS].recent,
        .unit_ms = 0.001,
        .max = &stats->sync_us_max};

    metric_times(to, METRIC_fsynctime, &syncs);
    metric_summary(to, METRIC_snapshottime, &server->checkpoint_ms);
    /* The following metrics are specific to Corral. */
    metric(to, METRIC_data_dir_bytes, stats->data_bytes);
    metric(to, METRIC_log_dir_bytes, stats->log_bytes);
    metric(to, METRIC_bytes_written, stats->bytes_written);
    metric(to, METRIC_disk_free_bytes, job->view.disk_free_bytes);
    metric(to, METRIC_disk_low, server->disk_low ? 1 : 0);
    metric(to, METRIC_disk_slow, server->disk_slow ? 1 : 0);
    metric(to, METRIC_corral_disk_hangs, server->disk_hangs ? 1 : 0);
    metric(to, METRIC_corral_unstored_bytes, server->unstored_bytes);
    metric(to, METRIC_disk_sync_latency_ms, server->disk_sync_latency_ms);
    metric(to, METRIC_tree_memory_bytes, server->tree_memory);
    metric(to, METRIC_tree_memory_max_bytes, server->tree_memory_max);
    add_memory_metrics(&job->view.memory, to);
    metric(to, METRIC_lost_writes, stats->lost != 0 ? 1 : 0);
    metric(to, METRIC_corral_data_disputed,
           inspect_dispute(job->view.replica).parties != 0 ? 1 : 0);
    metric(to, METRIC_disk_ops_queued, job->view.disk_queued);
    metric(to, METRIC_checkpoints, server->checkpoints);
    metric(to, METRIC_long_lists, server->long_lists);
    metric(to, METRIC_client_memory_bytes, memory->held);
    metric(to, METRIC_client_memory_max_bytes, memory->held_max);
    metric(to, METRIC_client_memory_closed, memory->closed);
    metric(to, METRIC_slow_steps, job->view.slow_steps);
    metric(to, METRIC_audit_lines_lost, job->view.audit_lost);
    if (job->view.uses_tls) {
        int days = job->view.certificate_days;

        metric(to, METRIC_certificate_days_left, days < 0 ? 0 : (uint64_t)days);
    }
    archive_get_counts(&archive);
    metric(to, METRIC_archive_waiting, archive.waiting);
    metric(to, METRIC_archive_failing, archive.failure[0] != '\0');
    metric(to, METRIC_archive_lost, archive.lost);
}

/* As in ZooKeeper, one counter covers all variants of an operation. */
static void add_request_counts(const struct inspect_server *server,
                               struct metrics *to)
{
    bool counted[CLIENT_OPS_COUNT] = {false};
    uint64_t total = 0;

    for (size_t row = 0; row < CLIENT_OPS_COUNT; row++) {
        const char *counter = client_ops[row].counter;
        uint64_t count = 0;
        char text[64];

        if (counter[0] == '\0' || counted[row]) {
            continue;
        }
        for (size_t i = row; i < CLIENT_OPS_COUNT; i++) {
            if (strcmp(client_ops[i].counter, counter) == 0) {
                counted[i] = true;
                count += server->ops[i];
            }
        }
        total += count;
        metric_instance(to, METRIC_op_count_ID, counter, (int64_t)count);
        (void)snprintf(text, sizeof(text), "op=\"%s\"", counter);
        metric_labelled(to, METRIC_corral_requests, text, (double)count);
    }
    metric(to, METRIC_op_count_total, total);
}

static void add_latency_metrics(struct admin_job *job,
                                const struct inspect_server *server,
                                struct metrics *to)
{
    struct admin_times *times = loop_admin_state(job->loop)->times;
    const struct {
        enum metric_id id;
        const struct histogram *all, *recent;
    } kinds[] = {
        {METRIC_readlatency, server->reads, &times[TIMES_READS].recent},
        {METRIC_updatelatency, server->writes, &times[TIMES_WRITES].recent},
        {METRIC_propagation_latency, server->commits,
         &times[TIMES_COMMITS].recent},
    };

    for (size_t i = 0; i < ARRAY_SIZE(kinds); i++) {
        metric_times(to, kinds[i].id,
                     &(struct metric_times){.all = kinds[i].all,
                                            .recent = kinds[i].recent,
                                            .unit_ms = 1,
                                            .percentiles = true});
    }
}

/* Writes all metrics. Some monitoring tools, such as Apache's scripts for
 * Nagios, Cacti and Ganglia, read only 2,048 bytes. The metrics that they need
 * therefore come before the lists that grow with the ensemble and its
 * quotas. */
void mntr_write_metrics(struct admin_job *job,
                        const struct inspect_server *server, struct metrics *to)
{
    struct buf version = {0};

    update_recent_histograms(job, server);
    admin_version(&version);
    metric_text(to, METRIC_version, buf_text(&version));
    buf_deinit(&version);
    mntr_write_server_state(server, to);
    add_server_metrics(job, server, to);
    if (!server->standalone) {
        mntr_write_peers(job, server, to);
    }
    /* Skip the pass over all quotas if the format omits them. */
    if (to->format != METRICS_SCRAPE) {
        mntr_write_quotas(job, to);
    }
    add_traffic_metrics(server, to);
    add_error_metrics(&job->view, &server->traffic, to);
    add_resource_metrics(job, server, to);
    mntr_write_history(&job->view.history, to);
    add_request_counts(server, to);
    add_latency_metrics(job, server, to);
}

bool admin_mntr(struct admin_job *job, struct buf *out)
{
    struct metrics to = {.format =
                             job->as_json ? METRICS_MONITOR : METRICS_MNTR,
                         .out = out,
                         .json = &job->json};
    struct inspect_server server;

    admin_inspect_server(job, &server);
    mntr_write_metrics(job, &server, &to);
    return true;
}
