/* Implements /metrics, which exports the metrics of mntr and some additional
 * ones for Prometheus. */
#include <inttypes.h>
#include <stdio.h>
#include <sys/resource.h>
#include <unistd.h>

#include "base/array_size.h"
#include "base/clock.h"
#include "server/admin/mntr.h"

static void add_process_metrics(const struct inspect_server *server,
                                struct metrics *to)
{
    struct rlimit files = {0, 0};
    struct rusage usage;
    FILE *file = fopen("/proc/self/statm", "re");
    uint64_t pages = 0, resident = 0;

    if (getrusage(RUSAGE_SELF, &usage) == 0) {
        metric_decimal(
            to, METRIC_process_cpu_seconds_total,
            (double)(usage.ru_utime.tv_sec + usage.ru_stime.tv_sec) +
                (double)(usage.ru_utime.tv_usec + usage.ru_stime.tv_usec) /
                    1e6);
    }
    if (file != NULL) {
        if (fscanf(file, "%" SCNu64 " %" SCNu64, &pages, &resident) == 2) {
            uint64_t page = (uint64_t)sysconf(_SC_PAGESIZE);

            metric(to, METRIC_process_virtual_memory_bytes, pages * page);
            metric(to, METRIC_process_resident_memory_bytes, resident * page);
        }
        (void)fclose(file); /* The file was only read. */
    }
    (void)getrlimit(RLIMIT_NOFILE, &files); /* On failure, the limit stays 0. */
    metric(to, METRIC_process_max_fds, (uint64_t)files.rlim_cur);
    metric_decimal(to, METRIC_process_start_time_seconds,
                   (double)(clock_wall_ms() - server->uptime_ms) / 1000);
}

static void add_corral_metrics(const struct inspect_server *server,
                               struct metrics *to)
{
    char role[32];

    metric_labelled(to, METRIC_corral_build, admin_version_labels, 1);
    metric(to, METRIC_corral_serving,
           server->serving && !server->corrupt ? 1 : 0);
    metric(to, METRIC_corral_members, server->members);
    (void)snprintf(role, sizeof(role), "role=\"%s\"", admin_mode(server));
    metric_labelled(to, METRIC_corral_role, role, 1);
}

/* The reasons are literals without quotes or backslashes, so they need no
 * escaping. The precision keeps the closing quote. */
static void add_disconnects(const struct net_disconnects *disconnects,
                            struct metrics *to)
{
    for (size_t i = 0; i < disconnects->count; i++) {
        char label[METRIC_LABELS_SIZE];

        (void)snprintf(label, sizeof(label), "reason=\"%.*s\"",
                       (int)(sizeof(label) - sizeof("reason=\"\"")),
                       disconnects->rows[i].reason);
        metric_labelled(to, METRIC_corral_client_disconnects_total, label,
                        (double)disconnects->rows[i].count);
    }
}

static void print_histograms(const struct admin_job *job,
                             const struct inspect_server *server,
                             struct buf *out)
{
    const struct metric_histogram all[] = {
        {METRIC_corral_request_duration_seconds, "kind=\"read\"",
         server->reads},
        {METRIC_corral_request_duration_seconds, "kind=\"write\"",
         server->writes},
        {METRIC_corral_write_step_seconds, "step=\"proposed\"",
         &server->steps[INSPECT_PROPOSED]},
        {METRIC_corral_write_step_seconds, "step=\"synced\"",
         &server->steps[INSPECT_SYNCED]},
        {METRIC_corral_write_step_seconds, "step=\"committed\"",
         &server->steps[INSPECT_COMMITTED]},
        {METRIC_corral_write_step_seconds, "step=\"answered\"",
         &server->steps[INSPECT_ANSWERED]},
        {METRIC_corral_commit_duration_seconds, "", server->commits},
        {METRIC_corral_fsync_duration_seconds, "", &job->view.store.sync_us},
    };

    metrics_print_histograms(all, ARRAY_SIZE(all), out);
}

bool admin_scrape(struct admin_job *job, struct buf *out)
{
    struct metrics to = {.format = METRICS_SCRAPE};
    struct inspect_server server;

    admin_inspect_server(job, &server);
    mntr_write_metrics(job, &server, &to);
    /* ZooKeeper's mntr has only statistics of this value, under other names. */
    metric(&to, METRIC_pending_session_queue_size, server.waiting);
    add_corral_metrics(&server, &to);
    add_disconnects(job->view.disconnects, &to);
    add_process_metrics(&server, &to);
    metrics_print(&to, out);
    print_histograms(job, &server, out);
    return true;
}
