/* Merges the servers' load reports for the last minute into one JSON document,
 * for GET /v1/load and "corral top". This module performs no I/O. */
#ifndef CORRAL_ADMIN_LOAD_MERGE_H
#define CORRAL_ADMIN_LOAD_MERGE_H

#include "admin/reports.h"
#include "base/json.h"

/* Writes the merged report as a JSON object in the format that
 * docs/reference/http-routes.md describes. Client identities and paths are
 * included only if the second argument is true. */
void load_merge(const struct reports *reports, bool show_clients,
                struct json *json);

#endif
