/* Collects a report from every server of an ensemble, such as the list of
 * sessions that are connected to it (see client-lib/report.h). The servers are
 * queried concurrently, each through an ordinary session. Used by the CLI and
 * the HTTP gateway. */
#ifndef CORRAL_ADMIN_REPORTS_H
#define CORRAL_ADMIN_REPORTS_H

#include "admin/server_client.h"
#include "base/json.h"
#include "client-lib/report.h"

struct report {
    char server[300]; /* "host:port" */
    int code;         /* CORRAL_OK if the report is complete */
    char why[600];    /* a human-readable error message if code is an error */
    int64_t session; /* the ID of the session that requested the report, or 0 */
    int notes;       /* request-specific flags, set by the report_fn callback */
    /* one JSON object per line; use buf_text() to add a terminating NUL */
    struct buf lines;
};

struct reports {
    struct report *items;
    size_t count;
    /* the number of members that were not queried because their client ports
     * are unknown */
    size_t missing;
};

/* Discovers the servers with servers_query_status(), and requests the report op
 * from each one. query is an operation-specific argument, or NULL. Returns the
 * same errors as servers_query_status(). The caller must call reports_deinit().
 */
int reports_collect(const struct server_access *access, enum zk_op op,
                    const char *query, struct reports *reports,
                    const char **why);
/* Requests a report from one server, and returns the report's code. The
 * function may explain an error in report->why.
 * reports_collect_with_callback() works like reports_collect(), but calls this
 * function on a separate thread for each server. */
typedef int report_fn(struct corral *client, const void *arg,
                      struct report *report);
int reports_collect_with_callback(const struct server_access *access,
                                  report_fn *ask, const void *arg,
                                  struct reports *reports, const char **why);
void reports_deinit(struct reports *reports);
/* Returns CORRAL_OK if any server replied. Otherwise, returns the most
 * informative error code. */
int reports_overall_code(const struct reports *reports);
/* Returns true if every member replied successfully. */
bool reports_are_complete(const struct reports *reports);
/* Writes the JSON fields "whole", "missing" and "servers", which show which
 * servers replied. */
void reports_write_json(const struct reports *reports, struct json *json);

#endif
