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
            to, "process_cpu_seconds_total",
            (double)(usage.ru_utime.tv_sec + usage.ru_stime.tv_sec) +
                (double)(usage.ru_utime.tv_usec + usage.ru_stime.tv_usec) /
                    1e6);
    }
    if (file != NULL) {
        if (fscanf(file, "%" SCNu64 " %" SCNu64, &pages, &resident) == 2) {
            uint64_t page = (uint64_t)sysconf(_SC_PAGESIZE);

            metric(to, "process_virtual_memory_bytes", pages * page);
            metric(to, "process_resident_memory_bytes", resident * page);
        }
        (void)fclose(file); /* The file was only read. */
    }
    (void)getrlimit(RLIMIT_NOFILE, &files); /* On failure, the limit stays 0. */
    metric(to, "process_max_fds", (uint64_t)files.rlim_cur);
    metric_decimal(to, "process_start_time_seconds",
                   (double)(clock_wall_ms() - server->uptime_ms) / 1000);
}

static void add_corral_metrics(const struct inspect_server *server,
                               struct metrics *to)
{
    char role[32];

    metric_labelled(to, "corral_build", admin_version_labels, 1);
    metric(to, "corral_serving", server->serving ? 1 : 0);
    metric(to, "corral_members", server->members);
    (void)snprintf(role, sizeof(role), "role=\"%s\"", admin_mode(server));
    metric_labelled(to, "corral_role", role, 1);
}

static void print_histograms(const struct admin_job *job,
                             const struct inspect_server *server,
                             struct buf *out)
{
    const struct metric_histogram all[] = {
        {.name = "corral_request_duration_seconds",
         .labels = "kind=\"read\"",
         .help =
             "Request latency in seconds, measured with millisecond resolution",
         .values = server->reads,
         .unit_s = 1e-3},
        {.name = "corral_request_duration_seconds",
         .labels = "kind=\"write\"",
         .values = server->writes,
         .unit_s = 1e-3},
        {.name = "corral_write_step_seconds",
         .labels = "step=\"proposed\"",
         .help = "Time in seconds from the arrival of a client write to each "
                 "processing stage, measured with millisecond resolution",
         .values = &server->steps[INSPECT_PROPOSED],
         .unit_s = 1e-3},
        {.name = "corral_write_step_seconds",
         .labels = "step=\"synced\"",
         .values = &server->steps[INSPECT_SYNCED],
         .unit_s = 1e-3},
        {.name = "corral_write_step_seconds",
         .labels = "step=\"committed\"",
         .values = &server->steps[INSPECT_COMMITTED],
         .unit_s = 1e-3},
        {.name = "corral_write_step_seconds",
         .labels = "step=\"answered\"",
         .values = &server->steps[INSPECT_ANSWERED],
         .unit_s = 1e-3},
        {.name = "corral_commit_duration_seconds",
         .labels = "",
         .help = "Time in seconds from the proposal of a write until this "
                 "server applies it, measured with millisecond resolution",
         .values = server->commits,
         .unit_s = 1e-3},
        {.name = "corral_fsync_duration_seconds",
         .labels = "",
         .help = "Disk sync latency in seconds",
         .values = &job->view.store.sync_us,
         .unit_s = 1e-6},
    };

    for (size_t i = 0; i < ARRAY_SIZE(all); i++) {
        metrics_print_histogram(&all[i], out);
    }
}

bool admin_scrape(struct admin_job *job, struct buf *out)
{
    struct metrics to = {.format = METRICS_SCRAPE};
    struct inspect_server server;

    admin_inspect_server(job, &server);
    mntr_write_metrics(job, &server, &to);
    add_corral_metrics(&server, &to);
    add_process_metrics(&server, &to);
    metrics_print(&to, out);
    print_histograms(job, &server, out);
    return true;
}
