/* Implements the snapshot, restore and shed_connections commands. The first two
 * only report that they are not supported. */
#include <stdio.h>
#include <string.h>

#include "server/admin/admin_internal.h"
#include "server/loop_input.h"

static bool report_unsupported(struct admin_job *job, const char *why)
{
    job->status = 501;
    (void)snprintf(job->error, sizeof(job->error), "%s", why);
    return true;
}

bool admin_snapshot(struct admin_job *job, struct buf *out)
{
    (void)out;
    return report_unsupported(job,
                              "ZooKeeper-format snapshots are not supported: "
                              "use 'corral backup' to back up all znodes");
}

bool admin_restore(struct admin_job *job, struct buf *out)
{
    (void)out;
    return report_unsupported(job,
                              "ZooKeeper-format snapshots are not supported: "
                              "use 'corral restore' to restore a backup");
}

/* Parses a body of the form {"percentage": 10}. Returns the percentage, or -1
 * if the body is invalid. */
static int parse_percentage(struct slice body)
{
    char text[128];
    int value, used = 0;

    if (body.len == 0 || body.len >= sizeof(text)) {
        return -1;
    }
    memcpy(text, body.ptr, body.len);
    text[body.len] = '\0';
    if (sscanf(text, " { \"percentage\" : %3d } %n", &value, &used) != 1 ||
        used == 0 || text[used] != '\0') {
        return -1;
    }
    return value >= 0 && value <= 100 ? value : -1;
}

/* Closes the requested percentage of client connections, so that those clients
 * move to other servers. Their sessions remain valid. */
bool admin_shed_connections(struct admin_job *job, struct buf *out)
{
    int share = parse_percentage(job->request->body);
    struct inspect_conn conn;

    (void)out;
    if (share < 0) {
        job->status = 400;
        (void)snprintf(job->error, sizeof(job->error),
                       "invalid request body: expected {\"percentage\": N}, "
                       "where N is from 0 to 100");
        return true;
    }
    while (inspect_conn_next(job->replica, &job->cursor, &conn)) {
        job->phase += share;
        if (job->phase >= 100) {
            job->phase -= 100;
            job->argument++;
            loop_close_client(job->loop, conn.conn_id, "shed_connections");
        }
        if (admin_slice_expired(job)) {
            return false;
        }
    }
    json_int(&job->json, "connections_shed", (int64_t)job->argument);
    json_int(&job->json, "percentage_requested", share);
    return true;
}
