/* Implements the health checks. /livez and /readyz follow the Kubernetes
 * conventions: they return "ok" with status 200, or the failed checks with
 * status 503. The parameter ?verbose lists every check, and ?exclude=NAME skips
 * one. */
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "base/array_size.h"
#include "server/admin/mntr.h"
#include "server/config/config.h"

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
    if (server->disk_behind) {
        (void)snprintf(check->problem, sizeof(check->problem),
                       "the disk is not responding");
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
